//! `kafkascope schema error`, and `schema show` for enumerations and their codes.

use anyhow::{anyhow, bail};
use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::table::{Align, Table, columns, wrap};
use kafkascope_protocol::protocol::{Catalog, Code, Enumeration, Enumerations, Routine};
use serde_json::{Value, json};

use super::lookup::{Query, Style, joined, unknown};

/// The name of the enumeration of errors.
const ERRORS: &str = "ErrorCode";

/// `schema error`: explains some error codes, or lists all.
pub(super) fn errors(catalog: &Catalog, words: &[String], json: bool, style: Style) -> anyhow::Result<String> {
    let known = enumeration(catalog, ERRORS).ok_or_else(|| unknown(catalog, ERRORS))?;
    if words.is_empty() && !json {
        return Ok(enumeration_text(known, style));
    }
    let codes: Vec<&Code> = match words {
        [] => known.codes.iter().collect(),
        _ => words.iter().map(|word| find_code(catalog, known, word)).collect::<Result<_, _>>()?,
    };
    if json {
        return Ok(format!("{:#}\n", codes.iter().map(|code| code_json(known, code)).collect::<Value>()));
    }
    Ok(codes.iter().map(|code| code_text(known, code, style)).collect::<Vec<_>>().join("\n"))
}

/// `schema show` for a name that isn't a message: an enumeration, maybe with one of its codes, or an error.
pub(super) fn show(catalog: &Catalog, query: Query<'_>, style: Style) -> anyhow::Result<String> {
    let Query { name, code, .. } = query;
    let is_error = code.is_none() && catalog.enumerations().find_error(name).is_some();
    let (known, code, what) = match (enumeration(catalog, name), enumeration(catalog, ERRORS)) {
        (Some(known), _) => (known, code, "an enumeration"),
        (None, Some(errors)) if is_error => (errors, Some(name), "an error code"),
        _ if code.is_some() => bail!("{name:?} is no enumeration; for several errors: kafkascope schema error CODE..."),
        _ => return Err(unknown(catalog, name)),
    };
    if query.version.is_some() {
        bail!("{name} is {what}, which has no versions");
    }
    Ok(match code.map(|word| find_code(catalog, known, word)).transpose()? {
        Some(code) if query.json => format!("{:#}\n", code_json(known, code)),
        Some(code) => code_text(known, code, style),
        None if query.json => enumeration_json(known),
        None => enumeration_text(known, style),
    })
}

/// A remark for a number that was taken as an API key, but could also mean an error.
pub(super) fn error_with_number(catalog: &Catalog, word: &str, style: Style) -> Option<String> {
    let number: i64 = word.parse().ok()?;
    let error = enumeration(catalog, ERRORS)?.code(number)?;
    let text = format!("{number} is also the error code {}: kafkascope schema error {number}", error.name);
    Some(joined(&wrap(&text, style.width, 0)))
}

fn enumeration<'c>(catalog: &'c Catalog, name: &str) -> Option<&'c Enumeration> {
    let name = match &*name.to_ascii_lowercase() {
        "error" | "errors" | "errorcodes" => "errorcode".to_owned(),
        "apis" | "apikeys" => "apikey".to_owned(),
        lower => lower.to_owned(),
    };
    catalog.enumerations().iter().find(|known| known.name.eq_ignore_ascii_case(&name))
}

/// Finds a code by its number or name.
fn find_code<'c>(catalog: &'c Catalog, known: &'c Enumeration, word: &str) -> anyhow::Result<&'c Code> {
    let found = match word.parse() {
        Ok(number) => known.code(number),
        Err(_) if known.name == ERRORS => catalog.enumerations().find_error(word),
        Err(_) => known.codes.iter().find(|code| code.name.eq_ignore_ascii_case(word)),
    };
    found.ok_or_else(
        || if known.name == ERRORS { unknown_error(catalog, known, word) } else { unknown_code(known, word) },
    )
}

fn unknown_code(known: &Enumeration, word: &str) -> anyhow::Error {
    let hint = did_you_mean(word, known.codes.iter().map(|code| code.name.as_str()));
    anyhow!("{0} has no code {word:?}{hint} (to list codes: kafkascope schema show {0})", known.name)
}

fn unknown_error(catalog: &Catalog, errors: &Enumeration, word: &str) -> anyhow::Error {
    let Ok(number) = word.parse::<i64>() else {
        let names = errors.codes.iter().map(|code| code.name.as_str());
        let exceptions = errors.codes.iter().filter_map(|code| Enumerations::java_exception(code.code));
        let hint = if word.ends_with("Exception") { did_you_mean(word, exceptions) } else { did_you_mean(word, names) };
        return anyhow!("unknown error {word:?}{hint} (to list errors: kafkascope schema error)");
    };
    let [first, last] = [errors.codes.first(), errors.codes.last()].map(|code| code.map_or(0, |code| code.code));
    let release = catalog.releases().names.first().copied().unwrap_or_default();
    let hint = if number < first { "; lower codes are a client library's own" } else { "" };
    anyhow!("unknown error code {number}: Kafka {release} has the codes {first} to {last}{hint}")
}

fn exception(known: &Enumeration, code: &Code) -> Option<&'static str> {
    if known.name == ERRORS { Enumerations::java_exception(code.code) } else { None }
}

fn code_text(known: &Enumeration, code: &Code, style: Style) -> String {
    let mut lines = vec![style.colors.heading(&code.name)];
    lines.extend(wrap(&code.about, style.width, 0));
    lines.push(String::new());
    let mut table = Table::new(&[Align::Left, Align::Left]);
    table.row([if known.name == ERRORS { "error code" } else { &known.name }.to_owned(), code.code.to_string()]);
    if let Some(retriable) = code.retriable {
        table.row(["retriable", if retriable { "yes" } else { "no" }].map(str::to_owned));
    }
    if let Some(exception) = exception(known, code) {
        table.row(["exception", exception].map(str::to_owned));
    }
    lines.extend(table.lines(usize::MAX));
    if let Some(Routine { apis, why, .. }) = Routine::of(code.code).filter(|_| known.name == ERRORS) {
        lines.push(String::new());
        lines.extend(wrap(&format!("Routine in {}: {why}.", apis.replace(' ', ", ")), style.width, 0));
    }
    joined(&lines)
}

fn enumeration_text(known: &Enumeration, style: Style) -> String {
    let mut lines = vec![style.colors.heading(&known.name)];
    lines.extend(wrap(&known.about, style.width, 0));
    if let Some(bits) = &known.bits {
        lines.push(format!("A set of bits: kafkascope schema show {bits}"));
    }
    lines.push(String::new());
    let has_retriable = known.codes.iter().any(|code| code.retriable.is_some());
    let mut table = Table::new(&[Align::Right, Align::Left, Align::Left]);
    let shown = if has_retriable { 3 } else { 2 };
    table.row(["code", "name", "retriable"].map(str::to_owned).into_iter().take(shown));
    for code in &known.codes {
        let retriable = if code.retriable == Some(true) { "yes" } else { "no" };
        table.row([code.code.to_string(), code.name.clone(), retriable.to_owned()].into_iter().take(shown));
    }
    let rows = table.lines(usize::MAX);
    let indent = rows.iter().map(|row| columns(row)).max().unwrap_or_default() + 2;
    let mut rows = rows.into_iter();
    lines.extend(rows.next().map(|head| style.colors.dim(head)));
    for (row, code) in rows.zip(&known.codes) {
        // Descriptions are beside the columns, or below them on narrow terminals.
        let is_narrow = indent + 24 > style.width;
        let mut about = wrap(&code.about, style.width, if is_narrow { 8 } else { indent }).into_iter();
        let first = if is_narrow { None } else { about.next() };
        lines.push(first.map_or_else(|| row.clone(), |first| format!("{row:indent$}{}", first.trim_start())));
        lines.extend(about);
    }
    joined(&lines)
}

fn enumeration_json(known: &Enumeration) -> String {
    let codes: Vec<Value> = known.codes.iter().map(|code| code_json(known, code)).collect();
    format!("{:#}\n", json!({ "name": known.name, "about": known.about, "values": codes }))
}

fn code_json(known: &Enumeration, code: &Code) -> Value {
    let mut entry = json!({ "code": code.code, "name": code.name });
    if let Some(object) = entry.as_object_mut() {
        object.extend(code.retriable.map(|retriable| ("retriable".to_owned(), Value::from(retriable))));
        object.extend(exception(known, code).map(|name| ("exception".to_owned(), Value::from(name))));
        if !code.about.is_empty() {
            object.insert("about".to_owned(), Value::from(code.about.clone()));
        }
    }
    entry
}
