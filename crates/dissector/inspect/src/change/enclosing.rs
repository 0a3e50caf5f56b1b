//! Lets what encloses a change follow it: lengths, sizes, compressed data and checksums.

use kafkascope_protocol::dissect::{BatchInfo, Codec, Member, NodeKind, Part, Scope, Span, Value, value_of};
use kafkascope_protocol::encode::compress;
use kafkascope_protocol::protocol::Type;
use kafkascope_protocol::values::framing::Marker;

use super::field::{NewValue, integer, type_of, with_length};
use super::spliced;
use crate::decoded::DecodedMessage;
use crate::decoded::differences::Splice;

/// The fields that count the bytes after them, up to the end of their struct.
const LENGTHS_OF_REST: [&str; 3] =
    ["RecordBatch.Batches.BatchLength", "RecordBatch.Batches.Records.Length", "MessageSet.Messages.MessageSize"];
const CHECKSUMS: [&str; 2] = ["RecordBatch.Batches.Crc", "MessageSet.Messages.Crc"];

/// A change on its way from a node up to the root.
pub(super) struct Edit<'m, 'p> {
    message: &'m DecodedMessage<'p>,
    /// Sorted by buffer and offset.
    splices: Vec<Splice>,
    /// By how many bytes the node that was reached has grown.
    growth: i64,
}

impl<'m, 'p> Edit<'m, 'p> {
    /// All splices that a new value of a node takes.
    pub(super) fn of_field(message: &'m DecodedMessage<'p>, node: u32, value: NewValue) -> Result<Vec<Splice>, String> {
        let mut edit = Self { message, splices: Vec::new(), growth: 0 };
        edit.replace(node, value.bytes);
        edit.follow_up_from(node, value.is_null)
    }

    /// All splices that other bytes take. In the frame, nothing follows them. Decompressed bytes are compressed again.
    pub(super) fn of_bytes(message: &'m DecodedMessage<'p>, splice: Splice) -> Result<Vec<Splice>, String> {
        match message.inflated_node(splice.old.buffer) {
            Some(inflated) => Self { message, splices: vec![splice], growth: 0 }.follow_up_from(inflated, false),
            None => Ok(vec![splice]),
        }
    }

    fn follow_up_from(mut self, changed: u32, is_null: bool) -> Result<Vec<Splice>, String> {
        let mut node = changed;
        while let Some(parent) = self.message.parent(node) {
            if let Some(NodeKind::Scope(Scope::Inflated(inflated))) = self.message.kind(node) {
                self.compress_again(node, parent, inflated.codec)?;
            }
            self.follow_earlier_siblings(node, parent, is_null && node == changed)?;
            node = parent;
        }
        Ok(self.splices)
    }

    /// Updates the lengths and the checksum that precede a node in its parent, and cover it. The nearest comes first,
    /// because the others may count its bytes too.
    fn follow_earlier_siblings(&mut self, node: u32, parent: u32, is_null: bool) -> Result<(), String> {
        let message = self.message;
        let siblings = message.tree.children(parent as usize).map(|sibling| sibling as u32);
        let is_fault = |sibling: &u32| matches!(message.kind(*sibling), Some(NodeKind::Fault(_)));
        let earlier: Vec<u32> = siblings.take_while(|sibling| *sibling < node).filter(|node| !is_fault(node)).collect();
        for sibling in earlier.iter().copied().rev() {
            let is_next_to_node = earlier.last() == Some(&sibling);
            match message.kind(sibling) {
                // The size of the message is the only child of this node.
                Some(NodeKind::Scope(Scope::Frame)) => self.add_growth(sibling + 1)?,
                // Earlier sizes are those of other tagged fields.
                Some(NodeKind::Part(Part::TagSize(_))) if is_next_to_node => self.add_growth(sibling)?,
                // Records and payloads start with their length.
                Some(NodeKind::Part(Part::ByteLength { .. })) => self.add_growth(sibling)?,
                // Protocol Buffers has a size before nested messages, packed numbers and unknown fields.
                Some(NodeKind::Part(Part::FieldSize(size))) if self.covers(sibling, size, node) => {
                    self.add_growth(sibling)?;
                }
                Some(NodeKind::Part(Part::Marker(Marker::Length | Marker::BlockSize, _) | Part::DerHeaders))
                    if self.growth != 0 =>
                {
                    return Err(format!("the framing of {} can't follow another size", message.name(parent)));
                }
                Some(NodeKind::Value(Member::Field(field))) => {
                    if LENGTHS_OF_REST.contains(&&*field.path) {
                        self.add_growth(sibling)?;
                    } else if CHECKSUMS.contains(&&*field.path) {
                        self.update_checksum(sibling, parent);
                    } else if is_next_to_node && self.is_key_or_value(node) {
                        let length = i64::from(self.span(node).len) + self.growth;
                        self.set_number(sibling, if is_null { -1 } else { length })?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Whether a node is among the bytes that a size counts.
    fn covers(&self, size_node: u32, size: u32, node: u32) -> bool {
        self.span(node).end().saturating_sub(self.span(size_node).end()) <= size
    }

    /// Whether a node is a key or value of a record or a header, whose length is the field before it.
    fn is_key_or_value(&self, node: u32) -> bool {
        let field = self.message.kind(node).and_then(NodeKind::member).and_then(Member::field);
        field.is_some_and(|field| field.ty == Type::Raw && field.path.starts_with("RecordBatch."))
    }

    fn compress_again(&mut self, inflated: u32, batch: u32, codec: Codec) -> Result<(), String> {
        let message = self.message;
        let (Some(magic), Some(compressed)) = (self.magic(batch), message.compressed_node(inflated)) else {
            return Err(format!("only record batches can be compressed again, not {}", message.name(batch)));
        };
        let buffer = self.span(inflated).buffer;
        let old = message.buffer(buffer);
        let new = spliced(message, Span { buffer, start: 0, len: old.len() as u32 }, &self.splices);
        self.growth = 0;
        // Another compressor gives other bytes for the same data.
        if new == old {
            return Ok(());
        }
        let bytes = compress(codec, magic, new).map_err(|error| error.to_string())?;
        // In a legacy message, they are the value, with its length.
        let ty = if magic < 2 { Type::Bytes } else { Type::Raw };
        self.replace(compressed, with_length(ty, Some(bytes))?);
        Ok(())
    }

    fn update_checksum(&mut self, checksum: u32, batch: u32) {
        let start = self.span(checksum).end();
        let covered = Span { start, len: self.span(batch).end().saturating_sub(start), ..self.span(batch) };
        let bytes = spliced(self.message, covered, &self.splices);
        let crc = if self.magic(batch) == Some(2) { crc32c::crc32c(&bytes) } else { crc32fast::hash(&bytes) };
        self.replace(checksum, crc.to_be_bytes().into());
    }

    /// The record format of a node, if it is a batch.
    fn magic(&self, node: u32) -> Option<u8> {
        let NodeKind::Scope(Scope::Batch(..)) = self.message.kind(node)? else { return None };
        BatchInfo::peek(self.message.bytes(node)).map(|batch| batch.magic)
    }

    /// Adds the growth to a length. One that was wrong stays as wrong as it was.
    fn add_growth(&mut self, length: u32) -> Result<(), String> {
        match self.number(length) {
            Some(old) => self.set_number(length, old + self.growth),
            None => Ok(()),
        }
    }

    fn number(&self, node: u32) -> Option<i64> {
        let Value::Int(number) = value_of(type_of(self.message, node)?, self.message.bytes(node))? else { return None };
        Some(number)
    }

    fn set_number(&mut self, node: u32, number: i64) -> Result<(), String> {
        // A varint that is longer than necessary stays so, unless it has to change.
        if self.number(node) != Some(number)
            && let Some(ty) = type_of(self.message, node)
        {
            let too_large = |expected| format!("{} would be {number}, but takes {expected}", self.message.name(node));
            self.replace(node, integer(ty, number.into()).map_err(too_large)?);
        }
        Ok(())
    }

    fn replace(&mut self, node: u32, new: Vec<u8>) {
        let old = self.span(node);
        self.growth += i64::from(new.len() as u32) - i64::from(old.len);
        let place =
            self.splices.partition_point(|splice| (splice.old.buffer, splice.old.start) < (old.buffer, old.start));
        self.splices.insert(place, Splice { old, new });
    }

    fn span(&self, node: u32) -> Span {
        self.message.span(node).unwrap_or(Span { buffer: 0, start: 0, len: 0 })
    }
}
