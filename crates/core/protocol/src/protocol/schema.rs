//! Contents of a schema file: one message in all its versions. The notation is documented in the README of Kafka's
//! `clients/src/main/resources/common/message`.

use std::fmt;

use thiserror::Error;

use super::Side;

/// Schema of a message, for all versions.
#[derive(Debug, Clone)]
pub struct Schema {
    /// Name of the message, such as `MetadataRequest` or `OffsetCommitValue`.
    pub name: Box<str>,
    /// The `type` attribute: request, response, …
    pub kind: SchemaKind,
    /// API key, or record type for records in Kafka's internal topics.
    pub api_key: Option<i16>,
    /// All versions that the file describes.
    pub valid: VersionRange,
    /// Versions with compact lengths and tagged fields (KIP-482).
    pub flexible: VersionRange,
    /// Versions of the header that precedes the message (`headerVersions`, KIP-1313). Empty if not specified: the
    /// header then depends on whether the version is flexible.
    pub header_versions: Vec<(VersionRange, i16)>,
    /// Whether the newest version is not final yet.
    pub latest_unstable: bool,
    /// Listeners that accept the request (`broker`, `controller`, …); empty if not specified.
    pub listeners: Vec<Box<str>>,
    /// Top-level fields, in declaration order.
    pub fields: Vec<SchemaField>,
    /// Structs used by several fields (`commonStructs`).
    pub common: Vec<SchemaStruct>,
    /// Attributes of the message that were ignored because they are unknown.
    pub unknown_attributes: Vec<SchemaError>,
}

/// An error in a schema file, with its position.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{file}:{line}:{column}: {problem}")]
pub struct SchemaError {
    /// File name as given by the caller.
    pub file: String,
    /// Line, starting at 1.
    pub line: usize,
    /// Column in characters, starting at 1.
    pub column: usize,
    /// Description of the error.
    pub problem: String,
}

impl Schema {
    /// The members of a field's struct type. The struct may be declared in the field itself, in `commonStructs` or in
    /// another field. Empty if the type isn't a struct.
    pub fn members<'s>(&'s self, field: &'s SchemaField) -> &'s [SchemaField] {
        if !field.fields.is_empty() {
            return &field.fields;
        }
        let Some(name) = field.ty.struct_name() else { return &[] };
        let shared = self.common.iter().find(|shared| &*shared.name == name).map(|shared| shared.fields.as_slice());
        shared
            .or_else(|| find_struct(&self.fields, name))
            .or_else(|| self.common.iter().find_map(|shared| find_struct(&shared.fields, name)))
            .unwrap_or_default()
    }

    /// Restricts the schema to a range of versions and drops fields that none of them has.
    #[must_use]
    pub fn within(&self, versions: VersionRange) -> Self {
        let valid = self.valid.intersect(versions);
        let common = self.common.iter().filter(|shared| !shared.versions.intersect(valid).is_empty());
        let common: Vec<SchemaStruct> = common
            .map(|shared| SchemaStruct { fields: fields_within(&shared.fields, valid), ..shared.clone() })
            .collect();
        Self { valid, fields: fields_within(&self.fields, valid), common, ..self.clone() }
    }
}

fn find_struct<'s>(fields: &'s [SchemaField], name: &str) -> Option<&'s [SchemaField]> {
    fields.iter().find_map(|field| {
        let is_declaration = field.ty.struct_name() == Some(name) && !field.fields.is_empty();
        if is_declaration { Some(field.fields.as_slice()) } else { find_struct(&field.fields, name) }
    })
}

fn fields_within(fields: &[SchemaField], parent: VersionRange) -> Vec<SchemaField> {
    let mut kept = Vec::new();
    for field in fields {
        let present = field.versions.intersect(parent);
        if !present.is_empty() {
            kept.push(SchemaField { fields: fields_within(&field.fields, present), ..field.clone() });
        }
    }
    kept
}

/// Defines an enum whose variants have names in schema files.
macro_rules! named_enum {
    ($(#[$attribute:meta])* $type:ident { $($(#[$doc:meta])* $variant:ident = $name:literal,)* }) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum $type {
            $($(#[$doc])* $variant,)*
        }

        impl $type {
            /// The name in schema files.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// Finds a variant by its name in schema files.
            pub fn parse(word: &str) -> Option<Self> {
                match word {
                    $($name => Some(Self::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

named_enum! {
    /// Kinds of schema: the `type` attribute of a schema file. `Layout`, `Protobuf` and `Token` are kafkascope's own.
    SchemaKind {
        /// Body of a request.
        Request = "request",
        /// Body of a response.
        Response = "response",
        /// Header of a request or response.
        Header = "header",
        /// Structure embedded in messages, records or files.
        Data = "data",
        /// Record in the metadata log. Frame version, record type and record version precede the body (KIP-631).
        Metadata = "metadata",
        /// Record key in a coordinator's topic. The record type precedes the body.
        CoordinatorKey = "coordinator-key",
        /// Record value in a coordinator's topic. The version precedes the body.
        CoordinatorValue = "coordinator-value",
        /// Format for which Kafka has no schema file, such as record batches.
        Layout = "layout",
        /// Protocol Buffers message. `tag` is the field number; types are named as in `.proto` files.
        Protobuf = "protobuf",
        /// SASL token, whose mechanism has a grammar that says where the fields are.
        Token = "token",
    }
}

impl SchemaKind {
    /// The direction of a message; `None` for headers and payloads.
    pub fn side(self) -> Option<Side> {
        match self {
            Self::Request => Some(Side::Request),
            Self::Response => Some(Side::Response),
            _ => None,
        }
    }
}

/// A struct declared in `commonStructs`.
#[derive(Debug, Clone)]
pub struct SchemaStruct {
    /// Name that fields use as their type.
    pub name: Box<str>,
    /// Versions in which the struct is used.
    pub versions: VersionRange,
    /// Members, in declaration order.
    pub fields: Vec<SchemaField>,
}

/// A field declaration.
#[derive(Debug, Clone)]
pub struct SchemaField {
    /// Name in Kafka's spelling, such as `ThrottleTimeMs`.
    pub name: Box<str>,
    /// Declared type, independent of the version.
    pub ty: TypeName,
    /// Versions that have the field. May extend beyond the versions of the enclosing struct.
    pub versions: VersionRange,
    /// Versions in which null is allowed.
    pub nullable: VersionRange,
    /// Versions in which this is a tagged field.
    pub tagged: VersionRange,
    /// Tag, if the field is tagged in any version.
    pub tag: Option<u32>,
    /// Versions with compact encoding, if they differ from the message's flexible versions.
    pub flexible: Option<VersionRange>,
    /// Default as text, `"null"` for null. `None` for the default of the type.
    pub default: Option<Box<str>>,
    /// Whether writers may silently drop the value in versions without this field.
    pub ignorable: bool,
    /// Whether the field is part of the key that identifies an array element.
    pub map_key: bool,
    /// What the value refers to, such as `topicName`.
    pub entity: Option<Box<str>>,
    /// Description from the schema file. The embedded files have none.
    pub about: Option<Box<str>>,
    /// In layouts: name in JSON output, if it isn't `name` with a lower-case first letter.
    pub json: Option<Box<str>>,
    /// In layouts: whether JSON output omits the field because other fields already include its meaning.
    pub hidden: bool,
    /// In tokens: text that precedes the value.
    pub prefix: Option<Box<str>>,
    /// Members of the field's struct type, if the struct is declared here.
    pub fields: Vec<SchemaField>,
}

/// A type as written in a schema file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TypeName {
    /// Built-in type.
    Primitive(Primitive),
    /// Struct, by name.
    Struct(Box<str>),
    /// Array, with the type of its elements.
    Array(Box<TypeName>),
}

impl TypeName {
    /// Parses a type such as `int32`, `[]string` or `MetadataResponseTopic`.
    pub fn parse(word: &str) -> Self {
        if let Some(element) = word.strip_prefix("[]") {
            return Self::Array(Box::new(Self::parse(element)));
        }
        Primitive::parse(word).map_or_else(|| Self::Struct(word.into()), Self::Primitive)
    }

    /// The name of the struct, or of the struct in an array.
    pub fn struct_name(&self) -> Option<&str> {
        match self {
            Self::Primitive(_) => None,
            Self::Struct(name) => Some(name),
            Self::Array(element) => element.struct_name(),
        }
    }
}

impl fmt::Display for TypeName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Primitive(primitive) => out.write_str(primitive.as_str()),
            Self::Struct(name) => out.write_str(name),
            Self::Array(element) => write!(out, "[]{element}"),
        }
    }
}

named_enum! {
    /// Built-in types. Besides those of Kafka's schema notation, there are:
    ///
    /// - in layouts: zigzag integers (`varint`, `varlong`) and bytes whose length is in another field (`raw`);
    /// - in SASL tokens: `text`, `saslname` (text with escapes, RFC 5802), `decimal`, `json`, and `jwt` (JSON in
    ///   base64url, RFC 7519);
    /// - in Kerberos tokens: big-endian numbers of any length (`integer`, `unsigned`), and object identifiers (`oid`);
    /// - in Protocol Buffers: `double`, `fixed64`, `sfixed64`, `sint32`, `uint64`.
    #[expect(missing_docs, reason = "named as in schema files")]
    Primitive {
        Bool = "bool",
        Int8 = "int8",
        Int16 = "int16",
        Uint16 = "uint16",
        Int32 = "int32",
        Uint32 = "uint32",
        Int64 = "int64",
        Float64 = "float64",
        Uuid = "uuid",
        String = "string",
        Bytes = "bytes",
        Records = "records",
        Varint = "varint",
        Varlong = "varlong",
        Raw = "raw",
        Double = "double",
        Fixed64 = "fixed64",
        Sfixed64 = "sfixed64",
        Sint32 = "sint32",
        Uint64 = "uint64",
        Text = "text",
        SaslName = "saslname",
        Decimal = "decimal",
        Json = "json",
        Jwt = "jwt",
        Integer = "integer",
        Unsigned = "unsigned",
        Oid = "oid",
    }
}

/// An inclusive range of versions. Empty if `first` is greater than `last`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VersionRange {
    /// Lowest version.
    pub first: i16,
    /// Highest version; [`i16::MAX`] if the range has no upper bound.
    pub last: i16,
}

impl VersionRange {
    /// The empty range.
    pub const NONE: Self = Self { first: 0, last: -1 };
    /// All versions.
    pub const ALL: Self = Self { first: 0, last: i16::MAX };

    /// Parses the notation of schema files: `none`, `3`, `0-12` or `9+`.
    pub fn parse(word: &str) -> Option<Self> {
        let number = |text: &str| text.parse::<i16>().ok().filter(|version| *version >= 0);
        if word == "none" {
            return Some(Self::NONE);
        }
        if let Some(first) = word.strip_suffix('+') {
            return Some(Self { first: number(first)?, last: i16::MAX });
        }
        if let Some((first, last)) = word.split_once('-') {
            return Some(Self { first: number(first)?, last: number(last)? }).filter(|range| !range.is_empty());
        }
        number(word).map(|version| Self { first: version, last: version })
    }

    /// Whether the range includes `version`.
    #[inline]
    pub fn contains(self, version: i16) -> bool {
        self.first <= version && version <= self.last
    }

    /// Whether the range includes no version.
    pub fn is_empty(self) -> bool {
        self.first > self.last
    }

    /// The versions that both ranges include.
    #[must_use]
    pub fn intersect(self, other: Self) -> Self {
        let both = Self { first: self.first.max(other.first), last: self.last.min(other.last) };
        if both.is_empty() { Self::NONE } else { both }
    }
}

impl fmt::Display for VersionRange {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.is_empty(), self.last) {
            (true, _) => out.write_str("none"),
            (_, i16::MAX) => write!(out, "{}+", self.first),
            (_, last) if last == self.first => write!(out, "{last}"),
            (_, last) => write!(out, "{}-{last}", self.first),
        }
    }
}
