//! What each producer has written to a partition, and which of its records are in the log twice.

use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::Side;

use crate::model::{Connection, Fate, Fates, Log, Mishaps, Models, Partition, Stream, Tally, enclosing};
use crate::observation::{Instance, Place};

/// A margin for a client to look up the new leader and retry. It is twice the default of `retry.backoff.max.ms`.
const MAX_RETRY_DELAY: Duration = Duration::from_seconds(2);

/// The records of one producer.
#[derive(Debug)]
pub struct Written<'m> {
    pub instance: Instance,
    pub stream: &'m Stream,
    /// The fates of the stream's records, without the failures that another broker may have made good.
    pub fates: Fates,
    /// Second copies that are in the log.
    pub duplicates: u64,
    /// Second copies that the capture can neither prove nor rule out.
    pub possible_duplicates: u64,
}

impl<'m> Written<'m> {
    pub(super) fn new(models: &Models, instance: Instance, place: Place, stream: &'m Stream) -> Self {
        let mut fates = stream.fates;
        if models.coverage.is_partly_seen(instance.host)
            && let Some(mishaps) = &stream.mishaps
        {
            for fate in failures_with_unseen_retries(models, place, mishaps) {
                fates.change(fate, Fate::Unknown, fates.get(fate));
            }
        }
        Self { instance, stream, fates, duplicates: 0, possible_duplicates: 0 }
    }

    pub fn mishaps(&self) -> Option<&'m Mishaps> {
        self.stream.mishaps.as_deref()
    }

    /// The offsets that the log has gained by its records, if those with `acks=0` have arrived.
    pub(crate) fn gained_offsets(&self) -> u64 {
        let accepted = self.fates.get(Fate::Acknowledged) + self.fates.get(Fate::Unrequested);
        accepted.saturating_sub(self.mishaps().map_or(0, |mishaps| mishaps.deduplicated))
    }

    /// Its copies that may be in the log besides the acknowledged ones. A broker doesn't read from a connection that it has
    /// closed, so what was sent there isn't.
    fn suspects(&self, models: &Models) -> u64 {
        let Some(mishaps) = self.mishaps() else { return 0 };
        let unread = mishaps.unanswered.iter().filter(|request| {
            let close = models.connections.get(request.connection).and_then(Connection::first_close);
            close.is_some_and(|(packet, side)| side == Side::Response && packet.time < request.time)
        });
        mishaps.suspects.saturating_sub(unread.map(|request| u64::from(request.records)).sum())
    }

    /// Whether the capture has all its acknowledgments, and one before its first retry. Otherwise a hole proves nothing.
    fn is_fully_seen(&self, models: &Models) -> bool {
        models.coverage.client(self.instance).is_some() && self.mishaps().is_none_or(|mishaps| !mishaps.has_open_window)
    }
}

/// The kinds of failed records that a producer has probably sent on to a broker outside the capture: it was told to, or
/// this broker has lost the partition or hung up.
fn failures_with_unseen_retries(models: &Models, place: Place, mishaps: &Mishaps) -> Vec<Fate> {
    let (Some(last_failure), Some(end)) = (mishaps.failures.last(), models.coverage.last_message()) else {
        return Vec::new();
    };
    let was_given_up = |partition: &Partition| partition.has_moved() && partition.leader.is_none();
    let has_lost_partition = models.partitions.get(place).is_some_and(was_given_up);
    let last_connection = mishaps.unanswered.back().and_then(|batch| models.connections.get(batch.connection));
    let has_broker_hung_up = last_connection.is_some_and(|connection| connection.closed_by_broker().is_some());
    let last_write = models.partitions.written.get(&place).and_then(Tally::last);
    let gets_later_writes = last_write > Some(last_failure + MAX_RETRY_DELAY);

    let mut fates = Vec::new();
    // A producer that is still refused when the capture ends hasn't gone elsewhere.
    let has_stopped_trying = end - last_failure > MAX_RETRY_DELAY;
    if (mishaps.is_redirected() || has_lost_partition) && !mishaps.has_lasting_error && has_stopped_trying {
        fates.push(Fate::Refused);
    }
    if has_lost_partition || has_broker_hung_up && !gets_later_writes {
        fates.push(Fate::Unanswered);
    }
    fates
}

/// Fills in the duplicates of all producers of a partition. `fates` is the sum of theirs.
///
/// A copy without an acknowledgment leaves a hole between the acknowledged offsets. So do other producers and transaction
/// markers, but not only in the window in which records were retried.
pub(super) fn count_duplicates(models: &Models, log: &Log, fates: &Fates, writers: &mut [Written<'_>]) {
    let Some(span) = log.acknowledged.span() else { return };
    let windows = writers.iter().filter_map(|written| written.mishaps()?.window.clone());
    let window = windows.reduce(|one, other| enclosing(&one, &other)).unwrap_or(span.end..span.end);
    let all_holes = log.acknowledged.missing(enclosing(&window, &span));
    let mut holes = log.acknowledged.missing(window);

    let all_suspects: u64 = writers.iter().map(|written| written.suspects(models)).sum();
    let do_copies_explain_holes = holes == all_holes && holes <= all_suspects;
    let may_be_first_copies = holes <= fates.unconfirmed();
    let is_proven =
        do_copies_explain_holes && !may_be_first_copies && writers.iter().all(|written| written.is_fully_seen(models));
    for written in writers {
        let Some(mishaps) = written.mishaps() else { continue };
        let copies = written.suspects(models).min(holes);
        written.duplicates = mishaps.duplicates;
        if is_proven {
            written.duplicates += copies;
            holes -= copies;
        } else {
            written.possible_duplicates = copies;
        }
    }
}
