//! Errors in capture files.

use std::io;

/// Why a capture, or a part of it, can't be read. Offsets are in bytes from the start of the file.
#[derive(Debug, thiserror::Error)]
pub enum CaptureError {
    /// The file has no bytes.
    #[error("empty file")]
    Empty,
    /// The file has another format.
    #[error("not a capture file: looks like {0}")]
    NotACapture(OtherContent),
    /// The file isn't in any known format.
    #[error("not a capture file: unknown format; if Wireshark opens it, convert with: editcap -F pcap -T ether IN OUT")]
    UnknownFormat,
    /// A capture whose file header was changed on its way.
    #[error("{0}")]
    Altered(Alteration),
    /// A capture in an unsupported format that editcap can convert.
    // Without -T, editcap keeps the ERF header of each packet.
    #[error(
        "{0} files aren't supported; convert with: editcap {options} IN OUT",
        options = if *.0 == "ERF" { "-F pcap -T ether" } else { "-F pcapng" }
    )]
    OtherFormat(&'static str),
    /// A Windows event trace.
    #[error("Windows event traces (etl) aren't supported; convert with: etl2pcapng IN OUT")]
    EventTrace,
    /// A snoop file with an unsupported link layer.
    #[error("unsupported snoop data link type {0}")]
    SnoopLink(u32),
    /// The file ends within its header.
    #[error("truncated file header: {length} of {needed} bytes")]
    FileHeaderTruncated {
        /// Length of the file.
        length: u64,
        /// Minimum length of the header.
        needed: u64,
    },
    /// An unsupported version of the file format.
    #[error("byte {offset}: unsupported {format} version {major}.{minor}")]
    Version {
        /// `pcap`, `pcapng` or `snoop`.
        format: &'static str,
        /// Start of the header with the version.
        offset: u64,
        /// Major version.
        major: u16,
        /// Minor version.
        minor: u16,
    },
    /// The input can't be read.
    #[error("byte {offset}: read error: {source}")]
    Io {
        /// Number of bytes read before.
        offset: u64,
        /// The cause.
        source: io::Error,
    },
    /// The file ends within a record or block.
    #[error(
        "truncated at byte {offset}: {part} has {has} of {needed} bytes",
        part = TruncatedPart { block: *.block, packet: *.packet }
    )]
    Truncated {
        /// End of the file.
        offset: u64,
        /// Type of the pcapng block; None in a pcap file.
        block: Option<u32>,
        /// Number of the packet that should be here.
        packet: u64,
        /// Available bytes of the packet, of its header if that is truncated, or of the whole block.
        has: u64,
        /// Expected bytes.
        needed: u64,
    },
    /// A pcap record is longer than any packet.
    #[error("byte {offset}: length {length} of packet {packet} exceeds the limit of {limit}")]
    RecordLength {
        /// Start of the record.
        offset: u64,
        /// Number of the packet.
        packet: u64,
        /// Length in the record header.
        length: u32,
        /// Maximum length in this file.
        limit: u32,
    },
    /// An invalid pcap record header, or an unusual one without a plausible record after it.
    #[error("byte {offset}: invalid record header for packet {packet}")]
    Record {
        /// Start of the record.
        offset: u64,
        /// Number of the packet.
        packet: u64,
    },
    /// A pcapng block has an impossible length.
    #[error("byte {offset}: invalid length {length} of block type {block:#x}")]
    BlockLength {
        /// Start of the block.
        offset: u64,
        /// Type of the block.
        block: u32,
        /// Length in the block header.
        length: u32,
    },
    /// The two lengths of a pcapng block differ.
    #[error("byte {offset}: block length {length} doesn't match trailing length {trailer}")]
    BlockTrailer {
        /// Start of the block.
        offset: u64,
        /// Length at the start of the block.
        length: u32,
        /// Length at the end of the block.
        trailer: u32,
    },
    /// A pcapng section header without a valid byte-order magic.
    #[error("byte {offset}: invalid byte-order magic in section header")]
    ByteOrder {
        /// Start of the section header.
        offset: u64,
    },
    /// A packet is longer than its pcapng block allows.
    #[error("byte {offset}: length {length} of packet {packet} exceeds the {room} bytes in its block")]
    PacketLength {
        /// Start of the block.
        offset: u64,
        /// Number of the packet.
        packet: u64,
        /// Captured length of the packet.
        length: u32,
        /// Bytes available for the packet in its block.
        room: usize,
    },
    /// A packet refers to an interface without a description in its section.
    #[error("byte {offset}: packet {packet} refers to undefined interface {interface}")]
    Interface {
        /// Start of the block.
        offset: u64,
        /// Number of the packet.
        packet: u64,
        /// Interface index in the section.
        interface: u32,
    },
    /// A damaged region that was skipped.
    #[error("{damage}; skipped {bytes} bytes")]
    Skipped {
        /// The error at the start of the region.
        damage: Box<Self>,
        /// Length of the region, up to the next valid record or block or the end of the file.
        bytes: u64,
    },
    /// The first damaged region of a capture that was changed as a whole.
    #[error("{damage}; packets may have wrong bytes: {cause}")]
    Explained {
        /// The damaged region.
        damage: Box<Self>,
        /// What happened to the capture.
        cause: Alteration,
    },
    /// Damaged regions after the first twenty, or after one whose cause is known, summed up.
    #[error("{regions} more damaged regions; skipped {bytes} bytes")]
    More {
        /// Number of regions.
        regions: u64,
        /// Total length.
        bytes: u64,
    },
}

/// What a file has instead of packets. Each text names the format, and may say how to read it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OtherContent {
    /// Bytes for `explain`, such as a hex dump. The text has the command.
    #[error("{0}")]
    Explainable(&'static str),
    /// Text, which may have bytes in some notation.
    #[error("{0}")]
    Text(&'static str),
    /// Anything else, such as an archive or a key log.
    #[error("{0}")]
    Unrelated(&'static str),
}

/// How a capture differs from what its format prescribes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Alteration {
    /// A carriage return was inserted before each line feed.
    #[error(
        "line ends in the capture were converted to CRLF, as by a terminal; capture without the -t of docker, kubectl \
         or ssh, or repair with: perl -pe 's/\\r\\n/\\n/' IN > OUT"
    )]
    LineEnds,
    /// It was decoded as text, and saved in this encoding.
    #[error(
        "the capture was saved as {0} text, as by > in PowerShell, and can't be repaired; capture with tcpdump -w \
         FILE and copy the file"
    )]
    Text(&'static str),
    /// Messages of tcpdump are in the middle of a packet.
    #[error("tcpdump's messages are mixed into the capture; capture without 2>&1, or with tcpdump -U")]
    ErrorOutput,
    /// Record headers are longer than the magic number says.
    #[error("this variant of pcap has longer record headers; convert with: editcap -F pcap IN OUT")]
    RecordHeaders,
}

impl CaptureError {
    /// Whether reading can continue after this error.
    pub(super) fn is_recoverable(&self) -> bool {
        !matches!(self, Self::Io { .. } | Self::Version { .. }) && !self.is_unreadable()
    }

    /// Whether the input can't be read at all, as opposed to a capture with damage further on.
    pub fn is_unreadable(&self) -> bool {
        match self {
            Self::Empty
            | Self::NotACapture(_)
            | Self::UnknownFormat
            | Self::Altered(_)
            | Self::OtherFormat(_)
            | Self::EventTrace
            | Self::SnoopLink(_)
            | Self::FileHeaderTruncated { .. } => true,
            Self::Version { offset, .. } | Self::Io { offset, .. } | Self::ByteOrder { offset } => *offset == 0,
            _ => false,
        }
    }
}

/// Text for [`CaptureError::Truncated`].
struct TruncatedPart {
    block: Option<u32>,
    packet: u64,
}

impl std::fmt::Display for TruncatedPart {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.block {
            None => write!(formatter, "packet {}", self.packet),
            Some(block) => write!(formatter, "block type {block:#x} after packet {}", self.packet.saturating_sub(1)),
        }
    }
}
