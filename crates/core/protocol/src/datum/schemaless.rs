//! Protobuf without a schema. Fields are named by their numbers, and their types are guessed from the wire type.

use std::collections::BTreeMap;

use super::{Container, Name, Scalar, Sink};
use crate::dissect::{Fault, Part, SchemaValue, Span, ValueProblem, Visitor, WireType, raw_fields};
use crate::wire;

/// Deeper messages are shown as bytes. Each level reads the bytes in it again.
const MAX_LEVELS: usize = 32;

pub(super) fn emit<'p, S: Sink + ?Sized>(value: &SchemaValue<'_, 'p>, sink: &mut S) -> Option<ValueProblem<'p>> {
    let mut top = TopLevel { wire: WireType::Varint, fields: Vec::new(), fault: None };
    value.walk_until_fault::<dyn Visitor>(&mut top);
    message(top.fields.iter().map(|(number, wire, bytes)| (*number, *wire, bytes.as_slice())), 1, sink);
    value.problem_with(top.fault)
}

/// Describes the value of a field for a tree. The wire type doesn't tell signed from unsigned, or from floating point.
pub fn readings(wire: WireType, bytes: &[u8]) -> Option<(&'static str, String, String)> {
    if let (WireType::Fixed32, Ok(bytes)) = (wire, bytes.try_into()) {
        let float = f32::from_le_bytes(bytes);
        return Some(("fixed32", i32::from_le_bytes(bytes).to_string(), format!("as float: {float:?}")));
    }
    if let (WireType::Fixed64, Ok(bytes)) = (wire, bytes.try_into()) {
        let double = f64::from_le_bytes(bytes);
        return Some(("fixed64", i64::from_le_bytes(bytes).to_string(), format!("as double: {double:?}")));
    }
    let number = wire::read(bytes, wire::uvarlong).filter(|_| wire == WireType::Varint)?;
    let zigzag = wire::read(bytes, wire::varlong)?;
    Some(("varint", number.cast_signed().to_string(), format!("as sint: {zigzag}")))
}

/// The fields after the framing, which the decoder reports as unknown ones.
struct TopLevel {
    /// Of the last key.
    wire: WireType,
    fields: Vec<(u32, WireType, Vec<u8>)>,
    fault: Option<Fault>,
}

impl Visitor<'_> for TopLevel {
    fn part(&mut self, part: Part<'_>, _: Span) {
        match part {
            Part::FieldKey { wire, .. } => self.wire = wire,
            Part::UnknownTag(number, bytes) => self.fields.push((number, self.wire, bytes.to_vec())),
            _ => {}
        }
    }

    fn fault(&mut self, fault: &Fault) {
        self.fault.get_or_insert_with(|| fault.clone());
    }
}

/// A number that occurs several times becomes an array.
fn message<'b, S: Sink + ?Sized>(fields: impl Iterator<Item = (u32, WireType, &'b [u8])>, level: usize, sink: &mut S) {
    let mut by_number = BTreeMap::<u32, Vec<_>>::new();
    for (number, wire, bytes) in fields {
        by_number.entry(number).or_default().push((wire, bytes));
    }
    sink.open(Container::Object);
    for (number, values) in by_number {
        sink.name(Name::Key(number.to_string().as_bytes()));
        let is_array = values.len() > 1;
        if is_array {
            sink.open(Container::Array);
        }
        for (wire, bytes) in values {
            field(wire, bytes, level, sink);
        }
        if is_array {
            sink.close(Container::Array);
        }
    }
    sink.close(Container::Object);
}

fn field<S: Sink + ?Sized>(wire: WireType, bytes: &[u8], level: usize, sink: &mut S) {
    let has_controls = |allowed: &[char]| {
        str::from_utf8(bytes).map_or(true, |text| text.contains(|c: char| c.is_control() && !allowed.contains(&c)))
    };
    match wire {
        WireType::Varint => {
            sink.scalar(wire::read(bytes, wire::uvarlong).map_or(Scalar::Null, |it| Scalar::Int(it.cast_signed())));
        }
        // As a number, it would be wrong for either integers or floats.
        WireType::Fixed32 | WireType::Fixed64 => {
            let bits = bytes.iter().rfold(0, |bits, byte| bits << 8 | u64::from(*byte));
            sink.scalar(Scalar::Text(format!("0x{bits:0digits$x}", digits = bytes.len() * 2).as_bytes()));
        }
        // Many short words are valid messages, too, but most messages have a small number or length in them.
        WireType::LengthDelimited if !has_controls(&[]) => sink.scalar(Scalar::Text(bytes)),
        WireType::LengthDelimited
            if level < MAX_LEVELS
                && let Some(fields) = raw_fields(bytes) =>
        {
            message(fields.into_iter(), level + 1, sink);
        }
        WireType::LengthDelimited if !has_controls(&['\t', '\n', '\r']) => sink.scalar(Scalar::Text(bytes)),
        _ => sink.scalar(Scalar::Bytes(bytes)),
    }
}
