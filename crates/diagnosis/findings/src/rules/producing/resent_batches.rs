//! `resent-batches`: a producer sends batches again because the broker didn't answer.
//!
//! At least `count` of its requests repeat batches of a topic that weren't refused. They don't count if the broker closed
//! the connection of the first attempt, or if the capture may have missed a response there.

use kafkascope_models::model::{RepeatedRequests, TopicWriter, UnansweredWriter};
use kafkascope_protocol::protocol::Side;

use crate::defaults::is_below_timeout;
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Resent { longest: Duration }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (writer, RepeatedRequests { requests, longest_wait }) in timeouts_by_writer(cx) {
        if requests.count >= cx.threshold("count") {
            let case = cases.add(writer.subject(), &requests, Resent { longest: longest_wait });
            case.filter("api=Produce type=request").situation("it gave up early", is_below_timeout(longest_wait));
        }
    }
}

fn timeouts_by_writer(cx: &Context<'_>) -> Ordered<TopicWriter, RepeatedRequests> {
    let mut by_writer = Ordered::<TopicWriter, RepeatedRequests>::default();
    for (&UnansweredWriter { writer, connection }, repeated) in cx.producers.repeated_requests() {
        if cx.connections.get(connection).is_some_and(|original| may_have_other_reason(cx, original, repeated)) {
            continue;
        }
        let total = by_writer.entry(writer).or_default();
        total.requests.append(&repeated.requests);
        total.longest_wait = total.longest_wait.max(repeated.longest_wait);
    }
    by_writer
}

/// Whether something else than a timeout may have ended the first attempts on the `original` connection.
fn may_have_other_reason(cx: &Context<'_>, original: &Connection, repeated: &RepeatedRequests) -> bool {
    // Batches are also sent again when a broker restarts.
    if original.closed_by_broker().is_some() {
        return true;
    }
    // A response that the capture has missed may have refused the batch.
    let Some((first_retry, last_retry)) = repeated.requests.times else { return false };
    let waiting = (first_retry - repeated.longest_wait, last_retry);
    cx.coverage.sent_by(Side::Response, original, waiting).is_none()
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::{Link, Scenario, summaries};
    use crate::tests::{produce, rejected};
    use kafkascope_query::codes::NOT_LEADER_OR_FOLLOWER;

    const LINK: Link = Link("shop", 1, 1);

    /// Sends three batches, loses the connection after a while, and sends them again.
    fn resend(seconds: u64, closed_by: Side, error: Option<i64>) -> Vec<String> {
        let mut scenario = Scenario::new();
        scenario.exchange(LINK, ApiKey::API_VERSIONS, 3, &[], &[]);
        let ids = [0, 1, 2].map(|first| scenario.request(LINK, ApiKey::PRODUCE, 9, &produce(first)));
        scenario.wait(seconds * 1000);
        if let Some(error) = error {
            for id in ids {
                scenario.response(LINK, ApiKey::PRODUCE, 9, id, &rejected(error));
            }
        }
        scenario.close(LINK, closed_by);
        for first in 0..3 {
            scenario.exchange(Link("shop", 2, 1), ApiKey::PRODUCE, 9, &produce(first), &[]);
        }
        summaries(&scenario.findings(), "resent-batches")
    }

    #[test]
    fn reports_timeouts() {
        let expected = "producer shop gave up waiting and resent batches to topic orders. It repeated batches in 3 requests \
                        within 2 ms, after waiting up to 30 s.";
        assert_eq!(resend(30, Side::Request, None), [expected]);
    }

    #[test]
    fn recognizes_batches_without_sequence_numbers() {
        for (port, expected) in [(2, 1), (1, 0)] {
            let mut scenario = Scenario::new();
            for link in [LINK, Link("shop", port, 1)] {
                for number in 0..3 {
                    let mut values = produce(number);
                    for (_, value) in &mut values {
                        if let kafkascope_protocol::encode::Datum::Records(Some(batch)) = value {
                            // Checksum and producer id.
                            batch[17..21].fill(number.try_into().unwrap());
                            batch[43..51].fill(0xff);
                        }
                    }
                    scenario.request(link, ApiKey::PRODUCE, 9, &values);
                }
                scenario.wait(30_000);
            }
            assert_eq!(summaries(&scenario.findings(), "resent-batches").len(), expected);
        }
    }

    #[test]
    fn ignores_restarts_and_errors() {
        assert_eq!(resend(30, Side::Response, None), [""; 0]);
        assert_eq!(resend(30, Side::Request, Some(NOT_LEADER_OR_FOLLOWER)), [""; 0]);
    }
}
