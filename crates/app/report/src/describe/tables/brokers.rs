//! The table of brokers and controllers. In JSON, its rows are `flows.brokers`.

use std::cmp::Reverse;
use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::HashSet;
use kafkascope_base::duration::Duration;
use kafkascope_base::table::Align;
use kafkascope_base::time::Time;
use kafkascope_document::{Columns, Link, Phrase, Row, Scope, Style, Table};
use kafkascope_models::model::{Server, Subject};
use kafkascope_models::scene::Node;
use kafkascope_query::filter::Pattern;
use serde_json::Value;

use super::cells;
use crate::describe::facts::{COUNTED, Facts};
use crate::describe::nodes;
use crate::describe::values::{milliseconds, rounded};
use crate::wording::{any_amount, brief, cut_off, listed};

const MAX_ROWS: usize = 5;
/// A broker that clients use answers a heartbeat or a long poll in that time.
const QUIET: Duration = Duration::from_seconds(10);

struct BrokerRow<'a> {
    node: Node<'a>,
    name: Phrase,
    unreachable_since: Option<Time>,
    /// An address of the node to which applications have connected.
    client_address: Option<SocketAddr>,
    /// The capture has applications, but none of them has connected to this node.
    is_bypassed: bool,
    is_marked: bool,
    p99: Option<Duration>,
}

fn columns<'a>(facts: &'a Facts<'a>) -> Columns<'a, BrokerRow<'a>> {
    let mut columns = Columns::<BrokerRow<'a>>::new(COUNTED, facts.filtering());
    columns.add("id", "Broker", |row| row.name.clone()).align(Align::Left).in_json(|row| row.node.id);
    columns.add("addresses", "Address", |row| Phrase::name(row.address())).in_json(|row| row.node.addresses.clone());
    columns
        .add("cluster", "Cluster", |row| cells::cluster(facts, row.node.cluster))
        .priority(2)
        .in_json(|row| facts.names.cluster_id(row.node.cluster));
    columns
        .add("responses", "Responses", |row| row.shows_load().then_some(row.node.responses))
        .priority(1)
        .not_in_json();
    columns.add("p99_ms", "p99 processing time", |row| row.latency(facts)).in_json(|row| milliseconds(row.p99));
    columns.add("state", "State", |row| Phrase::words(row.state(facts))).remark().not_in_json();
    columns.add_json("requests_per_second", |row| row.request_rate(facts));
    columns.add_json("is_marked", |row| row.is_marked);
    columns
}

pub(in crate::describe) fn table(facts: &Facts<'_>) -> Table {
    let (unidentified, mut rows): (Vec<_>, Vec<_>) = rows(facts).into_iter().partition(BrokerRow::may_repeat_another);
    let limit = facts.limit(MAX_ROWS);
    if rows.len() > limit {
        rows.sort_by_cached_key(|row| {
            let is_unusual = row.unreachable_since.is_some() || nodes::unusual_state(&row.node).is_some();
            Reverse((facts.selection.has_node(&row.node), row.is_marked, is_unusual, row.node.requests))
        });
    }
    let more = any_amount(cut_off(&mut rows, limit).len(), "more node");
    let mut notes = Vec::from_iter(more.map(|more| format!("{more} (choose with --broker)")));
    notes.extend(note_about_unidentified(&unidentified));
    let annotate = |row: &BrokerRow<'_>| Row { is_marked: row.is_marked, link: row.link(facts), ..Row::default() };
    Table { style: Style::Summary, notes, ..columns(facts).table_with("Brokers", &rows, annotate) }
}

pub(in crate::describe) fn json<'a>(facts: &'a Facts<'a>) -> impl Iterator<Item = Value> {
    let columns = columns(facts);
    rows(facts).into_iter().filter(|row| !row.may_repeat_another()).map(move |row| columns.object(&row))
}

fn note_about_unidentified(rows: &[BrokerRow<'_>]) -> Option<String> {
    if rows.is_empty() {
        return None;
    }
    let name = |row: &BrokerRow<'_>| {
        // The name of a controller has its role.
        let role = if row.node.is_broker { "broker " } else { "" };
        format!("{role}{} ({})", row.name.text(), row.address())
    };
    Some(format!("The addresses with an unknown id may belong to {}", listed(rows.iter().map(name), MAX_ROWS)))
}

fn rows<'a>(facts: &Facts<'a>) -> Vec<BrokerRow<'a>> {
    let applications = facts.description.clients.values().filter(|client| !client.is_broker);
    let used: HashSet<SocketAddr> =
        applications.flat_map(|client| &client.connections).map(|connection| connection.broker).collect();
    let all = nodes::all(facts.scene);
    // Without any id, the column stays empty, and so isn't shown.
    let unnamed = if all.iter().any(|node| node.id.is_some()) { "id unknown" } else { "" };
    let selected = selected_addresses(facts);
    let mut rows = Vec::new();
    for (node, unreachable_since) in nodes::with_loss(facts.scene, all) {
        let is_selected = selected.as_ref().is_none_or(|selected| node.servers.iter().any(|at| selected.contains(at)));
        // A broker that has failed is of interest because it has no messages.
        if !is_selected && unreachable_since.is_none() && !facts.marks.has_node(&node) {
            continue;
        }
        let client_address = node.servers.iter().find(|address| used.contains(address)).copied();
        rows.push(BrokerRow {
            name: name(&node).unwrap_or_else(|| Phrase::words(unnamed)),
            unreachable_since,
            client_address,
            is_bypassed: client_address.is_none() && !used.is_empty(),
            is_marked: facts.marks.has_node(&node),
            p99: node.delays.percentile(99).map(Duration::from_nanoseconds),
            node,
        });
    }
    rows
}

/// The addresses of the brokers with selected connections. `None` if the filter doesn't choose among brokers.
fn selected_addresses(facts: &Facts<'_>) -> Option<HashSet<SocketAddr>> {
    if !facts.filtering().within_range {
        return None;
    }
    Some(facts.models.selected_connections().iter().map(|connection| connection.broker).collect())
}

fn name(node: &Node<'_>) -> Option<Phrase> {
    let Some(id) = node.id else { return node.is_controller.then(|| Phrase::words("a controller")) };
    let role = if node.is_controller && !node.is_broker { "controller " } else { "" };
    Some(Phrase::figure(format!("{role}{id}"), id.unsigned_abs()))
}

impl BrokerRow<'_> {
    /// Whether the row would only say that the node didn't answer, although it may have done so at an address without an id.
    fn may_repeat_another(&self) -> bool {
        let stands_out =
            self.is_marked || self.unreachable_since.is_some() || nodes::unusual_state(&self.node).is_some();
        self.node.may_be_unidentified && !stands_out
    }

    /// The address at which clients reach the node, as it is advertised. `--broker` shows all its addresses.
    fn address(&self) -> String {
        let Node { addresses, host, .. } = &self.node;
        let port = self.client_address.map_or_default(|address| format!(":{}", address.port()));
        let advertised = addresses.iter().find(|address| address.ends_with(&port)).or(addresses.first());
        advertised.cloned().or(host.map(|host| host.to_string())).unwrap_or_else(|| "unknown".to_owned())
    }

    /// Where the node answers clients, if that is known not to be the address in its row. Host names aren't resolved.
    fn other_address_in_use(&self, facts: &Facts<'_>) -> Option<SocketAddr> {
        let in_use = self.client_address?;
        facts.models.nodes.server(in_use)?.answering_period()?;
        let shown = self.address();
        let is_other = match shown.parse::<SocketAddr>() {
            Ok(shown) => !self.node.servers.contains(&shown),
            Err(_) => shown.starts_with("localhost:") && !in_use.ip().to_canonical().is_loopback(),
        };
        is_other.then_some(in_use)
    }

    /// At one broker, the capture has only its own requests to the others, which says nothing about their load.
    fn shows_load(&self) -> bool {
        self.node.answering.is_some() && (self.client_address.is_some() || self.is_marked)
    }

    /// The figure leaves out several kinds of waiting and of requests, which takes more words than the first screen has.
    fn latency(&self, facts: &Facts<'_>) -> Option<Phrase> {
        if facts.is_brief() {
            return None;
        }
        let p99 = self.p99?;
        self.shows_load().then(|| Phrase::figure(brief(p99), p99.nanoseconds().unsigned_abs()))
    }

    fn request_rate(&self, facts: &Facts<'_>) -> Option<f64> {
        self.node.answering.is_some().then(|| rounded(facts.flows.rate(self.node.requests)))
    }

    fn state(&self, facts: &Facts<'_>) -> String {
        if let Some(time) = self.unreachable_since {
            return format!("unreachable since {}", facts.clock.at(time));
        }
        if let Some(state) = nodes::unusual_state(&self.node) {
            return format!("{state} when last reported");
        }
        if self.node.may_be_unidentified {
            return "may be at an address with an unknown id".to_owned();
        }
        let Some((_, last_response)) = self.node.answering else {
            // Responses without their requests don't show who answers.
            return if facts.summary.is_one_way() { String::new() } else { "no response captured".to_owned() };
        };
        let mut servers = self.node.servers.iter().filter_map(|address| facts.models.nodes.server(*address));
        if servers.all(Server::has_only_denied_its_id) {
            return "the address only returns REBOOTSTRAP_REQUIRED".to_owned();
        }
        let (_, end) = facts.flows.period;
        if end - last_response >= QUIET {
            format!("last response at {}", facts.clock.at(last_response))
        } else if self.is_bypassed && self.node.is_broker {
            "answering other brokers".to_owned()
        } else if let Some(server) = self.other_address_in_use(facts) {
            format!("answering at {server}")
        } else {
            "answering".to_owned()
        }
    }

    fn link(&self, facts: &Facts<'_>) -> Option<Arc<Link>> {
        let address = *self.node.servers.iter().min()?;
        Some(Arc::new(Link {
            name: format!("broker {}", nodes::name_at(facts.models, address)),
            scope: Scope { broker: Some(Pattern::Exact(address.to_string().as_bytes().into())), ..Scope::default() },
            filter: Subject::ALL.broker(address).filter(facts.names),
            next: None,
        }))
    }
}
