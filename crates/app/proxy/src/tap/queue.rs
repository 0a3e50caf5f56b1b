//! The queue between the forwarding threads and the one that decodes. When it is full, bytes are only counted.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_live::{CLOCK_INTERVAL, Clock, SocketEnds};
use kafkascope_protocol::protocol::Side;

use crate::upstream::Unreachable;

/// Memory for bytes that wait to be decoded.
pub(super) const CAPACITY: usize = 32 << 20;
/// Further memory for connections that are opened while the queue is full.
const RESERVE: usize = 1 << 20;
/// Bytes that the reader takes at once.
const BATCH: usize = 256 << 10;
/// Longer gaps are shortened, since each 64 KiB take a packet. Frames are smaller, so the effect is the same.
const MAX_GAP: u64 = 256 << 20;
/// Empty batches that are kept, so that forwarding threads rarely allocate.
const SPARE_BATCHES: usize = 8;
/// While there is traffic, the reader looks for more at this interval. Waking it would cost a system call per message.
const POLL: Duration = Duration::from_millis(2);
/// After this many intervals without traffic, it gets an empty batch, and from then on waits to be woken.
const POLLS: u32 = 25;
/// It then gets an empty batch at this interval.
const SILENCE: Duration = Duration::from_nanos(CLOCK_INTERVAL.unsigned_abs());

#[derive(Debug)]
pub(super) struct Queue {
    state: Mutex<State>,
    is_filled: Condvar,
    capacity: usize,
    /// It is steady, so that setting the system's clock doesn't change latencies or the order.
    pub(super) clock: Clock,
}

#[derive(Debug, Default)]
struct State {
    batches: VecDeque<Batch>,
    spare: Vec<Batch>,
    /// Of all entries and their bytes.
    size: usize,
    connections: u64,
    /// Set from when the queue is full until it is half empty. Few long gaps spoil fewer messages than many short ones.
    is_dropping: bool,
    /// Where the last batch has gaps that can still grow, by connection and whether they are in its requests.
    gaps: HashMap<(u64, bool), usize>,
    dropped: u64,
    is_reader_waiting: bool,
    has_ended: bool,
}

/// Consecutive entries.
#[derive(Debug, Default)]
pub(super) struct Batch {
    pub(super) entries: Vec<Entry>,
    /// The bytes of all [`Event::Data`].
    pub(super) bytes: Vec<u8>,
    /// Number of reads and connections that were dropped before it was taken.
    pub(super) dropped: u64,
    /// No later batch has an earlier entry.
    pub(super) complete_until: Time,
    size: usize,
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) time: Time,
    pub(super) connection: u64,
    pub(super) event: Event,
}

/// What happened to a connection.
#[derive(Debug)]
pub(super) enum Event {
    Open(Box<Ends>),
    Unreachable(Box<Ends>, Unreachable),
    Data {
        side: Side,
        length: usize,
    },
    /// Bytes that were forwarded, but dropped here.
    Gap {
        side: Side,
        length: u64,
    },
    Close {
        side: Side,
        is_reset: bool,
    },
    /// Nothing follows.
    End,
}

/// Who is connected.
#[derive(Debug)]
pub(super) struct Ends {
    pub(super) client: SocketAddr,
    pub(super) broker: SocketAddr,
    /// The broker's host name, address, or nothing.
    pub(super) host: String,
    /// The client's own view of its connection.
    pub(super) socket: Option<SocketEnds>,
}

impl Ends {
    pub(super) fn new(client: SocketAddr, broker: SocketAddr, host: &str) -> Self {
        // A socket for both IP versions reports IPv4 addresses as IPv6.
        let canonical = |address: SocketAddr| SocketAddr::new(address.ip().to_canonical(), address.port());
        let (mut client, broker) = (canonical(client), canonical(broker));
        if client.is_ipv6() && client.ip().is_loopback() && broker.is_ipv4() {
            // A packet has only one IP version. This way, the broker's address needn't be mapped to IPv6.
            client.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        Self { client, broker, host: host.to_owned(), socket: None }
    }
}

impl Queue {
    pub(super) fn new(capacity: usize) -> Self {
        Self { state: Mutex::default(), is_filled: Condvar::new(), capacity, clock: Clock::steady() }
    }

    /// Adds the first event of a connection. Returns its number, unless there is no room.
    pub(super) fn begin(&self, event: Event) -> Option<u64> {
        let mut state = self.accepting()?;
        if state.size >= self.capacity + RESERVE {
            state.dropped += 1;
            return None;
        }
        state.connections += 1;
        let connection = state.connections;
        self.push(state, connection, event, &[]);
        Some(connection)
    }

    /// Adds one of the few events that a connection has besides its data, even if the queue is full.
    pub(super) fn add(&self, connection: u64, event: Event) {
        if let Some(state) = self.accepting() {
            self.push(state, connection, event, &[]);
        }
    }

    /// Adds bytes, or a gap if there is no room.
    pub(super) fn data(&self, connection: Option<u64>, side: Side, bytes: &[u8]) {
        let Some(mut state) = self.accepting() else { return };
        let Some(connection) = connection else {
            state.dropped += 1;
            return;
        };
        state.is_dropping |= state.size + bytes.len() > self.capacity;
        if !state.is_dropping {
            return self.push(state, connection, Event::Data { side, length: bytes.len() }, bytes);
        }
        state.dropped += 1;
        let State { batches, gaps, .. } = &mut *state;
        let entries = batches.back_mut().map_or_default(|batch| batch.entries.as_mut_slice());
        match gaps.get(&(connection, side == Side::Request)).and_then(|index| entries.get_mut(*index)) {
            Some(Entry { event: Event::Gap { length, .. }, .. }) => *length = MAX_GAP.min(*length + bytes.len() as u64),
            _ => self.push(state, connection, Event::Gap { side, length: bytes.len() as u64 }, &[]),
        }
    }

    /// Accepts nothing more.
    pub(super) fn end(&self) {
        self.lock().has_ended = true;
        self.is_filled.notify_all();
    }

    /// Replaces a batch with the next one, which is empty if nothing happens for a moment. Returns false at the end.
    pub(super) fn take(&self, batch: &mut Batch) -> bool {
        let polls = if batch.entries.is_empty() { 0 } else { POLLS };
        // This thread has a low priority, so it does as little as possible while others may need the lock.
        batch.entries.clear();
        batch.bytes.clear();
        batch.size = 0;
        let is_idle = |state: &mut State| state.batches.is_empty() && !state.has_ended;
        let mut state = self.lock();
        for _ in 0..polls {
            if !is_idle(&mut state) {
                break;
            }
            drop(state);
            thread::sleep(POLL);
            state = self.lock();
        }
        if polls == 0 {
            state.is_reader_waiting = true;
            state =
                self.is_filled.wait_timeout_while(state, SILENCE, is_idle).unwrap_or_else(PoisonError::into_inner).0;
            state.is_reader_waiting = false;
        }
        let Some(next) = state.batches.pop_front() else {
            batch.dropped = state.dropped;
            if !state.has_ended {
                batch.complete_until = self.now();
            }
            return !state.has_ended;
        };
        let complete_until = next.entries.last().map_or(batch.complete_until, |last| last.time);
        state.size -= next.size;
        if state.is_dropping && state.size <= self.capacity / 2 {
            state.is_dropping = false;
            state.gaps.clear();
        }
        let used = std::mem::replace(batch, Batch { dropped: state.dropped, complete_until, ..next });
        if state.spare.len() < SPARE_BATCHES {
            state.spare.push(used);
        } else {
            drop(state);
        }
        true
    }

    pub(super) fn now(&self) -> Time {
        self.clock.now()
    }

    fn push(&self, mut state: MutexGuard<'_, State>, connection: u64, event: Event, bytes: &[u8]) {
        let is_full = |batch: &Batch| !bytes.is_empty() && batch.size + bytes.len() > BATCH;
        if state.batches.back().is_none_or(is_full) {
            let batch = state.spare.pop().unwrap_or_default();
            state.batches.push_back(batch);
            state.gaps.clear();
        }
        let State { batches, gaps, size, .. } = &mut *state;
        let Some(batch) = batches.back_mut() else { return };
        let more = match &event {
            Event::Open(ends) | Event::Unreachable(ends, _) => size_of::<Ends>() + ends.host.len(),
            Event::Gap { side, .. } => {
                gaps.insert((connection, *side == Side::Request), batch.entries.len());
                0
            }
            _ => bytes.len(),
        };
        *size += size_of::<Entry>() + more;
        batch.size += size_of::<Entry>() + more;
        // The time is taken under the lock, so that entries are in its order.
        batch.entries.push(Entry { time: self.now(), connection, event });
        batch.bytes.reserve_exact(BATCH.saturating_sub(batch.bytes.len()));
        batch.bytes.extend_from_slice(bytes);
        let is_reader_waiting = std::mem::take(&mut state.is_reader_waiting);
        drop(state);
        if is_reader_waiting {
            self.is_filled.notify_one();
        }
    }

    fn accepting(&self) -> Option<MutexGuard<'_, State>> {
        Some(self.lock()).filter(|state| !state.has_ended)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
