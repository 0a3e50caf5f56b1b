//! `fenced-producer`: a transactional producer was replaced by another one, or its transaction timed out.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for ((instance, id), fenced) in cx.producers.transactions.fenced.rows() {
        let successor = fenced.successor.map(Instance::client);
        let case = cases.add(Subject::of(*instance).transaction(*id), &fenced.responses);
        case.filter("error in {PRODUCER_FENCED, INVALID_PRODUCER_EPOCH}").with("error", cx.error(fenced.code));
        case.with("successor", successor).with("is_namesake", successor == Some(instance.client()));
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
