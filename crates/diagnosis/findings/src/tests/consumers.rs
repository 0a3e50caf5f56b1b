//! Where consumers are, and which topics they read.

use kafkascope_protocol::dissect::uuid_text;
use kafkascope_protocol::encode::Datum;
use kafkascope_protocol::protocol::ApiKey;

use super::scenario::{Link, Scenario, int, text};

fn fetch(scenario: &mut Scenario, link: Link, (id, partition): (u8, i64), offset: i64) {
    let request = [
        ("replicaId", int(-1)),
        ("topics[0].topicId", Datum::Uuid([id; 16])),
        ("topics[0].partitions[0].partition", int(partition)),
        ("topics[0].partitions[0].fetchOffset", int(offset)),
    ];
    scenario.exchange(link, ApiKey::FETCH, 13, &request, &[]);
}

/// Each fetch has an id, a partition and its first and last offset. Each commit has a name, a partition and an offset.
fn inferred(fetches: &[(u8, i64, [i64; 2])], commits: &[(&str, i64, i64)]) -> String {
    let mut scenario = Scenario::new();
    for (id, partition, offsets) in fetches {
        for offset in offsets {
            fetch(&mut scenario, Link("shop", 1, 1), (*id, *partition), *offset);
        }
    }
    for (name, partition, offset) in commits {
        let request = [
            ("groupId", text("shop")),
            ("topics[0].name", text(name)),
            ("topics[0].partitions[0].partitionIndex", int(*partition)),
            ("topics[0].partitions[0].committedOffset", int(*offset)),
        ];
        scenario.exchange(Link("shop", 2, 1), ApiKey::OFFSET_COMMIT, 8, &request, &[]);
    }
    let note = scenario.analyze(|analysis| analysis.models().names.inference_note()).unwrap_or_default();
    let pairs = note.rsplit("topic ").next().unwrap();
    pairs.replace(&*uuid_text([1; 16]), "1").replace(&*uuid_text([2; 16]), "2")
}

const HIGH: [i64; 2] = [7_000_000, 7_000_100];

#[test]
fn the_only_possible_name_is_inferred() {
    assert_eq!(inferred(&[(1, 0, [10, 20])], &[("a", 0, 20)]), "1 is a");
    assert_eq!(
        inferred(&[(1, 0, [10, 20]), (1, 1, [10, 20])], &[("lagging", 0, 5), ("lagging", 1, 6)]),
        "1 is lagging"
    );
    let commits = [("a", 0, 900_005), ("b", 0, 7_000_050), ("idle", 0, 3)];
    assert_eq!(inferred(&[(1, 0, HIGH), (2, 0, [900_000, 900_009])], &commits), "2 is a, 1 is b");
    let fetches = [(1, 0, [10, 20]), (1, 1, [10, 20]), (2, 0, [50, 60]), (2, 1, [50, 60])];
    assert_eq!(inferred(&fetches, &[("a", 0, 20), ("a", 1, 19), ("b", 0, 60), ("b", 1, 58)]), "1 is a, 2 is b");
}

#[test]
fn doubt_leaves_an_id_without_a_name() {
    assert_eq!(inferred(&[(1, 0, [10, 20])], &[("beyond", 0, 21)]), "");
    assert_eq!(inferred(&[(1, 0, [10, 20])], &[("elsewhere", 1, 20)]), "");
    assert_eq!(inferred(&[(1, 0, [0, 0])], &[("empty", 0, 0)]), "");
    assert_eq!(inferred(&[(1, 0, [10, 20])], &[("a", 0, 20), ("lagging", 0, 5)]), "");
    assert_eq!(inferred(&[(1, 0, HIGH)], &[("a", 0, 7_000_100), ("twin", 0, 7_000_099)]), "");
    assert_eq!(inferred(&[(1, 0, HIGH), (2, 0, HIGH)], &[("a", 0, 7_000_100)]), "");
}

/// The positions that count for the lag, after these fetches of two clients.
fn positions(fetches: &[(u16, i64)]) -> Vec<i64> {
    let mut scenario = Scenario::new();
    for (client, offset) in fetches {
        fetch(&mut scenario, Link(if *client == 1 { "one" } else { "two" }, *client, 1), (1, 0), *offset);
    }
    scenario.analyze(|analysis| {
        let models = analysis.models();
        models
            .partitions
            .cursors
            .current(&models.names)
            .values()
            .flatten()
            .map(|cursor| cursor.position.get())
            .collect()
    })
}

#[test]
fn a_fast_reader_does_not_hide_a_slow_one() {
    assert_eq!(positions(&[(1, 10), (2, 50), (2, 90)]), [10, 90]);
    assert_eq!(positions(&[(2, 50), (1, 10), (2, 90)]), [90, 10]);
    // A backfill overtakes a reader that is stuck.
    assert_eq!(positions(&[(1, 0), (1, 10), (2, 0), (2, 90)]), [10, 90]);
}

#[test]
fn a_successor_replaces_the_previous_owner() {
    assert_eq!(positions(&[(1, 10), (1, 50), (2, 45), (2, 90)]), [90]);
    assert_eq!(positions(&[(1, 0), (2, 0), (2, 90)]), [90]);
}

#[test]
fn long_names_stay_different() {
    let mut scenario = Scenario::new();
    for (port, length) in [(1, 100), (2, 100), (3, 600), (4, 600)] {
        let id = format!("{0}{port}{0}", "x".repeat(length)).leak();
        scenario.exchange(Link(id, port, 1), ApiKey::METADATA, 9, &[], &[]);
    }
    let texts: foldhash::HashSet<String> = scenario.analyze(|analysis| {
        let models = analysis.models();
        models.clients.instances.rows().map(|(it, _)| models.names.client(it.client())).collect()
    });
    assert!(texts.len() == 4 && texts.iter().all(|text| text.len() < 150), "{texts:?}");
}
