//! Each option of each command has an effect, or is refused with a reason.
//!
//! Commands and options come from the declaration of the command line. A new option fails these tests until `effects` says
//! what it does. An option that a command's help leaves out must be refused, or get a note.

mod effects;
mod endless;
mod terminal;

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use clap::Arg;
use kafkascope_testing::{project_path, report};
use tempfile::TempDir;

use self::effects::{Effect, Trial};
use crate::live::script;

/// Runs the command on this machine, and notes that it was asked for the host `broker7`.
const SSH: &str = r#"for command; do [ "$command" = broker7 ] && : > broker7.visited; done; exec sh -c "$command""#;

/// Files that trials name as `@NAME`, beside those of the project as `./PATH`.
struct Fixtures {
    folder: TempDir,
    /// Its port is in use, but not for listening.
    connection: TcpStream,
    /// Without it, the connection would be reset, and its port be free again.
    _listener: TcpListener,
}

impl Fixtures {
    fn new() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let connection = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let fixtures = Self { folder: tempfile::tempdir().unwrap(), connection, _listener: listener };
        for (name, contents) in effects::files() {
            fs::write(fixtures.path(name), contents).unwrap();
        }
        // `live --ssh` gets its packets from these, so it needs no privileges, and always sees the same traffic.
        script(fixtures.path("ssh").as_ref(), SSH);
        script(fixtures.path("kafkascope-capture").as_ref(), r#"[ "$1" = --version ] || exit 69"#);
        let tcpdump = r#"case $1 in --version | -d) exit;; esac; echo "$@" > tcpdump.arguments; exec cat "$CAPTURE""#;
        script(fixtures.path("tcpdump").as_ref(), tcpdump);
        fixtures
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Splits a line into words. `~` stands for a space in a word.
    fn words(&self, line: &str) -> Vec<String> {
        let word = |word: &str| match (word.strip_prefix('@'), word.strip_prefix("./")) {
            _ if word == effects::BROKER => crate::proxy_recording::broker().to_string(),
            (Some(name), _) => self.path(name),
            (_, Some(path)) => project_path(path).display().to_string(),
            _ => word.replace('~', " ").replace(effects::CLOSED, &self.connection.local_addr().unwrap().to_string()),
        };
        line.split_whitespace().map(word).collect()
    }

    fn search_path(&self) -> String {
        format!("{}:{}", self.folder.path().display(), std::env::var("PATH").unwrap())
    }
}

/// All that a command has left behind.
#[derive(Debug, Clone, PartialEq)]
struct Outcome {
    code: Option<i32>,
    stdout: Vec<u8>,
    stderr: String,
    files: BTreeMap<String, Vec<u8>>,
}

impl Outcome {
    fn has(&self, text: &str) -> bool {
        let files = self.files.iter().flat_map(|(name, contents)| [name.as_bytes(), contents]);
        let mut outputs = [&self.stdout[..], self.stderr.as_bytes()].into_iter().chain(files);
        outputs.any(|output| String::from_utf8_lossy(output).contains(text))
    }

    fn is_refused(&self) -> bool {
        self.code == Some(2)
    }

    /// A panic or a signal changes all results, so it would pass for any effect.
    fn has_crashed(&self) -> bool {
        !matches!(self.code, Some(0..=3)) || self.stderr.contains("panicked")
    }

    /// What it has printed and written. A note that an option was seen isn't an effect, and neither is an exit code.
    fn results(&self) -> (&[u8], &BTreeMap<String, Vec<u8>>) {
        (&self.stdout, &self.files)
    }
}

/// Runs one command, each time in an empty folder.
struct Runner {
    command: String,
    fixtures: Fixtures,
    outcomes: HashMap<(String, String, bool), Outcome>,
}

impl Runner {
    /// Fails if the program crashes.
    fn run(&mut self, trial: &Trial, options: &str) -> Result<Outcome, String> {
        let line = format!("{} {} {options} {}", self.command, trial.beside, effects::input(&self.command, trial));
        let key = (line, trial.capture.to_owned(), trial.is_on_terminal);
        if let Some(known) = self.outcomes.get(&key) {
            return Ok(known.clone());
        }
        let folder = tempfile::tempdir().unwrap();
        fs::copy(project_path("captures/44-kafkajs-tls13-chacha.keylog"), folder.path().join(effects::PROTECTED))
            .unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        command.args(self.fixtures.words(&key.0)).current_dir(&folder).env_remove("COLUMNS").env_remove("NO_COLOR");
        command.env("PATH", self.fixtures.search_path()).env("CAPTURE", self.fixtures.words(trial.capture).concat());
        let output = if trial.is_on_terminal { crate::pty::output(command, 60) } else { command.output().unwrap() };
        let outcome = Outcome {
            code: output.status.code(),
            stdout: output.stdout,
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
            files: files_in(folder.path()),
        };
        ensure(!outcome.has_crashed(), &format!("'{}' crashed with {}\n{}", key.0, output.status, outcome.stderr))?;
        self.outcomes.insert(key, outcome.clone());
        Ok(outcome)
    }

    /// Returns what is wrong, if the option doesn't have its effect.
    fn check(&mut self, option: &Arg, trial: &Trial) -> Result<(), String> {
        let name = typed(option);
        if let Effect::SeenBy(attempt) = trial.effect {
            attempt(&name);
            return Ok(());
        }
        let without = self.run(trial, "")?;
        if let Effect::EachValueDiffers = trial.effect {
            return self.check_values(option, trial);
        }
        let with = self.run(trial, &format!("{name} {}", trial.value))?;
        let holds = match trial.effect {
            Effect::Refused(reason) => return ensure(with.is_refused() && with.stderr.contains(reason), &with.stderr),
            Effect::IsRead(problem) => {
                return ensure(with.stderr.contains(problem) && !without.has(problem), &with.stderr);
            }
            Effect::Changes(_) => with.results() != without.results(),
            Effect::KeepsResults => {
                (with.code, with.results()) == (without.code, without.results()) && with.stderr == without.stderr
            }
            Effect::Exits(code) => with.code == Some(code) && without.code == Some(0),
            Effect::SameAs(other) => {
                with.results() != without.results() && with.results() == self.run(trial, other)?.results()
            }
            Effect::Shows(text) => with.has(text) && !without.has(text),
            Effect::Hides(text) => !with.has(text) && without.has(text),
            Effect::WritesJson => is_json(&with.stdout) && !is_json(&without.stdout),
            Effect::Quiets => with.stderr.is_empty() && !without.stderr.is_empty(),
            Effect::EachValueDiffers | Effect::SeenBy(_) => unreachable!(),
        };
        ensure(holds && !with.is_refused(), &format!("expected {}\n{}", trial.effect, with.stderr))
    }

    fn check_values(&mut self, option: &Arg, trial: &Trial) -> Result<(), String> {
        let mut seen: Vec<Outcome> = Vec::new();
        for value in option.get_possible_values().iter().filter(|value| !value.is_hide_set()) {
            let outcome = self.run(trial, &format!("{}={}", typed(option), value.get_name()))?;
            ensure(!outcome.is_refused(), &outcome.stderr)?;
            let is_new = seen.iter().all(|other| other.results() != outcome.results());
            ensure(is_new, &format!("{} does the same as another value", value.get_name()))?;
            seen.push(outcome);
        }
        ensure(seen.len() > 1, "it declares no values")
    }

    /// Tries an option that the help leaves out.
    fn check_hidden(&mut self, option: &Arg) -> Result<(), String> {
        let name = typed(option);
        let value = effects::harmless_value(&name).ok_or("say which value it takes")?;
        let trial = Trial::default();
        let without = self.run(&trial, "")?;
        let with = self.run(&trial, &format!("{name} {value}"))?;
        if with.is_refused() && !without.is_refused() {
            return ensure(with.stderr.contains(&name), &format!("the refusal doesn't name it: {}", with.stderr));
        }
        let is_same = (with.code, with.results()) == (without.code, without.results());
        ensure(is_same, "it has an effect, but isn't in the help")?;
        let is_noted = with.stderr.contains(&format!("{name} has no effect"));
        ensure(is_noted || effects::holds_anyway(&self.command, &name), "it is silently ignored")
    }
}

fn ensure(holds: bool, problem: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(problem.to_owned()) }
}

fn typed(option: &Arg) -> String {
    option.get_long().map_or_else(|| format!("-{}", option.get_short().unwrap()), |long| format!("--{long}"))
}

fn is_json(output: &[u8]) -> bool {
    let mut values = serde_json::Deserializer::from_slice(output).into_iter::<serde_json::Value>().peekable();
    values.peek().is_some() && values.all(|value| value.is_ok_and(|value| value.is_object() || value.is_array()))
}

fn files_in(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let file =
        |entry: fs::DirEntry| (entry.file_name().into_string().unwrap(), fs::read(entry.path()).unwrap_or_default());
    fs::read_dir(folder).unwrap().map(Result::unwrap).map(file).collect()
}

/// The commands without subcommands, by the words that name them, with their options.
fn commands() -> Vec<(String, Vec<Arg>)> {
    let described = crate::outputs::commands().into_iter().map(|(name, command)| {
        let options = command.get_arguments().filter(|option| !option.is_positional() && option.get_id() != "help");
        (name, options.cloned().collect())
    });
    described.collect()
}

fn problems_of(command: &str, options: &[Arg]) -> Vec<String> {
    let mut runner = Runner { command: command.to_owned(), fixtures: Fixtures::new(), outcomes: HashMap::new() };
    let mut check = |option: &Arg| {
        if option.is_hide_set() {
            return runner.check_hidden(option);
        }
        let trial = effects::on_pipe(command, &typed(option)).ok_or("say what its effect is")?;
        runner.check(option, &trial)
    };
    let problem = |option| check(option).err().map(|problem| format!("{command} {}: {problem}", typed(option)));
    options.iter().filter_map(problem).collect()
}

/// The commands that have tests of their own below, or in `terminal`.
const SEPARATE: [&str; 3] = ["open", "proxy", "schema fetch"];

/// Tries every other command, so that two tests share the work.
fn try_half(first: usize) {
    let commands = commands().into_iter().filter(|(name, _)| !SEPARATE.contains(&name.as_str()));
    report(
        &commands.skip(first).step_by(2).flat_map(|(name, options)| problems_of(&name, &options)).collect::<Vec<_>>(),
    );
}

#[test]
fn options_work_or_are_refused_in_one_half_of_the_commands() {
    try_half(0);
}

#[test]
fn options_work_or_are_refused_in_the_other_half_of_the_commands() {
    try_half(1);
}

/// These two need a server, so only their own options are tried. `proxy` hands all others to the code of `live`.
#[test]
fn options_of_commands_that_need_a_server_are_tried() {
    let commands = commands();
    let shown = |name: &str| {
        let (_, options) = commands.iter().find(|(command, _)| command == name).unwrap();
        options.iter().filter(|option| !option.is_hide_set()).cloned().collect::<Vec<_>>()
    };
    for (command, sibling) in [("proxy", "live"), ("schema fetch", "schema list")] {
        let shared = shown(sibling);
        let own: Vec<Arg> = shown(command).into_iter().filter(|option| !shared.contains(option)).collect();
        assert!(!own.is_empty(), "{command}");
        report(&problems_of(command, &own));
    }
}

#[test]
fn a_crash_is_no_effect() {
    let mut runner = Runner { command: "proxy".to_owned(), fixtures: Fixtures::new(), outcomes: HashMap::new() };
    // The proxy ends like its command, so it can stand in for a program that has panicked.
    let trial = Trial::default().beside("--listen 127.0.0.1:0").of("-- sh -c exit~101");
    assert!(runner.run(&trial, "").is_err_and(|problem| problem.contains("crashed with exit status: 101")));
    assert!(runner.run(&trial.of("-- true"), "").is_ok());
}

#[test]
fn selecting_works_in_every_mode_and_before_the_command() {
    let run = |line: String| {
        crate::stdout(&line.split_whitespace().chain(["-q", "captures/tour.pcapng"]).collect::<Vec<_>>())
    };
    for mode in ["list --exchanges", "list --fold", "list --events", "list --fields api --format csv", "stats --by api"]
    {
        let all = run(mode.to_owned());
        for option in ["-c 2", "-m 100-110", "-f Fetch", "--from +5s", "--to +1s"] {
            let selected = run(format!("{mode} {option}"));
            assert_ne!(selected, all, "{mode} {option}");
            assert_eq!(run(format!("{option} {mode}")), selected, "{option} {mode}");
        }
    }
}

#[test]
fn a_number_in_the_place_of_a_file_leads_to_the_option() {
    let error = crate::stderr_of_usage_error(&["show", "19", "captures/tour.pcapng"]);
    assert!(error.contains("cannot open 19") && error.contains("use: -m 19"), "{error}");
    assert!(!crate::stderr_of_usage_error(&["show", "19.pcap"]).contains("-m"));
}
