//! The shell of the tests: the real update and drawing, with a simulated terminal, clock and scheduler.
//!
//! Tasks have threads, but only one of them runs at a time, and never beside the UI. So a seed decides everything.
//! A task has its turn until it waits or ends, or, if tasks overlap, until it happens to report or look at the clock.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, Read};
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use kafkascope_config::keys::Key;
use kafkascope_live::{Backlog, FullDisk};
use kafkascope_traffic::capture::{Captures, Reread};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::theme::Theme;
use crate::event::{Effect, Event, Exit};
use crate::jobs::task::{Host, Report, Task, Until, Wait};
use crate::terminal::Incoming;
use crate::terminal::clipboard::Delivery;
use crate::ui::Ui;
use crate::{Document, FirstInput, Index, InputControl, Options};

pub(super) struct TestUi {
    ui: Ui,
    pub(super) screen: Buffer,
    /// The last update has asked for a frame.
    is_drawn: bool,
    pub(super) clipboard: Option<Vec<u8>>,
    /// What becomes of copies.
    pub(super) delivery: Delivery,
    pub(super) exit: Option<Exit>,
    /// Chooses among the tasks that can go on.
    pub(super) order: fastrand::Rng,
    /// Tasks that start from now on give up their turn in the middle of their work.
    pub(super) do_tasks_overlap: bool,
    /// What was printed when the terminal was given back before the end.
    pub(super) release_note: Option<String>,
    now: Instant,
    timer: Option<Instant>,
    tasks: Vec<Scheduled>,
    has_index_changed: Arc<AtomicBool>,
}

/// A task, and its reports that haven't reached the UI yet.
struct Scheduled {
    name: &'static str,
    state: State,
    reports: VecDeque<Report>,
}

enum State {
    New(Task),
    Paused(Thread, Pause),
    Ended,
}

struct Thread {
    resume: Sender<()>,
    news: Receiver<News>,
}

enum News {
    Report(Report),
    Paused(Pause),
}

enum Pause {
    Wait(Wait),
    /// Until the feed is readable or, if there is a time, that has passed.
    Input(Feed, Option<Duration>),
    Over,
}

/// More steps than these mean that the UI never comes to rest.
const MAX_STEPS: usize = 20_000;

impl TestUi {
    pub(super) fn start(options: &Options, first: FirstInput, (width, height): (u16, u16), theme: Theme) -> Self {
        let (window, now) = (Rect::new(0, 0, width, height), Instant::now());
        let index = Arc::new(Index::new(options.decoding.catalog));
        let mut ui = Self {
            ui: Ui::new(options.clone(), index, first, theme, window, now),
            screen: Buffer::empty(window),
            is_drawn: false,
            clipboard: None,
            delivery: Delivery::Clipboard,
            exit: None,
            order: fastrand::Rng::with_seed(0),
            do_tasks_overlap: false,
            release_note: None,
            now,
            timer: None,
            tasks: Vec::new(),
            has_index_changed: Arc::default(),
        };
        ui.send(Event::Timer);
        ui
    }

    pub(super) fn send(&mut self, event: Event) {
        (self.timer, self.is_drawn) = (None, false);
        let mut answer = None;
        for effect in self.ui.update(event, self.now) {
            match effect {
                Effect::Run(task) => {
                    self.tasks.push(Scheduled { name: task.name, state: State::New(task), reports: VecDeque::new() });
                }
                Effect::Watch(index) => {
                    let has_changed = Arc::clone(&self.has_index_changed);
                    has_changed.store(true, Ordering::Relaxed);
                    index.notifier().set_waker(move || has_changed.store(true, Ordering::Relaxed));
                }
                Effect::SetTimer(time) => {
                    assert!(time > self.now, "a timer is due already, so the UI would spin");
                    self.timer = Some(time);
                }
                Effect::Draw => self.is_drawn = true,
                Effect::Copy { what, content } => {
                    self.clipboard = Some(content);
                    answer = Some(Event::Copied { what, delivery: self.delivery });
                }
                Effect::KeepFilter(history, filter) => history.add(&filter),
                Effect::ReleaseTerminal(note) => self.release_note = Some(note),
                // The real loop ends with the first one.
                Effect::Quit(exit) => _ = self.exit.get_or_insert(exit),
                Effect::Clear | Effect::SetMouse(_) | Effect::Suspend => {}
            }
        }
        if let Some(answer) = answer {
            self.send(answer);
        }
    }

    pub(super) fn key(&mut self, key: Key) {
        self.send(Event::Terminal(Incoming::Key(key)));
    }

    pub(super) fn paste(&mut self, text: &str) {
        self.send(Event::Terminal(Incoming::Paste(text.to_owned())));
    }

    pub(super) fn resize(&mut self, width: u16, height: u16) {
        self.send(Event::Terminal(Incoming::Resize(Rect::new(0, 0, width, height))));
    }

    /// Draws the state as it is, without letting any task run.
    pub(super) fn draw(&mut self) {
        self.screen = Buffer::empty(self.ui.window());
        self.ui.draw(&mut self.screen);
    }

    /// Lets time pass while no task gets anything done.
    pub(super) fn advance(&mut self, duration: Duration) {
        self.now += duration;
        for task in &mut self.tasks {
            if let State::Paused(_, Pause::Input(feed, left)) = &mut task.state {
                feed.pass_time(duration);
                *left = left.map(|left| left.saturating_sub(duration));
            }
        }
        if self.timer.is_some_and(|timer| timer <= self.now) {
            self.send(Event::Timer);
        }
    }

    /// Lets time pass while all tasks keep up.
    pub(super) fn wait(&mut self, duration: Duration) {
        let end = self.now + duration;
        while self.now < end && self.exit.is_none() {
            if !self.step() {
                self.advance_towards(self.timer.map_or(end, |timer| timer.min(end)));
            }
        }
    }

    /// Goes to a time, or to the end of a wait for input that comes before it.
    fn advance_towards(&mut self, time: Instant) {
        let waits = self.tasks.iter().filter_map(|task| match task.state {
            State::Paused(_, Pause::Input(_, left)) => left,
            _ => None,
        });
        self.advance(waits.fold(time - self.now, Duration::min));
    }

    /// Runs one task until it pauses or ends, or delivers one event. Returns false if only time can change anything.
    pub(super) fn step(&mut self) -> bool {
        self.tasks.retain(|task| !(matches!(task.state, State::Ended) && task.reports.is_empty()));
        let mut choices: Vec<Option<usize>> =
            (0..self.tasks.len()).filter(|at| self.can_go_on(*at)).map(Some).collect();
        choices.extend(self.has_index_changed.load(Ordering::Relaxed).then_some(None));
        match self.order.choice(choices) {
            None => return false,
            Some(None) => {
                self.has_index_changed.store(false, Ordering::Relaxed);
                self.send(Event::Indexed);
            }
            Some(Some(at)) => match self.tasks[at].reports.pop_front() {
                Some(report) => {
                    self.send(Event::Task(report));
                    let panic = self.ui.internal_error.as_deref();
                    assert!(panic.is_none_or(|panic| panic.ends_with("sabotaged")), "{panic:?}");
                }
                None => self.tasks[at].run(self.now, self.do_tasks_overlap.then(|| self.order.fork())),
            },
        }
        true
    }

    fn can_go_on(&self, at: usize) -> bool {
        let task = &self.tasks[at];
        match task.state {
            _ if !task.reports.is_empty() => true,
            // The cancelled job of the same worker has to end first.
            State::New(_) => !self.tasks.iter().any(|other| other.name == task.name && other.is_woken()),
            State::Paused(..) | State::Ended => task.is_woken(),
        }
    }

    /// Like [`TestUi::step`], but goes to the time of the timer if nothing else is left.
    pub(super) fn step_or_wait(&mut self) -> bool {
        if self.step() {
            return true;
        }
        let is_behind = |task: &Scheduled| matches!(&task.state, State::Paused(_, Pause::Input(feed, _)) if feed.pass_time(Duration::ZERO) || feed.is_readable());
        let next_read = self.tasks.iter().any(is_behind).then(|| self.now + Duration::from_millis(50));
        let Some(timer) = self.timer.into_iter().chain(next_read).min() else { return false };
        self.advance_towards(timer);
        true
    }

    /// Runs until the UI is idle: no task can go on, and no timer is set.
    pub(super) fn settle(&mut self) {
        // The test may have changed the state directly.
        self.send(Event::Timer);
        self.end_sleep(|_| true);
        loop {
            let comes_to_rest = (0..MAX_STEPS).any(|_| self.exit.is_some() || !self.step_or_wait());
            self.draw();
            assert!(comes_to_rest, "the UI keeps working:\n{}", self.text());
            // The schema registry answers on a thread of its own.
            if !self.end_sleep(|name| name == "decoding a message") {
                break;
            }
        }
        assert!(self.is_drawn || self.exit.is_some(), "the last change wasn't drawn:\n{}", self.text());
    }

    /// Wakes tasks that sleep between two looks at something. Returns whether there were any.
    fn end_sleep(&mut self, is_wanted: fn(&str) -> bool) -> bool {
        let mut has_woken = false;
        for task in self.tasks.iter_mut().filter(|task| is_wanted(task.name)) {
            if let State::Paused(_, pause @ Pause::Wait(Wait { until: Until::Elapsed(_), .. })) = &mut task.state {
                *pause = Pause::Over;
                has_woken = true;
            }
        }
        has_woken
    }

    /// Lets the tasks with a name panic instead of starting. Returns whether there were any.
    pub(super) fn sabotage(&mut self, name: &str) -> bool {
        let mut has_found = false;
        for task in self.tasks.iter_mut().filter(|task| task.name == name) {
            if let State::New(task) = &mut task.state {
                task.work = Box::new(|_| std::panic::resume_unwind(Box::new("sabotaged")));
                has_found = true;
            }
        }
        has_found
    }
}

impl Deref for TestUi {
    type Target = Ui;

    fn deref(&self) -> &Ui {
        &self.ui
    }
}

impl DerefMut for TestUi {
    fn deref_mut(&mut self) -> &mut Ui {
        &mut self.ui
    }
}

impl Scheduled {
    fn is_woken(&self) -> bool {
        match &self.state {
            State::Paused(_, Pause::Wait(wait)) => wait.is_over(),
            State::Paused(_, Pause::Input(feed, left)) => feed.is_readable() || *left == Some(Duration::ZERO),
            State::Paused(_, Pause::Over) => true,
            State::New(_) | State::Ended => false,
        }
    }

    fn run(&mut self, now: Instant, turns: Option<fastrand::Rng>) {
        let thread = match std::mem::replace(&mut self.state, State::Ended) {
            State::New(task) => Thread::start(task, Frozen { now, turns: turns.map(RefCell::new) }),
            State::Paused(thread, _) => {
                thread.resume.send(()).unwrap();
                thread
            }
            State::Ended => return,
        };
        loop {
            match thread.news.recv_timeout(Duration::from_mins(2)) {
                Ok(News::Report(report)) => self.reports.push_back(report),
                Ok(News::Paused(pause)) => return self.state = State::Paused(thread, pause),
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => panic!("a task is stuck while {}", self.name),
            }
        }
    }
}

thread_local! {
    /// The other ends of this thread's [`Thread`].
    static SCHEDULER: RefCell<Option<(Sender<News>, Receiver<()>)>> = const { RefCell::new(None) };
}

impl Thread {
    fn start(task: Task, host: Frozen) -> Self {
        let ((resume, resumed), (sender, news)) = (channel(), channel());
        std::thread::spawn(move || {
            SCHEDULER.set(Some((sender, resumed)));
            task.run(&host);
            SCHEDULER.take();
        });
        Self { resume, news }
    }
}

/// Passes news to the scheduler and, after a pause, waits for the next turn. Returns false if the test has ended.
fn tell(news: News) -> bool {
    SCHEDULER.with_borrow(|scheduler| {
        let (sender, resumed) = scheduler.as_ref().expect("only tasks can wait");
        let is_pause = matches!(news, News::Paused(_));
        sender.send(news).is_ok() && (!is_pause || resumed.recv().is_ok())
    })
}

/// For a task, no time passes.
struct Frozen {
    now: Instant,
    /// Decides when the task lets others go on.
    turns: Option<RefCell<fastrand::Rng>>,
}

impl Frozen {
    fn may_give_way(&self) {
        if self.turns.as_ref().is_some_and(|turns| turns.borrow_mut().u8(..3) == 0) {
            tell(News::Paused(Pause::Over));
        }
    }
}

impl Host for Frozen {
    fn now(&self) -> Instant {
        self.may_give_way();
        self.now
    }

    fn report(&self, report: Report) {
        tell(News::Report(report));
        self.may_give_way();
    }

    fn wait(&self, wait: Wait) {
        tell(News::Paused(Pause::Wait(wait)));
    }
}

/// A live source, whose bytes the test writes.
#[derive(Clone, Default)]
pub(super) struct Feed(Arc<Mutex<Written>>);

#[derive(Default)]
struct Written {
    bytes: Vec<u8>,
    read: usize,
    /// Reading stops here until time passes, as if decoding were slower than the traffic.
    decoded_until: Option<usize>,
    has_ended: bool,
    full_disk: Option<FullDisk>,
}

/// How fast a feed that has fallen behind is read. A burst takes longer than any timeout of the UI.
const BYTES_PER_MILLISECOND: usize = 1;

impl Written {
    fn readable(&self) -> usize {
        self.decoded_until.unwrap_or(usize::MAX).min(self.bytes.len())
    }
}

impl Feed {
    pub(super) fn write(&self, bytes: &[u8]) {
        let mut written = self.0.lock().unwrap();
        if !written.has_ended {
            written.bytes.extend(bytes);
        }
    }

    /// Counts written packets as lost if the disk is full.
    pub(super) fn count(&self, packets: u64) {
        if let Some(disk) = &mut self.0.lock().unwrap().full_disk {
            disk.refused = disk.refused.saturating_add(packets);
        }
    }

    /// Until it has caught up, reading only advances as time passes.
    pub(super) fn fall_behind(&self) {
        let mut written = self.0.lock().unwrap();
        written.decoded_until = written.decoded_until.or(Some(written.read));
    }

    /// Returns whether reading is still behind.
    fn pass_time(&self, duration: Duration) -> bool {
        let mut written = self.0.lock().unwrap();
        let until = written.decoded_until.map(|until| until + duration.as_millis() as usize * BYTES_PER_MILLISECOND);
        written.decoded_until = until.filter(|until| *until < written.bytes.len());
        written.decoded_until.is_some()
    }

    /// Ends it after the bytes that wait, and counts later packets, as a relay does whose disk is full.
    pub(super) fn run_out_of_space(&self) {
        let mut written = self.0.lock().unwrap();
        if !std::mem::replace(&mut written.has_ended, true) {
            written.full_disk = Some(FullDisk { reason: "not enough space".into(), refused: 0 });
        }
    }

    /// The number of bytes that were written before its end.
    pub(super) fn len(&self) -> usize {
        self.0.lock().unwrap().bytes.len()
    }

    /// All that was written before its end.
    pub(super) fn bytes(&self) -> Vec<u8> {
        self.0.lock().unwrap().bytes.clone()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.0.lock().unwrap().has_ended
    }

    /// Adds it to empty captures. The header has to be written already.
    pub(super) fn open(&self, mut captures: Captures) -> FirstInput {
        captures.add_live("test", self.clone(), Reread::Yes).unwrap();
        let feed = self.clone();
        captures.use_poll(Box::new(move |timeout| {
            let is_test_over = || !tell(News::Paused(Pause::Input(feed.clone(), Some(timeout))));
            feed.is_readable() || is_test_over() || feed.is_readable()
        }));
        FirstInput::Open(Document::live("test", Ok(captures), Arc::new(self.clone())))
    }

    fn is_readable(&self) -> bool {
        let written = self.0.lock().unwrap();
        written.has_ended && written.decoded_until.is_none() || written.read < written.readable()
    }
}

impl InputControl for Feed {
    fn drain(&self) {
        self.0.lock().unwrap().has_ended = true;
    }

    fn backlog(&self) -> Backlog {
        let written = self.0.lock().unwrap();
        let (arrived, read) = (written.bytes.len() as u64, written.read as u64);
        Backlog {
            arrived,
            waiting: arrived - read,
            on_disk: arrived,
            full_disk: written.full_disk.clone(),
            ..Backlog::default()
        }
    }
}

impl Read for Feed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.is_readable() && tell(News::Paused(Pause::Input(self.clone(), None))) {}
        let mut written = self.0.lock().unwrap();
        // Whatever the first read returns stays in a buffer that polling doesn't see, so that is only a part of the header.
        let most = if written.read == 0 { 4 } else { buffer.len() };
        let count = (&written.bytes[written.read..written.readable()]).read(&mut buffer[..most])?;
        written.read += count;
        Ok(count)
    }
}
