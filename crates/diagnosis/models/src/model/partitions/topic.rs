//! How many records a topic or partition has in the capture, and which clients use a topic.

use kafkascope_base::bounded::Links;
use kafkascope_protocol::dissect::RecordsOverview;
use kafkascope_query::history::Role;

use crate::observation::Symbol;

/// Stands for a missing client id.
const ANONYMOUS: u32 = u32::MAX - 1;

#[derive(Debug, Default)]
pub struct Topic {
    pub volume: Volume,
    /// Client ids, see [`Topic::client_id`].
    pub producers: Links,
    pub consumers: Links,
}

/// The numbers of records in the selected messages, and the sizes of their batches.
#[derive(Debug, Default)]
pub struct Volume {
    pub produced: u64,
    pub produced_bytes: u64,
    pub fetched: u64,
    pub fetched_bytes: u64,
    pub replicated: u64,
    pub replicated_bytes: u64,
    /// The produced, fetched and replicated records together.
    pub total: RecordsOverview,
    /// The roles whose records a request log has left out, as a bit set.
    unknown: u8,
}

impl Topic {
    /// The client id of an entry of [`Topic::producers`] or [`Topic::consumers`].
    pub fn client_id(link: u32) -> Option<Symbol> {
        (link != ANONYMOUS).then_some(Symbol(link))
    }

    pub(super) fn add_client(&mut self, role: Role, client_id: Option<Symbol>) {
        let link = client_id.map_or(ANONYMOUS, |Symbol(number)| number);
        match role {
            Role::Produced => self.producers.add(link),
            Role::Fetched => self.consumers.add(link),
            Role::Replicated | Role::Snapshot => {}
        }
    }

    /// Adds what was seen of the topic under another name.
    pub(super) fn absorb(&mut self, other: &Self) {
        self.volume.absorb(&other.volume);
        self.producers.absorb(&other.producers);
        self.consumers.absorb(&other.consumers);
    }
}

impl Volume {
    /// A figure about the records of a role, unless a request log has left them out.
    pub fn known(&self, role: Role, figure: u64) -> Option<u64> {
        (self.unknown & bit(role) == 0).then_some(figure)
    }

    /// The bytes and batches of all roles, unless a request log has left some out.
    pub fn known_total(&self) -> Option<&RecordsOverview> {
        (self.unknown == 0).then_some(&self.total)
    }

    pub(super) fn note_unknown(&mut self, role: Role) {
        self.unknown |= bit(role);
    }

    pub(super) fn add(&mut self, role: Role, records: &RecordsOverview) {
        self.count(role, records.records, records.bytes);
        self.total.add(records);
    }

    pub(super) fn absorb(&mut self, other: &Self) {
        self.count(Role::Produced, other.produced, other.produced_bytes);
        self.count(Role::Fetched, other.fetched, other.fetched_bytes);
        self.count(Role::Replicated, other.replicated, other.replicated_bytes);
        self.total.add(&other.total);
        self.unknown |= other.unknown;
    }

    fn count(&mut self, role: Role, more_records: u64, more_bytes: u64) {
        let (records, bytes) = match role {
            Role::Produced => (&mut self.produced, &mut self.produced_bytes),
            Role::Fetched => (&mut self.fetched, &mut self.fetched_bytes),
            Role::Replicated | Role::Snapshot => (&mut self.replicated, &mut self.replicated_bytes),
        };
        *records = records.saturating_add(more_records);
        *bytes = bytes.saturating_add(more_bytes);
    }
}

fn bit(role: Role) -> u8 {
    1 << role as u8
}
