//! Arguments of `packets`.

use clap::Args;
use kafkascope_formats::packets::list::PacketsFormat;

use super::shared::Files;

/// Arguments of `packets`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct PacketsArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_default_value = true)]
    pub(crate) format: PacketsFormat,
}

const EXAMPLES: &str = "Packets have Wireshark's numbers, and relative sequence numbers.

Examples:
  kafkascope packets -f packet=35 shop.pcapng            the connection of a cited packet
  kafkascope packets -f client_id=billing shop.pcapng    the connections of a client
  kafkascope show --packet 35 shop.pcapng                the headers and bytes of a packet";
