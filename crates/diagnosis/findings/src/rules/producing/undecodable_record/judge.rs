//! Tells defects from plain data, which needs no schema, and can start like a schema id by chance.

use kafkascope_models::model::{Decoded, TopicPart};
use kafkascope_models::observation::values::{Defect, Detail, Subject};
use kafkascope_protocol::values::framing::RecordPart;

use crate::info::Severity;

/// Returns `None` if no record has the defect, or if it is what plain data looks like.
pub(super) fn severity(part: TopicPart<'_>, defect: Defect, min_percent: u64) -> Option<Severity> {
    let decoded = part.decoded;
    let first = decoded.bad_records(defect)?.records.first()?;
    match defect {
        Defect::Misfit => misfit_severity(part, &first.bad.detail),
        Defect::Unframed => needs_schema_ids(decoded, min_percent).then_some(Severity::Error),
        Defect::UnknownSchema => {
            let are_real_ids = has_valid(decoded) || (most_name_a_schema(decoded) && decoded.has_few_unknown_ids());
            // A saved copy of the registry may just be out of date.
            are_real_ids.then_some(Severity::Warning)
        }
    }
}

/// It is a warning if nothing fits a rule of `--decode`, because that rule may be wrong.
fn misfit_severity(part: TopicPart<'_>, first: &Detail) -> Option<Severity> {
    if has_valid(part.decoded) {
        return Some(Severity::Error);
    }
    let Detail::Misfit(misfit) = first else {
        // The rule asks for a number or UUID. These have no prefix that other data could have by chance.
        return Some(Severity::Warning);
    };
    if !most_name_a_schema(part.decoded) {
        return None;
    }
    if !misfit.is_of_rule {
        return Some(Severity::Error);
    }
    // A rule for a topic also applies to its keys, which are often plain text.
    (part.part == RecordPart::Value).then_some(Severity::Warning)
}

/// Whether consumers expect a schema id: the registry has the subject, or `min_percent` of the data has a known schema.
pub(super) fn needs_schema_ids(decoded: &Decoded, min_percent: u64) -> bool {
    if decoded.subject == Subject::Registered && without_any_id(decoded) > 0 {
        return true;
    }
    let known = with_known_schema(decoded);
    let all = known + maybe_plain(decoded);
    has_valid(decoded) && known * 100 >= all.saturating_mul(min_percent)
}

/// The number of keys or values that were compared with a schema, whether they fit it or not.
pub(super) fn with_known_schema(decoded: &Decoded) -> u64 {
    decoded.counts.decoded + decoded.counts.with(Defect::Misfit)
}

/// The number of keys or values that not even Apicurio's deserializers would find a schema id in.
pub(super) fn without_any_id(decoded: &Decoded) -> u64 {
    decoded.counts.with(Defect::Unframed).saturating_sub(decoded.counts.apicurio)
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
