//! Where the time between a request and its response went.

use std::hash::BuildHasher;
use std::num::{NonZeroI64, NonZeroU64};

use foldhash::fast::FixedState;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{BatchInfo, MessageLayout, Value};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::wire::{self, batch::batch_header};

use super::picker::{Pick, Picker};

/// How long a broker may wait, by design, before it answers: for data, or for other members of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Wait {
    /// Maximum time in milliseconds; `u32::MAX` if it isn't known.
    pub max_ms: u32,
    /// The broker answers as soon as it has this many bytes; 0 if it waits for other members of a group.
    pub min_bytes: u32,
    /// The previous fetch has waited, and got no records.
    pub is_caught_up: bool,
}

impl Wait {
    /// The wait of a fetch. Without a minimum time or size, the broker answers at once.
    pub(super) fn for_data(max_ms: Option<i64>, min_bytes: Option<i64>) -> Option<Self> {
        let positive =
            |value: Option<i64>| value.and_then(|value| u32::try_from(value).ok()).filter(|value| *value > 0);
        Some(Self { max_ms: positive(max_ms)?, min_bytes: positive(min_bytes)?, is_caught_up: false })
    }

    pub(super) fn for_group(max_ms: u32) -> Self {
        Self { max_ms, min_bytes: 0, is_caught_up: false }
    }
}

/// The parts of a latency, and other times of an exchange, in nanoseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Timing {
    /// The rest of the response never arrived, so none of its times are known.
    pub is_cut: bool,
    /// The clock of the capture is contradicted during the exchange, so none of its times are known either.
    pub is_untimed: bool,
    /// Earlier responses may be missing from the capture, so the parts of the latency aren't known.
    pub follows_gap: bool,
    /// Time until the previous response on the connection: brokers handle one request of a connection at a time.
    pub queued: i64,
    /// If it was queued: the number of the request that it had to wait for, unless that wasn't captured.
    pub previous: Option<NonZeroU64>,
    /// The API of that request.
    pub previous_key: Option<ApiKey>,
    /// Time that the broker waited by design.
    pub waited: i64,
    /// The part of that time which a quota has demanded.
    pub throttled: i64,
    /// From the first to the last byte, of the request plus the response.
    pub transfer: i64,
    /// TCP round trip from the capture point to the broker, if the handshake shows it.
    pub round_trip: Option<NonZeroI64>,
}

impl Timing {
    /// All parts are 0.
    pub const NONE: Self = Self {
        is_cut: false,
        is_untimed: false,
        follows_gap: false,
        queued: 0,
        previous: None,
        previous_key: None,
        waited: 0,
        throttled: 0,
        transfer: 0,
        round_trip: None,
    };

    /// Whether the latency is known.
    #[inline]
    pub fn is_known(&self) -> bool {
        !self.is_cut && !self.is_untimed
    }

    /// The time that the broker waited for data or for other members of a group.
    #[inline]
    pub fn polled(&self) -> i64 {
        self.waited - self.throttled
    }

    /// The part of a latency that is neither queued nor waited.
    #[inline]
    pub fn delay(&self, latency: i64) -> Option<i64> {
        (self.is_known() && !self.follows_gap).then(|| latency - self.queued - self.waited)
    }
}

/// Shorter times aren't waiting.
pub const MIN_WAIT: i64 = 5 * Time::MILLISECOND;

/// The errors with which a coordinator rejects a request on arrival. Others, such as `REBALANCE_IN_PROGRESS` and
/// `UNKNOWN_MEMBER_ID`, can also end a wait.
const IMMEDIATE_ERRORS: [i64; 6] = [
    14, // COORDINATOR_LOAD_IN_PROGRESS
    23, // INCONSISTENT_GROUP_PROTOCOL
    24, // INVALID_GROUP_ID
    26, // INVALID_SESSION_TIMEOUT
    30, // GROUP_AUTHORIZATION_FAILED
    79, // MEMBER_ID_REQUIRED
];

/// A response that leaves records at the broker was cut at a size limit. Those limits are at least a page in practice, so
/// smaller responses are only read if they were slow.
const MIN_CUT_SIZE: usize = 4096;
/// One partition with a backlog is enough to show that a fetch didn't wait.
const MAX_BACKLOGS: usize = 32;

/// What the Fetch responses of a connection have left at the broker.
///
/// A broker doesn't wait if it already has enough data for a fetch. Only offsets can show that: timestamps are the
/// application's, and records stay invisible until they are replicated or committed. Without such proof, the time up to
/// the fetch's maximum counts as waiting, so a broker is never blamed for what may be a long poll.
#[derive(Debug, Default)]
pub(super) struct Backlogs {
    /// Hashes of partitions, each with the offset up to which its records could be fetched. The oldest is first.
    ends: Vec<(u64, i64)>,
    has_fetched: bool,
    /// Only records below the last stable offset count.
    pub(super) is_read_committed: bool,
    /// See [`Wait::is_caught_up`].
    pub(super) is_caught_up: bool,
}

/// The times of an exchange that limit its wait, in nanoseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct Handling {
    /// The latency without the time in the queue, and that for which the connection was muted.
    pub(super) total: i64,
    /// From the first to the last byte of the response.
    pub(super) transfer: i64,
    pub(super) round_trip: i64,
}

impl Backlogs {
    /// Returns how long the broker waited for data or other group members before a response.
    pub(super) fn waited<'p>(
        &mut self,
        wait: Wait,
        times: Handling,
        picker: &mut Picker<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> i64 {
        let mut time = times.total;
        if wait.min_bytes > 0 {
            let is_first = !std::mem::replace(&mut self.has_fetched, true);
            self.is_caught_up = false;
            if time < MIN_WAIT && frame.len() < MIN_CUT_SIZE {
                return 0;
            }
            let mut read = Fetched::new(&mut self.ends, self.is_read_committed);
            picker.read(layout, frame, &mut |pick, value, _| read.value(pick, value));
            self.is_caught_up = read.bytes == 0;
            // A consumer that starts with more than a response can hold didn't wait, unless for a large transaction.
            let starts_behind = is_first && read.leaves_backlog && !self.is_read_committed;
            if (if starts_behind { read.bytes } else { read.known_bytes }) >= wait.min_bytes.into() {
                return 0;
            }
            // With too few bytes, the broker has waited as long as it could.
            let network = if read.bytes >= wait.min_bytes.into() { times.round_trip } else { 0 };
            time = time.saturating_sub(times.transfer).saturating_sub(network);
        } else if is_refused_at_once(picker, layout, frame) {
            return 0;
        } else {
            time = time.saturating_sub(times.transfer).saturating_sub(times.round_trip);
        }
        if time < MIN_WAIT { 0 } else { time.min(i64::from(wait.max_ms) * Time::MILLISECOND) }
    }
}

/// Whether a coordinator refused a JoinGroup or SyncGroup before the member could wait for the others.
#[cold]
fn is_refused_at_once<'p>(picker: &mut Picker<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> bool {
    let mut is_refused = false;
    picker.read(layout, frame, &mut |pick, value, _| {
        if let (Pick::GroupError, Value::Int(code)) = (pick, value) {
            is_refused = IMMEDIATE_ERRORS.contains(&code);
        }
    });
    is_refused
}

/// Compares the batches of a response with the backlogs, and updates these.
struct Fetched<'b> {
    ends: &'b mut Vec<(u64, i64)>,
    /// The field with the offset up to which the client may fetch.
    end_field: Pick,
    /// Of the current partition. Share consumers are told no end.
    topic: u64,
    partition: u64,
    end: i64,
    /// Of all batches, and of those that an earlier response has shown to be there.
    bytes: u64,
    known_bytes: u64,
    leaves_backlog: bool,
}

impl<'b> Fetched<'b> {
    fn new(ends: &'b mut Vec<(u64, i64)>, is_read_committed: bool) -> Self {
        let end_field = if is_read_committed { Pick::LastStableOffset } else { Pick::HighWatermark };
        Self { ends, end_field, topic: 0, partition: 0, end: -1, bytes: 0, known_bytes: 0, leaves_backlog: false }
    }

    fn records(&mut self, records: &[u8]) {
        let known = self.ends.iter().position(|(partition, _)| *partition == self.partition);
        let known_end = known.map(|at| self.ends.remove(at).1);
        let mut last = None;
        for (info, batch) in BatchInfo::batches(records) {
            self.bytes += batch.len() as u64;
            self.known_bytes += if Some(info.base_offset) < known_end { batch.len() as u64 } else { 0 };
            last = Some((info.base_offset, batch));
        }
        // A legacy message has the offset of its last record.
        let last = last.map(|(offset, batch)| {
            offset.saturating_add(wire::read(batch, batch_header).map_or(0, |header| header.last_offset_delta.into()))
        });
        if last.is_some_and(|last| last < self.end.saturating_sub(1)) {
            self.leaves_backlog = true;
            self.ends.drain(..usize::from(self.ends.len() >= MAX_BACKLOGS));
            self.ends.push((self.partition, self.end));
        }
    }

    fn value(&mut self, pick: Pick, value: Value<'_>) {
        match (pick, value) {
            (Pick::Topic, Value::String(name)) => self.topic = FixedState::default().hash_one(name),
            (Pick::Topic, Value::Uuid(id)) => self.topic = FixedState::default().hash_one(id),
            (Pick::Partition, Value::Int(number)) => {
                (self.partition, self.end) = (self.topic.wrapping_add_signed(number), -1);
            }
            (_, Value::Int(end)) if pick == self.end_field => self.end = end,
            (_, Value::Records(Some(records @ [_, ..]))) => self.records(records),
            _ => {}
        }
    }
}
