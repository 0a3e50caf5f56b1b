//! Avro schemas: <https://avro.apache.org/docs/1.12.0/specification/>.
//!
//! Only what determines the encoding is checked. Defaults, aliases and the spelling of names don't matter for reading
//! data with the writer's schema, and registries accept schemas in which they are wrong.

use std::collections::{HashMap, HashSet};
use std::fmt::Write;

use kafkascope_base::text::display_text;
use serde_json::{Map, Value};

use crate::protocol::{Element, Encoding, Field, Form, Logical, Plan, StructId, Type, Union, ValuePlanBuilder};

/// A compiled schema.
pub(super) struct Avro {
    pub(super) plan: Plan,
    pub(super) root: StructId,
    /// For the schema `bytes`: the type of Confluent's data, which has no length.
    pub(super) unsized_root: Option<StructId>,
    /// CRC-64-AVRO of the Parsing Canonical Form.
    pub(super) fingerprint: u64,
}

type Object = Map<String, Value>;

/// Compiles a schema. `references` define the names that it uses, each after those that it uses itself.
pub(super) fn compile(text: &str, references: &[&str]) -> Result<Avro, String> {
    let mut compiler =
        Compiler { builder: ValuePlanBuilder::new("Avro"), names: HashMap::new(), canonical: String::new() };
    for reference in references {
        compiler.shape(&parse(reference)?, "").map_err(|error| format!("in a referenced schema: {error}"))?;
    }
    compiler.canonical.clear();
    let shape = compiler.shape(&parse(text)?, "")?;
    let root = if let Shape::One(Type::Struct(id)) = shape { id } else { compiler.bare(&shape)? };
    let is_bytes = matches!(shape, Shape::One(Type::Value(Encoding::Bytes, Logical::None, _)));
    let rest = Shape::One(Type::Value(Encoding::Rest, Logical::None, 0));
    let unsized_root = is_bytes.then(|| compiler.bare(&rest)).transpose()?;
    let fingerprint = fingerprint(compiler.canonical.as_bytes());
    Ok(Avro { plan: compiler.builder.finish(), root, unsized_root, fingerprint })
}

/// Parses JSON. Its nesting is limited by the parser, and with it the recursion of the compiler.
fn parse(text: &str) -> Result<Value, String> {
    serde_json::from_str(text).or_else(|error| {
        // Java's parser allows comments, and schema files often have them.
        let without = without_comments(text);
        if without == text { Err(error) } else { serde_json::from_str(&without) }
            .map_err(|error| format!("invalid JSON: {error}"))
    })
}

/// Replaces comments with spaces, so that positions stay the same.
fn without_comments(text: &str) -> String {
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(first) = rest.chars().next() {
        let until =
            |end: &str| rest.get(2..).and_then(|after| after.find(end)).map_or(rest.len(), |at| at + 2 + end.len());
        let (length, is_comment) = match first {
            '"' => (string_length(rest), false),
            _ if rest.starts_with("//") => (until("\n"), true),
            _ if rest.starts_with("/*") => (until("*/"), true),
            _ => (first.len_utf8(), false),
        };
        let (token, after) = rest.split_at(length);
        out.extend(token.chars().map(|character| if is_comment && character != '\n' { ' ' } else { character }));
        rest = after;
    }
    out
}

/// Length of the JSON string at the start of a text, with its quotes.
fn string_length(text: &str) -> usize {
    let mut is_escaped = true;
    let end = text.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    });
    end.map_or(text.len(), |end| end + 1)
}

/// A type before it is known whether a field or an element has it.
enum Shape {
    One(Type),
    Union(Vec<Type>),
}

struct Compiler {
    builder: ValuePlanBuilder,
    /// Records, enums and fixed types by full name.
    names: HashMap<String, Type>,
    /// The Parsing Canonical Form of what was compiled.
    canonical: String,
}

impl Compiler {
    fn shape(&mut self, schema: &Value, namespace: &str) -> Result<Shape, String> {
        match schema {
            Value::String(name) => self.named(name, namespace).map(Shape::One),
            Value::Array(branches) => self.union(branches, namespace),
            Value::Object(object) => self.object(object, namespace),
            other => Err(format!("expected a type, found {other}")),
        }
    }

    /// A primitive type, or one that was defined before.
    fn named(&mut self, name: &str, namespace: &str) -> Result<Type, String> {
        use Encoding::{Boolean, Bytes, Double, Float, Int, Long, Null, String};
        let primitive = [Null, Boolean, Int, Long, Float, Double, Bytes, String];
        if let Some(encoding) = primitive.into_iter().find(|encoding| encoding.name() == name) {
            self.write(format_args!("\"{name}\""));
            return Ok(Type::Value(encoding, Logical::None, 0));
        }
        let found = self.names.get_key_value(&full_name(name, namespace)).or_else(|| self.names.get_key_value(name));
        let (name, ty) =
            found.map(|(name, ty)| (name.clone(), *ty)).ok_or_else(|| format!("unknown type {}", quoted(name)))?;
        self.write(format_args!("\"{name}\""));
        Ok(ty)
    }

    fn union(&mut self, branches: &[Value], namespace: &str) -> Result<Shape, String> {
        self.canonical.push('[');
        let mut types = Vec::with_capacity(branches.len());
        for branch in branches {
            self.separate(types.len());
            let Shape::One(ty) = self.shape(branch, namespace)? else { return Err("a union contains a union".into()) };
            types.push(ty);
        }
        self.canonical.push(']');
        Ok(Shape::Union(types))
    }

    fn object(&mut self, object: &Object, namespace: &str) -> Result<Shape, String> {
        let kind = required(object, "type")?;
        let ty = match kind.as_str() {
            None => return self.shape(kind, namespace),
            Some("record" | "error") => self.record(object, namespace)?,
            Some("enum") => self.enumeration(object, namespace)?,
            Some("fixed") => self.fixed(object, namespace)?,
            Some("array") => {
                let items = self.contents(object, ("array", "items"), namespace)?;
                let element = self.element(&items)?;
                self.builder.blocks(Encoding::Array, element)
            }
            Some("map") => self.map(object, namespace)?,
            Some(name) => match self.named(name, namespace)? {
                Type::Value(encoding, Logical::None, 0) if encoding != Encoding::Fixed => {
                    Type::Value(encoding, logical(object, encoding, 0), 0)
                }
                ty => ty,
            },
        };
        Ok(Shape::One(ty))
    }

    fn record(&mut self, object: &Object, namespace: &str) -> Result<Type, String> {
        let name = self.begin_named(object, "record", namespace)?;
        let namespace = name.rsplit_once('.').map_or("", |(namespace, _)| namespace);
        let id = self.builder.declare(&name, Form::Plain, false)?;
        self.names.insert(name.clone(), Type::Struct(id));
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
            let shape = required(field, "type").and_then(|ty| self.shape(ty, namespace));
            let shape = shape.map_err(|error| in_field(own, error))?;
            self.canonical.push('}');
            fields.push((self.field(Some(own), &shape, field.get("doc").and_then(Value::as_str))?, None));
        }
        self.canonical.push_str("]}");
        self.builder.define(id, fields);
        Ok(Type::Struct(id))
    }

    fn enumeration(&mut self, object: &Object, namespace: &str) -> Result<Type, String> {
        let name = self.begin_named(object, "enum", namespace)?;
        let symbols: Option<Vec<&str>> =
            object.get("symbols").and_then(Value::as_array).and_then(|list| list.iter().map(Value::as_str).collect());
        let symbols = symbols.ok_or_else(|| format!("enum {} has no list of symbols", quoted(&name)))?;
        self.write(format_args!("\"symbols\":{}}}", Value::from(symbols.as_slice())));
        let ty = self.builder.symbols(Encoding::Symbol, &name, (0..).zip(symbols))?;
        self.names.insert(name, ty);
        Ok(ty)
    }

    fn fixed(&mut self, object: &Object, namespace: &str) -> Result<Type, String> {
        let name = self.begin_named(object, "fixed", namespace)?;
        let size = integer(object, "size").ok_or_else(|| format!("fixed {} has no valid size", quoted(&name)))?;
        self.write(format_args!("\"size\":{size}}}"));
        let ty = Type::Value(Encoding::Fixed, logical(object, Encoding::Fixed, size), size);
        self.names.insert(name, ty);
        Ok(ty)
    }

    fn map(&mut self, object: &Object, namespace: &str) -> Result<Type, String> {
        let values = self.contents(object, ("map", "values"), namespace)?;
        let entry = self.builder.declare("entry", Form::MapEntry, false)?;
        let key = self.builder.field(Some("key"), Type::Value(Encoding::String, Logical::None, 0), None)?;
        let value = self.field(Some("value"), &values, None)?;
        self.builder.define(entry, vec![(key, None), (value, None)]);
        let element = self.builder.element(Type::Struct(entry))?;
        Ok(self.builder.blocks(Encoding::Map, element))
    }

    /// The type of an array's items or a map's values.
    fn contents(&mut self, object: &Object, (kind, key): (&str, &str), namespace: &str) -> Result<Shape, String> {
        self.write(format_args!("{{\"type\":\"{kind}\",\"{key}\":"));
        let shape = self.shape(required(object, key)?, namespace)?;
        self.canonical.push('}');
        Ok(shape)
    }

    /// Returns the full name of a type that is being defined.
    fn begin_named(&mut self, object: &Object, kind: &str, namespace: &str) -> Result<String, String> {
        let name = object.get("name").and_then(Value::as_str).ok_or_else(|| format!("{kind} without a name"))?;
        let name = full_name(name, object.get("namespace").and_then(Value::as_str).unwrap_or(namespace));
        ValuePlanBuilder::name(&name)?;
        self.write(format_args!("{{\"name\":\"{name}\",\"type\":\"{kind}\","));
        Ok(name)
    }

    fn field(&mut self, name: Option<&str>, shape: &Shape, about: Option<&str>) -> Result<Field, String> {
        let ty = match shape {
            Shape::One(ty) => *ty,
            Shape::Union(types) => {
                let branches = types.iter().map(|ty| self.builder.field(name, *ty, about)).collect::<Result<_, _>>()?;
                self.builder.union(Union::Fields(branches))
            }
        };
        self.builder.field(name, ty, about)
    }

    fn element(&mut self, shape: &Shape) -> Result<Element, String> {
        let ty = match shape {
            Shape::One(ty) => *ty,
            Shape::Union(types) => {
                let branches = types.iter().map(|ty| self.builder.element(*ty)).collect::<Result<_, _>>()?;
                self.builder.union(Union::Elements(branches))
            }
        };
        self.builder.element(ty)
    }

    /// The struct for a schema that isn't a record.
    fn bare(&mut self, shape: &Shape) -> Result<StructId, String> {
        let field = self.field(None, shape, None)?;
        let id = self.builder.declare(&field.type_name, Form::Bare, false)?;
        self.builder.define(id, vec![(field, None)]);
        Ok(id)
    }

    fn separate(&mut self, index: usize) {
        self.canonical.push_str(if index > 0 { "," } else { "" });
    }

    fn write(&mut self, text: std::fmt::Arguments<'_>) {
        // Writing to a string can't fail.
        let _ = self.canonical.write_fmt(text);
    }
}

/// The logical type of a schema. As the specification says, those that are unknown or invalid are ignored.
fn logical(object: &Object, encoding: Encoding, size: u32) -> Logical {
    let name = object.get("logicalType").and_then(Value::as_str).unwrap_or_default();
    if name == "decimal" && matches!(encoding, Encoding::Bytes | Encoding::Fixed) {
        let scale = if object.contains_key("scale") { integer(object, "scale") } else { Some(0) };
        let precision = integer(object, "precision").filter(|precision| *precision > 0);
        let digits = (f64::from(size) * 8.0 - 1.0) * std::f64::consts::LOG10_2;
        let precision = precision.filter(|precision| encoding == Encoding::Bytes || f64::from(*precision) <= digits);
        let scale = scale.filter(|scale| Some(*scale) <= precision).and_then(|scale| u8::try_from(scale).ok());
        return scale.map_or(Logical::None, Logical::Decimal);
    }
    let named = Logical::NAMED.iter().find(|(known, _)| *known == name).map_or(Logical::None, |(_, logical)| *logical);
    match (named, encoding, size) {
        (Logical::Uuid, Encoding::String, _)
        | (Logical::Uuid, Encoding::Fixed, 16)
        | (Logical::Duration, Encoding::Fixed, 12)
        | (Logical::Date | Logical::Time(3), Encoding::Int, _)
        | (Logical::Time(6) | Logical::Timestamp(_) | Logical::LocalTimestamp(_), Encoding::Long, _) => named,
        _ => Logical::None,
    }
}

fn required<'o>(object: &'o Object, key: &str) -> Result<&'o Value, String> {
    object.get(key).ok_or_else(|| format!("\"{key}\" is missing"))
}

fn integer(object: &Object, key: &str) -> Option<u32> {
    match object.get(key)? {
        Value::String(digits) => digits.parse().ok(),
        number => number.as_u64()?.try_into().ok(),
    }
}

fn full_name(name: &str, namespace: &str) -> String {
    match name.strip_prefix('.') {
        Some(name) => name.to_owned(),
        None if name.contains('.') || namespace.is_empty() => name.to_owned(),
        None => format!("{namespace}.{name}"),
    }
}

/// Names the innermost field with an error.
fn in_field(name: &str, error: String) -> String {
    if error.starts_with("field ") { error } else { format!("field {}: {error}", quoted(name)) }
}

fn quoted(name: &str) -> String {
    display_text(name.chars().take(100).collect::<String>().as_bytes())
}

/// The 64-bit Rabin fingerprint.
fn fingerprint(bytes: &[u8]) -> u64 {
    const EMPTY: u64 = 0xc15d_213a_a4d7_a795;
    let shift = |state: u64, _| state >> 1 ^ EMPTY & (state & 1).wrapping_neg();
    bytes.iter().fold(EMPTY, |state, byte| (0..8).fold(state ^ u64::from(*byte), shift))
}
