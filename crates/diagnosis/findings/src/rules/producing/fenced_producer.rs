//! `fenced-producer`: a transactional producer got `PRODUCER_FENCED` or `INVALID_PRODUCER_EPOCH`.
//!
//! It was replaced by another one, or its transaction timed out. The successor is named if it registered in the capture.

use crate::prelude::*;

/// A producer that was replaced only gets errors for the requests that were under way. Later ones follow a new start.
const MIN_RIVALRY: Duration = Duration::from_seconds(5);

figures! {
    #[fills("Summary")]
    struct FencedProducer {
        error: ErrorCode,
        successor: Option<Client>,
        /// The successor has the same client id.
        is_namesake: bool,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (producer, fenced) in cx.producers.transactions.fenced_producers() {
        let successor = fenced.successor.map(Instance::client);
        let is_namesake = successor == Some(producer.instance.client());
        let figures = FencedProducer { error: ErrorCode(fenced.code), successor, is_namesake };
        let case = cases.add(Subject::of(producer.instance).transaction(producer.id), &fenced.responses, figures);
        case.filter("error in {PRODUCER_FENCED, INVALID_PRODUCER_EPOCH}");
        let is_repeated = fenced.responses.duration() >= MIN_RIVALRY;
        case.situation("another has taken over", seen(successor.is_some()));
        case.situation("they keep fencing each other", seen(successor.is_some() && is_repeated));
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};
    use kafkascope_query::codes::PRODUCER_FENCED;

    const ID: &str = "transactionalId";

    /// Two producers register in this order. Then the broker rejects the first.
    fn produce(producers: &[Link], error: i64) -> Vec<String> {
        let mut scenario = Scenario::new();
        for link in producers {
            let request = [(ID, text("billing")), ("producerId", int(-1))];
            scenario.exchange(*link, ApiKey::INIT_PRODUCER_ID, 4, &request, &[]);
        }
        let response = [("errorCode", int(error))];
        scenario.exchange(Link("one", 1, 1), ApiKey::END_TXN, 3, &[(ID, text("billing"))], &response);
        summaries(&scenario.findings(), "fenced-producer")
    }

    #[test]
    fn names_the_other_producer() {
        let (one, two, same) = (Link("one", 1, 1), Link("two", 2, 1), Link("one", 2, 1));
        let findings = produce(&[one, two], PRODUCER_FENCED);
        assert_eq!(findings, ["one was fenced (PRODUCER_FENCED): two has taken over transactional id billing"]);
        let findings = produce(&[one, same], PRODUCER_FENCED);
        let other = "another producer with the same client id";
        assert_eq!(
            findings,
            [format!("one was fenced (PRODUCER_FENCED): {other} has taken over transactional id billing")]
        );
        let findings = produce(&[one], PRODUCER_FENCED);
        assert_eq!(findings, ["one was fenced (PRODUCER_FENCED) for transactional id billing"]);
    }

    #[test]
    fn ignores_successors_of_closed_producers() {
        assert!(produce(&[Link("one", 1, 1), Link("two", 2, 1)], 0).is_empty());
    }
}
