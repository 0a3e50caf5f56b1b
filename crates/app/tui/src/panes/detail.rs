//! Details of the selected field: one line, or a pane.

use kafkascope_base::table::wrap;
use kafkascope_base::text::spaced_hex;
use kafkascope_inspect::contents::Piece;
use kafkascope_protocol::dissect::Span;
use kafkascope_render::tree_formatter::NodeLine;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use super::tree::row::without_encoding;
use super::tree::{Row, summary};
use super::view::AnyView;
use crate::draw::layout::TWO_COLUMNS;
use crate::draw::text::{Pen, draw_title, keep_end};
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;
use crate::message::node_info::Info;
use crate::message::offsets::Offsets;

/// Width of the labels.
const LABELS: usize = 8;
/// A value of this width is whole in its row of the tree.
const SHORT_VALUE: usize = 9;
/// A longer value matters more than the explanation of its field.
const MAX_VALUE_BEFORE_NOTE: usize = 24;
const SEPARATOR: &str = " · ";
/// Minimum height for showing bytes even if other texts don't fit.
const MIN_HEIGHT_FOR_BYTES: usize = 4;

/// Draws the details of the selected node.
pub(crate) fn draw(view: &AnyView<'_>, offsets: Offsets, area: Rect, buffer: &mut Buffer, theme: Theme) {
    let (message, node) = (&view.message, view.tree.selected());
    if view.tree.cursor().is_run() {
        return draw_run(message, view.tree.cursor(), offsets, area, buffer, theme);
    }
    let mut line = message.line(node);
    if let Some(bits) = view.tree.selected_bits(message).filter(|bits| !bits.about.is_empty()) {
        line.note = bits.about;
    }
    if area.height <= 1 {
        draw_line(message, (node, offsets), &line, &mut Pen::new(buffer, area), theme);
        return;
    }
    let rows = |y: u16, height: u16| Rect { y, height, ..area };
    draw_path(message, node, area, buffer, theme);
    let mut pen = Pen::new(buffer, rows(area.y + 1, 1));
    let used = draw_head(message, (node, offsets), &line, &mut pen, theme);
    let below = rows(area.y + 2, area.height - 2);
    let (mut meaning, mut encoding) = message.details(node, &line);
    if used > usize::from(area.width) {
        // The first line doesn't have all of it.
        encoding.insert(0, ("value", line.value));
    }
    let bytes = message.bytes(node);
    if area.width < TWO_COLUMNS {
        meaning.append(&mut encoding);
        draw_info(&meaning, bytes, below, buffer, theme);
    } else {
        // Texts about bytes are longer.
        let left = Rect { width: area.width / 20 * 9, ..below };
        let right = Rect { x: left.right() + 1, width: area.width - left.width - 1, ..below };
        draw_info(&meaning, &[], left, buffer, theme);
        draw_info(&encoding, bytes, right, buffer, theme);
    }
}

/// Draws where a run of fields is, and their values.
fn draw_run(message: &dyn Dissection, run: Row, offsets: Offsets, area: Rect, buffer: &mut Buffer, theme: Theme) {
    let Some(span) = run.span(message) else { return };
    let (name, pieces) = summary::of_run(message, run);
    let values: String = pieces.iter().map(Piece::text).collect();
    let has_title = area.height > 1;
    let mut pen = Pen::new(buffer, Rect { y: area.y + u16::from(has_title), height: 1, ..area });
    pen.put(&format!(" {name}"), theme.region(message.region(run.node)));
    pen.put(&place_text(message, span, offsets), theme.faint());
    if !has_title {
        pen.put(SEPARATOR, theme.faint());
        return pen.put(&values, Style::new());
    }
    draw_path(message, message.parent(run.node).unwrap_or(0), area, buffer, theme);
    let below = Rect { y: area.y + 2, height: area.height - 2, ..area };
    draw_info(&vec![("values", values)], message.bytes_in(span), below, buffer, theme);
}

fn place_text(message: &dyn Dissection, span: Span, offsets: Offsets) -> String {
    format!("  [{}, {}B]", offsets.text(message, span.buffer, span.start), span.len)
}

/// Draws the path of a node as the title of the pane.
pub(super) fn draw_path(message: &dyn Dissection, node: u32, area: Rect, buffer: &mut Buffer, theme: Theme) {
    let path = message.path(node).join(" / ");
    let path = if path.is_empty() { message.name(0) } else { path };
    let title = keep_end(&path, usize::from(area.width.saturating_sub(4)));
    draw_title(&[title.into_owned()], Rect { height: 1, ..area }, buffer, theme, false);
}

/// Draws name, type, value and position of a node. Returns the width that they would need.
pub(super) fn draw_head(
    message: &dyn Dissection,
    (node, offsets): (u32, Offsets),
    line: &NodeLine,
    pen: &mut Pen<'_>,
    theme: Theme,
) -> usize {
    let texts = head(message, (node, offsets), line, theme);
    for (text, style) in &texts {
        pen.put(text, *style);
    }
    texts.iter().map(|(text, _)| text.width()).sum()
}

fn head(
    message: &dyn Dissection,
    (node, offsets): (u32, Offsets),
    line: &NodeLine,
    theme: Theme,
) -> [(String, Style); 5] {
    let is_fault = message.is_fault(node);
    let span = message.place(node).map_or_default(|span| place_text(message, span, offsets));
    let ty = if line.ty.is_empty() { String::new() } else { format!(" {}", line.ty) };
    let equals = match line.value.as_str() {
        "" => "",
        _ if is_fault => " ",
        _ => " = ",
    };
    [
        (format!(" {}", message.name(node)), theme.region(message.region(node))),
        (ty, theme.faint()),
        (equals.to_owned(), theme.faint()),
        (line.value.clone(), Style::new()),
        (span, theme.faint()),
    ]
}

/// Draws everything in one line.
fn draw_line(
    message: &dyn Dissection,
    (node, offsets): (u32, Offsets),
    line: &NodeLine,
    pen: &mut Pen<'_>,
    theme: Theme,
) {
    let mut remarks = message.remarks(node, line);
    remarks.retain(|text| !text.is_empty());
    let head = head(message, (node, offsets), line, theme);
    let until_note = remarks.iter().position(|text| *text == line.note).map_or(0, |note| note + 1);
    let head_width: usize = head.iter().map(|(text, _)| text.width()).sum();
    let remarks_width: usize = remarks.iter().take(until_note).map(|text| SEPARATOR.width() + text.width()).sum();
    let value = without_encoding(&line.value);
    // The row in the tree has the offset and a short value, but no room for the explanation.
    let is_note_cut = until_note > 0 && head_width + remarks_width > usize::from(pen.room());
    if is_note_cut && value.width() <= MAX_VALUE_BEFORE_NOTE && !message.is_fault(node) {
        pen.put(&format!(" {}", message.name(node)), theme.region(message.region(node)));
        let ty = format!(" {}", line.ty);
        if value.width() > SHORT_VALUE {
            pen.put(" = ", theme.faint());
            pen.put(&value, Style::new());
        } else if ty.width() + SEPARATOR.width() + line.note.width() <= usize::from(pen.room()) {
            pen.put(ty.trim_end(), theme.faint());
        }
        pen.put(SEPARATOR, theme.faint());
        return pen.put(&line.note, Style::new());
    }
    for (text, style) in &head {
        pen.put(text, *style);
    }
    for text in remarks {
        pen.put(SEPARATOR, theme.faint());
        pen.put(&text, Style::new());
    }
}

/// Draws labelled texts, and as many bytes as fit below them.
fn draw_info(info: &Info, bytes: &[u8], area: Rect, buffer: &mut Buffer, theme: Theme) {
    let width = usize::from(area.width).saturating_sub(LABELS + 3).max(10);
    let height = usize::from(area.height);
    let labelled = |label: &'static str, lines: Vec<String>| {
        lines.into_iter().zip([label].into_iter().chain(std::iter::repeat(""))).map(|(line, label)| (label, line))
    };
    let mut rows: Vec<_> = info.iter().flat_map(|(label, text)| labelled(label, wrap(text, width, 0))).collect();
    let has_bytes = !bytes.is_empty() && height >= MIN_HEIGHT_FOR_BYTES;
    rows.truncate(height - usize::from(has_bytes));
    rows.extend(labelled("bytes", hex(bytes, width, height - rows.len())));
    for (y, (label, text)) in (area.y..area.bottom()).zip(rows) {
        let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
        pen.put(&format!(" {label:>LABELS$} "), theme.faint());
        pen.put(&text, Style::new());
    }
}

/// The first bytes in hexadecimal and as text. The last row ends with `…` if there are more.
fn hex(bytes: &[u8], width: usize, rows: usize) -> Vec<String> {
    let columns = |count: usize| count * 3 + (count - 1) / 8;
    let count = [32, 16, 8].into_iter().find(|count| columns(*count) + 2 + count < width).unwrap_or(4);
    let mut lines = Vec::new();
    for row in bytes.chunks(count).take(rows) {
        let groups: Vec<String> = row.chunks(8).map(spaced_hex).collect();
        let text = row.iter().map(|byte| if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '.' });
        lines.push(format!("{:1$} {2}", groups.join("  "), columns(count), text.collect::<String>()));
    }
    if let Some(last) = lines.last_mut().filter(|_| bytes.len() > rows * count) {
        last.push('…');
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hex_fits() {
        assert_eq!(hex(b"ab\0", 40, 3), ["61 62 00                 ab."]);
        assert_eq!(hex(&[0x41; 20], 40, 2).last().unwrap(), "41 41 41 41 41 41 41 41  AAAAAAAA…");
        assert_eq!(hex(&[0x41; 16], 68, 1), [format!("{0}  {0}  {1}", ["41"; 8].join(" "), "A".repeat(16))]);
        assert_eq!(hex(&[], 40, 3), [""; 0]);
        assert_eq!(hex(&[1], 40, 0), [""; 0]);
        for width in 0..140 {
            for line in hex(&[0x20; 100], width, 2) {
                assert!(line.chars().count() <= width.max(19), "{width} {line}");
            }
        }
    }
}
