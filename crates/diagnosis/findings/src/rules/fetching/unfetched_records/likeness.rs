//! How alike the names of two topics are.

/// The characters besides letters and digits that Kafka allows in the name of a topic.
const SEPARATORS: [char; 3] = ['.', '-', '_'];
/// Shorter words that differ in a letter are often meant to, like the regions `eu` and `es`.
const MIN_MISSPELLED_LENGTH: usize = 4;
const ENVIRONMENTS: &[&str] = &[
    "dev",
    "development",
    "local",
    "preprod",
    "prod",
    "production",
    "qa",
    "sandbox",
    "stage",
    "staging",
    "test",
    "uat",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Likeness {
    /// The names are unrelated, or exactly the same.
    None,
    /// They have words in common, and differ in one.
    Related,
    /// They differ in one word that names an environment or a version.
    Variant,
    /// They differ in case, separators or a letter.
    Typo,
}

pub(super) fn likeness(name: &str, other_name: &str) -> Likeness {
    if name == other_name {
        return Likeness::None;
    }
    let words = words_of(name);
    let other_words = words_of(other_name);
    if words.concat() == other_words.concat() {
        return Likeness::Typo;
    }
    let (rest, other_rest) = without_common_ends(&words, &other_words);
    if let ([word], [other_word]) = (rest, other_rest)
        && is_misspelling(word, other_word)
    {
        return Likeness::Typo;
    }
    let has_common_word = rest.len() < words.len();
    if !has_common_word || rest.len() > 1 || other_rest.len() > 1 {
        return Likeness::None;
    }
    if rest.iter().chain(other_rest).all(|word| is_environment_or_version(word)) {
        Likeness::Variant
    } else {
        Likeness::Related
    }
}

fn words_of(name: &str) -> Vec<String> {
    name.split(SEPARATORS).map(str::to_lowercase).collect()
}

/// Removes the words with which both names start, and then the words with which both end.
fn without_common_ends<'w>(mut one: &'w [String], mut other: &'w [String]) -> (&'w [String], &'w [String]) {
    while !one.is_empty() && one.first() == other.first() {
        one.split_off_first();
        other.split_off_first();
    }
    while !one.is_empty() && one.last() == other.last() {
        one.split_off_last();
        other.split_off_last();
    }
    (one, other)
}

/// Whether one letter is added, left out, replaced, or swapped with the next. Numbers tell topics apart on purpose.
fn is_misspelling(one: &str, other: &str) -> bool {
    let is_plain_word =
        |word: &str| word.len() >= MIN_MISSPELLED_LENGTH && !word.bytes().any(|byte| byte.is_ascii_digit());
    is_plain_word(one) && is_plain_word(other) && strsim::osa_distance(one, other) == 1
}

fn is_environment_or_version(word: &str) -> bool {
    ENVIRONMENTS.contains(&word) || word.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_typos_from_related_and_other_names() {
        for (one, other, expected) in [
            ("rideTimes", "ridetimes", Likeness::Typo),
            ("user_events", "user-events", Likeness::Typo),
            ("userEvents", "user.events", Likeness::Typo),
            ("shop.order", "shop.orders", Likeness::Typo),
            ("recieved", "received", Likeness::Typo),
            ("orders-eu", "orders-es", Likeness::Related),
            ("orders.v1", "orders.v2", Likeness::Variant),
            ("prod.orders", "orders", Likeness::Variant),
            ("orders.dlq", "orders", Likeness::Related),
            ("topic1", "topic2", Likeness::None),
            ("orders", "payments", Likeness::None),
            ("orders", "orders", Likeness::None),
        ] {
            assert_eq!([likeness(one, other), likeness(other, one)], [expected; 2], "{one} {other}");
        }
    }
}
