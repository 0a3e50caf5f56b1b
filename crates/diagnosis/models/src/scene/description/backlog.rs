//! Whether a consumer ends with more work left than its own rhythm explains.
//!
//! A consumer that polls or commits rarely always has some records left. So it is only behind if, at its average rate,
//! it would need longer for them than two of its own cycles and a margin.

use kafkascope_base::duration::Duration;

use crate::observation::Place;
use crate::scene::{Account, Ordered, Profile};

/// A record that just misses one cycle is done by the end of the next.
const ALLOWED_CYCLES: i64 = 2;
const MARGIN: Duration = Duration::SECOND;

/// One stage of a consumer's work: fetching or committing.
struct Work {
    left: u64,
    done: u64,
    longest_cycle: Option<Duration>,
}

impl Work {
    /// `elapsed` is the time that the consumer took for what it has done.
    fn is_overdue(&self, elapsed: Duration) -> bool {
        let allowed = self.longest_cycle.unwrap_or_default() * ALLOWED_CYCLES + MARGIN;
        // This is `left / (done / elapsed) > allowed`, without a division by zero.
        i128::from(self.left) * i128::from(elapsed.nanoseconds())
            > i128::from(self.done) * i128::from(allowed.nanoseconds())
    }
}

pub(super) fn is_behind(client: &Profile<'_>, partitions: &Ordered<Place, Account<'_>>) -> bool {
    let Some(consumer) = &client.consumer else { return false };
    let pace = consumer.pace;
    let mut fetching = Work { left: 0, done: pace.data.records, longest_cycle: pace.pauses.max };
    let mut committing = Work { left: 0, done: client.advance, longest_cycle: client.activity.settings.commits.max };

    let accounts = consumer.places.iter().filter_map(|place| partitions.get(place));
    for reader in accounts.flat_map(|account| account.readers_of(client.instance)) {
        if reader.is_topic_gone {
            continue;
        }
        fetching.left = fetching.left.saturating_add(reader.backlog.unwrap_or(0));
        if let Some(share) = reader.shares.get(&client.instance)
            && let Some(committed) = reader.committed
        {
            committing.left = committing.left.saturating_add(share.records.count_from(committed.offset));
        }
    }

    let largest_commit = pace.steps.max.unwrap_or(0).unsigned_abs();
    let needs_several_commits = pace.steps.count > 1 && committing.left > largest_commit;
    fetching.is_overdue(client.duration()) || (needs_several_commits && committing.is_overdue(client.duration()))
}
