//! Messages to return to: marks, the starts of jumps, and the other half of an exchange.

use std::collections::HashMap;

use crate::Index;

#[derive(Debug, Default)]
pub(crate) struct Navigation {
    pub(crate) marks: HashMap<char, u64>,
    /// The last selected message. None may be selected now because of a filter.
    pub(crate) last: Option<u64>,
    /// Where jumps started.
    history: Vec<u64>,
    counterpart: Option<Counterpart>,
}

/// The result of the last search for the other message of an exchange.
#[derive(Debug, Clone, Copy)]
struct Counterpart {
    of: u64,
    /// The number of messages at that time.
    total: u64,
    found: Option<u64>,
}

const MAX_HISTORY: usize = 100;
/// How far after a request its response is looked for at each update, in messages.
const MAX_DISTANCE: usize = 1 << 14;

impl Navigation {
    pub(crate) fn note_jump(&mut self, from: u64) {
        self.history.push(from);
        if self.history.len() > MAX_HISTORY {
            self.history.remove(0);
        }
    }

    /// Takes the start of the last jump.
    pub(crate) fn back(&mut self) -> Option<u64> {
        self.history.pop()
    }

    /// The other message of an exchange, if it's near. `total` is the number of messages so far.
    pub(crate) fn counterpart(&mut self, number: u64, index: &Index, total: u64) -> Option<u64> {
        if let Some(known) = self.counterpart
            && known.of == number
            && (known.total == total || known.found.is_some())
        {
            return known.found;
        }
        let found = index.near_counterpart(number, MAX_DISTANCE);
        self.counterpart = Some(Counterpart { of: number, total, found });
        found
    }

    /// Drops the messages up to a number. Their marks stay, so that going to one can say what has become of it.
    pub(crate) fn forget(&mut self, last: u64) {
        self.history.retain(|number| *number > last);
        self.counterpart = None;
    }
}
