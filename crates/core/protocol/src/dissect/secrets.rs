//! Withholding of secrets. This is the only place that decides what visitors may see.
//!
//! Unless a visitor has another [`SecretAccess`], it receives [`Value::Withheld`] instead of secret values and
//! [`Visitor::withheld`] instead of [`Visitor::part`]. So an output that does nothing about secrets doesn't get any.
//!
//! Bytes are withheld if there is evidence of a secret:
//!
//! 1. Their field is defined as one, by `schemas/secrets.tsv` or by the message's `IsSensitive`.
//! 2. They are text or bytes of a malformed message whose API carries secrets, or the body of an unknown API or version. A
//!    response for the [metadata log](super::metadata_log) counts as one of such an API.
//! 3. They are a request that isn't valid or may be a token, while the connection's login expects a token.
//! 4. They don't fit their API but parse as a SASL token or as a request with a secret, or they follow a secret whose size
//!    was too small.
//! 5. They are a response that has a broker's token, or that doesn't fit its request but is exactly a response with a secret.
//! 6. They are an error message's copy of a secret of its connection. It is [masked](echoes) before the frame is decoded.
//! 7. They are a secret in a record of [Kafka Connect](connect), or [would give one away](records).
//!
//! All else is shown. [`SecretPolicy`] follows from a message's layout, and withholds single values. [`SecretEvidence`] is found in
//! its bytes and its connection, and withholds undecoded bytes or [seals](seal) a message. Neither changes whether the
//! message has a fault.

pub(super) mod client_id;
pub(super) mod connect;
pub(super) mod echoes;
pub(super) mod embedded;
pub(super) mod evidence;
pub(super) mod lookalike;
pub(super) mod records;
pub(super) mod responses;
mod seal;
pub(super) mod set;
pub(super) mod shapes;

use std::sync::LazyLock;

use self::evidence::SecretEvidence;
use self::shapes::{MAX_STRAY_BYTES, after_client_id, has_named_client, may_have_secret, without_size};
use super::metadata_log::{METADATA_LOG, is_response_of_log};
use super::primitive::primitive;
use super::state::SecretPolicy;
use super::walk::{Halt, MessageLayout, Walker};
use super::{BatchInfo, DecodeContext, DecodeOptions, Fault, FaultKind, Marks, Member, Part, Span, Value, Visitor};
use crate::protocol::{ApiKey, Catalog, Field, FieldRole, Plan, Secret, Sensitivity, Side, Struct};
use crate::wire::Bytes;

/// What a visitor receives of secrets. `tests/library/secret_owners.rs` lists the files that may ask for more than the default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SecretAccess {
    /// Only their lengths.
    #[default]
    Withheld,
    /// The true values, for a visitor that shows none of them: it tells whether bytes match a layout, or copies them.
    /// The decoder looks for no evidence, but a message that is [marked](Marks::SEALED) stays sealed.
    Internal,
    /// Everything.
    Shown,
}

/// Whether a message may hold secrets even if it is flawless. A fast path has to leave these to the decoder, as well as
/// all messages with a flaw.
#[inline]
pub(crate) fn may_hold_secrets(layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    layout.context.may_hold_secrets || layout.body.is_none_or(Plan::has_secrets) || is_response_of_log(layout, frame)
}

impl SecretPolicy {
    /// Selects the policy for a frame that [may hold secrets](may_hold_secrets).
    #[cold]
    fn examine<'p>(probe: &mut Probe<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Self {
        if layout.marks.has(Marks::OUT_OF_STEP) {
            return Self::HideAll;
        }
        let policy = probe.run(|probe| Walker::new(probe, layout.truncated, layout.context).frame(layout, frame));
        let message = without_size(layout, frame);
        let is_harmless = match (layout.side, layout.body) {
            // A guess at pasted bytes flags them, but a header with a name leaves no doubt about the API.
            (Side::Request, Some(plan)) if !layout.context.may_hold_secrets || has_named_client(message) => {
                policy == Self::HideAll && !may_have_secret(plan, message)
            }
            _ if layout.context.may_hold_secrets => false,
            (Side::Request, _) => after_client_id(message).is_some_and(|body| body.len() <= MAX_STRAY_BYTES),
            (Side::Response, body) => body.is_none(),
        };
        if is_harmless { Self::ShowAll } else { policy }
    }

    /// Selects the policy for a payload.
    pub(super) fn for_payload<'p, V: Visitor<'p> + ?Sized>(visitor: &V, plan: &'p Plan, payload: &[u8]) -> Self {
        if !plan.has_secrets() || visitor.secret_access() != SecretAccess::Withheld {
            return Self::ShowAll;
        }
        Probe::new(visitor.options()).run(|probe| {
            Walker::new(probe, 0, DecodeContext::default()).standalone_payload(plan, payload);
        })
    }
}

fn builtin_catalog() -> &'static Catalog {
    static BUILTIN: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);
    &BUILTIN
}

/// The `ConfigResourceType` of log levels.
const BROKER_LOGGER: i64 = 8;

/// Size in bytes from which a number may reveal part of a secret.
const MIN_SECRET_NUMBER: u32 = 8;

/// Reads ahead to the `IsSensitive` of a struct, which follows the value. If it can't be read, it may be set.
fn is_marked_sensitive(plan: &Plan, structure: &Struct, input: Bytes<'_>) -> bool {
    let fields = plan.untagged(structure);
    let Some(flag) = fields.iter().position(|field| &*field.name == "IsSensitive") else { return false };
    let input = fields.iter().take(flag).try_fold(input, |input, field| Some(primitive(field.ty, input).ok()?.0));
    input.is_none_or(|input| input.as_slice().first() != Some(&0))
}

/// Checks whether lengths may be wrong, so that a name could include the password after it, and whether a batch has
/// a secret.
#[expect(clippy::struct_excessive_bools, reason = "independent findings")]
struct Probe<'p> {
    options: Option<DecodeOptions<'p>>,
    is_out_of_step: bool,
    has_fault: bool,
    has_batches: bool,
    /// How sensitive the configuration in the current record is, going by its name.
    sensitivity: Sensitivity,
    has_secret_in_batch: bool,
}

impl<'p> Probe<'p> {
    fn new(options: Option<DecodeOptions<'p>>) -> Self {
        Self {
            options,
            is_out_of_step: false,
            has_fault: false,
            has_batches: false,
            sensitivity: Sensitivity::Unknown,
            has_secret_in_batch: false,
        }
    }

    /// Decodes data that may hold secrets in advance, since a fault can cast doubt on earlier values.
    fn run(&mut self, decode: impl FnOnce(&mut dyn Visitor<'p>)) -> SecretPolicy {
        decode(self);
        if self.is_out_of_step { SecretPolicy::HideAll } else { SecretPolicy::HideSecrets }
    }
}

impl<'p> Visitor<'p> for Probe<'p> {
    fn secret_access(&self) -> SecretAccess {
        // The policy follows from what it finds, also in a sealed body. It keeps no value.
        SecretAccess::Shown
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.options
    }

    fn batch(&mut self, _: BatchInfo) {
        self.has_batches = true;
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let (true, Member::Field(field)) = (self.has_batches, member) else { return };
        match (field.role, field.secret, value) {
            (FieldRole::Configuration, _, Value::String(name)) => {
                self.sensitivity = Sensitivity::of_configuration(name.unwrap_or_default());
            }
            (_, Secret::No, _) => {}
            (_, Secret::Always, _) => self.has_secret_in_batch = true,
            _ => self.has_secret_in_batch |= self.sensitivity > Sensitivity::Public && value.len() > 0,
        }
    }

    fn part(&mut self, part: Part<'_>, _: Span) {
        self.is_out_of_step |= matches!(part, Part::Trailing(_));
    }

    fn takes_follow_up_faults(&self) -> bool {
        true
    }

    fn fault(&mut self, fault: &Fault) {
        self.has_fault = true;
        let keeps_lengths = matches!(fault.kind, FaultKind::Truncated { .. } | FaultKind::Null | FaultKind::Crc { .. });
        self.is_out_of_step |= !keeps_lengths && !fault.kind.is_limit();
    }
}

/// Any other value for a logger may be a password that was sent with the wrong resource type.
fn is_log_level(value: Value<'_>) -> bool {
    const LEVELS: [&str; 8] = ["ALL", "TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL", "OFF"];
    matches!(value, Value::String(Some(text)) if LEVELS.iter().any(|level| text.eq_ignore_ascii_case(level.as_bytes())))
}

impl MessageLayout<'_> {
    /// Marks a message without a layout if it may hold secrets: other versions of its API do, or its API is unknown.
    pub fn flag_possible_secrets(&mut self, catalog: &Catalog, key: Option<ApiKey>) {
        let may_hold_secrets = |key| catalog.has_secrets(key, self.side);
        self.context.may_hold_secrets |= self.body.is_none() && key.is_none_or(may_hold_secrets);
    }
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Selects the policy for a frame.
    #[inline]
    pub(super) fn select_policy(&mut self, layout: &MessageLayout<'p>, frame: &[u8]) {
        if may_hold_secrets(layout, frame) && self.withholds_secrets() {
            let mut probe = Probe::new(self.visitor.options());
            self.secret_policy = SecretPolicy::examine(&mut probe, layout, frame);
            self.withholds_checksums = probe.has_secret_in_batch;
        }
    }

    /// Reports a value, or only its length if it is secret.
    #[expect(clippy::inline_always, reason = "the type of the value is often known where this is called")]
    #[inline(always)]
    pub(super) fn emit(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        if self.secret_policy == SecretPolicy::ShowAll {
            self.visitor.value(member, value, span);
        } else {
            self.emit_redacted(member, value, span);
        }
    }

    #[cold]
    fn emit_redacted(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        match (member.field().map(|field| field.role), value) {
            (Some(FieldRole::Configuration), Value::String(name)) => {
                self.state.sensitivity = Sensitivity::of_configuration(name.unwrap_or_default());
            }
            (Some(FieldRole::ConfigResource), Value::Int(resource)) => {
                self.state.in_loggers = resource == BROKER_LOGGER;
            }
            _ => {}
        }
        let value = self.redact(member, value, span);
        self.visitor.value(member, value, span);
    }

    /// Replaces a secret value with its length. Empty values are not secret.
    #[cold]
    pub(super) fn redact<'b>(&self, member: Member<'p>, value: Value<'b>, span: Span) -> Value<'b> {
        let is_secret = match member.field().map(|field| field.secret) {
            _ if self.secret_policy != SecretPolicy::HideSecrets => self.secret_policy == SecretPolicy::HideAll,
            None | Some(Secret::No) => false,
            Some(Secret::Always) => true,
            Some(_) if self.state.is_marked_sensitive => true,
            Some(_) if self.state.in_loggers && is_log_level(value) => false,
            Some(Secret::Configuration) => self.state.sensitivity > Sensitivity::Public,
            Some(Secret::ByName) => self.state.sensitivity == Sensitivity::Sensitive,
        };
        match value {
            Value::Int(_) | Value::Uint(_) | Value::Float(_) if is_secret && span.len >= MIN_SECRET_NUMBER => {
                Value::Withheld(span.len)
            }
            Value::Int(number) if self.withholds_number(number) => Value::Withheld(span.len),
            // All else that it covers is shown, so it would confirm the guess of a password.
            Value::Int(_) | Value::Uint(_)
                if self.withholds_checksums && member.field().is_some_and(Field::is_batch_checksum) =>
            {
                Value::Withheld(span.len)
            }
            _ if is_secret && value.len() > 0 => Value::Withheld(value.len()),
            _ => value,
        }
    }

    /// Whether a value, length or count may have been read from the middle of a secret, and would spell a part of it.
    #[inline]
    pub(super) fn withholds_number(&self, number: i64) -> bool {
        // Most real numbers have at most one byte that can occur in text.
        let characters = || number.to_be_bytes().into_iter().filter(|byte| (b' '..0xff).contains(byte)).count();
        self.secret_policy == SecretPolicy::HideAll && !self.in_header && characters() > 1
    }

    /// Whether the visitor must not receive secrets.
    #[inline]
    pub(super) fn withholds_secrets(&self) -> bool {
        self.visitor.secret_access() == SecretAccess::Withheld
    }

    /// The schemas with which bytes are compared for evidence. A visitor without options brings none.
    #[cold]
    fn catalog_for_evidence(&self) -> &'p Catalog {
        self.visitor.options().map_or_else(|| builtin_catalog(), |options| options.catalog)
    }

    /// Treats the rest of the message as one that may hold secrets.
    pub(super) fn hide_secrets(&mut self) {
        if self.withholds_secrets() {
            self.secret_policy = self.secret_policy.max(SecretPolicy::HideSecrets);
        }
    }

    /// Selects the policy for batches of the metadata log that are in no message.
    pub(super) fn withhold_in_batches(&mut self, records: &[u8], options: DecodeOptions<'p>) {
        let mut probe = Probe::new(Some(options));
        self.secret_policy = probe.run(|probe| {
            let mut walker = Walker::new(probe, 0, DecodeContext::default());
            walker.enter_topic(Some(METADATA_LOG), options);
            walker.batches(&mut Bytes::new(records), options);
        });
        self.withholds_checksums = probe.has_secret_in_batch;
    }

    /// Whether bytes that belong to no known field have to be withheld for what they contain.
    fn contains_secret(&self, bytes: &[u8]) -> bool {
        self.is_request
            && bytes.len() > MAX_STRAY_BYTES
            && self.withholds_secrets()
            && SecretEvidence::in_undecoded(self.catalog_for_evidence(), bytes).is_some()
    }

    /// Reports the remaining input, which is no field of the message.
    #[inline]
    pub(super) fn emit_unexplained<'b>(&mut self, input: &mut Bytes<'b>, part: fn(&'b [u8]) -> Part<'b>) {
        if input.is_empty() {
            return;
        }
        if self.contains_secret(input.as_slice()) {
            self.hide_secrets();
        }
        self.emit_rest(input, part);
    }

    /// Reports bytes after the end of the message.
    #[inline]
    pub(super) fn emit_trailing(&mut self, input: &mut Bytes<'_>, layout: &MessageLayout<'p>, frame: &[u8]) {
        if !input.is_empty() && SecretEvidence::in_surplus(layout, frame, input.as_slice()).is_some() {
            self.hide_secrets();
        }
        self.emit_unexplained(input, Part::Trailing);
    }

    /// Reports a tagged field that isn't in the schema.
    #[cold]
    pub(super) fn emit_unknown_tag(&mut self, tag: u32, bytes: &[u8], span: Span) {
        let is_withheld = match self.secret_policy {
            SecretPolicy::HideAll => true,
            SecretPolicy::HideSecrets if !self.is_request || !self.complete => true,
            _ => self.contains_secret(bytes) || self.may_be_secret_record(Part::UnknownTag(tag, bytes)),
        };
        if is_withheld {
            self.visitor.withheld(Part::UnknownTag(tag, &[]), span);
        } else {
            self.visitor.part(Part::UnknownTag(tag, bytes), span);
        }
    }

    /// Decodes a struct whose `IsSensitive`, if it has one, applies to all configuration values in it.
    #[cold]
    pub(super) fn members_with_flag(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        structure: &'p Struct,
    ) -> Result<(), Halt> {
        let outer = self.state.is_marked_sensitive;
        self.state.is_marked_sensitive = outer || is_marked_sensitive(plan, structure, *input);
        let result = self.members(input, plan, structure);
        self.state.is_marked_sensitive = outer;
        result
    }

    /// Reports undecoded bytes, or only their span if they may contain a secret.
    pub(super) fn emit_undecoded(&mut self, part: Part<'_>, span: Span) {
        if self.secret_policy == SecretPolicy::ShowAll && !self.may_be_secret_record(part) {
            self.visitor.part(part, span);
        } else {
            self.visitor.withheld(part.without_bytes(), span);
        }
    }
}
