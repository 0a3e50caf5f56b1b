//! Reads definitions and their imports from the file system.

use std::path::{Component, Path};

use kafkascope_base::{saved_text, small_file};

use super::MAX_BYTES;
use super::files::{self, Input, Unit};
use crate::record_schemas::registry::{SchemaType, saved_schema};

/// Reads a file in any supported format, and its imports.
pub(super) fn read(path: &Path) -> Result<Vec<Unit>, String> {
    let name = path.display().to_string();
    let bytes = small_file::read(path, MAX_BYTES as u64).map_err(|error| format!("{name}: {error}"))?;
    // A relative path doesn't name all of its ancestors.
    let folder = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let folder = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
    files::with_imports(parse(&name, &bytes)?, bytes.len(), &mut |import| find(&folder, import))
}

fn parse(name: &str, bytes: &[u8]) -> Result<Input, String> {
    let as_text = || {
        let text = saved_text::decode(bytes).map_err(|error| error.to_string()).and_then(unwrapped);
        files::read_text(name, &text.map_err(|error| format!("{name}: {error}"))?)
    };
    // A descriptor starts with a line feed and can be valid UTF-8, but its keys and lengths are control characters.
    let is_control = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
    if saved_text::is_utf16(bytes) || !bytes.iter().any(is_control) {
        return as_text();
    }
    let input = files::read_descriptors(name, bytes).or_else(|| as_text().ok());
    input.ok_or_else(|| format!("{name}: neither .proto text nor valid file descriptors"))
}

/// The schema in a registry's answer. No `.proto` text is JSON.
fn unwrapped(text: String) -> Result<String, String> {
    let Ok(json) = serde_json::from_str(&text) else { return Ok(text) };
    Ok(saved_schema(&json, SchemaType::Protobuf)?.unwrap_or(text))
}

/// Looks for an import in `folder`, and then in its ancestors.
fn find(folder: &Path, import: &str) -> Result<Option<String>, String> {
    if !Path::new(import).components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
        return Err("the path must be relative and must not contain \"..\"".to_owned());
    }
    let found = folder.ancestors().map(|root| root.join(import)).find(|path| path.is_file());
    let read = |path: &Path| small_file::read_text(path).map_err(|error| error.to_string()).and_then(unwrapped);
    found.map(|path| read(&path).map_err(|error| format!("{}: {error}", path.display()))).transpose()
}
