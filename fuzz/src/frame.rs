//! Decodes the input as a request, response or payload. The first bytes select API and version.

use kafkascope_formats::ndjson;
use kafkascope_formats::tree_json::write_subtree;
use kafkascope_protocol::dissect::{
    BatchInfo, Carrier, DecodeContext, DecodeOptions, DecodeOutcome, Fault, FaultKind, KnownSecrets, MessageLayout,
    NodeKind, NullVisitor, Part, Tree, Visitor, dissect, dissect_payload, dissect_records, embedded_passwords,
    fit_request, fit_response, short_name, validate,
};
use kafkascope_protocol::encode::{self, Collector, Record, RecordBatch};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};
use kafkascope_render::json::{JsonWriter, close_bracket};
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_render::tree_text::{TreeOptions, write_tree};

use super::{check_json, check_text, route};

/// How to decode the input.
pub(super) enum Way<'p> {
    Message(MessageLayout<'p>),
    Payload(&'p Plan),
    Records,
}

/// The first four bytes select the message, the version, flags, and either the number of missing bytes or the context.
pub fn run(data: &[u8]) {
    let Some((&[message, version, flags, choice], bytes)) = data.split_first_chunk() else { return };
    let catalog = super::catalog();
    check_batches(bytes, version.into());
    if flags & 4 != 0 {
        let names: Vec<_> = catalog.names().collect();
        let index = usize::from(message) + usize::from(flags >> 7) * 256;
        let name = names[index % names.len()];
        let versions = catalog.versions(name);
        let count = i32::from(versions.last) - i32::from(versions.first) + 1;
        let version = i32::from(versions.first) + i32::from(version) % count.max(1);
        if let Some(plan) = catalog.plan(name, version as i16) {
            check(catalog, &Way::Payload(plan), bytes);
        }
        return;
    }
    let apis = catalog.apis();
    // Include an unknown API and two unknown versions.
    let api = apis.get(usize::from(message) % (apis.len() + 1));
    let key = api.map_or(kafkascope_protocol::protocol::ApiKey(i16::MAX), |api| api.key);
    let (side, sized) = (if flags & 1 == 0 { Side::Request } else { Side::Response }, flags & 2 == 0);
    let versions = catalog.api_versions(key, side);
    let version = i16::from(version) % (versions.last.max(0) + 3);
    let missing = if flags & 8 == 0 { 0 } else { u32::from(choice) };
    let mut fit = match side {
        Side::Request => fit_request(catalog, key, version, bytes, sized, missing),
        Side::Response => fit_response(catalog, key, version, bytes, sized, missing),
    };
    if flags & 16 != 0 {
        fit.layout.context = known(choice);
    }
    if let Some(plan) = fit.layout.body {
        let mut bits = choice;
        let selection = route::selection(plan, || {
            bits = bits.rotate_left(1);
            bits & 1 == 0
        });
        route::check(&selection, (flags & 32 == 0).then_some(catalog), &fit.layout, bytes);
    }
    check(catalog, &Way::Message(fit.layout), bytes);
    check_echoes(catalog, &fit.layout, bytes);
    check_connect(catalog, bytes);
}

/// Takes the input for the settings of a connector. Masking keeps the length of their record's value.
fn check_connect(catalog: &Catalog, bytes: &[u8]) {
    let value = [br#"{"properties":{"url":""#, bytes].concat();
    let length = value.len();
    let record = Record { key: Some(b"connector-a".to_vec()), value: Some(value), ..Record::default() };
    let batch = RecordBatch::new(0, 0, vec![record]).encode();
    let mut tree = Tree::with_options(DecodeOptions::new(catalog));
    assert!(dissect_records(&batch, &mut tree).is_exact());
    assert!(tree.nodes().iter().filter_map(|node| tree.masked_bytes(node)).all(|masked| masked.len() == length));
}

/// Takes the end of the input for the password of its connection. Masking that keeps the length, and whether the
/// message fits.
fn check_echoes<'p>(catalog: &'p Catalog, layout: &MessageLayout<'p>, bytes: &[u8]) {
    assert!(embedded_passwords(bytes).into_iter().all(|password| bytes.get(password).is_some()));
    let token =
        MessageLayout { body: catalog.plan("SaslToken", 0), has_size: false, ..MessageLayout::unknown(Side::Request) };
    let mut secrets = KnownSecrets::default();
    secrets.conceal(catalog, &token, &bytes[bytes.len().saturating_sub(16)..]);
    let Some(masked) = secrets.conceal(catalog, layout, bytes) else { return };
    let fits = |frame| dissect::<dyn Visitor<'p>>(layout, frame, &mut NullVisitor).is_exact();
    assert_eq!((masked.len(), fits(&masked)), (bytes.len(), fits(bytes)));
}

/// Checks that flaws cite bytes of the input. Random bytes never have the right checksum, so they also get one.
fn check_batches(bytes: &[u8], version: i16) {
    let mut sealed = bytes.to_vec();
    if let Some(length) = sealed.get_mut(8..12) {
        length.copy_from_slice(&(bytes.len() as u32 - 12).to_be_bytes());
    }
    sealed.get_mut(16).into_iter().for_each(|magic| *magic %= 3);
    BatchInfo::repair_checksum(&mut sealed);
    for carrier in [Carrier::Produce { version, is_transactional: false }, Carrier::Fetch(version)] {
        for flaw in [bytes, &sealed].into_iter().flat_map(|records| validate(records, carrier).flaws) {
            assert!(bytes.get(flaw.bytes.clone()).is_some(), "{flaw:?}");
        }
    }
}

/// Context from earlier messages of the connection.
fn known(choice: u8) -> DecodeContext {
    let mechanisms = ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER", "GSSAPI"];
    DecodeContext {
        session_topics: None,
        mechanism: short_name(mechanisms[usize::from(choice) % mechanisms.len()].as_bytes()),
        protocol_type: short_name(b"consumer"),
        protocol_name: short_name(b"range"),
        enveloped_request: Some((kafkascope_protocol::protocol::ApiKey(i16::from(choice >> 2)), 1)),
        may_hold_secrets: choice & 1 != 0,
    }
}

fn walk<'p>(way: &Way<'p>, bytes: &[u8], visitor: &mut impl Visitor<'p>) -> DecodeOutcome {
    match way {
        Way::Message(layout) => dissect(layout, bytes, visitor),
        Way::Payload(plan) => dissect_payload(plan, bytes, visitor),
        Way::Records => dissect_records(bytes, visitor),
    }
}

/// Checks that all visitors agree, that the leaves of the tree cover every byte exactly once, that all output is valid,
/// and that completely decoded messages can be encoded again.
pub(super) fn check(catalog: &Catalog, way: &Way<'_>, bytes: &[u8]) {
    let mut closed = Tree::default();
    let outcome = walk(way, bytes, &mut closed);
    check_tree(&closed, &outcome, bytes);
    // The decoder may stop earlier where it withholds bytes.
    let unwithheld = walk(way, bytes, &mut NullVisitor);
    assert!(unwithheld == outcome || closed.nodes().iter().any(|node| node.is_withheld), "{unwithheld:?} {outcome:?}");
    if unwithheld.is_exact() {
        check_reencoding(way, bytes);
    }
    check_decoded(super::decoding(catalog), way, bytes);
}

/// Checks the tree and all output, with records and their keys and values.
pub(super) fn check_decoded(decoding: DecodeOptions<'_>, way: &Way<'_>, bytes: &[u8]) {
    let mut tree = Tree::with_options(decoding);
    let outcome = walk(way, bytes, &mut tree);
    check_tree(&tree, &outcome, bytes);
    print(decoding, way, &tree, bytes);
}

fn check_tree(tree: &Tree<'_>, outcome: &DecodeOutcome, bytes: &[u8]) {
    let buffers: Vec<&[u8]> = [bytes].into_iter().chain(tree.buffers().iter().map(Vec::as_slice)).collect();
    let mut ends = vec![0; buffers.len()];
    for node in tree.nodes() {
        let end = &mut ends[node.span.buffer as usize];
        assert!(node.span.end() as usize <= buffers[node.span.buffer as usize].len(), "out of bounds: {node:?}");
        if node.is_leaf() {
            assert_eq!(node.span.start, *end, "gap or overlap: {node:?}");
            *end = node.span.end();
        }
    }
    for (end, buffer) in ends.iter().zip(&buffers) {
        assert_eq!(*end as usize, buffer.len(), "the leaves don't cover the end");
    }
    let inflated: usize = buffers.iter().skip(1).map(|buffer| buffer.len()).sum();
    assert!(inflated <= 1 << 20, "decompression limit exceeded");
    // A key or value that doesn't fit its schema leaves the message valid.
    let nodes = tree.nodes().iter().enumerate().filter(|(index, _)| tree.value_plan(*index).is_none());
    let mut kinds = nodes.map(|(_, node)| node.kind);
    check_faults(tree.faults(), outcome);
    assert_eq!(kinds.any(|kind| matches!(kind, NodeKind::Part(Part::Undecoded(_)))), outcome.undecoded > 0);
}

/// Checks that the first fault is always reported. Later ones may follow from it, and surplus bytes have their own count.
fn check_faults(faults: &[Fault], outcome: &DecodeOutcome) {
    let counted = faults.iter().filter(|fault| !matches!(fault.kind, FaultKind::Surplus | FaultKind::Value(_)));
    assert!(counted.filter(|fault| !fault.kind.is_limit()).count() <= outcome.faults as usize);
    assert!(outcome.faults == 0 || !faults.is_empty());
    assert!(outcome.trailing > 0 || faults.iter().all(|fault| fault.kind != FaultKind::Surplus));
}

fn print(decoding: DecodeOptions<'_>, way: &Way<'_>, tree: &Tree<'_>, bytes: &[u8]) {
    let describer = TreeFormatter {
        catalog: decoding.catalog,
        tree,
        frame: bytes,
        title: ("Message", "message"),
        sample: false,
        is_brief: false,
        topics: None,
    };
    let mut text = String::new();
    write_tree(&mut text, &describer, TreeOptions::default());
    assert_eq!(text.lines().count(), tree.nodes().len(), "one line per node");
    check_text(&text);

    let mut json = Vec::new();
    write_subtree(&mut json, &describer, 0);
    json.push(b'\n');
    check_json(&json);

    for show_secrets in [false, true] {
        json.clear();
        let is_array = matches!(way, Way::Records);
        json.extend_from_slice(if is_array { b"{\"records\":[" } else { b"{" });
        let writer = JsonWriter::new(DecodeOptions { show_secrets, ..decoding }, &mut json);
        let mut writer = if is_array { writer.in_array() } else { writer };
        let outcome = walk(way, bytes, &mut writer);
        let faults = writer.into_faults();
        check_faults(&faults, &outcome);
        if is_array {
            close_bracket(&mut json, b']');
            json.push(b',');
        }
        ndjson::write_faults(&mut json, &faults);
        close_bracket(&mut json, b'}');
        json.push(b'\n');
        check_json(&json);
    }
}

/// Checks that encoding a decoded message is canonical. The input may contain integers that are longer than necessary.
fn check_reencoding(way: &Way<'_>, bytes: &[u8]) {
    let Some(encoded) = reencode(way, bytes) else { return };
    assert!(encoded.len() <= bytes.len(), "{} bytes became {}", bytes.len(), encoded.len());
    assert_eq!(reencode(way, &encoded).as_ref(), Some(&encoded), "encoded differently the second time");
}

fn reencode(way: &Way<'_>, bytes: &[u8]) -> Option<Vec<u8>> {
    let mut collector = Collector::default();
    assert!(walk(way, bytes, &mut collector).is_exact(), "the encoded message doesn't decode");
    match way {
        Way::Payload(plan) => encode::payload(plan, collector.prefix(), collector.body()?).ok(),
        Way::Message(MessageLayout { has_size: true, header: Some(header), body: Some(body), .. }) => {
            encode::frame_from_instances((header, collector.header()?), (body, collector.body()?)).ok()
        }
        Way::Message(_) | Way::Records => None,
    }
}
