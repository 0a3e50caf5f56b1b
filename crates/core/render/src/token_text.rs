//! Unescaped text of SASL tokens.

use std::borrow::Cow;
use std::fmt::Write;

use kafkascope_base::der::{self, Der};
use kafkascope_protocol::dissect::{DecodedValue, Format, jwt_json, sasl_name};
use kafkascope_protocol::protocol::Type;
use serde_json::Value;

/// A field of a SASL token without its encoding.
#[derive(Debug, PartialEq, Eq)]
pub enum TokenText<'b> {
    /// Text that may not be UTF-8.
    Text(Cow<'b, [u8]>),
    /// JSON on one line, with unsafe characters escaped. The order of keys and the digits of numbers are preserved.
    Json(String),
}

/// Returns whether a type only occurs in SASL tokens.
pub fn is_token_text(ty: Type) -> bool {
    matches!(ty, Type::Text | Type::SaslName | Type::Json | Type::Jwt | Type::Oid)
}

/// Decodes a field of a SASL token. Invalid JSON, JSON with duplicate keys and deeply nested JSON are returned as text.
pub fn token_text(ty: Type, text: &[u8]) -> TokenText<'_> {
    let json = match ty {
        Type::SaslName => return TokenText::Text(sasl_name(text).into()),
        Type::Oid => return TokenText::Text(der::dotted(text).into_bytes().into()),
        Type::Json => str::from_utf8(text).ok().map(Cow::Borrowed),
        Type::Jwt => jwt_json(text).map(Cow::Owned),
        _ => None,
    };
    let Some(json) = json else { return TokenText::Text(text.into()) };
    if let Some(DecodedValue::Json(json)) = Format::Json.decode(json.as_bytes()).value {
        return TokenText::Json(json);
    }
    TokenText::Text(match json {
        Cow::Borrowed(json) => json.as_bytes().into(),
        Cow::Owned(json) => json.into_bytes().into(),
    })
}

/// Appends the tags and lengths in a Kerberos token, in the notation of ASN.1: `[0] 3, INTEGER 1`.
pub(crate) fn write_der_headers(out: &mut String, headers: &[u8]) {
    const TYPES: [(u8, &str); 6] = [
        (der::INTEGER, "INTEGER"),
        (der::BIT_STRING, "BIT STRING"),
        (der::OCTET_STRING, "OCTET STRING"),
        (der::OID, "OBJECT IDENTIFIER"),
        (der::SEQUENCE, "SEQUENCE"),
        (der::GENERAL_STRING, "GeneralString"),
    ];
    let mut input = Der(headers);
    let mut separator = "";
    while let Some((tag, length)) = input.header() {
        // Writing into a string cannot fail.
        let _ = match TYPES.iter().find(|(known, _)| tag.is_universal() && tag.has_number_of(*known)) {
            Some((_, name)) => write!(out, "{separator}{name} {length}"),
            None if tag.is_application() => write!(out, "{separator}[APPLICATION {}] {length}", tag.number),
            None => write!(out, "{separator}[{}] {length}", tag.number),
        };
        separator = ", ";
    }
}

/// Returns a string member of a JSON object, such as the status of an error or the subject of a JWT.
pub fn string_member(json: &str, name: &str) -> Option<String> {
    let object: Value = serde_json::from_str(json).ok()?;
    object.get(name).and_then(Value::as_str).map(str::to_owned)
}

#[cfg(test)]
mod tests;
