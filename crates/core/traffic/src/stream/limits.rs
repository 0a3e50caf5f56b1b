//! Memory limits and counters of the reassembler.

/// Memory limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Memory for early segments of one stream.
    pub per_stream: usize,
    /// Memory for early segments of all streams.
    pub total: usize,
    /// Number of connections, each of which takes about 300 bytes, and 100 more if segments came early.
    pub connections: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self { per_stream: 4 << 20, total: 256 << 20, connections: 1 << 17 }
    }
}

/// Statistics for the closing summary.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Segments processed.
    pub segments: u64,
    /// Numbered connections.
    pub connections: u64,
    /// Bytes delivered to the sink.
    pub delivered_bytes: u64,
    /// Bytes that had been received before.
    pub retransmitted_bytes: u64,
    /// Retransmissions with other data than the first copy.
    pub conflicting_overlaps: u64,
    /// Gaps of any cause.
    pub gaps: u64,
    /// Bytes missing because their packets are ([`GapCause::NotCaptured`], [`GapCause::BufferLimit`]).
    ///
    /// [`GapCause::NotCaptured`]: super::GapCause::NotCaptured
    /// [`GapCause::BufferLimit`]: super::GapCause::BufferLimit
    pub missing_bytes: u64,
    /// Bytes missing because packets were truncated ([`GapCause::Truncated`](super::GapCause::Truncated)).
    pub truncated_bytes: u64,
    /// Bytes far from the expected sequence number, or after the end of a connection.
    pub dropped_bytes: u64,
    /// Connections closed because there were too many.
    pub evicted: u64,
    /// Connections that were given up, at least for a while, because live traffic was too fast.
    pub given_up: u64,
    /// Subflows of Multipath TCP that were given up, because they have only a part of their connection's data.
    pub subflows: u64,
    /// Connections that were captured before and after NAT.
    pub translated: u64,
    /// Those of them that were only recognized after both copies had delivered data.
    pub translated_late: u64,
    /// Segments that were dropped because their stream, which has no SYN, had already started with later data.
    pub before_start: u64,
    /// Single segments that are stamped in the wrong order with the other side's.
    pub contradicted_timestamps: u64,
    /// Segments whose fraction of a second is out of range, or has the wrong unit.
    pub invalid_timestamps: u64,
    /// The largest difference between the clocks of two directions, in nanoseconds.
    pub direction_skew: u64,
}
