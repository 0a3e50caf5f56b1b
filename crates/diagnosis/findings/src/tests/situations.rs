//! Advice and causes fit what the capture shows. `tests/data/advice` and `figures` have the facts of the captures.

use kafkascope_protocol::protocol::ApiKey;

use super::{Link, Scenario, check_file, int, plain, text};
use crate::Finding;

fn finding(capture: &str, name: &str) -> Finding {
    check_file(capture).into_iter().find(|finding| finding.info.name == name).unwrap_or_else(|| panic!("no {name}"))
}

#[test]
fn the_step_that_holds_comes_first_and_excluded_ones_go() {
    for (capture, name, first, excluded) in [
        ("commits-of-no-member", "commit-rejected", "a group of its own", "more often"),
        ("empty-fetches-growing", "growing-lag", "its fetches get nothing", "add consumers"),
        ("handshake-closed", "no-progress", "the broker know that version", "reach the addresses"),
        ("handshake-closed", "unanswered-requests", "the broker's log", "socket.request.max.bytes"),
        ("leader-ignored", "stale-leader", "Metadata names another leader", "out of date"),
        ("leader-outdated", "stale-leader", "out of date", "client library"),
        ("oversized-request", "unanswered-requests", "socket.request.max.bytes", "request.timeout.ms"),
        ("producer-per-record", "producer-per-record", "Create one producer", "Flink"),
    ] {
        let finding = finding(capture, name);
        assert!(finding.advice[0].contains(first) && !finding.remedy().contains(excluded), "{:#?}", finding.advice);
    }
}

#[test]
fn summaries_have_what_decides_the_advice() {
    for (capture, name, part) in [
        ("empty-fetches-growing", "growing-lag", "fetch lag in jobs[0] grew from 0 to 238 offsets"),
        ("empty-fetches-growing", "growing-lag", "Its fetches got no records"),
        ("fencing-replicas", "uncommitted-records", "its commits were refused"),
        ("handshake-closed", "no-progress", "It closed each at SaslHandshake v1"),
        ("leader-ignored", "stale-leader", "Metadata had named broker 3"),
        ("poll-timeouts-and-shutdown", "poll-timeout", "group transcoders. It left at least 4 times"),
        ("oversized-request", "unanswered-requests", "no response to 12 requests"),
        ("heartbeat-refused.pcapng", "rejected-request", "TopicPartitions must be empty when (re-)joining"),
        ("apiversions-refused.pcapng", "rejected-request", "ApiVersions request failed with INVALID_REQUEST"),
    ] {
        let summary = plain(&finding(capture, name));
        assert!(summary.contains(part), "{summary}");
    }
    assert!(!finding("leader-outdated", "stale-leader").summary.contains("had named"));
}

#[test]
fn a_malformed_request_explains_no_refusal_of_other_work() {
    assert_eq!(finding("unrelated-mistakes.pcapng", "rejected-request").caused_by, None);
}

/// The consumer is slow, so looking for an exception would lead away from the cause.
#[test]
fn a_consequence_has_no_advice_about_other_causes() {
    let stuck = finding("poll-timeouts-and-shutdown", "stuck-consumer");
    assert_eq!((stuck.caused_by, stuck.remedy().as_str()), (Some("poll-timeout"), ""));
    assert_eq!(finding("fencing-replicas", "uncommitted-records").caused_by, Some("fenced-member"));
}

fn refused_lookup(code: i64, message: &str) -> Finding {
    let mut scenario = Scenario::new();
    for _ in 0..10 {
        let error = [("errorCode", int(code)), ("errorMessage", text(message))];
        scenario.exchange(Link("audit-1", 1, 1), ApiKey::FIND_COORDINATOR, 3, &[("key", text("audit"))], &error);
        scenario.wait(999);
    }
    scenario.findings().remove(0)
}

/// The first message is the default one in Kafka's class `Errors`.
#[test]
fn a_message_is_only_quoted_if_it_adds_to_its_code() {
    const COORDINATOR_NOT_AVAILABLE: i64 = 15;
    for (message, is_quoted) in [("The coordinator is not available.", false), ("Shard 7 is still loading", true)] {
        let summary = refused_lookup(COORDINATOR_NOT_AVAILABLE, message).summary;
        assert_eq!(summary.contains(message), is_quoted, "{summary}");
    }
}

#[test]
fn an_error_without_advice_of_its_own_gets_none() {
    const INVALID_GROUP_ID: i64 = 24;
    let finding = refused_lookup(INVALID_GROUP_ID, "");
    assert_eq!((finding.info.name, finding.remedy().as_str()), ("repeated-errors", ""));
}
