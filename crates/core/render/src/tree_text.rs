//! The annotated trees of messages and packets as text.

use std::ops::Range;

use kafkascope_base::table::{columns, wrap};
use kafkascope_base::text::hex_digit;
use kafkascope_protocol::dissect::{BUFFER_PREFIX, Span};

use crate::field_tree::{FieldTree, Outline, Role};
use crate::json::integer;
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

/// What the lines below a node have in its column: a vertical line that leads to a later sibling, or spaces.
type Guide = [u8; 4];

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
    TreeWriter::new(options).write(&mut Vec::new(), formatter, 0..formatter.tree.nodes().len(), &mut |line| {
        out.push_str(&String::from_utf8_lossy(line));
        line.clear();
        after_line(out);
    });
}

/// Writes one tree after the other as UTF-8, with the same memory.
#[derive(Debug, Clone)]
pub struct TreeWriter {
    /// Notes that don't fit into this many columns are wrapped.
    width: Option<usize>,
    line: NodeLine,
    /// One guide for the node that was written last, and one for each of its ancestors except the root.
    guides: Vec<Guide>,
}

impl TreeWriter {
    /// Creates a writer.
    pub fn new(options: TreeOptions) -> Self {
        let width = if options.verbose { None } else { options.width };
        Self { width, line: NodeLine::default(), guides: Vec::new() }
    }

    /// Writes the lines of a range of nodes. `after_line` is as in [`write_tree_with`].
    pub fn write(
        &mut self,
        out: &mut Vec<u8>,
        tree: &impl FieldTree,
        range: Range<usize>,
        after_line: &mut dyn FnMut(&mut Vec<u8>),
    ) {
        self.start_below_ancestors(tree, range.start as u32);
        for index in range.start as u32..range.end as u32 {
            let Some(node) = tree.outline(index) else { return };
            let start = out.len();
            self.indent(out, node.depth, guide_of(tree, index, node));
            tree.fill_line(&mut self.line, index);
            let NodeLine { name, value, note, .. } = &self.line;
            match node.role {
                Role::Field | Role::Fault => push_field(out, &self.line, node.role == Role::Fault, node.span),
                Role::Bits => push_all(out, [&tree.mask(index).unwrap_or_default(), " = ", name, ": ", value]),
                Role::Derived => push_all(out, ["[", name, ": ", value, "]"]),
            }
            if let Some(width) = self.width
                && columns(&String::from_utf8_lossy(out.split_at(start).1)) + 1 + columns(note) > width
            {
                self.push_note_below(out, node.descendants > 0, width);
            } else if !note.is_empty() {
                out.push(b' ');
                out.extend_from_slice(note.as_bytes());
            }
            out.push(b'\n');
            after_line(out);
        }
    }

    /// Sets the guides as if the lines before a node had been written.
    fn start_below_ancestors(&mut self, tree: &impl FieldTree, mut index: u32) {
        self.guides.clear();
        while let Some(Outline { parent, depth: 2.., .. }) = tree.outline(index) {
            self.guides.extend(tree.outline(parent).map(|ancestor| guide_of(tree, parent, ancestor)));
            index = parent;
        }
        self.guides.reverse();
    }

    /// Writes what comes before the name of a node, and replaces the guides from its level on.
    #[inline]
    fn indent(&mut self, out: &mut Vec<u8>, depth: u16, guide: Guide) {
        let Some(level) = depth.checked_sub(1) else { return };
        self.guides.truncate(level.into());
        out.extend_from_slice(self.guides.as_flattened());
        out.extend_from_slice(b"+-- ");
        self.guides.push(guide);
    }

    fn push_note_below(&self, out: &mut Vec<u8>, has_children: bool, width: usize) {
        let own_guide = if has_children { b"| " } else { b"  " };
        let guides = [self.guides.as_flattened(), own_guide].concat();
        for line in wrap(&self.line.note, width.saturating_sub(guides.len()).max(MIN_NOTE), 0) {
            out.push(b'\n');
            out.extend_from_slice(&guides);
            out.extend_from_slice(line.as_bytes());
        }
    }
}

#[inline]
fn push_all<const N: usize>(out: &mut Vec<u8>, texts: [&str; N]) {
    for text in texts {
        out.extend_from_slice(text.as_bytes());
    }
}

#[inline]
fn guide_of(tree: &impl FieldTree, index: u32, node: Outline) -> Guide {
    let has_later_sibling = tree.outline(index + 1 + node.descendants).is_some_and(|next| next.parent == node.parent);
    if has_later_sibling { *b"|   " } else { *b"    " }
}

/// Writes the name, type, value and byte range of a node, and returns its note.
pub fn write_node(out: &mut String, formatter: &TreeFormatter<'_, '_>, index: usize) -> String {
    let Some(node) = u32::try_from(index).ok().and_then(|index| formatter.outline(index)) else { return String::new() };
    let line = formatter.line(index);
    write_utf8(out, |bytes| push_field(bytes, &line, node.role == Role::Fault, node.span));
    line.note
}

/// Writes a byte range: `[0x0004, 2B]`, or `[z1:0x0004, 2B]` in a decompressed buffer.
pub fn write_span(out: &mut String, span: Span) {
    write_utf8(out, |bytes| push_span(bytes, span));
}

fn write_utf8(out: &mut String, push: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = Vec::new();
    push(&mut bytes);
    out.push_str(&String::from_utf8_lossy(&bytes));
}

/// Appends the line of a node with bytes of its own, or of a fault, without its note.
#[inline]
fn push_field(out: &mut Vec<u8>, line: &NodeLine, is_fault: bool, span: Span) {
    out.extend_from_slice(line.name.as_bytes());
    // A colon precedes what a fault says. If the fault has a type, that ends with one.
    if is_fault && line.ty.is_empty() && !line.value.is_empty() {
        out.push(b':');
    }
    out.push(b' ');
    if !line.ty.is_empty() {
        out.extend_from_slice(line.ty.as_bytes());
        out.push(b' ');
    }
    if !line.value.is_empty() {
        if !is_fault {
            out.extend_from_slice(b"= ");
        }
        out.extend_from_slice(line.value.as_bytes());
        out.push(b' ');
    }
    push_span(out, span);
}

#[inline]
fn push_span(out: &mut Vec<u8>, span: Span) {
    if span.buffer == 0 {
        out.extend_from_slice(b"[0x");
    } else {
        out.extend_from_slice(&[b'[', BUFFER_PREFIX as u8]);
        integer(out, span.buffer);
        out.extend_from_slice(b":0x");
    }
    // An offset has at least four digits.
    let digit = |place: u32| hex_digit((span.start >> (4 * place)) as u8);
    let places = span.start.bit_width().div_ceil(4);
    for place in (4..places).rev() {
        out.push(digit(place));
    }
    out.extend_from_slice(&[digit(3), digit(2), digit(1), digit(0), b',', b' ']);
    integer(out, span.len);
    out.extend_from_slice(b"B]");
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
            assert_eq!(text, format!("[0x{start:04x}, 2B][z12:0x{start:04x}, {start}B]"));
        }
    }
}
