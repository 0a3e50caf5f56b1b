//! Overwrites what must not be shared in a message. Everything keeps its length and position.

use std::borrow::Cow;
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use clap::ValueEnum;
use kafkascope_base::units::counted;
use kafkascope_protocol::dissect::{
    BatchInfo, DecodeOptions, Fault, FaultKind, MASK, Marks, MaskedValue, Member, MessageLayout, Part, Scope,
    SecretSet, Span, Value, Visitor, dissect, fits_exactly, is_client_id, range_or_all,
};
use kafkascope_protocol::protocol::{Field, FieldRole, Plan, Secret, Side, Type};
use kafkascope_traffic::conversation::Message;

use super::compress::compress_to;
use super::names::Names;
use super::pseudonyms::Pseudonyms;

/// What to withhold. Each level includes the previous ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Level {
    /// Nothing
    None,
    /// Passwords, tokens and sensitive configurations
    Secrets,
    /// Keys, values and headers of records, too
    Records,
    /// Names, too: equal names stay equal
    All,
}

/// What was withheld.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Withheld {
    /// Passwords, tokens and sensitive configurations.
    pub secrets: u64,
    /// Parts of messages that can't be decoded, and may contain secrets or records.
    pub undecoded: u64,
    /// Captured packets with payload that is in no message.
    pub outside_messages: u64,
    /// Occurrences of secrets in other places, such as a password in a topic name.
    pub repeated: u64,
    /// Keys, values and headers of records.
    pub contents: u64,
    /// Names.
    pub names: u64,
    /// The messages that were truncated, because part of them can't be redacted.
    pub truncated: Vec<u64>,
    /// Number of saved messages that a reader of the file doesn't find, or not with their API.
    pub unrecognized: u64,
}

impl Withheld {
    pub(super) fn add_truncated(&mut self, number: u64) {
        if self.truncated.last() != Some(&number) {
            self.truncated.push(number);
        }
    }

    /// Says what was withheld, and what couldn't be redacted.
    pub fn describe(&self, level: Level) -> String {
        /// Number of truncated messages that are named.
        const SHOWN: usize = 5;
        if level == Level::None {
            return "nothing is withheld, not even passwords".to_owned();
        }
        let counts = [
            (self.secrets, "secret", "secrets"),
            (self.repeated, "secret in another place", "secrets in other places"),
            (self.undecoded, "undecoded part", "undecoded parts"),
            (self.outside_messages, "payload outside of messages", "payloads outside of messages"),
            (self.contents, "key, value or header", "keys, values and headers"),
            (self.names, "name", "names"),
        ];
        let counts = counts.into_iter().filter(|(count, ..)| *count > 0);
        let counts: Vec<String> = counts.map(|(count, one, many)| counted(count, one, many)).collect();
        let mut text =
            format!("withheld: {}", if counts.is_empty() { "nothing".to_owned() } else { counts.join(", ") });
        if self.undecoded > 0 {
            text.push_str("; --redact none keeps undecoded parts, and all secrets");
        }
        if self.unrecognized > 0 {
            text.extend(["; ", &counted(self.unrecognized, "message is", "messages are"), " no longer recognizable"]);
        }
        if self.truncated.is_empty() {
            return text;
        }
        let numbers: Vec<String> = self.truncated.iter().take(SHOWN).map(|number| format!("#{number}")).collect();
        let more = if self.truncated.len() > SHOWN { ", …" } else { "" };
        let count = counted(self.truncated.len() as u64, "message", "messages");
        format!("{text}; truncated {count} that can't be redacted completely ({}{more})", numbers.join(", "))
    }
}

/// Redacts messages.
#[derive(Clone)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Redactor<'p> {
    decoding: DecodeOptions<'p>,
    pub(super) level: Level,
    pub(super) secrets: Arc<SecretSet>,
    pub(super) names: Arc<Names>,
    pub(super) pseudonyms: Arc<Pseudonyms>,
    /// The decoder withholds something in the capture's batches. It may be too short for `secrets`, or not be decoded.
    has_secret_records: bool,
    /// A redacted message may have had a secret in its own field that wasn't [learned](Redactor::learn).
    pub(super) has_seen_secret: bool,
    pub withheld: Withheld,
    /// The messages were redacted before.
    pub(super) is_checking: bool,
    /// Names that are left are masked, because threads couldn't agree on their replacements.
    pub(super) is_verifying: bool,
}

impl<'p> Redactor<'p> {
    pub fn new(decoding: DecodeOptions<'p>, level: Level) -> Self {
        let decoding = DecodeOptions { show_secrets: false, decoders: None, ..decoding };
        let (secrets, names) = (Arc::default(), Arc::default());
        Self {
            decoding,
            level,
            secrets,
            names,
            pseudonyms: Arc::default(),
            has_secret_records: false,
            has_seen_secret: false,
            withheld: Withheld::default(),
            is_checking: false,
            is_verifying: false,
        }
    }

    /// Collects the secrets of a message, which are then withheld wherever they occur. That decompresses all its records.
    pub(super) fn learn(&mut self, message: &Message<'_, 'p>) {
        let may_have = |body: &Plan| body.has_secrets() || body.has_records();
        if message.layout.context.may_hold_secrets || message.layout.body.is_some_and(may_have) {
            let options = DecodeOptions { internal_only: false, ..self.decoding.with_topics(message.topics) };
            // The secret of a sealed request is mostly still in its own field.
            let layout = MessageLayout { marks: message.layout.marks.without(Marks::SEALED), ..message.layout };
            Editor::new(self, options, true).run(&layout, message.frame);
        }
    }

    /// Whether the records of applications may have something to withhold at any level.
    fn searches_records(&self) -> bool {
        !self.secrets.is_empty() || self.has_secret_records
    }

    /// The replacement for a name that contains a secret. `None` if the name is kept.
    pub(super) fn pseudonym(&mut self, name: &[u8]) -> Option<Vec<u8>> {
        if self.secrets.find(name, 0).is_some() {
            return Some(Arc::make_mut(&mut self.pseudonyms).of(name, &self.secrets));
        }
        // On a second pass, a name may be a pseudonym already.
        if !self.is_checking && !self.secrets.is_empty() && self.pseudonyms.could_be_one(name) {
            Arc::make_mut(&mut self.pseudonyms).reserve(name);
        }
        None
    }

    /// Redacts a message, including the bytes after its first gap. If something can't be redacted, the message ends
    /// before it.
    pub fn redact(&mut self, message: &Message<'_, 'p>, after_gap: &mut Vec<u8>) -> Vec<u8> {
        /// Number of times that a message is truncated before only its start is kept.
        const ATTEMPTS: usize = 4;
        let mut frame = Cow::Borrowed(message.frame);
        if self.level == Level::None {
            return frame.into_owned();
        }
        self.withheld.repeated += message.masked_echoes().len() as u64;
        let internal_only = self.level == Level::Secrets && !self.searches_records();
        let options =
            DecodeOptions { internal_only, verifies_batches: false, ..self.decoding.with_topics(message.topics) };
        let mut layout = message.layout;
        let may_hold_secrets = layout.context.may_hold_secrets || layout.body.is_some_and(Plan::has_secrets);
        let is_checking = self.is_checking;
        for attempt in 1..=ATTEMPTS {
            let repeated = self.withheld.repeated;
            let (redacted, end) = self.edit(options, &layout, &frame);
            let has_lost_plain_bytes =
                self.withheld.repeated > repeated || self.level == Level::All && redacted != *frame;
            frame = Cow::Owned(redacted);
            if let Some(end) = end {
                let end = if attempt < ATTEMPTS { end as usize } else { 0 };
                // What is left is another message: one that was truncated by the capture.
                layout.truncated = layout.truncated.saturating_add(frame.len().saturating_sub(end) as u32);
                frame.to_mut().truncate(end);
                after_gap.clear();
                self.withheld.add_truncated(message.index);
                // Decoding may have ended before one.
                self.has_seen_secret = true;
            } else if !(has_lost_plain_bytes && may_hold_secrets) {
                break;
            }
            // Without its names or the bytes that it shares with a secret, a token can have another format, in which
            // more is secret.
            self.is_checking = true;
        }
        self.is_checking = is_checking;
        // These bytes can't be decoded.
        after_gap.fill(MASK);
        frame.into_owned()
    }

    /// Returns the redacted frame, and where it has to end.
    fn edit<'m>(
        &mut self,
        options: DecodeOptions<'m>,
        layout: &MessageLayout<'m>,
        frame: &[u8],
    ) -> (Vec<u8>, Option<u32>) {
        let edited = Editor::new(self, options, false).run(layout, frame);
        if edited.1.is_none() || self.level != Level::Secrets {
            return edited;
        }
        // The producer may have compressed a batch better than we can. Without its records, it fits.
        let Withheld { secrets, undecoded, repeated, contents, .. } = self.withheld;
        self.level = Level::Records;
        let without_records = Editor::new(self, options, false).run(layout, frame);
        (self.level, self.withheld.secrets, self.withheld.repeated) = (Level::Secrets, secrets, repeated);
        self.withheld.undecoded = undecoded;
        if without_records.1.is_none() {
            return without_records;
        }
        self.withheld.contents = contents;
        edited
    }
}

/// Changes a message while it is decoded.
struct Editor<'e, 'r, 'm> {
    redactor: &'e mut Redactor<'r>,
    options: DecodeOptions<'m>,
    /// Only collects secrets.
    is_learning: bool,
    /// The frame, and the decompressed data that is being decoded.
    buffers: Vec<Buffer>,
    /// The compressed bytes that come next.
    compressed: Span,
    /// The latest compressed bytes whose container has a fault.
    faulty_container: Option<Span>,
    /// Start and header of the batches that are being decoded.
    batches: Vec<(u32, Option<BatchInfo>)>,
    /// Number of enclosing payloads, and the length of the record's key or value that is one.
    payloads: u32,
    record_payload: Option<(u32, u32)>,
    /// Offset of the body.
    body: u32,
    /// Everything from here on can't be redacted.
    end: Option<u32>,
    may_have_records: bool,
    /// Records are withheld, and the message is a request in which a wrong length may have put them into a string.
    checks_strings: bool,
}

struct Buffer {
    bytes: Vec<u8>,
    /// Where the compressed bytes are in the buffer below.
    source: Span,
    is_changed: bool,
    /// It had a known secret before it was changed. Few have, so the values of the others needn't be searched.
    has_secret: bool,
}

impl<'e, 'r, 'm> Editor<'e, 'r, 'm> {
    fn new(redactor: &'e mut Redactor<'r>, options: DecodeOptions<'m>, is_learning: bool) -> Self {
        Self {
            redactor,
            options,
            is_learning,
            buffers: Vec::new(),
            compressed: Span { buffer: 0, start: 0, len: 0 },
            faulty_container: None,
            batches: Vec::new(),
            payloads: 0,
            record_payload: None,
            body: 0,
            end: None,
            may_have_records: true,
            checks_strings: false,
        }
    }

    /// Returns the redacted frame, and where it has to end because the rest can't be redacted.
    fn run(mut self, layout: &MessageLayout<'m>, frame: &[u8]) -> (Vec<u8>, Option<u32>) {
        /// Further faults aren't reported.
        const MAX_FAULTS: u32 = 1000;
        self.may_have_records = layout.body.is_none_or(|body| body.has_records() || &*body.name == "EnvelopeRequest");
        self.checks_strings =
            self.level() >= Level::Records && layout.side == Side::Request && !fits_exactly(layout, frame);
        self.push_buffer(frame);
        let outcome = dissect::<dyn Visitor<'m>>(layout, frame, &mut self);
        if outcome.faults >= MAX_FAULTS {
            self.end_at(self.body);
        }
        self.scrub(0, u32::MAX);
        (self.buffers.pop().map_or_default(|buffer| buffer.bytes), self.end)
    }

    fn push_buffer(&mut self, bytes: &[u8]) {
        let has_secret = !self.is_learning && self.redactor.secrets.find(bytes, 0).is_some();
        self.buffers.push(Buffer { bytes: bytes.to_vec(), source: self.compressed, is_changed: false, has_secret });
    }

    fn level(&self) -> Level {
        self.redactor.level
    }

    fn end_at(&mut self, offset: u32) {
        self.end = Some(self.end.map_or(offset, |end| end.min(offset)));
    }

    /// Where the current data starts in the frame: the offset itself, or that of the compressed data around it.
    fn frame_offset(&self, offset: u32) -> u32 {
        self.buffers.get(1).map_or(offset, |buffer| buffer.source.start)
    }

    /// The last bytes of a span in the current buffer, or all of that buffer if they aren't in it.
    fn tail(&mut self, span: Span, length: u32) -> &[u8] {
        let Some(buffer) = self.buffers.last_mut() else { return &[] };
        range_or_all(&mut buffer.bytes, span.end().saturating_sub(length) as usize..span.end() as usize)
    }

    /// Overwrites bytes, and returns whether they were different. If they don't fit, the whole buffer is masked.
    fn write(&mut self, start: u32, new: impl IntoIterator<Item = u8, IntoIter: ExactSizeIterator>) -> bool {
        let Some(buffer) = self.buffers.last_mut().filter(|_| !self.is_learning) else { return false };
        let new = new.into_iter();
        let Some(old) = buffer.bytes.get_mut(start as usize..start as usize + new.len()) else {
            buffer.bytes.fill(MASK);
            buffer.is_changed = true;
            return true;
        };
        let mut is_changed = false;
        for (old, new) in old.iter_mut().zip(new) {
            is_changed |= *old != new;
            *old = new;
        }
        buffer.is_changed |= is_changed;
        is_changed
    }

    /// Overwrites the last bytes of a span with asterisks.
    fn mask(&mut self, span: Span, length: u32) -> bool {
        self.write(span.end().saturating_sub(length), std::iter::repeat_n(MASK, length as usize))
    }

    fn mask_undecoded(&mut self, span: Span, length: u32) {
        let is_masked = self.mask(span, length);
        self.redactor.withheld.undecoded += u64::from(is_masked);
    }

    /// Withholds a batch that was truncated by the size limit of a response. Its length and format are kept, so that it
    /// is still recognized.
    fn mask_partial_batch(&mut self, span: Span) {
        const LENGTH: std::ops::Range<usize> = 8..12;
        const MAGIC: usize = 16;
        let masked = self.tail(span, span.len).iter().enumerate().map(|(offset, byte)| match offset {
            _ if LENGTH.contains(&offset) || offset == MAGIC => *byte,
            ..MAGIC => 0,
            _ => MASK,
        });
        let masked: Vec<u8> = masked.collect();
        self.redactor.withheld.contents += u64::from(self.write(span.start, masked));
    }

    /// Overwrites known secrets in a part of the current buffer.
    fn scrub(&mut self, start: u32, end: u32) {
        self.scrub_with(SecretSet::mask, start, end);
    }

    fn scrub_with(&mut self, mask: fn(&SecretSet, &mut [u8]) -> u64, start: u32, end: u32) {
        let Some(buffer) = self.buffers.last_mut().filter(|buffer| buffer.has_secret || buffer.is_changed) else {
            return;
        };
        let end = buffer.bytes.len().min(end as usize);
        let count = mask(&self.redactor.secrets, range_or_all(&mut buffer.bytes, start as usize..end));
        buffer.is_changed |= count > 0;
        self.redactor.withheld.repeated += count;
    }

    /// Masks the words with a secret in a value that is text. In binary data, a letter next to it may be a length.
    fn scrub_text(&mut self, span: Span, text: &[u8]) {
        let is_binary = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
        if self.buffers.last().is_some_and(|buffer| buffer.has_secret) && !text.iter().any(is_binary) {
            self.scrub_with(SecretSet::mask_words, span.end().saturating_sub(text.len() as u32), span.end());
        }
    }

    /// Replaces a name that contains a secret.
    fn disguise(&mut self, span: Span, name: &[u8]) {
        if let Some(pseudonym) = self.redactor.pseudonym(name) {
            self.write(span.end().saturating_sub(name.len() as u32), pseudonym);
            self.redactor.withheld.repeated += 1;
        }
    }

    /// Whether the current value is part of a record. Control records only say how a transaction ended.
    fn is_in_record(&self) -> bool {
        !self.batches.is_empty()
    }

    fn has_right_checksum(&self) -> bool {
        self.batches.last().and_then(|batch| batch.1).is_some_and(|info| info.crc_valid)
    }

    /// Withholds the key or value of a record that was decoded.
    fn leave_record_payload(&mut self, end: u32) {
        if let Some((depth, length)) = self.record_payload
            && depth == self.payloads
        {
            self.record_payload = None;
            let is_masked = self.mask(Span { buffer: 0, start: end, len: 0 }, length);
            self.redactor.withheld.contents += u64::from(is_masked);
        }
        self.payloads = self.payloads.saturating_sub(1);
    }

    fn leave_batch(&mut self) {
        let Some((start, Some(info))) = self.batches.pop() else { return };
        let Some(buffer) = self.buffers.last().filter(|_| !self.is_learning) else { return };
        let length = buffer.bytes.get(start as usize..).and_then(BatchInfo::total_size).unwrap_or(u32::MAX);
        self.scrub(start, start.saturating_add(length));
        if let Some(buffer) = self.buffers.last_mut().filter(|buffer| buffer.is_changed && info.crc_valid) {
            let end = start.saturating_add(length) as usize;
            buffer.bytes.get_mut(start as usize..end).map(BatchInfo::repair_checksum);
        }
    }

    /// Compresses the current buffer again if it was changed.
    fn leave_compressed(&mut self, codec: kafkascope_protocol::dissect::Codec, length: u32) {
        self.scrub(0, u32::MAX);
        let Some(buffer) = self.buffers.pop().filter(|buffer| buffer.is_changed) else { return };
        let start = buffer.source.end().saturating_sub(length);
        let offset = self.frame_offset(buffer.source.start);
        if self.end.is_some_and(|end| end <= offset) {
            return;
        }
        // Compressing the data again would correct the sender's mistake without a trace.
        if self.faulty_container == Some(buffer.source) {
            return self.end_at(offset);
        }
        let below = self.buffers.last().map_or_default(|buffer| &*buffer.bytes);
        let original = below.get(start as usize..buffer.source.end() as usize).unwrap_or_default();
        match compress_to(codec, &buffer.bytes, original, length as usize) {
            Some(compressed) => _ = self.write(start, compressed),
            None => self.end_at(offset),
        }
    }
}

impl<'m> Visitor<'m> for Editor<'_, '_, 'm> {
    fn options(&self) -> Option<DecodeOptions<'m>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'m>, offset: u32) {
        match scope {
            Scope::Body(_) if self.body == 0 => self.body = offset,
            Scope::Batch(..) => self.batches.push((offset, None)),
            Scope::Payload(..) => self.payloads += 1,
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'m>, end: u32) {
        match scope {
            Scope::Batch(..) => self.leave_batch(),
            Scope::Payload(..) => self.leave_record_payload(end),
            Scope::Inflated(inflated) => self.leave_compressed(inflated.codec, inflated.compressed),
            _ => {}
        }
    }

    fn batch(&mut self, info: BatchInfo) {
        if let Some(batch) = self.batches.last_mut() {
            batch.1 = Some(info);
        }
    }

    fn payload(&mut self, _: Member<'m>, plain: Value<'_>) {
        let is_control = self.batches.last().and_then(|batch| batch.1).is_some_and(BatchInfo::is_control);
        let length = match plain {
            Value::Bytes(Some(bytes)) => bytes.len() as u32,
            Value::Withheld(length) => length,
            _ => 0,
        };
        if self.level() >= Level::Records && self.is_in_record() && !is_control && self.record_payload.is_none() {
            self.record_payload = Some((self.payloads, length));
        }
    }

    fn value(&mut self, member: Member<'m>, value: Value<'_>, span: Span) {
        let level = self.level();
        self.redactor.has_secret_records |=
            self.is_learning && self.is_in_record() && matches!(value, Value::Withheld(_));
        // Without the claims, the rest of a JSON Web Token is worthless, even if it isn't signed.
        let is_claims = member.field().is_some_and(|field| &*field.path == "SaslOauthbearer.Pairs.Claims");
        if self.is_learning {
            let is_secret = member.field().is_some_and(|field| field.secret != Secret::No);
            let length = match value {
                Value::Withheld(length) if is_secret => length,
                Value::String(Some(claims)) if is_claims => claims.len() as u32,
                _ => return,
            };
            let secret = self.tail(span, length).to_vec();
            Arc::make_mut(&mut self.redactor.secrets).add(&secret);
            return;
        }
        self.redactor.has_seen_secret |= is_claims || matches!(value, Value::Withheld(_));
        if self.record_payload.is_some() {
            return;
        }
        match value {
            // It names Kerberos, and without it the token would no longer be recognized.
            Value::String(_) if member.ty() == Type::Oid => {}
            Value::String(Some(claims)) if is_claims => {
                let is_changed = self.write(span.start, empty_claims(claims.len()));
                self.redactor.withheld.secrets += u64::from(is_changed);
            }
            Value::Withheld(length) if is_claims => {
                let is_changed = self.write(span.start, empty_claims(length as usize));
                self.redactor.withheld.secrets += u64::from(is_changed);
            }
            // A right checksum is computed anew when its batch has been redacted.
            Value::Withheld(_) if member.field().is_some_and(Field::is_batch_checksum) && self.has_right_checksum() => {
            }
            Value::Withheld(length) => {
                let is_masked = self.mask(span, length);
                self.redactor.withheld.secrets += u64::from(is_masked);
            }
            Value::String(Some(bytes)) | Value::Bytes(Some(bytes)) | Value::Records(Some(bytes))
                if level >= Level::Records && (self.is_in_record() || matches!(value, Value::Records(_))) =>
            {
                let is_masked = self.mask(span, bytes.len() as u32);
                self.redactor.withheld.contents += u64::from(is_masked);
            }
            Value::String(Some(text)) if self.checks_strings && !is_client_id(text) => {
                self.mask_undecoded(span, text.len() as u32);
            }
            Value::String(Some(name)) if level == Level::All && !is_public(member, name) => {
                let names = &mut self.redactor.names;
                if !(self.redactor.is_checking && names.is_replacement(name)) {
                    let new = if self.redactor.is_verifying {
                        vec![MASK; name.len()]
                    } else {
                        Arc::make_mut(names).replace(name)
                    };
                    self.write(span.end().saturating_sub(name.len() as u32), new);
                    self.redactor.withheld.names += 1;
                }
            }
            Value::Bytes(Some(bytes)) if level == Level::All => _ = self.mask(span, bytes.len() as u32),
            Value::String(Some(name)) if level < Level::All && is_name(member) && !self.redactor.is_verifying => {
                self.disguise(span, name);
            }
            Value::String(Some(text)) | Value::Bytes(Some(text)) => self.scrub_text(span, text),
            _ => {}
        }
    }

    fn masked_value(&mut self, member: Member<'m>, value: &MaskedValue<'_>, span: Span) {
        let length = value.bytes.len() as u32;
        if self.is_learning {
            let sent = self.tail(span, length).to_vec();
            return value.add_secrets_to(Arc::make_mut(&mut self.redactor.secrets), &sent);
        }
        self.write(span.end().saturating_sub(length), value.bytes.iter().copied());
        self.redactor.withheld.secrets += value.count() as u64;
        value.report(self, member, span);
    }

    fn takes_plain_records(&self) -> bool {
        self.is_learning
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        match part {
            Part::Compressed(_) => self.compressed = span,
            _ if self.record_payload.is_some() => {}
            // Bytes that can't be decoded may be compressed, so searching them for secrets isn't enough.
            _ if self.level() < Level::Records && !(self.redactor.searches_records() && self.may_have_records) => {}
            Part::UnknownTag(..) if self.level() < Level::Records => {}
            Part::Partial(_) => self.mask_partial_batch(span),
            Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_) => self.mask_undecoded(span, span.len),
            _ => {}
        }
    }

    fn withheld(&mut self, part: Part<'static>, span: Span) {
        match part {
            Part::Compressed(_) => self.compressed = span,
            Part::Partial(_) if self.is_learning => self.redactor.has_secret_records = true,
            Part::Partial(_) => self.mask_partial_batch(span),
            _ => self.mask_undecoded(span, span.len),
        }
    }

    fn ignored_in_container(&mut self, span: Span) {
        self.part(Part::Trailing(&[]), span);
    }

    fn inflated(&mut self, bytes: &[u8]) {
        self.push_buffer(bytes);
    }

    fn takes_follow_up_faults(&self) -> bool {
        true
    }

    fn fault(&mut self, fault: &Fault) {
        let is_misaligned = !matches!(
            fault.kind,
            FaultKind::Truncated { .. }
                | FaultKind::Crc { .. }
                | FaultKind::Null
                | FaultKind::OffsetDelta { .. }
                | FaultKind::DuplicateField { .. }
                | FaultKind::Container { .. }
        );
        if self.is_learning {
            return;
        }
        if let FaultKind::Container { .. } = fault.kind {
            self.faulty_container = Some(self.compressed);
        }
        if let FaultKind::Inflate { .. } | FaultKind::Container { is_complete: false, .. } = fault.kind {
            // The compressed data could contain anything.
            self.end_at(self.frame_offset(self.compressed.start));
        } else if is_misaligned
            && (self.level() == Level::All || self.level() == Level::Records && self.may_have_records)
        {
            // What looks like a number or a name may be part of a record.
            let start = self.batches.first().map_or(self.body, |batch| batch.0);
            self.end_at(start);
        }
    }
}

/// An empty JSON object that is as long as the claims of a token, so that it is still recognized as one.
fn empty_claims(length: usize) -> Vec<u8> {
    let spaces = (length * 3 / 4).saturating_sub(2);
    let mut text = URL_SAFE_NO_PAD.encode(format!("{{{}}}", " ".repeat(spaces))).into_bytes();
    text.truncate(length);
    text
}

/// Whether a string may identify something, so that others refer to it. Sentences and JSON don't.
fn is_name(member: Member<'_>) -> bool {
    !matches!(member.ty(), Type::Json | Type::Jwt) && !member.field().is_some_and(Field::is_error_text)
}

/// Whether a name is part of Kafka or an address, so it says nothing about its users. The decoder depends on some of them.
fn is_public(member: Member<'_>, name: &[u8]) -> bool {
    const NAMES: [&str; 9] = [
        "PLAIN",
        "SCRAM-SHA-256",
        "SCRAM-SHA-512",
        "OAUTHBEARER",
        "GSSAPI",
        "__consumer_offsets",
        "__transaction_state",
        "__share_group_state",
        "__cluster_metadata",
    ];
    const FIELDS: [&str; 5] =
        ["ClientSoftwareName", "ClientSoftwareVersion", "ChannelBindingFlag", "TokenAuth", "Scheme"];
    const PATHS: [&str; 1] = ["SaslOauthbearer.Pairs.Name"];
    let is_public_field = member.field().is_some_and(|field| {
        matches!(field.role, FieldRole::ProtocolType | FieldRole::Assignor | FieldRole::Configuration)
            || FIELDS.contains(&&*field.name)
            || field.path.starts_with("ApiVersionsResponse.")
            || PATHS.contains(&&*field.path)
    });
    // The packets have addresses too. With a name in place of one, a broker would seem to advertise another host.
    let is_address = || name == b"localhost" || str::from_utf8(name).is_ok_and(|text| text.parse::<IpAddr>().is_ok());
    let is_host = member.field().is_some_and(|field| &*field.name == "Host");
    is_public_field || is_host && is_address() || NAMES.iter().any(|public| public.as_bytes() == name)
}

impl fmt::Debug for Redactor<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Redactor").field("level", &self.level).finish_non_exhaustive()
    }
}
