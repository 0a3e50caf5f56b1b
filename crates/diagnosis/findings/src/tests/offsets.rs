//! What healthy consumers and producers do with offsets, and what differs from that by little.

use std::ops::Range;

use kafkascope_models::model::Consumers;
use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::OUT_OF_ORDER_SEQUENCE_NUMBER;

use super::accounts::{commit, look_up};
use super::{Link, Member, Scenario, int, produce, rejected, summaries, text};

const FETCHER: Link = Link("billing-1", 1, 1);
const COORDINATOR: Link = Link("billing-1", 2, 1);
const MEMBER: Member = Member { link: COORDINATOR, id: "m" };

fn fetch(scenario: &mut Scenario, link: Link, offsets: Range<i64>, end: i64) {
    let request = [
        ("replicaId", int(-1)),
        ("topics[0].topic", text("t")),
        ("topics[0].partitions[0].fetchOffset", int(offsets.start)),
    ];
    let batch = (!offsets.is_empty())
        .then(|| RecordBatch::new(offsets.start, 0, offsets.map(|_| Record::default()).collect()).encode());
    let response = [
        ("responses[0].topic", text("t")),
        ("responses[0].partitions[0].highWatermark", int(end)),
        ("responses[0].partitions[0].lastStableOffset", int(end)),
        ("responses[0].partitions[0].records", Datum::Records(batch)),
    ];
    scenario.exchange(link, ApiKey::FETCH, 11, &request, &response);
}

/// A member fetches 10 records each second, and goes back after a rebalance. Returns the summary and its prominence.
fn refetched(offset: i64, is_looked_up: bool) -> (String, bool) {
    let mut scenario = Scenario::new();
    MEMBER.join(&mut scenario, 1, "range");
    for first in (0..100).step_by(10) {
        scenario.wait(1000);
        fetch(&mut scenario, FETCHER, first..first + 10, first + 10);
    }
    MEMBER.join(&mut scenario, 2, "range");
    if is_looked_up {
        look_up(&mut scenario, COORDINATOR, offset);
    }
    fetch(&mut scenario, FETCHER, offset..100, 100);
    let finding = scenario.findings().into_iter().find(|it| it.info.name == "refetched-records").unwrap();
    (super::plain(&finding), finding.may_be_the_problem())
}

#[test]
fn a_partition_that_two_members_skip_counts_once() {
    let mut scenario = Scenario::new();
    for (link, end) in [(FETCHER, 5), (Link("billing-2", 3, 1), 7)] {
        let no_offset = [("topics[0].name", text("t")), ("topics[0].partitions[0].committedOffset", int(-1))];
        scenario.exchange(link, ApiKey::OFFSET_FETCH, 5, &[("groupId", text("billing"))], &no_offset);
        let latest =
            [("replicaId", int(-1)), ("topics[0].name", text("t")), ("topics[0].partitions[0].timestamp", int(-1))];
        let listed = [("topics[0].name", text("t")), ("topics[0].partitions[0].offset", int(end))];
        scenario.exchange(link, ApiKey::LIST_OFFSETS, 5, &latest, &listed);
        fetch(&mut scenario, link, end..end, end);
    }
    let finding = scenario.findings().into_iter().find(|it| it.info.name == "skipped-records").unwrap();
    assert!(super::plain(&finding).ends_with("up to 7 records in 1 partition."), "{}", super::plain(&finding));
}

#[test]
fn a_dropped_prefetch_is_not_prominent() {
    let summary = |count| {
        format!(
            "billing-1 fetched records of t again after a rebalance or rejoin. In group billing, it \
             fetched 100 different records and {count} duplicates."
        )
    };
    assert_eq!(refetched(90, true), (summary(10), false));
    assert_eq!(refetched(50, true), (summary(50), true));
}

#[test]
fn a_partition_that_stays_is_not_refetched_because_of_a_rebalance() {
    let (summary, is_prominent) = refetched(50, false);
    assert!(summary.contains("returned to an earlier offset") && !is_prominent, "{summary}");
}

#[test]
fn a_record_after_a_checkpoint_makes_no_short_commit() {
    // Records in a fetch, and between commits.
    for (size, step, expected) in [(1, 6, 0), (1, 1, 1), (6, 6, 1)] {
        let mut scenario = Scenario::new();
        for end in (1..8).map(|round| round * step) {
            for first in (end - step..end).step_by(size.try_into().unwrap()) {
                fetch(&mut scenario, FETCHER, first..first + size, first + size);
            }
            commit(&mut scenario, COORDINATOR, end - 1);
            scenario.wait(1000);
        }
        assert_eq!(summaries(&scenario.findings(), "short-commits").len(), expected);
    }
}

#[test]
fn lag_that_is_worked_off_elsewhere_is_not_reported() {
    for (catches_up, expected) in [(true, 0), (false, 1)] {
        let mut scenario = Scenario::new();
        for second in 0..20 {
            fetch(&mut scenario, FETCHER, second..second + 1, (second + 1) * 100);
            scenario.wait(999);
        }
        fetch(&mut scenario, Link("billing-1", 3, 2), 20..if catches_up { 2000 } else { 21 }, 2000);
        assert_eq!(summaries(&scenario.findings(), "growing-lag").len(), expected);
    }
}

#[test]
fn lag_that_grows_by_less_than_a_second_is_not_reported() {
    let mut scenario = Scenario::new();
    for round in 0..4 {
        let end = (round + 1) * 15_000;
        fetch(&mut scenario, FETCHER, end..end, end);
        commit(&mut scenario, COORDINATOR, end - 100 * (round + 1));
        scenario.wait(5000);
    }
    assert_eq!(summaries(&scenario.findings(), "growing-lag"), [""; 0]);
}

#[test]
fn a_reader_that_has_finished_has_no_lag() {
    for (position, expected) in [(50, 0), (20, 880)] {
        let mut scenario = Scenario::new();
        fetch(&mut scenario, Link("restore", 1, 1), 0..position, 50);
        scenario.wait(60_000);
        fetch(&mut scenario, Link("other", 2, 1), 900..900, 900);
        let lag = scenario.analyze(|analysis| {
            let partitions = &analysis.models().partitions;
            let (place, cursor) = partitions.cursors.all().next().unwrap();
            let (_, lag) = analysis.models().slowest_reader(place, &[cursor], Consumers::IncludingFormer).unwrap();
            lag.value
        });
        assert_eq!(lag, expected);
    }
}

#[test]
fn a_tool_that_runs_again_is_not_stuck() {
    let mut scenario = Scenario::new();
    for port in 1..8 {
        fetch(&mut scenario, Link("tool", port, 1), 0..10, 10);
        scenario.close(Link("tool", port, 1), Side::Request);
        scenario.wait(5000);
    }
    assert_eq!(summaries(&scenario.findings(), "stuck-consumer"), [""; 0]);
}

#[test]
fn a_batch_that_had_overtaken_another_is_no_gap() {
    let (mut scenario, link) = (Scenario::new(), Link("shop", 1, 1));
    scenario.exchange(link, ApiKey::PRODUCE, 9, &produce(1), &rejected(OUT_OF_ORDER_SEQUENCE_NUMBER));
    for sequence in 0..2 {
        let accepted = [
            ("responses[0].name", text("orders")),
            ("responses[0].partitionResponses[0].baseOffset", int(sequence.into())),
        ];
        scenario.exchange(link, ApiKey::PRODUCE, 9, &produce(sequence), &accepted);
    }
    assert_eq!(summaries(&scenario.findings(), "out-of-order-sequence"), [""; 0]);
}
