//! What other messages say about the batches of a message: their offsets, when they were produced, whether their
//! transaction was aborted.
//!
//! Finding that out takes the models of partitions and transactions. So a program passes a [`Historian`] to the pipeline.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{Event, Item, Message, OwnedMessage, SharedBuffer};

use crate::filter::Known;

/// The history of the records in a message.
#[derive(Debug, Clone, Default)]
pub struct History {
    pub role: Role,
    /// The request that sent them before.
    pub resends: Option<u64>,
    /// In wire order.
    pub batches: Vec<BatchHistory>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct BatchHistory {
    /// Position in the frame.
    pub start: u32,
    /// Of a produced batch: the offset that the broker assigned to its first record, or why it refused.
    pub offset: Option<i64>,
    pub error: Option<i64>,
    /// Of a fetched batch: when its producer sent it.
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
}

impl Role {
    /// The role of the records in a fetch of a consumer, or of another broker.
    pub fn of_fetch(is_replication: bool) -> Self {
        if is_replication { Self::Replicated } else { Self::Fetched }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Produced => "produced",
            Self::Fetched => "fetched",
            Self::Replicated => "replicated",
        }
    }
}

/// Follows all messages, and returns those that it was asked to keep once their history is known.
pub trait Historian<'p> {
    /// Learns from the next message, and keeps it if it comes with what the filter knows about it.
    fn message(&mut self, message: &Message<'_, 'p>, buffer: Option<&SharedBuffer>, known: Option<Known>);

    /// Learns from an event, and keeps it if `is_kept`.
    fn event(&mut self, event: &Event, is_kept: bool);

    /// The next item that has waited enough.
    fn pop(&mut self, patience: Patience) -> Option<Item<Box<Kept<'p>>>>;

    /// Whether nothing waits.
    fn is_empty(&self) -> bool;

    /// What there was too much of to keep track.
    fn limits(&self) -> Vec<&'static str>;
}

/// Creates a historian for one pass over the messages.
pub type NewHistorian = for<'p> fn(&'p Catalog) -> Box<dyn Historian<'p> + 'p>;

/// How long messages wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Patience {
    /// Until all is known, in order.
    Full,
    /// Only requests wait, for their responses.
    Live,
    None,
}

/// A copy of a message, with its history.
#[derive(Debug)]
pub struct Kept<'p> {
    message: OwnedMessage<'p>,
    topics: TopicNames,
    names: Names,
    pub known: Known,
    pub history: History,
}

impl<'p> Kept<'p> {
    /// Copies a message, except for a frame that is in `buffer`.
    pub fn new(message: &Message<'_, 'p>, buffer: Option<&SharedBuffer>, known: Known) -> Self {
        Self {
            message: OwnedMessage::new(message, buffer),
            topics: message.topics.clone(),
            names: message.names.snapshot(),
            known,
            history: History::default(),
        }
    }

    pub fn message(&self) -> Message<'_, 'p> {
        self.message.borrow(&self.topics, &self.names)
    }

    pub fn buffer(&self) -> Option<&SharedBuffer> {
        self.message.buffer()
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        self.message.size()
    }
}
