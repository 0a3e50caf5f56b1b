//! What a capture shows about connections, groups and partitions. Statistics, findings, records and the ladder all read it from here.
//!
//! Worker threads reduce messages to [`Observations`]. A [`Follower`] joins them to exchanges in capture order, and
//! updates the [`Models`]. They are plain data of limited size.

mod connections;
mod groups;
mod library;
mod partitions;
mod readers;
mod spread;

use std::sync::Arc;

use foldhash::HashSet;
use kafkascope_protocol::dissect::{DecodeOptions, TopicId, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::conversation::{ConnectionEvent, Event, Item, Message};
use kafkascope_traffic::stream::Transport;

pub use self::connections::{Brokers, Connection, Connections, Progress, address_of};
pub use self::groups::{Cause, Change, Group, GroupEvent, GroupProtocol, Groups, Participant, Rebalance, is_heartbeat};
pub use self::library::Library;
pub use self::partitions::{Lag, Partition, Partitions, Role, Topic, Volume};
pub use self::readers::Reader;
pub use self::spread::Spread;
use crate::bounded::Names;
use crate::exchange::{Exchange, Exchanges, Half, Link};
use crate::observation::{Needs, Observation, ObservationReader, Symbol, Symbols};

/// Messages of a part that are kept for their memory.
const MAX_SPARE: usize = 2048;

/// What is known so far.
#[derive(Debug, Default)]
pub struct Models {
    pub names: Symbols,
    pub connections: Connections,
    pub groups: Groups,
    pub partitions: Partitions,
}

impl Models {
    /// Number of topics that are written, read or committed.
    pub fn topics(&self) -> usize {
        let identity = |topic: Symbol| (self.names.bytes(topic), self.names.generation(topic));
        self.partitions.topics.rows().map(|(topic, _)| identity(*topic)).collect::<HashSet<_>>().len()
    }
}

/// Is called after the models were updated.
#[allow(unused_variables, reason = "the names are documentation")]
pub trait Listener<'p> {
    /// A request or response, before it is joined with the other one.
    fn message(&mut self, message: &Observation<'p>, models: &Models) {}

    /// An exchange has its outcome.
    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {}

    fn group(&mut self, event: &GroupEvent<'_, 'p>) {}

    fn connection(&mut self, event: &ConnectionEvent) {}
}

impl Listener<'_> for () {}

/// Follows a capture.
#[derive(Debug)]
pub struct Follower<'p> {
    pub models: Models,
    needs: Needs,
    exchanges: Exchanges<Observation<'p>>,
    has_too_many_names: bool,
    has_too_many_values: bool,
}

impl<'p> Follower<'p> {
    pub fn new(needs: Needs) -> Self {
        let (models, exchanges) = (Models::default(), Exchanges::default());
        Self { models, needs, exchanges, has_too_many_names: false, has_too_many_values: false }
    }

    /// Creates the observer of one thread.
    pub fn observer(&self, catalog: &'p Catalog, show_secrets: bool) -> Observer<'p> {
        Observer { reader: ObservationReader::new(catalog, show_secrets, self.needs) }
    }

    /// Adds the next observations, and empties `part`.
    pub fn merge(&mut self, part: &mut Observations<'p>, listener: &mut impl Listener<'p>) {
        let (symbols, is_limited) = self.models.names.add_all(&part.names);
        self.has_too_many_names |= is_limited;
        if let Some(topics) = part.topics.take() {
            self.models.names.learn(topics);
        }
        for item in part.items.drain(..) {
            match item {
                Item::Message(mut half) => {
                    half.data.rename(|name| symbols.get(name.0 as usize).copied().unwrap_or(name));
                    self.message(&half.data, listener);
                    self.exchanges.add(half);
                }
                Item::Event(Event::Connection(event)) => {
                    self.models.groups.connection(&event);
                    self.models.partitions.connection(&event);
                    if self.needs.connections {
                        self.models.connections.event(&event);
                    }
                    listener.connection(&event);
                }
                Item::Event(event) => self.exchanges.event(&event),
                Item::Comment(_) => {}
            }
            while let Some(exchange) = self.exchanges.pop() {
                self.exchange(&exchange, listener);
                let Exchange { request, response, .. } = exchange;
                let room = MAX_SPARE.saturating_sub(part.spare.len());
                part.spare
                    .extend(request.into_iter().chain(response).filter(|half| half.data.is_reusable()).take(room));
            }
        }
        part.names.clear();
        part.size = 0;
    }

    /// Adds what was counted under the id of a topic before its name was known to the rest of that topic.
    pub fn unite_topics(&mut self) {
        let successors = self.models.names.successors();
        if !successors.is_empty() {
            self.models.partitions.unite(|topic| successors.get(&topic).copied().unwrap_or(topic));
        }
    }

    /// Adds the state of a connection. It may come before or after the messages of its time.
    pub fn transport(&mut self, transport: Arc<Transport>) {
        self.models.connections.transport(transport);
    }

    fn message(&mut self, message: &Observation<'p>, listener: &mut impl Listener<'p>) {
        if self.needs.connections {
            self.models.connections.message(message);
        }
        self.has_too_many_values |= message.is_limited();
        if self.needs.groups && message.is_request() && message.is_match {
            self.models.groups.request(message, &mut |event| listener.group(event));
        }
        if self.needs.partitions && message.is_request() {
            self.models.partitions.request(message);
        }
        listener.message(message, &self.models);
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, listener: &mut impl Listener<'p>) {
        if let Some(response) = exchange.response() {
            let request = exchange.request();
            if let Some(request) =
                request.filter(|request| self.needs.groups && (request.is_match || response.is_match))
            {
                self.models.groups.response(request, response, &mut |event| listener.group(event));
            }
            if self.needs.partitions {
                self.models.partitions.response(request, response);
            }
        }
        if self.needs.connections {
            self.models.connections.exchange(exchange);
        }
        listener.exchange(exchange, &self.models);
    }

    /// What there was too much of to keep track.
    pub fn limits(&self) -> Vec<&'static str> {
        let own = [(self.has_too_many_names, "names"), (self.has_too_many_values, "values in one message")];
        let own = own.into_iter().filter_map(|(is_reached, what)| is_reached.then_some(what));
        let Models { connections, groups, partitions, .. } = &self.models;
        own.chain(self.exchanges.limit())
            .chain(connections.limit())
            .chain(groups.limit())
            .chain(partitions.limit())
            .collect()
    }
}

/// Reduces messages to observations on one thread.
#[derive(Debug)]
pub struct Observer<'p> {
    reader: ObservationReader<'p>,
}

impl<'p> Observer<'p> {
    /// Also decodes the keys and values that have a schema or format.
    pub(crate) fn verify_values(&mut self, options: DecodeOptions<'p>) {
        self.reader.verify_values(options);
    }

    /// Reads a message. Its names are those of `part`.
    pub fn read(&mut self, message: &Message<'_, 'p>, part: &mut Observations<'p>) -> Observation<'p> {
        if part.topics.as_ref().map_or(0, TopicNames::version) != message.topics.version() {
            part.topics = Some(message.topics.clone());
        }
        let mut discarded = part.discarded.take();
        let spare = discarded.as_mut().or_else(|| part.spare.last_mut().map(|half| &mut half.data));
        self.reader.read(message, &mut part.names, spare)
    }

    /// Adds what was read from a message.
    pub fn add(message: &Message<'_, 'p>, observation: Observation<'p>, part: &mut Observations<'p>) {
        let mut spare = part.spare.pop();
        let half = Half {
            link: Link::observed(message, &observation, &part.names, spare.as_mut().map(|half| &mut half.link)),
            size: observation.size(),
            data: observation,
        };
        part.size += half.size;
        part.items.push(Item::Message(match spare {
            Some(mut spare) => {
                *spare = half;
                spare
            }
            None => Box::new(half),
        }));
    }
}

/// Observations of consecutive messages.
#[derive(Debug, Default)]
pub struct Observations<'p> {
    names: Names,
    /// As known at the last message.
    topics: Option<TopicNames>,
    /// Examined messages, to be overwritten. Freeing them on another thread would take longer than examining them.
    #[allow(clippy::vec_box, reason = "the boxes are used again")]
    spare: Vec<Box<Half<Observation<'p>>>>,
    /// The last one that was read but not added, also for its memory.
    discarded: Option<Observation<'p>>,
    items: Vec<Item<Box<Half<Observation<'p>>>>>,
    size: usize,
}

impl<'p> Observations<'p> {
    /// Takes back what was read from a message that no model needs.
    pub fn discard(&mut self, observation: Observation<'p>) {
        self.discarded = Some(observation).filter(Observation::is_reusable);
    }

    /// A name in an observation that wasn't merged yet.
    pub fn name(&self, name: Symbol) -> Option<&[u8]> {
        self.names.get(name.0).0
    }

    /// The id of a topic in an observation that wasn't merged yet, if that is known.
    pub fn topic_id(&self, topic: Symbol) -> Option<TopicId> {
        self.topics.as_ref()?.known_id(str::from_utf8(self.name(topic)?).ok()?, self.names.tag(topic.0))
    }

    pub fn add_event(&mut self, event: &Event) {
        self.size += size_of::<Item<()>>();
        self.items.push(Item::Event(*event));
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        self.size + self.names.size()
    }
}
