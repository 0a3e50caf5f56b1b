//! Keeps the bytes of secrets from being read as sizes, headers and fields of other requests.

use kafkascope_protocol::dissect::{
    MAX_TOKEN, MessageLayout, RequestHead, Screening, is_bare_token, is_client_id, screen_request, starts_with_header,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog};

use super::KafkaConnection;
use crate::conversation::client_id::StoredId;
use crate::conversation::detect::Detection;

impl KafkaConnection {
    /// Decides what may be shown of a request.
    #[inline]
    pub(super) fn screen(&self, catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) -> Screening {
        // These are most requests. No token fits their layouts, and the decoder looks for one in those that don't fit.
        let key = layout.body.and_then(|body| body.api_key).map(ApiKey);
        if matches!(key, Some(ApiKey::PRODUCE | ApiKey::FETCH)) && !self.context.may_authenticate() {
            return Screening::Harmless;
        }
        match screen_request(catalog, layout, frame, self.context.is_token_due()) {
            Screening::Sealed if self.has_new_client_id(frame) => Screening::Headless,
            screening => screening,
        }
    }

    /// Whether a request would show other text as its client id than the first one did. That may be a part of its secret.
    fn has_new_client_id(&self, frame: &[u8]) -> bool {
        let own = frame.get(4..).and_then(RequestHead::read).and_then(|head| head.client_id);
        let first = self.client_ids.get(&StoredId::First);
        own.zip(first).is_some_and(|(own, first)| is_client_id(own) && !first.starts_with(own))
    }

    /// Fails unless a request can start with these bytes, whose first four are `size`. After a request with a secret and
    /// a size that is too small, they are the rest of that secret.
    #[inline]
    pub(super) fn rule_out_secret(&self, bytes: &[u8], size: u32) -> Result<(), Detection> {
        /// The size, the API key and the version.
        const NEEDED: usize = 8;
        // The size of a token starts with two bytes that aren't text.
        let may_be_in_login = self.context.may_authenticate() && size as usize > MAX_TOKEN;
        if !self.follows_sealed && !may_be_in_login {
            return Ok(());
        }
        // The end of a text, and then the next request, would pass for a request of 512 MiB or more.
        if size >> 24 >= u32::from(b' ') {
            return Err(Detection::No);
        }
        match bytes.get(4..) {
            _ if bytes.len() < NEEDED => Err(Detection::NeedMore(NEEDED)),
            Some(message) if starts_with_header(message) => self.expect_same_client(message, size),
            _ if is_bare_token(bytes) => Ok(()),
            _ => Err(Detection::No),
        }
    }

    /// After a sealed request, fails if a header has another client id than the first request had. The numbers and lengths
    /// in the rest of the sealed request easily pass for an API key and a version.
    fn expect_same_client(&self, message: &[u8], size: u32) -> Result<(), Detection> {
        /// Where the client id starts, after its length.
        const CLIENT_ID: usize = 10;
        if !self.follows_sealed || size as usize <= CLIENT_ID {
            return Ok(());
        }
        let first = self.client_ids.get(&StoredId::First).filter(|id| !id.is_empty() && is_client_id(id));
        let Some(first) = first else { return Ok(()) };
        let Some((&[.., high, low], id @ [_, ..])) = message.split_first_chunk::<CLIENT_ID>() else {
            return Err(Detection::NeedMore(4 + CLIENT_ID + 1));
        };
        // The capture may have cut off either id.
        let is_same = i16::from_be_bytes([high, low]) > 0 && id.iter().zip(first).all(|(own, first)| own == first);
        if is_same { Ok(()) } else { Err(Detection::No) }
    }
}
