//! Which fields of a message are subjects: derived from their meanings, and from `schemas/subjects.tsv`.

use std::sync::LazyLock;

use super::Success;
use crate::dissect::Interest;
use crate::protocol::{ApiKey, Catalog, Field, Meaning, Plan, Side, Struct, Type, VersionRange, json_name};
use crate::select::{FieldPath, ScopeId, Selection};

pub(super) static TABLE: &str = include_str!("../../schemas/subjects.tsv");

/// Field, role and argument.
pub(super) static ROWS: LazyLock<Vec<(&str, &str, &str)>> = LazyLock::new(|| {
    let row = |line: &'static str| {
        let mut columns = line.split('\t');
        Some((columns.next()?, columns.next()?, columns.next().unwrap_or_default()))
    };
    TABLE.lines().filter(|line| !line.starts_with('#')).filter_map(row).collect()
});

/// What is read from the messages with one layout.
#[derive(Debug)]
pub(super) struct Recipe<'p> {
    pub selection: Selection<'p, Target<'p>>,
    /// The partitions of a Metadata response.
    pub partitions: Option<ScopeId>,
}

/// Why a field is read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Target<'p> {
    Error,
    Page,
    /// It identifies its struct or, in an array of values, each is a subject.
    Key(Kind, &'p Field),
    /// An array of a request, which may stand for all.
    List {
        is_filter: bool,
        is_all_if_empty: bool,
    },
    /// An array of a response.
    Results,
    /// An array whose elements have no keys.
    Elements {
        kind: Kind,
        is_by_position: bool,
    },
    /// It has a requirement, or one refers to it.
    Value(Option<&'static Success>),
}

/// A kind of subjects in a message.
#[derive(Debug, Clone, Copy)]
pub(super) struct Kind {
    pub noun: &'static str,
    /// No subjects are within it, except for optional ones.
    pub is_last: bool,
    /// It is in a filter.
    pub is_optional: bool,
}

impl Kind {
    /// Topics and producers only group partitions.
    pub(super) fn is_compared(self) -> bool {
        self.is_last || !matches!(self.noun, "topic" | "producer")
    }
}

/// A field that identifies subjects, and the arrays around it.
#[derive(Debug)]
pub(super) struct Key<'p> {
    pub noun: &'static str,
    field: &'p Field,
    arrays: Vec<&'p Field>,
}

impl<'p> Recipe<'p> {
    pub(super) fn new(catalog: &'p Catalog, plan: &'p Plan, side: Side, has_values: bool) -> Option<Self> {
        let mut recipe = Self { selection: Selection::new(plan), partitions: None };
        let keys = common_keys(catalog, plan, side).unwrap_or_default();
        for key in &keys {
            recipe.select_key(key, &keys, plan, side);
        }
        for (path, ..) in ROWS.iter().filter(|row| row.1 == "page") {
            recipe.select(plan, path, false, Target::Page);
        }
        for (path, success) in Success::fields(plan).filter(|_| has_values) {
            let scope = recipe.select(plan, path, false, Target::Value(success));
            recipe.partitions = scope.filter(|_| path.starts_with(METADATA_PARTITIONS)).or(recipe.partitions);
        }
        let is_needed = recipe.selection.targets().next().is_some();
        is_needed.then_some(recipe)
    }

    fn select_key(&mut self, key: &Key<'p>, all: &[Key<'p>], plan: &'p Plan, side: Side) {
        let is_optional = |key: &Key<'p>| key.arrays.iter().any(|array| role(&array.path, "filter").is_some());
        let is_within = |other: &Key<'p>| {
            let has_array = |own: &&Field| other.arrays.iter().any(|array| array.path == own.path);
            other.arrays.len() > key.arrays.len() && key.arrays.last().is_some_and(has_array)
        };
        let is_last = !all.iter().any(|other| is_within(other) && is_optional(other) == is_optional(key));
        let kind = Kind { noun: key.noun, is_last, is_optional: is_optional(key) };
        let (path, is_array) = (&*key.field.path, is_array(key.field));
        if is_array && plan.struct_in(key.field.ty).is_some() {
            let is_by_position = role(path, "position").is_some();
            self.select(plan, path, false, Target::Elements { kind, is_by_position });
        } else {
            self.select(plan, path, is_array, Target::Key(kind, key.field));
        }
        for array in &key.arrays {
            let all = role(&array.path, "all").and_then(VersionRange::parse);
            let is_all_if_empty = all.is_some_and(|versions| versions.contains(plan.version));
            let is_filter = role(&array.path, "filter").is_some();
            let target =
                if side == Side::Request { Target::List { is_filter, is_all_if_empty } } else { Target::Results };
            self.select(plan, &array.path, false, target);
        }
    }

    /// Selects a field, or its elements, and the error codes around it. Returns its struct.
    fn select(&mut self, plan: &'p Plan, path: &str, elements: bool, target: Target<'p>) -> Option<ScopeId> {
        let step = |name: &str, elements| FieldPath { keys: vec![json_name(name).into()], elements, many: false };
        plan.fields().iter().find(|field| &*field.path == path)?;
        let (outer, name) = path.rsplit_once('.')?;
        let (mut scope, mut outer) = (ScopeId::TOP, outer.split('.').skip(1));
        loop {
            for field in self.selection.members(scope).filter(|field| field.is_error_code) {
                if !self.selection.is_selected(scope, field) {
                    self.selection.select_field(scope, field, Target::Error, Interest::All);
                }
            }
            let Some(next) = outer.next() else { break };
            scope = self.selection.select_structs(scope, &step(next, false))?;
        }
        self.selection.select(scope, &step(name, elements), target).map(|_| scope)
    }
}

const METADATA_PARTITIONS: &str = "MetadataResponse.Topics.Partitions.";

/// The argument of a role, if the field has it.
fn role(path: &str, role: &str) -> Option<&'static str> {
    ROWS.iter().find(|row| (row.0, row.1) == (path, role)).map(|row| row.2)
}

fn is_array(field: &Field) -> bool {
    matches!(field.ty, Type::Array(_) | Type::CompactArray(_))
}

/// The keys of a message whose kinds the other side of its API also has.
pub(super) fn common_keys<'p>(catalog: &'p Catalog, plan: &'p Plan, side: Side) -> Option<Vec<Key<'p>>> {
    let other_side = if side == Side::Request { Side::Response } else { Side::Request };
    let other = catalog.api_plan(ApiKey(plan.api_key?), other_side, plan.version)?;
    let [mut own, others] = [(plan, side), (other, other_side)].map(|(plan, side)| {
        let mut keys = Vec::new();
        if role(&plan.name, "ignored").is_none() {
            find_keys(plan, plan.top(), side, &[], &mut keys);
        }
        keys
    });
    own.retain(|key| others.iter().any(|other| other.noun == key.noun));
    Some(own)
}

fn find_keys<'p>(plan: &'p Plan, of: &'p Struct, side: Side, around: &[&'p Field], keys: &mut Vec<Key<'p>>) {
    for field in plan.untagged(of) {
        let arrays: Vec<&Field> = around.iter().copied().chain(is_array(field).then_some(field)).collect();
        let listed = ["key", "position", "count"].iter().find_map(|name| role(&field.path, name));
        // Arrays of values in a result, such as the partitions of a transaction, aren't results themselves.
        let derived = field.meaning.and_then(noun).filter(|_| side == Side::Request || !is_array(field));
        if let Some(noun) = listed.or(derived).filter(|_| !arrays.is_empty()) {
            keys.push(Key { noun, field, arrays });
        } else if let Some(inner) = plan.struct_in(field.ty).filter(|_| is_array(field))
            && (side == Side::Request || inner.has_errors || arrays.iter().any(|it| role(&it.path, "filter").is_some()))
        {
            find_keys(plan, inner, side, &arrays, keys);
        }
    }
}

fn noun(meaning: Meaning) -> Option<&'static str> {
    match meaning {
        Meaning::Topic | Meaning::TopicId => Some("topic"),
        Meaning::Partition => Some("partition"),
        Meaning::Group => Some("group"),
        Meaning::Member => Some("member"),
        Meaning::Transaction => Some("transactional id"),
        Meaning::Producer => Some("producer"),
        Meaning::ErrorCode | Meaning::ErrorMessage => None,
    }
}
