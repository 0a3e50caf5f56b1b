//! The report of what a slice lacks.

use super::{Level, Withheld};

/// What a redacted slice lacks.
#[derive(Debug)]
pub struct Omissions {
    /// What was withheld within messages.
    pub withheld: Withheld,
    /// What the capture has besides packets, such as `packet comments`.
    pub left_out: Vec<&'static str>,
}

impl Omissions {
    /// Says what was withheld and left out, and what couldn't be redacted.
    pub fn describe(&self, level: Level) -> String {
        let withheld = self.withheld.describe(level);
        if self.left_out.is_empty() {
            return withheld;
        }
        let left_out = format!("left out: {}", self.left_out.join(", "));
        if self.withheld == Withheld::default() { left_out } else { format!("{withheld}; {left_out}") }
    }
}
