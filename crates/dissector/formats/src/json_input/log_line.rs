//! The text around the JSON in a line of Kafka's request log:
//!
//! ```text
//! [2026-01-31 12:00:00,123] DEBUG Completed request:{…} (kafka.request.logger)
//! ```

use std::io;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

use super::text::Text;

/// What Kafka writes before the JSON. All else depends on the layout of the log, and on the tools that collect it.
const MARKER: &[u8] = b"Completed request:";

const MAX_PREFIX: usize = 4096;

/// Reads the rest of a line's start, including the opening brace. Returns the time in it, if any.
pub(super) fn read_prefix(text: &mut Text<'_>, start: &[u8]) -> io::Result<Option<Timestamp>> {
    let mut prefix = start.to_vec();
    while !prefix.ends_with(MARKER) {
        match text.next_byte()? {
            Some(byte) if !matches!(byte, b'\n' | b'\r') && prefix.len() < MAX_PREFIX => prefix.push(byte),
            _ => {
                return Err(io::Error::other(
                    "expected a message as a JSON object, or a line of Kafka's request log with \"Completed request:\"",
                ));
            }
        }
    }
    if text.next_token()? != Some(b'{') {
        return Err(io::Error::other("expected JSON, which the request log has since Kafka 2.8"));
    }
    Ok(String::from_utf8_lossy(&prefix).split(['[', ']']).find_map(time))
}

/// Skips the rest of a line, which has the name of the logger.
pub(super) fn skip_suffix(text: &mut Text<'_>) -> io::Result<()> {
    loop {
        match text.next_byte()? {
            None | Some(b'\n' | b'\r') => return Ok(()),
            Some(b'{') => return Err(io::Error::other("expected only one object in a line of the request log")),
            Some(_) => {}
        }
    }
}

/// Kafka's own layout has no time zone, so UTC is assumed.
fn time(text: &str) -> Option<Timestamp> {
    let text = text.trim();
    // Without a time of day, any number of eight digits might pass as a date.
    if !text.contains(':') {
        return None;
    }
    text.parse().ok().or_else(|| Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok())
}
