//! The consumers that fetch a partition, and how far each has got.

use crate::observation::Symbol;

/// The consumer on a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reader {
    pub connection: u64,
    pub client_id: Option<Symbol>,
    /// The offset that it needs next, and the message that shows it.
    pub position: i64,
    pub message: u64,
}

/// Each with its first position.
#[derive(Debug, Default)]
pub(super) struct Readers(Vec<(i64, Reader)>);

/// Beyond this, the fastest ones aren't kept.
const MAX_READERS: usize = 16;

impl Readers {
    pub(super) fn advance(&mut self, reader: Reader) {
        if let Some((_, known)) = self.0.iter_mut().find(|(_, known)| known.connection == reader.connection) {
            *known = reader;
            return;
        }
        // After a rebalance or a reconnect, the successor starts where a reader has stopped, or at its last commit. One that
        // hasn't stopped is added again with its next records.
        let is_succeeded = |(first, known): &(i64, Reader)| {
            let earliest = if known.client_id == reader.client_id { 0 } else { (*first).max(1).min(known.position) };
            (earliest..=known.position).contains(&reader.position)
        };
        self.0.retain(|known| !is_succeeded(known));
        self.0.push((reader.position, reader));
        if self.0.len() > MAX_READERS {
            self.0.sort_by_key(|(_, known)| known.position);
            self.0.pop();
        }
    }

    /// Adds the readers of the same partition under another name.
    pub(super) fn absorb(&mut self, other: &Self) {
        let mut all: Vec<Reader> = self.iter().chain(other.iter()).copied().collect();
        all.sort_by_key(|reader| reader.message);
        self.0.clear();
        for reader in all {
            self.advance(reader);
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Reader> {
        self.0.iter().map(|(_, reader)| reader)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn positions(fetches: &[(u64, i64)]) -> Vec<(u64, i64)> {
        let mut readers = Readers::default();
        for (connection, position) in fetches.iter().copied() {
            readers.advance(Reader { connection, client_id: Some(Symbol(connection as u32)), position, message: 0 });
        }
        readers.iter().map(|reader| (reader.connection, reader.position)).collect()
    }

    #[test]
    fn a_fast_reader_does_not_hide_a_slow_one() {
        assert_eq!(positions(&[(1, 10), (2, 50), (2, 90)]), [(1, 10), (2, 90)]);
        assert_eq!(positions(&[(2, 50), (1, 10), (2, 90)]), [(2, 90), (1, 10)]);
        // A backfill overtakes a reader that is stuck.
        assert_eq!(positions(&[(1, 0), (1, 10), (2, 0), (2, 90)]), [(1, 10), (2, 90)]);
    }

    #[test]
    fn a_successor_replaces_the_previous_owner() {
        assert_eq!(positions(&[(1, 10), (1, 50), (2, 45), (2, 90)]), [(2, 90)]);
        assert_eq!(positions(&[(1, 0), (2, 0), (2, 90)]), [(2, 90)]);
    }
}
