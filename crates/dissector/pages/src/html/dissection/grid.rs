//! The bytes of the fields that a page shows, in lines of 16.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use kafkascope_base::units::byte_count;
use kafkascope_protocol::dissect::{BUFFER_PREFIX, Node, NodeKind, Scope, Span};
use kafkascope_render::tree_formatter::TreeFormatter;

use super::outline::Entry;
use super::{CITED, FAULT, HIDDEN, is_fault, region_class};
use kafkascope_inspect::privacy::Privacy;

pub(super) const LINE: u32 = 16;
/// Long fields are cut to the first of these lengths at which the grids have about as many lines as the tree may have.
const FIELD_LENGTHS: [u32; 4] = [4096, 1024, 256, 64];

/// The frame, or a decompressed buffer.
#[derive(Debug)]
pub(super) struct Grid {
    pub(super) buffer: u32,
    pub(super) caption: String,
    pub(super) lines: Vec<Line>,
}

#[derive(Debug)]
pub(super) enum Line {
    Bytes {
        offset: u32,
        runs: Vec<Run>,
        text: String,
    },
    /// The size of lines that are left out.
    Gap(String),
}

/// Bytes of the same field.
#[derive(Debug)]
pub(super) struct Run {
    pub(super) class: String,
    pub(super) bytes: Vec<String>,
}

/// How a byte is drawn. Neighbors with the same style are one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ByteStyle {
    /// The number of its field.
    pub(super) leaf: Option<usize>,
    /// The class of a fault or of the cited field, or else empty.
    pub(super) mark: &'static str,
    pub(super) is_hidden: bool,
}

/// The lines that start at some offsets, and the gaps around them. What follows `max_lines` is one gap. `color_of`
/// returns the class of a field's region or layer.
pub(super) fn lines(
    bytes: &[u8],
    offsets: impl Iterator<Item = u32>,
    max_lines: usize,
    style_at: &dyn Fn(u32) -> ByteStyle,
    color_of: &dyn Fn(usize) -> &'static str,
) -> Vec<Line> {
    let size = bytes.len() as u32;
    let mut lines = Vec::new();
    let mut end = 0;
    for offset in offsets {
        if offset >= size || lines.len() >= max_lines {
            break;
        }
        if offset > end {
            lines.push(Line::Gap(byte_count(offset - end)));
        }
        end = offset.saturating_add(LINE).min(size);
        lines.push(line(offset, bytes.get(offset as usize..end as usize).unwrap_or_default(), style_at, color_of));
    }
    if size > end {
        lines.push(Line::Gap(byte_count(size - end)));
    }
    lines
}

fn line(
    offset: u32,
    bytes: &[u8],
    style_at: &dyn Fn(u32) -> ByteStyle,
    color_of: &dyn Fn(usize) -> &'static str,
) -> Line {
    let mut runs = Vec::<Run>::new();
    let mut text = String::new();
    let mut previous = None;
    for (at, &byte) in (offset..).zip(bytes) {
        let style = style_at(at);
        if previous.replace(style) != Some(style) {
            let class =
                [style.leaf.map_or("data", color_of), style.mark, if style.is_hidden { HIDDEN } else { "" }].concat();
            runs.push(Run { class, bytes: Vec::new() });
        }
        if let Some(run) = runs.last_mut() {
            run.bytes.push(if style.is_hidden { "**".to_owned() } else { format!("{byte:02x}") });
        }
        text.push(match byte {
            _ if style.is_hidden => '*',
            b' '..=b'~' => char::from(byte),
            _ => '.',
        });
    }
    Line::Bytes { offset, runs, text }
}

/// What is needed to draw a buffer of a message.
#[derive(Debug, Default)]
struct Buffer {
    /// Numbers of the lines to draw.
    lines: BTreeSet<u32>,
    /// All its leaves with their spans, in order.
    leaves: Vec<(usize, Span)>,
    /// Faults and the cited field, with their classes.
    marks: Vec<(Range<u32>, &'static str)>,
    /// The node of the whole buffer.
    root: usize,
}

pub(super) fn grids(
    formatter: &TreeFormatter<'_, '_>,
    entries: &[Entry],
    privacy: &Privacy,
    cited: Option<usize>,
    max_lines: usize,
) -> Vec<Grid> {
    let nodes = formatter.tree.nodes();
    let node_of = |entry: &Entry| if let Entry::Node(index) = *entry { Some((index, nodes.get(index)?)) } else { None };
    let shown: Vec<(usize, &Node<'_>)> = entries.iter().filter_map(node_of).collect();
    let length = |(index, node): &(usize, &Node<'_>), limit: u32| match node.kind {
        _ if privacy.is_hidden(*index) || is_fault(node) => node.span.len.min(2 * LINE),
        NodeKind::Scope(_) => 0,
        _ => node.span.len.min(limit),
    };
    let fits = |limit: &u32| {
        shown.iter().map(|node| length(node, *limit) as usize).sum::<usize>() / LINE as usize <= max_lines
    };
    let limit = FIELD_LENGTHS.into_iter().find(fits).unwrap_or(LINE);
    let mut buffers = BTreeMap::<u32, Buffer>::new();
    for pair @ (index, node) in &shown {
        let (buffer, span) = (buffers.entry(node.span.buffer).or_default(), node.span);
        if let length @ 1.. = length(pair, limit) {
            buffer.lines.extend(span.start / LINE..=span.start.saturating_add(length - 1) / LINE);
        }
        if is_fault(node) || cited == Some(*index) {
            buffer.marks.push((span.start..span.end(), if is_fault(node) { FAULT } else { CITED }));
        }
        if matches!(node.kind, NodeKind::Scope(Scope::Inflated(_))) {
            buffer.root = *index;
        }
    }
    // The fields of its container take the place of compressed data.
    let is_innermost =
        |node: &Node<'_>| node.descendants == 0 && (node.is_leaf() || matches!(node.kind, NodeKind::Container(_)));
    for (index, node) in nodes.iter().enumerate().filter(|(_, node)| is_innermost(node) && node.span.len > 0) {
        if let Some(buffer) = buffers.get_mut(&node.span.buffer) {
            buffer.leaves.push((index, node.span));
        }
    }
    buffers.iter().map(|(number, buffer)| buffer.grid(*number, formatter, privacy)).collect()
}

impl Buffer {
    fn grid(&self, number: u32, formatter: &TreeFormatter<'_, '_>, privacy: &Privacy) -> Grid {
        let (name, bytes) = match formatter.tree.nodes().get(self.root).map(|node| (node.kind, node.span)) {
            Some((NodeKind::Scope(Scope::Inflated(inflated)), span)) => (
                format!("Buffer {BUFFER_PREFIX}{number}, decompressed from {}", inflated.codec.name()),
                formatter.tree.bytes(formatter.frame, Span { start: 0, len: inflated.size, ..span }),
            ),
            _ => ("On the wire".to_owned(), formatter.frame),
        };
        let offsets = self.lines.iter().map(|line| line * LINE);
        let lines =
            lines(bytes, offsets, usize::MAX, &|at| self.style_at(at, privacy), &|leaf| region_class(formatter, leaf));
        Grid { buffer: number, caption: format!("{name}: {}", byte_count(bytes.len() as u64)), lines }
    }

    fn style_at(&self, at: u32, privacy: &Privacy) -> ByteStyle {
        let leaf = self.leaves.get(self.leaves.partition_point(|(_, span)| span.end() <= at));
        let leaf = leaf.filter(|(_, span)| span.start <= at).map(|(index, _)| *index);
        let mark = self.marks.iter().filter(|(range, _)| range.contains(&at)).min_by_key(|(range, _)| range.len());
        ByteStyle {
            leaf,
            mark: mark.map_or("", |(_, class)| class),
            // Nothing is known about bytes without a leaf.
            is_hidden: leaf.is_none_or(|leaf| privacy.is_hidden(leaf)),
        }
    }
}
