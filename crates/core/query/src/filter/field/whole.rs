//! The fields for which all of a message has to be decoded and written: its JSON, its faults and its bytes.

use kafkascope_protocol::dissect::{DecodeOptions, Fault, dissect};
use kafkascope_protocol::protocol::Side;
use kafkascope_render::fields::FieldReader;
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_traffic::conversation::Message;

use crate::cell::CellRef;
use crate::filter::datum::json_at;

/// Reads a value of a whole message.
#[derive(Debug, Clone, Copy)]
pub struct WholeGetter {
    pub value: WholeValue,
    /// Set if only requests or only responses have it.
    pub side: Option<Side>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WholeValue {
    /// The text of `body` in its JSON.
    Body,
    /// The length of `faults` in its JSON.
    Faults,
    Hex,
}

/// Stands for each digit of a withheld byte, as in hex dumps.
const WITHHELD_DIGIT: u8 = b'*';

impl WholeGetter {
    /// Whether a message can have the value.
    #[inline]
    pub fn applies_to(self, message: &Message<'_, '_>) -> bool {
        self.side.is_none_or(|side| side == message.side())
    }

    pub fn get<'p>(self, message: &Message<'_, 'p>, decoding: DecodeOptions<'p>) -> CellRef<'static> {
        if !self.applies_to(message) {
            return CellRef::Null;
        }
        let decoding = decoding.with_topics(message.topics);
        // The schemas of keys and values change neither the bytes nor the faults of a message.
        let without_schemas = DecodeOptions { decoders: None, ..decoding };
        match self.value {
            WholeValue::Body => {
                let (json, _) = write_json(message, decoding);
                CellRef::text(str::from_utf8(&json).ok().and_then(|json| json_at(json, ".body")))
            }
            WholeValue::Faults => {
                let (_, faults) = write_json(message, without_schemas);
                CellRef::count(faults.iter().filter(|fault| !fault.kind.is_limit()).count() as u64)
            }
            WholeValue::Hex => CellRef::text(hex(message, without_schemas)),
        }
    }
}

/// An object with the header and the body.
fn write_json<'p>(message: &Message<'_, 'p>, decoding: DecodeOptions<'p>) -> (Vec<u8>, Vec<Fault>) {
    let mut json = vec![b'{'];
    let mut writer = JsonWriter::new(decoding, &mut json);
    dissect(&message.layout, message.frame, &mut writer);
    let faults = writer.into_faults();
    close_bracket(&mut json, b'}');
    (json, faults)
}

/// A byte is only shown if the table of fields shows it, so the two can't differ in what they withhold.
fn hex<'p>(message: &Message<'_, 'p>, decoding: DecodeOptions<'p>) -> Option<String> {
    let mut digits = vec![WITHHELD_DIGIT; 2 * message.frame.len()];
    FieldReader::default().read(decoding, &message.layout, message.frame, &mut || None, &mut |leaf| {
        let (0, Some(hex)) = (leaf.buffer, leaf.hex) else { return };
        let start = 2 * leaf.offset as usize;
        if let Some(place) = digits.get_mut(start..start + hex.len()) {
            place.copy_from_slice(hex.as_bytes());
        }
    });
    String::from_utf8(digits).ok()
}
