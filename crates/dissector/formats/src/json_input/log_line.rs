//! The text around the JSON in a line of Kafka's request log:
//!
//! ```text
//! [2026-01-31 12:00:00,123] DEBUG Completed request:{…} (kafka.request.logger)
//! ```

use std::collections::BTreeMap;
use std::io;
use std::iter::repeat;

use jiff::Timestamp;
use serde_json::Value;
use serde_json::value::RawValue;

use super::log_time::LogTime;
use super::text::Text;

/// What Kafka writes before the JSON. All else depends on the layout of the log, and on the tools that collect it.
const MARKER: &str = "Completed request:";

/// The keys for the text and the time of a line in the JSON of log4j, logback, Logstash, GELF, Docker and journald.
const LINE_KEYS: [&str; 6] = ["message", "formattedMessage", "msg", "short_message", "log", "MESSAGE"];
const TIME_KEYS: [&str; 7] = ["@timestamp", "timestamp", "instant", "timeMillis", "time", "ts", "__REALTIME_TIMESTAMP"];

const MAX_PREFIX: usize = 4096;

/// Reads the rest of a line's start, including the opening brace. Returns the time in it, if any.
pub(super) fn read_prefix(text: &mut Text<'_>, start: &[u8]) -> io::Result<Option<LogTime>> {
    let mut prefix = start.to_vec();
    while !prefix.ends_with(MARKER.as_bytes()) {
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
    Ok(LogTime::find(&String::from_utf8_lossy(&prefix)))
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

/// The entry in a line of a log whose layout is JSON, and its time. `None` for any other object.
pub(super) fn entry_in_object(object: &[u8]) -> Option<(String, Option<LogTime>)> {
    // Most objects are messages, and need no second pass.
    memchr::memmem::find(object, MARKER.as_bytes())?;
    let members = serde_json::from_slice::<BTreeMap<String, &RawValue>>(object).ok()?;
    let member = |key: &&str| serde_json::from_str::<Value>(members.get(*key)?.get()).ok();
    let line =
        LINE_KEYS.iter().filter_map(member).find(|line| line.as_str().is_some_and(|line| line.contains(MARKER)))?;
    let (prefix, entry) = line.as_str()?.split_once(MARKER)?;
    let inner = LogTime::find(prefix);
    let outer = TIME_KEYS.iter().filter_map(member).find_map(|time| time_in_json(&time));
    // The time of a collector is a little later than that of the broker, but needs no guess.
    let time = match (inner, outer) {
        (Some(inner), Some(outer)) if !inner.has_date() || outer.is_complete() && !inner.is_complete() => Some(outer),
        _ => inner.or(outer),
    };
    Some((entry.to_owned(), time))
}

/// Reads a text, a number since 1970 in any usual unit, or the `instant` of log4j's `JsonLayout`.
fn time_in_json(time: &Value) -> Option<LogTime> {
    if let Some(seconds) = time.get("epochSecond") {
        let nanoseconds = time.get("nanoOfSecond").and_then(Value::as_i64).unwrap_or(0);
        return Timestamp::new(seconds.as_i64()?, nanoseconds.try_into().ok()?).ok().map(LogTime::exact);
    }
    match time {
        Value::String(text) => LogTime::find(text).or_else(|| since_1970(text)),
        Value::Number(number) => since_1970(&number.to_string()),
        _ => None,
    }
}

/// The unit follows from the number of digits: from 2001 to 2286, seconds have ten.
fn since_1970(number: &str) -> Option<LogTime> {
    const DIGITS_OF_NANOSECONDS: usize = 19;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    if !matches!(whole.len(), 10 | 13 | 16 | DIGITS_OF_NANOSECONDS) {
        return None;
    }
    let digits: String = whole.chars().chain(fraction.chars()).chain(repeat('0')).take(DIGITS_OF_NANOSECONDS).collect();
    Timestamp::from_nanosecond(digits.parse::<u64>().ok()?.into()).ok().map(LogTime::exact)
}
