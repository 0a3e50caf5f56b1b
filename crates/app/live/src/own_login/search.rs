//! Finds a PLAIN token in the payloads of packets, also if it is split over several.
//!
//! The password alone isn't searched for: it may be a word that other traffic has too, and masking that would damage the
//! traffic and give the word away. Addresses and ports don't matter, because NAT and proxies change them.

use std::collections::{BTreeMap, HashMap};
use std::{fmt, mem};

use kafkascope_protocol::dissect::{MASK, range_or_all};
use memchr::memmem::Finder;

/// A payload that starts with this many bytes of the token continues it, even if the segment before is missing or late.
const DISTINCTIVE: usize = 12;
/// At least this many of the latest starts are remembered.
const MAX_STARTS: usize = 1 << 14;

pub(super) struct Search {
    token: Finder<'static>,
    /// Where the password starts in the token.
    password: usize,
    /// The places of all [`DISTINCTIVE`] runs of bytes in the token.
    runs: HashMap<[u8; DISTINCTIVE], Vec<usize>>,
    /// The sequence numbers at which a token may start, and how many of its bytes were seen there without a gap.
    starts: BTreeMap<u32, usize>,
    older_starts: BTreeMap<u32, usize>,
}

/// A place where a payload may have some of the token. One of the two offsets is 0.
#[derive(Clone, Copy)]
struct Overlap {
    in_payload: usize,
    in_token: usize,
}

impl Search {
    pub(super) fn new(token: &[u8]) -> Self {
        let password = memchr::memchr_iter(0, token).nth(1).map_or(0, |separator| separator + 1);
        let mut runs = HashMap::<_, Vec<_>>::new();
        for (offset, run) in token.array_windows().enumerate() {
            runs.entry(*run).or_default().push(offset);
        }
        let token = Finder::new(token).into_owned();
        Self { token, password, runs, starts: BTreeMap::new(), older_starts: BTreeMap::new() }
    }

    /// Overwrites all that a payload has of the password, and returns whether it had any. `sequence` is the number of its
    /// first byte.
    pub(super) fn mask(&mut self, payload: &mut [u8], sequence: Option<u32>) -> bool {
        if payload.is_empty() {
            return false;
        }
        let mut is_overwritten = false;
        for Overlap { in_payload, in_token } in self.overlaps(payload, sequence) {
            let end_in_token = self.token.needle().len().min(in_token + payload.len() - in_payload);
            if let Some(sequence) = sequence {
                self.remember(sequence.wrapping_add(in_payload as u32).wrapping_sub(in_token as u32), end_in_token);
            }
            let of_password = in_payload + self.password.saturating_sub(in_token)..in_payload + end_in_token - in_token;
            // The payload may end before the password starts.
            if !of_password.is_empty() {
                range_or_all(payload, of_password).fill(MASK);
                is_overwritten = true;
            }
        }
        is_overwritten
    }

    /// The places from which the payload equals the token, until either ends.
    fn overlaps(&self, payload: &[u8], sequence: Option<u32>) -> Vec<Overlap> {
        let token = self.token.needle();
        let whole = self.token.find_iter(payload);
        // Too many payloads end with NUL to remember them all. So any payload may continue after that byte.
        let tail_start = payload.len().saturating_sub(token.len() - 1);
        let tail = payload.get(tail_start..payload.len() - 1).unwrap_or_default();
        let cut_off = memchr::memchr_iter(0, tail).map(|offset| tail_start + offset);
        let starting = whole.chain(cut_off).map(|in_payload| Overlap { in_payload, in_token: 0 });

        let by_content = payload.first_chunk().and_then(|run| self.runs.get(run)).into_iter().flatten().copied();
        let by_sequence = sequence.into_iter().flat_map(|sequence| self.offsets_at(sequence));
        let continuing = by_content.chain(by_sequence).chain([1]).map(|in_token| Overlap { in_payload: 0, in_token });

        let is_equal = |overlap: &Overlap| {
            let mut pairs = payload.iter().skip(overlap.in_payload).zip(token.iter().skip(overlap.in_token));
            pairs.all(|(found, expected)| found == expected)
        };
        starting.chain(continuing).filter(is_equal).collect()
    }

    /// How far a sequence number is into the tokens that may start shortly before it.
    fn offsets_at(&self, sequence: u32) -> impl Iterator<Item = usize> {
        let length = self.token.needle().len();
        let earliest = sequence.wrapping_sub(length as u32 - 1);
        // Sequence numbers wrap around, so this goes on at 0.
        let near = [&self.starts, &self.older_starts].into_iter().flat_map(move |starts| {
            let wrapped = starts.range(..if earliest > sequence { sequence } else { 0 });
            let offsets = starts.range(earliest..).chain(wrapped);
            offsets
                .map(move |(start, seen)| (sequence.wrapping_sub(*start) as usize, *seen))
                .take_while(move |(offset, _)| *offset < length)
        });
        // After the user's name, the start is certain enough to bridge a gap.
        near.filter(|(offset, seen)| offset <= seen || *seen >= self.password).map(|(offset, _)| offset)
    }

    fn remember(&mut self, start: u32, seen: usize) {
        if self.starts.len() >= MAX_STARTS {
            self.older_starts = mem::take(&mut self.starts);
        }
        let known = self.starts.entry(start).or_default();
        *known = seen.max(*known);
    }
}

impl fmt::Debug for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Search").finish_non_exhaustive()
    }
}
