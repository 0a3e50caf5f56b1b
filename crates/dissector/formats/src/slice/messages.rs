//! Slices of messages. Their packets are generated, so they have nothing of other messages, and need no key log.

use std::collections::BTreeSet;
use std::io;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_base::units::counted;
use kafkascope_index::packets::PacketCursor;
use kafkascope_index::{MessageBuffer, Step};
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::capture::{LocalClient, is_wrong_stamp};
use kafkascope_traffic::conversation::{Event, Message, Unanswered};
use kafkascope_traffic::pcapng::PacketBuilder;
use kafkascope_traffic::stream::ConnectionId;
use kafkascope_traffic::topic_sources::Pairs;

use super::select::named_topics;
use super::{Attempt, Inventory, Level, Omissions, Slicer, Target, Written, unreadable};

/// What a slice of messages has.
#[derive(Debug)]
pub struct SavedMessages {
    pub messages: u64,
    pub omissions: Omissions,
    level: Level,
}

/// What all attempts at a slice have in common.
struct Context {
    messages: u64,
    topics: Pairs,
    clients: Vec<LocalClient>,
    /// The block with the end of the capture, or nothing.
    end: Vec<u8>,
}

impl SavedMessages {
    /// Says what was saved. The messages beyond the `selected` ones were added, and `place` follows their number.
    pub fn describe(&self, selected: u64, place: &str) -> String {
        let all = counted(self.messages, "message", "messages");
        let added = match self.messages.saturating_sub(selected) {
            0 => String::new(),
            count => format!(", including {} added as context", counted(count, "that was", "that were")),
        };
        format!("saved {all}{place} in generated packets{added}; {}", self.omissions.describe(self.level))
    }
}

impl<'p> Slicer<'_, 'p> {
    /// Writes the messages with these numbers, which ascend.
    ///
    /// # Errors
    /// If it was cancelled, a message can't be read, or the result still contains what should be withheld.
    pub fn write_messages(
        &self,
        numbers: &(impl Iterator<Item = u64> + Clone),
        target: Target<'_>,
    ) -> io::Result<SavedMessages> {
        // A slice has the known names of its topic ids, unless names are withheld.
        let named = if self.level < Level::All { self.index.topics().changed_since(0) } else { Vec::new() };
        let topics = named_topics(self.index, named, numbers.clone())?;
        let clients = self.local_clients(numbers.clone())?;
        let end = self.end_block(numbers.clone(), &self.index.status().open_requests);
        let messages = numbers.clone().count() as u64;
        let context = Context { messages, topics, clients, end };
        let omissions =
            self.write_verified(target, &mut |attempt| self.generate(&mut numbers.clone(), &context, attempt))?;
        Ok(SavedMessages { messages, omissions, level: self.level })
    }

    fn generate(
        &self,
        numbers: &mut dyn Iterator<Item = u64>,
        Context { messages: count, topics, clients, end }: &Context,
        attempt: &mut Attempt<'_, '_, 'p>,
    ) -> io::Result<Written> {
        let index = self.index;
        let comments: Vec<String> = self.mark().into_iter().chain(attempt.topic_comments(topics)).collect();
        let mut builder = PacketBuilder::with_comments(&mut attempt.draft.blocks, &comments);
        let header_length = attempt.draft.blocks.len() as u64;
        let client_blocks = attempt.client_blocks(clients);
        attempt.draft.blocks.extend(client_blocks);
        for transport in index.transports(&mut 0).0 {
            if let Some((connection, generator)) = transport.connection.zip(transport.generator) {
                builder.mark_as(connection, generator);
            }
        }
        let mut ends = ConnectionEnds::new(self);
        let mut cursor = PacketCursor::new(index);
        let mut inventory = Inventory::default();
        let mut buffer = MessageBuffer::sequential();
        for (done, number) in (1..).zip(numbers) {
            ends.write_before(number, &mut builder, &mut attempt.draft.blocks);
            let message = self.message(number, &mut buffer)?;
            let mut comments = index.packet_comments(number).map_err(|error| unreadable(number, &error))?;
            let after_gap = if message.missing > 0 { index.bytes_after_gap(number) } else { Ok(Vec::new()) };
            let mut after_gap = after_gap.map_err(|error| unreadable(number, &error))?;
            let frame = attempt.redact(&message, &mut after_gap);
            comments.retain(|comment| attempt.may_keep(comment));
            if !comments.is_empty() {
                // Generated packets have no direction, by which readers would know to ignore these comments.
                let packet = message.packets.first().and_then(|number| cursor.entry(*number));
                let direction = packet.and_then(|packet| packet.direction());
                comments.retain(|comment| !is_wrong_stamp(comment, direction));
            }
            ends.add(&message, index.unanswered(number));
            if self.level > Level::None
                && let Some((entry, first)) = cursor.start_of(number)
            {
                inventory.add(&entry, first.time);
            }
            builder.message(&mut attempt.draft.blocks, &message, &frame, &after_gap, &comments);
            attempt.draft.write_some()?;
            self.report(done, *count)?;
        }
        // Otherwise, the connections that go on would seem to have fallen silent.
        let has_all_last_messages = !ends.unfinished.keys().any(|connection| builder.has(*connection));
        ends.write_rest(&mut builder, &mut attempt.draft.blocks);
        if has_all_last_messages {
            attempt.draft.blocks.extend(end);
        }
        attempt.draft.write_all()?;
        Ok(Written { header_length, inventory })
    }
}

/// The ends of connections that aren't written yet.
struct ConnectionEnds {
    /// Each with the number of the message after it.
    events: std::iter::Peekable<std::vec::IntoIter<(u64, Event)>>,
    /// Connections whose last message wasn't written, with its number. They aren't closed, or they would seem to have
    /// been idle.
    unfinished: HashMap<ConnectionId, u64>,
    /// Connections whose last responses the capture lacks.
    lacking_responses: BTreeSet<ConnectionId>,
    /// The time of the latest message.
    now: Time,
}

impl ConnectionEnds {
    fn new(Slicer { index, .. }: &Slicer<'_, '_>) -> Self {
        let events = index.events(0, u64::MAX).0.into_iter().peekable();
        let mut unfinished = HashMap::default();
        for entry in index.entries(0, Step::Forward) {
            unfinished.insert(entry.connection, entry.index);
        }
        Self { events, unfinished, lacking_responses: BTreeSet::new(), now: Time::default() }
    }

    /// Notes a message that is written, and why it has no response.
    fn add(&mut self, message: &Message<'_, '_>, unanswered: Option<Unanswered>) {
        self.now = self.now.max(message.time);
        if self.unfinished.get(&message.connection) == Some(&message.index) {
            self.unfinished.remove(&message.connection);
        }
        if unanswered == Some(Unanswered::NotCaptured) {
            self.lacking_responses.insert(message.connection);
        } else if message.side() == Side::Response && message.follows_gap() {
            self.lacking_responses.remove(&message.connection);
        }
    }

    fn write_before(&mut self, number: u64, builder: &mut PacketBuilder, out: &mut Vec<u8>) {
        while let Some((_, event)) = self.events.next_if(|(before, _)| *before <= number) {
            if let Event::Connection(event) = event
                && let Some(connection) = event.connection.filter(|id| !self.unfinished.contains_key(id))
            {
                if self.lacking_responses.remove(&connection) {
                    builder.missing_responses(out, connection, event.time);
                }
                builder.close(out, &event);
            }
        }
    }

    fn write_rest(mut self, builder: &mut PacketBuilder, out: &mut Vec<u8>) {
        self.write_before(u64::MAX, builder, out);
        for connection in self.lacking_responses {
            builder.missing_responses(out, connection, self.now);
        }
    }
}
