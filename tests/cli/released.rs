//! What has been released keeps working: options, JSON keys, columns, filter fields, findings, and stored files.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::sync::Mutex;

use kafkascope_testing::project_path;
use regex::Regex;
use serde_json::Value;
use sha2::{Digest, Sha256};

const COMMANDS: &str = "open,live,proxy,list,show,packets,records,export,stats,describe,diff,check,slice,explain,encode,\
                        layout,schema list,schema show,schema error,schema diff,schema fetch,completions,man";
const GROUPINGS: &str =
    "api client topic partition group rebalance error connection broker member transaction host records.key";

/// Prints a Produce request with records.
const TREE: &str = "export -m 280 --format tree";
/// Prints the fields of that request.
const FIELDS: &str = "export --table fields -m 280";

type Items = BTreeSet<String>;

fn folder() -> PathBuf {
    project_path("tests/data/released")
}

fn run(command: &str) -> String {
    let output = crate::kafkascope(&command.split(' ').collect::<Vec<_>>()).current_dir(folder()).output().unwrap();
    assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn run_json(command: &str) -> Value {
    serde_json::from_str(&run(command)).unwrap()
}

/// The texts of all groups in all matches.
fn find_all(pattern: &str, text: &str) -> Vec<String> {
    let pattern = Regex::new(pattern).unwrap();
    let groups = |found: regex::Captures<'_>| {
        found.iter().skip(1).flatten().map(|it| it.as_str().to_owned()).collect::<Vec<_>>()
    };
    pattern.captures_iter(text).flat_map(groups).collect()
}

/// The parts of `offered.txt`, each of which has a test.
#[derive(Clone, Copy, PartialEq)]
enum Part {
    Options,
    Keys,
    Columns,
    Findings,
    Values,
    Files,
}

impl Part {
    fn of(item: &str) -> Self {
        match item.split(' ').collect::<Vec<_>>()[..] {
            [.., last] if last.starts_with('.') => Self::Keys,
            [.., last] if last.starts_with('-') => Self::Options,
            ["field", _] => Self::Options,
            [_, "column", ..] => Self::Columns,
            ["finding" | "threshold", _] => Self::Findings,
            ["the", "body", ..] | ["a", "tree" | "vector", ..] | ["message", _, "has", ..] => Self::Values,
            _ => Self::Files,
        }
    }

    /// Fails if something that was released isn't offered.
    fn assert_kept(self, offered: &Items) {
        static FILE: Mutex<()> = Mutex::new(());
        let _guard = FILE.lock();
        let path = folder().join("offered.txt");
        let all: Items = fs::read_to_string(&path).unwrap().lines().map(str::to_owned).collect();
        if std::env::var_os("KAFKASCOPE_BLESS").is_some() && std::env::args().any(|argument| argument == "released") {
            fs::write(&path, all.union(offered).flat_map(|item| [item.as_str(), "\n"]).collect::<String>()).unwrap();
        }
        let released: Vec<&String> = all.iter().filter(|item| Self::of(item) == self).collect();
        let gone: Vec<_> = released.iter().filter(|item| !offered.contains(**item)).collect();
        assert!(!released.is_empty() && gone.is_empty(), "released, but gone: {gone:#?}");
    }
}

#[test]
fn keeps_options_and_filter_fields() {
    let mut offered = Items::new();
    for command in COMMANDS.split(',') {
        let flags = find_all(r"(?m)^ {2,6}(?:(-\w), )?(--[\w-]+)", &run(&format!("{command} --help")));
        offered.extend(flags.iter().map(|flag| format!("{command} {flag}")));
    }
    offered.extend(find_all(r"(?m)^([a-z_.]+)  +\w", &run("list -f help")).iter().map(|name| format!("field {name}")));
    Part::Options.assert_kept(&offered);
}

fn add_keys(offered: &mut Items, value: &Value, path: &str) {
    for element in value.as_array().into_iter().flatten() {
        add_keys(offered, element, path);
    }
    for (key, inner) in value.as_object().into_iter().flatten() {
        let path = format!("{path}.{key}");
        // The keys inside of these are results, not a format.
        if !matches!(key.as_str(), "settings" | "time_percent" | "requests") {
            add_keys(offered, inner, &path);
        }
        offered.insert(path);
    }
}

#[test]
fn keeps_json_keys() {
    let mut offered = Items::new();
    for command in [
        "export",
        "export --exchanges -f Produce",
        "records --format ndjson",
        "packets --format ndjson",
        "list --fold --format ndjson",
        TREE,
        FIELDS,
    ] {
        for line in run(&format!("{command} tour.pcapng")).lines() {
            add_keys(&mut offered, &serde_json::from_str(line).unwrap(), &format!("{command} "));
        }
    }
    let groupings = GROUPINGS.split(' ').map(|by| format!("stats --by {by}"));
    for command in ["check", "stats", "describe", "diff orders.pcapng"].map(str::to_owned).into_iter().chain(groupings)
    {
        add_keys(&mut offered, &run_json(&format!("{command} --format json tour.pcapng")), &format!("{command} "));
    }
    Part::Keys.assert_kept(&offered);
}

#[test]
fn keeps_columns_in_their_places() {
    let mut offered = Items::new();
    for table in ["messages", "exchanges", "batches", "records", "fields"] {
        let csv = run(&format!("export --table {table} --format csv tour.pcapng"));
        let names = csv.lines().next().unwrap().split(',');
        offered.extend(names.enumerate().map(|(place, name)| format!("{table} column {place} {name}")));
    }
    Part::Columns.assert_kept(&offered);
}

#[test]
fn keeps_findings_and_thresholds() {
    let mut offered = Items::new();
    for name in find_all(r"(?m)^  ([a-z-]+) ", &run("check --list")) {
        let thresholds = find_all(&format!(r"(?-u:\b)({name}\.[a-z-]+)"), &run(&format!("check --explain {name}")));
        offered.extend(thresholds.iter().map(|threshold| format!("threshold {threshold}")));
        offered.insert(format!("finding {name}"));
    }
    Part::Findings.assert_kept(&offered);
}

/// The name and client id of each finding.
fn identities(findings: &Value) -> BTreeSet<String> {
    findings.as_array().unwrap().iter().map(|finding| format!("{} {}", finding["name"], finding["client_id"])).collect()
}

#[test]
fn opens_stored_files() {
    let mut offered = Items::new();
    for name in ["slice", "proxy", "named-slice", "packets"] {
        offered.insert(format!("{name} has {} messages", run(&format!("export {name}.pcapng")).lines().count()));
    }
    offered.insert(format!("the built-in tour has {} messages", run("export --tour").lines().count()));
    for row in run_json("stats --by topic --format json named-slice.pcapng").as_array().unwrap() {
        offered.insert(format!("named-slice names {}", row["topic"].as_str().unwrap()));
    }
    let orders = run("records --config values.toml --format value orders.pcapng").matches("placed_at").count();
    offered.insert(format!("the saved registry decodes {orders} orders"));
    for (baseline, settings, what) in [
        ("baseline.json", "config.toml", "settings and baseline"),
        ("baseline-causes.json", "values.toml", "settings and baseline with causes"),
        ("baseline-instances.json", "topics.toml", "settings with topics and their baseline"),
        ("baseline-basis.json", "actions.toml", "settings with all actions and a baseline with bases"),
        ("baseline-basis.json", "actions-live.toml", "settings with live controls and a baseline"),
        ("baseline-basis.json", "actions-inspector.toml", "settings with the actions of the inspector and a baseline"),
        ("baseline-basis.json", "actions-offsets.toml", "settings with decimal offsets and a baseline"),
        ("baseline-headlines.json", "actions-history.toml", "settings without a history and a baseline with headlines"),
    ] {
        let known = identities(&serde_json::from_slice(&fs::read(folder().join(baseline)).unwrap()).unwrap());
        let left = run_json(&format!("check --config {settings} --baseline {baseline} --format json tour.pcapng"));
        if known.is_disjoint(&identities(&left)) {
            offered.insert(format!("{what} are accepted"));
        }
    }
    for (file, what) in [
        ("messages.ndjson", "saved JSON encodes"),
        ("written.ndjson", "written JSON encodes"),
        ("vectors.ndjson", "saved vectors encode"),
        ("batch-vectors.ndjson", "saved vectors of batches encode"),
    ] {
        let hex: String = run(&format!("encode {file}")).split_whitespace().collect();
        let hash: Vec<String> = Sha256::digest(hex).iter().map(|byte| format!("{byte:02x}")).collect();
        offered.insert(format!("{what} to {}", hash.concat()));
    }
    Part::Files.assert_kept(&offered);
}

#[test]
fn keeps_the_types_of_values_and_the_paths_of_fields() {
    let mut offered = Items::new();
    let exchanges = run("export --table exchanges tour.pcapng");
    let exchange: Value = serde_json::from_str(exchanges.lines().next().unwrap()).unwrap();
    if exchange["request_body"].is_string() {
        offered.insert("the body in a row of exchanges is a str".to_owned());
    }
    // The key "key-36" in base64.
    let key = r#""value":"a2V5LTM2""#;
    if run(&format!("{TREE} tour.pcapng")).contains(key) {
        offered.insert(format!("a tree has {key}"));
    }
    for line in run(&format!("{FIELDS} tour.pcapng")).lines() {
        let field: Value = serde_json::from_str(line).unwrap();
        offered.insert(format!("message 280 has the field {} at {}", field["path"].as_str().unwrap(), field["offset"]));
    }
    for line in run("layout --all --format ndjson DescribeCluster").lines() {
        let vector: Value = serde_json::from_str(line).unwrap();
        offered.extend(vector.as_object().unwrap().keys().map(|key| format!("a vector has {key}")));
        offered.insert(format!("a vector has {}", vector["_instance"].as_str().unwrap()));
    }
    Part::Values.assert_kept(&offered);
}
