//! Parses one JSON value. Unlike `serde_json`'s own visitor, this one limits the memory and refuses duplicate keys, of
//! which one would be ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::Read;
use std::rc::Rc;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::Number;

use super::{Json, Object};

/// No message has this many different keys, so sharing further ones would only take memory.
const MAX_SHARED_KEYS: usize = 1024;

impl Json {
    /// Reads a value that consists of at most `max_values` values. Nothing is read after the end of an object.
    pub fn parse(reader: &mut dyn Read, max_values: usize) -> serde_json::Result<Self> {
        let mut builder = Builder { values: 0, max_values, keys: BTreeSet::new() };
        (&mut builder).deserialize(&mut serde_json::Deserializer::from_reader(reader))
    }

    /// Parses JSON that kafkascope has written itself.
    pub(in crate::encode) fn from_text(mut text: &[u8]) -> Option<Self> {
        Self::parse(&mut text, usize::MAX).ok()
    }
}

struct Builder {
    values: usize,
    max_values: usize,
    keys: BTreeSet<Rc<str>>,
}

impl Builder {
    fn shared(&mut self, key: &str) -> Rc<str> {
        if let Some(known) = self.keys.get(key) {
            return Rc::clone(known);
        }
        let key = Rc::from(key);
        if self.keys.len() < MAX_SHARED_KEYS {
            self.keys.insert(Rc::clone(&key));
        }
        key
    }
}

impl<'de> DeserializeSeed<'de> for &mut Builder {
    type Value = Json;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Json, D::Error> {
        self.values += 1;
        if self.values > self.max_values {
            return Err(Error::custom(format!("a message can have at most {} values", self.max_values)));
        }
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Builder {
    type Value = Json;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Result<Json, E> {
        Ok(Json::Bool(flag))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Json, E> {
        Ok(Json::Number(number.into()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Json, E> {
        Ok(Json::Number(number.into()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Json, E> {
        Ok(Number::from_f64(number).map_or(Json::Null, Json::Number))
    }

    fn visit_str<E>(self, text: &str) -> Result<Json, E> {
        Ok(Json::text(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        // Most arrays have one element.
        let mut elements = Vec::with_capacity(1);
        while let Some(element) = access.next_element_seed(&mut *self)? {
            elements.push(element);
        }
        Ok(Json::Array(elements.into()))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Json, A::Error> {
        let mut members = BTreeMap::new();
        while let Some(key) = access.next_key::<String>()? {
            let key = self.shared(&key);
            if members.contains_key(&key) {
                return Err(Error::custom(format!("the key \"{key:.100}\" occurs twice")));
            }
            members.insert(key, access.next_value_seed(&mut *self)?);
        }
        // Collecting would allocate room for four members, and leave a hole when it is given back.
        let mut sorted = Vec::with_capacity(members.len());
        sorted.extend(members);
        Ok(Json::Object(Object(sorted.into())))
    }
}
