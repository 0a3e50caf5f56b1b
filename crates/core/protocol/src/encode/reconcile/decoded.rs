//! Compares the decoded form of a payload with what its bytes decode to.

use super::UNKNOWN_TAGS;
use super::fields::find_field;
use crate::encode::precision::looks_rounded;
use crate::encode::value::{Json, Object};
use crate::protocol::Plan;

/// Whether a schema has the outermost fields of a decoded form. This rules out most schemas without decoding.
pub(super) fn has_keys_of(plan: &Plan, form: &Object) -> bool {
    let fields = if plan.kind.side().is_some() { form.get("body").and_then(Json::as_object) } else { Some(form) };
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
    let Some(Json::Object(mut decoded)) = Json::from_text(text) else { return false };
    if plan.kind.side().is_none()
        && let Some(Json::Object(mut fields)) = decoded.remove("body")
    {
        for (key, json) in decoded.iter_mut() {
            fields.insert_if_missing(key, std::mem::take(json));
        }
        decoded = fields;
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

fn is_same(stated: &Json, decoded: &Json) -> bool {
    match (stated, decoded) {
        (Json::Object(stated), Json::Object(decoded)) => has_same_members(stated, decoded),
        (Json::Array(stated), Json::Array(decoded)) => {
            stated.len() == decoded.len()
                && stated.iter().zip(decoded).all(|(stated, decoded)| is_same(stated, decoded))
        }
        // jq prints 1.0 as 1, and may round. Neither is an edit.
        (Json::Number(left), Json::Number(right)) if left.is_f64() || right.is_f64() || looks_rounded(stated) => {
            stated.as_f64() == decoded.as_f64()
        }
        _ => stated == decoded,
    }
}
