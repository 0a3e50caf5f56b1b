//! The summary and the advice for keys or values with the same defect.

use kafkascope_base::units::{byte_count, counted};
use kafkascope_protocol::values::framing::RecordPart;

use super::{INFO, Part, Record};
use crate::findings::finding::{Draft, Findings};
use crate::findings::info::Severity;
use crate::observation::Symbol;
use crate::observation::values::{Defect, Detail, Subject};

const UNFRAMED_REMEDY: &str = "Make the producer use the same serializer as the others. Move stuck consumers past the \
                               record (kafka-consumer-groups.sh --reset-offsets --to-offset), or let them send such \
                               records to a topic for dead letters. For an unknown GUID, first make sure that a saved \
                               registry is up to date (kafkascope schema fetch).";
const SUBJECT_REMEDY: &str = "Make the producer use the registry's serializer for this schema. Move stuck consumers past \
                              the records (kafka-consumer-groups.sh --reset-offsets --to-offset), or let them send such \
                              records to a topic for dead letters. If no consumer uses the registry for this topic, \
                              delete the subject.";
const UNKNOWN_REMEDY: &str = "If --registry is a file, save it again (kafkascope schema fetch). If the schema is still \
                              missing, the producer uses another registry, or the schema was deleted permanently: fix \
                              that, or move stuck consumers past the record.";
const RULE_REMEDY: &str = "Make sure that the rule of --decode has the right schema or format for this topic. If it \
                           has, fix the producer.";

pub(super) fn write(
    findings: &mut Findings<'_>,
    (topic, name, part): (Symbol, RecordPart, &Part),
    defect: Defect,
    severity: Severity,
) {
    let Some(case) = part.case(defect) else { return };
    let (Some(first), Some(evidence)) = (case.records.first(), case.cited.evidence.first()) else { return };
    let mut filter = String::new();
    findings.models.names.condition(&mut filter, "topic", topic);
    let command = match first.offset {
        Some(offset) => {
            format!("records -f '{}partition={} offset={offset}'", filter.replace('\'', "'\\''"), first.partition)
        }
        None => format!("show -m {}", evidence.message),
    };
    let count = part.counts.with(defect);
    let mut draft = findings.draft(&INFO, &case.cited);
    draft.count(count);
    draft.severity(severity);
    draft.kind(kind(name, defect));
    draft.first_step(&format!(
        "See {} with {command} and the same schemas.",
        if count == 1 { "the record" } else { "the first one" }
    ));
    let (one, many) = if name == RecordPart::Key { ("key", "keys") } else { ("value", "values") };
    let subject = format!("{} in {}", counted(count, one, many), draft.name("topic", topic));
    let verb = |one, many| if count == 1 { one } else { many };
    let predicate = match (&first.bad.detail, defect) {
        (detail, Defect::Misfit) => {
            let claim = match detail {
                Detail::Misfit(misfit) if misfit.schema.is_none() => verb("isn't valid JSON", "aren't valid JSON"),
                Detail::NotScalar(..) => verb("doesn't fit its format", "don't fit their format"),
                _ => verb("doesn't fit its schema", "don't fit their schema"),
            };
            if severity == Severity::Error {
                claim.to_owned()
            } else {
                draft.remedy(RULE_REMEDY);
                format!("{claim}, and no other one is valid, so the rule may be wrong")
            }
        }
        (_, Defect::UnknownSchema) => {
            draft.remedy(UNKNOWN_REMEDY);
            format!("{} a schema that isn't in the registry, or is newer than a saved copy", verb("names", "name"))
        }
        _ => {
            let reason = match part.counts.decoded + part.counts.with(Defect::Misfit) {
                0 if part.subject == Subject::Registered => {
                    draft.remedy(SUBJECT_REMEDY);
                    format!("although the registry has the subject {}-{one}", draft.text(topic))
                }
                others => {
                    draft.remedy(UNFRAMED_REMEDY);
                    format!("unlike {}", counted(others, "other", "others"))
                }
            };
            format!("{} with a known schema id, {reason}", verb("doesn't start", "don't start"))
        }
    };
    let mut records = list(&draft, &case.records);
    if let more @ 1.. = count.saturating_sub(case.records.len() as u64) {
        records.push(format!("and {}", counted(more, "more", "more")));
    }
    draft.finish(format!("{subject} {predicate}: {}", records.join("; ")));
}

fn kind(part: RecordPart, defect: Defect) -> &'static str {
    match (part, defect) {
        (RecordPart::Key, Defect::Misfit) => "invalid-key",
        (RecordPart::Key, Defect::Unframed) => "key-without-schema",
        (RecordPart::Key, Defect::UnknownSchema) => "unknown-key-schema",
        (RecordPart::Value, Defect::Misfit) => "invalid-value",
        (RecordPart::Value, Defect::Unframed) => "value-without-schema",
        (RecordPart::Value, Defect::UnknownSchema) => "unknown-value-schema",
    }
}

/// Describes records. Partition and producer are left out while both stay the same.
fn list(draft: &Draft<'_, '_>, records: &[Record]) -> Vec<String> {
    let mut previous = None;
    let describe = |record: &Record| {
        let offset = record.offset.map_or_else(|| "unknown offset".to_owned(), |offset| format!("offset {offset}"));
        let origin = (record.partition, producer(draft, record));
        let place = if previous.as_ref() == Some(&origin) {
            offset
        } else {
            format!("partition {}, {offset}, from {}", origin.0, origin.1)
        };
        previous = Some(origin);
        format!("{place} ({})", detail(&record.bad.detail))
    };
    records.iter().map(describe).collect()
}

fn producer(draft: &Draft<'_, '_>, record: &Record) -> String {
    match (record.producer, record.batch.producer) {
        (Some((Some(id), host)), _) => format!("{} at {host}", draft.text(id)),
        (Some((None, host)), _) => host.to_string(),
        (None, id @ 0..) => format!("producer id {id}"),
        (None, _) => "an unknown producer".to_owned(),
    }
}

/// What was found instead isn't said, because it is part of the contents.
fn detail(detail: &Detail) -> String {
    match detail {
        Detail::Misfit(misfit) => {
            let schema = misfit.schema.as_ref().map(|name| format!("schema {name}, ")).unwrap_or_default();
            let inflated = if misfit.is_inflated { "decompressed " } else { "" };
            let comma = if misfit.field.is_empty() { "" } else { ", " };
            format!("{schema}{inflated}byte {}{comma}{}: expected {}", misfit.byte, misfit.field, misfit.expected)
        }
        Detail::NotScalar(format, size) => format!("{}: not a valid {}", byte_count(*size), format.name()),
        Detail::Empty => "empty, but not null".to_owned(),
        Detail::NoId => "byte 0: expected a schema id".to_owned(),
        Detail::Apicurio => "framing of Apicurio 2".to_owned(),
        Detail::UnknownGuid => "byte 1: expected a GUID of the registry".to_owned(),
        Detail::UnknownSchema(id) => format!("schema {id}"),
    }
}
