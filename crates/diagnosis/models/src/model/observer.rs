//! Prepares messages for the models, on any thread.

use std::hash::BuildHasher;
use std::ops::{Deref, DerefMut};

use foldhash::quality::FixedState;
use kafkascope_base::bounded::Names;
use kafkascope_protocol::dissect::{DecodeOptions, TopicId, TopicNames};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::exchange::{Half, Link};
use kafkascope_traffic::conversation::{Event, Item, Message};

use crate::observation::{Field, Observation, ObservationReader, Symbol, Tag};

/// Reduces messages to observations on one thread.
#[derive(Debug)]
pub struct Observer<'p> {
    pub(super) reader: ObservationReader<'p>,
}

impl<'p> Observer<'p> {
    /// Also verifies all batches, and for findings the keys and values that have a schema or format.
    pub fn verify(&mut self, options: DecodeOptions<'p>) {
        self.reader.verify(options);
    }

    /// Reads a message. Its names are those of `part`.
    pub fn read(&mut self, message: &Message<'_, 'p>, part: &mut Observations<'p>) -> Observed<'p> {
        if part.topics.last().is_none_or(|(_, topics)| topics.version() != message.topics.version()) {
            part.topics.push((part.names.count(), message.topics.clone()));
        }
        let mut half = if let Some(mut half) = part.spare.pop() {
            half.data = self.reader.start(message, &mut part.names, Some(&mut half.data));
            half
        } else {
            let data = self.reader.start(message, &mut part.names, None);
            Box::new(Half { link: Link::new(message, true), data, size: 0 })
        };
        // The values of a placeholder are defaults that nobody has sent.
        if !half.data.framing.is_placeholder {
            self.reader.complete(message, &mut part.names, &mut half.data);
        }
        Observed(half)
    }

    /// Adds what was read from a message.
    pub fn add(message: &Message<'_, 'p>, Observed(mut half): Observed<'p>, part: &mut Observations<'p>) {
        fill_link(&mut half.link, message, &half.data, &part.names);
        half.size = half.data.size();
        part.size += half.size;
        part.items.push(Item::Message(half));
    }
}

/// Fills a link from an observation made with the same topic names, so that the message isn't read again.
fn fill_link(link: &mut Link, message: &Message<'_, '_>, observation: &Observation<'_>, names: &Names) {
    let has_error = observation.key == Some(ApiKey::PRODUCE) && observation.has(Field::Error);
    link.reset(message, observation.expects_response(), has_error);
    if !link.expects_response || observation.carried.iter().all(|carried| carried.identity.is_none()) {
        return;
    }
    for (row, (topic, partition)) in observation.partitions() {
        let Some(carried) = row.carried() else { continue };
        let Some(identity) = carried.identity else { continue };
        let topic = FixedState::default().hash_one((observation.cluster, names.get(topic.0).0));
        link.add_batch(message.client.ip(), (topic, partition as i32), identity, carried.checksum);
    }
}

/// A boxed observation for the models. It is filled in place, because moving it is expensive.
#[derive(Debug)]
pub struct Observed<'p>(Box<Half<Observation<'p>>>);

impl<'p> Deref for Observed<'p> {
    type Target = Observation<'p>;

    fn deref(&self) -> &Observation<'p> {
        &self.0.data
    }
}

impl DerefMut for Observed<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0.data
    }
}

/// Observations of consecutive messages.
#[derive(Debug, Default)]
pub struct Observations<'p> {
    pub(super) names: Names,
    /// Each version of the topic names that the messages had, with the number of `names` before its first message.
    pub(super) topics: Vec<(usize, TopicNames)>,
    /// Examined messages, to be overwritten. Freeing them on another thread would take longer than examining them.
    #[expect(clippy::vec_box, reason = "the boxes are used again")]
    pub(super) spare: Vec<Box<Half<Observation<'p>>>>,
    pub(super) items: Vec<Item<Box<Half<Observation<'p>>>>>,
    pub(super) size: usize,
}

impl<'p> Observations<'p> {
    /// Takes back what was read from a message that no model needs.
    pub(crate) fn discard(&mut self, Observed(half): Observed<'p>) {
        self.spare.extend(Some(half).filter(|half| half.data.is_reusable()));
    }

    /// A name in an observation that wasn't merged yet.
    pub fn name(&self, name: Symbol) -> Option<&[u8]> {
        self.names.get(name.0).0
    }

    /// The id of a topic in an observation that wasn't merged yet, if that is known. Only the `candidates` are looked ahead for.
    pub fn topic_id(&self, topic: Symbol, mut candidates: impl Iterator<Item = TopicId>) -> Option<TopicId> {
        let Tag { cluster, generation } = Tag::unpack(self.names.tag(topic.0));
        let (_, topics) = self.topics.last()?;
        let name = self.name(topic)?;
        let known = topics.known_id_in(cluster, str::from_utf8(name).ok()?, generation);
        known.or_else(|| candidates.find(|id| topics.is_id_of_generation(*id, cluster, name, generation)))
    }

    pub fn add_event(&mut self, event: &Event) {
        self.size += size_of::<Item<()>>();
        self.items.push(Item::Event(*event));
    }

    /// A copy for a second follower.
    #[must_use]
    pub(crate) fn duplicate(&self) -> Self {
        Self { names: self.names.clone(), topics: self.topics.clone(), items: self.items.clone(), ..Self::default() }
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        self.size + self.names.size()
    }
}
