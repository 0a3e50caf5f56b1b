//! Captures that can be shared: without secrets or, if wanted, contents and names.
//!
//! There are two kinds. [`Slicer::write_messages`] generates packets for selected messages, and
//! [`Slicer::write_packets`] copies the captured packets of selected connections. Both take the same steps:
//!
//! 1. The secrets of all messages that usually have them, and of Kafka Connect's records, are collected.
//! 2. Each message is [redacted](Redactor) and written. If that finds further secrets, it is done again.
//! 3. The file is read again, as its recipient will read it. None of the secrets may be in it, and redacting it once more
//!    must not change anything. If it does, the file is written again with these `Corrections`. The caller only
//!    publishes a file that has nothing left to withhold.
//! 4. That reading is compared with the `Inventory` of saved messages, so that the report counts those that got lost.
//!
//! No block or option of the original file is copied, because any of them can have a password: ptcpdump, for example, puts
//! command lines into comments. Only [`Level::None`] keeps the comments of packets.

mod compress;
mod corrections;
mod draft;
mod inventory;
mod messages;
mod names;
mod omissions;
mod own_blocks;
mod packets;
mod pseudonyms;
mod redact;
mod select;
mod verify;

use std::io;
use std::sync::Arc;

use corrections::Corrections;
use draft::Draft;
pub use draft::Target;
use inventory::Inventory;
use kafkascope_base::text::sanitize;
use kafkascope_index::{Entry, IndexError, MessageBuffer, MessageIndex, Step};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::capture::InputDescription;
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::pcapng::{PLACEHOLDER_COMMENT, RECORDS_NOT_LOGGED_COMMENT, SLICED_FROM_FILES_COMMENT};
use kafkascope_traffic::topic_sources::{self, Pairs};
pub use messages::SavedMessages;
pub use omissions::Omissions;
pub use packets::{KafkaTraffic, PacketChoice, SavedPackets};
pub use redact::{Level, Redactor, Withheld};
pub use select::{add_exchanges, add_required, whole_connections};
use verify::verify;

/// Number of times that a file is written and read again, before it is given up.
const ATTEMPTS: usize = 6;
/// After this many of them, a message that still has something to withhold is removed.
const ATTEMPTS_WITH_REPLACEMENTS: usize = 3;

/// Writes parts of an index as a capture, in which some data is withheld.
pub struct Slicer<'a, 'p> {
    pub index: &'a MessageIndex<'p>,
    pub decoding: DecodeOptions<'p>,
    pub level: Level,
    /// Gets the number of messages or packets that are done, and of all. It returns false to cancel.
    pub go_on: &'a dyn Fn(u64, u64) -> bool,
}

/// One try at writing a file.
struct Attempt<'a, 't, 'p> {
    draft: &'a mut Draft<'t>,
    redactor: &'a mut Redactor<'p>,
    corrections: &'a Corrections,
}

/// What it takes to read the file of an attempt again.
struct Written {
    /// A password can be a word of the file header, which is constant apart from names that were searched before.
    header_length: u64,
    /// It is empty if the file isn't read again.
    inventory: Inventory,
}

impl<'p> Slicer<'_, 'p> {
    /// Calls `write` until its result has nothing left to withhold.
    fn write_verified(
        &self,
        target: Target<'_>,
        write: &mut dyn FnMut(&mut Attempt<'_, '_, 'p>) -> io::Result<Written>,
    ) -> io::Result<Omissions> {
        let mut redactor = Redactor::new(self.decoding, self.level);
        let mut corrections = Corrections::default();
        if self.level == Level::None {
            write(&mut Attempt {
                draft: &mut Draft::unchecked(target),
                redactor: &mut redactor,
                corrections: &corrections,
            })?;
            return Ok(Omissions { withheld: Withheld::default(), left_out: Vec::new() });
        }
        self.learn_secrets(&mut redactor)?;
        let mut draft = Draft::new(target)?;
        let mut attempts = 0;
        while attempts < ATTEMPTS {
            draft.clear()?;
            redactor.withheld = Withheld::default();
            let known_secrets = redactor.secrets.len();
            let written =
                write(&mut Attempt { draft: &mut draft, redactor: &mut redactor, corrections: &corrections })?;
            if redactor.secrets.is_full() {
                return Err(refusal("the capture has too many secrets to search for"));
            }
            if redactor.secrets.len() > known_secrets || redactor.pseudonyms.has_collision() {
                redactor.names = Arc::default();
                Arc::make_mut(&mut redactor.pseudonyms).restart();
                continue;
            }
            attempts += 1;
            let mut reading = verify(draft.file()?, written, &redactor, self.index)?;
            if reading.corrections.is_empty() {
                draft.accept()?;
                let withheld = Withheld { unrecognized: reading.unrecognized, ..redactor.withheld };
                return Ok(Omissions { withheld, left_out: self.index.extras().names() });
            }
            if attempts > ATTEMPTS_WITH_REPLACEMENTS {
                reading.corrections.remove_replaced();
            }
            corrections.extend(reading.corrections);
        }
        Err(refusal("some messages can't be redacted completely"))
    }

    /// A password of one message can be the client id of any other.
    fn learn_secrets(&self, redactor: &mut Redactor<'p>) -> io::Result<()> {
        let has_secrets = |entry: &Entry| match (entry.key, entry.side) {
            // Records may be those of the metadata log, or of Kafka Connect.
            (None, _)
            | (Some(ApiKey::PRODUCE), Side::Request)
            | (Some(ApiKey::FETCH | ApiKey::FETCH_SNAPSHOT | ApiKey::SHARE_FETCH), Side::Response) => true,
            (Some(key), side) => self.index.catalog().has_secrets(key, side),
        };
        let mut buffer = MessageBuffer::sequential();
        // A live capture may grow as fast as this reads it.
        let last = self.index.len();
        for entry in self.index.entries(0, Step::Forward).take_while(|entry| entry.index <= last).filter(has_secrets) {
            let message = self.message(entry.index, &mut buffer)?;
            redactor.learn(&message);
            self.report(0, last)?;
        }
        Ok(())
    }

    fn message<'b>(&self, number: u64, buffer: &'b mut MessageBuffer) -> io::Result<Message<'b, 'p>> {
        let message = self.index.message(number, buffer).map_err(|error| unreadable(number, &error))?;
        // The user has asked for a slice that withholds nothing.
        Ok(if self.level == Level::None { message.as_sent() } else { message })
    }

    /// The comment that lets a later slice replace this one. Pipes and live traffic can't be read again, so they get none.
    fn mark(&self) -> Option<String> {
        (self.index.status().input == InputDescription::FILE).then(|| SLICED_FROM_FILES_COMMENT.to_owned())
    }

    /// Reports progress, and fails if the save was cancelled.
    fn report(&self, done: u64, all: u64) -> io::Result<()> {
        if (self.go_on)(done, all) { Ok(()) } else { Err(io::Error::other("cancelled")) }
    }
}

impl<'p> Attempt<'_, '_, 'p> {
    /// Redacts a message as [`Redactor::redact`] does, and corrects it if an earlier attempt has shown that this isn't enough.
    fn redact(&mut self, message: &Message<'_, 'p>, after_gap: &mut Vec<u8>) -> Vec<u8> {
        let mut frame = self.redactor.redact(message, after_gap);
        if std::mem::take(&mut self.redactor.has_seen_secret) {
            self.redactor.learn(message);
        }
        let length = frame.len();
        let is_corrected = self.corrections.apply(message, &mut frame);
        if frame.len() < length {
            after_gap.clear();
            self.redactor.withheld.add_truncated(message.index);
        } else if is_corrected {
            self.redactor.withheld.undecoded += 1;
        }
        frame
    }

    /// The comments on the file that store the names of topics.
    fn topic_comments(&mut self, topics: &Pairs) -> Vec<String> {
        let mut topics = topics.clone();
        for (_, name) in &mut topics {
            if let Some(pseudonym) = self.redactor.pseudonym(name.as_bytes()) {
                *name = String::from_utf8_lossy(&pseudonym).into();
            }
        }
        topic_sources::comments(&topics)
    }

    /// Whether the comment of a packet is written. Even our own text isn't if a password happens to be a part of it.
    fn may_keep(&self, comment: &str) -> bool {
        let is_own = [PLACEHOLDER_COMMENT, RECORDS_NOT_LOGGED_COMMENT].contains(&comment);
        (self.redactor.level == Level::None || is_own) && !self.has_secret(comment)
    }

    fn has_secret(&self, text: &str) -> bool {
        self.redactor.secrets.find(text.as_bytes(), 0).is_some()
    }
}

fn unreadable(number: u64, error: &IndexError) -> io::Error {
    io::Error::other(format!("#{number}: {}", sanitize(&error.to_string())))
}

fn refusal(reason: &str) -> io::Error {
    io::Error::other(format!("nothing written: {reason}"))
}
