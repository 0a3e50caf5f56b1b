//! The lines of a table in its window. Only the visible rows are laid out.

use std::ops::Range;

use kafkascope_base::table::{Align, wrap};
use kafkascope_base::width::{start, width};
use kafkascope_formats::shorten::cut_end;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;

use super::names::Place;
use super::sheet::{Line, Row};
use super::{Table, fit};
use crate::draw::text::Pen;
use crate::draw::theme::Theme;

/// A row with all that is drawn before and after it.
#[derive(Default)]
struct Block {
    lines: Vec<Line>,
    /// The line with the titles of the columns.
    heading: Option<usize>,
    /// The lines of the row itself.
    own: Range<usize>,
}

/// What is at a place of the window.
pub(crate) enum Hit {
    Row {
        was_selected: bool,
    },
    /// The title of a column in a section.
    Heading(usize, usize),
}

impl Table {
    /// Sets where the rows are drawn.
    pub(crate) fn resize(&mut self, area: Rect) {
        if std::mem::replace(&mut self.area, area) != area {
            self.reveal();
        }
    }

    pub(crate) fn area(&self) -> Rect {
        self.area
    }

    fn margin(&self) -> usize {
        // Stored rows aren't known beforehand.
        1 + usize::from(self.sheet.has_marks || self.sheet.rows.made().is_none())
    }

    pub(super) fn room(&self) -> usize {
        usize::from(self.area.width).saturating_sub(self.margin())
    }

    fn widths(&self, section: usize) -> Vec<(usize, usize)> {
        let sorted = self.sort.filter(|(sorted, _)| *sorted == section).map(|(_, column)| column);
        self.sheet.sections.get(section).map_or_default(|it| fit::columns(&it.columns, self.room(), sorted))
    }

    fn is_sorted(&self, index: u64) -> bool {
        self.sort.is_some_and(|(section, _)| section == self.section_at(index))
    }

    pub(super) fn starts_section(&self, index: u64) -> bool {
        index.checked_sub(1).is_none_or(|before| self.section_at(before) != self.section_at(index))
    }

    pub(super) fn lines_above(&self, index: u64) -> &[Line] {
        self.row(index).filter(|_| !self.is_sorted(index)).map_or(&[], |row| &row.above)
    }

    /// The top row always has the title and the headings of its section. Without a theme, only the number of lines is right.
    fn block(&self, index: u64, is_top: bool, (widths, theme): (&[(usize, usize)], Option<Theme>)) -> Block {
        let (mut block, number) = (Block::default(), self.section_at(index));
        let Some(section) = self.sheet.sections.get(number) else { return block };
        if self.starts_section(index) {
            block.lines.extend((!is_top).then(Line::new));
            block.lines.extend(self.paragraphs(&section.above));
            block.lines.extend((!section.above.is_empty()).then(Line::new));
        }
        if is_top || self.starts_section(index) {
            block.lines.extend(section.title.iter().map(|(title, style)| vec![(format!(" {title}"), *style)]));
            let headings = self.headings(number, widths);
            block.heading = (block.lines.len() + headings.len()).checked_sub(1).filter(|_| !headings.is_empty());
            let style = theme.map_or_else(Style::new, Theme::heading);
            block.lines.extend(headings.into_iter().map(|text| vec![(text, style)]));
        }
        block.lines.extend_from_slice(self.lines_above(index));
        block.own.start = block.lines.len();
        match self.row(index) {
            Some(row) => {
                let repeated = if is_top || self.is_sorted(index) { 0 } else { row.repeated };
                block.lines.extend(self.row_lines(row, (number, repeated), widths, theme));
            }
            None => block.lines.push(Line::new()),
        }
        block.own.end = block.lines.len();
        if index + 1 == self.len() || self.starts_section(index + 1) {
            block.lines.extend(self.paragraphs(&section.below));
        }
        if index + 1 == self.len() && !self.sheet.notes.is_empty() {
            block.lines.push(Line::new());
            block.lines.extend(self.paragraphs(&self.sheet.notes));
        }
        block
    }

    fn paragraphs(&self, texts: &Line) -> Vec<Line> {
        let room = usize::from(self.area.width).saturating_sub(1).max(20);
        texts
            .iter()
            .flat_map(|(text, style)| wrap(text, room, 1).into_iter().map(|line| vec![(line, *style)]))
            .collect()
    }

    fn headings(&self, section: usize, widths: &[(usize, usize)]) -> Vec<String> {
        let columns = self.sheet.sections.get(section).map_or(&[][..], |it| &it.columns);
        let (mut upper, mut titles) = (Vec::new(), " ".repeat(self.margin()));
        for (number, column, room) in widths.iter().filter_map(|(it, room)| Some((*it, columns.get(*it)?, *room))) {
            let arrow = match column.align {
                _ if self.sort != Some((section, number)) => "",
                Align::Left => " ▲",
                Align::Right => " ▼",
            };
            let mut title = format!("{}{arrow}", column.title);
            if let Some((last, others)) = column.heading.split_last() {
                upper.extend(others.iter().map(|line| format!("{:1$}{line}", "", width(&titles))));
                title.clone_from(last);
            }
            titles += &padded(&start(&title, room), room, column.align);
        }
        upper.into_iter().chain([titles]).filter(|line| !line.trim().is_empty()).collect()
    }

    fn row_lines(
        &self,
        row: &Row,
        (section, repeated): (usize, usize),
        widths: &[(usize, usize)],
        theme: Option<Theme>,
    ) -> Vec<Line> {
        let columns = self.sheet.sections.get(section).map_or(&[][..], |it| &it.columns);
        let mark = format!("{:1$}", if row.is_marked { "!" } else { "" }, self.margin());
        let mut line = vec![(mark, theme.map_or_else(Style::new, Theme::warning))];
        if let ([cell], 2..) = (&row.cells[..], columns.len()) {
            line.push((cell.text.clone(), theme.map_or_else(Style::new, Theme::faint)));
            return vec![line];
        }
        let (mut x, mut below) = (self.margin(), Vec::new());
        for (at, (number, room)) in widths.iter().copied().enumerate() {
            let Some((column, cell)) = columns.get(number).zip(row.cells.get(number)) else { continue };
            let is_last = at + 1 == widths.len() && column.align == Align::Left;
            if number < repeated {
                line.push((padded("", room, column.align), Style::new()));
            } else if !cell.drawing.is_empty() {
                let used: usize = cell.drawing.iter().map(|(text, _)| width(text)).sum();
                line.extend_from_slice(&cell.drawing);
                line.extend((!is_last).then(|| (padded("", room.saturating_sub(used), Align::Left), Style::new())));
            } else if column.wraps && width(&cell.text) > room {
                let mut parts = wrap(&cell.text, room, 0).into_iter();
                line.extend(parts.next().map(|text| (text, cell.style)));
                below.extend(parts.map(|text| vec![(" ".repeat(x), Style::new()), (text, cell.style)]));
            } else if is_last && number > 0 && number + 1 == columns.len() {
                // The last column has sentences and values, whose beginnings say most.
                line.push((cut_end(&cell.text, room).into_owned(), cell.style));
            } else {
                let name = self.short_name(&cell.text, Place { section, column: number }, room);
                line.push((if is_last { name } else { padded(&name, room, column.align) }, cell.style));
            }
            x += room + fit::GAP;
        }
        [line].into_iter().chain(below).collect()
    }

    /// The blocks of some rows, the first of which is the top row.
    fn blocks(&self, indices: Range<u64>, theme: Option<Theme>) -> impl Iterator<Item = (u64, Block)> {
        let (top, mut layout) = (indices.start, (usize::MAX, Vec::new()));
        indices.map(move |index| {
            let section = self.section_at(index);
            if layout.0 != section {
                layout = (section, self.widths(section));
            }
            (index, self.block(index, index == top, (&layout.1, theme)))
        })
    }

    /// The number of lines that all rows take in a width, up to a limit.
    pub(crate) fn height(&mut self, width: u16, limit: u16) -> u16 {
        self.resize(Rect { width, ..self.area });
        let mut lines = if self.len() == 0 { self.paragraphs(&self.sheet.notes).len() } else { 0 };
        for (_, block) in self.blocks(0..self.len(), None) {
            lines += block.lines.len();
            if lines >= limit.into() {
                break;
            }
        }
        lines.min(limit.into()) as u16
    }

    /// The number of rows that are wholly visible, but at least one.
    pub(super) fn page(&self) -> u64 {
        self.fitting(self.scroll.top..self.len()).max(1)
    }

    fn fitting(&self, indices: Range<u64>) -> u64 {
        let mut room = Some(usize::from(self.area.height));
        let fits = |(_, block): &(u64, Block)| {
            room = room.and_then(|room| room.checked_sub(block.lines.len()));
            room.is_some()
        };
        self.blocks(indices, None).take_while(fits).count() as u64
    }

    /// The first top row with which a row is wholly visible, or else that row.
    fn top_for(&self, index: u64) -> u64 {
        let tops: Vec<u64> = (index.saturating_sub(self.area.height.into())..index).collect();
        let hidden = tops.partition_point(|top| self.fitting(*top..index + 1) <= index - top);
        tops.get(hidden).copied().unwrap_or(index)
    }

    /// The top row with which no space is wasted after the end.
    pub(super) fn last_top(&self) -> u64 {
        self.top_for(self.len().saturating_sub(1))
    }

    /// Scrolls so that the cursor is visible.
    pub(super) fn reveal(&mut self) {
        let cursor = self.scroll.cursor.min(self.len().saturating_sub(1));
        let mut top = self.scroll.top.min(cursor);
        if self.len() - top <= self.area.height.into() {
            top = top.min(self.last_top());
        }
        if self.fitting(top..cursor + 1) <= cursor - top {
            top = self.top_for(cursor);
        }
        (self.scroll.cursor, self.scroll.top) = (cursor, top);
    }

    /// The lines in the window, each with the index of its block and its number in it.
    fn visible(&self, theme: Option<Theme>, mut visit: impl FnMut(u16, u64, &Block, usize)) {
        let mut y = self.area.y;
        for (index, block) in self.blocks(self.scroll.top..self.len(), theme) {
            // In a low window, the selected row matters more than the texts before it.
            let is_selected_top = index == self.scroll.top && index == self.scroll.cursor;
            let hidden = block.own.end.saturating_sub(self.area.height.into()).min(block.own.start);
            for line in if is_selected_top { hidden } else { 0 }..block.lines.len() {
                if y >= self.area.bottom() {
                    return;
                }
                visit(y, index, &block, line);
                y += 1;
            }
        }
    }

    pub(crate) fn draw(&self, buffer: &mut Buffer, theme: Theme, has_focus: bool) {
        let put = |buffer: &mut Buffer, y: u16, line: &Line| {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..self.area });
            // Padding that doesn't fit isn't a cut text.
            let last = line.len().saturating_sub(1);
            for (at, (text, style)) in line.iter().enumerate() {
                pen.put(
                    if at == last || text.trim_end().is_empty() && pen.room() < 3 { text.trim_end() } else { text },
                    *style,
                );
            }
        };
        if self.len() == 0 {
            let lines = (self.area.y..self.area.bottom()).zip(self.paragraphs(&self.sheet.notes));
            return lines.for_each(|(y, line)| put(buffer, y, &line));
        }
        self.visible(Some(theme), |y, index, block, number| {
            block.lines.get(number).inspect(|line| put(buffer, y, line));
            let is_selected = index == self.scroll.cursor;
            let is_in_range = self.range.as_ref().is_some_and(|it| it.contains(&self.position_of(self.rank(index))));
            if block.own.contains(&number) && (is_selected || is_in_range) {
                theme.select_line(Rect { y, height: 1, ..self.area }, has_focus && is_selected, buffer);
            }
        });
        self.scroll.bar(self.len(), self.page()).draw(self.area, buffer, theme);
    }

    /// Selects the row at a place of the window.
    pub(crate) fn click(&mut self, at: Position) -> Option<Hit> {
        let mut found = None;
        self.visible(None, |y, index, block, number| {
            if y == at.y && (block.own.contains(&number) || block.heading == Some(number)) {
                found = Some((index, block.heading == Some(number)));
            }
        });
        let (index, is_heading) = found?;
        if !is_heading {
            return Some(Hit::Row { was_selected: std::mem::replace(&mut self.scroll.cursor, index) == index });
        }
        let (section, mut end) = (self.section_at(index), usize::from(self.area.x) + self.margin());
        let (column, _) = self.widths(section).into_iter().find(|(_, width)| {
            end += width + fit::GAP;
            usize::from(at.x) + 1 < end
        })?;
        Some(Hit::Heading(section, column))
    }

    /// Moves the cursor to a line of the window. Above or below it, that is the next hidden row, so dragging scrolls.
    pub(crate) fn drag(&mut self, at: Position) {
        if !matches!(self.click(at), Some(Hit::Row { .. })) {
            let is_below = at.y > self.area.y;
            self.scroll.cursor =
                if is_below { self.scroll.top + self.page() } else { self.scroll.top.saturating_sub(1) };
            self.reveal();
        }
    }
}

/// A cell and the gap after it.
fn padded(text: &str, room: usize, align: Align) -> String {
    let spare = room.saturating_sub(width(text));
    let (before, after) = if align == Align::Right { (spare, fit::GAP) } else { (0, spare + fit::GAP) };
    format!("{:before$}{text}{:after$}", "", "")
}
