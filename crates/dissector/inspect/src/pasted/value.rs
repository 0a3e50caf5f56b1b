//! A pasted key or value of a record.

use kafkascope_paste::notation::{PasteFormat, PastedBytes};
use kafkascope_protocol::dissect::{DecodeOptions, Format, Node, NodeKind, Part, Tree, dissect_value};
use kafkascope_protocol::values::framing::{RecordPart, likely_id};

/// The node of the key or value, after the root.
const VALUE_NODE: usize = 1;

/// Where a pasted key or value is from, which selects its rule.
#[derive(Debug, Clone)]
pub struct Origin {
    pub(super) topic: String,
    pub(super) part: RecordPart,
    /// The user has said that the bytes are a key or value.
    pub(super) is_certain: bool,
}

/// What printable input is.
pub(super) enum TextReading {
    /// Hex, base64 or another notation of bytes.
    Notation,
    /// The key or value itself.
    Itself,
    /// A notation, although the text fits the format or schema too.
    Either,
}

impl Origin {
    /// From the argument of `--as` if that is `value:TOPIC`, or else from the last rule of `--decode`.
    pub fn new(payload: Option<&str>, last_rule: Option<&str>) -> Self {
        let rule = last_rule.and_then(|rule| rule.split_once('=')).map_or("", |(subject, _)| subject);
        let (topic, ruled) = rule.split_once(':').unwrap_or((rule, ""));
        let part = |name: &str| [RecordPart::Key, RecordPart::Value].into_iter().find(|part| part.name() == name);
        let given = payload.map(|text| text.split_once(':').unwrap_or((text, topic)));
        let given = given.and_then(|(name, topic)| Some((part(name)?, topic)));
        let (part, topic) = given.unwrap_or((part(ruled).unwrap_or(RecordPart::Value), topic));
        Self { topic: topic.trim_end_matches('*').to_owned(), part, is_certain: given.is_some() }
    }

    /// Decides by what fits the format or schema: the text, or the `parts` that were found in it.
    pub(super) fn read_text(&self, text: &[u8], parts: &[PastedBytes], decoding: DecodeOptions<'_>) -> TextReading {
        let fits = |bytes: &[u8]| {
            let mut tree = Tree::with_options(decoding);
            self.dissect(bytes, &mut tree);
            // Hex digits are often valid Protobuf with unknown fields, and any eight of them a `long`.
            let is_unknown = |node: &Node<'_>| matches!(node.kind, NodeKind::Part(Part::UnknownTag(..)));
            match (tree.schema_value(bytes, VALUE_NODE), tree.format_of(VALUE_NODE)) {
                (Some(value), _) => value.problem().is_none() && !tree.nodes().iter().any(is_unknown),
                (_, format) => format.is_some_and(|format| !format.is_scalar() && format.decode(bytes).note.is_none()),
            }
        };
        // Its arrays and strings can look like notations.
        let is_json_object = || text.trim_ascii_start().starts_with(b"{") && Format::Json.decode(text).value.is_some();
        // Unlike hex and dumps, text can look like these by chance.
        let is_chance = |part: &PastedBytes| {
            matches!(part.format, PasteFormat::Base64 | PasteFormat::DecimalArray | PasteFormat::Escapes)
                && !fits(&part.bytes)
        };
        if !fits(text) {
            TextReading::Notation
        } else if parts.iter().all(is_chance) || is_json_object() {
            TextReading::Itself
        } else {
            TextReading::Either
        }
    }

    /// Whether a format or schema applies to the bytes.
    pub(super) fn decodes(&self, bytes: &[u8], decoding: DecodeOptions<'_>) -> bool {
        let mut tree = Tree::with_options(decoding);
        self.dissect(bytes, &mut tree);
        tree.schema_value(bytes, VALUE_NODE).is_some() || tree.format_of(VALUE_NODE).is_some()
    }

    pub(super) fn dissect(&self, bytes: &[u8], tree: &mut Tree<'_>) {
        dissect_value(self.topic.as_bytes(), self.part, bytes, tree);
    }
}

/// Says what to do about bytes that aren't a message, if they seem to be a key or value.
pub(super) fn hint(bytes: &[u8]) -> Option<String> {
    let id = likely_id(bytes)?;
    Some(format!("; or it is a key or value with schema {id}: use --registry FILE|URL or --decode avro:FILE"))
}
