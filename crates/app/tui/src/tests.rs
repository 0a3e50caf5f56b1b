//! Tests of the whole UI in the simulated [`shell`].
//!
//! The files in `tests/screens` have keys and what the terminal shows after them. With `KAFKASCOPE_BLESS=1` they are
//! updated; review the difference.

use std::fmt::Write as _;
use std::fs;
use std::io::Cursor;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use kafkascope_config::keys::Key;
use kafkascope_config::screen::{Background, ColorDepth};
use kafkascope_config::{Config, action};
use kafkascope_index::{Indexer, MessageBuffer, MessageIndex};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;
use kafkascope_query::zone::Zone;
use kafkascope_testing::catalog;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation;
use ratatui::buffer::Buffer;
use ratatui::style::{Color, Style};

use self::shell::{Feed, TestUi};
use super::draw::theme::Theme;
use super::panes::tree::{Choices, TreePane};
use super::panes::view::MessageView;
use super::{Document, FirstInput, InputControl, InputOptions, Options, Subject};

mod bytes;
mod calm;
mod changing;
mod clearing;
mod columns;
mod commands;
mod export;
mod filter;
mod first_screen;
mod folded;
mod forgetting;
mod hangs;
mod history;
mod input;
mod live;
mod looks;
mod memory;
mod menus;
mod navigation;
mod offsets;
mod panes;
mod pasted;
mod picture;
mod plain_tree;
mod reading;
mod records;
mod renaming;
mod repairs;
mod searching;
mod shell;
mod simulation;
mod sizes;
mod state;
mod surprises;
mod tables;
mod tasks;
mod topic_names;
mod traffic;
mod truth;
mod twins;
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
    let index = MessageIndex::new(catalog).with_record_check(None);
    let captures = Captures::open([capture], Reread::Yes).unwrap();
    Indexer::new(&index, captures, conversation::Options::default()).run(&AtomicBool::new(false));
    index
}

/// All messages of a capture.
fn decode_all(
    capture: &Path,
    decoding: DecodeOptions<'static>,
) -> impl Iterator<Item = Arc<DecodedMessage<'static>>> + use<> {
    let index = read(catalog(), capture);
    let mut buffer = MessageBuffer::default();
    (1..=index.len()).map(move |number| {
        Arc::new(DecodedMessage::new(&index.message(number, &mut buffer).unwrap(), decoding, &index, &Arc::default()))
    })
}

impl TestUi {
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
                self.key(Key::parse(&key).unwrap_or_else(|| panic!("{key:?} isn't a key")));
            }
            after_each(self);
            rest = after.trim_start();
        }
    }

    fn text(&self) -> String {
        let buffer = &self.screen;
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

    /// Runs until the UI is idle, when a condition has to hold.
    #[track_caller]
    fn wait_for(&mut self, condition: impl Fn(&Self) -> bool) {
        self.settle();
        assert!(condition(self), "{}", self.text());
    }

    /// The selected row of the shown table, from 1, and the number of rows.
    fn place(&self) -> (u64, u64) {
        self.app.views().view().unwrap().place()
    }

    /// Presses keys that copy something, and returns it.
    fn copied(&mut self, keys: &str) -> String {
        self.press(keys);
        let Some(text) = self.clipboard.take() else { panic!("nothing was copied:\n{}", self.text()) };
        String::from_utf8(text).unwrap()
    }

    /// Types a line that may have quotes, and presses `Enter`.
    fn enter(&mut self, line: &str) {
        for letter in line.chars() {
            self.key(Key::parse(&letter.to_string().replace(' ', "space")).unwrap());
        }
        self.press("enter");
    }

    fn shown(&self) -> &MessageView<'static> {
        self.app.message().view.as_ref().unwrap()
    }

    fn notice(&self) -> &str {
        self.app.screen().notice.map_or("", |notice| &notice.text)
    }
}

fn options() -> Options {
    Options {
        subject: Subject::default(),
        input: InputOptions::default(),
        decoding: DecodeOptions::new(catalog()),
        colored: true,
        filter: None,
        history: None,
        config: Config::default(),
        zone: Zone::utc(),
    }
}

fn open(options: &Options, path: &Path) -> FirstInput {
    FirstInput::Open(
        Document::open(&[path.to_owned()], false, Arc::default(), None, &options.input.hints, options.decoding)
            .unwrap(),
    )
}

/// A UI that hasn't begun to read its capture.
fn start_ui(options: &Options, capture: &Path, size: (u16, u16)) -> TestUi {
    TestUi::start(options, open(options, capture), size, MONOCHROME)
}

/// How a capture is decoded. A `registry.json` beside it has the schemas of its records.
fn decoding_of(capture: &Path) -> DecodeOptions<'static> {
    let mut decoding = DecodeOptions::new(catalog());
    if let Ok(registry) = SavedRegistry::read(&capture.with_file_name("registry.json")) {
        let mut decoders = Decoders::default();
        decoders.set_registry(Arc::new(registry));
        decoding.decoders = Some(Box::leak(Box::new(decoders)));
    }
    decoding
}

fn with_ui<T>(capture: &Path, size: (u16, u16), theme: Theme, test: impl FnOnce(&mut TestUi) -> T) -> T {
    let mut options = Options { decoding: decoding_of(capture), ..options() };
    options.subject.name = capture.file_name().unwrap().to_string_lossy().into_owned();
    let mut ui = TestUi::start(&options, open(&options, capture), size, theme);
    ui.settle();
    test(&mut ui)
}

/// A pcap file as live input. Dropping it sends the remaining packets, and ends the input.
struct LiveTraffic {
    feed: Feed,
    unsent: Vec<u8>,
}

impl LiveTraffic {
    fn new(path: &Path) -> Self {
        let (feed, bytes) = (Feed::default(), kafkascope_testing::read(path));
        let (header, packets) = bytes.split_at(24);
        feed.write(header);
        Self { feed, unsent: packets.to_vec() }
    }

    fn ui(&self, options: &Options, size: (u16, u16)) -> TestUi {
        TestUi::start(options, self.feed.open(Captures::new()), size, MONOCHROME)
    }

    fn send(&mut self, packets: usize) {
        let bytes = self.take(packets);
        self.feed.write(&bytes);
        self.feed.count(packets as u64);
    }

    /// Removes the next packets. Unless they are sent, the capture has lost them.
    fn take(&mut self, packets: usize) -> Vec<u8> {
        let after =
            |at: &usize| Some(at + 16 + u32::from_le_bytes(*self.unsent.get(at + 8..)?.first_chunk()?) as usize);
        let end = std::iter::successors(Some(0), after).nth(packets).unwrap_or(self.unsent.len());
        self.unsent.drain(..end).collect()
    }

    /// Reads the first bytes that were sent as a file, without the UI.
    fn index_of_first(&self, bytes: usize) -> MessageIndex<'static> {
        let (index, mut captures) = (MessageIndex::new(catalog()).with_record_check(None), Captures::new());
        let mut sent = self.feed.bytes();
        sent.truncate(bytes);
        captures.add_stream("sent", Cursor::new(sent), Reread::Yes).unwrap();
        Indexer::new(&index, captures, conversation::Options::default()).run(&AtomicBool::new(false));
        index
    }

    /// The number of messages in the packets so far.
    fn messages_sent(&self) -> u64 {
        self.index_of_first(usize::MAX).len()
    }
}

impl Drop for LiveTraffic {
    fn drop(&mut self) {
        self.send(usize::MAX);
        self.feed.drain();
    }
}

/// Runs a test with a pcap file as live input, of which some packets have arrived.
fn with_live_ui(
    options: &Options,
    (path, packets): (&Path, u64),
    size: (u16, u16),
    test: impl FnOnce(&mut TestUi, LiveTraffic),
) {
    let mut traffic = LiveTraffic::new(path);
    traffic.send(packets as usize);
    test(&mut traffic.ui(options, size), traffic);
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
            row_letters.push(if at == 0 { ' ' } else { style_letter(at) });
        }
        writeln!(text, "{}", row.trim_end()).unwrap();
        writeln!(letters, "{}", row_letters.trim_end()).unwrap();
    }
    let mut out = format!("{text}-- styles\n{letters}");
    for (at, style) in styles.iter().enumerate().skip(1) {
        let letter = style_letter(at);
        let color = |color: Option<Color>| color.map_or_else(|| "-".to_owned(), |color| format!("{color:?}"));
        writeln!(out, "{letter}: {} on {} {:?}", color(style.fg), color(style.bg), style.add_modifier).unwrap();
    }
    out
}

fn style_letter(number: usize) -> char {
    ('a'..='z').chain('A'..='Z').nth(number - 1).unwrap()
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
            out.push_str(&render(&ui.screen));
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
                // Compressed data counts as a leaf, and has the fields of its container below it.
                let innermost = decoded.node_at(found.span.buffer, found.span.start).unwrap();
                assert!((node..=node + found.descendants).contains(&innermost));
                let mut pane = TreePane::new(&decoded, 10, Choices::default());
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
                ui.resize(random.u16(0..140), random.u16(0..50));
            }
            for key in keys[random.usize(..keys.len())].split(' ') {
                ui.key(Key::parse(key).unwrap());
            }
            ui.draw();
            ui.step();
            ui.step();
        }
    });
}
