//! Turns the pipeline, which pushes its results, into an iterator.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::{io, mem, panic, vec};

use kafkascope_pipeline::{self as pipeline, Part, Renderer, Report, Summary, Unit};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_traffic::capture::Damage;

use super::{Error, Question};

/// Parts that may wait for the caller.
const BACKLOG: usize = 2;

/// What an iterator returns.
pub(in crate::api) trait Item: Send + Sized + 'static {
    /// What a filter selects.
    const UNIT: Unit;
    type Reader<'p>: Renderer<'p, Part = Items<Self>>;

    fn reader(decoding: DecodeOptions<'_>) -> Self::Reader<'_>;
}

/// The items of some messages.
pub(in crate::api) struct Items<T> {
    items: Vec<T>,
    bytes: usize,
}

impl<T> Items<T> {
    /// Adds an item that owns about this many bytes.
    pub(super) fn push(&mut self, item: T, bytes: usize) {
        self.items.push(item);
        self.bytes += size_of::<T>() + bytes;
    }
}

impl<T> Default for Items<T> {
    fn default() -> Self {
        Self { items: Vec::new(), bytes: 0 }
    }
}

impl<T: Send> Part for Items<T> {
    fn size(&self) -> usize {
        self.bytes
    }
}

/// The results of a pipeline on another thread. When this is dropped, the thread ends at its next packet.
pub(in crate::api) struct Stream<T> {
    parts: Receiver<Result<Vec<T>, Error>>,
    current: vec::IntoIter<T>,
    thread: Option<JoinHandle<io::Result<Summary>>>,
    is_dropped: Arc<AtomicBool>,
    /// Set at the end.
    pub(super) summary: Option<Summary>,
}

impl<T: Item> Stream<T> {
    pub(super) fn start(question: Question) -> Result<Self, Error> {
        let (sender, parts) = sync_channel(BACKLOG);
        let is_dropped = Arc::default();
        let is_done = Arc::clone(&is_dropped);
        let read = move || {
            let errors = sender.clone();
            // Sending only fails if nobody wants the results any more.
            let on_damage = move |damage: &Damage| drop(errors.send(Err(Error::Damaged(damage.to_string().into()))));
            question.ask(on_damage, |input, decoding| pipeline::run(input, &mut Sending { decoding, sender, is_done }))
        };
        let thread = thread::Builder::new().name("kafkascope".to_owned()).spawn(read);
        let thread = Some(thread.map_err(|source| Error::System { source })?);
        Ok(Self { parts, current: Vec::new().into_iter(), thread, is_dropped, summary: None })
    }
}

impl<T> Iterator for Stream<T> {
    type Item = Result<T, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(item) = self.current.next() {
                return Some(Ok(item));
            }
            match self.parts.recv() {
                Ok(Ok(items)) => self.current = items.into_iter(),
                Ok(Err(error)) => return Some(Err(error)),
                // A failure must not look like the end of the capture.
                Err(_) => match self.thread.take()?.join().unwrap_or_else(|cause| panic::resume_unwind(cause)) {
                    Ok(summary) => self.summary = Some(summary),
                    Err(source) => return Some(Err(Error::System { source })),
                },
            }
        }
    }
}

impl<T> Drop for Stream<T> {
    fn drop(&mut self) {
        self.is_dropped.store(true, Ordering::Relaxed);
    }
}

struct Sending<'p, T> {
    decoding: DecodeOptions<'p>,
    sender: SyncSender<Result<Vec<T>, Error>>,
    is_done: Arc<AtomicBool>,
}

impl<'p, T: Item> Report<'p> for Sending<'p, T> {
    type Renderer = T::Reader<'p>;

    fn unit(&self) -> Unit {
        T::UNIT
    }

    fn renderer(&self) -> Self::Renderer {
        T::reader(self.decoding)
    }

    fn is_done(&self) -> bool {
        self.is_done.load(Ordering::Relaxed)
    }

    fn merge(&mut self, part: &mut Items<T>) -> io::Result<()> {
        self.sender.send(Ok(mem::take(part).items)).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}
