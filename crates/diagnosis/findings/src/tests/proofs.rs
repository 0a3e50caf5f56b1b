//! Ids of nodes, defaults and causes are only stated if the capture proves them.

use kafkascope_models::scene::Scene;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::NOT_LEADER_OR_FOLLOWER;

use super::{Link, Scenario, check_file, int, produce, rejected, summaries, text};
use crate::{Severity, is_default};

/// Names broker 1 as the leader of `orders[0]`. Brokers 1 and 2 have names, so only what they serve tells them apart.
fn name_leader(scenario: &mut Scenario) {
    let response = [
        ("brokers[0].nodeId", int(1)),
        ("brokers[0].host", text("kafka-1")),
        ("brokers[0].port", int(9092)),
        ("brokers[1].nodeId", int(2)),
        ("brokers[1].host", text("kafka-2")),
        ("topics[0].name", text("orders")),
        ("topics[0].partitions[0].leaderId", int(1)),
    ];
    scenario.exchange(Link("shop", 1, 100), ApiKey::METADATA, 9, &[], &response);
}

#[test]
fn a_leader_that_may_have_moved_gives_no_id_to_an_address() {
    for (seconds, has_declined, expected) in [(1, false, Some(1)), (60, false, None), (1, true, None)] {
        let (mut scenario, link) = (Scenario::new(), Link("shop", 2, 7));
        name_leader(&mut scenario);
        if has_declined {
            scenario.exchange(link, ApiKey::PRODUCE, 9, &produce(0), &rejected(NOT_LEADER_OR_FOLLOWER));
        }
        scenario.wait(seconds * 1000);
        scenario.exchange(link, ApiKey::PRODUCE, 9, &produce(0), &rejected(0));
        let owner = scenario.analyze(|analysis| analysis.models().nodes.id_at(([10, 0, 0, 7], 9092).into()));
        assert_eq!(owner, expected, "{seconds} {has_declined}");
    }
}

#[test]
fn a_broker_is_not_the_leader_that_it_follows_on_its_own_host() {
    let mut scenario = Scenario::new();
    scenario.host = 7;
    scenario.exchange(Link("broker-1-fetcher-0", 1, 7), ApiKey::FETCH, 12, &[("replicaId", int(1))], &[]);
    assert_eq!(scenario.analyze(|analysis| analysis.models().nodes.id_at(([10, 0, 0, 7], 9092).into())), None);
}

#[test]
fn a_registered_address_on_another_host_may_be_shared() {
    let mut scenario = Scenario::new();
    scenario.host = 7;
    let listeners = [
        ("brokerId", int(2)),
        ("listeners[0].name", text("INSIDE")),
        ("listeners[0].host", text("10.0.0.7")),
        ("listeners[0].port", int(9092)),
        ("listeners[1].name", text("BALANCED")),
        ("listeners[1].host", text("10.0.0.50")),
    ];
    // BrokerRegistration and BrokerHeartbeat.
    scenario.exchange(Link("2", 1, 9), ApiKey(62), 0, &listeners, &[]);
    scenario.exchange(Link("2", 1, 9), ApiKey(63), 0, &[("brokerId", int(2))], &[]);
    let owners = [7, 50].map(|host| scenario.analyze(|it| it.models().nodes.id_at(([10, 0, 0, host], 9092).into())));
    assert_eq!(owners, [Some(2), None]);
}

/// The settings of the only client, and whether each is at its default.
fn settings(scenario: &Scenario) -> Vec<(&'static str, Option<bool>)> {
    scenario.analyze(|analysis| {
        Scene::with(analysis.models(), analysis.catalog(), None, |scene| {
            let (client, names) = (&scene.description.clients[0], &analysis.models().names);
            client.settings.iter().map(|setting| (setting.name, is_default(client, setting, names))).collect()
        })
    })
}

fn greet(scenario: &mut Scenario, link: Link, software: &str, version: &str) {
    let request = [("clientSoftwareName", text(software)), ("clientSoftwareVersion", text(version))];
    scenario.exchange(link, ApiKey::API_VERSIONS, 3, &request, &[]);
}

/// librdkafka waited 100 ms by default before version 1.5, and has waited 500 ms since.
#[test]
fn a_default_needs_the_version_of_the_library() {
    for (version, expected) in [(None, None), (Some("1.4.4"), None), (Some("2.3.0"), Some(false))] {
        let (mut scenario, link) = (Scenario::new(), Link("rdkafka", 1, 1));
        if let Some(version) = version {
            greet(&mut scenario, link, "librdkafka", version);
        }
        scenario.exchange(link, ApiKey::FETCH, 4, &[("replicaId", int(-1)), ("maxWaitMs", int(100))], &[]);
        assert!(settings(&scenario).contains(&("fetch.max.wait.ms", expected)), "{version:?}");
    }
}

/// These are the defaults of `DistributedConfig`.
#[test]
fn a_worker_of_connect_has_no_settings_of_a_consumer() {
    let (mut scenario, link) = (Scenario::new(), Link("connect-1", 1, 1));
    greet(&mut scenario, link, "apache-kafka-java", "4.1.0");
    let request = [
        ("groupId", text("workers")),
        ("sessionTimeoutMs", int(10_000)),
        ("rebalanceTimeoutMs", int(60_000)),
        ("protocolType", text("connect")),
        ("protocols[0].name", text("sessioned")),
    ];
    scenario.exchange(link, ApiKey::JOIN_GROUP, 5, &request, &[]);
    assert_eq!(settings(&scenario), [("group.id", None), ("session.timeout.ms", None)]);
}

#[test]
fn ids_that_keep_changing_are_no_setting() {
    for (count, is_listed) in [(2, true), (20, false)] {
        let mut scenario = Scenario::new();
        for checkpoint in 0..count {
            let request = [("transactionalId", text(&format!("sink-0-{checkpoint}")))];
            scenario.exchange(Link("sink", 1, 1), ApiKey::INIT_PRODUCER_ID, 4, &request, &[]);
        }
        assert_eq!(settings(&scenario).iter().any(|(name, _)| *name == "transactional.id"), is_listed);
    }
}

#[test]
fn a_close_at_a_version_that_was_not_negotiated_is_no_sign_of_sasl() {
    for has_negotiated in [true, false] {
        let mut scenario = Scenario::new();
        for port in 1..5 {
            let link = Link("shop", port, 1);
            if has_negotiated {
                let offer = [("apiKeys[0].apiKey", int(3)), ("apiKeys[0].maxVersion", int(12))];
                scenario.exchange(link, ApiKey::API_VERSIONS, 3, &[], &offer);
            }
            scenario.request(link, ApiKey::METADATA, 12, &[]);
            scenario.close(link, Side::Response);
            scenario.wait(1000);
        }
        assert_eq!(summaries(&scenario.findings(), "sasl-mismatch").len(), usize::from(has_negotiated));
    }
}

#[test]
fn attempts_at_an_unlisted_address_are_an_error_only_if_nothing_else_works() {
    for (works, expected) in [(false, Severity::Error), (true, Severity::Note)] {
        let mut scenario = Scenario::new();
        if works {
            scenario.exchange(Link("shop", 1, 1), ApiKey::PRODUCE, 9, &produce(0), &rejected(0));
        }
        for port in 10..30 {
            scenario.visit(Link("mail", port, 7), false);
            scenario.wait(1000);
        }
        let findings = scenario.findings();
        let found = findings.iter().find(|finding| finding.info.name == "unreachable-broker");
        assert_eq!(found.map(|finding| finding.severity), Some(expected));
    }
}

/// The mock of librdkafka misencodes its refusal of ApiVersions v3, and kcat goes on with v0. A shell loop opens the
/// connections, and the group starts at the end because of `auto.offset.reset`.
#[test]
fn a_tolerated_violation_causes_nothing() {
    let findings = check_file("kcat-mock.pcapng.gz");
    for name in ["malformed-response", "connection-storm", "skipped-records"] {
        assert!(findings.iter().any(|finding| finding.info.name == name), "{name}");
    }
    assert!(findings.iter().all(|finding| finding.caused_by != Some("malformed-response")));
}

/// The producer sends one record that is too large again and again, and backs off in between.
#[test]
fn backing_off_after_an_error_is_no_second_problem() {
    let findings = check_file("oversized-retries");
    let marked = findings.iter().filter(|finding| finding.is_marked());
    assert_eq!(marked.map(|finding| finding.info.name).collect::<Vec<_>>(), ["message-too-large"]);
}

/// The broker's handshake had no window scale, which this capture from the middle of the connection can't show.
#[test]
fn a_window_of_unknown_scale_keeps_the_link_from_being_blamed() {
    let stalls = summaries(&check_file("unscaled-middle"), "stall");
    assert!(stalls.len() == 1 && !stalls[0].contains("link"), "{stalls:?}");
}
