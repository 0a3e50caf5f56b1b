//! Maps ids to topics, and names to topics over time.

use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;

use super::brokers::Brokers;
use super::clusters::{ClusterKey, Clusters};
use super::{Contradiction, Evidence, MAX_TOPICS, NO_TOPIC, Report, Topic, TopicId};

/// A name in a cluster.
type Scoped<'n> = (ClusterKey, &'n str);

/// Each change makes a version. Earlier versions can still be read.
#[derive(Debug, Clone, Default)]
pub(super) struct Table {
    ids: HashMap<TopicId, Entry>,
    names: HashMap<ClusterKey, HashMap<Arc<str>, Name>>,
    pub(super) clusters: Clusters,
    pub(super) brokers: Brokers,
    /// Ids that got their names at a server whose cluster isn't proven, by server and all together.
    loose: HashMap<SocketAddr, Vec<TopicId>>,
    all_loose: HashSet<TopicId>,
    /// The id that each version has changed, or [`NO_TOPIC`].
    changes: Vec<TopicId>,
    /// Ids that were used and have no name.
    unnamed: HashSet<TopicId>,
    pub(super) has_generations: bool,
    /// An id has taken the place of another one. [`Table::id`] can't find that for earlier versions.
    pub(super) has_replaced_ids: bool,
}

#[derive(Debug, Clone)]
#[allow(clippy::struct_excessive_bools, reason = "independent properties")]
struct Entry {
    since: u64,
    topic: Topic,
    cluster: ClusterKey,
    /// Supplied by the user and not confirmed by the capture.
    is_given: bool,
    /// Not stated by any message or record.
    is_inferred: bool,
    /// The topic existed during the capture.
    is_used: bool,
    /// Messages with the name mean this topic, or did so for certain.
    was_current: bool,
    /// A broker of `cluster` has named it. Otherwise, the cluster is a guess.
    is_at_home: bool,
    /// What earlier versions see.
    before: Option<Box<Entry>>,
}

/// The topics with one name.
#[derive(Debug, Clone)]
struct Name {
    /// By generation.
    ids: Vec<Option<TopicId>>,
    /// The name refers to generation 0 until the first successor.
    successors: Vec<Successor>,
    /// The latest topic with this name was deleted.
    is_deleted: bool,
}

#[derive(Debug, Clone, Copy)]
struct Successor {
    since: u64,
    from: Time,
    generation: u32,
}

/// Hostile captures can't grow the table beyond this by deleting and creating topics.
const MAX_CHANGES: usize = 2 * MAX_TOPICS;

impl Table {
    pub(super) fn version(&self) -> u64 {
        self.changes.len() as u64
    }

    pub(super) fn changes(&self, after: u64, until: u64) -> &[TopicId] {
        self.changes.get(after as usize..until as usize).unwrap_or_default()
    }

    /// Makes a version in which no id has changed.
    pub(super) fn next_version(&mut self) -> u64 {
        self.changes.push(NO_TOPIC);
        self.version()
    }

    fn entry(&self, id: TopicId, version: u64) -> Option<&Entry> {
        std::iter::successors(self.ids.get(&id), |entry| entry.before.as_deref()).find(|entry| entry.since <= version)
    }

    fn name(&self, (cluster, name): Scoped<'_>) -> Option<&Name> {
        self.names.get(&cluster)?.get(name)
    }

    pub(super) fn topic(&self, id: TopicId, version: u64) -> Option<&Topic> {
        self.entry(id, version).map(|entry| &entry.topic)
    }

    pub(super) fn home(&self, id: TopicId, version: u64) -> Option<ClusterKey> {
        self.entry(id, version).filter(|entry| entry.is_at_home).map(|entry| entry.cluster)
    }

    pub(super) fn generation(&self, name: Scoped<'_>, time: Time, version: u64) -> u32 {
        let successors = self.name(name).map_or(&[][..], |name| &name.successors);
        let count = successors.partition_point(|next| next.since <= version && next.from <= time);
        count.checked_sub(1).and_then(|last| successors.get(last)).map_or(0, |next| next.generation)
    }

    pub(super) fn id(&self, name: Scoped<'_>, generation: u32, version: u64) -> Option<TopicId> {
        let id = self.name(name)?.id(generation)?;
        self.entry(id, version)
            .is_some_and(|entry| entry.has(name) && entry.topic.generation == generation)
            .then_some(id)
    }

    pub(super) fn is_used(&self, id: TopicId) -> bool {
        self.ids.get(&id).map_or_else(|| self.unnamed.contains(&id), |entry| entry.is_used)
    }

    pub(super) fn note_use(&mut self, id: TopicId) {
        match self.ids.get_mut(&id) {
            Some(entry) => entry.is_used = true,
            None if self.unnamed.len() < MAX_TOPICS => {
                self.unnamed.insert(id);
            }
            None => {}
        }
    }

    pub(super) fn lacks_names(&self) -> bool {
        !self.unnamed.is_empty()
    }

    pub(super) fn learn(&mut self, id: TopicId, scoped: Scoped<'_>, evidence: Evidence, report: &mut Report) {
        let ((cluster, name), is_at_home) = (scoped, matches!(evidence, Evidence::Current(_)));
        let is_inferred = matches!(evidence, Evidence::Inferred(_));
        let is_current = is_inferred || is_at_home;
        if is_inferred && self.stated_id(scoped).is_some_and(|stated| stated != id) {
            return;
        }
        match self.ids.get_mut(&id) {
            Some(entry) if evidence == Evidence::Given => {
                if !entry.is_given && *entry.topic.name != *name {
                    report.contradict((id, &name.into()), (id, &entry.topic.name));
                }
                return;
            }
            Some(entry) if *entry.topic.name == *name => {
                entry.is_given = false;
                entry.is_inferred &= is_inferred;
                // Brokers that lag behind may still name a topic that has a successor.
                let has_moved = is_at_home && !entry.is_at_home && entry.cluster != cluster;
                if !is_current || entry.was_current && !has_moved {
                    return;
                }
            }
            Some(entry) if entry.is_given => report.contradict((id, &entry.topic.name), (id, name)),
            Some(entry) if !entry.is_inferred || is_inferred => return,
            _ => {}
        }
        if self.changes.len() >= MAX_CHANGES || self.ids.len() >= MAX_TOPICS && !self.ids.contains_key(&id) {
            report.is_full = true;
            return;
        }
        let was_unnamed = self.unnamed.remove(&id);
        if report.unnamed.remove(&id) {
            report.named_late.insert(id);
        }
        let (name, generation) = self.place(id, scoped, evidence, report);
        let is_used = is_current || was_unnamed || self.ids.get(&id).is_some_and(|entry| entry.is_used);
        let (topic, is_given) = (Topic { name, generation }, evidence == Evidence::Given);
        self.set(
            id,
            Entry {
                since: 0,
                topic,
                cluster,
                is_at_home,
                is_given,
                is_inferred,
                is_used,
                was_current: is_current,
                before: None,
            },
        );
    }

    /// The id that a broker has given for a name, unless the topic was deleted since.
    fn stated_id(&self, name: Scoped<'_>) -> Option<TopicId> {
        let topics = self.name(name).filter(|topics| !topics.is_deleted)?;
        let is_stated = |entry: &Entry| entry.was_current && !entry.is_inferred && entry.has(name);
        topics.id(topics.current()).filter(|id| self.ids.get(id).is_some_and(is_stated))
    }

    /// Chooses the generation of an id, and makes the name mean it if the evidence is current.
    fn place(&mut self, id: TopicId, scoped: Scoped<'_>, evidence: Evidence, report: &mut Report) -> (Arc<str>, u32) {
        let (name, mut topics) = self.take(scoped);
        let current = topics.current();
        // An id that was given for this name may have turned out to be that of another.
        let holder = topics.id(current).filter(|holder| *holder != id);
        let holder = holder.and_then(|holder| Some((holder, self.ids.get(&holder).filter(|it| it.has(scoped))?)));
        let own = self.ids.get(&id).filter(|entry| entry.has(scoped)).map(|entry| entry.topic.generation);
        let generation = match (holder, evidence) {
            (_, Evidence::Current(time) | Evidence::Inferred(time)) if topics.is_deleted && own != Some(current) => {
                self.succeed(&mut topics, own, time)
            }
            (None, _) => current,
            // The other topic may be that of another cluster, which its server has yet to show.
            (Some((holder, entry)), Evidence::Current(_)) if entry.is_inferred && self.all_loose.contains(&holder) => {
                self.set(
                    holder,
                    Entry { topic: entry.topic.clone(), cluster: ClusterKey::UNKNOWN, before: None, ..*entry },
                );
                current
            }
            // Nothing shows that the other topic still existed during the capture.
            (Some((holder, entry)), Evidence::Stored | Evidence::Inferred(_) | Evidence::Current(_))
                if !entry.is_used && (!entry.is_given || evidence != Evidence::Stored) =>
            {
                if entry.is_given {
                    report.contradict((holder, &name), (id, &name));
                }
                let topic = Topic { name: name.clone(), generation: topics.add(Some(holder)) };
                self.set(holder, Entry { topic, before: None, ..*entry });
                current
            }
            (Some(_), Evidence::Current(time) | Evidence::Inferred(time)) => self.succeed(&mut topics, own, time),
            (Some(_), Evidence::Given | Evidence::Stored) => topics.add(None),
        };
        if let Some(slot) = topics.ids.get_mut(generation as usize) {
            self.has_replaced_ids |= slot.replace(id).is_some_and(|other| other != id);
        }
        self.names.entry(scoped.0).or_default().insert(name.clone(), topics);
        (name, generation)
    }

    /// Makes a name mean another generation, or a new one, from the next version on.
    fn succeed(&mut self, topics: &mut Name, generation: Option<u32>, time: Time) -> u32 {
        let generation = generation.unwrap_or_else(|| topics.add(None));
        let from = topics.successors.last().map_or(time, |last| last.from.max(time));
        topics.successors.push(Successor { since: self.version() + 1, from, generation });
        topics.is_deleted = false;
        self.has_generations = true;
        generation
    }

    fn set(&mut self, id: TopicId, entry: Entry) {
        self.changes.push(id);
        let before = self.ids.remove(&id).map(Box::new);
        self.ids.insert(id, Entry { since: self.version(), before, ..entry });
    }

    /// Notes that the ids which have changed since a version got their names at a server without a proven cluster.
    pub(super) fn loosen(&mut self, server: SocketAddr, version: u64) {
        let ids =
            self.changes.iter().skip(version as usize).filter(|id| self.ids.get(*id).is_some_and(|it| !it.is_at_home));
        for id in ids.filter(|id| self.all_loose.insert(**id)) {
            self.loose.entry(server).or_default().push(*id);
        }
    }

    /// Moves such topics to the cluster of their server. They keep their generations, which messages have been given.
    pub(super) fn rehome(&mut self, server: SocketAddr, cluster: ClusterKey) {
        for id in self.loose.remove(&server).unwrap_or_default() {
            self.all_loose.remove(&id);
            let Some(entry) = self.ids.get(&id).filter(|it| !it.is_at_home && it.cluster != cluster) else { continue };
            let topics =
                self.names.entry(cluster).or_default().entry(entry.topic.name.clone()).or_insert_with(Name::new);
            if let Some(slot @ None) = topics.ids.get_mut(entry.topic.generation as usize) {
                *slot = Some(id);
            }
            self.set(id, Entry { topic: entry.topic.clone(), cluster, before: None, ..*entry });
        }
    }

    fn take(&mut self, (cluster, name): Scoped<'_>) -> (Arc<str>, Name) {
        self.names.entry(cluster).or_default().remove_entry(name).unwrap_or_else(|| (name.into(), Name::new()))
    }

    pub(super) fn deleted(&mut self, scoped @ (cluster, name): Scoped<'_>) {
        if self.names.values().map(HashMap::len).sum::<usize>() < MAX_TOPICS || self.name(scoped).is_some() {
            self.names.entry(cluster).or_default().entry(name.into()).or_insert_with(Name::new).is_deleted = true;
        }
    }

    pub(super) fn created(&mut self, scoped: Scoped<'_>, time: Time) {
        if self.changes.len() < MAX_CHANGES && self.name(scoped).is_some_and(|topics| topics.is_deleted) {
            let (name, mut topics) = self.take(scoped);
            self.succeed(&mut topics, None, time);
            self.next_version();
            self.names.entry(scoped.0).or_default().insert(name, topics);
        }
    }
}

impl Entry {
    fn has(&self, (cluster, name): Scoped<'_>) -> bool {
        self.cluster == cluster && *self.topic.name == *name
    }
}

impl Name {
    fn new() -> Self {
        Self { ids: vec![None], successors: Vec::new(), is_deleted: false }
    }

    fn current(&self) -> u32 {
        self.successors.last().map_or(0, |last| last.generation)
    }

    fn id(&self, generation: u32) -> Option<TopicId> {
        self.ids.get(generation as usize).copied().flatten()
    }

    fn add(&mut self, id: Option<TopicId>) -> u32 {
        self.ids.push(id);
        self.ids.len() as u32 - 1
    }
}

impl Report {
    fn contradict(&mut self, (given_id, given_name): (TopicId, &Arc<str>), (found_id, found_name): (TopicId, &str)) {
        // A capture is read several times.
        if self.contradicted.insert(given_id) {
            let given = (given_id, given_name.clone());
            let found = (found_id, found_name.into());
            self.contradictions.push(Contradiction { given, found });
        }
    }
}
