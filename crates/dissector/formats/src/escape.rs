//! Keeps text from the wire text: one escaper for each output format. That of JSON is in
//! [`kafkascope_render::json`].
//!
//! In all formats, control and invisible characters are spelled out as in JSON: `\n`, `\u001b`. Only CSV keeps line
//! breaks.

use std::borrow::Cow;
use std::fmt::Write;
use std::path::{Component, Path};

use kafkascope_base::text::{is_printable_ascii, is_unsafe};
use kafkascope_render::json::double_quotes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};

#[cfg(test)]
mod tests;

/// Appends a field of comma-separated values (RFC 4180). Empty text is quoted, to tell it from null. Returns whether a
/// reader gets another text than this one.
pub(crate) fn csv(out: &mut Vec<u8>, text: &str) -> bool {
    let is_one_plain_line = is_printable_ascii(text);
    let visible = if is_one_plain_line { text.into() } else { spelled_out(text, is_unsafe_in_csv) };
    let field = without_formula(&visible);
    let is_changed = field.len() != text.len();
    // Spreadsheets in many locales separate fields with semicolons.
    let has_separator = memchr::memchr3(b'"', b',', b';', text.as_bytes()).is_some()
        || !is_one_plain_line && text.contains(['\n', '\r']);
    if !is_changed && !text.is_empty() && !has_separator {
        out.extend_from_slice(text.as_bytes());
    } else {
        out.push(b'"');
        double_quotes(out, field.as_bytes());
        out.push(b'"');
    }
    is_changed
}

/// Whether a text can't be the cell of a spreadsheet as it is, because it has control characters or is a formula.
pub(crate) fn is_changed_in_cell(text: &str) -> bool {
    without_formula(&spelled_out(text, is_unsafe_in_csv)).len() != text.len()
}

fn is_unsafe_in_csv(character: char) -> bool {
    is_unsafe(character) && !matches!(character, '\n' | '\r')
}

/// Escapes a cell of tab-separated text that is pasted into a spreadsheet.
pub fn spreadsheet_cell(text: &str) -> String {
    let visible = visible(text);
    let cell = without_formula(&visible);
    // A spreadsheet removes quotes around a cell, and then runs what is inside.
    if cell.trim_start().starts_with('"') { format!("\"{}\"", cell.replace('"', "\"\"")) } else { cell.into_owned() }
}

/// Puts an apostrophe in front of text that a spreadsheet would run as a formula.
pub(crate) fn without_formula(text: &str) -> Cow<'_, str> {
    let is_formula = text.trim_start().starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) && text != "-";
    if is_formula && !is_negative_number(text) { format!("'{text}").into() } else { text.into() }
}

/// Spreadsheets read these as numbers. Rust also parses `-inf` and `-nan`, which they don't.
fn is_negative_number(text: &str) -> bool {
    let is_number = |rest: &str| rest.starts_with(|first: char| first.is_ascii_digit()) && rest.parse::<f64>().is_ok();
    text.strip_prefix('-').is_some_and(is_number)
}

/// Escapes text for GitHub Flavored Markdown: within a line, or as a cell of a table.
pub fn markdown(text: &str) -> String {
    let text = visible(text);
    let mut out = String::with_capacity(text.len());
    for (at, character) in text.char_indices() {
        let (before, after) = (text.split_at(at).0, text.split_at(at + character.len_utf8()).1);
        let is_markup = match character {
            '\\' | '`' | '*' | '~' | '<' | '[' | '|' | '&' | '$' => true,
            // Names of errors stay readable: inside a word, an underscore means nothing.
            '_' => {
                let is_word = |neighbor: char| neighbor.is_ascii_alphanumeric();
                !(before.ends_with(is_word) && after.starts_with(is_word))
            }
            // Addresses become links.
            ':' => after.starts_with('/'),
            '.' => before.as_bytes().last_chunk::<3>().is_some_and(|end| end.eq_ignore_ascii_case(b"www")),
            _ => false,
        };
        match character {
            ' ' if before.is_empty() || after.is_empty() => out.push_str("&#32;"),
            // Mail addresses and mentions are recognized after backslashes were removed.
            '@' => out.push_str("@<!-- -->"),
            _ => out.extend(is_markup.then_some('\\').into_iter().chain([character])),
        }
    }
    out
}

/// Writes text as a code span of Markdown, outside of tables.
pub(crate) fn markdown_code(text: &str) -> String {
    let text = visible(text);
    if text.trim_matches(' ').is_empty() {
        return markdown(&text);
    }
    let longest = text.split(|character| character != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest + 1);
    // Parsers remove one space on each side.
    let padding = if text.starts_with(['`', ' ']) || text.ends_with(['`', ' ']) { " " } else { "" };
    format!("{fence}{padding}{text}{padding}{fence}")
}

/// Escapes text for an element of XML 1.0, or an attribute in double quotes.
pub fn xml(text: &str) -> String {
    // XML can't have these two, not even as references.
    let text = visible(text).replace('\u{fffe}', "\\ufffe").replace('\u{ffff}', "\\uffff");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

/// Escapes a message of SARIF 2.1.0, in which `{0}` is a placeholder and `[text](address)` a link.
pub fn sarif_message(text: &str) -> String {
    let text = visible(text).replace('{', "{{").replace('}', "}}");
    // Without a link, viewers would show the backslashes in `orders\[0\]`.
    if text.contains("](") { text.replace('\\', "\\\\").replace('[', "\\[").replace(']', "\\]") } else { text }
}

/// Converts a path to a URI reference (RFC 3986).
pub fn uri(path: &Path) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    const IN_PREFIX: &AsciiSet = &RESERVED.remove(b':').remove(b'/');
    let mut out = String::new();
    for component in path.components() {
        match component {
            // A drive or share of Windows.
            Component::Prefix(prefix) => {
                let prefix = prefix.as_os_str().to_string_lossy().replace('\\', "/");
                out.push_str(if prefix.starts_with('/') { "file:" } else { "file:///" });
                out.extend(percent_encode(prefix.as_bytes(), IN_PREFIX));
            }
            Component::RootDir => out.push('/'),
            _ => {
                out.extend((!out.is_empty() && !out.ends_with('/')).then_some('/'));
                out.extend(percent_encode(component.as_os_str().as_encoded_bytes(), RESERVED));
            }
        }
    }
    out
}

/// Spells out control and invisible characters.
pub fn visible(text: &str) -> Cow<'_, str> {
    spelled_out(text, is_unsafe)
}

/// Spells out some of the characters that aren't printable ASCII.
fn spelled_out(text: &str, is_escaped: fn(char) -> bool) -> Cow<'_, str> {
    if is_printable_ascii(text) || !text.contains(is_escaped) {
        return text.into();
    }
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            _ if !is_escaped(character) => out.push(character),
            '\n' | '\r' | '\t' => out.extend(character.escape_default()),
            _ => {
                for unit in character.encode_utf16(&mut [0; 2]) {
                    // Writing to a string can't fail.
                    let _ = write!(out, "\\u{unit:04x}");
                }
            }
        }
    }
    out.into()
}
