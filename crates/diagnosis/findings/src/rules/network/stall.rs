//! `stall`: between a host and a broker, one side waits for an acknowledgment for `seconds`.
//!
//! On a path without such a stall, the rule reports the slowest exchange if its bytes were under way for that long, unless
//! a closed window explains half of that time.

use std::net::SocketAddr;

use kafkascope_base::units;
use kafkascope_models::model::{Path, SlowTransfer, with_transports};
use kafkascope_traffic::stream::{Direction, ObstacleKind, Stall, Transport};

use super::common::StallExt;
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct NoAcknowledgment {
        from: SocketAddr,
        to: SocketAddr,
        is_from_client: bool,
        longest: Duration,
        /// The number of bytes that didn't even reach the capture point.
        missing: Option<u32>,
        has_data: bool,
        attempts: u64,
        has_ended: bool,
        /// Another connection between the two machines has worked in that time.
        is_partial: bool,
    }

    #[fills("Summary: loss, closed, sender, unscaled, fetch-buffers, produce-buffers, replica-buffers, link")]
    struct SlowExchange { api: ApiKey, longest: Duration, size: String, obstacle: Option<String> }
}

/// A long stall of which the capture would have had the acknowledgment.
struct ProvenStall<'a> {
    connection: &'a Connection,
    stall: Stall,
    sender: SocketAddr,
    receiver: SocketAddr,
    has_ended: bool,
    watched: Watched,
}

/// What a slow transfer carries. Each kind has its own settings for socket buffers.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Transfer {
    Produce,
    Fetch,
    Replication,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let threshold = cx.duration_threshold("seconds");
    for (path, connections) in cx.connectivity.paths() {
        let stalls = long_stalls(cx, connections, threshold);
        if !stalls.is_empty() {
            report_stalls(cases, path, &stalls, connections);
        } else if let Some((connection, transfer)) = slowest_transfer(connections)
            && transfer.duration >= threshold
            && !may_be_due_to_receiver(connection, transfer)
        {
            report_transfer(cx, cases, connection, transfer);
        }
    }
}

fn long_stalls<'a>(cx: &Context<'_>, connections: &[&'a Connection], threshold: Duration) -> Vec<ProvenStall<'a>> {
    let mut stalls = Vec::new();
    for (connection, transport) in with_transports(connections) {
        for (_, sender, receiver) in transport.directions() {
            for (stall, has_ended) in [(sender.sent.longest_stall, true), (sender.sent.last_stall, false)] {
                if let Some(stall) = stall
                    && stall.began_while_open(transport)
                    && stall.waited() >= threshold
                    && let Some(watched) = cx.coverage.stall(connection, &stall)
                {
                    stalls.push(ProvenStall {
                        connection,
                        stall,
                        sender: sender.address,
                        receiver: receiver.address,
                        has_ended,
                        watched,
                    });
                }
            }
        }
    }
    stalls
}

fn report_stalls(cases: &mut Cases, path: Path, stalls: &[ProvenStall<'_>], connections: &[&Connection]) {
    let mut tally = Tally::default();
    for ProvenStall { connection, stall, .. } in stalls {
        tally.add_packets(connection.peers(), stall.evidence());
        tally.extend_to(stall.end());
    }
    // Of equally long stalls, the first one is described.
    let Some(longest) = stalls.iter().rev().max_by_key(|proven| proven.stall.waited()) else { return };
    let stall = longest.stall;
    let is_partial = with_transports(connections).any(|(_, transport)| works_during(transport, &stall));
    let figures = NoAcknowledgment {
        from: longest.sender,
        to: longest.receiver,
        is_from_client: longest.receiver == longest.connection.broker,
        longest: stall.waited(),
        missing: stall.is_unseen.then_some(stall.size),
        has_data: stall.has_data(),
        attempts: u64::from(stall.repeats) + 1,
        has_ended: longest.has_ended,
        is_partial,
    };
    let case = cases.add_absence(Subject::path(path), &tally, longest.watched, figures);
    case.extent(stall.waited()).situation("other connections worked", is_partial);
}

/// Whether a connection got packets through in the midst of a stall of another one. TCP backs off, so a stall outlasts
/// its cause by up to half of its time. Only the first half counts.
fn works_during(transport: &Transport, stall: &Stall) -> bool {
    let start = stall.start.time;
    let middle = start + stall.waited() / 2;
    let sides = [&transport.client.sent, &transport.server.sent];
    let mut own_stalls = sides.iter().flat_map(|sent| sent.longest_stall.into_iter().chain(sent.last_stall));
    let was_held_up = own_stalls.any(|own| own.is_proven() && own.start.time < middle && own.end() > start);
    if was_held_up || sides.iter().any(|sent| sent.segments == 0) || transport.opened.time >= middle {
        return false;
    }
    // Without a long pause, it must have had traffic in that time.
    let is_busy = transport.last >= middle && Duration::from_nanoseconds(transport.longest_idle) < stall.waited() / 2;
    let is_established_meanwhile = transport.opened.time > start && transport.client.sent.syns == 1;
    is_busy || is_established_meanwhile
}

fn slowest_transfer<'a>(connections: &[&'a Connection]) -> Option<(&'a Connection, SlowTransfer)> {
    let transfers =
        connections.iter().filter_map(|connection| Some((*connection, connection.trouble()?.slowest_transfer()?)));
    transfers.max_by_key(|(_, transfer)| transfer.duration)
}

/// Whether the connection's windows were closed for half the time of a transfer. A proxy's recording doesn't show windows.
fn may_be_due_to_receiver(connection: &Connection, transfer: SlowTransfer) -> bool {
    let peers = connection.transport.iter().flat_map(|transport| [&transport.client, &transport.server]);
    let closed: Duration = peers.map(|peer| Duration::from_nanoseconds(peer.sent.zero_window_time)).sum();
    closed >= transfer.duration / 2 || connection.is_generated()
}

fn report_transfer(cx: &Context<'_>, cases: &mut Cases, connection: &Connection, transfer: SlowTransfer) {
    let SlowTransfer { response, duration, bytes } = transfer;
    let Some(api) = response.key else { return };
    let direction = if api == ApiKey::PRODUCE { Direction::Forward } else { Direction::Backward };
    let obstacle =
        connection.transport.as_ref().map(|transport| transport.obstacle(direction, bytes, duration.nanoseconds()));
    let kind = match cx.description.clients.get(&connection.instance()) {
        Some(client) if client.is_broker => Transfer::Replication,
        _ if api == ApiKey::PRODUCE => Transfer::Produce,
        _ => Transfer::Fetch,
    };

    let mut tally = Tally::default();
    tally.add_reference(response, connection.peers());
    let size = units::text(units::bytes, bytes);
    let figures =
        SlowExchange { api, longest: duration, size, obstacle: obstacle.map(|obstacle| obstacle.to_string()) };
    let case = cases.add(Subject::path(connection.path()), &tally, figures);
    case.variant(remedy(obstacle.map_or(ObstacleKind::Unknown, |obstacle| obstacle.kind), kind));
    case.extent(duration).may_begin_at(response.time - duration);
}

/// The variant of advice for a slow transfer.
pub(crate) fn remedy(obstacle: ObstacleKind, transfer: Transfer) -> &'static str {
    match (obstacle, transfer) {
        (ObstacleKind::Loss, _) => "loss",
        (ObstacleKind::ClosedWindow, _) => "closed",
        (ObstacleKind::Sender, _) => "sender",
        (ObstacleKind::UnscaledWindow, _) => "unscaled",
        (ObstacleKind::Link | ObstacleKind::Unknown, _) => "link",
        (_, Transfer::Replication) => "replica-buffers",
        (_, Transfer::Produce) => "produce-buffers",
        (_, Transfer::Fetch) => "fetch-buffers",
    }
}
