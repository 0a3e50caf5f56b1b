//! `poll-timeout`: a consumer leaves its group because it doesn't poll often enough.

use std::net::IpAddr;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use super::repeatedly;
use crate::bounded::Table;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::{Detector, Interest};
use crate::model::{Change, GroupEvent};
use crate::observation::Symbol;
use crate::observation::{Client, Fact, Observation};

static INFO: Info = Info {
    name: "poll-timeout",
    severity: Severity::Error,
    area: Area::Groups,
    title: "Consumers leave their group because processing takes too long",
    why: "A consumer that doesn't call poll() for max.poll.interval.ms leaves its group. The group rebalances, and the \
          records that the consumer was processing are processed again, because it can't commit their offsets anymore.",
    remedy: "Lower {max.poll.records}, or raise {max.poll.interval.ms} above the longest time between two calls of \
             poll(). [without max.poll.records] Poll more often, or raise {max.poll.interval.ms} above the longest \
             time between two polls. If single records take long, process them on another thread and pause their \
             partitions.",
    source: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-62%3A+Allow+consumer+to+send+heartbeats+from+a+\
             background+thread",
    thresholds: &[],
};

/// What the Java client says when it leaves (KIP-800).
const REASON: &[u8] = b"poll timeout has expired";

#[derive(Debug, Default)]
pub(super) struct PollTimeout {
    /// The last Fetch request of each client and host.
    fetches: Table<(Client, IpAddr), Option<Time>>,
    /// By group, client and reason.
    departures: Table<(Symbol, Client, Option<Symbol>), Departures>,
}

#[derive(Debug, Default)]
struct Departures {
    cited: Cited,
    interval: i64,
    connection: u64,
    /// How often the client joined again on the same connection. So it didn't leave because it was closed.
    returns: u64,
    /// Departures without a Fetch request for the whole interval.
    silent: u64,
}

impl PollTimeout {
    fn leave<'p>(&mut self, event: &GroupEvent<'_, 'p>, member: &Fact<'p>, reason: Option<&Fact<'p>>) {
        let GroupEvent { name: group, participant, request, .. } = *event;
        let (interval, joined) = (participant.rebalance_timeout.unwrap_or(0), participant.joined);
        let fetched = self.fetches.find(&(request.sender(), request.client.ip())).copied().flatten();
        // The first request after a call of poll() can come a bit later.
        let has_passed = |since: Time| interval > 0 && request.time.since(since) >= interval - interval / 10;
        if reason.is_none() && !joined.is_some_and(has_passed) {
            return;
        }
        let case = (group, request.sender(), reason.and_then(Fact::name));
        let departures = self.departures.row(case).1;
        departures.cited.add(request, Some(reason.unwrap_or(member)));
        departures.interval = interval.max(departures.interval);
        departures.connection = request.connection;
        departures.silent += u64::from(fetched.is_some_and(has_passed));
    }
}

impl<'p> Detector<'p> for PollTimeout {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::FETCH])
    }

    fn request(&mut self, request: &Observation<'p>) {
        *self.fetches.row((request.sender(), request.client.ip())).1 = Some(request.time);
    }

    fn group(&mut self, event: &GroupEvent<'_, 'p>) {
        match event.change {
            Change::Left { member, reason } => self.leave(event, member, reason),
            Change::Joined { was_away: true } => {
                if let Some(departures) = self.departures.find(&(event.name, event.participant.client, None)) {
                    departures.returns += u64::from(departures.connection == event.request.connection);
                }
            }
            _ => {}
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        for ((group, client, reason), departures) in findings.cases(&self.departures) {
            let is_silent = departures.silent == departures.cited.count;
            let is_timeout = match reason {
                Some(reason) => findings.bytes(*reason).windows(REASON.len()).any(|part| part == REASON),
                // librdkafka fetches in the background, so only the time when it leaves speaks for it.
                None => {
                    departures.returns > u64::from(!is_silent)
                        && findings.may_have(&departures.cited, Some(*group), "max.poll.interval.ms")
                }
            };
            if !is_timeout {
                continue;
            }
            findings.explain(*group, *client);
            let mut draft = findings.draft(&INFO, &departures.cited);
            let client = draft.client(*client);
            let group = draft.name("group", *group);
            draft.filter(if reason.is_some() {
                "api=LeaveGroup"
            } else {
                "api in {LeaveGroup, ConsumerGroupHeartbeat}"
            });
            let times = repeatedly(&departures.cited);
            let interval = match departures.interval {
                0 => String::new(),
                interval => format!(" ({})", units::duration(interval)),
            };
            draft.finish(match reason {
                Some(_) => format!(
                    "{client} left group {group}{times} because processing took longer than \
                     max.poll.interval.ms{interval}"
                ),
                None if is_silent => format!(
                    "{client} left group {group}{times} after it had fetched nothing for max.poll.interval.ms{interval}"
                ),
                None => format!(
                    "{client} left group {group}{times} and came back, probably because processing took longer than \
                     max.poll.interval.ms{interval}"
                ),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::groups::tests::Member;
    use crate::findings::tests::{Link, Scenario, int, summaries, text};

    const LINK: Link = Link("billing-1", 1, 1);
    const MEMBERS: [Member; 3] =
        [Member { link: LINK, id: "a" }, Member { link: LINK, id: "b" }, Member { link: LINK, id: "c" }];

    fn leave(reason: &str) -> Vec<String> {
        let mut scenario = Scenario::new();
        for (member, generation) in MEMBERS.iter().zip(1..) {
            member.join(&mut scenario, generation, "range");
            scenario.wait(300_000);
            member.leave(&mut scenario, reason);
        }
        let findings = scenario.findings();
        assert!(findings.len() <= 1, "{findings:?}");
        summaries(&findings, "poll-timeout")
    }

    #[test]
    fn reports_members_that_say_so() {
        let expected = "billing-1 left group billing 3 times in 10 min because processing took longer than \
                        max.poll.interval.ms (5 min)";
        assert_eq!(leave("consumer poll timeout has expired."), [expected]);
        assert!(leave("the consumer is being closed").is_empty());
    }

    /// Clients before KIP-800 don't give a reason.
    fn leave_silently(idle: u64, returns_on: Link) -> Vec<String> {
        let mut scenario = Scenario::new();
        MEMBERS[0].join(&mut scenario, 1, "range");
        scenario.exchange(Link("billing-1", 2, 1), ApiKey::FETCH, 11, &[], &[]);
        scenario.wait(idle);
        let request = [("groupId", text("billing")), ("memberId", text("a"))];
        scenario.exchange(LINK, ApiKey::LEAVE_GROUP, 1, &request, &[("errorCode", int(0))]);
        Member { link: returns_on, id: "b" }.join(&mut scenario, 2, "range");
        summaries(&scenario.findings(), "poll-timeout")
    }

    /// KafkaJS, Sarama and franz-go only leave when the application tells them to.
    #[test]
    fn needs_a_library_with_such_a_timeout() {
        for (client, assignor, count) in [
            ("rdkafka", "range", 1),
            ("kafka-python-3.0.0", "range", 1),
            ("kafkajs", "custom", 0),
            ("billing-1", "RoundRobinAssigner", 0),
            ("sarama", "range", 0),
            ("kgo", "range", 0),
        ] {
            let (mut scenario, link) = (Scenario::new(), Link(client, 1, 1));
            for (id, generation) in [("a", 1), ("b", 3), ("c", 5)] {
                Member { link, id }.join(&mut scenario, generation, assignor);
                scenario.wait(300_000);
                let request = [("groupId", text("billing")), ("memberId", text(id))];
                scenario.exchange(link, ApiKey::LEAVE_GROUP, 1, &request, &[]);
            }
            assert_eq!(summaries(&scenario.findings(), "poll-timeout").len(), count, "{client}");
        }
    }

    #[test]
    fn recognizes_members_that_stop_fetching() {
        let expected = "billing-1 left group billing after it had fetched nothing for max.poll.interval.ms (5 min)";
        assert_eq!(leave_silently(301_000, LINK), [expected]);
        assert!(leave_silently(260_000, LINK).is_empty());
        assert!(leave_silently(301_000, Link("billing-1", 3, 1)).is_empty(), "a restart");
    }
}
