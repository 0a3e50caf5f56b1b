//! Reads the input as the compressed data of a batch with a right length and checksum.

use kafkascope_protocol::dissect::{
    BatchInfo, Carrier, DecodeOptions, Fault, FaultKind, NodeKind, Part, Tree, Visitor, dissect_records, validate,
};
use kafkascope_protocol::encode::RecordBatch;

use super::frame::{Way, check_decoded};

/// The first two bytes are the codec and the number of records.
pub fn run(data: &[u8]) {
    let Some((&[codec, count], compressed)) = data.split_first_chunk() else { return };
    let batch = batch(codec & 7, count, compressed);
    let decoding = super::decoding(super::catalog());
    check_decoded(decoding, &Way::Records, &batch);
    let mut tree = Tree::with_options(decoding);
    dissect_records(&batch, &mut tree);
    check_rows(&tree);
    let mut without_rows = ContainerFaults { decoding, found: Vec::new() };
    dissect_records(&batch, &mut without_rows);
    assert!(tree.faults().iter().filter(|fault| is_in_container(fault)).eq(&without_rows.found));
    for flaw in validate(&batch, Carrier::Fetch(i16::MAX)).flaws {
        assert!(flaw.bytes.end <= batch.len(), "{flaw:?}");
        super::check_text(&flaw.text);
    }
}

fn batch(codec: u8, count: u8, compressed: &[u8]) -> Vec<u8> {
    let header = RecordBatch { attributes: codec.into(), last_offset_delta: count.into(), ..RecordBatch::default() };
    let mut batch = header.encode();
    *batch.last_mut().expect("the header ends with the number of records") = count;
    batch.extend_from_slice(compressed);
    let length = batch.len() as u32 - 12;
    batch[8..12].copy_from_slice(&length.to_be_bytes());
    BatchInfo::repair_checksum(&mut batch);
    batch
}

/// Checks that the innermost rows cover the compressed data exactly once.
fn check_rows(tree: &Tree<'_>) {
    let nodes = tree.nodes();
    let compressed = nodes.iter().find(|node| matches!(node.kind, NodeKind::Part(Part::Compressed(_))));
    let Some(compressed) = compressed.filter(|node| node.descendants > 0) else { return };
    let mut end = compressed.span.start;
    for row in nodes.iter().filter(|node| matches!(node.kind, NodeKind::Container(_)) && node.descendants == 0) {
        assert_eq!(row.span.start, end, "gap or overlap: {row:?}");
        end = row.span.end();
    }
    assert_eq!(end, compressed.span.end());
}

fn is_in_container(fault: &Fault) -> bool {
    matches!(fault.kind, FaultKind::Container { .. })
}

struct ContainerFaults<'p> {
    decoding: DecodeOptions<'p>,
    found: Vec<Fault>,
}

impl<'p> Visitor<'p> for ContainerFaults<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.decoding)
    }

    fn fault(&mut self, fault: &Fault) {
        if is_in_container(fault) {
            self.found.push(fault.clone());
        }
    }
}
