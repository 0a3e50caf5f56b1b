//! Avro schemas: <https://avro.apache.org/docs/1.12.0/specification/>.
//!
//! Only what determines the encoding is checked. Defaults, aliases and the spelling of names don't matter for reading
//! data with the writer's schema, and registries accept schemas in which they are wrong.

mod files;
mod json;

use std::collections::{HashMap, HashSet};
use std::fmt::Write;

use kafkascope_base::text::display_text;
use serde_json::{Map, Value};

use self::files::NamedTypes;
pub(super) use self::files::compile_file;
use self::json::parse;
use super::connect;
use crate::protocol::{
    Element, Encoding, Field, Form, Logical, Plan, Semantic, StructId, Type, Union, ValuePlanBuilder,
};

/// A compiled schema.
pub(super) struct Avro {
    pub(super) plan: Plan,
    pub(super) root: StructId,
    /// For the schema `bytes`: the type of Confluent's data, which has no length.
    pub(super) unsized_root: Option<StructId>,
    /// CRC-64-AVRO of the Parsing Canonical Form.
    pub(super) fingerprint: u64,
    /// If a file is a list of types that was taken as a union: the name of the last one.
    pub(super) last_of_list: Option<String>,
}

type Object = Map<String, Value>;

/// Compiles a schema. `references` define the names that it uses, each after those that it uses itself.
pub(super) fn compile(text: &str, references: &[&str]) -> Result<Avro, String> {
    let named_types = NamedTypes::default();
    let mut compiler = Compiler::new(&named_types);
    for reference in references {
        compiler.shape(&parse(reference)?, "").map_err(|error| format!("in a referenced schema: {error}"))?;
    }
    compiler.canonical.clear();
    let shape = compiler.shape(&parse(text)?, "")?;
    compiler.finish(&shape)
}

/// Maximum length of a full name in [`NamedTypes`]. Plans have the same limit.
const MAX_NAME: usize = 500;
/// Maximum nesting of types, including those from other files.
const MAX_DEPTH: usize = json::MAX_DEPTH;

/// A type before it is known whether a field or an element has it.
enum Shape {
    One(Type),
    /// With the names of the branches that need one.
    Union(Vec<Type>, Vec<Option<String>>),
}

/// What the JSON of a type is.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum JsonKind {
    Null,
    Boolean,
    Number,
    String,
    Array,
    Object,
}

impl JsonKind {
    fn of(ty: Type) -> Self {
        match ty {
            Type::Value(Encoding::Null, ..) => Self::Null,
            Type::Value(Encoding::Boolean, ..) => Self::Boolean,
            Type::Value(Encoding::Int | Encoding::Long | Encoding::Float | Encoding::Double, Logical::None, _) => {
                Self::Number
            }
            Type::Value(Encoding::Array, ..) => Self::Array,
            Type::Struct(_) | Type::Value(Encoding::Map, ..) | Type::Value(_, Logical::Duration, _) => Self::Object,
            _ => Self::String,
        }
    }
}

struct Compiler<'l> {
    builder: ValuePlanBuilder,
    named_types: &'l NamedTypes<'l>,
    /// Records, enums and fixed types by full name.
    names: HashMap<String, Type>,
    /// The Parsing Canonical Form of what was compiled.
    canonical: String,
    /// The name of the latest type that was defined or used.
    latest: String,
    depth: usize,
    /// Compilation failed because of an undefined name.
    has_undefined_type: bool,
}

impl<'l> Compiler<'l> {
    fn new(named_types: &'l NamedTypes<'l>) -> Self {
        let (builder, names) = (ValuePlanBuilder::new("Avro"), HashMap::new());
        Self {
            builder,
            named_types,
            names,
            canonical: String::new(),
            latest: String::new(),
            depth: 0,
            has_undefined_type: false,
        }
    }

    fn finish(mut self, shape: &Shape) -> Result<Avro, String> {
        let root = match shape {
            Shape::One(Type::Struct(id)) => *id,
            _ => self.bare(shape)?,
        };
        let is_bytes = matches!(shape, Shape::One(Type::Value(Encoding::Bytes, Logical::None, _)));
        let rest = Shape::One(Type::Value(Encoding::Rest, Logical::None, 0));
        let unsized_root = is_bytes.then(|| self.bare(&rest)).transpose()?;
        let fingerprint = fingerprint(self.canonical.as_bytes());
        Ok(Avro { plan: self.builder.finish(), root, unsized_root, fingerprint, last_of_list: None })
    }

    fn shape(&mut self, schema: &Value, namespace: &str) -> Result<Shape, String> {
        if self.depth > MAX_DEPTH {
            return Err(format!("its types exceed the limit of {MAX_DEPTH} levels of nesting"));
        }
        self.depth += 1;
        let shape = match schema {
            Value::String(name) => self.named(name, namespace).map(Shape::One),
            Value::Array(branches) => self.union(branches, namespace),
            Value::Object(object) => self.object(object, namespace),
            other => Err(format!("expected a type, found {other}")),
        };
        self.depth -= 1;
        shape
    }

    /// A primitive type, or one that was defined before.
    fn named(&mut self, name: &str, namespace: &str) -> Result<Type, String> {
        use Encoding::{Boolean, Bytes, Double, Float, Int, Long, Null, String};
        let primitive = [Null, Boolean, Int, Long, Float, Double, Bytes, String];
        if let Some(encoding) = primitive.into_iter().find(|encoding| encoding.name() == name) {
            self.write(format_args!("\"{name}\""));
            return Ok(Type::Value(encoding, Logical::None, 0));
        }
        for name in [&full_name(name, namespace), name] {
            if let Some(ty) = self.names.get(name).copied() {
                self.write(format_args!("\"{name}\""));
                name.clone_into(&mut self.latest);
                return Ok(ty);
            }
        }
        // The canonical form has a definition where its name is first used.
        for name in [&full_name(name, namespace), name] {
            if let Some(definition) = self.named_types.find(name)?
                && let Shape::One(ty) = self.shape(definition.schema, &definition.namespace)?
            {
                return Ok(ty);
            }
        }
        self.has_undefined_type = true;
        Err(format!("unknown type {}", quoted(name)))
    }

    fn union(&mut self, branches: &[Value], namespace: &str) -> Result<Shape, String> {
        self.canonical.push('[');
        let (mut types, mut names) = (Vec::with_capacity(branches.len()), Vec::with_capacity(branches.len()));
        for branch in branches {
            self.separate(types.len());
            let Shape::One(ty) = self.shape(branch, namespace)? else { return Err("a union contains a union".into()) };
            types.push(ty);
            names.push(match ty {
                Type::Value(encoding, ..) if !matches!(encoding, Encoding::Symbol | Encoding::Fixed) => {
                    encoding.name().to_owned()
                }
                _ => std::mem::take(&mut self.latest),
            });
        }
        self.canonical.push(']');
        let names = self.names_of_lookalikes(&types, &names);
        Ok(Shape::Union(types, names))
    }

    /// Names the branches whose JSON is of the same kind as that of another. Namespaces are kept only if needed.
    fn names_of_lookalikes(&self, types: &[Type], names: &[String]) -> Vec<Option<String>> {
        let kinds: Vec<[JsonKind; 2]> = types
            .iter()
            .map(|ty| [JsonKind::of(*ty), self.builder.semantic(*ty).map_or(JsonKind::of(*ty), |_| JsonKind::String)])
            .collect();
        let short = |name: &'_ String| name.rsplit('.').next().unwrap_or_default().to_owned();
        let (mut by_kind, mut by_name) = (HashMap::new(), HashMap::new());
        for (kinds, name) in kinds.iter().zip(names) {
            for in_form in kinds.iter().enumerate() {
                *by_kind.entry(in_form).or_insert(0) += 1;
            }
            *by_name.entry(short(name)).or_insert(0) += 1;
        }
        let name = |(kinds, name): (&[JsonKind; 2], &String)| {
            let is_alike = kinds.iter().enumerate().any(|in_form| by_kind.get(&in_form) > Some(&1));
            is_alike.then(|| if by_name.get(&short(name)) > Some(&1) { name.clone() } else { short(name) })
        };
        kinds.iter().zip(names).map(name).collect()
    }

    fn object(&mut self, object: &Object, namespace: &str) -> Result<Shape, String> {
        let kind = required(object, "type")?;
        let ty = match kind.as_str() {
            None => return self.shape(kind, namespace),
            Some("record" | "error" | "enum" | "fixed") if let Some(name) = self.taken_early(object, namespace) => {
                self.named(&name, "")?
            }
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
                    self.primitive(object, encoding)
                }
                ty => ty,
            },
        };
        Ok(Shape::One(ty))
    }

    /// The name of a definition that was already compiled from [`NamedTypes`].
    fn taken_early(&self, object: &Object, namespace: &str) -> Option<String> {
        let namespace = object.get("namespace").and_then(Value::as_str).unwrap_or(namespace);
        let name =
            Some(full_name(object.get("name")?.as_str()?, namespace)).filter(|name| self.names.contains_key(name))?;
        std::ptr::eq(self.named_types.find(&name).ok()??.schema.as_object()?, object).then_some(name)
    }

    fn primitive(&mut self, object: &Object, encoding: Encoding) -> Type {
        match (logical(object, encoding, 0), encoding, connect_type(object)) {
            (
                Logical::None,
                Encoding::Int | Encoding::Long,
                Some(meant @ (Semantic::Logical(_) | Semantic::Duration(_))),
            )
            | (Logical::None, Encoding::Bytes, Some(meant @ Semantic::Decimal(_))) => {
                self.builder.with_semantic(encoding, meant)
            }
            (logical, ..) => Type::Value(encoding, logical, 0),
        }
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
        let meant = connect_type(object).or_else(|| connect::semantic(Some(&name.as_str().into()), None));
        let layout = fields.iter().map(|(field, _)| (&*field.name, field.ty));
        let plain = |encoding| Type::Value(encoding, Logical::None, 0);
        if meant == Some(Semantic::VariableDecimal)
            && layout.eq([("scale", plain(Encoding::Int)), ("value", plain(Encoding::Bytes))])
        {
            self.builder.set_semantic(id, Semantic::VariableDecimal);
        }
        self.builder.define(id, fields);
        self.latest = name;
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
        self.latest.clone_from(&name);
        Ok(name)
    }

    fn field(&mut self, name: Option<&str>, shape: &Shape, about: Option<&str>) -> Result<Field, String> {
        let ty = match shape {
            Shape::One(ty) => *ty,
            Shape::Union(types, names) => {
                let branches = types.iter().map(|ty| self.builder.field(name, *ty, about)).collect::<Result<_, _>>()?;
                self.builder.named_union(Union::Fields(branches), names)?
            }
        };
        self.builder.field(name, ty, about)
    }

    fn element(&mut self, shape: &Shape) -> Result<Element, String> {
        let ty = match shape {
            Shape::One(ty) => *ty,
            Shape::Union(types, names) => {
                let branches = types.iter().map(|ty| self.builder.element(*ty)).collect::<Result<_, _>>()?;
                self.builder.named_union(Union::Elements(branches), names)?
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

fn connect_type(object: &Object) -> Option<Semantic> {
    connect::semantic(object.get("connect.name"), object.get("connect.parameters"))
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
        // Tools that only know floats write `2.0`.
        number => number.to_string().trim_end_matches(".0").parse().ok(),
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
