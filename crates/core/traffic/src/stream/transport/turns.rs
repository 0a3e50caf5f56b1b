//! How long one side waits for the other. That needs no payload, so it is the same with and without TLS.
//!
//! A turn is data of one side, followed by data of the other. It may stand for several requests, and a wait may be one
//! that the client has asked for, so turns aren't latencies.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Arc, Weak};

use foldhash::HashMap;
use kafkascope_base::percentile::upper_percentile;
use kafkascope_base::time::Time;

use crate::stream::sink::Mark;

/// Shorter silences aren't kept, and of the others only the longest.
const MIN_SILENCE: i64 = Time::SECOND / 2;
const MAX_SILENCES: usize = 16;
/// Segments that are closer together belong to one write. An answer that comes as soon is to the last write.
const BURST: i64 = 20 * Time::MILLISECOND;
/// A segment that comes later than this may fill another gap.
const MAX_OVERTAKING: i64 = Time::SECOND;
/// Handshakes and logins say nothing about how a connection is used.
const OPENING: i64 = Time::SECOND;
/// Turns that show that a side's data gets answers. More are needed if an answer never comes, as with acks=0.
const MIN_TURNS: u64 = 3;
const MIN_TURNS_IF_OPEN: u64 = 8;
/// Those mustn't all be at once, as in a login.
const MIN_HISTORY: i64 = 2 * Time::SECOND;
/// Heartbeats and most commits are smaller, and further apart.
const MIN_WRITE: u64 = 400;
const MIN_CALL_INTERVAL: i64 = Time::SECOND / 4;

/// The waits of one side for the other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waits {
    /// How often the other side has sent data after this one.
    pub turns: u64,
    /// The end of the longest wait, and its nanoseconds.
    pub longest: Option<(Time, i64)>,
    /// The unusually long waits in which the other side sent nothing on any connection.
    pub unheard: Vec<Unheard>,
}

/// A wait of more than twice the usual time, for a side that had received the data and sent nothing on any connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unheard {
    /// The first packet that it waited with.
    pub asked: Mark,
    /// The other side's last data before that. It is the same for all that waited in this silence.
    pub silent_since: Time,
    /// The part of the wait in which the other side had the data, and was silent.
    pub times: (Time, Time),
    /// The silence ended then. Otherwise the connection or the capture did.
    pub has_ended: bool,
    /// How the connection was used before.
    pub usage: Usage,
    /// It kept sending, which clients don't do while they expect to wait.
    pub has_backlog: bool,
}

/// What sizes and times say about the use of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Usage {
    /// Large requests with small answers, as those of a producer.
    Writing,
    /// It mostly waits, or gets much more than it sends, as a consumer does.
    Polling,
    /// Small requests with pauses between them, such as heartbeats.
    Calling,
    /// None of these.
    Unclear,
}

impl Waits {
    fn add(&mut self, (end, duration): (Time, i64), unheard: Option<Unheard>) {
        if self.longest.is_none_or(|(_, longest)| longest < duration) {
            self.longest = Some((end, duration.max(0)));
        }
        if let Some(unheard) = unheard {
            let duration = |it: &Unheard| it.times.1.since(it.times.0);
            self.unheard.insert(self.unheard.partition_point(|it| duration(it) >= duration(&unheard)), unheard);
            self.unheard.truncate(MAX_SILENCES);
        }
    }
}

/// When an address has sent data, on any of its connections. Times are in nanoseconds.
#[derive(Debug)]
pub(super) struct Voice {
    last: AtomicI64,
    /// The start and the end of its last silence.
    silence: [AtomicI64; 2],
}

/// The voices of the addresses with open connections.
#[derive(Debug, Default)]
pub(in crate::stream) struct Voices {
    all: HashMap<SocketAddr, Weak<Voice>>,
    /// From this size on, those without connections are removed.
    limit: usize,
}

impl Voices {
    pub(super) fn of(&mut self, address: SocketAddr, now: Time) -> Arc<Voice> {
        if let Some(voice) = self.all.get(&address).and_then(Weak::upgrade) {
            return voice;
        }
        if self.all.len() >= self.limit {
            self.all.retain(|_, voice| voice.strong_count() > 0);
            self.limit = 2 * self.all.len() + 64;
        }
        let time = || AtomicI64::new(now.nanoseconds());
        let voice = Arc::new(Voice { last: time(), silence: [time(), time()] });
        self.all.insert(address, Arc::downgrade(&voice));
        voice
    }
}

impl Voice {
    /// Notes that it has sent data: now if that `is_captured`, otherwise at some time until now.
    #[inline]
    pub(super) fn speak(&self, now: Time, is_captured: bool) {
        let (last, now) = (self.last.load(Relaxed), now.nanoseconds());
        if now.saturating_sub(last) >= MIN_SILENCE {
            let [start, end] = &self.silence;
            start.store(if is_captured { last } else { now }, Relaxed);
            end.store(now, Relaxed);
        }
        self.last.store(last.max(now), Relaxed);
    }

    /// Its last silence that has ended, and the current one.
    fn silences(&self, now: Time) -> [(Time, Time, bool); 2] {
        let time = |time: &AtomicI64| Time::from_nanoseconds(time.load(Relaxed));
        let [start, end] = self.silence.each_ref().map(time);
        [(start, end, true), (time(&self.last), now, false)]
    }
}

/// Data without an answer so far.
#[derive(Clone, Copy, Debug)]
struct Question {
    first: Mark,
    /// The position of its first byte in the stream.
    position: i64,
    /// The ends of its first and its last write, and their number.
    asked: Time,
    last: Time,
    writes: u64,
    bytes: u64,
    arrived: Option<Time>,
}

/// Follows the waits of one side.
#[derive(Debug, Default)]
pub(super) struct Asker {
    waits: Waits,
    open: Option<Question>,
    /// A question whose answer has come without its first segment, and when that was.
    partly_answered: Option<(Question, Time)>,
    /// When the opening was over.
    start: Time,
    /// Of the turns since then: their number, their writes, the bytes each way, and the sum of their waits.
    turns: u64,
    writes: u64,
    sent: u64,
    received: u64,
    waited: i64,
    recent: [i64; 7],
}

impl Asker {
    pub(super) fn new(opened: Time, has_handshake: bool) -> Self {
        Self { start: opened.after(if has_handshake { OPENING } else { 0 }), ..Self::default() }
    }

    /// Adds new data of this side, which starts at a position of its stream.
    #[inline]
    pub(super) fn ask(&mut self, mark: Mark, position: i64, bytes: u64) {
        let (asked, last) = (mark.time, mark.time);
        let open = self.open.get_or_insert(Question {
            first: mark,
            position,
            asked,
            last,
            writes: 1,
            bytes: 0,
            arrived: None,
        });
        open.writes += u64::from(mark.time.since(open.last) >= BURST);
        (open.last, open.bytes) = (mark.time, open.bytes + bytes);
        if open.writes == 1 {
            open.asked = mark.time;
        }
    }

    /// Notes up to which position the other side has acknowledged the stream.
    #[inline]
    pub(super) fn acknowledge(&mut self, position: i64, now: Time) {
        if let Some(open) = self.open.as_mut().filter(|open| position > open.position) {
            open.arrived.get_or_insert(now);
        }
    }

    /// Adds new data of the other side. If its start wasn't captured, the wait is unknown.
    #[inline]
    pub(super) fn answer(&mut self, now: Time, bytes: u64, is_captured: bool, other: &Voice) {
        self.received += if now >= self.start { bytes } else { 0 };
        let Some(open) = self.open.take() else { return };
        if is_captured {
            self.end_turn(&open, now, other);
        } else {
            self.partly_answered = Some((open, now));
        }
    }

    /// Notes data of the other side that later data has overtaken. So the capture didn't lack the start of an answer.
    #[cold]
    pub(super) fn fill_gap(&mut self, now: Time, other: &Voice) {
        if let Some((open, answered)) = self.partly_answered.take()
            && now.since(answered) < MAX_OVERTAKING
        {
            self.end_turn(&open, answered, other);
        }
    }

    #[inline]
    fn end_turn(&mut self, open: &Question, now: Time, other: &Voice) {
        let is_to_first = self.gets_answers(MIN_TURNS) && now.since(open.last) >= BURST;
        let wait = now.since(if is_to_first { open.asked } else { open.last });
        let unheard = if is_to_first && wait >= MIN_SILENCE { self.unheard(open, now, other) } else { None };
        self.waits.turns += 1;
        self.waits.add((now, wait), unheard);
        if open.first.time >= self.start {
            self.recent.rotate_right(1);
            self.recent[0] = wait;
            (self.turns, self.writes, self.sent) = (self.turns + 1, self.writes + open.writes, self.sent + open.bytes);
            self.waited = self.waited.saturating_add(wait);
        }
    }

    /// Whether nearly all that it has written was answered.
    fn gets_answers(&self, turns: u64) -> bool {
        self.turns >= turns && self.writes <= 3 * self.turns
    }

    #[cold]
    fn unheard(&self, open: &Question, now: Time, other: &Voice) -> Option<Unheard> {
        let since = open.arrived?.max(open.asked);
        let parts =
            other.silences(now).map(|(start, end, has_ended)| (start, (since.max(start), now.min(end)), has_ended));
        let (silent_since, times, has_ended) = parts.into_iter().max_by_key(|(_, (from, to), _)| to.since(*from))?;
        let mut recent = self.recent;
        let usual = upper_percentile(recent.get_mut(..self.turns.min(7) as usize)?, 50)?;
        let usage = self.usage(open);
        let unheard =
            Unheard { asked: open.first, silent_since, times, has_ended, usage, has_backlog: open.writes >= 3 };
        (times.1.since(times.0) >= MIN_SILENCE.max(usual.saturating_mul(2))).then_some(unheard)
    }

    fn usage(&self, open: &Question) -> Usage {
        let (history, each) = (open.first.time.since(self.start), self.sent / self.turns.max(1));
        let is_busy = self.waited > history / 2;
        // A JoinGroup may follow large commits.
        if self.sent > 2 * self.received && each > MIN_WRITE && open.bytes >= each / 2 {
            Usage::Writing
        } else if self.received > 2 * self.sent || is_busy && self.received > self.sent / 2 {
            Usage::Polling
        } else if !is_busy && history / MIN_CALL_INTERVAL >= self.turns.cast_signed() {
            Usage::Calling
        } else {
            Usage::Unclear
        }
    }

    /// Whether data that never gets an answer is like that which did.
    fn expects_answer(&self, open: &Question) -> bool {
        self.gets_answers(MIN_TURNS_IF_OPEN)
            && open.first.time.since(self.start) >= MIN_HISTORY
            && open.bytes / open.writes <= 3 * self.sent / self.writes
    }

    /// Forgets the waits that ended before a time.
    pub(super) fn forget(&mut self, before: Time) {
        self.waits.longest.take_if(|(end, _)| *end < before);
        self.waits.unheard.retain(|it| it.times.1 >= before);
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.open_wait().is_some()
    }

    fn open_wait(&self) -> Option<Question> {
        self.open.filter(|open| open.arrived.is_some() && self.expects_answer(open))
    }

    /// With the wait that is still going on.
    pub(super) fn state(&self, now: Time, other: &Voice) -> Waits {
        let mut waits = self.waits.clone();
        if let Some(open) = self.open_wait() {
            waits.add((now, now.since(open.asked)), self.unheard(&open, now, other));
        }
        waits
    }
}
