//! The blocks and options that pcapng has besides packets.

use kafkascope::encode_request;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use serde_json::json;

use crate::kafkascope;

const PRIVATE: &str = "made-up-password";
const TOPIC_ID: &str = "4Mm_MJg2RPyVzXREk0Ljog";
const SECTION: u32 = 0x0a0d_0d0a;

fn block(kind: u32, body: &[u8]) -> Vec<u8> {
    let length = (body.len() as u32 + 12).to_le_bytes();
    [&kind.to_le_bytes(), &length, body, &length].concat()
}

fn option(code: u16, text: &str) -> Vec<u8> {
    let mut bytes = [&code.to_le_bytes(), &(text.len() as u16).to_le_bytes(), text.as_bytes()].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// A capture of three packets with one request. `write` makes each block from its type and body.
fn capture(write: impl Fn(u32, &[u8]) -> Vec<u8>) -> Vec<u8> {
    let fetch = json!({ "body": { "topics": [{ "topicId": TOPIC_ID, "partitions": [{}] }] } });
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &encode_request("Fetch", 13, &fetch).unwrap(), &[]);
    let mut rest = &capture.bytes[..];
    let mut file = Vec::new();
    while !rest.is_empty() {
        let [kind, length] = [0, 4].map(|at| u32::from_le_bytes(rest[at..at + 4].try_into().unwrap()));
        file.extend(write(kind, &rest[8..length as usize - 4]));
        rest = &rest[length as usize..];
    }
    file
}

fn with_option(of: u32, code: u16, text: &str) -> Vec<u8> {
    capture(|kind, body| {
        let fixed = match kind {
            _ if kind != of => return block(kind, body),
            SECTION => 16,
            1 => 8,
            _ => 20 + usize::from(body[12]).next_multiple_of(4),
        };
        block(kind, &[&body[..fixed], &option(code, text)].concat())
    })
}

fn with_block_before_each_packet(extra: u32) -> Vec<u8> {
    capture(|kind, body| {
        let before = if kind == 6 { block(extra, PRIVATE.as_bytes()) } else { Vec::new() };
        [before, block(kind, body)].concat()
    })
}

/// Returns the output and the report.
fn run(command: &str, capture: Vec<u8>) -> (Vec<u8>, String) {
    let output = kafkascope(&[command, "-"]).write_stdin(capture).assert().success().get_output().clone();
    (output.stdout, String::from_utf8(output.stderr).unwrap())
}

#[test]
fn nothing_foreign_gets_into_a_slice() {
    let (plain, _) = run("slice", capture(block));
    let placeholder = format!("Placeholder request that gives the next response its API and version. {PRIVATE}");
    for (file, left_out) in [
        (with_option(6, 1, &format!("PID: 7\nArgs: java -Dpassword={PRIVATE}")), "packet comments"),
        (with_option(6, 1, &placeholder), "packet comments"),
        (with_option(6, 2988, PRIVATE), "packet options"),
        (with_option(SECTION, 1, PRIVATE), "file comments"),
        (with_option(SECTION, 1, &format!("Kafka topics: their passwords\n{TOPIC_ID} {PRIVATE}")), "file comments"),
        (with_option(SECTION, 1, &format!("Kafka topics:\n{TOPIC_ID} {PRIVATE}\nis its password")), "file comments"),
        (with_option(SECTION, 4, PRIVATE), "host and interface details"),
        (with_option(1, 11, PRIVATE), "host and interface details"),
        (with_block_before_each_packet(4), "host names"),
        (with_block_before_each_packet(5), "capture statistics"),
        (with_block_before_each_packet(10), "decryption keys"),
        (with_block_before_each_packet(9), "other pcapng blocks"),
        (with_block_before_each_packet(0xbad), "other pcapng blocks"),
        (with_block_before_each_packet(0x8000_0001), "other pcapng blocks"),
    ] {
        let (slice, report) = run("slice", file);
        assert!(report.ends_with(&format!("saved 1 message in generated packets; left out: {left_out}\n")), "{report}");
        assert!(slice == plain, "{left_out}");
    }
}

#[test]
fn a_slice_of_a_slice_keeps_the_names_of_topics() {
    let (first, _) = run("slice", with_option(SECTION, 1, &format!("Kafka topics:\n{TOPIC_ID} orders")));
    let (second, report) = run("slice", first);
    assert_eq!(report, "kafkascope: saved 1 message in generated packets; withheld: nothing\n");
    assert!(String::from_utf8(run("list", second).0).unwrap().contains("orders"));
}

/// The numbers are those of tshark 4.0.
#[test]
fn some_blocks_take_the_numbers_of_packets() {
    let numbered = [9, 0x204, 0x216, 0x221, 0xbad, 0x4000_0bad];
    for kind in numbered.into_iter().chain([4, 5, 10, 0x201, 0x8000_0001]) {
        let list = String::from_utf8(run("packets", with_block_before_each_packet(kind)).0).unwrap();
        let numbers: Vec<_> = list.lines().skip(1).filter_map(|line| line.split_whitespace().next()).collect();
        assert_eq!(numbers.join(" "), if numbered.contains(&kind) { "2 4 6" } else { "1 2 3" }, "{kind:#x}");
    }
    for (number, code) in [("5", 2), ("6", 0), ("7", 2)] {
        kafkascope(&["show", "--packet", number, "-"])
            .write_stdin(with_block_before_each_packet(9))
            .assert()
            .code(code);
    }
}

/// etl2pcapng names a process on each packet, but only that of a sent one is right.
#[test]
fn the_direction_of_a_packet_still_decides_about_its_process() {
    for (flags, expected) in [("\x01\0\0\0", "\n"), ("\x02\0\0\0", "4711\n")] {
        let file = capture(|kind, body| match kind {
            6 => block(kind, &[&body[..body.len() - 4], &option(1, "PID=4711"), &option(2, flags)].concat()),
            _ => block(kind, body),
        });
        let output =
            |arguments: &[&str], input: Vec<u8>| kafkascope(arguments).write_stdin(input).output().unwrap().stdout;
        for kind in [&[][..], &["--packets"]] {
            let slice = output(&[&["slice", "--redact", "none", "-"], kind].concat(), file.clone());
            assert_eq!(output(&["list", "--fields", "pid", "-"], slice), expected.as_bytes(), "{kind:?}");
        }
        let slice = output(&["slice", "--packets", "--redact", "all", "-"], file);
        assert_eq!(memchr::memmem::find_iter(&slice, &option(2, flags)).count(), 3);
    }
}
