//! Finding messages without unpacking every page.

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::ConnectionId;

use super::entry::Entry;

/// Something that pages are searched for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wanted {
    /// Faults and error codes.
    Problem,
    Request,
    Connection(ConnectionId),
}

impl Wanted {
    pub(super) fn matches(self, entry: &Entry) -> bool {
        match self {
            Self::Problem => entry.has_faults || entry.has_errors,
            Self::Request => entry.side == Side::Request,
            Self::Connection(connection) => entry.connection == connection,
        }
    }
}

/// What a page may contain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct PageContents {
    has_problems: bool,
    /// A bit for each connection, which others can share.
    connections: [u64; 4],
}

impl PageContents {
    pub(super) fn add(&mut self, entry: &Entry) {
        self.has_problems |= Wanted::Problem.matches(entry);
        let (word, bit) = place(entry.connection);
        if let Some(connections) = self.connections.get_mut(word) {
            *connections |= bit;
        }
    }

    pub(super) fn may_contain(&self, wanted: Wanted) -> bool {
        match wanted {
            Wanted::Problem => self.has_problems,
            Wanted::Request => true,
            Wanted::Connection(connection) => {
                let (word, bit) = place(connection);
                self.connections.get(word).is_none_or(|connections| connections & bit != 0)
            }
        }
    }
}

fn place(connection: ConnectionId) -> (usize, u64) {
    ((connection.0 / 64 % 4) as usize, 1 << (connection.0 % 64))
}
