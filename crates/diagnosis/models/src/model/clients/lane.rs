//! How a client's exchanges of one kind follow each other.

use std::ops::Range;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Codec;

use crate::model::{Sample, Tally, Times};
use crate::observation::Observation;

/// The percentage of requests that may differ from what "nearly every request" does. It is a margin.
const EXCEPTIONS_PERCENT: u64 = 10;

/// Either the exchanges that carry a client's records, or its commits.
#[derive(Debug, Default)]
pub struct Lane {
    /// Counts the exchanges. For fetches it cites the responses, which have the records.
    pub requests: Tally,
    pub records: u64,
    /// The size of all batches.
    pub bytes: u64,
    /// The size of compressed batches, and of any others that a message has for the same partition.
    pub compressed: u64,
    /// Number of exchanges with exactly one record.
    pub singles: u64,
    /// Number of requests that were sent before the previous response.
    pub overlapping: u64,
    /// The times of the exchanges. Fetches that may have waited for records are left out, because the broker's own part
    /// of their time isn't known.
    pub latencies: Times,
    /// The times from a response to the next request.
    pub gaps: Sample<Duration>,
    /// The total time from the first to the last byte of the messages with records, as if none overlapped.
    pub transfer: Duration,
    /// The total time that brokers worked on the exchanges, as if none overlapped.
    pub service: Duration,
    last_response: Option<Time>,
}

impl Lane {
    /// Whether nearly every request has one record.
    pub fn has_singles(&self) -> bool {
        self.singles * 100 >= self.requests.count * (100 - EXCEPTIONS_PERCENT)
    }

    /// Whether nearly every request waits for the response to the previous one.
    pub fn is_sequential(&self) -> bool {
        self.overlapping * 100 <= self.requests.count * EXCEPTIONS_PERCENT
    }

    /// Adds an exchange. `carrier` is its message with the records or offsets. `is_latency` is false if the
    /// broker may have waited for records in the `period`, or if its length is unknown.
    pub(super) fn add(&mut self, carrier: &Observation<'_>, period: Range<Time>, is_latency: bool) {
        self.add_without_times(carrier);
        if is_latency {
            self.latencies.add(period.end - period.start);
        }
        if let Some(previous_response) = self.last_response.replace(period.end) {
            if period.start < previous_response {
                self.overlapping += 1;
            } else {
                self.gaps.add(period.start - previous_response);
            }
        }
    }

    /// Counts an exchange and its records. That is all that a response shows whose request wasn't captured.
    pub(super) fn add_without_times(&mut self, carrier: &Observation<'_>) {
        self.requests.sample(carrier, None);
        let mut records = 0;
        for batches in carrier.carried.iter().map(|carried| carried.all) {
            records += batches.records;
            self.bytes += batches.bytes;
            if batches.codecs().any(|codec| codec != Codec::NONE) {
                self.compressed += batches.bytes;
            }
        }
        self.records = self.records.saturating_add(records);
        self.singles += u64::from(records == 1);
    }
}
