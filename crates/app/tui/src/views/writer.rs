//! Writes the documents of `stats` and `describe` onto the sheet that the screen scrolls through.

use std::sync::Arc;

use kafkascope_base::table::Align;
use kafkascope_document::{self as document, Block, FilledColumn, ListItem, Part, Purpose, Section, Table};
use kafkascope_formats::document::cell;
use kafkascope_render::regions::Region;
use ratatui::style::Style;

use crate::draw::theme::Theme;
use crate::table::sheet::{Cell, Column, Line, Row, Sheet};
use crate::table::target::Target;

/// Rows of a table at most, and before the rest is folded.
pub(super) const MAX_ROWS: usize = 5000;
const FIRST_ROWS: usize = 8;
/// Width of a list of names at most.
const MAX_CELL: usize = 100;
/// The name that a row is about isn't shortened further than this. Less important columns are hidden instead.
const MIN_SUBJECT: usize = 24;

pub(super) struct Writer {
    sheet: Sheet,
    theme: Theme,
    /// Where findings and remarks lead.
    target: Target,
    /// The findings and remarks since the last other block. They share a table, so that they can be selected.
    sentences: Vec<Row>,
    /// A title says what its table counts, which the title of the view doesn't.
    has_marked_title: bool,
}

impl Writer {
    pub(super) fn new(theme: Theme, target: Target) -> Self {
        Self { sheet: Sheet::default(), theme, target, sentences: Vec::new(), has_marked_title: false }
    }

    pub(super) fn block(&mut self, block: Block) {
        match block {
            Block::Title(title) => self.paragraphs([title], Style::new()),
            Block::Lines(lines) => self.paragraphs(lines, Style::new()),
            Block::List(items) => self.paragraphs(items.iter().flat_map(ListItem::plain_lines), Style::new()),
            Block::Sentences(Purpose::Heading | Purpose::Closing, texts) => self.paragraphs(texts, self.theme.faint()),
            Block::Sentences(purpose @ (Purpose::Finding | Purpose::Remark), texts) => {
                for text in texts {
                    let row = Row::new(vec![text.into()], self.target.clone());
                    self.sentences.push(Row { is_marked: purpose == Purpose::Finding, ..row });
                }
            }
            Block::Section(section) => self.section(section),
            Block::Table(table) => self.table(&table, FIRST_ROWS, |row| linked_target(&table, row)),
        }
    }

    /// Selects a row of the next table when the sheet is first shown.
    pub(super) fn preselect(&mut self, row: usize) {
        self.end_sentences();
        self.sheet.first_selected = self.sheet.next_position() + row as u64;
    }

    /// Adds a table with `unfolded` rows before the fold. `target` says where the row at a position leads.
    pub(super) fn table(&mut self, whole: &Table, unfolded: usize, target: impl Fn(usize) -> Target) {
        let parts = whole.parts();
        // A long part would hide that another one follows.
        let unfolded = if parts.len() > 1 { FIRST_ROWS } else { unfolded };
        for Part { marked_title, table } in parts {
            self.has_marked_title |= marked_title.is_some();
            self.part(&table, marked_title.unwrap_or_else(|| table.title.to_owned()), unfolded, &target);
        }
    }

    fn part(&mut self, table: &Table, title: String, unfolded: usize, target: &dyn Fn(usize) -> Target) {
        self.end_sentences();
        let of_subject = table.columns.iter().take_while(|column| column.layout.is_of_subject).count();
        let mut rows = Vec::new();
        for (position, row) in table.rows.iter().take(table.len().min(MAX_ROWS)).enumerate() {
            let repeated = if row.continues_subject { of_subject } else { 0 };
            rows.push(Row { is_marked: row.is_marked, repeated, ..Row::new(Vec::new(), target(position)) });
        }
        for (position, column) in table.columns.iter().enumerate() {
            // A column without a width is hidden, but still copied and saved.
            let drawing = if table.shows(column) { Line::new() } else { vec![(String::new(), Style::new())] };
            for (row, value) in rows.iter_mut().zip(&column.cells) {
                // The screen shortens single names when it knows the width of their column.
                let room = if matches!(value, document::Cell::Names(..)) { MAX_CELL } else { usize::MAX };
                let text = cell::text_in(table.style, value, room);
                let style = match value.number() {
                    _ if position == 0 => self.theme.region(Region::RequestBody),
                    _ if column.layout.is_remark && row.is_marked => self.theme.error(),
                    Some(count) if count > 0.0 && column.heading.key == "errors" => self.theme.error(),
                    _ if matches!(text.as_str(), "0" | "-") => self.theme.faint(),
                    _ => Style::new(),
                };
                row.cells.push(Cell { order: value.number(), style, ..Cell::drawn(text, drawing.clone()) });
            }
        }
        let columns = table.columns.iter().map(|column| screen_column(table, column)).collect();
        if rows.is_empty() {
            return;
        }
        self.sheet.folded_table(columns, rows, unfolded);
        let notes = limit_note(table.len()).into_iter().chain(table.notes.iter().cloned());
        let notes = notes.map(|note| (note, self.theme.faint())).collect();
        self.sheet.caption((title, self.theme.focused_heading()), notes);
    }

    pub(super) fn finish(mut self) -> Sheet {
        self.end_sentences();
        if !self.has_marked_title {
            self.sheet.drop_only_title();
        }
        self.sheet
    }

    fn paragraphs(&mut self, texts: impl IntoIterator<Item = String>, style: Style) {
        self.end_sentences();
        for text in texts {
            self.sheet.text(text, style);
        }
    }

    fn section(&mut self, Section { title, filter, lines, .. }: Section) {
        self.end_sentences();
        // In a line of its own, the title may extend over the second column.
        let labels = Column { heading: vec![title.clone(), String::new()], ..Column::new(title, Align::Left, 0) };
        let rows = lines.into_iter().map(|line| {
            Row::new(
                vec![Cell::from(line.label).styled(self.theme.faint()), line.text.into()],
                Target::Filter(filter.clone()),
            )
        });
        self.sheet.table(vec![labels, Column::wrapped("")], rows);
    }

    fn end_sentences(&mut self) {
        self.sheet.table(vec![Column::wrapped("")], self.sentences.drain(..));
    }
}

fn screen_column(table: &Table, column: &FilledColumn) -> Column {
    let title = &*column.heading.title;
    if column.layout.is_remark {
        return Column::wrapped(title);
    }
    let on_screen = Column::new(title, table.align(column), column.heading.priority);
    if table.names_rows(column) { on_screen.at_least(MIN_SUBJECT) } else { on_screen }
}

/// Where the link of a row leads. A row of data that has no description, such as an API, leads to its messages.
pub(super) fn linked_target(table: &Table, row: usize) -> Target {
    match table.rows.get(row).and_then(|row| row.link.as_ref()) {
        Some(link) if table.style == document::Style::Data && link.scope.is_all() => {
            Target::Filter(link.filter.clone())
        }
        Some(link) => Target::Subject(Arc::clone(link)),
        None => Target::Nothing,
    }
}

/// Says how many rows of a table are missing, after that table.
pub(super) fn note_limit(sheet: &mut Sheet, count: usize, style: Style) {
    if let Some(note) = limit_note(count) {
        sheet.text(note, style);
    }
}

fn limit_note(count: usize) -> Option<String> {
    (count > MAX_ROWS).then(|| format!("{} more; filter the messages to see them", count - MAX_ROWS))
}
