//! `--summary json`.

use kafkascope_testing::encapsulation::{ip_packets, pcap};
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
