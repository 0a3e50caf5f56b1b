//! Says how the `:` line will read a number, before the user presses `Enter`.

use std::ops::RangeInclusive;

use kafkascope_base::time::Time;
use kafkascope_base::units::byte_count;
use kafkascope_formats::time_format::with_milliseconds;
use kafkascope_protocol::dissect::BUFFER_PREFIX;

use super::Screen;
use crate::input::command::is_place;
use crate::input::place::{Offset, Place};
use crate::input::prompt::{Prompt, Question};
use crate::message::dissection::Dissection;
use crate::message::offsets::{Offsets, Start};
use crate::panes::view::AnyView;
use crate::views::ViewKind;

impl Screen<'_> {
    /// The time from the first packet to the last message, in which a typed time is looked for.
    pub(crate) fn period(&self) -> RangeInclusive<Time> {
        let start = self.input.status().first.unwrap_or(Time::from_nanoseconds(0));
        let last = self.context.index.entry(self.list.messages().total);
        start..=last.map_or(start, |entry| entry.time)
    }

    /// Where the text of the `:` line leads or, if it is no place, which places can be typed.
    pub(super) fn describe_places(&self, prompt: &Prompt) -> String {
        if let Some(destination) = self.destination(prompt.text().trim(), prompt.question) {
            return format!("Enter goes to {destination}");
        }
        let places = match prompt.question {
            Question::Offset if self.inspector.offsets().is_decimal => {
                "offset (42; hex: 0x2a), distance (+4) or message (#42)"
            }
            Question::Offset => "offset (2a; decimal: byte 42), distance (+4) or message (#42)",
            Question::Element => "the number of a record or element, from 0",
            _ => "message (42), time (+1.2s), id (c42), offset (0x2a, byte 42)",
        };
        format!("a name, or {places}")
    }

    fn destination(&self, text: &str, question: Question) -> Option<String> {
        let in_bytes = question == Question::Offset;
        if !is_place(text, in_bytes) {
            return None;
        }
        if let Some(offset) = Offset::parse(text, in_bytes, self.inspector.offsets().radix()) {
            return Some(self.describe_offset(offset));
        }
        if question == Question::Element {
            return Some(format!("element {}", text.parse::<u32>().ok()?));
        }
        let (start, end) = self.period().into_inner();
        let zone = &self.list.pane().zone;
        let is_among_packets = self.tables.shown() == ViewKind::Packets;
        let row = if is_among_packets { "packet" } else { "message" };
        Some(match Place::parse(text, start, end, zone)? {
            Place::Message(number) if text.starts_with('#') => format!("{row} {number}"),
            Place::Message(number) => format!("{row} {number}; for an offset, type byte {number}"),
            Place::Time(time) => format!("the first {row} from {}", with_milliseconds(time, zone)),
            Place::Correlation(_) if is_among_packets => return None,
            Place::Correlation(id) => format!("the correlation id {id}"),
        })
    }

    fn describe_offset(&self, offset: Offset) -> String {
        let shown = self.inspector.panes().shown();
        let offsets = self.inspector.offsets();
        let (start, buffer, label) = match offset {
            Offset::By(distance) => {
                let direction = if distance < 0 { "before" } else { "after" };
                return format!("{} {direction} the cursor", byte_count(distance.unsigned_abs()));
            }
            Offset::Shown(label) => (offsets.start, shown.map_or(0, |view| buffer_of(offset, view, offsets)), label),
            Offset::In(buffer, label) => (offsets.start, buffer, label),
            Offset::From(start, label) => (start, 0, label),
        };
        let is_packet = self.inspector.panes().packet.is_some();
        let counting = match start {
            Start::Byte(origin) if origin.buffer == buffer && origin.is_in_packet == is_packet => {
                format!(", counted from byte {}", origin.offset)
            }
            _ if buffer > 0 => format!(" in the decompressed data {BUFFER_PREFIX}{buffer}"),
            Start::Stream if !is_packet => " in the TCP stream".to_owned(),
            Start::File => " in the capture file".to_owned(),
            Start::Frame if shown.is_some_and(|view| starts_with_size(&view.message)) => {
                ", size included; see :origin".to_owned()
            }
            Start::Frame | Start::Stream | Start::Byte(_) => String::new(),
        };
        let (number, other) = (offsets.number(label), offsets.in_other_notation().number(label));
        let notation = if offsets.is_decimal { "hex" } else { "decimal" };
        format!("offset {number} ({notation} {other}){counting}")
    }
}

/// The buffer in which the cursor would be after going to an offset.
fn buffer_of(offset: Offset, view: &AnyView<'_>, offsets: Offsets) -> u32 {
    let mut trial = view.hex;
    // If there is no such byte, the cursor stays.
    let _ = trial.go_to(&view.message, offset, offsets);
    trial.buffer
}

/// Whether the first bytes are the size of a frame, which many decoders leave out of their offsets.
fn starts_with_size(message: &dyn Dissection) -> bool {
    !message.is_packet() && message.node_at(0, 0).is_some_and(|node| message.name(node) == "size")
}
