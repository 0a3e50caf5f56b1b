//! The cluster model follows leaders through all messages that show them.

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{MESSAGE_TOO_LARGE, NOT_LEADER_OR_FOLLOWER};

use super::produce::{produce, rejected};
use super::scenario::{Link, Scenario, Set, int, text};

fn to(broker: u8) -> Link {
    Link("shop", broker.into(), broker)
}

/// A broker names the leader of `orders[0]`, which is the only replica in sync.
fn metadata(scenario: &mut Scenario, broker: u8, (leader, epoch): (i64, i64), more: &[Set<'_>]) {
    let response = [
        ("brokers[0].port", int(9092)),
        ("brokers[0].nodeId", int(1)),
        ("brokers[0].host", text("10.0.0.1")),
        ("brokers[1].nodeId", int(2)),
        ("brokers[1].host", text("10.0.0.2")),
        ("topics[0].name", text("orders")),
        ("topics[0].partitions[0].leaderId", int(leader)),
        ("topics[0].partitions[0].leaderEpoch", int(epoch)),
        ("topics[0].partitions[0].isrNodes[0]", int(leader)),
    ];
    scenario.exchange(to(broker), ApiKey::METADATA, 9, &[], &[&response, more].concat());
}

fn led_by_1() -> Scenario {
    let mut scenario = Scenario::new();
    metadata(&mut scenario, 1, (1, 5), &[]);
    scenario
}

fn leader(scenario: &Scenario) -> Option<i64> {
    scenario.analyze(|analysis| analysis.models().nodes.leaderships().next()?.1.leader())
}

#[test]
fn a_broker_that_lags_does_not_bring_back_the_old_leader() {
    let mut scenario = led_by_1();
    metadata(&mut scenario, 2, (2, 6), &[]);
    metadata(&mut scenario, 1, (1, 5), &[]);
    assert_eq!(leader(&scenario), Some(2));
    metadata(&mut scenario, 1, (-1, 7), &[]);
    assert_eq!(leader(&scenario), None);
}

#[test]
fn a_list_counts_again_after_a_change() {
    let mut scenario = Scenario::new();
    for node in [1, 1, 2, 1] {
        metadata(&mut scenario, 1, (node, -1), &[]);
        assert_eq!(leader(&scenario), Some(node));
    }
}

#[test]
fn changes_at_the_end_of_a_large_response_are_events() {
    let mut scenario = Scenario::new();
    for node in [1, 2] {
        let last = [
            ("topics[0].partitions[99999].partitionIndex", int(7)),
            ("topics[0].partitions[99999].leaderId", int(node)),
            ("topics[0].partitions[99999].isrNodes[0]", int(node)),
        ];
        metadata(&mut scenario, 1, (1, 5), &last);
    }
    scenario.analyze(|analysis| {
        let models = analysis.models();
        let events: Vec<_> = models
            .timeline
            .events()
            .iter()
            .map(|it| format!("{}, {}", it.subject.name(&models.names), it.text(models, analysis.catalog())))
            .collect();
        assert_eq!(
            events,
            ["orders[7], leader changed from broker 1 to broker 2", "orders[7], ISR changed from [1] to [2]"]
        );
        assert_eq!(analysis.limits(), [""; 0]);
    });
}

#[test]
fn answers_to_produce_requests_correct_the_leader() {
    for (broker, error, expected) in [
        (2, 0, Some(2)),
        (2, NOT_LEADER_OR_FOLLOWER, Some(1)),
        (1, NOT_LEADER_OR_FOLLOWER, None),
        (1, MESSAGE_TOO_LARGE, Some(1)),
    ] {
        let mut scenario = led_by_1();
        scenario.exchange(to(broker), ApiKey::PRODUCE, 9, &produce(0), &rejected(error));
        assert_eq!(leader(&scenario), expected, "{broker} {error}");
    }
}

#[test]
fn the_controller_names_leaders_unless_it_refuses() {
    for (error, expected) in [(0, 2), (NOT_LEADER_OR_FOLLOWER, 1)] {
        let mut scenario = led_by_1();
        let response = [
            ("topics[0].topicName", text("orders")),
            ("topics[0].partitions[0].errorCode", int(error)),
            ("topics[0].partitions[0].leaderId", int(2)),
            ("topics[0].partitions[0].leaderEpoch", int(6)),
        ];
        let alter_partition = ApiKey(56);
        scenario.exchange(to(3), alter_partition, 1, &[], &response);
        assert_eq!(leader(&scenario), Some(expected));
    }
}

#[test]
fn a_topic_of_another_cluster_is_no_change() {
    let mut scenario = Scenario::new();
    for (node, cluster) in [(1, "source"), (2, "mirror"), (1, "source")] {
        metadata(&mut scenario, node, (node.into(), 0), &[("clusterId", text(cluster))]);
    }
    assert_eq!((leader(&scenario), scenario.analyze(|it| it.models().timeline.events().len())), (Some(1), 0));
}
