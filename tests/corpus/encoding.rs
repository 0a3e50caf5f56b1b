//! Encoding the exported JSON of a message gives its bytes again. Every exception must have a known cause.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{LazyLock, Mutex};

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_index::MessageBuffer;
use kafkascope_protocol::dissect::{
    BatchInfo, Codec, DecodeOptions, Member, MessageLayout, Part, Span, Value, Visitor, dissect, inflate,
};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_render::json_import::message_from_json;
use kafkascope_testing::report;
use kafkascope_traffic::conversation::{Message, Options};
use serde_json::Value as Json;

use crate::indexing::{Input, index_with};

/// Parsing the JSON of decompression bombs would take most of the time.
const MAX_JSON: usize = 8 << 20;

static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);
static TOTALS: Mutex<BTreeMap<Outcome, usize>> = Mutex::new(BTreeMap::new());

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    SameBytes,
    /// The bytes differ only within compressed batches, which have the same records.
    Recompressed,
    /// The original has tagged fields with their defaults, which Kafka doesn't write. The values are the same.
    DefaultTagsDropped,
    /// The original has padded varints, or unusual bytes for booleans or presence. The values are the same.
    NotCanonical,
    RefusedAsIncomplete,
    RefusedAsMalformed,
    RefusedAsUnknown,
    /// Its JSON is longer than [`MAX_JSON`].
    Skipped,
}

pub(crate) fn check(path: &Path) {
    let options = Options { show_secrets: true, ..Options::default() };
    let index = index_with(&CATALOG, &Input::Files(vec![path.to_owned()]), options);
    let mut buffer = MessageBuffer::default();
    let mut problems = Vec::new();
    for number in 1..=index.len() {
        match outcome(&index.message(number, &mut buffer).unwrap()) {
            Ok(outcome) => *TOTALS.lock().unwrap().entry(outcome).or_default() += 1,
            Err(problem) => problems.push(format!("message {number}: {problem}")),
        }
    }
    report(&problems);
}

pub(crate) fn print_totals() {
    println!("encoded messages again: {:?}", TOTALS.lock().unwrap());
}

fn outcome(message: &Message<'_, '_>) -> Result<Outcome, String> {
    let line = export(message);
    if line.len() > MAX_JSON {
        return Ok(Outcome::Skipped);
    }
    let mut json: Json = serde_json::from_slice(&line).unwrap();
    let frame = match message_from_json(&CATALOG, &mut json) {
        Ok(encoded) => encoded.frame,
        Err(_) if message.missing > 0 || json.get("leftOut").is_some() => return Ok(Outcome::RefusedAsIncomplete),
        Err(_) if message.layout.body.is_none() => return Ok(Outcome::RefusedAsUnknown),
        Err(error) if json["faults"][0].is_object() && !error.path().starts_with("body") => {
            return Ok(Outcome::RefusedAsMalformed);
        }
        Err(error) => return Err(error.to_string()),
    };
    if frame == message.frame {
        return Ok(Outcome::SameBytes);
    }
    if values(message) != values(&Message { frame: &frame, ..*message }) {
        return Err("the values differ".to_owned());
    }
    let original = Parts::of(&message.layout, message.frame);
    let encoded = Parts::of(&message.layout, &frame);
    if original.batches != encoded.batches {
        return Err("the batches differ".to_owned());
    }
    if original.other_bytes == encoded.other_bytes {
        return Ok(Outcome::Recompressed);
    }
    if original.tags > encoded.tags {
        return Ok(Outcome::DefaultTagsDropped);
    }
    if original.is_unusual { Ok(Outcome::NotCanonical) } else { Err("the bytes differ".to_owned()) }
}

fn export(message: &Message<'_, '_>) -> Vec<u8> {
    let mut line = Vec::new();
    NdjsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(&CATALOG) }).message(&mut line, message);
    line
}

/// Header and body, without what depends on the compressor.
fn values(message: &Message<'_, '_>) -> [Json; 2] {
    fn remove_sizes(json: &mut Json) {
        match json {
            Json::Array(elements) => elements.iter_mut().for_each(remove_sizes),
            Json::Object(members) => {
                members.retain(|key, _| key != "crc" && key != "batchLength" && !key.ends_with("SizeInBytes"));
                members.values_mut().for_each(remove_sizes);
            }
            _ => {}
        }
    }
    let mut json = serde_json::from_slice(&export(message)).unwrap();
    remove_sizes(&mut json);
    [json["header"].take(), json["body"].take()]
}

/// The bytes of a frame, without the sizes that depend on the compressor.
#[derive(Default)]
struct Parts<'f> {
    frame: &'f [u8],
    /// Uncompressed batches as they are, and the records of compressed ones.
    batches: Vec<u8>,
    other_bytes: Vec<u8>,
    tags: usize,
    is_unusual: bool,
}

impl<'f> Parts<'f> {
    fn of(layout: &MessageLayout<'_>, frame: &'f [u8]) -> Self {
        let mut parts = Self { frame, ..Self::default() };
        dissect(layout, frame, &mut parts);
        parts
    }

    fn keep(&mut self, span: Span) -> &'f [u8] {
        let bytes = &self.frame[span.start as usize..span.end() as usize];
        self.other_bytes.extend_from_slice(bytes);
        bytes
    }
}

impl<'p> Visitor<'p> for Parts<'_> {
    fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
        const BATCH_HEADER: usize = 61;
        let Value::Records(Some(records)) = value else {
            let bytes = self.keep(span);
            self.is_unusual |= matches!((value, bytes), (Value::Bool(_), [2..=0xff]));
            return;
        };
        for (info, batch) in BatchInfo::batches(records) {
            // Compressed legacy messages are only compared as JSON, because writers differ in their inner offsets.
            if info.codec() == Codec::NONE {
                self.batches.extend_from_slice(batch);
            } else if info.magic == 2 {
                inflate(info.codec(), 2, &batch[BATCH_HEADER..], u32::MAX, &mut self.batches).unwrap();
            }
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if matches!(part, Part::Size(_)) {
            return;
        }
        let bytes = self.keep(span);
        self.tags += usize::from(matches!(part, Part::Tag(_)));
        self.is_unusual |= match part {
            Part::Presence => !matches!(bytes, [1 | 0xff]),
            Part::ArrayLength { compact: true, .. } | Part::TaggedCount { .. } | Part::Tag(_) | Part::TagSize(_) => {
                matches!(bytes, [_, .., 0])
            }
            _ => false,
        };
    }
}
