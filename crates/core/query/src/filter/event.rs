//! Applies a filter to an event, such as a change of a leader or of a setting, by the names that it has.

use super::{Condition, Conditions, Field, Filter, Value};

/// What an event is about. `None` leaves the conditions on that field to the message which shows the event.
#[derive(Debug)]
pub struct EventNames<'n> {
    pub topics: Option<Vec<&'n [u8]>>,
    pub groups: Option<Vec<&'n [u8]>>,
    pub transactions: Option<Vec<&'n [u8]>>,
    pub partition: Option<i64>,
}

impl EventNames<'_> {
    fn meets(&self, condition: &Condition) -> Option<bool> {
        let names = match condition.field.own() {
            Field::Topic if condition.values.iter().any(|value| matches!(value, Value::TopicId(_))) => return None,
            Field::Topic => &self.topics,
            Field::Group => &self.groups,
            Field::Transaction => &self.transactions,
            Field::Partition => return self.partition.map(|number| condition.accepts_number(number)),
            _ => return None,
        };
        Some(names.as_ref()?.iter().any(|name| condition.accepts_text(name)))
    }
}

impl Filter {
    /// What the names of an event decide. `None` if the other conditions do.
    pub fn accepts_event(&self, names: &EventNames<'_>) -> Option<bool> {
        let evaluated = self.select(|condition| names.meets(condition).is_some());
        let met = self.select(|condition| names.meets(condition) == Some(true));
        self.expression.evaluate(Conditions { evaluated, met })
    }
}
