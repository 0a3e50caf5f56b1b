//! Selects messages, and those that are needed to decode them.

use std::io;

use foldhash::{HashMap, HashSet, HashSetExt};
use kafkascope_index::{Entry, MessageBuffer, MessageIndex, Step};
use kafkascope_protocol::dissect::TopicId;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_traffic::conversation::MessageKind;
use kafkascope_traffic::topic_sources::Pairs;

use super::unreadable;

/// Adds the other halves of exchanges.
pub fn add_exchanges(index: &MessageIndex<'_>, numbers: &mut Vec<u64>) {
    if numbers.len() as u64 == index.len() {
        return;
    }
    let selected: HashSet<u64> = numbers.iter().copied().collect();
    for entry in index.entries(0, Step::Forward) {
        let Some(request) = entry.request else { continue };
        match (selected.contains(&request), selected.contains(&entry.index)) {
            (true, false) => numbers.push(entry.index),
            (false, true) => numbers.push(request),
            _ => {}
        }
    }
    numbers.sort_unstable();
}

/// Returns all messages of the connections that the messages belong to.
pub fn whole_connections(index: &MessageIndex<'_>, numbers: &[u64]) -> Vec<u64> {
    let mut connections = HashSet::new();
    connections.extend(numbers.iter().filter_map(|number| index.entry(*number)).map(|entry| entry.connection));
    let entries = index.entries(0, Step::Forward).filter(|entry| connections.contains(&entry.connection));
    entries.map(|entry| entry.index).collect()
}

/// Adds messages without which others can't be decoded: the request of a response, the SASL handshake of a token, the
/// `JoinGroup` of a `SyncGroup`, the metadata that names a topic id.
pub fn add_required(index: &MessageIndex<'_>, numbers: &mut Vec<u64>) -> io::Result<()> {
    if numbers.len() as u64 == index.len() {
        return Ok(());
    }
    let selected: HashSet<u64> = numbers.iter().copied().collect();
    let last = numbers.iter().copied().max().unwrap_or(0);
    let entries = || index.entries(0, Step::Forward).take_while(|entry| entry.index <= last);
    let mut buffer = MessageBuffer::sequential();
    let mut reader = TopicIdReader::default();
    // Each connection's last handshake with the bare tokens after it, and its last JoinGroup, unless they were added.
    let mut earlier: HashMap<_, Vec<u64>> = HashMap::default();
    // Topic ids, and the first selected message with each.
    let mut unnamed = HashMap::default();
    for entry in entries() {
        if selected.contains(&entry.index) {
            numbers.extend(entry.request);
            let message = index.message(entry.index, &mut buffer).map_err(|error| unreadable(entry.index, &error))?;
            if entry.key != Some(ApiKey::METADATA) {
                for id in reader.read(&message.layout, message.frame) {
                    unnamed.entry(*id).or_insert(entry.index);
                }
            }
            let context = message.layout.context;
            let api = if entry.key == Some(ApiKey::SYNC_GROUP) && !context.protocol_type.is_empty() {
                Some(ApiKey::JOIN_GROUP)
            } else {
                (message.kind == MessageKind::SaslToken || !context.mechanism.is_empty())
                    .then_some(ApiKey::SASL_HANDSHAKE)
            };
            if let Some(required) = api.and_then(|api| earlier.get_mut(&(entry.connection, api))) {
                numbers.append(required);
            }
        }
        let key = (entry.connection, entry.key.unwrap_or(ApiKey::SASL_HANDSHAKE));
        if entry.side == Side::Request && matches!(entry.key, Some(ApiKey::SASL_HANDSHAKE | ApiKey::JOIN_GROUP)) {
            earlier.insert(key, vec![entry.index]);
        } else if let Some(exchange) = earlier.get_mut(&key) {
            exchange.push(entry.index);
        }
    }
    // Only a request shows the client and the API of a response whose own request came before the capture.
    let is_alone =
        |entry: &Entry| entry.side == Side::Response && entry.request.is_none() && selected.contains(&entry.index);
    let mut alone: HashSet<_> = entries().filter(is_alone).map(|entry| entry.connection).collect();
    for entry in index.entries(0, Step::Forward) {
        if alone.is_empty() {
            break;
        }
        if entry.side == Side::Request && alone.remove(&entry.connection) {
            numbers.extend(index.counterpart(entry.index).into_iter().chain([entry.index]));
        }
    }
    // The smallest responses disclose the fewest other topics.
    let metadata = entries().filter(|entry| entry.key == Some(ApiKey::METADATA));
    let mut metadata: Vec<_> = metadata.filter_map(|entry| Some((entry.size, entry.request?, entry.index))).collect();
    metadata.sort_unstable();
    for (_, request, response) in metadata {
        if unnamed.is_empty() {
            break;
        }
        let message = index.message(response, &mut buffer).map_err(|error| unreadable(response, &error))?;
        for id in reader.read(&message.layout, message.frame) {
            if unnamed.get(id).is_some_and(|first| *first > response) {
                unnamed.remove(id);
                numbers.extend([request, response]);
            }
        }
    }
    numbers.sort_unstable();
    numbers.dedup();
    Ok(())
}

/// The known names of those `wanted` topic ids that are in messages. Of topics with the same name, the earliest comes first.
pub(super) fn named_topics(
    index: &MessageIndex<'_>,
    wanted: Vec<TopicId>,
    numbers: impl Iterator<Item = u64>,
) -> io::Result<Pairs> {
    let names = index.topics();
    let mut unseen: HashSet<TopicId> = wanted.into_iter().collect();
    let (mut buffer, mut found) = (MessageBuffer::sequential(), Vec::new());
    let mut reader = TopicIdReader::default();
    for number in numbers {
        if unseen.is_empty() {
            break;
        }
        let message = index.message(number, &mut buffer).map_err(|error| unreadable(number, &error))?;
        let ids = reader.read(&message.layout, message.frame).iter().copied().filter(|id| unseen.remove(id));
        found.extend(ids.filter_map(|id| Some((id, names.known(id)?))));
    }
    found.sort_by_key(|(_, topic)| topic.generation);
    Ok(found.into_iter().map(|(id, topic)| (id, topic.name)).collect())
}
