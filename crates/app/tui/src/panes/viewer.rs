//! A viewer for long values: wrapped text, JSON indented, with its bytes.

mod headers;

use std::ops::Range;
use std::sync::Arc;

use kafkascope_base::units::byte_count;
use kafkascope_config::action::Motion;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_inspect::node_path::node_in_value;
use kafkascope_protocol::dissect::{DecodedValue, Span};
use kafkascope_render::regions::Region;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Clear, Widget};
use unicode_width::UnicodeWidthChar;

use self::headers::Headers;
use crate::draw::scroll::Scroll;
use crate::draw::text::{Pen, draw_title};
use crate::draw::theme::Theme;
use crate::message::offsets::Offsets;
use crate::message::pattern::Pattern;
use crate::message::value_text::{Token, ValueText, json_path};

/// An open value.
#[derive(Debug)]
pub(crate) struct Viewer<'p> {
    title: String,
    /// The headers of the record that the value is in.
    headers: Headers,
    message: Arc<DecodedMessage<'p>>,
    node: u32,
    /// The shown bytes, without a length prefix.
    span: Span,
    /// `None` for binary data, of which only the bytes are shown.
    text: Option<ValueText>,
    /// What was decoded from the bytes, if they aren't the text themselves.
    decoded: Option<String>,
    /// The line whose bytes were looked up last, and their range.
    highlighted: Option<(Line, (usize, usize))>,
    /// The text or, if there is none, rows of bytes. Wrapped for `width`.
    lines: Vec<Line>,
    width: u16,
    height: u16,
    /// The cursor's line determines which bytes are highlighted.
    scroll: Scroll,
    /// Where the text matches, as offsets in it, and the current match.
    matches: Vec<(usize, usize)>,
    current: Option<usize>,
}

/// A line as shown: a part of the text, or of the bytes if there is no text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Line {
    start: usize,
    end: usize,
    /// Columns before a line that continues the previous one.
    indent: u16,
}

/// Where the parts of the viewer are.
struct Parts {
    title: Rect,
    headers: Rect,
    lines: Rect,
    bytes: Rect,
    /// Bytes in a row.
    per_row: u16,
}

/// Longer values are cut.
const MAX_CONTENT: usize = 1 << 20;
const MAX_MATCHES: usize = 100_000;
/// Width from which the bytes are beside the text, not below it.
const BESIDE: u16 = 100;
/// Width from which there are 16 bytes per row beside the text.
const WIDE: u16 = 150;

impl<'p> Viewer<'p> {
    /// Opens a value if it's a text or bytes.
    pub(crate) fn new(message: &Arc<DecodedMessage<'p>>, node: u32) -> Option<Self> {
        let (content, span) = (message.content(node)?, message.span(node)?);
        let decoded = message.describer().decoded(node as usize).and_then(|decoded| decoded.value);
        let decoded = decoded.map(|(DecodedValue::Text(text) | DecodedValue::Json(text))| text);
        let parent = message.parent(node).map_or_default(|parent| message.name(parent));
        let name = format!("{} {parent} {}", message.reference(), message.name(node));
        let shown = content.get(..MAX_CONTENT).unwrap_or(content);
        // The end may be in the middle of a character.
        let shown = match std::str::from_utf8(shown) {
            Err(error) if shown.len() < content.len() && error.error_len().is_none() => {
                shown.get(..error.valid_up_to()).unwrap_or(shown)
            }
            _ => shown,
        };
        let literal = ValueText::new(shown);
        let text = decoded.as_ref().map_or_else(|| literal.clone(), |decoded| ValueText::new(decoded.as_bytes()));
        // JSON with a schema id is its own text, and every line has its exact bytes.
        let is_literal = literal.as_ref().map(|text| &text.text) == text.as_ref().map(|text| &text.text);
        let (text, decoded) = if is_literal { (literal, None) } else { (text, decoded) };
        let mut title = format!("{name}, {}", byte_count(content.len() as u64));
        title += match &text {
            Some(text) if text.is_json => ", JSON",
            Some(_) => "",
            None => ", binary",
        };
        if shown.len() < content.len() {
            title = format!("{title}, only the first {} shown", byte_count(shown.len() as u64));
        }
        Some(Self {
            title,
            headers: Headers::of(message, node),
            message: Arc::clone(message),
            node,
            span: Span { start: span.end().saturating_sub(content.len() as u32), len: shown.len() as u32, ..span },
            text,
            decoded,
            highlighted: None,
            lines: Vec::new(),
            width: 0,
            height: 0,
            scroll: Scroll::default(),
            matches: Vec::new(),
            current: None,
        })
    }

    fn content(&self) -> &[u8] {
        self.message.tree.bytes(&self.message.frame, self.span)
    }

    pub(crate) fn apply(&mut self, motion: Motion) {
        self.scroll.apply(motion, self.lines.len() as u64, self.height.into());
    }

    pub(crate) fn scroll(&mut self, down: bool, rows: u64) {
        self.scroll.scroll(down, rows, self.lines.len() as u64, self.height.into());
    }

    /// Searches from the cursor on. Returns a text for the user.
    pub(crate) fn search(&mut self, name: &str, pattern: &Pattern) -> Result<String, String> {
        let text = self.text.as_ref();
        if pattern.regex().is_none() && self.decoded.is_some() {
            return Err("only text can be found in decoded values".to_owned());
        }
        let mut ranges: Vec<(usize, usize)> = Vec::new();
        if let Some(regex) = pattern.regex() {
            let searched = text.map_or(self.content(), |text| text.text.as_bytes());
            let found = regex.find_iter(searched).filter(|found| !found.is_empty());
            ranges.extend(found.take(MAX_MATCHES).map(|found| (found.start(), found.end())));
        }
        // Hex pairs that the value has as text are meant as text.
        if let Some(bytes) = pattern.bytes()
            && ranges.is_empty()
            && self.decoded.is_none()
        {
            let target = |at: usize| text.map_or(at, |text| text.target(at));
            let found = memchr::memmem::find_iter(self.content(), bytes).take(MAX_MATCHES);
            ranges.extend(found.map(|at| (target(at), target(at + bytes.len()))));
        }
        self.matches = ranges;
        let start = self.lines.get(self.scroll.cursor as usize).map_or(0, |line| line.start);
        let next = self.matches.partition_point(|(at, _)| *at < start);
        self.current = if next < self.matches.len() { Some(next) } else { Some(0) };
        self.show_match().ok_or_else(|| format!("{name} not found in this value"))
    }

    /// Takes over the search of the panes, at the match that has these bytes.
    pub(crate) fn continue_search(&mut self, pattern: &Pattern, found: Span) {
        let in_content = found.start.saturating_sub(self.span.start) as usize;
        let start = self.text.as_ref().map_or(in_content, |text| text.target(in_content));
        if self.search("", pattern).is_ok() {
            self.current = self.matches.iter().position(|(at, _)| *at >= start).or(self.current);
            self.show_match();
        }
    }

    /// Goes to the next or previous match.
    pub(crate) fn next_match(&mut self, forward: bool) -> Option<String> {
        let count = self.matches.len();
        let current = self.current.filter(|_| count > 0)?;
        self.current = Some((current + if forward { 1 } else { count - 1 }) % count);
        self.show_match()
    }

    fn show_match(&mut self) -> Option<String> {
        let current = self.current?;
        let (at, _) = self.matches.get(current).copied()?;
        let line = self.lines.partition_point(|line| line.start <= at).saturating_sub(1);
        self.scroll.jump(line as u64, self.lines.len() as u64, self.height.into());
        Some(format!("match {} of {}", current + 1, self.matches.len()))
    }

    /// Divides the area of the viewer.
    fn parts(&self, area: Rect) -> Parts {
        let title = Rect { height: area.height.min(1), ..area };
        let headers = Rect { y: title.bottom(), height: self.headers.height(area.height - title.height), ..area };
        let area = Rect { y: headers.bottom(), height: area.bottom() - headers.bottom(), ..area };
        if self.text.is_none() {
            let per_row = [32, 16, 8].into_iter().find(|count| hex_width(*count) <= area.width).unwrap_or(4);
            return Parts { title, headers, lines: area, bytes: area, per_row };
        }
        if area.width >= BESIDE {
            let per_row = if area.width >= WIDE { 16 } else { 8 };
            let width = area.width - hex_width(per_row) - 2;
            let right = Rect { x: area.x + width + 2, width: hex_width(per_row), ..area };
            return Parts { title, headers, lines: Rect { width, ..area }, bytes: right, per_row };
        }
        let below = if area.height < 9 { 0 } else { area.height / 3 };
        let above = Rect { height: area.height - below, ..area };
        let per_row = if area.width >= hex_width(16) { 16 } else { 8 };
        Parts { title, headers, lines: above, bytes: Rect { y: above.bottom(), height: below, ..area }, per_row }
    }

    /// Wraps the value for an area, scrolls to the cursor, and finds the bytes of its line.
    pub(crate) fn lay_out(&mut self, area: Rect) {
        let Parts { lines: area, per_row, .. } = self.parts(area);
        if self.width != area.width {
            // The same text stays selected.
            let at = self.lines.get(self.scroll.cursor as usize).map_or(0, |line| line.start);
            let len = self.content().len();
            let row = |start| Line { start, end: (start + usize::from(per_row)).min(len), indent: 0 };
            self.width = area.width;
            self.lines = match &self.text {
                Some(text) => wrap(&text.text, usize::from(area.width).saturating_sub(2).max(1)),
                None => (0..len).step_by(per_row.into()).map(row).collect(),
            };
            self.scroll.cursor = self.lines.partition_point(|line| line.start <= at).saturating_sub(1) as u64;
        }
        self.height = area.height;
        self.scroll.reveal_cursor(self.lines.len() as u64, area.height.into());
        let line = self.lines.get(self.scroll.cursor as usize).copied();
        if line != self.highlighted.map(|(known, _)| known) {
            self.highlighted = line.map(|line| (line, self.bytes_of(line).unwrap_or_default()));
        }
    }

    /// Draws the text and its bytes.
    pub(crate) fn draw(&self, area: Rect, buffer: &mut Buffer, theme: Theme, offsets: Offsets) {
        Clear.render(area, buffer);
        let Parts { title, headers, lines, bytes: mut bytes_area, per_row } = self.parts(area);
        let names: Vec<String> = [self.title.clone()].into_iter().chain(offsets.mark(&self.message)).collect();
        draw_title(&names, title, buffer, theme, true);
        self.headers.draw(headers, buffer, theme);
        self.scroll.bar(self.lines.len() as u64, lines.height.into()).draw(lines, buffer, theme);
        let selected = self.highlighted.map_or_default(|(_, range)| range);
        if self.text.is_none() {
            return self.draw_bytes(
                (self.scroll.top as usize, per_row),
                selected,
                bytes_area,
                buffer,
                (theme, offsets),
            );
        }
        self.draw_text(lines, buffer, theme);
        if bytes_area.x == area.x && bytes_area.height > 0 {
            let title = Rect { height: 1, ..bytes_area };
            draw_title(&["bytes".to_owned()], title, buffer, theme, false);
            bytes_area = Rect { y: bytes_area.y + 1, height: bytes_area.height - 1, ..bytes_area };
        }
        // The selected bytes stay a few rows below the top.
        let rows = self.content().len().div_ceil(per_row.into());
        let top = (selected.0 / usize::from(per_row)).saturating_sub(usize::from(bytes_area.height / 3));
        let top = top.min(rows.saturating_sub(bytes_area.height.into()));
        self.draw_bytes((top, per_row), selected, bytes_area, buffer, (theme, offsets));
    }

    fn bytes_of(&self, line: Line) -> Option<(usize, usize)> {
        let Some(text) = &self.text else { return Some((line.start, line.end)) };
        let Some(json) = &self.decoded else { return Some((text.source(line.start), text.source(line.end))) };
        let path = if text.is_json { json_path(json, text.source(line.start)) } else { Vec::new() };
        let field = node_in_value(&self.message, self.node, &path);
        // The fields of a compressed value are in another buffer.
        let span = self.message.span(field).filter(|span| field != self.node && span.buffer == self.span.buffer)?;
        let start = span.start.checked_sub(self.span.start)? as usize;
        Some((start, start + span.len as usize))
    }

    fn draw_text(&self, area: Rect, buffer: &mut Buffer, theme: Theme) {
        let Some(text) = &self.text else { return };
        let lines = self.lines.iter().zip(0..).skip(self.scroll.top as usize);
        for (y, (line, number)) in (area.y..area.bottom()).zip(lines) {
            let row = Rect { y, height: 1, ..area };
            let mut pen = Pen::new(buffer, row);
            pen.skip(1 + line.indent);
            let mut at = line.start;
            let first = self.matches.partition_point(|(_, end)| *end <= line.start);
            for (index, (start, end)) in self.matches.iter().enumerate().skip(first) {
                if *start >= line.end {
                    break;
                }
                let (start, end) = ((*start).max(at), (*end).min(line.end));
                let style = if self.current == Some(index) { theme.current_match() } else { theme.matched() };
                draw_tokens(text, at..start, &mut pen, theme);
                pen.put(text.text.get(start..end).unwrap_or_default(), style);
                at = end.max(at);
            }
            draw_tokens(text, at..line.end, &mut pen, theme);
            if number == self.scroll.cursor {
                buffer.set_style(Rect { width: 1, ..row }, theme.selection(true));
            }
        }
    }

    fn draw_bytes(
        &self,
        (top, per_row): (usize, u16),
        (start, end): (usize, usize),
        area: Rect,
        buffer: &mut Buffer,
        (theme, offsets): (Theme, Offsets),
    ) {
        let rows = self.content().chunks(per_row.into()).enumerate().skip(top);
        for (y, (row, bytes)) in (area.y..area.bottom()).zip(rows) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            let first = row * usize::from(per_row);
            let offset = offsets.digits(&self.message, self.span.buffer, self.span.start + first as u32, 6);
            pen.put(&format!("{offset:7} "), theme.faint());
            let style = |at: usize| {
                if (start..end).contains(&(first + at)) { theme.selected_bytes() } else { Style::new() }
            };
            for (at, byte) in bytes.iter().enumerate() {
                pen.put(&format!("{byte:02x}"), style(at));
                let is_in_band = at + 1 < bytes.len() && style(at) == style(at + 1);
                pen.put(" ", if is_in_band { style(at) } else { Style::new() });
            }
            pen.skip((per_row - bytes.len() as u16) * 3 + 1);
            for (at, byte) in bytes.iter().enumerate() {
                let letter = if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '.' };
                pen.put(letter.encode_utf8(&mut [0; 4]), style(at));
            }
        }
    }
}

/// Draws a part of a text, and colors it if it is JSON.
fn draw_tokens(text: &ValueText, mut part: Range<usize>, pen: &mut Pen<'_>, theme: Theme) {
    while !part.is_empty() {
        let (end, style) = match text.token_at(part.start) {
            Some((end, Token::Key)) => (end, theme.region(Region::Header)),
            Some((end, Token::String)) => (end, theme.region(Region::RequestBody)),
            Some((end, Token::Literal)) => (end, theme.region(Region::RecordBatch)),
            Some((end, Token::Punctuation)) => (end, Style::new()),
            None => (part.end, Style::new()),
        };
        pen.put(text.text.get(part.start..end.min(part.end)).unwrap_or_default(), style);
        part.start = end;
    }
}

/// Columns of a row of bytes: offset, hexadecimal, text.
fn hex_width(bytes: u16) -> u16 {
    6 + 2 + bytes * 3 + 1 + bytes
}

/// Wraps text, at spaces if possible. Continued lines are indented like the first one, and a bit more.
fn wrap(text: &str, width: usize) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut start = 0;
    for line in text.split('\n') {
        let end = start + line.len();
        let leading = line.len() - line.trim_start_matches(' ').len();
        let hanging = if leading + 2 <= width / 2 { leading + 2 } else { 0 };
        let (mut from, mut indent, mut columns) = (start, 0, 0);
        let mut space = None;
        for (at, letter) in line.char_indices() {
            let at = start + at;
            let letter_width = letter.width().unwrap_or_default();
            if indent + columns + letter_width > width && at > from {
                // Not at the spaces of the indentation.
                let cut = space.filter(|cut| *cut > from && *cut > start + leading).unwrap_or(at);
                lines.push(Line { start: from, end: cut, indent: indent as u16 });
                columns = text.get(cut..at).map_or(0, unicode_width::UnicodeWidthStr::width);
                (from, indent, space) = (cut, hanging, None);
            }
            columns += letter_width;
            if letter == ' ' {
                space = Some(at + 1);
            }
        }
        lines.push(Line { start: from, end, indent: indent as u16 });
        start = end + 1;
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrapped(text: &str, width: usize) -> Vec<String> {
        let line = |line: &Line| " ".repeat(line.indent.into()) + &text[line.start..line.end];
        wrap(text, width).iter().map(line).collect()
    }

    #[test]
    fn wraps_at_spaces() {
        assert_eq!(wrapped("one two three\n\nfour", 8), ["one two ", "  three", "", "four"]);
        assert_eq!(wrapped("abcdefghij", 4), ["abcd", "  ef", "  gh", "  ij"]);
        assert_eq!(wrapped("    \"key\": abc", 12), ["    \"key\": ", "      abc"]);
        assert_eq!(wrapped("日本語", 4), ["日本", "  語"]);
        assert_eq!(wrapped("", 4), [""]);
        // A letter that is wider than the window isn't lost.
        assert_eq!(wrapped("日本", 1), ["日", "本"]);
    }
}
