//! Masks the secrets that brokers repeat, in a recording that is written while messages arrive.
//!
//! A slice searches everything for secrets. A recording can't afford to decompress all records, and would be useless if
//! a password that is part of a name or member id changed it in some messages. So only the error texts and unexplained
//! parts of responses are masked.

use std::sync::Arc;

use kafkascope_protocol::dissect::{DecodeOptions, Member, Part, Span, Value, Visitor, dissect};
use kafkascope_protocol::protocol::{Field, Plan, Side};
use kafkascope_traffic::conversation::Message;

use super::redact::{Level, Redactor, scrub};
use super::secrets::Secrets;

/// Each login with SCRAM or OAUTHBEARER has new secrets, so old ones have to be forgotten. This is about 1,000 logins.
const MAX_RECENT_PARTS: usize = 1 << 16;

/// Remembers the latest secrets of all connections.
pub struct Echoes<'p> {
    decoding: DecodeOptions<'p>,
    /// Has the recent secrets.
    learner: Redactor<'p>,
    older: Arc<Secrets>,
}

impl<'p> Echoes<'p> {
    pub fn new(decoding: DecodeOptions<'p>) -> Self {
        let decoding = DecodeOptions { show_secrets: false, decoders: None, ..decoding };
        Self { decoding, learner: Redactor::new(decoding, Level::Secrets), older: Arc::default() }
    }

    /// Learns the secrets of a message, and masks those that it repeats in `redacted`, a copy of its frame.
    pub fn mask(&mut self, message: &Message<'_, 'p>, redacted: &mut [u8]) {
        if message.layout.body.is_some_and(Plan::has_records) && message.side() == Side::Response {
            // Fetch responses have no error texts.
            return;
        }
        if message.layout.context.may_hold_secrets || message.layout.body.is_some_and(Plan::has_secrets) {
            if self.learner.secrets.len() >= MAX_RECENT_PARTS {
                self.older = std::mem::take(&mut self.learner.secrets);
            }
            self.learner.learn(message);
        }
        if message.side() == Side::Request {
            return;
        }
        for secrets in [&self.learner.secrets, &self.older] {
            if secrets.find(redacted, 0).is_some() {
                let mut texts = Texts { options: self.decoding, secrets, frame: redacted };
                dissect::<dyn Visitor<'p>>(&message.layout, message.frame, &mut texts);
            }
        }
    }
}

/// Masks secrets in error texts and in bytes that belong to no known field.
struct Texts<'t, 'p> {
    options: DecodeOptions<'p>,
    secrets: &'t Secrets,
    frame: &'t mut [u8],
}

impl Texts<'_, '_> {
    /// Searches the last bytes of a span.
    fn scrub(&mut self, span: Span, length: usize) {
        let end = span.end() as usize;
        if let Some(bytes) = self.frame.get_mut(end.saturating_sub(length)..end).filter(|_| span.buffer == 0) {
            scrub(self.secrets, bytes);
        }
    }
}

impl<'p> Visitor<'p> for Texts<'_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        let is_error_text = |field: &Field| field.name.contains("Error") || &*field.name == "StatusDetail";
        if let Value::String(Some(bytes)) = value
            && member.field().is_some_and(is_error_text)
        {
            self.scrub(span, bytes.len());
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if let Part::UnknownTag(_, bytes) | Part::Undecoded(bytes) | Part::Trailing(bytes) = part {
            self.scrub(span, bytes.len());
        }
    }
}
