//! Selects messages by number.

use std::fmt;
use std::str::FromStr;

/// A range of message numbers: `5`, `5-9`, or `5-` for all from there on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Numbers {
    first: u64,
    /// None: to the end.
    last: Option<u64>,
}

impl Numbers {
    pub fn one(number: u64) -> Self {
        Self { first: number, last: Some(number) }
    }

    pub fn first(self) -> u64 {
        self.first
    }

    /// `None` if the range has no end.
    pub fn last(self) -> Option<u64> {
        self.last
    }

    /// The highest number of all ranges. `None` if there are none, or one has no end.
    pub fn last_of(ranges: &[Self]) -> Option<u64> {
        ranges.iter().try_fold(None, |highest, range| Some(highest.max(Some(range.last?))))?
    }

    pub fn contains(self, number: u64) -> bool {
        self.first <= number && self.last.is_none_or(|last| number <= last)
    }
}

impl FromStr for Numbers {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let number = |text: &str| match text.parse() {
            // `+5` parses as a number.
            _ if text.starts_with('+') => Err("expected a number without a sign"),
            Ok(0) => Err("numbers start at 1"),
            Ok(number) => Ok(number),
            Err(_) => Err("expected a number (5) or a range (5-9)"),
        };
        let numbers = match text.split_once('-') {
            None => number(text).map(|first| Self { first, last: Some(first) }),
            Some((first, "")) => Ok(Self { first: number(first)?, last: None }),
            Some((first, last)) => Ok(Self { first: number(first)?, last: Some(number(last)?) }),
        }?;
        if numbers.last.is_some_and(|last| last < numbers.first) {
            return Err("the range ends before it starts");
        }
        Ok(numbers)
    }
}

impl fmt::Display for Numbers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.last {
            Some(last) if last == self.first => write!(f, "{last}"),
            Some(last) => write!(f, "{}-{last}", self.first),
            None => write!(f, "{}-", self.first),
        }
    }
}

/// The messages to process.
#[derive(Debug, Clone)]
pub struct Selection {
    /// Ranges of numbers; empty for all.
    numbers: Vec<Numbers>,
    /// The ranges that the capture must have, even if a report has taken over the selection.
    required: Vec<Numbers>,
    /// Number of messages still to select.
    left: u64,
    is_counted: bool,
    /// Number of the last message seen.
    seen: u64,
}

/// Missing numbers named in an error.
const MAX_NAMED: usize = 8;

impl Selection {
    /// Selects messages by number (all if `numbers` is empty), and of those the first `count`.
    pub fn new(numbers: Vec<Numbers>, count: Option<u64>) -> Self {
        let required = numbers.clone();
        Self { numbers, required, left: count.unwrap_or(u64::MAX), is_counted: count.is_some(), seen: 0 }
    }

    /// Removes the limit on the number of messages, and returns it.
    pub fn take_count(&mut self) -> u64 {
        self.is_counted = false;
        std::mem::replace(&mut self.left, u64::MAX)
    }

    /// Selects all numbers from now on, and returns those that were selected.
    pub(super) fn take_numbers(&mut self) -> Vec<Numbers> {
        std::mem::take(&mut self.numbers)
    }

    /// Returns whether a message is selected by its number; to be called for every message, in order.
    pub(super) fn includes(&mut self, number: u64) -> bool {
        self.seen = number;
        self.left > 0 && (self.numbers.is_empty() || self.numbers.iter().any(|range| range.contains(number)))
    }

    /// Whether only messages with certain numbers are selected.
    pub(super) fn has_numbers(&self) -> bool {
        !self.numbers.is_empty()
    }

    /// Whether the number of messages is limited.
    pub(super) fn is_counted(&self) -> bool {
        self.is_counted
    }

    /// Counts a message that is processed.
    pub(super) fn count(&mut self) {
        self.left = self.left.saturating_sub(1);
    }

    pub(super) fn is_done(&self) -> bool {
        let is_past = |range: &Numbers| range.last.is_some_and(|last| last <= self.seen);
        self.left == 0 || !self.numbers.is_empty() && self.numbers.iter().all(is_past)
    }

    /// Which selected numbers the capture doesn't have, as an error message.
    pub fn missing(&self) -> Option<String> {
        let missing: Vec<_> = self.required.iter().filter(|range| range.first > self.seen).collect();
        if missing.is_empty() || self.left == 0 {
            return None;
        }
        let mut named: Vec<String> = missing.iter().take(MAX_NAMED).map(ToString::to_string).collect();
        if missing.len() > MAX_NAMED {
            named.push(format!("and {} more", missing.len() - MAX_NAMED));
        }
        let (seen, plural) = (self.seen, if self.seen == 1 { "" } else { "s" });
        Some(format!("there is no message {}: the capture has {seen} message{plural}", named.join(", ")))
    }
}
