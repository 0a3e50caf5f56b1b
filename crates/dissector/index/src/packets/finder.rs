//! Finds the messages in a range of a stream.

use std::ops::Range;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::ConnectionId;

use crate::MessageIndex;

/// The requests or the responses of a connection.
pub(super) type MessageStream = (ConnectionId, Side);

/// Remembers what it has looked up last in each stream, because the next packets mostly need the same page of the index.
/// So it may miss messages that are added after it was created.
#[derive(Debug, Default)]
pub(super) struct MessageFinder {
    stretches: HashMap<MessageStream, Stretch>,
    /// The name of each message type that has been looked up, keyed by the type's number.
    names: HashMap<u32, Arc<str>>,
}

/// All messages that have bytes in a range of a stream.
#[derive(Debug, Default)]
struct Stretch {
    offsets: Range<u64>,
    messages: Vec<FoundMessage>,
}

/// A message in its stream.
#[derive(Debug)]
pub(super) struct FoundMessage {
    pub(super) number: u64,
    /// Such as `Produce request`.
    pub(super) name: Arc<str>,
    pub(super) size: u64,
    /// They end early if the next message starts before this one should end, as after a gap of unknown length.
    pub(super) offsets: Range<u64>,
}

impl MessageFinder {
    /// The messages with bytes at these offsets, in order.
    pub(super) fn find(
        &mut self,
        index: &MessageIndex<'_>,
        stream: MessageStream,
        wanted: &Range<u64>,
    ) -> impl Iterator<Item = &FoundMessage> {
        let stretch = self.stretches.entry(stream).or_default();
        if wanted.start < stretch.offsets.start || wanted.end > stretch.offsets.end {
            *stretch = Stretch::read(index, stream, wanted, &mut self.names);
        }
        let earlier = stretch.messages.partition_point(|message| message.offsets.end <= wanted.start);
        let end = wanted.end;
        stretch.messages.iter().skip(earlier).take_while(move |message| message.offsets.start < end)
    }
}

impl Stretch {
    /// Reads all that the pages with the `wanted` offsets have of a stream.
    fn read(
        index: &MessageIndex<'_>,
        stream: MessageStream,
        wanted: &Range<u64>,
        names: &mut HashMap<u32, Arc<str>>,
    ) -> Self {
        let (offsets, first_of_pages) = find_pages(index, stream, wanted);
        let mut messages: Vec<FoundMessage> = Vec::new();
        for first in first_of_pages {
            let Some(page) = index.state().page(first) else { continue };
            let records = (first..).map_while(|number| page.get(number)).map(|(record, _)| record);
            for record in records.filter(|record| (record.entry.connection, record.entry.side) == stream) {
                let (start, size) = (record.stream_offset, record.entry.size);
                if let Some(previous) = messages.last_mut().filter(|previous| previous.offsets.start < start) {
                    previous.offsets.end = previous.offsets.end.min(start);
                }
                let name = names.entry(record.message_type).or_insert_with(|| type_name(index, record.message_type));
                let offsets = start..start.saturating_add(size);
                messages.push(FoundMessage { number: record.entry.index, name: Arc::clone(name), size, offsets });
            }
        }
        Self { offsets, messages }
    }
}

/// Returns the offsets that the pages with the `wanted` ones cover, and the first message of the stream in each page.
fn find_pages(index: &MessageIndex<'_>, stream: MessageStream, wanted: &Range<u64>) -> (Range<u64>, Vec<u64>) {
    let mut covered = wanted.start..u64::MAX;
    let mut first_of_pages = Vec::new();
    let store = index.packets();
    let marks = store.marks(stream).into_iter().flat_map(|marks| marks.seek(|[offset, _]| *offset <= wanted.start));
    for [offset, message] in marks {
        if offset >= wanted.end {
            covered.end = offset;
            break;
        }
        covered.start = covered.start.min(offset);
        first_of_pages.push(message);
    }
    (covered, first_of_pages)
}

fn type_name(index: &MessageIndex<'_>, message_type: u32) -> Arc<str> {
    let Some(found) = index.state().types.get(message_type as usize).copied() else { return Arc::default() };
    let api = found.layout.body.map_or("Kafka", |plan| &*plan.name);
    let api = api.strip_suffix("Request").or(api.strip_suffix("Response")).unwrap_or(api);
    if found.is_token { "SASL token".into() } else { format!("{api} {}", found.layout.side.as_str()).into() }
}
