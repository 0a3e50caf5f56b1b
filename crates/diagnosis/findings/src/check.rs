//! From an analysis to findings: applies the rules, links causes, selects, folds and sorts.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::iter::successors;

use foldhash::{HashMap, HashSet};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::model::{Connection, Peers, Subject};
use kafkascope_models::scene::{Scene, failures};
use kafkascope_protocol::dissect::ClusterKey;

use crate::case::{Case, Cases};
use crate::causes::Causes;
use crate::context::Context;
use crate::finding::Finding;
use crate::folding::Candidate;
use crate::info::{Area, Severity};
use crate::own_client;
use crate::prelude::Ordered;
use crate::rules::{self, RULES, Rule, Unexamined};
use crate::thresholds::Thresholds;
use crate::{fallbacks, folding, onset};

/// What the rules say about an analysis.
#[derive(Debug)]
pub struct Checked {
    /// The most serious first, each followed by its consequences.
    pub findings: Vec<Finding>,
    pub unexamined: Unexamined,
    /// The records that were acknowledged, fetched and committed, as clauses.
    pub achievements: Vec<String>,
    /// What the capture as a whole can't show.
    pub general_blind_spots: Vec<String>,
    /// What the capture can't show about single topics and groups.
    pub blind_spots_of_flows: Vec<String>,
    /// The clients that make no progress, as clauses.
    pub standstills: Vec<String>,
    /// Number of selected connections and attempts to connect whose TCP and TLS could be examined.
    pub connections: u64,
    /// What there was too much of for exact counts.
    pub limit: Option<&'static str>,
}

/// The analysis must have [`Needs::FINDINGS`](kafkascope_models::observation::Needs::FINDINGS).
pub fn check(analysis: &Analysis<'_>, thresholds: &Thresholds) -> Checked {
    check_without(analysis, thresholds, &[])
}

/// Like [`check`], for a caller that has the scene.
pub fn check_scene(scene: Scene<'_>, thresholds: &Thresholds) -> Checked {
    judge(scene, thresholds, &[])
}

/// Leaves out the rules, and the kinds of cases, with these names.
pub(crate) fn check_without(analysis: &Analysis<'_>, thresholds: &Thresholds, names: &[&str]) -> Checked {
    Scene::with(analysis.models(), analysis.catalog(), analysis.filter(), |scene| judge(scene, thresholds, names))
}

fn judge(scene: Scene<'_>, thresholds: &Thresholds, names: &[&str]) -> Checked {
    let Scene { connectivity, description, flows, events, catalog } = scene;
    let cx = &Context {
        connectivity,
        description,
        flows,
        events,
        failures: &failures(connectivity.models, catalog),
        catalog,
        rule: "",
        thresholds: &|rule, name| thresholds.get(rule, name),
    };
    let applied = RULES.iter().filter(|rule| !names.contains(&rule.info.name));
    let mut cases: Vec<Case> = applied.flat_map(|rule| apply(rule, cx)).collect();
    cases.retain(|case| case.kind.is_none_or(|kind| !names.contains(&kind)));
    own_client::drop_cases(cx, &mut cases);
    fallbacks::drop_covered(cx, &mut cases);
    let links = Causes::of(&cases, &|case| cx.cluster_of(case));
    demote_harmless(&mut cases, &links);
    yield_to_violations(&mut cases, &links);
    let connections = cx.selected_connections();
    let reported = select(cx, &cases, &links, &connections);
    Checked {
        findings: render(cx, &cases, &links, &reported),
        unexamined: rules::unexamined(cx),
        achievements: scene.achievements(),
        general_blind_spots: scene.general_blind_spots(),
        blind_spots_of_flows: scene.blind_spots_of_flows(),
        standstills: scene.standstills(|_| true),
        limit: cx.description.limit(),
        connections: connections.iter().filter(|known| !known.is_generated()).count() as u64,
    }
}

/// Cases with the same slot compete, and only one of them is reported.
#[derive(PartialEq, Eq, Hash)]
enum Slot {
    Ranked(Subject, Option<ClusterKey>),
    /// A case without a rank has its position as a slot of its own.
    Own(usize),
}

/// The cases of a rule, the worst first.
fn apply(rule: &'static Rule, cx: &Context<'_>) -> Vec<Case> {
    let mut cases = Cases { info: &rule.info, all: Vec::new() };
    (rule.find)(&Context { rule: rule.info.name, ..*cx }, &mut cases);

    // A worse case must not hide the one that a filter asks for.
    let standing = |case: &Case| (case.tally.is_selected, case.rank);
    let mut kept = Ordered::<Slot, Case>::default();
    for (position, mut case) in cases.into_proven().enumerate() {
        name_topics(cx, &mut case);
        let slot =
            if case.rank.is_some() { Slot::Ranked(case.subject, cx.cluster_of(&case)) } else { Slot::Own(position) };
        if kept.get(&slot).is_none_or(|rival| standing(rival) < standing(&case)) {
            kept.insert(slot, case);
        }
    }
    let mut cases: Vec<Case> = kept.into_values().collect();
    cases.sort_by_key(|case| Reverse((case.severity, case.count)));
    cases
}

/// Replaces the ids of topics by the names that were learned later.
fn name_topics(cx: &Context<'_>, case: &mut Case) {
    let of_places = case.places.iter_mut().map(|(topic, _)| topic);
    for topic in of_places.chain(&mut case.subject.topic).chain(&mut case.also.topic).chain(&mut case.topics) {
        *topic = cx.names.united(*topic);
    }
}

/// Makes a note of each case that needs harm, unless a warning or an error follows from it.
fn demote_harmless(cases: &mut [Case], links: &Causes) {
    let serious = cases.iter().enumerate().filter(|(_, case)| case.severity > Severity::Note);
    let harmful: HashSet<usize> = serious.filter_map(|(position, _)| links.direct(position)).collect();
    for (position, case) in cases.iter_mut().enumerate() {
        if case.needs_harm && !harmful.contains(&position) {
            case.is_prominent &= case.info.severity == Severity::Note;
            case.severity(Severity::Note);
        }
    }
}

/// Inferences assume that both sides follow the protocol, so the consequences of a violation lose theirs.
fn yield_to_violations(cases: &mut [Case], links: &Causes) {
    let violations = cases.iter().enumerate().filter(|(_, case)| case.info.area == Area::Protocol);
    let violations: HashSet<usize> = violations.map(|(position, _)| position).collect();
    for (position, case) in cases.iter_mut().enumerate() {
        if !violations.contains(&position) && links.chain(position).any(|cause| violations.contains(&cause)) {
            case.follows_violation = true;
            case.inference = None;
        }
    }
}

/// The positions of the cases that the filter selects and of their causes, without those that are replaced.
fn select(cx: &Context<'_>, cases: &[Case], links: &Causes, connections: &[&Connection]) -> HashSet<usize> {
    let peers: HashSet<Peers> = connections.iter().map(|connection| connection.peers()).collect();
    let is_selected = |Case { tally, .. }: &Case| {
        let is_of_connections = !tally.packets.is_empty() || tally.citations.is_empty();
        let is_in_time =
            !cx.coverage.has_range() || tally.times.is_none_or(|times| cx.coverage.selected.overlaps(times));
        let has_connection = is_of_connections && is_in_time && tally.peers.iter().any(|(own, _)| peers.contains(own));
        !cx.coverage.filtering.has_filter() || tally.is_selected || has_connection
    };
    let selected = cases.iter().enumerate().filter(|(_, case)| is_selected(case));
    let with_causes = selected.flat_map(|(position, _)| links.chain(position));
    with_causes.filter(|position| !links.is_replaced(*position)).collect()
}

/// Makes one finding of each family of reported cases.
fn render(cx: &Context<'_>, cases: &[Case], links: &Causes, reported: &HashSet<usize>) -> Vec<Finding> {
    let cause_name = |position| Some(cases.get(links.direct(position)?)?.info.name);
    let candidates = cases.iter().enumerate().filter(|(position, _)| reported.contains(position));
    let candidates = candidates.map(|(position, case)| Candidate { position, case, cause: cause_name(position) });
    let changes = LazyCell::new(|| onset::changes(cx.events));

    // A finding is known by the position of its worst case.
    let mut findings = Ordered::default();
    let mut finding_of_case = HashMap::default();
    for mut family in folding::fold(candidates, &cx.names) {
        family.sort_by_key(|member| Reverse((member.case.severity, member.case.extent)));
        let Some((worst, others)) = family.split_first() else { continue };
        let others: Vec<&Case> = others.iter().map(|member| member.case).collect();
        let mut finding = Finding::new(cx, worst.case, &others, worst.cause);
        if worst.cause.is_none() && (finding.severity > Severity::Note || !worst.case.places.is_empty()) {
            finding.precursors = onset::precursors(&changes, worst.case, cx);
        }
        findings.insert(worst.position, finding);
        finding_of_case.extend(family.iter().map(|member| (member.position, worst.position)));
    }
    arrange(findings, |position| finding_of_case.get(&links.direct(*position)?).copied())
}

/// How much a first cause matters, together with all that follows from it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Weight {
    severity: Severity,
    may_be_the_problem: bool,
}

/// Sorts findings by the worst of what has the same first cause, and otherwise by the order of the rules.
fn arrange(mut findings: Ordered<usize, Finding>, cause: impl Fn(&usize) -> Option<usize>) -> Vec<Finding> {
    let chain = |position: usize| successors(Some(position), &cause);
    let first_cause = |position: usize| chain(position).last().unwrap_or(position);
    let mut weights = HashMap::<usize, Weight>::default();
    for (&position, finding) in &findings {
        let root = first_cause(position);
        let weight = weights.entry(root).or_insert(Weight { severity: Severity::Note, may_be_the_problem: false });
        weight.severity = weight.severity.max(finding.severity);
        if root == position {
            weight.may_be_the_problem = finding.may_be_the_problem();
        }
    }
    findings.sort_by_cached_key(|&position, finding| {
        let root = first_cause(position);
        let depth = chain(position).count();
        (Reverse(weights.get(&root)), root, depth, Reverse(finding.severity), position)
    });
    findings.into_values().collect()
}
