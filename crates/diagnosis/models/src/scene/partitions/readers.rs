//! What one reader has fetched and committed in a partition, where it began, and where it stands at the end.

use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_protocol::protocol::ApiKey;

use super::attribution::{Attributed, Audience};
use super::fetches::Fetches;
use super::gaps::Gap;
use super::shares::{Share, Shares};
use crate::model::{
    Committed, Committer, FetchStart, MAX_REPLICATION, Models, Offset, Partition, SessionReading, Tenure, Watched,
    length,
};
use crate::observation::{Instance, Place, Symbol};
use crate::scene::{Again, Ordered};

/// A margin for the time between a consumer's lookup of its offsets and its first fetch.
const MAX_STARTUP: Duration = Duration::from_seconds(5);

/// A group, or a client whose group isn't known.
#[derive(Debug, Default)]
pub struct Reader<'m> {
    pub group: Option<Symbol>,
    pub shares: Ordered<Instance, Share>,
    /// The number of distinct records. `None` if the capture has no fetch of this reader.
    pub fetched: Option<u64>,
    /// The number of further records, which `read_committed` hides from the application.
    pub aborted: u64,
    /// Offsets that it has committed past without fetching them. `None` if the capture may have missed fetches,
    /// or if only [holes](Reader::has_holes) may hide some.
    pub skipped: Option<u64>,
    pub committed: Option<&'m Committed>,
    /// Offsets that its commits in the capture have moved past, each once. They count from the offset that the group had
    /// looked up, or else from where it began to fetch. `None` without a commit.
    pub committed_offsets: Option<u64>,
    /// The topic [is gone](Models::is_gone), so the reader has no lag and can't stand still in it.
    pub is_topic_gone: bool,
    /// The offset to which it keeps going back until its last fetch, and which it hasn't committed past. What it fetches
    /// after that offset is no progress, although it may have advanced before it got there.
    pub stuck_at: Option<Offset>,
    /// The high watermark at which it waits with all that it can get, although later records were acknowledged.
    pub held_at: Option<Offset>,
    /// Available offsets after its committed one.
    pub lag: Option<Measured<u64>>,
    /// Offsets that it could have fetched with its last response, counted from [`Reader::stuck_at`] if there is one.
    pub backlog: Option<u64>,
    /// Where it began, if the capture shows that.
    pub began: Option<Beginning>,
    /// Why the counts are lower bounds.
    pub gap: Option<Gap>,
    /// The proof that they aren't: there is no gap.
    pub watched: Option<Watched>,
    /// The client that had the partition last.
    pub holder: Option<Instance>,
    /// The last period in which a member of its group had the partition.
    pub(crate) tenure: Option<&'m Tenure>,
    /// Its records have too many holes to be counted exactly.
    pub(crate) is_approximate: bool,
    pub(crate) fetches: Fetches<'m>,
}

#[derive(Debug, Clone, Copy)]
pub struct Beginning {
    /// The client that fetched first. Later members go on from its commits.
    pub client: Instance,
    pub origin: Origin,
    /// The number of offsets that the log had before the first fetched one.
    pub earlier_offsets: u64,
}

/// How a reader got its first offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    Committed,
    /// Its group had no offset.
    Reset,
}

impl<'m> Reader<'m> {
    pub(super) fn new(models: &Models, place: Place, own: Attributed<'m>, audience: &Audience) -> Self {
        let partition = models.partitions.get(place);
        let watched = own.fetches.watched(models);
        let has_lost_fetches = watched.is_none() && !own.fetches.sessions.is_empty();
        let gap = if has_lost_fetches { Some(Gap::Missing) } else { Gap::find(models, partition, &own, audience) };
        let mut shares = Shares::count(models, &own, audience);
        if gap.is_none() {
            shares.count_jumps(&own.fetches, audience);
        }
        let latest = own.fetches.last_served();
        let (topic, _) = place;
        let is_topic_gone = models.is_gone(topic);
        let ongoing = if is_topic_gone { None } else { latest };
        let stuck_at = ongoing.and_then(|latest| circled_offset(models, latest, own.committed));
        let backlog = ongoing.and_then(|latest| backlog(latest, stuck_at));
        let held_at = match (partition, ongoing) {
            (Some(partition), Some(latest)) if backlog == Some(0) => unmoving_watermark(partition, latest),
            _ => None,
        };
        let mut reader = Self {
            group: own.group,
            shares: shares.by_client,
            fetched: latest.is_some().then_some(shares.records.len()),
            aborted: shares.aborted.len(),
            is_approximate: shares.records.is_approximate(),
            committed: own.committed,
            is_topic_gone,
            stuck_at,
            held_at,
            backlog,
            gap,
            watched: if gap.is_none() { watched } else { None },
            holder: own.last_tenure.map(|tenure| tenure.instance).or(latest.map(|session| session.peers.instance)),
            tenure: own.last_tenure,
            fetches: own.fetches,
            ..Self::default()
        };
        reader.began = reader.find_beginning(models, place);
        reader.lag = reader.count_lag(models, place);
        reader.committed_offsets = reader.count_committed();
        reader.skipped = reader.count_skipped(partition, audience);
        reader
    }

    pub fn again(&self) -> Again {
        self.shares.values().fold(Again::default(), |sum, share| sum.plus(share.again))
    }

    /// Whether it got a later offset than it had asked for. The wire doesn't show whether the log has records in between.
    pub fn has_holes(&self) -> bool {
        self.fetches.readings().any(|reading| reading.has_holes)
    }

    pub fn committers(&self) -> &'m [Committer] {
        self.committed.map_or(&[], |committed| &committed.committers)
    }

    /// The offsets that the group's first commit has moved past. The model only knows the steps between two offsets of a
    /// group, so this one counts from the first fetch. `None` without a commit.
    pub(super) fn first_step(&self) -> Option<Range<Offset>> {
        let committed = self.committed.filter(|committed| committed.has_commits())?;
        let first = committed.first?;
        // A stuck consumer only seems to have advanced: a response may begin with records before the offset that was asked
        // for, and its request may be missing.
        let may_have_advanced = committed.initial_lookup().is_none() && self.stuck_at != Some(first.offset);
        let from = match self.fetches.start() {
            Some(start) if may_have_advanced && start.message.message < first.message.message => start.offset,
            _ => first.offset,
        };
        Some(from.min(first.offset)..first.offset)
    }

    fn count_committed(&self) -> Option<u64> {
        let passed = &self.committed?.passed;
        Some(passed.len().saturating_add(passed.missing(self.first_step()?)))
    }

    fn count_lag(&self, models: &Models, place: Place) -> Option<Measured<u64>> {
        if self.is_topic_gone {
            return None;
        }
        let committed = self.committed?;
        let lag = models.partitions.lag(self.group?, place)?;
        Some(match self.held_at {
            Some(watermark) => Measured { value: length(&(committed.offset..watermark)), ..lag },
            None => lag,
        })
    }

    fn count_skipped(&self, partition: Option<&Partition>, audience: &Audience) -> Option<u64> {
        if self.gap.is_some() {
            return None;
        }
        let committed = self.committed?;
        // Earlier offsets may have been fetched before the capture began, unless the consumer has only just looked them up.
        let asked = self.fetches.start()?.offset;
        let start = self.fetches.resumed_at(committed).map_or(asked, |offset| offset.min(asked));
        let end = partition.and_then(Partition::end).unwrap_or(Offset::MAX);
        let covered = self.fetches.covered();
        let skipped = committed.passed.within(start..end).map(|range| covered.missing(range)).sum();

        // A committer without fetches must be a tool. A member, or a client with a second id, may have fetched the offsets.
        let may_have_other_fetches = committed.committers.iter().any(|committer| {
            !self.shares.contains_key(&committer.peers.instance) && (committer.is_member || audience.has_strangers)
        });
        let is_uncertain =
            if skipped == 0 { self.has_holes() } else { may_have_other_fetches || covered.has_forgotten() };
        (!is_uncertain).then_some(skipped)
    }

    fn find_beginning(&self, models: &Models, place: Place) -> Option<Beginning> {
        let session = self.fetches.first_to_ask()?;
        let start = session.reading.start?;
        let origin = if self.follows_reset(models, session.peers.instance, place, start) {
            Origin::Reset
        } else if self.fetches.resumed_at(self.committed?) == Some(start.offset) {
            Origin::Committed
        } else {
            return None;
        };
        let earlier_offsets = u64::try_from(start.offset - session.reading.log_start?).ok()?;
        Some(Beginning { client: session.peers.instance, origin, earlier_offsets })
    }

    /// Whether this is the first fetch of a client after it has learned that its group has no offset.
    fn follows_reset(&self, models: &Models, client: Instance, place: Place, fetch: FetchStart) -> bool {
        let position = models.partitions.positions.get(client, place);
        let Some(reset) = position.and_then(|position| position.first_start.as_ref()) else { return false };
        // Another group may have the same client id.
        if reset.group.zip(self.group).is_some_and(|(looked_up, own)| looked_up != own) {
            return false;
        }
        // The group may have lost its offsets later.
        let Some(lookup) = reset.responses.first().filter(|lookup| *lookup <= fetch.message.time) else { return false };
        if [reset.earliest, reset.latest].contains(&Some(fetch.offset)) {
            return true;
        }
        // The partition may have been read at another broker before it came to this one.
        let is_prompt = fetch.message.time - lookup <= MAX_STARTUP;
        is_prompt && !models.partitions.get(place).is_some_and(Partition::has_moved)
    }
}

/// Finds [`Reader::stuck_at`].
fn circled_offset(models: &Models, latest: &SessionReading<'_>, committed: Option<&Committed>) -> Option<Offset> {
    let client = latest.peers.instance;
    let position = models.partitions.positions.get(client, latest.place)?;
    let last_fetch = models.clients.instances.get(&client)?.calls(ApiKey::FETCH)?.last.time;
    let offset = position.refetches().offset;
    let is_passed = committed.is_some_and(|committed| committed.offset > offset);
    // Another consumer may have the same client id.
    let is_own = latest.reading.covered.span()?.contains(&offset);
    (position.is_circling(last_fetch) && is_own && !is_passed).then_some(offset)
}

fn backlog(latest: &SessionReading<'_>, stuck_at: Option<Offset>) -> Option<u64> {
    match stuck_at {
        Some(offset) => Some(length(&(offset..latest.reading.end?))),
        None => latest.reading.backlog(),
    }
}

/// Finds [`Reader::held_at`]. A fetch session leaves out a partition whose high watermark hasn't moved, so only the reader's
/// polling shows that.
fn unmoving_watermark(partition: &Partition, latest: &SessionReading<'_>) -> Option<Offset> {
    if latest.has_gap || latest.reading.is_blocked || latest.reading.was_sent_away {
        return None;
    }
    let watermark = latest.reading.end?;
    let first_write_above = partition.ends.points().find(|end| end.offset > watermark)?.time;
    let last_write = partition.ends.moved?;
    let has_waited = latest.polled - first_write_above >= MAX_REPLICATION;
    // A fetch that waits is answered within half a second by default.
    let is_still_polling = last_write - latest.polled < MAX_REPLICATION;
    (has_waited && is_still_polling && partition.high_watermark <= Some(watermark)).then_some(watermark)
}
