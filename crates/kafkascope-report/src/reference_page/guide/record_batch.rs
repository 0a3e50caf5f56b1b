//! The guide to record batches. Sources: Kafka's documentation of the message format, `DefaultRecordBatch`,
//! `ControlRecordType` and `ProduceRequest`.

use kafkascope_protocol::encode::{Record, RecordBatch};
use serde_json::json;

use super::super::{BatchPage, SampleValues};
use super::examples::{CATALOG, TIME, payload, records, schema};
use super::{Block, Guide, Section, paragraph, table};

pub(super) const GUIDE: Guide = Guide {
    name: "RecordBatch",
    title: "Record batches",
    about: "The format of records in Produce requests, Fetch responses and log segments, since Kafka 0.11",
    sections: |values| Some(vec![batch(values)?, attributes(), checksum(), record()?, compression()?, control()?]),
};

fn batch(values: SampleValues) -> Option<Section> {
    let BatchPage { intro, facts, batch } = BatchPage::new(&CATALOG, values)?;
    let facts = facts.into_iter().map(|(name, value)| vec![name.to_owned(), value]);
    let blocks = vec![
        paragraph(
            "A batch is a header followed by records. A Produce request has exactly one batch for each partition. A \
             Fetch response can have many, and the last one may be cut off at the size limit; clients ignore it and \
             fetch it again.",
        ),
        Block::Text(intro),
        Block::Table(&["Property", "Value"], facts.collect()),
        Block::Example(Box::new(batch)),
        schema("RecordBatch")?,
    ];
    Some(Section { anchor: "batch", title: "Batch layout", terms: &["magic", "partial batch", "KIP-98"], blocks })
}

fn attributes() -> Section {
    let blocks = vec![table(
        &["Bits", "Mask", "Meaning"],
        &[
            ["0-2", "0x07", "Codec: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd"],
            ["3", "0x08", "Timestamp type: 0 CreateTime, 1 LogAppendTime. With 1, all records have max_timestamp."],
            ["4", "0x10", "The batch is part of a transaction."],
            ["5", "0x20", "The batch is a control batch."],
            ["6", "0x40", "base_timestamp is the delete horizon: when compaction may remove tombstones and markers."],
            ["7-15", "0xff80", "Unused"],
        ],
    )];
    let terms = &["timestamp type", "CreateTime", "LogAppendTime", "delete horizon"];
    Section { anchor: "attributes", title: "Attributes", terms, blocks }
}

fn checksum() -> Section {
    let blocks = vec![paragraph(
        "The crc field is a CRC-32C (Castagnoli), not the CRC-32 of gzip and of message sets. It covers the batch from \
         the attributes at offset 21 to its end, after compression. The fields before it aren't covered, so a broker \
         can set the base offset and the leader epoch without computing it again.",
    )];
    Section { anchor: "checksum", title: "Checksum", terms: &["CRC", "CRC-32C", "Castagnoli"], blocks }
}

fn order(key: &str, value: Option<&str>) -> Record {
    Record { key: Some(key.into()), value: value.map(Into::into), ..Record::default() }
}

fn record() -> Option<Section> {
    let first = Record { headers: vec![("source".into(), Some("web".into()))], ..order("order-1", Some("paid")) };
    let second = Record { timestamp_delta: 250, ..order("order-2", None) };
    let batch = RecordBatch::new(1042, TIME, vec![first, second]);
    let batch = RecordBatch { producer_id: 4000, producer_epoch: 0, base_sequence: 17, ..batch };
    let blocks = vec![
        paragraph(
            "The lengths, deltas and header count of a record are zigzag varints. A length of -1 means null; only the \
             key of a header can't be null. A record with a null value is a tombstone, which deletes its key from a \
             compacted topic.",
        ),
        paragraph(
            "Add the deltas to base_offset and base_timestamp to get a record's offset and timestamp. Likewise, its \
             sequence number is base_sequence plus its offset delta. Compaction removes records but keeps base_offset \
             and last_offset_delta, so offsets can have gaps and a batch can be empty.",
        ),
        records("A record with a header and a tombstone, from an idempotent producer", batch.encode())?,
    ];
    let terms = &["Record", "record header", "tombstone", "sequence number", "compaction"];
    Some(Section { anchor: "records", title: "Records in a batch", terms, blocks })
}

fn compression() -> Option<Section> {
    let batch = RecordBatch::new(1042, TIME, vec![order("order-1", Some(&"paid ".repeat(10)))]);
    let blocks = vec![
        paragraph(
            "All records of a batch are compressed together. The header, including the record count, stays \
             uncompressed, and the compressed data fills the rest of the batch without a length of its own. zstd needs \
             Produce v7 and Fetch v10 or later.",
        ),
        records("A batch compressed with gzip", batch.encode_gzip())?,
    ];
    let terms = &["codec", "gzip", "snappy", "lz4", "zstd"];
    Some(Section { anchor: "compression", title: "Compression", terms, blocks })
}

fn control() -> Option<Section> {
    const TRANSACTIONAL_CONTROL: i16 = 0x30;
    let marker = Record {
        key: Some(payload("ControlRecordTypeSchema", 0, &json!({ "type": 1 }))?),
        value: Some(payload("EndTxnMarker", 0, &json!({ "coordinatorEpoch": 5 }))?),
        ..Record::default()
    };
    let batch = RecordBatch::new(1044, TIME, vec![marker]);
    let batch = RecordBatch { attributes: TRANSACTIONAL_CONTROL, producer_id: 4000, producer_epoch: 0, ..batch };
    let blocks = vec![
        paragraph(
            "Brokers write control batches, and consumers don't pass them to the application, although they take up \
             offsets. The key of a control record is a version and a type, both int16. The type determines the value.",
        ),
        table(
            &["Type", "Name", "Value"],
            &[
                ["0", "ABORT", "EndTxnMarker"],
                ["1", "COMMIT", "EndTxnMarker"],
                ["2", "LEADER_CHANGE", "LeaderChangeMessage"],
                ["3", "SNAPSHOT_HEADER", "SnapshotHeaderRecord"],
                ["4", "SNAPSHOT_FOOTER", "SnapshotFooterRecord"],
                ["5", "KRAFT_VERSION", "KRaftVersionRecord"],
                ["6", "KRAFT_VOTERS", "VotersRecord"],
            ],
        ),
        paragraph(
            "Types 0 and 1 are transaction markers: each ends the open transaction of the batch's producer in this \
             partition. The others occur only in the metadata log and its snapshots.",
        ),
        records("A commit marker", batch.encode())?,
    ];
    let terms = &["control record", "transaction marker", "commit marker", "abort marker"];
    Some(Section { anchor: "control", title: "Control batches", terms, blocks })
}
