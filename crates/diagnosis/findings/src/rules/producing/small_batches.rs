//! `small-batches`: a producer sends many requests with small batches.
//!
//! It has sent a broker a long burst of at least `per-second` requests per second, whose batches are far below the default
//! `batch.size`. This is only a note unless the producer mostly waits for the responses to single records. Bursts in which
//! nearly all requests have one record are left to `single-records`.

use std::net::SocketAddr;

use super::bursts;
use crate::prelude::*;

figures! {
    /// The records and bytes are those of an average batch.
    #[fills("Summary")]
    struct SmallBatches { broker: SocketAddr, records: String, bytes: u64 }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (peers, burst) in bursts::fast(cx) {
        if bursts::has_single_records(burst) {
            continue;
        }
        let batches = burst.batches.max(1);
        let tenths = burst.records * 10 / batches;
        let records = format!("{}.{}", tenths / 10, tenths % 10);
        let figures = SmallBatches { broker: peers.broker, records, bytes: burst.bytes / batches };
        bursts::report(cx, cases, peers.instance, burst, figures);
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries, text};

    /// Sends requests with this number of records of 100 bytes, and returns the findings about small requests.
    fn produce(requests: u64, milliseconds: u64, records: usize) -> [Vec<String>; 2] {
        let record = Record { value: Some(vec![b'x'; 100]), ..Record::default() };
        let batch = RecordBatch::new(0, 0, vec![record; records]).encode();
        let mut scenario = Scenario::new();
        for _ in 0..requests {
            let partition = "topicData[0].partitionData[0].records";
            let request = [("topicData[0].name", text("orders")), (partition, Datum::Records(Some(batch.clone())))];
            scenario.request(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &request);
            scenario.wait(milliseconds);
        }
        let findings = scenario.findings();
        ["single-records", "small-batches"].map(|name| summaries(&findings, name))
    }

    #[test]
    fn reports_single_records() {
        let [single, small] = produce(200, 2, 1);
        let expected = "shop sends many Produce requests with only one record. In 399 ms, it sent 200 requests to \
                        10.0.0.1:9092 with one record each.";
        assert_eq!(single, [expected]);
        assert_eq!(small, [""; 0]);
    }

    #[test]
    fn reports_small_batches() {
        let [single, small] = produce(200, 2, 4);
        assert_eq!(single, [""; 0]);
        // The header has 61 bytes, and each record 109.
        let expected = "shop sends many small batches. In 399 ms, it sent 200 requests to 10.0.0.1:9092. The average \
                        batch had 4.0 records and 497 bytes.";
        assert_eq!(small, [expected]);
    }

    #[test]
    fn ignores_low_rates_few_requests_and_large_batches() {
        for (requests, milliseconds, records) in [(200, 5, 1), (200, 5, 4), (99, 1, 1), (200, 2, 30)] {
            assert_eq!(produce(requests, milliseconds, records), [Vec::<String>::new(), Vec::new()]);
        }
    }
}
