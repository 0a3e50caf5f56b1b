//! Recognizes pasted bytes that may have a secret in an unknown place. They aren't compared with other layouts, because
//! the guesses would depend on the secret.

use kafkascope_protocol::dissect::{
    Circumstances, MessageLayout, RequestHead, SecretEvidence, is_bare_token, is_token,
};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::wire::frame::frame_size;
use kafkascope_traffic::other_protocols::{OtherProtocol, identify_protocol};

use super::readings::{Form, Framing, Reading, requests};
use super::{Explained, Finding, Hint, conclude, rank};

/// Explains a SASL token, or a request that has to be sealed. `None` for all other bytes.
pub(super) fn explain_secret<'p>(
    catalog: &'p Catalog,
    bytes: &[u8],
    hint: &Hint,
    framings: &[Framing],
) -> Option<Explained<'p>> {
    if matches!(hint, Hint::ResponseOf(..)) {
        return None;
    }
    let mut stated = framings.iter().filter_map(|framing| requests(catalog, bytes, *framing).into_iter().next());
    let Some(mut reading) = stated.find(|reading| has_plausible_header(reading, bytes)) else {
        return explain_token(catalog, bytes);
    };
    let (frame, truncated) = (bytes.get(reading.start..)?, reading.missing().unwrap_or(0));
    let Finding::Message { fit, .. } = &mut reading.finding else { return None };
    let captured = MessageLayout { truncated, ..fit.layout };
    SecretEvidence::in_request(catalog, &captured, frame, Circumstances::default())?.seal(&mut fit.layout);
    let stated = Some(fit.layout).filter(|layout| layout.body.is_some());
    Some(Explained { stated, ..conclude(catalog, bytes, hint, &rank(catalog, bytes, [reading])) })
}

/// Whether a reading has a client id, or else the right size and a known API. Responses start like API key 0.
fn has_plausible_header(reading: &Reading<'_>, bytes: &[u8]) -> bool {
    let Finding::Message { key, fit, .. } = reading.finding else { return false };
    let message = bytes.get(reading.start + if fit.layout.has_size { 4 } else { 0 }..).unwrap_or_default();
    let head = RequestHead::read(message).filter(RequestHead::has_text_client_id);
    let has_client_id = head.is_some_and(|head| head.client_id.is_some_and(|id| !id.is_empty()));
    let is_known = key.0 > 0 && fit.layout.body.is_some() && matches!(reading.form, Form::Complete | Form::Unsized);
    (has_client_id || is_known) && !is_bare_token(bytes)
}

fn explain_token<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Option<Explained<'p>> {
    /// A token may follow the remains of a header.
    const MAX_HEADER: usize = 64;
    let remark = if is_bare_token(bytes) {
        "this looks like a SASL token; to decode it, use --as sasl-plain, sasl-scram or sasl-oauthbearer"
    } else if matches!(identify_protocol(bytes), Some(OtherProtocol::RecordBatch(_))) {
        return None;
    } else if (0..MAX_HEADER).any(|start| bytes.get(start..).is_some_and(is_token)) {
        "this looks like a SASL token after a damaged request header; to see the bytes, use --show-secrets"
    } else {
        return None;
    };
    let plan = catalog.plan("SaslToken", 0)?;
    let has_size = frame_size(bytes).is_some_and(|size| size as usize + 4 == bytes.len());
    let whole = Explained::whole(bytes, Finding::Payload(plan), vec![remark.to_owned()]);
    Some(Explained { start: if has_size { 4 } else { 0 }, guessed: true, ..whole })
}
