//! `kafkascope live` on the loopback interface. The tests replay a connection from a capture over real sockets, and
//! compare the messages.
//!
//! Tests are skipped without the privileges for capturing.

mod commands;
pub(crate) mod hangs;
mod law_of_streams;
#[cfg(target_os = "linux")]
pub(crate) mod processes;
mod saved_names;
mod start;

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use kafkascope_live::DEFAULT_FILTER;
use kafkascope_testing::encapsulation::{LINKS, ip_packets, pcap};
use kafkascope_testing::json::Json;
use kafkascope_testing::{project_path, read};
use kafkascope_traffic::capture::{CaptureReader, segment};
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use crate::stdout;

pub(crate) const LOOPBACK: &str = if cfg!(target_os = "linux") { "lo" } else { "lo0" };
/// Timeout, also for slow machines.
const TIMEOUT: Duration = Duration::from_mins(2);

/// Whether the tests have the privileges for capturing.
pub(crate) fn can_capture() -> bool {
    let mut capture = Command::new(env!("CARGO_BIN_EXE_kafkascope-capture"));
    let output = capture.args(["-i", LOOPBACK, "-c", "0"]).output().unwrap();
    if !output.status.success() {
        kafkascope_testing::skip(&format!(
            "cannot capture packets: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        ));
    }
    output.status.success()
}

/// The bytes that one side sends before the other side responds.
pub(crate) struct Turn {
    is_client: bool,
    bytes: Vec<u8>,
}

/// Reads the connection with this client port from a capture.
fn turns(capture: &str, client: u16) -> Vec<Turn> {
    let mut reader = CaptureReader::new(File::open(capture).unwrap()).unwrap();
    let mut turns: Vec<Turn> = Vec::new();
    let mut next: [Option<u32>; 2] = [None; 2];
    while let Some(packet) = reader.next().unwrap() {
        let Ok(segment) = segment(&packet) else { continue };
        let is_client = segment.source.port() == client;
        if segment.payload.is_empty() || !(is_client || segment.destination.port() == client) {
            continue;
        }
        // Skip retransmissions.
        let next = &mut next[usize::from(is_client)];
        if next.is_some_and(|next| next != segment.sequence) {
            continue;
        }
        *next = Some(segment.sequence.wrapping_add(segment.payload.len() as u32));
        match turns.last_mut() {
            Some(turn) if turn.is_client == is_client => turn.bytes.extend(segment.payload),
            _ => turns.push(Turn { is_client, bytes: segment.payload.to_vec() }),
        }
    }
    assert!(turns.len() > 4);
    turns
}

/// Replays a connection between two sockets. Returns the address of the client.
pub(crate) fn replay(turns: &[Turn], listener: &TcpListener) -> SocketAddr {
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (broker, address) = listener.accept().unwrap();
    replay_over(turns, (client, broker));
    address
}

pub(crate) fn replay_over(turns: &[Turn], (mut client, mut broker): (TcpStream, TcpStream)) {
    for socket in [&client, &broker] {
        socket.set_nodelay(true).unwrap();
    }
    for turn in turns {
        let (from, to) = if turn.is_client { (&mut client, &mut broker) } else { (&mut broker, &mut client) };
        thread::scope(|scope| {
            scope.spawn(|| from.write_all(&turn.bytes).unwrap());
            to.read_exact(&mut vec![0; turn.bytes.len()]).unwrap();
        });
    }
}

#[track_caller]
pub(crate) fn wait_until(what: &str, mut is_done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_done() {
        assert!(start.elapsed() < TIMEOUT, "timeout: waiting for {what}");
        thread::sleep(Duration::from_millis(5));
    }
}

/// Creates a program from a shell script. If this process wrote the file, children of other tests could inherit it, and
/// running it would fail.
pub(crate) fn script(path: &Path, text: &str) {
    let write = r#"printf '#!/bin/sh\n%s\n' "$1" > "$0" && chmod 755 "$0""#;
    assert!(Command::new("sh").args(["-c", write]).arg(path).arg(text).status().unwrap().success());
}

/// A running `kafkascope live`.
pub(crate) struct Running {
    child: Child,
    lines: Receiver<String>,
}

impl Running {
    /// Starts the program, and waits until it captures and has created the output file.
    fn start(arguments: &[&str], recorded: &Path) -> Self {
        Self::start_as(&mut Command::new(env!("CARGO_BIN_EXE_kafkascope")), arguments, recorded)
    }

    fn start_as(command: &mut Command, arguments: &[&str], recorded: &Path) -> Self {
        Self::start_at(command, &[&[LOOPBACK], arguments].concat(), recorded)
    }

    /// The same without an interface in front of the arguments.
    pub(crate) fn start_at(command: &mut Command, arguments: &[&str], recorded: &Path) -> Self {
        let mut running = Self::spawn(command, arguments, recorded);
        let start = Instant::now();
        while !recorded.exists() {
            assert!(running.child.try_wait().unwrap().is_none(), "the program ended");
            assert!(start.elapsed() < TIMEOUT, "timeout: no capture");
            thread::sleep(Duration::from_millis(5));
        }
        running
    }

    fn spawn(command: &mut Command, arguments: &[&str], recorded: &Path) -> Self {
        command.process_group(0).arg("live").args(arguments).arg("-w").arg(recorded);
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let printed = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = channel();
        thread::spawn(move || {
            for line in printed.lines() {
                // The receiver is dropped if the test fails.
                let _ = sender.send(line.unwrap());
            }
        });
        Self { child, lines }
    }

    pub(crate) fn line(&self) -> String {
        self.lines.recv_timeout(TIMEOUT).expect("another line")
    }

    /// Stops the program like Ctrl-C. Returns the remaining lines.
    pub(crate) fn end(self) -> (Output, Vec<String>) {
        self.signal(Signal::SIGINT);
        self.wait()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        killpg(Pid::from_raw(self.child.id().cast_signed()), signal).unwrap();
    }

    /// Waits for the end of the program. Returns the remaining lines.
    pub(crate) fn wait(mut self) -> (Output, Vec<String>) {
        let start = Instant::now();
        while self.child.try_wait().unwrap().is_none() {
            if start.elapsed() > TIMEOUT {
                self.child.kill().unwrap();
                panic!("timeout: still running");
            }
            thread::sleep(Duration::from_millis(5));
        }
        let rest = self.lines.iter().collect();
        (self.child.wait_with_output().unwrap(), rest)
    }
}

/// The members of a message that don't change when it's replayed.
fn comparable_members(line: &str) -> Vec<Json> {
    let message = Json::read(line.as_bytes()).unwrap();
    let keys =
        ["type", "api", "apiVersion", "correlationId", "clientId", "size", "request", "header", "body", "faults"];
    keys.map(|key| message.at(key).clone()).to_vec()
}

const CAPTURE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/captures/44-librdkafka-admin.pcap");

/// The messages and bytes of the last connection in the capture.
pub(crate) fn reference() -> (Vec<String>, Vec<Turn>) {
    let lines: Vec<String> = stdout(&["export", "-q", CAPTURE]).lines().map(str::to_owned).collect();
    let ends = |line: &str| Json::read(line.as_bytes()).unwrap().at("client").text().unwrap().to_owned();
    let client = ends(lines.last().unwrap());
    let messages: Vec<String> = lines.into_iter().filter(|line| ends(line) == client).collect();
    (messages, turns(CAPTURE, client.rsplit_once(':').unwrap().1.parse().unwrap()))
}

#[test]
fn exports_messages_immediately() {
    if !can_capture() {
        return;
    }
    let (expected, turns) = reference();
    let folder = tempfile::tempdir().unwrap();
    let recorded = folder.path().join("live.pcapng");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let filter = format!("tcp port {}", listener.local_addr().unwrap().port());
    let running = Running::start(&[&filter, "--export"], &recorded);
    let address = replay(&turns, &listener);
    let mut lines = Vec::new();
    // All messages must be printed while the program is running.
    while lines.len() < expected.len() {
        lines.push(running.line());
    }
    let (output, rest) = running.end();
    assert_eq!(rest, Vec::<String>::new());
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    for (line, expected) in lines.iter().zip(&expected) {
        // The number of the request differs.
        assert_eq!(comparable_members(line)[..6], comparable_members(expected)[..6]);
        assert_eq!(comparable_members(line)[7..], comparable_members(expected)[7..]);
        assert_eq!(Json::read(line.as_bytes()).unwrap().at("client").text().unwrap(), address.to_string());
    }
    // The recorded file has the same messages.
    let path = recorded.to_str().unwrap();
    let recorded_messages: Vec<String> = stdout(&["export", path]).lines().map(str::to_owned).collect();
    assert!(recorded_messages == lines, "the recording differs");
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.ends_with(&format!(" packets read, 0 dropped, {} Kafka messages\n", lines.len())), "{error}");
}

#[test]
fn lists_only_kafka_messages() {
    if !can_capture() {
        return;
    }
    let (expected, turns) = reference();
    let folder = tempfile::tempdir().unwrap();
    let recorded = folder.path().join("live.pcapng");
    let [kafka, other] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [port, other_port] = [&kafka, &other].map(|listener| listener.local_addr().unwrap().port());
    // The filter can consist of several arguments.
    let ports = [port.to_string(), other_port.to_string()];
    let running = Running::start(&["port", &ports[0], "or", "port", &ports[1], "--list"], &recorded);
    replay(&decoys(), &other);
    replay(&turns, &kafka);
    replay(&decoys(), &other);
    let heading = running.line();
    assert!(heading.contains("Client") && heading.contains("Summary"), "{heading}");
    let lines: Vec<String> = expected.iter().map(|_| running.line()).collect();
    let (output, rest) = running.end();
    assert_eq!(rest, Vec::<String>::new());
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    for (line, expected) in lines.iter().zip(&expected) {
        assert!(line.contains(&format!(":{port} ")), "{line}");
        let api = Json::read(expected.as_bytes()).unwrap().at("api").text().unwrap().to_owned();
        let shown: String = api.chars().take(15).collect();
        assert!(line.contains(&shown), "{line}: expected {api}");
    }
}

/// Traffic of other protocols. Some of it starts like the size of a frame.
fn decoys() -> Vec<Turn> {
    let messages: [(bool, &[u8]); 6] = [
        (true, b"GET /metrics HTTP/1.1\r\nHost: broker:9092\r\n\r\n"),
        (false, b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nkafka"),
        (true, b"\x00\x00\x00\x10\x00\x03\x00\x00PostgreSQL??"),
        (false, b"R\x00\x00\x00\x08\x00\x00\x00\x00"),
        (true, b"*1\r\n$4\r\nPING\r\n"),
        (false, b"+PONG\r\n"),
    ];
    messages.map(|(is_client, bytes)| Turn { is_client, bytes: bytes.to_vec() }).into()
}

#[test]
fn other_protocols_have_no_messages() {
    if !can_capture() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let recorded = folder.path().join("live.pcapng");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let filter = format!("port {}", listener.local_addr().unwrap().port());
    let running = Running::start(&[&filter, "--export"], &recorded);
    replay(&decoys(), &listener);
    let start = Instant::now();
    while !fs::read(&recorded).unwrap().windows(5).any(|bytes| bytes == b"+PONG") {
        assert!(start.elapsed() < TIMEOUT, "timeout: the last packet isn't recorded");
        thread::sleep(Duration::from_millis(5));
    }
    let (output, lines) = running.end();
    assert_eq!(lines, Vec::<String>::new());
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("no Kafka messages found; 1 HTTP connection"), "{error}");
    // The packets are recorded anyway.
    let mut reader = CaptureReader::new(File::open(&recorded).unwrap()).unwrap();
    let mut bytes = 0;
    while let Some(packet) = reader.next().unwrap() {
        bytes += segment(&packet).map_or(0, |segment| segment.payload.len());
    }
    assert_eq!(bytes, decoys().iter().map(|turn| turn.bytes.len()).sum::<usize>());
}

#[test]
fn ring_buffer_and_packet_limit() {
    if !can_capture() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let filter = format!("port {}", listener.local_addr().unwrap().port());
    let first = folder.path().join("ring_00001.pcapng");
    let path = folder.path().join("ring.pcapng");
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    command.args([
        "live",
        "-i",
        LOOPBACK,
        &filter,
        "--list",
        "--packets",
        "40",
        "--ring-size",
        "1k",
        "--ring-files",
        "3",
    ]);
    let mut child = command.arg("-w").arg(&path).stdout(Stdio::null()).spawn().unwrap();
    let start = Instant::now();
    while !first.exists() {
        assert!(start.elapsed() < TIMEOUT, "timeout: no capture");
        thread::sleep(Duration::from_millis(5));
    }
    while child.try_wait().unwrap().is_none() {
        replay(&decoys(), &listener);
        assert!(start.elapsed() < TIMEOUT, "timeout: still running");
    }
    assert!(child.wait().unwrap().success());
    let names = fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let names: Vec<String> = names.collect();
    assert_eq!(names.len(), 3, "{names:?}");
    assert!(!first.exists());
    for name in &names {
        let mut reader = CaptureReader::new(File::open(folder.path().join(name)).unwrap()).unwrap();
        let mut packets = 0;
        while let Some(packet) = reader.next().unwrap() {
            packets += 1;
            segment(&packet).unwrap();
        }
        assert!(packets > 0, "{name} is empty");
    }
}

#[test]
fn reports_capture_errors() {
    let run = |arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        let output = command.args(arguments).output().unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    let (code, error) = run(&["live", "no-such-0", "--list"]);
    assert_eq!(code, Some(2));
    assert!(error.starts_with("kafkascope: cannot capture on no-such-0: "), "{error}");
    let (code, error) = run(&["live", LOOPBACK, "--list", "--ring-files", "3"]);
    assert_eq!(code, Some(2), "{error}");
    for wrong in [["--duration", "soon"], ["--size", "0"], ["--ring-size", "2x"], ["--snaplen", "999999"]] {
        let (code, error) = run(&[&["live", LOOPBACK, "--list", "-w", "/nowhere/x"][..], &wrong].concat());
        assert_eq!(code, Some(2), "{error}");
        assert!(error.contains(wrong[0]), "{error}");
    }
    // The output file could be part of the ring buffer.
    let folder = tempfile::tempdir().unwrap();
    let [ring, output] = ["shop.pcapng", "shop_00001.pcapng"].map(|name| folder.path().join(name));
    let [ring, output] = [&ring, &output].map(|path| path.to_str().unwrap());
    let (code, error) = run(&["live", LOOPBACK, "--list", "-w", ring, "--ring-size", "1k", "--force", "-o", output]);
    assert_eq!(code, Some(2), "{error}");
    assert!(error.contains("it may be a file of the ring"), "{error}");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    if can_capture() {
        let (code, error) = run(&["live", LOOPBACK, "prt", "7", "--list"]);
        assert_eq!(code, Some(2));
        assert!(error.contains("invalid filter \"prt 7\": "), "{error}");
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("there.pcapng");
        fs::write(&path, "precious").unwrap();
        let (code, error) = run(&["live", LOOPBACK, "--list", "-w", path.to_str().unwrap()]);
        assert_eq!(code, Some(2));
        assert!(error.contains("--force"), "{error}");
        assert_eq!(fs::read(&path).unwrap(), b"precious");
    }
}

/// The filter must be valid for Ethernet, which includes loopback on Linux, and for Linux cooked captures.
#[test]
fn default_filter_is_valid() {
    if !can_capture() {
        return;
    }
    for interface in if cfg!(target_os = "linux") { &[LOOPBACK, "any"][..] } else { &[LOOPBACK] } {
        let mut capture = Command::new(env!("CARGO_BIN_EXE_kafkascope-capture"));
        let output = capture.args(["-i", interface, "-c", "0", "-f", DEFAULT_FILTER]).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

pub(crate) fn installed(name: &str) -> Option<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH")?).map(|folder| folder.join(name)).find(|path| path.is_file())
}

#[test]
fn default_filter_accepts_tagged_frames() {
    let Some(tcpdump) = installed("tcpdump") else { return kafkascope_testing::skip("tcpdump is not installed") };
    // Apple's tcpdump can't read from a pipe, and may not know the link types of Linux.
    let file = tempfile::NamedTempFile::with_suffix(".pcap").unwrap();
    let links: &[_] = if cfg!(target_os = "linux") { &[1, 101, 113, 276] } else { &[1, 101] };
    for capture in ["captures/44-kafkajs-gzip.pcap", "captures/44-java-ipv6.pcap"] {
        let packets = ip_packets(&read(&project_path(capture)));
        let tried = LINKS.into_iter().filter(|(name, (link, _))| links.contains(link) || *name == "BSD loopback");
        // A leftover tag hides IP from every filter.
        for (name, (link, wrap)) in tried.filter(|(name, _)| !name.contains("leftover")) {
            fs::write(&file, pcap(link, packets.iter().map(|(time, ip)| (*time, wrap(ip))))).unwrap();
            let output = assert_cmd::Command::new(&tcpdump)
                .arg("-r")
                .arg(file.path())
                .args(["-w", "-", DEFAULT_FILTER])
                .unwrap();
            let mut accepted = CaptureReader::new(output.stdout.as_slice()).unwrap();
            let count = std::iter::from_fn(|| accepted.next().unwrap().map(|_| ())).count();
            assert_eq!(count, packets.len(), "{name}");
        }
    }
}

#[test]
fn ctrl_c_keeps_the_last_packets_of_other_programs() {
    // They have no privileges of their own.
    if !nix::unistd::geteuid().is_root() {
        return kafkascope_testing::skip("capturing with other programs needs root");
    }
    if !can_capture() {
        return;
    }
    let tools: Vec<_> = ["tcpdump", "dumpcap"].into_iter().filter_map(installed).collect();
    if tools.is_empty() {
        return kafkascope_testing::skip("neither tcpdump nor dumpcap is installed");
    }
    let (expected, turns) = reference();
    for tool in tools {
        // A folder without kafkascope-capture.
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let program = folder.path().join("kafkascope");
        fs::hard_link(env!("CARGO_BIN_EXE_kafkascope"), &program).unwrap();
        std::os::unix::fs::symlink(&tool, folder.path().join(tool.file_name().unwrap())).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let filter = format!("tcp port {}", listener.local_addr().unwrap().port());
        let recorded = folder.path().join("recorded");
        let running =
            Running::start_as(Command::new(program).env("PATH", folder.path()), &[&filter, "--export"], &recorded);
        replay(&turns, &listener);
        let (output, lines) = running.end();
        assert_eq!((output.status.code(), lines.len()), (Some(0), expected.len()), "{}", tool.display());
    }
}

#[test]
fn lists_interfaces() {
    if !can_capture() {
        return;
    }
    let text = stdout(&["live"]);
    let lines: Vec<&str> = text.lines().collect();
    let column = lines[0].find("Addresses").unwrap();
    let loopback = lines.iter().find(|line| line.split_whitespace().next() == Some(LOOPBACK)).unwrap();
    assert!(loopback[column..].starts_with("127.0.0.1"), "{text}");
    assert!(loopback.contains("up, loopback"), "{text}");
}

pub(crate) fn interrupt(child: &Child) {
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGINT).unwrap();
}

/// Linux passes each packet on loopback to a capture twice.
#[cfg(target_os = "linux")]
#[test]
fn captured_and_dropped_packets_add_up() {
    const SENT: u64 = 5000;
    if !can_capture() {
        return;
    }
    for interface in [LOOPBACK, "any"] {
        let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = socket.local_addr().unwrap();
        let filter = format!("udp and host 127.0.0.1 and dst port {}", address.port());
        let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope-capture"));
        command.args(["-i", interface, "-B", "1", "-f", &filter]).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut capture = command.spawn().unwrap();
        // The header comes when the interface is open. Then the program blocks, because nothing reads its packets.
        let mut reader = CaptureReader::new(capture.stdout.take().unwrap()).unwrap();
        for _ in 0..SENT {
            socket.send_to(&[0; 1000], address).unwrap();
        }
        kill(Pid::from_raw(capture.id().cast_signed()), Signal::SIGINT).unwrap();
        let mut captured = 0;
        while reader.next().unwrap().is_some() {
            captured += 1;
        }
        assert!(capture.wait().unwrap().success() && reader.drops() > SENT / 2);
        // The buffer may fill up, or get room again, between the two copies of a packet.
        let count = captured + reader.drops();
        assert!(count.abs_diff(SENT) <= 5, "{interface}: {captured} captured, {} dropped", reader.drops());
    }
}

#[cfg(target_os = "linux")]
#[test]
fn other_programs_count_drops_on_loopback_once() {
    const SENT: u64 = 5000;
    if !can_capture() {
        return;
    }
    let installed =
        |name| std::env::split_paths(&std::env::var_os("PATH")?).map(|it| it.join(name)).find(|it| it.is_file());
    if installed("tcpdump").or(installed("dumpcap")).is_none() {
        return kafkascope_testing::skip("neither tcpdump nor dumpcap is installed");
    }
    for (name, interface) in [("tcpdump", "any"), ("tcpdump", LOOPBACK), ("dumpcap", "any"), ("dumpcap", LOOPBACK)] {
        let Some(program) = installed(name) else { continue };
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::hard_link(env!("CARGO_BIN_EXE_kafkascope"), path("kafkascope")).unwrap();
        script(&path(name), &format!("echo $$ >\"$0.id\"; exec '{}' \"$@\"", program.display()));
        let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = socket.local_addr().unwrap();
        let filter = format!("udp and host 127.0.0.1 and dst port {}", address.port());
        let mut command = Command::new(path("kafkascope"));
        let arguments = [interface, &filter, "--buffer", "1"];
        let running = Running::start_at(command.env("PATH", folder.path()), &arguments, &path("saved"));
        let id = Pid::from_raw(fs::read_to_string(path(&format!("{name}.id"))).unwrap().trim().parse().unwrap());
        kill(id, Signal::SIGSTOP).unwrap();
        for _ in 0..SENT {
            socket.send_to(&[0; 1000], address).unwrap();
        }
        kill(id, Signal::SIGCONT).unwrap();
        let notes = String::from_utf8(running.end().0.stderr).unwrap();
        let totals = notes.lines().find(|line| line.contains("packets read")).unwrap();
        let numbers: Vec<u64> = totals.split(' ').filter_map(|word| word.parse().ok()).collect();
        let (read, dropped) = (numbers[0], numbers[1]);
        assert!(dropped > SENT / 2 && (read + dropped).abs_diff(SENT) <= 5, "{name} on {interface}: {totals}");
        if name == "dumpcap" {
            let mut reader = CaptureReader::new(File::open(path("saved")).unwrap()).unwrap();
            while reader.next().unwrap().is_some() {}
            assert_eq!(reader.drops(), dropped, "in the file of {interface}");
        }
    }
}
