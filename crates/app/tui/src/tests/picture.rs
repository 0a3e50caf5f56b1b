//! Draws the README's pictures of the UI.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use kafkascope_config::screen::{Background, ColorDepth};
use ratatui::buffer::Buffer;
use ratatui::style::{Color, Modifier};

use super::{capture, root, with_ui};
use crate::draw::theme::Theme;

/// Size of a cell. Odd numbers put the lines in its middle on whole pixels.
const WIDTH: usize = 9;
const HEIGHT: usize = 19;

const MARGIN: usize = 12;
const TITLE_BAR: usize = 36;

fn hex(color: Color) -> Option<String> {
    match color {
        Color::Reset => None,
        Color::Black => Some("#000000".to_owned()),
        Color::Rgb(red, green, blue) => Some(format!("#{red:02x}{green:02x}{blue:02x}")),
        other => panic!("{other} depends on the terminal"),
    }
}

/// The path of a box-drawing character.
fn line(symbol: &str, x: usize, y: usize) -> Option<String> {
    let (center, middle) = (x + WIDTH / 2, y + HEIGHT / 2);
    Some(match symbol {
        "─" => format!("M{x} {middle}.5h{WIDTH}"),
        "═" => format!("M{x} {}.5h{WIDTH}m0 2h-{WIDTH}", middle - 1),
        "│" => format!("M{center}.5 {y}v{HEIGHT}"),
        "├" => format!("M{center}.5 {y}v{HEIGHT}M{center}.5 {middle}.5H{}", x + WIDTH),
        "└" => format!("M{center}.5 {y}V{middle}.5H{}", x + WIDTH),
        "┬" => format!("M{x} {middle}.5h{WIDTH}M{center}.5 {middle}.5V{}", y + HEIGHT),
        _ => return None,
    })
}

/// Draws a terminal window as SVG, with the given default colors for text and background.
///
/// Fonts differ, so each piece of text has a position and a length, and box-drawing characters become lines.
fn draw(buffer: &Buffer, title: &str, [text, background]: [&str; 2]) -> String {
    let columns = usize::from(buffer.area.width);
    let width = columns * WIDTH + 2 * MARGIN;
    let height = usize::from(buffer.area.height) * HEIGHT + TITLE_BAR + MARGIN;
    let mut out = format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"
  fill="{text}" font-size="15" font-family="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace">
<rect x=".5" y=".5" width="{}" height="{}" rx="9" fill="{background}" stroke="{text}" stroke-opacity=".25"/>
<text x="{}" y="23" text-anchor="middle" opacity=".6">{title}</text>
<g transform="translate({MARGIN} {TITLE_BAR})">
"#,
        width - 1,
        height - 1,
        width / 2,
    );
    let mut lines = BTreeMap::<String, String>::new();
    for (y, row) in (0..).step_by(HEIGHT).zip(buffer.content().chunks(columns)) {
        let mut x = 0;
        for cells in row.chunk_by(|cell, next| cell.bg == next.bg) {
            let width = cells.len() * WIDTH;
            if let Some(fill) = hex(cells[0].bg) {
                writeln!(out, r#"<rect x="{x}" y="{y}" width="{width}" height="{HEIGHT}" fill="{fill}"/>"#).unwrap();
            }
            x += width;
        }

        // Position, style and symbols. A single space doesn't end a piece.
        let mut pieces = Vec::<(usize, String, Vec<&str>)>::new();
        for (x, cell) in (0..).step_by(WIDTH).zip(row).filter(|(_, cell)| cell.symbol() != " ") {
            let color = hex(cell.fg).unwrap_or_else(|| text.to_owned());
            if let Some(path) = line(cell.symbol(), x, y) {
                lines.entry(color).or_default().push_str(&path);
                continue;
            }
            let weight = if cell.modifier.contains(Modifier::BOLD) { r#" font-weight="bold""# } else { "" };
            let slant = if cell.modifier.contains(Modifier::ITALIC) { r#" font-style="italic""# } else { "" };
            let style = format!(r#"fill="{color}"{weight}{slant}"#);
            match pieces.last_mut() {
                Some((start, same, symbols)) if *same == style && x <= *start + (symbols.len() + 1) * WIDTH => {
                    symbols.resize((x - *start) / WIDTH, " ");
                    symbols.push(cell.symbol());
                }
                _ => pieces.push((x, style, vec![cell.symbol()])),
            }
        }
        for (x, style, symbols) in pieces {
            let (y, length) = (y + 14, symbols.len() * WIDTH);
            let symbols = symbols.concat().replace('&', "&amp;").replace('<', "&lt;");
            writeln!(out, r#"<text x="{x}" y="{y}" textLength="{length}" {style}>{symbols}</text>"#).unwrap();
        }
    }
    for (color, path) in lines {
        writeln!(out, r#"<path fill="none" stroke="{color}" d="{path}"/>"#).unwrap();
    }
    out + "</g>\n</svg>\n"
}

#[test]
fn pictures_are_up_to_date() {
    for (name, background, colors) in [
        ("tui-dark.svg", Background::Dark, ["#d5dbe3", "#14181d"]),
        ("tui-light.svg", Background::Light, ["#1f2429", "#ffffff"]),
    ] {
        let theme = Theme::new(ColorDepth::True, background);
        let picture = with_ui(&capture("commit-each.pcap.gz"), (124, 38), theme, |ui| {
            ui.press(r#": "22" enter enter / "k1" enter"#);
            draw(&ui.screen, "kafkascope captures/commit-each.pcap.gz", colors)
        });
        kafkascope_testing::assert_file(&root().join("docs").join(name), &picture);
    }
}
