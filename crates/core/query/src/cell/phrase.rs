//! The contents of a cell that a report has put into words itself.

use std::ops::Range;

/// A text that is already escaped for terminals, such as `group billing and 2 more` or `≥ 1,200`.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Phrase {
    text: String,
    /// The bytes of the text that are a name. Only they may be shortened.
    name: Range<usize>,
    number: Option<u64>,
}

impl Phrase {
    /// Words that are never shortened.
    pub fn words(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    /// A name, which is shortened if its column is too narrow.
    pub fn name(name: String) -> Self {
        Self { name: 0..name.len(), text: name, number: None }
    }

    /// A text that stands for a number. It is sorted by the number, and JSON has only the number.
    pub fn figure(text: String, number: u64) -> Self {
        Self { number: Some(number), ..Self::words(text) }
    }

    #[must_use]
    pub fn with_prefix(mut self, prefix: &str) -> Self {
        self.text.insert_str(0, prefix);
        self.name = self.name.start + prefix.len()..self.name.end + prefix.len();
        self
    }

    #[must_use]
    pub fn with_suffix(mut self, suffix: &str) -> Self {
        self.text.push_str(suffix);
        self
    }

    #[inline]
    pub fn text(&self) -> &str {
        &self.text
    }

    pub fn number(&self) -> Option<u64> {
        self.number
    }

    /// The name in the text, or an empty string.
    pub fn full_name(&self) -> &str {
        self.text.get(self.name.clone()).unwrap_or_default()
    }

    /// The text with another form of its name.
    pub fn text_with_name(&self, name: &str) -> String {
        let mut text = self.text.clone();
        text.replace_range(self.name.clone(), name);
        text
    }
}
