//! What differs in GNU screen. Version 4 has no colors of 24 bits, although it passes `COLORTERM` on, and it prints what an
//! escape string has beyond 768 bytes.

/// Bytes that are passed through at once. Older versions take no more than 256.
const PIECE: usize = 200;

/// Whether GNU screen is the terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GnuScreen {
    No,
    /// `TERM` has a name that tmux uses too, and it is all that ssh passes on.
    Maybe,
    Yes,
}

impl GnuScreen {
    /// Reads the environment variables, which `variable` looks up.
    pub(super) fn detect(variable: impl Fn(&str) -> Option<String>) -> Self {
        let is_set = |name: &str| variable(name).is_some_and(|value| !value.is_empty());
        let name = variable("TERM").unwrap_or_default();
        let is_tmux = is_set("TMUX") || name.starts_with("tmux");
        if name.starts_with("screen.") || is_set("STY") && !is_tmux {
            Self::Yes
        } else if name.starts_with("screen") && (is_set("STY") || !is_tmux) {
            Self::Maybe
        } else {
            Self::No
        }
    }
}

/// Wraps an escape sequence of ASCII characters, so that GNU screen passes it on to its own terminal. The sequence must
/// end with BEL, because `ESC \` ends a piece.
pub(super) fn pass_through(sequence: &str) -> String {
    let wrapped = |piece: &[u8]| format!("\x1bP{}\x1b\\", String::from_utf8_lossy(piece));
    sequence.as_bytes().chunks(PIECE).map(wrapped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_screen_from_tmux() {
        for (variables, expected) in [
            ("TERM=screen.xterm-256color", GnuScreen::Yes),
            ("TERM=xterm-256color STY=1.pts-0.host", GnuScreen::Yes),
            ("TERM=screen-256color", GnuScreen::Maybe),
            ("TERM=screen STY=1.pts-0.host TMUX=default,1,0", GnuScreen::Maybe),
            ("TERM=screen-256color TMUX=default,1,0", GnuScreen::No),
            ("TERM=tmux-256color STY=1.pts-0.host", GnuScreen::No),
            ("TERM=xterm-256color STY=", GnuScreen::No),
        ] {
            let value = |name: &str| variables.split(' ').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
            assert_eq!(GnuScreen::detect(|name| value(name).map(str::to_owned)), expected, "{variables}");
        }
    }

    #[test]
    fn long_sequence_passes_in_short_pieces() {
        let sequence = format!("\x1b]52;c;{}\x07", "QUJD".repeat(300));
        let wrapped = pass_through(&sequence);
        let pieces: Vec<&str> =
            wrapped.split_terminator("\x1b\\").map(|piece| piece.strip_prefix("\x1bP").unwrap()).collect();
        assert!(pieces.iter().all(|piece| piece.len() < 256));
        assert_eq!(pieces.concat(), sequence);
    }
}
