//! Draws histories of topics, and compares what the commands say about their traffic with what has happened.
//!
//! `KAFKASCOPE_SEED` selects other histories. The files of one that fails are kept.

mod history;
mod traffic;

use std::collections::BTreeSet;
use std::fs;
use std::process::Output;

use fastrand::Rng;
use kafkascope_testing::{report, seeded, thoroughness};
use serde_json::{Value, json};
use tempfile::TempDir;

use self::history::{Action, CLUSTERS, History, Key, NAMES, Naming, Topic};
use crate::topic_laws::{Input, PARTIAL};
use crate::{elements, json_lines};

const HISTORIES: usize = 8;

type Property = fn(&History) -> bool;

/// What the histories must have between them.
const CASES: [(&str, Property); 9] = [
    ("two clusters", |history| history.clusters == 2),
    ("a late name", |history| has_naming(history, Naming::Late)),
    ("an id without a name", |history| has_naming(history, Naming::Never(Key::Id))),
    ("a name without an id", |history| has_naming(history, Naming::Never(Key::Name))),
    ("a given name beside unused ids", |history| has_naming(history, Naming::Given) && history.has_unused_ids),
    ("two given ids for one name", |history| {
        let given = history.topics.iter().filter(|topic| topic.naming == Naming::Given);
        given.count() > NAMES.len()
    }),
    ("a deletion that only Metadata shows", |history| {
        let deletions = history.events.iter().filter(|event| matches!(event.action, Action::Delete));
        deletions.count() < history.topics.iter().filter(|topic| topic.is_deleted).count()
    }),
    ("ids in the order old, new, old", |history| {
        has_action(history, |action| matches!(action, Action::LaggingMetadata { is_first_mention: false, .. }))
    }),
    ("ids in the order new, old, new", |history| {
        has_action(history, |action| matches!(action, Action::LaggingMetadata { is_first_mention: true, .. }))
    }),
];

fn has_naming(history: &History, naming: Naming) -> bool {
    history.topics.iter().any(|topic| topic.naming == naming)
}

fn has_action(history: &History, is_wanted: fn(&Action) -> bool) -> bool {
    history.events.iter().any(|event| is_wanted(&event.action))
}

#[test]
fn every_command_gives_each_topic_its_own_records() {
    let mut random = seeded();
    let mut histories: Vec<History> =
        (0..HISTORIES * thoroughness() as usize).map(|_| History::draw(&mut random)).collect();
    for (case, has_case) in CASES {
        if !histories.iter().any(has_case) {
            let found = (0..1000).map(|_| History::draw(&mut random)).find(has_case);
            histories.push(found.unwrap_or_else(|| panic!("no history has {case}")));
        }
    }
    let problems: Vec<String> = histories.iter().flat_map(|history| Trial::new(history).run(&mut random)).collect();
    report(&problems);
}

/// The commands on one history.
struct Trial<'h> {
    history: &'h History,
    /// It has the capture and the listings.
    folder: TempDir,
    /// `--topics` for each listing.
    options: Vec<String>,
    problems: Vec<String>,
}

/// A record in a Produce request or a Fetch response.
struct Record {
    topic: usize,
    value: String,
    action: &'static str,
    key: Key,
}

const STATS: [&str; 5] = ["stats", "--by", "topic", "--format", "json"];
const DESCRIBE: [&str; 3] = ["describe", "--format", "json"];

impl<'h> Trial<'h> {
    fn new(history: &'h History) -> Self {
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        fs::write(folder.path().join("capture"), traffic::capture(history)).unwrap();
        let mut options = Vec::new();
        for (number, listing) in history.listings.iter().enumerate() {
            fs::write(folder.path().join(format!("listing-{number}")), listing).unwrap();
            options.push(format!("--topics=listing-{number}"));
        }
        Self { history, folder, options, problems: Vec::new() }
    }

    /// Returns the problems.
    fn run(mut self, random: &mut Rng) -> Vec<String> {
        let topics = &self.history.topics;
        self.check_stats(&[], &|_| true);
        self.check_description();
        self.check_table();

        let name = random.choice(NAMES).unwrap();
        let has_name = |topic: &Topic| topic.label() == name;
        // A bare word also selects a topic.
        let field = if random.bool() { "topic=" } else { "" };
        self.check_filter(&format!("{field}{name}"), &has_name);
        let with_id: Vec<&Topic> = topics.iter().filter(|topic| topic.naming != Naming::Never(Key::Name)).collect();
        if let Some(Topic { id, .. }) = random.choice(with_id) {
            self.check_filter(&format!("topic=\"{id}\""), &|topic| topic.id == *id);
            self.check_filter(&format!("topic in {{{name}, \"{id}\"}}"), &|topic| has_name(topic) || topic.id == *id);
        }

        if self.problems.is_empty() {
            return Vec::new();
        }
        let folder = self.folder.keep();
        fs::write(folder.join("history"), format!("{:#?}", self.history)).unwrap();
        self.problems.iter().map(|problem| format!("{}: {problem}", folder.display())).collect()
    }

    fn check_filter(&mut self, filter: &str, is_selected: &dyn Fn(&Topic) -> bool) {
        self.check_stats(&["-f", filter], is_selected);

        let selected = self.records().into_iter().filter(|record| is_selected(&self.history.topics[record.topic]));
        let mut expected: Vec<String> = selected.map(|record| record.value).collect();
        expected.sort();
        let list = |input| {
            let output = self.output(&["records", "--format", "value", "-f", filter], input);
            let mut values: Vec<String> = str::from_utf8(&output.stdout).unwrap().lines().map(str::to_owned).collect();
            values.sort();
            (values, output.status.code() == Some(PARTIAL))
        };
        let (from_file, is_file_partial) = list(Input::File);
        let (from_pipe, is_pipe_partial) = list(Input::Pipe);
        if from_file != expected || is_file_partial {
            self.problems.push(format!("records -f '{filter}': {}", difference(&from_file, &expected)));
        }
        let has_others = from_pipe.iter().any(|value| !expected.contains(value));
        if has_others || (from_pipe != expected && !is_pipe_partial) {
            self.problems.push(format!("records -f '{filter}' from a pipe: {}", difference(&from_pipe, &expected)));
        }
    }

    fn check_stats(&mut self, options: &[&str], is_selected: &dyn Fn(&Topic) -> bool) {
        let arguments = [&STATS, options].concat();
        let table = self.report(&arguments, "");
        let has_records = |row: &&Value| ["records_produced", "records_fetched"].iter().any(|key| count(&row[key]) > 0);
        let rows: Vec<Value> = elements(&table).filter(has_records).cloned().collect();
        let topics = self.history.topics.iter().filter(|topic| is_selected(topic));
        let mut expected = Vec::new();
        for topic in topics {
            let mut row = json!({ "records_produced": topic.produced, "records_fetched": topic.fetched });
            if let Some(id) = self.shown_id(topic) {
                row["topic_id"] = id;
            }
            expected.push((topic, row));
        }
        self.compare(&arguments, &rows, "records_produced", expected);
    }

    fn check_description(&mut self) {
        let topics = self.report(&DESCRIBE, "/flows/topics");
        let mut rows = Vec::new();
        for topic in elements(&topics) {
            let written = count(&topic["totals"]["written"]["offsets"]);
            let consumers = elements(&topic["consumers"]);
            let fetched: u64 = consumers.map(|consumer| count(&consumer["totals"]["fetched"]["offsets"])).sum();
            if written + fetched > 0 {
                let mut row = json!({ "written": written, "fetched": fetched });
                for key in ["topic", "cluster", "deleted", "partition_count"] {
                    row[key] = topic[key].clone();
                }
                rows.push(row);
            }
        }
        let expected = self.history.topics.iter().map(|topic| {
            let mut row = json!({ "written": topic.produced, "fetched": topic.fetched });
            if topic.stated_id().is_some() && !topic.is_deleted {
                row["partition_count"] = topic.partitions.into();
            }
            (topic, row)
        });
        self.compare(&DESCRIBE, &rows, "written", expected.collect());
    }

    /// Compares the rows of a report with the figures that are expected for each topic. The figure `produced` tells which
    /// topic a row is about.
    fn compare(&mut self, arguments: &[&str], rows: &[Value], produced: &str, expected: Vec<(&Topic, Value)>) {
        let command = arguments.join(" ");
        if rows.len() != expected.len() {
            self.problems.push(format!("{command}: {} rows with records for {} topics", rows.len(), expected.len()));
        }
        for (topic, mut figures) in expected {
            figures["topic"] = topic.label().into();
            figures["cluster"] = CLUSTERS[topic.cluster].into();
            // A deletion by name says nothing about an id without one.
            if !topic.is_deleted || topic.naming != Naming::Never(Key::Id) {
                figures["deleted"] = topic.is_deleted.into();
            }
            let Some(row) = rows.iter().find(|row| row[produced] == topic.produced) else {
                self.problems.push(format!("{command}: no row for {topic:?}"));
                continue;
            };
            for (key, value) in figures.as_object().unwrap() {
                if row[key] != *value {
                    self.problems.push(format!("{command}: {key} is {}, not {value}, for {topic:?}", row[key]));
                }
            }
        }
    }

    fn check_table(&mut self) {
        let rows = json_lines(self.output(&["export", "--table", "records"], Input::File).stdout);
        let records = self.records();
        if rows.len() != records.len() {
            self.problems.push(format!("export: {} rows for {} records", rows.len(), records.len()));
        }
        let mut problems = BTreeSet::new();
        for record in records {
            let topic = &self.history.topics[record.topic];
            let is_record = |row: &&Value| row["value"] == record.value && row["action"] == record.action;
            let Some(row) = rows.iter().find(is_record) else {
                problems.insert(format!("export: a record is missing, of {topic:?}"));
                continue;
            };
            if row["topic"] != topic.label() {
                problems.insert(format!("export: topic is {} for {topic:?}", row["topic"]));
            }
            // A row needn't wait for the id of a name.
            let may_lack_id = record.key == Key::Name && topic.naming != Naming::Early;
            let is_right = match row.get("topic_id") {
                None => false,
                Some(Value::Null) => may_lack_id,
                Some(id) => self.shown_id(topic).is_none_or(|shown| shown == *id),
            };
            if !is_right {
                problems.insert(format!("export: topic_id is {:?} for {topic:?}", row.get("topic_id")));
            }
        }
        self.problems.extend(problems);
    }

    /// The id that outputs must have for a topic. `None` if they may take an unused one from a listing, because nothing
    /// in the capture contradicts that.
    fn shown_id(&self, topic: &Topic) -> Option<Value> {
        match topic.naming {
            Naming::Never(Key::Name) if self.history.has_unused_ids => None,
            Naming::Never(Key::Name) => Some(Value::Null),
            _ => Some(topic.id.as_str().into()),
        }
    }

    fn records(&self) -> Vec<Record> {
        let mut records = Vec::new();
        for event in &self.history.events {
            let (action, key, batches) = match &event.action {
                Action::Produce { key, batch } => ("produced", *key, std::slice::from_ref(batch)),
                Action::Fetch { key, batches } => ("fetched", *key, batches.as_slice()),
                _ => continue,
            };
            for offset in batches.iter().cloned().flatten() {
                records.push(Record { topic: event.topic, value: traffic::value(event.topic, offset), action, key });
            }
        }
        records
    }

    /// Returns a part of a report on the file. That part must be the same from a pipe.
    fn report(&mut self, arguments: &[&str], pointer: &str) -> Value {
        let [from_file, from_pipe] = [Input::File, Input::Pipe].map(|input| {
            let output = self.output(arguments, input);
            assert!(output.status.success(), "{arguments:?} is partial");
            serde_json::from_slice::<Value>(&output.stdout).unwrap().pointer(pointer).unwrap().clone()
        });
        if from_pipe != from_file {
            self.problems.push(format!("{}: another report from a pipe", arguments.join(" ")));
        }
        from_file
    }

    fn output(&self, arguments: &[&str], input: Input) -> Output {
        let options = self.options.iter().map(String::as_str);
        input.run(self.folder.path(), &arguments.iter().copied().chain(options).collect::<Vec<_>>(), "a history")
    }
}

/// A figure that may be null.
fn count(figure: &Value) -> u64 {
    figure.as_u64().unwrap_or(0)
}

fn difference(found: &[String], expected: &[String]) -> String {
    let others = found.iter().filter(|value| !expected.contains(value)).count();
    format!("{} of {} records, and {others} of other topics", found.len() - others, expected.len())
}
