//! A message as a row of the message list.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::Range;

use foldhash::{HashMap, HashMapExt};
use itoa::Buffer;
use kafkascope_base::text::sanitize;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::dissect::{ClientId, DecodeOptions, TopicNames, uuid_of};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{AnsweredRequest, MIN_WAIT, Message, MessageKind};
use kafkascope_traffic::stream::ConnectionId;

use crate::names::host_name;
use crate::summary::{Summarizer, write_text};

/// The note on unanswered requests.
pub const NO_RESPONSE: &str = "no response";

/// A text of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cell {
    Client,
    ClientId,
    Broker,
    Api,
    Version,
    Correlation,
    Size,
    Latency,
    /// Names of error codes.
    Errors,
    /// What the message asks for or returns.
    Summary,
    /// What is wrong with the message or was inferred: faults, gaps, guesses.
    Notes,
    /// Packet comments before the message.
    Comment,
}

/// How a latency is to be judged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Pace {
    #[default]
    Normal,
    /// A second or more.
    Slow,
}

impl Pace {
    /// Judges a time in nanoseconds.
    pub fn of(time: i64) -> Self {
        if time >= Time::SECOND { Self::Slow } else { Self::Normal }
    }
}

/// Number of [`Cell`]s.
const CELLS: usize = Cell::Comment as usize + 1;

/// A message as it is listed. All texts are safe to print.
#[derive(Debug, Clone, Default)]
pub struct Row {
    pub index: u64,
    /// None if the message can't be read again.
    pub side: Option<Side>,
    pub time: Option<Time>,
    /// It has faults of its own, apart from missing bytes.
    pub is_faulty: bool,
    /// Where the client's address starts in its cell. Of a loopback address, only the port is shown.
    address_start: u8,
    pub pace: Pace,
    /// The ids of topics without a name in the errors and the summary, see [`RowBuilder::with_topic_ids`].
    pub topic_ids: Vec<String>,
    text: String,
    /// Where each cell ends in the text.
    ends: [u32; CELLS],
}

impl Row {
    /// The row of a message that can't be read again.
    pub fn unreadable(index: u64, why: &str) -> Self {
        let mut row = Self { index, ..Self::default() };
        row.set(Cell::Api, |text| text.push('?'));
        row.set(Cell::Notes, |text| text.push_str(&sanitize(why)));
        row
    }

    /// Appends a cell; cells are set in the order of their declaration.
    pub fn set(&mut self, cell: Cell, write: impl FnOnce(&mut String)) {
        write(&mut self.text);
        self.ends.iter_mut().skip(cell as usize).for_each(|end| *end = self.text.len() as u32);
    }

    /// Like [`Row::set`], but the caller must also append the next cell.
    #[inline]
    fn push(&mut self, cell: Cell, write: impl FnOnce(&mut String)) {
        write(&mut self.text);
        if let Some(end) = self.ends.get_mut(cell as usize) {
            *end = self.text.len() as u32;
        }
    }

    /// Adds something that became known later to [`Cell::Notes`].
    pub fn add_note(&mut self, note: &str) {
        let Range { start, end } = self.range(Cell::Notes);
        if self.get(Cell::Notes).contains(note) || !self.text.is_char_boundary(end) {
            return;
        }
        let separator = if start == end { "" } else { ", " };
        self.text.insert_str(end, &format!("{separator}{note}"));
        let added = (separator.len() + note.len()) as u32;
        self.ends.iter_mut().skip(Cell::Notes as usize).for_each(|end| *end += added);
    }

    /// Takes back a note that was added.
    pub fn remove_note(&mut self, note: &str) {
        if self.get(Cell::Notes).contains(note) {
            let others: Vec<&str> = self.get(Cell::Notes).split(", ").filter(|other| *other != note).collect();
            self.replace(Cell::Notes, &others.join(", "));
        }
    }

    /// A name or a member id can look like a topic id, so only those count that the summary has looked up in vain.
    fn find_topic_ids(&mut self, topics: &TopicNames) {
        let ends_word = |letter: char| !letter.is_ascii_alphanumeric() && !matches!(letter, '-' | '_');
        let words = [Cell::Errors, Cell::Summary].into_iter().flat_map(|cell| self.get(cell).split(ends_word));
        let ids = words.filter(|word| uuid_of(word.as_bytes()).is_some_and(|id| topics.had_no_name(id)));
        self.topic_ids = ids.map(str::to_owned).collect();
    }

    /// Replaces the text of a cell.
    pub fn replace(&mut self, cell: Cell, text: &str) {
        let Range { start, end } = self.range(cell);
        if self.text.is_char_boundary(start) && self.text.is_char_boundary(end) && start <= end {
            self.text.replace_range(start..end, text);
            let ends = self.ends.iter_mut().skip(cell as usize);
            ends.for_each(|place| *place = (*place as usize + text.len() - (end - start)) as u32);
        }
    }

    #[inline]
    pub fn get(&self, cell: Cell) -> &str {
        self.text.get(self.range(cell)).unwrap_or_default()
    }

    /// Whether each byte of the cells before the summary takes one column.
    #[inline]
    pub fn has_ascii_columns(&self) -> bool {
        self.text.as_bytes().get(..self.range(Cell::Latency).end).is_some_and(<[u8]>::is_ascii)
    }

    /// Id and address of the client, as shown.
    #[inline]
    pub fn client(&self) -> (&str, &str) {
        (self.get(Cell::ClientId), self.text.get(self.address_range()).unwrap_or_default())
    }

    /// Where the shown part of the client's address is in the text of the row.
    #[inline]
    pub fn address_range(&self) -> Range<usize> {
        usize::from(self.address_start)..self.range(Cell::Client).end
    }

    /// Where a cell is in the text of the row.
    #[inline]
    pub fn range(&self, cell: Cell) -> Range<usize> {
        let end = |cell: usize| self.ends.get(cell).map_or(0, |end| *end as usize);
        (cell as usize).checked_sub(1).map_or(0, end)..end(cell as usize)
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        size_of::<Self>() + self.text.capacity()
    }

    /// The errors, the summary and the notes, as a line of the list has them.
    pub fn whole_summary(&self) -> String {
        let texts = [Cell::Errors, Cell::Summary].map(|cell| self.get(cell));
        let summary = texts.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join(", ");
        match self.get(Cell::Notes) {
            "" => summary,
            notes if summary.is_empty() => format!("! {notes}"),
            notes => format!("{summary}; ! {notes}"),
        }
    }

    /// Everything that the row shows, in lower case, for searching.
    pub(crate) fn searchable(&self) -> String {
        let side = self.side.map_or("", Side::as_str);
        let cells = [
            Cell::Client,
            Cell::Broker,
            Cell::Api,
            Cell::Version,
            Cell::Errors,
            Cell::Summary,
            Cell::Notes,
            Cell::Comment,
            Cell::ClientId,
        ];
        let mut text = side.to_owned();
        for cell in cells {
            text.push(' ');
            text.push_str(self.get(cell));
        }
        text.to_lowercase()
    }
}

/// The note beside a message or record that is shown under an inferred name.
pub const INFERRED_TOPIC: &str = "topic name inferred";
/// Connections whose endpoints are cached as text.
const MAX_ENDPOINTS: usize = 4096;
/// Maximum length of a client id, in characters.
pub const MAX_CLIENT_ID: usize = 256;
/// Bytes allocated for the text of a row; most are shorter.
const TYPICAL_ROW: usize = 192;

/// Builds rows.
#[derive(Debug)]
pub struct RowBuilder<'p> {
    catalog: &'p Catalog,
    summarizer: Summarizer<'p>,
    topic_ids: TopicIdReader<'p>,
    endpoints: HashMap<ConnectionId, Endpoints>,
    /// Number of named hosts when the endpoints were cached.
    named_hosts: usize,
    shows_secrets: bool,
    finds_topic_ids: bool,
}

impl<'p> RowBuilder<'p> {
    pub fn new(catalog: &'p Catalog) -> Self {
        let summarizer = Summarizer::new(catalog);
        Self {
            catalog,
            summarizer,
            topic_ids: TopicIdReader::default(),
            endpoints: HashMap::new(),
            named_hosts: 0,
            shows_secrets: false,
            finds_topic_ids: false,
        }
    }

    /// A builder that shows implausible client ids if the options show secrets. Summaries never have secrets.
    pub fn with_options(options: DecodeOptions<'p>) -> Self {
        Self { shows_secrets: options.show_secrets, ..Self::new(options.catalog) }
    }

    /// Leaves the group and the member out of summaries.
    #[must_use]
    pub fn within_group(self) -> Self {
        Self { summarizer: self.summarizer.within_group(), ..self }
    }

    /// Shortens member ids in summaries.
    #[must_use]
    pub fn with_short_members(self) -> Self {
        Self { summarizer: self.summarizer.with_short_members(), ..self }
    }

    /// See [`Summarizer::with_record_check`].
    #[must_use]
    pub fn with_record_check(self, record_check: Option<DecodeOptions<'p>>) -> Self {
        Self { summarizer: self.summarizer.with_record_check(record_check), ..self }
    }

    /// Chooses whether to fill [`Row::topic_ids`], so that a terminal can shorten them.
    #[must_use]
    pub fn with_topic_ids(self, finds_topic_ids: bool) -> Self {
        Self { finds_topic_ids, ..self }
    }

    pub fn row(&mut self, message: &Message<'_, 'p>) -> Row {
        let mut row = Row::default();
        self.fill(&mut row, message);
        row
    }

    /// Replaces a row, and uses its memory again.
    pub fn fill(&mut self, row: &mut Row, message: &Message<'_, 'p>) {
        row.index = message.index;
        row.side = Some(message.side());
        row.time = Some(message.time);
        row.text.clear();
        row.text.reserve(TYPICAL_ROW);
        let start = &self.endpoints(message).row;
        row.text.push_str(&start.text);
        (row.ends, row.address_start) = (start.ends, start.address_start);
        let api = match (message.kind, message.key()) {
            (MessageKind::SaslToken, _) => "SaslToken",
            (_, Some(key)) => self.catalog.api(key).map_or("", |api| api.name.as_str()),
            (_, None) => "",
        };
        row.push(Cell::Api, |text| text.push_str(if api.is_empty() { "?" } else { api }));
        // For an unknown API, the key says more than the version.
        let version = match (message.key().filter(|_| api.is_empty()), message.version()) {
            (Some(key), _) => Some(('#', key.0)),
            (None, Some(version)) => Some(('v', version)),
            (None, None) => None,
        };
        row.push(Cell::Version, |text| {
            if let Some((sign, version)) = version {
                text.push(sign);
                units::integer(text, version);
            }
        });
        row.push(Cell::Correlation, |text| {
            if let Some(correlation) = message.correlation() {
                text.push_str(Buffer::new().format(correlation));
            }
        });
        row.push(Cell::Size, |text| units::short_bytes(text, message.size()));
        row.push(Cell::Latency, |text| {
            if let Some(latency) = message.latency() {
                units::latency(text, latency);
            }
        });
        let summary = self.summarizer.summarize(message);
        row.push(Cell::Errors, |text| text.push_str(summary.errors));
        row.pace = message.latency().map_or_default(Pace::of);
        row.push(Cell::Summary, |text| text.push_str(summary.text));
        if let Some(answered) =
            message.request.as_ref().filter(|answered| answered.latency >= MIN_WAIT || answered.timing.transfer >= LONG)
        {
            row.push(Cell::Summary, |text| {
                let start = text.len();
                write_times(text, !summary.text.is_empty(), answered, self.catalog);
                if let Some(time) = message.proxy_time().filter(|time| *time >= LONG) {
                    let separator = if summary.text.is_empty() && text.len() == start { "" } else { ", " };
                    text.extend([separator, Buffer::new().format(time / Time::MILLISECOND), " ms in the proxy"]);
                }
            });
        }
        row.set(Cell::Notes, |text| text.push_str(summary.notes));
        row.is_faulty = summary.is_faulty;
        if self.has_inferred_topic(message) {
            row.add_note(INFERRED_TOPIC);
        }
        if self.finds_topic_ids {
            row.find_topic_ids(message.topics);
        }
    }

    #[inline]
    pub(crate) fn has_inferred_topic(&mut self, message: &Message<'_, 'p>) -> bool {
        message.has_inferred_topic(&mut self.topic_ids)
    }

    fn endpoints(&mut self, message: &Message<'_, 'p>) -> &Endpoints {
        let named = message.names.hosts();
        if self.endpoints.len() >= MAX_ENDPOINTS || named != self.named_hosts {
            self.endpoints.clear();
            self.named_hosts = named;
        }
        let endpoints = self.endpoints.entry(message.connection).or_insert_with(|| Endpoints::new(message));
        let id = message.client_id().unwrap_or_default();
        if ClientId::new(&endpoints.client_id) != id {
            endpoints.set_client_id(id, self.shows_secrets);
        }
        endpoints
    }
}

/// Client and broker of a connection, as text.
#[derive(Debug)]
struct Endpoints {
    /// The cells up to the broker, which all rows of the connection start with.
    row: Row,
    /// Where the port of a loopback address starts, from the colon; 0 for other addresses.
    port_start: u8,
    /// The last client id, as sent.
    client_id: Vec<u8>,
}

impl Endpoints {
    #[cold]
    fn new(message: &Message<'_, '_>) -> Self {
        let client = endpoint(message.names, message.client);
        let port = client.rfind(':').filter(|_| message.client.ip().is_loopback());
        let port_start = port.and_then(|at| u8::try_from(at).ok()).unwrap_or(0);
        let mut row = Row::default();
        row.set(Cell::Client, |text| text.push_str(&client));
        row.set(Cell::Broker, |text| text.push_str(&broker(message)));
        Self { row, port_start, client_id: Vec::new() }
    }

    #[cold]
    fn set_client_id(&mut self, id: ClientId<'_>, shows_secrets: bool) {
        id.for_storage().clone_into(&mut self.client_id);
        let mut text = String::new();
        write_text(&mut text, id.get(shows_secrets).unwrap_or(b"<withheld>"), MAX_CLIENT_ID);
        self.row.replace(Cell::ClientId, &text);
        self.row.address_start = if self.client_id.is_empty() { 0 } else { self.port_start };
    }
}

/// Shorter transfers, and delays beside other parts of a latency, aren't mentioned.
const LONG: i64 = 20 * Time::MILLISECOND;

/// Writes where the time of an exchange went, as far as it matters: `queued 472 ms after Fetch #31`. With `follows`, it
/// starts with a comma.
pub(crate) fn write_times(out: &mut String, mut follows: bool, answered: &AnsweredRequest, catalog: &Catalog) {
    let mut part = |out: &mut String, name: &str, nanoseconds: Option<i64>, min: i64| {
        let Some(time) = nanoseconds.filter(|time| *time >= min) else { return false };
        let separator = if std::mem::replace(&mut follows, true) { ", " } else { "" };
        out.extend([separator, name, " ", Buffer::new().format(time / Time::MILLISECOND)]);
        true
    };
    let is_queued = part(out, "queued", answered.queued(), MIN_WAIT);
    if is_queued {
        out.push_str(" ms");
        if let Some(previous) = answered.timing.previous {
            let api = answered.timing.previous_key.and_then(|key| catalog.api(key)).map_or("request", |api| &api.name);
            out.extend([" after ", api, " #", Buffer::new().format(previous.get())]);
        }
    }
    let (polled, throttled) = match answered.waited() {
        Some(_) => (Some(answered.timing.polled()), Some(answered.timing.throttled)),
        None => (None, None),
    };
    let was_throttled = part(out, "waited", throttled, MIN_WAIT);
    if was_throttled {
        out.push_str(" ms for the quota");
    }
    // If records ended the wait, nothing shows when they came.
    let is_bound = answered
        .wait
        .is_some_and(|it| it.min_bytes > 0 && answered.timing.polled() < i64::from(it.max_ms) * Time::MILLISECOND);
    let has_waited = part(out, if is_bound { "waited up to" } else { "waited" }, polled, 1);
    match answered.wait.filter(|_| has_waited) {
        Some(wait) if wait.min_bytes > 0 => out.extend([" of ", Buffer::new().format(wait.max_ms), " ms"]),
        Some(_) => out.push_str(" ms for the group"),
        None => {}
    }
    // Without any of these parts, the delay is the whole latency, which the row already shows.
    let delay = if is_queued || was_throttled || has_waited { answered.delay() } else { None };
    for (name, time) in [("delay", delay), ("transfer", answered.transfer())] {
        if part(out, name, time, LONG) {
            out.push_str(" ms");
        }
    }
}

/// A broker at `localhost` is shown by its port alone. This doesn't depend on the client, so a broker has one spelling.
fn broker(message: &Message<'_, '_>) -> String {
    let broker = message.broker;
    let is_local = broker.ip() == Ipv4Addr::LOCALHOST || broker.ip() == Ipv6Addr::LOCALHOST;
    if is_local { format!(":{}", broker.port()) } else { endpoint(message.names, broker) }
}

/// An endpoint, by its host name if it has one.
fn endpoint(names: &Names, end: SocketAddr) -> String {
    host_name(names, end.ip()).map_or_else(|| end.to_string(), |name| format!("{name}:{}", end.port()))
}
