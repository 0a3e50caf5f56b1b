//! What a restart of a broker leaves behind: connections that it has closed, and coordinators that repeat themselves.

use kafkascope_models::model::Fate;
use kafkascope_models::observation::EventType;
use kafkascope_models::scene::Connectivity;
use kafkascope_models::scene::{Description, StoryEvent, story};
use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::NOT_LEADER_OR_FOLLOWER;

use super::{Link, Scenario, Set, int, rejected, text};

const STALE: Link = Link("shop", 1, 1);
const FRESH: Link = Link("shop", 2, 1);

fn batch(producer_id: i64, number: u8) -> [Set<'static>; 3] {
    let batch = RecordBatch::new(0, 0, vec![Record { value: Some(vec![number]), ..Record::default() }]);
    let base_sequence = if producer_id < 0 { -1 } else { number.into() };
    let records = Datum::Records(Some(RecordBatch { producer_id, base_sequence, ..batch }.encode()));
    [("acks", int(-1)), ("topicData[0].name", text("orders")), ("topicData[0].partitionData[0].records", records)]
}

fn written(offset: i64) -> [Set<'static>; 2] {
    [("responses[0].name", text("orders")), ("responses[0].partitionResponses[0].baseOffset", int(offset))]
}

/// The producer only notices that the broker has closed its connection when it sends the second batch.
fn send_after_close(producer: i64) -> Scenario {
    let mut scenario = Scenario::new();
    scenario.exchange(STALE, ApiKey::PRODUCE, 9, &batch(producer, 0), &written(0));
    scenario.segment(STALE, Side::Response, 0x11, &[]);
    scenario.wait(10_000);
    scenario.request(STALE, ApiKey::PRODUCE, 9, &batch(producer, 1));
    scenario.wait(100);
    scenario
}

/// Records that were sent, acknowledged and reordered.
fn counts(scenario: &Scenario) -> [u64; 3] {
    scenario.analyze(|analysis| {
        let connectivity = Connectivity::new(analysis.models());
        let description = Description::new(&connectivity);
        let written = &description.partitions[0].writers[0];
        let fates = written.stream.fates;
        [fates.total(), fates.get(Fate::Acknowledged), written.mishaps().map_or(0, |it| it.reordered)]
    })
}

#[test]
fn a_retry_in_order_is_not_reordered() {
    let mut scenario = send_after_close(-1);
    for number in 1..4 {
        scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(-1, number), &written(number.into()));
    }
    assert_eq!(counts(&scenario), [4, 4, 0]);
}

#[test]
fn a_batch_counts_once_however_often_it_is_refused() {
    let mut scenario = send_after_close(7);
    scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(7, 1), &rejected(NOT_LEADER_OR_FOLLOWER));
    scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(7, 1), &written(1));
    assert_eq!(counts(&scenario), [2, 2, 0]);
}

#[test]
fn a_later_request_was_not_unanswered_at_the_close() {
    let mut scenario = send_after_close(7);
    scenario.segment(STALE, Side::Response, 0x14, &[]);
    scenario.wait(60_000);
    scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(7, 1), &written(1));
    let event = first_event(&scenario, EventType::Disconnected);
    assert_eq!((&*event.text, event.is_notable), ("was disconnected by 10.0.0.1:9092", false));
}

fn first_event(scenario: &Scenario, kind: EventType) -> StoryEvent {
    let events = scenario.analyze(|analysis| {
        let connectivity = Connectivity::new(analysis.models());
        story(&Description::new(&connectivity), &connectivity, analysis.catalog(), None)
    });
    events.into_iter().find(|event| event.kind == kind).unwrap()
}

#[test]
fn idleness_is_no_reason_if_the_broker_also_closes_a_connection_in_use() {
    for (closes_both, ending) in [(false, ":9092 after 20 s idle"), (true, ":9092")] {
        let mut scenario = Scenario::new();
        scenario.exchange(STALE, ApiKey::METADATA, 4, &[], &[]);
        scenario.wait(20_000);
        scenario.exchange(FRESH, ApiKey::METADATA, 4, &[], &[]);
        scenario.close(STALE, Side::Response);
        scenario.close(FRESH, if closes_both { Side::Response } else { Side::Request });
        let text = first_event(&scenario, EventType::Disconnected).text;
        assert!(text.ends_with(ending), "{text}");
    }
}

#[test]
fn errors_with_successes_in_between_are_separate_episodes() {
    let mut scenario = Scenario::new();
    for number in 0..2 {
        scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(7, number), &rejected(NOT_LEADER_OR_FOLLOWER));
        scenario.wait(299);
        scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(7, number), &written(number.into()));
        scenario.wait(20_000);
    }
    let text = first_event(&scenario, EventType::Error).text;
    assert!(text.ends_with("in 2 separate episodes of up to 300 ms, and succeeded after each, last at #8"), "{text}");

    scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(7, 2), &rejected(NOT_LEADER_OR_FOLLOWER));
    let text = first_event(&scenario, EventType::Error).text;
    assert!(text.ends_with("3 times in 40.6 s, with successes in between"), "{text}");
}

#[test]
fn a_reset_in_place_of_the_first_response_is_not_blamed_on_the_capture() {
    for is_response_missed in [false, true] {
        let mut scenario = Scenario::new();
        scenario.exchange(FRESH, ApiKey::PRODUCE, 9, &batch(7, 0), &written(0));
        scenario.missed_if(true, |scenario| scenario.exchange(STALE, ApiKey::METADATA, 4, &[], &[]));
        let id = scenario.request(STALE, ApiKey::PRODUCE, 9, &batch(7, 1));
        if is_response_missed {
            scenario.missed_if(true, |scenario| scenario.response(STALE, ApiKey::PRODUCE, 9, id, &written(1)));
        }
        scenario.segment(STALE, Side::Response, 0x04, &[]);
        let is_lost = scenario
            .analyze(|analysis| analysis.models().connections.all().iter().any(|it| it.first_lost_request().is_some()));
        assert_eq!(is_lost, !is_response_missed);
    }
}

#[test]
fn an_assignment_that_a_new_coordinator_repeats_prolongs_no_rebalance() {
    let mut scenario = Scenario::new();
    for (link, epoch) in [(STALE, 0), (Link("shop", 2, 2), 1)] {
        let request = [("groupId", text("billing")), ("memberId", text("a")), ("memberEpoch", int(epoch))];
        let response = [
            ("memberEpoch", int(1)),
            ("assignment.topicPartitions[0].topicId", Datum::Uuid([7; 16])),
            ("assignment.topicPartitions[0].partitions[0]", int(0)),
        ];
        scenario.exchange(link, ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, &request, &response);
        scenario.wait(15_000);
    }
    let durations = scenario.analyze(|analysis| {
        analysis
            .models()
            .groups
            .rebalances()
            .map(|rebalance| rebalance.duration().unwrap().value.milliseconds())
            .collect::<Vec<_>>()
    });
    assert_eq!(durations, [1]);
}
