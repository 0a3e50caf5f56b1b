//! Turns an Avro schema into a plan.

use std::collections::HashMap;

use crate::record_schemas::avro::{self, FailedField, Primitive, in_reference};

use crate::protocol::{
    Element, Encoding, Field, Form, Logical, Plan, Semantic, StructId, Type, Union, ValuePlanBuilder,
};

/// A compiled schema.
pub(super) struct AvroPlan {
    pub(super) plan: Plan,
    pub(super) root: StructId,
    /// For the schema `bytes`: the type of Confluent's data, which has no length.
    pub(super) unsized_root: Option<StructId>,
}

pub(super) fn compile(schema: &avro::Schema) -> Result<AvroPlan, String> {
    let mut compiler = Compiler {
        builder: ValuePlanBuilder::new("Avro"),
        names: HashMap::new(),
        failed_field: FailedField::default(),
    };
    for reference in &schema.references {
        compiler.shape(reference).map_err(|error| in_reference(&error))?;
    }
    let shape = compiler.shape(&schema.root)?;
    compiler.finish(&shape)
}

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

struct Compiler<'s> {
    builder: ValuePlanBuilder,
    failed_field: FailedField,
    /// Records, enums and fixed types by full name.
    names: HashMap<&'s str, Type>,
}

impl<'s> Compiler<'s> {
    fn finish(mut self, shape: &Shape) -> Result<AvroPlan, String> {
        let root = match shape {
            Shape::One(Type::Struct(id)) => *id,
            _ => self.bare(shape)?,
        };
        let is_bytes = matches!(shape, Shape::One(Type::Value(Encoding::Bytes, Logical::None, _)));
        let rest = Shape::One(Type::Value(Encoding::Rest, Logical::None, 0));
        let unsized_root = is_bytes.then(|| self.bare(&rest)).transpose()?;
        Ok(AvroPlan { plan: self.builder.finish(), root, unsized_root })
    }

    fn shape(&mut self, schema: &'s avro::Type) -> Result<Shape, String> {
        let avro::Type::Union(branches) = schema else { return self.single_type(schema).map(Shape::One) };
        let types: Vec<Type> = branches.iter().map(|branch| self.single_type(branch)).collect::<Result<_, _>>()?;
        let names: Vec<String> = branches.iter().map(|branch| branch.name().to_owned()).collect();
        let names = self.names_of_lookalikes(&types, &names);
        Ok(Shape::Union(types, names))
    }

    fn single_type(&mut self, schema: &'s avro::Type) -> Result<Type, String> {
        Ok(match schema {
            avro::Type::Primitive(primitive, logical) => Type::Value(encoding(*primitive), *logical, 0),
            avro::Type::Connect(primitive, semantic) => self.builder.with_semantic(encoding(*primitive), *semantic),
            avro::Type::Record(record) => self.record(record)?,
            avro::Type::Enum { name, symbols } => {
                let ty = self.builder.symbols(Encoding::Symbol, name, (0..).zip(symbols.iter().map(String::as_str)))?;
                self.define(name, ty)
            }
            avro::Type::Fixed { name, size, logical } => {
                self.define(name, Type::Value(Encoding::Fixed, *logical, *size))
            }
            avro::Type::Named(name) => *self.names.get(&**name).ok_or("a type is used before its definition")?,
            avro::Type::Array(items) => {
                let items = self.shape(items)?;
                let element = self.element(&items)?;
                self.builder.blocks(Encoding::Array, element)
            }
            avro::Type::Map(values) => self.map(values)?,
            avro::Type::Union(_) => return Err("a union contains a union".into()),
        })
    }

    fn define(&mut self, name: &'s str, ty: Type) -> Type {
        self.names.insert(name, ty);
        ty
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

    fn record(&mut self, record: &'s avro::Record) -> Result<Type, String> {
        let id = self.builder.declare(&record.name, Form::Plain, false)?;
        // The fields can refer to the record itself.
        let ty = self.define(&record.name, Type::Struct(id));
        let mut fields = Vec::with_capacity(record.fields.len());
        for field in &record.fields {
            let shape = self.shape(&field.ty).map_err(|error| self.failed_field.name(&field.name, error))?;
            fields.push((self.field(Some(&field.name), &shape, field.doc.as_deref())?, None));
        }
        let layout = fields.iter().map(|(field, _)| (&*field.name, field.ty));
        let plain = |encoding| Type::Value(encoding, Logical::None, 0);
        if record.semantic == Some(Semantic::VariableDecimal)
            && layout.eq([("scale", plain(Encoding::Int)), ("value", plain(Encoding::Bytes))])
        {
            self.builder.set_semantic(id, Semantic::VariableDecimal);
        }
        self.builder.define(id, fields);
        Ok(ty)
    }

    fn map(&mut self, values: &'s avro::Type) -> Result<Type, String> {
        let values = self.shape(values)?;
        let entry = self.builder.declare("entry", Form::MapEntry, false)?;
        let key = self.builder.field(Some("key"), Type::Value(Encoding::String, Logical::None, 0), None)?;
        let value = self.field(Some("value"), &values, None)?;
        self.builder.define(entry, vec![(key, None), (value, None)]);
        let element = self.builder.element(Type::Struct(entry))?;
        Ok(self.builder.blocks(Encoding::Map, element))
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
}

fn encoding(primitive: Primitive) -> Encoding {
    match primitive {
        Primitive::Null => Encoding::Null,
        Primitive::Boolean => Encoding::Boolean,
        Primitive::Int => Encoding::Int,
        Primitive::Long => Encoding::Long,
        Primitive::Float => Encoding::Float,
        Primitive::Double => Encoding::Double,
        Primitive::Bytes => Encoding::Bytes,
        Primitive::String => Encoding::String,
    }
}
