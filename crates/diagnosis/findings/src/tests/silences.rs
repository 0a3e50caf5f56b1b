//! Brokers that answer nothing, with and without TLS.

use kafkascope_protocol::protocol::{ApiKey, Side};

use super::{Link, Scenario, int, summaries};
use crate::{Finding, Severity};

const ACK: u8 = 0x10;

/// A client's connection in TLS: the sizes of its requests and of their answers.
#[derive(Clone, Copy)]
struct Encrypted(Link, usize, usize);

const fn producer(port: u16) -> Encrypted {
    Encrypted(Link("", port, 1), 900, 80)
}

const fn consumer(port: u16) -> Encrypted {
    Encrypted(Link("", port, 1), 100, 2000)
}

const fn member(port: u16) -> Encrypted {
    Encrypted(Link("", port, 1), 150, 50)
}

impl Encrypted {
    fn send(self, scenario: &mut Scenario, side: Side) {
        let length = if side == Side::Request { self.1 } else { self.2 };
        let record = [&[23, 3, 3][..], &(length as u16).to_be_bytes(), &vec![0x5a; length]].concat();
        scenario.segment(self.0, side, 0x18, &record);
    }

    fn ask(self, scenario: &mut Scenario) {
        self.send(scenario, Side::Request);
        scenario.segment(self.0, Side::Response, ACK, &[]);
    }
}

/// Ten rounds in which all are answered at once.
fn work(scenario: &mut Scenario, all: &[Encrypted]) {
    for _ in 0..10 {
        for connection in all {
            connection.ask(scenario);
            scenario.wait(2);
            connection.send(scenario, Side::Response);
        }
        scenario.wait(300);
    }
}

/// All wait for their next answers, while something else may happen.
fn hold_up(scenario: &mut Scenario, all: &[Encrypted], meanwhile: impl FnOnce(&mut Scenario)) {
    work(scenario, all);
    for connection in all {
        connection.ask(scenario);
    }
    meanwhile(scenario);
    for connection in all {
        connection.send(scenario, Side::Response);
    }
}

fn after_waiting(all: &[Encrypted], milliseconds: u64) -> Vec<Finding> {
    let mut scenario = Scenario::new();
    hold_up(&mut scenario, all, |scenario| scenario.wait(milliseconds));
    scenario.findings()
}

#[test]
fn names_a_silent_broker_without_keys() {
    let findings = after_waiting(&[producer(40001), consumer(40002)], 20_000);
    let expected = "broker 10.0.0.1:9092 answered nothing for 20 s. Requests were waiting at 10.0.0.1:9092 on at least 2 \
                    connections. Its process was probably paused or blocked, since TCP on its host kept acknowledging.";
    assert_eq!(summaries(&findings, "slow-broker"), [expected]);
    assert_eq!((findings.len(), findings[0].severity, findings[0].packets.len()), (1, Severity::Warning, 2));

    // A leader that waits for a follower holds up only producers.
    let expected = "broker 10.0.0.1:9092 answered nothing for 6 s. Requests were waiting at 10.0.0.1:9092 on at least 2 connections.";
    assert_eq!(summaries(&after_waiting(&[producer(40001), producer(40002)], 6000), "slow-broker"), [expected]);
}

#[test]
fn counts_short_silences() {
    let of = |count: usize| {
        let mut scenario = Scenario::new();
        for _ in 0..count {
            hold_up(&mut scenario, &[producer(40001), producer(40002)], |scenario| scenario.wait(1500));
        }
        scenario.findings().iter().map(|it| (it.severity, it.statement())).collect::<Vec<_>>()
    };
    let start = "broker 10.0.0.1:9092 answered nothing for up to 1.5 s. Requests were waiting at 10.0.0.1:9092 on at least 2 \
                 connections in the longest silence.";
    assert_eq!(of(1), []);
    assert_eq!(of(2), [(Severity::Note, format!("{start} The broker was silent at least 2 times."))]);
    assert_eq!(of(9), [(Severity::Warning, format!("{start} The broker was silent at least 9 times."))]);
}

#[test]
fn a_silence_may_outlast_the_capture() {
    let (mut scenario, all) = (Scenario::new(), [producer(40001), producer(40002)]);
    work(&mut scenario, &all);
    for _ in 0..=7 {
        for connection in all {
            connection.ask(&mut scenario);
        }
        scenario.wait(1000);
    }
    let expected = "broker 10.0.0.1:9092 answered nothing for at least 7 s. Requests were waiting at 10.0.0.1:9092 on \
                    at least 2 connections.";
    assert_eq!(summaries(&scenario.findings(), "slow-broker"), [expected]);
}

#[test]
fn long_polls_and_rebalances_are_no_silence() {
    assert!(after_waiting(&[consumer(40001), consumer(40002)], 10_000).is_empty());
    assert!(after_waiting(&[member(40001), member(40002)], 45_000).is_empty());
    assert!(after_waiting(&[producer(40001)], 20_000).is_empty());
    assert!(after_waiting(&[consumer(40001), Encrypted(Link("", 40002, 1), 100, 300)], 20_000).is_empty());
    assert_eq!(after_waiting(&[consumer(40001), consumer(40002)], 40_000).len(), 1);
    assert_eq!(after_waiting(&[consumer(40001), member(40002)], 6000).len(), 1);
}

#[test]
fn producers_without_acknowledgments_wait_for_nothing() {
    let (mut scenario, all) = (Scenario::new(), [producer(40001), producer(40002)]);
    // Only their requests for metadata are answered.
    for round in 1..=205 {
        for connection in all {
            connection.ask(&mut scenario);
            if round % 20 == 0 {
                scenario.wait(50);
                connection.send(&mut scenario, Side::Response);
            }
        }
        scenario.wait(2000);
    }
    assert!(scenario.findings().is_empty());
}

#[test]
fn data_that_is_unlike_the_answered_data_proves_nothing() {
    // Calls for metadata, and then records with acks=0.
    let mut scenario = Scenario::new();
    work(&mut scenario, &[member(40001), member(40002)]);
    for _ in 0..30 {
        producer(40001).ask(&mut scenario);
        producer(40002).ask(&mut scenario);
        scenario.wait(1000);
    }
    assert!(scenario.findings().is_empty());

    // Commits of many partitions, and then a rebalance.
    let mut scenario = Scenario::new();
    work(&mut scenario, &[producer(40001), member(40002)]);
    for side in [Side::Request, Side::Response] {
        for connection in [member(40001), member(40002)] {
            connection.send(&mut scenario, side);
            scenario.segment(connection.0, Side::Response, ACK, &[]);
        }
        scenario.wait(10_000);
    }
    assert!(scenario.findings().is_empty());
}

#[test]
fn one_answer_on_any_connection_ends_a_silence() {
    let (mut scenario, other) = (Scenario::new(), member(40003));
    hold_up(&mut scenario, &[producer(40001), producer(40002)], |scenario| {
        work(scenario, &[other]);
        work(scenario, &[other]);
    });
    assert!(scenario.findings().is_empty());
}

#[test]
fn missing_packets_and_lost_requests_are_no_silence() {
    let (mut scenario, all) = (Scenario::new(), [producer(40001), producer(40002)]);
    hold_up(&mut scenario, &all, |scenario| {
        scenario.missed_if(true, |scenario| (0..3).for_each(|_| work(scenario, &all)));
    });
    assert_eq!(summaries(&scenario.findings(), "slow-broker"), [""; 0]);

    let mut scenario = Scenario::new();
    work(&mut scenario, &all);
    for side in [Side::Request, Side::Response] {
        for connection in all {
            connection.send(&mut scenario, side);
        }
        scenario.wait(20_000);
    }
    assert_eq!(summaries(&scenario.findings(), "slow-broker"), [""; 0]);
}

/// Two clients of broker 1 wait 8 s for an API, and a producer as long for broker 2, which answers another client meanwhile.
fn in_plaintext(api: ApiKey) -> Vec<Finding> {
    let (mut scenario, links) = (Scenario::new(), [Link("a", 40001, 1), Link("b", 40002, 1)]);
    let (producer, bystander) = (Link("c", 40003, 2), Link("d", 40004, 2));
    let metadata = |scenario: &mut Scenario, link| scenario.exchange(link, ApiKey::METADATA, 4, &[], &[]);
    for _ in 0..10 {
        links.into_iter().chain([producer]).for_each(|link| metadata(&mut scenario, link));
        scenario.wait(300);
    }
    let ids = links.map(|link| {
        let id = scenario.request(link, api, 4, &[]);
        scenario.segment(link, Side::Response, ACK, &[]);
        id
    });
    let id = scenario.request(producer, ApiKey::PRODUCE, 7, &[("acks", int(-1))]);
    for _ in 0..100 {
        scenario.wait(79);
        metadata(&mut scenario, bystander);
    }
    links.into_iter().zip(ids).for_each(|(link, id)| scenario.response(link, api, 4, id, &[]));
    scenario.response(producer, ApiKey::PRODUCE, 7, id, &[]);
    let mut findings = scenario.findings();
    findings.retain(|finding| finding.info.name == "slow-broker");
    findings
}

#[test]
fn the_delays_of_other_brokers_follow_from_a_silent_one() {
    let findings = in_plaintext(ApiKey::METADATA);
    let start = "broker 10.0.0.1:9092 answered nothing for 8 s. Requests were waiting at 10.0.0.1:9092 on at least 2 \
                 connections. The broker spent up to 8 s on one Metadata request, not counting time queued behind \
                 others.";
    assert!(findings[0].statement().starts_with(start), "{}", findings[0].statement());
    assert_eq!(findings[1].headline, "broker 10.0.0.2:9092 was slow to answer Produce");
    assert!(findings[1].summary.starts_with("Broker 10.0.0.2:9092 spent up to 8 s on one Produce request, not"));
    assert_eq!(findings.iter().map(|it| it.caused_by).collect::<Vec<_>>(), [None, Some("slow-broker")]);

    let findings = in_plaintext(ApiKey::JOIN_GROUP);
    assert!(findings.len() == 1 && findings[0].caused_by.is_none() && findings[0].headline.contains("10.0.0.2"));
}

#[test]
fn the_end_of_an_old_connection_is_no_mismatch() {
    let mut scenario = Scenario::new();
    let alert = Encrypted(Link("", 40001, 1), 0, 35);
    scenario.segment(alert.0, Side::Request, 0x11, &[]);
    alert.send(&mut scenario, Side::Response);
    scenario.segment(alert.0, Side::Request, 0x04, &[]);
    assert!(scenario.findings().is_empty());
}
