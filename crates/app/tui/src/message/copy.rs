//! The forms in which a field or a range of bytes can be copied.

use kafkascope_base::text::is_unsafe;
use kafkascope_base::units::counted;
use kafkascope_formats::tree_json;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_inspect::node_path;
use kafkascope_inspect::notation::Notation;
use kafkascope_protocol::dissect::{DecodedValue, FieldShape, NodeKind, Part, Span, Value, uuid_text, value_of};

use super::dissection::Dissection;

/// The form that no clipboard can hold.
pub(crate) const RAW_BYTES: char = 'b';

/// The copy menu.
pub(crate) const COPY_MENU: [(char, &str); 10] = [
    ('h', "bytes in hex"),
    ('v', "value"),
    ('p', "path"),
    ('j', "JSON of the field and all that is in it"),
    (RAW_BYTES, "raw bytes, saved to a file"),
    ('r', "bytes as Rust code"),
    ('g', "bytes as Go code"),
    ('y', "bytes as Python code"),
    ('c', "bytes as C code"),
    ('m', "the whole message, or all selected ones, as NDJSON"),
];

/// The menu for a source. A range of bytes has the same keys, and a packet has no JSON.
pub(crate) fn copy_menu(source: Source, is_packet: bool) -> Vec<(char, &'static str)> {
    let is_range = matches!(source, Source::Range(_));
    let item = |(key, text)| match key {
        'v' if is_range => Some((key, "text, or the bytes themselves in a file")),
        'p' if is_range => Some((key, "path of the field that contains them")),
        'j' if is_range => Some((key, "JSON array of numbers")),
        'p' if is_packet => Some((key, "name in Wireshark, or path")),
        'j' | 'm' if is_packet => None,
        _ => Some((key, text)),
    };
    COPY_MENU.into_iter().filter_map(item).collect()
}

/// What is copied.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Source {
    Node(u32),
    Range(Span),
}

impl Source {
    pub(crate) fn label(self, message: &dyn Dissection) -> String {
        match self {
            Self::Node(0) => message.type_name().to_owned(),
            Self::Node(node) => message.name(node),
            Self::Range(_) => "the selection".to_owned(),
        }
    }

    fn bytes<'m>(self, message: &'m dyn Dissection, label: &str) -> Result<&'m [u8], String> {
        let (bytes, has_secret) = match self {
            Self::Node(node) => (message.bytes(node), message.contains_secret(node)),
            Self::Range(span) => (message.bytes_in(span), message.first_secret(span).is_some()),
        };
        match bytes {
            _ if has_secret => Err(format!("{label} contains a secret; use --show-secrets to copy it")),
            [] => Err(format!("{label} has no bytes")),
            bytes => Ok(bytes),
        }
    }
}

/// Maximum number of bytes to copy to the clipboard. Terminals ignore sequences of more than 100,000 characters, and
/// Base64 has four for three bytes.
pub(crate) const MAX_CLIPBOARD: usize = 74_000;

/// Something to copy to the clipboard or a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Copied {
    /// A description for the user.
    pub(crate) what: String,
    /// The proposed file name.
    pub(crate) file_name: String,
    pub(crate) content: Vec<u8>,
}

impl Copied {
    pub(crate) fn size(&self) -> String {
        counted(self.content.len() as u64, "byte", "bytes")
    }
}

/// Renders a source in a form of its [`copy_menu`], except for whole messages. `stem` starts the name of the file, and
/// `json` renders a node. `is_file` allows binary content.
///
/// # Errors
/// Why the source doesn't have this form, as a sentence.
pub(crate) fn copy(
    form: char,
    (message, stem): (&dyn Dissection, &str),
    source: Source,
    json: impl FnOnce(u32) -> Result<Vec<u8>, String>,
    is_file: bool,
) -> Result<Copied, String> {
    let label = source.label(message);
    let copied = |what: &str, extension: &str, content: Vec<u8>| {
        let name = match source {
            Source::Node(0) => String::new(),
            Source::Node(_) => format!("-{}", file_name(&label)),
            Source::Range(_) => "-bytes".to_owned(),
        };
        Ok(Copied { what: format!("{what} of {label}"), file_name: format!("{stem}{name}.{extension}"), content })
    };
    let code = |what: &str, extension: &str, notation: Notation| {
        copied(what, extension, notation.text(source.bytes(message, &label)?).into_bytes())
    };
    let text = |content: Vec<u8>| match std::str::from_utf8(&content) {
        // In a range of the wire format, control characters are numbers.
        Ok(text) if matches!(source, Source::Node(_)) || !text.contains(is_unsafe) => copied("value", "txt", content),
        _ if is_file => copied("value", "bin", content),
        _ => copied("binary value (as hex)", "hex", Notation::Hex.text(&content).into_bytes()),
    };
    let path = |node: u32| match message.path_to_copy(node) {
        path if path.is_empty() => Err(format!("{label} has no path")),
        path => copied("path", "txt", path.into_bytes()),
    };
    match (form, source) {
        ('h', _) => code("hex", "hex", Notation::Hex),
        (RAW_BYTES, _) => copied("bytes", "bin", source.bytes(message, &label)?.to_vec()),
        ('r', _) => code("Rust code", "rs", Notation::Rust),
        ('g', _) => code("Go code", "go", Notation::Go),
        ('y', _) => code("Python code", "py", Notation::Python),
        ('c', _) => code("C code", "c", Notation::C),
        ('v', Source::Node(node)) => text(message.value_to_copy(node)?),
        ('v', Source::Range(_)) => text(source.bytes(message, &label)?.to_vec()),
        ('p', Source::Node(node)) => path(node),
        ('p', Source::Range(span)) => path(message.node_with(span).unwrap_or(0)),
        (_, Source::Node(node)) => copied("JSON", "json", json(node)?),
        (_, Source::Range(_)) => copied("JSON", "json", format!("{:?}", source.bytes(message, &label)?).into_bytes()),
    }
}

/// The JSON of a node, taken from that of the whole message.
pub(crate) fn node_json(message: &DecodedMessage<'_>, node: u32, whole: &[u8]) -> Vec<u8> {
    let mut content = node_path::find_json(message, node, whole).unwrap_or_default().into_bytes();
    // Fields that aren't part of the message's JSON, such as lengths, are copied as tree nodes.
    if content.is_empty() {
        tree_json::write_subtree(&mut content, &message.describer(), node as usize);
    }
    content
}

/// The value of a node without quotes or length.
pub(super) fn value(message: &DecodedMessage<'_>, node: u32) -> Result<Vec<u8>, String> {
    let (bytes, name) = (message.bytes(node), message.name(node));
    if message.is_secret(node) {
        return Err(format!("{name} is a secret; use --show-secrets to copy it"));
    }
    let describer = message.describer();
    if message.tree.value_plan(node as usize).is_some() {
        let json = describer.decoded(node as usize).and_then(|decoded| decoded.value);
        let json = json.map(|(DecodedValue::Json(text) | DecodedValue::Text(text))| text);
        if let Some(text) = json.or_else(|| describer.label_of(node as usize)) {
            return Ok(text.into_bytes());
        }
    }
    let text = match message.kind(node) {
        Some(NodeKind::Value(member)) => match value_of(member.ty(), bytes) {
            None | Some(Value::Withheld(_)) => return Err(format!("{name} can't be decoded")),
            Some(Value::Bool(flag)) => flag.to_string(),
            Some(Value::Int(number)) => number.to_string(),
            Some(Value::Uint(number)) => number.to_string(),
            Some(Value::Float(_)) => describer.line(node as usize).value,
            Some(Value::Uuid(uuid)) => uuid_text(uuid),
            Some(Value::String(Some(content)) | Value::Bytes(Some(content)) | Value::Records(Some(content))) => {
                return Ok(content.to_vec());
            }
            Some(Value::String(None) | Value::Bytes(None) | Value::Records(None) | Value::NullStruct) => {
                "null".to_owned()
            }
        },
        Some(NodeKind::Null(_) | NodeKind::Part(Part::ArrayLength { count: None, .. })) => "null".to_owned(),
        Some(NodeKind::Part(part)) => match part {
            Part::Size(size) => size.to_string(),
            Part::ArrayLength { count: Some(number), .. }
            | Part::TaggedCount { count: number, .. }
            | Part::Tag(number)
            | Part::TagSize(number)
            | Part::FieldKey { number, .. }
            | Part::FieldSize(number)
            | Part::ByteLength { length: number, .. } => number.to_string(),
            Part::Prefix(_, value) => value.to_string(),
            Part::Marker(marker, value) if marker.is_number() => value.to_string(),
            Part::Marker(..) => describer.line(node as usize).value,
            _ => return Ok(bytes.to_vec()),
        },
        Some(NodeKind::Container(row)) => match row.field.shape {
            FieldShape::Group | FieldShape::Magic | FieldShape::Data | FieldShape::Text => return Ok(bytes.to_vec()),
            _ => row.field.number_text(row.number, bytes.len() as u32),
        },
        Some(NodeKind::Fault(_)) => describer.line(node as usize).value,
        Some(NodeKind::Scope(_)) | None => {
            return Err(format!("{name} has no value of its own; copy it as JSON (j), hex (h) or raw bytes (b)"));
        }
    };
    Ok(text.into_bytes())
}

/// Turns the name of a field into a part of a file name.
fn file_name(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    let name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    name.chars().take(60).collect()
}
