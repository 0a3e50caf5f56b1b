//! The lag and the fetch lag of a reader in words. Tables and sections take it from the same [`Progress`], so they agree.

use kafkascope_base::measured::Measured;
use kafkascope_base::units::amount;
use kafkascope_models::observation::{Instance, Place};
use kafkascope_models::scene::{Flow, NOTABLE, Outflow, Progress, Stage, TotalLag, Trend, needs_fetch_lag};
use kafkascope_protocol::protocol::ApiKey;
use serde_json::{Value, json};

use super::facts::Facts;
use super::values::milliseconds;
use crate::wording::{listed, number};

/// A smaller change of a lag may be one batch.
const MIN_CHANGE: u64 = 10;
/// Offsets without records are mentioned if they are more than one in so many.
const SPARSE_ONE_IN: u64 = 10;
const MAX_NUMBERS: usize = 4;

/// `lag 3`, `fetch lag 0`, or both.
pub(super) fn clauses(partitions: &[&Progress<'_>]) -> Vec<String> {
    let clause = |stage: Stage| Some(format!("{} {}", stage.lag_name(), text(partitions, stage, true)?));
    [Stage::Committed, Stage::Fetched].into_iter().filter_map(clause).collect()
}

/// `3`, `at least 3`, `at most 3`, or `3 in 1 partition and unknown in 2`. `None` if it isn't known in any, or adds nothing. Unless the
/// partitions `are_all` of a reader's, it may be unknown in more.
pub(super) fn text(partitions: &[&Progress<'_>], stage: Stage, are_all: bool) -> Option<String> {
    if stage == Stage::Fetched && !needs_fetch_lag(partitions) {
        return None;
    }
    let known: Vec<_> = partitions.iter().copied().filter(|progress| progress.lag_at(stage).is_some()).collect();
    let figure = match TotalLag::of(&known, |_| stage) {
        TotalLag { offsets: Some(total), .. } => total.map(number).to_string(),
        TotalLag { was_zero: true, .. } => "0 when last seen".to_owned(),
        _ => return None,
    };
    let bound = if are_all { "" } else { "at least " };
    let text = match partitions.len() - known.len() {
        0 => figure,
        unknown => format!("{figure} in {} and unknown in {bound}{unknown}", amount(known.len() as u64, "partition")),
    };
    let is_blocked = stage == Stage::Fetched && known.iter().any(|progress| progress.is_blocked());
    Some(if is_blocked { format!("{text}, without the records behind an open transaction") } else { text })
}

/// The steady change of the lag in a reader's fetches or else, as with a consumer that prefetches, after its commits.
fn trend(partitions: &[&Progress<'_>]) -> Option<(Stage, Trend)> {
    let last_growth = partitions.iter().filter_map(|progress| progress.grown).max();
    for stage in [Stage::Fetched, Stage::Committed] {
        let Some(trend) = Trend::of(partitions, stage) else { continue };
        let end = trend.start + trend.duration;
        // If the log has gone on growing for long, the trend says little about the lag at the end.
        let is_outdated = last_growth.is_some_and(|time| time - end >= NOTABLE.max(trend.duration / 2));
        if trend.duration >= NOTABLE && trend.growth().unsigned_abs() >= MIN_CHANGE && !is_outdated {
            return Some((stage, trend));
        }
    }
    None
}

/// What JSON has under the key of a lag.
pub(super) fn offsets(lag: Option<Measured<u64>>) -> Option<u64> {
    Some(lag?.value)
}

/// What JSON has under that key with `_bound`: `at least`, `at most` or null.
pub(super) fn bound(lag: Option<Measured<u64>>) -> Option<&'static str> {
    lag?.bound.words()
}

pub(super) fn trend_json(partitions: &[&Progress<'_>]) -> Option<Value> {
    let (stage, Trend { from, to, duration, .. }) = trend(partitions)?;
    Some(json!({ "stage": stage_name(stage), "from": from, "to": to, "duration_ms": milliseconds(duration) }))
}

pub(super) fn stall_json(progress: &Progress<'_>) -> Option<Value> {
    let stall = progress.stall?;
    Some(json!({ "stage": stage_name(stall.stage), "duration_ms": milliseconds(stall.duration()) }))
}

fn stage_name(stage: Stage) -> &'static str {
    match stage {
        Stage::Fetched => "fetched",
        Stage::Committed => "committed",
    }
}

/// Whether a stage stands still or goes in circles, or the lag changes steadily.
pub(super) fn is_uneven(partitions: &[&Progress<'_>]) -> bool {
    standstill(partitions).is_some() || trend(partitions).is_some()
}

/// The one thing that matters most about a reader of a topic.
pub(super) fn remark(facts: &Facts<'_>, flow: &Flow<'_>, reader: &Outflow<'_>) -> Option<String> {
    let partitions = Vec::from_iter(&reader.partitions);
    if reader.may_be_fetched_by_id() {
        return Some("may be listed by id too".to_owned());
    }
    standstill(&partitions)
        .or_else(|| empty_log(&partitions))
        .or_else(|| gets_nothing(facts, reader).then(|| without_records(&partitions)))
        .or_else(|| change(facts, &partitions))
        .or_else(|| unread(flow, reader))
        .or_else(|| records_and_offsets(&partitions))
        .or_else(|| never_commits(facts, reader).then(|| "no commit captured".to_owned()))
}

/// The one thing that matters most about a reader of a single partition.
pub(super) fn remark_of_partition(facts: &Facts<'_>, progress: &Progress<'_>) -> Option<String> {
    let partitions = [progress];
    standstill(&partitions)
        .or_else(|| empty_log(&partitions))
        .or_else(|| change(facts, &partitions))
        .or_else(|| records_and_offsets(&partitions))
}

/// `partition 1`, `partitions 1, 4 and 2 more`.
fn numbered(places: &[Place]) -> String {
    let noun = if places.len() == 1 { "partition" } else { "partitions" };
    format!("{noun} {}", listed(places.iter().map(|(_, number)| number.to_string()), MAX_NUMBERS))
}

fn standstill(partitions: &[&Progress<'_>]) -> Option<String> {
    for progress in partitions {
        if let Some(offset) = progress.reader.stuck_at {
            let which =
                if partitions.len() > 1 { format!(" of {}", numbered(&[progress.place])) } else { String::new() };
            return Some(format!("keeps fetching from offset {offset}{which}"));
        }
    }
    stall(partitions, Stage::Fetched).or_else(|| stall(partitions, Stage::Committed))
}

/// `partition 1 not fetched for at least 20 s`, or `nothing committed for at least 20 s`.
fn stall(partitions: &[&Progress<'_>], stage: Stage) -> Option<String> {
    let mut places = Vec::new();
    let mut durations = Vec::new();
    for progress in partitions {
        if let Some(stall) = progress.stall
            && stall.stage == stage
            && stall.duration() >= NOTABLE
        {
            places.push(progress.place);
            durations.push(stall.duration());
        }
    }
    let shortest = durations.into_iter().min()?;
    let which = if places.len() < partitions.len() { numbered(&places) + " not" } else { "nothing".to_owned() };
    Some(format!("{which} {} for at least {shortest}", stage_name(stage)))
}

fn change(facts: &Facts<'_>, partitions: &[&Progress<'_>]) -> Option<String> {
    let (stage, trend) = trend(partitions)?;
    let verb = if trend.growth() > 0 { "grew" } else { "shrank" };
    let lag = stage.lag_name();
    // The figures of a trend are of a period that only the trend defines.
    if facts.is_brief() {
        return Some(format!("{lag} {verb}"));
    }
    let followed =
        partitions.iter().filter(|progress| progress.points(stage).iter().any(|point| point.lag().is_some()));
    // The lag beside it may be that of more partitions.
    Some(match followed.count() {
        count if count < partitions.len() => format!("{lag} {verb} in {}", amount(count as u64, "partition")),
        _ => format!("{lag} {verb} by {} in {}", number(trend.growth().unsigned_abs()), trend.duration),
    })
}

/// Says so if all records of all partitions were deleted.
fn empty_log(partitions: &[&Progress<'_>]) -> Option<String> {
    let mut deleted = 0_u64;
    for progress in partitions {
        let start =
            progress.latest()?.reading.log_start.filter(|start| start.get() > 0 && Some(*start) == progress.end)?;
        deleted = deleted.saturating_add(start.get().unsigned_abs());
    }
    (deleted > 0).then(|| format!("the log is empty: its {} are deleted", amount(deleted, "offset")))
}

/// Whether all clients of a reader fetch, and the capture shows that none of them gets a record.
pub(super) fn gets_nothing(facts: &Facts<'_>, reader: &Outflow<'_>) -> bool {
    let mut clients = reader.clients.iter().filter_map(|instance| facts.description.clients.get(instance)).peekable();
    clients.peek().is_some()
        && clients.all(|client| {
            client.fetched == Some(0)
                && client.advance == 0
                && client.activity.has_called(ApiKey::FETCH)
                && facts.models.coverage.has_contents(client.instance)
        })
}

fn without_records(partitions: &[&Progress<'_>]) -> String {
    let has_aborted = partitions.iter().any(|progress| progress.reader.aborted > 0);
    if has_aborted { "gets only aborted records" } else { "gets no records" }.to_owned()
}

/// Names the partitions of a topic that get records, but have no reader.
fn unread(flow: &Flow<'_>, reader: &Outflow<'_>) -> Option<String> {
    if reader.fetched().is_none() || !flow.has_all_readers {
        return None;
    }
    let unread = flow.partitions.iter().filter(|inflow| {
        inflow.account.is_unread() && inflow.account.blind.is_none() && inflow.account.readers.is_empty()
    });
    let places: Vec<Place> = unread.map(|inflow| inflow.place).collect();
    (!places.is_empty()).then(|| format!("{} not fetched", numbered(&places)))
}

/// Says why the records that the reader's application gets differ from the offsets.
fn records_and_offsets(partitions: &[&Progress<'_>]) -> Option<String> {
    if partitions.iter().any(|progress| progress.reader.has_holes()) {
        sparse(partitions).or_else(|| mishap(partitions))
    } else {
        mishap(partitions).or_else(|| sparse(partitions))
    }
}

fn mishap(partitions: &[&Progress<'_>]) -> Option<String> {
    let sum =
        |part: fn(&Progress<'_>) -> u64| partitions.iter().map(|progress| part(progress)).fold(0, u64::saturating_add);
    // The row may name a member to which these records are new.
    let has_other_members = sum(|progress| progress.reader.again().of_others) > 0;
    let repeated = if has_other_members { "refetched by the group" } else { "fetched again" };
    let counts = [
        (sum(|progress| progress.reader.skipped.unwrap_or(0)), "offset", "committed without a fetch"),
        (sum(|progress| progress.reader.again().total()), "record", repeated),
        (sum(|progress| progress.reader.aborted), "record", "in aborted transactions"),
    ];
    let (count, noun, what) = counts.into_iter().find(|(count, ..)| *count > 0)?;
    Some(format!("{} {what}", amount(count, noun)))
}

/// Without this, a reader of a compacted or transactional topic would seem to get more records than it does.
fn sparse(partitions: &[&Progress<'_>]) -> Option<String> {
    let complete = || partitions.iter().filter(|progress| progress.reader.gap.is_none());
    let offsets = complete().filter_map(|progress| progress.fetched).fold(0, u64::saturating_add);
    let records = complete().filter_map(|progress| progress.reader.fetched).fold(0, u64::saturating_add);
    let is_sparse = complete().count() == partitions.len() && records < offsets - offsets / SPARSE_ONE_IN;
    is_sparse.then(|| format!("only {} fetched offsets have records", number(records)))
}

/// Commits go to the same broker as heartbeats, so the capture would have them.
fn never_commits(facts: &Facts<'_>, reader: &Outflow<'_>) -> bool {
    let only_sends_heartbeats = |instance: &Instance| {
        let Some(client) = facts.description.clients.get(instance) else { return false };
        let calls = |api| client.activity.has_called(api);
        !calls(ApiKey::OFFSET_COMMIT) && (calls(ApiKey::HEARTBEAT) || calls(ApiKey::CONSUMER_GROUP_HEARTBEAT))
    };
    let has_no_committer =
        |progress: &Progress<'_>| progress.reader.committed.is_none_or(|committed| committed.committers.is_empty());
    reader.fetched() > Some(0)
        && reader.clients.iter().all(only_sends_heartbeats)
        && reader.partitions.iter().all(has_no_committer)
}
