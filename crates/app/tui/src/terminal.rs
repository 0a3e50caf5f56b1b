//! The real terminal: takes it over, reports what happens to it, and restores it.
//!
//! Nothing here may print with `eprintln!` or through [`ratatui::Terminal`], which panic once the terminal is closed.

#[cfg(any(not(unix), test))]
mod burst;
pub(crate) mod clipboard;
#[cfg(any(not(unix), test))]
#[cfg_attr(unix, allow(dead_code, reason = "the tests only check that it compiles"))]
mod console;
mod gnu_screen;
mod looks;
mod modes;
mod panics;
mod screen;
#[cfg(unix)]
mod sequences;
#[cfg_attr(not(unix), path = "terminal/no_signals.rs")]
mod signals;
#[cfg(unix)]
mod tty;

use std::io::{self, BufWriter, IsTerminal, Write, stdout};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use crossterm::event::MouseEvent;
use kafkascope_config::Config;
use kafkascope_config::keys::Key;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

#[cfg(not(unix))]
use self::console::Keyboard;
use self::gnu_screen::GnuScreen;
use self::panics::PanicReports;
use self::screen::Screen;
pub(crate) use self::signals::SIGHUP;
use self::signals::SignalHandler;
#[cfg(unix)]
use self::tty::Keyboard;
use crate::draw::theme::Theme;

/// Prepares signal handling. Call this before starting threads.
pub fn prepare() {
    signals::prepare();
}

/// For fuzzing: describes the events that some reads from a terminal give, up to a pause after the last one.
#[cfg(unix)]
pub fn describe_input<'a>(reads: impl Iterator<Item = &'a [u8]>) -> Vec<String> {
    let mut decoder = sequences::Decoder::default();
    let mut events: Vec<Incoming> = reads.flat_map(|bytes| decoder.decode(bytes)).collect();
    events.extend(decoder.expire());
    events.iter().map(|event| format!("{event:?}")).collect()
}

/// What the user or the system has done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Incoming {
    Key(Key),
    Mouse(MouseEvent),
    Paste(String),
    /// The UI has to be drawn again in this area, even if it is the same.
    Resize(Rect),
    /// A signal asks for [`Terminal::suspend`].
    #[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has this signal"))]
    Suspend,
    /// This signal ends the UI; SIGHUP if the terminal was closed. The process exits unless [`Terminal::close`] or
    /// [`Terminal::release`] follows promptly.
    End(i32),
}

/// Passes an event to the UI, from any thread.
type Sink = Arc<dyn Fn(Incoming) + Send + Sync>;

/// The terminal while the UI has it. Dropping it restores the terminal.
pub(crate) struct Terminal {
    theme: Theme,
    screen: Screen,
    /// A terminal that has shrunk and grown again has lost text, although its size is the same.
    was_resized: Arc<AtomicBool>,
    has_mouse: bool,
    /// Missing if the terminal was closed from the start.
    keyboard: Option<Keyboard>,
    signals: SignalHandler,
    panics: PanicReports,
    send: Sink,
}

impl Terminal {
    /// Detects the theme, takes over the terminal, and starts the threads that send keys and signals. `send` must not
    /// block.
    pub(crate) fn open(
        config: &Config,
        colored: bool,
        send: impl Fn(Incoming) + Send + Sync + 'static,
    ) -> anyhow::Result<Self> {
        let was_resized = Arc::new(AtomicBool::new(false));
        let resized = was_resized.clone();
        let send: Sink = Arc::new(move |event| {
            resized.fetch_or(matches!(event, Incoming::Resize(_)), Ordering::Relaxed);
            send(event);
        });
        // Signals come first, because asking for the background color already makes the terminal raw.
        let signals = SignalHandler::start(send.clone()).context("cannot handle signals")?;
        let mut terminal = Self {
            theme: looks::detect_theme(config, colored),
            screen: Screen::default(),
            was_resized,
            has_mouse: config.mouse,
            keyboard: None,
            signals,
            panics: PanicReports::collect(|| _ = modes::leave()),
            send,
        };
        match terminal.take_over() {
            Err(error) if is_closed(&error) => (terminal.send)(Incoming::End(SIGHUP)),
            outcome => outcome.context("cannot use the terminal")?,
        }
        Ok(terminal)
    }

    fn take_over(&mut self) -> io::Result<()> {
        self.signals.watch_size()?;
        modes::enter(self.has_mouse)?;
        let signals = self.signals.clone();
        self.keyboard = Some(Keyboard::start(self.send.clone(), move || signals.end(SIGHUP))?);
        Ok(())
    }

    pub(crate) fn theme(&self) -> Theme {
        self.theme
    }

    /// The part of the terminal that is drawn.
    #[expect(clippy::unused_self, reason = "changes of the size are only reported while the terminal is open")]
    pub(crate) fn area(&self) -> Rect {
        screen::area()
    }

    /// Shows what `draw` puts into an empty buffer of this area, with the cursor where it says. Writes nothing if
    /// nothing has changed.
    pub(crate) fn draw(&mut self, area: Rect, draw: impl FnOnce(&mut Buffer) -> Option<Position>) -> io::Result<()> {
        let mut buffer = Buffer::empty(area);
        let cursor = draw(&mut buffer);
        // After a signal has ended a suspended UI, the shell keeps the terminal.
        if !modes::is_entered() {
            return Ok(());
        }
        if self.was_resized.swap(false, Ordering::Relaxed) {
            self.clear()?;
        }
        match self.screen.show(buffer, cursor, &mut BufWriter::new(stdout())) {
            // A save may still be running.
            Err(error) if is_closed(&error) => (self.send)(Incoming::End(SIGHUP)),
            outcome => outcome?,
        }
        Ok(())
    }

    /// Makes the next [`draw`](Self::draw) clear the terminal and write everything again.
    #[expect(clippy::unnecessary_wraps, reason = "callers treat all requests to the terminal alike")]
    pub(crate) fn clear(&mut self) -> io::Result<()> {
        self.screen = Screen::default();
        Ok(())
    }

    pub(crate) fn set_mouse(&mut self, on: bool) -> io::Result<()> {
        self.has_mouse = on;
        modes::set_mouse(on)
    }

    /// Restores the terminal and suspends the process. When it's resumed, this sends [`Incoming::Resize`] and returns.
    pub(crate) fn suspend(&mut self) -> io::Result<()> {
        #[cfg(unix)]
        if !self.signals.is_ending() {
            self.keyboard = None;
            modes::leave()?;
            self.signals.suspend()?;
            if !self.signals.is_ending() {
                self.take_over()?;
            }
        }
        (self.send)(Incoming::Resize(self.area()));
        self.clear()
    }

    /// Asks the terminal to copy, with the escape sequence OSC 52. Many terminals ignore it, and none answers.
    pub(crate) fn offer_copy(&mut self, content: &[u8]) -> io::Result<()> {
        let request = format!("\x1b]52;c;{}", STANDARD.encode(content));
        let screen = GnuScreen::detect(|name| std::env::var(name).ok());
        let sequence = match screen {
            GnuScreen::Yes => gnu_screen::pass_through(&format!("{request}\x07")),
            GnuScreen::Maybe | GnuScreen::No => format!("{request}\x1b\\"),
        };
        let mut out = stdout().lock();
        out.write_all(sequence.as_bytes())?;
        out.flush()?;
        if screen == GnuScreen::Maybe {
            // The end of the sequence may have been printed over the UI.
            self.clear()?;
        }
        Ok(())
    }

    /// Restores the terminal after a signal, and prints why the program still runs. Only a further signal ends it then.
    pub(crate) fn release(&mut self, note: &str) {
        // The terminal may be closed.
        let _ = self.restore();
        let _ = writeln!(io::stderr(), "kafkascope: {note}");
        self.signals.set_released();
    }

    /// Restores the terminal. Takes how the loop has ended, and returns the signal that has ended it, which is SIGHUP
    /// for the error of a closed terminal.
    pub(crate) fn close(mut self, outcome: io::Result<Option<i32>>) -> anyhow::Result<Option<i32>> {
        let restored = self.restore();
        if let Ok(Some(signal)) = outcome {
            return Ok(Some(signal));
        }
        match outcome.and(restored) {
            Ok(()) => Ok(None),
            Err(error) if is_closed(&error) => Ok(Some(SIGHUP)),
            Err(error) => Err(error).context("the terminal failed"),
        }
    }

    fn restore(&mut self) -> io::Result<()> {
        self.keyboard = None;
        modes::leave()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.restore();
        self.panics.print();
        self.signals.set_returned();
    }
}

/// Whether the terminal has failed because it was closed.
fn is_closed(error: &io::Error) -> bool {
    #[cfg(unix)]
    if error.raw_os_error() == Some(nix::libc::EIO) {
        return true;
    }
    error.kind() == io::ErrorKind::BrokenPipe || !stdout().is_terminal()
}
