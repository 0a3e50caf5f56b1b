//! The inverse of [`json`](crate::json): encodes a message from the JSON that was written for it.

use kafkascope_protocol::dissect::{DecodeOptions, MessageLayout, dissect, dissect_payload};
use kafkascope_protocol::encode::{
    EncodeError, EncodedMessage, Json, MessageType, PlacedMessage, exported_message, exported_messages, typed_message,
};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};
use serde_json::Value;

use crate::json::{JsonWriter, close_bracket};

/// Encodes a message as `export` prints it. See [`exported_message`].
pub fn message_from_json(catalog: &Catalog, json: &mut Value) -> Result<EncodedMessage, EncodeError> {
    exported_message(catalog, json, payload_json)
}

/// Encodes a message whose type the caller knows. See [`typed_message`].
pub fn typed_message_from_json(
    catalog: &Catalog,
    of: MessageType,
    json: &Value,
) -> Result<EncodedMessage, EncodeError> {
    typed_message(catalog, of, json, payload_json)
}

/// Encodes a message, or a request with its response. See [`exported_messages`].
pub fn messages_from_json(catalog: &Catalog, json: Json) -> Result<Vec<PlacedMessage>, EncodeError> {
    exported_messages(catalog, json, payload_json)
}

fn payload_json(catalog: &Catalog, plan: &Plan, side: Option<Side>, raw: &[u8]) -> Vec<u8> {
    let mut text = vec![b'{'];
    // The text is only compared with the JSON that the user has given along with these bytes.
    let mut writer = JsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) }, &mut text);
    if let Some(side) = side {
        dissect(&MessageLayout { has_size: false, ..MessageLayout::new(catalog, plan, side) }, raw, &mut writer);
    } else {
        dissect_payload(plan, raw, &mut writer);
    }
    drop(writer);
    close_bracket(&mut text, b'}');
    text
}
