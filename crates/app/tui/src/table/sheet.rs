//! What a table shows: sections with columns, their rows, and the texts between them.

use std::ops::Range;
use std::sync::Arc;

use kafkascope_base::table::Align;
use kafkascope_base::width::width;
use kafkascope_formats::shorten::is_address;
use kafkascope_index::MessageIndex;
use kafkascope_protocol::dissect::DecodeOptions;
use ratatui::style::Style;

use super::target::Target;
use crate::message::pattern::Pattern;

/// Pieces of text that are drawn one after the other.
pub(crate) type Line = Vec<(String, Style)>;

/// One or more tables, below each other. Its texts are safe to print.
#[derive(Clone, Default)]
pub(crate) struct Sheet {
    pub(super) sections: Vec<Section>,
    pub(super) rows: Rows,
    /// Paragraphs after the last row.
    pub(super) notes: Line,
    pub(super) has_marks: bool,
    /// The position of the row that is selected at first.
    pub(crate) first_selected: u64,
}

/// Consecutive rows with the same columns.
#[derive(Clone, Default)]
pub(super) struct Section {
    /// Paragraphs before the title.
    pub(super) above: Line,
    pub(super) title: Option<(String, Style)>,
    /// Paragraphs about its rows, right after them.
    pub(super) below: Line,
    pub(super) columns: Vec<Column>,
    /// The position of its first row.
    pub(super) start: u64,
}

#[derive(Clone)]
pub(super) enum Rows {
    Made(Arc<Vec<Row>>),
    /// There can be millions, so they are read when they are needed.
    Stored(Arc<dyn Source>, u64),
}

/// Makes rows from the capture.
pub(crate) trait Source: Send + Sync {
    /// Returns a row for each of the positions, which ascend.
    fn read<'p>(&self, positions: &[u64], index: &MessageIndex<'p>, decoding: DecodeOptions<'p>) -> Vec<Row>;

    /// Which of some rows stand for something that has a pattern, although their cells may not.
    fn search<'p>(&self, _: &[u64], _: &Pattern, _: &MessageIndex<'p>, _: DecodeOptions<'p>) -> Vec<u64> {
        Vec::new()
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Column {
    pub(crate) title: String,
    /// Lines that are drawn instead of the title.
    pub(crate) heading: Vec<String>,
    pub(crate) align: Align,
    /// In a narrow window, those with the highest numbers are hidden first. 0 is always shown.
    pub(crate) priority: u8,
    /// The width of its widest cell. A column without contents is hidden.
    pub(crate) width: usize,
    /// Texts aren't shortened further than this.
    pub(crate) min_width: usize,
    /// The width of the widest address that one of its cells starts with, including a `…` after it.
    pub(crate) address_width: usize,
    /// A long text continues in the next lines. Only for the last column.
    pub(crate) wraps: bool,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Row {
    pub(crate) cells: Vec<Cell>,
    pub(crate) target: Target,
    /// Something is wrong with it.
    pub(crate) is_marked: bool,
    /// The number of its first cells that are those of the row above.
    pub(crate) repeated: usize,
    /// Lines before it, which start a new part of its section.
    pub(crate) above: Vec<Line>,
    /// Text that a search finds, although no cell has it.
    pub(crate) unlisted: String,
    /// It is hidden until the row with this [`Target::Unfold`] is opened.
    pub(crate) fold: Option<u64>,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Cell {
    /// What is searched, copied and saved.
    pub(crate) text: String,
    /// By which it is sorted, if not by its text.
    pub(crate) order: Option<f64>,
    pub(crate) style: Style,
    /// Drawn instead of the text.
    pub(crate) drawing: Line,
}

const MIN_TEXT: usize = 16;
/// No window has more room for one column.
const MAX_WIDTH: usize = 400;

impl Default for Rows {
    fn default() -> Self {
        Self::Made(Arc::default())
    }
}

impl Rows {
    pub(super) fn len(&self) -> u64 {
        match self {
            Self::Made(rows) => rows.len() as u64,
            Self::Stored(_, len) => *len,
        }
    }

    /// The rows, if they are in memory.
    pub(super) fn made(&self) -> Option<&[Row]> {
        if let Self::Made(rows) = self { Some(rows) } else { None }
    }
}

impl Sheet {
    /// One table with rows that are read on demand.
    pub(crate) fn stored(columns: Vec<Column>, source: Arc<dyn Source>) -> Self {
        let section = Section { columns, ..Section::default() };
        Self { sections: vec![section], rows: Rows::Stored(source, 0), ..Self::default() }
    }

    /// The position that the next row gets.
    pub(crate) fn next_position(&self) -> u64 {
        self.rows.len()
    }

    /// Adds a paragraph.
    pub(crate) fn text(&mut self, text: impl Into<String>, style: Style) {
        self.notes.push((text.into(), style));
    }

    /// Adds a table, unless it has no rows.
    pub(crate) fn table(&mut self, columns: Vec<Column>, rows: impl IntoIterator<Item = Row>) {
        let Rows::Made(all) = &mut self.rows else { return };
        let (all, mut section) = (Arc::make_mut(all), Section { columns, ..Section::default() });
        section.start = all.len() as u64;
        for row in rows {
            section.measure(&row);
            self.has_marks |= row.is_marked;
            all.push(row);
        }
        if all.len() as u64 > section.start {
            section.above = std::mem::take(&mut self.notes);
            self.sections.push(section);
        }
    }

    /// Adds a table of which only the first rows are shown at first.
    pub(crate) fn folded_table(&mut self, columns: Vec<Column>, mut rows: Vec<Row>, shown: usize) {
        if let hidden @ 2.. = rows.len().saturating_sub(shown) {
            let fold = self.sections.len() as u64;
            rows.iter_mut().skip(shown).for_each(|row| row.fold = Some(fold));
            rows.insert(shown, Row::new(vec![format!("… {hidden} more").into()], Target::Unfold(fold)));
        }
        self.table(columns, rows);
    }

    /// Gives the last table a title, and the notes below it.
    pub(crate) fn caption(&mut self, title: (String, Style), notes: Line) {
        if let Some(section) = self.sections.last_mut() {
            section.title = Some(title);
            section.below = notes;
        }
    }

    /// A table that is alone needs no title besides that of its view.
    pub(crate) fn drop_only_title(&mut self) {
        if let [only] = self.sections.as_mut_slice() {
            only.title = None;
        }
    }

    /// The number of the section that has a row.
    pub(super) fn section_of(&self, position: u64) -> usize {
        self.sections.partition_point(|section| section.start <= position).saturating_sub(1)
    }

    /// The positions of the rows of a section.
    pub(super) fn positions(&self, section: usize) -> Range<u64> {
        let start = |section: usize| self.sections.get(section).map_or(self.rows.len(), |section| section.start);
        start(section)..start(section + 1)
    }
}

impl Section {
    /// Widens the columns for a row.
    pub(super) fn measure(&mut self, row: &Row) {
        if row.cells.len() == self.columns.len() {
            for (column, cell) in self.columns.iter_mut().zip(&row.cells).filter(|(it, _)| it.width < MAX_WIDTH) {
                column.width = column.width.max(cell.width().min(MAX_WIDTH));
                column.address_width = column.address_width.max(cell.address_width());
            }
        }
    }

    /// Whether it is the same table in a newer sheet.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.columns.iter().map(|column| &column.title).eq(other.columns.iter().map(|column| &column.title))
    }
}

impl Column {
    pub(crate) fn new(title: impl Into<String>, align: Align, priority: u8) -> Self {
        Self {
            title: title.into(),
            heading: Vec::new(),
            align,
            priority,
            width: 0,
            min_width: MIN_TEXT,
            address_width: 0,
            wraps: false,
        }
    }

    /// The last column, which is shown in full.
    pub(crate) fn wrapped(title: impl Into<String>) -> Self {
        Self { wraps: true, ..Self::new(title, Align::Left, 0).at_least(20) }
    }

    pub(crate) fn at_least(self, min_width: usize) -> Self {
        Self { min_width, ..self }
    }
}

impl Row {
    /// A row with a single cell in a table of several columns is drawn across them.
    pub(crate) fn new(cells: Vec<Cell>, target: Target) -> Self {
        Self { cells, target, ..Self::default() }
    }

    /// Whether it only stands for folded rows.
    pub(super) fn is_placeholder(&self) -> bool {
        matches!(self.target, Target::Unfold(_))
    }
}

impl Cell {
    #[expect(clippy::cast_precision_loss, reason = "it only decides the order")]
    pub(crate) fn number(text: impl Into<String>, order: i64) -> Self {
        Self { text: text.into(), order: Some(order as f64), ..Self::default() }
    }

    pub(crate) fn drawn(text: String, drawing: Line) -> Self {
        Self { text, drawing, ..Self::default() }
    }

    pub(crate) fn styled(self, style: Style) -> Self {
        Self { style, ..self }
    }

    fn address_width(&self) -> usize {
        let first = self.text.split([',', ' ']).next().unwrap_or_default();
        if self.drawing.is_empty() && is_address(first) { self.text.len().min(first.len() + 1) } else { 0 }
    }

    fn width(&self) -> usize {
        if self.drawing.is_empty() { width(&self.text) } else { self.drawing.iter().map(|(text, _)| width(text)).sum() }
    }
}

impl From<String> for Cell {
    fn from(text: String) -> Self {
        Self { text, ..Self::default() }
    }
}

impl From<&str> for Cell {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}
