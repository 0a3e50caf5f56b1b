//! Encoding from JSON.

use kafkascope_protocol::encode::{self, MessageType};
use kafkascope_protocol::protocol::Side;
use kafkascope_render::json_import::typed_message_from_json;
use serde_json::Value;

use super::{Api, Error, SCHEMAS};

/// Encodes a request from JSON, ready to be sent to a broker.
///
/// It takes what `kafkascope encode` takes, and gives the same bytes: the JSON of
/// [`Message::to_json`](crate::Message::to_json) and `kafkascope export`, or only some fields in `body`. Missing fields
/// get the defaults of Kafka's schemas. Codes can be written as names, and records as `[{"key": "k", "value": "v"}]`.
///
/// `version` replaces one that the JSON states. Like the program, it also encodes messages that a broker would refuse,
/// but without the program's warnings.
///
/// ```
/// let frame = kafkascope::encode_request("Metadata", 12, &serde_json::json!({
///     "header": { "correlationId": 7, "clientId": "example" },
///     "body": { "topics": [{ "name": "orders" }] },
/// }))?;
/// let request = kafkascope::decode_request(&frame)?;
/// assert_eq!(request.field("topics[0].name").unwrap().value.as_str(), Some("orders"));
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// # Errors
/// If the API or version is unknown, a key is unknown, a value doesn't match the schema, or two keys contradict each other.
pub fn encode_request<'a>(api: impl Into<Api<'a>>, version: i16, message: &Value) -> Result<Vec<u8>, Error> {
    encode(api.into(), Side::Request, version, message)
}

/// Encodes a response from JSON, for example to test a client. See [`encode_request`].
///
/// # Errors
/// As [`encode_request`].
pub fn encode_response<'a>(api: impl Into<Api<'a>>, version: i16, message: &Value) -> Result<Vec<u8>, Error> {
    encode(api.into(), Side::Response, version, message)
}

/// Encodes a sample request: numbers are 0, strings are empty, and each array has one element. It shows the layout of a
/// version, as `kafkascope layout` does.
///
/// ```
/// let frame = kafkascope::minimal_request("Metadata", 12)?;
/// println!("{}", kafkascope::decode_request(&frame)?);
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// # Errors
/// If the API or version is unknown.
pub fn minimal_request<'a>(api: impl Into<Api<'a>>, version: i16) -> Result<Vec<u8>, Error> {
    minimal(api.into(), Side::Request, version)
}

/// Encodes a sample response, see [`minimal_request`].
///
/// # Errors
/// If the API or version is unknown.
pub fn minimal_response<'a>(api: impl Into<Api<'a>>, version: i16) -> Result<Vec<u8>, Error> {
    minimal(api.into(), Side::Response, version)
}

fn minimal(api: Api<'_>, side: Side, version: i16) -> Result<Vec<u8>, Error> {
    let api = api.find()?;
    encode::minimal_frame(&SCHEMAS, api.key, side, version).ok_or(Error::UnknownVersion { api: &api.name, version })
}

fn encode(api: Api<'_>, side: Side, version: i16, message: &Value) -> Result<Vec<u8>, Error> {
    let api = api.find()?;
    if SCHEMAS.api_plan(api.key, side, version).is_none() {
        return Err(Error::UnknownVersion { api: &api.name, version });
    }
    Ok(typed_message_from_json(&SCHEMAS, MessageType { key: api.key, version, side }, message)?.frame)
}
