//! The bits of attributes and other bit fields. The decoder doesn't have them: they only unfold in the terminal UI and
//! on web pages.

use kafkascope_base::bits::mask_text;
use kafkascope_protocol::dissect::{BitField, Codec, FieldShape, Member, NodeKind, Span, Value};
use kafkascope_protocol::protocol::Type;
use kafkascope_render::tree_formatter::TreeFormatter;

/// One or more bits of a field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bits {
    /// Such as `.... .... ...1 ....`.
    pub mask: String,
    pub name: String,
    pub value: String,
    /// What they mean. It may be empty.
    pub about: String,
}

/// Bits of the attributes, with the first record format that has them.
struct Attribute {
    mask: u64,
    magic: u8,
    name: &'static str,
    value: fn(u64) -> String,
    about: &'static str,
}

/// As in Kafka's `DefaultRecordBatch` and `LegacyRecord`.
const ATTRIBUTES: [Attribute; 5] = [
    Attribute {
        mask: 0x07,
        magic: 0,
        name: "compression",
        value: |codec| Codec(codec as u8).name().to_owned(),
        about: "0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd",
    },
    Attribute {
        mask: 0x08,
        magic: 1,
        name: "timestamp",
        value: |bit| if bit == 0 { "CreateTime" } else { "LogAppendTime" }.to_owned(),
        about: "Timestamp type: 0 from the producer, 1 from the broker",
    },
    Attribute {
        mask: 0x10,
        magic: 2,
        name: "transactional",
        value: flag,
        about: "Whether the batch is part of a transaction",
    },
    Attribute {
        mask: 0x20,
        magic: 2,
        name: "control",
        value: flag,
        about: "Whether the batch has control records, such as transaction markers",
    },
    Attribute {
        mask: 0x40,
        magic: 2,
        name: "delete horizon",
        value: flag,
        about: "Whether base_timestamp is the time from which compaction may remove tombstones and markers",
    },
];

fn flag(bit: u64) -> String {
    (bit != 0).to_string()
}

/// The bits of a node, from the lowest on. Together they cover it. Empty unless it is a bit field.
pub fn bits(formatter: &TreeFormatter<'_, '_>, index: usize) -> Vec<Bits> {
    let TreeFormatter { tree, frame, catalog, .. } = *formatter;
    let Some(node) = tree.nodes().get(index) else { return Vec::new() };
    if let NodeKind::Container(row) = node.kind
        && let FieldShape::Flags(fields) = row.field.shape
        && !node.is_withheld
    {
        return container_bits(fields, row.number, node.span.len as usize);
    }
    let NodeKind::Value(member @ Member::Field(field)) = node.kind else { return Vec::new() };
    let Some(Value::Int(code)) = tree.value(frame, node) else { return Vec::new() };
    let mut split = Split { bytes: tree.bytes(frame, node.span), used: 0, bits: Vec::new() };
    let is_attributes = |layout: &str| &*field.name == "Attributes" && field.path.starts_with(layout);
    if is_attributes("MessageSet.") {
        let magic = tree.bytes(frame, Span { start: node.span.start.saturating_sub(1), len: 1, ..node.span });
        split.add_attributes(magic.first().copied().unwrap_or_default());
    } else if is_attributes("RecordBatch.") {
        // Records have attributes too, but none of their bits is used.
        if member.ty() == Type::Int16 {
            split.add_attributes(2);
        }
    } else {
        let enumerations = catalog.enumerations();
        // A number with a name of its own, such as "not requested", isn't a set of bits.
        let set = member.enumeration().and_then(|id| enumerations.get(id)).filter(|set| set.code(code).is_none());
        let Some(names) = set.and_then(|set| enumerations.by_name(set.bits.as_deref()?)) else { return Vec::new() };
        for code in names.codes.iter().filter(|code| (0..32).contains(&code.code)) {
            split.add(1 << code.code, &code.name, flag, &code.about);
        }
    }
    split.add(!split.used, "unused", |number| number.to_string(), "");
    split.bits
}

/// The bits of a number with `size` bytes in a compression container. Masks start with the highest bit, although the
/// lowest byte comes first.
fn container_bits(fields: &[BitField], number: u64, size: usize) -> Vec<Bits> {
    let all_bytes = number.to_be_bytes();
    let (_, bytes) = all_bytes.split_at(all_bytes.len().saturating_sub(size));
    let bits = |field: &BitField| Bits {
        mask: mask_text(bytes, field.mask).to_string(),
        name: field.name.to_owned(),
        value: field.text(number),
        about: field.about.to_owned(),
    };
    fields.iter().map(bits).collect()
}

/// A field that is being split into its bits.
struct Split<'b> {
    bytes: &'b [u8],
    used: u64,
    bits: Vec<Bits>,
}

impl Split<'_> {
    fn add_attributes(&mut self, magic: u8) {
        for attribute in ATTRIBUTES.iter().filter(|attribute| attribute.magic <= magic) {
            self.add(attribute.mask, attribute.name, attribute.value, attribute.about);
        }
    }

    fn add(&mut self, mask: u64, name: &str, value: fn(u64) -> String, about: &str) {
        let number = self.bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
        self.used |= mask;
        self.bits.push(Bits {
            mask: mask_text(self.bytes, mask).to_string(),
            name: name.to_owned(),
            value: value((number & mask) >> mask.trailing_zeros()),
            about: about.to_owned(),
        });
    }
}
