//! A topic's name means the same in every way of asking. The program is only compared with itself.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use kafkascope_protocol::dissect::{uuid_of, uuid_text};
use kafkascope_testing::{capture_path, project_path, random_trials, read, report};
use serde_json::Value;
use tempfile::TempDir;

use crate::kafkascope;

/// The laws are tried on this many topics of a capture: those with the most records.
const BUSIEST: usize = 3;
pub(crate) const PARTIAL: i32 = 3;

#[test]
fn the_laws_hold_for_inferred_names() {
    let captures = ["binary-values", "fetch-by-id", "unscaled-middle"].map(|name| Capture::new(&capture_path(name)));
    for capture in &captures {
        assert!(capture.busiest().any(|row| row["inferred_topic_id"].is_string()), "{}", capture.title);
    }
    check(&captures);
}

#[test]
fn the_laws_hold_for_late_names() {
    let captures = ["disk-full", "controller-middle", "lost"].map(|name| Capture::new(&capture_path(name)));
    for capture in &captures {
        assert!(capture.has_late_name(), "{}", capture.title);
    }
    check(&captures);
}

#[test]
fn the_laws_hold_for_topics_with_equal_names() {
    let captures = ["recreated", "two"].map(|name| Capture::new(&capture_path(name)));
    for capture in &captures {
        let names: Vec<&Value> = capture.busiest().map(|row| &row["topic"]).collect();
        assert_eq!(names[0], names[1], "{}", capture.title);
    }
    check(&captures);
}

#[test]
fn the_laws_hold_for_drawn_captures() {
    let captures: Vec<Capture> = random_trials(corpus(), 6).iter().map(|path| Capture::new(path)).collect();
    check(&captures);
}

/// All captures of the project.
pub(crate) fn corpus() -> Vec<PathBuf> {
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path());
    let folders = entries(project_path("tests/data")).chain([project_path("captures")]);
    let is_capture = |path: &PathBuf| {
        let name = path.to_str().unwrap().trim_end_matches(".gz");
        let is_own_file = path.symlink_metadata().unwrap().is_file();
        is_own_file && [".pcap", ".pcapng"].iter().any(|ending| name.ends_with(ending))
    };
    let mut paths: Vec<PathBuf> = folders.flat_map(entries).filter(is_capture).collect();
    paths.sort();
    paths
}

fn check(captures: &[Capture]) {
    let mut problems = Vec::new();
    for capture in captures {
        let mut names: Vec<&str> = capture.busiest().map(name_of).collect();
        names.dedup();
        for name in names {
            let broken = capture.laws_broken_by_filter(name);
            problems.extend(broken.iter().map(|law| format!("{}, {name}: it isn't true that {law}", capture.title)));
        }
        if !capture.ignores_another_cluster() {
            problems.push(format!("{}: another cluster's listing changes the figures", capture.title));
        }
    }
    report(&problems);
}

struct Capture {
    title: String,
    /// It has the uncompressed capture, and listings.
    folder: TempDir,
    /// The rows of `stats --by topic`, those with the most records first.
    rows: Vec<Value>,
}

#[derive(Clone, Copy)]
pub(crate) enum Input {
    File,
    Pipe,
}

impl Input {
    /// Runs the program on the file `capture` in a folder.
    pub(crate) fn run(self, folder: &Path, arguments: &[&str], title: &str) -> Output {
        let mut command = kafkascope(arguments);
        command.arg("-q").current_dir(folder);
        match self {
            Self::File => command.arg("capture"),
            Self::Pipe => command.arg("-").pipe_stdin(folder.join("capture")).unwrap(),
        };
        let output = command.output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        std::assert_matches!(output.status.code(), Some(0 | PARTIAL), "{title}, {arguments:?}: {errors}");
        output
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Figures {
    topic: String,
    produced: u64,
    fetched: u64,
}

impl Capture {
    fn new(path: &Path) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("capture"), read(path)).unwrap();
        let mut capture = Self { title: path.file_name().unwrap().display().to_string(), folder, rows: Vec::new() };
        capture.rows = capture.stats(&[], Input::File);
        capture.rows.sort_by_key(|row| std::cmp::Reverse(Figures::of(row).records()));
        capture
    }

    fn busiest(&self) -> impl Iterator<Item = &Value> {
        self.rows.iter().take(BUSIEST).filter(|row| Figures::of(row).records() > 0)
    }

    /// Whether a pipe starts to show one of the busiest topics by its id, and later by its name.
    fn has_late_name(&self) -> bool {
        let lines = self.run(&["list", "--fields", "topic"], Input::Pipe).stdout;
        let lines = String::from_utf8(lines).unwrap();
        self.busiest().any(|row| id_of(row).is_some_and(|id| lines.contains(id)) && lines.contains(name_of(row)))
    }

    fn laws_broken_by_filter(&self, name: &str) -> Vec<&'static str> {
        let filter = format!("topic={}", Value::from(name));
        let selected = self.figures(&["-f", &filter], Input::File);
        let list = |input| self.run(&["list", "--fields", "index", "-f", &filter], input);
        let piped_list = list(Input::Pipe);
        let laws = [
            ("a filter keeps the figures of its topic", total(&selected, name) == total(&figures(&self.rows), name)),
            ("a report is the same from a pipe", self.figures(&["-f", &filter], Input::Pipe) == selected),
            (
                "a list from a pipe is whole, or exits with 3",
                piped_list.stdout == list(Input::File).stdout || piped_list.status.code() == Some(PARTIAL),
            ),
            (
                "a topic with records has rows in `records`",
                !self.run(&["records", "-c", "1", "-f", &filter], Input::File).stdout.is_empty(),
            ),
        ];
        laws.into_iter().filter(|(_, holds)| !holds).map(|(law, _)| law).collect()
    }

    /// Whether a listing with other ids for the same names changes nothing, before or after the right one.
    fn ignores_another_cluster(&self) -> bool {
        let ids: BTreeMap<&str, &str> = self.rows.iter().filter_map(|row| Some((name_of(row), id_of(row)?))).collect();
        if ids.is_empty() {
            return true;
        }
        let (mut own, mut other) = (Vec::new(), Vec::new());
        for (name, id) in ids {
            let other_id = uuid_text(uuid_of(id.as_bytes()).unwrap().map(|byte| byte ^ 0x55));
            own.push(format!("Topic: {name}\tTopicId: {id}\n"));
            other.push(format!("Topic: {name}\tTopicId: {other_id}\n"));
        }
        fs::write(self.folder.path().join("own"), own.concat()).unwrap();
        fs::write(self.folder.path().join("other"), other.concat()).unwrap();
        let alone = self.figures(&["--topics", "own"], Input::File);
        let orders = [["--topics", "own", "--topics", "other"], ["--topics", "other", "--topics", "own"]];
        orders.iter().all(|options| self.figures(options, Input::File) == alone)
    }

    fn figures(&self, options: &[&str], input: Input) -> Vec<Figures> {
        figures(&self.stats(options, input))
    }

    fn stats(&self, options: &[&str], input: Input) -> Vec<Value> {
        let output = self.run(&[&["stats", "--by", "topic", "--format", "json"], options].concat(), input);
        let rows: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
        rows.into_iter().filter(|row| row["topic"].is_string()).collect()
    }

    fn run(&self, arguments: &[&str], input: Input) -> Output {
        input.run(self.folder.path(), arguments, &self.title)
    }
}

impl Figures {
    fn of(row: &Value) -> Self {
        let count = |key: &str| row[key].as_u64().unwrap_or(0);
        Self { topic: name_of(row).to_owned(), produced: count("records_produced"), fetched: count("records_fetched") }
    }

    fn records(&self) -> u64 {
        self.produced + self.fetched
    }
}

fn figures(rows: &[Value]) -> Vec<Figures> {
    let mut figures: Vec<Figures> = rows.iter().map(Figures::of).collect();
    figures.sort();
    figures
}

/// The sum over all topics with this name.
fn total(figures: &[Figures], name: &str) -> Figures {
    let named = || figures.iter().filter(|figures| figures.topic == name);
    Figures {
        topic: name.to_owned(),
        produced: named().map(|figures| figures.produced).sum(),
        fetched: named().map(|figures| figures.fetched).sum(),
    }
}

fn name_of(row: &Value) -> &str {
    row["topic"].as_str().unwrap()
}

/// The id of a row that also has a name.
fn id_of(row: &Value) -> Option<&str> {
    let id = row["topic_id"].as_str().or(row["inferred_topic_id"].as_str())?;
    if id == name_of(row) { None } else { Some(id) }
}
