//! Copies packets from an interface to standard output.

use std::io::{self, IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime};

use kafkascope_base::time::Time;
use kafkascope_base::units::plural;
use kafkascope_live::{EXIT_FAILED, EXIT_NOT_PERMITTED, NO_LOOPBACK_COPIES};
use kafkascope_traffic::capture::LinkType;
use kafkascope_traffic::capture::drops::{counts_copies, without_loopback_copies};
use kafkascope_traffic::pcapng::{self, Resolution, Statistics, WrittenInterface, WrittenPacket};
use pcap::{Active, Capture, Error};

use crate::{Failure, Identity, Options, interfaces};

/// Time for which the system may collect packets before delivering them. (libpcap's immediate mode isn't used on
/// Linux: it reserves the maximum packet size for each packet, so that on loopback 64 MiB hold only 1,023 packets.)
const PATIENCE: Duration = Duration::from_millis(10);
/// Number of packets between checks for signals and limits.
const BATCH: u64 = 4096;
/// Buffer size from which packets are written.
const CHUNK: usize = 256 * 1024;
/// Time for reading the remaining packets after a request to stop. New ones keep arriving, so the buffer may never be
/// empty.
const LAST: Duration = Duration::from_secs(2);
/// Interval for reporting dropped packets.
const STATISTICS_EVERY: Duration = Duration::from_secs(1);

#[cfg(target_os = "linux")]
const RESOLUTION: Resolution = Resolution::Nanoseconds;
#[cfg(not(target_os = "linux"))]
const RESOLUTION: Resolution = Resolution::Microseconds;

/// Captures until a signal arrives, a limit is reached, or standard output is closed.
///
/// # Errors
/// When the interface can't be opened or disappears, or the filter is invalid.
pub(crate) fn run(interface: &str, options: &Options, identity: Identity) -> Result<(), Failure> {
    let stop = Arc::new(AtomicBool::new(false));
    for signal in signals() {
        let registered = signal_hook::flag::register(*signal, stop.clone());
        registered.map_err(|error| failed(format!("cannot handle signals: {error}")))?;
    }
    #[cfg(unix)]
    kafkascope_os::signals::take_over(signals());
    if io::stdout().is_terminal() {
        return Err(failed("standard output is a terminal; redirect it to a file or pipe".to_owned()));
    }
    let stdout = stdout().map_err(|error| cannot_write(&error))?;
    let opened = open(interface, options)?;
    #[cfg(unix)]
    crate::privileges::drop_privileges(identity)?;
    #[cfg(not(unix))]
    let _ = identity;
    let capture = filtered(opened, interface, options.filter.as_deref())?;
    let mut feed = Feed::new(stdout);
    feed.counted.has_copies = counts_copies(interface, options.filter.as_deref().unwrap_or_default());
    feed.begin(interface, options, LinkType(link_type(capture.get_datalink().0)));
    let outcome = feed.run(capture, options, &stop);
    feed.counted.report_drops();
    match feed.failed.take() {
        // The reader has closed standard output.
        Some(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        Some(error) => Err(cannot_write(&error)),
        None => outcome.map_err(|error| failed(message(&error))),
    }
}

/// Standard output without line buffering.
#[cfg(unix)]
type Stdout = std::fs::File;
#[cfg(not(unix))]
type Stdout = io::Stdout;

#[cfg(unix)]
fn stdout() -> io::Result<Stdout> {
    use std::os::fd::AsFd;

    Ok(Stdout::from(io::stdout().as_fd().try_clone_to_owned()?))
}

#[cfg(not(unix))]
fn stdout() -> io::Result<Stdout> {
    Ok(io::stdout())
}

fn signals() -> &'static [i32] {
    #[cfg(unix)]
    return &[signal_hook::consts::SIGTERM, signal_hook::consts::SIGINT, signal_hook::consts::SIGHUP];
    #[cfg(not(unix))]
    return &[signal_hook::consts::SIGTERM, signal_hook::consts::SIGINT];
}

fn open(interface: &str, options: &Options) -> Result<Capture<Active>, Failure> {
    let refused = |error: &Error| {
        let text = message(error);
        let lower = text.to_lowercase();
        if ["permi", "cap_net_raw", "privilege"].iter().any(|word| lower.contains(word)) {
            return Failure { exit: EXIT_NOT_PERMITTED, text };
        }
        let names = interfaces::names();
        if names.iter().any(|name| name == interface) {
            return failed(text);
        }
        failed(format!("no such interface; available: {}", names.join(", ")))
    };
    let capture = Capture::from_device(interface).map_err(|error| refused(&error))?;
    let capture = capture
        // libpcap reports an error for `any`, which doesn't support it.
        .promisc(options.promiscuous && interface != "any")
        .snaplen(options.snaplen.cast_signed())
        .buffer_size((options.buffer.min(2047) << 20).cast_signed())
        .immediate_mode(cfg!(not(target_os = "linux")))
        .timeout(PATIENCE.as_millis() as i32);
    #[cfg(target_os = "linux")]
    let capture = capture.precision(pcap::Precision::Nano);
    capture.open().map_err(|error| refused(&error))
}

fn filtered(mut capture: Capture<Active>, interface: &str, filter: Option<&str>) -> Result<Capture<Active>, Failure> {
    // The filter against copies needs the number of the interface in the link layer's header, which libpcap has since 1.10.
    let has_numbers = cfg!(target_os = "linux")
        && interface == "any"
        && capture.set_datalink(pcap::Linktype(LinkType::LINUX_SLL2.0.into())).is_ok();
    let invalid = |error| failed(format!("invalid filter {:?}: {}", filter.unwrap_or_default(), message(&error)));
    match filter.filter(|filter| !filter.trim().is_empty()) {
        Some(filter) if has_numbers => {
            // Alone, because the parentheses could make it valid.
            capture.compile(filter, true).map_err(invalid)?;
            capture.filter(&format!("{NO_LOOPBACK_COPIES} and ({filter})"), true)
        }
        None if has_numbers => capture.filter(NO_LOOPBACK_COPIES, true),
        _ => filter.map_or(Ok(()), |filter| capture.filter(filter, true)),
    }
    .map_err(invalid)?;
    // We wait ourselves, because libpcap wouldn't notice when standard output is closed.
    capture.setnonblock().map_err(|error| failed(message(&error)))
}

/// Converts a link type of libpcap (DLT) to that of capture files. Most have the same number.
fn link_type(number: i32) -> u16 {
    const RAW: u16 = 101;
    const LOOP: u16 = 108;
    match number {
        12 if cfg!(target_os = "openbsd") => LOOP,
        12 | 14 => RAW,
        number => u16::try_from(number).unwrap_or(u16::MAX),
    }
}

fn failed(text: String) -> Failure {
    Failure { exit: EXIT_FAILED, text }
}

fn cannot_write(error: &io::Error) -> Failure {
    failed(format!("cannot write to standard output: {error}"))
}

/// The text of an error without libpcap's prefix.
fn message(error: &Error) -> String {
    match error {
        Error::PcapError(text) => text.clone(),
        error => error.to_string(),
    }
}

/// Calls a function until it returns 0.
fn until_empty<E>(mut take: impl FnMut() -> Result<usize, E>) -> Result<(), E> {
    while take()? > 0 {}
    Ok(())
}

/// Writes packets to standard output.
struct Feed {
    stdout: Stdout,
    /// Pending blocks.
    out: Vec<u8>,
    /// The first error. Nothing is written after it.
    failed: Option<io::Error>,
    packets: u64,
    counted: Counted,
}

/// Extends libpcap's counters, which wrap around at 32 bits.
#[derive(Default)]
struct Counted {
    last: [u32; 3],
    sums: [u64; 3],
    /// The kernel counts each packet twice.
    has_copies: bool,
}

impl Counted {
    fn count(&mut self, now: [u32; 3]) {
        for ((last, sum), now) in self.last.iter_mut().zip(&mut self.sums).zip(now) {
            *sum += u64::from(now.wrapping_sub(*last));
            *last = now;
        }
    }

    /// The packets that were received, dropped by the interface, and dropped by the system.
    fn packets(&self) -> [u64; 3] {
        let [received, by_interface, by_system] = self.sums;
        if !self.has_copies {
            return self.sums;
        }
        [without_loopback_copies(received), by_interface, without_loopback_copies(by_system)]
    }

    /// Prints the final counts like tcpdump. A reader that has stopped early doesn't get those in the capture.
    fn report_drops(&self) {
        let [_, by_interface, by_system] = self.packets();
        let mut report = plural(by_system, "packet(s) dropped by kernel\n");
        if by_interface > 0 {
            report += &plural(by_interface, "packet(s) dropped by interface\n");
        }
        // Nothing can be done about a closed standard error.
        let _ = io::stderr().write_all(report.as_bytes());
    }
}

impl Feed {
    fn new(stdout: Stdout) -> Self {
        Self { stdout, out: Vec::with_capacity(2 * CHUNK), failed: None, packets: 0, counted: Counted::default() }
    }

    /// Writes the section header and the interface description.
    fn begin(&mut self, interface: &str, options: &Options, link: LinkType) {
        pcapng::section_header(&mut self.out, None, Some(concat!("kafkascope-capture ", env!("CARGO_PKG_VERSION"))));
        let interface = WrittenInterface {
            link,
            resolution: RESOLUTION,
            snap_length: options.snaplen,
            name: Some(interface),
            filter: options.filter.as_deref(),
        };
        pcapng::described_interface(&mut self.out, &interface);
        self.write();
    }

    /// Captures until the end.
    fn run(&mut self, mut capture: Capture<Active>, options: &Options, stop: &AtomicBool) -> Result<(), Error> {
        let end = options.duration.and_then(|duration| Instant::now().checked_add(duration));
        let mut next_statistics = Instant::now() + STATISTICS_EVERY;
        let left =
            |feed: &Self| options.packets.map_or(BATCH, |packets| packets.saturating_sub(feed.packets).min(BATCH));
        let outcome = loop {
            let now = Instant::now();
            if left(self) == 0 || self.failed.is_some() {
                break Ok(());
            }
            if stop.load(Ordering::Relaxed) || end.is_some_and(|end| now >= end) {
                // Wait for packets that the system still collects.
                std::thread::sleep(2 * PATIENCE);
                let end = Instant::now() + LAST;
                break until_empty(|| {
                    let is_over = left(self) == 0 || self.failed.is_some() || Instant::now() >= end;
                    if is_over { Ok(0) } else { self.take(&mut capture, left(self)) }
                });
            }
            if now >= next_statistics {
                self.statistics(&mut capture, options);
                next_statistics = now + STATISTICS_EVERY;
            }
            match self.take(&mut capture, left(self)) {
                Ok(0) => {
                    let until = end.map_or(next_statistics, |end| next_statistics.min(end));
                    self.wait(&capture, until.saturating_duration_since(Instant::now()));
                }
                Ok(_) => {}
                Err(error) => break Err(error),
            }
        };
        self.statistics(&mut capture, options);
        outcome
    }

    /// Writes available packets, up to a limit. Returns their number.
    fn take(&mut self, capture: &mut Capture<Active>, most: u64) -> Result<usize, Error> {
        let taken = capture.dispatch(usize::try_from(most).ok(), |packet| {
            let header = packet.header;
            #[allow(
                clippy::useless_conversion,
                clippy::allow_attributes,
                reason = "their types differ between systems"
            )]
            let (seconds, fraction) = (i64::from(header.ts.tv_sec), i64::from(header.ts.tv_usec));
            let unit = if RESOLUTION == Resolution::Nanoseconds { 1 } else { 1000 };
            let time = Time::from_nanoseconds(seconds.saturating_mul(Time::SECOND).saturating_add(fraction * unit));
            let packet = WrittenPacket { time, data: packet.data, original_length: header.len, comments: &[] };
            pcapng::packet(&mut self.out, &packet, RESOLUTION);
            self.packets += 1;
            if self.out.len() >= CHUNK {
                self.write();
            }
        });
        self.write();
        match taken {
            Err(Error::TimeoutExpired) => Ok(0),
            taken => taken,
        }
    }

    /// Writes the number of dropped packets.
    fn statistics(&mut self, capture: &mut Capture<Active>, options: &Options) {
        // If the interface has disappeared, the last counts are still valid.
        if let Ok(now) = capture.stats() {
            // libpcap reads this from /sys, where an interface of the same name belongs to another namespace.
            let by_interface = if options.pid.is_some() { 0 } else { now.if_dropped };
            self.counted.count([now.received, by_interface, now.dropped]);
        }
        let since_1970 = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let [received, dropped_by_interface, dropped_by_system] = self.counted.packets();
        let time = Time::saturating_from(since_1970.as_nanos().cast_signed());
        let statistics = Statistics { time, received, dropped_by_interface, dropped_by_system };
        pcapng::statistics(&mut self.out, &statistics, RESOLUTION);
        self.write();
    }

    fn write(&mut self) {
        if self.failed.is_none() {
            self.failed = self.stdout.write_all(&self.out).and_then(|()| self.stdout.flush()).err();
        }
        self.out.clear();
    }

    /// Waits for packets, a signal, or the end of the reader.
    #[cfg(unix)]
    fn wait(&mut self, capture: &Capture<Active>, longest: Duration) {
        use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
        use std::os::fd::AsFd;

        // A signal that arrives just before polling is noticed after this time.
        const LONGEST: Duration = Duration::from_millis(200);
        let timeout =
            PollTimeout::try_from(longest.clamp(Duration::from_millis(1), LONGEST)).unwrap_or(PollTimeout::ZERO);
        let mut waited =
            [PollFd::new(capture.as_fd(), PollFlags::POLLIN), PollFd::new(self.stdout.as_fd(), PollFlags::empty())];
        // Signals are handled by the caller.
        let _ = poll(&mut waited, timeout);
        let [_, stdout] = waited;
        if stdout.revents().is_some_and(|events| events.intersects(PollFlags::POLLERR | PollFlags::POLLHUP)) {
            self.failed = Some(io::ErrorKind::BrokenPipe.into());
        }
    }

    #[cfg(not(unix))]
    fn wait(&mut self, _: &Capture<Active>, longest: Duration) {
        std::thread::sleep(longest.min(PATIENCE));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_until_nothing_is_left() {
        let mut left = 10_000_usize;
        let outcome = until_empty(|| {
            let taken = left.min(4096);
            left -= taken;
            Ok::<_, Error>(taken)
        });
        assert!(outcome.is_ok());
        assert_eq!(left, 0);
        assert!(until_empty(|| Err(Error::NoMorePackets)).is_err());
    }
}
