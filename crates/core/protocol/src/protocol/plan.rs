//! Schemas resolved for one version, in a flat form for fast decoding.

mod skip;
mod value;

use std::sync::OnceLock;

pub use skip::{LengthType, Nullable, Skip};
pub(crate) use value::ValuePlanBuilder;
pub use value::{Encoding, Form, Logical, Semantic, Symbols, Union};

use super::header::header_version;
use super::meaning::Meaning;
use super::payload::FieldRole;
use super::resource::{ResourceField, mark_resource_fields};
use super::schema::{Primitive, Schema, SchemaField, SchemaKind, TypeName};
use super::traits::{EnumerationId, FieldTraits, Secret};

/// The layout of a message in one version: what to decode, in wire order.
///
/// Structs, fields and array elements are stored in three flat lists and refer to each other by index.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent property of the schema")]
pub struct Plan {
    /// Name of the schema, such as `MetadataRequest`.
    pub name: Box<str>,
    /// Kind of the schema.
    pub kind: SchemaKind,
    /// API key or record type.
    pub api_key: Option<i16>,
    /// The version that the schema was resolved for.
    pub version: i16,
    /// Whether this version has compact lengths and tagged fields (KIP-482).
    pub flexible: bool,
    /// Version of the header that precedes requests and responses.
    pub header_version: Option<i16>,
    structs: Vec<Struct>,
    fields: Vec<Field>,
    elements: Vec<Element>,
    has_topic_ids: bool,
    has_records: bool,
    has_payloads: bool,
    has_secrets: bool,
    has_error_texts: bool,
    /// Only in plans of record keys and values.
    value_types: Option<Box<value::ValueTypes>>,
}

/// A struct in a [`Plan`].
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Struct {
    /// Type name, such as `MetadataResponseTopic`.
    pub name: Box<str>,
    /// Whether a section of tagged fields follows the other fields.
    pub flexible: bool,
    /// Minimum encoded size in bytes.
    pub min_size: u32,
    /// Whether wire order differs from declaration order, because a tagged field is declared before an untagged one.
    pub reordered: bool,
    /// Whether the plan ends here because a recursive struct is nested too deeply. Such a struct has no fields, so its
    /// bytes can't be decoded.
    pub too_deep: bool,
    /// Whether the struct has both the id and the name of a topic.
    pub has_topic_id: bool,
    /// Whether the struct names a topic by name or id, or contains a struct that does.
    pub has_topics: bool,
    /// Whether the struct contains an error code, directly or in other structs.
    pub has_errors: bool,
    /// Whether fields can come in any order and array elements needn't be adjacent, as in Protocol Buffers.
    pub unordered: bool,
    /// How to pass over the struct.
    pub skips: Box<[Skip]>,
    /// Like `skips`, but passes over records and payloads too.
    pub(crate) outline: Box<[Skip]>,
    /// What a struct in a record's key or value stands for.
    pub form: Form,
    /// The oneof of each field, by its declared index.
    oneofs: Box<[Option<u32>]>,
    semantic: Option<Semantic>,
    other_tags: Box<[OtherTag]>,
    first: u32,
    untagged: u32,
    tagged: u32,
}

/// A tagged field that only other versions of a struct have.
#[derive(Debug)]
pub(crate) struct OtherTag {
    tag: u32,
    pub(crate) name: Box<str>,
    pub(crate) nearest_version: i16,
}

impl OtherTag {
    fn of(field: &SchemaField, version: i16) -> Option<Self> {
        let tag = field.tag?;
        let nearest_version = version.max(field.tagged.first).min(field.tagged.last);
        (nearest_version != version).then(|| Self { tag, name: field.name.clone(), nearest_version })
    }
}

impl Struct {
    /// Looks up a tag that Kafka refuses in this version, although it passes over tags that no version has.
    pub(crate) fn tag_of_other_version(&self, tag: u32) -> Option<&OtherTag> {
        self.other_tags.iter().find(|other| other.tag == tag)
    }

    /// Whether only other versions have a tag, so that Kafka refuses it.
    pub fn refuses_tag(&self, tag: u32) -> bool {
        self.tag_of_other_version(tag).is_some()
    }
}

/// A struct field in a [`Plan`].
#[derive(Debug)]
pub struct Field {
    /// Name in the schema, such as `ThrottleTimeMs`.
    pub name: Box<str>,
    /// Name in JSON output, with quotes and colon: `"throttleTimeMs":`.
    pub json_key: Box<str>,
    /// Names of the message and of all enclosing fields: `MetadataResponse.Topics.Name`.
    pub path: Box<str>,
    /// Encoding in this version.
    pub ty: Type,
    /// Type in the schema: `int32`, `[]string`, `MetadataResponseTopic`.
    pub type_name: Box<str>,
    /// Whether null is allowed.
    pub nullable: bool,
    /// Tag, if this is a tagged field in this version.
    pub tag: Option<u32>,
    /// Position among the declared fields of the struct, starting at 0.
    pub declared_index: u32,
    /// Default as JSON. Only for tagged fields, since others can't be omitted.
    pub default_json: Option<Box<str>>,
    /// Names for the field's codes.
    pub enumeration: Option<EnumerationId>,
    /// What the value, or each element of the array, stands for.
    pub meaning: Option<Meaning>,
    /// Whether the value is a single error code: 0 for success.
    pub is_error_code: bool,
    /// Whether the value is withheld from output.
    pub secret: Secret,
    /// How the field affects the decoding of later fields or of its own bytes.
    pub role: FieldRole,
    /// Whether JSON output omits the field.
    pub hidden: bool,
    /// In tokens: text that precedes the value.
    pub prefix: Option<Box<str>>,
    /// Set if the field identifies a topic.
    pub topic: Option<TopicField>,
    /// Set if the field is one of those that name the resource of a setting, an ACL or a lookup.
    pub resource: Option<ResourceField>,
    /// Description from the schema file.
    pub about: Option<Box<str>>,
    /// What the value refers to, such as `topicName`.
    pub entity: Option<Box<str>>,
    /// See [`Catalog::caption`](super::Catalog::caption).
    pub(crate) caption: OnceLock<Box<Caption>>,
}

impl Field {
    /// Name in JSON output, such as `throttleTimeMs`.
    #[inline]
    pub fn key(&self) -> &str {
        self.json_key.get(1..self.json_key.len() - 2).unwrap_or_default()
    }
}

/// How a field identifies a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TopicField {
    /// Topic id (KIP-516).
    Id,
    /// Topic name, in a struct that also has the id.
    Name,
}

/// The element type of an array in a [`Plan`].
#[derive(Debug)]
pub struct Element {
    /// Encoding in this version.
    pub ty: Type,
    /// Type in the schema, such as `string` or `MetadataResponseTopic`.
    pub name: Box<str>,
    /// Minimum encoded size in bytes.
    pub min_size: u32,
    /// Names for the codes.
    pub enumeration: Option<EnumerationId>,
    /// Whether an element contains a struct that names a topic.
    pub has_topics: bool,
    /// How to pass over an element.
    pub skip: Skip,
}

/// Numbers that precede the body of messages other than requests and responses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prefix {
    /// No prefix.
    None,
    /// An int16 with this name.
    Int16(&'static str),
    /// Unsigned varints with these names (KIP-631).
    Uvarints(&'static [&'static str]),
}

/// Messages of kind `data` that are preceded by their version.
const VERSIONED_DATA: [&str; 7] = [
    "AbortedTxn",
    "ConsumerProtocolAssignment",
    "ConsumerProtocolSubscription",
    "ControlRecordTypeSchema",
    "DefaultPrincipalData",
    "EndTxnMarker",
    "ProducerSnapshot",
];

/// Identifies a struct in its plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StructId(u32);

/// Identifies the element type of an array in its plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ElementId(u32);

/// The encoding of a value in one version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "named as in Kafka's protocol guide")]
// A separate tag is faster to match on.
#[repr(u8)]
pub enum Type {
    Bool,
    Int8,
    Int16,
    Uint16,
    Int32,
    Uint32,
    Int64,
    Float64,
    Uuid,
    String,
    CompactString,
    Bytes,
    CompactBytes,
    Records,
    CompactRecords,
    Varint,
    Varlong,
    Raw,
    /// A scalar type of Protocol Buffers.
    Protobuf(Primitive),
    Text,
    SaslName,
    Decimal,
    Json,
    Jwt,
    Integer,
    Unsigned,
    Oid,
    Struct(StructId),
    Array(ElementId),
    CompactArray(ElementId),
    /// A type that only record keys and values have. The number is described at each encoding.
    Value(Encoding, Logical, u32),
}

impl Type {
    /// The name of the type in decoded trees. Arrays and structs are shown with [`Field::type_name`] instead.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Bool => "bool",
            Self::Int8 => "int8",
            Self::Int16 => "int16",
            Self::Uint16 => "uint16",
            Self::Int32 => "int32",
            Self::Uint32 => "uint32",
            Self::Int64 => "int64",
            Self::Float64 => "float64",
            Self::Uuid => "uuid",
            Self::String | Self::CompactString => "string",
            Self::Bytes | Self::CompactBytes | Self::Raw => "bytes",
            Self::Varint => "varint",
            Self::Varlong => "varlong",
            Self::Text | Self::SaslName => "text",
            Self::Decimal => "decimal",
            Self::Integer => "integer",
            Self::Unsigned => "unsigned",
            Self::Oid => "oid",
            Self::Json | Self::Jwt => "json",
            Self::Records | Self::CompactRecords => "records",
            Self::Protobuf(primitive) => primitive.as_str(),
            Self::Value(encoding, logical, _) => logical.name().unwrap_or(encoding.name()),
            Self::Struct(_) => "struct",
            Self::Array(_) | Self::CompactArray(_) => "array",
        }
    }
}

impl Plan {
    /// The top-level struct of the message.
    #[inline]
    pub fn top(&self) -> &Struct {
        self.structure(StructId(0))
    }

    /// Looks up a struct. The id must come from this plan.
    #[inline]
    #[expect(clippy::indexing_slicing, reason = "ids are created together with the structs")]
    pub fn structure(&self, id: StructId) -> &Struct {
        &self.structs[id.0 as usize]
    }

    /// Looks up an element type. The id must come from this plan.
    #[inline]
    #[expect(clippy::indexing_slicing, reason = "ids are created together with the elements")]
    pub fn element(&self, id: ElementId) -> &Element {
        &self.elements[id.0 as usize]
    }

    /// The untagged fields of a struct, in wire order.
    #[inline]
    pub fn untagged(&self, of: &Struct) -> &[Field] {
        let first = of.first as usize;
        self.fields.get(first..first + of.untagged as usize).unwrap_or_default()
    }

    /// The tagged fields of a struct, sorted by tag.
    #[inline]
    pub fn tagged(&self, of: &Struct) -> &[Field] {
        let first = (of.first + of.untagged) as usize;
        self.fields.get(first..first + of.tagged as usize).unwrap_or_default()
    }

    /// Looks up a tagged field.
    #[inline]
    pub fn tagged_field(&self, of: &Struct, tag: u32) -> Option<&Field> {
        let fields = self.tagged(of);
        fields.get(fields.partition_point(|field| field.tag < Some(tag))).filter(|field| field.tag == Some(tag))
    }

    /// Whether both plans decode all input in the same way, including field names.
    pub fn decodes_like(&self, other: &Self) -> bool {
        fn fields(plan: &Plan) -> impl Iterator<Item = (&str, Type, bool, Option<u32>)> {
            plan.fields.iter().map(|field| (&*field.name, field.ty, field.nullable, field.tag))
        }
        let structs = |of: &Struct| (of.first, of.untagged, of.tagged);
        self.flexible == other.flexible
            && fields(self).eq(fields(other))
            && self.structs.iter().map(structs).eq(other.structs.iter().map(structs))
            && self.elements.iter().map(|element| element.ty).eq(other.elements.iter().map(|element| element.ty))
    }

    /// Whether messages can map topic ids to names: some struct has both.
    #[inline]
    pub fn has_topic_ids(&self) -> bool {
        self.has_topic_ids
    }

    /// Whether the message has a records field.
    #[inline]
    pub fn has_records(&self) -> bool {
        self.has_records
    }

    /// Whether a field may hold data with a schema of its own.
    #[inline]
    pub fn has_payloads(&self) -> bool {
        self.has_payloads
    }

    /// Whether it has secret fields.
    #[inline]
    pub fn has_secrets(&self) -> bool {
        self.has_secrets
    }

    /// Whether a field is an [error text](Field::is_error_text).
    #[inline]
    pub(crate) fn has_error_texts(&self) -> bool {
        self.has_error_texts
    }

    /// All fields of all structs. Fields of the same struct are adjacent.
    pub fn fields(&self) -> &[Field] {
        &self.fields
    }

    /// What precedes the body.
    pub fn prefix(&self) -> Prefix {
        match self.kind {
            SchemaKind::Metadata => Prefix::Uvarints(&["frame_version", "record_type", "record_version"]),
            SchemaKind::CoordinatorKey => Prefix::Int16("record_type"),
            SchemaKind::CoordinatorValue => Prefix::Int16("version"),
            SchemaKind::Data if VERSIONED_DATA.contains(&&*self.name) => Prefix::Int16("version"),
            _ => Prefix::None,
        }
    }

    /// Whether this is a token of the SASL mechanism GSSAPI.
    pub fn is_kerberos_token(&self) -> bool {
        self.kind == SchemaKind::Token && self.name.starts_with("SaslGssapi")
    }

    /// The minimum encoded size of a type, in bytes.
    pub(crate) fn min_size(&self, ty: Type) -> u32 {
        match ty {
            Type::Raw
            | Type::Text
            | Type::SaslName
            | Type::Decimal
            | Type::Json
            | Type::Jwt
            | Type::Integer
            | Type::Unsigned
            | Type::Oid
            | Type::Value(..) => 0,
            Type::Int64
            | Type::Float64
            | Type::Protobuf(Primitive::Double | Primitive::Fixed64 | Primitive::Sfixed64) => 8,
            Type::Bool
            | Type::Int8
            | Type::Varint
            | Type::Varlong
            | Type::CompactString
            | Type::CompactBytes
            | Type::CompactRecords
            | Type::CompactArray(_)
            | Type::Protobuf(_) => 1,
            Type::Int16 | Type::Uint16 | Type::String => 2,
            Type::Int32 | Type::Uint32 | Type::Bytes | Type::Records | Type::Array(_) => 4,
            Type::Uuid => 16,
            Type::Struct(id) => self.structure(id).min_size,
        }
    }

    fn without_fields(name: &str, kind: SchemaKind) -> Self {
        Self {
            name: name.into(),
            kind,
            api_key: None,
            version: 0,
            flexible: false,
            header_version: None,
            structs: Vec::new(),
            fields: Vec::new(),
            elements: Vec::new(),
            has_topic_ids: false,
            has_records: false,
            has_payloads: false,
            has_secrets: false,
            has_error_texts: false,
            value_types: None,
        }
    }

    /// Resolves a schema for one of its versions.
    pub(super) fn build(schema: &Schema, version: i16, traits: &impl FieldTraits) -> Self {
        let flexible = schema.flexible.contains(version);
        let mut builder = Builder {
            schema,
            version,
            flexible,
            traits,
            ancestors: Vec::new(),
            plan: Self {
                api_key: schema.api_key,
                version,
                flexible,
                header_version: header_version(schema, version),
                ..Self::without_fields(&schema.name, schema.kind)
            },
        };
        builder.structure(&schema.name, &schema.fields, &schema.name, 0);
        builder.plan.has_topic_ids = builder.plan.structs.iter().any(|of| of.has_topic_id);
        builder.plan.has_records =
            builder.plan.fields.iter().any(|field| matches!(field.ty, Type::Records | Type::CompactRecords));
        builder.plan.has_payloads = builder.plan.fields.iter().any(|field| field.role == FieldRole::Payload);
        // A token is a secret as a whole until it is decoded.
        let is_secret = |field: &Field| field.secret != Secret::No;
        builder.plan.has_secrets = schema.kind == SchemaKind::Token || builder.plan.fields.iter().any(is_secret);
        builder.plan.has_error_texts = builder.plan.fields.iter().any(Field::is_error_text);
        builder.plan.add_skips();
        builder.plan
    }
}

/// Maximum nesting of structs.
const MAX_DEPTH: u32 = 32;
/// Maximum nesting of a struct within itself.
const MAX_RECURSION: usize = 8;
/// Maximum number of structs in a plan. Recursive structs with several recursive fields grow exponentially.
const MAX_STRUCTS: usize = 4096;

struct Builder<'s, T> {
    schema: &'s Schema,
    version: i16,
    flexible: bool,
    traits: &'s T,
    /// Names of the enclosing structs.
    ancestors: Vec<Box<str>>,
    plan: Plan,
}

impl<T: FieldTraits> Builder<'_, T> {
    /// Adds a struct. It gets its id before its members are added, so the top-level struct has id 0.
    fn structure(&mut self, name: &str, fields: &[SchemaField], path: &str, depth: u32) -> StructId {
        let id = StructId(self.plan.structs.len() as u32);
        self.plan.structs.push(Struct {
            name: name.into(),
            flexible: self.flexible,
            unordered: self.is_protobuf(),
            ..Struct::default()
        });
        let version = self.version;
        let present = fields.iter().enumerate().filter(|(_, field)| field.versions.contains(version));
        let mut own: Vec<Field> = present.map(|(index, field)| self.field(field, index as u32, path, depth)).collect();
        let has_topic_id = mark_topic_fields(&mut own);
        mark_configuration_name(&mut own);
        mark_resource_fields(path, &mut own);
        // A stable sort: fields without a tag come first and keep their order.
        own.sort_by_key(|field| field.tag);
        let untagged = own.iter().filter(|field| field.tag.is_none()).count();
        let fixed: u32 = own.iter().take(untagged).map(|field| self.field_min_size(field)).fold(0, u32::saturating_add);
        if let Some(structure) = self.plan.structs.get_mut(id.0 as usize) {
            structure.min_size = fixed.saturating_add(u32::from(self.flexible));
            structure.has_topic_id = has_topic_id;
            structure.reordered = !structure.unordered && !own.is_sorted_by_key(|field| field.declared_index);
            structure.other_tags = fields.iter().filter_map(|field| OtherTag::of(field, version)).collect();
            structure.first = self.plan.fields.len() as u32;
            structure.untagged = untagged as u32;
            structure.tagged = (own.len() - untagged) as u32;
        }
        self.plan.fields.append(&mut own);
        id
    }

    fn is_protobuf(&self) -> bool {
        self.schema.kind == SchemaKind::Protobuf
    }

    fn field_min_size(&self, field: &Field) -> u32 {
        match field.ty {
            Type::Struct(_) if field.nullable => 1,
            ty => self.plan.min_size(ty),
        }
    }

    fn field(&mut self, field: &SchemaField, declared: u32, path: &str, depth: u32) -> Field {
        let path: Box<str> = format!("{path}.{}", field.name).into();
        let compact = self.flexible && field.flexible.is_none_or(|versions| versions.contains(self.version));
        let is_tagged = self.is_protobuf() || (self.flexible && field.tagged.contains(self.version));
        let tag = field.tag.filter(|_| is_tagged);
        let nullable = field.nullable.contains(self.version);
        let enumeration = self.traits.enumeration(&path, &field.name, &field.ty);
        let ty = self.resolve(field, &field.ty, compact, &path, enumeration, depth);
        let type_name = field.ty.to_string();
        let has_error_codes = enumeration.is_some() && enumeration == self.traits.errors();
        let meaning = Meaning::of(&path, &type_name, field.entity.as_deref(), has_error_codes);
        Field {
            name: field.name.clone(),
            json_key: format!("\"{}\":", field.json.as_deref().unwrap_or(&json_name(&field.name))).into(),
            ty,
            type_name: type_name.into(),
            nullable,
            tag,
            declared_index: declared,
            // Protocol Buffers fields on the wire were set explicitly, even to the default.
            default_json: tag
                .filter(|_| !self.is_protobuf())
                .map(|_| self.schema.field_default(field, self.version, &mut Vec::new()).into()),
            enumeration,
            meaning,
            is_error_code: ty == Type::Int16 && meaning == Some(Meaning::ErrorCode),
            secret: self.traits.secret(&path),
            role: self.role(field, &path, meaning),
            hidden: field.hidden,
            prefix: field.prefix.clone(),
            topic: None,
            resource: None,
            about: field.about.clone(),
            entity: field.entity.clone(),
            caption: OnceLock::new(),
            path,
        }
    }

    fn role(&self, field: &SchemaField, path: &str, meaning: Option<Meaning>) -> FieldRole {
        let role = self.traits.role(path);
        if role != FieldRole::None {
            return role;
        }
        match (&field.ty, meaning) {
            _ if &*field.name == "ResourceType" && self.schema.name.contains("Config") => FieldRole::ConfigResource,
            (TypeName::Primitive(Primitive::String), Some(Meaning::Topic)) => FieldRole::Topic,
            (TypeName::Primitive(_), Some(Meaning::TopicId)) => FieldRole::TopicId,
            (TypeName::Primitive(Primitive::String), _) if field.name.eq_ignore_ascii_case("ProtocolType") => {
                FieldRole::ProtocolType
            }
            _ => FieldRole::None,
        }
    }

    fn resolve(
        &mut self,
        field: &SchemaField,
        name: &TypeName,
        compact: bool,
        path: &str,
        enumeration: Option<EnumerationId>,
        depth: u32,
    ) -> Type {
        match name {
            TypeName::Primitive(primitive) if self.is_protobuf() && is_protobuf_type(*primitive) => {
                Type::Protobuf(*primitive)
            }
            TypeName::Primitive(primitive) => primitive_type(*primitive, compact),
            TypeName::Struct(struct_name) if self.is_protobuf() => {
                // Protocol Buffers messages are often recursive. Each is added only once and then referred to.
                let known = self.plan.structs.iter().position(|known| known.name == *struct_name);
                Type::Struct(known.map_or_else(
                    || self.structure(struct_name, self.schema.members(field), path, depth + 1),
                    |index| StructId(index as u32),
                ))
            }
            TypeName::Struct(struct_name) => {
                let recursion = self.ancestors.iter().filter(|ancestor| *ancestor == struct_name).count();
                let too_deep =
                    depth >= MAX_DEPTH || recursion >= MAX_RECURSION || self.plan.structs.len() >= MAX_STRUCTS;
                let fields = if too_deep { &[] } else { self.schema.members(field) };
                self.ancestors.push(struct_name.clone());
                let id = self.structure(struct_name, fields, path, depth + 1);
                self.ancestors.pop();
                if let Some(structure) = self.plan.structs.get_mut(id.0 as usize) {
                    structure.too_deep = too_deep;
                }
                Type::Struct(id)
            }
            TypeName::Array(inner) => {
                let ty = self.resolve(field, inner, compact, path, enumeration, depth);
                let (name, min_size) = (inner.to_string().into(), self.plan.min_size(ty));
                let element = Element { ty, name, min_size, enumeration, has_topics: false, skip: Skip::Decode };
                let id = ElementId(self.plan.elements.len() as u32);
                self.plan.elements.push(element);
                if compact { Type::CompactArray(id) } else { Type::Array(id) }
            }
        }
    }
}

impl Schema {
    /// The default of a field in a version, as printed by Kafka's JSON converters. `path` is that of [`Field::path`].
    pub(crate) fn default_json(&self, path: &str, version: i16) -> Option<String> {
        let (mut fields, mut found) = (&*self.fields, None);
        for name in path.split('.').skip(1) {
            let field = fields.iter().find(|field| &*field.name == name && field.versions.contains(version))?;
            fields = self.members(field);
            found = Some(field);
        }
        found.map(|field| self.field_default(field, version, &mut Vec::new()))
    }

    fn field_default<'f>(&'f self, field: &'f SchemaField, version: i16, ancestors: &mut Vec<&'f str>) -> String {
        let default = field.default.as_deref();
        if default == Some("null") && field.nullable.contains(version) {
            return "null".to_owned();
        }
        match &field.ty {
            TypeName::Array(_) => "[]".to_owned(),
            TypeName::Struct(name) if ancestors.contains(&&**name) => "{}".to_owned(),
            TypeName::Struct(name) => {
                ancestors.push(name);
                let flexible = self.flexible.contains(version);
                let is_present = |inner: &&SchemaField| {
                    inner.versions.contains(version) && !(flexible && inner.tagged.contains(version))
                };
                let members: Vec<String> = self
                    .members(field)
                    .iter()
                    .filter(is_present)
                    .map(|inner| {
                        format!("\"{}\":{}", json_name(&inner.name), self.field_default(inner, version, ancestors))
                    })
                    .collect();
                ancestors.pop();
                format!("{{{}}}", members.join(","))
            }
            TypeName::Primitive(primitive) => primitive_default(*primitive, default),
        }
    }
}

/// Marks the fields that identify a topic. Returns whether the struct has both id and name.
fn mark_topic_fields(fields: &mut [Field]) -> bool {
    let Some(id) = fields.iter_mut().find(|field| field.ty == Type::Uuid && field.meaning == Some(Meaning::TopicId))
    else {
        return false;
    };
    id.topic = Some(TopicField::Id);
    let is_name = |field: &&mut Field| {
        matches!(field.ty, Type::String | Type::CompactString) && matches!(field.key(), "name" | "topicName" | "topic")
    };
    let name = fields.iter_mut().find(is_name);
    name.map(|field| (field.topic, field.meaning) = (Some(TopicField::Name), Some(Meaning::Topic))).is_some()
}

/// Marks the name that decides whether a configuration's value is secret: the last string before the value.
fn mark_configuration_name(fields: &mut [Field]) {
    let value = fields.iter().position(|field| matches!(field.secret, Secret::Configuration | Secret::ByName));
    let before = value.and_then(|value| fields.get_mut(..value)).unwrap_or_default();
    let is_text = |field: &&mut Field| matches!(field.ty, Type::String | Type::CompactString);
    if let Some(name) = before.iter_mut().rev().find(is_text) {
        name.role = FieldRole::Configuration;
    }
}

/// The texts that are the same in every tree with a field. They are worked out when it is first shown.
#[derive(Debug)]
pub struct Caption {
    /// See [`Field::display_name`].
    pub name: Box<str>,
    /// Its description, without characters that a terminal may act on. It is empty if there is none.
    pub note: Box<str>,
}

/// A field's name in JSON: the first letter in lower case.
pub fn json_name(name: &str) -> String {
    let mut key = name.to_owned();
    if let Some(first) = key.get_mut(..1) {
        first.make_ascii_lowercase();
    }
    key
}

/// Whether Protocol Buffers have a type.
fn is_protobuf_type(primitive: Primitive) -> bool {
    matches!(
        primitive,
        Primitive::Bool
            | Primitive::Int32
            | Primitive::Int64
            | Primitive::Uint32
            | Primitive::Uint64
            | Primitive::Sint32
            | Primitive::Fixed64
            | Primitive::Sfixed64
            | Primitive::Double
            | Primitive::String
            | Primitive::Bytes
    )
}

fn primitive_type(primitive: Primitive, compact: bool) -> Type {
    match (primitive, compact) {
        (Primitive::Bool, _) => Type::Bool,
        (Primitive::Int8, _) => Type::Int8,
        (Primitive::Int16, _) => Type::Int16,
        (Primitive::Uint16, _) => Type::Uint16,
        (Primitive::Int32, _) => Type::Int32,
        (Primitive::Uint32, _) => Type::Uint32,
        (Primitive::Int64, _) => Type::Int64,
        (Primitive::Float64, _) => Type::Float64,
        (Primitive::Uuid, _) => Type::Uuid,
        (Primitive::String, false) => Type::String,
        (Primitive::String, true) => Type::CompactString,
        (Primitive::Bytes, false) => Type::Bytes,
        (Primitive::Bytes, true) => Type::CompactBytes,
        (Primitive::Records, false) => Type::Records,
        (Primitive::Records, true) => Type::CompactRecords,
        (Primitive::Varint, _) => Type::Varint,
        (Primitive::Varlong, _) => Type::Varlong,
        (Primitive::Raw, _) => Type::Raw,
        (Primitive::Double | Primitive::Fixed64 | Primitive::Sfixed64 | Primitive::Sint32 | Primitive::Uint64, _) => {
            Type::Protobuf(primitive)
        }
        (Primitive::Text, _) => Type::Text,
        (Primitive::SaslName, _) => Type::SaslName,
        (Primitive::Decimal, _) => Type::Decimal,
        (Primitive::Json, _) => Type::Json,
        (Primitive::Jwt, _) => Type::Jwt,
        (Primitive::Integer, _) => Type::Integer,
        (Primitive::Unsigned, _) => Type::Unsigned,
        (Primitive::Oid, _) => Type::Oid,
    }
}

fn primitive_default(primitive: Primitive, default: Option<&str>) -> String {
    let text = default.unwrap_or_default();
    match primitive {
        Primitive::Bool => (text == "true").to_string(),
        Primitive::Float64 | Primitive::Double => format!("{:?}", text.parse::<f64>().unwrap_or(0.0)),
        Primitive::Uuid => "\"AAAAAAAAAAAAAAAAAAAAAA\"".to_owned(),
        Primitive::String => serde_json::Value::from(text).to_string(),
        Primitive::Bytes | Primitive::Records | Primitive::Raw => "\"\"".to_owned(),
        _ => {
            let hexadecimal = text.strip_prefix("0x").and_then(|digits| i64::from_str_radix(digits, 16).ok());
            hexadecimal.or_else(|| text.parse().ok()).unwrap_or(0).to_string()
        }
    }
}
