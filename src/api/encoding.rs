//! Encoding from JSON.

use kafkascope_protocol::encode::{self, MessageType};
use kafkascope_protocol::protocol::Side;
use kafkascope_render::json_import::typed_message_from_json;
use serde_json::Value;

use super::{Api, Error, SCHEMAS};

/// An encoded message, with the warnings of `kafkascope encode`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Encoded {
    /// Size, header and body.
    pub frame: Vec<u8>,
    /// Where the bytes don't say what the JSON says, or what is invalid about them. The wording may change.
    pub warnings: Vec<String>,
}

/// Encodes a request from JSON, ready to be sent to a broker.
///
/// It takes what `kafkascope encode` takes, and gives the same bytes: the JSON of
/// [`Message::to_json`](crate::Message::to_json) and `kafkascope export`, or only some fields in `body`. Missing fields
/// get the defaults of Kafka's schemas. Codes can be written as names, and records as `[{"key": "k", "value": "v"}]`.
/// `version` replaces one that the JSON states.
///
/// **It discards the warnings.** Use [`encode_request_with_warnings`] if you have edited the JSON, or want to know
/// whether the message is valid. Lengths, counts and checksums are always computed, so an edit of `crc` has no effect.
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
/// - The API or a key is unknown, or the version is unknown and the JSON has no `assumedVersion`.
/// - A value doesn't match the schema.
/// - Two keys state different bytes, such as `attributes` and `_compression`, or `value` and `valueBase64`.
/// - The JSON has a withheld secret, or [says](crate::Message::to_json) that values are missing or may be wrong.
/// - An integer from 2<sup>53</sup> on looks as if JavaScript or jq had rounded it. Write an exact one as a string.
pub fn encode_request<'a>(api: impl Into<Api<'a>>, version: i16, message: &Value) -> Result<Vec<u8>, Error> {
    Ok(encode_request_with_warnings(api, version, message)?.frame)
}

/// Like [`encode_request`], with the warnings that `kafkascope encode` prints.
///
/// There is one if a broker would find the encoding or a batch invalid, and one if the JSON states a fact twice and
/// only one of them is written: `errorCode` wins over `_errorCode`, and the records over `crc`, `batchLength` and
/// `recordsCount`. To make a corrupt batch, change the bytes in the [range](crate::Field::range) of a field instead.
///
/// ```
/// # let frame = kafkascope::encode_request("Produce", 9, &serde_json::json!({ "body": { "topicData": [{
/// #     "partitionData": [{ "records": [{ "value": "hi" }] }] }] } }))?;
/// let mut json = kafkascope::decode_request(&frame)?.to_json();
/// assert!(kafkascope::encode_request_with_warnings("Produce", 9, &json)?.warnings.is_empty());
///
/// json["body"]["topicData"][0]["partitionData"][0]["records"][0]["crc"] = 1.into();
/// let encoded = kafkascope::encode_request_with_warnings("Produce", 9, &json)?;
/// assert_eq!(encoded.frame, frame);
/// assert!(encoded.warnings[0].contains("always computed"));
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// # Errors
/// As [`encode_request`].
pub fn encode_request_with_warnings<'a>(
    api: impl Into<Api<'a>>,
    version: i16,
    message: &Value,
) -> Result<Encoded, Error> {
    encode(api.into(), Side::Request, version, message)
}

/// Encodes a response from JSON, for example to test a client. Like [`encode_request`], it discards the warnings.
///
/// # Errors
/// As [`encode_request`].
pub fn encode_response<'a>(api: impl Into<Api<'a>>, version: i16, message: &Value) -> Result<Vec<u8>, Error> {
    Ok(encode_response_with_warnings(api, version, message)?.frame)
}

/// Like [`encode_response`], with the warnings of [`encode_request_with_warnings`].
///
/// # Errors
/// As [`encode_request`].
pub fn encode_response_with_warnings<'a>(
    api: impl Into<Api<'a>>,
    version: i16,
    message: &Value,
) -> Result<Encoded, Error> {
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

fn encode(api: Api<'_>, side: Side, version: i16, message: &Value) -> Result<Encoded, Error> {
    let api = api.find()?;
    if SCHEMAS.api_plan(api.key, side, version).is_none() && message.get("assumedVersion").is_none() {
        return Err(Error::UnknownVersion { api: &api.name, version });
    }
    let encoded = typed_message_from_json(&SCHEMAS, MessageType { key: api.key, version, side }, message)?;
    Ok(Encoded { frame: encoded.frame, warnings: encoded.warnings.into_iter().collect() })
}
