//! The encoder, the inverse of the decoder in `dissect`.

use std::borrow::Cow;

use super::error::{EncodeError, mismatch, too_long};
use super::{Datum, Instance, Tagged, minimal};
use crate::protocol::{ApiKey, Catalog, Field, Plan, Prefix, Side, Struct, StructId, Type};
use crate::wire::write::{uvarint, varlong};

type Written = Result<(), EncodeError>;

/// Encodes the body of a message.
pub fn encode(plan: &Plan, instance: &Instance) -> Result<Vec<u8>, EncodeError> {
    let mut writer = Writer::new(plan);
    writer.members(plan.top(), instance)?;
    Ok(writer.out)
}

/// The variable parts of a header. API key and version are taken from the message.
#[derive(Debug, Clone, PartialEq)]
pub struct Header {
    /// Number that matches a response to its request.
    pub correlation_id: i32,
    /// Name that the client gave itself. Ignored for responses.
    pub client_id: Option<Vec<u8>>,
    /// Tagged fields. Must be empty for inflexible versions.
    pub tagged: Vec<Tagged>,
}

impl Default for Header {
    fn default() -> Self {
        Self { correlation_id: 0, client_id: Some(Vec::new()), tagged: Vec::new() }
    }
}

impl Header {
    /// The values of all header fields. `plan` is that of the header, `key` and `version` are those of the message.
    pub fn instance(&self, plan: &Plan, key: ApiKey, version: i16) -> Instance {
        let mut instance = minimal(plan);
        for (field, datum) in plan.untagged(plan.top()).iter().zip(&mut instance.fields) {
            match &*field.name {
                "RequestApiKey" => *datum = Datum::Int(key.0.into()),
                "RequestApiVersion" => *datum = Datum::Int(version.into()),
                "CorrelationId" => *datum = Datum::Int(self.correlation_id.into()),
                "ClientId" => *datum = Datum::String(self.client_id.clone()),
                _ => {}
            }
        }
        instance.tagged.clone_from(&self.tagged);
        instance
    }
}

/// Encodes a request or response: size, header, body.
pub fn frame(
    catalog: &Catalog,
    key: ApiKey,
    side: Side,
    version: i16,
    header: &Header,
    body: &Instance,
) -> Result<Vec<u8>, EncodeError> {
    let body_plan = catalog.api_plan(key, side, version);
    let Some((plan, header_plan)) = body_plan.and_then(|plan| Some((plan, catalog.header_for(plan, side)?))) else {
        return Err(EncodeError::UnknownMessage { key, side, version });
    };
    frame_from_instances((header_plan, &header.instance(header_plan, key, version)), (plan, body))
}

/// Like [`frame`], with plans and header values supplied by the caller.
pub fn frame_from_instances(header: (&Plan, &Instance), body: (&Plan, &Instance)) -> Result<Vec<u8>, EncodeError> {
    let header = encode(header.0, header.1)?;
    let body = encode(body.0, body.1)?;
    with_size(&[&header, &body])
}

/// Joins the parts of a frame, after their total size.
pub(super) fn with_size(parts: &[&[u8]]) -> Result<Vec<u8>, EncodeError> {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let Ok(size) = i32::try_from(length) else { return too_long(length, 4) };
    let mut frame = size.to_be_bytes().to_vec();
    for part in parts {
        frame.extend_from_slice(part);
    }
    Ok(frame)
}

/// Encodes data embedded in messages, records or files: the numbers that precede it (see [`prefix`]) and its values.
pub fn payload(plan: &Plan, prefix: &[i64], body: &Instance) -> Result<Vec<u8>, EncodeError> {
    Ok([encode_prefix(plan, prefix)?, encode(plan, body)?].concat())
}

pub(super) fn encode_prefix(plan: &Plan, prefix: &[i64]) -> Result<Vec<u8>, EncodeError> {
    let mut writer = Writer::new(plan);
    let expected = match plan.prefix() {
        Prefix::None => 0,
        Prefix::Int16(_) => 1,
        Prefix::Uvarints(names) => names.len(),
    };
    if prefix.len() != expected {
        return mismatch("the prefix of this kind of message");
    }
    for &number in prefix {
        match (plan.prefix(), i16::try_from(number), u32::try_from(number)) {
            (Prefix::Int16(_), Ok(number), _) => writer.out.extend(number.to_be_bytes()),
            (Prefix::Uvarints(_), _, Ok(number)) => uvarint(&mut writer.out, number),
            _ => return mismatch("a number within the prefix's range"),
        }
    }
    Ok(writer.out)
}

/// The numbers that Kafka writes before a payload; empty if there are none.
pub fn prefix(plan: &Plan) -> Vec<i64> {
    let record_type = i64::from(plan.api_key.unwrap_or_default());
    match plan.prefix() {
        Prefix::None => Vec::new(),
        Prefix::Int16("record_type") => vec![record_type],
        Prefix::Int16(_) => vec![plan.version.into()],
        // The frame version is always 1 (KIP-631).
        Prefix::Uvarints(_) => vec![1, record_type, plan.version.into()],
    }
}

pub(super) struct Writer<'p> {
    plan: &'p Plan,
    out: Vec<u8>,
}

impl<'p> Writer<'p> {
    pub(super) fn new(plan: &'p Plan) -> Self {
        Self { plan, out: Vec::new() }
    }

    pub(super) fn finish(self) -> Vec<u8> {
        self.out
    }

    fn members(&mut self, of: &Struct, instance: &Instance) -> Written {
        let fields = self.plan.untagged(of);
        if fields.len() != instance.fields.len() {
            return mismatch("the fields of this version");
        }
        for (field, datum) in fields.iter().zip(&instance.fields) {
            self.value(field.ty, Some(field), datum).map_err(|error| error.inside(field.key()))?;
        }
        self.end_struct(of, &instance.tagged)
    }

    /// Writes what follows the untagged fields.
    pub(super) fn end_struct(&mut self, of: &Struct, tagged: &[Tagged]) -> Written {
        if of.flexible {
            self.tagged_fields(of, tagged)
        } else if tagged.is_empty() {
            Ok(())
        } else {
            mismatch("no tagged fields")
        }
    }

    fn tagged_fields(&mut self, of: &Struct, tagged: &[Tagged]) -> Written {
        let Ok(count) = u32::try_from(tagged.len()) else { return too_long(tagged.len(), 4) };
        uvarint(&mut self.out, count);
        for one in tagged {
            let bytes = match one {
                Tagged::Unknown(_, bytes) => Cow::Borrowed(bytes),
                Tagged::Known(tag, datum) => {
                    let Some(field) = self.plan.tagged_field(of, *tag) else {
                        return mismatch("a tag of this version");
                    };
                    let mut inner = Writer::new(self.plan);
                    inner.value(field.ty, Some(field), datum).map_err(|error| error.inside(field.key()))?;
                    Cow::Owned(inner.out)
                }
            };
            uvarint(&mut self.out, one.tag());
            let Ok(size) = u32::try_from(bytes.len()) else { return too_long(bytes.len(), 4) };
            uvarint(&mut self.out, size);
            self.out.extend(&*bytes);
        }
        Ok(())
    }

    pub(super) fn value(&mut self, ty: Type, field: Option<&Field>, datum: &Datum) -> Written {
        match (ty, datum) {
            (Type::Struct(id), Datum::Struct(instance)) => self.structure(id, field, instance.as_ref()),
            (Type::Array(id) | Type::CompactArray(id), Datum::Array(elements)) => {
                self.array_length(ty, elements.as_ref().map(Vec::len))?;
                self.elements(self.plan.element(id).ty, elements.iter().flatten())
            }
            _ => primitive(&mut self.out, ty, datum),
        }
    }

    /// Nullable structs are preceded by a presence marker: an int8, or a uvarint in tagged fields.
    pub(super) fn presence(&mut self, field: Option<&Field>, is_present: bool) {
        if let Some(field) = field.filter(|field| field.nullable) {
            self.out.push(match (is_present, field.tag) {
                (true, _) => 1,
                (false, Some(_)) => 0,
                (false, None) => 0xff,
            });
        }
    }

    fn structure(&mut self, id: StructId, field: Option<&Field>, instance: Option<&Instance>) -> Written {
        self.presence(field, instance.is_some());
        match instance {
            Some(instance) => self.members(self.plan.structure(id), instance),
            None if field.is_some_and(|field| field.nullable) => Ok(()),
            None => mismatch("a struct, not null"),
        }
    }

    fn elements<'d>(&mut self, ty: Type, elements: impl Iterator<Item = &'d Datum>) -> Written {
        for (index, element) in elements.enumerate() {
            self.value(ty, None, element).map_err(|error| error.at(index))?;
        }
        Ok(())
    }

    pub(super) fn array_length(&mut self, ty: Type, length: Option<usize>) -> Written {
        let write = if matches!(ty, Type::CompactArray(_)) { length_compact } else { length32 };
        write(&mut self.out, length)
    }
}

/// Appends a value of one of Kafka's types that is neither a struct nor an array.
pub fn primitive(out: &mut Vec<u8>, ty: Type, datum: &Datum) -> Written {
    match (ty, datum) {
        (Type::Bool, Datum::Bool(value)) => out.push(u8::from(*value)),
        (Type::Float64, Datum::Float(value)) => out.extend(value.to_be_bytes()),
        (Type::Uuid, Datum::Uuid(bytes)) => out.extend(bytes),
        (_, Datum::Int(number)) => return integer(out, ty, *number),
        (Type::String, Datum::String(bytes)) => {
            length16(out, bytes.as_deref())?;
            out.extend(bytes.iter().flatten());
        }
        (Type::Bytes, Datum::Bytes(bytes)) | (Type::Records, Datum::Records(bytes)) => {
            length32(out, bytes.as_ref().map(Vec::len))?;
            out.extend(bytes.iter().flatten());
        }
        (Type::CompactString, Datum::String(bytes))
        | (Type::CompactBytes, Datum::Bytes(bytes))
        | (Type::CompactRecords, Datum::Records(bytes)) => {
            length_compact(out, bytes.as_ref().map(Vec::len))?;
            out.extend(bytes.iter().flatten());
        }
        _ => return mismatch(ty.as_str()),
    }
    Ok(())
}

fn integer(out: &mut Vec<u8>, ty: Type, number: i64) -> Written {
    fn fit<T: TryFrom<i64>>(ty: Type, number: i64) -> Result<T, EncodeError> {
        T::try_from(number).or_else(|_| mismatch(ty.as_str()))
    }
    match ty {
        Type::Int8 => out.extend(fit::<i8>(ty, number)?.to_be_bytes()),
        Type::Int16 => out.extend(fit::<i16>(ty, number)?.to_be_bytes()),
        Type::Uint16 => out.extend(fit::<u16>(ty, number)?.to_be_bytes()),
        Type::Int32 => out.extend(fit::<i32>(ty, number)?.to_be_bytes()),
        Type::Uint32 => out.extend(fit::<u32>(ty, number)?.to_be_bytes()),
        Type::Int64 => out.extend(number.to_be_bytes()),
        Type::Varint => varlong(out, fit::<i32>(ty, number)?.into()),
        Type::Varlong => varlong(out, number),
        _ => return mismatch(ty.as_str()),
    }
    Ok(())
}

fn length16(out: &mut Vec<u8>, bytes: Option<&[u8]>) -> Written {
    let length = match bytes.map(<[u8]>::len) {
        None => -1,
        Some(length) => i16::try_from(length).or_else(|_| too_long(length, 2))?,
    };
    out.extend(length.to_be_bytes());
    Ok(())
}

fn length32(out: &mut Vec<u8>, length: Option<usize>) -> Written {
    let length = match length {
        None => -1,
        Some(length) => i32::try_from(length).or_else(|_| too_long(length, 4))?,
    };
    out.extend(length.to_be_bytes());
    Ok(())
}

fn length_compact(out: &mut Vec<u8>, length: Option<usize>) -> Written {
    let plus_one = match length {
        None => 0,
        Some(length) => i32::try_from(length).or_else(|_| too_long(length, 5))?.cast_unsigned() + 1,
    };
    uvarint(out, plus_one);
    Ok(())
}

/// Encodes the minimal instance of a request or response, with an empty client id and correlation id 0. `None` if the
/// version is unknown.
pub fn minimal_frame(catalog: &Catalog, key: ApiKey, side: Side, version: i16) -> Option<Vec<u8>> {
    let body = minimal(catalog.api_plan(key, side, version)?);
    frame(catalog, key, side, version, &Header::default(), &body).ok()
}
