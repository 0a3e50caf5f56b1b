//! The periods in which an open transaction holds back a consumer with `read_committed`.
//!
//! Such a consumer gets no records from the last stable offset on. A fetch session leaves a partition out of its responses
//! while nothing changes, so a block lasts until a response shows its end, or the consumer stops asking.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use crate::model::common::{Offset, Tally};
use crate::observation::{Fact, Instance, Observation, Place};

/// A margin for clients that leave partitions out of their fetches for moments, or pause between fetches.
pub(super) const MAX_PAUSE: Duration = Duration::from_seconds(2);

/// The latest block of a partition on a connection, and the longest earlier one.
#[derive(Debug, Default)]
pub(super) struct Blocks {
    latest: Option<Box<Block>>,
    longest: Option<Box<Block>>,
}

/// A period in which a consumer asked for the records after one last stable offset.
#[derive(Debug, Default)]
pub struct Block {
    pub responses: Tally,
    pub stable_offset: Offset,
    pub high_watermark: Offset,
    /// The time of the last response that had the partition.
    pub listed: Time,
    /// [`Polling::paused`] at the first response.
    paused_before: Duration,
    /// The total of the session's long pauses from then until `listed`.
    paused: Duration,
    /// It lasts until the last response of the session, because the partition is still part of that.
    is_open: bool,
    /// The last stable offset has moved on.
    pub has_ended: bool,
    /// The duration of the longest other block of the partition, if the earlier one of the two has ended.
    pub longest_other: Duration,
}

/// A block, with the time that it has cost its consumer.
#[derive(Debug, Clone, Copy)]
pub struct BlockedReader<'m> {
    pub instance: Instance,
    pub place: Place,
    pub block: &'m Block,
    pub duration: Duration,
}

/// How steadily a fetch session has asked for records, up to its current response.
#[derive(Debug, Clone, Copy)]
pub(super) struct Polling {
    /// The end of a block that this response doesn't continue. After a pause, it isn't known when the transaction ended, so
    /// this is the start of the pause.
    pub asked_until: Time,
    /// The total of all pauses above [`MAX_PAUSE`].
    pub paused: Duration,
}

impl Blocks {
    pub(super) fn iter(&self) -> impl Iterator<Item = &Block> {
        self.latest.as_deref().into_iter().chain(self.longest.as_deref())
    }

    /// Notes that the consumer hasn't asked for the partition since `time`.
    pub(super) fn close(&mut self, time: Time) {
        if let Some(block) = &mut self.latest {
            block.close(time);
        }
    }

    /// Begins, continues or ends a block with the partition's last stable offset in a response.
    pub(super) fn add<'p>(
        &mut self,
        response: &Observation<'p>,
        stable_field: &Fact<'p>,
        watermark: Offset,
        asked: Option<Offset>,
        polling: Polling,
    ) {
        let stable = Offset::new(stable_field.int());
        let is_blocked = stable.is_valid() && stable < watermark && asked.is_none_or(|asked| asked >= stable);
        let goes_on = |block: &Block| is_blocked && block.stable_offset == stable && block.was_polled_until(response);
        if let Some(mut over) = self.latest.take_if(|block| !goes_on(block)) {
            over.close(polling.asked_until);
            over.has_ended = stable > over.stable_offset;
            self.keep_if_longest(over);
        }
        if !is_blocked {
            return;
        }
        let block = self.latest.get_or_insert_with(|| {
            Box::new(Block { stable_offset: stable, paused_before: polling.paused, ..Block::default() })
        });
        block.high_watermark = watermark;
        block.is_open = true;
        block.listed = response.time;
        block.paused = polling.paused - block.paused_before;
        block.responses.add(response, Some(stable_field));
        if let Some(longest) = self.longest.as_mut().filter(|longest| longest.has_ended) {
            block.longest_other = longest.responses.duration();
            longest.longest_other = longest.longest_other.max(block.responses.duration());
        }
    }

    fn keep_if_longest(&mut self, block: Box<Block>) {
        // A longer block must not hide the one that a filter asks for.
        let rank = |block: &Block| (block.responses.is_selected, block.responses.duration());
        if self.longest.as_ref().is_none_or(|longest| rank(&block) > rank(longest)) {
            self.longest = Some(block);
        }
    }
}

impl Block {
    /// Its duration without the time in which the partition wasn't assigned to the consumer, which `unassigned` returns for a
    /// period.
    pub(super) fn cost(&self, session_end: Time, unassigned: impl Fn((Time, Time)) -> Duration) -> Option<Duration> {
        let (start, last) = self.responses.times?;
        let end = if self.is_open { session_end } else { last };
        // If it went on fetching the partition, another consumer with its client id has lost the assignment.
        let while_listed = unassigned((start, self.listed)).min(self.paused);
        let afterwards = unassigned((self.listed, end));
        Some(end - start - (while_listed + afterwards))
    }

    /// Whether the consumer has asked for the partition without a long pause up to the request of a response.
    fn was_polled_until(&self, response: &Observation<'_>) -> bool {
        let latency = Duration::from_nanoseconds(response.answers.map_or(0, |request| request.latency));
        let requested = response.time - latency;
        self.is_open || self.responses.last().is_some_and(|last| requested - last <= MAX_PAUSE)
    }

    fn close(&mut self, time: Time) {
        if self.is_open {
            self.responses.extend_to(time);
            self.is_open = false;
        }
    }
}
