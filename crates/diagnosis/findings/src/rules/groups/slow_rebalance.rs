//! `slow-rebalance`: a group waits for a member that is busy.
//!
//! A JoinGroup request took at least `seconds`, and not because new members kept arriving. The summary only names a
//! member that was captured rejoining or leaving late. Failing that, a member is suspected that had closed its
//! connection without leaving. If there is none either, nobody is blamed: the coordinator itself may have been slow.

use kafkascope_models::model::{JoinWait, MemberState};
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

figures! {
    #[fills("Summary", "Summary: absent", "Inference: abandoned")]
    struct Wait { longest: Duration }
}

/// A member that closed its connection to the coordinator without leaving the group.
struct Disconnect {
    client: Instance,
    time: Time,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let disconnects = disconnects_by_group(cx);
    for (group, history) in cx.groups.histories() {
        let Some(wait) = history.longest_wait() else { continue };
        if wait.duration < cx.duration_threshold("seconds") {
            continue;
        }
        let case = cases.add(Subject::ALL.group(group), history.waits(), Wait { longest: wait.duration });
        case.filter("api=JoinGroup latency>1s");
        case.situation("the session timeout is longer", is_within_session_timeout(cx, history.waits(), wait));
        if let Some(awaited) = wait.awaited {
            case.also(Subject { client: Some(awaited), ..Subject::ALL });
            case.situation("it waited for a running member", true).members.push(awaited);
            continue;
        }
        case.variant("absent");
        if let Some(suspect) = disconnects.get(&group).and_then(|disconnects| suspect(disconnects, wait)) {
            case.also(Subject::of(suspect)).infer("abandoned");
            case.situation("it is Kafka Streams", cx.assignor(group) == STREAMS_ASSIGNOR);
        }
    }
}

/// A rebalance timeout can't cut such a wait short, since it shouldn't be below the session timeout.
fn is_within_session_timeout(cx: &Context<'_>, joins: &Tally, wait: &JoinWait) -> Option<bool> {
    agreed(joins.peers.iter().map(|(peers, _)| {
        let session_timeout = cx.description.clients.get(&peers.instance)?.number("session.timeout.ms")?;
        Some(wait.duration.milliseconds() <= session_timeout)
    }))
}

fn disconnects_by_group(cx: &Context<'_>) -> HashMap<Symbol, Vec<Disconnect>> {
    let mut groups = HashMap::<Symbol, Vec<Disconnect>>::default();
    for membership in cx.groups.memberships() {
        if let Some(MemberState::Disconnected(close)) = cx.member_state(membership) {
            let disconnect = Disconnect { client: membership.instance, time: close.time };
            groups.entry(membership.group).or_default().push(disconnect);
        }
    }
    groups
}

/// A member that disconnected since the previous rebalance. That rebalance has removed the members that went earlier.
fn suspect(disconnects: &[Disconnect], wait: &JoinWait) -> Option<Instance> {
    let recent = disconnects.iter().rfind(|disconnect| wait.previous_generation.contains(&disconnect.time))?;
    Some(recent.client)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::Member;
    use crate::tests::{Link, Scenario, Set, int, summaries, text};

    const BUSY: Member = Member { link: Link("billing-1", 1, 1), id: "a" };

    /// A new member joins, and has to wait for another one.
    fn wait(seconds: u64, other: Option<Member>) -> Vec<String> {
        summaries(&waiting(BUSY, seconds, other).findings(), "slow-rebalance")
    }

    fn join_request() -> [Set<'static>; 2] {
        [("groupId", text("billing")), ("sessionTimeoutMs", int(45_000))]
    }

    fn remedy(scenario: Scenario) -> String {
        scenario.findings().iter().find(|finding| finding.info.name == "slow-rebalance").unwrap().remedy()
    }

    fn waiting(busy: Member, seconds: u64, other: Option<Member>) -> Scenario {
        let mut scenario = Scenario::new();
        busy.join(&mut scenario, 1, "range");
        let link = Link("billing-2", 2, 1);
        let id = scenario.request(link, ApiKey::JOIN_GROUP, 9, &join_request());
        scenario.wait(seconds * 1000);
        if let Some(other) = other {
            let request = [("groupId", text("billing")), ("memberId", text(other.id))];
            scenario.exchange(other.link, ApiKey::JOIN_GROUP, 9, &request, &[("generationId", int(2))]);
        }
        scenario.response(link, ApiKey::JOIN_GROUP, 9, id, &[("generationId", int(2)), ("memberId", text("b"))]);
        scenario
    }

    #[test]
    fn advises_the_slow_member_in_the_terms_of_its_library() {
        let busy = Member { link: Link("sarama", 3, 1), id: "a" };
        let remedy = remedy(waiting(busy, 48, Some(busy)));
        assert!(remedy.contains("Consumer.Group.Rebalance.Timeout"), "{remedy}");
    }

    #[test]
    fn names_the_member_that_joins_last() {
        let expected = "billing-1 held up a rebalance of group billing for 48 s. The other members had to wait \
                        until it rejoined or left.";
        assert_eq!(wait(48, Some(BUSY)), [expected]);
        assert_eq!(wait(9, Some(BUSY)), [""; 0]);
    }

    #[test]
    fn blames_no_member_if_the_coordinator_may_be_slow() {
        let expected = "members of group billing waited 48 s for a rebalance to finish. A JoinGroup request took \
                        that long.";
        assert_eq!(wait(48, None), [expected]);
    }

    #[test]
    fn ignores_consumers_that_start() {
        assert_eq!(wait(48, Some(Member { link: Link("billing-3", 3, 1), id: "c" })), [""; 0]);
    }

    #[test]
    fn a_rebalance_timeout_only_shortens_waits_beyond_the_session_timeout() {
        for (seconds, is_advised) in [(12, false), (48, true)] {
            assert_eq!(remedy(waiting(BUSY, seconds, Some(BUSY))).contains("max.poll.interval.ms"), is_advised);
        }
    }

    #[test]
    fn kafka_streams_stays_in_its_group_although_it_is_closed() {
        for (assignor, is_streams) in [("range", false), ("stream", true)] {
            let mut scenario = Scenario::new();
            BUSY.join(&mut scenario, 1, assignor);
            // FIN.
            scenario.segment(BUSY.link, Side::Request, 0x11, &[]);
            let link = Link("billing-2", 2, 1);
            let id = scenario.request(link, ApiKey::JOIN_GROUP, 9, &join_request());
            scenario.wait(40_000);
            let response = [("generationId", int(2)), ("memberId", text("b")), ("protocolName", text(assignor))];
            scenario.response(link, ApiKey::JOIN_GROUP, 9, id, &response);
            let remedy = remedy(scenario);
            assert_eq!(remedy.contains("LEAVE_GROUP"), is_streams, "{remedy}");
            assert_eq!(remedy.contains("without closing"), !is_streams, "{remedy}");
        }
    }
}
