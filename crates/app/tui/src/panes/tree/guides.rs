//! The lines that connect the rows of a tree, and its fold marks.
//!
//! A level takes two columns, and the indentation of a row never depends on which other rows are visible. Half of the
//! levels of a Kafka message are lists, so in a narrow pane their elements stand right below them, as in YAML:
//!
//! ```text
//! ├─▾ Topics = 2 elements
//! │ ▸ Topics[0] orders
//! │ ▾ Topics[1] payments
//! │ └── Name string = "payments"
//! └── ThrottleTimeMs int32 = 0
//! ```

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

/// The way from a row to one of its children.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Step {
    /// The row is a list, and the child is its length or one of its elements.
    pub(crate) is_into_list: bool,
    /// A sibling follows the child.
    pub(crate) continues: bool,
}

/// The place of a row in its tree.
#[derive(Debug, Clone)]
pub(crate) struct Branch {
    /// The way from the root down to the row.
    pub(crate) steps: Vec<Step>,
    pub(crate) fold: Fold,
}

/// How much of the lines a pane has room for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Guides {
    /// The children of the root and of lists aren't indented.
    is_narrow: bool,
    /// Deeper rows lose their outer levels, and start with [`TOO_DEEP`].
    max_levels: usize,
}

/// In a narrower pane, all levels above a record would leave too little room for its key and value.
const MIN_WIDTH_FOR_ALL_LEVELS: u16 = 96;
/// Columns that the lines leave for the text and the offset of a row.
const MIN_TEXT: u16 = 34;
/// These levels reach the records of most messages.
const MIN_LEVELS: u16 = 5;
const TOO_DEEP: &str = "… ";

impl Guides {
    pub(crate) fn new(width: u16) -> Self {
        let max_levels = (width.saturating_sub(MIN_TEXT) / 2).max(MIN_LEVELS).into();
        Self { is_narrow: width < MIN_WIDTH_FOR_ALL_LEVELS, max_levels }
    }

    /// What precedes the name of a row, such as `│ ├─▸ `.
    pub(crate) fn before(self, row: &Branch) -> String {
        let mut levels = self.verticals(row);
        let indented_by = self.drawn_steps(row).last().filter(|step| self.indents(**step));
        let (Some(step), Some(innermost)) = (indented_by, levels.last_mut()) else {
            return format!("{}{} ", levels.concat(), mark(row.fold, ' '));
        };
        *innermost = if step.continues { "├─" } else { "└─" };
        format!("{}{} ", levels.concat(), mark(row.fold, '─'))
    }

    /// The lines that pass a row which has no text.
    pub(crate) fn passing(self, row: &Branch) -> String {
        self.verticals(row).concat()
    }

    fn drawn_steps(self, row: &Branch) -> &[Step] {
        row.steps.get(usize::from(self.is_narrow)..).unwrap_or_default()
    }

    fn indents(self, step: Step) -> bool {
        !(self.is_narrow && step.is_into_list)
    }

    /// The two columns of each level.
    fn verticals(self, row: &Branch) -> Vec<&'static str> {
        let indenting = self.drawn_steps(row).iter().filter(|step| self.indents(**step));
        let mut levels: Vec<&str> = indenting.map(|step| if step.continues { "│ " } else { "  " }).collect();
        if levels.len() > self.max_levels {
            levels.splice(..=levels.len() - self.max_levels, [TOO_DEEP]);
        }
        levels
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

    /// A step is `+` if a sibling follows, `.` if none does, and `e` if it leads to an element of a list.
    fn drawn(rows: &[(&str, Fold)], width: u16) -> Vec<String> {
        let step = |letter| Step { is_into_list: letter == 'e', continues: letter != '.' };
        let branch = |(steps, fold): &(&str, Fold)| Branch { steps: steps.chars().map(step).collect(), fold: *fold };
        rows.iter().map(|row| Guides::new(width).before(&branch(row))).collect()
    }

    #[test]
    fn connects_siblings() {
        let rows = [
            ("", Fold::Unfolded),
            ("+", Fold::Unfolded),
            ("+.", Fold::Folded),
            (".", Fold::Unfolded),
            (".+", Fold::Leaf),
        ];
        assert_eq!(drawn(&rows, 100), ["▾ ", "├─▾ ", "│ └─▸ ", "└─▾ ", "  ├── "]);
        assert_eq!(drawn(&rows, 50), ["▾ ", "▾ ", "└─▸ ", "▾ ", "├── "]);
    }

    #[test]
    fn elements_stand_below_their_list_in_a_narrow_pane() {
        let rows = [(".+", Fold::Unfolded), (".+e", Fold::Leaf), (".+e", Fold::Unfolded), (".+e.", Fold::Leaf)];
        assert_eq!(drawn(&rows, 50), ["├─▾ ", "│   ", "│ ▾ ", "│ └── "]);
        assert_eq!(drawn(&rows, 100), ["  ├─▾ ", "  │ ├── ", "  │ ├─▾ ", "  │ │ └── "]);
    }

    #[test]
    fn deep_rows_keep_their_room() {
        let [fitting, deep] = [9, 30].map(|depth| "+".repeat(depth));
        let rows = drawn(&[(&fitting, Fold::Leaf), (&deep, Fold::Leaf)], 50);
        assert_eq!(rows, ["│ │ │ │ │ │ │ ├── ", "… │ │ │ │ │ │ ├── "]);
    }
}
