//! Reads capture files of all supported formats.
#![allow(clippy::inline_always, reason = "a packet would be copied at each call")]

use std::io::Read;
use std::ops::RangeInclusive;

use super::packet::PacketRange;
use super::pcap::Pcap;
use super::pcapng::PcapNg;
use super::recover;
use super::time::{NEAR_SECONDS, YEAR_2000};
use super::window::Window;
use super::{CaptureError, Comments, Location, Names, Packet, Time};

/// Reads the packets of a pcap, pcapng or snoop file. The format is detected from the first bytes.
///
/// The input is read as a stream, so pipes are supported, and memory use is bounded. The reader has a large buffer;
/// there is no need for a `BufReader`.
///
/// After damage, reading continues with the next valid record or block: see [`CaptureReader::next`].
pub struct CaptureReader<R> {
    window: Window<R>,
    format: Format,
    packets: u64,
    /// Length of the packet returned last, which is still in the window.
    done: usize,
    /// The next packet, if it has been located but not returned yet.
    next: Option<PacketRange>,
    /// Key logs before the next packet, or before the one returned last.
    secrets: Vec<u8>,
    is_finished: bool,
    damage: DamageCounters,
}

/// Damaged regions that are reported one by one.
const MAX_REPORTS: u64 = 20;

#[derive(Default)]
struct DamageCounters {
    reported: u64,
    /// Regions beyond [`MAX_REPORTS`], and their total length.
    others: u64,
    other_bytes: u64,
}

enum Format {
    Pcap(Pcap),
    PcapNg(PcapNg),
}

impl<R: Read> CaptureReader<R> {
    /// Reads the file header.
    ///
    /// # Errors
    /// If the input isn't a capture, is truncated within its header, or can't be read.
    pub fn new(reader: R) -> Result<Self, CaptureError> {
        let mut window = Window::new(reader);
        let format = if let Some(pcap) = Pcap::open(&mut window)? {
            Format::Pcap(pcap)
        } else if let Some(pcapng) = PcapNg::open(&mut window)? {
            Format::PcapNg(pcapng)
        } else {
            return Err(not_a_capture(window.bytes()));
        };
        Ok(Self {
            window,
            format,
            packets: 0,
            done: 0,
            next: None,
            secrets: Vec::new(),
            is_finished: false,
            damage: DamageCounters::default(),
        })
    }

    /// Stores host and interface names of the file in `names`. `capture` is the name of the file itself.
    #[must_use]
    pub fn with_names(mut self, names: Names, capture: &str) -> Self {
        names.add_capture();
        if let Format::PcapNg(pcapng) = &mut self.format {
            pcapng.use_names(names, capture);
        }
        self
    }

    /// Returns the next packet, or None at the end.
    ///
    /// # Errors
    /// Once for each damaged region, with its position and length; regions after the first twenty are summed up in one
    /// error at the end. Unless the input itself can't be read, more packets may follow: call again.
    ///
    /// Reading continues with the next pcapng block of a known type whose two lengths agree. In pcap, it takes two
    /// plausible records in a row, or one that ends exactly at the end of the file.
    #[allow(clippy::should_implement_trait, reason = "a packet borrows from the reader, which Iterator can't express")]
    #[inline(always)]
    pub fn next(&mut self) -> Result<Option<Packet<'_>>, CaptureError> {
        let next = if self.next.is_some() { self.next.take() } else { self.locate()? };
        let Some(range) = next else { return Ok(None) };
        self.packets += 1;
        self.done = range.total;
        let options_offset = self.window.offset() + range.options.start as u64;
        let place = Location::new(0, self.window.offset() + range.data.start as u64).from_interface(range.interface_id);
        let bytes = self.window.bytes();
        let data = bytes.get(range.data).unwrap_or_default();
        Ok(Some(Packet {
            number: self.packets,
            time: range.time,
            interface: range.interface,
            link: range.link,
            data,
            place,
            original_length: range.original_length.max(data.len() as u32),
            secrets: &self.secrets,
            comments: Comments::new(bytes.get(range.options).unwrap_or_default(), range.order, options_offset),
        }))
    }

    /// Returns the time of the next packet, or None at the end: to read several captures in order of time.
    ///
    /// # Errors
    /// As [`CaptureReader::next`].
    pub fn peek_time(&mut self) -> Result<Option<Time>, CaptureError> {
        if self.next.is_none() {
            self.next = self.locate()?;
        }
        Ok(self.next.as_ref().map(|next| next.time))
    }

    /// Finds the next packet.
    #[inline(always)]
    fn locate(&mut self) -> Result<Option<PacketRange>, CaptureError> {
        if self.done > 0 {
            self.window.consume(std::mem::take(&mut self.done));
            // Not after damage: key logs before it belong to the packet after it.
            self.secrets.clear();
            if let Format::Pcap(pcap) = &mut self.format
                && let Some(next) = pcap.next_buffered(self.window.bytes())
            {
                return Ok(Some(next));
            }
        }
        self.read_next()
    }

    /// Reads the input up to the end of the next packet.
    #[inline(never)]
    fn read_next(&mut self) -> Result<Option<PacketRange>, CaptureError> {
        while !self.is_finished {
            let number = self.packets + 1;
            let next = match &mut self.format {
                Format::Pcap(pcap) => pcap.next(&mut self.window, number),
                Format::PcapNg(pcapng) => pcapng.next(&mut self.window, number, &mut self.secrets),
            };
            match next {
                Ok(Some(next)) => return Ok(Some(next)),
                Ok(None) => self.is_finished = true,
                Err(error) => self.recover(error)?,
            }
        }
        if self.damage.others > 0 {
            let DamageCounters { others, other_bytes, .. } = std::mem::take(&mut self.damage);
            return Err(CaptureError::More { regions: others, bytes: other_bytes });
        }
        Ok(None)
    }

    /// Skips damage at the start of the window. Returns it as an error unless enough were reported.
    #[cold]
    fn recover(&mut self, error: CaptureError) -> Result<(), CaptureError> {
        self.is_finished = true;
        if !error.is_recoverable() {
            return Err(error);
        }
        let start = self.window.offset();
        let found = match &mut self.format {
            Format::Pcap(pcap) => recover::find_next(&mut self.window, |bytes| pcap.is_start(bytes)),
            Format::PcapNg(pcapng) => {
                pcapng.skip_damage();
                recover::find_next(&mut self.window, |bytes| pcapng.is_start(bytes))
            }
        };
        let bytes = self.window.offset() - start;
        let is_found = found.map_err(|source| CaptureError::Io { offset: start + bytes, source })?;
        self.is_finished = !is_found;
        let error = match error {
            // Nothing follows, so the file is truncated. Otherwise, the length is wrong.
            CaptureError::Truncated { .. } if !is_found => return Err(error),
            CaptureError::Truncated { block: Some(block), needed, .. } => {
                CaptureError::BlockLength { offset: start, block, length: needed as u32 }
            }
            CaptureError::Truncated { packet, .. } => CaptureError::Record { offset: start, packet },
            error => error,
        };
        if self.damage.reported >= MAX_REPORTS {
            self.damage.others += 1;
            self.damage.other_bytes += bytes;
            return Ok(());
        }
        self.damage.reported += 1;
        Err(CaptureError::Skipped { damage: Box::new(error), bytes })
    }

    /// Whether the next packet, or the end, can be returned without reading more input.
    pub fn is_ready(&self) -> bool {
        let bytes = self.window.bytes().get(self.done..).unwrap_or_default();
        let length = match &self.format {
            Format::Pcap(pcap) => pcap.record_length(bytes),
            Format::PcapNg(pcapng) => pcapng.packet_length(bytes),
        };
        self.is_finished || self.next.is_some() || length.is_some_and(|length| length <= bytes.len())
    }

    /// Key logs after the last packet; empty until the end is reached.
    pub fn last_secrets(&self) -> &[u8] {
        if self.is_finished && self.next.is_none() && self.done == 0 { &self.secrets } else { &[] }
    }

    /// Whether the format can contain key logs.
    pub fn may_have_secrets(&self) -> bool {
        matches!(self.format, Format::PcapNg(_))
    }

    /// Packets dropped during the capture by the interface or the system, as far as the file has been read. pcap files
    /// don't contain this.
    pub fn drops(&self) -> u64 {
        match &self.format {
            Format::Pcap(pcap) => pcap.drops(),
            Format::PcapNg(pcapng) => pcapng.drops(),
        }
    }

    /// Number of bytes processed, for a progress bar.
    pub fn offset(&self) -> u64 {
        self.window.offset() + self.done as u64
    }
}

/// First bytes of other capture formats.
const OTHER_FORMATS: [(&[u8], &str); 14] = [
    (b"GMBU", "Microsoft Network Monitor"),
    (b"RTSS", "Microsoft Network Monitor 1"),
    (b"\x00\x00\x02\x00\x12\x05\x00\x10", "K12"),
    (b"XCP\0", "Windows Sniffer"),
    (b"TRSNIFF data    \x1a", "DOS Sniffer"),
    (b"ObserverPktBuffe", "Network Instruments Observer"),
    (b"\x7fver", "OmniPeek"),
    (b"\x05VNF", "Visual Networks"),
    (b"\x54\x52\x00\x64\x00", "HP-UX nettl"),
    (b"iptrace ", "AIX iptrace"),
    (b"btsnoop\0", "btsnoop"),
    (b"\x1c\x00\x01\xab", "IXIA"),
    (b"\xab\x01\x00\x1c", "IXIA"),
    (b"\xac\x01\x00\x1c", "IXIA"),
];

/// Names the format of an input that isn't a capture.
#[cold]
fn not_a_capture(bytes: &[u8]) -> CaptureError {
    const KEY_LOG: [&[u8]; 5] = [b"CLIENT_", b"SERVER_", b"EXPORTER_SECRET ", b"EARLY_EXPORTER_", b"# SSL/TLS secrets"];
    if let Some((_, name)) = OTHER_FORMATS.iter().find(|(magic, _)| bytes.starts_with(magic)) {
        return CaptureError::OtherFormat(name);
    }
    if is_event_trace(bytes) {
        return CaptureError::EventTrace;
    }
    if is_erf(bytes) {
        return CaptureError::OtherFormat("ERF");
    }
    let looks_like = match bytes {
        [] => return CaptureError::Empty,
        [0x1f, 0x8b, ..] => "gzip",
        [0x28, 0xb5, 0x2f, 0xfd, ..] => "zstd",
        [0x04, 0x22, 0x4d, 0x18, ..] => "lz4",
        [b'B', b'Z', b'h', ..] => "bzip2",
        [0xfd, b'7', b'z', b'X', b'Z', ..] => "xz",
        [b'P', b'K', 3, 4, ..] => "a zip archive",
        [0x7f, b'E', b'L', b'F', ..] => "a program",
        _ if KEY_LOG.iter().any(|start| bytes.starts_with(start)) => "a TLS key log",
        _ if is_text(bytes) => "text",
        _ => return CaptureError::UnknownFormat,
    };
    CaptureError::NotACapture(looks_like)
}

/// Whether an input starts like a Windows event trace: the buffer header is followed by a system event of version 2.
fn is_event_trace(bytes: &[u8]) -> bool {
    matches!(bytes.get(72..76), Some([2, 0, 1 | 2, 0xc0]))
}

/// Whether an input starts with two ERF records (Endace), a format without a file header: time in units of 2^-32 s
/// (little-endian), type and a bit for extension headers, flags, record length, loss counter, packet length.
fn is_erf(bytes: &[u8]) -> bool {
    const TYPES: RangeInclusive<u8> = 1..=48;
    let record = |bytes: &[u8]| {
        let &[_, _, _, _, s0, s1, s2, s3, kind, _, length_0, length_1, _, _, _, _] = bytes.first_chunk()?;
        let seconds = u32::from_le_bytes([s0, s1, s2, s3]);
        let length = usize::from(u16::from_be_bytes([length_0, length_1]));
        let is_possible = seconds >= YEAR_2000 && TYPES.contains(&(kind & 0x7f)) && length > 16;
        is_possible.then_some((seconds, length))
    };
    let Some((first, length)) = record(bytes) else { return false };
    let second = bytes.get(length..).and_then(record);
    second.is_some_and(|(second, _)| second.abs_diff(first) <= NEAR_SECONDS)
}

/// Whether the first 256 bytes are UTF-8 without control characters.
fn is_text(bytes: &[u8]) -> bool {
    let start = bytes.get(..256).unwrap_or(bytes);
    let text = match str::from_utf8(start) {
        Ok(text) => text,
        Err(error) if error.error_len().is_none() => {
            str::from_utf8(start.get(..error.valid_up_to()).unwrap_or_default()).unwrap_or_default()
        }
        Err(_) => return false,
    };
    !text.is_empty() && !text.chars().any(|c| c.is_control() && !c.is_ascii_whitespace())
}
