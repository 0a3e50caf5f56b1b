//! The sentences at the end of a comparison: what was compared, and what couldn't be.

use std::collections::BTreeSet;

use foldhash::fast::RandomState;
use indexmap::IndexSet;
use kafkascope_base::units::amount;
use kafkascope_document::Counted;
use kafkascope_pages::diff::SIDES;
use kafkascope_pages::diff::page::Section;

use super::names;
use crate::diff::client::Client;
use crate::diff::comparison::{Comparison, Subject};
use crate::diff::matching::Work;
use crate::diff::snapshot::{COUNTED, Snapshot};
use crate::wording::listed;

/// How much the two captures have in common.
#[derive(Default)]
struct Compared {
    facts: u64,
    clients: u64,
    /// One of these clients isn't a broker.
    has_application: bool,
    /// Some of the facts are about the cluster.
    has_cluster: bool,
}

impl Compared {
    fn of(comparison: &Comparison<'_>) -> Self {
        let mut compared = Self::default();
        for (subject, outcome) in &comparison.subjects {
            compared.facts += outcome.compared;
            match subject {
                Subject::Part(..) => compared.has_cluster |= outcome.compared > 0,
                Subject::Client(_, [before, _]) => {
                    compared.clients += 1;
                    compared.has_application |= is_application(before);
                }
            }
        }
        compared
    }
}

fn is_application(instances: &[&Client]) -> bool {
    instances.iter().any(|client| !client.identity.is_broker)
}

/// Says what was compared. It only says that nothing differs if the page has no section at all.
pub(super) fn verdict(comparison: &Comparison<'_>, sections: &[Section]) -> String {
    for (side, snapshot) in SIDES.iter().zip(comparison.snapshots) {
        if snapshot.messages == 0 && snapshot.filtering.has_filter() {
            return format!("No message matches the filter {side}");
        }
        if snapshot.messages == 0 {
            return format!("No Kafka messages to compare {side}");
        }
    }
    if comparison.subjects.is_empty() {
        return "Nothing in common: no client, topic or cluster id is known to be in both captures".to_owned();
    }

    let compared = Compared::of(comparison);
    let facts = amount(compared.facts, "fact");
    if compared.clients == 0 {
        return format!("No client in common; compared {facts} of the cluster");
    }
    let has_unmatched_application = comparison.unmatched.iter().flatten().any(|instances| is_application(instances));
    if has_unmatched_application && !compared.has_application {
        return format!("No client in common apart from brokers; compared {facts}");
    }

    let clients = amount(compared.clients, "client");
    let subjects = if compared.has_cluster { format!("{clients} and the cluster") } else { clients };
    if sections.is_empty() {
        return format!(
            "No difference beyond noise in {facts} of {subjects}: the settings, versions, rates, sizes, times and errors \
             that both captures show"
        );
    }
    format!("Compared {facts} of {subjects}; the others are equal or within noise")
}

/// Lists what couldn't be compared, or only with a guess. Empty lists are left out.
pub(super) fn remarks(comparison: &Comparison<'_>, max_items: usize) -> Vec<String> {
    let mut remarks = Vec::new();
    let mut add = |heading: &str, items: Vec<String>| {
        if !items.is_empty() {
            remarks.push(format!("{heading}: {}", listed(items.into_iter(), max_items)));
        }
    };
    let [Snapshot { filtering, .. }, _] = comparison.snapshots;
    let seen = if filtering.has_filter() { "selected" } else { "seen" };
    for (side, clients) in SIDES.iter().zip(&comparison.unmatched) {
        add(
            &filtering.marked(&format!("Clients only {seen} {side}"), COUNTED),
            clients.iter().map(|instances| client_with_work(instances)).collect(),
        );
    }
    add("Without differences", guessed_matches_without_section(comparison));
    add("Not compared where only one capture shows them", one_sided_facts(comparison));
    add("Findings that the other capture is too short or incomplete to rule out", uncertain_findings(comparison));
    for (side, snapshot) in SIDES.iter().zip(comparison.snapshots) {
        let effect = if snapshot.is_lossy { "rates aren't compared" } else { "rates may be off" };
        add(&filtering.marked(&format!("Incomplete {side}, so {effect}"), Counted::AllPackets), losses(snapshot));
    }
    remarks
}

/// `billing (writes invoices, reads orders and 2 more, 130 requests)`.
fn client_with_work(instances: &[&Client]) -> String {
    const MAX_TOPICS: usize = 1;

    let [written, read] = Work::of(instances).topics.map(Option::unwrap_or_default);
    let mut work = Vec::new();
    for (verb, topics) in [("writes", written), ("reads", read)] {
        if !topics.is_empty() {
            work.push(format!("{verb} {}", listed(topics.into_iter().cloned(), MAX_TOPICS)));
        }
    }
    work.push(amount(instances.iter().map(|client| client.requests).sum(), "request"));
    format!("{} ({})", names::of_client(instances), work.join(", "))
}

/// A client without differences has no title on the page that would say that its match is a guess.
fn guessed_matches_without_section(comparison: &Comparison<'_>) -> Vec<String> {
    let mut titles = Vec::new();
    for (subject, outcome) in &comparison.subjects {
        if outcome.changes.is_empty() && names::guessed_match(subject).is_some() {
            titles.push(names::title(subject));
        }
    }
    titles
}

fn one_sided_facts(comparison: &Comparison<'_>) -> Vec<String> {
    let facts: BTreeSet<_> = comparison.subjects.iter().flat_map(|(_, outcome)| &outcome.unknown).collect();
    facts.iter().map(ToString::to_string).collect()
}

/// The names of the findings, each with the side on which it is worse.
fn uncertain_findings(comparison: &Comparison<'_>) -> Vec<String> {
    let mut findings = IndexSet::<String, RandomState>::default();
    for change in comparison.findings.iter().filter(|change| !change.is_certain) {
        let [before, after] = change.sides.map(|side| side.map(|finding| finding.severity));
        let worse_side = if after > before { "after" } else { "before" };
        findings.insert(format!("{} ({worse_side})", change.name));
    }
    findings.into_iter().collect()
}

fn losses(snapshot: &Snapshot) -> Vec<String> {
    if snapshot.is_lossy && snapshot.missing.is_empty() {
        return vec!["messages not decoded".to_owned()];
    }
    snapshot.missing.clone()
}
