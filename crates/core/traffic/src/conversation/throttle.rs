//! The time for which a quota holds up the requests of a connection.
//!
//! Since Kafka 2.0 (KIP-219), a broker responds at once, and then reads nothing from the connection for the throttle time
//! of that response. It does so for all APIs, versions and quotas. Older brokers hold back the response instead.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::MessageLayout;
use kafkascope_protocol::protocol::{Field, Plan};

use super::context::leading_int;

const FIELD: &str = "ThrottleTimeMs";
/// A response starts with its size and its correlation id.
const BODY_START: usize = 8;

/// What a response says about quotas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Throttle {
    None,
    /// The throttle time in nanoseconds.
    For(i64),
    /// The response can't be read that far.
    Unknown,
}

/// Whether the broker has stopped reading from the connection after a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mute {
    Off,
    Until(Time),
    Unknown,
}

impl Throttle {
    #[inline]
    pub(super) fn of(layout: &MessageLayout<'_>, frame: &[u8]) -> Self {
        let Some(plan) = layout.body else { return Self::Unknown };
        // Nearly all responses have a throttle time of 0 as their first or last field, which shows without decoding them.
        // In flexible versions, an empty list of tagged fields lies between it and the header or the end.
        let width = size_of::<i32>() + usize::from(plan.flexible);
        let usual_bytes = match plan.untagged(plan.top()) {
            [first, ..] if is_throttle_time(first) => frame.get(BODY_START..BODY_START + width),
            [.., last] if is_throttle_time(last) && layout.truncated == 0 => {
                frame.get(frame.len().saturating_sub(width)..)
            }
            _ => None,
        };
        if matches!(usual_bytes, Some([0, 0, 0, 0] | [0, 0, 0, 0, 0])) {
            return Self::None;
        }
        Self::decode(plan, layout, frame)
    }

    #[cold]
    fn decode(plan: &Plan, layout: &MessageLayout<'_>, frame: &[u8]) -> Self {
        if !plan.untagged(plan.top()).iter().any(is_throttle_time) {
            return Self::None;
        }
        match leading_int(layout, frame, FIELD) {
            Some(milliseconds @ 1..) => Self::For(milliseconds.saturating_mul(Time::MILLISECOND)),
            Some(_) => Self::None,
            None => Self::Unknown,
        }
    }

    pub(super) fn is_announced(self) -> bool {
        matches!(self, Self::For(_))
    }

    /// What follows a response whose first byte was sent at this time.
    #[inline]
    pub(super) fn mute(self, sent: Time) -> Mute {
        match self {
            Self::None => Mute::Off,
            Self::For(duration) => Mute::Until(sent.after(duration)),
            Self::Unknown => Mute::Unknown,
        }
    }

    /// The throttle time, if the broker has held back the response itself for it. New brokers serve old versions too, so
    /// the time that nothing else explains must be long enough.
    #[inline]
    pub(super) fn held_within(self, layout: &MessageLayout<'_>, unexplained: i64) -> Option<i64> {
        let Self::For(duration) = self else { return None };
        (unexplained >= duration && is_older_than_muting(layout.body?)).then_some(duration)
    }
}

impl Mute {
    /// The nanoseconds that it takes up of the time between the turn of a request and its response.
    #[inline]
    pub(super) fn part_of(self, turn: Time, response: Time) -> i64 {
        let Self::Until(end) = self else { return 0 };
        let muted = end.since(turn).max(0);
        let total = response.since(turn);
        // The broker's timer starts a little before its response is captured. But a server that answers much sooner
        // doesn't enforce the throttle.
        if total < muted / 2 { 0 } else { muted.min(total) }
    }
}

#[inline]
fn is_throttle_time(field: &Field) -> bool {
    *field.name == *FIELD
}

/// Whether brokers before Kafka 2.0 have this version of a response. KIP-219 gave each API of that time a new one.
#[cold]
fn is_older_than_muting(plan: &Plan) -> bool {
    let first_with_muting = match plan.name.strip_suffix("Response").unwrap_or_default() {
        "Fetch" => 8,
        "Produce" | "Metadata" => 6,
        "OffsetCommit" | "OffsetFetch" => 4,
        "ListOffsets" | "JoinGroup" | "CreateTopics" => 3,
        "FindCoordinator" | "Heartbeat" | "LeaveGroup" | "SyncGroup" | "DescribeGroups" | "ListGroups"
        | "ApiVersions" | "DeleteTopics" | "DescribeConfigs" => 2,
        // The other APIs of that time have the keys up to that of DeleteGroups.
        _ => i16::from(plan.api_key <= Some(42)),
    };
    plan.version < first_with_muting
}
