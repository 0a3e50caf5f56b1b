//! Conditions on what is in the key or value of a record, such as `records.value.customer.id = 7`.

mod json;

use kafkascope_protocol::datum::{Container, Forms, Name, Scalar, Sink};
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_protocol::{datum, protocol};
use smallvec::SmallVec;

pub use self::json::json_at;
use self::json::{Paths, Step};
use super::evaluation::Evaluation;
use super::record::{looks_like_json, split_path};
use super::{Condition, Field, Operand, Operator};

/// Arrays at the end of a path are followed to this depth, because each level reads its text again.
const MAX_DEPTH: u32 = 64;

/// A condition on a part of keys or values.
#[derive(Debug, Clone)]
pub struct Target {
    condition: u8,
    pub part: RecordPart,
    /// Each name follows a dot, so names that contain dots need no quotes.
    path: String,
    /// The first key of a path from the root. Only the messages with that field have the target.
    root: Option<Box<str>>,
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
        let root = if path.is_from_root { path.keys.first().cloned() } else { None };
        Some(Self { condition, part, path: inner.iter().flat_map(|name| [".", name]).collect(), root })
    }

    /// Whether its path can lead to the records of a message with this body.
    pub fn is_in(&self, body: &protocol::Plan) -> bool {
        let Some(root) = &self.root else { return true };
        body.untagged(body.top()).iter().any(|field| field.key().eq_ignore_ascii_case(root))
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
    path: SmallVec<u8, 64>,
    /// For each open container: the length of its path, the number of containers in it, and its kind.
    open: SmallVec<(usize, i64, Container), 4>,
    /// The open branches of unions: the length of their path, and their name after a dot.
    branches: Vec<(usize, String)>,
    /// The text of a date or time, if the next scalar is its number.
    time: Option<SmallVec<u8, 32>>,
}

impl<'e> DatumMatcher<'e> {
    pub fn new(receiver: &'e mut dyn Receiver, targets: &'e [Target], part: RecordPart) -> Self {
        Self { receiver, targets, part, path: SmallVec::new(), open: SmallVec::new(), branches: Vec::new(), time: None }
    }

    /// Evaluates the conditions on a JSON object or array. Other bytes meet none.
    pub fn json(&mut self, text: &[u8]) {
        if looks_like_json(text)
            && !datum::emit_envelope(text, self)
            && let Ok(text) = simdutf8::basic::from_utf8(text)
        {
            self.json_value(text.trim_ascii_start(), MAX_DEPTH);
        }
    }

    /// Goes through a value, and at most so many `levels` of arrays in it. Only a container may be invalid.
    fn json_value(&mut self, text: &str, levels: u32) {
        match text.as_bytes() {
            [b'{' | b'[', ..] if levels > 0 => {
                for step in json::steps(text, &self.paths_after(&self.path)).iter().flatten() {
                    match step {
                        Step::Open(container) => self.open(*container),
                        Step::Close(container) => self.close(*container),
                        Step::Name(name) => self.name(Name::Key(name.as_bytes())),
                        Step::Value(text) => self.json_value(text, levels - 1),
                        Step::Replaced => {}
                    }
                }
            }
            [b'"', ..] if let Some(string) = json::string(text) => self.compare(Scalar::Text(string.as_bytes())),
            [b'n', ..] => self.compare(Scalar::Null),
            [first @ (b't' | b'f'), ..] => self.compare(Scalar::Bool(*first == b't')),
            [b'-' | b'0'..=b'9', ..] => self.compare(json::number(text)),
            _ => {}
        }
    }

    /// Evaluates the conditions on the current path.
    fn note(&mut self, value: Option<Scalar<'_>>, accepts: impl Fn(&Condition) -> bool) {
        for target in self.targets {
            // A target's path may also have the names of branches.
            let may_fit = target.path.len() == self.path.len() || !self.branches.is_empty();
            if may_fit && target.part == self.part && self.rests(target, &self.path).contains(&Some(&[])) {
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

    /// What is left of the paths of the targets that start with `path`.
    fn paths_after(&self, path: &[u8]) -> Paths<'e> {
        let targets = self.targets.iter().filter(|target| target.part == self.part);
        targets.flat_map(|target| self.rests(target, path)).flatten().collect()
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

    fn compare(&mut self, scalar: Scalar<'_>) {
        self.note(Some(scalar), |condition| accepts(condition, scalar));
    }
}

impl Sink for DatumMatcher<'_> {
    const FORMS: Forms = Forms::Both;

    fn name(&mut self, name: Name<'_>) {
        self.time = None;
        self.path.truncate(self.open.last().map_or(0, |(length, ..)| *length));
        self.path.push(b'.');
        self.path.extend_from_slice_copy(match name {
            Name::Field(field) => field.name.as_bytes(),
            Name::Key(key) => key,
        });
    }

    fn scalar(&mut self, scalar: Scalar<'_>) {
        if let Scalar::Json(text) = scalar {
            return self.json_value(text.trim_ascii(), MAX_DEPTH);
        }
        let Some(time) = self.time.take() else { return self.compare(scalar) };
        let labeled = if let Scalar::Int(number) = scalar { Scalar::Formatted(&time, Some(number)) } else { scalar };
        self.note(None, |condition| accepts(condition, labeled));
    }

    fn converted(&mut self, text: Scalar<'_>) {
        self.time = if let Scalar::Formatted(time, _) = text { Some(time.into()) } else { None };
        self.compare(text);
    }

    fn open_branch(&mut self, name: &str) {
        self.branches.push((self.path.len(), format!(".{name}")));
    }

    fn close_branch(&mut self) {
        self.branches.pop();
    }

    fn wants_zero_values(&self) -> bool {
        let object = self.open.last().and_then(|(length, ..)| self.path.get(..*length)).unwrap_or_default();
        self.paths_after(object).iter().any(|rest| rest.starts_with(b"."))
    }

    /// A path alone asks whether a field is set, so `not value.retries` is met by zero.
    fn zero_value(&mut self, field: &protocol::Field, value: Scalar<'_>) {
        self.name(Name::Field(field));
        self.note(Some(value), |condition| condition.operator != Operator::Exists && accepts(condition, value));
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

fn accepts(condition: &Condition, scalar: Scalar<'_>) -> bool {
    let mut digits = itoa::Buffer::new();
    condition.accepts(match scalar {
        Scalar::Null => Operand::Null,
        Scalar::Bool(flag) => Operand::Bool(flag),
        Scalar::Int(number) => Operand::Digits(digits.format(number).as_bytes()),
        Scalar::Digits(digits) => Operand::Digits(digits),
        Scalar::Float(number) => Operand::Float(number),
        Scalar::Double(number) => Operand::Double(number),
        Scalar::Text(text) | Scalar::Formatted(text, None) => Operand::Text(text),
        Scalar::Json(text) => Operand::Text(text.as_bytes()),
        Scalar::Formatted(text, Some(number)) | Scalar::Symbol(text, number) => Operand::Labeled(text, number),
        Scalar::Duration(text) => Operand::Duration(text),
        Scalar::Bytes(bytes) | Scalar::Base64(bytes) => Operand::Bytes(bytes),
    })
}
