//! `uncompressed-text`: a producer sends a lot of text without compression.

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Cases, Detector, Interest};
use crate::observation::Symbol;
use crate::observation::{Client, Field, Observation};

static INFO: Info = Info {
    name: "uncompressed-text",
    severity: Severity::Note,
    area: Area::Producing,
    title: "A lot of uncompressed text",
    why: "JSON, XML and other text usually shrinks to a fifth or less. Without compression, it takes more network \
          traffic and disk space on every replica, and again for every consumer.",
    remedy: "[not KafkaJS] Set {compression.type:codec} to zstd or lz4 on the producer. [KafkaJS] Set compression to \
             GZIP in send(): other codecs need a package, in consumers too. Larger batches ({linger.ms}) compress \
             better.",
    source: "https://kafka.apache.org/documentation/#producerconfigs_compression.type",
    thresholds: &[&KILOBYTES],
};

static KILOBYTES: Threshold = Threshold {
    name: "uncompressed-text.kilobytes-per-second",
    default: 100,
    about: "text that a client sends to a topic, on average",
};

/// Percentage of printable characters in text. Each record has some bytes of binary data besides.
const PRINTABLE: i64 = 80;

#[derive(Debug)]
pub(super) struct UncompressedText {
    /// Requests and bytes by client and topic.
    cases: Cases<(Client, Symbol), (Cited, u64)>,
}

impl UncompressedText {
    pub(super) fn new() -> Self {
        Self { cases: Cases::default() }
    }
}

impl<'p> Detector<'p> for UncompressedText {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::PRODUCE])
    }

    fn request(&mut self, request: &Observation<'p>) {
        // The field is only there if the batch isn't compressed.
        for (row, printable) in request.rows_with(Field::Text).filter(|(_, printable)| printable.int() >= PRINTABLE) {
            if let (Some(topic), Some(bytes)) = (row.name(Field::Topic), row.int(Field::RecordBytes)) {
                let (cited, total) = self.cases.row((request.sender(), topic)).1;
                cited.add(request, Some(printable));
                *total += bytes.unsigned_abs();
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&KILOBYTES).unsigned_abs();
        for ((client, topic), (cited, bytes)) in findings.cases(&self.cases) {
            let milliseconds = (cited.duration() / Time::MILLISECOND).max(1000).unsigned_abs();
            if bytes / milliseconds < min {
                continue;
            }
            let mut draft = findings.draft(&INFO, cited);
            let (client, topic) = (draft.client(*client), draft.name("topic", *topic));
            draft.filter("api=Produce type=request codec=none");
            let (megabytes, tenth) = (bytes / 1_000_000, bytes / 100_000 % 10);
            let duration = units::duration(cited.duration());
            draft.finish(format!("{client} sent {megabytes}.{tenth} MB of uncompressed text to {topic} in {duration}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::tests::{Link, Scenario, summaries, text};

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
        assert_eq!(produce(br#"{"level": "info"}"#, 0), ["shop sent 1.2 MB of uncompressed text to logs in 1.9 s"]);
    }

    #[test]
    fn ignores_binary_and_compressed_data() {
        assert!(produce(&[0, 200, b'a'], 0).is_empty());
        assert!(produce(b"text", 2).is_empty());
    }
}
