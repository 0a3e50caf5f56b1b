//! `kafkascope check` names the causes of the incidents in the tables "First finding" of `tests/data`.

use kafkascope_testing::{listed_captures, project_path};
use serde_json::Value;

use crate::{capture, kafkascope, stdout};

fn findings(name: &str, options: &[&str]) -> Vec<Value> {
    serde_json::from_str(&stdout(&[&["check", "-q", "--format", "json", &capture(name)], options].concat())).unwrap()
}

#[test]
fn the_first_finding_is_the_cause() {
    let rows = listed_captures("First finding");
    assert!(rows.len() > 30);
    for row in rows {
        let (name, expected, says) = (row[0].as_str(), row[1].as_str(), row[2].as_str());
        let keylog = capture(name).replace(".pcap.gz", ".keylog");
        let options = if std::fs::exists(&keylog).unwrap() { vec!["--keylog", &keylog] } else { Vec::new() };
        let found = findings(name, &options);
        if expected.is_empty() {
            assert!(found.iter().all(|finding| finding["severity"] == "note"), "{name}: {found:#?}");
            continue;
        }
        let first = found.first().unwrap_or_else(|| panic!("{name}"));
        let statement = ["headline", "summary"].map(|key| first[key].as_str().unwrap()).join(". ");
        assert!(
            first["name"] == expected && statement.replace('"', "").contains(&says.replace('"', "")),
            "{name}: {first:#}"
        );
        for (position, finding) in found.iter().enumerate() {
            let cause = &finding["caused_by"];
            assert!(cause.is_null() || found[..position].iter().any(|earlier| earlier["name"] == *cause), "{name}");
            assert!(!finding["evidence"].as_array().unwrap().is_empty() || finding["name"] == "not-kafka", "{name}");
            kafkascope(&["list", "-q", "-c", "1", "-f", finding["filter"].as_str().unwrap(), &capture(name)])
                .assert()
                .success();
        }
    }
}

/// The numbers are those of tshark.
#[test]
fn evidence_cites_packets() {
    let found = findings("tls12-hostname-java-client", &[]);
    let packets: Vec<_> = found[0]["evidence"].as_array().unwrap().iter().map(|evidence| &evidence["packet"]).collect();
    assert_eq!(packets, [4, 8]);
}

#[test]
fn advice_has_the_names_of_the_library() {
    let remedy = |name| findings(name, &[])[0]["remedy"].as_str().unwrap().to_owned();
    assert!(remedy("idle-drop-java-client").contains("Set connections.max.idle.ms of the client"));
    let explained = stdout(&["check", "--explain", "tight-polling"]);
    assert!(explained.contains("fetch.max.wait.ms is fetch.wait.max.ms in librdkafka"), "{explained}");
}

#[test]
fn a_note_is_shown_in_full_if_nothing_is_worse() {
    let text = stdout(&["check", "-q", &capture("hot-partition-kafkajs-broker")]);
    assert!(text.starts_with("note: partition 3 got 100 %") && text.contains("3000 of the 3000 records"), "{text}");
    assert!(!text.contains("no rule matched"), "{text}");
}

#[test]
fn a_client_has_the_codec_that_it_writes() {
    let text = stdout(&["check", "-q", "--all", &capture("own-gzip.pcapng")]);
    assert!(text.contains("[stuck-consumer]") && !text.contains("decompress"), "{text}");
}

#[test]
fn failed_handshakes_fail_a_build_without_any_message() {
    kafkascope(&["check", "--fail-on", "error", &capture("tls13-expired-java-client")]).assert().code(1);
    kafkascope(&["check", "--fail-on", "error", &capture("healthy-tls12-kafkajs-client")]).assert().code(2);
}

#[test]
fn the_user_decides_which_ports_are_kafka() {
    let count = |options: &[&str]| findings("healthy-with-https-python-client", options).len();
    assert_eq!((count(&[]), count(&["--port", "443"])), (0, 1));
    std::assert_matches!(findings("tls13-expired-java-client", &["--decode-as", "9095=none"])[..], []);
}

#[test]
fn a_range_of_time_selects_findings_about_connections() {
    assert_eq!(findings("advertised-unreachable-java-client", &["--from", "+0s"])[0]["name"], "unreachable-broker");
    std::assert_matches!(findings("idle-drop-java-client", &["--to", "+3s"])[..], []);
}

#[test]
fn a_baseline_without_causes_accepts_the_cause_of_its_symptoms() {
    let capture = project_path("captures/44-java-failover.pcap");
    let check = ["check", "-q", "--format", "json", capture.to_str().unwrap()];
    let mut symptoms: Vec<Value> = serde_json::from_str(&stdout(&check)).unwrap();
    assert_eq!(symptoms.remove(0)["name"], "broker-outage");
    let file = tempfile::NamedTempFile::new().unwrap();
    let left = |baseline: &[Value]| {
        std::fs::write(file.path(), Value::from(baseline).to_string()).unwrap();
        let text = stdout(&[&check[..], &["--baseline", file.path().to_str().unwrap()]].concat());
        serde_json::from_str::<Vec<Value>>(&text).unwrap().len()
    };
    assert_eq!(left(&symptoms), 1);
    for symptom in &mut symptoms {
        symptom.as_object_mut().unwrap().remove("caused_by");
    }
    assert_eq!((left(&symptoms), left(&symptoms[1..])), (0, 2));
}

/// In another capture, the request that a wrong response is compared with has another number.
#[test]
fn a_baseline_ignores_the_message_numbers_in_a_filter() {
    let known = findings("misaligned-key", &[]);
    let known = Value::from(known).to_string();
    assert!(known.contains("type=response or index in {1}"), "{known}");
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), known.replace("or index in {1}", "or index in {7, 12}")).unwrap();
    assert_eq!(findings("misaligned-key", &["--baseline", file.path().to_str().unwrap()]), [] as [Value; 0]);
}

#[test]
fn a_number_beside_an_alternative_is_no_range() {
    let summary = |filter| findings("misaligned-key", &["-f", filter])[0]["summary"].to_string();
    assert!(summary("type=response or index=1").contains("(whole capture)"));
    assert!(summary("type=response index<100").contains("(all messages in the selected range)"));
    assert!(summary("type=response not index>100").contains("(all messages in the selected range)"));
}

/// In tshark, three responses follow their requests after 5 s.
#[test]
fn slow_logins_are_reported() {
    let found = findings("wrong-group-python-client", &[]);
    let slow = found.iter().find(|finding| finding["name"] == "slow-broker").unwrap();
    assert!(slow["summary"].as_str().unwrap().contains("5 s on one SaslAuthenticate request"), "{slow}");
    assert_eq!(slow["count"], 3);
}

#[test]
fn threads_make_no_difference() {
    for name in ["broker-killed-kafkajs-client", "packet-loss-java-broker"] {
        assert_eq!(findings(name, &["--jobs", "1"]), findings(name, &["--jobs", "4"]));
    }
}

/// Java's exceptions gave the true causes.
#[test]
fn names_in_certificates_are_matched_as_clients_do() {
    for (capture, says) in [
        ("tls12-no-sni", "refused the CA or the name"),
        ("tls12-address-as-cn", "has 127.0.0.1 only as its common name"),
        ("tls12-cn-beside-address", "doesn't trust the CA"),
        ("tls12-partial-wildcard", "doesn't trust the CA"),
    ] {
        let found = findings(capture, &["--port", "9093", "--port", "9094", "--port", "9095", "--port", "9096"]);
        assert!(found[0]["summary"].as_str().unwrap().contains(says), "{capture}: {found:#?}");
    }
}
