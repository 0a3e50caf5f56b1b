//! Checks every batch and record of a message, and keeps what the models compare.

use std::hash::BuildHasher;
use std::ops::Range;

use foldhash::quality::FixedState;
use kafkascope_protocol::dissect::{Carrier, Flaw, ReadRecord, Validation, Validator, may_be_redacted_record};
use kafkascope_protocol::protocol::ApiKey;

use super::{Field, Observation, Row, key_hash};

/// Records fields with flaws in one message.
const MAX_FLAWED: usize = 1 << 10;
/// Records of one message. Compressed data can hold millions.
const MAX_DIGESTS: usize = 1 << 16;

/// What [`Observation::validate`] has found in the records fields of a message.
#[derive(Debug, Clone, Default)]
pub(super) struct Validated {
    flawed: Vec<Flawed>,
    /// The digests of the records in all fields, in wire order.
    digests: Vec<RecordDigest>,
    /// Records in batches that were too large to be decompressed.
    unread_records: u64,
}

/// A records field with flaws.
#[derive(Debug, Clone)]
pub(crate) struct Flawed {
    row: u32,
    /// Position of the first batch in the frame.
    pub start: u32,
    pub found: Validation,
}

/// What the records of one field are like.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Examined {
    /// All of them were read, and no rule is broken.
    pub is_valid: bool,
    pub has_null_key: bool,
    /// The [hash](key_hash) of the first key, unless that is null or redacted.
    pub(super) first_key: Option<i64>,
    /// Start and end in [`Validated::digests`].
    digests: (u32, u32),
}

/// A record, reduced to what can be compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RecordDigest {
    /// Counted from the batch's base offset.
    pub offset: i64,
    /// `None` if the broker has set it.
    pub timestamp: Option<i64>,
    /// Hashes of key, value and headers.
    pub parts: [u32; 3],
}

impl RecordDigest {
    #[inline]
    fn of(record: &ReadRecord<'_>) -> Self {
        let hash = |part: Option<&[u8]>| match part {
            None => 0,
            Some([]) => 1,
            Some(bytes) => FixedState::default().hash_one(bytes) as u32,
        };
        let parts = [hash(record.key), hash(record.value), hash(Some(record.headers))];
        Self { offset: record.offset, timestamp: record.timestamp, parts }
    }
}

impl Validated {
    /// Keeps the memory.
    pub(super) fn clear(&mut self) {
        self.flawed.clear();
        self.digests.clear();
        self.unread_records = 0;
    }

    pub(super) fn size(&self) -> usize {
        let flawed =
            self.flawed.iter().map(|field| size_of::<Flawed>() + field.found.flaws.len() * 4 * size_of::<Flaw>());
        flawed.sum::<usize>() + self.digests.capacity() * size_of::<RecordDigest>()
    }
}

impl<'p> Observation<'p> {
    pub(crate) fn flawed(&self) -> impl Iterator<Item = (Row<'_, 'p>, &Flawed)> {
        self.validated.flawed.iter().map(|field| (Row { observation: self, row: field.row }, field))
    }

    /// The records fields with digests, unless a follower gets them.
    pub(crate) fn digests(&self) -> impl Iterator<Item = (Row<'_, 'p>, &[RecordDigest])> {
        let fields = self.carried.iter().map(|carried| (carried.row, self.digests_of(carried.examined)));
        fields
            .filter(|(_, digests)| !digests.is_empty())
            .map(|(row, digests)| (Row { observation: self, row }, digests))
    }

    /// Empty if a reader wouldn't get the records that were meant.
    pub(crate) fn digests_of(&self, examined: Examined) -> &[RecordDigest] {
        let (start, end) = examined.digests;
        self.validated.digests.get(start as usize..end as usize).unwrap_or_default()
    }

    /// The number of its records that weren't examined, because of the limit of decompression.
    pub(crate) fn unread_records(&self) -> u64 {
        self.validated.unread_records
    }

    /// What decides the rules for its batches.
    fn carrier(&self) -> Carrier {
        if self.is_request() {
            return Carrier::Produce { version: self.version, is_transactional: self.has(Field::Transaction) };
        }
        // Without its request, the version of a response is a guess.
        let is_known = self.key == Some(ApiKey::FETCH) && self.answers.is_some();
        Carrier::Fetch(if is_known { self.version } else { i16::MAX })
    }

    /// Checks a records field, and completes the shapes of its batches.
    pub(super) fn validate(&mut self, validator: &mut Validator, field: RecordsField<'_>) -> Examined {
        let carrier = self.carrier();
        let Self { validated, batches, is_replication, .. } = self;
        let batches = batches.get_mut(field.batches).unwrap_or_default();
        let first_digest = validated.digests.len();
        let mut has_null_key = false;
        let mut first_key = None;
        let found = validator.validate(field.records, carrier, &mut |record| {
            if *is_replication {
                return;
            }
            has_null_key |= record.key.is_none();
            if record.batch == 0 && record.index == 0 && !may_be_redacted_record(record.key, record.value) {
                first_key = record.key.map(key_hash);
            }
            if let Some(batch) = batches.get_mut(record.batch as usize) {
                batch.shape.add_record(record, batch.records);
            }
            if validated.digests.len() < MAX_DIGESTS {
                validated.digests.push(RecordDigest::of(record));
            }
        });

        if !found.flaws.iter().all(|flaw| flaw.gravity.keeps_records()) {
            validated.digests.truncate(first_digest);
        }
        let is_valid = found.flaws.is_empty() && found.unread_records == 0;
        let examined = Examined {
            is_valid,
            has_null_key,
            first_key,
            digests: (first_digest as u32, validated.digests.len() as u32),
        };
        validated.unread_records += found.unread_records;
        self.has_corrupt_batch |= found.corrupt > 0;
        // Harmless flaws of many partitions mustn't crowd out a corrupt batch.
        if found.corrupt > 0 || !found.flaws.is_empty() && validated.flawed.len() < MAX_FLAWED {
            validated.flawed.push(Flawed { row: field.row, start: field.start, found });
        }
        examined
    }
}

/// The records of one partition in a message.
pub(super) struct RecordsField<'m> {
    pub(super) row: u32,
    pub(super) records: &'m [u8],
    /// Their position in the frame.
    pub(super) start: u32,
    /// Their places in [`Observation::batches`].
    pub(super) batches: Range<usize>,
}
