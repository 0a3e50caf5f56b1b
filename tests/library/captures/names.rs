//! Names of hosts and interfaces that are stored in captures.

use std::path::Path;

use kafkascope_testing::encapsulation::{Block, block, ip_packets, pcap, pcapng};
use kafkascope_testing::json::Json;
use kafkascope_testing::{export, lines, port, project_path, read};
use tempfile::TempDir;

const BROKER: [u8; 4] = [10, 0, 0, 9];

/// Packets of a loopback capture, with a different address for the brokers.
fn packets() -> Vec<([u8; 8], Vec<u8>)> {
    let capture = project_path("captures/44-kafkajs-gzip.pcap");
    let mut packets = ip_packets(&read(&capture));
    let broker_port = |message: &Json| u16::try_from(port(message.at("broker"))).unwrap();
    let ports: Vec<u16> = export(&capture).iter().map(broker_port).collect();
    for (_, ip) in &mut packets {
        for (address, at) in [(12..16, 20), (16..20, 22)] {
            if ports.contains(&u16::from_be_bytes([ip[at], ip[at + 1]])) {
                ip[address].copy_from_slice(&BROKER);
            }
        }
    }
    packets
}

/// Writes a capture with a name resolution block before each packet. Packets alternate between two interfaces.
fn write_named(folder: &Path, hosts: &[([u8; 4], &[u8])]) -> String {
    let mut body = Vec::new();
    for (address, name) in hosts {
        let length = (4 + name.len() + 1) as u16;
        body.extend([&[1, 0], &length.to_le_bytes()[..], address, name, &[0]].concat());
        body.resize(body.len().next_multiple_of(4), 0);
    }
    body.extend([0; 4]);
    let path = folder.join("named.pcapng");
    std::fs::write(&path, pcapng(&packets(), Block::Enhanced, 1, &block(4, &body))).unwrap();
    path.display().to_string()
}

fn run(arguments: &[&str]) -> String {
    let output = assert_cmd::cargo::cargo_bin_cmd!("kafkascope").args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn host_names_are_shown_on_request() {
    let folder = TempDir::new().unwrap();
    let plain = folder.path().join("plain.pcap");
    std::fs::write(&plain, pcap(101, packets())).unwrap();
    let plain = lines(run(&["export", plain.to_str().unwrap()]).as_bytes());
    assert!(plain.len() > 20);
    let path =
        write_named(folder.path(), &[(BROKER, b"kafka-1.example"), (BROKER, b"second"), ([1, 2, 3, 4], b"else")]);

    // Without the option, only interfaces are added.
    let messages = lines(run(&["export", &path]).as_bytes());
    assert!(messages.iter().all(|message| *message.at("brokerName") == Json::Null));
    let stripped: Vec<_> = messages.iter().map(|message| message.without(&["interfaces"])).collect();
    assert_eq!(stripped, plain);
    for message in &messages {
        // Packets alternate between interfaces 0 and 1.
        let of_packets = |number: i64| {
            let mut packets = message.at("packets").elements().iter();
            packets.any(|packet| (packet.int().unwrap() - 1) % 2 == number)
        };
        let expected: Vec<_> =
            [0, 1].into_iter().filter(|number| of_packets(*number)).map(|number| format!("#{number}")).collect();
        let interfaces: Vec<_> = message.at("interfaces").elements().iter().map(|name| name.text().unwrap()).collect();
        assert_eq!(interfaces, expected, "{message:?}");
    }

    let exported = run(&["export", "--names", &path]);
    let with_names = lines(exported.as_bytes());
    assert!(with_names.iter().all(|message| message.at("brokerName").text() == Some("kafka-1.example")));
    assert!(with_names.iter().all(|message| *message.at("clientName") == Json::Null));
    let stripped: Vec<_> = with_names.iter().map(|message| message.without(&["brokerName"])).collect();
    assert_eq!(stripped, messages);
    let first = messages[0].at("interfaces").elements()[0].text().unwrap();
    let trees = run(&["export", "--names", "--format", "tree", "-c", "1", &path]);
    assert!(
        trees.contains(r#""brokerName":"kafka-1.example""#) && trees.contains(&format!(r#""interfaces":["{first}"]"#))
    );

    let list = run(&["list", "--names", &path]);
    assert!(list.lines().skip(1).all(|line| line.contains(" kafka-1.example:")), "{list}");
    assert!(!run(&["list", &path]).contains("kafka-1"));

    let tree = run(&["show", "--names", "-c", "1", &path]);
    let heading = tree.lines().next().unwrap();
    assert!(
        heading.ends_with(&format!(" -> {} (kafka-1.example) on {first}", plain[0].at("broker").text().unwrap())),
        "{heading}"
    );
}

#[test]
fn unnamed_interfaces_are_shown_with_their_file() {
    let folder = TempDir::new().unwrap();
    let packets = packets();
    let halves = packets.split_at(packets.len() / 2);
    let paths = [("a.pcapng", halves.0), ("b.pcapng", halves.1)].map(|(name, packets)| {
        let path = folder.path().join(name);
        std::fs::write(&path, pcapng(packets, Block::Enhanced, 1, &[])).unwrap();
        path.display().to_string()
    });
    let messages = lines(run(&["export", &paths[0], &paths[1]]).as_bytes());
    let mut seen = std::collections::BTreeSet::new();
    for message in &messages {
        for name in message.at("interfaces").elements() {
            seen.insert(name.text().unwrap().to_owned());
        }
    }
    // Packets of each file alternate between interfaces 0 and 1.
    let expected: Vec<_> = paths.iter().flat_map(|path| [0, 1].map(|number| format!("{path}#{number}"))).collect();
    assert_eq!(seen.into_iter().collect::<Vec<_>>(), expected);
}

#[test]
fn names_are_escaped() {
    let folder = TempDir::new().unwrap();
    let name = "\x1b]0;x\x07\u{202e}\n\u{9b}31m".as_bytes();
    let path = write_named(folder.path(), &[(BROKER, name)]);
    for arguments in [&["list"][..], &["show", "-c", "1"], &["export"], &["export", "--format", "tree", "-c", "1"]] {
        let text = run(&[arguments, &["--names", &path]].concat());
        assert!(text.contains("x1b]0;x") || text.contains("u001b]0;x"), "{arguments:?}: {text}");
        assert!(!text.contains(['\x1b', '\x07', '\u{9b}']), "{arguments:?}");
        let is_json = arguments[0] == "export";
        assert!(is_json || !text.contains('\u{202e}'), "{arguments:?}");
    }
}
