//! The fields of a message.

mod lookup;

use std::fmt::{self, Write};
use std::ops::Range;

use kafkascope_base::text::{display_text, sanitize};
use kafkascope_base::units::counted;
use kafkascope_protocol::dissect::{self, Member, Node, NodeKind, Part, Scope, Span, Tree, uuid_text};
use kafkascope_render::token_text::{TokenText, is_token_text, token_text};

use super::Message;

/// A value in a message.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Field {
    /// Place in the message, such as `topics[0].name`. Fields of the header start with `header.`.
    ///
    /// Names are those of `kafkascope export`: camel case, as in Kafka's own JSON. But the nesting is that of the wire.
    /// A message of format 0 or 1 has its `value` itself, or in `messages[0]` if it is compressed, and decoded bytes
    /// have their fields directly below them. [`Message::field`] also takes the paths of the JSON.
    pub path: String,
    /// The value.
    pub value: Value,
    /// Meaning of a number, such as `UNKNOWN_TOPIC_OR_PARTITION`; for a topic id, the name of the topic if known. In
    /// keys and values: the symbol of an enum, or the text of a decimal, time or UUID.
    pub label: Option<String>,
    /// Position in its [buffer](Field::buffer), including the length of a string, byte array or array. Records of
    /// format 2 are the exception: the lengths in them, such as `valueLength`, are fields of their own.
    pub range: Range<usize>,
    /// Position of a string, key, value or other byte array without its length, in every format, also if it was
    /// decoded further. `None` for null, for other types, and for bytes that are withheld. [`Message::content`] returns
    /// the bytes.
    pub content_range: Option<Range<usize>>,
    /// 0 if `range` refers to the frame. Compressed records are counted from 1, and `range` refers to the decompressed
    /// bytes. [`Fields::buffer`] returns them.
    pub buffer: usize,
}

/// The value of a [`Field`].
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Value {
    /// Null.
    Null,
    /// Boolean.
    Bool(bool),
    /// Integer.
    Int(i64),
    /// Unsigned integer of 64 bits. Kafka has them only in client metrics.
    Uint(u64),
    /// Floating-point number.
    Float(f64),
    /// UUID.
    Uuid([u8; 16]),
    /// String.
    String(String),
    /// Bytes, or a string that isn't UTF-8.
    Bytes(Vec<u8>),
    /// Start of an array with this number of elements, which follow.
    Array(usize),
    /// Start of a struct, whose fields follow.
    Struct,
    /// A secret of this number of bytes, see [`Message::show_secrets`].
    Withheld(usize),
}

impl Value {
    /// The text of a string, or of bytes that are UTF-8, such as the keys and values of many records.
    pub fn as_str(&self) -> Option<&str> {
        match self {
            Self::String(text) => Some(text),
            Self::Bytes(bytes) => str::from_utf8(bytes).ok(),
            _ => None,
        }
    }

    /// The value of a boolean.
    pub fn as_bool(&self) -> Option<bool> {
        if let Self::Bool(flag) = self { Some(*flag) } else { None }
    }

    /// The value of an integer.
    pub fn as_i64(&self) -> Option<i64> {
        match self {
            Self::Int(number) => Some(*number),
            Self::Uint(number) => i64::try_from(*number).ok(),
            _ => None,
        }
    }

    fn new(ty: kafkascope_protocol::protocol::Type, value: dissect::Value<'_>) -> Self {
        match value {
            dissect::Value::Bool(flag) => Self::Bool(flag),
            dissect::Value::Int(number) => Self::Int(number),
            dissect::Value::Uint(number) => Self::Uint(number),
            dissect::Value::Float(number) => Self::Float(number),
            dissect::Value::Uuid(id) => Self::Uuid(id),
            dissect::Value::String(Some(text)) => {
                let text = match if is_token_text(ty) { token_text(ty, text) } else { TokenText::Text(text.into()) } {
                    TokenText::Text(text) => String::from_utf8(text.into_owned()),
                    TokenText::Json(json) => Ok(json),
                };
                text.map_or_else(|error| Self::Bytes(error.into_bytes()), Self::String)
            }
            dissect::Value::Bytes(Some(bytes)) | dissect::Value::Records(Some(bytes)) => Self::Bytes(bytes.to_vec()),
            dissect::Value::Withheld(length) => Self::Withheld(length as usize),
            dissect::Value::String(None)
            | dissect::Value::Bytes(None)
            | dissect::Value::Records(None)
            | dissect::Value::NullStruct => Self::Null,
        }
    }
}

/// Escapes control characters, so that a value can be printed on a terminal.
impl fmt::Display for Value {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => formatter.write_str("null"),
            Self::Bool(flag) => flag.fmt(formatter),
            Self::Int(number) => number.fmt(formatter),
            Self::Uint(number) => number.fmt(formatter),
            Self::Float(number) => write!(formatter, "{number:?}"),
            Self::Uuid(id) => formatter.write_str(&uuid_text(*id)),
            Self::String(text) => formatter.write_str(&display_text(text.as_bytes())),
            Self::Bytes(bytes) => match str::from_utf8(bytes) {
                Ok(_) => formatter.write_str(&display_text(bytes)),
                Err(_) => bytes.iter().try_for_each(|byte| write!(formatter, "{byte:02x}")),
            },
            Self::Array(count) => formatter.write_str(&counted(*count as u64, "element", "elements")),
            Self::Struct => formatter.write_str("struct"),
            Self::Withheld(length) => write!(formatter, "<withheld: {length} bytes>"),
        }
    }
}

/// A place where the bytes of a message don't match its schema, or couldn't be decoded.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fault {
    /// Place in the message, such as `topics[0].name`; empty if it isn't in a field.
    pub path: String,
    /// The bytes that don't match, as in [`Field::range`].
    pub range: Range<usize>,
    /// As in [`Field::buffer`].
    pub buffer: usize,
    /// What was expected, what was found, and the probable cause.
    pub description: String,
    /// It makes the message malformed. Otherwise, bytes are missing, a limit such as that for decompression was
    /// reached, or a key or value doesn't fit its schema.
    pub is_mistake: bool,
}

impl Fault {
    pub(super) fn new(fault: &dissect::Fault, found: &str) -> Self {
        let description = match fault.left_out() {
            Some(left_out) => format!("{}: {left_out} left out: {}", fault.name, fault.cause()),
            None => {
                format!("{}: expected {}, found {found}: {}", fault.name, fault.expected(), fault.cause())
            }
        };
        let (range, buffer) = place(fault.span);
        Self { path: fault.path.clone(), range, buffer, description, is_mistake: fault.kind.is_mistake() }
    }
}

/// Prints the description, and the path if there is one.
impl fmt::Display for Fault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.description)?;
        if self.path.is_empty() { Ok(()) } else { write!(formatter, " (at {})", sanitize(&self.path)) }
    }
}

fn place(span: Span) -> (Range<usize>, usize) {
    (span.start as usize..span.end() as usize, span.buffer as usize)
}

/// An iterator over the fields of a message, see [`Message::fields`].
#[derive(Debug)]
pub struct Fields<'m> {
    message: &'m Message,
    tree: Tree<'m>,
    /// Index of the next node.
    next: usize,
    /// Path of the current node.
    path: String,
    /// For each node around the next one: the index after its last descendant, and the length of its path.
    parents: Vec<(usize, usize)>,
}

impl<'m> Fields<'m> {
    pub(super) fn new(message: &'m Message) -> Self {
        Self { message, tree: message.tree(), next: 0, path: String::new(), parents: Vec::new() }
    }

    /// The bytes that ranges with this [`Field::buffer`] refer to: the frame for 0, otherwise decompressed records.
    /// Like [`Message::frame`], they include any secrets. `None` if the message has no such buffer.
    pub fn buffer(&self, buffer: usize) -> Option<&[u8]> {
        match buffer.checked_sub(1) {
            None => Some(&self.message.frame),
            Some(index) => self.tree.buffers().get(index).map(Vec::as_slice),
        }
    }

    /// The bytes in the [`Field::content_range`] of a field of this message.
    ///
    /// ```
    /// # let frame = kafkascope::encode_request("Produce", 9, &serde_json::json!({ "body": { "topicData": [{
    /// #     "partitionData": [{ "records": { "compression": "gzip", "records": [{ "value": "hi" }] } }] }] } }))?;
    /// let request = kafkascope::decode_request(&frame)?;
    /// let mut fields = request.fields();
    /// let value = fields.find(|field| field.path.ends_with("].value")).unwrap();
    /// assert_eq!(fields.content(&value).unwrap(), b"hi");
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    pub fn content(&self, field: &Field) -> Option<&[u8]> {
        let buffer = if field.buffer == 0 { self.message.readable() } else { self.buffer(field.buffer)? };
        buffer.get(field.content_range.clone()?)
    }

    /// Moves on to the next node, and returns its index.
    fn advance(&mut self) -> Option<usize> {
        let index = self.next;
        let node = *self.tree.nodes().get(index)?;
        self.enter(&node);
        self.next += 1;
        Some(index)
    }

    /// The field of the node that [`Fields::advance`] has returned last, with this value.
    fn field_with(&self, index: usize, value: Value) -> Option<Field> {
        let label = self.message.formatter(&self.tree, ("", "")).label_of(index);
        let (range, buffer) = place(self.tree.nodes().get(index)?.span);
        Some(Field { path: self.path.clone(), value, label, range, content_range: self.content_range(index), buffer })
    }

    fn content_range(&self, index: usize) -> Option<Range<usize>> {
        if self.tree.has_withheld_bytes(index) {
            return None;
        }
        self.without_length(index)
    }

    /// The range of a string or byte array without its length.
    fn without_length(&self, index: usize) -> Option<Range<usize>> {
        let (node, inside) = self.tree.subtree(index).split_first()?;
        let (whole, _) = place(node.span);
        let start = match (node.kind, inside.first().map(|first| (first.kind, first.span))) {
            (NodeKind::Value(_), _) => match self.tree.value(self.message.readable(), node)? {
                dissect::Value::String(bytes) | dissect::Value::Bytes(bytes) | dissect::Value::Records(bytes) => {
                    whole.end - bytes?.len()
                }
                _ => return None,
            },
            (
                NodeKind::Scope(Scope::Records(..) | Scope::Payload(..)),
                Some((NodeKind::Part(Part::ByteLength { .. }), length)),
            ) => length.end() as usize,
            (NodeKind::Scope(Scope::Payload(..)) | NodeKind::Part(_), _) => whole.start,
            _ => return None,
        };
        Some(start..whole.end)
    }

    /// Sets the path to that of a node, which is the next one.
    fn enter(&mut self, node: &Node<'_>) {
        while self.parents.last().is_some_and(|(end, _)| *end <= self.next) {
            self.parents.pop();
        }
        self.path.truncate(self.parents.last().map_or(0, |(_, length)| *length));
        let dot = if self.path.is_empty() { "" } else { "." };
        if let NodeKind::Scope(Scope::Header(..)) = node.kind {
            self.path.extend([dot, "header"]);
        }
        match node.kind.member() {
            Some(Member::Field(field)) if field.is_bare() => {}
            Some(Member::Field(field)) => self.path.extend([dot, field.key()]),
            // Writing into a string cannot fail.
            Some(Member::Element(_, index)) => drop(write!(self.path, "[{index}]")),
            None => {}
        }
        if node.descendants > 0 {
            self.parents.push((self.next + 1 + node.descendants as usize, self.path.len()));
        }
    }

    /// Whether a node is a key or value whose schema isn't a struct.
    fn is_bare(&self, index: usize) -> bool {
        let root = self.tree.schema_value(self.message.readable(), index).and_then(|value| value.root());
        root.is_some_and(|root| root.form == kafkascope_protocol::protocol::Form::Bare)
    }

    /// The value of a node; `None` if it isn't a field.
    fn value(&self, index: usize) -> Option<Value> {
        let node = self.tree.nodes().get(index)?;
        let is_batch = |child: &usize| {
            let child = self.tree.nodes().get(*child).map(|child| child.kind);
            matches!(child, Some(NodeKind::Scope(Scope::Batch(..))))
        };
        match node.kind {
            NodeKind::Value(member) => {
                self.tree.value(self.message.readable(), node).map(|value| Value::new(member.ty(), value))
            }
            NodeKind::Null(_) | NodeKind::Scope(Scope::Array(_, _, None)) => Some(Value::Null),
            NodeKind::Scope(Scope::Array(_, _, Some(count))) => Some(Value::Array(count as usize)),
            NodeKind::Scope(Scope::Records(..)) => {
                Some(Value::Array(self.tree.children(index).filter(is_batch).count()))
            }
            // Its only field has the same path.
            NodeKind::Scope(Scope::Payload(..)) if self.is_bare(index) => None,
            NodeKind::Scope(Scope::Struct(..) | Scope::Payload(..) | Scope::Batch(..)) => Some(Value::Struct),
            NodeKind::Scope(_) | NodeKind::Part(_) | NodeKind::Container(_) | NodeKind::Fault(_) => None,
        }
    }
}

impl Iterator for Fields<'_> {
    type Item = Field;

    fn next(&mut self) -> Option<Field> {
        loop {
            let index = self.advance()?;
            if let Some(value) = self.value(index) {
                return self.field_with(index, value);
            }
        }
    }
}
