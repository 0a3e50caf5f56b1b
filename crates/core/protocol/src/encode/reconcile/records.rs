//! Reconciles batches: their attributes with the names of the flags, and their headers with their records.

use super::offsets::{Bases, forget_old_extent, misplaced_offset};
use super::payloads::{SCHEMA, Source};
use super::{Reconciler, contradicts};
use crate::dissect::Codec;
use crate::encode::batch::{CODEC_BITS, CONTROL, DELETE_HORIZON, LOG_APPEND_TIME, TRANSACTIONAL};
use crate::encode::error::{EncodeError, invalid};
use crate::encode::json::batches::framing;
use crate::encode::json::members::{Converted, content, number, objects, wrong};
use crate::encode::keys::{Keys, check_keys, is_same_name};
use crate::encode::minimal::newest_magic;
use crate::encode::value::{Json, Object};
use crate::protocol::{Plan, SchemaKind};
use crate::wire;

#[rustfmt::skip]
const BATCH: Keys = Keys {
    known: &[
        "baseOffset", "batchLength", "partitionLeaderEpoch", "magic", "crc", "_crcValid", "attributes", "_compression",
        "_timestampType", "_isTransactional", "_isControlBatch", "_deleteHorizonMs", "lastOffsetDelta", "baseTimestamp",
        "maxTimestamp", "producerId", "producerEpoch", "baseSequence", "recordsCount", "_framing", "records",
    ],
    aliases: &[
        ("compressionType", "_compression"), ("transactional", "_isTransactional"), ("isControl", "_isControlBatch"),
        ("firstTimestamp", "baseTimestamp"),
    ],
    advice: "A batch has records, and may have baseOffset, baseTimestamp, compression, producerId, producerEpoch, \
        baseSequence, isTransactional and isControlBatch, among others",
};
#[rustfmt::skip]
const LEGACY_BATCH: Keys = Keys {
    known: &[
        "baseOffset", "batchLength", "magic", "crc", "_crcValid", "attributes", "_compression", "_timestampType",
        "records",
    ],
    aliases: &[],
    advice: "With magic 0 or 1, a batch has records, and may have baseOffset, compression and timestampType",
};
#[rustfmt::skip]
const RECORD: Keys = Keys {
    known: &[
        "offset", "timestamp", "key", "value", "headers", "keyBase64", "valueBase64", "offsetDelta", "timestampDelta",
        "attributes", "_timestampDelta", "_key", "_value", "_control", "_decoded", "_readable", "_decodeNotes",
        "_logOffset",
    ],
    aliases: &[],
    advice: "A record has key, value, headers, offset and timestamp; lengths and counts are computed",
};
const HEADER: Keys = Keys {
    known: &["key", "value", "keyBase64", "valueBase64", "_decoded", "_readable", "_decodeNotes"],
    aliases: &[("headerKey", "key"), ("headerValue", "value")],
    advice: "A header has key and value; lengths are computed",
};

/// The keys for text and for other bytes, in records and their headers.
const CONTENTS: [(&str, &str); 2] = [("key", "keyBase64"), ("value", "valueBase64")];

impl Reconciler<'_> {
    pub(super) fn batches(&mut self, plan: &Plan, batches: &mut Json) -> Converted<()> {
        let added_levels = wrap_in_batches(batches);
        let mut next_offset = 0;
        each_object(batches, |batch| {
            next_offset = self.batch(plan, batch, next_offset)?;
            Ok(())
        })
        .map_err(|error| match error {
            // The value of a mismatch is looked up later, in the JSON as it is now.
            EncodeError::Mismatch { .. } => error,
            _ => error.moved(added_levels, ""),
        })
    }

    /// Reconciles a batch whose predecessor ends before `next_offset`. Returns the offset that follows this one.
    ///
    /// By default, a batch has the newest format that the message's version allows. Offsets continue through the
    /// batches of a fetched partition, or of an old message set.
    fn batch(&mut self, plan: &Plan, batch: &mut Object, next_offset: i64) -> Converted<i64> {
        if batch.contains_key("_partial") {
            check_keys(batch, &["_partial"])?;
            return Ok(next_offset);
        }
        self.check_members(batch, &BATCH)?;
        let magic = number(batch, "magic")?.unwrap_or(newest_magic(plan));
        if magic < 2 {
            LEGACY_BATCH.normalize(batch)?;
            batch.insert("magic", Json::integer(magic));
        }
        if batch.get("_crcValid") == Some(&Json::Bool(false)) {
            self.warn("writing a valid CRC although _crcValid is false");
        }
        let attributes = attributes(batch)?;
        if framing(batch)?.is_some_and(|framing| framing.codec() != Codec::from_attributes(attributes)) {
            self.warn("ignoring _framing, which belongs to another compression");
        }
        if attributes != 0 {
            batch.insert("attributes", Json::integer(attributes));
        }
        // `export` has no array for an empty batch that is compressed.
        if number(batch, "recordsCount")? == Some(0_usize) {
            batch.insert_if_missing("records", Json::Array(Box::default()));
        }
        each_record(batch, |record| self.check_members(record, &RECORD))?;
        // The broker assigns the offsets of a produced batch, and requires it to start at 0.
        let is_produced = plan.kind == SchemaKind::Request;
        let bases = Bases::settle(batch, magic, if is_produced && magic >= 2 { 0 } else { next_offset })?;
        each_record(batch, |record| {
            bases.resolve_deltas(record, attributes)?;
            self.record(record, attributes)
        })?;
        if attributes & LOG_APPEND_TIME != 0 {
            check_append_time(batch)?;
        }
        if magic >= 2 {
            self.check_extent(batch, attributes, is_produced)?;
        }
        bases.next_offset(batch)
    }

    /// Compares the header of a batch with the number, timestamps and offsets of its records.
    fn check_extent(&mut self, batch: &mut Object, attributes: i16, is_produced: bool) -> Converted<()> {
        let timestamps = objects(batch, "records", |record| number::<i64>(record, "timestamp"))?;
        if number::<usize>(batch, "recordsCount")?.is_some_and(|count| count != timestamps.len()) {
            self.warn("recordsCount differs from the records; computing the batch's offsets and maxTimestamp again");
            forget_old_extent(batch, attributes, is_produced);
        }
        // Some producers leave it at -1.
        if let Some(stated @ 0..) = number::<i64>(batch, "maxTimestamp")?
            && timestamps.into_iter().flatten().max().is_some_and(|latest| latest != stated)
        {
            self.warn("keeping a maxTimestamp that isn't that of the latest record; delete it to have it computed");
        }
        if let Some(problem) = misplaced_offset(batch)? {
            self.warn(format!("writing a record whose offset {problem}"));
        }
        Ok(())
    }

    fn check_members(&mut self, object: &mut Object, keys: &Keys) -> Converted<()> {
        keys.normalize(object)?;
        // The offset that the broker assigned is in the response, not in the record.
        let mut encoded = object.iter().filter(|(key, _)| *key != "_logOffset");
        encoded.try_for_each(|(key, json)| self.check_precision(json).map_err(|error| error.inside(key)))
    }

    fn record(&mut self, record: &mut Object, attributes: i16) -> Converted<()> {
        if number::<i8>(record, "attributes")?.is_some_and(|unused| unused != 0) {
            return Err(invalid("must be 0 in a record; the flags belong to its batch").inside("attributes"));
        }
        self.check_contents(record)?;
        if attributes & LOG_APPEND_TIME == 0 && record.contains_key("_timestampDelta") {
            return Err(invalid("only applies to a batch with LogAppendTime").inside("_timestampDelta"));
        }
        let is_control = attributes & CONTROL != 0;
        self.record_payload(Source::Key { is_control }, record)?;
        let key = content(record, "key")?.unwrap_or_default();
        self.record_payload(Source::Value { is_control, key: &key }, record)?;
        self.check_control_name(record)?;
        let Some(headers) = record.get_mut("headers") else { return Ok(()) };
        if headers.is_object() {
            return wrong("headers", r#"an array such as [{"key": "k", "value": "v"}], because headers have an order"#);
        }
        each_object(headers, |header| self.record_header(header)).map_err(|error| error.inside("headers"))
    }

    /// Reconciles a key or value that is given as fields, either in its own place or beside it.
    fn record_payload(&mut self, source: Source<'_>, record: &mut Object) -> Converted<()> {
        let (key, form_key) = if matches!(source, Source::Key { .. }) { ("key", "_key") } else { ("value", "_value") };
        let is_control = matches!(source, Source::Key { is_control: true } | Source::Value { is_control: true, .. });
        // Any other object is an application's, whose bytes only its serializer knows.
        if let Some(form @ Json::Object(_)) = record.get_mut(key)
            && (is_control || form.get(SCHEMA).is_some())
        {
            let encoded = self.encode_payload(source, form).map_err(|error| error.inside(key))?;
            record.remove(key);
            record.insert(&format!("{key}Base64"), encoded);
        }
        if record.contains_key(form_key) {
            self.payload(source, key, record)?;
        }
        Ok(())
    }

    fn record_header(&mut self, header: &mut Object) -> Converted<()> {
        HEADER.normalize(header)?;
        if content(header, "key")?.is_none() {
            return wrong("key", "text");
        }
        self.check_contents(header)
    }

    /// Checks that the bytes of the key and the value are stated once.
    fn check_contents(&mut self, object: &Object) -> Converted<()> {
        for form in ["_decoded", "_readable"] {
            match object.get(form) {
                Some(Json::Object(decoded)) => {
                    check_keys(decoded, &["key", "value"]).map_err(|error| error.inside(form))?;
                }
                Some(_) => return wrong(form, "an object"),
                None => {}
            }
        }
        for (text_key, bytes_key) in CONTENTS {
            let has_text = object.contains_key(text_key);
            let has_bytes = object.contains_key(bytes_key);
            if has_text && has_bytes {
                return Err(contradicts(bytes_key).inside(text_key));
            }
            for form in ["_decoded", "_readable"] {
                if object.get(form).and_then(|decoded| decoded.get(text_key)).is_none() {
                    continue;
                }
                if !has_text && !has_bytes {
                    let reason = format!("decoded contents can't be encoded; add {text_key} or {bytes_key}");
                    return Err(invalid(reason).inside(text_key).inside(form));
                }
                // Without the application's schema, there is no telling whether it was edited.
                self.warn(format!("{form} isn't encoded, only the bytes of keys and values"));
            }
        }
        Ok(())
    }

    fn check_control_name(&self, record: &Object) -> Converted<()> {
        let Some(stated) = record.get("_control") else { return Ok(()) };
        let key = content(record, "key")?.unwrap_or_default();
        let code = wire::read(&key, wire::batch::control_key);
        let names = self.catalog.enumerations().by_name("ControlRecordType");
        if names.and_then(|names| names.label(code?.into())) != stated.as_str() {
            return Err(invalid("isn't the type in the record's key, which is what is encoded").inside("_control"));
        }
        Ok(())
    }
}

/// Turns the short forms of a records field into an array of batches: a single batch, or only its records.
/// Returns what that adds to the paths in it.
fn wrap_in_batches(field: &mut Json) -> &'static str {
    let is_batch = |json: &Json| {
        let mut keys = json.as_object().into_iter().flat_map(Object::keys);
        let has_contents = json.get("value").is_some() && json.get("records").is_none();
        !has_contents && keys.any(|key| key == "_partial" || key != "attributes" && BATCH.find(key).is_some())
    };
    if field.is_object() {
        *field = Json::Array(Box::new([std::mem::take(field)]));
        return "[0].";
    }
    if field.as_array().is_none_or(|elements| elements.is_empty() || elements.iter().any(is_batch)) {
        return "";
    }
    let mut batch = Object::default();
    batch.insert("records", std::mem::take(field));
    *field = Json::Array(Box::new([Json::Object(batch)]));
    "[0].records"
}

/// The attributes of a batch: as stated, or put together from the keys that explain them.
fn attributes(batch: &Object) -> Converted<i16> {
    const PARTS: [(&str, i16); 5] = [
        ("_compression", CODEC_BITS),
        ("_timestampType", LOG_APPEND_TIME),
        ("_isTransactional", TRANSACTIONAL),
        ("_isControlBatch", CONTROL),
        ("_deleteHorizonMs", DELETE_HORIZON),
    ];
    let stated = number::<i16>(batch, "attributes")?;
    let mut attributes = stated.unwrap_or(0);
    for (key, mask) in PARTS {
        let Some(json) = batch.get(key) else { continue };
        let is_named = |name: &str| json.as_str().is_some_and(|stated| is_same_name(stated, name));
        let bits = match mask {
            CODEC_BITS => match (0..=4).find(|code| is_named(Codec(*code).name())) {
                Some(code) => code.into(),
                None => return wrong(key, "none, gzip, snappy, lz4 or zstd"),
            },
            LOG_APPEND_TIME if is_named("CreateTime") => 0,
            LOG_APPEND_TIME if is_named("LogAppendTime") => mask,
            LOG_APPEND_TIME => return wrong(key, "CreateTime or LogAppendTime"),
            DELETE_HORIZON if batch.get("baseTimestamp") == Some(json) => mask,
            DELETE_HORIZON => return Err(invalid("must be equal to baseTimestamp").inside(key)),
            _ => match json.as_bool() {
                Some(false) => 0,
                Some(true) => mask,
                None => return wrong(key, "bool"),
            },
        };
        if stated.is_some_and(|stated| stated & mask != bits) {
            return Err(contradicts("attributes").inside(key));
        }
        attributes |= bits;
    }
    Ok(attributes)
}

/// Readers would ignore any timestamp but that of the batch.
fn check_append_time(batch: &Object) -> Converted<()> {
    let mut append_time = number::<i64>(batch, "maxTimestamp")?;
    objects(batch, "records", |record| {
        let Some(timestamp) = number(record, "timestamp")? else { return Ok(()) };
        if *append_time.get_or_insert(timestamp) != timestamp {
            return Err(invalid("with LogAppendTime, all records have the batch's maxTimestamp").inside("timestamp"));
        }
        Ok(())
    })?;
    Ok(())
}

fn each_record(batch: &mut Object, visit: impl FnMut(&mut Object) -> Converted<()>) -> Converted<()> {
    let Some(records) = batch.get_mut("records") else { return wrong("records", "an array") };
    each_object(records, visit).map_err(|error| error.inside("records"))
}

fn each_object(array: &mut Json, mut visit: impl FnMut(&mut Object) -> Converted<()>) -> Converted<()> {
    let Json::Array(elements) = array else { return Ok(()) };
    for (index, element) in elements.iter_mut().enumerate() {
        if let Json::Object(object) = element {
            visit(object).map_err(|error| error.at(index))?;
        }
    }
    Ok(())
}
