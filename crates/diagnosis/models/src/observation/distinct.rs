//! Counts topics or partitions although some are only known by id, and others only by name.

use foldhash::{HashMap, HashSet};

use super::{Place, Symbol, Symbols};

/// How many different topics or partitions there are. One that is only known by id may be one that is only known by name.
#[derive(Debug, Clone, Copy, Default)]
pub struct Distinct {
    with_id_and_name: u64,
    only_by_id: u64,
    only_by_name: u64,
    /// The most that can be the same as another one.
    overlap: u64,
}

impl Distinct {
    pub(crate) fn of_topics(names: &Symbols, topics: impl IntoIterator<Item = Symbol>) -> Self {
        let mut distinct = Self::default();
        let mut seen = HashSet::default();
        for topic in topics {
            let generation = names.generation(topic);
            if !seen.insert((names.bytes(topic), generation, names.cluster(topic))) {
                continue;
            }
            match (generation, names.topic_id(topic)) {
                (None, _) => distinct.only_by_id += 1,
                (Some(_), None) if names.inferred_id(topic).is_none() => distinct.only_by_name += 1,
                (Some(_), _) => distinct.with_id_and_name += 1,
            }
        }
        Self { overlap: distinct.only_by_id.min(distinct.only_by_name), ..distinct }
    }

    /// Only partitions with the same number can be the same.
    pub fn of_partitions(names: &Symbols, places: impl IntoIterator<Item = Place>) -> Self {
        let mut topics_by_number = HashMap::<i64, Vec<Symbol>>::default();
        for (topic, number) in places {
            topics_by_number.entry(number).or_default().push(topic);
        }
        let mut sum = Self::default();
        for part in topics_by_number.into_values().map(|topics| Self::of_topics(names, topics)) {
            sum.with_id_and_name += part.with_id_and_name;
            sum.only_by_id += part.only_by_id;
            sum.only_by_name += part.only_by_name;
            sum.overlap += part.overlap;
        }
        sum
    }

    pub fn at_least(self) -> u64 {
        self.with_id_and_name + self.only_by_id + self.only_by_name - self.overlap
    }

    pub fn is_exact(self) -> bool {
        self.overlap == 0
    }
}
