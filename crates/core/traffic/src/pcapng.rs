//! Writes pcapng files (draft-ietf-opsawg-pcapng), either from captured packets or from messages.

mod captured;
mod comments;
mod generated_tcp;
mod packet_builder;

use std::net::IpAddr;

use kafkascope_base::time::Time;

use crate::capture::own_blocks::HELLOS;
use crate::capture::{ByteOrder, LinkType, PacketDirection};

pub use captured::CapturedPackets;
pub use comments::{comment_block, header_with_comments};
pub use generated_tcp::GeneratedTcp;
pub use packet_builder::PacketBuilder;

pub use crate::capture::own_comments::{PLACEHOLDER_COMMENT, RECORDS_NOT_LOGGED_COMMENT, SLICED_FROM_FILES_COMMENT};
pub use crate::conversation::is_placeholder;

/// The resolution of timestamps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resolution {
    /// The default of pcapng.
    Microseconds,
    /// The resolution of [`Time`].
    Nanoseconds,
}

impl Resolution {
    /// Returns a timestamp in this resolution. Times before 1970 become 0.
    fn units(self, time: Time) -> u64 {
        let nanoseconds = u64::try_from(time.nanoseconds()).unwrap_or(0);
        match self {
            Self::Microseconds => nanoseconds / 1000,
            Self::Nanoseconds => nanoseconds,
        }
    }
}

/// A packet to write.
#[derive(Debug, Clone, Copy)]
pub struct WrittenPacket<'a> {
    /// Capture time. Times before 1970 can't be represented and are replaced with 1970.
    pub time: Time,
    /// The captured bytes.
    pub data: &'a [u8],
    /// Length on the network.
    pub original_length: u32,
    /// Packet comments.
    pub comments: &'a [String],
}

const COMMENT: u16 = 1;
const USER_APPLICATION: u16 = 4;
const INTERFACE_NAME: u16 = 2;
const TIME_RESOLUTION: u16 = 9;
const INTERFACE_FILTER: u16 = 11;
const PACKETS_RECEIVED: u16 = 4;
const DROPPED_BY_INTERFACE: u16 = 5;
const DROPPED_BY_SYSTEM: u16 = 7;
const END_OF_OPTIONS: [u8; 4] = [0; 4];

/// Writes a section header, optionally with a comment and the name of the writing application.
pub fn section_header(out: &mut Vec<u8>, comment: Option<&str>, program: Option<&str>) {
    commented_section_header(out, comment.into_iter(), program);
}

fn commented_section_header<'c>(out: &mut Vec<u8>, comments: impl Iterator<Item = &'c str>, program: Option<&str>) {
    const BYTE_ORDER: [u8; 4] = 0x1a2b_3c4d_u32.to_le_bytes();
    const VERSION: [u8; 4] = [1, 0, 0, 0];
    const UNKNOWN_LENGTH: [u8; 8] = [0xff; 8];
    block(out, 0x0a0d_0d0a, |out| {
        out.extend(BYTE_ORDER);
        out.extend(VERSION);
        out.extend(UNKNOWN_LENGTH);
        comments.for_each(|comment| option(out, COMMENT, comment.as_bytes()));
        if let Some(program) = program {
            option(out, USER_APPLICATION, program.as_bytes());
        }
        out.extend(END_OF_OPTIONS);
    });
}

/// An interface to write.
#[derive(Debug, Clone, Copy)]
pub struct WrittenInterface<'a> {
    /// Link type of the packets.
    pub link: LinkType,
    /// Resolution of timestamps.
    pub resolution: Resolution,
    /// Maximum number of captured bytes per packet; 0 for no limit.
    pub snap_length: u32,
    /// Name.
    pub name: Option<&'a str>,
    /// Capture filter in the syntax of pcap-filter(7).
    pub filter: Option<&'a str>,
}

/// Counters of an interface since the start of the capture.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Statistics {
    /// Time of the counters.
    pub time: Time,
    /// Received packets, including dropped ones.
    pub received: u64,
    /// Packets dropped by the interface.
    pub dropped_by_interface: u64,
    /// Packets dropped by the operating system because the buffer was full.
    pub dropped_by_system: u64,
}

/// Writes an interface without a name, filter or length limit.
pub fn interface(out: &mut Vec<u8>, link: LinkType, resolution: Resolution) {
    described_interface(out, &WrittenInterface { link, resolution, snap_length: 0, name: None, filter: None });
}

/// Writes an interface. Packets refer to the first one.
pub fn described_interface(out: &mut Vec<u8>, interface: &WrittenInterface<'_>) {
    let WrittenInterface { link, resolution, snap_length, name, filter } = *interface;
    block(out, 1, |out| {
        out.extend(link.0.to_le_bytes());
        // Reserved.
        out.extend([0; 2]);
        out.extend(snap_length.to_le_bytes());
        let before = out.len();
        if let Some(name) = name {
            option(out, INTERFACE_NAME, name.as_bytes());
        }
        if let Some(filter) = filter {
            // The first byte is the type of filter: 0 for a string.
            option(out, INTERFACE_FILTER, &[&[0], filter.as_bytes()].concat());
        }
        if resolution == Resolution::Nanoseconds {
            option(out, TIME_RESOLUTION, &[9]);
        }
        if out.len() > before {
            out.extend(END_OF_OPTIONS);
        }
    });
}

/// Writes the counters of an interface.
pub fn statistics(out: &mut Vec<u8>, statistics: &Statistics, resolution: Resolution) {
    block(out, 5, |out| {
        let time = resolution.units(statistics.time);
        let words = [0, (time >> 32) as u32, time as u32];
        out.extend(words.iter().flat_map(|word| word.to_le_bytes()));
        option(out, PACKETS_RECEIVED, &statistics.received.to_le_bytes());
        option(out, DROPPED_BY_INTERFACE, &statistics.dropped_by_interface.to_le_bytes());
        option(out, DROPPED_BY_SYSTEM, &statistics.dropped_by_system.to_le_bytes());
        out.extend(END_OF_OPTIONS);
    });
}

/// Writes the name of a host.
pub fn host_name(out: &mut Vec<u8>, address: IpAddr, name: &str) {
    block(out, 4, |out| {
        let (kind, address) = match address {
            IpAddr::V4(address) => (1, address.octets().to_vec()),
            IpAddr::V6(address) => (2, address.octets().to_vec()),
        };
        // Records have the layout of options.
        option(out, kind, &[&address, name.as_bytes(), &[0]].concat());
        out.extend(END_OF_OPTIONS);
    });
}

/// Writes a packet. `resolution` must be that of the interface.
pub fn packet(out: &mut Vec<u8>, packet: &WrittenPacket<'_>, resolution: Resolution) {
    packet_of_interface(out, 0, None, packet, resolution);
}

fn packet_of_interface(
    out: &mut Vec<u8>,
    interface: u32,
    direction: Option<PacketDirection>,
    packet: &WrittenPacket<'_>,
    resolution: Resolution,
) {
    let time = resolution.units(packet.time);
    block(out, 6, |out| {
        let words = [interface, (time >> 32) as u32, time as u32, packet.data.len() as u32, packet.original_length];
        out.extend(words.iter().flat_map(|word| word.to_le_bytes()));
        out.extend_from_slice(packet.data);
        pad(out);
        for comment in packet.comments {
            option(out, COMMENT, comment.as_bytes());
        }
        if let Some(direction) = direction {
            option(out, PacketDirection::OPTION, &(direction as u32).to_le_bytes());
        }
        if !packet.comments.is_empty() || direction.is_some() {
            out.extend(END_OF_OPTIONS);
        }
    });
}

/// Returns a block with the lines of [`OpenHellos`](crate::stream::OpenHellos), for a section with this byte order.
pub fn hellos(lines: &str, order: ByteOrder) -> Vec<u8> {
    text_block(HELLOS, lines, order)
}

/// Returns a block of one of our [own types](crate::capture::own_blocks), for a section with this byte order.
pub(crate) fn text_block(kind: u32, lines: &str, order: ByteOrder) -> Vec<u8> {
    let padding = "\n".repeat(lines.len().next_multiple_of(4) - lines.len());
    comments::block(kind, [lines, &padding].concat().as_bytes(), order)
}

/// Writes a block in little-endian byte order, with its length before and after the contents. `out` must only contain
/// blocks: padding depends on the length.
fn block(out: &mut Vec<u8>, kind: u32, write: impl FnOnce(&mut Vec<u8>)) {
    out.extend(kind.to_le_bytes());
    let start = out.len();
    out.extend([0; 4]);
    write(out);
    pad(out);
    let length = ((out.len() - start) as u32 + 8).to_le_bytes();
    if let Some(field) = out.get_mut(start..start + 4) {
        field.copy_from_slice(&length);
    }
    out.extend(length);
}

/// Writes an option: code, length, value, padding. Values longer than 65,535 bytes are truncated.
fn option(out: &mut Vec<u8>, code: u16, value: &[u8]) {
    let value = value.get(..usize::from(u16::MAX)).unwrap_or(value);
    out.extend(code.to_le_bytes());
    out.extend((value.len() as u16).to_le_bytes());
    out.extend_from_slice(value);
    pad(out);
}

fn pad(out: &mut Vec<u8>) {
    out.resize(out.len().next_multiple_of(4), 0);
}
