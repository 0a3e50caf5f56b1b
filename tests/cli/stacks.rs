//! What real TCP and TLS stacks do, and what capture tools add. Stream numbers and windows are those of tshark 4.0.

use std::fs;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::{capture, capture_path};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{frame, json_lines, kafkascope, stdout};

pub(crate) const FIN: u8 = 0x01;
pub(crate) const SYN: u8 = 0x02;
const RST: u8 = 0x04;
pub(crate) const ACK: u8 = 0x10;

pub(crate) const CLIENT: Side = Side::Request;
pub(crate) const BROKER: Side = Side::Response;
const CLIENT_START: u32 = 300_000_000;
const BROKER_START: u32 = 4_000_000_000;

const ETHERNET: u32 = 1;
const RAW_IP: u32 = 101;

/// ApiVersions v0.
fn request() -> Vec<u8> {
    frame(&[b"\0\x12\0\0\0\0\0\x01\0\x03app"])
}

fn response() -> Vec<u8> {
    frame(&[b"\0\0\0\x01\0\0\0\0\0\x01\0\x12\0\0\0\x03"])
}

fn ipv4([source, destination]: [[u8; 4]; 2], protocol: u8, payload: &[u8]) -> Vec<u8> {
    let length = (20 + payload.len() as u16).to_be_bytes();
    [&[0x45, 0][..], &length, &[0, 0, 0x40, 0, 64, protocol, 0, 0], &source, &destination, payload].concat()
}

/// IP packets between a client and a broker.
pub(crate) struct Wire {
    folder: TempDir,
    records: Vec<u8>,
    microseconds: u32,
    port: u16,
    /// The TCP options of SYNs.
    options: Vec<u8>,
}

impl Wire {
    pub(crate) fn new() -> Self {
        Self {
            folder: TempDir::new().unwrap(),
            records: Vec::new(),
            microseconds: 0,
            port: 40_000,
            options: Vec::new(),
        }
    }

    pub(crate) fn wait(&mut self, milliseconds: u32) -> &mut Self {
        self.microseconds += 1000 * milliseconds;
        self
    }

    fn next_port(&mut self) -> &mut Self {
        self.port += 1;
        self
    }

    pub(crate) fn add(&mut self, packet: &[u8]) -> &mut Self {
        self.microseconds += 200;
        let length = packet.len() as u32;
        let header = [1_790_000_000 + self.microseconds / 1_000_000, self.microseconds % 1_000_000, length, length];
        self.records.extend(header.map(u32::to_le_bytes).concat());
        self.records.extend(packet);
        self
    }

    /// `numbers` are the sequence number and the acknowledgment.
    pub(crate) fn packet(&self, side: Side, flags: u8, numbers: [u32; 2], data: &[u8]) -> Vec<u8> {
        let mut hosts = [[10, 0, 0, 9], [10, 0, 0, 1]];
        let mut ports = [self.port, 9092].map(u16::to_be_bytes);
        if side == BROKER {
            hosts.reverse();
            ports.reverse();
        }
        let options = if flags & SYN == 0 { &[][..] } else { &self.options };
        let [high, low] = 502_u16.to_be_bytes();
        let rest = [(20 + options.len() as u8) << 2, flags, high, low, 0, 0, 0, 0];
        ipv4(hosts, 6, &[&ports.concat()[..], &numbers.map(u32::to_be_bytes).concat(), &rest, options, data].concat())
    }

    fn send(&mut self, side: Side, flags: u8, numbers: [u32; 2]) -> &mut Self {
        self.add(&self.packet(side, flags, numbers, &[]))
    }

    fn syn(&mut self, start: u32) -> &mut Self {
        self.send(CLIENT, SYN, [start, 0])
    }

    fn syn_ack(&mut self, start: u32) -> &mut Self {
        self.send(BROKER, SYN | ACK, [start, CLIENT_START + 1])
    }

    /// A SYN that is refused, and the pause of Windows.
    fn refused(&mut self, start: u32) -> &mut Self {
        self.syn(start).send(BROKER, RST | ACK, [0, start + 1]).wait(500)
    }

    /// A SYN that gets the ACK of an earlier connection, as in RFC 9293, figure 9.
    fn stale(&mut self, start: u32, acknowledged: u32) -> &mut Self {
        self.syn(start).send(BROKER, ACK, [777_777, acknowledged]).send(CLIENT, RST, [acknowledged, 0]).wait(10)
    }

    /// The rest of a connection after its SYN-ACK, with two messages.
    fn talk(&mut self) -> &mut Self {
        let [client, broker] = [CLIENT_START + 1, BROKER_START + 1];
        let [client_end, broker_end] = [client + request().len() as u32, broker + response().len() as u32];
        self.send(CLIENT, ACK, [client, broker]);
        self.add(&self.packet(CLIENT, ACK, [client, broker], &request()));
        self.add(&self.packet(BROKER, ACK, [broker, client_end], &response()));
        self.send(CLIENT, FIN | ACK, [client_end, broker_end]).send(BROKER, FIN | ACK, [broker_end, client_end + 1])
    }

    fn connection(&mut self) -> &mut Self {
        self.syn(CLIENT_START).syn_ack(BROKER_START).talk()
    }

    fn save_as(&self, link: u32) -> String {
        let path = self.folder.path().join("wire.pcap");
        let header = [0xa1b2_c3d4, 0x0004_0002, 0, 0, 1 << 18, link].map(u32::to_le_bytes).concat();
        fs::write(&path, [&header[..], &self.records].concat()).unwrap();
        path.display().to_string()
    }

    pub(crate) fn save(&self) -> String {
        self.save_as(RAW_IP)
    }
}

fn objects(arguments: &[&str]) -> Vec<Value> {
    json_lines(stdout(arguments))
}

/// Asserts that all messages are found, and that the closing summary has no complaint.
fn assert_messages(arguments: &[&str], count: usize) {
    let output = kafkascope(&[&["export"], arguments].concat()).assert().success().get_output().clone();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    assert_eq!(String::from_utf8_lossy(&output.stdout).lines().count(), count);
}

fn findings(file: &str) -> Vec<Value> {
    let output = kafkascope(&["check", "-q", "--format", "json", file]).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

/// For each connection: how it started, its SYNs, how it ended, and its retransmissions.
fn connections(file: &str) -> Value {
    let stats: Value = serde_json::from_str(&stdout(&["stats", "-q", "--by", "connection", "--json", file])).unwrap();
    let facts = |row: &Value| Value::from_iter(["start", "syns", "end", "retransmissions"].map(|key| row[key].clone()));
    stats.as_array().unwrap().iter().map(facts).collect()
}

fn streams(file: &str) -> Vec<Value> {
    let rows = objects(&["packets", "-q", "--format", "ndjson", file]);
    rows.iter().map(|row| row["tcp"]["stream"].clone()).collect()
}

#[test]
fn a_syn_that_is_accepted_after_resets_opens_one_connection() {
    type Rejection = fn(&mut Wire) -> &mut Wire;
    let rejections: [Rejection; 5] = [
        |wire| wire.refused(CLIENT_START),
        |wire| wire.stale(CLIENT_START, CLIENT_START + 5000),
        |wire| wire.stale(CLIENT_START, CLIENT_START - 5000),
        |wire| wire.stale(CLIENT_START, CLIENT_START + 1_000_000_000),
        // A firewall has dropped the client's RST.
        |wire| wire.syn(CLIENT_START).send(BROKER, ACK, [777_777, CLIENT_START + 5000]).wait(1000),
    ];
    for (kind, reject) in rejections.iter().enumerate() {
        for times in [1, 4] {
            let mut wire = Wire::new();
            for _ in 0..times {
                reject(&mut wire);
            }
            let file = wire.connection().save();
            assert_messages(&[&file], 2);
            assert_eq!(connections(&file), json!([["established", times + 1, "FIN", 0]]), "{kind}");
            assert_eq!(findings(&file), [Value::Null; 0], "{kind}");
            assert!(streams(&file).iter().all(|stream| stream == 0), "{kind}");
        }
    }
}

#[test]
fn linux_connects_after_an_ack_from_time_wait() {
    let file = capture_path("stale-ack").display().to_string();
    assert_messages(&[&file], 4);
    assert_eq!(connections(&file), json!([["established", 2, "FIN", 0]]));
}

#[test]
fn a_syn_with_another_number_is_another_attempt() {
    let mut wire = Wire::new();
    let file = wire.refused(1000).stale(90_000_000, 90_005_000).connection().save();
    assert_messages(&[&file], 2);
    assert_eq!(connections(&file), json!([["refused", 1, "RST", null], ["established", 1, "FIN", 0]]));
    assert_eq!(findings(&file), [Value::Null; 0]);
    assert_eq!(streams(&file), [0, 0, 1, 1, 1, 2, 2, 2, 2, 2, 2, 2]);
}

#[test]
fn syns_that_are_all_refused_are_one_attempt() {
    let mut wire = Wire::new();
    wire.refused(1000).refused(1000).refused(1000);
    // The capture ends before the last refusal.
    let file = wire.next_port().refused(7000).syn(7000).save();
    assert_eq!(connections(&file), json!([["refused", 3, "RST", null], ["refused", 2, "RST", null]]));
    let found = findings(&file);
    let summary = found[0]["summary"].as_str().unwrap();
    assert!(summary.contains("tried 2 times in 2 s (5 SYN packets),") && summary.contains("refused"), "{summary}");
}

#[test]
fn a_syn_long_after_a_refusal_is_another_attempt() {
    let mut wire = Wire::new();
    let file = wire.refused(CLIENT_START).wait(4000).connection().save();
    assert_messages(&[&file], 2);
    assert_eq!(connections(&file), json!([["refused", 1, "RST", null], ["established", 1, "FIN", 0]]));
}

#[test]
fn either_of_two_syn_acks_may_count() {
    for other in [BROKER_START - 5000, BROKER_START + 5000, 1234] {
        for [first, second] in [[other, BROKER_START], [BROKER_START, other]] {
            let mut wire = Wire::new();
            wire.syn(CLIENT_START).syn_ack(first).wait(1000).syn(CLIENT_START).syn_ack(second).talk();
            let file = wire.next_port().connection().save();
            assert_messages(&[&file], 4);
            assert_eq!(connections(&file), json!([["established", 2, "FIN", 1], ["established", 1, "FIN", 0]]));
            assert_eq!(streams(&file), [&[0; 9][..], &[1; 7]].concat());
        }
    }
}

#[test]
fn a_connection_that_icmp_quotes_has_a_stream_number() {
    const UNREACHABLE: u8 = 3;
    const REDIRECT: u8 = 5;
    const TIME_EXCEEDED: u8 = 11;
    for (kind, length, stream) in
        [(UNREACHABLE, 40, 1), (TIME_EXCEEDED, 48, 1), (UNREACHABLE, 28, 0), (REDIRECT, 48, 0)]
    {
        let mut wire = Wire::new();
        let quoted = wire.packet(CLIENT, ACK, [5, 6], &request());
        let icmp = [&[kind, 1, 0, 0, 0, 0, 0, 0], &quoted[..length]].concat();
        wire.add(&ipv4([[10, 0, 0, 254], [10, 0, 0, 9]], 1, &icmp)).next_port().connection();
        // The quoted connection appears later, and keeps its number.
        let file = wire.add(&quoted).save();
        assert_eq!(streams(&file)[1..], [&[stream; 7][..], &[1 - stream]].concat(), "{kind} {length}");
        let rows = objects(&["packets", "-q", "--format", "ndjson", &file]);
        assert_eq!(rows[8]["source"], "10.0.0.9:40000");
        assert_eq!(objects(&["export", "-q", "-f", &format!("tcp.stream=={stream}"), &file]).len(), 2);
    }
}

#[test]
fn the_window_scale_may_follow_an_unknown_option() {
    let mut wire = Wire::new();
    let signature = [&[1, 1, 19, 18][..], &[0; 16]].concat();
    wire.options = [&signature[..], &[1, 3, 3, 7]].concat();
    let rows = objects(&["packets", "-q", "--format", "ndjson", &wire.connection().save()]);
    assert_eq!(rows[2]["tcp"]["window"], 64_256);
}

#[test]
fn raw_ip_is_decoded_if_it_is_labelled_as_ethernet() {
    let mut wire = Wire::new();
    let expected = stdout(&["packets", &wire.connection().save()]);
    let file = wire.save_as(ETHERNET);
    assert_messages(&[&file], 2);
    assert_eq!(stdout(&["packets", &file]), expected);
    let tree = stdout(&["show", "--packet", "1", &file]);
    assert!(tree.contains("IPv4") && !tree.contains("Ethernet"), "{tree}");
}

#[test]
fn a_broker_may_skip_the_number_of_a_tls_record() {
    let [file, keys] = ["unsent-ticket", "unsent-ticket.keylog"].map(|name| capture_path(name).display().to_string());
    assert_messages(&["--keylog", &keys, &file], 1);
}

#[test]
fn lists_leave_out_the_process_ids_of_etl2pcapng() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("converted.pcapng");
    let mut capture = capture::Capture::new(&[b"PID=4711"]);
    capture.push(CLIENT, &request(), &[b"PID=4711 ProcessorNumber=2"]);
    capture.push(BROKER, &response(), &[b"PID=0", b"too late"]);
    fs::write(&path, &capture.bytes).unwrap();
    for command in [&["list"][..], &["list", "--exchanges"]] {
        let text = stdout(&[command, &[path.to_str().unwrap()]].concat());
        assert!(!text.contains("PID") && text.contains("-- too late --"), "{text}");
    }
}
