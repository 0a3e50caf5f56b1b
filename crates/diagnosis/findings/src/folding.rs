//! Makes one finding of cases that only differ in the instance or the transactional id that they are about.

use std::net::IpAddr;

use foldhash::{HashMap, HashSet};
use kafkascope_models::model::{Subject, before_numbers, without_number};
use kafkascope_models::observation::{Symbol, Symbols};
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_query::filter::{literal, pattern_of};

use crate::case::Case;
use crate::prelude::Ordered;

/// Two clients with different names are better reported by these names.
const MIN_NAMES: usize = 3;

/// Clients that are probably the same application.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Family<'n> {
    Id(&'n [u8]),
    /// The ids are this and a number.
    Numbered(&'n [u8]),
    /// The transactional ids start with this, and go on with a number. Client ids are often made from them.
    Transactions(&'n [u8]),
    /// Hosts that have the same problem with a broker.
    Hosts,
}

impl<'n> Family<'n> {
    pub(crate) fn of(case: &Case, names: &'n Symbols) -> Option<Self> {
        if let Some(id) = case.subject.transaction.map(|id| names.bytes(id))
            && let stem = before_numbers(id)
            && !stem.is_empty()
            && stem != id
        {
            return Some(Self::Transactions(stem));
        }
        let Some(id) = case.subject.client_id().map(|id| names.bytes(id)) else {
            return case.subject.host.and(case.subject.broker.or(case.also.broker)).map(|_| Self::Hosts);
        };
        let stem = without_number(id);
        Some(if stem.is_empty() || stem == id { Self::Id(id) } else { Self::Numbered(stem) })
    }

    /// The filter of a case for the whole family.
    pub(crate) fn filter(self, case: &Case, conditions: &str, names: &Symbols) -> String {
        let rest = filter(case.subject.without_client(), conditions, names);
        match self {
            Self::Id(_) => filter(case.subject, conditions, names),
            Self::Numbered(stem) => format!("client_id={} {rest}", literal(&pattern(stem))).trim_end().to_owned(),
            Self::Transactions(stem) => {
                let rest = filter(Subject { transaction: None, ..case.subject.without_client() }, conditions, names);
                format!("transaction={} {rest}", literal(&pattern(stem))).trim_end().to_owned()
            }
            Self::Hosts if rest.is_empty() => case.also.filter(names),
            // Without the broker, a baseline would accept the same problem with any other one.
            Self::Hosts if case.subject.broker.is_none() => format!("{} or {rest}", case.also.filter(names)),
            Self::Hosts => rest,
        }
    }
}

/// The pattern for all names with a stem: `producer-*`.
pub(crate) fn pattern(stem: &[u8]) -> String {
    format!("{}*", pattern_of(stem).trim_end_matches('*'))
}

pub(crate) fn filter(subject: Subject, conditions: &str, names: &Symbols) -> String {
    format!("{} {conditions}", subject.filter(names)).trim().to_owned()
}

/// A case that is to be reported.
pub(crate) struct Candidate<'c> {
    /// Its position among the cases of all rules.
    pub position: usize,
    pub case: &'c Case,
    /// The name of the finding that it follows from.
    pub cause: Option<&'static str>,
}

/// What cases must have in common to be one finding: everything but who has the problem.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Problem<'c> {
    rule: &'static str,
    variant: &'c str,
    inference: Option<&'static str>,
    cause: Option<&'static str>,
    conditions: &'c str,
    cluster: Option<ClusterKey>,
    subject: Subject,
    also: Subject,
}

impl<'c> Problem<'c> {
    fn of(&Candidate { case, cause, .. }: &Candidate<'c>, family: Option<Family<'_>>, names: &Symbols) -> Self {
        let mut subject = case.subject.without_client();
        if matches!(family, Some(Family::Transactions(_))) {
            subject.transaction = None;
        }
        Self {
            rule: case.info.name,
            variant: &case.variant,
            inference: case.inference.map(|inference| inference.name),
            cause,
            conditions: &case.conditions,
            cluster: case.subject.cluster(names),
            subject,
            // The instances of an application read different partitions of a topic.
            also: Subject { partition: None, ..case.also },
        }
    }
}

/// Cases with the same key belong together.
#[derive(PartialEq, Eq, Hash)]
enum FoldKey<'c> {
    /// Several cases of one instance differ in something else, such as the reason of a failure. `repeat` keeps them apart.
    Shared { family: Family<'c>, problem: Box<Problem<'c>>, repeat: usize },
    /// The position of a case without a family.
    Alone(usize),
}

/// What a summary calls the one who has the problem.
#[derive(PartialEq, Eq, Hash)]
struct Name {
    client_id: Option<Symbol>,
    /// The host only counts without a client id.
    host: Option<IpAddr>,
    transactional_id: Option<Symbol>,
}

impl Name {
    fn of(candidate: &Candidate<'_>) -> Self {
        let subject = candidate.case.subject;
        let client_id = subject.client_id();
        let host = if client_id.is_some() { None } else { subject.host };
        Self { client_id, host, transactional_id: subject.transaction }
    }
}

/// Groups the cases that become one finding. The groups and their cases stay in order.
pub(crate) fn fold<'c>(candidates: impl Iterator<Item = Candidate<'c>>, names: &Symbols) -> Vec<Vec<Candidate<'c>>> {
    let mut families = Ordered::<FoldKey<'_>, Vec<_>>::default();
    let mut repeats = HashMap::<(Problem<'_>, Subject), usize>::default();
    for candidate in candidates {
        let family = Family::of(candidate.case, names);
        let problem = Problem::of(&candidate, family, names);
        let repeat = repeats.entry((problem, candidate.case.subject)).or_default();
        *repeat += 1;
        let key = match family {
            Some(family) => FoldKey::Shared { family, problem: Box::new(problem), repeat: *repeat },
            None => FoldKey::Alone(candidate.position),
        };
        families.entry(key).or_default().push(candidate);
    }
    families.into_values().flat_map(split_if_few_names).collect()
}

fn split_if_few_names(family: Vec<Candidate<'_>>) -> Vec<Vec<Candidate<'_>>> {
    if family.iter().map(Name::of).collect::<HashSet<_>>().len() >= MIN_NAMES {
        return vec![family];
    }
    let mut by_name = Ordered::<Name, Vec<_>>::default();
    for candidate in family {
        by_name.entry(Name::of(&candidate)).or_default().push(candidate);
    }
    by_name.into_values().collect()
}
