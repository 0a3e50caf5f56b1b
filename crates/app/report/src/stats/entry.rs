//! Rows from the bounded maps in which things are counted. Beyond its limit, such a map sums up all further keys.

use std::cmp::Reverse;

use kafkascope_base::bounded;
use kafkascope_document::{Cell, Row};

/// The name of the row that sums up the further keys.
pub(super) const OTHERS: &str = "others";

pub(super) struct Entry<'a, K, V> {
    /// `None` in the row of the others.
    pub key: Option<&'a K>,
    pub stats: &'a V,
}

impl<'a, K, V> Entry<'a, K, V> {
    /// The entries with the highest weight first, and the others last.
    pub(super) fn ranked<W: Ord, const LIMIT: usize>(
        map: &'a bounded::Table<K, V, LIMIT>,
        weight: impl Fn(&V) -> W,
    ) -> Vec<Self> {
        let mut rows: Vec<_> = map.rows().collect();
        rows.sort_by_cached_key(|(_, stats)| Reverse(weight(stats)));
        Self::in_order(rows, map.others())
    }

    pub(super) fn in_order(rows: Vec<(&'a K, &'a V)>, others: Option<&'a V>) -> Vec<Self> {
        let entries = rows.into_iter().map(|(key, stats)| Self { key: Some(key), stats });
        entries.chain(others.map(|stats| Self { key: None, stats })).collect()
    }

    /// The cell that names the row.
    pub(super) fn name<T: Into<Cell>>(&self, of_key: impl FnOnce(&'a K) -> T) -> Cell {
        self.key.map_or_else(|| OTHERS.into(), |key| of_key(key).into())
    }

    pub(super) fn annotate(&self) -> Row {
        Row { is_others: self.key.is_none(), ..Row::default() }
    }
}
