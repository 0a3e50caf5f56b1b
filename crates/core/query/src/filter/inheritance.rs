//! Which fields a response has from its request, and what is kept of a request for that.
//!
//! A response has all fields in the body of its request, unless its own schema has a field of that name. The names of
//! topics, groups and other subjects are those of both messages, because a response may
//! leave out what it is about. Only the results of conditions are kept, never the body.

use std::sync::{Arc, OnceLock};

use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_protocol::select::FieldPath;

use super::{Candidate, ConditionSet, Conditions, Elements, Filter};

/// What one version of an API's requests passes on to their responses.
#[derive(Debug, Clone, Copy, Default)]
pub struct Inherited {
    /// Conditions that are quickly evaluated.
    pub in_body: ConditionSet,
    /// Conditions for which batches may have to be decompressed.
    pub in_records: ConditionSet,
    /// Conditions on fields of the request that aren't passed on, because the response has such a field itself.
    pub(super) shadowed: ConditionSet,
}

impl Inherited {
    pub(super) fn new(filter: &Filter, request: &Plan, catalog: &Catalog) -> Self {
        let response = request.api_key.and_then(|key| catalog.api_plan(ApiKey(key), Side::Response, request.version));
        let subjects = filter.select(|condition| condition.field.extent().is_subject());
        let of_response = response.map_or_default(|response| in_schema(filter, response)).without(subjects);
        let of_request = in_schema(filter, request);
        let mut in_body = of_request;
        if request.has_payloads() {
            in_body.insert_all(filter.in_contents.union(filter.select(|condition| condition.field.is_in_payloads())));
        }
        let in_records = if request.has_records() { filter.in_contents } else { ConditionSet::EMPTY };
        let passed = filter.inheritable.without(of_response);
        Self {
            in_body: passed.intersection(in_body).without(in_records),
            // The response to a request with records has none that could be selected.
            in_records: if filter.rows.has_records() { ConditionSet::EMPTY } else { passed.intersection(in_records) },
            shadowed: filter.inheritable.intersection(of_request).intersection(of_response),
        }
    }
}

/// The conditions on fields that a version of a message has.
fn in_schema(filter: &Filter, plan: &Plan) -> ConditionSet {
    let mut found = ConditionSet::EMPTY;
    FieldPath::for_each(plan, |path, field, ty| {
        let candidate = Candidate { plan, field, ty, keys: &path.keys };
        found.insert_all(filter.select(|condition| condition.field.role_of(&candidate).is_some()));
    });
    found
}

/// What is known about a message before it is decoded.
#[derive(Debug, Default)]
pub struct Known {
    pub conditions: Conditions,
    pub request: Option<Box<OfRequest>>,
    /// It isn't selected, and only read for what later messages inherit, or for a note.
    pub is_left_out: bool,
    /// Although it is left out, a note may have to count it. See [`Matcher::pass_over`](super::Matcher::pass_over).
    pub may_be_noted: bool,
}

/// What was found in the request of an exchange, besides the results in [`Known::conditions`].
#[derive(Debug, Default)]
pub struct OfRequest {
    /// For its response: where the request meets the conditions in [`Inherited::in_body`].
    pub elements: Elements,
    /// For both messages.
    pub records: Option<RecordSearch>,
}

/// The evaluation of [`Inherited::in_records`]. It takes too long for the thread that finds the messages, so the thread
/// that gets the request makes it, and the one that gets the response waits for the result.
///
/// The request owns the search. If it is dropped before the search was made, the response's wait ends with an empty
/// result. That only happens when nothing more is written.
#[derive(Debug)]
pub struct RecordSearch {
    pub(super) wanted: ConditionSet,
    pub(super) result: Arc<OnceLock<(Conditions, Elements)>>,
    /// The message that has this handle.
    side: Side,
}

impl RecordSearch {
    /// The handle of the request.
    pub fn new(wanted: ConditionSet) -> Self {
        Self { wanted, result: Arc::default(), side: Side::Request }
    }

    /// The handle with which the response waits for the result.
    #[must_use]
    pub fn for_response(&self) -> Self {
        Self { wanted: self.wanted, result: Arc::clone(&self.result), side: Side::Response }
    }

    /// The size of its result in memory. `None` if it wasn't made yet.
    pub fn size(&self) -> Option<usize> {
        self.result.get().map(|(_, elements)| elements.size())
    }
}

impl Drop for RecordSearch {
    fn drop(&mut self) {
        if self.side == Side::Request {
            self.result.get_or_init(Default::default);
        }
    }
}

impl Known {
    /// The search in the records of the message, or of its request.
    #[inline]
    pub fn record_search(&self) -> Option<&RecordSearch> {
        self.request.as_ref()?.records.as_ref()
    }

    /// The known conditions, with the result of [`Known::record_search`]. It waits for that.
    #[inline]
    pub fn conditions_of(&self, side: Side) -> Conditions {
        let Some(search) = self.record_search() else { return self.conditions };
        let (found, _) = *search.result.wait();
        self.conditions | if side == Side::Request { found } else { Conditions::all_met(found.met) }
    }

    /// Where a message and its request meet conditions.
    pub(super) fn elements_with<'e>(&'e self, own: &'e Elements) -> impl Iterator<Item = &'e Elements> {
        [Some(own), self.in_request_body(), self.in_request_records()].into_iter().flatten()
    }

    /// Where the request meets conditions, apart from its records.
    pub(super) fn in_request_body(&self) -> Option<&Elements> {
        self.request.as_ref().map(|request| &request.elements)
    }

    /// Where the records of the request meet conditions.
    pub(super) fn in_request_records(&self) -> Option<&Elements> {
        self.record_search().map(|search| &search.result.wait().1)
    }
}
