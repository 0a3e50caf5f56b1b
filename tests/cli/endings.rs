//! Every command ends when its output fails, wherever that happens.
//!
//! The commands and their formats come from the declaration of the command line. Filters, jobs, the kind of failure and its
//! place are drawn. `tests/library/endings.rs` does the same for the pool's limits, which only large files reach.

use std::fmt::Write as _;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use fastrand::Rng;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::http_server::{Server, ok};
use kafkascope_testing::{report, seeded, thoroughness};
use nix::fcntl::OFlag;
use serde_json::json;
use tempfile::TempDir;

use crate::live::script;
use crate::outputs::commands;
use crate::{encoded, frame, outputs};

/// A command that is still running after this time hangs.
const PATIENCE: Duration = Duration::from_mins(1);
/// The exchanges in `long.pcapng`, and in `unnamed.pcapng`. The pool is full with 1,024 messages for each job.
const MANY_EXCHANGES: i32 = 6000;
const EXCHANGES: i32 = 200;
/// These print while they read, so their output can fail while the pool is full.
const STREAMING: [&str; 5] = ["list", "show", "export", "records", "list --exchanges"];
/// Requests that are sent before the first response. Wherever a batch ends, it then parts a request from its response.
const IN_FLIGHT: i32 = 3;
/// The unit of `ulimit -f`.
const BLOCK: u64 = 512;
/// What the system says about a write beyond that limit.
const NO_ROOM: &str = "File too large";

/// Each of these makes threads wait for each other in another way.
const FILTERS: [&str; 6] = [
    "records.key=k",
    "records.key=k response",
    "not records.value=none",
    "timeoutMs=30000 latency>=0ms",
    "broker_id=1 or Produce",
    "topic!=orders",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Failure {
    ClosedPipe,
    FullDisk,
    ClosedTerminal,
}

/// A command line, and what happens to its output.
#[derive(Debug)]
struct Trial {
    words: Vec<String>,
    failure: Failure,
    after_bytes: u64,
}

/// What the commands read.
struct Inputs {
    folder: TempDir,
    registry: Server,
}

impl Inputs {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let (request, response) = exchange();
        fs::write(folder.path().join("unnamed.pcapng"), pipelined(&request, &response, EXCHANGES)).unwrap();
        fs::write(folder.path().join("long.pcapng"), pipelined(&request, &response, MANY_EXCHANGES)).unwrap();
        let digits = request.iter().fold(String::new(), |mut digits, byte| {
            write!(digits, "{byte:02x}").unwrap();
            digits
        });
        fs::write(folder.path().join("requests.hex"), digits.repeat(20)).unwrap();
        let metadata = json!({ "api": "Metadata", "apiVersion": 1, "type": "request", "body": {} });
        fs::write(folder.path().join("requests.json"), format!("{metadata}\n").repeat(200)).unwrap();
        let metadata = |number: i32| frame(&[&[0, 3, 0, 1], &number.to_be_bytes(), b"\0\x04shop\0\0\0\0"]);
        fs::write(folder.path().join("requests.bin"), (0..50).flat_map(metadata).collect::<Vec<u8>>()).unwrap();

        script(&folder.path().join("ssh"), r#"for command; do :; done; exec sh -c "$command""#);
        script(&folder.path().join("kafkascope-capture"), r#"[ "$1" = --version ] || exit 69"#);
        script(&folder.path().join("tcpdump"), "case $1 in --version | -d) exit;; esac; exec cat unnamed.pcapng");
        let client =
            r"exec 3<>/dev/tcp/${KAFKA_BOOTSTRAP_SERVERS/://}; cat requests.bin >&3; head -c 1000 <&3 >/dev/null";
        script(&folder.path().join("client"), &format!("exec bash -c '{client}'"));
        let schemas = json!([{ "subject": "s", "version": 1, "id": 1, "schema": "\"int\"" }]);
        let registry =
            Server::start(move |target| ok(&if target.contains("offset=0") { schemas.clone() } else { json!([]) }));
        Self { folder, registry }
    }

    /// The arguments with which a command has something to print.
    fn of(&self, command: &str) -> String {
        match command {
            "live" => "--ssh here".to_owned(),
            "proxy" => format!("{} -o /dev/stdout -- client", crate::proxy_recording::broker()),
            "diff" => "unnamed.pcapng unnamed.pcapng".to_owned(),
            "explain" => "-r requests.hex".to_owned(),
            "encode" => "requests.json".to_owned(),
            "layout" => "Fetch".to_owned(),
            "schema show" => "FetchResponse".to_owned(),
            "schema diff" => "FetchResponse 4 17".to_owned(),
            "schema fetch" => self.registry.url.clone(),
            "completions" => "bash".to_owned(),
            "schema list" | "schema error" | "man" => String::new(),
            _ => "unnamed.pcapng".to_owned(),
        }
    }

    fn command(&self, program: &str) -> Command {
        let search_path = format!("{}:{}", self.folder.path().display(), std::env::var("PATH").unwrap());
        let mut command = Command::new(program);
        command.current_dir(&self.folder).env("PATH", search_path).env("TERM", "xterm").stdin(Stdio::null());
        command
    }
}

/// A Produce request and its response. The topic only has an id, so the program reads ahead for its name.
fn exchange() -> (Vec<u8>, Vec<u8>) {
    const ID: &str = "4rbUfcCNROmw08Di0zNvYw";
    let message = |side, body| encoded(&json!({ "api": "Produce", "apiVersion": 13, "type": side, "body": body }));
    let written = json!([{ "index": 0, "records": [{ "records": [{ "key": "k", "value": "v" }] }] }]);
    let request = json!({ "acks": 1, "timeoutMs": 30000, "topicData": [{ "topicId": ID, "partitionData": written }] });
    let response = json!({ "responses": [{ "topicId": ID, "partitionResponses": [{ "index": 0 }] }] });
    (message("request", request), message("response", response))
}

fn pipelined(request: &[u8], response: &[u8], exchanges: i32) -> Vec<u8> {
    let numbered =
        |frame: &[u8], at: usize, number: i32| [&frame[..at], &number.to_be_bytes(), &frame[at + 4..]].concat();
    let mut capture = Capture::new(&[]);
    for number in 0..exchanges + IN_FLIGHT {
        if number < exchanges {
            capture.push(Side::Request, &numbered(request, 8, number), &[]);
        }
        if number >= IN_FLIGHT {
            capture.push(Side::Response, &numbered(response, 4, number - IN_FLIGHT), &[]);
        }
    }
    capture.bytes
}

fn takes(command: &clap::Command, option: &str) -> bool {
    command.get_arguments().any(|argument| argument.get_long() == Some(option) && !argument.is_hide_set())
}

/// Draws filter, jobs and failure for the start of a command line.
fn draw(random: &mut Rng, start: &str, command: &clap::Command, input: &str) -> Trial {
    let mut words: Vec<String> = start.split(' ').map(str::to_owned).collect();
    if takes(command, "filter") && random.u8(..4) > 0 {
        words.extend(["-f", random.choice(FILTERS).unwrap()].map(str::to_owned));
    }
    if takes(command, "jobs") {
        words.extend(["-j", random.choice(["1", "2", "2", "3", "16"]).unwrap()].map(str::to_owned));
    }
    words.extend(input.split_whitespace().map(str::to_owned));
    if start == "open" {
        // It waits for keys after its first screen.
        return Trial { words, failure: Failure::ClosedTerminal, after_bytes: random.u64(..20) };
    }
    let failure = random.choice([Failure::ClosedPipe, Failure::FullDisk]).unwrap();
    let magnitude = random.u32(..=20);
    Trial { words, failure, after_bytes: random.u64(..1 << magnitude) }
}

impl Trial {
    /// Returns what went wrong.
    fn run(&self, inputs: &Inputs) -> Result<(), String> {
        let path = inputs.folder.path().join("output");
        let (status, errors) = self.until_end(inputs, &path)?;
        if errors.contains("panicked") || status.code().is_none_or(|code| code == 101) {
            return Err(format!("it crashed with {status}: {errors}"));
        }
        let is_reported = status.code() == Some(2) && errors.contains(NO_ROOM);
        if self.failure != Failure::FullDisk || is_reported {
            return Ok(());
        }
        // Otherwise the disk must have had room for everything.
        let complete = inputs.command(PROGRAM).args(&self.words).output().unwrap();
        let written = fs::metadata(path).unwrap().len();
        if written == self.room() && written < complete.stdout.len() as u64 {
            return Err(format!("it ended with {status}, although its output was cut: {errors}"));
        }
        Ok(())
    }

    /// The size at which the disk is full.
    fn room(&self) -> u64 {
        self.after_bytes / BLOCK * BLOCK
    }

    /// Returns how the command ended, and its standard error.
    fn until_end(&self, inputs: &Inputs, path: &Path) -> Result<(ExitStatus, String), String> {
        let mut command = inputs.command("sh");
        let mut start = r#"exec "$@""#.to_owned();
        let reader: Box<dyn Read + Send> = match self.failure {
            Failure::ClosedPipe => {
                let (ours, theirs) = io::pipe().unwrap();
                command.stdout(theirs);
                Box::new(ours)
            }
            Failure::FullDisk => {
                start = format!("trap '' XFSZ; ulimit -f {}; {start}", self.room() / BLOCK);
                command.stdout(File::create(path).unwrap());
                Box::new(io::empty())
            }
            Failure::ClosedTerminal => {
                let (ours, theirs) = terminal();
                command.stdin(theirs.try_clone().unwrap()).stdout(theirs);
                Box::new(ours)
            }
        };
        let mut child =
            command.args(["-c", &start, "sh", PROGRAM]).args(&self.words).stderr(Stdio::piped()).spawn().unwrap();
        drop(command);
        let mut stderr = child.stderr.take().unwrap();
        let errors = thread::spawn(move || io::read_to_string(&mut stderr).unwrap());
        let mut wanted = reader.take(self.after_bytes);
        thread::spawn(move || io::copy(&mut wanted, &mut io::sink()));
        let status = wait(&mut child).ok_or("it doesn't end")?;
        Ok((status, errors.join().unwrap()))
    }
}

const PROGRAM: &str = env!("CARGO_BIN_EXE_kafkascope");

/// Both ends of a terminal that no other program inherits, so that closing ours hangs up.
fn terminal() -> (nix::pty::PtyMaster, File) {
    let ours = nix::pty::posix_openpt(OFlag::O_RDWR | OFlag::O_NOCTTY | OFlag::O_CLOEXEC).unwrap();
    nix::pty::grantpt(&ours).unwrap();
    nix::pty::unlockpt(&ours).unwrap();
    let mut options = OpenOptions::new();
    options.read(true).write(true).custom_flags(OFlag::O_NOCTTY.bits());
    let theirs = options.open(nix::pty::ptsname_r(&ours).unwrap()).unwrap();
    (ours, theirs)
}

/// Kills a command that hangs, and returns `None` for it.
fn wait(child: &mut Child) -> Option<ExitStatus> {
    let start = Instant::now();
    while start.elapsed() < PATIENCE {
        if let Some(status) = child.try_wait().unwrap() {
            return Some(status);
        }
        thread::sleep(Duration::from_millis(2));
    }
    child.kill().unwrap();
    child.wait().unwrap();
    None
}

/// Fails at the first problem, because each hang takes long.
fn try_all(inputs: &Inputs, lines: &[(String, clap::Command, String)]) {
    let mut random = seeded();
    for (start, command, input) in lines.iter().cycle().take(lines.len() * thoroughness() as usize) {
        let trial = draw(&mut random, start, command, input);
        trial.run(inputs).unwrap_or_else(|problem| panic!("{trial:?}: {problem}"));
    }
}

#[test]
fn every_command_ends_when_its_output_fails() {
    let (inputs, mut lines) = (Inputs::new(), Vec::new());
    for (name, command) in commands() {
        let input = inputs.of(&name);
        let mut starts = vec![name.clone(); 3];
        if input == "unnamed.pcapng" && name != "open" {
            starts.extend(outputs::of_command(&command));
        }
        if name == "show" {
            starts.push("show --packet 1-".to_owned());
        }
        lines.extend(starts.into_iter().map(|start| (start, command.clone(), input.clone())));
    }
    try_all(&inputs, &lines);
}

#[test]
fn commands_end_when_their_output_fails_while_the_pool_is_full() {
    let commands = commands();
    let line = |start: &str| {
        let (_, command) = commands.iter().find(|(name, _)| start.starts_with(name)).unwrap();
        (start.to_owned(), command.clone(), "long.pcapng".to_owned())
    };
    try_all(&Inputs::new(), &STREAMING.repeat(8).into_iter().map(line).collect::<Vec<_>>());
}

/// A command that is refused, or prints nothing, would pass the test above. This one also fails for a new command until
/// [`Inputs::of`] has its arguments.
#[test]
fn every_command_says_that_the_disk_is_full() {
    let inputs = Inputs::new();
    let problem = |(name, _): (String, _)| {
        let words = format!("{name} {}", inputs.of(&name)).split_whitespace().map(str::to_owned).collect();
        let trial = Trial { words, failure: Failure::FullDisk, after_bytes: 0 };
        match trial.until_end(&inputs, &inputs.folder.path().join("output")) {
            Ok((status, errors)) if status.code() == Some(2) && errors.contains(NO_ROOM) => None,
            outcome => Some(format!("{name}: {outcome:?}")),
        }
    };
    report(&commands().into_iter().filter(|(name, _)| name != "open").filter_map(problem).collect::<Vec<_>>());
}
