//! Named facts of a subject, and those that differ between two subjects.

use std::borrow::Cow;
use std::collections::BTreeMap;

use kafkascope_base::sort::ColdSort;

use super::value::{Period, Reading, Unit, Value, distance};

/// In the order of the report: what someone changed comes before what follows from it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Software,
    Setting,
    /// Of a setting.
    Estimate,
    Property,
    Error,
    Measure,
    Version,
}

type Text = Cow<'static, str>;

#[derive(Debug, Clone)]
pub(super) struct Fact {
    pub kind: Kind,
    /// For programs, and for people.
    pub name: Text,
    pub label: Text,
    pub unit: Unit,
    pub value: Value,
    /// For a rate: a subject without it has a rate of 0 if it has the fact with this name.
    pub witness: Option<&'static str>,
}

/// A fact that a capture doesn't show isn't among them.
#[derive(Debug, Default)]
pub(super) struct Facts(Vec<Fact>);

#[derive(Debug)]
pub(super) struct Change {
    pub kind: Kind,
    pub name: Text,
    pub label: Text,
    pub unit: Unit,
    pub readings: [Reading; 2],
    pub size: f64,
}

#[derive(Debug, Default)]
pub(super) struct Outcome {
    /// The most important first.
    pub changes: Vec<Change>,
    /// Number of facts that both captures show.
    pub compared: u64,
    /// The software and settings that only one of them shows.
    pub unknown: Vec<Text>,
}

impl Facts {
    pub(super) fn add(
        &mut self,
        kind: Kind,
        (name, label): (impl Into<Text>, impl Into<Text>),
        unit: Unit,
        value: Value,
    ) {
        self.0.push(Fact { kind, name: name.into(), label: label.into(), unit, value, witness: None });
    }

    /// Adds a fact without a unit, if it is known.
    pub(super) fn state(&mut self, kind: Kind, name: &'static str, value: Option<Value>) {
        if let Some(value) = value {
            self.add(kind, (name, name.replace('_', " ")), Unit::None, value);
        }
    }

    /// Adds the rate of something that other subjects may never do.
    pub(super) fn occur(&mut self, kind: Kind, (name, label): (String, String), value: Value, witness: &'static str) {
        let (name, label, witness) = (name.into(), label.into(), Some(witness));
        self.0.push(Fact { kind, name, label, unit: Unit::PerSecond, value, witness });
    }

    /// Removes what is wrong if messages or parts of them are missing.
    pub(super) fn forget_counts(&mut self) {
        self.0.retain(|fact| !matches!(fact.value, Value::Rate { .. } | Value::Ratio { .. }));
    }

    /// The facts of several instances as those of one subject.
    pub(super) fn sum<'f>(instances: impl ExactSizeIterator<Item = &'f Self>) -> Self {
        let (count, mut sums) = (instances.len(), BTreeMap::<&str, (Fact, usize)>::new());
        for fact in instances.flat_map(|facts| &facts.0) {
            let entry = sums.entry(&fact.name).and_modify(|(sum, _)| sum.value.absorb(&fact.value));
            entry.or_insert_with(|| (fact.clone(), 0)).1 += 1;
        }
        for (fact, known) in sums.values_mut() {
            if let Value::Set(set) = &mut fact.value {
                set.is_complete &= *known >= count;
            }
        }
        Self(sums.into_values().map(|(fact, _)| fact).collect())
    }
}

pub(super) fn compare(facts: [&Facts; 2], periods: [Period; 2]) -> Outcome {
    let sides = facts.map(|facts| facts.0.iter().map(|fact| (&*fact.name, fact)).collect::<BTreeMap<_, _>>());
    let (mut outcome, never) = (Outcome::default(), Value::count(0, 0));
    for (name, fact) in sides.iter().flatten().collect::<BTreeMap<_, _>>() {
        let [before, after] = sides.each_ref().map(|side| {
            side.get(name).map(|fact| &fact.value).or_else(|| side.contains_key(fact.witness?).then_some(&never))
        });
        let Some((before, after)) = before.zip(after) else {
            outcome.unknown.extend((fact.kind <= Kind::Estimate).then(|| fact.name.clone()));
            continue;
        };
        let Some(readings) = before.read(periods[0], after).zip(after.read(periods[1], before)) else { continue };
        let (readings, Fact { kind, name, label, unit, .. }) = (readings.into(), fact);
        outcome.compared += 1;
        if let Some(size) = distance(&readings, *unit) {
            let (name, label) = (name.clone(), label.clone());
            outcome.changes.push(Change { kind: *kind, name, label, unit: *unit, readings, size });
        }
    }
    outcome.changes.cold_sort_by_key(Change::rank);
    outcome
}

impl Change {
    pub(super) fn rank(&self) -> (Kind, i64) {
        (self.kind, (self.size * -1e9) as i64)
    }
}
