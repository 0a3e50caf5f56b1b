//! What the rest of a connection shows about a message.

/// A set of facts about a message that don't affect how it is decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Marks(u8);

impl Marks {
    /// The empty set.
    pub const NONE: Self = Self(0);
    /// A request of a broker or controller that follows another one's log, or the response to it.
    pub const REPLICATION: Self = Self(1);
    /// The start of the message had to be searched for, but its neighbors or its request confirm it.
    pub const CONFIRMED: Self = Self(1 << 1);
    /// A response to a request that was sent before the capture began.
    pub const EARLIER_REQUEST: Self = Self(1 << 2);
    /// A response without a request, on a connection that doesn't show which client id it is for.
    pub const UNKNOWN_CLIENT: Self = Self(1 << 3);
    /// A response without a request that several versions of its API encode alike.
    pub const UNKNOWN_VERSION: Self = Self(1 << 4);
    /// The stream ends within the message. None of the bytes before that are missing.
    pub const UNFINISHED: Self = Self(1 << 5);
    /// The message was still being sent when a capture of running connections ended.
    pub const CUT_BY_END: Self = Self(1 << 6);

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
