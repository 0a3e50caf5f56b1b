//! Checks the batches of a message, and decides whose records are worth reading.

use kafkascope_protocol::dissect::{Carrier, Flaw, RecordDigest, Validation, validate};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::conversation::Message;

use super::{Field, Observation, Row};

/// The records of a consumer's first responses are read, up to this position in its connection.
const FIRST_BYTES: u64 = 32 << 10;
/// Later, only the first batch of each partition is, in one of this many responses. A consumer that can't read it
/// gets that one over and over. If workers remembered batches, the result would depend on their number.
const SAMPLE: i32 = 127;
/// Records fields of one message.
const MAX_VALIDATED: usize = 1 << 10;

/// Whether the first batch of each partition in a message is worth decompressing.
pub(super) fn is_sampled(message: &Message<'_, '_>) -> bool {
    message.stream_offset < FIRST_BYTES || message.correlation().is_some_and(|id| id % SAMPLE == 0)
}

/// A records field with flaws, or one in a response whose records were read.
#[derive(Debug, Clone)]
pub(crate) struct Validated {
    row: u32,
    /// Position of the first batch in the frame.
    pub start: u32,
    pub found: Validation,
}

impl Validated {
    pub(super) fn size(&self) -> usize {
        let Validation { flaws, records, .. } = &self.found;
        size_of::<Self>() + flaws.len() * 4 * size_of::<Flaw>() + records.len() * size_of::<RecordDigest>()
    }
}

impl<'p> Observation<'p> {
    pub(crate) fn validated(&self) -> impl Iterator<Item = (Row<'_, 'p>, &Validated)> {
        self.validated.iter().map(|it| (Row { observation: self, row: it.row }, it))
    }

    /// What decides the rules for its batches.
    pub(crate) fn carrier(&self) -> Carrier {
        if self.is_request() {
            return Carrier::Produce { version: self.version, is_transactional: self.has(Field::Transaction) };
        }
        // Without its request, the version of a response is a guess.
        let is_known = self.key == Some(ApiKey::FETCH) && self.answers.is_some();
        Carrier::Fetch(if is_known { self.version } else { i16::MAX })
    }

    /// The records in requests are read by the models, which know the producers.
    pub(super) fn validate(&mut self, message: &Message<'_, 'p>, row: u32, records: &[u8]) {
        let start = records.as_ptr().addr().wrapping_sub(message.frame.as_ptr().addr()) as u32;
        let inside = if self.is_request() || self.is_replication {
            0
        } else if let Some(left) = FIRST_BYTES.checked_sub(message.stream_offset) {
            left.saturating_sub(start.into()).max(1) as usize
        } else {
            is_sampled(message).into()
        };
        let found = validate(records, self.carrier(), inside);
        self.has_corrupt_batch |= found.corrupt > 0;
        if !(found.flaws.is_empty() && found.records.is_empty()) && self.validated.len() < MAX_VALIDATED {
            self.validated.push(Validated { row, start, found });
        }
    }
}
