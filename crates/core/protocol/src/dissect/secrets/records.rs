//! Withholds the secrets in the records of ordinary topics, which are those of [Kafka Connect](super::connect).
//!
//! The checksum of a batch and its compressed bytes come before its records, and would give a secret away. So the decoder
//! looks at the keys of a batch before it reports any of it.

use super::connect::{self, ConnectSecret, Form};
use super::set::SecretSet;
use crate::dissect::records::framing::{NextBatch, next_batch};
use crate::dissect::state::SecretPolicy;
use crate::dissect::walk::Walker;
use crate::dissect::{
    BatchInfo, DecodeOptions, Format, MASK, Member, Part, Span, Value, Visitor, dissect_records, range_or_all,
};
use crate::wire::batch::{RECORD_BATCH_OVERHEAD, legacy_record, sized_record};
use crate::wire::{self, Bytes};

/// The value of a record with asterisks in place of its secrets.
#[derive(Debug, Clone, Copy)]
pub struct MaskedValue<'b> {
    /// As many bytes as on the wire.
    pub bytes: &'b [u8],
    /// The format that the user has chosen for it.
    pub format: Option<Format>,
    secrets: &'b [ConnectSecret],
}

impl MaskedValue<'_> {
    /// Says what has happened to such a value, and how to see all of it.
    pub const NOTE: &'static str = "secrets of Kafka Connect are masked; use --show-secrets to see them";

    /// Passes on the masked bytes like those of any other value.
    pub fn report<'p>(&self, visitor: &mut (impl Visitor<'p> + ?Sized), member: Member<'p>, span: Span) {
        match self.format {
            Some(format) => visitor.content(member, self.bytes, format, span),
            None => visitor.value(member, Value::Bytes(Some(self.bytes)), span),
        }
    }

    /// The number of secrets.
    pub fn count(&self) -> usize {
        self.secrets.len()
    }

    /// Adds the secrets to a set, as they are meant and as they are written in the `unmasked` value.
    pub fn add_secrets_to(&self, set: &mut SecretSet, unmasked: &[u8]) {
        for ConnectSecret { range, text } in self.secrets {
            set.add(text);
            set.add(unmasked.get(range.clone()).unwrap_or(unmasked));
        }
    }
}

/// What has to be withheld of some records, by their keys and values.
fn policy_of(key: Option<&[u8]>, value: Option<&[u8]>) -> SecretPolicy {
    match key.and_then(Form::of) {
        Some(form) if !form.secrets_in(value.unwrap_or_default()).is_empty() => SecretPolicy::HideSecrets,
        _ => SecretPolicy::ShowAll,
    }
}

/// After a wrong length, a secret may be read as a part of any key, value or header.
fn policy_of_damaged(records: &[u8]) -> SecretPolicy {
    if connect::is_in_undecoded(records) { SecretPolicy::HideAll } else { SecretPolicy::ShowAll }
}

/// The policy for the uncompressed records of a batch of format 2.
#[inline(never)]
fn policy_of_records(records: &[u8]) -> SecretPolicy {
    let mut policy = SecretPolicy::ShowAll;
    let mut rest = Bytes::new(records);
    while !rest.is_empty() {
        let Ok((after, record)) = sized_record(rest) else { return policy_of_damaged(records) };
        if policy == SecretPolicy::ShowAll {
            policy = policy_of(record.key, record.value);
        }
        rest = after;
    }
    policy
}

/// The policy for uncompressed messages of the formats 0 and 1.
#[inline(never)]
fn policy_of_messages(messages: &[u8]) -> SecretPolicy {
    let mut policy = SecretPolicy::ShowAll;
    let mut rest = messages;
    while !rest.is_empty() {
        let NextBatch::Complete { total, .. } = next_batch(rest) else { return policy_of_damaged(messages) };
        let message = rest.split_off(..total).and_then(|message| wire::read(message, legacy_record));
        let Some([key, value]) = message else { return policy_of_damaged(messages) };
        policy = policy.max(policy_of(key, value));
    }
    policy
}

/// Whether the decoder would withhold anything of some batches. This decompresses them, so a reader that passes over
/// batches only asks before it describes a mistake.
#[cold]
pub(crate) fn batches_have_secret(batches: &[u8]) -> bool {
    /// Keeps the work linear. Kafka Connect's settings compress far less.
    const MAX_RATIO: u32 = 256;
    let max_inflate = Some((batches.len() as u32).saturating_mul(MAX_RATIO));
    let options = DecodeOptions { max_inflate, ..DecodeOptions::new(super::builtin_catalog()) };
    let mut search = WithheldValues { options, is_found: false };
    dissect_records::<dyn Visitor>(batches, &mut search);
    search.is_found
}

struct WithheldValues<'p> {
    options: DecodeOptions<'p>,
    is_found: bool,
}

impl<'p> Visitor<'p> for WithheldValues<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, _: Span) {
        self.is_found |= matches!(value, Value::Withheld(_));
    }

    fn withheld(&mut self, _: Part<'static>, _: Span) {
        self.is_found = true;
    }
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// What has to be withheld of a batch with these uncompressed records. In the legacy formats, they are whole messages.
    #[inline]
    pub(in crate::dissect) fn policy_for_records(&self, info: BatchInfo, records: &[u8]) -> SecretPolicy {
        if !self.withholds_secrets() {
            return SecretPolicy::ShowAll;
        }
        let policy = if info.magic < 2 { policy_of_messages(records) } else { policy_of_records(records) };
        // These would be decoded with Kafka's own schemas, which don't know where the secrets are.
        let is_misread = info.is_control() || self.state.topic.is_some();
        if policy > SecretPolicy::ShowAll && is_misread { SecretPolicy::HideAll } else { policy }
    }

    /// Like [`Self::policy_for_records`], for data that can't be decompressed. It may not be compressed at all.
    #[cold]
    pub(in crate::dissect) fn policy_for_damaged(&self, data: &[u8]) -> SecretPolicy {
        if self.withholds_secrets() { policy_of_damaged(data) } else { SecretPolicy::ShowAll }
    }

    /// Withholds the checksum of the batch that starts here, if its records have this policy. The batch's end undoes that.
    #[inline]
    pub(in crate::dissect) fn protect_batch(&mut self, policy: SecretPolicy) {
        if policy > SecretPolicy::ShowAll {
            self.secret_policy = self.secret_policy.max(SecretPolicy::HideSecrets);
            self.withholds_checksums = true;
        }
    }

    /// Reports a value without its secrets. Returns false instead if it has none.
    #[cold]
    pub(in crate::dissect) fn emit_masked(
        &mut self,
        member: Member<'p>,
        (form, value): (Form, &[u8]),
        at: Span,
        options: DecodeOptions<'p>,
    ) -> bool {
        let secrets = form.secrets_in(value);
        if secrets.is_empty() {
            return false;
        }
        let mut bytes = value.to_vec();
        for secret in &secrets {
            range_or_all(&mut bytes, secret.range.clone()).fill(MASK);
        }
        if let Some(decoders) = options.decoders {
            decoders.masked_values().add_filtered();
        }
        let masked = MaskedValue { bytes: &bytes, format: self.state.formats.value, secrets: &secrets };
        self.visitor.masked_value(member, &masked, at);
        true
    }

    /// Whether bytes that aren't decoded may be a part of a record with a secret.
    #[inline]
    pub(super) fn may_be_secret_record(&mut self, part: Part<'_>) -> bool {
        match part {
            // It starts where a batch does.
            Part::Partial(bytes) => self.withholds_secrets() && connect::is_in_undecoded(bytes),
            // The key of the record may have been read as another field.
            Part::Undecoded(_) | Part::Trailing(_) | Part::UnknownTag(..) if self.buffer == 0 => {
                let frame = self.unsearched_frame.take().filter(|_| self.withholds_secrets());
                self.has_secret_record |= frame.is_some_and(connect::is_in_undecoded);
                self.has_secret_record
            }
            _ => false,
        }
    }

    /// Withholds a string whose length is so wrong that it includes a batch with a secret.
    #[inline]
    pub(in crate::dissect) fn without_secret_record<'b>(&self, value: Value<'b>) -> Value<'b> {
        match value {
            Value::String(Some(text))
                if text.len() > RECORD_BATCH_OVERHEAD
                    && text.contains(&0)
                    && self.withholds_secrets()
                    && connect::is_in_undecoded(text) =>
            {
                Value::Withheld(text.len() as u32)
            }
            _ => value,
        }
    }
}
