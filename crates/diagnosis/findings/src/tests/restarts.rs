//! A restart with a controlled shutdown is healthy, however much of it was captured. A crash isn't.

use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::NOT_LEADER_OR_FOLLOWER;

use super::produce::{produce, rejected};
use super::scenario::{Link, Scenario, int, summaries, text};
use crate::{Basis, Finding, Severity};

const OLD: Link = Link("shop", 1, 1);
const OTHER: Link = Link("shop", 2, 2);

/// `orders[0]` has replicas on brokers 1 and 2.
fn metadata(scenario: &mut Scenario, link: Link, leader: i64, lists_1: bool) {
    let mut response = vec![
        ("clusterId", text("c")),
        ("brokers[0].port", int(9092)),
        ("brokers[0].nodeId", int(2)),
        ("brokers[0].host", text("10.0.0.2")),
        ("topics[0].name", text("orders")),
        ("topics[0].partitions[0].leaderId", int(leader)),
        ("topics[0].partitions[0].leaderEpoch", int(leader)),
        ("topics[0].partitions[0].replicaNodes[0]", int(1)),
        ("topics[0].partitions[0].replicaNodes[1]", int(2)),
        ("topics[0].partitions[0].isrNodes[0]", int(1)),
        ("topics[0].partitions[0].isrNodes[1]", int(2)),
    ];
    if lists_1 {
        response.extend([("brokers[1].nodeId", int(1)), ("brokers[1].host", text("10.0.0.1"))]);
    }
    scenario.exchange(link, ApiKey::METADATA, 9, &[], &response);
}

/// Broker 1 leads, and closes its connection after it has handed over the partition or not.
fn stopped(hands_over: bool) -> Scenario {
    let mut scenario = Scenario::new();
    metadata(&mut scenario, OTHER, 1, true);
    scenario.exchange(OLD, ApiKey::PRODUCE, 9, &produce(0), &rejected(0));
    if hands_over {
        scenario.exchange(OLD, ApiKey::PRODUCE, 9, &produce(1), &rejected(NOT_LEADER_OR_FOLLOWER));
    }
    scenario.wait(300);
    scenario.close(OLD, Side::Response);
    scenario
}

/// The client tries broker 1 once a second, and does something else in between.
fn retry(scenario: &mut Scenario, seconds: u16, mut meanwhile: impl FnMut(&mut Scenario)) {
    for port in 100..100 + seconds {
        scenario.visit(Link("shop", port, 1), false);
        meanwhile(scenario);
        scenario.wait(1000);
    }
}

/// The names of the findings that are shown by default, without those about the one record.
fn shown(findings: &[Finding]) -> Vec<&'static str> {
    let shown = findings.iter().filter(|it| it.severity > Severity::Note || it.may_be_the_problem());
    shown.map(|it| it.info.name).filter(|name| *name != "undelivered-records").collect()
}

#[test]
fn a_handover_makes_refusals_and_a_burst_of_metadata_harmless() {
    let mut scenario = stopped(true);
    for _ in 0..100 {
        metadata(&mut scenario, OTHER, 2, false);
        scenario.wait(10);
    }
    retry(&mut scenario, 40, |it| metadata(it, OTHER, 2, false));
    assert_eq!(shown(&scenario.findings()), [""; 0]);
}

#[test]
fn a_broker_that_stays_away_is_no_restart() {
    let mut scenario = stopped(true);
    retry(&mut scenario, 320, |it| metadata(it, OTHER, 2, false));
    assert!(shown(&scenario.findings()).contains(&"absent-broker"));
}

#[test]
fn a_leader_that_goes_away_has_crashed_from_its_last_response_on() {
    let mut scenario = stopped(false);
    retry(&mut scenario, 9, |it| metadata(it, OTHER, 1, true));
    metadata(&mut scenario, OTHER, 2, false);
    let outage = scenario.findings().remove(0);
    assert_eq!(
        (outage.info.name, outage.severity, outage.basis),
        ("broker-outage", Severity::Warning, Basis::Inferred)
    );
    assert!(outage.summary.contains("out of reach for 9 s") && outage.summary.contains("probably crashed"));
}

#[test]
fn partitions_that_are_left_behind_in_a_shutdown_are_no_crash() {
    let mut scenario = stopped(true);
    retry(&mut scenario, 9, |it| metadata(it, OTHER, 1, true));
    let outage = scenario.findings().into_iter().find(|it| it.info.name == "broker-outage").unwrap();
    assert_eq!((outage.severity, outage.basis), (Severity::Warning, Basis::Observed));
}

#[test]
fn a_broker_that_leads_again_after_its_restart_has_not_crashed() {
    let mut scenario = stopped(true);
    retry(&mut scenario, 5, |_| {});
    scenario.wait(60_000);
    metadata(&mut scenario, OTHER, 1, true);
    assert_eq!(summaries(&scenario.findings(), "broker-outage"), [""; 0]);
}

#[test]
fn an_outage_of_unknown_kind_is_a_quiet_note() {
    let mut scenario = Scenario::new();
    scenario.exchange(OLD, ApiKey::API_VERSIONS, 2, &[], &[]);
    scenario.close(OLD, Side::Response);
    retry(&mut scenario, 20, |_| {});
    let findings = scenario.findings();
    assert!(summaries(&findings, "broker-outage")[0].ends_with("whether it was a controlled shutdown."));
    assert_eq!(shown(&findings), [""; 0]);
}

#[test]
fn a_server_that_was_not_asked_during_a_restart_does_not_disagree() {
    let (mut scenario, third) = (Scenario::new(), Link("shop", 3, 3));
    for (link, lists_1) in [(third, true), (OTHER, false), (OTHER, false), (third, true)] {
        metadata(&mut scenario, link, 2, lists_1);
        scenario.wait(20_000);
    }
    // The last list has broker 1 again.
    scenario.analyze(|analysis| {
        let node = analysis.models().nodes.clusters().next().unwrap().node(1).unwrap();
        assert!(node.downtimes().len() == 1 && node.downtimes()[0].back.is_some());
    });
    assert_eq!(shown(&scenario.findings()), [""; 0]);
}

#[test]
fn one_shutdown_that_closes_several_connections_is_no_missing_login() {
    let mut scenario = Scenario::new();
    let links = [1, 2, 3].map(|port| Link("shop", port, 1));
    for link in links {
        scenario.exchange(link, ApiKey::API_VERSIONS, 3, &[], &[]);
    }
    for link in links {
        scenario.request(link, ApiKey::METADATA, 9, &[]);
    }
    for link in links {
        scenario.close(link, Side::Response);
    }
    assert_eq!(summaries(&scenario.findings(), "sasl-mismatch"), [""; 0]);
}

#[test]
fn a_monitor_needs_nothing_but_metadata() {
    for host in ["kafka-1.example", "10.9.9.9"] {
        let mut scenario = Scenario::new();
        for _ in 0..20 {
            let response = [("brokers[0].host", text(host)), ("brokers[0].port", int(9092))];
            scenario.exchange(OLD, ApiKey::METADATA, 9, &[("topics[0].name", text("orders"))], &response);
            scenario.wait(2000);
        }
        assert!(scenario.findings().is_empty(), "{host}");
    }
}

#[test]
fn a_broker_that_answers_with_a_zero_window_has_not_stopped_reading() {
    for answers in [false, true] {
        let mut scenario = Scenario::new();
        scenario.exchange(OLD, ApiKey::METADATA, 9, &[], &[]);
        for _ in 0..30 {
            let id = scenario.request(OLD, ApiKey::API_VERSIONS, 0, &[]);
            let start = scenario.capture.len();
            if answers {
                scenario.response(OLD, ApiKey::API_VERSIONS, 0, id, &[]);
            } else {
                scenario.segment(OLD, Side::Response, 0x10, &[]);
            }
            // The window, after the headers of the record and of IP.
            scenario.capture[start + 16 + 20 + 14..][..2].fill(0);
            scenario.wait(100);
        }
        let found = scenario.findings().into_iter().find(|it| it.info.name == "stalled-receiver").unwrap();
        let expected = if answers { (Severity::Note, Basis::Observed) } else { (Severity::Warning, Basis::Inferred) };
        assert_eq!((found.severity, found.basis), expected, "{}", found.summary);
    }
}
