//! Live capture from network interfaces.
//!
//! Capturing needs privileges, so a separate program does it, and its output is read like any piped capture. This is
//! `kafkascope-capture`, which is installed next to this program; if it is missing or was built without libpcap,
//! dumpcap or tcpdump is used. [`Place::start`] starts it on this host, in the network namespace of a process, or on
//! another host. Its output is a [`Feed`], which can also be saved to files.
//! A [`Relay`] keeps a recording independent of whatever shows its packets, and a [`Switch`] stops and starts both.
//! An [`OwnLogin`] keeps our own password out of all of them. On this host, an [`Annotator`] adds the clock, and the
//! processes that a [`ClientFinder`] has found.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

mod blocks;
mod clients;
mod clock;
mod conversion;
mod drops;
mod error;
mod filter;
pub mod filter_syntax;
mod listening;
mod local;
mod own_login;
mod permission;
mod piped;
mod place;
mod process;
mod program;
mod recorder;
mod relay;
mod remote;
mod switch;
mod tool;
#[cfg(unix)]
mod watchdog;

use std::io::{self, Cursor, Read};
use std::process::{ChildStdout, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::{Duration, Instant};

pub use clients::{ClientFinder, OpenClients, SocketEnds};
pub use clock::Clock;
use drops::Copies;
pub use error::{FailureCause, LiveError, RecordingError, is_other_source};
pub use filter::NO_LOOPBACK_COPIES;
use kafkascope_base::threads;
use kafkascope_base::threads::lock;
use kafkascope_base::units::plural;
use kafkascope_traffic::capture::LinkType;
use kafkascope_traffic::pcapng::{self, Resolution};
pub use listening::Listening;
use local::Annotator;
pub use local::CLOCK_INTERVAL;
use own_login::Masked;
pub use own_login::OwnLogin;
pub use piped::{PipeFeed, PipeStop, is_pipe};
pub use place::Place;
pub(crate) use process::Process;
use program::{Program, wait_for};
pub use recorder::{Keeper, Kept, Recorder, Ring, TopicSaver};
pub use relay::{Backlog, FullDisk, Relay, RelayOptions, RelayState, Relayed, Room};
pub(crate) use remote::Remote;
pub use switch::{Switch, Switched};
use tool::Tool;

#[cfg(test)]
mod tests;

/// Default number of bytes to capture per packet: the most that libpcap, tcpdump and dumpcap permit. Packets are only
/// larger if Linux's BIG TCP is set up for that.
pub const DEFAULT_SNAP_LENGTH: u32 = 262_144;
/// Default size of the system's packet buffer in MiB: a third of a second at 200 MB/s.
pub const DEFAULT_BUFFER: u32 = 64;
/// Default capture filter: TCP on all ports, because Kafka is detected by content; tunnels that may carry it (VXLAN,
/// Geneve, GRE, IP in IP, MPLS in IP); IP fragments, which have no ports; IPv6 with extension headers; and frames with
/// tags, SNAP, MPLS labels or `PPPoE`. These are matched by `EtherType`, because libpcap refuses the keyword `vlan` for
/// interfaces such as `any`. DNS and ICMP explain failed connections. The header of VXLAN on other ports comes last,
/// because a filter rejects a packet that is too short for one of its tests.
pub const DEFAULT_FILTER: &str = "tcp or udp port 53 or icmp or icmp6 or \
     udp port 4789 or udp port 8472 or udp port 6081 or \
     ip proto 4 or ip proto 41 or ip proto 47 or \
     ip proto 51 or ip proto 137 or ip6 proto 4 or ip6 proto 41 or ip6 proto 47 or ip6 proto 51 or ip6 proto 137 or \
     ip[6:2] & 0x1fff != 0 or ip6[6] = 44 or ip6[6] = 0 or ip6[6] = 43 or ip6[6] = 60 or \
     ether proto 0x8100 or ether proto 0x88a8 or ether proto 0x9100 or \
     ether proto 0x8926 or ether proto 0x8988 or ether proto 0x8903 or ether proto 0x88e7 or ether proto 0xaa or \
     ether proto 0x8847 or ether proto 0x8848 or ether proto 0x8864 or \
     udp[8:4] = 0x08000000 or (ip6[6] = 17 and ip6[48:4] = 0x08000000)";

/// Exit code of `kafkascope-capture` when it can't open the interface, or the interface disappears.
pub const EXIT_FAILED: u8 = 1;
/// Exit code of `kafkascope-capture` when it was built without libpcap (`EX_UNAVAILABLE` of sysexits.h).
pub const EXIT_UNAVAILABLE: u8 = 69;
/// Exit code of `kafkascope-capture` when it can't enter the namespace of a process (`EX_OSERR` of sysexits.h).
pub const EXIT_NAMESPACE: u8 = 71;
/// Exit code of `kafkascope-capture` when it doesn't have sufficient privileges (`EX_NOPERM` of sysexits.h).
pub const EXIT_NOT_PERMITTED: u8 = 77;

/// Options of a live capture.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LiveOptions {
    /// The interface, or `any`.
    pub interface: String,
    /// A capture filter, see pcap-filter(7).
    pub filter: String,
    /// Maximum number of bytes to capture per packet.
    pub snap_length: u32,
    /// Size of the system's packet buffer in MiB.
    pub buffer: u32,
    /// Whether to capture traffic between other hosts.
    pub promiscuous: bool,
    /// Stop after this number of packets.
    pub packets: Option<u64>,
    /// Stop after this number of bytes.
    pub bytes: Option<u64>,
}

/// Asked while a capture starts. If it returns true, the capture is stopped, which isn't an error.
pub type IsOver<'a> = &'a dyn Fn() -> bool;

/// A running capture.
#[derive(Debug)]
pub struct Live {
    capturing: Arc<Capturing>,
    feed: Feed,
}

/// Ends a capture from any thread. Packets that were captured before are still read.
#[derive(Debug, Clone)]
pub struct Stop(Arc<Capturing>);

/// The output of the capturing program.
///
/// Returns an error at the end if the program failed, for example because the interface has disappeared. Dropping the
/// feed ends the program and completes the recording.
#[derive(Debug)]
pub struct Feed {
    output: Masked<ProgramOutput>,
    /// Set on this host.
    annotator: Option<Box<Annotator>>,
    capturing: Arc<Capturing>,
    recorder: Option<Recorder>,
    ended: bool,
}

/// What the capturing program writes, within the limits of the capture.
#[derive(Debug)]
struct ProgramOutput {
    first: Cursor<Vec<u8>>,
    /// None after the end.
    stdout: Option<ChildStdout>,
    capturing: Arc<Capturing>,
    bytes: u64,
    byte_limit: u64,
    /// Remaining time and number of bytes for a program that was asked to end.
    patience: Duration,
    rest: u64,
    /// A read fails with [`io::ErrorKind::TimedOut`] after [`local::SILENCE`].
    reports_silence: bool,
}

/// The capturing program.
#[derive(Debug)]
struct Capturing {
    tool: Tool,
    /// The tool itself, or `ssh`.
    program: Program,
    is_remote: bool,
    /// The packets that its count of drops has twice.
    copies: Copies,
    /// Whether it was asked to end.
    stopped: AtomicBool,
    /// Set whenever the feed had to wait for it, so that no packets were queued.
    is_caught_up: AtomicBool,
    /// Why it was ended, if the user didn't ask for it.
    cause: Mutex<Option<String>>,
}

/// Time for a program to end after it was asked to, or after it has closed its output.
const GRACE: Duration = Duration::from_secs(2);
/// Interval for checking whether a process has ended.
const TICK: Duration = Duration::from_millis(200);
/// A program that is silent for this time has no packets queued.
const SILENCE: Duration = Duration::from_millis(20);

/// The programs that were started, for `stop_all`.
static STARTED: Mutex<Vec<Weak<Capturing>>> = Mutex::new(Vec::new());

/// Ends all captures before the process ends without destructors. Signals from the terminal don't reach them.
#[cfg(unix)]
pub fn stop_all() {
    for capturing in lock(&STARTED).iter().filter_map(Weak::upgrade) {
        capturing.stop();
        if capturing.is_remote {
            capturing.program.terminate();
        }
    }
}

/// Lists the interfaces as lines of text, which may contain any characters.
///
/// # Errors
/// When there is no capturing program, or it fails.
pub fn interfaces() -> Result<Vec<String>, LiveError> {
    tool::try_tools("list interfaces", tool::installed(), list)
}

/// The name of the interface that has this number in the [list](interfaces).
pub fn interface_with_number(number: &str) -> Option<String> {
    let number: u32 = number.parse().ok()?;
    let lines = interfaces().ok()?;
    let mut listed = lines.iter().filter_map(|line| listed_interface(line));
    listed.find(|(own, _)| *own == number).map(|(_, name)| name.to_owned())
}

/// The number and the name in a line of the list: `1.eth0` of tcpdump, `1. eth0` of dumpcap, or our own `eth0  1`.
fn listed_interface(line: &str) -> Option<(u32, &str)> {
    if let Some((number, rest)) = line.split_once('.')
        && let Ok(number) = number.parse()
    {
        return Some((number, rest.split_whitespace().next()?));
    }
    let mut words = line.split_whitespace();
    let name = words.next()?;
    Some((words.next()?.parse().ok()?, name))
}

fn list(tool: &Tool) -> Result<Vec<String>, LiveError> {
    let output = tool.command(&[tool::LIST.to_owned()]).stderr(Stdio::piped()).output();
    let output = output.map_err(|error| LiveError::cannot_run(tool, &error))?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).lines().map(str::to_owned).collect::<Vec<_>>();
    if output.status.success() {
        return Ok(text(&output.stdout));
    }
    Err(LiveError::of(tool, None, output.status.code(), &text(&output.stderr)))
}

impl Live {
    fn start(options: &LiveOptions, is_over: IsOver<'_>) -> Result<Self, LiveError> {
        let live = Self::start_any(&format!("capture on {}", options.interface), tool::installed(), options, is_over)?;
        Ok(live.annotated(None, options))
    }

    /// For a capture on this host, in the network namespace of a process or else in our own.
    fn annotated(mut self, namespace_of: Option<u32>, options: &LiveOptions) -> Self {
        let finder = ClientFinder::start(namespace_of, Clock::System);
        self.feed.annotator = Some(Box::new(Annotator::new(&self.capturing.tool, options, finder)));
        self.feed.output.source.reports_silence = true;
        self
    }

    /// Starts a capture in the network namespace of a process. When the process ends, so does the feed.
    fn start_in(process: Process, options: &LiveOptions, is_over: IsOver<'_>) -> Result<Self, LiveError> {
        let what = format!("capture in process {}", process.id());
        // Without another namespace to enter, the program may use the rights of its file.
        let tools = if process.shares_network() { Some(tool::installed()) } else { tool::installed_for(process.id()) };
        let Some(tools) = tools else {
            let message = "kafkascope-capture is missing; install it next to kafkascope".to_owned();
            return Err(LiveError::Failed { what, message, cause: FailureCause::Other });
        };
        let namespace_of = (!process.shares_network()).then_some(process.id());
        let live = Self::start_any(&what, tools, options, is_over)?.annotated(namespace_of, options);
        // The capture keeps the namespace alive, so it would stay silent after the end of a container.
        let watched = Arc::downgrade(&live.capturing);
        threads::spawn(move || {
            while let Some(capturing) = watched.upgrade().filter(|capturing| !capturing.is_stopped()) {
                if !process.is_running() {
                    *lock(&capturing.cause) = Some(format!("process {} has ended", process.id()));
                    return Stop(capturing).drain();
                }
                thread::sleep(TICK);
            }
        });
        Ok(live)
    }

    fn start_any(what: &str, tools: Vec<Tool>, options: &LiveOptions, is_over: IsOver<'_>) -> Result<Self, LiveError> {
        let start = |tool: &Tool| {
            let start = |tool: &Tool| Self::start_with(tool, options, GRACE, is_over);
            match tool.without_loopback_copies(options).as_ref().map(start) {
                // Its libpcap may be too old for that. Other errors recur, and then quote the user's own filter.
                None | Some(Err(LiveError::Failed { .. })) => start(tool),
                Some(outcome) => outcome,
            }
        };
        tool::try_tools(what, tools, |tool| match start(tool) {
            // Our own program lists the interfaces itself.
            Err(LiveError::Failed { what, message, cause: cause @ FailureCause::NoInterface }) if !tool.is_own() => {
                let message = list(tool).map_or(message, |list| error::no_such_interface(&list));
                Err(LiveError::Failed { what, message, cause })
            }
            outcome => outcome,
        })
    }

    fn start_with(tool: &Tool, options: &LiveOptions, grace: Duration, is_over: IsOver<'_>) -> Result<Self, LiveError> {
        let mut command = tool.command(&tool.arguments(options));
        // Ctrl-c goes to the whole process group, and would end the program before it has all packets.
        let spawn = if tool.lag().is_zero() { Program::spawn } else { Program::spawn_apart };
        let (program, stdout) = spawn(&mut command, grace).map_err(|error| LiveError::cannot_run(tool, &error))?;
        Self::open(Capturing::new(tool.clone(), program, false, options), stdout, options, is_over)
    }

    /// Waits until the interface is open.
    fn open(
        capturing: Arc<Capturing>,
        mut stdout: ChildStdout,
        options: &LiveOptions,
        is_over: IsOver<'_>,
    ) -> Result<Self, LiveError> {
        let Capturing { tool, program, .. } = &*capturing;
        let first = match program.wait_for_start(&mut stdout, is_over) {
            Some(first) => first,
            None if is_over() => {
                *lock(&capturing.cause) = Some(format!("{} was stopped before it had reported its start", tool.name()));
                capturing.stop();
                Vec::new()
            }
            None => {
                let code = program.wait();
                return Err(LiveError::of(tool, Some(&options.interface), code, &program.notes()));
            }
        };
        // What is on its way: in the pipe, and in the window and the buffers of an SSH connection.
        let underway = if capturing.is_remote { 16 << 20 } else { 1 << 20 };
        let output = ProgramOutput {
            first: Cursor::new(first),
            stdout: Some(stdout),
            capturing: capturing.clone(),
            bytes: 0,
            byte_limit: options.bytes.unwrap_or(u64::MAX),
            patience: program.grace(),
            // The content of the system's buffer, with headers.
            rest: (u64::from(options.buffer) << 21).saturating_add(underway),
            reports_silence: false,
        };
        let output = Masked::new(output);
        let feed = Feed { output, annotator: None, capturing: capturing.clone(), recorder: None, ended: false };
        Ok(Self { capturing, feed })
    }

    /// Whether the capture was asked to end.
    pub fn is_stopped(&self) -> bool {
        self.capturing.is_stopped()
    }

    /// Overwrites the password of a login in all packets, before they are saved or read.
    pub fn mask(&mut self, login: &OwnLogin) {
        self.feed.output.mask(login);
    }

    /// Saves all packets to files.
    pub fn record(&mut self, mut recorder: Recorder, options: &LiveOptions) {
        recorder.describe(options);
        if let Some(finder) = self.feed.annotator.as_ref().and_then(|annotator| annotator.finder()) {
            recorder.repeat_clients(finder.open_clients());
        }
        self.feed.recorder = Some(recorder);
    }

    /// Returns a handle for ending the capture.
    pub fn stop(&self) -> Stop {
        Stop(self.capturing.clone())
    }

    /// Returns the captured data.
    pub fn into_feed(self) -> Feed {
        self.feed
    }
}

impl Stop {
    /// Ends the capture at once. dumpcap and tcpdump lose the packets that the system hasn't passed to them yet.
    pub fn stop(&self) {
        self.0.stop();
    }

    /// Ends the capture as soon as the program has all packets up to now. This blocks for up to a few seconds, in which
    /// another thread must read the feed.
    pub fn drain(&self) {
        let Self(capturing) = self;
        let lag = capturing.tool.lag();
        let is_running = || !capturing.is_stopped();
        if !lag.is_zero() && is_running() {
            thread::sleep(lag);
            capturing.is_caught_up.store(false, Ordering::Relaxed);
            let deadline = Instant::now() + GRACE;
            while is_running() && !capturing.is_caught_up.load(Ordering::Relaxed) && Instant::now() < deadline {
                thread::sleep(SILENCE);
            }
        }
        capturing.stop();
    }

    /// Why the capture has ended, if it didn't fail and wasn't asked to.
    pub fn cause(&self) -> Option<String> {
        lock(&self.0.cause).clone()
    }

    /// Ends the capture, and returns the number of dropped packets. `None` if the program hasn't reported it.
    pub fn count_drops(&self) -> Option<u64> {
        self.0.stop();
        self.0.program.wait();
        self.0.reported_drops()
    }

    /// Whether that number may have some packets twice.
    pub fn may_count_copies(&self) -> bool {
        self.0.copies == Copies::OfLoopback
    }

    /// Returns tcpdump's report of dropped packets. Other programs include the numbers in their output.
    pub fn drops(&self) -> Option<String> {
        if self.0.tool.reports_drops() {
            return None;
        }
        let count = self.0.reported_drops().filter(|count| *count > 0)?;
        Some(plural(count, "packet(s) dropped by kernel or interface"))
    }
}

impl Read for Feed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.ended || buffer.is_empty() {
            return Ok(0);
        }
        let count = match &mut self.annotator {
            Some(annotator) => annotator.read(&mut self.output, buffer)?,
            None => self.output.read(buffer)?,
        };
        if count == 0 {
            self.ended = true;
            self.output.source.stdout = None;
            let failure = self.capturing.failure();
            if let Some((recorder, drops @ 1..)) = self.recorder.as_mut().zip(self.capturing.reported_drops()) {
                let conversion = self.annotator.as_ref().map(|annotator| &annotator.conversion);
                recorder.add_drops(drops, conversion).map_err(RecordingError::wrap)?;
            }
            self.recorder.as_mut().map_or(Ok(()), Recorder::finish).map_err(RecordingError::wrap)?;
            return failure.map_or(Ok(0), |failure| Err(io::Error::other(failure)));
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.take_read(buffer, count).map_err(RecordingError::wrap)?;
        }
        Ok(count)
    }
}

impl Read for ProgramOutput {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut count = self.first.read(buffer)?;
        if count == 0 {
            count = self.read_more(buffer)?;
        }
        if count == 0 && self.bytes == 0 {
            // The program has ended without a header. Readers and the recording still need a valid capture.
            self.stdout = None;
            self.first = Cursor::new(empty_capture());
            count = self.first.read(buffer)?;
        }
        self.bytes = self.bytes.saturating_add(count as u64);
        if self.capturing.is_stopped() {
            self.rest = self.rest.saturating_sub(count as u64);
        }
        if self.bytes >= self.byte_limit {
            self.capturing.stop();
        }
        Ok(count)
    }
}

fn empty_capture() -> Vec<u8> {
    let mut capture = Vec::new();
    pcapng::section_header(&mut capture, None, None);
    pcapng::interface(&mut capture, LinkType::RAW, Resolution::Microseconds);
    capture
}

impl ProgramOutput {
    /// Reads more output. Kills a program that continues after it was asked to end.
    fn read_more(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if self.patience.is_zero() || self.rest == 0 {
                // This isn't permitted if it runs as another user. It then ends when it writes to the closed pipe.
                self.stdout = None;
                self.capturing.program.kill();
                return Ok(0);
            }
            let Some(stdout) = &mut self.stdout else { return Ok(0) };
            let was_stopped = self.capturing.is_stopped();
            let start = Instant::now();
            let is_there = wait_for(stdout, self.patience.min(local::SILENCE));
            if start.elapsed() >= SILENCE {
                self.capturing.is_caught_up.store(true, Ordering::Relaxed);
            }
            if was_stopped {
                // Only count the time spent waiting: all captured packets are read, however long that takes.
                self.patience = self.patience.saturating_sub(start.elapsed());
            }
            if is_there {
                return stdout.read(buffer);
            }
            // A signal can end the wait early, and a program that ends no longer captures.
            if self.reports_silence && start.elapsed() >= local::SILENCE && !self.capturing.is_stopped() {
                return Err(io::ErrorKind::TimedOut.into());
            }
        }
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        if self.ended {
            return;
        }
        if self.recorder.is_some() {
            let stop = Stop(self.capturing.clone());
            if thread::Builder::new().spawn(move || stop.drain()).is_err() {
                self.capturing.stop();
            }
            // The recording must not end in the middle of a packet.
            let mut rest = vec![0; 1 << 16];
            while self.read(&mut rest).is_ok_and(|count| count > 0) {}
        }
        self.capturing.stop();
        self.output.source.stdout = None;
        self.capturing.program.wait();
    }
}

impl Capturing {
    fn new(tool: Tool, program: Program, is_remote: bool, options: &LiveOptions) -> Arc<Self> {
        let copies = tool.copies(options);
        let (stopped, is_caught_up) = (AtomicBool::new(false), AtomicBool::new(false));
        let capturing =
            Arc::new(Self { tool, program, is_remote, copies, stopped, is_caught_up, cause: Mutex::default() });
        let mut started = lock(&STARTED);
        started.retain(|earlier| earlier.strong_count() > 0);
        started.push(Arc::downgrade(&capturing));
        capturing
    }

    /// Asks the program to end.
    fn stop(&self) {
        if !self.stopped.swap(true, Ordering::Relaxed) {
            self.program.stop();
        }
    }

    fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    /// The number of dropped packets that the program has printed at its end.
    fn reported_drops(&self) -> Option<u64> {
        drops::count(&self.program.notes(), self.copies == Copies::All)
    }

    /// Waits for the program, and explains its end unless that is what the user asked for.
    fn failure(&self) -> Option<String> {
        let code = self.program.wait();
        // The exit code of ssh for its own errors.
        if self.is_remote && matches!(code, None | Some(255)) {
            let cause = error::unusual(&self.program.notes()).map_or_default(|cause| format!(": {cause}"));
            return Some(format!("the connection ended before the last packets arrived{cause}"));
        }
        (code != Some(0) && !self.is_stopped()).then(|| error::last_words(&self.program.notes()))
    }
}
