//! Tables and wrapped text for terminals.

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
    columns: Vec<Align>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Creates a table without rows.
    pub fn new(columns: &[Align]) -> Self {
        Self { columns: columns.to_vec(), rows: Vec::new() }
    }

    /// Adds a row. Excess cells are ignored.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        self.rows.push(cells.into_iter().collect());
    }

    /// Formats the rows as lines, with two spaces between columns. Columns are as wide as their widest cell. The last
    /// one is truncated so that lines fit into `width`.
    pub fn lines(&self, width: usize) -> Vec<String> {
        let widths: Vec<usize> = (0..self.columns.len())
            .map(|column| self.rows.iter().filter_map(|row| row.get(column)).map(|cell| columns(cell)).max())
            .map(Option::unwrap_or_default)
            .collect();
        self.rows.iter().map(|row| self.line(row, &widths, width)).collect()
    }

    fn line(&self, row: &[String], widths: &[usize], width: usize) -> String {
        let mut line = String::new();
        for (index, ((cell, wide), align)) in row.iter().zip(widths).zip(&self.columns).enumerate() {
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

/// Returns the width of a text, assuming one column per character.
pub fn columns(text: &str) -> usize {
    text.chars().count()
}

/// Truncates a text to `width` columns, including `...`.
pub fn truncate(text: &str, width: usize) -> String {
    if columns(text) <= width {
        return text.to_owned();
    }
    let kept: String = text.chars().take(width.saturating_sub(3)).collect();
    format!("{}...", kept.trim_end())
}

/// Wraps a text at spaces into lines of at most `width` columns, each indented by `indent` spaces.
pub fn wrap(text: &str, width: usize, indent: usize) -> Vec<String> {
    let mut lines = Vec::new();
    let mut line = String::new();
    for word in text.split_whitespace() {
        if !line.is_empty() && indent + columns(&line) + 1 + columns(word) > width {
            lines.push(format!("{}{line}", " ".repeat(indent)));
            line.clear();
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    if !line.is_empty() {
        lines.push(format!("{}{line}", " ".repeat(indent)));
    }
    lines
}
