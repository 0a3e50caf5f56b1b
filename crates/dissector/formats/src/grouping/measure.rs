//! What a row counts.

use kafkascope_base::spread::Spread;
use kafkascope_document::{Cell, Heading};
use kafkascope_query::filter::record::RecordHead;
use kafkascope_query::history::Role;

#[derive(Debug, Default)]
pub(super) struct Totals {
    pub(super) messages: u64,
    pub(super) errors: u64,
    pub(super) bytes_in: u64,
    pub(super) bytes_out: u64,
    records: u64,
    produced: u64,
    fetched: u64,
    replicated: u64,
    /// A request log has left out records, so their number and the bytes are unknown.
    pub(super) lacks_records: bool,
    pub(super) latencies: Spread,
    pub(super) delays: Spread,
    pub(super) connections: u32,
    pub(super) open: u32,
    pub(super) largest: Option<u32>,
    pub(super) ages: Ages,
}

impl Totals {
    #[inline]
    pub(super) fn add_records(&mut self, role: Role, count: u64) {
        let of_role = match role {
            Role::Produced => &mut self.produced,
            Role::Fetched => &mut self.fetched,
            Role::Replicated | Role::Snapshot => &mut self.replicated,
        };
        *of_role = of_role.saturating_add(count);
        self.records = self.records.saturating_add(count);
    }

    /// Adds the totals of other messages. Rows with a topic count no connections.
    pub(super) fn absorb(&mut self, other: &Self) {
        self.messages += other.messages;
        self.errors += other.errors;
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.add_records(Role::Produced, other.produced);
        self.add_records(Role::Fetched, other.fetched);
        self.add_records(Role::Replicated, other.replicated);
        self.lacks_records |= other.lacks_records;
        self.latencies.absorb(&other.latencies);
        self.delays.absorb(&other.delays);
        self.largest = self.largest.max(other.largest);
        self.ages.absorb(&other.ages);
    }
}

/// In nanoseconds.
#[derive(Debug, Default)]
pub(super) struct Ages {
    count: u64,
    sum: i128,
    min: i64,
    max: i64,
}

impl Ages {
    #[inline]
    pub(super) fn add(&mut self, age: i64) {
        self.absorb(&Self { count: 1, sum: age.into(), min: age, max: age });
    }

    #[inline]
    fn absorb(&mut self, other: &Self) {
        if self.count == 0 {
            (self.min, self.max) = (other.min, other.max);
        } else if other.count > 0 {
            (self.min, self.max) = (self.min.min(other.min), self.max.max(other.max));
        }
        self.count += other.count;
        self.sum += other.sum;
    }

    fn min(&self) -> Option<i64> {
        (self.count > 0 && self.min != RecordHead::AGE_OUT_OF_RANGE).then_some(self.min)
    }

    /// It is unknown if the lowest age is.
    fn mean(&self) -> Option<i64> {
        self.min()?;
        Some((self.sum / i128::from(self.count)) as i64)
    }

    fn max(&self) -> Option<i64> {
        (self.count > 0 && self.max != RecordHead::AGE_OUT_OF_RANGE).then_some(self.max)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Measure {
    Messages,
    Errors,
    BytesIn,
    BytesOut,
    Bytes,
    Records,
    Produced,
    Fetched,
    Replicated,
    /// A percentile.
    Delay(u8),
    /// A percentile.
    Latency(u8),
    Connections,
    Open,
    Largest,
    MinAge,
    MeanAge,
    MaxAge,
}

impl Measure {
    pub(super) const TRAFFIC: [Self; 10] = {
        use Measure::{Bytes, BytesIn, BytesOut, Delay, Errors, Messages, Records};
        [Messages, Errors, BytesIn, BytesOut, Bytes, Records, Delay(50), Delay(95), Delay(99), Delay(100)]
    };
    pub(super) const CONNECTIONS: [Self; 2] = [Self::Connections, Self::Open];
    pub(super) const RECORDS: [Self; 4] = [Self::Largest, Self::MinAge, Self::MeanAge, Self::MaxAge];
    /// These follow the ones above, because programs may read those by their positions.
    pub(super) const LATENCIES: [Self; 4] =
        [Self::Latency(50), Self::Latency(95), Self::Latency(99), Self::Latency(100)];
    /// Only time series have these.
    pub(super) const BY_ROLE: [Self; 3] = [Self::Produced, Self::Fetched, Self::Replicated];

    pub(super) fn column(self) -> Heading {
        let (key, title, priority) = match self {
            Self::Messages => ("messages", "Messages", 2),
            Self::Errors => ("errors", "Errors", 4),
            Self::BytesIn => ("bytes_in", "Bytes in", 3),
            Self::BytesOut => ("bytes_out", "Bytes out", 3),
            Self::Bytes => ("bytes", "Bytes", 14),
            Self::Records => ("records", "Records", 1),
            Self::Produced => ("records_produced", "Records in", 1),
            Self::Fetched => ("records_fetched", "Records out", 1),
            Self::Replicated => ("records_replicated", "Replicated", 9),
            Self::Delay(50) => ("p50_ms", "Delay p50", 5),
            Self::Delay(95) => ("p95_ms", "Delay p95", 12),
            Self::Delay(99) => ("p99_ms", "Delay p99", 7),
            Self::Delay(_) => ("max_ms", "Max delay", 10),
            Self::Latency(50) => ("latency_p50_ms", "Latency p50", 4),
            Self::Latency(95) => ("latency_p95_ms", "Latency p95", 13),
            Self::Latency(99) => ("latency_p99_ms", "Latency p99", 8),
            Self::Latency(_) => ("latency_max_ms", "Max latency", 11),
            Self::Connections => ("connections", "Connections", 6),
            Self::Open => ("open", "Open", 6),
            Self::Largest => ("largest_record", "Largest", 2),
            Self::MinAge => ("age_min_ms", "Min age", 3),
            Self::MeanAge => ("age_mean_ms", "Mean age", 2),
            Self::MaxAge => ("age_max_ms", "Max age", 3),
        };
        Heading::new(key, title, priority)
    }

    /// Its value, if it is a sum.
    pub(super) fn sum(self, totals: &Totals) -> Option<u64> {
        Some(match self {
            Self::Messages => totals.messages,
            Self::Errors => totals.errors,
            Self::BytesIn => totals.bytes_in,
            Self::BytesOut => totals.bytes_out,
            Self::Bytes => totals.bytes_in + totals.bytes_out,
            Self::Records => totals.records,
            Self::Produced => totals.produced,
            Self::Fetched => totals.fetched,
            Self::Replicated => totals.replicated,
            Self::Connections => totals.connections.into(),
            Self::Open => totals.open.into(),
            _ => return None,
        })
    }

    pub(super) fn cell(self, totals: &Totals) -> Cell {
        let cell = match self {
            Self::BytesIn
            | Self::BytesOut
            | Self::Bytes
            | Self::Records
            | Self::Produced
            | Self::Fetched
            | Self::Replicated
                if totals.lacks_records =>
            {
                None
            }
            Self::BytesIn | Self::BytesOut | Self::Bytes => self.sum(totals).map(Cell::Size),
            Self::Delay(percent) => totals.delays.percentile(percent).map(Cell::Duration),
            Self::Latency(percent) => totals.latencies.percentile(percent).map(Cell::Duration),
            Self::Largest => totals.largest.map(|size| Cell::Size(size.into())),
            Self::MinAge => totals.ages.min().map(Cell::Duration),
            Self::MeanAge => totals.ages.mean().map(Cell::Duration),
            Self::MaxAge => totals.ages.max().map(Cell::Duration),
            _ => self.sum(totals).map(Cell::count),
        };
        cell.unwrap_or(Cell::Null)
    }
}
