//! The command line of `proxy`, and what it shows and saves of a plain broker.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, ChildStderr, Command, Stdio};
use std::thread;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::live::wait_until;
use super::{frame, stderr_of_usage_error, stdout};

const PASSWORD: &str = "open-sesame";

fn read_frame(stream: &mut TcpStream) -> Option<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).ok()?;
    let mut body = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut body).ok().map(|()| body)
}

/// Starts a broker that knows SASL, `CreateTopics`, `JoinGroup` and Metadata v1, where its name is `kafka.invalid`.
pub(super) fn broker() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            while let Some(request) = read_frame(&mut stream) {
                let body: &[u8] = match request[1] {
                    17 => b"\0\0\0\0\0\x01\0\x05PLAIN",
                    36 => b"\0\0\xff\xff\0\0\0\0",
                    // JoinGroup v0: a member id that starts with a client id, which is the password too.
                    11 => b"\0\0\0\0\0\x01\0\x05range\0\x01l\0\x0dopen-sesame-1\0\0\0\0",
                    // CreateTopics v1: INVALID_CONFIG with a text.
                    19 => b"\0\0\0\x01\0\x01t\0\x28\0\x12wrong: open-sesame",
                    _ => b"\0\0\0\x01\0\0\0\x01\0\x0dkafka.invalid\0\0\x23\x84\xff\xff\0\0\0\x01\0\0\0\0",
                };
                let _ = stream.write_all(&frame(&[&request[4..8], body]));
            }
        }
    });
    address
}

struct Client(TcpStream, i32);

impl Client {
    fn ask(&mut self, key: u8, version: u8, body: &[u8]) {
        self.1 += 1;
        self.0.write_all(&frame(&[&[0, key, 0, version], &self.1.to_be_bytes(), b"\0\x04shop", body])).unwrap();
        assert_eq!(read_frame(&mut self.0).unwrap()[..4], self.1.to_be_bytes());
    }

    /// Four messages.
    fn log_in(&mut self) {
        self.ask(17, 1, b"\0\x05PLAIN");
        self.ask(36, 0, &frame(&[b"\0alice\0", PASSWORD.as_bytes()]));
    }

    /// Asks for a topic whose name has this length.
    fn metadata(&mut self, length: u16) {
        self.ask(3, 1, &[&[0, 0, 0, 1], &length.to_be_bytes()[..], &vec![b'a'; length.into()]].concat());
    }
}

struct Proxy {
    child: Child,
    stderr: BufReader<ChildStderr>,
    /// Standard error so far.
    log: String,
    address: String,
}

impl Proxy {
    fn start(broker: &str, folder: &Path, arguments: &[&str]) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        command.args(["proxy", broker, "--listen", "127.0.0.1:0"]).args(arguments).current_dir(folder);
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let stderr = BufReader::new(child.stderr.take().unwrap());
        let mut proxy = Self { child, stderr, log: String::new(), address: String::new() };
        proxy.wait_for("security.protocol=PLAINTEXT");
        proxy.address = proxy.log.lines().find_map(|line| line.strip_prefix("bootstrap.servers=")).unwrap().to_owned();
        proxy
    }

    fn wait_for(&mut self, text: &str) {
        while !self.log.contains(text) {
            assert!(self.stderr.read_line(&mut self.log).unwrap() > 0, "no {text:?} in {}", self.log);
        }
    }

    fn client(&self) -> Client {
        let stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(Duration::from_mins(1))).unwrap();
        Client(stream, 0)
    }

    /// Returns standard output and standard error.
    fn wait(mut self, code: i32) -> (String, String) {
        let mut out = String::new();
        self.child.stdout.take().map(|mut stdout| stdout.read_to_string(&mut out).unwrap());
        self.stderr.read_to_string(&mut self.log).unwrap();
        assert_eq!(self.child.wait().unwrap().code(), Some(code), "{}", self.log);
        (out, self.log.clone())
    }

    fn interrupt(self, code: i32) -> (String, String) {
        kill(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGINT).unwrap();
        self.wait(code)
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

fn has_password(path: &Path) -> bool {
    String::from_utf8_lossy(&fs::read(path).unwrap()).contains(PASSWORD)
}

#[test]
fn saves_private_files_with_the_same_messages() {
    for show_secrets in [&[][..], &["--show-secrets"]] {
        let folder = tempfile::tempdir().unwrap();
        let (saved, printed) = (folder.path().join("a.pcapng"), folder.path().join("a.ndjson"));
        fs::write(&saved, "old").unwrap();
        fs::set_permissions(&saved, PermissionsExt::from_mode(0o644)).unwrap();
        let arguments = [&["--export", "-q", "-o", "a.ndjson", "-w", "a.pcapng", "--force"], show_secrets].concat();
        let proxy = Proxy::start(&broker().to_string(), folder.path(), &arguments);
        let mut client = proxy.client();
        client.log_in();
        client.metadata(5);
        proxy.interrupt(0);
        assert_eq!((mode(&saved), mode(&printed), has_password(&saved)), (0o600, 0o600, !show_secrets.is_empty()));
        let printed = fs::read_to_string(printed).unwrap();
        assert!(printed.lines().count() == 6 && printed.contains("kafka.invalid"), "{printed}");
        assert_eq!(stdout(&[&["export", saved.to_str().unwrap()], show_secrets].concat()), printed);
    }
}

#[test]
fn masks_a_password_that_the_broker_repeats_on_any_connection() {
    let folder = tempfile::tempdir().unwrap();
    let proxy = Proxy::start(&broker().to_string(), folder.path(), &["--list", "-w", "a.pcapng"]);
    proxy.client().log_in();
    proxy.client().ask(19, 1, &[0; 9]);
    proxy.interrupt(0);
    let saved = folder.path().join("a.pcapng");
    assert!(!has_password(&saved));
    assert!(stdout(&["export", saved.to_str().unwrap()]).contains(r#""errorMessage":"wrong: ***********""#));
}

#[test]
fn keeps_a_member_id_that_contains_the_password() {
    let folder = tempfile::tempdir().unwrap();
    let proxy = Proxy::start(&broker().to_string(), folder.path(), &["--list", "-w", "a.pcapng"]);
    proxy.client().log_in();
    proxy.client().ask(11, 0, &[0; 14]);
    proxy.interrupt(0);
    let saved = stdout(&["export", folder.path().join("a.pcapng").to_str().unwrap()]);
    assert!(saved.contains(r#""memberId":"open-sesame-1""#), "{saved}");
}

#[test]
fn every_file_of_a_ring_is_private_and_has_names() {
    let folder = tempfile::tempdir().unwrap();
    let arguments = ["-w", "a.pcapng", "--ring-size", "4k", "--ring-files", "2", "--count", "40"];
    let proxy = Proxy::start(&format!("localhost:{}", broker().port()), folder.path(), &arguments);
    let mut client = proxy.client();
    (0..19).for_each(|_| client.metadata(1000));
    // The proxy may end before it has forwarded the last response.
    client.0.write_all(&frame(&[b"\0\x03\0\x01\0\0\0\x14\0\x04shop\0\0\0\0"])).unwrap();
    assert_eq!(proxy.wait(0).0.matches("Metadata").count(), 40);
    let files: Vec<_> = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(files.len() == 2 && files.iter().all(|file| mode(file) == 0o600));
    let oldest = files.iter().min().unwrap().to_str().unwrap();
    assert!(stdout(&["export", "--names", oldest]).contains("localhost"));
}

#[test]
fn prints_messages_without_waiting_for_more() {
    let mut proxy = Proxy::start(&broker().to_string(), Path::new("."), &["--list"]);
    let mut client = proxy.client();
    client.metadata(5);
    let lines = BufReader::new(proxy.child.stdout.as_mut().unwrap()).lines();
    assert_eq!(lines.take(3).filter(|line| line.as_ref().unwrap().contains("Metadata")).count(), 2);
    proxy.interrupt(0);
}

#[test]
fn blocked_output_costs_only_the_output_a_counted_gap() {
    let folder = tempfile::tempdir().unwrap();
    let saved = folder.path().join("a.pcapng");
    let proxy = Proxy::start(&broker().to_string(), folder.path(), &["--export", "-j1", "-w", "a.pcapng"]);
    let mut client = proxy.client();
    for hundreds in 1..=20 {
        (0..100).for_each(|_| client.metadata(30_000));
        // The proxy doesn't wait for its disk, so the client has to.
        wait_until("the recording", || fs::metadata(&saved).unwrap().len() >= (hundreds - 1) * 3_000_000);
    }
    let (printed, log) = proxy.interrupt(0);
    assert!(printed.lines().count() < 4000);
    assert!(log.contains("packets dropped during capture") && log.contains("the output couldn't keep up"), "{log}");
    assert_eq!(stdout(&["list", saved.to_str().unwrap()]).lines().skip(1).count(), 4000);
}

#[test]
fn closed_output_ends_neither_forwarding_nor_the_recording() {
    let folder = tempfile::tempdir().unwrap();
    let mut proxy = Proxy::start(&broker().to_string(), folder.path(), &["--list", "-w", "a.pcapng"]);
    drop(proxy.child.stdout.take());
    let mut client = proxy.client();
    client.metadata(5);
    proxy.wait_for("the output was closed; the recording to a.pcapng goes on");
    (0..10).for_each(|_| client.metadata(5));
    let (_, log) = proxy.interrupt(0);
    assert!(!log.contains("the proxy ends"), "{log}");
    assert_eq!(stdout(&["list", folder.path().join("a.pcapng").to_str().unwrap()]).lines().skip(1).count(), 22);
}

#[test]
fn forwarding_survives_a_failed_recording() {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("ring")).unwrap();
    let mut proxy = Proxy::start(&broker().to_string(), folder.path(), &["-w", "ring/a.pcapng", "--ring-size", "1k"]);
    fs::rename(folder.path().join("ring"), folder.path().join("moved")).unwrap();
    let mut client = proxy.client();
    client.metadata(2000);
    proxy.wait_for("no such folder; the recording ends here");
    client.metadata(5);
    let (printed, log) = proxy.interrupt(2);
    assert!(printed.matches("Metadata").count() == 4 && log.contains("the recording is incomplete"), "{printed}{log}");
}

#[test]
#[cfg(target_os = "linux")]
fn forwarding_survives_a_full_disk() {
    use std::sync::atomic::{AtomicBool, Ordering};
    let mut proxy = Proxy::start(&broker().to_string(), Path::new("."), &["-o", "/dev/full"]);
    let mut client = proxy.client();
    // The failure may only be noticed with a later message.
    let is_reported = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_reported.load(Ordering::Relaxed) {
                client.metadata(5);
            }
        });
        proxy.wait_for("forwarding goes on");
        is_reported.store(true, Ordering::Relaxed);
    });
    client.metadata(5);
    proxy.interrupt(2);
}

#[test]
fn check_does_not_judge_the_network() {
    let folder = tempfile::tempdir().unwrap();
    let proxy = Proxy::start(&broker().to_string(), folder.path(), &["--check", "-w", "a.pcapng"]);
    // The mock has no results for topics.
    proxy.client().ask(3, 1, &[0; 4]);
    proxy.interrupt(0);
    let (saved, slice) = (folder.path().join("a.pcapng"), folder.path().join("b.pcapng"));
    stdout(&["slice", saved.to_str().unwrap(), "-o", slice.to_str().unwrap()]);
    for file in [saved.to_str().unwrap(), slice.to_str().unwrap()] {
        let report = stdout(&["check", file]).replace('\n', " ");
        assert!(report.contains("between the proxy") && !report.contains("advertised-address"), "{report}");
        let table = stdout(&["stats", "--by", "connection", "--format", "json", file]).replace(' ', "");
        assert!(table.contains("\"retransmissions\":null") && table.contains("\"rtt_ms\":null"), "{table}");
    }
}

#[test]
fn reports_an_unreachable_broker_once() {
    // A port that is in use, but not for listening.
    let holder = TcpStream::connect(broker()).unwrap();
    let proxy = Proxy::start(&holder.local_addr().unwrap().to_string(), Path::new("."), &["--check"]);
    for _ in 0..3 {
        assert_eq!(read_frame(&mut proxy.client().0), None);
    }
    let (printed, log) = proxy.interrupt(0);
    assert!(printed.contains("unreachable-broker") && !printed.contains("TCP and TLS"), "{printed}");
    assert_eq!(log.matches("cannot connect").count(), 1, "{log}");
}

#[test]
fn ends_after_its_duration() {
    let proxy = Proxy::start(&broker().to_string(), Path::new("."), &["--duration", "1ms", "--advertise", "[::1]"]);
    assert!(proxy.wait(0).1.contains("bootstrap.servers=[::1]:"));
}

#[test]
fn refuses_invalid_and_unsafe_arguments() {
    let (folder, broker) = (tempfile::tempdir().unwrap(), broker().to_string());
    let config = folder.path().join("client.properties");
    fs::write(&config, "client.id=shop\n").unwrap();
    let config = config.to_str().unwrap();
    for (arguments, expected) in [
        (&[][..], "no broker to connect to"),
        (&["--client-config", config], "has no bootstrap.servers"),
        (&[&broker, "--listen", "192.0.2.1:0"], "add --advertise HOST"),
        (&[&broker, "--listen", "kafka:1"], "expected a port"),
        (&[&broker, "--advertise", "kafka:1"], "without a port"),
        (&[&broker, "--listen", "0", "--client-config", config, "-o", config], "it is the input"),
        (&[&broker, "--listen", "localhost:0", "--client-config", config, "-w", config, "--force"], "would replace it"),
        (&[&broker, "--listen", "0", "-w", config], "exists already"),
    ] {
        let error = stderr_of_usage_error(&[&["proxy", "--duration", "1ms"], arguments].concat());
        assert!(error.contains(expected) && !error.contains("security.protocol"), "{error}");
    }
    assert_eq!(fs::read_to_string(config).unwrap(), "client.id=shop\n");
}

#[cfg(target_os = "linux")]
#[test]
fn a_recording_has_the_process_of_a_client_and_the_time_that_it_waited() {
    use kafkascope_testing::calls::Call;

    let (folder, frozen) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
    let address = frozen.local_addr().unwrap().to_string();
    // The proxy's own first connection finds no broker.
    let refusing = thread::spawn(move || {
        drop(frozen.accept());
        frozen
    });
    let mut proxy = Proxy::start(&address, folder.path(), &["--exchanges", "-w", "saved.pcapng"]);
    let _frozen = refusing.join().unwrap();
    let mut client = proxy.client();
    client.0.write_all(&Call::PLAIN.request(7)).unwrap();
    let mut lines = BufReader::new(proxy.child.stdout.take().unwrap()).lines().map(Result::unwrap);
    let row = lines.find(|line| line.contains("Metadata")).unwrap();
    assert!(row.contains("no answer yet after "), "{row}");
    kill(Pid::from_raw(proxy.child.id().cast_signed()), Signal::SIGINT).unwrap();
    proxy.wait(0);
    let saved = folder.path().join("saved.pcapng");
    assert_eq!(crate::unanswered::unanswered(saved.to_str().unwrap()), [7]);
    crate::live::processes::assert_all_are_ours(&saved);
}
