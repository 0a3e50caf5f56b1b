//! What the offsets prove about written, fetched and committed records. The expected values are those that the scenarios play.

use std::ops::Range;

use kafkascope_base::measured::Measured;
use kafkascope_models::model::{Fate, Offset};
use kafkascope_models::scene::Connectivity;
use kafkascope_models::scene::{Account, Count, Description, Flows, Reader};
use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{FENCED_LEADER_EPOCH, MESSAGE_TOO_LARGE, NOT_LEADER_OR_FOLLOWER};

use super::{Link, Scenario, Set, int, summaries, text};

const READER: Link = Link("billing", 1, 1);
const COORDINATOR: Link = Link("billing", 2, 1);
const WRITER: Link = Link("shop", 3, 1);
const FIN: u8 = 0x11;

fn describe<T>(scenario: &Scenario, read: impl FnOnce(&Description<'_>) -> T) -> T {
    scenario.analyze(|analysis| read(&Description::new(&Connectivity::new(analysis.models()))))
}

fn account<T>(scenario: &Scenario, read: impl FnOnce(&Account<'_>) -> T) -> T {
    describe(scenario, |description| read(&description.partitions[0]))
}

fn reader<T>(scenario: &Scenario, read: impl FnOnce(&Reader<'_>) -> T) -> T {
    account(scenario, |account| read(&account.readers[0]))
}

fn batch(offsets: Range<i64>) -> Datum {
    let first = offsets.start;
    let records: Vec<Record> = offsets.map(|_| Record::default()).collect();
    Datum::Records((!records.is_empty()).then(|| RecordBatch::new(first, 0, records).encode()))
}

fn fetch(scenario: &mut Scenario, offsets: Range<i64>, watermark: i64) {
    let (request, response) = fetch_messages(offsets, watermark);
    scenario.exchange(READER, ApiKey::FETCH, 11, &request, &response);
}

fn fetch_messages(offsets: Range<i64>, watermark: i64) -> ([Set<'static>; 4], [Set<'static>; 5]) {
    let request = [
        ("replicaId", int(-1)),
        ("topics[0].topic", text("t")),
        ("topics[0].partitions[0].fetchOffset", int(offsets.start)),
        ("forgottenTopicsData", Datum::Array(Some(Vec::new()))),
    ];
    let response = [
        ("responses[0].topic", text("t")),
        ("responses[0].partitions[0].highWatermark", int(watermark)),
        ("responses[0].partitions[0].lastStableOffset", int(watermark)),
        ("responses[0].partitions[0].preferredReadReplica", int(-1)),
        ("responses[0].partitions[0].records", batch(offsets)),
    ];
    (request, response)
}

/// A fetch of a session in which nothing has changed.
fn poll(scenario: &mut Scenario) {
    let none = || Datum::Array(Some(Vec::new()));
    let request =
        [("replicaId", int(-1)), ("sessionEpoch", int(1)), ("topics", none()), ("forgottenTopicsData", none())];
    scenario.exchange(READER, ApiKey::FETCH, 11, &request, &[("responses", none())]);
}

pub(super) fn commit(scenario: &mut Scenario, link: Link, offset: i64) {
    let request = [
        ("groupId", text("billing")),
        ("topics[0].name", text("t")),
        ("topics[0].partitions[0].committedOffset", int(offset)),
    ];
    scenario.exchange(link, ApiKey::OFFSET_COMMIT, 8, &request, &[]);
}

pub(super) fn look_up(scenario: &mut Scenario, link: Link, offset: i64) {
    let response = [("topics[0].name", text("t")), ("topics[0].partitions[0].committedOffset", int(offset))];
    scenario.exchange(link, ApiKey::OFFSET_FETCH, 5, &[("groupId", text("billing"))], &response);
}

/// A request with `acks=1` and one record for each number, without idempotence.
fn records(partition: i64, numbers: Range<i64>) -> [Set<'static>; 4] {
    let record = |number: i64| Record { value: Some(number.to_string().into()), ..Record::default() };
    let batch = RecordBatch { producer_id: -1, ..RecordBatch::new(0, 0, numbers.map(record).collect()) };
    [
        ("acks", int(1)),
        ("topicData[0].name", text("t")),
        ("topicData[0].partitionData[0].index", int(partition)),
        ("topicData[0].partitionData[0].records", Datum::Records(Some(batch.encode()))),
    ]
}

/// The result is an offset or an error code.
fn write(scenario: &mut Scenario, link: Link, partition: i64, numbers: Range<i64>, result: Result<i64, i64>) {
    let response = [
        ("responses[0].name", text("t")),
        ("responses[0].partitionResponses[0].index", int(partition)),
        ("responses[0].partitionResponses[0].baseOffset", int(result.unwrap_or(-1))),
        ("responses[0].partitionResponses[0].errorCode", int(result.err().unwrap_or(0))),
    ];
    scenario.exchange(link, ApiKey::PRODUCE, 9, &records(partition, numbers), &response);
    scenario.wait(10);
}

#[test]
fn growth_is_a_bound_if_the_first_response_may_have_waited_for_it() {
    for (wait, expected) in [(100, true), (5000, false)] {
        let mut scenario = Scenario::new();
        let (request, response) = fetch_messages(100..104, 104);
        let id = scenario.request(READER, ApiKey::FETCH, 11, &request);
        scenario.wait(wait);
        scenario.response(READER, ApiKey::FETCH, 11, id, &response);
        scenario.wait(5000);
        fetch(&mut scenario, 104..110, 110);
        let total = scenario.analyze(|analysis| {
            let connectivity = Connectivity::new(analysis.models());
            let description = Description::new(&connectivity);
            Flows::new(&description, &connectivity).topics.values().next()?.partitions[0].total()
        });
        assert_eq!(total.map(Count::is_exact), Some(expected), "{wait}");
    }
}

#[test]
fn commits_count_from_the_known_start() {
    for (lookup, from) in [(None, 100_i64), (Some(-1), 100), (Some(90), 90)] {
        let mut scenario = Scenario::new();
        if let Some(offset) = lookup {
            look_up(&mut scenario, COORDINATOR, offset);
        }
        for first in [100, 130] {
            fetch(&mut scenario, first..first + 30, first + 30);
            commit(&mut scenario, COORDINATOR, first + 30);
        }
        assert_eq!(reader(&scenario, |reader| reader.committed_offsets), Some(160 - from.unsigned_abs()));
        assert_eq!(describe(&scenario, |description| description.clients[0].advance), 160 - from.unsigned_abs());
    }
}

#[test]
fn a_reader_that_commits_the_same_offset_has_not_advanced() {
    let mut scenario = Scenario::new();
    for first in [100, 130] {
        fetch(&mut scenario, first..first + 30, first + 30);
        commit(&mut scenario, COORDINATOR, 100);
    }
    assert_eq!(
        reader(&scenario, |reader| (reader.committed_offsets, reader.lag)),
        (Some(0), Some(Measured::exact(60)))
    );
}

#[test]
fn a_reader_that_keeps_going_back_is_stuck_there() {
    let mut scenario = Scenario::new();
    for round in 0..20 {
        fetch(&mut scenario, 0..10, 1000 + round * 50);
        fetch(&mut scenario, 10..20, 1000 + round * 50);
        scenario.wait(1000);
    }
    let state = |reader: &Reader<'_>| (reader.stuck_at.map(Offset::get), reader.backlog);
    assert_eq!(reader(&scenario, state), (Some(0), Some(1950)));
    let findings = super::check(scenario.capture.clone());
    let stuck = summaries(&findings, "stuck-consumer");
    let expected = "billing keeps rewinding to offset 0 of t[0]. It returned to that offset 19 times";
    assert!(stuck[0].starts_with(expected), "{stuck:?}");
    assert_eq!(summaries(&findings, "growing-lag"), [""; 0]);

    for first in (20..200).step_by(10) {
        fetch(&mut scenario, first..first + 10, 2000);
        scenario.wait(1000);
    }
    assert_eq!(reader(&scenario, state), (None, Some(1800)));
    assert_eq!(summaries(&scenario.findings(), "stuck-consumer"), [""; 0]);
}

#[test]
fn records_above_a_held_watermark_are_not_available() {
    for has_session in [false, true] {
        let mut scenario = Scenario::new();
        write(&mut scenario, WRITER, 0, 0..10, Ok(0));
        fetch(&mut scenario, 0..10, 10);
        fetch(&mut scenario, 10..10, 10);
        for first in (10..400).step_by(10) {
            write(&mut scenario, WRITER, 0, first..first + 10, Ok(first));
            scenario.wait(1000);
            if has_session {
                poll(&mut scenario);
            } else {
                fetch(&mut scenario, 10..10, 10);
            }
            commit(&mut scenario, COORDINATOR, 10);
        }
        assert_eq!(
            reader(&scenario, |reader| (reader.held_at.map(Offset::get), reader.lag)),
            (Some(10), Some(Measured::exact(0)))
        );
        let findings = scenario.findings();
        assert!(summaries(&findings, "unfetched-records").is_empty() && summaries(&findings, "growing-lag").is_empty());
    }
}

#[test]
fn a_share_consumer_has_only_what_it_acquired() {
    let mut scenario = Scenario::new();
    let response = [
        ("responses[0].topicId", Datum::Uuid([7; 16])),
        ("responses[0].partitions[0].records", batch(0..100)),
        ("responses[0].partitions[0].acquiredRecords[0].firstOffset", int(10)),
        ("responses[0].partitions[0].acquiredRecords[0].lastOffset", int(19)),
        ("responses[0].partitions[0].acquiredRecords[1].firstOffset", int(95)),
        ("responses[0].partitions[0].acquiredRecords[1].lastOffset", int(99)),
    ];
    scenario.exchange(READER, ApiKey::SHARE_FETCH, 1, &[], &response);
    let fetched = |description: &Description<'_>| description.clients[0].consumer.as_ref().unwrap().pace.data.records;
    assert_eq!(describe(&scenario, fetched), 15);
}

#[test]
fn a_retry_that_is_settled_late_loses_only_the_reused_offsets() {
    for lost in [1, 3] {
        let mut scenario = Scenario::new();
        write(&mut scenario, Link("shop", 4, 2), 0, 0..10 + lost, Ok(5));
        // The first attempt stays without an outcome until the end.
        scenario.request(WRITER, ApiKey::PRODUCE, 9, &records(0, 20..21));
        scenario.wait(600);
        for step in 0..30 {
            write(&mut scenario, Link("shop", 5, 1), 0, 20 + step..21 + step, Ok(15 + step));
        }
        assert_eq!(account(&scenario, |account| account.lost), Some(lost.unsigned_abs()));
        let summary = summaries(&scenario.findings(), "lost-records").remove(0);
        let cut = format!("truncated from offset {} to 15 when 10.0.0.1:9092 took over from 10.0.0.2:9092.", 15 + lost);
        assert!(summary.starts_with(&format!("t[0] lost {lost} acknowledged record")), "{summary}");
        assert!(summary.ends_with(&cut), "{summary}");
    }
}

#[test]
fn a_duplicate_needs_a_hole_between_known_offsets() {
    // Whether an earlier offset is known, and whether the broker had closed the connection before the first attempt.
    for (has_start, was_closed, expected) in [(true, false, (1, 0)), (false, false, (0, 1)), (true, true, (0, 0))] {
        let mut scenario = Scenario::new();
        scenario.exchange(WRITER, ApiKey::API_VERSIONS, 3, &[], &[]);
        if has_start {
            write(&mut scenario, WRITER, 0, 0..1, Ok(0));
        }
        if was_closed {
            scenario.segment(WRITER, Side::Response, FIN, &[]);
        }
        scenario.wait(1000);
        scenario.request(WRITER, ApiKey::PRODUCE, 9, &records(0, 1..2));
        scenario.wait(1000);
        scenario.close(WRITER, Side::Request);
        write(&mut scenario, Link("shop", 4, 1), 0, 1..2, Ok(1 + i64::from(has_start)));
        let found =
            account(&scenario, |account| (account.writers[0].duplicates, account.writers[0].possible_duplicates));
        assert_eq!(found, expected, "{has_start} {was_closed}");
    }
}

#[test]
fn a_record_that_tries_several_partitions_counts_once() {
    let fates = |scenario: &Scenario| {
        let sent = describe(scenario, |description| description.clients[0].sent);
        (sent.total(), sent.get(Fate::Refused), sent.get(Fate::Acknowledged))
    };
    let mut scenario = Scenario::new();
    for partition in [0, 1, 1, 0, 2, 0] {
        write(&mut scenario, WRITER, partition, 0..1, Err(MESSAGE_TOO_LARGE));
    }
    assert_eq!(fates(&scenario), (1, 1, 0));
    write(&mut scenario, WRITER, 1, 1..2, Ok(0));
    assert_eq!(fates(&scenario), (2, 1, 1));
    write(&mut scenario, WRITER, 2, 0..1, Ok(0));
    assert_eq!(fates(&scenario), (2, 0, 2));
}

#[test]
fn a_retry_may_go_to_a_broker_outside_the_capture() {
    for (closed_by, expected) in [(Side::Response, 0), (Side::Request, 1)] {
        let mut scenario = Scenario::new();
        let brokers = [
            ("brokers[0].port", int(9092)),
            ("brokers[0].host", text("10.0.0.1")),
            ("brokers[0].nodeId", int(1)),
            ("brokers[1].host", text("10.0.0.2")),
            ("brokers[1].nodeId", int(2)),
        ];
        scenario.exchange(WRITER, ApiKey::METADATA, 4, &[], &brokers);
        write(&mut scenario, WRITER, 0, 0..1, Ok(0));
        scenario.request(WRITER, ApiKey::PRODUCE, 9, &records(0, 1..2));
        scenario.close(WRITER, closed_by);
        scenario.wait(10_000);
        poll(&mut scenario);
        assert_eq!(summaries(&scenario.findings(), "undelivered-records").len(), expected, "{closed_by:?}");
    }
}

#[test]
fn a_fetch_with_an_older_epoch_does_not_move_a_partition() {
    let has_moved = |scenario: &Scenario| {
        scenario.analyze(|analysis| analysis.models().partitions.partitions.rows().next().unwrap().1.has_moved())
    };
    let mut scenario = Scenario::new();
    fetch(&mut scenario, 0..5, 5);
    let refusal =
        [("responses[0].topic", text("t")), ("responses[0].partitions[0].errorCode", int(FENCED_LEADER_EPOCH))];
    scenario.exchange(READER, ApiKey::FETCH, 11, &[("replicaId", int(-1)), ("topics[0].topic", text("t"))], &refusal);
    assert!(has_moved(&scenario));
    fetch(&mut scenario, 5..10, 10);
    assert!(!has_moved(&scenario));
}

#[test]
fn a_retry_that_is_refused_before_the_first_attempt_has_ended_counts_once() {
    let (mut scenario, next) = (Scenario::new(), Link("shop", 4, 1));
    scenario.request(WRITER, ApiKey::PRODUCE, 9, &records(0, 0..1));
    scenario.wait(300);
    write(&mut scenario, next, 0, 0..1, Err(NOT_LEADER_OR_FOLLOWER));
    write(&mut scenario, next, 0, 0..1, Ok(0));
    scenario.close(WRITER, Side::Response);
    let sent = describe(&scenario, |description| description.clients[0].sent);
    assert_eq!((sent.total(), sent.get(Fate::Acknowledged)), (1, 1));
}

#[test]
fn partitions_that_were_seen_for_different_periods_are_not_compared() {
    for (has_moved, expected) in [(false, 1), (true, 0)] {
        let mut scenario = Scenario::new();
        let metadata = [
            ("topics[0].name", text("t")),
            ("topics[0].partitions[0].leaderId", int(1)),
            ("topics[0].partitions[1].partitionIndex", int(1)),
            ("topics[0].partitions[2].partitionIndex", int(2)),
        ];
        scenario.exchange(WRITER, ApiKey::METADATA, 4, &[], &metadata);
        write(&mut scenario, WRITER, 1, 0..100, Ok(0));
        if has_moved {
            write(&mut scenario, WRITER, 1, 100..101, Err(NOT_LEADER_OR_FOLLOWER));
        }
        write(&mut scenario, WRITER, 0, 1000..2000, Ok(0));
        assert_eq!(summaries(&scenario.findings(), "hot-partition").len(), expected);
    }
}

#[test]
fn a_partition_that_comes_to_a_broker_later_shows_no_beginning() {
    for (delay, expected) in [(100, Some(470)), (20_000, None)] {
        let mut scenario = Scenario::new();
        look_up(&mut scenario, COORDINATOR, -1);
        scenario.wait(delay);
        fetch(&mut scenario, 470..480, 480);
        assert_eq!(reader(&scenario, |reader| reader.began.map(|began| began.earlier_offsets)), expected);
    }
}
