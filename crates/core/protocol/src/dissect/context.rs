//! Facts about a message that aren't in its own bytes.

use crate::protocol::ApiKey;

/// Name of a SASL mechanism, protocol type or assignor, stored inline. All names known to Kafka fit.
pub type ShortName = arrayvec::ArrayString<32>;

/// What is known about a message from its request and from earlier messages on the connection. It determines how opaque
/// bytes are decoded. Unknown facts keep their default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct DecodeContext {
    /// SASL mechanism of the connection, from its last SaslHandshake request. Set for messages that carry tokens.
    pub mechanism: ShortName,
    /// Protocol type of the group, as in `consumer`.
    pub protocol_type: ShortName,
    /// Protocol that the group has chosen, as in `range`.
    pub protocol_name: ShortName,
    /// For a response to an Envelope request: API key and version of the enclosed request.
    pub enveloped_request: Option<(ApiKey, i16)>,
    /// For a Fetch request that doesn't name all topics of its session: the number of their list in
    /// [`TopicNames`](super::TopicNames).
    pub session_topics: Option<u16>,
    /// The message may be a misidentified SASL token, so it may hold secrets even if its layout has none or is unknown.
    pub may_hold_secrets: bool,
}

impl DecodeContext {
    /// Whether nothing is known.
    #[inline]
    pub fn is_empty(&self) -> bool {
        let Self { mechanism, protocol_type, protocol_name, enveloped_request, session_topics, may_hold_secrets } =
            self;
        [mechanism, protocol_type, protocol_name].iter().all(|name| name.is_empty())
            && enveloped_request.is_none()
            && session_topics.is_none()
            && !may_hold_secrets
    }
}

/// Converts text to a name. Returns an empty name if the text is too long or not visible ASCII.
pub fn short_name(text: &[u8]) -> ShortName {
    let text = str::from_utf8(text).ok().filter(|text| text.bytes().all(|byte| byte.is_ascii_graphic()));
    text.and_then(|text| ShortName::from(text).ok()).unwrap_or_default()
}
