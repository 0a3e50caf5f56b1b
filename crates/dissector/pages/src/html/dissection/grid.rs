//! The bytes of the fields that a page shows, in lines of 16.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use kafkascope_base::units::byte_count;
use kafkascope_protocol::dissect::{Node, NodeKind, Scope, Span};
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

impl Run {
    /// Adds a byte, or the mask for a hidden one, and its character to the `text` of the line.
    pub(super) fn push(&mut self, byte: Option<u8>, text: &mut String) {
        self.bytes.push(byte.map_or_else(|| "**".to_owned(), |byte| format!("{byte:02x}")));
        text.push(match byte {
            None => '*',
            Some(byte @ b' '..=b'~') => char::from(byte),
            Some(_) => '.',
        });
    }
}

/// What is needed to draw a buffer.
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
    for (index, node) in nodes.iter().enumerate().filter(|(_, node)| node.is_leaf() && node.span.len > 0) {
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
                format!("Buffer #{number}, decompressed from {}", inflated.codec.name()),
                formatter.tree.bytes(formatter.frame, Span { start: 0, len: inflated.size, ..span }),
            ),
            _ => ("On the wire".to_owned(), formatter.frame),
        };
        let (size, mut lines, mut end) = (bytes.len() as u32, Vec::new(), 0);
        for offset in self.lines.iter().map(|line| line * LINE).take_while(|offset| *offset < size) {
            lines.extend((offset > end).then(|| Line::Gap(byte_count(offset - end))));
            end = offset.saturating_add(LINE).min(size);
            let bytes = bytes.get(offset as usize..end as usize).unwrap_or_default();
            lines.push(self.line(offset, bytes, formatter, privacy));
        }
        lines.extend((size > end).then(|| Line::Gap(byte_count(size - end))));
        Grid { buffer: number, caption: format!("{name}: {}", byte_count(size)), lines }
    }

    fn line(&self, offset: u32, bytes: &[u8], formatter: &TreeFormatter<'_, '_>, privacy: &Privacy) -> Line {
        let (mut runs, mut text, mut previous) = (Vec::<Run>::new(), String::new(), None);
        for (at, byte) in (offset..).zip(bytes) {
            let leaf = self.leaves.get(self.leaves.partition_point(|(_, span)| span.end() <= at));
            let leaf = leaf.filter(|(_, span)| span.start <= at).map(|(index, _)| *index);
            let mark = self.marks.iter().filter(|(range, _)| range.contains(&at)).min_by_key(|(range, _)| range.len());
            let mark = mark.map_or("", |(_, class)| class);
            // Nothing is known about bytes without a leaf.
            let is_hidden = leaf.is_none_or(|leaf| privacy.is_hidden(leaf));
            if previous.replace((leaf, mark)) != Some((leaf, mark)) {
                let region = leaf.map_or("data", |leaf| region_class(formatter, leaf));
                let class = [region, mark, if is_hidden { HIDDEN } else { "" }].concat();
                runs.push(Run { class, bytes: Vec::new() });
            }
            if let Some(run) = runs.last_mut() {
                run.push((!is_hidden).then_some(*byte), &mut text);
            }
        }
        Line::Bytes { offset, runs, text }
    }
}
