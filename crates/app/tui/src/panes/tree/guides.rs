//! The indentation of the rows of a tree, and their fold marks.
//!
//! Each level has a line. The outer ones take two columns and the deep ones only one, which leaves room for values:
//!
//! ```text
//! FetchResponse message v18
//! ▾ FetchResponse
//! │ ▾ Responses[0]
//! │ │ ▾ Partitions[0]
//! │ │ │▸ 7 fields: PartitionIndex=6, ErrorCode=0, …
//! ```

/// Whether a row has others below it, and whether they are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fold {
    Leaf,
    Folded,
    Unfolded,
}

impl Fold {
    pub(crate) fn new(can_unfold: bool, is_unfolded: bool) -> Self {
        match (can_unfold, is_unfolded) {
            (false, _) => Self::Leaf,
            (true, false) => Self::Folded,
            (true, true) => Self::Unfolded,
        }
    }
}

/// How many columns the levels of a tree take.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Guides {
    /// The number of outer levels that take two columns.
    wide: usize,
    /// The number of outer levels that take none, because a visible row is too deep even for narrow ones.
    dropped: usize,
}

/// Columns that the deepest row keeps for its mark, its name and its value.
const MIN_TEXT: usize = 38;
/// These levels reach the headers of a compressed record. Only values with a schema are deeper.
const USUAL_LEVELS: usize = 12;
/// For each further column of this many, a pane has another wide level.
const COLUMNS_PER_WIDE_LEVEL: usize = 7;

impl Guides {
    /// `beside` is the part of the width that the offsets take, and `deepest` is the greatest depth of a visible row.
    pub(crate) fn new(width: u16, beside: usize, deepest: usize) -> Self {
        let width = usize::from(width);
        // This depends on the pane alone, so that rows stay in place unless they are unusually deep.
        let wide = (width + 2).saturating_sub(MIN_TEXT) / COLUMNS_PER_WIDE_LEVEL;
        let columns = width.saturating_sub(beside + MIN_TEXT).max(wide + USUAL_LEVELS);
        let levels = levels(deepest);
        Self { wide: wide.min(columns.saturating_sub(levels)), dropped: levels.saturating_sub(columns) }
    }

    /// What precedes the name of a row with this many ancestors, such as `│ │ ▸ `.
    pub(crate) fn before(self, depth: usize, fold: Fold) -> String {
        let mark = match fold {
            // The root is a heading, so its children are indented by their marks alone.
            Fold::Leaf | Fold::Unfolded if depth == 0 => "",
            Fold::Leaf => "  ",
            Fold::Folded => "▸ ",
            Fold::Unfolded => "▾ ",
        };
        let line = |level| match level {
            _ if level < self.wide => "│ ",
            0 if self.dropped > 0 => "…",
            _ => "│",
        };
        (0..levels(depth).saturating_sub(self.dropped)).map(line).chain([mark]).collect()
    }
}

/// The number of lines before a row.
fn levels(depth: usize) -> usize {
    depth.saturating_sub(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deep_levels_take_one_column() {
        let guides = Guides::new(50, 15, 5);
        let drawn = [0, 1, 2, 3, 4, 5].map(|depth| guides.before(depth, Fold::Unfolded));
        assert_eq!(drawn, ["", "▾ ", "│ ▾ ", "│ │ ▾ ", "│ │ │▾ ", "│ │ ││▾ "]);
    }

    #[test]
    fn the_deepest_row_keeps_its_room_and_is_right_of_its_parent() {
        for deepest in 1..60 {
            let indentation = |depth| Guides::new(78, 20, deepest).before(depth, Fold::Leaf).chars().count();
            assert!(78 - 20 - indentation(deepest) >= 36, "{deepest}");
            assert!(indentation(deepest) > indentation(deepest - 1), "{deepest}");
        }
    }
}
