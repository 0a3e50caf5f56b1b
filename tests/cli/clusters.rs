//! Several clusters in one capture, and several addresses of one broker. `tests/data/clusters` says what is true.

use kafkascope_testing::encapsulation::{ip_packets, pcap};
use kafkascope_testing::{capture_path, project_path, read};
use serde_json::{Value, json};

use crate::kafkascope;

const LARGE: &str = "c2hvcC1jbHVzdGVyLTAwMQ";
const SMALL: &str = "MkU3OEVBNTcwNTJENDM2Qk";

/// The result must be the same for a file and for a pipe, in which nothing can be read ahead.
fn run(name: &str, arguments: &[&str], path: &str, keys: &[&str]) -> Value {
    let file = project_path(&format!("tests/data/clusters/{name}.pcap.gz"));
    let [read, piped] = [file.to_str().unwrap(), "-"].map(|input| {
        let mut command = kafkascope(&[arguments, &["-q", "--format", "json", input]].concat());
        let all: Value = serde_json::from_slice(&command.pipe_stdin(&file).unwrap().output().unwrap().stdout).unwrap();
        let rows = all.pointer(path).unwrap().as_array().unwrap().iter();
        let mut rows: Vec<Value> = rows.map(|row| keys.iter().map(|key| row[key].clone()).collect()).collect();
        rows.sort_by_key(Value::to_string);
        Value::from(rows)
    });
    assert_eq!(read, piped);
    read
}

#[test]
fn each_cluster_has_its_own_brokers_topics_and_groups() {
    let topics = run("two", &["stats", "--by", "topic"], "", &["cluster", "records_produced", "records_fetched"]);
    assert_eq!(topics, json!([[SMALL, 80, 80], [LARGE, 120, 120]]));
    let groups = run("two", &["stats", "--by", "group"], "", &["cluster", "members", "lag"]);
    assert_eq!(groups, json!([[SMALL, 1, 0], [LARGE, 1, 0]]));
    let brokers = run("two", &["describe"], "/cluster/brokers", &["cluster", "id", "leads"]);
    assert_eq!(brokers, json!([[SMALL, 1, 3], [LARGE, 1, 1], [LARGE, 2, 1], [LARGE, 3, 1]]));
}

#[test]
fn rows_with_equal_names_say_which_cluster_they_are_in() {
    // The long client ids leave no room for optional columns. Only the target, 10.90.0.2, states its cluster id.
    let file = project_path("tests/data/clusters/mirror-middle.pcap.gz");
    let text = crate::stdout(&["describe", "-q", "--topic", "heartbeats", file.to_str().unwrap()]);
    for name in ["heartbeats", "heartbeats[0]"] {
        let rows = text.lines().filter(|line| line.split_whitespace().next() == Some(name));
        let mut found: Vec<_> = rows
            .map(|row| (row.split_whitespace().nth(1).unwrap().starts_with("Cluster2"), row.contains("consumer")))
            .collect();
        found.sort_unstable();
        // MirrorMaker only reads the topic of the source.
        assert_eq!(found, [(false, true), (true, false)], "{text}");
    }
    // The values of heartbeats only start like a schema id.
    let doubted = text.matches("schema id?").count() + text.matches("probably with a schema id").count();
    assert_eq!(text.matches("schema id").count(), doubted, "{text}");
}

#[test]
fn filters_select_a_cluster_from_its_first_message_on() {
    let file = project_path("tests/data/clusters/two.pcap.gz");
    let list = |filter: &str| crate::stdout(&["list", "-q", "-f", filter, file.to_str().unwrap()]);
    assert!(list("broker=10.90.0.21").contains("ApiVersions"));
    assert_eq!(list(&format!("cluster={SMALL}")), list("broker=10.90.0.21"));
    assert_eq!(list(&format!("cluster={LARGE}")), list("not broker=10.90.0.21"));
}

#[test]
fn services_and_node_ports_are_no_further_brokers() {
    let addresses = |n| [format!("10.90.0.1{n}:9092"), format!("192.168.90.1:3109{n}"), format!("10.96.0.1{n}:9092")];
    let brokers = run("kubernetes", &["describe"], "/cluster/brokers", &["id", "addresses"]);
    assert_eq!(brokers, json!([1, 2, 3].map(|id| (id, addresses(id)))));
    let others = run("kubernetes", &["describe"], "/cluster/other_servers", &["addresses"]);
    assert_eq!(others, json!([[["10.96.0.10:9092"]], [["192.168.90.1:31090"]]]));
}

#[test]
fn a_filter_for_second_legs_is_no_all_clear() {
    let file = project_path("tests/data/clusters/load-balancer.pcap.gz");
    for command in ["check", "stats"] {
        let text = crate::stdout(&[command, "-q", "-f", "broker=10.90.0.12", file.to_str().unwrap()]);
        assert!(text.contains("only copies that a proxy has forwarded") && !text.contains("no rule matched"), "{text}");
    }
}

#[test]
fn one_cluster_id_in_the_middle_goes_only_to_its_own_servers() {
    for (name, expected) in [
        ("kubernetes", vec![]),
        ("controller", vec![]),
        ("mirror", vec!["10.90.0.1:9092"]),
        ("relay", vec!["10.82.0.11:9092"]),
    ] {
        let file = project_path(&format!("tests/data/clusters/{name}-middle.pcap.gz"));
        let text =
            crate::stdout(&["stats", "-q", "--by", "broker,cluster", "--format", "json", file.to_str().unwrap()]);
        let rows: Vec<Value> = serde_json::from_str(&text).unwrap();
        let unknown: Vec<_> = rows.iter().filter(|row| row["cluster"].is_null()).map(|row| &row["broker"]).collect();
        assert!(rows.len() > 1);
        assert_eq!(unknown, expected, "{name}");
    }
}

/// Runs a command on slices of the load balancer's capture, in which 120 records are written, fetched and committed.
fn on_parts(filters: [&str; 2], command: &[&str]) -> Value {
    let (folder, whole) = (tempfile::tempdir().unwrap(), project_path("tests/data/clusters/load-balancer.pcap.gz"));
    for (name, filter) in ["a.pcapng", "b.pcapng"].into_iter().zip(filters) {
        kafkascope(&["slice", "-f", filter, "-o"]).arg(folder.path().join(name)).arg(&whole).assert().success();
    }
    serde_json::from_str(&crate::stdout(
        &[command, &["-q", "--format", "json", folder.path().to_str().unwrap()]].concat(),
    ))
    .unwrap()
}

#[test]
fn fetches_after_the_end_of_their_file_are_not_skipped() {
    let all = on_parts(["broker=:19091 time<+9s", "broker=:19093"], &["describe"]);
    let readers = all["partitions"].as_array().unwrap().iter().flat_map(|it| it["readers"].as_array().unwrap());
    assert_eq!(readers.filter_map(|it| it["skipped"].as_u64()).collect::<Vec<_>>(), [0]);
}

#[test]
fn a_commit_in_a_shorter_file_gives_no_lag() {
    let lag = |commits| on_parts(["broker=:19091", commits], &["stats", "--by", "group"])[0]["lag"].as_u64();
    assert_eq!([lag("connection=7"), lag("connection=7 time<+11s")], [Some(0), None]);
}

/// Three brokers share the address. Refusals of Produce name the first two as leaders.
#[test]
fn responses_alone_show_the_brokers_that_they_name() {
    let mut packets = ip_packets(&read(&capture_path("one-lb")));
    packets.retain(|(_, ip)| ip.get(20..22) == Some(&9092_u16.to_be_bytes()));
    let mut describe = kafkascope(&["describe", "-q", "--format", "json", "-"]);
    let output = describe.write_stdin(pcap(101, packets)).output().unwrap();
    let description: Value = serde_json::from_slice(&output.stdout).unwrap();
    let brokers = description["cluster"]["brokers"].as_array().unwrap().iter();
    let found: Value = brokers.map(|broker| json!([broker["id"], broker["addresses"]])).collect();
    assert_eq!(found, json!([[1, ["10.82.0.50:9092"]], [2, ["10.82.0.50:9092"]]]));
}
