//! Messages as arrows between clients and brokers.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashMapExt};
use kafkascope_analysis::facts::{Fact, FactReader};
use kafkascope_analysis::index::{Entry, MessageBuffer, MessageIndex, Step};
use kafkascope_analysis::row::{Cell, Row, RowBuilder};
use kafkascope_base::text::sanitize;
use kafkascope_base::units;
use kafkascope_base::width::{end, start, width};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::render::regions::Region;
use kafkascope_traffic::conversation::Unanswered;
use kafkascope_traffic::stream::ConnectionId;
use ratatui::style::Style;

use super::page::{Page, Target};
use super::{Content, Job, Reply};
use crate::tui::draw::theme::Theme;
use crate::tui::jobs::worker::JobContext;
use crate::tui::panes::list::{NO_RESPONSE, shorten_members};

/// The messages of a group's members, or of a client, near a message.
struct Ladder {
    title: String,
    /// Names of clients, then of brokers, each with a second line.
    columns: Vec<(String, String)>,
    arrows: Vec<Arrow>,
    /// The message that the ladder was made for. It may be missing.
    selected: u64,
}

struct Arrow {
    row: Row,
    text: String,
    /// Time since the first packet, and since the previous arrow, in nanoseconds.
    time: i64,
    gap: Option<i64>,
    client: usize,
    broker: usize,
}

/// Maximum number of messages, half of them before the selected one.
const MAX_ARROWS: usize = 2000;
/// Requests of group members: to join, stay in and leave a group, and for its offsets.
const GROUP_APIS: [i16; 10] = [8, 9, 11, 12, 13, 14, 28, 68, 76, 88];

const FIND_COORDINATOR: i16 = 10;
/// Messages before and after the selected one among which its client's group is looked for.
const MAX_SEARCHED: usize = 100_000;

/// Whether a message is exchanged because of a consumer group.
pub(in crate::tui) fn concerns_group(entry: &Entry) -> bool {
    entry.key.is_some_and(|ApiKey(key)| GROUP_APIS.contains(&key) || key == FIND_COORDINATOR)
}

/// Collects the messages of a group, or those of clients.
pub(in crate::tui) fn draw_up<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    job: &Job,
    context: &JobContext<'_, Reply>,
) {
    let mut reader = Reader {
        index,
        facts: FactReader::new(decoding.catalog),
        rows: RowBuilder::new(decoding.catalog),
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
                    Some(_) => reader.group_and_member(&entry).0 == group,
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
    let mut ladder = reader.ladder(&found, group.as_deref());
    ladder.title = if let Some(group) = &group {
        format!("group {}", sanitize(&String::from_utf8_lossy(group)))
    } else {
        let names: Vec<&str> = clients.iter().map(|(name, _)| name.as_str()).collect();
        format!("{} {}", if names.len() == 1 { "client" } else { "clients" }, names.join(", "))
    };
    if is_limited {
        ladder.title = format!("{}, {} messages around #{}", ladder.title, found.len(), anchor.index);
    }
    ladder.selected = anchor.index;
    context.reply(Reply { content: Box::new(ladder), examined: found.len() as u64 });
}

/// Id of a client and its address without the port.
type ClientName = (String, String);

struct Reader<'i, 'p> {
    index: &'i MessageIndex<'p>,
    facts: FactReader<'p>,
    rows: RowBuilder<'p>,
    buffer: MessageBuffer,
    /// Group and member of requests that were read.
    requests: HashMap<u64, (Option<Vec<u8>>, Vec<u8>)>,
    clients: HashMap<ConnectionId, ClientName>,
}

impl Reader<'_, '_> {
    /// The group that a message is about, and the member id in the request.
    fn group_and_member(&mut self, entry: &Entry) -> (Option<Vec<u8>>, Vec<u8>) {
        if !entry.key.is_some_and(|ApiKey(key)| GROUP_APIS.contains(&key)) {
            return (None, Vec::new());
        }
        let request = entry.request.unwrap_or(entry.index);
        if let Some(known) = self.requests.get(&request) {
            return known.clone();
        }
        let (mut group, mut member) = (None, Vec::new());
        if let Ok(message) = self.index.message(request, &mut self.buffer) {
            self.facts.read(&message, |fact| match fact {
                Fact::Group(name) => group = group.take().or_else(|| Some(name.to_vec())),
                Fact::Member(id) if member.is_empty() => member = id.to_vec(),
                _ => {}
            });
        }
        self.requests.insert(request, (group.clone(), member.clone()));
        (group, member)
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
            .find_map(|entry| if self.client(&entry) == client { self.group_and_member(&entry).0 } else { None })
    }

    fn client(&mut self, entry: &Entry) -> ClientName {
        if let Some(client) = self.clients.get(&entry.connection) {
            return client.clone();
        }
        let row = self.index.message(entry.index, &mut self.buffer).map(|message| self.rows.row(&message));
        let row = row.unwrap_or_default();
        let address = row.get(Cell::Client);
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).to_owned();
        let id = row.get(Cell::ClientId);
        let client = (if id.is_empty() { host.clone() } else { id.to_owned() }, host);
        self.clients.insert(entry.connection, client.clone());
        client
    }

    fn ladder(&mut self, found: &[Entry], group: Option<&[u8]>) -> Ladder {
        let last_of: HashMap<ConnectionId, u64> = found.iter().map(|entry| (entry.connection, entry.index)).collect();
        let group = group.map(|group| sanitize(&String::from_utf8_lossy(group)));
        let mut by_connection: HashMap<ConnectionId, usize> = HashMap::new();
        let mut by_member: HashMap<Vec<u8>, usize> = HashMap::new();
        let mut clients: Vec<Client> = Vec::new();
        let mut brokers: BTreeMap<String, usize> = BTreeMap::new();
        let first = self.index.status().first;
        let mut previous = None;
        let mut arrows = Vec::new();
        for entry in found {
            let member = if group.is_some() { self.group_and_member(entry).1 } else { Vec::new() };
            let name = self.client(entry);
            let mut row = match self.index.message(entry.index, &mut self.buffer) {
                Ok(message) => self.rows.row(&message),
                Err(error) => Row::unreadable(entry.index, &error.to_string()),
            };
            if matches!(entry.unanswered, Some(Unanswered::Skipped | Unanswered::Closed)) {
                row.add_note(NO_RESPONSE);
            }
            // Members of a group often have the same client id. Each has a connection to the coordinator, and keeps its
            // member id when it connects again. When it is started again, the earlier connection is no longer used.
            let known = by_connection.get(&entry.connection).or_else(|| by_member.get(&member)).copied();
            let is_same = |client: &Client| client.name == name && (group.is_none() || client.last < entry.index);
            let client = known.or_else(|| clients.iter().position(is_same)).unwrap_or_else(|| {
                let port = row.get(Cell::Client).rsplit_once(':').map_or("", |(_, port)| port);
                clients.push(Client { name, port: port.to_owned(), last: 0 });
                clients.len() - 1
            });
            if let Some(client) = clients.get_mut(client) {
                client.last = client.last.max(last_of.get(&entry.connection).copied().unwrap_or_default());
            }
            by_connection.insert(entry.connection, client);
            if !member.is_empty() {
                by_member.insert(member, client);
            }
            let next = brokers.len();
            let broker = *brokers.entry(row.get(Cell::Broker).to_owned()).or_insert(next);
            let summary = row.get(Cell::Summary);
            arrows.push(Arrow {
                text: group
                    .as_ref()
                    .map_or_else(|| shorten_members(summary).into_owned(), |group| without_group(summary, group)),
                row,
                time: first.map_or(0, |first| entry.time.since(first)),
                gap: previous.map(|previous| entry.time.since(previous)),
                client,
                broker,
            });
            previous = Some(entry.time);
        }
        let is_unique = |name: &ClientName| clients.iter().filter(|client| client.name.0 == name.0).count() == 1;
        let port = |client: &Client| if is_unique(&client.name) { String::new() } else { format!(":{}", client.port) };
        let mut columns: Vec<_> = clients.iter().map(|client| (client.name.0.clone(), port(client))).collect();
        let count = columns.len();
        for arrow in &mut arrows {
            arrow.broker += count;
        }
        let mut brokers: Vec<(String, usize)> = brokers.into_iter().collect();
        brokers.sort_unstable_by_key(|(_, number)| *number);
        columns.extend(brokers.into_iter().map(|(name, _)| match name.rsplit_once(':') {
            Some((host, port)) if !host.is_empty() => (host.to_owned(), format!(":{port}")),
            _ => (name, String::new()),
        }));
        Ladder { title: String::new(), columns, arrows, selected: 0 }
    }
}

/// A column for a client.
struct Client {
    name: ClientName,
    /// The port of its first connection.
    port: String,
    /// The last message on its connections so far.
    last: u64,
}

/// Removes the group and the member id from a summary, because the title and the columns show them.
fn without_group(summary: &str, group: &str) -> String {
    let rest = summary.strip_prefix("group ").and_then(|rest| rest.strip_prefix(group));
    let rest = match rest {
        Some("") => "",
        Some(rest) => rest.strip_prefix(", ").or_else(|| rest.strip_prefix(": ")).unwrap_or(summary),
        None => summary,
    };
    rest.split(", ").filter(|part| !part.starts_with("member ")).collect::<Vec<_>>().join(", ")
}

/// Columns of times, gaps, and the text after the arrows.
const TIME: usize = 11;
const GAP: usize = 9;
const MIN_TEXT: usize = 32;
/// Time between arrows that stands out, in nanoseconds.
const LONG_GAP: i64 = 500_000_000;
/// Width of a column between two lines.
const COLUMN: std::ops::RangeInclusive<usize> = 3..=16;

impl Content for Ladder {
    fn page(&self, window: usize, theme: Theme, _: Option<usize>) -> Page {
        let mut page = Page::default();
        page.title.clone_from(&self.title);
        let times = if window >= 100 { TIME + GAP } else { GAP };
        let room = window.saturating_sub(times + MIN_TEXT.max(window * 2 / 5));
        let column = (room / self.columns.len().max(1)).clamp(*COLUMN.start(), *COLUMN.end());
        // Arrows to columns that don't fit end at the last one.
        let shown = self.columns.len().min((room / column).max(2));
        if shown < self.columns.len() {
            page.title = format!("{}, {} columns don't fit", page.title, self.columns.len() - shown);
        }
        let mut headers = [" ".repeat(times + 1), " ".repeat(times + 1)];
        for (name, detail) in self.columns.iter().take(shown) {
            // Names differ at the end.
            for (header, text) in headers.iter_mut().zip([end(name, column - 1), start(detail, column - 1)]) {
                header.push_str(&text);
                header.push_str(&" ".repeat(column - width(&text)));
            }
        }
        let headers = headers.into_iter().filter(|header| !header.trim().is_empty());
        page.header = headers.map(|header| (header, theme.heading())).collect();
        let selected = self.arrows.iter().find(|arrow| arrow.row.index >= self.selected).map(|arrow| arrow.row.index);
        for arrow in &self.arrows {
            if Some(arrow.row.index) == selected {
                page.select_next();
            }
            let line = arrow.line(window, shown, column, theme);
            page.item(vec![line], 0, Target::Message(arrow.row.index));
        }
        page
    }
}

impl Arrow {
    fn line(&self, window: usize, shown: usize, column: usize, theme: Theme) -> Vec<(String, Style)> {
        let mut gap = String::new();
        if let Some(nanoseconds) = self.gap {
            units::latency(&mut gap, nanoseconds);
        }
        let is_long = self.gap >= Some(LONG_GAP);
        let mut line = Vec::new();
        if window >= 100 {
            line.push((format!("{:>TIME$}", units::seconds(self.time)), theme.faint()));
        }
        let gap_style = if is_long { theme.heading() } else { theme.faint() };
        line.push((format!("{gap:>GAP$} "), gap_style));

        let is_request = self.row.side == Some(Side::Request);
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
