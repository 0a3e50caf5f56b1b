//! The lines that connect the rows of a tree, and its fold marks.

/// Whether a row has others below it, and whether they are shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fold {
    Leaf,
    Folded,
    /// Its first children are hidden, so that a later one is on the first screen.
    Abridged,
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

/// The place of a row in its tree.
#[derive(Debug, Clone)]
pub(crate) struct Branch {
    /// For each level, from the root's child down to the row: whether a sibling follows.
    pub(crate) continues: Vec<bool>,
    pub(crate) fold: Fold,
}

/// How much of the lines is drawn. In a narrow pane, deep rows need the room for their text.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Guides {
    /// The number of outer levels that are left out.
    hidden: usize,
    /// A level takes two columns instead of one.
    is_wide: bool,
}

/// Columns that the lines leave for the text and the offset of a row, before they take half of the rest.
const MIN_TEXT: usize = 46;
/// Enough for the records of most messages, at one column per level.
const MIN_COLUMNS: usize = 9;
/// Levels that no visible row needs are only drawn while they leave this many of the columns for lines.
const SPARE_COLUMNS: usize = 4;

impl Guides {
    /// Chooses the lines for the visible rows of a pane of this width.
    pub(crate) fn new(rows: &[Branch], width: u16) -> Self {
        let columns = (usize::from(width).saturating_sub(MIN_TEXT) / 2).max(MIN_COLUMNS);
        let depths = || rows.iter().map(|row| row.continues.len());
        let deepest = depths().max().unwrap_or_default();
        // The levels above all visible rows say the least, so they are the first to go.
        let is_shallow = 2 * deepest + SPARE_COLUMNS <= columns;
        let common = if is_shallow { 0 } else { depths().min().unwrap_or_default().saturating_sub(1) };
        let hidden = common.max(deepest.saturating_sub(columns));
        Self { hidden, is_wide: 2 * (deepest - hidden) <= columns }
    }

    /// What precedes the name of a row, such as `│ ├─▸ `.
    pub(crate) fn before(self, row: &Branch) -> String {
        let Some((continues, above)) = self.levels(row).split_last() else {
            return format!("{} ", mark(row.fold, ' '));
        };
        let corner = if *continues { '├' } else { '└' };
        let line = if self.is_wide { "─" } else { "" };
        format!("{}{corner}{line}{} ", self.verticals(above), mark(row.fold, '─'))
    }

    /// The lines that pass a row which has no text.
    pub(crate) fn passing(self, row: &Branch) -> String {
        self.verticals(self.levels(row))
    }

    fn levels(self, row: &Branch) -> &[bool] {
        row.continues.get(self.hidden..).unwrap_or_default()
    }

    fn verticals(self, levels: &[bool]) -> String {
        let (line, blank) = if self.is_wide { ("│ ", "  ") } else { ("│", " ") };
        levels.iter().map(|continues| if *continues { line } else { blank }).collect()
    }
}

fn mark(fold: Fold, of_leaf: char) -> char {
    match fold {
        Fold::Leaf => of_leaf,
        Fold::Folded => '▸',
        Fold::Abridged => '▹',
        Fold::Unfolded => '▾',
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn(rows: &[(&[bool], Fold)], width: u16) -> Vec<String> {
        let rows: Vec<Branch> =
            rows.iter().map(|(continues, fold)| Branch { continues: continues.to_vec(), fold: *fold }).collect();
        let guides = Guides::new(&rows, width);
        rows.iter().map(|row| guides.before(row)).collect()
    }

    #[test]
    fn connects_siblings() {
        let rows: [(&[bool], Fold); 5] = [
            (&[], Fold::Unfolded),
            (&[true], Fold::Unfolded),
            (&[true, false], Fold::Folded),
            (&[false], Fold::Unfolded),
            (&[false, true], Fold::Leaf),
        ];
        assert_eq!(drawn(&rows, 80), ["▾ ", "├─▾ ", "│ └─▸ ", "└─▾ ", "  ├── "]);
    }

    #[test]
    fn deep_rows_keep_their_room() {
        let deep = [true; 30];
        assert_eq!(drawn(&[(&deep[..20], Fold::Unfolded), (&deep[..21], Fold::Leaf)], 50), ["├─▾ ", "│ ├── "]);
        assert_eq!(drawn(&[(&[], Fold::Unfolded), (&deep[..7], Fold::Leaf)], 50), ["▾ ", "││││││├─ "]);
        assert_eq!(drawn(&[(&[], Fold::Unfolded), (&deep, Fold::Leaf)], 50), ["▾ ", "││││││││├─ "]);
    }
}
