//! Masks the secrets that a broker repeats in its error messages.
//!
//! Only a connection knows which text is such a copy, and a message may be decoded long after its connection has ended. So
//! the copy is masked in the frame itself, before anything else gets that frame. No output, filter or search can then
//! show it.

use std::ops::Range;

use super::set::SecretSet;
use crate::dissect::{
    DecodeOptions, Fault, FaultKind, Interest, MASK, Marks, Member, MessageLayout, NullVisitor, Part, Span, Value,
    Visitor, dissect, range_or_all,
};
use crate::protocol::{Catalog, Field, FieldRole, Plan, Secret, Side};
use crate::wire::frame::response_body_offset;

/// Bytes of secrets after which a generation is full.
const GENERATION_BYTES: usize = 64 << 10;
/// Bytes of secrets that are learned from one message.
const MAX_BYTES_OF_MESSAGE: usize = 256 << 10;
/// The first generation stays, because it has the login. Of the others, only the latest two do.
const GENERATIONS: usize = 3;

/// The secrets of a connection so far.
#[derive(Debug, Default)]
pub struct KnownSecrets {
    generations: Vec<Generation>,
}

#[derive(Default)]
struct Generation {
    bytes: usize,
    /// Most connections never get an error message, so secrets are only added to the set when one arrives.
    waiting: Vec<Box<[u8]>>,
    set: SecretSet,
}

impl KnownSecrets {
    /// Learns the secrets of the next message. If it repeats some, returns a masked copy of its frame, which needs
    /// [`Marks::MASKED_ECHO`].
    #[inline]
    pub fn conceal<'p>(&mut self, catalog: &'p Catalog, layout: &MessageLayout<'p>, frame: &[u8]) -> Option<Vec<u8>> {
        if has_own_secrets(layout) {
            self.learn(catalog, layout, frame);
        }
        if self.generations.is_empty() || layout.side == Side::Request {
            return None;
        }
        self.mask(catalog, layout, frame)
    }

    #[cold]
    fn learn<'p>(&mut self, catalog: &'p Catalog, layout: &MessageLayout<'p>, frame: &[u8]) {
        // Lists of configurations are long, and brokers leave out their sensitive values.
        let has_credentials = |body: &Plan| body.fields().iter().any(|field| field.secret == Secret::Always);
        if layout.side == Side::Response && !layout.body.is_some_and(has_credentials) {
            return;
        }
        // The secret of a sealed request is mostly still in its own field.
        let layout = MessageLayout { marks: layout.marks.without(Marks::SEALED), ..*layout };
        let takes_undecoded = layout.side == Side::Request;
        let mut learner = Learner { options: options(catalog), frame, takes_undecoded, secrets: Vec::new(), bytes: 0 };
        dissect::<dyn Visitor<'p>>(&layout, frame, &mut learner);
        if learner.secrets.is_empty() {
            return;
        }
        if self.generations.last().is_none_or(|last| last.bytes >= GENERATION_BYTES) {
            if self.generations.len() == GENERATIONS {
                self.generations.remove(1);
            }
            self.generations.push(Generation::default());
        }
        if let Some(last) = self.generations.last_mut() {
            last.bytes += learner.bytes;
            last.waiting.append(&mut learner.secrets);
        }
    }

    #[inline(never)]
    fn mask<'p>(&mut self, catalog: &'p Catalog, layout: &MessageLayout<'p>, frame: &[u8]) -> Option<Vec<u8>> {
        let has_records = layout.body.is_some_and(Plan::has_records);
        let has_error_texts = has_own_secrets(layout) || layout.body.is_some_and(Plan::has_error_texts);
        if has_records && !has_error_texts {
            return None;
        }
        let mut places = Places {
            options: has_own_secrets(layout).then(|| options(catalog)),
            interest: if has_error_texts { Interest::All } else { Interest::None },
            // Unexplained bytes may be batches, whose checksums must stay right.
            takes_unexplained: !has_records,
            texts: Vec::new(),
            is_out_of_step: false,
        };
        dissect::<dyn Visitor<'p>>(layout, frame, &mut places);
        // After a wrong length, an error message can be read as any other fields.
        if places.is_out_of_step && !has_records && !has_own_secrets(layout) {
            let body = response_body_offset(layout.has_size)..frame.len();
            let masked = self.mask_in(frame, &[body])?;
            let is_still_malformed = !dissect::<dyn Visitor<'p>>(layout, &masked, &mut NullVisitor).is_exact();
            if is_still_malformed {
                return Some(masked);
            }
        }
        self.mask_in(frame, &places.texts)
    }

    /// A copy of a frame without the secrets in some places. `None` if there are none.
    fn mask_in(&mut self, frame: &[u8], places: &[Range<usize>]) -> Option<Vec<u8>> {
        if places.is_empty() {
            return None;
        }
        let mut masked = None;
        for Generation { waiting, set, .. } in &mut self.generations {
            waiting.drain(..).for_each(|secret| set.add(&secret));
            for place in places {
                let (start, text) = frame.get(place.clone()).map_or((0, frame), |text| (place.start, text));
                for word in set.words_with_secrets(text) {
                    let copy = masked.get_or_insert_with(|| frame.to_vec());
                    range_or_all(copy, start + word.start..start + word.end).fill(MASK);
                }
            }
        }
        masked
    }
}

#[inline]
fn has_own_secrets(layout: &MessageLayout<'_>) -> bool {
    layout.context.may_hold_secrets || layout.body.is_some_and(Plan::has_secrets)
}

/// Whether a text is what Kafka says to every wrong login. It repeats nothing, and masking a word of it would reveal a
/// password such as `password`.
fn is_fixed_refusal(text: &[u8]) -> bool {
    const BEFORE_MECHANISM: &[u8] =
        b"Authentication failed during authentication due to invalid credentials with SASL mechanism ";
    const MECHANISMS: [&[u8]; 5] = [b"PLAIN", b"SCRAM-SHA-256", b"SCRAM-SHA-512", b"OAUTHBEARER", b"GSSAPI"];
    text == b"Authentication failed: Invalid username or password"
        || text.strip_prefix(BEFORE_MECHANISM).is_some_and(|mechanism| MECHANISMS.contains(&mechanism))
}

/// Decodes tokens and enclosed messages, but not the records of applications.
fn options(catalog: &Catalog) -> DecodeOptions<'_> {
    DecodeOptions::new(catalog).ignoring_batches()
}

/// The last bytes of a span, unless it is in decompressed data.
fn tail(span: Span, length: usize) -> Option<Range<usize>> {
    let end = span.end() as usize;
    (span.buffer == 0 && length >= SecretSet::MIN_LENGTH).then_some(end.saturating_sub(length)..end)
}

/// Collects what the decoder withholds as secret.
struct Learner<'f, 'p> {
    options: DecodeOptions<'p>,
    frame: &'f [u8],
    takes_undecoded: bool,
    secrets: Vec<Box<[u8]>>,
    bytes: usize,
}

impl<'f> Learner<'f, '_> {
    /// The last bytes of a span, or the whole frame if they aren't in it.
    fn tail(&self, span: Span, length: u32) -> Option<&'f [u8]> {
        tail(span, length as usize).map(|range| self.frame.get(range).unwrap_or(self.frame))
    }

    fn add(&mut self, secret: &[u8]) {
        let secret = secret.get(..MAX_BYTES_OF_MESSAGE - self.bytes).unwrap_or(secret);
        if secret.len() >= SecretSet::MIN_LENGTH {
            self.bytes += secret.len();
            self.secrets.push(secret.into());
        }
    }

    /// Brokers quote the tokens that they can't parse. Any text in them may be the password.
    fn add_texts(&mut self, token: &[u8]) {
        token.split(u8::is_ascii_control).for_each(|text| self.add(text));
    }
}

impl<'p> Visitor<'p> for Learner<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        let (Value::Withheld(length), Member::Field(field)) = (value, member) else { return };
        if field.secret == Secret::No {
            return;
        }
        let Some(secret) = self.tail(span, length) else { return };
        // A token is one value if its mechanism is unknown. The set finds the password in one of PLAIN.
        let is_plain = || !secret.ends_with(&[0]) && secret.split(|byte| *byte == 0).count() == 3;
        if field.role == FieldRole::Payload && self.takes_undecoded && !is_plain() {
            self.add_texts(secret);
        }
        self.add(secret);
    }

    fn withheld(&mut self, _: Part<'static>, span: Span) {
        if self.takes_undecoded
            && let Some(bytes) = self.tail(span, span.len)
        {
            self.add_texts(bytes);
        }
    }
}

/// Finds where a response may show an error message.
struct Places<'p> {
    options: Option<DecodeOptions<'p>>,
    interest: Interest,
    takes_unexplained: bool,
    texts: Vec<Range<usize>>,
    is_out_of_step: bool,
}

impl<'p> Visitor<'p> for Places<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.options
    }

    fn interest(&self) -> Interest {
        self.interest
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        if let Value::String(Some(text)) = value
            && member.field().is_some_and(Field::is_error_text)
            && !is_fixed_refusal(text)
        {
            self.texts.extend(tail(span, text.len()));
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if let Part::UnknownTag(_, bytes) | Part::Undecoded(bytes) | Part::Trailing(bytes) = part
            && self.takes_unexplained
        {
            self.texts.extend(tail(span, bytes.len()));
        }
    }

    fn fault(&mut self, fault: &Fault) {
        self.is_out_of_step |= fault.kind.is_mistake() && !matches!(fault.kind, FaultKind::Null);
    }
}

/// Without the secrets.
impl std::fmt::Debug for Generation {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Generation").field("bytes", &self.bytes).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The error message of a refused login, after these passwords were sent.
    fn refusal(passwords: &[String], text: &str) -> String {
        let catalog = Catalog::builtin();
        let layout =
            |name, side| MessageLayout { body: catalog.plan(name, 0), has_size: false, ..MessageLayout::unknown(side) };
        let mut secrets = KnownSecrets::default();
        for password in passwords {
            let token = format!("\0alice\0{password}");
            secrets.conceal(&catalog, &layout("SaslToken", Side::Request), token.as_bytes());
        }
        assert!(secrets.generations.len() <= GENERATIONS);
        let body = [&[0, 58, 0, text.len() as u8], text.as_bytes(), &[0; 4]].concat();
        let body =
            secrets.conceal(&catalog, &layout("SaslAuthenticateResponse", Side::Response), &body).unwrap_or(body);
        String::from_utf8(body[4..4 + text.len()].to_vec()).unwrap()
    }

    #[test]
    fn remembers_the_first_and_the_latest_secrets() {
        let passwords: Vec<String> = (10_000..30_000).map(|number| format!("secret-{number}")).collect();
        assert_eq!(
            refusal(&passwords, "secret-10000 secret-29999 secret-99999"),
            "************ ************ secret-99999"
        );
    }

    #[test]
    fn keeps_short_secrets_and_the_fixed_words_of_kafka() {
        assert_eq!(refusal(&["admin".into()], "no user admin"), "no user admin");
        let fixed = "Authentication failed: Invalid username or password";
        assert_eq!(refusal(&["password".into()], fixed), fixed);
        assert_eq!(refusal(&["password".into()], "refused: password"), "refused: ********");
    }
}
