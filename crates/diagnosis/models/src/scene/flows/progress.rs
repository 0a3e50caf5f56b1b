//! How far a reader has got in a partition, compared with what was written to it.

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_base::time::Time;

use super::inflow::Inflow;
use crate::model::{
    Committed, Concern, EDGE, GroupProtocol, Landmark, MAX_OVERTAKING, Models, Offset, Partition, Point,
    SessionReading, Tally, Tenure, Watched, length,
};
use crate::observation::{Instance, Place, Shape, Symbol};
use crate::scene::{Count, Description, Gap, Offsets, Reader};

/// A lag in a Fetch response says little once the log has grown for this long.
const OUTDATED: Duration = Duration::from_seconds(10);

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Progress<'a> {
    pub place: Place,
    pub reader: &'a Reader<'a>,
    /// The client that had the partition last.
    pub holder: Option<Instance>,
    /// When the holder gave it up, if its group went on. The capture doesn't have the next owner's assignment.
    pub handed_on: Option<Time>,
    /// The end of the log.
    pub end: Option<Offset>,
    /// The offset that the reader needs next.
    pub position: Option<Offset>,
    /// Offsets that it got, each once. `None` if no fetch is known to be its own.
    pub fetched: Option<u64>,
    /// The offsets from its group's commit to the end of the log.
    group_lag: Option<Measured<u64>>,
    /// The offsets from its position to the end of the log. `None` if its fetches fail.
    fetch_lag: Option<Measured<u64>>,
    pub stall: Option<Stall>,
    /// When the end of the log was last seen to move.
    pub grown: Option<Time>,
    /// Only its commits name the topic, and its consumers fetch a topic that is only known by id, which may be this one.
    pub may_be_fetched_by_id: bool,
    /// The end of the log may be the high watermark of a follower, which is behind that of the leader.
    may_read_follower: bool,
    /// The capture would show if its group had committed another offset.
    has_last_commit: bool,
    /// The proof that no commit or lookup was lost before its group's first offset.
    first_commit: Option<Watched>,
    /// The lags of its last commits count to an end of the log that may have been outdated by then.
    pub(super) has_outdated_lags: bool,
    /// Some of its offsets are transaction markers.
    is_transactional: bool,
    /// Members of its group outside of the capture may have had the partition for some of the time.
    may_have_other_holders: bool,
    /// Its group's first offset wasn't in the log, so the next commit has moved the group by an unknown number of offsets.
    has_commit_beyond_log: bool,
    /// Its positions and its committed offsets, in order of time.
    fetches: Vec<Point>,
    commits: Vec<Point>,
}

/// What a reader does with the offsets that were written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Stage {
    Fetched,
    Committed,
}

impl Stage {
    /// The word for the offsets from this stage to the end of the log.
    pub fn lag_name(self) -> &'static str {
        match self {
            Self::Fetched => "fetch lag",
            Self::Committed => "lag",
        }
    }
}

/// A stage stands still until the end of what the capture can show, although the stage before it has moved on.
#[derive(Debug, Clone, Copy)]
pub struct Stall {
    pub stage: Stage,
    pub since: Time,
    pub until: Time,
    /// Where the stage stands, if the capture shows it.
    pub offset: Option<Offset>,
    /// How many offsets are waiting.
    pub offsets: Option<u64>,
}

impl Stall {
    pub fn duration(self) -> Duration {
        self.until - self.since
    }
}

impl<'a> Progress<'a> {
    /// Leaves out `stall` and the lags, which are derived from the result.
    pub(super) fn new(description: &Description<'_>, inflow: &Inflow<'a>, reader: &'a Reader<'a>) -> Self {
        let mut fetches: Vec<Point> = reader.fetches.readings().flat_map(|reading| reading.track.points()).collect();
        fetches.sort_by_key(|point| point.time);
        let last_position = last_answered(reader).and_then(|session| session.reading.next_offset());
        let handed_on = match reader.tenure {
            Some(tenure) if tenure.is_assigned() => end_of_tenure(description.models, tenure),
            _ => last_use_before_assignment(description.models, reader),
        };
        Self {
            place: inflow.place,
            handed_on,
            reader,
            holder: reader.holder.or(reader.committers().first().map(|committer| committer.peers.instance)),
            end: inflow.partition.and_then(Partition::end),
            position: reader.stuck_at.or(last_position),
            fetched: fetched_offsets(reader),
            group_lag: None,
            fetch_lag: None,
            stall: None,
            grown: inflow.partition.and_then(|partition| partition.ends.moved),
            may_be_fetched_by_id: false,
            may_read_follower: may_read_follower(description, inflow, reader),
            has_last_commit: reader
                .group
                .is_some_and(|group| description.models.partitions.has_last_commit(group, inflow.place)),
            first_commit: watched_until_first_commit(description.models, reader),
            has_outdated_lags: has_outdated_lags(description.models, inflow, reader),
            is_transactional: inflow.partition.is_some_and(Partition::is_transactional),
            may_have_other_holders: handed_on.is_some() || is_taken_over(description.models, reader),
            has_commit_beyond_log: has_commit_beyond_log(inflow, reader),
            fetches,
            commits: reader.committed.map_or_default(|committed| commit_points(committed, inflow.partition)),
        }
    }

    /// Computes the lags at the end of the capture, once the stall is known.
    pub(super) fn add_lags(&mut self, models: &Models, inflow: &Inflow<'_>) {
        self.group_lag = self.reader.lag;
        if self.may_read_follower {
            self.group_lag = self.group_lag.and_then(Measured::minimum).map(Measured::at_least);
        }
        if !self.has_last_fetch(models) {
            return;
        }
        self.fetch_lag = self.final_fetch_lag(inflow).map(|lag| {
            // The fetch lag is that in its last response, and the log may have grown since.
            let unfetched = self.position.zip(self.end).map_or(0, |(position, end)| length(&(position..end)));
            match inflow.final_end {
                Some(watched) if !self.may_read_follower && unfetched <= lag => watched.exact(lag),
                _ => Measured::at_least(lag),
            }
        });
    }

    /// Whether the capture has lost no fetch that could have moved it on from its last position.
    fn has_last_fetch(&self, models: &Models) -> bool {
        let Some(last) = self.fetches.last().copied().or(self.start()) else { return true };
        let is_watched = |concern| models.watched_after(concern, last.time).is_some();
        let Some(latest) = self.latest() else { return true };
        // After a rebalance, all fetches of the next holder may be among the lost ones.
        let successor = self.holder.filter(|holder| *holder != latest.peers.instance);
        is_watched(Concern::Fetches(latest.connection))
            && successor.is_none_or(|holder| is_watched(Concern::Records(holder)))
    }

    /// The one of its two lags that [`Progress::lag_stage`] chooses. Text for people takes [`Progress::lag_at`].
    pub fn lag(&self) -> Option<Measured<u64>> {
        self.lag_at(self.lag_stage())
    }

    /// The offsets from its group's commit, or from its position, to the end of the log.
    pub fn lag_at(&self, stage: Stage) -> Option<Measured<u64>> {
        match stage {
            Stage::Fetched => self.fetch_lag,
            Stage::Committed => self.group_lag,
        }
    }

    /// The stage that says most about how far it is: its commits or, if the capture has none, its fetches.
    pub fn lag_stage(&self) -> Stage {
        let only_fetches = self.reader.fetched.is_some() && self.reader.committers().is_empty();
        if only_fetches || self.group_lag.is_none() { Stage::Fetched } else { Stage::Committed }
    }

    /// Where the fetch lag counts from. A consumer that reads ahead and keeps going back is where it returns to.
    fn lasting_position(&self) -> Option<Offset> {
        let circled = self.latest().and_then(|session| session.reading.history.position_in_circle(session.polled));
        let committed = self.reader.committed.map(|committed| committed.offset);
        match circled.map(Offset::new) {
            Some(offset) if committed <= Some(offset) => Some(offset),
            _ => self.position,
        }
    }

    fn final_fetch_lag(&self, inflow: &Inflow<'_>) -> Option<u64> {
        // Its last position says nothing about the member that has the partition now, or about a group that starts over.
        let is_past = self.handed_on.is_some() || self.reader.committed.is_some_and(|committed| committed.is_deleted);
        if is_past || self.reader.is_topic_gone || self.latest()?.reading.is_failing {
            return None;
        }
        if let Some(Stall { stage: Stage::Fetched, offsets: Some(waiting), .. }) = self.stall {
            return Some(waiting);
        }
        if self.reader.fetches.readings().any(|reading| reading.lacks_records) {
            return None;
        }
        let Some(last_fetch) = self.fetches.last() else { return self.reader.backlog };
        // The consumer may have gone back since its last response, or not have got past it.
        let lag_then = match last_fetch.lag() {
            Some(lag) => length(&(self.lasting_position()?..last_fetch.offset + lag)),
            None => self.reader.backlog?,
        };
        if self.grown.is_none_or(|grown| grown - last_fetch.time < OUTDATED) {
            return Some(lag_then);
        }
        // A reader that had reached the end may have finished, or have a successor.
        if lag_then == 0 {
            return None;
        }
        inflow.partition?.lag(self.lasting_position()?).map(i64::unsigned_abs)
    }

    pub fn topic(&self) -> Symbol {
        let (topic, _) = self.place;
        topic
    }

    /// The number of the partition in its topic.
    pub fn number(&self) -> i64 {
        let (_, number) = self.place;
        number
    }

    /// The offsets that it got, without transaction markers and the aborted records that it had to drop.
    pub fn fetched_records(&self) -> Option<u64> {
        if self.is_transactional { self.reader.fetched } else { self.fetched }
    }

    pub(super) fn total_fetched(&self) -> Option<Count<Offsets>> {
        let has_unseen_step = self.reader.committed.is_some_and(|committed| committed.has_unseen_step);
        let has_all = !self.has_advanced_before_fetching() && !self.may_have_other_holders && !has_unseen_step;
        Count::new(self.fetched?, if has_all { self.reader.watched } else { None })
    }

    /// Commits that advance before the first captured fetch are of records that the capture doesn't have.
    fn has_advanced_before_fetching(&self) -> bool {
        let Some(start) = self.start() else { return false };
        let mut earlier = self.commits.iter().filter(|commit| commit.time < start.time);
        earlier.next().zip(earlier.next_back()).is_some_and(|(first, last)| last.offset > first.offset)
    }

    /// The first commit in a capture only shows where the group is. How far it moved the group is known if the capture has the
    /// lookup of the previous offset, or all that the group has fetched before. Any other first fetch may be ahead of that
    /// offset.
    pub fn total_committed(&self) -> Option<Count<Offsets>> {
        let committed = self.reader.committed?;
        let is_from_start =
            self.reader.began.is_some() || self.start().is_some_and(|start| start.offset == Offset::ZERO);
        let has_beginning = committed.initial_lookup().is_some() || is_from_start && self.reader.gap.is_none();
        let has_end = self.has_last_commit || self.group_lag.is_some_and(|lag| lag.is_exact() && lag.value == 0);
        let has_all_steps = !committed.has_unseen_step && !self.may_have_other_holders && !self.has_commit_beyond_log;
        let is_exact = has_beginning && has_end && has_all_steps;
        Count::new(self.reader.committed_offsets?, if is_exact { self.first_commit } else { None })
    }

    /// Whether its group's offset has moved on.
    pub fn has_committed(&self) -> bool {
        self.reader.committed_offsets > Some(0)
    }

    /// Whether its commits advance without a captured fetch, so that another broker must serve it.
    pub(super) fn is_fetched_elsewhere(&self) -> bool {
        self.fetched.is_none() && self.has_committed()
    }

    pub fn points(&self, stage: Stage) -> &[Point] {
        match stage {
            Stage::Fetched => &self.fetches,
            Stage::Committed => &self.commits,
        }
    }

    /// The first message of a stage, and the messages in which its lag had doubled.
    pub fn messages(&self, stage: Stage) -> Tally {
        match stage {
            Stage::Fetched => {
                let mut responses = Tally::default();
                for reading in self.reader.fetches.readings() {
                    responses.append(&reading.watermarks);
                }
                responses
            }
            Stage::Committed => self.reader.committed.map_or_default(|committed| committed.requests.clone()),
        }
    }

    /// The first offset that it asked for or got, and when.
    pub fn start(&self) -> Option<Point> {
        self.reader.fetches.start().map(|start| Point::new(start.message.time, start.offset, None))
    }

    /// The connection on which it was last answered.
    pub fn latest(&self) -> Option<&'a SessionReading<'a>> {
        last_answered(self.reader)
    }

    /// Whether an open transaction hid records from it in its last response. Its fetch lag leaves those out.
    pub fn is_blocked(&self) -> bool {
        self.latest().is_some_and(|session| session.reading.is_blocked)
    }

    /// Whether it went on asking for the partition into the second half of a period, and got neither records nor an error.
    pub fn is_asked_for_in_vain(&self, since: Time, duration: Duration) -> Option<bool> {
        let SessionReading { reading, has_gap, polled, .. } = self.latest()?;
        if *has_gap || reading.lacks_records {
            return None;
        }
        let fetches = &self.reader.fetches;
        if fetches.sessions.iter().any(|session| session.last_cut_off > Some(since)) {
            return None;
        }
        let has_records = fetches.last_records() > Some(since);
        Some(*polled >= since + duration / 2 && !has_records && !reading.is_blocked && !reading.was_sent_away)
    }

    /// The first batch from an offset on that differs from those before it.
    pub fn landmark(&self, offset: Offset) -> Option<&'a Landmark> {
        self.landmarks().filter(|landmark| landmark.offsets.end > offset).min_by_key(|landmark| landmark.offsets.start)
    }

    pub fn landmarks(&self) -> impl Iterator<Item = &'a Landmark> {
        self.reader.fetches.readings().flat_map(|reading| &reading.landmarks.latest)
    }

    /// The shape of the first batch in its last response.
    pub fn head(&self) -> Option<Shape> {
        let shape = self.latest()?.reading.landmarks.head;
        shape.has_traits().then_some(shape)
    }
}

fn last_answered<'a>(reader: &'a Reader<'a>) -> Option<&'a SessionReading<'a>> {
    reader.fetches.sessions.iter().max_by_key(|session| match session.reading.track.last() {
        Some(last) => Some(last.time),
        None => session.reading.start.map(|start| start.message.time),
    })
}

fn fetched_offsets(reader: &Reader<'_>) -> Option<u64> {
    if reader.fetches.sessions.is_empty() {
        return None;
    }
    let covered = reader.fetches.covered();
    if reader.gap == Some(Gap::Missing) {
        // Its position has moved past the responses that are missing.
        return Some(length(&covered.span()?));
    }
    Some(covered.len())
}

/// The offsets of a group over time. A topic that is fetched by id and committed by name had no known end at the time of the
/// commits, so their lags are added here.
fn commit_points(committed: &Committed, partition: Option<&Partition>) -> Vec<Point> {
    let mut points: Vec<Point> = committed.track.points().collect();
    if points.iter().all(|point| point.lag().is_none())
        && let Some(partition) = partition
        && let Some(first_commit) = committed.requests.first()
    {
        for point in points.iter_mut().filter(|point| point.time >= first_commit) {
            *point = Point::new(point.time, point.offset, partition.ends.offset_at(point.time));
        }
    }
    points
}

fn watched_until_first_commit(models: &Models, reader: &Reader<'_>) -> Option<Watched> {
    models.watched(Concern::Commits(reader.group?), (Time::MIN, reader.committed?.first?.message.time))
}

/// Finds [`Progress::has_outdated_lags`].
fn has_outdated_lags(models: &Models, inflow: &Inflow<'_>, reader: &Reader<'_>) -> bool {
    let Some((partition, last_commit)) = inflow.partition.zip(reader.committed.and_then(Committed::last_seen)) else {
        return false;
    };
    let has_end = partition.end().is_some();
    has_end && last_commit - partition.reported.time > EDGE && models.partitions.final_end(inflow.place).is_none()
}

/// Whether the log was seen to end below a group's first offset after that, and a commit has then moved the group back. The
/// offset may be that of a deleted topic which the capture doesn't show.
fn has_commit_beyond_log(inflow: &Inflow<'_>, reader: &Reader<'_>) -> bool {
    let Some(first) = reader.committed.and_then(|committed| committed.first) else { return false };
    let Some(partition) = inflow.partition else { return false };
    let has_gone_back = reader.committers().iter().any(|committer| committer.retreats > 0);
    has_gone_back && partition.ends.points().any(|end| end.time > first.message.time && end.offset < first.offset)
}

/// Consumers with a rack can fetch from a follower (KIP-392). Producers and followers always show the leader's log.
fn may_read_follower(description: &Description<'_>, inflow: &Inflow<'_>, reader: &Reader<'_>) -> bool {
    let is_leader_seen =
        inflow.partition.is_some_and(|partition| partition.carried.produced || partition.carried.replicated);
    let mut clients = reader.shares.keys().filter_map(|instance| description.clients.get(instance));
    !is_leader_seen && clients.any(|client| client.setting("client.rack").is_some())
}

/// Whether the reader took over the partition from someone in the middle of the capture.
fn is_taken_over(models: &Models, reader: &Reader<'_>) -> bool {
    let Some((start, _)) = models.coverage.selected.times else { return false };
    let lookup = reader.committed.and_then(Committed::initial_lookup);
    lookup.is_some_and(|lookup| lookup.offset > Offset::ZERO && lookup.message.time - start > EDGE)
}

/// When a member last used a partition that it had before the capture, if a later assignment doesn't have that.
fn last_use_before_assignment(models: &Models, reader: &Reader<'_>) -> Option<Time> {
    let (_, capture_end) = models.coverage.selected.times?;
    // The other protocols assign tasks, or share partitions.
    if !matches!(models.groups.get(reader.group?)?.protocol, GroupProtocol::Classic | GroupProtocol::Consumer) {
        return None;
    }
    let assigned = models.clients.instances.get(&reader.holder?)?.last_assignment?;
    let last_fetch = reader.fetches.sessions.iter().map(|session| session.polled).max()?;
    let last_use = last_fetch.max(reader.committed.and_then(Committed::last_seen).unwrap_or(last_fetch));
    (last_use <= assigned + MAX_OVERTAKING && capture_end - assigned > EDGE).then_some(last_use.min(assigned))
}

/// When the last holder gave up the partition, if its group went on.
fn end_of_tenure(models: &Models, tenure: &Tenure) -> Option<Time> {
    let (_, capture_end) = models.coverage.selected.times?;
    let until = tenure.until.filter(|until| capture_end - until.time > EDGE)?;
    let holder = models.clients.instances.get(&tenure.instance);
    let has_new_assignment = holder.is_some_and(|holder| holder.last_assignment >= Some(until.time));
    let rebalance = models.groups.last_rebalance(tenure.group);
    let has_unseen_members = rebalance.is_some_and(|rebalance| rebalance.size > Some(rebalance.joined));
    (has_new_assignment || has_unseen_members).then_some(until.time)
}
