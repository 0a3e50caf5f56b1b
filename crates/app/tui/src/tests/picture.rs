//! Draws the README's animation of the UI, for a dark and a light background.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use kafkascope_config::screen::{Background, ColorDepth};
use kafkascope_live::Listening;
use kafkascope_traffic::capture::Captures;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};

use super::shell::{Feed, TestUi};
use super::{capture, options, root, with_ui};
use crate::InputControl;
use crate::draw::theme::Theme;

const COLUMNS: u16 = 118;
const ROWS: u16 = 32;
const SECONDS_PER_SCENE: usize = 5;

/// Size of a cell. Odd numbers put the lines in its middle on whole pixels.
const WIDTH: usize = 9;
const HEIGHT: usize = 19;
/// The distance from the top of a cell to the baseline of its text.
const BASELINE: usize = 14;

const MARGIN: usize = 12;
const TITLE_BAR: usize = 36;

struct Scene {
    title: &'static str,
    screen: Buffer,
}

#[test]
fn pictures_are_up_to_date() {
    for (name, background, colors) in [
        ("tui-dark.svg", Background::Dark, ["#d5dbe3", "#14181d"]),
        ("tui-light.svg", Background::Light, ["#1f2429", "#ffffff"]),
    ] {
        let theme = Theme::new(ColorDepth::True, background);
        let mut scenes = scenes_of_files(theme);
        scenes.push(export_scene(theme));
        scenes.extend(live_scenes(theme));
        kafkascope_testing::assert_file(&root().join("docs").join(name), &animation(&scenes, colors));
    }
}

/// A title, the keys that lead to a screen, and a text on that screen.
type Step = (&'static str, &'static str, &'static str);

fn scenes_of_files(theme: Theme) -> Vec<Scene> {
    let orders = [
        ("Open a capture: kafkascope captures/orders.pcap.gz", r#": "88" enter"#, "orders[0]: 1 record"),
        ("Inspect bytes: each field is shown with its position", r#"enter / "honey" enter"#, r#""honey""#),
    ];
    let wrong_byte = [("Inspect bytes: a wrong byte is marked", "down enter", "N instead of N + 1")];
    let mut scenes = play("orders.pcap.gz", &orders, theme);
    scenes.extend(play("wrong-compact-length.pcap.gz", &wrong_byte, theme));
    scenes
}

/// A shell that exports JSON. The test of the transcripts runs its commands, so their output is real.
fn export_scene(theme: Theme) -> Scene {
    let transcript = std::fs::read_to_string(root().join("tests/transcripts/animation.md")).unwrap();
    let lines: Vec<&str> = transcript.split("```").nth(1).unwrap().trim().lines().collect();
    assert!(lines.len() <= usize::from(ROWS));
    let key = regex::Regex::new(r#""\w+":"#).unwrap();
    let mut screen = Buffer::empty(Rect::new(0, 0, COLUMNS, ROWS));
    for (y, line) in (0..).zip(lines) {
        assert!(line.is_ascii() && line.len() <= usize::from(COLUMNS), "{line}");
        let style = if line.starts_with('$') { Style::new().bold() } else { Style::new() };
        screen.set_string(0, y, line, style);
        for key in key.find_iter(line) {
            screen.set_string(key.start() as u16, y, key.as_str(), theme.focused_heading());
        }
    }
    theme.finish(&mut screen);
    Scene { title: "Export JSON: kafkascope export, or press s", screen }
}

fn play(file: &str, steps: &[Step], theme: Theme) -> Vec<Scene> {
    with_ui(&capture(file), (COLUMNS, ROWS), theme, |ui| {
        let scene = |&(title, keys, expected): &Step| {
            ui.press(keys);
            ui.assert_shown(&[expected]);
            Scene { title, screen: ui.screen.clone() }
        };
        steps.iter().map(scene).collect()
    })
}

/// Plays the packets of a capture as those of an interface.
fn live_scenes(theme: Theme) -> Vec<Scene> {
    /// They end soon after the third refused batch.
    const PACKETS: usize = 255;
    let pcap = kafkascope_testing::read(&capture("orders.pcap.gz"));
    let (start, rest) = pcap[..end_of_packet(&pcap, PACKETS)].split_at(end_of_packet(&pcap, PACKETS / 2));
    let feed = Feed::default();
    feed.write(start);

    let mut options = options();
    options.subject.name = "lo".to_owned();
    options.subject.listening = Some(Listening::new("lo", "tcp"));
    let mut ui = TestUi::start(&options, feed.open(Captures::new()), (COLUMNS, ROWS), theme);
    ui.settle();
    feed.write(rest);
    // Waiting until the UI is idle would let the rates in the status line fall to zero.
    ui.wait(Duration::from_millis(1500));
    ui.draw();
    assert_eq!(ui.app.list().selected(), Some(ui.app.index().len()));
    let list = Scene { title: "Sniff an interface: kafkascope live lo", screen: ui.screen.clone() };
    ui.press("4");
    ui.assert_shown(&["too large"]);
    let finding = Scene { title: "Find problems: press 4, or run kafkascope check", screen: ui.screen.clone() };
    feed.drain();
    vec![list, finding]
}

/// The offset after some packets of a little-endian pcap file.
fn end_of_packet(pcap: &[u8], packets: usize) -> usize {
    const FILE_HEADER: usize = 24;
    const RECORD_HEADER: usize = 16;
    const CAPTURED_LENGTH: usize = 8;
    (0..packets).fold(FILE_HEADER, |start, _| {
        let length = u32::from_le_bytes(*pcap[start + CAPTURED_LENGTH..].first_chunk().unwrap());
        start + RECORD_HEADER + length as usize
    })
}

/// Draws a terminal window as SVG, with the given default colors for text and background.
///
/// Only the style sheet shows the later scenes. So the first one stays if a viewer has no animations, or if the reader
/// has turned them off.
fn animation(scenes: &[Scene], [text, background]: [&str; 2]) -> String {
    let width = usize::from(COLUMNS) * WIDTH + 2 * MARGIN;
    let height = usize::from(ROWS) * HEIGHT + TITLE_BAR + MARGIN;
    let seconds = scenes.len() * SECONDS_PER_SCENE;
    let percent_per_scene = 100.0 / f64::from(scenes.len() as u32);
    let mut out = format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"
  fill="{text}" font-size="15" font-family="ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', monospace">
<style>
@keyframes show {{ 0% {{ opacity: 1 }} {percent_per_scene:.4}%, 100% {{ opacity: 0 }} }}
@media (prefers-reduced-motion: no-preference) {{ .scene {{ animation: show {seconds}s step-end infinite }} }}
</style>
<rect x=".5" y=".5" width="{}" height="{}" rx="9" fill="{background}" stroke="{text}" stroke-opacity=".25"/>
"#,
        width - 1,
        height - 1,
    );
    for (index, Scene { title, screen }) in scenes.iter().enumerate() {
        let (opacity, delay) = (u8::from(index == 0), index * SECONDS_PER_SCENE);
        writeln!(
            out,
            r#"<g class="scene" opacity="{opacity}" style="animation-delay: {delay}s">
<text x="{}" y="23" text-anchor="middle" font-weight="bold">{title}</text>
<g transform="translate({MARGIN} {TITLE_BAR})">
{}</g>
</g>"#,
            width / 2,
            draw(screen, text),
        )
        .unwrap();
    }
    out + "</svg>\n"
}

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
        "┌" => format!("M{center}.5 {}V{middle}.5H{}", y + HEIGHT, x + WIDTH),
        "┐" => format!("M{center}.5 {}V{middle}.5H{x}", y + HEIGHT),
        "┘" => format!("M{center}.5 {y}V{middle}.5H{x}"),
        "┬" => format!("M{x} {middle}.5h{WIDTH}M{center}.5 {middle}.5V{}", y + HEIGHT),
        _ => return None,
    })
}

/// Draws a screen, with a default color for its text. Whatever has the same style is grouped, to keep the file small.
///
/// Fonts differ, so each piece of text has a position and a length, and box-drawing characters become lines.
fn draw(screen: &Buffer, default_color: &str) -> String {
    let mut backgrounds = BTreeMap::<String, String>::new();
    let mut lines = BTreeMap::<String, String>::new();
    let mut texts = BTreeMap::<String, String>::new();
    for (y, row) in (0..).step_by(HEIGHT).zip(screen.content().chunks(usize::from(COLUMNS))) {
        let mut x = 0;
        for cells in row.chunk_by(|cell, next| cell.bg == next.bg) {
            let width = cells.len() * WIDTH;
            if let Some(color) = hex(cells[0].bg) {
                write!(backgrounds.entry(color).or_default(), "M{x} {y}h{width}v{HEIGHT}h-{width}z").unwrap();
            }
            x += width;
        }

        let mut pieces = Vec::<Piece<'_>>::new();
        for (x, cell) in (0..).step_by(WIDTH).zip(row).filter(|(_, cell)| cell.symbol() != " ") {
            let color = hex(cell.fg).unwrap_or_else(|| default_color.to_owned());
            match line(cell.symbol(), x, y) {
                Some(path) => lines.entry(color).or_default().push_str(&path),
                None => add_to_pieces(&mut pieces, x, cell, &color),
            }
        }
        for Piece { x, style, symbols } in pieces {
            let (y, length) = (y + BASELINE, symbols.len() * WIDTH);
            let text = symbols.concat().replace('&', "&amp;").replace('<', "&lt;");
            let group = texts.entry(style).or_default();
            write!(group, r#"<text x="{x}" y="{y}" textLength="{length}">{text}</text>"#).unwrap();
        }
    }
    let backgrounds = backgrounds.iter().map(|(color, path)| format!("<path fill=\"{color}\" d=\"{path}\"/>\n"));
    let lines = lines.iter().map(|(color, path)| format!("<path fill=\"none\" stroke=\"{color}\" d=\"{path}\"/>\n"));
    let texts = texts.iter().map(|(style, pieces)| format!("<g {style}>{pieces}</g>\n"));
    backgrounds.chain(lines).chain(texts).collect()
}

/// Adjacent cells with the same style. A single space doesn't end a piece.
struct Piece<'a> {
    x: usize,
    style: String,
    symbols: Vec<&'a str>,
}

fn add_to_pieces<'a>(pieces: &mut Vec<Piece<'a>>, x: usize, cell: &'a Cell, color: &str) {
    let weight = if cell.modifier.contains(Modifier::BOLD) { r#" font-weight="bold""# } else { "" };
    let slant = if cell.modifier.contains(Modifier::ITALIC) { r#" font-style="italic""# } else { "" };
    let style = format!(r#"fill="{color}"{weight}{slant}"#);
    match pieces.last_mut() {
        Some(last) if last.style == style && x <= last.x + (last.symbols.len() + 1) * WIDTH => {
            last.symbols.resize((x - last.x) / WIDTH, " ");
            last.symbols.push(cell.symbol());
        }
        _ => pieces.push(Piece { x, style, symbols: vec![cell.symbol()] }),
    }
}
