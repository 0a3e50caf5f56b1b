//! Recognizes headers, bodies and whole messages by their shape, wherever a mistake has put them.

use std::ops::RangeInclusive;

use super::client_id::is_client_id;
use super::lookalike::find_token;
use crate::dissect::decode::Skipping;
use crate::dissect::primitive::primitive;
use crate::dissect::skip::{after_outline, after_tagged_fields};
use crate::dissect::{DecodeOptions, Marks, Member, MessageLayout, RequestHead, Span, Value, Visitor, dissect};
use crate::protocol::{ApiKey, Catalog, FieldRole, Plan, Secret, Sensitivity, Side};
use crate::wire::frame::{API_AND_VERSION_LENGTH, CORRELATION_ID_LENGTH, SIZE_LENGTH, correlation_id, frame_size};
use crate::wire::{self, Bytes};

/// The bytes of API key, version, correlation id, and the length of the client id.
const FIXED_HEADER: usize = 10;

/// So few bytes are a stray int32 or tag buffer, which is a common fault of clients.
pub(super) const MAX_STRAY_BYTES: usize = 4;

/// HMACs, signatures and salted passwords are digests, and none is shorter.
pub(super) const MIN_DIGEST: u32 = 16;

/// The header and body of a frame.
#[inline]
pub(in crate::dissect) fn without_size<'b>(layout: &MessageLayout<'_>, frame: &'b [u8]) -> &'b [u8] {
    if layout.has_size && !layout.marks.has(Marks::UNSIZED) {
        frame.get(SIZE_LENGTH..).unwrap_or_default()
    } else {
        frame
    }
}

/// Whether a message is complete, has a known layout, and ends where that does.
#[inline]
pub fn fits_exactly(layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    let Some((header, body)) = layout.header.zip(layout.body) else { return false };
    if layout.truncated > 0 || layout.marks.has(Marks::UNSIZED) {
        return false;
    }
    let message = without_size(layout, frame);
    let rest = after_usual_header(layout.side, header, message).or_else(|| after_outline(header, message));
    match rest.and_then(|rest| after_outline(body, rest)) {
        Some(rest) => rest.is_empty(),
        // The few layouts with nullable structs have no outline.
        None => decodes_exactly(layout, message),
    }
}

/// A shortcut for headers without tagged fields. Those of requests also need a client id.
#[inline]
fn after_usual_header<'b>(side: Side, header: &Plan, message: &'b [u8]) -> Option<&'b [u8]> {
    if side == Side::Response {
        return match (header.version, message) {
            (0, [_, _, _, _, body @ ..]) | (1, [_, _, _, _, 0, body @ ..]) => Some(body),
            _ => None,
        };
    }
    let (&[.., 0, length], rest) = message.split_first_chunk::<FIXED_HEADER>()? else { return None };
    match (header.version, rest.get(usize::from(length)..)?) {
        (1, body) | (2, [0, body @ ..]) => Some(body),
        _ => None,
    }
}

#[cold]
fn decodes_exactly(layout: &MessageLayout<'_>, message: &[u8]) -> bool {
    let layout = MessageLayout { has_size: false, marks: Marks::NONE, ..*layout };
    dissect::<dyn Visitor>(&layout, message, &mut Skipping).is_exact()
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
    let message = frame.get(SIZE_LENGTH..).unwrap_or_default();
    !starts_with_header(message) && (find_token(message).is_some() || find_token(frame).is_some())
}

/// Whether most bytes in the place of a header are characters.
pub(super) fn starts_with_text(message: &[u8]) -> bool {
    message.iter().take(FIXED_HEADER).filter(|byte| (b' '..0xff).contains(*byte)).count() > FIXED_HEADER / 2
}

/// Whether a token starts in the place of the correlation id.
pub(super) fn has_token_in_header(message: &[u8], missing: u32) -> bool {
    // A correlation id and a long client id also look like the user and password of PLAIN, if little or nothing follows.
    let has_client_id = || {
        let Some((&[.., high, low], rest)) = message.split_first_chunk::<FIXED_HEADER>() else { return false };
        let length = usize::from(u16::from_be_bytes([high, low]));
        let has_room = (1..=rest.len() + missing as usize).contains(&length);
        has_room && high < b' ' && is_client_id(rest.get(..length).unwrap_or(rest))
    };
    !has_client_id()
        && message
            .get(API_AND_VERSION_LENGTH..)
            .and_then(find_token)
            .is_some_and(|offset| offset < CORRELATION_ID_LENGTH)
}

/// The body of a request, with the tagged fields of its header. Whether it has these depends on its API key.
pub(crate) fn after_client_id(message: &[u8]) -> Option<&[u8]> {
    let head = RequestHead::read(message)?;
    message.get(FIXED_HEADER + head.client_id.map_or(0, <[u8]>::len)..)
}

/// Whether a request has fields for secrets. Those that are only secret under certain names need such a name.
pub(super) fn may_have_secret(plan: &Plan, message: &[u8]) -> bool {
    if !plan.has_secrets() {
        return false;
    }
    let needs_name = plan.fields().iter().all(|field| matches!(field.secret, Secret::No | Secret::ByName));
    !needs_name || Sensitivity::of_configuration(message) == Sensitivity::Sensitive
}

/// Whether the body of a SaslHandshake has a valid name of a mechanism (RFC 4422, section 3.1).
pub(super) fn names_mechanism(body: &[u8]) -> bool {
    const MAX_NAME: usize = 20;
    let name = body.get(size_of::<i16>()..).unwrap_or_default();
    name.len() <= MAX_NAME && name.iter().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_'))
}

/// What follows the client id. If that isn't a name, the header may have lost or gained a field, so this includes what
/// follows the possible client ids nearby.
pub(super) fn possible_bodies(message: &[u8]) -> impl Iterator<Item = &[u8]> {
    const CLIENT_ID: usize = FIXED_HEADER - 2;
    let nearby =
        if has_named_client(message) { 0..0 } else { CLIENT_ID - MAX_STRAY_BYTES..CLIENT_ID + MAX_STRAY_BYTES + 1 };
    let shifted = nearby.filter_map(|offset| {
        let (rest, length) = wire::length16(Bytes::new(message.get(offset..)?)).ok()?;
        let (id, body) = rest.as_slice().split_at_checked(length.unwrap_or(0) as usize)?;
        is_client_id(id).then_some(body)
    });
    after_client_id(message).into_iter().chain(shifted)
}

/// Whether a request has a client id that is text.
pub(super) fn has_named_client(message: &[u8]) -> bool {
    RequestHead::read(message).and_then(|head| head.client_id).is_some_and(is_name)
}

fn is_name(text: &[u8]) -> bool {
    !text.is_empty() && text.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace())
}

/// Whether the bytes after a client id parse as a request of any API with secrets, and have a secret then.
pub(super) fn is_body_with_secret(catalog: &Catalog, bytes: &[u8]) -> bool {
    fits_request_with_secret(catalog, bytes, after_tagged_fields(bytes))
}

/// Whether a message is only the body of a request with a secret. Its first count passes for an API key and a version.
pub(super) fn is_headless_body_with_secret(catalog: &Catalog, message: &[u8]) -> bool {
    fits_request_with_secret(catalog, message, Some(message))
}

/// The body starts at `classic`, or at `flexible` in flexible versions.
fn fits_request_with_secret(catalog: &Catalog, classic: &[u8], flexible: Option<&[u8]>) -> bool {
    catalog.messages_with_secrets(Side::Request).any(|plan| {
        let Some(body) = (if plan.flexible { flexible } else { Some(classic) }) else { return false };
        if plan.api_key == Some(ApiKey::SASL_AUTHENTICATE.0) {
            return is_login_body(plan, body);
        }
        is_exact_with_secret(catalog, Side::Request, plan, body)
    })
}

/// Whether a body matches a plan exactly, and has a secret value then.
pub(super) fn is_exact_with_secret(catalog: &Catalog, side: Side, plan: &Plan, body: &[u8]) -> bool {
    if !after_outline(plan, body).is_some_and(<[u8]>::is_empty) {
        return false;
    }
    let layout = MessageLayout { body: Some(plan), has_size: false, ..MessageLayout::unknown(side) };
    let mut search = SecretSearch { options: DecodeOptions::new(catalog), is_found: false };
    dissect::<dyn Visitor>(&layout, body, &mut search).is_exact() && search.is_found
}

/// Any single string fits `SaslAuthenticate`, so the token decides. Then the end may be wrong too.
fn is_login_body(plan: &Plan, body: &[u8]) -> bool {
    let field = plan.untagged(plan.top()).first().and_then(|field| primitive(field.ty, Bytes::new(body)).ok());
    let Some((rest, Value::Bytes(Some(token)))) = field else { return false };
    // Other mechanisms may separate their words as OAUTHBEARER does. Names have no such byte, and numbers come with zeros.
    let has_words = || token.split(|byte| *byte == 1).filter(|word| is_name(word)).count() > 1 && !token.contains(&0);
    rest.len() <= MAX_STRAY_BYTES + usize::from(plan.flexible) && (find_token(token).is_some() || has_words())
}

/// Checks whether a message has a secret value. A few zeros or names fit many layouts, but hold none.
struct SecretSearch<'p> {
    options: DecodeOptions<'p>,
    is_found: bool,
}

impl<'p> Visitor<'p> for SecretSearch<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let (Some(field), Value::Withheld(length)) = (member.field(), value) else { return };
        // Any three strings fit an envelope, so it only counts if there is a request in it.
        self.is_found |= field.role != FieldRole::Payload && (field.secret != Secret::Always || length >= MIN_DIGEST);
    }

    fn payload(&mut self, _: Member<'p>, plain: Value<'_>) {
        self.is_found |= matches!(plain, Value::Withheld(_));
    }
}

/// Whether a frame starts anywhere in some bytes that begins a login or is of an API with secrets.
pub(super) fn contains_request_with_secrets(catalog: &Catalog, bytes: &[u8]) -> bool {
    memchr::memchr_iter(0, bytes).any(|offset| {
        let Some(frame @ [0, 0, _, _, 0, 1..=255, 0, ..]) = bytes.get(offset..) else { return false };
        let Some(head) = frame.get(SIZE_LENGTH..).and_then(RequestHead::read) else { return false };
        let header_size = FIXED_HEADER + head.client_id.map_or(0, <[u8]>::len);
        // Zeros pass for an empty client id.
        (offset == 0 && head.has_text_client_id() || head.client_id.is_none_or(is_name))
            && frame_size(frame).is_some_and(|size| size as usize > header_size)
            && catalog
                .api_plan(head.key, Side::Request, head.version)
                .is_some_and(|plan| plan.has_secrets() || head.key == ApiKey::SASL_HANDSHAKE)
    })
}

/// Whether a request ends with the first part of another one whose API carries secrets, because its size is too large.
pub(super) fn cuts_request_with_secrets(catalog: &Catalog, layout: &MessageLayout<'_>, message: &[u8]) -> bool {
    let Some((header, body)) = layout.header.zip(layout.body) else { return false };
    let surplus = after_outline(header, message).and_then(|rest| after_outline(body, rest)).unwrap_or_default();
    let ([0, 0, _, _, 0, key] | [0, 0, _, _, 0, key, 0, ..]) = *surplus else { return false };
    let is_cut = frame_size(surplus).is_some_and(|size| size as usize > FIXED_HEADER.max(surplus.len() - SIZE_LENGTH));
    is_cut && catalog.has_secrets(ApiKey(key.into()), Side::Request)
}

/// Whether the bytes after a response start with a size and one of the next correlation ids.
pub(super) fn starts_with_next_response(response: &[u8], surplus: &[u8]) -> bool {
    /// A smaller response has no room for a secret.
    const SIZES: RangeInclusive<u32> = 16..=100 << 20;
    /// Clients may count their requests over several connections.
    const STEPS: RangeInclusive<i32> = 1..=16;
    let Some((own, next)) = wire::read(response, wire::int32).zip(correlation_id(surplus)) else { return false };
    frame_size(surplus).is_some_and(|size| SIZES.contains(&size)) && STEPS.contains(&next.wrapping_sub(own))
}
