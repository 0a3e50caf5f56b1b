//! Size limit for schemas. A few nested structs can expand to more fields than memory holds.

use super::schema::{Schema, SchemaField};

/// Maximum number of fields after expansion. Kafka's largest message has fewer than 100.
pub(super) const MAX_FIELDS: usize = 5_000;

/// Checks that the schema has at most [`MAX_FIELDS`] fields, counting those of a struct at each use.
///
/// Recursive structs are expanded once. Code that walks a schema must do the same to stay within the limit.
pub(super) fn is_small(schema: &Schema) -> bool {
    let mut counter = Counter { schema, left: MAX_FIELDS, ancestors: Vec::new() };
    counter.count(&schema.fields).is_some()
}

struct Counter<'s> {
    schema: &'s Schema,
    left: usize,
    ancestors: Vec<&'s str>,
}

impl<'s> Counter<'s> {
    fn count(&mut self, fields: &'s [SchemaField]) -> Option<()> {
        for field in fields {
            self.left = self.left.checked_sub(1)?;
            let Some(name) = field.ty.struct_name().filter(|name| !self.ancestors.contains(name)) else { continue };
            self.ancestors.push(name);
            self.count(self.schema.members(field))?;
            self.ancestors.pop();
        }
        Some(())
    }
}
