//! Runs the UI on the terminal.

use std::io;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, OnceLock};
use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::{Duration, Instant};

use kafkascope_index::MessageIndex;
use kafkascope_traffic::capture::Captures;
use ratatui::layout::Rect;

use crate::app::{App, Request};
use crate::document::Document;
use crate::draw::theme::Theme;
use crate::pasted::Pasted;
use crate::terminal::{Incoming, Terminal, clipboard};
use crate::{Options, Subject};

/// Interval between updates while messages keep arriving.
const TICK: Duration = Duration::from_millis(50);
/// Shorter interval after a key press, whose result may have arrived while drawing.
const TICK_AFTER_KEY: Duration = Duration::from_millis(1);

/// Wakes the loop with `None`.
static WAKER: OnceLock<Sender<Option<Incoming>>> = OnceLock::new();

/// What the UI needs of the input that it starts with, besides its index.
pub struct FirstInput<'a, 'p> {
    /// Delivers its contents if it turns out to be bytes without a capture.
    pub bytes: Receiver<Arc<Pasted<'p>>>,
    /// Stops reading it. This is called if the user opens something else.
    pub close: &'a mut dyn FnMut(),
}

/// Runs the UI until the user quits or a signal arrives, which is returned. The worker threads, which are always
/// returned, end by themselves after the message that they are working on.
///
/// # Errors
/// When the terminal can't be used.
pub fn run<'scope, 'p: 'scope>(
    options: &Options<'p>,
    index: &'scope MessageIndex<'p>,
    first: FirstInput<'_, 'p>,
    scope: &'scope Scope<'scope, '_>,
) -> (anyhow::Result<Option<i32>>, Vec<ScopedJoinHandle<'scope, ()>>) {
    let (sender, events) = channel();
    let _ = WAKER.set(sender.clone());
    let terminal = match Terminal::open(&options.config, options.colored, move |event| _ = sender.send(Some(event))) {
        Ok(terminal) => terminal,
        Err(error) => return (Err(error), Vec::new()),
    };
    let theme = terminal.theme();
    let (mut app, workers) = App::new(options, theme, index, scope);
    app.opening.first_input = Some(first.bytes);
    let mut screen = Screen { area: terminal.area(), terminal, events, has_mouse: options.config.mouse };
    let mut browser = Browser { screen: &mut screen, options, theme, jobs: index.jobs() };
    let outcome = browser.browse(&mut app).and_then(|end| match end {
        End::Quit(signal) => Ok(signal),
        End::Replaced(document) => {
            let notice = what_is_lost(&app, options);
            drop(app);
            (first.close)();
            browser.browse_all(document, notice)
        }
    });
    (screen.terminal.close(outcome), workers)
}

/// What the user has to know when the first input is replaced.
fn what_is_lost(app: &App<'_, '_>, options: &Options<'_>) -> Option<String> {
    let subject = &options.subject;
    if subject.proxy.is_some() {
        return Some("the proxy has stopped".to_owned());
    }
    if let Some(recording) = &subject.recording {
        return Some(format!("the recording to {} has ended", recording.name));
    }
    let has_unused_filter = options.filter.is_some() && app.opening.has_found_bytes();
    has_unused_filter.then(|| "the filter isn't applied, because filtering needs a capture".to_owned())
}

/// The terminal while the UI has it.
struct Screen {
    terminal: Terminal,
    events: Receiver<Option<Incoming>>,
    area: Rect,
    has_mouse: bool,
}

/// Why a UI no longer gets events.
enum Exit<'p> {
    End(End<'p>),
    /// It goes on after these bytes were shown.
    Covered(Arc<Pasted<'p>>),
}

impl Screen {
    /// Draws and handles events until the UI ends or is covered.
    fn handle_events<'p>(&mut self, app: &mut App<'_, 'p>) -> io::Result<Exit<'p>> {
        let notifier = app.index.notifier();
        notifier.set_wake(|| _ = WAKER.get().map(|waker| waker.send(None)));
        app.has_mouse = self.has_mouse;
        let mut tick = TICK;
        loop {
            let seen = notifier.count();
            self.terminal.draw(self.area, |buffer| app.draw(buffer))?;
            let is_cleared = app.request == Some(Request::Redraw);
            if let Some(exit) = self.handle_requests(app)? {
                return Ok(exit);
            }
            if is_cleared {
                continue;
            }
            let sleep = app.next_update(Instant::now()).unwrap_or(Duration::MAX);
            let mut wait = if notifier.start_waiting(seen) { sleep } else { tick };
            tick = TICK;
            while let Ok(Some(event)) = self.events.recv_timeout(wait) {
                match event {
                    Incoming::Key(key) => app.key(key),
                    Incoming::Mouse(mouse) => app.mouse(mouse),
                    Incoming::Paste(text) => app.paste(&text),
                    Incoming::Resize(area) => self.area = area,
                    Incoming::Suspend => self.terminal.suspend()?,
                    Incoming::End(signal) => return Ok(Exit::End(End::Quit(Some(signal)))),
                }
                tick = TICK_AFTER_KEY;
                wait = Duration::ZERO;
                if let Some(exit) = self.handle_requests(app)? {
                    return Ok(exit);
                }
            }
            notifier.stop_waiting();
        }
    }

    /// Handles requests to the terminal, and says whether the UI has to make way.
    fn handle_requests<'p>(&mut self, app: &mut App<'_, 'p>) -> io::Result<Option<Exit<'p>>> {
        match app.request.take() {
            Some(Request::Suspend) => self.terminal.suspend()?,
            Some(Request::Redraw) => self.terminal.clear()?,
            Some(Request::Mouse(on)) => {
                self.has_mouse = on;
                self.terminal.set_mouse(on)?;
            }
            Some(Request::Copy(content)) => {
                self.terminal.offer_copy(&content)?;
                thread::spawn(move || clipboard::copy(&content));
            }
            Some(Request::Quit) => {
                return Ok(Some(Exit::End(app.opening.next.take().map_or(End::Quit(None), End::Replaced))));
            }
            None => {}
        }
        Ok(app.opening.above.take().map(Exit::Covered))
    }
}

/// What all documents are shown with.
struct Browser<'a, 'p> {
    screen: &'a mut Screen,
    /// Those of the first input.
    options: &'a Options<'p>,
    theme: Theme,
    jobs: NonZeroUsize,
}

/// Why the user no longer sees a document.
enum End<'p> {
    /// The user has quit, or this signal has arrived.
    Quit(Option<i32>),
    Replaced(Document<'p>),
}

impl<'p> Browser<'_, 'p> {
    /// Runs a UI until it ends, with the bytes that are pasted meanwhile above it.
    fn browse(&mut self, app: &mut App<'_, 'p>) -> io::Result<End<'p>> {
        let mut exit = self.screen.handle_events(app)?;
        loop {
            let pasted = match exit {
                Exit::End(end) => return Ok(end),
                Exit::Covered(pasted) => pasted,
            };
            exit = self.with_app(Document::Bytes(None, pasted), |browser, above| {
                above.cover(app);
                browser.screen.handle_events(above)
            })?;
            match exit {
                Exit::End(End::Quit(None)) => {}
                // Only the UI below knows whether something would be lost.
                Exit::End(End::Replaced(document)) => app.leave_for(document),
                // Further pasted bytes take the place of the previous ones.
                Exit::End(End::Quit(Some(_))) | Exit::Covered(_) => continue,
            }
            exit = self.screen.handle_events(app)?;
        }
    }

    /// Shows a document and those that replace it. Returns the signal that has ended the last one.
    fn browse_all(&mut self, mut document: Document<'p>, mut notice: Option<String>) -> io::Result<Option<i32>> {
        loop {
            let end = self.with_app(document, |browser, app| {
                if let Some(notice) = notice.take() {
                    app.fail(notice);
                }
                browser.browse(app)
            })?;
            match end {
                End::Quit(signal) => return Ok(signal),
                End::Replaced(next) => document = next,
            }
        }
    }

    /// Calls a function with a new UI for a document, whose threads end afterwards.
    fn with_app<T>(&mut self, document: Document<'p>, run: impl FnOnce(&mut Self, &mut App<'_, 'p>) -> T) -> T {
        let (name, path, captures, pasted) = match document {
            Document::Capture(path, captures) => (path.display().to_string(), Some(path), Some(captures), None),
            Document::Bytes(path, pasted) => (pasted.name.clone(), path, None, Some(pasted)),
        };
        let first = &self.options.subject;
        let subject = Subject {
            name,
            has_keys: first.has_keys,
            searches: first.searches.clone(),
            inputs: first.inputs.iter().cloned().chain(path).collect(),
            is_forced: first.is_forced,
            ..Subject::default()
        };
        let options = Options { subject, pasted, follow: false, filter: None, ..self.options.clone() };
        let index = MessageIndex::new(options.decoding.catalog).with_jobs(Some(self.jobs));
        let stop = AtomicBool::new(false);
        thread::scope(|scope| {
            match captures {
                Some(captures) => _ = scope.spawn(|| options.input.index(&index, *captures, &stop)),
                // The UI always has an index. Without a capture, that is empty and complete.
                None => options.input.index(&index, Captures::new(), &stop),
            }
            let (mut app, _) = App::new(&options, self.theme, &index, scope);
            let outcome = run(self, &mut app);
            stop.store(true, Ordering::Relaxed);
            outcome
        })
    }
}
