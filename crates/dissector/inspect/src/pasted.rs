//! Finds messages in bytes without a capture: raw frames, record batches, dumps and logs.
//!
//! [`find`] is the only way from such input to its contents. `explain` prints what it finds, and the terminal UI lists it.
//! Its steps are the same with and without a hint: it reads the notation, joins the lines of a frame, removes the headers of
//! packets, and only then applies the hint or guesses.
//!
//! The bytes aren't turned into a capture, which would need invented times and addresses.

mod conversation;
mod edited;
mod item;
mod json;
mod logging;
mod requests;
mod value;

use std::io;
use std::ops::Range;

use kafkascope_base::units::plural;
use kafkascope_paste::dumps::{Conversations, DumpedMessage, conversations};
use kafkascope_paste::explain::{
    CompletedBatch, CutFrame, Explained, Finding, Frames, Hint, HintError, RECORD_BATCH, explain, explain_response,
};
use kafkascope_paste::notation::{
    self, PasteError, PasteFormat, PastedBytes, PastedLog, Skipped, Traffic, read_log, read_traffic,
};
use kafkascope_pipeline::MessageInput;
use kafkascope_protocol::dissect::{
    DecodeOptions, Excerpt, KnownSecrets, LayoutMatch, Marks, ResponseLayouts, TopicNames,
    resembles_response_with_secret,
};
use kafkascope_protocol::repair::Repairer;
use kafkascope_query::log_messages;
use kafkascope_render::tree_formatter::ECHO_NOTE;
use kafkascope_traffic::capture::{CaptureError, Captures, OtherContent, Reread};
use kafkascope_traffic::decisions::DecisionLog;

use self::conversation::Conversation;
pub use self::conversation::NOWHERE;
pub use self::item::{Content, Item};
use self::item::{Diagnosed, connection_text};
use self::requests::{Paired, Requests};
pub use self::value::Origin;
use self::value::TextReading;

/// Maximum length of the input, in any notation.
pub const MAX_INPUT: u64 = 256 << 20;
/// Length of unidentified input that can be examined within a second.
const MAX_SEARCHED: usize = 8 << 20;

/// What the user has said about the input.
#[derive(Debug, Clone)]
pub struct Hints {
    pub hint: Hint,
    /// Which rule applies if the input is the key or value of a record.
    pub origin: Origin,
    /// The input is the arguments of a command, so it can't be piped through another program.
    pub is_argument: bool,
}

impl Default for Hints {
    fn default() -> Self {
        Self { hint: Hint::None, origin: Origin::new(None, None), is_argument: false }
    }
}

/// Something that was found in the input. Texts may contain characters of the input.
#[derive(Debug)]
pub enum Found<'p> {
    /// A message, record batches or a payload.
    Item(Box<Item<'p>>),
    /// The notation and size of the dump that the next items are in.
    Dump(String),
    /// Says that the next item is read as the response to an earlier request.
    Pairing(String),
    /// How the input was read.
    Note(String),
    /// Says which part of the input isn't decoded. Unlike a note, it is always shown.
    Limit(String),
    /// The meaning of an error message, in input that has no bytes.
    Explanation(String),
    /// Says which bytes weren't recognized, and why.
    Unrecognized(String),
    /// A rule of the protocol that the messages break.
    Violation(String),
}

/// Why input can't be examined, or not to its end.
#[derive(Debug, thiserror::Error)]
pub enum FindError {
    #[error(transparent)]
    Notation(#[from] PasteError),
    #[error(transparent)]
    Hint(#[from] HintError),
    #[error("this is a capture file; to read it: kafkascope show FILE")]
    Capture,
    /// The input is text of a tool that has no bytes. Says how to get them.
    #[error("{0}")]
    NoBytes(&'static str),
    /// A dump of packets has no messages, for the given reasons.
    #[error("no Kafka messages found: {0}")]
    NoMessages(String),
    /// The receiver has failed, or wants no more.
    #[error(transparent)]
    Receiver(#[from] io::Error),
}

/// Returns a line for each rule of the protocol that messages break. The programs take it from the diagnosis, which the
/// dissector doesn't import.
pub type RuleCheck = for<'a, 'p> fn(MessageInput<'a, 'p>, DecodeOptions<'p>) -> io::Result<Vec<String>>;

/// Passes the contents of the input to `receive`, in order and as soon as they are found.
///
/// # Errors
/// If the input has no bytes in any notation, a hint doesn't apply to it, or `receive` fails.
pub fn find<'p>(
    input: Vec<u8>,
    hints: &Hints,
    decoding: DecodeOptions<'p>,
    violations: RuleCheck,
    receive: &mut dyn FnMut(Found<'p>) -> io::Result<()>,
) -> Result<(), FindError> {
    Finder::new(hints, decoding, violations, receive, DecisionLog::of_main_pass()).read(input)
}

/// Whether [`find`] has anything to show for a file that was refused as a capture.
pub fn is_recognized<'p>(input: &[u8], refusal: &CaptureError, hints: &Hints, decoding: DecodeOptions<'p>) -> bool {
    // A capture that has lost its header is binary too, and some response always fits its first bytes.
    let may_be_capture = matches!(refusal, CaptureError::UnknownFormat);
    let mut stop_at_first = |found: Found<'p>| match found {
        Found::Item(item) if may_be_capture && !item.is_convincing(decoding) => Ok(()),
        Found::Item(_) | Found::Explanation(_) => Err(io::ErrorKind::Interrupted.into()),
        _ => Ok(()),
    };
    let no_rules: RuleCheck = |_, _| Ok(Vec::new());
    // The pass that shows the input logs the same decisions.
    let mut finder = Finder::new(hints, decoding, no_rules, &mut stop_at_first, DecisionLog::Off);
    may_be_input(refusal) && matches!(finder.read(input.to_vec()), Err(FindError::Receiver(_)))
}

/// Whether a file that was refused as a capture may be input for [`find`]. Damaged captures, archives and key logs are
/// known to be something else.
pub fn may_be_input(refusal: &CaptureError) -> bool {
    matches!(
        refusal,
        CaptureError::UnknownFormat | CaptureError::NotACapture(OtherContent::Text(_) | OtherContent::Explainable(_))
    )
}

struct Finder<'a, 'p> {
    hints: &'a Hints,
    decoding: DecodeOptions<'p>,
    violations: RuleCheck,
    receive: &'a mut dyn FnMut(Found<'p>) -> io::Result<()>,
    conversation: Conversation<'p>,
    /// Pasted messages are taken to be of one connection.
    secrets: KnownSecrets,
    repairer: Repairer,
    log: DecisionLog,
}

/// Consecutive bytes of the input.
struct Dump<'a> {
    /// Notation and size.
    description: String,
    bytes: &'a [u8],
    /// Number of further bytes that weren't printed. `None` if it is unknown.
    missing: Option<usize>,
}

/// Consecutive messages of a dump that have the same hint.
struct Segment<'a> {
    /// Prefix of notes.
    name: &'a str,
    dump: &'a Dump<'a>,
    bytes: &'a [u8],
    /// Offset in the dump.
    start: usize,
    paired: Option<Paired>,
    /// The bytes are the last of several frames, without its end.
    cut: Option<CutFrame>,
}

impl<'a, 'p> Finder<'a, 'p> {
    fn new(
        hints: &'a Hints,
        decoding: DecodeOptions<'p>,
        violations: RuleCheck,
        receive: &'a mut dyn FnMut(Found<'p>) -> io::Result<()>,
        log: DecisionLog,
    ) -> Self {
        let conversation = Conversation::default();
        Self {
            hints,
            decoding,
            violations,
            receive,
            conversation,
            secrets: KnownSecrets::default(),
            repairer: Repairer::default(),
            log,
        }
    }

    fn read(&mut self, original: Vec<u8>) -> Result<(), FindError> {
        let Hints { hint, origin, is_argument, .. } = self.hints;
        let catalog = self.decoding.catalog;
        let (mut input, original) = match notation::decode(&original) {
            Some(text) => (text.into_bytes(), Some(original)),
            None => (original, None),
        };
        let find_conversations = |traffic: &Traffic, log| conversations(catalog, traffic, hint, log);
        // Of a long input, the start is only a trial.
        let log_of_start = if input.len() > MAX_SEARCHED { DecisionLog::Off } else { self.log };
        let (start, mut skipped) = read_traffic(input.get(..MAX_SEARCHED).unwrap_or(&input))?;
        if let Some(mut found) = find_conversations(&start, log_of_start) {
            if input.len() > MAX_SEARCHED {
                let (all, skipped_in_all) = read_traffic(&input)?;
                found = find_conversations(&all, self.log).unwrap_or(found);
                skipped = skipped_in_all;
            }
            self.report_skipped(skipped, None)?;
            return self.read_traffic(found);
        }
        refuse_capture(&input)?;
        if *hint == Hint::None && input.len() > MAX_SEARCHED {
            cut_to_limit(&mut input);
            let size = MAX_SEARCHED >> 20;
            let text =
                format!("only the first {size} MiB are examined, unless you use --request, --response-of or --as");
            (self.receive)(Found::Limit(text))?;
        }
        let errors = if *hint == Hint::None { log_messages::explain_messages(catalog, &input) } else { Vec::new() };
        let (log, skipped) = match read_log(&input) {
            Ok((log, skipped)) => (Ok(log), skipped),
            Err(error) => (Err(error), None),
        };
        let has_messages = log.as_ref().is_ok_and(PastedLog::has_messages);
        let may_be_value = origin.is_certain || *hint == Hint::None && !has_messages && errors.is_empty();
        if may_be_value && let Some(text) = original {
            let notation = log.as_ref().ok().map_or_default(|log| log.parts.as_slice());
            match origin.read_text(&text, notation, self.decoding) {
                TextReading::Itself => {
                    self.log
                        .write(format_args!("the input is read as it is, because it is the text of a key or value"));
                    let raw = PastedBytes { bytes: text, format: PasteFormat::Raw, missing: Some(0) };
                    let hint = Hint::Payload(origin.part.name().to_owned(), None);
                    return self.read_dumps(&[Dump::of(&raw)], &hint);
                }
                TextReading::Either if !is_argument => {
                    self.note("the text itself could also be the data; to read it so, pipe it through `xxd`")?;
                }
                _ => {}
            }
        }
        // With --as, even a few bytes among words are data.
        let is_all_read = log.is_ok() && skipped.is_none();
        if matches!(hint, Hint::Payload(..))
            && !is_all_read
            && let Some(short) = notation::read_short(&input)
        {
            logging::notations(self.log, std::slice::from_ref(&short));
            return self.read_dumps(&[Dump::of(&short)], hint);
        }
        let is_bad_dump = matches!(log, Err(PasteError::Syntax { what: "dump", .. }));
        if !has_messages
            && !is_bad_dump
            && errors.is_empty()
            && let Some(advice) = notation::missing_bytes(&input)
        {
            return Err(FindError::NoBytes(advice));
        }
        let log = match log {
            Ok(log) if errors.is_empty() || log.has_messages() => log,
            Err(error) if errors.is_empty() => return Err(error.into()),
            _ => return Ok(errors.into_iter().try_for_each(|error| (self.receive)(Found::Explanation(error)))?),
        };
        for error in errors {
            self.note(error)?;
        }
        logging::notations(self.log, &log.parts);
        self.report_skipped(skipped, log.skipped.as_ref())?;
        if let Some(first) = log.parts.first() {
            refuse_capture(&first.bytes)?;
        }
        // Packets can also be copied as hex or as arrays.
        let packets = Traffic::Packets(log.parts.iter().map(|part| part.bytes.clone()).collect());
        match find_conversations(&packets, self.log) {
            Some(found) => self.read_traffic(found),
            None => self.read_dumps(&log.parts.iter().map(Dump::of).collect::<Vec<_>>(), hint),
        }
    }

    /// Says which lines weren't decoded, and why if a dump is invalid. It quotes none of them, since they may be secret.
    fn report_skipped(&mut self, skipped: Option<Skipped>, error: Option<&PasteError>) -> io::Result<()> {
        let mut sentences: Vec<_> = skipped.into_iter().map(|skipped| skipped.to_string()).collect();
        if let Some(PasteError::Syntax { what, line, column, expected, .. }) = error {
            let lead = if sentences.is_empty() { "skipped a part: " } else { "" };
            sentences.push(format!("{lead}bad {what} in line {line}, column {column}: expected {expected}"));
        }
        if sentences.is_empty() { Ok(()) } else { (self.receive)(Found::Limit(sentences.join("; "))) }
    }

    /// Reads a dump of packets or streams.
    fn read_traffic(&mut self, found: Conversations<'p>) -> Result<(), FindError> {
        let Conversations { notes, messages, topics, pieces } = found;
        if messages.is_empty() && pieces.is_empty() {
            return Err(FindError::NoMessages(notes.join("; ")));
        }
        self.note(notes.join("; "))?;
        if messages.is_empty() {
            let dumps = pieces.iter().map(|bytes| Dump {
                description: format!("TCP data of length {}", bytes.len()),
                bytes,
                missing: Some(0),
            });
            return self.read_dumps(&dumps.collect::<Vec<_>>(), &self.hints.hint);
        }
        let is_only_message = messages.len() == 1;
        for (number, DumpedMessage { mut envelope, mut frame, unmasked, .. }) in (1..).zip(messages) {
            if self.decoding.show_secrets
                && let Some(unmasked) = unmasked
            {
                frame = unmasked;
                envelope.layout.marks = envelope.layout.marks.without(Marks::MASKED_ECHO);
            }
            self.conversation.add(&envelope, frame.clone());
            let (mut remarks, mut diagnosed) = (Vec::new(), None);
            if envelope.inferred {
                remarks.push("its start or API is guessed, because earlier data is missing".to_owned());
            } else {
                let diagnosis =
                    self.repairer.diagnose_with_batches(self.decoding.with_topics(&topics), &envelope.layout, &frame);
                diagnosed = diagnosis.map(|diagnosis| Diagnosed { layout: envelope.layout, diagnosis });
            }
            (self.receive)(Found::Item(Box::new(Item {
                heading: format!("message {number}, {}", connection_text(&envelope)),
                prefix: format!("message {number}: "),
                content: Content::Dumped { envelope, topics: topics.clone(), is_only_message },
                bytes: frame,
                remarks,
                diagnosed,
                excerpt: None,
            })))?;
        }
        self.check_rules(&topics)
    }

    /// Identifies the messages in dumps.
    fn read_dumps(&mut self, dumps: &[Dump<'_>], hint: &Hint) -> Result<(), FindError> {
        let mut requests = Requests::default();
        let layouts = ResponseLayouts::new(self.decoding.catalog);
        for (number, dump) in (1..).zip(dumps) {
            let name = if dumps.len() > 1 { format!("part {number}: ") } else { String::new() };
            (self.receive)(Found::Dump(format!("{name}{}", dump.description)))?;
            let frames = Frames::find(&layouts, dump.bytes, hint);
            let segments = match hint {
                Hint::None => requests.split(self.decoding.catalog, dump.bytes, frames),
                _ if frames.cut.is_some() => vec![(0..frames.end, None), (frames.end..dump.bytes.len(), None)],
                _ => vec![(0..dump.bytes.len(), None)],
            };
            for (range, paired) in segments {
                let bytes = dump.bytes.get(range.clone()).unwrap_or_default();
                let hint = match paired {
                    Some(Paired { call: (key, version), .. }) => Hint::ResponseOf(key, Some(version)),
                    None => hint.clone(),
                };
                let cut = if range.start == frames.end { frames.cut } else { None };
                self.read_segment(&Segment { name: &name, dump, bytes, start: range.start, paired, cut }, &hint)?;
            }
        }
        self.check_rules(&TopicNames::default())
    }

    fn read_segment(&mut self, segment: &Segment<'_>, hint: &Hint) -> Result<(), FindError> {
        let (catalog, origin) = (self.decoding.catalog, &self.hints.origin);
        if origin.is_certain {
            return self.add_value(segment);
        }
        if matches!(hint, Hint::Payload(name, _) if name == origin.part.name()) {
            return if origin.decodes(segment.bytes, self.decoding) { self.add_value(segment) } else { Ok(()) };
        }
        let is_whole_dump = segment.bytes.len() == segment.dump.bytes.len();
        let may_be_batch = match hint {
            Hint::None => segment.paired.is_none(),
            _ => matches!(hint, Hint::Payload(name, None) if name == RECORD_BATCH),
        };
        if may_be_batch
            && is_whole_dump
            && segment.bytes.len() <= MAX_SEARCHED
            && let Some(batch) = CompletedBatch::find(segment.bytes)
        {
            return self.add_completed(segment, &batch);
        }
        let (response, others) = if let Some(Paired { call, has_size }) = segment.paired {
            (Some(explain_response(catalog, segment.bytes, call, has_size)), None)
        } else {
            let messages = explain(catalog, segment.bytes, hint)?.of_cut_frame(segment.cut);
            (None, Some(messages.showing_secrets(self.decoding.show_secrets)))
        };
        let mut findings = response.into_iter().chain(others.into_iter().flatten()).peekable();
        // A guess is less likely than a value that the user has schemas for, but the header of a request isn't.
        let is_open = |explained: &Explained<'_>| {
            let is_guess = explained.guessed && !explained.has_sound_header(catalog, segment.bytes);
            is_guess || matches!(explained.finding, Finding::Records | Finding::Unknown)
        };
        let may_be_value = *hint == Hint::None && is_whole_dump && findings.peek().is_none_or(is_open);
        // A format such as `hex` fits any bytes, and nothing in a value is withheld.
        if may_be_value
            && origin.decodes(segment.bytes, self.decoding)
            && !resembles_response_with_secret(segment.bytes)
        {
            return self.add_value(segment);
        }
        if let Some(Paired { call: (key, _), .. }) = segment.paired {
            let name = catalog.api(key).map_or("", |api| &api.name);
            let text = format!("{}decoded as the response to the {name} request before it", segment.name);
            (self.receive)(Found::Pairing(text))?;
        }
        let is_only_item = is_whole_dump && findings.peek().is_some_and(|first| first.end == segment.bytes.len());
        findings.try_for_each(|explained| self.add_identified(segment, explained, is_only_item))
    }

    /// Adds batches whose start had to be made up.
    fn add_completed(&mut self, segment: &Segment<'_>, batch: &CompletedBatch) -> Result<(), FindError> {
        // The tree can't tell made-up values from others, so this is said even with `-q`.
        (self.receive)(Found::Limit(format!("{}{}", segment.name, batch.remark())))?;
        let reason = "its checksum is right if its start is added".to_owned();
        let batches =
            Explained { guessed: true, reason, ..Explained::whole(&batch.bytes, Finding::Records, Vec::new()) };
        self.add_identified(&Segment { bytes: &batch.bytes, ..*segment }, batches, true)
    }

    fn add_identified(
        &mut self,
        segment: &Segment<'_>,
        mut explained: Explained<'p>,
        is_only_item: bool,
    ) -> Result<(), FindError> {
        let bytes = segment.bytes.get(explained.start..explained.end).unwrap_or_default();
        let (start, end) = (segment.start + explained.start, segment.start + explained.end);
        let range = if is_only_item { String::new() } else { format!("bytes {start} to {end}: ") };
        let prefix = format!("{}{range}", segment.name);
        logging::finding(self.log, &prefix, &explained);
        if matches!(explained.finding, Finding::Unknown) {
            if segment.cut.is_some() {
                let amount = plural(bytes.len() as u64, "byte(s)");
                let text = format!("{prefix}skipped {amount} at the end, probably the start of a truncated frame");
                return Ok((self.receive)(Found::Limit(text))?);
            }
            let advice = if is_only_item { value::hint(bytes).unwrap_or_default() } else { String::new() };
            let text = format!("{prefix}{}{advice}", not_kafka(&explained.remarks));
            return Ok((self.receive)(Found::Unrecognized(text))?);
        }
        let masked = self.mask_echoes(&mut explained, bytes);
        let bytes = masked.as_deref().unwrap_or(bytes);
        let certain_layout = match &explained.finding {
            Finding::Message { key, version, fit } if !explained.guessed || segment.paired.is_some() => {
                self.conversation.add_pasted((*key, *version), fit, bytes);
                Some(fit.layout)
            }
            _ => None,
        };
        let layout = explained.stated.or(certain_layout.filter(|layout| layout.has_size));
        let diagnosed = layout.and_then(|layout| {
            let diagnosis = self.repairer.diagnose_with_batches(self.decoding, &layout, bytes)?;
            Some(Diagnosed { layout, diagnosis })
        });
        Ok((self.receive)(Found::Item(Box::new(Item {
            heading: format!("{prefix}{}", segment.dump.description),
            prefix,
            remarks: std::mem::take(&mut explained.remarks),
            content: Content::Identified(explained),
            bytes: bytes.to_vec(),
            diagnosed,
            excerpt: segment.dump.excerpt(start..end),
        })))?)
    }

    /// Returns a masked copy of a message that repeats a secret of an earlier one.
    fn mask_echoes(&mut self, explained: &mut Explained<'p>, bytes: &[u8]) -> Option<Vec<u8>> {
        if self.decoding.show_secrets {
            return None;
        }
        let (Finding::Message { fit: LayoutMatch { layout, .. }, .. } | Finding::Response(layout)) =
            &mut explained.finding
        else {
            return None;
        };
        let masked = self.secrets.conceal(self.decoding.catalog, layout, bytes)?;
        layout.marks = layout.marks.with(Marks::MASKED_ECHO, true);
        explained.remarks.push(ECHO_NOTE.to_owned());
        Some(masked)
    }

    fn add_value(&mut self, segment: &Segment<'_>) -> Result<(), FindError> {
        let reason =
            if self.hints.origin.is_certain { "--as says so" } else { "it decodes as one, and is no certain message" };
        self.log.write(format_args!("{}read as the key or value of a record, because {reason}", segment.name));
        Ok((self.receive)(Found::Item(Box::new(Item {
            heading: segment.dump.description.clone(),
            prefix: segment.name.to_owned(),
            remarks: Vec::new(),
            content: Content::Value(self.hints.origin.clone()),
            bytes: segment.bytes.to_vec(),
            diagnosed: None,
            excerpt: None,
        })))?)
    }

    fn check_rules(&mut self, topics: &TopicNames) -> Result<(), FindError> {
        if self.conversation.is_empty() {
            return Ok(());
        }
        let input = std::mem::take(&mut self.conversation).into_input(self.decoding.catalog, topics);
        for line in (self.violations)(input, self.decoding)? {
            (self.receive)(Found::Violation(line))?;
        }
        Ok(())
    }

    fn note(&mut self, text: impl Into<String>) -> io::Result<()> {
        (self.receive)(Found::Note(text.into()))
    }
}

impl<'a> Dump<'a> {
    fn of(pasted: &'a PastedBytes) -> Self {
        let size = pasted.bytes.len();
        let missing = match pasted.missing {
            Some(0) => String::new(),
            Some(missing) => format!("; {missing} more were not printed"),
            None => "; the rest was not printed".to_owned(),
        };
        let description =
            format!("read as {}: {size} byte{}{missing}", pasted.format, if size == 1 { "" } else { "s" });
        Self { description, bytes: &pasted.bytes, missing: pasted.missing }
    }

    /// `None` unless these bytes are the last ones, and further ones weren't printed.
    fn excerpt(&self, range: Range<usize>) -> Option<Excerpt> {
        if self.missing == Some(0) || range.end < self.bytes.len() {
            return None;
        }
        Some(Excerpt { printed: range.len() as u32, omitted: self.missing.and_then(|count| u32::try_from(count).ok()) })
    }
}

/// Cuts input to [`MAX_SEARCHED`] bytes, at the end of a line or word if one is near.
fn cut_to_limit(input: &mut Vec<u8>) {
    input.truncate(MAX_SEARCHED);
    let last = |separator: u8| input.iter().rev().take(1023).position(|byte| *byte == separator);
    let surplus = last(b'\n').or_else(|| last(b' ')).map_or(0, |distance| distance + 1);
    input.truncate(MAX_SEARCHED - surplus);
}

fn refuse_capture(bytes: &[u8]) -> Result<(), FindError> {
    // Enough for the first block of a compressed file.
    let start = io::Cursor::new(bytes.get(..1 << 20).unwrap_or(bytes).to_vec());
    if !bytes.is_empty() && Captures::new().add_stream("input", start, Reread::No).is_ok() {
        return Err(FindError::Capture);
    }
    Ok(())
}

/// Explains why bytes aren't decoded, and what to do.
fn not_kafka(remarks: &[String]) -> String {
    let why = if remarks.is_empty() { String::new() } else { format!(": {}", remarks.join("; ")) };
    let options = "--response-of API[:VERSION], --request or --as NAME";
    format!("not recognized as a Kafka message{why}; to decode it anyway, use {options}")
}

#[cfg(test)]
mod tests {
    use kafkascope_traffic::capture::CaptureReader;

    use super::*;

    #[test]
    fn only_unidentified_files_may_be_input() {
        let may_be = |bytes: &[u8]| may_be_input(&CaptureReader::new(bytes).err().unwrap());
        assert!(may_be(b"00 00 00 0a 00 12 00 00 00 00 00 01 ff ff\n"));
        assert!(may_be(b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff"));
        assert!(may_be(b"\0\0\0\x06\0\0\0\x01\0\0"));
        assert!(!may_be(b"CLIENT_RANDOM 0000000a00120000 00000001ffff\n"));
        assert!(!may_be(b"PK\x03\x04"));
        assert!(!may_be(b"\xd4\xc3\xb2\xa1\x02\0"));
    }
}
