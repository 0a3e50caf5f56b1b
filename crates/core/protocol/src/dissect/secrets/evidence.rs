//! The evidence on which bytes outside of secret fields are withheld.

use super::Probe;
use super::client_id::is_client_id;
use super::lookalike::{find_broker_token, find_token, is_one_value, is_token};
use super::responses::{fits_response_of_log, fits_response_with_secret, has_token_in_place};
use super::shapes::{
    MAX_STRAY_BYTES, after_client_id, contains_request_with_secrets, cuts_request_with_secrets, fits_exactly,
    has_token_in_header, is_bare_token, is_body_with_secret, is_headless_body_with_secret, may_have_secret,
    names_mechanism, possible_bodies, starts_with_header, starts_with_next_response, starts_with_text, without_size,
};
use crate::dissect::metadata_log::is_response_of_log;
use crate::dissect::{DecodeContext, DecodeOptions, Marks, MessageLayout, RequestHead, Visitor, dissect};
use crate::protocol::{ApiKey, Catalog, Side};
use crate::wire;

/// Why bytes may be a secret, although they aren't in a field for one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SecretEvidence {
    /// The request is malformed, and its API carries secrets.
    ApiWithSecrets,
    /// They are a message of an unknown API, which may carry secrets.
    UnknownApi,
    /// The connection's login expects a token in their place.
    TokenExpected,
    /// They parse as a SASL token.
    Token,
    /// They parse as a request with a secret.
    OtherRequest,
    /// They parse as a response with a secret, and not as the response to their request.
    OtherResponse,
    /// The frame has no header, and parses as a SASL token or comes where the login expects one.
    BareToken,
    /// Even the header may be a part of a secret: it is missing, is text, or isn't this client's and is next to a secret.
    FalseHeader,
}

/// What the earlier requests of a connection say about the next one.
#[derive(Debug, Clone, Copy, Default)]
pub struct Circumstances<'a> {
    /// The client is in the middle of a SASL login.
    pub is_token_due: bool,
    /// The last token has no answer yet, so the login may need another one.
    pub is_token_unanswered: bool,
    /// The previous request may have had a secret, and a size that was too small.
    pub follows_cut_secret: bool,
    /// The client id of the first request.
    pub client_id: Option<&'a [u8]>,
}

impl SecretEvidence {
    /// Looks for evidence that a request has a secret in an unknown place.
    pub fn in_request(
        catalog: &Catalog,
        layout: &MessageLayout<'_>,
        frame: &[u8],
        circumstances: Circumstances<'_>,
    ) -> Option<Self> {
        let request = Request { catalog, layout, frame, message: without_size(layout, frame), circumstances };
        if fits_exactly(layout, frame) {
            return request.in_fitting_body();
        }
        if request.is_bare_token() {
            return Some(Self::BareToken);
        }
        if layout.truncated == 0 && is_headless_body_with_secret(catalog, request.message) {
            return Some(Self::FalseHeader);
        }
        let in_body = request.in_unfitting_body();
        if request.has_false_header(in_body.is_some()) { Some(Self::FalseHeader) } else { in_body }
    }

    /// Looks for evidence that a response has a secret that its supposed request doesn't account for.
    #[cold]
    pub fn in_response(catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) -> Option<Self> {
        let message = without_size(layout, frame);
        // The policy already covers the secrets that its own layout has.
        let key = layout.body.filter(|body| body.has_secrets()).and_then(|body| body.api_key).map(ApiKey);
        // A bare token has no header, and no request that it could contradict.
        layout.header?;
        let expects_token = key == Some(ApiKey::SASL_AUTHENTICATE);
        if fits_exactly(layout, frame) {
            // A token and the zeros around it also pass for a name and numbers, as in JoinGroup.
            return (!expects_token && has_token_in_place(message)).then_some(Self::Token);
        }
        if !expects_token && find_broker_token(message).is_some() {
            return Some(Self::Token);
        }
        let fits_other = || {
            fits_response_with_secret(catalog, message, key)
                || !is_response_of_log(layout, frame) && fits_response_of_log(catalog, message)
        };
        (layout.truncated == 0 && fits_other()).then_some(Self::OtherResponse)
    }

    /// Looks for evidence in bytes of a request that belong to no known field.
    pub(super) fn in_undecoded(catalog: &Catalog, bytes: &[u8]) -> Option<Self> {
        if is_token(bytes) {
            Some(Self::Token)
        } else {
            contains_request_with_secrets(catalog, bytes).then_some(Self::OtherRequest)
        }
    }

    /// Looks for evidence in the bytes after a message. If its size is too large, they are the next one.
    pub(super) fn in_surplus(layout: &MessageLayout<'_>, frame: &[u8], surplus: &[u8]) -> Option<Self> {
        let is_handshake = layout.body.is_some_and(|body| body.api_key == Some(ApiKey::SASL_HANDSHAKE.0));
        if is_handshake && surplus.len() > MAX_STRAY_BYTES && surplus.starts_with(&[0, 0]) {
            return Some(Self::TokenExpected);
        }
        let is_response =
            layout.side == Side::Response && starts_with_next_response(without_size(layout, frame), surplus);
        is_response.then_some(Self::UnknownApi)
    }

    /// Whether the header of the message may be shown.
    pub fn spares_header(self) -> bool {
        !matches!(self, Self::BareToken | Self::FalseHeader)
    }

    /// Notes the evidence in the layout of a message, so that no visitor receives its body by accident.
    pub fn seal(self, layout: &mut MessageLayout<'_>) {
        layout.marks = layout.marks.with(Marks::SEALED, true);
        if !self.spares_header() {
            layout.header = None;
            layout.body = None;
        }
    }
}

/// A request that is examined.
struct Request<'a> {
    catalog: &'a Catalog,
    layout: &'a MessageLayout<'a>,
    frame: &'a [u8],
    /// The frame without its size.
    message: &'a [u8],
    circumstances: Circumstances<'a>,
}

impl Request<'_> {
    /// All lengths are right. But a token also fits the few other APIs whose body is a single value.
    fn in_fitting_body(&self) -> Option<SecretEvidence> {
        let body = self.body();
        match self.key()? {
            ApiKey::SASL_AUTHENTICATE => None,
            ApiKey::SASL_HANDSHAKE if names_mechanism(body) => None,
            ApiKey::ENVELOPE if !self.is_in_step() => Some(SecretEvidence::ApiWithSecrets),
            _ if self.circumstances.is_token_due => {
                let may_be_token = is_one_value(body, 0) || find_token(body).is_some() || !self.is_in_step();
                may_be_token.then_some(SecretEvidence::TokenExpected)
            }
            _ => (is_one_value(body, 0) && find_token(body).is_some()).then_some(SecretEvidence::Token),
        }
    }

    /// The request is malformed, incomplete, or of an unknown API or version.
    fn in_unfitting_body(&self) -> Option<SecretEvidence> {
        let missing = self.layout.truncated;
        if self.key() == Some(ApiKey::SASL_AUTHENTICATE) {
            let is_in_own_field = self.is_in_step() && (missing == 0 || is_one_value(self.body(), missing));
            return (!is_in_own_field).then_some(SecretEvidence::ApiWithSecrets);
        }
        if self.circumstances.is_token_due || self.circumstances.is_token_unanswered && missing == 0 {
            return Some(SecretEvidence::TokenExpected);
        }
        if possible_bodies(self.message).any(is_token) {
            return Some(SecretEvidence::Token);
        }
        if missing == 0 && possible_bodies(self.message).any(|body| is_body_with_secret(self.catalog, body)) {
            return Some(SecretEvidence::OtherRequest);
        }
        if cuts_request_with_secrets(self.catalog, self.layout, self.message) {
            return Some(SecretEvidence::OtherRequest);
        }
        (self.carries_secrets() && !self.is_in_step()).then_some(SecretEvidence::ApiWithSecrets)
    }

    fn is_bare_token(&self) -> bool {
        let is_token = || self.circumstances.is_token_due || is_bare_token(self.frame);
        !starts_with_header(self.message) && is_token() || has_token_in_header(self.message, self.layout.truncated)
    }

    fn has_false_header(&self, has_secret_body: bool) -> bool {
        if !starts_with_header(self.message) && starts_with_text(self.message) {
            return true;
        }
        let own = RequestHead::read(self.message).map(|head| head.client_id);
        let usual = self.circumstances.client_id;
        if self.circumstances.follows_cut_secret && own != Some(usual) {
            return true;
        }
        // With a wrong length, the client id may go on into the secret and still look like a name.
        let is_other_name = |(own, usual): (&[u8], &[u8])| is_client_id(own) && !usual.starts_with(own);
        has_secret_body && own.flatten().zip(usual).is_some_and(is_other_name)
    }

    fn carries_secrets(&self) -> bool {
        match self.layout.body {
            Some(plan) => may_have_secret(plan, self.message),
            None => self.key().is_some_and(|key| self.catalog.has_secrets(key, Side::Request)),
        }
    }

    fn key(&self) -> Option<ApiKey> {
        wire::read(self.message, wire::int16).map(ApiKey)
    }

    fn body(&self) -> &[u8] {
        after_client_id(self.message).unwrap_or_default()
    }

    /// Whether the decoder finds each captured value in its own field.
    fn is_in_step(&self) -> bool {
        if self.layout.body.is_none() || self.layout.marks.has(Marks::UNSIZED) {
            return false;
        }
        // The mechanism is left out, because a token that breaks its grammar is still in its own field.
        let layout =
            MessageLayout { has_size: false, context: DecodeContext::default(), marks: Marks::NONE, ..*self.layout };
        let mut probe = Probe::new(Some(DecodeOptions::new(self.catalog)));
        dissect::<dyn Visitor>(&layout, self.message, &mut probe);
        !probe.is_out_of_step
    }
}
