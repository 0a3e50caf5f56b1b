//! Counts the faults of a message, and the bytes that weren't decoded.

use kafkascope_protocol::dissect::{DecodeOptions, Fault, Part, Span, Visitor, dissect};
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
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut RecordCheck { options, anomalies: self });
    }
}

struct RecordCheck<'a, 'p> {
    options: DecodeOptions<'p>,
    anomalies: &'a mut Anomalies,
}

impl<'p> Visitor<'p> for RecordCheck<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn fault(&mut self, fault: &Fault) {
        self.anomalies.fault(fault);
    }
}

impl Visitor<'_> for Anomalies {
    fn fault(&mut self, fault: &Fault) {
        self.is_incomplete = true;
        // Missing bytes are reported by the message itself.
        if !fault.kind.is_mistake() {
            return;
        }
        if self.faults == 0 {
            super::describe(&mut self.fault, fault);
            self.faulty_field.clone_from(if fault.path.is_empty() { &fault.name } else { &fault.path });
        }
        self.faults += 1;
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
