//! Tries the framings that a key or value may have.

use super::TopicSchemas;
use crate::dissect::format::Format;
use crate::dissect::schema_value::{Reading, SchemaValue};
use crate::values::framing::{Framing, RecordPart, SchemaHeader};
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

    #[inline]
    pub(super) fn with_registry(
        &mut self,
        part: RecordPart,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        if let Some(SchemaHeader { id, indexes: indexes @ Some(_), .. }) = header {
            return Some(Reading::new(Framing::Header(id), self.look_up(part, id, false)?, indexes).unpacked(bytes));
        }
        let framing = match Framing::read(bytes) {
            framing @ (Framing::Id(_) | Framing::Guid(_)) => framing,
            Framing::Bare if header.is_none() => return None,
            framing => return self.apicurio(part, header, framing),
        };
        let id = framing.id()?;
        if bytes.len() == size_of::<i64>() {
            return self.eight_bytes(part, framing, bytes);
        }
        match (self.look_up(part, id, !framing.is_distinctive())?, framing) {
            (Err(failure), Framing::Id(_)) if failure.kind == FailureKind::WrongGuess => None,
            (lookup, _) => Some(Reading::new(framing, lookup, None).unpacked(bytes)),
        }
    }

    /// Names the framing of Apicurio 2. Many numbers start like its prefix, so the topic has to have a subject.
    #[cold]
    fn apicurio(&self, part: RecordPart, header: Option<SchemaHeader<'_>>, framing: Framing) -> Option<Reading<'p>> {
        let (decoders, failure) = (self.decoders?, self.decoders?.apicurio()?);
        let has_subject = || self.is_pasted || matches!(decoders.has_subject(self.topic.as_bytes(), part), Ok(true));
        let framing = match (header, framing) {
            (Some(header), _) => Framing::Header(header.id),
            (_, Framing::LongId(_)) if framing.is_distinctive() && has_subject() => framing,
            _ => return None,
        };
        Some(Reading::new(framing, Err(failure), None))
    }

    /// A plain number is more common than an id with three bytes of data, and many numbers would fit some schema. So the
    /// topic has to be known for schemas: from the record before, or because the registry has its subject.
    #[cold]
    fn eight_bytes(&mut self, part: RecordPart, framing: Framing, bytes: &[u8]) -> Option<Reading<'p>> {
        let id = framing.id()?;
        let is_recent = matches!(self.part(part).recent, Some((recent, Ok(_))) if recent == id);
        if !is_recent && !self.is_pasted && !self.decoders?.has_subject(self.topic.as_bytes(), part).ok()? {
            return None;
        }
        let reading = Reading::new(framing, Ok(self.look_up(part, id, true)?.ok()?), None);
        SchemaValue::alone(reading, bytes).problem().is_none().then_some(reading)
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
