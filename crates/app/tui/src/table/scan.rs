//! Work on all rows of a table: searching, sorting, copying and saving.

use std::cmp::Ordering;
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{self, AtomicBool};

use foldhash::HashSet;
use kafkascope_base::table::Align;
use kafkascope_document::CellRef;
use kafkascope_formats::escape::spreadsheet_cell;
use kafkascope_formats::rows::{ChangedCells, csv};
use kafkascope_index::MessageIndex;
use kafkascope_pipeline::fill_in_order;
use kafkascope_protocol::dissect::DecodeOptions;

use super::sheet::{Column, Row, Rows};
use crate::message::copy::MAX_CLIPBOARD;
use crate::message::pattern::Pattern;

/// The rows of a table in their order, also the folded ones.
#[derive(Clone)]
pub(crate) struct Snapshot {
    pub(super) rows: Rows,
    pub(super) order: Option<Arc<[u64]>>,
    pub(super) len: u64,
    /// The rank of the selected row, and the ranks and columns of its section.
    pub(super) cursor: u64,
    pub(super) section: Range<u64>,
    pub(super) columns: Vec<Column>,
}

/// What stored rows are read from.
#[derive(Clone, Copy)]
pub(crate) struct Reader<'a, 'p> {
    pub(crate) index: &'a MessageIndex<'p>,
    pub(crate) decoding: DecodeOptions<'p>,
    /// Called now and then with the number of rows that were read. Returns false to stop.
    pub(crate) go_on: &'a dyn Fn(u64) -> bool,
}

pub(crate) enum Task {
    /// The next row with a text, forward or backward. The search wraps around.
    Search(Pattern, bool),
    /// The next marked row, forward or backward.
    Marked(bool),
    /// The first row with a number in a column, or else with the next higher one.
    Seek(usize, i64),
    Sort(usize),
    /// The selected row, or its whole section, separated by tabs.
    Copy {
        is_all: bool,
    },
}

pub(crate) enum Outcome {
    /// The rank of a row, and whether it was found before the end, or with the very number.
    Found(u64, bool),
    NotFound,
    Sorted(Arc<[u64]>),
    /// A text, and its number of rows.
    Copied(Vec<u8>, u64),
    /// Why it isn't possible.
    Refused(String),
}

/// What a row is sorted by.
pub(super) enum Key {
    Number(f64),
    Text(Box<str>),
    Missing,
}

/// A stored row that was read.
struct RankedRow {
    rank: u64,
    row: Row,
    /// Its source has found the pattern in it.
    has_pattern: bool,
}

/// Rows that a thread reads at once. The first chunks are smaller, so that a near match is found without reading far.
const CHUNK: usize = 4096;
const FIRST_CHUNK: usize = 64;
/// One thread looks at all rows, so more readers would only take memory.
const MAX_READERS: NonZeroUsize = NonZeroUsize::MIN.saturating_add(3);
/// Limits the memory of a sort to a few hundred megabytes.
const MAX_SORTED: u64 = 2_000_000;
/// Bytes of a text that decide its order.
const MAX_KEY: usize = 64;

impl Key {
    pub(super) fn of(row: &Row, column: usize) -> Self {
        let Some(cell) = row.cells.get(column) else { return Self::Missing };
        match (cell.order, cell.text.get(..cell.text.floor_char_boundary(MAX_KEY)).unwrap_or_default()) {
            (Some(number), _) => Self::Number(number),
            (None, "" | "-") => Self::Missing,
            (None, text) => Self::Text(text.into()),
        }
    }
}

/// Positions by their keys: figures with the highest first, and names in ascending order. Empty cells come last.
pub(super) fn sorted(mut keys: Vec<(Key, u64)>, align: Align) -> Vec<u64> {
    keys.sort_by(|(one, _), (other, _)| match (one, other) {
        (Key::Number(one), Key::Number(other)) if align == Align::Right => other.total_cmp(one),
        (Key::Number(one), Key::Number(other)) => one.total_cmp(other),
        (Key::Text(one), Key::Text(other)) => one.cmp(other),
        (Key::Missing, Key::Missing) => Ordering::Equal,
        (Key::Number(_), _) | (_, Key::Missing) => Ordering::Less,
        _ => Ordering::Greater,
    });
    keys.into_iter().map(|(_, position)| position).collect()
}

impl Snapshot {
    /// Whether work on it is quick, because nothing has to be read.
    pub(crate) fn is_in_memory(&self) -> bool {
        self.rows.made().is_some()
    }

    /// The number of rows in the section of the selected one.
    pub(crate) fn section_len(&self) -> u64 {
        self.section.end - self.section.start
    }

    /// Reads the stored rows at some positions, and returns them in the same order.
    pub(crate) fn read(&self, positions: &[u64], reader: Reader<'_, '_>) -> Vec<(u64, Row)> {
        let Rows::Stored(source, _) = &self.rows else { return Vec::new() };
        let mut places: Vec<(u64, usize)> = positions.iter().copied().zip(0..).collect();
        places.sort_unstable();
        let ascending: Vec<u64> = places.iter().map(|(position, _)| *position).collect();
        let mut rows: Vec<_> = places.into_iter().zip(source.read(&ascending, reader.index, reader.decoding)).collect();
        rows.sort_unstable_by_key(|((_, place), _)| *place);
        rows.into_iter().map(|((position, _), row)| (position, row)).collect()
    }

    /// Returns the first of some ranks whose row is wanted. Also ends, with `None`, if the reader stops.
    fn find(
        &self,
        ranks: impl Iterator<Item = u64>,
        reader: Reader<'_, '_>,
        is_wanted: impl FnMut(u64, &Row) -> bool,
    ) -> Option<u64> {
        self.find_with(ranks, (reader, None), is_wanted)
    }

    /// A row is also wanted if its source finds a pattern in it.
    fn find_with(
        &self,
        mut ranks: impl Iterator<Item = u64>,
        (reader, pattern): (Reader<'_, '_>, Option<&Pattern>),
        mut is_wanted: impl FnMut(u64, &Row) -> bool,
    ) -> Option<u64> {
        if let Some(rows) = self.rows.made() {
            let row = |rank: u64| rows.get(self.position(rank) as usize).filter(|row| !row.is_placeholder());
            return ranks.find(|rank| row(*rank).is_some_and(|row| is_wanted(*rank, row)));
        }
        let mut taken = 0;
        let chunks = std::iter::from_fn(|| {
            let chunk: Vec<u64> = ranks.by_ref().take(usize::clamp(taken, FIRST_CHUNK, CHUNK)).collect();
            taken += chunk.len();
            Some(chunk).filter(|chunk| !chunk.is_empty())
        });
        let Reader { index, decoding, go_on } = reader;
        // The chunks that are queued by then needn't be read.
        let has_ended = AtomicBool::new(false);
        let read = |chunk: &Vec<u64>, rows: &mut Vec<RankedRow>| {
            if !has_ended.load(atomic::Ordering::Relaxed) {
                *rows = self.read_ranks(chunk, pattern, Reader { index, decoding, go_on: &|_| true });
            }
        };
        let mut done = 0;
        // An error ends the reading, with the wanted rank or without one.
        let end_with = |rank: Option<u64>| {
            has_ended.store(true, atomic::Ordering::Relaxed);
            Err(rank)
        };
        let end = fill_in_order(
            index.jobs().min(MAX_READERS),
            chunks,
            || read,
            |rows| {
                if !go_on(done) {
                    return end_with(None);
                }
                done += rows.len() as u64;
                let wanted = rows.iter().find(|read| read.has_pattern || is_wanted(read.rank, &read.row));
                wanted.map_or(Ok(()), |wanted| end_with(Some(wanted.rank)))
            },
        );
        end.err().flatten()
    }

    fn position(&self, rank: u64) -> u64 {
        self.order.as_ref().and_then(|order| order.get(rank as usize)).copied().unwrap_or(rank)
    }

    fn read_ranks(&self, ranks: &[u64], pattern: Option<&Pattern>, reader: Reader<'_, '_>) -> Vec<RankedRow> {
        let positions: Vec<u64> = ranks.iter().map(|rank| self.position(*rank)).collect();
        // Threads that share a regular expression take a lock for each use.
        let with_pattern: HashSet<u64> = match (&self.rows, pattern.cloned()) {
            (Rows::Stored(source, _), Some(pattern)) => {
                source.search(&positions, &pattern, reader.index, reader.decoding).into_iter().collect()
            }
            _ => HashSet::default(),
        };
        let rows = ranks.iter().copied().zip(self.read(&positions, reader));
        rows.map(|(rank, (position, row))| RankedRow { rank, row, has_pattern: with_pattern.contains(&position) })
            .collect()
    }

    /// The outcome is meaningless if the reader has stopped.
    pub(crate) fn run(&self, task: &Task, reader: Reader<'_, '_>) -> Outcome {
        let (cursor, len) = (self.cursor, self.len);
        let found = match *task {
            Task::Search(ref pattern, is_forward) => {
                let ranks = (1..=len).map(|step| if is_forward { cursor + step } else { cursor + len - step } % len);
                let has_text = |_, row: &Row| {
                    let above = row.above.iter().flatten().map(|(text, _)| text);
                    let mut texts = row.cells.iter().map(|cell| &cell.text).chain(above).chain([&row.unlisted]);
                    texts.any(|text| pattern.is_in(text.as_bytes()))
                };
                let found = self.find_with(ranks, (reader, Some(pattern)), has_text);
                found.map(|rank| (rank, rank != cursor && (rank > cursor) == is_forward))
            }
            Task::Marked(true) => self.find(cursor + 1..len, reader, |_, row| row.is_marked).zip(Some(true)),
            Task::Marked(false) => self.find((0..cursor).rev(), reader, |_, row| row.is_marked).zip(Some(true)),
            Task::Seek(column, number) => self.seek(column, number, reader),
            Task::Sort(_) if len > MAX_SORTED => {
                return Outcome::Refused(format!("only {MAX_SORTED} rows can be sorted; filter them first"));
            }
            Task::Sort(column) => {
                let mut keys = Vec::new();
                self.find(0..len, reader, |rank, row| {
                    keys.push((Key::of(row, column), rank));
                    false
                });
                return Outcome::Sorted(
                    sorted(keys, self.columns.get(column).map_or(Align::Left, |it| it.align)).into(),
                );
            }
            Task::Copy { is_all } => return self.copy(is_all, reader),
        };
        found.map_or(Outcome::NotFound, |(rank, is_plain)| Outcome::Found(rank, is_plain))
    }

    #[expect(clippy::cast_precision_loss, reason = "cells have their numbers in this form")]
    fn seek(&self, column: usize, number: i64, reader: Reader<'_, '_>) -> Option<(u64, bool)> {
        let mut next = None::<(f64, u64)>;
        let exact = self.find(0..self.len, reader, |rank, row| {
            let Some(order) = row.cells.get(column).and_then(|cell| cell.order) else { return false };
            if order > number as f64 && next.is_none_or(|(next, _)| order < next) {
                next = Some((order, rank));
            }
            order.total_cmp(&(number as f64)).is_eq()
        });
        exact.zip(Some(true)).or(next.map(|(_, rank)| (rank, false)))
    }

    /// The texts of a row without its decorations.
    fn texts<'r>(&'r self, row: &'r Row) -> impl Iterator<Item = &'r str> {
        let is_data = |(column, _): &(&Column, _)| !column.title.is_empty() || column.wraps;
        self.columns.iter().zip(&row.cells).filter(is_data).map(|(_, cell)| cell.text.as_str())
    }

    fn titles(&self) -> Row {
        Row { cells: self.columns.iter().map(|column| column.title.as_str().into()).collect(), ..Row::default() }
    }

    fn copy(&self, is_all: bool, reader: Reader<'_, '_>) -> Outcome {
        let line = |row: &Row| self.texts(row).map(spreadsheet_cell).collect::<Vec<_>>().join("\t") + "\n";
        let (mut text, mut count) = (if is_all { line(&self.titles()) } else { String::new() }, 0);
        let ranks = if is_all { self.section.clone() } else { self.cursor..self.cursor + 1 };
        let too_long = self.find(ranks, reader, |_, row| {
            text += &line(row);
            count += 1;
            text.len() > MAX_CLIPBOARD
        });
        match too_long {
            Some(_) => Outcome::Refused("too much for the clipboard; save the table instead".to_owned()),
            None if count == 0 => Outcome::Refused("unfold the rows first".to_owned()),
            None => Outcome::Copied(text.into_bytes(), count),
        }
    }

    /// Writes the section of the selected row as CSV, and returns the number of rows.
    pub(crate) fn save(
        &self,
        out: &mut dyn Write,
        changed: &mut ChangedCells,
        reader: Reader<'_, '_>,
    ) -> io::Result<u64> {
        let mut write = |row: &Row| {
            let mut line = Vec::new();
            // A dash only fills an empty cell on the screen.
            csv(
                &mut line,
                self.texts(row).map(|it| if matches!(it, "" | "-") { CellRef::Null } else { CellRef::Text(it.into()) }),
                changed,
            );
            out.write_all(&line)
        };
        let (mut outcome, mut count) = (write(&self.titles()), 0);
        self.find(self.section.clone(), reader, |_, row| {
            if outcome.is_ok() {
                (outcome, count) = (write(row), count + 1);
            }
            outcome.is_err()
        });
        outcome.map(|()| count)
    }
}
