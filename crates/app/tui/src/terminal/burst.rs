//! Recognizes pastes on Windows, where they arrive as keys: many different characters, faster than anyone types.

use std::mem::take;
use std::time::{Duration, Instant};

use crossterm::event::{Event, KeyCode, KeyEventKind, MouseEventKind};
use kafkascope_config::keys::Key;

use super::Incoming;

/// The longest pause within a burst, which delays each typed character. A held key repeats about every 30 ms.
const KEY_GAP: Duration = Duration::from_millis(3);
/// The longest pause once the burst is a paste, because a long one arrives in pieces.
const PASTE_GAP: Duration = Duration::from_millis(100);
/// Fewer characters can be quick typing that a remote connection delivers at once.
const MIN_PASTE: usize = 8;

/// Characters that are held back until it is known whether they were pasted.
#[derive(Debug, Default)]
pub(super) struct Burst {
    keys: Vec<Key>,
    /// Whether the keys differ, unlike those of a held key.
    is_varied: bool,
    latest: Option<Instant>,
}

impl Burst {
    /// Takes an event of the console, and returns those that are ready for the UI.
    pub(super) fn push(&mut self, event: &Event, now: Instant) -> Vec<Incoming> {
        let incoming = match event {
            Event::Key(key) if key.kind != KeyEventKind::Release => Incoming::Key(Key::from(*key)),
            Event::Mouse(mouse) if mouse.kind != MouseEventKind::Moved => Incoming::Mouse(*mouse),
            _ => return Vec::new(),
        };
        if let Incoming::Key(key) = incoming
            && character(key).is_some()
        {
            self.is_varied |= self.keys.last().is_some_and(|previous| *previous != key);
            self.keys.push(key);
            self.latest = Some(now);
            return Vec::new();
        }
        let mut ready = self.finish();
        ready.push(incoming);
        ready
    }

    /// The time without input after which [`finish`](Self::finish) has to be called.
    pub(super) fn timeout(&self, now: Instant) -> Option<Duration> {
        let gap = if self.is_paste() { PASTE_GAP } else { KEY_GAP };
        Some(gap.saturating_sub(now.duration_since(self.latest?)))
    }

    /// Ends the burst, and returns its paste or its keys.
    pub(super) fn finish(&mut self) -> Vec<Incoming> {
        let burst = take(self);
        if burst.is_paste() {
            return vec![Incoming::Paste(burst.keys.into_iter().filter_map(character).collect())];
        }
        burst.keys.into_iter().map(Incoming::Key).collect()
    }

    fn is_paste(&self) -> bool {
        self.is_varied && self.keys.len() >= MIN_PASTE
    }
}

/// The character that a key stands for in pasted text.
fn character(key: Key) -> Option<char> {
    match key.code() {
        (KeyCode::Enter, _) | (KeyCode::Char('j'), true) => Some('\n'),
        (KeyCode::Tab, false) if !key.has_shift() => Some('\t'),
        _ => key.letter(),
    }
}

#[cfg(test)]
mod tests {
    use crossterm::event::{KeyEvent, KeyModifiers};

    use super::*;

    fn press(letter: char) -> KeyEvent {
        match letter {
            '\n' => KeyCode::Enter.into(),
            '↑' => KeyCode::Up.into(),
            '\\' => KeyEvent::new(KeyCode::Char(letter), KeyModifiers::CONTROL | KeyModifiers::ALT),
            _ => KeyCode::Char(letter).into(),
        }
    }

    /// The events for pieces of text that arrive this many milliseconds apart.
    fn events(pieces: &[&str], pause: u64) -> Vec<Incoming> {
        let mut burst = Burst::default();
        let mut now = Instant::now();
        let mut events = Vec::new();
        for piece in pieces {
            for key in piece.chars().map(press) {
                events.extend(burst.push(&Event::Key(key), now));
                events.extend(burst.push(&Event::Key(KeyEvent { kind: KeyEventKind::Release, ..key }), now));
            }
            now += Duration::from_millis(pause);
            if burst.timeout(now) == Some(Duration::ZERO) {
                events.extend(burst.finish());
            }
        }
        [events, burst.finish()].concat()
    }

    #[test]
    fn joins_the_pieces_of_a_paste() {
        let paste = Incoming::Paste("0000000f\n\\x00 Fä".to_owned());
        assert_eq!(events(&["0000000f\n", "\\x00", " Fä↑"], 40), [paste, Incoming::Key(press('↑').into())]);
    }

    #[test]
    fn typing_and_held_keys_are_no_paste() {
        for pieces in [&["f", "pr", "odu", "c", "e\n", "j↑j"][..], &["j"; 20], &["jjjjjjjjjjjjjjjjjjjj"]] {
            let keys: Vec<_> = pieces.concat().chars().map(|letter| Incoming::Key(press(letter).into())).collect();
            assert_eq!(events(pieces, 10), keys);
        }
    }
}
