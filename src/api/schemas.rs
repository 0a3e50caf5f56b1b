//! Schemas of record keys and values.

use std::path::Path;
use std::sync::Arc;

use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_render::json;

use super::{Error, SCHEMAS};

/// How the keys and values of records are decoded: with Avro, Protobuf or JSON schemas.
///
/// ```
/// let registry = r#"[{"id": 7, "subject": "orders-value", "version": 1, "schema":
///     "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"}]}"}]"#;
/// let schemas = kafkascope::RecordSchemas::new().with_registry_json(registry)?;
///
/// let order = schemas.decode_value("orders", &[0, 0, 0, 0, 7, 84])?;
/// assert_eq!(order, serde_json::json!({ "id": 42 }));
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// With [`Message::with_schemas`](crate::Message::with_schemas) or
/// [`Capture::with_schemas`](crate::Capture::with_schemas), the fields of keys and values are among those of messages,
/// with their byte ranges. Clones are cheap, and compile each schema only once.
#[derive(Debug, Clone, Default)]
pub struct RecordSchemas(pub(super) Arc<Decoders>);

impl RecordSchemas {
    /// Creates a set without schemas.
    pub fn new() -> Self {
        Self::default()
    }

    /// Uses a saved schema registry: the answer to `GET /schemas`, or the output of `kafkascope schema fetch`.
    ///
    /// # Errors
    /// If the file can't be read or has no schemas.
    pub fn with_registry_file(self, path: impl AsRef<Path>) -> Result<Self, Error> {
        let path = path.as_ref();
        self.with_registry(SavedRegistry::read(path).map_err(|why| format!("cannot read {}: {why}", path.display())))
    }

    /// Like [`with_registry_file`](Self::with_registry_file), for the text of such a file.
    ///
    /// # Errors
    /// If the text has no schemas.
    pub fn with_registry_json(self, json: &str) -> Result<Self, Error> {
        self.with_registry(SavedRegistry::parse(json))
    }

    /// Adds a rule as for `kafkascope --decode`, such as `orders:value=avro:Order.avsc`. Rules take precedence over
    /// the registry, and later ones over earlier ones.
    ///
    /// # Errors
    /// If the rule or its schema is invalid.
    pub fn with_rule(mut self, rule: &str) -> Result<Self, Error> {
        Arc::make_mut(&mut self.0).add(rule).map_err(|error| Error::Schema { reason: format!("{rule}: {error}") })?;
        Ok(self)
    }

    /// Decodes the value of a record in a topic.
    ///
    /// # Errors
    /// If it has no schema, or doesn't fit it. The error names the first wrong byte.
    pub fn decode_value(&self, topic: &str, bytes: &[u8]) -> Result<serde_json::Value, Error> {
        self.decode(topic, RecordPart::Value, bytes)
    }

    /// Decodes the key of a record in a topic.
    ///
    /// # Errors
    /// As [`decode_value`](Self::decode_value).
    pub fn decode_key(&self, topic: &str, bytes: &[u8]) -> Result<serde_json::Value, Error> {
        self.decode(topic, RecordPart::Key, bytes)
    }

    fn with_registry(mut self, registry: Result<SavedRegistry, String>) -> Result<Self, Error> {
        Arc::make_mut(&mut self.0).set_registry(Arc::new(registry.map_err(|reason| Error::Schema { reason })?));
        Ok(self)
    }

    fn decode(&self, topic: &str, part: RecordPart, bytes: &[u8]) -> Result<serde_json::Value, Error> {
        let options = DecodeOptions { decoders: Some(&self.0), ..DecodeOptions::new(&SCHEMAS) };
        let mut text = vec![b'{'];
        json::record_part(&mut text, options, (topic, part), bytes);
        json::close_bracket(&mut text, b'}');
        let record: serde_json::Value = serde_json::from_slice(&text).unwrap_or_default();
        let member = |name: &str| record.get(name)?.get(part.name());
        match (member("_decodeNotes").and_then(serde_json::Value::as_str), member("_decoded")) {
            (None, Some(value)) => Ok(value.clone()),
            (note, _) => Err(Error::Value { reason: note.unwrap_or("no schema").to_owned() }),
        }
    }
}
