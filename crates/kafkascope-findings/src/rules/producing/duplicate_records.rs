//! `duplicate-records`: records that a producer sent again are in the log twice.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let topics = cx.by_writer(|written, mishaps| {
        (&mishaps.resends, [written.duplicates, written.possible_duplicates, mishaps.resent])
    });
    // Only some partitions of a topic may have duplicates, so their requests are the evidence.
    let cited = cx.by_writer(|written, mishaps| (&mishaps.resends, [written.duplicates]));
    for (subject, (tally, [records, possible, resent])) in topics.into_iter().filter(|(_, (_, it))| it[0] + it[1] > 0) {
        let case = cases
            .add(subject, cited.get(&subject).map_or(&tally, |(tally, _)| tally))
            .filter("api=Produce")
            .extent(records)
            .with("resent", resent);
        case.with("records", some(records)).with("possible", some(possible)).severity_if(records == 0, Severity::Note);
        case.variant_if(records == 0, "possible");
    }
}
