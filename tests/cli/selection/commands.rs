//! Compares each command that takes `-f` with the reference.

use std::collections::BTreeSet;
use std::process::Output;

use kafkascope_query::filter::{Field, Filter};
use kafkascope_testing::report;
use serde_json::Value as Json;

use super::values::{Row, Step};
use super::{TRANSACTIONS, Traffic, difference, drawing, reference};
use crate::{json_values, kafkascope};

/// Filters that mix requests and responses, in ways that are rarely drawn.
const WRITTEN: [&str; 5] = [
    "timeoutMs=30000 latency>35ms",
    "records.key=key-3 latency>1ms",
    "isolationLevel=1 records.offset<8",
    "offset=0",
    "size>500 not error",
];

/// A command with a filter.
struct Trial<'t> {
    traffic: &'t Traffic,
    filter: &'t Filter,
}

/// Says how the result of a command differs from the reference. There is one entry for each way to call it.
type Differences = Vec<Option<String>>;

impl Trial<'_> {
    fn run(&self, line: &str) -> Output {
        let words: Vec<&str> = line.split(' ').chain(["-f", &self.filter.text, &self.traffic.path]).collect();
        kafkascope(&words).output().unwrap()
    }

    fn text(&self, line: &str) -> String {
        let output = self.run(line);
        assert!(output.status.success(), "{line}: {}: {}", self.filter.text, output.stderr.escape_ascii());
        let notes = String::from_utf8(output.stderr).unwrap();
        assert!(!notes.contains("couldn't search"), "{line}: {}: {notes}", self.filter.text);
        String::from_utf8(output.stdout).unwrap()
    }

    fn json(&self, line: &str) -> Vec<Json> {
        json_values(self.text(line))
    }

    /// The numbers that lines start with, after a prefix.
    fn numbers(&self, line: &str, prefix: &str) -> Vec<u64> {
        let number = |line: &str| line.trim_start().strip_prefix(prefix)?.split([' ', '!', '\t']).next()?.parse().ok();
        self.text(line).lines().filter_map(number).collect()
    }

    fn values(&self, line: &str, pointer: &str) -> Vec<u64> {
        self.json(line).iter().map(|row| row.pointer(pointer).unwrap().as_u64().unwrap()).collect()
    }

    fn offsets(&self, line: &str) -> Vec<(u64, Option<i64>)> {
        self.json(line).iter().map(|row| (row["message"].as_u64().unwrap(), row["offset"].as_i64())).collect()
    }

    fn compare(&self, command: &str) -> Differences {
        let Self { traffic, filter } = self;
        let messages = traffic.selected_messages(filter);
        let are_messages = |found: Vec<u64>| difference(&messages, &found);
        let counts_messages = |found: Option<u64>| difference(&[messages.len() as u64], &[found.unwrap_or(0)]);
        let are_exchanges = |found: Vec<u64>| difference(&traffic.selected_exchanges(filter), &found);
        let are_records = |line| difference(&traffic.offsets_of_selected_records(filter), &self.offsets(line));
        match command {
            "list" => vec![
                are_messages(self.numbers("list -j 1", "")),
                are_messages(self.numbers("list -j 4 --fields index,acks", "")),
                difference(&messages[..messages.len().min(3)], &self.numbers("list -c 3", "")),
                are_exchanges(self.numbers("list --exchanges", "")),
                self.compare_folded(),
            ],
            "show" => vec![are_messages(self.numbers("show", "#"))],
            "export" => vec![
                are_messages(self.values("export", "/index")),
                are_messages(self.values("export --table messages", "/message")),
                are_exchanges(self.values("export --exchanges", "/request/index")),
                are_records("export --table records"),
                self.compare_batches(),
            ],
            "records" => vec![are_records("records --format ndjson")],
            "stats" => {
                let total = &self.json("stats --json")[0]["total"];
                let count = total["requests"].as_u64().zip(total["responses"].as_u64()).map(|(one, other)| one + other);
                vec![counts_messages(count), compare_partitions(traffic, filter), self.compare_counted_records()]
            }
            "check" => vec![counts_messages(number_after(&self.text("check"), "filter selects "))],
            "describe" => {
                vec![counts_messages(number_after(&self.text("describe"), "filter selects ")), self.compare_clients()]
            }
            "diff" => {
                let output = self.run(&format!("diff --json {}", traffic.path));
                vec![counts_messages(
                    json_values(&output.stdout).first().and_then(|diff| diff["after"]["messages"].as_u64()),
                )]
            }
            "slice" => vec![self.compare_slice()],
            "packets" => vec![self.compare_packets()],
            #[cfg(unix)]
            "live" => vec![are_messages(self.live("--list")), are_exchanges(self.live("--exchanges"))],
            #[cfg(unix)]
            "proxy" => vec![self.compare_proxy()],
            #[cfg(unix)]
            "open" => vec![self.compare_screen()],
            #[cfg(not(unix))]
            "live" | "proxy" | "open" => Vec::new(),
            _ => panic!("say what the command '{command}' selects"),
        }
    }

    fn compare_folded(&self) -> Option<String> {
        let rows = self.json("list --fold --json");
        let counts = rows.iter().filter(|row| row["kind"] == "exchange").map(|row| row["count"].as_u64().unwrap());
        difference(&[self.traffic.selected_exchanges(self.filter).len() as u64], &[counts.sum()])
    }

    /// A batch is selected if one of its records is.
    fn compare_batches(&self) -> Option<String> {
        // Here, these names mean the columns of a batch, which the reference doesn't have. The laws of columns try them.
        if self.filter.conditions.iter().any(|condition| matches!(condition.field, Field::Size | Field::Records)) {
            return None;
        }
        let records = self.traffic.selected_records(self.filter);
        let batches: BTreeSet<_> =
            records.iter().map(|(message, record)| (message.index, &record.place[..3])).collect();
        let expected: Vec<u64> = batches.into_iter().map(|(message, _)| message).collect();
        difference(&expected, &self.values("export --table batches", "/message"))
    }

    fn compare_counted_records(&self) -> Option<String> {
        let records = self.traffic.selected_records(self.filter).into_iter().filter(|(_, record)| !record.is_control);
        let expected: Vec<u64> = records.map(|(message, _)| message.index).collect();
        let table = self.json("stats --by index,records.size --json").remove(0);
        let repeated = |row: &Json| vec![row["index"].as_u64().unwrap(); row["records"].as_u64().unwrap() as usize];
        let mut found: Vec<u64> = table.as_array().unwrap().iter().flat_map(repeated).collect();
        found.sort_unstable();
        difference(&expected, &found)
    }

    fn compare_clients(&self) -> Option<String> {
        let selected = self.traffic.selected_messages(self.filter);
        let messages = self.traffic.messages().into_iter().filter(|(_, message)| selected.contains(&message.index));
        let entries = messages.flat_map(|(_, message)| &message.entries);
        let ids = entries.filter(|entry| entry.name.is(&Field::ClientId));
        let expected: BTreeSet<&str> = ids.filter_map(|entry| entry.value.as_str()).collect();
        let description = self.json("describe --json").remove(0);
        let clients = description["clients"].as_array().unwrap();
        let found: BTreeSet<&str> = clients.iter().map(|client| client["client_id"].as_str().unwrap()).collect();
        difference(&Vec::from_iter(expected), &Vec::from_iter(found))
    }

    fn compare_slice(&self) -> Option<String> {
        let report = String::from_utf8(self.run("slice").stderr).unwrap();
        let selected = number_after(&report, "saved ").unwrap_or(0) - number_after(&report, "including ").unwrap_or(0);
        difference(&[self.traffic.listed_halves(self.filter).len() as u64], &[selected])
    }

    /// It prints the packets of whole connections.
    fn compare_packets(&self) -> Option<String> {
        let (all, listed) = (self.traffic.messages(), self.traffic.listed_halves(self.filter));
        let connections = |numbers: &[u64]| -> Vec<u64> {
            let messages = all.iter().filter(|(_, message)| numbers.contains(&message.index));
            Vec::from_iter(messages.map(|(_, message)| message.connection).collect::<BTreeSet<_>>())
        };
        let packets = self.json("packets --format ndjson");
        let printed = packets.iter().flat_map(|packet| packet["messages"].as_array().unwrap());
        let printed: Vec<u64> = printed.map(|number| number.as_u64().unwrap()).collect();
        difference(&connections(&listed), &connections(&printed))
    }

    #[cfg(unix)]
    fn live(&self, option: &str) -> Vec<u64> {
        let text = String::from_utf8(live(&self.traffic.path, &[option, "-f", &self.filter.text]).stdout).unwrap();
        let mut numbers: Vec<u64> =
            text.lines().filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect();
        // Live exchanges are printed as they end.
        numbers.sort_unstable();
        numbers
    }

    /// Times and numbers differ from those in the capture, so the reference reads what the proxy has saved.
    #[cfg(unix)]
    fn compare_proxy(&self) -> Option<String> {
        let captured: Vec<_> = kafkascope::Capture::open(&self.traffic.path).unwrap().map(Result::unwrap).collect();
        let mut messages = Vec::new();
        // The proxy rewrites the addresses in the responses of some other APIs.
        for response in captured.iter().filter(|message| matches!(message.decoded.api(), Some("Produce" | "Fetch"))) {
            let Some(request) = response.request else { continue };
            messages.extend([&captured[request as usize - 1], response].map(|message| message.decoded.clone()));
        }
        let folder = tempfile::tempdir().unwrap();
        let saved = folder.path().join("proxy.pcapng");
        let printed = crate::proxy::replay(&messages, &["-f", &self.filter.text, "-w", saved.to_str().unwrap()]);
        let printed: Vec<u64> = printed.iter().map(|message| message["index"].as_u64().unwrap()).collect();
        difference(&Traffic::read(saved.to_str().unwrap()).selected_messages(self.filter), &printed)
    }

    /// The header says how many messages are listed.
    #[cfg(unix)]
    fn compare_screen(&self) -> Option<String> {
        let quoted = self.filter.text.replace('\'', r"'\''");
        let line = format!("kafkascope open -f '{quoted}' {}", self.traffic.path);
        let name = format!("selection-{}", fastrand::u32(..));
        let terminal = crate::tui::Terminal::start(&name, (200, 30), &line)?;
        let listed = self.traffic.listed_halves(self.filter).len();
        terminal.expect(&[&format!("/{listed} of {} ", self.traffic.messages().len())]);
        None
    }
}

/// `live --ssh` gets the capture from scripts, so it needs no privileges.
#[cfg(unix)]
pub(super) fn live(capture: &str, options: &[&str]) -> Output {
    let folder = tempfile::tempdir().unwrap();
    let script = |name: &str, text: &str| crate::live::script(&folder.path().join(name), text);
    script("ssh", r#"for command; do :; done; exec sh -c "$command""#);
    script("kafkascope-capture", r#"[ "$1" = --version ] || exit 69"#);
    script("tcpdump", r#"case $1 in --version | -d) exit;; esac; exec cat "$CAPTURE""#);
    let mut live = kafkascope(&[&["live", "--ssh", "here"], options].concat());
    live.env("PATH", format!("{}:{}", folder.path().display(), std::env::var("PATH").unwrap()));
    live.env("CAPTURE", kafkascope_testing::project_path(capture)).assert().success().get_output().clone()
}

fn number_after(text: &str, words: &str) -> Option<u64> {
    text.split_once(words)?.1.split(' ').next()?.parse().ok()
}

/// Compares the rows of `stats` for the partitions of each message. One with records is selected if one of these is.
pub(super) fn compare_partitions(traffic: &Traffic, filter: &Filter) -> Option<String> {
    let mut expected = BTreeSet::new();
    for (exchange, message) in traffic.messages() {
        let selects = reference::row_selector(filter, exchange, message);
        for partition in &message.partitions {
            let records = message.records.iter().filter(|record| record.place.starts_with(&partition.place));
            let mut rows: Vec<Row> = records.cloned().collect();
            // The error is counted for the partition in the response.
            for row in &mut rows {
                row.own.retain(|entry| !entry.name.is(&Field::Error));
            }
            if rows.is_empty() {
                rows.push(partition.clone());
            }
            if let [Step::Topic(topic), Step::Partition(number)] = &partition.place[..]
                && rows.iter().any(&selects)
            {
                expected.insert((message.index, topic.clone(), *number));
            }
        }
    }
    let table = Trial { traffic, filter }.json("stats --by index,topic,partition --json").remove(0);
    let row =
        |row: &Json| Some((row["index"].as_u64()?, row["topic"].as_str()?.to_owned(), row["partition"].as_i64()?));
    let found: BTreeSet<_> = table.as_array().unwrap().iter().filter_map(row).collect();
    difference(&Vec::from_iter(expected), &Vec::from_iter(found))
}

fn compare_commands(traffic: &Traffic, filters: &[Filter]) {
    let mut declaration = kafkascope::cli::declaration();
    declaration.build();
    let takes_filter = |command: &&clap::Command| {
        command.get_arguments().any(|option| option.get_long() == Some("filter") && !option.is_hide_set())
    };
    let commands: Vec<&str> = declaration.get_subcommands().filter(takes_filter).map(clap::Command::get_name).collect();
    assert!(commands.contains(&"list"), "{commands:?}");
    let mut problems = Vec::new();
    for filter in filters {
        for command in &commands {
            for (way, difference) in (1..).zip(Trial { traffic, filter }.compare(command)) {
                problems
                    .extend(difference.map(|difference| format!("{command} ({way}): {}: {difference}", filter.text)));
            }
        }
    }
    report(&problems);
}

#[test]
fn every_command_agrees_with_the_reference_on_drawn_filters() {
    let traffic = Traffic::read(TRANSACTIONS);
    compare_commands(&traffic, &traffic.draw_filters(8));
}

#[test]
fn every_command_agrees_with_the_reference_on_written_filters() {
    compare_commands(&Traffic::read(TRANSACTIONS), &WRITTEN.map(drawing::parse));
}

#[test]
fn every_command_agrees_with_the_reference_on_refused_records() {
    let errors = Traffic::read("captures/44-java-errors-part.pcap");
    compare_commands(&errors, &["Produce error", "records.key=k not error"].map(drawing::parse));
}

#[test]
fn every_command_finds_an_offset_within_a_compressed_legacy_message() {
    compare_commands(&Traffic::read("captures/39-java-0.9.0.1-gzip.pcap"), &[drawing::parse("offset=16")]);
}
