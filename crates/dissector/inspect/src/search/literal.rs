//! A text that every match of a regular expression contains, and where a tree could show it.
//!
//! The text has no [separator](is_separator). In a line of a tree, these characters surround everything that comes from a
//! schema or from the wire. So the text can only be within a name, a label, a string, or one of the formatter's own phrases.

use regex::bytes::Regex;
use regex_syntax::ParserBuilder;
use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, Hir, HirKind};

/// What the formatter writes around the names, labels and strings of an ordinary message. A digit stands for any number.
const PHRASES: &[&str] = &[
    "Frame,RequestHeader,ResponseHeader,size,length,present,tagged_fields,tag_1,compressed,partial_batch,inflated",
    "struct,null (,true (,false (,1 element,2 elements,1 byte ff (,2 bytes ffff (",
    "-1 (valid),0xff (,(compact, n+1),(compact, len+1=1, not UTF-8)",
    "(int16 len=1),(int16 len=-1),(int32 len=1),(int32 len=-1)",
    ", offset 1, offset -1, 2026-01-01T00:00:00.000Z, 1 -> 2 bytes, buffer z1",
    r"\u{ff}",
];
/// How it shows the bytes of a varint, of which there are up to ten.
const VARINT_PHRASE: &str = "(byte 01),(bytes 80 80 80 80 80 80 80 80 80 01)";

/// A text that every match contains, in upper or lower case. None of the formatter's own phrases contains it.
#[derive(Debug, Clone)]
pub(super) struct Literal {
    outline: String,
    /// Finds what the wire has of it if a string shows it.
    on_wire: Regex,
}

impl Literal {
    /// The longest such text, if there is any. A number, for example, has none.
    pub(super) fn of(regex: &Regex) -> Option<Self> {
        let syntax = ParserBuilder::new().utf8(false).build().parse(regex.as_str()).ok()?;
        let mut required = String::new();
        write_required(&mut required, &syntax);
        let text = required.split(is_separator).filter(|text| !may_be_in_phrase(text)).max_by_key(|text| text.len())?;
        let on_wire = Regex::new(&format!("(?i){}", regex::escape(after_escape(text)))).ok()?;
        Some(Self { outline: outline(text), on_wire })
    }

    /// Whether a name or a label may contain it.
    pub(super) fn may_be_in(&self, text: &str) -> bool {
        // Some other letters, such as the Kelvin sign, match ASCII letters if case is ignored.
        !text.is_ascii() || outline(text).contains(&self.outline)
    }

    /// Whether a string in these bytes may contain it, as it is or as it is shown.
    pub(super) fn may_be_on_wire(&self, bytes: &[u8]) -> bool {
        self.on_wire.is_match(bytes)
    }
}

pub(super) fn is_separator(character: char) -> bool {
    !character.is_ascii() || matches!(character, '"' | '\\' | ',' | '(' | ')' | '[' | ']' | '{' | '}')
}

/// Appends what every match contains, in lower case. A separator stands for each part that varies.
fn write_required(out: &mut String, syntax: &Hir) {
    match syntax.kind() {
        HirKind::Literal(literal) => out.extend(literal.0.iter().map(|byte| char::from(byte.to_ascii_lowercase()))),
        HirKind::Class(Class::Unicode(class)) if let Some(letter) = letter_in_any_case(class) => out.push(letter),
        HirKind::Concat(parts) => parts.iter().for_each(|part| write_required(out, part)),
        HirKind::Capture(group) => write_required(out, &group.sub),
        _ => out.push(char::REPLACEMENT_CHARACTER),
    }
}

fn letter_in_any_case(class: &ClassUnicode) -> Option<char> {
    let letter = class.ranges().first()?.start();
    let mut any_case = ClassUnicode::new([ClassUnicodeRange::new(letter, letter)]);
    any_case.try_case_fold_simple().ok()?;
    (any_case == *class).then_some(letter.to_ascii_lowercase())
}

/// A text in lower case, with a `0` for each run of hexadecimal digits. If one text contains another, so do their outlines.
pub(super) fn outline(text: &str) -> String {
    let mut outline = String::with_capacity(text.len());
    for character in text.chars() {
        if !character.is_ascii_hexdigit() {
            outline.push(character.to_ascii_lowercase());
        } else if !outline.ends_with('0') {
            outline.push('0');
        }
    }
    outline
}

fn may_be_in_phrase(text: &str) -> bool {
    let wanted = outline(text);
    let has_text = |phrase: &str| outline(phrase).contains(&wanted);
    // Only the last byte of a varint is below 0x80.
    let has_inner_end = text.as_bytes().windows(4).any(|bytes| matches!(bytes, [b' ', b'0'..=b'7', _, b' ']));
    PHRASES.iter().copied().any(has_text) || !has_inner_end && has_text(VARINT_PHRASE)
}

/// Leaves out a start that may be the end of an escape such as `\n` or `\x1b`, which stands for another byte.
fn after_escape(text: &str) -> &str {
    if let Some(rest) = text.strip_prefix(['n', 'r', 't']) {
        return rest;
    }
    let mut rest = text.strip_prefix('x').unwrap_or(text);
    for _ in 0..2 {
        rest = rest.strip_prefix(|digit: char| digit.is_ascii_hexdigit()).unwrap_or(rest);
    }
    rest
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::pattern::Pattern;

    fn literal(text: &str) -> Option<Literal> {
        Literal::of(Pattern::parse(text, false).unwrap().regex().unwrap())
    }

    #[test]
    fn takes_the_longest_text_that_all_matches_have() {
        for (pattern, expected) in [
            ("Order-4711", "or0r-0"),
            (r"/^(zzq)\d+qqzq?x{2}/", "qqz"),
            (r#""sku": "s12"#, "sku"),
            ("6b 65 79", "0 0 0"),
            ("größe_in_mm", "0_in_mm"),
        ] {
            assert_eq!(literal(pattern).unwrap().outline, expected, "{pattern}");
        }
        for pattern in ["4711", "cafe", "/one|two/", "/(one)?/", "/[kq]/", "ee 83 01", "12 bytes", "10:00:05", "null"] {
            assert!(literal(pattern).is_none(), "{pattern}");
        }
    }

    #[test]
    fn finds_text_that_starts_in_an_escape() {
        for (pattern, wire) in [("name_9", "\name_9"), ("x1bzz", "\x1bzz"), ("bzz", "\x1bzz"), ("kiwi", "\u{212a}IWI")]
        {
            assert!(literal(pattern).unwrap().may_be_on_wire(wire.as_bytes()), "{pattern}");
        }
        assert!(!literal("name_9").unwrap().may_be_on_wire(b"name_8"));
    }
}
