//! The shortest way from one sequence to another, by removing and adding items.

/// An item of either sequence or both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Edit<T> {
    /// Has the item of the new sequence.
    Kept(T),
    Removed(T),
    Added(T),
}

/// Limits time and memory. Between their common start and end, longer sequences are replaced as a whole.
const MAX_CELLS: usize = 4_000_000;

/// Keeps a longest common subsequence. In each run of changes, the removed items come first.
pub(super) fn edits<'t, T>(old: &'t [T], new: &'t [T], is_same: impl Fn(&T, &T) -> bool) -> Vec<Edit<&'t T>> {
    let start = old.iter().zip(new).take_while(|(old, new)| is_same(old, new)).count();
    let ((_, old), (head, new)) = (old.split_at(start), new.split_at(start));
    let end = old.iter().rev().zip(new.iter().rev()).take_while(|(old, new)| is_same(old, new)).count();
    let ((old, _), (new, tail)) = (old.split_at(old.len() - end), new.split_at(new.len() - end));

    // The cell (i, j) has the number of items that old[i..] and new[j..] can keep.
    let width = new.len() + 1;
    let cells = old.len().checked_mul(width).filter(|cells| *cells <= MAX_CELLS);
    let mut kept = vec![0_u32; cells.unwrap_or_default()];
    let at = |kept: &[u32], i: usize, j: usize| kept.get(i * width + j).copied().unwrap_or_default();
    for (i, before) in old.iter().enumerate().rev().filter(|_| cells.is_some()) {
        for (j, after) in new.iter().enumerate().rev() {
            let count = if is_same(before, after) {
                at(&kept, i + 1, j + 1) + 1
            } else {
                at(&kept, i + 1, j).max(at(&kept, i, j + 1))
            };
            if let Some(cell) = kept.get_mut(i * width + j) {
                *cell = count;
            }
        }
    }

    let mut all: Vec<_> = head.iter().map(Edit::Kept).collect();
    let (mut i, mut j) = (0, 0);
    loop {
        let edit = match (old.get(i), new.get(j)) {
            (Some(before), Some(after)) if is_same(before, after) => Edit::Kept(after),
            (Some(before), _) if at(&kept, i + 1, j) >= at(&kept, i, j + 1) => Edit::Removed(before),
            (Some(before), None) => Edit::Removed(before),
            (_, Some(after)) => Edit::Added(after),
            (None, None) => break,
        };
        i += usize::from(!matches!(edit, Edit::Added(_)));
        j += usize::from(!matches!(edit, Edit::Removed(_)));
        all.push(edit);
    }
    all.extend(tail.iter().map(Edit::Kept));
    all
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
