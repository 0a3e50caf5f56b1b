//! The offsets that a partition has given to records, and what became of them.
//!
//! A log never gives an offset to two records. If a Produce response assigns one that was acknowledged before, the log has been
//! truncated in between, and the earlier records are lost.

use std::net::SocketAddr;
use std::ops::Range;

use crate::model::common::{Offset, Ranges, Tally};
use crate::observation::{Field, Observation, Reference, Row};

#[derive(Debug, Default)]
pub struct Log {
    pub acknowledged: Ranges,
    /// The highest log start offset that a broker has reported.
    pub start: Option<Offset>,
    pub truncation: Option<Box<Truncation>>,
    latest: Option<Acknowledgment>,
    last_handover: Option<Handover>,
}

/// The number of a Produce response, and its broker.
#[derive(Debug, Clone, Copy)]
struct Acknowledgment {
    message: u64,
    broker: SocketAddr,
}

/// Another broker has begun to acknowledge records.
#[derive(Debug, Clone, Copy)]
struct Handover {
    /// The number of its first response.
    message: u64,
    former_broker: SocketAddr,
}

/// Offsets of acknowledged records were assigned again.
#[derive(Debug, Default)]
pub struct Truncation {
    /// One response for each time that it happened.
    pub responses: Tally,
    pub records: u64,
    /// The first times that it happened, and the last.
    pub cuts: Vec<Cut>,
    /// It may be another topic with the same name: one that was created again, or one in another cluster. Or the
    /// broker assigns offsets wrongly.
    pub is_doubtful: bool,
}

/// One time that a log was truncated.
#[derive(Debug, Clone)]
pub struct Cut {
    /// The response that assigned the first of the offsets again.
    pub response: Reference,
    /// The offsets that were removed, and the number of acknowledged records in them.
    pub offsets: Range<Offset>,
    pub records: u64,
    /// The brokers that acknowledged records before it and after it.
    pub before: SocketAddr,
    pub after: SocketAddr,
}

const MAX_CUTS: usize = 16;

impl Log {
    pub(in crate::model) fn end(&self) -> Option<Offset> {
        self.acknowledged.end()
    }

    /// `known_end` is the end of the log when the records were sent, unless the broker may have had them before.
    ///
    /// A response can come after later ones: a retry is held back until the outcome of its first attempt is known.
    pub(in crate::model) fn append<'p>(
        &mut self,
        response: &Observation<'p>,
        row: Row<'_, 'p>,
        offsets: Range<Offset>,
        known_end: Option<Offset>,
    ) {
        let is_late = self.latest.is_some_and(|latest| response.index < latest.message);
        let before = self.broker_before(response);
        if !is_late {
            self.latest = Some(Acknowledgment { message: response.index, broker: response.broker });
            if before != response.broker {
                self.last_handover = Some(Handover { message: response.index, former_broker: before });
            }
        }
        if let Some(truncation) = &mut self.truncation {
            // The former broker goes on where it was, so there are two logs.
            truncation.is_doubtful |= truncation.cuts.last().is_some_and(|cut| {
                cut.before != cut.after && response.broker == cut.before && offsets.start == cut.offsets.end
            });
        }
        if let Some(known_end) = known_end
            && known_end > offsets.start
            && self.acknowledged.count(offsets.clone()) > 0
        {
            // What later responses have acknowledged is still in the log.
            let end = if is_late { known_end } else { self.end().unwrap_or(known_end) };
            self.cut(response, row, offsets.start..end, before);
        }
        self.acknowledged.insert(offsets);
    }

    /// The broker that had acknowledged records last when a response was sent.
    fn broker_before(&self, response: &Observation<'_>) -> SocketAddr {
        match self.last_handover {
            Some(handover) if response.index < handover.message => handover.former_broker,
            _ => self.latest.map_or(response.broker, |latest| latest.broker),
        }
    }

    /// Removes the offsets that a response shows to have been truncated.
    fn cut<'p>(&mut self, response: &Observation<'p>, row: Row<'_, 'p>, offsets: Range<Offset>, before: SocketAddr) {
        let truncation = self.truncation.get_or_insert_default();
        // A later response has already shown the upper part of this truncation.
        let later = truncation.cuts.last_mut().filter(|cut| response.index < cut.response.message);
        let end = later.as_ref().map_or(offsets.end, |cut| cut.offsets.start.min(offsets.end));
        if offsets.start >= end {
            return;
        }
        let records = self.acknowledged.remove(offsets.start..end);
        truncation.records = truncation.records.saturating_add(records);
        // A topic that was deleted and created again also starts over at 0.
        truncation.is_doubtful |= offsets.start == Offset::ZERO;
        if let Some(cut) = later {
            cut.response = response.reference();
            cut.offsets.start = offsets.start;
            cut.records = cut.records.saturating_add(records);
            return;
        }
        truncation.responses.add(response, row.get(Field::BaseOffset));
        truncation.cuts.truncate(MAX_CUTS - 1);
        truncation.cuts.push(Cut { response: response.reference(), offsets, records, before, after: response.broker });
    }
}
