//! `kafkascope explain` with dumps of packets and streams.

use std::fmt::Write;

use kafkascope_testing::project_path;
use kafkascope_traffic::capture::CaptureReader;
use serde_json::{Value, json};

/// Returns standard output, standard error and the exit code.
fn explain(arguments: &[&str], input: impl Into<Vec<u8>>) -> (String, String, i32) {
    let mut command = assert_cmd::cargo::cargo_bin_cmd!("kafkascope");
    let output = command.arg("explain").args(arguments).write_stdin(input).output().unwrap();
    (
        String::from_utf8(output.stdout).unwrap(),
        String::from_utf8(output.stderr).unwrap(),
        output.status.code().unwrap(),
    )
}

fn select(lines: &str, keys: &[&str]) -> Vec<Value> {
    let messages = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    messages.map(|message| keys.iter().map(|key| message[key].clone()).collect()).collect()
}

fn messages(input: impl Into<Vec<u8>>, keys: &[&str]) -> Vec<Value> {
    let (out, err, code) = explain(&["--format=json"], input);
    assert_eq!(code, 0, "{err}");
    select(&out, keys)
}

fn export(capture: &str, keys: &[&str]) -> Vec<Value> {
    select(&crate::stdout(&["export", "-q", project_path(&format!("captures/{capture}.pcap")).to_str().unwrap()]), keys)
}

fn sample(name: &str) -> String {
    std::fs::read_to_string(project_path(&format!("tests/data/dumps/{name}.txt"))).unwrap()
}

#[test]
fn lines_of_hex_are_packets_and_no_byte_is_dropped_silently() {
    const REQUEST: &str = "02000a09000102000a09003208004500004900034000400626680a0900320a090001a02a23840263404b07558c5b\
                           5018ffff04b000000000001d0003000100000001000777656273686f70000000010006636c69636b73";
    const RESPONSE: &str = "02000a09003202000a09000108004500003c00054000400626770a0900010a0900322384a02a07558c5b026340\
                            6c5018ffff000000000000001000000001000000000000000100000000";
    assert_eq!(messages(format!("{REQUEST}\n{RESPONSE}\n"), &["type"]), [json!(["request"]), json!(["response"])]);
    let (_, err, _) = explain(&[], format!("{REQUEST}\n0102030405060708\n"));
    assert!(err.contains("skipped 8 bytes after the end of a packet"), "{err}");
}

/// Prints a capture like `tcpdump -xx`.
fn dump(capture: &str) -> String {
    let file = std::fs::File::open(project_path(&format!("captures/{capture}.pcap"))).unwrap();
    let (mut reader, mut text) = (CaptureReader::new(file).unwrap(), String::new());
    while let Some(packet) = reader.next().unwrap() {
        for (at, byte) in packet.data.iter().enumerate() {
            if at % 16 == 0 {
                write!(text, "\n\t0x{at:04x}: ").unwrap();
            }
            write!(text, "{}{byte:02x}", if at % 2 == 0 { " " } else { "" }).unwrap();
        }
    }
    text
}

#[test]
fn reads_the_output_of_tools() {
    let keys = ["type", "api", "apiVersion", "size", "guessed", "header", "body", "faults"];
    let expected = &export("44-kafkajs-gzip", &keys)[..6];
    for name in ["tcpdump-X", "tshark-Px", "follow-hex", "follow-raw", "follow-yaml", "strace-writev", "strace-broker"]
    {
        let text = sample(name);
        assert_eq!(messages(text.as_str(), &keys), expected, "{name}");
        let logged = format!("\n{text}").replace('\n', "\n2026-11-29T18:00:00.123456789Z ");
        assert_eq!(messages(logged, &keys), expected, "{name}, with times");
        let quoted = format!("\u{feff}This is what I see:\r\n```\r\n> {}\r\n```\r\n$ ", text.replace('\n', "\r\n> "));
        let utf16: Vec<u8> = quoted.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(messages(utf16, &keys), expected, "{name}, quoted");
    }
}

#[test]
fn prints_only_what_the_dump_says() {
    let keys = ["client", "broker", "time"];
    assert_eq!(messages(sample("follow-raw"), &keys)[0], json!(["127.0.0.1:51512", "127.0.0.1:9092", null]));
    assert_eq!(messages(sample("strace-short"), &keys)[0], json!([null, null, null]));
}

#[test]
fn packets_have_the_messages_of_their_capture() {
    let keys = ["client", "type", "api", "apiVersion", "size", "gap", "header", "faults"];
    for capture in ["44-java-ipv6", "44-any-sll2", "44-mss-librdkafka-shuffled", "44-java-txn-lost"] {
        let [mut found, mut expected] = [messages(dump(capture), &keys), export(capture, &keys)];
        found.sort_by_cached_key(Value::to_string);
        expected.sort_by_cached_key(Value::to_string);
        assert_eq!(found, expected, "{capture}");
    }
}

#[test]
fn marks_strings_that_strace_cut() {
    let expected = json!([
        ["ApiVersions", 17, null],
        ["ApiVersions", 492, 492 - 32],
        ["Metadata", 41, 41 - 32],
        ["Metadata", 125, 125 - 32],
        ["Produce", 557, 557 - 32],
        ["Produce", 69, 69 - 32],
    ]);
    assert_eq!(json!(messages(sample("strace-short"), &["api", "size", "gap"])), expected);
    assert!(explain(&[], sample("strace-short")).1.contains("5 gaps in the data: strace -s"));
    let long_client_id = r#"write(9, "\0\0\0`\0\f\0\4\0\0\0\7\0\32consumer-harbor-ar"..., 100) = 100
        read(9, "\0\0\0\f\0\0\0\7\0\0\0\0\0\0\33\0", 16) = 16"#;
    let found = messages(long_client_id, &["api", "apiVersion", "body"]);
    assert_eq!((&found[0][0], &found[1][1], &found[1][2]["errorCode"]), (&json!("Heartbeat"), &json!(4), &json!(27)));
}

#[test]
fn responses_without_requests_are_guessed_or_named() {
    let text = sample("tcpdump-X");
    let rows = text.lines().skip_while(|line| !line.ends_with("length 125")).skip(1);
    let packet = rows.take_while(|line| line.starts_with('\t')).collect::<Vec<_>>().join("\n");
    assert_eq!(messages(packet.as_str(), &["api", "guessed"]), [json!(["Metadata", true])]);
    assert!(explain(&["--response-of", "Metadata:6"], packet).0.starts_with("MetadataResponse message v6"));
}

#[test]
fn withholds_bare_sasl_tokens() {
    let trace = r#"write(3, "\0\0\0\22\0\21\0\0\0\0\0\1\0\1c\0\5PLAIN", 22) = 22
        read(3, "\0\0\0\21\0\0\0\1\0\0\0\0\0\1\0\5PLAIN", 21) = 21
        write(3, "\0\0\0\16\0alice\0hunter2", 18) = 18"#;
    for format in ["--format=text", "--format=json", "--format=tree"] {
        let (out, ..) = explain(&[format], trace);
        assert!(out.contains("SaslToken") && out.contains("alice") && !out.contains("hunter2"), "{out}");
        assert!(explain(&[format, "--show-secrets"], trace).0.contains("hunter2"));
    }
}

#[test]
fn names_what_it_cannot_read() {
    for (input, cause) in [
        (std::fs::read(project_path("captures/tour.pcapng")).unwrap(), "this is a capture file"),
        (dump("44-java-tls13-nokeys").into_bytes(), "not decrypted"),
        (b"Follow: tcp,ascii\n17\n.............kjs\n".to_vec(), "follow,tcp,hex"),
    ] {
        let (out, err, code) = explain(&[], input);
        assert!(out.is_empty() && code == 2 && err.contains(cause), "{err}");
    }
}

#[test]
fn batches_in_a_packet_are_decoded_with_and_without_a_hint() {
    for arguments in [&[][..], &["--as", "record-batch"]] {
        let (out, err, code) = explain(arguments, sample("last-segment"));
        assert!(code == 0 && out.contains("\"order7\"") && !out.contains("!!"), "{out}{err}");
    }
}

#[test]
fn the_lines_of_frames_are_joined_wherever_they_end() {
    let request = |id: u8| crate::frame(&[b"\0\x03\0\x09\0\0\0", &[id], b"\0\x07billing\0\x02\x07orders\0\x01\0\0\0"]);
    let stream = [request(1), request(2)].concat();
    let numbers = |bytes: &[u8], write: fn(&u8) -> String| bytes.iter().map(write).collect::<Vec<_>>();
    let lines = |bytes: &[u8]| {
        [
            format!("test.add case:meta data:\"{}\"\n", numbers(bytes, |byte| format!("{byte:02x}")).join(" ")),
            format!("DEBUG sent b'{}'\n", numbers(bytes, |byte| format!("\\x{byte:02x}")).concat()),
            format!("DEBUG sent [{}]\n", numbers(bytes, u8::to_string).join(", ")),
        ]
    };
    for width in [4, 16, 24, 35] {
        for notation in 0..3 {
            let text: String = stream.chunks(width).map(|bytes| lines(bytes)[notation].clone()).collect();
            assert_eq!(
                messages(text.clone(), &["api", "faults"]),
                [json!(["Metadata", []]), json!(["Metadata", []])],
                "{text}"
            );
        }
    }
}

#[test]
fn a_pasted_batch_of_the_metadata_log_keeps_its_secret() {
    // One ConfigRecord with the password hunter222.
    let batch = "00000000000000000000005affffffff02b021f418000000000000ffffffffffffffffffffffffffffffffffffffffff \
        ffffffffffffffffff000000015000000001440104000402311173736c2e6b65792e70617373776f72640a68756e7465 \
        723232320000";
    for format in ["text", "json"] {
        let (out, err, code) = explain(&["--format", format], batch);
        assert!(code == 0 && out.contains("password") && !out.contains("hunter"), "{out}{err}");
    }
    assert!(explain(&["--format=json", "--show-secrets"], batch).0.contains("hunter222"));
}

#[test]
fn the_compressed_bytes_of_a_pasted_secret_are_withheld() {
    // One ConfigRecord with the password open-sesame, which LZ4 stores literally.
    let batch = "000000000000000000000070ffffffff0274237156000300000000ffffffffffffffffffffffffffffffffffffffffff \
        ffffffffffffffffff0000000104224d18604082300000805e00000001520104000402311673736c2e6b657973746f72 \
        652e70617373776f72640c6f70656e2d736573616d65000000000000";
    assert!(explain(&[], batch).0.contains("compressed bytes = <withheld: 63 bytes>"));
    assert!(explain(&["--show-secrets"], batch).0.contains("compressed bytes = 63 bytes 04224d18"));
}

#[test]
fn a_message_set_that_a_logger_has_cut_is_recognized() {
    // A length of 205 has room for a null key and a value of 191 bytes.
    let text =
        "<<0, 0, 0, 0, 0, 0, 1, 7, 0, 0, 0, 205, 151, 1, 2, 3, 0, 0, 255, 255, 255, 255, 0, 0, 0, 191, 138, 161, ...>>";
    let (out, err, _) = explain(&[], text);
    assert!(out.starts_with("Records") && out.contains("partial_batch"), "{out}{err}");
}

#[test]
fn offsets_need_no_colon() {
    for gap in ["  ", "\t", ""] {
        let dump = dump("44-kafkajs-gzip").replace(": ", gap);
        assert_eq!(messages(dump, &["api", "body"]), export("44-kafkajs-gzip", &["api", "body"]), "{gap:?}");
    }
}

#[test]
fn a_response_belongs_to_the_open_request_that_it_fits() {
    // Heartbeat v0 and ListGroups v0, both with the correlation id 6, and their responses.
    let requests = ["00000015000c0000000000060001780001670000000100016d", "0000000b0010000000000006000178"];
    let responses = [("Heartbeat", "00000006000000060000"), ("ListGroups", "0000000a00000006000000000000")];
    for order in [[0, 1], [1, 0]] {
        let frames = requests.into_iter().chain(order.map(|index| responses[index].1));
        let found = messages(frames.collect::<Vec<_>>().join("\n"), &["api", "faults"]);
        assert_eq!(found[2..], order.map(|index| json!([responses[index].0, []])));
    }
}
