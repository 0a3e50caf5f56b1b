//! Makes one entry of events that repeat each other.

use std::net::IpAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::dissect::ClusterKey;

use super::event::StoryEvent;
use crate::observation::{Client, EventType, Place, Resource, Symbol, Symbols};

/// A margin above the backoffs of most clients. After a longer pause, the same event of a client is news again.
const MAX_CLIENT_PAUSE: Duration = Duration::from_seconds(30);
/// A margin within which one change of the cluster shows in all of its partitions.
const MAX_CLUSTER_PAUSE: Duration = Duration::from_seconds(2);
/// A margin within which the metadata log repeats what an administrator has asked for.
const MAX_ECHO_DELAY: Duration = Duration::from_milliseconds(500);

/// Events that differ at most in their partition, or in the instance of their client.
#[derive(Debug)]
pub struct Folded<'e> {
    pub first: &'e StoryEvent,
    pub last: Time,
    pub count: u64,
    /// The partitions of the events, unless these are about a client.
    places: Vec<Place>,
    /// The hosts of their client.
    hosts: HashSet<IpAddr>,
}

/// What an event gives a new state.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Changed {
    Partition(Place),
    /// The settings, ACLs or offsets of a resource, or of the brokers.
    Resource(Option<Resource>),
}

/// What the events of one [`Folded`] have in common.
#[derive(PartialEq, Eq, Hash)]
struct Likeness<'e> {
    cluster: Option<ClusterKey>,
    kind: EventType,
    text: &'e str,
    client: Option<Client>,
    /// The host of a command, or of an event without a client.
    host: Option<IpAddr>,
}

impl<'e> Likeness<'e> {
    fn of(event: &'e StoryEvent) -> Self {
        let client = event.subject.client;
        let host = if client.is_some() && !event.is_command { None } else { event.subject.host };
        Self { cluster: event.cluster, kind: event.kind, text: &event.text, client, host }
    }
}

/// The events must be in order of time.
pub fn fold<'e>(events: impl IntoIterator<Item = &'e StoryEvent>) -> Vec<Folded<'e>> {
    let mut entries = Vec::<Folded<'e>>::new();
    let mut latest_positions = HashMap::<Likeness<'e>, usize>::default();
    let mut latest_changes = HashMap::<_, usize>::default();
    for event in without_echoes(events) {
        let likeness = Likeness::of(event);
        let changed = changed(event).map(|changed| (event.cluster, event.kind, changed));
        // The changes of a partition or resource stay in their order, so that the last one has its present state.
        let earliest = changed.and_then(|changed| latest_changes.get(&changed)).copied().unwrap_or(0);
        let alike = latest_positions.get(&likeness).copied().filter(|position| *position >= earliest);
        let position = match alike.and_then(|position| Some((position, entries.get_mut(position)?))) {
            Some((position, entry)) if entry.is_continued_by(event) => {
                entry.add(event);
                position
            }
            _ => {
                latest_positions.insert(likeness, entries.len());
                entries.push(Folded::new(event));
                entries.len() - 1
            }
        };
        latest_changes.extend(changed.map(|changed| (changed, position)));
    }
    entries
}

fn changed(event: &StoryEvent) -> Option<Changed> {
    if matches!(event.kind, EventType::Config | EventType::Acl | EventType::Offsets) {
        return Some(Changed::Resource(event.all_resources().next()));
    }
    changed_partition(event).map(Changed::Partition)
}

/// The partition of an event that isn't about a client.
fn changed_partition(event: &StoryEvent) -> Option<Place> {
    if event.subject.client.is_some() {
        return None;
    }
    event.subject.topic.zip(event.subject.partition)
}

/// Leaves out the records of the metadata log that only repeat the request of an administrator.
pub fn without_echoes<'e>(events: impl IntoIterator<Item = &'e StoryEvent>) -> impl Iterator<Item = &'e StoryEvent> {
    let mut last_requests = HashMap::<_, Time>::default();
    events.into_iter().filter(move |event| {
        if !matches!(event.kind, EventType::Config | EventType::Acl | EventType::TopicCreated | EventType::TopicDeleted)
        {
            return true;
        }
        let key = (event.cluster, event.kind);
        if event.subject.client.is_some() {
            last_requests.insert(key, event.time);
            return true;
        }
        last_requests.get(&key).is_none_or(|requested| event.time - *requested >= MAX_ECHO_DELAY)
    })
}

impl<'e> Folded<'e> {
    fn new(first: &'e StoryEvent) -> Self {
        let mut entry = Self { first, last: first.time, count: 0, places: Vec::new(), hosts: HashSet::default() };
        entry.add(first);
        entry
    }

    fn is_continued_by(&self, event: &StoryEvent) -> bool {
        let max_pause = if event.subject.host.is_some() { MAX_CLIENT_PAUSE } else { MAX_CLUSTER_PAUSE };
        event.time - self.last <= max_pause
    }

    fn add(&mut self, event: &StoryEvent) {
        self.last = event.time;
        self.count += 1;
        self.places.extend(changed_partition(event));
        self.hosts.extend(event.subject.host);
    }

    /// A sentence with its subject, escaped.
    pub fn summary(&self, names: &Symbols) -> String {
        self.sentence(self.first.actor(names), names)
    }

    /// Like [`Folded::summary`], but any client has its host, or the number of its hosts.
    pub fn summary_with_hosts(&self, names: &Symbols) -> String {
        let actor = match (self.first.subject.client_id(), self.first.subject.host, self.hosts.len()) {
            (Some(id), Some(host), 1) => Some(format!("{} at {host}", names.quoted(id))),
            (Some(id), _, hosts @ 2..) => Some(format!("{} at {hosts} hosts", names.quoted(id))),
            _ => self.first.actor(names),
        };
        self.sentence(actor, names)
    }

    fn sentence(&self, actor: Option<String>, names: &Symbols) -> String {
        let subject = self.first.subject;
        let mut text = self.first.text.clone();
        // The address of a broker already tells the cluster.
        if subject.broker.is_none() {
            text += &names.in_cluster(self.first.cluster);
        }
        if !self.places.is_empty() {
            return format!("{}: {text}", names.places(self.places.clone()));
        }
        if self.count > 1 {
            let duration = self.last - self.first.time;
            text = format!("{text} ({})", units::times(self.count, duration.nanoseconds()));
        }
        match actor {
            Some(actor) => format!("{actor} {text}"),
            None => text,
        }
    }

    /// Whether it is about these topics, or about none in particular.
    pub fn may_concern(&self, has_topic: impl Fn(Symbol) -> bool) -> bool {
        self.first.subject.topic.is_none_or(&has_topic) || self.places.iter().any(|(topic, _)| has_topic(*topic))
    }
}
