//! The types of Kafka Connect and Debezium: numbers, bytes and structs whose schema name says what they mean.

use std::collections::HashMap;

use serde_json::Value;

use super::logical::{Logical, Semantic};
use super::registry::number;

/// The `LOGICAL_NAME`s in `org.apache.kafka.connect.data`, and the `SCHEMA_NAME`s in `io.debezium`. Types that are text
/// already, such as `ZonedTimestamp`, need no entry.
const TYPES: [(&str, Semantic); 14] = [
    ("org.apache.kafka.connect.data.Date", Semantic::Logical(Logical::Date)),
    ("org.apache.kafka.connect.data.Time", Semantic::Logical(Logical::Time(3))),
    ("org.apache.kafka.connect.data.Timestamp", Semantic::Logical(Logical::Timestamp(3))),
    // The scale is a parameter of the schema.
    ("org.apache.kafka.connect.data.Decimal", Semantic::Decimal(0)),
    ("io.debezium.time.Date", Semantic::Logical(Logical::Date)),
    ("io.debezium.time.Time", Semantic::Logical(Logical::Time(3))),
    ("io.debezium.time.MicroTime", Semantic::Logical(Logical::Time(6))),
    ("io.debezium.time.NanoTime", Semantic::Logical(Logical::Time(9))),
    // These come from columns without a time zone.
    ("io.debezium.time.Timestamp", Semantic::Logical(Logical::LocalTimestamp(3))),
    ("io.debezium.time.MicroTimestamp", Semantic::Logical(Logical::LocalTimestamp(6))),
    ("io.debezium.time.NanoTimestamp", Semantic::Logical(Logical::LocalTimestamp(9))),
    ("io.debezium.time.MicroDuration", Semantic::Duration(6)),
    ("io.debezium.time.NanoDuration", Semantic::Duration(9)),
    ("io.debezium.data.VariableScaleDecimal", Semantic::VariableDecimal),
];

/// What a type with this name and these parameters stands for.
pub(super) fn semantic(name: Option<&Value>, parameters: Option<&Value>) -> Option<Semantic> {
    let name = name?.as_str()?;
    Some(match TYPES.iter().find(|(known, _)| *known == name)?.1 {
        Semantic::Decimal(_) => Semantic::Decimal(number(parameters?, "scale")?),
        semantic => semantic,
    })
}

/// Where JSON has such types. Parts without any are left out.
#[derive(Debug)]
pub(crate) enum Outline {
    /// A value of such a type.
    One(Semantic),
    /// An object with these members.
    Struct(HashMap<String, Self>),
    /// An array with these elements.
    Array(Box<Self>),
    /// An object with these values.
    Map(Box<Self>),
    /// A map whose keys aren't strings: an array of arrays with a key and a value.
    Pairs(Box<[Option<Self>; 2]>),
}

impl Outline {
    /// Reads the `schema` that Connect's `JsonConverter` writes beside a `payload`.
    pub(crate) fn of_envelope(schema: &Value) -> Option<Self> {
        if let Some(semantic) = semantic(schema.get("name"), schema.get("parameters")) {
            return Some(Self::One(semantic));
        }
        let inner = |key| Self::of_envelope(schema.get(key)?);
        match schema.get("type")?.as_str()? {
            "struct" => {
                let fields = schema.get("fields")?.as_array()?.iter();
                Self::of_struct(fields.filter_map(|own| Some((own.get("field")?.as_str()?, Self::of_envelope(own)?))))
            }
            "array" => Some(Self::Array(inner("items")?.into())),
            "map" if schema.get("keys")?.get("type")? == "string" => Some(Self::Map(inner("values")?.into())),
            "map" => {
                let pair = ["keys", "values"].map(inner);
                pair.iter().any(Option::is_some).then(|| Self::Pairs(pair.into()))
            }
            _ => None,
        }
    }

    /// Reads a JSON Schema from the converter of AWS Glue or of Confluent, which stores names as titles.
    /// `$ref` isn't followed.
    pub(crate) fn of_json_schema(schema: &Value) -> Option<Self> {
        let name = schema.get("connect.name").or_else(|| schema.get("title"));
        if let Some(semantic) = semantic(name, schema.get("connect.parameters")) {
            return Some(Self::One(semantic));
        }
        if let Some(branches) = schema.get("oneOf").and_then(Value::as_array) {
            let mut others = branches.iter().filter(|branch| branch.get("type").is_none_or(|ty| ty != "null"));
            // Of several types, the data doesn't say which it has.
            let (Some(only), None) = (others.next(), others.next()) else { return None };
            return Self::of_json_schema(only);
        }
        if let Some(fields) = schema.get("properties").and_then(Value::as_object) {
            return Self::of_struct(
                fields.iter().filter_map(|(name, own)| Some((&**name, Self::of_json_schema(own)?))),
            );
        }
        let inner = |key| Self::of_json_schema(schema.get(key)?).map(Box::new);
        inner("items").map(Self::Array).or_else(|| inner("additionalProperties").map(Self::Map))
    }

    fn of_struct<'s>(fields: impl Iterator<Item = (&'s str, Self)>) -> Option<Self> {
        let fields: HashMap<_, _> = fields.map(|(name, outline)| (name.to_owned(), outline)).collect();
        (!fields.is_empty()).then_some(Self::Struct(fields))
    }
}
