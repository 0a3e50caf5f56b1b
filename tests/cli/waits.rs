//! Which request a response answers, and what a client has waited for.

use kafkascope_protocol::protocol::Side;
use serde_json::Value;

use crate::stacks::{ACK, BROKER, CLIENT, FIN, SYN, Wire};
use crate::{capture, frame, json_for, json_lines, output_for, stderr, stdout};

/// The middle of a connection on which all messages have the correlation id 0.
struct Talk {
    wire: Wire,
    /// The next sequence numbers of the client and the broker.
    next: [u32; 2],
}

impl Talk {
    fn new() -> Self {
        Self { wire: Wire::new(), next: [u32::MAX - 60, 5000] }
    }

    /// A packet whose sender has got all earlier ones.
    fn packet(&mut self, side: Side, flags: u8, data: &[u8]) -> Vec<u8> {
        let own = usize::from(side == BROKER);
        let packet = self.wire.packet(side, flags, [self.next[own], self.next[1 - own]], data);
        self.next[own] = self.next[own].wrapping_add(data.len() as u32);
        packet
    }

    fn send(&mut self, side: Side, data: &[u8]) -> &mut Self {
        let packet = self.packet(side, ACK, data);
        self.wire.add(&packet);
        self
    }

    fn wait(&mut self, milliseconds: u32) -> &mut Self {
        self.wire.wait(milliseconds);
        self
    }

    /// Plays steps such as `q1` for the first request and `r1` for its response. The capture lacks those with a `-`.
    fn play(steps: &str) -> Self {
        let mut talk = Self::new();
        for step in steps.split(' ') {
            let packet = talk.step(step.trim_start_matches('-'));
            if !step.starts_with('-') {
                talk.wire.add(&packet).wait(300);
            }
        }
        talk
    }

    /// Metadata v1 with the number as its topic or controller, or with `p` a Produce request with `acks=0`.
    fn step(&mut self, step: &str) -> Vec<u8> {
        let (kind, number) = step.split_at(1);
        let number: u8 = number.parse().unwrap();
        match kind {
            "q" => self.packet(CLIENT, ACK, &request(3, 1, &[0, 0, 0, 1, 0, 1, b'a' + number])),
            "p" => self.packet(CLIENT, ACK, &request(0, 3, b"\xff\xff\0\0\0\0\0\x09\0\0\0\0")),
            _ => self.packet(BROKER, ACK, &frame(&[&[0; 8], &[0, 0, 0, number], &[0; 4]])),
        }
    }

    fn export(&self, options: &[&str]) -> Vec<Value> {
        json_lines(stdout(&[&["export", "-q", &self.wire.save()], options].concat()))
    }

    /// The numbers of the responses that have a request, which must be their own.
    fn paired(&self) -> Vec<u64> {
        let messages = self.export(&[]);
        let mut numbers = Vec::new();
        for response in &messages {
            let Some(index) = response["request"].as_u64() else { continue };
            let request = messages.iter().find(|message| message["index"] == index).unwrap();
            let asked = request["body"]["topics"][0]["name"].as_str().unwrap().as_bytes()[0] - b'a';
            assert_eq!(response["body"]["controllerId"], asked);
            numbers.push(asked.into());
        }
        numbers
    }

    /// `waited` and `delay` of each response, in whole milliseconds.
    fn times(&self) -> Vec<Option<[i64; 2]>> {
        let rows = self.export(&["--table", "messages", "--fields", "waited_ms,delay_ms", "-f", "response"]);
        let milliseconds = |row: &Value, key: &str| Some(row[key].as_f64()?.round() as i64);
        rows.iter().map(|row| Some([milliseconds(row, "waited_ms")?, milliseconds(row, "delay_ms")?])).collect()
    }

    fn outcomes(&self) -> Vec<Value> {
        self.export(&["--table", "exchanges"]).iter().map(|row| row["outcome"].clone()).collect()
    }
}

fn request(key: u8, version: u8, body: &[u8]) -> Vec<u8> {
    frame(&[&[0, key, 0, version, 0, 0, 0, 0], b"\0\x03app", body])
}

fn heartbeat(version: u8) -> Vec<u8> {
    request(12, version, b"\0\x01g\0\0\0\x01\0\x01m")
}

fn throttled_heartbeat(milliseconds: u32) -> Vec<u8> {
    frame(&[&[0; 4], &milliseconds.to_be_bytes(), &[0; 2]])
}

fn findings(name: &str) -> String {
    output_for(&["check", "--all"], name).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn equal_ids_keep_their_pairs_if_the_capture_lacks_messages() {
    for (steps, expected) in [
        ("-q1 r1 q2 r2 q3 r3", &[2, 3][..]),
        ("-q1 r1 p0 q2 r2 p0 q3 r3", &[2, 3]),
        ("q1 r1 -q2 r2 q3 r3 q4 r4", &[1, 3, 4]),
        ("q1 r1 q2 -r2 q3 r3 q4 r4", &[1, 3, 4]),
        ("q1 r1 q2 -r2 q3 -r3 q4 r4 q5 r5", &[1, 4, 5]),
        ("q1 r1 q2 -r2 -q3 -r3 q4 r4 q5 r5", &[1, 4, 5]),
        ("q1 r1 q2 -r2 -q3 r3 q4 r4 q5 r5 q6 r6", &[1, 4, 5, 6]),
        ("q1 q2 r1 q3 r2 q4 r3 r4", &[1, 2, 3, 4]),
        ("-q1 -q2 r1 r2 q3 q4 r3 r4", &[3, 4]),
        // Up to the first response after the gap, TCP's acknowledgments are the same in these two.
        ("q1 q2 r1 q3 -r2 q4 r3 q5 r4 r5", &[1, 5]),
        ("q1 q2 r1 q3 -r2 -r3 q4 r4 q5 r5", &[1]),
        ("q1 r1 q2 q3 -r2 r3 q4 r4", &[1, 3, 4]),
        ("q1 r1 q2 r2 -q3 q4 r3 r4 q5 r5", &[1, 2, 4, 5]),
        ("q1 r1 q2 q3 q4 -r2 r3 r4 q5 r5", &[1, 4, 5]),
    ] {
        assert_eq!(Talk::play(steps).paired(), expected, "{steps}");
    }
}

#[test]
fn equal_ids_keep_their_pairs_if_the_clock_of_responses_is_early() {
    let mut talk = Talk::new();
    let packets = ["q1", "r1", "q2", "r2", "q3", "r3", "q4", "r4"].map(|step| talk.step(step));
    for position in [1, 3, 2, 5, 4, 7, 6] {
        talk.wire.add(&packets[position]).wait(50);
    }
    assert_eq!(talk.paired(), [2, 3, 4]);
}

#[test]
fn a_client_with_one_correlation_id_skips_nothing() {
    let responses =
        json_lines(output_for(&["export", "-f", "client_id=pykafka Fetch response"], "constant-correlation-id"));
    let latencies: Vec<f64> = responses.iter().filter_map(|response| response["latencyMs"].as_f64()).collect();
    assert_eq!(latencies.len(), responses.len() - 2);
    assert!(latencies.len() > 200 && latencies.iter().all(|latency| *latency >= 0.0));
    assert!(!findings("constant-correlation-id").contains("skipped-records"));
}

#[test]
fn a_throttle_time_holds_up_the_next_request() {
    let mut talk = Talk::new();
    let ask = heartbeat(2);
    talk.send(CLIENT, &ask).wait(10).send(BROKER, &throttled_heartbeat(0));
    // Two requests are in flight.
    talk.send(CLIENT, &ask).send(CLIENT, &ask).wait(600).send(BROKER, &throttled_heartbeat(500));
    talk.wait(520).send(BROKER, &throttled_heartbeat(1000));
    // The client waits for a part of the time, and then for all of it.
    talk.wait(400).send(CLIENT, &ask).wait(630).send(BROKER, &throttled_heartbeat(100));
    talk.wait(100).send(CLIENT, &ask).wait(40).send(BROKER, &throttled_heartbeat(9000));
    // This server doesn't enforce it.
    talk.send(CLIENT, &ask).wait(50).send(BROKER, &throttled_heartbeat(0));
    assert_eq!(talk.times(), [[0, 10], [0, 600], [500, 20], [600, 30], [0, 40], [0, 50]].map(Some));
}

#[test]
fn old_brokers_hold_back_the_response_itself() {
    let mut talk = Talk::new();
    let ask = heartbeat(1);
    talk.send(CLIENT, &ask).wait(10).send(BROKER, &throttled_heartbeat(0));
    talk.send(CLIENT, &ask).wait(520).send(BROKER, &throttled_heartbeat(500));
    talk.send(CLIENT, &ask).wait(300).send(BROKER, &throttled_heartbeat(0));
    // A new broker mutes the connection in old versions too.
    talk.send(CLIENT, &ask).wait(10).send(BROKER, &throttled_heartbeat(500));
    talk.send(CLIENT, &ask).wait(530).send(BROKER, &throttled_heartbeat(0));
    assert_eq!(talk.times(), [[0, 10], [500, 20], [0, 300], [0, 10], [500, 30]].map(Some));
}

#[test]
fn a_throttle_time_from_before_the_capture_leaves_the_delay_unknown() {
    let mut talk = Talk::new();
    talk.send(CLIENT, &heartbeat(2)).wait(4000).send(BROKER, &throttled_heartbeat(3000));
    assert_eq!(talk.times(), [None]);
}

#[test]
fn a_throttled_producer_has_no_long_delay() {
    let brokers = json_for(&["stats", "--by", "broker"], "pipelined-under-quota");
    assert!(brokers.as_array().unwrap().iter().all(|broker| broker["max_ms"].as_f64().unwrap() < 50.0), "{brokers}");
    assert!(output_for(&["list"], "pipelined-under-quota").contains("waited 12001 ms for the quota"));
}

#[test]
fn a_silent_broker_is_no_missing_direction() {
    for (is_answered, outcome) in [(false, "capture ended"), (true, "response not captured")] {
        let mut talk = Talk::new();
        let packet = talk.step("q1");
        talk.wire.add(&packet).wait(200).add(&packet).wait(400).add(&packet);
        if is_answered {
            talk.step("r1");
            talk.send(CLIENT, &[]);
        }
        assert_eq!(talk.outcomes(), [outcome]);
        assert_eq!(stderr(&["list", &talk.wire.save()]).contains("one direction only"), is_answered);
    }
    assert!(!stderr(&["list", &capture("forgotten-connections")]).contains("one direction only"));
}

#[test]
fn a_broker_that_only_acknowledges_has_not_responded() {
    let mut talk = Talk::play("q1");
    talk.send(BROKER, &[]).wait(3000);
    assert_eq!(talk.outcomes(), ["capture ended"]);

    let fin = talk.packet(CLIENT, FIN | ACK, &[]);
    talk.wire.add(&fin);
    assert_eq!(talk.outcomes(), ["connection closed"]);
}

#[test]
fn a_client_that_has_reconnected_no_longer_waits() {
    let text = findings("forgotten-connections");
    for expected in [
        "a connection from 10.11.0.21 to 10.11.0.10:9092 stalled",
        "got no response to 2 requests",
        "The client stopped waiting and went on with another connection. The longest wait lasted 5",
        "by sending 2 records again",
        "the first attempt of 1 of them",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
}

#[test]
fn responses_that_the_client_cuts_off_are_not_empty() {
    let text = findings("cut-off-responses");
    assert!(
        text.contains("growing-lag") && !text.contains("got no records") && !text.contains("get nothing"),
        "{text}"
    );
}

/// The capture is on the client's host. The broker is 30 ms away in each direction, and works for 10 ms on each request.
#[test]
fn a_round_trip_is_not_queued_time() {
    // The broker is idle when the second request arrives, or has 6 ms of work left.
    for (pause, queued) in [(40, 0.0), (4, 6.0)] {
        let mut wire = Wire::new();
        let (ask, answer) = (heartbeat(2), throttled_heartbeat(0));
        let (asked, answered) = (|count| 100 + count * ask.len() as u32, |count| 200 + count * answer.len() as u32);
        let steps = [
            (0, CLIENT, SYN, [99, 0], &[][..]),
            (60, BROKER, SYN | ACK, [199, 100], &[]),
            (1, CLIENT, ACK, [100, 200], &ask),
            (pause, CLIENT, ACK, [asked(1), 200], &ask),
            (70 - pause, BROKER, ACK, [200, asked(if pause < 10 { 2 } else { 1 })], &answer),
            (pause.max(10), BROKER, ACK, [answered(1), asked(2)], &answer),
        ];
        for (milliseconds, side, flags, numbers, data) in steps {
            let packet = wire.wait(milliseconds).packet(side, flags, numbers, data);
            wire.add(&packet);
        }
        let rows = json_lines(stdout(&[
            "export",
            "-q",
            "--table",
            "exchanges",
            "--fields",
            "queued_ms,delay_ms",
            &wire.save(),
        ]));
        let times = ["queued_ms", "delay_ms"].map(|key| rows[1][key].as_f64().map(f64::round));
        assert_eq!(times, [Some(queued), Some(70.0)], "{pause}");
    }
}
