//! `slow-rebalance`: a group waits for a member that is busy.

use kafkascope_base::time::Time;
use kafkascope_base::units;

use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Cases, Detector};
use crate::model::{Change, GroupEvent};
use crate::observation::Symbol;
use crate::observation::{Client, Field};

static INFO: Info = Info {
    name: "slow-rebalance",
    severity: Severity::Warning,
    area: Area::Groups,
    title: "A group waits for a member that is busy",
    why: "A rebalance ends when all members have joined, which they do in poll(). Until then, those that have joined \
          consume nothing.",
    remedy: "Lower {max.poll.records} of the slow consumer, so that it calls poll() more often. [without \
             max.poll.records] Let the slow consumer process less at a time, and return quickly from its handlers when \
             partitions are revoked. A lower {max.poll.interval.ms:rebalance} in all members limits how long the \
             others wait. A member that was killed is waited for until {session.timeout.ms}, so close consumers when \
             they stop.",
    source: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-62%3A+Allow+consumer+to+send+heartbeats+from+a+\
             background+thread",
    thresholds: &[&SECONDS],
};

// The broker itself waits for group.initial.rebalance.delay.ms, 3 s, after each new member.
static SECONDS: Threshold =
    Threshold { name: "slow-rebalance.seconds", default: 10, about: "seconds that members waited in a rebalance" };

#[derive(Debug, Default)]
pub(super) struct SlowRebalance {
    groups: Cases<Symbol, Group>,
}

#[derive(Debug, Default)]
struct Group {
    /// The last one that is cited.
    generation: i64,
    /// Responses to the members that waited longest in each rebalance.
    cited: Cited,
    longest: i64,
    /// The client that the group waited for. `None` if it wasn't captured joining.
    culprit: Option<Client>,
}

impl<'p> Detector<'p> for SlowRebalance {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn group(&mut self, event: &GroupEvent<'_, 'p>) {
        let GroupEvent { change: Change::Admitted, message: response, request, .. } = *event else { return };
        let waited = response.time.since(request.time);
        let Some((client, time, is_known)) = event.group.last_arrival.filter(|_| waited >= SECOND) else { return };
        let group = self.groups.row(event.name).1;
        let is_absent = response.time.since(time) >= waited / 2;
        if !is_known && !is_absent {
            // New members prolong the rebalance, which is normal when consumers start.
            return;
        }
        if std::mem::replace(&mut group.generation, event.group.generation) != event.group.generation {
            group.cited.add(response, response.top().get(Field::Generation));
        }
        if waited > group.longest {
            group.longest = waited;
            group.culprit = Some(client).filter(|_| !is_absent);
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&SECONDS).saturating_mul(SECOND);
        for (name, group) in findings.cases(&self.groups) {
            let is_explained = group.culprit.is_some_and(|client| findings.is_explained(*name, client));
            if group.longest < min || is_explained {
                continue;
            }
            let mut draft = findings.draft(&INFO, &group.cited);
            if let Some(culprit) = group.culprit {
                draft.advise(culprit);
            }
            let name = draft.name("group", *name);
            draft.filter("api=JoinGroup latency>1s");
            let longest = units::duration(group.longest);
            let culprit = group.culprit.map_or_else(
                || "a member whose JoinGroup isn't in the capture".to_owned(),
                |client| draft.client_text(client),
            );
            draft.finish(format!("members of group {name} waited {longest} in a rebalance for {culprit}"));
        }
    }
}

/// In nanoseconds. Shorter waits are never cited, whatever the threshold.
const SECOND: i64 = 1000 * Time::MILLISECOND;

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::groups::tests::Member;
    use crate::findings::tests::{Link, Scenario, int, summaries, text};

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
        let remedy = &findings.iter().find(|finding| finding.info.name == "slow-rebalance").unwrap().remedy;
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
