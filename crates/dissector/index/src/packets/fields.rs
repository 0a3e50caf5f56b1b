//! The tree of a packet in the form that it shares with those of messages.

use kafkascope_base::bits::{MaskText, mask_text};
use kafkascope_protocol::dissect::Span;
use kafkascope_render::field_tree::{FAULT_MARK, FieldTree, Outline, Role};
use kafkascope_render::tree_formatter::NodeLine;
use kafkascope_traffic::packet_tree::{Kind, Node};

use super::DecodedPacket;

impl FieldTree for DecodedPacket {
    fn outline(&self, node: u32) -> Option<Outline> {
        let Node { kind, ref bytes, parent, depth, descendants, .. } = *self.tree.nodes.get(node as usize)?;
        let role = match kind {
            Kind::Group | Kind::Field | Kind::Payload | Kind::Message { .. } => Role::Field,
            Kind::Fault => Role::Fault,
            Kind::Bits { .. } => Role::Bits,
            Kind::Derived => Role::Derived,
        };
        let span = Span { buffer: 0, start: bytes.start, len: bytes.len() as u32 };
        Some(Outline { role, span, parent, depth, descendants })
    }

    fn fill_line(&self, line: &mut NodeLine, node: u32) {
        line.clear();
        let Some(node) = self.tree.nodes.get(node as usize) else { return };
        if node.kind == Kind::Fault {
            line.name.push_str(FAULT_MARK);
        }
        line.name.push_str(&node.name);
        line.value.push_str(&node.value);
    }

    fn mask(&self, node: u32) -> Option<MaskText> {
        let node = self.tree.nodes.get(node as usize)?;
        let Kind::Bits { mask } = node.kind else { return None };
        let bytes = self.bytes.get(node.bytes.start as usize..node.bytes.end as usize)?;
        Some(mask_text(bytes, mask))
    }
}
