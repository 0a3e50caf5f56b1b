//! The guide to the formats before record batches. Sources: Kafka's documentation of the message format, and
//! `LegacyRecord`.

use kafkascope_protocol::encode::LegacyMessage;

use super::examples::{TIME, records, schema};
use super::{Guide, Section, paragraph, table};

pub(super) const GUIDE: Guide = Guide {
    name: "MessageSet",
    title: "Message sets",
    about: "The formats 0 and 1, which held records before Kafka 0.11",
    sections: |_| Some(vec![formats()?, compression()?]),
};

fn order(offset: i64, timestamp: Option<i64>) -> LegacyMessage {
    let (key, value) = (Some("order-1".into()), Some("paid".into()));
    LegacyMessage { offset, attributes: 0, timestamp, key, value }
}

fn formats() -> Option<Section> {
    let blocks = vec![
        paragraph(
            "A message set is a sequence of messages without a count. Each message is one record with its own offset, \
             size and checksum, and has no headers or producer ID. The checksum is a CRC-32, not a CRC-32C, of the \
             bytes from magic to the end of the value.",
        ),
        paragraph(
            "The magic byte is at offset 16 of a message and also of a record batch, so readers check it first. Kafka \
             4.0 removed the Produce and Fetch versions of this table, but old log segments can still have messages.",
        ),
        table(
            &["Magic", "Produce", "Fetch", "Attributes"],
            &[
                ["0", "v0-1", "v0-1", "Bits 0-2 are the codec: 0 none, 1 gzip, 2 snappy, 3 lz4"],
                ["1", "v2", "v2-3", "Also bit 3, the timestamp type: 0 CreateTime, 1 LogAppendTime"],
            ],
        ),
        records("Format 0", order(1042, None).encode())?,
        records("Format 1, which Kafka 0.10 introduced to add a timestamp", order(1042, Some(TIME)).encode())?,
        schema("MessageSet")?,
    ];
    let terms = &["legacy message", "old message format", "magic", "CRC-32"];
    Some(Section { anchor: "formats", title: "Message layout", terms, blocks })
}

fn compression() -> Option<Section> {
    let wrapper = LegacyMessage::gzip(1043, &[order(0, Some(TIME)), order(1, Some(TIME + 250))]);
    let blocks = vec![
        paragraph(
            "To compress messages, a producer puts a whole message set into the value of a wrapper message, whose \
             attributes name the codec. In the log, the wrapper has the offset of the last inner message.",
        ),
        paragraph(
            "In format 0, inner messages have absolute offsets. In format 1, they count from 0, so that the broker \
             needn't compress them again: add the wrapper's offset and subtract the last inner one. The messages in \
             this example have the offsets 1042 and 1043.",
        ),
        records("Two messages of format 1, compressed with gzip", wrapper.encode())?,
    ];
    let terms = &["wrapper message", "inner message", "relative offset"];
    Some(Section { anchor: "compression", title: "Compressed messages", terms, blocks })
}
