//! `stale-leader`: a client keeps sending requests to a broker that isn't the leader.
//!
//! One broker has turned it away from one partition at least [`MIN_ERRORS`] times in a burst that lasted `seconds` or
//! more. It is only a warning if a retry succeeded in the end. The longest burst of each client and topic is reported.
//!
//! Since KIP-1242, a client that reaches another broker than it meant to gets `REBOOTSTRAP_REQUIRED` in ApiVersions,
//! and never gets to its partitions. The same limits apply to these errors.

use std::net::SocketAddr;

use kafkascope_models::model::Misdirection;
use kafkascope_models::observation::Place;

use crate::prelude::*;

/// A few errors are normal while leaders change.
const MIN_ERRORS: u64 = 5;

figures! {
    #[fills("Summary")]
    struct StaleLeader {
        error: ErrorCode,
        broker: SocketAddr,
        /// Another leader that the client was told.
        leader: Option<i64>,
        /// The number of the message in which a retry succeeded.
        resolution: Option<u64>,
        /// The error is about the leader epoch, so the broker may be the leader.
        is_epoch: bool,
    }

    #[fills("Summary: misrouted")]
    struct Misrouted { addresses: Details<SocketAddr> }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    find_wrong_leaders(cx, cases);
    find_misrouted_connections(cx, cases);
}

fn is_lasting(cx: &Context<'_>, errors: &Tally) -> bool {
    errors.count >= MIN_ERRORS && errors.duration() >= cx.duration_threshold("seconds")
}

fn find_misrouted_connections(cx: &Context<'_>, cases: &mut Cases) {
    for failure in cx.failures {
        // In Metadata, the same error only asks the client to start over.
        let is_misrouted = failure.code == REBOOTSTRAP_REQUIRED && failure.errors.apis[..] == [ApiKey::API_VERSIONS];
        let errors = &failure.errors.bursts.longest().responses;
        if is_misrouted && is_lasting(cx, errors) {
            let addresses = errors.peers.iter().map(|(peers, _)| peers.broker).collect();
            let case = cases.add(failure.subject, errors, Misrouted { addresses });
            case.filter("error=REBOOTSTRAP_REQUIRED").severity(Severity::Warning);
        }
    }
}

fn find_wrong_leaders(cx: &Context<'_>, cases: &mut Cases) {
    let resolutions = resolutions(cx);
    for (Misdirection { peers, place, code }, bursts) in cx.nodes.misdirections() {
        let errors = bursts.longest();
        if !is_lasting(cx, errors) {
            continue;
        }
        let (topic, _) = place;
        let subject = Subject::of(peers.instance).topic(topic);
        let resolution = resolutions.get(&(subject, code)).copied();
        let has_refreshed = has_refreshed(cx, peers.instance, errors);
        let told = if has_refreshed { told_leader(cx, peers.instance, place, errors) } else { None };
        let is_told_another = told.zip(cx.nodes.id_at(peers.broker)).map(|(told, asked)| told != asked);
        let leader = if is_told_another == Some(true) { told } else { None };
        let is_epoch = code == FENCED_LEADER_EPOCH;
        let figures = StaleLeader { error: ErrorCode(code), broker: peers.broker, leader, resolution, is_epoch };
        let case = cases.add(subject, errors, figures);
        // Without captured Metadata requests, the client may have sent them to another broker.
        case.situation("it asks for no metadata", ruled_out(has_refreshed));
        case.situation("it ignores its metadata", if has_refreshed { is_told_another } else { Some(false) });
        case.situation("its metadata is outdated", is_told_another.map(|is_another| !is_another));
        case.filter(format!("error={}", cx.error(code))).also(Subject::ALL.place(place)).rank(Rank::by(errors.count));
        if resolution.is_some() {
            case.severity(Severity::Warning);
        }
    }
}

fn has_refreshed(cx: &Context<'_>, client: Instance, errors: &Tally) -> bool {
    let lookups = cx.clients.instances.get(&client).and_then(|activity| activity.calls(ApiKey::METADATA));
    lookups.is_some_and(|lookups| Some(lookups.last.time) > errors.first())
}

/// The leader that the client's source of metadata has named from the first error on. Another source may have named another.
fn told_leader(cx: &Context<'_>, client: Instance, place: Place, errors: &Tally) -> Option<i64> {
    let source = cx.clients.instances.get(&client)?.calls(ApiKey::METADATA)?.peers.broker;
    let leadership = cx.nodes.leadership(place)?;
    let since = leadership.since();
    let is_from_source = since.key == Some(ApiKey::METADATA) && leadership.named_by() == source;
    if is_from_source && since.time <= errors.first()? { leadership.last_leader() } else { None }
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

    use crate::tests::{Link, Scenario, int, summaries};
    use crate::tests::{produce, rejected};
    use kafkascope_query::codes::{NOT_LEADER_OR_FOLLOWER, REBOOTSTRAP_REQUIRED};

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
        let expected = "shop keeps asking the wrong broker for orders[0]. It got NOT_LEADER_OR_FOLLOWER from \
                        10.0.0.1:9092 at least 12 times in 5.5 s.";
        assert_eq!(reject(12), [expected]);
    }

    #[test]
    fn reports_an_address_that_leads_to_another_broker() {
        let expected = "shop keeps reaching the wrong broker at 10.0.0.2:9092. It got REBOOTSTRAP_REQUIRED in \
                        ApiVersions from 10.0.0.2:9092 12 times in 5.5 s. The node id or cluster id there isn't the \
                        one that it expected.";
        for (attempts, expected) in [(12, &[expected][..]), (2, &[])] {
            let mut scenario = Scenario::new();
            for port in 0..attempts {
                let response = [("errorCode", int(REBOOTSTRAP_REQUIRED))];
                scenario.exchange(Link("shop", port + 1, 2), ApiKey::API_VERSIONS, 5, &[], &response);
                scenario.wait(499);
            }
            assert_eq!(summaries(&scenario.findings(), "stale-leader"), expected);
        }
    }

    #[test]
    fn ignores_short_elections() {
        assert_eq!(reject(6), [""; 0]);
    }
}
