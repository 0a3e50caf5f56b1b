//! The part of indexing that runs on any thread: checking messages for errors and compressing pages.

use kafkascope_protocol::dissect::{
    Interest, Marks, Member, MessageLayout, SecretAccess, Span, TopicNames, Value, Verdict, Visitor, dissect,
};
use kafkascope_protocol::protocol::{Plan, Side};
use kafkascope_traffic::conversation::Message;

use super::entry::{MessageType, Record};
use super::message_index::MessageIndex;
use super::page::{PackedPage, Packer, Page};

/// Frames of a page are copied for other threads up to this size in total. Larger ones are checked at once.
const MAX_COPIED: usize = 1 << 20;

/// A page whose messages may not all have been checked yet.
#[derive(Debug, Default)]
pub(super) struct UncheckedPage {
    pub(super) page: Page,
    /// Positions in the page of the messages to check.
    unchecked: Vec<u32>,
    /// Their frames.
    frames: Vec<u8>,
    /// The names that were known at the last of them. The records of Kafka's own topics have schemas.
    topics: TopicNames,
    /// Those of checked messages that weren't counted yet.
    faulty: u64,
}

impl UncheckedPage {
    /// Adds the next message.
    pub(super) fn push(&mut self, mut record: Record, message: &Message<'_, '_>, checker: &mut Checker<'_, '_>) {
        if self.frames.len() + message.frame.len() <= MAX_COPIED {
            self.unchecked.push((self.page.end() - self.page.first()) as u32);
            self.frames.extend_from_slice(message.frame);
            if self.topics.version() != message.topics.version() {
                self.topics = message.topics.clone();
            }
        } else {
            self.faulty += u64::from(checker.check_message(&mut record, message.frame, message.topics));
        }
        self.page.push(record, message.chunks);
    }

    /// Moves the messages to another page. Both keep their allocations.
    pub(super) fn move_to(&mut self, other: &mut Self) {
        other.restart(self.page.first());
        other.page.extend_from(&self.page);
        other.unchecked.append(&mut self.unchecked);
        other.frames.append(&mut self.frames);
        other.topics = self.topics.clone();
        other.faulty = std::mem::take(&mut self.faulty);
    }

    /// Starts another page. Keeps the allocations, and has room for all frames, so that none is copied twice.
    pub(super) fn restart(&mut self, first: u64) {
        self.page.restart(first);
        self.unchecked.clear();
        self.frames.clear();
        self.frames.reserve_exact(MAX_COPIED);
    }
}

/// A compressed page on its way into the index.
#[derive(Debug, Default)]
pub(super) struct CheckedPage {
    pub(super) page: PackedPage,
    /// The malformed messages that weren't counted before.
    pub(super) faulty: u64,
}

/// Checks and compresses pages on one thread.
pub(super) struct Checker<'i, 'p> {
    index: &'i MessageIndex<'p>,
    /// The index's list of types, or the beginning of it.
    types: Vec<MessageType<'p>>,
    packer: Packer,
}

impl<'i, 'p> Checker<'i, 'p> {
    pub(super) fn new(index: &'i MessageIndex<'p>) -> Self {
        Self { index, types: Vec::new(), packer: Packer::new() }
    }

    pub(super) fn pack(&mut self, page: &mut UncheckedPage) -> CheckedPage {
        let faulty = self.check(page);
        CheckedPage { page: self.packer.pack(&mut page.page), faulty }
    }

    /// Checks the messages that weren't checked yet. Returns the number of malformed ones since the last call.
    pub(super) fn check(&mut self, page: &mut UncheckedPage) -> u64 {
        let UncheckedPage { page, unchecked, frames, topics, faulty } = page;
        let mut rest = frames.as_slice();
        for place in unchecked.drain(..) {
            let Some(record) = page.record_mut(place as usize) else { continue };
            let (frame, after) = rest.split_at_checked(record.frame_length as usize).unwrap_or((rest, &[]));
            rest = after;
            *faulty += u64::from(self.check_message(record, frame, topics));
        }
        frames.clear();
        std::mem::take(faulty)
    }

    /// Notes whether a message has faults and errors. Returns whether it is malformed.
    fn check_message(&mut self, record: &mut Record, frame: &[u8], topics: &TopicNames) -> bool {
        let number = record.message_type as usize;
        if number >= self.types.len() {
            let state = self.index.state();
            self.types.extend_from_slice(state.types.get(self.types.len()..).unwrap_or_default());
        }
        let Some(message_type) = self.types.get(number) else { return false };
        let layout = MessageLayout { truncated: record.truncated(), ..message_type.layout };
        let may_have_errors = layout.side == Side::Response && layout.body.is_some_and(|plan| plan.top().has_errors);
        let mut visitor = CheckingVisitor {
            interest: if may_have_errors { Interest::Errors } else { Interest::None },
            has_errors: false,
            has_batches: false,
        };
        let entry = &mut record.entry;
        let is_exact = dissect(&layout, frame, &mut visitor).is_exact();
        let verdict = if is_exact && !visitor.has_batches && !layout.body.is_some_and(Plan::has_payloads) {
            Verdict::Sound
        } else {
            Verdict::of_message(self.index.checking.with_topics(topics), &layout, frame)
        };
        entry.has_faults = matches!(verdict, Verdict::Malformed(_) | Verdict::Incomplete);
        entry.has_errors = may_have_errors && visitor.has_errors || layout.marks.has(Marks::ERROR_TOKEN);
        verdict.is_malformed()
    }
}

/// Only finds out whether there are error codes, batches, and faults outside of batches.
struct CheckingVisitor {
    interest: Interest,
    has_errors: bool,
    has_batches: bool,
}

impl<'p> Visitor<'p> for CheckingVisitor {
    fn secret_access(&self) -> SecretAccess {
        // It only keeps whether there is an error code, for every message of a capture.
        SecretAccess::Internal
    }

    #[inline]
    fn checks_only(&self) -> bool {
        true
    }

    fn interest(&self) -> Interest {
        self.interest
    }

    #[inline]
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match (member, value) {
            (Member::Field(field), Value::Int(code)) => self.has_errors |= field.is_failure(code),
            (_, Value::Records(Some([_, ..]))) => self.has_batches = true,
            _ => {}
        }
    }
}
