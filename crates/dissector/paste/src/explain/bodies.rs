//! Finds the bodies of requests and responses that bytes fit without a header, as the tests of clients have them.

use kafkascope_protocol::dissect::{DecodeBudget, DecodeOutcome, MessageLayout};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};

use super::Finding;
use super::readings::{Basis, Form, Reading};

/// People paste whole messages and payloads more often than bodies.
const BODY: i32 = -8;
/// Further bytes add nothing to the budget. Most of a large body is records, which count as one value.
const MAX_EARNING: usize = 16 << 10;

/// The bodies that the bytes fit exactly.
pub(super) fn fitting<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Vec<Reading<'p>> {
    let mut budget = DecodeBudget::default();
    budget.earn(bytes.len().min(MAX_EARNING));
    let mut readings = Vec::new();
    for (side, body) in all_bodies(catalog).filter(|(_, body)| body.top().min_size as usize <= bytes.len()) {
        // Each layout adds to the budget, because even those that fail at once need some.
        budget.earn(1);
        let layout = MessageLayout { body: Some(body), has_size: false, ..MessageLayout::unknown(side) };
        if budget.check(&layout, bytes).is_some_and(DecodeOutcome::is_exact) {
            let finding = Finding::Payload(body);
            readings.push(Reading { start: 0, form: Form::Unsized, finding, prior: BODY, basis: Basis::Body });
        }
    }
    // A layout that wasn't tried may fit as well.
    if budget.is_spent() { Vec::new() } else { readings }
}

/// The bodies of all requests and responses, newer versions first.
fn all_bodies(catalog: &Catalog) -> impl Iterator<Item = (Side, &Plan)> {
    let messages = catalog.apis().into_iter().flat_map(|api| [(api.key, Side::Request), (api.key, Side::Response)]);
    messages.flat_map(move |(key, side)| {
        let known = catalog.api_versions(key, side);
        (known.first..=known.last).rev().filter_map(move |version| Some((side, catalog.api_plan(key, side, version)?)))
    })
}
