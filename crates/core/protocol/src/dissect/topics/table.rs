//! Maps ids to topics, and names to topics over time.

use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;

use super::brokers::Brokers;
use super::clusters::{ClusterKey, Clusters};
use super::namesakes::{Claim, Dated, Namesakes, Servers};
use super::{Contradiction, Evidence, Lifetime, MAX_TOPICS, NO_TOPIC, Report, Topic, TopicId};

/// A name in a cluster.
type Scoped<'n> = (ClusterKey, &'n str);

/// Each change makes a version. Earlier versions can still be read.
#[derive(Debug, Clone, Default)]
pub(super) struct Table {
    ids: HashMap<TopicId, Entry>,
    names: HashMap<ClusterKey, HashMap<Arc<str>, Namesakes>>,
    /// The ids that the metadata log has removed.
    removals: HashMap<TopicId, Dated>,
    pub(super) clusters: Clusters,
    pub(super) brokers: Brokers,
    /// The servers that have listed topics, in the order of their numbers in [`Servers`].
    listing_servers: Vec<SocketAddr>,
    /// Ids that got their names at a server whose cluster isn't proven, by server and all together.
    loose: HashMap<SocketAddr, Vec<TopicId>>,
    all_loose: HashSet<TopicId>,
    /// The id that each version has changed, or [`NO_TOPIC`].
    changes: Vec<TopicId>,
    /// Ids that were used and have no name.
    unnamed: HashSet<TopicId>,
    /// The first id that was given for each name.
    given: HashMap<Arc<str>, TopicId>,
    /// The number of given ids that no message has had yet.
    pub(super) unseen_ids: usize,
    /// See [`TopicNames::turnovers`](super::TopicNames::turnovers).
    pub(super) turnovers: u64,
    pub(super) has_generations: bool,
    pub(super) has_deletions: bool,
    /// An id has taken the place of another one. [`Table::id`] can't find that for earlier versions.
    pub(super) has_replaced_ids: bool,
}

#[derive(Debug, Clone)]
struct Entry {
    since: u64,
    topic: Topic,
    /// `None` for a given id that no message has had yet. It is none of the [`Namesakes`] then, and so changes no result.
    cluster: Option<ClusterKey>,
    basis: Basis,
    /// The topic existed during the capture.
    is_used: bool,
    /// A broker or controller of `cluster` has named it. Otherwise, the cluster is a guess.
    is_at_home: bool,
    /// What earlier versions see.
    before: Option<Box<Entry>>,
}

/// The best evidence for a name. Each kind overrules those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Basis {
    Given,
    Saved,
    Records,
    Stated,
}

impl Basis {
    fn of(evidence: Evidence) -> Self {
        match evidence {
            Evidence::Given => Self::Given,
            Evidence::Saved => Self::Saved,
            Evidence::Records(_) => Self::Records,
            Evidence::Stored | Evidence::Broker(..) | Evidence::Controller(_) => Self::Stated,
        }
    }

    fn is_from_outside(self) -> bool {
        self <= Self::Saved
    }
}

/// Hostile captures can't grow the table beyond this by deleting and creating topics.
const MAX_CHANGES: usize = 3 * MAX_TOPICS;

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

    fn is_full(&self) -> bool {
        self.changes.len() >= MAX_CHANGES
    }

    fn entry(&self, id: TopicId, version: u64) -> Option<&Entry> {
        std::iter::successors(self.ids.get(&id), |entry| entry.before.as_deref()).find(|entry| entry.since <= version)
    }

    fn namesakes(&self, (cluster, name): Scoped<'_>) -> Option<&Namesakes> {
        self.names.get(&cluster)?.get(name)
    }

    pub(super) fn topic(&self, id: TopicId, version: u64) -> Option<&Topic> {
        self.entry(id, version).map(|entry| &entry.topic)
    }

    pub(super) fn home(&self, id: TopicId, version: u64) -> Option<ClusterKey> {
        self.entry(id, version).filter(|entry| entry.is_at_home)?.cluster
    }

    pub(super) fn place_of(&self, id: TopicId, version: u64) -> Option<(ClusterKey, u32)> {
        let entry = self.entry(id, version)?;
        Some((entry.cluster?, entry.topic.generation))
    }

    pub(super) fn generation(&self, name: Scoped<'_>, time: Time, broker: Option<SocketAddr>, version: u64) -> u32 {
        let server = || {
            let number = self.listing_servers.iter().position(|known| Some(*known) == broker);
            number.map_or_default(Servers::one)
        };
        self.namesakes(name).map_or(0, |topics| topics.at(time, version, server))
    }

    pub(super) fn id(&self, name: Scoped<'_>, generation: u32, version: u64) -> Option<TopicId> {
        let id = self.namesakes(name)?.get(generation)?.id?;
        (self.entry(id, version)?.generation_as(name) == Some(generation)).then_some(id)
    }

    pub(super) fn lifetime(&self, name: Scoped<'_>, generation: u32, version: u64) -> Lifetime {
        let Some(topics) = self.namesakes(name) else { return Lifetime::default() };
        let Some(topic) = topics.get(generation) else { return Lifetime::default() };
        Lifetime {
            created: topic.created.and_then(|created| created.known_in(version)),
            deleted: topic.deleted.and_then(|deleted| deleted.known_in(version)),
            is_replaced: topics.is_replaced(generation, version),
        }
    }

    pub(super) fn predecessor(&self, name: Scoped<'_>, generation: u32, version: u64) -> Option<u32> {
        self.namesakes(name)?.predecessor(generation, version)
    }

    pub(super) fn is_ambiguous(&self, name: Scoped<'_>, generation: u32, version: u64) -> bool {
        let rivals_since = self.namesakes(name).and_then(|topics| topics.rivals_since);
        let is_stated = || self.id(name, generation, version).is_none_or(|id| self.home(id, version).is_some());
        rivals_since.is_some_and(|since| since <= version) && !is_stated()
    }

    pub(super) fn removal(&self, id: TopicId, version: u64) -> Option<Time> {
        self.removals.get(&id)?.known_in(version)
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

    pub(super) fn is_unseen(&self, id: TopicId) -> bool {
        self.ids.get(&id).is_some_and(|entry| entry.cluster.is_none())
    }

    pub(super) fn learn(&mut self, id: TopicId, scoped: Scoped<'_>, evidence: Evidence, report: &mut Report) {
        let (cluster, name) = scoped;
        let basis = Basis::of(evidence);
        if basis == Basis::Records && self.stated_id(scoped).is_some_and(|stated| stated != id) {
            return;
        }
        let has_room = self.ids.len() < MAX_TOPICS;
        match self.ids.get_mut(&id) {
            Some(entry) if *entry.topic.name == *name => {
                entry.basis = entry.basis.max(basis);
                if !entry.may_move(cluster, evidence) {
                    return;
                }
            }
            Some(entry) if basis <= entry.basis => {
                if basis.is_from_outside() && basis < entry.basis {
                    report.contradict((id, name), (id, &entry.topic.name));
                }
                return;
            }
            Some(entry) if entry.basis.is_from_outside() => report.contradict((id, &entry.topic.name), (id, name)),
            None if !has_room => {
                report.is_full = true;
                return;
            }
            Some(_) | None => {}
        }
        if self.is_full() {
            report.is_full = true;
            return;
        }
        if report.unnamed.remove(&id) {
            report.named_late.insert(id);
        }
        if basis.is_from_outside() {
            self.give(id, name, basis);
            if self.unnamed.remove(&id) {
                self.see(id, cluster, None, report);
            }
            return;
        }
        if evidence != Evidence::Stored {
            self.compare_with_given(id, name, report);
        }
        self.place(id, scoped, evidence, report);
    }

    /// The id that a broker or controller has given for a name, unless the topic was deleted since.
    fn stated_id(&self, name: Scoped<'_>) -> Option<TopicId> {
        let id = self.namesakes(name).filter(|topics| !topics.is_deleted())?.current_id()?;
        let entry = self.ids.get(&id)?;
        (entry.is_at_home && entry.generation_as(name).is_some()).then_some(id)
    }

    fn give(&mut self, id: TopicId, name: &str, basis: Basis) {
        let name: Arc<str> = name.into();
        self.given.entry(name.clone()).or_insert(id);
        let topic = Topic { name, generation: 0, is_inferred: false };
        self.set(id, Entry { since: 0, topic, cluster: None, basis, is_used: false, is_at_home: false, before: None });
    }

    /// Reports a name that the capture has for a new id, while it doesn't use the id that was given for that name.
    fn compare_with_given(&self, id: TopicId, name: &str, report: &mut Report) {
        if !self.ids.contains_key(&id)
            && let Some(given) = self.given.get(name)
            && self.is_unseen(*given)
        {
            report.contradict((*given, name), (id, name));
        }
    }

    /// Makes a given id one of the topics with its name, because a message has it. `time` is that of the message, if it is
    /// the latest one.
    pub(super) fn see(&mut self, id: TopicId, cluster: ClusterKey, time: Option<Time>, report: &mut Report) {
        let Some(entry) = self.ids.get(&id).filter(|entry| entry.cluster.is_none()) else { return };
        if self.is_full() {
            return;
        }
        let (name, basis) = (entry.topic.name.clone(), entry.basis);
        let scoped = (cluster, &*name);
        let (name, mut topics) = self.take(scoped);
        let generation = match (self.holder(&topics, scoped), time) {
            (None, _) => topics.current(),
            (Some((holder, entry)), _) if !entry.is_used => self.displace(holder, &mut topics, false),
            (Some(_), Some(time)) if topics.is_deleted() => self.succeed(&mut topics, None, time),
            // Nothing says which of the two is newer, or whether they are even in one cluster.
            (Some(_), _) => {
                topics.rivals_since.get_or_insert(self.version() + 1);
                self.turnovers += 1;
                topics.add()
            }
        };
        let topic = Topic { name, generation, is_inferred: false };
        let entry =
            Entry { since: 0, topic, cluster: Some(cluster), basis, is_used: true, is_at_home: false, before: None };
        self.settle(id, entry, topics, report);
    }

    /// Makes an id that the capture names one of the topics with that name.
    fn place(&mut self, id: TopicId, scoped: Scoped<'_>, evidence: Evidence, report: &mut Report) {
        let (cluster, name) = scoped;
        let server = if let Evidence::Broker(_, server) = evidence { self.number(server) } else { Servers::default() };
        let known = self.ids.get(&id);
        let own = known.and_then(|entry| entry.generation_as(scoped));
        let was_at_home = known.is_some_and(|entry| entry.is_at_home);
        let was_used = known.is_some_and(|entry| entry.is_used);
        let basis = known.map_or(Basis::Given, |entry| entry.basis).max(Basis::of(evidence));

        let claim = Claim { evidence, server, generation: own };
        let is_entry_final = was_used && (was_at_home || !evidence.is_current());
        // Brokers and batches repeat what is known all the time, which must not make versions.
        if is_entry_final
            && let Some(topics) = self.names.get_mut(&cluster).and_then(|names| names.get_mut(name))
            && topics.absorb_repetition(claim)
        {
            return;
        }

        let (name, mut topics) = self.take(scoped);
        let generation = self.choose_generation(&mut topics, scoped, claim);
        topics.note_listing(generation, server);
        let entry = Entry {
            since: 0,
            topic: Topic { name, generation, is_inferred: false },
            cluster: Some(cluster),
            basis,
            is_used: self.unnamed.remove(&id) || was_used || evidence != Evidence::Stored,
            is_at_home: was_at_home || evidence.is_current(),
            before: None,
        };
        self.settle(id, entry, topics, report);
    }

    /// Also makes the name mean that generation, if it is the newest.
    fn choose_generation(&mut self, topics: &mut Namesakes, scoped: Scoped<'_>, claim: Claim) -> u32 {
        let current = topics.current();
        if claim.generation == Some(current) {
            if topics.is_dissenter(claim.server)
                && let Some(time) = claim.evidence.time()
            {
                topics.end_dissent(Dated { since: self.version() + 1, time });
            }
            return current;
        }
        let is_current = claim.evidence.is_current();
        match self.holder(topics, scoped) {
            None if !topics.is_deleted() => {
                return claim.generation.filter(|own| topics.has_ended(*own)).unwrap_or(current);
            }
            Some((holder, entry)) if !entry.is_used => return self.displace(holder, topics, is_current),
            // The other topic may be that of another cluster, which its server has yet to show.
            Some((holder, entry))
                if is_current
                    && entry.basis == Basis::Records
                    && self.all_loose.contains(&holder)
                    && !topics.is_deleted() =>
            {
                self.set(holder, Entry { cluster: Some(ClusterKey::UNKNOWN), ..entry.copy() });
                return current;
            }
            _ => {}
        }
        if let Some(time) = claim.evidence.time()
            && topics.yields_to(claim)
        {
            topics.note_order(claim);
            return self.succeed(topics, claim.generation, time);
        }
        let generation = claim.generation.unwrap_or_else(|| topics.add());
        if is_current {
            topics.note_replaced(generation, self.version() + 1);
        }
        generation
    }

    /// The id that a name means now. One that it had may have turned out to be that of another name or cluster.
    fn holder(&self, topics: &Namesakes, scoped: Scoped<'_>) -> Option<(TopicId, &Entry)> {
        let id = topics.current_id()?;
        let entry = self.ids.get(&id)?;
        (entry.generation_as(scoped) == Some(topics.current())).then_some((id, entry))
    }

    /// Takes the current generation from a topic of which nothing shows that it still existed during the capture.
    fn displace(&mut self, holder: TopicId, topics: &mut Namesakes, is_replaced: bool) -> u32 {
        let generation = topics.vacate();
        if let Some(mut entry) = self.ids.get(&holder).map(Entry::copy) {
            entry.topic.generation = generation;
            self.set(holder, entry);
        }
        if is_replaced {
            topics.note_replaced(generation, self.version());
        }
        self.has_replaced_ids = true;
        topics.current()
    }

    /// Makes a name mean another generation, or a new one, from the next version on.
    fn succeed(&mut self, topics: &mut Namesakes, generation: Option<u32>, time: Time) -> u32 {
        let generation = generation.unwrap_or_else(|| topics.add());
        topics.pass_to(generation, Dated { since: self.version() + 1, time });
        self.has_generations = true;
        self.turnovers += 1;
        generation
    }

    /// Stores an entry with a cluster, and puts back the topics with its name.
    fn settle(&mut self, id: TopicId, entry: Entry, mut topics: Namesakes, report: &mut Report) {
        if let Some(topic) = topics.get_mut(entry.topic.generation) {
            self.has_replaced_ids |= topic.id.replace(id).is_some_and(|other| other != id);
            topic.deleted = topic.deleted.or(self.removals.get(&id).copied());
        }
        if self.is_unseen(id) {
            report.withdraw(id);
        }
        self.put(entry.cluster.unwrap_or_default(), entry.topic.name.clone(), topics);
        self.set(id, entry);
    }

    fn set(&mut self, id: TopicId, entry: Entry) {
        self.changes.push(id);
        // A name that passes back and forth between two ids changes neither, and must not lengthen their histories.
        if self.ids.get(&id).is_some_and(|known| known.says_the_same_as(&entry)) {
            return;
        }
        self.unseen_ids -= usize::from(self.is_unseen(id));
        self.unseen_ids += usize::from(entry.cluster.is_none());
        let before = self.ids.remove(&id).map(Box::new);
        self.ids.insert(id, Entry { since: self.version(), before, ..entry });
    }

    fn take(&mut self, (cluster, name): Scoped<'_>) -> (Arc<str>, Namesakes) {
        let names = self.names.entry(cluster).or_default();
        names.remove_entry(name).unwrap_or_else(|| (name.into(), Namesakes::default()))
    }

    fn put(&mut self, cluster: ClusterKey, name: Arc<str>, topics: Namesakes) {
        self.names.entry(cluster).or_default().insert(name, topics);
    }

    fn number(&mut self, server: SocketAddr) -> Servers {
        let known = self.listing_servers.iter().position(|known| *known == server);
        let number = known.unwrap_or(self.listing_servers.len());
        if known.is_none() && number < Servers::CAPACITY {
            self.listing_servers.push(server);
        }
        Servers::one(number)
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
            let is_elsewhere = |entry: &&Entry| !entry.is_at_home && entry.cluster.is_some_and(|own| own != cluster);
            let Some(entry) = self.ids.get(&id).filter(is_elsewhere) else { continue };
            let topics = self.names.entry(cluster).or_default().entry(entry.topic.name.clone()).or_default();
            if let Some(topic) = topics.get_mut(entry.topic.generation) {
                topic.id.get_or_insert(id);
            }
            self.set(id, Entry { cluster: Some(cluster), ..entry.copy() });
        }
    }

    /// `requested` is the version at the request for the creation, if that was captured.
    pub(super) fn created(&mut self, scoped: Scoped<'_>, time: Time, requested: Option<u64>) {
        let had_topic = requested.is_some_and(|version| self.existed_in(scoped, version));
        self.change_namesakes(scoped, |table, topics| {
            // A name can only be taken once, so the capture must lack a deletion.
            if had_topic {
                topics.note_outdated();
            }
            if had_topic || topics.is_deleted() {
                table.succeed(topics, None, time);
            }
            let since = table.next_version();
            if let Some(topic) = topics.get_mut(topics.current()) {
                topic.created.get_or_insert(Dated { since, time });
            }
        });
    }

    /// Whether an earlier version has known the topic that a name means now to exist.
    fn existed_in(&self, name: Scoped<'_>, version: u64) -> bool {
        let Some(current) = self.namesakes(name).map(Namesakes::current) else { return false };
        self.lifetime(name, current, version).created.is_some()
            || self.id(name, current, version).is_some_and(|id| self.is_used(id))
    }

    pub(super) fn deleted(&mut self, scoped: Scoped<'_>, time: Time) {
        self.change_namesakes(scoped, |table, topics| {
            if let Some(id) = topics.current_id() {
                table.note_use(id);
            }
            let dated = table.note_deletion(time);
            if let Some(topic) = topics.get_mut(topics.current()) {
                topic.deleted.get_or_insert(dated);
            }
        });
    }

    pub(super) fn removed(&mut self, id: TopicId, time: Time) {
        if self.is_full() || self.removals.contains_key(&id) {
            return;
        }
        let dated = self.note_deletion(time);
        self.removals.insert(id, dated);
        if let Some(Entry { topic, cluster: Some(cluster), .. }) = self.ids.get(&id)
            && let Some(topics) = self.names.get_mut(cluster).and_then(|names| names.get_mut(&topic.name))
            && let Some(topic) = topics.get_mut(topic.generation)
        {
            topic.deleted.get_or_insert(dated);
        }
    }

    fn note_deletion(&mut self, time: Time) -> Dated {
        self.has_deletions = true;
        self.turnovers += 1;
        Dated { since: self.next_version(), time }
    }

    /// Whether a name means no topic any more.
    pub(super) fn is_deleted(&self, name: Scoped<'_>) -> bool {
        self.namesakes(name).is_some_and(Namesakes::is_deleted)
    }

    /// The name has to be [deleted](Table::is_deleted).
    pub(super) fn listed_without_id(&mut self, scoped: Scoped<'_>, exists: bool, server: SocketAddr, time: Time) {
        let server = self.number(server);
        let (cluster, name) = scoped;
        let Some(topics) = self.names.get_mut(&cluster).and_then(|names| names.get_mut(name)) else { return };
        if !exists {
            topics.note_denial(server);
        } else if topics.is_back(server, time) {
            self.created(scoped, time, None);
        }
    }

    /// `change` has to make a version, because that limits the number of names.
    fn change_namesakes(&mut self, scoped: Scoped<'_>, change: impl FnOnce(&mut Self, &mut Namesakes)) {
        if self.is_full() {
            return;
        }
        let (name, mut topics) = self.take(scoped);
        change(self, &mut topics);
        self.put(scoped.0, name, topics);
    }
}

impl Entry {
    /// Its generation, if it is one of the topics with this name.
    fn generation_as(&self, (cluster, name): Scoped<'_>) -> Option<u32> {
        (self.cluster == Some(cluster) && *self.topic.name == *name).then_some(self.topic.generation)
    }

    /// Whether more evidence for its name can make it another generation, or move it to a cluster.
    fn may_move(&self, cluster: ClusterKey, evidence: Evidence) -> bool {
        match (evidence, self.cluster) {
            (Evidence::Given | Evidence::Saved, _) | (Evidence::Stored, Some(_)) => false,
            (_, None) => true,
            // Only a broker or controller says for certain which cluster has a topic, and the first one counts.
            (_, Some(own)) => own == cluster || evidence.is_current() && !self.is_at_home,
        }
    }

    fn says_the_same_as(&self, other: &Self) -> bool {
        let facts = |entry: &Self| (entry.cluster, entry.basis, entry.is_used, entry.is_at_home);
        self.topic == other.topic && facts(self) == facts(other)
    }

    /// A copy without the earlier versions.
    fn copy(&self) -> Self {
        Self { topic: self.topic.clone(), before: None, ..*self }
    }
}

impl Report {
    fn contradict(&mut self, (given_id, given_name): (TopicId, &str), (found_id, found_name): (TopicId, &str)) {
        // A capture is read several times.
        if self.contradicted.insert(given_id) {
            let given = (given_id, given_name.into());
            let found = (found_id, found_name.into());
            self.contradictions.push(Contradiction { given, found });
        }
    }

    /// The capture uses a given id after all, so another id with its name is no contradiction.
    fn withdraw(&mut self, id: TopicId) {
        if self.contradicted.contains(&id) {
            self.vindicated.insert(id);
        }
    }
}
