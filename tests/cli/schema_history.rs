//! What `schema show` and `schema diff` say about the history of versions.

use std::fs;

use kafkascope_testing::project_path;
use serde_json::{Value, json};

use crate::stdout;

/// The rows of the first table of changes.
fn history(arguments: &[&str]) -> Vec<String> {
    let text = stdout(arguments);
    let rows = text.lines().skip_while(|line| *line != "version   change").skip(1);
    rows.take_while(|line| !line.is_empty()).map(str::to_owned).collect()
}

const DESCRIBE_CLUSTER: [&str; 3] = [
    "0         Introduces the API.",
    "1         Adds EndpointType, to ask for brokers or controllers (KIP-919).",
    "2         Adds IncludeFencedBrokers (KIP-1073).",
];

#[test]
fn show_lists_changes() {
    assert_eq!(history(&["schema", "show", "DescribeClusterRequest"]), DESCRIBE_CLUSTER);
    let one = ["schema", "show", "DescribeClusterRequest", "--version", "1"];
    assert_eq!(history(&one), DESCRIBE_CLUSTER[1..2]);
    assert!(stdout(&one).lines().any(|line| line.starts_with("releases ") && line.ends_with(" since 3.7")));
    assert_eq!(history(&["schema", "show", "OffsetCommitValue"]), [""; 0]);
}

#[test]
fn diff_lists_changes_after_lower_version() {
    for [one, other] in [["0", "2"], ["2", "0"]] {
        assert_eq!(history(&["schema", "diff", "DescribeClusterRequest", one, other]), DESCRIBE_CLUSTER[1..]);
    }
    assert_eq!(
        history(&["schema", "diff", "FetchRequest:12", "FetchRequest:13"]),
        ["13        Replaces Topic with TopicId (KIP-516)."]
    );
    assert_eq!(history(&["schema", "diff", "FetchRequest:12", "FetchResponse:13"]), [""; 0]);
}

#[test]
fn changed_versions_have_no_history() {
    let draft = project_path("tests/data/seeds/kip_1073/DescribeClusterResponse.revision-10.json");
    let draft = draft.to_str().unwrap();
    assert_eq!(history(&["schema", "diff", draft]), [""; 0]);
    let rows = history(&["schema", "show", "DescribeClusterResponse", "--schemas", draft]);
    assert!(rows[0].starts_with("0 ") && !rows.iter().any(|row| row.starts_with("2 ")), "{rows:?}");
}

#[test]
fn json_has_history_and_remains_a_schema() {
    let text = stdout(&["schema", "show", "DescribeConfigsRequest", "--json"]);
    let schema: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        schema["history"][0],
        json!({ "version": 0, "text": "Introduces the API.", "kips": [], "since": "0.11.0", "removed": "4.0" })
    );
    let one: Value =
        serde_json::from_str(&stdout(&["schema", "show", "FetchRequest", "--version", "13", "--json"])).unwrap();
    assert_eq!(
        one["history"],
        json!([{ "version": 13, "text": "Replaces Topic with TopicId.", "kips": [516], "since": "3.1", "removed": null }])
    );
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("DescribeConfigsRequest.json");
    fs::write(&file, text).unwrap();
    let output = crate::kafkascope(&["schema", "diff", file.to_str().unwrap()]).assert().success().stderr("");
    assert!(String::from_utf8_lossy(&output.get_output().stdout).contains("No field differs."));
}
