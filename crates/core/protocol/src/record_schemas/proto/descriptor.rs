//! The parts of `descriptor.proto` that affect decoding. The types of `prost-types` lack editions.

use prost::Message as _;

/// Decodes a `FileDescriptorProto` or a `FileDescriptorSet`. The result isn't empty.
pub(super) fn decode(bytes: &[u8]) -> Option<Vec<File>> {
    // Field 1 is the name in one and a file in the other. An encoded file always has control characters.
    let is_plausible = |file: &File| {
        let is_empty = file.name.is_empty() && file.count_declarations() == 0;
        !is_empty && !file.name.contains(char::is_control)
    };
    let single = File::decode(bytes).ok().filter(is_plausible).map(|file| vec![file]);
    single
        .or_else(|| Some(Set::decode(bytes).ok()?.files).filter(|all| !all.is_empty() && all.iter().all(is_plausible)))
}

/// Field numbers that make up the path of a [`Location`].
pub(super) mod path {
    pub(crate) const IMPORT: i32 = 3;
    /// Messages, enums and extensions of a file.
    pub(crate) const IN_FILE: [i32; 3] = [4, 5, 7];
    /// Messages, enums and extensions of a message.
    pub(crate) const IN_MESSAGE: [i32; 3] = [3, 4, 6];
    pub(crate) const FIELD: i32 = 2;
}

pub(super) const EDITION_2023: i32 = 1000;
pub(super) const EDITION_2024: i32 = 1001;
pub(super) const LABEL_REPEATED: i32 = 3;
pub(super) const TYPE_GROUP: i32 = 10;
pub(super) const PRESENCE_EXPLICIT: i32 = 1;
pub(super) const PRESENCE_IMPLICIT: i32 = 2;
pub(super) const ENCODING_LENGTH_PREFIXED: i32 = 1;
pub(super) const ENCODING_DELIMITED: i32 = 2;

#[derive(prost::Message)]
struct Set {
    #[prost(message, repeated, tag = "1")]
    files: Vec<File>,
}

#[derive(Clone, prost::Message)]
pub(super) struct File {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub package: String,
    #[prost(string, repeated, tag = "3")]
    pub imports: Vec<String>,
    #[prost(message, repeated, tag = "4")]
    pub messages: Vec<Message>,
    #[prost(message, repeated, tag = "5")]
    pub enums: Vec<Enum>,
    #[prost(message, repeated, tag = "7")]
    pub extensions: Vec<Field>,
    #[prost(message, optional, tag = "8")]
    pub options: Option<FileOptions>,
    #[prost(message, optional, tag = "9")]
    pub source: Option<Source>,
    /// Indexes into `imports`.
    #[prost(uint32, repeated, tag = "10")]
    pub public_imports: Vec<u32>,
    #[prost(string, tag = "12")]
    pub syntax: String,
    #[prost(int32, tag = "14")]
    pub edition: i32,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Message {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub fields: Vec<Field>,
    #[prost(message, repeated, tag = "3")]
    pub messages: Vec<Message>,
    #[prost(message, repeated, tag = "4")]
    pub enums: Vec<Enum>,
    #[prost(message, repeated, tag = "6")]
    pub extensions: Vec<Field>,
    #[prost(message, optional, boxed, tag = "7")]
    pub options: Option<Box<MessageOptions>>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Field {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub extendee: String,
    #[prost(int32, tag = "3")]
    pub number: i32,
    #[prost(int32, tag = "4")]
    pub label: i32,
    /// Zero if only `type_name` is known.
    #[prost(int32, tag = "5")]
    pub ty: i32,
    #[prost(string, tag = "6")]
    pub type_name: String,
    #[prost(message, optional, boxed, tag = "8")]
    pub options: Option<Box<FieldOptions>>,
    #[prost(uint32, optional, tag = "9")]
    pub oneof: Option<u32>,
    #[prost(bool, tag = "17")]
    pub proto3_optional: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Enum {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub values: Vec<EnumValue>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct EnumValue {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(int32, tag = "2")]
    pub number: i32,
}

#[derive(Clone, prost::Message)]
pub(super) struct FileOptions {
    #[prost(message, optional, tag = "50")]
    features: Option<Features>,
    #[prost(message, repeated, tag = "999")]
    written: Vec<WrittenOption>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct MessageOptions {
    #[prost(bool, tag = "7")]
    map_entry: bool,
    #[prost(message, repeated, tag = "999")]
    written: Vec<WrittenOption>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct FieldOptions {
    #[prost(message, optional, tag = "21")]
    features: Option<Features>,
    #[prost(message, repeated, tag = "999")]
    written: Vec<WrittenOption>,
}

/// An option in a text. The values of those that [`super::simplify`] keeps identify them.
#[derive(Clone, PartialEq, prost::Message)]
struct WrittenOption {
    #[prost(string, tag = "3")]
    value: String,
}

/// Features of editions. Zero means inherited.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct Features {
    #[prost(int32, tag = "1")]
    pub presence: i32,
    #[prost(int32, tag = "5")]
    pub encoding: i32,
}

#[derive(Clone, prost::Message)]
pub(super) struct Source {
    #[prost(message, repeated, tag = "1")]
    pub locations: Vec<Location>,
}

#[derive(Clone, prost::Message)]
pub(super) struct Location {
    #[prost(int32, repeated, tag = "1")]
    pub path: Vec<i32>,
    /// Starts with the line, counted from zero.
    #[prost(uint32, repeated, tag = "2")]
    pub span: Vec<u32>,
    #[prost(bytes = "vec", tag = "3")]
    pub leading_comment: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    pub trailing_comment: Vec<u8>,
}

impl File {
    /// The defaults for fields, or `None` if syntax or edition are unknown.
    pub(super) fn features(&self) -> Option<Features> {
        let presence = match (self.syntax.as_str(), self.edition) {
            ("" | "proto2", _) | ("editions", EDITION_2023 | EDITION_2024) => PRESENCE_EXPLICIT,
            ("proto3", _) => PRESENCE_IMPLICIT,
            _ => return None,
        };
        let defaults = Features { presence, encoding: ENCODING_LENGTH_PREFIXED };
        Some(self.options.as_ref().map_or(defaults, |options| defaults.with(options.features, &options.written)))
    }

    pub(super) fn locations(&self) -> impl Iterator<Item = &Location> {
        self.source.iter().flat_map(|source| &source.locations)
    }

    /// Formats an error about the declaration at `path`. Descriptors usually have no line numbers.
    pub(super) fn error(&self, path: &[i32], cause: &str) -> String {
        // What `map<>` implies has no location, so the enclosing declaration stands in.
        let enclosing = self.locations().filter(|at| !at.path.is_empty() && path.starts_with(&at.path));
        match enclosing.max_by_key(|at| at.path.len()).and_then(|at| at.span.first()) {
            Some(&line) => format!("{}:{}: {cause}", self.name, u64::from(line) + 1),
            None => format!("{}: {cause}", self.name),
        }
    }

    pub(super) fn count_declarations(&self) -> usize {
        self.imports.len() + self.extensions.len() + count_declarations(&self.messages, &self.enums)
    }
}

/// The recursion is as deep as that of the decoder, which has a limit.
fn count_declarations(messages: &[Message], enums: &[Enum]) -> usize {
    let in_message = |it: &Message| it.fields.len() + it.extensions.len() + count_declarations(&it.messages, &it.enums);
    messages.iter().map(in_message).chain(enums.iter().map(|it| it.values.len())).map(|inner| 1 + inner).sum()
}

impl Message {
    /// In a text, this means that `map<>` implies the message.
    pub(super) fn has_entry_flag(&self) -> bool {
        self.options.as_ref().is_some_and(|options| options.map_entry)
    }

    pub(super) fn is_map_entry(&self) -> bool {
        self.has_entry_flag() || self.options.iter().flat_map(|it| &it.written).any(|option| option.value == "true")
    }
}

impl Field {
    pub(super) fn features(&self, of_file: Features) -> Features {
        self.options.as_ref().map_or(of_file, |options| of_file.with(options.features, &options.written))
    }
}

impl Features {
    fn with(mut self, compiled: Option<Self>, written: &[WrittenOption]) -> Self {
        let Self { presence, encoding } = compiled.unwrap_or_default();
        if presence != 0 {
            self.presence = presence;
        }
        if encoding != 0 {
            self.encoding = encoding;
        }
        for option in written {
            match option.value.as_str() {
                "EXPLICIT" | "LEGACY_REQUIRED" => self.presence = PRESENCE_EXPLICIT,
                "IMPLICIT" => self.presence = PRESENCE_IMPLICIT,
                "LENGTH_PREFIXED" => self.encoding = ENCODING_LENGTH_PREFIXED,
                "DELIMITED" => self.encoding = ENCODING_DELIMITED,
                _ => {}
            }
        }
        self
    }
}
