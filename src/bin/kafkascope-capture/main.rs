//! Captures packets from an interface and writes them to standard output as pcapng. Used by `kafkascope live`.
//!
//! This is the only program of the project that needs privileges and links libpcap. It drops its privileges as soon
//! as the interface is open, before it parses the filter or reads a packet. Exit codes are documented in
//! [`kafkascope_live`].

#[cfg(all(feature = "live", libpcap))]
mod capture;
#[cfg(all(feature = "live", libpcap))]
mod interfaces;
#[cfg(target_os = "linux")]
mod namespace;
#[cfg(any(target_os = "linux", all(feature = "live", libpcap, unix)))]
mod privileges;

use std::ffi::OsString;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use kafkascope_base::quantity::duration;
use kafkascope_live::{DEFAULT_BUFFER, DEFAULT_SNAP_LENGTH};

/// Capture packets from an interface and write them to standard output as pcapng
#[derive(Debug, Parser)]
#[command(name = "kafkascope-capture", bin_name = "kafkascope-capture", version, max_term_width = 120)]
#[cfg_attr(not(all(feature = "live", libpcap)), allow(dead_code, reason = "without libpcap nothing is captured"))]
struct Options {
    /// Interface to capture from, or `any`
    #[arg(short, long, value_name = "IFACE", required_unless_present_any = ["list", "program"])]
    interface: Option<String>,
    /// Enter the network namespace of a process, with your own rights
    #[arg(long, value_name = "PID")]
    pid: Option<u32>,
    /// Capture filter, see pcap-filter(7) [default: all packets]
    #[arg(short, long, value_name = "BPF")]
    filter: Option<String>,
    /// Maximum number of bytes to capture per packet
    #[arg(short, long, value_name = "BYTES", default_value_t = DEFAULT_SNAP_LENGTH,
          value_parser = clap::value_parser!(u32).range(1..=262_144))]
    snaplen: u32,
    /// Size of the system's packet buffer
    #[arg(short = 'B', long, value_name = "MIB", default_value_t = DEFAULT_BUFFER,
          value_parser = clap::value_parser!(u32).range(1..=2047))]
    buffer: u32,
    /// Capture traffic between other hosts, too
    #[arg(long)]
    promiscuous: bool,
    /// Stop after N packets
    #[arg(short = 'c', long, value_name = "N")]
    packets: Option<u64>,
    /// Stop after TIME: 90s, 15m, 8h
    #[arg(long, value_name = "TIME", value_parser = duration_or_zero)]
    duration: Option<Duration>,
    /// List interfaces
    #[arg(short = 'D', long)]
    list: bool,
    /// Another capturing program to run in the namespace, for builds without libpcap.
    #[arg(last = true, hide = true, requires = "pid", conflicts_with_all = ["interface", "list"])]
    program: Vec<OsString>,
}

fn main() -> ExitCode {
    #[cfg(unix)]
    kafkascope_os::signals::prepare();
    let options = Options::parse();
    match run(&options) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("{}", failure.text);
            ExitCode::from(failure.exit)
        }
    }
}

/// With 0, the interface is only opened.
fn duration_or_zero(text: &str) -> Result<Duration, &'static str> {
    if text == "0" { Ok(Duration::ZERO) } else { duration(text) }
}

/// Why the program ends with an error.
#[derive(Debug)]
struct Failure {
    /// Exit code.
    exit: u8,
    /// Message for the user.
    text: String,
}

/// Who this process is when it opens the interface.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Identity {
    /// Who it was started as.
    Unchanged,
    /// An ordinary user in a user namespace of their own, where they may appear as root.
    #[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only Linux has namespaces"))]
    NamespaceOwner,
}

fn run(options: &Options) -> Result<(), Failure> {
    let Some(pid) = options.pid else { return use_libpcap(options, Identity::Unchanged) };
    #[cfg(target_os = "linux")]
    {
        let identity = namespace::enter(pid)?;
        match options.program.split_first() {
            Some((program, arguments)) => Err(namespace::execute(program, arguments, identity)),
            None => use_libpcap(options, identity),
        }
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _ = (pid, &options.program);
        let text = "only Linux has network namespaces".to_owned();
        Err(Failure { exit: kafkascope_live::EXIT_NAMESPACE, text })
    }
}

#[cfg(all(feature = "live", libpcap))]
fn use_libpcap(options: &Options, identity: Identity) -> Result<(), Failure> {
    match &options.interface {
        Some(interface) if !options.list => capture::run(interface, options, identity),
        _ => interfaces::print(),
    }
}

#[cfg(not(all(feature = "live", libpcap)))]
fn use_libpcap(_: &Options, _: Identity) -> Result<(), Failure> {
    let text = if cfg!(feature = "live") {
        "kafkascope-capture was built without libpcap; install its development files (libpcap-dev on Debian, Ubuntu \
         and Alpine, libpcap-devel on Fedora, libpcap on Arch), then run: touch build.rs && cargo build --release"
    } else {
        "kafkascope-capture was built without the feature `live`; run: cargo build --release"
    };
    Err(Failure { exit: kafkascope_live::EXIT_UNAVAILABLE, text: text.to_owned() })
}
