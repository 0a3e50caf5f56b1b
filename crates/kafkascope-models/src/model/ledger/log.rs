//! The offsets that a partition has given to records, and what became of them.

use std::net::SocketAddr;
use std::ops::Range;

use crate::model::ranges::Ranges;
use crate::model::tally::Tally;
use crate::observation::{Field, Observation, Row};

#[derive(Debug, Default)]
pub struct Log {
    pub acknowledged: Ranges,
    /// The highest log start offset that a broker has reported.
    pub start: Option<i64>,
    pub truncation: Option<Box<Truncation>>,
    broker: Option<SocketAddr>,
}

/// Offsets of acknowledged records were assigned again.
#[derive(Debug)]
pub struct Truncation {
    pub responses: Tally,
    pub records: u64,
    /// The offsets that were removed last, and the brokers before and after.
    pub offsets: Range<i64>,
    pub brokers: [SocketAddr; 2],
    /// It may be another topic with the same name: one that was created again, or one in another cluster. Or the
    /// broker assigns offsets wrongly.
    pub is_doubtful: bool,
}

impl Log {
    pub(super) fn end(&self) -> Option<i64> {
        Some(self.acknowledged.span()?.end)
    }

    /// `known_end` is the end of the log when the records were sent, unless the broker may have had them before.
    pub(super) fn append<'p>(
        &mut self,
        response: &Observation<'p>,
        row: Row<'_, 'p>,
        offsets: Range<i64>,
        known_end: Option<i64>,
    ) {
        let (before, end) = (self.broker.replace(response.broker).unwrap_or(response.broker), self.end());
        if let Some(known) = self.truncation.as_mut().filter(|it| it.brokers[0] != it.brokers[1]) {
            known.is_doubtful |= (response.broker, offsets.start) == (known.brokers[0], known.offsets.end);
        }
        if known_end > Some(offsets.start) && self.acknowledged.count(offsets.clone()) > 0 {
            let (removed, brokers) = (offsets.start..end.unwrap_or(offsets.end), [before, response.broker]);
            let truncation = self.truncation.get_or_insert_with(|| {
                Box::new(Truncation {
                    responses: Tally::default(),
                    records: 0,
                    offsets: 0..0,
                    brokers,
                    is_doubtful: false,
                })
            });
            truncation.responses.add(response, row.get(Field::BaseOffset));
            truncation.records = truncation.records.saturating_add(self.acknowledged.truncate(offsets.start));
            truncation.is_doubtful |= offsets.start == 0;
            (truncation.offsets, truncation.brokers) = (removed, brokers);
        }
        self.acknowledged.insert(offsets);
    }
}
