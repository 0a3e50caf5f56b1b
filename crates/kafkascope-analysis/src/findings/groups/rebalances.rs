//! The rule of findings about groups that rebalance again and again.
//!
//! Rebalances are normal when members start or stop. What remains after subtracting one for each of those is a problem.

use foldhash::HashMap;
use kafkascope_base::units;

use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Info, Threshold};
use crate::findings::{Cases, Detector};
use crate::model::GroupProtocol;
use crate::model::Rebalance;
use crate::model::{Change, GroupEvent};
use crate::observation::Symbol;
use crate::observation::{Client, Field};

/// A group without a rebalance for so long, in nanoseconds, has recovered.
const QUIET: i64 = 15 * 60 * 1_000_000_000;

/// Rebalances for members outside the capture that count as expected.
const MAX_UNSEEN: u64 = 10;

/// Share consumers refuse to start with a `group.instance.id`.
const SHARE_REMEDY: &str = "Find out why members come and go: restarts, failed health checks, autoscaling.";

/// Counts the rebalances of each group.
#[derive(Debug)]
pub(super) struct Rebalances {
    info: &'static Info,
    /// Unexpected rebalances before they are reported.
    count: &'static Threshold,
    /// Whether to report groups with cooperative assignors, or those with others.
    is_cooperative: bool,
    groups: Cases<Symbol, Group>,
}

#[derive(Debug, Default)]
struct Group {
    current: Series,
    /// The longest series before the current one.
    longest: Series,
}

/// Rebalances without a long pause.
#[derive(Debug, Default)]
struct Series {
    cited: Cited,
    /// Rebalances for members that joined or left once.
    expected: u64,
    /// Their total duration, in nanoseconds.
    stopped: i64,
    /// The client that came back most often, and how often.
    culprit: Option<(Client, u64)>,
    /// Why the first member joined the last rebalance.
    reason: Option<Symbol>,
}

impl Rebalances {
    pub(super) fn new(info: &'static Info, count: &'static Threshold, is_cooperative: bool) -> Self {
        Self { info, count, is_cooperative, groups: Cases::default() }
    }
}

impl<'p> Detector<'p> for Rebalances {
    fn info(&self) -> &'static Info {
        self.info
    }

    fn group(&mut self, event: &GroupEvent<'_, 'p>) {
        let GroupEvent { participant, message, .. } = *event;
        let Group { current, longest } = self.groups.row(event.name).1;
        match event.change {
            Change::Rebalanced => {
                if current.cited.times.is_some_and(|(_, last)| message.time.since(last) > QUIET) {
                    let series = std::mem::take(current);
                    if series.cited.count > longest.cited.count {
                        *longest = series;
                    }
                }
                current.cited.add(message, message.top().get(Field::Generation));
                current.reason = event.group.last_rebalance.and_then(|rebalance| rebalance.reason);
            }
            Change::Prolonged(time) if event.group.protocol == GroupProtocol::Classic => current.stopped += time,
            Change::Left { .. } | Change::Removed => current.expected += 1,
            Change::Joined { .. } if participant.joins == 1 => current.expected += 1,
            Change::Joined { was_away } => {
                // Its departure was expected only as long as it didn't come back.
                current.expected = current.expected.saturating_sub(was_away.into());
                if current.culprit.is_none_or(|(_, returns)| participant.joins - 1 > returns) {
                    current.culprit = Some((participant.client, participant.joins - 1));
                }
            }
            _ => {}
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(self.count);
        let mut listed = HashMap::<Symbol, Vec<&Rebalance>>::default();
        for rebalance in &findings.models.groups.rebalances {
            listed.entry(rebalance.group).or_default().push(rebalance);
        }
        for (group, state) in findings.cases(&self.groups) {
            let assignor = findings.models.groups.groups.get(group).and_then(|group| group.assignor);
            let assignor = assignor.map_or(&b""[..], |name| findings.bytes(name));
            // Streams and Connect have their own ones.
            let is_cooperative =
                matches!(assignor, b"stream" | b"compatible" | b"sessioned") || assignor.starts_with(b"cooperative");
            let series = [&state.current, &state.longest].into_iter().max_by_key(|series| series.cited.count);
            let Some(series) = series.filter(|_| is_cooperative == self.is_cooperative) else { continue };
            let (resized, unknown) = by_others(listed.get(group).map_or(&[], Vec::as_slice), &series.cited);
            let expected = (series.expected + resized) * if is_cooperative { 2 } else { 1 };
            // Each of those may be for another member that starts or stops once.
            let expected = expected + unknown.min(MAX_UNSEEN);
            let is_explained = match series.culprit {
                Some((client, _)) => findings.is_explained(*group, client),
                // Connect rebalances for each change of a connector.
                None => matches!(assignor, b"compatible" | b"sessioned"),
            };
            // In a rolling restart, each client comes back once.
            let is_explained = is_explained || series.culprit.is_some_and(|(_, returns)| returns == 1);
            if is_explained || series.cited.count.saturating_sub(expected).cast_signed() < min {
                continue;
            }
            let reason = series.reason.filter(|reason| !is_consequence(findings.bytes(*reason)));
            let protocol = findings.models.groups.groups.get(group).map(|group| group.protocol);
            let mut draft = findings.draft(self.info, &series.cited);
            if protocol == Some(GroupProtocol::Share) {
                draft.remedy(SHARE_REMEDY);
            }
            let group = draft.name("group", *group);
            draft.filter("api in {JoinGroup, ConsumerGroupHeartbeat, ShareGroupHeartbeat, StreamsGroupHeartbeat}");
            let times = units::times(series.cited.count, series.cited.duration());
            let stopped = match series.stopped {
                1.. if !is_cooperative => {
                    format!(" and stopped consuming for {} of it", units::duration(series.stopped))
                }
                _ => String::new(),
            };
            let cause = match (series.culprit, reason) {
                (Some((client, returns)), _) => {
                    let returns = units::counted(returns, "time", "times");
                    format!("; {} went away and came back {returns}", draft.client_text(client))
                }
                (None, Some(reason)) => format!("; the last reason was: {}", draft.text(reason)),
                (None, None) => String::new(),
            };
            draft.finish(format!("group {group} rebalanced {times}{stopped}{cause}"));
        }
    }
}

/// Counts the rebalances of a series that no captured member has caused: those that make the group larger than ever or
/// shrink it steadily, and those of which nothing is known.
fn by_others(rebalances: &[&Rebalance], series: &Cited) -> (u64, u64) {
    let (mut resized, mut unknown, mut range) = (0, 0, None::<(u64, u64)>);
    for rebalance in
        rebalances.iter().filter(|it| series.times.is_some_and(|(first, last)| it.end >= first && it.start <= last))
    {
        let is_other = rebalance.client.is_none();
        match (rebalance.size, range) {
            (Some(size), Some((least, most))) => {
                resized += u64::from(is_other && (size > most || size < least));
                range = Some(if size > most { (size, size) } else { (least.min(size), most) });
            }
            (Some(size), None) => range = Some((size, size)),
            (None, _) => unknown += u64::from(is_other),
        }
    }
    (resized, unknown)
}

/// Whether a reason for joining only says that others are to blame.
fn is_consequence(reason: &[u8]) -> bool {
    reason == b"group is already rebalancing" || reason.starts_with(b"need to re-join with the given member-id")
}

#[cfg(test)]
mod tests {
    use crate::findings::Finding;
    use crate::findings::groups::tests::Member;
    use crate::findings::tests::{Link, Scenario, summaries};

    const STABLE: Member = Member { link: Link("billing-1", 1, 1), id: "stable" };

    /// One member stays; another one stops and starts again, under a new port and member id.
    fn restart(ids: &[&'static str], assignor: &str, follow_ups: i64) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        let mut generation = 1;
        STABLE.join(&mut scenario, generation, assignor);
        for (id, port) in ids.iter().zip(2..) {
            let member = Member { link: Link("billing-2", port, 1), id };
            scenario.wait(10_000);
            for _ in 0..=follow_ups {
                generation += 1;
                member.join(&mut scenario, generation, assignor);
                STABLE.join(&mut scenario, generation, assignor);
            }
            scenario.wait(10_000);
            member.leave(&mut scenario, "the consumer is being closed");
            generation += 1;
            STABLE.join(&mut scenario, generation, assignor);
        }
        scenario.findings()
    }

    #[test]
    fn reports_members_that_come_and_go() {
        // Joining takes 2 ms, 13 times.
        let findings = restart(&["a", "b", "c", "d"], "range", 0);
        let expected = "group billing rebalanced 9 times in 1 min 20 s and stopped consuming for 26 ms of it; \
                        billing-2 went away and came back 3 times";
        assert_eq!(summaries(&findings, "rebalance-loop"), [expected]);
        assert_eq!(findings.len(), 1);
        assert!(restart(&["a", "b"], "range", 0).is_empty());
    }

    /// One member has sessions one after the other: `(is_classic, generation)`. Returns the reported rebalances.
    fn count_sessions(sessions: &[(bool, i64)]) -> String {
        let mut scenario = Scenario::new();
        for (&(is_classic, generation), (id, port)) in sessions.iter().zip("a b c d e f g h".split(' ').zip(1..)) {
            let member = Member { link: Link("billing-1", port, 1), id };
            if is_classic {
                member.join(&mut scenario, generation, "range");
                member.leave(&mut scenario, "the consumer is being closed");
            } else {
                member.beat(&mut scenario, 0, Ok(generation));
                member.beat(&mut scenario, -1, Ok(-1));
            }
            scenario.wait(1000);
        }
        summaries(&scenario.findings(), "rebalance-loop").concat()
    }

    /// Kafka deletes an empty group when a member of the other protocol joins, and then counts from the start.
    #[test]
    fn counts_across_new_groups_of_the_same_name() {
        for (before, after) in [(true, false), (false, true), (true, true), (false, false)] {
            for generations in [[51, 53, 55, 57, 2, 4, 6, 8], [3, 5, 7, 9, 1, 3, 5, 7], [1; 8]] {
                let sessions: Vec<_> = (0..).map(|at| if at < 4 { before } else { after }).zip(generations).collect();
                let summary = count_sessions(&sessions);
                assert!(summary.contains("rebalanced 8 times"), "{sessions:?}: {summary}");
            }
        }
    }

    /// While a group migrates, a classic member rejoins with its own epoch, which may be lower than the group epoch.
    #[test]
    fn a_member_that_lags_is_no_new_group() {
        let (mut scenario, newer) = (Scenario::new(), Member { link: Link("billing-2", 2, 1), id: "newer" });
        STABLE.join(&mut scenario, 5, "range");
        newer.beat(&mut scenario, 0, Ok(6));
        for _ in 0..10 {
            STABLE.join(&mut scenario, 5, "range");
            newer.beat(&mut scenario, 6, Ok(6));
        }
        assert!(summaries(&scenario.findings(), "rebalance-loop").is_empty());
    }

    #[test]
    fn a_fenced_epoch_is_a_removal() {
        const FENCED_MEMBER_EPOCH: i64 = 110;
        let mut scenario = Scenario::new();
        STABLE.beat(&mut scenario, 0, Ok(1));
        scenario.wait(60_000);
        STABLE.beat(&mut scenario, 1, Err(FENCED_MEMBER_EPOCH));
        STABLE.beat(&mut scenario, 0, Ok(3));
        let summary = summaries(&scenario.findings(), "heartbeat-gap").concat();
        assert!(summary.starts_with("billing-1 was removed from group billing"), "{summary}");
    }

    #[test]
    fn expects_cooperative_rebalances_in_pairs() {
        let findings = restart(&["a", "b", "c", "d"], "cooperative-sticky", 1);
        let expected = "group billing rebalanced 13 times in 1 min 20 s; billing-2 went away and came back 3 times";
        assert_eq!(summaries(&findings, "cooperative-churn"), [expected]);
        assert_eq!(findings.len(), 1);
        assert!(restart(&["a", "b"], "cooperative-sticky", 1).is_empty());
    }

    #[test]
    fn ignores_members_that_start_and_stop() {
        let mut scenario = Scenario::new();
        let ids = ["a", "b", "c", "d", "e", "f", "g", "h"];
        let members: Vec<_> =
            ids.iter().zip(1..).map(|(id, port)| Member { link: Link("billing", port, 1), id }).collect();
        for (count, generation) in (1..=members.len()).zip(1..) {
            members[..count].iter().for_each(|member| member.join(&mut scenario, generation, "range"));
        }
        for (left, generation) in (1..members.len()).zip(9..) {
            members[left - 1].leave(&mut scenario, "the consumer is being closed");
            members[left..].iter().for_each(|member| member.join(&mut scenario, generation, "range"));
        }
        assert!(scenario.findings().is_empty());
    }
}
