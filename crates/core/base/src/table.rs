//! Tables and wrapped text for terminals.

use std::borrow::Cow;

use textwrap::{Options, WordSplitter};

use crate::width::start;
pub use crate::width::width as columns;

/// Alignment of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Align {
    /// For words.
    Left,
    /// For numbers.
    Right,
}

/// Rows of text in aligned columns.
#[derive(Debug, Clone)]
pub struct Table {
    /// With their minimum widths.
    columns: Vec<(Align, usize)>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Creates a table without rows.
    pub fn new(columns: &[Align]) -> Self {
        Self::with_widths(columns.iter().map(|align| (*align, 0)))
    }

    /// Creates a table whose columns are at least this wide.
    pub(crate) fn with_widths(columns: impl IntoIterator<Item = (Align, usize)>) -> Self {
        Self { columns: columns.into_iter().collect(), rows: Vec::new() }
    }

    /// Adds a row. Excess cells are ignored.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        self.rows.push(cells.into_iter().collect());
    }

    /// Formats the rows as lines, with two spaces between columns. Columns are as wide as their widest cell. The last
    /// one is truncated so that lines fit into `width`.
    pub fn lines(&self, width: usize) -> Vec<String> {
        let cells = |column: usize| self.rows.iter().filter_map(move |row| row.get(column)).map(|cell| columns(cell));
        let widths: Vec<usize> =
            self.columns.iter().enumerate().map(|(column, (_, min))| cells(column).fold(*min, usize::max)).collect();
        self.rows.iter().map(|row| self.line(row, &widths, width)).collect()
    }

    fn line(&self, row: &[String], widths: &[usize], width: usize) -> String {
        let mut line = String::new();
        for (index, ((cell, wide), (align, _))) in row.iter().zip(widths).zip(&self.columns).enumerate() {
            if index > 0 {
                line.push_str("  ");
            }
            let gap = " ".repeat(wide.saturating_sub(columns(cell)));
            let is_last = index + 1 == self.columns.len();
            match align {
                Align::Right => line.extend([&gap, cell.as_str()]),
                Align::Left if is_last && index > 0 => {
                    line.push_str(&truncate(cell, width.saturating_sub(columns(&line))));
                }
                Align::Left => line.extend([cell.as_str(), &gap]),
            }
        }
        line.truncate(line.trim_end().len());
        line
    }
}

/// Truncates a text to `width` columns, including `...`.
pub fn truncate(text: &str, width: usize) -> String {
    if columns(text) <= width {
        return text.to_owned();
    }
    let mut kept = start(text, width.saturating_sub(2)).into_owned();
    kept.pop();
    format!("{}...", kept.trim_end())
}

/// Wraps a text at spaces into lines of at most `width` columns, each indented by `indent` spaces.
pub fn wrap(text: &str, width: usize, indent: usize) -> Vec<String> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let lines = break_lines(&text, width.saturating_sub(indent));
    lines.iter().filter(|line| !line.is_empty()).map(|line| format!("{:indent$}{line}", "")).collect()
}

/// Breaks a text at spaces. A word that is longer than a line stays whole.
pub fn break_lines(text: &str, width: usize) -> Vec<Cow<'_, str>> {
    textwrap::wrap(text, Options::new(width).break_words(false).word_splitter(WordSplitter::NoHyphenation))
}
