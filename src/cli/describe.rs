//! `kafkascope describe`: how records flow, and what each client did.

use clap::Args;
use kafkascope_query::filter::Pattern;
use kafkascope_report::describe::{self, DescribeFormat, DescribeOptions, Scope};

use super::args::{Common, Files};
use super::common::End;
use super::filter::{self, FormatTraits};
use super::{check, input};

/// Arguments of `describe`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DescribeArgs {
    #[command(flatten)]
    pub(super) files: Files,
    #[command(flatten)]
    scope: ScopeArgs,
    /// Also show idle topics, working clients, healthy followers and routine events
    #[arg(long)]
    all: bool,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(super) format: DescribeFormat,
}

/// The options that choose subjects, in `describe` and `check`.
#[derive(Debug, Args)]
pub(crate) struct ScopeArgs {
    /// Follow the clients with this id or address; `*` matches anything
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
    pub(super) fn scope(&self) -> Scope {
        let Self { client, group, topic, broker } = self;
        Scope { client: client.clone(), group: group.clone(), topic: topic.clone(), broker: broker.clone() }
    }
}

const EXAMPLES: &str = "Examples:
  kafkascope describe shop.pcap                      where do records stop?
  kafkascope describe shop.pcap --client 'billing*'  records, latencies, settings and events of clients
  kafkascope describe shop.pcap --topic orders       offsets, lag, codec and sizes of each partition";

/// The captures as words of a command, unless they would need quoting or are too many.
fn typed_files(common: &Common) -> Option<String> {
    let is_plain =
        |name: &&str| !name.starts_with('-') && name.chars().all(|it| it.is_alphanumeric() || "._-/".contains(it));
    let names: Option<Vec<&str>> = common.capture.files.iter().map(|it| it.to_str().filter(is_plain)).collect();
    names.filter(|it| it.len() <= 3).map(|it| it.join(" "))
}

pub(super) fn run(arguments: &DescribeArgs, common: &Common) -> anyhow::Result<End> {
    let describe = DescribeOptions {
        scope: arguments.scope.scope(),
        format: arguments.format,
        all: arguments.all,
        thresholds: check::thresholds(common)?,
        subject: filter::subject(common),
        files: typed_files(common),
    };
    let traits = FormatTraits { is_whole: describe.format == DescribeFormat::Html, ..FormatTraits::default() };
    input::read_as(traits, &[], &|input, options, out| describe::write(input, &describe, options, out), common)
}
