//! The events of connections and of DNS.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

use foldhash::HashSet;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::Side;

use super::draft::{Draft, as_user};
use crate::model::{Connection, Subject};
use crate::observation::EventType;
use crate::scene::clients::completed_login;
use crate::scene::{Connectivity, Lookup};

/// A margin: shorter pauses are ordinary even on a connection that is in use.
const MIN_IDLE: Duration = Duration::from_seconds(3);
/// A margin within which a broker that shuts down closes all its connections.
const SHUTDOWN: Duration = Duration::SECOND;

/// The times at which brokers closed connections for another reason than idleness.
struct Shutdowns<'c, 'm> {
    connectivity: &'c Connectivity<'m>,
    closes_in_use: BTreeSet<(SocketAddr, Time)>,
}

impl<'c, 'm> Shutdowns<'c, 'm> {
    fn new(connectivity: &'c Connectivity<'m>) -> Self {
        let mut closes_in_use = BTreeSet::new();
        for connection in connectivity.all_legs() {
            if let Some((close, Side::Response)) = connection.first_close()
                && connection.idle_before(close.time).is_none_or(|idle| idle < MIN_IDLE)
            {
                closes_in_use.insert((connection.broker, close.time));
            }
        }
        Self { connectivity, closes_in_use }
    }

    /// Whether the broker may be restarting at this time, or also closes a connection that is in use.
    fn covers(&self, broker: SocketAddr, time: Time) -> bool {
        let mut nearby = self.closes_in_use.range((broker, time - SHUTDOWN)..=(broker, time + SHUTDOWN));
        nearby.next().is_some() || self.connectivity.restarts.covers_broker(broker, (time, time))
    }
}

/// A filter selects messages. An event without one counts as selected if its connection or host is, and its time too.
pub(super) fn add_events(draft: &mut Draft<'_>, connectivity: &Connectivity<'_>) {
    let models = draft.models;
    let selected = models.selected_connections();
    let selected_ends: HashSet<_> = selected.iter().map(|connection| (connection.client, connection.broker)).collect();
    let shutdowns = Shutdowns::new(connectivity);
    for connection in connectivity.all_legs() {
        let earlier_events = draft.events.len();
        add_connection(draft, connection, &shutdowns);
        add_icmp_error(draft, connectivity, connection);

        let is_selected = selected_ends.contains(&(connection.client, connection.broker));
        // Clients try both the IPv4 and the IPv6 address of a name.
        let has_alternative = connection.has_failed() && connectivity.has_other_family(connection.broker);
        for event in draft.events.iter_mut().skip(earlier_events) {
            event.is_notable &= !has_alternative;
            event.is_selected |= is_selected && models.coverage.selected.overlaps((event.time, event.time));
        }
    }
    let selected_hosts = selected.iter().map(|connection| connection.client.ip()).collect();
    for lookup in connectivity.lookups() {
        add_lookup(draft, lookup, &selected_hosts);
    }
}

fn add_connection(draft: &mut Draft<'_>, connection: &Connection, shutdowns: &Shutdowns<'_, '_>) {
    let Some(transport) = &connection.transport else { return };
    let broker = connection.broker;
    if connection.has_failed() {
        let text = format!("couldn't connect to {broker}");
        draft.add(transport.opened, EventType::Unreachable, Subject::path(connection.path()), text).is_notable = true;
        return;
    }
    let subject = Subject::of(connection.instance()).broker(broker);
    if connection.has_start() {
        draft.add(transport.opened, EventType::Connected, subject, format!("connected to {broker}"));
    }
    add_login(draft, connection, subject);
    add_close(draft, connection, subject, shutdowns);
}

fn add_login(draft: &mut Draft<'_>, connection: &Connection, subject: Subject) {
    let Some(mechanism) = connection.mechanism else { return };
    let Some(request) = completed_login(connection) else { return };
    let names = &draft.models.names;
    let text = format!("logged in{} with {}", as_user(connection.user, names), names.text(mechanism));
    draft.add(request, EventType::LoggedIn, subject, text);
}

fn add_close(draft: &mut Draft<'_>, connection: &Connection, subject: Subject, shutdowns: &Shutdowns<'_, '_>) {
    let Some((close, side)) = connection.first_close() else { return };
    let (kind, mut text) = match side {
        Side::Request => (EventType::Closed, format!("closed its connection to {}", connection.broker)),
        Side::Response => (EventType::Disconnected, format!("was disconnected by {}", connection.broker)),
    };
    // The idle time would read as the reason.
    let has_other_reason = side == Side::Response && shutdowns.covers(connection.broker, close.time);
    if let Some(idle) = connection.idle_before(close.time).filter(|idle| *idle >= MIN_IDLE && !has_other_reason) {
        let _ = write!(text, " after {idle} idle");
    }
    // Later requests don't count: a client may only notice the end of a connection when it sends the next one.
    let overdue = connection.due_requests().filter(|requests| requests.first() <= Some(close.time));
    let unanswered = overdue.map_or(0, |requests| requests.count);
    if unanswered > 0 {
        let _ = write!(text, " with {} unanswered", units::amount(unanswered, "request"));
    }
    draft.add(close, kind, subject, text).is_notable = kind == EventType::Disconnected && unanswered > 0;
}

fn add_icmp_error(draft: &mut Draft<'_>, connectivity: &Connectivity<'_>, connection: &Connection) {
    let Some(error) = connectivity.icmp_error(connection) else { return };
    let text = format!("got ICMP {} from {} for {}", error.reason, error.reporter, connection.broker);
    draft.add(error.packet, EventType::Icmp, Subject::path(connection.path()), text).is_notable = true;
}

fn add_lookup(draft: &mut Draft<'_>, lookup: &Lookup<'_>, selected_hosts: &HashSet<IpAddr>) {
    let Lookup { host, name, run, .. } = *lookup;
    let text = match &run.answer {
        Ok(addresses) => format!("now resolves {name} to {addresses:?}"),
        Err(reason) => {
            let duration = run.last.time - run.first.time;
            format!("got {reason} for {name}{}", units::repeatedly(run.count, duration.nanoseconds()))
        }
    };
    let is_in_selected_time = draft.models.coverage.selected.overlaps((run.first.time, run.last.time));
    let event = draft.add(run.first, EventType::Dns, Subject::ALL.host(host), text);
    event.is_notable = lookup.is_harmful;
    event.is_selected |= is_in_selected_time && selected_hosts.contains(&host);
}
