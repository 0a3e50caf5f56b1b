//! Keeps the keys of maps unique. Avro data can have a key twice, and readers keep the last value.

use std::ops::Range;

/// The keys of the maps that are being written.
#[derive(Default)]
pub(super) struct MapKeys {
    /// Number of open objects and arrays.
    depth: u32,
    /// The depth of each key, and its position in the output, with its colon.
    keys: Vec<(u32, Range<usize>)>,
}

impl MapKeys {
    #[inline]
    pub(super) fn open(&mut self) {
        self.depth += 1;
    }

    #[inline]
    pub(super) fn add(&mut self, position: Range<usize>) {
        self.keys.push((self.depth, position));
    }

    /// Ends an object or array, before its bracket is written.
    #[inline]
    pub(super) fn close(&mut self, out: &mut Vec<u8>) {
        if self.keys.last().is_some_and(|(depth, _)| *depth == self.depth) {
            self.close_map(out);
        }
        self.depth = self.depth.saturating_sub(1);
    }

    #[inline(never)]
    fn close_map(&mut self, out: &mut Vec<u8>) {
        let first = self.keys.partition_point(|(depth, _)| *depth < self.depth);
        // After a fault, the last key may have no value.
        if let Some((_, key)) = self.keys.pop_if(|(_, key)| key.end == out.len()) {
            out.truncate(key.start);
        }
        remove_replaced(out, self.keys.get_mut(first..).unwrap_or_default());
        self.keys.truncate(first);
    }
}

/// Removes the members at the end of the output whose key occurs again.
fn remove_replaced(out: &mut Vec<u8>, keys: &mut [(u32, Range<usize>)]) {
    keys.sort_by_key(|(_, key)| out.get(key.clone()));
    let pairs = keys.array_windows().filter(|[(_, key), (_, next)]| out.get(key.clone()) == out.get(next.clone()));
    let mut replaced: Vec<usize> = pairs.map(|[(_, key), _]| key.start).collect();
    if replaced.is_empty() {
        return;
    }
    replaced.sort_unstable();
    let mut starts: Vec<usize> = keys.iter().map(|(_, key)| key.start).chain([out.len()]).collect();
    starts.sort_unstable();
    let mut length = starts.first().copied().unwrap_or(out.len());
    for &[start, end] in starts.array_windows() {
        if replaced.binary_search(&start).is_err() {
            out.copy_within(start..end, length);
            length += end - start;
        }
    }
    out.truncate(length);
}
