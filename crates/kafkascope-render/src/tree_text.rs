//! Annotated trees as text.

use std::fmt::Write;

use kafkascope_base::table::{columns, wrap};
use kafkascope_protocol::dissect::{NodeKind, Span};

use crate::tree_formatter::TreeFormatter;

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
    let nodes = formatter.tree.nodes();
    // For each ancestor, whether it is the last child of its parent.
    let mut last: Vec<bool> = Vec::new();
    for (index, node) in nodes.iter().enumerate() {
        let depth = usize::from(node.depth);
        last.truncate(depth);
        last.push(is_last_child(formatter, index));
        let start = out.len();
        push_guides(out, last.iter().take(depth));
        if depth > 0 {
            out.push_str("+-- ");
        }
        let note = write_node(out, formatter, index);
        let is_too_long = |width: &usize| columns(out.get(start..).unwrap_or_default()) + 1 + columns(&note) > *width;
        if let Some(width) = options.width.filter(|_| !options.verbose).filter(is_too_long) {
            let mut guides = String::new();
            push_guides(&mut guides, last.iter());
            guides.push_str(if node.descendants > 0 { "| " } else { "  " });
            for line in wrap(&note, width.saturating_sub(guides.len()).max(MIN_NOTE), 0) {
                out.extend(["\n", &guides, &line]);
            }
        } else if !note.is_empty() {
            out.extend([" ", &note]);
        }
        out.push('\n');
        after_line(out);
    }
}

/// Writes the vertical lines that lead to later siblings of each level but the root.
fn push_guides<'l>(out: &mut String, is_last: impl Iterator<Item = &'l bool>) {
    for is_last in is_last.skip(1) {
        out.push_str(if *is_last { "    " } else { "|   " });
    }
}

/// Writes the name, type, value and byte range of a node, and returns its note.
pub fn write_node(out: &mut String, formatter: &TreeFormatter<'_, '_>, index: usize) -> String {
    let Some(node) = formatter.tree.nodes().get(index) else { return String::new() };
    let line = formatter.line(index);
    out.push_str(&line.name);
    if !line.ty.is_empty() {
        out.push(' ');
        out.push_str(&line.ty);
    }
    if !line.value.is_empty() {
        out.push_str(if matches!(node.kind, NodeKind::Fault(_)) { " " } else { " = " });
        out.push_str(&line.value);
    }
    out.push(' ');
    write_span(out, node.span);
    line.note
}

/// Writes a byte range: `[0x0004, 2B]`, or `[#1:0x0004, 2B]` in a decompressed buffer.
pub fn write_span(out: &mut String, span: Span) {
    // Writing into a string cannot fail.
    let _ = match span.buffer {
        0 => write!(out, "[0x{:04x}, {}B]", span.start, span.len),
        buffer => write!(out, "[#{buffer}:0x{:04x}, {}B]", span.start, span.len),
    };
}

fn is_last_child(formatter: &TreeFormatter<'_, '_>, index: usize) -> bool {
    let nodes = formatter.tree.nodes();
    let Some(node) = nodes.get(index) else { return true };
    let next = nodes.get(index + 1 + node.descendants as usize);
    next.is_none_or(|next| next.parent != node.parent)
}
