//! Compression bombs: the limit for decompressed data is enforced and reported.

use kafkascope_protocol::dissect::{Codec, DecodeOptions, FaultKind, InflateError, Tree, dissect};
use kafkascope_protocol::protocol::Catalog;

use super::support::{batch, compress, fetched, message, tree};

const MIB: usize = 1 << 20;

/// Encodes a record in a batch whose value consists of zeros.
fn record(length: usize) -> Vec<u8> {
    [&start_of_record(length)[..], &vec![0; length + 1]].concat()
}

/// Encodes the part before the value.
fn start_of_record(length: usize) -> Vec<u8> {
    let varint = |number: usize| {
        let (mut bytes, mut rest) = (Vec::new(), number << 1);
        while rest >= 0x80 {
            bytes.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        bytes.push(rest as u8);
        bytes
    };
    // Attributes, deltas, null key, length of the value.
    let start = [&[0, 0, 0, 1][..], &varint(length)].concat();
    [varint(start.len() + length + 1), start].concat()
}

/// Decodes records with a limit. Returns the size of decompressed data, and the faults.
fn inflated(catalog: &Catalog, max_inflate: Option<u32>, records: &[u8]) -> (usize, Vec<FaultKind>) {
    let (layout, frame) = fetched(catalog, records);
    let mut tree = Tree::with_options(DecodeOptions { max_inflate, ..DecodeOptions::new(catalog) });
    dissect(&layout, &frame, &mut tree);
    (tree.buffers().iter().map(Vec::len).sum(), tree.faults().iter().map(|fault| fault.kind).collect())
}

fn limit(codec: u8, limit: usize) -> FaultKind {
    let error = InflateError::Limit(limit as u32);
    FaultKind::Inflate { codec: Codec(codec), error, inflated: limit as u32 }
}

#[test]
fn default_limit_is_a_hundred_times_the_compressed_size() {
    let catalog = Catalog::builtin();
    // gzip can compress zeros by a factor of 1000. Repeating a 1 MiB member is faster than compressing 256 MiB.
    let zeros = vec![0; MIB];
    let head = [&start_of_record(256 * MIB)[..], &zeros].concat();
    let compressed = [compress(1, &head), compress(1, &zeros).repeat(255)].concat();
    assert!((255_000..270_000).contains(&compressed.len()), "{}", compressed.len());
    let records = batch(1, 1, &compressed);
    let (bytes, faults) = inflated(&catalog, None, &records);
    assert_eq!(bytes, 100 * compressed.len());
    assert_eq!(faults, [limit(1, 100 * compressed.len())], "the truncated record isn't reported");

    for limit_bytes in [0, 1, 5000, 30 * MIB] {
        let (bytes, faults) = inflated(&catalog, Some(limit_bytes as u32), &records);
        assert_eq!((bytes, faults), (limit_bytes, vec![limit(1, limit_bytes)]));
    }
}

#[test]
fn all_codecs_stop_at_the_limit() {
    let catalog = Catalog::builtin();
    for codec in 1..=4 {
        let compressed = compress(codec, &record(17 * MIB));
        let limit_bytes = (100 * compressed.len()).max(16 * MIB);
        let (bytes, faults) = inflated(&catalog, None, &batch(codec, 1, &compressed));
        if limit_bytes < 17 * MIB {
            assert_eq!((bytes, faults), (limit_bytes, vec![limit(codec as u8, limit_bytes)]), "codec {codec}");
        } else {
            assert_eq!((bytes, faults.len()), (record(17 * MIB).len(), 0), "codec {codec}");
        }
        let (bytes, faults) = inflated(&catalog, Some(12_345), &batch(codec, 1, &compressed));
        assert_eq!((bytes, faults), (12_345, vec![limit(codec as u8, 12_345)]), "codec {codec}");
    }
}

#[test]
fn decodes_highly_compressible_data() {
    let catalog = Catalog::builtin();
    let value = br#"{"sensor":"boiler-7","state":"ok","code":0}"#.repeat(200_000);
    let content = [&record(0)[..], &record(value.len())].concat();
    let compressed = compress(4, &content);
    assert!(compressed.len() * 1000 < content.len());
    assert_eq!(inflated(&catalog, None, &batch(4, 2, &compressed)), (content.len(), vec![]));
}

#[test]
fn limit_applies_to_the_whole_message() {
    let catalog = Catalog::builtin();
    let one = batch(4, 1, &compress(4, &record(6 * MIB)));
    let (bytes, faults) = inflated(&catalog, None, &one.repeat(5));
    assert_eq!(bytes, 16 * MIB);
    assert_eq!(faults.len(), 3, "two batches are complete: {faults:?}");
}

/// Zeros decode as empty records, which are invalid. The number of faults is limited.
#[test]
fn zeros_have_few_faults() {
    let catalog = Catalog::builtin();
    let zeros = vec![0; 16 * MIB];
    let records = batch(4, i32::MAX, &compress(4, &zeros));
    let (layout, frame) = fetched(&catalog, &records);
    let (tree, outcome) = tree(&catalog, &layout, &frame);
    assert!(outcome.faults <= 101, "{}", outcome.faults);
    assert!(tree.nodes().len() < 1000);
    assert_eq!(outcome.undecoded as usize, 16 * MIB - 100);
}

#[test]
fn limits_the_number_of_faults() {
    let catalog = Catalog::builtin();
    let mut wrong = batch(0, 0, &[]);
    wrong[17] ^= 1;
    let (layout, frame) = fetched(&catalog, &wrong.repeat(3000));
    let mut tree = Tree::with_options(DecodeOptions::new(&catalog));
    let outcome = dissect(&layout, &frame, &mut tree);
    assert_eq!((outcome.faults, tree.faults().len()), (3000, 1000));
}

#[test]
fn more_than_65536_batches() {
    let catalog = Catalog::builtin();
    let records = batch(2, 1, &compress(2, &record(3))).repeat(70_000);
    let (layout, frame) = fetched(&catalog, &records);
    let (tree, outcome) = tree(&catalog, &layout, &frame);
    assert!(outcome.is_exact(), "{:?}", tree.faults().first());
    assert_eq!(tree.buffers().len(), 70_000);
}

/// Kafka never nests compressed message sets. Decoding them would allow unlimited growth.
#[test]
fn nested_message_sets_arent_decompressed() {
    let catalog = Catalog::builtin();
    let plain = message(1, 0, 0, None, Some(b"v"));
    let inner = message(1, 1, 0, None, Some(&compress(1, &plain)));
    let outer = message(1, 1, 0, None, Some(&compress(1, &inner)));
    let (layout, frame) = fetched(&catalog, &outer);
    let (tree, _) = tree(&catalog, &layout, &frame);
    assert_eq!(tree.buffers().len(), 1);
    let kinds: Vec<_> = tree.faults().iter().map(|fault| fault.kind).collect();
    assert_eq!(kinds, [FaultKind::TooDeep]);
}
