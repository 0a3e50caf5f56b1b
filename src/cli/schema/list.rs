//! `kafkascope schema list`: a table of all messages.

use anyhow::bail;
use kafkascope_base::table::{Align, Table, wrap};
use kafkascope_protocol::protocol::{Api, Catalog, SchemaKind, Side};

use super::lookup::{Style, joined, newest};

/// Minimum width for the column that describes messages.
const WIDE: usize = 110;

const HEADER: [&str; 8] = ["key", "name", "newest", "all", "flex", "since", "until", "purpose"];

type Row = [String; HEADER.len()];

pub(super) fn text(catalog: &Catalog, word: Option<&str>, style: Style) -> anyhow::Result<String> {
    let word = word.map(str::to_ascii_lowercase);
    let number = word.as_ref().and_then(|word| word.parse::<i16>().ok());
    let matches = |texts: &[&str], key: Option<i16>| match (&word, number) {
        (None, _) => true,
        (_, Some(number)) => key == Some(number),
        (Some(word), None) => texts.iter().any(|text| text.to_ascii_lowercase().contains(word)),
    };
    let request_or_response = |api: &Api| {
        let name = |side| catalog.api_schema_name(api.key, side);
        name(Side::Request).or(name(Side::Response)).unwrap_or_default()
    };
    let mut lines = Vec::new();
    // Words such as `request` match all APIs.
    let mut apis = catalog.apis();
    apis.retain(|api| {
        let name = |side| catalog.api_schema_name(api.key, side).unwrap_or_default();
        matches(&[name(Side::Request), name(Side::Response), &api.name], Some(api.key.0))
    });
    if !apis.is_empty() {
        let rows = apis.iter().map(|api| row(catalog, &api.name, Some(api.key.0), request_or_response(api)));
        section(&mut lines, style, "APIs", rows);
    }
    let mut others = Vec::new();
    for name in catalog.names() {
        let Some(schema) = catalog.schema(name) else { continue };
        let (module, kind) = (catalog.module(name).unwrap_or("your own"), schema.kind.as_str());
        let is_api = matches!(schema.kind, SchemaKind::Request | SchemaKind::Response);
        if !is_api && matches(&[name, module, kind], schema.api_key) {
            others.push((module, kind, schema.api_key, name));
        }
    }
    others.sort_unstable();
    for group in others.chunk_by(|one, next| (one.0, one.1) == (next.0, next.1)) {
        let Some((module, kind, ..)) = group.first() else { continue };
        let rows = group.iter().map(|(_, _, record_type, name)| row(catalog, name, *record_type, name));
        section(&mut lines, style, &format!("{module}: {kind}"), rows);
    }
    if lines.is_empty() {
        bail!("no message matches {:?}", word.unwrap_or_default());
    }
    lines.extend(footer(catalog, style));
    Ok(joined(&lines))
}

fn row(catalog: &Catalog, name: &str, key: Option<i16>, message: &str) -> Row {
    let (versions, unstable) = newest(catalog, message);
    let (since, until) = lifetime(catalog, message);
    let flexible = catalog.schema(message).map(|schema| schema.flexible).filter(|range| !range.is_empty());
    [
        key.map_or_default(|key| key.to_string()),
        name.to_owned(),
        if versions.is_empty() { "-".to_owned() } else { format!("{versions}{}", if unstable { "!" } else { "" }) },
        catalog.versions(message).to_string(),
        flexible.map_or_else(|| "-".to_owned(), |range| range.to_string()),
        since,
        until,
        catalog.glossary().schema(name).unwrap_or_default().to_owned(),
    ]
}

/// The first release that has the message, and the last one unless that is the newest.
fn lifetime(catalog: &Catalog, message: &str) -> (String, String) {
    let releases = catalog.releases();
    let Some(row) = releases.row(message) else { return ("own".to_owned(), String::new()) };
    let since =
        row.since(row.all.first).map(|first| format!("{}{}", if first.or_earlier { "<=" } else { "" }, first.name));
    let alive = row.cells().zip(&releases.names).enumerate().find(|(_, (cell, _))| !cell.versions.is_empty());
    let until = alive.filter(|(index, _)| *index > 0).map(|(_, (_, name))| (*name).to_owned());
    (since.unwrap_or_default(), until.unwrap_or_default())
}

fn section(lines: &mut Vec<String>, style: Style, title: &str, rows: impl Iterator<Item = Row>) {
    let is_wide = style.width >= WIDE;
    let shown = if is_wide { HEADER.len() } else { HEADER.len() - 1 };
    let mut columns = vec![Align::Left; shown];
    if let Some(key) = columns.first_mut() {
        *key = Align::Right;
    }
    let mut table = Table::new(&columns);
    table.row(HEADER.iter().take(shown).map(|name| (*name).to_owned()));
    for row in rows {
        table.row(row.into_iter().take(shown));
    }
    if !lines.is_empty() {
        lines.push(String::new());
    }
    lines.push(style.colors.heading(title));
    let mut body = table.lines(if is_wide { style.width } else { usize::MAX }).into_iter();
    lines.extend(body.next().map(|head| style.colors.dim(head)));
    lines.extend(body);
}

fn footer(catalog: &Catalog, style: Style) -> Vec<String> {
    let releases = &catalog.releases().names;
    let text = format!(
        "newest: the versions of {}, ! where the last of them is not yet final there. all: what can be decoded. \
         flex: the versions with compact lengths and tagged fields. \
         since: the first release with the message. until: the last one, of these: {}.",
        releases.first().copied().unwrap_or_default(),
        releases.join(", ")
    );
    let mut lines = vec![String::new()];
    lines.extend(wrap(&text, style.width, 0).into_iter().map(|line| style.colors.dim(line)));
    lines
}
