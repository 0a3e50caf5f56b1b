//! Conditions on groups, which a fetch only meets once the models have [inferred](crate::fetch_groups) its group.

use super::{ConditionSet, Field, Filter};

impl Filter {
    /// The conditions on the field `group`.
    pub fn conditions_on_groups(&self) -> ConditionSet {
        self.conditions_on(&Field::Group)
    }

    pub fn asks_for_groups(&self) -> bool {
        !self.conditions_on_groups().is_empty()
    }

    /// Whether it may select other messages once the models have read the whole capture.
    pub fn needs_inferences(&self) -> bool {
        self.asks_for_topics() || self.asks_for_groups()
    }

    /// The conditions that the id of a group meets.
    pub fn conditions_met_by_group(&self, id: &[u8]) -> ConditionSet {
        self.select(|condition| condition.field == Field::Group && condition.accepts_text(id))
    }
}
