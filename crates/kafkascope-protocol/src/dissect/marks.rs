//! What the rest of a connection shows about a message.

/// A set of facts about a message that don't affect how it is decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Marks(u8);

impl Marks {
    /// The empty set.
    pub const NONE: Self = Self(0);
    /// A request of a broker or controller that follows another one's log, or the response to it.
    pub const REPLICATION: Self = Self(1);

    /// Whether any of these marks is set.
    #[inline]
    pub fn has(self, marks: Self) -> bool {
        self.0 & marks.0 != 0
    }

    /// Adds marks if a condition holds.
    #[inline]
    #[must_use]
    pub fn with(self, marks: Self, condition: bool) -> Self {
        if condition { Self(self.0 | marks.0) } else { self }
    }
}
