//! Recognizes 64-bit integers that went through a double, as they do in jq 1.6 and JavaScript.
//!
//! Such tools print the shortest digits that identify the double, and fill up with zeros. About one in a thousand large
//! integers has that form by chance. `export` adds [`WITNESS`] to a message with one of them, which no such tool leaves
//! intact.

use super::value::{Json, Object};

/// From here on, several integers share a double.
const FIRST_AMBIGUOUS: u64 = 1 << 53;

/// The smallest integer that no double can hold.
pub const WITNESS: u64 = FIRST_AMBIGUOUS + 1;

/// Whether a double may have rounded the number.
#[inline]
pub fn is_large(number: i64) -> bool {
    number.unsigned_abs() >= FIRST_AMBIGUOUS
}

/// Whether a large integer has the digits of a double.
#[cold]
#[expect(clippy::cast_precision_loss, reason = "the loss is what is tested")]
pub fn has_digits_of_double(number: i64) -> bool {
    (number as f64).to_string() == number.to_string()
}

/// Whether a value is a number that may be the result of rounding an integer.
pub(super) fn looks_rounded(json: &Json) -> bool {
    match json.as_i64() {
        Some(number) => is_large(number) && has_digits_of_double(number),
        None => json.as_f64().is_some_and(|number| is_large(number as i64)),
    }
}

/// Whether a message has an integer that wouldn't have survived rounding.
pub(super) fn has_witness(message: &Object) -> bool {
    message.iter().any(|(_, json)| contains_witness(json))
}

fn contains_witness(json: &Json) -> bool {
    match json {
        Json::Object(members) => has_witness(members),
        Json::Array(elements) => elements.iter().any(contains_witness),
        _ => json.as_i64().is_some_and(|number| is_large(number) && !has_digits_of_double(number)),
    }
}
