//! The update of the event loop: which document gets an event, and when the screen is drawn.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::app::App;
use crate::clock::Clock;
use crate::components::request::notify;
use crate::document::{Document, FirstInput};
use crate::draw::theme::Theme;
use crate::event::{Effect, Event, Exit};
use crate::leave_request::{LeaveRequest, Next};
use crate::terminal::{Incoming, SIGHUP};
use crate::{Index, Options, Subject};

/// The whole state of the UI.
pub(crate) struct Ui {
    /// The document on the screen.
    pub(crate) app: App,
    /// The document below pasted bytes. It goes on reading and saving.
    pub(crate) covered: Option<App>,
    options: Options,
    window: Rect,
    frames: Frames,
    /// The signal that ends the UI as soon as its saves are finished.
    ending: Option<i32>,
    /// A save of a document that is closed by now lacks packets.
    has_partial_save: bool,
    /// The first panic of a worker.
    pub(crate) internal_error: Option<String>,
}

impl Ui {
    /// Creates the UI over an empty index. Nothing runs before the first update.
    pub(crate) fn new(
        options: Options,
        index: Arc<Index>,
        first: FirstInput,
        theme: Theme,
        window: Rect,
        now: Instant,
    ) -> Self {
        let app = App::new(&options, theme, index, first, window, now);
        Self {
            app,
            covered: None,
            options,
            window,
            frames: Frames::default(),
            ending: None,
            has_partial_save: false,
            internal_error: None,
        }
    }

    /// Handles an event. This is the only way in which the UI changes.
    pub(crate) fn update(&mut self, event: Event, now: Instant) -> Vec<Effect> {
        let mut effects = Vec::new();
        self.apps().for_each(|app| app.set_time(now));
        self.frames.is_awaited |= matches!(event, Event::Terminal(_));
        match (event, self.ending) {
            // One closed terminal is reported several times.
            (Event::Terminal(Incoming::End(signal)), Some(_)) if signal != SIGHUP => return self.quit_by(signal),
            (Event::Terminal(_), Some(_)) => {}
            (event, _) => self.dispatch(event, &mut effects),
        }
        loop {
            let window = self.window;
            effects.extend(self.apps().flat_map(|app| app.update(window)));
            if let Some(signal) = self.ending {
                if self.unfinished_saves().is_empty() {
                    effects.extend(self.quit_by(signal));
                    return effects;
                }
                break;
            }
            let Some(leave_request) = self.app.take_leave_request() else { break };
            if matches!(leave_request.next, Next::Nothing) && self.covered.is_none() {
                effects.extend(self.quit(Exit { saved: leave_request.saved, ..Exit::default() }));
                return effects;
            }
            self.change_document(leave_request, now, &mut effects);
        }
        let clock = Clock::at(now);
        if self.frames.is_due(self.app.is_loading(), &clock) {
            effects.push(Effect::Draw);
        }
        let timer = self.apps().filter_map(|app| app.timer()).chain(clock.timer()).min();
        effects.extend(timer.map(Effect::SetTimer));
        effects
    }

    /// The area that [`Ui::draw`] fills.
    pub(crate) fn window(&self) -> Rect {
        self.window
    }

    /// Draws the window. Returns the position of the text cursor if there is one.
    pub(crate) fn draw(&self, buffer: &mut Buffer) -> Option<Position> {
        let frame = self.app.screen().draw(buffer);
        self.app.context().theme.finish(buffer);
        frame.cursor
    }

    fn apps(&mut self) -> impl Iterator<Item = &mut App> {
        self.covered.iter_mut().chain([&mut self.app])
    }

    fn dispatch(&mut self, event: Event, effects: &mut Vec<Effect>) {
        match event {
            Event::Terminal(Incoming::Key(key)) => self.app.key(key),
            Event::Terminal(Incoming::Mouse(mouse)) => self.app.mouse(mouse),
            Event::Terminal(Incoming::Paste(text)) => self.app.paste(text),
            Event::Terminal(Incoming::Resize(window)) => self.window = window,
            Event::Terminal(Incoming::Suspend) => effects.push(Effect::Suspend),
            Event::Terminal(Incoming::End(signal)) => {
                self.ending = Some(signal);
                if let files @ [_, ..] = self.unfinished_saves().as_slice() {
                    let note = format!("still saving to {}; Ctrl-C or another signal cancels that", files.join(", "));
                    effects.push(Effect::ReleaseTerminal(note));
                }
            }
            Event::Task(report) => {
                if let Err(panic) = report.deliver() {
                    self.apps().for_each(|app| app.report_panic(&panic));
                    self.internal_error.get_or_insert(panic);
                }
            }
            Event::Copied { what, delivery } => self.app.handle(notify(delivery.describe(&what))),
            // Each update looks at the index and at the time.
            Event::Indexed | Event::Timer => {}
        }
    }

    /// The files of the saves that a signal has to wait for.
    fn unfinished_saves(&mut self) -> Vec<String> {
        self.apps().flat_map(App::finish_saves).collect()
    }

    /// Ends the UI because of a signal, and says what became of the input and of its saves.
    fn quit_by(&mut self, signal: i32) -> Vec<Effect> {
        let mut lost: Vec<String> =
            self.unfinished_saves().iter().map(|file| format!("cancelled saving to {file}")).collect();
        let mut saved = Vec::new();
        for outcome in self.apps().flat_map(App::take_save_outcomes) {
            match outcome {
                Ok(text) => saved.push(text),
                Err(error) => lost.push(error),
            }
        }
        lost.extend(self.apps().filter_map(|app| app.loss()));
        let [saved, lost] = [saved, lost].map(|texts| (!texts.is_empty()).then(|| texts.join("; ")));
        self.quit(Exit { signal: Some(signal), saved, lost, ..Exit::default() })
    }

    fn quit(&mut self, exit: Exit) -> Vec<Effect> {
        let limits = self.covered.as_ref().unwrap_or(&self.app).screen().tables.views().reports.limits.clone();
        let has_partial_save = self.has_partial_save || self.apps().any(|app| app.has_partial_save());
        let exit = Exit { internal_error: self.internal_error.clone(), limits, has_partial_save, ..exit };
        self.apps().flat_map(App::close).chain([Effect::Quit(exit)]).collect()
    }

    /// Shows what follows a document that has nothing to lose.
    fn change_document(&mut self, leave_request: LeaveRequest, now: Instant, effects: &mut Vec<Effect>) {
        if let Some(mut below) = self.covered.take() {
            below.uncover(&self.app);
            self.app = below;
            match leave_request.next {
                Next::Nothing => self.app.take_over(leave_request.typed, leave_request.saved),
                // Only the document below knows whether something would be lost.
                Next::Instead(_) | Next::Above(_) => self.app.leave(leave_request),
            }
            return;
        }
        let mut notes = Vec::from_iter(leave_request.saved);
        match leave_request.next {
            Next::Nothing => {}
            Next::Above(document) => {
                let mut above = self.open(*document, now);
                above.cover(&self.app);
                self.covered = Some(std::mem::replace(&mut self.app, above));
            }
            Next::Instead(document) => {
                let next = self.open(*document, now);
                let mut previous = std::mem::replace(&mut self.app, next);
                self.has_partial_save |= previous.has_partial_save();
                notes.extend(previous.what_ends_with_it());
                effects.extend(previous.close());
            }
        }
        self.app.take_over(leave_request.typed, (!notes.is_empty()).then(|| notes.join("; ")));
    }

    fn open(&self, document: Document, now: Instant) -> App {
        let first = &self.options.subject;
        let subject = Subject {
            name: document.name.clone(),
            has_keys: first.has_keys,
            searches: first.searches.clone(),
            inputs: first.inputs.iter().chain(&document.files).cloned().collect(),
            is_forced: first.is_forced,
            ..Subject::default()
        };
        let mut options = Options { subject, filter: None, ..self.options.clone() };
        (options.input.count, options.input.limit) = Default::default();
        options.config.mouse = self.app.has_mouse();
        options.config.decimal = self.app.has_decimal_offsets();
        let index = Index::new(options.decoding.catalog).with_jobs(Some(self.app.context().index.jobs()));
        App::new(&options, self.app.context().theme, Arc::new(index), FirstInput::Open(document), self.window, now)
    }
}

/// Decides when to draw.
#[derive(Debug, Default)]
struct Frames {
    last: Option<Instant>,
    /// Since when something visible is being decoded.
    loading_since: Option<Instant>,
    /// The user has done something that the screen doesn't show yet.
    is_awaited: bool,
}

/// How long a frame waits for rows and messages. Drawing it without them would flicker.
const DECODE_TIMEOUT: Duration = Duration::from_millis(8);
/// How long a frame waits for rows and messages if no key was pressed. A slow terminal would fall behind if
/// each new message took several frames.
const BACKGROUND_DECODE_TIMEOUT: Duration = Duration::from_millis(40);
/// Minimum time between frames that nobody waits for.
const FRAME_INTERVAL: Duration = Duration::from_millis(12);

impl Frames {
    fn is_due(&mut self, is_loading: bool, clock: &Clock) -> bool {
        self.loading_since = is_loading.then(|| self.loading_since.unwrap_or(clock.now()));
        let timeout = if self.is_awaited { DECODE_TIMEOUT } else { BACKGROUND_DECODE_TIMEOUT };
        if self.loading_since.is_some_and(|since| !clock.has_reached(since + timeout)) {
            return false;
        }
        if !self.is_awaited && self.last.is_some_and(|last| !clock.has_reached(last + FRAME_INTERVAL)) {
            return false;
        }
        self.last = Some(clock.now());
        self.is_awaited = false;
        true
    }
}
