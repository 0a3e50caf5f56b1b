//! The lines below compressed data: the fields of its container.

use kafkascope_protocol::dissect::{ContainerRow, FieldShape, Node};

use super::{TreeFormatter, write_element_name, write_withheld};
use crate::node_line::{NodeLine, write_content, write_size_and_start};

impl<'p> TreeFormatter<'_, 'p> {
    pub(super) fn fill_container_row(&self, line: &mut NodeLine, node: &Node<'p>, row: ContainerRow) {
        let (field, size) = (row.field, node.span.len);
        if field.shape == FieldShape::Group {
            write_element_name(&mut line.name, field.name, row.number as u32);
        } else {
            line.name.push_str(field.name);
        }
        line.ty.push_str(field.type_name(size));
        if node.is_withheld {
            return write_withheld(&mut line.value, size);
        }
        let bytes = self.tree.bytes(self.frame, node.span);
        match field.shape {
            FieldShape::Group => {}
            FieldShape::Magic | FieldShape::Data => write_size_and_start(&mut line.value, bytes),
            FieldShape::Text => write_content(&mut line.value, bytes.strip_suffix(&[0]).unwrap_or(bytes)),
            _ => line.value.push_str(&field.number_text(row.number, size)),
        }
        let label = row.label();
        if !label.is_empty() {
            line.value.extend([" (", &label, ")"]);
        }
        match row.objection(size) {
            Some(objection) => line.note.push_str(&objection),
            None => line.note.push_str(if self.is_brief { "" } else { field.about }),
        }
    }
}
