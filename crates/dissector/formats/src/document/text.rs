//! Writes a document for a terminal, with an empty line between its blocks.

mod column;

use kafkascope_base::table::wrap;
use kafkascope_base::width::width;
use kafkascope_document::{Block, Document, ListItem, Part, Purpose, Section, Style, Table};

use self::column::{MIN_WRAPPED, TextColumn};
use super::fit::GAP;
use crate::colors::Colors;

/// The room for `! ` before a finding or a row.
const MARGIN: usize = 2;
/// The room for the labels of a section.
const LABELS: usize = 13;
/// The indentation that tells the rest of a wrapped line from the next line.
const HANGING: usize = 2;
const BOLD_YELLOW: &str = "1;33";

pub fn write(document: &Document, width: usize, colors: Colors) -> String {
    lines(document, width, colors).join("\n") + "\n"
}

pub fn lines(document: &Document, width: usize, colors: Colors) -> Vec<String> {
    let mut writer = Writer { width, colors, lines: Vec::new() };
    for block in &document.blocks {
        if !writer.lines.is_empty() {
            writer.lines.push(String::new());
        }
        writer.block(block);
    }
    writer.lines
}

struct Writer {
    width: usize,
    colors: Colors,
    lines: Vec<String>,
}

impl Writer {
    fn block(&mut self, block: &Block) {
        match block {
            Block::Title(title) => self.sentence(Purpose::Heading, title),
            Block::Lines(lines) => self.lines.extend_from_slice(lines),
            Block::Sentences(purpose, texts) => texts.iter().for_each(|text| self.sentence(*purpose, text)),
            Block::List(items) => self.lines.extend(items.iter().flat_map(ListItem::plain_lines)),
            Block::Section(section) => self.section(section),
            Block::Table(table) => self.parts(table),
        }
    }

    fn sentence(&mut self, purpose: Purpose, text: &str) {
        match purpose {
            Purpose::Heading => {
                self.lines.extend(wrap(text, self.width, 0).iter().map(|line| self.colors.heading(line)));
            }
            Purpose::Finding => {
                let mut lines = wrap(text, self.width, MARGIN).into_iter();
                if let Some(first) = lines.next() {
                    self.marked_line(first.trim_start());
                }
                self.lines.extend(lines);
            }
            Purpose::Remark | Purpose::Closing => self.lines.extend(wrap(text, self.width, 0)),
        }
    }

    fn marked_line(&mut self, text: &str) {
        self.lines.push(format!("{} {text}", self.colors.with(BOLD_YELLOW, "!")));
    }

    fn section(&mut self, section: &Section) {
        self.lines.push(self.colors.heading(&section.title));
        let room = self.width.saturating_sub(LABELS).max(MIN_WRAPPED);
        let mut previous_label = "";
        for line in &section.lines {
            for (number, part) in wrap(&line.text, room, HANGING).iter().enumerate() {
                let label = if line.label == previous_label { String::new() } else { format!("  {}", line.label) };
                let part = if number == 0 { part.trim_start() } else { part };
                self.lines.push(self.colors.dim(format!("{label:LABELS$}")) + part);
                previous_label = line.label;
            }
        }
    }

    fn parts(&mut self, whole: &Table) {
        for (position, Part { marked_title, table }) in whole.parts().into_iter().enumerate() {
            if position > 0 {
                self.lines.push(String::new());
            }
            if let Some(title) = marked_title {
                self.sentence(Purpose::Heading, &title);
            }
            self.table(&table);
        }
    }

    fn table(&mut self, table: &Table) {
        let margin = if table.style == Style::Summary { MARGIN } else { 0 };
        let indent = " ".repeat(margin);
        let mut columns = column::fitted(table, self.width.saturating_sub(margin));
        let mut continuations = match table.style {
            Style::Data => Vec::new().into_iter(),
            Style::Summary => self.wrap_last(&mut columns).into_iter(),
        };
        let titles = side_by_side(columns.iter().map(TextColumn::padded_title));
        self.lines.push(self.colors.heading(format!("{indent}{titles}")));
        for (position, row) in table.rows.iter().enumerate() {
            let cells = side_by_side(columns.iter().map(|column| column.padded_cell(position)));
            if row.is_marked {
                self.marked_line(&cells);
            } else {
                self.lines.push(format!("{indent}{cells}"));
            }
            self.lines.extend(continuations.next().unwrap_or_default());
        }
        for note in &table.notes {
            self.lines.extend(wrap(note, self.width, margin));
        }
    }

    /// Leaves in each cell of the last column what fits into its line. Returns the further lines of each row.
    fn wrap_last(&self, columns: &mut [TextColumn]) -> Vec<Vec<String>> {
        let Some((last, others)) = columns.split_last_mut() else { return Vec::new() };
        let start = MARGIN + others.iter().map(|column| column.width + GAP).sum::<usize>();
        let room = self.width.saturating_sub(start).max(MIN_WRAPPED);
        let mut continuations = Vec::new();
        for cell in &mut last.cells {
            let mut parts = wrap(cell, room, 0).into_iter();
            *cell = parts.next().unwrap_or_default();
            // The rest extends to the left, so that it takes one line, but not so far that it looks like a row.
            let rest = parts.collect::<Vec<_>>().join(" ");
            let indent = start.min(self.width.saturating_sub(width(&rest))).max(MARGIN + 2 * HANGING);
            continuations.push(wrap(&rest, self.width, indent));
        }
        continuations
    }
}

fn side_by_side(cells: impl Iterator<Item = String>) -> String {
    let mut line = cells.collect::<Vec<_>>().join(&" ".repeat(GAP));
    line.truncate(line.trim_end().len());
    line
}
