//! What counts as waiting, as a producer's queue, and as a limit.

use kafkascope_base::duration::Duration;
use kafkascope_models::model::State;
use kafkascope_models::scene::Connectivity;
use kafkascope_models::scene::{Description, Limit, Profile};
use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};

use super::{Link, Scenario, int, summaries, text};
use crate::Severity;

const WRITER: Link = Link("app", 1, 1);
const READER: Link = Link("app", 2, 1);
const COORDINATOR: Link = Link("app", 3, 1);

fn profile<T>(scenario: &Scenario, read: impl FnOnce(&Profile<'_>) -> T) -> T {
    scenario.analyze(|analysis| read(&Description::new(&Connectivity::new(analysis.models())).clients[0]))
}

fn now(scenario: &Scenario) -> i64 {
    (scenario.time / 1000).cast_signed()
}

fn batch(offset: i64, records: usize, [first, last]: [i64; 2]) -> Datum {
    let batch = RecordBatch::new(offset, first, vec![Record::default(); records]);
    Datum::Records(Some(RecordBatch { max_timestamp: last, ..batch }.encode()))
}

fn produce(scenario: &mut Scenario, records: usize, timestamps: [i64; 2]) {
    let request = [
        ("acks", int(1)),
        ("topicData[0].name", text("out")),
        ("topicData[0].partitionData[0].records", batch(0, records, timestamps)),
    ];
    scenario.exchange(WRITER, ApiKey::PRODUCE, 9, &request, &[]);
    scenario.segment(WRITER, Side::Request, 0x10, &[]);
}

/// A fetch that may wait for 5 s, and takes so many milliseconds.
fn fetch(scenario: &mut Scenario, took: u64, (offset, records, watermark): (i64, usize, i64), timestamps: [i64; 2]) {
    let request = [
        ("replicaId", int(-1)),
        ("maxWaitMs", int(5000)),
        ("minBytes", int(1)),
        ("topics[0].topic", text("in")),
        ("topics[0].partitions[0].fetchOffset", int(offset)),
    ];
    let id = scenario.request(READER, ApiKey::FETCH, 11, &request);
    scenario.wait(took);
    let response = [
        ("responses[0].topic", text("in")),
        ("responses[0].partitions[0].highWatermark", int(watermark)),
        ("responses[0].partitions[0].records", batch(offset, records, timestamps)),
    ];
    scenario.response(READER, ApiKey::FETCH, 11, id, &response);
}

fn commit(scenario: &mut Scenario, took: u64, offset: i64) {
    let request = [
        ("groupId", text("app")),
        ("topics[0].name", text("in")),
        ("topics[0].partitions[0].committedOffset", int(offset)),
    ];
    let id = scenario.request(COORDINATOR, ApiKey::OFFSET_COMMIT, 7, &request);
    scenario.wait(took);
    scenario.response(COORDINATOR, ApiKey::OFFSET_COMMIT, 7, id, &[("topics[0].name", text("in"))]);
}

/// A producer sends one record a second after each response. Each record is so many milliseconds old by then.
pub(super) fn one_record_per_second(age: i64) -> Scenario {
    let mut scenario = Scenario::new();
    scenario.exchange(WRITER, ApiKey::METADATA, 7, &[], &[]);
    for _ in 0..12 {
        scenario.wait(1000);
        let timestamp = now(&scenario) - age;
        produce(&mut scenario, 1, [timestamp; 2]);
    }
    scenario
}

#[test]
fn a_pause_only_limits_a_producer_if_a_record_waits_in_it() {
    for (age, expected) in [(1000, Some(Limit::Linger)), (0, None)] {
        let limit = profile(&one_record_per_second(age), |client| client.producer.as_ref().unwrap().time.limit());
        assert_eq!(limit, expected);
    }
}

#[test]
fn a_fetch_is_only_slow_if_its_records_were_there() {
    for (is_behind, findings) in [(false, 0), (true, 1)] {
        let mut scenario = Scenario::new();
        let old = now(&scenario) - 60_000;
        for offset in 0..6 {
            fetch(&mut scenario, 2000, (offset, 1, if is_behind { 6 } else { offset + 1 }), [old; 2]);
        }
        assert_eq!(summaries(&scenario.findings(), "slow-broker").len(), findings);
    }
}

#[test]
fn one_pause_of_a_broker_is_no_habit() {
    for (pauses, milliseconds, severity) in [(1, 2500, "note"), (3, 1500, "warning"), (1, 5100, "warning")] {
        let mut scenario = Scenario::new();
        for _ in 0..pauses {
            let links = [WRITER, READER, COORDINATOR];
            let ids = links.map(|link| scenario.request(link, ApiKey::LIST_OFFSETS, 5, &[]));
            scenario.wait(milliseconds);
            links.into_iter().zip(ids).for_each(|(link, id)| scenario.response(link, ApiKey::LIST_OFFSETS, 5, id, &[]));
            scenario.wait(1000);
        }
        let found: Vec<_> = scenario.findings().iter().map(|found| (found.info.name, found.severity.name())).collect();
        assert_eq!(found, [("slow-broker", severity)], "{pauses} {milliseconds}");
    }
}

#[test]
fn only_fresh_timestamps_show_a_queue() {
    type Stamp = dyn Fn(&mut Scenario, i64, [i64; 2]) -> [i64; 2];
    // Every second, it sends the records of the last 400 ms.
    let queue = |stamp: &Stamp| {
        let mut scenario = Scenario::new();
        scenario.exchange(WRITER, ApiKey::METADATA, 7, &[], &[]);
        scenario.wait(500);
        for round in 0..10 {
            scenario.wait(998);
            let times = [now(&scenario) - 400, now(&scenario)];
            let timestamps = stamp(&mut scenario, round, times);
            produce(&mut scenario, 2, timestamps);
        }
        let time = profile(&scenario, |client| client.producer.as_ref().unwrap().time.get(State::Queue));
        (time.milliseconds() / 100, summaries(&scenario.findings(), "late-records").len())
    };
    assert_eq!(queue(&|_, _, times| times), (40, 1));
    assert_eq!(queue(&|_, _, times| times.map(|time| time - 300)), (0, 0), "late clock");
    assert_eq!(queue(&|_, _, times| times.map(|time| time / 1000 * 1000)), (0, 0), "whole seconds");
    let copy = |scenario: &mut Scenario, round, times| {
        fetch(scenario, 1, (round * 2, 2, round * 2 + 2), times);
        times
    };
    assert_eq!(queue(&copy), (0, 0), "copied");
}

#[test]
fn commits_only_limit_a_consumer_that_is_behind() {
    for is_behind in [false, true] {
        let mut scenario = Scenario::new();
        for offset in 0..100 {
            let time = now(&scenario);
            fetch(&mut scenario, 1, (offset, 1, if is_behind { 1000 } else { offset + 1 }), [time; 2]);
            commit(&mut scenario, 80, offset + 1);
        }
        let limit = profile(&scenario, |client| client.consumer.as_ref().unwrap().time.limit());
        assert_eq!(limit, is_behind.then_some(Limit::Commits));
    }
}

#[test]
fn commits_have_a_pace_and_a_size_but_show_no_setting() {
    let mut scenario = Scenario::new();
    for round in 0..7 {
        let time = now(&scenario);
        fetch(&mut scenario, 1, (round * 50, 50, round * 50 + 50), [time; 2]);
        commit(&mut scenario, 1, round * 50 + 50);
        scenario.wait(9998);
    }
    profile(&scenario, |client| {
        assert_eq!(client.consumer.as_ref().unwrap().counted_commits("commit"), "7 commits of 50 offsets each");
        assert_eq!(client.commit_interval().map(Duration::milliseconds), Some(10_000));
        assert_eq!(client.setting("auto.commit.interval.ms"), None);
    });
}

#[test]
fn a_client_stops_waiting_when_it_closes_the_connection() {
    let mut scenario = Scenario::new();
    scenario.request(READER, ApiKey::PRODUCE, 9, &[("acks", int(1))]);
    scenario.wait(100);
    scenario.segment(READER, Side::Request, 0x11, &[]);
    for _ in 0..60 {
        scenario.wait(1000);
        let time = now(&scenario);
        produce(&mut scenario, 1, [time; 2]);
    }
    let time = profile(&scenario, |client| client.producer.as_ref().unwrap().time.get(State::Unanswered));
    assert_eq!(time.milliseconds(), 100);
    assert_eq!(summaries(&scenario.findings(), "unanswered-requests"), [""; 0]);
}

#[test]
fn a_wait_ends_when_the_broker_closes_the_connection() {
    let mut scenario = Scenario::new();
    scenario.request(READER, ApiKey::PRODUCE, 9, &[("acks", int(1))]);
    scenario.wait(100);
    // The client never closes its side.
    scenario.segment(READER, Side::Response, 0x11, &[]);
    scenario.wait(1500);
    let time = now(&scenario);
    produce(&mut scenario, 1, [time; 2]);
    let time = profile(&scenario, |client| client.producer.as_ref().unwrap().time.get(State::Unanswered));
    assert_eq!(time.milliseconds(), 100);
}

#[test]
fn requests_that_one_restart_cuts_off_are_a_note() {
    for (closings, severity) in [(1, Severity::Note), (3, Severity::Warning)] {
        let mut scenario = Scenario::new();
        for port in 0..closings {
            let link = Link("app", 10 + port, 1);
            for _ in 0..3 {
                scenario.request(link, ApiKey::LIST_OFFSETS, 5, &[]);
            }
            scenario.close(link, Side::Response);
            scenario.wait(1000);
        }
        let findings = scenario.findings();
        assert_eq!(findings.iter().find(|found| found.info.name == "unanswered-requests").unwrap().severity, severity);
    }
}
