//! Compares the subjects of a request with the results in its response.

use foldhash::HashSet;

use super::{Content, Entry, Evidence, Outline, hash};
use crate::dissect::TopicNames;

/// How results differ from subjects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Difference {
    /// A subject has no result.
    Missing,
    /// A result is for something that the request doesn't name.
    Foreign,
    /// A subject has more results than the request has it.
    Repeated,
}

/// Compares keys, each with a number of the caller. Reports that of the subject if it is missing, and else of the result.
pub fn differences<K: Ord + Copy>(
    asked: &mut [(K, u32)],
    answered: &mut [(K, u32)],
    mut report: impl FnMut(Difference, u32),
) {
    if asked.iter().map(|it| it.0).eq(answered.iter().map(|it| it.0)) {
        return;
    }
    asked.sort_unstable();
    answered.sort_unstable();
    let count = |all: &[(K, u32)], key| all.partition_point(|it| it.0 <= key) - all.partition_point(|it| it.0 < key);
    for (key, number) in asked.chunk_by(|one, other| one.0 == other.0).filter_map(<[_]>::first) {
        if count(answered, *key) == 0 {
            report(Difference::Missing, *number);
        }
    }
    for equal in answered.chunk_by(|one, other| one.0 == other.0) {
        let allowed = equal.first().map_or(0, |first| count(asked, first.0));
        if let Some((_, number)) = equal.get(allowed) {
            report(if allowed == 0 { Difference::Foreign } else { Difference::Repeated }, *number);
        }
    }
}

/// The subjects of a request in a few bytes, for those who can't keep its outline.
#[derive(Debug, Clone, Copy)]
pub struct Digest {
    sum: u64,
    is_by_id: bool,
}

impl<'p> Outline<'p> {
    /// For a request. `None` if its response may be about other subjects.
    pub fn digest(&self) -> Option<Digest> {
        let is_by_id = self.is_by_id().filter(|_| !self.is_unbounded)?;
        Some(Digest { sum: self.sum(is_by_id)?, is_by_id })
    }

    /// Whether a response certainly has a missing or foreign result. [`Outline::compare`] finds all of these, and more.
    pub fn contradicts(&self, request: Digest) -> bool {
        self.sum(request.is_by_id).is_some_and(|sum| sum != request.sum)
    }

    /// For a response: how it differs, each with the number of an entry of the request if it is missing, or else of its own.
    pub fn compare(&self, request: &Self) -> Vec<(Difference, u32)> {
        let Some(is_by_id) = request.is_by_id() else { return Vec::new() };
        let (theirs, own) = (request.keys(is_by_id), self.keys(is_by_id));
        let mut found = Vec::new();
        differences(&mut request.compared(&theirs), &mut self.compared(&own), |how, entry| found.push((how, entry)));
        if found.is_empty() || request.repeats_group(&theirs) {
            return Vec::new();
        }
        let open = request.keys_where(&theirs, |entry| entry.is_open);
        let failed = self.keys_where(&own, |entry| entry.has_error);
        found.retain(|(how, entry)| {
            let (outline, keys) = if *how == Difference::Missing { (request, &theirs) } else { (self, &own) };
            let is_in = |set: &HashSet<u64>| {
                outline.outwards(*entry).skip(1).any(|it| keys.get(it.0 as usize).is_some_and(|key| set.contains(key)))
            };
            let is_optional = outline.outwards(*entry).next().and_then(|it| it.1.kind).is_some_and(|it| it.is_optional);
            let is_excused = match how {
                Difference::Missing => is_optional || self.is_page || request.is_page,
                Difference::Foreign => is_in(&open),
                Difference::Repeated => is_optional || is_in(&open),
            };
            !is_excused && !is_in(&failed)
        });
        found.sort_by_key(|(_, entry)| *entry);
        found
    }

    /// For a request: the first entry whose subject an earlier one has too.
    pub fn repeated(&self) -> Option<u32> {
        let keys = self.keys(self.is_by_id()?);
        let mut seen = HashSet::default();
        for (key, number) in self.compared(&keys) {
            let entry = self.entries.get(number as usize)?;
            // Entries that are only counted all have the same key.
            let is_named = entry.key != 0 || entry.id.is_some();
            let is_subject = is_named && entry.kind.is_some_and(|kind| kind.is_last && !kind.is_optional);
            if is_subject && !seen.insert(key) {
                return Some(number);
            }
        }
        None
    }

    /// Whether an entry is one that a filter selects, such as a configuration of a resource.
    pub fn is_filtered(&self, entry: u32) -> bool {
        self.entries.get(entry as usize).and_then(|entry| entry.kind).is_some_and(|kind| kind.is_optional)
    }

    /// What an entry is about, safe to print: `partition 0 of topic "orders"`.
    pub fn subject(&self, entry: u32, topics: &TopicNames) -> String {
        let parts = self.outwards(entry).filter_map(|(_, entry)| {
            let name = entry.name.map(|name| self.content(&name));
            let content = match entry.id.map(|id| self.content(&id)) {
                Some(id) if !name.is_some_and(|name| matches!(name, Content::Text([_, ..]))) => id,
                _ => name?,
            };
            let known = if let Content::Id(id) = content { topics.known(id.try_into().ok()?) } else { None };
            let shown = known.map_or_else(|| content.shown(), |it| Content::Text(it.name.as_bytes()).shown());
            Some(format!("{} {shown}", entry.kind?.noun))
        });
        parts.collect::<Vec<_>>().join(" of ")
    }

    /// For a response: the outermost key of one of its entries that the request doesn't have, or else the innermost.
    pub fn cite(&self, entry: u32, request: &Self) -> Option<Evidence> {
        let is_by_id = request.is_by_id()?;
        let (asked, own) = (request.keys(is_by_id), self.keys(is_by_id));
        let is_foreign = |number: u32| own.get(number as usize).is_some_and(|key| !asked.contains(key));
        let keyed = || self.outwards(entry).filter(|it| it.1.kind.is_some());
        let (_, entry) = keyed().filter(|it| is_foreign(it.0)).last().or_else(|| keyed().next())?;
        Some(self.evidence(&entry.id.filter(|_| is_by_id).or(entry.name)?))
    }

    /// For a response: the array in which an entry of the request is missing.
    pub fn cite_absence(&self, entry: u32, request: &Self) -> Option<Evidence> {
        let is_by_id = request.is_by_id()?;
        let (asked, own) = (request.keys(is_by_id), self.keys(is_by_id));
        let list = request.outwards(entry).skip(1).find_map(|(number, _)| {
            let key = asked.get(number as usize)?;
            self.entries.iter().zip(&own).find_map(|(entry, own)| entry.results.filter(|_| own == key))
        })?;
        Some(self.evidence(&list))
    }

    /// Whether a request names topics by id. `None` if it also has some by name.
    fn is_by_id(&self) -> Option<bool> {
        let has_ids = self.entries.iter().any(|entry| entry.id.is_some());
        let has_name = |entry: &Entry<'p>| entry.kind.is_some_and(|kind| kind.noun == "topic") && entry.key != 0;
        (!has_ids || !self.entries.iter().any(|entry| entry.id.is_none() && has_name(entry))).then_some(has_ids)
    }

    /// For each entry, a hash of its key and of those around it.
    fn keys(&self, is_by_id: bool) -> Vec<u64> {
        let mut keys = Vec::with_capacity(self.entries.len());
        for entry in &self.entries {
            let outer = keys.get(entry.parent as usize).copied().unwrap_or(0);
            keys.push(match entry.kind {
                Some(kind) if is_by_id && kind.noun == "topic" => hash((outer, entry.id.map(|id| self.content(&id)))),
                Some(_) => hash((outer, entry.key)),
                None => outer,
            });
        }
        keys
    }

    fn keys_where(&self, keys: &[u64], is_wanted: fn(&Entry<'p>) -> bool) -> HashSet<u64> {
        self.entries.iter().zip(keys).filter(|(entry, _)| is_wanted(entry)).map(|(_, key)| *key).collect()
    }

    fn compared(&self, keys: &[u64]) -> Vec<(u64, u32)> {
        let all = self.entries.iter().zip(keys).zip(0..);
        all.filter(|((entry, _), _)| entry.kind.is_some_and(super::recipe::Kind::is_compared))
            .map(|it| (*it.0.1, it.1))
            .collect()
    }

    /// Brokers may answer only one of the two lists of partitions.
    fn repeats_group(&self, keys: &[u64]) -> bool {
        let is_group = |entry: &Entry<'p>| entry.kind.is_some_and(|kind| !kind.is_last && kind.is_compared());
        let count = self.entries.iter().filter(|entry| is_group(entry)).count();
        count > 1 && self.keys_where(keys, is_group).len() < count
    }

    /// `None` if an exception may apply.
    fn sum(&self, is_by_id: bool) -> Option<u64> {
        let replaces_results = |entry: &Entry<'p>| entry.has_error && !entry.kind.is_some_and(|kind| kind.is_last);
        let keys = self.keys(is_by_id);
        if self.is_page || self.entries.iter().any(replaces_results) || self.repeats_group(&keys) {
            return None;
        }
        let mut required = keys;
        let mut kinds = self.entries.iter().map(|entry| entry.kind);
        required.retain(|_| kinds.next().flatten().is_some_and(|kind| kind.is_compared() && !kind.is_optional));
        required.sort_unstable();
        required.dedup();
        Some(required.into_iter().fold(0, u64::wrapping_add))
    }
}
