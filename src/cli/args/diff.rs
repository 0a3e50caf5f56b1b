//! Arguments of `diff`.

use std::path::PathBuf;

use clap::Args;
use kafkascope_pages::diff::DiffFormat;

/// Arguments of `diff`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, override_usage = USAGE)]
pub(crate) struct DiffArgs {
    /// The captures before and after; `-` reads one from standard input
    #[arg(value_name = "FILE", required_unless_present_any = ["read", "tour"])]
    pub(super) files: Vec<PathBuf>,
    /// Print all differences, not just the first ones
    #[arg(short, long)]
    pub(crate) all: bool,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(crate) format: DiffFormat,
}

const USAGE: &str = "kafkascope diff [OPTIONS] <BEFORE> <AFTER>
       kafkascope diff [OPTIONS] -m <N> -m <N> <FILE> [FILE]";

const EXAMPLES: &str = "Filters and times apply to both captures.

Examples:
  kafkascope diff old.pcap new.pcap                       what is different since the upgrade?
  kafkascope diff old.pcap new.pcap -f client_id=billing  compare one client
  kafkascope diff -m 5 -m 9 shop.pcap                     compare two messages field by field";
