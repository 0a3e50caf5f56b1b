//! The totals and the most important tables: what `stats` prints without `--by`, and the terminal UI's overview.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Arc;

use kafkascope_document::{Block, Cell, Document, Link, Scope, Table};
use kafkascope_formats::document::cell;
use kafkascope_formats::document::json::{Breaks, Json};
use kafkascope_formats::format::FormatOptions;
use kafkascope_models::analysis::Analysis;
use kafkascope_pipeline::Summary;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Pattern, literal, pattern_of};
use kafkascope_query::zone::Zone;

use super::format::StatsFormat;
use super::source::Source;
use super::tables::{clients, connections, delays, encrypted, errors, groups, topics};
use super::totals;

struct Part {
    /// The name of the table in JSON.
    key: &'static str,
    table: Table,
    /// The rows that text has, so that the overview fits a terminal of 80 by 48.
    rows: usize,
}

pub(super) fn write(
    source: &Source<'_, '_>,
    summary: &Summary,
    format: StatsFormat,
    options: &FormatOptions<'_>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let encrypted = encrypted::traffic(source);
    let mut topics = topics::table(source);
    if format == StatsFormat::Text {
        topics = topics.select(topics::IN_OVERVIEW);
    }
    topics.notes.push(topics::RECORDS_LEGEND.to_owned());
    let parts = [
        Part { key: "clients", table: clients::table(source, &BTreeMap::new()), rows: 6 },
        Part { key: "apis", table: explained_apis(source), rows: 8 },
        Part { key: "topics", table: topics, rows: 6 },
        Part { key: "groups", table: explained_groups(source), rows: 4 },
        Part { key: "errors", table: explained_errors(source), rows: 4 },
        Part { key: "encrypted_brokers", table: encrypted::brokers(&encrypted, source.filtering()), rows: 6 },
        Part { key: "encrypted_hosts", table: encrypted::hosts(&encrypted, source.filtering()), rows: 6 },
    ];
    if format == StatsFormat::Json {
        let mut members = vec![("total", totals::json(source, summary))];
        members.extend(parts.iter().map(|part| (part.key, Json::Table(&part.table))));
        return Json::Object(Breaks::BetweenItems, members).write(out);
    }
    let mut document = beginning(source, summary);
    let is_shortened = format == StatsFormat::Text && parts.iter().any(|part| part.table.len() > part.rows);
    for Part { mut table, rows, .. } in parts {
        if format == StatsFormat::Text {
            let total = table.len();
            table = table.without_details();
            table.truncate(rows);
            table.mention_total(total);
        }
        document.add(Block::Table(table));
    }
    if is_shortened {
        document.add(Block::Lines(vec!["For all rows of a table, add --by api, --by client and so on".to_owned()]));
    }
    format.write_document(&document, options, out)
}

fn explained_apis(source: &Source<'_, '_>) -> Table {
    Table { notes: delays::legend(source), ..delays::apis(source) }
}

fn explained_groups(source: &Source<'_, '_>) -> Table {
    let mut table = groups::table(source);
    if table.column("lag").is_some_and(|lags| lags.cells.iter().any(|lag| *lag != Cell::Null)) {
        table.notes.push(groups::LAG_LEGEND.to_owned());
    }
    table
}

fn explained_errors(source: &Source<'_, '_>) -> Table {
    Table { notes: Vec::from_iter(errors::legend(source)), ..errors::table(source) }
}

fn beginning(source: &Source<'_, '_>, summary: &Summary) -> Document {
    let mut lines = totals::lines(source, summary);
    lines.extend(source.models.names.inference_note());
    Document { blocks: vec![Block::Lines(lines)] }
}

/// The overview of the terminal UI: the totals, a table of `flows`, and whole tables whose rows have links.
pub fn linked_overview<'p>(
    analysis: &Analysis<'p>,
    summary: &Summary,
    decoding: DecodeOptions<'p>,
    zone: &Zone,
    flows: Table,
) -> Document {
    let source = &Source::new(analysis, decoding, zone);
    let encrypted = encrypted::traffic(source);
    let as_client = |name| Scope { client: Some(name), ..Scope::default() };
    let as_topic = |name| Scope { topic: Some(name), ..Scope::default() };
    let as_group = |name| Scope { group: Some(name), ..Scope::default() };
    let as_broker = |name| Scope { broker: Some(name), ..Scope::default() };
    let undescribed = |_| Scope::default();

    let mut document = beginning(source, summary);
    // Two tables have a row for each topic, so their titles say what sets them apart.
    document.blocks.push(Block::Table(Table { title: "Flows from producers to consumers", ..flows }));
    document.add(linked(clients::table(source, &BTreeMap::new()), as_client));
    document.add(linked(explained_apis(source), undescribed));
    let topics = Table {
        title: "Records and bytes of topics",
        notes: vec![topics::RECORDS_LEGEND.to_owned()],
        ..topics::table(source).select(topics::IN_OVERVIEW)
    };
    document.add(linked(topics, as_topic));
    document.add(linked(explained_groups(source), as_group));
    document.add(linked(explained_errors(source), undescribed));
    document.add(linked(delays::brokers(source, &BTreeMap::new()), undescribed));
    document.add(linked(connections::busiest(source), undescribed));
    document.add(linked(encrypted::brokers(&encrypted, source.filtering()), as_broker));
    document.add(linked(encrypted::hosts(&encrypted, source.filtering()), as_client));
    document
}

/// `scope_of` makes the scope that describes the subject with a name.
fn linked(table: Table, scope_of: fn(Pattern) -> Scope) -> Block {
    let mut table = table.without_details();
    let links: Vec<_> = (0..table.len()).map(|row| link(&table, row, scope_of).map(Arc::new)).collect();
    for (row, link) in table.rows.iter_mut().zip(links) {
        row.link = link;
    }
    Block::Table(table)
}

/// The key of a table's first column is also a field of filters. `None` if no filter can select the row's value.
fn link(table: &Table, row: usize, scope_of: fn(Pattern) -> Scope) -> Option<Link> {
    let subjects = table.columns.first()?;
    let field = &subjects.heading.key;
    let quoted = |name: &str| literal(&pattern_of(name.as_bytes()));
    let (value, scope) = match subjects.cell(row) {
        Cell::Text(name) if !name.starts_with("<withheld") => {
            (quoted(name), scope_of(Pattern::Exact(name.as_bytes().into())))
        }
        Cell::Id(number) => (number.to_string(), Scope::default()),
        _ => return None,
    };
    let filter = match table.column("cluster").map(|clusters| clusters.cell(row)) {
        Some(Cell::Text(cluster)) => format!("{field} == {value} cluster == {}", quoted(cluster)),
        _ => format!("{field} == {value}"),
    };
    let name = format!("{} {}", field.trim_end_matches("_id"), cell::text(subjects.cell(row), usize::MAX));
    Some(Link { name, scope, filter, next: None })
}
