//! Finds out which message an object stands for: its API, version and side. They are stated beside the header or in it.

use kafkascope_base::suggest::did_you_mean;

use super::error::{invalid, mismatch};
use super::json::members::{Converted, integer, number, wrong};
use super::keys::{Keys, is_same_name, shortened};
use super::value::{Json, Object};
use crate::protocol::{Api, ApiKey, Catalog, Side};

// Kafka's request log adds these two keys to the fields of a header.
const LOGGED_NAME: &str = "requestApiKeyName";
const LOGGED_DEPRECATION: &str = "requestApiVersionDeprecated";

/// The keys of a header that are read before its schema is known. The schema decides about all others.
pub(super) const HEADER: Keys = Keys {
    known: &["requestApiKey", "requestApiVersion", "correlationId", "clientId", LOGGED_NAME, LOGGED_DEPRECATION],
    aliases: &[("apiKey", "requestApiKey"), ("apiVersion", "requestApiVersion")],
    advice: "",
};

pub(super) const SIDES: &str = "\"request\" or \"response\"";

pub(super) struct Identity<'c> {
    pub(super) api: &'c Api,
    pub(super) version: i16,
    pub(super) side: Side,
}

/// An API, and the side if its name has one, as in `MetadataRequest`.
#[derive(Clone, Copy)]
struct NamedApi<'c> {
    api: &'c Api,
    side: Option<Side>,
}

/// Identifies a message, and removes the additions of the request log from its header.
pub(super) fn identify<'c>(catalog: &'c Catalog, message: &mut Object) -> Converted<Identity<'c>> {
    let NamedApi { api, side: named_side } = find_api(catalog, message)?;
    let side = match (stated_side(message)?, named_side) {
        (Some(stated), Some(named)) if stated != named => return Err(invalid("contradicts api").inside("type")),
        (Some(side), _) | (None, Some(side)) => side,
        (None, None) if in_header(message, "requestApiKey").is_some() => Side::Request,
        (None, None) => return wrong("type", SIDES),
    };
    let version = match message.get("header") {
        Some(Json::Object(header)) if !message.contains_key("apiVersion") => {
            number(header, "requestApiVersion").map_err(|error| error.inside("header"))?
        }
        _ => number(message, "apiVersion")?,
    };
    let Some(version) = version else {
        let known = catalog.api_versions(api.key, side);
        let reason = format!("missing; {} has versions {} to {}", api.name, known.first, known.last);
        return Err(invalid(reason).inside("apiVersion"));
    };
    if let Some(Json::Object(header)) = message.get_mut("header") {
        header.remove(LOGGED_DEPRECATION);
        // Some APIs have been renamed, so an unknown name is no contradiction.
        let logged = header.remove(LOGGED_NAME).and_then(|name| named_api(catalog, &name).ok());
        if logged.is_some_and(|logged| logged.api.key != api.key) {
            return Err(invalid(format!("isn't the name of {}; delete it", api.name))
                .inside(LOGGED_NAME)
                .inside("header"));
        }
    }
    Ok(Identity { api, version, side })
}

pub(super) fn stated_side(message: &Object) -> Converted<Option<Side>> {
    let Some(json) = message.get("type") else { return Ok(None) };
    let word = json.as_str().unwrap_or_default();
    match [Side::Request, Side::Response].into_iter().find(|side| word.eq_ignore_ascii_case(side.as_str())) {
        Some(side) => Ok(Some(side)),
        None => wrong("type", SIDES),
    }
}

pub(super) fn in_header<'j>(message: &'j Object, key: &str) -> Option<&'j Json> {
    message.get("header")?.get(key)
}

fn find_api<'c>(catalog: &'c Catalog, message: &Object) -> Converted<NamedApi<'c>> {
    let places = [
        ("api", message.get("api")),
        ("apiKey", message.get("apiKey")),
        ("header.requestApiKey", in_header(message, "requestApiKey")),
        ("header.requestApiKeyName", in_header(message, LOGGED_NAME)),
    ];
    let Some((path, json)) = places.into_iter().find_map(|(path, json)| Some((path, json?))) else {
        return wrong("api", "the name of an API");
    };
    let found = named_api(catalog, json).map_err(|error| error.inside(path))?;
    if let Some(key) = message.get("apiKey")
        && !named_api(catalog, key).is_ok_and(|other| other.api.key == found.api.key)
    {
        return Err(invalid(format!("{} has the key {}", found.api.name, found.api.key.0)).inside("apiKey"));
    }
    Ok(found)
}

/// Looks up an API by its key, its name, or the name of one of its messages.
fn named_api<'c>(catalog: &'c Catalog, json: &Json) -> Converted<NamedApi<'c>> {
    if let Some(key) = integer(json) {
        let api = i16::try_from(key).ok().and_then(|key| catalog.api(ApiKey(key)));
        return api.map(|api| NamedApi { api, side: None }).ok_or_else(|| invalid("unknown API"));
    }
    let Some(name) = json.as_str().map(shortened) else { return mismatch("the name of an API") };
    if let Some(api) = catalog.api_by_name(&name) {
        return Ok(NamedApi { api, side: None });
    }
    for api in catalog.apis() {
        let is_named =
            |side: &Side| catalog.api_schema_name(api.key, *side).is_some_and(|own| is_same_name(&name, own));
        let side = [Side::Request, Side::Response].into_iter().find(is_named);
        if side.is_some() || is_same_name(&name, &api.name) {
            return Ok(NamedApi { api, side });
        }
    }
    let names = catalog.apis().into_iter().map(|api| &*api.name);
    Err(invalid(format!("unknown API{}", did_you_mean(&name, names))))
}
