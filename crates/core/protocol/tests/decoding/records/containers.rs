//! The containers of compressed records, compared with what Kafka's own classes make of them.

use fastrand::Rng;
use kafkascope_protocol::dissect::{BatchInfo, FaultKind, NodeKind, Tree};
use kafkascope_testing::{catalog, hex, project_path, read, report, thoroughness};

use super::support::{batch, fetched, json, sealed, tree};

const BATCH_HEADER: usize = 61;

/// A row of `tests/data/containers/verdicts.tsv`.
struct Case {
    name: String,
    /// The number of records that Kafka's brokers read, unless they refuse the batch.
    records: Option<usize>,
    /// The field with a fault or a note.
    field: String,
    batch: Vec<u8>,
}

fn cases() -> Vec<Case> {
    let table = String::from_utf8(read(&project_path("tests/data/containers/verdicts.tsv"))).unwrap();
    let case = |line: &str| {
        let [name, verdict, field, batch] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let count = verdict.trim_start_matches("broker ").strip_prefix("reads ");
        let records = count.map(|count| count.split(';').next().unwrap().parse().unwrap());
        Case { name: name.to_owned(), records, field: field.to_owned(), batch: hex(batch) }
    };
    table.lines().skip(1).map(case).collect()
}

/// Decodes a batch. The faults of its tree must also be those of its JSON, for which no rows are made.
fn decoded(batch: &[u8]) -> Tree<'static> {
    let (layout, frame) = fetched(catalog(), batch);
    let (tree, _) = tree(catalog(), &layout, &frame);
    assert_eq!(json(catalog(), &layout, &frame).1, tree.faults(), "{batch:02x?}");
    tree
}

fn record_count(tree: &Tree<'_>) -> usize {
    (0..tree.nodes().len() as u32).filter(|node| tree.record_offset(*node).is_some()).count()
}

fn field_with_note(tree: &Tree<'_>) -> Option<&'static str> {
    tree.nodes().iter().find_map(|node| match node.kind {
        NodeKind::Container(row) => row.objection(node.span.len).map(|_| row.field.name),
        _ => None,
    })
}

#[test]
fn containers_are_judged_as_by_kafka() {
    let mut problems = Vec::new();
    for Case { name, records, field, batch } in cases() {
        let tree = decoded(&batch);
        let is_malformed = tree.verdict().is_malformed();
        let agrees = match records {
            // Kafka has no error, but loses the messages of the second frame.
            Some(read) if name == "format1-lz4-two-frames" => is_malformed && record_count(&tree) == 2 * read,
            Some(read) => !is_malformed && record_count(&tree) == read,
            None => is_malformed,
        };
        let named = tree.faults().first().map(|fault| fault.name.as_str()).or_else(|| field_with_note(&tree));
        if !agrees || named.unwrap_or("-") != field {
            problems.push(format!("{name}: Kafka reads {records:?}; {named:?}, {:?}", tree.faults()));
        }
    }
    report(&problems);
}

/// The offsets and values follow from RFC 8878, 3.1.1.
#[test]
fn rows_of_a_zstd_frame() {
    let record = [12, 0, 0, 0, 1, 1];
    let frame = [&[0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x5b, 6 << 3, 0, 0][..], &record, &[1 << 3 | 1 << 1 | 1, 0, 0, 0]];
    let tree = decoded(&batch(4, 1, &frame.concat()));
    let rows = tree.nodes().iter().filter_map(|node| match node.kind {
        NodeKind::Container(row) => Some((row.field.name, node.span.len, row.label())),
        _ => None,
    });
    let expected = [
        ("frame", 19, ""),
        ("magic", 4, ""),
        ("frame_descriptor", 1, ""),
        ("window_descriptor", 1, "2.8 MiB"),
        ("block", 9, ""),
        ("block_header", 3, "type raw, size 6"),
        ("data", 6, ""),
        ("block", 4, ""),
        ("block_header", 3, "last block, type RLE, size 1"),
        ("data", 1, ""),
    ];
    assert_eq!(rows.collect::<Vec<_>>(), expected.map(|(name, size, label)| (name, size, label.to_owned())));
    assert_eq!((record_count(&tree), tree.faults()), (1, &[][..]));
}

#[test]
fn rows_are_limited_but_faults_are_found_after_them() {
    let empty_blocks = [&[0x28, 0xb5, 0x2f, 0xfd, 0, 0][..], &[0; 3].repeat(20_000)].concat();
    let tree = decoded(&batch(4, 1, &empty_blocks));
    assert!(tree.nodes().len() < 10_100);
    assert_eq!(tree.faults()[0].expected(), "a block that is marked as the last");
}

/// `decoded` checks that the rows cover the container, and that all outputs have the same faults.
#[test]
fn changed_containers_have_one_verdict() {
    let mut rng = Rng::with_seed(1);
    let is_changeable =
        |case: &Case| BatchInfo::peek(&case.batch).unwrap().magic == 2 && case.batch.len() > BATCH_HEADER;
    for case in cases().into_iter().filter(is_changeable) {
        for _ in 0..20 * thoroughness() {
            let mut changed = case.batch.clone();
            let at = rng.usize(BATCH_HEADER..changed.len());
            match rng.u8(..4) {
                0 => changed.truncate(at),
                1 => changed.insert(at, rng.u8(..)),
                2 => _ = changed.remove(at),
                _ => changed[at] ^= 1 << rng.u8(..8),
            }
            let tree = decoded(&sealed(changed));
            // Whatever is wrong with a container is blamed on one of its fields.
            assert!(
                !tree.faults().iter().any(|fault| matches!(fault.kind, FaultKind::Inflate { .. })),
                "{}",
                case.name
            );
        }
    }
}
