//! The diagnosis of a [sealed](Marks::SEALED) message, which mustn't depend on the secret in it.

use crate::dissect::{Marks, MessageLayout, after_client_id, find_broker_token, find_token};
use crate::protocol::{ApiKey, Side};
use crate::wire::frame::header_offset;

/// The layout with which the message is read if secrets are shown.
pub(super) fn unsealed<'p>(layout: &MessageLayout<'p>) -> MessageLayout<'p> {
    MessageLayout { marks: layout.marks.without(Marks::SEALED), ..*layout }
}

/// A copy of a `SaslAuthenticate` request with asterisks for its token, in which repairs can be searched. `None` for
/// other messages, and if the token isn't found: their secrets may be anywhere.
pub(super) fn with_blank_token(layout: &MessageLayout<'_>, frame: &[u8]) -> Option<Vec<u8>> {
    if !is_login(layout) || layout.side == Side::Response {
        return None;
    }
    let start = token_offset(layout, frame)?;
    // The zeros at the end are tagged fields, or surplus.
    let end = frame.iter().rposition(|byte| *byte != 0)? + 1;
    let mut blank = frame.to_vec();
    blank.get_mut(start..end)?.fill(b'*');
    Some(blank)
}

/// A clause about the message.
pub(super) fn symptom(layout: &MessageLayout<'_>, frame: &[u8]) -> &'static str {
    if layout.side == Side::Response {
        return misplaced_token(layout, frame)
            .unwrap_or("the body is withheld because it fits a response of another API, with a secret");
    }
    misplaced_token(layout, frame)
        .unwrap_or("the body is withheld because it may hold a secret; --show-secrets shows the mistake")
}

/// A clause about a message whose body is a SASL token although its API is another one. It may fit that API too.
pub fn misplaced_token(layout: &MessageLayout<'_>, frame: &[u8]) -> Option<&'static str> {
    let is_misplaced = !is_login(layout) && token_offset(layout, frame).is_some();
    is_misplaced.then_some("the body looks like a SASL token, which belongs in SaslAuthenticate (API key 36)")
}

fn is_login(layout: &MessageLayout<'_>) -> bool {
    layout.body.is_some_and(|body| body.api_key == Some(ApiKey::SASL_AUTHENTICATE.0))
}

fn token_offset(layout: &MessageLayout<'_>, frame: &[u8]) -> Option<usize> {
    let message = frame.get(header_offset(layout.has_size)..)?;
    if layout.side == Side::Response {
        return Some(frame.len() - message.len() + find_broker_token(message)?);
    }
    let body = after_client_id(message)?;
    Some(frame.len() - body.len() + find_token(body)?)
}
