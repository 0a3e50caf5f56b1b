//! `fenced-producer`: a transactional producer got `PRODUCER_FENCED` or `INVALID_PRODUCER_EPOCH`.
//!
//! It was replaced by another one, or its transaction timed out. Either reason is only named if the capture shows it.

use crate::prelude::*;

/// A producer that was replaced only gets errors for the requests that were in flight. Later ones follow a new start.
const MIN_RIVALRY: Duration = Duration::from_seconds(5);

figures! {
    #[fills("Summary")]
    struct Fenced { errors: Details<ErrorCode> }

    #[fills("Summary: replaced")]
    struct Replaced {
        errors: Details<ErrorCode>,
        successors: Details<Client>,
        /// All successors have its own client id.
        is_namesake: bool,
    }

    #[fills("Summary: timeout")]
    struct TimedOut { errors: Details<ErrorCode>, timeouts: Details<Duration> }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (producer, fenced) in cx.producers.transactions.fenced_producers() {
        let subject = Subject::of(producer.instance).transaction(producer.id);
        let errors = fenced.codes.map(|code| ErrorCode(*code));
        let case = if !fenced.successors.is_empty() {
            let successors = fenced.successors.map(|successor| successor.client());
            let is_namesake = successors.common() == Some(&producer.instance.client());
            let case = cases.add(subject, &fenced.responses, Replaced { errors, successors, is_namesake });
            let is_repeated = fenced.responses.duration() >= MIN_RIVALRY;
            case.situation("they keep fencing each other", is_repeated && fenced.timeouts.is_empty())
        } else if !fenced.timeouts.is_empty() {
            cases.add(subject, &fenced.responses, TimedOut { errors, timeouts: fenced.timeouts.clone() })
        } else {
            cases.add(subject, &fenced.responses, Fenced { errors })
        };
        case.filter("error in {PRODUCER_FENCED, INVALID_PRODUCER_EPOCH}");
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;
    use kafkascope_query::codes::{INVALID_PRODUCER_EPOCH, PRODUCER_FENCED};

    use crate::tests::{Link, Scenario, int, summaries, text};

    const ID: &str = "transactionalId";
    const ONE: Link = Link("one", 1, 1);

    /// The producers register in this order, and get the epochs from 0 on.
    fn register(scenario: &mut Scenario, producers: &[Link]) {
        for (epoch, link) in (0..).zip(producers) {
            let request = [(ID, text("billing")), ("producerId", int(-1)), ("transactionTimeoutMs", int(5000))];
            scenario.exchange(*link, ApiKey::INIT_PRODUCER_ID, 4, &request, &[("producerEpoch", int(epoch))]);
        }
    }

    /// The producer with epoch 0 ends a transaction.
    fn end(scenario: &mut Scenario, error: i64) {
        scenario.exchange(ONE, ApiKey::END_TXN, 3, &[(ID, text("billing"))], &[("errorCode", int(error))]);
    }

    fn fence(producers: &[Link], errors: &[i64]) -> Vec<String> {
        let mut scenario = Scenario::new();
        scenario.exchange(ONE, ApiKey::METADATA, 9, &[], &[]);
        register(&mut scenario, producers);
        for error in errors {
            end(&mut scenario, *error);
        }
        summaries(&scenario.findings(), "fenced-producer")
    }

    #[test]
    fn names_the_other_producer() {
        let evidence = "It got PRODUCER_FENCED after";
        assert_eq!(
            fence(&[ONE, Link("two", 2, 1)], &[PRODUCER_FENCED]),
            [format!("one was fenced by two. {evidence} two had taken over transactional id billing.")]
        );
        let other = "another producer with the same client id";
        assert_eq!(
            fence(&[ONE, Link("one", 2, 1)], &[PRODUCER_FENCED]),
            [format!("one was fenced by {other}. {evidence} that producer had taken over transactional id billing.")]
        );
    }

    #[test]
    fn a_producer_is_not_its_own_successor() {
        for coordinator in [ONE, Link("one", 2, 2)] {
            let expected =
                "transactional producer one was fenced. It got PRODUCER_FENCED for transactional id billing.";
            assert_eq!(fence(&[coordinator], &[PRODUCER_FENCED]), [expected]);
        }
    }

    #[test]
    fn names_all_errors() {
        let findings = fence(&[ONE], &[INVALID_PRODUCER_EPOCH, PRODUCER_FENCED]);
        assert!(findings[0].contains("got INVALID_PRODUCER_EPOCH and PRODUCER_FENCED for"), "{findings:?}");
    }

    #[test]
    fn a_timeout_is_no_new_instance() {
        for (milliseconds, has_timed_out) in [(9000, true), (1000, false)] {
            let mut scenario = Scenario::new();
            register(&mut scenario, &[ONE]);
            scenario.exchange(ONE, ApiKey::ADD_OFFSETS_TO_TXN, 3, &[(ID, text("billing"))], &[]);
            scenario.wait(milliseconds);
            end(&mut scenario, PRODUCER_FENCED);
            let finding = scenario.findings().remove(0);
            assert_eq!(finding.summary.contains("past its timeout of 5 s"), has_timed_out, "{}", finding.summary);
            assert_eq!(finding.remedy().contains("instance"), !has_timed_out, "{}", finding.remedy());
        }
    }

    #[test]
    fn ignores_successors_of_closed_producers() {
        assert_eq!(fence(&[ONE, Link("two", 2, 1)], &[0]), [""; 0]);
    }
}
