//! Annotated trees as text, one line per node.

use std::fmt::Write;

use unicode_width::UnicodeWidthStr;

use super::tree_formatter::TreeFormatter;
use crate::dissect::{NodeKind, Span};

/// Options for printing trees.
#[derive(Debug, Clone, Copy, Default)]
pub struct TreeOptions {
    /// Don't truncate notes. Those of faults are never truncated.
    pub verbose: bool,
    /// Truncate notes so that lines fit into this many columns, if possible. By default, notes are truncated to
    /// [`NOTE_WIDTH`] characters.
    pub width: Option<usize>,
}

/// Maximum length of notes, unless lines have a maximum width.
pub const NOTE_WIDTH: usize = 75;
/// Length of a note that is kept even if the line becomes too wide.
const MIN_NOTE: usize = 16;

/// Writes a tree.
pub fn write_tree(out: &mut String, formatter: &TreeFormatter<'_, '_>, options: TreeOptions) {
    write_tree_with(out, formatter, options, |_| {});
}

/// Writes a tree, calling `after_line` for each line. It may empty `out`: the text of a large tree is larger than the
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
        for is_last in last.iter().take(depth).skip(1) {
            out.push_str(if *is_last { "    " } else { "|   " });
        }
        if depth > 0 {
            out.push_str("+-- ");
        }
        write_line(out, formatter, index, options);
        out.push('\n');
        after_line(out);
    }
}

/// Writes the line of a node, without indentation and newline.
pub fn write_line(out: &mut String, formatter: &TreeFormatter<'_, '_>, index: usize, options: TreeOptions) {
    let Some(node) = formatter.tree.nodes().get(index) else { return };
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
    if !line.note.is_empty() {
        out.push(' ');
        if options.verbose || matches!(node.kind, NodeKind::Fault(_)) {
            out.push_str(&line.note);
            return;
        }
        let limit = options.width.map_or(NOTE_WIDTH, |width| {
            let line = out.rsplit('\n').next().unwrap_or_default();
            width.saturating_sub(line.width()).max(MIN_NOTE)
        });
        push_note(out, &line.note, limit, options.width.is_some());
    }
}

/// Writes a byte range: `[0x0004, 2B]`, or `[#1:0x0004, 2B]` in a decompressed buffer.
pub fn write_span(out: &mut String, span: Span) {
    // Writing into a string cannot fail.
    let _ = match span.buffer {
        0 => write!(out, "[0x{:04x}, {}B]", span.start, span.len),
        buffer => write!(out, "[#{buffer}:0x{:04x}, {}B]", span.start, span.len),
    };
}

/// Writes a note, truncated to `limit` characters. If `is_strict`, the limit includes the `...`.
fn push_note(out: &mut String, note: &str, limit: usize, is_strict: bool) {
    // A character has at least one byte, so short notes needn't be counted.
    if note.len() <= limit || note.chars().count() <= limit {
        out.push_str(note);
        return;
    }
    out.extend(note.chars().take(if is_strict { limit - 3 } else { limit }));
    out.push_str("...");
}

fn is_last_child(formatter: &TreeFormatter<'_, '_>, index: usize) -> bool {
    let nodes = formatter.tree.nodes();
    let Some(node) = nodes.get(index) else { return true };
    let next = nodes.get(index + 1 + node.descendants as usize);
    next.is_none_or(|next| next.parent != node.parent)
}
