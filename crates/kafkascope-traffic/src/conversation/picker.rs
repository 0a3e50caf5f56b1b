//! Reads the few fields that the reading thread needs, and passes over all others.

use kafkascope_protocol::dissect::{DecodeOutcome, Member, MessageLayout, Span, Value};
use kafkascope_protocol::protocol::{Field, Meaning, Plan};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, PlanMap, ScopeId, Selection};

/// The meaning of a picked field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pick {
    /// The name or id of the topic of the next partitions.
    Topic,
    Partition,
    /// The same for partitions that leave a fetch session.
    ForgottenTopic,
    ForgottenPartition,
    Records,
    BaseOffset,
    HighWatermark,
    LastStableOffset,
    ReplicaId,
    SessionEpoch,
    /// The error code of a JoinGroup or SyncGroup response.
    GroupError,
}

/// Receives the values in wire order, each with its position in the frame.
pub(super) type Receiver<'r> = &'r mut dyn FnMut(Pick, Value<'_>, Span);

#[derive(Debug, Default)]
pub(super) struct Picker<'p> {
    selections: PlanMap<'p, Selection<'p, Pick>>,
}

impl<'p> Picker<'p> {
    /// Reads a message up to its first fault.
    pub(super) fn read(&mut self, layout: &MessageLayout<'p>, frame: &[u8], receive: Receiver<'_>) -> DecodeOutcome {
        let Some(plan) = layout.body else {
            return DecodeOutcome { undecoded: frame.len() as u32, ..Default::default() };
        };
        let selection = self.selections.get_or_insert_with(plan, || select(plan));
        selection.read((layout, frame), u64::MAX, &mut Consumer(receive))
    }
}

fn select(plan: &Plan) -> Selection<'_, Pick> {
    let mut selection = Selection::new(plan);
    FieldPath::for_each(plan, |path, field, _| {
        if let Some(pick) = pick(field, path.elements) {
            selection.select(ScopeId::TOP, path, pick);
        }
    });
    selection
}

fn pick(field: &Field, is_array: bool) -> Option<Pick> {
    let is_forgotten = field.path.starts_with("FetchRequest.ForgottenTopicsData.");
    Some(match (field.meaning, &*field.name) {
        (Some(Meaning::Topic | Meaning::TopicId), _) if is_forgotten => Pick::ForgottenTopic,
        _ if is_forgotten => Pick::ForgottenPartition,
        _ if is_array => return None,
        (Some(Meaning::Topic | Meaning::TopicId), _) => Pick::Topic,
        (Some(Meaning::Partition), _) => Pick::Partition,
        _ if *field.type_name == *"records" => Pick::Records,
        (_, "BaseOffset") => Pick::BaseOffset,
        (_, "HighWatermark") if field.tag.is_none() => Pick::HighWatermark,
        (_, "LastStableOffset") => Pick::LastStableOffset,
        (_, "ReplicaId") => Pick::ReplicaId,
        (_, "SessionEpoch") => Pick::SessionEpoch,
        _ if matches!(&*field.path, "JoinGroupResponse.ErrorCode" | "SyncGroupResponse.ErrorCode") => Pick::GroupError,
        _ => return None,
    })
}

struct Consumer<'r>(Receiver<'r>);

impl<'p> FieldConsumer<'p, Pick> for Consumer<'_> {
    #[inline]
    fn field(&mut self, pick: &Pick, _: Member<'p>, value: FieldValue<'_>, span: Span) {
        if let FieldValue::Value(value) = value {
            (self.0)(*pick, value, span);
        }
    }

    fn checks_only(&self) -> bool {
        true
    }
}
