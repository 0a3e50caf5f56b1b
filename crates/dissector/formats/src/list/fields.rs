//! `list --fields`: one line per message, with the values of any fields of filters.
//!
//! Codes are printed by their names, except `acks`, and an array of structs by its length. In a list of values, a null
//! keeps its place, and a comma in a text is `\,`. Wireshark's fields have tshark's notation, with codes as
//! numbers and keys and values in hex, but `frame.time` is like `time`.

use std::io::{self, Write};

use kafkascope_base::time::Time;
use kafkascope_base::units::counted;
use kafkascope_pipeline::{self as pipeline, Input, Part, Renderer, Report, Rows, Summary, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_query::filter::{Field, Matcher};
use kafkascope_traffic::conversation::Message;

use crate::aligned::{Aligner, Column};
use crate::format::FormatOptions;
use crate::grouping::{FieldColumns, FieldReader, Heir, Inheritance};

/// Why a column can be empty although the filter has matched by its field.
const ONLY_OWN_VALUES: &str =
    "a response is printed without the fields of its request, but `export --exchanges` has both";

/// Writes aligned columns with a heading to a terminal, and else separates them by tabs.
pub fn write<'p>(
    input: Input<'_, 'p>,
    columns: &FieldColumns,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let aligner =
        options.width.map(|_| Aligner::new(columns.names().map(|name| (column_kind(name), 0)).collect(), options));
    let mut report = FieldsReport {
        columns,
        options,
        start: Time::default(),
        aligner,
        record_check: input.filter().and_then(Matcher::record_check),
        are_empty: vec![true; columns.names().count()],
        inheritance: Inheritance::new(columns.inherited().collect()),
        has_lines: false,
        escaped_cells: 0,
        text: String::new(),
        out,
    };
    let inheritable = input.filter().map_or_default(|matcher| matcher.filter().inheritable_fields());
    let mut summary = pipeline::run(input, &mut report)?;
    if report.has_lines {
        let empty = columns.names().zip(columns.fields()).zip(&report.are_empty).filter(|(_, is_empty)| **is_empty);
        let reason = |field: &Field| field.requirement().or(inheritable.contains(field).then_some(ONLY_OWN_VALUES));
        summary.empty_fields = note_on_empty(empty.map(|((name, field), _)| (name, reason(field))));
    }
    // A person at a terminal sees the escapes, but a program takes them for the values.
    if report.escaped_cells > 0 && report.aligner.is_none() {
        let cells = counted(report.escaped_cells, "cell", "cells");
        summary.changed_cells = Some(format!("wrote backslash escapes in {cells}; for JSON, add --format ndjson"));
    }
    summary.limits.extend(report.inheritance.limit());
    Ok(summary)
}

/// Names the columns without any value. Each comes with what a capture needs to have one, if that is known.
pub(crate) fn note_on_empty<'n>(columns: impl Iterator<Item = (&'n str, Option<&'static str>)>) -> Option<String> {
    let (names, requirements): (Vec<&str>, Vec<Option<&str>>) = columns.unzip();
    if names.is_empty() {
        return None;
    }
    let reason = requirements.into_iter().flatten().next().map(|requirement| format!("; {requirement}"));
    Some(format!("no listed message has a value for {}{}", names.join(" or "), reason.unwrap_or_default()))
}

/// Whether a field has the contents of records, whose beginnings say most. The others have names and numbers.
pub fn has_contents(field: &str) -> bool {
    matches!(field.rsplit('.').next(), Some("value" | "summary" | "body" | "hex"))
}

pub(crate) fn column_kind(field: &str) -> Column {
    if has_contents(field) { Column::Text } else { Column::Name }
}

struct FieldsReport<'o, 'p> {
    columns: &'o FieldColumns,
    options: &'o FormatOptions<'p>,
    /// Time of the first packet.
    start: Time,
    aligner: Option<Aligner>,
    record_check: Option<DecodeOptions<'p>>,
    /// Whether each column has been empty so far.
    are_empty: Vec<bool>,
    inheritance: Inheritance<String>,
    has_lines: bool,
    escaped_cells: u64,
    text: String,
    out: &'o mut dyn Write,
}

impl FieldsReport<'_, '_> {
    fn add(&mut self, heir: Heir, line: &str) {
        let mut cells: Vec<&str> = line.split('\t').collect();
        let inherited;
        if self.inheritance.is_needed() {
            let is_kept = |cell: &&&str| (1..=Inheritance::<String>::MAX_SIZE).contains(&cell.len());
            inherited =
                self.inheritance.pass(heir, |column| cells.get(column).filter(is_kept).map(|cell| (*cell).to_owned()));
            for (column, cell) in cells.iter_mut().enumerate().filter(|(_, cell)| cell.is_empty()) {
                *cell = inherited.get(column).map_or("", String::as_str);
            }
        }
        if !heir.is_listed {
            return;
        }
        if !std::mem::replace(&mut self.has_lines, true)
            && let Some(aligner) = &mut self.aligner
        {
            aligner.is_bold = self.options.color;
            let names: Vec<_> = self.columns.names().map(kafkascope_base::text::sanitize).collect();
            self.text.extend([&names.join("\t"), "\n"]);
        }
        self.are_empty.iter_mut().zip(&cells).for_each(|(is_empty, cell)| *is_empty &= cell.is_empty());
        // A backslash of the value itself is doubled, so each one belongs to an escape.
        self.escaped_cells += cells.iter().filter(|cell| cell.contains('\\')).count() as u64;
        self.text.extend([&cells.join("\t"), "\n"]);
    }
}

impl<'p> Report<'p> for FieldsReport<'_, 'p> {
    type Renderer = FieldsRenderer<'p>;

    fn start(&mut self, time: Time) {
        self.start = time;
    }

    fn unit(&self) -> Unit {
        self.inheritance.unit()
    }

    fn renderer(&self) -> Self::Renderer {
        let reader =
            FieldReader::new(self.columns, self.options.decoding, (self.start, &self.options.zone), usize::MAX);
        FieldsRenderer(reader.escaping_commas().with_record_check(self.record_check))
    }

    fn merge(&mut self, part: &mut Lines) -> io::Result<()> {
        for (heir, line) in part.heirs.drain(..).zip(part.text.split_terminator('\n')) {
            self.add(heir, line);
        }
        part.text.clear();
        let text = std::mem::take(&mut self.text);
        match &mut self.aligner {
            Some(aligner) => aligner.write(&text, self.out),
            None => self.out.write_all(text.as_bytes()),
        }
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

    fn finish(&mut self) -> io::Result<()> {
        self.release_lines()
    }
}

/// A line for each message, with the values that it has itself.
#[derive(Debug, Default)]
struct Lines {
    text: String,
    heirs: Vec<Heir>,
}

impl Part for Lines {
    fn size(&self) -> usize {
        self.text.len() + size_of_val(&*self.heirs)
    }
}

struct FieldsRenderer<'p>(FieldReader<'p>);

impl<'p> Renderer<'p> for FieldsRenderer<'p> {
    type Part = Lines;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        Rows { is_match: is_listed, .. }: Rows<'_>,
        part: &mut Lines,
        _: &mut dyn FnMut(&mut Lines),
    ) -> FaultSummary {
        let heir = Heir::new(message, is_listed);
        part.heirs.push(heir);
        let mut faults = FaultSummary::default();
        if is_listed || heir.is_request {
            faults = self.0.read(message);
            for (at, text) in self.0.texts().enumerate() {
                part.text.extend([if at == 0 { "" } else { "\t" }, text]);
            }
        }
        part.text.push('\n');
        if is_listed { faults } else { FaultSummary::default() }
    }
}
