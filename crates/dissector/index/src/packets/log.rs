//! A list of rows of numbers that grows at its end. A number that equals the one above it takes one bit.

use kafkascope_protocol::encode::varlong;
use kafkascope_protocol::wire::{self, Bytes};

/// Rows from one checkpoint to the next.
pub(super) const BLOCK: u64 = 128;

/// Each row is a mask of the columns that have changed, and their differences. The first six columns share a byte of the
/// mask, so they should be those that change most.
#[derive(Debug)]
pub(super) struct Log<const N: usize> {
    bytes: Vec<u8>,
    /// The last row of each full block, and where it ends.
    checkpoints: Vec<([u64; N], usize)>,
    /// The number of blocks that were dropped, and the last row of these.
    forgotten: Option<Box<(usize, [u64; N])>>,
    last: [u64; N],
    len: u64,
}

impl<const N: usize> Default for Log<N> {
    fn default() -> Self {
        Self { bytes: Vec::new(), checkpoints: Vec::new(), forgotten: None, last: [0; N], len: 0 }
    }
}

impl<const N: usize> Log<N> {
    pub(super) fn push(&mut self, row: [u64; N]) {
        // Doubling would waste as much as is used.
        if self.bytes.capacity() - self.bytes.len() < 10 * (N + 1) {
            self.bytes.reserve_exact(self.bytes.len() / 8 + 16 * (N + 1));
        }
        let columns = || row.iter().zip(&self.last);
        varlong(&mut self.bytes, columns().rev().fold(0, |mask, (new, old)| mask << 1 | i64::from(new != old)));
        for (new, old) in columns().filter(|(new, old)| new != old) {
            varlong(&mut self.bytes, new.wrapping_sub(*old).cast_signed());
        }
        (self.last, self.len) = (row, self.len + 1);
        if self.len.is_multiple_of(BLOCK) {
            self.checkpoints.push((row, self.bytes.len()));
        }
    }

    pub(super) fn len(&self) -> u64 {
        self.len
    }

    pub(super) fn last(&self) -> Option<[u64; N]> {
        (self.len > 0).then_some(self.last)
    }

    /// The rows from the first one of a block on. There are none if that block was dropped.
    pub(super) fn rows(&self, block: usize) -> impl Iterator<Item = [u64; N]> {
        self.kept_rows(block.checked_sub(self.forgotten_blocks()).unwrap_or(usize::MAX))
    }

    /// Like [`Log::rows`], but blocks count from the first one that is kept.
    fn kept_rows(&self, block: usize) -> impl Iterator<Item = [u64; N]> {
        let (mut row, start) = match block.checked_sub(1) {
            Some(before) => self.checkpoints.get(before).copied().unwrap_or((self.last, self.bytes.len())),
            None => (self.last_forgotten().unwrap_or([0; N]), 0),
        };
        let mut rest = Bytes::new(self.bytes.get(start..).unwrap_or_default());
        std::iter::from_fn(move || {
            let mut number = || wire::varlong(rest).ok().inspect(|(after, _)| rest = *after).map(|(_, number)| number);
            let mask = number()?;
            for (_, value) in row.iter_mut().enumerate().filter(|(column, _)| mask >> column & 1 != 0) {
                *value = value.wrapping_add_signed(number()?);
            }
            Some(row)
        })
    }

    /// The rows from the last one on that `is_before` accepts, or all. It must accept the first rows and no others.
    pub(super) fn seek(&self, is_before: impl Fn(&[u64; N]) -> bool) -> impl Iterator<Item = [u64; N]> {
        let block = self.checkpoints.partition_point(|(row, _)| is_before(row));
        let mut found = block.checked_sub(1).and_then(|before| self.checkpoints.get(before)).map(|(row, _)| *row);
        found = found.or(self.last_forgotten());
        let mut rows = self.kept_rows(block).peekable();
        while let Some(row) = rows.next_if(&is_before) {
            found = Some(row);
        }
        found.into_iter().chain(rows)
    }

    /// Drops the full blocks among the first rows.
    pub(super) fn forget_first(&mut self, rows: u64) {
        self.forget_blocks(((rows / BLOCK) as usize).saturating_sub(self.forgotten_blocks()));
    }

    /// Drops the full blocks whose rows are all old. `is_old` must accept the first rows and no others.
    pub(super) fn forget_while(&mut self, is_old: impl Fn(&[u64; N]) -> bool) {
        self.forget_blocks(self.checkpoints.partition_point(|(row, _)| is_old(row)));
    }

    fn forget_blocks(&mut self, count: usize) {
        let Some(&(row, end)) = count.checked_sub(1).and_then(|last| self.checkpoints.get(last)) else { return };
        self.forgotten = Some(Box::new((self.forgotten_blocks() + count, row)));
        self.bytes = self.bytes.split_off(end);
        self.checkpoints = self.checkpoints.iter().skip(count).map(|(row, at)| (*row, at - end)).collect();
    }

    fn forgotten_blocks(&self) -> usize {
        self.forgotten.as_deref().map_or(0, |(blocks, _)| *blocks)
    }

    fn last_forgotten(&self) -> Option<[u64; N]> {
        self.forgotten.as_deref().map(|(_, row)| *row)
    }

    pub(super) fn memory(&self) -> usize {
        self.bytes.capacity() + self.checkpoints.capacity() * size_of::<([u64; N], usize)>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_what_was_pushed() {
        let mut random = fastrand::Rng::with_seed(16);
        let rows: Vec<[u64; 3]> = (1..=3 * BLOCK).map(|at| [at * 10, random.u64(..), random.u64(..2)]).collect();
        let mut log = Log::default();
        for row in &rows {
            log.push(*row);
        }
        for block in 0..5 {
            assert!(log.rows(block).eq(rows.iter().copied().skip(block * BLOCK as usize)));
        }
        for wanted in (0..4000).step_by(5) {
            let first = rows.iter().rposition(|row| row[0] <= wanted).unwrap_or(0);
            assert!(log.seek(|row| row[0] <= wanted).eq(rows[first..].iter().copied()));
        }
        log.forget_first(BLOCK + 5);
        assert_eq!(log.rows(0).count(), 0);
        assert!(log.rows(1).eq(rows[128..].iter().copied()));
        log.forget_while(|row| row[0] <= 3000);
        assert!(log.rows(2).eq(rows[256..].iter().copied()));
        assert!(log.seek(|row| row[0] <= 2565).eq(rows[255..].iter().copied()));
    }
}
