//! What a filter does to the figures of a report.
//!
//! A filter chooses the subjects of a report. But a lag, a rebalance or a finding can only be worked out from all
//! messages. So each column, section and sentence with figures declares what it has [`Counted`], and [`Filtering::mark`]
//! has the only words for that.

use kafkascope_query::filter::Filter;

/// The key under which an object in JSON, or a row in CSV, lists those of its keys that people see with a mark.
pub const UNFILTERED: &str = "unfiltered";

/// What a figure counts if there is a filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Counted {
    /// Nothing: the value says what its row is about.
    Name,
    Selected,
    /// All messages that the models get. A filter only keeps those from them that are outside of its range.
    AllMessages,
    /// Like [`Counted::AllMessages`], but only for the partitions and consumers with a selected commit or fetch.
    SelectedReaders,
    /// All packets that were read.
    AllPackets,
    /// All packets of the selected connections.
    WholeConnections,
}

/// How the messages of a report were selected. By default, there is no filter.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Filtering {
    /// The filter has conditions on times or numbers.
    pub by_range: bool,
    /// It may leave out messages within its range.
    pub within_range: bool,
    /// Reading ends after a number of selected messages.
    pub is_counted: bool,
}

impl Filtering {
    pub fn new(filter: Option<&Filter>) -> Self {
        Self {
            by_range: filter.is_some_and(Filter::has_range),
            within_range: filter.is_some_and(|filter| !filter.is_range()),
            is_counted: false,
        }
    }

    pub fn has_filter(self) -> bool {
        self.by_range || self.within_range
    }

    /// Where something that the models haven't seen is absent from. The capture may have it outside of the range.
    pub fn extent(self) -> &'static str {
        if self.by_range { "the selected range" } else { "this capture" }
    }

    /// The words that a figure needs beside it. `None` if it counts only the selected messages.
    pub fn mark(self, counted: Counted) -> Option<String> {
        let all_messages = if self.by_range { "all messages in the selected range" } else { "whole capture" };
        let (extent, limitation) = match counted {
            Counted::AllMessages if self.within_range => (all_messages, ""),
            Counted::SelectedReaders if self.within_range => (all_messages, ", for the selected commits and fetches"),
            Counted::AllPackets if self.has_filter() => ("whole capture", ""),
            Counted::WholeConnections if self.has_filter() => ("whole connections", ", regardless of the filter"),
            _ => return None,
        };
        let end = if self.is_counted { " up to --count" } else { "" };
        Some(format!("{extent}{end}{limitation}"))
    }

    pub fn is_marked(self, counted: Counted) -> bool {
        self.mark(counted).is_some()
    }

    /// A title or a sentence with its mark, if it needs one: `Topics (whole capture)`.
    pub fn marked(self, text: &str, counted: Counted) -> String {
        match self.mark(counted) {
            Some(mark) => format!("{text} ({mark})"),
            None => text.to_owned(),
        }
    }
}
