//! Draws rows of bytes, colored by the part of the message that they belong to.

use kafkascope_protocol::dissect::Span;
use kafkascope_render::regions::Region;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::line::VERTICAL;

use super::{Grid, HexPane, columns};
use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::panes::legend::Legend;
use crate::panes::scene::Scene;

/// A byte as it is drawn.
#[derive(Clone, Copy)]
struct Cell {
    /// `None` for a secret.
    byte: Option<u8>,
    style: Style,
    /// The style marks it, rather than saying which region it is in.
    is_marked: bool,
    is_at_cursor: bool,
    boundary: Boundary,
}

/// What starts at a byte.
#[derive(Clone, Copy)]
enum Boundary {
    Nothing,
    Field,
    Mistake,
}

/// What all bytes of a field share.
#[derive(Clone, Copy)]
struct Field {
    span: Span,
    style: Style,
}

impl HexPane {
    /// Draws the distance of each column from the start of its row.
    pub(crate) fn draw_ruler(self, scene: &Scene<'_>, area: Rect, buffer: &mut Buffer, has_focus: bool) {
        let Scene { message, options, theme, .. } = *scene;
        let grid = self.grid(message, area, options);
        let mut pen = Pen::new(buffer, area);
        pen.skip(grid.margin() as u16);
        pen.put(
            &format!("{:1$}", options.offsets.heading(message, self.buffer), grid.digits + grid.gap),
            theme.faint(),
        );
        for column in 0..grid.bytes {
            pen.skip(u16::from(column > 0) + u16::from(column > 0 && column % 8 == 0));
            let is_at_cursor = has_focus && column == self.cursor % grid.bytes;
            let distance = if options.offsets.is_decimal { format!("{column:+>2}") } else { format!("{column:+>2x}") };
            pen.put(&distance, if is_at_cursor { theme.heading() } else { theme.faint() });
        }
    }

    /// Draws the visible rows, and adds their colors to the legend.
    pub(crate) fn draw(self, scene: &Scene<'_>, area: Rect, buffer: &mut Buffer, legend: &mut Legend, has_focus: bool) {
        let Scene { message, options, theme, .. } = *scene;
        let grid = self.grid(message, area, options);
        let first = self.top * grid.bytes;
        let bytes = message.buffer(self.buffer).get(first as usize..).unwrap_or_default();
        let selected = self.highlighted(scene);
        let mut field: Option<Field> = None;
        let mut cells = Vec::new();
        for (start, byte) in (first..first + grid.bytes * u32::from(area.height)).zip(bytes) {
            let place = Span { buffer: self.buffer, start, len: 1 };
            field = field.filter(|field| contains(field.span, place)).or_else(|| field_at(scene, place, legend));
            let mark = mark_of(scene, place, selected);
            cells.push(Cell {
                byte: message.first_secret(place).is_none().then_some(*byte),
                style: mark.or(field.map(|field| field.style)).unwrap_or_default(),
                is_marked: mark.is_some(),
                is_at_cursor: has_focus && start == self.cursor,
                boundary: boundary_at(scene, place, field),
            });
        }
        for ((row, cells), line) in (self.top..).zip(cells.chunks(grid.bytes as usize)).zip(area.rows()) {
            let mut pen = Pen::new(buffer, line);
            pen.skip(grid.margin() as u16);
            pen.put(&options.offsets.digits(message, self.buffer, row * grid.bytes, grid.digits), theme.faint());
            pen.skip(grid.gap as u16 - 1);
            draw_row(cells, grid, &mut pen, theme);
        }
    }

    /// The selected range, or else the bytes of the selected row. A match in the row stands for it.
    fn highlighted(self, scene: &Scene<'_>) -> Option<Span> {
        // Highlighting all bytes wouldn't say anything.
        let is_part = |span: &Span| (span.len as usize) < scene.message.buffer(span.buffer).len();
        self.selection().or(scene.found).or(scene.selected.span(scene.message).filter(is_part))
    }
}

fn contains(range: Span, byte: Span) -> bool {
    range.buffer == byte.buffer && (range.start..range.end()).contains(&byte.start)
}

fn field_at(scene: &Scene<'_>, byte: Span, legend: &mut Legend) -> Option<Field> {
    let Scene { message, theme, .. } = *scene;
    let node = message.node_at(byte.buffer, byte.start)?;
    let region = message.region(node);
    legend.add(region);
    let style = match region {
        _ if message.is_doubtful(node) => theme.doubtful(),
        Region::Record if message.is_in_other_record(node) => theme.other_record_bytes(),
        _ => theme.region_bytes(region),
    };
    let span = message.span(node)?;
    // A group in a packet can have bytes of its own before those of its children.
    let len = if message.descendants(node) > 0 { 0 } else { span.len };
    Some(Field { span: Span { len, ..span }, style })
}

fn mark_of(scene: &Scene<'_>, byte: Span, selected: Option<Span>) -> Option<Style> {
    let Scene { message, theme, .. } = *scene;
    let is_in = |range: Option<Span>| range.is_some_and(|range| contains(range, byte));
    if is_in(scene.found) {
        Some(theme.current_match())
    } else if message.is_changed(byte) {
        Some(theme.changed())
    } else if is_in(message.mistake().map(|mistake| mistake.bytes)) {
        Some(theme.wrong_bytes())
    } else if scene.matches.is_some_and(|matches| matches.has_byte(byte)) {
        Some(theme.matched())
    } else {
        is_in(selected).then(|| theme.selected_bytes())
    }
}

fn boundary_at(scene: &Scene<'_>, byte: Span, field: Option<Field>) -> Boundary {
    let starts_here = |span: Span| (span.buffer, span.start) == (byte.buffer, byte.start);
    if scene.message.mistake().is_some_and(|mistake| starts_here(mistake.bytes)) {
        Boundary::Mistake
    } else if field.is_some_and(|field| starts_here(field.span)) {
        Boundary::Field
    } else {
        Boundary::Nothing
    }
}

/// Draws the digits, with a line before the first byte of each field and `!` before a wrong one, and then the text.
fn draw_row(cells: &[Cell], grid: Grid, pen: &mut Pen<'_>, theme: Theme) {
    let style_of = |cell: &Cell| if cell.is_at_cursor { theme.byte_cursor() } else { cell.style };
    let mut previous = None;
    for (column, cell) in cells.iter().enumerate() {
        // Bytes of one style form a band without stripes.
        let gap = match previous.replace(cell.style) {
            Some(style) if style == cell.style && cell.is_marked => style,
            Some(style) if style == cell.style => Style { bg: style.bg, ..theme.faint() },
            _ => theme.faint(),
        };
        if column > 0 && column % 8 == 0 {
            pen.put(" ", gap);
        }
        match cell.boundary {
            Boundary::Nothing => pen.put(" ", gap),
            Boundary::Field => pen.put(VERTICAL, gap),
            Boundary::Mistake => pen.put("!", theme.warning()),
        }
        pen.put(&cell.byte.map_or("**".to_owned(), |byte| format!("{byte:02x}")), style_of(cell));
    }
    if !grid.has_text {
        return;
    }
    pen.skip((columns(grid.bytes) - columns(cells.len() as u32) + grid.gap) as u16);
    for cell in cells {
        let letter = match cell.byte {
            None => '*',
            Some(byte @ b' '..=b'~') => char::from(byte),
            Some(_) => '.',
        };
        pen.put(letter.encode_utf8(&mut [0; 4]), style_of(cell));
    }
}
