//! Arguments of `describe`.

use clap::Args;
use kafkascope_query::filter::Pattern;
use kafkascope_report::describe::{DescribeFormat, Scope};

use super::SUMMARIES;
use super::shared::Files;

/// Arguments of `describe`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, after_long_help = format!("{SUMMARIES}\n\n{EXAMPLES}"))]
pub(crate) struct DescribeArgs {
    #[command(flatten)]
    pub(super) files: Files,
    #[command(flatten)]
    pub(crate) scope: ScopeArgs,
    /// Also show idle topics, working clients, healthy followers and routine events
    #[arg(short, long)]
    pub(crate) all: bool,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(crate) format: DescribeFormat,
}

/// The options that choose subjects, in `describe` and `check`.
#[derive(Debug, Args)]
pub(crate) struct ScopeArgs {
    /// Follow clients by id or address; `*` is a wildcard
    #[arg(long, value_name = "ID", value_parser = Pattern::wildcard)]
    client: Option<Pattern>,
    /// Follow a group: its members, topics and brokers
    #[arg(long, value_name = "ID", value_parser = Pattern::wildcard)]
    group: Option<Pattern>,
    /// Follow a topic: its partitions and clients
    #[arg(long, value_name = "NAME", value_parser = Pattern::wildcard)]
    topic: Option<Pattern>,
    /// Follow the broker with this id or address, and its clients
    #[arg(long, value_name = "ID", value_parser = Pattern::wildcard)]
    broker: Option<Pattern>,
}

impl ScopeArgs {
    pub(crate) fn scope(&self) -> Scope {
        let Self { client, group, topic, broker } = self;
        Scope { client: client.clone(), group: group.clone(), topic: topic.clone(), broker: broker.clone() }
    }
}

const EXAMPLES: &str = "Examples:
  kafkascope describe shop.pcap                      where do records stop?
  kafkascope describe shop.pcap --client 'billing*'  records, latencies, settings and events of clients
  kafkascope describe shop.pcap --topic orders       offsets, lag, codec and sizes of each partition";
