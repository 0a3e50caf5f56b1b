//! Avro schemas in files, which may use types from the files beside them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use kafkascope_base::small_file;
use serde_json::Value;

use super::json::parse;
use super::names::{NamedTypes, SchemaFile, name_of};
use super::reader::Reader;
use super::schema::Schema;
use crate::record_schemas::registry::{SchemaType, saved_schema};

/// Maximum number of schema files in a folder, and their size.
const MAX_FILES: usize = 1000;
const MAX_TEXT: usize = 16 << 20;

/// Reads a file, or the type in it that has a name.
pub(crate) fn read_file(path: &Path, name: Option<&str>) -> Result<Schema, String> {
    let text = small_file::read_text(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    read_text(path, &text, name).map_err(|error| format!("{}: {error}", path.display()))
}

fn read_text(path: &Path, text: &str, name: Option<&str>) -> Result<Schema, String> {
    let main = schema(text)?;
    let mut named_types = NamedTypes::default();
    named_types.add(&main, "", SchemaFile { path, is_main: true });
    let selected = name.map(|name| named_types.select(name)).transpose()?.map(|name| Value::from(format!(".{name}")));
    let root = selected.as_ref().unwrap_or(&main);
    let mut reader = Reader::new(&named_types);
    let mut avro = match reader.read_type(root, "") {
        Ok(ty) => reader.finish(ty),
        Err(error) if !reader.has_undefined_type => return Err(error),
        Err(_) => {
            let (files, unread) = siblings(path)?;
            let mut named_types = named_types.clone();
            for (path, schema) in &files {
                named_types.add(schema, "", SchemaFile { path, is_main: false });
            }
            let mut reader = Reader::new(&named_types);
            let ty = reader.read_type(root, "").map_err(|error| match (reader.has_undefined_type, unread) {
                (true, None) => format!("{error}; no .avsc file in the folder defines it"),
                (true, Some(unread)) => format!("{error}; it may be in {unread}"),
                (false, _) => error,
            })?;
            reader.finish(ty)
        }
    };
    // Lists of definitions are more often a way to keep several types in one file than a union.
    let is_definition = |ty: &Value| ty.get("name").is_some();
    let is_named = |ty: &Value| is_definition(ty) || ty.as_str().is_some_and(|name| name.contains('.'));
    let types = root.as_array().filter(|types| types.iter().all(is_named));
    let last = types.and_then(|types| types.iter().rev().find_map(|ty| ty.as_object().and_then(|ty| name_of(ty, ""))));
    avro.last_of_list = last;
    Ok(avro)
}

fn schema(text: &str) -> Result<Value, String> {
    let json = parse(text)?;
    saved_schema(&json, SchemaType::Avro)?.map_or(Ok(json), |text| parse(&text))
}

/// Files with their schemas, and the first one that can't be read, with the reason.
type Siblings = (Vec<(PathBuf, Value)>, Option<String>);

/// Reads the other `.avsc` files in the folder of a file, and those that have its extension.
fn siblings(path: &Path) -> Result<Siblings, String> {
    let folder = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let is_schema = |other: &PathBuf| {
        let has_extension = |own: &std::ffi::OsStr| own.eq_ignore_ascii_case("avsc") || Some(own) == path.extension();
        other.extension().is_some_and(has_extension) && other.file_name() != path.file_name() && other.is_file()
    };
    let entries = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let paths: BTreeSet<PathBuf> = entries.filter(is_schema).take(MAX_FILES + 1).collect();
    let too_many = |limit: String| format!("it uses other files, but those in its folder exceed the limit of {limit}");
    if paths.len() > MAX_FILES {
        return Err(too_many(format!("{MAX_FILES} files")));
    }
    let (mut files, mut unread, mut size) = (Vec::new(), None, 0);
    for path in paths {
        let text = small_file::read_text(&path).map_err(|error| error.to_string());
        size += text.as_ref().map_or(0, String::len);
        if size > MAX_TEXT {
            return Err(too_many(format!("{} MiB", MAX_TEXT >> 20)));
        }
        match text.and_then(|text| schema(&text)) {
            Ok(schema) => files.push((path, schema)),
            Err(error) => drop(unread.get_or_insert_with(|| format!("{}: {error}", path.display()))),
        }
    }
    Ok((files, unread))
}
