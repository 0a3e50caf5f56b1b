//! What a live capture listens to, for telling the user why it may be silent.
//!
//! An interface is never known to be down if it is `any`, on another host, or on Windows.

use std::fs;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use kafkascope_base::text::sanitize;
use kafkascope_base::threads;

use super::{DEFAULT_FILTER, DEFAULT_SNAP_LENGTH, Process, lock};

/// The system is asked at most this often, because it answers with all of its interfaces.
const REFRESH: Duration = Duration::from_millis(200);
/// How often a command that prints looks whether its interface is down.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);

/// The interface and the capture filter of a live capture.
#[derive(Debug, Clone)]
pub struct Listening {
    name: String,
    filter: String,
    snap_length: u32,
    /// None if the state of the interface can't be known.
    link: Option<Arc<Link>>,
}

/// An interface of this host.
#[derive(Debug)]
struct Link {
    interface: String,
    /// A process in its network namespace, if that isn't ours.
    pid: Option<u32>,
    /// When the system was last asked, and whether the interface was down.
    last_answer: Mutex<Option<(Instant, bool)>>,
}

impl Listening {
    /// Describes a capture whose interface is never known to be down.
    pub fn new(name: &str, filter: &str) -> Self {
        Self { name: name.to_owned(), filter: filter.to_owned(), snap_length: DEFAULT_SNAP_LENGTH, link: None }
    }

    #[must_use]
    pub(crate) fn with_snap_length(self, snap_length: u32) -> Self {
        Self { snap_length, ..self }
    }

    /// Follows the state of an interface in our network namespace, or in that of a process.
    #[must_use]
    pub(crate) fn watching(self, interface: &str, process: Option<&Process>) -> Self {
        let pid = process.filter(|process| !process.shares_network()).map(Process::id);
        let link = Link { interface: interface.to_owned(), pid, last_answer: Mutex::default() };
        Self { link: Some(Arc::new(link)), ..self }
    }

    /// One line that is safe to print, such as `listening on lo with the capture filter "port 1"`.
    pub fn text(&self) -> String {
        let filter = match self.filter.trim() {
            "" => "without a capture filter".to_owned(),
            DEFAULT_FILTER => "with the default capture filter (TCP, DNS, ICMP, tunnels)".to_owned(),
            filter => format!("with the capture filter \"{}\"", sanitize(filter)),
        };
        let text = format!("listening on {} {filter}", sanitize(&self.name));
        if self.snap_length == DEFAULT_SNAP_LENGTH { text } else { format!("{text}, snap length {}", self.snap_length) }
    }

    /// Whether the interface is known to be switched off or without a carrier.
    pub fn is_down(&self) -> bool {
        self.link.as_ref().is_some_and(|link| link.is_down())
    }

    /// From now on, says when the interface is down, and when it is back. The capturing program just goes silent.
    pub fn report_link(&self, report: fn(&str)) {
        let Some(link) = self.link.clone() else { return };
        threads::spawn(move || {
            loop {
                for (is_down, state) in [(true, "down"), (false, "up again")] {
                    while link.is_down() != is_down {
                        thread::sleep(REPORT_INTERVAL);
                    }
                    report(&format!("the interface {} is {state}", sanitize(&link.interface)));
                }
            }
        });
    }
}

impl Link {
    fn is_down(&self) -> bool {
        let mut last_answer = lock(&self.last_answer);
        if let Some((asked, is_down)) = *last_answer
            && asked.elapsed() < REFRESH
        {
            return is_down;
        }
        let is_down = match self.pid {
            Some(pid) => is_down_in_namespace(&self.interface, pid),
            None => is_down_here(&self.interface),
        };
        // An interface that was removed while it was down hasn't come back.
        let is_down = is_down.unwrap_or(matches!(*last_answer, Some((_, true))));
        *last_answer = Some((Instant::now(), is_down));
        is_down
    }
}

/// `/sys/class/net` wouldn't do: it shows the namespace that it was mounted in.
#[cfg(unix)]
fn is_down_here(interface: &str) -> Option<bool> {
    use nix::net::if_::InterfaceFlags;

    let entry = nix::ifaddrs::getifaddrs().ok()?.find(|entry| entry.interface_name == interface)?;
    Some(!entry.flags.contains(InterfaceFlags::IFF_UP | InterfaceFlags::IFF_RUNNING))
}

#[cfg(not(unix))]
fn is_down_here(_: &str) -> Option<bool> {
    None
}

/// The flags of an interface can only be read inside its namespace. But Linux makes every interface that is up join the
/// multicast group of all hosts, and shows that to other namespaces. A missing carrier isn't noticed.
fn is_down_in_namespace(interface: &str, pid: u32) -> Option<bool> {
    let is_listed = |table: &str| {
        let text = fs::read_to_string(format!("/proc/{pid}/net/{table}")).ok()?;
        let mut names = text.lines().filter_map(|line| line.split_once(':')?.0.split_whitespace().next_back());
        Some(names.any(|name| name == interface))
    };
    let has_joined = is_listed("igmp")?;
    is_listed("dev")?.then_some(!has_joined)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_filter_and_an_unusual_snap_length() {
        assert_eq!(Listening::new("lo", "port 1").text(), "listening on lo with the capture filter \"port 1\"");
        let short = Listening::new("lo", "").with_snap_length(96);
        assert_eq!(short.text(), "listening on lo without a capture filter, snap length 96");
        assert!(Listening::new("lo", DEFAULT_FILTER).text().contains("the default capture filter"));
        assert!(!Listening::new("a\x1b[2J", "b\nc").text().contains(['\x1b', '\n']));
    }

    #[test]
    fn unknown_interfaces_are_not_down() {
        assert!(!Listening::new("any", "").watching("any", None).is_down());
        assert_eq!(is_down_in_namespace("any", std::process::id()), None);
    }
}
