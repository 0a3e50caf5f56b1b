//! Differences in words, and how each format draws them.

use std::io;

use askama::Template;
use kafkascope_base::table::{columns, wrap};
use kafkascope_document::{self as document, Block, Columns, Counted, Document, Filtering, Purpose};
use kafkascope_formats::document::json::Json;
use kafkascope_formats::document::markdown;
use kafkascope_formats::escape;

use super::{DiffFormat, DiffOptions, SIDES};
use crate::html;

/// Texts are escaped for terminals.
#[derive(Debug, Default)]
pub struct Page {
    /// What is compared.
    pub sources: [String; 2],
    pub sections: Vec<Section>,
    /// Sentences without a period.
    pub closing: Vec<String>,
    /// For a web page: each side with its flows, as HTML.
    pub flows: Vec<(&'static str, String)>,
}

#[derive(Debug)]
pub struct Section {
    pub title: String,
    pub rows: Vec<Row>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Row {
    pub label: String,
    /// Empty where it doesn't exist.
    pub cells: [String; 2],
    pub remark: String,
}

/// Values are aligned after labels of up to this width.
const MAX_LABEL: usize = 40;

#[derive(Template)]
#[template(path = "diff.html")]
struct Body<'a> {
    title: &'a str,
    selection: Option<&'a str>,
    page: &'a Page,
}

impl DiffOptions {
    pub fn draw<'a>(&self, page: impl FnOnce() -> Page, json: impl FnOnce() -> Json<'a>) -> io::Result<String> {
        Ok(match self.format {
            DiffFormat::Json => json().into_text(),
            DiffFormat::Text => self.text(&page()),
            DiffFormat::Markdown => markdown::write(&document(page())),
            DiffFormat::Html => {
                let title = &format!("What differs in {}", self.subject.name);
                html::page(title, &Body { title, selection: self.subject.selection.as_deref(), page: &page() })?
            }
        })
    }

    /// The number of items to show.
    pub fn limit(&self, usual: usize) -> usize {
        if self.all { usize::MAX } else { usual }
    }

    fn text(&self, page: &Page) -> String {
        let mut lines = Vec::new();
        for (side, source) in SIDES.iter().zip(&page.sources) {
            lines.extend(self.hanging(&format!("{side:8}"), source));
        }
        let labels = page.sections.iter().flat_map(|section| &section.rows).map(|row| columns(&row.label));
        let indent = labels.filter(|width| *width <= MAX_LABEL).max().unwrap_or(0);
        for section in &page.sections {
            lines.push(String::new());
            lines.extend(self.hanging("", &section.title).map(|line| self.colors.heading(line)));
            lines.extend(section.rows.iter().flat_map(|row| self.row(row, indent)));
        }
        lines.push(String::new());
        lines.extend(page.closing.iter().flat_map(|line| self.hanging("", line)));
        lines.join("\n") + "\n"
    }

    /// Writes a row in one line if that fits, and else like a patch.
    fn row(&self, Row { label, cells: [before, after], remark }: &Row, indent: usize) -> Vec<String> {
        let remark = if remark.is_empty() { String::new() } else { format!(" ({remark})") };
        let gap = " ".repeat(indent.saturating_sub(columns(label)));
        let line = format!("  {label}{gap}  {before} → {after}{remark}");
        if columns(&line) <= self.width && !before.is_empty() && !after.is_empty() {
            return vec![escape::visible(&line).into_owned()];
        }
        let mut lines: Vec<String> = self.hanging("  ", &format!("{label}{remark}")).collect();
        for (sign, color, cell) in [("    - ", "31", before), ("    + ", "32", after)] {
            lines.extend(self.hanging(sign, cell).map(|line| self.colors.with(color, line)));
        }
        lines
    }

    /// Wraps a text after a prefix.
    fn hanging(&self, prefix: &str, text: &str) -> impl Iterator<Item = String> + use<> {
        let (indent, mut prefix, text) = (prefix.len(), prefix.to_owned(), escape::visible(text));
        // Wrapping joins spaces, and they may be the difference.
        let lines = if text.contains("  ") {
            vec![text.into_owned()]
        } else {
            wrap(&text, self.width.saturating_sub(indent), 0)
        };
        lines.into_iter().map(move |line| format!("{:indent$}{line}", std::mem::take(&mut prefix)))
    }
}

/// The page with a table for each section. Text has no tables, because long values read better like a patch.
fn document(page: Page) -> Document {
    // The titles of the sections already say what they count.
    let mut columns = Columns::<Row>::new(Counted::Selected, Filtering::default());
    columns.add("what", "what", |row| row.label.clone());
    columns.add("before", "before", |Row { cells: [before, _], .. }| before.clone());
    columns.add("after", "after", |Row { cells: [_, after], .. }| after.clone());
    columns.add("change", "change", |row| row.remark.clone());

    let mut sources = document::Section::new("", Counted::Selected, Filtering::default());
    for (side, source) in SIDES.into_iter().zip(page.sources) {
        sources.add(side, source);
    }
    let mut document = Document::default();
    document.add(Block::Section(sources));
    for section in page.sections {
        document.add(Block::Title(section.title));
        document.add(Block::Table(columns.table("Differences", &section.rows)));
    }
    document.add(Block::Sentences(Purpose::Closing, page.closing));
    document
}
