//! `out-of-order-sequence`: the broker has lost track of a producer's batches.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let outcomes = cx.by_writer(|_, mishaps| {
        (&mishaps.failures, [true, false].map(|it| u64::from(mishaps.is_sequence_restored() == Some(it))))
    });
    for ((instance, topic, code), tally) in cx.producers.sequence_gaps.rows() {
        let outcome = outcomes.get(&Subject::of(*instance).topic(*topic));
        let is_restored = *code == OUT_OF_ORDER_SEQUENCE_NUMBER && outcome.is_some_and(|(_, [_, open])| *open == 0);
        if tally.count >= cx.threshold("count") && !is_restored {
            let error = cx.error(*code);
            cases
                .add(Subject::of(*instance).topic(*topic), tally)
                .filter(format!("error={error}"))
                .with("error", error);
        }
    }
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
        assert_eq!(findings, ["shop got OUT_OF_ORDER_SEQUENCE_NUMBER for orders"]);
    }

    #[test]
    fn ignores_consequences_of_other_errors() {
        assert!(reject(&[NOT_LEADER_OR_FOLLOWER, OUT_OF_ORDER_SEQUENCE_NUMBER]).is_empty());
    }
}
