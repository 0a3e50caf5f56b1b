//! Batches that break a rule, and valid ones that are called corrupt.

use kafkascope_base::bounded::SmallTable;
use kafkascope_protocol::dissect::{Flaw, Gravity, Validation};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::CORRUPT_MESSAGE;

use super::append::{Append, Known};
use super::figures::invalid_batch::FlawedBatch;
use super::figures::refused_valid_batch::CalledCorrupt;
use super::sentences::sentences;
use super::{First, Harm, Rule, Sender, Violations};
use crate::model::{Citation, CitedField, Subject, Tally};
use crate::observation::{Field, Observation, Row};

const CALLED_CORRUPT: Rule = Rule { finding: "refused-valid-batch", variant: "", harm: Harm::Known };

/// Brokers with this version of Produce refuse records without a key with `INVALID_RECORD` (KIP-467).
const INVALID_RECORD_SINCE: i64 = 8;
/// The first version of Produce with record batches instead of message sets (KIP-98).
const RECORD_BATCH_SINCE: i16 = 3;

#[derive(Debug, Default)]
pub(super) struct Batches {
    /// The corrupt batches of each instance or broker in each topic.
    pub corrupt: SmallTable<Subject, Corrupt>,
}

/// Messages with corrupt batches.
#[derive(Debug, Default)]
pub struct Corrupt {
    pub messages: Tally,
    pub batches: u64,
    pub api: First<Option<ApiKey>>,
    pub version: First<i16>,
    pub problem: First<String>,
    /// The name of the rule that the batches break.
    pub rule: First<&'static str>,
    /// Number of the last message, which can have several partitions.
    last: u64,
}

/// The batches of one partition in a message, and what their validation has found.
struct Inspected<'o, 'p> {
    message: &'o Observation<'p>,
    row: Row<'o, 'p>,
    /// The position of the first batch in the frame.
    start: u32,
    found: &'o Validation,
}

impl Batches {
    pub(super) fn has_overflowed(&self) -> bool {
        self.corrupt.has_overflowed()
    }

    pub(super) fn message(&mut self, message: &Observation<'_>, violations: &mut Violations) {
        for (row, flawed) in message.flawed() {
            let inspected = Inspected { message, row, start: flawed.start, found: &flawed.found };
            for flaw in &flawed.found.flaws {
                self.add_flaw(&inspected, flaw, violations);
            }
        }
    }

    #[cold]
    fn add_flaw(&mut self, inspected: &Inspected<'_, '_>, flaw: &Flaw, violations: &mut Violations) {
        let harm = match flaw.gravity {
            Gravity::Harmless => Harm::None,
            Gravity::Tolerable => Harm::IfRefused,
            Gravity::Invalid => Harm::Known,
            Gravity::Corrupt => return self.add_corrupt(inspected, flaw),
        };
        let message = inspected.message;
        if message.fault.is_some() {
            return;
        }
        let Some(place @ (topic, _)) = inspected.row.place() else { return };
        let rule = Rule { finding: "invalid-batch", variant: flaw.rule, harm };
        let violation = violations.add_with(rule, message, || inspected.cite(flaw)).affects(topic);
        violation.describe(FlawedBatch { place, problem: sentences(&flaw.text), is_produced: message.is_request() });
    }

    fn add_corrupt(&mut self, inspected: &Inspected<'_, '_>, flaw: &Flaw) {
        let message = inspected.message;
        let subject = Subject { topic: inspected.row.name(Field::Topic), ..Sender::of(message).subject() };
        let (_, corrupt) = self.corrupt.row(subject);
        corrupt.batches += u64::from(inspected.found.corrupt);
        corrupt.rule.add(flaw.rule);
        corrupt.api.add(message.key);
        corrupt.version.add(message.version);
        corrupt.problem.add(sentences(&flaw.text));
        // Only the first corrupt batch of a partition is described.
        if inspected.found.corrupt > 1 {
            corrupt.problem.add_unknown();
        }
        if corrupt.last != message.index {
            corrupt.last = message.index;
            corrupt.messages.add_with(message, || inspected.cite(flaw));
        }
    }
}

impl Inspected<'_, '_> {
    /// The bytes of a flaw or, if it names none, all records of the partition.
    fn cite(&self, flaw: &Flaw) -> Option<CitedField> {
        let records = self.row.get(Field::Records)?;
        let path = self.message.path(records) + &flaw.path;
        if flaw.bytes.is_empty() {
            return Some(CitedField::new(path, records.span));
        }
        let offset = self.start.saturating_add(flaw.bytes.start as u32);
        Some(CitedField { path, offset, length: flaw.bytes.len() as u32 })
    }
}

/// Blames the broker if it has answered a valid batch with `CORRUPT_MESSAGE`.
pub(super) fn check_refusal(append: &Append<'_, '_>, known: &Known<'_>, violations: &mut Violations) {
    if append.error != Some(CORRUPT_MESSAGE) {
        return;
    }
    let request = append.request;
    let Some(response) = append.response else { return };
    let Some(found) = append.row.carried().map(|carried| carried.examined) else { return };
    // A broker may refuse a whole request for the batch of one partition.
    let is_valid = found.is_valid && request.flawed().next().is_none() && request.fault.is_none();
    if !is_valid {
        return;
    }
    let offered = known.nodes.server(request.broker).and_then(|server| server.max_version(ApiKey::PRODUCE));
    let newest_version = offered.unwrap_or(0).max(request.version.into());
    // Older brokers also say that of a record without a key in a compacted topic.
    let may_need_key = found.has_null_key && newest_version < INVALID_RECORD_SINCE;
    if may_need_key || request.version < RECORD_BATCH_SINCE {
        return;
    }
    let violation = append.blame_broker(violations, CALLED_CORRUPT, response, Field::Error);
    violation.describe(CalledCorrupt { place: append.place }).contradicts(Citation::of(request));
}
