//! Values of a well-formed request that Apache Kafka refuses, whatever the state and settings of its cluster.
//!
//! The rules are the rows of `schemas/refusals.tsv`. [`Refusals`] selects the fields that they name in one version of a
//! request, and judges each struct when it ends.

mod table;
#[cfg(test)]
mod tests;
mod values;

use std::fmt;
use std::ops::Range;

use arrayvec::ArrayVec;
use foldhash::HashSet;

use self::table::Row;
use self::values::{Found, Values};
use crate::dissect::{Member, MessageLayout, Span};
use crate::protocol::{Catalog, Enumeration, Field, Plan, SchemaKind, Type, json_name};
use crate::select::{FieldConsumer, FieldPath, FieldValue, ScopeId, Selection};

/// The decoder's limit for nested structs.
const MAX_DEPTH: usize = 64;

/// The rules for one version of a request.
#[derive(Debug)]
pub struct Refusals<'p> {
    /// The targets are positions in `terms`.
    selection: Selection<'p, usize>,
    terms: Vec<Term<'p>>,
    /// In the order in which Kafka applies them.
    rules: Vec<Rule>,
    release: &'static str,
}

#[derive(Debug)]
struct Rule {
    /// Its terms, which must all hold. The first one is about the field that is blamed.
    terms: Range<usize>,
    outcome: &'static str,
}

/// A field, and the values of it that a rule is about.
#[derive(Debug)]
struct Term<'p> {
    field: &'p Field,
    /// The struct that has the field.
    scope: ScopeId,
    /// The struct that has the array of the values.
    owner: ScopeId,
    values: Values,
    enumeration: Option<&'p Enumeration>,
}

/// A value that Kafka refuses. It has no text of the request, so it is safe to print.
#[derive(Debug, Clone)]
pub struct Refusal {
    /// The name of the field, as in JSON.
    pub field: String,
    /// As in `topics[0].name`.
    pub path: String,
    /// Position in the frame.
    pub span: Span,
    /// The value, and those that make it wrong: `rebalanceTimeoutMs is -1, and memberEpoch is 0`.
    pub statement: String,
    /// If the value is an unknown code, the list of the known ones.
    pub codes: Option<String>,
    /// What the newest release with this version of the request does, as a sentence without its full stop.
    pub consequence: String,
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}; {}", self.statement, self.consequence)
    }
}

impl<'p> Refusals<'p> {
    /// `None` if no rule applies. That is so for every version that only the user's schemas have, since it may allow
    /// more values.
    pub fn of(catalog: &'p Catalog, plan: &'p Plan) -> Option<Self> {
        if plan.kind != SchemaKind::Request {
            return None;
        }
        let mut rows = table::rows(&plan.name).filter(|row| row.versions.contains(plan.version)).peekable();
        rows.peek()?;
        let release = newest_release(catalog, plan)?;
        let mut refusals = Self { selection: Selection::new(plan), terms: Vec::new(), rules: Vec::new(), release };
        for row in rows {
            refusals.add(catalog, plan, row);
        }
        Some(refusals)
    }

    /// Leaves out a row if the user's schema lacks one of its fields.
    fn add(&mut self, catalog: &'p Catalog, plan: &'p Plan, row: Row) -> Option<()> {
        let start = self.terms.len();
        for (path, values) in row.terms {
            let term = self.select(catalog, plan, path, values)?;
            self.terms.push(term);
        }
        self.rules.push(Rule { terms: start..self.terms.len(), outcome: row.outcome });
        Some(())
    }

    /// Selects the field of the next term.
    fn select(&mut self, catalog: &'p Catalog, plan: &'p Plan, path: &str, values: Values) -> Option<Term<'p>> {
        let (FieldPath { mut keys, elements, .. }, _) = FieldPath::parse(path)?;
        let step = |name: &str, elements| FieldPath { keys: vec![json_name(name).into()], elements, many: false };
        let name = keys.pop()?;
        let (mut parent, mut scope) = (ScopeId::TOP, ScopeId::TOP);
        for outer in &keys {
            parent = scope;
            scope = self.selection.select_structs(scope, &step(outer, false))?;
        }
        let field = self.selection.select(scope, &step(&name, elements), self.terms.len())?;
        let enumeration = match field.ty {
            _ if !values.has_unknown() => None,
            Type::Array(id) | Type::CompactArray(id) => plan.element(id).enumeration,
            _ => field.enumeration,
        };
        let enumeration = enumeration.and_then(|id| catalog.enumerations().get(id));
        Some(Term { field, scope, owner: if elements { scope } else { parent }, values, enumeration })
    }

    /// The value that Kafka refuses first. `None` also if the request has a fault, because its values may be misread.
    pub fn find(&self, layout: &MessageLayout<'p>, frame: &[u8]) -> Option<Refusal> {
        let mut reader = Reader::new(self);
        let outcome = self.selection.read((layout, frame), frame.len() as u64, &mut reader);
        let (_, refusal) = reader.first?;
        (outcome.faults == 0).then_some(refusal)
    }
}

/// The newest release that supports the version of a plan, without the number of its bugfix release.
fn newest_release(catalog: &Catalog, plan: &Plan) -> Option<&'static str> {
    let releases = catalog.releases();
    let mut cells = releases.row(&plan.name)?.cells().zip(&releases.names);
    let (_, name) = cells.find(|(cell, _)| cell.versions.contains(plan.version))?;
    name.rsplit_once('.').map(|(feature_release, _)| feature_release)
}

/// A value for which a term holds.
#[derive(Debug, Clone, Copy)]
struct Match {
    value: Found,
    span: Span,
    /// Its index in an array of values.
    element: Option<u32>,
}

/// Applies the rules to one request.
struct Reader<'r, 'p> {
    refusals: &'r Refusals<'p>,
    /// For each term, its first match in the current struct of its scope.
    matches: Vec<Option<Match>>,
    /// The hashes of values that mustn't be repeated, each with its term and the number of its owner.
    seen: HashSet<(usize, u32, u64)>,
    open: ArrayVec<OpenStruct, MAX_DEPTH>,
    entered: u32,
    /// The first rule that is broken, by its position.
    first: Option<(usize, Refusal)>,
}

#[derive(Debug, Clone, Copy)]
struct OpenStruct {
    scope: ScopeId,
    /// How many structs were entered before it.
    number: u32,
    /// Its index in an array.
    element: Option<u32>,
}

impl<'r, 'p> Reader<'r, 'p> {
    fn new(refusals: &'r Refusals<'p>) -> Self {
        let matches = vec![None; refusals.terms.len()];
        Self { refusals, matches, seen: HashSet::default(), open: ArrayVec::new(), entered: 0, first: None }
    }

    /// Notes a value, and returns whether its array had it before.
    fn is_repeated(&mut self, position: usize, term: &Term<'_>, value: FieldValue<'_>) -> bool {
        let owner = self.open.iter().find(|open| open.scope == term.owner);
        let key = owner.zip(values::hash(value)).map(|(owner, hash)| (position, owner.number, hash));
        key.is_some_and(|key| !self.seen.insert(key))
    }

    #[cold]
    fn describe(&self, rule: &Rule) -> Option<Refusal> {
        let terms = self.refusals.terms.get(rule.terms.clone())?;
        let mut matched = terms.iter().zip(self.matches.get(rule.terms.clone())?.iter().flatten());
        let (term, blamed) = matched.next()?;
        let path = self.path(term, blamed);
        let mut clauses = vec![format!("{path} {}", blamed.value)];
        clauses.extend(matched.map(|(term, condition)| format!("{} {}", self.path(term, condition), condition.value)));
        let is_error = rule.outcome.starts_with(char::is_uppercase);
        let verb = if is_error { "returns " } else { "" };
        Some(Refusal {
            field: term.field.key().to_owned(),
            path,
            // The span of an array is only its start.
            span: Span { len: blamed.span.len.max(1), ..blamed.span },
            statement: clauses.join(", and "),
            codes: term.enumeration.map(values::known_codes),
            consequence: format!("Apache Kafka {} {verb}{}", self.refusals.release, rule.outcome),
        })
    }

    fn path(&self, term: &Term<'_>, found: &Match) -> String {
        let names: Vec<&str> = term.field.path.split('.').skip(1).collect();
        let outer = self.open.iter().skip(1).take(names.len().saturating_sub(1)).map(|open| open.element);
        let steps = names.iter().zip(outer.chain([found.element])).map(|(name, element)| match element {
            Some(index) => format!("{}[{index}]", json_name(name)),
            None => json_name(name),
        });
        steps.collect::<Vec<_>>().join(".")
    }
}

impl<'p> FieldConsumer<'p, usize> for Reader<'_, 'p> {
    fn field(&mut self, &position: &usize, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        let Some(term) = self.refusals.terms.get(position) else { return };
        let found = if term.values.has_repeated() {
            self.is_repeated(position, term, value).then_some(Found::Repeated)
        } else {
            term.values.find(value, term.enumeration)
        };
        if let Some(value) = found
            && let Some(first) = self.matches.get_mut(position)
        {
            let element = if let Member::Element(_, index) = member { Some(index) } else { None };
            first.get_or_insert(Match { value, span, element });
        }
    }

    fn reset(&mut self) {
        *self = Self::new(self.refusals);
    }

    fn enter(&mut self, scope: ScopeId, element: Option<u32>) {
        // The decoder stops before it is full.
        let _ = self.open.try_push(OpenStruct { scope, number: self.entered, element });
        self.entered += 1;
    }

    fn leave(&mut self, scope: ScopeId) {
        let Refusals { rules, terms, .. } = self.refusals;
        let earlier = self.first.as_ref().map_or(rules.len(), |(position, _)| *position);
        let broken = rules.iter().take(earlier).enumerate().find(|(_, rule)| {
            terms.get(rule.terms.start).is_some_and(|term| term.scope == scope)
                && self.matches.get(rule.terms.clone()).is_some_and(|matches| matches.iter().all(Option::is_some))
        });
        if let Some((position, rule)) = broken {
            self.first = self.describe(rule).map(|refusal| (position, refusal));
        }
        for (found, _) in self.matches.iter_mut().zip(terms).filter(|(_, term)| term.scope == scope) {
            *found = None;
        }
        self.open.pop();
    }
}
