//! What findings need to know about a message: its envelope and selected fields, with their positions.
//!
//! Worker threads read [`Observation`]s from messages. Nothing else is decoded.

use std::fmt::Write;
use std::net::SocketAddr;

pub(super) use super::symbols::Client;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{
    BatchInfo, Codec, DecodeOptions, Fault, FaultKind, Interest, Member, RecordsOverview, Span, Value, Visitor,
    dissect, uuid_text,
};
use kafkascope_protocol::protocol::{self, ApiKey, Catalog, Meaning, Plan, Side, json_name};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection, Selector};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::batch::{RECORD_BATCH_OVERHEAD, batch_header};
use kafkascope_traffic::conversation::{AnsweredRequest, Message};

use super::symbols::Symbol;
use crate::bounded::Names;

/// What a selected value means. Fields with the same meaning have different names in different messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Field {
    /// An error code other than 0.
    Error,
    /// The broker's explanation of an error.
    ErrorMessage,
    /// How long the client has to pause, in milliseconds; not 0.
    Throttle,
    /// Name of a topic, or its id if the name isn't known.
    Topic,
    Partition,
    Group,
    Member,
    /// The `group.instance.id` of a static member.
    Instance,
    /// Generation of a classic group, or epoch of a member.
    Generation,
    /// Why a member joined or left.
    Reason,
    SessionTimeout,
    RebalanceTimeout,
    /// `consumer`, `connect` or other.
    ProtocolType,
    /// The assignor that the group uses.
    ProtocolName,
    Transaction,
    /// The group or transaction whose coordinator is looked up.
    CoordinatorKey,
    /// What the key is: 1 for a transaction.
    CoordinatorType,
    TransactionTimeout,
    Committed,
    Acks,
    /// Number of records in a partition's batches.
    Records,
    /// Total size of the batches.
    RecordBytes,
    /// Number of batches.
    Batches,
    /// Number of batches with a wrong checksum; not 0.
    WrongCrcs,
    /// Number of batches with an unknown codec or a wrong number of records; not 0.
    InvalidContents,
    /// The batches end at one with an invalid length or magic byte: 1.
    InvalidBatch,
    /// The batches are compressed: 0 or 1.
    Compressed,
    /// Percentage of printable characters in a sample of an uncompressed batch.
    Text,
    ProducerId,
    ProducerEpoch,
    /// Sequence number of the first record of a batch.
    Sequence,
    /// Checksum of a batch without a sequence number.
    Checksum,
    ReplicaId,
    MaxWait,
    MinBytes,
    MaxBytes,
    PartitionMaxBytes,
    SessionId,
    SessionEpoch,
    /// Rack of a client or broker.
    Rack,
    FetchOffset,
    HighWatermark,
    LastStableOffset,
    LogStartOffset,
    PreferredReplica,
    /// Id of a partition's leader.
    Leader,
    /// Id of a broker that has all records of a partition.
    InSyncReplica,
    NodeId,
    Host,
    Port,
    /// An API that a broker supports, with its latest version.
    ApiKey,
    MaxVersion,
    Mechanism,
    SessionLifetime,
    SoftwareName,
    SoftwareVersion,
    /// Id of the cluster.
    Cluster,
}

/// Message (`request` and `response` stand for all of them), path and meaning. Fields that a version doesn't have are
/// ignored. Topics, groups, transactions and partitions are selected in all requests, and in responses with errors.
static FIELDS: &[(&str, &str, Field)] = &[
    ("request", "memberId", Field::Member),
    ("request", "groupInstanceId", Field::Instance),
    ("request", "generationId", Field::Generation),
    ("request", "generationIdOrMemberEpoch", Field::Generation),
    ("request", "memberEpoch", Field::Generation),
    ("response", "throttleTimeMs", Field::Throttle),
    ("response", "memberEpoch", Field::Generation),
    ("ApiVersionsRequest", "clientSoftwareName", Field::SoftwareName),
    ("ApiVersionsRequest", "clientSoftwareVersion", Field::SoftwareVersion),
    ("ApiVersionsResponse", "apiKeys.apiKey", Field::ApiKey),
    ("ApiVersionsResponse", "apiKeys.maxVersion", Field::MaxVersion),
    ("MetadataResponse", "brokers.nodeId", Field::NodeId),
    ("MetadataResponse", "brokers.host", Field::Host),
    ("MetadataResponse", "brokers.port", Field::Port),
    ("MetadataResponse", "brokers.rack", Field::Rack),
    ("MetadataResponse", "clusterId", Field::Cluster),
    ("MetadataResponse", "topics.name", Field::Topic),
    ("MetadataResponse", "topics.partitions.partitionIndex", Field::Partition),
    ("MetadataResponse", "topics.partitions.leaderId", Field::Leader),
    ("MetadataResponse", "topics.partitions.isrNodes[]", Field::InSyncReplica),
    ("ProduceRequest", "acks", Field::Acks),
    ("ProduceRequest", "topicData.partitionData.records", Field::Records),
    ("FetchRequest", "replicaId", Field::ReplicaId),
    ("FetchRequest", "replicaState.replicaId", Field::ReplicaId),
    ("FetchRequest", "maxWaitMs", Field::MaxWait),
    ("FetchRequest", "minBytes", Field::MinBytes),
    ("FetchRequest", "maxBytes", Field::MaxBytes),
    ("FetchRequest", "sessionId", Field::SessionId),
    ("FetchRequest", "sessionEpoch", Field::SessionEpoch),
    ("FetchRequest", "rackId", Field::Rack),
    ("FetchRequest", "topics.partitions.fetchOffset", Field::FetchOffset),
    ("FetchRequest", "topics.partitions.partitionMaxBytes", Field::PartitionMaxBytes),
    ("FetchResponse", "sessionId", Field::SessionId),
    ("FetchResponse", "responses.topic", Field::Topic),
    ("FetchResponse", "responses.topicId", Field::Topic),
    ("FetchResponse", "responses.partitions.partitionIndex", Field::Partition),
    ("FetchResponse", "responses.partitions.highWatermark", Field::HighWatermark),
    ("FetchResponse", "responses.partitions.lastStableOffset", Field::LastStableOffset),
    ("FetchResponse", "responses.partitions.logStartOffset", Field::LogStartOffset),
    ("FetchResponse", "responses.partitions.preferredReadReplica", Field::PreferredReplica),
    ("FetchResponse", "responses.partitions.records", Field::Records),
    ("ShareFetchResponse", "responses.topicId", Field::Topic),
    ("ShareFetchResponse", "responses.partitions.records", Field::Records),
    ("FindCoordinatorRequest", "key", Field::CoordinatorKey),
    ("FindCoordinatorRequest", "keyType", Field::CoordinatorType),
    ("FindCoordinatorResponse", "coordinators.key", Field::CoordinatorKey),
    ("JoinGroupRequest", "sessionTimeoutMs", Field::SessionTimeout),
    ("JoinGroupRequest", "rebalanceTimeoutMs", Field::RebalanceTimeout),
    ("JoinGroupRequest", "protocolType", Field::ProtocolType),
    ("JoinGroupRequest", "reason", Field::Reason),
    ("JoinGroupResponse", "generationId", Field::Generation),
    ("JoinGroupResponse", "protocolName", Field::ProtocolName),
    ("JoinGroupResponse", "memberId", Field::Member),
    ("LeaveGroupRequest", "members.memberId", Field::Member),
    ("LeaveGroupRequest", "members.groupInstanceId", Field::Instance),
    ("LeaveGroupRequest", "members.reason", Field::Reason),
    ("ConsumerGroupHeartbeatRequest", "instanceId", Field::Instance),
    ("ConsumerGroupHeartbeatRequest", "rebalanceTimeoutMs", Field::RebalanceTimeout),
    ("InitProducerIdRequest", "transactionTimeoutMs", Field::TransactionTimeout),
    ("InitProducerIdRequest", "producerId", Field::ProducerId),
    ("InitProducerIdResponse", "producerId", Field::ProducerId),
    ("InitProducerIdResponse", "producerEpoch", Field::ProducerEpoch),
    ("AddPartitionsToTxnRequest", "v3AndBelowProducerId", Field::ProducerId),
    ("AddPartitionsToTxnRequest", "transactions.producerId", Field::ProducerId),
    ("EndTxnRequest", "producerId", Field::ProducerId),
    ("EndTxnRequest", "committed", Field::Committed),
    ("SaslHandshakeRequest", "mechanism", Field::Mechanism),
    ("SaslAuthenticateResponse", "sessionLifetimeMs", Field::SessionLifetime),
];

/// A message, reduced to what findings need.
#[derive(Debug)]
#[allow(clippy::struct_excessive_bools, reason = "independent properties")]
pub(crate) struct Observation<'p> {
    /// Number of the message.
    pub index: u64,
    pub time: Time,
    /// Number of the connection.
    pub connection: u64,
    pub client: SocketAddr,
    pub broker: SocketAddr,
    /// For a response, that of its request.
    pub client_id: Option<Symbol>,
    pub side: Side,
    /// `None` for SASL tokens and unknown APIs.
    pub key: Option<ApiKey>,
    pub version: i16,
    /// A request in a version that Kafka 4 doesn't support any more.
    pub(crate) is_removed: bool,
    /// Bytes are missing, or the start was inferred, or the version is unknown. Absent values mean nothing then.
    pub is_incomplete: bool,
    /// Its layout is known, and all of its bytes were captured.
    pub is_decoded: bool,
    pub(crate) has_corrupt_batch: bool,
    /// For a response: the request that it answers, and the latency.
    pub answers: Option<AnsweredRequest>,
    /// The first fault that isn't due to missing bytes.
    pub fault: Option<Box<Fault>>,
    rows: Vec<RowData>,
    facts: Vec<Fact<'p>>,
}

/// A selected value.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Fact<'p> {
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
    /// Its last fact.
    last: u32,
}

const NONE: u32 = u32::MAX;
/// Maximum number of selected values of a message. Further ones are ignored.
const MAX_FACTS: usize = 1 << 16;
/// Bytes of a batch that are examined for text.
const SAMPLE: usize = 1024;

/// A struct of an [`Observation`], for looking up its values.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Row<'o, 'p> {
    observation: &'o Observation<'p>,
    row: u32,
}

impl<'p> Observation<'p> {
    pub(crate) fn is_request(&self) -> bool {
        self.side == Side::Request
    }

    pub(crate) fn sender(&self) -> Client {
        self.client_id.map_or(Client::Address(self.client.ip()), Client::Id)
    }

    /// Some values were ignored because there were too many.
    pub(super) fn is_limited(&self) -> bool {
        self.facts.len() >= MAX_FACTS
    }

    /// The fields of the message itself.
    pub(crate) fn top(&self) -> Row<'_, 'p> {
        Row { observation: self, row: 0 }
    }

    /// The structs that have a value of this field, in wire order.
    pub(crate) fn rows_with(&self, field: Field) -> impl Iterator<Item = (Row<'_, 'p>, &Fact<'p>)> {
        let facts = self.facts.iter().filter(move |fact| fact.field == field);
        facts.map(|fact| (Row { observation: self, row: fact.row }, fact))
    }

    /// The value of a field if the message names just one: the group of a request, or its only topic.
    pub(crate) fn single(&self, field: Field) -> Option<Symbol> {
        let mut names = self.rows_with(field).filter_map(|(_, fact)| fact.name());
        let first = names.next()?;
        names.all(|name| name == first).then_some(first)
    }

    /// All names in the message, and what they are.
    pub(super) fn names(&self) -> impl Iterator<Item = (Field, Symbol)> {
        self.facts.iter().filter_map(|fact| Some((fact.field, fact.name()?)))
    }

    /// Brokers don't answer Produce requests with `acks=0`.
    pub(super) fn expects_response(&self) -> bool {
        self.key != Some(ApiKey::PRODUCE) || self.top().int(Field::Acks) != Some(0)
    }

    pub(crate) fn has(&self, field: Field) -> bool {
        self.facts.iter().any(|fact| fact.field == field)
    }

    /// JSON path of a value, as in `topics[0].name`. Empty for array elements.
    pub(super) fn path(&self, fact: &Fact<'p>) -> String {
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
    pub(super) fn rename(&mut self, symbol: impl Fn(Symbol) -> Symbol) {
        self.client_id = self.client_id.map(&symbol);
        for fact in &mut self.facts {
            if let FactValue::Name(name) = &mut fact.value {
                *name = symbol(*name);
            }
        }
    }

    /// Approximate size in memory.
    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.rows) + size_of_val(&*self.facts)
    }
}

impl Fact<'_> {
    /// The value of a number; 0 for names.
    pub(crate) fn int(&self) -> i64 {
        if let FactValue::Int(value) = self.value { value } else { 0 }
    }

    pub(crate) fn name(&self) -> Option<Symbol> {
        if let FactValue::Name(name) = self.value { Some(name) } else { None }
    }
}

impl<'o, 'p> Row<'o, 'p> {
    /// The value of a field in this struct or, if it has none, in those around it.
    pub(crate) fn get(mut self, field: Field) -> Option<&'o Fact<'p>> {
        loop {
            if let Some(fact) = self.all(field).next() {
                return Some(fact);
            }
            self.row = self.observation.rows.get(self.row as usize)?.parent;
        }
    }

    /// The values of a field in this struct, the last one first. Arrays of numbers have several.
    pub(crate) fn all(self, field: Field) -> impl Iterator<Item = &'o Fact<'p>> {
        let fact = |index: u32| self.observation.facts.get(index as usize);
        let last = self.observation.rows.get(self.row as usize).and_then(|row| fact(row.last));
        std::iter::successors(last, move |next| fact(next.previous)).filter(move |fact| fact.field == field)
    }

    pub(crate) fn int(self, field: Field) -> Option<i64> {
        match self.get(field)?.value {
            FactValue::Int(value) => Some(value),
            FactValue::Name(_) => None,
        }
    }

    pub(crate) fn name(self, field: Field) -> Option<Symbol> {
        self.get(field)?.name()
    }
}

/// Buffers of examined observations. Freeing them on another thread would take longer than examining them.
#[derive(Debug, Default)]
pub(super) struct SpareBuffers<'p>(Vec<(Vec<RowData>, Vec<Fact<'p>>)>);

impl<'p> SpareBuffers<'p> {
    pub(super) fn add(&mut self, Observation { mut rows, mut facts, .. }: Observation<'p>) {
        const MAX_BUFFERS: usize = 2048;
        const MAX_CAPACITY: usize = 16;
        if self.0.len() < MAX_BUFFERS && rows.capacity().max(facts.capacity()) <= MAX_CAPACITY {
            rows.clear();
            facts.clear();
            self.0.push((rows, facts));
        }
    }
}

/// Reads observations on one thread.
#[derive(Debug)]
pub(super) struct ObservationReader<'p> {
    catalog: &'p Catalog,
    show_secrets: bool,
    selections: PlanMap<'p, (Selection<'p, Field>, Option<ScopeId>)>,
    /// The oldest versions in Kafka 4, by API key.
    oldest: Vec<i16>,
}

impl<'p> ObservationReader<'p> {
    pub(super) fn new(catalog: &'p Catalog, show_secrets: bool) -> Self {
        let keys = 0..=catalog.apis().iter().map(|api| api.key.0).max().unwrap_or(0);
        let oldest = keys.map(|key| catalog.oldest_in_kafka_4(ApiKey(key)).unwrap_or(0)).collect();
        Self { catalog, show_secrets, selections: PlanMap::default(), oldest }
    }

    /// Reads a message. Its names are added to `names`.
    pub(super) fn read(
        &mut self,
        message: &Message<'_, 'p>,
        names: &mut Names,
        spare: &mut SpareBuffers<'p>,
    ) -> Observation<'p> {
        let shown = message
            .client_id()
            .map(|id| id.get(self.show_secrets).unwrap_or(b"(withheld)"))
            .filter(|id| !id.is_empty());
        let (rows, facts) = spare.0.pop().unwrap_or_default();
        let observation = Observation {
            index: message.index,
            time: message.time,
            connection: message.connection.0,
            client: message.client,
            broker: message.broker,
            client_id: shown.map(|id| Symbol(names.add(Some(id)))),
            side: message.side(),
            key: message.key(),
            version: message.version().unwrap_or(-1),
            is_removed: self.is_removed(message),
            is_incomplete: message.missing > 0 || message.inferred || message.assumed_version.is_some(),
            is_decoded: message.layout.body.is_some() && message.missing == 0,
            has_corrupt_batch: false,
            answers: message.request,
            fault: None,
            rows,
            facts,
        };
        let mut collector =
            Collector { catalog: self.catalog, message, names, observation, current: NONE, optional: None };
        match message.layout.body {
            Some(plan) => {
                let (selection, optional) = self.selections.get_or_insert_with(plan, || select(plan, message.side()));
                collector.optional = *optional;
                let mut selector = Selector::new(selection, message.frame, collector);
                dissect(&message.layout, message.frame, &mut selector);
                collector = selector.consumer;
            }
            None => drop(dissect::<dyn Visitor>(&message.layout, message.frame, &mut collector)),
        }
        collector.observation
    }
}

impl ObservationReader<'_> {
    fn is_removed(&self, message: &Message<'_, '_>) -> bool {
        let key = message.key().filter(|_| message.side() == Side::Request);
        let oldest = key.and_then(|key| self.oldest.get(usize::try_from(key.0).ok()?));
        oldest.zip(message.version()).is_some_and(|(oldest, version)| version < *oldest)
    }
}

/// Selects fields. Also returns the structs that are often not needed, see [`Collector::optional`].
fn select(plan: &Plan, side: Side) -> (Selection<'_, Field>, Option<ScopeId>) {
    let mut selection = Selection::new(plan);
    for (message, path, field) in FIELDS {
        if (*message == &*plan.name || *message == side.as_str())
            && let Some((path, _)) = FieldPath::parse(path)
        {
            selection.select(ScopeId::TOP, &path, *field);
        }
    }
    match side {
        Side::Request => select_subjects(&mut selection, ScopeId::TOP, plan),
        Side::Response => select_errors(&mut selection),
    }
    let optional = FieldPath::parse("topics").filter(|_| &*plan.name == "MetadataResponse");
    let optional = optional.and_then(|(path, _)| selection.select_structs(ScopeId::TOP, &path));
    (selection, optional)
}

/// What a field says about the subject of a request or an error.
fn subject(field: &protocol::Field) -> Option<Field> {
    match field.meaning? {
        Meaning::Topic | Meaning::TopicId => Some(Field::Topic),
        Meaning::Partition => Some(Field::Partition),
        Meaning::Group => Some(Field::Group),
        Meaning::Transaction => Some(Field::Transaction),
        _ => None,
    }
}

/// Selects the topics, partitions, groups and transactions of a request.
fn select_subjects<'p>(selection: &mut Selection<'p, Field>, scope: ScopeId, plan: &'p Plan) {
    let members: Vec<&'p protocol::Field> = selection.members(scope).collect();
    let is_topic = members.iter().any(|field| subject(field) == Some(Field::Topic));
    for field in members {
        if let Some(subject) = subject(field) {
            selection.select_field(scope, field, subject, Interest::All);
        }
        if plan.struct_in(field.ty).is_some_and(|inner| is_topic || inner.has_topics)
            && let Some((path, _)) = FieldPath::parse(field.key())
            && let Some(inner) = selection.select_structs(scope, &path)
        {
            select_subjects(selection, inner, plan);
        }
    }
}

/// Selects the error codes of a response, and what they are about.
fn select_errors(selection: &mut Selection<'_, Field>) {
    for scope in selection.error_scopes() {
        for field in selection.members(scope) {
            let selected = match field.meaning {
                Some(Meaning::ErrorCode) => Some(Field::Error),
                Some(Meaning::ErrorMessage) => Some(Field::ErrorMessage),
                _ => subject(field),
            };
            // Others were selected before.
            if let Some(selected) = selected.filter(|_| !selection.is_selected(scope, field)) {
                selection.select_field(scope, field, selected, Interest::Errors);
            }
        }
    }
}

/// Builds an observation.
struct Collector<'a, 'm, 'p> {
    catalog: &'p Catalog,
    message: &'a Message<'m, 'p>,
    names: &'a mut Names,
    observation: Observation<'p>,
    current: u32,
    /// Structs that are only read for their errors: topics, unless brokers are in racks.
    optional: Option<ScopeId>,
}

impl<'p> Collector<'_, '_, 'p> {
    fn add(&mut self, field: Field, member: Member<'p>, value: FactValue, span: Span) {
        if field == Field::Rack {
            self.optional = None;
        }
        let Observation { rows, facts, .. } = &mut self.observation;
        if let Some(row) = rows.get_mut(self.current as usize)
            && facts.len() < MAX_FACTS
        {
            facts.push(Fact { field, value, schema: member.field(), span, row: self.current, previous: row.last });
            row.last = facts.len() as u32 - 1;
        }
    }

    fn name(&mut self, name: &[u8]) -> FactValue {
        FactValue::Name(Symbol(self.names.add(Some(name))))
    }

    fn records(&mut self, member: Member<'p>, records: &[u8], span: Span) {
        let overview = RecordsOverview::of(records);
        let is_compressed = overview.codecs().any(|codec| codec != Codec::NONE);
        let mut add = |field, value: u64| self.add(field, member, FactValue::Int(value.cast_signed()), span);
        add(Field::Records, overview.records);
        add(Field::RecordBytes, overview.bytes);
        add(Field::Batches, overview.batches.into());
        add(Field::Compressed, is_compressed.into());
        let found = BatchInfo::verify(records, self.message.side());
        for (field, count) in [
            (Field::WrongCrcs, found.wrong_crcs),
            (Field::InvalidContents, found.invalid_contents),
            (Field::InvalidBatch, found.has_invalid_header.into()),
        ] {
            if count > 0 {
                self.observation.has_corrupt_batch = true;
                self.add(field, member, FactValue::Int(count.into()), span);
            }
        }
        if self.message.side() == Side::Response {
            return;
        }
        if !is_compressed && let Some(sample) = records.get(RECORD_BATCH_OVERHEAD..) {
            let sample = sample.get(..SAMPLE).unwrap_or(sample);
            let printable = sample.iter().filter(|byte| (b' '..=b'~').contains(byte)).count();
            let share = (printable * 100).checked_div(sample.len()).unwrap_or(0) as u64;
            self.add(Field::Text, member, FactValue::Int(share.cast_signed()), span);
        }
        let Some(header) = wire::read(records, batch_header) else { return };
        let mut add = |field, value: i64| self.add(field, member, FactValue::Int(value), span);
        if header.producer_id >= 0 {
            add(Field::ProducerId, header.producer_id);
            add(Field::ProducerEpoch, header.producer_epoch.into());
            add(Field::Sequence, header.base_sequence.into());
        } else {
            add(Field::Checksum, header.crc.into());
        }
    }
}

impl<'p> FieldConsumer<'p, Field> for Collector<'_, '_, 'p> {
    fn field(&mut self, field: &Field, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        let FieldValue::Value(value) = value else { return };
        let value = match (field, value) {
            (Field::Error | Field::Throttle, Value::Int(0)) => return,
            (Field::Records, Value::Records(Some(records))) => return self.records(member, records, span),
            (_, Value::Int(value)) => FactValue::Int(value),
            (_, Value::Uint(value)) => FactValue::Int(i64::try_from(value).unwrap_or(i64::MAX)),
            (_, Value::Bool(value)) => FactValue::Int(value.into()),
            (_, Value::String(Some(name))) if !name.is_empty() => self.name(name),
            (_, Value::Uuid(id)) if id != [0; 16] => match self.message.topics.name(id) {
                Some(name) => self.name(name.as_bytes()),
                None => self.name(uuid_text(id).as_bytes()),
            },
            _ => return,
        };
        self.add(*field, member, value, span);
    }

    fn enter(&mut self, _: ScopeId, element: Option<u32>) {
        let rows = &mut self.observation.rows;
        rows.push(RowData { parent: self.current, element: element.unwrap_or(NONE), last: NONE });
        self.current = rows.len() as u32 - 1;
    }

    fn leave(&mut self, _: ScopeId) {
        let rows = &mut self.observation.rows;
        let Some(row) = rows.get(self.current as usize).copied() else { return };
        // Most elements of responses have no errors.
        if row.last == NONE && row.parent != NONE && rows.len() as u32 - 1 == self.current {
            rows.pop();
        }
        self.current = row.parent;
    }

    // The same options as for summaries, so that both find the same faults.
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions { internal_only: true, ..DecodeOptions::new(self.catalog) })
    }

    fn interest(&self, scope: ScopeId, selected: Interest) -> Interest {
        if self.optional == Some(scope) { selected.min(Interest::Errors) } else { selected }
    }

    fn fault(&mut self, fault: &Fault) {
        if !matches!(fault.kind, FaultKind::Truncated { .. }) {
            self.observation.fault.get_or_insert_with(|| Box::new(fault.clone()));
        }
    }
}

/// For messages without a known layout.
impl<'p> Visitor<'p> for Collector<'_, '_, 'p> {
    fn fault(&mut self, fault: &Fault) {
        FieldConsumer::fault(self, fault);
    }
}
