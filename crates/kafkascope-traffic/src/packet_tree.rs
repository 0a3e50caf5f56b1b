//! A packet as a tree of fields with byte ranges.

use std::borrow::Cow;
use std::ops::Range;

use crate::capture::LinkType;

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
    /// The value or, of a header, a summary. Text from the wire is escaped.
    pub value: String,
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
    /// What is wrong at this byte.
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
    /// Dissects the captured bytes of a packet that was `original_length` bytes long.
    pub fn new(_link: LinkType, _data: &[u8], _original_length: u32) -> Self {
        Self::default()
    }
}
