//! Decodes what a Unix terminal sends: UTF-8, and the escape sequences of xterm, rxvt and the Linux console.
//!
//! The end of a sequence is found by its syntax (ECMA-48), so an unknown one is skipped as a whole, and an incomplete one
//! expires. crossterm's parser, which is private, takes the following keys for the rest of such a sequence.

use std::mem::take;
use std::time::Duration;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use kafkascope_config::keys::Key;

use super::Incoming;

#[cfg(test)]
mod tests;

const CTRL_C: u8 = 0x03;
const BEL: u8 = 0x07;
const ESC: u8 = 0x1b;
const PASTE_START: &[u8] = b"\x1b[200~";
const PASTE_END: &[u8] = b"\x1b[201~";
/// No key, and no answer that the UI asks for, has this many bytes.
const MAX_SEQUENCE: usize = 256;
/// Time for what follows the first byte of a sequence, by which the Esc key is delayed. OpenSSH on Windows splits
/// sequences there, with 16 ms between the parts.
const ESC_TIMEOUT: Duration = Duration::from_millis(32);
/// Time for the rest of a sequence to arrive.
const SEQUENCE_TIMEOUT: Duration = Duration::from_millis(250);
/// Time for the rest of a paste to arrive. It is long because later text would run as keys.
const PASTE_TIMEOUT: Duration = Duration::from_secs(10);

/// Turns bytes into events, however they are split.
#[derive(Debug, Default)]
pub(super) struct Decoder {
    /// The incomplete sequence, or the text that was pasted so far.
    pending: Vec<u8>,
    is_pasting: bool,
    earlier_esc: EarlierEsc,
    /// The Linux console sends `ESC TAB` for shift-tab.
    is_linux_console: bool,
}

/// An `ESC` that isn't among the pending bytes, but may belong to the next sequence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum EarlierEsc {
    #[default]
    None,
    /// It precedes the pending sequence. That is how rxvt and `PuTTY` report alt with an arrow.
    Undecided,
    /// It has just been taken for the key, but the rest of its sequence may only be late.
    Expired,
}

/// What a sequence is after its latest byte.
enum Progress {
    Incomplete,
    /// It has no event if it is unknown, or of no use to the UI.
    Complete(Option<Incoming>),
    /// The latest byte can't be a part of it, and starts something else.
    Interrupted,
}

impl Decoder {
    /// A decoder for the terminal that has this name in `TERM`.
    pub(super) fn for_terminal(name: &str) -> Self {
        Self { is_linux_console: name.contains("linux"), ..Self::default() }
    }

    /// Takes the bytes of one read, and returns the events that they complete.
    pub(super) fn decode(&mut self, bytes: &[u8]) -> Vec<Incoming> {
        let mut events = Vec::new();
        // The user gives up on a paste whose end was lost.
        if self.is_pasting && bytes == [CTRL_C] {
            self.is_pasting = false;
            self.pending.clear();
            return events;
        }
        if self.earlier_esc == EarlierEsc::Expired {
            self.earlier_esc = EarlierEsc::None;
            if is_rest_of_sequence(bytes) {
                self.pending.push(ESC);
            }
        }
        // A sequence in a read of its own is another key, however soon it follows Esc.
        if self.pending == [ESC] && !self.is_pasting && matches!(bytes, [ESC, _, ..]) {
            events = self.abandon();
        }
        for byte in bytes {
            self.push(*byte, &mut events);
        }
        events
    }

    /// The time without input after which [`expire`](Self::expire) has to be called.
    pub(super) fn timeout(&self) -> Option<Duration> {
        match self.pending.as_slice() {
            _ if self.is_pasting => Some(PASTE_TIMEOUT),
            [] if self.earlier_esc == EarlierEsc::None => None,
            [ESC] => Some(ESC_TIMEOUT),
            _ => Some(SEQUENCE_TIMEOUT),
        }
    }

    /// Stops waiting for more, and returns what the pending bytes mean on their own.
    pub(super) fn expire(&mut self) -> Vec<Incoming> {
        let is_esc = self.pending == [ESC] && !self.is_pasting;
        let events = self.abandon();
        if is_esc {
            self.earlier_esc = EarlierEsc::Expired;
        }
        events
    }

    /// Drops the incomplete sequence, and returns what it means as it is.
    fn abandon(&mut self) -> Vec<Incoming> {
        let is_paste = take(&mut self.is_pasting);
        let event = match take(&mut self.pending).as_slice() {
            [] => None,
            text if is_paste => Some(Incoming::Paste(String::from_utf8_lossy(text).into_owned())),
            [ESC] => Some(Incoming::Key(Key::ESC)),
            [ESC, letter] if letter.is_ascii() => typed(char::from(*letter), KeyModifiers::ALT),
            _ => None,
        };
        self.take_earlier_esc().into_iter().chain(event).collect()
    }

    /// The earlier `ESC` as a key of its own.
    fn take_earlier_esc(&mut self) -> Option<Incoming> {
        (take(&mut self.earlier_esc) == EarlierEsc::Undecided).then_some(Incoming::Key(Key::ESC))
    }

    fn push(&mut self, byte: u8, events: &mut Vec<Incoming>) {
        if self.is_pasting {
            return self.push_pasted(byte, events);
        }
        if byte == ESC && self.pending == [ESC] {
            events.extend(self.take_earlier_esc());
            self.earlier_esc = EarlierEsc::Undecided;
            return;
        }
        self.pending.push(byte);
        match progress(&self.pending) {
            Progress::Incomplete => {}
            Progress::Complete(event) => self.complete(event, events),
            Progress::Interrupted => {
                self.pending.pop();
                events.extend(self.abandon());
                self.push(byte, events);
            }
        }
    }

    fn push_pasted(&mut self, byte: u8, events: &mut Vec<Incoming>) {
        self.pending.push(byte);
        if let Some(text) = self.pending.strip_suffix(PASTE_END) {
            events.push(Incoming::Paste(String::from_utf8_lossy(text).into_owned()));
            self.is_pasting = false;
            self.pending.clear();
        }
    }

    /// Ends the pending sequence, which stands for this event.
    fn complete(&mut self, event: Option<Incoming>, events: &mut Vec<Incoming>) {
        let event = match (self.pending.as_slice(), event) {
            ([ESC, b'\t'], _) if self.is_linux_console => Some(key(KeyCode::BackTab, KeyModifiers::NONE)),
            ([ESC, b'[' | b'O', ..], Some(Incoming::Key(key))) if self.earlier_esc == EarlierEsc::Undecided => {
                self.earlier_esc = EarlierEsc::None;
                Some(Incoming::Key(key.with_alt()))
            }
            (_, event) => event,
        };
        events.extend(self.take_earlier_esc());
        events.extend(event);
        self.is_pasting = self.pending == PASTE_START;
        self.pending.clear();
    }
}

/// Whether a read starts with a known sequence that lacks only its `ESC`. Typed characters come in reads of their own.
fn is_rest_of_sequence(bytes: &[u8]) -> bool {
    if !matches!(bytes, [b'[' | b'O', _, ..]) {
        return false;
    }
    let mut sequence = vec![ESC];
    for byte in bytes {
        sequence.push(*byte);
        match progress(&sequence) {
            Progress::Incomplete => {}
            Progress::Complete(event) => return event.is_some() || sequence == PASTE_START,
            Progress::Interrupted => return false,
        }
    }
    false
}

/// Examines a sequence that was incomplete before its last byte.
fn progress(sequence: &[u8]) -> Progress {
    match sequence {
        _ if sequence.len() > MAX_SEQUENCE => Progress::Complete(None),
        [ESC] | [ESC, b'[' | b'O' | b']'] => Progress::Incomplete,
        [ESC, b']', b'0'..=b'9', text @ ..] => answer(text),
        [ESC, b']', _] => Progress::Interrupted,
        [ESC, b'[', body @ ..] => control_sequence(body),
        [ESC, b'O', body @ ..] => with_parameters(body, application_key),
        [ESC, bytes @ ..] => character(bytes, KeyModifiers::ALT),
        bytes => character(bytes, KeyModifiers::NONE),
    }
}

/// Skips the answer to a query that has timed out, such as `ESC ] 11;rgb:0000/0000/0000 ESC \`.
fn answer(text: &[u8]) -> Progress {
    match text {
        [.., BEL] | [.., ESC, b'\\'] => Progress::Complete(None),
        [.., ESC, _] => Progress::Interrupted,
        [] | [.., ESC | b' '..=b'~'] => Progress::Incomplete,
        _ => Progress::Interrupted,
    }
}

fn character(bytes: &[u8], modifiers: KeyModifiers) -> Progress {
    match str::from_utf8(bytes) {
        Ok(text) => Progress::Complete(text.chars().next().and_then(|letter| typed(letter, modifiers))),
        Err(error) if error.error_len().is_none() => Progress::Incomplete,
        Err(_) if bytes.len() > 1 => Progress::Interrupted,
        Err(_) => Progress::Complete(None),
    }
}

/// The key that sends a character.
fn typed(letter: char, modifiers: KeyModifiers) -> Option<Incoming> {
    let with_ctrl = |letter: u8| key(KeyCode::Char(letter.into()), modifiers | KeyModifiers::CONTROL);
    Some(match u8::try_from(letter) {
        Ok(b'\r') => key(KeyCode::Enter, modifiers),
        Ok(b'\t') => key(KeyCode::Tab, modifiers),
        Ok(0x7f) => key(KeyCode::Backspace, modifiers),
        Ok(ESC) => key(KeyCode::Esc, modifiers),
        Ok(0) => with_ctrl(b' '),
        Ok(byte @ 0x01..=0x1a) => with_ctrl(b'a' + (byte - 0x01)),
        Ok(byte @ 0x1c..=0x1f) => with_ctrl(b'4' + (byte - 0x1c)),
        _ if letter.is_control() => return None,
        _ => key(KeyCode::Char(letter), modifiers),
    })
}

/// Examines what follows `ESC [`.
fn control_sequence(body: &[u8]) -> Progress {
    match body {
        // The oldest mouse report has three bytes, each 32 more than its value.
        [b'M', .., ESC] => Progress::Interrupted,
        [b'M', button, column, row] => {
            let [button, column, row] = [button, column, row].map(|byte| u32::from(byte.saturating_sub(32)));
            Progress::Complete(mouse(button, column, row, false))
        }
        [b'M', ..] | [b'['] => Progress::Incomplete,
        // The Linux console has its own F1 to F5.
        [b'[', letter @ b'A'..=b'E'] => {
            Progress::Complete(Some(key(KeyCode::F(letter - b'A' + 1), KeyModifiers::NONE)))
        }
        // rxvt has small letters for shifted arrows, and ends other shifted keys with a byte that usually ends nothing.
        [letter @ b'a'..=b'd'] => Progress::Complete(rxvt_arrow(*letter, KeyModifiers::SHIFT)),
        [number @ .., b'$'] if matches!(number, [b'0'..=b'9'] | [b'0'..=b'9', b'0'..=b'9']) => {
            Progress::Complete(control_event(&String::from_utf8_lossy(number), b'$'))
        }
        _ => with_parameters(body, control_event),
    }
}

/// Waits for the final byte after the parameters, and passes both to `meaning`.
fn with_parameters(body: &[u8], meaning: fn(&str, u8) -> Option<Incoming>) -> Progress {
    match body {
        [.., b' '..=b'?'] => Progress::Incomplete,
        [parameters @ .., last @ b'@'..=b'~'] => {
            Progress::Complete(meaning(&String::from_utf8_lossy(parameters), *last))
        }
        _ => Progress::Interrupted,
    }
}

/// The meaning of a sequence that starts with `ESC O`.
fn application_key(parameters: &str, last: u8) -> Option<Incoming> {
    if let b'a'..=b'd' = last {
        return rxvt_arrow(last, KeyModifiers::CONTROL);
    }
    Some(key(lettered_key(last)?, key_modifiers(*numbers(parameters)?.last()?)))
}

fn rxvt_arrow(letter: u8, modifiers: KeyModifiers) -> Option<Incoming> {
    Some(key(lettered_key(letter.to_ascii_uppercase())?, modifiers))
}

/// The meaning of a sequence that starts with `ESC [`.
fn control_event(parameters: &str, last: u8) -> Option<Incoming> {
    if let (Some(report), b'M' | b'm') = (parameters.strip_prefix('<'), last) {
        let [button, column, row] = numbers(report)?.try_into().ok()?;
        return mouse(button, column, row, last == b'm');
    }
    // kitty's keyboard protocol, which a shell may have left on, marks the release of a key like this.
    if parameters.split(';').nth(1).is_some_and(|modifiers| modifiers.ends_with(":3")) {
        return None;
    }
    let numbers = numbers(parameters)?;
    let modifiers = key_modifiers(numbers.get(1).copied().unwrap_or(1));
    match (last, numbers.as_slice()) {
        (b'M', &[button, column, row]) => mouse(button.checked_sub(32)?, column, row, false),
        (b'u', &[code, ..]) | (b'~', &[27, _, code]) => coded_key(code, modifiers),
        (b'~', &[number, ..]) => Some(key(numbered_key(number)?, modifiers)),
        // rxvt puts the modifier into the last byte.
        (b'$', &[number]) => Some(key(numbered_key(number)?, KeyModifiers::SHIFT)),
        (b'^', &[number]) => Some(key(numbered_key(number)?, KeyModifiers::CONTROL)),
        // This reports the position of the cursor.
        (b'R', _) => None,
        (_, &[mask] | &[_, mask]) => Some(key(lettered_key(last)?, key_modifiers(mask))),
        _ => None,
    }
}

/// Parses parameters such as `1;5`. An empty one is 1, and details after a colon are ignored.
fn numbers(parameters: &str) -> Option<Vec<u32>> {
    let number = |parameter: &str| match parameter.split(':').next()? {
        "" => Some(1),
        digits => digits.parse().ok(),
    };
    parameters.split(';').map(number).collect()
}

/// A key that is given by its code point. kitty uses private ones for the keypad and for keys without a character.
fn coded_key(code: u32, modifiers: KeyModifiers) -> Option<Incoming> {
    use KeyCode::{Delete, Down, End, Home, Insert, Left, PageDown, PageUp, Right, Up};
    match code {
        57399..=57416 => typed("0123456789./*-+\r=,".chars().nth(code as usize - 57399)?, modifiers),
        57417..=57426 => {
            let keypad = [Left, Right, Up, Down, PageUp, PageDown, Home, End, Insert, Delete];
            Some(key(*keypad.get(code as usize - 57417)?, modifiers))
        }
        _ if (0xe000..=0xf8ff).contains(&code) => None,
        _ => typed(char::from_u32(code)?, modifiers),
    }
}

fn lettered_key(letter: u8) -> Option<KeyCode> {
    Some(match letter {
        b'A' => KeyCode::Up,
        b'B' => KeyCode::Down,
        b'C' => KeyCode::Right,
        b'D' => KeyCode::Left,
        b'F' => KeyCode::End,
        b'H' => KeyCode::Home,
        b'P'..=b'S' => KeyCode::F(letter - b'P' + 1),
        b'Z' => KeyCode::BackTab,
        _ => return None,
    })
}

fn numbered_key(number: u32) -> Option<KeyCode> {
    const FUNCTION_KEYS: [u32; 12] = [11, 12, 13, 14, 15, 17, 18, 19, 20, 21, 23, 24];
    Some(match number {
        1 | 7 => KeyCode::Home,
        2 => KeyCode::Insert,
        3 => KeyCode::Delete,
        4 | 8 => KeyCode::End,
        5 => KeyCode::PageUp,
        6 => KeyCode::PageDown,
        _ => KeyCode::F(FUNCTION_KEYS.iter().position(|known| *known == number)? as u8 + 1),
    })
}

/// Decodes a mouse report, whose coordinates start at 1. Motion without a button, and further buttons, are no events.
fn mouse(code: u32, column: u32, row: u32, is_release: bool) -> Option<Incoming> {
    const MODIFIER_BITS: u32 = 0b1_1100;
    let button = [MouseButton::Left, MouseButton::Middle, MouseButton::Right].get(code as usize % 4).copied();
    let kind = match code & !MODIFIER_BITS {
        0..=2 if is_release => MouseEventKind::Up(button?),
        0..=2 => MouseEventKind::Down(button?),
        // Older reports don't say which button was released.
        3 => MouseEventKind::Up(MouseButton::Left),
        32..=34 => MouseEventKind::Drag(button?),
        64 => MouseEventKind::ScrollUp,
        65 => MouseEventKind::ScrollDown,
        66 => MouseEventKind::ScrollLeft,
        67 => MouseEventKind::ScrollRight,
        _ => return None,
    };
    let from_zero = |coordinate: u32| u16::try_from(coordinate).ok()?.checked_sub(1);
    let modifiers = modifiers_of(code >> 2);
    Some(Incoming::Mouse(MouseEvent { kind, column: from_zero(column)?, row: from_zero(row)?, modifiers }))
}

/// The parameter of a key is one more than the bits of its modifiers.
fn key_modifiers(parameter: u32) -> KeyModifiers {
    modifiers_of(parameter.saturating_sub(1))
}

fn modifiers_of(bits: u32) -> KeyModifiers {
    let all = [(1, KeyModifiers::SHIFT), (2, KeyModifiers::ALT), (4, KeyModifiers::CONTROL)];
    all.into_iter().filter(|(bit, _)| bits & bit != 0).map(|(_, modifier)| modifier).collect()
}

fn key(code: KeyCode, modifiers: KeyModifiers) -> Incoming {
    Incoming::Key(KeyEvent::new(code, modifiers).into())
}
