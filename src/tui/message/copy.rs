//! The forms in which a field can be copied.

use kafkascope_protocol::dissect::{DecodedValue, NodeKind, Part, Value, uuid_text, value_of};

use super::decoded::DecodedMessage;
use super::node_path;
use crate::report::tree_json;

/// The copy menu.
pub(crate) const COPY_MENU: [(char, &str); 9] = [
    ('h', "hex"),
    ('v', "value"),
    ('p', "path"),
    ('j', "JSON, including everything below"),
    ('r', "bytes as Rust code"),
    ('g', "bytes as Go code"),
    ('y', "bytes as Python code"),
    ('c', "bytes as C code"),
    ('m', "the message, or all selected ones, as NDJSON"),
];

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

/// Renders a node in one of the [`COPY_MENU`]. `json` is the whole message as NDJSON. `is_file` allows binary content.
///
/// # Errors
/// Why the node doesn't have this form, as a sentence.
pub(crate) fn copy(
    form: char,
    message: &DecodedMessage<'_>,
    node: u32,
    json: impl FnOnce() -> Result<Vec<u8>, String>,
    is_file: bool,
) -> Result<Copied, String> {
    let label = if node == 0 { message.title.0.clone() } else { message.name(node) };
    let number = message.number;
    let copied = |what: &str, extension: &str, content: Vec<u8>| {
        let name = if node == 0 { String::new() } else { format!("-{}", file_name(&label)) };
        Ok(Copied {
            what: format!("{what} of {label}"),
            file_name: format!("message-{number}{name}.{extension}"),
            content,
        })
    };
    let code = |language: &str, extension: &str, start: &str, indent: &str, end: &str| {
        let bytes = bytes(message, node, &label)?;
        let start = start.replace("LEN", &bytes.len().to_string());
        let rows = bytes.chunks(12).map(|row| format!("{indent}{}\n", hex_row(row, "0x", ",")));
        copied(language, extension, format!("{start}\n{}{end}\n", rows.collect::<String>()).into_bytes())
    };
    match form {
        'h' => copied("hex", "hex", hex(bytes(message, node, &label)?)),
        'r' => code("Rust code", "rs", "let bytes: [u8; LEN] = [", "    ", "];"),
        'g' => code("Go code", "go", "bytes := []byte{", "\t", "}"),
        'y' => code("Python code", "py", "data = bytes([", "    ", "])"),
        'c' => code("C code", "c", "static const unsigned char bytes[LEN] = {", "    ", "};"),
        'v' => match value(message, node)? {
            content if std::str::from_utf8(&content).is_ok() => copied("value", "txt", content),
            content if is_file => copied("value", "bin", content),
            content => copied("binary value (as hex)", "hex", hex(&content)),
        },
        'p' => match node_path::path(message, node) {
            path if path.is_empty() => Err("the whole message has no path".to_owned()),
            path => copied("path", "txt", path.into_bytes()),
        },
        'j' => {
            // Fields that aren't part of the message's JSON, such as lengths, are copied as tree nodes.
            let mut content = node_path::find_json(message, node, &json()?).unwrap_or_default().into_bytes();
            if content.is_empty() {
                tree_json::write_subtree(&mut content, &message.describer(), node as usize);
            }
            copied("JSON", "json", content)
        }
        _ => Ok(Copied {
            what: format!("message {number} as NDJSON"),
            file_name: format!("message-{number}.ndjson"),
            content: json()?,
        }),
    }
}

fn bytes<'m>(message: &'m DecodedMessage<'_>, node: u32, label: &str) -> Result<&'m [u8], String> {
    match message.bytes(node) {
        _ if message.contains_secret(node) => Err(format!("{label} contains a secret; use --show-secrets to copy it")),
        [] => Err(format!("{label} has no bytes")),
        bytes => Ok(bytes),
    }
}

/// The value of a node without quotes or length.
fn value(message: &DecodedMessage<'_>, node: u32) -> Result<Vec<u8>, String> {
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
        Some(NodeKind::Fault(_)) => describer.line(node as usize).value,
        Some(NodeKind::Scope(_)) | None => {
            return Err(format!("{name} has no value of its own; copy it as JSON (j) or hex (h)"));
        }
    };
    Ok(text.into_bytes())
}

/// 16 bytes per line.
fn hex(bytes: &[u8]) -> Vec<u8> {
    bytes.chunks(16).map(|row| hex_row(row, "", "")).collect::<Vec<_>>().join("\n").into_bytes()
}

fn hex_row(bytes: &[u8], prefix: &str, suffix: &str) -> String {
    bytes.iter().map(|byte| format!("{prefix}{byte:02x}{suffix}")).collect::<Vec<_>>().join(" ")
}

/// Turns the name of a field into a part of a file name.
fn file_name(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    let name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    name.chars().take(60).collect()
}
