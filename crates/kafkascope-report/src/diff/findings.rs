//! The findings of `check` that only one capture has.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};
use kafkascope_base::sort::ColdSort;
use kafkascope_findings::{Finding, Severity};
use kafkascope_models::observation::Symbols;

use super::matching::stem;

#[derive(Debug)]
pub(super) struct Found {
    pub finding: Finding,
    /// The stem of its client id, or else its group or topic. Figures and addresses don't identify it.
    owner: String,
}

#[derive(Debug)]
pub(super) struct FindingChange<'s> {
    pub name: &'static str,
    pub sides: [Option<&'s Finding>; 2],
    /// The capture without it is long and complete enough to have shown it.
    pub is_certain: bool,
}

impl Found {
    pub(super) fn new(finding: Finding, names: &Symbols) -> Self {
        let subject = finding.subject;
        let other = subject.group.or(subject.topic.filter(|topic| names.generation(*topic).is_some()));
        let owner = subject.client_id().map(|id| stem(&names.text(id))).or(other.map(|name| names.text(name)));
        Self { finding, owner: owner.unwrap_or_default() }
    }
}

/// `watched` is the time in which each capture could show something, and `renamed` has the earlier stems of clients
/// and names of groups. Clients that are `gone` may still have their problems elsewhere.
pub(super) fn compare<'s>(
    [before, after]: [&'s [Found]; 2],
    watched: [i64; 2],
    renamed: &HashMap<String, String>,
    gone: &HashSet<String>,
) -> Vec<FindingChange<'s>> {
    let mut all = BTreeMap::<_, [Option<&Finding>; 2]>::new();
    let keep_worst = |known: &mut Option<&'s Finding>, finding: &'s Finding| {
        *known = known.filter(|it| it.severity >= finding.severity).or(Some(finding));
    };
    for Found { finding, owner } in before {
        keep_worst(&mut all.entry((finding.info.name, finding.kind, owner)).or_default()[0], finding);
    }
    for Found { finding, owner } in after {
        let owner = renamed.get(owner).unwrap_or(owner);
        keep_worst(&mut all.entry((finding.info.name, finding.kind, owner)).or_default()[1], finding);
    }
    let changes = all.into_iter().filter_map(|((name, _, owner), sides)| {
        let [before, after] = sides.map(|side| side.map(|finding| finding.severity));
        let (worse, own, other) =
            if after > before { (sides[1]?, watched[1], watched[0]) } else { (sides[0]?, watched[0], watched[1]) };
        // Rules have thresholds of counts and times, which a shorter capture may not reach. Notes are about habits.
        let lasted = worse.times.filter(|_| worse.severity > Severity::Note).map(|(first, last)| last.since(first));
        let is_certain = other > lasted.unwrap_or(own).min(own / 4 * 3) && (after.is_some() || !gone.contains(owner));
        (before != after).then_some(FindingChange { name, sides, is_certain })
    });
    let mut changes: Vec<_> = changes.collect();
    changes.cold_sort_by_key(|it| {
        let [before, after] = it.sides.map(|side| side.map(|it| (it.severity, it.caused_by.is_none())));
        Reverse((before.max(after), after))
    });
    changes
}

impl FindingChange<'_> {
    pub(super) fn is_serious(&self) -> bool {
        self.sides.iter().flatten().any(|finding| finding.severity > Severity::Note)
    }
}
