//! Colors and text styles.

use std::time::Duration;

use kafkascope_config::screen::{Background, ColorDepth};
use kafkascope_render::regions::Region;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};
use terminal_colorsaurus::{Error, QueryOptions, background_color};

use super::charset::Charset;

/// Detects the depth from environment variables, which `variable` looks up.
pub(crate) fn detect_depth(variable: impl Fn(&str) -> Option<String>) -> ColorDepth {
    let contains =
        |name: &str, words: &[&str]| variable(name).is_some_and(|value| words.iter().any(|word| value.contains(word)));
    if variable("NO_COLOR").is_some_and(|value| !value.is_empty()) || contains("TERM", &["mono", "vt100", "vt220"]) {
        ColorDepth::None
    } else if contains("COLORTERM", &["truecolor", "24bit"]) {
        ColorDepth::True
    } else if contains("TERM", &["256color", "kitty", "alacritty", "ghostty", "foot"]) {
        ColorDepth::Palette
    } else {
        ColorDepth::Named
    }
}

/// Time for the terminal to answer. Local ones take a few milliseconds.
const QUERY_TIMEOUT: Duration = Duration::from_millis(250);

/// Asks the terminal for its background color (OSC 11).
pub(crate) fn query_background() -> Result<Background, Error> {
    let mut options = QueryOptions::default();
    options.timeout = QUERY_TIMEOUT;
    background_color(options)
        .map(|color| if color.perceived_lightness() > 0.5 { Background::Light } else { Background::Dark })
}

/// Reads `COLORFGBG`, for example `15;0` for white on black. Dark if the terminal doesn't set it.
pub(crate) fn detect_background(variable: impl Fn(&str) -> Option<String>) -> Background {
    match variable("COLORFGBG").unwrap_or_default().rsplit(';').next() {
        Some("7" | "15") => Background::Light,
        _ => Background::Dark,
    }
}

/// A color in each depth: named, in the palette, and as red, green and blue.
#[derive(Debug, Clone, Copy)]
struct Shade(Color, u8, [u8; 3]);

/// A color for dark and one for light backgrounds.
type Shades = [Shade; 2];

/// Text on a colored background.
const TEXT: Shades = [Shade(Color::White, 255, [0xe8, 0xeb, 0xef]), Shade(Color::Black, 234, [0x1c, 0x20, 0x26])];
/// Text on the background of selected bytes.
const INVERTED_TEXT: Shades =
    [Shade(Color::Black, 233, [0x13, 0x16, 0x1c]), Shade(Color::White, 231, [0xff, 0xff, 0xff])];
const SELECTION: Shades = [Shade(Color::Blue, 24, [0x1f, 0x4e, 0x79]), Shade(Color::Cyan, 153, [0xbb, 0xd9, 0xf7])];
const UNFOCUSED_SELECTION: Shades =
    [Shade(Color::DarkGray, 238, [0x3a, 0x41, 0x4b]), Shade(Color::Gray, 253, [0xe0, 0xe4, 0xe8])];
const RELATED: Shades = [Shade(Color::Black, 236, [0x2b, 0x30, 0x38]), Shade(Color::White, 254, [0xec, 0xee, 0xf1])];
const BAR: Shades = [Shade(Color::Black, 235, [0x24, 0x29, 0x30]), Shade(Color::Gray, 252, [0xd4, 0xd9, 0xdf])];
const CURSOR: Shades = [Shade(Color::Yellow, 214, [0xff, 0xb4, 0x3b]); 2];
const FAINT: Shades =
    [Shade(Color::DarkGray, 245, [0x8a, 0x8f, 0x98]), Shade(Color::DarkGray, 242, [0x6a, 0x6f, 0x78])];
const ERROR: Shades = [Shade(Color::LightRed, 203, [0xf2, 0x6d, 0x6d]), Shade(Color::Red, 160, [0xb8, 0x1f, 0x1f])];
/// Errors in the selected row.
const SELECTED_ERROR: Shades =
    [Shade(Color::LightRed, 224, [0xff, 0xb8, 0xb0]), Shade(Color::Red, 124, [0x9c, 0x14, 0x14])];

/// The styles of everything that is drawn.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Theme {
    depth: ColorDepth,
    background: Background,
    pub(crate) charset: Charset,
}

impl Theme {
    pub(crate) const fn new(depth: ColorDepth, background: Background) -> Self {
        Self { depth, background, charset: Charset::Unicode }
    }

    fn color(self, [dark, light]: Shades) -> Option<Color> {
        let Shade(named, palette, [red, green, blue]) = if self.background == Background::Dark { dark } else { light };
        match self.depth {
            ColorDepth::None => None,
            ColorDepth::Named => Some(named),
            ColorDepth::Palette => Some(Color::Indexed(palette)),
            ColorDepth::True => Some(Color::Rgb(red, green, blue)),
        }
    }

    fn text(self, shades: Shades) -> Style {
        self.color(shades).map_or_else(Style::new, |color| Style::new().fg(color))
    }

    /// A colored background, with a text color because that of the terminal may be unreadable on it. With few colors,
    /// `instead` is used, and the text loses its colors, which would become those of the background.
    fn highlight(self, shades: Shades, instead: Modifier) -> Style {
        match self.depth {
            ColorDepth::None | ColorDepth::Named => Style::new().fg(Color::Reset).add_modifier(instead),
            _ => self.color(shades).map_or_else(Style::new, |color| self.text(TEXT).bg(color)),
        }
    }

    /// Highlights the selected row. The colors of text are hard to read on its background, so only errors have one.
    pub(crate) fn select_line(self, line: Rect, has_focus: bool, buffer: &mut Buffer) {
        let error = |color| self.color(SELECTED_ERROR).filter(|_| self.color(ERROR) == Some(color));
        highlight_line(line, self.selection(has_focus), buffer, error);
    }

    /// Highlights the other message of the selected exchange. Text that has a color keeps it.
    pub(crate) fn relate_line(self, line: Rect, buffer: &mut Buffer) {
        let same = |color| Some(color).filter(|color| *color != Color::Reset);
        highlight_line(line, self.highlight(RELATED, Modifier::BOLD), buffer, same);
    }

    /// Names, by the part of the message that they belong to.
    pub(crate) fn region(self, region: Region) -> Style {
        self.text(match region {
            Region::Frame => {
                [Shade(Color::DarkGray, 176, [0xd1, 0x8c, 0xd6]), Shade(Color::DarkGray, 90, [0x86, 0x22, 0x8c])]
            }
            Region::Header => {
                [Shade(Color::LightBlue, 111, [0x82, 0xaa, 0xff]), Shade(Color::Blue, 26, [0x1b, 0x55, 0xc4])]
            }
            Region::RequestBody => {
                [Shade(Color::Green, 114, [0x8b, 0xc9, 0x7a]), Shade(Color::Green, 28, [0x1d, 0x73, 0x2a])]
            }
            Region::RecordBatch => {
                [Shade(Color::Yellow, 179, [0xd9, 0xa8, 0x5c]), Shade(Color::Yellow, 130, [0x96, 0x5a, 0x06])]
            }
            Region::Record => {
                [Shade(Color::Reset, 229, [0xf3, 0xe3, 0x8e]), Shade(Color::Reset, 94, [0x7a, 0x62, 0x00])]
            }
            Region::ResponseBody => {
                [Shade(Color::Cyan, 80, [0x5f, 0xc8, 0xcf]), Shade(Color::Cyan, 30, [0x0b, 0x6f, 0x78])]
            }
            Region::TaggedFields => {
                [Shade(Color::DarkGray, 211, [0xea, 0x86, 0xaf]), Shade(Color::DarkGray, 125, [0x8b, 0x18, 0x48])]
            }
        })
    }

    /// Bytes, on the background that their region has on a web page. With few colors, only the text has one.
    pub(crate) fn region_bytes(self, region: Region) -> Style {
        if !self.has_many_colors() {
            return self.region(region);
        }
        let tint = |dark: (u8, [u8; 3]), light: (u8, [u8; 3])| {
            [dark, light].map(|(index, rgb)| Shade(Color::Reset, index, rgb))
        };
        let background = match region {
            Region::Frame => tint((53, [0x39, 0x1f, 0x4c]), (183, [0xe6, 0xce, 0xf8])),
            Region::Header => tint((17, [0x1f, 0x30, 0x4c]), (153, [0xce, 0xdd, 0xf8])),
            Region::RequestBody => tint((22, [0x1f, 0x4c, 0x27]), (194, [0xce, 0xf8, 0xd5])),
            Region::RecordBatch => tint((94, [0x4c, 0x33, 0x1f]), (223, [0xf8, 0xe0, 0xce])),
            Region::Record => tint((58, [0x4c, 0x46, 0x1f]), (230, [0xf8, 0xf2, 0xce])),
            Region::ResponseBody => tint((23, [0x1f, 0x4b, 0x4c]), (195, [0xce, 0xf7, 0xf8])),
            Region::TaggedFields => tint((89, [0x4c, 0x1f, 0x32]), (218, [0xf8, 0xce, 0xdf])),
        };
        self.highlight(background, Modifier::empty())
    }

    /// Selected bytes whose name has this style: its color becomes their background.
    pub(crate) fn inverted(self, name: Style) -> Style {
        if !self.has_many_colors() {
            return Style::new().add_modifier(Modifier::REVERSED);
        }
        Style { bg: name.fg, ..self.text(INVERTED_TEXT) }.add_modifier(Modifier::BOLD)
    }

    fn has_many_colors(self) -> bool {
        matches!(self.depth, ColorDepth::Palette | ColorDepth::True)
    }

    /// What a field means. Terminals with few colors may show italics as another color or reversed.
    pub(crate) fn explanation(self) -> Style {
        if self.has_many_colors() { self.faint().add_modifier(Modifier::ITALIC) } else { self.faint() }
    }

    /// Secondary text: offsets, types, notes.
    pub(crate) fn faint(self) -> Style {
        match self.depth {
            ColorDepth::None => Style::new().add_modifier(Modifier::DIM),
            _ => self.text(FAINT),
        }
    }

    /// Error codes in responses.
    pub(crate) fn error(self) -> Style {
        self.text(ERROR)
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
        self.region(Region::RecordBatch).add_modifier(Modifier::BOLD)
    }

    /// The selected row.
    pub(crate) fn selection(self, has_focus: bool) -> Style {
        let style = if has_focus {
            self.highlight(SELECTION, Modifier::REVERSED).add_modifier(Modifier::BOLD)
        } else {
            self.highlight(UNFOCUSED_SELECTION, Modifier::BOLD | Modifier::UNDERLINED)
        };
        style.remove_modifier(Modifier::DIM)
    }

    /// Bytes that match a search in the viewer.
    pub(crate) fn selected_bytes(self) -> Style {
        match self.depth {
            ColorDepth::None | ColorDepth::Named => Style::new().add_modifier(Modifier::REVERSED),
            _ => self.selection(true),
        }
    }

    /// The byte at the cursor.
    pub(crate) fn byte_cursor(self) -> Style {
        match self.depth {
            ColorDepth::None | ColorDepth::Named => {
                Style::new().add_modifier(Modifier::REVERSED | Modifier::BOLD | Modifier::UNDERLINED)
            }
            _ => self.highlight(CURSOR, Modifier::empty()).fg(Color::Black),
        }
    }

    pub(crate) fn status_bar(self) -> Style {
        // Reversed, colored counts would turn into colored blocks.
        self.highlight(BAR, if self.depth == ColorDepth::None { Modifier::REVERSED } else { Modifier::UNDERLINED })
    }

    /// The name of the shown view in the status bar.
    pub(crate) fn shown_view(self) -> Style {
        match self.depth {
            ColorDepth::None => self.heading().remove_modifier(Modifier::REVERSED | Modifier::DIM),
            _ => self.selection(true),
        }
    }

    /// Column names, titles and keys.
    #[allow(clippy::unused_self, reason = "used like all other styles")]
    pub(crate) fn heading(self) -> Style {
        Style::new().add_modifier(Modifier::BOLD)
    }

    /// The title of the focused pane.
    pub(crate) fn focused_heading(self) -> Style {
        self.region(Region::Header).add_modifier(Modifier::BOLD)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_color_depth() {
        let depth = |set: &'static [(&'static str, &'static str)]| {
            detect_depth(move |name| set.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
        };
        assert_eq!(depth(&[("TERM", "xterm-256color"), ("COLORTERM", "truecolor")]), ColorDepth::True);
        assert_eq!(depth(&[("TERM", "xterm-256color")]), ColorDepth::Palette);
        assert_eq!(depth(&[("TERM", "linux")]), ColorDepth::Named);
        assert_eq!(depth(&[("TERM", "xterm-256color"), ("NO_COLOR", "1")]), ColorDepth::None);
        assert_eq!(depth(&[("TERM", "xterm-256color"), ("NO_COLOR", "")]), ColorDepth::Palette);
        assert_eq!(depth(&[("TERM", "vt100")]), ColorDepth::None);
    }
}
