//! The offsets that are shown for the bytes of a message or packet.

use crate::message::dissection::Dissection;

/// The digits of an offset in a small message.
pub(crate) const MIN_DIGITS: usize = 4;

/// What offsets are relative to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Offsets {
    /// The frame, the decompressed data or the packet.
    #[default]
    Frame,
    /// The TCP stream. The headers of a packet aren't in it, so a packet keeps its own offsets.
    Stream,
    /// The capture file.
    File,
}

impl Offsets {
    pub(crate) fn next(self, is_packet: bool) -> Self {
        match self {
            Self::Frame if !is_packet => Self::Stream,
            Self::Frame | Self::Stream => Self::File,
            Self::File => Self::Frame,
        }
    }

    pub(crate) fn name(self, is_packet: bool) -> &'static str {
        match self {
            Self::Frame | Self::Stream if is_packet => "offsets in the packet",
            Self::Frame => "offsets in the frame",
            Self::Stream => "offsets in the TCP stream",
            Self::File => "offsets in the capture file, after decompression",
        }
    }

    /// The offset that is shown for a byte. Decompressed data has no place in the stream or file.
    pub(crate) fn label(self, message: &dyn Dissection, buffer: u32, offset: u32) -> Option<u64> {
        match self {
            Self::Stream if buffer == 0 => Some(message.stream_offset().unwrap_or(0) + u64::from(offset)),
            Self::File if buffer == 0 && message.is_captured() => message.file_offset(offset),
            _ => Some(offset.into()),
        }
    }

    /// The reverse of [`Offsets::label`].
    pub(crate) fn find(self, message: &dyn Dissection, buffer: u32, label: u64) -> Option<u64> {
        match self {
            Self::Stream if buffer == 0 => label.checked_sub(message.stream_offset().unwrap_or(0)),
            Self::File if buffer == 0 && message.is_captured() => message.offset_of(label),
            _ => Some(label),
        }
    }

    /// The number of digits that the offsets of a buffer need.
    pub(crate) fn width(self, message: &dyn Dissection, buffer: u32) -> usize {
        let last = (message.buffer(buffer).len() as u32).saturating_sub(1);
        let width = |offset| self.digits(message, buffer, offset, MIN_DIGITS).len();
        width(0).max(width(last))
    }

    /// The offset as at least `width` hex digits, or as many question marks.
    pub(crate) fn digits(self, message: &dyn Dissection, buffer: u32, offset: u32, width: usize) -> String {
        self.label(message, buffer, offset).map_or_else(|| "?".repeat(width), |label| format!("{label:0width$x}"))
    }

    /// Formats the offset of a byte: `0x002a`, or `#1:0x002a` in decompressed data.
    pub(crate) fn text(self, message: &dyn Dissection, buffer: u32, offset: u32) -> String {
        let name = if buffer == 0 { String::new() } else { format!("#{buffer}:") };
        format!("{name}0x{}", self.digits(message, buffer, offset, MIN_DIGITS))
    }

    /// The heading of the offsets, if they don't count from the start of the shown buffer.
    pub(crate) fn heading(self, message: &dyn Dissection, buffer: u32) -> &'static str {
        match self {
            Self::Stream if buffer == 0 && message.stream_offset().is_some() => "TCP",
            Self::File if buffer == 0 && message.is_captured() => "file",
            _ => "",
        }
    }
}
