//! The values of the fields that are known without decoding a message.

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::Message;

use super::Field;

impl Field {
    pub fn tells_legs_apart(&self) -> bool {
        matches!(self, Self::Forwarded | Self::Connection)
    }

    /// Durations are in nanoseconds.
    #[inline]
    pub fn number_in(&self, message: &Message<'_, '_>) -> Option<i64> {
        let request = message.request.as_ref();
        match self {
            Self::Index => Some(message.index.cast_signed()),
            Self::Size => i64::try_from(message.size()).ok(),
            Self::Side => Some((message.side() == Side::Response).into()),
            Self::Api => message.key().map(|key| key.0.into()),
            Self::Version => message.version().map(i64::from),
            Self::CorrelationId => message.correlation().map(i64::from),
            Self::Connection => i64::try_from(message.connection.0).ok(),
            Self::Latency => message.latency(),
            Self::Queued => request?.queued(),
            Self::Waited => request?.waited(),
            Self::Delay => request?.delay(),
            Self::Transfer => request?.transfer(),
            Self::RoundTrip => request?.round_trip(),
            Self::ProxyTime => message.proxy_time(),
            Self::Wireshark(field) => field.number_in(message),
            _ => None,
        }
    }

    #[inline]
    pub fn flag_in(&self, message: &Message<'_, '_>) -> Option<bool> {
        Some(match self {
            Self::Tls => message.tls.is_some(),
            Self::Replicated => message.is_replication(),
            Self::Forwarded => message.is_forwarded(),
            Self::Gap => message.missing > 0 || message.follows_gap(),
            Self::Guessed => message.inferred,
            Self::Assumed => message.assumed_version.is_some(),
            _ => return None,
        })
    }
}
