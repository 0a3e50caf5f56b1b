//! Compressed data: its container, and the buffer that it is decompressed into.

use std::cell::RefCell;
use std::mem;
use std::ops::Range;

use crate::dissect::container::{self, Compression, Outcome, PlacedFault, PlacedRow, Rows};
use crate::dissect::inflate::room;
use crate::dissect::state::SecretPolicy;
use crate::dissect::walk::{Halt, Walker};
use crate::dissect::{BatchInfo, DecodeOptions, FaultKind, InflateError, Inflated, Part, Scope, Span, Visitor};
use crate::wire::{self, Bytes};

/// The result of decompressing some data, of which the visitor hasn't been told yet.
pub(in crate::dissect) struct Decompressed<'b> {
    /// In legacy formats, the compressed value has a length.
    prefix: Bytes<'b>,
    data: Bytes<'b>,
    compression: Compression,
    buffer: Vec<u8>,
    outcome: Outcome,
    limit: u32,
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Decompresses data for [`Self::read_decompressed`].
    pub(in crate::dissect) fn decompress<'b>(
        &mut self,
        compressed: Bytes<'b>,
        compression: Compression,
        options: DecodeOptions<'p>,
    ) -> Decompressed<'b> {
        let (prefix, data) = compressed.split(if compression.magic < 2 { size_of::<i32>() } else { 0 });
        let mut buffer = take_buffer();
        self.compressed_bytes = self.compressed_bytes.saturating_add(data.len() as u32);
        let limit = options.inflate_limit(self.compressed_bytes);
        let left = limit.saturating_sub(self.inflated_bytes);
        let wants_rows = self.visitor.takes_containers() && !self.visitor.is_full();
        let rows = if wants_rows { Rows::Wanted } else { Rows::Unwanted };
        let outcome = container::read(compression, data, left, &mut buffer, rows);
        self.count_inflated(&buffer);
        Decompressed { prefix, data, compression, buffer, outcome, limit }
    }

    /// What has to be withheld of a compressed batch.
    pub(super) fn policy_for_decompressed(&self, info: BatchInfo, decompressed: &Decompressed<'_>) -> SecretPolicy {
        let policy = self.policy_for_records(info, &decompressed.buffer);
        match decompressed.outcome.result {
            Ok(()) | Err(InflateError::Limit(_)) => policy,
            Err(_) => policy.max(self.policy_for_damaged(decompressed.data.as_slice())),
        }
    }

    /// Reports the rest of the input as the compressed data, and calls `read` with the new buffer.
    pub(in crate::dissect) fn read_decompressed(
        &mut self,
        input: &mut Bytes<'_>,
        Decompressed { prefix, data, compression, buffer, mut outcome, limit }: Decompressed<'_>,
        read: impl FnOnce(&mut Self, &mut Bytes<'_>),
    ) -> Result<(), Halt> {
        // A user's own schema of batches may have a header of another size.
        if input.offset() != prefix.offset() {
            return Err(Halt);
        }
        let at = self.rest_span(*input);
        *input = input.split(input.len()).1;
        let codec = compression.codec;
        self.emit_undecoded(Part::Compressed(codec), at);
        // A container has a checksum of its data, and after a wrong length, its fields can be any of its bytes.
        let is_shown = self.secret_policy == SecretPolicy::ShowAll;
        if !is_shown {
            outcome.rows.clear();
        }
        let inflated = buffer.len() as u32;
        self.report_container(prefix, &outcome, is_shown);
        let error = match outcome.result {
            Err(InflateError::Limit(_)) => Some(InflateError::Limit(limit)),
            _ if outcome.fault.is_none() => outcome.result.err(),
            _ if is_shown => None,
            _ => Some(InflateError::Damaged),
        };
        if let Some(error) = error {
            self.fault("records", "bytes", at, FaultKind::Inflate { codec, error, inflated });
        }
        if outcome.result.is_ok() {
            self.visitor.uncompressed_size(inflated);
        }
        if !buffer.is_empty() {
            self.buffers += 1;
            let compressed = data.len() as u32;
            let scope = Scope::Inflated(Inflated { buffer: self.buffers, codec, compressed, size: inflated });
            self.in_newest_buffer(outcome.result.is_ok(), |walker| {
                walker.visitor.inflated(&buffer);
                walker.visitor.enter(scope, 0);
                let mut inside = Bytes::new(&buffer);
                read(walker, &mut inside);
                walker.emit_rest(&mut inside, Part::Undecoded);
                walker.visitor.leave(scope, inside.offset());
            });
        } else if outcome.result.is_ok() {
            self.check_empty_output(compression, at);
        }
        return_buffer(buffer);
        if outcome.result == Err(InflateError::UnknownCodec) { Err(Halt) } else { Ok(()) }
    }

    /// Adds a buffer to those of the message, all of which a visitor may keep.
    pub(in crate::dissect) fn count_inflated(&mut self, buffer: &[u8]) {
        self.inflated_bytes += buffer.len() as u32;
        room::wait_for(self.inflated_bytes as usize);
    }

    /// Reports the rows of a container, with its fault after the field that is wrong.
    fn report_container(&mut self, prefix: Bytes<'_>, outcome: &Outcome, is_shown: bool) {
        if !outcome.rows.is_empty()
            && let Ok((rest, length)) = wire::int32(prefix)
        {
            let at = self.span(prefix.offset(), rest);
            self.visitor.container_row(container::value_length(length), 1, at);
        }
        let fault_end = outcome.fault.as_ref().map_or(u32::MAX, |placed| placed.bytes.end);
        let (before, after) = outcome.rows.split_at(outcome.rows.partition_point(|row| row.bytes.start < fault_end));
        self.report_rows(before);
        if is_shown && let Some(PlacedFault { fault, bytes }) = &outcome.fault {
            let kind = FaultKind::Container { fault: *fault, is_complete: outcome.result.is_ok() };
            self.fault(fault.field.name, fault.field.type_name(fault.size), self.span_of(bytes), kind);
        }
        self.report_rows(after);
        if !outcome.ignored.is_empty() {
            let at = self.span_of(&outcome.ignored);
            self.visitor.ignored_in_container(at);
        }
    }

    fn report_rows(&mut self, rows: &[PlacedRow]) {
        for PlacedRow { row, bytes, level } in rows {
            let at = self.span_of(bytes);
            self.visitor.container_row(*row, *level, at);
        }
    }

    fn span_of(&self, bytes: &Range<u32>) -> Span {
        Span { buffer: self.buffer, start: bytes.start, len: bytes.end - bytes.start }
    }

    /// Reports missing records if there is no buffer to read them from. A compressed message needs at least one.
    #[cold]
    fn check_empty_output(&mut self, compression: Compression, at: Span) {
        let expected = compression.records.unwrap_or(i32::from(compression.magic < 2));
        if expected != 0 {
            self.fault("records", "bytes", at, FaultKind::RecordCount { expected, found: 0, extra: 0 });
        }
    }

    /// Calls `read` with spans that refer to the buffer that was decompressed last.
    #[inline]
    fn in_newest_buffer(&mut self, is_complete: bool, read: impl FnOnce(&mut Self)) {
        let outer_buffer = mem::replace(&mut self.buffer, self.buffers);
        let was_complete = mem::replace(&mut self.complete, is_complete);
        read(self);
        self.buffer = outer_buffer;
        self.complete = was_complete;
    }
}

thread_local! {
    /// Reusable decompression buffers. A new one for each batch would cost page faults.
    static BUFFERS: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

pub(in crate::dissect) fn take_buffer() -> Vec<u8> {
    BUFFERS.with_borrow_mut(Vec::pop).unwrap_or_default()
}

pub(in crate::dissect) fn return_buffer(mut buffer: Vec<u8>) {
    const MAX_KEPT: usize = 2;
    /// In time, each thread would keep a buffer for the largest batch.
    const MAX_KEPT_SIZE: usize = 4 << 20;
    if buffer.capacity() > MAX_KEPT_SIZE {
        return;
    }
    buffer.clear();
    BUFFERS.with_borrow_mut(|buffers| {
        if buffers.len() < MAX_KEPT {
            buffers.push(buffer);
        }
    });
}
