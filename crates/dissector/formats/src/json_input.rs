//! Reads messages as JSON, one at a time: lines, indented objects, the elements of arrays, or the lines of Kafka's
//! request log.

mod log_line;
mod log_time;
mod text;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{self, Read};

use jiff::SignedDuration;
use kafkascope_protocol::encode::{EncodeError, Json, PathStep, PlacedMessage, is_same_name};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_render::json_import::messages_from_json;
use serde_json::value::RawValue;

use self::log_time::{LogClock, LogTime};
use self::text::Text;

/// Maximum length of one message's JSON. It is more than the longest line of `export`.
const MAX_BYTES: usize = 256 << 20;

/// Maximum number of values in one message. Once parsed, each one can take about a hundred bytes.
const MAX_VALUES: usize = 2_000_000;

/// A reader of JSON objects. Its errors start with the line.
pub struct JsonInput<'r> {
    text: Text<'r>,
    place: Place,
    clock: LogClock,
}

/// Where the reader is, outside of messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Place {
    TopLevel,
    ArrayStart,
    AfterElement,
    AfterComma,
    AfterLogEntry,
}

/// The JSON of one message or exchange.
#[derive(Debug)]
pub struct InputMessage {
    json: Json,
    /// The time before an entry of the request log, at which the response had been sent.
    logged_at: Option<LogTime>,
    text: Vec<u8>,
    first_line: usize,
}

impl<'r> JsonInput<'r> {
    pub fn new(reader: impl Read + 'r) -> io::Result<Self> {
        Ok(Self { text: Text::new(reader)?, place: Place::TopLevel, clock: LogClock::default() })
    }

    /// Reads the next message, without waiting for anything after it.
    pub fn read(&mut self) -> io::Result<Option<InputMessage>> {
        if self.place == Place::AfterLogEntry {
            log_line::skip_suffix(&mut self.text).map_err(|error| self.error(error))?;
            self.place = Place::TopLevel;
        }
        loop {
            let next = self.text.next_token().map_err(|error| self.error(error))?;
            self.place = match (self.place, next) {
                (Place::TopLevel, None) => return Ok(None),
                (_, None) => return Err(self.error("the input ends inside an array")),
                (Place::TopLevel, Some(b'[')) => Place::ArrayStart,
                (Place::ArrayStart | Place::AfterElement, Some(b']')) => Place::TopLevel,
                (Place::AfterElement, Some(b',')) => Place::AfterComma,
                (Place::AfterElement, _) => return Err(self.error("expected `,` or `]`")),
                (_, Some(b'{')) => return self.message().map(Some),
                (Place::TopLevel, Some(first)) => return self.log_entry(&[first]).map(Some),
                // The bracket didn't start an array, but the time in a line of a log.
                (Place::ArrayStart, Some(second)) => return self.log_entry(&[b'[', second]).map(Some),
                _ => return Err(self.error("expected a message as a JSON object, as `kafkascope export` prints it")),
            };
        }
    }

    /// Reads a line of the request log after its first bytes.
    fn log_entry(&mut self, start: &[u8]) -> io::Result<InputMessage> {
        let logged_at = log_line::read_prefix(&mut self.text, start).map_err(|error| self.error(error))?;
        let entry = self.message()?;
        self.place = Place::AfterLogEntry;
        Ok(InputMessage { logged_at, ..entry })
    }

    /// Reads an object after its opening brace.
    fn message(&mut self) -> io::Result<InputMessage> {
        if self.place != Place::TopLevel {
            self.place = Place::AfterElement;
        }
        let first_line = self.text.line();
        let mut recorder = Recorder { source: &mut self.text, recorded: vec![b'{'] };
        let parsed = Json::parse(&mut b"{".chain(&mut recorder), MAX_VALUES);
        let text = recorder.recorded;
        let json = parsed.map_err(|error| self.syntax_error(&error, first_line))?;
        let Some((entry, logged_at)) = log_line::entry_in_object(&text) else {
            return Ok(InputMessage { json, logged_at: None, text, first_line });
        };
        let json =
            Json::parse(&mut entry.as_bytes(), MAX_VALUES).map_err(|error| self.syntax_error(&error, first_line))?;
        Ok(InputMessage { json, logged_at, text: entry.into_bytes(), first_line })
    }

    /// Gives the messages of an entry of the request log their times. Returns warnings about what was assumed.
    pub fn add_times(&mut self, entry: &InputMessage, messages: &mut [PlacedMessage]) -> Vec<&'static str> {
        let mut warnings = Vec::new();
        let duration = |message: &PlacedMessage| {
            SignedDuration::try_from_secs_f64(message.total_time_ms.unwrap_or(0.0) / 1000.0).unwrap_or_default()
        };
        let Some(first) = messages.first() else { return warnings };
        if first.place.get("time").is_some() || !first.is_logged && entry.logged_at.is_none() {
            return warnings;
        }
        let completed = self.clock.next(entry.logged_at, duration(first), &mut warnings);
        for message in messages {
            let time = completed.checked_sub(duration(message)).unwrap_or(completed);
            if let Some(place) = message.place.as_object_mut() {
                place.entry("time").or_insert_with(|| time.to_string().into());
            }
        }
        warnings
    }

    fn syntax_error(&self, error: &serde_json::Error, first_line: usize) -> io::Error {
        if error.is_eof() {
            return at_line(first_line, "the input ends inside this message");
        }
        // The parser counts lines from the start of the message.
        let text = error.to_string();
        let reason = text.rsplit_once(" at line ").map_or(&*text, |(reason, _)| reason);
        let kind = if error.is_syntax() { "invalid JSON: " } else { "" };
        if self.text.line() == first_line {
            return self.error(format!("{kind}{reason}"));
        }
        self.error(format!("{kind}{reason} (the message starts in line {first_line})"))
    }

    fn error(&self, reason: impl Display) -> io::Error {
        at_line(self.text.line(), reason)
    }
}

impl InputMessage {
    /// Encodes the message, or both sides of the exchange. This uses up the parsed JSON, to make room for the output.
    pub fn take_encoded(&mut self, catalog: &Catalog) -> io::Result<Vec<PlacedMessage>> {
        let json = std::mem::take(&mut self.json);
        messages_from_json(catalog, json).map_err(|error| self.locate(&error))
    }

    pub fn first_line(&self) -> usize {
        self.first_line
    }

    /// Adds the line of the wrong value to an error. For a missing value, it is the line of its parent.
    pub fn locate(&self, error: &EncodeError) -> io::Error {
        let whole = str::from_utf8(&self.text).unwrap_or_default();
        let mut value = whole;
        for step in PathStep::split(error.path()) {
            let Some(inner) = child(value, step) else { break };
            value = inner.get();
        }
        let offset = whole.substr_range(value).map_or(0, |place| place.start);
        let before = whole.get(..offset).unwrap_or_default();
        at_line(self.first_line + before.matches('\n').count(), error)
    }
}

/// The text of a member or element, as a part of its parent's text.
fn child<'t>(parent: &'t str, step: PathStep<'_>) -> Option<&'t RawValue> {
    match step {
        PathStep::Key(key) => {
            let members = serde_json::from_str::<BTreeMap<String, &RawValue>>(parent).ok()?;
            // Paths have the usual spelling of a key.
            let respelled = || members.iter().find(|(stated, _)| is_same_name(stated, key)).map(|(_, value)| value);
            members.get(key).or_else(respelled).copied()
        }
        PathStep::Index(index) => serde_json::from_str::<Vec<&RawValue>>(parent).ok()?.get(index).copied(),
    }
}

fn at_line(line: usize, reason: impl Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("line {line}: {reason}"))
}

/// Keeps what the parser reads, to find the lines of values later.
struct Recorder<'t, 'r> {
    source: &'t mut Text<'r>,
    recorded: Vec<u8>,
}

impl Read for Recorder<'_, '_> {
    /// Reads single bytes, so that nothing after the message is consumed.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.recorded.len() >= MAX_BYTES {
            return Err(io::Error::other(format!("a message can have at most {} MiB of JSON", MAX_BYTES >> 20)));
        }
        let Some(target) = buffer.first_mut() else { return Ok(0) };
        let Some(byte) = self.source.next_byte()? else { return Ok(0) };
        self.recorded.push(byte);
        *target = byte;
        Ok(1)
    }
}
