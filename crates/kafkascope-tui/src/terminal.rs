//! Runs the UI on the terminal, and restores the terminal when it ends.

mod documents;
#[cfg_attr(not(unix), path = "terminal/no_signals.rs")]
mod signals;

use std::io::{self, Write, stdout};
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::thread::{Scope, ScopedJoinHandle};
use std::time::{Duration, Instant};

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use crossterm::cursor::Show;
use crossterm::event::{
    self, DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture, Event, KeyCode,
    KeyEvent, KeyEventKind, KeyModifiers,
};
use crossterm::execute;
use crossterm::terminal::{self, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode};
use kafkascope_config::keys::Key;
use kafkascope_config::screen::{Background, ColorDepth};
use kafkascope_index::MessageIndex;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::{DefaultTerminal, TerminalOptions, Viewport};

use self::documents::{Browser, End};
use self::signals::{LONGEST_SLEEP, SignalHandler, block_suspend, wake};
use super::Options;
use super::app::{App, Request};
use super::draw::charset::Charset;
use super::draw::theme::{Theme, detect_background, detect_depth, query_background};
use super::pasted::Pasted;

/// Interval between updates while messages keep arriving.
const TICK: Duration = Duration::from_millis(50);
/// Shorter interval after a key press, whose result may have arrived while drawing.
const TICK_AFTER_KEY: Duration = Duration::from_millis(1);
/// With a timeout of zero, crossterm wouldn't look for events at all, so an overdue update would lock out all keys.
const SHORTEST_WAIT: Duration = Duration::from_micros(100);
/// The largest area that is drawn, because a terminal can claim to have 65,535 columns and rows. An 8K display with a
/// tiny font has 1536 x 480.
const MAX_SIZE: (u16, u16) = (1600, 500);

/// Prepares signal handling. Call this before starting threads.
pub fn prepare() {
    block_suspend();
}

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
    let variable = |name: &str| std::env::var(name).ok();
    let depth = match options.config.depth {
        _ if !options.colored => ColorDepth::None,
        Some(depth) => depth,
        None => detect_depth(variable),
    };
    let mut late_answer = LateAnswer::default();
    let background = match options.config.background {
        Some(background) => background,
        None if depth == ColorDepth::None => Background::Dark,
        None => query_background().unwrap_or_else(|error| {
            late_answer.is_expected = matches!(error, terminal_colorsaurus::Error::Timeout(_));
            detect_background(variable)
        }),
    };
    let mut theme = Theme::new(depth, background);
    theme.charset = Charset::detect(variable);
    let (mut app, workers) = App::new(options, theme, index, scope);
    app.opening.first_input = Some(first.bytes);
    let outcome = with_screen(options.config.mouse, late_answer, |screen| {
        let mut browser = Browser { screen, options, theme, jobs: index.jobs() };
        match browser.browse(&mut app)? {
            End::Quit(signal) => Ok(signal),
            End::Replaced(document) => {
                let notice = what_is_lost(&app, options);
                drop(app);
                (first.close)();
                browser.browse_all(document, notice)
            }
        }
    });
    (outcome, workers)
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
    terminal: DefaultTerminal,
    signals: SignalHandler,
    late_answer: LateAnswer,
    shown: Shown,
    has_mouse: bool,
}

/// Why a UI no longer gets events.
enum Exit<'p> {
    End(End<'p>),
    /// It goes on after these bytes were shown.
    Covered(Arc<Pasted<'p>>),
}

/// Takes over the terminal for a function, which returns the signal that has ended it.
fn with_screen(
    has_mouse: bool,
    late_answer: LateAnswer,
    run: impl FnOnce(&mut Screen) -> io::Result<Option<i32>>,
) -> anyhow::Result<Option<i32>> {
    let signals = SignalHandler::start(restore).context("cannot handle signals")?;
    let terminal = init().context("cannot use the terminal")?;
    let mut screen = Screen { terminal, signals, late_answer, shown: None, has_mouse };
    let outcome = set_mouse(has_mouse).and_then(|()| run(&mut screen));
    let restored = if screen.signals.has_terminal() { restore() } else { Ok(()) };
    screen.signals.set_returned();
    match outcome {
        // If the terminal is gone, restoring it fails.
        Ok(Some(signal)) => Ok(Some(signal)),
        outcome => outcome.and_then(|end| restored.map(|()| end)).context("the terminal failed"),
    }
}

/// Takes over the terminal. Panics restore it before they are reported.
fn init() -> io::Result<DefaultTerminal> {
    let terminal = ratatui::try_init_with_options(TerminalOptions { viewport: Viewport::Fixed(area()?) })?;
    execute!(stdout(), EnterAlternateScreen, EnableBracketedPaste)?;
    Ok(terminal)
}

/// The part of the terminal that is drawn.
fn area() -> io::Result<Rect> {
    let (width, height) = terminal::size()?;
    Ok(Rect::new(0, 0, width.min(MAX_SIZE.0), height.min(MAX_SIZE.1)))
}

/// What the terminal shows, and the position of the cursor.
type Shown = Option<(Buffer, Option<Position>)>;

impl Screen {
    /// Draws and handles events until the UI ends or is covered.
    fn handle_events<'p>(&mut self, app: &mut App<'_, 'p>) -> io::Result<Exit<'p>> {
        let notifier = app.index.notifier();
        notifier.set_wake(wake);
        // Installs the handler that wakes this thread.
        event::poll(Duration::ZERO)?;
        app.has_mouse = self.has_mouse;
        let mut tick = TICK;
        loop {
            let seen = notifier.count();
            draw(&mut self.terminal, app, &mut self.shown)?;
            // While drawing, the UI may find that it has to clear the terminal first.
            if let Some(exit) = self.handle_requests(app)? {
                return Ok(exit);
            }
            if self.shown.is_none() {
                // The terminal was cleared and has to be drawn again.
                continue;
            }
            let sleep = app.next_update(Instant::now()).unwrap_or(LONGEST_SLEEP).clamp(SHORTEST_WAIT, LONGEST_SLEEP);
            let mut wait = if notifier.start_waiting(seen) { sleep } else { tick };
            tick = TICK;
            // Handle all pending keys before drawing again.
            while event::poll(wait)? {
                match event::read()? {
                    Event::Key(key) if key.kind != KeyEventKind::Release && !self.late_answer.contains(&key) => {
                        app.key(Key::from(key));
                        tick = TICK_AFTER_KEY;
                    }
                    Event::Mouse(mouse) => app.mouse(mouse),
                    Event::Paste(text) => app.paste(&text),
                    _ => {}
                }
                wait = SHORTEST_WAIT;
                if let Some(exit) = self.handle_requests(app)? {
                    return Ok(exit);
                }
            }
            notifier.stop_waiting();
        }
    }

    /// Handles requests to the terminal, and says whether the UI has to make way.
    fn handle_requests<'p>(&mut self, app: &mut App<'_, 'p>) -> io::Result<Option<Exit<'p>>> {
        let Self { terminal, signals, shown, has_mouse, .. } = self;
        if signals.take_suspend() {
            suspend(terminal, *has_mouse, signals, shown)?;
        }
        let request = app.request.take();
        match &request {
            Some(Request::Suspend) => suspend(terminal, *has_mouse, signals, shown)?,
            Some(Request::Redraw) => clear(terminal, shown)?,
            Some(Request::Mouse(on)) => {
                *has_mouse = *on;
                set_mouse(*on)?;
            }
            Some(Request::Copy(content)) => copy(content)?,
            Some(Request::Quit) | None => {}
        }
        if let Some(signal) = signals.end_signal() {
            return Ok(Some(Exit::End(End::Quit(Some(signal)))));
        }
        if request == Some(Request::Quit) {
            return Ok(Some(Exit::End(app.opening.next.take().map_or(End::Quit(None), End::Replaced))));
        }
        Ok(app.opening.above.take().map(Exit::Covered))
    }
}

/// The terminal's answer to a query that has timed out, for example `ESC ] 11;rgb:0000/0000/0000 ESC \`. Its characters
/// arrive as keys.
#[derive(Debug, Clone, Copy, Default)]
struct LateAnswer {
    is_expected: bool,
    has_begun: bool,
}

impl LateAnswer {
    /// Whether a key is a part of the answer.
    fn contains(&mut self, key: &KeyEvent) -> bool {
        self.has_begun |= self.is_expected && (key.code, key.modifiers) == (KeyCode::Char(']'), KeyModifiers::ALT);
        let is_part = self.has_begun;
        let ends = [(KeyCode::Char('\\'), KeyModifiers::ALT), (KeyCode::Char('g'), KeyModifiers::CONTROL)];
        if is_part && ends.contains(&(key.code, key.modifiers)) {
            *self = Self::default();
        }
        is_part
    }
}

/// Draws the UI. Writes nothing if nothing has changed.
fn draw(terminal: &mut DefaultTerminal, app: &mut App<'_, '_>, shown: &mut Shown) -> io::Result<()> {
    let area = area()?;
    if terminal.get_frame().area() != area {
        terminal.resize(area)?;
    }
    let buffer = terminal.current_buffer_mut();
    let cursor = app.draw(buffer);
    let is_unchanged = shown.as_ref().is_some_and(|(drawn, at)| drawn == buffer && *at == cursor);
    // A UI that is about to be replaced would only flicker.
    if is_unchanged || app.request == Some(Request::Quit) {
        buffer.reset();
        return Ok(());
    }
    *shown = Some((buffer.clone(), cursor));
    terminal.apply_buffer_with_cursor(cursor).map(|_| ())
}

fn set_mouse(on: bool) -> io::Result<()> {
    if on { execute!(stdout(), EnableMouseCapture) } else { execute!(stdout(), DisableMouseCapture) }
}

/// Copies to the terminal's clipboard with the escape sequence OSC 52.
fn copy(content: &[u8]) -> io::Result<()> {
    let mut out = stdout().lock();
    write!(out, "\x1b]52;c;{}\x1b\\", STANDARD.encode(content))?;
    out.flush()
}

/// Restores the terminal, as far as possible if a step fails.
fn restore() -> io::Result<()> {
    let cooked = disable_raw_mode();
    let left = execute!(stdout(), DisableMouseCapture, DisableBracketedPaste, LeaveAlternateScreen, Show);
    cooked.and(left)
}

/// Clears the terminal, so that everything is drawn again. [`ratatui::Terminal::clear`] would ask for the cursor's
/// position, which not every terminal reports.
fn clear(terminal: &mut DefaultTerminal, shown: &mut Shown) -> io::Result<()> {
    *shown = None;
    terminal.resize(area()?)
}

/// Restores the terminal and suspends the process. Returns when it's resumed.
fn suspend(
    terminal: &mut DefaultTerminal,
    has_mouse: bool,
    signals: &SignalHandler,
    shown: &mut Shown,
) -> io::Result<()> {
    if cfg!(unix) {
        restore()?;
        signals.set_terminal(false);
        signals.suspend()?;
        if signals.end_signal().is_some() {
            return Ok(());
        }
        signals.set_terminal(true);
        enable_raw_mode()?;
        execute!(stdout(), EnterAlternateScreen, EnableBracketedPaste)?;
        set_mouse(has_mouse)?;
    }
    clear(terminal, shown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_late_answers() {
        let key = |code, modifiers| KeyEvent::new(KeyCode::Char(code), modifiers);
        let none = KeyModifiers::NONE;
        let mut answer = LateAnswer { is_expected: true, has_begun: false };
        let keys = [(']', KeyModifiers::ALT), ('1', none), ('q', none), ('\\', KeyModifiers::ALT), ('q', none)];
        let ignored = keys.map(|(code, modifiers)| answer.contains(&key(code, modifiers)));
        assert_eq!(ignored, [true, true, true, true, false]);
        assert!(!answer.contains(&key(']', KeyModifiers::ALT)));
    }
}
