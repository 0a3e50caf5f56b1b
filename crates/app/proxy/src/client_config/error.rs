//! Errors in the settings of a client.

use std::fmt;

/// Why settings can't be used. It is one line, and has no secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettingsError {
    text: String,
    /// The text advises `-X`, which only the command `proxy` has.
    pub advises_override: bool,
}

impl SettingsError {
    /// An error whose text says how to get past it with `-X`.
    pub(super) fn overridable(text: String) -> Self {
        Self { text, advises_override: true }
    }

    /// Names the file or the setting that it is about.
    pub(super) fn within(self, name: &str) -> Self {
        Self { text: format!("{name}: {}", self.text), ..self }
    }
}

impl From<String> for SettingsError {
    fn from(text: String) -> Self {
        Self { text, advises_override: false }
    }
}

impl From<&str> for SettingsError {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<SettingsError> for String {
    fn from(error: SettingsError) -> Self {
        error.text
    }
}

impl fmt::Display for SettingsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
