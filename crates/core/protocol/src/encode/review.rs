//! Decodes a frame that was just encoded, and says what is wrong with it. The decoder, the table of refusals and the
//! rules of batches decide that, as they do for captured messages.

use std::collections::BTreeMap;

use super::EncodedMessage;
use crate::dissect::{
    Carrier, DecodeOptions, Gravity, Member, Scope, Span, Value, Verdict, Visitor, dissect, fit_request, fit_response,
    validate,
};
use crate::protocol::{ApiKey, Catalog, Meaning, Side};
use crate::refusal::Refusals;

/// A warning if the message isn't sound, one if Kafka refuses a value, and one for each rule that its batches break. The
/// last two are left out if its source has no records.
pub(super) fn review(catalog: &Catalog, message: &EncodedMessage, has_records: bool) -> Vec<String> {
    let Some((key, version)) = message.api else { return Vec::new() };
    let fit = if message.side == Side::Request { fit_request } else { fit_response };
    let layout = fit(catalog, key, version, &message.frame, true, 0).layout;

    // These options withhold secrets, also from the texts of faults.
    let (verdict, mistake) = Verdict::with_first_mistake(DecodeOptions::new(catalog), &layout, &message.frame);
    let mut warnings = Vec::new();
    if let Some(mistake) = mistake {
        warnings.push(format!("writing a malformed {}: {}", message.label, mistake.text()));
    } else if verdict == Verdict::HarmlessFlaw {
        warnings.push(format!("writing this {} with surplus bytes", message.label));
    }

    if !has_records {
        return warnings;
    }
    if let Some(plan) = layout.body.filter(|plan| plan.version == version && !verdict.is_malformed())
        && let Some(refusal) = Refusals::of(catalog, plan).and_then(|refusals| refusals.find(&layout, &message.frame))
    {
        warnings.push(format!("writing an invalid {}: {refusal}", message.label));
    }

    let carrier = match (key, message.side) {
        (ApiKey::PRODUCE, Side::Request) => Carrier::Produce { version, is_transactional: false },
        (ApiKey::FETCH, Side::Response) => Carrier::Fetch(version),
        (ApiKey::SHARE_FETCH, Side::Response) => Carrier::Fetch(i16::MAX),
        _ => return warnings,
    };
    let mut batches = Batches { carrier, path: Vec::new(), warnings: BTreeMap::new() };
    dissect::<dyn Visitor<'_>>(&layout, &message.frame, &mut batches);
    warnings.extend(batches.warnings.into_values());
    warnings
}

/// Validates each records field. As a visitor without options, it gets such a field as one value.
struct Batches<'p> {
    carrier: Carrier,
    path: Vec<Member<'p>>,
    /// The first warning for each rule.
    warnings: BTreeMap<&'static str, String>,
}

impl<'p> Batches<'p> {
    fn check(&mut self, field: Member<'p>, records: &[u8]) {
        for flaw in validate(records, self.carrier).flaws {
            if flaw.gravity == Gravity::Harmless || self.warnings.contains_key(flaw.rule) {
                continue;
            }
            let steps = self.path.iter().chain([&field]).map(|member| match member {
                Member::Field(field) => format!(".{}", field.key()),
                Member::Element(_, index) => format!("[{index}]"),
            });
            let path: String = steps.collect();
            self.warnings
                .insert(flaw.rule, format!("writing invalid records at body{path}{}: {}", flaw.path, flaw.text));
        }
    }
}

impl<'p> Visitor<'p> for Batches<'p> {
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Struct(member, _) | Scope::Array(member, ..) = scope {
            self.path.push(member);
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Struct(..) | Scope::Array(..) = scope {
            self.path.pop();
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let meaning = member.field().and_then(|field| field.meaning);
        match (value, &mut self.carrier) {
            (Value::Records(Some(records)), _) => self.check(member, records),
            (Value::String(Some([_, ..])), Carrier::Produce { is_transactional, .. }) => {
                *is_transactional |= meaning == Some(Meaning::Transaction);
            }
            _ => {}
        }
    }
}
