//! Saves the messages of an index as a new capture, and exports them for a comparison.

use std::collections::HashMap;

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::pcapng::PacketBuilder;
use serde_json::Value;

/// Creates a capture of these messages.
pub(crate) fn save(index: &MessageIndex<'_>, numbers: impl IntoIterator<Item = u64>) -> Vec<u8> {
    let mut out = Vec::new();
    let mut builder = PacketBuilder::new(&mut out);
    let mut buffer = MessageBuffer::default();
    for number in numbers {
        let message = index.message(number, &mut buffer).unwrap();
        let after_gap = index.bytes_after_gap(number).unwrap();
        builder.message(&mut out, &message, message.frame, &after_gap, &index.packet_comments(number).unwrap());
    }
    out
}

/// Exports messages without the properties of packets. Message numbers are positions in `numbers`.
pub(crate) fn to_json(catalog: &Catalog, index: &MessageIndex<'_>, numbers: &[u64]) -> Vec<Value> {
    let mut writer = NdjsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) });
    let mut buffer = MessageBuffer::default();
    let mut connections = HashMap::new();
    let position = |number: u64| numbers.binary_search(&number).unwrap() + 1;
    let mut messages = Vec::new();
    for number in numbers {
        let mut line = Vec::new();
        writer.message(&mut line, &index.message(*number, &mut buffer).unwrap());
        let mut value: Value = serde_json::from_slice(&line).unwrap();
        let next = connections.len() as u64 + 1;
        value["connection"] = (*connections.entry(value["connection"].as_u64()).or_insert(next)).into();
        value["index"] = position(*number).into();
        if let Some(request) = value["request"].as_u64() {
            value["request"] = position(request).into();
        }
        value["packets"].take();
        // Saved messages are decrypted and have a single interface.
        value.as_object_mut().unwrap().remove("_tls");
        value.as_object_mut().unwrap().remove("interfaces");
        value["streamOffset"].take();
        messages.push(value);
    }
    messages
}
