//! `uncompressed-text`: a producer sends at least `kilobytes-per-second` of text to a topic without compression.
//!
//! It is reported at any rate, and shown in full, if it seems to copy compressed records: its host fetches
//! about as many records as it sends, and these are much smaller.

use std::net::IpAddr;

use kafkascope_models::model::{Lane, TextBatches};

use crate::prelude::*;

/// A few batches within a millisecond would otherwise have an enormous rate.
const MIN_PERIOD: Duration = Duration::SECOND;
/// Smaller copies cost too little to matter.
const MIN_COPIED_BYTES: u64 = 100_000;
/// A copy must be this many times as large. Compressed text is usually much smaller still.
const MIN_GROWTH: u64 = 2;
/// A margin for records that are filtered out, or on their way when the capture begins or ends.
const COUNT_TOLERANCE_PERCENT: u64 = 50;

figures! {
    #[fills("Summary")]
    struct UncompressedText { megabytes: String, copy: Option<RecordSizes> }

    /// The average bytes per record that a copying application sends and fetches.
    struct RecordSizes { sent: u64, fetched: u64 }
}

/// The clients on one host.
#[derive(Default)]
struct Host<'a> {
    producers: u64,
    /// The fetches of the last consumer that mostly gets compressed batches.
    compressed_fetches: Option<&'a Lane>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let hosts = hosts(cx);
    for (writer, text) in cx.producers.uncompressed_text() {
        let copy = if text.bytes >= MIN_COPIED_BYTES { inflated_copy(cx, &hosts, writer.instance) } else { None };
        let is_copy = copy.is_some();
        if is_copy || kilobytes_per_second(text) >= cx.threshold("kilobytes-per-second") {
            let figures = UncompressedText { megabytes: megabytes(text.bytes), copy };
            let case = cases.add(writer.subject(), &text.batches, figures);
            case.filter("api=Produce type=request codec=none").extent(text.bytes);
            case.is_prominent = is_copy;
        }
    }
}

fn hosts<'a>(cx: &Context<'a>) -> HashMap<IpAddr, Host<'a>> {
    let mut hosts = HashMap::<IpAddr, Host<'_>>::default();
    for (client, _) in cx.description.producers() {
        hosts.entry(client.instance.host).or_default().producers += 1;
    }
    for (client, consumer) in cx.description.consumers() {
        let fetches = &consumer.pace.data;
        let is_mostly_compressed = fetches.compressed * 2 > fetches.bytes;
        if is_mostly_compressed {
            hosts.entry(client.instance.host).or_default().compressed_fetches = Some(fetches);
        }
    }
    hosts
}

/// The sizes of the records, if a producer seems to send on uncompressed what its host fetches compressed.
fn inflated_copy(cx: &Context<'_>, hosts: &HashMap<IpAddr, Host<'_>>, producer: Instance) -> Option<RecordSizes> {
    let client = cx.description.clients.get(&producer)?;
    let host = hosts.get(&producer.host)?;
    // Among the many clients of a host, some have similar counts by chance.
    if host.producers > 1 && client.consumer.is_none() {
        return None;
    }
    let input = host.compressed_fetches?;
    let output = &client.producer.as_ref()?.pace.data;
    let has_similar_count = input.records.abs_diff(output.records) <= output.records * COUNT_TOLERANCE_PERCENT / 100;
    let sizes = RecordSizes { sent: bytes_per_record(output), fetched: bytes_per_record(input) };
    (has_similar_count && sizes.sent >= sizes.fetched * MIN_GROWTH).then_some(sizes)
}

fn bytes_per_record(requests: &Lane) -> u64 {
    requests.bytes / requests.records.max(1)
}

fn kilobytes_per_second(text: &TextBatches) -> u64 {
    // That is the same as bytes per millisecond.
    text.bytes / text.batches.duration().max(MIN_PERIOD).milliseconds().unsigned_abs()
}

/// Formats a size with one decimal, rounded down.
fn megabytes(bytes: u64) -> String {
    let tenths = bytes / 100_000;
    format!("{}.{}", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries, text};

    /// Sends 20 requests of 60 kB.
    fn produce(value: &[u8], codec: i16) -> Vec<String> {
        let record = Record { value: Some(value.repeat(60_000 / value.len())), ..Record::default() };
        let batch = RecordBatch { attributes: codec, ..RecordBatch::new(0, 0, vec![record]) }.encode();
        let mut scenario = Scenario::new();
        for _ in 0..20 {
            let records = Datum::Records(Some(batch.clone()));
            let request = [("topicData[0].name", text("logs")), ("topicData[0].partitionData[0].records", records)];
            scenario.request(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &request);
            scenario.wait(100);
        }
        summaries(&scenario.findings(), "uncompressed-text")
    }

    #[test]
    fn reports_text() {
        let expected = "producer shop sends uncompressed text to topic logs. It sent 1.2 MB of it in 1.9 s.";
        assert_eq!(produce(br#"{"level": "info"}"#, 0), [expected]);
    }

    #[test]
    fn ignores_binary_and_compressed_data() {
        assert_eq!(produce(&[0, 200, b'a'], 0), [""; 0]);
        assert_eq!(produce(b"text", 2), [""; 0]);
    }
}
