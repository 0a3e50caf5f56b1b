//! `kafkascope check`: output formats, exit codes, and evidence that can be looked up.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;

use kafkascope_testing::json::Json;
use kafkascope_testing::{capture_path, listed_captures, project_path};
use tempfile::TempDir;

use crate::{capture, kafkascope, stdout};

fn json(arguments: &[&str]) -> Vec<Json> {
    Json::read(stdout(arguments).as_bytes()).unwrap().elements().to_vec()
}

/// The offsets and lengths of all fields in a tree with this name.
fn places(node: &Json, name: &str, found: &mut Vec<(i64, i64)>) {
    if node.at("name").text().is_some_and(|text| text.eq_ignore_ascii_case(name)) {
        found.push((node.at("offset").int().unwrap(), node.at("length").int().unwrap()));
    }
    node.at("children").elements().iter().for_each(|child| places(child, name, found));
}

/// The filter of each finding selects the cited messages, and the cited fields are where it says.
#[test]
fn evidence_can_be_looked_up() {
    let mut files: Vec<PathBuf> = listed_captures("All findings").iter().map(|row| capture_path(&row[0])).collect();
    files.retain(|path| path.starts_with(project_path("tests/data")));
    files.push(project_path("captures/44-java-errors-part.pcap"));
    files.push(capture_path("crc.pcap"));
    let mut checked = 0;
    for file in files {
        let file = file.to_str().unwrap();
        let findings = json(&["check", "-q", "--format", "json", file]);
        let all_evidence = findings.iter().flat_map(|finding| finding.at("evidence").elements());
        let numbers: Vec<String> =
            all_evidence.filter_map(|cited| Some(cited.at("message").int()?.to_string())).collect();
        if numbers.is_empty() {
            continue;
        }
        let trees = stdout(&["export", "-q", "--format", "tree", "-m", &numbers.join(","), file]);
        let trees: Vec<Json> = trees.lines().map(|line| Json::read(line.as_bytes()).unwrap()).collect();
        for finding in findings {
            let filter = finding.at("filter").text().unwrap().to_owned();
            let evidence = finding.at("evidence").elements();
            let selected =
                if evidence.is_empty() { String::new() } else { stdout(&["export", "-q", "-f", &filter, file]) };
            let selected: Vec<i64> =
                selected.lines().map(|line| Json::read(line.as_bytes()).unwrap().at("index").int().unwrap()).collect();
            for cited in evidence.iter().filter(|cited| cited.at("packet").int().is_none()) {
                let number = cited.at("message").int().unwrap();
                assert!(selected.contains(&number), "{file}: #{number} doesn't match {filter}");
                // Missing fields have no length.
                let Some(path) = cited.at("path").text().filter(|_| cited.at("length").int() > Some(0)) else {
                    continue;
                };
                let name = path.rsplit('.').next().unwrap().split('[').next().unwrap();
                let tree = trees.iter().find(|message| message.at("index").int() == Some(number)).unwrap();
                let mut found = Vec::new();
                places(tree.at("tree"), name, &mut found);
                let place = (cited.at("offset").int().unwrap(), cited.at("length").int().unwrap());
                assert!(found.contains(&place), "{file}: #{number} {path}: {place:?} is none of {found:?}");
                checked += 1;
            }
        }
    }
    assert!(checked > 80, "{checked}");
}

#[test]
fn exit_code_depends_on_severity() {
    let (warning, healthy) = (capture("metadata-storm.pcap"), capture("metadata-storm.near.pcap"));
    for (file, level, code) in
        [(&warning, "error", 0), (&warning, "warning", 1), (&warning, "note", 1), (&healthy, "warning", 0)]
    {
        kafkascope(&["check", "-q", "--fail-on", level, file]).assert().code(code);
    }
}

#[test]
fn baselines_suppress_known_findings() {
    let folder = TempDir::new().unwrap();
    let known = folder.path().join("known.json");
    let (file, known) = (capture("metadata-storm.pcap"), known.to_str().unwrap());
    kafkascope(&["check", "-q", "--format", "json", "-o", known, &file]).assert().success();
    let text = stdout(&["check", "-q", "--fail-on", "note", "--baseline", known, &file]);
    assert!(text.contains("of the baseline not shown") && !text.contains("warning:"), "{text}");
    // Another capture has other findings.
    kafkascope(&["check", "-q", "--fail-on", "warning", "--baseline", known, &capture("throttling.pcap")])
        .assert()
        .code(1);
    // The finding has become more serious.
    fs::write(known, fs::read_to_string(known).unwrap().replace("\"warning\"", "\"note\"")).unwrap();
    kafkascope(&["check", "-q", "--fail-on", "warning", "--baseline", known, &file]).assert().code(1);
    fs::write(known, "{}").unwrap();
    kafkascope(&["check", "--baseline", known, &file]).assert().code(2);
}

/// One capture shows a lag in the fetches, and the next one in the commits.
#[test]
fn baselines_match_other_signs_of_the_same_problem() {
    for (name, signs) in [
        ("growing-lag", ["api=Fetch", "api in {Fetch, OffsetCommit}"]),
        ("poll-timeout", ["api=LeaveGroup", "api in {LeaveGroup, ConsumerGroupHeartbeat}"]),
    ] {
        let (file, known) = (capture(&format!("{name}.pcap")), tempfile::NamedTempFile::new().unwrap());
        let saved = stdout(&["check", "-q", "--format", "json", &file]);
        for (sign, is_known) in [(signs[0], true), (signs[1], true), ("api=Produce", false)] {
            fs::write(&known, saved.replace(signs[0], sign).replace(signs[1], sign)).unwrap();
            let text = stdout(&["check", "-q", "--all", "--baseline", known.path().to_str().unwrap(), &file]);
            assert_eq!(!text.contains(&format!("[{name}]")), is_known, "{sign}: {text}");
        }
    }
}

/// Four of the clients `worker-N` lose their sessions.
#[test]
fn baselines_match_findings_about_more_or_fewer_instances() {
    let (file, known) = (capture("lost-fetch-session.pcap"), tempfile::NamedTempFile::new().unwrap());
    let check = ["check", "-q", "--fail-on", "warning", "--baseline", known.path().to_str().unwrap(), &file];
    for (workers, filter, code) in [
        ("0 5 7 10", "api=Fetch", 0),
        ("0 5 7", "api=Fetch", 1),
        ("*", "api=Fetch", 0),
        ("*", "client_id=worker-5", 0),
        ("7", "client_id=worker-5", 1),
    ] {
        let findings = workers.split(' ').map(|worker| {
            let filter = format!("client_id=worker-{worker} api=Fetch error=FETCH_SESSION_ID_NOT_FOUND");
            serde_json::json!({ "name": "lost-fetch-session", "severity": "warning", "filter": filter })
        });
        fs::write(known.path(), findings.collect::<serde_json::Value>().to_string()).unwrap();
        kafkascope(&[&check[..], &["-f", filter]].concat()).assert().code(code);
    }
    assert_eq!(json(&["check", "-q", "--format", "json", &file])[0].at("instances").int(), Some(4));
}

#[test]
fn a_filter_does_not_change_rebalances() {
    let stats = ["stats", "-q", "--by", "rebalance", "--format", "csv", &capture("rebalance-loop.pcap")];
    let (all, selected) = (stdout(&stats), stdout(&[&stats[..], &["-f", "client_id=thumbnails-1"]].concat()));
    // The last column lists those that ignore the filter.
    let mut rows = selected.lines().map(|row| row.rsplit_once(',').unwrap().0);
    assert!(selected.contains("member timed out,thumbnails-2") && rows.all(|row| all.contains(row)), "{selected}");
}

/// The broker's request log has ABORT markers for both: after a timeout, and when a successor registered.
#[test]
fn the_coordinator_ends_transactions() {
    let file = capture("coordinator-aborts.pcap.gz");
    let records = stdout(&["records", "-q", "--format", "ndjson", "-f", "api=Produce partition=1 offset>=16", &file]);
    assert_eq!(records.lines().map(|line| line.contains(r#""aborted":true"#)).collect::<Vec<_>>(), [true, true, false]);
    let text = stdout(&["check", "-q", "--all", "--set", "open-transaction.seconds=2", &file]);
    assert!(text.contains("kept a transaction open for 2.5 s"), "{text}");
    assert_eq!(
        stdout(&["list", "-q", "--events", &file])
            .matches("the coordinator aborted a transaction of \"tx-bad\"")
            .count(),
        2
    );
}

#[test]
fn thresholds_can_be_changed() {
    let file = capture("unknown-topic.pcap");
    let is_found = |arguments: &[&str]| {
        let findings = json(&[&["check", "-q", "--format", "json", &file], arguments].concat());
        findings.iter().any(|finding| finding.at("name").text() == Some("unknown-topic"))
    };
    assert!(is_found(&[]) && !is_found(&["--set", "unknown-topic.count=1000"]));
    let folder = TempDir::new().unwrap();
    let config = folder.path().join("config.toml");
    let config = config.to_str().unwrap();
    for text in [
        "[check]\n\"unknown-topic.count\" = 1000\n",
        "\u{feff}[check]\runknown-topic.count = 1_000\r",
        "[check.unknown-topic]\r\ncount = 0x3e8",
    ] {
        fs::write(config, text).unwrap();
        assert!(!is_found(&["--config", config]));
    }
    assert!(is_found(&["--config", config, "--set", "unknown-topic.count=5"]));
    let output = kafkascope(&["check", "--set", "unknown-topic.cuont=5", &file]).assert().code(2).get_output().clone();
    assert!(String::from_utf8_lossy(&output.stderr).contains("unknown-topic.count"));
}

#[test]
fn writes_reports_for_services() {
    let file = capture("metadata-storm.pcap");
    let sarif = Json::read(stdout(&["check", "-q", "--format", "sarif", &file]).as_bytes()).unwrap();
    let run = &sarif.at("runs").elements()[0];
    let results = run.at("results").elements();
    let result = results.iter().find(|result| result.at("level").text() == Some("warning")).unwrap();
    let rules = run.at("tool").at("driver").at("rules").elements();
    assert!(rules.iter().any(|rule| rule.at("id").text() == result.at("ruleId").text()));
    assert!(result.at("locations").elements()[0].at("physicalLocation").at("region").at("startLine").int().is_some());

    let junit = stdout(&["check", "-q", "--format", "junit", &file]);
    assert_eq!(junit.matches("<failure ").count(), 1);
    assert_eq!(junit.matches("<testcase ").count(), rules.len());
    let markdown = stdout(&["check", "-q", "--format", "markdown", &file]);
    assert!(markdown.starts_with("- **warning** `metadata-storm`"), "{markdown}");
}

#[test]
fn hidden_heartbeats_are_not_missing() {
    let text = stdout(&["check", "-q", "-f", "api=JoinGroup", &capture("cooperative-churn.near.pcap")]);
    assert!(!text.contains("heartbeat-gap"), "{text}");
}

#[test]
fn names_stay_text_in_reports() {
    let mut options = markdown::Options::gfm();
    options.compile.allow_dangerous_html = true;
    for command in ["check", "stats"] {
        let source = stdout(&[command, "-q", "--format", "markdown", &capture("wire-text.pcap")]);
        let html = markdown::to_html_with_options(&source, &options).unwrap();
        assert!(html.contains("&lt;h1&gt;hi"), "{html}");
        assert!(["<h1>", "<a ", "<del>", "<em>", "<strong>orders"].iter().all(|tag| !html.contains(tag)), "{html}");
    }
    let junit = stdout(&["check", "-q", "--format", "junit", &capture("xml-nonchar.pcap")]);
    let document = roxmltree::Document::parse(&junit).unwrap();
    assert!(document.descendants().filter_map(|node| node.attribute("message")).any(|text| text.contains("\\uffff")));
}

#[test]
fn closed_pipes_keep_the_exit_code() {
    for (file, code) in [("metadata-storm.pcap", 1), ("metadata-storm.near.pcap", 0)] {
        // A reader that is dropped here could live on in a process that another test is starting.
        let mut reader = std::process::Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        let mut reader = reader.arg("-V").stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
        let pipe = reader.stdin.take().unwrap();
        reader.wait().unwrap();
        let mut check = std::process::Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        check.args(["check", "-q", "--fail-on", "warning", &capture(file)]).stdout(pipe);
        assert_eq!(check.status().unwrap().code(), Some(code), "{file}");
    }
}

#[test]
fn gates_fail_without_messages() {
    let encrypted = project_path("captures/44-sarama-tls12-aes256gcm-rsa.pcap");
    let (encrypted, healthy) = (encrypted.to_str().unwrap(), capture("metadata-storm.near.pcap"));
    for (arguments, reason) in
        [(&[encrypted][..], "no Kafka messages"), (&[&healthy, "-f", "topic=typo"], "no message matches the filter")]
    {
        let error = crate::stderr_of_usage_error(&[&["check", "-q", "--fail-on", "error"], arguments].concat());
        assert_eq!(error, format!("kafkascope: --fail-on cannot judge this capture: {reason}\n"));
    }
    // Next to readable traffic, it passes and says what it hasn't seen.
    for format in ["text", "markdown", "junit", "sarif"] {
        let report = stdout(&["check", "-q", "--fail-on", "error", "--format", format, encrypted, &healthy]);
        assert!(report.contains("Incomplete: 4 TLS connections not decrypted"), "{report}");
    }
}

#[test]
fn gates_fail_if_most_messages_are_truncated() {
    let file = project_path("captures/44-snaplen96-java.pcap");
    let error = crate::stderr_of_usage_error(&["check", "-q", "--fail-on", "error", file.to_str().unwrap()]);
    assert!(error.contains("half of the messages or more are truncated"), "{error}");
}

#[test]
fn agrees_with_export_about_corrupt_batches() {
    let file = capture("crc.pcap");
    kafkascope(&["check", "-q", "--fail-on", "error", &file]).assert().code(1);
    for command in ["check", "export"] {
        let summary = kafkascope(&[command, "-q", "--summary", "json", &file]).output().unwrap().stderr;
        assert_eq!(Json::read(&summary).unwrap().at("faulty").int(), Some(3), "{command}");
    }
}

#[test]
fn one_direction_is_neither_complete_nor_healthy() {
    for file in ["requests-only.pcap", "responses-only.pcap"].map(capture) {
        for command in ["check", "stats"] {
            let text = stdout(&[command, "-q", &file]);
            assert!(text.contains("captured in one direction only") && !text.contains("no rule matched"), "{text}");
        }
        kafkascope(&["check", "--fail-on", "warning", &file]).assert().code(2);
        assert_eq!(stdout(&["list", "-q", "--exchanges", "-f", "unanswered", &file]), "");
    }
}

/// The values in this capture are text, so a rule for JSON makes all of them undecodable.
#[test]
fn undecodable_records_count_once_on_any_number_of_threads() {
    let file = project_path("captures/tour.pcapng");
    let options = ["-q", "--decode", "codec-none=json", file.to_str().unwrap()];
    let run = |arguments: &[&str]| stdout(&[arguments, &options].concat());
    let report = run(&["check", "--format", "json", "-j", "1"]);
    assert_eq!(run(&["check", "--format", "json", "-j", "4"]), report);
    let findings = Json::read(report.as_bytes()).unwrap();
    let is_ours = |finding: &&Json| finding.at("name").text() == Some("undecodable-record");
    let [finding] = findings.elements().iter().filter(is_ours).collect::<Vec<_>>()[..] else { panic!("{report}") };
    // Five of the 60 records are tombstones.
    assert_eq!(finding.at("count").int(), Some(55));
    let filter = finding.at("remedy").text().unwrap().split('\'').nth(1).unwrap();
    assert!(run(&["records", "-f", filter]).contains("codec-none[1]@0 "), "{filter}");

    // A baseline only accepts the same cause in the same topic.
    let folder = TempDir::new().unwrap();
    let baseline = folder.path().join("known.json");
    for (kind, is_reported) in [("invalid-value", false), ("invalid-key", true)] {
        fs::write(&baseline, report.replace("invalid-value", kind)).unwrap();
        let text = run(&["check", "--all", "--baseline", baseline.to_str().unwrap()]);
        assert_eq!(text.contains("[undecodable-record]"), is_reported, "{text}");
    }
}

#[test]
fn only_selects_findings_and_families() {
    let file = &capture("sasl-failure.pcap");
    let names = |only| -> Vec<String> {
        let findings = json(&["check", "--format", "json", "--only", only, file]);
        findings.iter().map(|finding| finding.at("name").text().unwrap().to_owned()).collect()
    };
    assert_eq!(names("protocol,sasl-failure"), ["sasl-failure"]);
    assert!(names("connections").contains(&"sasl-failure".to_owned()));
    assert_eq!(names("protocol"), [""; 0]);
    kafkascope(&["check", "--only", "sasl-failure", "--fail-on", "error", file]).assert().code(1);
    for format in ["text", "markdown", "junit", "html"] {
        let text = stdout(&["check", "--only", "protocol", "--fail-on", "note", "--format", format, file]);
        assert!(text.contains("no findings with") && !text.contains("no rule matched"), "{text}");
    }
    for format in ["sarif", "junit"] {
        let text = stdout(&["check", "--only", "protocol", "--format", format, file]);
        assert!(text.contains("response-order") && !text.contains("\"sasl-failure\""), "{text}");
    }
    let error = crate::stderr_of_usage_error(&["check", "--only", "protocl", file]);
    assert!(error.contains("unknown finding or family 'protocl'") && error.contains("protocol"), "{error}");
}
