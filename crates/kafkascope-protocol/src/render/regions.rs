//! Maps the bytes of a message to regions: frame, header, body, records, tagged fields.

use crate::dissect::{
    DecodeOptions, Member, MessageLayout, Part, Scope, Span, Value, Visitor, dissect, dissect_records,
};
use crate::protocol::{Plan, SchemaKind};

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

/// Returns the regions of a frame, in order and without gaps. Records must not be compressed.
pub fn regions<'p>(decoding: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Vec<RegionRun> {
    let mut visitor = RegionVisitor::new(decoding);
    dissect::<dyn Visitor>(layout, frame, &mut visitor);
    visitor.runs
}

/// Returns the regions of record batches.
pub fn record_regions(decoding: DecodeOptions<'_>, records: &[u8]) -> Vec<RegionRun> {
    let mut visitor = RegionVisitor::new(decoding);
    dissect_records::<dyn Visitor>(records, &mut visitor);
    visitor.runs
}

#[derive(Debug)]
struct RegionVisitor<'p> {
    decoding: DecodeOptions<'p>,
    runs: Vec<RegionRun>,
    base: Option<Region>,
    /// Number of open structs and arrays inside tagged fields.
    tagged: u32,
    /// Number of open batches, and of structs inside them: records and their headers.
    batches: u32,
    records: u32,
}

impl<'p> RegionVisitor<'p> {
    fn new(decoding: DecodeOptions<'p>) -> Self {
        Self { decoding, runs: Vec::new(), base: None, tagged: 0, batches: 0, records: 0 }
    }

    fn push(&mut self, start: u32, len: u32, region: Region) {
        match self.runs.last_mut() {
            _ if len == 0 => {}
            Some(last) if last.region == region => last.len += len,
            _ => self.runs.push(RegionRun { start, len, region }),
        }
    }

    fn region(&self) -> Region {
        match (self.records, self.batches, self.tagged) {
            (1.., ..) => Region::Record,
            (_, 1.., _) => Region::RecordBatch,
            (.., 1..) => Region::TaggedFields,
            _ => self.base.unwrap_or(Region::Frame),
        }
    }
}

fn body_region(plan: &Plan) -> Region {
    if plan.kind == SchemaKind::Request { Region::RequestBody } else { Region::ResponseBody }
}

fn is_tagged(member: Member<'_>) -> bool {
    member.field().is_some_and(|field| field.tag.is_some())
}

impl<'p> Visitor<'p> for RegionVisitor<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.decoding)
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Message | Scope::Frame => self.base = Some(Region::Frame),
            Scope::Header(..) => self.base = Some(Region::Header),
            Scope::Body(plan) => self.base = Some(body_region(plan)),
            Scope::Batch(..) => self.batches += 1,
            Scope::LegacyRecord => self.records += 1,
            Scope::Struct(..) if self.batches > 0 => self.records += 1,
            Scope::Struct(member, _) | Scope::Array(member, ..) => {
                self.tagged += u32::from(self.tagged > 0 || is_tagged(member));
            }
            Scope::Records(..) | Scope::Payload(..) | Scope::Inflated(_) => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Batch(..) => self.batches -= 1,
            Scope::LegacyRecord => self.records -= 1,
            Scope::Struct(..) if self.batches > 0 => self.records -= 1,
            Scope::Struct(..) | Scope::Array(..) => self.tagged = self.tagged.saturating_sub(1),
            _ => {}
        }
    }

    fn value(&mut self, member: Member<'p>, _: Value<'_>, span: Span) {
        let region = if is_tagged(member) { Region::TaggedFields } else { self.region() };
        self.push(span.start, span.len, region);
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        let region = match part {
            Part::TaggedCount { .. } | Part::Tag(_) | Part::TagSize(_) | Part::UnknownTag(..) => Region::TaggedFields,
            Part::Partial(_) => Region::RecordBatch,
            _ => self.region(),
        };
        self.push(span.start, span.len, region);
    }
}
