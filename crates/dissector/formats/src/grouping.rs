//! Counts messages and records by the values of any fields of filters, like `GROUP BY` in SQL.
//!
//! Worker threads reduce each message to entries: the values that occur together, and the records that have them. One
//! thread adds these up in capture order, so the result is the same for any number of threads. [`FieldColumns`] list the
//! same values for each message, without counting them. [`fold`] groups the exchanges that repeat.
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

mod by_exchange;
mod cells;
mod columns;
mod dimension;
pub mod fold;
mod inheritance;
mod key;
mod measure;
mod nest;
mod part;
mod reader;
mod table;
mod topic;

use std::io;

use kafkascope_document as document;
use kafkascope_pipeline::{Report, Unit};
use kafkascope_protocol::dissect::{ClusterKey, DecodeOptions, TopicNames};
use kafkascope_query::filter::{Filter, RowBits};

use self::by_exchange::ByExchange;
pub(crate) use self::cells::escape_cell;
pub use self::columns::{FieldColumns, FieldReader};
pub use self::dimension::Grouping;
use self::dimension::Origin;
pub use self::inheritance::Giver;
pub(crate) use self::inheritance::{Heir, Inheritance};
pub(crate) use self::key::hex;
pub use self::part::GroupingPart;
pub use self::reader::GroupingRenderer;
use self::table::Table;
pub use self::topic::RowTopic;

/// Intervals without messages get rows, unless there are this many of them.
pub const MAX_INTERVALS: u64 = 1 << 16;
/// What a table says then.
pub const NO_EMPTY_INTERVALS: &str =
    "intervals without messages have no rows, because they are too many; use a longer --interval";

/// The rows of a [`Grouping`].
#[derive(Debug)]
pub struct Grouped<'g, 'p> {
    grouping: &'g Grouping,
    decoding: DecodeOptions<'p>,
    needs_history: bool,
    counts_forwarded: bool,
    table: Table<'g>,
    by_exchange: Option<ByExchange<'g>>,
    /// The names at the end of the capture.
    topics: TopicNames,
}

/// What a row is about, in a grouping by group and by topic or partition.
#[derive(Debug)]
pub struct Subject<'a> {
    pub group: &'a [u8],
    pub topic: Option<RowTopic>,
    pub partition: Option<i64>,
}

impl<'g, 'p> Grouped<'g, 'p> {
    pub fn new(grouping: &'g Grouping, decoding: DecodeOptions<'p>, filter: Option<&Filter>) -> Self {
        // Only its response has the offset and the error of a produced record.
        let needs_history = grouping.counts_records()
            || grouping.has_origin(Origin::Row)
            || filter.is_some_and(|filter| RowBits::new(filter).needs_offsets());
        let counts_forwarded =
            grouping.has(|dimension| dimension.field.tells_legs_apart()) || filter.is_some_and(Filter::names_legs);
        Self {
            grouping,
            decoding,
            needs_history,
            counts_forwarded,
            table: Table::new(grouping),
            by_exchange: grouping.has_origin(Origin::Exchange).then(|| ByExchange::new(grouping)),
            topics: TopicNames::default(),
        }
    }

    /// Gives topics with one name in several clusters a row each. Otherwise they share one.
    #[must_use]
    pub fn separating_clusters(mut self) -> Self {
        self.table.separates_clusters = true;
        self
    }

    /// The numbers of all rows, in the order of the grouping.
    pub fn ranked_rows(&self) -> Vec<usize> {
        self.table.ranked()
    }

    /// The number of a subject's row, which is added if no message has counted in it. The report must be finished.
    pub fn row_of(&mut self, subject: &Subject<'_>) -> usize {
        self.table.row_of(subject)
    }

    /// The cluster of a row's topic, if [clusters are separated](Self::separating_clusters).
    pub fn cluster(&self, row: usize) -> Option<ClusterKey> {
        self.table.cluster(row)
    }

    /// The table of the rows with these numbers. Programs get a flag for deleted topics, and people a word.
    pub fn table(&self, rows: &[usize], is_for_programs: bool) -> document::Table {
        self.table.cells(rows, is_for_programs)
    }

    /// Says which counts are approximate, if there were too many values to keep them all.
    pub fn approximation(&self) -> Option<String> {
        self.table.approximation()
    }

    /// Whether there were too many intervals without messages to give them rows.
    pub fn lacks_empty_intervals(&self) -> bool {
        self.table.lacks_empty_intervals
    }

    /// What there was too much of to keep track.
    pub fn limits(&self) -> impl Iterator<Item = &'static str> {
        self.table.limits().chain(self.by_exchange.as_ref().and_then(ByExchange::limit))
    }
}

impl<'g, 'p> Report<'p> for Grouped<'g, 'p> {
    type Renderer = GroupingRenderer<'g, 'p>;

    fn unit(&self) -> Unit {
        Unit::Partitions { needs_history: self.needs_history, counts_records: self.grouping.counts_records() }
    }

    fn renderer(&self) -> Self::Renderer {
        GroupingRenderer::new(self.grouping, self.decoding, self.counts_forwarded)
    }

    fn merge(&mut self, part: &mut GroupingPart) -> io::Result<()> {
        match &mut self.by_exchange {
            Some(by_exchange) => by_exchange.add(part, &mut self.table),
            None => part.drain(|item, key| self.table.add(item, key)),
        }
        Ok(())
    }

    fn last_topics(&mut self, topics: TopicNames) {
        self.topics = topics;
    }

    fn finish(&mut self) -> io::Result<()> {
        if let Some(by_exchange) = &mut self.by_exchange {
            by_exchange.finish(&mut self.table);
        }
        if self.table.has_topics() {
            self.table.settle_topics(&self.topics);
        }
        if let Some(length) = self.grouping.interval() {
            self.table.add_empty_intervals(length);
        }
        Ok(())
    }
}
