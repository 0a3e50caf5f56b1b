//! What a consumer did after `OFFSET_OUT_OF_RANGE`: it either resets its position, or gets the same offset after all.

use std::ops::Range;

use super::wire::valid_offset;
use crate::model::common::{Offset, Tally};
use crate::observation::{Fact, Field, Observation, Row};

/// A consumer asked for an offset that isn't in the log.
#[derive(Debug, Default)]
pub struct OutOfRange {
    pub responses: Tally,
    /// The connection of the first error. Other consumers may have the same client id.
    connection: u64,
    /// The fetch offset that caused the first error.
    pub requested: Option<Offset>,
    /// It asked another broker for the same offset or was served there later, so it was only ahead of a replica.
    pub is_ahead: bool,
    /// The offset that it asked for next.
    pub next: Option<Offset>,
    /// The offsets that the log had, from its start to its high watermark.
    pub log: Option<Range<Offset>>,
}

impl OutOfRange {
    pub(super) fn add_error<'p>(&mut self, response: &Observation<'p>, error: &Fact<'p>, asked: Option<Offset>) {
        if self.responses.count == 0 {
            self.connection = response.connection;
            self.requested = asked;
        }
        self.responses.add(response, Some(error));
        self.is_ahead = false;
    }

    /// Follows a Fetch request for the partition after the first error.
    pub(super) fn request(&mut self, connection: u64, offset: Offset) {
        if self.requested == Some(offset) {
            self.is_ahead |= connection != self.connection;
        } else if connection == self.connection {
            self.next.get_or_insert(offset);
        }
    }

    /// Follows the partition in a Fetch response, from the first error on.
    pub(super) fn response(&mut self, row: Row<'_, '_>, asked: Option<Offset>) {
        if self.log.is_none()
            && let Some(start) = valid_offset(row, Field::LogStartOffset)
            && let Some(end) = valid_offset(row, Field::HighWatermark)
        {
            self.log = Some(start..end);
        }
        let has_stayed = self.next.is_none() && asked.is_some() && asked == self.requested;
        self.is_ahead |= has_stayed && row.get(Field::Error).is_none();
    }
}
