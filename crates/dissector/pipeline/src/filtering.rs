//! The part of a filter that needs messages in capture order.

use std::collections::BTreeMap;

use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::exchange::has_acks_0;
use kafkascope_query::filter::{
    ConditionSet, Conditions, ConnectionConditions, Known, Matcher, OfRequest, RecordSearch,
};
use kafkascope_traffic::conversation::{Message, MessageKind};

/// Evaluates conditions that depend on earlier messages: on the request of a response, and on the user and software of
/// a connection.
pub(super) struct Tracker<'p> {
    pub(super) matcher: Matcher<'p>,
    /// Conditions on requests that may also apply to their responses.
    inheritable: ConditionSet,
    /// Conditions that have the same result for a request and its response.
    shared: ConditionSet,
    connections: ConnectionConditions,
    /// Inherited conditions that the last message meets, if it's a request.
    pub(super) tag: u64,
    requests: PendingRequests,
    /// Whether the thread that renders a request makes its [`RecordSearch`].
    defers_searches: bool,
}

/// What was found in the requests that await a response, by their numbers.
#[derive(Default)]
struct PendingRequests {
    all: BTreeMap<u64, PendingRequest>,
    /// The sum of their sizes.
    size: usize,
    has_forgotten: bool,
}

struct PendingRequest {
    found: Box<OfRequest>,
    /// Its size in memory. Until its records are searched, the size of the request stands in for that of the result.
    size: usize,
}

/// Beyond this size, the oldest requests are forgotten. Their responses then lack their records, and the other
/// conditions that they meet apply to all topics.
const MAX_REQUESTS: usize = 32 << 20;

impl PendingRequests {
    fn add(&mut self, request: &Message<'_, '_>, found: OfRequest) {
        let of_search = found.records.as_ref().map(|search| search.size().unwrap_or(request.frame.len()));
        let size = size_of::<OfRequest>() + found.elements.size() + of_search.unwrap_or(0);
        self.size += size;
        self.all.insert(request.index, PendingRequest { found: Box::new(found), size });
        while self.size > MAX_REQUESTS
            && let Some((_, oldest)) = self.all.pop_first()
        {
            self.size -= oldest.size;
            self.has_forgotten = true;
        }
    }

    /// Whether a request may be added before its records are searched, without pushing others out.
    fn has_room_for(&self, request: &Message<'_, '_>) -> bool {
        self.size + request.frame.len() <= MAX_REQUESTS / 2
    }

    fn take(&mut self, number: u64) -> Option<Box<OfRequest>> {
        let PendingRequest { found, size } = self.all.remove(&number)?;
        self.size -= size;
        Some(found)
    }
}

impl<'p> Tracker<'p> {
    /// With `defers_searches`, the caller has to pass each request that comes with a search to
    /// [`Matcher::search_records`], before it evaluates the response.
    pub(super) fn new(matcher: Matcher<'p>, defers_searches: bool) -> Self {
        let filter = matcher.filter();
        let connections = ConnectionConditions::new(filter);
        Self {
            inheritable: filter.inheritable,
            shared: filter.shared_conditions(),
            connections,
            tag: 0,
            requests: PendingRequests::default(),
            defers_searches,
            matcher,
        }
    }

    /// Evaluates conditions that are cheap or needed for later messages.
    pub(super) fn message(&mut self, message: &Message<'_, 'p>) -> Known {
        let mut conditions = self.matcher.envelope(message);
        if !self.connections.all.is_empty() && is_introduction(message) {
            conditions = conditions | self.matcher.evaluate(message, self.connections.all);
        }
        self.connections.apply(message.connection, &mut conditions);
        let mut known = Known { conditions, ..Known::default() };
        if self.inheritable.is_empty() {
            return known;
        }
        self.tag = 0;
        if let Some(request) = message.request {
            known.conditions = conditions | Conditions::all_met(ConditionSet::from_tag(request.tag));
            known.request = self.requests.take(request.request);
        } else if message.side() == Side::Request && self.may_match(conditions.only(self.shared)) {
            self.request(message, &mut known);
        }
        known
    }

    /// Evaluates the conditions that the response to a request inherits, and keeps the results for it.
    fn request(&mut self, message: &Message<'_, 'p>, known: &mut Known) {
        let inherited = self.matcher.inherited(message);
        if inherited.in_body.union(inherited.in_records).is_empty() {
            return;
        }
        let (own, elements) = self.matcher.with_elements(message, inherited.in_body);
        self.tag = own.met.to_tag();
        known.conditions = known.conditions | own;
        let needs_records = !inherited.in_records.is_empty() && self.may_match_response(known.conditions, own);
        let is_worth_keeping = needs_records || !elements.is_empty();
        // Nothing would ever end the wait for a response that isn't requested.
        if !is_worth_keeping || has_acks_0(message) {
            return;
        }
        let mut records = None;
        if needs_records {
            let search = RecordSearch::new(inherited.in_records);
            records = Some(search.for_response());
            known.request = Some(Box::new(OfRequest { records: Some(search), ..OfRequest::default() }));
            if !self.defers_searches || !self.requests.has_room_for(message) {
                self.matcher.search_records(message, known);
            }
        }
        self.requests.add(message, OfRequest { elements, records });
    }

    /// Whether the response to a request with records may match. `in_body` are the results that it inherits.
    fn may_match_response(&self, request: Conditions, in_body: Conditions) -> bool {
        let filter = self.matcher.filter();
        // If the response names other topics than its request, these have none of the records.
        self.may_match(request.only(self.shared) | in_body | filter.conditions_of_side(Side::Response))
    }

    fn may_match(&self, conditions: Conditions) -> bool {
        self.matcher.filter().evaluate(conditions) != Some(false)
    }

    pub(super) fn unanswered(&mut self, request: u64) {
        self.requests.take(request);
    }

    /// What there was too much of to keep track.
    pub(super) fn limit(&self) -> Option<&'static str> {
        self.requests.has_forgotten.then_some("requests without a response")
    }
}

/// Whether a message can contain the client's user or software.
fn is_introduction(message: &Message<'_, '_>) -> bool {
    message.side() == Side::Request
        && (message.kind == MessageKind::SaslToken
            || matches!(message.key(), Some(ApiKey::API_VERSIONS | ApiKey::SASL_AUTHENTICATE)))
}
