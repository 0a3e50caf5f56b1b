//! Runs the UI on the terminal, and restores the terminal when it ends.

#[cfg_attr(not(unix), path = "terminal/no_signals.rs")]
mod signals;

use std::io::{self, Write, stdout};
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

use self::signals::{LONGEST_SLEEP, SignalHandler, block_suspend, wake};
use super::Options;
use super::app::{App, Request};
use super::draw::charset::Charset;
use super::draw::theme::{Theme, detect_background, detect_depth, query_background};

/// Interval between updates while messages keep arriving.
const TICK: Duration = Duration::from_millis(50);
/// Shorter interval after a key press, whose result may have arrived while drawing.
const TICK_AFTER_KEY: Duration = Duration::from_millis(1);
/// The largest area that is drawn, because a terminal can claim to have 65,535 columns and rows. An 8K display with a
/// tiny font has 1536 x 480.
const MAX_SIZE: (u16, u16) = (1600, 500);

/// Prepares signal handling. Call this before starting threads.
pub fn prepare() {
    block_suspend();
}

/// Runs the UI until the user quits or a signal arrives, which is returned. The worker threads, which are always
/// returned, end by themselves after the message that they are working on.
///
/// # Errors
/// When the terminal can't be used.
pub fn run<'scope, 'p: 'scope>(
    options: &Options<'p>,
    index: &'scope MessageIndex<'p>,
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
    (run_app(&mut app, late_answer), workers)
}

fn run_app(app: &mut App<'_, '_>, late_answer: LateAnswer) -> anyhow::Result<Option<i32>> {
    let signals = SignalHandler::start(restore).context("cannot handle signals")?;
    let mut terminal = init().context("cannot use the terminal")?;
    let outcome = set_mouse(app.has_mouse).and_then(|()| handle_events(&mut terminal, app, &signals, late_answer));
    let restored = if signals.has_terminal() { restore() } else { Ok(()) };
    signals.set_returned();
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

/// Draws and handles events until the user quits or a signal arrives.
fn handle_events(
    terminal: &mut DefaultTerminal,
    app: &mut App<'_, '_>,
    signals: &SignalHandler,
    mut late_answer: LateAnswer,
) -> io::Result<Option<i32>> {
    let notifier = app.index.notifier();
    notifier.set_wake(wake);
    // Installs the handler that wakes this thread.
    event::poll(Duration::ZERO)?;
    let (mut shown, mut tick) = (None, TICK);
    loop {
        let seen = notifier.count();
        draw(terminal, app, &mut shown)?;
        // While drawing, the UI may find that it has to clear the terminal first.
        if !handle_requests(terminal, app, signals, &mut shown)? {
            return Ok(signals.end_signal());
        }
        if shown.is_none() {
            // The terminal was cleared and has to be drawn again.
            continue;
        }
        let sleep = app.next_update(Instant::now()).unwrap_or(LONGEST_SLEEP).min(LONGEST_SLEEP);
        let mut wait = if notifier.start_waiting(seen) { sleep } else { tick };
        tick = TICK;
        // Handle all pending keys before drawing again.
        while event::poll(wait)? {
            match event::read()? {
                Event::Key(key) if key.kind != KeyEventKind::Release && !late_answer.contains(&key) => {
                    app.key(Key::from(key));
                    tick = TICK_AFTER_KEY;
                }
                Event::Mouse(mouse) => app.mouse(mouse),
                Event::Paste(text) => app.paste(&text),
                _ => {}
            }
            // With a timeout of zero, crossterm wouldn't look for events at all.
            wait = Duration::from_micros(100);
            if !handle_requests(terminal, app, signals, &mut shown)? {
                return Ok(signals.end_signal());
            }
        }
        notifier.stop_waiting();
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
    if shown.as_ref().is_some_and(|(drawn, at)| drawn == buffer && *at == cursor) {
        buffer.reset();
        return Ok(());
    }
    *shown = Some((buffer.clone(), cursor));
    terminal.apply_buffer_with_cursor(cursor).map(|_| ())
}

/// Handles requests to the terminal. Returns false to quit.
fn handle_requests(
    terminal: &mut DefaultTerminal,
    app: &mut App<'_, '_>,
    signals: &SignalHandler,
    shown: &mut Shown,
) -> io::Result<bool> {
    if signals.take_suspend() {
        suspend(terminal, app.has_mouse, signals, shown)?;
    }
    match app.request.take() {
        Some(Request::Quit) => return Ok(false),
        Some(Request::Suspend) => suspend(terminal, app.has_mouse, signals, shown)?,
        Some(Request::Redraw) => clear(terminal, shown)?,
        Some(Request::Mouse(on)) => set_mouse(on)?,
        Some(Request::Copy(content)) => copy(&content)?,
        None => {}
    }
    Ok(signals.end_signal().is_none())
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
