//! Requests that aren't decoded at all, because a secret may be anywhere in them.
//!
//! In a request with a wrong API key or length, the decoder reads a password as names, numbers and lengths. Even the
//! place at which it fails would tell something about the password. So [`screen_request`] decides once for each request
//! whether it is known to be harmless. If not, it gets [`Marks::SEALED`], and every visitor that doesn't ask for secrets
//! receives only its header, one fault, and the length of the rest.

use super::garbled::is_client_id;
use super::lookalike::find_token;
use super::{matches_layout, matches_request_with_secrets};
use crate::dissect::decode::Skipping;
use crate::dissect::primitive::primitive;
use crate::dissect::skip::after_outline;
use crate::dissect::state::SecretPolicy;
use crate::dissect::walk::{MessageLayout, Walker};
use crate::dissect::{DecodeContext, DecodeOptions, Fault, FaultKind, Marks, Member, Part, RequestHead, Scope};
use crate::dissect::{Value, Visitor, dissect};
use crate::protocol::{ApiKey, Catalog, Plan, Secret, Side};
use crate::wire::{self, Bytes, WireErrorKind};

/// The bytes of API key, version, correlation id, and the length of the client id.
const FIXED_HEADER: usize = 10;

/// What may be shown of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Screening {
    /// If it has secrets, they are in their own fields.
    Harmless,
    /// Only its header. It needs [`Marks::SEALED`].
    Sealed,
    /// Nothing: the secret may be in the place of its header. It needs the mark too, and a layout without a header.
    Headless,
    /// Nothing: it has no header, and looks like a SASL token or comes where one is due.
    BareToken,
}

impl Screening {
    /// Changes a layout so that the decoder shows no more than that.
    pub fn apply(self, layout: &mut MessageLayout<'_>) {
        layout.marks = layout.marks.with(Marks::SEALED, self != Self::Harmless);
        if matches!(self, Self::Headless | Self::BareToken) {
            (layout.header, layout.body) = (None, None);
        }
    }
}

/// Decides what may be shown of a request. `is_token_due` says that its connection is in the middle of a SASL login.
pub fn screen_request(catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8], is_token_due: bool) -> Screening {
    let lacks_size = layout.marks.has(Marks::UNSIZED);
    let message = if layout.has_size && !lacks_size { frame.get(4..).unwrap_or_default() } else { frame };
    let has_header = starts_with_header(message);
    if !has_header && (is_token_due || is_bare_token(frame)) || has_token_in_header(layout, message) {
        return Screening::BareToken;
    }
    if !has_header && starts_with_text(message) {
        return Screening::Headless;
    }

    let key = wire::read(message, wire::int16).map(ApiKey);
    let body = after_client_id(message).unwrap_or_default();
    let has_token = find_token(body).is_some();
    let has_secret_fields = match layout.body {
        Some(plan) => may_have_secret(catalog, plan, message),
        None => key.is_some_and(|key| catalog.has_secrets(key, Side::Request)),
    };

    // The mechanism is left out, because a token that breaks its grammar is still in its own field.
    let (context, marks) = (DecodeContext::default(), Marks::NONE);
    let without_size = MessageLayout { has_size: false, context, marks, ..*layout };
    let options = DecodeOptions::new(catalog);
    if !(is_token_due || has_token || has_secret_fields) {
        return if is_mislabelled(options, &without_size, message) { Screening::Sealed } else { Screening::Harmless };
    }
    if lacks_size || layout.body.is_none() || !matches_layout(options, &without_size, message) {
        return Screening::Sealed;
    }

    // It fits as far as it was captured. But a token fits the layouts of some other APIs too.
    let is_one_value = is_one_value(body, layout.truncated);
    let is_cut = layout.truncated > 0;
    let is_harmless = match key {
        Some(ApiKey::SASL_AUTHENTICATE) => !is_cut || is_one_value,
        Some(ApiKey::SASL_HANDSHAKE) if !is_cut && names_mechanism(body) => true,
        _ if is_token_due => !is_cut && !is_one_value && !has_token,
        _ if has_token => !is_cut && !is_one_value,
        _ => true,
    };
    if is_harmless { Screening::Harmless } else { Screening::Sealed }
}

/// Whether the bytes after a size start like a request header, as far as they were captured. Text never does, so neither
/// does a password.
pub fn starts_with_header(message: &[u8]) -> bool {
    let has_client_id = || {
        let head = RequestHead::read(message);
        head.is_some_and(|head| head.has_text_client_id() && head.client_id.is_some_and(|id| !id.is_empty()))
    };
    match message {
        [] | [0] | [0, _] | [0, _, 0] | [0..0x20, _, 0, 0..0x20, ..] => true,
        _ => has_client_id() && find_token(message).is_none(),
    }
}

/// Whether a frame looks like a token without a request header, with or without a size before it.
pub fn is_bare_token(frame: &[u8]) -> bool {
    let message = frame.get(4..).unwrap_or_default();
    !starts_with_header(message) && (find_token(message).is_some() || find_token(frame).is_some())
}

/// Whether most bytes in the place of a header are characters.
fn starts_with_text(message: &[u8]) -> bool {
    message.iter().take(FIXED_HEADER).filter(|byte| (b' '..0xff).contains(*byte)).count() > FIXED_HEADER / 2
}

/// Whether a request doesn't fit its own layout, but that of a request with a secret.
fn is_mislabelled<'p>(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, message: &[u8]) -> bool {
    layout.truncated == 0 && !fits_exactly(layout, message) && matches_request_with_secrets(options, layout, message)
}

/// Whether a complete request has a known layout, and ends where that does.
fn fits_exactly(layout: &MessageLayout<'_>, message: &[u8]) -> bool {
    let Some((header, body)) = layout.header.zip(layout.body) else { return false };
    match after_outline(header, message).and_then(|rest| after_outline(body, rest)) {
        Some(rest) => rest.is_empty(),
        // The few layouts with nullable structs have no outline.
        None => dissect::<dyn Visitor>(layout, message, &mut Skipping).is_exact(),
    }
}

/// Whether a token starts in the place of the correlation id.
fn has_token_in_header(layout: &MessageLayout<'_>, message: &[u8]) -> bool {
    // A correlation id and a long client id also look like the user and password of PLAIN, if little or nothing follows.
    let has_client_id = || {
        let Some((&[.., high, low], rest)) = message.split_first_chunk::<FIXED_HEADER>() else { return false };
        let length = usize::from(u16::from_be_bytes([high, low]));
        let has_room = (1..=rest.len() + layout.truncated as usize).contains(&length);
        has_room && high < b' ' && is_client_id(rest.get(..length).unwrap_or(rest))
    };
    !has_client_id() && message.get(4..).and_then(find_token).is_some_and(|offset| offset < 4)
}

/// The body of a request, with the tagged fields of its header. Whether it has these depends on its API key.
pub(crate) fn after_client_id(message: &[u8]) -> Option<&[u8]> {
    let head = RequestHead::read(message)?;
    message.get(FIXED_HEADER + head.client_id.map_or(0, <[u8]>::len)..)
}

/// Whether a request has fields for secrets. Those that are only secret under certain names need such a name.
fn may_have_secret(catalog: &Catalog, plan: &Plan, message: &[u8]) -> bool {
    if !plan.has_secrets() {
        return false;
    }
    let needs_name = plan.fields().iter().all(|field| matches!(field.secret, Secret::No | Secret::ByName));
    !needs_name || catalog.is_sensitive(message)
}

/// Whether a body is one string or byte array with a length in any form, like that of `SaslAuthenticate`.
fn is_one_value(body: &[u8], missing: u32) -> bool {
    let is_filled = |value: &[u8]| {
        let input = Bytes::new(value);
        let lengths = [wire::length16(input), wire::length32(input), wire::length_compact(input)];
        lengths.into_iter().flatten().any(|(rest, length)| {
            let available = rest.len() as u64 + u64::from(missing);
            let surplus = length.filter(|length| *length > 0).and_then(|length| available.checked_sub(length.into()));
            // The one byte is the count of tagged fields.
            matches!(surplus, Some(0 | 1))
        })
    };
    is_filled(body) || body.strip_prefix(&[0]).is_some_and(is_filled)
}

/// Whether the body of a SaslHandshake has a valid name of a mechanism (RFC 4422, section 3.1).
fn names_mechanism(body: &[u8]) -> bool {
    let name = body.get(2..).unwrap_or_default();
    name.len() <= 20 && name.iter().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_'))
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Whether the visitor gets only the header of a message.
    #[inline]
    pub(in crate::dissect) fn is_sealed(&self, layout: &MessageLayout<'p>) -> bool {
        layout.marks.has(Marks::SEALED) && !self.visitor.options().is_some_and(|options| options.show_secrets)
    }

    /// Reports what follows the size of a sealed request.
    #[cold]
    pub(in crate::dissect) fn sealed_request(&mut self, input: &mut Bytes<'_>, layout: &MessageLayout<'p>) {
        self.secret_policy = SecretPolicy::HideAll;
        // Without a size, the header isn't where the layout has it.
        let header = layout.header.filter(|_| !layout.marks.has(Marks::UNSIZED));
        let has_header = header.is_some_and(|header| self.sealed_header(input, header));
        match layout.body {
            Some(body) if has_header => self.withhold_body(input, body),
            None if has_header => self.emit_rest(input, Part::Undecoded),
            _ => self.withhold_rest(input, "request"),
        }
    }

    /// Reports the fields of a header that can't be parts of a secret. Returns whether the client id could be read.
    fn sealed_header(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) -> bool {
        let scope = Scope::Header(Side::Request, plan);
        self.visitor.enter(scope, input.offset());
        let mut is_complete = true;
        let mut is_aligned = true;
        for field in plan.untagged(plan.top()) {
            let Ok((rest, mut value)) = primitive(field.ty, *input) else {
                is_complete = false;
                break;
            };
            if matches!(value, Value::String(Some(text)) if !is_client_id(text)) {
                value = Value::Withheld(value.len());
                is_aligned = false;
            }
            self.visitor.value(Member::Field(field), value, self.span(input.offset(), rest));
            *input = rest;
        }
        // Any other count may be the length of a token, whose characters would be read as tags.
        if is_complete && is_aligned && plan.flexible && input.as_slice().starts_with(&[0]) {
            let (count, rest) = input.split(1);
            self.visitor.part(Part::TaggedCount { count: 0, header: true }, self.span(count.offset(), rest));
            *input = rest;
        }
        self.visitor.leave(scope, input.offset());
        is_complete
    }

    /// Withholds the body of a request as a whole. Its numbers, lengths and faults would spell the secret.
    #[cold]
    pub(in crate::dissect) fn withhold_body(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) {
        self.secret_policy = SecretPolicy::HideAll;
        self.visitor.enter(Scope::Body(plan), input.offset());
        self.withhold_rest(input, &plan.name);
        self.visitor.leave(Scope::Body(plan), input.offset());
    }

    fn withhold_rest(&mut self, input: &mut Bytes<'_>, name: &str) {
        let span = self.rest_span(*input);
        if self.complete {
            self.fault(name, Fault::SEALED, span, FaultKind::Wire(WireErrorKind::Other));
        } else {
            // The request may be valid.
            self.fault(name, "struct", span, FaultKind::Truncated { missing: self.missing });
        }
        self.emit_rest(input, Part::Undecoded);
    }
}
