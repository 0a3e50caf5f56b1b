//! Counts the messages that a filter has judged before their topics had names.
//!
//! A stream can't be read ahead, and its messages aren't held back. So this keeps, for each combination of unnamed ids and
//! results of conditions, how many messages had it. At the end, the names show which of them would have had another verdict.

use std::collections::BTreeSet;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::units::counted;
use kafkascope_protocol::dissect::{Inference, Inferences, TopicId, TopicNames};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_query::exchange::has_acks_0;
use kafkascope_query::filter::{ConditionSet, Conditions, Matcher, RowBits};
use kafkascope_traffic::conversation::{Event, Message};

use super::Unit;

/// Beyond this many combinations, a message only counts for each of its ids, and as if its verdict was open.
const MAX_COMBINATIONS: usize = 1 << 16;
/// The ids of further requests aren't kept for their responses.
const MAX_REQUESTS: usize = 1 << 16;

/// Finds the names that only the models can infer.
pub trait TopicInferrer<'p> {
    fn message(&mut self, message: &Message<'_, 'p>);

    fn event(&mut self, event: &Event);

    /// `names` are those at the end of the input.
    fn finish(self: Box<Self>, names: &TopicNames) -> Vec<Inference>;
}

/// The messages for which a filter has lacked a name that it asks for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Missed {
    pub messages: u64,
    /// These names, sorted.
    pub topics: BTreeSet<Arc<str>>,
    /// Some of them were inferred.
    pub is_inferred: bool,
}

impl Missed {
    /// Describes them, if there are any.
    pub fn note(&self) -> Option<String> {
        let first = self.topics.first()?;
        let others = self.topics.len() as u64 - 1;
        let topics = match others {
            0 => format!("topic {first}"),
            _ => format!("topic {first} or {}", counted(others, "other", "others")),
        };
        let messages = counted(self.messages, "message", "messages");
        let known = if self.is_inferred { "could be inferred" } else { "was known" };
        Some(format!("the filter couldn't judge {messages} that went by before the name of {topics} {known}"))
    }
}

/// Follows a stream for a filter with [conditions on topics](kafkascope_query::filter::Filter::conditions_on_topics).
pub struct LateNameCounter<'p> {
    matcher: Matcher<'p>,
    on_topics: ConditionSet,
    inferrer: Box<dyn TopicInferrer<'p> + 'p>,
    unit: Unit,
    bits: RowBits,
    reader: TopicIdReader<'p>,
    /// The unnamed ids of the requests whose responses inherit their topics.
    requests: HashMap<u64, Vec<TopicId>>,
    counts: HashMap<Unjudged, u64>,
}

/// What messages have in common whose verdict depends on names in the same way.
#[derive(PartialEq, Eq, Hash)]
struct Unjudged {
    /// Sorted.
    ids: Vec<TopicId>,
    conditions: Conditions,
}

impl<'p> LateNameCounter<'p> {
    pub fn new(matcher: Matcher<'p>, inferrer: Box<dyn TopicInferrer<'p> + 'p>) -> Self {
        Self {
            on_topics: matcher.filter().conditions_on_topics(),
            matcher,
            inferrer,
            unit: Unit::Messages,
            bits: RowBits::default(),
            reader: TopicIdReader::default(),
            requests: HashMap::default(),
            counts: HashMap::default(),
        }
    }

    /// Says what the filter selects.
    pub(super) fn select(&mut self, unit: Unit, bits: RowBits) {
        self.unit = unit;
        self.bits = bits;
        if unit == Unit::Records {
            self.reader = TopicIdReader::of_records();
        }
    }

    /// `known` are the results that the pipeline has so far, if it applies the filter itself. A message that `is_selected` by
    /// its number can count.
    pub(super) fn message(&mut self, message: &Message<'_, 'p>, known: Option<Conditions>, is_selected: bool) {
        self.inferrer.message(message);
        let ids = self.unnamed_ids(message);
        if ids.is_empty() || !is_selected {
            return;
        }
        let Some(conditions) = self.open_conditions(message, known) else { return };
        let unjudged = Unjudged { ids, conditions };
        if self.counts.len() < MAX_COMBINATIONS || self.counts.contains_key(&unjudged) {
            *self.counts.entry(unjudged).or_default() += 1;
            return;
        }
        for id in unjudged.ids {
            let alone = Unjudged { ids: vec![id], conditions: Conditions::default() };
            if self.counts.len() < 2 * MAX_COMBINATIONS || self.counts.contains_key(&alone) {
                *self.counts.entry(alone).or_default() += 1;
            }
        }
    }

    /// The ids of a message, of its fetch session and of its request that have no names.
    fn unnamed_ids(&mut self, message: &Message<'_, 'p>) -> Vec<TopicId> {
        let is_unnamed = |id: &TopicId| message.topics.known(*id).is_none();
        let own = self.reader.read(&message.layout, message.frame);
        let mut ids: Vec<TopicId> = own.iter().copied().filter(is_unnamed).collect();
        if self.unit != Unit::Records {
            ids.extend(message.session_ids().into_iter().filter(is_unnamed));
            ids.extend(message.request.and_then(|request| self.requests.remove(&request.request)).unwrap_or_default());
        }
        ids.sort_unstable();
        ids.dedup();
        if !ids.is_empty() && self.passes_topics_on(message) && self.requests.len() < MAX_REQUESTS {
            self.requests.insert(message.index, ids.clone());
        }
        ids
    }

    fn passes_topics_on(&mut self, message: &Message<'_, 'p>) -> bool {
        self.unit != Unit::Records
            && message.side() == Side::Request
            && self.matcher.inherited(message).in_body.intersects(self.on_topics)
            && !has_acks_0(message)
    }

    /// The results of the conditions for a message. `None` if no name could change its verdict.
    fn open_conditions(&mut self, message: &Message<'_, 'p>, known: Option<Conditions>) -> Option<Conditions> {
        let unmet = Conditions { evaluated: self.on_topics, met: ConditionSet::EMPTY };
        let conditions = match known {
            // The other half of an exchange may meet the rest.
            None => self.matcher.envelope(message).only(self.matcher.filter().shared_conditions()) | unmet,
            Some(known) => {
                let rest = self.matcher.filter().select(|_| true).without(known.evaluated);
                let all = known | self.matcher.evaluate_quickly(message, rest);
                match self.unit {
                    Unit::Messages | Unit::MessagesAndRequests => all,
                    // Rows of other topics may match, and say nothing about the rows of these.
                    _ => self.bits.loosen(all).without(self.on_topics) | unmet,
                }
            }
        };
        let is_decided = self.matcher.filter().evaluate(conditions.without(self.on_topics)).is_some();
        if is_decided { None } else { Some(conditions) }
    }

    pub(super) fn event(&mut self, event: &Event) {
        if let Event::Unanswered(request, ..) = event {
            self.requests.remove(request);
        }
        self.inferrer.event(event);
    }

    /// `names` are those at the end of the input.
    pub(super) fn finish(self, names: &TopicNames) -> Missed {
        let mut missed = Missed::default();
        if self.counts.is_empty() {
            return missed;
        }
        let inferences = Inferences::new(self.inferrer.finish(names));
        let names = names.clone().with_inferences(Some(inferences));
        let filter = self.matcher.filter();
        for (Unjudged { ids, conditions }, count) in self.counts {
            let mut topics: Vec<_> = ids.into_iter().filter_map(|id| names.topic(id)).collect();
            topics.retain(|topic| !filter.conditions_met_by(&topic.name).is_empty());
            let mut with_names = conditions;
            for topic in &topics {
                with_names = with_names | Conditions::all_met(filter.conditions_met_by(&topic.name));
            }
            let verdict = filter.evaluate(with_names);
            if topics.is_empty() || verdict.is_some() && verdict == filter.evaluate(conditions) {
                continue;
            }
            missed.messages += count;
            missed.is_inferred |= topics.iter().any(|topic| topic.is_inferred);
            missed.topics.extend(topics.into_iter().map(|topic| topic.name));
        }
        missed
    }
}
