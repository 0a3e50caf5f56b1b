//! What redaction changes in each message. A message is in many packets, between those of others, so only its changes
//! are kept: most messages have none.

use std::collections::VecDeque;
use std::io;

use foldhash::HashMap;
use kafkascope_index::MessageBuffer;
use kafkascope_protocol::dissect::MASK;

use crate::slice::{Attempt, Slicer};

/// Memory for changes. If an older message is retransmitted, it is redacted again.
const MAX_BYTES: usize = 64 << 20;
/// Unchanged bytes are skipped in steps of this size.
const BLOCK: usize = 64;
/// Memory for a patch or one of its parts, besides the bytes.
const OVERHEAD: usize = 64;

pub(super) struct Patches {
    /// By the number of the message.
    states: Vec<State>,
    kept: HashMap<u64, Patch>,
    /// The numbers of these, the oldest first.
    order: VecDeque<u64>,
    bytes: usize,
    buffer: MessageBuffer,
    /// The number of the first message that has a state.
    first: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Unseen,
    Unchanged,
    Changed,
}

/// The differences between a frame and its redacted form.
#[derive(Debug)]
pub(super) struct Patch {
    /// Offsets in the frame with their new bytes, in order.
    parts: Vec<(usize, Vec<u8>)>,
    /// The bytes from here on can't be redacted.
    end: usize,
}

static UNCHANGED: Patch = Patch { parts: Vec::new(), end: usize::MAX };
static UNKNOWN: Patch = Patch { parts: Vec::new(), end: 0 };

impl Default for Patches {
    fn default() -> Self {
        let buffer = MessageBuffer::sequential();
        Self { states: Vec::new(), kept: HashMap::default(), order: VecDeque::new(), bytes: 0, buffer, first: None }
    }
}

impl Patches {
    /// The patch of a message, which is counted as withheld once.
    pub(super) fn of<'p>(
        &mut self,
        number: u64,
        slicer: &Slicer<'_, 'p>,
        attempt: &mut Attempt<'_, '_, 'p>,
    ) -> io::Result<&Patch> {
        let first = *self.first.get_or_insert_with(|| slicer.index.forgotten().messages + 1);
        let Some(position) = number.checked_sub(first).map(|position| position as usize) else { return Ok(&UNKNOWN) };
        if self.states.len() <= position {
            self.states.resize(position + 1, State::Unseen);
        }
        let Some(state) = self.states.get_mut(position) else { return Ok(&UNKNOWN) };
        if *state == State::Unchanged {
            return Ok(&UNCHANGED);
        }
        if !self.kept.contains_key(&number) {
            let counted = (*state == State::Changed).then(|| attempt.redactor.withheld.clone());
            let message = slicer.message(number, &mut self.buffer)?;
            let redacted = attempt.redact(&message, &mut Vec::new());
            // The packets have these bytes, and the patch replaces what differs.
            let sent = message.as_sent().frame;
            if redacted == sent {
                *state = State::Unchanged;
                return Ok(&UNCHANGED);
            }
            *state = State::Changed;
            if let Some(counted) = counted {
                attempt.redactor.withheld = counted;
            }
            let patch = Patch::between(sent, &redacted);
            self.keep(number, patch);
        }
        Ok(self.kept.get(&number).unwrap_or(&UNKNOWN))
    }

    fn keep(&mut self, number: u64, patch: Patch) {
        while self.bytes > MAX_BYTES
            && let Some(oldest) = self.order.pop_front()
        {
            self.bytes -= self.kept.remove(&oldest).map_or(0, |patch| patch.memory());
        }
        self.bytes += patch.memory();
        self.order.push_back(number);
        self.kept.insert(number, patch);
    }
}

impl Patch {
    fn between(original: &[u8], redacted: &[u8]) -> Self {
        let mut parts: Vec<(usize, Vec<u8>)> = Vec::new();
        for (start, (old, new)) in (0..).step_by(BLOCK).zip(original.chunks(BLOCK).zip(redacted.chunks(BLOCK))) {
            if old.starts_with(new) {
                continue;
            }
            match parts.last_mut() {
                Some((offset, bytes)) if *offset + bytes.len() == start => bytes.extend_from_slice(new),
                _ => parts.push((start, new.to_vec())),
            }
        }
        Self { parts, end: redacted.len() }
    }

    /// Changes the bytes of a frame from `offset` on. Returns whether any differs now.
    pub(super) fn apply(&self, offset: usize, bytes: &mut [u8]) -> bool {
        let (_, unredacted) = bytes.split_at_mut(self.end.saturating_sub(offset).min(bytes.len()));
        let mut is_changed = !unredacted.is_empty();
        unredacted.fill(MASK);
        let end = offset + bytes.len();
        let earlier = self.parts.partition_point(|(start, new)| start + new.len() <= offset);
        for (start, new) in self.parts.iter().skip(earlier).take_while(|(start, _)| *start < end) {
            let old = bytes.iter_mut().skip(start.saturating_sub(offset));
            for (old, new) in old.zip(new.iter().skip(offset.saturating_sub(*start))) {
                is_changed |= std::mem::replace(old, *new) != *new;
            }
        }
        is_changed
    }

    fn memory(&self) -> usize {
        OVERHEAD + self.parts.iter().map(|(_, bytes)| OVERHEAD + bytes.len()).sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_part_of_a_frame_becomes_that_part_of_the_redacted_one() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..2000 {
            let original: Vec<u8> = (0..random.usize(1..400)).map(|_| random.u8(..)).collect();
            let mut redacted = original.clone();
            for _ in 0..random.usize(..4) {
                redacted[random.usize(..original.len())] = random.u8(..);
            }
            redacted.truncate(random.usize(..2 * original.len()));
            let patch = Patch::between(&original, &redacted);
            redacted.resize(original.len(), MASK);
            let start = random.usize(..original.len());
            let range = start..random.usize(start..=original.len());
            let mut part = original[range.clone()].to_vec();
            let is_changed = patch.apply(start, &mut part);
            assert_eq!(part, redacted[range.clone()]);
            assert!(is_changed || part == original[range]);
        }
    }
}
