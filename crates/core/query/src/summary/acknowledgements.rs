//! What a share consumer does with its records, as `RELEASE jobs[0] at 2,5-7`.
//!
//! No rule can say that: an acknowledgement has either one type for all of its offsets, or a type for each.

use std::fmt::Write;

use kafkascope_protocol::dissect::{TopicId, TopicNames, Value};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::select::FieldValue;

use super::slot::write_topic_id;
use crate::names::code_name;

/// The runs of offsets that are shown for each type. Further offsets are counted.
const MAX_RUNS: usize = 16;
/// The codes of the types in the order in which they are shown: REJECT, RELEASE, RENEW, ACCEPT and GAP.
const ORDER: [i64; 5] = [3, 2, 4, 1, 0];

/// The path of each field that is needed.
pub(super) const PATHS: [(&str, Piece); 6] = [
    ("topics.partitions.acknowledgementBatches.acknowledgeTypes[]", Piece::Type),
    ("topics.partitions.acknowledgementBatches.acknowledgeTypes", Piece::TypeCount),
    ("topics.partitions.acknowledgementBatches.firstOffset", Piece::FirstOffset),
    ("topics.partitions.acknowledgementBatches.lastOffset", Piece::LastOffset),
    ("topics.partitions.partitionIndex", Piece::Partition),
    ("topics.topicId", Piece::Topic),
];

#[derive(Debug, Clone, Copy)]
pub(super) enum Piece {
    Topic,
    Partition,
    FirstOffset,
    LastOffset,
    TypeCount,
    Type,
}

#[derive(Debug, Default)]
pub(super) struct Acknowledgements {
    /// The offsets of the current batch that have no type yet.
    rest: Run,
    has_one_type: bool,
    /// The types of [`ORDER`], and then all that Kafka doesn't have.
    by_type: [Runs; ORDER.len() + 1],
}

#[derive(Debug, Default)]
struct Runs {
    shown: Vec<Run>,
    hidden_offsets: u64,
}

/// Consecutive offsets of a partition.
#[derive(Debug, Clone, Copy, Default)]
struct Run {
    topic: TopicId,
    partition: i64,
    first: i64,
    last: i64,
}

impl Acknowledgements {
    pub(super) fn add(&mut self, piece: Piece, value: FieldValue<'_>) {
        match (piece, value) {
            (Piece::Topic, FieldValue::Value(Value::Uuid(id))) => self.rest.topic = id,
            (Piece::Partition, FieldValue::Value(Value::Int(partition))) => self.rest.partition = partition,
            (Piece::FirstOffset, FieldValue::Value(Value::Int(offset))) => self.rest.first = offset,
            (Piece::LastOffset, FieldValue::Value(Value::Int(offset))) => self.rest.last = offset,
            (Piece::TypeCount, FieldValue::Array(count)) => self.has_one_type = count == Some(1),
            (Piece::Type, FieldValue::Value(Value::Int(code))) => self.add_type(code),
            _ => {}
        }
    }

    fn add_type(&mut self, code: i64) {
        let run = if self.has_one_type { self.rest } else { Run { last: self.rest.first, ..self.rest } };
        self.rest.first = self.rest.first.saturating_add(1);
        let position = ORDER.iter().position(|known| *known == code).unwrap_or(ORDER.len());
        if let Some(runs) = self.by_type.get_mut(position) {
            runs.add(run);
        }
    }

    pub(super) fn write(&self, out: &mut String, catalog: &Catalog, topics: &TopicNames) {
        for (position, runs) in self.by_type.iter().enumerate().filter(|(_, runs)| !runs.shown.is_empty()) {
            out.push_str(if out.is_empty() { "" } else { ", " });
            match ORDER.get(position) {
                Some(code) => out.push_str(&code_name(catalog, "AcknowledgeType", *code)),
                None => out.push_str("unknown type for"),
            }
            runs.write(out, topics);
        }
    }
}

impl Runs {
    fn add(&mut self, run: Run) {
        if let Some(previous) = self.shown.last_mut()
            && previous.has_partition_of(&run)
            && previous.last.checked_add(1) == Some(run.first)
        {
            previous.last = run.last;
        } else if self.shown.len() < MAX_RUNS {
            self.shown.push(run);
        } else {
            self.hidden_offsets = self.hidden_offsets.saturating_add(run.last.abs_diff(run.first)).saturating_add(1);
        }
    }

    fn write(&self, out: &mut String, topics: &TopicNames) {
        // Writing into a string can't fail.
        for (position, of_partition) in self.shown.chunk_by(Run::has_partition_of).enumerate() {
            let Some(Run { topic, partition, .. }) = of_partition.first() else { continue };
            out.push_str(if position == 0 { " " } else { " and " });
            write_topic_id(out, *topic, topics);
            let _ = write!(out, "[{partition}] at");
            for (position, Run { first, last, .. }) in of_partition.iter().enumerate() {
                let separator = if position == 0 { ' ' } else { ',' };
                let _ = if first == last {
                    write!(out, "{separator}{first}")
                } else {
                    write!(out, "{separator}{first}-{last}")
                };
            }
        }
        if self.hidden_offsets > 0 {
            let _ = write!(out, " and {} more", self.hidden_offsets);
        }
    }
}

impl Run {
    fn has_partition_of(&self, other: &Self) -> bool {
        self.topic == other.topic && self.partition == other.partition
    }
}
