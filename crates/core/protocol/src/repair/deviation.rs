//! The ways in which encoders go wrong, where each is possible, and how unusual it is.

use crate::protocol::Type;

/// How a number is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Notation {
    /// With this many bytes.
    Int(u8),
    LittleEndian(u8),
    Uvarint,
    Zigzag,
}

/// How a length is written: `bias` is added to it first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Form {
    pub(super) notation: Notation,
    pub(super) bias: i8,
}

impl Form {
    pub(super) const COMPACT: Self = Self::new(Notation::Uvarint, 1);
    pub(super) const COUNT: Self = Self::new(Notation::Uvarint, 0);

    const fn new(notation: Notation, bias: i8) -> Self {
        Self { notation, bias }
    }
}

/// What follows a length.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    Text,
    Bytes,
    Records,
    Elements,
}

impl Content {
    pub(super) fn form(self, is_compact: bool) -> Form {
        if is_compact { Form::COMPACT } else { Form::new(Notation::Int(if self == Self::Text { 2 } else { 4 }), 0) }
    }
}

/// What the layout has at a place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// An integer or boolean of this size.
    Number(u8),
    /// A UUID or float of this size.
    Opaque(u8),
    Sized {
        content: Content,
        is_compact: bool,
    },
    Struct,
    /// Before the first field of a struct.
    Start,
    /// After its last untagged field.
    End {
        has_tags: bool,
    },
}

impl Shape {
    /// `None` for types that requests and responses don't have.
    pub(super) fn of(ty: Type) -> Option<Self> {
        let sized = |content, is_compact| Self::Sized { content, is_compact };
        Some(match ty {
            Type::Bool | Type::Int8 => Self::Number(1),
            Type::Int16 | Type::Uint16 => Self::Number(2),
            Type::Int32 | Type::Uint32 => Self::Number(4),
            Type::Int64 => Self::Number(8),
            Type::Float64 => Self::Opaque(8),
            Type::Uuid => Self::Opaque(16),
            Type::String | Type::CompactString => sized(Content::Text, ty == Type::CompactString),
            Type::Bytes | Type::CompactBytes => sized(Content::Bytes, ty == Type::CompactBytes),
            Type::Records | Type::CompactRecords => sized(Content::Records, ty == Type::CompactRecords),
            Type::Array(_) => sized(Content::Elements, false),
            Type::CompactArray(_) => sized(Content::Elements, true),
            Type::Struct(_) => Self::Struct,
            _ => return None,
        })
    }
}

/// What an encoder did instead of what the layout says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Deviation {
    /// A fixed length for a compact one, or the reverse.
    Swapped,
    /// A length, or the number of tagged fields, in another form.
    Written(Form),
    /// Only null is written differently: as -1 with this many bytes.
    FixedNull(u8),
    /// Null where it isn't allowed.
    Null,
    /// The length of a string counts characters.
    Characters,
    /// This many elements follow, whatever the length says.
    Count(u8),
    /// The length of records isn't that of their batches.
    Batches,
    /// One element, or batches, without a length.
    NoLength,
    Number(Notation),
    Missing,
    /// This field and all after it are missing.
    Rest,
    /// A nullable struct without the byte that says whether it is there.
    NoPresence,
    /// That byte before a struct that isn't nullable.
    SurplusPresence,
    NoTags,
    /// The sizes of tagged fields are written like compact lengths.
    TagSizes,
    /// The value of a tagged field follows its tag, without a size.
    NoTagSizes,
    /// The remaining ones add bytes after the place.
    SurplusTags,
    Surplus(u8),
    SurplusString,
    SurplusRest,
}

/// A place, as far as it decides what can go wrong there.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(super) struct Place {
    pub(super) shape: Shape,
    pub(super) is_nullable: bool,
    pub(super) is_element: bool,
    /// It is the end of an element that isn't the last of its array.
    pub(super) is_between_elements: bool,
    /// It is in no array or struct of the header or body.
    pub(super) is_top: bool,
    pub(super) in_header: bool,
}

/// Deviations that cost less than this are common enough to be believed without looking for pairs of others.
pub(super) const UNUSUAL: u32 = 9;

impl Place {
    /// Calls `add` with each deviation, and its cost in bits: one more for a deviation that is half as common.
    pub(super) fn deviations(self, mut add: impl FnMut(Deviation, u32)) {
        let is_value = !matches!(self.shape, Shape::Start | Shape::End { .. });
        match self.shape {
            // The message was identified by the numbers in its header.
            Shape::Number(_) | Shape::Start if self.in_header => return,
            Shape::Number(own) => {
                for size in [1, 2, 4, 8].into_iter().filter(|size| *size != own) {
                    add(
                        Deviation::Number(Notation::Int(size)),
                        if size * 2 == own || own * 2 == size { 10 } else { 14 },
                    );
                }
                if own > 1 {
                    add(Deviation::Number(Notation::Uvarint), 14);
                }
            }
            Shape::Sized { content, is_compact } => self.lengths(content, is_compact, &mut add),
            Shape::Struct if self.is_nullable => add(Deviation::NoPresence, 7),
            Shape::Struct => add(Deviation::SurplusPresence, if self.is_element { 9 } else { 7 }),
            Shape::End { has_tags: true } => {
                add(Deviation::NoTags, if self.in_header { 4 } else { 5 });
                add(Deviation::Written(Form::COMPACT), 9);
                add(Deviation::Written(Form::new(Notation::Int(2), 0)), 15);
                add(Deviation::Written(Form::new(Notation::Int(4), 0)), 13);
                add(Deviation::TagSizes, 9);
                add(Deviation::NoTagSizes, 8);
            }
            _ => {}
        }
        if is_value && !self.is_element {
            add(Deviation::Missing, 9);
        }
        if is_value && self.is_top && !self.in_header {
            add(Deviation::Rest, 9);
        }
        if self.shape != Shape::Struct {
            self.surpluses(&mut add);
        }
    }

    fn lengths(self, content: Content, is_compact: bool, add: &mut impl FnMut(Deviation, u32)) {
        let mut written = |notation, bias, cost| add(Deviation::Written(Form::new(notation, bias)), cost);
        let (own, other): (u8, u8) = if content == Content::Text { (2, 4) } else { (4, 2) };
        if is_compact {
            written(Notation::Uvarint, 0, 5);
            written(Notation::Uvarint, 2, 9);
            written(Notation::Zigzag, 0, 10);
            written(Notation::Zigzag, 1, 10);
            written(Notation::Int(1), 1, 9);
            written(Notation::Int(own), 1, 8);
            written(Notation::Int(other), 0, 12);
        } else {
            written(Notation::Int(own), 1, 8);
            written(Notation::Int(own), -1, 10);
            written(Notation::Int(own), own.cast_signed(), 12);
            written(Notation::Int(other), 0, 8);
            written(Notation::Uvarint, 0, 10);
            written(Notation::LittleEndian(own), 0, 10);
        }
        add(Deviation::Swapped, 5);
        if is_compact && self.is_nullable {
            for size in [1, 2, 4] {
                add(Deviation::FixedNull(size), 8);
            }
        }
        if !self.is_nullable {
            add(Deviation::Null, 3);
        }
        match content {
            Content::Text => add(Deviation::Characters, 4),
            Content::Bytes => {}
            Content::Records => {
                add(Deviation::Batches, 12);
                add(Deviation::NoLength, 12);
            }
            Content::Elements => {
                for count in 0..=4 {
                    add(Deviation::Count(count), 15);
                }
                add(Deviation::NoLength, 12);
            }
        }
    }

    fn surpluses(self, add: &mut impl FnMut(Deviation, u32)) {
        let is_end = matches!(self.shape, Shape::End { .. });
        add(Deviation::SurplusTags, if is_end || self.is_element { 6 } else { 10 });
        for size in [1, 2, 4, 8, 16] {
            add(Deviation::Surplus(size), 12);
        }
        add(Deviation::SurplusString, 12);
        if is_end && self.is_top && !self.in_header {
            add(Deviation::SurplusRest, 9);
        }
    }
}

/// Where an encoder makes a deviation. The same code usually writes all values of a field, and often all of a type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    /// At the step with this number.
    Once(u32),
    /// Wherever this field, element or struct occurs.
    Site(usize),
    /// At all places of the body with this shape.
    Shape(Shape),
    /// At all array elements with this shape, or at the ends of all structs but the body.
    Nested(Shape),
    /// Wherever this struct ends, except in the last element. The code for it stands after the loop instead of in it.
    AllButLast(usize),
    /// Likewise, in all arrays of structs.
    BetweenElements,
    /// At all lengths of the body.
    Lengths,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Habit {
    pub(super) deviation: Deviation,
    pub(super) reach: Reach,
}

impl Habit {
    #[inline]
    pub(super) fn applies(self, number: u32, site: usize, place: Place) -> bool {
        match self.reach {
            Reach::Once(own) => own == number,
            Reach::Site(own) => own == site,
            Reach::Shape(shape) => shape == place.shape && !place.in_header,
            Reach::Nested(shape @ Shape::End { .. }) => shape == place.shape && !place.is_top,
            Reach::Nested(shape) => shape == place.shape && place.is_element,
            Reach::AllButLast(own) => own == site && place.is_between_elements,
            Reach::BetweenElements => place.is_between_elements,
            Reach::Lengths => matches!(place.shape, Shape::Sized { .. }) && !place.in_header,
        }
    }
}
