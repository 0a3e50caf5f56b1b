//! `stale-leader`: a client keeps sending requests to a broker that isn't the leader.
//!
//! One broker has turned it away from one partition at least [`MIN_ERRORS`] times in a burst that lasted `seconds` or
//! more. It is only a warning if a retry succeeded in the end. The longest burst of each client and topic is reported.

use std::net::SocketAddr;

use kafkascope_models::model::Misdirection;

use crate::prelude::*;

/// A few errors are normal while leaders change.
const MIN_ERRORS: u64 = 5;

figures! {
    #[fills("Summary")]
    struct StaleLeader {
        error: ErrorCode,
        broker: SocketAddr,
        /// The number of the message in which a retry succeeded.
        resolution: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let resolutions = resolutions(cx);
    for (Misdirection { peers, place, code }, bursts) in cx.nodes.misdirections() {
        let errors = bursts.longest();
        if errors.count < MIN_ERRORS || errors.duration() < cx.duration_threshold("seconds") {
            continue;
        }
        let (topic, _) = place;
        let subject = Subject::of(peers.instance).topic(topic);
        let resolution = resolutions.get(&(subject, code)).copied();
        let case = cases.add(subject, errors, StaleLeader { error: ErrorCode(code), broker: peers.broker, resolution });
        case.filter(format!("error={}", cx.error(code))).also(Subject::ALL.place(place)).rank(Rank::by(errors.count));
        if resolution.is_some() {
            case.severity(Severity::Warning);
        }
    }
}

/// The number of the message that has resolved each failure, by its subject and error code.
fn resolutions(cx: &Context<'_>) -> HashMap<(Subject, i64), u64> {
    let mut messages = HashMap::default();
    for failure in cx.failures {
        if let Some(resolution) = failure.resolution {
            messages.insert((failure.subject, failure.code), resolution.message);
        }
    }
    messages
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries};
    use crate::tests::{produce, rejected};
    use kafkascope_query::codes::NOT_LEADER_OR_FOLLOWER;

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
