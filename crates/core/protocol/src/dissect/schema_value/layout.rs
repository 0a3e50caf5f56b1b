//! Layouts that Kafka Streams and MirrorMaker give keys and values, from `schemas/record_layouts.tsv`. Most of them
//! wrap the data of the application's own serializer.

mod table;

use std::ops::RangeInclusive;

pub(in crate::dissect) use self::table::Candidates;
use crate::dissect::primitive::primitive;
use crate::dissect::{Member, Part, Scope, Value};
use crate::protocol::{Field, StructId, Type};
use crate::values::RecordSchema;
use crate::values::framing::{Marker, RecordPart, as_text};
use crate::wire::{self, Bytes};

/// The years 2001 to 2099, in ms. Other numbers are rarely in this range.
const LIKELY_TIMES: RangeInclusive<i64> = 978_307_200_000..=4_102_444_799_999;
/// The [`Field::type_name`] of times.
const TIME: &str = "timestamp";

/// The layout of a key or value.
#[derive(Debug)]
pub(in crate::dissect) struct RecordLayout {
    /// Has the name and the types, for visitors.
    pub(in crate::dissect) schema: RecordSchema,
    /// Whether it wraps data of the application.
    pub(in crate::dissect) has_data: bool,
    part: RecordPart,
    topics: Vec<&'static str>,
    steps: Vec<Step>,
}

#[derive(Debug)]
enum Step {
    Format(u8),
    Version(i16),
    Field(Box<Field>, Kind),
}

#[derive(Debug)]
enum Kind {
    Plain,
    Time,
    Start,
    /// Has the bit of each valid number.
    Enum(u64),
    Data(Extent),
    List {
        element: StructId,
        steps: Vec<Step>,
        is_sized: bool,
    },
}

/// Where data ends.
#[derive(Debug, Clone, Copy)]
enum Extent {
    /// Before the steps that follow.
    Rest,
    RestOrNull,
    Varint,
    Int32,
}

/// What a range of bytes is.
pub(in crate::dissect) enum Piece<'b> {
    Value(&'static Field, Value<'b>),
    Part(Part<'static>),
    /// What the application's serializer wrote.
    Data(&'static Field, &'b [u8]),
    Enter(Scope<'static>),
    Leave(Scope<'static>),
}

/// What the times in a key or value say about whether it has a layout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::dissect) enum Times {
    None,
    Likely,
    /// One is before 2001, as in tests. Small numbers look the same.
    Early,
}

impl Field {
    /// Whether it is a Unix time in ms in a layout of Kafka Streams or MirrorMaker.
    pub fn is_layout_time(&self) -> bool {
        self.ty == Type::Int64 && self.is_in_value() && &*self.type_name == TIME
    }
}

impl RecordLayout {
    /// Whether other data is unlikely to fit, even without times: it starts with a format or a length of four bytes.
    pub(in crate::dissect) fn is_distinctive(&self) -> bool {
        matches!(self.steps.first(), Some(Step::Format(_) | Step::Field(_, Kind::Data(Extent::Int32))))
    }

    /// Passes on each piece with its start and end. Returns `None`, possibly after some pieces, unless all bytes fit.
    pub(in crate::dissect) fn split<'b>(
        &'static self,
        mut input: Bytes<'b>,
        found: &mut dyn FnMut(Piece<'b>, u32, u32),
    ) -> Option<Times> {
        let mut splitter = Splitter { layout: self, found, times: Times::None, last_time: 0 };
        splitter.steps(&self.steps, &mut input)?;
        input.is_empty().then_some(splitter.times)
    }
}

impl Step {
    /// The size, if it is fixed, or else 0.
    fn size(&self) -> usize {
        match self {
            Self::Format(_) | Self::Field(_, Kind::Enum(_)) => size_of::<u8>(),
            Self::Version(_) => size_of::<i16>(),
            Self::Field(field, _) if field.ty == Type::Int32 => size_of::<i32>(),
            Self::Field(field, _) if field.ty == Type::Int64 => size_of::<i64>(),
            Self::Field(..) => 0,
        }
    }
}

struct Splitter<'f, 'b> {
    layout: &'static RecordLayout,
    found: &'f mut dyn FnMut(Piece<'b>, u32, u32),
    times: Times,
    last_time: i64,
}

impl<'b> Splitter<'_, 'b> {
    fn steps(&mut self, mut steps: &'static [Step], input: &mut Bytes<'b>) -> Option<()> {
        while let Some((step, later)) = steps.split_first() {
            match step {
                Step::Format(format) => {
                    let (rest, _) = wire::uint8(*input).ok().filter(|(_, found)| found == format)?;
                    self.accept(input, rest, Piece::Part(Part::Marker(Marker::Format, (*format).into())));
                }
                Step::Version(version) => {
                    let (rest, _) = wire::int16(*input).ok().filter(|(_, found)| found == version)?;
                    self.accept(input, rest, Piece::Part(Part::Prefix("version", (*version).into())));
                }
                Step::Field(field, Kind::Data(extent)) => self.data(field, *extent, later, input)?,
                Step::Field(field, Kind::List { element, steps, is_sized }) => {
                    self.list(field, (*element, steps), *is_sized, input)?;
                }
                Step::Field(field, kind) => self.value(field, kind, input)?,
            }
            steps = later;
        }
        Some(())
    }

    fn value(&mut self, field: &'static Field, kind: &Kind, input: &mut Bytes<'b>) -> Option<()> {
        let (rest, value) = primitive(field.ty, *input).ok()?;
        let is_plausible = match (kind, value) {
            (Kind::Time | Kind::Start, Value::Int(time)) => {
                let latest = if matches!(kind, Kind::Start) { self.last_time } else { *LIKELY_TIMES.end() };
                self.times = self.times.max(if LIKELY_TIMES.contains(&time) { Times::Likely } else { Times::Early });
                self.last_time = time;
                (0..=latest).contains(&time)
            }
            (Kind::Enum(valid), Value::Int(number @ 0..64)) => {
                valid >> number & 1 == 1 && rest.offset() == input.offset() + 1
            }
            (Kind::Plain, Value::Int(number)) => number >= -1,
            // The names in keys aren't empty.
            (_, Value::String(Some([]))) => self.layout.part == RecordPart::Value,
            (_, Value::String(Some(text))) => self.layout.part == RecordPart::Value || as_text(text).is_some(),
            (_, Value::Bytes(_)) => true,
            _ => false,
        };
        if !is_plausible {
            return None;
        }
        self.accept(input, rest, Piece::Value(field, value));
        Some(())
    }

    fn data(&mut self, field: &'static Field, extent: Extent, later: &[Step], input: &mut Bytes<'b>) -> Option<()> {
        let rest = input.len().checked_sub(later.iter().map(Step::size).sum())?;
        let length = match extent {
            Extent::Rest => Some(Some(rest).filter(|rest| *rest > 0)?),
            Extent::RestOrNull => Some(rest).filter(|rest| *rest > 0),
            Extent::Varint => Some(self.length(input, wire::varint)?.try_into().ok()?),
            Extent::Int32 => match self.length(input, wire::int32)? {
                -2 => return Some(()),
                -1 => None,
                length => Some(length.try_into().ok()?),
            },
        };
        let (rest, bytes) = wire::take(*input, length.unwrap_or(0)).ok()?;
        let piece = if length.is_some() { Piece::Data(field, bytes) } else { Piece::Value(field, Value::Bytes(None)) };
        self.accept(input, rest, piece);
        Some(())
    }

    fn list(
        &mut self,
        field: &'static Field,
        (structure, steps): (StructId, &'static [Step]),
        is_sized: bool,
        input: &mut Bytes<'b>,
    ) -> Option<()> {
        let (plan, Type::Value(_, _, index)) = (&self.layout.schema.plan, field.ty) else { return None };
        let (element, (rest, count)) = (plan.block_element(index), wire::int32(*input).ok()?);
        let count = u32::try_from(count).ok()?;
        let array = Scope::Array(Member::Field(field), element, Some(count));
        self.accept(input, *input, Piece::Enter(array));
        self.accept(input, rest, Piece::Part(Part::ArrayLength { count: Some(count), compact: false }));
        // Each element takes some bytes, so a wrong count ends early.
        for index in 0..count {
            let scope = Scope::Struct(Member::Element(element, index), plan.structure(structure));
            self.accept(input, *input, Piece::Enter(scope));
            if is_sized {
                let length = usize::try_from(self.length(input, wire::int32)?).ok()?;
                if input.len() < length {
                    return None;
                }
                let (mut inside, rest) = input.split(length);
                self.steps(steps, &mut inside)?;
                if !inside.is_empty() {
                    return None;
                }
                *input = rest;
            } else {
                self.steps(steps, input)?;
            }
            self.accept(input, *input, Piece::Leave(scope));
        }
        self.accept(input, *input, Piece::Leave(array));
        Some(())
    }

    fn length(&mut self, input: &mut Bytes<'b>, parser: fn(Bytes<'b>) -> wire::Parsed<'b, i32>) -> Option<i32> {
        let (rest, number) = parser(*input).ok()?;
        self.accept(input, rest, Piece::Part(Part::Marker(Marker::Length, number.into())));
        Some(number)
    }

    fn accept(&mut self, input: &mut Bytes<'b>, rest: Bytes<'b>, piece: Piece<'b>) {
        (self.found)(piece, input.offset(), rest.offset());
        *input = rest;
    }
}
