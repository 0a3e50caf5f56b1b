//! The text of a row in a tree: name, type, value, explanation and `[offset, length]`.
//!
//! As the pane narrows, a row loses its explanation, then the notes on its encoding, and then its type, each as a whole.
//! Its name, its value and its offset stay.

use std::borrow::Cow;

use kafkascope_base::width::{end, start};
use kafkascope_inspect::bits::Bits;
use kafkascope_inspect::contents::as_text;
use kafkascope_protocol::dissect::Span;
use kafkascope_render::tree_formatter::NodeLine;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use super::guides::Fold;
use super::summary;
use crate::draw::text::{Pen, short_size};
use crate::draw::theme::Theme;
use crate::message::dissection::{Dissection, Look};
use crate::message::offsets::Offsets;

const EQUALS: &str = " = ";
/// A name gives way to this much of its value, and to all of a number.
const MIN_VALUE: usize = 9;
/// It gives way to this much if the row has room for that.
const USEFUL_VALUE: usize = 24;
/// Less of a name wouldn't identify it.
const MIN_NAME: usize = 9;
/// A row with this many columns has its explanation at the right, clear of the values.
const WIDE_ROW: u16 = 96;
/// Columns before an explanation, at least.
const GAP: u16 = 2;
/// Columns that a mask leaves for the name and the value of its bits.
const AFTER_MASK: usize = 24;
/// From this width, a pane has a column to spare after the offsets.
const ROOMY_PANE: u16 = 60;
/// A narrower pane has the offsets of its rows, but not their lengths.
const MIN_WIDTH_FOR_LENGTHS: u16 = 36;
/// Columns of a text's quote and ellipsis.
const QUOTES: usize = 2;
/// The row of a record's value has this many of its characters, however wide it is.
const MAX_VALUE: usize = 60;

/// Where the bytes of a row are.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Place {
    Own(Span),
    /// A fault only points into the bytes of other rows, so it has no length.
    Fault(Span),
}

/// The place of a node. It has none if it has no bytes of its own, or stands for some bits.
pub(crate) fn place(message: &dyn Dissection, node: u32) -> Option<Place> {
    if message.mask(node).is_some() {
        return None;
    }
    message.place(node).map(if message.is_fault(node) { Place::Fault } else { Place::Own })
}

/// Formats places as `[0x0004,  2B]`, so that they line up. A row without one gets an empty text.
pub(crate) fn places(message: &dyn Dissection, places: &[Option<Place>], offsets: Offsets, width: u16) -> Vec<String> {
    let size = |place: &Place| if let Place::Own(span) = place { short_size(span.len) } else { String::new() };
    let digits = places.iter().flatten().map(|place| size(place).len()).max().unwrap_or_default();
    let margin = if width >= ROOMY_PANE { " " } else { "" };
    let text = |place: Place| {
        let (Place::Own(span) | Place::Fault(span)) = place;
        let offset = offsets.text(message, span.buffer, span.start);
        match place {
            _ if width < MIN_WIDTH_FOR_LENGTHS => offset,
            Place::Own(_) => format!("[{offset}, {:>digits$}]{margin}", size(&place)),
            Place::Fault(_) => format!("[{offset}]  {:digits$}{margin}", ""),
        }
    };
    places.iter().map(|place| place.map_or_default(text)).collect()
}

/// The columns that [`draw_place`] takes for the longest of some places.
pub(crate) fn width_of_places(places: &[String]) -> usize {
    places.iter().map(|place| place.len() + 1).max().unwrap_or_default()
}

/// Draws the place of a row at its right end, and keeps the rest of the row clear of it.
pub(crate) fn draw_place(place: &str, pen: &mut Pen<'_>, theme: Theme) {
    if !place.is_empty() {
        pen.reserve(place.len() as u16 + 1);
        pen.put_right(place, theme.faint());
    }
}

/// The texts of a node's row.
pub(crate) fn line(message: &dyn Dissection, node: u32) -> NodeLine {
    NodeLine { name: message.name(node), ..message.line(node) }
}

/// The texts of a child of an array that has no row. The length then says which array it is, and how long.
pub(super) fn line_in_inlined(message: &dyn Dissection, node: u32, array: u32, room: u16) -> NodeLine {
    let mut line = line(message, node);
    if line.name != "length" {
        return line;
    }
    // A compact length is one more than what it counts.
    if let Some((on_wire, encoding)) = split_remarks(&line.value) {
        line.value = format!("{on_wire} ({}) ({encoding})", without_encoding(&message.line(array).value));
    }
    let room_for_array = usize::from(room).saturating_sub(" length".len() + EQUALS.len() + MIN_VALUE).max(MIN_NAME);
    line.name = format!("{} length", start(&message.name(array), room_for_array));
    line
}

/// Draws the name of a node, then what it contains or its type and value, and then its explanation.
pub(crate) fn draw_node(
    message: &dyn Dissection,
    node: u32,
    line: NodeLine,
    fold: Fold,
    pen: &mut Pen<'_>,
    theme: Theme,
) {
    let name_style = theme.region(message.region(node));
    if let Some(mask) = message.mask(node) {
        let bits = Bits { mask: mask.to_string(), name: line.name, value: line.value, about: line.note };
        return draw_bits(&bits, name_style, pen, theme);
    }
    let draw_field = |mark: &str, name_style: Style, value_style: Style, pen: &mut Pen<'_>| {
        pen.put(mark, name_style);
        Field::fitting(&line, pen.room().into()).draw(name_style, value_style, pen, theme);
    };
    match message.look(node, fold == Fold::Unfolded) {
        Look::Fault => return draw_fault(&line, pen, theme),
        Look::Wrong => {
            pen.put("! ", theme.warning());
            Field::with_encoding(&line, pen.room().into()).draw(theme.warning(), theme.warning(), pen, theme);
        }
        Look::Contents(pieces) => summary::draw_node(message, node, pieces, pen, theme),
        // The question mark shows in any terminal that a mistake may have shifted the field.
        _ if message.is_doubtful(node) => draw_field("? ", theme.doubtful(), theme.doubtful(), pen),
        Look::Failure => draw_field("", theme.error(), theme.error(), pen),
        Look::Field => draw_field("", name_style, Style::new(), pen),
    }
    if line.value.is_empty() && fold != Fold::Folded && pen.width() < WIDE_ROW {
        // Without a value, the explanation is all that a row says.
        draw_remark(&line.note, pen, theme);
    } else {
        draw_explanation(&line.note, pen, theme);
    }
}

/// Draws a field with the part of its text that has a match. Returns false, and draws nothing, if the ordinary row has
/// the match or the value is no text.
pub(super) fn draw_excerpt(message: &dyn Dissection, node: u32, found: Span, pen: &mut Pen<'_>, theme: Theme) -> bool {
    let Some(field) = message.span(node) else { return false };
    let name = message.name(node);
    let room = usize::from(pen.room()).saturating_sub(name.width() + EQUALS.len() + QUOTES).min(MAX_VALUE) as u32;
    let before = room.saturating_sub(found.len) / 2;
    if found.end() <= field.start + room || found.start <= field.start + before || message.is_doubtful(node) {
        return false;
    }
    let start = found.start - before;
    let rest = message.bytes_in(Span { start, len: field.end().saturating_sub(start), ..field });
    let continuations = rest.iter().take_while(|byte| matches!(byte, 0x80..0xc0)).count();
    let Some(excerpt) = as_text(rest.split_at(continuations).1) else { return false };
    pen.put(&name, theme.region(message.region(node)));
    pen.put(EQUALS, theme.faint());
    pen.put(&format!("…{excerpt}"), Style::new());
    true
}

/// As much of a field as fits into its row.
#[derive(Debug, PartialEq, Eq)]
struct Field<'a> {
    name: Cow<'a, str>,
    ty: &'a str,
    value: Cow<'a, str>,
}

impl<'a> Field<'a> {
    fn fitting(line: &'a NodeLine, room: usize) -> Self {
        let mut field = Self { name: line.name.as_str().into(), ty: &line.ty, value: line.value.as_str().into() };
        if field.width() <= room {
            return field;
        }
        field.value = without_encoding(&line.value).into();
        if field.width() <= room {
            return field;
        }
        field.ty = "";
        if field.width() <= room || field.value.is_empty() {
            return field;
        }
        let number = field.value.chars().take_while(|letter| letter.is_ascii_digit() || *letter == '-').count();
        let min_value = if room >= MIN_NAME + EQUALS.len() + USEFUL_VALUE { USEFUL_VALUE } else { MIN_VALUE };
        let kept_of_value = field.value.width().min(min_value.max(number + " …".width()));
        field.name = without_middle(&line.name, room.saturating_sub(EQUALS.len() + kept_of_value).max(MIN_NAME));
        field.value = keeping_label(&field.value, room.saturating_sub(field.name.width() + EQUALS.len())).into();
        field
    }

    /// Rather loses its type than its length prefix, which is often what is wrong with a field.
    fn with_encoding(line: &'a NodeLine, room: usize) -> Self {
        let fitting = Self::fitting(line, room);
        let untyped = Self { name: line.name.as_str().into(), ty: "", value: line.value.as_str().into() };
        if fitting.value != line.value && untyped.width() <= room { untyped } else { fitting }
    }

    fn width(&self) -> usize {
        let ty = if self.ty.is_empty() { 0 } else { 1 + self.ty.width() };
        let value = if self.value.is_empty() { 0 } else { EQUALS.len() + self.value.width() };
        self.name.width() + ty + value
    }

    fn draw(&self, name_style: Style, value_style: Style, pen: &mut Pen<'_>, theme: Theme) {
        pen.put(&self.name, name_style);
        if !self.ty.is_empty() {
            pen.put(&format!(" {}", self.ty), theme.faint());
        }
        if !self.value.is_empty() {
            pen.put(EQUALS, theme.faint());
            let (value, encoding) = self.value.split_at(start_of_encoding(&self.value));
            pen.put(value, value_style);
            pen.put(encoding, theme.faint());
        }
    }
}

/// Where the remarks of a value start if they are only about its encoding, as in `"orders" (int16 len=6)`; else its end.
fn start_of_encoding(value: &str) -> usize {
    match split_remarks(value) {
        Some((content, _)) if without_encoding(value) == without_size(content) => content.len(),
        _ => value.len(),
    }
}

/// Removes what a value says about its encoding: the size before its contents, and remarks on its length prefix or its
/// bytes. `6 bytes "key-36" (varint len=6)` becomes `"key-36"`, and `3 (byte 06, offset 3)` becomes `3 (offset 3)`.
pub(crate) fn without_encoding(value: &str) -> String {
    let Some((content, remarks)) = split_remarks(value) else { return without_size(value).to_owned() };
    let is_about_encoding = |remark: &str| {
        let first_word = remark.split([' ', '=']).next().unwrap_or_default();
        matches!(first_word, "compact" | "n+1" | "len+1" | "int16" | "int32" | "varint" | "uvarint" | "byte" | "bytes")
    };
    let kept: Vec<&str> = remarks.split(", ").filter(|remark| !is_about_encoding(remark)).collect();
    // A label of one word, such as a topic that is called `compact`, is no remark on the encoding.
    let is_label = !remarks.contains([' ', '=']);
    match (is_label, kept.is_empty()) {
        (true, _) => value.to_owned(),
        (false, true) => without_size(content).to_owned(),
        (false, false) => format!("{} ({})", without_size(content), kept.join(", ")),
    }
}

/// Splits `-1 (all)` into `-1` and `all`.
fn split_remarks(value: &str) -> Option<(&str, &str)> {
    value.strip_suffix(')')?.rsplit_once(" (")
}

/// Removes the size before quoted text. Hex digits keep it, because they would look like a number.
fn without_size(value: &str) -> &str {
    let after_count = value.trim_start_matches(|letter: char| letter.is_ascii_digit());
    match after_count.strip_prefix(" bytes ").or_else(|| after_count.strip_prefix(" byte ")) {
        Some(content) if content.starts_with(['"', '{', '[']) => content,
        _ => value,
    }
}

/// Shortens a name in its middle, because the names of siblings often share their beginning or their end.
pub(super) fn without_middle(name: &str, columns: usize) -> Cow<'_, str> {
    if name.width() <= columns {
        return name.into();
    }
    let beginning = start(name, columns / 2 + 1);
    let rest = end(name, columns + 1 - beginning.width());
    format!("{beginning}{}", rest.trim_start_matches('…')).into()
}

/// Shortens an id before its label, which says more: `EwmgvZ3X… (orders)`. Other values are cut when they are drawn.
fn keeping_label(value: &str, columns: usize) -> String {
    let Some((id, label)) = split_remarks(value) else { return value.to_owned() };
    let room_for_id = columns.saturating_sub(label.width() + " ()".len());
    if id.parse::<i64>().is_ok() || room_for_id < MIN_VALUE / 2 {
        return value.to_owned();
    }
    format!("{} ({label})", start(id, room_for_id))
}

/// Draws what was expected and found, and the cause. The lines below the panes have that too.
fn draw_fault(line: &NodeLine, pen: &mut Pen<'_>, theme: Theme) {
    pen.put(&line.name, theme.warning());
    if !line.ty.is_empty() && line.ty.width() + line.value.width() + 2 <= usize::from(pen.room()) {
        pen.put(&format!(" {}", line.ty), theme.faint());
    } else if !line.value.is_empty() {
        pen.put(":", theme.warning());
    }
    if !line.value.is_empty() {
        pen.put(&format!(" {}", line.value), theme.warning());
    }
    draw_remark(&line.note, pen, theme);
}

/// Draws an explanation at the right end of a wide row. Between values, it would be in the way.
fn draw_explanation(explanation: &str, pen: &mut Pen<'_>, theme: Theme) {
    if pen.width() < WIDE_ROW {
        return;
    }
    let needed = u16::try_from(explanation.width()).unwrap_or(u16::MAX);
    pen.skip(pen.room().saturating_sub(needed).saturating_sub(GAP));
    draw_remark(explanation, pen, theme);
}

/// Draws a text after the value if all of it fits.
fn draw_remark(text: &str, pen: &mut Pen<'_>, theme: Theme) {
    pen.skip(GAP);
    if text.width() <= usize::from(pen.room()) {
        pen.put(text, theme.explanation());
    }
}

/// Draws `.... .... ...1 .... = transactional: true`. In a narrow tree, `…` replaces dots at the ends of the mask.
pub(super) fn draw_bits(bits: &Bits, name_style: Style, pen: &mut Pen<'_>, theme: Theme) {
    let Bits { mask: whole, name, value, about } = bits;
    let room = usize::from(pen.room());
    let mut mask = whole.as_str();
    // This doesn't depend on the name, so that the masks of a field stay aligned.
    while mask.len() + AFTER_MASK > room
        && let Some(rest) = mask.strip_prefix(".... .... ")
    {
        mask = rest;
    }
    let mut mask = if mask.len() < whole.len() { format!("… {mask}") } else { mask.to_owned() };
    if format!("{mask} = {name}: {value}").width() > room && mask.ends_with(" ....") {
        mask = format!("{} …", mask.trim_end_matches(" ...."));
    }
    pen.put(&format!("{mask} = "), theme.faint());
    pen.put(name, name_style);
    pen.put(": ", theme.faint());
    pen.put(value, Style::new());
    draw_explanation(about, pen, theme);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fitted(name: &str, ty: &str, value: &str, room: usize) -> String {
        let line = NodeLine { name: name.into(), ty: ty.into(), value: value.into(), note: String::new() };
        let field = Field::fitting(&line, room);
        format!("{}|{}|{}", field.name, field.ty, field.value)
    }

    #[test]
    fn encoding_gives_way_before_the_type() {
        let fit = |room| fitted("TransactionalId", "string", "\"tx-p\" (compact, len+1=5)", room);
        assert_eq!(fit(50), "TransactionalId|string|\"tx-p\" (compact, len+1=5)");
        assert_eq!(fit(49), "TransactionalId|string|\"tx-p\"");
        assert_eq!(fit(30), "TransactionalId||\"tx-p\"");
        assert_eq!(fit(20), "Trans…nalId||\"tx-p\"");
    }

    #[test]
    fn numbers_and_labels_stay_whole() {
        let name = "TopicAuthorizedOperations";
        assert_eq!(fitted(name, "int32", "-2147483648", 30), "TopicAut…rations||-2147483648");
        assert_eq!(fitted("TopicId", "uuid", "EwmgvZ3XQiKdLi84KCwuPg (txn)", 25), "TopicId||EwmgvZ3X… (txn)");
    }

    #[test]
    fn removes_only_remarks_on_the_encoding() {
        for (value, expected) in [
            ("6 bytes \"key-36\" (varint len=6)", "\"key-36\""),
            ("2 bytes 0001 (int32 len=2)", "2 bytes 0001"),
            ("353 bytes (compact, len+1=354)", "353 bytes"),
            ("2 (compact, n+1)", "2"),
            ("3 (byte 06, offset 3)", "3 (offset 3)"),
            ("\"a\\xff\" (int16 len=2, not UTF-8)", "\"a\\xff\" (not UTF-8)"),
            ("\"a (int16 len=1)\" (int16 len=15)", "\"a (int16 len=1)\""),
            ("EwmgvZ3XQiKdLi84KCwuPg (compact)", "EwmgvZ3XQiKdLi84KCwuPg (compact)"),
            ("-1 (all)", "-1 (all)"),
        ] {
            assert_eq!(without_encoding(value), expected);
        }
    }
}
