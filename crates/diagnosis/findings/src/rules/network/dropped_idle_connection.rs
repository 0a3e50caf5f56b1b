//! `dropped-idle-connection`: something on the path has forgotten a connection.
//!
//! After `seconds` without packets, the next data or keep-alive on an open connection gets a reset, or no answer although
//! it is repeated. That doesn't count if the broker has restarted meanwhile, or if the next attempt to connect fails too.
//! It is only an error if data went unanswered, because then the client waits for its timeout.

use kafkascope_models::model::{Path, with_transports};
use kafkascope_traffic::stream::{Stall, Transport};

use super::common::StallExt;
use crate::prelude::*;

/// One retransmission follows any lost packet.
const MIN_REPEATS: u32 = 2;

figures! {
    #[fills("Summary", "Inference: forgotten")]
    struct Forgotten { idle: Duration, is_reset: bool, has_data: bool, waited: Duration, has_reconnected: bool }
}

/// A connection that has stopped working while it was idle.
struct Dropped<'a> {
    connection: &'a Connection,
    transport: &'a Transport,
    stall: Stall,
    watched: Watched,
    /// The host has opened a new connection to the broker afterwards.
    has_reconnected: bool,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (path, on_path) in cx.connectivity.paths() {
        let dropped: Vec<_> = on_path.iter().filter_map(|connection| as_dropped(cx, connection, on_path)).collect();
        report(cases, path, &dropped, on_path);
    }
}

fn as_dropped<'a>(cx: &Context<'_>, connection: &'a Connection, on_path: &[&Connection]) -> Option<Dropped<'a>> {
    let transport = connection.transport.as_deref()?;
    let stall = final_stalls(transport).find(|stall| {
        let is_dead = !stall.is_heard && (stall.repeats >= MIN_REPEATS || stall.is_reset);
        is_dead && stall.began_while_open(transport) && stall.idle_before() >= cx.duration_threshold("seconds")
    })?;
    let start = stall.start.time;
    let watched = cx.coverage.exchanged(connection, (start, transport.last))?;

    let next = on_path.get(on_path.partition_point(|other| other.opened() <= start));
    let is_broker_gone = next.is_some_and(|next| next.has_failed());
    // A broker that has restarted no longer knows the connection either.
    let idle_period = (start - stall.idle_before(), start);
    let has_restarted = cx.nodes.node_at(connection.broker).is_some_and(|node| node.was_away(idle_period));
    if is_broker_gone || has_restarted {
        return None;
    }
    Some(Dropped { connection, transport, stall, watched, has_reconnected: next.is_some() })
}

/// The stalls of the client and the broker that no acknowledgment has ended.
fn final_stalls(transport: &Transport) -> impl Iterator<Item = Stall> {
    transport.client.sent.last_stall.into_iter().chain(transport.server.sent.last_stall)
}

fn report(cases: &mut Cases, path: Path, all: &[Dropped<'_>], on_path: &[&Connection]) {
    // Of equally bad connections, the first one is described.
    let Some(worst) = all.iter().rev().max_by_key(|dropped| (dropped.stall.has_data(), dropped.stall.waited())) else {
        return;
    };
    let figures = Forgotten {
        idle: all.iter().map(|dropped| dropped.stall.idle_before()).min().unwrap_or_default(),
        is_reset: worst.stall.is_reset && worst.stall.repeats == 0,
        has_data: worst.stall.has_data(),
        waited: worst.stall.waited(),
        has_reconnected: worst.has_reconnected,
    };
    let case = cases.add_absence(Subject::path(path), &cite(all), worst.watched, figures);
    let has_left_data_unanswered = all.iter().any(|dropped| dropped.stall.has_data() && !dropped.stall.is_reset);
    if !has_left_data_unanswered {
        case.severity(Severity::Warning);
    }
    // Without a later sign of life, either machine may just be gone.
    if worst.has_reconnected || worst.stall.is_reset || works_after(on_path, worst.stall.start.time) {
        case.infer("forgotten");
    }
}

fn cite(all: &[Dropped<'_>]) -> Tally {
    let mut tally = Tally::default();
    for Dropped { connection, transport, stall, .. } in all {
        let reset = if stall.is_reset { transport.server.sent.closed } else { None };
        tally.add_packets(connection.peers(), stall.evidence().chain(reset));
        tally.extend_to(transport.last);
    }
    tally
}

/// Whether one of the connections has packets after a time, and stays open and healthy.
fn works_after(connections: &[&Connection], time: Time) -> bool {
    with_transports(connections).any(|(_, transport)| {
        transport.last > time && transport.closed.is_none() && final_stalls(transport).next().is_none()
    })
}
