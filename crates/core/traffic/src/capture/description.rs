//! What kind of input is read. Whoever needs to know whether it is live asks this, and not its name or length.

/// Whether an input has an end, and whether its packets exist anywhere else.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct InputDescription {
    /// How its packets arrive.
    pub flow: Flow,
    /// Opening it again gives the same packets. A temporary copy of a pipe doesn't count.
    pub can_be_read_again: bool,
    /// Its packets are in files, which may be temporary copies, before they are read.
    pub is_stored: bool,
}

/// How packets arrive. Only [`Flow::Opening`] ever changes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Flow {
    /// Not known yet: the input isn't open, or is a pipe that has only delivered old packets, without stalling.
    #[default]
    Opening,
    /// All packets were captured before reading began.
    Finite,
    /// Packets arrive while they are captured. A stream is still called that after its end.
    Stream,
}

impl InputDescription {
    /// A complete file.
    pub const FILE: Self = Self { flow: Flow::Finite, can_be_read_again: true, is_stored: true };
    pub(super) const FOLLOWED_FILE: Self = Self { flow: Flow::Stream, ..Self::FILE };
    pub(super) const COPY: Self = Self { can_be_read_again: false, ..Self::FILE };

    pub(super) fn read_once(flow: Flow) -> Self {
        Self { flow, can_be_read_again: false, is_stored: false }
    }

    /// Whether later packets can be examined before the first one is processed, as filters of time do.
    pub fn can_look_ahead(self) -> bool {
        self.flow == Flow::Finite && self.is_stored
    }

    /// Whether traffic may be lost for good unless it is saved.
    pub fn is_transient(self) -> bool {
        self.flow != Flow::Finite && !self.can_be_read_again
    }

    /// Describes inputs that are read as one.
    pub(super) fn merged(inputs: impl Iterator<Item = Self>) -> Self {
        inputs.fold(Self::FILE, |all, next| {
            let flow = match (all.flow, next.flow) {
                (Flow::Stream, _) | (_, Flow::Stream) => Flow::Stream,
                (Flow::Opening, _) | (_, Flow::Opening) => Flow::Opening,
                (Flow::Finite, Flow::Finite) => Flow::Finite,
            };
            let can_be_read_again = all.can_be_read_again && next.can_be_read_again;
            Self { flow, can_be_read_again, is_stored: all.is_stored && next.is_stored }
        })
    }
}
