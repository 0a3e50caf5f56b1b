//! Puts a comparison of captures into words, and decides what fits on the page.
//!
//! The page goes from causes to effects: the subjects in which someone has changed something, serious findings, the other
//! subjects, and findings that are only notes. It closes with a verdict, and with what was left out or couldn't be compared.

mod closing;
mod names;
mod rows;

use kafkascope_base::units::amount;
use kafkascope_pages::diff::DiffOptions;
use kafkascope_pages::diff::page::{Page, Section};

use super::comparison::Comparison;
use super::findings::FindingChange;
use super::snapshot::{COUNTED, Snapshot};
use crate::wording::listed;

// Without `--all`, these limits keep the page to about one screen.
/// No further subject is begun after this many lines.
const MAX_SUBJECT_LINES: usize = 36;
/// A subject has this many rows of errors, and as many of measures.
const MAX_MEASURES: usize = 5;
/// A section has this many findings.
const MAX_FINDINGS: usize = 5;
/// A list has this many names or values.
const MAX_NAMES: usize = 6;

/// The title of a section, and the empty line before it.
const TITLE_LINES: usize = 2;

/// The sections of the subjects that differ, the most important one first.
#[derive(Default)]
struct SubjectSections {
    /// The leading subjects, for as long as each has a change that someone has made.
    causes: Vec<Section>,
    effects: Vec<Section>,
}

/// What only `--all` would show.
#[derive(Default)]
struct LeftOut {
    differences: usize,
    /// The names of the subjects that got no section.
    subjects: Vec<String>,
}

pub(super) fn page(comparison: &Comparison<'_>, options: &DiffOptions) -> Page {
    let mut left_out = LeftOut::default();
    let sections = sections(comparison, options, &mut left_out);

    let mut closing = vec![closing::verdict(comparison, &sections)];
    closing.extend(left_out.sentence());
    closing.extend(closing::remarks(comparison, options.limit(MAX_NAMES)));

    let [before, after] = comparison.snapshots;
    let [name_before, name_after] = &options.names;
    Page { sources: [source(name_before, before), source(name_after, after)], sections, closing, flows: Vec::new() }
}

fn source(name: &str, snapshot: &Snapshot) -> String {
    let noun = if snapshot.filtering.has_filter() { "selected message" } else { "message" };
    format!("{name}: {} in {}", amount(snapshot.messages, noun), snapshot.duration)
}

fn sections(comparison: &Comparison<'_>, options: &DiffOptions, left_out: &mut LeftOut) -> Vec<Section> {
    let SubjectSections { causes, effects } = subject_sections(comparison, options, left_out);
    let certain: Vec<_> = comparison.findings.iter().filter(|change| change.is_certain).collect();
    let possibly_new: Vec<_> = comparison.findings.iter().filter(|change| may_be_new_problem(change)).collect();

    let mut sections = causes;
    sections.extend(finding_section("findings that may be new", &possibly_new, options, left_out));
    let findings = finding_section("findings", &certain, options, left_out);
    if certain.iter().any(|change| change.is_serious()) {
        sections.extend(findings);
        sections.extend(effects);
    } else {
        sections.extend(effects);
        sections.extend(findings);
    }
    sections
}

fn subject_sections(comparison: &Comparison<'_>, options: &DiffOptions, left_out: &mut LeftOut) -> SubjectSections {
    let mut sections = SubjectSections::default();
    let [Snapshot { filtering, .. }, _] = comparison.snapshots;
    let mut lines = 0;
    for (subject, outcome) in comparison.subjects.iter().filter(|(_, outcome)| !outcome.changes.is_empty()) {
        if lines >= options.limit(MAX_SUBJECT_LINES) {
            left_out.differences += outcome.changes.len();
            left_out.subjects.push(names::of_subject(subject));
            continue;
        }
        let rows = rows::of_subject(subject, &outcome.changes, options.limit(MAX_MEASURES), options.limit(MAX_NAMES));
        lines += TITLE_LINES + rows.shown.len();
        left_out.differences += rows.left_out;

        let section = Section { title: filtering.marked(&names::title(subject), COUNTED), rows: rows.shown };
        if sections.effects.is_empty() && outcome.changes.iter().any(|change| change.kind.is_cause()) {
            sections.causes.push(section);
        } else {
            sections.effects.push(section);
        }
    }
    sections
}

/// A serious finding that only the later capture has matters even if the earlier one can't prove that it is new.
fn may_be_new_problem(change: &FindingChange<'_>) -> bool {
    let [before, _] = change.sides;
    before.is_none() && change.is_serious() && !change.is_certain
}

fn finding_section(
    title: &str,
    changes: &[&FindingChange<'_>],
    options: &DiffOptions,
    left_out: &mut LeftOut,
) -> Option<Section> {
    if changes.is_empty() {
        return None;
    }
    let rows: Vec<_> = changes.iter().copied().take(options.limit(MAX_FINDINGS)).map(rows::of_finding).collect();
    left_out.differences += changes.len() - rows.len();
    Some(Section { title: title.to_owned(), rows })
}

impl LeftOut {
    fn sentence(self) -> Option<String> {
        if self.differences == 0 {
            return None;
        }
        let differences = amount(self.differences as u64, "more difference");
        if self.subjects.is_empty() {
            return Some(format!("Left out: {differences} (use --all)"));
        }
        let subjects = listed(self.subjects.into_iter(), MAX_NAMES);
        Some(format!("Left out: {differences}, including all of {subjects} (use --all)"))
    }
}
