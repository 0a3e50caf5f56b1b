//! `poll-timeout`: a consumer leaves its group because it doesn't poll often enough.
//!
//! Either the consumer gives that as its reason, or it is inferred: the consumer left without a reason after about
//! `max.poll.interval.ms` or more in the group, came back on the same connection, and its library may have that limit.
//! One such return is enough if the consumer had also stopped fetching for that long; otherwise it takes two.

use kafkascope_models::model::{GroupClient, MemberDeparture, MemberEvent, MemberHistory};
use kafkascope_models::observation::Symbol;

use super::common::sort_by_first_message;
use crate::prelude::*;

/// What the Java client says when it leaves (KIP-800).
const REASON: &[u8] = b"poll timeout has expired";
/// The interval starts with a call of `poll()`, and the messages that it causes come a bit later. So a time counts as the
/// whole interval if it is short of it by this margin.
const MARGIN_PERCENT: i64 = 10;
/// librdkafka goes on fetching in the background. Then only the repetition tells a timeout from an application that
/// unsubscribes and subscribes again.
const MIN_RETURNS_WHILE_FETCHING: u64 = 2;
const STATED_FILTER: &str = "api=LeaveGroup";
const INFERRED_FILTER: &str = "api in {LeaveGroup, ConsumerGroupHeartbeat}";

figures! {
    #[fills("Summary")]
    struct Stated { interval: Option<Duration> }

    #[fills("Summary: silent", "Inference: processing")]
    struct Inferred { interval: Option<Duration>, has_stopped_fetching: bool, has_other_departures: bool }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (client, history) in cx.groups.member_histories() {
        find_stated(cx, cases, client, history);
        find_inferred(cx, cases, client, history);
    }
    sort_by_first_message(cases);
}

fn find_stated(cx: &Context<'_>, cases: &mut Cases, client: GroupClient, history: &MemberHistory) {
    let mut by_reason = Ordered::<Symbol, Departures>::default();
    for event in history.events() {
        if let MemberEvent::Left(departure) = event
            && let Some(reason) = departure.reason
        {
            by_reason.entry(reason).or_default().add(departure);
        }
    }
    for (reason, departures) in by_reason {
        if cx.bytes(reason).windows(REASON.len()).any(|part| part == REASON) {
            let case = cases.add(client.subject(), &departures.requests, Stated { interval: departures.poll_interval });
            case.filter(STATED_FILTER).signs(&[STATED_FILTER, INFERRED_FILTER]);
            case.may_begin_at(departures.last_timely_poll());
        }
    }
}

fn find_inferred(cx: &Context<'_>, cases: &mut Cases, client: GroupClient, history: &MemberHistory) {
    let departures = unexplained_departures(history);
    let is_watched = cx.coverage.client(client.instance).is_some();
    let has_stopped_fetching = is_watched && departures.without_fetches == departures.requests.count;
    let min_returns = if has_stopped_fetching { 1 } else { MIN_RETURNS_WHILE_FETCHING };
    if departures.requests.count < min_returns {
        return;
    }
    if cx.may_have(&departures.requests, Some(client.group), "max.poll.interval.ms") {
        // A departure can't be judged if the member had joined before the capture began.
        let leaves =
            cx.clients.instances.get(&client.instance).and_then(|activity| activity.calls(ApiKey::LEAVE_GROUP));
        let has_other_departures = leaves.is_some_and(|leaves| leaves.requests > departures.requests.count);
        let figures = Inferred { interval: departures.poll_interval, has_stopped_fetching, has_other_departures };
        let case = cases.add(client.subject(), &departures.requests, figures).infer("processing");
        case.filter(INFERRED_FILTER).signs(&[STATED_FILTER, INFERRED_FILTER]);
        case.may_begin_at(departures.last_timely_poll());
    }
}

/// The departures without a reason that came a whole poll interval after joining, and after which the client came back on the
/// same connection.
fn unexplained_departures(history: &MemberHistory) -> Departures {
    let mut departures = Departures::default();
    let mut last_departure = None;
    for event in history.events() {
        match event {
            MemberEvent::Left(departure)
                if departure.reason.is_none() && spans_interval(departure.since_join, departure.poll_interval) =>
            {
                last_departure = Some(departure);
            }
            MemberEvent::Returned { connection } => {
                if let Some(departure) = last_departure.take_if(|departure| departure.connection == *connection) {
                    departures.add(departure);
                }
            }
            _ => {}
        }
    }
    departures
}

fn spans_interval(elapsed: Option<Duration>, poll_interval: Option<Duration>) -> bool {
    let Some((elapsed, interval)) = elapsed.zip(poll_interval) else { return false };
    elapsed >= interval - interval / 100 * MARGIN_PERCENT
}

/// Several departures of one client from a group.
#[derive(Default)]
struct Departures {
    requests: Tally,
    poll_interval: Option<Duration>,
    /// Number of departures that came a whole poll interval after the last Fetch request.
    without_fetches: u64,
}

impl Departures {
    fn add(&mut self, departure: &MemberDeparture) {
        self.requests.append(&departure.requests);
        self.poll_interval = self.poll_interval.max(departure.poll_interval);
        if spans_interval(departure.since_fetch, departure.poll_interval) {
            self.without_fetches += 1;
        }
    }

    /// The time of the last call of `poll()` before the first departure.
    fn last_timely_poll(&self) -> Option<Time> {
        Some(self.requests.first()? - self.poll_interval?)
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::Member;
    use crate::tests::{Link, Scenario, int, summaries, text};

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
        let expected = "billing-1 left group billing because it didn't call poll() in time. It left 3 times in 10 \
                        min and said that it hadn't polled for max.poll.interval.ms (5 min).";
        assert_eq!(leave("consumer poll timeout has expired."), [expected]);
        assert_eq!(leave("the consumer is being closed"), [""; 0]);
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

    #[test]
    fn missed_fetches_are_no_silence() {
        let (mut scenario, fetcher) = (Scenario::new(), Link("billing-1", 2, 1));
        let fetch = |scenario: &mut Scenario| scenario.exchange(fetcher, ApiKey::FETCH, 11, &[], &[]);
        MEMBERS[0].join(&mut scenario, 1, "range");
        fetch(&mut scenario);
        scenario.wait(301_000);
        scenario.missed_if(true, fetch);
        scenario.exchange(LINK, ApiKey::LEAVE_GROUP, 1, &[("groupId", text("billing")), ("memberId", text("a"))], &[]);
        MEMBERS[1].join(&mut scenario, 2, "range");
        fetch(&mut scenario);
        assert_eq!(summaries(&scenario.findings(), "poll-timeout"), [""; 0]);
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
        let expected = "billing-1 left and rejoined group billing. It left and came back on the same connection. \
                        Processing probably took longer than max.poll.interval.ms (5 min), since it had fetched \
                        nothing for about that long or longer.";
        assert_eq!(leave_silently(301_000, LINK), [expected]);
        assert_eq!(leave_silently(260_000, LINK), [""; 0]);
        assert!(leave_silently(301_000, Link("billing-1", 3, 1)).is_empty(), "a restart");
    }
}
