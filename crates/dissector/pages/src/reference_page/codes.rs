//! The values of a message's fields that have names.

use kafkascope_protocol::protocol::{Catalog, Enumeration, Field, Plan, Struct, Type};

/// A field with an enumeration.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FieldCodes {
    pub(crate) field: String,
    /// Its values and their names, as in `0=UNKNOWN, 1=BOOLEAN`.
    pub(crate) text: String,
}

impl FieldCodes {
    /// Lists the fields of a version, in the order of its schema. Those with the same name and values are listed once.
    pub(super) fn of(catalog: &Catalog, plan: &Plan) -> Vec<Self> {
        let mut listed = Vec::new();
        Self::add_struct(catalog, plan, plan.top(), &mut listed);
        listed
    }

    fn add_struct(catalog: &Catalog, plan: &Plan, of: &Struct, listed: &mut Vec<Self>) {
        for field in plan.untagged(of).iter().chain(plan.tagged(of)) {
            if let Some(codes) = Self::of_field(catalog, field).filter(|codes| !listed.contains(codes)) {
                listed.push(codes);
            }
            let ty = match field.ty {
                Type::Array(id) | Type::CompactArray(id) => plan.element(id).ty,
                ty => ty,
            };
            if let Type::Struct(id) = ty {
                Self::add_struct(catalog, plan, plan.structure(id), listed);
            }
        }
    }

    fn of_field(catalog: &Catalog, field: &Field) -> Option<Self> {
        let enumerations = catalog.enumerations();
        let known = enumerations.get(field.enumeration?)?;
        let text = if field.enumeration == enumerations.errors() {
            "0 for success; `kafkascope schema error` lists all errors".to_owned()
        } else if let Some(bits) = known.bits.as_deref().and_then(|name| enumerations.by_name(name)) {
            format!("{}; otherwise one bit for each of {}", list(known), list(bits))
        } else {
            list(known)
        };
        Some(Self { field: field.name.to_string(), text })
    }
}

fn list(known: &Enumeration) -> String {
    known.codes.iter().map(|code| format!("{}={}", code.code, code.name)).collect::<Vec<_>>().join(", ")
}
