//! A row that is kept for later, in few allocations.

use std::sync::Arc;

use kafkascope_analysis::sheet::CellRef;

/// The values of a message in the table of exchanges.
#[derive(Debug, Default)]
pub(crate) struct StoredRow {
    cells: Vec<Stored>,
    /// All texts.
    text: String,
    topics: Vec<Arc<str>>,
}

#[derive(Debug, Clone, Copy)]
enum Stored {
    Null,
    Int(i64),
    Float(f64),
    Time(i64),
    /// Start and end in the text.
    Text(u32, u32),
    Topics,
}

/// Bytes of all texts but the body, in most rows.
const TYPICAL_TEXT: usize = 192;

impl StoredRow {
    pub(super) fn new<'c>(cells: impl Iterator<Item = CellRef<'c>>, body_length: usize) -> Self {
        let (mut text, mut topics) = (String::with_capacity(TYPICAL_TEXT + body_length), Vec::new());
        let store = |cell| match cell {
            CellRef::Int(number) => Stored::Int(number),
            CellRef::Float(number) => Stored::Float(number),
            CellRef::Time(time) => Stored::Time(time),
            CellRef::Text(more) => {
                text.push_str(&more);
                Stored::Text((text.len() - more.len()) as u32, text.len() as u32)
            }
            CellRef::Texts(names) => {
                names.clone_into(&mut topics);
                Stored::Topics
            }
            other => {
                debug_assert_eq!(other, CellRef::Null, "exchanges have no such column");
                Stored::Null
            }
        };
        Self { cells: cells.map(store).collect(), text, topics }
    }

    #[inline]
    pub(crate) fn get(&self, column: usize) -> CellRef<'_> {
        match self.cells.get(column).copied().unwrap_or(Stored::Null) {
            Stored::Null => CellRef::Null,
            Stored::Int(number) => CellRef::Int(number),
            Stored::Float(number) => CellRef::Float(number),
            Stored::Time(time) => CellRef::Time(time),
            Stored::Text(start, end) => CellRef::text(self.text.get(start as usize..end as usize)),
            Stored::Topics => CellRef::Texts(&self.topics),
        }
    }

    /// Approximate size in memory.
    pub(crate) fn size(&self) -> usize {
        let topics: usize = self.topics.iter().map(|topic| size_of_val(topic) + topic.len()).sum();
        size_of_val(&*self.cells) + self.text.len() + topics
    }
}
