//! `--summary json`.

use kafkascope_testing::encapsulation::{ip_packets, ipv4, pcap, pcap_records};
use kafkascope_testing::{project_path, read};
use serde_json::{Value, json};

use crate::kafkascope;

fn summary(arguments: &[&str]) -> Value {
    let capture = project_path("captures/tour.pcapng");
    let output = kafkascope(&["-q", "--summary", "json"]).args(arguments).arg(capture).output().unwrap();
    assert!(output.status.success());
    serde_json::from_slice(&output.stderr).unwrap()
}

/// The same numbers as in the text and in `stats`.
#[test]
fn has_all_counts() {
    for command in ["list", "show", "export", "stats", "check"] {
        let summary = summary(&[command]);
        assert_eq!(summary["start"], "2026-11-29T10:00:00.000000000Z", "{command}");
        assert_eq!((&summary["packets"], &summary["messages"]), (&json!(654), &json!(341)));
        assert_eq!((&summary["gaps"], &summary["truncated"]), (&json!(2), &json!(2)));
        assert_eq!((&summary["tls_not_decrypted"], &summary["unmatched_responses"]), (&json!(1), &json!(0)));
        assert_eq!(summary["complete"], true);
    }
}

/// Standard output and standard error for a capture on standard input.
fn printed(arguments: &[&str], capture: &[u8]) -> [String; 2] {
    let output = kafkascope(arguments).arg("-").write_stdin(capture).output().unwrap();
    assert!(output.status.success());
    [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap())
}

fn summary_of(command: &str, capture: &[u8]) -> Value {
    serde_json::from_str(&printed(&[command, "-q", "--summary", "json"], capture)[1]).unwrap()
}

#[test]
fn every_report_counts_skipped_bytes() {
    const NOTE: &str = "2600 bytes skipped outside of messages";
    let capture = read(&project_path("tests/data/capture-files/mid-message.pcap"));
    for command in ["list", "export", "packets", "stats", "check", "describe"] {
        assert_eq!(summary_of(command, &capture)["skipped_bytes"], 2600, "{command}");
        assert!(printed(&[command], &capture)[1].contains(NOTE), "{command}");
    }
    for report in [&["stats"][..], &["check"], &["describe"], &["show", "--format", "html"]] {
        let [text, _] = printed(report, &capture);
        assert!(text.contains(NOTE) && !text.contains("Complete:"), "{report:?}");
    }
    assert_eq!(printed(&["check", "--format", "json"], &capture)[0].trim(), "[]");
}

#[test]
fn names_multipath_tcp_instead_of_blaming_the_client() {
    let capture = read(&project_path("tests/data/network/multipath.pcap.gz"));
    let [findings, notes] = printed(&["check", "--all", "--format", "json"], &capture);
    assert_eq!(findings.trim(), "[]");
    assert!(notes.contains("2 Multipath TCP subflows"), "{notes}");
    assert!(!printed(&["describe"], &capture)[0].contains("without leaving"));

    // Without its handshakes, or without the second subflow, the data sequence numbers still show it.
    let (header, records) = pcap_records(&capture);
    let is_second = |record: &Vec<u8>| record[50..54].chunks(2).any(|port| port == 46977_u16.to_be_bytes());
    let first_only: Vec<Vec<u8>> = records.iter().filter(|record| !is_second(record)).cloned().collect();
    for (records, subflows) in [(&records[17..], 2), (&first_only[..], 1)] {
        let summary = summary_of("list", &[header.clone(), records.concat()].concat());
        assert_eq!((&summary["multipath_subflows"], &summary["faulty"]), (&json!(subflows), &json!(0)));
    }
}

#[test]
fn subflow_with_all_data_is_read_like_any_connection() {
    let (header, records) = pcap_records(&read(&project_path("tests/data/network/multipath.pcap.gz")));
    let [lines, notes] = printed(&["list"], &[header, records[..23].concat()].concat());
    assert_eq!((lines.matches("Heartbeat").count(), notes.as_str()), (5, ""));
}

#[test]
fn names_the_busiest_udp_port_of_a_capture_without_messages() {
    let datagram =
        |port: u16| ([1; 8], ipv4(17, &[&[0xc0, 0][..], &port.to_be_bytes(), &[0, 12, 0, 0], b"data"].concat()));
    let udp = [123, 37008, 53, 53, 53, 37008].map(datagram);
    let [_, notes] = printed(&["list"], &pcap(101, udp.clone()));
    assert!(notes.contains("most undecoded UDP goes to port 37008 (2 packets)"), "{notes}");
    let kafka = ip_packets(&read(&project_path("captures/44-kafkajs-gzip.pcap")));
    assert_eq!(printed(&["list"], &pcap(101, udp.into_iter().chain(kafka)))[1], "");
}

#[test]
fn names_the_ether_type_that_hides_a_direction() {
    let frame = |(time, ip): &([u8; 8], Vec<u8>), ether_type: [u8; 2]| {
        let is_from_broker = ip[20..22] == 9092_u16.to_be_bytes();
        (*time, [&[2; 12][..], if is_from_broker { &ether_type } else { &[8, 0] }, ip].concat())
    };
    let packets = ip_packets(&read(&project_path("captures/44-kafkajs-gzip.pcap")));
    let notes =
        |ether_type| printed(&["list"], &pcap(1, packets.iter().map(|packet| frame(packet, ether_type))))[1].clone();
    let hidden = packets.iter().filter(|(_, ip)| ip[20..22] == 9092_u16.to_be_bytes()).count();
    let named = notes([0x89, 0x09]);
    assert!(named.contains(&format!("{hidden} packets with unknown EtherType 0x8909")), "{named}");
    assert!(named.contains("one direction only"), "{named}");
    // LLDP never carries IP.
    assert!(!notes([0x88, 0xcc]).contains("EtherType"));
}

#[test]
fn notices_packets_that_were_cut_without_saying_so() {
    let packets = ip_packets(&read(&project_path("captures/44-kafkajs-gzip.pcap")));
    let long = packets.iter().filter(|(_, ip)| ip.len() > 128).count();
    let cut = packets.into_iter().map(|(time, ip)| (time, ip[..ip.len().min(128)].to_vec()));
    let [_, notes] = printed(&["list"], &pcap(101, cut));
    assert!(notes.contains(&format!("{long} packets cut by the snap length of 128 bytes")), "{notes}");
}

#[test]
fn says_that_the_command_stopped_early() {
    let summary = summary(&["list", "--count", "1"]);
    assert_eq!((&summary["complete"], &summary["messages"]), (&json!(false), &json!(1)));
}

#[test]
fn names_unsupported_link_types() {
    let wifi = [&[8, 1][..], &[2; 22], &[0xaa, 0xaa, 3, 0, 0, 0, 8, 0, 0x45]].concat();
    for (link, note) in [(1, "105 (802.11;"), (197, "197 (ERF;"), (149, "149 (if IP follows")] {
        let output = kafkascope(&["list", "-"]).write_stdin(pcap(link, [([1; 8], wifi.clone())])).output().unwrap();
        let notes = String::from_utf8(output.stderr).unwrap();
        assert!(notes.contains(&format!("1 packet with unsupported link type {note}")), "{notes}");
    }
}

#[test]
fn says_where_merged_times_come_from() {
    let path = project_path("captures/44-kafkajs-gzip.pcap");
    let mut packets = ip_packets(&read(&path));
    // The first response.
    packets.remove(5);
    let earlier = packets.into_iter().map(|(time, ip)| ((u64::from_le_bytes(time) - 3).to_le_bytes(), ip));
    let output = kafkascope(&["list"]).arg(path).arg("-").write_stdin(pcap(101, earlier)).output().unwrap();
    assert_eq!(
        String::from_utf8(output.stderr).unwrap(),
        "kafkascope: captures overlap: shared packets have the times and latencies of capture 2; \
         clock skew of 3.0s corrected; 1 response with a latency measured across two captures\n"
    );
}

#[test]
fn missing_bytes_in_a_slice_are_no_snap_length() {
    let slice = kafkascope(&["slice"]).arg(project_path("captures/44-snaplen96-java.pcap")).output().unwrap();
    let output = kafkascope(&["list", "-"]).write_stdin(slice.stdout).output().unwrap();
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(notes.contains("truncated messages") && !notes.contains("cut"), "{notes}");
}
