//! `list --fold`: a few lines for each client.

use std::io::{self, Write};

use crate::grouping::fold::{Folded, LineKind, Options, Reason, Section, Selector};
use crate::grouping::{FieldColumns, fold};
use kafkascope_base::table::break_lines;
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, brief};
use kafkascope_base::width::width;
use kafkascope_document::UNFILTERED;
use kafkascope_pipeline::{Input, Summary};
use kafkascope_protocol::dissect::Inference;
use kafkascope_query::zone::Zone;
use serde_json::json;

use crate::format::FormatOptions;
use crate::list::layout::{Canvas, Ink};
use crate::list::{Line, ListOptions};
use crate::time_format::{TimeFormat, interval_label};

/// How folded traffic is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FoldFormat {
    /// Aligned columns.
    Text,
    /// One line of JSON for each line, with the filter that selects its messages.
    Ndjson,
}

/// The titles of the columns before the summary.
pub const TITLES: [&str; 6] = ["Count", "Period", "Mean gap", "Latency p50", "First", "API"];
/// On a terminal with less room beside the columns, summaries start on the next line.
const MIN_SUMMARY: usize = 50;
const INDENT: usize = 8;

/// Folds all of the input, and then writes the lines.
pub fn write<'p>(
    input: Input<'_, 'p>,
    format: FoldFormat,
    fields: Option<&FieldColumns>,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let selector = if format == FoldFormat::Ndjson { Selector::Filter } else { Selector::None };
    let (mut folded, summary) =
        fold::fold(input, Options { decoding: options.decoding, zone: &options.zone, fields, selector })?;
    // A field may have been chosen for the id.
    if fields.is_none() {
        folded.name_topics(&summary.topics);
    }
    folded.note_inferences(&summary.topics);
    match format {
        FoldFormat::Text => write_text(&folded, options, out)?,
        FoldFormat::Ndjson => write_json(&folded, &summary.topics.inferred(), out)?,
    }
    out.flush()?;
    Ok(summary)
}

fn write_json(folded: &Folded, inferred: &[Inference], out: &mut dyn Write) -> io::Result<()> {
    for section in &folded.sections {
        let mut reasons: Vec<&str> = section.reasons.iter().map(Reason::name).collect();
        reasons.dedup();
        for line in &section.lines {
            let mut object = json!({
                "kind": if line.kind == LineKind::Exchange { "exchange" } else { "connection" },
                "client_id": section.client_id,
                "hosts": section.hosts.iter().map(ToString::to_string).collect::<Vec<_>>(),
                "clients": section.clients,
                "reasons": reasons,
                "api": line.action,
                "count": line.count,
                "first": line.first.time.to_string(),
                "last": line.last.time.to_string(),
                "first_number": line.first.number,
                "last_number": line.last.number,
                "every_ns": line.pace,
                "latency_ns": line.median_latency,
                "max_latency_ns": line.max_latency,
                "failed": line.has_failed,
                "summary": line.summary(),
                "filter": line.filter,
            });
            if folded.filtering.is_marked(line.kind.counted())
                && let Some(members) = object.as_object_mut()
            {
                members.insert(UNFILTERED.to_owned(), json!(["summary"]));
            }
            if inferred.iter().any(|inference| line.has_topic(&inference.name))
                && let Some(members) = object.as_object_mut()
            {
                members.insert("topic_inferred".to_owned(), true.into());
            }
            out.write_all(format!("{object}\n").as_bytes())?;
        }
    }
    Ok(())
}

/// The title of a section with its reasons: `"billing" at 10.0.0.7: error responses, keeps sending Metadata`.
pub fn heading(section: &Section) -> String {
    let reasons: Vec<String> = section.reasons.iter().map(ToString::to_string).collect();
    if reasons.is_empty() { section.title.clone() } else { format!("{}: {}", section.title, reasons.join(", ")) }
}

/// The texts of a line under the [`TITLES`].
pub fn cells(line: &fold::Line, clock: &Clock<'_>) -> [String; 6] {
    let first = match line.kind {
        LineKind::Exchange => format!("#{}", line.first.number),
        LineKind::Connection => format!("packet {}", line.first.number),
    };
    let each_client = if line.has_several_clients { "/client" } else { "" };
    [
        format!("{}×", units::text(units::grouped, line.count)),
        clock.period(line.first.time, line.last.time),
        line.pace.map_or_default(|gap| brief(gap) + each_client),
        line.median_latency.map_or_default(brief),
        first,
        line.action.clone(),
    ]
}

/// Writes the times of folded traffic.
#[derive(Debug)]
pub struct Clock<'z> {
    start: Time,
    has_tenths: bool,
    /// Set for times of day.
    zone: Option<&'z Zone>,
}

impl<'z> Clock<'z> {
    pub fn new(folded: &Folded, format: TimeFormat, zone: &'z Zone) -> Self {
        let has_tenths = folded.end.since(folded.start) < 100 * Time::SECOND;
        Self { start: folded.start, has_tenths, zone: (format == TimeFormat::Absolute).then_some(zone) }
    }

    fn time(&self, time: Time) -> String {
        let tenths = time.since(self.start) / (Time::SECOND / 10);
        match self.zone {
            Some(zone) => interval_label(time, Time::SECOND, zone),
            None if self.has_tenths => {
                format!("{}{}.{}", if tenths < 0 { "-" } else { "" }, tenths.abs() / 10, tenths.abs() % 10)
            }
            None => (tenths / 10).to_string(),
        }
    }

    fn period(&self, first: Time, last: Time) -> String {
        let first = self.time(first);
        let last = self.time(last);
        let unit = if self.zone.is_some() { "" } else { " s" };
        if first == last { format!("{first}{unit}") } else { format!("{first}–{last}{unit}") }
    }
}

fn write_text(folded: &Folded, options: &FormatOptions<'_>, out: &mut dyn Write) -> io::Result<()> {
    if folded.sections.is_empty() {
        return Ok(());
    }
    let clock = Clock::new(folded, options.time, &options.zone);
    let mut widths = TITLES.map(width);
    for line in folded.sections.iter().flat_map(|section| &section.lines) {
        for (column, cell) in widths.iter_mut().zip(cells(line, &clock)) {
            *column = width(&cell).max(*column);
        }
    }
    // One long name of an API shouldn't take the room of all summaries.
    if let Some(api) = widths.last_mut() {
        *api = "FindCoordinator".len().min(*api);
    }
    let mut writer = Writer { options, widths, text: Vec::new() };
    for sentence in &folded.introduction {
        writer.paragraph(sentence);
    }
    let period = clock.period(folded.start, folded.end);
    let is_of_capture = folded.filtering.has_filter() && !folded.filtering.is_counted;
    let scope =
        if is_of_capture { format!("Summary (the capture covers {period})") } else { format!("Summary ({period})") };
    writer.row(&TITLES.map(str::to_owned), &scope, Ink::Header, Ink::Header);
    for section in &folded.sections {
        writer.heading(section);
        for line in &section.lines {
            let ink = if line.has_failed { Ink::Error } else { Ink::Plain };
            writer.row(&cells(line, &clock), &line.summary(), Ink::Plain, ink);
        }
        out.write_all(&writer.text)?;
        writer.text.clear();
    }
    Ok(())
}

struct Writer<'o, 'p> {
    options: &'o FormatOptions<'p>,
    widths: [usize; 6],
    text: Vec<u8>,
}

impl Writer<'_, '_> {
    /// Nothing is truncated, because any part may be what matters.
    fn line(&mut self) -> Line<'_> {
        Line::new(&mut self.text, &ListOptions { color: self.options.color, ..ListOptions::default() })
    }

    fn paragraph(&mut self, text: &str) {
        for part in break_lines(text, self.options.width.unwrap_or(usize::MAX)) {
            let mut line = self.line();
            line.put(&part, Ink::Plain);
            line.end();
        }
    }

    fn heading(&mut self, section: &Section) {
        let mut line = self.line();
        line.put(&heading(section), Ink::Header);
        line.end();
    }

    fn row(&mut self, cells: &[String; 6], summary: &str, ink: Ink, summary_ink: Ink) {
        let mut columns = String::new();
        for (position, (cell, column)) in cells.iter().zip(self.widths).enumerate() {
            let padding = " ".repeat(column.saturating_sub(width(cell)));
            let is_last = position + 1 == cells.len();
            columns.extend(if is_last { ["  ", cell, &padding] } else { ["  ", &padding, cell] });
        }
        columns.push_str("  ");
        let used = width(&columns);
        let window = self.options.width.unwrap_or(usize::MAX);
        let room = window.saturating_sub(used);
        let is_beside = room >= MIN_SUMMARY || width(summary) <= room;
        let indent = if is_beside { used } else { INDENT };
        let mut parts = break_lines(summary, window.saturating_sub(indent)).into_iter();
        let mut line = self.line();
        line.put(&columns, ink);
        if is_beside {
            line.put(&parts.next().unwrap_or_default(), summary_ink);
        }
        line.end();
        for part in parts {
            let mut line = self.line();
            line.blanks(indent);
            line.put(&part, summary_ink);
            line.end();
        }
    }
}
