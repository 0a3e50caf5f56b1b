//! `proxy -- COMMAND`, with shell scripts as commands. The tests connect in their place.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use crate::proxy_recording::mode;
use kafkascope::encode_request;
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use serde_json::json;
use tempfile::TempDir;

use super::broker::{Authority, Broker, answer_probe};
use super::{assert_closed, connect, metadata, pass, request, response};

/// Prints the proxy's address, and ends with the code that it reads.
const CLIENT: [&str; 4] = ["--", "sh", "-c", "echo $KAFKA_BOOTSTRAP_SERVERS; read code; exit $code"];

struct Run {
    child: Child,
    stdout: BufReader<ChildStdout>,
    temporary: TempDir,
}

impl Run {
    fn start(folder: &Path, arguments: &[&[&str]]) -> Self {
        let (mut command, temporary) = (Command::new(env!("CARGO_BIN_EXE_kafkascope")), tempfile::tempdir().unwrap());
        command.arg("proxy").args(arguments.concat()).current_dir(folder).env_clear().process_group(0);
        command.env("PATH", std::env::var_os("PATH").unwrap()).env("TMPDIR", temporary.path());
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        Self { stdout: BufReader::new(child.stdout.take().unwrap()), child, temporary }
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        assert!(self.stdout.read_line(&mut line).unwrap() > 0, "{}", self.stderr());
        line.trim_end().to_owned()
    }

    /// Connects to the address in the next line.
    fn connect(&mut self) -> TcpStream {
        connect(self.line().strip_prefix("127.0.0.1:").unwrap().parse().unwrap())
    }

    fn stderr(&mut self) -> String {
        let mut text = String::new();
        self.child.stderr.take().unwrap().read_to_string(&mut text).unwrap();
        text
    }

    fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.child.id().cast_signed()), signal).unwrap();
    }

    fn send(mut self, line: &str) -> Self {
        writeln!(self.child.stdin.as_mut().unwrap(), "{line}").unwrap();
        self
    }

    /// Checks that there is no further output and that no files remain. Returns standard error.
    fn end(mut self, code: i32) -> String {
        let (stderr, mut rest) = (self.stderr(), String::new());
        self.stdout.read_to_string(&mut rest).unwrap();
        assert_eq!((self.child.wait().unwrap().code(), rest.as_str()), (Some(code), ""), "{stderr}");
        assert_eq!(fs::read_dir(self.temporary.path()).unwrap().count(), 0);
        stderr
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

fn plain_broker() -> String {
    crate::proxy_recording::broker().to_string()
}

/// A broker with TLS, and a folder with its `ca.pem`.
fn secure_broker() -> (Broker, TempDir) {
    let (authority, folder) = (Authority::new("Test CA"), tempfile::tempdir().unwrap());
    fs::write(folder.path().join("ca.pem"), authority.pem()).unwrap();
    (Broker::bootstrap(Some(authority.server("localhost", 4000, false))), folder)
}

#[test]
fn gives_the_command_a_private_copy_and_reports_on_it() {
    let (broker, folder) = secure_broker();
    let settings = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.ca.location=ca.pem\nsasl.password=sesame\n";
    fs::write(folder.path().join("a.conf"), settings).unwrap();
    let script = ["--", "sh", "-c", "echo $4; echo $2; read code; exit $code", "sh"];
    let options = ["--command-config", "a.conf", "--bootstrap-server", &format!("localhost:{}", broker.port)];
    let mut run = Run::start(folder.path(), &[&script, &options]);
    let mut client = run.connect();
    let copy = run.line();
    let copy = Path::new(&copy);
    let address = client.peer_addr().unwrap();
    let expected = format!("{}\nbootstrap.servers={address}\n", settings.replace("SASL_SSL", "SASL_PLAINTEXT"));
    assert_eq!(fs::read_to_string(copy).unwrap(), expected);
    assert!(copy.ends_with("a.conf") && copy.starts_with(run.temporary.path()));
    assert_eq!((mode(copy), mode(copy.ancestors().nth(2).unwrap())), (0o600, 0o700));
    metadata(&mut client, &mut broker.accept(), &[(1, broker.port)]);
    drop(client);

    let report = run.send("7").end(7);
    assert!(report.contains("Examined 2 messages of 1 client") && !report.contains("sesame"), "{report}");
    assert_eq!(fs::read_to_string(folder.path().join("a.conf")).unwrap(), settings);
}

#[test]
fn redirects_frameworks_with_variables() {
    let (broker, folder) = secure_broker();
    let settings = format!(
        "spring.kafka.producer.bootstrap-servers=localhost:{}\nspring.kafka.security.protocol=SSL\n\
         spring.kafka.ssl.trust-store-location=file:ca.pem\n",
        broker.port
    );
    fs::write(folder.path().join("application.properties"), settings).unwrap();
    let script = "echo $SPRING_KAFKA_PRODUCER_BOOTSTRAP_SERVERS; echo $SPRING_KAFKA_SECURITY_PROTOCOL; read code";
    let mut run =
        Run::start(folder.path(), &[&["--client-config", "application.properties", "--", "sh", "-c", script]]);
    metadata(&mut run.connect(), &mut broker.accept(), &[]);
    assert_eq!(run.line(), "PLAINTEXT");
    run.send("").end(0);
}

#[test]
fn replaces_only_the_address_of_a_plain_broker() {
    let broker = plain_broker();
    let script = "echo $0 $1 ${KAFKA_SECURITY_PROTOCOL-unset} $(cat $KCAT_CONFIG)";
    let mut run =
        Run::start(Path::new("."), &[&[&broker, "--", "sh", "-c", script, &format!("--kafka={broker}"), "a:1"]]);
    let line = run.line();
    let address = line.rsplit('=').next().unwrap();
    assert!(address != broker && line == format!("--kafka={address} a:1 unset bootstrap.servers={address}"), "{line}");
    assert!(run.end(0).contains("no client has connected"));
}

#[test]
fn passes_signals_on_and_removes_the_copy() {
    let broker = plain_broker();
    for (signal, trap, code) in
        [(Signal::SIGTERM, "", 143), (Signal::SIGALRM, "", 142), (Signal::SIGUSR1, "trap 'exit 5' USR1;", 5)]
    {
        let script = format!("{trap} echo $KCAT_CONFIG; while :; do sleep 0.1; done");
        let mut run = Run::start(Path::new("."), &[&[&broker, "--", "sh", "-c", &script]]);
        assert!(Path::new(&run.line()).is_file());
        run.signal(signal);
        assert!(run.end(code).contains("No Kafka messages"));
    }
}

#[test]
fn hangup_removes_the_copy_unless_it_is_ignored_without_proc() {
    const HIDE_PROC: [&str; 6] = ["unshare", "-rm", "sh", "-c", r#"mount -t tmpfs none /proc && exec "$@""#, "sh"];
    let without_proc = || {
        let mut command = Command::new("env");
        if cfg!(target_os = "linux") {
            // The tests themselves may run under nohup.
            command.arg("--default-signal=HUP").args(HIDE_PROC);
        }
        command
    };
    let program = env!("CARGO_BIN_EXE_kafkascope");
    if !without_proc().args([program, "--version"]).output().unwrap().status.success() {
        return kafkascope_testing::skip("cannot run without /proc");
    }
    for (launcher, rest, code) in [("env", "exec sleep 120", 129), ("nohup", "kill -HUP $$", 0)] {
        let folder = tempfile::tempdir().unwrap();
        let script = format!("echo $KCAT_CONFIG; kill -HUP $PPID; {rest}");
        let arguments = [launcher, program, "proxy", &plain_broker(), "--", "sh", "-c", &script];
        let output =
            without_proc().args(arguments).env("TMPDIR", folder.path()).env("HOME", folder.path()).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        let copy = String::from_utf8(output.stdout).unwrap();
        assert!(copy.starts_with('/') && !Path::new(copy.trim_end()).exists(), "{copy}");
    }
}

#[test]
fn signals_for_the_group_arrive_once() {
    let script =
        "trap 'echo term' TERM; trap 'echo mark' USR1; trap 'exit 0' USR2; echo mark; while :; do sleep 0.01; done";
    let mut run = Run::start(Path::new("."), &[&[&plain_broker(), "--", "sh", "-c", script]]);
    assert_eq!(run.line(), "mark");
    for send in [kill::<Signal>, killpg, killpg, kill, killpg] {
        send(Pid::from_raw(run.child.id().cast_signed()), Signal::SIGTERM).unwrap();
        assert_eq!(run.line(), "term");
        run.signal(Signal::SIGUSR1);
        assert_eq!(run.line(), "mark");
    }
    run.signal(Signal::SIGUSR2);
    run.end(0);
}

#[test]
#[cfg(target_os = "linux")]
fn leaves_ctrl_c_to_the_terminal() {
    // In a session of its own, the command gets only what the proxy passes on.
    let script = "trap 'exit 3' INT; trap 'exit 4' TERM; echo started; while :; do sleep 0.1; done";
    let terminal = nix::pty::openpty(None, None).unwrap();
    let mut command = Command::new("setsid");
    command.args([
        "--ctty",
        env!("CARGO_BIN_EXE_kafkascope"),
        "proxy",
        &plain_broker(),
        "--",
        "setsid",
        "sh",
        "-c",
        script,
    ]);
    let mut child = command.stdin(terminal.slave).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    assert_eq!(BufReader::new(child.stdout.take().unwrap()).lines().next().unwrap().unwrap(), "started");
    let mut keyboard = fs::File::from(terminal.master);
    keyboard.write_all(b"\x03").unwrap();
    // The echo follows the signal.
    keyboard.read_exact(&mut [0; 2]).unwrap();
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGTERM).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(4));
}

#[test]
fn is_a_gate() {
    let folder = tempfile::tempdir().unwrap();
    // One for all runs, because a baseline may name it.
    let server = Broker::start(None);
    let address = format!("127.0.0.1:{}", server.port);
    // The client is refused, unless the error code is 0.
    let run = |error: i16, options: &[&str], own_code: &str| {
        let mut run = Run::start(folder.path(), &[&[&address, "--fail-on", "warning"], options, &CLIENT]);
        answer_probe(&mut server.accept());
        let (mut client, mut broker) = (run.connect(), server.accept());
        pass(&mut client, &mut broker, &request("SaslAuthenticate", 2, 1, &json!({})));
        pass(&mut broker, &mut client, &response("SaslAuthenticate", 2, 1, &json!({ "errorCode": error })));
        // If the broker closed first, that would be another finding.
        drop(client);
        assert_closed(&mut broker);
        run.send(own_code)
    };
    assert!(run(0, &[], "0").end(0).contains("no rule matched"));
    assert!(run(58, &["-w", "a.pcapng"], "0").end(1).contains("\ncheck --explain NAME says more"));
    run(58, &[], "9").end(9);
    let known = crate::stdout(&["check", "--format", "json", folder.path().join("a.pcapng").to_str().unwrap()]);
    fs::write(folder.path().join("known.json"), known).unwrap();
    assert!(!run(58, &["--baseline", "known.json", "-o", "report.txt"], "0").end(0).contains("Examined"));
    assert!(fs::read_to_string(folder.path().join("report.txt")).unwrap().contains("of the baseline not shown"));

    let log = Run::start(folder.path(), &[&[&plain_broker(), "--fail-on", "error", "--", "true"]]).end(2);
    assert!(log.contains("no client has connected") && log.contains("cannot judge"), "{log}");
}

#[test]
fn waits_for_a_broker_but_not_forever() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let run = Run::start(Path::new("."), &[&[&address, "--wait", "5m", "--", "true"]]);
    drop(listener.accept());
    answer_probe(&mut listener.accept().unwrap().0);
    let log = run.end(0);
    assert!(log.contains("no broker is up yet") && log.contains("the proxy is ready"), "{log}");

    // A port that is in use, but not for listening.
    let holder = TcpStream::connect(address).unwrap();
    let closed = holder.local_addr().unwrap().to_string();
    let log = Run::start(Path::new("."), &[&[&closed, "--wait", "1ms", "--", "false"]]).end(1);
    assert!(log.contains("started anyway") && !log.contains("is ready"), "{log}");
}

#[test]
fn refuses_what_it_cannot_do_before_it_starts_the_command() {
    let (folder, broker) = (tempfile::tempdir().unwrap(), plain_broker());
    for (name, text) in [("a.conf", "client.id=a"), ("known.json", "[]"), ("a.yml", "spring:\n  kafka: 'sesame")] {
        fs::write(folder.path().join(name), text).unwrap();
    }
    let echo = ["--", "echo", "--command-config", "a.conf"];
    for (options, command, expected) in [
        (&["-c", "1"][..], &echo[..], "--count can't be used"),
        (&["--duration", "1s"], &echo, "cannot be used with"),
        (&["--list"], &echo, "cannot be used with"),
        (&["--fail-on", "note"], &[], "<COMMAND>"),
        (&["--all"], &[], "needs a command or --check"),
        (&["-X", "sesame"], &echo, "-X needs KEY=VALUE"),
        (&["--client-config", "a.yml"], &echo, "a.yml: line 2: invalid YAML"),
        (&["-o", "a.conf"], &echo, "it is the input"),
        (&["-o", "known.json", "--baseline", "known.json"], &echo, "it is the input"),
        (&["-o", "missing/report.txt"], &echo, "no such folder"),
        (&[], &["--", "echo", "--producer.config=a.conf", "--consumer.config=a.yml"], "two settings files"),
        (&["-X", "securty.protocol=SSL"], &["--", "./missing"], "did you mean"),
        (&[], &["--", "./missing"], "cannot run ./missing"),
    ] {
        let error = Run::start(folder.path(), &[&[&broker], options, command]).end(2);
        assert!(error.contains(expected) && !error.contains("sesame"), "{error}");
    }
}

#[test]
fn is_a_gate_for_the_protocol() {
    let server = Broker::start(None);
    let address = format!("127.0.0.1:{}", server.port);
    // `pass` checks that the bytes arrive as they were sent.
    let run = |asked: &[u8], answer: &[u8], code| {
        let mut run = Run::start(Path::new("."), &[&[&address, "--only", "protocol", "--fail-on", "note"], &CLIENT]);
        answer_probe(&mut server.accept());
        let (mut client, mut broker) = (run.connect(), server.accept());
        pass(&mut client, &mut broker, asked);
        pass(&mut broker, &mut client, answer);
        drop(client);
        assert_closed(&mut broker);
        run.send("0").end(code)
    };
    let login = request("SaslAuthenticate", 2, 1, &json!({}));
    let refusal = |id| response("SaslAuthenticate", 2, id, &json!({ "errorCode": 58 }));
    assert!(run(&login, &refusal(1), 0).contains("no findings with --only protocol"));
    assert!(run(&login, &refusal(7), 1).contains("[response-order]"));
    // Nothing can be judged but the violation, and the proxy would rewrite this response if it could read it.
    let short = b"\0\0\0\x06\0\0\0\x01\0\x23";
    assert!(run(&request("Metadata", 12, 1, &json!({})), short, 1).contains("[malformed-response]"));
}

/// The report on connections with one request each. The broker answers it if there is a response, and then hangs up.
fn report_on(options: &[&str], exchanges: &[(Vec<u8>, Option<Vec<u8>>)], folder: &Path) -> String {
    let server = Broker::start(None);
    let mut run = Run::start(folder, &[&[&format!("127.0.0.1:{}", server.port)], options, &CLIENT]);
    answer_probe(&mut server.accept());
    let port = run.line().strip_prefix("127.0.0.1:").unwrap().parse().unwrap();
    for (asked, answer) in exchanges {
        let (mut client, mut broker) = (connect(port), server.accept());
        pass(&mut client, &mut broker, asked);
        if let Some(answer) = answer {
            pass(&mut broker, &mut client, answer);
        }
        drop(broker);
        assert_closed(&mut client);
    }
    run.send("0").end(0).split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The broker's port is a random one, and nothing but the proxy says that this is Kafka.
#[test]
fn reports_every_malformed_first_request() {
    let apis = [("ListOffsets", 2, 9), ("DeleteTopics", 20, 6), ("AddPartitionsToTxn", 24, 5), ("ShareFetch", 78, 2)];
    let malformed = |(_, key, version)| (crate::frame(&[&[0, key, 0, version], b"\0\0\0\x01\0\x04mini\0\x09"]), None);
    let folder = tempfile::tempdir().unwrap();
    let report = report_on(&["-w", "a.pcapng"], &apis.map(malformed), folder.path());
    let repeated = crate::stdout(&["check", "--all", folder.path().join("a.pcapng").to_str().unwrap()]);
    for (api, ..) in apis {
        let finding = format!("malformed {api}");
        assert!(report.contains(&finding) && repeated.contains(&finding), "{report}\n{repeated}");
    }
}

/// Five clients are refused, each with another error.
pub(crate) fn prints_all_findings(option: &str) {
    let refused = |(client, error): (&str, i16)| {
        let asked = json!({ "correlationId": 1, "clientId": client, "body": { "groupId": client } });
        let answer = response("Heartbeat", 4, 1, &json!({ "errorCode": error }));
        (encode_request("Heartbeat", 4, &asked).unwrap(), Some(answer))
    };
    let exchanges = [("a", 24), ("b", 26), ("c", 42), ("d", 43), ("e", 44)].map(refused);
    let (abridged, whole) =
        (report_on(&[], &exchanges, Path::new(".")), report_on(&[option], &exchanges, Path::new(".")));
    assert!(abridged.contains("--all shows everything") && !whole.contains("--all shows everything"), "{abridged}");
    assert!(whole.matches("(list -f ").count() > abridged.matches("(list -f ").count(), "{whole}");
}
