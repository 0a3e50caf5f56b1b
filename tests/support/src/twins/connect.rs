//! Connections with the records in which Kafka Connect stores its settings.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_protocol::encode::{LegacyMessage, Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use serde_json::{Value, json};

use super::echoes::Frames;
use super::{SECRETS, encode};

/// A value beside the secrets, which is shown.
pub const CLASS: &str = "JdbcSink";
const TIME: i64 = 1_700_000_000_000;
/// Where the CRC is in a batch.
const CRC: usize = 17;

/// The keys and values of the records. `tasks` is a setting by which batches of equal sizes are searched.
pub fn records(secret: &str, tasks: u32) -> [(&'static str, String); 3] {
    let settings = json!({ "properties": {
        "connector.class": CLASS,
        "connection.password": secret,
        "connection.url": format!("https://db/shop?ssl=true&api_key={secret}"),
        "tasks.max": tasks.to_string(),
    } });
    let session = json!({ "key": secret, "algorithm": "HmacSHA256" });
    [
        ("connector-jdbc", settings.to_string()),
        ("session-key", session.to_string()),
        ("commit-jdbc", json!({ "tasks": 1 }).to_string()),
    ]
}

/// Makes a batch whose size doesn't depend on which of the [`SECRETS`] it has.
fn of_equal_size(secret: &str, batch: impl Fn(&str, u32) -> Vec<u8>) -> Vec<u8> {
    let is_equal = |tasks: &u32| batch(SECRETS[0], *tasks).len() == batch(SECRETS[1], *tasks).len();
    batch(secret, (0..1000).map(|number| number * number * number).find(is_equal).unwrap())
}

/// A batch of the [`records`] with a codec from 0 to 4.
pub fn batch(secret: &str, codec: i16) -> Vec<u8> {
    of_equal_size(secret, |secret, tasks| {
        let record = |(key, value): (&str, String)| Record {
            key: Some(key.into()),
            value: Some(value.into()),
            ..Record::default()
        };
        let batch = RecordBatch::new(0, TIME, records(secret, tasks).map(record).into());
        RecordBatch { attributes: codec, ..batch }.encode_compressed(None).unwrap()
    })
}

fn legacy_messages(secret: &str, tasks: u32) -> [LegacyMessage; 3] {
    records(secret, tasks).map(|(key, value)| LegacyMessage {
        timestamp: Some(TIME),
        key: Some(key.into()),
        value: Some(value.into()),
        ..LegacyMessage::default()
    })
}

/// A Produce request with batches.
pub fn produce(id: i32, version: i16, batches: &[u8]) -> (Side, Vec<u8>) {
    let partitions = json!([{ "records": STANDARD.encode(batches) }]);
    let body = json!({ "acks": 0, "topicData": [{ "name": "settings", "partitionData": partitions }] });
    let message = json!({ "header": { "correlationId": id, "clientId": "worker" }, "body": body });
    (Side::Request, encode(Side::Request, "Produce", version, &message))
}

fn fetch(id: i32, batches: &[u8]) -> Frames {
    let topics = |partition: Value| json!([{ "topic": "settings", "partitions": [partition] }]);
    let header = json!({ "correlationId": id, "clientId": "worker" });
    let request = json!({ "header": header, "body": { "topics": topics(json!({})) } });
    let partition = json!({ "highWatermark": 9, "records": STANDARD.encode(batches) });
    let response = json!({ "header": { "correlationId": id }, "body": { "responses": topics(partition) } });
    [(Side::Request, request), (Side::Response, response)]
        .map(|(side, message)| (side, encode(side, "Fetch", 12, &message)))
        .into()
}

/// A connection with each codec and format, and one with wrong and incomplete batches.
pub fn connections(secret: &str) -> [Frames; 2] {
    let plain = batch(secret, 0);
    let legacy: Vec<u8> = legacy_messages(secret, 1).iter().flat_map(LegacyMessage::encode).collect();
    let legacy_gzip =
        of_equal_size(secret, |secret, tasks| LegacyMessage::gzip(2, &legacy_messages(secret, tasks)).encode());
    let mut sound: Frames = (0..=4).map(|codec| produce(codec.into(), 9, &batch(secret, codec))).collect();
    sound.extend([produce(5, 2, &legacy), produce(6, 2, &legacy_gzip)]);
    sound.extend(fetch(7, &plain));

    let little_endian = |mut batch: Vec<u8>| {
        batch[CRC..CRC + 4].reverse();
        batch
    };
    let middle_of_secret =
        plain.windows(secret.len()).position(|part| part == secret.as_bytes()).unwrap() + secret.len() / 2;
    let mut damaged =
        vec![produce(1, 9, &little_endian(plain.clone())), produce(2, 9, &little_endian(batch(secret, 3)))];
    // A Fetch response may end anywhere in a batch.
    damaged.extend(fetch(3, &[&plain[..], &plain[..middle_of_secret]].concat()));
    [sound, damaged]
}
