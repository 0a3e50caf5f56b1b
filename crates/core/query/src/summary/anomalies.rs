//! Counts the faults of a message, and the bytes that weren't decoded.

use std::fmt::Write;

use kafkascope_base::units::{byte_count, plural};
use kafkascope_protocol::dissect::{
    BUFFER_PREFIX, DecodeOptions, Fault, FaultKind, Part, Span, Visitor, dissect, path_in_text,
};
use kafkascope_protocol::wire::WireErrorKind;
use kafkascope_traffic::conversation::Message;

/// What is wrong with the bytes of a message.
#[derive(Debug, Default)]
pub(super) struct Anomalies {
    /// Description of the first fault that isn't due to missing bytes.
    pub(super) fault: String,
    /// The path of its field, or else the name. Not escaped.
    pub(super) faulty_field: String,
    /// Number of such faults.
    pub(super) faults: u32,
    /// Something was not decoded, so absent values prove nothing.
    pub(super) is_incomplete: bool,
    pub(super) trailing: u64,
    pub(super) undecoded: u64,
}

impl Anomalies {
    pub(super) fn clear(&mut self) {
        self.fault.clear();
        self.faults = 0;
        self.is_incomplete = false;
        self.trailing = 0;
        self.undecoded = 0;
    }

    /// Counts the faults again, with those in records.
    #[cold]
    pub(super) fn check_records<'p>(&mut self, options: DecodeOptions<'p>, message: &Message<'_, 'p>) {
        self.fault.clear();
        self.faults = 0;
        let mut check = RecordCheck { options, frame: message.frame, anomalies: self };
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut check);
    }

    /// The `frame` is only needed for faults in records, and may be empty otherwise.
    fn add(&mut self, fault: &Fault, frame: &[u8]) {
        self.is_incomplete = true;
        // Missing bytes are reported by the message itself.
        if !fault.kind.is_mistake() {
            return;
        }
        if self.faults == 0 {
            describe(&mut self.fault, fault, frame);
            self.faulty_field.clear();
            self.faulty_field.push_str(if fault.path.is_empty() { &fault.name } else { path_in_text(&fault.path) });
        }
        self.faults += 1;
    }
}

struct RecordCheck<'a, 'p> {
    options: DecodeOptions<'p>,
    frame: &'a [u8],
    anomalies: &'a mut Anomalies,
}

impl<'p> Visitor<'p> for RecordCheck<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn fault(&mut self, fault: &Fault) {
        self.anomalies.add(fault, self.frame);
    }
}

impl Visitor<'_> for Anomalies {
    fn fault(&mut self, fault: &Fault) {
        self.add(fault, &[]);
    }

    #[inline]
    fn part(&mut self, part: Part<'_>, span: Span) {
        match part {
            Part::Undecoded(_) => self.undecoded += u64::from(span.len),
            // After a fault, it says nothing that bytes are left.
            Part::Trailing(_) if self.faults == 0 => self.trailing += u64::from(span.len),
            _ => {}
        }
    }
}

/// Describes a fault in a few words.
#[cold]
fn describe(out: &mut String, fault: &Fault, frame: &[u8]) {
    let _ = match fault.span.buffer {
        0 => write!(out, "fault at 0x{:04x}: ", fault.span.start),
        // As in trees.
        buffer => write!(out, "fault at {BUFFER_PREFIX}{buffer}:0x{:04x}: ", fault.span.start),
    };
    // Writing into a string can't fail.
    let _ = match fault.kind {
        _ if fault.is_sealed() => write!(out, "body withheld, may hold a secret"),
        FaultKind::Wire(WireErrorKind::UnexpectedEnd { needed, available }) => {
            write!(out, "{} needed, {available} left", byte_count(needed))
        }
        FaultKind::Wire(WireErrorKind::VarintTooLong { .. }) => write!(out, "varint too long"),
        FaultKind::Wire(WireErrorKind::LengthTooLarge { length, available }) => {
            write!(out, "length {length}, but {available} left")
        }
        FaultKind::Wire(WireErrorKind::LengthNegative { length }) => write!(out, "length {length}"),
        FaultKind::Surplus => write!(out, "{} B too many", fault.span.len),
        FaultKind::TagVersion { tag, nearest, .. } => write!(out, "tag {tag} needs version {nearest}"),
        FaultKind::Null => write!(out, "unexpected null"),
        FaultKind::TooManyElements { count, available, .. } => {
            let noun = if count == 1 { "element" } else { "elements" };
            write!(out, "{count} {noun} in {}", byte_count(available))
        }
        FaultKind::TooManyTags { count, available } => {
            write!(out, "{} in {}", plural(count.into(), "tagged field(s)"), byte_count(available))
        }
        FaultKind::TagSize { size, used } => write!(out, "tagged field of {} in {size}", byte_count(used)),
        FaultKind::FrameSize { size, available } => write!(out, "size {size}, but {available} bytes follow"),
        _ => write!(out, "{} expected, {} found", fault.expected(), fault.found_in(0, frame)),
    };
}
