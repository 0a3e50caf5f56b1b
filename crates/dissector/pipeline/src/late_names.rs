//! Counts the messages that a filter has judged before the ids and names of their topics were joined.
//!
//! A stream can't be read ahead, and its messages aren't held back. So this keeps, for each combination of such topics and
//! results of conditions, how many messages had it. At the end, the names show which of them would have had another verdict.

use std::collections::BTreeSet;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::units::counted;
use kafkascope_protocol::dissect::{ClusterKey, Inference, Inferences, Topic, TopicId, TopicNames};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::select::TopicReader;
use kafkascope_query::exchange::has_acks_0;
use kafkascope_query::filter::{ConditionSet, Conditions, Filter, Matcher, RowBits};
use kafkascope_traffic::conversation::{Event, Message};

use super::Unit;

/// Beyond this many combinations, a message only counts for each of its topics, and as if its verdict was open.
const MAX_COMBINATIONS: usize = 1 << 16;
/// The topics of further requests aren't kept for their responses.
const MAX_REQUESTS: usize = 1 << 16;

/// Finds the names that only the models can infer.
pub trait TopicInferrer<'p> {
    fn message(&mut self, message: &Message<'_, 'p>);

    fn event(&mut self, event: &Event);

    /// `names` are those at the end of the input.
    fn finish(self: Box<Self>, names: &TopicNames) -> Vec<Inference>;
}

/// The messages that a filter couldn't judge, because it asks for their topics in a form that wasn't known yet.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Missed {
    pub messages: u64,
    /// The names of their topics.
    pub topics: BTreeSet<Arc<str>>,
    /// Some of them were inferred.
    pub is_inferred: bool,
    /// The filter has lacked the id of a name, instead of the name of an id.
    pub lacks_id: bool,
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
        let form = if self.lacks_id { "id" } else { "name" };
        Some(format!("the filter couldn't judge {messages} that went by before the {form} of {topics} {known}"))
    }
}

/// Follows a stream for a filter with [conditions on topics](kafkascope_query::filter::Filter::conditions_on_topics).
pub struct LateNameCounter<'p> {
    matcher: Matcher<'p>,
    on_topics: ConditionSet,
    inferrer: Box<dyn TopicInferrer<'p> + 'p>,
    unit: Unit,
    bits: RowBits,
    ids: TopicReader<'p, TopicId>,
    names: TopicReader<'p, Arc<str>>,
    /// The open topics of the requests whose responses inherit them.
    requests: HashMap<u64, Vec<OpenTopic>>,
    counts: HashMap<Unjudged, u64>,
}

/// A topic that the filter may ask for in its other form.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum OpenTopic {
    /// It has no name yet.
    Id(TopicId),
    /// The filter has an id that is no topic of the capture yet.
    Name { cluster: ClusterKey, name: Arc<str>, generation: u32 },
}

/// What messages have in common whose verdict depends on later names in the same way.
#[derive(PartialEq, Eq, Hash)]
struct Unjudged {
    /// Sorted.
    topics: Vec<OpenTopic>,
    conditions: Conditions,
}

impl OpenTopic {
    /// The topic that it has turned out to be, with the conditions that this meets. `None` if there are none.
    fn settle(&self, filter: &Filter, names: &TopicNames) -> Option<(Topic, ConditionSet)> {
        let (topic, met) = match self {
            Self::Id(id) => {
                let topic = names.topic(*id)?;
                let met = filter.conditions_met_by(&topic.name);
                (topic, met)
            }
            Self::Name { cluster, name, generation } => {
                let is_own = |id: &TopicId| names.is_id_of_generation(*id, *cluster, name.as_bytes(), *generation);
                let id = filter.topic_ids().find(is_own)?;
                (names.topic(id)?, filter.conditions_with_id(id))
            }
        };
        if met.is_empty() { None } else { Some((topic, met)) }
    }
}

impl<'p> LateNameCounter<'p> {
    pub fn new(matcher: Matcher<'p>, inferrer: Box<dyn TopicInferrer<'p> + 'p>) -> Self {
        Self {
            on_topics: matcher.filter().conditions_on_topics(),
            ids: TopicReader::with_payloads(matcher.decoding()),
            names: TopicReader::with_payloads(matcher.decoding()),
            matcher,
            inferrer,
            unit: Unit::Messages,
            bits: RowBits::default(),
            requests: HashMap::default(),
            counts: HashMap::default(),
        }
    }

    /// Says what the filter selects.
    pub(super) fn select(&mut self, unit: Unit, bits: RowBits) {
        self.unit = unit;
        self.bits = bits;
        if unit == Unit::Records {
            self.ids = TopicReader::of_records();
            self.names = TopicReader::of_records();
        }
    }

    /// `known` are the results that the pipeline has so far, if it applies the filter itself. Only a message that
    /// `is_selected` by its number counts.
    pub(super) fn message(&mut self, message: &Message<'_, 'p>, known: Option<Conditions>, is_selected: bool) {
        self.inferrer.message(message);
        let topics = self.open_topics(message);
        if topics.is_empty() || !is_selected {
            return;
        }
        let Some(conditions) = self.open_conditions(message, known) else { return };
        let unjudged = Unjudged { topics, conditions };
        if self.counts.len() < MAX_COMBINATIONS || self.counts.contains_key(&unjudged) {
            *self.counts.entry(unjudged).or_default() += 1;
            return;
        }
        for topic in unjudged.topics {
            let alone = Unjudged { topics: vec![topic], conditions: Conditions::default() };
            if self.counts.len() < 2 * MAX_COMBINATIONS || self.counts.contains_key(&alone) {
                *self.counts.entry(alone).or_default() += 1;
            }
        }
    }

    /// The open topics of a message, of its fetch session and of its request.
    fn open_topics(&mut self, message: &Message<'_, 'p>) -> Vec<OpenTopic> {
        let mut topics = self.unnamed_ids(message);
        if self.matcher.filter().topic_ids().any(|id| message.topics.place_of(id).is_none()) {
            topics.extend(self.names_without_ids(message));
        }
        if let Some(request) = message.request {
            topics.extend(self.requests.remove(&request.request).unwrap_or_default());
        }
        topics.sort_unstable();
        topics.dedup();
        if !topics.is_empty() && self.passes_topics_on(message) && self.requests.len() < MAX_REQUESTS {
            self.requests.insert(message.index, topics.clone());
        }
        topics
    }

    fn unnamed_ids(&mut self, message: &Message<'_, 'p>) -> Vec<OpenTopic> {
        let of_session = if self.unit == Unit::Records { Box::default() } else { message.session_ids() };
        let all = self.ids.read(&message.layout, message.frame).iter().chain(&of_session);
        all.filter(|id| message.topics.known(**id).is_none()).map(|id| OpenTopic::Id(*id)).collect()
    }

    fn names_without_ids(&mut self, message: &Message<'_, 'p>) -> Vec<OpenTopic> {
        let has_session_names = self.unit != Unit::Records && message.session_ids().is_empty();
        let of_session = if has_session_names { message.session_topics() } else { None };
        let cluster = message.topics.known_cluster(message.broker, message.connection.0);
        let mut topics = Vec::new();
        for name in
            self.names.read(&message.layout, message.frame).iter().chain(of_session.as_deref().unwrap_or_default())
        {
            let generation = message.topic_generation(cluster, name.as_bytes());
            if message.topics.known_id_in(cluster, name, generation).is_none() {
                topics.push(OpenTopic::Name { cluster, name: name.clone(), generation });
            }
        }
        topics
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
        for (Unjudged { topics, conditions }, count) in self.counts {
            let asked: Vec<_> = topics.iter().filter_map(|open| Some((open, open.settle(filter, &names)?))).collect();
            let with_names = asked.iter().fold(conditions, |all, (_, (_, met))| all | Conditions::all_met(*met));
            let verdict = filter.evaluate(with_names);
            if asked.is_empty() || verdict.is_some() && verdict == filter.evaluate(conditions) {
                continue;
            }
            missed.messages += count;
            for (open, (topic, _)) in asked {
                missed.is_inferred |= topic.is_inferred;
                missed.lacks_id |= matches!(open, OpenTopic::Name { .. });
                missed.topics.insert(topic.name);
            }
        }
        missed
    }
}
