//! Joins observations to exchanges in capture order, and feeds both to the models.

use std::sync::Arc;

use foldhash::HashSet;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::exchange::{Exchange, Exchanges, Outcome};
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::conversation::{ConnectionEvent, Event, Item, OpenRequests};
use kafkascope_traffic::stream::Transport;

use super::{Models, Observations, Observer};
use crate::observation::{Needs, Observation, ObservationReader};

/// Messages of a part that are kept for their memory.
const MAX_SPARE: usize = 1024;

/// Is called after the models were updated.
#[expect(unused_variables, reason = "the names are documentation")]
pub trait Listener<'p> {
    /// A request or response, before it is joined with the other one.
    fn message(&mut self, message: &Observation<'p>, models: &Models) {}

    /// An exchange has its outcome.
    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {}

    fn connection(&mut self, event: &ConnectionEvent) {}
}

impl Listener<'_> for () {}

/// Follows a capture.
#[derive(Debug)]
pub struct Follower<'p> {
    pub models: Models,
    needs: Needs,
    exchanges: Exchanges<Observation<'p>>,

    has_too_many_values: bool,
}

impl<'p> Follower<'p> {
    pub fn new(needs: Needs) -> Self {
        let mut models = Models::default();
        if needs.details {
            models.producers.keep_journal();
        }
        Self { models, needs, exchanges: Exchanges::default(), has_too_many_values: false }
    }

    /// Creates the observer of one thread.
    pub fn observer(&self, catalog: &'p Catalog, show_secrets: bool) -> Observer<'p> {
        Observer { reader: ObservationReader::new(catalog, show_secrets, self.needs) }
    }

    /// Creates a follower for the traffic from `start` on, which only knows who is connected.
    #[must_use]
    pub(crate) fn successor(&self, start: Time) -> Self {
        let mut next = Self::new(self.needs);
        let Models { names, connections, coverage, .. } = &self.models;
        next.models.connections = connections.successor(start, |name| next.models.names.adopt(names, name));
        next.models.coverage = coverage.successor(&next.models.connections);
        next
    }

    /// Adds the next observations, and empties `part`.
    pub fn merge(&mut self, part: &mut Observations<'p>, listener: &mut impl Listener<'p>) {
        self.models.coverage.invalidate_indexes();
        // Names are added in the order of their messages, so that their symbols don't depend on where parts end.
        let mut symbols = Vec::with_capacity(part.names.count());
        for (earlier_names, topics) in part.topics.drain(..) {
            symbols.extend(self.models.names.add_all(&part.names, symbols.len()..earlier_names));
            self.models.names.learn(topics);
        }
        symbols.extend(self.models.names.add_all(&part.names, symbols.len()..part.names.count()));

        for item in part.items.drain(..) {
            match item {
                Item::Message(mut half) => {
                    half.data.rename(|name| symbols.get(name.0 as usize).copied().unwrap_or(name));
                    self.has_too_many_values |= half.data.is_limited();
                    let frame = half.data.take_frame();
                    half.size -= frame.len();
                    self.models.coverage.selected.forwarded += u64::from(half.link.is_forwarded && half.data.is_match);
                    if !half.link.is_forwarded {
                        self.models.message(&half.data, frame, self.needs);
                    } else if self.needs.connections {
                        self.models.connections.forwarded(&half.data);
                    }
                    listener.message(&half.data, &self.models);
                    self.exchanges.add(half);
                }
                Item::Event(Event::Connection(event)) => {
                    self.models.connection(&event, self.needs);
                    listener.connection(&event);
                }
                Item::Event(event) => self.exchanges.event(&event),
                Item::Comment(_) => {}
            }
            while let Some(mut exchange) = self.exchanges.pop() {
                if self.models.names.has_late_topics()
                    && let (Some(request), Some(response)) = (&exchange.request, &mut exchange.response)
                {
                    response.data.adopt_topics_of(&request.data, &self.models.names);
                }
                if !exchange.is_forwarded() {
                    self.models.exchange(&exchange, self.needs);
                } else if self.needs.connections {
                    self.models.connections.exchange(&exchange);
                }
                listener.exchange(&exchange, &self.models);
                let Exchange { request, response, .. } = exchange;
                let room = MAX_SPARE.saturating_sub(part.spare.len());
                part.spare
                    .extend(request.into_iter().chain(response).filter(|half| half.data.is_reusable()).take(room));
            }
        }
        part.names.clear();
        part.size = 0;
    }

    /// Names the topic ids for which the fetches and commits of a client leave only one possibility.
    pub(crate) fn infer_topics(&mut self) {
        let inferences = self.models.partitions.infer_topics(&self.models.names);
        self.models.names.infer(&inferences);
    }

    /// Adds what was counted under the id of a topic before its name was known to the rest of that topic, and then finds out
    /// which figures are exact. Rebalances and lags are as of the last call.
    pub fn conclude(&mut self) {
        self.models.coverage.invalidate_indexes();
        let successors = self.models.names.successors();
        if !successors.is_empty() {
            let united = |topic| successors.get(&topic).copied().unwrap_or(topic);
            self.models.partitions.unite(united);
            self.models.nodes.unite(united);
        }
        self.models.assess_rebalances();
        self.models.assess_lags();
    }

    /// Adds the state of a connection. It may come before or after the messages of its time.
    pub fn transport(&mut self, transport: Arc<Transport>) {
        self.models.coverage.transport(&transport);
        self.models.connections.transport(transport);
    }

    /// Replaces the requests of live traffic that are unanswered so far.
    pub fn open_requests(&mut self, open: &OpenRequests) {
        let Models { connections, coverage, .. } = &mut self.models;
        coverage.extend_to(open.now);
        connections.forget_waiting();
        for (request, reason, until) in open.unanswered() {
            let outcome = Outcome::Unanswered(reason, until);
            self.exchanges.preview(request, outcome, |exchange| connections.add_waiting(exchange));
        }
    }

    pub fn notice(&mut self, notice: Notice) {
        if self.needs.findings {
            self.models.connections.notice(notice);
        }
    }

    /// What there was too much of to keep track.
    pub fn limits(&self) -> Vec<&'static str> {
        let own = self.has_too_many_values.then_some("values in one message").into_iter().chain(self.exchanges.limit());
        let mut seen = HashSet::default();
        own.chain(self.models.limits()).filter(|what| seen.insert(*what)).collect()
    }
}
