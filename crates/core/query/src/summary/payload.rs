//! Summaries of payloads: partition assignments, requests in envelopes.

use kafkascope_protocol::dissect::{
    DecodeContext, MessageLayout, TopicNames, Value, Visitor, dissect, dissect_payload, value_of,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_protocol::select::{PlanMap, Selector};

use super::interpreter::{Interpreter, Payload, PayloadStyle, SummarizePayload};
use super::program::Program;
use super::rule_table::{RULES, rule_of};
use super::text::{Collected, write_outcome};

/// Summarizes payloads whose schema has a rule.
#[derive(Debug, Default)]
pub(super) struct PayloadSummarizer<'p> {
    /// Compiled rules.
    programs: PlanMap<'p, Option<Program<'p>>>,
    collected: Collected,
}

impl<'p> SummarizePayload<'p> for PayloadSummarizer<'p> {
    fn summarize(&mut self, catalog: &'p Catalog, topics: &TopicNames, payload: &Payload<'_, 'p>) -> Option<String> {
        let plan = payload.plan;
        let payload = readable_bytes(payload)?;
        let compile = || RULES.contains_key(&*plan.name).then(|| Program::new(plan, &rule_of(&RULES, plan)));
        let program = self.programs.get_or_insert_with(plan, compile).as_ref()?;
        self.collected.clear();
        let Collected { state, collector } = &mut self.collected;
        // Payloads in payloads aren't summarized, so the work is linear.
        let payloads = PayloadStyle::Size;
        let mut interpreter = Interpreter { program, catalog, topics, bytes: payload, payloads, state, collector };
        let mut selector = Selector::new(&program.selection, payload, &mut interpreter);
        selector.size = payload.len() as u64;
        let side = plan.kind.side();
        match side {
            Some(side) => {
                let context = DecodeContext { may_hold_secrets: true, ..DecodeContext::default() };
                let layout = MessageLayout { has_size: false, context, ..MessageLayout::new(catalog, plan, side) };
                dissect::<dyn Visitor>(&layout, payload, &mut selector);
            }
            None => {
                dissect_payload::<dyn Visitor>(plan, payload, &mut selector);
            }
        }
        let (mut errors, mut text) = (String::new(), String::new());
        drop(selector);
        self.collected.write(program, &mut text);
        write_outcome(program, &self.collected, catalog, side, &mut errors, &mut text);
        // An enclosed message starts with its API and version.
        let api = plan.api_key.filter(|_| side.is_some()).and_then(|key| catalog.api(ApiKey(key)));
        let head = api.map_or_default(|api| format!("{} v{}", api.name, plan.version));
        let details = [errors, text].into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join(", ");
        Some([head, details].into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join(": "))
    }
}

/// The bytes of a payload, if they may be summarized.
fn readable_bytes<'b>(payload: &Payload<'b, '_>) -> Option<&'b [u8]> {
    // An enclosed message is withheld as a whole because it may contain secrets. Its summary won't.
    if !matches!(payload.value, Value::Bytes(_)) && payload.plan.kind.side().is_none() {
        return None;
    }
    match value_of(payload.member.ty(), payload.rest)? {
        Value::Bytes(bytes) => bytes,
        _ => None,
    }
}
