//! The packets of an index: a row for each, and their trees.
//!
//! The index stores where each packet is, its TCP stream, and what reassembly has noted of it. Headers are read again.

mod cursor;
mod dissector;
mod fields;
mod finder;
mod kept;
mod log;
mod parts;
mod read;
mod row;
mod segment;
mod select;
mod store;
mod stream;
mod streams;
mod tls_records;
mod visible;

use std::ops::Range;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_traffic::capture::Extras;
use kafkascope_traffic::packet_tree::PacketTree;

pub use self::cursor::{PacketCursor, PacketEntry, Payload, Piece, StreamSet};
pub use self::dissector::PacketDissector;
use self::finder::MessageFinder;
use self::read::PacketBuffer;
pub(super) use self::select::MatchedConnections;
pub(super) use self::store::{PacketStore, RecordCounts};
use super::{IndexError, MessageIndex};

/// Flags of TCP.
const SYN: u8 = 0x02;
const RST: u8 = 0x04;
const ACK: u8 = 0x10;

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
    /// By how many bits `window` was shifted. `None` if the handshake wasn't captured: the real window may be larger.
    pub window_scale: Option<u8>,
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
    /// What the captures have had besides packets so far.
    pub fn extras(&self) -> Extras {
        self.state().names.extras()
    }

    /// The number of the last packet so far. They are numbered from 1, through all captures in the order of time. As in
    /// Wireshark, some other blocks of pcapng take a number too; these have a row, but are never selected.
    pub fn packet_count(&self) -> u64 {
        self.packets().visible
    }

    /// Reads the rows of packets, whose numbers ascend.
    ///
    /// Until the index is finished, a row may change: it names a message once that is complete, and an acknowledgment may
    /// still come.
    pub fn packet_rows(&self, numbers: &[u64]) -> Vec<Result<PacketRow, IndexError>> {
        let mut buffer = PacketBuffer::sequential();
        let mut finder = MessageFinder::default();
        numbers.iter().map(|number| self.read_row(*number, &mut buffer, &mut finder).map(|read| read.row)).collect()
    }

    /// Splits ascending numbers into runs of packets that have about `size` captured bytes. `overhead` is added for each.
    pub fn packet_runs(&self, numbers: &[u64], size: usize, overhead: usize) -> Vec<Vec<u64>> {
        let mut buffer = PacketBuffer::default();
        let (mut runs, mut run, mut run_size) = (Vec::new(), Vec::new(), 0);
        for number in numbers {
            run.push(*number);
            run_size += overhead + buffer.stored(self, *number).map_or(0, |packet| packet.length as usize);
            if run_size >= size {
                runs.push(std::mem::take(&mut run));
                run_size = 0;
            }
        }
        if !run.is_empty() {
            runs.push(run);
        }
        runs
    }

    /// Reads and dissects a packet.
    ///
    /// # Errors
    /// If there is no such packet, or the capture no longer contains it.
    pub fn packet(&self, number: u64, decoding: DecodeOptions<'p>) -> Result<DecodedPacket, IndexError> {
        PacketDissector::new(self, decoding).packet(number)
    }

    /// The part of [`MessageIndex::memory`] that is for packets.
    pub fn packet_memory(&self) -> usize {
        self.packets().memory()
    }
}
