//! `wrong-voter`: a controller answers Vote or `BeginQuorumEpoch` with `INVALID_VOTER_KEY`, so it isn't the voter for which the
//! request was meant.

use crate::prelude::*;

figures! {
    /// The voters whose requests went to that controller, if these requests were captured.
    #[fills("Summary")]
    struct IntendedVoters { ids: Option<String>, are_many: bool }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (address, voter) in cx.nodes.clusters().flat_map(|cluster| cluster.quorum.voter_addresses()) {
        if voter.refusals.count == 0 {
            continue;
        }
        let ids = if voter.expected.is_empty() { None } else { Some(numbers(&voter.expected)) };
        let figures = IntendedVoters { ids, are_many: voter.expected.len() > 1 };
        let case = cases.add(Subject::ALL.broker(address), &voter.refusals, figures);
        case.filter("error=INVALID_VOTER_KEY").situation("voters share the address", seen(voter.expected.len() > 1));
    }
}
