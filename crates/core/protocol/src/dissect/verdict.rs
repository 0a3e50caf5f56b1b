//! Whether a message is malformed. All outputs take their answer from here.

use super::{DecodeOptions, Fault, FaultKind, Interest, MessageLayout, Part, Span, Visitor, dissect};

/// What the decoder makes of a message. The worst thing that it finds decides.
///
/// A verdict covers what was decoded, so a reader that doesn't open batches learns of a wrong CRC, but not of faults
/// in their records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Verdict {
    /// The bytes match the layout.
    #[default]
    Sound,
    /// Surplus bytes follow the last field, and nothing suggests that a value is wrong.
    HarmlessFlaw,
    /// Some of its bytes are missing. A [`Cut`](super::Cut) says why.
    Incomplete,
    /// The sender made a mistake, at these bytes or before them. A `Diagnosis` says where.
    Malformed(Span),
}

impl Verdict {
    /// Decodes a message for its verdict alone.
    pub fn of_message<'p>(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Self {
        Self::with_first_mistake(options, layout, frame).0
    }

    /// Also returns the first fault that makes the message malformed.
    pub(crate) fn with_first_mistake<'p>(
        options: DecodeOptions<'p>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> (Self, Option<Fault>) {
        let mut reader = VerdictReader { options, verdict: Self::Sound, first_mistake: None };
        dissect::<dyn Visitor<'p>>(layout, frame, &mut reader);
        (reader.verdict, reader.first_mistake)
    }

    /// What one fault says about its message.
    pub(crate) fn of_fault(fault: &Fault) -> Self {
        match fault.kind {
            FaultKind::Truncated { .. } | FaultKind::NotPrinted { .. } => Self::Incomplete,
            kind if kind.is_mistake() => Self::Malformed(fault.span),
            _ => Self::Sound,
        }
    }

    /// Takes note of a fault that the decoder has reported.
    pub fn add_fault(&mut self, fault: &Fault) {
        self.add(Self::of_fault(fault));
    }

    /// Takes note of a part that the decoder has reported. Surplus bytes that aren't harmless also have a fault.
    #[inline]
    pub fn add_part(&mut self, part: Part<'_>) {
        if let Part::Trailing(_) = part {
            self.add(Self::HarmlessFlaw);
        }
    }

    /// Whether the sender made a mistake.
    #[inline]
    pub fn is_malformed(self) -> bool {
        matches!(self, Self::Malformed(_))
    }

    fn add(&mut self, other: Self) {
        if other.gravity() > self.gravity() {
            *self = other;
        }
    }

    fn gravity(self) -> u8 {
        match self {
            Self::Sound => 0,
            Self::HarmlessFlaw => 1,
            Self::Incomplete => 2,
            Self::Malformed(_) => 3,
        }
    }
}

impl FaultKind {
    /// Whether a fault of this kind makes its message malformed. Missing bytes aren't wrong ones, limits are our
    /// own, and Kafka doesn't look into the keys and values of records.
    pub fn is_mistake(self) -> bool {
        !matches!(self, Self::Truncated { .. } | Self::NotPrinted { .. } | Self::Value(_)) && !self.is_limit()
    }
}

struct VerdictReader<'p> {
    options: DecodeOptions<'p>,
    verdict: Verdict,
    first_mistake: Option<Fault>,
}

impl<'p> Visitor<'p> for VerdictReader<'p> {
    fn interest(&self) -> Interest {
        Interest::None
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn part(&mut self, part: Part<'_>, _: Span) {
        self.verdict.add_part(part);
    }

    fn fault(&mut self, fault: &Fault) {
        self.verdict.add_fault(fault);
        if fault.kind.is_mistake() {
            self.first_mistake.get_or_insert_with(|| fault.clone());
        }
    }
}
