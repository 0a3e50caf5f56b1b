//! Saves each capture with `slice`: what is withheld must be gone, and everything else must still be there.

use std::collections::HashSet;
use std::fmt::Write;
use std::fs;
use std::path::Path;

use kafkascope_protocol::dissect::{
    BatchInfo, Codec, DecodeOptions, Fault, Inflated, Member, Part, Scope, Span, Value, Visitor, dissect,
};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::key_log;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::stream::KeyLog;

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
        let result = Contents::read(&sliced, &catalog, hides_records);
        assert!(result.wrong_checksums <= original.wrong_checksums, "{level}: wrong checksum");
        let secret: HashSet<Window> =
            original.withheld.difference(&original.shown).copied().filter(|window| is_distinct(*window)).collect();
        let file = fs::read(&sliced).unwrap();
        let windows = copied_parts(&file).flat_map(|part| part.windows(6)).map(|window| window.try_into().unwrap());
        let leaked = windows.chain(result.shown).chain(result.withheld).find(|window| secret.contains(window));
        assert_eq!(leaked.map(|window| window.escape_ascii().to_string()), None, "{level}: {report}");
        assert_eq!(result.messages.len(), original.messages.len(), "{level}: {report}");
        if level != "all" {
            // After gaps, responses can be found in another order.
            let kept: HashSet<&str> = result.messages.iter().map(|message| &*message.events).collect();
            for message in original.messages.iter().filter(|message| !kept.contains(&*message.events)) {
                // It is unknown where the secrets and records of a malformed message are.
                let may_change = message.is_malformed || message.has_copy_outside_of_text(&original.secrets);
                assert!(may_change, "{level}: {report}\nbefore the change:\n{}", message.events);
            }
        }
        fs::remove_file(&sliced).unwrap();
    }
}

/// The times of the messages in which a copy of a secret reaches into a number or a length.
pub(crate) fn messages_with_copies(path: &Path) -> HashSet<i64> {
    let Contents { messages, secrets, .. } = Contents::read(path, &Catalog::builtin(), false);
    messages
        .iter()
        .filter(|message| message.has_copy_outside_of_text(&secrets))
        .map(|message| message.time_ns)
        .collect()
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
    /// Parts of the values of secret fields.
    secrets: HashSet<Window>,
    messages: Vec<Decoded>,
    wrong_checksums: u32,
}

/// What one message consists of.
#[derive(Default)]
struct Decoded {
    time_ns: i64,
    /// Its fields with their positions and numbers.
    events: String,
    /// Its frame and its decompressed data.
    buffers: Vec<Buffer>,
    is_malformed: bool,
}

struct Buffer {
    bytes: Vec<u8>,
    /// For each byte, the number of the withheld value that it belongs to.
    owners: Vec<u32>,
    /// For each byte, whether it is in the contents of a string or byte array.
    is_text: Vec<bool>,
}

impl Buffer {
    fn new(bytes: &[u8]) -> Self {
        Self { bytes: bytes.to_vec(), owners: vec![0; bytes.len()], is_text: vec![false; bytes.len()] }
    }
}

impl Decoded {
    /// Whether a copy of a secret reaches into a number or a length, as it can by chance in random messages. It is masked
    /// there too.
    fn has_copy_outside_of_text(&self, secrets: &HashSet<Window>) -> bool {
        self.buffers.iter().any(|buffer| {
            let mut places = buffer.bytes.array_windows().zip(buffer.is_text.array_windows::<6>());
            places.any(|(bytes, is_text)| is_text.contains(&false) && secrets.contains(bytes))
        })
    }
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
        while let Some(packet) = captures.next().transpose() {
            if let Ok(packet) = packet {
                reader.packet(&packet);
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
            buffers: vec![Buffer::new(message.frame)],
            batches: Vec::new(),
            payload: None,
            depth: 0,
            is_sensitive: false,
            is_truncated: message.layout.truncated > 0,
            values: 0,
            decoded: Decoded { time_ns: message.time.nanoseconds(), ..Decoded::default() },
            contents: &mut self.contents,
        };
        dissect::<dyn Visitor<'_>>(&message.layout, message.frame, &mut reader);
        reader.finish_buffer();
        let decoded = reader.decoded;
        let options = DecodeOptions::new(self.catalog);
        let mut secrets = SecretValues { options, frame: message.frame, parts: &mut self.contents.secrets };
        dissect::<dyn Visitor<'_>>(&message.layout, message.frame, &mut secrets);
        self.contents.messages.push(decoded);
    }
}

/// Collects the parts of all values that the decoder withholds, which include the configurations of random messages.
struct SecretValues<'c, 'p> {
    options: DecodeOptions<'p>,
    frame: &'c [u8],
    parts: &'c mut HashSet<Window>,
}

impl<'p> Visitor<'p> for SecretValues<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
        let (Value::Withheld(length), 0) = (value, span.buffer) else { return };
        let secret = &self.frame[(span.end() - length) as usize..span.end() as usize];
        // Parts with these bytes would be found in most numbers.
        self.parts.extend(secret.array_windows().filter(|part| !part.contains(&0) && !part.contains(&0xff)));
    }
}

struct Reader<'c, 'p> {
    options: DecodeOptions<'p>,
    hides_records: bool,
    /// The frame, and the decompressed data that is being decoded.
    buffers: Vec<Buffer>,
    batches: Vec<bool>,
    /// The key or value of a record that is being decoded: nesting depth and length.
    payload: Option<(u32, u32, &'p str)>,
    depth: u32,
    is_sensitive: bool,
    is_truncated: bool,
    values: u32,
    decoded: Decoded,
    contents: &'c mut Contents,
}

impl Reader<'_, '_> {
    fn withhold(&mut self, end: u32, length: u32) {
        self.values += 1;
        let owners = &mut self.buffers.last_mut().unwrap().owners;
        owners[(end - length) as usize..end as usize].fill(self.values);
    }

    fn finish_buffer(&mut self) {
        let buffer = self.buffers.pop().unwrap();
        for (window, owners) in buffer.bytes.windows(6).zip(buffer.owners.windows(6)) {
            let is_withheld = owners[0] != 0 && owners.iter().all(|owner| *owner == owners[0]);
            let set = if is_withheld { &mut self.contents.withheld } else { &mut self.contents.shown };
            set.insert(window.try_into().unwrap());
        }
        self.decoded.buffers.push(buffer);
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
                    writeln!(self.decoded.events, "{name} {end}+{length}").unwrap();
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
            let end = span.end() as usize;
            self.buffers.last_mut().unwrap().is_text[end - bytes.len()..end].fill(true);
            if name == "Name" {
                let text = String::from_utf8_lossy(bytes);
                // Brokers return the other settings of `password.encoder` as they are.
                let is_encoder = text.starts_with("password.encoder.") && !text.ends_with(".secret");
                self.is_sensitive =
                    !is_encoder && ["password", "secret", "jaas"].iter().any(|part| text.contains(part));
            }
            // Only the ends are the same if keys and values are decoded in one of them.
            writeln!(self.decoded.events, "{name} {}+{}", span.end(), bytes.len()).unwrap();
        } else if name != "Crc" {
            writeln!(self.decoded.events, "{name} {span:?} {value:?}").unwrap();
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        // If the start of a field that is cut off gets masked, it is as unknown as the rest.
        let is_cut_field = self.is_truncated && matches!(part, Part::Undecoded(_));
        if self.payload.is_none() && !is_cut_field && !matches!(part, Part::ByteLength { .. }) {
            writeln!(self.decoded.events, "{:?} {span:?}", std::mem::discriminant(&part)).unwrap();
        }
    }

    fn inflated(&mut self, bytes: &[u8]) {
        self.buffers.push(Buffer::new(bytes));
    }

    fn fault(&mut self, fault: &Fault) {
        self.decoded.is_malformed |= fault.kind.is_mistake();
    }
}
