//! Splits a line of pasted hex into margin, log prefix, offset, groups of digits, and ASCII column.

use nom::{
    IResult, Parser,
    branch::alt,
    bytes::complete::{tag, tag_no_case, take_while_m_n, take_while1},
    character::complete::{char, satisfy, space0},
    combinator::{opt, peek, recognize},
    multi::many0_count,
    sequence::{delimited, preceded},
};

use super::text::{Line, is_space, slice, suffix};

/// Maximum number of bytes per line that can have an ASCII column. Bounds the time to search for it.
const MAX_ROW: usize = 256;

/// Maximum number of groups per line. Bounds memory.
pub(super) const MAX_GROUPS: usize = 1 << 20;

/// A sequence of hex digits.
#[derive(Debug, Clone, Copy)]
pub(super) struct Group<'a> {
    pub(super) digits: &'a str,
    /// Start in the line, including `0x`.
    pub(super) start: usize,
    pub(super) end: usize,
    /// Whether `0x` precedes the digits.
    pub(super) has_prefix: bool,
}

/// An offset as printed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Offset<'a> {
    pub(super) digits: &'a str,
    /// Start in the line.
    pub(super) start: usize,
    /// Whether a colon, a table border or a `0x` that the groups lack shows that this can't be data.
    pub(super) is_delimited: bool,
}

impl Offset<'_> {
    /// Whether the offset looks like that of `od` or `hexdump` without options.
    pub(super) fn is_od(&self) -> bool {
        !self.is_delimited && self.digits.len() == 7
    }

    pub(super) fn value(&self, base: u32) -> Option<u64> {
        u64::from_str_radix(self.digits, base).ok()
    }
}

/// A line that starts with an offset.
#[derive(Debug, Clone)]
pub(super) struct Row<'a> {
    pub(super) line: Line<'a>,
    pub(super) offset: Offset<'a>,
    /// End of the offset and its delimiter.
    groups_start: usize,
    pub(super) groups: Vec<Group<'a>>,
}

impl<'a> Row<'a> {
    /// Parses a line. The offset may follow a margin and a log prefix.
    pub(super) fn read(line: Line<'a>) -> Option<Self> {
        let start = margin(line.text);
        Self::read_at(line, start).or_else(|| Self::read_at(line, log_prefix(line.text, start)?))
    }

    fn read_at(line: Line<'a>, start: usize) -> Option<Self> {
        let (rest, (digits, is_delimited)) = offset(suffix(line.text, start)).ok()?;
        let groups_start = line.text.len() - rest.len();
        Some(Self {
            line,
            offset: Offset { digits, start, is_delimited },
            groups_start,
            groups: groups(line.text, groups_start),
        })
    }

    /// The end of the first `count` groups.
    pub(super) fn end_of_groups(&self, count: usize) -> usize {
        match count.checked_sub(1).and_then(|last| self.groups.get(last)) {
            Some(group) => group.end,
            None => self.groups_start,
        }
    }

    /// Everything after the first `count` groups, including space.
    pub(super) fn tail(&self, count: usize) -> &'a str {
        suffix(self.line.text, self.end_of_groups(count))
    }

    /// The number of groups that are data, if an ASCII column proves it. `width` is the number of bytes in a group.
    pub(super) fn count_by_ascii_column(&self, bytes: &[u8], width: impl Fn(&Group<'_>) -> usize) -> Option<usize> {
        let mut total = 0;
        for (index, group) in self.groups.iter().enumerate() {
            total += width(group);
            if total > MAX_ROW {
                return None;
            }
            if is_ascii_column(bytes.get(..total)?, self.tail(index + 1)) {
                return Some(index + 1);
            }
        }
        None
    }
}

/// The length of the margin: space, quote marks (`> `) and table borders.
pub(super) fn margin(line: &str) -> usize {
    let rest = line.trim_start_matches(|c| is_space(c) || matches!(c, '>' | '|' | '│'));
    line.len() - rest.len()
}

/// Whether a line is empty or a horizontal table border.
pub(super) fn is_border(line: &str) -> bool {
    line.chars().all(|c| is_space(c) || matches!(c, '+' | '-' | '|' | '=' | '>' | '\u{2500}'..='\u{257f}'))
}

fn offset(input: &str) -> IResult<&str, (&str, bool)> {
    let digits = take_while_m_n(1, 16, |c: char| c.is_ascii_hexdigit());
    let (rest, (prefix, digits)) = (opt(tag_no_case("0x")), digits).parse(input)?;
    let symbol = delimited((space0, char('<')), take_while_m_n(1, 256, |c| c != '>'), char('>'));
    let mark = alt((
        recognize((opt(symbol), char(':'), peek(alt((satisfy(is_space), end))))),
        recognize((space0, alt((tag("│"), tag("|"))))),
    ));
    let (rest, mark) = opt(mark).parse(rest)?;
    // Some firewalls and older versions of tcpdump print `0x0010` without a colon. Words such as `0x0010 0x0020` are data.
    let is_set_apart = prefix.is_some()
        && digits.len() >= 4
        && digits.ends_with('0')
        && rest.starts_with(is_space)
        && group(rest.trim_start_matches(is_space)).is_ok_and(|(_, (prefix, _))| prefix.is_none());
    let is_delimited = is_set_apart || mark.is_some() && (prefix.is_some() || digits.len() >= 2);
    if !is_delimited {
        peek(alt((satisfy(is_space), end))).parse(rest)?;
        if mark.is_some() || prefix.is_some() || digits.len() < 4 {
            return Err(nom::Err::Error(nom::error::make_error(input, nom::error::ErrorKind::HexDigit)));
        }
    }
    Ok((rest, (digits, is_delimited)))
}

/// Matches the end of the line. Returns a line feed, to be used in place of a character.
fn end(input: &str) -> IResult<&str, char> {
    nom::combinator::eof(input).map(|(rest, _)| (rest, '\n'))
}

/// The groups of hex digits from `at` up to the first other word.
fn groups(line: &str, at: usize) -> Vec<Group<'_>> {
    let mut groups = Vec::new();
    let mut rest = suffix(line, at);
    loop {
        // Some dumps separate the halves of a row with a dash: `00 00-00 00`.
        let gap = rest.trim_start_matches(|c| is_space(c) || c == '┊');
        let gap = if groups.is_empty() {
            gap
        } else {
            gap.strip_prefix('-').map_or(gap, |half| half.trim_start_matches(is_space))
        };
        let Ok((after, (prefix, digits))) = group(gap) else {
            return groups;
        };
        if groups.len() == MAX_GROUPS {
            return groups;
        }
        let end = line.len() - after.len();
        groups.push(Group { digits, start: line.len() - gap.len(), end, has_prefix: prefix.is_some() });
        rest = after;
    }
}

fn group(input: &str) -> IResult<&str, (Option<&str>, &str)> {
    let digits = take_while1(|c: char| c.is_ascii_hexdigit());
    let (rest, found) = (opt(alt((tag("0x"), tag("0X")))), digits).parse(input)?;
    let stop = satisfy(|c| is_space(c) || matches!(c, '-' | '┊' | '│' | '|' | '>'));
    let (rest, _) = peek(alt((stop, end))).parse(rest)?;
    Ok((rest, found))
}

/// Whether `tail` is the ASCII column for `bytes`.
pub(super) fn is_ascii_column(bytes: &[u8], tail: &str) -> bool {
    if bytes.is_empty() || bytes.len() > MAX_ROW {
        return false;
    }
    let column = tail.trim_matches(is_space);
    if column.is_empty() {
        return false;
    }
    if let Some(inside) = between_bars(column)
        && inside.chars().filter(|c| *c != '┊').take(MAX_ROW + 1).count() == bytes.len()
    {
        return true;
    }
    // The column may start with spaces, so try separators of 1 to 3 spaces.
    let starts = (1..=3).filter_map(|gap| tail.get(gap..).filter(|_| slice(tail, 0..gap).chars().all(is_space)));
    starts.chain([column]).any(|text| matches_column(bytes, text.trim_end()))
}

fn between_bars(column: &str) -> Option<&str> {
    let inside = |open, close| column.strip_prefix(open)?.strip_suffix(close);
    inside('|', '|').or_else(|| inside('>', '<')).or_else(|| inside('│', '│')).or_else(|| {
        // hexyl has a border between the halves: `│....│....│`.
        column.strip_prefix('│')
    })
}

fn matches_column(bytes: &[u8], text: &str) -> bool {
    // Wireshark has a space between the halves.
    let without_gap = || text.chars().enumerate().filter(|(index, _)| *index != 8).map(|(_, c)| c);
    let has_gap = bytes.len() > 8 && text.chars().nth(8) == Some(' ');
    matches_ascii(bytes, text.chars()) || (has_gap && matches_ascii(bytes, without_gap()))
}

fn matches_ascii(bytes: &[u8], mut text: impl Iterator<Item = char>) -> bool {
    // Copying may remove trailing spaces.
    bytes.iter().all(|&byte| match text.next() {
        None => byte == b' ',
        Some('.') => true,
        Some(c) => c == char::from(byte) && (b' '..=b'~').contains(&byte),
    }) && text.next().is_none()
}

/// Finds the start of the data in a log line. `None` if the line isn't from a log or has no data.
pub(super) fn log_prefix(line: &str, start: usize) -> Option<usize> {
    let rest = suffix(line, start);
    if !may_be_log_line(rest) {
        return None;
    }
    let mut run = HexRun::default();
    for (at, word) in words(line, start + timestamps_len(rest)) {
        if let Some(found) = run.add(at, word, line) {
            return Some(found);
        }
    }
    run.finish()
}

/// Whether a line may be from a log: it starts with a word, or [`is_log_line`] is true.
pub(super) fn may_be_log_line(rest: &str) -> bool {
    const MAX_WORD: usize = 128;
    // Labels may have a bullet or an arrow, and commands a prompt.
    let label = rest.strip_prefix("-->").or_else(|| rest.strip_prefix("- ")).unwrap_or(rest);
    let label = label.trim_start_matches(|c| is_space(c) || matches!(c, '*' | '$' | '=' | '>' | '!' | '•' | '→' | '←'));
    // The article is also a hex digit.
    let label = label.strip_prefix("A ").or_else(|| label.strip_prefix("a ")).unwrap_or(label);
    let is_word_char = |c: char| c.is_alphanumeric() || "_.()<>-*@\u{fffd}".contains(c);
    let start = slice(label, 0..label.floor_char_boundary(MAX_WORD));
    let word = slice(start, 0..start.find(|c| !is_word_char(c)).unwrap_or(start.len()));
    let next = suffix(label, word.len()).chars().next();
    // A word with digits may also be hex with a typo, or a line of base64.
    let letters = word.split(|c: char| c.is_ascii_digit()).next().unwrap_or_default();
    let is_plain = letters.len() == word.len();
    let is_word = next
        .map_or(is_plain, |c| is_space(c) || matches!(c, ':' | '|') || matches!(c, '=' | ',' | '!' | '?') && is_plain)
        && letters.len() > 1
        && letters.chars().any(|c| c.is_alphabetic() && !c.is_ascii_hexdigit());
    is_word || is_log_line(rest)
}

/// Whether a line is certainly from a log: it starts with a bracket, a syslog level or a timestamp.
pub(super) fn is_log_line(rest: &str) -> bool {
    rest.starts_with(['[', '%']) || timestamps_len(rest) > 0
}

/// Whether a line of a log may contain zero bytes in any notation. All messages start with some, and all dumps with an
/// offset of zeros. Passes over timestamps.
pub(super) fn may_hold_zeros(line: &str) -> bool {
    let line = suffix(line, margin(line));
    let bytes = suffix(line, timestamps_len(line)).as_bytes();
    bytes.starts_with(b"0")
        || bytes.array_windows().any(|window| match window {
            [before, b'0', b'0' | b',' | b' ' | b'x'] => !before.is_ascii_alphanumeric(),
            [_, b'\\', b'0' | b'x' | b'u'] | [_, b'A', b'A'] => true,
            _ => false,
        })
}

/// The length of the timestamps at the start of a line, including brackets.
pub(super) fn timestamps_len(rest: &str) -> usize {
    fn digits(input: &str) -> IResult<&str, &str> {
        take_while1(|c: char| c.is_ascii_digit())(input)
    }
    fn date(input: &str) -> IResult<&str, &str> {
        let mark = || satisfy(|c| matches!(c, '-' | '/'));
        recognize((take_while_m_n(4, 4, |c: char| c.is_ascii_digit()), mark(), digits, mark(), digits, opt(char('T'))))
            .parse(input)
    }
    fn time(input: &str) -> IResult<&str, &str> {
        let zone = recognize((satisfy(|c| matches!(c, '+' | '-')), digits, opt((char(':'), digits))));
        let fraction = || preceded(satisfy(|c| matches!(c, '.' | ',')), digits);
        recognize((digits, char(':'), digits, char(':'), digits, opt(fraction()), opt(alt((tag("Z"), zone)))))
            .parse(input)
    }
    // `10:00:00` could be three bytes. A date before it or a fraction of a second makes it a time.
    fn exact(input: &str) -> IResult<&str, &str> {
        let fraction = (satisfy(|c| matches!(c, '.' | ',')), digits);
        recognize((digits, char(':'), digits, char(':'), digits, fraction, opt(char('Z')))).parse(input)
    }
    // In syslog's format, `Dec 25` could be bytes too. So could a time, unless a word follows.
    let month = (alt((tag("Dec"), tag("Feb"))), space0, digits, space0);
    let syslog: IResult<&str, _> = (opt(month), time, char(' ')).parse(rest);
    if let Ok((after, (month, ..))) = syslog
        && (month.is_some()
            || after.bytes().take_while(u8::is_ascii_alphabetic).any(|letter| !letter.is_ascii_hexdigit()))
    {
        return rest.len() - after.len();
    }
    if !rest.bytes().take("[2026-".len()).any(|byte| matches!(byte, b'-' | b'/' | b':')) {
        return 0;
    }
    let dated = recognize((date, space0, opt(time)));
    let stamp = (opt(char('[')), alt((dated, exact)), opt(char(']')), space0);
    let parsed: IResult<&str, usize> = many0_count(stamp).parse(rest);
    parsed.map_or(0, |(after, _)| rest.len() - after.len())
}

/// The words of a line with their positions, except those in square brackets.
fn words(line: &str, start: usize) -> impl Iterator<Item = (usize, &str)> {
    let mut at = start;
    let mut in_brackets = false;
    suffix(line, start).split(|c: char| is_space(c) || c == '|').filter_map(move |word| {
        let place = at;
        at += word.len() + line.get(at + word.len()..).and_then(|rest| rest.chars().next()).map_or(0, char::len_utf8);
        in_brackets |= word.starts_with('[');
        let skip = in_brackets;
        if word.contains(']') {
            in_brackets = false;
        }
        (!skip && !word.is_empty()).then_some((place, word))
    })
}

/// More hex digits than a number or id in a log has.
const MIN_DIGITS: usize = 20;

/// A sequence of hex words that may be the data of a log line.
#[derive(Default)]
struct HexRun {
    start: Option<usize>,
    pairs: usize,
    digits: usize,
}

impl HexRun {
    /// Adds a word. Returns the start of the data as soon as it is certain.
    fn add(&mut self, at: usize, word: &str, line: &str) -> Option<usize> {
        let start = *self.start.get_or_insert(at);
        // Most words of a log.
        let is_hex = word.starts_with(|c: char| c.is_ascii_hexdigit());
        if !is_hex && !word.bytes().any(|byte| matches!(byte, b'=' | b':')) {
            // The name of the logger may follow the data.
            let data = self.start.filter(|_| self.digits >= MIN_DIGITS);
            *self = Self::default();
            return data;
        }
        let hex = word.strip_prefix("0x").unwrap_or(word).trim_end_matches(',').trim_end_matches("...");
        let plain = hex.bytes().all(|b| b.is_ascii_hexdigit() || matches!(b, b':' | b'-' | b',')) && !hex.is_empty();
        let digits = hex.bytes().filter(u8::is_ascii_hexdigit).count();
        if word.ends_with(':')
            && offset(suffix(line, at)).is_ok_and(|(_, (digits, is_delimited))| is_delimited && digits.len() >= 4)
        {
            return Some(at);
        }
        if plain && digits % 2 == 0 && !word.ends_with(':') {
            self.digits += digits;
            self.pairs = if digits == 2 { self.pairs + 1 } else { 0 };
            return (self.pairs >= 3).then_some(start);
        }
        *self = Self::default();
        // `payload=0000000f003c0002`
        let glued = word.rfind(['=', ':']).map_or(0, |mark| mark + 1);
        let value = suffix(word, glued);
        if glued > 0
            && value.len() >= 8
            && value.len().is_multiple_of(2)
            && value.bytes().all(|b| b.is_ascii_hexdigit())
        {
            (self.start, self.digits) = (Some(at + glued), value.len());
        }
        None
    }

    fn finish(self) -> Option<usize> {
        self.start.filter(|_| self.digits >= 4)
    }
}
