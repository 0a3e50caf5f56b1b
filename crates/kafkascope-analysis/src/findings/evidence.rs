//! The messages and packets that prove a finding, and whom they concern.

use std::net::{IpAddr, SocketAddr};

use arrayvec::ArrayVec;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Fault;
use kafkascope_traffic::stream::Mark;

use super::info::Area;
use crate::model::Connection;
use crate::observation::{Fact, Observation, Reference, Symbol};

/// A message that proves a finding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evidence {
    /// Number of the message.
    pub message: u64,
    pub time: Time,
    /// The area of its API.
    pub area: Option<Area>,
    /// The field that matters, if it is a single one.
    pub field: Option<CitedField>,
}

/// A field in a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CitedField {
    /// JSON path.
    pub path: String,
    /// Position in the frame.
    pub offset: u32,
    pub length: u32,
}

/// Messages cited for a finding; further ones are only counted.
const MAX_CITED: usize = 5;

/// Counts messages and keeps the first ones as evidence.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cited {
    pub count: u64,
    /// Times of the first and the last message.
    pub times: Option<(Time, Time)>,
    pub scope: Scope,
    pub(super) evidence: ArrayVec<Evidence, MAX_CITED>,
    /// On the heap, because few cases have any.
    pub(super) packets: Vec<Mark>,
}

impl Cited {
    /// Adds a message, and the field that matters.
    pub(crate) fn add<'p>(&mut self, message: &Observation<'p>, fact: Option<&Fact<'p>>) {
        self.cite(message, || {
            let fact = fact?;
            Some(CitedField { path: message.path(fact), offset: fact.span.start, length: fact.span.len })
        });
    }

    /// Adds a message with invalid bytes.
    pub(crate) fn add_fault(&mut self, message: &Observation<'_>, fault: &Fault) {
        let field = || CitedField { path: fault.path.clone(), offset: fault.span.start, length: fault.span.len };
        self.cite(message, || Some(field()));
    }

    /// Adds a message, and any bytes in it.
    pub(crate) fn add_bytes(&mut self, message: &Observation<'_>, field: CitedField) {
        self.cite(message, || Some(field));
    }

    fn cite(&mut self, message: &Observation<'_>, field: impl FnOnce() -> Option<CitedField>) {
        self.scope.add(message.client, message.client_id, message.broker);
        self.keep(message.reference(), field);
    }

    /// Adds a message that a model refers to.
    pub(crate) fn add_reference(&mut self, message: Reference, connection: &Connection) {
        self.scope.add(connection.client, connection.client_id, connection.broker);
        self.keep(message, || None);
    }

    fn keep(&mut self, Reference { message, time, key }: Reference, field: impl FnOnce() -> Option<CitedField>) {
        self.count += 1;
        self.times = Some((self.times.map_or(time, |(first, _)| first), time));
        if !self.evidence.is_full() {
            self.evidence.push(Evidence { message, time, area: key.and_then(Area::of), field: field() });
        }
    }

    /// Counts a connection, with the packets that matter.
    pub(crate) fn add_packets(&mut self, connection: &Connection, packets: impl IntoIterator<Item = Mark>) {
        self.count += 1;
        self.scope.add(connection.client, connection.client_id, connection.broker);
        for packet in packets {
            self.extend_to(packet.time);
            if self.packets.len() < MAX_CITED && !self.packets.contains(&packet) {
                self.packets.push(packet);
            }
        }
    }

    /// Adds evidence that doesn't count.
    pub(crate) fn cite_also(&mut self, other: Option<&Self>) {
        let evidence = other.into_iter().flat_map(|other| &other.evidence);
        self.evidence.extend(evidence.take(self.evidence.remaining_capacity()).cloned());
    }

    /// Says that the matter lasted until a time, or began then.
    pub(crate) fn extend_to(&mut self, time: Time) {
        self.times = Some(self.times.map_or((time, time), |(first, last)| (first.min(time), last.max(time))));
    }

    /// Whether further messages are only counted.
    pub(crate) fn is_full(&self) -> bool {
        self.evidence.is_full()
    }

    /// Adds later messages.
    pub(crate) fn append(&mut self, later: &Self) {
        self.count += later.count;
        self.scope.host.merge(later.scope.host);
        self.scope.client_id.merge(later.scope.client_id);
        self.scope.broker.merge(later.scope.broker);
        self.packets.extend(later.packets.iter().take(MAX_CITED - self.packets.len()));
        if let Some((first, last)) = later.times {
            self.extend_to(first);
            self.extend_to(last);
        }
        self.evidence.extend(later.evidence.iter().take(self.evidence.remaining_capacity()).cloned());
    }

    /// Time between the first and the last message, in nanoseconds.
    pub(crate) fn duration(&self) -> i64 {
        self.times.map_or(0, |(first, last)| last.since(first))
    }
}

/// What all of some values have in common.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Common<T> {
    #[default]
    Unknown,
    One(T),
    Several,
}

impl<T: Copy + PartialEq> Common<T> {
    pub(crate) fn add(&mut self, value: Option<T>) {
        self.merge(value.map_or(Self::Unknown, Self::One));
    }

    fn merge(&mut self, other: Self) {
        *self = match (*self, other) {
            (Self::Unknown, known) | (known, Self::Unknown) => known,
            (one, other) if one == other => one,
            _ => Self::Several,
        };
    }

    pub(crate) fn one(self) -> Option<T> {
        if let Self::One(value) = self { Some(value) } else { None }
    }

    pub(super) fn may_be(self, other: Self) -> bool {
        self.one().zip(other.one()).is_none_or(|(one, other)| one == other)
    }
}

/// Who is concerned.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Scope {
    pub host: Common<IpAddr>,
    pub client_id: Common<Symbol>,
    pub broker: Common<SocketAddr>,
}

impl Scope {
    pub(crate) fn add(&mut self, client: SocketAddr, client_id: Option<Symbol>, broker: SocketAddr) {
        self.host.add(Some(client.ip()));
        self.client_id.add(client_id);
        self.broker.add(Some(broker));
    }
}
