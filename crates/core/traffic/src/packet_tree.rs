//! A packet as a tree of fields with byte ranges.
//!
//! The capture reader says where each header starts, so that both agree. Tables in the modules below name the fields.

mod builder;
mod context;
mod dns;
mod headers;
mod icmp;
mod ip;
mod links;
mod options;
pub(crate) mod spec;
mod tls;
mod transport;
mod tunnels;

#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::ops::Range;

use compact_str::CompactString;
use kafkascope_base::units::byte_count;

use self::builder::Builder;
pub use self::context::Part;
use crate::capture::LinkType;

/// The field of the node with the payload of the innermost TCP segment.
const TCP_PAYLOAD: &str = "tcp.payload";
/// The name of the group with the packet that an ICMP error is about.
const QUOTED: &str = "Quoted packet";
/// The options of TCP aren't as deep.
const USUAL_DEPTH: usize = 8;

/// The fields of a packet. Its leaves cover the captured bytes without gaps or overlaps, however damaged they are.
/// Only [`Kind::Bits`] and [`Kind::Derived`] share the bytes of their parent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PacketTree {
    /// From top to bottom. The first is the root.
    pub nodes: Vec<Node>,
}

/// A header, a field or a part of the payload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// What it is.
    pub kind: Kind,
    /// The layer that it belongs to.
    pub layer: Layer,
    /// Its name for people, such as `Sequence number`.
    pub name: Cow<'static, str>,
    /// Wireshark's name, such as `tcp.seq`; empty if there is none.
    pub field: &'static str,
    /// The value, such as `6 (TCP)`, or of a group a summary. Text from the wire is escaped. Most values are short
    /// enough to need no memory of their own.
    pub value: CompactString,
    /// Its bytes in the packet.
    pub bytes: Range<u32>,
    /// The root is its own parent.
    pub parent: u32,
    /// The number of nodes below it, which follow it directly.
    pub descendants: u32,
    /// The root has 0.
    pub depth: u16,
}

/// What a [`Node`] is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The packet, a header, an option or a record.
    Group,
    /// A value with bytes of its own.
    Field,
    /// Some bits of its parent, whose bytes are read as one big-endian number.
    Bits {
        /// Which bits.
        mask: u64,
    },
    /// A value that is computed from others, such as a relative sequence number.
    Derived,
    /// What is wrong at this byte. It has the bytes of the field that is wrong or cut, or none.
    Fault,
    /// Bytes that aren't decoded. They may be secret.
    Payload,
    /// Bytes of a Kafka message.
    Message {
        /// The message's number.
        number: u64,
        /// Where the first of them is in its frame.
        offset: u32,
    },
}

/// The layers that have colors of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layer {
    /// Ethernet, VLAN tags, and the headers of other link types.
    Link,
    /// IP, and the tunnels over it.
    Network,
    /// TCP, UDP and ICMP.
    Transport,
    /// TLS, DNS, Kafka and other payloads.
    Application,
}

impl PacketTree {
    /// Dissects the captured bytes of a packet that was `original_length` bytes long. The payload of TCP stays one node,
    /// and IP fragments aren't reassembled.
    pub fn new(link: LinkType, data: &[u8], original_length: u32) -> Self {
        let mut builder = Builder::new(data, 0..data.len(), data.len().max(original_length as usize));
        builder.group("Packet", "frame", |builder| {
            headers::read(builder, link);
            Some(())
        });
        let mut tree = Self { nodes: builder.nodes };
        if let Some(root) = tree.nodes.first_mut() {
            root.value = match root.bytes.end {
                captured if captured < original_length => {
                    format!("{}, {captured} captured", byte_count(original_length)).into()
                }
                captured => byte_count(captured).into(),
            };
        }
        tree.link_nodes();
        tree
    }

    /// The last node with a name of Wireshark: in a tunnel, the innermost. What an ICMP error quotes doesn't count.
    pub fn find(&self, field: &str) -> Option<&Node> {
        self.nodes.get(self.position(field)?)
    }

    /// The captured payload of the innermost TCP segment, unless it has none.
    pub fn tcp_payload(&self) -> Option<Range<u32>> {
        self.find(TCP_PAYLOAD).map(|node| node.bytes.clone())
    }

    /// Whether it is an ICMP error with the start of another packet.
    pub fn has_quote(&self) -> bool {
        self.nodes.iter().any(|node| node.name == QUOTED)
    }

    /// The innermost protocol that was dissected, such as `DNS`, `ICMP` or `TLS`, and what it says in one line.
    pub fn summary(&self) -> Option<(&'static str, &str)> {
        self.nodes.iter().rev().find_map(|node| match node.name {
            Cow::Borrowed(name) if node.depth == 1 && node.kind == Kind::Group && name != transport::PAYLOAD => {
                Some((name, node.value.as_str()))
            }
            _ => None,
        })
    }

    /// The nodes that share no bytes and together have all.
    pub fn leaves(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| !matches!(node.kind, Kind::Group | Kind::Bits { .. } | Kind::Derived))
    }

    fn position(&self, field: &str) -> Option<usize> {
        let own = self.nodes.iter().take_while(|node| node.name != QUOTED).count();
        self.nodes.iter().take(own).rposition(|node| node.field == field)
    }

    /// Sets the parents and descendants from the depths.
    fn link_nodes(&mut self) {
        let mut ancestors: Vec<u32> = Vec::with_capacity(USUAL_DEPTH);
        for (index, node) in (0..).zip(&mut self.nodes) {
            ancestors.truncate(node.depth.into());
            (node.parent, node.descendants) = (ancestors.last().copied().unwrap_or(0), 0);
            ancestors.push(index);
        }
        // From the end, each node is complete before it is added to its parent.
        for index in (1..self.nodes.len()).rev() {
            let Some(&Node { parent, descendants, .. }) = self.nodes.get(index) else { continue };
            if let Some(parent) = self.nodes.get_mut(parent as usize) {
                parent.descendants += 1 + descendants;
            }
        }
    }
}
