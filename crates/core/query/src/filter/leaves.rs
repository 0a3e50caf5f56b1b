//! Applies a filter to the rows of the table of fields. A leaf has its own fields, and those of its whole message.

use std::cell::RefCell;
use std::sync::Arc;

use foldhash::HashMap;

use super::{ConditionSet, Conditions, Elements, Filter, Known, RowData, RowKind};

/// A filter for the leaves of one message.
#[derive(Debug)]
pub struct LeafFilter<'k> {
    filter: Arc<Filter>,
    on_leaves: ConditionSet,
    /// The results of the other conditions, and where the message and its request meet them.
    message: Conditions,
    elements: Elements,
    known: &'k Known,
    /// By the conditions that a leaf meets. One decision may take as long as the message is.
    decisions: RefCell<HashMap<ConditionSet, bool>>,
}

impl<'k> LeafFilter<'k> {
    pub(super) fn new(filter: Arc<Filter>, message: Conditions, elements: Elements, known: &'k Known) -> Self {
        let on_leaves = filter.conditions_on_rows(RowKind::Fields);
        Self { filter, on_leaves, message, elements, known, decisions: RefCell::default() }
    }

    pub fn accepts(&self, row: &RowData<'_, '_>) -> bool {
        let met = self.filter.met_by_row(self.on_leaves, row);
        *self.decisions.borrow_mut().entry(met).or_insert_with(|| {
            let conditions = self.message | Conditions { evaluated: self.on_leaves, met };
            self.filter.matches(conditions, self.known.elements_with(&self.elements))
        })
    }
}
