//! Withholding of secrets. This is the only place that decides what visitors may see.
//!
//! Unless [`DecodeOptions::show_secrets`] is set, a visitor that returns [`DecodeOptions`] receives [`Value::Withheld`]
//! instead of secret values and [`Visitor::withheld`] instead of [`Visitor::part`], so outputs can't leak them.
//!
//! A value is secret if its field is (`schemas/secrets.tsv`), or if the message marks it with `IsSensitive`. In a
//! damaged message, secrets may be anywhere. Requests that are known to be in that danger are [sealed](seal). In other
//! messages that may hold secrets,
//!
//! - undecoded bytes are withheld;
//! - if the bytes don't match the layout, lengths may be wrong and a name may include the password after it, so
//!   everything except small numbers is withheld, also in lengths and faults. Bytes missing from the capture don't
//!   count as a mismatch.
//!
//! A message may hold secrets if
//!
//! - its layout has secret fields or, if its version is unknown, other versions of the API do;
//! - its API is unknown: its header is damaged, or it's a response whose request was not seen;
//! - it may be a SASL token ([`DecodeContext::may_hold_secrets`](super::DecodeContext::may_hold_secrets)).
//!
//! Any request may hold secrets, because its API key or version may be wrong, and new fields are unknown. So the bytes
//! of a request that belong to no known field are withheld, unless the capture merely cut them off. If it doesn't match
//! its own layout, so are strings with control characters, and its whole body if that matches a request with secrets.
//!
//! Bytes after the end of a message are withheld if they are long enough to be another message. So are undecoded
//! records of the metadata log.

pub(super) mod garbled;
pub(super) mod lookalike;
pub(super) mod seal;

use self::lookalike::find_token;
use super::decode::{Skipping, dissect};
use super::primitive::primitive;
use super::skip::after_outline;
use super::state::SecretPolicy;
use super::walk::{Halt, MessageLayout, Walker};
use super::{DecodeContext, DecodeOptions, Fault, FaultKind, Member, Part, Span, Value, Visitor};
use crate::protocol::{ApiKey, Catalog, Plan, Secret, Sensitivity, Side, Struct};
use crate::wire::Bytes;

impl SecretPolicy {
    /// Selects the policy for a frame.
    pub(super) fn for_frame<'p>(options: Option<DecodeOptions<'p>>, layout: &MessageLayout<'p>, frame: &[u8]) -> Self {
        let may_hold_secrets = layout.context.may_hold_secrets || layout.body.is_some_and(Plan::has_secrets);
        Self::probe(options.filter(|_| may_hold_secrets), |probe| {
            Walker::new(probe, layout.truncated, layout.context).frame(layout, frame);
        })
    }

    /// Selects the policy for a payload.
    pub(super) fn for_payload<'p>(options: Option<DecodeOptions<'p>>, plan: &'p Plan, payload: &[u8]) -> Self {
        Self::probe(options.filter(|_| plan.has_secrets()), |probe| {
            Walker::new(probe, 0, DecodeContext::default()).standalone_payload(plan, payload);
        })
    }

    /// Decodes data that may hold secrets in advance, since a fault can cast doubt on earlier values.
    fn probe<'p>(options: Option<DecodeOptions<'p>>, decode: impl FnOnce(&mut dyn Visitor<'p>)) -> Self {
        let Some(options) = options.filter(|options| !options.show_secrets) else { return Self::ShowAll };
        let mut probe = Probe::new(options);
        decode(&mut probe);
        if probe.is_mismatch { Self::HideAll } else { Self::HideSecrets }
    }
}

/// Whether a message and its payloads match their layouts, as far as they were captured.
fn matches_layout<'p>(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> bool {
    let mut probe = Probe::new(options);
    dissect::<dyn Visitor<'p>>(layout, frame, &mut probe);
    !probe.is_mismatch
}

/// Size in bytes from which a number may reveal part of a secret.
const MIN_SECRET_NUMBER: u32 = 8;

/// Unexplained bytes of a request are shown up to this size. A stray int32 or tag buffer is a common fault of clients.
const MAX_STRAY_BYTES: usize = 4;

/// Whether a request matches the layout of one with secrets, and has a secret then.
fn matches_request_with_secrets<'p>(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> bool {
    let catalog = options.catalog;
    let message = frame.get(if layout.has_size { 4 } else { 0 }..).unwrap_or_default();
    let [classic, flexible] = [1, 2].map(|version| after_outline(catalog.header(Side::Request, version)?, message));
    catalog.requests_with_secrets().any(|plan| {
        let Some(body) = (if plan.flexible { flexible } else { classic }) else { return false };
        if plan.api_key == Some(ApiKey::SASL_AUTHENTICATE.0) {
            // Any single string matches this layout, so the token decides. Then the end may be wrong too.
            let token = plan.untagged(plan.top()).first().and_then(|field| primitive(field.ty, Bytes::new(body)).ok());
            return matches!(token, Some((rest, Value::Bytes(Some(token))))
                if rest.len() <= MAX_STRAY_BYTES + usize::from(plan.flexible) && find_token(token).is_some());
        }
        if !after_outline(plan, body).is_some_and(<[u8]>::is_empty) {
            return false;
        }
        // With a wrong size, this request would be doubted in turn, without end.
        let (header, body) = (catalog.header_for(plan, Side::Request), Some(plan));
        let other = MessageLayout { header, body, has_size: false, ..*layout };
        let mut search = SecretSearch { options, is_found: false };
        dissect::<dyn Visitor<'p>>(&other, message, &mut search).is_exact() && search.is_found
    })
}

/// Checks whether a message has a secret value. A few zeros match most layouts, but hold none.
struct SecretSearch<'p> {
    options: DecodeOptions<'p>,
    is_found: bool,
}

impl<'p> Visitor<'p> for SecretSearch<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, _: Span) {
        self.is_found |= matches!(value, Value::Withheld(_));
    }

    fn payload(&mut self, _: Member<'p>, plain: Value<'_>) {
        self.is_found |= matches!(plain, Value::Withheld(_));
    }
}

/// Reads ahead to the `IsSensitive` of a struct, which follows the value. If it can't be read, it may be set.
fn is_marked_sensitive(plan: &Plan, structure: &Struct, input: Bytes<'_>) -> bool {
    let fields = plan.untagged(structure);
    let Some(flag) = fields.iter().position(|field| &*field.name == "IsSensitive") else { return false };
    let input = fields.iter().take(flag).try_fold(input, |input, field| Some(primitive(field.ty, input).ok()?.0));
    input.is_none_or(|input| input.as_slice().first() != Some(&0))
}

/// Checks whether data matches its layout.
struct Probe<'p> {
    options: DecodeOptions<'p>,
    is_mismatch: bool,
}

impl<'p> Probe<'p> {
    fn new(options: DecodeOptions<'p>) -> Self {
        Self { options: DecodeOptions { show_secrets: true, ..options }, is_mismatch: false }
    }
}

impl<'p> Visitor<'p> for Probe<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn part(&mut self, part: Part<'_>, _: Span) {
        self.is_mismatch |= matches!(part, Part::Trailing(_));
    }

    fn fault(&mut self, fault: &Fault) {
        self.is_mismatch |= !matches!(fault.kind, FaultKind::Truncated { .. }) && !fault.kind.is_limit();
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
    /// Reports a value, or only its length if it is secret.
    #[allow(clippy::inline_always, reason = "the type of the value is often known where this is called")]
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

    /// Treats the rest of the message as one that may hold secrets.
    pub(super) fn hide_secrets(&mut self) {
        if self.visitor.options().is_some_and(|options| !options.show_secrets) {
            self.secret_policy = self.secret_policy.max(SecretPolicy::HideSecrets);
        }
    }

    /// Compares a request with its layout, and returns whether it is really one with secrets. `input` is its body.
    #[inline]
    pub(super) fn doubt_api(
        &mut self,
        layout: &MessageLayout<'p>,
        frame: &[u8],
        plan: &Plan,
        input: Bytes<'_>,
    ) -> bool {
        // With this policy, the request is known to match.
        if self.secret_policy == SecretPolicy::HideSecrets {
            return false;
        }
        let Some(options) = self.visitor.options().filter(|options| !options.show_secrets) else { return false };
        if layout.truncated > 0 {
            self.is_doubtful = true;
            return false;
        }
        self.is_doubtful = match after_outline(plan, input.as_slice()) {
            Some(rest) => !rest.is_empty(),
            // The few layouts with nullable structs have no outline.
            None => !dissect::<dyn Visitor>(layout, frame, &mut Skipping).is_exact(),
        };
        self.is_doubtful && matches_request_with_secrets(options, layout, frame)
    }

    /// Runs `emit` for `length` bytes that belong to no known field. Those of a request may hold secrets.
    #[cold]
    pub(super) fn with_unexplained(&mut self, length: usize, emit: impl FnOnce(&mut Self)) {
        let policy = self.secret_policy;
        if self.is_request && length > MAX_STRAY_BYTES && !self.is_cut_off {
            self.hide_secrets();
        }
        emit(self);
        self.secret_policy = policy;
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
        if self.secret_policy == SecretPolicy::ShowAll {
            self.visitor.part(part, span);
        } else {
            self.visitor.withheld(part.without_bytes(), span);
        }
    }
}
