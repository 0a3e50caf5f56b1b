//! Finds the field that a key stands for, and says what to write if there is none.

use std::sync::LazyLock;

use crate::encode::error::{EncodeError, invalid};
use crate::encode::keys::{is_spelling, unknown_key};
use crate::protocol::{Catalog, Field, Plan, Struct, Type};

/// An outline is cut off at about this many characters.
const MAX_OUTLINE: usize = 600;

/// The paths of renamed fields, with their former names.
static FORMER_NAMES: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
    include_str!("../../../schemas/former_names.tsv").lines().filter_map(|line| line.split_once('\t')).collect()
});

pub(super) fn fields<'p>(plan: &'p Plan, of: &Struct) -> impl Iterator<Item = &'p Field> + use<'p> {
    plan.untagged(of).iter().chain(plan.tagged(of))
}

/// The field with exactly this key.
pub(super) fn find_field<'p>(plan: &'p Plan, of: &Struct, key: &str) -> Option<&'p Field> {
    fields(plan, of).find(|field| field.key() == key)
}

/// The field with this name or former name in any spelling, unless that fits several ones.
pub(super) fn find_spelled<'p>(plan: &'p Plan, of: &Struct, name: &str) -> Option<&'p Field> {
    if let Some(field) = find_field(plan, of, name) {
        return Some(field);
    }
    // Explanations are frequent, and never stand for a field.
    if name.starts_with('_') {
        return None;
    }
    let mut candidates = fields(plan, of).filter(|field| is_called(field, name));
    match (candidates.next(), candidates.next()) {
        (Some(field), None) => Some(field),
        (Some(_), Some(_)) => None,
        (None, _) => fields(plan, of).find(|field| was_called(field, name)),
    }
}

fn is_called(field: &Field, name: &str) -> bool {
    is_spelling(name, field.key()) || is_spelling(name, &field.name)
}

fn was_called(field: &Field, name: &str) -> bool {
    FORMER_NAMES.iter().any(|(path, former)| *path == &*field.path && is_spelling(name, former))
}

/// The error for a key that is no field of a struct.
pub(super) fn no_such_field(catalog: &Catalog, plan: &Plan, of: &Struct, key: &str) -> EncodeError {
    let problem = format!("{} v{} has no such field", plan.name, plan.version);
    if is_spelling(key, "taggedFields") {
        return unknown_key(
            key,
            &problem,
            &[],
            "Delete it; tagged fields are written like other fields, by their names",
        );
    }
    let advice = advice(plan, of);
    match versions_with(catalog, plan, of, key)[..] {
        [] => unknown_key(key, &problem, &fields(plan, of).map(Field::key).collect::<Vec<_>>(), &advice),
        [only] => unknown_key(key, &format!("{problem}; it belongs to version {only}"), &[], &advice),
        [first, .., last] => {
            unknown_key(key, &format!("{problem}; it belongs to versions {first} to {last}"), &[], &advice)
        }
    }
}

/// The error for a value that stands in the place of a struct or an array.
pub(super) fn wrong_shape(plan: &Plan, ty: Type) -> EncodeError {
    let expected = if matches!(ty, Type::Struct(_)) { "an object" } else { "an array" };
    invalid(format!("expected {expected}. {}", advice(plan, plan.struct_in(ty).unwrap_or(plan.top()))))
}

/// The other versions in which a struct has a field of this name.
fn versions_with(catalog: &Catalog, plan: &Plan, of: &Struct, name: &str) -> Vec<i16> {
    fn parent(field: &Field) -> &str {
        field.path.rsplit_once('.').map_or("", |(parent, _)| parent)
    }
    let own_path = fields(plan, of).next().map_or(&*plan.name, parent);
    let is_meant = |field: &Field| is_called(field, name) || was_called(field, name);
    let has_field = |other: &Plan| other.fields().iter().any(|field| parent(field) == own_path && is_meant(field));
    let known = catalog.versions(&plan.name);
    let others = (known.first..=known.last).filter(|version| *version != plan.version);
    others.filter(|version| catalog.plan(&plan.name, *version).is_some_and(has_field)).collect()
}

/// Lists the fields of the whole message if there is room, because a wrong name is seldom the only one.
fn advice(plan: &Plan, of: &Struct) -> String {
    let mut whole = format!("Version {} has ", plan.version);
    outline_struct(&mut whole, plan, plan.top());
    if whole.len() <= MAX_OUTLINE {
        return whole;
    }
    let mut part = format!("{} has ", of.name);
    outline_struct(&mut part, plan, of);
    part
}

/// Appends the keys of a struct, as in `{groupId, topics: [{name, partitions: [int32]}]}`.
pub(super) fn outline_struct(text: &mut String, plan: &Plan, of: &Struct) {
    text.push('{');
    for (index, field) in fields(plan, of).enumerate() {
        if index > 0 {
            text.push_str(", ");
        }
        if text.len() > MAX_OUTLINE {
            text.push_str("...");
            break;
        }
        text.push_str(field.key());
        if matches!(field.ty, Type::Struct(_) | Type::Array(_) | Type::CompactArray(_)) {
            text.push_str(": ");
            outline_type(text, plan, field.ty);
        }
    }
    text.push('}');
}

fn outline_type(text: &mut String, plan: &Plan, ty: Type) {
    match ty {
        Type::Struct(id) => outline_struct(text, plan, plan.structure(id)),
        Type::Array(id) | Type::CompactArray(id) => {
            text.push('[');
            outline_type(text, plan, plan.element(id).ty);
            text.push(']');
        }
        _ => text.push_str(ty.as_str()),
    }
}
