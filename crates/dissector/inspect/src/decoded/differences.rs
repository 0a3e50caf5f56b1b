//! Which bytes of a copy differ from the original, although insertions have moved the others.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use kafkascope_protocol::dissect::Span;

use super::DecodedMessage;

/// The sum of all changes to a message.
#[derive(Debug)]
pub struct Differences<'p> {
    original: Arc<DecodedMessage<'p>>,
    /// For each buffer with a change, the runs that no change has touched, in order.
    kept: BTreeMap<u32, Vec<Run>>,
    /// The bytes of the copy that differ, by buffer and offset.
    spans: Vec<Span>,
}

/// Bytes that take the place of others in a buffer.
#[derive(Debug, Clone)]
pub(crate) struct Splice {
    pub(crate) old: Span,
    pub(crate) new: Vec<u8>,
}

/// Bytes that the original and the copy share.
#[derive(Debug, Clone, Copy)]
struct Run {
    in_original: u32,
    in_copy: u32,
    len: u32,
}

impl<'p> Differences<'p> {
    /// `copy` is what the splices have made of `before`.
    pub(crate) fn new(before: &Arc<DecodedMessage<'p>>, splices: &[Splice], copy: &DecodedMessage<'p>) -> Self {
        let (original, mut kept) = match before.differences() {
            Some(earlier) => (Arc::clone(&earlier.original), earlier.kept.clone()),
            None => (Arc::clone(before), BTreeMap::new()),
        };
        // From the end, so that no splice moves the place of the next one.
        for splice in splices.iter().rev() {
            let whole = Run { in_original: 0, in_copy: 0, len: before.buffer(splice.old.buffer).len() as u32 };
            let runs = kept.entry(splice.old.buffer).or_insert_with(|| vec![whole]);
            *runs = runs.iter().flat_map(|run| run.around(splice)).filter(|run| run.len > 0).collect();
        }
        // If a batch can't be decompressed any more, the later buffers have other numbers.
        if copy.buffers() != original.buffers() {
            kept.retain(|buffer, _| *buffer == 0);
        }
        let mut spans = Vec::new();
        for (buffer, runs) in &kept {
            let ranges = differing(original.buffer(*buffer), copy.buffer(*buffer), runs).into_iter();
            spans.extend(ranges.map(|range| Span {
                buffer: *buffer,
                start: range.start,
                len: range.end - range.start,
            }));
        }
        Self { original, kept, spans }
    }

    /// The bytes of the copy that differ, those of the frame first. Removed bytes have no place in it.
    pub fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// Whether the original is a repair, whose own changes aren't among them.
    pub fn are_of_repair(&self) -> bool {
        !self.original.is_as_sent()
    }

    /// The size of the frame before all changes.
    pub fn original_size(&self) -> usize {
        self.original.frame.len()
    }

    /// Whether any byte of a range differs.
    pub fn touch(&self, range: Span) -> bool {
        let next = self.spans.partition_point(|span| (span.buffer, span.end()) <= (range.buffer, range.start));
        self.spans.get(next).is_some_and(|span| span.buffer == range.buffer && span.start < range.end())
    }
}

impl Run {
    /// What is left of it before and after a splice.
    fn around(self, splice: &Splice) -> [Self; 2] {
        let before = Self { len: splice.old.start.saturating_sub(self.in_copy).min(self.len), ..self };
        let skipped = splice.old.end().saturating_sub(self.in_copy).min(self.len);
        let after = Self {
            in_original: self.in_original + skipped,
            in_copy: (self.in_copy + skipped + splice.new.len() as u32).saturating_sub(splice.old.len),
            len: self.len - skipped,
        };
        [before, after]
    }
}

/// Compares what is between the runs.
fn differing(original: &[u8], copy: &[u8], runs: &[Run]) -> Vec<Range<u32>> {
    let end = Run { in_original: original.len() as u32, in_copy: copy.len() as u32, len: 0 };
    let mut ranges: Vec<Range<u32>> = Vec::new();
    let mut previous = Run { in_original: 0, in_copy: 0, len: 0 };
    for run in runs.iter().copied().chain([end]) {
        let start = previous.in_copy + previous.len;
        let old = part(original, &(previous.in_original + previous.len..run.in_original));
        let new = part(copy, &(start..run.in_copy));
        // The end that both have may have moved.
        let common_end = old.iter().rev().zip(new.iter().rev()).take_while(|(old, new)| old == new).count();
        let mut old_bytes = old.iter().take(old.len() - common_end);
        for (offset, byte) in (start..).zip(new.iter().take(new.len() - common_end)) {
            if old_bytes.next() == Some(byte) {
                continue;
            }
            match ranges.last_mut() {
                Some(last) if last.end == offset => last.end += 1,
                _ => ranges.push(offset..offset + 1),
            }
        }
        previous = run;
    }
    ranges
}

/// The bytes in a range, or none if it is out of bounds.
pub(crate) fn part<'b>(bytes: &'b [u8], range: &Range<u32>) -> &'b [u8] {
    bytes.get(range.start as usize..range.end as usize).unwrap_or_default()
}
