//! The columns of the message list, on any kind of display.
#![expect(clippy::inline_always, reason = "columns and cells are constants where these are called")]

use std::borrow::Cow;

use kafkascope_base::width::{end, start, width};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::row::Pace;
use kafkascope_query::row::{Cell, Row};

use crate::shorten::{ShortNames, is_address, shorten};

/// A column before the summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Column {
    Number,
    Time,
    Client,
    Broker,
    Api,
    Version,
    Correlation,
    Size,
    Latency,
}

impl Column {
    /// All columns from left to right, with their names in settings and their headers.
    pub const ALL: [(Self, &'static str, &'static str); 9] = [
        (Self::Number, "number", "No."),
        (Self::Time, "time", "Time"),
        (Self::Client, "client", "Client"),
        (Self::Broker, "broker", "Broker"),
        (Self::Api, "api", "API"),
        (Self::Version, "version", "Ver"),
        (Self::Correlation, "correlation", "Corr"),
        (Self::Size, "size", "Size"),
        (Self::Latency, "latency", "Latency"),
    ];

    fn is_text(self) -> bool {
        matches!(self, Self::Client | Self::Broker | Self::Api)
    }
}

/// The role of a text, which determines its color.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ink {
    Plain,
    Header,
    Faint,
    Request,
    Response,
    Error,
    /// Faults, gaps and guesses.
    Warning,
}

/// One line of a display.
pub trait Canvas {
    /// Writes a text, truncated where the line ends.
    fn put(&mut self, text: &str, ink: Ink);

    /// Writes spaces.
    fn blanks(&mut self, mut count: usize) {
        const BLANKS: &str = "                                ";
        while count > 0 {
            let some = count.min(BLANKS.len());
            self.put(BLANKS.get(..some).unwrap_or_default(), Ink::Plain);
            count -= some;
        }
    }

    /// Columns left in the line, without those that are reserved.
    fn room(&self) -> usize;

    /// Keeps columns at the end of the line free until it is called again.
    fn reserve(&mut self, columns: usize);
}

/// Widths of the columns: they grow with their content, so that columns don't jump.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Widths {
    columns: [usize; Column::ALL.len()],
    /// Widest client address. The rest of its column is for client ids.
    address: usize,
    /// Widest address of a client that has no id.
    lone_address: usize,
    /// Widest broker that is shown by its IP address, which can't be shortened.
    broker_address: usize,
}

impl Widths {
    /// For terminals.
    pub const NARROW: Self = Self::at_least([4, 8, 9, 6, 12, 3, 4, 6, 8]);
    /// For files and pipes.
    pub(crate) const PIPE: Self = Self::at_least([5, 10, 25, 6, 25, 3, 4, 5, 8]);

    const fn at_least(columns: [usize; Column::ALL.len()]) -> Self {
        Self { columns, address: PORT, lone_address: 0, broker_address: 0 }
    }

    /// The width that clients without an id need in a window. Addresses that would take too much of it are left out.
    fn lone_address_in(&self, window: usize) -> usize {
        if self.lone_address <= IPV4_ENDPOINT.max(window / 3) { self.lone_address } else { IPV4_ENDPOINT }
    }

    pub fn get(&self, column: Column) -> usize {
        self.columns.get(column as usize).copied().unwrap_or(0)
    }

    /// The width of the client column without the addresses.
    pub fn client_id(&self) -> usize {
        self.get(Column::Client).saturating_sub(self.address + 1)
    }

    fn get_mut(&mut self, column: Column) -> Option<&mut usize> {
        self.columns.get_mut(column as usize)
    }

    /// Makes a column at least this wide. Returns whether it has grown.
    pub fn grow(&mut self, column: Column, width: usize) -> bool {
        self.get_mut(column).is_some_and(|current| std::mem::replace(current, width.max(*current)) < width)
    }

    /// Makes room for what most captures need sooner or later. Returns whether any column has grown.
    pub(crate) fn reserve(&mut self) -> bool {
        self.grow(Column::Time, "99.999999".len())
            | self.grow(Column::Client, MIN_CLIENT)
            | self.grow(Column::Api, Self::PIPE.get(Column::Api))
    }

    /// Makes room for the texts of a row; host names wider than `max` are truncated. Returns whether any has grown.
    #[inline]
    pub fn grow_to(&mut self, row: &Row, max: usize) -> bool {
        const CELLS: [(Column, Cell); 6] = [
            (Column::Broker, Cell::Broker),
            (Column::Api, Cell::Api),
            (Column::Version, Cell::Version),
            (Column::Correlation, Cell::Correlation),
            (Column::Size, Cell::Size),
            (Column::Latency, Cell::Latency),
        ];
        let (id, address) = (row.range(Cell::ClientId), row.address_range());
        // A text has at least as many bytes as columns.
        if address.len() <= if id.is_empty() { self.lone_address } else { self.address }
            && id.len() + address.len() < self.get(Column::Client)
            && CELLS.iter().all(|(column, cell)| row.range(*cell).len() <= self.get(*column))
        {
            return false;
        }
        self.widen(row, max, &CELLS)
    }

    #[cold]
    fn widen(&mut self, row: &Row, max: usize, cells: &[(Column, Cell)]) -> bool {
        let (before, (id, address)) = (*self, row.client());
        self.address = self.address.max(width(address).min(max));
        if id.is_empty() {
            self.lone_address = self.lone_address.max(width(address).min(max));
        }
        if is_address(row.get(Cell::Broker)) {
            self.broker_address = self.broker_address.max(row.get(Cell::Broker).len());
        }
        self.grow(Column::Client, width(id) + 1 + width(address));
        for &(column, cell) in cells {
            self.grow(column, width(row.get(cell)).min(max));
        }
        *self != before
    }
}

/// Width that the summary gets if the text columns can be narrowed for it.
const MIN_SUMMARY: usize = 30;
/// The broker is left out if the summary would get less than this.
const MIN_SUMMARY_BESIDE_BROKER: usize = 16;
/// No API is shortened to less on a terminal, so that all stay distinct.
const MIN_API: usize = 14;
/// In files and pipes, the summary starts before column 100 if clients and addresses aren't too long.
const MAX_BEFORE_SUMMARY: usize = 97;
/// Width for client ids in files and pipes. A longer one only shifts its own line.
const CLIENT_ID_IN_PIPE: usize = 32;
/// On terminals, a client's address is shown beside its id if that leaves this width for the id. Else its port is.
const CLIENT_ID_BESIDE_ADDRESS: usize = 16;
/// Width of the client column on small terminals: `producer-1 :51522`.
const MIN_CLIENT: usize = 17;
/// Width of a port with its colon.
const PORT: usize = 6;
/// On narrower terminals, a client with a long address is shown without its id, which takes more room.
const MIN_WINDOW_FOR_IDS: usize = 100;
/// Width of terminals whose summary keeps [`MIN_SUMMARY`] without narrowing the client column.
const WIDE: usize = 120;
/// Width of the longest IPv4 address with a port.
const IPV4_ENDPOINT: usize = 21;
/// A client id that doesn't fit is truncated to no less than this, or left out.
const MIN_CLIENT_ID: usize = 8;
/// Space between two notes of the summary.
const GAP: usize = 2;

/// The widths of the columns in a window; 0 for hidden ones.
#[derive(Debug, Clone, Copy)]
pub struct Layout {
    widths: Widths,
    /// Texts that are too long are truncated. In files and pipes, they take the space after them instead.
    truncates: bool,
    /// Width of the client column from which on it has whole addresses.
    with_address: usize,
    /// Clients that have an id are shown without their address.
    has_only_ids: bool,
}

impl Layout {
    /// Lays out the columns in a window (None: of any width). Of those that are to be shown, only the broker is left
    /// out, if there is no room for its whole address.
    pub fn new(window: Option<usize>, widths: &Widths, is_shown: impl Fn(Column) -> bool) -> Self {
        let with_address = widths.get(Column::Client).min(widths.address + 1 + CLIENT_ID_BESIDE_ADDRESS);
        let mut layout = Self { widths: *widths, truncates: window.is_some(), with_address, has_only_ids: false };
        for (column, ..) in Column::ALL {
            if !is_shown(column) {
                layout.set_width(column, 0);
            }
        }
        if let Some(window) = window {
            layout.fit_into(window);
        } else {
            layout.limit(Column::Client, widths.address + 1 + CLIENT_ID_IN_PIPE);
            layout.narrow(&[(Column::Api, 12)], MAX_BEFORE_SUMMARY);
        }
        layout
    }

    fn fit_into(&mut self, window: usize) {
        let Widths { address, broker_address, .. } = self.widths;
        let has_hosts = address > PORT;
        let prefers_hosts = has_hosts && address <= IPV4_ENDPOINT && window < MIN_WINDOW_FOR_IDS;
        let (min_client, max_client) = if prefers_hosts {
            self.with_address = 0;
            (address, address.max(MIN_CLIENT))
        } else {
            // Long addresses of brokers must not take all that tells clients apart.
            let min = if has_hosts && window >= WIDE { window / 6 } else { MIN_CLIENT };
            let has_room_for_both = has_hosts && self.with_address <= window / 4;
            let max = if has_room_for_both { self.with_address.max(window / 5) } else { window / 6 };
            let min = min.max(self.widths.lone_address_in(window));
            (min, max.max(min))
        };
        self.limit(Column::Client, max_client);
        let min_host_name = if window >= WIDE { IPV4_ENDPOINT } else { 13 };
        let min_widths =
            [(Column::Api, MIN_API), (Column::Broker, min_host_name.max(broker_address)), (Column::Client, min_client)];
        let mut narrowest = *self;
        narrowest.narrow(&min_widths, 0);
        if narrowest.total() + MIN_SUMMARY_BESIDE_BROKER > window {
            self.set_width(Column::Broker, 0);
        }
        self.narrow(&min_widths, window.saturating_sub(summary_width(window)));
    }

    /// Narrows columns, one after the other and each down to its minimum, until all together take no more than `total`.
    fn narrow(&mut self, min_widths: &[(Column, usize)], total: usize) {
        for (column, min) in min_widths {
            let excess = self.total().saturating_sub(total);
            self.limit(*column, self.width(*column).saturating_sub(excess).max(*min));
        }
    }

    fn limit(&mut self, column: Column, max: usize) {
        self.set_width(column, self.width(column).min(max));
    }

    /// Gives client ids what the summary can spare in a wide window.
    pub fn widen_client(&mut self, window: usize, widths: &Widths) {
        let (shown, mut wanted) = (self.width(Column::Client), widths.get(Column::Client).min(window / 4));
        // Whole addresses would take the room again.
        if widths.address > PORT && shown < self.with_address {
            wanted = wanted.min(self.with_address - 1);
        }
        if window >= WIDE && (1..wanted).contains(&shown) {
            let spare = window.saturating_sub(self.total() + summary_width(window));
            self.set_width(Column::Client, wanted.min(shown + spare));
        }
    }

    /// Shows clients in a narrow column: by their id, or by their address if they have none.
    pub fn show_only_ids(&mut self, width: usize) {
        self.has_only_ids = true;
        self.set_width(Column::Client, width.max(self.widths.lone_address.min(IPV4_ENDPOINT)));
    }

    /// Leaves out the ports that stand beside client ids without a host.
    pub fn leave_out_ports(&mut self) {
        let has_only_ports = self.widths.address <= PORT || !self.has_client_addresses();
        if has_only_ports && !self.has_only_ids && self.width(Column::Client) > 0 {
            self.show_only_ids(self.id_width().max("Client".len()));
        }
    }

    /// Shortens the names of APIs, down to `min` columns, until the summary has this width.
    pub fn widen_summary(&mut self, window: usize, summary: usize, min: usize) {
        self.narrow(&[(Column::Api, min.max(MIN_API))], window.saturating_sub(summary));
    }

    /// Whether clients with an id have their whole address beside it, and not just its port.
    fn has_client_addresses(&self) -> bool {
        self.width(Column::Client) >= self.with_address
    }

    /// The width to which client ids are shortened. It is the same in all rows, so that an id has one short form.
    fn id_width(&self) -> usize {
        let beside = match self.has_client_addresses() {
            _ if self.has_only_ids => 0,
            true => self.widths.address + 1,
            false => PORT + 1,
        };
        self.width(Column::Client).saturating_sub(beside)
    }

    /// What is shown of the address of a client. Where there isn't room for it beside the id, its port stands for it.
    fn client_address<'r>(&self, row: &'r Row) -> &'r str {
        match row.client() {
            ("", address) => address,
            _ if self.has_only_ids => "",
            (_, address) if self.has_client_addresses() => address,
            (_, address) => address.rfind(':').and_then(|colon| address.get(colon..)).unwrap_or(address),
        }
    }

    /// The columns that the address of a client leaves for its id.
    fn room_for_id(&self, address: &str) -> usize {
        self.width(Column::Client).saturating_sub(width(address) + usize::from(!address.is_empty()))
    }

    /// Width of a column; 0 if it's hidden.
    pub fn width(&self, column: Column) -> usize {
        self.widths.get(column)
    }

    pub fn set_width(&mut self, column: Column, width: usize) {
        if let Some(current) = self.widths.get_mut(column) {
            *current = width;
        }
    }

    /// Width of the columns with the space after each.
    pub fn total(&self) -> usize {
        const MARK_AND_ARROW: usize = 3;
        let columns = self.widths.columns.iter();
        columns.map(|width| if *width > 0 { width + 1 } else { 0 }).sum::<usize>() + MARK_AND_ARROW
    }

    /// `renamed` has the columns whose header isn't the usual one.
    pub fn draw_header(&self, canvas: &mut impl Canvas, mark_width: usize, renamed: &[(Column, &str)]) {
        self.draw_titles(canvas, mark_width, renamed);
        canvas.put("Summary", Ink::Header);
    }

    /// Draws the header up to the summary.
    pub fn draw_titles(&self, canvas: &mut impl Canvas, mark_width: usize, renamed: &[(Column, &str)]) {
        for (column, _, header) in Column::ALL {
            let header = renamed.iter().find(|(other, _)| *other == column).map_or(header, |(_, header)| header);
            self.cell(canvas, column, (header, width(header)), Ink::Header, &mut 0);
            match column {
                Column::Number => canvas.blanks(mark_width + 1),
                Column::Client => canvas.blanks(2),
                _ => {}
            }
        }
        canvas.blanks(1);
    }

    /// The column whose header is at a position.
    pub fn column_at(&self, x: usize, mark_width: usize) -> Option<Column> {
        let mut end = 0;
        Column::ALL.into_iter().map(|(column, ..)| column).find(|column| {
            let width = self.widths.get(*column);
            end += match column {
                Column::Number => width + mark_width + 1,
                Column::Client => width + usize::from(width > 0) + 2,
                _ => width + usize::from(width > 0),
            };
            x < end
        })
    }

    /// Draws a row. `marks` follow the number: `!` for warnings, and marks of the user.
    pub fn draw(&self, canvas: &mut impl Canvas, row: &Row, time: &str, marks: &str) {
        self.draw_columns(canvas, row, time, marks, arrow(row), (row.get(Cell::Latency), row.pace));
        draw_summary(canvas, row);
    }

    /// Draws everything but the summary.
    #[inline(always)]
    pub fn draw_columns(
        &self,
        canvas: &mut impl Canvas,
        row: &Row,
        time: &str,
        marks: &str,
        (arrow, ink): (&str, Ink),
        (latency, pace): (&str, Pace),
    ) {
        let (excess, is_ascii) = (&mut 0, row.has_ascii_columns());
        // Measuring a short text takes as long as writing it.
        let of_row = |cell| {
            let text = row.get(cell);
            (text, if is_ascii { text.len() } else { width(text) })
        };
        let mut digits = itoa::Buffer::new();
        let number = digits.format(row.index);
        self.cell(canvas, Column::Number, (number, number.len()), Ink::Faint, excess);
        canvas.put(marks, Ink::Warning);
        canvas.blanks(1);
        self.cell(canvas, Column::Time, (time, width(time)), Ink::Faint, excess);
        self.client(canvas, row);
        canvas.put(arrow, ink);
        self.cell(canvas, Column::Broker, of_row(Cell::Broker), Ink::Plain, excess);
        self.cell(canvas, Column::Api, of_row(Cell::Api), ink, excess);
        self.cell(canvas, Column::Version, of_row(Cell::Version), Ink::Plain, excess);
        self.cell(canvas, Column::Correlation, of_row(Cell::Correlation), Ink::Plain, excess);
        self.cell(canvas, Column::Size, of_row(Cell::Size), Ink::Plain, excess);
        // `5.0 s` has to look slower than `203.0 ms`.
        let latency_ink = match pace {
            Pace::Normal => Ink::Plain,
            Pace::Slow => Ink::Header,
        };
        self.cell(canvas, Column::Latency, (latency, width(latency)), latency_ink, excess);
        canvas.blanks(1);
    }

    /// Draws the client's id and address.
    fn client(&self, canvas: &mut impl Canvas, row: &Row) {
        let columns = self.widths.get(Column::Client);
        if columns == 0 {
            return;
        }
        let (id, address) = row.client();
        if !self.truncates {
            canvas.put(id, Ink::Plain);
            canvas.blanks(columns.saturating_sub(width(id) + width(address)).max(usize::from(!id.is_empty())));
            canvas.put(address, Ink::Plain);
            canvas.blanks(1);
            return;
        }
        let address = shorten(self.client_address(row), columns);
        let id = match self.room_for_id(&address) {
            room if room < MIN_CLIENT_ID && width(id) > room => "".into(),
            room => shorten(id, room),
        };
        let spare = columns.saturating_sub(width(&id) + width(&address));
        let (between, after) = if self.has_only_ids { (0, spare) } else { (spare, 0) };
        canvas.put(&id, Ink::Plain);
        canvas.blanks(between);
        canvas.put(&address, Ink::Plain);
        canvas.blanks(after + 1);
    }

    /// Draws a text, given with its width, in its column. `excess` is the number of columns that earlier texts took
    /// from later ones.
    #[inline(always)]
    fn cell(&self, canvas: &mut impl Canvas, column: Column, text: (&str, usize), ink: Ink, excess: &mut usize) {
        let columns = self.widths.get(column);
        if columns == 0 {
            return;
        }
        let cut;
        let (mut text, mut used) = text;
        if used > columns && self.truncates {
            cut = match column {
                Column::Broker => shorten(text, columns),
                Column::Api => shorten_api(text, columns),
                _ => start(text, columns),
            };
            (text, used) = (&cut, width(&cut));
        }
        let mut padding = columns.saturating_sub(used);
        if used > columns || *excess > 0 {
            let absorbed = padding.min(*excess);
            padding -= absorbed;
            *excess = *excess - absorbed + used.saturating_sub(columns);
        }
        let (before, after) = if column.is_text() { (0, padding) } else { (padding, 0) };
        canvas.blanks(before);
        canvas.put(text, ink);
        // The marks follow the number directly.
        canvas.blanks(after + usize::from(column != Column::Number));
    }
}

/// The short forms of the client ids and host names in the rows of a list.
#[derive(Debug, Clone, Default)]
pub struct RowNames {
    clients: ShortNames,
    brokers: ShortNames,
    topic_ids: ShortNames,
}

/// Columns for a topic id without a name. All 22 would leave a summary no room for what happened to the topic.
const SHORT_TOPIC_ID: usize = 9;

impl RowNames {
    /// Adds the names in rows that are about to be drawn.
    pub fn learn<'r>(&mut self, layout: &Layout, rows: impl Iterator<Item = &'r Row> + Clone) {
        self.clients.resize(layout.id_width());
        self.clients.add(rows.clone().map(|row| row.get(Cell::ClientId)));
        self.brokers.resize(layout.width(Column::Broker));
        self.brokers.add(rows.clone().map(|row| row.get(Cell::Broker)));
        self.learn_topic_ids(rows);
    }

    /// Adds the topic ids in rows of which only the summaries are drawn.
    pub fn learn_topic_ids<'r>(&mut self, rows: impl Iterator<Item = &'r Row>) {
        self.topic_ids.resize(SHORT_TOPIC_ID);
        self.topic_ids.add(rows.flat_map(|row| &row.topic_ids).map(String::as_str));
    }

    /// Replaces the names in a row that don't fit into their columns.
    pub fn shorten(&self, layout: &Layout, row: &mut Cow<'_, Row>) {
        let id = row.get(Cell::ClientId);
        if width(id) > layout.room_for_id(layout.client_address(row)) && layout.id_width() >= MIN_CLIENT_ID {
            let short = self.clients.get(id).into_owned();
            row.to_mut().replace(Cell::ClientId, &short);
        }
        let broker = row.get(Cell::Broker);
        if (1..width(broker)).contains(&layout.width(Column::Broker)) {
            let short = self.brokers.get(broker).into_owned();
            row.to_mut().replace(Cell::Broker, &short);
        }
        self.shorten_topic_ids(row);
    }

    /// Replaces the ids of topics without a name in the errors and the summary of a row.
    pub fn shorten_topic_ids(&self, row: &mut Cow<'_, Row>) {
        for id in row.topic_ids.clone() {
            for cell in [Cell::Errors, Cell::Summary] {
                let text = row.get(cell).replace(&id, &self.topic_ids.get(&id));
                row.to_mut().replace(cell, &text);
            }
        }
    }
}

fn summary_width(window: usize) -> usize {
    MIN_SUMMARY.max(window * 3 / 10)
}

/// The direction of a message, and the ink of its API.
#[inline]
pub fn arrow(row: &Row) -> (&'static str, Ink) {
    match row.side {
        Some(Side::Request) => ("→ ", Ink::Request),
        Some(Side::Response) => ("← ", Ink::Response),
        None => ("  ", Ink::Plain),
    }
}

/// Leaves out the middle of an API's name, because both ends tell it from others: `Cons…Heartbeat`, `Share…Offsets`.
fn shorten_api(name: &str, columns: usize) -> Cow<'_, str> {
    const MIN_START: usize = 4;
    let last_word = name.rfind(|letter: char| letter.is_ascii_uppercase()).and_then(|at| name.get(at..));
    let tail = end(last_word.unwrap_or_default(), columns.saturating_sub(MIN_START + 1) + 1);
    let tail = tail.trim_start_matches('…');
    (start(name, columns.saturating_sub(width(tail))).into_owned() + tail).into()
}

/// Writes errors, summary, warnings and comments. Warnings are kept where there isn't room for everything.
pub fn draw_summary(canvas: &mut impl Canvas, row: &Row) {
    let (errors, summary) = (row.get(Cell::Errors), row.get(Cell::Summary));
    let (notes, comment) = (row.get(Cell::Notes), row.get(Cell::Comment));
    let room = canvas.room();
    // Widths are only needed to make room for notes, and measuring takes as long as writing.
    let both = if notes.is_empty() && comment.is_empty() { 0 } else { width(errors) + width(summary) };
    let mut left = room;
    if !notes.is_empty() {
        left = room.saturating_sub(width(notes).saturating_add(2 * GAP));
        // A few letters would be useless.
        if left < both.saturating_add(GAP) && left < 8 {
            left = 0;
        }
    }
    let mut is_first = left == 0 || both == 0;
    canvas.reserve(room - left);
    canvas.put(errors, Ink::Error);
    canvas.put(if errors.is_empty() || summary.is_empty() { "" } else { ", " }, Ink::Plain);
    canvas.put(summary, Ink::Plain);
    canvas.reserve(0);
    if !notes.is_empty() {
        canvas.put(if is_first { "" } else { "; " }, Ink::Plain);
        canvas.put("! ", Ink::Warning);
        canvas.put(notes, Ink::Warning);
        is_first = false;
    }
    if !comment.is_empty() {
        draw_comment(canvas, comment, is_first);
    }
}

/// Draws as much of a comment of the capture as fits, unless that is too little.
fn draw_comment(canvas: &mut impl Canvas, comment: &str, is_first: bool) {
    /// Less of a comment wouldn't say what it is about.
    const MIN_COMMENT: usize = 24;
    let mark = if is_first { "# " } else { "  # " };
    if canvas.room() >= mark.len() + width(comment).min(MIN_COMMENT) {
        canvas.put(mark, Ink::Header);
        canvas.put(comment, Ink::Header);
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Catalog};

    use super::*;

    #[test]
    fn addresses_are_never_narrowed() {
        for address in [13, 21, 47] {
            let mut widths = Widths { address, broker_address: address, ..Widths::NARROW };
            widths.grow(Column::Client, address + 30);
            widths.grow(Column::Broker, address);
            for window in 42..300 {
                let layout = Layout::new(Some(window), &widths, |_| true);
                let broker = layout.width(Column::Broker);
                assert!(broker == address || broker == 0 && window < 160, "{window} {layout:?}");
                assert!(broker == 0 || layout.total() + MIN_SUMMARY_BESIDE_BROKER <= window, "{window} {layout:?}");
                assert!(
                    !layout.has_client_addresses() || layout.width(Column::Client) >= address,
                    "{window} {layout:?}"
                );
            }
        }
    }

    #[test]
    fn shortened_api_names_stay_distinct() {
        let catalog = Catalog::builtin();
        for columns in 14..20 {
            let mut seen = std::collections::HashSet::new();
            for api in (0..200).filter_map(|key| catalog.api(ApiKey(key))).filter(|api| api.name.len() > columns) {
                let short = shorten_api(&api.name, columns);
                assert!(width(&short) == columns && seen.insert(short.to_string()), "{short} {}", api.name);
            }
        }
    }
}
