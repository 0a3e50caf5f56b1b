//! Paths to fields.

use crate::protocol::{Field, Plan, Struct, Type};

/// A path from a message or struct to one of its fields, such as `topics[].name`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FieldPath {
    /// Names as in JSON output.
    pub keys: Vec<Box<str>>,
    /// Whether the elements of the array at the end are selected, not the array.
    pub elements: bool,
    /// Whether the path passes through an array, so that a message can have several values.
    pub many: bool,
}

impl FieldPath {
    /// Parses the path at the start of a text, and returns it with the rest of the text.
    pub fn parse(text: &str) -> Option<(Self, &str)> {
        let (mut path, mut rest) = (Self::default(), text);
        loop {
            let end = rest.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(rest.len());
            let (key, after) = rest.split_at_checked(end).filter(|(key, _)| !key.is_empty())?;
            path.keys.push(key.into());
            let inner = after.strip_prefix("[]");
            path.elements = inner.is_some();
            path.many |= path.elements;
            rest = inner.unwrap_or(after);
            match rest.strip_prefix('.') {
                Some(next) => rest = next,
                None => return Some((path, rest)),
            }
        }
    }

    /// Calls a function with each field of a message, its path, and its type or, for an array of values, theirs.
    pub fn for_each<'p>(plan: &'p Plan, mut visit: impl FnMut(&Self, &'p Field, Type)) {
        Self::default().visit(plan, plan.top(), &mut visit);
    }

    fn visit<'p>(&mut self, plan: &'p Plan, structure: &'p Struct, visit: &mut dyn FnMut(&Self, &'p Field, Type)) {
        for field in plan.untagged(structure).iter().chain(plan.tagged(structure)) {
            self.keys.push(field.key().into());
            let inner = plan.struct_in(field.ty);
            let element = match field.ty {
                Type::Array(id) | Type::CompactArray(id) if inner.is_none() => Some(plan.element(id).ty),
                _ => None,
            };
            self.elements = element.is_some();
            visit(self, field, element.unwrap_or(field.ty));
            if let Some(inner) = inner {
                self.visit(plan, inner, visit);
            }
            self.keys.pop();
        }
    }

    /// Whether a path from the message to a field ends with this one. Case doesn't matter.
    pub fn is_end_of<'k>(&self, keys: impl DoubleEndedIterator<Item = &'k str>) -> bool {
        let mut keys = keys.rev();
        // In JSON, the contents of a payload have its name with an underscore.
        let mut own = self.keys.iter().rev().map(|own| own.strip_prefix('_').unwrap_or(own));
        own.all(|own| keys.next().is_some_and(|key| key.eq_ignore_ascii_case(own)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_paths() {
        let parse = |text| {
            let (path, rest) = FieldPath::parse(text).unwrap();
            (path.keys.join("."), path.elements, path.many, rest)
        };
        assert_eq!(parse("groupId} x"), ("groupId".to_owned(), false, false, "} x"));
        assert_eq!(parse("a[].b"), ("a.b".to_owned(), false, true, ""));
        assert_eq!(parse("a.b[]/c"), ("a.b".to_owned(), true, true, "/c"));
        assert!(["", "[]", "a.", ".a", "a..b"].into_iter().all(|text| FieldPath::parse(text).is_none()));
    }
}
