//! Replaces names consistently with others of the same length.

use foldhash::HashMap;

/// Replacements for names: equal names get equal ones, different names different ones.
#[derive(Debug, Clone, Default)]
pub(super) struct Names {
    numbers: HashMap<Box<[u8]>, u64>,
    /// Number of different names by their length.
    counts: HashMap<usize, u64>,
}

/// Beyond this number, names are no longer told apart.
const MAX_NAMES: usize = 1 << 21;
const LETTERS: u64 = 26;

impl Names {
    /// Returns the replacement of a name.
    pub(super) fn replace(&mut self, name: &[u8]) -> Vec<u8> {
        if let Some(number) = self.numbers.get(name) {
            return text(*number, name.len());
        }
        if self.numbers.len() >= MAX_NAMES {
            return vec![b'*'; name.len()];
        }
        let count = self.counts.entry(name.len()).or_insert(0);
        let number = *count;
        *count += 1;
        self.numbers.insert(name.into(), number);
        text(number, name.len())
    }

    /// Whether a name is a replacement.
    pub(super) fn is_replacement(&self, name: &[u8]) -> bool {
        let letters = u32::try_from(name.len()).ok().and_then(|length| LETTERS.checked_pow(length));
        let count = self.counts.get(&name.len()).copied().unwrap_or(0).min(letters.unwrap_or(u64::MAX));
        let number = name.iter().try_fold(0_u64, |number, letter| {
            let digit = letter.checked_sub(b'a').filter(|digit| u64::from(*digit) < LETTERS)?;
            number.checked_mul(LETTERS)?.checked_add(digit.into())
        });
        number.is_some_and(|number| number < count) || name.iter().all(|byte| *byte == b'*')
    }
}

/// Writes a number with the letters a to z as digits. There aren't enough short names to tell more than 26 apart.
fn text(number: u64, length: usize) -> Vec<u8> {
    let mut text = vec![b'a'; length];
    let mut rest = number;
    for letter in text.iter_mut().rev() {
        *letter = b'a' + (rest % LETTERS) as u8;
        rest /= LETTERS;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_names_stay_equal() {
        let mut names = Names::default();
        let replaced: Vec<String> = ["orders", "events", "orders", "bill", "", "x"]
            .map(|name| String::from_utf8(names.replace(name.as_bytes())).unwrap())
            .into();
        assert_eq!(replaced, ["aaaaaa", "aaaaab", "aaaaaa", "aaaa", "", "a"]);
        assert!(replaced.iter().all(|name| names.is_replacement(name.as_bytes())));
        assert!(["orders", "aaaaac", "b", "aa"].iter().all(|name| !names.is_replacement(name.as_bytes())));
    }
}
