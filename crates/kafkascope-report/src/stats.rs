//! Statistics of captures as text, JSON, CSV and Markdown.

mod connections;
mod digest;
mod encrypted;
mod members;
mod models;
mod printer;
mod query;
mod tables;
mod transactions;

use std::io::{self, Write};
use std::ops::Range;

use clap::ValueEnum;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::{escape, sheet};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_models::stats::Intervals;
use kafkascope_pipeline::{self as pipeline, Input, Summary};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::render::json::{close_bracket, integer, string};
use kafkascope_query::filter::{Filter, Matcher, Pattern, literal, pattern_of};
use kafkascope_query::sheet::{Cell, Sheet};
use kafkascope_query::zone::Zone;

pub use self::connections::{ConnectionKey, ConnectionTable};
pub(crate) use self::digest::Digest;
use self::printer::Printer;
pub use self::query::Query;
use self::query::Rows;
use self::tables::Tables;
use super::describe::Scope;
use super::describe::table::Link;

/// What to print.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StatsView {
    /// The first rows of the most important tables.
    Overview,
    /// A whole table.
    Table(StatsTable),
    /// A time series with intervals of this length, in nanoseconds.
    Intervals(i64),
}

impl StatsView {
    /// The models that it reads.
    pub fn needs(self) -> Needs {
        let none = Needs::default();
        match self {
            Self::Overview => Needs { groups: true, partitions: true, connections: true, ..none },
            Self::Table(StatsTable::Group) => Needs { groups: true, partitions: true, ..none },
            Self::Table(StatsTable::Topic) => Needs { partitions: true, ..none },
            Self::Table(StatsTable::Partition) => Needs { partitions: true, leaders: true, batches: true, ..none },
            Self::Table(StatsTable::Rebalance) => Needs { groups: true, ..none },
            Self::Table(StatsTable::Connection | StatsTable::Broker | StatsTable::Client) => {
                Needs { connections: true, ..none }
            }
            Self::Table(StatsTable::Member | StatsTable::Transaction) => Needs { details: true, ..Needs::FINDINGS },
            Self::Table(_) | Self::Intervals(_) => none,
        }
    }
}

/// The tables for `--by`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StatsTable {
    /// Delays and errors of each API
    Api,
    /// Software, addresses, and API versions that Kafka 4 rejects
    Client,
    /// Records, batches, producers and consumers
    Topic,
    /// Leaders, watermarks, lag and end-to-end latency
    Partition,
    /// Members, rebalances and lag
    Group,
    /// Each rebalance, with its duration and cause
    Rebalance,
    /// Error codes, and where they occur
    Error,
    /// Traffic, TCP and TLS of each connection and failed attempt
    Connection,
    /// Delays and errors of each broker
    Broker,
    /// Host, partitions, commits and lag of each member of a group
    Member,
    /// Each transaction, and who ended it how
    Transaction,
}

/// Output formats of `stats`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum StatsFormat {
    /// Aligned tables
    Text,
    /// One object per row
    Json,
    /// Comma-separated values; needs `--by` or `--interval`
    Csv,
    /// Tables in Markdown
    Markdown,
}

/// Reads messages and writes their statistics.
pub fn write<'p>(
    input: Input<'_, 'p>,
    query: &Query,
    format: StatsFormat,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let is_filtered = input.is_filtered();
    let mut printer = Printer { query, format, options, is_filtered, out };
    let view = match &query.rows {
        Rows::View(view) => *view,
        Rows::Grouping(grouping) => return printer.grouping(input, grouping),
    };
    let interval = if let StatsView::Intervals(length) = view { Some(length) } else { None };
    let analysis = Analysis::new(options.decoding, view.needs(), input.filter().map(Matcher::filter));
    let mut analysis = analysis.with_statistics(interval.map(Intervals::fixed).unwrap_or_default());
    let mut summary = pipeline::run(input, &mut analysis)?;
    summary.limits.extend(analysis.limits());
    let tables =
        Tables { is_data: format != StatsFormat::Text, ..tables_of(&analysis, options.decoding, &options.zone) };
    let (mut sheet, rows) = match view {
        StatsView::Overview => return overview(tables, &summary, format, options, printer.out).map(|()| summary),
        StatsView::Table(StatsTable::Api) => (tables.apis(), "messages"),
        StatsView::Table(StatsTable::Client) => (tables.all_clients(), "clients"),
        StatsView::Table(StatsTable::Topic) => (tables.topics(), "produced or fetched topics"),
        StatsView::Table(StatsTable::Partition) => (tables.partitions(), "produced or fetched partitions"),
        StatsView::Table(StatsTable::Group) => (tables.groups(), "groups"),
        StatsView::Table(StatsTable::Rebalance) => (tables.rebalances(), "rebalances"),
        StatsView::Table(StatsTable::Error) => (tables.errors(), "errors"),
        StatsView::Table(StatsTable::Connection) => {
            let table = tables.connections();
            (if format == StatsFormat::Text { table.for_terminal(query.sort) } else { table.sheet }, "connections")
        }
        StatsView::Table(StatsTable::Member) => (tables.members(), "members of groups"),
        StatsView::Table(StatsTable::Transaction) => (tables.transactions(), "transactions"),
        StatsView::Table(StatsTable::Broker) => (tables.all_brokers(), "brokers"),
        StatsView::Intervals(length) => (tables.intervals(length), "messages"),
    };
    if interval.is_some() && format == StatsFormat::Text && !sheet.rows.is_empty() {
        writeln!(printer.out, "Messages  {}\n", sparkline(&sheet, options.width.unwrap_or(100).saturating_sub(10)))?;
    }
    match query.sort {
        // These tables are in the order of time, which its text isn't.
        Some(0) if sheet.columns.first().is_some_and(|column| column.key == "time") => sheet.rows.reverse(),
        Some(column) => sheet.sort(column),
        None => {}
    }
    let count = sheet.rows.len();
    if count > query.top {
        sheet.rows.truncate(query.top);
        sheet.others = None;
    }
    printer.sheet(sheet, Some(count), rows)?;
    match (tables.models.names.inference_note(), format) {
        (Some(note), StatsFormat::Text) => writeln!(printer.out, "\n{note}")?,
        (Some(note), StatsFormat::Markdown) => writeln!(printer.out, "\n{}", escape::markdown(&note))?,
        _ => {}
    }
    Ok(summary)
}

/// Rows of each table in the overview, so that it fits a terminal of 80 by 45.
const ROWS: [(&str, usize); 7] = [
    ("clients", 6),
    ("apis", 8),
    ("topics", 6),
    ("groups", 4),
    ("errors", 4),
    ("encrypted_brokers", 6),
    ("encrypted_hosts", 6),
];

/// Writes totals and the first rows of the most important tables.
fn overview(
    tables: Tables<'_, '_>,
    summary: &Summary,
    format: StatsFormat,
    options: &FormatOptions<'_>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let [brokers, hosts] = tables.encrypted_ends();
    let sheets = [tables.clients(), tables.apis(), tables.topics(), tables.groups(), tables.errors(), brokers, hosts];
    if format == StatsFormat::Json {
        let mut text = b"{\"total\":".to_vec();
        json_totals(&mut text, tables, summary);
        for ((name, _), sheet) in ROWS.iter().zip(&sheets) {
            text.extend_from_slice(b",\n");
            string(&mut text, name);
            text.push(b':');
            sheet::json(sheet, &mut text);
        }
        text.extend_from_slice(b"}\n");
        return out.write_all(&text);
    }
    for line in totals(tables, summary).into_iter().chain(tables.models.names.inference_note()) {
        writeln!(out, "{}", if format == StatsFormat::Markdown { escape::markdown(&line) } else { line })?;
    }
    for ((_, rows), sheet) in ROWS.iter().zip(&sheets).filter(|(_, sheet)| !sheet.rows.is_empty()) {
        writeln!(out)?;
        if format == StatsFormat::Text {
            for line in sheet::lines(&brief(sheet), options.width, *rows, Colors { enabled: options.color }) {
                writeln!(out, "{line}")?;
            }
        } else {
            out.write_all(sheet::markdown(sheet).as_bytes())?;
        }
    }
    Ok(())
}

/// A table without the columns that are only shown in full tables.
fn brief(sheet: &Sheet) -> Sheet {
    if sheet.columns.iter().any(|column| column.key == "bytes_replicated") {
        return sheet.select(models::BRIEF_TOPICS);
    }
    let count = sheet.columns.iter().take_while(|column| column.priority < tables::DETAIL).count();
    Sheet { columns: sheet.columns.get(..count).unwrap_or_default().to_vec().into(), ..sheet.clone() }
}

/// A table of which the rows select messages.
#[derive(Debug)]
pub struct OverviewTable {
    pub sheet: Sheet,
    /// The filter field that the first column has the values of.
    field: &'static str,
}

impl OverviewTable {
    /// Where a row leads. `None` if its name can't be written in a filter.
    pub fn link(&self, row: usize) -> Option<Link> {
        let kind = self.field.trim_end_matches("_id");
        let name = format!("{kind} {}", sheet::text(self.sheet.rows.get(row)?.first()?, usize::MAX));
        Some(Link { name, scope: self.scope(row).unwrap_or_default(), filter: self.filter(row)?, next: None })
    }

    /// What `describe` needs for a row, if it is a client, group or topic.
    fn scope(&self, row: usize) -> Option<Scope> {
        let Cell::Text(name) = self.sheet.rows.get(row)?.first()? else { return None };
        let pattern = Some(Pattern::Exact(name.as_bytes().into()));
        match self.field {
            "client_id" | "host" => Some(Scope { client: pattern, ..Scope::default() }),
            "group" => Some(Scope { group: pattern, ..Scope::default() }),
            "broker" if self.sheet.columns.get(1)?.key == encrypted::ENCRYPTED.key => {
                Some(Scope { broker: pattern, ..Scope::default() })
            }
            "topic" => Some(Scope { topic: pattern, ..Scope::default() }),
            _ => None,
        }
    }

    /// Selects the messages that a row is about.
    fn filter(&self, row: usize) -> Option<String> {
        let value = match self.sheet.rows.get(row)?.first()? {
            // Withheld names aren't known.
            Cell::Text(name) if !name.starts_with("<withheld") => literal(&pattern_of(name.as_bytes())),
            Cell::Id(number) => number.to_string(),
            _ => return None,
        };
        let column = self.sheet.columns.iter().position(|column| column.key == "cluster");
        Some(match column.and_then(|column| self.sheet.rows.get(row)?.get(column)) {
            Some(Cell::Text(id)) => {
                format!("{} == {value} cluster == {}", self.field, literal(&pattern_of(id.as_bytes())))
            }
            _ => format!("{} == {value}", self.field),
        })
    }
}

/// Totals and tables of the messages in an index.
pub fn overview_tables<'p>(
    analysis: &Analysis<'p>,
    summary: &Summary,
    decoding: DecodeOptions<'p>,
    zone: &Zone,
) -> (Vec<String>, Vec<OverviewTable>) {
    let tables = tables_of(analysis, decoding, zone);
    let [encrypted_brokers, encrypted_hosts] = tables.encrypted_ends();
    let sheets = [
        (tables.clients(), "client_id"),
        (tables.apis(), "api"),
        (tables.topics(), "topic"),
        (tables.groups(), "group"),
        (tables.errors(), "error"),
        (tables.brokers(), "broker"),
        (tables.busiest_connections(), "connection"),
        (encrypted_brokers, "broker"),
        (encrypted_hosts, "host"),
    ];
    let sheets = sheets.into_iter().filter(|(sheet, _)| !sheet.rows.is_empty());
    let lines = totals(tables, summary).into_iter().chain(tables.models.names.inference_note()).collect();
    (lines, sheets.map(|(sheet, field)| OverviewTable { sheet: brief(&sheet), field }).collect())
}

/// The connections of an index.
pub fn connection_table<'p>(analysis: &Analysis<'p>, decoding: DecodeOptions<'p>, zone: &Zone) -> ConnectionTable {
    tables_of(analysis, decoding, zone).connections()
}

fn tables_of<'s, 'p>(analysis: &'s Analysis<'p>, decoding: DecodeOptions<'p>, zone: &'s Zone) -> Tables<'s, 'p> {
    let DecodeOptions { catalog, show_secrets, .. } = decoding;
    let (statistics, models) = (&analysis.statistics, analysis.models());
    let is_filtered = models.coverage.is_filtered;
    let has_all_versions = analysis.filter().map_or(!is_filtered, Filter::selects_clients);
    Tables { statistics, models, catalog, zone, show_secrets, is_filtered, has_all_versions, is_data: false }
}

/// Time, size and completeness of a capture.
fn totals(tables: Tables<'_, '_>, summary: &Summary) -> Vec<String> {
    let statistics = tables.statistics;
    let packets = counted(summary.packets.packets, "packet", "packets");
    if statistics.total.messages() == 0 && tables.models.coverage.selected.forwarded > 0 {
        return vec![crate::findings::ONLY_FORWARDED.to_owned()];
    }
    let Some((first, last)) = statistics.times else {
        let what = if tables.is_filtered { "No message matches the filter" } else { "No Kafka messages" };
        return vec![format!("{what} in {packets}")];
    };
    let total = statistics.total;
    let mut size = counted(total.messages(), "message", "messages") + ", ";
    units::bytes(&mut size, total.bytes);
    size.extend([", ", &counted(connections(tables, summary), "connection", "connections"), ", ", &packets]);
    let mut lines = vec![span(tables.zone, first, last), size];
    lines.extend(tables.most_bytes());
    let losses = losses(summary, &tables.models.coverage);
    let refused = tables.refused_clients();
    if !refused.is_empty() {
        lines.push(format!("Refused by Kafka 4: {refused}"));
    }
    lines.push(if losses.is_empty() {
        "Complete: nothing is missing from these connections".to_owned()
    } else {
        format!("Incomplete: {}", losses.join(", "))
    });
    lines
}

/// What makes a capture incomplete, for `stats` and `check` alike.
pub(crate) fn losses(summary: &Summary, coverage: &kafkascope_models::model::Coverage) -> Vec<String> {
    let mut losses = summary.missing();
    let undecoded = coverage.selected.undecoded;
    // Otherwise it would only repeat the number of truncated messages.
    if undecoded > 0 && undecoded != summary.messages.truncated {
        losses.push(units::counted(undecoded, "message not fully decoded", "messages not fully decoded"));
    }
    losses
}

fn counted(count: u64, one: &str, many: &str) -> String {
    let mut text = String::new();
    units::grouped(&mut text, count);
    text.extend([" ", if count == 1 { one } else { many }]);
    text
}

/// Number of connections with messages that match the filter, or of all connections if there are too many to track.
fn connections(tables: Tables<'_, '_>, summary: &Summary) -> u64 {
    let connections = &tables.statistics.connections;
    connections.others().map_or(connections.rows().len() as u64, |_| summary.messages.connections)
}

/// `2026-11-29 10:00:00 to 10:05:02 UTC (5 min 2 s)`.
pub(crate) fn span(zone: &Zone, first: Time, last: Time) -> String {
    let texts = [first, last].map(|time| {
        let mut text = String::new();
        zone.write(&mut text, time);
        text
    });
    let part = |text: &str, range: Range<usize>| text.get(range).unwrap_or_default().replace('T', " ");
    let [start, end] = &texts;
    let shown = if start.get(..10) == end.get(..10) { 11..19 } else { 0..19 };
    let mut length = String::new();
    units::milliseconds(&mut length, last.since(first) / Time::MILLISECOND);
    format!("{} to {} {} ({length})", part(start, 0..19), part(end, shown), zone.name())
}

/// Appends the totals as a JSON object.
fn json_totals(text: &mut Vec<u8>, tables: Tables<'_, '_>, summary: &Summary) {
    let statistics = tables.statistics;
    text.push(b'{');
    for (key, time) in
        [("start", statistics.times.map(|times| times.0)), ("end", statistics.times.map(|times| times.1))]
    {
        string(text, key);
        text.push(b':');
        match time {
            Some(time) => string(text, time.write_rfc3339(&mut [0; Time::TEXT_LENGTH])),
            None => text.extend_from_slice(b"null"),
        }
        text.push(b',');
    }
    let total = statistics.total;
    let counts = [
        ("requests", total.requests),
        ("responses", total.responses),
        ("errors", total.errors),
        ("bytes", total.bytes),
        ("connections", connections(tables, summary)),
        ("packets", summary.packets.packets),
    ];
    for (key, count) in counts.into_iter().chain(summary.losses().map(|loss| (loss.key, loss.count))) {
        string(text, key);
        text.push(b':');
        integer(text, count);
        text.push(b',');
    }
    close_bracket(text, b'}');
}

/// Draws the number of messages per interval. If there are more than `width`, neighboring intervals are added up.
fn sparkline(sheet: &Sheet, width: usize) -> String {
    const LEVELS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let count = |cell: &Cell| if let Cell::Int(count) = cell { count.unsigned_abs() } else { 0 };
    let messages = |row: &Vec<Cell>| row.iter().skip(1).take(2).map(count).sum::<u64>();
    let merged = sheet.rows.len().div_ceil(width.max(1)).max(1);
    let counts: Vec<u64> = sheet.rows.chunks(merged).map(|rows| rows.iter().map(messages).sum()).collect();
    let most = counts.iter().copied().max().unwrap_or(0).max(1);
    let level = |count: u64| LEVELS.get((count.saturating_mul(8).div_ceil(most)).saturating_sub(1) as usize);
    counts.into_iter().map(|count| level(count).filter(|_| count > 0).copied().unwrap_or(' ')).collect()
}
