//! A row that is kept for later, in few allocations.

use std::ops::Range;
use std::sync::Arc;

use kafkascope_base::dev_assert;
use kafkascope_document::CellRef;
use kafkascope_pipeline::LARGE;

use super::added::AddedValue;
use super::column::{Column, Source};
use super::row::Row;

/// The values of a message whose row also needs those of other messages.
#[derive(Debug, Default)]
pub(crate) struct StoredRow {
    cells: Vec<Stored>,
    /// All texts but a large body, which stays in the JSON of its message.
    text: String,
    large_body: Option<Box<SharedText>>,
    topics: Vec<Arc<str>>,
    pub(super) added: Vec<AddedValue>,
    pub(crate) has_inferred_topic: bool,
}

/// A value of a stored row.
#[derive(Debug)]
pub(crate) enum StoredCell<'r> {
    Plain(CellRef<'r>),
    Shared(&'r SharedText),
}

impl<'r> StoredCell<'r> {
    #[inline]
    pub(crate) fn into_plain(self) -> CellRef<'r> {
        match self {
            Self::Plain(cell) => cell,
            Self::Shared(text) => CellRef::Text(text.as_str().into()),
        }
    }
}

/// A text of megabytes, which a writer can keep without copying it.
#[derive(Debug, Clone)]
pub(crate) struct SharedText {
    /// Making an `Arc<str>` would copy the text.
    pub(super) buffer: Arc<String>,
    pub(super) range: Range<usize>,
}

impl SharedText {
    pub(super) fn as_str(&self) -> &str {
        self.buffer.get(self.range.clone()).unwrap_or_default()
    }
}

#[derive(Debug, Clone, Copy)]
enum Stored {
    Null,
    Flag(bool),
    Int(i64),
    Float(f64),
    Time(i64),
    /// Start and end in the text.
    Text(u32, u32),
    LargeBody,
    Topics,
    /// A position in [`StoredRow::added`].
    Added(u32),
}

/// Bytes of all texts but the body, in most rows.
const TYPICAL_TEXT: usize = 192;

impl StoredRow {
    /// Must be followed by [`StoredRow::take_json`].
    pub(super) fn new(row: &Row<'_, '_>) -> Self {
        let body = row.body.unwrap_or_default();
        let start = match body.as_bytes().first() {
            Some(first) if body.len() >= LARGE => row.json.element_offset(first),
            _ => None,
        };
        let large_body =
            start.map(|start| Box::new(SharedText { buffer: Arc::default(), range: start..start + body.len() }));
        let body_length = if start.is_some() { 0 } else { body.len() };
        let mut text = String::with_capacity(TYPICAL_TEXT + body_length);
        let mut topics = Vec::new();
        let mut store = |cell| match cell {
            CellRef::Flag(flag) => Stored::Flag(flag),
            CellRef::Int(number) => Stored::Int(number),
            CellRef::Float(number) => Stored::Float(number),
            CellRef::Time(time) => Stored::Time(time),
            CellRef::Text(more) if start.is_some() && std::ptr::eq(more.as_ref(), body) => Stored::LargeBody,
            CellRef::Text(more) => {
                text.push_str(&more);
                Stored::Text((text.len() - more.len()) as u32, text.len() as u32)
            }
            CellRef::Texts(names) => {
                names.clone_into(&mut topics);
                Stored::Topics
            }
            other => {
                dev_assert!(other == CellRef::Null, "messages have no such column");
                Stored::Null
            }
        };
        let cell = |column: &Column| match column.source {
            _ if !column.takes(row.data.message) => Stored::Null,
            Source::Added(position) => Stored::Added(position as u32),
            _ => store(row.cell(column)),
        };
        let cells = row.layout.columns.iter().map(cell).collect();
        Self { cells, text, large_body, topics, added: row.added.to_vec(), has_inferred_topic: row.has_inferred_topic }
    }

    /// Takes the buffer of [`Row::json`] if the body is large.
    pub(super) fn take_json(&mut self, json: &mut Vec<u8>) {
        if let Some(large) = &mut self.large_body {
            // The JSON writer only writes UTF-8.
            large.buffer = Arc::new(String::from_utf8(std::mem::take(json)).unwrap_or_default());
        }
    }

    #[inline]
    pub(crate) fn get(&self, column: usize) -> StoredCell<'_> {
        let cell = match self.cells.get(column).copied().unwrap_or(Stored::Null) {
            Stored::Null => CellRef::Null,
            Stored::Flag(flag) => CellRef::Flag(flag),
            Stored::Int(number) => CellRef::Int(number),
            Stored::Float(number) => CellRef::Float(number),
            Stored::Time(time) => CellRef::Time(time),
            Stored::Text(start, end) => CellRef::text(self.text.get(start as usize..end as usize)),
            Stored::LargeBody => match &self.large_body {
                Some(body) => return StoredCell::Shared(body),
                None => CellRef::Null,
            },
            Stored::Topics => CellRef::Texts(&self.topics),
            Stored::Added(position) => self.added.get(position as usize).map_or(CellRef::Null, AddedValue::cell),
        };
        StoredCell::Plain(cell)
    }

    /// Approximate size in memory.
    pub(crate) fn size(&self) -> usize {
        let topics: usize = self.topics.iter().map(|topic| size_of_val(topic) + topic.len()).sum();
        size_of_val(&*self.cells)
            + self.text.len()
            + self.large_body.as_ref().map_or(0, |large| large.range.len())
            + topics
            + self.added.iter().map(AddedValue::size).sum::<usize>()
    }
}
