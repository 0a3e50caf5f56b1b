//! The bytes of a packet beside its tree.

use kafkascope_base::units::byte_count;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::packets::tree::is_withheld;
use kafkascope_formats::tree_text::with_formatter;
use kafkascope_index::packets::DecodedPacket;
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_traffic::packet_tree::{Kind, Layer, Node};

use super::grid::{ByteStyle, Grid, LINE, lines};
use super::{Contents, Dissection, FAULT, Privacy, Row};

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
    if packet.tree.nodes.len() > MAX_ROWS {
        notes.push(format!("The tree is cut; show --packet {} has all of it.", packet.row.number));
    }
    let mut rows = Vec::new();
    for (number, node) in (0..).zip(&packet.tree.nodes).take(MAX_ROWS) {
        let Some(mut row) = Row::of_node(packet, number, class(node)) else { break };
        row.id = format!("{anchor}.{number}");
        // On the page of a packet, only the color marks a fault.
        if node.kind == Kind::Fault {
            row.line.name = node.name.to_string();
        }
        rows.push(row);
    }
    Dissection { grids: vec![grid(packet, &hidden)], rows, notes }.html()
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
    let is_wanted = |at: u32| {
        let start = leaves.get(leaf_at(at)).map_or(0, |leaf| leaf.bytes.start);
        at.saturating_sub(start) < if is_hidden(at) { LINE } else { MAX_FIELD }
    };
    let style_at = |at: u32| {
        let leaf = leaf_at(at);
        let is_fault = leaves.get(leaf).is_some_and(|leaf| leaf.kind == Kind::Fault);
        ByteStyle { leaf: Some(leaf), mark: if is_fault { FAULT } else { "" }, is_hidden: is_hidden(at) }
    };
    let color_of = |leaf: usize| leaves.get(leaf).map_or("data", |leaf| class(leaf));
    let size = packet.bytes.len() as u32;
    let offsets = (0..size).step_by(LINE as usize).filter(|offset| (*offset..size).take(LINE as usize).any(is_wanted));
    let lines = lines(&packet.bytes, offsets, MAX_ROWS, &style_at, &color_of);
    Grid { buffer: 0, caption: format!("Captured: {}", byte_count(size)), lines }
}
