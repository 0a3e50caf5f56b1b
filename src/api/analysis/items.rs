//! Turns the pipeline, which pushes its results, into an iterator.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{io, mem};

use kafkascope_pipeline::{self as pipeline, Part, Renderer, Report, Unit};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_traffic::capture::Damage;

use super::{Error, Question};
use crate::api::stream::{Sender, Stream};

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

/// Runs the pipeline on another thread, and returns its items.
pub(super) fn start<T: Item>(question: Question) -> Result<Stream<T>, Error> {
    Stream::spawn(move |sender, is_done| {
        let errors = sender.clone();
        // Sending only fails if nobody wants the results any more.
        let on_damage = move |damage: &Damage| drop(errors.send(Err(Error::Damaged(damage.to_string().into()))));
        question.ask(on_damage, |input, decoding| pipeline::run(input, &mut Sending { decoding, sender, is_done }))
    })
}

struct Sending<'p, T> {
    decoding: DecodeOptions<'p>,
    sender: Sender<T>,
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
