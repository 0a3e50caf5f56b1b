//! The lines of faults.

use std::iter::successors;

use kafkascope_protocol::dissect::{Fault, Member, Node, NodeKind, Scope};
use kafkascope_protocol::protocol::snake_case;

use super::{Audience, TreeFormatter};
use crate::field_tree::FAULT_MARK;
use crate::leaf::value_type;
use crate::node_line::NodeLine;

impl<'p> TreeFormatter<'_, 'p> {
    /// The name starts with `!!`, or with `...` if only a limit was reached.
    pub(super) fn fill_fault(&self, line: &mut NodeLine, node: &Node<'p>, fault: u32, audience: Audience) {
        let Some(fault) = self.tree.fault_at(fault) else { return };
        let ((name, ty), found) = match audience {
            Audience::People => (self.name_and_type(node, fault), self.tree.found(self.frame, fault)),
            Audience::Programs => ((fault.name.clone(), fault.ty.clone()), fault.found()),
        };
        if let Some(left_out) = fault.left_out() {
            line.name = format!("... {name}");
            line.note = format!("{left_out} left out: {}", fault.cause());
            return;
        }
        *line = NodeLine {
            name: format!("{FAULT_MARK}{name}"),
            ty: format!("{ty}:"),
            value: format!("expected {}, found {found}", fault.expected()),
            note: fault.cause().into_owned(),
        };
    }

    /// What the field of a fault would be called if it were sound. A fault itself has the spelling of the schema.
    fn name_and_type(&self, node: &Node<'p>, fault: &Fault) -> (String, String) {
        let parent_of =
            |node: &&Node<'p>| if node.depth > 0 { self.tree.nodes().get(node.parent as usize) } else { None };
        let is_element = fault.name.ends_with(']');
        for ancestor in successors(Some(node), parent_of) {
            match ancestor.kind {
                NodeKind::Scope(Scope::Header(_, plan))
                    if let Some(field) = plan.fields().iter().find(|field| *field.name == fault.name) =>
                {
                    return (field.display_name(), value_type(Member::Field(field)).to_owned());
                }
                NodeKind::Scope(Scope::Batch(..)) if !is_element => return (snake_case(&fault.name), fault.ty.clone()),
                NodeKind::Scope(Scope::Payload(..)) => break,
                _ => {}
            }
        }
        (fault.name.clone(), fault.ty.clone())
    }
}
