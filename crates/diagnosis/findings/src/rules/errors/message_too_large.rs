//! `message-too-large`: a broker refuses any batch of a producer because of its size.
//!
//! It is only a warning if each such batch had several records, and the producer's library divides them and tries again.

use kafkascope_models::model::{Oversized, TopicWriter};

use crate::prelude::*;

figures! {
    /// The smallest refused batch, if its request was captured.
    #[fills("Summary")]
    struct RefusedBatch {
        size: Option<u64>,
        records: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (writer, oversized) in cx.producers.oversized_batches() {
        let figures = RefusedBatch {
            size: oversized.smallest.map(|batch| batch.bytes),
            records: oversized.smallest.and_then(|batch| unless_zero(batch.records)),
        };
        let case = cases.add(writer.subject(), &oversized.responses, figures);
        case.filter("api=Produce error in {MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE}");
        if oversized.exceeds_segment {
            case.variant("segment");
        } else if oversized.has_single_record {
            case.variant("record").situation("it also reads the topic", reads_own_topic(cx, *writer));
        }
        if can_be_divided(oversized) && library_divides_batches(cx, oversized) {
            case.severity(Severity::Warning);
        }
    }
}

fn reads_own_topic(cx: &Context<'_>, writer: TopicWriter) -> bool {
    let consumer = cx.description.clients.get(&writer.instance).and_then(|client| client.consumer.as_ref());
    let topic = cx.names.united(writer.topic);
    consumer.is_some_and(|consumer| consumer.places.iter().any(|(read, _)| cx.names.united(*read) == topic))
}

fn can_be_divided(oversized: &Oversized) -> bool {
    !oversized.has_single_record && oversized.smallest.is_some_and(|batch| batch.records > 1)
}

/// Other libraries fail all records of the batch. An unknown one is taken to divide it if a later write succeeds.
fn library_divides_batches(cx: &Context<'_>, oversized: &Oversized) -> bool {
    if cx.client_library(&oversized.responses).is_none() {
        return oversized.has_recovered;
    }
    cx.may_have(&oversized.responses, None, "divides-batches")
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Record;

    use crate::Finding;
    use crate::Severity;
    use crate::tests::{Link, Scenario, summaries, write_batch};
    use kafkascope_query::codes::{MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE};

    /// Sends a batch with this many records of 1000 bytes.
    fn send(records: usize, error: i64) -> Vec<Finding> {
        send_as("shop", records, error)
    }

    fn send_as(client: &'static str, records: usize, error: i64) -> Vec<Finding> {
        let record = Record { value: Some(vec![b'x'; 1000]), ..Record::default() };
        let mut scenario = Scenario::new();
        write_batch(&mut scenario, Link(client, 1, 1), ("small", 3), vec![record; records], error);
        scenario.findings()
    }

    #[test]
    fn reports_size() {
        let findings = send(1, MESSAGE_TOO_LARGE);
        // Header of 61 bytes; length (2 bytes), attributes, deltas, key length, value length (2 bytes), header count.
        let expected = "shop sent a batch that is too large for topic small. The broker refused 1 batch. It had 1070 \
                        bytes in 1 record.";
        assert_eq!(summaries(&findings, "message-too-large"), [expected]);
        assert_eq!(findings[0].severity, Severity::Error);
    }

    #[test]
    fn only_warns_if_the_library_divides_the_batch() {
        let severity = |client| send_as(client, 2, MESSAGE_TOO_LARGE)[0].severity;
        assert_eq!(
            ["kafka-python-producer-1", "rdkafka", "shop"].map(severity),
            [Severity::Warning, Severity::Error, Severity::Error]
        );
    }

    /// In Java's `RecordAccumulator`, only `batch.size` limits a batch. `UnifiedLog` compares with `segment.bytes`.
    #[test]
    fn names_the_setting_that_limits_what_was_refused() {
        for (client, records, error, expected, wrong) in [
            ("shop", 2, MESSAGE_TOO_LARGE, "Set batch.size", "max.request.size"),
            ("shop", 1, MESSAGE_TOO_LARGE, "make the records smaller", "batch.size"),
            ("shop", 2, RECORD_LIST_TOO_LARGE, "segment.bytes", "max.message.bytes"),
            ("kafka-python-producer-1", 2, MESSAGE_TOO_LARGE, "Set batch_size", "max_request_size"),
            ("kafkajs", 2, MESSAGE_TOO_LARGE, "fewer messages", "batch.size"),
        ] {
            let remedy = send_as(client, records, error).remove(0).remedy();
            assert!(remedy.contains(expected) && !remedy.contains(wrong), "{remedy}");
        }
    }

    #[test]
    fn ignores_accepted_batches() {
        assert_eq!(summaries(&send(1, 0), "message-too-large"), [""; 0]);
    }
}
