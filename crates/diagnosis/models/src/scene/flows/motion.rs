//! Whether a client gets anywhere. Requests alone prove nothing: a producer works if its writes are acknowledged, and a
//! consumer if its position advances.
//!
//! A client is judged twice, by its requests and by the offsets of its partitions, and the worse result counts.

mod requests;
mod text;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::{Flow, Progress, Stage, Stall};
use crate::model::Offset;
use crate::observation::{Instance, Place, Symbol};
use crate::scene::{Connectivity, Description, Ordered, Profile, Scene};

/// A shorter stall, silence or trend may be a pause or noise.
pub const NOTABLE: Duration = Duration::from_seconds(10);

/// How a client is doing. The variants are in the order in which clients need attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Motion {
    /// It sent records, and each was refused or got no response.
    Refused,
    /// It keeps going back to offsets that it has fetched.
    Looping,
    /// Records wait for it in a partition, or it commits the same offset again and again.
    Stuck,
    /// It is connected, but no longer sends or fetches.
    Stopped,
    /// Its last Produce or Fetch request or, without any, another last request failed.
    Failing,
    /// The broker disconnected it, or it went away without leaving its group.
    Dropped,
    /// It is a producer or consumer, but has no records.
    Empty,
    /// Its fetches advance, but its group's offset doesn't. It may keep its offsets elsewhere, or commit rarely.
    Uncommitted,
    /// The capture doesn't show what became of its records.
    Unconfirmed,
    /// It disconnected after it had made progress, or had nothing to do with records.
    Ended,
    /// It is neither a producer nor a consumer, or its work wasn't captured.
    Other,
    Working,
}

impl Motion {
    /// Whether the capture shows that it makes no progress, although it did or tries to.
    pub fn is_standstill(self) -> bool {
        self <= Self::Stopped
    }

    /// Whether a healthy program often has such a client.
    pub fn is_routine(self) -> bool {
        self >= Self::Uncommitted
    }
}

/// The motion of a client, with the partition that shows it, if one does.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pulse {
    pub motion: Motion,
    standstill: Option<Standstill>,
}

/// A partition in which a consumer doesn't advance.
#[derive(Debug, Clone, Copy)]
struct Standstill {
    motion: Motion,
    place: Place,
    sign: Sign,
}

/// What shows a standstill.
#[derive(Debug, Clone, Copy)]
enum Sign {
    ReturnsTo(Offset),
    Stall(Stall),
}

impl Scene<'_> {
    pub fn motion(&self, client: &Profile<'_>) -> Motion {
        self.flows.pulses.get(&client.instance).map_or(Motion::Other, |pulse| pulse.motion)
    }
}

/// Judges all clients. `end` is the end of the capture.
pub(super) fn of_clients(
    topics: &Ordered<Symbol, Flow<'_>>,
    description: &Description<'_>,
    connectivity: &Connectivity<'_>,
    end: Time,
) -> HashMap<Instance, Pulse> {
    let standstills = worst_standstills(topics, description);
    let pulse = |client: &Profile<'_>| {
        let by_requests = requests::motion(client, connectivity.models, end);
        match standstills.get(&client.instance) {
            Some(&worst) if worst.motion <= by_requests => Pulse { motion: worst.motion, standstill: Some(worst) },
            _ => Pulse { motion: by_requests, standstill: None },
        }
    };
    description.clients.values().map(|client| (client.instance, pulse(client))).collect()
}

/// For each consumer, the first of its partitions with the worst motion.
fn worst_standstills(
    topics: &Ordered<Symbol, Flow<'_>>,
    description: &Description<'_>,
) -> HashMap<Instance, Standstill> {
    let mut worst = HashMap::<Instance, Standstill>::default();
    for progress in topics.values().flat_map(|flow| &flow.readers).flat_map(|reader| &reader.partitions) {
        let Some(client) = progress.holder.and_then(|holder| description.clients.get(&holder)) else { continue };
        let Some(found) = standstill(progress, client) else { continue };
        let known = worst.entry(client.instance).or_insert(found);
        if found.motion < known.motion {
            *known = found;
        }
    }
    worst
}

fn standstill(progress: &Progress<'_>, client: &Profile<'_>) -> Option<Standstill> {
    let place = progress.place;
    if let Some(offset) = progress.reader.stuck_at {
        return Some(Standstill { motion: Motion::Looping, place, sign: Sign::ReturnsTo(offset) });
    }
    let stall = progress.stall.filter(|stall| stall.duration() >= NOTABLE)?;
    let commits = client.activity.calls(ApiKey::OFFSET_COMMIT);
    let still_commits = commits.is_some_and(|commits| commits.last.time - stall.since >= NOTABLE);
    let motion = if stall.stage == Stage::Fetched || still_commits { Motion::Stuck } else { Motion::Uncommitted };
    Some(Standstill { motion, place, sign: Sign::Stall(stall) })
}
