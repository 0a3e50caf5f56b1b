//! The table that all views are made of: its cursor, order, folds and search.
//!
//! A row has a *position* in the [`Sheet`], a *rank* in the sorted order, and an *index* among the rows that aren't
//! folded. The cursor is an index.

pub(crate) mod draw;
mod fit;
mod names;
pub(crate) mod scan;
pub(crate) mod sheet;
pub(crate) mod target;

use std::ops::RangeInclusive;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_config::action::Motion;
use ratatui::layout::Rect;

use self::scan::{Key, Snapshot, sorted};
use self::sheet::{Row, Rows, Sheet};
use self::target::Target;
use crate::draw::scroll::Scroll;
use crate::jobs::worker::Worker;
use crate::message::pattern::Pattern;

/// Reads the stored rows at some positions.
pub(crate) type Loader = Worker<(Snapshot, Vec<u64>), Vec<(u64, Row)>>;
/// Recognizes a row.
type Wanted = Box<dyn Fn(&Target) -> bool>;

#[derive(Default)]
pub(crate) struct Table {
    sheet: Sheet,
    /// Stored rows by position.
    loaded: HashMap<u64, Row>,
    loader: Option<Loader>,
    /// The loaded rows may have changed. They are shown until they are read again.
    is_outdated: bool,
    /// The sorted section and its column.
    sort: Option<(usize, usize)>,
    /// Positions by rank. Stored rows that arrive after the sort are missing.
    order: Option<Arc<[u64]>>,
    /// Ranks by index, for rows in memory.
    shown: Vec<u64>,
    unfolded: HashSet<u64>,
    scroll: Scroll,
    /// The row to select once there is a sheet.
    wanted: Option<Wanted>,
    /// The last search, as typed and parsed.
    pub(crate) pattern: Option<(String, Pattern)>,
    /// Positions of rows that are highlighted besides the cursor.
    pub(crate) range: Option<RangeInclusive<u64>>,
    /// The message of the selected row is shown below the table.
    pub(crate) is_row_opened: bool,
    /// Where the rows are drawn.
    area: Rect,
    names: names::ColumnNames,
}

/// More stored rows than these aren't kept.
const MAX_LOADED: usize = 2048;

impl Table {
    pub(crate) fn with_loader(loader: Loader) -> Self {
        Self { loader: Some(loader), ..Self::default() }
    }

    /// Forgets the rows, and what the user did with them.
    pub(crate) fn clear(&mut self) {
        self.forget_loaded();
        *self = Self { loader: self.loader.take(), wanted: self.wanted.take(), area: self.area, ..Self::default() };
    }

    fn forget_loaded(&mut self) {
        self.loaded.clear();
        self.loader.iter_mut().for_each(Worker::cancel);
    }

    /// Shows a newer sheet with the same order and folds. The selected row stays selected.
    pub(crate) fn replace(&mut self, mut sheet: Sheet) {
        self.names = names::ColumnNames::default();
        if let Rows::Stored(_, len) = &mut sheet.rows {
            *len = self.sheet.rows.len();
            self.sheet = sheet;
            return self.forget_loaded();
        }
        // At the beginning, the most important rows are of interest.
        let keeps_selection = self.scroll.cursor > 0 || self.is_row_opened;
        let selected = if keeps_selection { self.selected().map(|row| row.target.clone()) } else { None };
        self.sort = self.sort.and_then(|(section, column)| {
            let section = self.sheet.sections.get(section)?;
            Some((sheet.sections.iter().position(|it| it.is_same(section))?, column))
        });
        let is_first = std::mem::replace(&mut self.sheet, sheet).rows.len() == 0;
        self.arrange();
        if is_first {
            self.select(self.sheet.first_selected);
        }
        let Scroll { cursor, top } = self.scroll;
        let is_same =
            |index: &u64| self.row(*index).zip(selected.as_ref()).is_some_and(|(it, to)| it.target.is_same(to));
        let found = (0..self.len()).filter(is_same).min_by_key(|index| index.abs_diff(cursor)).unwrap_or(cursor);
        self.scroll = Scroll { cursor: found, top: found.saturating_sub(cursor.saturating_sub(top)) };
        self.reveal();
        if let Some(wanted) = self.wanted.take() {
            self.select_where(wanted);
        }
    }

    /// Sets the number of stored rows.
    pub(crate) fn grow(&mut self, count: u64) {
        if let Rows::Stored(_, len) = &mut self.sheet.rows {
            *len = count;
        }
    }

    pub(crate) fn reload(&mut self) {
        self.is_outdated = true;
    }

    /// Sorts and folds the rows in memory.
    fn arrange(&mut self) {
        let Some(rows) = self.sheet.rows.made() else { return };
        let sorted_rows = self.sort.map_or_default(|(section, _)| self.sheet.positions(section));
        self.order = self.sort.and_then(|(section, column)| {
            let align = self.sheet.sections.get(section)?.columns.get(column)?.align;
            let keys = sorted_rows.clone().filter_map(|at| Some((Key::of(rows.get(at as usize)?, column), at)));
            let order = sorted(keys.collect(), align);
            Some((0..sorted_rows.start).chain(order).chain(sorted_rows.end..rows.len() as u64).collect())
        });
        // Folds depend on the original order.
        let is_shown = |rank: &u64| {
            let is_open = |fold: u64| sorted_rows.contains(rank) || self.unfolded.contains(&fold);
            rows.get(self.position_of(*rank) as usize).is_some_and(|row| match row.target {
                Target::Unfold(fold) => !is_open(fold),
                _ => row.fold.is_none_or(is_open),
            })
        };
        self.shown = (0..rows.len() as u64).filter(is_shown).collect();
    }

    pub(crate) fn len(&self) -> u64 {
        match (&self.sheet.rows, &self.order) {
            (Rows::Made(_), _) => self.shown.len() as u64,
            (_, Some(order)) => order.len() as u64,
            (Rows::Stored(_, len), None) => *len,
        }
    }

    /// Whether it has neither rows nor texts.
    pub(crate) fn is_blank(&self) -> bool {
        self.len() == 0 && self.sheet.notes.is_empty()
    }

    fn rank(&self, index: u64) -> u64 {
        self.shown.get(index as usize).copied().unwrap_or(index)
    }

    fn position_of(&self, rank: u64) -> u64 {
        self.order.as_ref().and_then(|order| order.get(rank as usize)).copied().unwrap_or(rank)
    }

    fn section_at(&self, index: u64) -> usize {
        self.sheet.section_of(self.rank(index))
    }

    /// `None` also for a stored row that isn't loaded yet.
    fn row(&self, index: u64) -> Option<&Row> {
        let position = (index < self.len()).then_some(self.position_of(self.rank(index)))?;
        self.sheet.rows.made().map_or_else(|| self.loaded.get(&position), |rows| rows.get(position as usize))
    }

    pub(crate) fn selected(&self) -> Option<&Row> {
        self.row(self.scroll.cursor)
    }

    /// The position of the selected row in the sheet.
    pub(crate) fn selected_position(&self) -> Option<u64> {
        (self.scroll.cursor < self.len()).then(|| self.position_of(self.rank(self.scroll.cursor)))
    }

    /// The selected row, from 1, and the number of rows.
    pub(crate) fn place(&self) -> (u64, u64) {
        ((self.scroll.cursor + 1).min(self.len()), self.len())
    }

    /// Selects the row at a position of the sheet.
    pub(crate) fn select(&mut self, position: u64) {
        if self.selected_position() != Some(position) {
            let rank = self.order.as_ref().and_then(|order| order.iter().position(|it| *it == position));
            if rank.is_none() && self.order.is_some() && position < self.sheet.rows.len() {
                // It has arrived after the sort.
                (self.sort, self.order) = (None, None);
            }
            self.select_rank(rank.map_or(position, |rank| rank as u64));
        }
    }

    /// Selects a row by its place in the sorted order, and unfolds it.
    pub(crate) fn select_rank(&mut self, rank: u64) {
        let mut index = rank;
        if let Some(rows) = self.sheet.rows.made() {
            let fold = rows.get(self.position_of(rank) as usize).and_then(|row| row.fold);
            if let Some(fold) = fold.filter(|_| self.shown.binary_search(&rank).is_err()) {
                self.unfold(fold);
            }
            index = self.shown.partition_point(|it| *it < rank) as u64;
        }
        self.scroll.jump(index, self.len(), self.page());
        self.reveal();
    }

    /// Selects the first shown row in memory that is wanted: now or, without rows, in the next sheet.
    pub(crate) fn select_where(&mut self, is_wanted: impl Fn(&Target) -> bool + 'static) {
        if self.shown.is_empty() {
            self.wanted = Some(Box::new(is_wanted));
        } else if let Some(index) = (0..self.len()).find(|it| self.row(*it).is_some_and(|row| is_wanted(&row.target))) {
            self.select_rank(self.rank(index));
        }
    }

    /// Scrolls to the last section whose first column has this title, and unfolds it. Returns false if there is none.
    pub(crate) fn go_to_section(&mut self, title: &str) -> bool {
        let has_title = |section: &sheet::Section| section.columns.first().is_some_and(|column| column.title == title);
        let Some(section) = self.sheet.sections.iter().rposition(has_title) else { return false };
        self.unfold(section as u64);
        self.select_rank(self.sheet.positions(section).start);
        self.scroll.top = self.scroll.cursor;
        self.reveal();
        true
    }

    pub(crate) fn unfold(&mut self, fold: u64) {
        self.unfolded.insert(fold);
        self.arrange();
    }

    pub(crate) fn apply(&mut self, motion: Motion) {
        let cursor = self.scroll.cursor;
        match motion {
            Motion::Left | Motion::Right if !self.shown.is_empty() => {
                let starts_part = |index: &u64| self.starts_section(*index) || !self.lines_above(*index).is_empty();
                let found = match motion {
                    Motion::Left => (0..cursor).rfind(starts_part),
                    _ => (cursor + 1..self.len()).find(starts_part),
                };
                self.scroll = found.map_or(self.scroll, |index| Scroll { cursor: index, top: index });
            }
            Motion::PageUp | Motion::PageDown | Motion::HalfPageUp | Motion::HalfPageDown => {
                self.scroll.apply(motion, self.len(), self.page());
            }
            _ => {
                let top = self.scroll.top;
                self.scroll.apply(motion, self.len(), 1);
                self.scroll.top = top;
            }
        }
        self.reveal();
    }

    /// Scrolls without the cursor, which only moves to stay visible.
    pub(crate) fn scroll(&mut self, down: bool, rows: u64) {
        let Scroll { cursor, top } = self.scroll;
        let top = if down { (top + rows).min(self.last_top()) } else { top.saturating_sub(rows) };
        self.scroll.top = top;
        self.scroll.cursor = cursor.clamp(top, top + self.page() - 1);
    }

    /// The title of the sorted column, and the number of rows that have arrived since.
    pub(crate) fn sorted_by(&self) -> Option<(&str, u64)> {
        let (section, column) = self.sort?;
        let newer = self.sheet.rows.len() - self.order.as_ref().map_or(self.sheet.rows.len(), |it| it.len() as u64);
        Some((&self.sheet.sections.get(section)?.columns.get(column)?.title, newer))
    }

    /// The visible column after the sorted one, in the section of the selected row.
    pub(crate) fn next_sort(&self) -> Option<(usize, usize)> {
        let section = self.section_at(self.scroll.cursor);
        let columns = &self.sheet.sections.get(section)?.columns;
        let current = self.sort.filter(|(sorted, _)| *sorted == section).map(|(_, column)| column);
        let visible = fit::columns(columns, self.room(), None).into_iter().map(|(column, _)| column);
        let mut titled = visible.filter(|column| columns.get(*column).is_some_and(|it| !it.title.is_empty()));
        Some((section, titled.find(|column| Some(*column) > current)?))
    }

    /// Sorts a section by a column, or restores the order. Returns the column if its rows have to be read first; their
    /// order is then passed to [`Table::use_order`].
    pub(crate) fn sort(&mut self, by: Option<(usize, usize)>) -> Option<usize> {
        let selected = self.selected_position();
        (self.sort, self.order) = (by.filter(|by| self.sort != Some(*by)), None);
        self.arrange();
        match self.sort {
            Some((_, column)) if self.sheet.rows.made().is_none() => return Some(column),
            Some((section, _)) => self.select_rank(self.sheet.positions(section).start),
            None => {
                // A row that is folded again leaves the cursor on the next one.
                let index = selected.map(|it| self.sheet.rows.made().map_or(it, |_| self.index_of(it)));
                self.scroll.jump(index.unwrap_or(0), self.len(), self.page());
                self.reveal();
            }
        }
        None
    }

    /// The last shown row up to a rank.
    fn index_of(&self, rank: u64) -> u64 {
        self.shown.partition_point(|it| *it <= rank).saturating_sub(1) as u64
    }

    /// Returns the title of the sorted column, unless the rows were replaced meanwhile.
    pub(crate) fn use_order(&mut self, order: Arc<[u64]>) -> Option<&str> {
        self.sort?;
        (self.order, self.scroll) = (Some(order), Scroll::default());
        Some(self.sorted_by()?.0)
    }

    /// The rows as they are now, for work on another thread.
    pub(crate) fn snapshot(&self) -> Snapshot {
        let section = self.section_at(self.scroll.cursor);
        let len = self.order.as_ref().map_or(self.sheet.rows.len(), |order| order.len() as u64);
        let ranks = self.sheet.positions(section);
        Snapshot {
            rows: self.sheet.rows.clone(),
            order: self.order.clone(),
            len,
            cursor: self.rank(self.scroll.cursor),
            section: ranks.start..ranks.end.min(len),
            columns: self.sheet.sections.get(section).map_or_default(|it| it.columns.clone()),
        }
    }

    /// The positions of the stored rows that may be visible.
    fn visible_positions(&self) -> impl Iterator<Item = u64> {
        let end = self.len().min(self.scroll.top + u64::from(self.area.height.max(1)));
        (self.scroll.top..end).filter(|_| self.loader.is_some()).map(|index| self.position_of(index))
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.visible_positions().any(|position| !self.loaded.contains_key(&position))
    }

    /// Takes the rows that were read, and asks for the visible ones that are missing.
    pub(crate) fn load(&mut self) {
        let Some(loader) = &mut self.loader else { return };
        let (rows, is_busy) = (loader.replies(), loader.is_busy());
        for rows in rows {
            for (position, row) in rows {
                self.sheet.sections.iter_mut().for_each(|section| section.measure(&row));
                self.loaded.insert(position, row);
            }
            // The headings only take their line once there are columns.
            self.reveal();
        }
        if is_busy {
            return;
        }
        let (mut wanted, is_outdated) =
            (self.visible_positions().collect::<Vec<_>>(), std::mem::take(&mut self.is_outdated));
        if is_outdated || self.loaded.len() > MAX_LOADED {
            self.loaded.retain(|position, _| wanted.contains(position));
        }
        wanted.retain(|position| is_outdated || !self.loaded.contains_key(position));
        let job = (!wanted.is_empty()).then(|| (self.snapshot(), wanted));
        self.loader.iter_mut().zip(job).for_each(|(loader, job)| loader.start(job));
    }
}
