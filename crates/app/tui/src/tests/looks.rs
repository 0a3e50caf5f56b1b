//! Contrast and symbols of real screens, in each palette.

use std::collections::BTreeSet;

use kafkascope_config::screen::Background::{self, Dark, Light};
use kafkascope_config::screen::ColorDepth;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier};

use super::{MONOCHROME, TestUi, capture, with_ui};
use crate::draw::charset::Charset;
use crate::draw::theme::Theme;

/// Between them, they show every style: each region, errors, faults, matches, changes, menus and all views.
const TOUR: [&str; 24] = [
    "",
    r#": "280" enter enter"#,
    r#"/ "key-" enter n"#,
    "tab V l l i",
    r#"esc i : "set 7f" enter"#,
    r#"esc shift-tab : "set {}" enter v"#,
    "esc esc c",
    r#"esc : "324" enter e"#,
    "r",
    r#"esc m a : "337" enter"#,
    "=",
    r#"esc : "83" enter L b"#,
    "?",
    r#"esc esc esc f "api=" "#,
    "esc 2 e",
    "3",
    "4",
    "5",
    "6",
    "7",
    "8",
    "9",
    "Z enter",
    "u :",
];

/// The default colors of a terminal.
#[derive(Debug, Clone, Copy)]
struct Terminal {
    text: u32,
    background: u32,
}

const WHITE_ON_BLACK: Terminal = Terminal { text: 0xe5_e5_e5, background: 0 };
const BLACK_ON_WHITE: Terminal = Terminal { text: 0, background: 0xff_ff_ff };
/// The lightest gray that counts as dark, and the darkest that counts as light.
const ON_DARK_GRAY: Terminal = Terminal { background: 0x36_36_36, ..WHITE_ON_BLACK };
const ON_LIGHT_GRAY: Terminal = Terminal { background: 0xe8_e8_e8, ..BLACK_ON_WHITE };

/// The colors are xterm's.
fn rgb(color: Color, default: u32) -> u32 {
    match color {
        Color::Reset => default,
        Color::Rgb(red, green, blue) => u32::from_be_bytes([0, red, green, blue]),
        Color::Indexed(gray @ 232..) => (8 + 10 * u32::from(gray - 232)) * 0x01_01_01,
        Color::Indexed(index) => {
            let level = |divisor: u8| [0, 95, 135, 175, 215, 255][usize::from((index - 16) / divisor % 6)];
            u32::from_be_bytes([0, level(36), level(6), level(1)])
        }
        Color::Black => 0,
        Color::Red => 0xcd_00_00,
        Color::Green => 0x00_cd_00,
        Color::Yellow => 0xcd_cd_00,
        Color::Blue => 0x00_00_ee,
        Color::Magenta => 0xcd_00_cd,
        Color::Cyan => 0x00_cd_cd,
        Color::Gray => 0xe5_e5_e5,
        Color::DarkGray => 0x7f_7f_7f,
        Color::LightRed => 0xff_00_00,
        Color::LightGreen => 0x00_ff_00,
        Color::LightYellow => 0xff_ff_00,
        Color::LightBlue => 0x5c_5c_ff,
        Color::LightMagenta => 0xff_00_ff,
        Color::LightCyan => 0x00_ff_ff,
        Color::White => 0xff_ff_ff,
    }
}

/// The contrast ratio of WCAG 2.
fn contrast(one: u32, other: u32) -> f64 {
    let linear = |channel: u8| match f64::from(channel) / 255.0 {
        value @ ..=0.04045 => value / 12.92,
        value => ((value + 0.055) / 1.055).powf(2.4),
    };
    let [one, other] = [one, other].map(|color| {
        let [_, red, green, blue] = color.to_be_bytes().map(linear);
        0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05
    });
    one.max(other) / one.min(other)
}

fn color_of_notes(theme: Theme) -> Color {
    let mut buffer = Buffer::empty(Rect::new(0, 0, 1, 1));
    buffer.set_style(buffer.area, theme.faint());
    theme.finish(&mut buffer);
    buffer[(0, 0)].fg
}

fn unreadable(ui: &TestUi, terminal: Terminal) -> impl Iterator<Item = String> {
    let notes = color_of_notes(ui.app.context().theme);
    ui.screen.content.iter().filter(|cell| cell.symbol() != " ").filter_map(move |cell: &Cell| {
        let is_bar = cell.symbol().starts_with(|letter| ('▁'..='▏').contains(&letter));
        let needed = if cell.fg == notes || is_bar { 3.0 } else { 4.5 };
        let ratio = contrast(rgb(cell.fg, terminal.text), rgb(cell.bg, terminal.background));
        (ratio < needed).then(|| format!("{} on {} has {ratio:.2} in {terminal:06x?}", cell.fg, cell.bg))
    })
}

#[test]
fn computes_contrast_as_wcag_does() {
    assert_eq!(format!("{:.2} {:.2}", contrast(0, 0xff_ff_ff), contrast(0x76_76_76, 0xff_ff_ff)), "21.00 4.54");
}

#[test]
fn every_cell_is_readable_in_every_palette() {
    let mut problems = BTreeSet::new();
    for depth in [ColorDepth::True, ColorDepth::Palette, ColorDepth::Named] {
        // A terminal with another background also has other values for the 16 colors.
        let known = if depth == ColorDepth::Named { 1 } else { 2 };
        let unknown = [WHITE_ON_BLACK, BLACK_ON_WHITE];
        let themes: [(Theme, &[Terminal]); 4] = [
            (Theme::new(depth, Dark), &[WHITE_ON_BLACK, ON_DARK_GRAY][..known]),
            (Theme::new(depth, Light), &[BLACK_ON_WHITE, ON_LIGHT_GRAY][..known]),
            (Theme::painted(depth, Dark), &unknown),
            (Theme::painted(depth, Light), &unknown),
        ];
        with_ui(&capture("tour.pcapng"), (120, 35), themes[0].0, |ui| {
            for keys in TOUR {
                ui.press(keys);
                for (theme, terminals) in themes {
                    *ui.app.theme_mut() = theme;
                    ui.draw();
                    problems.extend(terminals.iter().flat_map(|terminal| unreadable(ui, *terminal)));
                }
            }
        });
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn everything_is_ascii_without_utf8() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        for keys in TOUR {
            ui.app.theme_mut().charset = Charset::Unicode;
            ui.press(keys);
            let symbols = ui.text();
            ui.app.theme_mut().charset = Charset::Ascii;
            ui.draw();
            assert!(ui.text().is_ascii(), "{}", ui.text());
            for (symbol, ascii) in symbols.chars().zip(ui.text().chars()) {
                assert!(ascii != '?' || symbol == '?' || symbol.is_alphabetic(), "{symbol} has no ASCII form");
            }
        }
    });
}

#[test]
fn theme_also_switches_the_rows_that_a_table_has_kept() {
    let overview = |theme: Theme, command: &str| {
        with_ui(&capture("44-java-none.pcap"), (100, 30), theme, |ui| {
            ui.press("3");
            ui.enter(command);
            ui.press("j");
            ui.screen.clone()
        })
    };
    let painted = |background: Background| Theme::painted(ColorDepth::Palette, background);
    let light = overview(painted(Light), ":theme light");
    assert_eq!(overview(Theme::new(ColorDepth::Palette, Dark), ":theme"), light);
    assert_ne!(overview(painted(Light), ":theme dark"), light);
}

#[test]
fn selected_bytes_have_no_stripes() {
    for theme in [MONOCHROME, Theme::new(ColorDepth::Named, Light)] {
        with_ui(&capture("tour.pcapng"), (80, 24), theme, |ui| {
            // The header has the last four bytes of the first row.
            ui.press(r#": "280" enter enter / "RequestHeader" enter"#);
            let row = ui.app.panes().areas.hex.rows().nth(1).unwrap();
            for position in row.positions().skip("0008 ".len()).take(23) {
                assert_eq!((ui.screen[position].fg, ui.screen[position].modifier), (Color::Reset, Modifier::REVERSED));
            }
        });
    }
}
