//! Definitions of Protocol Buffers messages, from `.proto` text or file descriptors.

mod built_in;
mod descriptor;
mod disk;
mod files;
mod link;
mod simplify;
#[cfg(test)]
mod tests;
mod text;

/// Size of a file together with its imports.
const MAX_BYTES: usize = 8 << 20;
/// Number of files, including missing imports.
const MAX_FILES: usize = 1000;
/// Number of messages, fields, enums, enum values and imports in all files.
const MAX_DECLARATIONS: usize = 100_000;
/// Number of tokens in one text, without comments and options. The parser needs about 300 bytes for each.
const MAX_TOKENS: usize = 500_000;
/// Levels of nested messages, as in protoc, and number of parts in the name of a package.
const MAX_DEPTH: usize = 31;
/// Length of a full name or an import path.
const MAX_NAME: usize = 512;
/// Longer comments are truncated.
const MAX_COMMENT: usize = 1000;

/// The messages of a file and of its imports, with all names resolved. Types refer to each other by index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Definitions {
    /// All messages. Those of `google.protobuf` with a special JSON form are always included, for `Any`.
    pub messages: Vec<Message>,
    /// All enums.
    pub enums: Vec<Enum>,
    /// The top-level messages of the main file, in the order that message indexes count them.
    pub top: Vec<usize>,
}

/// A message type.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Message {
    /// Full name without a leading dot: `shop.Order.Line`.
    pub name: String,
    /// Fields and extensions, with unique numbers.
    pub fields: Vec<Field>,
    /// Nested messages, in the order that message indexes count them: without the entries that `map<>` implies.
    pub nested: Vec<usize>,
    /// The entry of a map, whether implied or declared: field 1 is the key, and field 2 the value.
    pub is_map_entry: bool,
}

/// A field of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Field {
    /// Name as declared. Groups have theirs in lower case, extensions their full name in brackets.
    pub name: String,
    /// Field number.
    pub number: u32,
    /// Type of the value or, if the field is repeated, of its elements.
    pub ty: FieldType,
    /// Repeated, or a map.
    pub is_repeated: bool,
    /// Whether a zero value differs from an unset one. False for repeated fields and plain scalars of proto3.
    pub has_presence: bool,
    /// Index of the field's oneof in the message.
    pub oneof: Option<u32>,
    /// The comment before or after the field.
    pub comment: Option<String>,
}

/// The type of a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FieldType {
    Double,
    Float,
    Int32,
    Int64,
    Uint32,
    Uint64,
    Sint32,
    Sint64,
    Fixed32,
    Fixed64,
    Sfixed32,
    Sfixed64,
    Bool,
    String,
    Bytes,
    Enum(usize),
    Message(usize),
    /// A message between a start and an end key.
    Group(usize),
}

/// An enum type.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Enum {
    /// Full name without a leading dot.
    pub name: String,
    /// Numbers and names in declaration order. Aliases repeat a number.
    pub values: Vec<(i32, String)>,
}

impl Definitions {
    /// Reads the text of a `.proto` file. `import` returns the text of an imported file, or `None` if there is no
    /// such file. Errors are one line that names file, line and cause.
    pub(crate) fn from_text(
        name: &str,
        text: &str,
        import: &mut dyn FnMut(&str) -> Result<Option<String>, String>,
    ) -> Result<Self, String> {
        files::read_text(name, text)
            .and_then(|main| files::with_imports(main, text.len(), import))
            .and_then(|files| link::link(&files))
            .map_err(|error| one_line(&error))
    }

    /// Reads a `.proto` file with its imports, or a file of descriptors.
    pub(crate) fn from_file(path: &std::path::Path) -> Result<Self, String> {
        disk::read(path).and_then(|files| link::link(&files)).map_err(|error| one_line(&error))
    }
}

/// The full names of the messages that a text defines, without those of its imports. None if it is invalid.
pub(crate) fn message_names(text: &str) -> Vec<String> {
    let Ok(input) = files::read_text("schema", text) else { return Vec::new() };
    let file = input.main();
    let (mut names, mut open) = (Vec::new(), vec![(file.package.clone(), &file.messages)]);
    while let Some((scope, messages)) = open.pop() {
        for message in messages.iter().filter(|message| scope.len() + message.name.len() < MAX_NAME) {
            let name = if scope.is_empty() { message.name.clone() } else { format!("{scope}.{}", message.name) };
            open.push((name.clone(), &message.messages));
            names.push(name);
        }
    }
    names
}

/// Errors quote the input, which can contain line ends and escape sequences.
fn one_line(error: &str) -> String {
    error.replace(char::is_control, " ")
}

/// The start of a text, with at most `limit` bytes.
fn truncate(text: &str, limit: usize) -> &str {
    text.get(..text.floor_char_boundary(limit)).unwrap_or_default()
}
