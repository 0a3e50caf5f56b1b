//! Captures of selected messages that can be shared: without secrets or, if wanted, contents and names.
//!
//! 1. The secrets of all messages are collected.
//! 2. Each message is [redacted](redact) and written as synthetic packets to a temporary file.
//! 3. The file is read again. Redacting it once more must not change anything, and none of the secrets may be in it.
//!    Messages that do change are left out. Only when nothing is left to withhold is the file copied to the output.

mod compress;
mod names;
mod redact;
mod secrets;
mod select;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::net::SocketAddr;

use foldhash::{HashMap, HashSet, HashSetExt};
use kafkascope_analysis::index::{Entry, IndexError, MessageBuffer, MessageIndex, Step};
use kafkascope_base::text::sanitize;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Endpoint, Event, Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::pcapng::PacketBuilder;
pub(crate) use redact::{Level, Redactor, Withheld};
use secrets::Secrets;
pub(crate) use select::{add_exchanges, add_required, whole_connections};

/// Number of times that messages are removed because the result shows more of them than the original did.
const ATTEMPTS: usize = 4;

/// Writes messages of an index as a capture, in which some data is withheld. Returns a temporary file, at its start.
///
/// `go_on` is called after each message and returns false to cancel.
///
/// # Errors
/// If it was cancelled, a message can't be read, or the result still contains what should be withheld.
pub(crate) fn write<'p>(
    index: &MessageIndex<'p>,
    numbers: &(impl Iterator<Item = u64> + Clone),
    decoding: DecodeOptions<'p>,
    level: Level,
    go_on: &mut dyn FnMut(u64) -> bool,
) -> Result<(File, Withheld), String> {
    let cancelled = || Err("cancelled".to_owned());
    let mut redactor = Redactor::new(decoding, level);
    let mut buffer = MessageBuffer::default();
    if level > Level::None {
        // A password of one message can be the client id of any other.
        let has_secrets = |entry: &Entry| match (entry.key, entry.side) {
            // Fetched records may be those of the metadata log.
            (None, _) | (Some(ApiKey::FETCH | ApiKey::FETCH_SNAPSHOT), Side::Response) => true,
            (Some(key), side) => index.catalog().has_secrets(key, side),
        };
        let with_secrets = index.entries(0, Step::Forward).filter(has_secrets).map(|entry| entry.index);
        for number in with_secrets.chain(numbers.clone()) {
            redactor.learn(&index.message(number, &mut buffer).map_err(|error| unreadable(number, &error))?);
            if !go_on(0) {
                return cancelled();
            }
        }
        if redactor.secrets.is_full() {
            return Err("nothing written: the capture has too many secrets to search for".to_owned());
        }
    }
    let failed = |error: io::Error| format!("cannot use a temporary file: {error}");
    let mut removed = HashSet::new();
    for _ in 0..ATTEMPTS {
        redactor.withheld = Withheld::default();
        let file = tempfile::tempfile().map_err(failed)?;
        let mut packets = Packets { file: BufWriter::new(file), ports: BTreeSet::new(), removed: &removed };
        if !packets.write(index, numbers.clone(), &mut redactor, go_on)? {
            return cancelled();
        }
        let ports = packets.ports;
        let mut file = packets.file.into_inner().map_err(|error| failed(error.into_error()))?;
        let mut withheld = redactor.withheld.clone();
        let written = numbers.clone().count() as u64;
        let (found, unsafe_messages) = if level > Level::None {
            verify(&mut file, &mut redactor, decoding, ports)?
        } else {
            (written, Vec::new())
        };
        withheld.unrecognized = written.saturating_sub(found);
        if unsafe_messages.is_empty() {
            file.rewind().map_err(failed)?;
            return Ok((file, withheld));
        }
        removed.extend(unsafe_messages);
    }
    Err("nothing written: some messages can't be redacted completely".to_owned())
}

/// Identifies a message in the original and the result.
type MessageKey = (Time, SocketAddr, SocketAddr, Side);

fn key(message: &Message<'_, '_>) -> MessageKey {
    (message.time, message.client, message.broker, message.side())
}

/// Writes redacted messages to a temporary file.
struct Packets<'r> {
    file: BufWriter<File>,
    /// The ports of all brokers.
    ports: BTreeSet<u16>,
    /// Messages of which only the length is written.
    removed: &'r HashSet<MessageKey>,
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
        let mut buffer = MessageBuffer::default();
        let mut packets = Vec::new();
        let mut builder = PacketBuilder::new(&mut packets);
        if index.transports(&mut 0).0.iter().any(|transport| transport.is_generated) {
            builder.mark();
        }
        // A connection is only closed if its last message is saved. Otherwise, it would seem to have been idle.
        let mut unfinished: HashMap<_, _> =
            index.entries(0, Step::Forward).map(|entry| (entry.connection, entry.index)).collect();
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
            close_before(number, &unfinished, &mut builder, &mut packets);
            let message = index.message(number, &mut buffer).map_err(|error| unreadable(number, &error))?;
            let mut comments = index.packet_comments(number).map_err(|error| unreadable(number, &error))?;
            let after_gap = if message.missing > 0 { index.bytes_after_gap(number) } else { Ok(Vec::new()) };
            let mut after_gap = after_gap.map_err(|error| unreadable(number, &error))?;
            let mut frame = redactor.redact(&message, &mut after_gap);
            if self.removed.contains(&key(&message)) {
                frame.clear();
                after_gap.clear();
                redactor.withheld.add_truncated(number);
            }
            // Comments can say anything.
            let level = redactor.level;
            comments.retain(|text| level <= Level::Secrets && redactor.secrets.find(text.as_bytes(), 0).is_none());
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
        close_before(u64::MAX, &unfinished, &mut builder, &mut packets);
        self.file.write_all(&packets).map_err(failed)?;
        Ok(true)
    }
}

/// Reads a written capture again. Returns the number of messages, and those that still have something to withhold: a
/// damaged message can change how the ones after it are read.
fn verify<'p>(
    file: &mut File,
    redactor: &mut Redactor<'p>,
    decoding: DecodeOptions<'p>,
    ports: BTreeSet<u16>,
) -> Result<(u64, Vec<MessageKey>), String> {
    let failed = |error: &dyn std::fmt::Display| format!("cannot read the result again: {error}");
    // A password can be a word of the constant file header.
    let mut header = Vec::new();
    PacketBuilder::new(&mut header);
    file.seek(SeekFrom::Start(header.len() as u64)).map_err(|error| failed(&error))?;
    if contains_secret(file, redactor).map_err(|error| failed(&error))? {
        return Err("nothing written: a secret is still in the result".to_owned());
    }
    file.rewind().map_err(|error| failed(&error))?;
    let mut captures = Captures::new();
    let copy = file.try_clone().map_err(|error| failed(&error))?;
    captures.add_stream("the result", BufReader::new(copy), Reread::No).map_err(|error| failed(&error))?;
    redactor.is_checking = true;
    let decode_as = ports.into_iter().map(|port| (Endpoint::from(port), true)).collect();
    let options = Options { max_frame: u32::MAX >> 1, decode_as, max_buffered: usize::MAX, check_checksums: true };
    let mut reader = MessageReader::new(decoding.catalog, options, Verifier { redactor, changed: Vec::new() });
    loop {
        match captures.next() {
            Ok(Some(packet)) => reader.packet(&packet),
            Ok(None) => break,
            Err(damage) => return Err(failed(&damage)),
        }
    }
    reader.finish();
    let changed = std::mem::take(&mut reader.sink().changed);
    reader.sink().redactor.is_checking = false;
    Ok((reader.counters().messages, changed))
}

/// Searches the rest of a file, including what isn't part of any message.
fn contains_secret(file: &mut File, redactor: &Redactor<'_>) -> io::Result<bool> {
    const STEP: u64 = 1 << 20;
    let mut bytes = Vec::new();
    loop {
        let read = file.take(STEP).read_to_end(&mut bytes)?;
        if read == 0 || redactor.secrets.is_empty() {
            return Ok(false);
        }
        if redactor.secrets.find(&bytes, 0).is_some() {
            return Ok(true);
        }
        // A secret can continue in the next part.
        let done = bytes.len().saturating_sub(Secrets::OVERLAP);
        bytes.drain(..done);
    }
}

/// Redacts messages that were redacted before.
struct Verifier<'r, 'p> {
    redactor: &'r mut Redactor<'p>,
    changed: Vec<MessageKey>,
}

impl<'p> MessageSink<'p> for Verifier<'_, 'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        if self.redactor.redact(message, &mut Vec::new()) != message.frame {
            self.changed.push(key(message));
        }
    }
}

fn unreadable(number: u64, error: &IndexError) -> String {
    format!("#{number}: {}", sanitize(&error.to_string()))
}
