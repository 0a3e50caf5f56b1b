//! Whether a response has exactly one result for each subject of its request, such as a partition, a group or a resource.

use kafkascope_protocol::answer::{Difference, differences};
use kafkascope_protocol::dissect::uuid_text;
use kafkascope_protocol::protocol::ApiKey;

use super::{cited, harmful_if, is_incremental_fetch};
use crate::model::Citation;
use crate::model::violations::figures::mismatched_response::{Foreign, Missing, Repeated, Replaced};
use crate::model::violations::{Harm, Rule, Violation, Violations};
use crate::observation::{Fact, Field, Observation, Symbol, Symbols};

const MISSING: Rule = Rule { finding: "mismatched-response", variant: "", harm: Harm::Known };
const REPLACED: Rule = Rule { variant: "replaced", ..MISSING };
const FOREIGN: Rule = Rule { variant: "foreign", harm: Harm::IfRefused, ..MISSING };
const REPEATED: Rule = Rule { variant: "repeated", ..FOREIGN };

/// The APIs in which Java or librdkafka refuse a response with surplus results.
const STRICT: &[ApiKey] = &[
    ApiKey::PRODUCE,
    ApiKey::FETCH,
    ApiKey::FIND_COORDINATOR,
    ApiKey::LEAVE_GROUP,
    ApiKey(19), // CreateTopics
    ApiKey(20), // DeleteTopics
    ApiKey(30), // CreateAcls
    ApiKey(32), // DescribeConfigs
    ApiKey(33), // AlterConfigs
    ApiKey(37), // CreatePartitions
    ApiKey(42), // DeleteGroups
    ApiKey(43), // ElectLeaders
    ApiKey(44), // IncrementalAlterConfigs
    ApiKey(45), // AlterPartitionReassignments
];

/// The first version of Produce and Fetch that has the ids of topics instead of their names.
const FIRST_WITH_IDS: i16 = 13;

/// Buffers for the partitions of a Produce or Fetch exchange, each with its position in its message.
#[derive(Debug, Default)]
pub(super) struct PartitionLists {
    asked: Vec<(NamedPartition, u32)>,
    answered: Vec<(NamedPartition, u32)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct NamedPartition {
    /// `None` for an empty name or the zero id.
    topic: Option<Symbol>,
    number: i64,
}

/// A partition with the name or id that its message has for the topic.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SentPartition {
    topic: Vec<u8>,
    number: i64,
}

/// The worst way in which the results of a response differ from the subjects of its request.
struct Mismatch {
    rule: Rule,
    /// The position of the first subject without a result.
    missing: Option<u32>,
    /// The position of the first result that is foreign or, if nothing else is wrong, repeated.
    surplus: Option<u32>,
    missing_count: usize,
    foreign_count: usize,
}

/// Whether a response has a result for something that its request doesn't name.
pub(in crate::model::violations) fn has_other_subjects(
    request: &Observation<'_>,
    response: &Observation<'_>,
    names: &Symbols,
) -> bool {
    if request.framing.is_placeholder {
        return false;
    }
    let mut found = Violations::default();
    if request.outline.is_some() && response.outline.is_some() {
        compare_outlines(request, response, &mut found);
    } else if matches!(request.key, Some(ApiKey::PRODUCE | ApiKey::FETCH)) && !is_incremental_fetch(request) {
        PartitionLists::default().compare(request, response, names, &mut found);
    }
    found.all.rows().any(|((rule, ..), _)| [REPLACED.variant, FOREIGN.variant].contains(&rule.variant))
}

pub(super) fn compare_outlines(request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
    let Some(question) = &request.outline else { return };
    let Some(answer) = &response.outline else { return };
    let asked = &question.outline;
    let answered = &answer.outline;
    let Some(mismatch) = Mismatch::of(&answered.compare(asked)) else { return };
    let is_noticed = if mismatch.missing.is_some() {
        // A member that leaves needs no result. Administrators name static members, and look up their results.
        request.key != Some(ApiKey::LEAVE_GROUP) || request.has(Field::Instance)
    } else {
        let is_strict = request.key.is_some_and(|key| STRICT.contains(&key));
        is_strict && mismatch.surplus.is_some_and(|entry| !answered.is_filtered(entry))
    };
    let violation = violations.add_with(harmful_if(is_noticed, mismatch.rule), response, || match mismatch.surplus {
        Some(entry) => answered.cite(entry, asked).map(cited),
        None => answered.cite_absence(mismatch.missing?, asked).map(cited),
    });
    let missing = mismatch.missing.map(|entry| asked.subject(entry, &answer.topics));
    let surplus = mismatch.surplus.map(|entry| answered.subject(entry, &answer.topics));
    mismatch.describe(violation, missing, surplus, request);
}

impl PartitionLists {
    pub(super) fn compare(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        names: &Symbols,
        violations: &mut Violations,
    ) {
        self.asked.clear();
        self.asked.extend(named_partitions(request).zip(0..));
        self.answered.clear();
        self.answered.extend(named_partitions(response).zip(0..));
        let mut differs = false;
        differences(&mut self.asked, &mut self.answered, |_, _| differs = true);
        if differs {
            compare_as_sent(request, response, names, violations);
        }
    }
}

fn named_partitions(message: &Observation<'_>) -> impl Iterator<Item = NamedPartition> {
    let rows = message.rows_with(Field::Partition);
    rows.map(|(row, partition)| NamedPartition { topic: row.name(Field::Topic), number: partition.int() })
}

/// The symbol of a topic changes when its name is learned or it is created again, so different symbols prove nothing yet.
#[cold]
fn compare_as_sent(
    request: &Observation<'_>,
    response: &Observation<'_>,
    names: &Symbols,
    violations: &mut Violations,
) {
    let Some(asked) = sent_partitions(request, request.version, names) else { return };
    let Some(answered) = sent_partitions(response, request.version, names) else { return };
    let mut asked: Vec<_> = asked.iter().zip(0..).collect();
    let mut answered: Vec<_> = answered.iter().zip(0..).collect();
    let mut found = Vec::new();
    differences(&mut asked, &mut answered, |difference, position| found.push((difference, position)));
    found.sort_by_key(|(_, position)| *position);
    let Some(mismatch) = Mismatch::of(&found) else { return };
    let violation = violations.add(mismatch.rule, response, mistaken_field(request, response, &mismatch));
    let missing = mismatch.missing.and_then(|position| partition_text(request, position, names));
    let surplus = mismatch.surplus.and_then(|position| partition_text(response, position, names));
    mismatch.describe(violation, missing, surplus, request);
}

/// `None` if the id of a topic is no longer known.
fn sent_partitions(message: &Observation<'_>, version: i16, names: &Symbols) -> Option<Vec<SentPartition>> {
    let mut partitions = Vec::new();
    for NamedPartition { topic, number } in named_partitions(message) {
        let topic = match topic {
            Some(topic) if version >= FIRST_WITH_IDS => uuid_text(names.topic_id(topic)?).into_bytes(),
            Some(topic) => names.bytes(topic).to_vec(),
            None => Vec::new(),
        };
        partitions.push(SentPartition { topic, number });
    }
    Some(partitions)
}

fn partition_text(message: &Observation<'_>, position: u32, names: &Symbols) -> Option<String> {
    let NamedPartition { topic, number } = named_partitions(message).nth(position as usize)?;
    let topic = topic.map_or_default(|topic| names.text(topic));
    Some(format!("partition {number} of topic \"{topic}\""))
}

/// The field to cite: that of the surplus result or, if a result is only missing, the last partition of the response.
fn mistaken_field<'o, 'p>(
    request: &Observation<'_>,
    response: &'o Observation<'p>,
    mismatch: &Mismatch,
) -> Option<&'o Fact<'p>> {
    let mut results = response.rows_with(Field::Partition);
    let Some(position) = mismatch.surplus else { return results.last().map(|(_, partition)| partition) };
    let (row, partition) = results.nth(position as usize)?;
    // A wrong topic is the mistake, rather than its partitions.
    if let Some(topic) = row.get(Field::Topic)
        && request.rows_with(Field::Topic).all(|(_, asked)| asked.name() != topic.name())
    {
        return Some(topic);
    }
    Some(partition)
}

impl Mismatch {
    /// `found` has each difference with the position of its subject or result.
    fn of(found: &[(Difference, u32)]) -> Option<Self> {
        let positions = |wanted: Difference| {
            found.iter().filter(move |(difference, _)| *difference == wanted).map(|(_, position)| *position)
        };
        let missing = positions(Difference::Missing).next();
        let mut surplus = positions(Difference::Foreign).next();
        let rule = match (missing, surplus) {
            (Some(_), Some(_)) => REPLACED,
            (Some(_), None) => MISSING,
            (None, Some(_)) => FOREIGN,
            (None, None) => {
                surplus = Some(positions(Difference::Repeated).next()?);
                REPEATED
            }
        };
        let missing_count = positions(Difference::Missing).count();
        let foreign_count = positions(Difference::Foreign).count();
        Some(Self { rule, missing, surplus, missing_count, foreign_count })
    }

    /// Gives a violation its figures, from the names of the two subjects, and links it to the request's topics.
    fn describe(
        &self,
        violation: &mut Violation,
        missing: Option<String>,
        surplus: Option<String>,
        request: &Observation<'_>,
    ) {
        let besides_first = |count: usize| (count > 1).then(|| count - 1);
        match (missing, surplus) {
            (Some(missing), Some(surplus)) => violation.describe(Replaced { missing, surplus }),
            (Some(missing), None) => {
                violation.describe(Missing { missing, more_missing: besides_first(self.missing_count) })
            }
            (None, Some(surplus)) if self.foreign_count > 0 => {
                violation.describe(Foreign { surplus, more_foreign: besides_first(self.foreign_count) })
            }
            (None, Some(surplus)) => violation.describe(Repeated { surplus }),
            (None, None) => return,
        };
        violation.contradicts(Citation::of(request));
        for (_, topic) in request.rows_with(Field::Topic) {
            violation.affects(topic.name());
        }
    }
}
