//! Decides which columns fit into a terminal, and how wide they are. Text and the terminal UI both use it.
//!
//! 1. While the columns don't fit at their readable widths, the least important one is hidden.
//! 2. The rest are narrowed to their readable widths as far as needed, beginning where most can be spared.
//! 3. If that isn't enough, they are narrowed to their least widths in the same way.

/// The space between two columns.
pub const GAP: usize = 2;

/// The room that a column asks for.
#[derive(Debug, Clone, Copy)]
pub struct Demand {
    /// Columns with the highest numbers are hidden first. 0 is always shown.
    pub priority: u8,
    /// The width at which nothing has to be shortened.
    pub full: usize,
    /// The width below which it is better to hide other columns.
    pub readable: usize,
    /// The width below which the cells mislead, such as that of an address.
    pub least: usize,
}

/// What happens if even the least widths don't fit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Overflow {
    /// Lines get too long, and the terminal wraps them.
    Allow,
    /// The widest columns give way.
    Cut,
}

struct Shown<C> {
    column: C,
    demand: Demand,
    width: usize,
}

impl<C> Shown<C> {
    fn above_readable(&self) -> usize {
        self.width.saturating_sub(self.demand.readable)
    }

    fn above_least(&self) -> usize {
        self.width.saturating_sub(self.demand.least)
    }
}

/// Returns the columns that are shown, each with its width.
pub fn fit<C>(columns: impl IntoIterator<Item = (C, Demand)>, room: usize, overflow: Overflow) -> Vec<(C, usize)> {
    let mut all: Vec<_> =
        columns.into_iter().map(|(column, demand)| Shown { column, demand, width: demand.full }).collect();
    while line_width(all.iter().map(|shown| shown.demand.readable)) > room {
        let optional = all.iter().enumerate().filter(|(_, shown)| shown.demand.priority > 0);
        let Some((position, _)) = optional.max_by_key(|(_, shown)| shown.demand.priority) else { break };
        all.remove(position);
    }
    let excess = line_width(all.iter().map(|shown| shown.width)).saturating_sub(room);
    for _ in 0..excess {
        let flexible = all.iter_mut().filter(|shown| overflow == Overflow::Cut || shown.above_least() > 0);
        let Some(roomiest) = flexible.max_by_key(|shown| (shown.above_readable(), shown.above_least(), shown.width))
        else {
            break;
        };
        roomiest.width = roomiest.width.saturating_sub(1).max(1);
    }
    all.into_iter().map(|shown| (shown.column, shown.width)).collect()
}

fn line_width(widths: impl Iterator<Item = usize>) -> usize {
    widths.map(|width| width + GAP).sum::<usize>().saturating_sub(GAP)
}
