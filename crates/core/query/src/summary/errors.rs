//! Error codes other than 0, and where they occurred: `orders[1]: NOT_LEADER_OR_FOLLOWER`.

use std::fmt::Write;

use kafkascope_protocol::dissect::{Span, TopicNames, Value, uuid_text, value_of};
use kafkascope_protocol::protocol::{Enumeration, Field, Type};

use super::slot::{Numbers, write_text, write_topic_id};

/// Error codes listed for one message; further ones are counted.
const MAX_CODES: usize = 4;
/// Places listed for one code; further ones are counted.
const MAX_PLACES: usize = 3;
/// Maximum length of names and of the broker's error message, in characters.
const MAX_NAME: usize = 48;
const MAX_MESSAGE: usize = 120;

/// What identifies a struct in an error report, and its error codes.
#[derive(Debug, Default, Clone, Copy)]
pub(super) struct StructLabels {
    /// Whether it is an element of a block, which has a text of its own.
    pub(super) is_block: bool,
    /// Index in its array.
    element: Option<u32>,
    name: Option<(Type, Span)>,
    /// It only counts if the name is missing or empty.
    topic_id: Option<(Type, Span)>,
    /// Partition or other number.
    number: Option<i64>,
    /// The broker's error message.
    message: Option<(Type, Span)>,
    /// Error codes other than 0. A struct has at most two.
    codes: [i64; 2],
    /// One of them isn't routine.
    has_failure: bool,
}

/// The role of a field in an error report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Code,
    Message,
    Name,
    TopicId,
    Number,
}

impl StructLabels {
    pub(super) fn new(element: Option<u32>, is_block: bool) -> Self {
        Self { is_block, element, ..Self::default() }
    }

    /// Adds a field. Returns whether it is an error code other than 0.
    pub(super) fn add(&mut self, role: Role, field: &Field, value: Value<'_>, span: Span) -> bool {
        match (role, value) {
            (Role::Code, Value::Int(0)) | (_, Value::Withheld(_)) => {}
            (Role::Code, Value::Int(code)) => {
                if let Some(free) = self.codes.iter_mut().find(|known| **known == 0) {
                    *free = code;
                }
                self.has_failure |= field.is_failure(code);
                return true;
            }
            (Role::Name, _) => self.name = Some((field.ty, span)),
            (Role::TopicId, _) => self.topic_id = Some((field.ty, span)),
            (Role::Message, _) => self.message = Some((field.ty, span)),
            (Role::Number, Value::Int(number)) => self.number = Some(number),
            _ => {}
        }
        false
    }

    /// Its error codes other than 0.
    pub(super) fn codes(&self) -> impl Iterator<Item = i64> + use<> {
        self.codes.into_iter().filter(|code| *code != 0)
    }

    pub(super) fn has_failure(&self) -> bool {
        self.has_failure
    }

    /// The broker's error message, or an empty text.
    pub(super) fn message(&self, frame: &[u8]) -> String {
        self.message.map_or_default(|field| text_of(field, frame, MAX_MESSAGE, None))
    }

    /// Its partition or, if it has no name either, its position in its array.
    pub(super) fn number(&self) -> Option<i64> {
        match (self.number, self.name.or(self.topic_id)) {
            (None, None) => self.element.map(i64::from),
            (number, _) => number,
        }
    }

    /// The names of nested structs, separated by slashes.
    pub(super) fn name_of(open: &[Self], frame: &[u8], topics: &TopicNames) -> String {
        let mut name = String::new();
        for labels in open {
            let Some(own) = labels.own_name(frame, topics) else { continue };
            if !name.is_empty() {
                name.push('/');
            }
            name.push_str(&own);
        }
        name
    }

    /// An empty name is written as `""`, so that it keeps its place among the others.
    fn own_name(&self, frame: &[u8], topics: &TopicNames) -> Option<String> {
        let name = self.name.map(|field| text_of(field, frame, MAX_NAME, None));
        match (name, self.topic_id) {
            (Some(name), _) if !name.is_empty() => Some(name),
            (_, Some(id)) => Some(text_of(id, frame, MAX_NAME, Some(topics))),
            (Some(_), None) => Some("\"\"".to_owned()),
            (None, None) => None,
        }
    }
}

/// The errors of a message, grouped by code.
#[derive(Debug, Default)]
pub(super) struct Errors {
    codes: Vec<OneCode>,
    /// Number of errors with other codes.
    more: u64,
    /// Not all of them are routine.
    pub(super) has_failure: bool,
}

#[derive(Debug)]
struct OneCode {
    code: i64,
    places: Vec<Place>,
    more: u64,
    message: String,
}

/// A name, and the numbers of its failed partitions or elements.
#[derive(Debug, Default)]
struct Place {
    name: String,
    numbers: Numbers,
}

impl Errors {
    pub(super) fn clear(&mut self) {
        self.codes.clear();
        (self.more, self.has_failure) = (0, false);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.codes.is_empty()
    }

    /// Adds the errors of the last of these nested structs.
    pub(super) fn add(&mut self, open: &[StructLabels], frame: &[u8], topics: &TopicNames) {
        let Some(own) = open.last() else { return };
        self.has_failure |= own.has_failure;
        for code in own.codes.into_iter().filter(|code| *code != 0) {
            self.add_code(code, open, own, frame, topics);
        }
    }

    fn add_code(&mut self, code: i64, open: &[StructLabels], own: &StructLabels, frame: &[u8], topics: &TopicNames) {
        let known = self.codes.iter().position(|one| one.code == code);
        if known.is_none() {
            if self.codes.len() >= MAX_CODES {
                self.more += 1;
                return;
            }
            let message = own.message(frame);
            self.codes.push(OneCode { code, places: Vec::new(), more: 0, message });
        }
        let index = known.unwrap_or(self.codes.len().saturating_sub(1));
        let Some(one) = self.codes.get_mut(index) else { return };
        if one.places.len() >= MAX_PLACES && one.more > 0 {
            // A message can have millions of errors; names are only made for those that are listed.
            one.more += 1;
            return;
        }
        let name = StructLabels::name_of(open, frame, topics);
        let number = own.number();
        let known = one.places.iter().position(|place| place.name == name && number.is_some());
        if known.is_none() {
            if one.places.len() >= MAX_PLACES {
                one.more += 1;
                return;
            }
            one.places.push(Place { name, numbers: Numbers::default() });
        }
        let index = known.unwrap_or(one.places.len().saturating_sub(1));
        if let (Some(place), Some(number)) = (one.places.get_mut(index), number) {
            place.numbers.add(number);
        }
    }

    /// Writes the errors in message order.
    pub(super) fn write(&self, out: &mut String, names: Option<&Enumeration>) {
        // Writing into a string can't fail.
        for (index, one) in self.codes.iter().enumerate() {
            if index > 0 {
                out.push_str(", ");
            }
            let start = out.len();
            for place in &one.places {
                if out.len() > start {
                    out.push_str(", ");
                }
                let is_top_level = place.name.is_empty() && place.numbers.is_empty();
                let has_others = one.places.len() > 1;
                out.push_str(if is_top_level && has_others { "whole response" } else { &place.name });
                if !place.numbers.is_empty() {
                    out.push('[');
                    place.numbers.write(out);
                    out.push(']');
                }
            }
            if one.more > 0 {
                let _ = write!(out, ", +{}", one.more);
            }
            if out.len() > start {
                out.push_str(": ");
            }
            match names.and_then(|names| names.code(one.code)) {
                Some(known) => out.push_str(&known.name),
                None => drop(write!(out, "error {}", one.code)),
            }
            if !one.message.is_empty() {
                let _ = write!(out, " ({})", one.message.trim_end_matches('.'));
            }
        }
        if self.more > 0 {
            let _ = write!(out, ", +{} of other codes", self.more);
        }
    }
}

/// The text of a field in the frame. `topics` resolves topic ids.
fn text_of((ty, span): (Type, Span), frame: &[u8], limit: usize, topics: Option<&TopicNames>) -> String {
    let bytes = frame.get(span.start as usize..span.end() as usize).unwrap_or_default();
    let mut text = String::new();
    match value_of(ty, bytes) {
        Some(Value::String(Some(string))) => write_text(&mut text, string, limit),
        Some(Value::Uuid(id)) => match topics {
            Some(topics) => write_topic_id(&mut text, id, topics),
            None => text = uuid_text(id),
        },
        _ => {}
    }
    text
}
