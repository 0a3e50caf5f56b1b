//! Messages as arrows between clients and brokers.

mod folding;

use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashMapExt};
use indexmap::IndexMap;
use kafkascope_analysis::index::{Entry, MessageBuffer, MessageIndex, Step};
use kafkascope_analysis::model::{
    Follower, GroupProtocol, Groups, Listener, Models, Observations, Observer, Rebalance,
};
use kafkascope_analysis::names::host_name;
use kafkascope_analysis::observation::{Field, Needs, Observation};
use kafkascope_analysis::row::{Cell, Row, RowBuilder};
use kafkascope_base::text::{escaped, sanitize};
use kafkascope_base::units::{self, counted};
use kafkascope_base::width::{end, start, width};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::render::regions::Region;
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::ConnectionId;
use ratatui::style::Style;

use self::folding::MIN_FOLDED;
use super::page::{Page, Target};
use super::{Content, Job, Reply};
use crate::tui::draw::theme::Theme;
use crate::tui::jobs::worker::JobContext;
use crate::tui::panes::list::{NO_RESPONSE, shorten_members};

/// The messages of a group's members, or of a client, near a message.
struct Ladder {
    title: String,
    /// Names of clients, then of brokers, each with a port if that tells them apart.
    columns: Vec<(String, String)>,
    arrows: Vec<Arrow>,
    /// By the number of the first response that has them.
    generations: HashMap<u64, Generation>,
    /// The message that the ladder was made for. It may be missing.
    selected: u64,
}

/// A new generation or epoch of a group.
struct Generation {
    name: String,
    /// Why it began, and how long the rebalance took.
    about: Vec<String>,
}

struct Arrow {
    row: Row,
    key: Option<ApiKey>,
    /// Time since the arrow that it only repeats, in nanoseconds.
    repeats: Option<i64>,
    text: String,
    /// Time since the first packet, and since the previous arrow, in nanoseconds.
    time: i64,
    gap: Option<i64>,
    client: usize,
    broker: usize,
}

/// Maximum number of messages, half of them before the selected one.
const MAX_ARROWS: usize = 2000;
/// Messages before and after the selected one among which its client's group is looked for.
const MAX_SEARCHED: usize = 100_000;

/// Whether a message is exchanged because of a consumer group.
pub(in crate::tui) fn concerns_group(entry: &Entry) -> bool {
    entry.key.is_some_and(|key| Groups::is_coordinator_api(key) || key == ApiKey::FIND_COORDINATOR)
}

/// Collects the messages of a group, or those of clients.
pub(in crate::tui) fn draw_up<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    job: &Job,
    context: &JobContext<'_, Reply>,
) {
    let follower = Follower::new(Needs { groups: true, ..Needs::default() });
    let mut reader = Reader {
        index,
        observer: follower.observer(decoding.catalog, decoding.show_secrets),
        follower,
        part: Observations::default(),
        buffer: MessageBuffer::default(),
        requests: HashMap::new(),
        clients: HashMap::new(),
    };
    let anchors: Vec<Entry> = job.ladder_scope.messages.iter().filter_map(|number| index.entry(*number)).collect();
    let Some(anchor) = anchors.first() else { return };
    let group = if job.ladder_scope.by_client { None } else { reader.group_near(anchor) };
    let mut clients: Vec<ClientName> = Vec::new();
    for anchor in &anchors {
        let client = reader.client(anchor);
        if !clients.contains(&client) {
            clients.push(client);
        }
    }
    let mut found = Vec::new();
    for step in [Step::Backward, Step::Forward] {
        let from = if step == Step::Backward { anchor.index + 1 } else { anchor.index };
        let mut count = 0;
        for entry in index.entries(from, step) {
            if context.is_cancelled() {
                return;
            }
            let is_listed = job.subset.as_ref().is_none_or(|subset| subset.binary_search(&entry.index).is_ok());
            let is_found = is_listed
                && match &group {
                    Some(_) => reader.group(&entry) == group,
                    None => clients.contains(&reader.client(&entry)),
                };
            if is_found {
                found.push(entry);
                count += 1;
                if count >= MAX_ARROWS / 2 {
                    break;
                }
            }
        }
    }
    found.sort_unstable_by_key(|entry| entry.index);
    let is_limited = found.len() >= MAX_ARROWS / 2;
    let mut ladder = reader.ladder(&found, group.as_deref(), job.subset.is_some());
    ladder.title = if let Some(group) = &group {
        format!("group {}", sanitize(&String::from_utf8_lossy(group)))
    } else {
        let names: Vec<&str> = clients.iter().map(|client| client.name.as_str()).collect();
        format!("{} {}", if names.len() == 1 { "client" } else { "clients" }, names.join(", "))
    };
    if is_limited {
        ladder.title = format!("{}, {} messages around #{}", ladder.title, found.len(), anchor.index);
    }
    ladder.selected = anchor.index;
    context.reply(Reply { content: Box::new(ladder), examined: found.len() as u64, is_current: true });
}

/// A client on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct ClientName {
    /// Its id or else its host.
    name: String,
    address: Option<IpAddr>,
}

/// What tells the columns of clients apart.
#[derive(Debug, PartialEq, Eq, Hash)]
enum ClientKey {
    /// Members of a group often have the same client id.
    Participant(usize),
    Other(ClientName),
}

struct Reader<'i, 'p> {
    index: &'i MessageIndex<'p>,
    follower: Follower<'p>,
    observer: Observer<'p>,
    part: Observations<'p>,
    buffer: MessageBuffer,
    /// The groups of requests that were read.
    requests: HashMap<u64, Option<Vec<u8>>>,
    clients: HashMap<ConnectionId, ClientName>,
}

/// The name of a host, or else its address.
fn host(message: &Message<'_, '_>, address: IpAddr) -> String {
    host_name(message.names, address).map_or_else(|| address.to_string(), |name| name.clone())
}

impl Reader<'_, '_> {
    /// The group that a message is about.
    fn group(&mut self, entry: &Entry) -> Option<Vec<u8>> {
        entry.key.filter(|key| Groups::is_coordinator_api(*key))?;
        let request = entry.request.unwrap_or(entry.index);
        let read = || {
            let message = self.index.message(request, &mut self.buffer).ok()?;
            let mut part = Observations::default();
            let name = self.observer.read(&message, &mut part).rows_with(Field::Group).next()?.1.name()?;
            part.name(name).map(<[u8]>::to_vec)
        };
        self.requests.entry(request).or_insert_with(read).clone()
    }

    /// The group that a message is about, or else that its client takes part in.
    fn group_near(&mut self, anchor: &Entry) -> Option<Vec<u8>> {
        let (index, client) = (self.index, self.client(anchor));
        // The first one is the message itself.
        let before = index.entries(anchor.index + 1, Step::Backward).take(MAX_SEARCHED);
        let after = index.entries(anchor.index, Step::Forward).take(MAX_SEARCHED);
        before
            .chain(after)
            .filter(concerns_group)
            .find_map(|entry| if self.client(&entry) == client { self.group(&entry) } else { None })
    }

    fn client(&mut self, entry: &Entry) -> ClientName {
        let read = || {
            let Ok(message) = self.index.message(entry.index, &mut self.buffer) else { return ClientName::default() };
            let id = message.client_id().map(|id| escaped(&id.text(false))).filter(|id| !id.is_empty());
            let name = id.unwrap_or_else(|| host(&message, message.client.ip()));
            ClientName { name, address: Some(message.client.ip()) }
        };
        self.clients.entry(entry.connection).or_insert_with(read).clone()
    }

    fn ladder(&mut self, found: &[Entry], group: Option<&[u8]>, is_filtered: bool) -> Ladder {
        let rows = RowBuilder::new(self.index.catalog());
        let mut rows = if group.is_some() { rows.within_group() } else { rows };
        let mut events = self.index.events(0, u64::MAX).0.into_iter().peekable();
        // Each with its name and the port of its first connection.
        let mut clients: IndexMap<ClientKey, (String, u16), RandomState> = IndexMap::default();
        let mut brokers: IndexMap<Option<SocketAddr>, (String, String), RandomState> = IndexMap::default();
        let mut senders: HashMap<u64, usize> = HashMap::new();
        let (first, mut previous, mut arrows) = (self.index.status().first, None, Vec::new());
        for entry in found {
            while let Some((_, event)) = events.next_if(|(before, _)| *before <= entry.index) {
                self.part.add_event(&event);
            }
            let name = self.client(entry);
            let message = self.index.message(entry.index, &mut self.buffer);
            let mut row = message
                .as_ref()
                .map_or_else(|error| Row::unreadable(entry.index, &error.to_string()), |message| rows.row(message));
            if self.index.outcome(entry.index).is_lost() {
                row.add_note(NO_RESPONSE);
            }
            let message = message.ok();
            let mut sender = Sender(None);
            if let Some(message) = message.as_ref().filter(|_| entry.key.is_some_and(Groups::is_coordinator_api)) {
                let observation = self.observer.read(message, &mut self.part);
                Observer::add(message, observation, &mut self.part);
                self.follower.merge(&mut self.part, &mut sender);
            }
            let client = entry.request.and_then(|request| senders.get(&request).copied()).unwrap_or_else(|| {
                let column = (name.name.clone(), message.map_or(0, |message| message.client.port()));
                let known = clients
                    .entry(sender.0.filter(|_| group.is_some()).map_or(ClientKey::Other(name), ClientKey::Participant));
                let number = known.index();
                known.or_insert(column);
                number
            });
            senders.insert(entry.index, client);
            let known = brokers.entry(message.map(|message| message.broker));
            let broker = known.index();
            known.or_insert_with(|| match message.map(|message| (message, format!(":{}", message.broker.port()))) {
                Some((message, port)) if message.broker.ip() != message.client.ip() => {
                    (host(&message, message.broker.ip()), port)
                }
                Some((_, port)) => ("broker".to_owned(), port),
                None => Default::default(),
            });
            arrows.push(Arrow {
                text: shorten_members(row.get(Cell::Summary)).into_owned(),
                row,
                key: entry.key,
                repeats: None,
                time: first.map_or(0, |first| entry.time.since(first)),
                gap: previous.replace(entry.time).map(|previous| entry.time.since(previous)),
                client,
                broker,
            });
        }
        for arrow in &mut arrows {
            arrow.broker += clients.len();
        }
        folding::find_repeats(&mut arrows);
        let is_unique = |name: &String| clients.values().filter(|(other, _)| other == name).count() == 1;
        let column = |(name, port): &(String, u16)| {
            (name.clone(), if is_unique(name) { String::new() } else { format!(":{port}") })
        };
        let columns = clients.values().map(column).chain(brokers.into_values()).collect();
        let models = &self.follower.models;
        let describe = |rebalance: &Rebalance| {
            (rebalance.message, Generation::new(rebalance, models, group.is_some() && !is_filtered))
        };
        let generations = models.groups.rebalances.iter().map(describe).collect();
        Ladder { title: String::new(), columns, arrows, generations, selected: 0 }
    }
}

impl Generation {
    /// Cause and duration can only be told if the models have seen the `whole_group`.
    fn new(rebalance: &Rebalance, models: &Models, whole_group: bool) -> Self {
        let term = if rebalance.protocol == GroupProtocol::Classic { "generation" } else { "epoch" };
        let name = format!("{term} {}", rebalance.generation);
        if !whole_group {
            return Self { name, about: vec![format!("group {}", models.names.text(rebalance.group))] };
        }
        let cause = rebalance.cause.name().map(|cause| match rebalance.client {
            Some(client) => cause.replace("member", &models.names.client(client)),
            None => cause.to_owned(),
        });
        let size = rebalance.size.map(|size| counted(size, "member", "members"));
        let mut duration = "took ".to_owned();
        units::latency(&mut duration, rebalance.duration());
        Self { name, about: [cause, size, Some(duration)].into_iter().flatten().collect() }
    }

    fn line(&self, window: usize, theme: Theme) -> Vec<(String, Style)> {
        let about = format!(": {} ", self.about.join(", "));
        let rest = window.saturating_sub(4 + width(&self.name) + width(&about));
        vec![
            (" ── ".to_owned(), theme.faint()),
            (self.name.clone(), theme.focused_heading()),
            (about, Style::new()),
            ("─".repeat(rest), theme.faint()),
        ]
    }
}

/// Finds the participant that has sent a request.
struct Sender(Option<usize>);

impl<'p> Listener<'p> for Sender {
    fn message(&mut self, message: &Observation<'p>, models: &Models) {
        self.0 = message.single(Field::Group).and_then(|group| models.groups.sender(group, message));
    }
}

/// Columns of times, gaps, and the text after the arrows.
const TIME: usize = 11;
const GAP: usize = 9;
const MIN_TEXT: usize = 32;
/// Width of windows that show times besides gaps.
const WINDOW_FOR_TIMES: usize = 100;
/// Time between arrows that stands out, in nanoseconds.
const LONG_GAP: i64 = 500_000_000;
/// Width of a column between two lines: the minimum, the usual one, and the maximum for long names.
const MIN_COLUMN: usize = 3;
const COLUMN: usize = 16;
const MAX_COLUMN: usize = 32;

impl Content for Ladder {
    fn page(&self, window: usize, theme: Theme, expanded: &[u64]) -> Page {
        let mut page = Page::default();
        page.title.clone_from(&self.title);
        if self.arrows.is_empty() {
            page.text(" none of its messages match the filter", theme.faint());
            return page;
        }
        let times = if window >= WINDOW_FOR_TIMES { TIME + GAP } else { GAP };
        let room = window.saturating_sub(times + MIN_TEXT.max(window * 2 / 5));
        let longest = self.columns.iter().rev().skip(1).map(|(name, _)| width(name) + 2).max().unwrap_or_default();
        let column = (room / self.columns.len().max(1)).clamp(MIN_COLUMN, longest.clamp(COLUMN, MAX_COLUMN));
        // Arrows to columns that don't fit end at the last one.
        let shown = self.columns.len().min((room / column).max(2));
        if shown < self.columns.len() {
            page.title = format!("{}, {} columns don't fit", page.title, self.columns.len() - shown);
        }
        page.header = self.header(times, shown, column).map(|line| (line, theme.heading())).collect();
        let selected = self.arrows.iter().find(|arrow| arrow.row.index >= self.selected).map(|arrow| arrow.row.index);
        // Each generation is a section, so that left and right go from one to the next.
        let mut section = 0;
        let can_fold = |arrow: &Arrow| {
            let number = arrow.row.index;
            arrow.repeats.is_some() && Some(number) != selected && !self.generations.contains_key(&number)
        };
        for arrows in self.arrows.chunk_by(|arrow, next| can_fold(arrow) && can_fold(next)) {
            let folded =
                arrows.first().filter(|first| arrows.len() >= MIN_FOLDED && !expanded.contains(&first.row.index));
            if let Some(first) = folded {
                let mut line = first.times(window, theme);
                let lifelines = format!("{:column$}", "┆").repeat(shown);
                line.push((format!("{}  {}", lifelines.trim_end(), folding::describe(arrows)), theme.faint()));
                page.item(vec![line], section, Target::Expand(first.row.index));
                continue;
            }
            for arrow in arrows {
                if let Some(generation) = self.generations.get(&arrow.row.index) {
                    page.line(generation.line(window, theme));
                    section += 1;
                }
                if Some(arrow.row.index) == expanded.last().copied().or(selected) {
                    page.select_next();
                }
                let line = arrow.line(window, shown, column, theme);
                page.item(vec![line], section, Target::Message(arrow.row.index));
            }
        }
        page
    }
}

impl Ladder {
    /// Most names differ at the end. Those of Kafka Streams have their process id at the start.
    fn short_name<'n>(&self, name: &'n str, columns: usize) -> Cow<'n, str> {
        let is_unique = |cut: fn(&str, usize) -> Cow<'_, str>| {
            self.columns.iter().all(|(other, _)| other == name || cut(other, columns) != cut(name, columns))
        };
        if !is_unique(end) && is_unique(start) { start(name, columns) } else { end(name, columns) }
    }

    /// The names of the first `shown` columns, their ports, and the headings. `times` is the width before them.
    fn header(&self, times: usize, shown: usize, column: usize) -> impl Iterator<Item = String> {
        let mut lines = [" ".repeat(times + 1), " ".repeat(times + 1)];
        for (at, (name, port)) in self.columns.iter().take(shown).enumerate() {
            let both = format!("{name}{port}");
            // The last name has the rest of the line.
            let texts = if at + 1 == shown || width(&both) < column {
                [both.into(), "".into()]
            } else {
                [self.short_name(name, column - 1), start(port, column - 1)]
            };
            for (line, text) in lines.iter_mut().zip(texts) {
                line.push_str(&text);
                line.push_str(&" ".repeat(column.saturating_sub(width(&text))));
            }
        }
        let time = if times > GAP { format!("{:>TIME$}", "Elapsed") } else { String::new() };
        let lifelines = format!("{:column$}", "│").repeat(shown);
        let headings = format!("{time}{:>GAP$} {}  Message", "Delta", lifelines.trim_end());
        lines.into_iter().chain([headings]).map(|line| line.trim_end().to_owned()).filter(|line| !line.is_empty())
    }
}

impl Arrow {
    /// The start of its line.
    fn times(&self, window: usize, theme: Theme) -> Vec<(String, Style)> {
        let mut gap = String::new();
        if let Some(nanoseconds) = self.gap {
            units::latency(&mut gap, nanoseconds);
        }
        let is_long = self.gap >= Some(LONG_GAP);
        let mut line = Vec::new();
        if window >= WINDOW_FOR_TIMES {
            line.push((format!("{:>TIME$}", units::seconds(self.time)), theme.faint()));
        }
        let gap_style = if is_long { theme.heading() } else { theme.faint() };
        line.push((format!("{gap:>GAP$} "), gap_style));
        line
    }

    fn line(&self, window: usize, shown: usize, column: usize, theme: Theme) -> Vec<(String, Style)> {
        let (mut line, is_request) = (self.times(window, theme), self.is_request());
        let (from, to) = (self.client.min(shown - 1), self.broker.min(shown - 1));
        let lifelines = |count: usize| format!("│{}", " ".repeat(column - 1)).repeat(count);
        let shaft = "─".repeat(((to - from) * column).saturating_sub(1));
        let ink = theme.region(if is_request { Region::RequestBody } else { Region::ResponseBody });
        line.push((lifelines(from), theme.faint()));
        line.push((if is_request { format!("├{shaft}►") } else { format!("◄{shaft}┤") }, ink));
        if to + 1 < shown {
            line.push((format!("{}{}", " ".repeat(column - 1), lifelines(shown - 1 - to)), theme.faint()));
            // The last line has no column after it.
            if let Some((text, _)) = line.last_mut() {
                text.truncate(text.trim_end().len());
            }
        }
        line.push(("  ".to_owned(), Style::new()));

        line.push((format!("{} ", self.row.get(Cell::Api)), ink));
        let errors = self.row.get(Cell::Errors);
        if !errors.is_empty() {
            line.push((format!("{errors} "), theme.error()));
        }
        line.push((start(&self.text, window).into_owned(), Style::new()));
        if !self.row.get(Cell::Notes).is_empty() {
            line.push((format!(" ! {}", self.row.get(Cell::Notes)), theme.warning()));
        }
        line
    }
}
