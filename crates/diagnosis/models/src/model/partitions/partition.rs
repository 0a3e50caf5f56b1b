//! One partition: which broker serves it, and where its log ends.
//!
//! A log has three ends. The leader acknowledges records up to its own end. Consumers get them up to the high watermark,
//! which waits for the in-sync replicas. With `read_committed`, they stop at the last stable offset, which also waits for
//! open transactions.

use std::cmp::max_by_key;
use std::net::SocketAddr;
use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::spread::Spread;
use kafkascope_base::time::Time;
use kafkascope_query::codes::{FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER};

use super::send_times::AcknowledgedBatches;
use super::topic::Volume;
use crate::model::common::{Offset, Point, Ranges, Track};
use crate::model::coverage::Moment;
use crate::observation::{Batch, Observation};

/// Healthy followers fetch new records sooner than this. It is twice the default of `replica.fetch.wait.max.ms`.
pub(crate) const MAX_REPLICATION: Duration = Duration::SECOND;
/// A high watermark that nobody has asked for in this time may have moved.
const MAX_WATERMARK_AGE: Duration = Duration::from_seconds(5);

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Partition {
    /// A selected message reads it, writes it or commits an offset.
    pub is_used: bool,
    /// The records in the selected messages. Only statistics may read it, because a filter mustn't change conclusions.
    pub volume: Volume,
    pub(crate) carried: CarriedRecords,
    /// The broker that last accepted or returned its records.
    pub broker: Option<SocketAddr>,
    /// The last broker that served it as only a leader does, unless that broker has refused it since.
    pub leader: Option<SocketAddr>,
    /// More than one broker has served it, or one has said that it doesn't.
    has_other_server: bool,
    /// The last answer refused a request for its older leader epoch. That doesn't say who leads in the newer one.
    is_fenced: bool,
    /// A Fetch response has had an error for it. Only then can a response end the failure of a cursor.
    pub(super) has_failed_fetches: bool,
    /// The addresses that last served clients and followers. One broker may have different listeners for them.
    client_listener: Option<SocketAddr>,
    follower_listener: Option<SocketAddr>,
    /// The connection of the follower that it was last served to.
    pub(crate) follower_connection: Option<u64>,
    /// The offsets that a broker has reported last.
    pub high_watermark: Option<Offset>,
    pub last_stable_offset: Option<Offset>,
    /// The offset after the last record that a broker has acknowledged.
    pub(super) acknowledged: Option<Offset>,
    acknowledged_by: Option<SocketAddr>,
    /// The lowest offset that a broker has acknowledged. A watermark that came before the response may already include it.
    pub(crate) first_acknowledged: Option<Offset>,
    oldest_unreplicated: Option<Unreplicated>,
    /// When the high watermark was last seen to stay below acknowledged records, as it does while too few replicas are in
    /// sync.
    watermark_held: Option<Time>,
    /// The last response with one of its ends.
    pub(crate) reported: Moment,
    /// Its high watermark was seen to move.
    pub(super) has_grown: bool,
    /// [`Partition::end`] over time. Statistics leave it empty.
    pub ends: Track,
    /// The time from producing a record to fetching it, if both were captured.
    pub end_to_end: Spread,
    pub(super) batches: AcknowledgedBatches,
    /// The offsets that Fetch responses have had, and the transaction markers among them. Statistics leave both empty.
    pub(crate) served: Ranges,
    pub(crate) markers: Ranges,
}

/// The kinds of records that any message has had for a partition, selected or not.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct CarriedRecords {
    pub produced: bool,
    pub replicated: bool,
    pub transactional: bool,
}

impl CarriedRecords {
    pub(super) fn add(&mut self, other: Self) {
        self.produced |= other.produced;
        self.replicated |= other.replicated;
        self.transactional |= other.transactional;
    }
}

/// Acknowledged records that only the leader is known to have.
#[derive(Debug, Clone, Copy)]
struct Unreplicated {
    end: Offset,
    since: Time,
}

impl Partition {
    /// Whether another broker has served it, or may serve it now.
    pub fn has_moved(&self) -> bool {
        self.has_other_server || self.is_fenced
    }

    /// Whether it has batches of transactions, so that not all of its offsets are records.
    pub fn is_transactional(&self) -> bool {
        self.carried.transactional || !self.markers.is_empty()
    }

    /// The offset after the last record that the capture knows of.
    pub fn end(&self) -> Option<Offset> {
        self.high_watermark.max(self.acknowledged)
    }

    /// The offset after the last record that consumers can get. The high watermark is only reported to clients that fetch,
    /// so it is taken to follow acknowledged records unless it was seen not to.
    pub fn available_end(&self) -> Option<Offset> {
        if self.watermark_held.is_some() { self.high_watermark } else { self.end() }
    }

    /// The number of available offsets from one on. `None` if the end isn't known, or is older than the offset.
    pub fn lag(&self, offset: Offset) -> Option<i64> {
        self.available_end()?.get().checked_sub(offset.get()).filter(|lag| *lag >= 0)
    }

    /// Whether an open transaction hides the records from this offset on from consumers with `read_committed`.
    pub(crate) fn is_blocked_at(&self, offset: Offset) -> bool {
        self.last_stable_offset == Some(offset) && self.high_watermark > Some(offset)
    }

    /// Whether its log may get offsets that no Produce response shows: the marker of an open transaction, records with
    /// `acks=0`, or those of a producer outside of the capture.
    pub(super) fn may_grow_unseen(&self) -> bool {
        if self.carried.transactional {
            return self.last_stable_offset != self.end();
        }
        self.carried.produced && self.acknowledged < self.high_watermark.max(Some(Offset::ZERO))
    }

    /// The offset up to which consumers of any isolation level can read.
    pub(super) fn readable_end(&self) -> Option<Offset> {
        self.last_stable_offset.or(self.high_watermark)
    }

    /// The offset up to which a consumer of an unknown isolation level could have read. If it stands at the last stable
    /// offset, it may be waiting for the end of a transaction.
    pub(super) fn end_for_consumer_at(&self, offset: Offset) -> Option<Offset> {
        if self.last_stable_offset == Some(offset) { Some(offset) } else { self.available_end() }
    }

    /// Notes the broker that has accepted or returned its records.
    pub(super) fn note_server(&mut self, response: &Observation<'_>, is_leader: bool) {
        self.broker = Some(response.broker);
        self.is_fenced = false;
        if is_leader {
            self.leader = Some(response.broker);
        }
        if response.is_replication {
            self.follower_connection = Some(response.connection);
        }
        let listener = if response.is_replication { &mut self.follower_listener } else { &mut self.client_listener };
        self.has_other_server |= listener.is_some_and(|known| known != response.broker);
        *listener = Some(response.broker);
    }

    /// Notes the error code with which a broker has answered Produce or Fetch.
    pub(super) fn note_refusal(&mut self, response: &Observation<'_>, code: i64) {
        match code {
            NOT_LEADER_OR_FOLLOWER => self.has_other_server = true,
            FENCED_LEADER_EPOCH => self.is_fenced = true,
            _ => return,
        }
        self.leader.take_if(|leader| *leader == response.broker);
    }

    /// Notes which offsets of fetched batches are transaction markers.
    pub(super) fn note_markers(&mut self, batches: &[Batch]) {
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else { return };
        let offsets = |first: &Batch, last: &Batch| Offset::new(first.offset)..Offset::new(last.end());
        self.served.insert(offsets(first, last));
        for marker in batches.iter().filter(|batch| batch.control.is_some()) {
            self.markers.insert(offsets(marker, marker));
        }
    }

    /// Records are replicated if they were sent with `acks=all`: the high watermark passes them before they are acknowledged.
    pub(super) fn acknowledge(&mut self, response: &Observation<'_>, offsets: Range<Offset>, is_replicated: bool) {
        let (time, end) = (response.time, offsets.end);
        self.reported = Moment::of(response);
        self.first_acknowledged = Some(self.first_acknowledged.map_or(offsets.start, |first| first.min(offsets.start)));
        // A new leader may have a shorter log.
        if self.acknowledged_by.replace(response.broker) != Some(response.broker) {
            self.acknowledged = None;
        }
        self.acknowledged = self.acknowledged.max(Some(end));
        if is_replicated {
            self.oldest_unreplicated = None;
            self.watermark_held = None;
        } else {
            self.watermark_held.take_if(|seen| time - *seen > MAX_WATERMARK_AGE);
            self.oldest_unreplicated.get_or_insert(Unreplicated { end, since: time });
        }
    }

    pub(super) fn report_watermark(&mut self, watermark: Offset, response: &Observation<'_>) {
        let time = response.time;
        self.has_grown |= self.high_watermark.is_some_and(|known| known < watermark);
        self.high_watermark = Some(watermark);
        self.reported = Moment::of(response);
        self.oldest_unreplicated.take_if(|records| records.end <= watermark);
        let is_held = self.oldest_unreplicated.is_some_and(|records| time - records.since >= MAX_REPLICATION);
        self.watermark_held = is_held.then_some(time);
    }

    pub(super) fn report_stable_offset(&mut self, offset: Offset, response: &Observation<'_>) {
        self.last_stable_offset = Some(offset);
        self.reported = Moment::of(response);
    }

    /// Notes where the log ended before a write, unless an earlier end is known.
    pub(super) fn track_initial_end(&mut self, time: Time, end: Offset) {
        if self.ends.first().is_none() {
            self.ends.add(Point::new(time, end, None));
        }
    }

    pub(super) fn track_end(&mut self, time: Time) {
        if let Some(end) = self.end() {
            self.ends.add(Point::new(time, end, None));
        }
    }

    /// Adds what was seen of the partition under another name.
    pub(super) fn absorb(&mut self, later: &Self) {
        self.is_used |= later.is_used;
        self.has_other_server |= later.has_other_server;
        self.is_fenced = later.is_fenced;
        self.has_failed_fetches |= later.has_failed_fetches;
        self.leader = later.leader.or(self.leader);
        self.follower_connection = later.follower_connection.or(self.follower_connection);
        self.served.absorb(&later.served);
        self.markers.absorb(&later.markers);
        self.watermark_held = self.watermark_held.max(later.watermark_held);
        self.reported = max_by_key(self.reported, later.reported, |moment| moment.time);
        self.has_grown |= later.has_grown;
        self.volume.absorb(&later.volume);
        self.carried.add(later.carried);
        self.broker = later.broker.or(self.broker);
        self.high_watermark = self.high_watermark.max(later.high_watermark);
        self.last_stable_offset = self.last_stable_offset.max(later.last_stable_offset);
        self.acknowledged = self.acknowledged.max(later.acknowledged);
        self.first_acknowledged = self.first_acknowledged.into_iter().chain(later.first_acknowledged).min();
        self.end_to_end.absorb(&later.end_to_end);
        self.ends.absorb(&later.ends);
    }
}
