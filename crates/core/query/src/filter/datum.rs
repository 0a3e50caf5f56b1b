//! Conditions on what is in the key or value of a record, such as `records.value.customer.id = 7`.

use std::borrow::Cow;
use std::cmp::Ordering;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_base::quantity::DURATIONS;
use kafkascope_protocol::datum::{Container, Forms, Name, Scalar, Sink};
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_protocol::{datum, protocol};

use super::evaluation::Evaluation;
use super::record::split_path;
use super::{Condition, Field, Operator, Pattern, Value};

/// A condition on a part of keys or values.
#[derive(Debug)]
pub struct Target {
    condition: u8,
    pub part: RecordPart,
    /// Each name follows a dot, so names that contain dots need no quotes.
    path: String,
}

impl Target {
    /// The targets of the conditions that an evaluation wants.
    pub(super) fn all(evaluation: &Evaluation<'_, '_>) -> Vec<Self> {
        let wanted = (0..).zip(evaluation.conditions).filter(|(number, _)| evaluation.wanted.contains(*number));
        wanted.filter_map(|(number, condition)| Self::new(number, &condition.field)).collect()
    }

    pub fn new(condition: u8, field: &Field) -> Option<Self> {
        let Field::Path(path) = field else { return None };
        let (part, inner) = split_path(path)?;
        Some(Self { condition, part, path: inner.iter().flat_map(|name| [".", name]).collect() })
    }

    /// Whether it is about something in the key or value, not about all of it.
    pub fn is_inside(&self) -> bool {
        !self.path.is_empty()
    }
}

/// Gets what a key or value has at the paths of targets.
pub trait Receiver {
    /// `value` is `None` for an object, and for the number of a time whose text was found before.
    fn found(&mut self, condition: u8, value: Option<Scalar<'_>>, accepts: &dyn Fn(&Condition) -> bool);

    /// An element of an array starts.
    fn enter(&mut self) {}

    fn leave(&mut self) {}
}

impl Receiver for Evaluation<'_, '_> {
    fn found(&mut self, condition: u8, _: Option<Scalar<'_>>, accepts: &dyn Fn(&Condition) -> bool) {
        self.note(condition, true, accepts);
    }
}

/// Looks for targets in one key or value.
pub struct DatumMatcher<'e> {
    receiver: &'e mut dyn Receiver,
    targets: &'e [Target],
    part: RecordPart,
    /// Of the current value, like [`Target::path`]. Elements have that of their array.
    path: Vec<u8>,
    /// For each open container: the length of its path, the number of containers in it, and its kind.
    open: Vec<(usize, i64, Container)>,
    /// The open branches of unions: the length of their path, and their name after a dot.
    branches: Vec<(usize, String)>,
    /// The next scalar is the number of a date or time whose text has been compared.
    is_after_time: bool,
}

impl<'e> DatumMatcher<'e> {
    pub fn new(receiver: &'e mut dyn Receiver, targets: &'e [Target], part: RecordPart) -> Self {
        Self { receiver, targets, part, path: Vec::new(), open: Vec::new(), branches: Vec::new(), is_after_time: false }
    }

    /// Evaluates the conditions on JSON text. Other bytes meet none.
    pub fn json(&mut self, text: &[u8]) {
        if !datum::emit_envelope(text, self) {
            self.plain_json(text);
        }
    }

    fn plain_json(&mut self, text: &[u8]) {
        if let Ok(value) = serde_json::from_slice(text) {
            self.json_value(&value);
        }
    }

    fn json_value(&mut self, value: &serde_json::Value) {
        match value {
            serde_json::Value::Null => self.scalar(Scalar::Null),
            serde_json::Value::Bool(flag) => self.scalar(Scalar::Bool(*flag)),
            serde_json::Value::Number(number) => self.scalar(Scalar::Digits(number.to_string().as_bytes())),
            serde_json::Value::String(text) => self.scalar(Scalar::Text(text.as_bytes())),
            serde_json::Value::Array(elements) => {
                self.open(Container::Array);
                for element in elements {
                    self.json_value(element);
                }
                self.close(Container::Array);
            }
            serde_json::Value::Object(members) => {
                self.open(Container::Object);
                for (name, member) in members {
                    self.name(Name::Key(name.as_bytes()));
                    self.json_value(member);
                }
                self.close(Container::Object);
            }
        }
    }

    /// Evaluates the conditions on the current path.
    fn note(&mut self, value: Option<Scalar<'_>>, accepts: impl Fn(&Condition) -> bool) {
        for target in self.targets {
            if target.part == self.part && self.rests(target, &self.path).contains(&Some(&[])) {
                let is_element = value.is_some() && self.is_in_array();
                if is_element {
                    self.receiver.enter();
                }
                self.receiver.found(target.condition, value, &accepts);
                if is_element {
                    self.receiver.leave();
                }
            }
        }
    }

    fn is_in_array(&self) -> bool {
        matches!(self.open.last(), Some((.., Container::Array)))
    }

    /// The rest of a target's path after this prefix, once without and once with branch names.
    fn rests<'t>(&self, target: &'t Target, path: &[u8]) -> [Option<&'t [u8]>; 2] {
        let after = |rest: &'t [u8], names: &[u8]| {
            rest.split_at_checked(names.len()).filter(|(own, _)| own.eq_ignore_ascii_case(names)).map(|(_, rest)| rest)
        };
        let with_branches = || {
            let (mut rest, mut done) = (target.path.as_bytes(), 0);
            for (length, name) in &self.branches {
                (rest, done) = (after(rest, path.get(done..*length)?)?, *length);
                // Case matters, because another branch may have a field with this name.
                rest =
                    rest.strip_prefix(name.as_bytes()).filter(|rest| matches!(rest, [] | [b'.', ..])).unwrap_or(rest);
            }
            after(rest, path.get(done..)?)
        };
        [after(target.path.as_bytes(), path), if self.branches.is_empty() { None } else { with_branches() }]
    }

    /// Evaluates conditions on a scalar. Only those that `applies` to can be met.
    fn compare(&mut self, scalar: Scalar<'_>, applies: impl Fn(&Condition) -> bool) {
        self.note(Some(scalar), |condition| applies(condition) && accepts(condition, scalar));
    }
}

impl Sink for DatumMatcher<'_> {
    const FORMS: Forms = Forms::Both;

    fn name(&mut self, name: Name<'_>) {
        self.is_after_time = false;
        self.path.truncate(self.open.last().map_or(0, |(length, ..)| *length));
        self.path.push(b'.');
        self.path.extend_from_slice(match name {
            Name::Field(field) => field.name.as_bytes(),
            Name::Key(key) => key,
        });
    }

    fn scalar(&mut self, scalar: Scalar<'_>) {
        match scalar {
            Scalar::Json(text) => self.plain_json(text.as_bytes()),
            _ if std::mem::take(&mut self.is_after_time) => {
                self.note(None, |condition| !has_year(condition) && accepts(condition, scalar));
            }
            _ => self.compare(scalar, |_| true),
        }
    }

    fn converted(&mut self, text: Scalar<'_>) {
        // Numbers are compared with the number of a time, which follows.
        let has_number = |condition: &Condition| literals(condition).any(|literal| Decimal::parse(literal).is_some());
        let is_time = !matches!(text, Scalar::Digits(_));
        self.is_after_time = is_time && !matches!(text, Scalar::Duration(_));
        let is_date = self.is_after_time;
        self.compare(text, |condition| {
            !(is_time && condition.operator.is_ordering() && has_number(condition)) || is_date && has_year(condition)
        });
    }

    fn open_branch(&mut self, name: &str) {
        self.branches.push((self.path.len(), format!(".{name}")));
    }

    fn close_branch(&mut self) {
        self.branches.pop();
    }

    fn wants_zero_values(&self) -> bool {
        let object = self.open.last().and_then(|(length, ..)| self.path.get(..*length)).unwrap_or_default();
        let is_below = |rest: Option<&[u8]>| matches!(rest, Some([b'.', ..]));
        self.targets
            .iter()
            .any(|target| target.part == self.part && self.rests(target, object).into_iter().any(is_below))
    }

    /// A path alone asks whether a field is set, so `not value.retries` is met by zero.
    fn zero_value(&mut self, field: &protocol::Field, value: Scalar<'_>) {
        self.name(Name::Field(field));
        self.compare(value, |condition| condition.operator != Operator::Exists);
    }

    fn open(&mut self, container: Container) {
        if container == Container::Object {
            self.note(None, |condition| condition.operator == Operator::Exists);
        }
        if self.is_in_array() {
            self.receiver.enter();
        }
        if let Some((_, containers, _)) = self.open.last_mut() {
            *containers += 1;
        }
        self.open.push((self.path.len(), 0, container));
    }

    fn close(&mut self, container: Container) {
        let Some((length, containers, _)) = self.open.pop() else { return };
        if self.is_in_array() {
            self.receiver.leave();
        }
        self.path.truncate(length);
        // As in Kafka's messages, an array of structs stands for its length.
        if container == Container::Array && containers > 0 && length > 0 {
            self.note(Some(Scalar::Int(containers)), |condition| condition.accepts_number(containers));
        }
    }
}

/// Whether a condition such as `> 2024` is about a year, and not about the number of a date or time.
/// After `<` or `>`, the numbers 1900 to 2099 are years.
fn has_year(condition: &Condition) -> bool {
    let is_year = |literal: &[u8]| matches!(literal, [b'1', b'9', _, _] | [b'2', b'0', _, _]);
    condition.operator.is_ordering() && literals(condition).any(is_year)
}

fn accepts(condition: &Condition, scalar: Scalar<'_>) -> bool {
    match scalar {
        Scalar::Null | Scalar::Json(_) => condition.accepts_null(),
        Scalar::Bool(flag) => condition.accepts_name(if flag { "true" } else { "false" }),
        Scalar::Int(number) => accepts_digits(condition, number.to_string().as_bytes()),
        Scalar::Float(number) => accepts_digits(condition, number.to_string().as_bytes()),
        Scalar::Double(number) => accepts_digits(condition, number.to_string().as_bytes()),
        Scalar::Digits(digits) => accepts_digits(condition, digits),
        Scalar::Text(text) | Scalar::Formatted(text, None) => accepts_text(condition, text),
        // Trees show the number beside the text, so either may be typed.
        Scalar::Formatted(text, Some(number)) => {
            let is_number = literals(condition).any(is_number_of_time) || condition.numbers().next().is_some();
            if is_number { condition.accepts_number(number) } else { accepts_text(condition, text) }
        }
        Scalar::Symbol(name, number) => {
            let is_number = |literal| Decimal::parse(literal).is_some();
            let is_by_number = condition.operator.is_ordering() && literals(condition).any(is_number);
            condition.accepts_number(number) || !is_by_number && accepts_text(condition, name)
        }
        Scalar::Duration(text) => {
            let nanoseconds = |text| DURATIONS.parse(str::from_utf8(text).ok()?, None);
            let order = |literal| Some(nanoseconds(text)?.cmp(&nanoseconds(literal)?));
            condition.accepts_text(text) || literals(condition).any(|own| accepts_order(condition.operator, order(own)))
        }
        // JSON has them in base64, even if they are text.
        Scalar::Bytes(bytes) | Scalar::Base64(bytes) => {
            condition.accepts_text(bytes)
                || literals(condition).any(|literal| {
                    condition.operator == Operator::Equal && STANDARD.decode(literal).is_ok_and(|meant| meant == bytes)
                })
        }
    }
}

/// Compares a number exactly, however many digits it has.
pub(super) fn accepts_digits(condition: &Condition, digits: &[u8]) -> bool {
    let order = |literal: &[u8]| Some(Decimal::parse(digits)?.compare(&Decimal::parse(literal)?));
    let is_integer = |value: &Value| match value {
        Value::Any(_, Some(number)) => accepts_order(condition.operator, order(number.to_string().as_bytes())),
        Value::Range(low, high) => {
            order(low.to_string().as_bytes()).is_some_and(Ordering::is_ge)
                && order(high.to_string().as_bytes()).is_some_and(Ordering::is_le)
        }
        _ => false,
    };
    literals(condition).any(|literal| accepts_order(condition.operator, order(literal)))
        || condition.values.iter().any(is_integer)
        || condition.accepts_text(digits)
}

/// Texts that are numbers are ordered as such, and others by their bytes, which suits dates and times.
pub(super) fn accepts_text(condition: &Condition, text: &[u8]) -> bool {
    if condition.operator.is_ordering() && Decimal::parse(text).is_some() {
        return accepts_digits(condition, text);
    }
    let order = |literal: &[u8]| {
        let literal = &*with_separator_of(text, literal);
        let by_time = instant(literal).and_then(|literal| Some(instant(text)?.cmp(&literal)));
        Some(by_time.unwrap_or_else(|| without_zeros(text).cmp(without_zeros(literal))))
    };
    let mut texts = literals(condition).filter(|literal| !is_number_of_time(literal));
    condition.accepts_text(text) || texts.any(|literal| accepts_order(condition.operator, order(literal)))
}

/// Databases print a space between date and time.
fn with_separator_of<'l>(text: &[u8], literal: &'l [u8]) -> Cow<'l, [u8]> {
    match (text.get(7..11), literal.split_at_checked("2026-09-21".len())) {
        (Some([b'-', _, _, b'T']), Some((date, [b' ', time @ ..]))) => [date, b"T", time].concat().into(),
        _ => literal.into(),
    }
}

/// Whether a literal is an integer, but no year. Its order among the texts of times would mean nothing.
fn is_number_of_time(literal: &[u8]) -> bool {
    literal.len() != "2026".len() && str::from_utf8(literal).is_ok_and(|text| text.parse::<i64>().is_ok())
}

/// A date and time with an offset or `Z`. The texts of different zones aren't in the order of their times.
fn instant(text: &[u8]) -> Option<jiff::Timestamp> {
    str::from_utf8(text).ok().filter(|_| text.get("2026-09-21".len()) == Some(&b'T'))?.parse().ok()
}

/// A time without its `Z`, and without zeros at the end of its fraction. Other texts are unchanged.
fn without_zeros(text: &[u8]) -> &[u8] {
    let time = text.strip_suffix(b"Z").unwrap_or(text);
    let point = time.iter().position(|byte| *byte == b'.').unwrap_or(time.len());
    match time.split_at(point) {
        ([.., b'0'..=b'9', b':', _, _, b':', _, _], fraction) if fraction.iter().skip(1).all(u8::is_ascii_digit) => {
            let significant = fraction.iter().rposition(|digit| *digit > b'0').map_or(0, |last| last + 1);
            time.split_at(point + significant).0
        }
        _ => text,
    }
}

fn literals(condition: &Condition) -> impl Iterator<Item = &[u8]> {
    condition.values.iter().filter_map(|value| match value {
        Value::Any(Pattern::Exact(literal), _) => Some(&**literal),
        _ => None,
    })
}

fn accepts_order(operator: Operator, order: Option<Ordering>) -> bool {
    order.is_some_and(|order| match operator {
        Operator::Equal => order.is_eq(),
        Operator::Less => order.is_lt(),
        Operator::LessOrEqual => order.is_le(),
        Operator::Greater => order.is_gt(),
        Operator::GreaterOrEqual => order.is_ge(),
        Operator::Exists | Operator::Contains | Operator::Matches => false,
    })
}

/// The number `sign` × 0.`digits` × 10 ^ `exponent`.
struct Decimal {
    sign: i8,
    exponent: i64,
    /// Without zeros at either end.
    digits: Vec<u8>,
}

impl Decimal {
    fn parse(text: &[u8]) -> Option<Self> {
        let text = str::from_utf8(text).ok()?;
        let (sign, text) = text.strip_prefix('-').map_or((1, text), |text| (-1, text));
        let (number, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let all = [whole, fraction].concat();
        if all.is_empty() || !all.bytes().all(|digit| digit.is_ascii_digit()) {
            return None;
        }
        let significant = all.trim_start_matches('0');
        let shift = i64::try_from(significant.len()).ok()? - i64::try_from(fraction.len()).ok()?;
        let digits: Vec<u8> = significant.trim_end_matches('0').into();
        let exponent = i64::from(exponent.parse::<i32>().ok()?) + shift;
        Some(if digits.is_empty() { Self { sign: 0, exponent: 0, digits } } else { Self { sign, exponent, digits } })
    }

    fn compare(&self, other: &Self) -> Ordering {
        let magnitude = (self.exponent, &self.digits).cmp(&(other.exponent, &other.digits));
        self.sign.cmp(&other.sign).then(if self.sign < 0 { magnitude.reverse() } else { magnitude })
    }
}
