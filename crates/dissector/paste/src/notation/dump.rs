//! Parser for hex and octal dumps with offsets: xxd, hexdump, od, tcpdump, Wireshark, GDB, Netty, hexyl.

use super::row::{Group, MAX_GROUPS, Offset, Row, is_ascii_column, is_border, is_log_line, margin, may_hold_zeros};
use super::text::{Line, is_space, lines, slice, unexpected, unexpected_word};
use super::{MAX_EXPANDED, Part, PasteError, PasteFormat};

const NOTATION: &str = "dump";

/// What a group of digits in a dump represents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum GroupFormat {
    /// Bytes in hex, in order.
    Bytes,
    /// Little-endian words in hex.
    Words,
    /// Little-endian 16-bit words in octal (`od` without options).
    OctalWords,
    /// Bytes in octal (`od -b`).
    OctalBytes,
}

/// Parses a dump. `None` if the text isn't one.
pub(super) fn parse(text: &str) -> Option<Result<Part, PasteError>> {
    let mut all = lines(text, 0..text.len());
    // The first line may be one of hex numbers (`od -t x1c`).
    let escape = all.clone().filter(|line| !line.text.trim().is_empty()).take(2).find_map(find_od_escape);
    if let Some((at, escape)) = escape {
        return Some(Err(unexpected_word(
            text,
            NOTATION,
            at,
            escape,
            "bytes as hex, which `od -A x -t x1` or `xxd` prints: this is `od -c`",
        )));
    }
    loop {
        let line = all.next()?;
        if is_border(line.text) {
            continue;
        }
        if is_annotated(line.text) {
            return None;
        }
        if let Some(row) = Row::read(line) {
            let groups = group_format(&row);
            if is_first_row(&row, groups, all.clone()) {
                return Some(Parser { text, format: DumpFormat::new(groups), bytes: Vec::new() }.parse(row, all));
            }
        }
        if is_plain_hex(line) {
            return None;
        }
    }
}

/// The bytes of a row in the notation of packet analyzers: hex, in order.
pub(super) fn row_bytes(row: &Row<'_>) -> Vec<u8> {
    let format = DumpFormat::new(GroupFormat::Bytes);
    let (count, is_proven) = format.count(row);
    let mut bytes = format.bytes(row, count);
    if !is_proven {
        // An ASCII column that was cut may look like more bytes.
        bytes.truncate(16);
    }
    bytes
}

/// Finds the first escape in the output of `od -c` or `hexdump -c`, which print characters in cells of four columns.
fn find_od_escape(line: Line<'_>) -> Option<(usize, &str)> {
    let offset = line.text.find(is_space).filter(|end| *end > 5);
    let offset = offset.filter(|end| slice(line.text, 0..*end).bytes().all(|byte| byte.is_ascii_hexdigit()));
    // Lines without an offset may be indented instead.
    let start = offset.unwrap_or(line.text.trim_end().len() % 4);
    let (mut found, mut end) = (None, start);
    for cell in slice(line.text, start..line.text.len()).as_bytes().chunks(4) {
        let place = end + cell.iter().take_while(|byte| **byte == b' ').count();
        end += cell.len();
        let is_cell = match (cell, slice(line.text, place..end).as_bytes()) {
            ([b' ', ..], [b'\\', b'0' | b'a' | b'b' | b't' | b'n' | b'v' | b'f' | b'r']) => {
                found = found.or(Some((line.start + place, slice(line.text, place..end))));
                cell.len() == 4
            }
            ([b' ', ..], [high, middle, low]) => [high, middle, low].iter().all(|digit| (b'0'..=b'7').contains(*digit)),
            ([b' ', b' ', b' ', b' '..=b'~'], _) => true,
            // Copying may remove trailing spaces.
            (_, rest) => rest.is_empty(),
        };
        if !is_cell {
            return None;
        }
    }
    found
}

fn group_format(row: &Row<'_>) -> GroupFormat {
    let width = row.groups.first().map_or(2, |group| group.digits.len());
    let octal = || row.groups.iter().all(|group| group.digits.len() == width && group.digits.bytes().all(|b| b < b'8'));
    match (row.offset.is_delimited, width) {
        (false, 6) if row.offset.digits.len() == 7 && octal() => GroupFormat::OctalWords,
        (false, 3) if row.offset.digits.len() == 7 && octal() => GroupFormat::OctalBytes,
        (false, 4 | 8 | 16) => GroupFormat::Words,
        (true, 4..) if is_little_endian(row) => GroupFormat::Words,
        _ => GroupFormat::Bytes,
    }
}

/// Whether the ASCII column proves that groups are little-endian words (`xxd -e`).
fn is_little_endian(row: &Row<'_>) -> bool {
    let is_proven = |groups| DumpFormat::new(groups).count(row).1;
    !is_proven(GroupFormat::Bytes) && is_proven(GroupFormat::Words)
}

/// Whether this is the first line of a dump. A number without a colon could also be data rather than an offset.
fn is_first_row<'a>(row: &Row<'a>, groups: GroupFormat, mut after: impl Iterator<Item = Line<'a>>) -> bool {
    let Some(first) = row.groups.first() else {
        return false;
    };
    if row.offset.is_delimited || row.offset.is_od() {
        return true;
    }
    let next = after.find(|line| !is_border(line.text));
    let following = next.and_then(Row::read);
    if let Some(following) = &following
        && following.offset.digits.len() == row.offset.digits.len()
    {
        let format = DumpFormat::new(groups);
        let (count, _) = format.count(row);
        let shown = format.size(row, count);
        return [16, 8, 10]
            .into_iter()
            .any(|base| offset_delta(&row.offset, &following.offset, base) == Some(shown as u64))
            || row.offset.value(16) == Some(0) && groups == GroupFormat::Bytes;
    }
    let alone = next.is_none_or(|line| line.text.trim() == "*");
    let gap = first.start - row.end_of_groups(0);
    let value = row.offset.value(16).unwrap_or(1);
    match groups {
        GroupFormat::Bytes => alone && first.digits.len() == 2 && (value == 0 || (gap > 1 && value.is_multiple_of(16))),
        _ => alone && row.offset.digits.len() == 6 && first.digits.len() == 4,
    }
}

/// Whether a line has hex bytes and their meaning, as in `0004 = Version`.
pub(super) fn is_annotated(line: &str) -> bool {
    let Some((data, meaning)) = line.split_once(" = ") else { return false };
    let is_hex =
        |word: &str| !word.is_empty() && word.len().is_multiple_of(2) && word.bytes().all(|b| b.is_ascii_hexdigit());
    let data = data.trim();
    data.starts_with(|c: char| c.is_ascii_digit())
        && data.split(' ').all(is_hex)
        && meaning.starts_with(|c: char| c.is_ascii_alphabetic())
}

/// Whether a line before the first offset is data rather than a heading.
fn is_plain_hex(line: Line<'_>) -> bool {
    let words = || line.text.split(is_space).filter(|word| !word.is_empty());
    // PowerShell's Format-Hex prints column numbers.
    let numbered =
        || words().enumerate().all(|(index, word)| usize::from_str_radix(word, 16).is_ok_and(|value| value == index));
    let hex = words().all(|word| word.len() % 2 == 0 && word.bytes().all(|b| b.is_ascii_hexdigit()));
    hex && !(words().take(17).count() == 16 && numbered())
}

fn offset_delta(from: &Offset<'_>, to: &Offset<'_>, base: u32) -> Option<u64> {
    to.value(base)?.checked_sub(from.value(base)?)
}

/// The format of a dump, as far as it is known from the lines parsed so far.
#[derive(Debug, Clone, Copy)]
struct DumpFormat {
    groups: GroupFormat,
    /// Base of the offsets: 8, 10 or 16.
    base: Option<u32>,
    /// Start of the ASCII column, relative to the start of the offset.
    column: Option<usize>,
}

impl DumpFormat {
    fn new(groups: GroupFormat) -> Self {
        Self { groups, base: None, column: None }
    }

    /// The number of bytes in a group.
    fn width(self, group: &Group<'_>) -> usize {
        match self.groups {
            GroupFormat::Bytes | GroupFormat::Words => group.digits.len() / 2,
            GroupFormat::OctalWords => 2,
            GroupFormat::OctalBytes => 1,
        }
    }

    fn is_valid(self, group: &Group<'_>) -> bool {
        match self.groups {
            GroupFormat::Bytes | GroupFormat::Words => group.digits.len().is_multiple_of(2),
            GroupFormat::OctalWords => group.digits.len() == 6 && group.digits.bytes().all(|b| b < b'8'),
            GroupFormat::OctalBytes => group.digits.len() == 3 && group.digits.bytes().all(|b| b < b'8'),
        }
    }

    /// The number of bytes in the first `count` groups.
    fn size(self, row: &Row<'_>, count: usize) -> usize {
        row.groups.iter().take(count).map(|group| self.width(group)).sum()
    }

    fn bytes(self, row: &Row<'_>, count: usize) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.size(row, count));
        for group in row.groups.iter().take(count) {
            let start = bytes.len();
            match self.groups {
                GroupFormat::OctalBytes => {
                    bytes.push(u16::from_str_radix(group.digits, 8).unwrap_or(0) as u8);
                }
                GroupFormat::OctalWords => {
                    bytes.extend((u32::from_str_radix(group.digits, 8).unwrap_or(0) as u16).to_le_bytes());
                }
                GroupFormat::Bytes | GroupFormat::Words => {
                    let (pairs, _) = group.digits.as_bytes().as_chunks::<2>();
                    bytes.extend(pairs.iter().map(|pair| super::hex::byte(*pair)));
                }
            }
            if self.groups == GroupFormat::Words
                && let Some(word) = bytes.get_mut(start..)
            {
                word.reverse();
            }
        }
        bytes
    }

    /// The number of groups in a line that are data rather than ASCII, and whether the ASCII column proves it.
    fn count(self, row: &Row<'_>) -> (usize, bool) {
        let valid = row.groups.iter().take_while(|group| self.is_valid(group)).count();
        let bytes = self.bytes(row, valid);
        match row.count_by_ascii_column(&bytes, |group| self.width(group)) {
            Some(count) => (count, true),
            None => (self.guess_count(row, valid), false),
        }
    }

    fn guess_count(self, row: &Row<'_>, valid: usize) -> usize {
        let unit = separator_width(row);
        let end = row.line.text.trim_end().len();
        let digits = row.groups.first().map_or(0, |group| group.digits.len());
        let max_char_len = if row.line.text.is_ascii() { 1 } else { 3 };
        let mut total = 0;
        for (index, group) in row.groups.iter().take(valid).enumerate() {
            let gap = group.start - row.end_of_groups(index);
            // An extra space may separate the halves of a row. The ASCII column isn't longer than the data.
            let is_middle = total % 4 == 0 && gap == unit + 1;
            let column_fits = end - group.start <= (total + 1) * max_char_len;
            let in_column = self.column.is_some_and(|column| group.start - row.offset.start >= column);
            if index > 0 && (in_column || group.digits.len() > digits || (gap > unit && !is_middle && column_fits)) {
                return index;
            }
            total += self.width(group);
            if group.digits.len() < digits {
                return index + 1;
            }
        }
        valid
    }
}

/// The number of spaces between groups.
fn separator_width(row: &Row<'_>) -> usize {
    match row.groups.as_slice() {
        [first, second, ..] => second.start - first.end,
        _ => 1,
    }
}

struct Parser<'a> {
    text: &'a str,
    format: DumpFormat,
    bytes: Vec<u8>,
}

impl<'a> Parser<'a> {
    fn parse(mut self, first: Row<'a>, rest: impl Iterator<Item = Line<'a>>) -> Result<Part, PasteError> {
        self.reject_ambiguous_words(&first)?;
        let mut source = vec![first.line.range_from(first.offset.start)];
        let mut pending = first;
        let mut repeat = None;
        for line in rest {
            let trimmed = slice(line.text, margin(line.text)..line.text.len()).trim_end();
            if is_border(line.text) || trimmed.starts_with('#') || trimmed.starts_with("//") {
                continue;
            }
            if trimmed == "*" {
                repeat = Some(line.start + line.text.len());
                continue;
            }
            // A number at the end of a sentence isn't the final offset.
            let is_row = |row: &Row<'_>| {
                !row.groups.is_empty()
                    || row.offset.start == margin(line.text)
                    || (row.offset.start, row.offset.digits.len())
                        == (pending.offset.start, pending.offset.digits.len())
            };
            let Some(row) = Row::read(line).filter(is_row) else {
                // Other text is ignored, unless it may be a damaged row or another message.
                if is_log_line(trimmed) || !may_hold_zeros(trimmed) {
                    continue;
                }
                let at = line.start + margin(line.text);
                return Err(unexpected(self.text, NOTATION, at, "an offset, as in the lines before"));
            };
            self.add(&pending, Some(&row), repeat.take().is_some())?;
            source.push(line.range_from(row.offset.start));
            pending = row;
        }
        if let Some(at) = repeat {
            return Err(unexpected(self.text, NOTATION, at, "a line with the offset where the repeat (*) ends"));
        }
        if !pending.groups.is_empty() || !pending.tail(0).trim().is_empty() {
            self.add(&pending, None, false)?;
        }
        let form = if self.format.groups == GroupFormat::Words || self.format.groups == GroupFormat::OctalWords {
            PasteFormat::WordDump
        } else {
            PasteFormat::Dump
        };
        Ok(Part { bytes: self.bytes, format: form, missing: Some(0), source })
    }

    /// Rejects words whose byte order is unknown because no common tool prints them like this.
    fn reject_ambiguous_words(&self, row: &Row<'_>) -> Result<(), PasteError> {
        let Some(group) = row.groups.first() else {
            return Ok(());
        };
        let (is_known, advice) = match self.format.groups {
            GroupFormat::Bytes => (!group.has_prefix || group.digits.len() == 2, "print them with x/…xb"),
            GroupFormat::Words => {
                (row.offset.is_delimited || matches!(row.offset.digits.len(), 6 | 7), "dump with `xxd` or `hexdump -C`")
            }
            _ => (true, ""),
        };
        let expected = || format!("single bytes, because the byte order of these words is unknown: {advice}");
        if is_known {
            Ok(())
        } else {
            Err(unexpected_word(self.text, NOTATION, row.line.start + group.start, group.digits, expected()))
        }
    }

    /// Adds the bytes of a line and checks their number against the next offset.
    fn add(&mut self, row: &Row<'_>, next: Option<&Row<'_>>, repeat: bool) -> Result<(), PasteError> {
        if let Some(last) = row.groups.get(MAX_GROUPS - 1) {
            let at = row.line.start + last.start;
            return Err(unexpected_word(
                self.text,
                NOTATION,
                at,
                last.digits,
                "the end of the line, which is too long",
            ));
        }
        let (mut count, mut is_proven) = self.format.count(row);
        if self.format.groups == GroupFormat::Bytes && row.offset.is_delimited && !is_proven && is_little_endian(row) {
            // Earlier lines must be the same in both byte orders, otherwise they would have shown it.
            self.format.groups = GroupFormat::Words;
            (count, is_proven) = self.format.count(row);
        }
        let Some(next) = next else {
            self.check_rest(row, count, is_proven)?;
            self.bytes.extend(self.format.bytes(row, count));
            return Ok(());
        };
        if repeat {
            self.check_rest(row, count, is_proven)?;
            return self.push_repeated(row, count, next);
        }
        let shown = self.format.size(row, count);
        let bases: &[u32] = match &self.format.base {
            Some(base) => std::slice::from_ref(base),
            // `od` prints octal offsets with seven digits by default.
            None if row.offset.is_od() => &[16, 8, 10],
            None => &[16, 10],
        };
        let steps = || {
            bases.iter().filter_map(|base| {
                Some((*base, usize::try_from(offset_delta(&row.offset, &next.offset, *base)?).ok()?))
            })
        };
        if let Some((base, _)) = steps().find(|(_, step)| *step == shown) {
            self.format.base = Some(base);
            self.push(row, count, shown);
            return Ok(());
        }
        let has_words = matches!(self.format.groups, GroupFormat::Words | GroupFormat::OctalWords);
        if has_words && next.groups.is_empty() && steps().any(|(_, step)| step + 1 == shown) {
            // The last word was padded with a zero byte.
            self.push(row, count, shown - 1);
            return Ok(());
        }
        // Data and ASCII column look alike, but the next offset shows where the data ends.
        let by_offset = || steps().find_map(|(base, step)| Some((base, step, self.groups_with_size(row, step)?)));
        if !is_proven && let Some((base, step, count)) = by_offset() {
            self.format.base = Some(base);
            self.push(row, count, step);
            return Ok(());
        }
        self.check_rest(row, count, is_proven)?;
        Err(self.offset_mismatch(row, next, shown))
    }

    /// The number of groups that together have exactly `size` bytes.
    fn groups_with_size(&self, row: &Row<'_>, size: usize) -> Option<usize> {
        let mut total = 0;
        let valid = row.groups.iter().take_while(|group| self.format.is_valid(group));
        let count = valid
            .take_while(|group| {
                total += self.format.width(group);
                total <= size
            })
            .count();
        (size > 0 && self.format.size(row, count) == size).then_some(count)
    }

    fn push(&mut self, row: &Row<'_>, count: usize, size: usize) {
        let tail = row.tail(count);
        let column = row.line.text.len() - tail.trim_start().len() - row.offset.start;
        if !tail.trim().is_empty() {
            self.format.column = Some(self.format.column.map_or(column, |known| known.min(column)));
        }
        self.bytes.extend(self.format.bytes(row, count).into_iter().take(size));
    }

    /// Checks that the data of a line is followed only by an ASCII column or a comment.
    fn check_rest(&self, row: &Row<'_>, count: usize, is_proven: bool) -> Result<(), PasteError> {
        let tail = row.tail(count);
        let column = tail.trim();
        let bytes = self.format.bytes(row, count);
        let is_marked = ["|", ">", "│", "#", "//", ";"].iter().any(|mark| column.starts_with(mark));
        let gap = tail.len() - tail.trim_start().len();
        let is_apart = gap > separator_width(row).max(1) && column.chars().count() <= bytes.len() + 1;
        let is_column = is_proven || column.is_empty() || is_marked || is_apart || is_ascii_column(&bytes, tail);
        let at = row.line.start + row.line.text.len() - tail.trim_start().len();
        if is_column && !bytes.is_empty() {
            Ok(())
        } else {
            Err(unexpected(self.text, NOTATION, at, "two hex digits, or two spaces before an ASCII column"))
        }
    }

    /// Handles a `*`, which repeats the previous line up to the next offset.
    fn push_repeated(&mut self, row: &Row<'_>, count: usize, next: &Row<'_>) -> Result<(), PasteError> {
        let bytes = self.format.bytes(row, count);
        let at = next.line.start + next.offset.start;
        let base = match self.format.base {
            Some(base) => base,
            None => self.base_of_repeat(row, bytes.len(), next)?,
        };
        self.format.base = Some(base);
        let size = offset_delta(&row.offset, &next.offset, base).unwrap_or(0);
        let is_multiple = size.checked_rem(bytes.len() as u64) == Some(0) && size > 0;
        if !is_multiple {
            let expected = format!("an offset that is a multiple of {} bytes after the repeated line", bytes.len());
            return Err(unexpected_word(self.text, NOTATION, at, next.offset.digits, expected));
        }
        let left = MAX_EXPANDED.saturating_sub(self.bytes.len());
        let Some(size) = usize::try_from(size).ok().filter(|size| *size <= left) else {
            let expected = format!("repeats (*) of at most {} MiB in total", MAX_EXPANDED >> 20);
            return Err(unexpected_word(self.text, NOTATION, at, next.offset.digits, expected));
        };
        self.bytes.extend(bytes.iter().cycle().take(size));
        Ok(())
    }

    /// Determines the base of the offsets if the first line is repeated.
    fn base_of_repeat(&self, row: &Row<'_>, shown: usize, next: &Row<'_>) -> Result<u32, PasteError> {
        if !row.offset.is_od() {
            return Ok(16);
        }
        let fits = |base| {
            offset_delta(&row.offset, &next.offset, base).is_some_and(|step| step.checked_rem(shown as u64) == Some(0))
        };
        match (self.format.groups, fits(8), fits(16)) {
            (GroupFormat::Words, true, true) => {
                let at = next.line.start + next.offset.start;
                let expected = "an offset with a known base: dump with `xxd` or `hexdump -C`, or without repeats (-v)";
                Err(unexpected_word(self.text, NOTATION, at, next.offset.digits, expected))
            }
            (_, true, _) => Ok(8),
            _ => Ok(16),
        }
    }

    #[cold]
    fn offset_mismatch(&self, row: &Row<'_>, next: &Row<'_>, shown: usize) -> PasteError {
        let base = self.format.base.unwrap_or(16);
        let width = row.offset.digits.len();
        let expected_offset = row.offset.value(base).unwrap_or(0).saturating_add(shown as u64);
        let expected_offset = match base {
            8 => format!("{expected_offset:0width$o}"),
            10 => format!("{expected_offset:0width$}"),
            _ => format!("{expected_offset:0width$x}"),
        };
        let restarts = next.offset.value(base) <= row.offset.value(base);
        let hint = if restarts { "; if a second dump starts here, paste one at a time" } else { "" };
        let expected = format!("offset {expected_offset}, because the line before has {shown} bytes{hint}");
        unexpected_word(self.text, NOTATION, next.line.start + next.offset.start, next.offset.digits, expected)
    }
}
