//! The fields of a record that are computed: its size and its age.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Member, Scope, Value};
use kafkascope_protocol::protocol::Field;

/// In nanoseconds, when it was captured at `time`. `None` without a timestamp.
#[inline]
pub fn age(timestamp: i64, time: Time) -> Option<i64> {
    (timestamp >= 0).then(|| time.nanoseconds().saturating_sub(timestamp.saturating_mul(Time::MILLISECOND)))
}

/// What a value in a record adds to its size. `keys` are those of the enclosing fields.
pub fn size_of(member: Member<'_>, value: Value<'_>, keys: &[&str]) -> u32 {
    let length = match value {
        Value::Bytes(Some(bytes)) => bytes.len() as u32,
        Value::Withheld(length) => length,
        _ => return 0,
    };
    if member.field().is_some_and(Field::is_record_part) || matches!(keys, [.., "records", "headers"]) {
        length
    } else {
        0
    }
}

/// Whether an open scope in a batch is a record.
pub fn is_record(scope: &Scope<'_>, keys: &[&str]) -> bool {
    matches!((scope, keys), (Scope::LegacyRecord, _) | (Scope::Struct(Member::Element(..), _), [.., "records"]))
}
