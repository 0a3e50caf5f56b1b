//! Objects with a request and its response: the lines of `export --exchanges`, and the entries of Kafka's request log.
//!
//! In the first, `request` and `response` are whole messages. In the second, they are bodies, and the keys beside them
//! say which ones. Source: `RequestConvertToJson` in Apache Kafka.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value};

use super::encoded::EncodedMessage;
use super::error::{EncodeError, invalid, mismatch};
use super::identity::{in_header, stated_side};
use super::json::members::{Converted, wrong};
use super::keys::{Keys, is_spelling};
use super::message::{MESSAGE, encode_reviewed, normalize};
use super::reconcile::{PayloadJson, Reconciler};
use super::value::{Json, Object};
use crate::protocol::{Catalog, Side};

/// The parts of an exchange. Its other keys are those of a message, and apply to both sides.
const EXCHANGE: Keys =
    Keys { known: &["request", "response", "requestHeader", "responseHeader"], aliases: &[], advice: "" };

/// What the request log says about the broker's work. None of it is on the wire.
#[rustfmt::skip]
const LOG_KEYS: &[&str] = &[
    "isForwarded", "totalTimeMs", "requestQueueTimeMs", "localTimeMs", "remoteTimeMs", "throttleTimeMs",
    "responseQueueTimeMs", "sendTimeMs", "securityProtocol", "principal", "listener", "clientInformation",
    "temporaryMemoryBytes", "messageConversionsTime",
];

const CONNECTION_KEYS: [&str; 3] = ["connection", "client", "broker"];

/// An encoded message, with what its JSON says about its place in a capture.
#[derive(Debug, Clone)]
pub struct PlacedMessage {
    /// The bytes, and the warnings about them.
    pub message: EncodedMessage,
    /// An object with `time`, `connection`, `client`, `broker` and `clientId`, as far as they were stated.
    pub place: Value,
    /// For a request in the request log, the milliseconds until the broker had completed it.
    pub total_time_ms: Option<f64>,
    /// It is from Kafka's request log.
    pub is_logged: bool,
}

/// Encodes an object that is either a message, as for [`exported_message`](super::exported_message), or an exchange.
pub fn exported_messages(catalog: &Catalog, json: Json, payload_json: PayloadJson) -> Converted<Vec<PlacedMessage>> {
    let Json::Object(mut object) = json else { return mismatch("a message as an object") };
    EXCHANGE.respell(&mut object)?;
    // In an exported response, `request` is a number.
    let is_exchange = object.contains_key("response") || object.get("request").is_some_and(Json::is_object);
    if is_exchange {
        return encode_exchange(catalog, object, payload_json);
    }
    let message = encode_reviewed(Reconciler::new(catalog, payload_json, &object), &mut object)?;
    Ok(vec![PlacedMessage { message, place: place(&object), total_time_ms: None, is_logged: false }])
}

fn encode_exchange(catalog: &Catalog, mut shared: Object, payload_json: PayloadJson) -> Converted<Vec<PlacedMessage>> {
    let is_logged = shared.contains_key("requestHeader");
    let is_forwarded = is_logged && shared.get("isForwarded").and_then(Json::as_bool) == Some(true);
    let mut total_time_ms = shared.get("totalTimeMs").and_then(Json::as_f64);
    if is_logged {
        // Without the log's other times, this is a misplaced field of the response.
        for key in LOG_KEYS.iter().filter(|key| **key != "throttleTimeMs" || total_time_ms.is_some()) {
            shared.remove(key);
        }
    }
    // `export` marks an exchange that it couldn't hold back until its response.
    if shared.get("outcome").and_then(Json::as_str) == Some("pending") {
        shared.remove("outcome");
    }
    let has_only_messages = shared.keys().all(|key| key == "request" || key == "response");
    let request = Half::take(&mut shared, Side::Request, has_only_messages)?;
    let response = Half::take(&mut shared, Side::Response, has_only_messages)?;
    MESSAGE.normalize(&mut shared)?;

    let mut messages = Vec::new();
    let mut inherited = Object::default();
    for mut half in request.into_iter().chain(response) {
        half.complete(&shared, &inherited)?;
        // The two sides have different headers, so this one belongs to the first. A response inherits its id from it.
        shared.remove("header");
        shared.remove("correlationId");
        let mut reconciler = Reconciler::new(catalog, payload_json, &half.message);
        reconciler.is_logged = is_logged;
        let mut message = encode_reviewed(reconciler, &mut half.message).map_err(|error| half.relocate(error))?;
        inherited = defaults_for_response(&half.message, &message);
        if is_forwarded {
            message = in_envelope(catalog, payload_json, message, inherited.get("correlationId"))?;
        }
        let placed =
            PlacedMessage { message, place: place(&half.message), total_time_ms: total_time_ms.take(), is_logged };
        if half.form != Form::HeaderOnly {
            messages.push(placed);
        }
    }
    if messages.is_empty() {
        return Err(invalid("expected an object in request or response"));
    }
    Ok(messages)
}

/// A controller logs the contents of an Envelope as if it had got them directly. The header of the Envelope isn't logged,
/// so it gets the correlation id of its contents, and no client id.
fn in_envelope(
    catalog: &Catalog,
    payload_json: PayloadJson,
    contents: EncodedMessage,
    correlation_id: Option<&Json>,
) -> Converted<EncodedMessage> {
    let without_size = contents.frame.get(size_of::<i32>()..).unwrap_or_default();
    let mut body = Object::default();
    let key = if contents.side == Side::Request { "requestData" } else { "responseData" };
    body.insert(key, Json::text(STANDARD.encode(without_size)));

    let mut envelope = Object::default();
    envelope.insert("api", Json::text("Envelope"));
    envelope.insert("apiVersion", Json::integer(0));
    envelope.insert("type", Json::text(contents.side.as_str()));
    envelope.insert("correlationId", correlation_id.cloned().unwrap_or(Json::integer(0)));
    if contents.side == Side::Request {
        envelope.insert("clientId", Json::Null);
    }
    envelope.insert("body", Json::Object(body));

    let mut reconciler = Reconciler::new(catalog, payload_json, &envelope);
    reconciler.warnings = contents.warnings;
    reconciler.omitted = contents.omitted;
    reconciler.warn("putting a forwarded request back into an Envelope, whose other fields the request log lacks");
    encode_reviewed(reconciler, &mut envelope)
}

/// One side of an exchange, rearranged as a message.
struct Half {
    side: Side,
    form: Form,
    message: Object,
    /// The key that its header had in the exchange, if any.
    header_key: Option<String>,
}

/// What an exchange has for one side.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Message,
    Body,
    /// The header of a request only serves to identify the response.
    HeaderOnly,
}

impl Half {
    fn take(exchange: &mut Object, side: Side, has_only_messages: bool) -> Converted<Option<Self>> {
        let key = side.as_str();
        let header_key = format!("{key}Header");
        let header = exchange.remove(&header_key);
        let content = match exchange.remove(key) {
            Some(Json::Object(content)) => Some(content),
            None | Some(Json::Null) => None,
            // This is what the request log has for the response to a request with acks=0.
            Some(Json::String(text)) if text.is_empty() => None,
            Some(_) => return wrong(key, "an object or null, as from `export --exchanges`"),
        };
        let has_body = |content: &Object| content.keys().any(|key| is_spelling(key, "body"));
        let mut half = Self { side, form: Form::HeaderOnly, message: Object::default(), header_key: None };
        match content {
            Some(message) if header.is_none() && (has_only_messages || has_body(&message)) => {
                half.form = Form::Message;
                half.message = message;
            }
            Some(body) => {
                half.form = Form::Body;
                half.message.insert("body", Json::Object(body));
            }
            None if header.is_none() => return Ok(None),
            None if side == Side::Response => return wrong(key, "the body that belongs to responseHeader"),
            None => {}
        }
        if let Some(header) = header {
            half.message.insert("header", header);
            half.header_key = Some(header_key);
        }
        normalize(&mut half.message).map_err(|error| half.relocate(error))?;
        Ok(Some(half))
    }

    /// Adds the keys that both sides share, and those of `inherited` that the message doesn't state itself.
    fn complete(&mut self, shared: &Object, inherited: &Object) -> Converted<()> {
        let side = self.side.as_str();
        let contradiction = |key: &str| invalid(format!("contradicts the key {side}; delete one of them")).inside(key);
        for (key, json) in shared.iter() {
            if self.message.get(key).is_some_and(|own| own != json) {
                return Err(contradiction(key));
            }
            self.message.insert(key, json.clone());
        }
        self.message.insert_if_missing("type", Json::text(side));
        if stated_side(&self.message) != Ok(Some(self.side)) {
            return Err(self.relocate(contradiction("type")));
        }
        for (key, json) in inherited.iter() {
            if in_header(&self.message, key).is_none() {
                self.message.insert_if_missing(key, json.clone());
            }
        }
        Ok(())
    }

    /// Turns the path of an error in the message into its path in the exchange.
    fn relocate(&self, error: EncodeError) -> EncodeError {
        if self.form == Form::Message {
            return error.inside(self.side.as_str());
        }
        error.moved("body", self.side.as_str()).moved("header", self.header_key.as_deref().unwrap_or("header"))
    }
}

/// The keys that a response takes from its request.
fn defaults_for_response(request: &Object, encoded: &EncodedMessage) -> Object {
    let mut defaults = Object::default();
    if let Some((key, version)) = encoded.api {
        defaults.insert("apiKey", Json::integer(key.0));
        defaults.insert("apiVersion", Json::integer(version));
    }
    if let Some(id) = in_header(request, "correlationId") {
        defaults.insert("correlationId", id.clone());
    }
    for (key, json) in request.iter().filter(|(key, _)| CONNECTION_KEYS.contains(key)) {
        defaults.insert(key, json.clone());
    }
    defaults
}

fn place(message: &Object) -> Value {
    let keys = CONNECTION_KEYS.into_iter().chain(["time", "clientId"]);
    keys.filter_map(|key| Some((key.to_owned(), message.get(key)?.to_value()))).collect::<Map<_, _>>().into()
}
