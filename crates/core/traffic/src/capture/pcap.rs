//! Formats that consist of a file header and records: pcap, modified pcap, snoop.
//!
//! References: draft-ietf-opsawg-pcap; RFC 1761 (snoop), with the data link types of RFC 3827.
#![expect(clippy::inline_always, reason = "a packet would be copied at each call")]

use std::io::{self, Read};
use std::ops::Range;

use kafkascope_base::time::Time;

use super::bytes::ByteOrder;
use super::packet::PacketRange;
use super::recover::LOOK_AHEAD;
use super::window::Window;
use super::{CaptureError, InterfaceId, LinkType, pcapng};

/// Consecutive packets are rarely further apart.
pub(super) const NEAR_SECONDS: u32 = 30 * 86_400;
/// Earlier times come from clocks that were never set.
pub(super) const YEAR_2000: u32 = 946_684_800;

/// Default maximum packet length, also used when the snap length is smaller.
const DEFAULT_PACKET_LIMIT: u32 = 262_144;
/// Maximum packet length, regardless of the snap length.
pub(super) const PACKET_LIMIT: u32 = 64 * 1024 * 1024;
/// Units of timestamps, per second.
const MICROSECONDS: u32 = 1_000_000;
const NANOSECONDS: u32 = 1_000_000_000;
const FILE_HEADER: usize = 24;
const SNOOP_HEADER: usize = 16;
/// RFC 1761 pads records to four bytes; some writers use a few more.
const MAX_PADDING: usize = 64;

/// A pcap or snoop file.
#[derive(Debug)]
pub(super) struct Pcap {
    layout: Layout,
    order: ByteOrder,
    units_per_second: u32,
    link: LinkType,
    packet_limit: u32,
    snap_length: u32,
    /// The last record, which the next one is compared with.
    last: Option<Record>,
    /// The header says microseconds, but the fractions are so large that they must be nanoseconds.
    has_wrong_unit: bool,
    /// Packets dropped so far. Only snoop files contain this.
    drops: u64,
}

/// Layout of record headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    /// Time, captured length, original length.
    Pcap,
    /// As in pcap, followed by eight bytes from Linux: interface, protocol, packet type.
    Modified,
    /// Original length, captured length, record length, cumulative drops, time.
    Snoop,
}

/// A record header.
#[derive(Clone, Copy, Debug)]
struct Record {
    seconds: u32,
    fraction: u32,
    length: u32,
    original_length: u32,
    /// Length of the whole record.
    total: usize,
    drops: u32,
}

impl Record {
    fn is_near(&self, other: &Self) -> bool {
        self.seconds.abs_diff(other.seconds) <= NEAR_SECONDS
    }

    /// Whether the lengths are normal: neither empty nor more than the original.
    fn has_valid_length(&self) -> bool {
        (1..=self.original_length).contains(&self.length) && self.original_length <= PACKET_LIMIT
    }

    fn is_truncated(&self) -> bool {
        self.length < self.original_length
    }
}

impl Pcap {
    /// Reads the file header. Returns None if the file has another format.
    pub(super) fn open<R: Read>(window: &mut Window<R>) -> Result<Option<Self>, CaptureError> {
        let offset = window.offset();
        let header = window.fill(SNOOP_HEADER).map_err(|source| CaptureError::Io { offset, source })?;
        let Some((layout, order, units_per_second)) = kind_of(header) else { return Ok(None) };
        let needed = if layout == Layout::Snoop { SNOOP_HEADER } else { FILE_HEADER };
        let header = window.fill(needed).map_err(|source| CaptureError::Io { offset, source })?;
        if header.len() < needed {
            return Err(CaptureError::FileHeaderTruncated { length: header.len() as u64, needed: needed as u64 });
        }
        let (link, snap_length) = match layout {
            Layout::Snoop => (snoop_link(order, header, offset)?, 0),
            Layout::Pcap | Layout::Modified => pcap_link(order, header, offset)?,
        };
        window.consume(needed);
        let packet_limit = snap_length.clamp(DEFAULT_PACKET_LIMIT, PACKET_LIMIT);
        let (last, has_wrong_unit, drops) = (None, false, 0);
        Ok(Some(Self { layout, order, units_per_second, link, packet_limit, snap_length, last, has_wrong_unit, drops }))
    }

    /// Length of the record at the start of `bytes`, if it can be read without looking at the one after it.
    pub(super) fn record_length(&self, bytes: &[u8]) -> Option<usize> {
        self.record(bytes).filter(|record| self.follows(record, self.last.as_ref())).map(|record| record.total)
    }

    /// How many bytes it takes at least to read the next packet. `None` if they start with damage.
    pub(super) fn needed_for_packet(&self, bytes: &[u8]) -> Option<usize> {
        /// The longest header of a record, which is that of snoop.
        const MAX_HEADER: usize = 24;
        self.record_length(bytes).or((bytes.len() < MAX_HEADER).then_some(MAX_HEADER))
    }

    pub(super) fn drops(&self) -> u64 {
        self.drops
    }

    pub(super) fn format_name(&self) -> &'static str {
        match self.layout {
            Layout::Pcap => "pcap",
            Layout::Modified => "modified pcap",
            Layout::Snoop => "snoop",
        }
    }

    /// Finds the packet at the start of `bytes` if it is complete and like the last one, as nearly all are.
    #[inline(always)]
    pub(super) fn next_buffered(&mut self, bytes: &[u8]) -> Option<PacketRange> {
        let record = self.record(bytes)?;
        if record.total > bytes.len() || self.is_time_invalid(&record) || !self.follows(&record, self.last.as_ref()) {
            return None;
        }
        (self.last, self.drops) = (Some(record), record.drops.into());
        Some(self.range_of(record))
    }

    /// The packet at the start of `bytes`, for a look ahead. Its bytes may be incomplete.
    #[inline]
    pub(super) fn peek(&self, bytes: &[u8]) -> Option<PacketRange> {
        let record = self.record(bytes).filter(|record| self.is_possible(record) && record.has_valid_length())?;
        Some(self.range_of(record))
    }

    /// Finds the next packet at the start of the window. Returns None at the end of the file, which another one may
    /// follow.
    pub(super) fn next<R: Read>(
        &mut self,
        window: &mut Window<R>,
        packet: u64,
    ) -> Result<Option<PacketRange>, CaptureError> {
        let offset = window.offset();
        let io = |source| CaptureError::Io { offset, source };
        let truncated = |end: usize, has: usize, needed: usize| CaptureError::Truncated {
            offset: offset + end as u64,
            block: None,
            packet,
            has: has as u64,
            needed: needed as u64,
        };
        let start = self.header_length();
        let header = window.fill(start).map_err(io)?;
        if header.is_empty() || starts_file(header) || pcapng::starts_section(header) {
            return Ok(None);
        }
        let Some(record) = self.record(header) else {
            return Err(truncated(header.len(), header.len(), start));
        };
        let length = record.length;
        if length > self.packet_limit {
            return Err(CaptureError::RecordLength { offset, packet, length, limit: self.packet_limit });
        }
        if !self.is_possible(&record) {
            return Err(CaptureError::Record { offset, packet });
        }
        let available = window.fill(record.total).map_err(io)?.len();
        if available < record.total {
            return Err(truncated(available, available.saturating_sub(start), record.total - start));
        }
        let previous = self.last;
        if self.follows(&record, self.last.as_ref()) {
            self.last = Some(record);
        } else {
            self.check_odd_record(record, window).map_err(io)?.ok_or(CaptureError::Record { offset, packet })?;
        }
        self.drops = record.drops.into();
        self.judge_unit(&record, previous.as_ref());
        Ok(Some(self.range_of(record)))
    }

    /// Decides whether a file for microseconds has nanoseconds at a record. A single odd fraction doesn't show that, and
    /// one in a thousand fractions in nanoseconds is small enough for microseconds.
    fn judge_unit(&mut self, record: &Record, previous: Option<&Record>) {
        let is_large = |record: &Record| (2 * self.units_per_second..NANOSECONDS).contains(&record.fraction);
        self.has_wrong_unit = match previous {
            Some(previous) if self.has_wrong_unit => {
                is_large(record) || record.seconds == previous.seconds || is_large(previous) && record.is_near(previous)
            }
            // An odd record only becomes the last one if the next is like it.
            _ => is_large(record) && self.last.as_ref().is_some_and(is_large),
        };
    }

    #[inline(always)]
    fn is_time_invalid(&self, record: &Record) -> bool {
        self.has_wrong_unit || record.fraction >= self.units_per_second
    }

    #[inline(always)]
    fn range_of(&self, record: Record) -> PacketRange {
        let start = self.header_length();
        let data = Range { start, end: start + record.length as usize };
        let nanoseconds_per_unit = if self.units_per_second == NANOSECONDS || self.has_wrong_unit { 1 } else { 1000 };
        let time = i64::from(record.seconds) * Time::SECOND + i64::from(record.fraction) * nanoseconds_per_unit;
        PacketRange {
            options: data.end..data.end,
            total: record.total,
            data,
            time: Time::from_nanoseconds(time),
            is_time_invalid: self.is_time_invalid(&record),
            interface: 0,
            interface_id: InterfaceId::NONE,
            link: self.link,
            original_length: record.original_length,
            order: self.order,
        }
    }

    /// Accepts a record that is unlike the last one if the record after it is like either of them, or if the file
    /// ends.
    ///
    /// Clocks jump, and some tools write unusual fractions or lengths. But after a damaged length, any bytes may look
    /// like a record.
    #[cold]
    fn check_odd_record<R: Read>(&mut self, record: Record, window: &mut Window<R>) -> io::Result<Option<()>> {
        let is_jump = self.last.is_some_and(|last| !record.is_near(&last));
        if is_jump && self.last.is_some_and(|last| !self.is_like(&record, &last)) {
            return Ok(None);
        }
        // Small numbers are frequent in packets, so it takes more records to confirm that a clock jumped back to 1970.
        let is_reset = is_jump && record.seconds < YEAR_2000;
        let (mut previous, mut end) = (record, record.total);
        for _ in 0..if is_reset { 8 } else { 1 } {
            let bytes = window.fill(end + self.header_length())?;
            if bytes.len() == end || end > LOOK_AHEAD {
                break;
            }
            let rest = bytes.get(end..).unwrap_or_default();
            if starts_file(rest) || pcapng::starts_section(rest) {
                break;
            }
            let Some(next) = self.record(rest) else { return Ok(None) };
            if end == record.total && self.follows(&next, self.last.as_ref()) {
                return Ok(Some(()));
            }
            if !self.follows(&next, Some(&previous)) {
                return Ok(None);
            }
            (previous, end) = (next, end + next.total);
        }
        self.last = Some(record);
        Ok(Some(()))
    }

    /// Whether the bytes start with two plausible records in a row, or with one that ends exactly at the end of the
    /// file.
    pub(super) fn is_start(&self, bytes: &[u8]) -> bool {
        let Some(record) = self.record(bytes).filter(|record| self.follows(record, self.last.as_ref())) else {
            return false;
        };
        if self.last.is_none() && record.seconds < YEAR_2000 {
            return false;
        }
        match bytes.get(record.total..) {
            Some([]) => bytes.len() < LOOK_AHEAD,
            Some(rest) => self.record(rest).is_some_and(|next| self.follows(&next, Some(&record))),
            None => false,
        }
    }

    /// Whether the next records line up if each header has some more bytes, as those of Nokia and Red Hat 6.1 do.
    pub(super) fn has_longer_headers(&self, bytes: &[u8]) -> bool {
        let next = |at: usize| Some(at + self.record_length(bytes.get(at..)?)?);
        [4, 8].into_iter().any(|extra| (0..3).try_fold(0, |at, _| next(at + extra)).is_some())
    }

    /// Whether a record can follow `last`.
    #[inline(always)]
    fn follows(&self, record: &Record, last: Option<&Record>) -> bool {
        self.is_possible(record) && last.is_none_or(|last| record.is_near(last) && self.is_like(record, last))
    }

    /// Whether fraction and lengths are normal, or as unusual as in `last`.
    #[inline(always)]
    fn is_like(&self, record: &Record, last: &Record) -> bool {
        (record.fraction < self.units_per_second || last.fraction >= self.units_per_second)
            && (record.has_valid_length() || !last.has_valid_length())
            && (!record.is_truncated() || record.length == self.snap_length || last.is_truncated())
    }

    /// Whether the lengths are within limits and the header isn't just zeros.
    fn is_possible(&self, record: &Record) -> bool {
        let padding = record.total.checked_sub(self.header_length().saturating_add(record.length as usize));
        let is_zero = [record.seconds, record.fraction, record.length, record.original_length] == [0; 4];
        record.length <= self.packet_limit && padding.is_some_and(|padding| padding <= MAX_PADDING) && !is_zero
    }

    fn header_length(&self) -> usize {
        match self.layout {
            Layout::Pcap => 16,
            Layout::Modified | Layout::Snoop => 24,
        }
    }

    /// Reads the record header at the start of `bytes`.
    #[inline(always)]
    fn record(&self, bytes: &[u8]) -> Option<Record> {
        let bytes = bytes.get(..self.header_length())?;
        if self.layout == Layout::Snoop {
            let [original_length, length, total, drops, seconds, fraction] = self.order.words(bytes)?;
            return Some(Record { seconds, fraction, length, original_length, total: total as usize, drops });
        }
        let [seconds, fraction, length, original_length] = self.order.words(bytes)?;
        let total = self.header_length().saturating_add(length as usize);
        Some(Record { seconds, fraction, length, original_length, total, drops: 0 })
    }
}

/// Layout, byte order and units per second of the file that starts with some bytes.
fn kind_of(header: &[u8]) -> Option<(Layout, ByteOrder, u32)> {
    Some(match header {
        [0xd4, 0xc3, 0xb2, 0xa1, ..] => (Layout::Pcap, ByteOrder::Little, MICROSECONDS),
        [0xa1, 0xb2, 0xc3, 0xd4, ..] => (Layout::Pcap, ByteOrder::Big, MICROSECONDS),
        [0x4d, 0x3c, 0xb2, 0xa1, ..] => (Layout::Pcap, ByteOrder::Little, NANOSECONDS),
        [0xa1, 0xb2, 0x3c, 0x4d, ..] => (Layout::Pcap, ByteOrder::Big, NANOSECONDS),
        [0x34, 0xcd, 0xb2, 0xa1, ..] => (Layout::Modified, ByteOrder::Little, MICROSECONDS),
        [0xa1, 0xb2, 0xcd, 0x34, ..] => (Layout::Modified, ByteOrder::Big, MICROSECONDS),
        [b's', b'n', b'o', b'o', b'p', 0, 0, 0, ..] => (Layout::Snoop, ByteOrder::Big, MICROSECONDS),
        _ => return None,
    })
}

/// Whether another file starts in the place of a record or block. As a time, its magic number would be one second of
/// this century, so the version has to follow.
pub(super) fn starts_file(bytes: &[u8]) -> bool {
    match (kind_of(bytes), bytes) {
        (Some((Layout::Snoop, ..)), _) => true,
        (Some((_, order, _)), &[_, _, _, _, a, b, c, d, ..]) => order.u16([a, b]) == 2 && order.u16([c, d]) <= 4,
        _ => false,
    }
}

/// Link type and snap length from a pcap file header.
fn pcap_link(order: ByteOrder, header: &[u8], offset: u64) -> Result<(LinkType, u32), CaptureError> {
    let [_magic, version, _zone, _accuracy, snap_length, network] = order.words(header).unwrap_or_default();
    let (major, minor) = match order {
        ByteOrder::Little => (version as u16, (version >> 16) as u16),
        ByteOrder::Big => ((version >> 16) as u16, version as u16),
    };
    // Before 2.3, the two lengths of a record were swapped; no tool of this century writes that.
    if major != 2 || minor < 3 {
        return Err(CaptureError::Version { format: "pcap", offset, major, minor });
    }
    // The upper bits are the length of the frame check sequence, which IP's own length leaves out anyway.
    Ok((LinkType(network as u16), snap_length))
}

/// Link type from a snoop file header.
fn snoop_link(order: ByteOrder, header: &[u8], offset: u64) -> Result<LinkType, CaptureError> {
    const VERSION: u32 = 2;
    const IEEE_802_3: u32 = 0;
    const ETHERNET: u32 = 4;

    let [_, _, version, link] = order.words(header).unwrap_or_default();
    if version != VERSION {
        return Err(CaptureError::Version { format: "snoop", offset, major: version as u16, minor: 0 });
    }
    match link {
        IEEE_802_3 | ETHERNET => Ok(LinkType::ETHERNET),
        link => Err(CaptureError::SnoopLink(link)),
    }
}
