//! `list --fields`: one line per message, with the values of any fields of filters.
//!
//! Codes are printed by their names, except `acks`, and an array of structs by its length. In a list of values, a null
//! keeps its place, and commas in a text aren't escaped. Wireshark's fields have tshark's notation, with codes as
//! numbers and keys and values in hex, but `frame.time` is like `time`. `user` and `software` are empty if the client
//! sent them before `--from`.

use std::io::{self, Write};

use crate::grouping::{FieldColumns, FieldReader};
use kafkascope_base::bounded::Recent;
use kafkascope_base::time::Time;
use kafkascope_pipeline::{self as pipeline, Input, Limit, Part, Renderer, Report, Rows, Summary, Unit};
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::Source;
use kafkascope_traffic::conversation::Message;

use crate::aligned::{Aligner, Column};
use crate::format::FormatOptions;

/// Longer texts aren't passed on to other messages, because many of them have to be kept.
const MAX_INHERITED: usize = 1024;

/// Writes aligned columns with a heading to a terminal, and else separates them by tabs.
pub fn write<'p>(
    input: Input<'_, 'p>,
    columns: &FieldColumns,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let sources: Vec<_> = columns.inherited().collect();
    let aligner = options.width.map(|_| Aligner::new(columns.names().map(|name| (kind(name), 0)).collect(), options));
    let mut report = FieldsReport {
        columns,
        options,
        start: Time::default(),
        aligner,
        are_empty: vec![true; sources.len()],
        sources,
        requests: Recent::default(),
        connections: Recent::default(),
        has_lines: false,
        text: String::new(),
        out,
    };
    let mut summary = pipeline::run(input, &mut report)?;
    let empty = columns.names().zip(&report.are_empty).filter_map(|(name, is_empty)| is_empty.then_some(name));
    let empty = empty.collect::<Vec<_>>().join(" or ");
    if report.has_lines && !empty.is_empty() {
        summary.empty_fields = Some(format!("no listed message has a value for {empty}"));
    }
    summary.limits.extend(report.connections.has_forgotten.then_some(Limit::Connections.name()));
    Ok(summary)
}

/// Whether a field has the contents of records, whose beginnings say most. The others have names and numbers.
pub fn has_contents(field: &str) -> bool {
    field.rsplit('.').next() == Some("value")
}

fn kind(field: &str) -> Column {
    if has_contents(field) { Column::Text } else { Column::Name }
}

struct FieldsReport<'o, 'p> {
    columns: &'o FieldColumns,
    options: &'o FormatOptions<'p>,
    /// Time of the first packet.
    start: Time,
    aligner: Option<Aligner>,
    /// Where each column inherits from, and whether it has been empty so far.
    sources: Vec<Option<Source>>,
    are_empty: Vec<bool>,
    /// What responses inherit, by the number of their request, and what the messages of each connection do.
    requests: Recent<u64, Vec<String>>,
    connections: Recent<u64, Vec<String>>,
    has_lines: bool,
    text: String,
    out: &'o mut dyn Write,
}

impl FieldsReport<'_, '_> {
    fn add(&mut self, head: Head, line: &str) {
        let mut cells: Vec<&str> = line.split('\t').collect();
        let of_request = head.request.and_then(|request| self.requests.remove(&request));
        let of_connection = self.connections.get(&head.connection);
        for (at, cell) in cells.iter_mut().enumerate().filter(|(_, cell)| cell.is_empty()) {
            let others = [of_request.as_ref(), of_connection].into_iter().flatten();
            *cell = others.filter_map(|cells| cells.get(at)).find(|text| !text.is_empty()).map_or("", String::as_str);
        }
        if head.is_listed {
            if !std::mem::replace(&mut self.has_lines, true)
                && let Some(aligner) = &mut self.aligner
            {
                aligner.is_bold = self.options.color;
                let names: Vec<_> = self.columns.names().map(kafkascope_base::text::sanitize).collect();
                self.text.extend([&names.join("\t"), "\n"]);
            }
            self.are_empty.iter_mut().zip(&cells).for_each(|(is_empty, cell)| *is_empty &= cell.is_empty());
            self.text.extend([&cells.join("\t"), "\n"]);
        }
        let [for_response, for_connection] = [Source::Subject, Source::Connection].map(|wanted| {
            let kept = cells
                .iter()
                .zip(&self.sources)
                .map(|(cell, source)| if *source == Some(wanted) && cell.len() <= MAX_INHERITED { *cell } else { "" });
            (head.is_request && kept.clone().any(|cell| !cell.is_empty())).then(|| kept.map(str::to_owned).collect())
        });
        if let Some(cells) = for_response {
            self.requests.insert(head.index, cells);
        }
        if let Some(cells) = for_connection {
            self.connections.insert(head.connection, cells);
        }
    }
}

impl<'o, 'p> Report<'p> for FieldsReport<'o, 'p> {
    type Renderer = FieldsRenderer<'o, 'p>;

    fn start(&mut self, time: Time) {
        self.start = time;
    }

    fn unit(&self) -> Unit {
        // Messages also inherit from requests that the filter leaves out.
        if self.sources.iter().any(Option::is_some) {
            Unit::Partitions { needs_history: false }
        } else {
            Unit::Messages
        }
    }

    fn renderer(&self) -> Self::Renderer {
        FieldsRenderer(FieldReader::new(
            self.columns,
            self.options.decoding,
            (self.start, &self.options.zone),
            usize::MAX,
        ))
    }

    fn merge(&mut self, part: &mut Lines) -> io::Result<()> {
        for (head, line) in part.heads.drain(..).zip(part.text.split_terminator('\n')) {
            self.add(head, line);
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
    heads: Vec<Head>,
}

#[derive(Debug, Clone, Copy)]
struct Head {
    index: u64,
    connection: u64,
    /// The number of the request that it answers.
    request: Option<u64>,
    is_request: bool,
    is_listed: bool,
}

impl Part for Lines {
    fn size(&self) -> usize {
        self.text.len() + size_of_val(&*self.heads)
    }
}

struct FieldsRenderer<'o, 'p>(FieldReader<'o, 'p>);

impl<'p> Renderer<'p> for FieldsRenderer<'_, 'p> {
    type Part = Lines;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Lines,
        flush: &mut dyn FnMut(&mut Lines),
    ) -> FaultSummary {
        self.rows(message, Rows { is_match: true, ..Rows::default() }, part, flush)
    }

    fn rows(
        &mut self,
        message: &Message<'_, 'p>,
        Rows { is_match: is_listed, .. }: Rows<'_>,
        part: &mut Lines,
        _: &mut dyn FnMut(&mut Lines),
    ) -> FaultSummary {
        let (is_request, request) = (message.side() == Side::Request, message.request.map(|it| it.request));
        part.heads.push(Head {
            index: message.index,
            connection: message.connection.0,
            request,
            is_request,
            is_listed,
        });
        let mut faults = FaultSummary::default();
        if is_listed || is_request {
            faults = self.0.read(message);
            for (at, text) in self.0.texts().enumerate() {
                part.text.extend([if at == 0 { "" } else { "\t" }, text]);
            }
        }
        part.text.push('\n');
        if is_listed { faults } else { FaultSummary::default() }
    }
}
