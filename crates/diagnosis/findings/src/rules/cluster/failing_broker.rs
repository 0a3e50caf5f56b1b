//! `failing-broker`: a broker answers with an error for the first time, and within five seconds it goes away without a
//! controlled shutdown.
//!
//! Errors don't count if they occur again afterwards, are about a client, or are what any broker says when it stops.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use crate::prelude::*;
use crate::rules::errors::common::is_general;

/// A broker that can't go on stops at once. With more time in between, the two may be unrelated.
const MAX_DELAY: Duration = Duration::from_seconds(5);

const USUAL_WHEN_STOPPING: [i64; 7] = [
    LEADER_NOT_AVAILABLE,
    NOT_COORDINATOR,
    COORDINATOR_NOT_AVAILABLE,
    COORDINATOR_LOAD_IN_PROGRESS,
    NOT_CONTROLLER,
    REQUEST_TIMED_OUT,
    UNKNOWN_LEADER_EPOCH,
];

figures! {
    /// An error, and the time from its first occurrence to the loss of the broker.
    #[fills("Summary")]
    struct LastError { error: ErrorCode, delay: Duration }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let uncontrolled = cx.connectivity.outages.iter().filter(|outage| !outage.departure.is_controlled);
    let losses: BTreeSet<(SocketAddr, Time)> = uncontrolled.map(|outage| (outage.broker, outage.lost)).collect();
    for ((broker, code), responses) in telling_errors(cx) {
        let Some((first, last_error)) = responses.times else { continue };
        let Some(&(_, lost)) = losses.range((broker, first)..=(broker, first + MAX_DELAY)).next() else { continue };
        if last_error > lost {
            continue;
        }
        let name = cx.error(code);
        let figures = LastError { error: ErrorCode(code), delay: lost - first };
        // The variant chooses the advice for this error on the page of `repeated-errors`.
        cases.add(Subject::ALL.broker(broker), &responses, figures).filter(format!("error={name}")).variant(name);
    }
}

/// The responses with errors that may tell why a broker stopped, by broker and error code.
fn telling_errors(cx: &Context<'_>) -> Ordered<(SocketAddr, i64), Tally> {
    let mut by_broker = Ordered::<_, Tally>::default();
    for (&(_, code), errors) in cx.clients.errors.counts() {
        let is_telling = is_general(code) && !USUAL_WHEN_STOPPING.contains(&code);
        if is_telling && let Some(broker) = errors.responses.common(|peers| Some(peers.broker)) {
            by_broker.entry((broker, code)).or_default().append(&errors.responses);
        }
    }
    by_broker
}
