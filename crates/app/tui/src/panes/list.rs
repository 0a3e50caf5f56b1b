//! The list pane: one row per message.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};

use arrayvec::ArrayString;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_formats::exchanges::describe_halves;
use kafkascope_formats::list::TimeFormat;
use kafkascope_formats::list::layout::{Canvas, Column, Ink, Layout, RowNames, Widths, arrow, draw_summary};
use kafkascope_formats::shorten::cut_end;
use kafkascope_index::MessageIndex;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::row::{Cell, NO_RESPONSE, Pace, Row};
use kafkascope_query::zone::Zone;
use kafkascope_render::regions::Region;
use kafkascope_traffic::conversation::OpenRequests;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use regex::bytes::Regex;

use super::columns::{Columns, MICROSECONDS};
use super::field_columns::Fields;
use crate::draw::scroll::Scroll;
use crate::draw::text::{FOCUS_MARK, Pen, mark_matches};
use crate::draw::theme::Theme;
use crate::jobs::exchanges::Exchange;
use crate::jobs::messages::MessageList;
use crate::jobs::rows::ListedRow;
use crate::jobs::sort::SortBy;

/// The listed messages, and which one is selected.
#[derive(Debug)]
pub(crate) struct ListPane {
    pub(crate) messages: MessageList,
    /// What is listed instead of messages.
    pub(crate) exchanges: Option<Vec<Exchange>>,
    pub(crate) are_exchanges_sorted: bool,
    /// Of the selected exchange, the response is shown.
    shows_response: bool,
    pub(crate) scroll: Scroll,
    /// Decoded rows by message number.
    rows: HashMap<u64, Row>,
    /// Summaries that are shortened in the rows.
    summaries: HashMap<u64, String>,
    /// The other message of the selected exchange.
    pub(crate) counterpart: Option<u64>,
    widths: Widths,
    names: RowNames,
    pub(crate) columns: Columns,
    pub(crate) fields: Fields,
    pub(crate) time: TimeFormat,
    pub(crate) zone: Zone,
    /// The header as last laid out: layout and width of the marks.
    header: Option<(Layout, usize)>,
}

/// Maximum number of cached rows.
const MAX_ROWS: usize = 2048;
/// In a narrower window, these would take the place of the summary in the line below the panes.
const MIN_WIDTH_FOR_TOPICS_HINT: u16 = 80;
const MIN_WIDTH_FOR_ADDRESS: u16 = 92;

impl ListPane {
    pub(crate) fn new(columns: Vec<Column>, time: TimeFormat, zone: Zone) -> Self {
        Self {
            messages: MessageList::default(),
            exchanges: None,
            are_exchanges_sorted: false,
            shows_response: false,
            scroll: Scroll::default(),
            rows: HashMap::new(),
            summaries: HashMap::new(),
            counterpart: None,
            widths: Widths::NARROW,
            names: RowNames::default(),
            columns: Columns::new(columns),
            fields: Fields::default(),
            time,
            zone,
            header: None,
        }
    }

    /// Handles the mouse button at a position in the header.
    pub(crate) fn press_header(&mut self, x: u16) {
        if let Some((layout, mark_width)) = &self.header
            && let Some(column) = layout.column_at(x.into(), *mark_width)
        {
            self.columns.press(column, x, layout);
        }
    }

    /// The layout as last laid out.
    pub(crate) fn layout(&self) -> Option<Layout> {
        self.header.map(|(layout, _)| layout)
    }

    pub(crate) fn selected(&self) -> Option<u64> {
        let Exchange { first, response } = self.row(self.scroll.cursor)?;
        Some(response.filter(|_| self.shows_response).unwrap_or(first))
    }

    /// Number of rows.
    pub(crate) fn len(&self) -> u64 {
        self.exchanges.as_ref().map_or(self.messages.len(), |exchanges| exchanges.len() as u64)
    }

    /// The messages of a row. Only exchanges have a response besides the first one.
    fn row(&self, row: u64) -> Option<Exchange> {
        match &self.exchanges {
            Some(exchanges) => exchanges.get(row as usize).copied(),
            None => self.messages.number(row).map(|first| Exchange { first, response: None }),
        }
    }

    /// The row of a message, or of the next one that is listed. For a response, `request` is the message it answers.
    pub(crate) fn row_of(&mut self, number: u64, request: Option<u64>) -> u64 {
        let Some(exchanges) = &self.exchanges else { return self.messages.row_of(number) };
        self.shows_response = request.is_some();
        let first = request.unwrap_or(number);
        if self.are_exchanges_sorted {
            return exchanges.iter().position(|exchange| exchange.first == first).unwrap_or(0) as u64;
        }
        exchanges.partition_point(|exchange| exchange.first < first) as u64
    }

    /// Shows times in the next format and returns its name.
    pub(crate) fn next_time_format(&mut self) -> String {
        // Column widths depend on it.
        self.rows.clear();
        self.widths = Widths::NARROW;
        let (time, name) = match self.time {
            TimeFormat::Relative => (TimeFormat::Delta, "time since the previous message".to_owned()),
            TimeFormat::Delta => (TimeFormat::Absolute, format!("time of day ({})", self.zone.name())),
            TimeFormat::Absolute => (TimeFormat::Relative, "time since the first packet".to_owned()),
        };
        self.time = time;
        name
    }

    /// Removes the messages up to a number. The others stay where they are on the screen.
    pub(crate) fn forget(&mut self, messages: u64) {
        let selected = self.row(self.scroll.cursor).map(|row| row.first).filter(|first| *first > messages);
        self.messages.forget(messages);
        if let Some(exchanges) = &mut self.exchanges {
            exchanges.retain(|exchange| exchange.first > messages);
        }
        let shows_response = self.shows_response;
        let cursor = selected.map_or(0, |first| self.row_of(first, None));
        self.shows_response = shows_response;
        self.move_with_row(cursor);
    }

    /// Changes which messages are listed, while the selected one keeps its place on the screen. If it `is_held`, it
    /// stays listed even against the change, and is returned then.
    pub(crate) fn change_around_selection(
        &mut self,
        change: impl FnOnce(&mut MessageList),
        is_held: bool,
    ) -> Option<u64> {
        let selected = self.selected();
        change(&mut self.messages);
        let Some(selected) = selected else {
            self.scroll = Scroll::default();
            return None;
        };
        // An exchange is listed for either of its halves, and gets its row when they are paired.
        let other_half = if self.exchanges.is_some() { self.counterpart } else { None };
        let is_listed = other_half.into_iter().chain([selected]).any(|number| self.messages.contains(number));
        let is_kept = is_held && !is_listed;
        if is_kept {
            self.messages.update(&[(selected, true)].into());
        }
        if self.exchanges.is_none() && self.selected() != Some(selected) {
            self.move_with_row(self.messages.row_of(selected).min(self.len().saturating_sub(1)));
        }
        is_kept.then_some(selected)
    }

    /// Puts the cursor where its row is now, without moving it on the screen.
    fn move_with_row(&mut self, cursor: u64) {
        self.scroll = Scroll { cursor, top: cursor.saturating_sub(self.scroll.cursor.saturating_sub(self.scroll.top)) };
    }

    /// Invalidates the cached rows.
    pub(crate) fn forget_rows(&mut self) {
        self.rows.clear();
    }

    /// Adds decoded rows. `start` is the time of the first packet.
    pub(crate) fn add(&mut self, rows: Vec<ListedRow>, start: Option<Time>) {
        for ListedRow { row, full_summary, fields } in rows {
            self.fields.add(row.index, fields);
            self.summaries.extend(full_summary.map(|summary| (row.index, summary)));
            self.widths.grow_to(&row, 47);
            self.widths.grow(Column::Time, self.time_text(&row, None, start).len().min(18));
            self.names.learn_topic_ids(std::iter::once(&row));
            self.rows.insert(row.index, row);
        }
    }

    /// The visible messages, and the one before them, that aren't decoded yet.
    pub(crate) fn missing_rows(&mut self, height: u64) -> Vec<u64> {
        self.scroll.reveal_cursor(self.len(), height);
        if self.rows.len() > MAX_ROWS {
            self.rows.clear();
            self.summaries.clear();
            self.fields.texts.clear();
        }
        let rows = self.scroll.top.saturating_sub(1)..self.scroll.top + height;
        let messages = rows.filter_map(|row| self.row(row)).flat_map(|row| [Some(row.first), row.response]);
        messages.flatten().chain(self.counterpart).filter(|number| !self.rows.contains_key(number)).collect()
    }

    /// Lets the rows of visible requests show what has become known since they were decoded.
    pub(crate) fn update_requests(&mut self, height: u64, update: impl Fn(&mut Row)) {
        for row in self.scroll.top..self.scroll.top + height {
            let Some(Exchange { first: number, .. }) = self.row(row) else { break };
            if let Some(row) = self.rows.get_mut(&number).filter(|row| row.side == Some(Side::Request)) {
                update(row);
            }
        }
    }

    /// Fits the columns and the names in them into an area. `has_marks` says that some rows are marked or selected.
    pub(crate) fn lay_out(&mut self, area: Rect, sorted_by: Option<SortBy>, has_marks: bool) {
        self.widths.grow(Column::Number, self.messages.total.to_string().len());
        let window = usize::from(area.width);
        let layout = self.columns.layout(window, (&self.widths, self.min_time()), self.exchanges.is_some(), sorted_by);
        let mark_width = if has_marks { 2 } else { 1 };
        let fields = self.fields.widths(window.saturating_sub(layout.total() + mark_width));
        self.header = Some((layout, mark_width));
        self.scroll.reveal_cursor(self.len(), area.height.saturating_sub(1).into());
        let visible = (self.scroll.top..).take(area.height.into()).filter_map(|at| self.row(at));
        let visible: Vec<u64> = visible.map(|row| row.first).collect();
        self.names.learn(&layout, visible.iter().filter_map(|number| self.rows.get(number)));
        self.fields.learn(&fields, &visible);
    }

    /// The width of times without microseconds. The time between two messages keeps them, because it is often that short.
    fn min_time(&self) -> usize {
        let whole = self.widths.get(Column::Time);
        if self.time == TimeFormat::Delta {
            return whole;
        }
        whole.saturating_sub(MICROSECONDS).max(self.time_header().len())
    }

    /// Draws the header and the visible rows.
    pub(crate) fn draw(&self, area: Rect, buffer: &mut Buffer, options: &ListOptions<'_, '_>) {
        let Some((layout, mark_width)) = self.header else { return };
        let window = usize::from(area.width);
        let theme = options.theme;
        let heading = if options.has_focus { theme.focused_heading() } else { theme.heading() };
        let header = Rect { height: area.height.min(1), ..area };
        let mut canvas = PenCanvas { pen: Pen::new(buffer, header), theme, base: heading };
        let time = self.time_header();
        let renamed: Vec<_> =
            options.sorted_by.map(SortBy::header).into_iter().chain([(Column::Time, &*time)]).collect();
        let fields = self.fields.widths(window.saturating_sub(layout.total() + mark_width));
        layout.draw_titles(&mut canvas, mark_width, &renamed);
        self.fields.draw_titles(&mut canvas, &fields);
        canvas.put("Summary", Ink::Header);
        if options.has_focus && !area.is_empty() {
            buffer.set_string(area.x, area.y, FOCUS_MARK, heading);
        }
        let row_before = |row: u64| self.rows.get(&self.row(row.checked_sub(1)?)?.first);
        let mut previous = row_before(self.scroll.top).and_then(|row| row.time);
        for (y, at) in (area.y + 1..area.bottom()).zip(self.scroll.top..) {
            let Some(Exchange { first: number, response }) = self.row(at) else { break };
            let line = Rect { y, height: 1, width: area.width.saturating_sub(options.has_scrollbar.into()), ..area };
            let mut canvas = PenCanvas { pen: Pen::new(buffer, line), theme, base: Style::new() };
            if let Some(row) = self.rows.get(&number) {
                let mut time = self.time_text(row, previous, options.start);
                if layout.width(Column::Time) < self.widths.get(Column::Time) && self.time != TimeFormat::Delta {
                    time.truncate(time.len().saturating_sub(MICROSECONDS));
                }
                let mut marks = if row.get(Cell::Notes).is_empty() { " " } else { "!" }.to_owned();
                if options.rows.contains(&number) {
                    marks.push('*');
                }
                marks.extend(
                    options
                        .marks
                        .iter()
                        .filter(|(_, marked)| marks.len() < 2 && **marked == number)
                        .map(|(letter, _)| letter)
                        .min(),
                );
                let marks = format!("{marks:mark_width$}");
                let mut row = with_sort_key(row, response, options);
                self.names.shorten(&layout, &mut row);
                let row = &*row;
                let draw_fields = |canvas: &mut PenCanvas<'_>| self.fields.draw(canvas, &fields, number, response);
                if self.exchanges.is_some() {
                    let response = response.and_then(|response| self.rows.get(&response));
                    let mut response = response.map(|response| with_sort_key(response, None, options));
                    if let Some(response) = &mut response {
                        self.names.shorten_topic_ids(response);
                    }
                    let no_answer = options.index.outcome(number, options.open_requests).instead_of_response();
                    draw_exchange(
                        &mut canvas,
                        (&layout, &draw_fields),
                        (row, response.as_deref()),
                        (&time, &marks),
                        no_answer,
                    );
                } else {
                    layout.draw_columns(
                        &mut canvas,
                        row,
                        &time,
                        &marks,
                        arrow(row),
                        (row.get(Cell::Latency), row.pace),
                    );
                    draw_fields(&mut canvas);
                    draw_summary(&mut canvas, row);
                }
                previous = row.time;
            } else {
                let width = self.widths.get(Column::Number);
                canvas.put(&format!("{number:>width$}"), Ink::Faint);
            }
            if at == self.scroll.cursor {
                theme.select_line(line, options.has_focus, buffer);
            } else if options.counterpart == Some(number) {
                theme.relate_line(line, buffer);
            }
            if let Some(regex) = options.searched {
                // Numbers, times and sizes aren't searched.
                let summary = Rect { x: line.x + (layout.total() + mark_width) as u16, ..line };
                mark_matches(regex, summary.intersection(line), theme.matched(), buffer);
            }
        }
    }

    pub(crate) fn time_header(&self) -> String {
        match self.time {
            TimeFormat::Relative => "Elapsed".to_owned(),
            TimeFormat::Delta => "Delta".to_owned(),
            TimeFormat::Absolute => format!("Time ({})", self.zone.name()),
        }
    }

    /// Draws what the rows don't have room for: the client id, the whole summary, the comment, and the other half of the
    /// exchange. For a topic without a name, it says how to get one.
    pub(crate) fn draw_status(
        &self,
        how_to_ask: impl FnOnce() -> Option<String>,
        area: Rect,
        buffer: &mut Buffer,
        theme: Theme,
    ) {
        let Some(row) = self.selected().and_then(|number| self.rows.get(&number)) else { return };
        let mut pen = Pen::new(buffer, area);
        pen.skip(1);
        if !row.topic_ids.is_empty() && area.width >= MIN_WIDTH_FOR_TOPICS_HINT {
            let hint = match how_to_ask() {
                Some(command) if area.width >= MIN_WIDTH_FOR_ADDRESS => format!("  for names, {command} "),
                Some(command) => format!("  {command} "),
                None => "  id not named: deleted, new or not permitted? ".to_owned(),
            };
            pen.reserve(hint.len() as u16);
            pen.put_right(&hint, theme.explanation());
        }
        if let (id, address) = row.client()
            && !id.is_empty()
        {
            pen.put(id, theme.heading());
            if area.width >= MIN_WIDTH_FOR_ADDRESS {
                pen.put(&format!(" ({address})"), theme.faint());
            }
            pen.put(": ", theme.faint());
        }
        self.draw_half(row, &mut pen, theme);
        if !row.get(Cell::Comment).is_empty() {
            pen.put(&format!("  # {}", row.get(Cell::Comment)), theme.heading());
        }
        let Some(other) = self.counterpart.and_then(|number| self.rows.get(&number)) else { return };
        let (side, latency) = match other.side {
            Some(Side::Request) => ("request", row.get(Cell::Latency)),
            _ => ("response", other.get(Cell::Latency)),
        };
        pen.put(&format!(" · {side} #{} ({latency}): ", other.index), theme.faint());
        self.draw_half(other, &mut pen, theme);
    }

    fn draw_half(&self, row: &Row, pen: &mut Pen<'_>, theme: Theme) {
        let (errors, notes) = (row.get(Cell::Errors), row.get(Cell::Notes));
        let summary = self.summaries.get(&row.index).map_or(row.get(Cell::Summary), String::as_str);
        pen.put(errors, theme.error());
        pen.put(if errors.is_empty() || summary.is_empty() { "" } else { ", " }, Style::new());
        pen.put(if errors.is_empty() && summary.is_empty() { row.get(Cell::Api) } else { summary }, Style::new());
        if !notes.is_empty() {
            pen.put(&format!(" ! {notes}"), theme.warning());
        }
    }

    fn time_text(&self, row: &Row, previous: Option<Time>, start: Option<Time>) -> ArrayString<24> {
        let Some(time) = row.time else { return ArrayString::new() };
        self.time.text(time, start.unwrap_or(time), previous, &self.zone)
    }
}

/// A row with the value that the list is sorted by: the delay instead of the latency, or the size of the larger half
/// of an exchange.
fn with_sort_key<'r>(row: &'r Row, response: Option<u64>, options: &ListOptions<'_, '_>) -> Cow<'r, Row> {
    let (index, mut row, mut text) = (options.index, Cow::Borrowed(row), String::new());
    match options.sorted_by {
        Some(SortBy::Delay) => {
            let delay = index.entry(row.index).and_then(|entry| index.delay(&entry));
            if let Some(delay) = delay {
                units::latency(&mut text, delay);
            }
            row.to_mut().pace = delay.map_or_default(Pace::of);
            row.to_mut().replace(Cell::Latency, &text);
        }
        Some(SortBy::Size) if response.is_some() => {
            let sizes = [Some(row.index), response].into_iter().filter_map(|number| Some(index.entry(number?)?.size));
            units::short_bytes(&mut text, sizes.max().unwrap_or_default());
            row.to_mut().replace(Cell::Size, &text);
        }
        _ => {}
    }
    row
}

/// Draws a request and its response in one row. The row can also be a response without a request.
fn draw_exchange(
    canvas: &mut PenCanvas<'_>,
    (layout, draw_fields): (&Layout, &dyn Fn(&mut PenCanvas<'_>)),
    (row, response): (&Row, Option<&Row>),
    (time, marks): (&str, &str),
    no_answer: &str,
) {
    let (asked, response) = match (row.side, response) {
        (Some(Side::Response), None) => ("", Some(row)),
        _ => (row.get(Cell::Summary), response),
    };
    let get = |cell| response.map_or("", |response| response.get(cell));
    let timed = response.unwrap_or(row);
    let latency = (timed.get(Cell::Latency), timed.pace);
    layout.draw_columns(canvas, row, time, marks, ("→ ", Ink::Request), latency);
    draw_fields(canvas);
    let errors = if response.is_some() { get(Cell::Errors) } else { no_answer };
    let notes = if row.get(Cell::Notes).is_empty() { get(Cell::Notes) } else { row.get(Cell::Notes) };
    // `no_answer` already says so.
    let notes = notes.strip_prefix(NO_RESPONSE).map_or(notes, |rest| rest.trim_start_matches(", "));
    describe_halves(canvas, "", asked, (errors, without_subject(get(Cell::Summary), asked)), notes);
}

/// Removes the topic that a response starts with if its request starts with it too. If both have only one partition, that
/// goes as well: after `orders[0] from 53`, `orders[0]: 1 record` becomes `1 record`.
fn without_subject<'a>(answer: &'a str, asked: &str) -> &'a str {
    let Some((topic, asked_partitions)) = asked.split_once('[') else { return answer };
    let Some(partitions) = answer.strip_prefix(topic).filter(|rest| rest.starts_with('[')) else { return answer };
    if let Some((partition, asked_rest)) = asked_partitions.split_once(']')
        && let Some(rest) = partitions.strip_prefix(&format!("[{partition}]: "))
        && !asked_rest.contains('[')
        && !rest.contains('[')
    {
        return rest;
    }
    partitions
}

/// What the list shows besides its rows.
pub(crate) struct ListOptions<'a, 'p> {
    pub(crate) index: &'a MessageIndex<'p>,
    pub(crate) theme: Theme,
    pub(crate) has_focus: bool,
    pub(crate) sorted_by: Option<SortBy>,
    /// Time of the first packet.
    pub(crate) start: Option<Time>,
    pub(crate) open_requests: &'a OpenRequests,
    /// The other message of the selected exchange.
    pub(crate) counterpart: Option<u64>,
    /// Marked messages by letter.
    pub(crate) marks: &'a HashMap<char, u64>,
    /// Rows that the user has selected.
    pub(crate) rows: &'a BTreeSet<u64>,
    /// The rows leave their last column to it.
    pub(crate) has_scrollbar: bool,
    /// The text to mark in the summaries.
    pub(crate) searched: Option<&'a Regex>,
}

/// Draws a row of the list into a line of the terminal.
struct PenCanvas<'b> {
    pen: Pen<'b>,
    theme: Theme,
    /// Style of plain text.
    base: Style,
}

impl Canvas for PenCanvas<'_> {
    fn put(&mut self, text: &str, ink: Ink) {
        let style = match ink {
            Ink::Header if self.base == Style::new() => self.theme.heading(),
            Ink::Plain | Ink::Header => self.base,
            Ink::Faint => self.theme.faint(),
            Ink::Request => self.theme.region(Region::RequestBody),
            Ink::Response => self.theme.region(Region::ResponseBody),
            Ink::Error => self.theme.error(),
            Ink::Warning => self.theme.warning(),
        };
        let shown = cut_end(text, self.room());
        self.pen.put(&shown, style);
        if shown != text {
            // Nothing follows a truncated text, even if it has left some room.
            self.pen.skip(self.pen.room());
        }
    }

    fn room(&self) -> usize {
        self.pen.room().into()
    }

    fn reserve(&mut self, columns: usize) {
        self.pen.reserve(u16::try_from(columns).unwrap_or(u16::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::without_subject;

    #[test]
    fn a_response_leaves_out_only_what_its_request_has_named() {
        for (asked, answer, expected) in [
            ("orders[0] from 53", "orders[0]: 1 record", "1 record"),
            ("orders[0] from 53, [1] from 7", "orders[0]: 1 record", "[0]: 1 record"),
            ("orders[1]: 2 records", "orders[10]: offset 4", "[10]: offset 4"),
            ("orders[0] from 53", "orders[0]: 1 record, [1]: 2 records", "[0]: 1 record, [1]: 2 records"),
            ("orders[0] from 53", "orders-eu[0]: 1 record", "orders-eu[0]: 1 record"),
            ("session 7 epoch 2", "orders[0]: 1 record", "orders[0]: 1 record"),
        ] {
            assert_eq!(without_subject(answer, asked), expected);
        }
    }
}
