//! Arguments of `live`.

use clap::Args;
use kafkascope_io::live::{DEFAULT_BUFFER, DEFAULT_SNAP_LENGTH};

use super::{SessionArgs, size_in};

/// Heading in the help.
const INTERFACE: &str = "Interface";

/// Arguments of `live`.
#[derive(Debug, Args)]
#[command(override_usage = "kafkascope live [OPTIONS] [IFACE [BPF]]", after_help = LIVE_EXAMPLES)]
pub(crate) struct LiveArgs {
    /// Interface to capture from, or `any`, and a capture filter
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

const LIVE_EXAMPLES: &str = "Examples:
  kafkascope live                              list interfaces
  kafkascope live any                          browse the traffic of all interfaces
  kafkascope live eth0 host 10.0.0.7 --list    print one line per message
  kafkascope live lo --export | jq .api        process messages as JSON
  kafkascope live eth0 -w shop.pcapng --ring-size 100M --ring-files 10";
