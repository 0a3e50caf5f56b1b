//! Random sessions with the real event loop. A seed decides the keys, clicks and sizes, the arriving packets, the clock,
//! failing writes, panics, and the order in which workers finish. `KAFKASCOPE_SEED=N` repeats one session.

use std::panic::{AssertUnwindSafe, catch_unwind};

use fastrand::Rng;
use tempfile::TempDir;

use super::*;
use crate::Index;
use crate::app::Mode;
use crate::draw::layout::Pane;

/// An ApiVersions request.
const PASTE: &str = "0000000e 0012 0000 00000007 0004 73686f70";
/// The first one lists a request only when its response has arrived, and the second one only until then.
const FILTERS: [&str; 4] = ["latency>1ms", "not latency>1ms", "fetch", "request"];

/// Runs a session for each seed. A failure names its seed, and lists what has happened.
fn for_each_seed(count: u64, session: impl Fn(u64, &mut Vec<String>)) {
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
    /// The user has cancelled something since, or a write has failed.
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
        let (live, folder) = (Arc::clone(&ui.app.index), tempfile::tempdir().unwrap());
        let (wish, promises, held, mark_for_next) = Default::default();
        Self { ui, traffic, random, log, folder, live, has_consented: false, wish, promises, held, mark_for_next }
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
        assert!(self.has_left() || self.ui.app.typeahead.is_empty(), "keys wait for ever:\n{}", self.ui.text());
    }

    fn step(&mut self) {
        match self.random.u16(..1000) {
            0..250 => self.act(),
            250..350 => self.traffic.send(self.random.usize(1..20)),
            350..450 => self.ui.advance(Duration::from_millis(self.random.choice([1, 20, 60, 200]).unwrap())),
            450..460 => self.ui.resize(self.random.u16(..140), self.random.u16(..40)),
            460..490 => self.ui.draw(),
            490..510 => self.ui.settle(),
            510..520 => {
                let name = self.random.choice(["saving", "listing messages", "examining messages"]).unwrap();
                if self.ui.sabotage(name) {
                    self.log.push(format!("panic while {name}"));
                    self.excuse_saves();
                    self.ui.settle();
                    self.mark_for_next = None;
                }
            }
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

    fn press(&mut self, keys: &str) {
        self.log.push(keys.to_owned());
        if matches!(keys, "esc" | "ctrl-c") {
            self.excuse_saves();
        }
        self.ui.press_with(keys, |_| {});
    }

    fn press_one_of(&mut self, choices: &[&str]) {
        let keys = self.random.choice(choices).unwrap();
        self.press(keys);
    }

    fn excuse_saves(&mut self) {
        self.promises.iter_mut().for_each(|promise| promise.may_be_missing = true);
    }

    /// Does something that makes sense in the open dialog.
    fn act(&mut self) {
        let app = &self.ui.app;
        if !app.typeahead.is_empty() || app.awaited().is_some() {
            if self.random.u8(..3) == 0 {
                self.press("ctrl-c");
            }
            return;
        }
        match app.mode {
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
            Mode::Save(_) => self.press("n"),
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
        let is_about_to_move = app.filter.is_filling
            || app.sorting.worker.is_busy()
            || app.search.worker.is_busy()
            || app.views.shown != action::ViewKind::Messages;
        if is_about_to_move {
            return self.press("1");
        }
        self.held = app.list.selected().map(|number| Held { number, place: None });
        let bytes = app.panes.areas.hex;
        if self.random.u8(..6) == 0 && !bytes.is_empty() {
            self.log.push("click".to_owned());
            return self.ui.click_at(bytes.x + bytes.width / 2, bytes.y);
        }
        let opening = if app.panes.focus == Pane::List { ["enter", "tab tab j"] } else { ["j", "l"] };
        self.press_one_of(&[opening[0], opening[1], "/", "s", "s"]);
    }

    fn open_another(&mut self) {
        // No other mark has this letter.
        let letter = char::from_u32(0x4e00 + self.log.len() as u32).unwrap();
        self.mark_for_next = Some((letter, Arc::clone(&self.ui.app.index)));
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
            3 | 4 => path.push("in a missing folder"),
            _ => {
                let listed = self.ui.app.list.messages.in_capture_order();
                let numbers = match wish {
                    Wish::Message(number) => vec![number],
                    Wish::Listed => (0..listed.len()).filter_map(|row| listed.number(row)).collect(),
                    Wish::Capture => (1..=listed.total).collect(),
                };
                // It is dropped if the save before it fails.
                let may_be_missing = self.ui.app.saves.target().is_some();
                self.promises.push(Promise { path: path.clone(), wish, numbers, may_be_missing });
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
        self.ui.exit.is_some() || !Arc::ptr_eq(&self.ui.covered.as_ref().unwrap_or(&self.ui.app).index, &self.live)
    }

    fn check(&mut self) {
        if self.has_left() && !self.has_consented {
            let saved = self.promises.iter().filter_map(Promise::saved).map(|numbers| numbers.len()).max().unwrap_or(0);
            assert!(
                saved as u64 >= self.live.len(),
                "discarded without a question: {saved} of {} saved",
                self.live.len()
            );
            // The closed input may still add messages.
            self.has_consented = true;
        }
        self.check_held();
        self.check_mark();
    }

    fn check_held(&mut self) {
        let app = &self.ui.app;
        let Some(held) = &mut self.held else { return };
        assert_eq!(app.list.selected(), Some(held.number), "the opened message was replaced");
        let view = app.message.view.as_ref().filter(|view| view.message.number == held.number);
        if let Some(view) = view
            && app.typeahead.is_empty()
        {
            let place = (view.tree.selected(), view.hex.cursor);
            assert_eq!(*held.place.get_or_insert(place), place, "the cursor has moved by itself");
        }
    }

    fn check_mark(&mut self) {
        let Some((letter, previous)) = self.mark_for_next.clone() else { return };
        let has_mark = |ui: &TestUi| ui.app.navigation.marks.contains_key(&letter);
        let is_old = Arc::ptr_eq(&self.ui.app.index, &previous) || Arc::ptr_eq(&self.ui.app.index, &self.live);
        if is_old {
            assert!(!has_mark(&self.ui), "keys have reached the wrong document");
        } else {
            self.ui.settle();
            assert!(has_mark(&self.ui), "keys haven't reached their document");
            self.mark_for_next = None;
        }
    }

    fn check_promises(&self) {
        for promise in &self.promises {
            let Some(saved) = promise.saved() else {
                assert!(promise.may_be_missing, "a save was dropped: {promise:?}");
                continue;
            };
            assert!(promise.numbers.iter().all(|number| saved.contains(number)), "a save lacks messages: {promise:?}");
            if matches!(promise.wish, Wish::Capture) && !promise.may_be_missing {
                let all = self.traffic.messages_sent();
                assert_eq!(saved.len() as u64, all, "the last save lacks the end of the capture");
            }
        }
    }
}

impl Promise {
    /// The numbers of the messages in its file, if that exists.
    fn saved(&self) -> Option<Vec<u64>> {
        let content = fs::read(&self.path).ok()?;
        if matches!(self.wish, Wish::Capture) {
            return Some((1..=read(catalog(), &self.path).len()).collect());
        }
        Some(
            kafkascope_testing::lines(&content)
                .iter()
                .map(|line| line.at("index").int().unwrap().unsigned_abs())
                .collect(),
        )
    }
}
