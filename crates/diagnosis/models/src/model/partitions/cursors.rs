//! Where the consumer on a connection is in a partition. This is all that statistics need for the fetch lag.

use foldhash::HashMap;
use kafkascope_base::bounded::Table;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_query::fetch_history::{FetchHistory, FetchStep, Served};

use super::partition::Partition;
use super::sessions::is_full;
use crate::model::common::Offset;
use crate::observation::{Field, Instance, Observation, Place, Row, Symbols};

const MAX_CURSORS: usize = 1 << 18;
/// The default of `request.timeout.ms`, after which Java gives up on a fetch. librdkafka waits twice as long.
const MAX_ABSENCE: Duration = Duration::from_seconds(30);
/// The number of later cursors of a partition among which a successor is looked for, so that the work stays linear.
const MAX_SUCCESSORS: usize = 64;

#[derive(Debug, Default)]
pub struct Cursors {
    by_connection: Table<(u64, Place), Option<Cursor>, MAX_CURSORS>,
    polls: Table<u64, Polls>,
}

/// The fetches on one connection.
#[derive(Debug, Default)]
struct Polls {
    /// The number of the last request that named all partitions of its session.
    full_request: u64,
    last_response: Time,
}

#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub struct Cursor {
    pub connection: u64,
    pub instance: Instance,
    /// The offset that the consumer needs next.
    pub position: Offset,
    /// The first offset that it asked for or got.
    pub(super) first: Offset,
    /// Its highest position.
    pub(super) highest: Offset,
    /// The fetch offset in the last request that named the partition.
    asked: Option<Offset>,
    pub(super) history: FetchHistory,
    /// The numbers of the first and the last message that show a position.
    first_message: u64,
    last_message: u64,
    pub(super) last_time: Time,
    /// The number of offsets that were left to fetch at the last message.
    pub(super) last_lag: Option<i64>,
    /// The last message was a request.
    is_waiting: bool,
    /// It is somewhere past `position`, until its next request says where.
    has_moved_on: bool,
    /// A request has removed the partition from its fetch session.
    is_forgotten: bool,
    /// The last response had an error for the partition.
    pub(super) is_failing: bool,
    is_selected: bool,
}

impl Cursor {
    /// Whether it had read to the end, and didn't get what came later. A consumer that waits at the end gets new records at
    /// once, so this one has given up the partition, as after restoring a changelog.
    pub(super) fn has_finished(&self, partition: &Partition) -> bool {
        self.last_lag == Some(0) && (self.is_waiting || partition.reported.time - self.last_time > MAX_ABSENCE)
    }

    /// Returns its position after batches from `first` to `end`.
    fn serve(&mut self, first: Offset, end: Offset, time: Time) -> Offset {
        let start = self.asked.unwrap_or(first);
        let step = self.history.add(Served { fetch_offset: start.get(), first_offset: first.get(), time });
        if step == FetchStep::Repeat { start } else { end }
    }

    /// Whether a later cursor has taken over from this one. `cursors` are in the order in which they began.
    fn has_successor(&self, cursors: &[&Self]) -> bool {
        let first_later = cursors.partition_point(|other| other.first_message <= self.last_message);
        cursors.iter().skip(first_later).take(MAX_SUCCESSORS).any(|later| later.continues(self))
    }

    /// After a rebalance or a reconnect, the successor starts where a consumer has stopped, or at its last commit.
    fn continues(&self, earlier: &Self) -> bool {
        if self.connection == earlier.connection {
            return true;
        }
        let lowest_start = if self.instance.id == earlier.instance.id {
            Offset::ZERO
        } else {
            // Any unrelated consumer may start at offset 0.
            earlier.first.max(Offset::new(1)).min(earlier.position)
        };
        (lowest_start..=earlier.position).contains(&self.first)
    }
}

impl Cursors {
    /// All cursors, in the order in which they began.
    pub fn all(&self) -> impl Iterator<Item = (Place, &Cursor)> {
        self.by_connection.rows().filter_map(|((_, place), cursor)| Some((*place, cursor.as_ref()?)))
    }

    /// The selected cursors of each partition that no other one has taken over from.
    pub fn current(&self, names: &Symbols) -> HashMap<Place, Vec<&Cursor>> {
        let mut by_partition = HashMap::<Place, Vec<&Cursor>>::default();
        for ((topic, number), cursor) in self.all().filter(|(_, cursor)| cursor.is_selected) {
            by_partition.entry((names.united(topic), number)).or_default().push(cursor);
        }
        for cursors in by_partition.values_mut() {
            *cursors = cursors
                .iter()
                .copied()
                .filter(|cursor| !cursor.has_moved_on && !cursor.has_successor(cursors))
                .collect();
        }
        by_partition
    }

    /// The consumers that were answered since a time, each with the partitions that its fetch session had then.
    pub(super) fn polling_since(&self, time: Time) -> impl Iterator<Item = (Place, &Cursor)> {
        let is_polling = move |cursor: &Cursor| {
            let Some(polls) = self.polls.get(&cursor.connection) else { return false };
            let is_in_session = cursor.last_message >= polls.full_request && !cursor.is_forgotten;
            is_in_session && !cursor.is_failing && polls.last_response >= time
        };
        self.all().filter(move |(_, cursor)| is_polling(cursor))
    }

    /// Notes which partitions a consumer's Fetch request removes from its session.
    pub(super) fn request(&mut self, request: &Observation<'_>) {
        if is_full(request) {
            let (_, polls) = self.polls.row(request.connection);
            polls.full_request = request.index;
        }
        for place in request.places(Field::Topic, Field::Forgotten) {
            if let Some(Some(cursor)) = self.by_connection.find(&(request.connection, place)) {
                cursor.is_forgotten = true;
            }
        }
    }

    pub(super) fn response(&mut self, response: &Observation<'_>) {
        let (_, polls) = self.polls.row(response.connection);
        polls.last_response = response.time;
    }

    /// The offset that the fetches on a connection ask for. A fetch session only repeats it when it changes.
    pub(super) fn asked(&self, connection: u64, place: Place) -> Option<Offset> {
        self.by_connection.get(&(connection, place))?.as_ref()?.asked
    }

    /// Notes that a response has moved a cursor by records that a request log has left out.
    pub(super) fn lose_position(&mut self, connection: u64, place: Place) {
        if let Some(Some(cursor)) = self.by_connection.find(&(connection, place)) {
            cursor.has_moved_on = true;
        }
    }

    /// Notes whether a response has an error for a partition.
    pub(super) fn set_failing(&mut self, connection: u64, place: Place, is_failing: bool) {
        if let Some(Some(cursor)) = self.by_connection.find(&(connection, place)) {
            cursor.is_failing = is_failing;
        }
    }

    pub(super) fn has_overflowed(&self) -> bool {
        self.by_connection.has_overflowed()
    }

    /// Moves a cursor with a Fetch request or response. `end` is the offset up to which the consumer can read.
    pub(super) fn advance(
        &mut self,
        message: &Observation<'_>,
        row: Row<'_, '_>,
        place: Place,
        position: Offset,
        end: Option<Offset>,
    ) {
        let Some(entry) = self.by_connection.entry((message.connection, place)) else { return };
        let returned = row.carried().and_then(|carried| carried.all.offsets);
        let first = returned.map_or(position, |(first, _)| Offset::new(first));
        let cursor = entry.get_or_insert_with(|| Cursor {
            connection: message.connection,
            instance: message.instance(),
            position,
            first,
            highest: position,
            asked: None,
            history: FetchHistory::default(),
            first_message: message.index,
            last_message: message.index,
            last_time: message.time,
            last_lag: None,
            is_waiting: false,
            has_moved_on: false,
            is_forgotten: false,
            is_failing: false,
            is_selected: false,
        });
        cursor.highest = cursor.highest.max(position);
        cursor.position = if message.is_request() { position } else { cursor.serve(first, position, message.time) };
        cursor.last_message = message.index;
        cursor.last_time = message.time;
        cursor.last_lag = end.map(|end| (end - cursor.position).max(0));
        cursor.is_waiting = message.is_request();
        cursor.has_moved_on = false;
        cursor.is_selected |= row.is_selected();
        if message.is_request() {
            cursor.is_forgotten = false;
            cursor.asked = Some(position);
            cursor.instance.id = message.client_id;
        }
    }
}
