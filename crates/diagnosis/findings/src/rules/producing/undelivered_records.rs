//! `undelivered-records`: the last attempt to send some records was refused or got no response.
//!
//! The capture must have all messages of the producer since the first failure, because a retry may be on any of its
//! connections. Refusals don't count if the last one sent the producer to another leader.

use kafkascope_models::model::{Aspect, Fate, TopicWriter};

use super::troubled::{TroubledWrites, troubled_writes};
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Undelivered {
        records: u64,
        refused: Option<u64>,
        unanswered: Option<u64>,
        are_all_refused: bool,
        errors: Details<ErrorCode>,
        is_deleted: bool,
    }
}

/// The failed records of a producer in all partitions of a topic.
#[derive(Default)]
struct Failed {
    requests: Tally,
    refused: u64,
    unanswered: u64,
    /// The error codes in the partitions that have refused records.
    codes: Details<i64>,
    /// A broker has closed a connection with an unanswered request.
    is_cut_off: bool,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (writer, Failed { requests, refused, unanswered, codes, is_cut_off }) in failed_by_writer(cx) {
        let Some(watched) = cx.watched_since(&requests, Aspect::Messages) else { continue };
        let records = refused + unanswered;
        let is_deleted = cx.names.is_deleted(writer.topic);
        let errors = codes.map(|code| ErrorCode(*code));
        let figures = Undelivered {
            records,
            refused: unless_zero(refused),
            unanswered: unless_zero(unanswered),
            are_all_refused: unanswered == 0,
            errors,
            is_deleted,
        };
        let case = cases.add_absence(writer.subject(), &requests, watched, figures);
        case.filter("api=Produce").extent(records);
        case.situation("it stopped waiting", unanswered > 0 && !is_cut_off);
        case.situation("the topic id is unknown", codes.common() == Some(&UNKNOWN_TOPIC_ID) && !is_deleted);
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
            if refused > 0 {
                failed.codes.merge(mishaps.errors.clone());
            }
            let mut connections = mishaps.unanswered.iter().filter_map(|batch| cx.connections.get(batch.connection));
            failed.is_cut_off |= connections.any(|connection| connection.closed_by_broker().is_some());
        }
    }
    by_writer
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;
    use kafkascope_query::codes::{NOT_ENOUGH_REPLICAS, UNKNOWN_TOPIC_ID};

    use crate::Finding;
    use crate::tests::{Link, Scenario, produce, rejected};

    fn refuse(errors: &[i64]) -> Finding {
        let mut scenario = Scenario::new();
        for (sequence, error) in (0..).zip(errors) {
            scenario.exchange(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &produce(sequence), &rejected(*error));
        }
        scenario.findings().into_iter().find(|finding| finding.info.name == "undelivered-records").unwrap()
    }

    #[test]
    fn names_the_errors_that_refused_the_records() {
        let finding = refuse(&[UNKNOWN_TOPIC_ID]);
        assert!(finding.summary.contains("UNKNOWN_TOPIC_ID"), "{}", finding.summary);
        assert!(finding.advice[0].contains("topic id") && !finding.remedy().contains("Flush"), "{:?}", finding.advice);

        let finding = refuse(&[NOT_ENOUGH_REPLICAS, UNKNOWN_TOPIC_ID]);
        assert!(finding.summary.contains("NOT_ENOUGH_REPLICAS and UNKNOWN_TOPIC_ID"), "{}", finding.summary);
    }
}
