//! The brokers and hosts whose TLS connections weren't decrypted.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::SocketAddr;

use kafkascope_base::duration::Duration;
use kafkascope_base::units::{self, amount};
use kafkascope_document::{Counted, Section};
use kafkascope_models::scene::{Encrypted, Pause, Traffic};
use serde_json::{Value, json};

use crate::describe::facts::Facts;
use crate::describe::values::milliseconds;
use crate::wording::{any_amount, brief, joined, size};

/// The lines for brokers, and those for hosts, without a scope.
const MAX_LINES: usize = 8;
/// A shorter pause may be a long poll, which takes 500 ms by default.
const MIN_PAUSE: Duration = Duration::SECOND;

fn chosen(facts: &Facts<'_>) -> Encrypted {
    // Groups and topics are hidden by TLS.
    if facts.scope.group.is_some() || facts.scope.topic.is_some() {
        return Encrypted::new([]);
    }
    let mut connections = facts.models.selected_connections();
    connections.retain(|connection| {
        facts.selection.has_client(connection.instance()) && facts.selection.has_broker([connection.broker])
    });
    Encrypted::new(connections)
}

pub(in crate::describe) fn section(facts: &Facts<'_>) -> Section {
    let Encrypted { brokers, hosts } = chosen(facts);
    let mut section = Section::new("TLS that wasn't decrypted", Counted::WholeConnections, facts.filtering());
    let limit = if facts.scope.is_all() { MAX_LINES } else { usize::MAX };
    for (broker, traffic) in slowest_first(&brokers).take(limit) {
        let volume = volume(broker, traffic, traffic.broker_bytes, traffic.client_bytes);
        section.add("broker", joined([Some(volume), timing(facts, traffic), longest_pause(facts, *broker)]));
    }
    for (host, traffic) in slowest_first(&hosts).take(limit) {
        let volume = volume(host, traffic, traffic.client_bytes, traffic.broker_bytes);
        section.add("host", joined([Some(volume), timing(facts, traffic)]));
    }
    let more = joined([
        any_amount(brokers.len().saturating_sub(limit), "broker"),
        any_amount(hosts.len().saturating_sub(limit), "host"),
    ]);
    if !more.is_empty() {
        section.add("more", format!("{more} (--format json has all)"));
    }
    section
}

fn slowest_first<A>(by_address: &BTreeMap<A, Traffic>) -> impl Iterator<Item = (&A, &Traffic)> {
    let mut all: Vec<_> = by_address.iter().collect();
    all.sort_by_key(|(_, traffic)| Reverse(traffic.longest_wait));
    all.into_iter()
}

fn volume(address: impl Display, traffic: &Traffic, sent: Option<u64>, received: Option<u64>) -> String {
    joined([
        Some(format!("{address}: {}", amount(traffic.connections, "connection"))),
        sent.map(|bytes| format!("sent {}", size(bytes))),
        received.map(|bytes| format!("received {}", size(bytes))),
    ])
}

/// These figures are inferred from the direction of packets, so the first screen leaves them out.
fn timing(facts: &Facts<'_>, traffic: &Traffic) -> Option<String> {
    if facts.is_brief() {
        return None;
    }
    let latency = |time: Duration| units::text(units::latency, time.nanoseconds());
    Some(joined([
        traffic.turns.map(|turns| format!("{} of request and reply", amount(turns, "turn"))),
        traffic.round_trip.map(|time| format!("round trip {} in the TCP handshake", latency(time))),
        traffic.longest_wait.map(|time| format!("slowest reply or long poll {}", latency(time))),
    ]))
}

fn longest_pause(facts: &Facts<'_>, broker: SocketAddr) -> Option<String> {
    if facts.is_brief() {
        return None;
    }
    let longest = facts.scene.connectivity.pauses.get(&broker)?.iter().map(Pause::duration).max()?;
    (longest >= MIN_PAUSE).then(|| format!("answered nothing for up to {}", brief(longest)))
}

pub(in crate::describe) fn json(facts: &Facts<'_>) -> Value {
    let Encrypted { brokers, hosts } = chosen(facts);
    json!({ "brokers": objects(&brokers), "hosts": objects(&hosts) })
}

fn objects(by_address: &BTreeMap<impl Display, Traffic>) -> Value {
    let objects = by_address.iter().map(|(address, traffic)| {
        json!({
            "address": address.to_string(),
            "connections": traffic.connections,
            "client_bytes": traffic.client_bytes,
            "broker_bytes": traffic.broker_bytes,
            "turns": traffic.turns,
            "rtt_ms": milliseconds(traffic.round_trip),
            "longest_wait_ms": milliseconds(traffic.longest_wait),
        })
    });
    objects.collect()
}
