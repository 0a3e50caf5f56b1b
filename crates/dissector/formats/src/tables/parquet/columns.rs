//! Rows on their way to Parquet, stored by column. A value is only stored in the rows where it changes.

use std::ops::Range;

use kafkascope_document::{CellRef, Header};

use super::strings::{Strings, Value};
use crate::tables::stored::{SharedText, StoredCell};

/// Consecutive rows.
#[derive(Debug, Default)]
pub(in crate::tables) struct Columns {
    all: Vec<Column>,
    strings: Strings,
    /// For each row, the size of all rows up to it. Unlike the memory in use, it doesn't depend on where the rows start.
    pub(super) ends: Vec<usize>,
    /// Size of the last row.
    row_size: usize,
}

#[derive(Debug, Default)]
struct Column {
    /// Size of the last cell.
    size: usize,
    /// Only headers need more than the first one.
    leaves: [Leaf; 3],
}

/// A column of the file. A list of structs has one for each member.
#[derive(Debug, Default)]
struct Leaf {
    changes: Vec<Change>,
}

/// An entry that differs from the one before it, or continues a list.
#[derive(Debug, Clone, Copy)]
struct Change {
    row: u32,
    levels: Levels,
    value: Value,
}

/// Parquet's description of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Levels {
    /// How many of the optional and repeated fields that lead to the value are present.
    pub(super) definition: u8,
    /// 0 for the first entry of a row.
    pub(super) repetition: u8,
}

/// Equal entries.
#[derive(Debug, Clone, Copy)]
pub(super) struct Run<'c> {
    pub(super) count: usize,
    pub(super) levels: Levels,
    /// A string, or a number in little-endian byte order. Only valid at the highest definition level.
    pub(super) value: &'c [u8],
}

const NULL: Levels = Levels { definition: 0, repetition: 0 };
/// A value, or an empty list.
const PRESENT: Levels = Levels { definition: 1, repetition: 0 };
/// Definition levels of an element of a list, and of its optional members.
const ELEMENT: u8 = 2;
const MEMBER: u8 = 3;
/// What an entry adds to the size of a row, apart from its string.
const ENTRY: usize = 4;

impl Columns {
    /// Approximate size of the rows.
    pub(in crate::tables) fn size(&self) -> usize {
        self.ends.last().copied().unwrap_or(0)
    }

    /// Adds a row of cells with the numbers of their columns. Except in the first row, cells that aren't lists can be left
    /// out if they haven't changed. Headers must not be null.
    #[inline]
    pub(in crate::tables) fn add<'c>(&mut self, cells: impl Iterator<Item = (usize, CellRef<'c>)>) {
        self.add_with(cells, Column::add);
    }

    /// Adds a row with all its cells, without copying large texts.
    pub(in crate::tables) fn add_stored<'c>(&mut self, cells: impl Iterator<Item = StoredCell<'c>>) {
        self.add_with(cells.enumerate(), |column, strings, row, cell| match cell {
            StoredCell::Plain(cell) => column.add(strings, row, cell),
            StoredCell::Shared(text) => column.leaves[0].add_shared(strings, row, text),
        });
    }

    /// `add_cell` gets the number of the row, and returns the size of the cell.
    #[inline]
    fn add_with<C>(
        &mut self,
        cells: impl Iterator<Item = (usize, C)>,
        add_cell: impl Fn(&mut Column, &mut Strings, u32, &C) -> usize,
    ) {
        let row = self.ends.len() as u32;
        cells.for_each(|(number, cell)| {
            if self.all.len() <= number {
                self.all.resize_with(number + 1, Column::default);
            }
            if let Some(column) = self.all.get_mut(number) {
                let size = add_cell(column, &mut self.strings, row, &cell);
                self.row_size = self.row_size + size - std::mem::replace(&mut column.size, size);
            }
        });
        self.ends.push(self.size() + self.row_size);
    }

    /// Moves the rows of `other` to the end.
    pub(super) fn append(&mut self, other: &mut Self) {
        let (first, size) = (self.ends.len() as u32, self.size());
        self.ends.extend(other.ends.iter().map(|end| size + end));
        self.all.resize_with(other.all.len(), Column::default);
        for (column, more) in self.all.iter_mut().zip(&other.all) {
            for (leaf, more) in column.leaves.iter_mut().zip(&more.leaves) {
                for Change { row, levels, value } in &more.changes {
                    match value {
                        Value::Number(number) => leaf.add_number(first + row, *levels, u64::from_le_bytes(*number)),
                        _ => leaf.add_string(&mut self.strings, first + row, *levels, other.strings.bytes_of(value)),
                    };
                }
            }
        }
        other.clear();
    }

    /// Removes all rows, and keeps the memory.
    pub(super) fn clear(&mut self) {
        self.ends.clear();
        self.strings.clear();
        for leaf in self.all.iter_mut().flat_map(|column| &mut column.leaves) {
            leaf.changes.clear();
        }
    }

    /// Appends the entries that some rows have in a column of the file. The runs don't depend on how rows were divided.
    pub(super) fn runs<'c>(&'c self, leaf: usize, rows: &Range<usize>, runs: &mut Vec<Run<'c>>) {
        let leaves = self.all.iter().flat_map(|column| &column.leaves);
        let Some(leaf) = leaves.filter(|leaf| !leaf.changes.is_empty()).nth(leaf) else { return };
        let mut is_first = true;
        for (next, change) in (1..).zip(&leaf.changes) {
            let row = change.row as usize;
            let levels = change.levels;
            let end = match leaf.changes.get(next) {
                _ if levels.repetition > 0 => row + 1,
                // The next entry may continue the list in the last of these rows.
                Some(next) => next.row as usize + usize::from(next.levels.repetition),
                None => rows.end,
            };
            let count = end.min(rows.end).saturating_sub(row.max(rows.start));
            if count > 0 {
                let value = self.strings.bytes_of(&change.value);
                match runs.last_mut() {
                    Some(last) if is_first && last.levels == levels && last.value == value => last.count += count,
                    _ => runs.push(Run { count, levels, value }),
                }
                is_first = false;
            }
        }
    }
}

impl Column {
    /// Returns the size of the cell.
    #[inline]
    fn add(&mut self, strings: &mut Strings, row: u32, cell: &CellRef<'_>) -> usize {
        let [leaf, texts, bytes] = &mut self.leaves;
        let (levels, number) = match cell {
            CellRef::Flag(flag) => (PRESENT, (*flag).into()),
            CellRef::Int(number) | CellRef::Time(number) => (PRESENT, number.cast_unsigned()),
            CellRef::Float(number) => (PRESENT, number.to_bits()),
            CellRef::Text(text) => return leaf.add_string(strings, row, PRESENT, text.as_bytes()),
            CellRef::Bytes(bytes) => return leaf.add_string(strings, row, PRESENT, bytes),
            CellRef::Texts(texts) => return leaf.add_list(strings, row, texts, |text| (ELEMENT, text.as_bytes())),
            CellRef::Headers(headers) => {
                let member = |value: Option<_>| value.map_or((ELEMENT, &[][..]), |value| (MEMBER, value));
                return leaf.add_list(strings, row, headers, |Header { key, .. }| (ELEMENT, key.as_bytes()))
                    + texts
                        .add_list(strings, row, headers, |header| member(header.value.as_text().map(str::as_bytes)))
                    + bytes.add_list(strings, row, headers, |header| member(header.value.as_binary()));
            }
            _ => (NULL, 0),
        };
        leaf.add_number(row, levels, number)
    }
}

impl Leaf {
    /// Returns the size of what it has added, like the methods below.
    #[inline]
    fn add_number(&mut self, row: u32, levels: Levels, number: u64) -> usize {
        let value = Value::Number(number.to_le_bytes());
        if !self.changes.last().is_some_and(|last| last.levels == levels && last.value == value) {
            self.changes.push(Change { row, levels, value });
        }
        ENTRY
    }

    #[inline]
    fn add_string(&mut self, strings: &mut Strings, row: u32, levels: Levels, string: &[u8]) -> usize {
        let is_same = |last: &Change| last.levels == levels && strings.bytes_of(&last.value) == string;
        if levels.repetition > 0 || !self.changes.last().is_some_and(is_same) {
            self.changes.push(Change { row, levels, value: strings.copy(string) });
        }
        ENTRY + string.len()
    }

    fn add_shared(&mut self, strings: &mut Strings, row: u32, text: &SharedText) -> usize {
        self.changes.push(Change { row, levels: PRESENT, value: strings.share(text) });
        ENTRY + text.as_str().len()
    }

    /// `get` returns the definition level and the string of an element.
    #[inline]
    fn add_list<'e, T>(
        &mut self,
        strings: &mut Strings,
        row: u32,
        elements: &'e [T],
        get: impl Fn(&'e T) -> (u8, &'e [u8]),
    ) -> usize {
        if elements.is_empty() {
            return self.add_number(row, PRESENT, 0);
        }
        let add = |(position, (definition, string))| {
            self.add_string(strings, row, Levels { definition, repetition: u8::from(position > 0) }, string)
        };
        elements.iter().map(get).enumerate().map(add).sum()
    }
}
