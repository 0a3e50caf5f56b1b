//! What other messages say about the batches of a message.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::GroupId;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::Message;

/// The history of the records in a message.
#[derive(Debug, Clone, Default)]
pub struct History {
    pub role: Role,
    /// The request that sent them before.
    pub resends: Option<u64>,
    /// The group that the request for a `ShareFetch` response names.
    pub share_group: Option<GroupId>,
    /// In wire order.
    pub batches: Vec<BatchHistory>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct BatchHistory {
    /// Position in the frame.
    pub start: u32,
    /// The offset that the broker assigned to the first record of a produced batch, or why it refused.
    pub offset: Option<i64>,
    pub error: Option<i64>,
    /// When the producer of a fetched batch sent it.
    pub produced: Option<Time>,
    /// `None` if the capture doesn't show the end of its transaction.
    pub is_aborted: Option<bool>,
}

impl History {
    /// The batch at a position in the frame.
    pub fn batch(&self, start: u32) -> Option<&BatchHistory> {
        self.batches.get(self.batches.binary_search_by_key(&start, |batch| batch.start).ok()?)
    }
}

/// Why records were sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Role {
    #[default]
    Produced,
    Fetched,
    /// Fetched by another broker.
    Replicated,
    /// Part of a snapshot of the metadata log, which a node has fetched.
    Snapshot,
}

impl Role {
    /// The role of the records in a message.
    #[inline]
    pub fn of(message: &Message<'_, '_>) -> Self {
        match message.side() {
            Side::Request => Self::Produced,
            Side::Response if message.key() == Some(ApiKey::FETCH_SNAPSHOT) => Self::Snapshot,
            Side::Response => Self::of_fetch(message.is_replication()),
        }
    }

    pub(crate) const ALL: [Self; 4] = [Self::Produced, Self::Fetched, Self::Replicated, Self::Snapshot];

    /// Whether the records pass between the nodes of a cluster.
    pub fn is_replication(self) -> bool {
        matches!(self, Self::Replicated | Self::Snapshot)
    }

    /// The role of the records in a fetch of a consumer, or of another broker.
    pub fn of_fetch(is_replication: bool) -> Self {
        if is_replication { Self::Replicated } else { Self::Fetched }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Produced => "produced",
            Self::Fetched => "fetched",
            Self::Replicated => "replicated",
            Self::Snapshot => "snapshot",
        }
    }
}
