//! Messages on their way to another thread: small ones as copies, large ones in their connection's former buffer.

use std::ops::Range;

use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::Known;
use kafkascope_query::history::History;
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{Chunk, Envelope, Item, Message, SharedBuffer};

/// Bytes after which a batch is full. The buffers of batches and their results are reused, and in time they all grow to the
/// largest size that one has needed.
pub(crate) const FULL: usize = 192 << 10;
/// Messages and other items after which a batch is full.
const MAX_ITEMS: usize = 256;

/// Consecutive messages, unanswered requests, connection events and packet comments of a capture.
#[derive(Debug, Default)]
pub(super) struct Batch<'p> {
    bytes: Vec<u8>,
    client_ids: Vec<u8>,
    /// Buffers of large frames, and their total size.
    buffers: Vec<SharedBuffer>,
    shared: usize,
    chunks: Vec<Chunk>,
    packets: Vec<u64>,
    items: Vec<Item<Stored<'p>>>,
    /// Topic and host names as they were known when the messages arrived.
    topics: Vec<TopicNames>,
    names: Vec<Names>,
}

/// A message whose borrowed parts are ranges of its batch's buffers.
#[derive(Debug)]
pub(super) struct Stored<'p> {
    envelope: Envelope<'p>,
    /// The buffer of the frame, unless it was copied.
    buffer: Option<u32>,
    frame: Range<usize>,
    unmasked: Option<Range<usize>>,
    client_id: Option<Range<usize>>,
    chunks: Range<usize>,
    packets: Range<usize>,
    topics: usize,
    names: usize,
    /// The conditions of the filter that were already evaluated.
    pub(super) known: Known,
    pub(super) history: Option<Box<History>>,
}

impl<'p> Batch<'p> {
    /// Adds a message. Its frame is copied unless it is in `buffer`.
    pub(super) fn push_message(
        &mut self,
        message: &Message<'_, 'p>,
        buffer: Option<&SharedBuffer>,
        known: Known,
        history: Option<Box<History>>,
    ) {
        if !self.names.last().is_some_and(Names::is_current) {
            self.names.push(message.names.snapshot());
        }
        if self.topics.last().is_none_or(|topics| topics.version() != message.topics.version()) {
            self.topics.push(message.topics.clone());
        }
        let (buffer, frame) = match buffer.and_then(|buffer| Some((buffer, buffer.range_of(message.frame)?))) {
            Some((buffer, frame)) => {
                self.shared += buffer.memory();
                self.buffers.push(buffer.clone());
                (Some(self.buffers.len() as u32 - 1), frame)
            }
            None => (None, append(&mut self.bytes, message.frame)),
        };
        let stored = Stored {
            envelope: message.envelope,
            buffer,
            frame,
            unmasked: message.unmasked.map(|frame| append(&mut self.bytes, frame)),
            client_id: message.client_id().map(|id| append(&mut self.client_ids, id.for_storage())),
            chunks: append(&mut self.chunks, message.chunks),
            packets: append(&mut self.packets, message.packets),
            topics: self.topics.len() - 1,
            names: self.names.len() - 1,
            known,
            history,
        };
        self.items.push(Item::Message(stored));
    }

    pub(super) fn push(&mut self, item: Item<Stored<'p>>) {
        self.items.push(item);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.size() >= FULL || self.items.len() >= MAX_ITEMS
    }

    /// The memory of its frames.
    pub(super) fn size(&self) -> usize {
        self.bytes.len() + self.shared
    }

    pub(super) fn items(&self) -> &[Item<Stored<'p>>] {
        &self.items
    }

    /// The requests that come with a search in their records.
    pub(super) fn searched_requests(&self) -> impl Iterator<Item = (Message<'_, 'p>, &Known)> {
        self.items.iter().filter_map(|item| {
            let Item::Message(stored) = item else { return None };
            stored.known.record_search()?;
            let request = self.message(stored).filter(|message| message.side() == Side::Request)?;
            Some((request, &stored.known))
        })
    }

    #[inline]
    fn frame(&self, stored: &Stored<'p>) -> Option<&[u8]> {
        let buffer =
            stored.buffer.map_or(Some(&*self.bytes), |at| self.buffers.get(at as usize).map(|buffer| &**buffer));
        buffer?.get(stored.frame.clone())
    }

    #[inline]
    pub(super) fn message(&self, stored: &Stored<'p>) -> Option<Message<'_, 'p>> {
        Some(Message {
            envelope: stored.envelope,
            client_id: stored.client_id.clone().map(|range| self.client_ids.get(range).unwrap_or_default()),
            frame: self.frame(stored)?,
            unmasked: stored.unmasked.clone().and_then(|range| self.bytes.get(range)),
            packets: self.packets.get(stored.packets.clone())?,
            chunks: self.chunks.get(stored.chunks.clone())?,
            topics: self.topics.get(stored.topics)?,
            names: self.names.get(stored.names)?,
        })
    }

    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        self.client_ids.clear();
        self.buffers.clear();
        self.shared = 0;
        self.chunks.clear();
        self.packets.clear();
        self.items.clear();
        self.topics.clear();
        self.names.clear();
    }
}

fn append<T: Copy>(all: &mut Vec<T>, more: &[T]) -> Range<usize> {
    let start = all.len();
    all.extend_from_slice(more);
    start..all.len()
}
