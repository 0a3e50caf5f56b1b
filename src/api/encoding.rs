//! Encoding from JSON.

use kafkascope_protocol::encode::{self, Header, frame_from_instances, from_json};
use kafkascope_protocol::protocol::Side;
use serde_json::Value;

use super::{Api, Error, SCHEMAS};

/// Encodes a request from JSON, ready to be sent to a broker.
///
/// The shape is that of [`Message::to_json`](crate::Message::to_json) and `kafkascope export`. Missing fields get the
/// defaults of Kafka's schemas. Records can be written as text; batches aren't compressed.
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
/// If the API or version is unknown, or a value doesn't match the schema.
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
    let layout = SCHEMAS.api_plan(api.key, side, version).and_then(|body| {
        let header = SCHEMAS.header_for(body, side)?;
        let schema = |plan: &kafkascope_protocol::protocol::Plan| SCHEMAS.schema_for(&plan.name, plan.version);
        Some((schema(header)?, header, schema(body)?, body))
    });
    let Some((header_schema, header_plan, body_schema, body_plan)) = layout else {
        return Err(Error::UnknownVersion { api: &api.name, version });
    };
    let nothing = Value::Object(serde_json::Map::new());
    let part = |name| message.get(name).unwrap_or(&nothing);
    let mut header = from_json(header_schema, header_plan, part("header"))?;
    // API and version are those of the arguments.
    let own = Header::default().instance(header_plan, api.key, version);
    for ((field, datum), own) in header_plan.untagged(header_plan.top()).iter().zip(&mut header.fields).zip(own.fields)
    {
        if matches!(&*field.name, "RequestApiKey" | "RequestApiVersion") {
            *datum = own;
        }
    }
    let body = from_json(body_schema, body_plan, part("body"))?;
    Ok(frame_from_instances((header_plan, &header), (body_plan, &body))?)
}
