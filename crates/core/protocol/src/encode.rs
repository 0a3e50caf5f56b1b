//! Encoding of messages: minimal, typical and random instances, and decoded messages.
//!
//! An [`Instance`] contains the values of a struct. [`frame`] encodes a request or response with size and header;
//! [`payload`] encodes data embedded in messages, records or files. A [`Collector`] turns a decoded message back into
//! instances, and [`exported_message`] is the inverse of `kafkascope export`.
//!
//! The encoding is canonical, as in Kafka's own classes: variable-length integers are as short as possible, and
//! booleans and presence bytes are 0 or 1. Other writers may produce different bytes for the same values.

mod batch;
mod collect;
mod compress;
mod encoded;
mod error;
mod example;
mod exchange;
mod identity;
mod json;
mod keys;
mod message;
mod message_set;
mod minimal;
mod path;
pub mod precision;
mod random;
mod reconcile;
mod review;
mod value;
mod write;

pub use batch::{CONTROL, DELETE_HORIZON, LOG_APPEND_TIME, Record, RecordBatch, TRANSACTIONAL};
pub use collect::Collector;
pub use compress::compress;
pub use encoded::{EncodedMessage, Omitted};
pub use error::EncodeError;
pub use example::{ExampleFields, example, example_frame, tagged_example_frame};
pub use exchange::{PlacedMessage, exported_messages};
pub use json::from_json;
pub use keys::{is_same_name, is_spelling};
pub use message::{MessageType, exported_message, typed_message};
pub use message_set::LegacyMessage;
pub use minimal::{minimal, newest_magic};
pub use path::PathStep;
pub use random::{RandomOptions, random, random_frame};
pub use reconcile::PayloadJson;
pub use value::{Json, Object};
pub use write::{Header, encode, frame, frame_from_instances, minimal_frame, payload, prefix, primitive};

use crate::protocol::{Plan, Type};
pub use crate::wire::write::{uvarint, uvarlong, varlong};

/// A value of any type. `None` is null.
#[derive(Debug, Clone, PartialEq)]
pub enum Datum {
    /// `bool`
    Bool(bool),
    /// Integer of any width and signedness.
    Int(i64),
    /// `float64`
    Float(f64),
    /// `uuid`, most significant byte first.
    Uuid([u8; 16]),
    /// `string`. Should be UTF-8, but isn't checked.
    String(Option<Vec<u8>>),
    /// `bytes`
    Bytes(Option<Vec<u8>>),
    /// `records`: encoded record batches.
    Records(Option<Vec<u8>>),
    /// Struct.
    Struct(Option<Instance>),
    /// Array.
    Array(Option<Vec<Datum>>),
}

impl Datum {
    /// Creates a string value.
    pub fn text(text: &str) -> Self {
        Self::String(Some(text.as_bytes().to_vec()))
    }
}

/// The values of a struct.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Instance {
    /// Values of the untagged fields, in the order of [`Plan::untagged`].
    pub fields: Vec<Datum>,
    /// The tagged fields that are present, in wire order. Kafka sorts them by tag.
    pub tagged: Vec<Tagged>,
}

/// A tagged field.
#[derive(Debug, Clone, PartialEq)]
pub enum Tagged {
    /// Tag and value of a field in the schema.
    Known(u32, Datum),
    /// Tag and raw bytes of a field that isn't in the schema.
    Unknown(u32, Vec<u8>),
}

impl Tagged {
    /// The tag, which identifies the field in its struct.
    pub fn tag(&self) -> u32 {
        match self {
            Self::Known(tag, _) | Self::Unknown(tag, _) => *tag,
        }
    }
}

impl Instance {
    /// Finds a value by its path, such as `topics[0].name`, with names as in JSON output. `None` if this version has no
    /// such field, the array no such element, or the tagged field is absent.
    pub fn at_mut(&mut self, plan: &Plan, path: &str) -> Option<&mut Datum> {
        let (mut instance, mut of) = (self, plan.top());
        let mut steps = path.split('.').peekable();
        loop {
            let step = steps.next()?;
            let (key, indices) = step.split_once('[').unwrap_or((step, ""));
            let position = plan.untagged(of).iter().position(|field| field.key() == key);
            let (mut ty, mut datum) = if let Some(index) = position {
                (plan.untagged(of).get(index)?.ty, instance.fields.get_mut(index)?)
            } else {
                let field = plan.tagged(of).iter().find(|field| field.key() == key)?;
                let known = instance.tagged.iter_mut().find_map(|tagged| match tagged {
                    Tagged::Known(tag, datum) if Some(*tag) == field.tag => Some(datum),
                    _ => None,
                });
                (field.ty, known?)
            };
            for index in indices.split('[').filter(|index| !index.is_empty()) {
                let index: usize = index.strip_suffix(']')?.parse().ok()?;
                let (Type::Array(id) | Type::CompactArray(id), Datum::Array(Some(elements))) = (ty, datum) else {
                    return None;
                };
                ty = plan.element(id).ty;
                datum = elements.get_mut(index)?;
            }
            if steps.peek().is_none() {
                return Some(datum);
            }
            let (Type::Struct(id), Datum::Struct(Some(inner))) = (ty, datum) else { return None };
            of = plan.structure(id);
            instance = inner;
        }
    }
}

#[cfg(test)]
mod tests;
