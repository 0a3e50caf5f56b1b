//! Arrays of structs, for code that decodes their fields individually.

use super::walk::Halt;
use crate::protocol::{Element, Field, Plan, Struct, Type};

/// An array of structs.
#[derive(Clone, Copy)]
pub(super) struct StructArray<'p> {
    pub(super) field: &'p Field,
    pub(super) element: &'p Element,
    pub(super) structure: &'p Struct,
    /// Untagged fields of the struct.
    pub(super) fields: &'p [Field],
}

impl<'p> StructArray<'p> {
    /// Returns `None` if the field is not an array of structs.
    pub(super) fn new(plan: &'p Plan, field: &'p Field) -> Option<Self> {
        let Type::Array(id) = field.ty else { return None };
        let element = plan.element(id);
        let Type::Struct(id) = element.ty else { return None };
        let structure = plan.structure(id);
        Some(Self { field, element, structure, fields: plan.untagged(structure) })
    }

    /// Finds a field of the struct by name.
    pub(super) fn named(self, name: &str) -> Result<&'p Field, Halt> {
        self.fields.iter().find(|field| &*field.name == name).ok_or(Halt)
    }
}
