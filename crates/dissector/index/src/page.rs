//! Locations of messages, in pages of consecutive messages.
//!
//! The last page isn't compressed. Full ones are [packed](PackedPage): each number becomes its difference to an
//! expected one, which is mostly 0, and the result is compressed. A page can be unpacked without any other.

use std::cell::RefCell;
use std::num::{NonZeroI64, NonZeroU64};

use foldhash::{HashMap, HashMapExt};
use kafkascope_base::dev_assert;
use kafkascope_base::time::Time;
use kafkascope_protocol::encode::varlong;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::wire::{self, Bytes};
use kafkascope_traffic::capture::Location;
use kafkascope_traffic::conversation::{Chunk, Timing, Wait};
use kafkascope_traffic::stream::{ConnectionId, TcpNumbers};
use zstd::bulk::{Compressor, Decompressor};

use super::entry::{Entry, MessageType, Record};
use super::find::PageContents;
use super::unanswered::UnansweredRequests;
use crate::footprint::footprint;

/// Messages of a page, at most.
const MESSAGES: usize = 512;
/// A page with as many chunks is full with fewer messages.
const PIECES: usize = 2048;

/// Consecutive messages.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Page {
    /// Number of the first message.
    first: u64,
    records: Vec<Record>,
    chunks: Vec<Chunk>,
}

impl Page {
    pub(super) fn new(first: u64) -> Self {
        Self { first, records: Vec::new(), chunks: Vec::new() }
    }

    /// Removes all messages. Keeps the allocations.
    pub(super) fn restart(&mut self, first: u64) {
        self.first = first;
        self.records.clear();
        self.chunks.clear();
    }

    pub(super) fn is_full(&self) -> bool {
        self.records.len() >= MESSAGES || self.chunks.len() >= PIECES
    }

    /// Number of the message after the last one.
    pub(super) fn end(&self) -> u64 {
        self.first + self.records.len() as u64
    }

    /// Number of the first message.
    pub(super) fn first(&self) -> u64 {
        self.first
    }

    pub(super) fn contains(&self, index: u64) -> bool {
        (self.first..self.end()).contains(&index)
    }

    pub(super) fn get(&self, index: u64) -> Option<(&Record, &[Chunk])> {
        let place = index.checked_sub(self.first)? as usize;
        let record = self.records.get(place)?;
        let end = record.chunks_end as usize;
        let start =
            place.checked_sub(1).and_then(|before| self.records.get(before)).map_or(0, |before| before.chunks_end);
        Some((record, self.chunks.get(start as usize..end)?))
    }

    /// The record at a position from 0.
    pub(super) fn record_mut(&mut self, place: usize) -> Option<&mut Record> {
        self.records.get_mut(place)
    }

    /// Adds the next message.
    pub(super) fn push(&mut self, record: Record, chunks: &[Chunk]) {
        self.chunks.extend_from_slice(chunks);
        self.records.push(Record { chunks_end: self.chunks.len() as u32, ..record });
    }

    /// Adds what a newer version of the same page contains in addition.
    pub(super) fn extend_from(&mut self, newer: &Self) {
        self.records.extend_from_slice(newer.records.get(self.records.len()..).unwrap_or_default());
        self.chunks.extend_from_slice(newer.chunks.get(self.chunks.len()..).unwrap_or_default());
    }

    /// Sets [`Entry::unanswered`], which isn't stored in packed pages.
    pub(super) fn mark_unanswered(&mut self, unanswered: &UnansweredRequests) {
        for Record { entry, .. } in self.records.iter_mut().filter(|record| record.entry.side == Side::Request) {
            entry.unanswered = unanswered.get(entry.index);
        }
    }

    /// Separates responses from their requests, if these are among the first `forgotten` messages.
    pub(super) fn forget_requests(&mut self, forgotten: u64) {
        if forgotten == 0 {
            return;
        }
        for Record { entry, is_request_forgotten, .. } in &mut self.records {
            if entry.request.is_some_and(|request| request <= forgotten) {
                *entry = Entry { request: None, wait: None, timing: Timing::NONE, is_out_of_order: false, ..*entry };
                *is_request_forgotten = true;
            }
        }
    }

    pub(super) fn memory(&self) -> usize {
        footprint::<Record>(self.records.len()) + footprint::<Chunk>(self.chunks.len())
    }
}

/// Compresses full pages.
pub(super) struct Packer {
    encoder: Encoder,
    compressor: Compressor<'static>,
}

impl Packer {
    pub(super) fn new() -> Self {
        Self { encoder: Encoder(Vec::new()), compressor: Compressor::new(1).unwrap_or_default() }
    }

    pub(super) fn pack(&mut self, page: &mut Page) -> PackedPage {
        self.encoder.0.clear();
        page.code(&mut self.encoder, &[]);
        // Writing to memory can't fail.
        let compressed = self.compressor.compress(&self.encoder.0);
        dev_assert!(compressed.is_ok(), "{compressed:?}");
        // Copied, because shrinking the buffer in place would leave a hole in the heap.
        let (compressed, size) = (compressed.unwrap_or_default().as_slice().into(), self.encoder.0.len());
        let mut contents = PageContents::default();
        page.records.iter().for_each(|record| contents.add(&record.entry));
        PackedPage {
            first: page.first,
            messages: page.records.len(),
            chunks: page.chunks.len(),
            contents,
            compressed,
            size,
        }
    }
}

/// A compressed page.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct PackedPage {
    /// Number of the first message.
    pub(super) first: u64,
    messages: usize,
    chunks: usize,
    pub(super) contents: PageContents,
    compressed: Box<[u8]>,
    /// Size before compression.
    size: usize,
}

impl PackedPage {
    pub(super) fn unpack(&self, types: &[MessageType<'_>]) -> Page {
        thread_local! {
            /// Creating one takes longer than decompressing a page.
            static DECOMPRESSOR: RefCell<Decompressor<'static>> = RefCell::default();
        }
        let bytes = DECOMPRESSOR.with_borrow_mut(|decompressor| decompressor.decompress(&self.compressed, self.size));
        dev_assert!(bytes.is_ok(), "{bytes:?}");
        let bytes = bytes.unwrap_or_default();
        let (records, chunks) = (vec![EMPTY_RECORD; self.messages], vec![EMPTY_PIECE; self.chunks]);
        let mut page = Page { first: self.first, records, chunks };
        page.code(&mut Decoder(Bytes::new(&bytes)), types);
        page
    }

    /// Number of the message after the last one.
    pub(super) fn end(&self) -> u64 {
        self.first + self.messages as u64
    }

    pub(super) fn memory(&self) -> usize {
        size_of::<Self>() + self.compressed.len()
    }
}

const EMPTY_RECORD: Record = Record {
    entry: Entry {
        index: 0,
        time: Time::from_nanoseconds(0),
        connection: ConnectionId(0),
        side: Side::Request,
        key: None,
        request: None,
        wait: None,
        timing: Timing::NONE,
        is_out_of_order: false,
        expected_correlation: None,
        unanswered: None,
        size: 0,
        missing: 0,
        inferred: false,
        has_faults: false,
        has_errors: false,
    },
    message_type: 0,
    stream_offset: 0,
    frame_length: 0,
    proxy_time: None,
    chunks_end: 0,
    is_request_forgotten: false,
};

const EMPTY_PIECE: Chunk = Chunk {
    start: 0,
    end: 0,
    packet: 0,
    time: Time::from_nanoseconds(0),
    is_untimed: false,
    place: Location::new(0, 0),
    tls_record: 0,
    follows_gap: false,
    tcp: TcpNumbers::NONE,
};

/// Writes or reads numbers, so that [`Page::code`] describes the format for both.
trait Codec {
    /// Writes the value, or reads one instead, and returns it. The closer it is to the expected one, the fewer bytes it
    /// takes.
    fn number(&mut self, value: u64, expected: u64) -> u64;
}

#[derive(Debug)]
struct Encoder(Vec<u8>);

impl Codec for Encoder {
    fn number(&mut self, value: u64, expected: u64) -> u64 {
        varlong(&mut self.0, value.wrapping_sub(expected).cast_signed());
        value
    }
}

struct Decoder<'b>(Bytes<'b>);

impl Codec for Decoder<'_> {
    fn number(&mut self, _: u64, expected: u64) -> u64 {
        // The encoder wrote as many numbers as are read.
        let Ok((rest, difference)) = wire::varlong(self.0) else { return expected };
        self.0 = rest;
        expected.wrapping_add_signed(difference)
    }
}

/// Calls a function with each item and the one before it.
fn each<T: Copy>(items: &mut [T], first: T, mut code: impl FnMut(&mut T, T)) {
    let mut previous = first;
    for item in items {
        code(item, previous);
        previous = *item;
    }
}

impl Page {
    /// Writes or reads the page. Numbers that vary a lot have separate columns, where they compress best.
    fn code(&mut self, codec: &mut impl Codec, types: &[MessageType<'_>]) {
        let Self { first, records, chunks } = self;
        for (index, Record { entry, .. }) in (*first..).zip(&mut *records) {
            entry.index = index;
            let distance = codec.number(entry.request.map_or(0, |request| index - request), 0);
            entry.request = (distance > 0).then(|| index - distance);
        }
        for Record { entry, message_type, .. } in &mut *records {
            *message_type = codec.number((*message_type).into(), 0) as u32;
            if let Some(message_type) = types.get(*message_type as usize) {
                (entry.side, entry.key) = (message_type.layout.side, message_type.key());
            }
        }
        // Requests of the same type mostly allow the same wait.
        let mut waits = HashMap::new();
        for Record { entry, message_type, .. } in records.iter_mut().filter(|record| record.entry.request.is_some()) {
            let last = waits.entry(*message_type).or_insert((0, 0));
            let max_ms = entry.wait.map_or(0, |wait| u64::from(wait.max_ms) + 1);
            let rest = entry.wait.map_or(0, |wait| u64::from(wait.min_bytes) << 1 | u64::from(wait.is_caught_up));
            *last = (codec.number(max_ms, last.0), codec.number(rest, last.1));
            let (min_bytes, is_caught_up) = ((last.1 >> 1) as u32, last.1 & 1 != 0);
            entry.wait = last.0.checked_sub(1).map(|max| Wait { max_ms: max as u32, min_bytes, is_caught_up });
        }
        for Record { entry, .. } in &mut *records {
            // Either of them is 0, and mostly both.
            let expected =
                entry.expected_correlation.map_or(0, |correlation| u64::from(correlation.cast_unsigned()) + 1);
            let unusual = codec.number(expected + u64::from(entry.is_out_of_order), 0);
            entry.is_out_of_order = entry.request.is_some() && unusual > 0;
            let expected = unusual.checked_sub(1).filter(|_| entry.request.is_none());
            entry.expected_correlation = expected.map(|correlation| (correlation as u32).cast_signed());
        }
        each(records, EMPTY_RECORD, |record, previous| {
            record.entry.connection.0 = codec.number(record.entry.connection.0, previous.entry.connection.0);
        });
        code_timings(codec, records);
        each(chunks, EMPTY_PIECE, |chunk, previous| chunk.packet = codec.number(chunk.packet, previous.packet));
        each(chunks, EMPTY_PIECE, |chunk, previous| chunk.time = code_time(codec, chunk.time, previous.time));
        // The stream offset of a chunk is only known below.
        each(chunks, EMPTY_PIECE, |chunk, _| chunk.end = chunk.start + codec.number(chunk.end - chunk.start, 0));
        each(chunks, EMPTY_PIECE, |chunk, previous| {
            let previous_end = previous.place.offset + previous.end - previous.start;
            chunk.place.offset = codec.number(chunk.place.offset, previous_end);
        });

        let mut stream_ends = HashMap::new();
        let (mut chunks, mut last) = (chunks.as_mut_slice(), EMPTY_PIECE);
        let mut chunks_end = 0;
        for Record { entry, stream_offset, frame_length, chunks_end: end, .. } in records {
            *end = codec.number((*end).into(), u64::from(chunks_end) + 1) as u32;
            let (own, others) = std::mem::take(&mut chunks).split_at_mut((*end - chunks_end) as usize);
            (chunks, chunks_end) = (others, *end);

            let stream_end = stream_ends.entry((entry.connection, entry.side)).or_default();
            *stream_offset = codec.number(*stream_offset, *stream_end);
            let mut end = *stream_offset;
            for chunk in own {
                let length = chunk.end - chunk.start;
                chunk.start = codec.number(chunk.start, end);
                end = chunk.start + length;
                chunk.end = end;
                let (place, previous) = (&mut chunk.place, last.place);
                let input = |place: Location| u64::from(place.capture) << 16 | u64::from(place.source);
                let input = codec.number(input(*place), input(previous));
                (place.capture, place.source) = ((input >> 16) as u16, input as u16);
                place.interface.0 = codec.number(place.interface.0.into(), previous.interface.0.into()) as u32;
                let both = codec.number(
                    u64::from(chunk.tls_record) << 1 | u64::from(chunk.follows_gap),
                    u64::from(last.tls_record) << 1,
                );
                (chunk.tls_record, chunk.follows_gap) = ((both >> 1) as u32, both & 1 != 0);
                last = *chunk;
            }
            entry.time = code_time(codec, entry.time, last.time);
            entry.size = codec.number(entry.size, end - *stream_offset);
            entry.missing = codec.number(entry.missing, 0);
            *frame_length = codec.number(*frame_length, entry.size.wrapping_sub(entry.missing));
            *stream_end = *stream_offset + entry.size;
            for flag in [&mut entry.inferred, &mut entry.has_faults, &mut entry.has_errors] {
                *flag = codec.number((*flag).into(), 0) != 0;
            }
        }
    }
}

fn code_timings(codec: &mut impl Codec, records: &mut [Record]) {
    let mut round_trips = HashMap::new();
    for Record { entry, proxy_time, .. } in records.iter_mut().filter(|record| record.entry.request.is_some()) {
        let timing = &mut entry.timing;
        let last = round_trips.entry(entry.connection).or_insert(0);
        let round_trip = timing.round_trip.map_or(0, |time| time.get().cast_unsigned());
        // Mostly nothing is set, which takes one number.
        let flags = [
            timing.is_cut,
            timing.follows_gap,
            timing.queued != 0,
            timing.waited != 0,
            timing.transfer != 0,
            round_trip != *last,
            proxy_time.is_some(),
            timing.throttled != 0,
            timing.is_untimed,
        ];
        let flags = codec.number(flags.into_iter().rev().fold(0, |flags, flag| flags << 1 | u64::from(flag)), 0);
        let mut number = |bit: u8, value: u64, expected| {
            if flags >> bit & 1 == 0 { expected } else { codec.number(value, expected) }
        };
        (timing.is_cut, timing.follows_gap, timing.is_untimed) = (flags & 1 != 0, flags & 2 != 0, flags >> 8 & 1 != 0);
        timing.queued = number(2, timing.queued.cast_unsigned(), 0).cast_signed();
        let distance = number(2, timing.previous.map_or(0, |previous| entry.index.wrapping_sub(previous.get())), 0);
        timing.previous = NonZeroU64::new(entry.index.wrapping_sub(distance)).filter(|_| distance != 0);
        let key = number(2, timing.previous_key.map_or(0, |key| u64::from(key.0.cast_unsigned()) + 1), 0);
        timing.previous_key = key.checked_sub(1).map(|key| ApiKey((key as u16).cast_signed()));
        timing.waited = number(3, timing.waited.cast_unsigned(), 0).cast_signed();
        timing.throttled = number(7, timing.throttled.cast_unsigned(), 0).cast_signed();
        timing.transfer = number(4, timing.transfer.cast_unsigned(), 0).cast_signed();
        *last = number(5, round_trip, *last);
        timing.round_trip = NonZeroI64::new(last.cast_signed());
        let microseconds = number(6, proxy_time.map_or(0, |time| time.cast_unsigned() / 1000 + 1), 0);
        *proxy_time = microseconds.checked_sub(1).map(|time| time.cast_signed() * 1000);
    }
}

fn code_time(codec: &mut impl Codec, time: Time, expected: Time) -> Time {
    let [time, expected] = [time, expected].map(|time| time.nanoseconds().cast_unsigned());
    Time::from_nanoseconds(codec.number(time, expected).cast_signed())
}
