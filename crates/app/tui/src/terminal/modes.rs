//! The modes that the UI needs: raw input, the alternate screen, marked pastes and the mouse.
//!
//! Their state is global, like the terminal itself, so that a panic or a signal can restore them.

use std::io::{self, stdout};
use std::sync::atomic::{AtomicBool, Ordering};

use crossterm::cursor::Show;
use crossterm::event::{DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture};
use crossterm::execute;
use crossterm::terminal::{EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode};

static IS_ENTERED: AtomicBool = AtomicBool::new(false);
static HAS_MOUSE: AtomicBool = AtomicBool::new(false);

/// Takes over the terminal.
pub(super) fn enter(has_mouse: bool) -> io::Result<()> {
    enable_raw_mode()?;
    IS_ENTERED.store(true, Ordering::SeqCst);
    execute!(stdout(), EnterAlternateScreen)?;
    // On Windows, crossterm reports no pastes, and this fails in older consoles.
    if cfg!(unix) {
        execute!(stdout(), EnableBracketedPaste)?;
    }
    set_mouse(has_mouse)
}

pub(super) fn is_entered() -> bool {
    IS_ENTERED.load(Ordering::SeqCst)
}

pub(super) fn set_mouse(on: bool) -> io::Result<()> {
    // On Windows, releasing a mouse that was never captured is an error.
    if !is_entered() || HAS_MOUSE.swap(on, Ordering::SeqCst) == on {
        return Ok(());
    }
    if on { execute!(stdout(), EnableMouseCapture) } else { execute!(stdout(), DisableMouseCapture) }
}

/// Restores the terminal if it was taken over, as far as possible if a step fails.
pub(super) fn leave() -> io::Result<()> {
    if !is_entered() {
        return Ok(());
    }
    let input = if cfg!(windows) {
        // Releasing the mouse brings back the mode in which it was captured, which is raw.
        set_mouse(false).and(disable_raw_mode())
    } else {
        // Raw mode can be left even if output is blocked.
        disable_raw_mode().and(set_mouse(false))
    };
    let output = execute!(stdout(), DisableBracketedPaste, LeaveAlternateScreen, Show);
    IS_ENTERED.store(false, Ordering::SeqCst);
    input.and(output)
}
