//! Infers the name of a topic id from a client that fetches by id and commits by name.
//!
//! A consumer commits no offset beyond what it has fetched, and mostly one that it has just passed. But the capture may
//! lack the fetches from other brokers, and topics can have similar offsets. So any doubt leaves the id without a name.

use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};
use kafkascope_protocol::dissect::Inference;

use super::Partitions;
use crate::model::common::Offset;
use crate::observation::{Instance, Symbol, Symbols};

/// Each id is compared with each name, so a client with more topics gets no names.
const MAX_TOPICS: usize = 128;
/// The odds against a fit by chance from which it is [`Fit::Distinctive`].
const MIN_ODDS: u64 = 10_000;

type ByPartition<T> = BTreeMap<i64, T>;

/// What one client has fetched and last committed in each topic.
#[derive(Default)]
struct Consumer {
    fetched: BTreeMap<Symbol, ByPartition<Fetched>>,
    committed: BTreeMap<Symbol, ByPartition<Offset>>,
    groups: HashSet<Symbol>,
}

/// The first and the highest position of a consumer in a partition.
#[derive(Clone, Copy)]
struct Fetched {
    first: Offset,
    highest: Offset,
}

/// A topic that is only known by its id, and one that is only known by its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Pair {
    id: Symbol,
    name: Symbol,
}

#[derive(Clone, Copy)]
struct Candidate {
    pair: Pair,
    fit: Fit,
}

/// How the commits of a name compare with the fetches of an id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// A commit is beyond what was fetched.
    Contradicted,
    /// They have no partition in common, or the commits are of offsets from before the capture.
    Possible,
    /// Some commits are among the fetched offsets.
    Partial,
    /// All commits are among them, or the client has no other topic and the partitions are the same.
    Full,
    /// All commits are among them, and the offsets are so high that this is hardly chance.
    Distinctive,
}

/// In how many pairs each id and each name occurs.
struct Occurrences(HashMap<Symbol, usize>);

impl Occurrences {
    fn of(pairs: impl Iterator<Item = Pair>) -> Self {
        let mut counts = HashMap::default();
        for topic in pairs.flat_map(|pair| [pair.id, pair.name]) {
            *counts.entry(topic).or_default() += 1;
        }
        Self(counts)
    }

    fn with_fit(candidates: &[Candidate], least: Fit) -> Self {
        Self::of(candidates.iter().filter(|candidate| candidate.fit >= least).map(|candidate| candidate.pair))
    }

    fn count(&self, topic: Symbol) -> usize {
        self.0.get(&topic).copied().unwrap_or(0)
    }

    fn has_both(&self, pair: Pair) -> bool {
        self.count(pair.id) > 0 && self.count(pair.name) > 0
    }

    /// Whether no other pair has its id or its name.
    fn is_unique(&self, pair: Pair) -> bool {
        self.count(pair.id) == 1 && self.count(pair.name) == 1
    }
}

impl Partitions {
    /// Topic ids, each with the only name that it can have.
    pub(in crate::model) fn infer_topics(&self, names: &Symbols) -> Vec<Inference> {
        let consumers = self.consumers_of_unnamed_topics(names);
        let mut pairs: Vec<Pair> = consumers.values().flat_map(|consumer| consumer.unrivaled_pairs(names)).collect();
        pairs.retain(|pair| names.cluster(pair.id) == names.cluster(pair.name));
        pairs.sort_unstable();
        pairs.dedup();
        // Clients must agree with each other.
        let occurrences = Occurrences::of(pairs.iter().copied());
        pairs.retain(|pair| occurrences.is_unique(*pair));
        let refuted = self.ids_refuted_by_writes(&pairs);
        pairs.retain(|pair| !refuted.contains(&pair.id));
        pairs.iter().filter_map(|pair| names.inference(pair.id, pair.name)).collect()
    }

    /// If an offset was written under the name and fetched under the id of one topic, its batch would have given the id its
    /// name already.
    fn ids_refuted_by_writes(&self, pairs: &[Pair]) -> HashSet<Symbol> {
        let name_of: HashMap<Symbol, Symbol> = pairs.iter().map(|pair| (pair.id, pair.name)).collect();
        let mut refuted = HashSet::default();
        for ((id, number), cursor) in self.cursors.all() {
            let written_end = name_of.get(&id).and_then(|name| self.get((*name, number))?.acknowledged);
            if written_end.is_some_and(|end| cursor.first < end && end <= cursor.highest) {
                refuted.insert(id);
            }
        }
        refuted
    }

    /// The clients that fetch an id without a name, and commit for one group.
    fn consumers_of_unnamed_topics(&self, names: &Symbols) -> HashMap<Instance, Consumer> {
        let unnamed = self.cursors.all().filter(|((topic, _), _)| names.generation(*topic).is_none());
        let mut consumers: HashMap<_, _> = unnamed.map(|(_, cursor)| (cursor.instance, Consumer::default())).collect();
        if consumers.is_empty() || self.cursors.has_overflowed() || self.commits.has_overflowed() {
            return HashMap::default();
        }
        for ((topic, number), cursor) in self.cursors.all() {
            let Some(consumer) = consumers.get_mut(&cursor.instance) else { continue };
            let partitions = consumer.fetched.entry(names.united(topic)).or_default();
            let fetched = partitions.entry(number).or_insert(Fetched { first: cursor.first, highest: cursor.highest });
            fetched.first = fetched.first.min(cursor.first);
            fetched.highest = fetched.highest.max(cursor.highest);
        }
        for (&(group, (topic, number)), committed) in self.commits.all.rows() {
            for committer in &committed.committers {
                let Some(consumer) = consumers.get_mut(&committer.peers.instance) else { continue };
                consumer.committed.entry(names.united(topic)).or_default().insert(number, committer.last_offset);
                consumer.groups.insert(group);
            }
        }
        consumers.retain(|_, consumer| {
            consumer.groups.len() == 1 && consumer.fetched.len().max(consumer.committed.len()) <= MAX_TOPICS
        });
        consumers
    }
}

impl Consumer {
    /// The pairs that fit fully, and whose id and name have no other candidate.
    fn unrivaled_pairs(&self, names: &Symbols) -> Vec<Pair> {
        let mut candidates = self.candidates(names);
        // A lag could explain any lower commits, but not if both topics fit others.
        let full = Occurrences::with_fit(&candidates, Fit::Full);
        candidates.retain(|candidate| candidate.fit > Fit::Possible || !full.has_both(candidate.pair));
        let possible = Occurrences::with_fit(&candidates, Fit::Possible);
        let partial = Occurrences::with_fit(&candidates, Fit::Partial);
        candidates.retain(|candidate| match candidate.fit {
            Fit::Distinctive => partial.is_unique(candidate.pair),
            Fit::Full => possible.is_unique(candidate.pair),
            Fit::Partial | Fit::Possible | Fit::Contradicted => false,
        });
        candidates.iter().map(|candidate| candidate.pair).collect()
    }

    /// Compares each id that is only fetched with each name that is only committed.
    fn candidates(&self, names: &Symbols) -> Vec<Candidate> {
        let lacks_id = |name: Symbol| !self.fetched.contains_key(&name) && names.topic_id(name).is_none();
        let lacks_name = |id: Symbol| !self.committed.contains_key(&id) && names.generation(id).is_none();
        let commits: Vec<_> = self.committed.iter().filter(|(name, _)| lacks_id(**name)).collect();
        let mut candidates = Vec::new();
        for (&id, fetched) in self.fetched.iter().filter(|(id, _)| lacks_name(**id)) {
            for &(&name, committed) in &commits {
                candidates.push(Candidate { pair: Pair { id, name }, fit: self.fit(fetched, committed) });
            }
        }
        candidates
    }

    fn fit(&self, fetched: &ByPartition<Fetched>, committed: &ByPartition<Offset>) -> Fit {
        // These count partitions: with fetches and a commit, with a commit among the fetched offsets, and with a commit
        // after the first of them.
        let mut shared = 0;
        let mut inside = 0;
        let mut advanced = 0;
        let mut odds = 1_u64;
        for (number, range) in fetched {
            let Some(&offset) = committed.get(number) else { continue };
            if offset > range.highest {
                return Fit::Contradicted;
            }
            shared += 1;
            inside += usize::from(offset >= range.first);
            advanced += usize::from(offset > range.first);
            // The narrower a range is for its height, the less likely an offset of another topic falls into it.
            let width = (range.highest - range.first).unsigned_abs() + 1;
            odds = odds.saturating_mul((offset.get().unsigned_abs() / width).max(1));
        }
        // Commits need only advance in half of the partitions with records: the last records may come after the last commit.
        let with_records = fetched.values().filter(|range| range.first < range.highest).count();
        let do_all_fit = inside > 0 && inside == shared && 2 * advanced >= with_records;
        let has_one_topic = self.fetched.len() == 1 && self.committed.len() == 1;
        let has_enough_commits = advanced > 1 || (advanced == 1 && has_one_topic);
        let has_same_partitions = shared > 1 && fetched.keys().eq(committed.keys());
        if do_all_fit && odds >= MIN_ODDS {
            Fit::Distinctive
        } else if (do_all_fit && has_enough_commits) || (has_one_topic && has_same_partitions) {
            Fit::Full
        } else if inside > 0 {
            Fit::Partial
        } else {
            Fit::Possible
        }
    }
}
