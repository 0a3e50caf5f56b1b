//! `kafkascope stats --by connection`. The expected values are those of tshark.

use std::fs;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::project_path;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::stdout;

const EXPIRED: &str = "tests/data/security/tls12-expired-java-client.pcap.gz";
const UNREACHABLE: &str = "captures/advertised-unreachable-java-client.pcap.gz";
const BLACK_HOLE: &str = "tests/data/network/mtu-black-hole-kafkajs-client.pcap.gz";

fn table(capture: &str, arguments: &[&str]) -> String {
    let path = project_path(capture);
    stdout(&[&["-q", "stats", "--by", "connection", path.to_str().unwrap()], arguments].concat())
}

fn rows(capture: &str, arguments: &[&str]) -> Vec<Value> {
    serde_json::from_str(&table(capture, &[&["--format", "json"], arguments].concat())).unwrap()
}

#[track_caller]
fn assert_has(row: &Value, expected: &Value) {
    for (key, value) in expected.as_object().unwrap() {
        assert_eq!(row.get(key), Some(value), "{key} of {row}");
    }
}

#[test]
fn released_columns_come_first() {
    let csv = table(EXPIRED, &["--format", "csv"]);
    assert!(csv.starts_with("connection,client,broker,client_id,requests,responses,errors,bytes,rtt_ms,"), "{csv}");
    let widths: Vec<_> = csv.lines().map(|line| line.split(',').count()).collect();
    assert_eq!(widths, [38, 38]);
}

#[test]
fn failed_handshake_has_a_row() {
    let [row] = &rows(EXPIRED, &[])[..] else { panic!() };
    let expected = json!({
        "connection": 1, "client": "10.78.23.2:44082", "broker": "10.78.0.10:9095", "requests": null, "bytes": null,
        "opened": "2026-12-25T21:29:00.613513Z", "start": "established", "syns": 1, "closed_by": "client", "end": "FIN",
        "rtt_ms": 0.059, "client_rtt_ms": 0.017, "longest_idle_ms": 53.812, "client_bytes": 242, "broker_bytes": 1188,
        "retransmissions": 0, "tls_version": "1.2", "server_name": null, "tls_handshake": "ServerHello",
        "tls_alert_by": "client", "tls_alert": "certificate_expired", "certificate_expires": "2026-12-20T00:00:00Z",
    });
    assert_has(row, &expected);
}

#[test]
fn attempts_have_rows() {
    let [connection, first, second] = &rows(UNREACHABLE, &[])[..] else { panic!() };
    assert_has(connection, &json!({"connection": 1, "requests": 4, "end": "open", "library": "Java"}));
    let expected = json!({
        "connection": null, "client": "10.78.43.2:55210", "broker": "10.78.250.99:9099", "start": "unanswered",
        "syns": 7, "duration_ms": 7140.973, "end": null, "rtt_ms": null, "client_bytes": null, "retransmissions": null,
    });
    assert_has(first, &expected);
    assert_has(second, &json!({"client": "10.78.43.2:47518", "syns": 8}));
    // Each attempt follows a Metadata response, but only the first one follows ApiVersions.
    let [_, attempt] = &rows(UNREACHABLE, &["-f", "api = ApiVersions"])[..] else { panic!() };
    assert_has(attempt, &expected);
    let [filtered, _, _] = &rows(UNREACHABLE, &["-f", "api = Metadata"])[..] else { panic!() };
    assert_has(filtered, &json!({"connection": 1, "requests": 2, "client_bytes": 202, "broker_bytes": 1262}));
}

#[test]
fn stall_lasts_until_the_last_packet() {
    let [row] = &rows(BLACK_HOLE, &[])[..] else { panic!() };
    // From packet 25 to packet 40.
    let expected = json!({
        "retransmissions": 10, "harmless_retransmissions": 0, "longest_stall_ms": 52828.128, "client_bytes": 7222,
        "broker_bytes": 867, "unacknowledged_bytes": 6145, "uncaptured_bytes": 0, "zero_windows": 0, "tls_version": null,
    });
    assert_has(row, &expected);
}

#[test]
fn lists_tls_without_keys() {
    let rows = rows("captures/44-java-tls13-nokeys.pcap", &[]);
    let ports = [58298, 58304, 58316, 58320, 58336];
    assert_eq!(rows.len(), ports.len());
    // On the first connection, the broker's FIN follows the client's close_notify, and comes before the client's FIN.
    for (row, port) in rows.iter().zip(ports) {
        let client = format!("127.0.0.1:{port}");
        assert_has(row, &json!({"client": client, "closed_by": "client", "tls_version": "1.3", "requests": null}));
    }
}

#[test]
fn one_direction_shows_no_losses() {
    let rows = rows("tests/data/capture-files/requests-only.pcap", &[]);
    std::assert_matches!(rows[..], [_, ..]);
    for row in rows {
        assert_has(&row, &json!({"broker_bytes": null, "lost_segments": null, "unacknowledged_bytes": null}));
    }
}

#[test]
fn text_leaves_out_trouble_that_there_is_none_of() {
    let titles = |capture| table(capture, &[]).lines().next().unwrap().to_owned();
    let (tls, stalled) = (titles(EXPIRED), titles(BLACK_HOLE));
    assert!(tls.contains("Alert") && !tls.contains("Retrans.") && !tls.contains("Requests"), "{tls}");
    assert!(
        stalled.contains("Max stall") && !stalled.contains("Zero windows") && !stalled.contains("TLS"),
        "{stalled}"
    );
}

#[test]
fn server_name_stays_text() {
    let sized = |bytes: &[u8]| [&(bytes.len() as u16).to_be_bytes(), bytes].concat();
    let name = "=1+1|<b>\x1b[31m";
    let names = sized(&[&[0][..], &sized(name.as_bytes())].concat());
    let extensions = sized(&[&[0, 0][..], &sized(&names)].concat());
    let hello = [&[3, 3][..], &[7; 32], &[0, 0, 2, 0x13, 1, 1, 0], &extensions].concat();
    let record = [&[22, 3, 1][..], &sized(&[&[1, 0][..], &sized(&hello)].concat())].concat();
    let mut capture = Capture::new(&[]);
    capture.push(Side::Request, &record, &[]);
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("hello.pcap");
    fs::write(&path, &capture.bytes).unwrap();
    let path = path.to_str().unwrap();
    assert_has(&rows(path, &[])[0], &json!({"server_name": name, "tls_handshake": "ClientHello"}));
    let [text, csv, markdown] = ["text", "csv", "markdown"].map(|format| table(path, &["--format", format]));
    assert!([&text, &csv, &markdown].iter().all(|output| output.contains("1+1") && !output.contains('\x1b')));
    assert!(csv.contains("\"'=1+1") && !markdown.contains("|<b>"), "{csv}{markdown}");
}
