//! Parser for lists of numbers, as in source code and debug output.

use std::ops::Range;

use kafkascope_base::work;
use nom::{
    IResult, Parser,
    branch::alt,
    bytes::complete::{tag, take_while_m_n, take_while1},
    character::complete::{char, space0},
    combinator::{all_consuming, map, opt, recognize, value},
    sequence::{delimited, preceded},
};

use super::dump::is_annotated;
use super::text::{is_space, lines, slice, suffix, unexpected_word};
use super::{Part, PasteError, PasteFormat, escapes};

const WHAT: &str = "array";

/// Parses a list of numbers in brackets. `None` if the text has none.
pub(super) fn parse(text: &str) -> Option<Result<Part, PasteError>> {
    let first = lines(text, 0..text.len()).find(|line| !line.text.trim().is_empty())?;
    if escapes::starts_with_bytes(first.text) || is_annotated(first.text) {
        return None;
    }
    let brackets = match find_array(text)? {
        Ok(brackets) => brackets,
        Err(error) => return Some(Err(error)),
    };
    Some(parse_items(text, &brackets))
}

/// Parses decimal numbers without brackets. `None` if they could also be hex.
pub(super) fn parse_bare(text: &str) -> Option<Result<Part, PasteError>> {
    let mut brackets = Brackets { open: ' ', start: 0, end: text.len(), count: 0, numbers: 0, is_truncated: false };
    let mut style = ListStyle::default();
    for token in Tokens::new(text) {
        match token.kind {
            TokenKind::Item => style.add(number(slice(text, token.start..token.end))?),
            TokenKind::Comma => {}
            TokenKind::Cast => style.cast = true,
            _ => return None,
        }
        brackets.count += 1;
    }
    let is_decimal = style.cast || style.suffix || style.radix(' ') == Radix::Decimal;
    (is_decimal && brackets.count > 1).then(|| parse_items(text, &brackets))
}

/// The strings and innermost arrays of a JSON text, in order.
pub(super) fn json_values(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut open = None;
    Tokens::new(text).filter_map(move |token| {
        let start = match token.kind {
            TokenKind::Open(bracket) => {
                open = (bracket == '[').then_some(token.start);
                return None;
            }
            TokenKind::Text => {
                open = None;
                token.start
            }
            TokenKind::Close(_) => open.take()?,
            _ => return None,
        };
        Some(start..token.end)
    })
}

/// Follows the brackets in a part of a text that grows, and reads each piece only once.
#[derive(Debug, Default)]
pub(super) struct OpenArray {
    read: Range<usize>,
    brackets: usize,
    /// The last word is a number, or a bracket has just opened. Classes and functions have brackets too.
    is_among_numbers: bool,
}

impl OpenArray {
    /// Whether the part ends within an array of numbers.
    pub(super) fn continues_after(&mut self, text: &str, part: Range<usize>) -> bool {
        if part.start != self.read.start {
            *self = Self { read: part.start..part.start, ..Self::default() };
        }
        let piece = slice(text, self.read.end..part.end);
        for token in Tokens::new(piece) {
            match token.kind {
                TokenKind::Open('[' | '{' | '(') => {
                    self.brackets += 1;
                    self.is_among_numbers = true;
                }
                TokenKind::Close(']' | '}' | ')') => {
                    self.brackets = self.brackets.saturating_sub(1);
                    self.is_among_numbers = false;
                }
                TokenKind::Comma | TokenKind::Cast => {}
                _ => self.is_among_numbers = number(slice(piece, token.start..token.end)).is_some(),
            }
        }
        self.read = part;
        self.brackets > 0 && self.is_among_numbers
    }
}

/// Whether a line closes an array that an earlier one has opened.
pub(super) fn is_last_line(line: &str) -> bool {
    let code = line.trim_end_matches(|c| is_space(c) || matches!(c, ';' | ',' | ')'));
    code.ends_with([']', '}']) && !code.contains(['[', '{'])
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TokenKind {
    Open(char),
    Close(char),
    Comma,
    Semicolon,
    /// A number or another word.
    Item,
    /// A string in double quotes or with a prefix, as in `b'…'`.
    Text,
    /// `(byte)`
    Cast,
    /// A backslash outside of quotes.
    Backslash,
}

#[derive(Debug, Clone, Copy)]
struct Token {
    kind: TokenKind,
    start: usize,
    end: usize,
}

/// Splits source code into tokens. Skips comments and JSON keys (`"data":`).
struct Tokens<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Tokens<'a> {
    fn new(text: &'a str) -> Self {
        Self { text, at: 0 }
    }
}

impl Iterator for Tokens<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        loop {
            let rest = suffix(self.text, self.at);
            let bare = rest.trim_start_matches(is_space);
            let start = self.text.len() - bare.len();
            let first = bare.chars().next()?;
            if matches!(first, '/' | '#' | '-')
                && let Some(comment) = comment(bare)
            {
                self.at = start + comment;
                continue;
            }
            let (kind, length) = match first {
                '(' => match cast(bare) {
                    Ok((after, ())) => (TokenKind::Cast, bare.len() - after.len()),
                    Err(_) => (TokenKind::Open('('), 1),
                },
                '[' | '{' => (TokenKind::Open(first), 1),
                '<' => (TokenKind::Open('<'), if bare.starts_with("<Buffer") { "<Buffer".len() } else { 1 }),
                ']' | '}' | ')' | '>' => (TokenKind::Close(first), 1),
                ',' => (TokenKind::Comma, 1),
                ';' => (TokenKind::Semicolon, 1),
                '\\' => (TokenKind::Backslash, 1),
                '"' => {
                    let length = quoted(bare, '"');
                    if let Some(key) = suffix(bare, length).trim_start_matches(is_space).strip_prefix(':') {
                        self.at = self.text.len() - key.len();
                        continue;
                    }
                    (TokenKind::Text, length)
                }
                '\'' => (TokenKind::Item, quoted(bare, '\'')),
                _ => {
                    let word = bare.find(|c: char| {
                        !c.is_ascii_alphanumeric()
                            && (is_space(c)
                                || matches!(
                                    c,
                                    '[' | '{' | '(' | '<' | ']' | '}' | ')' | '>' | ',' | ';' | '"' | '\'' | '\\'
                                ))
                    });
                    let length = word.unwrap_or(bare.len()).max(first.len_utf8());
                    let after = suffix(bare, length);
                    let is_prefix = length <= 2 && slice(bare, 0..length).bytes().all(|b| b.is_ascii_alphabetic());
                    match after.chars().next().filter(|c| is_prefix && matches!(c, '"' | '\'')) {
                        Some(quote) => (TokenKind::Text, length + quoted(after, quote)),
                        None => (TokenKind::Item, length),
                    }
                }
            };
            work::add(length);
            self.at = start + length;
            return Some(Token { kind, start, end: self.at });
        }
    }
}

/// The length of the comment that the text starts with.
pub(super) fn comment(text: &str) -> Option<usize> {
    if text.starts_with("//") || text.starts_with('#') || text.starts_with("-- ") {
        return Some(text.find('\n').unwrap_or(text.len()));
    }
    let inside = text.strip_prefix("/*")?;
    Some(inside.find("*/").map_or(text.len(), |end| end + 4))
}

/// The length of a quoted string, or of the quote alone if the string doesn't end on the same line.
fn quoted(text: &str, quote: char) -> usize {
    let mut escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        work::add(1);
        match c {
            '\n' => break,
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            _ if c == quote => return at + 1,
            _ => {}
        }
    }
    1
}

fn cast(input: &str) -> IResult<&str, ()> {
    let name = alt((
        alt((tag("unsigned char"), tag("signed char"), tag("uint8_t"), tag("int8_t"), tag("sbyte"), tag("jbyte"))),
        alt((tag("Byte"), tag("byte"), tag("char"), tag("u8"), tag("i8"))),
    ));
    value((), delimited((char('('), space0), name, (space0, char(')')))).parse(input)
}

/// A pair of brackets and the number of items directly inside.
#[derive(Debug, Clone, Copy)]
struct Brackets {
    open: char,
    start: usize,
    end: usize,
    count: usize,
    /// Number of items that are numbers.
    numbers: usize,
    /// Whether the rest was not printed.
    is_truncated: bool,
}

/// Maximum nesting of brackets. Text with more isn't an array.
const MAX_NESTED: usize = 1 << 10;

/// Brackets that contain mostly numbers. Only those that matter are kept, since the input may have any number of them.
#[derive(Default)]
struct Candidates {
    /// The first brackets with the most items.
    largest: Option<Brackets>,
    /// Number of brackets with several items.
    several: usize,
    /// The second brackets with several items.
    second: Option<Brackets>,
}

impl Candidates {
    fn add(&mut self, brackets: Brackets) {
        // Mostly words: this isn't an array with a few typos.
        if brackets.numbers * 2 <= brackets.count {
            return;
        }
        if self.largest.is_none_or(|largest| brackets.count > largest.count) {
            self.largest = Some(brackets);
        }
        if brackets.count > 1 {
            self.several += 1;
            if self.several == 2 {
                self.second = Some(brackets);
            }
        }
    }
}

/// Finds the brackets around the array: those with the most items. Others may contain its length, as in `pkt[15] = …`.
fn find_array(text: &str) -> Option<Result<Brackets, PasteError>> {
    let mut open: Vec<Brackets> = Vec::new();
    let mut found = Candidates::default();
    let mut last_outside = 0;
    for token in Tokens::new(text) {
        match token.kind {
            TokenKind::Backslash if suffix(text, token.end).trim_start_matches([' ', '\t', '\r']).starts_with('\n') => {
            }
            TokenKind::Backslash => return None,
            TokenKind::Open(bracket) => {
                if open.len() == MAX_NESTED {
                    return None;
                }
                let (start, end) = (token.end, text.len());
                open.push(Brackets { open: bracket, start, end, count: 0, numbers: 0, is_truncated: false });
            }
            TokenKind::Close(bracket) => {
                if open.last().is_some_and(|brackets| closes(brackets.open, bracket))
                    && let Some(brackets) = open.pop()
                {
                    found.add(Brackets { end: token.start, ..brackets });
                }
            }
            TokenKind::Item | TokenKind::Text => match open.last_mut() {
                Some(brackets) if brackets.is_truncated => {}
                Some(brackets) if omission(suffix(text, token.start)).is_some() => brackets.is_truncated = true,
                Some(brackets) => {
                    brackets.numbers += usize::from(is_like_number(slice(text, token.start..token.end), brackets.open));
                    brackets.count += 1;
                }
                None if token.kind == TokenKind::Text
                    || number(slice(text, token.start..token.end).trim_end_matches('.')).is_some() =>
                {
                    last_outside = token.start;
                }
                None => {}
            },
            TokenKind::Comma | TokenKind::Semicolon | TokenKind::Cast => {}
        }
    }
    // Truncated input may have unclosed brackets.
    for brackets in open {
        found.add(brackets);
    }
    let largest = found.largest?;
    // Numbers in a log prefix, or the length of a string: `[1] sent: 00 00`, `string(8) "…"`.
    if (largest.count == 1 || largest.numbers < largest.count) && last_outside > largest.end {
        return None;
    }
    match found.second {
        Some(second) if largest.count > 1 => {
            let bracket = slice(text, second.start - 1..second.start);
            Some(Err(unexpected_word(
                text,
                WHAT,
                second.start - 1,
                bracket,
                "a single array, but a second one starts here",
            )))
        }
        _ => Some(Ok(largest)),
    }
}

fn closes(open: char, close: char) -> bool {
    matches!((open, close), ('[', ']') | ('{', '}') | ('(', ')') | ('<', '>'))
}

/// Whether a word is a number, possibly with a typo. Outside of `<…>`, `dead` is a word rather than a hex number.
fn is_like_number(word: &str, open: char) -> bool {
    let is_word = word.len() > 2 && open != '<' && word.bytes().all(|b| b.is_ascii_alphabetic());
    let is_typo = word.starts_with(|c: char| c.is_ascii_digit()) && word.bytes().all(|b| b.is_ascii_alphanumeric());
    is_typo || (!is_word && number(word).is_some())
}

/// Whether a word is a number that can't be taken for a word, as `add` can.
pub(super) fn is_byte_literal(word: &str) -> bool {
    (word.len() == 2 || !word.starts_with(char::is_alphabetic)) && number(word).is_some()
}

/// A number in the notation of the input.
#[derive(Debug, Clone, Copy)]
struct Number<'a> {
    negative: bool,
    notation: Notation,
    digits: &'a str,
    suffix: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Notation {
    /// Digits only: decimal or hex.
    Plain,
    /// `0x…`
    Hex,
    /// `0b…`
    Binary,
    /// `'…'`
    Character,
}

fn number(word: &str) -> Option<Number<'_>> {
    let is_plain = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_plain && !word.starts_with("0b") && !word.starts_with("0B") {
        // A fast path for most numbers.
        return Some(Number { negative: false, notation: Notation::Plain, digits: word, suffix: false });
    }
    let suffix = opt((opt(char('_')), alt((tag("u8"), tag("i8"), tag("uy"), tag("U"), tag("u")))));
    let hex = || take_while1(|c: char| c.is_ascii_hexdigit());
    let binary = take_while_m_n(3, 8, |c| matches!(c, '0' | '1'));
    let body = alt((
        map(preceded(alt((tag("0x"), tag("0X"))), hex()), |digits| (Notation::Hex, digits)),
        map(preceded(alt((tag("0b"), tag("0B"))), binary), |digits| (Notation::Binary, digits)),
        map(recognize((char('\''), take_while1(|_| true))), |digits| (Notation::Character, digits)),
        map(hex(), |digits| (Notation::Plain, digits)),
    ));
    let sign = opt(alt((char('-'), char('\u{2212}'))));
    let parsed: IResult<&str, _> = all_consuming((sign, body, suffix)).parse(word);
    let (_, (sign, (notation, digits), suffix)) = parsed.ok()?;
    if notation == Notation::Character && escapes::character(digits).is_none() {
        return None;
    }
    Some(Number { negative: sign.is_some(), notation, digits, suffix: suffix.is_some() })
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Radix {
    Decimal,
    Hex,
}

/// Properties of the numbers in a list, which determine the base of those without a prefix.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent observations")]
struct ListStyle {
    prefix: bool,
    letter: bool,
    negative: bool,
    leading_zero: bool,
    one_digit: bool,
    three_digits: bool,
    odd_and_long: bool,
    longest: usize,
    comma: bool,
    cast: bool,
    suffix: bool,
}

impl ListStyle {
    fn add(&mut self, number: Number<'_>) {
        self.suffix |= number.suffix;
        self.negative |= number.negative;
        if number.notation != Notation::Plain {
            self.prefix = true;
            return;
        }
        let length = number.digits.len();
        self.letter |= !number.digits.bytes().all(|b| b.is_ascii_digit());
        self.leading_zero |= length > 1 && number.digits.starts_with('0');
        self.one_digit |= length == 1;
        self.three_digits |= length == 3;
        self.odd_and_long |= length > 3 && length % 2 == 1;
        self.longest = self.longest.max(length);
    }

    /// The base of numbers without a prefix. `open` is the opening bracket, or a space if there is none.
    fn radix(&self, open: char) -> Radix {
        let in_brackets = open != ' ';
        let decimal = if self.letter || (open == '<' && !self.comma) {
            false
        } else if self.prefix || self.suffix || self.cast {
            in_brackets || self.cast || self.suffix
        } else if self.longest > 3 {
            self.negative || (self.odd_and_long && in_brackets)
        } else if self.negative || self.three_digits {
            true
        } else if self.leading_zero && !self.one_digit {
            false
        } else {
            in_brackets || (self.one_digit && !self.leading_zero)
        };
        if decimal { Radix::Decimal } else { Radix::Hex }
    }
}

/// The text after an ellipsis that stands for the rest of the array, as in `... 50 more bytes>` (Node.js) or `...]`.
fn omission(text: &str) -> Option<&str> {
    let rest = text.strip_prefix("...").or_else(|| text.strip_prefix('…'))?.trim_start_matches(' ');
    let after = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    let is_end = rest.is_empty() || rest.starts_with([']', '}', ')', '>', '\n']);
    (is_end || after.len() < rest.len() && after.starts_with(" more ")).then_some(rest)
}

fn parse_items(text: &str, brackets: &Brackets) -> Result<Part, PasteError> {
    let inside = slice(text, 0..brackets.end);
    let tokens = || Tokens { text: inside, at: brackets.start };
    let mut style = ListStyle::default();
    for token in tokens() {
        match token.kind {
            TokenKind::Item => {
                if let Some(number) = number(slice(text, token.start..token.end)) {
                    style.add(number);
                }
            }
            TokenKind::Comma => style.comma = true,
            TokenKind::Cast => style.cast = true,
            _ => {}
        }
    }
    // A binary of Erlang is decimal, even if it has only one byte and so no comma.
    style.comma |= slice(text, 0..brackets.start).ends_with("<<");
    let radix = style.radix(brackets.open);
    let mut bytes = Vec::with_capacity(brackets.count);
    let mut missing = Some(0);
    let mut end = brackets.end;
    for token in tokens() {
        let word = slice(text, token.start..token.end);
        match token.kind {
            TokenKind::Item => match number(word) {
                Some(number) => push_number(text, token.start, word, number, radix, &mut bytes)?,
                None if word.starts_with("...") || word.starts_with('…') => {
                    if let Some(rest) = omission(suffix(text, token.start)) {
                        missing = rest.split(' ').next().and_then(|count| count.parse().ok());
                        end = token.start;
                        break;
                    }
                    let expected = "all bytes, but the output was truncated here";
                    return Err(unexpected_word(text, WHAT, token.start, word, expected));
                }
                None => return Err(unexpected_word(text, WHAT, token.start, word, expected(radix))),
            },
            TokenKind::Comma | TokenKind::Cast | TokenKind::Backslash => {}
            _ => return Err(unexpected_word(text, WHAT, token.start, word, expected(radix))),
        }
    }
    let form = if radix == Radix::Decimal && !style.prefix { PasteFormat::DecimalArray } else { PasteFormat::HexArray };
    Ok(Part { missing, ..Part::new(bytes, form, brackets.start..end) })
}

fn expected(radix: Radix) -> &'static str {
    match radix {
        Radix::Decimal => "a number from -128 to 255",
        Radix::Hex => "a byte of two hex digits",
    }
}

fn push_number(
    text: &str,
    at: usize,
    word: &str,
    number: Number<'_>,
    radix: Radix,
    bytes: &mut Vec<u8>,
) -> Result<(), PasteError> {
    let unexpected = |expected: &str| Err(unexpected_word(text, WHAT, at, word, expected));
    let parse =
        |base| i16::from_str_radix(number.digits, base).ok().map(|value| if number.negative { -value } else { value });
    let value = match (number.notation, radix) {
        (Notation::Character, _) => match escapes::character(number.digits) {
            Some(byte) => Some(i16::from(byte)),
            None => return unexpected("a single-byte character in quotes"),
        },
        (Notation::Binary, _) => parse(2),
        (Notation::Plain, Radix::Decimal) => parse(10),
        (Notation::Hex, _) if number.negative || number.digits.len() < 3 => parse(16),
        (Notation::Hex, _) | (Notation::Plain, Radix::Hex) => {
            let (pairs, odd) = number.digits.as_bytes().as_chunks::<2>();
            if !odd.is_empty() || number.negative {
                return unexpected("an even number of hex digits");
            }
            bytes.extend(pairs.iter().map(|pair| super::hex::byte(*pair)));
            return Ok(());
        }
    };
    match value {
        Some(value @ 0..=255) => bytes.push(value.cast_unsigned() as u8),
        Some(value @ -128..0) => bytes.push((value + 256).cast_unsigned() as u8),
        _ => return unexpected("a number that fits in a byte, from -128 to 255"),
    }
    Ok(())
}
