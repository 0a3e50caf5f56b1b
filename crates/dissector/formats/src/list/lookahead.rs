//! Holds back the first lines for a terminal until the widths of their columns are known.
//!
//! If a filter leaves few lines, they wait for at most 32 MiB of further packets, so that rare matches appear promptly.

/// The number of lines that decide the first widths.
const MAX_HELD: usize = 1000;

/// Items that wait to be written.
#[derive(Debug)]
pub(crate) struct Lookahead<T> {
    held: Vec<T>,
    phase: Phase,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The first items of a file wait for more.
    Holding,
    /// Later items only widen the columns when they are drawn, because the number of threads decides which of them
    /// arrive together.
    Passing,
    /// Items never wait, because they are read while they are written. What arrives together is measured together.
    Live,
}

/// Items that are to be written now.
#[derive(Debug)]
pub(crate) struct Due<T> {
    pub(crate) items: Vec<T>,
    measured_count: usize,
    /// Whether more items may follow.
    pub(crate) may_continue: bool,
}

impl<T> Due<T> {
    /// The items that the columns must fit before the first one is written.
    pub(crate) fn measured(&self) -> impl Iterator<Item = &T> + Clone {
        self.items.iter().take(self.measured_count)
    }
}

impl<T> Lookahead<T> {
    pub(crate) fn new(is_live: bool) -> Self {
        Self { held: Vec::new(), phase: if is_live { Phase::Live } else { Phase::Holding } }
    }

    pub(crate) fn push(&mut self, item: T) {
        self.held.push(item);
    }

    pub(crate) fn is_holding(&self) -> bool {
        self.phase == Phase::Holding
    }

    /// Takes the items, unless they should wait for more.
    pub(crate) fn take_due(&mut self) -> Option<Due<T>> {
        if self.is_holding() && self.held.len() < MAX_HELD {
            return None;
        }
        Some(self.take_now())
    }

    /// Takes the items, however few they are.
    pub(crate) fn take_now(&mut self) -> Due<T> {
        let items = std::mem::take(&mut self.held);
        let measured_count = match self.phase {
            Phase::Holding => MAX_HELD,
            Phase::Passing => 0,
            Phase::Live => items.len(),
        };
        if self.is_holding() && !items.is_empty() {
            self.phase = Phase::Passing;
        }
        Due { items, measured_count, may_continue: true }
    }

    /// Takes the items at the end of the input.
    pub(crate) fn take_last(&mut self) -> Due<T> {
        Due { may_continue: false, ..self.take_now() }
    }
}
