//! Finds TLS records in streams whose start wasn't captured.

use memchr::memmem;

use super::event::Event;
use super::handshake::{MAX_BODY, body_length, tls_record_length};
use super::record_format::{APPLICATION_DATA, CHANGE_CIPHER_SPEC, HANDSHAKE, HEADER, TAG};
use crate::stream::Direction;

/// The start of each record with data, in TLS 1.2 and 1.3.
const DATA: [u8; 3] = [APPLICATION_DATA, 3, 3];
/// Enough bytes to contain a complete TLS record and the next record's header.
const ENOUGH: usize = 2 * (HEADER + MAX_BODY) + HEADER;
const MAX_EVENTS: usize = 256;
/// Of a side's first encrypted records, this many may belong to the handshake, which has other keys.
const HANDSHAKE_RECORDS: usize = 5;

/// Whether the first bytes of a connection are the header of a record. No Kafka request is long enough to look like one.
pub(super) fn starts_connection(bytes: &[u8]) -> bool {
    matches!(bytes, [20..=24] | [20..=24, 3, ..])
}

/// Whether a segment starts with the header of a record.
pub(crate) fn starts_record(bytes: &[u8]) -> bool {
    let header = bytes.first_chunk::<HEADER>().filter(|header| matches!(header, [20..=23, 3, 1..=3, ..]));
    header.and_then(|header| body_length(*header)).is_some_and(|length| length > 0)
}

/// Whether a segment starts with small numbers, as Kafka's frames do. One in a million segments of ciphertext does.
pub(super) fn starts_frame(bytes: &[u8]) -> bool {
    bytes.first() == Some(&0) && bytes.iter().take(8).map(|byte| u8::from(*byte == 0)).sum::<u8>() >= 3
}

/// Whether a connection uses TLS, after its last event. `None` if that doesn't show yet.
pub(super) fn is_tls(events: &[(Direction, Event)], has_start: bool) -> Option<bool> {
    if let (direction, Event::Data(origin, bytes)) = events.last()? {
        if has_start && origin.offset == 0 {
            return Some(starts_connection(bytes));
        }
        if starts_record(bytes) || starts_frame(bytes) {
            return Some(starts_record(bytes));
        }
        let run = runs(events, *direction).pop().unwrap_or_default();
        if records(&run).next().is_some() {
            return Some(true);
        }
        if run.len() >= ENOUGH {
            return Some(false);
        }
    }
    (events.len() > MAX_EVENTS).then_some(false)
}

/// Whether any segment is text, or has more zeros in a row than ciphertext.
pub(super) fn has_plaintext(events: &[(Direction, Event)]) -> bool {
    let is_plain = |bytes: &[u8]| bytes.len() >= 8 && bytes.is_ascii() || memmem::find(bytes, &[0; 3]).is_some();
    events.iter().any(|(_, event)| matches!(event, Event::Data(_, bytes) if is_plain(bytes)))
}

/// How many bytes at the start of a segment of a TLS connection are records, and not plaintext that only follows or
/// resembles them. `continued` is the number of bytes that continue an earlier record, if that is known.
pub fn tls_records_in(payload: &[u8], continued: Option<u32>) -> usize {
    let mut start = continued.map_or(0, |bytes| bytes as usize);
    while let Some(rest) = payload.get(start..)
        && let Some(length) = tls_record_length(rest)
    {
        let body = rest.get(HEADER..length.min(rest.len())).unwrap_or_default();
        if rest.first() == Some(&APPLICATION_DATA) && has_long_text(body) {
            return start;
        }
        start += length;
    }
    // After a gap, a segment may start anywhere in a record.
    let rest = payload.get(start..).unwrap_or_default();
    if has_long_text(rest) || rest.len() > HEADER && rest.is_ascii() { start } else { payload.len() }
}

/// Whether 32 bytes in a row lack their highest bit, as those of a login do. Ciphertext has that once in 8 GB.
fn has_long_text(bytes: &[u8]) -> bool {
    const RUN: usize = 32;
    // Each such run contains one of these, which are much faster to test.
    let (halves, _) = bytes.as_chunks::<{ RUN / 2 }>();
    halves.iter().any(|half| half.is_ascii()) && bytes.split(|byte| !byte.is_ascii()).any(|run| run.len() >= RUN)
}

/// Whether the events have a part of the handshake.
pub(super) fn has_handshake(events: &[(Direction, Event)]) -> bool {
    let is_early = |bytes: &[u8]| matches!(bytes, [CHANGE_CIPHER_SPEC | HANDSHAKE, 3, 1 | 3, ..]);
    events.iter().take(MAX_EVENTS).any(|(_, event)| matches!(event, Event::Data(_, bytes) if is_early(bytes)))
}

/// What the latest events of a direction offer to a search for its key.
pub(super) enum Specimen {
    /// A short record, with its header.
    Record(Vec<u8>),
    /// The records start with a counter, which only TLS 1.2 has (RFC 5288, section 3).
    Old,
}

pub(super) fn specimen(events: &[(Direction, Event)], direction: Direction) -> Option<Specimen> {
    let runs = runs(events, direction);
    let all: Vec<&[u8]> = runs.iter().flat_map(|run| records(run)).collect();
    let counter = |record: &[u8]| record.get(HEADER..)?.first_chunk().copied().map(u64::from_be_bytes);
    let mut counters = all.iter().filter_map(|record| counter(record));
    let (first, second) = (counters.next()?, counters.next());
    if first < 1 << 24 || second == Some(first.wrapping_add(1)) {
        return Some(Specimen::Old);
    }
    let shortest = all.iter().skip(HANDSHAKE_RECORDS).min_by_key(|record| record.len());
    Some(Specimen::Record(shortest.or(all.last())?.to_vec()))
}

/// The latest bytes of a direction, split at its gaps.
fn runs(events: &[(Direction, Event)], direction: Direction) -> Vec<Vec<u8>> {
    let mut own: Vec<&Event> = Vec::new();
    let mut length = 0;
    for (_, event) in events.iter().rev().filter(|(of, _)| *of == direction) {
        own.push(event);
        length += if let Event::Data(_, bytes) = event { bytes.len() } else { HEADER };
        if length > 2 * ENOUGH {
            break;
        }
    }
    let mut runs = vec![Vec::new()];
    for event in own.into_iter().rev() {
        match (event, runs.last_mut()) {
            (Event::Data(_, bytes), Some(run)) => run.extend_from_slice(bytes),
            _ => runs.push(Vec::new()),
        }
    }
    runs
}

/// The records with data that end where the bytes do, or where another record starts.
fn records(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        loop {
            bytes = bytes.get(memmem::find(bytes, &DATA)?..)?;
            let length = body_length(*bytes.first_chunk()?).filter(|length| *length > TAG);
            let record = length.and_then(|length| bytes.split_at_checked(HEADER + length));
            if let Some((record, rest)) = record.filter(|(_, rest)| rest.is_empty() || starts_connection(rest)) {
                bytes = rest;
                return Some(record);
            }
            bytes = bytes.get(1..)?;
        }
    })
}
