//! An Avro schema with full names, in which each type is defined before it is used.

use std::rc::Rc;

use crate::record_schemas::logical::{Logical, Semantic};

/// A schema with everything that it refers to.
#[derive(Debug)]
pub(crate) struct Schema {
    /// Other schemas, which define names for those after them and for the root.
    pub references: Vec<Type>,
    /// The type of the data.
    pub root: Type,
    /// CRC-64-AVRO of the Parsing Canonical Form.
    pub fingerprint: u64,
    /// If a file is a list of types that was taken as a union: the name of the last one.
    pub last_of_list: Option<String>,
}

/// A type, or the definition of a named one.
#[derive(Debug)]
pub(crate) enum Type {
    Primitive(Primitive, Logical),
    /// A number or bytes with a meaning that only Kafka Connect defines.
    Connect(Primitive, Semantic),
    Record(Record),
    Enum {
        name: Rc<str>,
        symbols: Vec<String>,
    },
    Fixed {
        name: Rc<str>,
        size: u32,
        logical: Logical,
    },
    /// The record, enum or fixed type that was last defined with this full name.
    Named(Rc<str>),
    Array(Box<Self>),
    Map(Box<Self>),
    /// No branch is a union itself.
    Union(Vec<Self>),
}

impl Type {
    /// The full name of a named type, or else the name of its kind.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Primitive(primitive, _) | Self::Connect(primitive, _) => primitive.name(),
            Self::Record(Record { name, .. })
            | Self::Enum { name, .. }
            | Self::Fixed { name, .. }
            | Self::Named(name) => name,
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
        }
    }
}

/// The definition of a record.
#[derive(Debug)]
pub(crate) struct Record {
    /// Full name.
    pub name: Rc<str>,
    /// Fields in the order of their encoding.
    pub fields: Vec<Field>,
    /// What the record stands for in Kafka Connect.
    pub semantic: Option<Semantic>,
}

/// A field of a record.
#[derive(Debug)]
pub(crate) struct Field {
    /// Name, unique in the record.
    pub name: String,
    /// Type of its value.
    pub ty: Type,
    /// The author's description.
    pub doc: Option<String>,
}

/// A type without a definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

impl Primitive {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        let all =
            [Self::Null, Self::Boolean, Self::Int, Self::Long, Self::Float, Self::Double, Self::Bytes, Self::String];
        all.into_iter().find(|primitive| primitive.name() == name)
    }

    fn name(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
        }
    }
}
