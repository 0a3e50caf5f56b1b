//! The search must find what [`Pattern::find`] finds in each message on its own.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use fastrand::Rng;
use kafkascope_index::{Indexer, MessageBuffer};
use kafkascope_protocol::dissect::Decoders;
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;
use kafkascope_query::row::{Cell, Row, RowBuilder};
use kafkascope_testing::twins::{self, SECRETS, requests, responses};
use kafkascope_testing::{capture_path, catalog, project_path, thoroughness};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Options;
use tempfile::NamedTempFile;

use super::exclusion::Exclusion;
use super::literal::{is_separator, outline};
use super::*;

/// The numbers of threads that are compared.
const JOBS: [usize; 3] = [1, 2, 7];

/// A capture with all its messages decoded.
struct Sample {
    indexes: [MessageIndex<'static>; JOBS.len()],
    decoding: DecodeOptions<'static>,
    messages: Vec<(DecodedMessage<'static>, Row)>,
    cancelled: Arc<AtomicBool>,
}

fn index_of(path: &Path, jobs: usize) -> MessageIndex<'static> {
    let index = MessageIndex::new(catalog()).with_jobs(NonZeroUsize::new(jobs));
    Indexer::new(&index, Captures::open([path], Reread::Yes).unwrap(), Options::default()).run(&AtomicBool::new(false));
    index
}

fn decode_all(index: &MessageIndex<'static>, decoding: DecodeOptions<'static>) -> Vec<(DecodedMessage<'static>, Row)> {
    let mut buffer = MessageBuffer::default();
    let mut rows = RowBuilder::new(catalog());
    let decode = |number| {
        let message = index.message(number, &mut buffer).unwrap();
        (DecodedMessage::new(&message, decoding, index, &Arc::default()), rows.row(&message))
    };
    (1..=index.len()).map(decode).collect()
}

impl Sample {
    fn new(path: &Path, decoding: DecodeOptions<'static>) -> Self {
        let indexes = JOBS.map(|jobs| index_of(path, jobs));
        let messages = decode_all(&indexes[0], decoding);
        assert!(!messages.is_empty(), "{}", path.display());
        Self { indexes, decoding, messages, cancelled: Arc::default() }
    }

    fn search<'a>(&'a self, index: &'a MessageIndex<'static>, pattern: &'a Pattern) -> Search<'a, 'static> {
        Search { index, decoding: self.decoding, pattern, cancelled: &self.cancelled }
    }

    fn plain_match(&self, pattern: &Pattern, number: u64, forward: bool) -> Option<Match> {
        let (message, row) = &self.messages[number as usize - 1];
        pattern.find(message, None, forward, &self.cancelled).or(pattern.matches_row(row).then_some(Match::ROOT))
    }

    /// Compares both kinds of search with the plain way. Returns the number of messages with a match.
    fn compare(&self, pattern: &Pattern, rng: &mut Rng) -> usize {
        let count = self.messages.len() as u64;
        let matching: Vec<u64> =
            (1..=count).filter(|number| self.plain_match(pattern, *number, true).is_some()).collect();
        let partial = self.messages.iter().filter(|(message, _)| message.is_partial()).count() as u64;
        for index in &self.indexes {
            let search = self.search(index, pattern);
            assert_eq!(search.all(&mut (1..=count), &|_| {}), matching, "{pattern:?}");
            let start = rng.u64(1..=count);
            let forward = rng.bool();
            let mut order: Vec<u64> = if forward {
                (start + 1..=count).chain(1..=start).collect()
            } else {
                (start..=count).chain(1..start).rev().collect()
            };
            order.retain(|number| *number == start || matching.is_empty() || rng.u8(..10) > 0);
            let expected = match order.iter().copied().find(|number| matching.contains(number)) {
                Some(message) => {
                    Nearest::Found { message, found: self.plain_match(pattern, message, forward).unwrap() }
                }
                None if matching.is_empty() => Nearest::NotFound { unreadable: 0, partial },
                None => continue,
            };
            assert_eq!(search.nearest(&mut order.into_iter(), start, forward, &|_| {}), expected, "{pattern:?}");
        }
        matching.len()
    }

    /// Some text that the UI shows for a random node or message.
    fn shown_text(&self, rng: &mut Rng) -> String {
        loop {
            let (message, row) = rng.choice(&self.messages).unwrap();
            let node = rng.u32(..message.tree.nodes().len() as u32);
            let text = match rng.u8(..8) {
                0 => message.name(node),
                1 => row.get(Cell::Summary).to_owned(),
                2 => String::from_utf8_lossy(message.content(node).unwrap_or_default()).into_owned(),
                _ => message.describer().line(node as usize).value,
            };
            if !text.is_empty() {
                return text.chars().take(80).collect();
            }
        }
    }

    /// Some bytes of a random frame or of decompressed data as hex pairs. They may be withheld.
    fn hex_pairs(&self, rng: &mut Rng) -> String {
        let (message, _) = rng.choice(&self.messages).unwrap();
        let buffer = message.buffer(rng.u32(..message.buffers()));
        let bytes = buffer.iter().skip(rng.usize(..buffer.len().max(1))).take(rng.usize(2..10));
        bytes.chain([&0]).take(8).map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ")
    }

    /// One pattern of each kind.
    fn random_patterns(&self, rng: &mut Rng) -> Vec<Pattern> {
        let end_of = |text: String, rng: &mut Rng| -> String {
            text.chars().skip(rng.usize(..text.chars().count().div_ceil(2))).collect()
        };
        let with_any_numbers = |text: &str| regex::Regex::new(r"\d+").unwrap().replace_all(text, r"\d+").into_owned();
        let texts = [
            end_of(self.shown_text(rng), rng),
            self.shown_text(rng).to_lowercase(),
            format!("/^{}$/", regex::escape(&self.shown_text(rng))),
            format!(r"/\b{}|zzq/", with_any_numbers(&regex::escape(&self.shown_text(rng)))),
            self.hex_pairs(rng),
            format!("0x{}", self.hex_pairs(rng)),
        ];
        // A shown text can start like a regular expression or like bytes, and then be invalid.
        texts.iter().filter_map(|text| Pattern::parse(text, false).ok()).collect()
    }
}

fn with_decoders(decoders: Decoders) -> DecodeOptions<'static> {
    DecodeOptions { decoders: Some(Box::leak(Box::new(decoders))), ..DecodeOptions::new(catalog()) }
}

/// Records in Avro, Protobuf and JSON, and the options that decode them.
fn with_schemas() -> (PathBuf, DecodeOptions<'static>) {
    let mut decoders = Decoders::default();
    decoders.set_registry(Arc::new(SavedRegistry::read(&project_path("tests/data/values/registry.json")).unwrap()));
    (project_path("tests/data/values/values.pcapng.gz"), with_decoders(decoders))
}

#[test]
fn finds_the_same_as_the_plain_way() {
    let plain = DecodeOptions::new(catalog());
    let mut as_hex = Decoders::default();
    as_hex.add("hex").unwrap();
    let mut rng = Rng::with_seed(1);
    let (mut patterns, mut with_matches) = (0, 0);
    for (path, decoding) in [
        (capture_path("44-kafkajs-gzip"), plain),
        (capture_path("44-sarama-lz4"), DecodeOptions { max_inflate: Some(50), ..plain }),
        (capture_path("39-aiokafka-zstd"), with_decoders(as_hex)),
        (capture_path("39-java-0.9.0.1-snappy"), plain),
        (capture_path("44-snaplen96-java"), plain),
        (capture_path("44-multi-envelopes"), plain),
        (capture_path("39-sarama-sasl-v0-scram"), plain),
        (capture_path("kerberos-kcat"), DecodeOptions { show_secrets: true, ..plain }),
        (capture_path("misaligned-key"), plain),
    ] {
        let sample = Sample::new(&path, decoding);
        assert_eq!(sample.compare(&Pattern::parse("zzqqzzqq", false).unwrap(), &mut rng), 0);
        for _ in 0..2 * thoroughness() {
            for pattern in sample.random_patterns(&mut rng) {
                patterns += 1;
                with_matches += usize::from(sample.compare(&pattern, &mut rng) > 0);
            }
        }
    }
    assert!(with_matches > patterns / 2, "only {with_matches} of {patterns} patterns match");
}

#[test]
fn finds_the_same_in_values_with_schemas() {
    let (path, decoding) = with_schemas();
    let sample = Sample::new(&path, decoding);
    let mut rng = Rng::with_seed(2);
    let patterns: Vec<Pattern> = (0..thoroughness()).flat_map(|_| sample.random_patterns(&mut rng)).collect();
    assert!(patterns.iter().map(|pattern| sample.compare(pattern, &mut rng)).sum::<usize>() > 0);
}

#[test]
fn finds_comments_correlation_ids_and_empty_matches() {
    let sample = Sample::new(&capture_path("tour.pcapng"), DecodeOptions::new(catalog()));
    let mut rng = Rng::with_seed(3);
    let comment = sample.messages.iter().find_map(|(message, _)| message.comments().first()).unwrap();
    assert!(sample.compare(&Pattern::parse(&kafkascope_base::text::one_line(comment), false).unwrap(), &mut rng) > 0);
    assert_eq!(sample.compare(&Pattern::parse("/q*/", false).unwrap(), &mut rng), sample.messages.len());
    let with_id = sample.messages.iter().filter(|(_, row)| row.get(Cell::Correlation) == "3");
    let expected: Vec<u64> = with_id.map(|(_, row)| row.index).collect();
    let all =
        sample.search(&sample.indexes[1], &Pattern::Correlation(3)).all(&mut (1..=sample.indexes[1].len()), &|_| {});
    std::assert_matches!(expected[..], [_, ..]);
    assert_eq!(all, expected);
}

#[test]
fn finds_secrets_only_if_they_are_shown() {
    let [capture, _] = twins::captures(&requests::mistakes(0), &responses::comparable(0));
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, capture).unwrap();
    let index = index_of(file.path(), 2);
    let part = &SECRETS[0][4..12];
    let pairs = part.bytes().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ");
    for text in [part.to_owned(), format!("/{part}/"), format!("0x{pairs}"), pairs] {
        let pattern = Pattern::parse(&text, false).unwrap();
        for show_secrets in [false, true] {
            let decoding = DecodeOptions { show_secrets, ..DecodeOptions::new(catalog()) };
            let search = Search { index: &index, decoding, pattern: &pattern, cancelled: &Arc::default() };
            assert_eq!(search.all(&mut (1..=index.len()), &|_| {}).is_empty(), !show_secrets, "{text}");
        }
    }
}

/// All sample captures, those with malformed messages, and that with schemas.
fn all_captures() -> impl Iterator<Item = (PathBuf, DecodeOptions<'static>)> {
    let files = ["captures", "tests/data/malformed"].map(|folder| project_path(folder).read_dir().unwrap());
    let mut paths: Vec<PathBuf> = files.into_iter().flatten().map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.to_string_lossy().contains(".pcap"));
    paths.sort();
    paths.push(with_schemas().0);
    paths.into_iter().map(|path| (path, DecodeOptions::new(catalog()))).chain([with_schemas()])
}

/// This fails if the formatter writes something new that the exclusion doesn't know.
#[test]
fn no_message_is_ruled_out_for_a_text_that_it_shows() {
    let absent = Pattern::parse("zzqqzzqq", false).unwrap();
    let mut tried = HashSet::new();
    let (mut messages, mut ruled_out) = (0, 0);
    for (path, decoding) in all_captures() {
        let index = index_of(&path, 1);
        let mut for_absent = Exclusion::new(&absent, decoding).unwrap();
        let mut buffer = MessageBuffer::default();
        for number in 1..=index.len() {
            let message = index.message(number, &mut buffer).unwrap();
            messages += 1;
            if !for_absent.rules_out(&message) {
                continue;
            }
            ruled_out += 1;
            let decoded = DecodedMessage::new(&message, decoding, &index, &Arc::default());
            let mut seen = HashSet::new();
            for node in 0..decoded.tree.nodes().len() {
                if decoded.describer().line_key(node).is_some_and(|key| !seen.insert(key)) {
                    continue;
                }
                let line = decoded.describer().line(node);
                let content = decoded.content(node as u32).unwrap_or_default();
                let is_on_wire = |text: &str| memchr::memmem::find(content, text.as_bytes()).is_some();
                let texts = [&line.name, &line.value].into_iter().flat_map(|text| text.split(is_separator));
                for text in texts.filter(|text| !is_on_wire(text) && tried.insert(outline(text))) {
                    let pattern = Pattern::parse(&format!("/{}/", regex::escape(text)), false).unwrap();
                    let is_ruled_out =
                        Exclusion::new(&pattern, decoding).is_some_and(|mut own| own.rules_out(&message));
                    assert!(!is_ruled_out, "{text:?} in {} #{number}", path.display());
                }
            }
        }
    }
    assert!(ruled_out > messages / 2 && tried.len() > 500, "{ruled_out} of {messages}, {} texts", tried.len());
}

/// The prefilter relies on this, whatever the pattern is.
#[test]
fn nodes_with_equal_keys_read_the_same() {
    let mut texts = HashMap::new();
    let mut repeated = 0;
    for (path, decoding) in all_captures() {
        for (message, _) in decode_all(&index_of(&path, 1), decoding) {
            let formatter = message.describer();
            for node in 0..message.tree.nodes().len() as u32 {
                let Some(key) = formatter.line_key(node as usize) else { continue };
                let line = formatter.line(node as usize);
                let text =
                    (line.name, line.value, message.element_name(node), message.content(node).map(<[u8]>::to_vec));
                match texts.get(&key) {
                    Some(earlier) => {
                        assert_eq!(*earlier, text, "{} #{}", path.display(), message.number);
                        repeated += 1;
                    }
                    None => drop(texts.insert(key, text)),
                }
            }
        }
    }
    assert!(repeated > texts.len() && texts.len() > 1000);
}
