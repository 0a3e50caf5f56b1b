//! `no-quorum`: controllers send Vote requests for at least `seconds`, and no message names a leader from then on.

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct EndlessElection {}
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for cluster in cx.nodes.clusters() {
        let votes = cluster.quorum.open_votes();
        if votes.duration() < cx.duration_threshold("seconds") {
            continue;
        }
        // If the capture has missed a leader's term, that was most likely while nobody asked for votes.
        let Some(pause) = cluster.quorum.longest_pause_between_votes() else { continue };
        let Some(watched) = cx.coverage.confirm(pause, &cx.connections) else { continue };
        cases.add_absence(Subject::ALL, votes, watched, EndlessElection {}).filter("api=Vote");
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries};

    #[test]
    fn a_leader_may_have_been_named_in_a_gap() {
        for has_gap in [false, true] {
            let mut scenario = Scenario::new();
            let vote =
                |scenario: &mut Scenario| scenario.exchange(Link("raft-client-1", 1, 2), ApiKey(52), 0, &[], &[]);
            vote(&mut scenario);
            scenario.missed_if(has_gap, vote);
            scenario.wait(60_000);
            vote(&mut scenario);
            assert_eq!(summaries(&scenario.findings(), "no-quorum").is_empty(), has_gap);
        }
    }
}
