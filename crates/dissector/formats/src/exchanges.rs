//! One line per exchange: a request and its response.
//!
//! The whole JSON of both messages, or of their trees, is held in memory until the line is written.

mod json;
mod numbers;
mod table;

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_base::width::width;
use kafkascope_pipeline::{self as pipeline, Budget, Input, Part, Renderer, Report, Rows, Summary, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_query::exchange::{Exchange, ExchangeFilter, Half, InOrder, LinkReader, Listed, Outcome};
use kafkascope_query::filter::Matcher;
use kafkascope_query::row::{Cell, Pace, Row, RowBuilder};
use kafkascope_traffic::conversation::{Event, Item, Message, OpenRequests};

use self::json::{ObjectWriter, Shape};
pub use self::numbers::NumberedExchanges;
use self::table::ExchangeTable;
use super::format::{Format, FormatOptions};
use super::list::layout::{Canvas, Column, Ink};
use super::list::lookahead::{Due, Lookahead};
use super::list::{Line, ListOptions, Table};
use super::shorten::cut_end;
use super::tables::{RowReader, StoredRow, TableLayout};
use super::tree_json;

/// One line per request and response.
pub static FORMAT: Format = Format {
    name: "exchanges",
    about: "One line per request and response",
    has_exchanges: true,
    write: |input, options, out| {
        let FormatOptions { width, color, time, .. } = *options;
        let writer = Writer::new(ListOptions { width, color, time, zone: options.zone.clone() }, options.is_live);
        write(input, Destination::Lines(Box::new(writer)), options, out)
    },
};

static NDJSON: Format = Format {
    name: "ndjson",
    about: "One line of JSON per request and response",
    has_exchanges: true,
    write: |input, options, out| write(input, Destination::Json(Shape::HeaderAndBody), options, out),
};

static TREES: Format = Format {
    name: "tree",
    about: "One line of JSON per request and response, as nested nodes with byte ranges",
    has_exchanges: true,
    write: |input, options, out| write(input, Destination::Json(Shape::Tree), options, out),
};

/// The format whose lines have a request and its response, each in one of the [formats of `export`](super::EXPORT_FORMATS).
pub fn json_format(of_messages: &Format) -> &'static Format {
    if of_messages.name == tree_json::FORMAT.name { &TREES } else { &NDJSON }
}

/// Writes one row per request and response.
pub fn write_table<'p>(
    input: Input<'_, 'p>,
    layout: TableLayout,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let table = ExchangeTable::new(Arc::new(layout), input.jobs(), options)?;
    write(input, Destination::Table(Box::new(table)), options, out)
}

fn write<'p>(
    mut input: Input<'_, 'p>,
    destination: Destination,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    // They apply to exchanges instead of messages.
    let (left, matcher) = (input.take_count(), input.take_filter());
    let numbers = NumberedExchanges::new(input.take_numbers());
    let filter = matcher.as_ref().map(|matcher| (matcher, ExchangeFilter::new(matcher.filter())));
    let (decoding, exchanges) = (options.decoding, InOrder::new(options.is_live));
    let (jobs, is_live) = (input.jobs(), options.is_live);
    let mut report = ExchangeReport {
        decoding,
        jobs,
        is_live,
        exchanges,
        numbers,
        filter,
        destination,
        left,
        text: Vec::new(),
        out,
    };
    let mut summary = pipeline::run(input, &mut report)?;
    if report.left == 0 {
        // The rest of the capture, which wasn't read, may have the other numbers.
        summary.unavailable = None;
    }
    summary.limits.extend(report.exchanges.exchanges.limit());
    if let Destination::Table(table) = &report.destination {
        summary.changed_cells = table.writer.note_on_changes();
    }
    summary.no_match = matcher.as_ref().and_then(Matcher::explain_no_match).filter(|_| summary.messages.messages > 0);
    Ok(summary)
}

/// A request or response, summarized.
#[derive(Debug, Default)]
struct Summarized {
    /// Only one of these is filled, depending on the [`Destination`].
    row: Row,
    cells: StoredRow,
    object: Box<[u8]>,
}

/// What exchanges are written as.
enum Destination {
    Lines(Box<Writer>),
    Table(Box<ExchangeTable>),
    Json(Shape),
}

/// Workers summarize messages, which are paired when they are merged.
struct ExchangeReport<'o, 'p> {
    decoding: DecodeOptions<'p>,
    jobs: NonZeroUsize,
    is_live: bool,
    exchanges: InOrder<Summarized>,
    numbers: NumberedExchanges,
    filter: Option<(&'o Matcher<'p>, ExchangeFilter<'o>)>,
    destination: Destination,
    /// Exchanges still to write.
    left: u64,
    /// Lines that weren't written yet.
    text: Vec<u8>,
    out: &'o mut dyn Write,
}

impl ExchangeReport<'_, '_> {
    /// Writes the exchanges that are complete.
    fn write(&mut self) -> io::Result<()> {
        while let Some(item) = self.exchanges.pop() {
            if let Listed::Exchange(exchange) = &item
                && !self.numbers.accept(exchange)
            {
                continue;
            }
            let matches = match (&self.filter, &item) {
                (_, Listed::Comment(_)) if !self.numbers.selects_all() => false,
                (None, _) => true,
                (Some((matcher, filter)), Listed::Exchange(exchange)) if self.left > 0 && filter.matches(exchange) => {
                    matcher.note_match();
                    true
                }
                _ => false,
            };
            if self.left > 0 && matches {
                self.left -= u64::from(matches!(item, Listed::Exchange(_)));
                match &mut self.destination {
                    Destination::Lines(writer) if writer.table.is_for_terminal() => writer.held.push(item),
                    Destination::Lines(writer) => writer.item(&mut self.text, &item),
                    Destination::Table(table) => table.item(&item, self.out)?,
                    Destination::Json(_) => {
                        let has_reached_limit = self.exchanges.exchanges.limit().is_some();
                        json::write_line(&item, has_reached_limit, &mut self.text, self.out)?;
                    }
                }
            }
            if self.text.len() >= pipeline::LARGE {
                self.write_text()?;
            }
        }
        Ok(())
    }

    fn write_due_lines(&mut self) -> io::Result<()> {
        if let Destination::Lines(writer) = &mut self.destination
            && let Some(due) = writer.held.take_due()
        {
            writer.items(&mut self.text, &due);
        }
        self.write_text()
    }

    fn write_text(&mut self) -> io::Result<()> {
        self.out.write_all(&self.text)?;
        self.text.clear();
        Ok(())
    }
}

impl<'p> Report<'p> for ExchangeReport<'_, 'p> {
    type Renderer = ExchangeRenderer<'p>;

    fn start(&mut self, time: Time) {
        if let Destination::Lines(writer) = &mut self.destination {
            writer.table.start = Some(time);
        }
    }

    fn unit(&self) -> Unit {
        let has_log_offsets = matches!(self.destination, Destination::Json(Shape::HeaderAndBody));
        if has_log_offsets { Unit::Exchanges } else { Unit::Messages }
    }

    fn budget(&self) -> Budget {
        if matches!(self.destination, Destination::Json(Shape::Tree)) { Budget::TREES } else { Budget::USUAL }
    }

    fn renderer(&self) -> ExchangeRenderer<'p> {
        let record_check = self.filter.as_ref().and_then(|(matcher, _)| matcher.record_check());
        let reader = match &self.destination {
            Destination::Lines(lines) => {
                let rows = RowBuilder::with_options(self.decoding).with_topic_ids(lines.table.is_for_terminal());
                HalfReader::Row(Box::new(rows.with_record_check(record_check)))
            }
            Destination::Table(table) => HalfReader::Cells(Box::new(
                RowReader::new(Arc::clone(&table.layout), self.decoding).with_record_check(record_check),
            )),
            Destination::Json(shape) => {
                HalfReader::Object(Box::new(ObjectWriter::new(*shape, self.decoding, self.jobs)))
            }
        };
        ExchangeRenderer {
            reader,
            numbers: self.numbers.clone(),
            links: LinkReader::new(true),
            filter: self.filter.as_ref().map(|(matcher, _)| matcher.for_thread()),
            // Faults of later messages would be counted as well.
            counts_faults: self.left == u64::MAX,
        }
    }

    fn merge(&mut self, part: &mut Events) -> io::Result<()> {
        for mut event in part.events.drain(..) {
            if let (Some((_, filter)), Item::Message(half)) = (&mut self.filter, &mut event) {
                filter.add_connection(&mut half.link);
            }
            self.exchanges.add(event);
            // After each event, so that the order doesn't depend on the size of a part.
            self.write()?;
        }
        part.size = 0;
        self.write_due_lines()
    }

    fn follows_open_requests(&self) -> bool {
        self.is_live
    }

    fn open_requests(&mut self, open: &OpenRequests) -> io::Result<()> {
        self.exchanges.return_unanswered(open);
        self.write()?;
        self.write_due_lines()?;
        self.out.flush()
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn is_holding_lines(&self) -> bool {
        let Destination::Lines(writer) = &self.destination else { return false };
        writer.table.is_for_terminal() && writer.held.is_holding()
    }

    fn release_lines(&mut self) -> io::Result<()> {
        if let Destination::Lines(writer) = &mut self.destination {
            let due = writer.held.take_now();
            writer.items(&mut self.text, &due);
        }
        self.write_text()
    }

    fn is_done(&self) -> bool {
        self.left == 0 || self.numbers.is_done()
    }

    fn finish(&mut self) -> io::Result<()> {
        self.exchanges.finish();
        self.write()?;
        match &mut self.destination {
            Destination::Lines(writer) => {
                let due = writer.held.take_last();
                writer.items(&mut self.text, &due);
            }
            Destination::Table(table) => table.finish(self.out)?,
            Destination::Json(_) => {}
        }
        self.write_text()
    }
}

/// Summarizes messages on one thread.
struct ExchangeRenderer<'p> {
    reader: HalfReader<'p>,
    numbers: NumberedExchanges,
    links: LinkReader<'p>,
    filter: Option<Matcher<'p>>,
    counts_faults: bool,
}

/// Reads what a [`Destination`] needs of a message.
enum HalfReader<'p> {
    Row(Box<RowBuilder<'p>>),
    Cells(Box<RowReader<'p>>),
    Object(Box<ObjectWriter<'p>>),
}

/// Messages, unanswered requests and comments in capture order.
#[derive(Debug, Default)]
struct Events {
    events: Vec<Item<Half<Summarized>>>,
    /// Size in memory.
    size: usize,
}

impl Part for Events {
    fn size(&self) -> usize {
        self.size
    }
}

impl<'p> Renderer<'p> for ExchangeRenderer<'p> {
    type Part = Events;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut Events,
        _: &mut dyn FnMut(&mut Events),
    ) -> FaultSummary {
        let mut data = Summarized::default();
        let mut tally = FaultSummary::default();
        match &mut self.reader {
            // Its link is still needed, to end its exchange and to recognize resends.
            _ if !self.numbers.may_select(message) => {}
            HalfReader::Row(builder) => {
                data.row = builder.row(message);
                tally.faulty = data.row.is_faulty;
            }
            HalfReader::Cells(reader) => (data.cells, tally) = reader.stored(message),
            HalfReader::Object(writer) => (data.object, tally) = writer.object(message, rows.history),
        }
        let mut link = self.links.read(message);
        if let Some(filter) = &mut self.filter {
            (link.conditions, link.elements) = filter.all(message);
        }
        let size = data.row.size() + data.cells.size() + data.object.len();
        part.size += size_of::<Item<Half<Summarized>>>() + size;
        let half = Half { link, data, size };
        part.events.push(Item::Message(half));
        if self.counts_faults && self.numbers.selects(message) { tally } else { FaultSummary::default() }
    }

    fn event(&mut self, event: &Event, part: &mut Events) {
        part.size += size_of::<Item<Half<Summarized>>>();
        part.events.push(Item::Event(*event));
    }

    fn comment(&mut self, text: &str, part: &mut Events) {
        part.size += size_of::<Item<Half<Summarized>>>() + text.len();
        part.events.push(Item::Comment(text.into()));
    }
}

/// Width of terminals on which the broker is shown.
const MIN_WINDOW_FOR_BROKER: usize = 110;

/// Writes exchanges as lines.
struct Writer {
    table: Table,
    has_header: bool,
    /// Only for terminals.
    held: Lookahead<Listed<Summarized>>,
}

impl Writer {
    fn new(options: ListOptions, is_live: bool) -> Self {
        let is_shown: fn(Column) -> bool = if options.width.is_some_and(|width| width < MIN_WINDOW_FOR_BROKER) {
            |column| !matches!(column, Column::Version | Column::Correlation | Column::Size | Column::Broker)
        } else {
            |column| !matches!(column, Column::Version | Column::Correlation | Column::Size)
        };
        Self { table: Table::new(options, is_shown), has_header: false, held: Lookahead::new(is_live) }
    }

    fn items(&mut self, out: &mut Vec<u8>, due: &Due<Listed<Summarized>>) {
        let rows = due.measured().filter_map(|item| match item {
            Listed::Exchange(exchange) => exchange.request().or(exchange.response()).map(|half| &half.row),
            Listed::Comment(_) => None,
        });
        self.table.look_ahead(rows, due.may_continue);
        for item in &due.items {
            self.item(out, item);
        }
    }

    fn item(&mut self, out: &mut Vec<u8>, item: &Listed<Summarized>) {
        match item {
            Listed::Comment(text) => {
                self.header(out);
                self.table.comment(out, text);
            }
            Listed::Exchange(exchange) => self.exchange(out, exchange),
        }
    }

    fn header(&mut self, out: &mut Vec<u8>) {
        if self.table.take_new_columns() | !std::mem::replace(&mut self.has_header, true) {
            self.table.header(out);
        }
    }

    fn exchange(&mut self, out: &mut Vec<u8>, exchange: &Exchange<Summarized>) {
        let response = exchange.response();
        let Some(Summarized { row, .. }) = exchange.request().or(response) else { return };
        let time = self.table.time(row);
        let row = &self.table.fit(row, &time);
        self.header(out);
        let notes = [exchange.request(), response].map(|half| half.map_or("", |half| half.row.get(Cell::Notes)));
        let notes = join(notes);
        let mark = if notes.is_empty() { " " } else { "!" };
        let latency = response.map_or(("", Pace::Normal), |half| (half.row.get(Cell::Latency), half.row.pace));
        let answer = response.map(|half| self.table.fit_summary(&half.row));
        let mut line = Line::new(out, &self.table.options);
        self.table.layout.draw_columns(&mut line, row, &time, mark, ("→ ", Ink::Request), latency);
        describe(&mut line, exchange, exchange.request().and(Some(&**row)), answer.as_deref(), &notes);
        line.end();
    }
}

fn join(texts: [&str; 2]) -> String {
    texts.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join(", ")
}

/// Writes the summaries of the request and the response. If there isn't room for both, they are truncated.
fn describe(
    line: &mut Line<'_>,
    exchange: &Exchange<Summarized>,
    request: Option<&Row>,
    response: Option<&Row>,
    notes: &str,
) {
    let answered = exchange.response.as_ref().and_then(|response| response.link.request);
    let asked = match (request, answered) {
        (Some(request), _) => request.get(Cell::Summary).to_owned(),
        (None, Some(answered)) => format!("#{answered}"),
        (None, None) => String::new(),
    };
    let resends = exchange.resends.map_or_else(String::new, |resend| format!("resends #{}", resend.request));
    let get = |cell| response.map_or("", |response| response.get(cell));
    let no_answer = no_answer(exchange);
    let errors = if response.is_some() { get(Cell::Errors) } else { &no_answer };
    let summary = get(Cell::Summary);

    describe_halves(line, &resends, &asked, (errors, summary), notes);
}

/// Writes `asked → answered`, truncated to the room in the line. The answer has errors and a summary.
pub fn describe_halves(
    line: &mut impl Canvas,
    resends: &str,
    asked: &str,
    (errors, summary): (&str, &str),
    notes: &str,
) {
    const ARROW: &str = " → ";
    let room = line.room();
    let notes = cut_end(notes, room / 2);
    let list = |texts: &[&str]| texts.iter().filter(|text| !text.is_empty()).map(|text| width(text) + 2).sum::<usize>();
    let fixed = width(ARROW) + list(&[resends, &notes]) + if notes.is_empty() { 0 } else { 2 };
    // Errors come first.
    let room = room.saturating_sub(fixed);
    let error_room = list(&[errors]).min(room);
    let (asked_room, summary_room) = share(room - error_room, width(asked), list(&[summary]));
    let answer_room = error_room + summary_room;

    let has_request = put_list(line, [(resends, Ink::Error), (&cut_end(asked, asked_room), Ink::Plain)]);
    line.put(if has_request { ARROW } else { "→ " }, Ink::Response);
    let errors = cut_end(errors, answer_room);
    let summary = cut_end(summary, answer_room.saturating_sub(list(&[&errors])));
    let has_response = put_list(line, [(&errors, Ink::Error), (&summary, Ink::Plain)]);
    if !notes.is_empty() {
        line.put(if has_response { "; ! " } else { "! " }, Ink::Warning);
        line.put(&notes, Ink::Warning);
    }
}

/// Writes texts with a comma in between. Returns whether there are any.
fn put_list(line: &mut impl Canvas, texts: [(&str, Ink); 2]) -> bool {
    let mut has_text = false;
    for (text, ink) in texts.into_iter().filter(|(text, _)| !text.is_empty()) {
        line.put(if has_text { ", " } else { "" }, Ink::Plain);
        line.put(text, ink);
        has_text = true;
    }
    has_text
}

/// Divides the room between two texts.
fn share(room: usize, first: usize, second: usize) -> (usize, usize) {
    let half = room / 2;
    match (first, second) {
        _ if first.saturating_add(second) <= room => (first, second),
        _ if first <= half => (first, room - first),
        _ if second <= half => (room - second, second),
        _ => (half, room - half),
    }
}

/// Why there is no response.
fn no_answer(exchange: &Exchange<Summarized>) -> String {
    if let Some(again) = exchange.resent_as.filter(|_| exchange.is_given_up()) {
        return format!("no answer, resent as #{again}");
    }
    let mut text = exchange.outcome.instead_of_response().to_owned();
    if let (Outcome::Unanswered(_, until), Some(request)) = (exchange.outcome, &exchange.request)
        && exchange.outcome.is_open()
        && exchange.outcome.is_unanswered()
        && let Some(waited) = until.duration_since(request.link.time)
    {
        text.push_str(" after ");
        units::latency(&mut text, waited.nanoseconds());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::share;

    #[test]
    fn long_texts_leave_room_for_each_other() {
        assert_eq!(share(20, 5, 10), (5, 10));
        assert_eq!(share(20, 5, 100), (5, 15));
        assert_eq!(share(20, 100, 5), (15, 5));
        assert_eq!(share(21, 100, 100), (10, 11));
        assert_eq!(share(usize::MAX, 100, 100), (100, 100));
    }
}
