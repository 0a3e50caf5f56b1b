//! What other messages say about the batches of a message: their offsets, when they were produced, whether their
//! transaction was aborted.
//!
//! Finding that out takes the models of partitions and transactions. So a program passes [`BatchOutcomes`] to the pipeline.

use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{Event, Item, Message, OwnedMessage, SharedBuffer};

pub use crate::batch::history::{BatchHistory, History, Role};
use crate::filter::Known;

/// Follows all messages, and returns those that it was asked to keep once their history is known.
pub trait BatchOutcomes<'p> {
    /// Leaves out all but the outcomes of Produce requests. Call this before the first message.
    fn follow_only_producers(&mut self);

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

/// Creates the [`BatchOutcomes`] for one pass over the messages.
pub type NewBatchOutcomes = for<'p> fn(&'p Catalog) -> Box<dyn BatchOutcomes<'p> + 'p>;

/// How long messages wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Patience {
    /// Until all is known, in order.
    Full,
    /// In order, until produced batches have their offsets. The ends of transactions aren't waited for.
    Offsets,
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
            history: History { role: Role::of(message), ..History::default() },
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
