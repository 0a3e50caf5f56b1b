//! The findings of `check` that only one capture has.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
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
    watched: [Duration; 2],
    renamed: &HashMap<String, String>,
    gone: &HashSet<String>,
) -> Vec<FindingChange<'s>> {
    let mut all = BTreeMap::<_, [Option<&Finding>; 2]>::new();
    for Found { finding, owner } in before {
        let [worst, _] = all.entry((finding.info.name, finding.kind, owner)).or_default();
        keep_worst(worst, finding);
    }
    for Found { finding, owner } in after {
        let owner = renamed.get(owner).unwrap_or(owner);
        let [_, worst] = all.entry((finding.info.name, finding.kind, owner)).or_default();
        keep_worst(worst, finding);
    }
    let [watched_before, watched_after] = watched;
    let severity = |side: Option<&Finding>| side.map(|finding| finding.severity);
    let mut changes = Vec::new();
    for ((name, _, owner), sides) in all {
        let is_certain = match sides {
            [old, Some(new)] if Some(new.severity) > severity(old) => watched_before > time_to_show(new, watched_after),
            [Some(old), new] if Some(old.severity) > severity(new) => {
                watched_after > time_to_show(old, watched_before) && (new.is_some() || !gone.contains(owner))
            }
            _ => continue,
        };
        changes.push(FindingChange { name, sides, is_certain });
    }
    changes.sort_by_key(|change| {
        let weight = |finding: &Finding| (finding.severity, finding.caused_by.is_none());
        let [before, after] = change.sides.map(|side| side.map(weight));
        Reverse((before.max(after), after))
    });
    changes
}

fn keep_worst<'s>(worst: &mut Option<&'s Finding>, finding: &'s Finding) {
    if worst.is_none_or(|known| finding.severity > known.severity) {
        *worst = Some(finding);
    }
}

/// How long the other capture must be to have shown a finding, because rules have thresholds of counts and times.
fn time_to_show(finding: &Finding, own_capture: Duration) -> Duration {
    // A quarter is a margin for captures of about the same length.
    let most_of_capture = own_capture / 4 * 3;
    match finding.times {
        Some((first, last)) if finding.severity > Severity::Note => most_of_capture.min(last - first),
        // Notes are about habits, which last as long as the capture.
        _ => most_of_capture.min(own_capture),
    }
}

impl FindingChange<'_> {
    pub(super) fn is_serious(&self) -> bool {
        self.sides.iter().flatten().any(|finding| finding.severity > Severity::Note)
    }
}
