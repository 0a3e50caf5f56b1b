//! What a report says, apart from any output format: paragraphs and tables.
//!
//! A report defines the [`Columns`] of a table, applies them to its rows, and puts the [`Table`] into a [`Document`].
//! Each format has one writer. Those of text, Markdown, JSON and CSV are in `kafkascope_formats::document`, that of
//! HTML is in `kafkascope_pages::html`, and the terminal UI has its own.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

mod columns;
mod counted;
mod link;
mod table;

pub use self::columns::{Column, Columns};
pub use self::counted::{Counted, Filtering, UNFILTERED};
pub use self::link::{Link, NextRecord, Scope};
pub use self::table::{FilledColumn, Heading, Layout, Part, Row, Style, Table};
pub use kafkascope_query::cell::{Cell, CellRef, ColumnType, Contents, Header, Phrase};

/// Blocks in the order in which they are read. All texts outside of tables are already escaped for terminals.
#[derive(Debug, Default)]
pub struct Document {
    pub blocks: Vec<Block>,
}

#[derive(Debug)]
pub enum Block {
    /// The title of the next block.
    Title(String),
    /// Lines that are written as they are.
    Lines(Vec<String>),
    /// Sentences without their periods. Each starts a line, and is wrapped.
    Sentences(Purpose, Vec<String>),
    List(Vec<ListItem>),
    Section(Section),
    Table(Table),
}

/// What sentences are for, which decides how they are drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// They say what the document is about.
    Heading,
    /// They say what is wrong, and are marked with `!`.
    Finding,
    Remark,
    /// They say what the document leaves out.
    Closing,
}

/// An item of a bulleted list.
#[derive(Debug)]
pub struct ListItem {
    pub summary: Vec<Span>,
    /// The lines below the summary.
    pub details: Vec<Vec<Span>>,
}

/// A part of a line.
#[derive(Debug)]
pub enum Span {
    /// Words and punctuation of our own, which need no escaping.
    Literal(&'static str),
    Text(String),
    Strong(String),
    Code(String),
}

/// Labelled lines about one subject, such as a client.
#[derive(Debug, Clone)]
pub struct Section {
    pub title: String,
    /// The filter that selects the subject's messages.
    pub filter: String,
    /// A finding is about the subject.
    pub is_marked: bool,
    pub lines: Vec<Line>,
}

#[derive(Debug, Clone)]
pub struct Line {
    pub label: &'static str,
    pub text: String,
}

impl Document {
    /// Adds a block, unless it is empty.
    pub fn add(&mut self, block: Block) {
        let is_empty = match &block {
            Block::Title(title) => title.is_empty(),
            Block::Lines(texts) | Block::Sentences(_, texts) => texts.is_empty(),
            Block::List(items) => items.is_empty(),
            Block::Section(section) => section.lines.is_empty(),
            Block::Table(table) => table.is_empty(),
        };
        if !is_empty {
            self.blocks.push(block);
        }
    }

    pub fn sentences(&self, wanted: Purpose) -> impl Iterator<Item = &String> {
        self.blocks.iter().flat_map(move |block| match block {
            Block::Sentences(purpose, sentences) if *purpose == wanted => sentences.as_slice(),
            _ => &[],
        })
    }

    pub fn sections(&self) -> impl Iterator<Item = &Section> {
        self.blocks.iter().filter_map(|block| if let Block::Section(section) = block { Some(section) } else { None })
    }
}

impl ListItem {
    /// The summary and the details, without emphasis.
    pub fn plain_lines(&self) -> impl Iterator<Item = String> {
        let lines = std::iter::once(&self.summary).chain(&self.details);
        lines.map(|spans| spans.iter().map(Span::text).collect())
    }
}

impl Span {
    fn text(&self) -> &str {
        match self {
            Self::Literal(text) => text,
            Self::Text(text) | Self::Strong(text) | Self::Code(text) => text,
        }
    }
}

impl Section {
    /// Starts a section whose lines all count the same.
    pub fn new(title: &str, counted: Counted, filtering: Filtering) -> Self {
        Self { title: filtering.marked(title, counted), filter: String::new(), is_marked: false, lines: Vec::new() }
    }

    /// Adds a line, unless its text is empty.
    pub fn add(&mut self, label: &'static str, text: String) {
        if !text.is_empty() {
            self.lines.push(Line { label, text });
        }
    }

    pub fn add_all(&mut self, label: &'static str, texts: impl IntoIterator<Item = String>) {
        for text in texts {
            self.add(label, text);
        }
    }
}
