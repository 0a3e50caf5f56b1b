//! `split-keys`: producers send the same keys to different partitions.
//!
//! At least `count` keys of a topic went to one partition from one client, and to another partition from another client.
//! A topic in which one client spreads a key itself isn't reported, because keys don't choose its partitions.

use kafkascope_models::observation::{EventType, Symbol};

use crate::prelude::*;

figures! {
    /// Two clients, and the partitions to which they sent one key.
    #[fills("Summary", "Inference: partitioners")]
    struct Mismatch { one: Client, first: i64, other: Client, second: i64 }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let grown = topics_with_new_partitions(cx);
    for (&topic, keys) in cx.producers.split_keys() {
        if keys.is_spread || keys.requests.count < cx.threshold("count") {
            continue;
        }
        let Some([one, other]) = keys.example else { continue };
        let figures = Mismatch { one: one.client, first: one.partition, other: other.client, second: other.partition };
        let case = cases.add(Subject::ALL.topic(topic), &keys.requests, figures).filter("api=Produce type=request");
        case.situation("partitions were added", grown.contains(&topic));
        // With more partitions, the same partitioner gives other results too.
        if !grown.contains(&topic) {
            case.infer("partitioners");
        }
    }
}

fn topics_with_new_partitions(cx: &Context<'_>) -> HashSet<Symbol> {
    let events = cx.timeline.events().iter().filter(|event| event.kind.event_type() == EventType::Partitions);
    events.filter_map(|event| event.subject.topic).collect()
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, int, summaries, text};

    /// `shop` sends three keys to partition 0. Then `import` sends them, compressed, to each of these partitions.
    fn findings(partitions: &[i64]) -> Vec<String> {
        let mut scenario = Scenario::new();
        let later = partitions.iter().map(|partition| (Link("import", 2, 1), *partition));
        for (link, partition) in [(Link("shop", 1, 1), 0)].into_iter().chain(later) {
            for key in 1..=3 {
                let record = Record { key: Some(vec![key]), ..Record::default() };
                let batch = RecordBatch::new(0, 0, vec![record]);
                let records = Datum::Records(Some(if link.0 == "shop" { batch.encode() } else { batch.encode_gzip() }));
                let request = [
                    ("topicData[0].name", text("orders")),
                    ("topicData[0].partitionData[0].index", int(partition)),
                    ("topicData[0].partitionData[0].records", records),
                ];
                scenario.request(link, ApiKey::PRODUCE, 9, &request);
            }
        }
        summaries(&scenario.findings(), "split-keys")
    }

    #[test]
    fn the_second_producer_must_also_keep_each_key_in_one_partition() {
        assert!(findings(&[1, 1])[0].contains("each producer kept every key in one partition"));
        assert_eq!(findings(&[1, 2]), [""; 0]);
        assert_eq!(findings(&[1, 0]), [""; 0]);
    }
}
