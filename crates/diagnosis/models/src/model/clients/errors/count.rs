//! How often and for how long a client got one error code for one subject.

use arrayvec::ArrayVec;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::model::{Bursts, Details, Tally};
use crate::observation::{Fact, Observation, Reference, Symbol};

/// Errors after a longer pause are taken to have nothing to do with the earlier ones.
pub(super) const MAX_BURST_PAUSE: Duration = Duration::from_seconds(30);
/// One more than a text lists, so that it can say that there are others.
const MAX_APIS: usize = 4;

#[derive(Debug, Default)]
pub struct ErrorCount {
    /// The responses with this error. Each counts once, even if many of its partitions have failed.
    pub responses: Tally,
    pub bursts: Bursts<ErrorBurst>,
    /// The first APIs that failed.
    pub apis: ArrayVec<ApiKey, MAX_APIS>,
    /// The first error message that a broker has sent with it.
    pub message: Option<Symbol>,
    pub has_other_messages: bool,
    /// The last response with this error.
    pub last: Reference,
    /// The last response that succeeded for a target that had failed.
    pub(super) last_success: Option<Reference>,
    /// Number of targets that have failed, and haven't succeeded since.
    pub(super) unresolved: u64,
    /// An episode lasts from an error until all that has failed has succeeded.
    pub episodes: u64,
    /// The longest of the episodes that have ended.
    pub longest_episode: Duration,
    episode_start: Time,
}

impl ErrorCount {
    /// The response with which the last thing that had failed succeeded.
    pub fn resolution(&self) -> Option<Reference> {
        if self.unresolved == 0 { self.last_success } else { None }
    }

    /// The APIs that failed, for a text.
    pub fn failed_apis(&self) -> Details<ApiKey> {
        self.apis.iter().copied().collect()
    }

    pub(super) fn add_message(&mut self, message: Symbol) {
        self.has_other_messages |= *self.message.get_or_insert(message) != message;
    }

    /// Notes that a target has succeeded after it had failed.
    pub(super) fn add_success(&mut self, response: Reference) {
        self.unresolved = self.unresolved.saturating_sub(1);
        self.last_success = Some(response);
        if self.unresolved == 0 {
            self.longest_episode = self.longest_episode.max(response.time - self.episode_start);
        }
    }

    pub(super) fn add<'p>(&mut self, response: &Observation<'p>, error: &Fact<'p>) {
        let is_counted = self.last.message == response.index;
        self.last = response.reference();
        if is_counted {
            return;
        }
        if self.unresolved == 0 {
            self.episodes += 1;
            self.episode_start = response.time;
        }
        self.responses.add(response, Some(error));
        self.bursts.at(response.time, MAX_BURST_PAUSE).responses.add(response, Some(error));
        if let Some(api) = response.key
            && !self.apis.is_full()
            && !self.apis.contains(&api)
        {
            self.apis.push(api);
        }
    }
}

/// Errors without a long pause between them.
#[derive(Debug, Default)]
pub struct ErrorBurst {
    pub responses: Tally,
    /// For how long attempts failed, without the times in between in which they succeeded.
    pub failing: Duration,
    /// The longest uninterrupted part of `failing`.
    pub longest: Duration,
    /// The latest uninterrupted part of `failing`.
    current: Duration,
    failing_until: Option<Time>,
}

impl ErrorBurst {
    /// A margin for a planned move of a leader or coordinator. A crash can hold clients up for longer.
    pub const NOTABLE: Duration = Duration::from_seconds(5);

    /// Adds a period in which attempts failed. Partitions fail side by side, so time that overlaps counts once.
    pub(super) fn add_failing_period(&mut self, mut start: Time, end: Time) {
        match self.failing_until {
            Some(counted_until) if counted_until >= start => start = counted_until,
            _ => self.current = Duration::ZERO,
        }
        let end = end.max(start);
        self.failing += end - start;
        self.current += end - start;
        self.longest = self.longest.max(self.current);
        self.failing_until = Some(end);
    }
}

impl AsRef<Tally> for ErrorBurst {
    fn as_ref(&self) -> &Tally {
        &self.responses
    }
}
