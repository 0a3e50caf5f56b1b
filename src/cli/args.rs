//! Command line arguments. Doc comments are the texts of `--help`; `-h` shows their first paragraph.

mod common;
mod describe;
mod diff;
mod encode;
pub(super) mod export;
mod interface;
mod live;
mod packets;
mod proxy;
mod schema;
mod session;
mod shared;
mod values;

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use kafkascope_base::quantity::DURATIONS;
use kafkascope_findings::Severity;
use kafkascope_formats::format::Format;
use kafkascope_formats::records::RecordsFormat;
use kafkascope_formats::slice::Level;
use kafkascope_formats::{exchanges, list};
use kafkascope_pipeline::Numbers;
use kafkascope_report::findings::CheckFormat;
use kafkascope_report::stats::StatsFormat;

pub(crate) use self::common::{CaptureOptions, Color, Common, SummaryFormat};
pub(crate) use self::describe::{DescribeArgs, ScopeArgs};
pub(crate) use self::diff::DiffArgs;
pub(crate) use self::encode::EncodeArgs;
pub(crate) use self::export::{ExportArgs, ExportFormat};
pub(crate) use self::interface::{InterfaceArgs, LIVE_CAPTURE, LimitArgs};
pub(crate) use self::live::LiveArgs;
pub(crate) use self::packets::PacketsArgs;
pub(crate) use self::proxy::ProxyArgs;
pub(crate) use self::schema::{FetchArgs, SchemaCommand};
pub(crate) use self::session::SessionArgs;
pub(crate) use self::shared::Files;
use self::shared::severity;
pub(crate) use self::values::ValueOptions;
use super::formats::{ExplainFormat, LayoutFormat, ListFormat, ShowFormat};

/// A parsed command line, which has yet to be [resolved](super::resolve).
#[derive(Debug)]
pub(crate) struct CommandLine {
    pub(super) command: Command,
    pub(super) common: Common,
    /// The files of `-r`, followed by the captures among the arguments. The tour is one of them.
    pub(super) files: Vec<PathBuf>,
    /// What `-i` and its options put in the place of files.
    pub(super) interface: Option<InterfaceArgs>,
    /// The user has named the format `json`, which this command only has as lines.
    pub(super) names_json: bool,
    /// The options that were given although they have no effect on the command.
    pub(super) idle_options: Vec<String>,
}

impl CommandLine {
    pub(super) fn new(mut command: Command, mut common: Common) -> Self {
        let mut files = std::mem::take(&mut common.capture.files);
        files.extend(command.take_captures());
        Self { command, common, files, interface: None, names_json: false, idle_options: Vec::new() }
    }

    /// Whether `-f help` asks for the fields of filters instead of the command's results.
    pub(super) fn asks_for_fields(&self) -> bool {
        self.common.capture.filter.as_deref() == Some("help")
    }

    /// Whether the result depends on no capture, schema or filter.
    pub(super) fn prints_documentation(&self) -> bool {
        match &self.command {
            Command::Completions { .. } | Command::Man(_) => true,
            Command::Check(check) if !check.reads_captures() => true,
            _ => self.asks_for_fields(),
        }
    }

    /// The file of `--config`.
    pub(super) fn settings_file(&self) -> Option<&std::path::Path> {
        match &self.command {
            Command::Schema(SchemaCommand::Fetch(fetch)) => fetch.config.as_deref(),
            _ => self.common.config.as_deref(),
        }
    }

    /// Whether `--json` has yet to be replaced by the command or format that writes JSON.
    pub(super) fn asks_for_json(&self) -> bool {
        let is_own = matches!(self.command, Command::Schema(SchemaCommand::Show { .. } | SchemaCommand::Error { .. }));
        self.common.json && !is_own
    }
}

/// Maximum width of the help, in columns.
pub(super) const HELP_WIDTH: usize = 100;

/// The whole command line.
#[derive(Debug, Parser)]
#[command(
    name = "kafkascope",
    bin_name = "kafkascope",
    version,
    about = "Packet dissector and protocol analyzer for Apache Kafka",
    max_term_width = HELP_WIDTH,
    arg_required_else_help = true,
    subcommand_negates_reqs = true,
    override_usage = USAGE,
    after_help = EXAMPLES
)]
pub(super) struct Arguments {
    #[command(subcommand)]
    pub(super) command: Option<Command>,
    #[command(flatten)]
    pub(super) files: Files,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) const USAGE: &str = "kafkascope [OPTIONS] <FILE>...\n       kafkascope <COMMAND> [OPTIONS] ...";

pub(super) const EXAMPLES: &str = "Without a command, the options of `open` and `list` apply.

Examples:
  kafkascope live eth0                     browse live traffic
  kafkascope shop.pcapng                   browse a capture
  kafkascope explain -r dump.txt           decode bytes from a log or a test
  kafkascope export shop.pcapng | jq .api  process messages as JSON
  kafkascope list shop.pcapng              print one line per message
  kafkascope show -m 5 shop.pcapng         print message 5 as a tree
  kafkascope layout Metadata               look up a message type";

/// Three commands sum up the same traffic, so their pages and the program's say which one answers what.
pub(super) const SUMMARIES: &str = "Which summary:
  Use `stats` to count and rank: who sends most, what is slow, what fails.
  Use `describe` to follow records to their consumers, and see where they stop.
  Use `list --fold` to see which requests each client repeats, and the answers.";

/// Subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Browse captures interactively (default on a terminal)
    #[command(after_help = OPEN_EXAMPLES)]
    Open(Files),
    /// Capture from a network interface; without one, list interfaces
    Live(LiveArgs),
    /// See your client's traffic through a local proxy, also with TLS
    Proxy(ProxyArgs),
    /// Print one line per message (default when output is piped)
    List(ListArgs),
    /// Print messages or packets as annotated trees
    ///
    /// The offsets in a message count from its size field. For offsets in the TCP stream or in the file, open the
    /// message in the terminal UI, and press `o`. To see a field's place in its packet, select the field there, and
    /// press `z`.
    Show(ShowArgs),
    /// Print one line per packet, with TCP details and retransmissions
    Packets(PacketsArgs),
    /// Print one line per produced or fetched record
    Records(RecordsArgs),
    /// Write messages as JSON, CSV or Parquet
    ///
    /// To leave out records or names, export a copy of the capture that `slice --redact` has written.
    Export(ExportArgs),
    /// Summarize clients, APIs, topics, groups and errors
    ///
    /// Latency is what the client waited for a response. Delay is the latency without intended waits, such as a long poll,
    /// and without the time behind earlier requests. Errors don't include routine codes such as `MEMBER_ID_REQUIRED`.
    #[command(after_help = STATS_EXAMPLES, after_long_help = format!("{SUMMARIES}\n\n{STATS_EXAMPLES}"))]
    Stats(StatsArgs),
    /// Say what each client did: settings, waits, records, events
    Describe(DescribeArgs),
    /// Find problems: errors, rebalances, misconfigured clients
    Check(CheckArgs),
    /// Compare two captures, or two messages
    Diff(DiffArgs),
    /// Save messages or packets as a capture, without secrets
    ///
    /// Messages are saved in generated packets, decrypted, and with the messages that are needed to decode them. To keep
    /// retransmissions, windows and failed connections, save the captured packets with --packets.
    Slice(SliceArgs),
    /// Decode pasted bytes: hex, hex dumps, source code arrays, base64
    Explain(ExplainArgs),
    /// Turn JSON into messages: hex, source code or a capture
    Encode(EncodeArgs),
    /// Show the byte layout of a message type
    Layout(LayoutArgs),
    /// Look up and compare schemas and error codes; save a registry
    #[command(subcommand)]
    Schema(SchemaCommand),
    /// Print a completion script for a shell
    #[command(after_help = COMPLETION_EXAMPLES)]
    Completions {
        /// Your shell
        shell: Shell,
    },
    /// Print the manual page
    ///
    /// A terminal gets text. Files and pipes get roff, for `man -l -`.
    #[command(after_help = MAN_EXAMPLES)]
    Man(ManArgs),
}

const OPEN_EXAMPLES: &str = "In the terminal UI, `?` shows the keys, and `q` quits.

Examples:
  kafkascope open shop.pcapng                  browse a capture
  kafkascope open -f topic=orders shop.pcapng  start with a filter
  kafkascope open --keylog keys.txt tls.pcap   decrypt TLS
  kafkascope open request.bin                  browse raw bytes or a hex dump";

/// Arguments of `man`.
#[derive(Debug, Args)]
pub(crate) struct ManArgs {
    /// Print the page of this command
    pub(crate) command: Vec<String>,
    /// Write the pages of all commands to FOLDER
    #[arg(long, value_name = "FOLDER", conflicts_with = "command")]
    pub(crate) all: Option<PathBuf>,
}

const COMPLETION_EXAMPLES: &str = "Examples:
  mkdir -p ~/.local/share/bash-completion/completions ~/.zfunc ~/.config/fish/completions
  kafkascope completions bash > ~/.local/share/bash-completion/completions/kafkascope
  kafkascope completions zsh > ~/.zfunc/_kafkascope    with ~/.zfunc in fpath
  kafkascope completions fish > ~/.config/fish/completions/kafkascope.fish";

const MAN_EXAMPLES: &str = "Examples:
  kafkascope man | man -l -
  kafkascope man schema diff > kafkascope-schema-diff.1
  kafkascope man --all /usr/local/share/man/man1";

/// Arguments of `list`.
#[derive(Debug, Default, Args)]
#[command(after_help = LIST_EXAMPLES, group = ArgGroup::new("has_formats").args(["fold", "fields", "events"]).multiple(true))]
pub(crate) struct ListArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Print one line per request and response
    #[arg(long)]
    pub(crate) exchanges: bool,
    /// Print one line per change, such as a new leader
    ///
    /// Changes are those of leaders, brokers, topics, settings, ACLs, offsets and errors.
    #[arg(long, conflicts_with = "exchanges")]
    pub(crate) events: bool,
    /// Print a few lines per client: what it repeats
    ///
    /// Use it to see which requests each client repeats, and the answers. A line stands for a client's exchanges of one
    /// API, subject and outcome. Clients with errors, loops, changes or silence come first. With --fields, each line also
    /// shows what those fields did.
    #[arg(long, conflicts_with_all = ["exchanges", "events"])]
    pub(crate) fold: bool,
    /// Format of --fields, --fold or --events [default: text]
    #[arg(long, value_name = "FORMAT", hide_short_help = true, requires = "has_formats")]
    pub(crate) format: Option<ListFormat>,
    /// Print these fields of each message: time,api,topic
    ///
    /// They are those of filters; `-f help` lists them. In files and pipes, tabs separate the fields, and there is no
    /// heading. Commas separate the values of one field. CSV has a heading, and JSON has arrays for fields that can repeat.
    #[arg(long, value_name = "FIELD,...", value_delimiter = ',', conflicts_with = "events")]
    pub(crate) fields: Vec<String>,
}

const LIST_EXAMPLES: &str = "Examples:
  kafkascope list -f error shop.pcapng        find the responses with errors
  kafkascope list --fold shop.pcapng          see what each client repeats
  kafkascope list --exchanges -f 'Produce latency>100ms' shop.pcapng
  kafkascope list --fields time,client_id,topic -f Produce shop.pcapng";

impl ListArgs {
    pub(crate) fn format(&self) -> &'static Format {
        if self.exchanges { &exchanges::FORMAT } else { &list::FORMAT }
    }
}

impl Command {
    /// `kafkascope list FILE...`
    pub(crate) fn list(files: Files) -> Self {
        Self::List(ListArgs { files, ..ListArgs::default() })
    }

    /// Whether it picks the messages of `-m` itself. For all others, `-m` is a filter on `index`.
    pub(super) fn picks_messages(&self) -> bool {
        match self {
            Self::List(list) => !list.fold && !list.events,
            Self::Show(_) | Self::Records(_) | Self::Export(_) | Self::Slice(_) | Self::Diff(_) => true,
            _ => false,
        }
    }

    fn take_captures(&mut self) -> Vec<PathBuf> {
        match self {
            Self::Open(files)
            | Self::List(ListArgs { files, .. })
            | Self::Show(ShowArgs { files, .. })
            | Self::Packets(PacketsArgs { files, .. })
            | Self::Export(ExportArgs { files, .. })
            | Self::Records(RecordsArgs { files, .. })
            | Self::Describe(DescribeArgs { files, .. })
            | Self::Stats(StatsArgs { files, .. })
            | Self::Check(CheckArgs { files, .. })
            | Self::Slice(SliceArgs { files, .. }) => std::mem::take(&mut files.files),
            Self::Diff(DiffArgs { files, .. }) => std::mem::take(files),
            Self::Live(_)
            | Self::Proxy(_)
            | Self::Explain(_)
            | Self::Encode(_)
            | Self::Layout(_)
            | Self::Schema(_)
            | Self::Completions { .. }
            | Self::Man(_) => Vec::new(),
        }
    }
}

/// Arguments of `show`.
#[derive(Debug, Args)]
#[command(after_help = SHOW_EXAMPLES)]
pub(crate) struct ShowArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Packets with these numbers instead of messages: 5, 5-9, 5-, or 1,5-9
    ///
    /// Numbers are those of `packets` and of Wireshark. The formats are text, dump and json.
    #[arg(
        long,
        value_name = "N",
        allow_hyphen_values = true,
        value_delimiter = ',',
        conflicts_with = "message",
        required_if_eq("format", "json")
    )]
    pub(crate) packet: Vec<Numbers>,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_default_value = true)]
    pub(crate) format: ShowFormat,
}

const SHOW_EXAMPLES: &str = "Examples:
  kafkascope show -m 5 shop.pcapng                fields with their offsets
  kafkascope show -m 5 --format dump shop.pcapng  the bytes as a hex dump
  kafkascope show -f fault shop.pcapng            all malformed messages
  kafkascope show --packet 35 shop.pcapng         a packet with its headers";

/// Arguments of `records`.
#[derive(Debug, Args)]
#[command(after_help = RECORDS_EXAMPLES)]
pub(crate) struct RecordsArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(crate) format: RecordsFormat,
    /// Print these fields, separated by tabs: key,value
    ///
    /// They are the columns of `export --table records`, and the other fields that have one value for each record. A text
    /// of one line is printed as it is, so `kcat -P -K` can read keys and values. Others get backslash escapes.
    #[arg(long, value_name = "FIELD,...", value_delimiter = ',')]
    pub(crate) fields: Vec<String>,
}

const RECORDS_EXAMPLES: &str = "Filters and --count select records instead of messages.

Examples:
  kafkascope records -f key=user-42 shop.pcapng    who produced and fetched it
  kafkascope records -f refund shop.pcapng         records that show this word
  kafkascope records -f 'topic=orders offset>=100' shop.pcapng
  kafkascope records -f 'topic=orders Produce' --format value shop.pcapng | jq .total
  kafkascope records -i lo -f topic=audit --format value";

/// Arguments of `stats`.
#[derive(Debug, Args)]
pub(crate) struct StatsArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Print one table in full, or group by fields: host,topic
    ///
    /// The tables are api, client, topic, partition, group, member, rebalance, transaction, error, connection and
    /// broker. The fields are `host` and those of filters, such as `user` or `records.key`; `-f help` lists them.
    /// `group` with `topic`, `partition` or both also has the lag, and is sorted by it.
    #[arg(long, value_name = "FIELD", value_delimiter = ',')]
    pub(crate) by: Vec<String>,
    /// Put the rows with the largest COLUMN first: bytes, p99, lag
    ///
    /// COLUMN is a title, or a key of the JSON output. `latency` and `delay` stand for their maximum. `p99` is that of
    /// the delay, which leaves out waits for data, members or quotas; `'latency p99'` includes them. Fields can also be
    /// sorted by `largest_record`, `age_min`, `age_mean` and `age_max`, which adds these columns.
    #[arg(long, value_name = "COLUMN")]
    pub(crate) sort: Option<String>,
    /// Print only the first N rows
    #[arg(long, value_name = "N")]
    pub(crate) top: Option<NonZeroUsize>,
    /// Print a time series: 100ms, 1s, 5m, 1h
    #[arg(long, value_name = "TIME", value_parser = interval, allow_negative_numbers = true)]
    pub(crate) interval: Option<i64>,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(crate) format: StatsFormat,
}

const STATS_EXAMPLES: &str = "Examples:
  kafkascope stats --by api --sort p99 shop.pcapng  what is slow?
  kafkascope stats --by host,topic shop.pcapng      who uses which topic?
  kafkascope stats --interval 10s shop.pcapng       when did it change?
  kafkascope stats --by index,api --sort latency --top 5 shop.pcapng
                                                    which responses took longest?
  kafkascope stats --by client --sort bytes --top 5 --format csv shop.pcapng
  kafkascope stats -i any --duration 10s --by host,client_id,topic";

/// Parses a duration as nanoseconds.
fn interval(text: &str) -> Result<i64, &'static str> {
    let nanoseconds = DURATIONS.parse(text, None).filter(|length| *length > 0);
    nanoseconds.ok_or("expected a duration greater than 0, such as 100ms, 1s or 5m")
}

/// Arguments of `check`.
#[derive(Debug, Args)]
#[command(after_help = CHECK_EXAMPLES, mut_arg("files", |files| files.required_unless_present_any(["list", "explain"])))]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    pub(super) files: Files,
    #[command(flatten)]
    pub(super) scope: ScopeArgs,
    /// Print all findings, not just what fits on a screen
    #[arg(short, long)]
    pub(crate) all: bool,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_default_value = true)]
    pub(crate) format: CheckFormat,
    /// Include keys, values and headers of records in the web page
    #[arg(long)]
    pub(crate) show_records: bool,
    /// Exit with code 1 if a finding has this severity: note, warning or error
    ///
    /// A higher severity counts as well. The exit code is 2 if there is nothing to judge: no Kafka messages, only one
    /// direction, or half of the messages can't be decoded.
    #[arg(long, value_name = "LEVEL", hide_possible_values = true, value_parser = severity())]
    pub(crate) fail_on: Option<Severity>,
    /// Report only these findings or families, such as protocol
    ///
    /// `--list` prints the names. Notes are shown in full, and --fail-on ignores all other findings.
    #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
    pub(crate) only: Vec<String>,
    /// Ignore known findings: FILE has the output of `check --format json`
    #[arg(long, value_name = "FILE")]
    pub(crate) baseline: Option<PathBuf>,
    /// Change a threshold
    ///
    /// `--explain NAME` prints the thresholds of a finding. Can be repeated. The settings file can have them in the
    /// section [check].
    #[arg(long, value_name = "NAME=NUMBER", value_parser = threshold, allow_hyphen_values = true)]
    pub(crate) set: Vec<(String, i64)>,
    /// Print why a finding matters and what to do about it
    #[arg(long, value_name = "NAME", conflicts_with = "list")]
    pub(crate) explain: Option<String>,
    /// Print the names of all findings
    #[arg(long)]
    pub(crate) list: bool,
}

impl CheckArgs {
    /// `--list` and `--explain` only print the documentation of findings.
    pub(super) fn reads_captures(&self) -> bool {
        !self.list && self.explain.is_none()
    }
}

const CHECK_EXAMPLES: &str = "Examples:
  kafkascope check shop.pcapng                        what is wrong here?
  kafkascope check --group billing shop.pcapng        examine one group, its topics and brokers
  kafkascope check --fail-on warning test.pcapng      fail a build
  kafkascope check --explain rebalance-loop           understand a finding";

/// Parses `NAME=NUMBER`.
fn threshold(text: &str) -> Result<(String, i64), &'static str> {
    let setting =
        text.split_once('=').and_then(|(name, number)| Some((name.trim().to_owned(), number.trim().parse().ok()?)));
    setting.ok_or("expected a name and a number, as in unknown-topic.count=10")
}

/// Arguments of `slice`.
#[derive(Debug, Args)]
#[command(after_help = SLICE_EXAMPLES)]
pub(crate) struct SliceArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Include all messages of the connections that have a match
    #[arg(long)]
    pub(crate) connections: bool,
    /// Save the captured packets of whole connections, instead of generating packets
    ///
    /// Without a filter, these are all that `check` looks at: also TLS without keys, failed attempts to connect, and
    /// their DNS and ICMP packets. With --redact records or all, they end after the TCP header.
    #[arg(long)]
    pub(crate) packets: bool,
    /// What to withhold: none, secrets, records or all
    ///
    /// `secrets` are passwords, tokens and sensitive configurations. `records` also withholds keys, values and headers
    /// of records, and `all` also names. Addresses are never changed.
    #[arg(long, value_name = "WHAT", default_value = "secrets", hide_possible_values = true)]
    pub(crate) redact: Level,
}

const SLICE_EXAMPLES: &str = "Examples:
  kafkascope slice -f error -o errors.pcapng shop.pcapng    save failed requests
  kafkascope slice --packets -o network.pcapng shop.pcapng  save packets, including retransmissions
  kafkascope slice -f client_id=billing --connections --redact records -o billing.pcapng shop.pcapng
                                                            save the connections of a client, without records";

/// Arguments of `explain`.
#[derive(Debug, Args)]
#[command(after_help = EXPLAIN_EXAMPLES)]
pub(crate) struct ExplainArgs {
    /// Bytes in any notation [default: standard input]
    #[arg(value_name = "BYTES", allow_negative_numbers = true)]
    pub(crate) bytes: Vec<String>,
    /// Read the bytes from FILE; `-` is standard input
    #[arg(short, long, value_name = "FILE", conflicts_with = "bytes")]
    pub(crate) read: Option<PathBuf>,
    /// Decode a response of this API, in version N
    #[arg(long, value_name = "API[:N]")]
    pub(crate) response_of: Option<String>,
    /// Decode a request, even if it looks like none
    #[arg(long, conflicts_with = "response_of")]
    pub(crate) request: bool,
    /// Decode a payload, such as `record-batch`
    ///
    /// NAME is that of a schema (`OffsetCommitValue`), `record-batch` for one or more batches, such as a log segment,
    /// or a family of schemas: `kraft-record`, `remote-log-record`, `offsets-key`, `txn-key`, `share-key`,
    /// `sasl-plain`, `sasl-scram`, `sasl-oauthbearer`. `value` and `key` are those of a record, decoded with --registry
    /// or --decode; `value:TOPIC` selects the rule of a topic.
    #[arg(long = "as", value_name = "NAME[:N]", conflicts_with_all = ["response_of", "request"])]
    pub(crate) payload: Option<String>,
    /// Browse the bytes in the terminal UI
    #[arg(long, conflicts_with = "format")]
    pub(crate) open: bool,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_default_value = true)]
    pub(crate) format: ExplainFormat,
}

impl ExplainArgs {
    /// The file to read, or `-` for standard input. None if the bytes are on the command line.
    pub(super) fn source(&self) -> Option<&Path> {
        if !self.bytes.is_empty() && self.bytes != ["-"] {
            return None;
        }
        Some(self.read.as_deref().unwrap_or(Path::new("-")))
    }
}

const EXPLAIN_EXAMPLES: &str = "Examples:
  kafkascope explain 0000000b 0012 0000 00000007 0001 63  print their tree
  kafkascope explain --open -r dump.txt                   browse a hex dump";

/// Arguments of `layout`.
#[derive(Debug, Args)]
#[command(after_help = LAYOUT_EXAMPLES)]
#[expect(clippy::struct_excessive_bools, reason = "flags")]
pub(crate) struct LayoutArgs {
    /// Name or key of an API, or a guide such as `Framing`, `Types` or `RecordBatch`
    ///
    /// The other guides are `Headers`, `Flexible` and `MessageSet`. A term that a guide explains, such as `varint` or
    /// `crc`, also selects that guide.
    #[arg(required_unless_present = "all")]
    pub(crate) api: Option<String>,
    /// Show only one direction
    pub(crate) side: Option<SideArg>,
    /// API version [default: the newest]
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub(crate) version: Option<i16>,
    /// The same as the argument `request`
    #[arg(long, conflicts_with_all = ["response", "side"], hide_short_help = true)]
    pub(crate) request: bool,
    /// The same as the argument `response`
    #[arg(long, conflicts_with = "side", hide_short_help = true)]
    pub(crate) response: bool,
    /// Write all versions, as test vectors or web pages
    ///
    /// With `--format ndjson`, these are the vectors of all APIs, or of the one that is named. With `--format html`,
    /// the pages of all APIs and guides go into the folder given with -o.
    #[arg(long, conflicts_with = "version")]
    pub(crate) all: bool,
    /// Show typical values instead of zeros and empty strings
    #[arg(long)]
    pub(crate) example: bool,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(crate) format: LayoutFormat,
}

const LAYOUT_EXAMPLES: &str = "Examples:
  kafkascope layout Fetch request --version 12  the bytes of one version
  kafkascope layout RecordBatch                 how records are stored
  kafkascope layout Produce --format ndjson     test vectors for a client";

impl LayoutArgs {
    /// Whether `-o` names a folder.
    pub(crate) fn fills_folder(&self) -> bool {
        self.all && self.format != LayoutFormat::Ndjson
    }
}

/// Direction of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SideArg {
    /// Client to broker
    Request,
    /// Broker to client
    Response,
}
