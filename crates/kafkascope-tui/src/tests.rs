//! Tests of the whole UI without a terminal.
//!
//! The files in `tests/screens` have keys and what the terminal shows after them. With `KAFKASCOPE_BLESS=1` they are
//! updated; review the difference.

use std::fmt::Write as _;
use std::fs;
use std::io::{Cursor, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use kafkascope_config::keys::Key;
use kafkascope_config::screen::{Background, ColorDepth};
use kafkascope_config::{Config, action};
use kafkascope_index::{Indexer, MessageBuffer, MessageIndex};
use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::values::registry::SavedRegistry;
use kafkascope_query::zone::Zone;
use kafkascope_report::message::decoded::DecodedMessage;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation;
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use ratatui::style::{Color, Style};

use super::app::{App, Request};
use super::draw::theme::Theme;
use super::panes::tree::TreePane;
use super::{InputOptions, Options, Subject};

mod bytes;
mod columns;
mod commands;
mod export;
mod filter;
mod folded;
mod forgetting;
mod input;
mod navigation;
mod panes;
mod pasted;
mod picture;
mod reading;
mod records;
mod renaming;
mod repairs;
mod sizes;
mod tables;
mod tasks;
mod traffic;
mod truth;
mod views;

const MONOCHROME: Theme = Theme::new(ColorDepth::None, Background::Dark);

fn root() -> PathBuf {
    kafkascope_testing::project_path("")
}

fn capture(name: &str) -> PathBuf {
    root().join("captures").join(name)
}

/// A broker of a running cluster.
fn production() -> PathBuf {
    root().join("captures/topic-ids.pcap.gz")
}

fn read<'p>(catalog: &'p Catalog, capture: &Path) -> MessageIndex<'p> {
    let index = MessageIndex::new(catalog);
    let captures = Captures::open([capture], Reread::Yes).unwrap();
    Indexer::new(&index, captures, conversation::Options::default()).run(&AtomicBool::new(false));
    index
}

/// The UI with a simulated terminal.
struct TestUi<'b, 'p> {
    terminal: Terminal<TestBackend>,
    app: App<'b, 'p>,
}

impl TestUi<'_, '_> {
    /// Draws until all workers are done.
    fn settle(&mut self) {
        let start = Instant::now();
        loop {
            self.draw();
            let app = &mut self.app;
            if !app.is_waiting()
                && app.typeahead.is_empty()
                && !app.search.worker.is_busy()
                && !app.sorting.worker.is_busy()
                && !app.search.counter.is_busy()
                && !app.filter.worker.is_busy()
                && !app.seen.worker.is_busy()
                && !app.resent.worker.is_busy()
                && !app.export.worker.is_busy()
                && !app.reading.worker.is_busy()
                && !app.opening.worker.is_busy()
                && !app.scans.is_busy()
                && !app.views.is_busy()
            {
                break;
            }
            assert!(start.elapsed() < Duration::from_mins(1), "the UI keeps working:\n{}", self.text());
        }
        self.draw();
    }

    /// Presses keys, and waits for the result of each. Text in quotes is typed.
    fn press(&mut self, keys: &str) {
        self.press_with(keys, Self::settle);
    }

    fn press_with(&mut self, keys: &str, after_each: fn(&mut Self)) {
        let mut rest = keys.trim();
        while !rest.is_empty() {
            let (typed, after) = if let Some(text) = rest.strip_prefix('"') {
                let (text, after) = text.split_once('"').unwrap();
                (text.chars().map(|letter| letter.to_string().replace(' ', "space")).collect(), after)
            } else {
                let (key, after) = rest.split_once(' ').unwrap_or((rest, ""));
                (vec![key.to_owned()], after)
            };
            for key in typed {
                self.app.key(Key::parse(&key).unwrap_or_else(|| panic!("{key:?} isn't a key")));
            }
            after_each(self);
            rest = after.trim_start();
        }
    }

    fn draw(&mut self) {
        let Self { terminal, app } = self;
        terminal.draw(|frame| _ = app.draw(frame.buffer_mut())).unwrap();
    }

    fn text(&self) -> String {
        let buffer = self.terminal.backend().buffer();
        let row = |y| (0..buffer.area.width).map(|x| buffer[(x, y)].symbol()).collect::<String>();
        (0..buffer.area.height).map(|y| row(y) + "\n").collect()
    }

    #[track_caller]
    fn assert_shown(&self, texts: &[&str]) {
        let screen = self.text();
        for text in texts {
            assert!(screen.contains(text), "{text:?} isn't shown:\n{screen}");
        }
    }

    /// Draws until a condition holds, for input that hasn't ended.
    fn wait_for(&mut self, condition: impl Fn(&Self) -> bool) {
        let start = Instant::now();
        while !condition(self) {
            self.draw();
            assert!(start.elapsed() < Duration::from_mins(1), "{}", self.text());
        }
    }

    /// The selected row of the shown table, from 1, and the number of rows.
    fn place(&mut self) -> (u64, u64) {
        self.app.views.view().unwrap().place()
    }

    /// Presses keys that copy something, and returns it.
    fn copied(&mut self, keys: &str) -> String {
        self.press(keys);
        let Some(Request::Copy(text)) = self.app.request.take() else { panic!("nothing was copied:\n{}", self.text()) };
        String::from_utf8(text).unwrap()
    }

    fn notice(&self) -> &str {
        self.app.notice.as_ref().map_or("", |notice| &notice.text)
    }
}

fn options(catalog: &Catalog) -> Options<'_> {
    Options {
        subject: Subject::default(),
        pasted: None,
        input: InputOptions::default(),
        decoding: DecodeOptions::new(catalog),
        colored: true,
        follow: false,
        filter: None,
        config: Config::default(),
        zone: Zone::utc(),
    }
}

/// Runs a test with a capture. A `registry.json` beside it has the schemas of its records.
fn with_ui<T>(
    capture: &Path,
    (width, height): (u16, u16),
    theme: Theme,
    test: impl FnOnce(&mut TestUi<'_, '_>) -> T,
) -> T {
    let catalog = Catalog::builtin();
    let index = read(&catalog, capture);
    let decoders = SavedRegistry::read(&capture.with_file_name("registry.json")).ok().map(|registry| {
        let mut decoders = Decoders::default();
        decoders.set_registry(Arc::new(registry));
        decoders
    });
    let mut options = options(&catalog);
    options.subject.name = capture.file_name().unwrap().to_string_lossy().into_owned();
    options.decoding.decoders = decoders.as_ref();
    std::thread::scope(|scope| {
        let (app, _) = App::new(&options, theme, &index, scope);
        let mut ui = TestUi { terminal: Terminal::new(TestBackend::new(width, height)).unwrap(), app };
        ui.settle();
        test(&mut ui)
    })
}

/// Waits for a signal, and then ends.
struct Pause(Receiver<()>);

impl Read for Pause {
    fn read(&mut self, _: &mut [u8]) -> std::io::Result<usize> {
        let _ = self.0.recv();
        Ok(0)
    }
}

/// Runs a test with a pcap file as live input. It pauses after some packets, until the test drops the sender.
fn with_live_ui(
    options: &Options<'_>,
    (path, packets): (&Path, u64),
    (width, height): (u16, u16),
    test: impl FnOnce(&mut TestUi<'_, '_>, Sender<()>),
) {
    let bytes = kafkascope_testing::read(path);
    let after_packet = |at: usize, _| at + 16 + u32::from_le_bytes(bytes[at + 8..at + 12].try_into().unwrap()) as usize;
    let (before, after) = bytes.split_at((0..packets).fold(24, after_packet));
    let (resume, pause) = channel();
    let mut captures = Captures::new();
    let feed = Cursor::new(before.to_vec()).chain(Pause(pause)).chain(Cursor::new(after.to_vec()));
    captures.add_live("test", feed, Reread::Yes).unwrap();
    let index = MessageIndex::new(options.decoding.catalog);
    std::thread::scope(|scope| {
        scope.spawn(|| Indexer::new(&index, captures, conversation::Options::default()).run(&AtomicBool::new(false)));
        let (app, _) = App::new(options, MONOCHROME, &index, scope);
        test(&mut TestUi { terminal: Terminal::new(TestBackend::new(width, height)).unwrap(), app }, resume);
    });
}

/// The text of the terminal, then a letter per cell for its style, and a legend.
fn render(buffer: &Buffer) -> String {
    let mut styles: Vec<Style> = vec![Style::default()];
    let (mut text, mut letters) = (String::new(), String::new());
    for y in 0..buffer.area.height {
        let (mut row, mut row_letters) = (String::new(), String::new());
        for x in 0..buffer.area.width {
            let cell = &buffer[(x, y)];
            row.push_str(cell.symbol());
            let color = |color| Some(color).filter(|color| *color != Color::Reset);
            let style =
                Style { fg: color(cell.fg), bg: color(cell.bg), add_modifier: cell.modifier, ..Style::default() };
            let at = styles.iter().position(|known| *known == style).unwrap_or_else(|| {
                styles.push(style);
                styles.len() - 1
            });
            row_letters.push(if at == 0 { ' ' } else { char::from(b'a' + (at - 1) as u8) });
        }
        writeln!(text, "{}", row.trim_end()).unwrap();
        writeln!(letters, "{}", row_letters.trim_end()).unwrap();
    }
    let mut out = format!("{text}-- styles\n{letters}");
    for (at, style) in styles.iter().enumerate().skip(1) {
        let letter = char::from(b'a' + (at - 1) as u8);
        let color = |color: Option<Color>| color.map_or_else(|| "-".to_owned(), |color| format!("{color:?}"));
        writeln!(out, "{letter}: {} on {} {:?}", color(style.fg), color(style.bg), style.add_modifier).unwrap();
    }
    out
}

/// Runs the keys of a file in `tests/screens` and returns its new content.
fn run_script(script: &str) -> String {
    let setting = |name: &str| script.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim();
    let (width, height) = setting("size:").split_once('x').unwrap();
    let depth = match setting("theme:").split(' ').next().unwrap() {
        "none" => ColorDepth::None,
        "16" => ColorDepth::Named,
        "256" => ColorDepth::Palette,
        "true" => ColorDepth::True,
        other => panic!("unknown color depth {other:?}"),
    };
    let background = if setting("theme:").ends_with("light") { Background::Light } else { Background::Dark };
    let size = (width.parse().unwrap(), height.parse().unwrap());
    let mut out: String =
        script.lines().take_while(|line| !line.starts_with("keys:")).fold(String::new(), |out, line| out + line + "\n");
    with_ui(&root().join(setting("capture:")), size, Theme::new(depth, background), |ui| {
        for keys in script.lines().filter(|line| line.starts_with("keys:")) {
            ui.press(keys.strip_prefix("keys:").unwrap());
            writeln!(out, "{keys}").unwrap();
            out.push_str(&render(ui.terminal.backend().buffer()));
        }
    });
    out
}

#[test]
fn screens_are_as_expected() {
    let mut different = Vec::new();
    for entry in fs::read_dir(root().join("tests/screens")).unwrap() {
        let path = entry.unwrap().path();
        let expected = fs::read_to_string(&path).unwrap();
        different.extend(kafkascope_testing::difference_from_file(&path, &run_script(&expected)));
    }
    assert!(different.is_empty(), "{}", different.join("\n"));
}

#[test]
fn every_byte_has_a_node_and_every_leaf_is_found_by_its_bytes() {
    let catalog = Catalog::builtin();
    let index = read(&catalog, &capture("tour.pcapng"));
    let mut buffer = MessageBuffer::default();
    for number in 1..=index.len() {
        let message = index.message(number, &mut buffer).unwrap();
        let decoded = Arc::new(DecodedMessage::new(&message, DecodeOptions::new(&catalog), &index, &Arc::default()));
        for buffer in 0..decoded.buffers() {
            let len = decoded.buffer(buffer).len() as u32;
            for offset in 0..len {
                let node = decoded.node_at(buffer, offset).unwrap_or_else(|| panic!("#{number} {buffer}:{offset}"));
                let span = decoded.span(node).unwrap();
                assert!(span.buffer == buffer && (span.start..span.end()).contains(&offset));
            }
            assert_eq!(decoded.node_at(buffer, len), None);
        }
        for (node, found) in (0..).zip(decoded.tree.nodes()) {
            if found.is_leaf() && found.span.len > 0 {
                assert_eq!(decoded.node_at(found.span.buffer, found.span.start), Some(node));
                let mut pane = TreePane::new(&decoded);
                pane.select(&decoded, node, 10);
                assert_eq!(pane.selected(), node);
            }
        }
    }
}

/// `tour.pcapng` has a login with the password `throw-away`.
#[test]
fn secrets_are_neither_shown_nor_found() {
    with_ui(&capture("tour.pcapng"), (200, 60), MONOCHROME, |ui| {
        for keys in [": \"293\" enter i", "enter * G k", "tab", "k k l l l"] {
            ui.press(keys);
            let text = ui.text();
            assert!(text.contains("Password text = <withheld: 9 bytes>"), "{text}");
            assert!(text.contains("6c  69 63 65│00│** ** ** **  ") && text.contains("alice.****"), "{text}");
            assert!(!text.contains("74 68 72 6f") && !text.contains("thro"), "{text}");
        }
        // The user name before it is found, but not together with the password.
        ui.press("/ \"0x616c696365\" enter");
        assert!(ui.text().contains("Username text = \"alice\"  [0x0016, 5B]"), "{}", ui.text());
        for bytes in ["0x7468726f77", "0x696365007468"] {
            ui.press(&format!("/ \"{bytes}\" enter"));
            assert_eq!(ui.notice(), format!("{bytes} not found"));
        }
    });
}

#[test]
fn random_keys_and_sizes_never_panic() {
    let mut random = fastrand::Rng::with_seed(20_261_129);
    let mut keys: Vec<&str> = action::all().flat_map(|entry| entry.keys.iter().copied()).collect();
    // For menus and prompts. Without Enter, no file is written.
    keys.extend(["H", "V", "a", "1", "}", "backspace"]);
    keys.retain(|key| *key != "enter");
    with_ui(&capture("tour.pcapng"), (80, 24), Theme::new(ColorDepth::Named, Background::Dark), |ui| {
        for _ in 0..800 * kafkascope_testing::thoroughness() {
            if random.u8(..) < 8 {
                ui.terminal.backend_mut().resize(random.u16(0..140), random.u16(0..50));
            }
            for key in keys[random.usize(..keys.len())].split(' ') {
                ui.app.key(Key::parse(key).unwrap());
            }
            ui.draw();
            ui.app.request = None;
        }
    });
}
