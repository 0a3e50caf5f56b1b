//! `reordered-records`: a producer sent records again, and they were written after records that it had first sent later.

use kafkascope_models::model::TopicWriter;

use super::troubled::{TroubledWrites, troubled_writes};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Reordered { records: u64 }
}

/// The overtaken records of a producer in all partitions of a topic.
#[derive(Default)]
struct Overtaken {
    retries: Tally,
    records: u64,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut by_writer = Ordered::<TopicWriter, Overtaken>::default();
    for TroubledWrites { writer, mishaps, .. } in troubled_writes(cx) {
        if mishaps.reordered > 0 {
            let overtaken = by_writer.entry(writer).or_default();
            overtaken.retries.append(&mishaps.resends);
            overtaken.records += mishaps.reordered;
        }
    }
    for (writer, Overtaken { retries, records }) in by_writer {
        cases.add(writer.subject(), &retries, Reordered { records }).filter("api=Produce").extent(records);
    }
}
