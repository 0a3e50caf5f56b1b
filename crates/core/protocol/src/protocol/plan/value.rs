//! Plans for record keys and values, whose schemas are the user's.

use std::collections::HashMap;
use std::fmt::Write;
use std::sync::OnceLock;

pub use crate::record_schemas::logical::{Logical, Semantic};
use kafkascope_base::text::{escaped, is_unsafe, one_line};

use super::{Element, ElementId, Field, Plan, Skip, Struct, StructId, Type};
use crate::protocol::payload::FieldRole;
use crate::protocol::schema::SchemaKind;
use crate::protocol::traits::Secret;

/// An encoding that Kafka's own messages don't have. See [`Type::Value`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Encoding {
    /// No bytes.
    Null,
    /// A byte that is 0 or 1.
    Boolean,
    /// Zigzag varint of 32 bits.
    Int,
    /// Zigzag varint of 64 bits.
    Long,
    /// Little-endian, 32 bits.
    Float,
    /// Little-endian, 64 bits.
    Double,
    /// A zigzag length and bytes.
    Bytes,
    /// A zigzag length and UTF-8.
    String,
    /// As many bytes as the type's number says.
    Fixed,
    /// All remaining bytes.
    Rest,
    /// Zigzag index of one of the [symbols](Plan::symbols).
    Symbol,
    /// Zigzag index of one of the [branches](Plan::union), then its value.
    Union,
    /// Blocks of elements, each with a count; the last one is empty.
    Array,
    /// Like an array of structs with a key and a value.
    Map,
    /// Zigzag varint of 64 bits, in Protocol Buffers.
    Sint64,
    /// Little-endian, unsigned.
    Fixed32,
    /// Little-endian, signed.
    Sfixed32,
    /// Varint that may be the number of one of the [symbols](Plan::symbols).
    Enum,
    /// The fields of a [struct](Plan::group) between a start and an end key.
    Group,
}

impl Encoding {
    /// Name in Avro or Protocol Buffers.
    pub fn name(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes | Self::Rest => "bytes",
            Self::String => "string",
            Self::Fixed => "fixed",
            Self::Symbol | Self::Enum => "enum",
            Self::Union => "union",
            Self::Array => "array",
            Self::Map => "map",
            Self::Sint64 => "sint64",
            Self::Fixed32 => "fixed32",
            Self::Sfixed32 => "sfixed32",
            Self::Group => "group",
        }
    }
}

/// What a struct stands for. Most forms are the messages of `google.protobuf` that JSON writes in a special way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[expect(missing_docs, reason = "named after the messages")]
pub enum Form {
    #[default]
    Plain,
    /// Its only field is a whole key or value, and has no name in paths.
    Bare,
    MapEntry,
    Any,
    Timestamp,
    Duration,
    FieldMask,
    Value,
    /// Stands for its only field: `Struct`, `ListValue` and the wrappers of scalars.
    Wrapper,
    /// `confluent.type.Decimal`.
    Decimal,
}

/// The names of an enum's numbers.
#[derive(Debug)]
pub struct Symbols {
    /// Full name of the enum.
    pub name: Box<str>,
    /// Sorted by number.
    symbols: Box<[(i64, Box<str>)]>,
}

impl Symbols {
    /// The name of a number; of several, the first.
    #[inline]
    pub fn get(&self, number: i64) -> Option<&str> {
        let (found, name) = self.symbols.get(self.symbols.partition_point(|(known, _)| *known < number))?;
        (*found == number).then_some(name)
    }

    /// Number of symbols.
    pub fn count(&self) -> u32 {
        self.symbols.len() as u32
    }
}

/// The branches of a union. Each is the field or element that has the union, with the type of the branch.
#[derive(Debug)]
#[expect(missing_docs, reason = "by the kind of member")]
pub enum Union {
    Fields(Box<[Field]>),
    Elements(Box<[Element]>),
}

/// What the numbers of [`Type::Value`] refer to, apart from structs and elements.
#[derive(Debug, Default)]
pub(super) struct ValueTypes {
    symbols: Vec<Symbols>,
    unions: Vec<Union>,
    /// For each union, the names of the branches that their JSON doesn't tell.
    branch_names: Vec<Box<[Option<Box<str>>]>>,
    /// Integers and bytes refer to these from 1.
    semantics: Vec<Semantic>,
    has_readable_form: bool,
    structs_by_name: HashMap<Box<[u8]>, StructId>,
}

impl ValueTypes {
    #[inline]
    fn semantic(&self, plan: &Plan, ty: Type) -> Option<Semantic> {
        match ty {
            Type::Value(Encoding::Int | Encoding::Long | Encoding::Bytes, _, number) => {
                self.semantics.get(number.checked_sub(1)? as usize).copied()
            }
            Type::Struct(id) => plan.structure(id).semantic,
            _ => None,
        }
    }
}

/// The start of [`Field::path`] in keys and values. No name in Kafka's schemas starts with it.
const VALUE_PATH: char = '#';

impl Field {
    /// Whether the field belongs to a record's key or value.
    pub fn is_in_value(&self) -> bool {
        self.path.starts_with(VALUE_PATH)
    }

    /// Whether the field is the key or the value of a record.
    #[inline]
    pub fn is_record_part(&self) -> bool {
        let name = self.path.strip_prefix("RecordBatch.Batches.Records.");
        matches!(name.or_else(|| self.path.strip_prefix("MessageSet.Messages.")), Some("Key" | "Value"))
    }

    /// Whether the field is the CRC of a record batch or a legacy message.
    pub fn is_batch_checksum(&self) -> bool {
        matches!(&*self.path, "RecordBatch.Batches.Crc" | "MessageSet.Messages.Crc")
    }

    /// Whether the field is that of a [`Form::Bare`] struct.
    #[inline]
    pub fn is_bare(&self) -> bool {
        self.json_key.len() == "\"\":".len()
    }
}

impl Struct {
    /// What the struct stands for in the readable form.
    #[inline]
    pub fn semantic(&self) -> Option<Semantic> {
        self.semantic
    }

    /// The oneof that one of the struct's fields belongs to.
    pub(crate) fn oneof(&self, field: &Field) -> Option<u32> {
        *self.oneofs.get(field.declared_index as usize)?
    }
}

impl Plan {
    /// Whether the plan is that of record keys or values.
    #[inline]
    pub fn is_value(&self) -> bool {
        self.value_types.is_some()
    }

    /// The symbols of an enum.
    #[inline]
    pub fn symbols(&self, ty: Type) -> Option<&Symbols> {
        let Type::Value(Encoding::Symbol | Encoding::Enum, _, index) = ty else { return None };
        self.value_types.as_ref()?.symbols.get(index as usize)
    }

    /// The branches of an [`Encoding::Union`], by the number of its type.
    #[inline]
    pub fn union(&self, index: u32) -> Option<&Union> {
        self.value_types.as_ref()?.unions.get(index as usize)
    }

    /// The name of a union's branch, if its JSON looks like that of another.
    #[inline]
    pub(crate) fn branch_name(&self, union: u32, branch: usize) -> Option<&str> {
        self.value_types.as_ref()?.branch_names.get(union as usize)?.get(branch)?.as_deref()
    }

    /// What values of a type stand for in the readable form.
    #[inline]
    pub fn semantic(&self, ty: Type) -> Option<Semantic> {
        self.value_types.as_ref()?.semantic(self, ty)
    }

    /// Whether the readable form of a key or value may differ from its JSON form.
    #[inline]
    pub(crate) fn has_readable_form(&self) -> bool {
        self.value_types.as_ref().is_some_and(|types| types.has_readable_form)
    }

    /// The element of an [`Encoding::Array`] or [`Encoding::Map`], by the number of its type.
    #[inline]
    pub(crate) fn block_element(&self, index: u32) -> &Element {
        self.element(ElementId(index))
    }

    /// The struct of an [`Encoding::Group`], by the number of its type.
    pub fn group(&self, index: u32) -> &Struct {
        self.structure(StructId(index))
    }

    /// Finds a struct of a key or value by its full name.
    pub(crate) fn struct_named(&self, name: &[u8]) -> Option<&Struct> {
        self.value_types.as_ref()?.structs_by_name.get(name).map(|id| self.structure(*id))
    }
}

/// Builds the plan of record keys or values. Structs are declared before they get fields, so they can be recursive.
#[derive(Debug)]
pub(crate) struct ValuePlanBuilder {
    plan: Plan,
    types: ValueTypes,
    /// Fields and elements so far.
    members: usize,
}

/// Maximum number of fields and elements, counting each branch of a union.
const MAX_MEMBERS: usize = 100_000;
/// Maximum length of a name in bytes. Each member has copies of a few.
const MAX_NAME: usize = 500;
/// Descriptions are cut to this number of characters.
const MAX_ABOUT: usize = 500;

impl ValuePlanBuilder {
    /// Starts a plan that is named after its format.
    pub(crate) fn new(name: &str) -> Self {
        let plan = Plan::without_fields(name, SchemaKind::Data);
        Self { plan, types: ValueTypes::default(), members: 0 }
    }

    /// Checks the length of a name, and escapes it: a schema can be as hostile as a capture.
    pub(crate) fn name(name: &str) -> Result<Box<str>, String> {
        if name.len() > MAX_NAME {
            return Err(format!("a name is longer than {MAX_NAME} bytes"));
        }
        Ok(escaped(name).into())
    }

    /// Adds a struct without fields. `unordered` is for Protocol Buffers.
    pub(crate) fn declare(&mut self, name: &str, form: Form, unordered: bool) -> Result<StructId, String> {
        self.count_member()?;
        let id = StructId(self.plan.structs.len() as u32);
        self.types.structs_by_name.entry(name.as_bytes().into()).or_insert(id);
        let skips = [Skip::Decode].into();
        self.plan.structs.push(Struct { name: Self::name(name)?, unordered, form, skips, ..Struct::default() });
        Ok(id)
    }

    /// Sets the fields of a struct, each with its oneof. Either all of them have tags or none.
    pub(crate) fn define(&mut self, id: StructId, members: Vec<(Field, Option<u32>)>) {
        let (mut fields, oneofs): (Vec<Field>, Vec<Option<u32>>) = members.into_iter().unzip();
        for (index, field) in (0..).zip(&mut fields) {
            field.declared_index = index;
        }
        fields.sort_by_key(|field| field.tag);
        let Some(structure) = self.plan.structs.get_mut(id.0 as usize) else { return };
        structure.first = self.plan.fields.len() as u32;
        *(if structure.unordered { &mut structure.tagged } else { &mut structure.untagged }) = fields.len() as u32;
        structure.oneofs = oneofs.into();
        self.plan.fields.append(&mut fields);
    }

    /// Creates a field. Without a name, it is that of a [`Form::Bare`] struct.
    pub(crate) fn field(&mut self, name: Option<&str>, ty: Type, about: Option<&str>) -> Result<Field, String> {
        self.count_member()?;
        self.note_use(ty);
        if name == Some("") {
            return Err("a field has an empty name".to_owned());
        }
        let shown = Self::name(name.unwrap_or("content"))?;
        let about = about.map(|about| one_line(&about.chars().take(MAX_ABOUT).collect::<String>()).into());
        Ok(Field {
            json_key: json_key(name.unwrap_or_default()),
            path: format!("{VALUE_PATH}{shown}").into(),
            name: shown,
            ty,
            type_name: self.type_name(ty).into(),
            nullable: false,
            tag: None,
            declared_index: 0,
            default_json: None,
            enumeration: None,
            meaning: None,
            is_error_code: false,
            secret: Secret::No,
            role: FieldRole::None,
            hidden: false,
            prefix: None,
            topic: None,
            resource: None,
            about,
            entity: None,
            caption: OnceLock::new(),
        })
    }

    /// Creates an element.
    pub(crate) fn element(&mut self, ty: Type) -> Result<Element, String> {
        self.count_member()?;
        self.note_use(ty);
        let name = self.type_name(ty).into();
        Ok(Element { ty, name, min_size: 0, enumeration: None, has_topics: false, skip: Skip::Decode })
    }

    /// The type of a repeated field.
    pub(crate) fn repeated(&mut self, element: Element) -> Type {
        self.plan.elements.push(element);
        Type::Array(ElementId(self.plan.elements.len() as u32 - 1))
    }

    /// The type of an [`Encoding::Array`] or [`Encoding::Map`].
    pub(crate) fn blocks(&mut self, encoding: Encoding, element: Element) -> Type {
        self.plan.elements.push(element);
        Type::Value(encoding, Logical::None, self.plan.elements.len() as u32 - 1)
    }

    /// The type of an [`Encoding::Group`].
    pub(crate) fn group(id: StructId) -> Type {
        Type::Value(Encoding::Group, Logical::None, id.0)
    }

    /// The type of an [`Encoding::Union`].
    pub(crate) fn union(&mut self, union: Union) -> Type {
        self.types.unions.push(union);
        self.types.branch_names.push(Box::default());
        Type::Value(Encoding::Union, Logical::None, self.types.unions.len() as u32 - 1)
    }

    /// Like [`union`](Self::union), with names for the branches that their JSON doesn't tell.
    pub(crate) fn named_union(&mut self, union: Union, names: &[Option<String>]) -> Result<Type, String> {
        let ty = self.union(union);
        self.types.has_readable_form |= names.iter().any(Option::is_some);
        if let Some(own) = self.types.branch_names.last_mut() {
            *own = names.iter().map(|name| name.as_deref().map(Self::name).transpose()).collect::<Result<_, _>>()?;
        }
        Ok(ty)
    }

    /// The type of an integer or of bytes that stand for something else.
    pub(crate) fn with_semantic(&mut self, encoding: Encoding, semantic: Semantic) -> Type {
        self.types.semantics.push(semantic);
        Type::Value(encoding, Logical::None, self.types.semantics.len() as u32)
    }

    /// Sets what a struct stands for, before other structs use it.
    pub(crate) fn set_semantic(&mut self, id: StructId, semantic: Semantic) {
        if let Some(structure) = self.plan.structs.get_mut(id.0 as usize) {
            structure.semantic = Some(semantic);
        }
    }

    /// See [`Plan::semantic`].
    pub(crate) fn semantic(&self, ty: Type) -> Option<Semantic> {
        self.types.semantic(&self.plan, ty)
    }

    /// The type of an [`Encoding::Symbol`] or [`Encoding::Enum`].
    pub(crate) fn symbols<'s>(
        &mut self,
        encoding: Encoding,
        name: &str,
        symbols: impl Iterator<Item = (i64, &'s str)>,
    ) -> Result<Type, String> {
        let symbols = symbols.map(|(number, name)| Ok((number, Self::name(name)?)));
        let mut symbols: Box<[_]> = symbols.collect::<Result<_, String>>()?;
        symbols.sort_by_key(|(number, _)| *number);
        self.types.symbols.push(Symbols { name: Self::name(name)?, symbols });
        Ok(Type::Value(encoding, Logical::None, self.types.symbols.len() as u32 - 1))
    }

    /// Returns the plan.
    pub(crate) fn finish(self) -> Plan {
        Plan { value_types: Some(Box::new(self.types)), ..self.plan }
    }

    /// The name of a type in trees. Named types go without their namespace, which is the same in most lines.
    fn type_name(&self, ty: Type) -> String {
        let short = |name: &str| name.rsplit('.').next().unwrap_or_default().to_owned();
        match ty {
            Type::Struct(StructId(index)) | Type::Value(Encoding::Group, _, index) => {
                short(&self.plan.group(index).name)
            }
            Type::Array(ElementId(index)) | Type::Value(Encoding::Array | Encoding::Map, _, index) => {
                format!("[]{}", self.plan.block_element(index).name)
            }
            Type::Value(Encoding::Symbol | Encoding::Enum, _, index) => {
                self.types.symbols.get(index as usize).map_or_default(|symbols| short(&symbols.name))
            }
            _ => ty.as_str().to_owned(),
        }
    }

    fn note_use(&mut self, ty: Type) {
        // An `Any` may hold every type.
        let form = self.plan.struct_in(ty).map(|of| of.form);
        self.types.has_readable_form |= self.semantic(ty).is_some() || matches!(form, Some(Form::Any | Form::Decimal));
    }

    fn count_member(&mut self) -> Result<(), String> {
        self.members += 1;
        if self.members > MAX_MEMBERS {
            Err(format!("more than {MAX_MEMBERS} types and fields, which is the limit"))
        } else {
            Ok(())
        }
    }
}

/// A name with its quotes and colon. Like other JSON output, it has no characters that terminals act on.
fn json_key(name: &str) -> Box<str> {
    let mut key = String::with_capacity(name.len() + "\"\":".len());
    for character in serde_json::Value::from(name).to_string().chars() {
        if is_unsafe(character) {
            for unit in character.encode_utf16(&mut [0; 2]) {
                // Writing to a string can't fail.
                let _ = write!(key, "\\u{unit:04x}");
            }
        } else {
            key.push(character);
        }
    }
    (key + ":").into()
}
