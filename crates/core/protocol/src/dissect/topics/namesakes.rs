//! The topics that have had one name in one cluster, and which of them the name means at each time.
//!
//! A broker follows the metadata log, so it never goes back to an earlier topic. But it may lag behind other brokers. So two
//! ids only have a certain order if one broker has listed both, or a controller has answered.

use kafkascope_base::time::Time;

use super::{Evidence, TopicId};

/// Brokers are taken to disagree for at most this long. By default, a controller fences a broker that it hasn't heard from for
/// 9 s (`broker.session.timeout.ms`).
const MAX_LAG: i64 = 10 * Time::SECOND;
/// The brokers of a healthy cluster know of a deletion after this time.
const USUAL_LAG: i64 = Time::SECOND;

/// A time, and the version of the table from which on it is known.
#[derive(Debug, Clone, Copy)]
pub(super) struct Dated {
    pub(super) since: u64,
    pub(super) time: Time,
}

impl Dated {
    pub(super) fn known_in(self, version: u64) -> Option<Time> {
        (self.since <= version).then_some(self.time)
    }
}

/// Some of the first 64 servers that have listed topics.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Servers(u64);

impl Servers {
    pub(super) const CAPACITY: usize = u64::BITS as usize;

    pub(super) fn one(number: usize) -> Self {
        Self(1_u64.checked_shl(number as u32).unwrap_or(0))
    }

    fn add(&mut self, other: Self) {
        self.0 |= other.0;
    }

    fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    fn has_any_of(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

/// One of the topics.
#[derive(Debug, Clone, Default)]
pub(super) struct Generation {
    pub(super) id: Option<TopicId>,
    pub(super) created: Option<Dated>,
    pub(super) deleted: Option<Dated>,
    /// The generation that the name meant before it first meant this one, and the version from which on that is known.
    predecessor: Option<(u32, u64)>,
    /// The version from which on another topic is known to have the name.
    replaced_since: Option<u64>,
    /// That other topic is certain to be the newer one.
    is_outdated: bool,
    listed_by: Servers,
    /// The servers that haven't known the name after the deletion.
    denied_by: Servers,
}

/// The topics with one name. There is at least one.
#[derive(Debug, Clone)]
pub(super) struct Namesakes {
    generations: Vec<Generation>,
    /// The name means generation 0 until the first successor.
    successors: Vec<Successor>,
    /// The version from which on messages have had two ids that were given the name, in an unknown order.
    pub(super) rivals_since: Option<u64>,
}

#[derive(Debug, Clone, Copy)]
struct Successor {
    from: Dated,
    generation: u32,
    /// The brokers that have only listed the topic before it, while nothing proves which of the two is newer.
    dissenters: Servers,
}

/// Evidence that an id has the name.
#[derive(Debug, Clone, Copy)]
pub(super) struct Claim {
    pub(super) evidence: Evidence,
    /// The broker that has listed the topic, if any.
    pub(super) server: Servers,
    /// The generation that the id has already.
    pub(super) generation: Option<u32>,
}

impl Default for Namesakes {
    fn default() -> Self {
        Self { generations: vec![Generation::default()], successors: Vec::new(), rivals_since: None }
    }
}

impl Namesakes {
    pub(super) fn get(&self, generation: u32) -> Option<&Generation> {
        self.generations.get(generation as usize)
    }

    pub(super) fn get_mut(&mut self, generation: u32) -> Option<&mut Generation> {
        self.generations.get_mut(generation as usize)
    }

    /// The generation that the name means after all messages so far.
    pub(super) fn current(&self) -> u32 {
        self.successors.last().map_or(0, |last| last.generation)
    }

    pub(super) fn current_id(&self) -> Option<TopicId> {
        self.get(self.current())?.id
    }

    /// The generation that the name means at a time, as far as a version knows. `server` is the broker that it is sent to.
    pub(super) fn at(&self, time: Time, version: u64, server: impl FnOnce() -> Servers) -> u32 {
        let count = self.successors.partition_point(|next| next.from.since <= version && next.from.time <= time);
        let Some((latest, earlier)) = self.successors.get(..count).and_then(<[_]>::split_last) else { return 0 };
        if time.since(latest.from.time) < MAX_LAG && latest.dissenters.has_any_of(server()) {
            return earlier.last().map_or(0, |former| former.generation);
        }
        latest.generation
    }

    pub(super) fn predecessor(&self, generation: u32, version: u64) -> Option<u32> {
        let (former, since) = self.get(generation)?.predecessor?;
        (since <= version).then_some(former)
    }

    /// Whether the name means no topic any more.
    pub(super) fn is_deleted(&self) -> bool {
        self.get(self.current()).is_some_and(|topic| topic.deleted.is_some())
    }

    /// Whether a topic was deleted or replaced.
    pub(super) fn has_ended(&self, generation: u32) -> bool {
        self.get(generation).is_some_and(|topic| topic.deleted.is_some() || topic.replaced_since.is_some())
    }

    /// Whether the name has passed from a topic to another one, as far as a version knows.
    pub(super) fn is_replaced(&self, generation: u32, version: u64) -> bool {
        let replaced_since = self.get(generation).and_then(|topic| topic.replaced_since);
        replaced_since.is_some_and(|since| since <= version)
            && self.at(Time::MAX, version, Servers::default) != generation
    }

    /// Adds a topic that the name doesn't mean.
    pub(super) fn add(&mut self) -> u32 {
        self.generations.push(Generation::default());
        self.generations.len() as u32 - 1
    }

    /// Makes the name mean another generation.
    pub(super) fn pass_to(&mut self, generation: u32, from: Dated) {
        let former = self.current();
        let is_open = |topic: &&Generation| !topic.is_outdated && topic.deleted.is_none();
        let dissenters = self.get(former).filter(is_open).map_or_default(|topic| topic.listed_by);
        let dissenters = dissenters.without(self.get(generation).map_or_default(|topic| topic.listed_by));
        self.note_replaced(former, from.since);
        if let Some(topic) = self.get_mut(generation) {
            topic.predecessor.get_or_insert((former, from.since));
        }
        let time = self.successors.last().map_or(from.time, |last| last.from.time.max(from.time));
        self.successors.push(Successor { from: Dated { time, ..from }, generation, dissenters });
    }

    /// Whether a broker has listed the topic before the current one, and not the current one.
    pub(super) fn is_dissenter(&self, server: Servers) -> bool {
        self.successors.last().is_some_and(|latest| latest.dissenters.has_any_of(server))
    }

    /// Notes that a [dissenter](Namesakes::is_dissenter) has listed the current topic, which proves that to be the newer one.
    pub(super) fn end_dissent(&mut self, from: Dated) {
        let Some((&latest, earlier)) = self.successors.split_last() else { return };
        let former = earlier.last().map_or(0, |former| former.generation);
        if let Some(topic) = self.get_mut(former) {
            topic.is_outdated = true;
        }
        let from = Dated { time: latest.from.time.max(from.time), ..from };
        self.successors.push(Successor { from, dissenters: Servers::default(), ..latest });
    }

    pub(super) fn note_replaced(&mut self, generation: u32, version: u64) {
        if let Some(topic) = self.get_mut(generation) {
            topic.replaced_since.get_or_insert(version);
        }
    }

    /// Moves the id of the current generation to a new one, and returns that. Messages with the name haven't meant that id.
    pub(super) fn vacate(&mut self) -> u32 {
        let former = self.get_mut(self.current()).map_or_default(std::mem::take);
        self.generations.push(former);
        self.generations.len() as u32 - 1
    }

    /// Notes a claim if it changes neither a topic nor what the name means. Returns whether it did.
    pub(super) fn absorb_repetition(&mut self, claim: Claim) -> bool {
        let Some(generation) = claim.generation else { return false };
        let is_news =
            if generation == self.current() { self.is_dissenter(claim.server) } else { self.yields_to(claim) };
        if !is_news {
            self.note_listing(generation, claim.server);
        }
        !is_news
    }

    /// Whether a claim takes the name from the topic that it means now, which has another id.
    pub(super) fn yields_to(&self, claim: Claim) -> bool {
        let Some(holder) = self.get(self.current()) else { return false };
        let claimant = claim.generation.and_then(|generation| self.get(generation));
        if claimant.is_some_and(|topic| topic.deleted.is_some()) {
            return false;
        }
        match claim.evidence {
            Evidence::Given | Evidence::Saved | Evidence::Stored => false,
            Evidence::Records(_) => claimant.is_none_or(|topic| topic.replaced_since.is_none()),
            Evidence::Controller(_) => true,
            Evidence::Broker(..) if holder.listed_by.has_any_of(claim.server) => true,
            Evidence::Broker(..) if claimant.is_some_and(|topic| topic.is_outdated) => false,
            Evidence::Broker(time, _) => {
                let is_new = holder.created.is_some_and(|created| time.since(created.time) < MAX_LAG);
                holder.deleted.is_some() || !is_new
            }
        }
    }

    /// Notes that the current topic doesn't exist any more, because another one with its name was created.
    pub(super) fn note_outdated(&mut self) {
        if let Some(holder) = self.get_mut(self.current()) {
            holder.is_outdated = true;
        }
    }

    /// Notes whether a claim that the name [yields to](Namesakes::yields_to) leaves no doubt about the order.
    pub(super) fn note_order(&mut self, claim: Claim) {
        if let Some(holder) = self.get_mut(self.current()) {
            let is_from_controller = matches!(claim.evidence, Evidence::Controller(_));
            holder.is_outdated = is_from_controller || holder.listed_by.has_any_of(claim.server);
        }
    }

    pub(super) fn note_listing(&mut self, generation: u32, server: Servers) {
        if let Some(topic) = self.get_mut(generation) {
            topic.listed_by.add(server);
        }
    }

    pub(super) fn note_denial(&mut self, server: Servers) {
        if let Some(topic) = self.get_mut(self.current()) {
            topic.denied_by.add(server);
        }
    }

    /// Whether a broker that lists the name without an id means a successor of the deleted topic.
    pub(super) fn is_back(&self, server: Servers, time: Time) -> bool {
        let Some(Generation { deleted: Some(deleted), denied_by, .. }) = self.get(self.current()) else { return false };
        denied_by.has_any_of(server) || time.since(deleted.time) > USUAL_LAG
    }
}
