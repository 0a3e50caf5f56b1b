//! Compares the decoded form of a payload with what its bytes decode to.

use serde_json::Value;

use super::{UNKNOWN_TAGS, find_field};
use crate::encode::json::members::Object;
use crate::encode::precision::looks_rounded;
use crate::protocol::{Plan, SchemaKind, Side};

/// The side of a message in an envelope. Other payloads have none, and their fields aren't in a `body`.
pub(super) fn side_of(plan: &Plan) -> Option<Side> {
    match plan.kind {
        SchemaKind::Request => Some(Side::Request),
        SchemaKind::Response => Some(Side::Response),
        _ => None,
    }
}

/// Whether a schema has the outermost fields of a decoded form. This rules out most schemas without decoding.
pub(super) fn has_keys_of(plan: &Plan, form: &Object) -> bool {
    let fields = if side_of(plan).is_some() { form.get("body").and_then(Value::as_object) } else { Some(form) };
    let mut keys = fields.into_iter().flat_map(Object::keys);
    keys.all(|key| key.starts_with('_') || find_field(plan, plan.top(), key).is_some())
}

/// Whether the JSON `text` that bytes decode to has this form.
pub(super) fn explains(plan: &Plan, text: &[u8], form: &Object) -> bool {
    /// Parsed JSON takes much more memory than its text, so a long text must first be plausible.
    const LONG_TEXT: usize = 1 << 20;
    if text.len() > LONG_TEXT && serde_json::to_vec(form).is_ok_and(|stated| stated.len() < text.len() / 4) {
        return false;
    }
    let Ok(mut decoded) = serde_json::from_slice::<Object>(text) else { return false };
    if side_of(plan).is_none()
        && let Some(Value::Object(fields)) = decoded.remove("body")
    {
        decoded.extend(fields);
    }
    has_same_members(form, &decoded)
}

fn has_same_members(stated: &Object, decoded: &Object) -> bool {
    // Which explanations there are depends on other messages.
    let is_optional = |key: &str| key.starts_with('_') && key != UNKNOWN_TAGS && key != "_trailing";
    stated.keys().all(|key| decoded.contains_key(key) || is_optional(key))
        && decoded.iter().all(|(key, decoded)| match stated.get(key) {
            Some(stated) => is_same(stated, decoded),
            None => is_optional(key),
        })
}

fn is_same(stated: &Value, decoded: &Value) -> bool {
    match (stated, decoded) {
        (Value::Object(stated), Value::Object(decoded)) => has_same_members(stated, decoded),
        (Value::Array(stated), Value::Array(decoded)) => {
            stated.len() == decoded.len()
                && stated.iter().zip(decoded).all(|(stated, decoded)| is_same(stated, decoded))
        }
        // jq prints 1.0 as 1, and may round. Neither is an edit.
        (Value::Number(_), Value::Number(_)) if stated.is_f64() || decoded.is_f64() || looks_rounded(stated) => {
            stated.as_f64() == decoded.as_f64()
        }
        _ => stated == decoded,
    }
}
