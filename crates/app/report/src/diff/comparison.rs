//! Joins two snapshots, and ranks what differs.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::units::amount;

use super::client::Client;
use super::fact::{self, Change, Facts, Kind, Outcome};
use super::findings::{self, FindingChange};
use super::matching::{Basis, Matching, Sides, Work, stem};
use super::snapshot::Snapshot;
use super::value::{Period, Value};

#[derive(Debug)]
pub(super) struct Comparison<'s> {
    pub snapshots: [&'s Snapshot; 2],
    /// The subjects in both captures, by their most important change. Empty if the captures have nothing in common.
    pub subjects: Vec<(Subject<'s>, Outcome)>,
    /// The clients in only one capture, each with its instances. The busiest is first.
    pub unmatched: [Vec<Vec<&'s Client>>; 2],
    pub findings: Vec<FindingChange<'s>>,
}

#[derive(Debug)]
pub(super) enum Subject<'s> {
    Client(Basis, Sides<'s, Client>),
    /// Type and name of a part of the cluster.
    Part(&'static str, &'s str),
}

/// If some instances send fewer requests, others may have sent none.
const MIN_REQUESTS: u64 = 10;

impl<'s> Comparison<'s> {
    pub(super) fn new(snapshots @ [before, after]: [&'s Snapshot; 2]) -> Self {
        let Matching { pairs, rest: mut unmatched } = Matching::new(snapshots.map(|snapshot| &*snapshot.clients));
        let watched = snapshots.map(|snapshot| if snapshot.is_lossy { Duration::ZERO } else { snapshot.duration });
        let [only_before, _] = &unmatched;
        let gone = only_before.iter().filter_map(|instances| Some(stem(&instances.first()?.name))).collect();
        let findings = findings::compare([&before.findings, &after.findings], watched, &earlier_names(&pairs), &gone);

        let mut subjects: Vec<_> = pairs.into_iter().map(|(basis, sides)| client(basis, sides)).collect();
        if !subjects.is_empty() || share_cluster_or_topic(before, after) {
            for (key @ (kind, name), old) in &before.parts {
                let Some(new) = after.parts.get(key) else { continue };
                subjects.push((Subject::Part(kind, name), fact::compare([old, new], [Period::default(); 2])));
            }
        }
        subjects.sort_by_cached_key(|(subject, outcome)| {
            let (is_broker, bytes) =
                if let Subject::Client(_, [_, now]) = subject { order(now) } else { (false, Reverse(u64::MAX)) };
            (outcome.changes.is_empty(), is_broker, outcome.changes.first().map(Change::rank), bytes)
        });
        for clients in &mut unmatched {
            clients.sort_by_cached_key(|instances| order(instances));
        }
        Self { snapshots, subjects, unmatched, findings }
    }

    pub(super) fn differs(&self) -> bool {
        self.subjects.iter().any(|(_, outcome)| !outcome.changes.is_empty())
            || self.unmatched.iter().any(|clients| !clients.is_empty())
            || self.findings.iter().any(|finding| finding.is_certain)
    }
}

impl Subject<'_> {
    /// Rates only cover the brokers that were captured.
    pub(super) fn caveat(&self) -> Option<String> {
        let Self::Client(_, sides) = self else { return None };
        let [before, after] =
            sides.each_ref().map(|side| side.iter().flat_map(|client| &client.brokers).collect::<BTreeSet<_>>().len());
        (before != after).then(|| format!("seen with {} before and {after} after", amount(before as u64, "broker")))
    }
}

/// Maps the groups and the stems of the clients that were renamed to what they were called before.
fn earlier_names(pairs: &[(Basis, Sides<'_, Client>)]) -> HashMap<String, String> {
    let mut names = HashMap::default();
    for (_, sides) in pairs {
        let [old, new] = sides.each_ref().map(|side| Vec::from_iter(Work::of(side).groups));
        if let [old] = *old
            && let [new] = *new
            && old != new
        {
            names.insert(new.clone(), old.clone());
        }
    }
    for (basis, [old, new]) in pairs {
        if *basis != Basis::Id
            && let Some((old, new)) = old.first().zip(new.first())
        {
            names.insert(stem(&new.name), stem(&old.name));
        }
    }
    names
}

/// Internal topics don't count, because unrelated clusters have them in common.
fn share_cluster_or_topic(before: &Snapshot, after: &Snapshot) -> bool {
    let mut topics = before.parts.keys().filter(|(kind, name)| *kind == "topic" && !name.starts_with("__"));
    before.cluster_ids.first().is_some_and(|id| after.cluster_ids.contains(id))
        || topics.any(|topic| after.parts.contains_key(topic))
}

fn client(basis: Basis, sides: Sides<'_, Client>) -> (Subject<'_>, Outcome) {
    let facts = sides.each_ref().map(|instances| {
        let mut facts = Facts::sum(instances.iter().map(|client| &client.facts));
        let has_all = instances.iter().all(|client| client.requests >= MIN_REQUESTS);
        facts.state(Kind::Property, "instances", Value::exactly(has_all.then_some(instances.len())));
        facts
    });
    let outcome = fact::compare(facts.each_ref(), sides.each_ref().map(|instances| Client::period(instances)));
    (Subject::Client(basis, sides), outcome)
}

/// What brokers ask each other mostly follows from what applications do.
fn order(instances: &[&Client]) -> (bool, Reverse<u64>) {
    (
        instances.iter().any(|client| client.identity.is_broker),
        Reverse(instances.iter().map(|client| client.bytes).sum()),
    )
}
