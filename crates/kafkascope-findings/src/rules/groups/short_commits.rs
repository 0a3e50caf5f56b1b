//! `short-commits`: a consumer commits the offset of its last record instead of the next one.

use crate::prelude::*;

/// One or two may be of a record that is still being processed.
const MIN_COMMITS: u64 = 3;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut topics = Ordered::<_, (Tally, bool)>::default();
    for ((instance, (topic, _)), position) in cx.ledger.positions.all.rows() {
        let (tally, may_be_right) = topics.entry(Subject::of(*instance).topic(*topic)).or_default();
        position.short_commits.iter().for_each(|commits| tally.append(commits));
        *may_be_right |= position.has_committed_all || cx.survey.sight.client(*instance).is_none();
    }
    for (subject, (tally, _)) in
        topics.iter().filter(|(_, (tally, may_be_right))| tally.count >= MIN_COMMITS && !may_be_right)
    {
        cases.add(*subject, tally).filter("api=OffsetCommit");
    }
}
