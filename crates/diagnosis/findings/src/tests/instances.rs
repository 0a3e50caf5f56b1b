//! Thresholds and causes apply to instances, and findings count them.

use kafkascope_protocol::dissect::Decoders;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{NOT_COORDINATOR, UNKNOWN_TOPIC_OR_PARTITION};

use super::scenario::{Link, Scenario, analyze, int, text};
use crate::Finding;

/// Each client, with its host, asks for a missing topic once a second.
fn asking(clients: &[(&'static str, u8)], times: usize) -> Vec<Finding> {
    let mut scenario = Scenario::new();
    let response = [("topics[0].name", text("oders")), ("topics[0].errorCode", int(UNKNOWN_TOPIC_OR_PARTITION))];
    for _ in 0..times {
        for (port, (id, host)) in (1..).zip(clients) {
            scenario.host = *host;
            scenario.exchange(Link(id, port, 1), ApiKey::METADATA, 9, &[], &response);
        }
        scenario.wait(1000);
    }
    scenario.findings()
}

#[test]
fn replicas_do_not_add_up_to_a_problem() {
    assert!(asking(&[("shop", 10), ("shop", 11), ("shop", 12)], 4).is_empty());
}

#[test]
fn replicas_with_the_same_problem_are_one_finding() {
    let [shop, mail] = &asking(&[("shop", 10), ("shop", 11), ("mail", 12)], 5)[..] else { panic!() };
    let end = "5 times in 4 s. This client at 10.0.0.10 is one of 2 instances with this problem.";
    assert!(shop.summary.ends_with(end), "{shop:?}");
    assert_eq!((shop.count, shop.client.as_deref(), mail.count), (10, Some("shop"), 5));
    assert_eq!(shop.filter, "client_id=shop topic=oders error=UNKNOWN_TOPIC_OR_PARTITION");
}

#[test]
fn many_numbered_clients_are_one_finding() {
    let clients = [("producer-1", 10), ("producer-2", 10), ("producer-87", 11)];
    assert_eq!(asking(&clients[..2], 5).len(), 2);
    let [finding] = &asking(&clients, 5)[..] else { panic!() };
    assert!(finding.summary.ends_with(r#"one of 3 clients named "producer-*" with this problem."#), "{finding:?}");
    assert_eq!((finding.count, &finding.client), (15, &None));
    assert_eq!(finding.filter, "client_id=producer-* topic=oders error=UNKNOWN_TOPIC_OR_PARTITION");
}

#[test]
fn many_hosts_are_one_finding_for_each_broker() {
    let mut scenario = Scenario::new();
    for (host, broker) in [(10, 1), (11, 1), (12, 1), (13, 2)] {
        scenario.host = host;
        scenario.segment(Link("", host.into(), broker), Side::Request, 0x02, &[]);
        scenario.segment(Link("", host.into(), broker), Side::Response, 0x14, &[]);
    }
    let findings = scenario.findings();
    let found: Vec<_> = findings.iter().map(|finding| (finding.info.name, finding.cases.len())).collect();
    assert_eq!(found, [("unreachable-broker", 3), ("unreachable-broker", 1)]);
    assert_eq!(findings[0].filter, "broker=10.0.0.1:9092 or api=Metadata type=response");
}

#[test]
fn a_cause_only_explains_what_happens_on_its_paths() {
    for (brokers, cause) in [([1, 1, 1], Some("slow-broker")), ([1, 1, 2], Some("slow-broker")), ([1, 2, 3], None)] {
        let (mut scenario, slow) = (Scenario::new(), Link("mail", 9, 1));
        let id = scenario.request(slow, ApiKey::METADATA, 9, &[]);
        scenario.wait(6000);
        scenario.response(slow, ApiKey::METADATA, 9, id, &[]);
        for link in (1..).zip(brokers).map(|(port, broker)| Link("shop", port, broker)) {
            scenario.exchange(link, ApiKey::METADATA, 9, &[], &[]);
            scenario.request(link, ApiKey::METADATA, 9, &[]);
            scenario.close(link, Side::Response);
        }
        let unanswered = scenario.findings().into_iter().find(|finding| finding.info.name == "unanswered-requests");
        assert_eq!(unanswered.unwrap().caused_by, cause, "{brokers:?}");
    }
}

#[test]
fn a_finding_describes_the_worst_instance_and_selects_the_messages_of_all() {
    let mut scenario = Scenario::new();
    for (host, api, pauses) in [(10, ApiKey::METADATA, &[1000; 3][..]), (11, ApiKey::HEARTBEAT, &[9000])] {
        scenario.host = host;
        let link = Link("shop", host.into(), 1);
        for pause in pauses {
            scenario.exchange(link, api, 4, &[], &[("throttleTimeMs", int(*pause))]);
            scenario.wait(pause.unsigned_abs());
        }
        scenario.request(link, api, 4, &[]);
        scenario.wait(6000);
        scenario.close(link, Side::Request);
    }
    let [throttling, unanswered] = &scenario.findings()[..] else { panic!() };
    assert!(throttling.headline.starts_with(r#""shop" is throttled"#), "{}", throttling.headline);
    assert!(throttling.summary.starts_with("The client had to pause for 9 s"), "{}", throttling.summary);
    assert_eq!(unanswered.filter, "client_id=shop type=request api in {Metadata, Heartbeat}");
}

#[test]
fn a_longer_burst_does_not_hide_a_selected_one() {
    let mut scenario = Scenario::new();
    for (broker, count) in [(1, 8), (2, 9), (3, 10)] {
        for _ in 0..count {
            scenario.exchange(
                Link("shop", 1, broker),
                ApiKey::HEARTBEAT,
                4,
                &[],
                &[("errorCode", int(NOT_COORDINATOR))],
            );
            scenario.wait(1000);
        }
        scenario.wait(60_000);
    }
    for (filter, count) in [(None, 10), (Some("broker=10.0.0.1:9092"), 8)] {
        let checked = analyze(scenario.capture.clone(), &Decoders::default(), filter, super::check_sketch);
        assert_eq!(checked.findings[0].count, count);
    }
}

#[test]
fn the_commit_of_a_hidden_member_counts_for_the_lag() {
    let mut scenario = Scenario::new();
    let end = [("responses[0].topic", text("orders")), ("responses[0].partitions[0].highWatermark", int(100))];
    scenario.exchange(Link("old", 1, 1), ApiKey::FETCH, 12, &[], &end);
    for (link, offset) in [(Link("old", 1, 1), 10), (Link("new", 2, 1), 95)] {
        let request = [
            ("groupId", text("billing")),
            ("topics[0].name", text("orders")),
            ("topics[0].partitions[0].committedOffset", int(offset)),
        ];
        scenario.exchange(link, ApiKey::OFFSET_COMMIT, 8, &request, &[]);
    }
    for (filter, lag) in [("client_id=old", Some(5)), ("client_id=nobody", None)] {
        let found = analyze(scenario.capture.clone(), &Decoders::default(), Some(filter), |it| {
            Some(it.models().partitions.lags().next()?.lag?.value)
        });
        assert_eq!(found, lag);
    }
}
