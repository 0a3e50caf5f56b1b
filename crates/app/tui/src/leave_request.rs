//! The user's wish to leave a document.

use std::collections::VecDeque;

use kafkascope_config::keys::Key;

use crate::document::Document;

/// A wish to leave. It is stored only in the question or the save that delays it, so it ends when that is cancelled.
pub(crate) struct LeaveRequest {
    pub(crate) next: Next,
    /// What was typed for the next document while it was being opened.
    pub(crate) typed: VecDeque<Typed>,
    /// The outcome of the save that it has waited for.
    pub(crate) saved: Option<String>,
}

/// What follows a document.
pub(crate) enum Next {
    /// The program ends, or pasted bytes uncover what is below them.
    Nothing,
    Instead(Box<Document>),
    /// Pasted bytes cover the document until they are closed.
    Above(Box<Document>),
}

/// Input from the keyboard.
#[derive(Debug)]
pub(crate) enum Typed {
    Key(Key),
    Paste(String),
}

impl LeaveRequest {
    pub(crate) fn to(next: Next) -> Self {
        Self { next, typed: VecDeque::new(), saved: None }
    }

    pub(crate) fn verb(&self) -> &'static str {
        match self.next {
            Next::Nothing => "quit",
            Next::Instead(_) | Next::Above(_) => "open",
        }
    }
}
