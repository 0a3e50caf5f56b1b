//! Tells defects from plain data, and says what couldn't be judged.

use kafkascope_base::units::counted;
use kafkascope_models::model::Decoded;
use kafkascope_models::observation::values::{Defect, Detail, Obstacle, Subject};
use kafkascope_protocol::values::framing::RecordPart;

use crate::context::Context;
use crate::info::Severity;

/// Keys and values that couldn't be compared with their schemas.
#[derive(Debug, Default)]
pub struct Unexamined {
    /// Counts with their reasons: `3 keys or values not examined (the registry hasn't answered yet)`.
    pub texts: Vec<String>,
    /// At least half of those that name a schema had no usable one.
    pub lacks_schemas: bool,
}

/// Whether consumers expect a schema id.
fn needs_schemas(part: &Decoded, percent: u64) -> bool {
    // Apicurio's deserializers read its framing.
    let has_no_id = part.counts.with(Defect::Unframed) > part.counts.apicurio;
    part.subject == Subject::Registered && has_no_id || most_have_schemas(part, percent)
}

fn most_have_schemas(part: &Decoded, percent: u64) -> bool {
    let known = part.counts.decoded + part.counts.with(Defect::Misfit);
    let all = known + part.counts.with(Defect::Unframed) + part.counts.ambiguous;
    part.counts.decoded > 0 && known * 100 >= all.saturating_mul(percent)
}

/// `None` if the defect is what plain data looks like.
pub(super) fn severity(part: &Decoded, name: RecordPart, defect: Defect, percent: u64) -> Option<Severity> {
    let first = part.with(defect)?.records.first()?;
    let plain = part.counts.with(Defect::Unframed) + part.counts.ambiguous;
    // Some binary data starts like a schema id by chance.
    let named = part.counts.decoded + part.counts.with(Defect::Misfit) + part.counts.with(Defect::UnknownSchema);
    let has_decoded = part.counts.decoded > 0;
    match &first.bad.detail {
        _ if defect == Defect::Unframed => needs_schemas(part, percent).then_some(Severity::Error),
        // Numbers have no prefix that other data could have by chance.
        Detail::NotScalar(..) => Some(if has_decoded { Severity::Error } else { Severity::Warning }),
        _ if !has_decoded && named <= plain => None,
        // A rule for a topic also applies to its keys, which are often plain text.
        Detail::Misfit(misfit) if !has_decoded && misfit.is_of_rule => {
            (name == RecordPart::Value).then_some(Severity::Warning)
        }
        Detail::Misfit(_) => Some(Severity::Error),
        _ => (has_decoded || part.has_few_unknown_ids()).then_some(Severity::Warning),
    }
}

pub(crate) fn unexamined(cx: &Context<'_>) -> Unexamined {
    let (mut unexamined, values) = (Unexamined::default(), &cx.values);
    let parts = || values.topics.rows().flat_map(|(_, parts)| parts);
    let percent = Context { rule: "undecodable-record", ..*cx }.threshold("percent");
    // Only the registry can say whether a topic with nothing but such values has a schema.
    let may_need_schemas = |part: &&Decoded| {
        values.without_schema > 0 || part.subject == Subject::Registered || needs_schemas(part, percent)
    };
    let unjudged = || parts().filter(|part| !needs_schemas(part, percent));
    let ambiguous = parts().filter(may_need_schemas).map(|part| part.counts.ambiguous);
    let unreported = |part: &&Decoded| severity(part, RecordPart::Value, Defect::UnknownSchema, percent).is_none();
    let unknown = parts().filter(unreported).map(|part| part.counts.with(Defect::UnknownSchema));
    let skipped = values.skipped.rows().map(|(obstacle, count)| match obstacle {
        Obstacle::NoSchema(reason) => (*count, reason.as_str()),
        Obstacle::Limit => (*count, "beyond a limit of the decoder"),
    });
    let others = [
        (values.skipped.others().copied().unwrap_or(0), "other reasons"),
        (unknown.sum(), "plain data, or schemas that aren't in the registry"),
        (ambiguous.sum(), "8 bytes, which may be a plain number"),
        (unjudged().map(|part| part.counts.apicurio).sum(), "framing of Apicurio 2, which needs --decode"),
    ];
    for (count, reason) in skipped.chain(others).filter(|(count, _)| *count > 0) {
        let subject = counted(count, "key or value", "keys or values");
        unexamined.texts.push(format!("{subject} not examined ({reason})"));
    }
    let without_answer = || {
        unjudged().filter_map(|part| match &part.subject {
            Subject::Unknown(reason) => Some((part.counts.with(Defect::Unframed) - part.counts.apicurio, reason)),
            _ => None,
        })
    };
    if let Some((_, reason)) = without_answer().find(|(count, _)| *count > 0) {
        let subject = counted(without_answer().map(|(count, _)| count).sum(), "key or value", "keys or values");
        unexamined.texts.push(format!("{subject} without a schema id may need one ({reason})"));
    }
    if values.unread > 0 {
        let subject = counted(values.unread, "record", "records");
        unexamined.texts.push(format!("{subject} not decompressed (see --max-inflate)"));
    }
    let examined: u64 = parts().map(|part| part.counts.decoded + part.counts.with(Defect::Misfit)).sum();
    unexamined.lacks_schemas = values.without_schema >= examined.max(1);
    unexamined
}
