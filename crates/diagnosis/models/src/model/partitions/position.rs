//! One consumer in one partition, on all its connections: where it began, what it got last, and which fetches and commits it
//! repeats.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_query::fetch_history::{FetchHistory, FetchStep, Served};

use super::wire::Boundary;
use crate::model::common::{Offset, Ranges, Tally};
use crate::observation::{Fact, Field, Observation, Row, Symbol};

/// One or two short commits may be of a record that is still being processed.
const MIN_SHORT_COMMITS: u64 = 3;
/// Records that arrived less than this before a commit are no backlog, even if the commit leaves them out.
const PROCESSING_MARGIN: Duration = Duration::SECOND;

#[derive(Debug, Default)]
pub struct Position {
    pub first_start: Option<Box<FirstStart>>,
    group: Option<Symbol>,
    pub(super) last_lookup: Option<OffsetLookup>,
    /// The offsets of the records that it has got.
    pub(super) fetched: Ranges,
    last_delivery: Option<Delivery>,
    /// The last delivery reached the high watermark.
    is_caught_up: bool,
    last_commit: Option<Offset>,

    history: FetchHistory,
    refetches: Repeats,

    recommits: Repeats,
    /// The commits of the last delivered record's own offset, instead of the next offset.
    short_commits: Option<Box<Tally>>,
    /// A commit has included all delivered records, so the consumer knows which offset to commit.
    has_committed_all: bool,
}

/// The records that a consumer got with one response.
#[derive(Debug, Clone, Copy)]
pub struct Delivery {
    pub fetch_offset: Offset,
    /// The offset after the last record for the application, or the fetch offset if the batches had none. Some consumers don't
    /// commit past markers and aborted records at the end.
    pub end: Offset,
    time: Time,
    connection: u64,
}

/// An `OffsetFetch` response for the partition.
#[derive(Debug, Clone, Copy)]
pub(super) struct OffsetLookup {
    pub time: Time,
    /// The group's offset, which is invalid if it had none.
    pub offset: Offset,
}

/// Messages with the same offset.
#[derive(Debug, Default)]
pub struct Repeats {
    pub offset: Offset,
    pub messages: Tally,
}

/// How a consumer began whose group had no committed offset, so that `auto.offset.reset` applied.
#[derive(Debug, Default)]
pub struct FirstStart {
    pub group: Option<Symbol>,
    /// The `OffsetFetch` response, and the `ListOffsets` responses with the end of the log.
    pub responses: Tally,
    pub log_start: Offset,
    /// The end of the log, if it was looked up before the first fetch.
    pub latest: Option<Offset>,
    /// The start of the log, if it was looked up before the first fetch.
    pub earliest: Option<Offset>,
    /// The offset of the first fetch.
    pub fetched: Option<Offset>,
}

/// The commits that stay one offset short in these partitions of a consumer, unless they may be right.
pub fn short_commits<'m>(positions: impl IntoIterator<Item = &'m Position>) -> Option<Tally> {
    let mut tally = Tally::default();
    for position in positions {
        if position.has_committed_all {
            return None;
        }
        if let Some(commits) = &position.short_commits {
            tally.append(commits);
        }
    }
    (tally.count >= MIN_SHORT_COMMITS).then_some(tally)
}

/// The first offset in the partition of a Fetch response, if it has batches that the consumer must get past. Compaction may
/// have left them without records.
pub(super) fn first_offset_to_pass(row: Row<'_, '_>) -> Option<Offset> {
    let all = row.carried()?.all;
    let (first, last) = all.offsets?;
    let has_only_markers = all.batches == 0 && all.records == 0;
    let readable_end = row.int(Field::LastStableOffset).filter(|offset| *offset >= 0).or(row.int(Field::HighWatermark));
    // Some libraries ask again for the markers at the end of a log until records follow, and miss nothing.
    if has_only_markers && readable_end <= Some(last.saturating_add(1)) {
        return None;
    }
    Some(Offset::new(first))
}

impl Repeats {
    fn none_at(offset: Offset) -> Self {
        Self { offset, messages: Tally::default() }
    }
}

impl FirstStart {
    /// Adds an offset from a `ListOffsets` response.
    pub(super) fn add_listed<'p>(&mut self, response: &Observation<'p>, field: &Fact<'p>, boundary: Boundary) {
        let offset = Offset::new(field.int());
        match boundary {
            Boundary::Latest if self.fetched.is_none() => {
                self.latest = Some(offset);
                self.responses.add(response, Some(field));
            }
            Boundary::Earliest => {
                self.log_start = offset.max(Offset::ZERO);
                if self.fetched.is_none() {
                    self.earliest.get_or_insert(offset);
                }
            }
            Boundary::Latest | Boundary::Other => {}
        }
    }
}

impl Position {
    /// The last group whose offset the consumer has looked up or committed.
    pub fn group(&self) -> Option<Symbol> {
        self.group
    }

    pub fn last_delivery(&self) -> Option<Delivery> {
        self.last_delivery
    }

    /// The responses with which it went back to one offset, without going back to another in between.
    pub fn refetches(&self) -> &Repeats {
        &self.refetches
    }

    /// Whether it has fetched from later offsets between its refetches.
    pub fn has_fetched_ahead(&self) -> bool {
        self.history.has_fetched_ahead()
    }

    /// The commits of its last committed offset for which later records had been delivered, since it was last busy with
    /// another partition.
    pub fn recommits(&self) -> &Repeats {
        &self.recommits
    }

    /// Whether it was still going back to the offset of its refetches when it last fetched anything.
    pub fn is_circling(&self, last_fetch: Time) -> bool {
        self.history.is_circling(last_fetch)
    }

    /// Adds the partition of a Fetch response. `end` is the offset after its last record for the application.
    pub(super) fn deliver<'p>(
        &mut self,
        response: &Observation<'p>,
        row: Row<'_, 'p>,
        asked: Option<Offset>,
        end: Option<Offset>,
    ) {
        let Some(first_returned) = first_offset_to_pass(row) else { return };
        let fetch_offset = asked.unwrap_or(first_returned);
        let end = end.unwrap_or(fetch_offset);
        self.is_caught_up = row.int(Field::HighWatermark) == Some(end.get());
        let delivery = Delivery { fetch_offset, end, time: response.time, connection: response.connection };
        let previous = self.last_delivery.replace(delivery);
        // Without a group, a new connection may be another run of a tool, which begins at the same offset.
        if !previous.is_some_and(|previous| previous.connection == response.connection || self.group.is_some()) {
            self.history.interrupt();
        }
        let served =
            Served { fetch_offset: fetch_offset.get(), first_offset: first_returned.get(), time: response.time };
        let step = self.history.add(served);
        // A reader without a group that gets to the end of the log may load the whole topic again on purpose.
        if step == FetchStep::Onward && self.is_caught_up && self.group.is_none() {
            self.history.expect_return_to(fetch_offset.get());
        }
        let return_offset = Offset::new(self.history.return_offset());
        if self.refetches.offset != return_offset {
            self.refetches = Repeats::none_at(return_offset);
        }
        if matches!(step, FetchStep::Repeat | FetchStep::Return) {
            self.refetches.messages.add(response, row.get(Field::Records));
        }
    }

    /// Adds an offset from an `OffsetFetch` response.
    pub(super) fn look_up<'p>(&mut self, response: &Observation<'p>, field: &Fact<'p>, group: Option<Symbol>) {
        let offset = Offset::new(field.int());
        self.last_lookup = Some(OffsetLookup { time: response.time, offset });
        // With another group, it is another consumer with the same client id, which gets the same records.
        if self.group.is_some() && self.group != group {
            self.last_delivery = None;
        }
        self.group = group;
        if !offset.is_valid() && self.first_start.is_none() {
            let responses = Tally::of(response, Some(field));
            self.first_start = Some(Box::new(FirstStart { group, responses, ..FirstStart::default() }));
        }
    }

    /// Whether a new commit shows progress, and that more may be left to do.
    pub(super) fn works_off_backlog(&self, now: Time, offset: Offset) -> bool {
        if self.last_commit.is_none_or(|previous| offset <= previous) {
            return false;
        }
        // Its records may come from a broker outside of the capture.
        let Some(delivery) = self.last_delivery else { return true };
        let has_unprocessed = offset < delivery.end && now - delivery.time >= PROCESSING_MARGIN;
        has_unprocessed || !self.is_caught_up
    }

    /// Adds an offset from a commit. The consumer is busy if it [works off a backlog](Self::works_off_backlog) anywhere.
    pub(super) fn commit<'p>(&mut self, request: &Observation<'p>, field: &Fact<'p>, is_busy: bool) {
        let offset = Offset::new(field.int());
        let previous = self.last_commit.replace(offset);
        self.group = request.top().name(Field::Group).or(self.group);
        let Some(delivery) = self.last_delivery else { return };
        let is_repeated = offset == self.recommits.offset;

        self.has_committed_all |= offset >= delivery.end;
        if self.has_committed_all {
            self.short_commits = None;
        } else if !is_repeated && self.is_one_short(offset, previous, delivery) {
            self.short_commits.get_or_insert_default().sample(request, Some(field));
        }

        // A slow consumer takes its partitions in turns.
        if !is_repeated || is_busy {
            self.recommits = Repeats::none_at(offset);
        }
        if offset < delivery.end {
            self.recommits.messages.add(request, Some(field));
        }
    }

    fn is_one_short(&self, offset: Offset, previous_commit: Option<Offset>, delivery: Delivery) -> bool {
        // With a backlog, a consumer may fetch one record ahead of its commits.
        if !self.is_caught_up || offset != delivery.end - 1 {
            return false;
        }
        // A checkpoint also falls just before a record that came alone.
        let came_alone = offset <= delivery.fetch_offset;
        let commits_each_record = previous_commit.is_some_and(|previous| offset - previous == 1);
        !came_alone || commits_each_record
    }
}
