//! Decrypts one direction of a connection.

use std::collections::VecDeque;

use super::handshake::body_length;
use super::keys::{Budget, Decryptor, Lost};
use super::outline::Alert;
use super::record_format::{ALERT, APPLICATION_DATA, CHANGE_CIPHER_SPEC, HEADER};
use crate::stream::{Extent, Gap, GapCause, Mark, Origin};

/// After a gap, the stream is given up when this many records in a row don't authenticate.
const MAX_FAILURES: u8 = 32;

/// Splits a stream into records and decrypts them.
///
/// When bytes are missing, it continues with the next record that authenticates. If a record doesn't although
/// nothing is missing, or if the search takes too long, the rest of the stream is given up.
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct RecordReader {
    /// None if the key is unknown or the stream was given up.
    decryptor: Option<Decryptor>,
    is_1_3: bool,
    /// `ChangeCipherSpec` was sent, so all records are encrypted (TLS 1.2).
    is_encrypted: bool,
    buffer: Vec<u8>,
    /// Start of the unread part of the buffer.
    position: usize,
    /// Offset of the unread part in the encrypted stream.
    start: u64,
    /// End offset and origin of each segment in the buffer.
    segments: VecDeque<(u64, Origin)>,
    /// If bytes are missing: the offset of the first record that wasn't decrypted, and the cause.
    loss: Option<(u64, GapCause)>,
    /// Nothing was decrypted yet, and any number of records came before the capture.
    is_adrift: bool,
    /// Records that haven't authenticated since the last one that did.
    failures: u8,
    has_authenticated: bool,
    /// A record was tried, and hasn't authenticated.
    pub(super) has_missed: bool,
    /// Number of the next record, from 1.
    record: u32,
    /// Bytes of the records that were read or needn't be, since [`RecordReader::take_read`].
    read: u64,
    /// Length of the plaintext so far, including gaps.
    offset: u64,
    /// The description of a fatal alert that was decrypted.
    pub(super) alert: Option<(u8, Mark)>,
}

/// Application data, a gap, or a gap followed by data.
pub(super) struct Plaintext<'a> {
    pub(super) gap: Option<Gap>,
    pub(super) bytes: &'a [u8],
    pub(super) origin: Origin,
    /// Offset of the ciphertext of these bytes in the encrypted stream.
    pub(super) encrypted: u64,
}

impl RecordReader {
    pub(super) fn new(decryptor: Option<Decryptor>, is_1_3: bool) -> Self {
        Self {
            decryptor,
            is_1_3,
            is_encrypted: false,
            buffer: Vec::new(),
            position: 0,
            start: 0,
            segments: VecDeque::new(),
            loss: None,
            is_adrift: false,
            failures: 0,
            has_authenticated: false,
            has_missed: false,
            record: 1,
            read: 0,
            offset: 0,
            alert: None,
        }
    }

    /// Makes it begin with the first record that authenticates. `has_start` says that offsets count from the SYN.
    pub(super) fn in_middle(self, has_start: bool) -> Self {
        Self { loss: Some((0, GapCause::NotCaptured)), is_adrift: !has_start, ..self }
    }

    /// Whether the stream can't be decrypted, or no longer.
    pub(super) fn has_failed(&self) -> bool {
        self.decryptor.is_none()
    }

    /// Whether a record was decrypted, and the stream still can be.
    pub(super) fn has_decrypted(&self) -> bool {
        self.has_authenticated && !self.has_failed()
    }

    pub(super) fn push(&mut self, bytes: &[u8], origin: Origin) {
        if self.buffer.is_empty() {
            self.start = origin.offset;
        }
        self.buffer.extend_from_slice(bytes);
        self.segments.push_back((origin.offset + bytes.len() as u64, origin));
    }

    /// Notes that bytes are missing. Returns a gap in the plaintext if that can't wait for the next record.
    pub(super) fn lose(&mut self, gap: &Gap) -> Option<Gap> {
        self.loss.get_or_insert((self.start, gap.cause));
        self.start = gap.offset + gap.missing;
        self.segments.clear();
        self.position = self.buffer.len();
        self.compact();
        let origin = Origin { packet: gap.packet, time: gap.time, ..Origin::default() };
        gap.is_given_up().then(|| self.gap(gap.cause, None, &origin)).flatten()
    }

    /// The number of bytes in the records that were completed since the last call.
    pub(super) fn take_read(&mut self) -> u64 {
        std::mem::take(&mut self.read)
    }

    /// The number of bytes that wait for the rest of their record.
    pub(super) fn buffered(&self) -> u64 {
        self.buffer.len().saturating_sub(self.position) as u64
    }

    /// Removes processed data from the buffer.
    pub(super) fn compact(&mut self) {
        self.buffer.drain(..self.position);
        self.buffer.shrink_to(1 << 14);
        self.position = 0;
    }

    /// Returns the next plaintext, or None until more data is pushed.
    pub(super) fn next(&mut self, budget: &mut Budget) -> Option<Plaintext<'_>> {
        loop {
            let decryptor = self.decryptor.as_mut()?;
            let (header, rest) = self.buffer.get_mut(self.position..)?.split_first_chunk_mut::<HEADER>()?;
            let header = *header;
            let is_lost = self.loss.is_some();
            let Some(length) =
                body_length(header).filter(|_| !is_lost || header.starts_with(&[APPLICATION_DATA, 3, 3]))
            else {
                if !is_lost {
                    return Some(self.give_up());
                }
                self.skip(1);
                continue;
            };
            let body = rest.get_mut(..length)?;
            let is_plain = if self.is_1_3 { header[0] != APPLICATION_DATA } else { !self.is_encrypted };
            if is_plain && !is_lost {
                self.is_encrypted |= header[0] == CHANGE_CIPHER_SPEC;
                self.finish_record(length);
                continue;
            }
            let lost_bytes = if self.is_adrift { u64::MAX } else { self.loss.map_or(0, |(from, _)| self.start - from) };
            let Some((decrypted, lost)) = decryptor.decrypt(header, body, lost_bytes, budget) else {
                self.has_missed = true;
                if is_lost && !budget.is_spent() && self.failures < MAX_FAILURES {
                    self.failures += 1;
                    self.skip(1);
                } else if !is_lost && decryptor.skips_handshake {
                    self.finish_record(length);
                } else {
                    return Some(self.give_up());
                }
                continue;
            };
            (self.failures, self.has_authenticated) = (0, true);
            // Without a gap, missing numbers were never sent. Without a start, the plaintext starts here, as that of a
            // connection without TLS does with its first packet.
            let lost = if std::mem::take(&mut self.is_adrift) || !is_lost { Lost::Records(0) } else { lost };
            let missing = match (lost, decryptor.overhead()) {
                (Lost::Records(0), _) => Some(0),
                (Lost::Records(count), Some(overhead)) => lost_bytes.checked_sub(count * overhead),
                _ => None,
            };
            if let Lost::Records(count) = lost {
                self.record = self.record.saturating_add(count.try_into().unwrap_or(u32::MAX));
            }
            self.is_encrypted = true;
            let body_start = self.position + HEADER;
            let encrypted = self.start + (HEADER + decrypted.encrypted) as u64;
            let mut origin = self.finish_record(length);
            let cause = self.loss.take().map(|(_, cause)| cause);
            let gap = cause.and_then(|cause| self.gap(cause, missing, &origin));
            if decrypted.content == ALERT {
                let body = self.buffer.get(body_start + decrypted.plain.start..body_start + decrypted.plain.end);
                self.alert = body.and_then(Alert::failure).zip(Some(Mark { packet: origin.packet, time: origin.time }));
            }
            let is_data = decrypted.content == APPLICATION_DATA && !decrypted.plain.is_empty();
            if !is_data && gap.is_none() {
                continue;
            }
            let range = if is_data { decrypted.plain } else { 0..0 };
            let bytes = self.buffer.get(body_start + range.start..body_start + range.end)?;
            origin.offset = self.offset;
            self.offset += bytes.len() as u64;
            return Some(Plaintext { gap, bytes, origin, encrypted });
        }
    }

    /// Ends the stream with a gap.
    fn give_up(&mut self) -> Plaintext<'_> {
        let origin = self.pass_record(0);
        (self.decryptor, self.has_missed) = (None, true);
        (self.buffer, self.position) = (Vec::new(), 0);
        self.segments.clear();
        Plaintext { gap: self.gap(GapCause::Undecrypted, None, &origin), bytes: &[], origin, encrypted: 0 }
    }

    /// Creates a gap in the plaintext. `missing` is None if its length is unknown.
    fn gap(&mut self, cause: GapCause, missing: Option<u64>, origin: &Origin) -> Option<Gap> {
        // There may be less data, as some of the lost records may be session tickets or alerts.
        let (missing, extent) = missing.map_or((1, Extent::Unknown), |missing| (missing, Extent::AtMost));
        let gap = Gap { offset: self.offset, missing, extent, cause, packet: origin.packet, time: origin.time };
        self.offset += missing;
        (missing > 0).then_some(gap)
    }

    /// Moves to the next record. Returns the origin of the segment that completed this one.
    fn finish_record(&mut self, length: usize) -> Origin {
        self.read += (HEADER + length) as u64;
        self.pass_record(length)
    }

    /// Moves past a record, whether or not it could be read.
    fn pass_record(&mut self, length: usize) -> Origin {
        self.skip(HEADER + length);
        while self.segments.front().is_some_and(|(end, _)| *end < self.start) {
            self.segments.pop_front();
        }
        let origin = self.segments.front().map(|(_, origin)| *origin);
        let record = self.record;
        self.record = record.saturating_add(1);
        Origin { record, ..origin.unwrap_or_default() }
    }

    fn skip(&mut self, length: usize) {
        self.position += length;
        self.start += length as u64;
    }
}
