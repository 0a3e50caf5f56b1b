//! Messages with one trap each. A library that refuses one of them still meets the others, and a failure names its cause.
//!
//! All start from the example with every field filled, in which no two values are equal.

use kafkascope_protocol::encode::precision::WITNESS;
use kafkascope_protocol::encode::{Datum, ExampleFields, Header, Instance, Tagged, example, frame};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Enumeration, Field, Plan, Side, Struct, Type};

use super::batches;
use super::edges::{LONG_COMPACT, LONG_FIXED, UNKNOWN_TAG, binary, extreme, has_own_format, is_compact, unknown_tag};

/// What a decoder may get wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trap {
    /// Only the values differ from each other, so that swapping two fields is noticed.
    Distinct,
    /// Strings, bytes and records are null where they may be.
    NullValues,
    /// So are the innermost arrays and structs that may be null.
    NullArrays,
    /// Strings, bytes and records are empty.
    EmptyValues,
    /// The innermost arrays are empty.
    EmptyArrays,
    /// Arrays have two elements, or so many numbers that their count takes two bytes.
    LongArrays,
    /// Strings and bytes have lengths of two bytes.
    LongValues,
    /// Strings have characters of two, three and four bytes.
    Unicode,
    /// Numbers that aren't codes are as high as their type allows.
    HighestNumbers,
    /// Or as low.
    LowestNumbers,
    /// Each int64 is one that a double would change.
    LargeInt64,
    /// Errors and other codes have a value without a name.
    UnknownCodes,
    /// All tagged fields of the schema are present.
    TaggedFields,
    /// Tagged fields are zero where that isn't their default, so they have to be written.
    ZeroTags,
    /// Each struct has a tagged field that no schema has.
    UnknownTags,
}

impl Trap {
    pub(super) const ALL: [Self; 15] = [
        Self::Distinct,
        Self::NullValues,
        Self::NullArrays,
        Self::EmptyValues,
        Self::EmptyArrays,
        Self::LongArrays,
        Self::LongValues,
        Self::Unicode,
        Self::HighestNumbers,
        Self::LowestNumbers,
        Self::LargeInt64,
        Self::UnknownCodes,
        Self::TaggedFields,
        Self::ZeroTags,
        Self::UnknownTags,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Distinct => "distinct",
            Self::NullValues => "null_values",
            Self::NullArrays => "null_arrays",
            Self::EmptyValues => "empty_values",
            Self::EmptyArrays => "empty_arrays",
            Self::LongArrays => "long_arrays",
            Self::LongValues => "long_values",
            Self::Unicode => "unicode",
            Self::HighestNumbers => "highest_numbers",
            Self::LowestNumbers => "lowest_numbers",
            Self::LargeInt64 => "large_int64",
            Self::UnknownCodes => "unknown_codes",
            Self::TaggedFields => "tagged_fields",
            Self::ZeroTags => "zero_tags",
            Self::UnknownTags => "unknown_tags",
        }
    }

    /// Encodes a message with this trap. It equals that of [`Trap::Distinct`] if the message has no place for the trap.
    pub(super) fn frame(self, catalog: &Catalog, key: ApiKey, side: Side, version: i16) -> Option<Vec<u8>> {
        let plan = catalog.api_plan(key, side, version)?;
        let fields = if matches!(self, Self::TaggedFields | Self::ZeroTags) {
            ExampleFields::All
        } else {
            ExampleFields::AllUntagged
        };
        let mut body = example(catalog, plan, fields)?;
        batches::match_transactional_id(plan, &mut body);
        let mut editor = Editor { catalog, plan, trap: self, taken: Vec::new(), replaced: 0 };
        editor.instance(plan.top(), &mut body);
        frame(catalog, key, side, version, &self.header(catalog.header_for(plan, side)?), &body).ok()
    }

    fn header(self, plan: &Plan) -> Header {
        let client_id = match self {
            Self::NullValues => None,
            _ => Some(self.text(b"checkout-1", LONG_FIXED)),
        };
        let has_tag = self == Self::UnknownTags && plan.flexible;
        Header {
            correlation_id: if self == Self::HighestNumbers { i32::MAX } else { 7 },
            client_id,
            tagged: if has_tag { vec![unknown_tag()] } else { Vec::new() },
        }
    }

    /// `long` is the length of a long text in this place.
    fn text(self, usual: &[u8], long: usize) -> Vec<u8> {
        let mut text = usual.to_vec();
        match self {
            Self::EmptyValues => text.clear(),
            Self::LongValues => text.resize(long.max(usual.len()), b'.'),
            Self::Unicode => text.extend("-\u{e9}\u{20ac}\u{1f600}".bytes()),
            _ => {}
        }
        text
    }
}

/// Changes the values of an example.
struct Editor<'c> {
    catalog: &'c Catalog,
    plan: &'c Plan,
    trap: Trap,
    /// The values so far, with their types.
    taken: Vec<(Type, Datum)>,
    /// The number of arrays and structs that were made null or empty.
    replaced: usize,
}

impl Editor<'_> {
    fn instance(&mut self, of: &Struct, instance: &mut Instance) {
        for (field, datum) in self.plan.untagged(of).iter().zip(&mut instance.fields) {
            self.datum(field, field.ty, datum);
        }
        if self.trap == Trap::ZeroTags {
            instance.tagged.retain_mut(|tagged| self.make_zero(of, tagged));
            return;
        }
        for tagged in &mut instance.tagged {
            // Kafka doesn't write a tagged field that has its default, and a flag has no third value.
            if let Tagged::Known(tag, datum) = tagged
                && !matches!(datum, Datum::Bool(_))
                && let Some(field) = self.plan.tagged_field(of, *tag)
            {
                self.datum(field, field.ty, datum);
            }
        }
        let is_unknown = self.plan.tagged_field(of, UNKNOWN_TAG).is_none() && !of.refuses_tag(UNKNOWN_TAG);
        if self.trap == Trap::UnknownTags && of.flexible && is_unknown {
            instance.tagged.push(unknown_tag());
            instance.tagged.sort_by_key(Tagged::tag);
        }
    }

    /// Makes the numbers of a tagged field zero. Returns false if that would be its default.
    fn make_zero(&self, of: &Struct, tagged: &mut Tagged) -> bool {
        let Tagged::Known(tag, datum) = tagged else { return false };
        let default = self.plan.tagged_field(of, *tag).and_then(|field| field.default_json.as_deref());
        let values = match datum {
            Datum::Struct(Some(instance)) => instance.fields.as_mut_slice(),
            other => std::slice::from_mut(other),
        };
        for value in values {
            if let Datum::Int(number) = value {
                *number = 0;
            }
        }
        default.is_some_and(|json| json.contains(|digit| matches!(digit, '1'..='9')))
    }

    /// Changes the value of a field, or an element if `ty` isn't the type of the field.
    fn datum(&mut self, field: &Field, ty: Type, datum: &mut Datum) {
        let is_nullable = field.nullable && ty == field.ty;
        let replaced_before = self.replaced;
        let (null, empty) = match (ty, &mut *datum) {
            (Type::Struct(id), Datum::Struct(Some(instance))) => {
                self.instance(self.plan.structure(id), instance);
                (Datum::Struct(None), None)
            }
            (Type::Array(id) | Type::CompactArray(id), Datum::Array(Some(elements))) => {
                self.elements(field, self.plan.element(id).ty, elements, is_compact(ty));
                (Datum::Array(None), Some(Datum::Array(Some(Vec::new()))))
            }
            _ => {
                self.make_distinct(field, ty, datum);
                return self.set_trap(field, ty, datum, is_nullable);
            }
        };
        // A replacement would hide those inside of it.
        if self.replaced > replaced_before {
            return;
        }
        *datum = match (self.trap, empty) {
            (Trap::NullArrays, _) if is_nullable => null,
            (Trap::EmptyArrays, Some(empty)) => empty,
            _ => return,
        };
        self.replaced += 1;
    }

    fn elements(&mut self, field: &Field, ty: Type, elements: &mut Vec<Datum>, is_compact: bool) {
        let Some(first) = elements.first_mut() else { return };
        let mut second = first.clone();
        self.datum(field, ty, first);
        if self.trap != Trap::LongArrays {
            return;
        }
        // The arrays in the second element stay short, so that a message doesn't double with each level.
        self.trap = Trap::Distinct;
        self.datum(field, ty, &mut second);
        self.trap = Trap::LongArrays;
        let is_number = matches!(second, Datum::Int(_));
        elements.push(second);
        if is_compact && is_number && self.codes(field).is_none() {
            elements.extend((0..).map(Datum::Int).take(LONG_COMPACT - elements.len()));
        }
    }

    /// Replaces a value that an earlier one of its type equals. Flags and codes have too few values for that, so they may
    /// only differ from the previous one.
    fn make_distinct(&mut self, field: &Field, ty: Type, datum: &mut Datum) {
        let mut earlier = self.taken.iter().filter(|(other, _)| *other == ty).map(|(_, value)| value);
        let candidates = self.alternatives(field, datum);
        let unused = candidates.iter().find(|candidate| earlier.clone().all(|value| value != *candidate));
        let previous = earlier.next_back();
        if let Some(chosen) = unused.or_else(|| candidates.iter().find(|candidate| Some(*candidate) != previous)) {
            datum.clone_from(chosen);
        }
        self.taken.push((ty, datum.clone()));
    }

    /// The values that suit a field, starting with the usual one.
    fn alternatives(&self, field: &Field, usual: &Datum) -> Vec<Datum> {
        let numbers = (1..=i8::MAX.cast_unsigned()).take(self.taken.len() + 1);
        let others: Vec<Datum> = match (usual, self.codes(field)) {
            (Datum::Bool(flag), _) => vec![Datum::Bool(!flag)],
            (Datum::Int(_), Some(known)) => {
                known.codes.iter().filter(|known| known.code >= 0).map(|known| Datum::Int(known.code)).collect()
            }
            (Datum::Int(_), None) => numbers.map(|number| Datum::Int(number.into())).collect(),
            (Datum::Float(usual), _) => numbers.map(|number| Datum::Float(usual + f64::from(number))).collect(),
            (Datum::Uuid(usual), _) => {
                numbers.map(|number| Datum::Uuid(usual.map(|byte| byte.wrapping_add(number)))).collect()
            }
            (Datum::String(Some(usual)), _) => {
                numbers.map(|number| Datum::String(Some([usual, format!("-{number}").as_bytes()].concat()))).collect()
            }
            (Datum::Bytes(Some(usual)), _) if self.catalog.payloads(&field.path).is_empty() => {
                numbers.map(|number| Datum::Bytes(Some([usual.as_slice(), &[number]].concat()))).collect()
            }
            _ => Vec::new(),
        };
        [usual.clone()].into_iter().chain(others).collect()
    }

    fn set_trap(&self, field: &Field, ty: Type, datum: &mut Datum, is_nullable: bool) {
        let long = if is_compact(ty) { LONG_COMPACT } else { LONG_FIXED };
        let is_code = self.codes(field).is_some();
        match (self.trap, datum) {
            (Trap::NullValues, Datum::String(value) | Datum::Bytes(value) | Datum::Records(value)) if is_nullable => {
                *value = None;
            }
            (_, Datum::String(Some(text))) => *text = self.trap.text(text, long),
            (Trap::EmptyValues, Datum::Bytes(Some(bytes)) | Datum::Records(Some(bytes))) => bytes.clear(),
            (Trap::LongValues, Datum::Bytes(Some(bytes))) if !has_own_format(self.catalog, field) => {
                *bytes = binary(long);
            }
            (Trap::UnknownCodes, Datum::Int(number)) if is_code => *number = extreme(ty, true),
            (Trap::HighestNumbers, Datum::Int(number)) if !is_code => *number = extreme(ty, true),
            (Trap::LowestNumbers, Datum::Int(number)) if !is_code => *number = extreme(ty, false),
            (Trap::HighestNumbers, Datum::Float(number)) => *number = f64::MAX,
            (Trap::LowestNumbers, Datum::Float(number)) => *number = f64::MIN,
            // Doubles of this size are even.
            (Trap::LargeInt64, Datum::Int(number)) if ty == Type::Int64 => {
                *number = (WITNESS + 2 * self.taken.len() as u64).cast_signed();
            }
            _ => {}
        }
    }

    /// The enumeration of a field whose values are all codes. Other enumerations only name special numbers, such as -1.
    fn codes(&self, field: &Field) -> Option<&Enumeration> {
        let known = self.catalog.enumerations().get(field.enumeration?)?;
        let has_ordinary_code = known.codes.iter().any(|known| (1..=i8::MAX.into()).contains(&known.code));
        has_ordinary_code.then_some(known)
    }
}
