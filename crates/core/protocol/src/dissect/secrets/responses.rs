//! Recognizes responses with a secret. A response doesn't say what it is, so a wrong correlation id or a wrong guess makes
//! the decoder read its secret as the names and numbers of another API.

use memchr::memmem;

use super::lookalike::{find_broker_token, starts_with_broker_token};
use super::shapes::{MIN_DIGEST, is_exact_with_secret, without_size};
use crate::dissect::metadata_log::{can_carry_log, starts_with_log};
use crate::dissect::primitive::primitive;
use crate::dissect::skip::{after_outline, after_tagged_fields};
use crate::dissect::{MessageLayout, Value};
use crate::protocol::{ApiKey, Catalog, Plan, Secret, Sensitivity, Side};
use crate::wire::Bytes;

/// A correlation id, an error code and a length leave no room for a secret in a smaller response.
pub const MIN_RESPONSE_WITH_SECRET: usize = 8 + MIN_DIGEST as usize;

/// Whether a response, without its size, has a broker's token where a successful `SaslAuthenticate` has it.
#[inline]
pub fn has_token_in_place(message: &[u8]) -> bool {
    // In flexible versions, the token follows a length of one or two bytes.
    const OFFSETS: [usize; 3] = [9, 10, 12];
    OFFSETS.into_iter().any(|offset| message.get(offset..).is_some_and(starts_with_broker_token))
}

/// Whether a frame matches its layout exactly, and has a secret then.
pub fn is_response_with_secret(catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
    let plan = layout.body.filter(|plan| plan.has_secrets());
    plan.is_some_and(|plan| has_secret_as(catalog, plan, without_size(layout, frame)))
}

/// Whether a message is exactly a response with a secret, of any API but `own`.
pub(super) fn fits_response_with_secret(catalog: &Catalog, message: &[u8], own: Option<ApiKey>) -> bool {
    let mut others = catalog.messages_with_secrets(Side::Response).filter(|plan| plan.api_key.map(ApiKey) != own);
    others.any(|plan| has_secret_as(catalog, plan, message))
}

/// Whether a message, without its size, is exactly a response for the metadata log.
pub fn fits_response_of_log(catalog: &Catalog, message: &[u8]) -> bool {
    let plans = |key| {
        let known = catalog.api_versions(key, Side::Response);
        (known.first..=known.last).filter_map(move |version| catalog.api_plan(key, Side::Response, version))
    };
    let fits =
        |plan: &Plan| body_of(plan, message).and_then(|body| after_outline(plan, body)).is_some_and(<[u8]>::is_empty);
    starts_with_log(message)
        && [ApiKey::FETCH, ApiKey::FETCH_SNAPSHOT]
            .into_iter()
            .flat_map(plans)
            .any(|plan| can_carry_log(plan) && fits(plan))
}

/// What follows the header of a response.
fn body_of<'b>(plan: &Plan, message: &'b [u8]) -> Option<&'b [u8]> {
    let after_id = message.get(size_of::<i32>()..)?;
    if plan.flexible { after_tagged_fields(after_id) } else { Some(after_id) }
}

fn has_secret_as(catalog: &Catalog, plan: &Plan, message: &[u8]) -> bool {
    let Some(body) = body_of(plan, message) else { return false };
    // Too many responses are some numbers and a byte array, so for these two its contents decide.
    match plan.api_key.map(ApiKey) {
        Some(ApiKey::SASL_AUTHENTICATE) => secret_bytes(plan, body).is_some_and(may_be_token),
        // Kafka doesn't nest envelopes.
        Some(ApiKey::ENVELOPE) => secret_bytes(plan, body)
            .is_some_and(|enclosed| fits_response_with_secret(catalog, enclosed, Some(ApiKey::ENVELOPE))),
        _ => is_exact_with_secret(catalog, Side::Response, plan, body),
    }
}

/// The secret field of a body that matches a plan exactly, and has only plain values before that field.
fn secret_bytes<'b>(plan: &Plan, body: &'b [u8]) -> Option<&'b [u8]> {
    if !after_outline(plan, body)?.is_empty() {
        return None;
    }
    let mut input = Bytes::new(body);
    for field in plan.untagged(plan.top()) {
        let (rest, value) = primitive(field.ty, input).ok()?;
        if let (Secret::Always, Value::Bytes(bytes)) = (field.secret, value) {
            return bytes;
        }
        input = rest;
    }
    None
}

/// Unknown mechanisms have no known form, but the data of groups is never text, and error messages have spaces.
fn may_be_token(bytes: &[u8]) -> bool {
    starts_with_broker_token(bytes) || bytes.len() >= MIN_DIGEST as usize && bytes.iter().all(u8::is_ascii_graphic)
}

/// Whether bytes that match no layout have what comes before a secret in a response. This is weaker than an exact match,
/// so it is only for bytes of which nothing else is known.
pub fn resembles_response_with_secret(bytes: &[u8]) -> bool {
    bytes.len() >= MIN_RESPONSE_WITH_SECRET
        && (find_broker_token(bytes).is_some() || starts_with_token_owner(bytes) || has_sensitive_configuration(bytes))
}

/// A delegation token starts with the type of its owner. ACLs have that word too, but with a colon and the name.
fn starts_with_token_owner(bytes: &[u8]) -> bool {
    /// Enough for the headers of an envelope and of the response in it.
    const MAX_OFFSET: usize = 32;
    const USER: &[u8] = b"User";
    let mut offsets = memmem::find_iter(bytes, USER).take_while(|offset| *offset <= MAX_OFFSET);
    offsets.any(|offset| {
        let before = bytes.get(..offset).and_then(<[u8]>::last);
        let after = bytes.get(offset + USER.len());
        after != Some(&b':') && [before, after].into_iter().flatten().any(|byte| !is_text(byte))
    })
}

/// Whether the name of a sensitive configuration is followed by a value. Brokers usually send null.
pub(in crate::dissect) fn has_sensitive_configuration(bytes: &[u8]) -> bool {
    /// The length of a value takes two bytes at most, and a mistake may add some.
    const MAX_GAP: usize = 7;
    const MIN_VALUE: usize = 4;
    let is_in_name = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'_' | b'-');
    let mut end = 0;
    bytes.split(|byte| !is_in_name(byte)).any(|name| {
        let start = end;
        end += name.len() + 1;
        // In the JSON of a record, quotes are around a name. In a message, a length is.
        let is_quoted =
            bytes.get(..start).is_some_and(|before| before.ends_with(b"\"")) && bytes.get(end - 1) == Some(&b'"');
        let mut following = bytes.get(end - 1..).unwrap_or_default().windows(MIN_VALUE).take(MAX_GAP + 1);
        name.contains(&b'.')
            && !is_quoted
            && Sensitivity::of_configuration(name) == Sensitivity::Sensitive
            && following.any(|value| value.iter().all(is_text))
    })
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "iterators pass references")]
fn is_text(byte: &u8) -> bool {
    (b' '..=b'~').contains(byte)
}
