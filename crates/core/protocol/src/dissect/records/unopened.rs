//! Verifies batches whose records the visitor doesn't need, so that no output passes over a damaged one.

use super::BatchInfo;
use super::framing::{NextBatch, next_batch};
use crate::dissect::secrets::records::batches_have_secret;
use crate::dissect::walk::Walker;
use crate::dissect::{DecodeOptions, Fault, Member, SecretAccess, Visitor};
use crate::protocol::Type;
use crate::wire::{self, Bytes};

/// Whether all batches have a valid length, format, checksum and codec. Nothing is decompressed.
pub(crate) fn are_intact(mut records: &[u8], may_end_within_batch: bool) -> bool {
    while !records.is_empty() {
        let total = match next_batch(records) {
            NextBatch::Complete { total, .. } => total,
            NextBatch::Partial => return may_end_within_batch,
            NextBatch::UnknownMagic(_) | NextBatch::InvalidLength { .. } => return false,
        };
        let Some((batch, rest)) = records.split_at_checked(total) else { return false };
        if !BatchInfo::read(batch).is_some_and(|info| info.crc_valid && info.codec().is_known()) {
            return false;
        }
        records = rest;
    }
    true
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Reports the faults of the records field at the start of `input`, unless its batches [`are_intact`].
    #[inline(never)]
    pub(in crate::dissect) fn verify_batches(
        &mut self,
        input: Bytes<'_>,
        member: Member<'p>,
        options: DecodeOptions<'p>,
    ) {
        let length = if member.ty() == Type::CompactRecords { wire::length_compact } else { wire::length32 };
        let Ok((rest, Some(length))) = length(input) else { return };
        let (records, _) = rest.split(length as usize);
        let is_cut = records.len() < length as usize;
        // The caller reports a length that is too large.
        if is_cut && self.complete {
            return;
        }
        if !are_intact(records.as_slice(), !self.is_request || !self.complete) {
            self.report_damage(input, records.as_slice(), member, options);
        }
    }

    /// Decodes the field for its faults alone, so that they are those of the message's tree.
    #[cold]
    fn report_damage(&mut self, mut input: Bytes<'_>, records: &[u8], member: Member<'p>, options: DecodeOptions<'p>) {
        let options = DecodeOptions { max_inflate: Some(0), ..DecodeOptions::new(options.catalog) };
        let mut mistakes = Mistakes { faults: Vec::new(), secret_access: self.visitor.secret_access() };
        let is_damaged = |batch: &[u8]| BatchInfo::read(batch).is_some_and(|info| !info.crc_valid);
        let withholds_checksums = self.withholds_secrets()
            && BatchInfo::batches(records).any(|(_, batch)| is_damaged(batch) && batches_have_secret(batch));
        let mut inner = Walker::<dyn Visitor<'p>>::new(&mut mistakes, self.missing, self.context);
        inner.complete = self.complete;
        inner.is_request = self.is_request;
        inner.path.clone_from(&self.path);
        inner.secret_policy = self.secret_policy;
        inner.withholds_checksums = withholds_checksums;
        inner.alignment = self.alignment;
        // It halts if the message is cut within the field, which the caller finds out too.
        let _ = inner.records(&mut input, member, true, options);
        self.alignment = inner.alignment;
        self.outcome.faults += mistakes.faults.len() as u32;
        if !self.visitor.checks_only() {
            mistakes.faults.iter().for_each(|fault| self.visitor.fault(fault));
        }
    }
}

/// Keeps the faults that make a message malformed.
struct Mistakes {
    faults: Vec<Fault>,
    /// That of the visitor that gets the faults.
    secret_access: SecretAccess,
}

impl Visitor<'_> for Mistakes {
    fn secret_access(&self) -> SecretAccess {
        self.secret_access
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn fault(&mut self, fault: &Fault) {
        if fault.kind.is_mistake() {
            self.faults.push(fault.clone());
        }
    }
}
