//! Maps the bytes of a message to regions: frame, header, body, records, tagged fields.

use kafkascope_protocol::dissect::{Member, NodeKind, Part, Scope, Tree};
use kafkascope_protocol::protocol::SchemaKind;

/// The part of a message that a byte belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Region {
    /// The size before the message.
    Frame,
    /// The request or response header.
    Header,
    /// The fields of a request.
    RequestBody,
    /// The fields of a record batch.
    RecordBatch,
    /// A record in a batch.
    Record,
    /// The fields of a response.
    ResponseBody,
    /// Tagged fields: count, tags, sizes and values.
    TaggedFields,
}

impl Region {
    /// All regions, in the order of the legend.
    pub const ALL: [Self; 7] = [
        Self::Frame,
        Self::Header,
        Self::RequestBody,
        Self::RecordBatch,
        Self::Record,
        Self::ResponseBody,
        Self::TaggedFields,
    ];

    /// Returns the name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Frame => "frame",
            Self::Header => "rpc header",
            Self::RequestBody => "request body",
            Self::RecordBatch => "RecordBatch",
            Self::Record => "Record",
            Self::ResponseBody => "response body",
            Self::TaggedFields => "tagged_fields",
        }
    }

    /// Returns an abbreviation that fits below a single byte.
    pub fn short(self) -> &'static str {
        match self {
            Self::Frame => "fr",
            Self::Header => "hd",
            Self::RequestBody => "rq",
            Self::RecordBatch => "rb",
            Self::Record => "rc",
            Self::ResponseBody => "rs",
            Self::TaggedFields => "tf",
        }
    }

    /// Returns the color, as parameters of an SGR sequence.
    pub fn sgr(self) -> &'static str {
        match self {
            Self::Frame => "35",
            Self::Header => "94",
            Self::RequestBody => "32",
            Self::RecordBatch => "33",
            Self::Record => "93",
            Self::ResponseBody => "36",
            Self::TaggedFields => "91",
        }
    }
}

/// Consecutive bytes of the same region.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RegionRun {
    /// Offset of the first byte.
    pub start: u32,
    /// Number of bytes.
    pub len: u32,
    /// The region.
    pub region: Region,
}

/// Returns the regions of the frame that a tree was decoded from, in order and without gaps.
pub fn region_runs(tree: &Tree<'_>) -> Vec<RegionRun> {
    let mut runs: Vec<RegionRun> = Vec::new();
    for (index, node) in tree.nodes().iter().enumerate() {
        if !node.is_leaf() || node.span.buffer != 0 || node.span.len == 0 {
            continue;
        }
        let region = region_of(tree, index).unwrap_or(Region::ResponseBody);
        match runs.last_mut() {
            Some(last) if last.region == region => last.len += node.span.len,
            _ => runs.push(RegionRun { start: node.span.start, len: node.span.len, region }),
        }
    }
    runs
}

fn body_node(tree: &Tree<'_>) -> Option<usize> {
    let kind = |index: usize| tree.nodes().get(index).map(|node| node.kind);
    tree.children(0).find(|child| matches!(kind(*child), Some(NodeKind::Scope(Scope::Body(_)))))
}

/// Returns the region of a node. `None` in a body that is neither a request nor a response, such as a SASL token.
pub fn region_of(tree: &Tree<'_>, index: usize) -> Option<Region> {
    if tree.value_plan(index).is_some() {
        return Some(Region::Record);
    }
    for node in tree.ancestors(index) {
        let field = node.kind.member().and_then(Member::field);
        return Some(match node.kind {
            // Surplus bytes continue the body, although they aren't in its scope.
            NodeKind::Part(Part::Trailing(_))
                if node.depth == 1
                    && let Some(body) = body_node(tree) =>
            {
                return region_of(tree, body);
            }
            NodeKind::Scope(Scope::Message | Scope::Frame) => Region::Frame,
            NodeKind::Scope(Scope::Header(..)) => Region::Header,
            NodeKind::Scope(Scope::Body(plan)) => match plan.kind {
                SchemaKind::Request => Region::RequestBody,
                SchemaKind::Response => Region::ResponseBody,
                _ => return None,
            },
            NodeKind::Scope(Scope::Batch(..) | Scope::Inflated(_)) | NodeKind::Part(Part::Partial(_)) => {
                Region::RecordBatch
            }
            NodeKind::Scope(Scope::Struct(_, of)) if &*of.name == "Record" => Region::Record,
            NodeKind::Part(Part::TaggedCount { .. } | Part::Tag(_) | Part::TagSize(_) | Part::UnknownTag(..)) => {
                Region::TaggedFields
            }
            _ if field.is_some_and(|field| field.tag.is_some()) => Region::TaggedFields,
            // Legacy formats have no struct around these.
            _ if field.is_some_and(|field| {
                matches!(&*field.path, "MessageSet.Messages.Key" | "MessageSet.Messages.Value")
            }) =>
            {
                Region::Record
            }
            _ => continue,
        });
    }
    None
}
