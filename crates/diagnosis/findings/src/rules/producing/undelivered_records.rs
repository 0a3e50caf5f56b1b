//! `undelivered-records`: the last attempt to send some records was refused or got no response.
//!
//! The capture must have all messages of the producer since the first failure, because a retry may be on any of its
//! connections. Refusals don't count if the last one sent the producer to another leader.

use kafkascope_models::model::{Aspect, Fate, TopicWriter};

use super::troubled::{TroubledWrites, troubled_writes};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Undelivered { records: u64, refused: Option<u64>, unanswered: Option<u64> }
}

/// The failed records of a producer in all partitions of a topic.
#[derive(Default)]
struct Failed {
    requests: Tally,
    refused: u64,
    unanswered: u64,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (writer, Failed { requests, refused, unanswered }) in failed_by_writer(cx) {
        let Some(watched) = cx.watched_since(&requests, Aspect::Messages) else { continue };
        let records = refused + unanswered;
        let figures = Undelivered { records, refused: unless_zero(refused), unanswered: unless_zero(unanswered) };
        let case = cases.add_absence(writer.subject(), &requests, watched, figures);
        case.filter("api=Produce").extent(records).situation("all were refused", unanswered == 0);
    }
}

fn failed_by_writer(cx: &Context<'_>) -> Ordered<TopicWriter, Failed> {
    let mut by_writer = Ordered::<TopicWriter, Failed>::default();
    for TroubledWrites { writer, written, mishaps } in troubled_writes(cx) {
        let fates = written.fates;
        // A client that is sent to the leader of the partition goes on with a broker that the capture may not have.
        let refused = if mishaps.is_redirected() { 0 } else { fates.get(Fate::Refused) };
        let unanswered = fates.get(Fate::Unanswered);
        if refused > 0 || unanswered > 0 {
            let failed = by_writer.entry(writer).or_default();
            failed.requests.append(&mishaps.failures);
            failed.refused += refused;
            failed.unanswered += unanswered;
        }
    }
    by_writer
}
