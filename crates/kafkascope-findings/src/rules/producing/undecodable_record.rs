//! `undecodable-record`: keys and values that a consumer can't deserialize.

mod judge;
#[cfg(test)]
mod tests;
mod text;

use kafkascope_models::model::{BadRecords, Decoded};
use kafkascope_models::observation::values::{self, Defect, Detail};
use kafkascope_protocol::values::framing::RecordPart;

pub use self::judge::Unexamined;
pub(crate) use self::judge::unexamined;
use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (topic, parts) in cx.values.topics.rows() {
        for (name, part) in [RecordPart::Key, RecordPart::Value].into_iter().zip(parts) {
            for (defect, bad) in Defect::ALL.into_iter().filter_map(|defect| Some((defect, part.with(defect)?))) {
                let Some(severity) = judge::severity(part, name, defect, cx.threshold("percent")) else { continue };
                let case = cases.add(Subject::ALL.topic(*topic), &bad.messages).count(part.counts.with(defect));
                case.severity(severity).with("is_key", name == RecordPart::Key).kind = Some(text::kind(name, defect));
                describe(cx, case, part, bad);
            }
        }
    }
}

fn describe(cx: &Context<'_>, case: &mut Case, part: &Decoded, bad: &BadRecords) {
    let Some(first) = bad.records.first() else { return };
    let (others, is_doubtful) =
        (part.counts.decoded + part.counts.with(Defect::Misfit), case.severity < Severity::Error);
    match first.bad.detail.defect() {
        Defect::Misfit => case.infer("doubtful-rule", !is_doubtful).with("is_doubtful", is_doubtful),
        Defect::UnknownSchema => case.variant("unknown-schema"),
        Defect::Unframed if others == 0 && part.subject == values::Subject::Registered => case.variant("subject"),
        Defect::Unframed => case.variant("no-id").with("others", others),
    };
    case.with("is_json", matches!(&first.bad.detail, Detail::Misfit(misfit) if misfit.schema.is_none()));
    case.with("is_scalar", matches!(first.bad.detail, Detail::NotScalar(..)));
    case.with("records", text::list(&cx.names, &bad.records).join("; "));
    case.with("more", case.count.checked_sub(bad.records.len() as u64).filter(|more| *more > 0));
    let place = Subject { partition: Some(first.partition), ..case.subject }.filter(&cx.names);
    case.with("place", place.replace('\'', "'\\''")).with("offset", first.offset);
    case.with("message", bad.messages.citations.first().map(|citation| citation.message));
}
