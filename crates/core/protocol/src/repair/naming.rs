//! Turns what the search has found into repairs that people can read.

use std::ops::Range;

use crate::dissect::Span;
use crate::protocol::json_name;
use kafkascope_base::units::{byte_count, counted};

use crate::repair::choice::CLOSE;
use crate::repair::deviation::{Deviation, Reach, Shape};
use crate::repair::excerpt::hex;
use crate::repair::search::Attempt;
use crate::repair::walk::{Edit, Step, Target, Trace};
use crate::repair::{Kind, Mistake, Repair, wording};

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
    /// For another version: its steps, and the offset and name at which they differ from the right ones.
    other: Option<(Steps<'p>, usize, &'p str)>,
}

/// The names and offsets of the values that are read.
type Steps<'p> = Vec<(&'p str, usize)>;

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
            versions.filter_map(|named| Some((named.other.as_ref()?.1, named.repair.cost))).collect();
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
        let other = is_other.then(|| {
            let mut pairs = self.steps.iter().zip(&steps);
            let key = |step: &Step<'p>| (step.name, step.offset, step.place.shape);
            let own = pairs.find(|(own, other)| key(own) != key(other));
            let own =
                own.map(|(own, other)| (own.offset.min(other.offset), if own.name.is_empty() { other } else { own }));
            // If all steps agree up to the tagged fields of a struct, only the other version has the next one.
            let at_tags = self.steps.last().filter(|last| last.place.shape == Shape::End { has_tags: true });
            let tagged = at_tags.zip(steps.get(self.steps.len())).map(|(last, field)| (last.offset, field));
            let (offset, step) = own.or(tagged).or(self.steps.last().map(|last| (last.offset, last))).unzip();
            let steps = steps.iter().map(|step| (step.name, step.offset)).collect();
            (steps, offset.unwrap_or(self.target.start), step.map_or("", |step| step.name))
        });
        let repair = Repair {
            mistakes: mistakes.collect(),
            edits: edits.iter().map(|edit| (edit.range.clone(), edit.expected.clone())).collect(),
            versions: is_other.then(|| (fit.target.header.map(|header| header.version), fit.target.body.version)),
            cost: fit.cost,
            prior: fit.prior,
        };
        Named { repair, versions: vec![fit.target.body.version], other }
    }

    fn mistake(&self, deviation: Deviation, reach: Reach, edit: &Edit, more: u32) -> Mistake {
        let dot = if self.path.is_empty() || edit.path.is_empty() { "" } else { "." };
        let (path, span) = (format!("{}{dot}{}", self.path, edit.path), span(&edit.range));
        // A length says how much follows it, so the bytes up to there must be free as well.
        let is_shown = !self.withheld.iter().any(|it| it.start < span.end() && span.start < it.end);
        let (kind, mut text) = wording::deviation(deviation, edit, &path, is_shown);
        if more > 0 && deviation != Deviation::Rest {
            let what = if matches!(reach, Reach::Site(_)) { ["element", "elements"] } else { ["place", "places"] };
            text.extend([
                " (and likewise in ",
                &counted(more.into(), &format!("more {}", what[0]), &format!("more {}", what[1])),
                ")",
            ]);
        }
        let is_known =
            !matches!(deviation, Deviation::Missing | Deviation::Rest) && (is_shown || edit.range.is_empty());
        let label = match (edit.range.is_empty(), edit.expected.is_empty()) {
            (_, true) => "surplus".to_owned(),
            (true, _) if is_known && deviation != Deviation::NoLength => {
                format!("expected {} here", hex(&edit.expected))
            }
            (true, _) if matches!(deviation, Deviation::Rest | Deviation::NoLength) => "missing here".to_owned(),
            (true, _) => format!("expected {} here", byte_count(edit.expected.len() as u32)),
            _ if is_known => format!("expected {}", hex(&edit.expected)),
            _ => "withheld".to_owned(),
        };
        Mistake { kind, path, span, expected: is_known.then(|| edit.expected.clone()), text, label }
    }

    /// Adds the mistake of having another version.
    fn with_version(&self, Named { mut repair, mut versions, other }: Named<'p>) -> Repair {
        let Some((_, offset, name)) = other else { return repair };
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
