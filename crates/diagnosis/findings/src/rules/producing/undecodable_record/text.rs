//! Describes single keys and values with a defect.

use kafkascope_base::units::byte_count;
use kafkascope_models::model::BadRecord;
use kafkascope_models::observation::values::{Defect, Detail};
use kafkascope_models::observation::{Instance, Symbols};
use kafkascope_protocol::values::framing::RecordPart;

/// The `kind` of a finding in JSON.
pub(super) fn kind(part: RecordPart, defect: Defect) -> &'static str {
    match (part, defect) {
        (RecordPart::Key, Defect::Misfit | Defect::Json) => "invalid-key",
        (RecordPart::Key, Defect::Unframed) => "key-without-schema",
        (RecordPart::Key, Defect::UnknownSchema) => "unknown-key-schema",
        (RecordPart::Value, Defect::Misfit | Defect::Json) => "invalid-value",
        (RecordPart::Value, Defect::Unframed) => "value-without-schema",
        (RecordPart::Value, Defect::UnknownSchema) => "unknown-value-schema",
    }
}

/// Describes records. Partition and producer are left out while both stay the same.
pub(super) fn list(names: &Symbols, records: &[BadRecord]) -> String {
    let mut texts = Vec::new();
    let mut previous: Option<&BadRecord> = None;
    for record in records {
        let offset = record.offset.map_or_else(|| "an unknown offset".to_owned(), |offset| format!("offset {offset}"));
        let sender = producer(names, record);
        let defect = detail(&record.bad.detail);
        if previous.is_some_and(|before| before.partition == record.partition && producer(names, before) == sender) {
            texts.push(format!("{offset} ({defect})"));
        } else {
            texts.push(format!("{offset} of partition {} from {sender} ({defect})", record.partition));
        }
        previous = Some(record);
    }
    texts.join(", ")
}

fn producer(names: &Symbols, record: &BadRecord) -> String {
    match (record.producer, record.batch.producer) {
        (Some(Instance { id: Some(id), host }), _) => format!("{} at {host}", names.text(id)),
        (Some(Instance { id: None, host }), _) => host.to_string(),
        (None, id @ 0..) => format!("producer id {id}"),
        (None, _) => "an unknown producer".to_owned(),
    }
}

/// What was found instead isn't said, because it is part of the contents.
fn detail(detail: &Detail) -> String {
    match detail {
        Detail::Misfit(misfit) => {
            let schema = misfit.schema.as_ref().map_or_default(|name| format!("schema {name}, "));
            let inflated = if misfit.is_inflated { "decompressed " } else { "" };
            let comma = if misfit.field.is_empty() { "" } else { ", " };
            format!("{schema}{inflated}byte {}{comma}{}: expected {}", misfit.byte, misfit.field, misfit.expected)
        }
        Detail::NotScalar(format, size) => format!("{}: not a valid {}", byte_count(*size), format.name()),
        Detail::Empty => "empty, but not null".to_owned(),
        Detail::NoId => "byte 0: expected a schema id".to_owned(),
        Detail::Json => "JSON text, although others are binary Avro".to_owned(),
        Detail::UnknownGuid => "byte 1: expected a GUID of the registry".to_owned(),
        Detail::UnknownSchema(id) => format!("schema {id}"),
    }
}
