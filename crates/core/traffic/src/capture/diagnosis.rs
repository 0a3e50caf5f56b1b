//! Names what an input is if it isn't a capture, and what has damaged one.

use std::ops::RangeInclusive;

use kafkascope_protocol::wire;
use kafkascope_protocol::wire::batch::{length_and_magic, offset_and_length};
use kafkascope_protocol::wire::frame::{RequestHead, frame_size};
use memchr::{memchr_iter, memmem};

use super::OtherContent::{Explainable, Text, Unrelated};
use super::pcap::{NEAR_SECONDS, YEAR_2000};
use super::{Alteration, CaptureError};

/// Number of bytes that [`not_a_capture`] needs.
pub(super) const PREFIX: usize = 1024;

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
pub(super) fn not_a_capture(bytes: &[u8]) -> CaptureError {
    const KEY_LOG: [&[u8]; 5] = [b"CLIENT_", b"SERVER_", b"EXPORTER_SECRET ", b"EARLY_EXPORTER_", b"# SSL/TLS secrets"];
    if let Some((_, name)) = OTHER_FORMATS.iter().find(|(magic, _)| bytes.starts_with(magic)) {
        return CaptureError::OtherFormat(name);
    }
    if bytes.get(257..262) == Some(b"ustar") {
        return CaptureError::NotACapture(Unrelated("a tar archive; unpack it with: tar -xf FILE"));
    }
    let start = bytes.get(..PREFIX).unwrap_or(bytes);
    if let Some(alteration) = altered_header(start) {
        return CaptureError::Altered(alteration);
    }
    if is_event_trace(bytes) {
        return CaptureError::EventTrace;
    }
    if is_erf(bytes) {
        return CaptureError::OtherFormat("ERF");
    }
    let looks_like = match bytes {
        [] => return CaptureError::Empty,
        [0x1f, 0x8b, ..] => Unrelated("gzip"),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Unrelated("zstd"),
        [0x04, 0x22, 0x4d, 0x18, ..] => Unrelated("lz4"),
        [b'B', b'Z', b'h', ..] => Unrelated("bzip2; decompress it with: bzip2 -d FILE"),
        [0xfd, b'7', b'z', b'X', b'Z', ..] => Unrelated("xz; decompress it with: xz -d FILE"),
        [b'P', b'K', 3, 4, ..] => Unrelated("a zip archive; unpack it with: unzip FILE"),
        [0x7f, b'E', b'L', b'F', ..] => Unrelated("a program"),
        _ if KEY_LOG.iter().any(|start| bytes.starts_with(start)) => Unrelated("a TLS key log"),
        [b'{' | b'[', ..] if contains(start, b"\"api\"") && contains(start, b"\"type\"") => {
            Unrelated("messages as JSON; make a capture of them with: kafkascope encode --format pcapng FILE -o OUT")
        }
        _ if is_text(bytes) && has_hex_dump(start) => {
            Explainable("a hex dump; decode it with: kafkascope explain -r FILE")
        }
        _ if is_text(bytes) && contains(start, b": Flags [") => {
            Text("text printed by tcpdump; capture with: tcpdump -w FILE")
        }
        _ if is_text(bytes) => Text("text"),
        _ if is_log_segment(bytes) => {
            Explainable("a Kafka log segment; decode it with: kafkascope explain --as record-batch -r FILE")
        }
        _ if is_request(bytes) => {
            Explainable("Kafka messages without packets; decode them with: kafkascope explain -r FILE")
        }
        _ => return CaptureError::UnknownFormat,
    };
    CaptureError::NotACapture(looks_like)
}

/// Finds the cause of damage in the bytes around it.
pub(super) fn cause_of_damage(around: &[u8]) -> Option<Alteration> {
    // Packets may contain text with CRLF, but then their headers have line feeds of their own.
    const MIN_LINE_FEEDS: usize = 4;
    let line_feeds = || memchr_iter(b'\n', around.get(1..).unwrap_or_default());
    if line_feeds().all(|before| around.get(before) == Some(&b'\r')) && line_feeds().count() >= MIN_LINE_FEEDS {
        return Some(Alteration::LineEnds);
    }
    // At the very end, the statistics do no harm.
    let after = memmem::find(around, b" dropped by kernel\n").and_then(|at| around.get(at..));
    after.filter(|after| !is_text(after)).map(|_| Alteration::ErrorOutput)
}

/// Recognizes what is left of a file header that was treated as text.
pub(super) fn altered_header(start: &[u8]) -> Option<Alteration> {
    if let Some(utf16) = start.strip_prefix(b"\xff\xfe") {
        let low_bytes: Vec<u8> = utf16.iter().copied().step_by(2).collect();
        return has_header(&low_bytes).then_some(Alteration::Text("UTF-16"));
    }
    if !has_header(start) {
        return None;
    }
    if is_utf8(start) && !start.is_ascii() {
        return Some(Alteration::Text("UTF-8"));
    }
    contains(start, b"\r\n\r\r\r\n").then_some(Alteration::LineEnds)
}

/// Whether a line consists of an offset and at least eight groups of hexadecimal digits.
fn has_hex_dump(text: &[u8]) -> bool {
    let is_group = |word: &&str| matches!(word.len(), 2 | 4) && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    String::from_utf8_lossy(text).lines().any(|line| line.split_whitespace().skip(1).take_while(is_group).count() >= 8)
}

/// Whether an input starts like a record batch: offset, length, leader epoch, magic 2.
fn is_log_segment(bytes: &[u8]) -> bool {
    const LENGTHS: RangeInclusive<i32> = 49..=1 << 30;
    wire::read(bytes, offset_and_length).is_some_and(|(offset, length)| offset >> 48 == 0 && LENGTHS.contains(&length))
        && matches!(wire::read(bytes, length_and_magic), Some((_, 2)))
}

/// Whether an input starts like a Kafka request: size, API key, version, correlation id, a readable client id.
fn is_request(bytes: &[u8]) -> bool {
    let Some((size, head)) = frame_size(bytes).zip(bytes.get(4..).and_then(RequestHead::read)) else { return false };
    let fits = |id: &[u8]| (1..256).contains(&id.len()) && (10 + id.len()..1 << 24).contains(&(size as usize));
    (0..128).contains(&head.key.0)
        && (0..32).contains(&head.version)
        && head.client_id.is_some_and(|id| fits(id) && is_text(id))
}

/// Looks for the version of pcap and the byte-order magic of pcapng. They are ASCII, which all code pages preserve.
fn has_header(bytes: &[u8]) -> bool {
    contains(bytes, b"\x02\0\x04\0\0\0\0\0\0\0\0\0") || contains(bytes, b"\0\0M<+\x1a")
}

/// The last character may be incomplete.
fn is_utf8(bytes: &[u8]) -> bool {
    str::from_utf8(bytes).err().is_none_or(|error| error.error_len().is_none())
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    memmem::find(bytes, part).is_some()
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
