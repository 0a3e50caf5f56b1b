//! Reads the types of an Avro schema from its JSON, and resolves their names.

use std::collections::HashSet;
use std::fmt::Write;
use std::rc::Rc;

use serde_json::Value;

use super::json::{MAX_DEPTH, parse};
use super::names::{FailedField, MAX_NAME, NamedTypes, Object, full_name, in_reference, quoted};
use super::schema::{Field, Primitive, Record, Schema, Type};
use crate::record_schemas::connect;
use crate::record_schemas::logical::{Logical, Semantic};

/// Maximum number of fields, branches and elements in all types. A plan can't have more.
const MAX_MEMBERS: usize = 100_000;

/// Reads a schema. `references` define the names that it uses, each after those that it uses itself.
pub(crate) fn read(text: &str, references: &[&str]) -> Result<Schema, String> {
    let named_types = NamedTypes::default();
    let mut reader = Reader::new(&named_types);
    let mut earlier_types = Vec::new();
    for reference in references {
        earlier_types.push(reader.read_type(&parse(reference)?, "").map_err(|error| in_reference(&error))?);
    }
    reader.canonical.clear();
    let root = reader.read_type(&parse(text)?, "")?;
    Ok(Schema { references: earlier_types, ..reader.finish(root) })
}

pub(super) struct Reader<'l> {
    named_types: &'l NamedTypes<'l>,
    /// The full names of the records, enums and fixed types so far.
    names: HashSet<Rc<str>>,
    /// The Parsing Canonical Form of what was read.
    canonical: String,
    /// The nesting of types, including those from other files.
    depth: usize,
    members: usize,
    failed_field: FailedField,
    /// Reading failed because of an undefined name.
    pub(super) has_undefined_type: bool,
}

impl<'l> Reader<'l> {
    pub(super) fn new(named_types: &'l NamedTypes<'l>) -> Self {
        Self {
            named_types,
            names: HashSet::new(),
            canonical: String::new(),
            depth: 0,
            members: 0,
            failed_field: FailedField::default(),
            has_undefined_type: false,
        }
    }

    pub(super) fn finish(self, root: Type) -> Schema {
        Schema { references: Vec::new(), root, fingerprint: fingerprint(self.canonical.as_bytes()), last_of_list: None }
    }

    pub(super) fn read_type(&mut self, schema: &Value, namespace: &str) -> Result<Type, String> {
        if self.depth > MAX_DEPTH {
            return Err(format!("its types exceed the limit of {MAX_DEPTH} levels of nesting"));
        }
        self.depth += 1;
        let ty = match schema {
            Value::String(name) => self.named(name, namespace),
            Value::Array(branches) => self.union(branches, namespace),
            Value::Object(object) => self.object(object, namespace),
            other => Err(format!("expected a type, found {other}")),
        };
        self.depth -= 1;
        ty
    }

    /// A primitive type, or one that is defined elsewhere.
    fn named(&mut self, name: &str, namespace: &str) -> Result<Type, String> {
        if let Some(primitive) = Primitive::from_name(name) {
            self.write(format_args!("\"{name}\""));
            return Ok(Type::Primitive(primitive, Logical::None));
        }
        for name in [&full_name(name, namespace), name] {
            if let Some(name) = self.names.get(name).cloned() {
                self.write(format_args!("\"{name}\""));
                return Ok(Type::Named(name));
            }
        }
        // The canonical form has a definition where its name is first used.
        for name in [&full_name(name, namespace), name] {
            if let Some(definition) = self.named_types.find(name)? {
                return self.read_type(definition.schema, &definition.namespace);
            }
        }
        self.has_undefined_type = true;
        Err(format!("unknown type {}", quoted(name)))
    }

    fn union(&mut self, branches: &[Value], namespace: &str) -> Result<Type, String> {
        self.canonical.push('[');
        let mut types = Vec::with_capacity(branches.len());
        for branch in branches {
            self.count_member()?;
            self.separate(types.len());
            match self.read_type(branch, namespace)? {
                Type::Union(_) => return Err("a union contains a union".into()),
                ty => types.push(ty),
            }
        }
        self.canonical.push(']');
        Ok(Type::Union(types))
    }

    fn object(&mut self, object: &Object, namespace: &str) -> Result<Type, String> {
        let kind = required(object, "type")?;
        match kind.as_str() {
            None => self.read_type(kind, namespace),
            Some("record" | "error" | "enum" | "fixed") if let Some(name) = self.taken_early(object, namespace) => {
                self.named(&name, "")
            }
            Some("record" | "error") => self.record(object, namespace).map(Type::Record),
            Some("enum") => self.enumeration(object, namespace),
            Some("fixed") => self.fixed(object, namespace),
            Some("array") => self.contents(object, ("array", "items"), namespace).map(Type::Array),
            Some("map") => self.contents(object, ("map", "values"), namespace).map(Type::Map),
            Some(name) => match self.named(name, namespace)? {
                Type::Primitive(primitive, _) => Ok(annotated(object, primitive)),
                ty => Ok(ty),
            },
        }
    }

    /// The name of a definition that was already read from [`NamedTypes`].
    fn taken_early(&self, object: &Object, namespace: &str) -> Option<String> {
        let namespace = object.get("namespace").and_then(Value::as_str).unwrap_or(namespace);
        let name = Some(full_name(object.get("name")?.as_str()?, namespace))
            .filter(|name| self.names.contains(name.as_str()))?;
        std::ptr::eq(self.named_types.find(&name).ok()??.schema.as_object()?, object).then_some(name)
    }

    fn record(&mut self, object: &Object, namespace: &str) -> Result<Record, String> {
        let name = self.define(object, "record", namespace)?;
        let namespace = name.rsplit_once('.').map_or("", |(namespace, _)| namespace);
        let declared = object.get("fields").and_then(Value::as_array);
        let declared = declared.ok_or_else(|| format!("record {} has no list of fields", quoted(&name)))?;
        self.canonical.push_str("\"fields\":[");
        let (mut fields, mut seen) = (Vec::with_capacity(declared.len()), HashSet::new());
        for field in declared {
            let found = field.as_object().and_then(|field| Some((field, field.get("name")?.as_str()?)));
            let (field, own) = found.ok_or_else(|| format!("a field of {} has no name", quoted(&name)))?;
            if !seen.insert(own) {
                return Err(format!("{} has two fields named {}", quoted(&name), quoted(own)));
            }
            self.separate(fields.len());
            self.write(format_args!("{{\"name\":\"{own}\",\"type\":"));
            let ty = required(field, "type").and_then(|ty| self.read_type(ty, namespace));
            let ty = ty.map_err(|error| self.failed_field.name(own, error))?;
            self.canonical.push('}');
            self.count_member()?;
            let doc = field.get("doc").and_then(Value::as_str).map(str::to_owned);
            fields.push(Field { name: own.to_owned(), ty, doc });
        }
        self.canonical.push_str("]}");
        let semantic = connect_type(object).or_else(|| connect::semantic(Some(&Value::from(&*name)), None));
        Ok(Record { name, fields, semantic })
    }

    fn enumeration(&mut self, object: &Object, namespace: &str) -> Result<Type, String> {
        let name = self.define(object, "enum", namespace)?;
        let symbols: Option<Vec<&str>> =
            object.get("symbols").and_then(Value::as_array).and_then(|list| list.iter().map(Value::as_str).collect());
        let symbols = symbols.ok_or_else(|| format!("enum {} has no list of symbols", quoted(&name)))?;
        self.write(format_args!("\"symbols\":{}}}", Value::from(symbols.as_slice())));
        Ok(Type::Enum { name, symbols: symbols.into_iter().map(str::to_owned).collect() })
    }

    fn fixed(&mut self, object: &Object, namespace: &str) -> Result<Type, String> {
        let name = self.define(object, "fixed", namespace)?;
        let size = integer(object, "size").ok_or_else(|| format!("fixed {} has no valid size", quoted(&name)))?;
        self.write(format_args!("\"size\":{size}}}"));
        let digits = (f64::from(size) * 8.0 - 1.0) * std::f64::consts::LOG10_2;
        let logical = match (stated_logical(object, digits), size) {
            (logical @ Logical::Decimal(_), _) | (logical @ Logical::Uuid, 16) | (logical @ Logical::Duration, 12) => {
                logical
            }
            _ => Logical::None,
        };
        Ok(Type::Fixed { name, size, logical })
    }

    /// The type of an array's items or a map's values.
    fn contents(&mut self, object: &Object, (kind, key): (&str, &str), namespace: &str) -> Result<Box<Type>, String> {
        self.write(format_args!("{{\"type\":\"{kind}\",\"{key}\":"));
        let ty = self.read_type(required(object, key)?, namespace)?;
        self.canonical.push('}');
        self.count_member()?;
        Ok(Box::new(ty))
    }

    /// Starts the definition of a type, and returns its full name.
    fn define(&mut self, object: &Object, kind: &str, namespace: &str) -> Result<Rc<str>, String> {
        let name = object.get("name").and_then(Value::as_str).ok_or_else(|| format!("{kind} without a name"))?;
        let name: Rc<str> =
            full_name(name, object.get("namespace").and_then(Value::as_str).unwrap_or(namespace)).into();
        if name.len() > MAX_NAME {
            return Err(format!("a name is longer than {MAX_NAME} bytes"));
        }
        self.write(format_args!("{{\"name\":\"{name}\",\"type\":\"{kind}\","));
        self.names.insert(Rc::clone(&name));
        Ok(name)
    }

    /// Each member can add a long name to the canonical form, so the limit can't be left to the plan.
    fn count_member(&mut self) -> Result<(), String> {
        self.members += 1;
        if self.members > MAX_MEMBERS {
            return Err(format!("more than {MAX_MEMBERS} types and fields, which is the limit"));
        }
        Ok(())
    }

    fn separate(&mut self, index: usize) {
        self.canonical.push_str(if index > 0 { "," } else { "" });
    }

    fn write(&mut self, text: std::fmt::Arguments<'_>) {
        // Writing to a string can't fail.
        let _ = self.canonical.write_fmt(text);
    }
}

fn connect_type(object: &Object) -> Option<Semantic> {
    connect::semantic(object.get("connect.name"), object.get("connect.parameters"))
}

/// A primitive type with what it stands for. As the specification says, a logical type that doesn't apply is ignored.
fn annotated(object: &Object, primitive: Primitive) -> Type {
    let logical = stated_logical(object, f64::INFINITY);
    let applies = matches!(
        (logical, primitive),
        (Logical::Decimal(_), Primitive::Bytes)
            | (Logical::Uuid, Primitive::String)
            | (Logical::Date | Logical::Time(3), Primitive::Int)
            | (Logical::Time(6) | Logical::Timestamp(_) | Logical::LocalTimestamp(_), Primitive::Long)
    );
    if applies {
        return Type::Primitive(primitive, logical);
    }
    match (primitive, connect_type(object)) {
        (Primitive::Int | Primitive::Long, Some(meant @ (Semantic::Logical(_) | Semantic::Duration(_))))
        | (Primitive::Bytes, Some(meant @ Semantic::Decimal(_))) => Type::Connect(primitive, meant),
        _ => Type::Primitive(primitive, Logical::None),
    }
}

/// The logical type that a schema states, unless it is unknown or invalid. A decimal has at most `max_digits`.
fn stated_logical(object: &Object, max_digits: f64) -> Logical {
    let name = object.get("logicalType").and_then(Value::as_str).unwrap_or_default();
    if name != "decimal" {
        return Logical::NAMED.iter().find(|(known, _)| *known == name).map_or(Logical::None, |(_, logical)| *logical);
    }
    let scale = if object.contains_key("scale") { integer(object, "scale") } else { Some(0) };
    let precision = integer(object, "precision").filter(|digits| *digits > 0 && f64::from(*digits) <= max_digits);
    let scale = scale.filter(|scale| Some(*scale) <= precision).and_then(|scale| u8::try_from(scale).ok());
    scale.map_or(Logical::None, Logical::Decimal)
}

fn required<'o>(object: &'o Object, key: &str) -> Result<&'o Value, String> {
    object.get(key).ok_or_else(|| format!("\"{key}\" is missing"))
}

fn integer(object: &Object, key: &str) -> Option<u32> {
    match object.get(key)? {
        Value::String(digits) => digits.parse().ok(),
        // Tools that only know floats write `2.0`.
        number => number.to_string().trim_end_matches(".0").parse().ok(),
    }
}

/// The 64-bit Rabin fingerprint.
fn fingerprint(bytes: &[u8]) -> u64 {
    const EMPTY: u64 = 0xc15d_213a_a4d7_a795;
    let shift = |state: u64, _| state >> 1 ^ EMPTY & (state & 1).wrapping_neg();
    bytes.iter().fold(EMPTY, |state, byte| (0..8).fold(state ^ u64::from(*byte), shift))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn branches_count_towards_the_limit() {
        let union = |branches| Value::from(vec!["int"; branches]).to_string();
        assert!(read(&union(MAX_MEMBERS), &[]).is_ok());
        assert!(read(&union(MAX_MEMBERS + 1), &[]).unwrap_err().starts_with("more than 100000 types"));
    }
}
