//! Whole messages from the JSON of `kafkascope export`: the keys around `header` and `body`.

use std::collections::BTreeSet;

use serde_json::Value;

use super::encoded::EncodedMessage;
use super::error::{EncodeError, invalid};
use super::identity::{HEADER, Identity, SIDES, identify, stated_side};
use super::json::members::{Converted, SECRET, bytes, integer, number, objects, wrong};
use super::keys::{Keys, is_spelling};
use super::path::PathStep;
use super::reconcile::{PayloadJson, Reconciler};
use super::review::review;
use super::value::{Json, Object};
use super::write::with_size;
use crate::dissect::{Cut, UNSUPPORTED_VERSION};
use crate::protocol::{Api, ApiKey, Catalog, Field, Plan, Side};

/// The `api` of a SASL token without a header, and the name of its layout.
const SASL_TOKEN: &str = "SaslToken";

/// The keys that `export` and `explain` write for a complete message.
#[rustfmt::skip]
pub(super) const MESSAGE: Keys = Keys {
    known: &[
        "type", "api", "apiKey", "apiVersion", "assumedVersion", "correlationId", "clientId", "_clientIdBase64",
        "header", "body", "_trailing", "_unreadableFrom", "faults", "_precision",
        // These describe the capture, and have no effect on the message's bytes.
        "index", "time", "connection", "client", "broker", "clientName", "brokerName", "mechanism", "size", "packets",
        "interfaces", "streamOffset", "request", "latencyMs", "outOfOrder", "proxyTimeMs", "forwarded",
        "expectedCorrelationId", "guessed", "topicInferred", "candidates", "repairs", "_tls", "cutBy",
        // These describe a test vector, and have no effect either.
        "_instance", "_hex",
    ],
    aliases: &[
        ("version", "apiVersion"), ("requestApiVersion", "apiVersion"), ("requestApiKey", "apiKey"), ("apiName", "api"),
        ("requestHeader", "header"), ("responseHeader", "header"),
    ],
    advice: "A message has api, apiVersion, type (request or response), correlationId, clientId, and its fields in body",
};

/// The top-level keys of a message whose values are JSON objects or arrays.
const CONTAINERS: [&str; 8] = ["header", "body", "faults", "packets", "interfaces", "candidates", "repairs", "_tls"];

/// Keys which show that the JSON doesn't determine the bytes.
const OBSTACLES: [(&str, &str); 4] = [
    ("leftOut", "parts of this message were left out because it is too large"),
    ("_withheld", "bytes of this message were withheld; export it with --show-secrets"),
    ("_undecoded", "this message wasn't fully decoded; `show --format hex` prints its bytes"),
    ("tree", "trees can't be encoded; export the message without --format tree"),
];

/// Encodes a message as `export` prints it, or one that only has `api`, `apiVersion`, `type` and some fields.
///
/// `json` is completed on the way: for example, `header` gets the message's `correlationId` if it has none, and keys
/// get the spelling of `export`.
/// `payload_json` is needed to notice edits in the decoded form of a payload.
///
/// Kafka's own limits, such as 32,767 bytes for a compact string, aren't checked.
pub fn exported_message(catalog: &Catalog, json: &mut Value, payload_json: PayloadJson) -> Converted<EncodedMessage> {
    let Json::Object(mut message) = Json::from(&*json) else { return Err(invalid("expected a message as an object")) };
    let encoded = encode_reviewed(Reconciler::new(catalog, payload_json, &message), &mut message)?;
    *json = Json::Object(message).to_value();
    Ok(encoded)
}

/// Which message some JSON stands for.
#[derive(Debug, Clone, Copy)]
pub struct MessageType {
    /// API key.
    pub key: ApiKey,
    /// API version.
    pub version: i16,
    /// Request or response.
    pub side: Side,
}

/// Like [`exported_message`], for a program that names the type of the message itself.
///
/// The JSON may state another version, so that a message can be converted, but no other API or side.
pub fn typed_message(
    catalog: &Catalog,
    MessageType { key, version, side }: MessageType,
    json: &Value,
    payload_json: PayloadJson,
) -> Converted<EncodedMessage> {
    let mut message = match Json::from(json) {
        Json::Object(message) => message,
        Json::Null => Object::default(),
        _ => return Err(invalid("expected a message as an object")),
    };
    MESSAGE.respell(&mut message)?;
    message.insert_if_missing("api", Json::integer(key.0));
    message.insert_if_missing("type", Json::text(side.as_str()));
    let states_other_version = message.get("apiVersion").is_some_and(|stated| integer(stated) != Some(version.into()));
    message.insert("apiVersion", Json::integer(version));
    let stated = identify(catalog, &mut message)?;
    if (stated.api.key, stated.side) != (key, side) {
        return Err(invalid(format!(
            "api and type say that this is a {} of {}",
            stated.side.as_str(),
            stated.api.name
        )));
    }
    let mut reconciler = Reconciler::new(catalog, payload_json, &message);
    if states_other_version {
        reconciler.warn(format!("apiVersion differs from the version that was asked for; using version {version}"));
    }
    encode_reviewed(reconciler, &mut message)
}

/// Encodes a message that isn't inside another one, and gives it all warnings.
pub(super) fn encode_reviewed(mut reconciler: Reconciler<'_>, message: &mut Object) -> Converted<EncodedMessage> {
    let mut encoded = encode_message(&mut reconciler, message).map_err(|error| with_found_value(error, message))?;
    let has_records = !reconciler.omitted.records;
    reconciler.warnings.extend(review(reconciler.catalog, &encoded, has_records));
    encoded.warnings = reconciler.warnings;
    encoded.omitted = reconciler.omitted;
    Ok(encoded)
}

/// Gives the keys around the body their usual spelling, and refuses those that would be ignored.
pub(super) fn normalize(message: &mut Object) -> Converted<()> {
    check_complete(message)?;
    MESSAGE.normalize(message)?;
    for (key, json) in message.iter() {
        if matches!(json, Json::Object(_) | Json::Array(_)) && !CONTAINERS.contains(&key) {
            return Err(invalid("expected a single value; the fields of a message belong in body").inside(key));
        }
    }
    if let Some(Json::String(_)) = message.get("request") {
        return Err(invalid("expected an object, or the number of a message").inside("request"));
    }
    let Some(Json::Object(header)) = message.get_mut("header") else { return Ok(()) };
    HEADER.respell(header).map_err(|error| error.inside("header"))
}

/// Encodes a message. The warnings stay with the reconciler.
pub(super) fn encode_message(reconciler: &mut Reconciler<'_>, message: &mut Object) -> Converted<EncodedMessage> {
    let catalog = reconciler.catalog;
    normalize(message)?;
    if message.get("api").and_then(Json::as_str) == Some(SASL_TOKEN) {
        let Some(side) = stated_side(message)? else { return wrong("type", SIDES) };
        let frame = bare_token(catalog, reconciler, message)?;
        return Ok(EncodedMessage::new(frame, side, None, SASL_TOKEN.to_owned()));
    }
    let Identity { api, version, side } = identify(catalog, message)?;
    let plan = body_plan(catalog, api, side, version, message)?;
    if let Some(header_plan) = catalog.header_for(plan, side) {
        complete_header(header_plan, message, &mut reconciler.warnings);
    }
    if message.contains_key("_trailing") {
        reconciler.warn("appending _trailing, which isn't part of the message; its values may have been misread");
    }
    let frame = with_size(&[&reconciler.encode_message(plan, side, version, message)?])?;
    check_misplaced_fields(plan, message)?;
    if has_size_of_its_own(message, &frame) {
        reconciler.warn("size differs from that of the message; writing the right one");
    }
    let label = format!("{} v{version}", plan.name);
    Ok(EncodedMessage::new(frame, side, Some((api.key, version)), label))
}

/// Some keys that describe the capture, such as `mechanism`, are also the names of fields.
fn check_misplaced_fields(plan: &Plan, message: &Object) -> Converted<()> {
    for key in plan.untagged(plan.top()).iter().map(Field::key) {
        let is_in_body = message.get("body").and_then(|body| body.get(key)).is_some();
        let has_effect = matches!(key, "type" | "clientId" | "correlationId" | "body");
        if message.contains_key(key) && !is_in_body && !has_effect {
            return Err(invalid(format!("this field of {} belongs in body", plan.name)).inside(key));
        }
    }
    Ok(())
}

/// Whether somebody has asked for a wrong size. In an exported message, it is merely outdated after an edit.
fn has_size_of_its_own(message: &Object, frame: &[u8]) -> bool {
    if message.contains_key("index") || message.contains_key("faults") {
        return false;
    }
    // `export` counts the size field itself, unlike the wire.
    let right_sizes = [frame.len(), frame.len().saturating_sub(size_of::<i32>())];
    !number::<usize>(message, "size").is_ok_and(|size| size.is_none_or(|size| right_sizes.contains(&size)))
}

fn check_complete(message: &Object) -> Converted<()> {
    if message.contains_key("gap") {
        let cut = message.get("cutBy").and_then(Json::as_str).and_then(Cut::from_name);
        let reason = cut.map_or_default(|cut| format!(", because {}", cut.cause()));
        return Err(invalid(format!("bytes of this message are missing{reason}")).inside("gap"));
    }
    if let Some((key, reason)) = OBSTACLES.iter().find(|(key, _)| message.contains_key(key)) {
        return Err(invalid(*reason).inside(key));
    }
    objects(message, "faults", |fault| {
        let path = fault.get("path").and_then(Json::as_str).unwrap_or_default();
        // The JSON has surplus bytes as they were, and appending them gets a warning.
        if path == "_trailing" || message.get("body").is_some_and(|body| leads_into_payload(body, path)) {
            return Ok(());
        }
        Err(invalid("the message was malformed, so its values may be wrong; check them, and delete `faults`"))
    })?;
    Ok(())
}

/// Whether a path enters a decoded payload. Faults do no harm there, because the JSON also has the payload's bytes.
fn leads_into_payload(mut json: &Json, path: &str) -> bool {
    for step in PathStep::split(path) {
        if let PathStep::Key(key) = step
            && json.get(&format!("_{key}")).is_some_and(Json::is_object)
        {
            return true;
        }
        let Some(inner) = step.follow(json) else { return false };
        json = inner;
    }
    false
}

/// The error code of a body that hasn't been reconciled yet.
fn error_code(catalog: &Catalog, message: &Object) -> Option<i64> {
    let body = message.get("body")?.as_object()?;
    let stated = body.iter().find(|(key, _)| is_spelling(key, "errorCode")).map(|(_, json)| json);
    match stated.or(body.get("_errorCode"))? {
        Json::String(name) => catalog.enumerations().find_error(name).map(|error| error.code),
        other => integer(other),
    }
}

fn body_plan<'c>(catalog: &'c Catalog, api: &Api, side: Side, version: i16, message: &Object) -> Converted<&'c Plan> {
    // A broker refuses a version of ApiVersions in the layout of version 0 (KIP-511).
    let is_refusal = api.key == ApiKey::API_VERSIONS
        && side == Side::Response
        && error_code(catalog, message) == Some(UNSUPPORTED_VERSION.into());
    let known = catalog.api_versions(api.key, side);
    let layout_version = match number(message, "assumedVersion")? {
        _ if is_refusal => 0,
        Some(assumed) if version > known.last => assumed,
        _ => version,
    };
    catalog.api_plan(api.key, side, layout_version).ok_or_else(|| {
        let reason = format!("{} has versions {} to {}, not {layout_version}", api.name, known.first, known.last);
        invalid(reason).inside("apiVersion")
    })
}

/// Gives the header the ids that are only stated beside it.
fn complete_header(plan: &Plan, message: &mut Object, warnings: &mut BTreeSet<String>) {
    for key in ["correlationId", "clientId"] {
        if plan.fields().iter().all(|field| field.key() != key) {
            continue;
        }
        let bytes_key = format!("_{key}Base64");
        let outer = message.get(key).cloned();
        let outer_bytes = message.get(&bytes_key).cloned();
        message.insert_if_missing("header", Json::Object(Object::default()));
        let Some(Json::Object(header)) = message.get_mut("header") else { return };
        if let Some(inner) = header.get(key) {
            if outer.is_some_and(|outer| outer != *inner) {
                warnings.insert(format!("{key} differs from header.{key}; using header.{key}"));
            }
            continue;
        }
        if let Some(json) = outer {
            header.insert(key, json);
        }
        if let Some(json) = outer_bytes {
            header.insert(&bytes_key, json);
        }
    }
}

/// Encodes a token that follows SaslHandshake v0.
fn bare_token(catalog: &Catalog, reconciler: &mut Reconciler<'_>, message: &mut Object) -> Converted<Vec<u8>> {
    for key in ["header", "apiKey", "apiVersion", "correlationId", "_trailing"] {
        if message.get(key).is_some_and(|json| *json != Json::Null) {
            return Err(invalid("a SaslToken has only a body").inside(key));
        }
    }
    let Some(plan) = catalog.plan(SASL_TOKEN, 0) else { return wrong("api", "a known schema") };
    let Some(Json::Object(body)) = message.get_mut("body") else { return wrong("body", "an object") };
    let token = reconciler.structure(plan, plan.top(), body).and_then(|()| bytes(body, "token"));
    with_size(&[&token.map_err(|error| error.inside("body"))?.unwrap_or_default()])
}

/// Adds what stands in place of an expected value. It isn't quoted if it may be a secret or a record.
fn with_found_value(error: EncodeError, message: &Object) -> EncodeError {
    let EncodeError::Mismatch { path, expected } = error else { return error };
    if expected == SECRET {
        return invalid("this secret was withheld; export it with --show-secrets, or fill it in").inside(&path);
    }
    let may_be_secret = ["string", "base64", "bytes"].iter().any(|word| expected.contains(word));
    let problem = match find(message, &path) {
        None => format!("missing; expected {expected}"),
        Some(Json::Number(_)) if may_be_secret => format!("expected {expected}, found a number"),
        Some(Json::Number(found)) => format!("expected {expected}, found {found}"),
        Some(Json::Bool(found)) => format!("expected {expected}, found {found}"),
        Some(_) => format!("expected {expected}"),
    };
    let advice = match expected {
        "uuid" => "; write it in hex with dashes, or as Kafka's 22 characters of base64",
        "base64" => "; write bytes as a string such as \"AAE=\", or \"\" for none",
        "a string" => "; put JSON in quotes, and other bytes under keyBase64 or valueBase64",
        "a number in range" if path.ends_with("imestamp") => "; write the milliseconds since 1970",
        "record batches" => "; write [{\"key\": \"k\", \"value\": \"v\"}], or the bytes in base64",
        _ => "",
    };
    EncodeError::Invalid { path, reason: problem + advice }
}

fn find<'j>(message: &'j Object, path: &str) -> Option<&'j Json> {
    let mut steps = PathStep::split(path);
    let PathStep::Key(first) = steps.next()? else { return None };
    steps.try_fold(message.get(first)?, |json, step| step.follow(json))
}
