//! The state machine of findings about groups that rebalance again and again.
//!
//! Rebalances are normal when members start or stop. What remains after subtracting one for each of those is a problem.

use std::net::IpAddr;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::Table;
use crate::findings::codes::UNKNOWN_MEMBER_ID;
use crate::findings::finding::{Cited, Findings};
use crate::findings::info::{Info, Threshold};
use crate::findings::observation::{Client, Field, Observation};
use crate::findings::symbols::Symbol;
use crate::findings::{Cases, Detector, Interest};

/// A group without a rebalance for so long, in nanoseconds, has recovered.
const QUIET: i64 = 15 * 60 * 1_000_000_000;

/// Counts the rebalances of each group.
#[derive(Debug)]
pub(super) struct Rebalances {
    info: &'static Info,
    /// Unexpected rebalances before they are reported.
    count: &'static Threshold,
    /// Whether to report groups with cooperative assignors, or those with others.
    is_cooperative: bool,
    groups: Cases<Symbol, Group>,
    /// Clients on a host, by group.
    participants: Table<(Symbol, Client, IpAddr), Participant>,
    /// Member ids that joined.
    members: Table<Symbol, bool>,
}

#[derive(Debug, Default)]
struct Group {
    generation: i64,
    assignor: Option<Symbol>,
    /// When the first member joined the current rebalance.
    started: Option<Time>,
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
    /// Total time from the first request to join to the first assignment, in nanoseconds.
    stopped: i64,
    /// The client that came back most often, and how often.
    culprit: Option<(Client, u64)>,
    /// Why the first member joined the last rebalance.
    reason: Option<Symbol>,
}

#[derive(Debug, Default)]
struct Participant {
    connection: Option<u64>,
    /// The last generation that it was a member of.
    generation: i64,
    is_away: bool,
    returns: u64,
}

impl Rebalances {
    pub(super) fn new(info: &'static Info, count: &'static Threshold, is_cooperative: bool) -> Self {
        Self {
            info,
            count,
            is_cooperative,
            groups: Cases::default(),
            participants: Table::default(),
            members: Table::default(),
        }
    }

    fn join(&mut self, response: &Observation<'_>, group: Symbol, member: Option<Symbol>, is_first: bool) {
        let state = self.groups.row(group).1;
        let top = response.top();
        state.assignor = top.name(Field::ProtocolName).or(state.assignor);
        if let Some(generation) = top.get(Field::Generation).filter(|fact| fact.int() > state.generation) {
            state.generation = generation.int();
            if state.current.cited.times.is_some_and(|(_, last)| response.time.since(last) > QUIET) {
                let series = std::mem::take(&mut state.current);
                if series.cited.count > state.longest.cited.count {
                    state.longest = series;
                }
            }
            state.current.cited.add(response, Some(generation));
        }
        let Some(member) = member else { return };
        let participant = self.participants.row((group, response.sender(), response.client.ip())).1;
        let generation = std::mem::replace(&mut participant.generation, state.generation);
        let is_known = std::mem::replace(self.members.row(member).1, true);
        if is_known && !is_first {
            return;
        }
        let connection = participant.connection.replace(response.connection);
        // A client that crashes doesn't leave, but the group goes on without it.
        let has_crashed = response.key == Some(ApiKey::JOIN_GROUP) && state.generation > generation + 1;
        if std::mem::take(&mut participant.is_away) {
            // Its departure was expected only as long as it didn't come back.
            state.current.expected = state.current.expected.saturating_sub(1);
        } else if connection.is_none() || connection != Some(response.connection) && !has_crashed {
            state.current.expected += 1;
            return;
        }
        participant.returns += 1;
        if state.current.culprit.is_none_or(|(_, returns)| participant.returns > returns) {
            state.current.culprit = Some((response.sender(), participant.returns));
        }
    }

    fn leave(&mut self, request: &Observation<'_>, group: Symbol) {
        self.participants.row((group, request.sender(), request.client.ip())).1.is_away = true;
        self.groups.row(group).1.current.expected += 1;
    }
}

impl<'p> Detector<'p> for Rebalances {
    fn info(&self) -> &'static Info {
        self.info
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[
            ApiKey::JOIN_GROUP,
            ApiKey::SYNC_GROUP,
            ApiKey::HEARTBEAT,
            ApiKey::LEAVE_GROUP,
            ApiKey::CONSUMER_GROUP_HEARTBEAT,
        ])
    }

    fn request(&mut self, request: &Observation<'p>) {
        let Some(group) = request.top().name(Field::Group) else { return };
        match request.key {
            Some(ApiKey::JOIN_GROUP) => {
                let state = self.groups.row(group).1;
                if state.started.is_none() {
                    state.started = Some(request.time);
                    state.current.reason = request.top().name(Field::Reason);
                }
            }
            Some(ApiKey::LEAVE_GROUP) => self.leave(request, group),
            Some(ApiKey::CONSUMER_GROUP_HEARTBEAT) if request.top().int(Field::Generation) < Some(0) => {
                self.leave(request, group);
            }
            _ => {}
        }
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        let Some(request) = request else { return };
        let top = request.top();
        let Some(group) = top.name(Field::Group) else { return };
        if let Some((_, error)) = response.rows_with(Field::Error).next() {
            let participant = (group, request.sender(), request.client.ip());
            // Several requests can fail because of the same removal.
            if error.int() == UNKNOWN_MEMBER_ID && !self.participants.row(participant).1.is_away {
                self.leave(request, group);
            }
            return;
        }
        match request.key {
            Some(ApiKey::JOIN_GROUP) => self.join(response, group, response.top().name(Field::Member), false),
            Some(ApiKey::CONSUMER_GROUP_HEARTBEAT) if top.int(Field::Generation) >= Some(0) => {
                let is_first = top.int(Field::Generation) == Some(0);
                self.join(response, group, top.name(Field::Member), is_first);
            }
            Some(ApiKey::SYNC_GROUP) => {
                let state = self.groups.row(group).1;
                state.current.stopped += state.started.take().map_or(0, |started| response.time.since(started));
            }
            _ => {}
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(self.count);
        for (group, state) in findings.cases(&self.groups) {
            let assignor = state.assignor.map_or(&b""[..], |name| findings.bytes(name));
            // Streams and Connect have their own ones.
            let is_cooperative =
                matches!(assignor, b"stream" | b"compatible" | b"sessioned") || assignor.starts_with(b"cooperative");
            let series = [&state.current, &state.longest].into_iter().max_by_key(|series| series.cited.count);
            let Some(series) = series.filter(|_| is_cooperative == self.is_cooperative) else { continue };
            let expected = series.expected * if is_cooperative { 2 } else { 1 };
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
            let mut draft = findings.draft(self.info, &series.cited);
            let group = draft.name("group", *group);
            draft.filter("api in {JoinGroup, ConsumerGroupHeartbeat}");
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
