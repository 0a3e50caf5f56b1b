//! `kafkascope live`: captures messages from a network interface.

use kafkascope_base::text::sanitize;
use kafkascope_live::{self as live, DEFAULT_FILTER, Live, LiveError, LiveOptions, Process, Remote, Stop};
use kafkascope_tui::Subject;

use super::args::{Common, LiveArgs};
use super::common::{self, End};
use super::session::{Control, Session};

pub(super) fn run(arguments: &LiveArgs, common: &Common) -> anyhow::Result<End> {
    let is_elsewhere = arguments.pid.is_some() || arguments.ssh.is_some();
    let mut words = arguments.words.iter().map(String::as_str).peekable();
    let named = arguments.interface.as_deref().or_else(|| words.next_if(|word| !(is_elsewhere && starts_filter(word))));
    let Some(interface) = named.or(is_elsewhere.then_some("any")) else {
        return list_interfaces(common);
    };
    let has_filter = words.len() > 0;
    let filter = words.collect::<Vec<_>>().join(" ");
    let options = LiveOptions {
        interface: interface.to_owned(),
        filter: if has_filter { filter } else { DEFAULT_FILTER.to_owned() },
        snap_length: arguments.snaplen,
        buffer: arguments.buffer,
        promiscuous: arguments.promiscuous,
        packets: arguments.session.packets,
        bytes: arguments.session.size,
    };
    let mut session = Session::prepare(&arguments.session, common)?;
    session.buffer = (arguments.buffer as usize) << 20;
    // Packets from another host may be late because of the network.
    session.may_give_up = arguments.ssh.is_none();
    let recording = session.recording();
    let (place, name) = Place::reach(arguments, &options, common)?;
    if let Place::Host(remote) = &place {
        session.clock = remote.clock();
    }
    let start = || {
        let mut live = place.start(&options)?;
        if let Some(recording) = &recording {
            live.record(recording.start()?);
        }
        let stop = live.stop();
        Ok((live.into_feed(), stop))
    };
    session.run(Subject { name, ..Subject::default() }, start)
}

/// Where the interface is.
enum Place {
    Here,
    Process(Process),
    Host(Box<Remote>),
}

impl Place {
    /// Returns the place and the name of the capture. `ssh` may ask questions, so this precedes the terminal UI.
    fn reach(arguments: &LiveArgs, options: &LiveOptions, common: &Common) -> Result<(Self, String), LiveError> {
        let note = |text: &str| common::note(text, common);
        let interface = &options.interface;
        if let Some(host) = &arguments.ssh {
            let remote = Remote::connect(host, options, &note)?;
            note(&format!("running on {host}: {}", remote.command()));
            return Ok((Self::Host(Box::new(remote)), format!("{host}:{interface}")));
        }
        let Some(pid) = arguments.pid else { return Ok((Self::Here, interface.clone())) };
        let process = Process::find(pid)?;
        if process.shares_network() {
            note(&format!("process {pid} has no network namespace of its own; other processes are captured, too"));
        }
        Ok((Self::Process(process), format!("{interface} of process {pid}")))
    }

    fn start(self, options: &LiveOptions) -> Result<Live, LiveError> {
        match self {
            Self::Here => Live::start(options),
            Self::Process(process) => Live::start_in(process, options),
            Self::Host(remote) => remote.start(),
        }
    }
}

/// Whether an argument is the start of a filter instead of an interface. See pcap-filter(7).
fn starts_filter(word: &str) -> bool {
    const KEYWORDS: &str = "arp broadcast dst ether geneve greater host icmp icmp6 inbound ip ip6 len less mpls \
                            multicast net not outbound port portrange pppoes proto sctp src tcp udp vlan";
    word.is_empty()
        || word.contains(|character: char| character.is_whitespace() || "([!<>=&|".contains(character))
        || KEYWORDS.split(' ').any(|keyword| keyword == word)
}

impl Control for Stop {
    fn drain(&self) {
        self.drain();
    }

    fn stop(&self) {
        self.stop();
    }

    fn notes(&self) -> Vec<String> {
        self.cause().into_iter().chain(self.drops()).collect()
    }
}

/// Lists the interfaces that can be captured from.
fn list_interfaces(common: &Common) -> anyhow::Result<End> {
    let text: String = live::interfaces()?.iter().map(|line| sanitize(line) + "\n").collect();
    common::print(&text, common)
}
