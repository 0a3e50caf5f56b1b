//! The style of each thing on the screen.

use kafkascope_config::screen::{Background, ColorDepth};
use kafkascope_render::regions::Region;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};

use super::charset::Charset;
use super::colors::{Role, resolve};

/// The styles of everything that is drawn. Their colors are placeholders until [`Theme::finish`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Theme {
    depth: ColorDepth,
    /// What the colors are chosen for.
    pub(crate) background: Background,
    /// The terminal's own background, if that is known. Any other is painted.
    terminal: Option<Background>,
    pub(crate) charset: Charset,
}

impl Theme {
    /// The theme for a terminal that has this background.
    pub(crate) const fn new(depth: ColorDepth, background: Background) -> Self {
        Self { depth, background, terminal: Some(background), charset: Charset::Unicode }
    }

    /// A theme that doesn't rely on the terminal's background.
    pub(crate) const fn painted(depth: ColorDepth, background: Background) -> Self {
        Self { terminal: None, ..Self::new(depth, background) }
    }

    /// Gives a drawn frame the colors and symbols that the terminal has.
    pub(crate) fn finish(self, buffer: &mut Buffer) {
        let real = |color| resolve(color, self.depth, self.background);
        let is_painted = self.terminal != Some(self.background);
        let real_or = |color, default: Role| match real(color) {
            Color::Reset if is_painted => real(default.placeholder()),
            color => color,
        };
        for cell in &mut buffer.content {
            cell.fg = real_or(cell.fg, Role::Text);
            cell.bg = real_or(cell.bg, Role::Page);
        }
        self.charset.convert(buffer);
    }

    pub(crate) fn has_colors(self) -> bool {
        self.depth != ColorDepth::None
    }

    fn has_many_colors(self) -> bool {
        matches!(self.depth, ColorDepth::Palette | ColorDepth::True)
    }

    fn text(self, role: Role) -> Style {
        if self.has_colors() { Style::new().fg(role.placeholder()) } else { Style::new() }
    }

    /// A quiet background, with a text color because that of the terminal may be unreadable on it. With few colors,
    /// `instead` is used, and the text loses its colors, which would become those of the background.
    fn highlight(self, role: Role, instead: Modifier) -> Style {
        if !self.has_many_colors() {
            return Style::new().fg(Color::Reset).add_modifier(instead);
        }
        self.text(Role::Text).bg(role.placeholder())
    }

    /// A bright background, which also stands out in a selected row. Without colors, `instead` is used.
    fn mark(self, role: Role, instead: Modifier) -> Style {
        let plain = Style::new().remove_modifier(Modifier::REVERSED | Modifier::DIM | Modifier::BOLD);
        if !self.has_colors() {
            return plain.add_modifier(instead);
        }
        plain.fg(Role::OnMark.placeholder()).bg(role.placeholder())
    }

    /// Highlights the selected row. The colors of text are hard to read on its background, so only errors have one.
    pub(crate) fn select_line(self, line: Rect, has_focus: bool, buffer: &mut Buffer) {
        let error = |color| (color == Role::Error.placeholder()).then_some(Role::SelectedError.placeholder());
        highlight_line(line, self.selection(has_focus), buffer, error);
    }

    /// Highlights a row that belongs to the selected one. Text that has a color keeps it.
    pub(crate) fn relate_line(self, line: Rect, buffer: &mut Buffer) {
        let same = |color| (color != Color::Reset).then_some(color);
        highlight_line(line, self.highlight(Role::RelatedRow, Modifier::BOLD), buffer, same);
    }

    /// Names, by the part of the message that they belong to.
    pub(crate) fn region(self, region: Region) -> Style {
        self.text(match region {
            Region::Frame => Role::Frame,
            Region::Header => Role::Header,
            Region::RequestBody => Role::Request,
            Region::RecordBatch => Role::Batch,
            Region::Record => Role::Record,
            Region::ResponseBody => Role::Response,
            Region::TaggedFields => Role::Tags,
        })
    }

    /// Bytes, by the part of the message that they belong to.
    pub(crate) fn region_bytes(self, region: Region) -> Style {
        let tint = match region {
            Region::Frame => Role::FrameBytes,
            Region::Header => Role::HeaderBytes,
            Region::RequestBody => Role::RequestBytes,
            Region::RecordBatch => Role::BatchBytes,
            Region::Record => Role::RecordBytes,
            Region::ResponseBody => Role::ResponseBytes,
            Region::TaggedFields => Role::TagBytes,
        };
        // Pastel tints say enough, as on the web page. Dark ones are hard to tell apart.
        let is_pastel = self.has_many_colors() && self.background == Background::Light;
        let digits = if is_pastel { self.text(Role::Text) } else { self.region(region) };
        digits.bg(tint.placeholder())
    }

    /// The bytes of every second record.
    pub(crate) fn other_record_bytes(self) -> Style {
        let style = self.region_bytes(Region::Record);
        if self.has_many_colors() { style.bg(Role::OtherRecordBytes.placeholder()) } else { style.bold() }
    }

    /// What a field means. Terminals with few colors may show italics as another color or reversed.
    pub(crate) fn explanation(self) -> Style {
        if self.has_many_colors() { self.faint().add_modifier(Modifier::ITALIC) } else { self.faint() }
    }

    /// Secondary text: offsets, types, notes.
    pub(crate) fn faint(self) -> Style {
        if self.has_colors() { self.text(Role::Faint) } else { Style::new().add_modifier(Modifier::DIM) }
    }

    /// Values and bytes that may be misread. The gray of the 16 colors is too light for them on white.
    pub(crate) fn doubtful(self) -> Style {
        if self.depth == ColorDepth::Named && self.background == Background::Light {
            Style::new()
        } else {
            self.faint()
        }
    }

    /// Error codes in responses.
    pub(crate) fn error(self) -> Style {
        self.text(Role::Error)
    }

    /// Faults, gaps, and failed commands.
    pub(crate) fn warning(self) -> Style {
        self.error().add_modifier(Modifier::BOLD)
    }

    /// The bytes at which a message goes wrong.
    pub(crate) fn wrong_bytes(self) -> Style {
        self.warning().add_modifier(Modifier::REVERSED)
    }

    /// Fields that differ between two messages.
    pub(crate) fn different(self) -> Style {
        if !self.has_many_colors() {
            return self.changed();
        }
        self.text(Role::Text).bg(Role::DifferentRow.placeholder())
    }

    /// What differs between a copy and its original.
    pub(crate) fn changed(self) -> Style {
        self.mark(Role::Changed, Modifier::BOLD | Modifier::UNDERLINED)
    }

    /// What a search has found.
    pub(crate) fn matched(self) -> Style {
        self.mark(Role::Match, Modifier::UNDERLINED)
    }

    /// The match at the cursor.
    pub(crate) fn current_match(self) -> Style {
        self.mark(Role::Cursor, Modifier::REVERSED)
    }

    /// The selected row.
    pub(crate) fn selection(self, has_focus: bool) -> Style {
        let style = if has_focus {
            self.highlight(Role::SelectedRow, Modifier::REVERSED).add_modifier(Modifier::BOLD)
        } else {
            self.highlight(Role::UnfocusedRow, Modifier::BOLD | Modifier::UNDERLINED)
        };
        style.remove_modifier(Modifier::DIM)
    }

    /// The bytes of the selected field or range.
    pub(crate) fn selected_bytes(self) -> Style {
        if !self.has_many_colors() {
            return Style::new().add_modifier(Modifier::REVERSED);
        }
        self.text(Role::OnSelectedBytes).bg(Role::SelectedBytes.placeholder())
    }

    /// The byte at the cursor.
    pub(crate) fn byte_cursor(self) -> Style {
        // Some terminals show the bold black of the 16 colors as gray.
        self.mark(Role::Cursor, Modifier::REVERSED | Modifier::BOLD).add_modifier(Modifier::UNDERLINED)
    }

    /// A part of a scrollbar that lies on text.
    pub(crate) fn thumb_on_text(self) -> Style {
        self.highlight(Role::UnfocusedRow, Modifier::REVERSED)
    }

    pub(crate) fn status_bar(self) -> Style {
        // Reversed, colored counts would turn into colored blocks.
        self.highlight(Role::Bar, if self.has_colors() { Modifier::UNDERLINED } else { Modifier::REVERSED })
    }

    /// The name of the shown view in the status bar.
    pub(crate) fn shown_view(self) -> Style {
        match self.depth {
            ColorDepth::None => self.heading().remove_modifier(Modifier::REVERSED | Modifier::DIM),
            _ => self.selection(true),
        }
    }

    /// Column names, titles and keys.
    #[expect(clippy::unused_self, reason = "used like all other styles")]
    pub(crate) fn heading(self) -> Style {
        Style::new().add_modifier(Modifier::BOLD)
    }

    /// The title of the focused pane.
    pub(crate) fn focused_heading(self) -> Style {
        self.text(Role::Accent).add_modifier(Modifier::BOLD)
    }
}

/// Applies a style to a line. On a colored background, `recolor` may choose another text color for the one of a cell.
fn highlight_line(line: Rect, style: Style, buffer: &mut Buffer, recolor: impl Fn(Color) -> Option<Color>) {
    for at in line.intersection(buffer.area).positions() {
        let Some(cell) = buffer.cell_mut(at) else { continue };
        // Bars are readable on any background.
        let is_bar = cell.symbol().starts_with(|letter| ('█'..='▏').contains(&letter));
        let color = if is_bar { Some(cell.fg) } else { recolor(cell.fg) }.filter(|_| style.bg.is_some());
        cell.set_style(Style { fg: color.or(style.fg), ..style });
    }
}
