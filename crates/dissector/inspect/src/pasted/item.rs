//! One message, run of record batches or payload that was found.

use std::net::SocketAddr;

use kafkascope_paste::explain::{Explained, Finding};
use kafkascope_protocol::dissect::{
    DecodeOptions, Excerpt, LayoutMatch, MessageLayout, Node, NodeKind, Part, Scope, TopicNames, Tree, dissect,
    dissect_pasted_records, dissect_payload,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_protocol::repair::Diagnosis;
use kafkascope_render::tree_formatter::{TreeFormatter, layout_title, payload_type};
use kafkascope_traffic::conversation::{Envelope, MessageKind};

use super::Origin;
use super::conversation::framed;

/// Bytes that can be decoded as one tree.
#[derive(Debug)]
pub struct Item<'p> {
    pub bytes: Vec<u8>,
    pub content: Content<'p>,
    /// Where it is in the input, as the start of a note: `part 2: bytes 0 to 20: `. Empty if there is nothing else.
    pub prefix: String,
    /// Where it is in the input, and how that was read.
    pub heading: String,
    /// What was guessed or is unusual.
    pub remarks: Vec<String>,
    pub(crate) diagnosed: Option<Diagnosed<'p>>,
    /// Set if its end wasn't printed.
    pub(crate) excerpt: Option<Excerpt>,
}

/// What the bytes of an item are.
#[derive(Debug, Clone)]
pub enum Content<'p> {
    /// They were identified by themselves or by a hint. The finding is never [`Finding::Unknown`].
    Identified(Explained<'p>),
    /// A message in a dump of packets or streams. Its times have no meaning.
    Dumped { envelope: Envelope<'p>, topics: TopicNames, is_only_message: bool },
    /// The key or value of a record.
    Value(Origin),
}

/// What is wrong with a message, if it is meant to have a layout. The tree may show another one, which fits better.
#[derive(Debug)]
pub(crate) struct Diagnosed<'p> {
    pub(crate) layout: MessageLayout<'p>,
    pub(crate) diagnosis: Diagnosis,
}

impl<'p> Item<'p> {
    pub fn diagnosis(&self) -> Option<&Diagnosis> {
        self.diagnosed.as_ref().map(|diagnosed| &diagnosed.diagnosis)
    }

    /// Whether the bytes may be something else.
    pub fn is_guessed(&self) -> bool {
        match &self.content {
            Content::Identified(explained) => explained.guessed,
            Content::Dumped { envelope, .. } => envelope.inferred,
            Content::Value(_) => false,
        }
    }

    /// `None` unless it is a request or response.
    pub fn layout(&self) -> Option<&MessageLayout<'p>> {
        match &self.content {
            Content::Identified(explained) => match &explained.finding {
                Finding::Message { fit: LayoutMatch { layout, .. }, .. } | Finding::Response(layout) => Some(layout),
                _ => None,
            },
            Content::Dumped { envelope, .. } => Some(&envelope.layout),
            Content::Value(_) => None,
        }
    }

    /// Whether it is a message whose size announces more bytes than there are.
    pub fn is_shorter_than_its_size(&self) -> bool {
        self.announced_length().is_some_and(|length| length > self.bytes.len())
    }

    /// The length of a message according to its size, if it starts with one.
    fn announced_length(&self) -> Option<usize> {
        if !self.layout()?.has_size {
            return None;
        }
        Some(usize::try_from(i32::from_be_bytes(*self.bytes.first_chunk()?)).ok()? + 4)
    }

    /// Whether arbitrary bytes would hardly be taken for it: its header or size confirms it, or all its bytes fit.
    pub(super) fn is_convincing(&self, decoding: DecodeOptions<'p>) -> bool {
        if self.layout().is_some() && !self.is_guessed() || self.announced_length() == Some(self.bytes.len()) {
            return true;
        }
        let mut tree = Tree::with_options(decoding.impatient());
        self.dissect(&mut tree);
        let has_whole_batch = tree.nodes().iter().any(|node| matches!(node.kind, NodeKind::Scope(Scope::Batch(..))));
        let is_left_over = |node: &Node<'_>| match node.kind {
            NodeKind::Part(Part::Trailing(_) | Part::Undecoded(_)) => true,
            // The last batch may be incomplete, but not the only one.
            NodeKind::Part(Part::Partial(_)) => !has_whole_batch && self.layout().is_none(),
            _ => false,
        };
        tree.faults().iter().all(|fault| fault.kind.is_limit()) && !tree.nodes().iter().any(is_left_over)
    }

    /// Where it is in the input. Empty if there is nothing else.
    pub fn place(&self) -> String {
        match &self.content {
            Content::Dumped { envelope, .. } => connection_text(envelope),
            _ => self.prefix.trim_end_matches(": ").replace(": ", ", "),
        }
    }

    /// The API and its version on the wire, as far as they are known.
    pub fn api(&self) -> (Option<ApiKey>, Option<i16>) {
        match &self.content {
            Content::Identified(Explained { finding: Finding::Message { key, version, .. }, .. }) => {
                (Some(*key), Some(*version))
            }
            Content::Dumped { envelope: Envelope { kind: MessageKind::Api { key, version, .. }, .. }, .. } => {
                (*key, *version)
            }
            _ => (None, None),
        }
    }

    /// A request or response in the form that messages of captures have, with the size before the frame. Only a dump
    /// has connections and addresses, and no item has a time.
    pub fn as_message(&self) -> Option<(Envelope<'p>, Vec<u8>)> {
        if let Content::Dumped { envelope, .. } = &self.content {
            return Some((*envelope, self.bytes.clone()));
        }
        let (key, version) = self.api();
        Some(framed(key, version, self.layout()?, &self.bytes))
    }

    /// The names of topics that a dump has.
    pub fn topics(&self) -> Option<&TopicNames> {
        match &self.content {
            Content::Dumped { topics, .. } => Some(topics),
            _ => None,
        }
    }

    /// The name and the type of the root of its tree.
    pub fn title(&self, catalog: &Catalog) -> (String, String) {
        let (key, version) = self.api();
        match (&self.content, self.layout()) {
            (Content::Dumped { envelope: Envelope { kind: MessageKind::SaslToken, .. }, .. }, _) => {
                ("SaslToken".to_owned(), "message".to_owned())
            }
            (_, Some(layout)) => layout_title(catalog, layout, key, version),
            (Content::Value(origin), _) => ("Record".to_owned(), origin.part.name().to_owned()),
            (Content::Identified(Explained { finding: Finding::Payload(plan), .. }), _) => {
                (plan.name.to_string(), payload_type(plan))
            }
            _ => ("Records".to_owned(), "records".to_owned()),
        }
    }

    /// Decodes the bytes into an empty tree.
    pub fn dissect<'t>(&self, tree: &mut Tree<'t>)
    where
        'p: 't,
    {
        match (&self.content, self.layout()) {
            (_, Some(layout)) => _ = dissect(layout, &self.bytes, tree),
            (Content::Value(origin), _) => origin.dissect(&self.bytes, tree),
            (Content::Identified(Explained { finding: Finding::Payload(plan), .. }), _) => {
                dissect_payload(plan, &self.bytes, tree);
            }
            _ => _ = dissect_pasted_records(&self.bytes, tree),
        }
        if let Some(excerpt) = self.excerpt {
            tree.excuse_faults(excerpt);
        }
    }

    /// Decodes the bytes, and passes their tree to a function.
    pub fn with_formatter<T>(&self, decoding: DecodeOptions<'p>, write: impl FnOnce(&TreeFormatter<'_, '_>) -> T) -> T {
        let (catalog, topics) = (decoding.catalog, self.topics());
        let mut tree = Tree::with_options(topics.map_or(decoding, |topics| decoding.with_topics(topics)));
        self.dissect(&mut tree);
        let (name, ty) = self.title(catalog);
        let title = (name.as_str(), ty.as_str());
        write(&TreeFormatter {
            catalog,
            tree: &tree,
            frame: &self.bytes,
            title,
            sample: false,
            topics,
            is_brief: false,
        })
    }
}

/// The connection of a message in a dump, with the addresses that were printed there.
pub(super) fn connection_text(envelope: &Envelope<'_>) -> String {
    let ends = known_address(envelope.client).zip(known_address(envelope.broker));
    let ends = ends.map_or_default(|(client, broker)| format!(", client {client}, broker {broker}"));
    format!("connection {}{ends}", envelope.connection.0)
}

/// An address of a dump, if it was printed there.
pub(super) fn known_address(address: SocketAddr) -> Option<String> {
    (!address.ip().is_unspecified()).then(|| address.to_string())
}
