//! Instances with what decoders get wrong: nulls, tagged fields, extreme numbers, lengths of two bytes, several elements.
//!
//! Their encoding is valid and canonical, but their values make no sense to a broker.

use kafkascope_protocol::encode::{
    Datum, Header, Instance, LegacyMessage, Record, RecordBatch, Tagged, frame, newest_magic,
};
use kafkascope_protocol::protocol::{
    ApiKey, Catalog, Field, PayloadCondition, PayloadSchema, Plan, Side, Struct, Type,
};

/// The shortest length whose compact form, which adds one, takes two bytes.
pub(super) const LONG_COMPACT: usize = 127;
/// The shortest length of a fixed size in which two bytes count.
pub(super) const LONG_FIXED: usize = 256;
/// A tag that takes two bytes, and that Kafka is far from using.
pub(super) const UNKNOWN_TAG: u32 = 300;
/// Its halves differ, are negative as numbers, and have both characters in base64url that base64 lacks.
const UUID: u128 = 0xfbff_bf03_0405_0607_8809_0a0b_0c0d_0e0f;

/// Encodes a request or response with edge cases. `None` if the version is unknown.
pub(super) fn edges_frame(catalog: &Catalog, key: ApiKey, side: Side, version: i16) -> Option<Vec<u8>> {
    let plan = catalog.api_plan(key, side, version)?;
    let tagged = if catalog.header_for(plan, side)?.flexible { vec![unknown_tag()] } else { Vec::new() };
    let header = Header { correlation_id: i32::MAX, client_id: None, tagged };
    let body = Edges { catalog, plan }.instance(plan.top(), Filling::Outer);
    frame(catalog, key, side, version, &header, &body).ok()
}

/// How a value is filled. An array has a full and a sparse element, so each field in it is seen in both ways, and the
/// size of a message stays proportional to its schema.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Filling {
    /// Long values and all tagged fields. Nothing is null.
    Full,
    /// Null where that is allowed, otherwise empty, and no tagged fields.
    Sparse,
    /// A field outside of arrays occurs only once. It is null where that is allowed, and otherwise full.
    Outer,
}

struct Edges<'c> {
    catalog: &'c Catalog,
    plan: &'c Plan,
}

impl Edges<'_> {
    fn instance(&self, of: &Struct, filling: Filling) -> Instance {
        let fields = self.plan.untagged(of).iter().enumerate().map(|(position, field)| {
            // Neighbors get opposite extremes, so that swapping them is noticed.
            let is_highest = position.is_multiple_of(2) != (filling == Filling::Sparse);
            self.datum(field, field.ty, filling, is_highest)
        });
        let has_tags = of.flexible && filling != Filling::Sparse;
        Instance { fields: fields.collect(), tagged: if has_tags { self.tagged_fields(of) } else { Vec::new() } }
    }

    fn tagged_fields(&self, of: &Struct) -> Vec<Tagged> {
        let mut tagged = Vec::new();
        for field in self.plan.tagged(of) {
            // Kafka doesn't write a tagged field that has its default.
            let highest = self.datum(field, field.ty, Filling::Full, true);
            let datum =
                if is_default(field, &highest) { self.datum(field, field.ty, Filling::Full, false) } else { highest };
            tagged.extend(field.tag.map(|tag| Tagged::Known(tag, datum)));
        }
        if self.plan.tagged_field(of, UNKNOWN_TAG).is_none() && !of.refuses_tag(UNKNOWN_TAG) {
            tagged.push(unknown_tag());
        }
        tagged.sort_by_key(Tagged::tag);
        tagged
    }

    /// A value of a field, or of an element if `ty` isn't the type of the field.
    fn datum(&self, field: &Field, ty: Type, filling: Filling, is_highest: bool) -> Datum {
        let is_null = field.nullable && ty == field.ty && filling != Filling::Full;
        let is_compact = is_compact(ty);
        let length = match filling {
            Filling::Sparse => 0,
            _ if is_compact => LONG_COMPACT,
            _ => LONG_FIXED,
        };
        match ty {
            Type::Bool => Datum::Bool(is_highest),
            Type::Float64 => Datum::Float(if is_highest { f64::MAX } else { -f64::MIN_POSITIVE }),
            Type::Uuid => Datum::Uuid(if filling == Filling::Sparse { [0; 16] } else { UUID.to_be_bytes() }),
            Type::String | Type::CompactString => Datum::String((!is_null).then(|| text(field.key(), length))),
            Type::Bytes | Type::CompactBytes => {
                let length = if has_own_format(self.catalog, field) { 0 } else { length };
                Datum::Bytes((!is_null).then(|| binary(length)))
            }
            Type::Records | Type::CompactRecords => Datum::Records((!is_null).then(|| self.records(filling))),
            Type::Struct(id) => Datum::Struct((!is_null).then(|| self.instance(self.plan.structure(id), filling))),
            Type::Array(id) | Type::CompactArray(id) => {
                Datum::Array((!is_null).then(|| self.elements(field, self.plan.element(id).ty, filling, is_compact)))
            }
            _ => Datum::Int(extreme(ty, is_highest)),
        }
    }

    fn elements(&self, field: &Field, ty: Type, filling: Filling, is_compact: bool) -> Vec<Datum> {
        if filling == Filling::Sparse {
            return Vec::new();
        }
        let mut elements =
            vec![self.datum(field, ty, Filling::Full, true), self.datum(field, ty, Filling::Sparse, false)];
        // Only numbers are small enough for a count of two bytes.
        if is_compact && matches!(elements.first(), Some(Datum::Int(_))) {
            elements.extend((0..).map(Datum::Int).take(LONG_COMPACT - elements.len()));
        }
        elements
    }

    /// A record with a null key and a long value, and one with an empty key and a null value.
    fn records(&self, filling: Filling) -> Vec<u8> {
        const TIMESTAMP: i64 = 1_700_000_000_000;
        if filling == Filling::Sparse {
            return Vec::new();
        }
        let headers = vec![(b"null".to_vec(), None), (Vec::new(), Some(Vec::new()))];
        let records = vec![
            Record { value: Some(binary(LONG_FIXED)), headers, ..Record::default() },
            // A decoder that reads this delta as 32 bits, or without its sign, gets another time.
            Record { key: Some(Vec::new()), timestamp_delta: i64::from(i32::MIN) - 1, ..Record::default() },
        ];
        let timestamp = match newest_magic(self.plan) {
            0 => None,
            1 => Some(TIMESTAMP),
            _ => return RecordBatch::new(0, TIMESTAMP, records).encode(),
        };
        let messages = (0..).zip(records).map(|(offset, Record { key, value, .. })| LegacyMessage {
            offset,
            attributes: 0,
            timestamp,
            key,
            value,
        });
        messages.flat_map(|message| message.encode()).collect()
    }
}

pub(super) fn unknown_tag() -> Tagged {
    Tagged::Unknown(UNKNOWN_TAG, binary(3))
}

/// Whether arbitrary bytes in this field would make the message malformed, as in an envelope.
pub(super) fn has_own_format(catalog: &Catalog, field: &Field) -> bool {
    let mut payloads = catalog.payloads(&field.path).iter();
    payloads.any(|payload| payload.condition == PayloadCondition::Always && payload.schema != PayloadSchema::TOKEN)
}

pub(super) fn is_compact(ty: Type) -> bool {
    matches!(ty, Type::CompactString | Type::CompactBytes | Type::CompactRecords | Type::CompactArray(_))
}

fn is_default(field: &Field, datum: &Datum) -> bool {
    let json = match datum {
        Datum::Bool(flag) => flag.to_string(),
        Datum::Int(number) => number.to_string(),
        _ => return false,
    };
    field.default_json.as_deref() == Some(json.as_str())
}

/// The highest or lowest number of a type.
pub(super) fn extreme(ty: Type, is_highest: bool) -> i64 {
    let (lowest, highest) = match ty {
        Type::Int8 => (i8::MIN.into(), i8::MAX.into()),
        Type::Int16 => (i16::MIN.into(), i16::MAX.into()),
        Type::Uint16 => (0, u16::MAX.into()),
        Type::Int32 | Type::Varint => (i32::MIN.into(), i32::MAX.into()),
        Type::Uint32 => (0, u32::MAX.into()),
        _ => (i64::MIN, i64::MAX),
    };
    if is_highest { highest } else { lowest }
}

/// Text of `length` bytes that starts with a name, and has characters of two, three and four bytes.
fn text(name: &str, length: usize) -> Vec<u8> {
    let mut text = format!("{name}-\u{e9}\u{20ac}\u{1f600}");
    text.truncate(text.floor_char_boundary(length));
    let mut bytes = text.into_bytes();
    bytes.resize(length, b'.');
    bytes
}

/// Bytes that count down from 255, so they aren't UTF-8.
pub(super) fn binary(length: usize) -> Vec<u8> {
    (0..=u8::MAX).rev().cycle().take(length).collect()
}
