//! Captures of selected messages that can be shared: without secrets or, if wanted, contents and names.
//!
//! 1. The secrets of all messages that usually have them are collected.
//! 2. Each message is [redacted](Redactor) and written as synthetic packets to a temporary file. If that finds further
//!    secrets, it is done again.
//! 3. The file is read again. Redacting it once more must not change anything, and none of the secrets may be in it.
//!    Messages that do change are left out. Only when nothing is left to withhold is the file copied to the output.
//!
//! No block or option of the original file is copied, because any of them can have a password: ptcpdump, for example, puts
//! command lines into comments. Only [`Level::None`] keeps the comments of packets.
//!
//! Packets are generated, because the original ones can contain parts of other messages, retransmitted secrets or TLS records.

mod compress;
mod echoes;
mod names;
mod omissions;
mod redact;
mod secrets;
mod select;
mod verify;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufWriter, Seek, Write};
use std::net::SocketAddr;
use std::sync::Arc;

pub use echoes::Echoes;
use foldhash::{HashMap, HashSet, HashSetExt};
use kafkascope_base::text::sanitize;
use kafkascope_base::time::Time;
use kafkascope_index::{Entry, IndexError, MessageBuffer, MessageIndex, Step};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::{Event, Message};
use kafkascope_traffic::pcapng::{PLACEHOLDER_COMMENT, PacketBuilder};
use kafkascope_traffic::stream::ConnectionId;
use kafkascope_traffic::topic_sources;
pub use omissions::Omissions;
pub use redact::{Level, Redactor, Withheld};
pub use select::{add_exchanges, add_required, whole_connections};
use verify::verify;

/// Number of times that messages are removed because the result shows more of them than the original did.
const ATTEMPTS: usize = 4;
const FILE_BUFFER: usize = 256 << 10;

/// Writes messages of an index as a capture, in which some data is withheld. Returns a temporary file, at its start.
///
/// `go_on` is called after each message and returns false to cancel.
///
/// # Errors
/// If it was cancelled, a message can't be read, or the result still contains what should be withheld.
pub fn write<'p>(
    index: &MessageIndex<'p>,
    numbers: &(impl Iterator<Item = u64> + Clone),
    decoding: DecodeOptions<'p>,
    level: Level,
    go_on: &mut dyn FnMut(u64) -> bool,
) -> Result<(File, Omissions), String> {
    let cancelled = || Err("cancelled".to_owned());
    let mut redactor = Redactor::new(decoding, level);
    let mut buffer = MessageBuffer::sequential();
    // A password of one message can be the client id of any other.
    let has_secrets = |entry: &Entry| match (entry.key, entry.side) {
        // Fetched records may be those of the metadata log.
        (None, _) | (Some(ApiKey::FETCH | ApiKey::FETCH_SNAPSHOT), Side::Response) => true,
        (Some(key), side) => index.catalog().has_secrets(key, side),
    };
    let mut last_messages = HashMap::default();
    for entry in index.entries(0, Step::Forward) {
        last_messages.insert(entry.connection, entry.index);
        if level > Level::None && has_secrets(&entry) {
            redactor.learn(&index.message(entry.index, &mut buffer).map_err(|error| unreadable(entry.index, &error))?);
            if !go_on(0) {
                return cancelled();
            }
        }
    }
    let failed = |error: io::Error| format!("cannot use a temporary file: {error}");
    // A slice has the known names of its topic ids, unless names are withheld.
    let topics = if level < Level::All { select::named_topics(index, numbers.clone())? } else { Vec::new() };
    let (mut removed, mut attempts) = (HashSet::new(), 0);
    while attempts < ATTEMPTS {
        redactor.withheld = Withheld::default();
        let (file, secrets) = (tempfile::tempfile().map_err(failed)?, redactor.secrets.len());
        let is_harmless = |(_, name): &&(_, Arc<str>)| redactor.secrets.find(name.as_bytes(), 0).is_none();
        let comments = topic_sources::comments(&topics.iter().filter(is_harmless).cloned().collect::<Vec<_>>());
        let mut packets = Packets {
            comments: &comments,
            file: BufWriter::with_capacity(FILE_BUFFER, file),
            ports: BTreeSet::new(),
            removed: &removed,
            unfinished: last_messages.clone(),
        };
        if !packets.write(index, numbers.clone(), &mut redactor, go_on)? {
            return cancelled();
        }
        if redactor.secrets.is_full() {
            return Err("nothing written: the capture has too many secrets to search for".to_owned());
        }
        if redactor.secrets.len() > secrets {
            redactor.names = Arc::default();
            continue;
        }
        attempts += 1;
        let ports = packets.ports;
        let mut file = packets.file.into_inner().map_err(|error| failed(error.into_error()))?;
        let mut withheld = redactor.withheld.clone();
        let written = numbers.clone().count() as u64;
        let (found, unsafe_messages) = if level > Level::None {
            verify(&mut file, &redactor, (decoding.catalog, index.jobs()), ports, &comments)?
        } else {
            (written, Vec::new())
        };
        withheld.unrecognized = written.saturating_sub(found);
        if unsafe_messages.is_empty() {
            file.rewind().map_err(failed)?;
            let left_out = if level > Level::None { index.extras().names() } else { Vec::new() };
            return Ok((file, Omissions { withheld, left_out }));
        }
        removed.extend(unsafe_messages);
    }
    Err("nothing written: some messages can't be redacted completely".to_owned())
}

/// Identifies a packet of a message in the original and the result.
type PacketKey = (Time, SocketAddr, SocketAddr, Side);

/// Messages are matched by any of their packets, because a damaged one may start or end elsewhere in the result.
fn packet_keys<'m>(message: &'m Message<'_, '_>) -> impl Iterator<Item = PacketKey> + 'm {
    let times = message.chunks.iter().map(|chunk| chunk.time).chain([message.time]);
    let (client, broker, side) = (message.client, message.broker, message.side());
    times.map(move |time| (time, client, broker, side))
}

/// Writes redacted messages to a temporary file.
struct Packets<'r> {
    file: BufWriter<File>,
    /// On the file as a whole.
    comments: &'r [String],
    /// The ports of all brokers.
    ports: BTreeSet<u16>,
    /// The packets of messages of which only the length is written.
    removed: &'r HashSet<PacketKey>,
    /// Connections whose last message wasn't written, with its number. They aren't closed, or they would seem to have
    /// been idle.
    unfinished: HashMap<ConnectionId, u64>,
}

impl Packets<'_> {
    /// Returns false if `go_on` did.
    fn write<'p>(
        &mut self,
        index: &MessageIndex<'p>,
        numbers: impl Iterator<Item = u64>,
        redactor: &mut Redactor<'p>,
        go_on: &mut dyn FnMut(u64) -> bool,
    ) -> Result<bool, String> {
        let failed = |error: io::Error| format!("cannot use a temporary file: {error}");
        let mut buffer = MessageBuffer::sequential();
        let mut packets = Vec::new();
        let mut builder = PacketBuilder::with_comments(&mut packets, self.comments);
        if index.transports(&mut 0).0.iter().any(|transport| transport.is_generated) {
            builder.mark();
        }
        let unfinished = &mut self.unfinished;
        let mut events = index.events(0, u64::MAX).0.into_iter().peekable();
        let mut close_before = |number, unfinished: &HashMap<_, _>, builder: &mut PacketBuilder, out: &mut Vec<u8>| {
            while let Some((_, event)) = events.next_if(|(before, _)| *before <= number) {
                if let Event::Connection(event) = event
                    && event.connection.is_some_and(|connection| !unfinished.contains_key(&connection))
                {
                    builder.close(out, &event);
                }
            }
        };
        for (count, number) in (1..).zip(numbers) {
            close_before(number, unfinished, &mut builder, &mut packets);
            let message = index.message(number, &mut buffer).map_err(|error| unreadable(number, &error))?;
            let mut comments = index.packet_comments(number).map_err(|error| unreadable(number, &error))?;
            let after_gap = if message.missing > 0 { index.bytes_after_gap(number) } else { Ok(Vec::new()) };
            let mut after_gap = after_gap.map_err(|error| unreadable(number, &error))?;
            let mut frame = redactor.redact(&message, &mut after_gap);
            if std::mem::take(&mut redactor.has_seen_secret) {
                redactor.learn(&message);
            }
            if packet_keys(&message).any(|key| self.removed.contains(&key)) {
                frame.clear();
                after_gap.clear();
                redactor.withheld.add_truncated(number);
            }
            comments.retain(|comment| may_keep(comment, redactor));
            if unfinished.get(&message.connection) == Some(&number) {
                unfinished.remove(&message.connection);
            }
            self.ports.insert(message.broker.port());
            builder.message(&mut packets, &message, &frame, &after_gap, &comments);
            self.file.write_all(&packets).map_err(failed)?;
            packets.clear();
            if !go_on(count) {
                return Ok(false);
            }
        }
        close_before(u64::MAX, unfinished, &mut builder, &mut packets);
        self.file.write_all(&packets).map_err(failed)?;
        Ok(true)
    }
}

/// Whether the comment of a packet is written. Even our own text isn't if a password happens to be a part of it.
fn may_keep(comment: &str, redactor: &Redactor<'_>) -> bool {
    let is_allowed = redactor.level == Level::None || comment == PLACEHOLDER_COMMENT;
    is_allowed && redactor.secrets.find(comment.as_bytes(), 0).is_none()
}

fn unreadable(number: u64, error: &IndexError) -> String {
    format!("#{number}: {}", sanitize(&error.to_string()))
}
