//! The paths that the nodes of a tree have in the JSON of their message.

use kafkascope_protocol::dissect::{Member, NodeKind, Part, Scope, Tree};

use super::path::Path;

/// A node as the JSON has it. The JSON has a decoded payload twice: as bytes, and as fields.
#[derive(Debug, Clone, Copy)]
pub struct JsonNode {
    /// Index in the tree.
    pub index: usize,
    /// The JSON has its bytes here, and not what they were decoded to.
    pub is_raw: bool,
}

/// Passes the nodes that the JSON has to `visit`, in wire order, with paths such as `body.topics[0].name`.
pub fn visit_json_nodes(tree: &Tree<'_>, frame: &[u8], visit: &mut dyn FnMut(&str, JsonNode)) {
    Walk { tree, frame, path: Path::default(), visit }.node(0);
}

struct Walk<'w, 'p> {
    tree: &'w Tree<'p>,
    frame: &'w [u8],
    path: Path,
    visit: &'w mut dyn FnMut(&str, JsonNode),
}

impl Walk<'_, '_> {
    fn node(&mut self, index: usize) {
        let Some(node) = self.tree.nodes().get(index) else { return };
        match node.kind.member().and_then(Member::field) {
            Some(field) if field.hidden && field.is_record_part() && !self.is_key_of_wrapper(index) => {
                // Trees have no node for the record in a message of format 0 or 1.
                self.path.enter_scope(Scope::LegacyRecord);
                self.shown_node(index, node.kind);
                self.path.leave();
            }
            Some(field) if field.hidden => {}
            _ => self.shown_node(index, node.kind),
        }
    }

    fn is_key_of_wrapper(&self, index: usize) -> bool {
        let next = self.tree.nodes().get(index + 1);
        next.is_some_and(|next| matches!(next.kind, NodeKind::Part(Part::Compressed(_))))
    }

    fn shown_node(&mut self, index: usize, kind: NodeKind<'_>) {
        match kind {
            NodeKind::Value(member) | NodeKind::Null(member) => {
                self.path.enter_member(member);
                self.end_leaf(JsonNode { index, is_raw: false });
            }
            NodeKind::Scope(Scope::Message | Scope::Inflated(_)) => self.children(index),
            NodeKind::Scope(scope @ Scope::Payload(member, _)) => {
                self.path.enter_member(member);
                self.end_leaf(JsonNode { index, is_raw: true });
                match self.tree.schema_value(self.frame, index) {
                    Some(value) => self.path.enter_decoded(member, value.root()),
                    None => self.path.enter_scope(scope),
                }
                self.end_scope(index);
            }
            NodeKind::Scope(Scope::Frame) | NodeKind::Container(_) | NodeKind::Fault(_) => {}
            NodeKind::Scope(scope) => {
                self.path.enter_scope(scope);
                self.end_scope(index);
            }
            NodeKind::Part(part @ Part::UnknownTag(..)) if self.tree.value_plan(index).is_none() => {
                self.path.enter_unknown_tag();
                self.path.enter_part(part, "");
                self.end_leaf(JsonNode { index, is_raw: true });
                self.path.leave();
            }
            NodeKind::Part(part @ (Part::Undecoded(_) | Part::Partial(_) | Part::Trailing(_))) => {
                self.path.enter_part(part, "");
                self.end_leaf(JsonNode { index, is_raw: true });
            }
            NodeKind::Part(_) => {}
        }
    }

    /// Visits the leaf that the path has just entered, and leaves it.
    fn end_leaf(&mut self, node: JsonNode) {
        (self.visit)(self.path.as_str(), node);
        self.path.leave();
    }

    /// Visits the scope that the path has just entered and all that is in it, and leaves it.
    fn end_scope(&mut self, index: usize) {
        (self.visit)(self.path.as_str(), JsonNode { index, is_raw: false });
        self.children(index);
        self.path.leave();
    }

    fn children(&mut self, index: usize) {
        for child in self.tree.children(index) {
            self.node(child);
        }
    }
}
