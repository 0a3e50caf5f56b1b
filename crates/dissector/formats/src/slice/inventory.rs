//! The messages that were saved in a slice, to compare them with those that a reader finds in it.

use kafkascope_base::time::Time;
use kafkascope_index::Entry;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_traffic::conversation::Message;

/// What a message has in common in a capture and in its slice. Its number changes, and so do its addresses if the slice
/// lacks the handshake with a proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Identity {
    /// The time of its first byte.
    start: Time,
    size: u32,
    is_response: bool,
}

/// A message of the capture.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct Original {
    identity: Identity,
    key: Option<ApiKey>,
    has_request: bool,
    /// It is a response to a captured request, and has no fault. So its secrets were in their own fields.
    pub(super) is_understood: bool,
    is_found: bool,
    /// It was found with its API.
    is_recognized: bool,
}

/// A message that was read from the slice.
#[derive(Debug, Clone, Copy)]
pub(super) struct Found {
    pub(super) identity: Identity,
    key: Option<ApiKey>,
    /// It is a response, and the slice doesn't have its request.
    pub(super) lacks_request: bool,
}

/// The saved messages, in any order.
#[derive(Debug, Default)]
pub(super) struct Inventory(Vec<Original>);

/// The saved messages, sorted by their identities.
#[derive(Debug)]
pub(super) struct Checklist(Vec<Original>);

impl Identity {
    pub(super) fn of(message: &Message<'_, '_>) -> Self {
        let start = message.chunks.first().map_or(message.time, |first| first.time);
        Self::new(start, message.size(), message.side())
    }

    fn new(start: Time, length: u64, side: Side) -> Self {
        // A slice has no times before 1970.
        let start = start.max(Time::from_nanoseconds(0));
        Self { start, size: u32::try_from(length).unwrap_or(u32::MAX), is_response: side == Side::Response }
    }
}

impl Found {
    pub(super) fn new(message: &Message<'_, '_>) -> Self {
        Self {
            identity: Identity::of(message),
            key: message.layout.body.and_then(|plan| plan.api_key).map(ApiKey),
            lacks_request: message.side() == Side::Response && message.request.is_none(),
        }
    }
}

impl Inventory {
    /// Adds a message whose first byte was captured at `start`.
    pub(super) fn add(&mut self, entry: &Entry, start: Time) {
        self.0.push(Original {
            identity: Identity::new(start, entry.size, entry.side),
            key: entry.key,
            has_request: entry.request.is_some(),
            is_understood: entry.request.is_some() && entry.key.is_some() && !entry.has_faults,
            is_found: false,
            is_recognized: false,
        });
    }

    pub(super) fn checklist(mut self) -> Checklist {
        // The messages of one packet stay in the order in which they are read.
        self.0.sort_by_key(|original| original.identity);
        Checklist(self.0)
    }
}

impl Checklist {
    /// Returns the original of a message. `None` if its bytes were split into other frames in the capture.
    pub(super) fn check_off(&mut self, found: Found) -> Option<Original> {
        let start = self.0.partition_point(|original| original.identity < found.identity);
        let later = self.0.get_mut(start..)?;
        // Messages with the same identity are checked off from the front.
        let done = later.partition_point(|original| original.identity == found.identity && original.is_found);
        let original = later.get_mut(done).filter(|original| original.identity == found.identity)?;
        original.is_found = true;
        // A response only has its API from its request, which may be outside of the period.
        let has_lost_request = original.has_request && found.lacks_request;
        original.is_recognized = original.key.is_none() || original.key == found.key || has_lost_request;
        Some(*original)
    }

    /// The number of messages that weren't found, or not with their API.
    pub(super) fn unrecognized(&self) -> u64 {
        self.0.iter().filter(|original| !original.is_recognized).count() as u64
    }
}
