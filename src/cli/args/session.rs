//! Arguments that `live` and `proxy` share.

use std::path::PathBuf;

use clap::Args;
use clap::builder::ArgPredicate;
use kafkascope_findings::Severity;
use kafkascope_formats::format::Format;
use kafkascope_formats::records::RecordsFormat;
use kafkascope_formats::tables::Table;

use super::export::message_format;
use super::shared::{Files, severity, size};
use super::{Command, ExportArgs, ExportFormat, ListArgs, RecordsArgs};

/// Heading in the help.
const RECORDING: &str = "Recording";

/// Those that exclude `--check`.
const OTHER_OUTPUTS: [&str; 7] = ["list", "fields", "exchanges", "records", "describe", "events", "export"];

/// What to print and to save.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "options without a value")]
pub(crate) struct SessionArgs {
    /// Print one line per message (default in a pipe)
    #[arg(long, conflicts_with = "export")]
    pub(crate) list: bool,
    /// Print these fields of each message: time,api,topic,records.key
    #[arg(long, value_name = "FIELD,...", value_delimiter = ',',
          conflicts_with_all = ["check", "describe", "events"])]
    pub(crate) fields: Vec<String>,
    /// Print one line per request and response
    #[arg(long)]
    pub(crate) exchanges: bool,
    /// Print one line per record
    #[arg(long, conflicts_with_all = ["list", "exchanges", "check"])]
    pub(crate) records: bool,
    /// Report problems as soon as they are apparent
    ///
    /// Rules look at the last 5 to 10 minutes. A problem that returns is reported again.
    #[arg(long, conflicts_with_all = ["export", "list", "exchanges"],
          default_value_if("keep_on", ArgPredicate::IsPresent, "true"),
          default_value_if("only", ArgPredicate::IsPresent, "true"),
          default_value_if("baseline", ArgPredicate::IsPresent, "true"))]
    pub(crate) check: bool,
    /// Report only these findings or families, such as protocol
    ///
    /// `check --list` prints the names. Implies --check.
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', conflicts_with_all = OTHER_OUTPUTS)]
    pub(crate) only: Vec<String>,
    /// Ignore known findings: FILE has the output of `check --format json`
    ///
    /// Implies --check.
    #[arg(long, value_name = "FILE", conflicts_with_all = OTHER_OUTPUTS)]
    pub(crate) baseline: Option<PathBuf>,
    /// Describe the clients every 10 seconds, and at the end
    #[arg(long, conflicts_with_all = ["export", "list", "exchanges", "check", "records"])]
    pub(crate) describe: bool,
    /// Print one line per change: leaders, brokers, topics, errors
    #[arg(long, conflicts_with_all = ["export", "list", "exchanges", "check", "records", "describe"])]
    pub(crate) events: bool,
    /// Write messages as JSON
    ///
    /// With --exchanges or --records, it writes those instead, as `export --exchanges` and `export --table records` do.
    #[arg(long, value_name = "FORMAT", value_parser = message_format(), num_args = 0..=1, require_equals = true,
          default_missing_value = "ndjson")]
    pub(crate) export: Option<&'static Format>,
    /// Save captured packets to FILE
    ///
    /// The format is pcapng, whatever the extension of FILE.
    #[arg(short, long, value_name = "FILE", help_heading = RECORDING)]
    pub(crate) write: Option<PathBuf>,
    /// Start a new file each time SIZE is reached: 100M, 2G
    ///
    /// The files are called `FILE_00001`, `FILE_00002` and so on, with the number before the extension. After a
    /// restart, the numbers continue.
    #[arg(long, value_name = "SIZE", value_parser = size, requires = "write", allow_negative_numbers = true,
          help_heading = RECORDING)]
    pub(crate) ring_size: Option<u64>,
    /// Keep only the newest N of these files, counting earlier runs
    #[arg(long, value_name = "N", allow_negative_numbers = true, requires = "ring_size", help_heading = RECORDING,
          value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) ring_files: Option<u32>,
    /// Keep the files around each new finding of LEVEL: note, warning, error
    ///
    /// This makes the ring a flight recorder: each incident gets a folder beside it, with its files and a report. A
    /// higher severity counts as well. To wait for certain findings, name them in --only. Implies --check.
    #[arg(long, value_name = "LEVEL", hide_possible_values = true, value_parser = severity(), requires = "ring_files",
          conflicts_with_all = OTHER_OUTPUTS, help_heading = RECORDING)]
    pub(crate) keep_on: Option<Severity>,
    /// Keep at most N incidents
    #[arg(long, value_name = "N", default_value_t = 10, allow_negative_numbers = true, requires = "keep_on",
          value_parser = clap::value_parser!(u32).range(1..), help_heading = RECORDING)]
    pub(crate) keep_max: u32,
}

impl SessionArgs {
    /// Whether they ask for printed results instead of the terminal UI.
    pub(crate) fn asks_to_print(&self) -> bool {
        let Self { check, describe, events, list, records, exchanges, export, .. } = *self;
        check || describe || events || list || records || exchanges || export.is_some() || !self.fields.is_empty()
    }

    /// The command that prints the same. None for `--check` and `--describe`, which report again and again.
    pub(crate) fn command(&self) -> Option<Command> {
        if self.check || self.describe {
            return None;
        }
        let Self { exchanges, events, .. } = *self;
        let fields = self.fields.clone();
        if self.records && (fields.is_empty() || self.export.is_none()) {
            let format = if self.export.is_some() { RecordsFormat::Ndjson } else { RecordsFormat::Text };
            return Some(Command::Records(RecordsArgs { files: Files::default(), format, fields }));
        }
        let Some(format) = self.export.map(ExportFormat::Messages) else {
            return Some(Command::List(ListArgs { exchanges, events, fields, ..ListArgs::default() }));
        };
        let table = self.records.then_some(Table::Records);
        Some(Command::Export(ExportArgs { format: Some(format), exchanges, table, fields, ..ExportArgs::default() }))
    }
}
