//! Whole messages from the JSON of `kafkascope export`: the keys around `header` and `body`.

use std::collections::BTreeSet;

use kafkascope_base::suggest::did_you_mean;
use serde_json::Value;

use super::json::members::{Converted, Object, SECRET, bytes, integer, number, objects, wrong};
use super::path::PathStep;
use super::precision::has_witness;
use super::reconcile::{PayloadJson, Reconciler, check_keys};
use super::write::{EncodeError, invalid, mismatch, with_size};
use crate::dissect::UNSUPPORTED_VERSION;
use crate::protocol::{Api, ApiKey, Catalog, Plan, Side};

/// The `api` of a SASL token without a header, and the name of its layout.
const SASL_TOKEN: &str = "SaslToken";

/// The keys that `export` and `explain` write for a complete message.
#[rustfmt::skip]
const KEYS: &[&str] = &[
    "type", "api", "apiKey", "apiVersion", "assumedVersion", "correlationId", "clientId", "_clientIdBase64", "header",
    "body", "_trailing", "_unreadableFrom", "faults", "_precision",
    // These describe the capture, and have no effect on the message's bytes.
    "index", "time", "connection", "client", "broker", "clientName", "brokerName", "mechanism", "size", "packets",
    "interfaces", "streamOffset", "request", "latencyMs", "outOfOrder", "proxyTimeMs", "forwarded",
    "expectedCorrelationId", "guessed", "candidates", "repairs", "_tls",
];

/// Keys which show that the JSON doesn't determine the bytes.
const OBSTACLES: [(&str, &str); 5] = [
    ("gap", "bytes of this message are missing from the capture"),
    ("leftOut", "parts of this message were left out because it is too large"),
    ("_withheld", "bytes of this message were withheld; export it with --show-secrets"),
    ("_undecoded", "this message wasn't fully decoded; `show --format hex` prints its bytes"),
    ("tree", "trees can't be encoded; export the message without --format tree"),
];

/// A message that was encoded from JSON.
#[derive(Debug, Clone)]
pub struct EncodedMessage {
    /// Size, header and body.
    pub frame: Vec<u8>,
    /// Request or response.
    pub side: Side,
    /// API and version; `None` for a SASL token without a header.
    pub api: Option<(ApiKey, i16)>,
    /// Type and version, such as `MetadataRequest v12`.
    pub label: String,
    /// Where the bytes may not be what the JSON was meant to say. The texts contain no values.
    pub warnings: BTreeSet<String>,
}

/// Encodes a message as `export` prints it, or one that only has `api`, `apiVersion`, `type` and some fields.
///
/// `json` is completed on the way: for example, `header` gets the message's `correlationId` if it has none.
/// `payload_json` is needed to notice edits in the decoded form of a payload.
pub fn exported_message(catalog: &Catalog, json: &mut Value, payload_json: PayloadJson) -> Converted<EncodedMessage> {
    let reconciler = Reconciler::new(catalog, payload_json, has_witness(json));
    let result = match json {
        Value::Object(message) => encode_message(catalog, reconciler, message),
        _ => mismatch("a message as an object"),
    };
    result.map_err(|error| with_found_value(error, json))
}

fn encode_message(
    catalog: &Catalog,
    mut reconciler: Reconciler<'_>,
    message: &mut Object,
) -> Converted<EncodedMessage> {
    check_complete(message)?;
    check_keys(message, KEYS)?;
    let side = match message.get("type").and_then(Value::as_str) {
        Some("request") => Side::Request,
        Some("response") => Side::Response,
        _ => return wrong("type", "\"request\" or \"response\""),
    };
    if message.get("api").is_some_and(|api| api == SASL_TOKEN) {
        let frame = bare_token(catalog, &mut reconciler, message)?;
        return Ok(EncodedMessage {
            frame,
            side,
            api: None,
            label: SASL_TOKEN.to_owned(),
            warnings: reconciler.warnings,
        });
    }
    let api = find_api(catalog, message)?;
    let Some(version) = number(message, "apiVersion")? else { return wrong("apiVersion", "a version") };
    let plan = body_plan(catalog, api, side, version, message)?;
    if let Some(header_plan) = catalog.header_for(plan, side) {
        complete_header(header_plan, message, &mut reconciler.warnings);
    }
    if message.contains_key("_trailing") {
        reconciler.warn("appending _trailing, which isn't part of the message; its values may have been misread");
    }
    let frame = with_size(&[&reconciler.encode_message(plan, side, version, message)?])?;
    let label = format!("{} v{version}", plan.name);
    Ok(EncodedMessage { frame, side, api: Some((api.key, version)), label, warnings: reconciler.warnings })
}

fn check_complete(message: &Object) -> Converted<()> {
    if let Some((key, reason)) = OBSTACLES.iter().find(|(key, _)| message.contains_key(*key)) {
        return Err(invalid(*reason).inside(key));
    }
    objects(message, "faults", |fault| {
        let path = fault.get("path").and_then(Value::as_str).unwrap_or_default();
        // The JSON has surplus bytes as they were, and appending them gets a warning.
        if path == "_trailing" || message.get("body").is_some_and(|body| leads_into_payload(body, path)) {
            return Ok(());
        }
        Err(invalid("the message was malformed, so its values may be wrong; check them, and delete `faults`"))
    })?;
    Ok(())
}

/// Whether a path enters a decoded payload. Faults do no harm there, because the JSON also has the payload's bytes.
fn leads_into_payload(mut json: &Value, path: &str) -> bool {
    for step in PathStep::split(path) {
        if let PathStep::Key(key) = step
            && json.get(format!("_{key}")).is_some_and(Value::is_object)
        {
            return true;
        }
        let Some(inner) = step.follow(json) else { return false };
        json = inner;
    }
    false
}

fn find_api<'c>(catalog: &'c Catalog, message: &Object) -> Converted<&'c Api> {
    let stated_key = number(message, "apiKey")?.map(ApiKey);
    let api = match message.get("api") {
        Some(Value::String(name)) => catalog.api_by_name(name).ok_or_else(|| {
            let names = catalog.apis().into_iter().map(|api| &*api.name);
            invalid(format!("unknown API{}", did_you_mean(name, names))).inside("api")
        })?,
        None if let Some(key) = stated_key => {
            catalog.api(key).ok_or_else(|| invalid("unknown API").inside("apiKey"))?
        }
        _ => return wrong("api", "the name of an API"),
    };
    if stated_key.is_some_and(|key| key != api.key) {
        return Err(invalid(format!("{} has the key {}", api.name, api.key.0)).inside("apiKey"));
    }
    Ok(api)
}

fn body_plan<'c>(catalog: &'c Catalog, api: &Api, side: Side, version: i16, message: &Object) -> Converted<&'c Plan> {
    let error_code = message.get("body").and_then(|body| body.get("errorCode")).and_then(integer);
    // A broker refuses a version of ApiVersions in the layout of version 0 (KIP-511).
    let is_refusal =
        api.key == ApiKey::API_VERSIONS && side == Side::Response && error_code == Some(UNSUPPORTED_VERSION.into());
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
        let Some(outer) = message.get(key).cloned() else { continue };
        if plan.fields().iter().all(|field| field.key() != key) {
            continue;
        }
        let bytes_key = format!("_{key}Base64");
        let outer_bytes = message.get(&bytes_key).cloned();
        let Value::Object(header) = message.entry("header").or_insert_with(|| Object::new().into()) else { return };
        match header.get(key) {
            Some(inner) if *inner == outer => {}
            Some(_) => {
                warnings.insert(format!("{key} differs from header.{key}; using header.{key}"));
            }
            None => {
                header.insert(key.to_owned(), outer);
                header.extend(outer_bytes.map(|json| (bytes_key, json)));
            }
        }
    }
}

/// Encodes a token that follows SaslHandshake v0.
fn bare_token(catalog: &Catalog, reconciler: &mut Reconciler<'_>, message: &mut Object) -> Converted<Vec<u8>> {
    for key in ["header", "apiKey", "apiVersion", "correlationId", "_trailing"] {
        if message.get(key).is_some_and(|json| !json.is_null()) {
            return Err(invalid("a SaslToken has only a body").inside(key));
        }
    }
    let Some(plan) = catalog.plan(SASL_TOKEN, 0) else { return wrong("api", "a known schema") };
    let Some(Value::Object(body)) = message.get_mut("body") else { return wrong("body", "an object") };
    let token = reconciler.structure(plan, plan.top(), body).and_then(|()| bytes(body, "token"));
    with_size(&[&token.map_err(|error| error.inside("body"))?.unwrap_or_default()])
}

/// Adds what stands in place of an expected value. It isn't quoted if it may be a secret or a record.
fn with_found_value(error: EncodeError, message: &Value) -> EncodeError {
    let EncodeError::Mismatch { path, expected } = error else { return error };
    if expected == SECRET {
        return invalid("this secret was withheld; export it with --show-secrets, or fill it in").inside(&path);
    }
    let may_be_secret = ["string", "base64", "bytes"].iter().any(|word| expected.contains(word));
    let reason = match PathStep::split(&path).try_fold(message, |json, step| step.follow(json)) {
        None => format!("missing; expected {expected}"),
        Some(Value::Number(_)) if may_be_secret => format!("expected {expected}, found a number"),
        Some(found @ (Value::Number(_) | Value::Bool(_))) => format!("expected {expected}, found {found}"),
        Some(_) => format!("expected {expected}"),
    };
    EncodeError::Invalid { path, reason }
}
