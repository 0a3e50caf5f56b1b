//! `kafkascope packets` and `show --packet`. The expected numbers of real captures are those of tshark.

use std::fs;

use kafkascope_testing::project_path;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{json_lines, kafkascope, stderr_of_usage_error, stdout};

const BLACK_HOLE: &str = "captures/mtu-black-hole-java-client.pcap.gz";

fn path(name: &str) -> String {
    project_path(name).display().to_string()
}

fn objects(arguments: &[&str]) -> Vec<Value> {
    json_lines(stdout(arguments))
}

fn rows(arguments: &[&str]) -> Vec<Value> {
    objects(&[&["packets", "--format", "ndjson"], arguments].concat())
}

fn has_note(row: &Value, note: &str) -> bool {
    row["notes"].as_array().unwrap().contains(&note.into())
}

/// A pcap file of raw IPv4 with one connection, a packet every 300 ms.
struct Wire {
    bytes: Vec<u8>,
    packets: u32,
}

const CLIENT: [u8; 4] = [10, 0, 0, 9];
const BROKER: [u8; 4] = [10, 0, 0, 1];
const ACK: u8 = 0x10;

/// Numbers are relative. Both sides start at 1000.
fn tcp(
    is_from_client: bool,
    (sequence, acknowledgment): (u32, u32),
    (flags, window): (u8, u8),
    data: &[u8],
) -> Vec<u8> {
    let ports = if is_from_client { [0xc9, 0x42, 0x23, 0x84] } else { [0x23, 0x84, 0xc9, 0x42] };
    let numbers = [sequence, acknowledgment].map(|number| (1000 + number).to_be_bytes());
    [&ports[..], &numbers[0], &numbers[1], &[0x50, flags, 0, window, 0xc5, 0xc5, 0, 0], data].concat()
}

fn ip(is_from_client: bool, protocol: u8, fragment: u16, payload: &[u8]) -> Vec<u8> {
    let [from, to] = if is_from_client { [CLIENT, BROKER] } else { [BROKER, CLIENT] };
    let length = (20 + payload.len() as u16).to_be_bytes();
    [&[0x45, 0][..], &length, &[0, 1], &fragment.to_be_bytes(), &[64, protocol, 0, 0], &from, &to, payload].concat()
}

impl Wire {
    fn new() -> Self {
        let header = [0xa1b2_c3d4_u32, 0x0004_0002, 0, 0, 65_535, 101].map(u32::to_le_bytes).concat();
        let mut wire = Self { bytes: header, packets: 0 };
        wire.push(&ip(true, 6, 0, &tcp(true, (0, 0), (0x02, 200), &[])));
        wire.push(&ip(false, 6, 0, &tcp(false, (0, 1), (0x12, 200), &[])));
        wire
    }

    fn push(&mut self, packet: &[u8]) {
        let (time, length) = (self.packets * 300_000, packet.len() as u32);
        self.bytes.extend(
            [1_700_000_000 + time / 1_000_000, time % 1_000_000, length, length].map(u32::to_le_bytes).concat(),
        );
        self.bytes.extend(packet);
        self.packets += 1;
    }

    fn send(&mut self, sequence: usize, data: &[u8]) {
        self.push(&ip(true, 6, 0, &tcp(true, (sequence as u32, 1), (ACK, 200), data)));
    }

    fn acknowledge(&mut self, end: usize, window: u8) {
        self.push(&ip(false, 6, 0, &tcp(false, (1, end as u32), (ACK, window), &[])));
    }

    fn save(&self, folder: &TempDir) -> String {
        let path = folder.path().join("wire.pcap");
        fs::write(&path, &self.bytes).unwrap();
        path.display().to_string()
    }
}

/// A request of version 1 from the client `app`.
fn request(key: u8, correlation: u8, body: &[u8]) -> Vec<u8> {
    [&(13 + body.len() as u32).to_be_bytes()[..], &[0, key, 0, 1, 0, 0, 0, correlation, 0, 3], b"app", body].concat()
}

#[test]
fn shows_the_segment_that_a_black_hole_drops() {
    let file = path(BLACK_HOLE);
    let report = stdout(&["check", &file]);
    let filter = report.split_once("packets -f ").unwrap().1.split_once(')').unwrap().0;
    let rows = rows(&["-f", filter, &file]);
    let is_large = |row: &Value| row["tcp"]["length"].as_u64() >= Some(1448);
    let first = rows.iter().find(|row| is_large(row)).unwrap();
    assert_eq!(format!("packet={}", first["packet"]), filter);
    // Before offloading, it is 6152 bytes long, and a SACK has its end.
    assert_eq!(first["notes"], json!(["only partly acknowledged"]));
    assert!(rows.iter().all(|row| row["tcp"]["stream"] == first["tcp"]["stream"]));
    assert!(rows.iter().all(|row| (row["tcp"]["length"] == 1448) == has_note(row, "never acknowledged")));
    let again: Vec<_> =
        rows.iter().filter(|row| is_large(row) && row["tcp"]["sequence"] == first["tcp"]["sequence"]).collect();
    assert!(again.len() > 3 && again[1..].iter().all(|row| has_note(row, "retransmitted")));
    assert!(again.iter().all(|row| row["messages"] == first["messages"] && row["protocol"] == "Kafka"));

    let page = stdout(&["check", "--format", "html", &file]);
    let anchor = format!("f1.p{}", first["packet"]);
    assert!(page.contains(&format!("href=\"#{anchor}\"")) && page.contains(&format!("id=\"{anchor}\"")));
}

#[test]
fn numbers_are_wiresharks() {
    let numbers = |row: &Value| {
        Value::from_iter(
            ["stream", "sequence", "acknowledgment", "window", "length"].map(|key| row["tcp"][key].clone()),
        )
    };
    assert_eq!(numbers(&rows(&[&path(BLACK_HOLE)])[38]), json!([1, 1138, 1211, 32120, 1448]));
    let file = path("captures/44-midstream-java.pcap");
    let middle = rows(&["-c", "2", &file]);
    assert_eq!(middle.iter().map(numbers).collect::<Value>(), json!([[0, 1, 1, null, 21], [0, 1, 22, null, 55]]));
    assert!(stdout(&["packets", "-c", "1", &file]).contains(" 50957? "));
}

#[test]
fn notes_say_what_the_packets_show() {
    let (folder, mut wire) = (TempDir::new().unwrap(), Wire::new());
    wire.send(1, b"0123456789");
    wire.send(21, b"0123456789");
    wire.send(1, b"0123456789");
    wire.acknowledge(31, 0);
    wire.send(30, b"");
    wire.acknowledge(31, 100);
    wire.send(30, b"x");
    wire.send(31, b"in flight when the capture ends");
    let file = wire.save(&folder);
    let expected = json!([
        [],
        ["previous segment not captured"],
        ["retransmitted"],
        ["acknowledges data that wasn't captured", "zero window"],
        ["window probe"],
        [],
        ["keep-alive"],
        [],
    ]);
    // The connection has no message.
    for filter in ["tcp.stream==0", "tcp.port==9092", "ip.src==10.0.0.1", "client=10.0.0.9", "packet=4", "connection=1"]
    {
        assert_eq!(
            rows(&["-f", filter, &file])[2..].iter().map(|row| row["notes"].clone()).collect::<Value>(),
            expected
        );
    }
    for filter in ["tcp.stream==1", "broker=10.0.0.9", "not Produce", "packet=11"] {
        assert!(rows(&["-f", filter, &file]).is_empty(), "{filter}");
    }
    assert_eq!(rows(&["--from", "+0.5s", "--to", "+1s", &file]).len(), 2);
}

/// A broker that still has the ports in `TIME_WAIT` answers the first SYN with an ACK of the old connection.
#[test]
fn numbers_count_from_the_syn_after_a_stale_acknowledgment() {
    let (folder, mut wire) = (TempDir::new().unwrap(), Wire::new());
    wire.bytes.truncate(24);
    for (is_from_client, numbers, flags) in [
        (true, (0, 0), 0x02),
        (false, (7, 9000), ACK),
        (true, (9000, 0), 0x04),
        (true, (0, 0), 0x02),
        (false, (50_000, 1), 0x12),
        (true, (1, 50_001), ACK),
    ] {
        wire.push(&ip(is_from_client, 6, 0, &tcp(is_from_client, numbers, (flags, 200), &[])));
    }
    let text = stdout(&["packets", &wire.save(&folder)]);
    let numbers = |line: &str| line.split_whitespace().skip(5).map(str::to_owned).collect::<Vec<_>>().join(" ");
    assert_eq!(text.lines().skip(5).map(numbers).collect::<Vec<_>>(), ["SYN,ACK 0 1 200 0", "ACK 1 1 200 0"], "{text}");
}

#[test]
fn retransmissions_may_have_random_identifications() {
    let (folder, mut wire) = (TempDir::new().unwrap(), Wire::new());
    for identification in [0x3cec_u16, 0x2164, 0x1eb6, 0xea7c] {
        let mut packet = ip(true, 6, 0, &tcp(true, (1, 1), (ACK, 200), b"0123456789"));
        packet[4..6].copy_from_slice(&identification.to_be_bytes());
        wire.push(&packet);
    }
    assert!(rows(&[&wire.save(&folder)])[3..].iter().all(|row| has_note(row, "retransmitted")));
}

#[test]
fn withholds_what_only_looks_like_dns_or_tls() {
    let (folder, mut wire) = (TempDir::new().unwrap(), Wire::new());
    wire.bytes.truncate(24);
    wire.push(&ip(true, 17, 0, &[&[0xc9, 0x42, 0, 53, 0, 23, 0, 0][..], b"hunter2-hunter2"].concat()));
    wire.send(1, b"\x17\x03\x03\x01\x00");
    wire.send(6, b"hunter2-hunter2");
    let file = wire.save(&folder);
    let dump = |more: &[&str]| stdout(&[&["show", "--packet", "1-3", "--format", "dump", &file], more].concat());
    assert!(dump(&["--show-secrets"]).contains("68 75 6e") && !dump(&[]).contains("68 75 6e"), "{}", dump(&[]));
}

/// The size of this `AlterConfigs` request ends inside its body.
#[test]
fn wrong_size_of_a_request_with_a_password_is_a_fault() {
    let (folder, mut wire) = (TempDir::new().unwrap(), Wire::new());
    let hello = [&[0, 0, 0, 13, 0, 18, 0, 0, 0, 0, 0, 1, 0, 3][..], b"app"].concat();
    let mut wrong = request(33, 2, b"\0\0\0\x01\x04\0\x011\0\0\0\x01\0\x10ssl.key.password\0\x07hunter2\0");
    wrong[3] = 32;
    wire.send(1, &hello);
    wire.send(1 + hello.len(), &wrong);
    wire.push(&ip(true, 6, 0, &tcp(true, (1 + (hello.len() + wrong.len()) as u32, 1), (0x11, 200), &[])));
    let text = stdout(&["show", &wire.save(&folder)]);
    assert!(text.contains("AlterConfigsRequest") && !text.contains("hunter2"), "{text}");
}

#[test]
fn slices_are_labelled() {
    let folder = TempDir::new().unwrap();
    let slice = folder.path().join("slice.pcapng").display().to_string();
    kafkascope(&["slice", "-c", "4", "-o", &slice, &path("captures/44-java-txn.pcap")]).assert().success();
    assert!(rows(&[&slice]).iter().all(|row| row["notes"] == json!(["generated"])));
}

#[test]
fn withholds_a_password_however_it_travels() {
    const PASSWORD: &[u8] = b"QZQZQZQZQZQZQZQZQZQZQZQZ";
    let token = [b"\0alice\0", PASSWORD].concat();
    let login = request(36, 2, &[&(token.len() as u32).to_be_bytes()[..], &token].concat());
    let (handshake, cut) = (request(17, 1, b"\0\x05PLAIN"), login.len() - 10);
    let (folder, mut wire, mut at) = (TempDir::new().unwrap(), Wire::new(), 1 + handshake.len());
    wire.send(1, &handshake);
    // Split, retransmitted, and overlapping its own bytes and those of another message.
    wire.send(at, &login[..cut]);
    wire.send(at + cut, &login[cut..]);
    wire.send(at, &login);
    wire.send(at + cut - 5, &login[cut - 5..]);
    wire.send(1, &PASSWORD[..handshake.len()]);
    at += login.len();
    // In two fragments, and quoted by an ICMP error.
    let segment = tcp(true, (at as u32, 1), (ACK, 200), &login);
    wire.push(&ip(true, 6, 0x2000, &segment[..56]));
    wire.push(&ip(true, 6, 7, &segment[56..]));
    wire.push(&ip(false, 1, 0, &[&[3, 4, 0, 0, 0, 0, 2, 64][..], &ip(true, 6, 0, &segment)].concat()));
    // Without the start of its message, in another protocol, and until `check` cites it.
    at += login.len();
    wire.push(&ip(true, 17, 0, &[&[4, 0, 4, 0, 0, 32, 0, 0][..], PASSWORD].concat()));
    wire.acknowledge(at, 200);
    for _ in 0..40 {
        wire.send(at, &login);
    }
    wire.send(at + login.len() + 30, PASSWORD);
    let file = wire.save(&folder);

    let leaks =
        |text: &str| ["QZ", "ZQ", "515a5", "51 5a", "5a 51", "<i>51</i><i>5a", "c5c5"].map(|it| text.contains(it));
    let show = ["show", "--packet", "4-12,14-", &file, "--format"];
    for format in ["text", "dump", "json"] {
        let arguments = [&show[..], &[format]].concat();
        let text = stdout(&arguments);
        assert!(leaks(&text) == [false; 7] && text.contains("**"), "{text}");
        assert!(leaks(&stdout(&[&arguments[..], &["--show-secrets"]].concat())).contains(&true));
    }
    for format in ["text", "ndjson"] {
        assert_eq!(leaks(&stdout(&["packets", "--format", format, &file])), [false; 7]);
    }
    for options in [&[][..], &["--show-records"]] {
        let page = stdout(&[&["check", "--format", "html", &file], options].concat());
        let packets = page.split_once("<summary>Packet ").unwrap().1.split_once("<script").map_or("", |(body, _)| body);
        assert!(leaks(packets)[..6] == [false; 6] && packets.contains("<i>**</i>"), "{page}");
    }

    // What isn't secret stays, also in a retransmission.
    let packets = objects(&["show", "--packet", "3,6,8,10,11", "--format", "json", &file]);
    let bytes = |at: usize| packets[at]["bytes"].as_str().unwrap();
    assert!(!bytes(0).contains('*') && bytes(1).contains("0003617070"));
    assert!(packets[2].to_string().contains("Conflicting bytes"));
    assert_eq!((&packets[3]["messages"], &packets[3]["tcp"]["length"]), (&json!([3]), &json!(login.len())));
    assert_eq!(packets[4]["protocol"], "ICMP");
    assert!(rows(&["-f", "SaslHandshake", &file]).iter().any(|row| row["protocol"] == "ICMP"));
}

#[test]
fn errors_say_what_to_do() {
    let file = path(BLACK_HOLE);
    for (arguments, error) in [
        (&["show", "--packet", "99999"][..], "there is no packet 99999: the capture has "),
        (&["show", "--packet", "0"], "numbers start at 1"),
        (&["show", "--packet", "1", "-m", "1"], "cannot be used with"),
        (&["show", "--packet", "1", "--format", "rust"], "text, dump and json"),
        (&["packets", "--follow"], "open --follow"),
    ] {
        assert!(stderr_of_usage_error(&[arguments, &[&file]].concat()).contains(error), "{arguments:?}");
    }
}
