//! What the user types, and input from pipes.

pub(crate) mod command;
pub(crate) mod completion;
pub(crate) mod place;
pub(crate) mod prompt;
pub(crate) mod seen;
pub(crate) mod typeahead;
