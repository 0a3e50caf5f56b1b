//! When the duration of a transaction is exact, and when a bound. The expected values are those that the scenarios play.

use kafkascope_base::duration::Duration;
use kafkascope_base::measured::Measured;
use kafkascope_models::scene::{Connectivity, longest_transactions};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{CONCURRENT_TRANSACTIONS, PRODUCER_FENCED};

use super::{Link, Scenario, Set, int, text};

const LEDGER: Link = Link("ledger", 1, 1);

fn ids() -> Vec<Set<'static>> {
    vec![("transactionalId", text("transfer")), ("producerId", int(7))]
}

/// The duration in seconds of a transaction with a timeout of 30 s, after `seconds` and an event.
fn duration(has_start: bool, seconds: u64, event: impl Fn(&mut Scenario)) -> Measured<i64> {
    let mut scenario = Scenario::new();
    if has_start {
        let request = [("transactionalId", text("transfer")), ("transactionTimeoutMs", int(30_000))];
        scenario.exchange(LEDGER, ApiKey::INIT_PRODUCER_ID, 2, &request, &[("producerId", int(7))]);
    }
    scenario.exchange(LEDGER, ApiKey::ADD_OFFSETS_TO_TXN, 3, &ids(), &[]);
    scenario.wait(seconds * 1000);
    event(&mut scenario);
    scenario.exchange(Link("report", 2, 1), ApiKey::METADATA, 9, &[], &[]);
    scenario.analyze(|analysis| {
        let longest = longest_transactions(Connectivity::new(analysis.models()).models).remove(0);
        longest.open.duration(longest.start).map(Duration::seconds)
    })
}

fn abort(error: i64) -> impl Fn(&mut Scenario) {
    move |scenario| scenario.exchange(LEDGER, ApiKey::END_TXN, 3, &ids(), &[("errorCode", int(error))])
}

#[test]
fn is_exact_from_its_first_write_to_its_end() {
    assert_eq!(duration(true, 5, abort(0)), Measured::exact(5));
    assert_eq!(duration(false, 5, abort(0)), Measured::at_least(5));
}

#[test]
fn is_a_lower_bound_without_its_end() {
    assert_eq!(duration(true, 5, |_| {}), Measured::at_least(5));
    assert_eq!(duration(true, 50, |_| {}), Measured::at_least(30));
}

#[test]
fn is_an_upper_bound_if_its_producer_finds_out_later() {
    assert_eq!(duration(true, 5, abort(PRODUCER_FENCED)), Measured::at_most(5));
    assert_eq!(duration(true, 50, abort(PRODUCER_FENCED)), Measured::at_most(50));
    assert_eq!(duration(true, 50, abort(0)), Measured::at_most(50));
}

#[test]
fn ends_with_a_successor_only_if_that_has_to_wait() {
    for (error, expected) in [(CONCURRENT_TRANSACTIONS, Measured::exact(35)), (0, Measured::at_most(35))] {
        let register = |scenario: &mut Scenario| {
            let request = [("transactionalId", text("transfer"))];
            let id = scenario.request(Link("next", 3, 1), ApiKey::INIT_PRODUCER_ID, 2, &request);
            // The marker of the abort can overtake the response.
            scenario.wait(2000);
            let marker = [("markers[0].producerId", int(7)), ("markers[0].producerEpoch", int(1))];
            scenario.exchange(Link("broker-1", 4, 1), ApiKey::WRITE_TXN_MARKERS, 1, &marker, &[]);
            scenario.response(Link("next", 3, 1), ApiKey::INIT_PRODUCER_ID, 2, id, &[("errorCode", int(error))]);
        };
        assert_eq!(duration(true, 35, register), expected);
    }
}

#[test]
fn does_not_begin_with_an_unanswered_request_of_an_earlier_epoch() {
    let mut scenario = Scenario::new();
    scenario.request(Link("ledger", 2, 1), ApiKey::ADD_OFFSETS_TO_TXN, 3, &ids());
    scenario.wait(10_000);
    let later = [ids(), vec![("producerEpoch", int(1))]].concat();
    scenario.exchange(LEDGER, ApiKey::ADD_OFFSETS_TO_TXN, 3, &later, &[]);
    scenario.wait(5000);
    scenario.exchange(LEDGER, ApiKey::METADATA, 9, &[], &[]);
    scenario.analyze(|analysis| {
        let longest = longest_transactions(Connectivity::new(analysis.models()).models).remove(0);
        assert_eq!(longest.open.duration(longest.start).map(Duration::seconds), Measured::at_least(5));
    });
}
