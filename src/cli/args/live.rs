//! Arguments of `live`.

use clap::Args;
use kafkascope_live::{DEFAULT_BUFFER, DEFAULT_SNAP_LENGTH};

use super::session::SessionArgs;
use super::shared::size_in;

/// Heading in the help.
const INTERFACE: &str = "Interface";

/// Arguments of `live`.
#[derive(Debug, Args)]
#[command(override_usage = LIVE_USAGE, after_help = LIVE_EXAMPLES)]
pub(crate) struct LiveArgs {
    /// An interface or `any`, and a capture filter
    ///
    /// See pcap-filter(7) for the syntax. Without a filter, TCP, DNS and ICMP are captured, including tunnels and IP
    /// fragments.
    #[arg(value_name = "IFACE [BPF]")]
    pub(crate) words: Vec<String>,
    /// Interface to capture from; the same as the argument IFACE
    #[arg(short, long, value_name = "IFACE", hide_short_help = true)]
    pub(crate) interface: Option<String>,
    #[command(flatten)]
    pub(crate) session: SessionArgs,
    /// Capture the traffic of a process's container
    ///
    /// This enters the network namespace of the process, and needs root, or the owner of a rootless container. The
    /// capture ends with the process. IFACE defaults to `any`.
    #[arg(long, value_name = "PID", value_parser = pid, allow_negative_numbers = true, help_heading = INTERFACE)]
    pub(crate) pid: Option<u32>,
    /// Capture on another host, through ssh
    ///
    /// HOST is anything that your `ssh` can log in to. It needs tcpdump or kafkascope-capture, and the permission to
    /// capture or to run one of them with `sudo -n`. IFACE defaults to `any`.
    #[arg(long, value_name = "HOST", conflicts_with = "pid", help_heading = INTERFACE)]
    pub(crate) ssh: Option<String>,
    /// Maximum number of bytes to capture per packet
    #[arg(short, long, value_name = "BYTES", default_value_t = DEFAULT_SNAP_LENGTH, allow_negative_numbers = true,
          value_parser = size_in(1, 1..=262_144), help_heading = INTERFACE)]
    pub(crate) snaplen: u32,
    /// Size of the system's packet buffer
    #[arg(short = 'B', long, value_name = "MIB", default_value_t = DEFAULT_BUFFER, allow_negative_numbers = true,
          value_parser = size_in(1 << 20, 1..=2047), help_heading = INTERFACE)]
    pub(crate) buffer: u32,
    /// Capture traffic between other hosts, too
    #[arg(long, help_heading = INTERFACE)]
    pub(crate) promiscuous: bool,
}

impl LiveArgs {
    /// Whether the arguments name nothing to capture from.
    pub(crate) fn lists_interfaces(&self) -> bool {
        self.words.is_empty() && self.interface.is_none() && self.pid.is_none() && self.ssh.is_none()
    }
}

fn pid(text: &str) -> Result<u32, &'static str> {
    match text.parse() {
        Ok(0) => Err("a container has this id when it isn't running"),
        Ok(pid) => Ok(pid),
        Err(_) => Err("expected a number; for a container, try: docker inspect -f '{{.State.Pid}}' NAME"),
    }
}

const LIVE_USAGE: &str = "kafkascope live [OPTIONS] [IFACE [BPF]]
       kafkascope live [OPTIONS] <--pid PID | --ssh HOST> [IFACE] [BPF]";

const LIVE_EXAMPLES: &str = "Examples:
  kafkascope live                              list interfaces
  kafkascope live any                          browse the traffic of all interfaces
  kafkascope live eth0 host 10.0.0.7 --list    print one line per message
  kafkascope live lo --export | jq .api        process messages as JSON
  kafkascope live --pid 4711                   browse the traffic of a container
  kafkascope live --ssh broker7 port 9092      browse the traffic of another host
  kafkascope live eth0 -w shop.pcapng --ring-size 100M --ring-files 10";
