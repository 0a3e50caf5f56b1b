//! Counts the messages that a filter has judged before the ids and names of their topics were joined, before the groups
//! of their fetches were inferred, or before the processes of their clients were found.
//!
//! A stream can't be read ahead, and its messages aren't held back. So this keeps, for each combination of such topics and
//! results of conditions, how many messages had it. At the end, the names show which of them would have had another verdict.

mod early;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use kafkascope_base::text::display_text;
use kafkascope_base::time::Time;
use kafkascope_base::units::counted;
use kafkascope_protocol::dissect::{
    ClusterKey, ConnectionGroups, GroupId, GroupsByConnection, Inference, Inferences, Topic, TopicId, TopicNames,
};
use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::select::TopicReader;
use kafkascope_query::exchange::has_acks_0;
use kafkascope_query::fetch_groups::needs_inference;
use kafkascope_query::filter::{ConditionSet, Conditions, Filter, Matcher, RowBits};
use kafkascope_traffic::capture::{LocalClients, Owner, Process};
use kafkascope_traffic::conversation::{Envelope, Event, Message};

pub use self::early::Early;
use self::early::EarlyMessages;
use super::Unit;

/// Beyond this many combinations, a message only counts for each of its topics, and as if its verdict was open.
const MAX_COMBINATIONS: usize = 1 << 16;
/// The topics of further requests aren't kept for their responses.
const MAX_REQUESTS: usize = 1 << 16;
/// Further connections aren't compared with the processes that are found later.
const MAX_CONNECTIONS: usize = 1 << 19;

/// Finds what only the models can infer.
pub trait Inferrer<'p> {
    fn message(&mut self, message: &Message<'_, 'p>);

    fn event(&mut self, event: &Event);

    /// `names` are those at the end of the input.
    fn finish(self: Box<Self>, names: &TopicNames) -> Inferred;
}

#[derive(Debug, Default)]
pub struct Inferred {
    pub topics: Vec<Inference>,
    pub groups: GroupsByConnection,
}

/// The messages that a filter couldn't judge, because it asks for their topics in a form that wasn't known yet, for the
/// groups of fetches, or for processes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Missed {
    pub messages: u64,
    /// The names of their topics.
    pub topics: BTreeSet<Arc<str>>,
    /// Some of them were inferred.
    pub is_inferred: bool,
    /// The filter has lacked the id of a name, instead of the name of an id.
    pub lacks_id: bool,
    /// The groups of their fetches.
    pub groups: BTreeSet<GroupId>,
    /// The ids of their processes.
    pub processes: BTreeSet<u32>,
    /// The groups that a column has lacked for some fetches.
    pub unshown_groups: BTreeSet<GroupId>,
    /// What a result at the end has got wrong or left out, with or without a filter.
    pub early: Early,
}

impl Missed {
    pub fn is_empty(&self) -> bool {
        self.messages == 0 && self.unshown_groups.is_empty() && self.early.messages == 0
    }

    /// Describes them, if there are any.
    pub fn note(&self) -> Option<String> {
        let known = if self.is_inferred { "could be inferred" } else { "was known" };
        let form = if self.lacks_id { "id" } else { "name" };
        let of_topics = first_and_others(self.topics.iter().map(ToString::to_string), "or")
            .map(|topics| format!("the {form} of topic {topics} {known}"));
        let of_groups = first_and_others(self.groups.iter().map(|group| display_text(group)), "or")
            .map(|groups| format!("they could be inferred to be fetches of group {groups}"));
        let messages = counted(self.messages, "message", "messages");
        let of_processes = first_and_others(self.processes.iter().map(ToString::to_string), "or")
            .map(|processes| format!("their client was known to be process {processes}"));
        let reasons = [of_topics, of_groups, of_processes].into_iter().flatten();
        let of_filter = reasons.reduce(|one, other| format!("{one}, or before {other}"));
        let of_filter =
            of_filter.map(|reason| format!("the filter couldn't judge {messages} that went by before {reason}"));
        let of_column =
            first_and_others(self.unshown_groups.iter().map(|group| display_text(group)), "and").map(|groups| {
                format!("the fetches of group {groups} are shown without it, because a stream can't be read ahead")
            });
        of_filter.into_iter().chain(of_column).chain(self.early.note()).reduce(|one, other| format!("{one}; {other}"))
    }
}

/// `orders or 2 others`.
fn first_and_others(mut names: impl ExactSizeIterator<Item = String>, conjunction: &str) -> Option<String> {
    let first = names.next()?;
    Some(match names.len() as u64 {
        0 => first,
        others => format!("{first} {conjunction} {}", counted(others, "other", "others")),
    })
}

/// Follows a stream whose filter [needs inferences](Filter::needs_inferences) or asks for processes, whose output shows
/// groups, or whose result should have been that of a file.
pub struct LateNameCounter<'p> {
    inferrer: Option<Box<dyn Inferrer<'p> + 'p>>,
    early: Option<EarlyMessages<'p>>,
    verdicts: Option<OpenVerdicts<'p>>,
    /// If the output shows groups, the connections whose fetches it may have.
    shown_fetches: Option<HashSet<u64>>,
}

impl<'p> LateNameCounter<'p> {
    pub fn new(matcher: Option<Matcher<'p>>, inferrer: Option<Box<dyn Inferrer<'p> + 'p>>, shows_groups: bool) -> Self {
        let shown_fetches = shows_groups.then(HashSet::default);
        Self { inferrer, early: None, verdicts: matcher.map(OpenVerdicts::new), shown_fetches }
    }

    /// Also counts the [`Early`] messages.
    #[must_use]
    pub fn with_early_messages(self) -> Self {
        Self { early: Some(EarlyMessages::default()), ..self }
    }

    /// Says what the filter selects.
    pub(super) fn select(&mut self, unit: Unit, bits: RowBits) {
        if let Some(verdicts) = &mut self.verdicts {
            verdicts.select(unit, bits);
        }
    }

    /// `known` are the results that the pipeline has so far, if it applies the filter itself. Only a message that
    /// `is_selected` by its number counts.
    pub(super) fn message(&mut self, message: &Message<'_, 'p>, known: Option<Conditions>, is_selected: bool) {
        if let Some(inferrer) = &mut self.inferrer {
            inferrer.message(message);
        }
        if let (Some(early), true) = (&mut self.early, is_selected) {
            early.message(message);
        }
        if let Some(verdicts) = &mut self.verdicts {
            verdicts.message(message, known, is_selected);
        }
    }

    /// Notes a message that is passed on to the output.
    pub(super) fn show(&mut self, message: &Message<'_, 'p>) {
        if let Some(connections) = &mut self.shown_fetches
            && needs_inference(message)
            && connections.len() < MAX_COMBINATIONS
        {
            connections.insert(message.connection.0);
        }
    }

    pub(super) fn event(&mut self, event: &Event) {
        if let (Event::Unanswered(request, ..), Some(verdicts)) = (event, &mut self.verdicts) {
            verdicts.requests.remove(request);
        }
        if let Some(inferrer) = &mut self.inferrer {
            inferrer.event(event);
        }
    }

    /// `names` are those at the end of the input.
    pub(super) fn finish(self, names: &TopicNames, clients: &LocalClients) -> Missed {
        let verdicts = self.verdicts.filter(|verdicts| !verdicts.counts.is_empty());
        let shown_fetches = self.shown_fetches.unwrap_or_default();
        // The inference looks things up too.
        let early = self.early.map(|early| early.of_lookups(names, clients));
        if verdicts.is_none() && shown_fetches.is_empty() && early.is_none() {
            return Missed::default();
        }
        let Inferred { topics, groups } = self.inferrer.map_or_default(|inferrer| inferrer.finish(names));
        let names = names.clone().with_inferences(Some(Inferences::new(topics)));
        let shown = shown_fetches.iter().filter_map(|connection| groups.get(connection));
        Missed {
            unshown_groups: shown.flat_map(ConnectionGroups::all).cloned().collect(),
            early: early.map_or_default(|early| early.finish(&names)),
            ..verdicts.map_or_default(|verdicts| verdicts.finish(&names, &groups, clients))
        }
    }
}

/// The connections that had messages before their process was known.
#[derive(Default)]
struct OpenProcesses(HashMap<u64, (SocketAddr, SocketAddr, Time)>);

impl OpenProcesses {
    /// Returns the number of the message's connection, if its process may still be found.
    fn add(&mut self, message: &Message<'_, '_>) -> Option<u64> {
        let Envelope { connection, client, broker, time, .. } = message.envelope;
        if message.names.local_clients().entry(client, broker, time).is_some() {
            return None;
        }
        if self.0.len() < MAX_CONNECTIONS {
            self.0.entry(connection.0).or_insert((client, broker, time));
        }
        self.0.contains_key(&connection.0).then_some(connection.0)
    }

    fn found(&self, connection: u64, clients: &LocalClients) -> Option<Arc<Process>> {
        let &(client, broker, time) = self.0.get(&connection)?;
        if let Owner::Known(process) = clients.entry(client, broker, time)?.owner { Some(process) } else { None }
    }
}

/// Counts the messages whose verdict later names or groups may change.
struct OpenVerdicts<'p> {
    matcher: Matcher<'p>,
    on_topics: ConditionSet,
    on_groups: ConditionSet,
    on_processes: ConditionSet,
    processes: OpenProcesses,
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
#[derive(Default, PartialEq, Eq, Hash)]
struct Unjudged {
    /// Sorted.
    topics: Vec<OpenTopic>,
    /// The connection of a fetch whose group the filter asks for.
    fetch: Option<u64>,
    /// The connection whose process the filter asks for.
    client: Option<u64>,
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

impl<'p> OpenVerdicts<'p> {
    fn new(matcher: Matcher<'p>) -> Self {
        Self {
            on_topics: matcher.filter().conditions_on_topics(),
            on_groups: matcher.filter().conditions_on_groups(),
            on_processes: matcher.filter().conditions_on_processes(),
            processes: OpenProcesses::default(),
            ids: TopicReader::with_payloads(matcher.decoding()),
            names: TopicReader::with_payloads(matcher.decoding()),
            matcher,
            unit: Unit::Messages,
            bits: RowBits::default(),
            requests: HashMap::default(),
            counts: HashMap::default(),
        }
    }

    fn select(&mut self, unit: Unit, bits: RowBits) {
        self.unit = unit;
        self.bits = bits;
        if unit == Unit::Records {
            self.ids = TopicReader::of_records();
            self.names = TopicReader::of_records();
        }
    }

    fn message(&mut self, message: &Message<'_, 'p>, known: Option<Conditions>, is_selected: bool) {
        let topics = if self.on_topics.is_empty() { Vec::new() } else { self.open_topics(message) };
        let fetch = self.has_open_group(message).then_some(message.connection.0);
        let client = if self.has_open_process(message) { self.processes.add(message) } else { None };
        if topics.is_empty() && fetch.is_none() && client.is_none() || !is_selected {
            return;
        }
        let kinds = [
            (!topics.is_empty(), self.on_topics),
            (fetch.is_some(), self.on_groups),
            (client.is_some(), self.on_processes),
        ];
        let open =
            kinds.into_iter().filter(|(is_open, _)| *is_open).fold(ConditionSet::EMPTY, |all, (_, set)| all.union(set));
        let Some(conditions) = self.open_conditions(message, known, open) else { return };
        let unjudged = Unjudged { topics, fetch, client, conditions };
        if self.counts.len() < MAX_COMBINATIONS || self.counts.contains_key(&unjudged) {
            *self.counts.entry(unjudged).or_default() += 1;
            return;
        }
        let topics = unjudged.topics.into_iter().map(|topic| Unjudged { topics: vec![topic], ..Unjudged::default() });
        let of_connection = fetch.or(client).map(|_| Unjudged { fetch, client, ..Unjudged::default() });
        for alone in topics.chain(of_connection) {
            if self.counts.len() < 2 * MAX_COMBINATIONS || self.counts.contains_key(&alone) {
                *self.counts.entry(alone).or_default() += 1;
            }
        }
    }

    fn has_open_group(&mut self, message: &Message<'_, 'p>) -> bool {
        !self.on_groups.is_empty() && needs_inference(message) && self.has_rows(message)
    }

    fn has_open_process(&mut self, message: &Message<'_, 'p>) -> bool {
        !self.on_processes.is_empty() && message.process().is_none() && self.has_rows(message)
    }

    fn has_rows(&mut self, message: &Message<'_, 'p>) -> bool {
        let Message { envelope, frame, .. } = message;
        // For records, these readers only find the topics that have any.
        self.unit != Unit::Records
            || !self.ids.read(&envelope.layout, frame).is_empty()
            || !self.names.read(&envelope.layout, frame).is_empty()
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

    /// The results of the conditions for a message. `None` if the `open` ones can't change its verdict.
    fn open_conditions(
        &mut self,
        message: &Message<'_, 'p>,
        known: Option<Conditions>,
        open: ConditionSet,
    ) -> Option<Conditions> {
        let unmet = Conditions { evaluated: open, met: ConditionSet::EMPTY };
        let conditions = match known {
            // The other half of an exchange may meet the rest.
            None => self.matcher.envelope(message).only(self.matcher.filter().shared_conditions()) | unmet,
            Some(known) => {
                let rest = self.matcher.filter().select(|_| true).without(known.evaluated);
                let all = known | self.matcher.evaluate_quickly(message, rest);
                match self.unit {
                    Unit::Messages | Unit::MessagesAndRequests => all,
                    // Rows of other topics may match, and say nothing about the rows of these.
                    _ => self.bits.loosen(all).without(open) | unmet,
                }
            }
        };
        let is_decided = self.matcher.filter().evaluate(conditions.without(open)).is_some();
        if is_decided { None } else { Some(conditions) }
    }

    /// `names` include the inferred ones.
    fn finish(self, names: &TopicNames, groups: &GroupsByConnection, clients: &LocalClients) -> Missed {
        let mut missed = Missed::default();
        let filter = self.matcher.filter();
        for (Unjudged { topics, fetch, client, conditions }, count) in self.counts {
            let asked: Vec<_> = topics.iter().filter_map(|open| Some((open, open.settle(filter, names)?))).collect();
            let mut asked_groups =
                fetch.and_then(|connection| groups.get(&connection)).map_or_default(ConnectionGroups::all);
            asked_groups.retain(|group| !filter.conditions_met_by_group(group).is_empty());
            let by_topics = asked.iter().map(|(_, (_, met))| *met);
            let by_groups = asked_groups.iter().map(|group| filter.conditions_met_by_group(group));
            let process = client.and_then(|connection| self.processes.found(connection, clients));
            let by_process =
                process.as_ref().map_or(ConditionSet::EMPTY, |found| filter.conditions_met_by_process(found));
            let met = by_topics.chain(by_groups).fold(by_process, ConditionSet::union);
            let verdict = filter.evaluate(conditions | Conditions::all_met(met));
            if met.is_empty() || verdict.is_some() && verdict == filter.evaluate(conditions) {
                continue;
            }
            missed.messages += count;
            missed.processes.extend(process.filter(|_| !by_process.is_empty()).and_then(|process| process.pid));
            missed.groups.extend(asked_groups.into_iter().cloned());
            for (open, (topic, _)) in asked {
                missed.is_inferred |= topic.is_inferred;
                missed.lacks_id |= matches!(open, OpenTopic::Name { .. });
                missed.topics.insert(topic.name);
            }
        }
        missed
    }
}
