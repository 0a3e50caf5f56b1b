//! Models don't decode records. What they see of them must be what the decoded tree has.

use std::path::Path;

use kafkascope_base::bounded::Names;
use kafkascope_models::observation::{Batch, Field, Needs, ObservationReader, Row, key_hash};
use kafkascope_protocol::dissect::{DecodeOptions, Member, Nesting, NodeKind, Scope, Tree, Value, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_traffic::conversation::{Message, MessageSink};

use crate::shortcuts::read;

pub(crate) fn check(path: &Path) {
    let catalog = &Catalog::builtin();
    let comparison = Comparison { catalog, reader: ObservationReader::new(catalog, true, Needs::FINDINGS) };
    read(path, catalog, comparison);
}

struct Comparison<'p> {
    catalog: &'p Catalog,
    reader: ObservationReader<'p>,
}

impl<'p> MessageSink<'p> for Comparison<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let apis = [ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH, ApiKey::SYNC_GROUP];
        if !message.key().is_some_and(|key| apis.contains(&key)) {
            return;
        }
        let mut tree = Tree::with_options(DecodeOptions::new(self.catalog));
        dissect::<dyn Visitor>(&message.layout, message.frame, &mut tree);
        let seen = self.reader.read(message, &mut Names::default(), None);
        if !tree.faults().is_empty() || !seen.is_decoded {
            return;
        }
        let root = Node { tree: &tree, message, index: 0 };
        let is_batch = |node: &Node| matches!(node.kind(), NodeKind::Scope(Scope::Batch(.., Nesting::TopLevel)));
        let mut batches = root.descendants().filter(is_batch);
        for (row, _) in seen.rows_with(Field::Records) {
            for (position, batch) in row.batches().iter().enumerate() {
                let node = batches.next().unwrap();
                compare_batch(batch, node);
                if position == 0 && batch.magic == 2 && seen.is_request() {
                    compare_producer(row, node);
                }
            }
        }
        root.expect("unseen batches", &batches.count(), &0);
        if (seen.key, seen.side) == (Some(ApiKey::SYNC_GROUP), Side::Response)
            && let Some(topics) = root.all("AssignedPartitions").next()
        {
            let has_any =
                topics.all("Partitions").any(|it| matches!(it.kind(), NodeKind::Scope(Scope::Array(.., Some(1..)))));
            root.expect("assignment", &seen.top().int(Field::Assigned), &Some(has_any.into()));
        }
    }
}

fn compare_batch(seen: &Batch, node: Node) {
    let span = node.tree.nodes()[node.index].span;
    node.expect("position", &(seen.start, seen.size), &(span.start, span.len));
    node.expect("magic", &seen.magic.into(), &node.int("Magic"));
    let is_fetched = node.message.side() == Side::Response;
    if seen.magic < 2 {
        // A compressed message encloses the others.
        let wrappers = usize::from(node.int("Attributes") & 7 != 0);
        node.expect("records", &(seen.records as usize), &(node.all("Magic").count() - wrappers));
        if is_fetched {
            node.expect("last offset", &(seen.end() - 1), &node.int("Offset"));
        }
        return;
    }
    node.expect("records", &(seen.records as usize), &node.all("OffsetDelta").count());
    node.expect("offsets", &(seen.end() - seen.offset), &(node.int("LastOffsetDelta") + 1));
    node.expect("checksum", &seen.crc.map(i64::from), &Some(node.int("Crc")));
    if is_fetched {
        node.expect("offset", &seen.offset, &node.int("BaseOffset"));
    }
    let [is_appended, is_transactional, is_control, has_horizon] =
        [3, 4, 5, 6].map(|bit| node.int("Attributes") >> bit & 1 == 1);
    let latest = node.int("MaxTimestamp");
    let first = if is_appended || has_horizon { latest } else { node.int("BaseTimestamp") };
    node.expect("timestamps", &seen.timestamps, &(first >= 0).then_some((first, latest.max(first))));
    let producer = (node.int("ProducerId"), node.int("ProducerEpoch") as i16);
    node.expect("transaction", &seen.transaction, &is_transactional.then_some(producer));
    let control = is_control.then(|| node.first_key().map_or(-1, |key| i16::from_be_bytes([key[2], key[3]])));
    node.expect("control type", &seen.control, &control);
}

fn compare_producer(seen: Row<'_, '_>, batch: Node) {
    batch.expect("key", &seen.int(Field::Key), &batch.first_key().map(key_hash));
    for (field, name) in
        [(Field::ProducerId, "ProducerId"), (Field::ProducerEpoch, "ProducerEpoch"), (Field::Sequence, "BaseSequence")]
    {
        batch.expect(name, &seen.int(field), &(batch.int("ProducerId") >= 0).then(|| batch.int(name)));
    }
}

#[derive(Clone, Copy)]
struct Node<'a> {
    tree: &'a Tree<'a>,
    message: &'a Message<'a, 'a>,
    index: usize,
}

impl<'a> Node<'a> {
    fn kind(self) -> NodeKind<'a> {
        self.tree.nodes()[self.index].kind
    }

    fn descendants(self) -> impl Iterator<Item = Self> {
        (1..=self.tree.nodes()[self.index].descendants as usize).map(move |it| Self { index: self.index + it, ..self })
    }

    fn all(self, name: &str) -> impl Iterator<Item = Self> {
        self.descendants()
            .filter(move |it| it.kind().member().and_then(Member::field).is_some_and(|field| *field.name == *name))
    }

    fn int(self, name: &str) -> i64 {
        match self.all(name).next().and_then(|it| self.tree.value(self.message.frame, &self.tree.nodes()[it.index])) {
            Some(Value::Int(number)) => number,
            Some(Value::Uint(number)) => number as i64,
            other => panic!("{name} of message {} is {other:?}", self.message.index),
        }
    }

    fn first_key(self) -> Option<&'a [u8]> {
        let key = self.all("Key").next().filter(|_| self.int("KeyLength") >= 0)?;
        Some(self.tree.bytes(self.message.frame, self.tree.nodes()[key.index].span))
    }

    #[track_caller]
    fn expect<T: PartialEq + std::fmt::Debug>(self, what: &str, seen: &T, decoded: &T) {
        assert_eq!(seen, decoded, "{what} in message {}", self.message.index);
    }
}
