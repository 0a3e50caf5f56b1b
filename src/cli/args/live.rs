//! Arguments of `live`.

use clap::Args;

use super::interface::InterfaceArgs;
use super::session::SessionArgs;

/// Arguments of `live`.
#[derive(Debug, Args)]
#[command(override_usage = LIVE_USAGE, after_help = LIVE_EXAMPLES)]
pub(crate) struct LiveArgs {
    /// An interface or `any`, and a capture filter
    ///
    /// They are the same as -i and --capture-filter.
    #[arg(value_name = "IFACE [BPF]")]
    pub(crate) words: Vec<String>,
    #[command(flatten)]
    pub(crate) session: SessionArgs,
    #[command(flatten)]
    pub(crate) interface: InterfaceArgs,
}

impl LiveArgs {
    /// Whether the arguments name nothing to capture from.
    pub(crate) fn lists_interfaces(&self) -> bool {
        self.words.is_empty() && !self.interface.is_chosen()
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
