//! JSON in little memory.
//!
//! Each object of `serde_json` takes more than 600 bytes, which is forty times the text of a small record. Here, an
//! object is a sorted slice, and equal keys share their text.

mod parse;

use std::rc::Rc;

use serde::{Serialize, Serializer};
use serde_json::{Number, Value};

/// A JSON value that is to be encoded.
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Json {
    /// `null`
    #[default]
    Null,
    /// `true` or `false`
    Bool(bool),
    /// A number. Integers of 64 bits are exact.
    Number(Number),
    /// A string.
    String(Box<str>),
    /// An array.
    Array(Box<[Json]>),
    /// An object.
    Object(Object),
}

/// The members of a JSON object, sorted by their keys.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Object(Box<[(Rc<str>, Json)]>);

impl Json {
    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        self.as_object()?.get(key)
    }

    pub(super) fn as_bool(&self) -> Option<bool> {
        if let Self::Bool(flag) = self { Some(*flag) } else { None }
    }

    pub(super) fn as_i64(&self) -> Option<i64> {
        if let Self::Number(number) = self { number.as_i64() } else { None }
    }

    pub(super) fn as_f64(&self) -> Option<f64> {
        if let Self::Number(number) = self { number.as_f64() } else { None }
    }

    pub(super) fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    pub(super) fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(elements) = self { Some(elements) } else { None }
    }

    pub(super) fn as_object(&self) -> Option<&Object> {
        if let Self::Object(object) = self { Some(object) } else { None }
    }

    pub(super) fn as_object_mut(&mut self) -> Option<&mut Object> {
        if let Self::Object(object) = self { Some(object) } else { None }
    }

    pub(super) fn is_object(&self) -> bool {
        matches!(self, Self::Object(_))
    }

    pub(super) fn integer(number: impl Into<i64>) -> Self {
        Self::Number(Number::from(number.into()))
    }

    pub(super) fn text(text: impl Into<Box<str>>) -> Self {
        Self::String(text.into())
    }

    pub(super) fn to_value(&self) -> Value {
        // This only fails for keys that aren't strings.
        serde_json::to_value(self).unwrap_or_default()
    }
}

impl Object {
    pub(super) fn get(&self, key: &str) -> Option<&Json> {
        self.0.get(self.position(key).ok()?).map(|(_, json)| json)
    }

    pub(super) fn get_mut(&mut self, key: &str) -> Option<&mut Json> {
        let position = self.position(key).ok()?;
        self.0.get_mut(position).map(|(_, json)| json)
    }

    pub(super) fn contains_key(&self, key: &str) -> bool {
        self.position(key).is_ok()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.iter().map(|(key, _)| key)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &Json)> {
        self.0.iter().map(|(key, json)| (&**key, json))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (&str, &mut Json)> {
        self.0.iter_mut().map(|(key, json)| (&**key, json))
    }

    /// Adds or replaces a member. This moves the others, so it is only for a bounded number of keys.
    pub(super) fn insert(&mut self, key: &str, json: Json) {
        match self.get_mut(key) {
            Some(member) => *member = json,
            None => self.insert_if_missing(key, json),
        }
    }

    pub(super) fn insert_if_missing(&mut self, key: &str, json: Json) {
        let Err(position) = self.position(key) else { return };
        let mut members = std::mem::take(&mut self.0).into_vec();
        members.reserve_exact(1);
        members.insert(position, (key.into(), json));
        self.0 = members.into();
    }

    pub(super) fn remove(&mut self, key: &str) -> Option<Json> {
        let position = self.position(key).ok()?;
        let mut members = std::mem::take(&mut self.0).into_vec();
        let (_, json) = members.remove(position);
        self.0 = members.into();
        Some(json)
    }

    fn position(&self, key: &str) -> Result<usize, usize> {
        self.0.binary_search_by(|(other, _)| (**other).cmp(key))
    }
}

impl From<&Value> for Json {
    fn from(value: &Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(flag) => Self::Bool(*flag),
            Value::Number(number) => Self::Number(number.clone()),
            Value::String(text) => Self::text(text.as_str()),
            Value::Array(elements) => Self::Array(elements.iter().map(Self::from).collect()),
            Value::Object(map) => {
                let mut object = Object(map.iter().map(|(key, value)| (key.as_str().into(), value.into())).collect());
                // A program that uses this library may have turned on the feature `preserve_order` of `serde_json`.
                object.0.sort_unstable_by(|(left, _), (right, _)| left.cmp(right));
                Self::Object(object)
            }
        }
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Bool(flag) => flag.serialize(serializer),
            Self::Number(number) => number.serialize(serializer),
            Self::String(text) => text.serialize(serializer),
            Self::Array(elements) => elements.serialize(serializer),
            Self::Object(object) => object.serialize(serializer),
        }
    }
}

impl Serialize for Object {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}
