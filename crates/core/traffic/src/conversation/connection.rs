//! A Kafka connection: splits both streams into frames and decodes them as requests and responses.

mod balance;
mod holding;
mod learning;
mod logging;
mod masked;
mod misframed;
mod overdue;
mod requests;
mod responses;
mod searching;
mod secrets;
mod stray;

use std::collections::VecDeque;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{
    Cut, DecodeContext, KnownSecrets, LayoutMatch, Marks, MessageLayout, has_error_token,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire::frame::{correlation_id, frame_size};

use self::holding::Holding;
use self::misframed::may_follow;
use self::overdue::Moment;
use self::responses::{EarlyResponse, FirstRequest, LastResponse};
use self::secrets::Preceding;
use self::stray::has_second_size;
use super::brokers::LeaderTrials;
use super::buffers::{MIN_SHARED, SharedBuffer};
use super::client_id::{ClientIds, StoredId};
use super::clusters::Attachment;
use super::context::ConnectionContext;
use super::detect::Detection;
use super::in_flight::{InFlightRequest, InFlightRequests, Unpairable};
use super::message::{Envelope, Message, MessageKind};
use super::round_trip::RoundTrip;
use super::search::{Found, Search};
use super::shared::{MessageSink, Shared};
use super::stream::{BufferedStream, Chunk};
use super::timing::Backlogs;
use super::unawaited::UnawaitedRequests;
use crate::capture::InterfaceId;
use crate::stream::{Close, Connection, Direction, End, Extent, Gap, Origin, TcpNumbers};

/// A connection that was identified as Kafka.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct KafkaConnection {
    connection: Connection,
    pub(super) client: Direction,
    requests: FrameStream,
    responses: FrameStream,
    in_flight: InFlightRequests,
    unawaited: UnawaitedRequests,
    /// Responses whose request was not seen yet, in order.
    early: VecDeque<EarlyResponse>,
    /// Whether bare SASL tokens may follow.
    expects_tokens: bool,
    preceding: Preceding,
    secrets: KnownSecrets,
    context: ConnectionContext,
    client_ids: ClientIds,
    attachment: Attachment,
    leader_trials: LeaderTrials,
    unpairable: Vec<Unpairable>,
    /// Whether the last request that could have a replica id was that of a broker or controller.
    is_replica: bool,
    /// Whether the streams are complete from their first byte.
    has_start: bool,
    /// Without the start: what is known about the first request.
    first_request: FirstRequest,
    /// API, version and correlation id of the latest request.
    last_request: Option<(ApiKey, i16, i32)>,
    /// Requests before this message number may be missing from the capture.
    complete_from: u64,
    /// The latest request that was answered.
    last_answered: u64,
    backlogs: Backlogs,
    last_response: Option<LastResponse>,
    round_trip: RoundTrip,
    holding: Holding,
    /// Data segments so far, of both directions.
    segments: u64,
    /// Whether it was counted as a connection that exceeded the buffer limit.
    pub(super) over_limit: bool,
}

/// A stream that is split into frames.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
struct FrameStream {
    buffered: BufferedStream,
    position: Position,
    /// How many bytes must be buffered before the next frame can be processed.
    needed: usize,
    /// The start of the next frame was inferred.
    resynced: bool,
    /// Marks for the next frame.
    marks: Marks,
    /// The state of the search while the position is unknown.
    search: Option<Box<Search>>,
    /// The stream offset after a frame whose start was inferred, and its correlation id if it is a response. If no frame
    /// can start there, the guess was wrong.
    guess: Option<(u64, i32)>,
    /// Frames before the next one may have been lost in a gap.
    follows_gap: bool,
    /// The rest of the next frame never arrived.
    is_cut: bool,
    /// The next frame may start earlier than expected, so it must be searched for.
    unproven: bool,
    /// The incomplete frame that is being skipped, emitted when its end is reached.
    truncated: Option<Box<TruncatedFrame>>,
    /// Received bytes that are neither in a message nor counted as skipped so far.
    unaccounted: u64,
}

/// Position of the next byte relative to the frames of its stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum Position {
    #[default]
    FrameStart,
    /// In a frame whose remaining bytes, this many, aren't needed.
    InFrame(u64),
    Unknown,
}

/// A frame with missing bytes.
#[derive(Debug)]
struct TruncatedFrame {
    /// The bytes before the first gap.
    bytes: Vec<u8>,
    start: u64,
    length: u64,
    missing: u64,
}

/// A frame, ready to be decoded.
#[derive(Debug, Clone, Copy)]
struct Frame<'b> {
    /// The bytes before the first gap.
    bytes: &'b [u8],
    length: u64,
    /// Number of bytes missing from the capture.
    gap: u64,
    stream_offset: u64,
    time: Time,
    /// The numbers of the segment with its first byte.
    tcp: TcpNumbers,
    resynced: bool,
    follows_gap: bool,
    is_cut: bool,
    marks: Marks,
}

impl Frame<'_> {
    /// Bytes after the first gap, whether captured or not.
    fn missing(&self) -> u32 {
        u32::try_from(self.length.saturating_sub(self.bytes.len() as u64)).unwrap_or(u32::MAX)
    }
}

/// What a frame was identified as.
struct Identity<'a, 'p> {
    kind: MessageKind,
    fit: &'a LayoutMatch<'p>,
    client_id: IdSource<'a>,
}

/// Where the client id of a message is.
#[derive(Clone, Copy)]
enum IdSource<'a> {
    Header(Option<&'a [u8]>),
    Stored(&'a StoredId),
}

/// A frame is cut by the end of the capture, and not stalled or misframed, if its first byte is at most this old.
const MAX_TRANSFER: i64 = 2 * Time::SECOND;

impl KafkaConnection {
    pub(super) fn open<S: ?Sized>(
        shared: &mut Shared<'_, S>,
        connection: Connection,
        client: Direction,
        has_start: bool,
    ) -> Self {
        shared.add_broker(connection.sender(client.opposite()));
        shared.counters.connections += 1;
        let position = if has_start { Position::FrameStart } else { Position::Unknown };
        let stream = || FrameStream { position, ..FrameStream::default() };
        Self {
            connection,
            client,
            requests: stream(),
            responses: stream(),
            in_flight: InFlightRequests::default(),
            unawaited: UnawaitedRequests::default(),
            early: VecDeque::new(),
            expects_tokens: false,
            preceding: Preceding::Harmless,
            secrets: KnownSecrets::default(),
            context: ConnectionContext::default(),
            client_ids: ClientIds::default(),
            attachment: Attachment::default(),
            leader_trials: LeaderTrials::default(),
            unpairable: Vec::new(),
            is_replica: false,
            has_start,
            first_request: FirstRequest::Awaited,
            last_request: None,
            complete_from: 0,
            last_answered: 0,
            backlogs: Backlogs::default(),
            last_response: None,
            round_trip: RoundTrip::UNKNOWN,
            holding: Holding::default(),
            segments: 0,
            over_limit: false,
        }
    }

    fn stream(&mut self, side: Side) -> &mut FrameStream {
        match side {
            Side::Request => &mut self.requests,
            Side::Response => &mut self.responses,
        }
    }

    /// Notes what is known about the start of each stream from before the connection was identified.
    pub(super) fn start_streams(&mut self, follow_gaps: [bool; 2]) {
        [self.requests.follows_gap, self.responses.follows_gap] = follow_gaps;
        if self.connection.handshake && self.client == Direction::Forward && !self.responses.follows_gap {
            self.responses.position = Position::FrameStart;
        }
    }

    pub(super) fn data<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        direction: Direction,
        bytes: &[u8],
        origin: Origin,
    ) {
        let side = if direction == self.client { Side::Request } else { Side::Response };
        self.segments += 1;
        // The frame that these bytes continue doesn't have to wait for itself.
        self.update_hold(shared, Some(side));
        let FrameStream { buffered, unaccounted, .. } = self.stream(side);
        *unaccounted += bytes.len() as u64;
        if buffered.chunks.capacity() == 0 {
            buffered.chunks = shared.spare.chunks.take();
        }
        buffered.receive(Chunk::new(origin, bytes.len()));
        self.split(shared, side, (bytes, origin.offset), false);
        self.release_early(shared, Some(origin.time));
        self.count_skipped(&mut shared.counters);
        self.update_hold(shared, None);
    }

    /// Processes all complete frames in the buffer and the bytes that follow it. Frames within one segment are not
    /// copied. `is_end` means that no bytes follow.
    fn split<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, start): (&[u8], u64),
        is_end: bool,
    ) {
        let stream = self.stream(side);
        if stream.buffered.bytes.is_empty() {
            let used = self.frames(shared, side, (bytes, start), is_end);
            self.stream(side).keep_rest(bytes, start, used, shared);
            return;
        }
        let needed = stream.needed;
        stream.buffered.append(bytes, stream.final_size());
        if stream.buffered.bytes.len() < needed {
            return;
        }
        let mut buffer = std::mem::take(&mut stream.buffered.bytes);
        let start = stream.buffered.start;
        if needed >= MIN_SHARED && stream.position == Position::FrameStart && !stream.unproven {
            let buffer = SharedBuffer::new(buffer);
            shared.use_buffer(Some(&buffer));
            let used = self.frames(shared, side, (&buffer, start), is_end);
            shared.use_buffer(None);
            self.stream(side).keep_rest(&buffer, start, used, shared);
            shared.spare.buffers.give(buffer);
            return;
        }
        let used = self.frames(shared, side, (&buffer, start), is_end);
        buffer.drain(..used);
        let stream = self.stream(side);
        if buffer.is_empty() {
            shared.spare.buffers.small.give(buffer);
        } else {
            stream.buffered.bytes = buffer;
        }
        stream.advance(start + used as u64, shared);
    }

    /// Processes all complete frames and returns how many bytes are done with.
    fn frames<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        (bytes, start): (&[u8], u64),
        is_end: bool,
    ) -> usize {
        let mut at = 0;
        loop {
            let rest = bytes.get(at..).unwrap_or_default();
            let offset = start + at as u64;
            let stream = self.stream(side);
            stream.needed = 0;
            if rest.is_empty() {
                return at;
            }
            match stream.position {
                Position::InFrame(left) => {
                    let step = left.min(rest.len() as u64);
                    at += step as usize;
                    if step < left {
                        stream.position = Position::InFrame(left - step);
                    } else {
                        stream.position = Position::FrameStart;
                        self.emit_truncated(shared, side);
                    }
                }
                Position::FrameStart if stream.unproven => {
                    (stream.unproven, stream.position) = (false, Position::Unknown);
                }
                Position::FrameStart => match self.next_length(shared, side, rest) {
                    Ok(_) if self.stream(side).guess.is_some() => {
                        if let Some(needed) = self.check_guess(shared, side, rest, offset) {
                            self.stream(side).needed = needed;
                            return at;
                        }
                    }
                    Ok(length) => {
                        let Some((frame, next)) = rest.split_at_checked(length) else {
                            self.stream(side).needed = length;
                            return at;
                        };
                        let is_odd = !may_follow(side, frame, next)
                            || has_second_size(frame)
                            || self.stream(side).ends_with_size();
                        if is_odd && let Some(length) = self.reframe(shared, side, (rest, offset), length) {
                            at += length;
                            continue;
                        }
                        self.emit(shared, side, frame, offset, (length as u64, 0));
                        at += length;
                    }
                    Err(Detection::NeedMore(needed)) => {
                        self.stream(side).needed = needed;
                        return at;
                    }
                    Err(_) if masked::starts_masked(rest) => self.skip_masked(shared, side, offset),
                    Err(_) if self.emit_misframed(shared, side, (rest, offset)) => return bytes.len(),
                    Err(_) => {
                        self.lose_framing(shared, side, (rest, offset));
                    }
                },
                Position::Unknown => match self.search(shared, side, (rest, offset), is_end) {
                    Found::Frame { at: skipped, is_confirmed, .. } => {
                        at += skipped;
                        let stream = self.stream(side);
                        (stream.position, stream.resynced, stream.search) = (Position::FrameStart, true, None);
                        (stream.marks, stream.guess) = (Marks::NONE.with(Marks::CONFIRMED, is_confirmed), None);
                    }
                    Found::Nothing { useless } => return at + useless,
                },
            }
        }
    }

    /// The length of the frame that starts here. Sizes above the limit are accepted if the rest of the header is right
    /// too, as brokers may have a raised `socket.request.max.bytes`.
    fn next_length<S: ?Sized>(&mut self, shared: &Shared<'_, S>, side: Side, bytes: &[u8]) -> Result<usize, Detection> {
        let Some(length) = frame_size(bytes) else { return Err(Detection::NeedMore(4)) };
        if side == Side::Request && self.is_next_to_secret() {
            self.expect_frame(bytes, length)?;
        }
        let min = if self.expects_tokens { 0 } else { 4 };
        if (min..=shared.options.max_frame).contains(&length) {
            return Ok(length as usize + 4);
        }
        if length < min || i32::try_from(length).is_err() {
            return Err(Detection::No);
        }
        match (side, correlation_id(bytes)) {
            (Side::Request, _) => shared.detector.request_header(bytes, length).map(|(_, whole)| whole),
            (Side::Response, None) => Err(Detection::NeedMore(8)),
            (Side::Response, Some(id)) => self.in_flight.find(id).map(|_| length as usize + 4).ok_or(Detection::No),
        }
    }

    pub(super) fn gap<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        direction: Direction,
        gap: Gap,
    ) {
        let side = if direction == self.client { Side::Request } else { Side::Response };
        if side == Side::Request {
            self.context.requests_lost();
        }
        self.in_flight.may_be_answered |= match side {
            Side::Response => gap.is_given_up(),
            // The requests that have waited for this gap may be those of responses that didn't wait as long.
            Side::Request => self.in_flight.has_unmatched_response,
        };
        self.search_rest(shared, side);
        let mut bytes = std::mem::take(&mut self.stream(side).buffered.bytes);
        bytes.shrink_to_fit();
        let length = self.next_length(shared, side, &bytes).ok();
        let stream = self.stream(side);
        let start = stream.buffered.start;
        let is_known = gap.extent != Extent::Unknown;
        // Bytes of the current frame from the gap on.
        let left = match stream.position {
            Position::InFrame(left) => Some(left),
            Position::FrameStart => length.map(|length| {
                let left = (length - bytes.len()) as u64;
                stream.truncated = Some(Box::new(TruncatedFrame { bytes, start, length: length as u64, missing: 0 }));
                left
            }),
            Position::Unknown => None,
        };
        if let (Some(left), Some(truncated)) = (left, &mut stream.truncated) {
            // After a gap of unknown extent the end of the frame can't be found.
            truncated.missing += if is_known { left.min(gap.missing) } else { left };
        }
        stream.position = match left.filter(|_| is_known).and_then(|left| left.checked_sub(gap.missing)) {
            Some(0) => Position::FrameStart,
            Some(left) => Position::InFrame(left),
            None => Position::Unknown,
        };
        stream.unproven |= gap.extent == Extent::AtMost;
        stream.unproven &= stream.position != Position::Unknown;
        (stream.needed, stream.search) = (0, None);
        self.log_gap(shared.log, side, &gap);
        if !matches!(self.stream(side).position, Position::InFrame(_)) {
            self.emit_truncated(shared, side);
        }
        if side == Side::Request && self.requests.position == Position::Unknown {
            self.context.miss_requests();
        }
        let stream = self.stream(side);
        stream.follows_gap |= stream.position == Position::Unknown;
        stream.advance(gap.offset + gap.missing, shared);
        self.count_skipped(&mut shared.counters);
        self.update_hold(shared, None);
    }

    /// Searches the buffered bytes for a frame one last time, since no more data follows.
    fn search_rest<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, side: Side) {
        let stream = self.stream(side);
        if stream.unproven && stream.position == Position::FrameStart {
            (stream.unproven, stream.position) = (false, Position::Unknown);
        }
        self.search_again(shared, side, true);
    }

    /// Continues a search without new bytes.
    fn search_again<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, side: Side, is_end: bool) {
        let stream = self.stream(side);
        if stream.position == Position::Unknown && !stream.buffered.bytes.is_empty() {
            stream.needed = 0;
            self.split(shared, side, (&[], 0), is_end);
        }
    }

    pub(super) fn close<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, end: End) {
        shared.counters.one_way += u64::from(end.is_one_way);
        if self.has_start && self.responses.buffered.start == 0 {
            shared.check_server(&self.connection, self.client, &self.responses.buffered.bytes);
        }
        if end.is_one_way {
            self.first_request.give_up();
        }
        let is_broker_silent = self.is_broker_silent(end);
        self.flush_partial(shared, Side::Request, Some(end));
        let cut_before = shared.counters.cut_by_close;
        self.flush_partial(shared, Side::Response, Some(end));
        if end.first.is_some_and(|first| first.by == self.client) {
            shared.counters.abandoned += shared.counters.cut_by_close - cut_before;
        }
        self.release_early(shared, None);
        self.count_rest_as_skipped(&mut shared.counters);
        shared.fetch_sessions.close(self.connection.id);
        let moment = Moment { end, now: shared.now, is_broker_silent, response_under_way: None, names: &shared.names };
        for (request, reason, time) in self.unanswered_at(moment) {
            shared.unanswered(self.connection.id, request, reason, time);
        }
        self.remove_holds(shared);
        shared.end_connection(self.connection.id);
    }

    /// Frees the memory of one side.
    pub(super) fn free_memory<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, side: Side) {
        self.flush_partial(shared, side, None);
        if side == Side::Request {
            self.in_flight.shrink(shared.now);
            self.report_unanswered(shared);
        }
        self.update_hold(shared, None);
    }

    /// Emits the buffered part of an incomplete frame and skips the rest of it, unless the connection has ended.
    fn flush_partial<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        close: Option<End>,
    ) {
        self.search_rest(shared, side);
        if close.is_some() {
            self.reframe_rest(shared, side);
        }
        let bytes = std::mem::take(&mut self.stream(side).buffered.bytes);
        let length = self.next_length(shared, side, &bytes).ok();
        let sender = if side == Side::Request { self.client } else { self.client.opposite() };
        let cut = close.map_or(Cut::MemoryLimit, |end| cut_at(end, sender));
        let is_running = cut == Cut::CaptureEnd && !self.has_start;
        let FrameStream { position, buffered: BufferedStream { start, .. }, .. } = *self.stream(side);
        let is_misframed =
            close.is_some() && position == Position::FrameStart && self.emit_misframed(shared, side, (&bytes, start));
        let stream = self.stream(side);
        let end = start + bytes.len() as u64;
        match (position, length) {
            _ if is_misframed => {}
            (Position::FrameStart, Some(length)) if correlation_id(&bytes).is_some() => {
                let left = (length - bytes.len()) as u64;
                (stream.position, stream.is_cut) = (Position::InFrame(left), true);
                let is_recent = |first: &Chunk| shared.now.since(first.time) <= MAX_TRANSFER;
                let is_in_transit = is_running && stream.buffered.chunks.first().is_some_and(is_recent);
                stream.marks = stream
                    .marks
                    .with_cut(cut)
                    .with(Marks::UNFINISHED, close.is_some())
                    .with(Marks::LACKS_END, close.is_some())
                    .with(Marks::IN_TRANSIT_AT_END, is_in_transit);
                self.emit(shared, side, &bytes, start, (length as u64, left));
            }
            (Position::FrameStart, _) => {
                // Not worthwhile for a few bytes.
                stream.buffered.bytes = bytes;
                return;
            }
            (Position::InFrame(left), _) => {
                if let Some(truncated) = &mut stream.truncated {
                    truncated.missing += left;
                    stream.is_cut = true;
                    stream.marks = stream.marks.with(Marks::LACKS_END, close.is_some());
                }
                self.emit_truncated(shared, side);
            }
            (Position::Unknown, _) => {}
        }
        let stream = self.stream(side);
        (stream.needed, stream.search) = (0, None);
        stream.advance(end, shared);
        if side == Side::Response {
            self.release_early(shared, None);
        }
    }

    /// Memory used for incomplete frames, early responses and, beyond what clients usually have, requests in flight.
    pub(super) fn memory(&self, side: Side) -> usize {
        let (stream, other) = match side {
            Side::Request => (&self.requests, self.in_flight.memory()),
            Side::Response => (&self.responses, self.early_bytes()),
        };
        let truncated = stream.truncated.as_ref().map_or(0, |frame| frame.bytes.len());
        stream.buffered.memory(stream.final_size()) + truncated + other
    }

    /// See [`BufferedStream::trim`].
    pub(super) fn trim(&mut self, allowance: &mut usize) {
        for stream in [&mut self.requests, &mut self.responses] {
            stream.buffered.trim(stream.final_size(), allowance);
        }
    }

    fn emit_truncated<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, side: Side) {
        if let Some(frame) = self.stream(side).truncated.take() {
            self.emit(shared, side, &frame.bytes, frame.start, (frame.length, frame.missing));
        }
    }

    /// Decodes a frame, which may be incomplete.
    fn emit<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        side: Side,
        bytes: &[u8],
        stream_offset: u64,
        (length, gap): (u64, u64),
    ) {
        let stream = self.stream(side);
        let [resynced, follows_gap, is_cut] =
            [&mut stream.resynced, &mut stream.follows_gap, &mut stream.is_cut].map(std::mem::take);
        let mut marks = std::mem::take(&mut stream.marks);
        stream.unaccounted = stream.unaccounted.saturating_sub(length - gap);
        if resynced {
            stream.guess = correlation_id(bytes).map(|id| (stream_offset + length, id));
            shared.counters.inferred += 1;
            shared.counters.unconfirmed += u64::from(!marks.has(Marks::CONFIRMED));
        }
        let time = stream.buffered.origins(stream_offset, stream_offset + length, &mut shared.origins);
        if follows_gap && let Some(first) = shared.origins.chunks.first_mut() {
            first.follows_gap = true;
        }
        if shared.origins.chunks.first().is_some_and(|first| first.place.interface == InterfaceId::RECORDS_NOT_LOGGED) {
            marks = marks.with(Marks::RECORDS_NOT_LOGGED, true);
            shared.counters.records_not_logged += 1;
        }
        marks = marks.with(Marks::HAS_GAP, gap > 0 && !marks.has(Marks::UNFINISHED));
        let tcp = shared.origins.chunks.first().map_or(TcpNumbers::NONE, |first| first.tcp);
        let frame = Frame { bytes, length, gap, stream_offset, time, tcp, resynced, follows_gap, is_cut, marks };
        match side {
            Side::Request => self.request(shared, frame),
            Side::Response => self.response(shared, frame),
        }
    }

    /// Passes a bare SASL token to the sink and returns its number.
    fn token<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        frame: Frame<'_>,
        side: Side,
        context: DecodeContext,
        request: Option<&InFlightRequest>,
    ) -> u64 {
        let body = shared.catalog.plan("SaslToken", 0);
        let (truncated, marks) = (frame.missing(), frame.marks);
        let mut layout = MessageLayout { body, truncated, context, marks, ..MessageLayout::unknown(side) };
        if side == Side::Response {
            layout.marks = marks.with(Marks::ERROR_TOKEN, has_error_token(shared.catalog, &layout, frame.bytes));
        }
        let fit = &LayoutMatch { layout, assumed_version: None };
        // A token has no header, so it belongs to the client that has opened the connection.
        let client_id = IdSource::Stored(&StoredId::First);
        self.message(shared, frame, &Identity { kind: MessageKind::SaslToken, fit, client_id }, request)
    }

    /// Passes a message to the sink and returns its number.
    fn message<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        frame: Frame<'_>,
        identity: &Identity<'_, 'p>,
        request: Option<&InFlightRequest>,
    ) -> u64 {
        let Identity { kind, fit, client_id } = *identity;
        shared.make_room();
        shared.counters.add_message(&fit.layout);
        if fit.assumed_version.is_some() {
            self.log_assumed_version(shared, fit.layout.body);
        }
        self.learn(shared, &frame, identity, request);
        let is_timed = fit.layout.side == Side::Response && !shared.only_learns_names;
        let exchange = is_timed.then(|| self.answer(shared, &frame, &fit.layout, request)).flatten();
        let is_unmatched = request.is_none() && fit.layout.side == Side::Response;
        if request.is_some_and(|request| request.capture != shared.origins.capture()) {
            shared.counters.mixed_latencies += 1;
        }
        let masked = self.mask_echoes(shared, &fit.layout, frame.bytes);
        let marks = fit.layout.marks.with(Marks::MASKED_ECHO, masked.is_some());
        let message = Message {
            envelope: Envelope {
                index: shared.counters.messages,
                time: frame.time,
                connection: self.connection.id,
                client: self.connection.sender(self.client),
                broker: self.connection.sender(self.client.opposite()),
                kind,
                layout: MessageLayout { marks, ..fit.layout },
                assumed_version: fit.assumed_version,
                inferred: frame.resynced,
                missing: frame.gap,
                tls: self.connection.tls,
                stream_offset: frame.stream_offset,
                request: exchange,
                expected_correlation: is_unmatched.then(|| self.expected_correlation(&frame)).flatten(),
            },
            client_id: match client_id {
                IdSource::Header(id) => id,
                IdSource::Stored(id) => self.client_ids.get(id),
            },
            frame: masked.as_deref().unwrap_or(frame.bytes),
            unmasked: masked.is_some().then_some(frame.bytes),
            packets: &shared.origins.packets,
            chunks: &shared.origins.chunks,
            topics: &shared.topics,
            names: &shared.names,
        };
        shared.counters.out_of_order += u64::from(shared.order.message(&message, &mut shared.sink));
        message.index
    }
}

/// Why the frame that a sender hasn't finished at the end of its connection is incomplete.
fn cut_at(end: End, sender: Direction) -> Cut {
    if end.lacks_last_bytes(sender) {
        return Cut::Gap;
    }
    // Nothing follows a FIN, even if the other side keeps the connection open.
    if end.first.is_some_and(|first| first.by == sender) {
        return Cut::Close;
    }
    match end.how {
        Close::Finished | Close::Reset => Cut::Close,
        Close::EndOfCapture => Cut::CaptureEnd,
        Close::Evicted => Cut::MemoryLimit,
        // The capture lacks the end of the earlier connection.
        Close::Reused => Cut::Gap,
    }
}

impl FrameStream {
    /// Whether it has had neither bytes nor gaps.
    fn is_untouched(&self) -> bool {
        self.buffered.start == 0 && self.buffered.bytes.is_empty() && !self.follows_gap
    }

    /// The size that the buffer has to grow to.
    #[inline]
    fn final_size(&self) -> usize {
        if self.position == Position::Unknown { usize::MAX } else { self.needed }
    }

    /// Whether the latest segment could be the size of a message, which some senders write separately.
    #[inline]
    fn ends_with_size(&self) -> bool {
        self.buffered.chunks.last().is_some_and(|chunk| chunk.end - chunk.start == 4)
    }

    /// Buffers what is left of bytes that start at a stream offset. The buffer must be empty.
    #[inline]
    fn keep_rest<S: ?Sized>(&mut self, bytes: &[u8], start: u64, used: usize, shared: &mut Shared<'_, S>) {
        if let Some(rest @ [_, ..]) = bytes.get(used..) {
            self.buffered.bytes = shared.spare.buffers.take(self.needed);
            self.buffered.bytes.extend_from_slice(rest);
        }
        self.advance(start + used as u64, shared);
    }

    /// Moves the start of the buffer, and drops the origins of bytes that no frame needs any more.
    fn advance<S: ?Sized>(&mut self, start: u64, shared: &mut Shared<'_, S>) {
        self.buffered.start = start;
        let needed = self.truncated.as_ref().map_or(start, |frame| frame.start.min(start));
        self.buffered.drop_before(needed, &mut shared.spare.chunks);
    }
}

/// The layout of a frame of an unknown API.
fn header_only<'p>(catalog: &'p Catalog, side: Side, frame: &Frame<'_>) -> LayoutMatch<'p> {
    let header = catalog.header(side, i16::from(side == Side::Request));
    let layout =
        MessageLayout { header, truncated: frame.missing(), marks: frame.marks, ..MessageLayout::unknown(side) };
    LayoutMatch { layout, assumed_version: None }
}
