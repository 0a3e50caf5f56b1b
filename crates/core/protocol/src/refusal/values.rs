//! The sets of values that the table names, and how a value among them is described.

use std::fmt;
use std::hash::BuildHasher;

use foldhash::quality::FixedState;

use crate::dissect::Value;
use crate::protocol::{Code, Enumeration};
use crate::select::FieldValue;

/// The values of any of some classes or, after `not`, of none of them.
#[derive(Debug)]
pub(super) struct Values {
    classes: Vec<Class>,
    is_negated: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Class {
    Null,
    Empty,
    Blank,
    Unknown,
    Repeated,
    /// Both ends are included.
    Range(i64, i64),
}

/// What is said of a value. Texts are left out, so that no secret can be among them.
#[derive(Debug, Clone, Copy)]
pub(super) enum Found {
    Integer(i64),
    Bool(bool),
    Repeated,
    /// Words that follow the name of the field.
    Described(&'static str),
}

impl Found {
    fn of(value: FieldValue<'_>) -> Self {
        Self::Described(match value {
            FieldValue::Value(Value::Int(number)) => return Self::Integer(number),
            FieldValue::Value(Value::Bool(truth)) => return Self::Bool(truth),
            _ if Class::Null.contains(value, None) => "is null",
            FieldValue::Value(Value::Uuid(ZERO_ID)) => "is the zero id",
            _ if Class::Empty.contains(value, None) => "is empty",
            _ if Class::Blank.contains(value, None) => "is blank",
            FieldValue::Array(_) => "isn't empty",
            FieldValue::Value(_) => "is set",
        })
    }
}

impl fmt::Display for Found {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Integer(number) => write!(formatter, "is {number}"),
            Self::Bool(truth) => write!(formatter, "is {truth}"),
            Self::Repeated => formatter.write_str("repeats an earlier one"),
            Self::Described(words) => formatter.write_str(words),
        }
    }
}

impl Values {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let negated = text.strip_prefix("not ");
        let classes = negated.unwrap_or(text).split(' ').map(Class::parse).collect::<Option<_>>()?;
        Some(Self { classes, is_negated: negated.is_some() })
    }

    pub(super) fn has_unknown(&self) -> bool {
        self.classes.contains(&Class::Unknown)
    }

    pub(super) fn has_repeated(&self) -> bool {
        self.classes.contains(&Class::Repeated)
    }

    /// Describes a value if it is one of these.
    pub(super) fn find(&self, value: FieldValue<'_>, enumeration: Option<&Enumeration>) -> Option<Found> {
        let is_listed = self.classes.iter().any(|class| class.contains(value, enumeration));
        (is_listed != self.is_negated).then(|| Found::of(value))
    }
}

const ZERO_ID: [u8; 16] = [0; 16];

impl Class {
    fn parse(word: &str) -> Option<Self> {
        let end = |number: &str, open| if number.is_empty() { Some(open) } else { number.parse().ok() };
        Some(match word {
            "null" => Self::Null,
            "empty" => Self::Empty,
            "blank" => Self::Blank,
            "unknown" => Self::Unknown,
            "repeated" => Self::Repeated,
            "false" => Self::Range(0, 0),
            "true" => Self::Range(1, 1),
            _ => {
                let (lowest, highest) = word.split_once("..").unwrap_or((word, word));
                Self::Range(end(lowest, i64::MIN)?, end(highest, i64::MAX)?)
            }
        })
    }

    fn contains(self, value: FieldValue<'_>, enumeration: Option<&Enumeration>) -> bool {
        let value = match value {
            FieldValue::Array(length) => return matches!((self, length), (Self::Null, None) | (Self::Empty, Some(0))),
            FieldValue::Value(value) => value,
        };
        match (self, value) {
            (Self::Null, Value::String(None) | Value::Bytes(None) | Value::Records(None) | Value::NullStruct)
            | (Self::Empty, Value::String(Some([])) | Value::Uuid(ZERO_ID)) => true,
            // As Java's `String.trim`.
            (Self::Blank, Value::String(Some(text))) => text.iter().all(|byte| *byte <= b' '),
            (Self::Unknown, Value::Int(code)) => enumeration.is_some_and(|all| !all.code(code).is_some_and(is_known)),
            (Self::Range(lowest, highest), Value::Int(number)) => (lowest..=highest).contains(&number),
            (Self::Range(lowest, highest), Value::Bool(truth)) => (lowest..=highest).contains(&truth.into()),
            _ => false,
        }
    }
}

/// Kafka's `UNKNOWN` stands for the codes that the sender doesn't know.
fn is_known(code: &Code) -> bool {
    code.name != "UNKNOWN"
}

/// As in `0 (PREFERRED), 1 (UNCLEAN)`.
pub(super) fn known_codes(enumeration: &Enumeration) -> String {
    let known = enumeration.codes.iter().filter(|code| is_known(code));
    known.map(|code| format!("{} ({})", code.code, code.name)).collect::<Vec<_>>().join(", ")
}

/// For recognizing a number or text that is repeated.
pub(super) fn hash(value: FieldValue<'_>) -> Option<u64> {
    match value {
        FieldValue::Value(Value::Int(number)) => Some(number.cast_unsigned()),
        FieldValue::Value(Value::String(Some(text))) => Some(FixedState::default().hash_one(text)),
        _ => None,
    }
}
