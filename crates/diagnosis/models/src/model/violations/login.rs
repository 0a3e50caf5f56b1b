//! The steps of a login with SASL (KIP-43, KIP-152, KIP-368), and the nonces of SCRAM (RFC 5802).

use std::ops::RangeInclusive;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::Span;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::UNSUPPORTED_SASL_MECHANISM;

use super::charge::{API_KEY, Charge};
use super::figures::sasl_sequence::{
    ChangedMechanism, Expired, Mechanism, NoHandshake, RefusedMechanism, TooLow, Unannounced, WrongStep,
};
use super::negotiation::has_header;
use super::{Harm, Rule, Violations};
use crate::model::Citation;
use crate::observation::{Field, Observation, Scram, Text};

const fn rule(variant: &'static str, harm: Harm) -> Rule {
    Rule { finding: "sasl-sequence", variant, harm }
}

const NO_HANDSHAKE: Rule = rule("", Harm::Known);
const WRAPPED: Rule = rule("wrapped", Harm::IfRefused);
const UNANNOUNCED: Rule = rule("unannounced", Harm::IfRefused);
const BARE: Rule = rule("bare", Harm::Known);
const EARLY: Rule = rule("early", Harm::Known);
const CHANGED: Rule = rule("changed", Harm::Known);
const EXPIRED: Rule = rule("expired", Harm::Known);
const CLIENT_NONCE: Rule = rule("client-nonce", Harm::IfRefused);
const LISTED: Rule = rule("listed", Harm::Known);
const UNLISTED: Rule = rule("unlisted", Harm::None);
const LIFETIME: Rule = rule("lifetime", Harm::None);
const SERVER_NONCE: Rule = rule("server-nonce", Harm::IfRefused);
const ITERATIONS: Rule = rule("iterations", Harm::IfRefused);

/// The lowest number of iterations that RFC 5802 recommends.
const MIN_ITERATIONS: i64 = 4096;
/// Longer mechanisms and nonces aren't kept.
const MAX_TEXT: usize = 512;
/// How nonces start in a slice without names. They no longer contain each other.
const REDACTED: &[u8] = b"aaaa";

#[derive(Debug, Default)]
pub(super) struct Login {
    state: State,
    /// The mechanism of the last login that the broker has taken a token of.
    mechanism: Option<Text>,
    /// The last nonce of the current login.
    nonce: Option<Nonce>,
    session: Option<Session>,
    /// The broker's last answer to a step, which the client's next one has to agree with.
    answer: Option<Citation>,
}

#[derive(Debug)]
struct Nonce {
    /// The message of SCRAM that had the nonce.
    step: Scram,
    text: Text,
}

impl Nonce {
    fn of(message: &Observation<'_>) -> Option<Self> {
        let (step, text) = message.step()?.nonce.as_ref()?;
        if text.bytes.len() > MAX_TEXT || text.bytes.starts_with(REDACTED) {
            return None;
        }
        Some(Self { step: *step, text: text.clone() })
    }
}

/// The time for which a login is valid (KIP-368).
#[derive(Debug, Clone, Copy)]
struct Session {
    start: Time,
    lifetime: Duration,
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Unknown,
    /// There was no handshake.
    Fresh,
    Running {
        mechanism: Text,
        /// The version of the handshake.
        version: i16,
        /// Number of tokens that the client has sent.
        tokens: u8,
    },
    /// The broker has refused a step, and closes the connection for that.
    Failed,
}

/// How many tokens a client sends, at least and at most.
fn tokens_of(mechanism: &[u8]) -> RangeInclusive<u8> {
    match mechanism {
        b"PLAIN" => 1..=1,
        b"SCRAM-SHA-256" | b"SCRAM-SHA-512" => 2..=2,
        // The client acknowledges an error.
        b"OAUTHBEARER" => 1..=2,
        _ => 1..=u8::MAX,
    }
}

/// From version 1 of the handshake on, tokens are sent in `SaslAuthenticate` requests (KIP-152).
fn wraps_tokens(handshake_version: i16) -> bool {
    handshake_version > 0
}

impl Login {
    pub(super) fn new(is_new: bool) -> Self {
        Self { state: if is_new { State::Fresh } else { State::Unknown }, ..Self::default() }
    }

    pub(super) fn has_failed(&self) -> bool {
        matches!(self.state, State::Failed)
    }

    /// Returns what is wrong if the broker refuses the request.
    #[inline]
    pub(super) fn request(&mut self, request: &Observation<'_>, violations: &mut Violations) -> Option<Box<Charge>> {
        if request.framing.is_token || request.key == Some(ApiKey::SASL_AUTHENTICATE) {
            return self.token(request, violations);
        }
        let suspicion = self.interruption(request, violations);
        if request.key == Some(ApiKey::SASL_HANDSHAKE) {
            self.handshake(request, violations);
        }
        suspicion.or_else(|| self.expiry(request))
    }

    /// Checks a request that comes while the login still needs a token.
    #[inline]
    fn interruption(&mut self, request: &Observation<'_>, violations: &mut Violations) -> Option<Box<Charge>> {
        let State::Running { mechanism, version, tokens } = &self.state else { return None };
        if *tokens >= *tokens_of(&mechanism.bytes).start() {
            return None;
        }
        let name = mechanism.shown();
        let is_wrapped = wraps_tokens(*version);
        self.state = State::Unknown;
        if has_header(request) {
            return Some(Box::new(
                Charge::new(EARLY, request)
                    .contradicts(self.answer.clone())
                    .at(API_KEY)
                    .describe(Mechanism { mechanism: name }),
            ));
        }
        if is_wrapped && request.framing.is_whole && !request.is_decoded {
            // What was read as its header is a part of the token.
            Charge::of_any_api(BARE, request).describe(Mechanism { mechanism: name }).file(violations);
        }
        None
    }

    #[inline]
    fn expiry(&self, request: &Observation<'_>) -> Option<Box<Charge>> {
        let Session { start, lifetime } = self.session?;
        let age = request.time - start;
        if age <= lifetime {
            return None;
        }
        let charge = Charge::of_any_api(EXPIRED, request).describe(Expired { age, lifetime });
        Some(Box::new(charge.contradicts(self.answer.clone())))
    }

    fn handshake(&mut self, request: &Observation<'_>, violations: &mut Violations) {
        let asked = request.step().and_then(|step| step.choice.as_ref()).filter(|name| name.bytes.len() <= MAX_TEXT);
        if let Some((asked, earlier)) = asked.zip(self.mechanism.as_ref())
            && asked.bytes != earlier.bytes
        {
            let violation = violations.add_at(CHANGED, request, ("mechanism", asked.span));
            violation
                .describe(ChangedMechanism { mechanism: asked.shown(), earlier: earlier.shown() })
                .contradicts(self.answer.clone());
        }
        self.nonce = None;
        self.session = None;
        let running =
            |mechanism: &Text| State::Running { mechanism: mechanism.clone(), version: request.version, tokens: 0 };
        self.state = asked.map_or(State::Unknown, running);
    }

    /// Checks a token of the client: a bare one, or one in a `SaslAuthenticate` request.
    fn token(&mut self, request: &Observation<'_>, violations: &mut Violations) -> Option<Box<Charge>> {
        self.follow_client_nonce(request, violations);
        self.check_wrapping(request, violations);
        let lacks_handshake = match &mut self.state {
            State::Running { mechanism, tokens, .. } => {
                *tokens = tokens.saturating_add(1);
                *tokens > *tokens_of(&mechanism.bytes).end()
            }
            State::Fresh => true,
            State::Unknown | State::Failed => false,
        };
        if !lacks_handshake || request.framing.is_token {
            return None;
        }
        let is_again = !matches!(self.state, State::Fresh);
        Some(Box::new(Charge::new(NO_HANDSHAKE, request).at(API_KEY).describe(NoHandshake { is_again })))
    }

    /// Checks that a token has the form that the handshake has announced.
    fn check_wrapping(&self, request: &Observation<'_>, violations: &mut Violations) {
        let is_bare = request.framing.is_token;
        match &self.state {
            State::Running { version: 0, .. } if !is_bare => {
                violations.add_at(WRAPPED, request, API_KEY).contradicts(self.answer.clone()).describe(WrongStep {});
            }
            State::Running { mechanism, version, .. } if is_bare && wraps_tokens(*version) => {
                Charge::of_any_api(BARE, request).describe(Mechanism { mechanism: mechanism.shown() }).file(violations);
            }
            State::Fresh if is_bare => {
                let service = request.top().name(Field::Service);
                violations.add(UNANNOUNCED, request, None).describe(Unannounced {
                    service,
                    key_version: request.top().int(Field::KeyVersion),
                    is_legacy_login: service.is_some() && request.framing.is_first,
                });
            }
            _ => {}
        }
    }

    /// The client's final message has to repeat the server's nonce.
    fn follow_client_nonce(&mut self, request: &Observation<'_>, violations: &mut Violations) {
        let nonce = Nonce::of(request);
        if let Some(Nonce { step: Scram::ServerFirst, text: server }) = &self.nonce
            && let Some(Nonce { step: Scram::ClientFinal, text: client }) = &nonce
            // Older librdkafka repeats its part at the start, which `sasl-failure` explains if the broker minds.
            && !client.bytes.ends_with(&server.bytes)
        {
            let violation = violations.add_at(CLIENT_NONCE, request, nonce_spot(request, client));
            violation.contradicts(self.answer.clone()).describe(WrongStep {});
        }
        self.nonce = nonce;
    }

    /// The server's nonce has to start with the client's.
    fn follow_server_nonce(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        violations: &mut Violations,
    ) {
        let nonce = Nonce::of(response);
        if let Some(Nonce { step: Scram::ClientFirst, text: client }) = &self.nonce
            && let Some(Nonce { step: Scram::ServerFirst, text: server }) = &nonce
            && !server.bytes.starts_with(&client.bytes)
        {
            let violation = violations.add_at(SERVER_NONCE, response, nonce_spot(response, server));
            violation.contradicts(Citation::of(request)).describe(WrongStep {});
        }
        self.nonce = nonce;
    }

    #[inline]
    pub(super) fn response(response: &Observation<'_>, violations: &mut Violations) {
        let Some(step) = response.step() else { return };
        if let Some(lifetime) = response.top().get(Field::SessionLifetime).filter(|lifetime| lifetime.int() < 0)
            && !response.has(Field::Error)
        {
            violations.add(LIFETIME, response, Some(lifetime)).describe(TooLow { found: lifetime.int() });
        }
        if let Some((count, span)) = step.iterations.filter(|(count, _)| *count < MIN_ITERATIONS) {
            let path = format!("{}.iterations", token_field(response));
            violations.add_at(ITERATIONS, response, (path, span)).describe(TooLow { found: count });
        }
    }

    #[inline]
    pub(super) fn exchange(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        violations: &mut Violations,
    ) {
        match request.key {
            Some(ApiKey::SASL_HANDSHAKE) => self.mechanisms(request, response, violations),
            Some(ApiKey::SASL_AUTHENTICATE) => self.challenge(request, response, violations),
            None if request.framing.is_token => self.challenge(request, response, violations),
            _ => return,
        }
        self.answer = Some(Citation::of(response));
        if response.has(Field::Error) {
            *self = Self { state: State::Failed, ..Self::default() };
        } else if response.step().is_none() {
            *self = Self::default();
        }
    }

    /// Checks that a broker accepts exactly the mechanisms that it lists.
    fn mechanisms(&self, request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
        let Some((asked, step)) = request.step().and_then(|step| step.choice.as_ref()).zip(response.step()) else {
            return;
        };
        let is_listed = step.entries.iter().any(|entry| entry.name.bytes == asked.bytes);
        let violation = match response.top().get(Field::Error) {
            Some(error) if is_listed && error.int() == UNSUPPORTED_SASL_MECHANISM => {
                let is_again = self.mechanism.as_ref().is_some_and(|earlier| earlier.bytes == asked.bytes);
                violations
                    .add(LISTED, response, Some(error))
                    .describe(RefusedMechanism { mechanism: asked.shown(), is_again })
            }
            None if !is_listed => {
                let violation = match step.entries.first() {
                    Some(first) => violations.add_at(UNLISTED, response, ("mechanisms[0]", first.name.span)),
                    None => violations.add(UNLISTED, response, None),
                };
                violation.describe(Mechanism { mechanism: asked.shown() })
            }
            _ => return,
        };
        violation.contradicts(Citation::of(request));
    }

    /// Follows the broker's answer to a token.
    fn challenge(&mut self, request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
        self.follow_server_nonce(request, response, violations);
        if let State::Running { mechanism, tokens, .. } = &self.state
            && *tokens >= *tokens_of(&mechanism.bytes).start()
        {
            self.mechanism = Some(mechanism.clone());
        }
        let lifetime = response.top().get(Field::SessionLifetime).filter(|lifetime| lifetime.int() > 0);
        let lifetime = lifetime.map(|milliseconds| Duration::from_milliseconds(milliseconds.int()));
        self.session = lifetime.map(|lifetime| Session { start: response.time, lifetime });
    }
}

fn token_field(message: &Observation<'_>) -> &'static str {
    if message.framing.is_token { "token" } else { "authBytes" }
}

fn nonce_spot(message: &Observation<'_>, nonce: &Text) -> (String, Span) {
    (format!("{}.nonce", token_field(message)), nonce.span)
}
