//! Lets a reader take the names that another one has learned from the same messages, instead of proving them again.

use std::sync::Arc;

use super::{TopicNames, write};

/// The names of a capture after each of its messages.
#[derive(Debug, Clone)]
pub struct NameHistory {
    /// As at the end of the capture.
    pub names: TopicNames,
    /// The numbers of the first message and of those that have changed the names, each with the version after it.
    pub versions: Arc<[(u64, u64)]>,
    /// The number of the last message.
    pub messages: u64,
}

impl NameHistory {
    /// The version after a message, unless the capture has grown since.
    pub fn version_after(&self, message: u64) -> Option<u64> {
        if message > self.messages {
            return None;
        }
        let count = self.versions.partition_point(|(first, _)| *first <= message);
        let (_, version) = self.versions.get(count.checked_sub(1)?)?;
        Some(*version)
    }
}

impl TopicNames {
    /// If the whole capture was read ahead, and had the same names after this message: takes its table, whose later
    /// versions stay hidden until [`TopicNames::advance_to`].
    pub fn adopt_history(&mut self, message: u64) -> Option<NameHistory> {
        // The lock is held for as long as another thread reads ahead.
        let history = self.shared.ahead.as_ref()?.try_lock().ok()?.history()?;
        let table = history.names.table();
        if table.has_replaced_ids
            || history.version_after(message)? != self.version
            || table.changes(0, self.version) != self.changed_since(0)
        {
            return None;
        }
        *write(&self.shared.table) = Arc::clone(&table);
        self.has_generations = table.has_generations;
        self.has_deletions = table.has_deletions;
        drop(table);
        Some(history)
    }

    /// Shows the names of a later version of an [adopted](TopicNames::adopt_history) table.
    #[inline]
    pub fn advance_to(&mut self, version: u64) {
        self.version = version;
    }
}
