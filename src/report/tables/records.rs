//! Reads record batches and records.

use std::sync::Arc;

use kafkascope_analysis::sheet::{Contents, Header};
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Fault, FaultKind, FaultSummary, Member, Nesting, Scope, Span, Value, Visitor, Withheld,
    dissect,
};
use kafkascope_protocol::protocol::{Field, Meaning};
use kafkascope_traffic::conversation::Message;

use super::message::topic_name;

/// A record batch or, in the legacy formats, a message with its own header.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    pub(super) topic: Option<Arc<str>>,
    pub(super) partition: Option<i32>,
    pub(super) info: Option<BatchInfo>,
    /// Number of records found.
    pub(super) records: u64,
    pub(super) size: u64,
    pub(super) producer_id: Option<i64>,
    pub(super) producer_epoch: Option<i64>,
    pub(super) base_sequence: Option<i64>,
    pub(super) faults: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Record {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    pub(super) key: Contents,
    pub(super) value: Contents,
    pub(super) headers: Vec<Header>,
    pub(super) faults: u64,
}

/// Something that was read completely.
pub(super) enum Found<'r> {
    Batch(&'r Batch),
    Record(&'r Batch, &'r Record),
}

/// Passes the batches and records of a message to a function.
pub(super) fn read<'p>(
    message: &Message<'_, 'p>,
    options: DecodeOptions<'p>,
    found: &mut dyn FnMut(Found<'_>),
) -> FaultSummary {
    if !message.layout.body.is_some_and(kafkascope_protocol::protocol::Plan::has_records) {
        return FaultSummary::default();
    }
    let reader = Reader {
        message,
        options,
        found,
        batch: Batch::default(),
        in_batch: false,
        record: None,
        depth: 0,
        in_headers: false,
        faults: FaultSummary::default(),
    };
    reader.read()
}

struct Reader<'r, 'm, 'p> {
    message: &'r Message<'m, 'p>,
    options: DecodeOptions<'p>,
    found: &'r mut dyn FnMut(Found<'_>),
    /// The current batch; between batches, topic and partition of the next one.
    batch: Batch,
    in_batch: bool,
    record: Option<Record>,
    /// Number of open scopes in the record, including itself.
    depth: u32,
    in_headers: bool,
    faults: FaultSummary,
}

impl Reader<'_, '_, '_> {
    fn read(mut self) -> FaultSummary {
        let message = self.message;
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut self);
        self.faults
    }

    /// Key or value of a record or header.
    fn contents(&mut self, field: &Field, value: Value<'_>, depth: u32) {
        let Some(record) = &mut self.record else { return };
        let contents = match value {
            Value::Bytes(Some(bytes)) => Contents::new(bytes),
            Value::Withheld(length) => Contents::Text(Withheld(length as usize).to_string().into()),
            _ => Contents::Null,
        };
        match (&*field.name, depth) {
            ("Key", 1) => record.key = contents,
            ("Value", 1) => record.value = contents,
            ("Key", 3) if self.in_headers => {
                let key = match (contents, value) {
                    (Contents::Text(text), _) => text,
                    (_, Value::Bytes(Some(bytes))) => String::from_utf8_lossy(bytes).into(),
                    _ => Arc::default(),
                };
                record.headers.push(Header { key, value: Contents::Null });
            }
            ("Value", 3) if self.in_headers => {
                if let Some(header) = record.headers.last_mut() {
                    header.value = contents;
                }
            }
            _ => {}
        }
    }

    fn batch_field(&mut self, field: &Field, value: Value<'_>) {
        let Value::Int(number) = value else { return };
        match &*field.name {
            // Including offset and length.
            "BatchLength" | "MessageSize" if self.batch.size == 0 => {
                self.batch.size = number.cast_unsigned().saturating_add(12);
            }
            "ProducerId" => self.batch.producer_id = Some(number).filter(|id| *id >= 0),
            "ProducerEpoch" => self.batch.producer_epoch = Some(number).filter(|epoch| *epoch >= 0),
            "BaseSequence" => self.batch.base_sequence = Some(number).filter(|sequence| *sequence >= 0),
            _ => {}
        }
    }

    /// A field outside of batches.
    fn message_field(&mut self, field: &Field, value: Value<'_>) {
        match (field.meaning, value) {
            (Some(Meaning::TopicId), Value::Uuid(id)) => self.batch.topic = Some(topic_name(self.message.topics, id)),
            (Some(Meaning::Topic), Value::String(Some(name))) => {
                self.batch.topic = Some(String::from_utf8_lossy(name).into());
            }
            (Some(Meaning::Partition), Value::Int(number)) => self.batch.partition = i32::try_from(number).ok(),
            _ => {}
        }
    }
}

impl<'p> Visitor<'p> for Reader<'_, '_, 'p> {
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Batch(_, _, Nesting::TopLevel) = scope {
            self.in_batch = true;
            let (topic, partition) = (self.batch.topic.take(), self.batch.partition);
            self.batch = Batch { topic, partition, ..Batch::default() };
        }
        if self.record.is_some() {
            self.depth += 1;
            if self.depth == 2 {
                self.in_headers = matches!(scope, Scope::Array(..));
            }
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        if self.record.is_some() {
            self.depth -= 1;
            if self.depth == 0
                && let Some(record) = self.record.take()
            {
                self.batch.records += 1;
                (self.found)(Found::Record(&self.batch, &record));
            }
        }
        if let Scope::Batch(_, _, Nesting::TopLevel) = scope {
            (self.found)(Found::Batch(&self.batch));
            self.in_batch = false;
        }
    }

    fn batch(&mut self, info: BatchInfo) {
        // The messages in a compressed one have headers of their own.
        self.batch.info.get_or_insert(info);
    }

    fn record(&mut self, offset: i64, timestamp: i64) {
        self.record = Some(Record { offset, timestamp, ..Record::default() });
        self.depth = 1;
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        let Member::Field(field) = member else { return };
        if self.record.is_some() {
            self.contents(field, value, self.depth);
        } else if self.in_batch {
            self.batch_field(field, value);
        } else {
            self.message_field(field, value);
        }
    }

    fn payload(&mut self, member: Member<'p>, plain: Value<'_>) {
        if let (Member::Field(field), 2) = (member, self.depth) {
            self.contents(field, plain, 1);
        }
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn fault(&mut self, fault: &Fault) {
        let found = FaultSummary::of(std::slice::from_ref(fault));
        self.faults.faulty |= found.faulty;
        self.faults.limited |= found.limited;
        if matches!(fault.kind, FaultKind::Truncated { .. }) {
            return;
        }
        self.batch.faults += u64::from(self.in_batch);
        if let Some(record) = &mut self.record {
            record.faults += 1;
        }
    }
}
