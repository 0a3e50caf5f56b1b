//! Saves each capture with `slice`: what is withheld must be gone, and everything else must still be there.

use std::collections::HashSet;
use std::fmt::Write;
use std::fs;
use std::path::Path;

use kafkascope::capture::{Captures, Reread};
use kafkascope::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope::dissect::{
    BatchInfo, Codec, DecodeOptions, Inflated, Member, Part, Scope, Span, Value, Visitor, dissect,
};
use kafkascope::protocol::Catalog;
use kafkascope::stream::KeyLog;
use kafkascope_testing::key_log;

use crate::run;

/// Any six bytes in a row.
type Window = [u8; 6];

/// Fields that are always secret.
const SECRETS: [&str; 12] = [
    "Password",
    "Salt",
    "Proof",
    "ServerSignature",
    "Hmac",
    "Claims",
    "Signature",
    "Token",
    "SaltedPassword",
    "StoredKey",
    "ServerKey",
    "AuthBytes",
];

pub(crate) fn check(path: &Path) {
    let catalog = Catalog::builtin();
    let folder = tempfile::tempdir().unwrap();
    let sliced = folder.path().join("slice.pcapng");
    for (level, hides_records) in [("secrets", false), ("records", true), ("all", true)] {
        let output = run(path, &["slice", "--redact", level, "-o", sliced.to_str().unwrap()]);
        let report = String::from_utf8(output.stderr).unwrap();
        if !sliced.exists() {
            assert!(report.contains("no message matches"), "{report}");
            return;
        }
        let original = Contents::read(path, &catalog, hides_records);
        let mut result = Contents::read(&sliced, &catalog, hides_records);
        assert!(result.wrong_checksums <= original.wrong_checksums, "{level}: wrong checksum");
        let secret: HashSet<Window> =
            original.withheld.difference(&original.shown).copied().filter(|window| is_distinct(*window)).collect();
        let file = fs::read(&sliced).unwrap();
        let windows = copied_parts(&file).flat_map(|part| part.windows(6)).map(|window| window.try_into().unwrap());
        let leaked = windows.chain(result.shown).chain(result.withheld).find(|window| secret.contains(window));
        assert_eq!(leaked.map(|window| window.escape_ascii().to_string()), None, "{level}: {report}");
        // Responses of an unknown type are withheld completely, so they aren't recognized any more.
        if level != "all" && result.events.len() == original.events.len() && !report.contains("truncated") {
            // After gaps, responses can be found in another order.
            result.events.sort();
            let changed: Vec<&String> =
                original.events.iter().filter(|events| result.events.binary_search(events).is_err()).collect();
            assert!(changed.len() <= masked_copies(&report), "{level}: {report}\nbefore the change:\n{}", changed[0]);
        }
        fs::remove_file(&sliced).unwrap();
    }
}

/// How many copies of secrets were masked outside of their fields. Such a copy is masked wherever it is. In random
/// messages, it can reach into a number or a length by chance, which changes that message.
fn masked_copies(report: &str) -> usize {
    let copies = regex::Regex::new(r"([0-9]+) secrets? in (another|other) place").unwrap();
    copies.captures(report).map_or(0, |found| found[1].parse().unwrap())
}

/// The payload and the comments of each packet. Headers are generated, so they only resemble a record by chance.
fn copied_parts(mut file: &[u8]) -> impl Iterator<Item = &[u8]> {
    let blocks = std::iter::from_fn(move || {
        let length = u32::from_le_bytes(*file.get(4..)?.first_chunk()?);
        file.split_off(..length as usize)
    });
    // The section header and the interface are the same in all files.
    blocks.skip(2).map(|block| {
        assert_eq!(block[..4], [6, 0, 0, 0], "not a packet");
        let packet = &block[28..];
        &packet[if packet[0] >> 4 == 4 { 40 } else { 60 }..]
    })
}

/// Whether the bytes can't be expected anywhere, unlike small numbers.
fn is_distinct(window: Window) -> bool {
    window.iter().collect::<HashSet<_>>().len() > 3
}

/// What the messages of a capture consist of.
#[derive(Default)]
struct Contents {
    /// Parts of values that must not be shared.
    withheld: HashSet<Window>,
    /// Everything else, including what overlaps with such values in part.
    shown: HashSet<Window>,
    /// The fields of each message with their positions and numbers.
    events: Vec<String>,
    wrong_checksums: u32,
}

struct Sink<'p> {
    catalog: &'p Catalog,
    hides_records: bool,
    contents: Contents,
}

impl Contents {
    fn read(path: &Path, catalog: &Catalog, hides_records: bool) -> Self {
        let mut captures = Captures::open([path], Reread::No).unwrap();
        let mut keys = KeyLog::default();
        if let Some(log) = key_log(path) {
            keys.add_file(&log).unwrap();
        }
        let sink = Sink { catalog, hides_records, contents: Self::default() };
        let mut reader = MessageReader::new(catalog, Options::default(), sink);
        reader.use_keys(keys);
        loop {
            match captures.next() {
                Ok(Some(packet)) => reader.packet(&packet),
                Ok(None) => break,
                Err(_) => {}
            }
        }
        for secrets in captures.last_secrets() {
            reader.learn(secrets);
        }
        reader.finish();
        std::mem::take(&mut reader.sink().contents)
    }
}

impl<'p> MessageSink<'p> for Sink<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        let options = DecodeOptions { show_secrets: true, ..DecodeOptions::new(self.catalog) };
        let mut reader = Reader {
            options: options.with_topics(message.topics),
            hides_records: self.hides_records,
            buffers: vec![(message.frame.to_vec(), vec![0; message.frame.len()])],
            batches: Vec::new(),
            payload: None,
            depth: 0,
            is_sensitive: false,
            values: 0,
            events: String::new(),
            contents: &mut self.contents,
        };
        dissect::<dyn Visitor<'_>>(&message.layout, message.frame, &mut reader);
        reader.finish_buffer();
        let events = std::mem::take(&mut reader.events);
        self.contents.events.push(events);
    }
}

struct Reader<'c, 'p> {
    options: DecodeOptions<'p>,
    hides_records: bool,
    /// The frame and decompressed data, and for each byte the number of the withheld value that it belongs to.
    buffers: Vec<(Vec<u8>, Vec<u32>)>,
    batches: Vec<bool>,
    /// The key or value of a record that is being decoded: nesting depth and length.
    payload: Option<(u32, u32, &'p str)>,
    depth: u32,
    is_sensitive: bool,
    values: u32,
    events: String,
    contents: &'c mut Contents,
}

impl Reader<'_, '_> {
    fn withhold(&mut self, end: u32, length: u32) {
        self.values += 1;
        let owners = &mut self.buffers.last_mut().unwrap().1;
        owners[(end - length) as usize..end as usize].fill(self.values);
    }

    fn finish_buffer(&mut self) {
        let (bytes, owners) = self.buffers.pop().unwrap();
        for (window, owners) in bytes.windows(6).zip(owners.windows(6)) {
            let is_withheld = owners[0] != 0 && owners.iter().all(|owner| *owner == owners[0]);
            let set = if is_withheld { &mut self.contents.withheld } else { &mut self.contents.shown };
            set.insert(window.try_into().unwrap());
        }
    }
}

impl<'p> Visitor<'p> for Reader<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Batch(..) => self.batches.push(false),
            Scope::Payload(..) => self.depth += 1,
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, end: u32) {
        match scope {
            Scope::Batch(..) => _ = self.batches.pop(),
            Scope::Inflated(Inflated { codec, .. }) => {
                assert_ne!(codec, Codec::NONE);
                self.finish_buffer();
            }
            Scope::Payload(..) => {
                if let Some((depth, length, name)) = self.payload
                    && depth == self.depth
                {
                    self.payload = None;
                    self.withhold(end, length);
                    writeln!(self.events, "{name} {end}+{length}").unwrap();
                }
                self.depth -= 1;
            }
            _ => {}
        }
    }

    fn batch(&mut self, info: BatchInfo) {
        self.contents.wrong_checksums += u32::from(!info.crc_valid);
        *self.batches.last_mut().unwrap() = info.is_control();
    }

    fn payload(&mut self, member: Member<'p>, plain: Value<'_>) {
        let Value::Bytes(Some(bytes)) = plain else { return };
        if self.hides_records && self.batches.last() == Some(&false) && self.payload.is_none() {
            let name = member.field().map_or("-", |field| &*field.name);
            self.payload = Some((self.depth, bytes.len() as u32, name));
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        if self.payload.is_some() {
            return;
        }
        let name = member.field().map_or("-", |field| &*field.name);
        let is_in_record = self.batches.last() == Some(&false);
        if let Value::String(Some(bytes)) | Value::Bytes(Some(bytes)) = value {
            let is_record = self.hides_records && is_in_record;
            let is_secret = SECRETS.contains(&name) && !is_in_record || name == "Value" && self.is_sensitive;
            if is_record || is_secret {
                self.withhold(span.end(), bytes.len() as u32);
            }
            if name == "Name" {
                let text = String::from_utf8_lossy(bytes);
                // Brokers return the other settings of `password.encoder` as they are.
                let is_encoder = text.starts_with("password.encoder.") && !text.ends_with(".secret");
                self.is_sensitive =
                    !is_encoder && ["password", "secret", "jaas"].iter().any(|part| text.contains(part));
            }
            // Only the ends are the same if keys and values are decoded in one of them.
            writeln!(self.events, "{name} {}+{}", span.end(), bytes.len()).unwrap();
        } else if name != "Crc" {
            writeln!(self.events, "{name} {span:?} {value:?}").unwrap();
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if self.payload.is_none() && !matches!(part, Part::ByteLength { .. }) {
            writeln!(self.events, "{:?} {span:?}", std::mem::discriminant(&part)).unwrap();
        }
    }

    fn inflated(&mut self, bytes: &[u8]) {
        self.buffers.push((bytes.to_vec(), vec![0; bytes.len()]));
    }
}
