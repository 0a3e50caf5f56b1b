//! Annotated trees as text.

use kafkascope_base::table::{columns, wrap};
use kafkascope_base::text::{hex_digit, write_hex};
use kafkascope_base::units::integer;
use kafkascope_protocol::dissect::{Node, NodeKind, Span};

use crate::tree_formatter::{NodeLine, TreeFormatter};

/// Options for printing trees.
#[derive(Debug, Clone, Copy, Default)]
pub struct TreeOptions {
    /// Keep each note on the line of its node, regardless of `width`.
    pub verbose: bool,
    /// Notes that don't fit into this many columns are wrapped below their node. By default, each node has one line.
    pub width: Option<usize>,
}

/// Columns that wrapped notes get even if the tree is too deep for the width.
const MIN_NOTE: usize = 24;

/// The columns by which a node is indented more than its parent.
const INDENT: usize = 4;

/// Writes a tree.
pub fn write_tree(out: &mut String, formatter: &TreeFormatter<'_, '_>, options: TreeOptions) {
    write_tree_with(out, formatter, options, |_| {});
}

/// Writes a tree, calling `after_line` for each node. It may empty `out`: the text of a large tree is larger than the
/// tree.
pub fn write_tree_with(
    out: &mut String,
    formatter: &TreeFormatter<'_, '_>,
    options: TreeOptions,
    mut after_line: impl FnMut(&mut String),
) {
    TreeWriter::default().write(out, formatter, options, &mut after_line);
}

/// Writes one tree after the other, with the same memory.
#[derive(Debug, Default)]
pub struct TreeWriter {
    line: NodeLine,
    /// The vertical lines that lead to later siblings of the last node and its ancestors.
    guides: String,
}

impl TreeWriter {
    /// See [`write_tree_with`].
    pub fn write(
        &mut self,
        out: &mut String,
        formatter: &TreeFormatter<'_, '_>,
        options: TreeOptions,
        after_line: &mut dyn FnMut(&mut String),
    ) {
        let nodes = formatter.tree.nodes();
        let width = if options.verbose { None } else { options.width };
        for (index, node) in nodes.iter().enumerate() {
            let start = out.len();
            self.indent(out, nodes, index, node);
            formatter.fill_line(&mut self.line, index);
            write_line(out, &self.line, node);
            let note = &self.line.note;
            if let Some(width) = width
                && columns(out.get(start..).unwrap_or_default()) + 1 + columns(note) > width
            {
                self.write_note_below(out, node, width);
            } else if !note.is_empty() {
                out.push(' ');
                out.push_str(note);
            }
            out.push('\n');
            after_line(out);
        }
    }

    /// Writes what comes before the name of a node, and updates the guides.
    fn indent(&mut self, out: &mut String, nodes: &[Node<'_>], index: usize, node: &Node<'_>) {
        let Some(level) = node.depth.checked_sub(1) else { return self.guides.clear() };
        self.guides.truncate(usize::from(level) * INDENT);
        out.push_str(&self.guides);
        out.push_str("+-- ");
        let next = nodes.get(index + 1 + node.descendants as usize);
        let has_later_sibling = next.is_some_and(|next| next.parent == node.parent);
        self.guides.push_str(if has_later_sibling { "|   " } else { "    " });
    }

    fn write_note_below(&self, out: &mut String, node: &Node<'_>, width: usize) {
        let own_guide = if node.descendants > 0 { "| " } else { "  " };
        let room = width.saturating_sub(self.guides.len() + own_guide.len()).max(MIN_NOTE);
        for line in wrap(&self.line.note, room, 0) {
            out.extend(["\n", &self.guides, own_guide, &line]);
        }
    }
}

/// Writes the name, type, value and byte range of a node, and returns its note.
pub fn write_node(out: &mut String, formatter: &TreeFormatter<'_, '_>, index: usize) -> String {
    let Some(node) = formatter.tree.nodes().get(index) else { return String::new() };
    let line = formatter.line(index);
    write_line(out, &line, node);
    line.note
}

/// Writes a line without its note.
fn write_line(out: &mut String, line: &NodeLine, node: &Node<'_>) {
    out.push_str(&line.name);
    if !line.ty.is_empty() {
        out.push(' ');
        out.push_str(&line.ty);
    }
    if !line.value.is_empty() {
        out.push(' ');
        if !matches!(node.kind, NodeKind::Fault(_)) {
            out.push_str("= ");
        }
        out.push_str(&line.value);
    }
    out.push(' ');
    write_span(out, node.span);
}

/// Writes a byte range: `[0x0004, 2B]`, or `[#1:0x0004, 2B]` in a decompressed buffer.
pub fn write_span(out: &mut String, span: Span) {
    out.push('[');
    if span.buffer > 0 {
        out.push('#');
        integer(out, span.buffer);
        out.push(':');
    }
    write_offset(out, span.start);
    out.push_str(", ");
    integer(out, span.len);
    out.push_str("B]");
}

/// Writes an offset in hexadecimal, with at least four digits.
fn write_offset(out: &mut String, offset: u32) {
    out.push_str("0x");
    let digits = (u32::BITS - offset.leading_zeros()).div_ceil(4);
    for position in (4..digits).rev() {
        out.push(hex_digit((offset >> (4 * position)) as u8));
    }
    let [.., high, low] = offset.to_be_bytes();
    write_hex(out, high);
    write_hex(out, low);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offsets_are_written_like_the_standard_library_does() {
        let powers = (0..u32::BITS).map(|bit| 1 << bit);
        for start in powers.flat_map(|power| [power - 1, power]).chain([0xabc_def1, u32::MAX]) {
            let mut text = String::new();
            write_span(&mut text, Span { buffer: 0, start, len: 2 });
            write_span(&mut text, Span { buffer: 12, start, len: start });
            assert_eq!(text, format!("[0x{start:04x}, 2B][#12:0x{start:04x}, {start}B]"));
        }
    }
}
