//! Avro schemas in files, which may use types from the files beside them.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use kafkascope_base::small_file;
use kafkascope_base::suggest::did_you_mean;
use serde_json::Value;

use super::json::parse;
use super::{Avro, Compiler, Object, full_name, quoted};
use crate::values::registry::{SchemaType, saved_schema};

/// Maximum number of schema files in a folder, and their size.
const MAX_FILES: usize = 1000;
const MAX_TEXT: usize = 16 << 20;

/// Compiles a file, or the type in it that has a name.
pub(in crate::values) fn compile_file(path: &Path, name: Option<&str>) -> Result<Avro, String> {
    let text = small_file::read_text(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    compile(path, &text, name).map_err(|error| format!("{}: {error}", path.display()))
}

fn compile(path: &Path, text: &str, name: Option<&str>) -> Result<Avro, String> {
    let main = schema(text)?;
    let mut named_types = NamedTypes::default();
    named_types.add(&main, "", (path, true));
    let selected = name.map(|name| named_types.select(name)).transpose()?.map(|name| Value::from(format!(".{name}")));
    let root = selected.as_ref().unwrap_or(&main);
    let mut compiler = Compiler::new(&named_types);
    let mut avro = match compiler.shape(root, "") {
        Ok(shape) => compiler.finish(&shape)?,
        Err(error) if !compiler.has_undefined_type => return Err(error),
        Err(_) => {
            let (files, unread) = siblings(path)?;
            let mut named_types = named_types.clone();
            for (path, schema) in &files {
                named_types.add(schema, "", (path, false));
            }
            let mut compiler = Compiler::new(&named_types);
            let shape = compiler.shape(root, "").map_err(|error| match (compiler.has_undefined_type, unread) {
                (true, None) => format!("{error}; no .avsc file in the folder defines it"),
                (true, Some(unread)) => format!("{error}; it may be in {unread}"),
                (false, _) => error,
            })?;
            compiler.finish(&shape)?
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

/// The definitions of named types, for names that are used before they are defined.
#[derive(Default, Clone)]
pub(super) struct NamedTypes<'s>(HashMap<String, Vec<Definition<'s>>>);

#[derive(Clone)]
pub(super) struct Definition<'s> {
    pub(super) schema: &'s Value,
    /// The namespace around it.
    pub(super) namespace: String,
    file: &'s Path,
    is_in_main: bool,
}

impl<'s> NamedTypes<'s> {
    /// The definition of a full name: in the main file, in the file that is named after it, or wherever all agree.
    pub(super) fn find(&self, name: &str) -> Result<Option<&Definition<'s>>, String> {
        let all = self.0.get(name).map_or(&[][..], Vec::as_slice);
        let in_file = |stem: &str| all.iter().find(|one| one.file.file_stem().is_some_and(|own| own == stem));
        let preferred = all.iter().find(|one| one.is_in_main).or_else(|| in_file(name));
        if let Some(preferred) = preferred.or_else(|| in_file(name.rsplit('.').next()?)) {
            return Ok(Some(preferred));
        }
        let Some(first) = all.first() else { return Ok(None) };
        let differs = |other: &&Definition<'_>| {
            ["type", "fields", "symbols", "size"].iter().any(|key| other.schema.get(key) != first.schema.get(key))
        };
        all.iter().find(differs).map_or(Ok(Some(first)), |other| {
            let (first, other) = (first.file.display(), other.file.display());
            Err(format!("{first} and {other} define {} in different ways", quoted(name)))
        })
    }

    fn add(&mut self, schema: &'s Value, namespace: &str, file: (&'s Path, bool)) {
        let object = match schema {
            Value::Array(types) => return types.iter().for_each(|ty| self.add(ty, namespace, file)),
            Value::Object(object) => object,
            _ => return,
        };
        let is_named =
            matches!(object.get("type").and_then(Value::as_str), Some("record" | "error" | "enum" | "fixed"));
        let name = name_of(object, namespace).filter(|_| is_named);
        if let Some(name) = &name {
            let definition = Definition { schema, namespace: namespace.to_owned(), file: file.0, is_in_main: file.1 };
            self.0.entry(name.clone()).or_default().push(definition);
        }
        let inner = name.as_ref().map_or(namespace, |name| name.rsplit_once('.').map_or("", |(inner, _)| inner));
        let fields = object.get("fields").and_then(Value::as_array).into_iter().flatten();
        let own = ["type", "items", "values"].into_iter().filter_map(|key| object.get(key));
        for ty in fields.filter_map(|field| field.get("type")).chain(own) {
            self.add(ty, inner, file);
        }
    }

    /// Finds a type by its full name, or by the end of it.
    fn select(&self, name: &str) -> Result<String, String> {
        let (name, suffix) = (name.trim_start_matches('.'), format!(".{name}"));
        if self.0.contains_key(name) {
            return Ok(name.to_owned());
        }
        let names: BTreeSet<&str> = self.0.keys().map(String::as_str).collect();
        match names.iter().filter(|known| known.ends_with(&suffix)).collect::<Vec<_>>().as_slice() {
            [found] => Ok((**found).to_owned()),
            [first, second, ..] => Err(format!("{name:?} can be {} or {}", quoted(first), quoted(second))),
            [] => {
                let some: Vec<String> = names.iter().take(5).map(|name| quoted(name)).collect();
                let has = if some.is_empty() { String::new() } else { format!("; it has {}", some.join(", ")) };
                let hint = did_you_mean(name, names.iter().copied());
                Err(format!("no type {name:?}{}", if hint.is_empty() { has } else { hint }))
            }
        }
    }
}

fn name_of(object: &Object, namespace: &str) -> Option<String> {
    let namespace = object.get("namespace").and_then(Value::as_str).unwrap_or(namespace);
    Some(full_name(object.get("name")?.as_str()?, namespace)).filter(|name| name.len() <= super::MAX_NAME)
}
