//! Names from the capture, by number.

use std::fmt::Write;
use std::hash::{Hash, Hasher};
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::bounded::Names;
use kafkascope_base::text::display_text;
use kafkascope_protocol::dissect::{
    ClusterKey, Inference, Inferences, Lifetime, Topic, TopicId, TopicNames, topic_name, uuid_of, uuid_text,
};
use kafkascope_protocol::protocol::Meaning;
use kafkascope_query::filter::{literal, pattern_of};
use kafkascope_traffic::conversation::Message;

use super::item::Item;

/// A name: a topic, a group, a client id. Equal names have the same number, unless they are of different topics,
/// or of groups or transactional ids in different clusters. So any table that has them as keys keeps clusters apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Symbol(pub(crate) u32);

/// The client that sent a request: its client id or, without one, its address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Client {
    Id(Symbol),
    Address(IpAddr),
}

/// A client on one host. The replicas of a service often have the same client id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instance {
    pub id: Option<Symbol>,
    pub host: IpAddr,
}

/// Instances are in the keys of most tables, and the derived hash would take six steps.
impl Hash for Instance {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self.host {
            IpAddr::V4(host) => state.write_u32(host.to_bits()),
            IpAddr::V6(host) => state.write_u128(host.to_bits()),
        }
        state.write_u32(self.id.map_or(0, |id| id.0));
    }
}

impl Instance {
    pub fn client(self) -> Client {
        self.id.map_or(Client::Address(self.host), Client::Id)
    }
}

/// What an administrator can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Resource {
    Topic(Symbol),
    Group(Symbol),
    Transaction(Symbol),
}

impl Resource {
    pub fn name(self) -> Symbol {
        let (Self::Topic(name) | Self::Group(name) | Self::Transaction(name)) = self;
        name
    }

    pub fn topic(self) -> Option<Symbol> {
        if let Self::Topic(topic) = self { Some(topic) } else { None }
    }

    pub fn group(self) -> Option<Symbol> {
        if let Self::Group(group) = self { Some(group) } else { None }
    }

    pub fn transaction(self) -> Option<Symbol> {
        if let Self::Transaction(id) = self { Some(id) } else { None }
    }
}

/// A [`Resource`] that has no symbol yet.
#[derive(Debug, Clone)]
pub(crate) enum ResourceName {
    Topic(TopicName),
    Group(Box<[u8]>),
    Transaction(Box<[u8]>),
}

impl ResourceName {
    /// The resource of a setting or an ACL.
    pub(super) fn of(item: &Item<'_>, message: &Message<'_, '_>, cluster: ClusterKey) -> Option<Self> {
        match item.resource()? {
            (Meaning::Topic, name) => Some(Self::Topic(TopicName::named(message, cluster, name))),
            (Meaning::Group, name) => Some(Self::Group(name.into())),
            (Meaning::Transaction, name) => Some(Self::Transaction(name.into())),
            _ => None,
        }
    }
}

/// A topic that has no symbol yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TopicName {
    pub(super) name: Box<[u8]>,
    pub(super) tag: u32,
}

impl TopicName {
    pub(super) fn named(message: &Message<'_, '_>, cluster: ClusterKey, name: &[u8]) -> Self {
        Self { name: name.into(), tag: Tag::of_name(message, cluster, name).pack() }
    }

    /// A lagging broker lists a name with the id of a deleted topic, so a known id decides.
    pub(super) fn with_both(message: &Message<'_, '_>, cluster: ClusterKey, name: &[u8], id: TopicId) -> Self {
        match message.topics.known(id) {
            Some(topic) if topic.name.as_bytes() == name => {
                Self { name: name.into(), tag: Tag { cluster, generation: topic.generation }.pack() }
            }
            _ => Self::named(message, cluster, name),
        }
    }

    pub(super) fn with_id(message: &Message<'_, '_>, cluster: ClusterKey, id: TopicId) -> Self {
        let (name, generation) = match message.topics.topic(id) {
            Some(topic) => (topic.name.as_bytes().into(), topic.generation),
            None => (uuid_text(id).as_bytes().into(), UNNAMED),
        };
        Self { name, tag: Tag { cluster, generation }.pack() }
    }
}

/// What tells equal names apart.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Tag {
    pub cluster: ClusterKey,
    /// That of a topic, or [`UNNAMED`]; 0 for other names.
    pub generation: u32,
}

impl Tag {
    pub(super) fn of_name(message: &Message<'_, '_>, cluster: ClusterKey, topic: &[u8]) -> Self {
        Self { cluster, generation: message.topic_generation(cluster, topic) }
    }

    pub(super) fn pack(self) -> u32 {
        u32::from(self.cluster.0) << 24 | self.generation
    }

    pub(crate) fn unpack(tag: u32) -> Self {
        Self { cluster: ClusterKey((tag >> 24) as u8), generation: tag & UNNAMED }
    }
}

/// Escaped, with room for the name of a host.
pub(crate) fn shown(name: &[u8]) -> String {
    shortened(name, 253)
}

fn shortened(name: &[u8], limit: usize) -> String {
    let quoted = display_text(name.get(..4 * limit).unwrap_or(name));
    let text = quoted.get(1..quoted.len() - 1).unwrap_or_default();
    match text.char_indices().nth(limit) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text.to_owned(),
    }
}

/// All names that don't fit.
const OTHERS: Symbol = Symbol(u32::MAX);
/// The generation of a topic id without a name.
pub(super) const UNNAMED: u32 = (1 << 24) - 1;
/// Maximum memory for names, in bytes.
const MAX_SIZE: usize = 32 << 20;
/// Maximum length of names in messages to the user, in characters. Kafka Streams and Spark generate names of about 100.
const MAX_SHOWN: usize = 128;

/// All names that occurred so far.
#[derive(Debug, Default)]
pub struct Symbols {
    names: Names,
    topics: TopicNames,
    /// Topics that occurred by id before their name was known, as with pipes, live traffic and inferred names.
    late: HashMap<Symbol, Topic>,
    /// The symbols of those late topics whose names had no symbol yet, by name and tag. They go on standing for their topics,
    /// so that the models connect what came before a name with what comes after it.
    continued: HashMap<Arc<str>, Vec<(u32, Symbol)>>,
    /// Those with messages.
    clusters: Vec<ClusterKey>,
    /// The messages come with the inferences of the whole capture, by which the filter has selected them.
    pub(crate) has_given_inferences: bool,
    pub(crate) has_overflowed: bool,
}

impl Symbols {
    /// Adds names of a part, and returns their new numbers.
    pub(crate) fn add_all(&mut self, names: &Names, numbers: Range<usize>) -> impl Iterator<Item = Symbol> {
        numbers.map(move |number| self.add(names.get(number as u32).0, names.tag(number as u32)))
    }

    pub(crate) fn add_topic(&mut self, topic: &TopicName) -> Symbol {
        self.add(Some(&topic.name), topic.tag)
    }

    pub(crate) fn add_resource(&mut self, resource: &ResourceName, cluster: ClusterKey) -> Resource {
        let tag = Tag { cluster, generation: 0 }.pack();
        match resource {
            ResourceName::Topic(topic) => Resource::Topic(self.add_topic(topic)),
            ResourceName::Group(group) => Resource::Group(self.add(Some(group), tag)),
            ResourceName::Transaction(id) => Resource::Transaction(self.add(Some(id), tag)),
        }
    }

    /// Adds a name from another table.
    pub(crate) fn adopt(&mut self, other: &Self, symbol: Symbol) -> Symbol {
        match other.late.get(&symbol) {
            Some(topic) => self.add(Some(topic.name.as_bytes()), other.late_tag(symbol, topic)),
            None if symbol == OTHERS => OTHERS,
            None => self.add(other.names.get(symbol.0).0, other.names.tag(symbol.0)),
        }
    }

    /// The names of topics that are known so far.
    pub fn topics(&self) -> &TopicNames {
        &self.topics
    }

    fn add(&mut self, name: Option<&[u8]>, tag: u32) -> Symbol {
        if let Some(known) = self.find(name, tag) {
            return known;
        }
        if tag != 0 {
            self.add_cluster(Tag::unpack(tag).cluster);
        }
        if self.names.size() >= MAX_SIZE {
            self.has_overflowed = true;
            return OTHERS;
        }
        Symbol(self.names.add_tagged(name, tag))
    }

    fn find(&self, name: Option<&[u8]>, tag: u32) -> Option<Symbol> {
        self.names.find(name, tag).map(Symbol).or_else(|| {
            let namesakes = self.continued.get(str::from_utf8(name?).ok()?)?;
            namesakes.iter().find(|(own, _)| *own == tag).map(|(_, symbol)| *symbol)
        })
    }

    /// Gives names to the topic ids that occurred so far.
    pub(crate) fn learn(&mut self, topics: TopicNames) {
        for id in topics.changed_since(self.topics.version()) {
            if let Some(topic) = topics.known(id) {
                self.rename(id, &topic);
            }
        }
        self.has_given_inferences = topics.may_infer();
        let inferences = topics.inferences().or(self.topics.inferences()).cloned();
        self.topics = topics.with_inferences(inferences);
    }

    /// Hands further inferences to the owner of the names.
    pub(crate) fn infer(&mut self, new: &[Inference]) {
        if new.is_empty() {
            return;
        }
        let all = [&self.topics.inferred(), new].concat();
        self.topics = self.topics.clone().with_inferences(Some(Inferences::new(all)));
        for Inference { id, name, generation, .. } in new {
            self.rename(*id, &Topic { name: name.clone(), generation: *generation, is_inferred: true });
        }
    }

    /// The inference that two symbols are one topic.
    pub(crate) fn inference(&self, id: Symbol, name: Symbol) -> Option<Inference> {
        Some(Inference {
            id: self.topic_id(id)?,
            cluster: self.cluster(name),
            name: topic_name(self.bytes(name))?.into(),
            generation: self.generation(name)?,
        })
    }

    fn rename(&mut self, id: TopicId, topic: &Topic) {
        let tags = self.clusters.iter().map(|&cluster| Tag { cluster, generation: UNNAMED }.pack());
        let symbols: Vec<u32> = tags.filter_map(|tag| self.names.find(Some(uuid_text(id).as_bytes()), tag)).collect();
        for symbol in symbols.into_iter().map(Symbol) {
            // Better evidence has given the id another name or generation.
            if let Some(former) = self.late.insert(symbol, topic.clone())
                && let Some(namesakes) = self.continued.get_mut(&former.name)
            {
                namesakes.retain(|(_, other)| *other != symbol);
            }
            let tag = self.late_tag(symbol, topic);
            if self.find(Some(topic.name.as_bytes()), tag).is_none() {
                self.continued.entry(topic.name.clone()).or_default().push((tag, symbol));
            }
        }
    }

    /// The tag that messages give the name of a late topic.
    fn late_tag(&self, id: Symbol, topic: &Topic) -> u32 {
        Tag { generation: topic.generation, ..self.tag(id) }.pack()
    }

    /// For each topic id that got its name late: the symbol that the topic has since.
    pub(crate) fn successors(&self) -> HashMap<Symbol, Symbol> {
        let all = self.late.keys().map(|topic| (*topic, self.united(*topic)));
        all.filter(|(topic, successor)| topic != successor).collect()
    }

    pub(crate) fn has_late_topics(&self) -> bool {
        !self.late.is_empty()
    }

    /// The successor of a topic, or the topic itself.
    pub fn united(&self, topic: Symbol) -> Symbol {
        let Some(late) = self.late.get(&topic) else { return topic };
        self.find(Some(late.name.as_bytes()), self.late_tag(topic, late)).unwrap_or(topic)
    }

    fn tag(&self, symbol: Symbol) -> Tag {
        Tag::unpack(self.names.tag(symbol.0))
    }

    pub(crate) fn add_cluster(&mut self, cluster: ClusterKey) {
        if !self.clusters.contains(&cluster) {
            self.clusters.push(cluster);
        }
    }

    pub fn has_several_clusters(&self) -> bool {
        self.clusters.len() > 1
    }

    /// The cluster of a topic, a group or a transactional id.
    pub fn cluster(&self, symbol: Symbol) -> ClusterKey {
        self.tag(symbol).cluster
    }

    /// Escaped.
    pub fn cluster_id(&self, cluster: ClusterKey) -> Option<String> {
        self.topics.cluster_id(cluster).map(|id| shown(&id))
    }

    /// ` in cluster ID`, escaped. Empty unless the capture has several clusters.
    pub fn in_cluster(&self, cluster: impl Into<Option<ClusterKey>>) -> String {
        match cluster.into().filter(|_| self.has_several_clusters()).map(|it| self.cluster_id(it)) {
            Some(Some(id)) => format!(" in cluster {id}"),
            Some(None) => " in an unknown cluster".to_owned(),
            None => String::new(),
        }
    }

    pub fn bytes(&self, symbol: Symbol) -> &[u8] {
        match self.late.get(&symbol) {
            Some(topic) => topic.name.as_bytes(),
            None if symbol == OTHERS => b"(other)",
            None => self.names.get(symbol.0).0.unwrap_or_default(),
        }
    }

    /// Tells topics with the same name apart. `None` if only its id is known.
    pub fn generation(&self, topic: Symbol) -> Option<u32> {
        let generation = self.late.get(&topic).map_or_else(|| self.tag(topic).generation, |late| late.generation);
        (generation != UNNAMED).then_some(generation)
    }

    /// When a topic was created and deleted, as far as the messages so far show.
    pub fn lifetime(&self, topic: Symbol) -> Lifetime {
        match self.generation(topic) {
            Some(generation) => self.topics.lifetime(self.cluster(topic), self.bytes(topic), generation),
            None => self.topic_id(topic).map_or_default(|id| self.topics.lifetime_of_id(id)),
        }
    }

    /// The lifetime of the topic that had the name before this one.
    pub fn predecessor(&self, topic: Symbol) -> Option<Lifetime> {
        let (cluster, name) = (self.cluster(topic), self.bytes(topic));
        let generation = self.topics.predecessor(cluster, name, self.generation(topic)?)?;
        Some(self.topics.lifetime(cluster, name, generation))
    }

    /// Whether messages with the name of a topic may mean another one.
    pub(crate) fn is_ambiguous(&self, topic: Symbol) -> bool {
        let is_ambiguous = |generation| self.topics.is_ambiguous(self.cluster(topic), self.bytes(topic), generation);
        self.topics.turnovers() > 0 && self.generation(topic).is_some_and(is_ambiguous)
    }

    /// Whether a topic doesn't exist any more. A newer one may have its name.
    pub fn is_deleted(&self, topic: Symbol) -> bool {
        self.lifetime(topic).is_deleted()
    }

    /// A sentence without a period, for outputs that rest on inferred names.
    pub fn inference_note(&self) -> Option<String> {
        self.topics.inference_note()
    }

    /// The id that was inferred for a topic's name, as Kafka prints it.
    pub fn inferred_id(&self, topic: Symbol) -> Option<String> {
        self.topics.inferred_id(self.cluster(topic), self.bytes(topic), self.generation(topic)?).map(uuid_text)
    }

    /// The id of a topic, if the capture has shown it.
    pub fn topic_id(&self, topic: Symbol) -> Option<TopicId> {
        let name = self.names.get(topic.0).0?;
        match self.tag(topic) {
            Tag { generation: UNNAMED, .. } => uuid_of(name),
            Tag { cluster, generation } => self.topics.known_id_in(cluster, str::from_utf8(name).ok()?, generation),
        }
    }

    /// The name for display: escaped, and shortened if it is long. A checksum then keeps it apart from others.
    pub fn text(&self, symbol: Symbol) -> String {
        let name = self.bytes(symbol);
        let text = shortened(name, MAX_SHOWN);
        if text.chars().count() <= MAX_SHOWN && name.len() <= 4 * MAX_SHOWN {
            return text;
        }
        // FNV-1a, which is the same in every run.
        let sum = name.iter().fold(0x811c_9dc5_u32, |sum, byte| (sum ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
        format!("{text}#{sum:08x}")
    }

    /// The name for a sentence, in quotation marks.
    pub fn quoted(&self, symbol: Symbol) -> String {
        format!("\"{}\"", self.text(symbol))
    }

    /// The same for a client. An address needs no marks.
    pub fn quoted_client(&self, client: Client) -> String {
        if let Client::Id(id) = client { self.quoted(id) } else { self.client(client) }
    }

    /// The first of some partitions, escaped: `orders[0,1], payments[4] and 12 more`.
    pub fn places(&self, mut places: Vec<super::Place>) -> String {
        const SHOWN: usize = 8;
        places.sort_by_key(|(topic, number)| (self.bytes(*topic), *topic, *number));
        places.dedup();
        let more = places.split_off(places.len().min(SHOWN)).len();
        let topics = places.chunk_by(|one, other| one.0 == other.0).filter_map(|places| {
            let numbers: Vec<String> = places.iter().map(|(_, number)| number.to_string()).collect();
            Some(format!("{}[{}]", self.text(places.first()?.0), numbers.join(",")))
        });
        let list = topics.collect::<Vec<_>>().join(", ");
        if more == 0 { list } else { format!("{list} and {more} more") }
    }

    pub fn client(&self, client: Client) -> String {
        match client {
            Client::Id(id) => self.text(id),
            Client::Address(address) => address.to_string(),
        }
    }

    /// Adds a condition to a filter: `topic=orders`.
    pub fn condition(&self, filter: &mut String, field: &str, name: Symbol) {
        // Writing to a string can't fail.
        let _ = write!(filter, "{field}={} ", literal(&pattern_of(self.bytes(name))));
    }

    /// Adds a condition for a client to a filter.
    pub(crate) fn client_condition(&self, filter: &mut String, client: Client) {
        match client {
            Client::Id(id) => self.condition(filter, "client_id", id),
            Client::Address(address) => drop(write!(filter, "client={address} ")),
        }
    }
}
