//! Dissects the input as a packet.

use kafkascope_traffic::capture::LinkType;
use kafkascope_traffic::packet_tree::{Kind, PacketTree};

use super::check_text;

/// The first bytes are the link type, the number of bytes that weren't captured, and where a TLS record starts.
pub fn run(data: &[u8]) {
    let Some((&[high, low, missing, skip], data)) = data.split_first_chunk() else { return };
    let link = LinkType(u16::from_be_bytes([high, low]));
    let mut tree = PacketTree::new(link, data, data.len() as u32 + u32::from(missing));
    check(&tree, data);
    tree.dissect_tls(data, skip.into());
    check(&tree, data);
}

fn check(tree: &PacketTree, data: &[u8]) {
    let mut end = 0;
    for leaf in tree.leaves() {
        assert_eq!(leaf.bytes.start, end, "gap or overlap before {leaf:?}");
        end = leaf.bytes.end;
    }
    assert_eq!(end as usize, data.len());
    for node in &tree.nodes {
        assert!(node.kind != Kind::Payload || node.value.is_empty(), "{node:?}");
        check_text(&node.value);
    }
}
