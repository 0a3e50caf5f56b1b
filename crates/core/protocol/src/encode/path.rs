//! Paths into JSON, as errors and faults name them: `body.topics[0].name`.

use super::value::Json;

/// One step of a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathStep<'p> {
    /// A member of an object.
    Key(&'p str),
    /// An element of an array.
    Index(usize),
}

impl<'p> PathStep<'p> {
    /// Splits a path into its steps.
    pub fn split(path: &'p str) -> impl Iterator<Item = Self> {
        let parts = path.split(['.', '[']).filter(|part| !part.is_empty());
        parts.map(|part| match part.strip_suffix(']').map(str::parse) {
            Some(Ok(index)) => Self::Index(index),
            _ => Self::Key(part),
        })
    }

    pub(super) fn follow(self, json: &Json) -> Option<&Json> {
        match self {
            Self::Key(key) => json.get(key),
            Self::Index(index) => json.as_array()?.get(index),
        }
    }
}
