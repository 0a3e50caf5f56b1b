//! The identity of topics, which messages give by name, by id (KIP-516) or both.
//!
//! [`TopicNames`] alone answers which topic a name or an id means, and whether that topic still exists. Readers of messages,
//! the user and the models only give it evidence.

mod brokers;
mod clusters;
mod fetch_groups;
mod history;
mod inferred;
mod lifetime;
mod namesakes;
mod sources;
mod table;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use foldhash::HashSet;
use kafkascope_base::time::Time;

pub use self::brokers::BrokerIdentity;
pub use self::clusters::ClusterKey;
pub use self::fetch_groups::{ConnectionGroups, FetchGroups, GroupId, GroupsByConnection};
pub use self::history::NameHistory;
pub use self::inferred::{Inference, Inferences};
pub use self::lifetime::Lifetime;
pub use self::sources::LateNames;
use self::table::Table;
use super::inflate::room;

/// Topic names by topic id, as learned from messages.
///
/// Clones share one table, but each sees only the names that were known when it was made: a message decoded later, on
/// another thread, shows the same names as one decoded in capture order. For other ids, it [looks ahead](LookAhead), and
/// then tries its [`Inferences`].
#[derive(Debug, Clone, Default)]
pub struct TopicNames {
    shared: Arc<Shared>,
    /// Number of changes so far.
    version: u64,
    /// Some name has had several topics.
    has_generations: bool,
    /// See [`TopicNames::has_deletions`].
    has_deletions: bool,
    /// Some given id hasn't been [seen](TopicNames::see) in a message.
    has_unseen_ids: bool,
    /// The cluster in which names are learned and looked up.
    cluster: ClusterKey,
    /// How many of the [`LateNames`] it has learned.
    late_names_taken: usize,
    inferences: Option<Inferences>,
    fetch_groups: Option<FetchGroups>,
}

#[derive(Debug, Default)]
struct Shared {
    /// Forks share it until they change it, because most never do, and a large cluster's takes tens of megabytes.
    table: RwLock<Arc<Table>>,
    lists: RwLock<Vec<List>>,
    ahead: Option<SharedLookAhead>,
    /// See [`TopicNames::leaving_brokers_to`].
    brokers_ahead: Option<SharedLookAhead>,
    /// Also shared with forks.
    report: Arc<Mutex<Report>>,
    /// Also shared with forks.
    late: LateNames,
}

impl Shared {
    fn fork(&self) -> Self {
        Self {
            table: RwLock::new(Arc::clone(&read(&self.table))),
            lists: RwLock::default(),
            ahead: self.ahead.clone(),
            brokers_ahead: self.brokers_ahead.clone(),
            report: Arc::clone(&self.report),
            late: self.late.clone(),
        }
    }
}

type SharedLookAhead = Arc<Mutex<dyn LookAhead>>;

/// A topic whose name is known.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Topic {
    /// Letters, digits, `.`, `_` and `-` only.
    pub name: Arc<str>,
    /// Tells topics with the same name apart: those of a cluster that were deleted and created again.
    pub generation: u32,
    /// The name is a guess, which every output has to mark. See [`Inferences`].
    pub is_inferred: bool,
}

/// The source of a mapping from topic id to name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    /// Supplied by the user. The capture takes precedence.
    Given,
    /// Like `Given`, but from the comments of the capture, or from its later messages. The user can't overrule it.
    Saved,
    /// Read from a record or a request. The topic may have been deleted since.
    Stored,
    /// The topic's records have proved it at this time, as by a batch that was seen under both. That could be an exact copy,
    /// so metadata takes precedence.
    Records(Time),
    /// The broker at this address has listed the topic at this time. It may lag behind the controller.
    Broker(Time, SocketAddr),
    /// A controller has said so at this time, as in the answer to `CreateTopics`.
    Controller(Time),
}

impl Evidence {
    /// Whether a node of the cluster says that the topic has the id now.
    fn is_current(self) -> bool {
        matches!(self, Self::Broker(..) | Self::Controller(_))
    }

    fn time(self) -> Option<Time> {
        match self {
            Self::Given | Self::Saved | Self::Stored => None,
            Self::Records(time) | Self::Broker(time, _) | Self::Controller(time) => Some(time),
        }
    }
}

/// Reads a capture before the messages that are being decoded, to find names that it reveals late.
pub trait LookAhead: std::fmt::Debug + Send {
    /// Reads on until `is_found` accepts the names so far, or nothing is left. Returns these names.
    fn read_until(&mut self, is_found: &dyn Fn(&TopicNames) -> bool) -> TopicNames;

    /// The names and when they were learned, once the whole capture has been read.
    fn history(&self) -> Option<NameHistory> {
        None
    }

    /// The number of bytes after which it has stopped, if the capture is longer than it may read.
    fn stopped_after(&self) -> Option<u64> {
        None
    }
}

/// A given name and id that the capture doesn't agree with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Contradiction {
    /// What was given.
    pub given: (TopicId, Arc<str>),
    /// What the capture has: another name for the id, or another id for the name.
    pub found: (TopicId, Arc<str>),
}

impl Contradiction {
    /// Whether the capture has another name for the id. Otherwise it has another id for the name.
    pub fn has_same_id(&self) -> bool {
        let Self { given: (given_id, _), found: (found_id, _) } = self;
        given_id == found_id
    }
}

/// Problems to report to the user.
#[derive(Debug, Default)]
struct Report {
    /// Ids whose lookup failed.
    unnamed: HashSet<TopicId>,
    /// What the decoder took for ids after the mistake in a malformed message.
    misread: HashSet<TopicId>,
    /// Ids whose lookup failed, and which a later message has named.
    named_late: HashSet<TopicId>,
    contradictions: Vec<Contradiction>,
    contradicted: HashSet<TopicId>,
    /// Contradicted ids that the capture has used later.
    vindicated: HashSet<TopicId>,
    is_full: bool,
    /// See [`TopicNames::broker_to_ask`].
    first_broker: Option<SocketAddr>,
    brokers_of_ids: Vec<(TopicId, SocketAddr)>,
    cluster_ids: Vec<Arc<[u8]>>,
    has_lacked_cluster_id: bool,
    has_asked_for_broker: bool,
}

/// The topics of a fetch session.
pub type TopicList = Arc<[Arc<str>]>;

#[derive(Debug)]
struct List {
    /// Empty if the session has names.
    ids: Box<[TopicId]>,
    /// The names as they were looked up last.
    names: Option<TopicList>,
    /// The version and the inferences of that lookup.
    version: u64,
    inferences: Option<Inferences>,
}

/// The id of a topic (KIP-516).
pub type TopicId = [u8; 16];

/// Maximum number of ids. Further ones are ignored.
pub const MAX_TOPICS: usize = 1 << 17;
/// The longest topic name that Kafka allows, in bytes.
const MAX_NAME: usize = 249;
/// Null id, as in requests that use names.
const NO_TOPIC: TopicId = [0; 16];
/// The id of the topic `__cluster_metadata`, the same in every cluster (KIP-595).
pub(super) const CLUSTER_METADATA: TopicId = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1];

impl TopicNames {
    /// The name of a topic: letters, digits, `.`, `_` and `-` only.
    pub fn name(&self, id: [u8; 16]) -> Option<Arc<str>> {
        self.topic(id).map(|topic| topic.name)
    }

    /// The topic of an id.
    pub fn topic(&self, id: TopicId) -> Option<Topic> {
        self.known(id).or_else(|| self.find_unknown(id))
    }

    /// Like [`TopicNames::topic`], without looking ahead or inferring.
    pub fn known(&self, id: TopicId) -> Option<Topic> {
        if id == CLUSTER_METADATA {
            return Some(Topic { name: "__cluster_metadata".into(), generation: 0, is_inferred: false });
        }
        if self.version == 0 { None } else { self.table().topic(id, self.version).cloned() }
    }

    #[cold]
    fn find_unknown(&self, id: TopicId) -> Option<Topic> {
        if id == NO_TOPIC {
            return None;
        }
        let found = self.read_ahead(&|names| names.known(id).is_some()).and_then(|names| names.known(id));
        if found.is_none() {
            let table = self.table();
            let mut report = self.report();
            // A later message may have named it already.
            if table.topic(id, u64::MAX).is_some() {
                report.named_late.insert(id);
            } else if report.unnamed.len() < MAX_TOPICS {
                report.unnamed.insert(id);
            }
        }
        found.or_else(|| self.inferences.as_ref()?.topic(id))
    }

    fn read_ahead(&self, is_found: &dyn Fn(&Self) -> bool) -> Option<Self> {
        Some(read_until(self.shared.ahead.as_ref()?, is_found))
    }

    /// Chooses the cluster for the methods that don't take one. It is [`ClusterKey::FIRST`] otherwise.
    #[inline]
    pub fn select_cluster(&mut self, cluster: ClusterKey) {
        self.cluster = cluster;
    }

    /// Whether any name may mean another [generation](Topic::generation) than 0.
    #[inline]
    pub fn has_generations(&self) -> bool {
        self.has_generations
    }

    /// Which [topic](Topic::generation) a name means at a time.
    #[inline]
    pub fn generation(&self, name: &[u8], time: Time) -> u32 {
        self.generation_in(self.cluster, name, time, None)
    }

    /// Like [`TopicNames::generation`], in any cluster. While its brokers disagree, a message means the topic of its `broker`.
    #[inline]
    pub fn generation_in(&self, cluster: ClusterKey, name: &[u8], time: Time, broker: Option<SocketAddr>) -> u32 {
        if !self.has_generations {
            return 0;
        }
        let Ok(name) = str::from_utf8(name) else { return 0 };
        self.table().generation((cluster, name), time, broker, self.version)
    }

    /// The id of a topic, without looking ahead.
    pub fn known_id(&self, name: &str, generation: u32) -> Option<TopicId> {
        self.known_id_in(self.cluster, name, generation)
    }

    /// Like [`TopicNames::known_id`], in any cluster.
    pub fn known_id_in(&self, cluster: ClusterKey, name: &str, generation: u32) -> Option<TopicId> {
        self.table().id((cluster, name), generation, self.version)
    }

    /// The cluster in which a broker has named a topic id, without looking ahead.
    pub fn cluster_of_topic(&self, id: TopicId) -> Option<ClusterKey> {
        self.table().home(id, self.version)
    }

    /// Whether an id is that of one of the topics with a name.
    pub fn is_id_of_generation(&self, id: TopicId, cluster: ClusterKey, name: &[u8], generation: u32) -> bool {
        let Some(topic) = self.topic(id).filter(|topic| topic.name.as_bytes() == name) else { return false };
        if id == CLUSTER_METADATA {
            return true;
        }
        if topic.is_inferred {
            return self.inferred_id(cluster, name, generation) == Some(id);
        }
        // Until a broker names it, a later message may show that the id is in use, or in another cluster.
        let is_settled = |names: &Self| names.cluster_of_topic(id).is_some();
        let ahead = if is_settled(self) { None } else { self.read_ahead(&is_settled) };
        let latest = ahead.as_ref().filter(|ahead| ahead.version >= self.version).unwrap_or(self);
        latest.place_of(id) == Some((cluster, generation))
    }

    /// The cluster and the generation of an id, without looking ahead. `None` for a given id that no message has had.
    pub fn place_of(&self, id: TopicId) -> Option<(ClusterKey, u32)> {
        self.table().place_of(id, self.version)
    }

    /// The ids whose topics have become known or have changed since an earlier version.
    pub fn changed_since(&self, version: u64) -> Vec<TopicId> {
        self.table().changes(version, self.version).to_vec()
    }

    /// Stores a list of topics and returns its number. All clones can look it up.
    pub fn add_list(&self, list: TopicList) -> Option<u16> {
        self.push_list(List { ids: Box::default(), names: Some(list), version: 0, inferences: None })
    }

    /// Like [`TopicNames::add_list`], for topics whose names may be found later.
    pub fn add_ids(&self, ids: &[TopicId]) -> Option<u16> {
        self.push_list(List { ids: ids.into(), names: None, version: 0, inferences: None })
    }

    fn push_list(&self, list: List) -> Option<u16> {
        let mut lists = write(&self.shared.lists);
        let number = u16::try_from(lists.len()).ok()?;
        lists.push(list);
        Some(number)
    }

    /// Looks up a list by its number. Topics without a name have the text of their id, and come last.
    pub fn list(&self, number: u16) -> Option<TopicList> {
        let ids = match read(&self.shared.lists).get(usize::from(number))? {
            List { ids, names: Some(names), version, inferences }
                if ids.is_empty() || *version == self.version && *inferences == self.inferences =>
            {
                return Some(names.clone());
            }
            List { ids, .. } => ids.clone(),
        };
        let text = |id: &TopicId| self.name(*id).map_or_else(|| (true, uuid_text(*id).into()), |name| (false, name));
        let mut names: Vec<(bool, Arc<str>)> = ids.iter().map(text).collect();
        names.sort_unstable();
        let names: TopicList = names.into_iter().map(|(_, name)| name).collect();
        let list = List { ids, names: Some(names.clone()), version: self.version, inferences: self.inferences.clone() };
        *write(&self.shared.lists).get_mut(usize::from(number))? = list;
        Some(names)
    }

    /// The ids of a list. There are none if its session has names.
    pub fn ids_of_list(&self, number: u16) -> Box<[TopicId]> {
        read(&self.shared.lists).get(usize::from(number)).map_or_default(|list| list.ids.clone())
    }

    /// Number of changes; two clones with the same number see the same names.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Adds a name if Kafka would allow it. Topic ids are never reused, so the first name of an id stays.
    pub fn insert(&mut self, id: TopicId, name: &[u8]) {
        self.learn(id, name, Evidence::Stored);
    }

    /// Like [`TopicNames::insert`]. The evidence decides which topic later messages mean by the name.
    pub fn learn(&mut self, id: TopicId, name: &[u8], evidence: Evidence) {
        if id == NO_TOPIC || id == CLUSTER_METADATA {
            return;
        }
        let Some(name) = topic_name(name) else { return };
        let name = (self.cluster, name);
        self.change(|table, report| table.learn(id, name, evidence, report));
    }

    /// Whether a reader has to [report](TopicNames::see) the ids of each message.
    #[inline]
    pub fn has_unseen_ids(&self) -> bool {
        self.has_unseen_ids
    }

    /// Notes that a message has an id. A given id only counts as a topic of the capture from then on, so that the names of
    /// other clusters or of other times change no result.
    #[inline]
    pub fn see(&mut self, id: TopicId, time: Time) {
        if self.table().is_unseen(id) {
            let cluster = self.cluster;
            self.change(|table, report| table.see(id, cluster, Some(time), report));
        }
    }

    fn change(&mut self, change: impl FnOnce(&mut Table, &mut Report)) {
        let mut table = write(&self.shared.table);
        change(Arc::make_mut(&mut table), &mut self.shared.report.lock().unwrap_or_else(PoisonError::into_inner));
        self.version = table.version();
        self.has_generations = table.has_generations;
        self.has_deletions = table.has_deletions;
        self.has_unseen_ids = table.unseen_ids > 0;
    }

    /// Notes that records of a topic are written or asked for, so its id isn't one of a deleted topic.
    pub fn note_use(&self, id: TopicId, broker: SocketAddr) {
        if id != NO_TOPIC && id != CLUSTER_METADATA && !self.table().is_used(id) {
            Arc::make_mut(&mut write(&self.shared.table)).note_use(id);
            self.note_broker_of(id, broker);
        }
    }

    /// Whether a name means a topic whose id is known, and is in the capture.
    pub fn is_in_use(&self, name: &str) -> bool {
        let (table, name) = (self.table(), (self.cluster, name));
        let generation = table.generation(name, Time::from_nanoseconds(i64::MAX), None, self.version);
        table.id(name, generation, self.version).is_some_and(|id| table.is_used(id))
    }

    /// Whether some [used](TopicNames::note_use) id has no name yet.
    pub fn lacks_names(&self) -> bool {
        self.table().lacks_names()
    }

    /// A table of its own with the same names, for reading a capture from its start. Reports stay shared.
    #[must_use]
    pub fn fork(&self) -> Self {
        Self { shared: Arc::new(self.shared.fork()), ..self.clone() }
    }

    /// A [fork](TopicNames::fork) that looks ahead for unknown ids.
    #[must_use]
    pub fn looking_ahead(&self, ahead: impl LookAhead + 'static) -> Self {
        self.fork_with(Some(Arc::new(Mutex::new(ahead))), self.shared.brokers_ahead.clone())
    }

    fn fork_with(&self, ahead: Option<SharedLookAhead>, brokers_ahead: Option<SharedLookAhead>) -> Self {
        Self { shared: Arc::new(Shared { ahead, brokers_ahead, ..self.shared.fork() }), ..self.clone() }
    }

    /// Whether an id was looked up as that of a topic, and had no name then.
    pub fn had_no_name(&self, id: TopicId) -> bool {
        let report = self.report();
        report.unnamed.contains(&id) || report.named_late.contains(&id)
    }

    /// Number of ids that were looked up and still have no name, without those that were misread in malformed messages.
    pub fn unnamed(&self) -> usize {
        let report = self.report();
        report.unnamed.iter().filter(|id| !report.misread.contains(*id) && !self.has_inference(**id)).count()
    }

    /// Notes that an id is no topic's, because it consists of other fields of a malformed message.
    pub(crate) fn note_misread(&self, id: TopicId) {
        let mut report = self.report();
        if report.misread.len() < MAX_TOPICS {
            report.misread.insert(id);
        }
    }

    /// Number of ids that were looked up in vain before they got their names.
    pub fn named_late(&self) -> usize {
        self.report().named_late.len()
    }

    /// See [`LookAhead::stopped_after`].
    pub fn look_ahead_stopped_after(&self) -> Option<u64> {
        self.shared.ahead.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner).stopped_after()
    }

    /// Whether names were ignored because of [`MAX_TOPICS`].
    pub fn is_full(&self) -> bool {
        self.report().is_full
    }

    /// Where captures have overruled given names, once for each id.
    pub fn contradictions(&self) -> Vec<Contradiction> {
        let report = self.report();
        let stands = |it: &&Contradiction| it.has_same_id() || !report.vindicated.contains(&it.given.0);
        report.contradictions.iter().filter(stands).cloned().collect()
    }

    fn table(&self) -> RwLockReadGuard<'_, Arc<Table>> {
        read(&self.shared.table)
    }

    fn report(&self) -> MutexGuard<'_, Report> {
        self.shared.report.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn read_until(ahead: &SharedLookAhead, is_found: &dyn Fn(&TopicNames) -> bool) -> TopicNames {
    let mut ahead = ahead.lock().unwrap_or_else(PoisonError::into_inner);
    room::without_waiting(|| ahead.read_until(is_found))
}

fn read<T>(lock: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    lock.read().unwrap_or_else(PoisonError::into_inner)
}

fn write<T>(lock: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    lock.write().unwrap_or_else(PoisonError::into_inner)
}

/// Whether no name or id of a topic can have a character.
#[inline]
pub fn ends_topic(letter: char) -> bool {
    !letter.is_ascii_alphanumeric() && !matches!(letter, '.' | '_' | '-')
}

/// Whether a text such as `orders[0]: 1 record` has a topic's name as a whole word.
pub fn has_topic(text: &str, name: &str) -> bool {
    text.split(ends_topic).any(|word| word == name)
}

/// Returns the name if Kafka allows it.
pub fn topic_name(bytes: &[u8]) -> Option<&str> {
    let fits = (1..=MAX_NAME).contains(&bytes.len()) && !bytes.iter().copied().map(char::from).any(ends_topic);
    if fits { str::from_utf8(bytes).ok() } else { None }
}

/// Formats a UUID like Kafka: 22 characters of base64url.
pub fn uuid_text(bytes: [u8; 16]) -> String {
    let mut text = String::new();
    write_uuid(&mut text, bytes);
    text
}

/// Appends what [`uuid_text`] returns.
pub fn write_uuid(out: &mut String, bytes: [u8; 16]) {
    let mut text = [0; 22];
    // The buffer has exactly the size of the text.
    let _ = URL_SAFE_NO_PAD.encode_slice(bytes, &mut text);
    out.push_str(str::from_utf8(&text).unwrap_or_default());
}

/// The opposite of [`uuid_text`].
pub fn uuid_of(text: &[u8]) -> Option<[u8; 16]> {
    URL_SAFE_NO_PAD.decode(text.as_array::<22>()?).ok()?.try_into().ok()
}
