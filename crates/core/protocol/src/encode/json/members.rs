//! Reads single values and members of JSON objects. Errors about a member have its key as their path.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::encode::error::{EncodeError, mismatch};
use crate::encode::precision::is_large;
use crate::encode::value::{Json, Object};

pub(crate) type Converted<T> = Result<T, EncodeError>;

/// What is expected in place of a withheld secret.
pub(crate) const SECRET: &str = "the value, which was withheld";

#[cold]
pub(crate) fn wrong<T>(key: &str, expected: &'static str) -> Converted<T> {
    mismatch(expected).map_err(|error: EncodeError| error.inside(key))
}

/// A string, unless it is the replacement for a withheld secret.
pub(crate) fn text<'j>(json: &'j Json, expected: &'static str) -> Converted<&'j str> {
    match json.as_str() {
        Some(text) if text.starts_with("<withheld: ") && text.ends_with(" bytes>") => mismatch(SECRET),
        Some(text) => Ok(text),
        None => mismatch(expected),
    }
}

pub(crate) fn base64(json: &Json) -> Converted<Vec<u8>> {
    STANDARD.decode(text(json, "base64")?).or_else(|_| mismatch("base64"))
}

pub(crate) fn bytes(object: &Object, key: &str) -> Converted<Option<Vec<u8>>> {
    object.get(key).map(base64).transpose().map_err(|error| error.inside(key))
}

/// A key or value of a record: text, or base64 under a key that says so.
pub(crate) fn content(object: &Object, key: &str) -> Converted<Option<Vec<u8>>> {
    match object.get(key) {
        None | Some(Json::Null) => bytes(object, &format!("{key}Base64")),
        Some(json) => Ok(Some(text(json, "a string").map_err(|error| error.inside(key))?.into())),
    }
}

/// A whole number, also if it is written as `1.0` or `1e3`.
pub(crate) fn integer(json: &Json) -> Option<i64> {
    if let Some(number) = json.as_i64() {
        return Some(number);
    }
    let number = json.as_f64()?;
    let is_exact = number.fract() == 0.0 && !is_large(number as i64);
    is_exact.then_some(number as i64)
}

/// Like [`integer`], or its digits as a string, which no tool rounds.
pub(crate) fn int64(json: &Json) -> Option<i64> {
    match json {
        Json::String(digits) => digits.parse().ok(),
        _ => integer(json),
    }
}

pub(crate) fn number<T: TryFrom<i64>>(object: &Object, key: &str) -> Converted<Option<T>> {
    let Some(json) = object.get(key) else { return Ok(None) };
    match int64(json).map(T::try_from) {
        Some(Ok(number)) => Ok(Some(number)),
        _ => wrong(key, "a number in range"),
    }
}

/// Converts each object of an array, which may be missing.
pub(crate) fn objects<T>(
    object: &Object,
    key: &str,
    mut convert: impl FnMut(&Object) -> Converted<T>,
) -> Converted<Vec<T>> {
    let elements = match object.get(key) {
        None | Some(Json::Null) => return Ok(Vec::new()),
        Some(Json::Array(elements)) => elements,
        Some(_) => return wrong(key, "an array"),
    };
    let mut converted = Vec::with_capacity(elements.len());
    for (index, element) in elements.iter().enumerate() {
        let result = element.as_object().map_or_else(|| mismatch("an object"), &mut convert);
        converted.push(result.map_err(|error| error.at(index).inside(key))?);
    }
    Ok(converted)
}
