//! `out-of-order-sequence`: the broker has lost track of a producer's batches.
//!
//! A producer got `OUT_OF_ORDER_SEQUENCE_NUMBER` or `UNKNOWN_PRODUCER_ID` for a topic at least `count` times, not counting
//! batches that were in flight behind a refused one. `OUT_OF_ORDER_SEQUENCE_NUMBER` is harmless if the same batch was
//! accepted later.

use kafkascope_models::model::{SequenceError, TopicWriter};

use super::troubled::{TroubledWrites, troubled_writes};
use crate::prelude::*;

figures! {
    #[fills("Summary", "Summary: unknown")]
    struct OutOfSequence { error: ErrorCode }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let restored = writers_back_in_sequence(cx);
    for (&SequenceError { writer, code }, responses) in cx.producers.sequence_errors() {
        // A batch can overtake an earlier one when the leader changes. Nothing is missing then.
        if code == OUT_OF_ORDER_SEQUENCE_NUMBER && restored.contains(&writer) {
            continue;
        }
        if responses.count >= cx.threshold("count") {
            let case = cases.add(writer.subject(), responses, OutOfSequence { error: ErrorCode(code) });
            case.filter(format!("error={}", cx.error(code)));
            if code == UNKNOWN_PRODUCER_ID {
                case.variant("unknown");
            }
        }
    }
}

/// The writers whose batch was accepted unchanged in each partition that had refused one for its sequence number.
fn writers_back_in_sequence(cx: &Context<'_>) -> HashSet<TopicWriter> {
    let mut resumed = HashSet::default();
    let mut stuck = HashSet::default();
    for TroubledWrites { writer, mishaps, .. } in troubled_writes(cx) {
        if mishaps.is_out_of_sequence() {
            stuck.insert(writer);
        } else if mishaps.has_resumed_sequence() {
            resumed.insert(writer);
        }
    }
    resumed.difference(&stuck).copied().collect()
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries};
    use crate::tests::{produce, rejected};
    use kafkascope_query::codes::{NOT_LEADER_OR_FOLLOWER, OUT_OF_ORDER_SEQUENCE_NUMBER};

    /// Sends batches that the broker rejects with these errors.
    fn reject(errors: &[i64]) -> Vec<String> {
        let mut scenario = Scenario::new();
        for (first, error) in (0..).zip(errors) {
            scenario.exchange(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &produce(first), &rejected(*error));
        }
        summaries(&scenario.findings(), "out-of-order-sequence")
    }

    #[test]
    fn reports_missing_records() {
        // The second batch is rejected because of the first.
        let findings = reject(&[OUT_OF_ORDER_SEQUENCE_NUMBER, OUT_OF_ORDER_SEQUENCE_NUMBER]);
        let expected = "a broker refused records of shop for orders as out of sequence. The producer got \
                        OUT_OF_ORDER_SEQUENCE_NUMBER.";
        assert_eq!(findings, [expected]);
    }

    #[test]
    fn ignores_consequences_of_other_errors() {
        assert_eq!(reject(&[NOT_LEADER_OR_FOLLOWER, OUT_OF_ORDER_SEQUENCE_NUMBER]), [""; 0]);
    }
}
