//! Connections on which the broker repeats a secret of the client in an error message.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_protocol::protocol::Side;
use serde_json::{Value, json};

use super::{SECRET_NAME, encode};

/// The messages of a connection.
pub type Frames = Vec<(Side, Vec<u8>)>;

/// What precedes the copy in each error message.
pub const LEAD: &str = "cannot accept";

/// The connections for a secret. The last message of each repeats it.
pub fn connections(secret: &str) -> Vec<Frames> {
    let text = format!("{LEAD} '{secret}', sorry");
    let plain = format!("\0alice\0{secret}");
    let refusal = |text: &str| json!({ "errorCode": 58, "errorMessage": text });
    let login = |mechanism: &str, token: &str, answer: Value| {
        let handshake = exchange(1, ("SaslHandshake", 1), &json!({ "mechanism": mechanism }), &json!({}));
        let token = json!({ "authBytes": STANDARD.encode(token) });
        [handshake, exchange(2, ("SaslAuthenticate", 2), &token, &answer)].concat()
    };
    let resources = |name: &str, value: &str| json!({ "resources": [{ "resourceType": 4, "resourceName": "1", "configs": [{ "name": name, "value": value }] }] });
    let failed = json!({ "errorCode": 40, "errorMessage": text, "resourceType": 4, "resourceName": "1" });
    let responses = json!({ "responses": [failed, failed] });
    let jaas = format!(r#"PlainLoginModule required username="alice" password="{secret}";"#);
    let topic = json!({ "topics": [{ "name": "orders", "configs": [{ "name": SECRET_NAME, "value": secret }] }] });
    let topic_error = json!({ "topics": [{ "name": "orders", "errorCode": 40, "errorMessage": text }] });
    let produce =
        json!({ "acks": 1, "topicData": [{ "name": "orders", "partitionData": [{ "records": [{ "value": "v" }] }] }] });
    let produce_error = json!({ "responses": [{ "name": "orders", "partitionResponses": [{ "errorCode": 29, "errorMessage": text }] }] });
    let bearer = format!("n,,\x01auth=Bearer {secret}\x01\x01");
    let error_token = STANDARD.encode(json!({ "status": "invalid_token", "reason": text }).to_string());
    let renewal = exchange(1, ("RenewDelegationToken", 2), &json!({ "hmac": STANDARD.encode(secret) }), &json!({}));
    let in_base64 = json!({ "errorCode": 15, "errorMessage": format!("{LEAD} {}", STANDARD.encode(secret)) });

    let alter = exchange(1, ("AlterConfigs", 0), &resources(SECRET_NAME, secret), &responses);
    let mut with_wrong_count = alter.clone();
    // The last byte of the number of results. The second one becomes surplus bytes.
    with_wrong_count[1].1[15] = 1;
    vec![
        login("PLAIN", &plain, refusal(&text)),
        login("PLAIN", &format!("alice\0{secret}"), refusal(&text)),
        login("OAUTHBEARER", &bearer, json!({ "authBytes": error_token })),
        [login("PLAIN", &plain, json!({})), exchange(3, ("Produce", 9), &produce, &produce_error)].concat(),
        [renewal, exchange(2, ("FindCoordinator", 3), &json!({ "key": "billing" }), &in_base64)].concat(),
        exchange(1, ("IncrementalAlterConfigs", 1), &resources("sasl.jaas.config", &jaas), &responses),
        exchange(1, ("CreateTopics", 7), &topic, &topic_error),
        alter,
        with_wrong_count,
    ]
}

fn exchange(id: i32, (api, version): (&str, i16), request: &Value, response: &Value) -> Frames {
    let request = json!({ "header": { "correlationId": id, "clientId": "app" }, "body": request });
    let response = json!({ "header": { "correlationId": id }, "body": response });
    let frame = |side, message| (side, encode(side, api, version, message));
    vec![frame(Side::Request, &request), frame(Side::Response, &response)]
}
