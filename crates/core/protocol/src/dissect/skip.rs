//! Passes over scopes whose contents the visitor doesn't need.

use super::Interest;
use crate::protocol::{Element, LengthType, Nullable, Plan, Skip, Struct};
use crate::wire::{self, Bytes};

/// Passes over values by reading only their lengths.
///
/// Returns `None` for values that must be decoded: invalid ones, so that their faults are reported, and those that the
/// visitor is interested in after all. With `OUTLINE`, it passes over records, payloads and tagged fields too.
#[derive(Clone, Copy)]
pub(crate) struct Skipper<'p, const OUTLINE: bool = false> {
    pub(super) plan: &'p Plan,
    pub(super) interest: Interest,
}

/// Returns what follows a header or body, going by its lengths alone.
pub(super) fn after_outline<'b>(plan: &Plan, input: &'b [u8]) -> Option<&'b [u8]> {
    Skipper::<true> { plan, interest: Interest::None }.structure(input, plan.top())
}

impl<'p> Skipper<'p> {
    #[inline]
    pub(crate) fn new(plan: &'p Plan, interest: Interest) -> Self {
        Self { plan, interest }
    }
}

// Plain slices are passed in registers, which `Bytes` and the results of parsers are too large for.
impl<const OUTLINE: bool> Skipper<'_, OUTLINE> {
    fn steps(structure: &Struct) -> &[Skip] {
        if OUTLINE { &structure.outline } else { &structure.skips }
    }

    #[inline]
    fn tagged_fields(input: &[u8]) -> Option<&[u8]> {
        input.strip_prefix(&[0]).or_else(|| if OUTLINE { after_tagged_fields(input) } else { None })
    }

    pub(crate) fn structure<'b>(self, input: &'b [u8], structure: &Struct) -> Option<&'b [u8]> {
        self.repeat(input, Self::steps(structure), 1)
    }

    pub(crate) fn elements<'b>(self, input: &'b [u8], element: &Element, count: u32) -> Option<&'b [u8]> {
        let rest = forward(input, count, element.min_size)?;
        match &element.skip {
            Skip::Bytes(_) => Some(rest),
            _ if element.min_size == 0 => None,
            Skip::Struct(id) => self.repeat(input, Self::steps(self.plan.structure(*id)), count),
            step => self.repeat(input, std::slice::from_ref(step), count),
        }
    }

    /// Runs the steps `count` times.
    fn repeat<'b>(self, mut input: &'b [u8], steps: &[Skip], count: u32) -> Option<&'b [u8]> {
        match *steps {
            [Skip::Bytes(size)] => return forward(input, count, size),
            // Flexible structs have a fixed size too, unless they have tagged fields.
            [Skip::Bytes(size), Skip::TaggedFields] => {
                return (0..count).try_fold(input, |input, _| Self::tagged_fields(input.get(size as usize..)?));
            }
            _ => {}
        }
        for _ in 0..count {
            for step in steps {
                // Short strings and arrays are the most frequent steps. This saves them the jump table.
                if let (Skip::Sized(size, LengthType::Compact, _), [plus_one @ 1..0x80, rest @ ..]) = (step, input) {
                    input = forward(rest, u32::from(*plus_one) - 1, *size)?;
                    continue;
                }
                input = match *step {
                    Skip::Bytes(size) => input.get(size as usize..)?,
                    Skip::ErrorCode => match input.split_first_chunk()? {
                        (code, rest) if *code == [0, 0] || self.interest == Interest::None => rest,
                        _ => return None,
                    },
                    Skip::Sized(size, length, nullable) => {
                        let (rest, count) = read_count(input, length, nullable)?;
                        forward(rest, count, size)?
                    }
                    Skip::Array(id, length, nullable) => {
                        let (rest, count) = read_count(input, length, nullable)?;
                        self.elements(rest, self.plan.element(id), count)?
                    }
                    Skip::Struct(id) => self.structure(input, self.plan.structure(id))?,
                    Skip::TaggedFields => Self::tagged_fields(input)?,
                    Skip::Decode => return None,
                };
            }
        }
        Some(input)
    }
}

/// Passes over tagged fields by their sizes. Their tags must ascend.
#[inline(never)]
pub(super) fn after_tagged_fields(input: &[u8]) -> Option<&[u8]> {
    let (mut input, count) = wire::uvarint(Bytes::new(input)).ok()?;
    let mut last = None;
    for _ in 0..count {
        let (rest, tag) = wire::uvarint(input).ok().filter(|(_, tag)| Some(*tag) > last)?;
        let (rest, size) = wire::uvarint(rest).ok()?;
        input = Bytes::new(forward(rest.as_slice(), size, 1)?);
        last = Some(tag);
    }
    Some(input.as_slice())
}

/// Reads a length or count. A permitted null counts as 0.
#[expect(clippy::inline_always, reason = "a call would take longer than the common case")]
#[inline(always)]
fn read_count(input: &[u8], length: LengthType, nullable: Nullable) -> Option<(&[u8], u32)> {
    if let (LengthType::Compact, [plus_one @ 1..0x80, rest @ ..]) = (length, input) {
        return Some((rest, u32::from(*plus_one) - 1));
    }
    let input = Bytes::new(input);
    let (rest, count) = match length {
        LengthType::Int16 => wire::length16(input).ok()?,
        LengthType::Int32 => wire::length32(input).ok()?,
        LengthType::Compact => wire::length_compact(input).ok()?,
    };
    match (count, nullable) {
        (Some(count), _) => Some((rest.as_slice(), count)),
        (None, Nullable(true)) => Some((rest.as_slice(), 0)),
        (None, Nullable(false)) => None,
    }
}

/// Skips `count` values of `size` bytes each.
#[inline]
fn forward(input: &[u8], count: u32, size: u32) -> Option<&[u8]> {
    input.get((count as usize).checked_mul(size as usize)?..)
}
