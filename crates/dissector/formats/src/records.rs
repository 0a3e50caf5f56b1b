//! One line per record: who produced or fetched it, and where it is in the log.

mod cells;
mod fields;

use std::fmt::Write as _;
use std::io::{self, Write};
use std::sync::Arc;

use clap::ValueEnum;
use kafkascope_base::text::{escaped, sanitize};
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_base::width::start;
use kafkascope_document::Contents;
use kafkascope_pipeline::{self as pipeline, Input, Part, Renderer, Report, Rows, Summary, Unit};
use kafkascope_protocol::dissect::{DecodedValue, FaultSummary};
use kafkascope_protocol::values::Tally;
use kafkascope_query::acquired::Delivery;
use kafkascope_query::history::History;
use kafkascope_query::records::text::{headers, marker, notes, partition, readable, shown, troubles};
use kafkascope_query::records::{self, Batch, Decoding, Found, Record};
use kafkascope_query::row::INFERRED_TOPIC;
use kafkascope_query::row::MAX_CLIENT_ID;
use kafkascope_traffic::conversation::Message;

pub use self::cells::RecordCells;
use super::aligned::{Aligner, Column, NOTES};
use super::format::FormatOptions;
use super::list::fields::column_kind;
use super::tables::{LineWriter, NO_RECORD, RowReader, Table, TableFormat, TableLayout};
use super::time_format::{TimeFormat, with_milliseconds};
use crate::rows::ChangedCells;

/// Output formats of `records`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum RecordsFormat {
    /// Time, client, partition, offset, key and value
    Text,
    /// One line of JSON per record, with the columns of `export --table records`
    Ndjson,
    /// Only values, each followed by a line break
    Value,
}

/// Writes the records that the filter selects. `chosen` has the columns of `--fields`.
pub fn write<'p>(
    mut input: Input<'_, 'p>,
    format: RecordsFormat,
    chosen: Option<TableLayout>,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let has_fields = chosen.is_some() && format == RecordsFormat::Text;
    let layout = Arc::new(chosen.unwrap_or_else(|| TableLayout::new(Table::Records, TableFormat::Ndjson)));
    let count = input.take_count();
    let without_records = if input.is_filtered() {
        NO_RECORD
    } else if input.has_numbers() {
        "no selected message has records"
    } else {
        "no message has records"
    };
    let shows_forwarded = input.has_numbers() || input.filter().is_some_and(|matcher| matcher.filter().names_legs());
    let aligner = match format {
        RecordsFormat::Text if !has_fields => Some(Aligner::new(columns(options.verbose), options)),
        RecordsFormat::Text if options.width.is_some() => Some(field_aligner(&layout, options)),
        _ => None,
    };
    let mut report = RecordsReport {
        format,
        needs_heading: has_fields && aligner.is_some(),
        has_fields,
        options,
        shows_forwarded,
        layout,
        aligner,
        start: Time::default(),
        left: count,
        changed: 0,
        out,
    };
    let mut summary = pipeline::run(input, &mut report)?;
    if report.changed > 0 {
        let records = units::counted(report.changed, "record", "records");
        summary.changed_cells = Some(format!(
            "wrote backslash escapes in {records}, whose values aren't text of one line; `kafkascope export --records` \
             has the exact values"
        ));
    }
    if report.left == count && summary.messages.messages > 0 {
        let has_left_out_copies = summary.forwarded > 0 && !shows_forwarded;
        let hint =
            if has_left_out_copies { ", apart from any copies that a proxy forwarded (-f forwarded)" } else { "" };
        let reason = if summary.messages.records_not_logged > 0 { NOT_LOGGED } else { without_records };
        summary.no_match = Some(format!("{reason}{hint}"));
    }
    Ok(summary)
}

fn field_aligner(layout: &TableLayout, options: &FormatOptions<'_>) -> Aligner {
    Aligner::new(layout.headings().map(|(name, _)| (column_kind(name), 0)).collect(), options)
}

/// Why there are no records to show in a capture that `encode` has made from a request log.
pub const NOT_LOGGED: &str = "the capture was made from a request log, which leaves out the records";

struct RecordsReport<'o, 'p> {
    format: RecordsFormat,
    /// The text has the columns of the layout.
    has_fields: bool,
    /// A terminal hasn't got their names yet.
    needs_heading: bool,
    options: &'o FormatOptions<'p>,
    /// The user has asked for the copies that a proxy has forwarded. Otherwise they are left out, as in `stats`.
    shows_forwarded: bool,
    layout: Arc<TableLayout>,
    /// Only for text.
    aligner: Option<Aligner>,
    /// Time of the first packet.
    start: Time,
    /// Records still to write.
    left: u64,
    /// Written records with a value that had to be changed.
    changed: u64,
    out: &'o mut dyn Write,
}

impl<'o, 'p> Report<'p> for RecordsReport<'o, 'p> {
    type Renderer = RecordsRenderer<'o, 'p>;

    fn start(&mut self, time: Time) {
        self.start = time;
    }

    fn unit(&self) -> Unit {
        Unit::Records
    }

    fn renderer(&self) -> Self::Renderer {
        let Self { format, has_fields, options, shows_forwarded, start, .. } = *self;
        let table = RowReader::with_clock(Arc::clone(&self.layout), options.decoding, (start, &options.zone));
        let json = LineWriter::new(&self.layout);
        RecordsRenderer { format, has_fields, options, shows_forwarded, start, json, table }
    }

    fn merge(&mut self, part: &mut Lines) -> io::Result<()> {
        let count = part.ends.len().min(usize::try_from(self.left).unwrap_or(usize::MAX));
        let end = count.checked_sub(1).and_then(|last| part.ends.get(last)).copied().unwrap_or(0);
        let text = part.text.get(..end).unwrap_or_default();
        if let Some(aligner) = &mut self.aligner
            && count > 0
            && std::mem::take(&mut self.needs_heading)
        {
            aligner.is_bold = self.options.color;
            let names: Vec<_> = self.layout.headings().map(|(name, _)| sanitize(name)).collect();
            aligner.write(&(names.join("\t") + "\n"), self.out)?;
        }
        match &mut self.aligner {
            Some(aligner) => aligner.write(simdutf8::basic::from_utf8(text).map_err(io::Error::other)?, self.out)?,
            None => self.out.write_all(text)?,
        }
        self.left -= count as u64;
        part.tallies.drain(..).filter(|(record, _)| *record < count).for_each(|(_, tally)| tally.add());
        self.changed += part.changed.drain(..).filter(|record| *record < count).count() as u64;
        part.text.clear();
        part.ends.clear();
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn is_holding_lines(&self) -> bool {
        self.aligner.as_ref().is_some_and(Aligner::is_holding_for_terminal)
    }

    fn release_lines(&mut self) -> io::Result<()> {
        self.aligner.as_mut().map_or(Ok(()), |aligner| aligner.write_held(self.out))
    }

    fn is_done(&self) -> bool {
        self.left == 0
    }

    fn finish(&mut self) -> io::Result<()> {
        self.release_lines()
    }
}

#[derive(Debug, Default)]
struct Lines {
    text: Vec<u8>,
    /// Where each record ends. Values can have line breaks.
    ends: Vec<usize>,
    /// The problems of each record. They only count if `--count` doesn't leave it out.
    tallies: Vec<(usize, Tally)>,
    /// The records with a value that had to be changed.
    changed: Vec<usize>,
}

impl Lines {
    #[inline]
    fn end_record(&mut self, tallies: &[&Tally]) {
        self.tallies.extend(tallies.iter().map(|tally| (self.ends.len(), Tally::clone(tally))));
        self.text.push(b'\n');
        self.ends.push(self.text.len());
    }
}

impl Part for Lines {
    fn size(&self) -> usize {
        self.text.len() + size_of_val(&*self.ends)
    }
}

struct RecordsRenderer<'o, 'p> {
    format: RecordsFormat,
    has_fields: bool,
    options: &'o FormatOptions<'p>,
    shows_forwarded: bool,
    start: Time,
    json: LineWriter,
    table: RowReader<'p>,
}

impl<'p> Renderer<'p> for RecordsRenderer<'_, 'p> {
    type Part = Lines;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut Lines,
        flush: &mut dyn FnMut(&mut Lines),
    ) -> FaultSummary {
        if message.is_forwarded() && !self.shows_forwarded {
            return FaultSummary::default();
        }
        if self.has_fields {
            return self.table.read(message, rows, &mut |row| {
                if fields::write(&mut part.text, row, self.options.reaches_terminal) {
                    part.changed.push(part.ends.len());
                }
                part.end_record(row.tallies);
                flush(part);
            });
        }
        let mut add = |tallies: &[&Tally], write: &mut dyn FnMut(&mut Vec<u8>)| {
            write(&mut part.text);
            part.end_record(tallies);
            flush(part);
        };
        if self.format == RecordsFormat::Ndjson {
            return self.table.read(message, rows, &mut |row| {
                add(row.tallies, &mut |out| self.json.write(out, row, &mut ChangedCells::default()));
            });
        }
        let lines = RecordLines { options: self.options, start: self.start };
        let mut shared = lines.start(message, rows.history);
        let mut write = |found: Found<'_>| {
            match found {
                Found::Record(batch, record, tallies) if self.format == RecordsFormat::Text => {
                    let line = lines.line(&mut shared, (message, rows.history), batch, record);
                    add(tallies, &mut |out| out.extend_from_slice(line.as_bytes()));
                }
                // Applications never see markers. A value that isn't decoded completely is written as raw bytes,
                // unless the output is a terminal.
                Found::Record(_, Record { control: None, value, value_decoded, .. }, tallies) => {
                    add(tallies, &mut |out| match (value, value_decoded.whole()) {
                        (Contents::Null, _) => {}
                        (_, Some(DecodedValue::Json(json))) => out.extend_from_slice(json.as_bytes()),
                        (_, whole) if self.options.reaches_terminal => {
                            out.extend_from_slice(shown(value, whole).as_bytes());
                        }
                        (_, Some(DecodedValue::Text(text))) | (Contents::Text(text), None) => {
                            out.extend_from_slice(text.as_bytes());
                        }
                        (Contents::Bytes(bytes), None) => out.extend_from_slice(bytes),
                    });
                }
                _ => {}
            }
        };
        records::read(message, (self.options.decoding, Decoding::Wanted), (rows.filter, rows.history), &mut write)
    }
}

/// Time, role, client, place, timestamp and headers if `is_verbose`, key and value, with their least widths.
fn columns(is_verbose: bool) -> Vec<(Column, usize)> {
    let start = [(Column::Number, 9), (Column::Whole, 8), (Column::Name, 16), (Column::Whole, 18)];
    let details = [(Column::Whole, 0); 2].into_iter().filter(|_| is_verbose);
    start.into_iter().chain(details).chain([(Column::Name, 10), (Column::Text, 0)]).collect()
}

/// What the lines of a message share, and the last of them.
#[derive(Debug, Default)]
struct SharedText {
    /// Time, role and client.
    start: String,
    /// The position of the last batch, its partition, and its notes.
    batch: Option<u32>,
    partition: String,
    notes: Vec<String>,
    /// The formatted notes for the batch's plain records.
    plain_notes: String,
    line: String,
}

/// Formats records as lines whose cells are separated by tabs.
struct RecordLines<'o, 'p> {
    options: &'o FormatOptions<'p>,
    /// Time of the first packet.
    start: Time,
}

impl RecordLines<'_, '_> {
    /// Prepares for the lines of a message.
    fn start(&self, message: &Message<'_, '_>, history: Option<&History>) -> SharedText {
        let FormatOptions { time, ref zone, decoding, .. } = *self.options;
        // Records have no previous message.
        let time = if time == TimeFormat::Delta { TimeFormat::Relative } else { time };
        let id = message.client_id().map(|id| id.text(decoding.show_secrets)).filter(|id| !id.is_empty());
        let client =
            id.map_or_else(|| message.client.to_string(), |id| start(&escaped(&id), MAX_CLIENT_ID).into_owned());
        let role = history.map_or("", |history| history.role.name());
        let start = format!("{}\t{role}\t{client}\t", time.text(message.time, self.start, None, zone));
        SharedText { start, ..SharedText::default() }
    }

    fn line<'s>(
        &self,
        shared: &'s mut SharedText,
        (message, history): (&Message<'_, '_>, Option<&History>),
        batch: &Batch,
        record: &Record,
    ) -> &'s str {
        if shared.batch.replace(batch.start) != Some(batch.start) {
            shared.partition = partition(batch) + "@";
            shared.notes = self.batch_notes(message, history, batch);
            shared.plain_notes = notes(&shared.notes, &Record::default());
        }
        let SharedText { line, partition, .. } = shared;
        shared.start.clone_into(line);
        line.push_str(partition);
        match record.offset {
            Some(offset) => units::integer(line, offset),
            None => line.push('?'),
        }
        line.push('\t');
        let has_own_notes =
            !record.is_plain() || record.delivery.is_some_and(|delivery| delivery != Delivery::Acquired(1));
        let notes = if has_own_notes { &notes(&shared.notes, record) } else { &shared.plain_notes };
        // Writing to a string can't fail.
        if self.options.verbose {
            let _ = write!(line, "{}\t", self.timestamp(record.timestamp));
        }
        if let Some(control) = record.control {
            line.push_str(&marker(self.options.decoding.catalog, control));
        } else {
            if self.options.verbose {
                let _ = write!(line, "[{}]\t", headers(record));
            }
            line.extend([&*readable(&record.key, &record.key_decoded), "\t"]);
            line.push_str(&readable(&record.value, &record.value_decoded));
        }
        line.extend((!notes.is_empty()).then_some(NOTES));
        line.push_str(notes);
        line
    }

    /// The timestamp of a record, given in milliseconds. A number that can't be a time stays one.
    fn timestamp(&self, milliseconds: i64) -> String {
        let Some(time) = milliseconds.checked_mul(Time::MILLISECOND).filter(|time| *time >= 0) else {
            return milliseconds.to_string();
        };
        with_milliseconds(Time::default().after(time), &self.options.zone)
    }

    /// What else is known about a batch.
    fn batch_notes(&self, message: &Message<'_, '_>, history: Option<&History>, batch: &Batch) -> Vec<String> {
        let later = batch.history.produced.map(|produced| {
            let mut text = String::new();
            units::latency(&mut text, message.time.since(produced));
            text + " later"
        });
        let forwarded = message.is_forwarded().then(|| "forwarded".to_owned());
        let inferred = batch.has_inferred_topic.then(|| INFERRED_TOPIC.to_owned());
        [forwarded, inferred, later]
            .into_iter()
            .chain(troubles(self.options.decoding.catalog, history, batch))
            .flatten()
            .collect()
    }
}
