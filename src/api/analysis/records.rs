//! The records of a capture.

use std::fmt;
use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_base::units::counted;
use kafkascope_document::Contents;
use kafkascope_models::model;
use kafkascope_pipeline::{Renderer, Rows, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, uuid_text};
use kafkascope_query::acquired::Delivery;
use kafkascope_query::names::code_name;
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_traffic::conversation::Message;

use super::items::{self, Item, Items};
use super::{Error, Question};
use crate::api::stream::Stream;

/// An iterator over records, in the order of their messages. [`Capture::records`](crate::Capture::records) returns it.
///
/// The capture is read ahead on other threads, with bounded memory. Each damaged part of a file is reported once as
/// [`Error::Damaged`], maybe before some records that precede it. Ignore the error to continue. Records in
/// messages that are truncated, encrypted or unreadable can't be returned: [`Records::missing`] says whether there are any.
pub struct Records(Stream<Record>);

/// A record in a message. One that is produced and then fetched twice is seen three times.
///
/// [`RecordSchemas`](crate::RecordSchemas) decodes keys and values. A secret in a record of one of Kafka's internal
/// topics is replaced by a text that says so.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Record {
    /// Number of its message in the capture.
    pub message: u64,
    /// Capture time of that message.
    pub time: Time,
    /// Address of the client.
    pub client: SocketAddr,
    /// Id of the client.
    pub client_id: Option<String>,
    /// Why it was sent.
    pub role: Role,
    /// It is a proxy's copy, as in [`CapturedMessage::forwarded`](crate::CapturedMessage::forwarded).
    pub forwarded: bool,
    /// Name of the topic, or its id if the capture doesn't have the name. `None` if the message is damaged.
    pub topic: Option<String>,
    /// The name was inferred from fetches and commits, because a filter asks for topics.
    pub topic_inferred: bool,
    /// Id of the topic, if its message has it or an earlier one has shown it. It tells a deleted topic from a new one.
    pub topic_id: Option<String>,
    /// Index of the partition. `None` if the message is damaged.
    pub partition: Option<i32>,
    /// Offset in the log. A produced record only has one if the capture shows that the broker assigned it.
    pub offset: Option<i64>,
    /// Its timestamp, in milliseconds since 1970; -1 in message format 0, which has none.
    pub timestamp: i64,
    /// The key, unless it is null.
    pub key: Option<Vec<u8>>,
    /// The value, unless it is null.
    pub value: Option<Vec<u8>>,
    /// Names and values of the headers.
    pub headers: Vec<(String, Option<Vec<u8>>)>,
    /// The error with which the broker answered a produced record, such as `NOT_LEADER_OR_FOLLOWER`.
    pub error: Option<String>,
    /// Whether its transaction was aborted, if the capture shows how that ended.
    pub aborted: Option<bool>,
    /// It is a transaction marker or another control record, which applications never see.
    pub is_control: bool,
    /// Its bytes or the checksum of its batch are invalid, so the key, value or headers may be wrong or missing.
    pub is_damaged: bool,
    /// In a `ShareFetch` response, whether the member acquired it. The application only gets those records.
    pub acquired: Option<bool>,
    /// How often a share group has delivered an acquired record, including this time.
    pub delivery_count: Option<i64>,
}

/// Why a record was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Role {
    /// A producer sent it to a broker.
    Produced,
    /// A broker sent it to a consumer.
    Fetched,
    /// A broker sent it to another broker.
    Replicated,
    /// A controller sent it to another node, as part of a snapshot of the metadata log.
    Snapshot,
}

impl Records {
    pub(super) fn start(question: Question) -> Result<Self, Error> {
        items::start(question).map(Self)
    }

    /// Why records may be missing, such as `2 truncated messages`; empty if none can be. It is `None` until the iterator
    /// has ended, so iterate with `for record in &mut records`.
    pub fn missing(&self) -> Option<Vec<String>> {
        let summary = self.0.summary.as_ref()?;
        let undecoded = summary.faulty + summary.limited;
        let undecoded =
            (undecoded > 0).then(|| counted(undecoded, "message not fully decoded", "messages not fully decoded"));
        Some(summary.missing().into_iter().chain(undecoded).collect())
    }
}

impl Iterator for Records {
    type Item = Result<Record, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.0.next()
    }
}

impl fmt::Debug for Records {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Records").finish_non_exhaustive()
    }
}

impl Item for Record {
    const UNIT: Unit = Unit::Records;
    type Reader<'p> = RecordReader<'p>;

    fn reader(decoding: DecodeOptions<'_>) -> RecordReader<'_> {
        RecordReader(decoding)
    }
}

pub(in crate::api) struct RecordReader<'p>(DecodeOptions<'p>);

impl<'p> Renderer<'p> for RecordReader<'p> {
    type Part = Items<Record>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        part: &mut Self::Part,
        flush: &mut dyn FnMut(&mut Self::Part),
    ) -> FaultSummary {
        let role = match rows.history.map_or_default(|history| history.role) {
            model::Role::Produced => Role::Produced,
            model::Role::Fetched => Role::Fetched,
            model::Role::Replicated => Role::Replicated,
            model::Role::Snapshot => Role::Snapshot,
        };
        records::read(message, (self.0, Decoding::Unwanted), (rows.filter, rows.history), &mut |found| {
            let Found::Record(batch, record, _) = found else { return };
            let record = Record {
                message: message.index,
                time: message.time,
                client: message.client,
                client_id: message.client_id().map(|id| id.text(false).into()),
                role,
                forwarded: message.is_forwarded(),
                topic: batch.topic.as_deref().map(str::to_owned),
                topic_inferred: batch.has_inferred_topic,
                topic_id: batch.topic_id_in(message).map(uuid_text),
                partition: batch.partition,
                offset: record.offset,
                timestamp: record.timestamp,
                key: bytes(&record.key),
                value: bytes(&record.value),
                headers: record.headers.iter().map(|header| (header.key.clone(), bytes(&header.value))).collect(),
                error: batch.history.error.map(|code| code_name(self.0.catalog, "ErrorCode", code)),
                aborted: batch.history.is_aborted,
                is_control: record.control.is_some(),
                is_damaged: record.faults > 0 || batch.faults > 0,
                acquired: record.is_acquired(),
                delivery_count: record.delivery.and_then(Delivery::count),
            };
            let size = record.size();
            part.push(record, size);
            flush(part);
        })
    }
}

impl Record {
    /// The bytes that it owns, which bound how many records wait for the caller.
    fn size(&self) -> usize {
        let length = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let headers: usize = self.headers.iter().map(|it| size_of_val(it) + it.0.len() + length(&it.1)).sum();
        let names: usize = self.client_id.iter().chain(&self.topic).chain(&self.topic_id).map(String::len).sum();
        length(&self.key) + length(&self.value) + headers + names
    }
}

fn bytes(contents: &Contents) -> Option<Vec<u8>> {
    contents.as_text().map(str::as_bytes).or(contents.as_binary()).map(<[u8]>::to_vec)
}
