//! Says which keys and values couldn't be judged, so that the lack of a finding isn't taken for a proof.

use kafkascope_base::units::counted;
use kafkascope_models::model::Values;
use kafkascope_models::observation::values::{Defect, Obstacle, Subject};

use super::judge;
use crate::context::Context;

/// Keys and values that couldn't be compared with their schemas.
#[derive(Debug, Default)]
pub struct Unexamined {
    /// Counts with their reasons: `3 keys or values not examined (the registry hasn't answered yet)`.
    pub texts: Vec<String>,
    /// At least half of the keys and values that name a schema had no usable one.
    pub lacks_schemas: bool,
}

/// The numbers of keys and values that were read, but may or may not be defects.
#[derive(Default)]
struct Undecided<'m> {
    /// Data with an unknown schema id that was taken for plain data.
    unknown_ids: u64,
    /// Eight bytes that can be a number, or a schema id with data.
    ambiguous: u64,
    apicurio: u64,
    /// JSON text after the id of an Avro schema.
    json: u64,
    /// Data without a schema id, where the registry didn't say whether it has the subject.
    unknown_subject: u64,
    /// Why the registry didn't, for the first such topic.
    registry_failure: Option<&'m str>,
}

pub(crate) fn unexamined(cx: &Context<'_>) -> Unexamined {
    let values = &cx.partitions.values;
    let skipped = values.skipped();
    let undecided = undecided(values, Context { rule: "undecodable-record", ..*cx }.threshold("percent"));
    let examined: u64 = values.parts().map(|part| judge::with_known_schema(part.decoded)).sum();
    let mut unexamined = Unexamined { texts: Vec::new(), lacks_schemas: skipped.without_schema >= examined.max(1) };

    for (obstacle, &count) in skipped.by_obstacle.rows() {
        match obstacle {
            Obstacle::NoSchema(reason) | Obstacle::EncodingRule(reason) => unexamined.add(count, reason),
            Obstacle::Limit => unexamined.add(count, "beyond a limit of the decoder"),
            Obstacle::Redacted => unexamined.add(count, "masked in a slice"),
        }
    }
    unexamined.add(skipped.by_obstacle.others().copied().unwrap_or(0), "other reasons");
    unexamined.add(undecided.unknown_ids, "plain data, or schemas that aren't in the registry");
    unexamined.add(undecided.ambiguous, "8 bytes, which may be a plain number");
    unexamined.add(undecided.apicurio, "ids of Apicurio that need --decode");
    unexamined.add(undecided.json, "JSON text instead of binary Avro, which Confluent's deserializers can't read");
    if let Some(reason) = undecided.registry_failure {
        let count = keys_or_values(undecided.unknown_subject);
        unexamined.texts.push(format!("{count} without a schema id may need one ({reason})"));
    }
    if cx.coverage.unread_records > 0 {
        let count = counted(cx.coverage.unread_records, "record", "records");
        unexamined.texts.push(format!("{count} not decompressed (see --max-inflate)"));
    }
    unexamined
}

fn undecided(values: &Values, min_percent: u64) -> Undecided<'_> {
    let mut undecided = Undecided::default();
    for part in values.parts() {
        let decoded = part.decoded;
        if judge::severity(part, Defect::UnknownSchema, min_percent).is_none() {
            undecided.unknown_ids += decoded.counts.with(Defect::UnknownSchema);
        }
        if judge::severity(part, Defect::Json, min_percent).is_none() {
            undecided.json += decoded.counts.with(Defect::Json);
        }
        undecided.apicurio += decoded.counts.apicurio;
        let needs_ids = judge::needs_schema_ids(decoded, min_percent);
        // Only a working registry can say whether a topic with nothing but ambiguous values has a schema.
        if needs_ids || decoded.subject == Subject::Registered || values.skipped().without_schema > 0 {
            undecided.ambiguous += decoded.counts.ambiguous;
        }
        if needs_ids {
            // Its data without a schema id is reported as a finding.
            continue;
        }
        let without_id = decoded.counts.with(Defect::Unframed);
        if without_id > 0
            && let Subject::Unknown(reason) = &decoded.subject
        {
            undecided.unknown_subject += without_id;
            undecided.registry_failure.get_or_insert(reason);
        }
    }
    undecided
}

impl Unexamined {
    fn add(&mut self, count: u64, reason: &str) {
        if count > 0 {
            self.texts.push(format!("{} not examined ({reason})", keys_or_values(count)));
        }
    }
}

fn keys_or_values(count: u64) -> String {
    counted(count, "key or value", "keys or values")
}
