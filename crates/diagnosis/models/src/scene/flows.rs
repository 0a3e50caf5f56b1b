//! How records move through each topic: written, fetched and committed. All three are counted in offsets, so that each stage
//! can be compared with the one before it.
//!
//! The [`Flow`] of a topic has an [`Inflow`] for each partition and an [`Outflow`] for each reader. An outflow has a
//! [`Progress`] for each partition that it reads.

mod aliases;
mod balance;
mod flow;
mod idle;
mod inflow;
mod motion;
mod outflow;
mod periods;
mod progress;
mod stalls;
mod trend;

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

pub use self::balance::{Balance, TotalLag, needs_fetch_lag};
pub use self::flow::Flow;
pub use self::idle::IdleMember;
pub use self::inflow::{Growth, Inflow};
pub use self::motion::{Motion, NOTABLE};
pub use self::outflow::{Outflow, commit_rate};
use self::periods::{hull, per_second};
pub use self::progress::{Progress, Stage, Stall};
pub use self::trend::Trend;
use crate::model::{Concern, Models};
use crate::observation::{Instance, Symbol};
use crate::scene::{Connectivity, Count, Description, Ordered, Profile, Records};

#[derive(Debug)]
pub struct Flows<'a> {
    /// The time from the first message to the end of the capture. Rates are averages over it.
    pub period: (Time, Time),
    /// The topics, sorted by name.
    pub topics: Ordered<Symbol, Flow<'a>>,
    pub idle_members: Vec<IdleMember>,
    pulses: HashMap<Instance, motion::Pulse>,
    /// The consumers that may have fetched more from their partitions than the capture has.
    partly_seen: HashSet<Instance>,
    models: &'a Models,
}

impl<'a> Flows<'a> {
    pub fn new(description: &'a Description<'a>, connectivity: &Connectivity<'a>) -> Self {
        let period = description.clients.values().map(|client| client.period).reduce(hull).unwrap_or_default();
        let (_, end) = period;
        let mut topics = flow::all(description, period);
        aliases::find(&mut topics, &description.models.names);
        aliases::mark_commits_by_name(&mut topics, &description.models.names);
        Self {
            period,
            idle_members: idle::members(&topics, description),
            pulses: motion::of_clients(&topics, description, connectivity, end),
            partly_seen: partly_seen(&topics),
            models: description.models,
            topics,
        }
    }

    pub fn end(&self) -> Time {
        let (_, end) = self.period;
        end
    }

    pub fn duration(&self) -> Duration {
        let (start, end) = self.period;
        end - start
    }

    /// A count per second of the capture.
    pub fn rate(&self, count: u64) -> f64 {
        per_second(count, self.duration())
    }

    /// The records that a consumer has fetched from the partitions that it is known to read, each once.
    pub fn fetched_by(&self, client: &Profile<'_>) -> Option<Count<Records>> {
        client.consumer.as_ref()?;
        let watched = self.models.watched_after(Concern::Records(client.instance), Time::MIN);
        Count::new(client.records_fetched(), if self.partly_seen.contains(&client.instance) { None } else { watched })
    }

    pub fn readers(&self) -> impl Iterator<Item = (&Flow<'a>, &Outflow<'a>)> {
        self.topics.values().flat_map(|flow| flow.readers.iter().map(move |reader| (flow, reader)))
    }

    /// The progress of each reader in each partition.
    pub fn progress(&self) -> impl Iterator<Item = &Progress<'a>> {
        self.topics.values().flat_map(Flow::progress)
    }
}

fn partly_seen(topics: &Ordered<Symbol, Flow<'_>>) -> HashSet<Instance> {
    let mut clients = HashSet::default();
    for progress in topics.values().flat_map(Flow::progress) {
        if progress.reader.gap.is_some() {
            clients.extend(progress.reader.shares.keys());
        }
        if progress.is_fetched_elsewhere() {
            clients.extend(progress.reader.committers().iter().map(|committer| committer.peers.instance));
        }
    }
    clients
}
