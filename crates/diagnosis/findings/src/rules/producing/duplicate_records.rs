//! `duplicate-records`: records that a producer sent again are in the log twice.
//!
//! Each producer and topic is reported once. It is only a note if the capture can neither prove the duplicates nor rule
//! them out.

use kafkascope_models::model::TopicWriter;

use super::troubled::{TroubledWrites, troubled_writes};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Duplicates { resent: u64, records: u64, possible: Option<u64>, has_third_copies: bool }

    #[fills("Summary: possible")]
    struct PossibleDuplicates { resent: u64, possible: u64, are_all_possible: bool }
}

/// The retries of a producer in all partitions of a topic.
#[derive(Default)]
struct Retries {
    requests: Tally,
    /// The requests for the partitions that have proven duplicates.
    proving_requests: Tally,
    resent: u64,
    duplicates: u64,
    possible_duplicates: u64,
    has_third_copies: bool,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (writer, retries) in retries_by_writer(cx) {
        let possible = retries.possible_duplicates;
        let case = if retries.duplicates > 0 {
            let Retries { resent, duplicates, has_third_copies, .. } = retries;
            let figures = Duplicates { resent, records: duplicates, possible: unless_zero(possible), has_third_copies };
            cases.add(writer.subject(), &retries.proving_requests, figures)
        } else if possible > 0 {
            let resent = retries.resent.max(possible);
            let figures = PossibleDuplicates { resent, possible, are_all_possible: possible == resent };
            cases.add(writer.subject(), &retries.requests, figures).severity(Severity::Note)
        } else {
            continue;
        };
        case.filter("api=Produce").extent(retries.duplicates);
    }
}

fn retries_by_writer(cx: &Context<'_>) -> Ordered<TopicWriter, Retries> {
    let mut by_writer = Ordered::<TopicWriter, Retries>::default();
    for TroubledWrites { writer, written, mishaps } in troubled_writes(cx) {
        if mishaps.resent == 0 && written.duplicates == 0 && written.possible_duplicates == 0 {
            continue;
        }
        let retries = by_writer.entry(writer).or_default();
        retries.requests.append(&mishaps.resends);
        retries.resent += mishaps.resent;
        retries.possible_duplicates += written.possible_duplicates;
        if written.duplicates > 0 {
            retries.proving_requests.append(&mishaps.resends);
            retries.duplicates += written.duplicates;
            retries.has_third_copies |= mishaps.has_third_copies;
        }
    }
    by_writer
}
