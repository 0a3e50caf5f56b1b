//! Decides whether the bytes after the last field are harmless.
//!
//! Kafka ignores such bytes, so some healthy clients send them. But they are also all that shows of many mistakes: after
//! a count that is too low or a field too many, the decoder reads shifted values and finishes early. So surplus bytes are
//! harmless only if they are blank, and the values before them don't look shifted.
//!
//! The decision depends on the bytes alone, so that all commands make the same one. It takes a fixed number of passes.

use std::collections::VecDeque;

use super::walk::Walker;
use super::{DecodeContext, Member, Part, Scope, Span, Value, Visitor, cost};
use crate::protocol::{Plan, Prefix, SchemaKind, Type};
use crate::wire::Bytes;

/// The decoder rarely survives a shift for long, so the mistake is looked for only in the last values and arrays.
const MAX_PLACES: usize = 24;
const MAX_COUNTS: usize = 8;
/// Values count as shifted if another reading is more plausible by this many bits.
const MARGIN: u32 = 5;

/// Whether data states the version of its schema. Other payloads are extended by appending to them.
pub(super) fn has_known_end(plan: &Plan) -> bool {
    matches!(plan.kind, SchemaKind::Request | SchemaKind::Response) || plan.prefix() != Prefix::None
}

/// Whether the last `surplus` bytes of a body are harmless. The bytes before them must match the plan.
pub(super) fn is_harmless(plan: &Plan, body: &[u8], surplus: usize) -> bool {
    if is_request_for_all_topics(plan, body, surplus) {
        return true;
    }
    let rest = body.get(body.len().saturating_sub(surplus)..).unwrap_or_default();
    // Whether a message is malformed mustn't depend on a secret in it.
    is_blank(rest) && (plan.has_secrets() || !look_shifted(plan, body, surplus))
}

/// librdkafka asks for all topics with a count of four zero bytes, where flexible versions have one. That shifts the
/// flags after it, but such a request creates no topic anyway (`KafkaApis.handleTopicMetadataRequest`).
fn is_request_for_all_topics(plan: &Plan, body: &[u8], surplus: usize) -> bool {
    &*plan.name == "MetadataRequest" && plan.flexible && surplus == 3 && body.starts_with(&[0; 4])
}

/// Whether bytes can only stand for zeros, nulls and -1.
fn is_blank(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| matches!(byte, 0 | 0xff))
}

/// Whether the values are more plausible if the surplus bytes are elsewhere, or belong to one more element.
fn look_shifted(plan: &Plan, body: &[u8], surplus: usize) -> bool {
    let as_sent = Survey::of(plan, body);
    let Some(cost_as_sent) = as_sent.cost else { return true };
    let without_bytes = as_sent.places.iter().filter_map(|place| cost_without_bytes(plan, body, *place, surplus));
    let with_element = as_sent.counts.iter().filter_map(|count| cost_with_another_element(plan, body, *count));
    without_bytes.chain(with_element).any(|cost| cost.saturating_add(MARGIN) <= cost_as_sent)
}

/// The cost of a body if the surplus bytes are at `place`. `None` if it doesn't fit then.
fn cost_without_bytes(plan: &Plan, body: &[u8], place: usize, surplus: usize) -> Option<u32> {
    let (before, rest) = body.split_at_checked(place)?;
    if cost::is_padding(rest) {
        return None;
    }
    let (removed, after) = rest.split_at_checked(surplus)?;
    let values = Survey::of(plan, &[before, after].concat()).cost_if_exact()?;
    Some(values.saturating_add(cost_of_removed(removed)))
}

/// Removed bytes cost as much as a number. Otherwise, dropping any large value would make a message more plausible.
fn cost_of_removed(bytes: &[u8]) -> u32 {
    if is_blank(bytes) {
        return 0;
    }
    let append = |number: i64, byte: &u8| Some(number.checked_mul(0x100)? | i64::from(*byte));
    let as_number = bytes.iter().try_fold(0, append).and_then(|number| cost::number(None, Type::Int64, number));
    as_number.unwrap_or((bytes.len() as u32).saturating_mul(u8::BITS))
}

/// The cost of a body if the count whose lowest byte is at `count` is one too low. `None` if it doesn't fit then.
fn cost_with_another_element(plan: &Plan, body: &[u8], count: usize) -> Option<u32> {
    let mut changed = body.to_vec();
    let byte = changed.get_mut(count)?;
    *byte = byte.checked_add(1)?;
    Survey::of(plan, &changed).cost_if_exact()
}

/// How plausible the values of a body are, and where a shift may have begun.
#[derive(Debug, Default)]
struct Survey {
    /// The sum of the values' [`cost`]. `None` if no implementation sends one of them.
    cost: Option<u32>,
    is_exact: bool,
    /// The offsets of the last values.
    places: VecDeque<usize>,
    /// The offsets of the lowest bytes of counts: of the arrays that have ended last, and of those that are still open.
    counts: VecDeque<usize>,
    open_counts: Vec<usize>,
}

impl Survey {
    fn of(plan: &Plan, body: &[u8]) -> Self {
        let mut survey = Self { cost: Some(0), ..Self::default() };
        let mut input = Bytes::new(body);
        let mut walker = Walker::<dyn Visitor>::new(&mut survey, 0, DecodeContext::default());
        let is_read = walker.members(&mut input, plan, plan.top()).is_ok();
        survey.is_exact = is_read && walker.outcome.is_exact() && input.is_empty();
        survey
    }

    fn cost_if_exact(&self) -> Option<u32> {
        if self.is_exact { self.cost } else { None }
    }

    fn add(&mut self, cost: Option<u32>, span: Span) {
        self.cost = self.cost.zip(cost).map(|(sum, cost)| sum.saturating_add(cost));
        keep_last(&mut self.places, span.start as usize, MAX_PLACES);
    }
}

impl<'p> Visitor<'p> for Survey {
    fn checks_only(&self) -> bool {
        true
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        let cost = match value {
            Value::Int(number) => cost::number(member.field(), member.ty(), number),
            Value::String(Some(text)) => cost::text(text),
            Value::Bytes(Some(bytes)) => Some(cost::bytes(bytes)),
            Value::Uuid(id) => Some(cost::opaque(&id)),
            _ => Some(0),
        };
        self.add(cost, span);
        // The decoder was still in step where it has found text or records.
        if let Value::String(Some([_, ..])) | Value::Records(Some([_, ..])) = value {
            self.places.clear();
            self.counts.clear();
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        /// Shifted bytes pass for an unknown tag far more often than anyone sends one.
        const UNKNOWN_TAG: u32 = 16;
        if let Part::ArrayLength { compact, .. } = part {
            let lowest_byte = if compact { span.start } else { span.end() - 1 };
            self.open_counts.push(lowest_byte as usize);
        }
        self.add(Some(if matches!(part, Part::UnknownTag(..)) { UNKNOWN_TAG } else { 0 }), span);
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Array(..) = scope
            && let Some(count) = self.open_counts.pop()
        {
            keep_last(&mut self.counts, count, MAX_COUNTS);
        }
    }
}

fn keep_last(offsets: &mut VecDeque<usize>, offset: usize, limit: usize) {
    if offsets.len() == limit {
        offsets.pop_front();
    }
    offsets.push_back(offset);
}
