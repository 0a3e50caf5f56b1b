//! The headers by which a record names the schema of its key or value. Deserializers read them before any prefix.

use super::framing::{Framing, RecordPart};
use crate::record_schemas::registry::SchemaId;

/// What the headers of a record say about the schema of its key or value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SchemaHeader<'b> {
    /// The schema.
    pub id: SchemaId,
    /// Which numbering the id belongs to.
    pub id_space: IdSpace,
    /// The bytes after Confluent's id, which select a Protobuf message.
    pub indexes: Option<&'b [u8]>,
    /// Apicurio's name of a Protobuf message.
    pub message: Option<&'b [u8]>,
    /// Apicurio says that Avro data is in the JSON encoding.
    pub is_json: bool,
}

/// The numberings of schemas. One number can mean another schema in each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdSpace {
    /// The ids and GUIDs of Confluent's REST API.
    Confluent,
    /// Apicurio's content ids. It serves them through Confluent's API, unless it runs in legacy id mode.
    Content,
    /// Apicurio's global ids.
    Global,
}

impl<'b> SchemaHeader<'b> {
    /// Reads all headers of a record, and returns what they say about its key and about its value.
    #[inline]
    pub fn of_record(headers: impl Iterator<Item = (&'b [u8], Option<&'b [u8]>)>) -> [Option<Self>; 2] {
        let mut found = Found::default();
        for (name, value) in headers {
            found.add(name, value);
        }
        [found.key.schema(), found.value.schema()]
    }

    /// Reads one header. `None` if it has no valid id of a schema.
    pub fn read(name: &'b [u8], value: &'b [u8]) -> Option<(RecordPart, Self)> {
        match Self::of_record(std::iter::once((name, Some(value)))) {
            [Some(header), _] => Some((RecordPart::Key, header)),
            [_, header] => Some((RecordPart::Value, header?)),
        }
    }
}

#[derive(Default)]
struct Found<'b> {
    key: PartHeaders<'b>,
    value: PartHeaders<'b>,
}

/// The values of the headers that are about a key, or about a value.
#[derive(Default)]
struct PartHeaders<'b> {
    confluent_id: Option<&'b [u8]>,
    content_id: Option<&'b [u8]>,
    global_id: Option<&'b [u8]>,
    message: Option<&'b [u8]>,
    encoding: Option<&'b [u8]>,
}

impl<'b> Found<'b> {
    /// As in Java's clients, the last header with a name counts, even if it is null.
    #[inline]
    fn add(&mut self, name: &[u8], value: Option<&'b [u8]>) {
        match name {
            b"__key_schema_id" => self.key.confluent_id = value,
            b"__value_schema_id" => self.value.confluent_id = value,
            b"apicurio.key.contentId" => self.key.content_id = value,
            b"apicurio.value.contentId" => self.value.content_id = value,
            b"apicurio.key.globalId" => self.key.global_id = value,
            b"apicurio.value.globalId" => self.value.global_id = value,
            b"apicurio.key.encoding" => self.key.encoding = value,
            b"apicurio.value.encoding" => self.value.encoding = value,
            b"apicurio.protobuf.type.key" => self.key.message = value,
            b"apicurio.protobuf.type" => self.value.message = value,
            _ => {}
        }
    }
}

impl<'b> PartHeaders<'b> {
    /// Apicurio's deserializers prefer a content id to a global one.
    #[inline]
    fn schema(&self) -> Option<SchemaHeader<'b>> {
        self.confluent()
            .or_else(|| self.apicurio(self.content_id?, IdSpace::Content))
            .or_else(|| self.apicurio(self.global_id?, IdSpace::Global))
    }

    #[inline]
    fn confluent(&self) -> Option<SchemaHeader<'b>> {
        let bytes = self.confluent_id?;
        let framing @ (Framing::Id(_) | Framing::Guid(_)) = Framing::read(bytes) else { return None };
        let indexes = bytes.get(framing.size()..);
        Some(SchemaHeader { id: framing.id()?, id_space: IdSpace::Confluent, indexes, message: None, is_json: false })
    }

    fn apicurio(&self, id: &[u8], id_space: IdSpace) -> Option<SchemaHeader<'b>> {
        let id = SchemaId::Number(u64::from_be_bytes(id.try_into().ok()?));
        let is_json = matches!(self.encoding, Some(b"JSON"));
        Some(SchemaHeader { id, id_space, indexes: None, message: self.message, is_json })
    }
}
