//! `commit-rejected`: offsets can't be committed because the group has moved on.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let expected = super::rebalance_loop::expected(cx);
    for ((group, instance), rejected) in cx.members.rejected_commits.rows() {
        if rejected.rounds >= cx.threshold("count") {
            let errors = rejected.codes.iter().map(|code| cx.error(*code));
            let case = cases.add(Subject::of(*instance).group(*group), &rejected.responses);
            case.filter_list(["api in {OffsetCommit, TxnOffsetCommit} error in {", ", ", "}"], errors);
            case.with("errors", case.listed.items.join(", ")).with("is_stranger", rejected.is_stranger);
            // A rebalance overtakes the commits that are under way. After other errors, the member has missed one.
            let is_overtaken =
                rejected.codes.iter().all(|it| matches!(*it, REBALANCE_IN_PROGRESS | STALE_MEMBER_EPOCH));
            let is_expected = expected.get(group).is_some_and(|count| rejected.generations <= *count);
            case.severity_if(is_overtaken && is_expected && !rejected.is_stranger, Severity::Note);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::Member;
    use crate::tests::{Link, Scenario, summaries};

    fn commit(pause: u64, errors: &[i64]) -> Vec<crate::Finding> {
        let mut scenario = Scenario::new();
        for error in errors {
            Member { link: Link("billing-1", 1, 1), id: "a" }.commit(&mut scenario, *error);
            scenario.wait(pause);
        }
        scenario.findings()
    }

    #[test]
    fn reports_repeated_errors() {
        let findings = commit(999, &[ILLEGAL_GENERATION, 0, ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID]);
        let expected = "billing-1 couldn't commit offsets of group billing 3 times in 3 s (ILLEGAL_GENERATION, \
                        UNKNOWN_MEMBER_ID): the group was rebalancing, or had moved on without it";
        assert_eq!(summaries(&findings, "commit-rejected"), [expected]);
        assert_eq!(findings[0].evidence[0].field.as_ref().unwrap().path, "topics[0].partitions[0].errorCode");
    }

    #[test]
    fn ignores_commits_that_a_rebalance_overtakes() {
        assert!(commit(9, &[REBALANCE_IN_PROGRESS; 9]).is_empty());
    }
}
