//! Decides whether a key or value has a layout of Kafka Streams or MirrorMaker. Nothing in the bytes says so, and
//! damaged data must not pass for one, so all of them have to fit.
//!
//! Data that fits its schema without a layout is read without one. If data has neither a schema nor a format, it only
//! gets a layout in the topics that are named for that layout, such as `*-changelog`.

use super::TopicSchemas;
use crate::dissect::format::Format;
use crate::dissect::schema_value::layout::{Piece, RecordLayout, Times};
use crate::dissect::schema_value::{Reading, SchemaValue, Wrapped};
use crate::dissect::{Decoders, Part, json_text};
use crate::values::RecordSchema;
use crate::values::framing::{Framing, RecordPart, likely_id};
use crate::values::headers::SchemaHeader;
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
    has_likely_id: bool,
    has_empty_list: bool,
    /// Position of the last data.
    start: u32,
    /// Numbers of all data, of JSON objects and arrays without a schema, and of data with the size of an int or long.
    count: u32,
    json: u32,
    numbers: u32,
}

impl Data<'_> {
    /// A schema id also reads as an early time, so data after such a time is no evidence.
    fn has_only_numbers(&self, times: Times) -> bool {
        self.count > 0 && self.numbers == self.count && (times != Times::Early || self.start == 0)
    }

    /// Whether the bytes show the layout, although no schema confirms it.
    fn is_evident(&self, layout: &RecordLayout, times: Times) -> bool {
        !self.has_likely_id
            && match times {
                Times::Likely => true,
                Times::Early => false,
                Times::None if layout.is_distinctive() => !self.has_empty_list,
                // Avro and Protobuf without a framing often look like text with a flag after it.
                Times::None => self.json == self.count,
            }
    }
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
        let mut has_times = false;
        // What looks like an id may be the start of a number or of a time.
        let mut may_have_no_id = false;
        for (layout, is_named) in self.part(part).layouts.iter() {
            let Some(times) = layout.split(Bytes::new(bytes), &mut |_, _, _| ()) else { continue };
            let without_schema = Reading::wrapped(None, Wrapped::new(layout));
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
                && let Some(plain) = self.valid_without_layout(part, format, header, bytes)
            {
                return Some(plain);
            }
            let data = self.data(part, (given, header), layout, bytes);
            // If the bytes fit two layouts with times, only a schema can decide for the second one.
            let has_rival = has_times;
            has_times |= times != Times::None;
            let Some(first) = data.first else {
                let is_evident = is_named && data.is_evident(layout, times);
                if is_evident && !has_rival {
                    return Some(without_schema);
                }
                may_have_no_id |= damaged.is_none() && (is_evident || data.has_only_numbers(times));
                continue;
            };
            let Ok(schema) = first.schema else {
                if times != Times::Early {
                    damaged.get_or_insert(first);
                }
                continue;
            };
            let second = if data.has_third { None } else { data.second.and_then(|second| second.schema.ok()) };
            let wrapped =
                Wrapped { schemas: [Some(schema), second], is_given: given.is_some(), ..Wrapped::new(layout) };
            let reading = Reading::wrapped(Some(first), wrapped);
            match SchemaValue::alone(reading, bytes).problem() {
                Some(problem) if problem.breaks_consumers() => {
                    if times != Times::Early {
                        damaged.get_or_insert(reading);
                    }
                }
                _ => return Some(reading),
            }
        }
        if may_have_no_id && header.is_none() && self.has_no_subject(part) {
            return self.valid_without_layout(part, format, header, bytes);
        }
        // If an id is only found inside of a layout, that is where the problem is.
        let damaged = if given.is_none() && header.is_none() { damaged } else { None };
        match self.without_layout(part, format, header, bytes) {
            Some(plain) if plain.schema.is_ok() => Some(plain),
            plain => damaged.or(plain),
        }
    }

    /// The layout around data in a scalar format, for bytes that don't have that format as a whole.
    #[inline(never)]
    pub(super) fn scalar_in_layout(&mut self, part: RecordPart, format: Format, bytes: &[u8]) -> Option<Reading<'p>> {
        let has_format = |bytes| format.decode(bytes).value.is_some();
        let (layout, _) = self.part(part).layouts.iter().find(|(layout, is_named)| {
            let mut is_valid = layout.has_data;
            let times = layout.split(Bytes::new(bytes), &mut |piece, _, _| {
                if let Piece::Data(_, data) = piece {
                    is_valid &= has_format(data);
                }
            });
            is_valid && times.is_some_and(|times| *is_named || times == Times::Likely)
        })?;
        (!has_format(bytes)).then(|| Reading::wrapped(None, Wrapped { format: Some(format), ..Wrapped::new(layout) }))
    }

    /// The reading of all bytes, if they fit it.
    fn valid_without_layout(
        &mut self,
        part: RecordPart,
        format: Option<Format>,
        header: Option<SchemaHeader<'_>>,
        bytes: &[u8],
    ) -> Option<Reading<'p>> {
        let recent = self.part(part).recent;
        let plain = self
            .without_layout(part, format, header, bytes)
            .filter(|plain| plain.compressed(bytes).is_some() || SchemaValue::alone(*plain, bytes).problem().is_none());
        // A failed attempt doesn't show that the topic has this schema.
        if plain.is_none() {
            self.part(part).recent = recent;
        }
        plain
    }

    fn has_no_subject(&self, part: RecordPart) -> bool {
        let has_subject = |decoders: &'p Decoders| decoders.has_subject(self.topic.as_bytes(), part);
        !self.is_pasted && matches!(self.decoders.map(has_subject), Some(Ok(false)))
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
        let starts_with_id = likely_id(bytes).is_some();
        layout.split(Bytes::new(bytes), &mut |piece, start, _| {
            data.has_empty_list |= matches!(piece, Piece::Part(Part::ArrayLength { count: Some(0), .. }));
            let Piece::Data(_, bytes) = piece else { return };
            data.start = start;
            data.count += 1;
            data.numbers += u32::from([size_of::<i32>(), size_of::<i64>()].contains(&bytes.len()));
            // The rest of an id and the data after it can look like a time. Integers start like an id, too.
            let is_part_of_id = starts_with_id && start == 0 && bytes.len() < size_of::<i32>();
            data.has_likely_id |= is_part_of_id || likely_id(bytes).is_some();
            let reading = match given {
                Some(schema) => Some(Reading::given(schema, header, bytes)),
                None => self.with_registry(part, header, bytes),
            };
            let Some(reading) = reading else {
                data.json += u32::from(matches!(bytes, [b'{' | b'[', ..]) && json_text::check(bytes).is_ok());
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
