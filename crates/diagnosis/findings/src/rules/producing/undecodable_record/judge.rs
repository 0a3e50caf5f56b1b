//! Tells defects from plain data, which needs no schema, and can start like a schema id by chance.
//!
//! A defect is only an error if the framing and the schema that consumers expect are known.

use kafkascope_models::model::{BadRecord, Decoded, TopicPart};
use kafkascope_models::observation::values::{Defect, Detail, Doubt, Subject};
use kafkascope_protocol::values::framing::RecordPart;

use crate::info::Severity;

/// Returns `None` if no record has the defect, or if it is what plain data looks like.
pub(super) fn severity(part: TopicPart<'_>, defect: Defect, min_percent: u64) -> Option<Severity> {
    let decoded = part.decoded;
    let records = &decoded.bad_records(defect)?.records;
    match defect {
        Defect::Misfit => misfit_severity(part),
        Defect::Unframed => needs_schema_ids(decoded, min_percent).then(|| unframed_severity(decoded, records)),
        Defect::UnknownSchema => {
            let are_real_ids = has_valid(decoded) || (most_name_a_schema(decoded) && decoded.has_few_unknown_ids());
            // A saved copy of the registry may just be out of date.
            are_real_ids.then_some(Severity::Warning)
        }
        // Without headers, a consumer reads all records in the encoding of its settings.
        Defect::Json => {
            let binary = decoded.counts.decoded;
            is_majority(binary, decoded.counts.with(Defect::Json), min_percent).then_some(Severity::Error)
        }
    }
}

/// Why consumers may be able to read the data that doesn't fit. Valid data in the topic removes any doubt.
pub(super) fn doubt(decoded: &Decoded) -> Option<Doubt> {
    if has_valid(decoded) {
        return None;
    }
    match first_misfit(decoded)? {
        Detail::Misfit(misfit) => misfit.doubt,
        _ => Some(Doubt::Rule),
    }
}

fn misfit_severity(part: TopicPart<'_>) -> Option<Severity> {
    if has_valid(part.decoded) {
        return Some(Severity::Error);
    }
    // The rule asks for a number or UUID. These have no prefix that other data could have by chance.
    if let Detail::NotScalar(..) = first_misfit(part.decoded)? {
        return Some(Severity::Warning);
    }
    if !most_name_a_schema(part.decoded) {
        return None;
    }
    match doubt(part.decoded) {
        None => Some(Severity::Error),
        // A rule for a topic also applies to its keys, which are often plain text.
        Some(Doubt::Rule) if part.part == RecordPart::Key => None,
        Some(_) => Some(Severity::Warning),
    }
}

fn first_misfit(decoded: &Decoded) -> Option<&Detail> {
    Some(&decoded.bad_records(Defect::Misfit)?.records.first()?.bad.detail)
}

/// A subject alone doesn't show how consumers read a topic, and a saved registry may be too old for a GUID.
fn unframed_severity(decoded: &Decoded, records: &[BadRecord]) -> Severity {
    let may_be_guids = records.iter().all(|record| matches!(record.bad.detail, Detail::UnknownGuid));
    if has_valid(decoded) && !may_be_guids { Severity::Error } else { Severity::Warning }
}

/// Whether consumers expect a schema id: the registry has the subject, or `min_percent` of the data has a known schema.
pub(super) fn needs_schema_ids(decoded: &Decoded, min_percent: u64) -> bool {
    if decoded.subject == Subject::Registered && decoded.counts.with(Defect::Unframed) > 0 {
        return true;
    }
    has_valid(decoded) && is_majority(with_known_schema(decoded), maybe_plain(decoded), min_percent)
}

fn is_majority(count: u64, others: u64, min_percent: u64) -> bool {
    count > 0 && count * 100 >= (count + others).saturating_mul(min_percent)
}

/// The number of keys or values that were compared with a schema, whether they fit it or not.
pub(super) fn with_known_schema(decoded: &Decoded) -> u64 {
    decoded.counts.decoded + decoded.counts.with(Defect::Misfit)
}

fn maybe_plain(decoded: &Decoded) -> u64 {
    decoded.counts.with(Defect::Unframed) + decoded.counts.ambiguous
}

fn has_valid(decoded: &Decoded) -> bool {
    decoded.counts.decoded > 0
}

fn most_name_a_schema(decoded: &Decoded) -> bool {
    with_known_schema(decoded) + decoded.counts.with(Defect::UnknownSchema) > maybe_plain(decoded)
}
