//! Details of the byte at the cursor: its offset, its field, and its value as each type. One line, or a pane.

use kafkascope_base::units::byte_count;
use kafkascope_protocol::dissect::Span;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::detail::{draw_head, draw_path};
use super::view::AnyView;
use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::message::offsets::Offsets;
use crate::message::readings::{self, Reading};

/// Width of the column with the numbers, in a wide pane. It has room for the longest varint.
const NUMBERS: u16 = 46;
/// That width if the other column needs the room. It has room for any int64.
const FEW_NUMBERS: u16 = 32;
/// A narrower pane has one column.
const TWO_COLUMNS: u16 = 64;

pub(crate) fn draw(view: &AnyView<'_>, offsets: Offsets, area: Rect, buffer: &mut Buffer, theme: Theme) {
    let (message, node) = (&view.message, view.tree.selected());
    // A range is read from its start, although the cursor is usually at its end, and no further than it goes.
    let span = view.hex.selection().unwrap_or(Span { buffer: view.hex.buffer, start: view.hex.cursor, len: 1 });
    let bytes = message.bytes_in(Span { len: u32::MAX, ..span });
    // Next to a secret, the reason why a type doesn't fit may be that its bytes are withheld.
    let ends_at_secret = span.start as usize + bytes.len() < message.buffer(span.buffer).len();
    let bytes = if span.len > 1 { message.bytes_in(span) } else { bytes };
    let is_shown = |(_, value): &Reading| value.is_ok() || !ends_at_secret;
    let numbers: Vec<_> = readings::numbers(bytes).into_iter().filter(is_shown).collect();
    let line = message.line(node);

    let has_title = area.height > 1;
    let mut pen = Pen::new(buffer, Rect { y: area.y + u16::from(has_title), height: area.height.min(1), ..area });
    draw_cursor(view, offsets, &mut pen, theme);
    draw_head(message, (node, offsets), &line, &mut pen, theme);
    if !has_title {
        // Varints are the hardest to read by eye.
        let (integers, varints) = numbers.split_at(numbers.partition_point(|(name, _)| name.starts_with("int")));
        for (at, (name, value)) in varints.iter().chain(integers).enumerate() {
            if let Ok(value) = value {
                pen.put(&format!("{} {name} ", if at == 0 { " · as" } else { "," }), theme.faint());
                pen.put(value, Style::new());
            }
        }
        return;
    }
    draw_path(message, node, area, buffer, theme);
    let mut others: Vec<_> = readings::others(bytes).into_iter().filter(is_shown).collect();
    others.extend(Some(("about", Ok(line.note))).filter(|(_, note)| note.as_ref().is_ok_and(|note| !note.is_empty())));
    others.extend((span.buffer == 0).then(|| ("location", Ok(message.captured_at(span)))));
    let below = Rect { y: area.y + 2, height: area.height - 2, ..area };
    if area.width < TWO_COLUMNS {
        draw_readings(&[numbers, others].concat(), below, buffer, theme);
    } else {
        let width = (area.width / 3).clamp(FEW_NUMBERS, NUMBERS);
        draw_readings(&numbers, Rect { width, ..below }, buffer, theme);
        draw_readings(&others, Rect { x: area.x + width, width: area.width - width, ..below }, buffer, theme);
    }
}

/// Draws the offset of the cursor, the selected range, and the position in the selected node.
fn draw_cursor(view: &AnyView<'_>, offsets: Offsets, pen: &mut Pen<'_>, theme: Theme) {
    let (message, buffer, cursor) = (&view.message, view.hex.buffer, view.hex.cursor);
    pen.put(&format!(" {}", offsets.both_texts(message, buffer, cursor)), theme.heading());
    if let Some(range) = view.hex.selection() {
        let start = offsets.text(message, buffer, range.start);
        pen.put(&format!(", {} selected from {start}", byte_count(range.len)), Style::new());
    }
    let has_cursor = |field: &Span| field.buffer == buffer && (field.start..field.end()).contains(&cursor);
    if let Some(field) = message.span(view.tree.selected()).filter(has_cursor) {
        pen.put(&format!(", byte {} of {} in", cursor - field.start + 1, field.len), Style::new());
    }
}

fn draw_readings(readings: &[Reading], area: Rect, buffer: &mut Buffer, theme: Theme) {
    let width = readings.iter().map(|(name, _)| name.len()).max().unwrap_or_default();
    for (y, (name, value)) in (area.y..area.bottom()).zip(readings) {
        let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
        pen.put(&format!(" {name:>width$} "), theme.faint());
        match value {
            Ok(value) => pen.put(value, Style::new()),
            Err(reason) => pen.put(&format!("({reason})"), theme.faint()),
        }
    }
}
