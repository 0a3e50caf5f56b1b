//! A schema that is ready for decoding keys and values.

use std::collections::HashSet;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::record_schemas::avro;
use crate::record_schemas::connect::Outline;
use crate::record_schemas::proto::Definitions;
use crate::record_schemas::registry::SchemaType;
use kafkascope_base::suggest::did_you_mean;

use super::avro_plan::{self, AvroPlan};
use super::{Tally, proto_plan};
use crate::protocol::{Form, Plan, Struct, StructId, Type, ValuePlanBuilder};

/// A schema of keys or values.
#[derive(Debug)]
pub struct RecordSchema {
    /// Language of the schema.
    pub ty: SchemaType,
    /// Its types.
    pub plan: Plan,
    /// Keys and values that don't fit the schema.
    pub misfits: Tally,
    /// Keys and values that exceed a limit of kafkascope.
    pub refusals: Tally,
    /// The type of the data, unless that selects another Protobuf message. `None` for a file without messages.
    root: Option<StructId>,
    /// See [`RecordSchema::standard_root`].
    standard_root: Option<StructId>,
    /// The user has named the Protobuf message. Positions in the user's file may differ from the producer's.
    is_pinned: bool,
    /// See [`RecordSchema::avro_json`].
    is_avro_json: bool,
    fingerprint: Option<u64>,
    messages: Messages,
    /// The types of Kafka Connect in a JSON Schema.
    outline: Option<Outline>,
    /// Says which type is taken if nothing selects one of several, and whether that has happened.
    choice: Option<(String, AtomicBool)>,
}

/// The ways in which data selects a Protobuf message.
#[derive(Debug, Default)]
struct Messages {
    /// The struct and the nested messages of each message.
    all: Vec<(StructId, Vec<usize>)>,
    top: Vec<usize>,
    /// The messages of the main file, also nested ones, sorted by full name.
    sorted: Vec<StructId>,
}

impl RecordSchema {
    /// Compiles an Avro schema. Each of the `references` comes after those that it uses.
    pub fn avro(text: &str, references: &[&str]) -> Result<Self, String> {
        Self::of_avro(&avro::read(text, references)?)
    }

    fn of_avro(avro: &avro::Schema) -> Result<Self, String> {
        let AvroPlan { plan, root, unsized_root } = avro_plan::compile(avro)?;
        let schema = Self::new(SchemaType::Avro, plan, unsized_root.or(Some(root)));
        let choice = avro.last_of_list.as_deref().map(|last| {
            let last = kafkascope_base::text::escaped(last);
            let text = format!("its list of types was read as a union; to select one type, add #NAME, as in #{last}");
            (text, AtomicBool::new(false))
        });
        Ok(Self { fingerprint: Some(avro.fingerprint), standard_root: unsized_root.and(Some(root)), choice, ..schema })
    }

    /// Compiles Protobuf definitions. Without the name of a `message`, the data selects one, or it is the first.
    pub(crate) fn protobuf(definitions: &Definitions, message: Option<&str>) -> Result<Self, String> {
        let (plan, structs) = proto_plan::compile(definitions)?;
        let root = match message {
            Some(name) => Some(find_message(definitions, name)?),
            None => definitions.top.first().copied(),
        };
        let root = root.and_then(|index| structs.get(index).copied());
        let nested = definitions.messages.iter().map(|message| message.nested.clone());
        let messages = Messages {
            sorted: own_messages(definitions).iter().filter_map(|index| structs.get(*index).copied()).collect(),
            all: structs.into_iter().zip(nested).collect(),
            top: definitions.top.clone(),
        };
        let mut schema = Self { is_pinned: message.is_some(), messages, ..Self::new(SchemaType::Protobuf, plan, root) };
        let name = |index| schema.message_at(std::iter::once(index)).map(|message| &message.name);
        let count = definitions.top.len();
        let last = name(i32::try_from(count).unwrap_or(0) - 1).filter(|_| count > 1 && message.is_none());
        schema.choice = name(0).zip(last).map(|(first, last)| {
            let text = format!(
                "read as {first}, the first of {count} messages; to select another, add #MESSAGE, as in #{last}"
            );
            (text, AtomicBool::new(false))
        });
        Ok(schema)
    }

    /// The schema of JSON text. JSON Schema doesn't affect the encoding.
    pub fn json() -> Self {
        let mut builder = ValuePlanBuilder::new("JSON");
        let root = builder.declare("json", Form::Bare, false).ok();
        if let (Some(id), Ok(field)) = (root, builder.field(None, Type::Raw, None)) {
            builder.define(id, vec![(field, None)]);
        }
        Self::new(SchemaType::Json, builder.finish(), root)
    }

    /// Like [`RecordSchema::json`], with the dates, times and decimals of Kafka Connect that a JSON Schema names.
    pub(crate) fn json_schema(text: &str) -> Self {
        let outline = serde_json::from_str(text).ok().and_then(|schema| Outline::of_json_schema(&schema));
        Self { outline, ..Self::json() }
    }

    /// The types of a layout of Kafka Streams or MirrorMaker. As in Avro, their fields have a fixed order.
    pub(crate) fn of_layout(plan: Plan, root: StructId) -> Self {
        Self::new(SchemaType::Avro, plan, Some(root))
    }

    /// [`RecordSchema::json`], for callers that don't own a schema.
    pub(crate) fn shared_json() -> &'static Self {
        static JSON: LazyLock<RecordSchema> = LazyLock::new(RecordSchema::json);
        &JSON
    }

    /// Stands in for an Avro schema if the data is in the JSON encoding. That text is shown as it was written.
    pub(crate) fn avro_json() -> &'static Self {
        static JSON: LazyLock<RecordSchema> =
            LazyLock::new(|| RecordSchema { is_avro_json: true, ..RecordSchema::json() });
        &JSON
    }

    /// Whether this is [`RecordSchema::avro_json`].
    #[inline]
    pub(crate) fn is_avro_json(&self) -> bool {
        self.is_avro_json
    }

    /// Reads an `.avsc` file, or the type in it with a `name`. Types that it doesn't define come from its folder.
    pub(crate) fn avro_file(path: &Path, name: Option<&str>) -> Result<Self, String> {
        Self::of_avro(&avro::read_file(path, name)?).map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Reads a `.proto` file or a file of descriptors.
    pub(crate) fn protobuf_file(path: &Path, message: Option<&str>) -> Result<Self, String> {
        let schema = Self::protobuf(&Definitions::from_file(path)?, message);
        let schema = schema.and_then(|schema| schema.root.map(|_| schema).ok_or_else(|| "no messages".to_owned()));
        schema.map_err(|error| format!("{}: {error}", path.display()))
    }

    fn new(ty: SchemaType, plan: Plan, root: Option<StructId>) -> Self {
        Self {
            ty,
            plan,
            misfits: Tally::new(),
            refusals: Tally::new(),
            root,
            standard_root: None,
            is_pinned: false,
            is_avro_json: false,
            fingerprint: None,
            messages: Messages::default(),
            outline: None,
            choice: None,
        }
    }

    /// Counts the keys and values that exceed a limit, or else those that don't fit.
    pub fn tally(&self, is_limit: bool) -> &Tally {
        if is_limit { &self.refusals } else { &self.misfits }
    }

    /// Notes that data didn't select a type.
    #[inline]
    pub(crate) fn note_default_root(&self) {
        if let Some((_, is_made)) = &self.choice
            && !is_made.load(Ordering::Relaxed)
        {
            is_made.store(true, Ordering::Relaxed);
        }
    }

    /// Says which of several types was taken for such data, and how to select another.
    pub fn choice(&self) -> Option<&str> {
        self.choice.as_ref().filter(|(_, is_made)| is_made.load(Ordering::Relaxed)).map(|(text, _)| &**text)
    }

    /// Whether the readable form of a key or value may differ from its JSON form.
    #[inline]
    pub fn may_have_readable_form(&self) -> bool {
        self.plan.has_readable_form() || self.outline.is_some()
    }

    /// The types of Kafka Connect in a JSON Schema.
    #[inline]
    pub(crate) fn outline(&self) -> Option<&Outline> {
        self.outline.as_ref()
    }

    /// The type of data that doesn't select one.
    #[inline]
    pub fn root(&self) -> Option<&Struct> {
        self.root.map(|id| self.plan.structure(id))
    }

    /// The type that Avro's specification prescribes, if Confluent's serializers use another one: they write the
    /// schema `bytes` without a length.
    #[inline]
    pub(crate) fn standard_root(&self) -> Option<&Struct> {
        self.standard_root.map(|id| self.plan.structure(id))
    }

    /// The type of data that selects `selected`.
    pub(crate) fn root_or<'s>(&'s self, selected: Option<&'s Struct>) -> Option<&'s Struct> {
        if self.is_pinned { self.root() } else { selected }
    }

    /// The fingerprint of an Avro schema, as in the single-object encoding.
    pub fn fingerprint(&self) -> Option<u64> {
        self.fingerprint
    }

    /// The message at a path of Confluent's message indexes.
    pub fn message_at(&self, path: impl Iterator<Item = i32>) -> Option<&Struct> {
        let (mut level, mut found) = (&self.messages.top, None);
        for index in path {
            let (id, nested) = self.messages.all.get(*level.get(usize::try_from(index).ok()?)?)?;
            (level, found) = (nested, Some(*id));
        }
        found.map(|id| self.plan.structure(id))
    }

    /// The message with a number of AWS Glue.
    pub(crate) fn message_numbered(&self, number: u32) -> Option<&Struct> {
        self.messages.sorted.get(number as usize).map(|id| self.plan.structure(*id))
    }

    /// The message with a full name, or the top-level one with this name in its package.
    pub(crate) fn message_named(&self, name: &[u8]) -> Option<&Struct> {
        let first = self.message_at(std::iter::once(0));
        let package = first.and_then(|first| first.name.rsplit_once('.')).map(|(package, _)| package.as_bytes());
        let in_package = package.and_then(|package| self.plan.struct_named(&[package, b".", name].concat()));
        in_package.or_else(|| self.plan.struct_named(name))
    }
}

/// The messages of the main file, sorted by name.
fn own_messages(definitions: &Definitions) -> Vec<usize> {
    use crate::record_schemas::proto::FieldType;
    let (mut own, mut next) = (definitions.top.clone(), 0);
    // A message that is nested in a map entry can have that entry as a field.
    let mut seen: HashSet<usize> = own.iter().copied().collect();
    while let Some(message) = own.get(next).and_then(|index| definitions.messages.get(*index)) {
        // Glue numbers the messages of a descriptor, which has the entries of maps too.
        let is_entry = |index: &usize| definitions.messages.get(*index).is_some_and(|entry| entry.is_map_entry);
        let used = message.fields.iter().filter_map(|field| match field.ty {
            FieldType::Message(index) => Some(index),
            _ => None,
        });
        let inner = used.filter(is_entry).chain(message.nested.iter().copied());
        own.extend(inner.filter(|index| seen.insert(*index)));
        next += 1;
    }
    own.sort_by_key(|index| definitions.messages.get(*index).map(|message| &message.name));
    own
}

/// Finds a message by its full name, or by the end of it.
fn find_message(definitions: &Definitions, name: &str) -> Result<usize, String> {
    let names = || definitions.messages.iter().map(|message| message.name.as_str());
    let name = name.trim_start_matches('.');
    if let Some(index) = names().position(|known| known == name) {
        return Ok(index);
    }
    let own = own_messages(definitions);
    let name_of = |index: &usize| definitions.messages.get(*index).map_or("", |message| message.name.as_str());
    let suffix = format!(".{name}");
    match own.iter().filter(|index| name_of(index).ends_with(&suffix)).collect::<Vec<_>>().as_slice() {
        [index] => Ok(**index),
        [first, second, ..] => Err(format!("{name:?} can be {} or {}", name_of(first), name_of(second))),
        [] => {
            let hint = did_you_mean(name, names());
            let some: Vec<&str> = definitions.top.iter().take(5).map(name_of).collect();
            let hint = if hint.is_empty() && !some.is_empty() { format!("; it has {}", some.join(", ")) } else { hint };
            Err(format!("no message {name:?}{hint}"))
        }
    }
}
