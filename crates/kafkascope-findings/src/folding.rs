//! Makes one finding of cases that only differ in the instance or the transactional id that they are about.

use foldhash::{HashMap, HashSet};
use kafkascope_models::model::{Subject, before_numbers, without_number};
use kafkascope_models::observation::Symbols;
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

/// `producer-*`.
pub(crate) fn pattern(stem: &[u8]) -> String {
    format!("{}*", pattern_of(stem).trim_end_matches('*'))
}

pub(crate) fn filter(subject: Subject, conditions: &str, names: &Symbols) -> String {
    format!("{} {conditions}", subject.filter(names)).trim().to_owned()
}

/// Groups cases, each given with its position and the name of its cause. Groups and their cases stay in order.
pub(crate) fn fold<'c>(
    cases: impl Iterator<Item = (usize, &'c Case, Option<&'static str>)>,
    names: &Symbols,
) -> Vec<Vec<(usize, &'c Case)>> {
    let (mut families, mut repeats) = (Ordered::<_, Vec<_>>::default(), HashMap::<_, usize>::default());
    for (position, case, cause) in cases {
        // Replicas read different partitions of a topic.
        let family = Family::of(case, names);
        let transaction = case.subject.transaction.filter(|_| !matches!(family, Some(Family::Transactions(_))));
        let own = (Subject { transaction, ..case.subject.without_client() }, case.subject.cluster(names));
        let subjects = (own, Subject { partition: None, ..case.also });
        let wording = (&case.variant, case.inference.map(|inference| inference.name));
        let problem = (case.info.name, wording, &case.conditions, subjects, cause);
        // Several cases of one instance differ in something else, such as the reason of a failure.
        let repeat = repeats.entry((problem, case.subject)).or_default();
        *repeat += 1;
        families.entry((problem, *repeat, family.ok_or(position))).or_default().push((position, case));
    }
    let mut folded = Ordered::<_, Vec<_>>::default();
    for (family, cases) in families.into_values().enumerate() {
        let name = |case: &Case| (case.subject.client_id().ok_or(case.subject.host), case.subject.transaction);
        let are_many = cases.iter().map(|(_, case)| name(case)).collect::<HashSet<_>>().len() >= MIN_NAMES;
        for (position, case) in cases {
            folded.entry((family, (!are_many).then(|| name(case)))).or_default().push((position, case));
        }
    }
    folded.into_values().collect()
}
