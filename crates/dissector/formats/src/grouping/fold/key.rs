//! What the exchanges or events of a line have in common.

use std::net::SocketAddr;

use kafkascope_protocol::protocol::{ApiKey, Catalog};

use super::LineKind;
use super::clients::ClientNumber;

/// Requests that healthy clients send all the time.
const STEADY: [&str; 15] = [
    "Produce",
    "Fetch",
    "OffsetCommit",
    "Heartbeat",
    "ConsumerGroupHeartbeat",
    "ShareGroupHeartbeat",
    "StreamsGroupHeartbeat",
    "BrokerHeartbeat",
    "ShareFetch",
    "ShareAcknowledge",
    "AddPartitionsToTxn",
    "AddOffsetsToTxn",
    "TxnOffsetCommit",
    "EndTxn",
    "WriteTxnMarkers",
];

/// Identifies a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct LineKey {
    pub(super) client: ClientNumber,
    pub(super) action: Action,
    /// A hash that stands for a set of topics and groups; 0 if they aren't told apart.
    pub(super) subject: u64,
    pub(super) outcome: Outcome,
    pub(super) variant: Variant,
}

/// What a client did.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Action {
    Api(i16),
    SaslToken,
    UnknownApi,
    Connect,
    Close,
    /// Data that wasn't decrypted.
    Tls,
    /// Lost segments, closed windows, and data that isn't Kafka.
    Tcp,
    Lookup,
    Icmp,
}

/// How an exchange or event ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub(super) struct Outcome {
    pub(super) fate: Fate,
    /// A hash of the error codes, or of the words for an event.
    pub(super) errors: u64,
    /// It has an error that isn't routine, or a fault.
    pub(super) has_failure: bool,
    pub(super) is_malformed: bool,
    pub(super) is_throttled: bool,
    pub(super) is_resend: bool,
    pub(super) is_replication: bool,
    /// It is the response to a request that has a line of its own, as with `acks=0`.
    pub(super) is_unawaited: bool,
    /// The response has record batches.
    pub(super) has_records: bool,
    /// It has none, although the log has records to deliver.
    pub(super) is_starved: bool,
    /// The request has an offset below the one that the client had reached.
    pub(super) rewind: Option<Rewind>,
}

/// Where a client goes back to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Rewind {
    /// The offset of its previous request, although that was answered with batches.
    SameOffset,
    EarlierOffset,
}

/// What became of a request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Fate {
    #[default]
    Answered,
    NotRequested,
    NotCaptured,
    /// The capture ended before a response was due.
    Cut,
    /// The client closed the connection before a response was due.
    Abandoned,
    /// The capture ended long after the request.
    Overdue,
    /// The broker answered later requests.
    Skipped,
    ClosedByClient,
    ClosedByBroker,
    Closed,
}

/// Sets exchanges apart from others with the same outcome.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Variant {
    /// The number of changes before them.
    Phase(u32),
    Slow,
    SlowBroker(SocketAddr),
    Large,
    /// There was no room for lines of their own.
    Overflow,
}

impl LineKey {
    pub(super) fn new(client: ClientNumber, action: Action, outcome: Outcome) -> Self {
        Self { client, action, subject: 0, outcome, variant: Variant::Phase(0) }
    }

    /// Whether nothing sets it apart from the client's other exchanges.
    pub(super) fn is_routine(self) -> bool {
        self.outcome.is_plain() && matches!(self.variant, Variant::Phase(_))
    }

    /// The key for when memory is used up. There are few of them.
    pub(super) fn overflow(self) -> Self {
        let outcome = Outcome { has_failure: self.outcome.has_failed(), ..Outcome::default() };
        Self { variant: Variant::Overflow, ..Self::new(ClientNumber::OTHERS, self.action, outcome) }
    }
}

impl Action {
    pub(super) fn is_one_of(self, keys: &[ApiKey]) -> bool {
        matches!(self, Self::Api(key) if keys.contains(&ApiKey(key)))
    }

    pub(super) fn is_fetch(self) -> bool {
        self.is_one_of(&[ApiKey::FETCH, ApiKey::SHARE_FETCH])
    }

    pub(super) fn is_steady(self, catalog: &Catalog) -> bool {
        STEADY.contains(&self.name(catalog))
    }

    pub(super) fn kind(self) -> LineKind {
        match self {
            Self::Api(_) | Self::SaslToken | Self::UnknownApi => LineKind::Exchange,
            _ => LineKind::Connection,
        }
    }

    pub(super) fn name(self, catalog: &Catalog) -> &str {
        match self {
            Self::Api(key) => catalog.api(ApiKey(key)).map_or("?", |api| &api.name),
            Self::SaslToken => "SaslToken",
            Self::UnknownApi => "?",
            Self::Connect => "connect",
            Self::Close => "close",
            Self::Tls => "TLS",
            Self::Tcp => "TCP",
            Self::Lookup => "DNS",
            Self::Icmp => "ICMP",
        }
    }
}

impl Outcome {
    pub(super) fn has_failed(self) -> bool {
        self.has_failure || self.fate.is_lost()
    }

    /// Whether it is what a healthy loop consists of.
    pub(super) fn is_plain(self) -> bool {
        let is_complete = matches!(self.fate, Fate::Answered | Fate::NotRequested | Fate::Cut);
        let has_remark = self.is_throttled || self.is_resend || self.is_starved || self.rewind.is_some();
        is_complete && self.errors == 0 && !self.has_failure && !has_remark
    }
}

impl Fate {
    /// Whether the client waited for a response in vain.
    pub(super) fn is_lost(self) -> bool {
        matches!(self, Self::Overdue | Self::Skipped | Self::ClosedByClient | Self::ClosedByBroker | Self::Closed)
    }
}
