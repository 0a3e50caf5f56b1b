//! Random sessions with the real event loop. A seed decides the keys, clicks and sizes, the arriving and the lost
//! packets, bursts above the rate of decoding, the clock, failing writes, a full folder for temporary files, signals,
//! panics, and how the workers interleave. `KAFKASCOPE_SEED=N` repeats one session.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use fastrand::Rng;
use kafkascope_index::Step;
use tempfile::TempDir;

use super::*;
use crate::Index;
use crate::components::mode::Mode;
use crate::draw::layout::Pane;
use crate::event::Event;
use crate::terminal::{Incoming, SIGHUP};

/// An ApiVersions request.
const PASTE: &str = "0000000e 0012 0000 00000007 0004 73686f70";
/// The name of a file whose folder doesn't exist.
const MISSING: &str = "in a missing folder";
/// The first one lists a request only when its response has arrived, and the second one only until then.
const FILTERS: [&str; 4] = ["latency>1ms", "not latency>1ms", "fetch", "request"];

const SIGTERM: i32 = 15;

/// Runs a session for each seed. A failure names its seed, and lists what has happened.
pub(super) fn for_each_seed(count: u64, session: impl Fn(u64, &mut Vec<String>)) {
    let seeds = match std::env::var("KAFKASCOPE_SEED") {
        Ok(seed) => vec![seed.parse().unwrap()],
        Err(_) => (0..count * u64::from(kafkascope_testing::thoroughness())).collect(),
    };
    for seed in seeds {
        let mut log = Vec::new();
        let outcome = catch_unwind(AssertUnwindSafe(|| session(seed, &mut log)));
        assert!(outcome.is_ok(), "failed with KAFKASCOPE_SEED={seed} after: {}", log.join(" | "));
    }
}

/// The keys of all actions but some.
fn keys_except(left_out: &[&str]) -> Vec<&'static str> {
    action::all().flat_map(|entry| entry.keys.iter().copied()).filter(|key| !left_out.contains(key)).collect()
}

#[test]
fn no_session_loses_traffic_saves_keys_or_its_place() {
    for_each_seed(40, |seed, log| Session::new(seed, log).run());
}

#[test]
fn the_screen_does_not_depend_on_the_order_of_workers() {
    // Without the keys that save or quit.
    let keys = keys_except(&["s", "w", "c", "q", "ctrl-c", ":"]);
    for_each_seed(4, |seed, log| {
        let mut random = Rng::with_seed(seed);
        let mut twins = [1, 2].map(|order| {
            let mut traffic = LiveTraffic::new(&production());
            traffic.send(60);
            let mut ui = traffic.ui(&options(), (120, 30));
            ui.order = Rng::with_seed(seed << 2 | order);
            (ui, traffic)
        });
        for _ in 0..20 {
            let packets = random.usize(..30);
            let typed = match random.u8(..10) {
                0 => format!(r#"f "{}" enter"#, random.choice(FILTERS).unwrap()),
                1 => r#"/ "e" enter"#.to_owned(),
                2 | 3 => random.choice(["1", "2", "3", "4", "5", "6", "7", "8", "9", "Z", "F"]).unwrap().to_owned(),
                _ => (*random.choice(&keys).unwrap()).to_owned(),
            };
            log.push(format!("{packets} packets, {typed}"));
            for (ui, traffic) in &mut twins {
                traffic.send(packets);
                ui.settle();
                ui.press(&typed);
            }
            let [first, second] = twins.each_ref().map(|(ui, _)| ui.text());
            assert!(first == second, "the order of workers has changed the screen:\n{first}\n{second}");
        }
    });
}

/// A user in front of a live capture, and what that user may expect.
struct Session<'l> {
    ui: TestUi,
    traffic: LiveTraffic,
    random: Rng,
    log: &'l mut Vec<String>,
    folder: TempDir,
    /// The index of the live capture.
    live: Arc<Index>,
    /// The user has answered the question by giving up the traffic.
    has_consented: bool,
    /// The bytes that had been sent when the user last acted without having to wait.
    sent_at_last_key: usize,
    /// What the open dialog is about to save.
    wish: Option<Wish>,
    promises: Vec<Promise>,
    held: Option<Held>,
    /// A mark that was typed for a document that wasn't open yet, and the index of the one that was.
    mark_for_next: Option<(char, Arc<Index>)>,
}

#[derive(Debug, Clone, Copy)]
enum Wish {
    Message(u64),
    Listed,
    Capture,
}

/// A save whose name was accepted.
#[derive(Debug)]
struct Promise {
    path: PathBuf,
    wish: Wish,
    /// The messages that it is about, as far as the screen had them.
    numbers: Vec<u64>,
    /// The bytes that had been sent by then, if it has to have all their messages.
    sent: Option<usize>,
    /// The packets that a full disk had refused by then.
    lost_before: u64,
    /// The user has cancelled this save, or it has waited for one that has failed.
    may_be_missing: bool,
}

/// The opened message and, once it is decoded, the selected node and byte.
#[derive(Debug, Clone, Copy)]
struct Held {
    number: u64,
    place: Option<(u32, u32)>,
}

impl<'l> Session<'l> {
    fn new(seed: u64, log: &'l mut Vec<String>) -> Self {
        let mut random = Rng::with_seed(seed);
        let mut traffic = LiveTraffic::new(&capture("44-java-failover.pcap"));
        traffic.send(random.usize(..60));
        let mut ui = traffic.ui(&options(), (100, 24));
        ui.order = random.fork();
        ui.do_tasks_overlap = true;
        let (live, folder) = (Arc::clone(ui.app.index()), tempfile::tempdir().unwrap());
        let (wish, promises, held, mark_for_next) = Default::default();
        Self {
            ui,
            traffic,
            random,
            log,
            folder,
            live,
            has_consented: false,
            sent_at_last_key: 0,
            wish,
            promises,
            held,
            mark_for_next,
        }
    }

    fn run(&mut self) {
        for _ in 0..300 {
            self.step();
            self.check();
            if self.has_left() {
                return self.check_promises();
            }
        }
        self.ui.settle();
        self.check();
        self.check_promises();
        assert!(self.has_left() || self.ui.app.typeahead().is_empty(), "keys wait for ever:\n{}", self.ui.text());
    }

    fn step(&mut self) {
        match self.random.u16(..1000) {
            0..250 => self.act(),
            250..262 => {
                self.log.push("a burst".to_owned());
                self.traffic.feed.fall_behind();
                self.traffic.send(self.random.usize(20..60));
            }
            262..330 => self.traffic.send(self.random.usize(1..20)),
            330..345 => {
                self.log.push("a packet is lost".to_owned());
                self.traffic.take(1);
            }
            345..347 => self.ui.wait(Duration::from_secs(self.random.u64(1..5))),
            347 | 348 => {
                self.log.push("TMPDIR is full".to_owned());
                self.traffic.feed.run_out_of_space();
            }
            349 => self.signal(),
            350..450 => self.ui.advance(Duration::from_millis(self.random.choice([1, 20, 60, 200]).unwrap())),
            450..460 => self.resize(),
            460..490 => self.ui.draw(),
            490..510 => self.ui.settle(),
            510..520 => {
                let name = self.random.choice(["saving", "listing messages", "examining messages"]).unwrap();
                if self.ui.sabotage(name) {
                    self.log.push(format!("panic while {name}"));
                    self.excuse(&self.unfinished_saves());
                    self.ui.settle();
                    self.mark_for_next = None;
                }
            }
            520..540 if !self.unfinished_saves().is_empty() => self.signal(),
            _ => {
                for _ in 0..3 {
                    if !self.has_left() {
                        self.ui.step();
                        self.check();
                    }
                }
            }
        }
    }

    fn resize(&mut self) {
        self.ui.resize(self.random.u16(..140), self.random.u16(..40));
    }

    fn press(&mut self, keys: &str) {
        self.log.push(keys.to_owned());
        if !self.is_waiting() {
            self.sent_at_last_key = self.traffic.feed.len();
        }
        let mut cancelled = self.unfinished_saves();
        self.ui.press_with(keys, |_| {});
        if matches!(keys, "esc" | "ctrl-c") && self.ui.notice().starts_with("cancelled") {
            cancelled.retain(|path| !self.unfinished_saves().contains(path));
            self.excuse(&cancelled);
        }
    }

    fn press_one_of(&mut self, choices: &[&str]) {
        let keys = self.random.choice(choices).unwrap();
        self.press(keys);
    }

    fn is_waiting(&self) -> bool {
        !self.ui.app.typeahead().is_empty() || self.ui.app.awaited().is_some()
    }

    /// The files of the running save, and of those that wait for it.
    fn unfinished_saves(&self) -> Vec<PathBuf> {
        let apps = self.ui.covered.iter().chain([&self.ui.app]);
        let targets = apps.flat_map(|app| app.screen().saves.target().into_iter().chain(app.typeahead().targets()));
        targets.map(|target| target.to_string().into()).collect()
    }

    fn excuse(&mut self, saves: &[PathBuf]) {
        for promise in self.promises.iter_mut().filter(|promise| saves.contains(&promise.path)) {
            promise.may_be_missing = true;
        }
    }

    /// Ends the program. Its saves have to finish unless a second signal comes, and what is lost has to be named.
    fn signal(&mut self) {
        let signal = self.random.choice([SIGHUP, SIGTERM]).unwrap();
        self.log.push(format!("signal {signal}"));
        let running = self.unfinished_saves();
        self.ui.send(Event::Terminal(Incoming::End(signal)));
        assert_eq!(self.ui.release_note.is_some(), !running.is_empty());
        self.ui.step();
        let cancelled =
            if signal == SIGTERM && self.random.u8(..4) == 0 { self.unfinished_saves() } else { Vec::new() };
        if self.ui.exit.is_none() && (signal == SIGHUP || !cancelled.is_empty()) {
            self.ui.send(Event::Terminal(Incoming::End(signal)));
        }
        self.excuse(&cancelled);
        self.ui.settle();
        let exit = self.ui.exit.clone().expect("a signal ends the UI");
        assert_eq!(exit.signal, Some(signal));
        let [saved, lost] = [exit.saved, exit.lost].map(Option::unwrap_or_default);
        for path in running.iter().map(|path| path.to_str().unwrap()) {
            assert!(
                saved.contains(path) || lost.contains(path) || lost.contains("internal error"),
                "nothing is said of {path}: {saved}; {lost}"
            );
        }
        // Without this warning, all messages on the screen have to be in a file.
        let mut files = self.promises.iter().filter_map(Promise::saved);
        let is_kept = self.live.is_empty() || files.any(|saved| saved.len() as u64 >= self.live.len());
        assert!(is_kept || self.has_consented || lost.contains("no file has all"), "the loss isn't named");
        (self.has_consented, self.held, self.mark_for_next) = (true, None, None);
    }

    /// Does something that makes sense in the open dialog.
    fn act(&mut self) {
        if self.is_waiting() {
            if self.random.u8(..3) == 0 {
                self.press("ctrl-c");
            }
            return;
        }
        match self.ui.app.mode() {
            Mode::Normal => self.browse(),
            Mode::Leave(_) => match self.random.u8(..20) {
                0 => {
                    self.has_consented = true;
                    self.press("q");
                }
                1..6 => self.press("esc"),
                _ => {
                    self.wish = Some(Wish::Capture);
                    self.press("s");
                }
            },
            Mode::SaveMenu
                if let Some(held) = self.held
                    && self.random.bool() =>
            {
                self.wish = Some(Wish::Message(held.number));
                self.press("m");
            }
            Mode::SaveMenu => {
                self.wish = Some(Wish::Listed);
                self.press("a");
            }
            Mode::Save(_) if self.wish.is_some() => self.press("n"),
            Mode::FileName(..) => self.name_file(),
            _ => {
                self.held = None;
                self.press_one_of(&["esc", "esc", "enter", "a", "h"]);
            }
        }
    }

    fn browse(&mut self) {
        (self.held, self.wish, self.mark_for_next) = (None, None, None);
        match self.random.u8(..20) {
            0..7 => self.hold(),
            7..10 => self.press("q"),
            10 | 11 => self.press_one_of(&["1 F", "ctrl-c"]),
            12 => {
                let filter = self.random.choice(FILTERS).unwrap();
                self.press(&format!(r#": "filter {filter}" enter"#));
            }
            13 => self.open_another(),
            _ => self.press_one_of(&keys_except(&[])),
        }
    }

    /// Opens, clicks, searches or saves the selected message.
    fn hold(&mut self) {
        let app = &self.ui.app;
        let is_about_to_move = app.list().filter().is_filling
            || app.list().is_sorting()
            || app.list().search().worker.is_busy()
            || app.views().shown != action::ViewKind::Messages;
        if is_about_to_move {
            return self.press("1");
        }
        self.held = app.list().selected().map(|number| Held { number, place: None });
        let bytes = app.panes().areas.hex;
        if self.random.u8(..6) == 0 && !bytes.is_empty() {
            self.log.push("click".to_owned());
            return self.ui.click_at(bytes.x + bytes.width / 2, bytes.y);
        }
        let opening = if app.panes().focus == Pane::List { ["enter", "tab tab j"] } else { ["j", "l"] };
        self.press_one_of(&[opening[0], opening[1], "/", "s", "s"]);
    }

    fn open_another(&mut self) {
        // No other mark has this letter.
        let letter = char::from_u32(0x4e00 + self.log.len() as u32).unwrap();
        self.mark_for_next = Some((letter, Arc::clone(self.ui.app.index())));
        if self.random.bool() {
            self.log.push("paste".to_owned());
            self.ui.paste(PASTE);
        } else {
            self.press(":");
            self.ui.paste(&format!("open {}", capture("44-java-none.pcap").display()));
            self.press("enter");
        }
        self.press(&format!("m {letter}"));
    }

    fn name_file(&mut self) {
        let Some(wish) = self.wish else { return self.press("esc") };
        let mut path = self.folder.path().join(self.log.len().to_string());
        match self.random.u8(..10) {
            0 => return self.press("esc"),
            1 => return self.ui.click_at(0, 0),
            2 => path = self.folder.path().to_owned(),
            3 | 4 => path.push(MISSING),
            _ => {
                let listed = self.ui.app.list().messages().in_capture_order();
                let numbers = match wish {
                    Wish::Message(number) => vec![number],
                    Wish::Listed => (0..listed.len()).filter_map(|row| listed.number(row)).collect(),
                    Wish::Capture => (1..=listed.total).collect(),
                };
                let app = &self.ui.app;
                let is_all =
                    app.list().filter().text.is_none() && !app.input().is_paused() && matches!(wish, Wish::Listed);
                let sent = is_all.then(|| self.traffic.feed.len());
                // It is dropped if the save before it fails.
                let may_be_missing = self.unfinished_saves().iter().any(|path| path.ends_with(MISSING));
                let lost_before = self.traffic.feed.backlog().missed();
                self.promises.push(Promise { path: path.clone(), wish, numbers, sent, lost_before, may_be_missing });
            }
        }
        self.log.push(path.display().to_string());
        self.ui.paste(path.to_str().unwrap());
        self.press("enter");
        if self.random.u8(..3) == 0 {
            self.held = None;
            self.press("q");
        }
    }

    fn has_left(&self) -> bool {
        self.ui.exit.is_some() || !Arc::ptr_eq(self.ui.covered.as_ref().unwrap_or(&self.ui.app).index(), &self.live)
    }

    fn check(&mut self) {
        if self.has_left() && !self.has_consented {
            let sent = self.complete_messages(self.sent_at_last_key);
            let has_all = |saved: Vec<Saved>| sent.iter().all(|message| saved.iter().any(|it| it.message == *message));
            let is_saved = sent.is_empty() || self.promises.iter().filter_map(Promise::saved).any(has_all);
            assert!(is_saved, "{} messages were discarded without a question", sent.len());
            // The closed input may still add messages.
            self.has_consented = true;
        }
        self.check_held();
        self.check_mark();
    }

    fn check_held(&mut self) {
        let app = &self.ui.app;
        let Some(held) = &mut self.held else { return };
        assert_eq!(app.list().selected(), Some(held.number), "the opened message was replaced");
        let view = app.message().view.as_ref().filter(|view| view.message.number == held.number);
        if let Some(view) = view
            && app.typeahead().is_empty()
        {
            let place = (view.tree.selected(), view.hex.cursor);
            assert_eq!(*held.place.get_or_insert(place), place, "the cursor has moved by itself:\n{}", self.ui.text());
        }
    }

    fn check_mark(&mut self) {
        let Some((letter, previous)) = self.mark_for_next.clone() else { return };
        let has_mark = |ui: &TestUi| ui.app.list().marks().contains_key(&letter);
        let is_old = Arc::ptr_eq(self.ui.app.index(), &previous) || Arc::ptr_eq(self.ui.app.index(), &self.live);
        if is_old {
            assert!(!has_mark(&self.ui), "keys have reached the wrong document");
        } else {
            self.ui.settle();
            assert!(has_mark(&self.ui), "keys haven't reached their document");
            self.mark_for_next = None;
        }
    }

    /// The messages of which the first bytes that were sent have all bytes. Others may still be completed.
    fn complete_messages(&self, sent: usize) -> BTreeSet<Identity> {
        let index = self.traffic.index_of_first(sent.max(24));
        let complete = index.entries(0, Step::Forward).filter(|entry| entry.missing == 0);
        complete.map(|entry| (entry.time.to_string(), entry.size)).collect()
    }

    fn check_promises(&self) {
        for promise in &self.promises {
            let Some(saved) = promise.saved() else {
                assert!(promise.may_be_missing, "a save was dropped: {promise:?}");
                continue;
            };
            if !matches!(promise.wish, Wish::Capture) {
                let has = |number: &u64| saved.iter().any(|it| it.number == *number);
                assert!(promise.numbers.iter().all(has), "a save lacks listed messages: {promise:?}");
            } else if !promise.may_be_missing {
                let (file, sent) = (read(catalog(), &promise.path), self.traffic.index_of_first(usize::MAX));
                let counts = |index: &Index| (index.packet_count(), index.len());
                assert_eq!(counts(&file), counts(&sent), "the last save lacks packets or messages that were sent");
                let is_partial = self.ui.exit.as_ref().is_none_or(|exit| exit.has_partial_save);
                assert!(is_partial || promise.lost_before == 0, "the last save seems to be complete");
            }
            for message in promise.sent.map_or_default(|sent| self.complete_messages(sent)) {
                assert!(saved.iter().any(|it| it.message == message), "a save lacks {message:?}: {promise:?}");
            }
        }
    }
}

/// The time and size of a message. Its number depends on when it was found.
type Identity = (String, u64);

/// A message in a file.
struct Saved {
    number: u64,
    message: Identity,
}

impl Promise {
    /// The messages in its file, if that exists.
    fn saved(&self) -> Option<Vec<Saved>> {
        let content = fs::read(&self.path).ok()?;
        if matches!(self.wish, Wish::Capture) {
            let index = read(catalog(), &self.path);
            let entries = index.entries(0, Step::Forward);
            return Some(
                entries.map(|it| Saved { number: it.index, message: (it.time.to_string(), it.size) }).collect(),
            );
        }
        let saved = |line: serde_json::Result<serde_json::Value>| {
            let line = line.unwrap();
            let message = (line["time"].as_str().unwrap().to_owned(), line["size"].as_u64().unwrap());
            Saved { number: line["index"].as_u64().unwrap(), message }
        };
        Some(serde_json::Deserializer::from_slice(&content).into_iter().map(saved).collect())
    }
}
