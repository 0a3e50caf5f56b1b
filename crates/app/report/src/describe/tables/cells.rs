//! The cells and links that several tables have.

use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::measured::Measured;
use kafkascope_document::{Link, Phrase, Scope, Table};
use kafkascope_formats::document::cell;
use kafkascope_models::model::Subject;
use kafkascope_models::observation::{Instance, Symbol};
use kafkascope_models::scene::{Count, Outflow, Unit};
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_query::filter::Pattern;

use crate::describe::facts::Facts;
use crate::wording::{and_more, joined, number};

/// `1,200`, or `≥ 1,200` for a lower bound.
pub(super) fn total<U: Unit>(count: Option<Count<U>>) -> Option<Phrase> {
    count.map(|count| Phrase::figure(count.figure(), count.at_least()))
}

/// `1,200`, `≥ 1,200` or `≤ 1,200`.
pub(super) fn lag(lag: Option<Measured<u64>>) -> Option<Phrase> {
    let Measured { value, bound } = lag?;
    let text = match bound.sign() {
        Some(sign) => format!("{sign} {}", number(value)),
        None => number(value),
    };
    Some(Phrase::figure(text, value))
}

/// The id of a cluster, if the capture has several.
pub(super) fn cluster(facts: &Facts<'_>, cluster: ClusterKey) -> Option<Phrase> {
    if !facts.names.has_several_clusters() {
        return None;
    }
    Some(Phrase::name(facts.names.cluster_id(cluster).unwrap_or_else(|| "unknown".to_owned())))
}

pub(super) fn client(facts: &Facts<'_>, client: Instance) -> Phrase {
    Phrase::name(facts.names.client(client.client()))
}

/// The first client id, and the number of the other clients.
pub(super) fn clients<'i>(facts: &Facts<'_>, mut all: impl ExactSizeIterator<Item = &'i Instance>) -> Phrase {
    let more = and_more(all.len());
    all.next().map_or_default(|first| client(facts, *first).with_suffix(&more))
}

pub(super) fn group(facts: &Facts<'_>, group: Symbol) -> Phrase {
    Phrase::name(facts.names.text(group)).with_prefix("group ")
}

/// The group of a reader, or else its clients.
pub(in crate::describe) fn reader(facts: &Facts<'_>, reader: &Outflow<'_>) -> Phrase {
    match reader.group {
        Some(name) => group(facts, name),
        None => clients(facts, reader.clients.iter()),
    }
}

/// The link to the description of a client, or of a topic and maybe a group that reads it.
pub(super) fn link(facts: &Facts<'_>, subject: Subject) -> Arc<Link> {
    let names = facts.names;
    let exact = |name: Symbol| Pattern::Exact(names.bytes(name).into());
    let host = subject.host.map(|host| Pattern::Exact(host.to_string().as_bytes().into()));
    let scope = Scope {
        client: subject.client_id().map(exact).or(host),
        group: subject.group.map(exact),
        topic: subject.topic.map(exact),
        broker: None,
    };
    let name = joined([
        subject.host.is_some().then(|| format!("client {}", subject.name(names))),
        subject.topic.map(|topic| format!("topic {}", names.text(topic))),
        subject.group.map(|group| format!("group {}", names.text(group))),
    ]);
    // Fetches don't have the name of their group.
    let filter = facts.filter(Subject { group: None, ..subject });
    Arc::new(Link { name, scope, filter, next: None })
}

/// Keeps a column, such as that of hosts, on any terminal if it tells equal names in the first column apart.
pub(super) fn pin_if_distinguishing(table: &mut Table, key: &str) {
    let Some((names, others)) = table.columns.split_first_mut() else { return };
    let Some(column) = others.iter_mut().find(|column| column.heading.key == key) else { return };
    let mut first_values = HashMap::default();
    let mut rows = names.cells.iter().zip(&column.cells);
    if rows.any(|(name, value)| *first_values.entry(cell::text(name, usize::MAX)).or_insert(value) != value) {
        column.pin();
    }
}
