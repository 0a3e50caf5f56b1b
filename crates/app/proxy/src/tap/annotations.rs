//! What the proxy's capture has besides packets: the time that passes without any, and the processes of local clients.

use std::net::SocketAddr;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_live::{CLOCK_INTERVAL, ClientFinder, Clock, OpenClients};
use kafkascope_traffic::capture::{ByteOrder, own_blocks};

use super::queue::{Batch, Entry, Event};

/// A forwarding thread has this long to notice that its client has left.
const TIME_TO_NOTICE: i64 = 20 * Time::MILLISECOND;

pub(super) struct Annotations {
    finder: Option<ClientFinder>,
    /// The client and the broker of each connection.
    connections: HashMap<u64, (SocketAddr, SocketAddr)>,
    /// The time of the last entry or clock block.
    last: Option<Time>,
}

impl Annotations {
    pub(super) fn new(clock: Clock) -> Self {
        Self { finder: ClientFinder::start(None, clock), connections: HashMap::default(), last: None }
    }

    pub(super) fn open_clients(&self) -> OpenClients {
        self.finder.as_ref().map_or_default(ClientFinder::open_clients)
    }

    /// Returns the blocks that follow the packets of a batch.
    pub(super) fn after(&mut self, batch: &Batch) -> Vec<u8> {
        batch.entries.iter().for_each(|entry| self.add(entry));
        let now = batch.complete_until;
        let clients = self.finder.as_mut().map_or_default(|finder| finder.take(now.after(-TIME_TO_NOTICE)));
        let mut blocks = own_blocks::local_clients(&clients, ByteOrder::Little);
        if self.last.is_some_and(|last| now.since(last) >= CLOCK_INTERVAL) {
            self.last = Some(now);
            blocks.extend(own_blocks::clock(now, ByteOrder::Little));
        }
        blocks
    }

    fn add(&mut self, &Entry { time, connection, ref event }: &Entry) {
        self.last = Some(time);
        let Some(finder) = &mut self.finder else { return };
        match event {
            Event::Open(ends) if let Some(socket) = ends.socket => {
                self.connections.insert(connection, (ends.client, ends.broker));
                finder.open(ends.client, ends.broker, socket, time);
            }
            Event::Close { .. } | Event::End if let Some((client, broker)) = self.connections.remove(&connection) => {
                finder.close(client, broker, time);
            }
            _ => {}
        }
    }
}
