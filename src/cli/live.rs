//! `kafkascope live`: captures messages from a network interface.

mod hints;

use std::thread;
use std::time::Duration;

use kafkascope_base::text::sanitize;
use kafkascope_base::threads;
use kafkascope_base::units::plural;
use kafkascope_live::{
    self as live, DEFAULT_FILTER, IsOver, Listening, Live, LiveError, LiveOptions, Process, Remote, Stop,
};
use kafkascope_tui::Subject;

use super::args::LiveArgs;
use super::context::Context;
use super::exit::End;
use super::session::{Control, Session, Totals};
use super::terminal::log;

/// How often a command that prints looks whether its interface is down.
const LINK_INTERVAL: Duration = Duration::from_millis(500);

pub(super) fn run(arguments: &LiveArgs, context: &Context) -> anyhow::Result<End> {
    if arguments.lists_interfaces() {
        return list_interfaces(context);
    }
    let is_elsewhere = arguments.pid.is_some() || arguments.ssh.is_some();
    let mut words = arguments.words.iter().map(String::as_str).peekable();
    let named = arguments.interface.as_deref().or_else(|| words.next_if(|word| !(is_elsewhere && starts_filter(word))));
    let interface = named.unwrap_or("any");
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
    let mut session = Session::prepare(&arguments.session, context)?;
    session.buffer = (arguments.buffer as usize) << 20;
    // Packets from another host may be late because of the network.
    session.may_give_up = arguments.ssh.is_none();
    let recording = session.recording();
    let explain = |error| hints::explain(error, arguments, &options, context.input.catalog);
    let (place, name) = Place::reach(arguments, &options, context).map_err(explain)?;
    if let Place::Host(remote) = &place {
        session.clock = remote.clock();
    }
    let listening = place.listening(&name, &options);
    let has_notes = !session.is_interactive() && !context.terminal.is_quiet;
    let is_over = session.start_limit();
    let start = || {
        let mut live = place.start(&options, &is_over).map_err(explain)?;
        if let Some(login) = context.input.topics.brokers().own_login() {
            live.mask(&login);
        }
        if let Some(recording) = &recording {
            live.record(recording.start(context)?);
        }
        if has_notes && !live.is_stopped() {
            // A program that reads the summary may expect nothing else from a capture without problems.
            if !context.output.style.has_json_summary {
                log(&listening.text());
            }
            report_link(listening.clone(), sanitize(interface));
        }
        let stop = live.stop();
        Ok((live.into_feed(), stop))
    };
    session.run(Subject { name, listening: Some(listening.clone()), ..Subject::default() }, start)
}

/// From now on, says when the interface is down, and when it is back. The capturing program just goes silent.
fn report_link(listening: Listening, interface: String) {
    threads::spawn(move || {
        loop {
            for (is_down, state) in [(true, "down"), (false, "up again")] {
                while listening.is_down() != is_down {
                    thread::sleep(LINK_INTERVAL);
                }
                log(&format!("the interface {interface} is {state}"));
            }
        }
    });
}

/// Where the interface is.
enum Place {
    Here,
    Process(Process),
    Host(Box<Remote>),
}

impl Place {
    /// Returns the place and the name of the capture. `ssh` may ask questions, so this precedes the terminal UI.
    fn reach(arguments: &LiveArgs, options: &LiveOptions, context: &Context) -> Result<(Self, String), LiveError> {
        let note = |text: &str| context.terminal.note(text);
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

    fn listening(&self, name: &str, options: &LiveOptions) -> Listening {
        let listening = Listening::new(name, &options.filter).with_snap_length(options.snap_length);
        match self {
            Self::Here => listening.watching(&options.interface, None),
            Self::Process(process) => listening.watching(&options.interface, Some(process)),
            Self::Host(_) => listening,
        }
    }

    fn start(self, options: &LiveOptions, is_over: IsOver<'_>) -> Result<Live, LiveError> {
        match self {
            Self::Here => Live::start_unless(options, is_over),
            Self::Process(process) => Live::start_in_unless(process, options, is_over),
            Self::Host(remote) => remote.start_unless(is_over),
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
        Vec::from_iter(self.cause())
    }

    fn count_drops(&self) -> Option<u64> {
        self.count_drops()
    }

    fn totals(&self, Totals { packets, messages }: Totals, has_json_summary: bool) -> Option<String> {
        // A program that reads the summary may expect nothing else, unless that lacks the drops.
        if has_json_summary {
            return self.drops();
        }
        let drops = match self.count_drops() {
            None => "drops unknown".to_owned(),
            Some(drops @ 1..) if self.may_count_copies() => format!("at most {drops} dropped"),
            Some(drops) => format!("{drops} dropped"),
        };
        let packets = plural(packets, "packet(s) read");
        Some(format!("{packets}, {drops}, {}", plural(messages, "Kafka message(s)")))
    }
}

/// Lists the interfaces that can be captured from.
fn list_interfaces(context: &Context) -> anyhow::Result<End> {
    let text: String = live::interfaces()?.iter().map(|line| sanitize(line) + "\n").collect();
    context.output.print(&text)
}
