//! `offset-out-of-range`: a consumer asks for records that aren't in the log.

use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::findings::codes::OFFSET_OUT_OF_RANGE;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::{Cases, Detector, Interest};
use crate::observation::Symbol;
use crate::observation::{Client, Field, Observation, Row};

static INFO: Info = Info {
    name: "offset-out-of-range",
    severity: Severity::Warning,
    area: Area::Errors,
    title: "A consumer asks for offsets that don't exist",
    why: "The records were deleted before the consumer read them, or the topic was created again. auto.offset.reset \
          decides where the consumer goes on: earliest and latest skip or repeat records, none makes it fail.",
    remedy: "Raise retention.ms and retention.bytes of the topic, or make the consumer faster. Set {auto.offset.reset} \
             to what suits the application: the earliest offset repeats records, the latest skips them.",
    source: "https://kafka.apache.org/documentation/#consumerconfigs_auto.offset.reset",
    thresholds: &[],
};

#[derive(Debug, Default)]
pub(super) struct OffsetOutOfRange {
    /// By client, topic and partition.
    cases: Cases<(Client, Symbol, i64), Case>,
}

#[derive(Debug, Default)]
struct Case {
    cited: Cited,
    /// Where the first error occurred. Other consumers may have the same client id.
    connection: u64,
    /// The offset that doesn't exist.
    requested: Option<i64>,
    /// The consumer asked another broker for the same offset. It was ahead of a follower, which is normal.
    is_ahead: bool,
    /// The offset that the consumer asked for next.
    next: Option<i64>,
    /// The log's first offset, and the one after the last.
    log: Option<(i64, i64)>,
}

impl OffsetOutOfRange {
    /// The case that a partition in a message belongs to, if there is one.
    fn case(&mut self, client: Client, partition: Row<'_, '_>) -> Option<&mut Case> {
        let key = (client, partition.name(Field::Topic)?, partition.int(Field::Partition)?);
        self.cases.find(&key)
    }
}

impl<'p> Detector<'p> for OffsetOutOfRange {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::FETCH])
    }

    fn request(&mut self, request: &Observation<'p>) {
        if self.cases.rows().len() == 0 {
            return;
        }
        for (partition, offset) in request.rows_with(Field::FetchOffset) {
            let Some(case) = self.case(request.sender(), partition) else { continue };
            let is_same_broker = case.connection == request.connection;
            if case.requested == Some(offset.int()) {
                case.is_ahead |= !is_same_broker;
            } else if is_same_broker {
                case.next.get_or_insert(offset.int());
            }
        }
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        // Replicas truncate their logs after this error.
        if response.is_replication {
            return;
        }
        for (partition, error) in response.rows_with(Field::Error) {
            let subject = partition.name(Field::Topic).zip(partition.int(Field::Partition));
            let Some((topic, number)) = subject.filter(|_| error.int() == OFFSET_OUT_OF_RANGE) else { continue };
            let case = self.cases.row((response.sender(), topic, number)).1;
            case.cited.add(response, Some(error));
            case.is_ahead = false;
            if case.cited.count > 1 {
                continue;
            }
            case.connection = response.connection;
            let mut requested = request.into_iter().flat_map(|request| request.rows_with(Field::FetchOffset));
            let is_same =
                |row: &Row<'_, '_>| row.name(Field::Topic) == Some(topic) && row.int(Field::Partition) == Some(number);
            case.requested = requested.find(|(row, _)| is_same(row)).map(|(_, offset)| offset.int());
        }
        if self.cases.rows().len() == 0 {
            return;
        }
        for (partition, end) in response.rows_with(Field::HighWatermark).filter(|(_, end)| end.int() >= 0) {
            let start = partition.int(Field::LogStartOffset).filter(|start| *start >= 0);
            if let Some(case) = self.case(response.sender(), partition) {
                case.log = case.log.or(start.map(|start| (start, end.int())));
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        for ((client, topic, partition), case) in findings.cases(&self.cases).filter(|(_, case)| !case.is_ahead) {
            let mut draft = findings.draft(&INFO, &case.cited);
            let client = draft.client(*client);
            let topic = draft.name("topic", *topic);
            draft.filter(&format!("partition={partition} api=Fetch error=OFFSET_OUT_OF_RANGE"));
            let requested = case.requested.map_or_else(|| "an offset".to_owned(), |offset| format!("offset {offset}"));
            let log = case.log.map_or_else(String::new, |(start, end)| match end.checked_sub(1) {
                Some(last) if last >= start => format!(": the log has offsets {start} to {last}"),
                _ => ": the log is empty".to_owned(),
            });
            let next = match (case.requested, case.next) {
                (Some(requested), Some(next)) if next > requested => {
                    draft.severity(Severity::Error);
                    format!("; it went on at {next} and skipped {} offsets", next.saturating_sub(requested))
                }
                (_, Some(next)) => format!("; it went on at {next}"),
                _ => String::new(),
            };
            if case.requested.zip(case.log).is_some_and(|(requested, (_, end))| requested > end) {
                draft.remedy(
                    "Check where the consumer got this offset: the topic may have been created again, or have lost \
                     records with unclean.leader.election.enable=true.",
                );
            }
            let times = match case.cited.count {
                1 => String::new(),
                count => format!(" ({})", units::times(count, case.cited.duration())),
            };
            draft.finish(format!(
                "{client} asked for {requested} of {topic}[{partition}], which doesn't exist{times}{log}{next}"
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::Finding;
    use crate::findings::codes::OFFSET_OUT_OF_RANGE;
    use crate::findings::info::Severity;
    use crate::findings::tests::{Link, Scenario, int, summaries, text};

    /// Asks for these offsets, of which the first may not exist. The log has offsets 100 to 199.
    fn fetch(offsets: &[i64], replica: i64) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        for offset in offsets {
            let exists = (100..200).contains(offset);
            let request = [
                ("replicaId", int(replica)),
                ("topics[0].topic", text("orders")),
                ("topics[0].partitions[0].partition", int(2)),
                ("topics[0].partitions[0].fetchOffset", int(*offset)),
            ];
            let response = [
                ("responses[0].topic", text("orders")),
                ("responses[0].partitions[0].partitionIndex", int(2)),
                ("responses[0].partitions[0].errorCode", int(if exists { 0 } else { OFFSET_OUT_OF_RANGE })),
                ("responses[0].partitions[0].highWatermark", int(if exists { 200 } else { -1 })),
                ("responses[0].partitions[0].logStartOffset", int(if exists { 100 } else { -1 })),
            ];
            scenario.exchange(Link("billing-1", 1, 1), ApiKey::FETCH, 11, &request, &response);
        }
        scenario.findings()
    }

    #[test]
    fn reports_skipped_offsets() {
        let findings = fetch(&[40, 100, 150], -1);
        let expected = "billing-1 asked for offset 40 of orders[2], which doesn't exist: the log has offsets 100 to \
                        199; it went on at 100 and skipped 60 offsets";
        assert_eq!(summaries(&findings, "offset-out-of-range"), [expected]);
        assert_eq!(findings[0].severity, Severity::Error);
    }

    #[test]
    fn warns_if_consumer_goes_back_or_stops() {
        for (offsets, expected) in
            [(&[900, 150][..], ": the log has offsets 100 to 199; it went on at 150"), (&[900][..], "")]
        {
            let findings = fetch(offsets, -1);
            let expected = format!("billing-1 asked for offset 900 of orders[2], which doesn't exist{expected}");
            assert_eq!(summaries(&findings, "offset-out-of-range"), [expected]);
            assert_eq!(findings[0].severity, Severity::Warning);
        }
    }

    #[test]
    fn ignores_replicas() {
        assert!(fetch(&[40, 100], 3).is_empty());
    }

    #[test]
    fn ignores_consumers_ahead_of_followers() {
        let mut scenario = Scenario::new();
        for (broker, error) in [(2, OFFSET_OUT_OF_RANGE), (1, 0)] {
            let link = Link("billing-1", broker.into(), broker);
            let request = [("replicaId", int(-1)), ("topics[0].partitions[0].fetchOffset", int(150))];
            let response = [("responses[0].partitions[0].errorCode", int(error))];
            let request = [&request[..], &[("topics[0].topic", text("orders"))]].concat();
            let response = [&response[..], &[("responses[0].topic", text("orders"))]].concat();
            scenario.exchange(link, ApiKey::FETCH, 11, &request, &response);
        }
        assert!(scenario.findings().is_empty());
    }
}
