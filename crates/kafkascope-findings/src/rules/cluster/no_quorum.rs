//! `no-quorum`: an election that doesn't end.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for quorum in cx.cluster.all().map(|cluster| &cluster.quorum) {
        let campaign = &quorum.campaign;
        let is_watched = quorum.longest_pause.is_none_or(|it| cx.coverage.confirm(it, &cx.connections).is_some());
        if is_watched && campaign.count > 0 && campaign.duration() >= cx.seconds() {
            cases.add(Subject::ALL, campaign).filter("api=Vote");
        }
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
