//! What models and findings need to know about a message: its envelope and selected fields, with their positions.
//!
//! Worker threads read [`Observation`]s from messages. For findings, they also read every record, but keys and values are only
//! decoded if they are to be verified.

mod acquired;
mod changes;
mod compacted;
mod distinct;
mod enclosed;
mod event_type;
mod fields;
mod item;
mod leaders;
mod misfit;
mod namesakes;
mod outline;
mod reader;
mod refused;
mod shape;
mod statements;
mod step;
mod symbols;
mod validated;
pub mod values;

use std::fmt::Write;
use std::hash::BuildHasher;
use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::HashMap;
use foldhash::quality::FixedState;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{ClusterKey, Fault, RecordsOverview, Span};
use kafkascope_protocol::protocol::{self, ApiKey, Side, json_name};
use kafkascope_protocol::refusal::Refusal;
pub use kafkascope_query::exchange::BatchIdentity;
use kafkascope_traffic::conversation::AnsweredRequest;

pub(crate) use self::changes::Change;
pub use self::distinct::Distinct;
pub use self::event_type::EventType;
pub use self::fields::{Field, Needs};
use self::leaders::LeaderList;
pub(crate) use self::leaders::Led;
pub use self::misfit::Misfit;
pub(crate) use self::outline::Outlined;
pub use self::reader::ObservationReader;
pub use self::shape::{Facet, Shape};
use self::statements::Logged;
pub use self::statements::{Listener, NodeState};
pub(crate) use self::statements::{PartitionChange, Registration, Statement};
pub(crate) use self::step::{Data, Framing, Offer, Scram, Step, Text};
pub use self::symbols::{Client, Instance, Resource, Symbol, Symbols};
pub(crate) use self::symbols::{Tag, shown};
pub(crate) use self::validated::RecordDigest;
use self::validated::{Examined, Validated};
use self::values::BatchValues;

/// A message, reduced to what models and findings need.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Observation<'p> {
    /// Number of the message.
    pub index: u64,
    pub time: Time,
    /// Number of the connection.
    pub connection: u64,
    pub client: SocketAddr,
    pub broker: SocketAddr,
    pub cluster: ClusterKey,
    /// For a response, that of its request.
    pub client_id: Option<Symbol>,
    pub side: Side,
    /// `None` for SASL tokens and unknown APIs.
    pub key: Option<ApiKey>,
    pub version: i16,
    /// The size that its sender has declared.
    pub bytes: u64,
    /// How much of that size has crossed the wire.
    pub wire_bytes: u64,
    /// A request in a version that Kafka 4 doesn't support any more.
    pub is_removed: bool,
    /// Bytes in it or messages before it are missing, or its start or version is uncertain. Absent values mean nothing
    /// then.
    pub is_incomplete: bool,
    /// Bytes just before it are missing, even if it is certain itself.
    pub(crate) follows_gap: bool,
    pub(crate) framing: Framing,
    /// Only with [`Needs::findings`].
    step: Option<Box<Step>>,
    /// It is from a request log, which has left out its records. It is incomplete then.
    pub lacks_records: bool,
    /// It refuses a login in its SASL token.
    pub has_error_token: bool,
    /// Its layout is known, and all of its bytes were captured.
    pub is_decoded: bool,
    /// Its request was sent before the capture began, or the capture or the connection ended while
    /// it was sent. So what it lacks is no hole in the capture.
    pub is_at_edge: bool,
    /// Its connection ended while it was sent.
    pub(crate) is_unfinished: bool,
    /// Its client id is unknown, as opposed to null: the capture lacks its request, or its header can't be read.
    pub has_unknown_client: bool,
    /// See [`Message::is_replication`](kafkascope_traffic::conversation::Message::is_replication).
    pub is_replication: bool,
    pub has_corrupt_batch: bool,
    /// For a response: the request that it answers, and the latency.
    pub answers: Option<AnsweredRequest>,
    /// The first fault that isn't due to missing bytes.
    pub fault: Option<Box<Fault>>,
    /// With [`Needs::findings`], why its bytes don't fit. It has no values after the mistake, and is incomplete then.
    pub misfit: Option<Box<Misfit>>,
    /// The message after each repair of its misfit, if the decoder misreads it.
    pub(crate) repaired: Vec<Self>,
    /// Its bytes may not fit.
    is_suspect: bool,
    /// A mistake makes the request read as `acks=0`. That value is left out, but no response is awaited.
    has_misread_acks_0: bool,
    /// It matches the filter. Models also learn from others, but don't count them.
    pub is_match: bool,
    rows: Vec<RowData>,
    facts: Vec<Fact<'p>>,
    /// The fields of the facts as a bit set. Models mostly look for fields that a message doesn't have.
    fields: u128,
    /// In wire order.
    pub carried: Vec<Carried>,
    /// Only with [`Needs::leaders`].
    pub(crate) leaders: Option<Arc<LeaderList>>,
    /// With [`Needs::findings`], for comparing a response with its request.
    pub(crate) outline: Option<Box<Outlined<'p>>>,
    /// With [`Needs::findings`], a value of a request that Apache Kafka refuses.
    pub(crate) refusal: Option<Box<Refusal>>,
    /// In wire order. Only with [`Needs::batches`] or [`Needs::findings`].
    pub batches: Vec<Batch>,
    /// With [`Needs::findings`], the rows and offsets of the records in compacted batches that a consumer gets first.
    survivors: Vec<(u32, i64)>,
    /// With [`Needs::findings`].
    validated: Validated,
    /// In wire order; only if keys and values are verified.
    values: Vec<BatchValues>,
    /// With [`Needs::findings`], the bytes of a Produce request until the model of partitions takes them.
    pub(crate) frame: Vec<u8>,
    /// These need [`Needs::leaders`].
    pub(crate) is_of_metadata_log: bool,
    pub(crate) statements: Vec<Logged>,
    /// With [`Needs::findings`], the kind of change that a request asks for, and its summary.
    pub(crate) command: Option<(EventType, Box<str>)>,
    /// With [`Needs::findings`], the parts of a whole message that changes settings or ACLs, or answers such a request.
    pub(crate) changes: Box<[Change]>,
}

/// What models keep of a message, so that it can be cited.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reference {
    pub message: u64,
    pub time: Time,
    pub key: Option<ApiKey>,
    pub cluster: ClusterKey,
    pub is_match: bool,
}

/// The records of a partition in a message.
#[derive(Debug, Clone, Copy)]
pub struct Carried {
    row: u32,
    /// For a share consumer, its number of records is that of the acquired ones.
    pub all: RecordsOverview,
    /// Those that the filter selects.
    pub selected: RecordsOverview,
    /// In a request, with [`Needs::resends`].
    pub identity: Option<BatchIdentity>,
    /// The checksum of the batch that has this identity.
    pub checksum: Option<u32>,
    /// With [`Needs::findings`].
    pub(crate) examined: Examined,
}

/// The value of [`Field::Key`] for a key. It is 0 for an empty one.
pub fn key_hash(key: &[u8]) -> i64 {
    if key.is_empty() { 0 } else { FixedState::default().hash_one(key).cast_signed() }
}

/// The header of a batch or legacy message.
#[derive(Debug, Clone, Copy)]
pub struct Batch {
    row: u32,
    /// Position in the frame, and length.
    pub start: u32,
    pub size: u32,
    /// Offset of the first record. In a request, it counts from the first one for the partition.
    pub offset: i64,
    pub records: u32,
    /// Number of offsets. It has fewer records after compaction.
    length: u32,
    pub magic: u8,
    /// The first and the latest one, in milliseconds.
    pub timestamps: Option<(i64, i64)>,
    /// Number of records that the filter selects.
    pub selected: u32,
    /// Not in legacy formats, where brokers may change it.
    pub crc: Option<u32>,
    /// Id and epoch of the producer, if it is part of a transaction.
    pub transaction: Option<(i64, i16)>,
    /// The type of a control batch: 0 aborts a transaction, 1 commits it.
    pub control: Option<i16>,
    /// With [`Needs::findings`], unless a follower gets it.
    pub shape: Shape,
}

impl Batch {
    /// The offset after its last one.
    pub fn end(&self) -> i64 {
        self.offset.saturating_add(self.length.into())
    }

    fn bytes<'f>(&self, frame: &'f [u8]) -> Option<&'f [u8]> {
        frame.get(self.start as usize..)?.get(..self.size as usize)
    }
}

/// A selected value.
#[derive(Debug, Clone, Copy)]
pub struct Fact<'p> {
    pub field: Field,
    value: FactValue,
    /// `None` for array elements.
    schema: Option<&'p protocol::Field>,
    /// Position in the frame.
    pub span: Span,
    row: u32,
    /// The previous fact of the same row.
    previous: u32,
}

#[derive(Debug, Clone, Copy)]
enum FactValue {
    Int(i64),
    Name(Symbol),
}

/// A struct with selected values: the message, a topic, a partition.
#[derive(Debug, Clone, Copy)]
struct RowData {
    /// The row around it; [`NONE`] for the message.
    parent: u32,
    /// Index in its array, or [`NONE`].
    element: u32,
    /// The indexes of the row's last fact, and of its last topic and partition.
    last: u32,
    topic: u32,
    partition: u32,
    /// The [bits](RowData::bit) of the fields of its facts.
    fields: u64,
    /// The filter selects it.
    is_selected: bool,
}

impl RowData {
    /// The bit of a field in the mask. Some fields share one.
    fn bit(field: Field) -> u64 {
        1 << (field as u8 % 64)
    }
}

pub const METADATA_LOG: &[u8] = b"__cluster_metadata";

const NONE: u32 = u32::MAX;
/// Maximum number of selected values of a message. Further ones are ignored.
const MAX_FACTS: usize = 1 << 18;
/// A topic and the number of a partition.
pub type Place = (Symbol, i64);

/// A struct of an [`Observation`], for looking up its values.
#[derive(Debug, Clone, Copy)]
pub struct Row<'o, 'p> {
    observation: &'o Observation<'p>,
    row: u32,
}

impl<'p> Observation<'p> {
    pub fn is_request(&self) -> bool {
        self.side == Side::Request
    }

    pub fn reference(&self) -> Reference {
        Reference {
            message: self.index,
            time: self.time,
            key: self.key,
            cluster: self.cluster,
            is_match: self.is_match,
        }
    }

    /// What it says in a negotiation, login or rebalance, if all of that is certain.
    pub(crate) fn step(&self) -> Option<&Step> {
        self.step.as_deref().filter(|_| !self.is_incomplete)
    }

    /// Whether all of its values were read as they were sent.
    pub(crate) fn is_whole(&self) -> bool {
        self.is_decoded && !self.is_incomplete && self.fault.is_none()
    }

    pub fn sender(&self) -> Client {
        self.instance().client()
    }

    pub fn instance(&self) -> Instance {
        Instance { id: self.client_id, host: self.client.ip() }
    }

    /// Some values were ignored because there were too many.
    pub(crate) fn is_limited(&self) -> bool {
        self.facts.len() >= MAX_FACTS
    }

    /// The fields of the message itself.
    pub fn top(&self) -> Row<'_, 'p> {
        Row { observation: self, row: 0 }
    }

    /// The structs that have a value of this field, in wire order.
    pub fn rows_with(&self, field: Field) -> impl Iterator<Item = (Row<'_, 'p>, &Fact<'p>)> {
        let facts = self.facts_if(field).iter().filter(move |fact| fact.field == field);
        facts.map(|fact| (Row { observation: self, row: fact.row }, fact))
    }

    /// All values with their structs, in wire order.
    pub(crate) fn facts(&self) -> impl Iterator<Item = (Row<'_, 'p>, &Fact<'p>)> {
        self.facts.iter().map(|fact| (Row { observation: self, row: fact.row }, fact))
    }

    /// The structs of partitions, with their topics and numbers.
    pub fn partitions(&self) -> impl Iterator<Item = (Row<'_, 'p>, Place)> {
        self.rows_with(Field::Partition).filter_map(|(row, _)| Some((row, row.place()?)))
    }

    /// Partitions in arrays of numbers that follow their topics.
    pub(crate) fn places(&self, topic: Field, partition: Field) -> impl Iterator<Item = Place> {
        let mut current = None;
        self.facts_if(partition).iter().filter_map(move |fact| {
            if fact.field == topic {
                current = fact.name();
            }
            current.filter(|_| fact.field == partition).map(|topic| (topic, fact.int()))
        })
    }

    pub(crate) fn has_records(&self) -> bool {
        self.carried.iter().any(|carried| carried.all.bytes > 0)
    }

    /// The batches whose keys and values were verified, each with its partition and the field that it is in.
    pub(crate) fn verified(&self) -> impl Iterator<Item = (Place, &Fact<'p>, &BatchValues)> {
        let fields = self.rows_with(Field::Records).filter_map(|(row, fact)| Some((row.place()?, fact)));
        fields.flat_map(|(place, fact)| {
            let before = |position| self.values.partition_point(|batch| batch.span.start < position);
            let batches = self.values.get(before(fact.span.start)..before(fact.span.end())).unwrap_or_default();
            batches.iter().map(move |batch| (place, fact, batch))
        })
    }

    pub(crate) fn is_verified(&self) -> bool {
        !self.values.is_empty()
    }

    /// Decides for each partition whether the filter selects it.
    pub(crate) fn select_partitions(&mut self, mut is_selected: impl FnMut(Row<'_, 'p>, Place) -> bool) {
        let rows: Vec<u32> =
            self.partitions().filter(|(row, place)| !is_selected(*row, *place)).map(|(row, _)| row.row).collect();
        for row in rows {
            if let Some(row) = self.rows.get_mut(row as usize) {
                row.is_selected = false;
            }
        }
    }

    /// Counts only some records: `selected` returns how many of a batch.
    pub(crate) fn select_records(&mut self, frame: &[u8], selected: impl Fn(&Batch) -> u32) {
        let mut batches = self.batches.iter_mut().peekable();
        for carried in &mut self.carried {
            carried.selected = RecordsOverview::default();
            while let Some(batch) = batches.next_if(|batch| batch.row == carried.row) {
                batch.selected = selected(batch);
                if let Some(bytes) = batch.bytes(frame).filter(|_| batch.selected > 0) {
                    let mut overview = RecordsOverview::of(bytes);
                    overview.records = batch.selected.into();
                    carried.selected.add(&overview);
                }
            }
        }
    }

    /// Whether it has an error code that isn't routine, or refuses a login without one.
    pub(crate) fn has_failure(&self) -> bool {
        self.has_error_token || self.rows_with(Field::Error).any(|(_, error)| !error.is_routine())
    }

    /// The first error code.
    pub fn error(&self) -> Option<i64> {
        self.rows_with(Field::Error).next().map(|(_, error)| error.int())
    }

    /// The first error with one of these codes.
    pub(crate) fn error_among(&self, codes: &[i64]) -> Option<&Fact<'p>> {
        self.rows_with(Field::Error).map(|(_, error)| error).find(|error| codes.contains(&error.int()))
    }

    /// The value of a field if the message names just one: the group of a request, or its only topic.
    pub fn single(&self, field: Field) -> Option<Symbol> {
        let mut names = self.rows_with(field).filter_map(|(_, fact)| fact.name());
        let first = names.next()?;
        names.all(|name| name == first).then_some(first)
    }

    /// Brokers don't answer Produce requests with `acks=0`.
    pub(crate) fn expects_response(&self) -> bool {
        self.key != Some(ApiKey::PRODUCE) || !self.has_misread_acks_0 && self.top().int(Field::Acks) != Some(0)
    }

    pub fn has(&self, field: Field) -> bool {
        self.fields & 1 << field as u8 != 0
    }

    fn facts_if(&self, field: Field) -> &[Fact<'p>] {
        if self.has(field) { &self.facts } else { &[] }
    }

    /// JSON path of a value, as in `topics[0].name`. Empty for array elements.
    pub fn path(&self, fact: &Fact<'p>) -> String {
        let mut elements = Vec::new();
        let mut next = self.rows.get(fact.row as usize);
        while let Some(row) = next.filter(|row| row.parent != NONE) {
            elements.push(row.element);
            next = self.rows.get(row.parent as usize);
        }
        let mut path = String::new();
        for name in fact.schema.iter().flat_map(|schema| schema.path.split('.').skip(1)) {
            if !path.is_empty() {
                path.push('.');
            }
            path.push_str(&json_name(name));
            if let Some(element) = elements.pop().filter(|element| *element != NONE) {
                // Writing to a string can't fail.
                let _ = write!(path, "[{element}]");
            }
        }
        path
    }

    /// Replaces the numbers of names.
    pub fn rename(&mut self, symbol: impl Fn(Symbol) -> Symbol) {
        self.client_id = self.client_id.map(&symbol);
        let rename_facts = |facts: &mut [Fact<'_>]| {
            for fact in facts {
                if let FactValue::Name(name) = &mut fact.value {
                    *name = symbol(*name);
                }
            }
        };
        rename_facts(&mut self.facts);
        for repaired in &mut self.repaired {
            rename_facts(&mut repaired.facts);
        }
    }

    /// A topic id may get its name between a request and the response. The models join the two by their partitions, so the
    /// response takes the symbols of its request.
    pub(crate) fn adopt_topics_of(&mut self, request: &Self, names: &Symbols) {
        let asked = request.rows_with(Field::Topic).filter_map(|(_, topic)| topic.name());
        let ids_by_name: HashMap<Symbol, Symbol> =
            asked.map(|topic| (names.united(topic), topic)).filter(|(name, id)| name != id).collect();
        if ids_by_name.is_empty() {
            return;
        }
        for fact in self.facts.iter_mut().filter(|fact| fact.field == Field::Topic) {
            if let FactValue::Name(name) = &mut fact.value {
                *name = ids_by_name.get(name).copied().unwrap_or(*name);
            }
        }
    }

    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        size_of::<Self>()
            + size_of_val(&*self.rows)
            + size_of_val(&*self.facts)
            + size_of_val(&*self.carried)
            + size_of_val(&*self.batches)
            + size_of_val(&*self.survivors)
            + self.validated.size()
            + self.frame.len()
            + self.repaired.iter().map(Self::size).sum::<usize>()
            + self.step.as_ref().map_or(0, |step| step.size())
            + 2 * size_of_val(&*self.statements)
            + self.changes.iter().map(Change::size).sum::<usize>()
            + self.outline.as_ref().map_or(0, |it| it.outline.size())
            + self.leaders.as_ref().map_or(0, |list| list.size)
            + self.values.iter().map(BatchValues::size).sum::<usize>()
    }
}

impl Needs {
    /// Whether the models learn anything from a message or the other half of its exchange.
    pub(crate) fn concerns(self, message: &Observation<'_>) -> bool {
        match message.key {
            _ if self.connections => true,
            Some(ApiKey::METADATA) => self.leaders || self.groups,
            Some(ApiKey::API_VERSIONS) | None => false,
            Some(_) => true,
        }
    }
}

impl<'p> Fact<'p> {
    pub(crate) fn schema(&self) -> Option<&'p protocol::Field> {
        self.schema
    }

    /// Whether an error code is a step of the protocol.
    pub fn is_routine(&self) -> bool {
        self.schema.is_some_and(|field| field.is_routine(self.int()))
    }

    /// The value of a number; 0 for names.
    pub fn int(&self) -> i64 {
        if let FactValue::Int(value) = self.value { value } else { 0 }
    }

    /// The value of a field in milliseconds.
    pub(crate) fn nanoseconds(&self) -> i64 {
        self.int().saturating_mul(Time::MILLISECOND)
    }

    pub fn name(&self) -> Option<Symbol> {
        if let FactValue::Name(name) = self.value { Some(name) } else { None }
    }
}

impl<'o, 'p> Row<'o, 'p> {
    /// The value of a field in this struct or, if it has none, in those around it.
    #[inline]
    pub fn get(mut self, field: Field) -> Option<&'o Fact<'p>> {
        if !self.observation.has(field) {
            return None;
        }
        loop {
            let Observation { rows, facts, .. } = self.observation;
            let row = rows.get(self.row as usize)?;
            let own = match field {
                Field::Topic => facts.get(row.topic as usize),
                Field::Partition => facts.get(row.partition as usize),
                _ if row.fields & RowData::bit(field) == 0 => None,
                _ => self.all(field).next(),
            };
            if own.is_some() {
                return own;
            }
            self.row = row.parent;
        }
    }

    /// The values of a field in this struct, the last one first. Arrays of numbers have several.
    pub fn all(self, field: Field) -> impl Iterator<Item = &'o Fact<'p>> {
        let fact = |index: u32| self.observation.facts.get(index as usize);
        let last = self.observation.rows.get(self.row as usize).and_then(|row| fact(row.last));
        std::iter::successors(last, move |next| fact(next.previous)).filter(move |fact| fact.field == field)
    }

    /// The topic and partition that the struct is about.
    pub fn place(self) -> Option<Place> {
        self.name(Field::Topic).zip(self.int(Field::Partition))
    }

    pub fn is_selected(self) -> bool {
        self.observation.rows.get(self.row as usize).is_some_and(|row| row.is_selected)
    }

    /// The records of a partition.
    pub(crate) fn carried(self) -> Option<&'o Carried> {
        let carried = &self.observation.carried;
        carried.get(carried.binary_search_by_key(&self.row, |carried| carried.row).ok()?)
    }

    pub fn batches(self) -> &'o [Batch] {
        let batches = &self.observation.batches;
        let [start, end] = [self.row, self.row + 1].map(|row| batches.partition_point(|batch| batch.row < row));
        batches.get(start..end).unwrap_or_default()
    }

    #[inline]
    pub fn int(self, field: Field) -> Option<i64> {
        match self.get(field)?.value {
            FactValue::Int(value) => Some(value),
            FactValue::Name(_) => None,
        }
    }

    #[inline]
    pub fn name(self, field: Field) -> Option<Symbol> {
        self.get(field)?.name()
    }
}
