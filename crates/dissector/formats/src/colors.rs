//! Colors for terminal output.

use std::fmt::Display;

/// Adds colors to text if they are enabled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Colors {
    /// Whether to write escape sequences.
    pub enabled: bool,
}

impl Colors {
    /// Formats text with the parameters of an SGR sequence (ECMA-48): `1;32` is bold green.
    pub fn with(self, sgr: &str, text: impl Display) -> String {
        if self.enabled { format!("\x1b[{sgr}m{text}\x1b[0m") } else { text.to_string() }
    }

    /// Formats a heading in bold.
    pub fn heading(self, text: impl Display) -> String {
        self.with("1", text)
    }

    /// Formats less important text.
    pub fn dim(self, text: impl Display) -> String {
        self.with("2", text)
    }
}
