//! How far a client has got from connecting to its actual work.

use kafkascope_protocol::protocol::ApiKey;

/// The furthest that a client has got on a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Progress {
    /// The client got no response.
    None,
    /// Only ApiVersions or a login was answered.
    Greeted,
    /// The client got responses that only prepare its work, such as Metadata.
    Informed,
    /// The client got any other response, or has produced with `acks=0`.
    Working,
}

impl Progress {
    /// What a response of this API shows.
    pub fn of(key: Option<ApiKey>) -> Self {
        match key {
            None | Some(ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE) => Self::Greeted,
            Some(
                ApiKey::METADATA
                | ApiKey::FIND_COORDINATOR
                | ApiKey::INIT_PRODUCER_ID
                | ApiKey::GET_TELEMETRY_SUBSCRIPTIONS
                | ApiKey::PUSH_TELEMETRY,
            ) => Self::Informed,
            Some(_) => Self::Working,
        }
    }
}
