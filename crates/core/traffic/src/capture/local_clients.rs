//! The processes that kafkascope has found for the clients on the capturing host.
//!
//! A lookup takes time, so its result follows the first packets of its connection. It still holds for all of them: a file is
//! read ahead when the first process is asked for.

use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Once, PoisonError, RwLock, RwLockReadGuard};

use foldhash::HashMap;
use kafkascope_base::threads::lock;
use kafkascope_base::time::Time;

use super::{Captures, Process};

/// Beyond this number, the connections that were closed are forgotten.
const MAX_ENTRIES: usize = 1 << 19;

/// Whose socket has had a pair of addresses. That holds until their next SYN, or their next entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalClient {
    /// The address of the client in the packets.
    pub client: SocketAddr,
    /// The address that it is connected to.
    pub server: SocketAddr,
    /// The time of the connection's first captured packet.
    pub since: Time,
    /// When the socket was found.
    pub seen: Time,
    /// Who had it.
    pub owner: Owner,
}

/// The result of a lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Owner {
    /// The process that has opened the connection.
    Known(Arc<Process>),
    /// The socket was there, but the user wasn't permitted to see its process.
    Hidden,
    /// The connection that had these addresses is over.
    None,
}

/// Opens the captures again.
type Opener = Box<dyn FnOnce() -> Option<Captures> + Send>;

/// The local clients of the captures that are read together.
pub struct LocalClients {
    table: RwLock<Table>,
    changes: AtomicU64,
    opener: Mutex<Option<Opener>>,
    first_question: Once,
    was_hidden: AtomicBool,
}

#[derive(Default)]
struct Table {
    /// By client and server, in the order of time.
    histories: HashMap<[SocketAddr; 2], Vec<LocalClient>>,
    entries: usize,
}

impl LocalClient {
    /// Says that earlier entries for these addresses don't hold from a time on.
    pub fn ended(client: SocketAddr, server: SocketAddr, time: Time) -> Self {
        Self { client, server, since: time, seen: time, owner: Owner::None }
    }
}

impl LocalClients {
    /// The process of the connection that had these addresses at a time.
    pub fn process(&self, client: SocketAddr, server: SocketAddr, time: Time) -> Option<Arc<Process>> {
        self.first_question.call_once(|| self.read_ahead());
        if self.changes() == 0 {
            return None;
        }
        match &self.table().at(client, server, time)?.owner {
            Owner::Known(process) => Some(Arc::clone(process)),
            Owner::Hidden => {
                self.was_hidden.store(true, Ordering::Relaxed);
                None
            }
            Owner::None => None,
        }
    }

    /// The entry of that connection among those that were read so far, unless it has no owner.
    pub fn entry(&self, client: SocketAddr, server: SocketAddr, time: Time) -> Option<LocalClient> {
        self.table().at(client, server, time).filter(|entry| entry.owner != Owner::None).cloned()
    }

    /// Rises whenever a connection gets its owner.
    pub fn changes(&self) -> u64 {
        self.changes.load(Ordering::Acquire)
    }

    /// Whether anything has asked for a [process](LocalClients::process).
    pub fn was_asked(&self) -> bool {
        self.first_question.is_completed()
    }

    /// Whether one that was asked for is [hidden](Owner::Hidden).
    pub fn was_hidden(&self) -> bool {
        self.was_hidden.load(Ordering::Relaxed)
    }

    pub(crate) fn read_ahead_with(&self, opener: impl FnOnce() -> Option<Captures> + Send + 'static) {
        *lock(&self.opener) = Some(Box::new(opener));
    }

    pub(super) fn add(&self, entry: LocalClient) {
        let has_owner = entry.owner != Owner::None;
        let is_new = self.table.write().unwrap_or_else(PoisonError::into_inner).add(entry);
        self.changes.fetch_add(u64::from(is_new && has_owner), Ordering::Release);
    }

    /// Takes note of a SYN, which ends what was found for an earlier connection with the same addresses.
    #[inline]
    pub(crate) fn open(&self, client: SocketAddr, server: SocketAddr, time: Time) {
        if self.changes() > 0 && self.entry(client, server, time).is_some_and(|entry| entry.seen < time) {
            self.add(LocalClient::ended(client, server, time));
        }
    }

    fn read_ahead(&self) {
        let opener = lock(&self.opener).take();
        let Some(mut captures) = opener.and_then(|open| open()) else { return };
        // The main reader reports damage.
        while !matches!(captures.next(), Ok(None)) {}
        for entry in captures.names().local_clients().table().histories.values().flatten() {
            self.add(entry.clone());
        }
    }

    fn table(&self) -> RwLockReadGuard<'_, Table> {
        self.table.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    fn at(&self, client: SocketAddr, server: SocketAddr, time: Time) -> Option<&LocalClient> {
        let history = self.histories.get(&key(client, server))?;
        history.get(history.partition_point(|entry| entry.since <= time).checked_sub(1)?)
    }

    /// Returns whether it is new.
    fn add(&mut self, entry: LocalClient) -> bool {
        if self.entries >= MAX_ENTRIES {
            self.forget_closed();
        }
        let history = self.histories.entry(key(entry.client, entry.server)).or_default();
        let start = history.partition_point(|other| other.since < entry.since);
        // A capture of another host may have the SYN a moment later.
        let end = history.partition_point(|other| other.since <= entry.seen).max(start);
        if history.get(start).is_some_and(|other| other.since == entry.since && other.owner != Owner::None) {
            return false;
        }
        self.entries = self.entries + 1 - (end - start);
        history.splice(start..end, [entry]);
        true
    }

    #[cold]
    fn forget_closed(&mut self) {
        self.histories.retain(|_, history| {
            history.drain(..history.len().saturating_sub(1));
            history.last().is_some_and(|last| last.owner != Owner::None)
        });
        if self.histories.len() > MAX_ENTRIES / 2 {
            self.histories.clear();
        }
        self.entries = self.histories.len();
    }
}

/// Generated packets have IPv4 addresses as IPv6 if the other end needs that.
fn key(client: SocketAddr, server: SocketAddr) -> [SocketAddr; 2] {
    [client, server].map(|address| SocketAddr::new(address.ip().to_canonical(), address.port()))
}

impl Default for LocalClients {
    fn default() -> Self {
        let (table, changes, opener, was_hidden) = Default::default();
        Self { table, changes, opener, first_question: Once::new(), was_hidden }
    }
}

impl fmt::Debug for LocalClients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LocalClients").field("changes", &self.changes).finish_non_exhaustive()
    }
}
