//! The packets of an index: a row for each, and their trees.

use std::ops::Range;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_traffic::packet_tree::PacketTree;

use super::{IndexError, MessageIndex};

/// A packet in a list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PacketRow {
    pub number: u64,
    pub time: Time,
    /// Address and port.
    pub source: String,
    pub destination: String,
    /// The innermost protocol: `TCP`, `TLS`, `Kafka`, `DNS`, `ICMP`.
    pub protocol: &'static str,
    /// Its length on the network.
    pub size: u32,
    pub tcp: Option<TcpRow>,
    /// What is known of it, such as `retransmitted`.
    pub notes: Vec<String>,
    /// The messages that it carries bytes of.
    pub messages: Vec<u64>,
    /// What it carries, such as `#12 Produce request, part 2 of 3`.
    pub contents: String,
}

/// The TCP header of a [`PacketRow`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TcpRow {
    /// Wireshark's `tcp.stream`.
    pub stream: u32,
    /// Such as `SYN,ACK`.
    pub flags: String,
    /// Relative to the first of its direction.
    pub sequence: u32,
    pub acknowledgment: Option<u32>,
    /// In bytes if the scale is known.
    pub window: u32,
    /// Bytes of payload.
    pub length: u32,
}

/// A packet with its tree.
#[derive(Debug, Clone, Default)]
pub struct DecodedPacket {
    pub row: PacketRow,
    /// The captured bytes. Those that are withheld are zero.
    pub bytes: Vec<u8>,
    /// The bytes that must not be shown, in order.
    pub withheld: Vec<Range<u32>>,
    pub tree: PacketTree,
    /// Where the first byte is in the capture file.
    pub file_offset: Option<u64>,
}

/// Which packets to list.
#[derive(Debug, Clone, Copy)]
pub enum PacketSelection<'a> {
    All,
    /// The connection that this packet belongs to, with the ICMP errors about it.
    ConnectionOf(u64),
    /// The connections of the messages that match a filter, and those without messages that it selects.
    Filter {
        filter: &'a Filter,
        matches: &'a [u64],
    },
}

impl<'p> MessageIndex<'p> {
    /// Number of packets so far. They are numbered from 1.
    pub fn packet_count(&self) -> u64 {
        0
    }

    /// The numbers of the selected packets within a range.
    pub fn select_packets(&self, _selection: PacketSelection<'_>, _within: Range<u64>) -> Vec<u64> {
        Vec::new()
    }

    /// Reads the rows of packets, whose numbers ascend.
    pub fn packet_rows(&self, _numbers: &[u64]) -> Vec<Result<PacketRow, IndexError>> {
        Vec::new()
    }

    /// Reads and dissects a packet.
    ///
    /// # Errors
    /// If there is no such packet, or the capture no longer contains it.
    pub fn packet(&self, _number: u64, _decoding: DecodeOptions<'p>) -> Result<DecodedPacket, IndexError> {
        Ok(DecodedPacket::default())
    }

    /// The packet that carried a byte of a message, and where the byte is in it. For a decrypted byte, that is the
    /// place of its ciphertext as far as it is known.
    pub fn packet_with(&self, _message: u64, _offset: u32) -> Option<(u64, u32)> {
        None
    }
}
