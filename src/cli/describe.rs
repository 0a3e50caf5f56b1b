//! `kafkascope describe`: what each client did.

use clap::Args;
use kafkascope_query::filter::Pattern;
use kafkascope_report::describe::{self, DescribeFormat, Scope};

use super::args::{Common, Files};
use super::common::End;
use super::filter::{self, FormatTraits};
use super::input;

/// Arguments of `describe`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DescribeArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Describe the clients with this id or address; `*` matches anything
    #[arg(long, value_name = "ID", value_parser = Pattern::wildcard)]
    client: Option<Pattern>,
    /// Describe a group and its members
    #[arg(long, value_name = "ID", value_parser = Pattern::wildcard)]
    group: Option<Pattern>,
    /// Describe a topic, its partitions and its clients
    #[arg(long, value_name = "NAME", value_parser = Pattern::wildcard)]
    topic: Option<Pattern>,
    /// Describe the broker with this id or address, and its clients
    #[arg(long, value_name = "ID", value_parser = Pattern::wildcard)]
    broker: Option<Pattern>,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(super) format: DescribeFormat,
}

const EXAMPLES: &str = "Examples:
  kafkascope describe shop.pcap                      the cluster, and the clients that stand out
  kafkascope describe shop.pcap --client 'billing*'  settings, time, records and events of clients
  kafkascope describe shop.pcap --topic orders       whether the records of a topic add up";

pub(super) fn run(arguments: &DescribeArgs, common: &Common) -> anyhow::Result<End> {
    let DescribeArgs { client, group, topic, broker, format, .. } = arguments;
    let scope = Scope { client: client.clone(), group: group.clone(), topic: topic.clone(), broker: broker.clone() };
    let subject = filter::subject(common);
    let traits = FormatTraits { is_whole: *format == DescribeFormat::Html, ..FormatTraits::default() };
    input::read_as(
        traits,
        &[],
        &|input, options, out| describe::write(input, (&scope, *format, &subject), options, out),
        common,
    )
}
