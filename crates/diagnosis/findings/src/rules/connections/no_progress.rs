//! `no-progress`: a client gets no further than connecting or looking up brokers. There are two forms, and neither counts
//! during a restart:
//!
//! - A client asks for leaders or coordinators `count` times over several seconds, and never gets to its work. That is a
//!   warning if something shows that it is stuck. Otherwise it is a note, unless it asks at the steady pace of a monitor.
//! - A broker closes a host's connections before it has answered more than ApiVersions or a login: either `count` and at
//!   least half of them, or all connections of a host that gets no further with any broker.

use std::net::IpAddr;

use kafkascope_models::model::{Path, with_transports};
use kafkascope_models::scene::ListenerSecurity;
use kafkascope_traffic::stream::Direction;

use super::sasl_mismatch::closed_for_lack_of_login;
use crate::prelude::*;

/// A client that starts, or whose topic is being created, is done with its lookups sooner.
const MIN_DURATION: Duration = Duration::from_seconds(5);
/// The first requests of a client follow each other faster than this, because they only bootstrap it.
const BOOTSTRAP_PAUSE: Duration = Duration::from_milliseconds(500);
/// Retries come sooner: `retry.backoff.max.ms` is a second by default, and the rest is a margin.
const MAX_RETRY_PAUSE: Duration = Duration::from_milliseconds(1500);
/// A margin for timers: their intervals differ by less than the shortest one divided by this number.
const JITTER_DIVISOR: i64 = 4;

figures! {
    #[fills("Summary")]
    struct OnlyLookups {}

    #[fills("Summary: closed")]
    struct ClosedEarly { request: Option<FatalRequest> }

    /// The request that was waiting whenever the broker closed a connection.
    struct FatalRequest { api: ApiKey, version: i16 }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min_count = cx.threshold("count").max(1);
    find_endless_lookups(cx, cases, min_count);
    let listeners = cx.connectivity.listener_security();
    for (path, connections) in cx.connectivity.paths() {
        find_early_closes(cx, cases, path, connections, &listeners, min_count);
    }
}

fn find_endless_lookups(cx: &Context<'_>, cases: &mut Cases, min_count: u64) {
    let troubled_hosts = hosts_that_fail_to_connect(cx);
    let referrals = referrals_to_only_broker(cx);
    for (client, activity) in cx.clients.instances.rows() {
        let referral = referrals.get(client).copied();
        let mut bursts = [activity.longest_lookup_burst()].into_iter().chain(referral);
        let Some(lookups) = bursts.find(|burst| burst.count >= min_count && burst.duration() >= MIN_DURATION) else {
            continue;
        };
        let Some(watched) = cx.coverage.client(*client) else { continue };
        let progress = cx.connectivity.progress(client.host, Some(client.client()));
        if progress != Progress::Informed || cx.connectivity.restarts.explains(lookups) {
            continue;
        }

        let mostly_gets_errors = activity.calls.iter().any(|calls| calls.failures * 2 > calls.requests);
        // A producer may have nothing to send, but a client that asks for a coordinator needs it.
        let misses_coordinator = referral.is_some() && activity.has_called(ApiKey::FIND_COORDINATOR);
        let is_evidently_stuck = mostly_gets_errors || misses_coordinator;
        if !is_evidently_stuck && is_polling(lookups) {
            continue;
        }
        let case = cases.add_absence(Subject::of(*client), lookups, watched, OnlyLookups {});
        case.situation("its lookups fail", mostly_gets_errors);
        state_connections(cx, case, *client, &troubled_hosts);
        let is_stuck = is_evidently_stuck || referral.is_some() || troubled_hosts.contains(&client.host);
        if !is_stuck {
            case.severity(Severity::Note);
        }
    }
}

fn state_connections(cx: &Context<'_>, case: &mut Case, client: Instance, troubled_hosts: &HashSet<IpAddr>) {
    let Some(profile) = cx.description.clients.get(&client) else { return };
    let connections = &profile.connections;
    let is_closed_by_broker = connections.iter().any(|connection| connection.closed_by_broker().is_some());
    case.situation("the broker closes its connections", is_closed_by_broker);

    // A connection on which it looks nothing up isn't to its bootstrap address.
    let has_followed = connections.iter().any(|connection| connection.progress == Progress::Greeted);
    let is_cut_off = if troubled_hosts.contains(&client.host) { Some(true) } else { ruled_out(has_followed) };
    case.situation("it reaches no named address", is_cut_off);
}

/// The hosts that can't reach a broker, or can't resolve its name.
fn hosts_that_fail_to_connect(cx: &Context<'_>) -> HashSet<IpAddr> {
    let unconnected = cx.connectivity.failed_attempts().iter().map(|attempts| attempts.host);
    let unresolved = cx.connectivity.lookups().iter().filter(|lookup| lookup.is_harmful).map(|lookup| lookup.host);
    unconnected.chain(unresolved).collect()
}

/// For clients that want to work and were only told about one broker: the longest burst of the responses that name it.
/// With one broker, the capture would have their work.
fn referrals_to_only_broker<'a>(cx: &'a Context<'_>) -> HashMap<Instance, &'a Tally> {
    let mut referrals = HashMap::default();
    for (peers, directions) in cx.clients.directions.rows() {
        if directions.addresses.len() == 1 && wants_work(cx, peers.instance) {
            referrals.insert(peers.instance, directions.responses.longest());
        }
    }
    referrals
}

/// Whether a client has sent a request that only prepares others. Monitors and admin clients may need just Metadata.
pub(super) fn wants_work(cx: &Context<'_>, client: Instance) -> bool {
    let Some(activity) = cx.clients.instances.get(&client) else { return false };
    activity.has_called(ApiKey::FIND_COORDINATOR) || activity.has_called(ApiKey::INIT_PRODUCER_ID)
}

/// Whether the cited messages of a tally come at a steady pace, and less often than retries.
pub(super) fn is_polling(tally: &Tally) -> bool {
    let pauses =
        tally.citations.iter().zip(tally.citations.iter().skip(1)).map(|(earlier, later)| later.time - earlier.time);
    let after_bootstrap = pauses.skip_while(|pause| *pause < BOOTSTRAP_PAUSE);
    let Some((shortest, longest)) = after_bootstrap.clone().min().zip(after_bootstrap.max()) else { return false };
    shortest > MAX_RETRY_PAUSE && longest - shortest < shortest / JITTER_DIVISOR
}

fn find_early_closes(
    cx: &Context<'_>,
    cases: &mut Cases,
    (host, broker): Path,
    connections: &[&Connection],
    listeners: &ListenerSecurity,
    min_count: u64,
) {
    let mut closed = Tally::default();
    let mut closed_connections = Vec::new();
    let mut proof = None;
    for (connection, transport) in with_transports(connections) {
        // Only closes by the broker count, because health checks close their connections themselves.
        if transport.closed_by(Direction::Backward).is_some()
            && connection.apparent_progress() <= Progress::Greeted
            && let Some(lifetime) = cx.coverage.lifetime(connection)
        {
            closed.add_packets(connection.peers(), transport.server.sent.closed);
            closed_connections.push(connection);
            proof = Some(lifetime);
        }
    }
    let Some(watched) = proof else { return };
    // A proxy accepts connections while its broker restarts, and then closes them.
    if cx.connectivity.restarts.explains(&closed) {
        return;
    }
    let total = connections.len() as u64;
    let are_many = closed.count >= min_count && closed.count >= total / 2;
    let has_sent_data = with_transports(connections).any(|(_, transport)| transport.client.sent.segments > 0);
    let is_locked_out =
        closed.count == total && has_sent_data && cx.connectivity.progress(host, None) <= Progress::Greeted;
    if !are_many && !is_locked_out {
        return;
    }
    let request = common_fatal_request(&closed_connections);
    // A broker that turns away the connection itself finds ApiVersions waiting.
    let is_telling = request.as_ref().is_some_and(|request| request.api != ApiKey::API_VERSIONS);
    let has_answered = closed_connections.iter().all(|connection| connection.progress == Progress::Greeted);
    let may_lack_login =
        closed_connections.iter().all(|connection| closed_for_lack_of_login(cx, connection, listeners).is_some());
    let case = cases.add_absence(Subject::path((host, broker)), &closed, watched, ClosedEarly { request });
    case.situation("it may lack a login", may_lack_login);
    case.situation("it is always the same request", is_telling && !may_lack_login)
        .situation("the broker has answered", has_answered);
}

fn common_fatal_request(connections: &[&Connection]) -> Option<FatalRequest> {
    let mut requests = connections.iter().map(|connection| {
        let fatal = connection.fatal_request()?;
        Some((fatal.request.key?, fatal.version))
    });
    let (api, version) = requests.next()??;
    requests.all(|request| request == Some((api, version))).then_some(FatalRequest { api, version })
}
