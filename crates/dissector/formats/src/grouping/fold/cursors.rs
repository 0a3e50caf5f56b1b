//! Follows the offsets that clients have reached, to see when they go back and how far the watermark is ahead.

use std::net::SocketAddr;

use kafkascope_base::bounded::Recent;
use kafkascope_base::time::Time;
use kafkascope_query::fetch_history::{FetchHistory, FetchStep, Served};
use kafkascope_query::summary::outline::{Outline, Phrase, PhraseBuilder, Place, Sense, Term, Watermark, hash_of};
use kafkascope_traffic::stream::ConnectionId;

use super::clients::ClientNumber;
use super::connections::Connections;
use super::key::{Action, Rewind};
use super::sample::Sample;

/// Consumers on one host may have the same client id, and read the same partition. This many are told apart.
const MAX_READERS: usize = 8;
/// Responses in which only other partitions got records, before a partition is named.
const MIN_STARVED: u32 = 5;

#[derive(Debug, Default)]
pub(super) struct Cursors {
    /// The newest connection comes first.
    all: Recent<CursorKey, Vec<Cursor>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct CursorKey {
    client: ClientNumber,
    action: Action,
    /// A hash of the group; 0 without one.
    group: u64,
    place: Place,
}

#[derive(Debug, Clone, Copy)]
struct Cursor {
    connection: ConnectionId,
    broker: SocketAddr,
    /// The offset in the last request. In a fetch session, it applies until a request has another one, so it is unknown
    /// if the session began before the capture.
    asked: Option<i64>,
    /// The number of that request.
    request: u64,
    /// The offset after the records that it has got since.
    reached: Option<i64>,
    history: FetchHistory,
    /// How far it could have read when the partition was first in a response.
    first_limit: Option<i64>,
    /// Consecutive responses without records for it, although there were some.
    starved: u32,
}

/// What a response means for one partition.
#[derive(Debug, Default)]
struct Delivery {
    /// The offset from an earlier request of the fetch session, for which it has records.
    implied_offset: Option<i64>,
    /// The batches are those of the previous response again.
    is_repeated: bool,
    /// By how many offsets the watermark is ahead.
    lead: Option<i64>,
    starved: u32,
    /// The last stable offset, if that is why there are no records.
    held_at: Option<i64>,
}

impl Cursor {
    fn new(sample: &Sample) -> Self {
        let Sample { connection, broker, .. } = *sample;
        let history = FetchHistory::default();
        Self { connection, broker, asked: None, request: 0, reached: None, history, first_limit: None, starved: 0 }
    }

    fn rewind_to(&self, offset: i64) -> Option<Rewind> {
        if offset >= self.reached? {
            return None;
        }
        Some(if self.asked == Some(offset) { Rewind::SameOffset } else { Rewind::EarlierOffset })
    }

    /// Adds the batches of a response. Returns their fetch offset if they only repeat those of the one before.
    fn serve(&mut self, watermark: &Watermark, time: Time) -> Option<i64> {
        let first_offset = watermark.first_offset?;
        let fetch_offset = self.asked.unwrap_or(first_offset);
        if watermark.next_offset? <= fetch_offset {
            return None;
        }
        let step = self.history.add(Served { fetch_offset, first_offset, time });
        (step == FetchStep::Repeat).then_some(fetch_offset)
    }

    fn deliver(&mut self, watermark: &Watermark, sample: &Sample) -> Delivery {
        // Old brokers pad a converted response with a message that has no offset, so the next one may be lower.
        let position = watermark.next_offset.max(self.asked).or(self.reached);
        self.reached = self.reached.max(position);
        let repeated = self.serve(watermark, sample.at.time);
        let is_repeated = repeated.is_some();
        let circled = self.history.position_in_circle(sample.at.time);
        // Followers read beyond the watermark.
        let lead = repeated.or(circled).or(position).map(|position| watermark.high.saturating_sub(position).max(0));
        let stable = if sample.key.outcome.is_replication { None } else { watermark.last_stable };
        let limit = stable.map_or(watermark.high, |stable| stable.min(watermark.high));
        let first_limit = *self.first_limit.get_or_insert(limit);
        if watermark.next_offset.is_some() {
            self.starved = 0;
            let implied_offset = if self.request == sample.at.number { None } else { self.asked };
            return Delivery { implied_offset, is_repeated, lead, ..Delivery::default() };
        }
        let is_starved = limit > position.unwrap_or(first_limit);
        self.starved = if is_starved { self.starved.saturating_add(1) } else { 0 };
        let is_held = !is_starved && limit < watermark.high && position < Some(watermark.high);
        Delivery { lead, starved: self.starved, held_at: is_held.then_some(limit), ..Delivery::default() }
    }
}

impl Cursors {
    pub(super) fn has_forgotten(&self) -> bool {
        self.all.has_forgotten
    }

    /// Completes the outcome of an exchange, and adds phrases about what only earlier exchanges reveal.
    pub(super) fn follow(&mut self, sample: &mut Sample, connections: &Connections) {
        if sample.key.client != ClientNumber::OTHERS {
            sample.key.outcome.rewind = self.follow_request(sample, connections);
            self.follow_response(sample);
        }
    }

    /// Returns where it goes back to, if it has an offset below the one that the client had reached.
    fn follow_request(&mut self, sample: &Sample, connections: &Connections) -> Option<Rewind> {
        let request = &sample.request.as_ref()?.data.outline;
        let mut group = None;
        let mut rewind = None;
        for phrase in &request.phrases {
            let Some(place) = phrase.place else { continue };
            let Some(offset) = only_offset(request, phrase) else { continue };
            let group = *group.get_or_insert_with(|| group_of(request));
            self.with_cursor(sample, group, place, |cursor, other| {
                // A new connection continues the work of the last one, unless that may be another consumer's.
                let continued = other
                    .filter(|other| other.broker != sample.broker || connections.closing(other.connection).is_some());
                let previous = if cursor.reached.is_some() { Some(*cursor) } else { continued };
                rewind = rewind.max(previous.and_then(|previous| previous.rewind_to(offset)));
                cursor.asked = Some(offset);
                cursor.reached = Some(offset);
                cursor.request = sample.at.number;
            });
        }
        rewind
    }

    fn follow_response(&mut self, sample: &mut Sample) {
        let Some(response) = &mut sample.response else { return };
        let watermarks = std::mem::take(&mut response.data.outline.watermarks);
        for watermark in &watermarks {
            let mut delivery = Delivery::default();
            self.with_cursor(sample, 0, watermark.place, |cursor, _| delivery = cursor.deliver(watermark, sample));
            sample.lead = sample.lead.max(delivery.lead);
            // In a fetch session, the request leaves out an offset that hasn't changed.
            if delivery.is_repeated {
                sample.key.outcome.rewind.get_or_insert(Rewind::SameOffset);
            }
            describe(sample, watermark, &delivery);
        }
    }

    /// Passes on the cursor of an exchange's connection and, if that is new, that of the last one.
    fn with_cursor(
        &mut self,
        sample: &Sample,
        group: u64,
        place: Place,
        work: impl FnOnce(&mut Cursor, Option<Cursor>),
    ) {
        let key = CursorKey { client: sample.key.client, action: sample.key.action, group, place };
        let mut new = Cursor::new(sample);
        let Some(cursors) = self.all.get_mut(&key) else {
            work(&mut new, None);
            self.all.insert(key, vec![new]);
            return;
        };
        if let Some(own) = cursors.iter_mut().find(|cursor| cursor.connection == sample.connection) {
            return work(own, None);
        }
        work(&mut new, cursors.first().copied());
        cursors.truncate(MAX_READERS - 1);
        cursors.insert(0, new);
    }
}

/// Adds phrases about one partition.
fn describe(sample: &mut Sample, watermark: &Watermark, delivery: &Delivery) {
    let Sample { key, request, response: Some(response), .. } = sample else { return };
    let has_records = key.outcome.has_records;
    key.outcome.is_starved |= !has_records && delivery.starved > 0;
    // A full response leaves out some partitions, but not always the same ones.
    let is_starved = delivery.starved >= if has_records { MIN_STARVED } else { 1 };
    let held_at = if has_records { None } else { delivery.held_at };
    if delivery.implied_offset.is_none() && !is_starved && held_at.is_none() {
        return;
    }
    let response = &mut response.data.outline;
    let topic = response.text(watermark.topic).to_owned();
    let partition = watermark.place.partition;
    if let Some((offset, request)) = delivery.implied_offset.zip(request.as_mut()) {
        // In the words of the rule, so that it has the same form as the partitions that the request names.
        about(&mut request.data.outline, &topic, partition).words("] from ").number(Sense::Offset, offset).end();
    }
    if is_starved {
        about(response, &topic, partition).words("]: nothing although the log has more").end();
    }
    if let Some(stable) = held_at {
        about(response, &topic, partition)
            .words("]: an open transaction blocks at ")
            .number(Sense::Offset, stable)
            .end();
    }
}

/// Starts a phrase with `topic[partition`.
fn about<'o>(outline: &'o mut Outline, topic: &str, partition: i64) -> PhraseBuilder<'o> {
    outline.phrase().text(Sense::Topic, topic).words("[").number(Sense::Partition, partition)
}

/// A phrase with several offsets has a range, and not a position.
fn only_offset(outline: &Outline, phrase: &Phrase) -> Option<i64> {
    let mut offsets = outline.terms(phrase).iter().filter_map(|term| match term {
        Term::Number(Sense::Offset, offset) => Some(*offset),
        _ => None,
    });
    match (offsets.next(), offsets.next()) {
        (Some(offset @ 0..), None) => Some(offset),
        _ => None,
    }
}

/// In commits of transactions, the group follows the transactional id.
fn group_of(request: &Outline) -> u64 {
    let group = request.all_terms().iter().rev().find_map(|term| match term {
        Term::Text(Sense::Subject, name) => Some(hash_of(request.text(*name))),
        _ => None,
    });
    group.unwrap_or(0)
}
