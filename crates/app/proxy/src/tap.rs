//! Turns what the proxy forwards into packets. No method waits for whatever reads them.
//!
//! Forwarding threads copy their bytes into a [`queue`] of limited size. All other work is done by the thread that
//! reads the [`Feed`]: it generates [`packets`], and saves them if there is a recording, usually after
//! [`masking`] their secrets.

mod annotations;
mod feed;
mod masking;
mod packets;
mod queue;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::sync::Arc;

use kafkascope_live::{Clock, SocketEnds};
use kafkascope_os::notes::Notes;
use kafkascope_protocol::protocol::Side;

pub use self::feed::{Feed, Limits};
pub use self::masking::Masker;
use self::queue::{Event, Queue};
use super::address::Address;
use super::upstream::Unreachable;

/// Receives everything that the proxy does, from all of its threads.
#[derive(Debug, Clone)]
pub struct Tap {
    queue: Arc<Queue>,
    notes: Arc<Notes>,
}

/// One connection. Its two directions are recorded by two threads.
#[derive(Debug)]
pub(crate) struct TappedConnection {
    queue: Arc<Queue>,
    /// None if there was no room to record that it was opened.
    number: Option<u64>,
}

impl Tap {
    /// Creates a tap, and the capture of what it receives.
    pub fn new(limits: Limits) -> (Self, Feed) {
        Self::with_capacity(queue::CAPACITY, limits)
    }

    fn with_capacity(capacity: usize, limits: Limits) -> (Self, Feed) {
        let tap = Self { queue: Arc::new(Queue::new(capacity)), notes: Arc::default() };
        (tap.clone(), Feed::new(tap, limits))
    }

    /// A client is connected through our address `proxy` to a broker, whose address is `broker` and which goes by `name`.
    pub(crate) fn open(
        &self,
        client: SocketAddr,
        proxy: SocketAddr,
        broker: SocketAddr,
        name: &Address,
    ) -> TappedConnection {
        let socket = Some(SocketEnds { local: client, remote: proxy });
        let ends = Box::new(queue::Ends { socket, ..queue::Ends::new(client, broker, &name.host) });
        TappedConnection { queue: Arc::clone(&self.queue), number: self.queue.begin(Event::Open(ends)) }
    }

    /// A broker couldn't be reached for a client.
    pub(crate) fn unreachable(&self, client: SocketAddr, broker: SocketAddr, how: Unreachable) {
        self.queue.begin(Event::Unreachable(Box::new(queue::Ends::new(client, broker, "")), how));
    }

    /// Tells the user something. The same text is often repeated, since clients retry.
    pub(crate) fn note(&self, text: &str) {
        self.notes.add(text);
    }

    /// The notes for the user.
    pub fn notes(&self) -> Arc<Notes> {
        Arc::clone(&self.notes)
    }

    /// The clock that the packets have their times from.
    pub fn clock(&self) -> Clock {
        self.queue.clock
    }

    /// Ends the feed after everything that was received up to now. Forwarding goes on.
    pub fn end(&self) {
        self.queue.end();
    }
}

impl TappedConnection {
    /// Bytes that have just arrived from the client (requests) or the broker, before any change. At most 64 KiB.
    pub(crate) fn data(&self, side: Side, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.queue.data(self.number, side, bytes);
        }
    }

    /// A side has closed its stream, or reset the connection. The other one may still send data, until this is dropped.
    pub(crate) fn close(&self, side: Side, is_reset: bool) {
        if let Some(number) = self.number {
            self.queue.add(number, Event::Close { side, is_reset });
        }
    }
}

impl Drop for TappedConnection {
    fn drop(&mut self) {
        if let Some(number) = self.number {
            self.queue.add(number, Event::End);
        }
    }
}
