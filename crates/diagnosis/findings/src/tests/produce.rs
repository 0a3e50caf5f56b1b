//! Produce requests for testing findings.

use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::ApiKey;

use super::scenario::{Link, Scenario, Set, int, text};

/// The values of a request with `acks=all` that sends a record with this sequence number to `orders[0]`.
pub(crate) fn produce(sequence: i32) -> [Set<'static>; 3] {
    produce_with(sequence, 0)
}

pub(crate) fn produce_with(sequence: i32, attributes: i16) -> [Set<'static>; 3] {
    let batch = RecordBatch::new(0, 0, vec![Record::default()]);
    let batch = RecordBatch { attributes, producer_id: 7, producer_epoch: 0, base_sequence: sequence, ..batch };
    let records = Datum::Records(Some(batch.encode()));
    [("acks", int(-1)), ("topicData[0].name", text("orders")), ("topicData[0].partitionData[0].records", records)]
}

/// The values of a response with an error for `orders[0]`.
pub(crate) fn rejected(error: i64) -> [Set<'static>; 2] {
    [("responses[0].name", text("orders")), ("responses[0].partitionResponses[0].errorCode", int(error))]
}

/// Sends a batch with `acks=all` to a partition, and answers with an error code.
pub(crate) fn write_batch(scenario: &mut Scenario, link: Link, place: (&str, i64), records: Vec<Record>, error: i64) {
    let (topic, partition) = place;
    let request = [
        ("acks", int(-1)),
        ("topicData[0].name", text(topic)),
        ("topicData[0].partitionData[0].index", int(partition)),
        ("topicData[0].partitionData[0].records", Datum::Records(Some(RecordBatch::new(0, 0, records).encode()))),
    ];
    let response = [
        ("responses[0].name", text(topic)),
        ("responses[0].partitionResponses[0].index", int(partition)),
        ("responses[0].partitionResponses[0].errorCode", int(error)),
    ];
    scenario.exchange(link, ApiKey::PRODUCE, 9, &request, &response);
}
