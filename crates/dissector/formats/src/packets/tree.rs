//! The tree and the bytes of a packet.

use kafkascope_base::text::hex_digit;
use kafkascope_index::packets::DecodedPacket;
use kafkascope_query::zone::Zone;
use kafkascope_render::json::{integer, member};
use kafkascope_render::tree_text::{TreeOptions, TreeWriter};
use kafkascope_traffic::packet_tree::{Kind, Node};

use crate::hex_dump::write_dump;

/// Appends the heading, the tree and the dump.
pub fn text(out: &mut Vec<u8>, packet: &DecodedPacket, zone: &Zone) {
    push_heading(out, packet, zone);
    TreeWriter::new(TreeOptions::default()).write(out, packet, 0..packet.tree.nodes.len(), &mut |_| {});
    out.push(b'\n');
    push_bytes(out, packet);
}

/// Appends the heading and the dump.
pub fn dump(out: &mut Vec<u8>, packet: &DecodedPacket, zone: &Zone) {
    push_heading(out, packet, zone);
    push_bytes(out, packet);
}

fn push_heading(out: &mut Vec<u8>, packet: &DecodedPacket, zone: &Zone) {
    out.extend_from_slice(super::heading(&packet.row, zone).as_bytes());
    out.push(b'\n');
}

fn push_bytes(out: &mut Vec<u8>, packet: &DecodedPacket) {
    // Writing into a vector cannot fail. Most packets withhold nothing, and their dump is twice as fast without asking.
    let _ = if packet.withheld.is_empty() {
        write_dump(out, &packet.bytes, |_| false)
    } else {
        write_dump(out, &packet.bytes, |at| is_withheld(packet, at))
    };
    out.push(b'\n');
}

/// Appends one line: the members of the packet's row, its tree, and its bytes in hex with `**` for withheld ones.
pub fn json(out: &mut Vec<u8>, packet: &DecodedPacket) {
    let nodes = &packet.tree.nodes;
    super::open_json(out, &packet.row);
    out.extend_from_slice(b",\"tree\":");
    for (index, node) in nodes.iter().enumerate() {
        open_node(out, node);
        let next = nodes.get(index + 1).map(|next| next.depth);
        for _ in next.unwrap_or(0)..=node.depth {
            out.extend_from_slice(b"]}");
        }
        if next.is_some_and(|next| next <= node.depth) {
            out.push(b',');
        }
    }
    if nodes.is_empty() {
        out.extend_from_slice(b"null");
    }
    out.extend_from_slice(b",\"bytes\":\"");
    let digits = |(at, byte): (u32, &u8)| {
        if is_withheld(packet, at) { *b"**" } else { [hex_digit(byte >> 4), hex_digit(*byte)] }
    };
    out.reserve(2 * packet.bytes.len());
    out.extend((0..).zip(&packet.bytes).flat_map(digits));
    out.extend_from_slice(b"\"}\n");
}

/// Writes the object of a node up to its children.
fn open_node(out: &mut Vec<u8>, node: &Node) {
    let number = |out: &mut Vec<u8>, key: &[u8], value: u64| {
        out.extend_from_slice(key);
        integer(out, value);
    };
    member(out, b"{\"name\":", &node.name);
    for (key, text) in [(b",\"field\":", node.field), (b",\"value\":", &node.value)] {
        if text.is_empty() {
            out.extend_from_slice(key);
            out.extend_from_slice(b"null");
        } else {
            member(out, key, text);
        }
    }
    number(out, b",\"offset\":", node.bytes.start.into());
    number(out, b",\"length\":", node.bytes.len() as u64);
    out.extend_from_slice(b",\"kind\":");
    match node.kind {
        Kind::Group => out.extend_from_slice(b"\"group\""),
        Kind::Field => out.extend_from_slice(b"\"field\""),
        Kind::Bits { mask } => number(out, b"\"bits\",\"mask\":", mask),
        Kind::Derived => out.extend_from_slice(b"\"derived\""),
        Kind::Fault => out.extend_from_slice(b"\"fault\""),
        Kind::Payload => out.extend_from_slice(b"\"payload\""),
        Kind::Message { number: message, offset } => {
            number(out, b"\"message\",\"message\":", message);
            number(out, b",\"messageOffset\":", offset.into());
        }
    }
    out.extend_from_slice(b",\"children\":[");
}

pub fn is_withheld(packet: &DecodedPacket, at: u32) -> bool {
    packet.withheld.get(packet.withheld.partition_point(|it| it.end <= at)).is_some_and(|it| it.start <= at)
}
