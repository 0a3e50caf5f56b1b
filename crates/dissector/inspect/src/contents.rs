//! What a part of a message contains, in one line: `k7 = {"id":…}`, `Produce 0-13`, `orders: NOT_CONTROLLER`.

use kafkascope_base::text::{display_text, one_line, sanitize, spaced_hex};
use kafkascope_base::units::{byte_count, counted};
use kafkascope_protocol::dissect::{BatchInfo, DecodedValue, Member, NodeKind, Part, Scope, Value, uuid_text};
use kafkascope_protocol::protocol::Side;

use super::decoded::DecodedMessage;

/// A part of the line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Piece {
    /// The name of a field, or punctuation.
    Name(String),
    Value(String),
    /// The name of an error code.
    Error(String),
    /// An error code that reports no failure: 0, or the name of a routine one.
    Code(String),
}

impl Piece {
    pub fn text(&self) -> &str {
        let (Self::Name(text) | Self::Value(text) | Self::Error(text) | Self::Code(text)) = self;
        text
    }
}

/// The line isn't longer than this by much.
const MAX_LENGTH: usize = 240;
/// Fields of a struct that are considered.
const MAX_FIELDS: usize = 40;

/// Describes what a node contains; `in_short` if that is visible below it. Empty if there is nothing to say beyond the
/// node's own line.
pub fn contents(message: &DecodedMessage<'_>, node: u32, in_short: bool) -> Vec<Piece> {
    Line::new(message).of_node(node, in_short)
}

/// The [`contents`] for a row of a tree. They also label a record's key and value and, if the row is folded, have its
/// error codes that report no failure.
pub fn summary_of_row(message: &DecodedMessage<'_>, node: u32, is_unfolded: bool) -> Vec<Piece> {
    Line { is_for_tree: true, has_all_codes: !is_unfolded, ..Line::new(message) }.of_node(node, is_unfolded)
}

/// Describes some fields of one struct. Their identifiers come first, and then their error codes.
pub fn summary_of_fields(message: &DecodedMessage<'_>, fields: &[u32]) -> Vec<Piece> {
    let mut ordered = fields.to_vec();
    ordered.sort_by_key(|field| importance(message, *field));
    let mut line = Line::new(message);
    for field in ordered {
        let separator = if line.pieces.is_empty() { "" } else { ", " };
        if line.length > MAX_LENGTH * 2 {
            line.name(", …");
            break;
        }
        line.name(&format!("{separator}{}=", message.name(field)));
        match message.kind(field) {
            _ if is_error_code(message, field) => line.code(field),
            // Whether a checksum is right says more than its digits.
            _ if message.name(field) == "crc"
                && message.describer().line(field as usize).value.ends_with("(valid)") =>
            {
                line.value("valid");
            }
            Some(NodeKind::Value(_)) if let Some(text) = short_value(message, field) => line.value_of(field, &text),
            _ => line.value(message.describer().line(field as usize).value.split(" (").next().unwrap_or_default()),
        }
    }
    line.pieces
}

/// Where a field stands in a summary, from first to last.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Importance {
    Identifier,
    /// It says whether all went well.
    Outcome,
    /// It says who wrote a batch.
    Producer,
    Other,
}

fn importance(message: &DecodedMessage<'_>, field: u32) -> Importance {
    let name = message.name(field);
    let is_text = matches!(message.value(field), Some(Value::String(Some(_)) | Value::Uuid(_)));
    match name.as_str() {
        _ if is_error_code(message, field) => Importance::Outcome,
        _ if identifies_element(message, field) => Importance::Identifier,
        _ if is_text && (name.ends_with("Id") || name.ends_with("Name")) => Importance::Identifier,
        "crc" => Importance::Outcome,
        "producer_id" | "producer_epoch" | "base_sequence" => Importance::Producer,
        _ => Importance::Other,
    }
}

/// Whether a field is the first one of an element, apart from error codes and their messages.
fn identifies_element(message: &DecodedMessage<'_>, field: u32) -> bool {
    let Some(parent) = message.parent(field) else { return false };
    let mut siblings = message.tree.children(parent as usize).map(|sibling| sibling as u32);
    matches!(message.kind(parent).and_then(NodeKind::member), Some(Member::Element(..)))
        && siblings.find(|node| !is_error_code(message, *node) && message.name(*node) != "ErrorMessage") == Some(field)
}

fn is_error_code(message: &DecodedMessage<'_>, node: u32) -> bool {
    matches!(message.kind(node), Some(NodeKind::Value(Member::Field(field))) if field.is_error_code)
}

struct Line<'m, 'p> {
    message: &'m DecodedMessage<'p>,
    pieces: Vec<Piece>,
    length: usize,
    /// A number that identifies a struct has its name. In a list of elements, the names would only repeat.
    names_numbers: bool,
    /// A record reads `key=k value=v` instead of `k = v`, and the version in a header is `v3`.
    is_for_tree: bool,
    /// A struct has its error codes even if they report no failure.
    has_all_codes: bool,
}

impl<'m, 'p> Line<'m, 'p> {
    fn new(message: &'m DecodedMessage<'p>) -> Self {
        Self { message, pieces: Vec::new(), length: 0, names_numbers: false, is_for_tree: false, has_all_codes: false }
    }

    fn of_node(mut self, node: u32, in_short: bool) -> Vec<Piece> {
        let message = self.message;
        match message.kind(node) {
            // Keys and values with a schema, and their timestamps and decimals.
            Some(NodeKind::Scope(Scope::Payload(_, plan))) if plan.is_value() && in_short => {}
            Some(NodeKind::Scope(Scope::Payload(..) | Scope::Struct(..)))
                if let Some(text) = short_value(message, node) =>
            {
                self.value(&text);
            }
            Some(NodeKind::Scope(Scope::Struct(..) | Scope::Batch(..))) => {
                self.names_numbers = true;
                self.fields(node, in_short);
            }
            _ if in_short => {}
            Some(NodeKind::Scope(Scope::Frame)) => {
                if let Some(NodeKind::Part(Part::Size(size))) = message.kind(node + 1) {
                    self.name("size=");
                    self.value(&size.to_string());
                }
            }
            Some(NodeKind::Scope(Scope::Array(_, _, Some(count)))) if count > 0 => {
                self.value(&counted(count.into(), "element", "elements"));
                self.elements(node);
            }
            Some(NodeKind::Scope(Scope::Records(_, length))) => {
                self.value(&byte_count(length));
                self.elements(node);
            }
            Some(NodeKind::Scope(Scope::Payload(..) | Scope::Header(..) | Scope::Body(_))) => self.fields(node, false),
            _ => {}
        }
        self.pieces
    }

    fn push(&mut self, piece: Piece) {
        self.length += piece.text().len();
        self.pieces.push(piece);
    }

    /// Adds the value of an error code.
    fn code(&mut self, node: u32) {
        let message = self.message;
        let text = match message.value(node) {
            Some(Value::Int(0)) => "0".to_owned(),
            _ => short_value(message, node).unwrap_or_default(),
        };
        self.push(if message.errors_in(node).is_empty() { Piece::Code(text) } else { Piece::Error(text) });
    }

    /// Adds those error codes of a struct that report no failure. Returns whether it has any.
    fn harmless_codes(&mut self, node: u32) -> bool {
        let message = self.message;
        let children = message.tree.children(node as usize).take(MAX_FIELDS).map(|child| child as u32);
        let before = self.pieces.len();
        for code in children.filter(|child| is_error_code(message, *child) && message.errors_in(*child).is_empty()) {
            let separator = if self.pieces.is_empty() { "" } else { " " };
            self.name(&format!("{separator}{}=", message.name(code)));
            self.code(code);
        }
        self.pieces.len() > before
    }

    fn name(&mut self, text: &str) {
        self.push(Piece::Name(text.to_owned()));
    }

    fn value(&mut self, text: &str) {
        self.push(Piece::Value(text.to_owned()));
    }

    /// Adds the value of a node. The name of a topic must not pass for text of a message that only has its id.
    fn value_of(&mut self, node: u32, text: &str) {
        if is_named_id(self.message, node) {
            self.name("id of ");
        }
        self.value(text);
    }

    /// Adds the elements of an array, each in short.
    fn elements(&mut self, array: u32) {
        let message = self.message;
        let errors = message.errors_in(array).len();
        if errors > 1 {
            self.name(", ");
            self.push(Piece::Error(counted(errors as u64, "error", "errors")));
        }
        // A list of elements only has what identifies them, and their failures. A single one has room for more.
        let is_single = matches!(message.kind(array), Some(NodeKind::Scope(Scope::Array(_, _, Some(1)))));
        let in_short = !(is_single && self.is_for_tree);
        self.has_all_codes = false;
        self.is_for_tree &= !in_short;
        let mut separator = ": ";
        for child in message.tree.children(array as usize) {
            let child = child as u32;
            let before = self.pieces.len();
            self.name(separator);
            match message.kind(child) {
                Some(NodeKind::Value(_)) => {
                    if let Some(text) = short_value(message, child) {
                        self.value_of(child, &text);
                    }
                }
                Some(NodeKind::Scope(_)) => self.fields(child, in_short),
                _ => {}
            }
            if self.pieces.len() == before + 1 {
                self.pieces.pop();
            } else {
                separator = ", ";
            }
            if self.length > MAX_LENGTH {
                break;
            }
        }
    }

    /// Adds the fields of a struct; in short, only what identifies it. The errors in it are added at the end.
    fn fields(&mut self, node: u32, in_short: bool) {
        let message = self.message;
        let is_legacy = |info: &BatchInfo| info.magic < 2 && info.codec().name() == "none";
        if let Some(NodeKind::Scope(Scope::Batch(..))) = message.kind(node)
            && let Some(info) = BatchInfo::peek(message.bytes(node))
            && !is_legacy(&info)
        {
            self.batch(node, info);
            return;
        }
        if self.record(node) {
            return;
        }
        let errors = message.errors_in(node);
        // An error matters more than other fields.
        let in_short = in_short || !errors.is_empty();
        let start = self.pieces.len();
        let mut lacks_codes = self.has_all_codes;
        let mut has_code = false;
        let mut children = message.tree.children(node as usize).take(MAX_FIELDS).map(|child| child as u32);
        while let Some(child) = children.next()
            && self.length <= MAX_LENGTH
        {
            let is_first = self.pieces.len() == start;
            if let Some(address) = address_at(message, child) {
                self.name(if is_first { "" } else { " at " });
                self.value(&address);
                // The address has the port.
                children.next();
            } else if is_first || !in_short && !self.says_nothing(child) {
                self.field(child, is_first, in_short);
            }
            // They follow the identifier, so that a narrow row doesn't lose them.
            if self.pieces.len() > start && std::mem::take(&mut lacks_codes) {
                has_code = self.harmless_codes(node);
            }
        }
        if lacks_codes {
            has_code = self.harmless_codes(node);
        }
        if let [first, others @ ..] = errors
            && let Some(label) = message.describer().label_of(*first as usize)
        {
            if self.pieces.len() > start {
                self.name(if has_code { ", contains " } else { ": " });
            }
            self.push(Piece::Error(label));
            if !others.is_empty() {
                self.name(&format!(" and {} more", others.len()));
            }
        }
    }

    /// Whether a field would only take the room of later ones: a flag that isn't set, or the id of a named topic.
    fn says_nothing(&self, node: u32) -> bool {
        match self.message.value(node) {
            Some(Value::Bool(is_set)) => !is_set,
            Some(Value::Uuid(_)) => {
                let name = self.message.describer().label_of(node as usize);
                let last_value = self.pieces.iter().rfind(|piece| matches!(piece, Piece::Value(_)));
                name.is_some_and(|name| last_value == Some(&Piece::Value(name)))
            }
            _ => false,
        }
    }

    /// Adds a field that has a value. What identifies the struct needs no name.
    fn field(&mut self, node: u32, is_first: bool, in_short: bool) {
        let message = self.message;
        let name = message.name(node);
        let (text, is_clear) = match message.kind(node) {
            Some(NodeKind::Value(member)) if !member.field().is_some_and(|field| field.is_error_code) => {
                let is_text = matches!(message.value(node), Some(Value::String(_) | Value::Uuid(_)));
                let is_named = is_text || message.describer().label_of(node as usize).is_some();
                match name.as_str() {
                    // `0-13` instead of two fields.
                    "MaxVersion" if self.pieces.last().is_some_and(|last| matches!(last, Piece::Name(_))) => {
                        let Some(text) = short_value(message, node) else { return };
                        self.value(&text);
                        return;
                    }
                    "request_api_version" if self.is_for_tree => {
                        self.name(" v");
                        return self.value(&short_value(message, node).unwrap_or_default());
                    }
                    "MinVersion" if self.next_name(node) == "MaxVersion" => {
                        let Some(text) = short_value(message, node) else { return };
                        self.name(if is_first { "" } else { " " });
                        self.value(&text);
                        self.name("-");
                        return;
                    }
                    _ => (short_value(message, node), is_named),
                }
            }
            Some(NodeKind::Scope(Scope::Array(_, _, Some(count)))) if count > 0 => {
                (Some(counted(count.into(), "element", "elements")), false)
            }
            Some(NodeKind::Scope(Scope::Records(_, length))) => (Some(byte_count(length)), false),
            Some(NodeKind::Scope(Scope::Struct(..))) => (message.describer().label_of(node as usize), true),
            _ => return,
        };
        let Some(text) = text else { return };
        if !is_first {
            self.name(" ");
        }
        if !is_first || !is_clear && (self.names_numbers || !in_short) {
            self.name(&format!("{name}="));
        }
        self.value_of(node, &text);
    }

    fn next_name(&self, node: u32) -> String {
        self.message.name(node + 1)
    }

    /// Adds the key and value of a record, an old message or a record header. Returns false if the node is none.
    fn record(&mut self, node: u32) -> bool {
        let message = self.message;
        let is_of_batch = |child: &u32| {
            let field = message.kind(*child).and_then(NodeKind::member).and_then(Member::field);
            field.is_some_and(|field| field.path.starts_with("RecordBatch.") || field.path.starts_with("MessageSet."))
        };
        let children =
            || message.tree.children(node as usize).take(MAX_FIELDS).map(|child| child as u32).filter(is_of_batch);
        let find = |name: &str| children().find(|child| message.name(*child) == name);
        let (Some(key), Some(value)) = (find("key"), find("value")) else { return false };
        let key = short_value(message, key);
        // The header of a record has no attributes, and its key is its name.
        if self.is_for_tree && find("attributes").is_some() {
            self.name("key=");
            self.value(key.as_deref().unwrap_or("null"));
            self.name(" value=");
        } else if let Some(key) = key {
            self.value(&key);
            self.name(" = ");
        }
        self.value(&short_value(message, value).unwrap_or_else(|| "null".to_owned()));
        true
    }

    /// Adds offset, number of records, codec and flags of a batch.
    fn batch(&mut self, node: u32, info: BatchInfo) {
        let message = self.message;
        let mut children = message.tree.children(node as usize).map(|child| child as u32);
        let count = children.find(|child| message.name(*child) == "records_count");
        let count = match count.and_then(|count| message.value(count)) {
            Some(Value::Int(count)) => counted(count.try_into().unwrap_or_default(), "record", "records"),
            _ => "compressed message".to_owned(),
        };
        let marker = if self.is_for_tree && info.is_control() { control_type(message, node) } else { None };
        let mut texts = vec![marker.unwrap_or(count)];
        // Producers write 0, because the broker has yet to choose the offset.
        if message.side == Side::Response || info.base_offset != 0 {
            texts.push(format!("offset {}", info.base_offset));
        }
        let codec = info.codec().name();
        if codec != "none" {
            texts.push(codec.to_owned());
        }
        if info.is_transactional() {
            texts.push("transactional".to_owned());
        }
        if info.is_control() {
            texts.push("control".to_owned());
        }
        self.value(&texts.join(", "));
    }
}

/// What the record of a control batch marks, such as `COMMIT`.
fn control_type(message: &DecodedMessage<'_>, batch: u32) -> Option<String> {
    let nodes = batch..=batch + message.tree.nodes().get(batch as usize)?.descendants;
    let field = nodes.take(MAX_FIELDS).find(|node| message.name(*node) == "Type")?;
    message.describer().label_of(field as usize)
}

/// Whether a node is the id of a topic whose name is known from elsewhere.
fn is_named_id(message: &DecodedMessage<'_>, node: u32) -> bool {
    matches!(message.value(node), Some(Value::Uuid(id)) if id != [0; 16])
        && message.describer().label_of(node as usize).is_some()
}

/// `host:port`, if a node is a host that its port follows. A response with an error may have an empty one.
fn address_at(message: &DecodedMessage<'_>, host: u32) -> Option<String> {
    let name = |node: u32| Some(&*message.kind(node)?.member()?.field()?.name);
    if (name(host)?, name(host + 1)?) != ("Host", "Port") || message.content(host)?.is_empty() {
        return None;
    }
    let port = short_value(message, host + 1)?;
    let host = short_value(message, host)?;
    Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

/// The beginning of a value without quotes, length and encoding. `None` if it's null.
fn short_value(message: &DecodedMessage<'_>, node: u32) -> Option<String> {
    let describer = message.describer();
    if let Some(label) = describer.label_of(node as usize) {
        return Some(label);
    }
    if let Some(DecodedValue::Text(text) | DecodedValue::Json(text)) =
        describer.decoded(node as usize).and_then(|decoded| decoded.value)
    {
        return Some(short_text(text.as_bytes()));
    }
    Some(match message.value(node)? {
        Value::Bool(flag) => flag.to_string(),
        Value::Int(number) => number.to_string(),
        Value::Uint(number) => number.to_string(),
        Value::Float(_) => describer.line(node as usize).value,
        Value::Uuid(uuid) if uuid == [0; 16] => return None,
        Value::Uuid(uuid) => uuid_text(uuid),
        Value::String(content) | Value::Bytes(content) => short_text(content?),
        Value::Records(content) => byte_count(content?.len() as u64),
        Value::NullStruct => return None,
        Value::Withheld(_) => "<withheld>".to_owned(),
    })
}

/// The first bytes of binary data: `<00 01 ff>`.
fn short_binary(content: &[u8]) -> String {
    const MAX_BYTES: usize = 16;
    let start = content.get(..MAX_BYTES).unwrap_or(content);
    format!("<{}{}>", spaced_hex(start), if content.len() > MAX_BYTES { " …" } else { "" })
}

/// Text in one line. It's quoted if it could be mistaken for something else; binary data is hexadecimal.
fn short_text(content: &[u8]) -> String {
    as_text(content).unwrap_or_else(|| short_binary(content))
}

/// The beginning of a text in one line, without escaped quotes. `None` for binary data.
pub fn as_text(content: &[u8]) -> Option<String> {
    let beginning = content.get(..MAX_LENGTH * 4).unwrap_or(content);
    let text = match std::str::from_utf8(beginning) {
        Ok(text) => text,
        // A character may have been cut.
        Err(error) if error.error_len().is_none() && beginning.len() < content.len() => {
            beginning.get(..error.valid_up_to()).and_then(|text| std::str::from_utf8(text).ok()).unwrap_or_default()
        }
        Err(_) => return None,
    };
    let has_control = |text: &str| text.chars().any(|letter| letter.is_control() && !letter.is_whitespace());
    Some(match text.trim() {
        "" | "null" => display_text(beginning),
        _ if has_control(text) => return None,
        _ => {
            // Indented JSON becomes one line.
            let line = if text.contains('\n') { one_line(text) } else { sanitize(text) };
            let end = line.char_indices().nth(MAX_LENGTH).map(|(end, _)| end);
            let shown = end.or((beginning.len() < content.len()).then_some(line.len()));
            shown.map_or_else(|| line.clone(), |end| format!("{}…", line.get(..end).unwrap_or_default()))
        }
    })
}
