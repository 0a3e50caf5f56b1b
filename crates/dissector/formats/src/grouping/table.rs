//! Adds up entries in bounded memory.
//!
//! When the table is full, the smaller half of its rows is dropped. A row that is added later may have been dropped
//! before, so it ranks as if it had been the largest of those. This is Lossy Counting (Manku and Motwani, 2002): a
//! frequent value is never missed, wherever in the capture it is.

mod series;

use std::cmp::Ordering;

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use indexmap::map::Entry;
use kafkascope_base::bounded::Recent;
use kafkascope_document::{self as document, Cell, Columns, Counted, Filtering};
use kafkascope_pipeline::Limit;
use kafkascope_protocol::dissect::{ClusterKey, TopicNames};
use kafkascope_query::filter::Field;

use super::Subject;
use super::dimension::{Grouping, Level};
use super::inheritance::Giver;
use super::key::{self, Atom, NULL};
use super::measure::{Measure, Totals};
use super::part::{Head, Item, Load};
use super::topic::RowTopic;

const MAX_ROWS: usize = 1 << 17;
/// Bytes of keys and histograms.
const MAX_MEMORY: usize = 48 << 20;
/// Bytes that a bucket of a histogram takes.
const BUCKET: usize = 40;
/// Rows in which one connection counts.
const MAX_ROWS_OF_CONNECTION: usize = 8;

type Key = Box<[u8]>;

#[derive(Debug)]
pub(super) struct Table<'g> {
    grouping: &'g Grouping,
    rows: IndexMap<Key, Row, RandomState>,
    memory: usize,
    /// Set once rows were dropped: the largest sum that one of them can have had in the column that ranks them.
    dropped: Option<u64>,
    message: Head,
    /// The keys that the current message inherits values from. Each may be empty.
    request_key: Vec<u8>,
    connection_key: Vec<u8>,
    requests: Recent<u64, Key>,
    introductions: Recent<u64, Key>,
    /// The rows in which each open connection counts, if there are such columns.
    open: Option<Recent<u64, Vec<Key>>>,
    has_uncounted_connections: bool,
    /// Topics with one name in several clusters don't share a row.
    pub(super) separates_clusters: bool,
    pub(super) lacks_empty_intervals: bool,
    buffer: Vec<u8>,
}

#[derive(Debug, Default)]
struct Row {
    totals: Totals,
    /// [`Table::dropped`] when it was added.
    missed: Option<u64>,
    memory: usize,
    last: LastCounted,
    /// Whether its topic is deleted, if it has one.
    is_deleted: Option<bool>,
    has_inferred_topic: bool,
    /// The cluster of its topic, if the table [separates clusters](Table::separates_clusters).
    cluster: Option<ClusterKey>,
}

/// A message can have several entries in a row, but it and its records and errors count only once.
#[derive(Debug, Default)]
struct LastCounted {
    message: u64,
    record: u32,
    has_error: bool,
}

impl<'g> Table<'g> {
    pub(super) fn new(grouping: &'g Grouping) -> Self {
        Self {
            grouping,
            rows: IndexMap::default(),
            memory: 0,
            dropped: None,
            message: Head::default(),
            request_key: Vec::new(),
            connection_key: Vec::new(),
            requests: Recent::default(),
            introductions: Recent::default(),
            open: grouping.measures.contains(&Measure::Open).then(Recent::default),
            has_uncounted_connections: false,
            separates_clusters: false,
            lacks_empty_intervals: false,
            buffer: Vec::new(),
        }
    }

    #[inline]
    pub(super) fn add(&mut self, item: &Item, key: &[u8]) {
        match item {
            Item::Message(head) => {
                self.message = *head;
                self.request_key = self.requests.remove(&head.request).unwrap_or_default().into();
                self.introductions
                    .get(&head.connection)
                    .map_or(&[][..], |key| key)
                    .clone_into(&mut self.connection_key);
            }
            Item::Entry(load) if self.request_key.is_empty() && self.connection_key.is_empty() => self.count(key, load),
            Item::Entry(load) => {
                let completed = self.complete(key);
                self.count(&completed, load);
                self.buffer = completed;
            }
            Item::Inherited => {
                let values = || self.grouping.dimensions.iter().zip(key::values(key));
                let has = |source| values().any(|(it, value)| it.inherits == Some(source) && value != NULL);
                let [for_response, for_connection] = [Giver::Request, Giver::Connection].map(has);
                if for_response {
                    self.requests.insert(self.message.index, key.into());
                }
                if for_connection {
                    let completed = self.complete(key);
                    self.introductions.insert(self.message.connection, completed.into());
                }
            }
            Item::Unanswered(request, ..) => drop(self.requests.remove(request)),
            Item::End => {}
            Item::Closed(connection) => {
                self.introductions.remove(connection);
                for key in self.open.as_mut().and_then(|open| open.remove(connection)).into_iter().flatten() {
                    if let Some(row) = self.rows.get_mut(&key) {
                        row.totals.open = row.totals.open.saturating_sub(1);
                    }
                }
            }
        }
    }

    /// Replaces nulls by what the message inherits.
    fn complete(&mut self, key: &[u8]) -> Vec<u8> {
        let mut completed = std::mem::take(&mut self.buffer);
        completed.clear();
        for (position, (dimension, own)) in self.grouping.dimensions.iter().zip(key::values(key)).enumerate() {
            let inherited = match dimension.inherits {
                Some(Giver::Request) if own == NULL => key::values(&self.request_key).nth(position),
                Some(_) if own == NULL => key::values(&self.connection_key).nth(position),
                _ => None,
            };
            completed.extend_from_slice(inherited.unwrap_or(own));
        }
        completed
    }

    fn count(&mut self, key: &[u8], load: &Load) {
        let position = self.rows.get_index_of(key).unwrap_or_else(|| {
            self.memory += key.len();
            let row = Row { missed: self.dropped, memory: key.len(), ..Row::default() };
            let (position, _) = self.rows.insert_full(key.into(), row);
            position
        });
        let Some((_, Row { totals, last, memory, .. })) = self.rows.get_index_mut(position) else { return };
        let (message, level) = (&self.message, self.grouping.level);
        let mut bytes = if level == Level::Batches { load.batch_bytes.into() } else { 0 };
        if last.message != message.index {
            *last = LastCounted { message: message.index, ..LastCounted::default() };
            totals.messages += 1;
            totals.lacks_records |= message.lacks_records;
            bytes += if level == Level::Messages { message.size } else { 0 };
            for (time, spread) in [(message.latency, &mut totals.latencies), (message.delay, &mut totals.delays)] {
                if time.is_some_and(|time| spread.add(time, 1)) {
                    *memory += BUCKET;
                    self.memory += BUCKET;
                }
            }
            if let Some(open) = &mut self.open {
                self.has_uncounted_connections |= !count_connection(open, message.connection, key, totals);
            }
        }
        if load.has_error && !last.has_error {
            last.has_error = true;
            totals.errors += 1;
        }
        totals.add_records(message.role, load.records.into());
        if let Some(record) = load.record
            && record.number != last.record
        {
            last.record = record.number;
            totals.add_records(message.role, 1);
            totals.largest = totals.largest.max(Some(record.size));
            if let Some(age) = record.age {
                totals.ages.add(age);
            }
            bytes += if level == Level::Records { record.size.into() } else { 0 };
        }
        if message.is_request {
            totals.bytes_in += bytes;
        } else {
            totals.bytes_out += bytes;
        }
        if self.rows.len() > MAX_ROWS || self.memory > MAX_MEMORY {
            self.drop_half();
        }
    }

    /// Joins the rows that turn out to be about one topic, and notes which topics are deleted. Call it after the last entry.
    pub(super) fn settle_topics(&mut self, names: &TopicNames) {
        for (mentioned, row) in std::mem::take(&mut self.rows) {
            let topic = key::values(&mentioned).find_map(key::mention).map(|mention| mention.topic(names));
            let mut key = Vec::new();
            for value in key::values(&mentioned) {
                match &topic {
                    Some(topic) if key::mention(value).is_some() => Atom::text(&topic.name).write(&mut key),
                    _ => key.extend_from_slice(value),
                }
            }
            self.add_settled(key, topic.as_ref(), row);
        }
    }

    /// The position of the row of a subject. Call it after the topics are settled.
    pub(super) fn row_of(&mut self, subject: &Subject<'_>) -> usize {
        let mut key = Vec::new();
        for field in self.grouping.fields() {
            let value = match field {
                Field::Group => Some(Atom::Text(subject.group)),
                Field::Topic => subject.topic.as_ref().map(|topic| Atom::text(&topic.name)),
                Field::Partition => subject.partition.map(Atom::Int),
                _ => None,
            };
            value.unwrap_or(Atom::Null).write(&mut key);
        }
        let known_rows = self.rows.len();
        let position = self.add_settled(key, subject.topic.as_ref(), Row::default());
        // A new row may have had messages, and been dropped.
        if position == known_rows
            && let Some((_, row)) = self.rows.last_mut()
        {
            row.missed = self.dropped;
        }
        position
    }

    /// Adds a row whose key has the final name of its topic, or joins it to the row that has the same values and topic.
    /// Returns its position.
    fn add_settled(&mut self, mut key: Vec<u8>, topic: Option<&RowTopic>, mut row: Row) -> usize {
        if let Some(topic) = topic {
            row.has_inferred_topic = topic.is_inferred;
            row.is_deleted = Some(topic.is_deleted);
            row.cluster = self.separates_clusters.then_some(topic.cluster);
            // No field shows these values, but they keep the topics with one name apart.
            Atom::Int(topic.generation.into()).write(&mut key);
            Atom::Flag(topic.is_deleted).write(&mut key);
            row.cluster.map_or(Atom::Null, |cluster| Atom::Int(cluster.0.into())).write(&mut key);
        }
        let entry = self.rows.entry(key.into());
        let position = entry.index();
        match entry {
            Entry::Vacant(place) => _ = place.insert(row),
            Entry::Occupied(mut same) => {
                let same = same.get_mut();
                same.totals.absorb(&row.totals);
                same.missed = same.missed.max(row.missed);
                same.has_inferred_topic |= row.has_inferred_topic;
            }
        }
        position
    }

    pub(super) fn cluster(&self, position: usize) -> Option<ClusterKey> {
        self.rows.get_index(position).and_then(|(_, row)| row.cluster)
    }

    pub(super) fn has_topics(&self) -> bool {
        self.grouping.has(|dimension| dimension.field == Field::Topic)
    }

    /// The measure that ranks the rows, unless a dimension does.
    fn ranking(&self) -> Option<Measure> {
        let Grouping { dimensions, measures, sort, level, .. } = self.grouping;
        let Some(column) = sort else {
            return Some(if *level == Level::Messages { Measure::Messages } else { Measure::Records });
        };
        measures.get(column.checked_sub(dimensions.len())?).copied()
    }

    fn rank(&self, key: &[u8], row: &Row) -> Cell {
        let value = || key::values(key).nth(self.grouping.sort?).map(key::cell);
        self.ranking().map(|measure| measure.cell(&row.totals)).or_else(value).unwrap_or(Cell::Null)
    }

    #[cold]
    fn drop_half(&mut self) {
        let ranking = self.ranking();
        let at_most = |row: &Row| Some(ranking?.sum(&row.totals)?.saturating_add(row.missed.unwrap_or(0)));
        let rank = |(key, row): (&Key, &Row)| at_most(row).map_or_else(|| self.rank(key, row), Cell::count);
        let mut ranks: Vec<(Cell, usize)> = self.rows.iter().map(rank).zip(0..).collect();
        let mut are_kept = vec![false; ranks.len()];
        let (larger_half, _, _) = ranks.select_nth_unstable_by(are_kept.len() / 2, largest_first);
        for (_, position) in larger_half {
            if let Some(is_kept) = are_kept.get_mut(*position) {
                *is_kept = true;
            }
        }
        let mut are_kept = are_kept.into_iter();
        self.rows.retain(|_, row| {
            let is_kept = are_kept.next() == Some(true);
            if !is_kept {
                self.memory -= row.memory;
                self.dropped = self.dropped.max(at_most(row).or(Some(0)));
            }
            is_kept
        });
    }

    /// The positions of all rows, in the order in which they are shown.
    pub(super) fn ranked(&self) -> Vec<usize> {
        let mut ranks: Vec<(Cell, usize)> = self.rows.iter().map(|(key, row)| self.rank(key, row)).zip(0..).collect();
        ranks.sort_unstable_by(largest_first);
        let mut positions: Vec<usize> = ranks.into_iter().map(|(_, position)| position).collect();
        if self.grouping.sort.is_none() && self.grouping.interval().is_some() {
            let first_value = |position| self.rows.get_index(position).and_then(|(key, _)| key::values(key).next());
            let time = |position| first_value(position).map_or(Cell::Null, key::cell);
            positions.sort_by(|one, other| time(*one).order(&time(*other)));
        }
        positions
    }

    pub(super) fn cells(&self, positions: &[usize], is_for_programs: bool) -> document::Table {
        let rows: Vec<_> = positions.iter().filter_map(|position| self.rows.get_index(*position)).collect();
        self.columns(is_for_programs).table("Groups", &rows)
    }

    fn columns(&self, is_for_programs: bool) -> Columns<'_, (&Key, &Row)> {
        // A grouping only gets the selected messages, so none of its columns ever needs a mark.
        let mut columns = Columns::<(&Key, &Row)>::new(Counted::Name, Filtering::default());
        let dimensions = self.grouping.columns().into_iter().take(self.grouping.dimensions.len());
        for (position, heading) in dimensions.enumerate() {
            columns.add_with_heading(heading, move |(key, _)| key::values(key).nth(position).map(key::cell).into());
        }
        columns.start_counting(Counted::Selected);
        // Programs may read the older columns by their positions.
        let (at_end, measures): (Vec<&Measure>, Vec<_>) =
            self.grouping.measures.iter().partition(|measure| is_for_programs && Measure::BY_ROLE.contains(measure));
        for measure in measures {
            columns.add_with_heading(measure.column(), |(_, row)| measure.cell(&row.totals));
        }
        if self.dropped.is_some() {
            columns.add("approximate", "Approximate", |(_, row)| row.missed.is_some());
        }
        columns.start_counting(Counted::Name);
        if self.has_topics() && is_for_programs {
            columns.add("deleted", "Note", |(_, row)| row.is_deleted);
        } else if self.rows.values().any(|row| row.is_deleted == Some(true)) {
            columns.add("deleted", "Note", |(_, row)| (row.is_deleted == Some(true)).then(|| Cell::text("deleted")));
        }
        if self.rows.values().any(|row| row.has_inferred_topic) {
            columns.add("topic_inferred", "Topic name inferred", |(_, row)| row.has_inferred_topic);
        }
        columns.start_counting(Counted::Selected);
        for measure in at_end {
            columns.add_with_heading(measure.column(), |(_, row)| measure.cell(&row.totals));
        }
        columns
    }

    pub(super) fn approximation(&self) -> Option<String> {
        let dropped = self.dropped?;
        let sum = self.ranking().filter(|measure| measure.sum(&Totals::default()).is_some());
        let bound = sum.map_or_default(|measure| format!(", {} by at most {dropped}", measure.column().key));
        Some(format!("Too many values: the smallest rows are left out. Approximate counts may be too low{bound}."))
    }

    pub(super) fn limits(&self) -> impl Iterator<Item = &'static str> {
        let has_forgotten = self.introductions.has_forgotten || self.open.as_ref().is_some_and(|it| it.has_forgotten);
        [
            (self.dropped.is_some(), "different values"),
            (self.requests.has_forgotten, "requests in flight"),
            (has_forgotten || self.has_uncounted_connections, Limit::Connections.name()),
        ]
        .into_iter()
        .filter_map(|(is_reached, what)| is_reached.then_some(what))
    }
}

/// Equal rows stay in the order in which they appeared.
fn largest_first((one, position): &(Cell, usize), (other, other_position): &(Cell, usize)) -> Ordering {
    other.order(one).then(position.cmp(other_position))
}

/// Counts a connection once for a row. Returns false if it is in too many rows.
fn count_connection(open: &mut Recent<u64, Vec<Key>>, connection: u64, key: &[u8], totals: &mut Totals) -> bool {
    if open.get(&connection).is_some_and(|keys| keys.iter().any(|known| **known == *key)) {
        return true;
    }
    let mut keys = open.remove(&connection).unwrap_or_default();
    let has_room = keys.len() < MAX_ROWS_OF_CONNECTION;
    if has_room {
        keys.push(key.into());
        totals.connections = totals.connections.saturating_add(1);
        totals.open = totals.open.saturating_add(1);
    }
    open.insert(connection, keys);
    has_room
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::Catalog;

    use super::*;

    #[test]
    fn a_subject_without_messages_gets_a_row() {
        let grouping = Grouping::new(&["partition", "group"].map(str::to_owned), None, &Catalog::builtin()).unwrap();
        let mut table = Table::new(&grouping);
        let mut key = Vec::new();
        Atom::Int(0).write(&mut key);
        Atom::text("billing").write(&mut key);
        table.add(&Item::Message(Head { index: 1, ..Head::default() }), &[]);
        table.add(&Item::Entry(Load::default()), &key);

        let rows =
            [0, 7].map(|number| table.row_of(&Subject { group: b"billing", topic: None, partition: Some(number) }));
        let cells = table.cells(&rows, true);
        assert_eq!(cells.column("partition").unwrap().cells, [Cell::Id(0), Cell::Id(7)]);
        assert_eq!(cells.column("messages").unwrap().cells, [Cell::Int(1), Cell::Int(0)]);
    }

    #[test]
    fn finds_frequent_values_among_too_many() {
        let grouping = Grouping::new(&["correlation_id".to_owned()], None, &Catalog::builtin()).unwrap();
        let (mut table, mut exact) = (Table::new(&grouping), [0, 0]);
        for index in 1..=400_000_u64 {
            // -1 is frequent from the start. -2 occurs once, is dropped, and becomes frequent later.
            let value = match index {
                _ if index % 1000 == 1 => -1,
                _ if index == 100_000 || index > 300_000 && index % 500 == 0 => -2,
                _ => index.cast_signed(),
            };
            if value < 0 {
                exact[usize::from(value == -2)] += 1;
            }
            let mut key = Vec::new();
            Atom::Int(value).write(&mut key);
            table.add(&Item::Message(Head { index, ..Head::default() }), &[]);
            table.add(&Item::Entry(Load::default()), &key);
            assert!(table.rows.len() <= MAX_ROWS);
        }
        let top = table.cells(&table.ranked()[..2], true);
        let columns = ["correlation_id", "messages", "approximate"].map(|key| top.column(key).unwrap());
        let rows = [0, 1].map(|row| columns.map(|column| column.cell(row).clone()));
        assert_eq!(rows[0], [Cell::Id(-1), Cell::Int(exact[0]), Cell::Flag(false)]);
        assert_eq!(rows[1], [Cell::Id(-2), Cell::Int(exact[1] - 1), Cell::Flag(true)]);
        assert!((1..=2 * 400_000 / MAX_ROWS as u64).contains(&table.dropped.unwrap()));
    }
}
