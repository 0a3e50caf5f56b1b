//! Splits text that contains several dumps, such as a log.

use super::array::{OpenArray, comment, is_last_line, json_values};
use super::escapes::starts_with_bytes;
use super::frames::{frame_length, is_chain, starts_with_size};
use super::join::join_frames;
use super::row::{Row, is_border, margin, may_be_log_line, may_hold_zeros};
use super::sentence::{has_number, starts_with_number};
use super::skipped::{Skipped, Source, unread_data};
use super::text::{decode, is_space, lines, slice, suffix};
use super::{
    Part, PasteError, PasteFormat, PastedBytes, base64, bytea, hex, parse, parse_nonempty, parse_text, pieces,
};

/// The dumps in a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastedLog {
    /// At least one dump.
    pub parts: Vec<PastedBytes>,
    /// Why the first invalid dump was skipped.
    pub skipped: Option<PasteError>,
}

impl PastedLog {
    /// Whether a part is long enough for a message and starts like one.
    pub fn has_messages(&self) -> bool {
        self.parts.iter().any(|part| starts_like_message(&part.bytes, part.format, part.missing))
    }
}

/// Parses text like [`parse`], but keeps the dumps of a log apart and ignores everything between them. Also says where
/// the ignored text looks like bytes.
pub fn read_log(input: &[u8]) -> Result<(PastedLog, Option<Skipped>), PasteError> {
    let Some(text) = decode(input) else {
        return Ok((PastedLog { parts: vec![parse(input)?], skipped: None }, None));
    };
    let mut log = match (find_dumps(&text), pieces::parse(&text).map(Log::of)) {
        (Ok(dumps), Some(code)) if code.is_better_than(&dumps) => code,
        (Err(_), Some(code)) => code,
        (Err(error), None) => return Err(pieces::unknown_join(&text).unwrap_or(error)),
        (Ok(dumps), _) => dumps,
    };
    for part in &mut log.parts {
        note_cut_string(&text, part);
    }
    let skipped = Skipped::find(&text, log.source());
    let parts = log.parts.into_iter().map(Part::into_pasted).collect();
    Ok((PastedLog { parts, skipped: log.skipped }, skipped))
}

/// Notes that a string isn't complete, if an ellipsis follows its quote or is its end.
fn note_cut_string(text: &str, part: &mut Part) {
    const ELLIPSES: [&str; 2] = ["...", "…"];
    let Some(source) = part.source.last() else { return };
    if part.format != PasteFormat::Escapes || is_chain(&part.bytes) {
        return;
    }
    let after = suffix(text, source.end).trim_start_matches(['"', '\'', ' ']);
    // In Go, an ellipsis before a bracket passes the bytes of the string as arguments.
    let follows_quote = |ellipsis: &&str| after.strip_prefix(*ellipsis).is_some_and(|rest| !rest.starts_with(')'));
    if ELLIPSES.iter().any(follows_quote) {
        part.missing = None;
        return;
    }
    // Within the quotes, dots may be data. They aren't if the start of the string promises more.
    let promises_more =
        part.bytes.starts_with(&[0]) && frame_length(&part.bytes).is_some_and(|length| length > part.bytes.len());
    let start = ELLIPSES.iter().find_map(|ellipsis| part.bytes.strip_suffix(ellipsis.as_bytes()));
    if promises_more && let Some(start) = start.filter(|start| !start.ends_with(b".")) {
        part.bytes.truncate(start.len());
        part.missing = None;
    }
}

/// A [`PastedLog`] whose parts know their text.
struct Log {
    parts: Vec<Part>,
    skipped: Option<PasteError>,
}

/// Reads a text as a whole or dump by dump, whichever fits better.
fn find_dumps(text: &str) -> Result<Log, PasteError> {
    if let Some(log) = json_log(text) {
        return Ok(log);
    }
    if let Some(Ok(parts)) = bytea::parse(text)
        && parts.len() > 1
    {
        return Ok(Log::of(parts));
    }
    // Large texts that don't start with bytes are logs. Parsing them as a whole would take longer than all of the rest.
    let start = start_of_large(text).map_or(Ok(()), |start| parse_nonempty(start).map(|_| ()));
    let whole = start.and_then(|()| parse_nonempty(text));
    let whole = whole.and_then(|whole| if has_number(text, &whole) { Err(PasteError::Empty) } else { Ok(whole) });
    // Frames have their sizes, so they don't have to be split here.
    let is_complete = whole.as_ref().is_ok_and(|whole| {
        // Only the first of several strings or arrays was read.
        let may_be_first = text.trim().contains('\n') && text.contains(['"', '\'', '[', '{', '<']);
        matches!(whole.format, PasteFormat::Dump | PasteFormat::WordDump) || is_chain(&whole.bytes) && !may_be_first
    });
    let log = if is_complete { None } else { Some(split(text, true)).filter(|log| !log.parts.is_empty()) };
    match (whole, log) {
        (Err(_), Some(log)) => Ok(log),
        (Err(error), None) if is_prose(text, &error) => Err(PasteError::Empty),
        (Ok(whole), Some(log)) if has_more_frames(&log, &whole) => Ok(log),
        (Ok(whole), _) if is_chain(&whole.bytes) => Ok(Log::of(vec![whole])),
        // Several lines are one message, unless each of them starts with a frame size.
        (Ok(whole), Some(log)) if log.parts.len() > 1 && log.parts.iter().all(starts_with_size) => {
            let total: usize = log.parts.iter().map(|part| part.bytes.len()).sum();
            Ok(if total == whole.bytes.len() { log } else { Log::of(vec![whole]) })
        }
        // A number in the words around complete frames isn't more data.
        (Ok(whole), Some(log)) if whole.format == PasteFormat::Hex && has_stray_number(&whole, &log) => Ok(log),
        (whole, _) => Ok(Log::of(vec![whole?])),
    }
}

/// Finds the dumps in the values of JSON objects. `None` if the text is something else, or has none.
fn json_log(text: &str) -> Option<Log> {
    let mut objects = serde_json::Deserializer::from_str(text).into_iter::<serde::de::IgnoredAny>();
    if !text.trim_start().starts_with('{') || !objects.all(|object| object.is_ok()) {
        return None;
    }
    // As the lines of a log, because a dump may continue in the next object.
    let mut values = String::new();
    let mut origins = Vec::new();
    for origin in json_values(text) {
        let value = slice(text, origin.clone());
        let start = values.len();
        let string = serde_json::from_str::<String>(value).ok().and_then(|string| decode(string.as_bytes()));
        match string.filter(|string| string.contains(|c| is_space(c) || c == '\\')) {
            Some(string) => values.push_str(string.trim_end()),
            None if parse_text(value).is_ok_and(|part| may_be_message(&part)) => values.push_str(value),
            None => continue,
        }
        values.push('\n');
        origins.push((start..values.len(), origin));
    }
    let mut log = split(&values, false);
    // Unescaping has changed the positions, so a value counts as read if no data in it was skipped.
    let unread = unread_data(&values, log.source());
    origins
        .retain(|(line, _)| unread.get(unread.partition_point(|at| *at < line.start)).is_none_or(|at| *at >= line.end));
    for part in &mut log.parts {
        part.source.clear();
    }
    log.parts.first_mut()?.source = origins.into_iter().map(|(_, origin)| origin).collect();
    Some(log)
}

/// Whether the lines of a text have complete frames with more bytes than the text yields as a whole.
fn has_more_frames(log: &Log, whole: &Part) -> bool {
    let frames = log.parts.iter().filter(|part| is_chain(&part.bytes));
    frames.map(|part| part.bytes.len()).sum::<usize>() > whole.bytes.len()
}

fn has_stray_number(whole: &Part, log: &Log) -> bool {
    let [part] = log.parts.as_slice() else { return false };
    let frames = part.bytes.as_slice();
    let rest = whole.bytes.strip_prefix(frames).or_else(|| whole.bytes.strip_suffix(frames));
    is_chain(frames) && rest.is_some_and(|rest| rest.len() < 8 && !rest.starts_with(&[0]))
}

/// The first lines of a large text, or a part of the first line if it is longer.
fn start_of_large(text: &str) -> Option<&str> {
    const LARGE: usize = 1 << 20;
    let start = text.get(..text.floor_char_boundary(LARGE)).filter(|start| start.len() < text.len())?;
    Some(start.rfind('\n').map_or(start, |end| slice(start, 0..end)))
}

/// Whether a text already fails to be hex in its first word, which is one of a natural language or a log.
fn is_prose(text: &str, error: &PasteError) -> bool {
    let PasteError::Syntax { what: hex::WHAT, at, .. } = error else { return false };
    let text = suffix(text, margin(text));
    may_be_log_line(text) && !text.chars().take(*at).any(is_space)
}

/// Whether a part may be a message rather than numbers or words in a log. Messages start with zeros, because their size
/// or API key is small.
fn may_be_message(part: &Part) -> bool {
    starts_like_message(&part.bytes, part.format, part.missing)
}

fn starts_like_message(bytes: &[u8], format: PasteFormat, missing: Option<usize>) -> bool {
    let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
    missing != Some(0)
        || bytes.len() >= 8
            && match format {
                PasteFormat::Raw | PasteFormat::Dump | PasteFormat::WordDump | PasteFormat::HexArray => true,
                PasteFormat::DecimalArray => zeros > 1,
                PasteFormat::Hex | PasteFormat::Escapes | PasteFormat::Base64 => zeros > 0,
            }
}

/// Splits a log into dumps. A new one starts after prose or an array, with a log prefix, a quote or a comment outside of
/// arrays, or when offsets start again at 0. `reads_json` is false within JSON, which could otherwise be nested without end.
fn split(text: &str, reads_json: bool) -> Log {
    let mut log = Log::of(Vec::new());
    let (mut start, mut has_rows, mut has_zeros) = (0, false, false);
    let (mut is_data, mut is_wrapped) = (false, false);
    // Messages start with zeros, but their further lines needn't have any.
    let mut follows_piece = false;
    let mut array = OpenArray::default();
    let (mut comment_end, mut was_closing) = (0, false);
    for line in lines(text, 0..text.len()) {
        if is_border(line.text) || line.start < comment_end {
            continue;
        }
        let rest = suffix(line.text, margin(line.text));
        let rest_start = line.start + margin(line.text);
        if comment(rest).is_some() && !has_rows && array.continues_after(text, start..line.start) {
            comment_end = rest_start + comment(suffix(text, rest_start)).unwrap_or(0);
            continue;
        }
        let may_hold_zeros = may_hold_zeros(line.text);
        let row = (has_rows || may_hold_zeros).then_some(line).and_then(Row::read).filter(|row| {
            let has_bytes = row.groups.first().is_some_and(|group| group.digits.len() == 2);
            !row.groups.is_empty() && (row.offset.is_delimited || row.offset.is_od() || has_bytes)
        });
        let was_data = std::mem::replace(&mut is_data, row.is_some() || starts_with_bytes(line.text));
        let continues_base64 =
            is_wrapped && !rest.trim_end().contains(is_space) && rest.trim_end().len().is_multiple_of(4);
        is_wrapped = base64::is_full_line(rest.trim_end());
        let follows_array = std::mem::replace(&mut was_closing, row.is_none() && is_last_line(rest));
        let starts_part = match &row {
            None if follows_array => true,
            None if continues_base64 => false,
            Some(row) => has_rows && row.offset.value(16) == Some(0),
            None => {
                // The first line of data after prose.
                may_hold_zeros && is_data && !was_data
                    || may_be_log_line(rest)
                    // A prompt, a closing bracket or a remark after the data.
                    || rest.starts_with(['$', ')', '~', '❯'])
                    || rest.starts_with('(') && rest.trim_end().ends_with(')')
                    || ["#", "//", "<", "{\"", "\"", "b\"", "b'"].iter().any(|mark| rest.starts_with(mark))
            }
        };
        if starts_part {
            if has_zeros || follows_piece {
                let pieces = log.parts.len();
                log.add(text, start, line.start, has_rows && has_zeros, reads_json);
                follows_piece = log.parts.len() > pieces;
            }
            (start, has_rows, has_zeros) = (line.start, false, false);
        }
        has_zeros |= may_hold_zeros;
        has_rows |= row.is_some();
    }
    if has_zeros || follows_piece {
        log.add(text, start, text.len(), has_rows && has_zeros, reads_json);
    }
    log.parts = join_frames(&log.parts);
    log.parts.retain(|part| may_be_message(part) && !starts_with_number(text, part));
    log
}

impl Log {
    fn of(parts: Vec<Part>) -> Self {
        Self { parts, skipped: None }
    }

    fn source(&self) -> Source {
        self.parts.iter().flat_map(|part| &part.source).cloned().collect()
    }

    /// Whether this reading has more bytes than another, or the same in fewer parts.
    fn is_better_than(&self, other: &Self) -> bool {
        let length = |log: &Self| log.parts.iter().map(|part| part.bytes.len()).sum::<usize>();
        let are_frames = other.parts.iter().all(|part| is_chain(&part.bytes));
        length(self) > length(other)
            || length(self) == length(other) && self.parts.len() < other.parts.len() && !are_frames
    }

    /// Adds a part of the text if it is a dump.
    fn add(&mut self, text: &str, start: usize, end: usize, has_rows: bool, reads_json: bool) {
        let part = slice(text, start..end);
        // Loggers append JSON to a prefix.
        if reads_json
            && let Some(at) = part.find("{\"")
            && let Some(json) = json_log(suffix(part, at))
        {
            return self.parts.extend(json.parts.into_iter().map(|part| part.moved_to(start + at)));
        }
        match parse_text(part).or_else(|error| base64::after_words(part).ok_or(error)) {
            Ok(part) if !part.bytes.is_empty() => self.parts.push(part.moved_to(start)),
            Err(PasteError::Syntax { what, at, line, column, found, expected })
                if has_rows && self.skipped.is_none() =>
            {
                let before = slice(text, 0..start);
                let (at, line) = (at + before.chars().count(), line + before.matches('\n').count());
                self.skipped = Some(PasteError::Syntax { what, at, line, column, found, expected });
            }
            _ => {}
        }
    }
}
