//! The part of a filter that needs messages in capture order.

use std::collections::BTreeMap;

use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::exchange::has_acks_0;
use kafkascope_query::filter::{Conditions, ConnectionConditions, Elements, Field, Known, Matcher, Source};
use kafkascope_traffic::conversation::{Message, MessageKind};

/// Evaluates conditions that depend on earlier messages: on the request of a response, and on the user and software of
/// a connection.
pub(super) struct Tracker<'p> {
    pub(super) matcher: Matcher<'p>,
    /// Conditions on requests that also apply to their responses.
    inherited: u64,
    /// Conditions that have the same result for a request and its response.
    shared: u64,
    connections: ConnectionConditions,
    /// Inherited conditions that the last message meets, if it's a request.
    pub(super) tag: u64,
    /// `None` if the filter selects records, whose own topics and partitions count.
    requests: Option<Requests>,
}

/// Where the requests that await a response meet bound conditions, by their numbers.
#[derive(Default)]
struct Requests {
    elements: BTreeMap<u64, Box<Elements>>,
    /// Their size in memory.
    size: usize,
}

/// Beyond this size, the oldest requests are forgotten. What they meet then applies to all of their responses' topics.
const MAX_REQUESTS: usize = 32 << 20;

impl Requests {
    fn add(&mut self, number: u64, elements: Elements) {
        self.size += elements.size();
        self.elements.insert(number, Box::new(elements));
        while self.size > MAX_REQUESTS
            && let Some((_, oldest)) = self.elements.pop_first()
        {
            self.size -= oldest.size();
        }
    }

    fn take(&mut self, number: u64) -> Option<Box<Elements>> {
        self.elements.remove(&number).inspect(|elements| self.size -= elements.size())
    }
}

impl<'p> Tracker<'p> {
    pub(super) fn new(matcher: Matcher<'p>, selects_messages: bool) -> Self {
        let filter = matcher.filter();
        let is_shared = |field: &Field| {
            use Field::{Address, Api, Broker, Client, ClientId, Connection, CorrelationId, Tls, Version};
            matches!(field, Address | Api | Broker | Client | ClientId | Connection | CorrelationId | Tls | Version)
                || matches!(field, Field::Replicated | Field::Forwarded)
        };
        let connections = ConnectionConditions::new(filter);
        Self {
            inherited: filter.conditions_from(Source::Subject),
            shared: filter.bits(|condition| is_shared(&condition.field)) | connections.bits,
            connections,
            tag: 0,
            requests: selects_messages.then(Requests::default),
            matcher,
        }
    }

    /// Evaluates conditions that are cheap or needed for later messages.
    pub(super) fn message(&mut self, message: &Message<'_, 'p>) -> Known {
        let (mut known, mut request) = (self.matcher.envelope(message), None);
        if self.connections.bits != 0 && is_introduction(message) {
            known = known | self.matcher.evaluate(message, self.connections.bits);
        }
        self.connections.apply(message.connection, &mut known);
        self.tag = 0;
        if self.inherited != 0 {
            if message.side() == Side::Response {
                let met = message.request.map_or(0, |request| request.tag);
                known = known | Conditions { evaluated: met, met };
                request = message.request.and_then(|request| self.requests.as_mut()?.take(request.request));
            } else if self.may_match_exchange(known) {
                let own = self.request(message);
                self.tag = own.met;
                known = known | own;
            }
        }
        Known { conditions: known, request, is_left_out: false }
    }

    /// Evaluates the conditions that a response inherits.
    fn request(&mut self, message: &Message<'_, 'p>) -> Conditions {
        let Some(requests) = &mut self.requests else { return self.matcher.evaluate(message, self.inherited) };
        let (conditions, elements) = self.matcher.with_elements(message, self.inherited);
        if !elements.is_empty() && !has_acks_0(message) {
            requests.add(message.index, elements);
        }
        conditions
    }

    pub(super) fn unanswered(&mut self, request: u64) {
        if let Some(requests) = &mut self.requests {
            requests.take(request);
        }
    }

    /// Whether the request or its response may match, given what is known of the request.
    fn may_match_exchange(&self, known: Conditions) -> bool {
        let common = Conditions { evaluated: known.evaluated & self.shared, met: known.met & self.shared };
        self.matcher.filter().evaluate(common) != Some(false)
    }
}

/// Whether a message can contain the client's user or software.
fn is_introduction(message: &Message<'_, '_>) -> bool {
    message.side() == Side::Request
        && (message.kind == MessageKind::SaslToken
            || matches!(message.key(), Some(ApiKey::API_VERSIONS | ApiKey::SASL_AUTHENTICATE)))
}
