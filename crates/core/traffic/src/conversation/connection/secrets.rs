//! What a connection contributes to the policy for secrets: its login, its previous request, and its secrets.

use kafkascope_protocol::dissect::{
    Circumstances, MAX_TOKEN, MessageLayout, SecretEvidence, find_broker_token, has_token_in_place, is_bare_token,
    is_masked, starts_with_header,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog};

use super::KafkaConnection;
use crate::conversation::client_id::StoredId;
use crate::conversation::detect::Detection;
use crate::conversation::shared::Shared;

/// Whether the previous request may have had a secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Preceding {
    Harmless,
    /// It may have had a secret. If that is a bare token, nothing confirms its size.
    Secret,
    /// It may have had a secret and didn't fit its size, so the next bytes may be the rest of that secret.
    CutSecret,
}

/// Seals a response with a SASL token that its API doesn't account for. It may fit that API, and the decoder only examines
/// the responses that don't.
#[inline]
pub(super) fn seal_misplaced_token(catalog: &Catalog, layout: &mut MessageLayout<'_>, frame: &[u8]) {
    if frame.get(4..).is_some_and(has_token_in_place)
        && let Some(evidence) = SecretEvidence::in_response(catalog, layout, frame)
    {
        evidence.seal(layout);
        layout.context.may_hold_secrets = true;
    }
}

/// Whether a frame is a broker's token without a header, or one that a slice has masked. Its first bytes would pass for a
/// correlation id.
pub(super) fn is_broker_token(frame: &[u8]) -> bool {
    frame.get(4..).is_some_and(|token| find_broker_token(token) == Some(0) || is_masked(token))
}

impl KafkaConnection {
    /// Learns the secrets of a message, and returns a masked copy of its frame if it repeats any of the connection's.
    #[inline]
    pub(super) fn mask_echoes<'p, S: ?Sized>(
        &mut self,
        shared: &Shared<'p, S>,
        layout: &MessageLayout<'p>,
        frame: &[u8],
    ) -> Option<Vec<u8>> {
        if shared.options.show_secrets || shared.only_learns_names {
            return None;
        }
        self.secrets.conceal(shared.catalog, layout, frame)
    }

    /// Looks for evidence that a request has a secret in an unknown place.
    #[inline]
    pub(super) fn evidence(
        &self,
        catalog: &Catalog,
        layout: &MessageLayout<'_>,
        frame: &[u8],
    ) -> Option<SecretEvidence> {
        // These are most requests. No token fits their layouts, and the decoder examines those that don't fit.
        let key = layout.body.and_then(|body| body.api_key).map(ApiKey);
        // A body without a header starts with a count, which looks like Produce in an old version.
        let is_old = layout.body.is_some_and(|body| body.version < 3);
        if matches!(key, Some(ApiKey::PRODUCE | ApiKey::FETCH)) && !is_old && !self.is_next_to_secret() {
            return None;
        }
        let circumstances = Circumstances {
            is_token_due: self.context.is_token_due(),
            is_token_unanswered: self.context.is_token_unanswered,
            follows_cut_secret: self.preceding == Preceding::CutSecret,
            client_id: self.client_ids.get(&StoredId::First),
        };
        SecretEvidence::in_request(catalog, layout, frame, circumstances)
    }

    /// Whether the client has just sent a secret, or is about to.
    #[inline]
    pub(super) fn is_next_to_secret(&self) -> bool {
        self.preceding != Preceding::Harmless || self.context.is_token_due()
    }

    /// Next to a secret, fails unless a request header or a token follows `size`, as in every valid frame. Otherwise
    /// characters of the secret would be shown as the size of a message.
    #[cold]
    pub(super) fn expect_frame(&self, bytes: &[u8], size: u32) -> Result<(), Detection> {
        /// The size, the API key and the version.
        const NEEDED: usize = 8;
        // A token can have any content, but its size starts with two bytes that aren't text.
        if self.preceding != Preceding::CutSecret && size as usize <= MAX_TOKEN {
            return Ok(());
        }
        // The end of a text, and then the next request, would pass for a request of 512 MiB or more.
        if size >> 24 >= u32::from(b' ') {
            return Err(Detection::No);
        }
        if bytes.len() < NEEDED {
            return Err(Detection::NeedMore(NEEDED));
        }
        if bytes.get(4..).is_some_and(starts_with_header) || is_bare_token(bytes) { Ok(()) } else { Err(Detection::No) }
    }
}
