//! The key of most facts about producers.

use crate::model::Subject;
use crate::observation::{Instance, Observation, Symbol};

/// A producer and one of the topics that it writes to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct TopicWriter {
    pub instance: Instance,
    pub topic: Symbol,
}

impl TopicWriter {
    pub(in crate::model) fn of(message: &Observation<'_>, topic: Symbol) -> Self {
        Self { instance: message.instance(), topic }
    }

    pub fn subject(self) -> Subject {
        Subject::of(self.instance).topic(self.topic)
    }
}
