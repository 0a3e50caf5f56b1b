//! Finds the framing of a key or value, and the schema that it names.

use super::TopicSchemas;
use crate::dissect::format::Format;
use crate::dissect::schema_value::{Reading, SchemaValue};
use crate::values::framing::{Framing, RecordPart};
use crate::values::headers::{IdSpace, SchemaHeader};
use crate::values::{FailureKind, RecordSchema};

impl<'p> TopicSchemas<'p> {
    /// Returns `None` for bytes without a schema.
    #[inline]
    pub(in crate::dissect) fn read(
        &mut self,
        part: RecordPart,
        format: Option<Format>,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        let mut reading = match (format, self.part(part).layouts.may_fit(bytes)) {
            (None | Some(Format::Json), true) => self.with_layouts(part, format, header, bytes)?,
            (Some(format), true) if format.is_scalar() => self.scalar_in_layout(part, format, bytes)?,
            _ => self.without_layout(part, format, header, bytes)?,
        };
        reading.decoders = self.decoders;
        Some(reading)
    }

    #[inline]
    pub(super) fn without_layout(
        &mut self,
        part: RecordPart,
        format: Option<Format>,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        match (self.part(part).given, format) {
            (Some(schema), _) => Some(Reading::given(schema, header, bytes)),
            (None, None) => self.with_registry(part, header, bytes),
            (None, Some(Format::Json)) => framed_json(bytes),
            (None, Some(_)) => None,
        }
    }

    /// A header comes before a prefix, because the data after a header can start with any bytes.
    #[inline]
    pub(super) fn with_registry(
        &mut self,
        part: RecordPart,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        if let Some(header) = header {
            return self.by_header(part, header, bytes);
        }
        let framing = Framing::read(bytes);
        match framing {
            Framing::Id(_) if bytes.len() == size_of::<i64>() => self.by_prefix_unless_number(part, framing, bytes),
            Framing::Id(_) | Framing::Guid(_) => self.by_prefix(part, framing, bytes),
            // Many numbers start like this prefix.
            Framing::LongId(_) if framing.is_distinctive() && self.expects_schemas(part) => self.by_global_id(framing),
            _ => None,
        }
    }

    fn by_header(&mut self, part: RecordPart, header: SchemaHeader<'_>, bytes: &[u8]) -> Option<Reading<'p>> {
        let decoders = self.decoders.filter(|decoders| decoders.has_registry())?;
        let framing = Framing::Header(header.id);
        // JSON text needs no schema.
        if header.is_json {
            return Some(Reading::avro_json(framing));
        }
        match header.id_space {
            IdSpace::Global => return self.by_global_id(framing),
            IdSpace::Content => decoders.note_content_id(),
            IdSpace::Confluent => {}
        }
        let reading = match self.look_up(part, header.id, false)? {
            Ok(schema) => Reading::given(schema, Some(header), bytes),
            Err(failure) => Reading::new(framing, Err(failure), None),
        };
        Some(reading)
    }

    #[inline]
    fn by_prefix(&mut self, part: RecordPart, framing: Framing, bytes: &[u8]) -> Option<Reading<'p>> {
        let is_guess = !framing.is_distinctive();
        let lookup = self.look_up(part, framing.id()?, is_guess)?;
        // An unknown id that is too large for a registry is the start of plain data.
        if matches!((framing, lookup), (Framing::Id(_), Err(failure)) if failure.kind == FailureKind::WrongGuess) {
            return None;
        }
        Some(Reading::new(framing, lookup, None).unpacked(bytes))
    }

    /// Eight bytes are more often a number than an id with three bytes of data, and many numbers would fit some schema.
    /// So the topic has to be known for schemas, and the data has to fit.
    #[cold]
    fn by_prefix_unless_number(&mut self, part: RecordPart, framing: Framing, bytes: &[u8]) -> Option<Reading<'p>> {
        let id = framing.id()?;
        let follows_same_id = matches!(self.part(part).recent, Some((recent, Ok(_))) if recent == id);
        if !follows_same_id && !self.expects_schemas(part) {
            return None;
        }
        let Some(Ok(schema)) = self.look_up(part, id, true) else { return None };
        let reading = Reading::new(framing, Ok(schema), None);
        SchemaValue::alone(reading, bytes).problem().is_none().then_some(reading)
    }

    /// Apicurio's global ids aren't looked up, because Confluent's API has other schemas under the same numbers.
    #[cold]
    fn by_global_id(&self, framing: Framing) -> Option<Reading<'p>> {
        let failure = self.decoders?.global_ids()?;
        Some(Reading::new(framing, Err(failure), None))
    }

    /// Whether the user says that the bytes have a schema, or the registry has the topic's subject.
    #[cold]
    fn expects_schemas(&self, part: RecordPart) -> bool {
        let Some(decoders) = self.decoders else { return false };
        self.is_pasted || matches!(decoders.has_subject(self.topic.as_bytes(), part), Ok(true))
    }
}

/// No JSON text starts like a framing, but a rule for a whole topic also applies to binary keys.
fn framed_json(bytes: &[u8]) -> Option<Reading<'static>> {
    let framing = Framing::read(bytes);
    let reading = Reading::new(framing, Ok(RecordSchema::shared_json()), None).unpacked(bytes);
    if SchemaValue::alone(reading, bytes).is_packed() {
        return Some(reading);
    }
    if matches!(framing, Framing::Bare | Framing::SingleObject(_)) || bytes.len() == size_of::<i64>() {
        return None;
    }
    let is_json = || SchemaValue::alone(reading, bytes).problem().is_none_or(|problem| !problem.breaks_consumers());
    (framing.is_distinctive() || is_json()).then_some(reading)
}
