//! The event loop with the real terminal, clock and threads. Tests replace this file, and nothing else.

use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use kafkascope_base::threads::Refused;

use crate::document::FirstInput;
use crate::event::{Effect, Event, Exit};
use crate::jobs::task::{Host, INDEXING, OPENING, Report, Task, Wait};
use crate::terminal::{Terminal, clipboard};
use crate::ui::Ui;
use crate::{Index, Options};

/// How long events that have piled up may delay a frame.
const MAX_BATCH: Duration = Duration::from_millis(8);
/// Time for tasks to end after the UI. One may be decoding a large message.
const TASK_TIMEOUT: Duration = Duration::from_millis(500);

/// Runs the UI until the user quits or a signal arrives. `index` gets the messages of the first input.
///
/// # Errors
/// When the terminal can't be used.
pub fn run(options: Options, index: Arc<Index>, first: FirstInput, threads: &mut Threads) -> anyhow::Result<Exit> {
    let (sender, events) = channel();
    let post = Post(sender);
    let keys = post.clone();
    let terminal =
        Terminal::open(&options.config, options.colored, move |incoming| keys.send(Event::Terminal(incoming)))?;
    let ui = Ui::new(options, index, first, terminal.theme(), terminal.area(), Instant::now());
    let mut shell = Shell { terminal, post, threads, timer: None, stale_since: None };
    let mut exit = Exit::default();
    let outcome = shell.run(ui, &events).map(|ended| {
        exit = ended;
        exit.signal
    });
    exit.signal = shell.terminal.close(outcome)?;
    Ok(exit)
}

struct Shell<'t> {
    terminal: Terminal,
    post: Post,
    threads: &'t mut Threads,
    timer: Option<Instant>,
    /// Since when a frame is due.
    stale_since: Option<Instant>,
}

impl Shell<'_> {
    fn run(&mut self, mut ui: Ui, events: &Receiver<Event>) -> io::Result<Exit> {
        // The first frame precedes all keys, even those that were typed before the program had started.
        let mut event = Event::Timer;
        let mut max_delay = Duration::ZERO;
        loop {
            for effect in ui.update(event, Instant::now()) {
                if let Some(exit) = self.carry_out(effect)? {
                    return Ok(exit);
                }
            }
            let pending = events.try_recv().ok();
            if self.stale_since.take_if(|since| pending.is_none() || since.elapsed() >= max_delay).is_some() {
                self.terminal.draw(ui.window(), |buffer| ui.draw(buffer))?;
            }
            max_delay = MAX_BATCH;
            let next = match (pending, self.timer.take()) {
                (Some(event), _) => Some(event),
                (None, Some(timer)) => events.recv_timeout(timer.saturating_duration_since(Instant::now())).ok(),
                (None, None) => events.recv().ok(),
            };
            event = next.unwrap_or(Event::Timer);
        }
    }

    fn carry_out(&mut self, effect: Effect) -> io::Result<Option<Exit>> {
        let post = self.post.clone();
        match effect {
            Effect::Run(task) => self.threads.run(task, &post),
            Effect::Watch(index) => {
                index.notifier().set_waker(move || post.send(Event::Indexed));
                self.post.send(Event::Indexed);
            }
            Effect::SetTimer(time) => self.timer = Some(time),
            Effect::Draw => _ = self.stale_since.get_or_insert_with(Instant::now),
            Effect::Clear => self.terminal.clear()?,
            Effect::SetMouse(is_on) => self.terminal.set_mouse(is_on)?,
            Effect::Suspend => self.terminal.suspend()?,
            Effect::Copy { what, content } => {
                self.terminal.offer_copy(&content)?;
                self.threads.copy(what, content, post);
            }
            Effect::KeepFilter(history, filter) => history.add(&filter),
            Effect::ReleaseTerminal(note) => self.terminal.release(&note),
            Effect::Quit(exit) => return Ok(Some(exit)),
        }
        Ok(None)
    }
}

/// The threads of the UI. When it has ended, they end by themselves after the message that they are working on.
#[derive(Debug, Default)]
pub struct Threads {
    tasks: Vec<JoinHandle<()>>,
    clipboard: Option<JoinHandle<()>>,
}

impl Threads {
    /// Gives the threads time to end, and returns whether they have. Reading the input may be blocked by another
    /// program, so it has a timeout of its own.
    pub fn wait(&self, for_input: Duration) -> bool {
        let since = Instant::now();
        let running = || self.tasks.iter().chain(&self.clipboard).filter(|thread| !thread.is_finished());
        let timeout = |thread: &JoinHandle<()>| match thread.thread().name() {
            Some(INDEXING | OPENING) => for_input,
            _ => TASK_TIMEOUT,
        };
        while running().any(|thread| since.elapsed() < timeout(thread)) {
            thread::sleep(Duration::from_millis(5));
        }
        running().next().is_none()
    }

    fn run(&mut self, task: Task, post: &Post) {
        self.tasks.retain(|thread| !thread.is_finished());
        let (host, failure) = (post.clone(), task.failure());
        match thread::Builder::new().name(task.name.to_owned()).spawn(move || task.run(&host)) {
            Ok(thread) => self.tasks.push(thread),
            Err(error) => post.report(failure(Refused(error))),
        }
    }

    fn copy(&mut self, what: String, content: Vec<u8>, post: Post) {
        let previous = self.clipboard.take();
        let copy = move || {
            // The last copy has to be the one that stays.
            let _ = previous.map(JoinHandle::join);
            post.send(Event::Copied { what, delivery: clipboard::copy(&content) });
        };
        self.clipboard = thread::Builder::new().spawn(copy).ok();
    }
}

/// The way from other threads into the loop.
#[derive(Clone)]
struct Post(Sender<Event>);

impl Post {
    fn send(&self, event: Event) {
        // Without a receiver, the UI has ended.
        let _ = self.0.send(event);
    }
}

impl Host for Post {
    fn now(&self) -> Instant {
        Instant::now()
    }

    fn report(&self, report: Report) {
        self.send(Event::Task(report));
    }

    fn wait(&self, wait: Wait) {
        wait.block();
    }
}
