//! Batches and records once they have been read. Filters search them, so this module knows no filters.

pub(crate) mod history;
pub mod text;

use std::sync::Arc;

use kafkascope_protocol::dissect::{BatchInfo, Codec, DecodedValue, TopicId};
use kafkascope_protocol::wire::batch::RECORD_BATCH_OVERHEAD;
use kafkascope_traffic::conversation::Message;

use self::history::BatchHistory;
use crate::acquired::Delivery;
use crate::cell::{Contents, Header};

/// A record batch or, in the legacy formats, a message with its own header.
#[derive(Debug, Default)]
pub struct Batch {
    pub topic: Option<Arc<str>>,
    /// Set if the message has it.
    pub topic_id: Option<TopicId>,
    /// The name for that id is inferred.
    pub has_inferred_topic: bool,
    pub partition: Option<i32>,
    pub info: Option<BatchInfo>,
    /// Number of records found.
    pub records: u64,
    pub size: u64,
    /// The size of its data after decompression. `None` unless it is compressed, and all of it could be decompressed.
    pub(crate) inflated_size: Option<u32>,
    pub producer_id: Option<i64>,
    pub producer_epoch: Option<i64>,
    pub base_sequence: Option<i64>,
    pub faults: u64,
    /// Position in the frame.
    pub start: u32,
    /// The offset in the log. That of a produced batch is the one that the broker assigned.
    pub base_offset: Option<i64>,
    pub history: BatchHistory,
}

impl Batch {
    /// The id of its topic, if its message has it or the messages up to that one have shown it.
    pub fn topic_id_in(&self, message: &Message<'_, '_>) -> Option<TopicId> {
        self.topic_id.or_else(|| message.topic_id(self.topic.as_deref()?))
    }

    /// The bytes of its records without compression, if they are known.
    pub fn uncompressed_size(&self) -> Option<u64> {
        let info = self.info?;
        if info.codec() != Codec::NONE {
            return self.inflated_size.map(u64::from);
        }
        // A legacy message is a record as a whole: a compressed message contains it with its header.
        let header = if info.magic < 2 { 0 } else { RECORD_BATCH_OVERHEAD };
        self.size.checked_sub(header as u64)
    }

    /// Position of the record that was found last, from 0.
    pub fn position(&self) -> u32 {
        u32::try_from(self.records.saturating_sub(1)).unwrap_or(u32::MAX)
    }
}

#[derive(Debug, Default)]
pub struct Record {
    /// Like [`Batch::base_offset`].
    pub offset: Option<i64>,
    /// The type of a marker or other control record.
    pub control: Option<i16>,
    pub timestamp: i64,
    pub key: Contents,
    pub value: Contents,
    pub headers: Vec<Header>,
    /// The values of the headers that have a format, by position.
    pub headers_decoded: Vec<(usize, Decoded)>,
    pub faults: u64,
    pub key_decoded: Decoded,
    pub value_decoded: Decoded,
    /// The key or value has one of Kafka's own schemas.
    pub is_internal: bool,
    /// Only in a `ShareFetch` response, unless that is cut before its acquired ranges.
    pub delivery: Option<Delivery>,
}

impl Record {
    /// Whether the member of a share group has acquired it.
    #[inline]
    pub fn is_acquired(&self) -> Option<bool> {
        self.delivery.map(|delivery| delivery != Delivery::NotAcquired)
    }

    /// Whether it is an application's record without faults, whose key and value have no format or schema.
    #[inline]
    pub fn is_plain(&self) -> bool {
        let is_empty =
            |it: &Decoded| matches!(it, Decoded { value: None, readable: None, schema: None, note: None, .. });
        self.control.is_none() && self.faults == 0 && is_empty(&self.key_decoded) && is_empty(&self.value_decoded)
    }
}

/// A key or value in the user's format or schema, or in that of an internal topic.
#[derive(Debug, Default)]
pub struct Decoded {
    /// As far as it could be decoded.
    pub value: Option<DecodedValue>,
    /// The readable form, if it differs. Like the value, it may be partial.
    pub readable: Option<String>,
    /// Only the start of the bytes was decoded.
    pub is_partial: bool,
    /// The id of the schema, or its type if the record has none. An id that is a guess ends with `?`.
    pub schema: Option<String>,
    /// Why there is no complete value, or how it differs from the bytes.
    pub note: Option<String>,
}

impl Decoded {
    /// The value, unless it is partial.
    pub fn whole(&self) -> Option<&DecodedValue> {
        if self.is_partial { None } else { self.value.as_ref() }
    }
}
