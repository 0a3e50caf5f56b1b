//! Errors in filters.

use std::fmt;
use std::ops::Range;

use unicode_width::UnicodeWidthStr;

/// A filter that can't be used. Displayed with the filter and a mark below the problem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FilterError {
    /// The filter.
    pub text: Box<str>,
    /// What is wrong, with suggestions.
    pub message: String,
    /// Where, in bytes.
    pub at: Range<usize>,
}

impl fmt::Display for FilterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let before = self.text.get(..self.at.start).unwrap_or_default();
        let marked = self.text.get(self.at.clone()).unwrap_or_default();
        let (indent, length) = (before.width(), marked.width().max(1));
        write!(f, "{}\n  {}\n  {:indent$}{}", self.message, self.text, "", "^".repeat(length))
    }
}

impl std::error::Error for FilterError {}
