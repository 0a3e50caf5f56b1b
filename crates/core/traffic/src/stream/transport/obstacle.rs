//! Decides what has limited a transfer. Times are in nanoseconds.

use std::fmt;

use kafkascope_base::time::Time;
use kafkascope_base::units::{self, brief};

use super::{Direction, Sent, Start, Transport};

/// What has limited a transfer, with the figures that show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The verdict.
    pub kind: ObstacleKind,
    per_second: u64,
    round_trip: i64,
    window: u64,
}

/// See [`Obstacle`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObstacleKind {
    /// Segments had to be sent again.
    Loss,
    /// The receiving application doesn't read.
    ClosedWindow,
    /// The sending application pauses.
    Sender,
    /// One window per round trip.
    Window,
    /// The same, if the handshake had the scale that fits.
    ProbableWindow,
    /// The same, and the handshake has turned scaling off.
    UnscaledWindow,
    /// Less than a window per round trip, in bursts.
    SendBuffer,
    /// The bytes flow steadily.
    Link,
    /// The round trip isn't known, or the scale of a window that may be the limit.
    Unknown,
}

/// On shorter paths, no usual window is too small.
const MIN_ROUND_TRIP: i64 = 2 * Time::MILLISECOND;

impl Transport {
    /// From the capture point to the server and back, and the same for the client.
    pub fn round_trips(&self) -> [Option<i64>; 2] {
        // Slices and the proxy generate their packets: handshakes take no time, and only data acknowledges data.
        if [&self.client, &self.server].iter().all(|peer| peer.sent.syns == 1 && peer.round_trip.is_none()) {
            return [None; 2];
        }
        self.directions().map(|(_, sender, receiver)| {
            receiver.round_trip.into_iter().chain(sender.sent.quickest_acknowledgment).min()
        })
    }

    /// Why these bytes took so long in one direction.
    pub fn obstacle(&self, direction: Direction, bytes: u64, duration: i64) -> Obstacle {
        let (client, server) = (&self.client.sent, &self.server.sent);
        let (sender, receiver) = if direction == Direction::Forward { (client, server) } else { (server, client) };
        let round_trip = self.round_trips().into_iter().try_fold(0_i64, |sum, part| Some(sum.saturating_add(part?)));
        let per_second = scaled(bytes, Time::SECOND, duration);
        let flight = scaled(bytes, round_trip.unwrap_or(0), duration);
        let has_handshake = self.start == Start::Established && sender.syns > 0 && receiver.syns > 0;
        let is_unscaled = has_handshake && (sender.window_scale.is_none() || receiver.window_scale.is_none());
        let window = |scale: u8| u64::from(receiver.largest_window) << scale.min(14);
        // Without its scale, a window is only ruled out if the flight would fill it at none of them.
        let may_be_full = receiver.window_scale.is_none()
            && (0..=14).map(window).any(|window| (window * 2 / 3..=window).contains(&flight));
        let window = match receiver.window_scale {
            _ if is_unscaled => Some(window(0)).filter(|window| flight >= window / 2),
            Some(scale) => Some(window(scale)).filter(|window| flight >= window * 2 / 3),
            None => (0..=14).map(window).find(|window| flight.abs_diff(*window) <= window / 8),
        };
        // Other transfers on the connection have their share of these times.
        let is_much = |time: i64| time > duration.max(sender.paused(0)) / 3;
        let is_most = |time: i64| time > duration.max(sender.paused(0)) / 2;
        let kind = match round_trip {
            _ if is_much(sender.recovery) => ObstacleKind::Loss,
            _ if is_much(receiver.zero_window_time) => ObstacleKind::ClosedWindow,
            None => ObstacleKind::Unknown,
            Some(time) if is_most(sender.paused(time.saturating_mul(2).max(Time::SECOND / 4))) => ObstacleKind::Sender,
            Some(..MIN_ROUND_TRIP) => ObstacleKind::Link,
            Some(_) if window.is_some() && is_unscaled => ObstacleKind::UnscaledWindow,
            Some(_) if window.is_some() && has_handshake => ObstacleKind::Window,
            Some(_) if window.is_some() => ObstacleKind::ProbableWindow,
            Some(_) if may_be_full => ObstacleKind::Unknown,
            Some(time) if is_most(sender.paused(time / 4)) => ObstacleKind::SendBuffer,
            Some(_) => ObstacleKind::Link,
        };
        Obstacle { kind, per_second, round_trip: round_trip.unwrap_or(0), window: window.unwrap_or(flight) }
    }
}

fn scaled(bytes: u64, time: i64, duration: i64) -> u64 {
    (i128::from(bytes) * i128::from(time) / i128::from(duration.max(1))).try_into().unwrap_or(0)
}

impl Sent {
    /// The total of its pauses of at least this length.
    fn paused(&self, min: i64) -> i64 {
        let long = self.pauses.iter().zip(0..).filter(|(_, class)| Time::MILLISECOND << class >= min);
        long.map(|(total, _)| i64::from(*total) * Time::MILLISECOND).sum()
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [rate, window] = [self.per_second, self.window].map(|bytes| units::text(units::bytes, bytes));
        let flight = format!("{window} per round trip of {}", brief(self.round_trip));
        match self.kind {
            ObstacleKind::Loss => write!(f, "lost packets hold it up"),
            ObstacleKind::ClosedWindow => write!(f, "the receiver doesn't read, so its window is closed"),
            ObstacleKind::Sender => write!(f, "the sender pauses within the message"),
            ObstacleKind::Window => write!(f, "the receiver's window allows {flight}"),
            ObstacleKind::ProbableWindow => {
                write!(f, "the receiver's window probably allows {flight} (its scale wasn't captured)")
            }
            ObstacleKind::UnscaledWindow => write!(f, "window scaling is off, which allows {flight}"),
            ObstacleKind::SendBuffer => write!(f, "the sender's buffer or congestion window allows {flight}"),
            ObstacleKind::Link => write!(f, "it flows steadily at {rate}/s, the pace of the link or the sender"),
            ObstacleKind::Unknown => write!(f, "that is {rate}/s"),
        }
    }
}
