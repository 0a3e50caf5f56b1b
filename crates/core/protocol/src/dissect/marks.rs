//! What the rest of a connection shows about a message.

use super::Cut;

/// A set of facts about a message that don't change its layout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Marks {
    flags: u32,
    /// In microseconds, plus one; 0 if there is none.
    proxy_time: u32,
}

impl Marks {
    /// The empty set.
    pub const NONE: Self = Self::of(0);
    /// A request of a broker or controller that follows another one's log, or the response to it.
    pub const REPLICATION: Self = Self::of(1);
    /// The start of the message had to be searched for, but its neighbors or its request confirm it.
    pub const CONFIRMED: Self = Self::of(1 << 1);
    /// A response to a request that was sent before the capture began.
    pub const EARLIER_REQUEST: Self = Self::of(1 << 2);
    /// A response without a request, on a connection that doesn't show which client id it is for.
    pub const UNKNOWN_CLIENT: Self = Self::of(1 << 3);
    /// A response without a request that several versions of its API encode alike.
    pub const UNKNOWN_VERSION: Self = Self::of(1 << 4);
    /// The stream ends within the message. None of the bytes before that are missing.
    pub const UNFINISHED: Self = Self::of(1 << 5);
    /// The message was still being sent when a capture of running connections ended.
    pub const IN_TRANSIT_AT_END: Self = Self::of(1 << 6);
    /// A proxy's copy of a request that is also in the capture, or the response to that copy.
    pub const FORWARDED: Self = Self::of(1 << 7);
    /// A response whose results are for other subjects than its request names, see [`answer`](crate::answer).
    pub const OTHER_SUBJECTS: Self = Self::of(1 << 8);
    /// The message doesn't end where its size says, or has none.
    pub const MISFRAMED: Self = Self::of(1 << 9);
    /// It has none, so its header starts at its first byte.
    pub const UNSIZED: Self = Self::of(1 << 10);
    /// A message with [`SecretEvidence`](super::SecretEvidence) of a secret in an unknown place. Its body is only decoded
    /// for visitors that show secrets.
    pub const SEALED: Self = Self::of(1 << 11);
    /// A malformed message for which the `RepairBudget` has no search left.
    pub(crate) const UNSEARCHED: Self = Self::of(1 << 12);
    /// It is like one whose mistake doesn't change the values that the decoder reads.
    pub(crate) const READABLE: Self = Self::of(1 << 13);
    /// The bytes after the message start no frame. If it is malformed, its size may be wrong and they may be its end.
    pub const BEFORE_STRAY_BYTES: Self = Self::of(1 << 14);
    /// A part or a repaired copy of a malformed message whose text was withheld. It may fit its layout, but a name in it
    /// may still be a secret.
    pub(crate) const OUT_OF_STEP: Self = Self::of(1 << 15);
    /// A response that [refuses a login in its SASL token](super::has_error_token), whatever its error code is.
    pub const ERROR_TOKEN: Self = Self::of(1 << 16);
    /// The message was made from a request log, which has no records. The real one had some.
    pub const RECORDS_NOT_LOGGED: Self = Self::of(1 << 17);
    /// Bytes of the message were sent, but the capture lacks them.
    pub const HAS_GAP: Self = Self::of(1 << 18);
    /// The stream ends within the message, with or without a gap before that. Its size is only a declared one.
    pub const LACKS_END: Self = Self::of(1 << 19);
    /// A response whose request names the metadata log. Its records are those of that log, whichever topic it names itself.
    pub const METADATA_LOG: Self = Self::of(1 << 20);
    /// Two bits for the [`Cut`].
    const CUT_SHIFT: u32 = 21;
    const CUT: Self = Self::of(0b11 << Self::CUT_SHIFT);
    /// The frame has asterisks where the sender [has repeated a secret](super::KnownSecrets).
    pub const MASKED_ECHO: Self = Self::of(1 << 31);

    const fn of(flags: u32) -> Self {
        Self { flags, proxy_time: 0 }
    }

    /// Whether any of these marks is set.
    #[inline]
    pub fn has(self, marks: Self) -> bool {
        self.flags & marks.flags != 0
    }

    /// Adds marks if a condition holds.
    #[inline]
    #[must_use]
    pub fn with(self, marks: Self, condition: bool) -> Self {
        if condition { Self { flags: self.flags | marks.flags, ..self } } else { self }
    }

    /// Removes marks.
    #[must_use]
    pub fn without(self, marks: Self) -> Self {
        Self { flags: self.flags & !marks.flags, ..self }
    }

    /// Says why the message is incomplete.
    #[must_use]
    pub fn with_cut(self, cut: Cut) -> Self {
        self.without(Self::CUT).with(Self::of((cut as u32) << Self::CUT_SHIFT), true)
    }

    /// Only means something for an incomplete message, see [`MessageLayout::cut`](super::MessageLayout::cut).
    pub(super) fn cut(self) -> Cut {
        let number = (self.flags & Self::CUT.flags) >> Self::CUT_SHIFT;
        Cut::ALL.into_iter().find(|cut| *cut as u32 == number).unwrap_or_default()
    }

    /// For a response that a proxy has passed on: the nanoseconds that the exchange spent in it.
    #[inline]
    pub fn proxy_time(self) -> Option<i64> {
        self.proxy_time.checked_sub(1).map(|microseconds| i64::from(microseconds) * 1000)
    }

    /// Sets [`Marks::proxy_time`], in whole microseconds. More than 71 minutes count as unknown.
    #[inline]
    #[must_use]
    pub fn with_proxy_time(self, nanoseconds: Option<i64>) -> Self {
        Self { proxy_time: nanoseconds.and_then(|time| u32::try_from(time / 1000 + 1).ok()).unwrap_or(0), ..self }
    }
}
