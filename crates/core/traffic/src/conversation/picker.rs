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
    /// The error code of a partition in a Produce response.
    ProduceError,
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
        selection.read((layout, frame), u64::MAX, &mut Consumer { receive, position: 0, received: 0 })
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
        _ if *field.path == *"ProduceResponse.Responses.PartitionResponses.ErrorCode" => Pick::ProduceError,
        _ if matches!(&*field.path, "JoinGroupResponse.ErrorCode" | "SyncGroupResponse.ErrorCode") => Pick::GroupError,
        _ => return None,
    })
}

/// Passes on each value once. Receivers change sessions and backlogs, which would be costly to undo, so the values that
/// are repeated after a reset are left out instead.
struct Consumer<'r> {
    receive: Receiver<'r>,
    /// The number of values in the current pass over the message.
    position: usize,
    /// The number of values that the receiver got before the reset.
    received: usize,
}

impl<'p> FieldConsumer<'p, Pick> for Consumer<'_> {
    #[inline]
    fn field(&mut self, pick: &Pick, _: Member<'p>, value: FieldValue<'_>, span: Span) {
        let FieldValue::Value(value) = value else { return };
        self.position += 1;
        if self.position > self.received {
            (self.receive)(*pick, value, span);
        }
    }

    fn reset(&mut self) {
        self.received = std::mem::take(&mut self.position);
    }

    fn checks_only(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::{self, Header, from_json};
    use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
    use serde_json::json;

    use super::*;

    #[test]
    fn passes_on_each_value_once_if_the_decoder_takes_over() {
        let catalog = Catalog::builtin();
        let layout = MessageLayout::new(&catalog, catalog.plan("FetchRequest", 12).unwrap(), Side::Request);
        let body = json!({ "topics": [{ "topic": "a", "partitions": [{ "partition": 1 }, { "partition": 2 }] }] });
        let body = from_json(catalog.schema_for("FetchRequest", 12).unwrap(), layout.body.unwrap(), &body).unwrap();
        let mut frame = encode::frame(&catalog, ApiKey::FETCH, Side::Request, 12, &Header::default(), &body).unwrap();
        let picks = |frame: &[u8]| {
            let mut picks = Vec::new();
            Picker::default().read(&layout, frame, &mut |pick, _, span| picks.push((pick, span)));
            picks
        };
        let expected = picks(&frame);
        assert_eq!(expected.iter().filter(|(pick, _)| *pick == Pick::Partition).count(), 2);
        // Announces a tagged field that isn't there.
        *frame.last_mut().unwrap() = 1;
        assert_eq!(picks(&frame), expected);
    }
}
