//! Conditions on processes, which live traffic only has a moment after the first messages of a connection.

use kafkascope_traffic::capture::Process;

use super::{Condition, ConditionSet, Field, Filter};

impl Filter {
    /// The conditions on the fields `pid` and `process`.
    pub fn conditions_on_processes(&self) -> ConditionSet {
        self.select(|condition| matches!(condition.field, Field::Pid | Field::Process))
    }

    pub fn asks_for_processes(&self) -> bool {
        !self.conditions_on_processes().is_empty()
    }

    /// The conditions of the filter that a process meets.
    pub fn conditions_met_by_process(&self, Process { pid, name, .. }: &Process) -> ConditionSet {
        self.select(|condition: &Condition| match condition.field {
            Field::Pid => pid.is_some_and(|pid| condition.accepts_number(pid.into())),
            Field::Process => name.as_ref().is_some_and(|name| condition.accepts_text(name.as_bytes())),
            _ => false,
        })
    }
}
