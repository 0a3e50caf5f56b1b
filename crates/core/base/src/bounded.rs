//! Tables of limited size that keep the order of their rows.

use std::hash::Hash;

use foldhash::HashMap;
use foldhash::fast::RandomState;
use indexmap::map::Entry;
use indexmap::{Equivalent, IndexMap, IndexSet};

/// Maximum number of rows. Further keys are summed up.
const MAX_ROWS: usize = 1 << 16;
/// Maximum total length of the names in a table, in bytes.
const MAX_BYTES: usize = 16 << 20;

/// A name from the capture; `None` for messages without one.
pub type Name = Option<Box<[u8]>>;

/// A borrowed [`Name`], for looking it up.
#[derive(Debug, Clone, Copy, Hash, PartialEq, Eq)]
pub struct NameRef<'n>(pub Option<&'n [u8]>);

impl Equivalent<Name> for NameRef<'_> {
    #[inline]
    fn equivalent(&self, name: &Name) -> bool {
        self.0 == name.as_deref()
    }
}

/// Names by number, in the order in which they were added. Equal names with different tags have different numbers.
#[derive(Debug, Clone, Default)]
pub struct Names {
    names: IndexSet<(Name, u32), RandomState>,
    /// Total length.
    bytes: usize,
}

#[derive(Hash)]
struct Tagged<'n>(NameRef<'n>, u32);

impl Equivalent<(Name, u32)> for Tagged<'_> {
    #[inline]
    fn equivalent(&self, (name, tag): &(Name, u32)) -> bool {
        self.1 == *tag && self.0.equivalent(name)
    }
}

impl Names {
    #[inline]
    pub fn add(&mut self, name: Option<&[u8]>) -> u32 {
        self.add_tagged(name, 0)
    }

    #[inline]
    pub fn add_tagged(&mut self, name: Option<&[u8]>, tag: u32) -> u32 {
        self.find(name, tag).unwrap_or_else(|| {
            self.bytes += name.map_or(0, <[u8]>::len);
            self.names.insert_full((name.map(Into::into), tag)).0 as u32
        })
    }

    pub fn get(&self, number: u32) -> NameRef<'_> {
        NameRef(self.names.get_index(number as usize).and_then(|(name, _)| name.as_deref()))
    }

    pub fn tag(&self, number: u32) -> u32 {
        self.names.get_index(number as usize).map_or(0, |(_, tag)| *tag)
    }

    /// The number of a name.
    #[inline]
    pub fn find(&self, name: Option<&[u8]>, tag: u32) -> Option<u32> {
        self.names.get_index_of(&Tagged(NameRef(name), tag)).map(|number| number as u32)
    }

    #[inline]
    pub fn count(&self) -> usize {
        self.names.len()
    }

    /// Keeps only the first `count` names.
    pub fn truncate(&mut self, count: usize) {
        while self.names.len() > count
            && let Some((name, _)) = self.names.pop()
        {
            self.bytes -= name.as_deref().map_or(0, <[u8]>::len);
        }
    }

    pub fn clear(&mut self) {
        self.names.clear();
        self.bytes = 0;
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        self.bytes + self.names.len() * 48
    }
}

/// Rows by key, in the order in which keys appeared. Keys beyond `LIMIT` share one row.
#[derive(Debug)]
pub struct Table<K, V, const LIMIT: usize = MAX_ROWS> {
    rows: IndexMap<K, V, RandomState>,
    /// Total length of the names.
    bytes: usize,
    others: Option<Box<V>>,
}

/// For large rows.
pub type SmallTable<K, V> = Table<K, V, { 1 << 14 }>;

impl<K, V, const LIMIT: usize> Default for Table<K, V, LIMIT> {
    fn default() -> Self {
        Self { rows: IndexMap::default(), bytes: 0, others: None }
    }
}

impl<K, V, const LIMIT: usize> Table<K, V, LIMIT> {
    /// The rows, in the order in which their keys appeared.
    pub fn rows(&self) -> impl ExactSizeIterator<Item = (&K, &V)> {
        self.rows.iter()
    }

    pub fn rows_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.rows.iter_mut()
    }

    /// The sum of all rows that didn't fit.
    pub fn others(&self) -> Option<&V> {
        self.others.as_deref()
    }

    pub fn has_overflowed(&self) -> bool {
        self.others.is_some()
    }

    /// The key of a row.
    pub fn key(&self, row: u32) -> Option<&K> {
        self.rows.get_index(row as usize).map(|(key, _)| key)
    }
}

/// Number of the row for keys that didn't fit.
const OTHERS: u32 = u32::MAX;

impl<K: Hash + Eq, V: Default, const LIMIT: usize> Table<K, V, LIMIT> {
    /// The row of a key, and its number.
    pub fn row(&mut self, key: K) -> (u32, &mut V) {
        let number = self
            .rows
            .get_index_of(&key)
            .or_else(|| self.has_room(0).then(|| self.rows.insert_full(key, V::default()).0));
        self.numbered(number)
    }

    pub fn get(&self, key: &K) -> Option<&V> {
        self.rows.get(key)
    }

    /// The value of a key; `None` if it doesn't fit.
    pub fn entry(&mut self, key: K) -> Option<&mut V> {
        self.numbered_entry(key).map(|(_, row)| row)
    }

    /// Like [`Table::entry`], with the number of the row.
    pub fn numbered_entry(&mut self, key: K) -> Option<(u32, &mut V)> {
        Some(self.row(key)).filter(|(number, _)| *number != OTHERS)
    }

    /// The row of a key, if there is one.
    pub fn find(&mut self, key: &K) -> Option<&mut V> {
        self.rows.get_mut(key)
    }

    /// The row with this number.
    pub fn at(&mut self, row: u32) -> &mut V {
        self.numbered((row != OTHERS).then_some(row as usize)).1
    }

    /// Replaces the keys. Of rows that get the same key, the first one absorbs the later ones.
    pub fn rekey(&mut self, key: impl Fn(K) -> K, absorb: impl Fn(&mut V, V)) {
        for (old, row) in std::mem::take(&mut self.rows) {
            match self.rows.entry(key(old)) {
                Entry::Occupied(first) => absorb(first.into_mut(), row),
                Entry::Vacant(place) => drop(place.insert(row)),
            }
        }
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.rows.len() < LIMIT && self.bytes + bytes <= MAX_BYTES
    }

    fn numbered(&mut self, number: Option<usize>) -> (u32, &mut V) {
        match number.and_then(|number| Some((number, self.rows.get_index_mut(number)?.1))) {
            Some((number, row)) => (number as u32, row),
            None => (OTHERS, self.others.get_or_insert_default()),
        }
    }
}

impl<V: Default, const LIMIT: usize> Table<Name, V, LIMIT> {
    /// The row of a name, and its number.
    pub fn named(&mut self, name: NameRef<'_>) -> (u32, &mut V) {
        let mut number = self.rows.get_index_of(&name);
        let length = name.0.map_or(0, <[u8]>::len);
        if number.is_none() && self.has_room(length) {
            self.bytes += length;
            number = Some(self.rows.insert_full(name.0.map(Into::into), V::default()).0);
        }
        self.numbered(number)
    }
}

/// A map that keeps at least the `LIMIT` entries that were inserted last, and at most twice as many.
#[derive(Debug)]
pub struct Recent<K, V, const LIMIT: usize = MAX_ROWS> {
    new: HashMap<K, V>,
    old: HashMap<K, V>,
    /// Entries were dropped.
    pub has_forgotten: bool,
}

impl<K, V, const LIMIT: usize> Default for Recent<K, V, LIMIT> {
    fn default() -> Self {
        Self { new: HashMap::default(), old: HashMap::default(), has_forgotten: false }
    }
}

impl<K: Hash + Eq, V, const LIMIT: usize> Recent<K, V, LIMIT> {
    /// Returns the previous value.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        if self.new.len() >= LIMIT {
            self.has_forgotten |= !self.old.is_empty();
            self.old.clear();
            std::mem::swap(&mut self.old, &mut self.new);
        }
        let old = if self.old.is_empty() { None } else { self.old.remove(&key) };
        self.new.insert(key, value).or(old)
    }

    pub fn get(&self, key: &K) -> Option<&V> {
        self.new.get(key).or_else(|| self.old.get(key))
    }

    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.new.get_mut(key).or_else(|| self.old.get_mut(key))
    }

    pub fn remove(&mut self, key: &K) -> Option<V> {
        self.new.remove(key).or_else(|| self.old.remove(key))
    }
}

/// Numbers of other rows, without duplicates, in the order in which they were added.
#[derive(Debug, Default)]
pub struct Links {
    pub rows: Vec<u32>,
    /// There are more than could be kept.
    pub has_more: bool,
}

/// Maximum number of links of a row.
const MAX_LINKS: usize = 100;

impl Links {
    pub fn add(&mut self, row: u32) {
        if self.rows.contains(&row) {
            return;
        }
        if row == OTHERS || self.rows.len() >= MAX_LINKS {
            self.has_more = true;
        } else {
            self.rows.push(row);
        }
    }

    pub fn absorb(&mut self, other: &Self) {
        other.rows.iter().for_each(|row| self.add(*row));
        self.has_more |= other.has_more;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_beyond_the_limit_are_summed_up() {
        let mut table = Table::<u64, u64, 2>::default();
        for key in [7, 5, 7, 6, 4, 5] {
            *table.row(key).1 += 1;
        }
        assert_eq!(table.rows().collect::<Vec<_>>(), [(&7, &2), (&5, &2)]);
        assert_eq!(table.others(), Some(&2));
    }

    #[test]
    fn total_length_of_names_is_limited() {
        let mut table = Table::<Name, u64>::default();
        let long = vec![b'x'; MAX_BYTES - 1];
        for name in [Some(long.as_slice()), None, Some(b"ab"), Some(b"c"), Some(b"d"), None] {
            *table.named(NameRef(name)).1 += 1;
        }
        let lengths: Vec<_> =
            table.rows().map(|(name, count)| (name.as_ref().map(|name| name.len()), *count)).collect();
        assert_eq!(lengths, [(Some(MAX_BYTES - 1), 1), (None, 2), (Some(1), 1)]);
        assert_eq!(table.others(), Some(&2));
    }

    #[test]
    fn links_are_distinct() {
        let mut links = Links::default();
        (0..2).flat_map(|_| 0..50).for_each(|row| links.add(row));
        assert_eq!((links.rows.len(), links.has_more), (50, false));
        (0..200).for_each(|row| links.add(row));
        assert_eq!((links.rows.len(), links.has_more), (MAX_LINKS, true));
    }
}
