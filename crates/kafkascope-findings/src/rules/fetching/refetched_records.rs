//! `refetched-records`: a group gets the same offsets again.

use kafkascope_models::description::{Again, percent};

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut clients = Ordered::<_, (Tally, Again, u64, Ordered<_, ()>)>::default();
    for ((topic, _), reader) in cx.readers() {
        for (instance, share) in &reader.shares {
            let (tally, again, distinct, topics) = clients.entry((*instance, reader.group)).or_default();
            topics.extend((share.again.total() > 0).then_some((topic, ())));
            tally.append(&share.rewinds);
            (*again, *distinct) = (again.plus(share.again), *distinct + share.records.len());
        }
    }
    for ((instance, group), (tally, again, distinct, topics)) in clients {
        let topic = topics.keys().next().copied().filter(|_| topics.len() == 1);
        if tally.count == 0 || again.total() == 0 || percent(again.total(), distinct) < cx.threshold("percent") {
            continue;
        }
        let case = cases
            .add(Subject { topic, ..Subject::of(instance) }, &tally)
            .filter("api=Fetch")
            .also(Subject { group, ..Subject::ALL });
        case.with("topics", topics.len() as u64)
            .with("again", again.total())
            .with("distinct", distinct)
            .extent(again.total());
        match again.causes().into_iter().max_by_key(|(_, records)| *records) {
            Some((reason @ ("rebalance" | "restart" | "concurrent"), _)) => case.variant(reason).with("cause", reason),
            _ => case.severity_if(tally.count >= 3 && again.seek >= distinct.saturating_mul(2), Severity::Warning),
        };
    }
}
