//! Follows the decoder through a message, its batches and their records, for filters, groupings and columns.

use arrayvec::ArrayVec;
use kafkascope_protocol::dissect::{Member, Scope, Value};
use kafkascope_protocol::protocol;

use super::JsonPath;

/// Maximum depth of nested fields; the decoder has the same.
const MAX_DEPTH: usize = 64;

/// Where in a message the decoder is. A visitor passes on each scope that it enters and leaves.
#[derive(Debug, Default)]
pub struct Cursor<'p> {
    keys: ArrayVec<&'p str, MAX_DEPTH>,
    is_in_message_header: bool,
    /// The array that was entered last.
    array: Option<&'p protocol::Field>,
}

impl<'p> Cursor<'p> {
    #[inline]
    pub fn enter(&mut self, scope: &Scope<'p>) {
        match scope {
            Scope::Header(..) => self.is_in_message_header = true,
            Scope::Array(member, ..) => self.array = member.field(),
            _ => {}
        }
        if let Some(key) = key_of(scope) {
            // Paths that are too long can't match.
            let _ = self.keys.try_push(key);
        }
    }

    #[inline]
    pub fn leave(&mut self, scope: &Scope<'p>) {
        if let Scope::Header(..) = scope {
            self.is_in_message_header = false;
        }
        if key_of(scope).is_some() {
            self.keys.pop();
        }
    }

    /// The keys of the enclosing fields, as in JSON output.
    #[inline]
    pub fn keys(&self) -> &[&'p str] {
        &self.keys
    }

    /// Whether a path leads to the field `key` of the current struct or, without a key, to the current scope.
    #[inline]
    pub fn is_at(&self, path: &JsonPath, key: Option<&'p str>) -> bool {
        path.leads_to(self.keys.iter().copied().chain(key))
    }

    /// The field of a value. For an element of an array, this is the array.
    #[inline]
    pub fn field_of(&self, member: Member<'p>) -> Option<&'p protocol::Field> {
        member.field().or(self.array)
    }

    /// Whether the decoder is in the header of the request or response, which no path leads into.
    #[inline]
    pub fn is_in_message_header(&self) -> bool {
        self.is_in_message_header
    }

    #[inline]
    pub fn is_in_record_header(&self) -> bool {
        matches!(self.keys(), [.., "records", "headers"])
    }

    /// Whether the current scope, which must be in a batch, is a record.
    #[inline]
    pub fn is_record(&self, scope: &Scope<'_>) -> bool {
        match scope {
            Scope::LegacyRecord => true,
            Scope::Struct(Member::Element(..), _) => matches!(self.keys(), [.., "records"]),
            _ => false,
        }
    }

    /// What a value adds to the size of its record, which counts the key, the value and the headers.
    pub fn record_bytes(&self, member: Member<'_>, value: Value<'_>) -> u32 {
        let length = match value {
            Value::Bytes(Some(bytes)) => bytes.len() as u32,
            Value::Withheld(length) => length,
            _ => return 0,
        };
        let is_key_or_value = member.field().is_some_and(protocol::Field::is_record_part);
        if is_key_or_value || self.is_in_record_header() { length } else { 0 }
    }
}

/// The key of a scope in JSON output, if it has one.
#[inline]
fn key_of<'p>(scope: &Scope<'p>) -> Option<&'p str> {
    let (Scope::Struct(member, _) | Scope::Array(member, ..) | Scope::Records(member, _) | Scope::Payload(member, _)) =
        scope
    else {
        return matches!(scope, Scope::LegacyRecord).then_some("records");
    };
    // JSON has the messages in a compressed one as the records of a batch.
    member.field().filter(|field| &*field.path != "MessageSet.Messages").map(protocol::Field::key)
}
