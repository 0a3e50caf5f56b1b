//! Adds to a tree what only the packet's connection shows.

use std::borrow::Cow;
use std::ops::Range;

use compact_str::CompactString;

use super::builder::Builder;
use super::{Kind, Layer, Node, PacketTree, TCP_PAYLOAD, tls};

/// Some bytes of the payload of TCP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// [`Kind::Message`] or [`Kind::Payload`].
    pub kind: Kind,
    /// See [`Node::name`].
    pub name: Cow<'static, str>,
    /// See [`Node::value`].
    pub value: String,
    /// Its bytes in the packet.
    pub bytes: Range<u32>,
}

impl PacketTree {
    /// Dissects the payload of TCP as TLS records. Its first `skip` bytes, which may be all, belong to an earlier record.
    pub fn dissect_tls(&mut self, data: &[u8], skip: u32) {
        let Some((index, node)) = self.position(TCP_PAYLOAD).and_then(|index| Some((index, self.nodes.get(index)?)))
        else {
            return;
        };
        let (bytes, replaced) =
            (node.bytes.start as usize..node.bytes.end as usize, index..=index + node.descendants as usize);
        if bytes.end > data.len() {
            return;
        }
        let mut builder = Builder::new(data, bytes, usize::MAX);
        (builder.is_excerpt, builder.layer, builder.depth) = (true, Layer::Application, node.depth);
        builder.group("TLS", TCP_PAYLOAD, |builder| {
            let result = tls::records(builder, skip as usize);
            builder.undecoded();
            result
        });
        if let Some(group) = builder.nodes.first_mut().filter(|group| group.value.is_empty() && skip > 0) {
            group.value = "Part of a record".into();
        }
        self.nodes.splice(replaced, builder.nodes);
        self.link_nodes();
    }

    /// Divides the payload of TCP, or after [`Self::dissect_tls`] the payloads in it: each that has parts becomes
    /// a group of them, and of payloads for the bytes between them. The parts must ascend, and are cut to fit.
    pub fn divide_payload(&mut self, parts: &[Part]) {
        let Some(payload) = self.tcp_payload() else { return };
        let divided = Vec::with_capacity(self.nodes.capacity() + parts.len());
        for node in std::mem::replace(&mut self.nodes, divided) {
            let Range { start, end } = node.bytes;
            let first = parts.partition_point(|part| part.bytes.end <= start);
            let own = parts.iter().skip(first).take_while(|part| part.bytes.start < end);
            if node.kind != Kind::Payload || !payload.contains(&start) || own.clone().next().is_none() {
                self.nodes.push(node);
                continue;
            }
            let other =
                |bytes| Node { name: "Other bytes".into(), field: "", bytes, depth: node.depth + 1, ..node.clone() };
            self.nodes.push(Node { kind: Kind::Group, ..node.clone() });
            let mut at = start;
            for part in own {
                let bytes = part.bytes.start.max(at)..part.bytes.end.min(end);
                if bytes.is_empty() {
                    continue;
                }
                let kind = match part.kind {
                    Kind::Message { number, offset } => {
                        Kind::Message { number, offset: offset.saturating_add(bytes.start - part.bytes.start) }
                    }
                    kind => kind,
                };
                self.nodes.extend((at < bytes.start).then(|| other(at..bytes.start)));
                at = bytes.end;
                self.nodes.push(Node {
                    kind,
                    name: part.name.clone(),
                    value: part.value.as_str().into(),
                    ..other(bytes)
                });
            }
            self.nodes.extend((at < end).then(|| other(at..end)));
        }
        self.link_nodes();
    }

    /// Adds a [`Kind::Derived`] below the node that [`Self::find`] finds for `parent`, if there is one: last below
    /// a header such as `tcp`, or before the headers below the root, `frame`.
    pub fn add_derived(
        &mut self,
        parent: &str,
        name: impl Into<Cow<'static, str>>,
        field: &'static str,
        value: impl Into<CompactString>,
    ) {
        let Some((index, parent)) = self.position(parent).and_then(|index| Some((index, self.nodes.get(index)?)))
        else {
            return;
        };
        let before = match index {
            0 => self.nodes.iter().skip(1).take_while(|node| node.kind == Kind::Derived).count(),
            _ => parent.descendants as usize,
        };
        let (layer, bytes, depth) = (parent.layer, parent.bytes.clone(), parent.depth + 1);
        let (name, value) = (name.into(), value.into());
        let node =
            Node { kind: Kind::Derived, layer, name, field, value, bytes, parent: index as u32, descendants: 0, depth };
        self.insert_leaf(index + 1 + before, node);
    }

    /// Inserts a node whose parent is set, and corrects the parents and descendants of the others.
    fn insert_leaf(&mut self, position: usize, leaf: Node) {
        for later in self.nodes.iter_mut().skip(position).filter(|later| later.parent as usize >= position) {
            later.parent += 1;
        }
        let mut next = Some(leaf.parent);
        while let Some(ancestor) = next.and_then(|index| self.nodes.get_mut(index as usize)) {
            ancestor.descendants += 1;
            next = (ancestor.depth > 0).then_some(ancestor.parent);
        }
        self.nodes.insert(position, leaf);
    }
}
