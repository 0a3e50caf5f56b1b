//! Reads the resources of settings, ACLs and lookups of coordinators, whose fields only say together what they name.

use crate::dissect::Value;
use crate::protocol::{Field, Meaning, ResourcePart};

/// What a setting, an ACL or a lookup is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resource<'r> {
    /// A topic, a group or a transactional id. `None` for anything else, such as a broker or the prefix of an ACL.
    pub meaning: Option<Meaning>,
    /// The code of its type.
    pub code: i64,
    /// Empty if it is null.
    pub name: &'r [u8],
}

/// Joins the values of the [fields of resources](Field::resource), which it has to get in wire order.
#[derive(Debug, Default)]
pub struct ResourceReader {
    name: Vec<u8>,
    code: i64,
    pattern_type: i64,
}

impl ResourceReader {
    /// Takes any value, and returns the resource that it completes. For an element of an array, `field` is the array.
    #[inline]
    pub fn read(&mut self, field: &Field, value: Value<'_>) -> Option<Resource<'_>> {
        let field = field.resource?;
        if field.is_first {
            self.code = 0;
            self.pattern_type = 0;
        }
        match (field.part, value) {
            (ResourcePart::Name, Value::String(Some(name))) => name.clone_into(&mut self.name),
            (ResourcePart::Name, _) => self.name.clear(),
            (ResourcePart::Code, Value::Int(code)) => self.code = code,
            (ResourcePart::PatternType, Value::Int(code)) => self.pattern_type = code,
            (ResourcePart::Code | ResourcePart::PatternType, _) => {}
        }
        if !field.is_last {
            return None;
        }
        let meaning = field.meaning(&self.name, self.code, self.pattern_type);
        Some(Resource { meaning, code: self.code, name: &self.name })
    }
}
