//! `undecodable-record`: keys and values that a consumer can't deserialize.
//!
//! They don't fit their schema or format, name a schema that isn't in the registry, or have no schema id although
//! consumers expect one. Each of these defects is reported separately for the keys and for the values of a topic, unless
//! [`judge`] takes it for plain data.

mod judge;
#[cfg(test)]
mod tests;
mod text;
mod unexamined;

use kafkascope_models::model::{BadRecord, BadRecords, TopicPart};
use kafkascope_models::observation::values::{self, Defect, Doubt};
use kafkascope_protocol::values::framing::RecordPart;

pub use self::unexamined::Unexamined;
pub(crate) use self::unexamined::unexamined;
use crate::prelude::*;

figures! {
    #[fills("Summary", "Inference: doubtful-rule", "Inference: doubtful-id", "First step")]
    struct Invalid { examples: Examples }

    #[fills("Summary: unknown-schema", "First step")]
    struct UnknownSchema { examples: Examples }

    /// Other records of the topic have a schema id.
    #[fills("Summary: no-id", "First step")]
    struct UnlikeOthers { examples: Examples, others: u64 }

    /// Only the registry says that the topic has a schema.
    #[fills("Summary: subject", "First step")]
    struct UnlikeSubject { examples: Examples }

    /// The first bad records, and where to find the very first one.
    struct Examples {
        is_key: bool,
        records: String,
        more: Option<u64>,
        /// A filter for its partition, escaped for single quotes in a shell.
        place: String,
        offset: Option<Offset>,
        message: Option<u64>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_percent = cx.threshold("percent");
    for part in cx.partitions.values.parts() {
        for defect in Defect::ALL {
            if let Some(severity) = judge::severity(part, defect, min_percent) {
                report(cx, cases, part, defect, severity);
            }
        }
    }
}

fn report(cx: &Context<'_>, cases: &mut Cases, part: TopicPart<'_>, defect: Defect, severity: Severity) {
    let Some(bad) = part.decoded.bad_records(defect) else { return };
    let Some(first) = bad.records.first() else { return };
    let subject = Subject::ALL.topic(part.topic);
    let count = part.decoded.counts.with(defect);
    let examples = examples(cx, part, bad, first, count);
    let others = judge::with_known_schema(part.decoded);
    let case = match defect {
        Defect::Misfit => {
            let case = cases.add(subject, &bad.messages, Invalid { examples });
            match judge::doubt(part.decoded) {
                Some(Doubt::Rule) => case.infer("doubtful-rule"),
                Some(Doubt::ContentId) => case.infer("doubtful-id"),
                Some(Doubt::NoIndexes) | None => case,
            }
        }
        Defect::Json => cases.add(subject, &bad.messages, Invalid { examples }),
        Defect::UnknownSchema => cases.add(subject, &bad.messages, UnknownSchema { examples }),
        Defect::Unframed if others == 0 && part.decoded.subject == values::Subject::Registered => {
            cases.add(subject, &bad.messages, UnlikeSubject { examples })
        }
        Defect::Unframed => cases.add(subject, &bad.messages, UnlikeOthers { examples, others }),
    };
    case.count(count).severity(severity);
    case.kind = Some(text::kind(part.part, defect));
}

fn examples(cx: &Context<'_>, part: TopicPart<'_>, bad: &BadRecords, first: &BadRecord, count: u64) -> Examples {
    let filter = Subject::ALL.place((part.topic, first.partition)).filter(&cx.names);
    Examples {
        is_key: part.part == RecordPart::Key,
        records: text::list(&cx.names, &bad.records),
        more: unless_zero(count.saturating_sub(bad.records.len() as u64)),
        place: filter.replace('\'', "'\\''"),
        offset: first.offset,
        message: bad.messages.citations.first().map(|citation| citation.message),
    }
}
