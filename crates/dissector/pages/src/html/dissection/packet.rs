//! The bytes of a packet beside its tree.

use kafkascope_base::units::byte_count;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::packets::tree::{is_withheld, mask, span};
use kafkascope_formats::tree_text::with_formatter;
use kafkascope_index::packets::DecodedPacket;
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_render::tree_formatter::NodeLine;
use kafkascope_traffic::packet_tree::{Kind, Layer, Node};

use super::grid::{Grid, LINE, Line, Run};
use super::{BITS, Contents, Dissection, FAULT, HIDDEN, MAX_TEXT, Privacy, Row};
use crate::html::shortened;

const MAX_ROWS: usize = 400;
/// Bytes that are shown of a long field.
const MAX_FIELD: u32 = 12 * LINE;

/// Returns HTML. The addresses of the fields start with `anchor`.
pub fn render<'p>(
    (packet, index): (&DecodedPacket, &MessageIndex<'p>),
    anchor: &str,
    contents: Contents,
    options: &FormatOptions<'p>,
) -> String {
    let mut hidden: Vec<bool> = (0..).take(packet.bytes.len()).map(|at| is_withheld(packet, at)).collect();
    let mut notes = Vec::new();
    if !packet.withheld.is_empty() {
        notes.push("Bytes that may be secret are withheld, unless --show-secrets is given.".to_owned());
    }
    if contents == Contents::Hidden && hide_contents((packet, index), options, &mut hidden) {
        notes.push("Bytes that may be contents of records are left out, unless --show-records is given.".to_owned());
    }
    let shown = packet.tree.nodes.get(..MAX_ROWS).unwrap_or(&packet.tree.nodes);
    if shown.len() < packet.tree.nodes.len() {
        notes.push(format!("The tree is cut; show --packet {} has all of it.", packet.row.number));
    }
    let row = |(position, node): (usize, &Node)| {
        let value = shortened(node.value.clone(), MAX_TEXT);
        let next_depth = shown.get(position + 1).map_or(0, |next| next.depth);
        let line = match node.kind {
            Kind::Derived => NodeLine { name: format!("[{}]", node.name), value, ..NodeLine::default() },
            _ => NodeLine { name: node.name.to_string(), value, ..NodeLine::default() },
        };
        let mark = match node.kind {
            Kind::Fault => FAULT,
            Kind::Bits { .. } => BITS,
            Kind::Derived => " derived",
            _ => "",
        };
        Row {
            id: format!("{anchor}.{position}"),
            mask: mask(packet, node),
            line,
            span: span(node),
            class: [class(node), mark].concat(),
            depth: node.depth,
            has_children: next_depth > node.depth,
            closed_levels: node.depth.saturating_sub(next_depth),
        }
    };
    Dissection { grids: vec![grid(packet, &hidden)], rows: shown.iter().enumerate().map(row).collect(), notes }.html()
}

/// Hides the bytes that the page of their message would, and those of no message. Returns whether there are any.
fn hide_contents<'p>(
    (packet, index): (&DecodedPacket, &MessageIndex<'p>),
    options: &FormatOptions<'p>,
    hidden: &mut [bool],
) -> bool {
    let (mut buffer, mut has_hidden) = (MessageBuffer::default(), false);
    let is_encrypted = |node: &Node| {
        let parent = |node: &&Node| packet.tree.nodes.get(node.parent as usize).filter(|_| node.depth > 0);
        std::iter::successors(Some(node), parent).any(|node| node.field == "tls.record")
    };
    let is_payload = |node: &&Node| matches!(node.kind, Kind::Payload | Kind::Message { .. });
    for node in packet.tree.nodes.iter().filter(is_payload).filter(|node| !is_encrypted(node)) {
        let mut shown = vec![false; node.bytes.len()];
        if let Kind::Message { number, offset } = node.kind
            && let Ok(message) = index.message(number, &mut buffer)
        {
            with_formatter(&message, options, |formatter| {
                let privacy = Privacy::new(formatter, Contents::Hidden);
                let leaves = formatter.tree.nodes().iter().enumerate().filter(|(_, it)| it.is_leaf());
                for (_, leaf) in
                    leaves.filter(|(position, leaf)| leaf.span.buffer == 0 && !privacy.is_hidden(*position))
                {
                    let at = |end: u32| (end.saturating_sub(offset) as usize).min(node.bytes.len());
                    shown.get_mut(at(leaf.span.start)..at(leaf.span.end())).unwrap_or_default().fill(true);
                }
            });
        }
        for (is_hidden, _) in hidden.iter_mut().skip(node.bytes.start as usize).zip(shown).filter(|(_, it)| !it) {
            has_hidden |= !std::mem::replace(is_hidden, true);
        }
    }
    has_hidden
}

fn class(node: &Node) -> &'static str {
    match (node.kind, node.layer) {
        (Kind::Message { .. }, _) => "rq",
        (_, Layer::Link) => "link",
        (_, Layer::Network) => "network",
        (_, Layer::Transport) => "transport",
        (_, Layer::Application) => "data",
    }
}

fn grid(packet: &DecodedPacket, hidden: &[bool]) -> Grid {
    let leaves: Vec<&Node> = packet.tree.leaves().filter(|node| !node.bytes.is_empty()).collect();
    let leaf_at = |at: u32| leaves.partition_point(|leaf| leaf.bytes.end <= at);
    let is_hidden = |at: u32| hidden.get(at as usize) != Some(&false);
    let (mut lines, mut skipped) = (Vec::new(), 0_u32);
    for (offset, bytes) in (0..).step_by(LINE as usize).zip(packet.bytes.chunks(LINE as usize)) {
        let is_wanted = |at: u32| {
            let start = leaves.get(leaf_at(at)).map_or(0, |leaf| leaf.bytes.start);
            at.saturating_sub(start) < if is_hidden(at) { LINE } else { MAX_FIELD }
        };
        if lines.len() >= MAX_ROWS || !(offset..).take(bytes.len()).any(is_wanted) {
            skipped += bytes.len() as u32;
            continue;
        }
        lines.extend((skipped > 0).then(|| Line::Gap(byte_count(std::mem::take(&mut skipped)))));
        let (mut runs, mut text, mut previous) = (Vec::<Run>::new(), String::new(), None);
        for (at, byte) in (offset..).zip(bytes) {
            let current @ (leaf, is_hidden) = (leaf_at(at), is_hidden(at));
            if previous.replace(current) != Some(current) {
                let leaf = leaves.get(leaf);
                let fault = if leaf.is_some_and(|leaf| leaf.kind == Kind::Fault) { FAULT } else { "" };
                let class =
                    [leaf.map_or("data", |leaf| class(leaf)), fault, if is_hidden { HIDDEN } else { "" }].concat();
                runs.push(Run { class, bytes: Vec::new() });
            }
            if let Some(run) = runs.last_mut() {
                run.push((!is_hidden).then_some(*byte), &mut text);
            }
        }
        lines.push(Line::Bytes { offset, runs, text });
    }
    lines.extend((skipped > 0).then(|| Line::Gap(byte_count(skipped))));
    Grid { buffer: 0, caption: format!("Captured: {}", byte_count(packet.bytes.len() as u64)), lines }
}
