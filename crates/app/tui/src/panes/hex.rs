//! The hex pane: the bytes of a frame, of decompressed data or of a packet, colored by the part that they belong to.

mod draw;

use kafkascope_config::action::Motion;
use kafkascope_config::screen::HexWidth;
use kafkascope_protocol::dissect::{BUFFER_PREFIX, Span};
use ratatui::layout::{Position, Rect};

use crate::draw::scrollbar::Scrollbar;
use crate::input::place::Offset;
use crate::message::dissection::Dissection;
use crate::message::offsets::Offsets;

/// The visible bytes and the cursor.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct HexPane {
    /// 0 for the frame, then decompressed data.
    pub(crate) buffer: u32,
    /// Offset of the byte at the cursor.
    pub(crate) cursor: u32,
    /// The other end of the selected range.
    pub(crate) anchor: Option<u32>,
    /// The bytes that a search has found. They are highlighted while the cursor is on the first of them.
    found: Option<Span>,
    /// The first visible row.
    top: u32,
    /// The last byte of a newly selected node, which is scrolled into view as far as the cursor allows.
    last_selected: Option<u32>,
}

/// How the pane is drawn.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct HexOptions {
    pub(crate) width: HexWidth,
    pub(crate) offsets: Offsets,
}

/// Columns of bytes in hexadecimal: three each, and a gap after eight.
fn columns(bytes: u32) -> usize {
    (bytes * 3 + bytes.saturating_sub(1) / 8) as usize
}

/// The columns of a row: offset, bytes, and text.
#[derive(Debug, Clone, Copy)]
struct Grid {
    bytes: u32,
    /// Digits of the offset, and columns after it.
    digits: usize,
    gap: usize,
    has_text: bool,
}

impl Grid {
    /// The empty columns before the offset.
    fn margin(self) -> usize {
        self.gap - 1
    }

    /// Where the bytes start, and where the text does.
    fn starts(self) -> (usize, usize) {
        let hex = self.margin() + self.digits + self.gap;
        (hex, hex + columns(self.bytes) - 1 + self.gap)
    }

    fn width(self) -> usize {
        let text = self.starts().1;
        if self.has_text { text + self.bytes as usize } else { text - self.gap }
    }
}

impl HexPane {
    fn grid(self, message: &dyn Dissection, area: Rect, options: HexOptions) -> Grid {
        let digits = options.offsets.width(message, self.buffer);
        // The last column has the scrollbar.
        let room = usize::from(area.width).saturating_sub(1);
        let wanted = match options.width {
            HexWidth::Fixed(bytes) => bytes,
            HexWidth::Auto => 32,
        };
        // The tree shows the text too, so 8 bytes without it are of more use than 4 with it.
        [(32, true), (16, true), (8, true), (8, false), (4, true)]
            .into_iter()
            .flat_map(|(bytes, has_text)| [2, 1].map(|gap| Grid { bytes, digits, gap, has_text }))
            .find(|grid| grid.bytes <= wanted && grid.width() <= room)
            .unwrap_or(Grid { bytes: 4, digits, gap: 1, has_text: false })
    }

    pub(crate) fn bytes_per_row(self, message: &dyn Dissection, area: Rect, options: HexOptions) -> u32 {
        self.grid(message, area, options).bytes
    }

    /// Moves the cursor to the first byte of a node.
    pub(crate) fn show(&mut self, span: Span) {
        if span.buffer != self.buffer {
            self.top = 0;
        }
        (self.buffer, self.cursor, self.anchor) = (span.buffer, span.start, None);
        self.last_selected = Some(span.end().saturating_sub(1));
        self.found = None;
    }

    /// Moves the cursor to the bytes that a search has found, and highlights them.
    pub(crate) fn show_match(&mut self, span: Span) {
        self.show(span);
        self.found = Some(span);
    }

    /// The match that the cursor is on.
    pub(crate) fn found(self) -> Option<Span> {
        self.found.filter(|found| (found.buffer, found.start) == (self.buffer, self.cursor))
    }

    /// The selected range, which includes the byte at the cursor.
    pub(crate) fn selection(self) -> Option<Span> {
        let span = |anchor: u32| Span {
            buffer: self.buffer,
            start: anchor.min(self.cursor),
            len: anchor.abs_diff(self.cursor) + 1,
        };
        self.anchor.map(span)
    }

    pub(crate) fn scrollbar(self, message: &dyn Dissection, area: Rect, options: HexOptions) -> Scrollbar {
        let rows = (message.buffer(self.buffer).len() as u32).div_ceil(self.bytes_per_row(message, area, options));
        Scrollbar { top: self.top.into(), visible: area.height.into(), len: rows.into() }
    }

    pub(crate) fn apply(&mut self, message: &dyn Dissection, motion: Motion, area: Rect, options: HexOptions) {
        let row = self.bytes_per_row(message, area, options);
        let page = row * u32::from(area.height.saturating_sub(1).max(1));
        let half = row * u32::from((area.height / 2).max(1));
        let last = (message.buffer(self.buffer).len() as u32).saturating_sub(1);
        let at = self.cursor;
        // Vertical motions stay in the same column if possible.
        let back = |by: u32| if at >= by { at - by } else { at % row };
        self.cursor = match motion {
            Motion::Left => at.saturating_sub(1),
            Motion::Right => at + 1,
            Motion::Up => back(row),
            Motion::Down if at + row > last => at,
            Motion::Down => at + row,
            Motion::PageUp => back(page),
            Motion::PageDown => at.saturating_add(page),
            Motion::HalfPageUp => back(half),
            Motion::HalfPageDown => at.saturating_add(half),
            Motion::First => 0,
            Motion::Last => last,
            Motion::LineStart => at - at % row,
            Motion::LineEnd => at - at % row + row - 1,
        }
        .min(last);
    }

    /// Moves the cursor to an offset as it is shown, or by a distance.
    ///
    /// # Errors
    /// If there is no such byte.
    pub(crate) fn go_to(&mut self, message: &dyn Dissection, to: Offset, offsets: Offsets) -> Result<(), String> {
        let outcome = self.go_exactly_to(message, to, offsets);
        match (outcome, to) {
            // The tree beside decompressed data also has offsets in the frame.
            (Err(error), Offset::Shown(label)) => {
                self.go_exactly_to(message, Offset::In(0, label), offsets).or(Err(error))
            }
            (outcome, _) => outcome,
        }
    }

    fn go_exactly_to(&mut self, message: &dyn Dissection, to: Offset, offsets: Offsets) -> Result<(), String> {
        let (buffer, offset) = match to {
            Offset::By(distance) => (self.buffer, u64::from(self.cursor).checked_add_signed(distance)),
            Offset::Shown(label) => (self.buffer, offsets.find(message, self.buffer, label)),
            Offset::In(buffer, label) => (buffer, offsets.find(message, buffer, label)),
            Offset::From(start, label) => (0, offsets.counted_from(start).find(message, 0, label)),
        };
        if buffer >= message.buffers() {
            return Err(format!("{} has no decompressed data {BUFFER_PREFIX}{buffer}", message.reference()));
        }
        let len = message.buffer(buffer).len() as u32;
        let Some(offset) = offset.filter(|offset| *offset < len.into()) else {
            let offsets = if let Offset::From(start, _) = to { offsets.counted_from(start) } else { offsets };
            let [first, last] = [0, len.saturating_sub(1)].map(|offset| offsets.text(message, buffer, offset));
            // Both notations show whether digits without `0x` were read as hex.
            let wanted = match to {
                Offset::By(_) => "this offset".to_owned(),
                Offset::Shown(label) | Offset::In(_, label) | Offset::From(_, label) => offsets.both_numbers(label),
            };
            return Err(format!("no byte at {wanted}; {} has {first} to {last}", message.reference()));
        };
        // A range is extended, unless it is in another buffer.
        let anchor = if buffer == self.buffer { self.anchor } else { None };
        self.show(Span { buffer, start: offset as u32, len: 1 });
        self.anchor = anchor;
        Ok(())
    }

    /// Scrolls without the cursor, which only moves to stay visible.
    pub(crate) fn scroll(&mut self, down: bool, rows: u32, message: &dyn Dissection, area: Rect, options: HexOptions) {
        let row = self.bytes_per_row(message, area, options);
        let len = message.buffer(self.buffer).len() as u32;
        let height = u32::from(area.height);
        let max_top = len.div_ceil(row).saturating_sub(height);
        self.top = if down { (self.top + rows).min(max_top) } else { self.top.saturating_sub(rows) };
        let cursor_row = (self.cursor / row).clamp(self.top, self.top + height.saturating_sub(1));
        self.cursor = (cursor_row * row + self.cursor % row).min(len.saturating_sub(1));
    }

    /// Moves the cursor to the byte that is closest to a position in the window. Above or below the area, that is in
    /// the next hidden row, so that dragging scrolls.
    pub(crate) fn point(&mut self, message: &dyn Dissection, at: Position, area: Rect, options: HexOptions) {
        let grid = self.grid(message, area, options);
        let (x, (hex, text)) = (usize::from(at.x.saturating_sub(area.x)), grid.starts());
        let column = if grid.has_text && x >= text {
            (x - text) as u32
        } else {
            (1..grid.bytes).take_while(|byte| hex + columns(*byte) <= x).count() as u32
        };
        let row = match at.y.checked_sub(area.y) {
            Some(y) => self.top + u32::from(y.min(area.height)),
            None => self.top.saturating_sub(1),
        };
        let last = (message.buffer(self.buffer).len() as u32).saturating_sub(1);
        self.cursor = row.saturating_mul(grid.bytes).saturating_add(column.min(grid.bytes - 1)).min(last);
    }

    /// Scrolls so that the cursor is visible, and as much of a newly selected node as possible.
    fn reveal_cursor(&mut self, grid: Grid, len: u32, area: Rect) {
        let height = u32::from(area.height.max(1));
        let cursor_row = self.cursor / grid.bytes;
        if !area.is_empty()
            && let Some(last) = self.last_selected.take()
        {
            // Some rows before and after the node stay visible.
            let margin = height / 4;
            self.top = self.top.max((last / grid.bytes + 1 + margin).saturating_sub(height));
            self.top = self.top.min(cursor_row.saturating_sub(margin));
        }
        self.top = self.top.min(len.div_ceil(grid.bytes).saturating_sub(height));
        self.top = self.top.min(cursor_row).max((cursor_row + 1).saturating_sub(height));
    }

    /// Scrolls so that the cursor is visible in an area.
    pub(crate) fn lay_out(&mut self, message: &dyn Dissection, area: Rect, options: HexOptions) {
        self.reveal_cursor(self.grid(message, area, options), message.buffer(self.buffer).len() as u32, area);
    }
}
