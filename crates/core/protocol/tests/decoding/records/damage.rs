//! Truncated and corrupted records: decoding never panics, the tree covers every byte, and faults are reported.

use std::collections::BTreeMap;

use kafkascope_protocol::dissect::{
    BatchInfo, Cut, DecodeOptions, FaultKind, Nesting, NodeKind, Part, Scope, Tree, dissect,
};
use kafkascope_protocol::protocol::Catalog;

use super::support::{Message, fetched, json, tree};

/// A small batch or message of each format and codec, written by Kafka.
fn samples(catalog: &Catalog) -> BTreeMap<(u8, u8), Vec<u8>> {
    let mut samples: BTreeMap<(u8, u8), Vec<u8>> = BTreeMap::new();
    for message in Message::all(catalog) {
        let mut tree = Tree::with_options(DecodeOptions::new(catalog));
        dissect(&message.layout, &message.frame, &mut tree);
        for node in tree.nodes() {
            let NodeKind::Scope(Scope::Batch(_, _, Nesting::TopLevel)) = node.kind else { continue };
            let bytes = tree.bytes(&message.frame, node.span);
            let info = BatchInfo::read(bytes).unwrap();
            let sample = samples.entry((info.magic, info.codec().0)).or_default();
            // Small, but with non-empty records.
            if bytes.len() > 110 && (sample.is_empty() || bytes.len() < sample.len()) {
                *sample = bytes.to_vec();
            }
        }
    }
    assert_eq!(samples.len(), 4 + 4 + 5);
    samples
}

fn count_batches(tree: &Tree<'_>) -> usize {
    let is_batch = |what| matches!(what, NodeKind::Scope(Scope::Batch(_, _, Nesting::TopLevel)));
    tree.nodes().iter().filter(|node| is_batch(node.kind)).count()
}

#[test]
fn each_byte_of_a_batch_changed() {
    let catalog = Catalog::builtin();
    for ((magic, codec), batch) in samples(&catalog) {
        // The checksum and the bytes that it covers.
        let checked = if magic == 2 { 17 } else { 12 };
        for place in 0..batch.len() {
            for mask in [0x01, 0x02, 0xff] {
                let name = format!("format {magic}, codec {codec}, byte {place} ^ {mask:#x}");
                let mut corrupted = batch.clone();
                corrupted[place] ^= mask;
                let (layout, frame) = fetched(&catalog, &[&corrupted[..], &batch].concat());
                let (tree, outcome) = tree(&catalog, &layout, &frame);
                let (_, faults) = json(&catalog, &layout, &frame);
                assert_eq!(faults, tree.faults(), "{name}");
                assert!(place < checked || outcome.faults > 0, "{name}: no fault");
                // Only the length and the format can hide the next batch.
                if !(8..12).contains(&place) && place != 16 {
                    assert_eq!(count_batches(&tree), 2, "{name}");
                }
            }
        }
    }
}

/// The checksum is updated, so that corrupted records are decoded.
#[test]
fn each_byte_of_records_changed_with_valid_checksum() {
    let catalog = Catalog::builtin();
    for ((magic, codec), batch) in samples(&catalog) {
        for place in (if magic == 2 { 21 } else { 17 })..batch.len() {
            for mask in [0x01, 0x04, 0xff] {
                let mut corrupted = batch.clone();
                corrupted[place] ^= mask;
                if magic == 2 {
                    let checksum = crc32c::crc32c(&corrupted[21..]);
                    corrupted[17..21].copy_from_slice(&checksum.to_be_bytes());
                } else {
                    let checksum = crc32fast::hash(&corrupted[16..]);
                    corrupted[12..16].copy_from_slice(&checksum.to_be_bytes());
                }
                let (layout, frame) = fetched(&catalog, &[&corrupted[..], &batch].concat());
                let (tree, _) = tree(&catalog, &layout, &frame);
                let (_, faults) = json(&catalog, &layout, &frame);
                assert_eq!(faults, tree.faults());
                // Old messages in a compressed one have separate checksums.
                let has_checksum = faults.iter().any(|fault| matches!(fault.kind, FaultKind::Crc { .. }));
                assert!(!has_checksum || (magic < 2 && codec > 0));
                assert_eq!(count_batches(&tree), 2, "format {magic}, codec {codec}, byte {place} ^ {mask:#x}");
            }
        }
    }
}

/// Brokers truncate the last batch at the size limit of a response.
#[test]
fn records_truncated_at_every_byte() {
    let catalog = Catalog::builtin();
    for ((magic, codec), batch) in samples(&catalog) {
        let both = [&batch[..], &batch].concat();
        for length in 0..both.len() {
            let name = format!("format {magic}, codec {codec}, {length} bytes");
            let (layout, frame) = fetched(&catalog, &both[..length]);
            let (tree, outcome) = tree(&catalog, &layout, &frame);
            assert!(outcome.is_exact(), "{name}: {:?}", tree.faults());
            let partial = tree.nodes().iter().find(|node| matches!(node.kind, NodeKind::Part(Part::Partial(_))));
            assert_eq!(partial.map_or(0, |node| node.span.len as usize), length % batch.len(), "{name}");
            assert_eq!(count_batches(&tree), length / batch.len(), "{name}");
            let (_, faults) = json(&catalog, &layout, &frame);
            std::assert_matches!(faults[..], []);
        }
    }
}

/// If the end of a message wasn't captured, the gap is reported as a single fault.
#[test]
fn truncated_messages() {
    let catalog = Catalog::builtin();
    for batch in samples(&catalog).values() {
        let (layout, frame) = fetched(&catalog, &[&batch[..], batch].concat());
        for length in (0..frame.len()).step_by(3) {
            let missing = (frame.len() - length) as u32;
            let layout = kafkascope_protocol::dissect::MessageLayout { truncated: missing, ..layout };
            let (tree, _) = tree(&catalog, &layout, &frame[..length]);
            let kinds: Vec<_> = tree.faults().iter().map(|fault| fault.kind).collect();
            assert_eq!(kinds, [FaultKind::Truncated { missing, cut: Cut::Gap }]);
            json(&catalog, &layout, &frame[..length]);
        }
    }
}

#[test]
fn random_records() {
    let catalog = Catalog::builtin();
    let mut generator = fastrand::Rng::with_seed(11);
    let samples = samples(&catalog);
    for _ in 0..400 {
        let mut bytes: Vec<u8> = (0..generator.usize(..300)).map(|_| generator.u8(..)).collect();
        let batch = samples.values().nth(generator.usize(..samples.len())).unwrap();
        // The start of a batch, followed by random bytes.
        let head = generator.usize(..batch.len());
        bytes.splice(0..0, batch[..head].iter().copied());
        if bytes.len() > 20 && generator.bool() {
            let length = (bytes.len() - 12) as u32;
            bytes[8..12].copy_from_slice(&length.to_be_bytes());
        }
        let (layout, frame) = fetched(&catalog, &bytes);
        let (tree, _) = tree(&catalog, &layout, &frame);
        let (_, faults) = json(&catalog, &layout, &frame);
        assert_eq!(faults, tree.faults());
    }
}
