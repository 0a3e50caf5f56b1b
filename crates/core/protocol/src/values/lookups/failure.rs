//! Why a lookup has no schema.

use std::borrow::Cow;

use crate::values::tally::Tally;

/// Why there is no schema.
#[derive(Debug)]
pub struct Failure {
    /// The kind of reason.
    pub kind: FailureKind,
    /// The reason, without the id.
    pub reason: Cow<'static, str>,
    /// Keys and values that weren't decoded because of it.
    pub tally: Tally,
}

/// Kinds of reasons why there is no schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// The registry doesn't have it.
    Missing,
    /// The registry doesn't have it, and the bytes may not be an id.
    WrongGuess,
    /// The schema can't be used.
    Invalid,
    /// The registry wasn't asked, or didn't answer.
    Unavailable,
    /// The registry hasn't answered yet.
    Pending,
    /// The framing has an id that the registry's API doesn't know by that number.
    OtherFraming,
    /// The data is encrypted, so its schema is of no use.
    Encrypted,
    /// Another rule of the schema has changed the data.
    Transformed,
}

impl Failure {
    pub(super) fn new(kind: FailureKind, reason: impl Into<Cow<'static, str>>) -> Self {
        Self { kind, reason: reason.into(), tally: Tally::new() }
    }
}
