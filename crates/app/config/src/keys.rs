//! Keys and the actions that they are bound to.

use std::fmt;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use kafkascope_base::suggest::did_you_mean;

use super::action::{self, Action};

/// A key, possibly with modifiers. Written as `x`, `X`, `ctrl-x` or `shift-up`; see [`NAMED`] for keys without a
/// character.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Key {
    code: KeyCode,
    modifiers: KeyModifiers,
}

/// Keys to press in sequence. Written with spaces: `g g`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Keys(Vec<Key>);

/// Names of keys. Function keys are `f1` to `f12`.
const NAMED: [(&str, KeyCode); 16] = [
    ("up", KeyCode::Up),
    ("down", KeyCode::Down),
    ("left", KeyCode::Left),
    ("right", KeyCode::Right),
    ("pageup", KeyCode::PageUp),
    ("pagedown", KeyCode::PageDown),
    ("home", KeyCode::Home),
    ("end", KeyCode::End),
    ("insert", KeyCode::Insert),
    ("delete", KeyCode::Delete),
    ("backspace", KeyCode::Backspace),
    ("enter", KeyCode::Enter),
    ("tab", KeyCode::Tab),
    ("esc", KeyCode::Esc),
    ("space", KeyCode::Char(' ')),
    ("minus", KeyCode::Char('-')),
];

const MODIFIERS: [(&str, KeyModifiers); 3] =
    [("ctrl-", KeyModifiers::CONTROL), ("alt-", KeyModifiers::ALT), ("shift-", KeyModifiers::SHIFT)];

impl Key {
    pub const ESC: Self = Self { code: KeyCode::Esc, modifiers: KeyModifiers::NONE };

    pub fn parse(text: &str) -> Option<Self> {
        let mut modifiers = KeyModifiers::NONE;
        let mut name = text;
        let modifier = |name: &str| {
            MODIFIERS.iter().find_map(|(prefix, modifier)| {
                name.strip_prefix(prefix).filter(|rest| !rest.is_empty()).map(|rest| (*modifier, rest.len()))
            })
        };
        while let Some((modifier, length)) = modifier(name) {
            modifiers |= modifier;
            name = name.get(name.len() - length..)?;
        }
        let named = NAMED.iter().find(|(known, _)| *known == name).map(|(_, code)| *code);
        let function = || name.strip_prefix('f')?.parse().ok().filter(|n| (1..=12).contains(n)).map(KeyCode::F);
        let character = || name.parse().ok().filter(|letter: &char| !letter.is_control()).map(KeyCode::Char);
        let code = named.or_else(function).or_else(character)?;
        Some(Self { code, modifiers }.normalize())
    }

    /// Terminals report shift differently: in the letter, as a modifier, or as `BackTab`.
    fn normalize(self) -> Self {
        let Self { mut code, mut modifiers } = self;
        if code == KeyCode::BackTab {
            code = KeyCode::Tab;
            modifiers |= KeyModifiers::SHIFT;
        }
        if let KeyCode::Char(letter) = code
            && modifiers.contains(KeyModifiers::SHIFT)
        {
            code = KeyCode::Char(letter.to_uppercase().next().unwrap_or(letter));
            modifiers -= KeyModifiers::SHIFT;
        }
        Self { code, modifiers: modifiers & (KeyModifiers::CONTROL | KeyModifiers::ALT | KeyModifiers::SHIFT) }
    }

    /// The plain character, if the key looks like one that was typed with `AltGr`, which Windows reports as ctrl and
    /// alt. ASCII letters, digits and the space need no `AltGr`, so they remain shortcuts.
    fn without_alt_gr(self) -> Self {
        let is_symbol = matches!(self.code, KeyCode::Char(letter) if !letter.is_ascii_alphanumeric() && letter != ' ');
        if is_symbol && self.modifiers == KeyModifiers::CONTROL | KeyModifiers::ALT {
            return Self { modifiers: KeyModifiers::NONE, ..self };
        }
        self
    }

    /// The key, and whether ctrl was pressed with it.
    pub fn code(self) -> (KeyCode, bool) {
        (self.code, self.without_alt_gr().modifiers.contains(KeyModifiers::CONTROL))
    }

    pub fn has_shift(self) -> bool {
        self.modifiers.contains(KeyModifiers::SHIFT)
    }

    /// Whether alt was pressed with it, other than as a part of `AltGr`.
    pub fn has_alt(self) -> bool {
        self.without_alt_gr().modifiers.contains(KeyModifiers::ALT)
    }

    #[must_use]
    pub fn with_alt(self) -> Self {
        Self { modifiers: self.modifiers | KeyModifiers::ALT, ..self }
    }

    /// The key that was pressed after Esc, if a terminal sends the same bytes for those two as for this one.
    pub fn after_escape(self) -> Option<Self> {
        let is_one_character = matches!(self.code, KeyCode::Char(_) | KeyCode::Enter | KeyCode::Tab);
        (is_one_character && self.has_alt()).then_some(Self { modifiers: self.modifiers - KeyModifiers::ALT, ..self })
    }

    /// The character that the key types.
    pub fn letter(self) -> Option<char> {
        match self.code {
            KeyCode::Char(letter) if self.without_alt_gr().modifiers.is_empty() => Some(letter),
            _ => None,
        }
    }
}

impl From<KeyEvent> for Key {
    fn from(event: KeyEvent) -> Self {
        Self { code: event.code, modifiers: event.modifiers }.normalize()
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (prefix, _) in MODIFIERS.iter().filter(|(_, modifier)| self.modifiers.contains(*modifier)) {
            f.write_str(prefix)?;
        }
        match (self.code, NAMED.iter().find(|(_, code)| *code == self.code)) {
            (KeyCode::F(number), _) => write!(f, "f{number}"),
            (KeyCode::Char(letter), _) if letter != ' ' => write!(f, "{letter}"),
            (_, Some((name, _))) => f.write_str(name),
            (code, None) => write!(f, "{code:?}"),
        }
    }
}

impl Keys {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let keys: Option<Vec<Key>> = text.split_whitespace().map(Key::parse).collect();
        keys.filter(|keys| !keys.is_empty()).map(Self)
    }
}

impl fmt::Display for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // `gg` reads better than `g g`, but `ctrl-x k` needs the space.
        let are_letters =
            self.0.iter().all(|key| key.modifiers.is_empty() && key.letter().is_some_and(|letter| letter != ' '));
        let keys: Vec<String> = self.0.iter().map(Key::to_string).collect();
        f.write_str(&keys.join(if are_letters { "" } else { " " }))
    }
}

/// Invalid key bindings.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum KeysError {
    #[error("unknown action {name:?}{}", did_you_mean(name, action::all().map(|entry| entry.name)))]
    UnknownAction { name: String },
    #[error("invalid key {text:?} for {action}; valid are \"x\", \"X\", \"ctrl-x\", \"f5\", \"g g\" and so on")]
    InvalidKey { text: String, action: &'static str },
    #[error("{keys:?} is bound to both {} and {}; bind one of them to another key", actions[0], actions[1])]
    Duplicate { keys: String, actions: [&'static str; 2] },
    #[error("{keys:?} ({}) is the start of {longer:?} ({}); bind one of them to another key", actions[0], actions[1])]
    Prefix { keys: String, longer: String, actions: [&'static str; 2] },
    #[error("no key is left to quit with; bind quit or cancel")]
    NoQuit,
}

impl KeysError {
    /// The actions that the error is about.
    pub(crate) fn actions(&self) -> Vec<&str> {
        match self {
            Self::UnknownAction { name } => vec![name],
            Self::InvalidKey { action, .. } => vec![action],
            Self::Duplicate { actions, .. } | Self::Prefix { actions, .. } => actions.to_vec(),
            Self::NoQuit => vec!["quit", "cancel"],
        }
    }
}

/// Key bindings, and the keys of a sequence pressed so far.
#[derive(Debug, Clone, Default)]
pub struct Keymap {
    bindings: Vec<(Keys, &'static action::Entry)>,
    pending: Vec<Key>,
}

/// What a key did.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pressed {
    Action(Action),
    /// It started or continued a sequence.
    Pending,
    Unbound,
}

impl Keymap {
    /// The default bindings, except for the given actions, which get other keys.
    pub(crate) fn new(changes: &[(String, Vec<String>)]) -> Result<Self, KeysError> {
        if let Some((name, _)) = changes.iter().find(|(name, _)| action::all().all(|entry| entry.name != name)) {
            return Err(KeysError::UnknownAction { name: name.clone() });
        }
        let mut bindings: Vec<(Keys, &action::Entry)> = Vec::new();
        for entry in action::all() {
            let texts: Vec<&str> = match changes.iter().find(|(name, _)| name == entry.name) {
                Some((_, keys)) => keys.iter().map(String::as_str).collect(),
                None => entry.keys.to_vec(),
            };
            for text in texts {
                let invalid = || KeysError::InvalidKey { text: text.to_owned(), action: entry.name };
                bindings.push((Keys::parse(text).ok_or_else(invalid)?, entry));
            }
        }
        let is_changed = |entry: &action::Entry| changes.iter().any(|(name, _)| name == entry.name);
        let chosen: Vec<Keys> =
            bindings.iter().filter(|(_, entry)| is_changed(entry)).map(|(keys, _)| keys.clone()).collect();
        bindings.retain(|(keys, entry)| {
            let is_taken = || chosen.iter().any(|other| other.0.starts_with(&keys.0));
            !entry.action.yields_keys() || is_changed(entry) || !is_taken()
        });
        let keymap = Self { bindings, pending: Vec::new() };
        // A test has checked the defaults.
        if !changes.is_empty() {
            keymap.check()?;
        }
        Ok(keymap)
    }

    /// Fails if a key has two meanings, or if no key quits.
    fn check(&self) -> Result<(), KeysError> {
        for (at, (keys, entry)) in self.bindings.iter().enumerate() {
            for (_, (other, other_entry)) in self.bindings.iter().enumerate().filter(|(other, _)| *other != at) {
                let actions = [entry.name, other_entry.name];
                if keys == other && entry.action != other_entry.action {
                    return Err(KeysError::Duplicate { keys: keys.to_string(), actions });
                }
                if keys != other && other.0.starts_with(&keys.0) {
                    return Err(KeysError::Prefix { keys: keys.to_string(), longer: other.to_string(), actions });
                }
            }
        }
        if self.bindings.iter().all(|(_, entry)| !matches!(entry.action, Action::Quit | Action::Cancel)) {
            return Err(KeysError::NoQuit);
        }
        Ok(())
    }

    pub fn press(&mut self, key: Key) -> Pressed {
        self.pending.push(self.as_bound(&self.pending, key));
        if let Some((_, entry)) = self.bindings.iter().find(|(keys, _)| keys.0 == self.pending) {
            self.pending.clear();
            return Pressed::Action(entry.action);
        }
        if self.bindings.iter().any(|(keys, _)| keys.0.starts_with(&self.pending)) {
            return Pressed::Pending;
        }
        // A key that doesn't continue the sequence counts on its own; Esc only cancels the sequence.
        let was_pending = self.pending.len() > 1;
        self.pending.clear();
        if was_pending && key.code != KeyCode::Esc { self.press(key) } else { Pressed::Unbound }
    }

    /// What a key counts as after the keys `before`. A binding with ctrl and alt wins over a symbol typed with `AltGr`.
    fn as_bound(&self, before: &[Key], key: Key) -> Key {
        let sequence = [before, &[key]].concat();
        let has_binding = self.bindings.iter().any(|(keys, _)| keys.0.starts_with(&sequence));
        if has_binding { key } else { key.without_alt_gr() }
    }

    /// Whether a key is bound to an action on its own.
    pub fn is_bound(&self, key: Key, action: Action) -> bool {
        self.action_of(key) == Some(action)
    }

    /// The action that a key is bound to on its own.
    pub fn action_of(&self, key: Key) -> Option<Action> {
        let key = self.as_bound(&[], key);
        self.bindings.iter().find(|(keys, _)| keys.0 == [key]).map(|(_, entry)| entry.action)
    }

    /// Whether any binding has a key.
    pub fn uses(&self, key: Key) -> bool {
        self.bindings.iter().any(|(keys, _)| keys.0.contains(&key))
    }

    /// The first key of an action, as text. The user may have removed all of them.
    pub fn key_of(&self, action: Action) -> Option<String> {
        self.keys_of(action).into_iter().next()
    }

    /// What to type for an action: its first key or, for one that comes without a key, `:` and its name.
    pub fn way_to(&self, action: Action) -> Option<String> {
        self.key_of(action).or_else(|| {
            let entry = super::action::all().find(|entry| entry.action == action && entry.keys.is_empty())?;
            Some(self.key_of(Action::GoTo)? + entry.name)
        })
    }

    /// The keys of an action, as text.
    pub fn keys_of(&self, action: Action) -> Vec<String> {
        self.bindings.iter().filter(|(_, entry)| entry.action == action).map(|(keys, _)| keys.to_string()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::action::Motion;
    use super::*;

    #[test]
    fn default_bindings_are_valid() {
        let keymap = Keymap::new(&[]).unwrap();
        keymap.check().unwrap();
        for entry in action::all() {
            let is_typed_by_name = matches!(entry.name, "set" | "theme" | "decimal" | "origin" | "clear");
            assert_eq!(entry.keys.is_empty(), is_typed_by_name, "{}", entry.name);
            assert_eq!(action::all().filter(|other| other.name == entry.name).count(), 1, "{}", entry.name);
        }
        assert_eq!(keymap.keys_of(Action::Move(Motion::First)), ["gg", "ctrl-home"]);
        assert_eq!(keymap.keys_of(Action::Toggle), ["space"]);
    }

    #[test]
    fn settings_keep_keys_that_newer_actions_have_by_default() {
        let change = |name: &str, key: &str| (name.to_owned(), vec![key.to_owned()]);
        let mut keymap = Keymap::new(&[change("view", "V"), change("quit", "7 q")]).unwrap();
        assert_eq!(keymap.press(Key::parse("V").unwrap()), Pressed::Action(Action::View));
        assert_eq!(keymap.press(Key::parse("7").unwrap()), Pressed::Pending);
        assert_eq!(keymap.keys_of(Action::SelectRange), [""; 0]);
        let both = Keymap::new(&[change("view", "V"), change("select-range", "V")]);
        std::assert_matches!(both, Err(KeysError::Duplicate { .. }));
    }

    #[test]
    fn alt_gr_types_symbols() {
        let with_alt_gr = |letter| Key::parse(&format!("ctrl-alt-{letter}")).unwrap();
        for symbol in "\\@{[|~€ł".chars() {
            assert_eq!(with_alt_gr(symbol).letter(), Some(symbol));
            assert_eq!(with_alt_gr(symbol).code(), (KeyCode::Char(symbol), false));
        }
        for shortcut in "aZ5 ".chars() {
            assert_eq!(with_alt_gr(shortcut).letter(), None);
        }
    }

    #[test]
    fn bindings_with_ctrl_and_alt_win_over_alt_gr() {
        let change = |name: &str, key: &str| (name.to_owned(), vec![key.to_owned()]);
        let key = Key::parse("ctrl-alt-€").unwrap();
        let mut keymap = Keymap::new(&[change("view", "€")]).unwrap();
        assert_eq!(keymap.press(key), Pressed::Action(Action::View));
        assert!(keymap.is_bound(key, Action::View));
        assert_eq!(keymap.press(Key::parse("ctrl-alt-q").unwrap()), Pressed::Unbound);

        let mut keymap = Keymap::new(&[change("view", "€"), change("quit", "ctrl-alt-€ €")]).unwrap();
        assert_eq!([keymap.press(key), keymap.press(key)], [Pressed::Pending, Pressed::Action(Action::Quit)]);
        assert!(!keymap.is_bound(key, Action::View));
        assert_eq!(keymap.keys_of(Action::Quit), ["ctrl-alt-€ €"]);
    }

    #[test]
    fn key_sequences() {
        let mut keymap = Keymap::new(&[]).unwrap();
        for (key, expected) in [
            ("g", Pressed::Pending),
            ("g", Pressed::Action(Action::Move(Motion::First))),
            ("g", Pressed::Pending),
            ("j", Pressed::Action(Action::Move(Motion::Down))),
            ("g", Pressed::Pending),
            ("esc", Pressed::Unbound),
            ("esc", Pressed::Action(Action::Escape)),
            ("shift-tab", Pressed::Action(Action::PreviousPane)),
            ("ctrl-t", Pressed::Unbound),
        ] {
            assert_eq!(keymap.press(Key::parse(key).unwrap()), expected, "{key}");
        }
    }
}
