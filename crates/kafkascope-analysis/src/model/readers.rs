//! The consumers that fetch a partition, and how far each has got.

use crate::observation::Symbol;

/// The consumer on a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reader {
    pub connection: u64,
    pub client_id: Option<Symbol>,
    /// The offset that it needs next.
    pub position: i64,
}

#[derive(Debug, Default)]
pub(super) struct Readers(Vec<Reader>);

/// Beyond this, the fastest ones aren't kept.
const MAX_READERS: usize = 16;

impl Readers {
    pub(super) fn advance(&mut self, reader: Reader) {
        if let Some(known) = self.0.iter_mut().find(|known| known.connection == reader.connection) {
            *known = reader;
            return;
        }
        // After a rebalance or a reconnect, the successor starts where a reader has stopped, or before. One that hasn't
        // stopped is added again with its next records.
        self.0.retain(|known| known.position < reader.position);
        if self.0.len() < MAX_READERS {
            self.0.push(reader);
        }
    }

    /// Adds those of a later time.
    pub(super) fn absorb(&mut self, later: &Self) {
        later.0.iter().for_each(|reader| self.advance(*reader));
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Reader> {
        self.0.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn positions(fetches: &[(u64, i64)]) -> Vec<(u64, i64)> {
        let mut readers = Readers::default();
        for (connection, position) in fetches.iter().copied() {
            readers.advance(Reader { connection, client_id: None, position });
        }
        readers.iter().map(|reader| (reader.connection, reader.position)).collect()
    }

    #[test]
    fn a_fast_reader_does_not_hide_a_slow_one() {
        assert_eq!(positions(&[(1, 10), (2, 50), (2, 90)]), [(1, 10), (2, 90)]);
        assert_eq!(positions(&[(2, 50), (1, 10), (2, 90)]), [(1, 10), (2, 90)]);
    }

    #[test]
    fn a_successor_replaces_the_previous_owner() {
        assert_eq!(positions(&[(1, 10), (1, 50), (2, 45), (2, 90)]), [(2, 90)]);
    }
}
