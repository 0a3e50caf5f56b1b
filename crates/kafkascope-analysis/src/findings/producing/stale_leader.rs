//! `stale-leader`: a client keeps sending requests to a broker that isn't the leader.

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use super::{Link, largest};
use crate::findings::codes::{FENCED_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER};
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::series::Series;
use crate::findings::{Cases, Detector};
use crate::observation::Symbol;
use crate::observation::{Field, Observation};

static INFO: Info = Info {
    name: "stale-leader",
    severity: Severity::Error,
    area: Area::Producing,
    title: "Requests to a broker that isn't the leader",
    why: "After this error, clients have to fetch new metadata at once and go to the new leader. Until then, nothing \
          is written to or read from the partition, and producers drop records after delivery.timeout.ms.",
    remedy: "Check whether the client sends Metadata requests after the errors. If not, update the client library and \
             lower {metadata.max.age.ms}. If it does, the broker that answers them has outdated metadata: check its \
             connection to the controller.",
    source: "https://kafka.apache.org/documentation/#producerconfigs_metadata.max.age.ms",
    thresholds: &[&SECONDS],
};

static SECONDS: Threshold = Threshold {
    name: "stale-leader.seconds",
    default: 3,
    about: "how long the same broker has to reject requests for a partition",
};

/// Errors further apart have different causes.
const MAX_PAUSE: i64 = 5 * Time::SECOND;
/// A few errors are normal while leaders change.
const MIN_ERRORS: u64 = 5;

#[derive(Debug)]
pub(super) struct StaleLeader {
    /// By partition and error.
    cases: Cases<(Link, Symbol, i64, i64), Series>,
}

impl StaleLeader {
    pub(super) fn new() -> Self {
        Self { cases: Cases::default() }
    }
}

impl<'p> Detector<'p> for StaleLeader {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        // Brokers and controllers fetch, too, and find new leaders in other ways.
        if !matches!(response.key, Some(ApiKey::PRODUCE | ApiKey::FETCH))
            || request.is_none()
            || response.is_replication
        {
            return;
        }
        for (row, error) in response.rows_with(Field::Error) {
            if let NOT_LEADER_OR_FOLLOWER | FENCED_LEADER_EPOCH = error.int()
                && let (Some(topic), Some(partition)) = (row.name(Field::Topic), row.int(Field::Partition))
            {
                let case = (Link::of(response), topic, partition, error.int());
                self.cases.row(case).1.at(response.time, MAX_PAUSE).add(response, Some(error));
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&SECONDS).saturating_mul(Time::SECOND);
        let cases = findings.cases(&self.cases).filter_map(|(case, series)| {
            let cited = series.longest();
            let is_relevant = cited.count >= MIN_ERRORS && cited.duration() >= min;
            is_relevant.then_some(((case.0.client, case.1), cited.count, (case, cited)))
        });
        for ((client, topic), (_, ((link, _, partition, code), cited))) in largest(cases) {
            let mut draft = findings.draft(&INFO, cited);
            let (client, topic) = (draft.client(client), draft.name("topic", topic));
            let error = draft.error(*code);
            let times = units::times(cited.count, cited.duration());
            let broker = link.broker;
            draft.finish(format!("{client} got {error} for {topic}[{partition}] {times}, always from {broker}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::findings::codes::NOT_LEADER_OR_FOLLOWER;
    use crate::findings::producing::tests::{produce, rejected};
    use crate::findings::tests::{Link, Scenario, summaries};

    /// Sends a request every 500 ms, which this broker rejects. Returns the findings.
    fn reject(requests: u64) -> Vec<String> {
        let mut scenario = Scenario::new();
        for _ in 0..requests {
            let response = rejected(NOT_LEADER_OR_FOLLOWER);
            scenario.exchange(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &produce(0), &response);
            scenario.wait(499);
        }
        summaries(&scenario.findings(), "stale-leader")
    }

    #[test]
    fn reports_the_same_broker() {
        let expected = "shop got NOT_LEADER_OR_FOLLOWER for orders[0] 12 times in 5.5 s, always from 10.0.0.1:9092";
        assert_eq!(reject(12), [expected]);
    }

    #[test]
    fn ignores_short_elections() {
        assert!(reject(6).is_empty());
    }
}
