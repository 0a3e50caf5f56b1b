//! `message-too-large`: a broker refuses batches because of their size.

use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::findings::codes::{MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE};
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::{Cases, Detector, Interest};
use crate::observation::Symbol;
use crate::observation::{Client, Field, Observation};

static INFO: Info = Info {
    name: "message-too-large",
    severity: Severity::Error,
    area: Area::Errors,
    title: "Batches that are too large for the topic",
    why: "The broker doesn't write the batch. Producers may divide a batch of several records and send it again, but a \
          single record that is too large is lost.",
    remedy: "Raise max.message.bytes of the topic, or message.max.bytes of the brokers if it isn't set. Or set \
             {batch.size} of the producer below that limit, so that it sends smaller batches. [without batch.size] Or \
             pass fewer messages to each send(). The limit applies after compression, so {compression.type} can help.",
    source: "https://kafka.apache.org/documentation/#topicconfigs_max.message.bytes",
    thresholds: &[],
};

const RECORD_REMEDY: &str = "Raise max.message.bytes of the topic, or message.max.bytes of the brokers if it isn't \
                             set. Or make the records smaller: the limit applies after compression, so \
                             {compression.type} can help. With {max.request.size} below that limit, the producer \
                             refuses such records itself.";
const SEGMENT_REMEDY: &str = "Raise segment.bytes of the topic: a batch has to fit into one segment. Or, for batches \
                              of several records, set {batch.size} of the producer below it.";

#[derive(Debug, Default)]
pub(super) struct MessageTooLarge {
    cases: Cases<(Client, Symbol), Case>,
}

#[derive(Debug, Default)]
struct Case {
    cited: Cited,
    /// Size and number of records of the smallest batch that was refused.
    smallest: Option<(i64, i64)>,
    /// A single record was refused, which can't be divided.
    is_record: bool,
    /// A batch was within `max.message.bytes`, but larger than a segment.
    exceeds_segment: bool,
    /// The topic has accepted records after the last error.
    has_recovered: bool,
}

impl<'p> Detector<'p> for MessageTooLarge {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::PRODUCE])
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        if self.cases.rows().len() > 0 && response.error().is_none() {
            for topic in response.rows_with(Field::Topic).filter_map(|(_, topic)| topic.name()) {
                self.cases.find(&(response.sender(), topic)).into_iter().for_each(|case| case.has_recovered = true);
            }
        }
        for (row, error) in response.rows_with(Field::Error) {
            let Some(topic) = row.name(Field::Topic) else { continue };
            if !matches!(error.int(), MESSAGE_TOO_LARGE | RECORD_LIST_TOO_LARGE) {
                continue;
            }
            let case = self.cases.row((response.sender(), topic)).1;
            case.cited.add(response, Some(error));
            case.has_recovered = false;
            case.exceeds_segment |= error.int() == RECORD_LIST_TOO_LARGE;
            let mut batches = request.into_iter().flat_map(|request| request.rows_with(Field::RecordBytes));
            let batch = batches.find(|(batch, _)| {
                batch.name(Field::Topic) == Some(topic) && batch.int(Field::Partition) == row.int(Field::Partition)
            });
            if let Some((batch, bytes)) = batch {
                let records = batch.int(Field::Records).unwrap_or(0);
                case.is_record |= records == 1;
                let smallest = case.smallest.get_or_insert((bytes.int(), records));
                *smallest = (*smallest).min((bytes.int(), records));
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        for ((client, topic), case) in findings.cases(&self.cases) {
            // Other libraries fail all records of the batch.
            let divides = findings.may_have(&case.cited, None, "divides-batches");
            let mut draft = findings.draft(&INFO, &case.cited);
            if case.exceeds_segment {
                draft.remedy(SEGMENT_REMEDY);
            } else if case.is_record {
                draft.remedy(RECORD_REMEDY);
            }
            let is_divided = divides && (case.has_recovered || draft.client_library().is_some());
            if is_divided && case.smallest.is_some_and(|(_, records)| records > 1) && !case.is_record {
                draft.severity(Severity::Warning);
            }
            let client = draft.client(*client);
            let topic = draft.name("topic", *topic);
            draft.filter("api=Produce error in {MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE}");
            let batch = case.smallest.map(|(bytes, records)| {
                let size = units::byte_count(bytes.unsigned_abs());
                match records {
                    0 => format!(" of {size}"),
                    _ => format!(" of {size} ({})", units::counted(records.unsigned_abs(), "record", "records")),
                }
            });
            let batch = batch.unwrap_or_default();
            draft.finish(match case.cited.count {
                1 => format!("{client} sent a batch{batch} that is too large for topic {topic}"),
                count => format!("{client} sent {count} batches that are too large for topic {topic}: one{batch}"),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::Finding;
    use crate::findings::codes::{MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE};
    use crate::findings::info::Severity;
    use crate::findings::tests::{Link, Scenario, int, summaries, text};

    /// Sends a batch with this many records of 1000 bytes.
    fn send(records: usize, error: i64) -> Vec<Finding> {
        send_as("shop", records, error)
    }

    fn send_as(client: &'static str, records: usize, error: i64) -> Vec<Finding> {
        let record = Record { value: Some(vec![b'x'; 1000]), ..Record::default() };
        let batch = RecordBatch::new(0, 0, vec![record; records]).encode();
        let mut scenario = Scenario::new();
        let request = [
            ("acks", int(-1)),
            ("topicData[0].name", text("small")),
            ("topicData[0].partitionData[0].index", int(3)),
            ("topicData[0].partitionData[0].records", Datum::Records(Some(batch))),
        ];
        let response = [
            ("responses[0].name", text("small")),
            ("responses[0].partitionResponses[0].index", int(3)),
            ("responses[0].partitionResponses[0].errorCode", int(error)),
        ];
        scenario.exchange(Link(client, 1, 1), ApiKey::PRODUCE, 9, &request, &response);
        scenario.findings()
    }

    #[test]
    fn reports_size() {
        let findings = send(1, MESSAGE_TOO_LARGE);
        // Header of 61 bytes; length (2 bytes), attributes, deltas, key length, value length (2 bytes), header count.
        let expected = "shop sent a batch of 1070 bytes (1 record) that is too large for topic small";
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
            ("shop", 2, MESSAGE_TOO_LARGE, "set batch.size", "max.request.size"),
            ("shop", 1, MESSAGE_TOO_LARGE, "make the records smaller", "batch.size"),
            ("shop", 2, RECORD_LIST_TOO_LARGE, "segment.bytes", "max.message.bytes"),
            ("kafka-python-producer-1", 2, MESSAGE_TOO_LARGE, "set batch_size", "max_request_size"),
            ("kafkajs", 2, MESSAGE_TOO_LARGE, "fewer messages", "batch.size"),
        ] {
            let remedy = send_as(client, records, error).remove(0).remedy;
            assert!(remedy.contains(expected) && !remedy.contains(wrong), "{remedy}");
        }
    }

    #[test]
    fn ignores_accepted_batches() {
        assert!(summaries(&send(1, 0), "message-too-large").is_empty());
    }
}
