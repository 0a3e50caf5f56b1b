//! Reads what statistics need from messages: errors, records by topic, groups, client software.
//!
//! One pass over a message finds all of it and decodes nothing else.

use kafkascope_protocol::dissect::{
    DecodeOptions, Fault, FaultKind, FaultSummary, Member, RecordsOverview, Span, Value, Visitor, dissect,
    dissect_records,
};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection, Selector};
use kafkascope_traffic::conversation::Message;

/// A value from a message.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Fact<'v> {
    /// An error code other than 0.
    Error(i64),
    /// Name of a topic that is written or read. Its records follow.
    Topic(&'v [u8]),
    /// Id of such a topic.
    TopicId([u8; 16]),
    /// Record batches of a partition.
    Records(RecordsOverview),
    /// Group id.
    Group(&'v [u8]),
    /// Member id.
    Member(&'v [u8]),
    /// The generation of a classic group, or the epoch of a member. Not positive if there is none.
    Generation(i64),
    /// Name of the client library.
    SoftwareName(&'v [u8]),
    /// Version of the client library.
    SoftwareVersion(&'v [u8]),
}

/// Purpose of a selected field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Error,
    Topic,
    Records,
    Group,
    Member,
    Generation,
    SoftwareName,
    SoftwareVersion,
}

/// Message (`request` and `response` stand for all of them), path and purpose. Fields that a version doesn't have are
/// ignored.
static FIELDS: &[(&str, &str, Role)] = &[
    ("request", "groupId", Role::Group),
    ("request", "memberId", Role::Member),
    ("request", "generationId", Role::Generation),
    ("request", "generationIdOrMemberEpoch", Role::Generation),
    ("request", "memberEpoch", Role::Generation),
    ("OffsetFetchRequest", "groups.groupId", Role::Group),
    ("LeaveGroupRequest", "members.memberId", Role::Member),
    ("JoinGroupResponse", "generationId", Role::Generation),
    ("response", "memberEpoch", Role::Generation),
    ("ApiVersionsRequest", "clientSoftwareName", Role::SoftwareName),
    ("ApiVersionsRequest", "clientSoftwareVersion", Role::SoftwareVersion),
    ("ProduceRequest", "topicData.name", Role::Topic),
    ("ProduceRequest", "topicData.topicId", Role::Topic),
    ("ProduceRequest", "topicData.partitionData.records", Role::Records),
    ("FetchRequest", "topics.topic", Role::Topic),
    ("FetchRequest", "topics.topicId", Role::Topic),
    ("FetchResponse", "responses.topic", Role::Topic),
    ("FetchResponse", "responses.topicId", Role::Topic),
    ("FetchResponse", "responses.partitions.records", Role::Records),
    ("ShareFetchRequest", "topics.topicId", Role::Topic),
    ("ShareFetchResponse", "responses.topicId", Role::Topic),
    ("ShareFetchResponse", "responses.partitions.records", Role::Records),
];

/// Reads facts from messages.
#[derive(Debug)]
pub struct FactReader<'p> {
    catalog: &'p Catalog,
    selections: PlanMap<'p, Selection<'p, Role>>,
}

impl<'p> FactReader<'p> {
    pub fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, selections: PlanMap::default() }
    }

    /// Passes the facts of a message to a function, in message order.
    pub fn read(&mut self, message: &Message<'_, 'p>, receive: impl FnMut(Fact<'_>)) -> FaultSummary {
        let mut consumer = Consumer { catalog: self.catalog, receive, faults: FaultSummary::default() };
        let Some(plan) = message.layout.body else {
            dissect::<dyn Visitor>(&message.layout, message.frame, &mut consumer);
            return consumer.faults;
        };
        let selection = self.selections.get_or_insert_with(plan, || select(plan, message.side()));
        let mut selector = Selector::new(selection, message.frame, consumer);
        dissect(&message.layout, message.frame, &mut selector);
        selector.consumer.faults
    }
}

fn select(plan: &Plan, side: Side) -> Selection<'_, Role> {
    let mut selection = Selection::new(plan);
    for (message, path, role) in FIELDS {
        if (*message == &*plan.name || *message == side.as_str())
            && let Some((path, _)) = FieldPath::parse(path)
        {
            selection.select(ScopeId::TOP, &path, *role);
        }
    }
    if side == Side::Response {
        selection.select_errors(Role::Error);
    }
    selection
}

/// Turns fields into facts.
struct Consumer<'p, F> {
    catalog: &'p Catalog,
    receive: F,
    faults: FaultSummary,
}

impl<'p, F: FnMut(Fact<'_>)> FieldConsumer<'p, Role> for Consumer<'p, F> {
    #[inline]
    fn field(&mut self, role: &Role, _: Member<'p>, value: FieldValue<'_>, _: Span) {
        let FieldValue::Value(value) = value else { return };
        let fact = match (*role, value) {
            (Role::Error, Value::Int(0)) => return,
            (Role::Error, Value::Int(code)) => Fact::Error(code),
            (Role::Generation, Value::Int(number)) => Fact::Generation(number),
            (Role::Topic, Value::Uuid(id)) => Fact::TopicId(id),
            (Role::Topic, Value::String(Some(name))) => Fact::Topic(name),
            (Role::Group, Value::String(Some(name))) => Fact::Group(name),
            (Role::Member, Value::String(Some(name))) => Fact::Member(name),
            (Role::SoftwareName, Value::String(Some(name))) => Fact::SoftwareName(name),
            (Role::SoftwareVersion, Value::String(Some(version))) => Fact::SoftwareVersion(version),
            (Role::Records, Value::Records(Some(records))) => Fact::Records(overview(self.catalog, records)),
            _ => return,
        };
        (self.receive)(fact);
    }

    // The same options as for summaries, so that both find the same faults.
    #[inline]
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions { internal_only: true, ..DecodeOptions::new(self.catalog) })
    }

    fn fault(&mut self, fault: &Fault) {
        self.faults.faulty |= !matches!(fault.kind, FaultKind::Truncated { .. });
    }
}

/// For messages without a known layout.
impl<F> Visitor<'_> for Consumer<'_, F> {
    fn fault(&mut self, fault: &Fault) {
        self.faults.faulty |= !matches!(fault.kind, FaultKind::Truncated { .. });
    }
}

/// Statistics of records, with the number of records in compressed legacy messages, whose headers don't state it.
pub fn overview(catalog: &Catalog, records: &[u8]) -> RecordsOverview {
    let mut overview = RecordsOverview::of(records);
    if overview.compressed_messages == 0 {
        return overview;
    }
    let mut counter = RecordCounter { catalog, records: 0 };
    dissect_records::<dyn Visitor>(records, &mut counter);
    overview.records = counter.records;
    overview
}

struct RecordCounter<'p> {
    catalog: &'p Catalog,
    records: u64,
}

impl<'p> Visitor<'p> for RecordCounter<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions::new(self.catalog))
    }

    fn record(&mut self, _: i64, _: i64) {
        self.records += 1;
    }
}
