//! Replaces names consistently with others of the same length.

use foldhash::{HashMap, HashSet};
use kafkascope_protocol::dissect::MASK;

/// Replacements for names: equal names get equal ones, different names different ones.
#[derive(Debug, Clone, Default)]
pub(super) struct Names {
    numbers: HashMap<Box<[u8]>, u32>,
    /// Number of different names by their length.
    counts: HashMap<usize, u32>,
    replacements: HashSet<Box<[u8]>>,
}

/// Beyond this number, names are no longer told apart.
const MAX_NAMES: usize = 1 << 21;
const LETTERS: u32 = 26;
/// The digits of a [`word`] are in one half of the alphabet. This is a prime, so its check letter notices each typo.
const BASE: u32 = LETTERS / 2;
/// There are too few shorter names to spare a letter, and nobody takes them for typos.
const MIN_CHECKED_LENGTH: usize = 4;

impl Names {
    /// Returns the replacement of a name.
    pub(super) fn replace(&mut self, name: &[u8]) -> Vec<u8> {
        let length = name.len();
        if let Some(number) = self.numbers.get(name) {
            return word(*number, length, length);
        }
        if self.numbers.len() >= MAX_NAMES {
            return vec![MASK; length];
        }
        let count = self.counts.entry(length).or_insert(0);
        let replacement = word(*count, length, length);
        self.numbers.insert(name.into(), *count);
        self.replacements.insert(replacement.as_slice().into());
        *count += 1;
        replacement
    }

    /// Whether a name is a replacement.
    pub(super) fn is_replacement(&self, name: &[u8]) -> bool {
        self.replacements.contains(name) || name.iter().all(|byte| *byte == MASK)
    }
}

/// Writes a number with `length` letters, as the start of a pseudonym with `name_length` bytes.
///
/// `check` and people take two topics for a typo if they differ in one letter. So the last letter is a check digit. In
/// pseudonyms of an odd length, it and the letter before it are from the second half of the alphabet, so that one letter
/// more or less gives no other pseudonym either.
pub(super) fn word(number: u32, length: usize, name_length: usize) -> Vec<u8> {
    if length < MIN_CHECKED_LENGTH {
        return letters(digits(number, LETTERS, length));
    }
    let mut word = digits(number, BASE, length - 1);
    if let Some(surplus) = BASE.checked_pow(word.len() as u32).and_then(|count| number.checked_sub(count)) {
        // All such words are taken. Names with a digit differ on purpose.
        return [&b"0"[..], &letters(digits(surplus, LETTERS, length - 1))].concat();
    }
    // With these weights, swapped neighbors change the sum too.
    let weighted = word.iter().rev().zip([2, 1].into_iter().cycle()).map(|(digit, weight)| digit * weight);
    word.push((BASE - weighted.sum::<u32>() % BASE) % BASE);
    if !name_length.is_multiple_of(2) {
        word.iter_mut().rev().take(2).for_each(|digit| *digit += BASE);
    }
    letters(word)
}

/// The last `length` digits of a number.
fn digits(number: u32, base: u32, length: usize) -> Vec<u32> {
    let mut digits = vec![0; length];
    let mut rest = number;
    for digit in digits.iter_mut().rev() {
        *digit = rest % base;
        rest /= base;
    }
    digits
}

fn letters(digits: Vec<u32>) -> Vec<u8> {
    digits.into_iter().map(|digit| b'a' + digit as u8).collect()
}

#[cfg(test)]
mod tests {
    use kafkascope_base::suggest::is_typo_of;

    use super::*;

    #[test]
    fn equal_names_stay_equal() {
        let mut names = Names::default();
        let replaced: Vec<String> = ["orders", "events", "orders", "bills", "", "x"]
            .map(|name| String::from_utf8(names.replace(name.as_bytes())).unwrap())
            .into();
        assert_eq!(replaced, ["aaaaaa", "aaaabl", "aaaaaa", "aaann", "", "a"]);
        assert!(replaced.iter().all(|name| names.is_replacement(name.as_bytes())));
        assert!(["orders", "aaaacj", "b", "aa"].iter().all(|name| !names.is_replacement(name.as_bytes())));
    }

    #[test]
    fn no_word_is_a_typo_of_another() {
        let words_of = |length| (0..190).map(move |number| String::from_utf8(word(number, length, length)).unwrap());
        let words: Vec<String> = (4..=6).flat_map(words_of).collect();
        for (position, one) in words.iter().enumerate() {
            assert_eq!(words[..position].iter().find(|other| one == *other || is_typo_of(one, other)), None, "{one}");
        }
    }

    #[test]
    fn many_short_names_stay_apart() {
        for (length, count) in [(1, 26), (3, 17_576), (4, 2197 + 17_576)] {
            let words: HashSet<Vec<u8>> = (0..count).map(|number| word(number, length, length)).collect();
            assert_eq!(words.len(), count as usize);
            assert!(words.iter().all(|word| word.len() == length));
        }
    }
}
