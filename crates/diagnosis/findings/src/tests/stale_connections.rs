//! What a restart of a broker leaves behind: connections that it has closed, and coordinators that repeat themselves.

use kafkascope_models::model::Fate;
use kafkascope_models::observation::EventType;
use kafkascope_models::scene::Connectivity;
use kafkascope_models::scene::{Description, story};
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
    let events = scenario.analyze(|analysis| {
        let connectivity = Connectivity::new(analysis.models());
        story(&Description::new(&connectivity), &connectivity, analysis.catalog(), None)
    });
    let event = events.iter().find(|it| it.kind == EventType::Disconnected).unwrap();
    assert_eq!((&*event.text, event.is_notable), ("was disconnected by 10.0.0.1:9092", false));
}

#[test]
fn an_assignment_that_a_new_coordinator_repeats_prolongs_no_rebalance() {
    let mut scenario = Scenario::new();
    for (link, epoch) in [(STALE, 0), (Link("shop", 2, 2), 1)] {
        let request = [("groupId", text("billing")), ("memberId", text("a")), ("memberEpoch", int(epoch))];
        let response = [("memberEpoch", int(1)), ("assignment.topicPartitions[0].partitions[0]", int(0))];
        scenario.exchange(link, ApiKey::CONSUMER_GROUP_HEARTBEAT, 1, &request, &response);
        scenario.wait(15_000);
    }
    let durations = scenario.analyze(|analysis| {
        analysis
            .models()
            .groups
            .rebalances()
            .iter()
            .map(|rebalance| rebalance.duration().milliseconds())
            .collect::<Vec<_>>()
    });
    assert_eq!(durations, [1]);
}
