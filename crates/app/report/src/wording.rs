//! Numbers and lists in the sentences of reports.

use kafkascope_base::units;
use kafkascope_models::model::Nanoseconds;
use kafkascope_models::observation::Distinct;

pub(crate) fn number(number: u64) -> String {
    units::text(units::grouped, number)
}

pub(crate) fn size(bytes: u64) -> String {
    units::text(units::bytes, bytes)
}

/// A duration with few digits, such as `6.2 ms`.
pub(crate) fn brief(duration: impl Nanoseconds) -> String {
    units::brief(duration.nanoseconds())
}

/// ` and 2 more` after the first of three.
pub(crate) fn and_more(count: usize) -> String {
    if count > 1 { format!(" and {} more", count - 1) } else { String::new() }
}

/// `3 refused`, or nothing for 0.
pub(crate) fn counted(count: u64, what: &str) -> Option<String> {
    (count > 0).then(|| format!("{} {what}", number(count)))
}

/// `1 more client` or `3 more clients`, or nothing for 0.
pub(crate) fn any_amount(count: usize, noun: &str) -> Option<String> {
    (count > 0).then(|| units::amount(count as u64, noun))
}

/// How a number relates to the true one.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Bound {
    Exact,
    AtLeast,
    MoreThan,
}

impl Bound {
    pub(crate) fn of(distinct: Distinct) -> Self {
        if distinct.is_exact() { Self::Exact } else { Self::AtLeast }
    }

    /// The bound of a count from a table, which may have been too small for all.
    pub(crate) fn unless_overflowed(self, has_overflowed: bool) -> Self {
        if has_overflowed { Self::MoreThan } else { self }
    }

    /// `5 topics` or `at least 5 topics`, or nothing for 0.
    pub(crate) fn amount(self, count: u64, noun: &str) -> Option<String> {
        let words = match self {
            Self::Exact => "",
            Self::AtLeast => "at least ",
            Self::MoreThan => "more than ",
        };
        (count > 0).then(|| format!("{words}{}", units::amount(count, noun)))
    }
}

/// `5 topics` or `at least 5 topics`, or nothing for 0.
pub(crate) fn topic_count(topics: Distinct) -> Option<String> {
    Bound::of(topics).amount(topics.at_least(), "topic")
}

/// Joins the parts that exist with commas.
pub(crate) fn joined(parts: impl IntoIterator<Item = Option<String>>) -> String {
    parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// A text after the words that introduce it, or nothing if it is empty.
pub(crate) fn introduced(words: &str, text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("{words}{text}") }
}

/// `a, b and 7 more`.
pub(crate) fn listed(items: impl ExactSizeIterator<Item = String>, limit: usize) -> String {
    let more = items.len().saturating_sub(limit);
    let list = joined(items.take(limit).map(Some));
    if more == 0 { list } else { format!("{list} and {} more", number(more as u64)) }
}

/// Keeps the first items, and returns the rest.
pub(crate) fn cut_off<T>(items: &mut Vec<T>, limit: usize) -> Vec<T> {
    items.split_off(items.len().min(limit))
}
