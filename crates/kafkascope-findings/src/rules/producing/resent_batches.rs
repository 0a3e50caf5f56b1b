//! `resent-batches`: a producer sends batches again because the broker didn't answer.

use kafkascope_protocol::protocol::Side;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut topics = Ordered::<_, (Tally, i64)>::default();
    for ((instance, topic, connection), (requests, wait)) in cx.producers.resends.rows() {
        // A response that the capture has missed may have rejected the batch.
        let waits = requests.times.map(|(first, last)| (first.after(-wait), last));
        let first_attempts = cx.connections.get(*connection).zip(waits);
        if first_attempts.is_some_and(|(known, waits)| cx.coverage.sent_by(Side::Response, known, waits).is_none()) {
            continue;
        }
        // Batches are also sent again when a broker restarts.
        if cx.connections.get(*connection).and_then(Connection::closed_by_broker).is_none() {
            let (tally, longest) = topics.entry(Subject::of(*instance).topic(*topic)).or_default();
            tally.append(requests);
            *longest = (*wait).max(*longest);
        }
    }
    for (subject, (tally, longest)) in topics.into_iter().filter(|(_, (it, _))| it.count >= cx.threshold("count")) {
        cases.add(subject, &tally).filter("api=Produce type=request").with("longest", Duration(longest));
    }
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
        let expected = "shop sent batches for orders again 3 times in 2 ms, after waiting up to 30 s";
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
        assert!(resend(30, Side::Response, None).is_empty());
        assert!(resend(30, Side::Request, Some(NOT_LEADER_OR_FOLLOWER)).is_empty());
    }
}
