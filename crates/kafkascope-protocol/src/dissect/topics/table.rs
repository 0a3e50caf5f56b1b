//! Maps ids to topics, and names to topics over time.

use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;

use super::{Contradiction, Evidence, MAX_TOPICS, NO_TOPIC, Report, Topic, TopicId};

/// Each change makes a version. Earlier versions can still be read.
#[derive(Debug, Clone, Default)]
pub(super) struct Table {
    ids: HashMap<TopicId, Entry>,
    names: HashMap<Arc<str>, Name>,
    /// The id that each version has changed, or [`NO_TOPIC`].
    changes: Vec<TopicId>,
    /// Ids that were used and have no name.
    unnamed: HashSet<TopicId>,
    pub(super) has_generations: bool,
}

#[derive(Debug, Clone)]
#[allow(clippy::struct_excessive_bools, reason = "independent properties")]
struct Entry {
    since: u64,
    topic: Topic,
    /// Supplied by the user and not confirmed by the capture.
    is_given: bool,
    /// Not stated by any message or record.
    is_inferred: bool,
    /// The topic existed during the capture.
    is_used: bool,
    /// Messages with the name mean this topic, or did so for certain.
    was_current: bool,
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

    pub(super) fn topic(&self, id: TopicId, version: u64) -> Option<&Topic> {
        let mut entries = std::iter::successors(self.ids.get(&id), |entry| entry.before.as_deref());
        entries.find(|entry| entry.since <= version).map(|entry| &entry.topic)
    }

    pub(super) fn generation(&self, name: &str, time: Time, version: u64) -> u32 {
        let successors = self.names.get(name).map_or(&[][..], |name| &name.successors);
        let count = successors.partition_point(|next| next.since <= version && next.from <= time);
        count.checked_sub(1).and_then(|last| successors.get(last)).map_or(0, |next| next.generation)
    }

    pub(super) fn id(&self, name: &str, generation: u32, version: u64) -> Option<TopicId> {
        let id = (*self.names.get(name)?.ids.get(generation as usize)?)?;
        self.topic(id, version)
            .is_some_and(|topic| *topic.name == *name && topic.generation == generation)
            .then_some(id)
    }

    pub(super) fn is_used(&self, id: TopicId) -> bool {
        self.ids.get(&id).map_or_else(|| self.unnamed.contains(&id), |entry| entry.is_used)
    }

    pub(super) fn note_use(&mut self, id: TopicId) {
        match self.ids.get_mut(&id) {
            Some(entry) => entry.is_used = true,
            None => self.unnamed.extend(Some(id).filter(|_| self.unnamed.len() < MAX_TOPICS)),
        }
    }

    pub(super) fn lacks_names(&self) -> bool {
        !self.unnamed.is_empty()
    }

    pub(super) fn learn(&mut self, id: TopicId, name: &str, evidence: Evidence, report: &mut Report) {
        let is_inferred = matches!(evidence, Evidence::Inferred(_));
        let is_current = is_inferred || matches!(evidence, Evidence::Current(_));
        if is_inferred && self.stated_id(name).is_some_and(|stated| stated != id) {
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
                if !is_current || entry.was_current {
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
        report.unnamed.remove(&id);
        let (name, generation) = self.place(id, name, evidence, report);
        let is_used = is_current || was_unnamed || self.ids.get(&id).is_some_and(|entry| entry.is_used);
        let (topic, is_given) = (Topic { name, generation }, evidence == Evidence::Given);
        self.set(id, Entry { since: 0, topic, is_given, is_inferred, is_used, was_current: is_current, before: None });
    }

    /// The id that a broker has given for a name, unless the topic was deleted since.
    fn stated_id(&self, name: &str) -> Option<TopicId> {
        let topics = self.names.get(name).filter(|topics| !topics.is_deleted)?;
        let is_stated = |entry: &Entry| entry.was_current && !entry.is_inferred && *entry.topic.name == *name;
        topics.id(topics.current()).filter(|id| self.ids.get(id).is_some_and(is_stated))
    }

    /// Chooses the generation of an id, and makes the name mean it if the evidence is current.
    fn place(&mut self, id: TopicId, name: &str, evidence: Evidence, report: &mut Report) -> (Arc<str>, u32) {
        let (name, mut topics) = self.names.remove_entry(name).unwrap_or_else(|| (name.into(), Name::new()));
        let current = topics.current();
        // An id that was given for this name may have turned out to be that of another.
        let holder = topics.id(current).filter(|holder| *holder != id);
        let holder =
            holder.and_then(|holder| Some((holder, self.ids.get(&holder).filter(|it| it.topic.name == name)?)));
        let own = self.ids.get(&id).filter(|entry| entry.topic.name == name).map(|entry| entry.topic.generation);
        let generation = match (holder, evidence) {
            (_, Evidence::Current(time) | Evidence::Inferred(time)) if topics.is_deleted && own != Some(current) => {
                self.succeed(&mut topics, own, time)
            }
            (None, _) => current,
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
            *slot = Some(id);
        }
        self.names.insert(name.clone(), topics);
        (name, generation)
    }

    /// Makes a name mean another generation, or a new one, from the next version on.
    fn succeed(&mut self, topics: &mut Name, generation: Option<u32>, time: Time) -> u32 {
        let generation = generation.unwrap_or_else(|| topics.add(None));
        let from = topics.successors.last().map_or(time, |last| last.from.max(time));
        topics.successors.push(Successor { since: self.version() + 1, from, generation });
        (topics.is_deleted, self.has_generations) = (false, true);
        generation
    }

    fn set(&mut self, id: TopicId, entry: Entry) {
        self.changes.push(id);
        let before = self.ids.remove(&id).map(Box::new);
        self.ids.insert(id, Entry { since: self.version(), before, ..entry });
    }

    pub(super) fn deleted(&mut self, name: &str) {
        if self.names.len() < MAX_TOPICS || self.names.contains_key(name) {
            self.names.entry(name.into()).or_insert_with(Name::new).is_deleted = true;
        }
    }

    pub(super) fn created(&mut self, name: &str, time: Time) {
        if self.changes.len() < MAX_CHANGES
            && self.names.get(name).is_some_and(|topics| topics.is_deleted)
            && let Some((name, mut topics)) = self.names.remove_entry(name)
        {
            self.succeed(&mut topics, None, time);
            self.changes.push(NO_TOPIC);
            self.names.insert(name, topics);
        }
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
    fn contradict(&mut self, given: (TopicId, &Arc<str>), found: (TopicId, &str)) {
        // A capture is read several times.
        if self.contradicted.insert(given.0) {
            let (given, found) = ((given.0, given.1.clone()), (found.0, found.1.into()));
            self.contradictions.push(Contradiction { given, found });
        }
    }
}
