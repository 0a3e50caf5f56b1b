//! Decides which bytes of a message a page must not have.

use kafkascope_protocol::dissect::{Node, NodeKind, Part, Scope, Value};
use kafkascope_protocol::protocol::Plan;
use kafkascope_protocol::render::tree_formatter::TreeFormatter;

/// Whether a page has the keys, values and headers of records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contents {
    Shown,
    Hidden,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Visibility {
    Shown,
    /// Its bytes are hidden. The formatter withholds its value.
    Secret,
    /// Its bytes, its value and its descendants are hidden.
    Content,
}

/// What may be shown of each node.
#[derive(Debug)]
pub(super) struct Privacy(Vec<Visibility>);

impl Privacy {
    pub(super) fn new(formatter: &TreeFormatter<'_, '_>, contents: Contents) -> Self {
        let nodes = formatter.tree.nodes();
        let has_secrets = nodes.iter().any(|node| node.is_withheld);
        // An unknown message may be any.
        let body = nodes
            .iter()
            .find_map(|node| if let NodeKind::Scope(Scope::Body(plan)) = node.kind { Some(plan) } else { None });
        let may_have_records = body.is_none_or(Plan::has_records);
        let (mut batch_end, mut content_end) = (0, 0);
        let visibility = |(index, node): (usize, &Node<'_>)| {
            let end = index + 1 + node.descendants as usize;
            if matches!(node.kind, NodeKind::Scope(Scope::Batch(..))) {
                batch_end = batch_end.max(end);
            }
            let place = Place { is_in_batch: index < batch_end, may_have_records };
            let is_compressed = matches!(node.kind, NodeKind::Part(Part::Compressed(_)));
            if index < content_end || contents == Contents::Hidden && place.is_content(formatter, node) {
                content_end = content_end.max(end);
                Visibility::Content
            } else if node.is_withheld {
                Visibility::Secret
            } else if is_compressed && has_secrets && nodes.get(index..batch_end).is_none_or(has_withheld) {
                Visibility::Content
            } else {
                Visibility::Shown
            }
        };
        Self(nodes.iter().enumerate().map(visibility).collect())
    }

    pub(super) fn is_hidden(&self, index: usize) -> bool {
        self.0.get(index) != Some(&Visibility::Shown)
    }

    pub(super) fn is_content(&self, index: usize) -> bool {
        self.0.get(index) == Some(&Visibility::Content)
    }

    pub(super) fn hides_contents(&self) -> bool {
        self.0.contains(&Visibility::Content)
    }
}

fn has_withheld(nodes: &[Node<'_>]) -> bool {
    nodes.iter().any(|node| node.is_withheld)
}

/// Where a node is.
#[derive(Debug, Clone, Copy)]
struct Place {
    is_in_batch: bool,
    /// Of its message.
    may_have_records: bool,
}

impl Place {
    /// Whether a node is or may be part of what a record contains.
    fn is_content(self, formatter: &TreeFormatter<'_, '_>, node: &Node<'_>) -> bool {
        match node.kind {
            _ if node.span.len == 0 => false,
            NodeKind::Part(Part::Compressed(_) | Part::Partial(_) | Part::Trailing(_)) => true,
            NodeKind::Part(Part::Undecoded(_) | Part::UnknownTag(..)) => self.may_have_records,
            NodeKind::Scope(Scope::Payload(..)) => self.is_in_batch,
            NodeKind::Value(_) => match formatter.tree.value(formatter.frame, node) {
                Some(Value::Int(_) | Value::Records(None | Some([]))) => false,
                Some(Value::Records(_)) => true,
                // With a wrong length, a name runs into the batch after it.
                Some(Value::String(Some(text))) if self.may_have_records && text.iter().any(u8::is_ascii_control) => {
                    true
                }
                _ => self.is_in_batch,
            },
            _ => false,
        }
    }
}
