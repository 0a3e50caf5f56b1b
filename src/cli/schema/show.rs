//! `kafkascope schema show`: the fields and the history of a message. Enumerations are in `codes`.

use anyhow::bail;
use kafkascope_base::table::{Align, Table, columns, wrap};
use kafkascope_base::text::sanitize;
use kafkascope_protocol::protocol::{
    ApiKey, Catalog, Element, EnumerationId, Field, Plan, Prefix, Schema, SchemaField, SchemaKind, Side, Struct, Type,
    VersionNote, VersionRange,
};
use kafkascope_render::schema_text::write_schema_and_history;

use super::lookup::{self, Query, Style, joined, newest, schema_for};
use super::{codes, history};

pub(super) fn text(catalog: &Catalog, query: Query<'_>, style: Style) -> anyhow::Result<String> {
    let Query { version, json, .. } = query;
    let (word, code) = match query.name.split_once(':') {
        Some((word, code)) if query.code.is_none() => (word, Some(code)),
        _ => (query.name, query.code),
    };
    let names = lookup::messages(catalog, word);
    if names.is_empty() {
        return codes::show(catalog, Query { name: word, code, ..query }, style);
    }
    if let Some(code) = code {
        let version = if code.parse::<i16>().is_ok() { code } else { "N" };
        bail!("{word} has no codes; for one version: kafkascope schema show {word} --version {version}");
    }
    let mut parts = Vec::new();
    for name in names {
        let schema = if let Some(version) = version {
            schema_for(catalog, &name, version)?.within(VersionRange { first: version, last: version })
        } else {
            let Some(schema) = catalog.schema(&name) else { continue };
            // Kafka's files don't have versions that were removed.
            if json { schema.within(catalog.current_versions(&name)) } else { schema.clone() }
        };
        let schema = catalog.glossary().explain(schema);
        let mut notes = catalog.history(&name);
        notes.retain(|note| version.is_none_or(|version| note.version == version));
        if json {
            let mut text = String::new();
            write_schema_and_history(&mut text, &schema, &notes);
            parts.push(text);
        } else {
            parts.push(message_text(catalog, &schema, version, &notes, style));
        }
    }
    if !json {
        parts.extend(codes::error_with_number(catalog, word, style));
    }
    Ok(parts.join("\n"))
}

fn is_api(schema: &Schema) -> bool {
    matches!(schema.kind, SchemaKind::Request | SchemaKind::Response)
}

fn message_text(
    catalog: &Catalog,
    schema: &Schema,
    version: Option<i16>,
    notes: &[VersionNote],
    style: Style,
) -> String {
    let title = version.map_or_else(|| schema.name.to_string(), |version| format!("{} v{version}", schema.name));
    let mut lines = vec![style.colors.heading(title)];
    let glossary = catalog.glossary();
    let api = || catalog.api(ApiKey(schema.api_key?)).filter(|_| is_api(schema));
    if let Some(about) = glossary.schema(&schema.name).or_else(|| glossary.schema(&api()?.name)) {
        lines.extend(wrap(about, style.width, 0));
    }
    lines.push(String::new());
    let plan = version.and_then(|version| catalog.plan(&schema.name, version));
    let mut facts = facts(catalog, schema, plan);
    if let (Some(_), [note]) = (plan, notes) {
        facts.row(["releases".to_owned(), releases(catalog, &schema.name, note)]);
    }
    lines.extend(facts.lines(usize::MAX));
    lines.push(String::new());
    let mut rows = Vec::new();
    if let Some(plan) = plan {
        plan_rows(catalog, plan, plan.top(), 0, &mut rows);
    } else {
        lines.extend(release_lines(catalog, schema, notes, style));
        schema_rows(catalog, schema, &schema.fields, &schema.name, &mut Vec::new(), &mut rows);
    }
    lines.extend(history::lines(notes, style));
    lines.extend(field_lines(&rows, style));
    joined(&lines)
}

fn facts(catalog: &Catalog, schema: &Schema, plan: Option<&Plan>) -> Table {
    let mut table = Table::new(&[Align::Left, Align::Left]);
    let mut fact = |name: &str, value: String| table.row([name.to_owned(), value]);
    let module = catalog.module(&schema.name).unwrap_or("your own schemas");
    fact("kind", format!("{} ({module})", schema.kind.as_str()));
    if let Some(key) = schema.api_key {
        fact(if is_api(schema) { "API key" } else { "record type" }, key.to_string());
    }
    if !schema.listeners.is_empty() {
        fact("sent to", sanitize(&schema.listeners.join(", ")));
    }
    let Some(plan) = plan else {
        fact("flexible", schema.flexible.to_string());
        return table;
    };
    let side = if plan.kind == SchemaKind::Request { Side::Request } else { Side::Response };
    if let Some(header) = catalog.header_for(plan, side).filter(|_| is_api(schema)) {
        fact("header", format!("{} header v{}", side.as_str(), header.version));
    }
    match plan.prefix() {
        Prefix::None => {}
        Prefix::Int16(name) => fact("prefix", format!("int16 {name}")),
        Prefix::Uvarints(names) => fact("prefix", format!("uvarints {}", names.join(", "))),
    }
    fact("flexible", if plan.flexible { "yes: compact lengths, tagged fields" } else { "no" }.to_owned());
    fact("size", format!("at least {} bytes", plan.top().min_size));
    table
}

/// Which releases have which versions. Versions with the same releases share a line.
fn release_lines(catalog: &Catalog, schema: &Schema, notes: &[VersionNote], style: Style) -> Vec<String> {
    let mut rows: Vec<(VersionRange, String)> = Vec::new();
    for note in notes {
        let (version, releases) = (note.version, releases(catalog, &schema.name, note));
        match rows.last_mut() {
            Some((range, same)) if *same == releases && range.last + 1 == version => range.last = version,
            _ => rows.push((VersionRange { first: version, last: version }, releases)),
        }
    }
    let mut table = Table::new(&[Align::Left, Align::Left]);
    table.row(["versions", "releases"].map(str::to_owned));
    for (range, releases) in rows {
        table.row([range.to_string(), releases]);
    }
    let mut lines = table.lines(style.width);
    if let Some(head) = lines.first_mut() {
        *head = style.colors.dim(&*head);
    }
    lines.push(String::new());
    lines
}

/// The releases that have a version: `since 3.7`, `since 0.8.0, removed by 4.0`.
fn releases(catalog: &Catalog, name: &str, note: &VersionNote) -> String {
    let (releases, version) = (catalog.releases(), note.version);
    let Some((row, since)) = releases.row(name).zip(note.since.as_ref()) else {
        let (newest, is_unstable) = newest(catalog, name);
        let mark = if is_unstable && version == newest.last { ", not yet final (!)" } else { "" };
        return format!("your own schemas{mark}");
    };
    let mut text = format!("since {since}");
    let newer = row.cells().zip(&releases.names).take_while(|(cell, _)| !cell.versions.contains(version));
    if let Some((_, release)) = newer.last() {
        let feature = release.rsplit_once('.').map_or(*release, |(feature, _)| feature);
        text.push_str(", removed by ");
        text.push_str(feature);
    }
    let unstable = row.cells().zip(&releases.names).filter(|(cell, _)| cell.unstable && cell.versions.last == version);
    let mut unstable: Vec<&str> = unstable.map(|(_, name)| *name).collect();
    unstable.reverse();
    if !unstable.is_empty() {
        text.push_str(", not yet final (!) in ");
        text.push_str(&unstable.join(", "));
    }
    text
}

/// A row in the list of fields.
#[derive(Default)]
struct Row {
    depth: usize,
    name: String,
    ty: String,
    versions: String,
    attributes: Vec<String>,
    codes: Option<String>,
    about: Option<String>,
}

/// Lists the fields of all versions. `open` are the structs around them.
fn schema_rows<'s>(
    catalog: &Catalog,
    schema: &'s Schema,
    fields: &'s [SchemaField],
    parent: &str,
    open: &mut Vec<&'s str>,
    rows: &mut Vec<Row>,
) {
    for field in fields {
        let path = format!("{parent}.{}", field.name);
        let mut attributes = Vec::new();
        // Kafka's files say `0+` also for fields that were added later.
        let nullable = field.nullable.intersect(field.versions);
        if !nullable.is_empty() {
            attributes.push(format!("nullable {nullable}"));
        }
        if let Some(tag) = field.tag.filter(|_| !field.tagged.is_empty()) {
            attributes.push(format!("tag {tag} in {}", field.tagged));
        }
        if field.flexible.is_some_and(VersionRange::is_empty) {
            attributes.push("never compact".to_owned());
        }
        attributes.extend(field.default.as_ref().map(|default| format!("default {}", sanitize(default))));
        attributes.extend(field.map_key.then(|| "map key".to_owned()));
        attributes.extend(field.entity.as_ref().map(|entity| format!("entity {}", sanitize(entity))));
        rows.push(Row {
            depth: open.len(),
            name: field.name.to_string(),
            ty: field.ty.to_string(),
            versions: field.versions.to_string(),
            attributes,
            codes: codes(catalog, catalog.enumerations().of_field(&path, &field.name, &field.ty)),
            about: field.about.as_deref().map(str::to_owned),
        });
        if let Some(name) = field.ty.struct_name().filter(|name| !open.contains(name)) {
            open.push(name);
            schema_rows(catalog, schema, schema.members(field), &path, open, rows);
            open.pop();
        }
    }
}

/// The names of an enumeration's codes if there are few, else the name of the enumeration.
fn codes(catalog: &Catalog, id: Option<EnumerationId>) -> Option<String> {
    let known = catalog.enumerations().get(id?)?;
    if known.codes.len() > 8 || known.bits.is_some() {
        return Some(format!("codes: {} (kafkascope schema show {})", known.name, known.name));
    }
    let codes: Vec<String> = known.codes.iter().map(|code| format!("{} {}", code.code, code.name)).collect();
    Some(format!("codes: {}", codes.join(", ")))
}

/// Lists the fields of one version, in wire order.
fn plan_rows(catalog: &Catalog, plan: &Plan, of: &Struct, depth: usize, rows: &mut Vec<Row>) {
    for field in plan.untagged(of) {
        plan_row(catalog, plan, field, depth, rows);
    }
    if of.flexible {
        rows.push(Row { depth, name: "tagged_fields".to_owned(), ty: "uvarint".to_owned(), ..Row::default() });
    }
    for field in plan.tagged(of) {
        plan_row(catalog, plan, field, depth, rows);
    }
}

fn plan_row(catalog: &Catalog, plan: &Plan, field: &Field, depth: usize, rows: &mut Vec<Row>) {
    let mut attributes = Vec::new();
    if let Some(tag) = field.tag {
        attributes.push(format!("tag {tag}"));
        attributes.extend(field.default_json.as_ref().map(|default| format!("default {}", sanitize(default))));
    }
    attributes.extend(field.entity.as_ref().map(|entity| format!("entity {}", sanitize(entity))));
    rows.push(Row {
        depth,
        name: field.name.to_string(),
        ty: resolved_type(plan, field),
        versions: String::new(),
        attributes,
        codes: codes(catalog, field.enumeration),
        about: catalog.about(field).map(str::to_owned),
    });
    if let Some(inner) = plan.struct_in(field.ty) {
        plan_rows(catalog, plan, inner, depth + 1, rows);
    }
}

/// `compact nullable string`, `compact []compact string`.
fn resolved_type(plan: &Plan, field: &Field) -> String {
    fn word(plan: &Plan, ty: Type, name: &str) -> String {
        let of = |element: &Element| word(plan, element.ty, &element.name);
        match ty {
            Type::CompactArray(id) | Type::Array(id) => format!("[]{}", of(plan.element(id))),
            Type::Struct(_) => name.to_owned(),
            _ => ty.as_str().to_owned(),
        }
    }
    let is_compact =
        matches!(field.ty, Type::CompactString | Type::CompactBytes | Type::CompactRecords | Type::CompactArray(_));
    let compact = if is_compact { "compact " } else { "" };
    let nullable = if field.nullable { "nullable " } else { "" };
    format!("{compact}{nullable}{}", word(plan, field.ty, &field.type_name))
}

/// Fields as lines with name, type, versions and attributes, each followed by its description.
fn field_lines(rows: &[Row], style: Style) -> Vec<String> {
    if rows.is_empty() {
        return vec!["no fields".to_owned()];
    }
    let name_of = |row: &Row| format!("{}{}", "  ".repeat(row.depth), row.name);
    let widest = |text: &dyn Fn(&Row) -> String| rows.iter().map(|row| columns(&text(row))).max().unwrap_or_default();
    let name_width = widest(&name_of).max("field".len());
    // Long types must leave room for the other columns.
    let type_width = widest(&|row| row.ty.clone()).min(style.width.saturating_sub(name_width + 12).max(12));
    let version_width = widest(&|row| row.versions.clone());
    let head = if version_width > 0 { "versions" } else { "" };
    let head = format!("{:name_width$}  {:type_width$}  {head}", "field", "type");
    let mut lines = vec![style.colors.dim(head.trim_end())];
    for row in rows {
        let line = format!("{:name_width$}  {:type_width$}  {:version_width$}", name_of(row), row.ty, row.versions);
        let padded = format!("{line:wide$}", wide = name_width + type_width + version_width + 4);
        let attributes = row.attributes.join(", ");
        let fits = columns(&padded) + 2 + columns(&attributes) <= style.width;
        let has_room = fits && !attributes.is_empty();
        lines.push(if has_room { format!("{padded}  {attributes}") } else { line.trim_end().to_owned() });
        let below = [(!fits).then_some(attributes), row.about.as_deref().map(sanitize), row.codes.clone()];
        for text in below.into_iter().flatten() {
            lines.extend(wrap(&text, style.width, row.depth * 2 + 4).into_iter().map(|line| style.colors.dim(line)));
        }
    }
    lines
}
