//! Finds the field that a name or path stands for.

pub(super) mod error;

use kafkascope_base::text::write_camel_case;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::select::FieldPath;

pub use self::error::FieldError;
use super::field::wireshark::{self, Kind};
use super::field::{self, Field, FieldType, JsonPath, RowKind};
use super::wireshark::hints;

/// Like [`field`], with all fields of Wireshark that have values.
pub fn column(rows: RowKind, name: &str, catalog: &Catalog) -> Result<(Field, FieldType), FieldError> {
    if name.eq_ignore_ascii_case("key") && !rows.has_records() {
        return Err("key is ambiguous: use api, or records.key".to_owned().into());
    }
    match wireshark::find(name) {
        Some(field) if field.is_whole_message() || field.ty == FieldType::Flag => {
            Err(format!("{name} only works in filters; for the bytes of messages, use hex").into())
        }
        Some(field) => Ok((Field::Wireshark(field), field.ty)),
        None => field(rows, name, catalog),
    }
}

/// What a name means for a kind of rows. The error suggests a similar name.
pub fn field(rows: RowKind, name: &str, catalog: &Catalog) -> Result<(Field, FieldType), FieldError> {
    if let Some(info) = field::find_in(rows, name) {
        let by_path = info.field.path_in_message().and_then(|path| typed_path(path, catalog));
        return Ok(by_path.unwrap_or((info.field, info.ty)));
    }
    if let Some(field) = wireshark::find(name) {
        return match field.kind {
            Kind::Length | Kind::Stream | Kind::Port(_) => Ok((field.field(), field.ty)),
            _ => {
                Err(format!("{name} only works in filters; use a field such as host, broker, software or records.key")
                    .into())
            }
        };
    }
    if let Some(found) = typed_path(name, catalog) {
        return Ok(found);
    }
    if let Some(other) = RowKind::ALL.into_iter().find_map(|kind| field::find_in(kind, name)) {
        return Err(of_other_rows(name, other.rows, rows).into());
    }
    if let Some(end) = name.strip_prefix("body.").filter(|end| path(end, catalog).is_some()) {
        return Err(format!("no message has {name}; for that field at any depth, write {end}").into());
    }
    if let Some(problem) = hints::unsupported(name, catalog) {
        return Err(problem);
    }
    let last = name.rsplit('.').next().unwrap_or(name);
    let of_forms = field::FIELDS.iter().flat_map(|info| info.forms).filter_map(|form| form.names.first().copied());
    let of_records = ["records.key", "records.value", "records.timestamp"];
    let visible = field::FIELDS.iter().map(|info| info.name).filter(|name| field::find_in(rows, name).is_some());
    let named = visible.chain(of_forms).chain(of_records);
    Err(FieldError::from(format!("unknown field {name:?}"))
        .or_suggest(name, named.filter(|other| other.contains('.') == name.contains('.')))
        .or_suggest(last, field::paths::all_keys(catalog).iter().map(String::as_str)))
}

/// Why a field of one kind of rows can't be used for another.
pub(super) fn of_other_rows(name: &str, own: RowKind, wanted: RowKind) -> String {
    format!("{name} is a field of the table of {}, not of {}", own.name(), wanted.name())
}

/// Like [`path`], with the type of the field.
pub(super) fn typed_path(name: &str, catalog: &Catalog) -> Option<(Field, FieldType)> {
    let field = path(name, catalog)?;
    let ty = if let Field::Path(path) = &field { field::paths::type_of(path, catalog) } else { FieldType::Datum };
    Some((field, ty))
}

/// Parses the JSON path of a field that some message has.
///
/// Computed keys such as `_crcValid` and paths inside a forwarded request aren't available. In `records.headers.NAME`,
/// the name is case-sensitive and may contain dots.
pub(super) fn path(name: &str, catalog: &Catalog) -> Option<Field> {
    if let Some(header) = name.strip_prefix("records.headers.")
        && field::is_header_name(header)
    {
        return Some(Field::Header(header.into()));
    }
    let path = path_in_record(name, catalog).or_else(|| path_in_message(name, catalog));
    // Tables write `base_offset` for the `baseOffset` of messages.
    let mut camel_case = String::new();
    write_camel_case(&mut camel_case, name);
    let path = path.or_else(|| path_in_message(&camel_case, catalog));
    // The table of records has the column `headers`.
    let header = name.strip_prefix("headers.").filter(|header| field::is_header_name(header));
    path.map(Field::Path).or_else(|| Some(Field::Header(header?.into())))
}

/// Parses a path into the key or value of a record. Their names are the user's, so any of them is accepted.
fn path_in_record(name: &str, catalog: &Catalog) -> Option<JsonPath> {
    // As in JSON output.
    let name = name.replacen("records._decoded.", "records.", 1);
    let starts = ["records.key.", "records.value.", "records._key.", "records._value."];
    let short = ["key.", "value."].into_iter().find(|start| name.starts_with(start)).map(str::len);
    let end = short.or_else(|| starts.into_iter().filter_map(|start| Some(name.find(start)? + start.len())).min())?;
    let (outer, inner) = name.split_at(end);
    let mut path = path_in_message(outer.strip_suffix('.')?, catalog)?;
    path.keys.extend(inner.split('.').map(|key| key.trim_end_matches("[]").into()));
    // Filters can't select elements by their index, and a condition on such a name would silently never match.
    let is_indexed = |key: &str| key.split_once('[').is_some_and(|(_, index)| index.starts_with(char::is_numeric));
    path.keys.iter().all(|key| !key.is_empty() && !is_indexed(key)).then_some(path)
}

fn path_in_message(name: &str, catalog: &Catalog) -> Option<JsonPath> {
    // Contents of a field have its name with an underscore: `_metadata`.
    let keys = name.split('.').map(|key| key.strip_prefix('_').unwrap_or(key));
    let name = keys.collect::<Vec<_>>().join(".");
    let in_body = name.strip_prefix("body.");
    let (path, _) = FieldPath::parse(in_body.unwrap_or(&name)).filter(|(_, rest)| rest.is_empty())?;
    let path = JsonPath { keys: path.keys, is_from_root: in_body.is_some() };
    field::paths::is_known(&path, catalog).then_some(path)
}
