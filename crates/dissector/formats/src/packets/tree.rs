//! The tree and the bytes of a packet.

use std::fmt::Write;

use kafkascope_base::bits::mask_text;
use kafkascope_index::packets::DecodedPacket;
use kafkascope_protocol::dissect::Span;
use kafkascope_query::zone::Zone;
use kafkascope_render::json::member;
use kafkascope_render::tree_text::write_span;
use kafkascope_traffic::packet_tree::{Kind, Node};

use crate::hex_dump::dump_rows;

/// The heading, the tree in the style of those of messages, and the dump.
pub fn text(packet: &DecodedPacket, zone: &Zone) -> String {
    let (mut out, nodes) = (super::heading(&packet.row, zone) + "\n", &packet.tree.nodes);
    // For each ancestor below the root, whether it has a later sibling.
    let mut continues: Vec<bool> = Vec::new();
    for (index, node) in nodes.iter().enumerate() {
        if let Some(depth) = node.depth.checked_sub(1) {
            continues.truncate(depth.into());
            out.extend(continues.iter().map(|continues| if *continues { "|   " } else { "    " }));
            out.push_str("+-- ");
            continues.push(nodes.get(index + 1 + node.descendants as usize).is_some_and(|it| it.depth == node.depth));
        }
        let Node { name, value, .. } = node;
        // Writing into a string cannot fail.
        let _ = match node.kind {
            Kind::Bits { .. } => write!(out, "{} = {name}: {value}", mask(packet, node)),
            Kind::Derived => write!(out, "[{name}: {value}]"),
            Kind::Fault => write!(out, "!! {name}: {value} "),
            _ if value.is_empty() => write!(out, "{name} "),
            _ => write!(out, "{name} = {value} "),
        };
        if !matches!(node.kind, Kind::Bits { .. } | Kind::Derived) {
            write_span(&mut out, span(node));
        }
        out.push('\n');
    }
    out.push('\n');
    out.extend(dump_rows(&packet.bytes, |at| is_withheld(packet, at)).map(|row| row + "\n"));
    out + "\n"
}

/// The heading and the dump.
pub fn dump(packet: &DecodedPacket, zone: &Zone) -> String {
    let rows = dump_rows(&packet.bytes, |at| is_withheld(packet, at));
    [super::heading(&packet.row, zone)].into_iter().chain(rows).chain([String::new()]).map(|row| row + "\n").collect()
}

/// One line: the members of the packet's row, its tree, and its bytes in hex with `**` for withheld ones.
pub fn json(packet: &DecodedPacket) -> Vec<u8> {
    let (mut out, nodes) = (Vec::new(), &packet.tree.nodes);
    super::open_json(&mut out, &packet.row);
    out.extend_from_slice(b",\"tree\":");
    for (index, node) in nodes.iter().enumerate() {
        member(&mut out, b"{\"name\":", &node.name);
        for (key, text) in [(&b",\"field\":"[..], node.field), (b",\"value\":", &node.value)] {
            if text.is_empty() { out.extend([key, b"null"].concat()) } else { member(&mut out, key, text) }
        }
        let kind = match node.kind {
            Kind::Group => r#""group""#.to_owned(),
            Kind::Field => r#""field""#.to_owned(),
            Kind::Bits { mask } => format!(r#""bits","mask":{mask}"#),
            Kind::Derived => r#""derived""#.to_owned(),
            Kind::Fault => r#""fault""#.to_owned(),
            Kind::Payload => r#""payload""#.to_owned(),
            Kind::Message { number, offset } => format!(r#""message","message":{number},"messageOffset":{offset}"#),
        };
        let Span { start, len, .. } = span(node);
        out.extend(format!(r#","offset":{start},"length":{len},"kind":{kind},"children":["#).bytes());
        let next = nodes.get(index + 1).map(|next| next.depth);
        if next.is_none_or(|next| next <= node.depth) {
            out.extend(b"]}".repeat(usize::from(node.depth - next.unwrap_or(0)) + 1));
            out.extend(next.map(|_| b','));
        }
    }
    out.extend(nodes.is_empty().then_some(b"null").into_iter().flatten());
    let hex = |(at, byte)| if is_withheld(packet, at) { "**".to_owned() } else { format!("{byte:02x}") };
    member(&mut out, b",\"bytes\":", &(0..).zip(&packet.bytes).map(hex).collect::<String>());
    out.extend_from_slice(b"}\n");
    out
}

pub fn is_withheld(packet: &DecodedPacket, at: u32) -> bool {
    packet.withheld.get(packet.withheld.partition_point(|it| it.end <= at)).is_some_and(|it| it.start <= at)
}

pub fn span(node: &Node) -> Span {
    Span { buffer: 0, start: node.bytes.start, len: node.bytes.end.saturating_sub(node.bytes.start) }
}

/// Such as `.... ..1.`. Empty unless the node is some bits.
pub fn mask(packet: &DecodedPacket, node: &Node) -> String {
    let Kind::Bits { mask } = node.kind else { return String::new() };
    mask_text(packet.bytes.get(node.bytes.start as usize..node.bytes.end as usize).unwrap_or_default(), mask)
}
