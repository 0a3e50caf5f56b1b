//! The lookups of brokers' names that have failed or changed. No other name leaves the model.

use std::collections::BTreeSet;
use std::net::IpAddr;

use foldhash::HashSet;
use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::sort::ColdSort;
use kafkascope_base::time::Time;

use super::Survey;
use crate::model::Run;

#[derive(Debug)]
pub struct Lookup<'m> {
    pub host: IpAddr,
    pub name: &'m str,
    pub is_advertised: bool,
    pub run: &'m Run,
    /// The name was resolved after this run.
    pub has_recovered: bool,
}

/// A client tries the next search domain, or connects, this soon.
const SOON: i64 = 2 * Time::SECOND;
/// The names of one host with the same first label that are compared.
const MAX_VARIANTS: usize = 64;

pub(super) fn all<'m>(survey: &Survey<'m>) -> Vec<Lookup<'m>> {
    let models = survey.models;
    if models.network.lookups.rows().len() == 0 {
        return Vec::new();
    }
    let listeners = models
        .cluster
        .all()
        .flat_map(crate::model::Cluster::nodes)
        .flat_map(|(_, node)| &node.listeners)
        .map(|it| it.host.as_bytes());
    let advertised = models.cluster.advertised.rows().map(|((host, _), _)| models.names.bytes(*host)).chain(listeners);
    let advertised: HashSet<Vec<u8>> =
        advertised.map(|it| it.strip_suffix(b".").unwrap_or(it).to_ascii_lowercase()).collect();
    let opened: BTreeSet<(IpAddr, Time)> = survey.all_legs().map(|known| (known.broker.ip(), known.opened())).collect();
    let leads_to_broker = |run: &Run| {
        let until = run.first.time.after(SOON);
        run.answer.iter().flatten().any(|it| opened.range((*it, run.first.time)..=(*it, until)).next().is_some())
    };
    let mut families = IndexMap::<_, Vec<_>, RandomState>::default();
    for ((host, name, _), lookups) in models.network.lookups.rows() {
        let family = families.entry((*host, name.split('.').next())).or_default();
        family.extend((family.len() < MAX_VARIANTS).then_some((&**name, &lookups.runs)));
    }
    let mut found = Vec::new();
    for ((host, _), mut family) in families {
        family.cold_sort_by_key(|(name, _)| name.len());
        let successes: Vec<&Run> = family.iter().flat_map(|(_, runs)| *runs).filter(|run| run.answer.is_ok()).collect();
        let mut failures: Vec<&Run> = Vec::new();
        let is_within = |run: &Run, other: &Run| {
            other.first.time.since(run.first.time) <= SOON && run.last.time.since(other.last.time) <= SOON
        };
        for (name, runs) in family {
            // Resolvers append search domains.
            let stems = name.match_indices('.').filter_map(|(end, _)| name.get(..end)).chain([name]);
            let stem = stems.into_iter().rfind(|stem| advertised.contains(stem.as_bytes()));
            // A bootstrap name that never resolves can only be recognized by itself.
            if stem.is_none()
                && !name.split('.').next().is_some_and(|it| it.contains("kafka"))
                && !runs.iter().any(leads_to_broker)
            {
                continue;
            }
            for (position, run) in runs.iter().enumerate() {
                // While one family of addresses or one search domain works, the failures of the others are normal.
                let has_failed = run.answer.is_err()
                    && !successes.iter().chain(&failures).any(|other| {
                        is_within(run, other)
                            || other.answer.is_ok()
                                && other.first.time.since(run.first.time).unsigned_abs() <= SOON.unsigned_abs()
                    });
                failures.extend(has_failed.then_some(run));
                if has_failed || run.answer.is_ok() && position > 0 {
                    let has_recovered = successes.iter().any(|it| it.last.time > run.last.time);
                    found.push(Lookup {
                        host,
                        name: stem.unwrap_or(name),
                        is_advertised: stem.is_some(),
                        run,
                        has_recovered,
                    });
                }
            }
        }
    }
    found
}
