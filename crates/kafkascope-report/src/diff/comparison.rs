//! Joins two snapshots, and ranks what differs.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use kafkascope_base::sort::ColdSort;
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
    /// Those in both captures, by their most important change. Empty if the captures have nothing in common.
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
        let Matching { pairs, rest: mut unmatched } = Matching::new(snapshots.map(|it| &*it.clients));
        let renamed = pairs.iter().filter(|(basis, _)| *basis != Basis::Id);
        let renamed = renamed.filter_map(|(_, [old, new])| Some((stem(&new.first()?.name), stem(&old.first()?.name))));
        let groups = pairs.iter().filter_map(|(_, sides)| {
            let [old, new] = sides.each_ref().map(|side| Vec::from_iter(Work::of(side).groups));
            let (&[old], &[new]) = (&*old, &*new) else { return None };
            (old != new).then(|| (new.clone(), old.clone()))
        });
        let renamed = groups.chain(renamed);
        let watched = snapshots.map(|it| if it.is_lossy { 0 } else { it.duration });
        let gone = unmatched[0].iter().filter_map(|it| Some(stem(&it.first()?.name))).collect();
        let findings = findings::compare(snapshots.map(|it| &*it.findings), watched, &renamed.collect(), &gone);

        let mut subjects: Vec<_> = pairs.into_iter().map(|(basis, sides)| client(basis, sides)).collect();
        let is_related = !subjects.is_empty()
            || before.cluster_ids.first().is_some_and(|id| after.cluster_ids.contains(id))
            || before
                .parts
                .keys()
                .any(|key| key.0 == "topic" && !key.1.starts_with("__") && after.parts.contains_key(key));
        subjects.extend(before.parts.iter().filter(|_| is_related).filter_map(|(key, facts)| {
            let outcome = fact::compare([facts, after.parts.get(key)?], [Period::default(); 2]);
            Some((Subject::Part(key.0, &key.1), outcome))
        }));
        subjects.cold_sort_by_key(|(subject, outcome)| {
            let (is_broker, bytes) =
                if let Subject::Client(_, [_, now]) = subject { order(now) } else { (false, Reverse(u64::MAX)) };
            (outcome.changes.is_empty(), is_broker, outcome.changes.first().map(Change::rank), bytes)
        });
        for clients in &mut unmatched {
            clients.cold_sort_by_key(|instances| order(instances));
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
            sides.each_ref().map(|side| side.iter().flat_map(|it| &it.brokers).collect::<BTreeSet<_>>().len());
        (before != after).then(|| format!("seen with {} before and {after} after", amount(before as u64, "broker")))
    }
}

fn client(basis: Basis, sides: Sides<'_, Client>) -> (Subject<'_>, Outcome) {
    let facts = sides.each_ref().map(|instances| {
        let mut facts = Facts::sum(instances.iter().map(|it| &it.facts));
        let has_all = instances.iter().all(|it| it.requests >= MIN_REQUESTS);
        facts.state(Kind::Property, "instances", Value::exactly(has_all.then_some(instances.len())));
        facts
    });
    let outcome = fact::compare(facts.each_ref(), sides.each_ref().map(|instances| Client::period(instances)));
    (Subject::Client(basis, sides), outcome)
}

/// What brokers ask each other mostly follows from what applications do.
fn order(instances: &[&Client]) -> (bool, Reverse<u64>) {
    (instances.iter().any(|it| it.identity.is_broker), Reverse(instances.iter().map(|it| it.bytes).sum()))
}
