//! What a slice takes over from the blocks that kafkascope adds to its recordings.

use std::io;

use foldhash::HashSet;
use kafkascope_index::MessageBuffer;
use kafkascope_traffic::capture::{ByteOrder, LocalClient, own_blocks};
use kafkascope_traffic::conversation::OpenRequests;

use super::{Attempt, Level, Slicer, unreadable};

impl Slicer<'_, '_> {
    /// The local clients that these messages belong to, unless names are withheld.
    pub(super) fn local_clients(&self, numbers: impl Iterator<Item = u64>) -> io::Result<Vec<LocalClient>> {
        let names = self.index.names();
        if self.level == Level::All || names.local_clients().changes() == 0 {
            return Ok(Vec::new());
        }
        let (mut clients, mut connections, mut buffer) = (Vec::new(), HashSet::default(), MessageBuffer::default());
        let entries = numbers.filter_map(|number| self.index.entry(number));
        for first in entries.filter(|entry| connections.insert(entry.connection)) {
            let message =
                self.index.message(first.index, &mut buffer).map_err(|error| unreadable(first.index, &error))?;
            let entry = names.local_clients().entry(message.client, message.broker, message.time);
            // A generated handshake has the time of this message, and must not seem to start another connection.
            clients.extend(entry.map(|entry| LocalClient { seen: entry.seen.max(message.time), ..entry }));
        }
        Ok(clients)
    }

    /// The block with the end of the capture, if only that shows for how long some of these requests have waited.
    pub(super) fn end_block(&self, mut numbers: impl Iterator<Item = u64>, open: &OpenRequests) -> Vec<u8> {
        let is_overdue = |request| {
            self.index.outcome(request, open).is_unanswered()
                && self.index.entry(request).is_some_and(|request| self.index.age(&request, open).is_some())
        };
        if numbers.any(is_overdue) { own_blocks::clock(open.now, ByteOrder::Little) } else { Vec::new() }
    }
}

impl Attempt<'_, '_, '_> {
    /// The blocks of those clients whose lines don't happen to have a secret.
    pub(super) fn client_blocks(&self, clients: &[LocalClient]) -> Vec<u8> {
        let blocks = |clients: &[LocalClient]| own_blocks::local_clients(clients, ByteOrder::Little);
        let mut clients = clients.to_vec();
        clients.retain(|client| self.redactor.secrets.find(&blocks(std::slice::from_ref(client)), 0).is_none());
        blocks(&clients)
    }
}
