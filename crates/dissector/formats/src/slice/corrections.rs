//! What a slice must withhold beyond what its capture has shown, because its reader takes some bytes for something else.

use std::net::SocketAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::Message;

use super::inventory::Identity;

/// Memory for the replacements of one reading. Further messages are removed.
const MAX_BYTES: usize = 64 << 20;

/// Identifies a packet of a message in the capture and in the slice.
type PacketKey = (Time, SocketAddr, SocketAddr, Side);

/// A message of a slice of which its reader would withhold more.
#[derive(Debug)]
pub(super) struct Objection {
    packets: Vec<PacketKey>,
    frame: Vec<u8>,
    /// The frame as the reader would redact it.
    redacted: Vec<u8>,
}

#[derive(Debug, Default)]
pub(super) struct Corrections {
    replacements: HashMap<Identity, Vec<Objection>>,
    bytes: usize,
    /// The packets of the messages of which nothing may be written.
    removed: HashSet<PacketKey>,
}

impl Objection {
    pub(super) fn new(message: &Message<'_, '_>, redacted: Vec<u8>) -> Self {
        Self { packets: packet_keys(message).collect(), frame: message.frame.to_vec(), redacted }
    }

    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.packets) + self.frame.len() + self.redacted.len()
    }

    /// Whether it is about a frame. Either of them may lack the end of the other, which is masked then.
    fn concerns(&self, frame: &[u8]) -> bool {
        self.frame.starts_with(frame) || frame.starts_with(&self.frame)
    }
}

impl Corrections {
    pub(super) fn is_empty(&self) -> bool {
        self.replacements.is_empty() && self.removed.is_empty()
    }

    /// Has a message of the capture redacted as its reader would do it.
    pub(super) fn replace(&mut self, identity: Identity, objection: Objection) {
        /// Each of them is compared with each message of that identity.
        const MAX_ALIKE: usize = 64;
        self.bytes += objection.size();
        if self.bytes > MAX_BYTES || self.replacements.get(&identity).is_some_and(|alike| alike.len() >= MAX_ALIKE) {
            return self.remove(objection);
        }
        self.replacements.entry(identity).or_default().push(objection);
    }

    /// Has all messages removed that share a packet with one that the capture doesn't have in this form.
    pub(super) fn remove(&mut self, objection: Objection) {
        self.removed.extend(objection.packets);
    }

    /// Adds the corrections of a later reading. Masking a part of a message can change how the rest of it is read.
    pub(super) fn extend(&mut self, later: Self) {
        self.removed.extend(later.removed);
        for (identity, objections) in later.replacements {
            self.replacements.entry(identity).or_default().extend(objections);
        }
    }

    /// Has the messages removed that would be replaced.
    pub(super) fn remove_replaced(&mut self) {
        let objections = self.replacements.drain().flat_map(|(_, objections)| objections);
        self.removed.extend(objections.flat_map(|objection| objection.packets));
    }

    /// Corrects the redacted frame of a message. Returns whether there was a correction.
    pub(super) fn apply(&self, message: &Message<'_, '_>, frame: &mut Vec<u8>) -> bool {
        if self.is_empty() {
            return false;
        }
        if packet_keys(message).any(|key| self.removed.contains(&key)) {
            frame.clear();
            return true;
        }
        let mut is_corrected = false;
        for objection in self.replacements.get(&Identity::of(message)).into_iter().flatten() {
            if !objection.concerns(frame) {
                continue;
            }
            if objection.redacted.len() < objection.frame.len() {
                frame.truncate(objection.redacted.len());
            }
            frame.iter_mut().zip(&objection.redacted).for_each(|(old, new)| *old = *new);
            is_corrected = true;
        }
        is_corrected
    }
}

/// Messages are matched by any of their packets, because a damaged one may start or end elsewhere in the slice.
fn packet_keys<'m>(message: &'m Message<'_, '_>) -> impl Iterator<Item = PacketKey> + 'm {
    let times = message.chunks.iter().map(|chunk| chunk.time).chain([message.time]);
    let (client, broker, side) = (message.client, message.broker, message.side());
    times.map(move |time| (time, client, broker, side))
}
