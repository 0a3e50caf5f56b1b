//! `growing-lag`: a consumer is slower than the producers of a topic.
//!
//! The lag of its fetches or commits has grown steadily for `seconds`, until its last value. That is a warning if it grew by
//! `records`, or by a fifth of that while the growth of its whole group reaches `records`. Otherwise a fifth is a note, if it is
//! also a quarter of what was written.
//!
//! A lag that doesn't grow is a note if it is above 500, above `records`, and more than a consumer that has been running for
//! `seconds` has fetched in the whole capture.

use std::cmp::Reverse;

use kafkascope_base::measured::Measured;
use kafkascope_models::figure::Figures;
use kafkascope_models::model::sum_of_lags;
use kafkascope_models::observation::Place;
use kafkascope_models::scene::{Flow, Outflow, Progress, Stage, Trend, percent};

use crate::prelude::*;

const FETCHES: &str = "api=Fetch";
const COMMITS: &str = "api in {Fetch, OffsetCommit}";
/// A growth counts from this fraction of `records` on, because a group divides its lag among its members.
const SMALL_GROWTH_DIVISOR: u64 = 5;
/// On its own, such a growth must be this fraction of what was written. Then it is only small because the topic is quiet.
const WRITTEN_DIVISOR: i64 = 4;
/// The default of `max.poll.records`: one poll can take a smaller backlog.
const MIN_BACKLOG: u64 = 500;
/// Partitions are called hot if they get this percentage of an even share of the writes.
const HOT_PERCENT: u64 = 200;
/// The growth begins between the first two samples of a trend, which is about this fraction of its duration.
const ONSET_DIVISOR: i64 = 4;

figures! {
    #[fills("Summary")]
    struct FallingBehind {
        is_fetched: bool,
        /// The partition, if it is a single one.
        only: Option<Place>,
        partitions: usize,
        from: i64,
        to: i64,
        period: Duration,
        gets_nothing: bool,
        skew: Option<Skew>,
    }

    /// The partitions that fall behind get `share` percent of the writes to the `known` partitions.
    struct Skew { share: u64, known: u64 }

    #[fills("Summary: behind")]
    struct FarBehind { is_fetched: bool, partitions: usize, lag: Measured<u64>, fetched: u64 }
}

/// A client with the partitions of one topic that it had last.
struct Member<'a> {
    client: Instance,
    partitions: Vec<&'a Progress<'a>>,
    growing: Option<GrowingLag<'a>>,
}

struct GrowingLag<'a> {
    stage: Stage,
    partitions: Vec<&'a Progress<'a>>,
    trend: Trend,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (flow, reader) in cx.flows.readers() {
        let members = members(cx, reader);
        let growing = members.iter().filter_map(|member| member.growing.as_ref());
        let group_growth = growing.map(GrowingLag::growth).fold(0, u64::saturating_add);
        for member in &members {
            let subject = Subject::of(member.client).topic(flow.topic);
            let Some(lag) = &member.growing else {
                far_behind(cx, cases, subject, member);
                continue;
            };
            if let Some(severity) = severity(cx, lag, group_growth) {
                let case = add_growing(cases, subject, flow, lag).severity(severity);
                describe_member(case, member);
            }
        }
    }
}

fn members<'a>(cx: &Context<'_>, reader: &'a Outflow<'a>) -> Vec<Member<'a>> {
    let mut by_client = Ordered::<Instance, Vec<&Progress<'_>>>::default();
    for progress in &reader.partitions {
        // A consumer that is stuck at a record or waits for the high watermark isn't too slow, and more wouldn't help.
        let can_advance = progress.reader.stuck_at.is_none() && progress.reader.held_at.is_none();
        if can_advance && let Some(holder) = progress.holder {
            by_client.entry(holder).or_default().push(progress);
        }
    }
    by_client
        .into_iter()
        .map(|(client, partitions)| Member { client, growing: growing_lag(cx, &partitions), partitions })
        .collect()
}

/// Tries fetches before commits. For each, it tries all partitions together and then, in case the others hide the growth, only
/// the partitions that each fall behind. Returns the first lag that has grown by `records`, or else the one that grew most.
fn growing_lag<'a>(cx: &Context<'_>, partitions: &[&'a Progress<'a>]) -> Option<GrowingLag<'a>> {
    let min_duration = cx.duration_threshold("seconds");
    let mut candidates = Vec::new();
    for stage in [Stage::Fetched, Stage::Committed] {
        let has_lags = |progress: &&Progress<'_>| progress.points(stage).iter().any(|point| point.lag().is_some());
        let falls_behind = |progress: &&'a Progress<'a>| GrowingLag::of(vec![progress], stage, min_duration).is_some();
        let of_all = GrowingLag::of(partitions.iter().copied().filter(has_lags).collect(), stage, min_duration);
        let of_some = GrowingLag::of(partitions.iter().copied().filter(falls_behind).collect(), stage, min_duration);
        // Partitions without a lag don't belong in the summary.
        let is_all_in_some = of_all
            .as_ref()
            .zip(of_some.as_ref())
            .is_some_and(|(all, some)| some.trend.to >= all.trend.to && some.growth() >= all.growth());
        if !is_all_in_some {
            candidates.extend(of_all);
        }
        candidates.extend(of_some);
    }
    let enough = cx.threshold("records");
    candidates.into_iter().min_by_key(|lag| Reverse(lag.growth().min(enough)))
}

/// `None` if the growth is too small to report. `group_growth` includes it.
fn severity(cx: &Context<'_>, lag: &GrowingLag<'_>, group_growth: u64) -> Option<Severity> {
    let min_growth = cx.threshold("records");
    if lag.growth() < min_growth / SMALL_GROWTH_DIVISOR {
        None
    } else if group_growth >= min_growth {
        Some(Severity::Warning)
    } else if lag.trend.growth() >= lag.trend.written / WRITTEN_DIVISOR {
        Some(Severity::Note)
    } else {
        None
    }
}

fn add_growing<'c>(cases: &'c mut Cases, subject: Subject, flow: &Flow<'_>, lag: &GrowingLag<'_>) -> &'c mut Case {
    let worst = lag.worst_partitions();
    let Trend { start, duration, .. } = lag.trend;
    let is_in_vain = |progress: &&Progress<'_>| progress.is_asked_for_in_vain(start, duration) == Some(true);
    let gets_nothing = !worst.is_empty() && worst.iter().all(is_in_vain);
    let skew = skew(flow, &worst);
    let is_hot = skew.is_some();
    let figures = FallingBehind {
        is_fetched: lag.stage == Stage::Fetched,
        only: if let [only] = lag.partitions[..] { Some(only.place) } else { None },
        partitions: lag.partitions.len(),
        from: lag.trend.from,
        to: lag.trend.to,
        period: duration,
        gets_nothing: lag.partitions.iter().all(is_in_vain),
        skew,
    };
    let case = add(cases, subject, lag.stage, &lag.partitions, figures);
    case.places = worst.iter().map(|progress| progress.place).collect();
    case.situation("its fetches get nothing", gets_nothing).situation("its partitions are hot", is_hot);
    // Refused commits don't keep a consumer from fetching.
    if lag.stage == Stage::Fetched {
        case.can_follow = |cause| cause != "commit-rejected";
    }
    case.may_begin_as_late_as(start + duration / ONSET_DIVISOR).extent(lag.growth())
}

fn describe_member(case: &mut Case, member: &Member<'_>) {
    case.situation("each consumer has one partition", seen(has_consumer_per_partition(member)));
    // Other clients may have had its partitions before.
    case.name_citations_unless_all_of(member.client);
}

/// Several consumers can share a client id, but each commits on its own connection. Commits name all partitions of a
/// consumer, whereas the capture may have the fetches of only some.
fn has_consumer_per_partition(member: &Member<'_>) -> bool {
    let with_commits = member.partitions.iter().filter(|progress| progress.has_committed());
    let connections: HashSet<u64> =
        with_commits.filter_map(|progress| progress.reader.committed?.last_connection()).collect();
    connections.len() == member.partitions.len()
}

/// The share of these partitions in the writes to their topic, if they are hot.
fn skew(flow: &Flow<'_>, partitions: &[&Progress<'_>]) -> Option<Skew> {
    let growths = partitions.iter().filter_map(|progress| flow.partition(progress.number())?.written);
    let written = growths.map(|growth| growth.offsets).fold(0, u64::saturating_add);
    let share = percent(written, flow.written()?.offsets);
    let known = flow.partitions.iter().filter(|inflow| inflow.written.is_some()).count() as u64;
    let is_hot = share.saturating_mul(known) >= HOT_PERCENT * partitions.len() as u64;
    is_hot.then_some(Skew { share, known })
}

/// Reports a running consumer that has more left to do than it has done in the whole capture.
fn far_behind(cx: &Context<'_>, cases: &mut Cases, subject: Subject, member: &Member<'_>) {
    let with_fetches = || member.partitions.iter().copied().filter(|progress| progress.fetched.is_some());
    let fetched = with_fetches().filter_map(|progress| progress.fetched).fold(0, u64::saturating_add);
    // A sum must not mix the two kinds of lag.
    let is_fetched = with_fetches().any(|progress| progress.lag_stage() == Stage::Fetched);
    let stage = if is_fetched { Stage::Fetched } else { Stage::Committed };
    let least = |progress: &Progress<'_>| progress.lag_at(stage)?.minimum();
    let lag = with_fetches().filter_map(least).fold(0, u64::saturating_add);
    if fetched == 0 || lag <= fetched.max(MIN_BACKLOG).max(cx.threshold("records")) {
        return;
    }
    let Some(client) = cx.description.clients.get(&member.client) else { return };
    let is_running = client.duration() >= cx.duration_threshold("seconds") && client.ending().closed.is_none();
    if !is_running || member.partitions.iter().any(|progress| progress.stall.is_some()) {
        return;
    }
    let behind: Vec<_> = with_fetches().filter(|progress| least(progress) > Some(0)).collect();
    let Some(total) = sum_of_lags(behind.iter().map(|progress| progress.lag_at(stage))) else { return };
    let figures = FarBehind { is_fetched, partitions: behind.len(), lag: total, fetched };
    let case = add(cases, subject, Stage::Fetched, &behind, figures);
    case.places = behind.iter().map(|progress| progress.place).collect();
    case.situation("its fetches get nothing", false).situation("its partitions are hot", false);
    describe_member(case, member);
    case.severity(Severity::Note).extent(lag);
}

fn add<'c>(
    cases: &'c mut Cases,
    subject: Subject,
    stage: Stage,
    partitions: &[&Progress<'_>],
    figures: impl Figures,
) -> &'c mut Case {
    let group = partitions.first().and_then(|progress| progress.reader.group);
    let case = cases.add(subject, &evidence(stage, partitions), figures);
    case.filter(if stage == Stage::Fetched { FETCHES } else { COMMITS }).signs(&[FETCHES, COMMITS]);
    case.also(Subject { group, ..Subject::ALL }).rank(Rank::EQUAL)
}

/// The messages of the partition that comes first in the capture.
fn evidence(stage: Stage, partitions: &[&Progress<'_>]) -> Tally {
    let tallies: Vec<Tally> = partitions.iter().map(|progress| progress.messages(stage)).collect();
    let is_selected = tallies.iter().any(|tally| tally.is_selected);
    let earliest = tallies.into_iter().min_by_key(|tally| match tally.citations.first() {
        Some(first) => (first.message, first.field.as_ref().map(|field| field.offset)),
        None => (u64::MAX, None),
    });
    Tally { is_selected, ..earliest.unwrap_or_default() }
}

impl<'a> GrowingLag<'a> {
    fn of(partitions: Vec<&'a Progress<'a>>, stage: Stage, min_duration: Duration) -> Option<Self> {
        let trend = Trend::of(&partitions, stage)?;
        (trend.growth() > 0 && trend.duration >= min_duration).then_some(Self { stage, partitions, trend })
    }

    fn growth(&self) -> u64 {
        self.trend.growth().unsigned_abs()
    }

    /// The partitions whose own lag grows, or all if only their sum does.
    fn worst_partitions(&self) -> Vec<&'a Progress<'a>> {
        let mut growing = self.partitions.clone();
        growing.retain(|progress| Trend::of(&[progress], self.stage).is_some_and(|trend| trend.growth() > 0));
        if growing.is_empty() { self.partitions.clone() } else { growing }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::Finding;
    use crate::tests::{Link, Scenario, int, summaries, text};

    /// 100 records are produced each second, and the consumer reads some of them.
    fn consume(per_second: i64, has_open_transaction: bool) -> Vec<String> {
        summaries(&with_outage(per_second, has_open_transaction, 30), "growing-lag")
    }

    /// Another broker is gone from this second on.
    fn with_outage(per_second: i64, has_open_transaction: bool, outage: i64) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        for (second, port) in (0..30).zip(100..) {
            scenario.visit(Link("billing-1", port, 2), second < outage);
            let request = [
                ("topics[0].topic", text("orders")),
                ("topics[0].partitions[0].fetchOffset", int(second * per_second)),
                ("replicaId", int(-1)),
            ];
            let stable = if has_open_transaction { 0 } else { (second + 1) * 100 };
            let response = [
                ("responses[0].topic", text("orders")),
                ("responses[0].partitions[0].highWatermark", int((second + 1) * 100)),
                ("responses[0].partitions[0].lastStableOffset", int(stable)),
            ];
            scenario.exchange(Link("billing-1", 1, 1), ApiKey::FETCH, 11, &request, &response);
            scenario.wait(999);
        }
        scenario.findings()
    }

    #[test]
    fn a_later_outage_is_not_the_cause() {
        for (outage, cause) in [(2, Some("broker-outage")), (20, None)] {
            let findings = with_outage(30, false, outage);
            assert_eq!(summaries(&findings, "broker-outage").len(), 1);
            assert_eq!(findings.iter().find(|finding| finding.info.name == "growing-lag").unwrap().caused_by, cause);
        }
    }

    #[test]
    fn reports_slow_consumers() {
        let expected = "billing-1 is falling behind on topic orders. Its fetch lag in orders[0] grew from 99 to \
                        2130 offsets in 29 s.";
        assert_eq!(consume(30, false), [expected]);
        assert_eq!(consume(100, false), [""; 0]);
    }

    #[test]
    fn ignores_consumers_that_wait_for_transactions() {
        assert_eq!(consume(0, true), [""; 0]);
    }

    #[test]
    fn more_consumers_only_help_if_one_has_several_partitions() {
        for (ports, is_advised) in [([1, 1], true), ([1, 2], false)] {
            let mut scenario = Scenario::new();
            for second in 0..30 {
                for (partition, port) in (0..).zip(ports) {
                    fetch_all_and_commit_some(&mut scenario, Link("billing-1", port, 1), partition, second);
                }
                scenario.wait(999);
            }
            let lag = scenario.findings().into_iter().find(|finding| finding.info.name == "growing-lag").unwrap();
            assert_eq!(lag.remedy().contains("add consumers"), is_advised, "{ports:?}");
        }
    }

    fn fetch_all_and_commit_some(scenario: &mut Scenario, link: Link, partition: i64, second: i64) {
        let request = [
            ("topics[0].topic", text("orders")),
            ("topics[0].partitions[0].partition", int(partition)),
            ("topics[0].partitions[0].fetchOffset", int(second * 100)),
            ("replicaId", int(-1)),
        ];
        let response = [
            ("responses[0].topic", text("orders")),
            ("responses[0].partitions[0].partitionIndex", int(partition)),
            ("responses[0].partitions[0].highWatermark", int(second * 100)),
            ("responses[0].partitions[0].lastStableOffset", int(second * 100)),
        ];
        scenario.exchange(link, ApiKey::FETCH, 11, &request, &response);
        let commit = [
            ("groupId", text("billing")),
            ("topics[0].name", text("orders")),
            ("topics[0].partitions[0].partitionIndex", int(partition)),
            ("topics[0].partitions[0].committedOffset", int(second * 30)),
        ];
        scenario.exchange(link, ApiKey::OFFSET_COMMIT, 8, &commit, &commit[1..3]);
    }
}
