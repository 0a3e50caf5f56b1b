//! The shortest way from one sequence to another, by removing and adding items.

use similar::DiffTag;
use similar::algorithms::{Capture, lcs};

/// An item of either sequence or both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Edit<T> {
    /// Has the item of the new sequence.
    Kept(T),
    Removed(T),
    Added(T),
}

/// The search fills a table with a cell for each pair of an old and a new item, so this limits its time and memory.
/// Unlike a deadline, it gives the same result on every machine.
const MAX_CELLS: usize = 4_000_000;

/// An item that `similar` compares with the caller's function.
struct Compared<'t, T> {
    item: &'t T,
    is_same: &'t dyn Fn(&T, &T) -> bool,
}

impl<T> PartialEq for Compared<'_, T> {
    fn eq(&self, other: &Self) -> bool {
        (self.is_same)(self.item, other.item)
    }
}

/// Keeps a longest common subsequence. In each run of changes, the removed items come first. If the part between the
/// common start and end is too long to search, it is replaced as a whole.
pub(super) fn edits<'t, T>(old: &'t [T], new: &'t [T], is_same: impl Fn(&T, &T) -> bool) -> Vec<Edit<&'t T>> {
    let start_length = old.iter().zip(new).take_while(|(old, new)| is_same(old, new)).count();
    let (_, old) = old.split_at(start_length);
    let (common_start, new) = new.split_at(start_length);
    let end_length = old.iter().rev().zip(new.iter().rev()).take_while(|(old, new)| is_same(old, new)).count();
    let (old, _) = old.split_at(old.len() - end_length);
    let (new, common_end) = new.split_at(new.len() - end_length);

    let mut all: Vec<_> = common_start.iter().map(Edit::Kept).collect();
    if old.len().saturating_mul(new.len() + 1) <= MAX_CELLS {
        all.extend(fewest_edits(old, new, &is_same));
    } else {
        all.extend(replacement(old, new));
    }
    all.extend(common_end.iter().map(Edit::Kept));
    all
}

fn fewest_edits<'t, T>(old: &'t [T], new: &'t [T], is_same: &dyn Fn(&T, &T) -> bool) -> Vec<Edit<&'t T>> {
    let compared = |items: &'t [T]| items.iter().map(|item| Compared { item, is_same }).collect::<Vec<_>>();
    let mut capture = Capture::new();
    let deadline = None;
    // The raw search uses no heuristics, and needs no hashes of the items.
    let Ok(()) =
        lcs::diff_deadline_raw(&mut capture, &compared(old), 0..old.len(), &compared(new), 0..new.len(), deadline);

    let mut edits = Vec::new();
    for operation in capture.ops() {
        let old_items = old.get(operation.old_range()).unwrap_or_default();
        let new_items = new.get(operation.new_range()).unwrap_or_default();
        if operation.tag() == DiffTag::Equal {
            edits.extend(new_items.iter().map(Edit::Kept));
        } else {
            edits.extend(replacement(old_items, new_items));
        }
    }
    edits
}

fn replacement<'t, T>(old: &'t [T], new: &'t [T]) -> impl Iterator<Item = Edit<&'t T>> {
    old.iter().map(Edit::Removed).chain(new.iter().map(Edit::Added))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn script(old: &str, new: &str) -> String {
        let step = |edit: Edit<&u8>| match edit {
            Edit::Kept(letter) => char::from(*letter).to_string(),
            Edit::Removed(letter) => format!("-{}", char::from(*letter)),
            Edit::Added(letter) => format!("+{}", char::from(*letter)),
        };
        edits(old.as_bytes(), new.as_bytes(), u8::eq).into_iter().map(step).collect()
    }

    #[test]
    fn finds_the_fewest_edits() {
        assert_eq!(script("abcd", "axyd"), "a-b-c+x+yd");
        assert_eq!(script("abcd", "bcda"), "-abcd+a");
        assert_eq!(script("aa", "aaa"), "aa+a");
        assert_eq!(script("", "ab"), "+a+b");
        assert_eq!(script("ab", ""), "-a-b");
        // The example in Myers' paper on diff needs 5 edits.
        assert_eq!(script("abcabba", "cbabac").matches(['+', '-']).count(), 5);
    }

    #[test]
    fn replaces_long_sequences_as_a_whole() {
        let (old, new) = ("a".repeat(3000), "b".repeat(3000));
        let expected = format!("<{}{}>", "-a".repeat(3000), "+b".repeat(3000));
        assert_eq!(script(&format!("<{old}>"), &format!("<{new}>")), expected);
    }
}
