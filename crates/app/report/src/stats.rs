//! `stats`: the statistics of a capture as text, JSON, CSV and Markdown.
//!
//! A [`Query`] asks for the overview, for one of the named `tables`, or for a grouping by fields of filters.

mod connection_details;
mod digest;
mod entry;
mod format;
mod lag;
mod overview;
mod query;
mod source;
mod tables;
mod totals;
mod view;

use std::io::{self, Write};

use kafkascope_base::time::Time;
use kafkascope_document::{Block, Cell, Document, Table};
use kafkascope_formats::document::csv;
use kafkascope_formats::document::json::Json;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::grouping::{Grouped, Grouping, NO_EMPTY_INTERVALS};
use kafkascope_formats::rows::{ChangedCells, csv_for_terminal};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_models::stats::Intervals;
use kafkascope_pipeline::{self as pipeline, Input, Summary};
use kafkascope_query::filter::Matcher;

pub use self::connection_details::{ConnectionKey, ConnectionTable, connection_table};
pub(crate) use self::digest::Digest;
pub use self::format::StatsFormat;
use self::lag::{GroupedWithModels, LagQuery};
pub use self::overview::linked_overview;
pub use self::query::Query;
use self::query::Rows;
use self::source::{Source, time_in};
pub(crate) use self::totals::span;
pub use self::view::StatsTable;
pub(crate) use self::view::StatsView;

/// The width of a sparkline in files and pipes.
const SPARKLINE_WIDTH: usize = 100;

/// Reads messages and writes their statistics.
pub fn write<'p>(
    input: Input<'_, 'p>,
    query: &Query,
    format: StatsFormat,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let mut printer =
        Printer { query, format, options, is_filtered: input.is_filtered(), changed: ChangedCells::default(), out };
    let summary = match &query.rows {
        Rows::View(view) => printer.view(input, *view),
        Rows::Grouping(grouping, lag) => printer.grouping(input, grouping, *lag),
    }?;
    let changed_cells = printer.changed.note().map(|count| format!("{count}; --format json has the exact values"));
    Ok(Summary { changed_cells, ..summary })
}

struct Printer<'a, 'p> {
    query: &'a Query,
    format: StatsFormat,
    options: &'a FormatOptions<'p>,
    is_filtered: bool,
    changed: ChangedCells,
    out: &'a mut dyn Write,
}

/// What a grouping has found.
struct TopRows {
    table: Table,
    /// The number of rows before `--top`.
    total: usize,
    approximation: Option<String>,
    summary: Summary,
}

impl<'a, 'p> Printer<'a, 'p> {
    fn view(&mut self, input: Input<'_, 'p>, view: StatsView) -> io::Result<Summary> {
        let options = self.options;
        let intervals = match view {
            StatsView::Intervals(length) => Intervals::fixed(length.nanoseconds()),
            _ => Intervals::default(),
        };
        let mut analysis = Analysis::of_input(&input, options.decoding, view.needs()).with_statistics(intervals);
        let mut summary = pipeline::run(input, &mut analysis)?;
        summary.limits.extend(analysis.limits());

        let is_text = self.format == StatsFormat::Text;
        let source = self.source(&analysis);
        let Some(mut table) = view.table(&source) else {
            overview::write(&source, &summary, self.format, options, self.out)?;
            summary.uncounted_rows = self.unless_in_text(source.note_on_records);
            return Ok(summary);
        };
        if matches!(view, StatsView::Intervals(_)) && is_text && !table.is_empty() {
            let sparkline = tables::intervals::sparkline(&source, options.width.unwrap_or(SPARKLINE_WIDTH));
            writeln!(self.out, "{sparkline}\n")?;
        }
        if matches!(view, StatsView::Intervals(_)) && tables::intervals::lacks_empty_intervals(&source) {
            summary.uncounted_rows = Some(NO_EMPTY_INTERVALS.to_owned());
        }
        if let Some(column) = self.query.sort {
            sort(&mut table, column);
        }
        if table.columns.iter().any(|column| column.heading.key.starts_with("records")) {
            let is_in_table = source.note_on_records.as_ref().is_some_and(|note| table.notes.contains(note));
            let note = source.note_on_records.clone();
            summary.uncounted_rows = if is_in_table { self.unless_in_text(note) } else { note };
        }
        let total = table.len();
        if total > 0 && matches!(view, StatsView::Table(StatsTable::Topic | StatsTable::Partition)) {
            // Records may match although their message doesn't.
            summary.no_match = None;
        }
        table.truncate(self.query.top);
        table.mention_total(total);
        let contents = if let StatsView::Table(named) = view { named.contents() } else { "messages" };
        self.table(table, contents, source.models.names.inference_note())?;
        Ok(summary)
    }

    fn grouping(&mut self, input: Input<'_, 'p>, grouping: &Grouping, lag: Option<LagQuery>) -> io::Result<Summary> {
        let filter = input.filter().map(|matcher| matcher.filter().clone());
        let grouped = Grouped::new(grouping, self.options.decoding, input.filter().map(Matcher::filter));
        let TopRows { mut table, total, approximation, mut summary } = match lag {
            Some(lag) => self.count_with_lag(input, grouped, lag),
            None => self.count(input, grouped),
        }?;
        let on_filter = filter.and_then(|filter| {
            if grouping.counts_records() {
                return filter.note_on_listed_records();
            }
            filter.note_on_counted_records().or_else(|| filter.note_on_counted_bytes())
        });
        let notes = on_filter.into_iter().chain(summary.uncounted_rows.take());
        summary.uncounted_rows = notes.reduce(|all, note| format!("{all}; {note}"));
        if total > 0 {
            // Records may match although their message doesn't.
            summary.no_match = None;
        }
        if approximation.is_none() {
            table.mention_total(total);
        }
        for cell in table.columns.iter_mut().flat_map(|column| &mut column.cells) {
            if let Cell::Time(microseconds) = *cell {
                *cell = time_in(&self.options.zone, Time::from_nanoseconds(microseconds.saturating_mul(1000))).into();
            }
        }
        self.table(table, grouping.unit(), approximation)?;
        Ok(summary)
    }

    fn count(&self, input: Input<'_, 'p>, mut grouped: Grouped<'_, 'p>) -> io::Result<TopRows> {
        let mut summary = pipeline::run_relayed(input, &mut grouped)?;
        summary.limits.extend(grouped.limits());
        summary.uncounted_rows = grouped.lacks_empty_intervals().then(|| NO_EMPTY_INTERVALS.to_owned());
        let mut rows = grouped.ranked_rows();
        let total = rows.len();
        rows.truncate(self.query.top);
        let table = grouped.table(&rows, self.is_for_programs());
        Ok(TopRows { table, total, approximation: grouped.approximation(), summary })
    }

    fn count_with_lag(&self, input: Input<'_, 'p>, grouped: Grouped<'_, 'p>, lag: LagQuery) -> io::Result<TopRows> {
        let analysis = Analysis::of_input(&input, self.options.decoding, Needs::LAG);
        let mut report = GroupedWithModels { grouped: grouped.separating_clusters(), analysis };
        let mut summary = pipeline::run_relayed(input, &mut report)?;
        let GroupedWithModels { mut grouped, analysis } = report;
        summary.limits.extend(grouped.limits().chain(analysis.limits()));
        // The closing notes say which names the models have inferred.
        summary.topics = analysis.models().names.topics().clone();
        let (table, total) = lag.table(&mut grouped, &self.source(&analysis), self.query.top);
        Ok(TopRows { table, total, approximation: grouped.approximation(), summary })
    }

    fn source<'s>(&self, analysis: &'s Analysis<'p>) -> Source<'s, 'p>
    where
        'a: 's,
    {
        Source {
            always_names_cluster: self.format != StatsFormat::Text,
            is_for_programs: self.is_for_programs(),
            ..Source::new(analysis, self.options.decoding, &self.options.zone)
        }
    }

    fn is_for_programs(&self) -> bool {
        matches!(self.format, StatsFormat::Json | StatsFormat::Csv)
    }

    /// The formats for people have the notes of their tables, and the others need them on standard error.
    fn unless_in_text(&self, note: Option<String>) -> Option<String> {
        if self.is_for_programs() { note } else { None }
    }

    /// Writes a single table. People also get the `note` and, if the table is empty, are told which `contents` it lacks.
    fn table(&mut self, mut table: Table, contents: &str, note: Option<String>) -> io::Result<()> {
        match self.format {
            StatsFormat::Json => return Json::Table(&table).write(self.out),
            StatsFormat::Csv => {
                let rows = csv::write(&table, &mut self.changed);
                return self.out.write_all(&if self.options.reaches_terminal { csv_for_terminal(&rows) } else { rows });
            }
            StatsFormat::Text | StatsFormat::Markdown => {}
        }
        if let Some(sorted) = self.query.sort.and_then(|column| table.columns.get_mut(column)) {
            sorted.pin();
        }
        if self.format == StatsFormat::Text {
            tables::topics::set_note_beside_name(&mut table);
            tables::delays::set_latencies_beside_delays(&mut table);
        }
        let mut document = Document::default();
        if table.is_empty() {
            let place = if self.is_filtered { "match the filter" } else { "in the capture" };
            document.add(Block::Lines(vec![format!("No {contents} {place}")]));
        }
        document.add(Block::Table(table));
        document.add(Block::Lines(Vec::from_iter(note)));
        self.format.write_document(&document, self.options, self.out)
    }
}

fn sort(table: &mut Table, column: usize) {
    // A table with times is in their order already. Their texts don't sort, because they lack trailing zeros.
    if table.columns.get(column).is_some_and(|column| column.heading.key == "time") {
        table.reverse();
    } else {
        table.sort(column);
    }
}
