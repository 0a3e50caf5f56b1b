//! `open-transaction`: a transaction was open for at least `seconds`, or its producer disconnected without ending it.
//!
//! Only one transaction of each transactional id is reported. Its [`Standing`] decides the severity.

use kafkascope_base::measured::Measured;
use kafkascope_models::model::{OpenTime, TransactionOutcome};
use kafkascope_models::scene::{LongestTransaction, longest_transactions};

use super::standing::Standing;
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct LongTransaction {
        open: Measured<Duration>,
        timeout: Option<Duration>,
        has_timed_out: bool,
        is_committed: bool,
        is_aborted: bool,
        is_open: bool,
    }

    #[fills("Summary: abandoned")]
    struct Abandoned { open: Measured<Duration>, has_timed_out: bool }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_duration = cx.duration_threshold("seconds");
    for longest in longest_transactions(cx) {
        if longest.open.least >= min_duration || longest.abandoned.is_some() {
            report(cases, &longest);
        }
    }
}

fn report(cases: &mut Cases, longest: &LongestTransaction<'_>) {
    let transaction = longest.transaction;
    let OpenTime { least, most, has_timed_out } = longest.open;
    // The summary says of an open transaction that this is its age at the end of the capture.
    let has_end = most == Some(least) || transaction.is_open() && !has_timed_out;
    let open = match longest.start {
        Some(watched) if has_end => watched.exact(least),
        _ => Measured::at_least(least),
    };
    let subject = Subject::of(transaction.instance).transaction(longest.id);
    let case = if let Some(watched) = longest.abandoned {
        cases.add_absence(subject, &transaction.requests, watched, Abandoned { open, has_timed_out })
    } else {
        let figures = LongTransaction {
            open,
            timeout: transaction.timeout,
            has_timed_out,
            is_committed: transaction.outcome == Some(TransactionOutcome::Committed),
            is_aborted: matches!(transaction.outcome, Some(TransactionOutcome::Aborted(_))),
            is_open: transaction.is_open(),
        };
        cases.add(subject, &transaction.requests, figures)
    };
    Standing::of(longest).set_severity(case);
    case.extent(least).situation("it has timed out", has_timed_out);
    case.situation("it is still open", transaction.is_open() && !has_timed_out);
    // Its topics and its whole period link it to the consumers that it blocks.
    case.topics.extend(&transaction.topics);
    if let Some(start) = transaction.requests.first() {
        case.tally.extend_to(start + least);
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};
    use kafkascope_query::codes::*;

    use crate::tests::{Link, Scenario, int, produce, rejected, summaries, text};

    const LEDGER: Link = Link("ledger", 1, 1);

    /// Begins a transaction. Another client sends the last message of the capture.
    fn transaction(seconds: u64, end: impl Fn(&mut Scenario)) -> Vec<String> {
        let mut scenario = Scenario::new();
        scenario.exchange(LEDGER, ApiKey::ADD_OFFSETS_TO_TXN, 3, &[("transactionalId", text("transfer"))], &[]);
        scenario.wait(seconds * 1000);
        end(&mut scenario);
        scenario.exchange(Link("report", 2, 1), ApiKey::METADATA, 9, &[], &[]);
        summaries(&scenario.findings(), "open-transaction")
    }

    fn commit(scenario: &mut Scenario) {
        scenario.exchange(LEDGER, ApiKey::END_TXN, 3, &[("transactionalId", text("transfer"))], &[]);
        scenario.wait(60_000);
    }

    #[test]
    fn reports_transactions_that_take_long() {
        let expected =
            |end| format!("ledger kept a transaction open for at least 20 s. Its transactional id is transfer. {end}");
        assert_eq!(transaction(20, commit), [expected("The transaction was then aborted.")]);
        assert_eq!(transaction(20, |_| {}), [expected("The transaction is still open at the end of the capture.")]);
    }

    #[test]
    fn reports_producers_that_disappear() {
        let expected = "ledger disconnected without ending its transaction. The transaction has been open for at least 1 s, \
                        under transactional id transfer.";
        assert_eq!(transaction(1, |scenario| scenario.close(LEDGER, Side::Request)), [expected]);
        assert_eq!(transaction(1, |scenario| scenario.close(LEDGER, Side::Response)), [""; 0]);
    }

    #[test]
    fn ignores_short_transactions() {
        assert_eq!(transaction(9, commit), [""; 0]);
        assert_eq!(transaction(9, |_| {}), [""; 0]);
    }

    /// Registers producer 7, which then writes with epoch 0.
    fn begin(timeout_ms: i64, error: i64) -> Scenario {
        let (mut scenario, id) = (Scenario::new(), ("transactionalId", text("transfer")));
        let request = [id.clone(), ("transactionTimeoutMs", int(timeout_ms))];
        scenario.exchange(LEDGER, ApiKey::INIT_PRODUCER_ID, 2, &request, &[("producerId", int(7))]);
        scenario.exchange(LEDGER, ApiKey::PRODUCE, 9, &[&produce(0)[..], &[id]].concat(), &rejected(error));
        scenario
    }

    fn after_30_seconds(mut scenario: Scenario) -> Vec<String> {
        scenario.wait(30_000);
        scenario.exchange(Link("report", 2, 1), ApiKey::METADATA, 9, &[], &[]);
        summaries(&scenario.findings(), "open-transaction")
    }

    #[test]
    fn a_refused_request_begins_none() {
        assert_eq!(after_30_seconds(begin(60_000, 0)).len(), 1);
        assert_eq!(after_30_seconds(begin(60_000, INVALID_PRODUCER_EPOCH)), [""; 0]);
    }

    #[test]
    fn a_marker_with_a_later_epoch_ends_it() {
        for (epoch, count) in [(0, 1), (1, 0)] {
            let mut scenario = begin(60_000, 0);
            let marker = [("markers[0].producerId", int(7)), ("markers[0].producerEpoch", int(epoch))];
            scenario.exchange(Link("broker-1", 3, 1), ApiKey::WRITE_TXN_MARKERS, 1, &marker, &[]);
            assert_eq!(after_30_seconds(scenario).len(), count, "{epoch}");
        }
    }

    #[test]
    fn is_not_followed_after_its_producer_is_fenced_or_its_coordinator_moves() {
        for (producer, error, count) in
            [(7, PRODUCER_FENCED, 0), (6, PRODUCER_FENCED, 1), (7, CONCURRENT_TRANSACTIONS, 1), (7, NOT_COORDINATOR, 0)]
        {
            let mut scenario = begin(60_000, 0);
            let request = [("transactionalId", text("transfer")), ("producerId", int(producer))];
            scenario.exchange(LEDGER, ApiKey::END_TXN, 3, &request, &[("errorCode", int(error))]);
            assert_eq!(after_30_seconds(scenario).len(), count, "{producer} {error}");
        }
    }

    #[test]
    fn is_not_assumed_to_outlast_its_timeout() {
        assert_eq!(after_30_seconds(begin(2500, 0)), [""; 0]);
        let expected = "ledger kept a transaction open for at least 15 s. Its transactional id is transfer. The \
                        transaction outlasted its timeout of 15 s.";
        assert_eq!(after_30_seconds(begin(15_000, 0)), [expected]);
    }
}
