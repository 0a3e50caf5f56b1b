//! Decides whether a key or value has a layout of Kafka Streams or MirrorMaker. Nothing in the bytes says so, and
//! damaged data must not pass for one, so all of them have to fit.

use super::TopicSchemas;
use crate::dissect::format::Format;
use crate::dissect::schema_value::layout::{Piece, RecordLayout, Times};
use crate::dissect::schema_value::{Reading, SchemaValue, Wrapped};
use crate::values::RecordSchema;
use crate::values::framing::{Framing, RecordPart, SchemaHeader, as_text, likely_id};
use crate::wire::Bytes;

/// What is known about the data in a layout.
#[derive(Default)]
struct Data<'p> {
    /// Of the first data that has or names a schema.
    first: Option<Reading<'p>>,
    /// Of the first one that names another.
    second: Option<Reading<'p>>,
    /// Some data with an id has neither.
    has_third: bool,
    has_binary: bool,
    has_likely_id: bool,
}

impl<'p> TopicSchemas<'p> {
    /// Like [`TopicSchemas::read`], for bytes that may have a layout.
    #[inline(never)]
    pub(super) fn with_layouts(
        &mut self,
        part: RecordPart,
        format: Option<Format>,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        let given = self.part(part).given.or(format.map(|_| RecordSchema::shared_json()));
        let follows_fixed_key = std::mem::take(&mut self.has_fixed_key);
        // Others would be guesses, of which a registry gets only few.
        let mut may_be_plain = given.is_some() || header.is_some() || Framing::read(bytes).is_distinctive();
        let mut damaged = None;
        for (layout, is_named) in self.part(part).layouts.iter() {
            let Some(times) = layout.split(Bytes::new(bytes), &mut |_, _, _| ()) else { continue };
            let without_schema = Reading::wrapped(None, Wrapped { layout, schemas: [None; 2], is_given: false });
            if !layout.has_data {
                if part == RecordPart::Value && !follows_fixed_key {
                    continue;
                }
                self.has_fixed_key = part == RecordPart::Key;
                return Some(without_schema);
            }
            if !is_named && times != Times::Likely {
                continue;
            }
            if std::mem::take(&mut may_be_plain)
                && let Some(plain) = self.without_layout(part, format, header, bytes)
                && (plain.compressed(bytes).is_some() || SchemaValue::alone(plain, bytes).problem().is_none())
            {
                return Some(plain);
            }
            let data = self.data(part, (given, header), layout, bytes);
            let Some(first) = data.first else {
                let is_evident = times == Times::Likely || times == Times::None && !data.has_binary;
                if is_named && is_evident && !data.has_likely_id {
                    return Some(without_schema);
                }
                continue;
            };
            let Ok(schema) = first.schema else {
                damaged = damaged.or(Some(first).filter(|_| times != Times::Early));
                continue;
            };
            let second = data.second.and_then(|second| second.schema.ok()).filter(|_| !data.has_third);
            let wrapped = Wrapped { layout, schemas: [Some(schema), second], is_given: given.is_some() };
            let reading = Reading::wrapped(Some(first), wrapped);
            match SchemaValue::alone(reading, bytes).problem() {
                Some(problem) if problem.breaks_consumers() => {
                    damaged = damaged.or(Some(reading).filter(|_| times != Times::Early));
                }
                _ => return Some(reading),
            }
        }
        // If an id is only found inside of a layout, that is where the problem is.
        let damaged = damaged.filter(|_| given.is_none() && header.is_none());
        match self.without_layout(part, format, header, bytes) {
            Some(plain) if plain.schema.is_ok() => Some(plain),
            plain => damaged.or(plain),
        }
    }

    /// Finds the schemas of the data in bytes that fit a layout.
    fn data(
        &mut self,
        part: RecordPart,
        (given, header): (Option<&'p RecordSchema>, Option<SchemaHeader<'_>>),
        layout: &'static RecordLayout,
        bytes: &[u8],
    ) -> Data<'p> {
        let mut data = Data::default();
        layout.split(Bytes::new(bytes), &mut |piece, _, _| {
            let Piece::Data(_, bytes) = piece else { return };
            data.has_binary |= as_text(bytes).is_none();
            data.has_likely_id |= likely_id(bytes).is_some();
            let reading = match given {
                Some(schema) => Some(Reading::given(schema, header, bytes)),
                None => self.with_registry(part, header, bytes),
            };
            let Some(reading) = reading else {
                data.has_third |= matches!(Framing::read(bytes), Framing::Id(_) | Framing::Guid(_));
                return;
            };
            if data.first.get_or_insert(reading).framing != reading.framing {
                data.has_third |= data.second.get_or_insert(reading).framing != reading.framing;
            }
        });
        data
    }
}
