//! Turns what the search has found into repairs that people can read.

use std::ops::Range;

use kafkascope_base::text::spaced_hex;
use kafkascope_base::units::{byte_count, counted};

use super::choice::CLOSE;
use super::deviation::{Deviation, Reach, Shape};
use super::search::Attempt;
use super::walk::{Edit, Step, Target, Trace};
use super::{Kind, Mistake, Repair, Versions, wording};
use crate::dissect::Span;
use crate::protocol::json_name;

/// What the wording depends on, besides the attempt.
#[derive(Clone, Copy)]
pub(super) struct Naming<'n, 'b, 'p> {
    /// The layout that the bytes should have, and how far they can be read with it.
    pub(super) target: Target<'b, 'p>,
    pub(super) steps: &'n [Step<'p>],
    /// The path of the payload that the target is, or empty.
    pub(super) path: &'n str,
    pub(super) withheld: &'n [Range<u32>],
    /// Why another version than that of the request is required, or empty.
    pub(super) reason: &'n str,
}

/// A repair, and what it has in common with others that are the same.
struct Named<'p> {
    repair: Repair,
    /// Versions with the same layout for these bytes.
    versions: Vec<i16>,
    /// Set if the repair reads the bytes as another version.
    other: Option<OtherVersion<'p>>,
}

/// How another version reads the bytes.
#[derive(PartialEq)]
struct OtherVersion<'p> {
    /// The names and offsets of the values that it reads.
    values: Vec<(&'p str, usize)>,
    /// Where it first differs from the message's own version, and the name of the field there.
    offset: usize,
    name: &'p str,
}

pub(super) fn span(range: &Range<usize>) -> Span {
    Span { buffer: 0, start: range.start as u32, len: range.len() as u32 }
}

impl<'p> Naming<'_, '_, 'p> {
    /// The different repairs among the attempts, in their order.
    pub(super) fn repairs(&self, fits: &[Attempt<'_, 'p>], fuel: &mut u64) -> Vec<Repair> {
        let mut all: Vec<Named<'p>> = Vec::new();
        for fit in fits {
            let trace = fit.trace(fuel);
            if *fuel == 0 {
                break;
            }
            let named = self.name(fit, trace);
            if named.repair.mistakes.len() < fit.habits.len() {
                continue;
            }
            match all.iter_mut().find(|known| known.other == named.other && known.repair.edits == named.repair.edits) {
                Some(known) => known.versions.extend(named.versions),
                None => all.push(named),
            }
        }
        // That a field of the version is missing or surplus is no other explanation than the version.
        let versions = all.iter().filter(|named| named.repair.edits.is_empty());
        let versions: Vec<(usize, u32)> =
            versions.filter_map(|named| Some((named.other.as_ref()?.offset, named.repair.cost))).collect();
        all.retain(|named| match named.repair.mistakes.as_slice() {
            [Mistake { kind: Kind::MissingField | Kind::SurplusField, span, .. }] if named.other.is_none() => {
                let limit = named.repair.cost.saturating_add(CLOSE);
                !versions.iter().any(|(offset, cost)| *offset == span.start as usize && *cost <= limit)
            }
            _ => true,
        });
        all.into_iter().map(|named| self.with_version(named)).collect()
    }

    fn name(&self, fit: &Attempt<'_, 'p>, Trace { steps, edits, .. }: Trace<'p>) -> Named<'p> {
        let mistakes = fit.habits.iter().enumerate().filter_map(|(position, habit)| {
            let mut own = edits.iter().filter(|edit| edit.habit == position);
            let first = own.next()?;
            Some(self.mistake(habit.deviation, habit.reach, first, own.count() as u32))
        });
        let is_other = fit.target.body.version != self.target.body.version;
        let versions =
            Versions { header: fit.target.header.map(|header| header.version), body: fit.target.body.version };
        let repair = Repair {
            mistakes: mistakes.collect(),
            edits: edits.iter().map(|edit| (edit.range.clone(), edit.expected.clone())).collect(),
            versions: is_other.then_some(versions),
            cost: fit.cost,
            prior: fit.prior,
        };
        Named { repair, versions: vec![versions.body], other: is_other.then(|| self.other_version(&steps)) }
    }

    fn other_version(&self, steps: &[Step<'p>]) -> OtherVersion<'p> {
        let (offset, name) = self.first_difference(steps);
        OtherVersion { values: steps.iter().map(|step| (step.name, step.offset)).collect(), offset, name }
    }

    /// The offset at which the steps of another version first differ, and the name of the field there.
    fn first_difference(&self, other_steps: &[Step<'p>]) -> (usize, &'p str) {
        let key = |step: &Step<'p>| (step.name, step.offset, step.place.shape);
        if let Some((own, other)) = self.steps.iter().zip(other_steps).find(|(own, other)| key(own) != key(other)) {
            let name = if own.name.is_empty() { other.name } else { own.name };
            return (own.offset.min(other.offset), name);
        }
        let Some(last) = self.steps.last() else { return (self.target.start, "") };
        // If all steps agree up to the tagged fields of a struct, only the other version has the next one.
        let is_at_tags = last.place.shape == Shape::End { has_tags: true };
        match other_steps.get(self.steps.len()) {
            Some(tagged) if is_at_tags => (last.offset, tagged.name),
            _ => (last.offset, last.name),
        }
    }

    fn mistake(&self, deviation: Deviation, reach: Reach, edit: &Edit, more: u32) -> Mistake {
        let dot = if self.path.is_empty() || edit.path.is_empty() { "" } else { "." };
        let (path, span) = (format!("{}{dot}{}", self.path, edit.path), span(&edit.range));
        // A length says how much follows it, so the bytes up to there must be free as well.
        let is_shown = !self.withheld.iter().any(|it| it.start < span.end() && span.start < it.end);
        let (kind, mut text) = wording::deviation(deviation, edit, &path, is_shown);
        if more > 0 && deviation != Deviation::Rest {
            let count = match reach {
                Reach::Site(_) | Reach::AllButLast(_) => counted(more.into(), "more element", "more elements"),
                _ => counted(more.into(), "more place", "more places"),
            };
            text.extend([" (and likewise in ", &count, ")"]);
        }
        let is_known =
            !matches!(deviation, Deviation::Missing | Deviation::Rest) && (is_shown || edit.range.is_empty());
        let label = match (edit.range.is_empty(), edit.expected.is_empty()) {
            (_, true) => "surplus".to_owned(),
            (true, _) if is_known && deviation != Deviation::NoLength => {
                format!("expected {} here", spaced_hex(&edit.expected))
            }
            (true, _) if matches!(deviation, Deviation::Rest | Deviation::NoLength) => "missing here".to_owned(),
            (true, _) => format!("expected {} here", byte_count(edit.expected.len() as u32)),
            _ if is_known => format!("expected {}", spaced_hex(&edit.expected)),
            _ => "withheld".to_owned(),
        };
        Mistake { kind, path, span, expected: is_known.then(|| edit.expected.clone()), text, label }
    }

    /// Adds the mistake of having another version.
    fn with_version(&self, Named { mut repair, mut versions, other }: Named<'p>) -> Repair {
        let Some(OtherVersion { offset, name, .. }) = other else { return repair };
        versions.sort_unstable();
        versions.dedup();
        let (found, own, name) = (wording::versions(&versions), self.target.body.version, json_name(name));
        let difference = if name.is_empty() { String::new() } else { format!(", which differs at {name}") };
        let text = match self.path {
            "" => format!("the body has the layout of {found} instead of v{own}{difference}{}", self.reason),
            path => format!("{path} has the layout of {found}, but says that it is v{own}{difference}"),
        };
        let span = span(&(offset..self.target.bytes.len().min(offset + 1)));
        let label = format!("v{own} differs from here on");
        let path = self.path.to_owned();
        repair.mistakes.insert(0, Mistake { kind: Kind::Version, path, span, expected: None, text, label });
        repair
    }
}
