//! Decides whether the bytes after the last field are harmless.
//!
//! Kafka ignores such bytes, so some healthy clients send them. But they are also all that shows of many mistakes: after
//! a count that is too low or a field too many, the decoder reads shifted values and finishes early. So surplus bytes are
//! harmless only if they are blank, and the values before them don't look shifted.
//!
//! The decision depends on the bytes alone, so that all commands make the same one. It takes a limited number of passes.

use std::collections::VecDeque;
use std::ops::Range;

use super::walk::Walker;
use super::{DecodeContext, Member, Part, Scope, Span, Value, Visitor, cost};
use crate::protocol::{Plan, Prefix, SchemaKind, Type};
use crate::wire::Bytes;

/// The decoder rarely survives a shift for long, so the mistake is looked for only in the last values and arrays.
const MAX_PLACES: usize = 24;
const MAX_ARRAYS: usize = 6;
const MAX_ELEMENT_SIZE: usize = 40;
/// If more surplus bytes than this are exactly one more element of an array, that is no coincidence.
const MAX_CHANCE_ELEMENT: usize = 4;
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
    // A verdict mustn't depend on a secret, so such values aren't examined, and nothing shows that they are right.
    is_blank(rest) && !plan.has_secrets() && !look_shifted(plan, body, surplus)
}

/// librdkafka asks for all topics with a count of four zero bytes, where flexible versions have one. That shifts the
/// flags after it, but such a request creates no topic anyway (`KafkaApis.handleTopicMetadataRequest`).
fn is_request_for_all_topics(plan: &Plan, body: &[u8], surplus: usize) -> bool {
    &*plan.name == "MetadataRequest" && plan.flexible && surplus == 3 && body.starts_with(&[0; 4])
}

/// Whether bytes are zeros, or one number or length that is -1.
fn is_blank(bytes: &[u8]) -> bool {
    cost::is_padding(bytes) || [0xff; 8].starts_with(bytes)
}

/// Whether the values are more plausible if the surplus bytes are elsewhere.
fn look_shifted(plan: &Plan, body: &[u8], surplus: usize) -> bool {
    let as_sent = Survey::of(plan, body);
    let Some(cost_as_sent) = as_sent.cost else { return true };
    let at_one_place = as_sent.places.iter().map(|start| Removal { start: *start, len: surplus, count: 1, between: 0 });
    let in_each_element = as_sent.arrays.iter().flat_map(|array| array.removals(surplus));
    let without_bytes = at_one_place.chain(in_each_element).filter_map(|removal| removal.cost(plan, body));
    let mut with_element = as_sent.arrays.iter().filter_map(|array| array.cost_with_another_element(plan, body));
    if surplus > MAX_CHANCE_ELEMENT && with_element.next().is_some() {
        return true;
    }
    without_bytes.chain(with_element).any(|cost| cost.saturating_add(MARGIN) <= cost_as_sent)
}

/// Where the surplus bytes may really be: in `count` pieces of `len` bytes, with `between` other bytes after each.
struct Removal {
    start: usize,
    len: usize,
    count: usize,
    between: usize,
}

impl Removal {
    /// The cost of a body without these bytes. `None` if it doesn't fit then, or has the same values.
    fn cost(&self, plan: &Plan, body: &[u8]) -> Option<u32> {
        if cost::is_padding(body.get(self.start..)?) {
            return None;
        }
        let mut kept = Vec::with_capacity(body.len());
        let mut cost = 0_u32;
        let mut end = 0;
        for piece in 0..self.count {
            let start = self.start + piece * (self.len + self.between);
            kept.extend_from_slice(body.get(end..start)?);
            end = start + self.len;
            cost = cost.saturating_add(cost_of_removed(body.get(start..end)?));
        }
        kept.extend_from_slice(body.get(end..)?);
        Some(Survey::of(plan, &kept).cost_if_exact()?.saturating_add(cost))
    }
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

/// An array as the decoder has read it.
#[derive(Debug)]
struct Array {
    count: usize,
    /// The offset of the count's lowest byte.
    count_offset: usize,
    elements: Range<usize>,
}

impl Array {
    /// The ways in which each element can have its share of the surplus bytes, if all have the same size.
    fn removals(&self, surplus: usize) -> Vec<Removal> {
        let Self { count, ref elements, .. } = *self;
        if count < 2 || !surplus.is_multiple_of(count) || !elements.len().is_multiple_of(count) {
            return Vec::new();
        }
        let between = elements.len() / count;
        let removal = |offset| Removal { start: elements.start + offset, len: surplus / count, count, between };
        (0..=between.min(MAX_ELEMENT_SIZE)).map(removal).collect()
    }

    /// The cost of a body if this count is one too low. `None` if it doesn't fit then.
    fn cost_with_another_element(&self, plan: &Plan, body: &[u8]) -> Option<u32> {
        let mut changed = body.to_vec();
        let byte = changed.get_mut(self.count_offset)?;
        *byte = byte.checked_add(1)?;
        Survey::of(plan, &changed).cost_if_exact()
    }
}

/// How plausible the values of a body are, and where a shift may have begun.
#[derive(Debug, Default)]
struct Survey {
    /// The sum of the values' [`cost`]. `None` if no implementation sends one of them.
    cost: Option<u32>,
    is_exact: bool,
    /// The offsets of the last values.
    places: VecDeque<usize>,
    /// The arrays that have ended last.
    arrays: VecDeque<Array>,
    open_arrays: Vec<Array>,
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
            self.arrays.clear();
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        /// Shifted bytes pass for an unknown tag far more often than anyone sends one.
        const UNKNOWN_TAG: u32 = 16;
        if let Part::ArrayLength { count, compact } = part {
            let start = span.end() as usize;
            let count_offset = if compact { span.start as usize } else { start - 1 };
            self.open_arrays.push(Array { count: count.unwrap_or(0) as usize, count_offset, elements: start..start });
        }
        self.add(Some(if matches!(part, Part::UnknownTag(..)) { UNKNOWN_TAG } else { 0 }), span);
    }

    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        if let Scope::Array(..) = scope
            && let Some(mut array) = self.open_arrays.pop()
        {
            array.elements.end = end as usize;
            keep_last(&mut self.arrays, array, MAX_ARRAYS);
        }
    }
}

fn keep_last<T>(items: &mut VecDeque<T>, item: T, limit: usize) {
    if items.len() == limit {
        items.pop_front();
    }
    items.push_back(item);
}
