//! Reads what was typed after `:set`.

use kafkascope_protocol::dissect::uuid_of;

/// Reads the bytes for a range: pairs of hex digits, or text in quotes.
pub(super) fn bytes(text: &str) -> Result<Vec<u8>, String> {
    let bytes = if text.starts_with('"') { quoted(text) } else { hex(text) };
    bytes.ok_or_else(|| "expected hex pairs such as 04 00, or text in quotes; values are set in the tree".to_owned())
}

/// Reads the content of a string. Its quotes can be left out.
pub(super) fn string(text: &str) -> Option<Vec<u8>> {
    if text.starts_with('"') { quoted(text) } else { Some(text.into()) }
}

/// Reads the content of a byte array: hex digits after `0x`, text in quotes, or JSON.
pub(super) fn content(text: &str) -> Option<Vec<u8>> {
    match text.strip_prefix("0x") {
        Some(digits) => hex(digits),
        // `04 00` could be meant as bytes or as text.
        None if hex(text).is_some() => None,
        None => string(text),
    }
}

/// Reads a decimal number, or a hexadecimal one after `0x`.
pub(super) fn integer(text: &str) -> Option<i128> {
    match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok().map(i128::from),
        None => text.parse().ok(),
    }
}

/// Reads a UUID as Kafka prints it, or as hex digits with or without dashes.
pub(super) fn uuid(text: &str) -> Option<[u8; 16]> {
    let text = text.trim_matches('"');
    uuid_of(text.as_bytes()).or_else(|| hex(&text.replace('-', ""))?.try_into().ok())
}

/// Reads text in quotes, with the escapes of JSON.
fn quoted(text: &str) -> Option<Vec<u8>> {
    serde_json::from_str(text).ok().map(String::into_bytes)
}

fn hex(text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for word in text.split([' ', ',', ':']) {
        bytes.extend(base16ct::mixed::decode_vec(word.trim_start_matches("0x")).ok()?);
    }
    (!bytes.is_empty()).then_some(bytes)
}
