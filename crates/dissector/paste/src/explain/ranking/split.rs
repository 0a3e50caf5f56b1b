//! Decides whether bytes are one response without a size, although its correlation id reads as the size of a first frame.

use super::Ranked;
use crate::explain::readings::Basis;

/// What speaks for reading the bytes as several frames.
pub(in crate::explain) struct Split {
    /// They end with the bytes.
    pub(in crate::explain) reach_end: bool,
    /// The first ones fit the hint exactly.
    pub(in crate::explain) fit_hint: bool,
    /// One of the first is a valid request, or two have consecutive correlation ids.
    pub(in crate::explain) are_sequence: bool,
    /// The most names that the first one has in a response that it fits exactly.
    pub(in crate::explain) names: u32,
}

/// Whether a response that fits all bytes exactly wins against the frames.
pub(in crate::explain) fn outranks_frames((whole, score): &Ranked<'_>, frames: &Split) -> bool {
    match whole.basis {
        Basis::OtherVersion => false,
        Basis::Api | Basis::AskedVersion if !frames.fit_hint => true,
        Basis::AskedVersion if !frames.reach_end && whole.has_header() => true,
        _ => !frames.are_sequence && score.names > frames.names,
    }
}
