//! Finds the messages of a ladder, and their lanes.

use std::net::{IpAddr, SocketAddr};

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashMapExt};
use indexmap::IndexMap;
use kafkascope_base::text::{escaped, sanitize};
use kafkascope_index::{Entry, MessageBuffer, MessageIndex, Step};
use kafkascope_models::model::{Groups, Observations, Observer};
use kafkascope_models::observation::Field;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::names::host_name;
use kafkascope_query::row::{NO_RESPONSE, Row, RowBuilder};
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::ConnectionId;

use super::membership::{Membership, follower};
use super::{Arrow, Ladder, LadderScope, LadderSubject, Lane, concerns_group};

/// Maximum number of messages, half of them before the selected one.
const MAX_ARROWS: usize = 2000;
/// Messages before and after the selected one among which its client's group is looked for.
const MAX_SEARCHED: usize = 100_000;

/// A client on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct ClientName {
    /// Its id or else its host.
    name: String,
    address: Option<IpAddr>,
}

/// What tells the lanes of clients apart.
#[derive(Debug, PartialEq, Eq, Hash)]
enum ClientKey {
    /// Members of a group often have the same client id.
    Participant(usize),
    Other(ClientName),
}

pub(super) struct Reader<'i, 'p> {
    index: &'i MessageIndex<'p>,
    observer: Observer<'p>,
    buffer: MessageBuffer,
    /// The groups of requests that were read.
    requests: HashMap<u64, Option<Vec<u8>>>,
    clients: HashMap<ConnectionId, ClientName>,
}

/// The name of a host, or else its address.
fn host(message: &Message<'_, '_>, address: IpAddr) -> String {
    host_name(message.names, address).map_or_else(|| address.to_string(), |name| name.clone())
}

impl<'i, 'p> Reader<'i, 'p> {
    pub(super) fn new(index: &'i MessageIndex<'p>, decoding: DecodeOptions<'p>) -> Self {
        let observer = follower().observer(decoding.catalog, decoding.show_secrets);
        Self { index, observer, buffer: MessageBuffer::default(), requests: HashMap::new(), clients: HashMap::new() }
    }

    /// Returns a ladder without arrows, and the messages for it.
    pub(super) fn select(
        &mut self,
        scope: &LadderScope,
        listed: Option<&[u64]>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Option<(Ladder, Vec<Entry>)> {
        let index = self.index;
        let anchors: Vec<Entry> = scope.messages.iter().filter_map(|number| index.entry(*number)).collect();
        let anchor = anchors.first()?;
        let group_of_client = self.group_near(anchor);
        let has_group = group_of_client.is_some();
        let group = if scope.by_client { None } else { group_of_client };
        let mut clients: Vec<ClientName> = Vec::new();
        for anchor in &anchors {
            let client = self.client(anchor);
            if !clients.contains(&client) {
                clients.push(client);
            }
        }
        let mut found = Vec::new();
        for step in [Step::Backward, Step::Forward] {
            let from = if step == Step::Backward { anchor.index + 1 } else { anchor.index };
            let mut count = 0;
            for entry in index.entries(from, step) {
                if is_cancelled() {
                    return None;
                }
                let is_listed = listed.is_none_or(|listed| listed.binary_search(&entry.index).is_ok());
                let is_found = is_listed
                    && match &group {
                        Some(_) => self.group(&entry) == group,
                        None => clients.contains(&self.client(&entry)),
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
        let subject = match group {
            Some(group) => LadderSubject::Group(sanitize(&String::from_utf8_lossy(&group))),
            None => LadderSubject::Clients(clients.into_iter().map(|client| client.name).collect()),
        };
        let ladder =
            Ladder { subject, has_group, lanes: Vec::new(), arrows: Vec::new(), anchor: anchor.index, is_limited };
        Some((ladder, found))
    }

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

    /// Adds an arrow for each message, and their lanes.
    pub(super) fn add_arrows(&mut self, ladder: &mut Ladder, entries: &[Entry], mut membership: Membership) {
        let is_group = matches!(ladder.subject, LadderSubject::Group(_));
        let rows = RowBuilder::new(self.index.catalog()).with_short_members();
        let mut rows = if is_group { rows.within_group() } else { rows };
        // Each with the port of its first connection.
        let mut clients: IndexMap<ClientKey, Lane, RandomState> = IndexMap::default();
        let mut brokers: IndexMap<Option<SocketAddr>, Lane, RandomState> = IndexMap::default();
        let (first, mut previous) = (self.index.status().first, None);
        for entry in entries {
            let name = self.client(entry);
            let message = self.index.message(entry.index, &mut self.buffer);
            let mut row = message
                .as_ref()
                .map_or_else(|error| Row::unreadable(entry.index, &error.to_string()), |message| rows.row(message));
            if self.index.is_unanswered(entry.index) {
                row.add_note(NO_RESPONSE);
            }
            let message = message.ok();
            let lane = Lane { name: name.name.clone(), port: message.map(|message| message.client.port()) };
            let participant = membership.participant(entry).filter(|_| is_group);
            let known = clients.entry(participant.map_or(ClientKey::Other(name), ClientKey::Participant));
            let client = known.index();
            known.or_insert(lane);
            let known = brokers.entry(message.map(|message| message.broker));
            let broker = known.index();
            known.or_insert_with(|| message.as_ref().map_or_default(broker_lane));
            ladder.arrows.push(Arrow {
                row,
                time: first.map_or(0, |first| entry.time.since(first)),
                gap: previous
                    .replace(entry.time)
                    .and_then(|previous| Some(entry.time.duration_since(previous)?.nanoseconds())),
                client,
                broker,
                generations: membership.take_generations(entry.index),
                key: entry.key,
                repeats: None,
            });
        }
        for arrow in &mut ladder.arrows {
            arrow.broker += clients.len();
        }
        let is_shared = |name: &str| clients.values().filter(|other| other.name == name).count() > 1;
        let lane = |lane: &Lane| Lane { name: lane.name.clone(), port: lane.port.filter(|_| is_shared(&lane.name)) };
        ladder.lanes = clients.values().map(lane).chain(brokers.into_values()).collect();
    }
}

fn broker_lane(message: &Message<'_, '_>) -> Lane {
    let address = message.broker.ip();
    let name = if address == message.client.ip() { "broker".to_owned() } else { host(message, address) };
    Lane { name, port: Some(message.broker.port()) }
}
