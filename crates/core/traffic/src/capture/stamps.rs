//! The process that another tool has stamped on the packets of each direction of a connection.

use std::net::SocketAddr;
use std::sync::{Arc, PoisonError, RwLock};

use foldhash::{HashMap, HashSet};

use super::{Packet, Process, Segment};

/// The number of directions that are kept. Later connections have no process.
const MAX_ENTRIES: usize = 1 << 18;

/// The processes of the packets that were read so far.
#[derive(Debug, Default)]
pub(crate) struct Stamps(RwLock<Tables>);

#[derive(Debug, Default)]
struct Tables {
    /// The connections that have used a source and a destination, in order.
    directions: HashMap<(SocketAddr, SocketAddr), Vec<Entry>>,
    entries: usize,
    distinct: HashSet<Arc<Process>>,
}

#[derive(Debug)]
struct Entry {
    first_packet: u64,
    /// The sequence number of the SYN. Its copy on the way into another process of the same host has it too.
    start: Option<u32>,
    process: Option<Arc<Process>>,
}

impl Stamps {
    /// The process of a direction, as the packets up to a number have it.
    pub(crate) fn of(&self, source: SocketAddr, destination: SocketAddr, packet: u64) -> Option<Arc<Process>> {
        let tables = self.0.read().unwrap_or_else(PoisonError::into_inner);
        let entries = tables.directions.get(&(source, destination))?;
        let known = entries.partition_point(|entry| entry.first_packet <= packet);
        entries.get(known.checked_sub(1)?)?.process.clone()
    }

    /// Keeps the first process of a direction. Bare acknowledgments don't count, because the kernel sends them by itself.
    #[cold]
    pub(crate) fn add(&self, packet: &Packet<'_>, segment: &Segment<'_>) {
        if !segment.syn && !segment.has_data() {
            return;
        }
        let tables = &mut *self.0.write().unwrap_or_else(PoisonError::into_inner);
        let direction = (segment.source, segment.destination);
        let last = tables.directions.get(&direction).and_then(|entries| entries.last());
        let is_same_connection = last.is_some_and(|last| !segment.syn || last.start == Some(segment.sequence));
        let had_process = last.is_some_and(|last| last.process.is_some());
        if is_same_connection && had_process {
            return;
        }
        let start = if segment.syn { Some(segment.sequence) } else { last.and_then(|last| last.start) };
        let process = if tables.entries < MAX_ENTRIES { Process::of(packet) } else { None };
        // An entry without a process is only needed to keep a new connection from that of the one before.
        if process.is_none() && !had_process {
            return;
        }
        let process = process.map(|process| tables.share(process));
        tables.entries += 1;
        tables.directions.entry(direction).or_default().push(Entry { first_packet: packet.number, start, process });
    }
}

impl Tables {
    fn share(&mut self, process: Process) -> Arc<Process> {
        if let Some(known) = self.distinct.get(&process) {
            return known.clone();
        }
        let process = Arc::new(process);
        self.distinct.insert(process.clone());
        process
    }
}
