//! The listed messages, and reading them again.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;

use kafkascope_index::{IndexError, MessageBuffer, MessageIndex, Step};
use kafkascope_pipeline::{Input, MessageInput};

/// Message numbers by row: all messages of a capture, or some of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct MessageList {
    /// Number of messages in the capture.
    pub(crate) total: u64,
    /// The first messages of the capture, which the index no longer has. They are never listed.
    pub(crate) forgotten: u64,
    /// The listed messages in ascending order; `None` for all.
    pub(crate) subset: Option<Vec<u64>>,
    /// All of them in another order. Messages that arrive later are missing.
    pub(crate) order: Option<Arc<[u64]>>,
}

impl MessageList {
    /// All messages that an index has.
    pub(crate) fn all(index: &MessageIndex<'_>) -> Self {
        // In this order, there are never more forgotten messages than messages.
        let forgotten = index.forgotten().messages;
        Self { total: index.len(), forgotten, ..Self::default() }
    }

    /// These messages, in ascending order.
    pub(crate) fn of(numbers: Vec<u64>) -> Self {
        Self { subset: Some(numbers), ..Self::default() }
    }

    /// The number of messages that can be listed.
    pub(crate) fn kept(&self) -> u64 {
        self.total.saturating_sub(self.forgotten)
    }

    /// Removes the messages up to a number.
    pub(crate) fn forget(&mut self, messages: u64) {
        self.forgotten = messages;
        self.total = self.total.max(messages);
        if let Some(subset) = &mut self.subset {
            subset.retain(|number| *number > messages);
        }
        if let Some(order) = &mut self.order {
            *order = order.iter().copied().filter(|number| *number > messages).collect();
        }
    }

    pub(crate) fn len(&self) -> u64 {
        if let Some(order) = &self.order {
            return order.len() as u64;
        }
        self.subset.as_ref().map_or(self.kept(), |subset| subset.len() as u64)
    }

    pub(crate) fn number(&self, row: u64) -> Option<u64> {
        match (&self.order, &self.subset) {
            (Some(order), _) => order.get(row as usize).copied(),
            (None, Some(subset)) => subset.get(row as usize).copied(),
            (None, None) => Some(self.forgotten + row + 1).filter(|number| *number <= self.total),
        }
    }

    /// The row of a message, or of the next one that is listed.
    pub(crate) fn row_of(&self, number: u64) -> u64 {
        match &self.order {
            Some(order) => order.iter().position(|listed| *listed == number).unwrap_or(0) as u64,
            None => self.place_of(number),
        }
    }

    /// The listed message after or before a number, in the order of the capture.
    pub(crate) fn next(&self, from: u64, step: Step) -> Option<u64> {
        let place = if step == Step::Forward { self.place_of(from + 1) } else { self.place_of(from).checked_sub(1)? };
        match &self.subset {
            Some(subset) => subset.get(place as usize).copied(),
            None => Some(self.forgotten + place + 1).filter(|number| *number <= self.total),
        }
    }

    /// The same messages in the order of the capture.
    pub(crate) fn in_capture_order(&self) -> Self {
        Self { order: None, ..self.clone() }
    }

    /// The row of a message in the order of the capture.
    fn place_of(&self, number: u64) -> u64 {
        match &self.subset {
            Some(subset) => subset.partition_point(|listed| *listed < number) as u64,
            None => number.saturating_sub(self.forgotten + 1),
        }
    }

    /// Adds messages to the subset (true) or removes them (false).
    pub(crate) fn update(&mut self, changes: &BTreeMap<u64, bool>) {
        let first = changes.first_key_value().map_or(0, |(number, _)| self.place_of(*number));
        let Some(subset) = self.subset.as_mut().filter(|_| !changes.is_empty()) else { return };
        // Most changes are near the end.
        let mut rest = subset.split_off(first as usize);
        rest.retain(|number| !changes.contains_key(number));
        let kept = changes.range(self.forgotten + 1..);
        rest.extend(kept.filter(|(_, is_listed)| **is_listed).map(|(number, _)| number));
        rest.sort_unstable();
        subset.append(&mut rest);
    }

    pub(crate) fn contains(&self, number: u64) -> bool {
        match &self.subset {
            Some(subset) => subset.binary_search(&number).is_ok(),
            None => (self.forgotten + 1..=self.total).contains(&number),
        }
    }
}

/// Starting threads isn't worthwhile for fewer messages.
const MIN_PARALLEL: usize = 200;

/// Lets the pipeline process messages of an index. `after_each` is called after each message, with an error if it can't
/// be read, and returns false to stop.
pub(crate) fn pipeline_input<'a, 'p>(
    index: &'a MessageIndex<'p>,
    numbers: impl Iterator<Item = u64> + 'a,
    mut after_each: impl FnMut(u64, Result<(), IndexError>) -> bool + 'a,
) -> Input<'a, 'p> {
    let are_few = numbers.size_hint().1.is_some_and(|count| count < MIN_PARALLEL);
    // With at least two threads, results arrive while messages are still being read.
    let cores = index.jobs().get().max(2);
    let jobs = if are_few { NonZeroUsize::MIN } else { NonZeroUsize::MIN.saturating_add(cores - 1) };
    Input::Messages(MessageInput {
        catalog: index.catalog(),
        start: index.status().first,
        events: Vec::new(),
        jobs,
        batch_outcomes: Some(kafkascope_models::batch_outcomes::new),
        read: Box::new(move |process| {
            let mut buffer = MessageBuffer::sequential();
            for number in numbers {
                let outcome = index.message(number, &mut buffer).map(|message| process(&message));
                let is_more_wanted = *outcome.as_ref().unwrap_or(&true);
                if !after_each(number, outcome.map(|_| ())) || !is_more_wanted {
                    return;
                }
            }
        }),
    })
}
