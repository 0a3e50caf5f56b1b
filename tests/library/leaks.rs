//! Secrets stay hidden in damaged captures, in every output.
//!
//! `KAFKASCOPE_DAMAGE=SEED:CASES cargo test --release --test library leaks` damages each capture in other ways.
//! `KAFKASCOPE_CAPTURES=DIR` adds the captures in a folder.

use std::collections::HashSet;
use std::io::Cursor;
use std::path::{Path, PathBuf};

use fastrand::Rng;
use kafkascope_formats::list::{ListOptions, ListWriter};
use kafkascope_formats::ndjson::{self, NdjsonWriter};
use kafkascope_formats::tree_json::TreeJsonWriter;
use kafkascope_formats::tree_text::heading;
use kafkascope_paste::explain::{Finding, Hint, explain};
use kafkascope_protocol::dissect::{DecodeOptions, NodeKind, Tree, Value, dissect};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::zone::Zone;
use kafkascope_render::tree_formatter::{TreeFormatter, title};
use kafkascope_render::tree_text::{TreeOptions, write_tree};
use kafkascope_testing::encapsulation::pcap_records;
use kafkascope_testing::leaks::{LEAK, Leaks};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};

/// Reads a capture, passes each message to a sink, and returns a part of the sink.
fn read<'p, S: MessageSink<'p>, T: Default>(
    catalog: &'p Catalog,
    capture: &[u8],
    sink: S,
    part: impl FnOnce(&mut S) -> &mut T,
) -> T {
    let mut captures = Captures::new();
    let mut session = MessageReader::new(catalog, Options::default(), sink);
    if captures.add_stream("-", Cursor::new(capture.to_vec()), Reread::No).is_ok() {
        // Reading continues after damage.
        while let Some(packet) = captures.next().transpose() {
            if let Ok(packet) = packet {
                session.packet(&packet);
            }
        }
    }
    session.finish();
    std::mem::take(part(session.sink()))
}

/// Collects the parts of all secrets in an undamaged capture.
struct Secrets<'p>(DecodeOptions<'p>, HashSet<[u8; LEAK]>);

impl<'p> MessageSink<'p> for Secrets<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let mut tree = Tree::with_options(self.0.with_topics(message.topics));
        dissect(&message.layout, message.frame, &mut tree);
        for node in tree.nodes().iter().filter(|node| node.is_withheld && matches!(node.kind, NodeKind::Value(_))) {
            if let Some(Value::Withheld(length)) = tree.value(message.frame, node) {
                let bytes = tree.bytes(message.frame, node.span);
                let secret = &bytes[bytes.len() - length as usize..];
                self.1.extend(secret.array_windows::<LEAK>());
            }
        }
    }
}

/// Collects what all outputs show of messages.
struct Outputs<'p> {
    decoding: DecodeOptions<'p>,
    shown: Vec<(&'static str, u64, Vec<u8>)>,
    list: ListWriter<'p>,
    ndjson: NdjsonWriter<'p>,
}

impl<'p> Outputs<'p> {
    fn new(decoding: DecodeOptions<'p>) -> Self {
        Self {
            decoding,
            shown: Vec::new(),
            list: ListWriter::new(decoding.catalog, ListOptions::default()),
            ndjson: NdjsonWriter::new(decoding),
        }
    }
}

impl<'p> MessageSink<'p> for Outputs<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let decoding = self.decoding;
        let mut show = |output, text| self.shown.push((output, message.index, text));
        let [mut list, mut export, mut export_tree] = [const { Vec::new() }; 3];
        self.list.message(&mut list, message);
        self.ndjson.message(&mut export, message);
        TreeJsonWriter::new(decoding).message(&mut export_tree, message, |_| {});
        show("list", list);
        show("export", export);
        show("export --format tree", export_tree);

        let mut tree = Tree::with_options(decoding.with_topics(message.topics));
        dissect(&message.layout, message.frame, &mut tree);
        let title = title(decoding.catalog, message);
        let formatter = TreeFormatter::new(decoding.catalog, &tree, message, &title);
        let mut text = String::new();
        heading(&mut text, message, &Zone::utc());
        write_tree(&mut text, &formatter, TreeOptions { verbose: true, width: None });
        show("show", text.into_bytes());

        // What can be seen, searched and copied in the terminal UI: all bytes but those of withheld leaves.
        let mut buffers: Vec<Vec<u8>> = [message.frame.to_vec()].into_iter().chain(tree.buffers().to_vec()).collect();
        for node in tree.nodes().iter().filter(|node| node.is_leaf() && node.is_withheld) {
            buffers[node.span.buffer as usize][node.span.start as usize..node.span.end() as usize].fill(0);
        }
        show("bytes", buffers.concat());

        let mut explained = Vec::new();
        let mut remarks = Vec::new();
        for found in explain(decoding.catalog, message.frame, &Hint::None).unwrap() {
            remarks.extend(found.remarks.concat().bytes());
            let bytes = &message.frame[found.start..found.end];
            let layout = match &found.finding {
                Finding::Message { fit, .. } => fit.layout,
                Finding::Response(layout) => *layout,
                Finding::Payload(_) | Finding::Records | Finding::Unknown => continue,
            };
            ndjson::write_pasted(&mut explained, decoding, ndjson::PastedMessage::default(), &layout, bytes);
        }
        show("explain", explained);
        show("remarks", remarks);
    }
}

/// Collects the bytes of all messages, also decompressed.
struct Contents<'p>(DecodeOptions<'p>, Vec<u8>);

impl<'p> MessageSink<'p> for Contents<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let mut tree = Tree::with_options(self.0.with_topics(message.topics));
        dissect(&message.layout, message.frame, &mut tree);
        self.1.extend_from_slice(message.frame);
        tree.buffers().iter().for_each(|buffer| self.1.extend_from_slice(buffer));
    }
}

/// Saves a capture with `slice`. Returns the contents of the file, also decompressed, or an error if nothing is
/// written.
fn slice(decoding: DecodeOptions<'_>, capture: &[u8], options: &str) -> Result<Vec<u8>, String> {
    let folder = tempfile::tempdir().unwrap();
    let [original, result] = ["original.pcap", "slice.pcapng"].map(|name| folder.path().join(name));
    std::fs::write(&original, capture).unwrap();
    let mut command = assert_cmd::cargo::cargo_bin_cmd!("kafkascope");
    let output = command.arg("slice").args(options.split(' ')).arg("-o").args([&result, &original]).output().unwrap();
    let Ok(mut bytes) = std::fs::read(&result) else { return Err(String::from_utf8(output.stderr).unwrap()) };
    bytes.extend(read(decoding.catalog, &bytes, Contents(decoding, Vec::new()), |sink| &mut sink.1));
    Ok(bytes)
}

/// Bytes before a TCP payload: record header, Ethernet, IPv4, TCP with timestamps.
const HEADERS: usize = 16 + 14 + 20 + 32;

/// Damages a capture and describes the changes. API keys and names of configurations aren't changed, because they
/// determine what is secret.
fn damage(pcap: &[u8], random: &mut Rng) -> (Vec<u8>, String) {
    let (header, mut records) = pcap_records(pcap);
    let with_payload: Vec<usize> = (0..records.len()).filter(|index| records[*index].len() > HEADERS + 14).collect();
    let mut how = Vec::new();
    let snap = |record: &mut Vec<u8>, length: usize| {
        record.truncate(16 + length);
        let captured = record.len() as u32 - 16;
        record[8..12].copy_from_slice(&captured.to_le_bytes());
    };
    let kind = random.u8(..7);
    for _ in 0..random.usize(1..=if kind == 0 { 1 } else { 6 }) {
        let index = with_payload[random.usize(..with_payload.len())];
        let record = &mut records[index];
        let end = record.len();
        match kind {
            0 => {
                let length = random.usize(80..400);
                how.push(format!("all truncated to {length} bytes"));
                for record in &mut records {
                    snap(record, length);
                }
            }
            1 => {
                let length = random.usize(HEADERS - 16..end - 16);
                how.push(format!("packet {} truncated to {length} bytes", index + 1));
                snap(record, length);
            }
            2 => {
                how.push(format!("packet {} dropped", index + 1));
                record.clear();
            }
            // The size, the API key and version, the length of the client id; any byte.
            3..=5 => {
                let position = HEADERS + if kind == 3 { random.usize(..14) } else { random.usize(..end - HEADERS) };
                let is_name =
                    record.windows(8).any(|word| word.eq_ignore_ascii_case(b"password")) && position > HEADERS + 14;
                if is_name || (HEADERS + 4..HEADERS + 6).contains(&position) {
                    continue;
                }
                let bits = if random.bool() { 1 << random.u8(..8) } else { random.u8(1..) };
                how.push(format!("packet {}: byte {} ^= {bits:#x}", index + 1, position - HEADERS));
                record[position] ^= bits;
            }
            _ => {
                how.push(format!("{} packets before packet {} dropped", index / 2, index + 1));
                records[index / 2..index].iter_mut().for_each(Vec::clear);
            }
        }
    }
    ([header, records.concat()].concat(), how.join("; "))
}

fn captures() -> Vec<PathBuf> {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut folders = vec![own.join("captures")];
    folders.extend(std::env::var_os("KAFKASCOPE_CAPTURES").map(PathBuf::from));
    let files = folders.iter().filter_map(|folder| folder.read_dir().ok()).flatten().map(|entry| entry.unwrap().path());
    let mut paths: Vec<PathBuf> =
        files.filter(|path| path.extension().is_some_and(|extension| extension == "pcap")).collect();
    paths.sort_by_key(|path| path.file_name().unwrap().to_owned());
    paths.dedup_by_key(|path| path.file_name().unwrap().to_owned());
    paths
}

#[test]
fn secrets_stay_hidden_in_damaged_captures() {
    let wanted = std::env::var("KAFKASCOPE_DAMAGE").unwrap_or("1:1".to_owned());
    let (seed, cases) = wanted.split_once(':').unwrap();
    let (seed, cases): (u64, u64) = (seed.parse().unwrap(), cases.parse().unwrap());
    let catalog = Catalog::builtin();
    let decoding = DecodeOptions::new(&catalog);
    let (mut found, mut with_secrets) = (Vec::new(), 0);
    for path in captures() {
        let name = path.file_name().unwrap().display();
        let pcap = std::fs::read(&path).unwrap();
        let parts = read(&catalog, &pcap, Secrets(decoding, HashSet::new()), |sink| &mut sink.1);
        let mut leaks = Leaks::new(parts);
        if leaks.parts.is_empty() {
            continue;
        }
        // Anything that is shown for the undamaged capture isn't secret: a name can be part of a password.
        for (_, _, text) in read(&catalog, &pcap, Outputs::new(decoding), |sink| &mut sink.shown) {
            while let Some(shown) = leaks.find_in_any_notation(&text) {
                eprintln!("{}: {:?} is not secret", path.display(), String::from_utf8_lossy(&shown));
                leaks.parts.remove(&shown);
            }
        }
        with_secrets += 1;
        for case in seed..seed + cases {
            let (damaged, how) = damage(&pcap, &mut Rng::with_seed(case));
            for (output, number, text) in read(&catalog, &damaged, Outputs::new(decoding), |sink| &mut sink.shown) {
                if let Some(leak) = leaks.find_in_any_notation(&text) {
                    let leak = String::from_utf8_lossy(&leak).into_owned();
                    found.push(format!("{name}, seed {case}, {how}: #{number} in {output}: {leak:?}"));
                }
            }
            for options in ["--redact secrets", "--redact all", "--packets"] {
                let problem = match slice(decoding, &damaged, options) {
                    Ok(contents) => leaks.find(&contents).map(|leak| String::from_utf8_lossy(&leak).into_owned()),
                    Err(error) => Some(error).filter(|error| !error.contains("no message matches")),
                };
                found.extend(problem.map(|it| format!("{name}, seed {case}, {how}: slice {options}: {it:?}")));
            }
        }
    }
    assert!(with_secrets >= 4, "{with_secrets}");
    assert!(found.is_empty(), "{} leaks:\n{}", found.len(), found.join("\n"));
}
