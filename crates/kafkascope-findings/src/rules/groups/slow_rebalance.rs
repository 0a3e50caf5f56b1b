//! `slow-rebalance`: a group waits for a member that is busy.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut abandoned = HashMap::<_, Vec<_>>::default();
    for membership in cx.memberships.all() {
        abandoned
            .entry(membership.group)
            .or_default()
            .extend(membership.abandoned(&cx.connections).map(|mark| (mark.time, membership.instance)));
    }
    for (group, churn) in cx.churn.rows().filter(|(_, churn)| churn.longest_wait >= cx.seconds().max(1)) {
        let case = cases.add(Subject::ALL.group(*group), &churn.waits).filter("api=JoinGroup latency>1s");
        case.also(Subject { client: churn.awaited, ..Subject::ALL }).with("longest", Duration(churn.longest_wait));
        case.members.extend(churn.awaited);
        // Members that went before the previous rebalance were removed by it.
        let mut gone = abandoned.get(group).into_iter().flatten().filter(|_| churn.awaited.is_none());
        if let Some((_, instance)) = gone.rfind(|(time, _)| churn.before_wait.contains(time)) {
            case.also(Subject::of(*instance)).variant("absent").infer("abandoned", false);
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::Member;
    use crate::tests::{Link, Scenario, int, summaries, text};

    const BUSY: Member = Member { link: Link("billing-1", 1, 1), id: "a" };

    /// A new member joins, and has to wait for another one.
    fn wait(seconds: u64, other: Option<Member>) -> Vec<String> {
        summaries(&waiting(BUSY, seconds, other).findings(), "slow-rebalance")
    }

    fn waiting(busy: Member, seconds: u64, other: Option<Member>) -> Scenario {
        let mut scenario = Scenario::new();
        busy.join(&mut scenario, 1, "range");
        let link = Link("billing-2", 2, 1);
        let id = scenario.request(link, ApiKey::JOIN_GROUP, 9, &[("groupId", text("billing"))]);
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
        let findings = waiting(busy, 48, Some(busy)).findings();
        let remedy = &findings.iter().find(|finding| finding.info.name == "slow-rebalance").unwrap().remedy();
        assert!(remedy.contains("Consumer.Group.Rebalance.Timeout"), "{remedy}");
    }

    #[test]
    fn names_the_member_that_joins_last() {
        let expected = "members of group billing waited 48 s in a rebalance for billing-1";
        assert_eq!(wait(48, Some(BUSY)), [expected]);
        assert!(wait(9, Some(BUSY)).is_empty());
    }

    #[test]
    fn recognizes_members_that_never_join() {
        let expected =
            "members of group billing waited 48 s in a rebalance for a member whose JoinGroup isn't in the capture";
        assert_eq!(wait(48, None), [expected]);
    }

    #[test]
    fn ignores_consumers_that_start() {
        assert!(wait(48, Some(Member { link: Link("billing-3", 3, 1), id: "c" })).is_empty());
    }
}
