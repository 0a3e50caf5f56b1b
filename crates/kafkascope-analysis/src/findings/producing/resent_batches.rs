//! `resent-batches`: a producer sends batches again because the broker didn't answer.

use std::collections::HashMap;

use foldhash::fast::RandomState;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind, Unanswered};

use super::batch_id::{BatchId, batches};
use crate::findings::finding::{Cited, Findings};
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::observation::{Client, Field, Observation};
use crate::findings::symbols::Symbol;
use crate::findings::{Cases, Detector, Interest};

static INFO: Info = Info {
    name: "resent-batches",
    severity: Severity::Warning,
    area: Area::Producing,
    title: "Batches that are sent again because the broker didn't answer",
    why: "The broker is overloaded or can't be reached. Batches that are sent again add to its load, and are dropped \
          after delivery.timeout.ms. Without enable.idempotence=true, records may be written twice.",
    remedy: "Find out why the broker was slow: its disks, its garbage collection, or followers that it waited for. \
             Don't set request.timeout.ms below its default of 30000, and keep delivery.timeout.ms several times as \
             high.",
    source: "https://kafka.apache.org/documentation/#producerconfigs_request.timeout.ms",
    thresholds: &[&COUNT],
};

static COUNT: Threshold = Threshold {
    name: "resent-batches.count",
    default: 3,
    about: "requests of a client that repeat batches of a topic",
};

/// The client may have given up before it got a response that took longer, in nanoseconds.
const LATE: i64 = Time::SECOND;
/// Maximum number of batches without a response to remember.
const MAX_WAITING: usize = 1 << 16;

#[derive(Debug)]
pub(super) struct ResentBatches {
    /// Batches without a response, or with a late one, and when and on which connection they were sent.
    waiting: HashMap<BatchId, (Time, u64), RandomState>,
    /// Batches in flight on the connection that is being closed, with its number.
    lost: Vec<(u64, BatchId)>,
    /// Repeated requests by client and topic, and the longest wait.
    cases: Cases<(Client, Symbol), (Cited, i64)>,
    has_responses: bool,
}

impl ResentBatches {
    pub(super) fn new() -> Self {
        Self { waiting: HashMap::default(), lost: Vec::new(), cases: Cases::default(), has_responses: false }
    }

    fn forget(&mut self, request: &Observation<'_>) {
        for (batch, _) in batches(request) {
            self.waiting.remove(&batch);
        }
    }
}

impl<'p> Detector<'p> for ResentBatches {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::PRODUCE])
    }

    fn request(&mut self, request: &Observation<'p>) {
        let mut last = None;
        for (batch, first) in batches(request) {
            if self.waiting.len() >= MAX_WAITING {
                self.waiting.clear();
            }
            let Some((sent, connection)) = self.waiting.insert(batch, (request.time, request.connection)) else {
                continue;
            };
            // Equal records of the same millisecond have the same checksum. After a timeout, clients reconnect.
            if batch.producer < 0 && (connection == request.connection || request.time.since(sent) < LATE / 2) {
                continue;
            }
            let (cited, longest) = self.cases.row((request.sender(), batch.topic)).1;
            *longest = request.time.since(sent).max(*longest);
            // Count the request once, and not each of its partitions.
            if last.replace(batch.topic) != Some(batch.topic) {
                cited.add(request, Some(first));
            }
        }
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        self.has_responses = true;
        let is_late = response.answers.is_some_and(|request| request.latency >= LATE);
        if let Some(request) = request.filter(|_| !is_late || response.has(Field::Error)) {
            self.forget(request);
        }
    }

    fn unanswered(&mut self, request: &Observation<'p>, reason: Unanswered, _: Time) {
        match reason {
            _ if request.key != Some(ApiKey::PRODUCE) => {}
            Unanswered::Closed => {
                self.lost.extend(batches(request).map(|(batch, _)| (request.connection, batch)));
            }
            Unanswered::NotCaptured | Unanswered::EndOfCapture => self.forget(request),
            Unanswered::Skipped => {}
        }
    }

    fn connection(&mut self, event: &ConnectionEvent) {
        let is_timeout = matches!(event.kind, ConnectionEventKind::Closed { by: Some(Side::Request), .. });
        for (connection, batch) in self.lost.drain(..) {
            // Batches are also sent again when a broker restarts.
            if !is_timeout && event.connection.is_some_and(|id| id.0 == connection) {
                self.waiting.remove(&batch);
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        // The filter may hide them.
        if findings.is_filtered && !self.has_responses {
            return;
        }
        let min = findings.threshold(&COUNT);
        for ((client, topic), (cited, wait)) in findings.cases(&self.cases) {
            if cited.count.cast_signed() < min {
                continue;
            }
            let mut draft = findings.draft(&INFO, cited);
            let (client, topic) = (draft.client(*client), draft.name("topic", *topic));
            draft.filter("api=Produce type=request");
            let (times, wait) = (units::times(cited.count, cited.duration()), units::duration(*wait));
            draft.finish(format!("{client} sent batches for {topic} again {times}, after waiting up to {wait}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::findings::codes::NOT_LEADER_OR_FOLLOWER;
    use crate::findings::producing::tests::{produce, rejected};
    use crate::findings::tests::{Link, Scenario, summaries};

    const LINK: Link = Link("shop", 1, 1);

    /// Sends three batches, loses the connection after a while, and sends them again.
    fn resend(seconds: u64, closed_by: Side, error: Option<i64>) -> Vec<String> {
        let mut scenario = Scenario::new();
        scenario.exchange(LINK, ApiKey::API_VERSIONS, 3, &[], &[]);
        let ids = [0, 1, 2].map(|first| scenario.request(LINK, ApiKey::PRODUCE, 9, &produce(first)));
        scenario.wait(seconds * 1000);
        if let Some(error) = error {
            for id in ids {
                scenario.response(LINK, ApiKey::PRODUCE, 9, id, &rejected(error));
            }
        }
        scenario.close(LINK, closed_by);
        for first in 0..3 {
            scenario.exchange(Link("shop", 2, 1), ApiKey::PRODUCE, 9, &produce(first), &[]);
        }
        summaries(&scenario.findings(), "resent-batches")
    }

    #[test]
    fn reports_timeouts() {
        let expected = "shop sent batches for orders again 3 times in 2 ms, after waiting up to 30 s";
        assert_eq!(resend(30, Side::Request, None), [expected]);
    }

    #[test]
    fn recognizes_batches_without_sequence_numbers() {
        for (port, expected) in [(2, 1), (1, 0)] {
            let mut scenario = Scenario::new();
            for link in [LINK, Link("shop", port, 1)] {
                for number in 0..3 {
                    let mut values = produce(number);
                    for (_, value) in &mut values {
                        if let kafkascope_protocol::encode::Datum::Records(Some(batch)) = value {
                            // Checksum and producer id.
                            batch[17..21].fill(number.try_into().unwrap());
                            batch[43..51].fill(0xff);
                        }
                    }
                    scenario.request(link, ApiKey::PRODUCE, 9, &values);
                }
                scenario.wait(30_000);
            }
            assert_eq!(summaries(&scenario.findings(), "resent-batches").len(), expected);
        }
    }

    #[test]
    fn ignores_restarts_and_errors() {
        assert!(resend(30, Side::Response, None).is_empty());
        assert!(resend(30, Side::Request, Some(NOT_LEADER_OR_FOLLOWER)).is_empty());
    }
}
