//! The offsets that are shown for the bytes of a message or packet.

use kafkascope_protocol::dissect::BUFFER_PREFIX;

use crate::message::dissection::Dissection;

/// The digits of an offset in a small message.
pub(crate) const MIN_DIGITS: usize = 4;

/// How offsets are counted and written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Offsets {
    pub(crate) start: Start,
    pub(crate) is_decimal: bool,
}

/// What offsets are relative to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Start {
    /// The frame, the decompressed data or the packet.
    #[default]
    Frame,
    /// The TCP stream. The headers of a packet aren't in it, so a packet keeps its own offsets.
    Stream,
    /// The capture file.
    File,
    /// A byte that the user has chosen. Other buffers keep their own offsets.
    Byte(Origin),
}

/// The byte that has the offset 0, in every message or in every packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Origin {
    pub(crate) is_in_packet: bool,
    pub(crate) buffer: u32,
    pub(crate) offset: u32,
}

impl Start {
    pub(crate) fn next(self, is_packet: bool) -> Self {
        match self {
            Self::Frame if !is_packet => Self::Stream,
            Self::Frame | Self::Stream => Self::File,
            Self::File | Self::Byte(_) => Self::Frame,
        }
    }
}

impl Offsets {
    /// The radix of an offset that is typed without `0x`.
    pub(crate) fn radix(self) -> u32 {
        if self.is_decimal { 10 } else { 16 }
    }

    /// Keeps the notation, but counts from another start.
    pub(crate) fn counted_from(self, start: Start) -> Self {
        Self { start, ..self }
    }

    /// The byte that the user has chosen, if the offsets of a message or packet count from it.
    fn origin_in(self, message: &dyn Dissection) -> Option<Origin> {
        match self.start {
            Start::Byte(origin) if origin.is_in_packet == message.is_packet() => Some(origin),
            _ => None,
        }
    }

    /// Says from where the offsets of a message or packet count.
    pub(crate) fn describe_start(self, is_packet: bool) -> String {
        let whole = if is_packet { "packet" } else { "frame" };
        match self.start {
            Start::Byte(Origin { is_in_packet, buffer, offset }) if is_in_packet == is_packet => {
                let whole = if buffer == 0 { format!("the {whole}") } else { format!("{BUFFER_PREFIX}{buffer}") };
                format!("offsets from byte {offset} of {whole}")
            }
            Start::Stream if !is_packet => "offsets in the TCP stream".to_owned(),
            Start::File => "offsets in the uncompressed capture file".to_owned(),
            Start::Frame | Start::Stream | Start::Byte(_) => format!("offsets in the {whole}"),
        }
    }

    /// What a title adds if some offsets of a message or packet don't count from the start of their bytes.
    pub(crate) fn mark(self, message: &dyn Dissection) -> Option<String> {
        Some(match (self.start, self.origin_in(message)) {
            (_, Some(Origin { buffer: 0, offset, .. })) => format!("from byte {offset}"),
            (_, Some(Origin { buffer, offset, .. })) => format!("{BUFFER_PREFIX}{buffer} from byte {offset}"),
            (Start::Stream, _) if message.stream_offset().is_some() => "TCP offsets".to_owned(),
            _ if self.is_in_file(message, 0) => "file offsets".to_owned(),
            _ => return None,
        })
    }

    /// Whether the offsets of a buffer are those of the capture file, where its bytes needn't be adjacent.
    fn is_in_file(self, message: &dyn Dissection, buffer: u32) -> bool {
        self.start == Start::File && buffer == 0 && message.is_captured()
    }

    /// The offset that is shown for the first byte of a buffer. Decompressed data has no place in the stream.
    fn first_label(self, message: &dyn Dissection, buffer: u32) -> i64 {
        match self.origin_in(message) {
            Some(origin) if origin.buffer == buffer => -i64::from(origin.offset),
            _ if self.start == Start::Stream && buffer == 0 => message.stream_offset().unwrap_or(0).cast_signed(),
            _ => 0,
        }
    }

    /// The offset that is shown for a byte. It is negative before the origin.
    fn label(self, message: &dyn Dissection, buffer: u32, offset: u32) -> Option<i64> {
        if self.is_in_file(message, buffer) {
            return message.file_offset(offset).map(u64::cast_signed);
        }
        Some(self.first_label(message, buffer) + i64::from(offset))
    }

    /// The offset in a buffer of the byte for which `label` is shown.
    pub(crate) fn find(self, message: &dyn Dissection, buffer: u32, label: i64) -> Option<u64> {
        if self.is_in_file(message, buffer) {
            return message.offset_of(label.try_into().ok()?);
        }
        label.checked_sub(self.first_label(message, buffer))?.try_into().ok()
    }

    /// The number of columns that the offsets of a buffer need.
    pub(crate) fn width(self, message: &dyn Dissection, buffer: u32) -> usize {
        let last = (message.buffer(buffer).len() as u32).saturating_sub(1);
        let width = |offset| self.digits(message, buffer, offset, MIN_DIGITS).len();
        width(0).max(width(last))
    }

    /// The offset in at least `width` columns, or as many question marks.
    pub(crate) fn digits(self, message: &dyn Dissection, buffer: u32, offset: u32, width: usize) -> String {
        match self.label(message, buffer, offset) {
            None => "?".repeat(width),
            Some(label) if self.is_decimal => format!("{label:>width$}"),
            Some(label @ 0..) => format!("{label:0width$x}"),
            Some(label) => format!("-{:01$x}", label.unsigned_abs(), width.saturating_sub(1)),
        }
    }

    /// Formats the offset of a byte: `0x002a` or `42`, and `z1:0x002a` in decompressed data.
    pub(crate) fn text(self, message: &dyn Dissection, buffer: u32, offset: u32) -> String {
        let name = if buffer == 0 { String::new() } else { format!("{BUFFER_PREFIX}{buffer}:") };
        let label = self.label(message, buffer, offset);
        name + &label.map_or_else(|| "?".repeat(MIN_DIGITS), |label| self.number(label))
    }

    /// Formats the offset of a byte in both notations, the shown one first: `0x002a (42)`.
    pub(crate) fn both_texts(self, message: &dyn Dissection, buffer: u32, offset: u32) -> String {
        let text = self.text(message, buffer, offset);
        match self.label(message, buffer, offset) {
            Some(label) => format!("{text} ({})", self.in_other_notation().number(label)),
            None => text,
        }
    }

    /// Formats an offset in both notations, the shown one first.
    pub(crate) fn both_numbers(self, label: i64) -> String {
        format!("{} ({})", self.number(label), self.in_other_notation().number(label))
    }

    pub(crate) fn in_other_notation(self) -> Self {
        Self { is_decimal: !self.is_decimal, ..self }
    }

    /// Formats an offset as `0x002a` or `42`.
    pub(crate) fn number(self, label: i64) -> String {
        if self.is_decimal {
            return label.to_string();
        }
        let sign = if label < 0 { "-" } else { "" };
        format!("{sign}0x{:0MIN_DIGITS$x}", label.unsigned_abs())
    }

    /// The heading of the offsets, if they aren't hexadecimal ones from the start of the shown buffer.
    pub(crate) fn heading(self, message: &dyn Dissection, buffer: u32) -> &'static str {
        match self.start {
            Start::Stream if buffer == 0 && message.stream_offset().is_some() => "TCP",
            _ if self.is_in_file(message, buffer) => "file",
            _ if self.is_decimal => "dec",
            _ => "",
        }
    }
}
