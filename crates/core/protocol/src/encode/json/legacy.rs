//! Messages of the formats 0 and 1 from JSON, where they look like batches with fewer fields.

use super::members::{Converted, content, number, objects, wrong};
use crate::dissect::Codec;
use crate::encode::LegacyMessage;
use crate::encode::batch::{CODEC_BITS, LOG_APPEND_TIME};
use crate::encode::compress::compress;
use crate::encode::error::{EncodeError, invalid};
use crate::encode::value::Object;

/// Encodes a message for each record or, if the attributes name a codec, one that contains them all.
pub(super) fn messages(batch: &Object, magic: u8, attributes: i16) -> Converted<Vec<u8>> {
    if i8::try_from(attributes).is_err() {
        return wrong("attributes", "int8");
    }
    let [_, flags] = (attributes & !CODEC_BITS).to_be_bytes();
    let base_offset = number::<i64>(batch, "baseOffset")?;
    let mut next_offset = base_offset.unwrap_or(0);
    let mut last_stated_offset = base_offset;
    let mut messages = objects(batch, "records", |record| {
        let stated_offset = number(record, "offset")?;
        last_stated_offset = stated_offset.or(last_stated_offset);
        let offset = stated_offset.unwrap_or(next_offset);
        next_offset = offset.wrapping_add(1);
        Ok(LegacyMessage { offset, attributes: flags, ..message(record, magic)? })
    })?;
    let (Some(first), Some(last)) = (messages.first(), messages.last()) else { return Ok(Vec::new()) };
    let first_offset = first.offset;
    let last_offset = last.offset;
    // Usually, `baseOffset` only repeats the last record's offset. But some producers always write 0.
    let own_offset = base_offset.filter(|offset| Some(*offset) != last_stated_offset);

    let codec = Codec::from_attributes(attributes);
    if codec == Codec::NONE {
        if own_offset.is_some_and(|offset| offset != first_offset) {
            return Err(contradiction());
        }
        return Ok(encode_all(&messages));
    }
    // Written by hand, it is the first record's offset, as in a batch.
    let offset = own_offset.filter(|offset| *offset == 0 || *offset != first_offset).unwrap_or(last_offset);
    // In format 1, readers shift the inner offsets so that the last one is that of the wrapper (KIP-31).
    if magic == 1 && offset != 0 && offset != last_offset {
        return Err(contradiction());
    }
    if magic == 1 && offset == last_offset && first_offset > 0 {
        for message in &mut messages {
            message.offset = message.offset.wrapping_sub(first_offset);
        }
    }
    let timestamp = messages.iter().filter_map(|message| message.timestamp).max();
    // A broker only writes its time into the wrapper. What the producer has put inside isn't in the JSON.
    if magic == 1 && attributes & LOG_APPEND_TIME != 0 {
        for message in &mut messages {
            message.attributes = 0;
            message.timestamp = Some(-1);
        }
    }
    let wrapper = LegacyMessage {
        offset,
        attributes: flags | codec.0,
        timestamp,
        key: None,
        value: Some(compress(codec, magic, encode_all(&messages))?),
    };
    Ok(wrapper.encode())
}

fn message(record: &Object, magic: u8) -> Converted<LegacyMessage> {
    let timestamp = number(record, "timestamp")?.unwrap_or(-1);
    if magic == 0 && timestamp != -1 {
        return Err(invalid("a message with magic 0 has no timestamp").inside("timestamp"));
    }
    if !objects(record, "headers", |_| Ok(()))?.is_empty() {
        return Err(invalid("headers need a batch with magic 2").inside("headers"));
    }
    Ok(LegacyMessage {
        timestamp: (magic == 1).then_some(timestamp),
        key: content(record, "key")?,
        value: content(record, "value")?,
        ..LegacyMessage::default()
    })
}

fn encode_all(messages: &[LegacyMessage]) -> Vec<u8> {
    messages.iter().flat_map(LegacyMessage::encode).collect()
}

fn contradiction() -> EncodeError {
    invalid("contradicts the offsets of the records; delete the side that you didn't edit").inside("baseOffset")
}
