//! `rebalance-loop`: a group rebalances again and again.
//!
//! Its longest series of rebalances has at least `count` more of them than are explained by members that start or stop
//! once. A rolling restart, in which no member comes back more than once, isn't reported. Groups with a cooperative
//! assignor are left to `cooperative-churn`.

use kafkascope_base::measured::Measured;
use kafkascope_models::model::{Durations, GroupProtocol};

use super::common::{Churn, Triggers};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct RebalanceLoop {
        /// The total time for which the members didn't consume. Only classic rebalances stop them all.
        stopped: Option<Measured<Duration>>,
        triggers: Triggers,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for churn in Churn::of_all_groups(cx) {
        if churn.is_cooperative || !churn.is_loop(cx.threshold("count")) {
            continue;
        }
        let mut stopped = Durations::default();
        for rebalance in churn.rebalances.iter().filter(|rebalance| rebalance.protocol == GroupProtocol::Classic) {
            stopped.add(rebalance);
        }
        let figures = RebalanceLoop { stopped: stopped.sum(), triggers: churn.triggers(cx) };
        // With a `group.instance.id`, share consumers don't start, and those of KIP-848 can't rejoin right after a crash.
        let is_classic = cx.groups.get(churn.group).map(|group| group.protocol == GroupProtocol::Classic);
        churn.report(cases, figures).situation("the group is classic", is_classic);
    }
}

#[cfg(test)]
mod tests {
    use crate::Finding;
    use crate::tests::Member;
    use crate::tests::{Link, Scenario, summaries};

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
        // Joining takes 2 ms, 13 times, and leaving 1 ms, 4 times. No list of members shows that those are all.
        let findings = restart(&["a", "b", "c", "d"], "range", 0);
        let expected = "group billing keeps rebalancing. It rebalanced 9 times in 1 min 20 s, which took at least \
                        30 ms in all. billing-2 dropped out and rejoined at least 3 times.";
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
        assert_eq!(summaries(&scenario.findings(), "rebalance-loop"), [""; 0]);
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
        let expected = "group billing keeps rebalancing. It rebalanced 13 times in 1 min 20 s. billing-2 dropped \
                        out and rejoined at least 3 times.";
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

    #[test]
    fn names_all_members_that_come_back() {
        let mut scenario = Scenario::new();
        let clients = ["billing-1", "billing-2"].into_iter().cycle();
        for ((client, id), port) in clients.zip("a b c d e f g h i j".split(' ')).zip(1..) {
            let member = Member { link: Link(client, port, 1), id };
            member.join(&mut scenario, port.into(), "range");
            member.leave(&mut scenario, "the consumer is being closed");
        }
        let summary = summaries(&scenario.findings(), "rebalance-loop").concat();
        let expected = "billing-1 and billing-2 dropped out and rejoined at least 8 times in all.";
        assert!(summary.ends_with(expected), "{summary}");
    }
}
