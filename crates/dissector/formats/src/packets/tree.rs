//! The tree and the bytes of a packet.

use kafkascope_index::packets::DecodedPacket;
use kafkascope_query::zone::Zone;
use kafkascope_render::json::member;
use kafkascope_render::tree_text::{TreeOptions, TreeWriter};
use kafkascope_traffic::packet_tree::Kind;

use crate::hex_dump::dump_rows;

/// The heading, the tree and the dump.
pub fn text(packet: &DecodedPacket, zone: &Zone) -> Vec<u8> {
    let mut out = (super::heading(&packet.row, zone) + "\n").into_bytes();
    TreeWriter::new(TreeOptions::default()).write(&mut out, packet, 0..packet.tree.nodes.len(), &mut |_| {});
    out.push(b'\n');
    for row in dump_rows(&packet.bytes, |at| is_withheld(packet, at)) {
        out.extend_from_slice(row.as_bytes());
        out.push(b'\n');
    }
    out.push(b'\n');
    out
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
        let (start, len) = (node.bytes.start, node.bytes.len());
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
