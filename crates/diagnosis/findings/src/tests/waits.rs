//! Clients that are held up: by a quota, by a connection that no longer works, or by an error that should have passed.

use kafkascope_base::duration::Duration;
use kafkascope_models::model::Nanoseconds;
use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{
    CONCURRENT_TRANSACTIONS, FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER, SHARE_SESSION_NOT_FOUND, STALE_MEMBER_EPOCH,
};

use super::{Link, Scenario, Set, int, summaries, text};

const SHOP: Link = Link("shop", 1, 1);

fn names(scenario: Scenario) -> Vec<&'static str> {
    scenario.findings().iter().map(|finding| finding.info.name).collect()
}

/// Repeats an exchange once a second.
fn repeat(times: u32, api: ApiKey, version: i16, request: &[Set<'_>], response: &[Set<'_>]) -> Scenario {
    let mut scenario = Scenario::new();
    for _ in 0..times {
        scenario.exchange(SHOP, api, version, request, response);
        scenario.wait(999);
    }
    scenario
}

#[test]
fn the_wrong_leader_is_reported_for_lookups_of_offsets() {
    for (api, version, topic) in
        [(ApiKey::LIST_OFFSETS, 7, "topics[0].name"), (ApiKey::OFFSET_FOR_LEADER_EPOCH, 4, "topics[0].topic")]
    {
        for code in [FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER] {
            let request = [("replicaId", int(-1)), (topic, text("orders"))];
            let response = [(topic, text("orders")), ("topics[0].partitions[0].errorCode", int(code))];
            let is_reported = |times| names(repeat(times, api, version, &request, &response)).contains(&"stale-leader");
            assert_eq!([2, 10].map(is_reported), [false, true], "{api:?} {code}");
        }
    }
}

#[test]
fn a_success_ends_an_error_even_if_its_request_is_missing() {
    for (after_retry, is_reported) in [(0, false), (CONCURRENT_TRANSACTIONS, true)] {
        let mut scenario = Scenario::new();
        // This exchange shows the API of the later responses.
        scenario.exchange(SHOP, ApiKey::PRODUCE, 9, &[("acks", int(1))], &[]);
        for (id, code) in (2..).zip([CONCURRENT_TRANSACTIONS, after_retry].repeat(10)) {
            let response =
                [("responses[0].name", text("orders")), ("responses[0].partitionResponses[0].errorCode", int(code))];
            scenario.response(SHOP, ApiKey::PRODUCE, 9, id, &response);
            scenario.wait(if code == 0 { 2000 } else { 400 });
        }
        assert_eq!(names(scenario).contains(&"repeated-errors"), is_reported, "{after_retry}");
    }
}

#[test]
fn concurrent_transactions_are_routine_as_long_as_they_end() {
    let request = [("transactionalId", text("checkout"))];
    let refusal = [("errorCode", int(CONCURRENT_TRANSACTIONS))];
    assert_eq!(names(repeat(10, ApiKey::END_TXN, 3, &request, &refusal)), ["repeated-errors"]);

    let request = [("v3AndBelowTransactionalId", text("checkout"))];
    let refusal = [
        ("resultsByTopicV3AndBelow[0].name", text("orders")),
        ("resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode", int(CONCURRENT_TRANSACTIONS)),
    ];
    let mut scenario = Scenario::new();
    for _ in 0..200 {
        scenario.exchange(SHOP, ApiKey::ADD_PARTITIONS_TO_TXN, 3, &request, &refusal);
        scenario.wait(100);
        scenario.exchange(SHOP, ApiKey::ADD_PARTITIONS_TO_TXN, 3, &request, &[]);
        scenario.wait(10);
    }
    assert!(!names(scenario).contains(&"repeated-errors"));
}

#[test]
fn starting_over_is_reported_if_it_never_helps() {
    for (api, version, group, field, code) in [
        (ApiKey::SHARE_FETCH, 1, "groupId", "errorCode", SHARE_SESSION_NOT_FOUND),
        (ApiKey::OFFSET_FETCH, 9, "groups[0].groupId", "groups[0].errorCode", STALE_MEMBER_EPOCH),
    ] {
        let play = |times| names(repeat(times, api, version, &[(group, text("billing"))], &[(field, int(code))]));
        assert_eq!(play(10), ["repeated-errors"], "{api:?}");
        assert!(!play(3).contains(&"repeated-errors"), "{api:?}");
    }
}

#[test]
fn a_response_is_not_due_during_the_throttle_time() {
    for (throttle, is_reported) in [(30_000, false), (1000, true)] {
        let mut scenario = Scenario::new();
        scenario.exchange(SHOP, ApiKey::METADATA, 7, &[], &[("throttleTimeMs", int(throttle))]);
        scenario.request(SHOP, ApiKey::METADATA, 7, &[]);
        scenario.segment(SHOP, Side::Response, 0x10, &[]);
        for _ in 0..20 {
            scenario.wait(999);
            scenario.exchange(Link("audit", 2, 1), ApiKey::METADATA, 7, &[], &[]);
        }
        assert_eq!(names(scenario).contains(&"unanswered-requests"), is_reported, "{throttle}");
    }
}

#[test]
fn a_client_behind_unacknowledged_data_is_not_said_to_wait() {
    for (reconnects, expected) in [(true, "went on with another connection"), (false, "TCP was still retransmitting")] {
        let mut scenario = Scenario::new();
        scenario.exchange(SHOP, ApiKey::METADATA, 7, &[], &[]);
        let start = scenario.capture.len();
        scenario.request(SHOP, ApiKey::METADATA, 7, &[]);
        let mut record = scenario.capture[start..].to_vec();
        for _ in 0..7 {
            scenario.wait(1000);
            record[..4].copy_from_slice(&((scenario.time / 1_000_000) as u32).to_be_bytes());
            scenario.capture.extend(&record);
        }
        if reconnects {
            scenario.exchange(Link("shop", 2, 1), ApiKey::METADATA, 7, &[], &[]);
        }
        let summary = summaries(&scenario.findings(), "unanswered-requests").concat();
        assert!(summary.contains(expected) && !summary.contains("still waiting"), "{summary}");
    }
}

#[test]
fn records_that_come_again_on_another_connection_have_no_new_age() {
    let mut scenario = Scenario::new();
    let batch = RecordBatch::new(0, (scenario.time / 1000).cast_signed(), vec![Record::default()]);
    let request =
        [("topics[0].topic", text("orders")), ("replicaId", int(-1)), ("topics[0].partitions[0].fetchOffset", int(0))];
    let response = [
        ("responses[0].topic", text("orders")),
        ("responses[0].partitions[0].highWatermark", int(1)),
        ("responses[0].partitions[0].records", Datum::Records(Some(batch.encode()))),
    ];
    for port in 1..=3 {
        scenario.wait(999);
        scenario.exchange(Link("billing", port, 1), ApiKey::FETCH, 11, &request, &response);
    }
    let oldest = scenario.analyze(|analysis| {
        let (_, activity) = analysis.models().clients.instances.rows().next().unwrap();
        activity.consuming.as_ref().unwrap().ages.fetched.max()
    });
    assert_eq!(oldest.map(|age| age.nanoseconds() / Duration::MILLISECOND.nanoseconds()), Some(1000));
}
