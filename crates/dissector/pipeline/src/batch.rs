//! Messages on their way to another thread: small ones as copies, large ones in their connection's former buffer.

use std::hash::{BuildHasher, Hasher};
use std::io;
use std::ops::Range;
use std::sync::Arc;

use foldhash::fast::FixedState;
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::{Known, RecordSearch};
use kafkascope_query::history::History;
use kafkascope_traffic::capture::{Names, Source};
use kafkascope_traffic::conversation::{Chunk, Envelope, Item, Message, SharedBuffer, chunks_before};
use kafkascope_traffic::rereading::{Window, append_chunks};

/// Bytes after which a batch is full. The buffers of batches and their results are reused, and in time they all grow to the
/// largest size that one has needed.
pub(crate) const FULL: usize = 192 << 10;
/// The capacity for frames that an empty batch may keep.
const MAX_KEPT: usize = 1 << 20;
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
    unloaded: Option<Unloaded>,
}

/// What is left of frames that have to be read from the capture again.
#[derive(Debug)]
struct Unloaded {
    sources: Arc<[Source]>,
    size: usize,
    /// It shows whether the capture still has the same bytes.
    hash: u64,
}

/// A message whose borrowed parts are ranges of its batch's buffers.
#[derive(Debug)]
pub(super) struct Stored<'p> {
    envelope: Envelope<'p>,
    /// The buffer of the frame, unless it was copied.
    buffer: Option<u32>,
    frame: Range<usize>,
    client_id: Option<Range<usize>>,
    chunks: Range<usize>,
    packets: Range<usize>,
    topics: usize,
    names: usize,
    /// The conditions of the filter that were already evaluated.
    pub(super) known: Known,
    pub(super) history: Option<Box<History>>,
}

impl Stored<'_> {
    /// Returns the chunks that contain the frame of this message. Chunks after a gap are not part of the frame.
    fn frame_chunks<'c>(&self, all: &'c [Chunk]) -> &'c [Chunk] {
        let own = all.get(self.chunks.clone()).unwrap_or_default();
        chunks_before(own, self.envelope.stream_offset.saturating_add(self.frame.len() as u64))
    }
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
        self.unloaded.as_ref().map_or(self.bytes.len() + self.shared, |unloaded| unloaded.size)
    }

    /// The memory of all but its frames.
    pub(super) fn memory(&self) -> usize {
        let Self { client_ids, chunks, packets, items, .. } = self;
        client_ids.len() + size_of_val(&**chunks) + size_of_val(&**packets) + size_of_val(&**items)
    }

    /// See [`TopicNames::is_looking_ahead`].
    pub(super) fn is_looking_ahead(&self) -> bool {
        self.topics.last().is_some_and(TopicNames::is_looking_ahead)
    }

    /// Moves everything but the frames to a new batch, unless one of them can't be read again, as after decryption.
    pub(super) fn unload(&mut self, sources: &Arc<[Source]>) -> Option<Self> {
        let is_in_file =
            |chunk: &Chunk| sources.get(usize::from(chunk.place.source)).is_some_and(Source::is_plain_file);
        let mut size = 0;
        for stored in self.messages() {
            let chunks = stored.frame_chunks(&self.chunks);
            let length: u64 = chunks.iter().map(|chunk| chunk.end - chunk.start).sum();
            if length != stored.frame.len() as u64 || !chunks.iter().all(is_in_file) {
                return None;
            }
            size += stored.frame.len();
        }
        self.unloaded = Some(Unloaded { sources: Arc::clone(sources), size, hash: self.hash_frames() });
        let mut without_frames = Self::default();
        self.move_to(&mut without_frames);
        self.clear();
        Some(without_frames)
    }

    /// Moves everything but the frames to an empty batch. Both keep their allocations.
    pub(super) fn move_to(&mut self, other: &mut Self) {
        other.client_ids.append(&mut self.client_ids);
        other.chunks.append(&mut self.chunks);
        other.packets.append(&mut self.packets);
        other.items.append(&mut self.items);
        other.topics.append(&mut self.topics);
        other.names.append(&mut self.names);
        other.unloaded = self.unloaded.take();
    }

    /// Reads the frames of an [unloaded](Batch::unload) batch again.
    pub(super) fn load(&mut self) -> io::Result<()> {
        let Some(Unloaded { sources, hash, .. }) = self.unloaded.take() else { return Ok(()) };
        let mut window = Window::enabled();
        for item in &mut self.items {
            let Item::Message(stored) = item else { continue };
            let start = self.bytes.len();
            let chunks = stored.frame_chunks(&self.chunks);
            append_chunks(&sources, chunks, &mut self.bytes, &mut window).map_err(io::Error::other)?;
            (stored.buffer, stored.frame) = (None, start..self.bytes.len());
        }
        if self.hash_frames() != hash {
            return Err(io::Error::other("a capture was overwritten while it was being read"));
        }
        Ok(())
    }

    fn hash_frames(&self) -> u64 {
        let mut hasher = FixedState::default().build_hasher();
        for stored in self.messages() {
            hasher.write(self.frame(stored).unwrap_or_default());
        }
        hasher.finish()
    }

    fn messages(&self) -> impl Iterator<Item = &Stored<'p>> {
        self.items.iter().filter_map(|item| if let Item::Message(stored) = item { Some(stored) } else { None })
    }

    pub(super) fn items(&self) -> &[Item<Stored<'p>>] {
        &self.items
    }

    /// The requests that come with a search in their records.
    pub(super) fn searched_requests(&self) -> impl Iterator<Item = (Message<'_, 'p>, &Known)> {
        self.messages().filter_map(|stored| {
            stored.known.record_search()?;
            let request = self.message(stored).filter(|message| message.side() == Side::Request)?;
            Some((request, &stored.known))
        })
    }

    /// The searches that its requests come with. This also works without their frames.
    pub(super) fn record_searches(&self) -> impl Iterator<Item = &RecordSearch> {
        let requests = self.messages().filter(|stored| stored.envelope.layout.side == Side::Request);
        requests.filter_map(|stored| stored.known.record_search())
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
            packets: self.packets.get(stored.packets.clone())?,
            chunks: self.chunks.get(stored.chunks.clone())?,
            topics: self.topics.get(stored.topics)?,
            names: self.names.get(stored.names)?,
        })
    }

    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        // Only a batch that was loaded again has large frames here.
        self.bytes.shrink_to(MAX_KEPT);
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
