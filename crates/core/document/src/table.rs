//! A table with its values. Each column holds its own cells, so columns can be dropped and reordered freely.

use std::borrow::Cow;
use std::sync::Arc;

use kafkascope_base::table::Align;
use kafkascope_query::cell::Cell;

use super::counted::{Counted, Filtering};
use super::link::Link;

/// A table that is small enough to be kept in memory. It is made by [`Columns`](super::Columns).
#[derive(Debug, Clone)]
pub struct Table {
    pub title: &'static str,
    pub style: Style,
    pub columns: Vec<FilledColumn>,
    pub rows: Vec<Row>,
    /// Sentences below the table, without their periods.
    pub notes: Vec<String>,
    pub filtering: Filtering,
}

/// A part of a table: the columns that name its rows, and the columns whose figures count the same messages.
#[derive(Debug)]
pub struct Part<'t> {
    /// The table's title with the [mark](Filtering::mark) of the figures, if they need one.
    pub marked_title: Option<String>,
    pub table: Cow<'t, Table>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// Figures to look up, as in `stats`. An unknown value is a dash, and Markdown has all columns with exact numbers.
    Data,
    /// An account to read, as in `describe`. Rows can be marked, an unknown value is blank, and the last column wraps.
    Summary,
}

/// The names and the importance of a column.
#[derive(Debug, Clone)]
pub struct Heading {
    /// The name in JSON and CSV.
    pub key: Cow<'static, str>,
    /// The name for people.
    pub title: Cow<'static, str>,
    /// On narrow terminals, columns with the highest numbers are hidden first. 0 is always shown.
    pub priority: u8,
}

/// Where and how people see a column.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Layout {
    /// By default, numbers are aligned to the right, and texts to the left.
    pub align: Option<Align>,
    /// Overviews leave the column out.
    pub is_detail: bool,
    /// The column only says that nothing happened.
    pub is_hidden: bool,
    /// The column has the same value in all rows of a subject: see [`Row::continues_subject`].
    pub is_of_subject: bool,
    /// The column has sentences.
    pub is_remark: bool,
    /// The column has figures that can be bounds.
    pub has_bounds: bool,
}

/// A column with a cell for each row.
#[derive(Debug, Clone)]
pub struct FilledColumn {
    pub heading: Heading,
    pub layout: Layout,
    pub counted: Counted,
    pub cells: Vec<Cell>,
}

/// What is known about a row besides its cells.
#[derive(Debug, Clone, Default)]
pub struct Row {
    /// A finding is about the row.
    pub is_marked: bool,
    /// The row has the subject of the row above, so terminals don't repeat the cells about the subject.
    pub continues_subject: bool,
    /// The row is the last one, and sums up everything that there was no memory to keep apart.
    pub is_others: bool,
    pub link: Option<Arc<Link>>,
}

impl Table {
    /// The number of rows, without that of the others.
    pub fn len(&self) -> usize {
        self.rows.len() - usize::from(self.rows.last().is_some_and(|row| row.is_others))
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn column(&self, key: &str) -> Option<&FilledColumn> {
        self.columns.iter().find(|column| column.heading.key == key)
    }

    /// The tables that people get to see. With a filter, figures that count different things never share one.
    pub fn parts(&self) -> Vec<Part<'_>> {
        let mark = |column: &FilledColumn| self.filtering.mark(column.counted);
        let mut kinds: Vec<&FilledColumn> = Vec::new();
        for column in self.shown_columns().filter(|column| column.counted != Counted::Name) {
            if kinds.iter().all(|known| mark(known) != mark(column)) {
                kinds.push(column);
            }
        }
        if self.columns.iter().all(|column| mark(column).is_none()) || kinds.is_empty() {
            return vec![Part { marked_title: None, table: Cow::Borrowed(self) }];
        }
        // Without a title of its own, a part would seem to be under that of the one before it.
        kinds.sort_by_key(|kind| mark(kind).is_some());

        let mut parts = Vec::new();
        for (number, kind) in (1..).zip(&kinds) {
            let mut table = self.clone();
            table.columns.retain(|column| column.counted == Counted::Name || mark(column) == mark(kind));
            if number < kinds.len() {
                table.notes.clear();
            }
            let marked_title = mark(kind).map(|_| self.filtering.marked(self.title, kind.counted));
            parts.push(Part { marked_title, table: Cow::Owned(table) });
        }
        parts
    }

    /// For formats that keep the table whole: the keys of the columns with a mark. `None` if there are none.
    pub fn unfiltered_keys(&self) -> Option<Cell> {
        let bounds = self.bound_columns();
        let marked = self.columns.iter().chain(&bounds).filter(|column| self.filtering.is_marked(column.counted));
        let keys: Vec<&str> = marked.map(|column| &*column.heading.key).collect();
        (!keys.is_empty()).then(|| Cell::names(keys, false))
    }

    /// For formats that have plain numbers: a further column for each one that can have bounds, which says
    /// `at least`, `at most` or nothing. They follow all others, so that those keep their positions in CSV.
    pub fn bound_columns(&self) -> Vec<FilledColumn> {
        let with_bounds = self.columns.iter().filter(|column| column.layout.has_bounds);
        with_bounds
            .map(|column| FilledColumn {
                heading: Heading { key: column.heading.bound_key().into(), ..column.heading.clone() },
                layout: Layout::default(),
                counted: column.counted,
                cells: column.cells.iter().map(|cell| cell.bound().words().into()).collect(),
            })
            .collect()
    }

    /// Whether people see a column, given enough room.
    pub fn shows(&self, column: &FilledColumn) -> bool {
        self.names_rows(column) || !column.layout.is_hidden && column.cells.iter().any(|cell| !cell.is_empty())
    }

    pub fn shown_columns(&self) -> impl Iterator<Item = &FilledColumn> {
        self.columns.iter().filter(|column| self.shows(column))
    }

    pub fn align(&self, column: &FilledColumn) -> Align {
        if column.is_numeric() && !self.names_rows(column) { Align::Right } else { Align::Left }
    }

    /// Whether a column is the first of a table of data, which names the rows even if it has numbers or nulls.
    pub fn names_rows(&self, column: &FilledColumn) -> bool {
        self.style == Style::Data && self.columns.first().is_some_and(|first| std::ptr::eq(first, column))
    }

    /// Puts the rows with the largest values in a column first. Equal ones keep their order.
    pub fn sort(&mut self, column: usize) {
        let Some(column) = self.columns.get(column) else { return };
        let mut order: Vec<usize> = (0..self.len()).collect();
        order.sort_by(|one, other| column.cell(*other).order(column.cell(*one)));
        self.reorder(order);
    }

    pub fn reverse(&mut self) {
        self.reorder((0..self.len()).rev().collect());
    }

    fn reorder(&mut self, mut order: Vec<usize>) {
        // The row of the others stays last.
        order.extend(self.len()..self.rows.len());
        self.rows = order.iter().filter_map(|row| self.rows.get(*row).cloned()).collect();
        for column in &mut self.columns {
            column.cells = order.iter().map(|row| column.cell(*row).clone()).collect();
        }
    }

    /// Keeps the first rows. If that drops any, the row of the others goes too, because it doesn't include them.
    pub fn truncate(&mut self, limit: usize) {
        if self.len() > limit {
            self.rows.truncate(limit);
            for column in &mut self.columns {
                column.cells.truncate(limit);
            }
        }
    }

    /// If the table has fewer rows than `total`, says so in its first title: `Topic (6 of 40)`.
    pub fn mention_total(&mut self, total: usize) {
        let shown = self.len();
        if shown < total
            && let Some(first) = self.columns.first_mut()
        {
            first.heading.title = format!("{} ({shown} of {total})", first.heading.title).into();
        }
    }

    #[must_use]
    pub fn without_details(mut self) -> Self {
        self.columns.retain(|column| !column.layout.is_detail);
        self
    }

    /// Keeps the columns with the keys of some headings, in their order and under these headings.
    #[must_use]
    pub fn select(self, headings: &[Heading]) -> Self {
        let renamed =
            |heading: &Heading| Some(FilledColumn { heading: heading.clone(), ..self.column(&heading.key)?.clone() });
        Self { columns: headings.iter().filter_map(renamed).collect(), ..self }
    }
}

impl FilledColumn {
    pub fn cell(&self, row: usize) -> &Cell {
        self.cells.get(row).unwrap_or(&Cell::Null)
    }

    pub fn is_numeric(&self) -> bool {
        match self.layout.align {
            Some(align) => align == Align::Right,
            None => !self.cells.iter().any(Cell::is_text),
        }
    }

    /// Shows the column on any terminal, as long as it has values.
    pub fn pin(&mut self) {
        self.heading.priority = 0;
        self.layout.is_hidden = false;
    }
}

impl Heading {
    pub const fn new(key: &'static str, title: &'static str, priority: u8) -> Self {
        Self { key: Cow::Borrowed(key), title: Cow::Borrowed(title), priority }
    }

    /// The key under which programs are told whether a figure is a bound.
    pub(super) fn bound_key(&self) -> String {
        format!("{}_bound", self.key)
    }

    /// Finds a column by its key, with or without the unit, or by its title.
    pub fn position(headings: &[Self], name: &str) -> Option<usize> {
        let plain = |text: &str| text.to_lowercase().replace([' ', '-'], "_");
        let wanted = plain(name);
        let is_similar =
            |Self { key, title, .. }: &Self| [key.trim_end_matches("_ms"), key, title].map(plain).contains(&wanted);
        headings.iter().position(|heading| heading.key == name).or_else(|| headings.iter().position(is_similar))
    }
}
