//! One line per record: who produced or fetched it, and where it is in the log.

mod cells;

use std::borrow::Cow;
use std::fmt::Write as _;
use std::io::{self, Write};
use std::sync::Arc;

use clap::ValueEnum;
use kafkascope_base::json_syntax::is_json;
use kafkascope_base::text::{display_text, escaped, is_printable_ascii, is_unsafe, sanitize};
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_base::width::start;
use kafkascope_pipeline::{self as pipeline, Input, Part, Renderer, Report, Rows, Summary, Unit};
use kafkascope_protocol::dissect::{DecodedValue, FaultSummary};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::values::Tally;
use kafkascope_query::history::History;
use kafkascope_query::names::code_name;
use kafkascope_query::records::{self, Batch, Decoded, Decoding, Found, Record};
use kafkascope_query::row::MAX_CLIENT_ID;
use kafkascope_query::sheet::Contents;
use kafkascope_traffic::conversation::Message;

pub use self::cells::RecordCells;
use super::aligned::{Aligner, Column, NOTES};
use super::format::FormatOptions;
use super::tables::{LineWriter, NO_RECORD, RowReader, Table, TableFormat, TableLayout};
use super::time_format::{TimeFormat, with_milliseconds};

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

/// Writes the records that the filter selects.
pub fn write<'p>(
    mut input: Input<'_, 'p>,
    format: RecordsFormat,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let layout =
        TableLayout { table: Table::Records, format: TableFormat::Ndjson, fields: Vec::new(), sources: Vec::new() };
    let (count, is_filtered) = (input.take_count(), input.is_filtered());
    let layout = layout.for_input(&input);
    let aligner = (format == RecordsFormat::Text).then(|| Aligner::new(columns(options.verbose), options));
    let mut report = RecordsReport { format, options, layout, aligner, start: Time::default(), left: count, out };
    let mut summary = pipeline::run(input, &mut report)?;
    if report.left == count && summary.messages.messages > 0 {
        summary.no_match = Some(if is_filtered { NO_RECORD } else { "no message has records" }.to_owned());
    }
    Ok(summary)
}

struct RecordsReport<'o, 'p> {
    format: RecordsFormat,
    options: &'o FormatOptions<'p>,
    layout: Arc<TableLayout>,
    /// Only for text.
    aligner: Option<Aligner>,
    /// Time of the first packet.
    start: Time,
    /// Records still to write.
    left: u64,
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
        let Self { format, options, start, .. } = *self;
        let table = RowReader::new(Arc::clone(&self.layout), options.decoding);
        RecordsRenderer { format, options, start, json: LineWriter::new(&self.layout), table }
    }

    fn merge(&mut self, part: &mut Lines) -> io::Result<()> {
        let count = part.ends.len().min(usize::try_from(self.left).unwrap_or(usize::MAX));
        let end = count.checked_sub(1).and_then(|last| part.ends.get(last)).copied().unwrap_or(0);
        let text = part.text.get(..end).unwrap_or_default();
        match &mut self.aligner {
            Some(aligner) => aligner.write(simdutf8::basic::from_utf8(text).map_err(io::Error::other)?, self.out)?,
            None => self.out.write_all(text)?,
        }
        self.left -= count as u64;
        part.tallies.drain(..).filter(|(record, _)| *record < count).for_each(|(_, tally)| tally.add());
        part.text.clear();
        part.ends.clear();
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn is_done(&self) -> bool {
        self.left == 0
    }

    fn finish(&mut self) -> io::Result<()> {
        self.aligner.as_mut().map_or(Ok(()), |aligner| aligner.finish(self.out))
    }
}

#[derive(Debug, Default)]
struct Lines {
    text: Vec<u8>,
    /// Where each record ends. Values can have line breaks.
    ends: Vec<usize>,
    /// The problems of each record. They only count if `--count` doesn't leave it out.
    tallies: Vec<(usize, Tally)>,
}

impl Part for Lines {
    fn size(&self) -> usize {
        self.text.len() + size_of_val(&*self.ends)
    }
}

struct RecordsRenderer<'o, 'p> {
    format: RecordsFormat,
    options: &'o FormatOptions<'p>,
    start: Time,
    json: LineWriter,
    table: RowReader<'p>,
}

impl<'p> Renderer<'p> for RecordsRenderer<'_, 'p> {
    type Part = Lines;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Lines,
        flush: &mut dyn FnMut(&mut Lines),
    ) -> FaultSummary {
        self.rows(message, Rows::default(), part, flush)
    }

    fn rows(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut Lines,
        flush: &mut dyn FnMut(&mut Lines),
    ) -> FaultSummary {
        let mut add = |tallies: &[&Tally], write: &mut dyn FnMut(&mut Vec<u8>)| {
            part.tallies.extend(tallies.iter().map(|tally| (part.ends.len(), Tally::clone(tally))));
            write(&mut part.text);
            part.text.push(b'\n');
            part.ends.push(part.text.len());
            flush(part);
        };
        if self.format == RecordsFormat::Ndjson {
            return self.table.read(message, rows, &mut |row| {
                add(row.tallies, &mut |out| self.json.write(out, row));
            });
        }
        let lines = RecordLines { options: self.options, start: self.start };
        let mut shared = lines.start(message, rows.history);
        records::read(message, (self.options.decoding, Decoding::Wanted), (rows.filter, rows.history), &mut |found| {
            match found {
                Found::Record(batch, record, tallies) if self.format == RecordsFormat::Text => {
                    let line = lines.line(&mut shared, (message, rows.history), batch, record);
                    add(tallies, &mut |out| out.extend_from_slice(line.as_bytes()));
                }
                // Applications never see markers.
                Found::Record(_, Record { control: None, value, value_decoded, .. }, tallies) => {
                    add(tallies, &mut |out| match (value, value_decoded.whole()) {
                        (Contents::Null, _) => {}
                        (_, Some(DecodedValue::Json(json))) => out.extend_from_slice(json.as_bytes()),
                        (_, whole) if self.options.width.is_some() => {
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
        })
    }
}

/// Time, role, client, place, timestamp and headers if `is_verbose`, key and value, with their least widths.
fn columns(is_verbose: bool) -> Vec<(Column, usize)> {
    let start = [(Column::Number, 9), (Column::Whole, 8), (Column::Text, 16), (Column::Whole, 18)];
    let details = [(Column::Whole, 0); 2].into_iter().filter(|_| is_verbose);
    start.into_iter().chain(details).chain([(Column::Text, 10), (Column::Text, 0)]).collect()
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
            let partition = batch.partition.map_or_else(|| "?".to_owned(), |number| number.to_string());
            shared.partition = [&escaped(batch.topic.as_deref().unwrap_or("?")), "[", &partition, "]@"].concat();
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
        let notes = if record.is_plain() { &shared.plain_notes } else { &notes(&shared.notes, record) };
        // Writing to a string can't fail.
        if self.options.verbose {
            let _ = write!(line, "{}\t", self.timestamp(record.timestamp));
        }
        if let Some(control) = record.control {
            let _ = write!(
                line,
                "{} marker",
                code_name(self.options.decoding.catalog, "ControlRecordType", control.into())
            );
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
        [forwarded, later]
            .into_iter()
            .chain(troubles(self.options.decoding.catalog, history, batch))
            .flatten()
            .collect()
    }
}

/// What else is known about a record and its batch, in parentheses.
fn notes(of_batch: &[String], record: &Record) -> String {
    let schema = record.value_decoded.schema.as_deref().or(record.key_decoded.schema.as_deref());
    let undecoded = [decoding_note("key", &record.key_decoded), decoding_note("value", &record.value_decoded)];
    let own =
        (record.faults > 0).then_some("damaged").into_iter().chain(undecoded.iter().flatten().map(String::as_str));
    let mut text = String::new();
    for note in schema.filter(|_| record.is_internal).into_iter().chain(of_batch.iter().map(String::as_str)).chain(own)
    {
        text.reserve(note.len() + 4);
        text.extend([if text.is_empty() { "  (" } else { ", " }, note]);
    }
    text.extend((!text.is_empty()).then_some(')'));
    text
}

/// What has gone wrong with a batch.
fn troubles(catalog: &Catalog, history: Option<&History>, batch: &Batch) -> [Option<String>; 4] {
    [
        (batch.history.is_aborted == Some(true)).then(|| "aborted".to_owned()),
        batch.history.error.map(|code| code_name(catalog, "ErrorCode", code)),
        history.and_then(|history| history.resends).map(|request| format!("resends #{request}")),
        batch.info.filter(|info| !info.crc_valid).map(|_| "wrong or missing checksum".to_owned()),
    ]
}

/// Like [`shown`], in the readable form if there is one.
fn readable<'r>(contents: &'r Contents, decoded: &'r Decoded) -> Cow<'r, str> {
    decoded.readable.as_deref().map_or_else(|| shown(contents, decoded.value.as_ref()), Cow::Borrowed)
}

/// A key or value in one line.
fn shown<'r>(contents: &'r Contents, decoded: Option<&'r DecodedValue>) -> Cow<'r, str> {
    let plain = |text: &'r str| match text {
        "" | "null" => format!("\"{text}\"").into(),
        _ if memchr::memchr2(b'"', b'\\', text.as_bytes()).is_none() && is_printable_ascii(text) => text.into(),
        _ => json_as_written(text).unwrap_or_else(|| escaped(text).into()),
    };
    match (contents, decoded) {
        (_, Some(DecodedValue::Json(json))) => json.into(),
        (Contents::Null, _) => "null".into(),
        (_, Some(DecodedValue::Text(text))) | (Contents::Text(text), None) => plain(text),
        (Contents::Bytes(bytes), None) => display_text(bytes).into(),
    }
}

/// A JSON object or array with its own quotes and backslashes. Only what is unsafe on a terminal is escaped.
fn json_as_written(text: &str) -> Option<Cow<'_, str>> {
    if !text.trim_ascii_start().starts_with(['{', '[']) || !is_json(text) {
        return None;
    }
    if is_printable_ascii(text) {
        return Some(text.into());
    }
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            // In valid JSON, these are between tokens, and all other unsafe characters are in strings.
            '\n' => shown.push_str("\\n"),
            '\r' => shown.push_str("\\r"),
            '\t' => shown.push_str("\\t"),
            _ if is_unsafe(character) => {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    // Writing to a string can't fail.
                    let _ = write!(shown, "\\u{unit:04x}");
                }
            }
            _ => shown.push(character),
        }
    }
    Some(shown.into())
}

fn headers(record: &Record) -> String {
    let mut decoded = record.headers_decoded.iter().peekable();
    let headers = record.headers.iter().enumerate().map(|(position, header)| {
        let decoded = decoded.next_if(|(own, _)| *own == position).map(|(_, decoded)| decoded);
        let value = shown(&header.value, decoded.and_then(Decoded::whole));
        let note = decoded.and_then(|decoded| Some(format!(" ({})", sanitize(decoded.note.as_deref()?))));
        format!("{}={value}{}", escaped(&header.key), note.unwrap_or_default())
    });
    headers.collect::<Vec<_>>().join(", ")
}

/// Why a key or value isn't decoded, or that it could be.
fn decoding_note(part: &str, decoded: &Decoded) -> Option<String> {
    let likely = || Some(format!("probably schema {}", decoded.schema.as_ref()?.strip_suffix('?')?));
    decoded.note.as_deref().map(sanitize).or_else(likely).map(|note| format!("{part}: {note}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_only_valid_json_as_written() {
        for (text, expected) in [
            (r#"{"a": "b\"\\\n", "c":1.50}"#, r#"{"a": "b\"\\\n", "c":1.50}"#),
            ("[\n\t\"\u{9b}\u{202e}\x7f\u{e0041}\"]", r#"[\n\t"\u009b\u202e\u007f\udb40\udc41"]"#),
            ("{\"a\":\"\x1b[2J\"}", r#"{\"a\":\"\x1b[2J\"}"#),
            (r"[INFO] C:\new", r"[INFO] C:\\new"),
        ] {
            assert_eq!(shown(&Contents::Text(text.to_owned()), None), expected);
        }
    }
}
