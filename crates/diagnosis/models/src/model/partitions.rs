//! Topics and partitions: the offsets that were written, fetched and committed, and by whom.
//!
//! | part | one for each | knows | from |
//! | --- | --- | --- | --- |
//! | [`Partition`] | partition | its records, its broker and the end of its log | Produce, Fetch, `ListOffsets` |
//! | [`Writes`] | producer and partition | what became of each batch | Produce |
//! | [`Cursors`] | connection and partition | the fetch offset | Fetch |
//! | [`Sessions`] | connection and partition | all offsets that were fetched, and what held fetches back | Fetch |
//! | [`Positions`] | client and partition | how its fetches relate to its commits and lookups | all APIs of consumers |
//! | [`Commits`] | group and partition | the committed offset over time | commits, `OffsetFetch` |
//! | [`Values`] | topic | the records that don't fit their schema | Produce, Fetch |
//!
//! Statistics only need partitions, cursors and commits. The other parts are filled with [`Needs::findings`].
//!
//! Each table has a limit, and [`Partitions::limit`] names those that were reached. An offset over time is thinned out to a
//! few dozen points ([`Track`](super::Track)), and a set of offsets forgets its lowest ranges ([`Ranges`](super::Ranges)).

mod aborted;
mod blocks;
mod commits;
mod cursors;
mod freshness;
mod inference;
mod lag;
mod landmarks;
mod log;
mod out_of_range;
mod partition;
mod position;
mod positions;
mod reading;
mod send_times;
mod sessions;
mod topic;
mod values;
mod wire;
mod writes;

use kafkascope_base::bounded::{Recent, Table};
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::NOT_COORDINATOR;
use kafkascope_query::exchange::Exchange;
pub use kafkascope_query::history::Role;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind};

pub use self::blocks::{Block, BlockedReader};
use self::commits::Commit;
pub use self::commits::{Commits, Committed, Committer, FirstOffset};
pub use self::cursors::{Cursor, Cursors};
pub(crate) use self::freshness::EDGE;
use self::freshness::Freshness;
pub use self::lag::{Consumers, Lag, LagScope, PartitionLag, sum_of_lags};
pub use self::landmarks::{Contrast, Landmark};
pub use self::log::{Cut, Log, Truncation};
pub use self::out_of_range::OutOfRange;
pub(crate) use self::partition::MAX_REPLICATION;
pub use self::partition::Partition;
pub use self::position::{Delivery, FirstStart, Position, Repeats, short_commits};
pub use self::positions::Positions;
pub(crate) use self::reading::MAX_OVERTAKING;
pub use self::reading::{FetchStart, Reading};
use self::send_times::SendTimes;
pub use self::sessions::{SessionReading, Sessions, Starved};
pub use self::topic::{Topic, Volume};
pub use self::values::*;
use self::wire::{Boundary, boundaries, valid_offset};
pub(super) use self::wire::{EARLIEST, LATEST, is_read_committed};
pub use self::writes::*;
use super::clients::{Activity, Served};
use super::common::{Offset, Tally};
use super::coverage::Coverage;
use super::producers::Ending;
use crate::observation::{Batch, Field, Instance, Needs, Observation, Place, Row, Symbol, Symbols};

/// `acks=all` in a Produce request.
const ACKS_ALL: i64 = -1;
pub(super) const DELETE_GROUPS: ApiKey = ApiKey(42);
pub(super) const OFFSET_DELETE: ApiKey = ApiKey(47);

#[derive(Debug, Default)]
pub struct Partitions {
    pub topics: Table<Symbol, Topic>,
    pub partitions: Table<Place, Partition>,
    /// The Produce requests for each partition, whatever the filter selects.
    pub written: Table<Place, Tally>,
    pub writes: Writes,
    pub cursors: Cursors,
    pub sessions: Sessions,
    pub positions: Positions,
    pub commits: Commits,
    pub values: Values,
    share_fetches: Table<(Instance, Place), ()>,
    /// The time of the last Fetch request of any client.
    last_fetch: Time,
    /// The time of the last Fetch response to a follower.
    last_replication: Time,
    freshness: Freshness,
    /// When each connection was closed.
    closed_connections: Recent<u64, Time>,
    /// For each connection, when its broker last said that it isn't the coordinator, or closed it.
    resignations: Recent<u64, Time>,
    send_times: SendTimes,
    /// A buffer for the base offsets in a Produce response.
    base_offsets: Vec<(Place, Offset)>,
}

impl Partitions {
    pub fn get(&self, place: Place) -> Option<&Partition> {
        self.partitions.get(&place)
    }

    /// The share consumers, with each partition that they have asked for.
    pub(crate) fn share_consumers(&self) -> impl Iterator<Item = (Instance, Place)> {
        self.share_fetches.rows().map(|(key, ())| *key)
    }

    /// When a fetched batch was sent by its producer, if that was captured.
    pub(crate) fn produced(&self, place: Place, batch: &Batch) -> Option<Time> {
        self.send_times.get(place, &self.get(place)?.batches, batch)
    }

    /// The offsets that a Produce response assigns to the first records of its partitions.
    pub(crate) fn assigned_offsets(response: &Observation<'_>) -> impl Iterator<Item = (Place, Offset)> {
        response.rows_with(Field::BaseOffset).filter_map(|(row, base)| {
            let base = Offset::new(base.int());
            if !base.is_valid() || row.get(Field::Error).is_some() {
                return None;
            }
            Some((row.place()?, base))
        })
    }

    /// What there was too much of to keep track.
    pub fn limit(&self) -> impl Iterator<Item = &'static str> {
        let has_too_many_consumers = self.sessions.has_overflowed()
            || self.cursors.has_overflowed()
            || self.positions.all.has_overflowed()
            || self.share_fetches.has_overflowed();
        let limits = [
            (self.values.has_overflowed(), "keys and values"),
            (self.topics.others().is_some(), "topics"),
            (self.partitions.others().is_some() || self.written.has_overflowed(), "partitions"),
            (has_too_many_consumers, "consumers of partitions"),
            (self.positions.out_of_range.has_overflowed(), "different errors"),
            (self.commits.has_overflowed(), "committed offsets"),
            (self.send_times.has_overflowed(), "batches between producers and consumers"),
        ];
        limits.into_iter().chain(self.writes.limits()).filter_map(|(is_reached, what)| is_reached.then_some(what))
    }

    /// Merges the topics that get the same symbol, such as one that was known by its id before its name.
    pub(super) fn unite(&mut self, united: impl Fn(Symbol) -> Symbol) {
        let united_place = |(topic, number): Place| (united(topic), number);
        self.topics.rekey(&united, |topic, later| topic.absorb(&later));
        self.partitions.rekey(united_place, |partition, later| partition.absorb(&later));
        self.written.rekey(united_place, |written, later| {
            written.append(&later);
        });
        self.commits.unite(united_place);
    }

    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        if let (Some(connection), ConnectionEventKind::Closed { by, .. }) = (event.connection, event.kind) {
            if by == Some(Side::Response) {
                self.resignations.insert(connection.0, event.time);
            }
            self.closed_connections.insert(connection.0, event.time);
        }
    }

    pub(super) fn request(&mut self, request: &Observation<'_>, needs: Needs) {
        match request.key {
            Some(ApiKey::PRODUCE) => self.produce_request(request, needs),
            Some(ApiKey::FETCH | ApiKey::SHARE_FETCH) => self.fetch_request(request),
            _ => {}
        }
    }

    pub(super) fn response(
        &mut self,
        request: Option<&Observation<'_>>,
        response: &Observation<'_>,
        names: &Symbols,
        needs: Needs,
    ) {
        if response.error_among(&[NOT_COORDINATOR]).is_some() {
            self.resignations.insert(response.connection, response.time);
        }
        match (response.key, request) {
            (Some(ApiKey::PRODUCE), Some(request)) => self.produce_response(request, response, needs),
            (Some(ApiKey::FETCH | ApiKey::SHARE_FETCH), _) => self.fetch_response(request, response, needs),
            (Some(ApiKey::LIST_OFFSETS), Some(request)) => self.list_offsets_response(request, response, names, needs),
            (Some(ApiKey::OFFSET_COMMIT | ApiKey::TXN_OFFSET_COMMIT), Some(request)) => {
                self.commit_response(request, response, names);
            }
            (Some(ApiKey::OFFSET_FETCH), _) => self.offset_fetch_response(request, response, names),
            (Some(DELETE_GROUPS), Some(request)) if response.is_decoded => {
                self.commits.delete_groups(request, response);
            }
            (Some(OFFSET_DELETE), Some(request)) if response.is_decoded => {
                self.commits.delete_offsets(request, response);
            }
            _ => {}
        }
    }

    pub(super) fn end_transaction(&mut self, ending: Ending, names: &Symbols) {
        if let Some(committed) = self.commits.end_transaction(ending) {
            self.add_commits(committed.into_values(), names);
        }
    }

    /// Updates the parts that follow single clients, which statistics don't need.
    pub(super) fn client_request(&mut self, request: &Observation<'_>) {
        match request.key {
            Some(ApiKey::PRODUCE) => {
                for (row, place) in request.partitions() {
                    let (_, written) = self.written.row(place);
                    written.sample(request, row.get(Field::Partition));
                }
            }
            Some(ApiKey::FETCH) => {
                self.sessions.request(request);
                if !request.is_replication {
                    self.positions.fetch_request(request);
                }
            }
            Some(ApiKey::OFFSET_COMMIT) => self.positions.commit_request(request),
            _ => {}
        }
    }

    /// Updates the parts that follow single clients. Returns what a Fetch response shows about its consumer's backlog.
    pub(super) fn client_exchange(
        &mut self,
        exchange: &Exchange<Observation<'_>>,
        client: &mut Activity,
        coverage: &Coverage,
    ) -> Served {
        let request = exchange.request();
        let response = exchange.response();
        let Some(message) = request.or(response) else { return Served::default() };
        match (message.key, request, response) {
            (Some(ApiKey::PRODUCE), ..) => self.writes.exchange(exchange),
            (Some(ApiKey::FETCH), _, Some(response)) => {
                if !response.is_replication {
                    self.positions.fetch_response(response, &self.cursors);
                }
                return self.sessions.response(request, response, &self.cursors, &mut self.positions, client, coverage);
            }
            (Some(ApiKey::SHARE_FETCH), ..) => {
                for (_, place) in request.into_iter().chain(response).flat_map(Observation::partitions) {
                    self.share_fetches.row((message.instance(), place));
                }
            }
            (Some(ApiKey::LIST_OFFSETS), Some(request), Some(response)) => {
                self.positions.list_offsets_response(request, response);
            }
            (Some(ApiKey::OFFSET_FETCH), Some(request), Some(response)) if !response.has(Field::Error) => {
                self.positions.offset_fetch_response(request, response);
            }
            _ => {}
        }
        Served::default()
    }

    fn produce_request(&mut self, request: &Observation<'_>, needs: Needs) {
        // A request that is truncated before its first partition still shows who writes to the topic.
        if request.is_match && !request.has(Field::Partition) {
            for name in request.rows_with(Field::Topic).filter_map(|(_, topic)| topic.name()) {
                let (_, topic) = self.topics.row(name);
                topic.add_client(Role::Produced, request.client_id);
            }
            return;
        }
        for (row, place) in request.partitions() {
            self.count_records(request, row, place, Role::Produced);
            if needs.batches {
                self.send_times.send(place, row.batches(), request.time);
            }
        }
    }

    fn produce_response(&mut self, request: &Observation<'_>, response: &Observation<'_>, needs: Needs) {
        for (row, error) in response.rows_with(Field::Error) {
            if let Some(partition) = row.place().and_then(|place| self.partitions.find(&place)) {
                partition.note_refusal(response, error.int());
            }
        }
        // A filter such as `error` only selects the response, whose partitions still get their rows.
        if response.is_match && !request.is_match {
            for (row, place) in response.partitions() {
                self.count_records(response, row, place, Role::Produced);
            }
        }
        self.base_offsets.clear();
        self.base_offsets.extend(Self::assigned_offsets(response));
        self.base_offsets.sort_unstable();
        let is_replicated = request.top().int(Field::Acks) == Some(ACKS_ALL);
        for (row, place) in request.partitions() {
            let Ok(index) = self.base_offsets.binary_search_by_key(&place, |(place, _)| *place) else { continue };
            let Some(&(_, base)) = self.base_offsets.get(index) else { continue };
            let Some(carried) = row.carried() else { continue };
            let Some(partition) = self.partitions.entry(place) else { continue };
            let end = Offset::new(base.get().saturating_add_unsigned(carried.all.records));
            partition.note_server(response, true);
            partition.acknowledge(response, base..end, is_replicated);
            if needs.findings {
                partition.track_initial_end(request.time, base);
                partition.track_end(response.time);
            }
            if needs.batches {
                self.send_times.acknowledge(place, &mut partition.batches, row.batches(), base, request.time);
            }
        }
    }

    fn fetch_request(&mut self, request: &Observation<'_>) {
        self.last_fetch = request.time;
        let role = Role::of_fetch(request.is_replication);
        if role == Role::Fetched && request.key == Some(ApiKey::FETCH) {
            self.cursors.request(request);
        }
        for (row, place) in request.partitions() {
            self.count_records(request, row, place, role);
            if role == Role::Fetched
                && let Some(offset) = row.int(Field::FetchOffset)
            {
                let end = self.get(place).and_then(Partition::readable_end);
                self.cursors.advance(request, row, place, Offset::new(offset), end);
            }
        }
    }

    fn fetch_response(&mut self, request: Option<&Observation<'_>>, response: &Observation<'_>, needs: Needs) {
        // A consumer with a rack may be fetching from a follower (KIP-392).
        let is_from_leader = request.is_some_and(|request| !request.has(Field::Rack));
        let role = Role::of_fetch(response.is_replication);
        if role == Role::Replicated {
            self.last_replication = response.time;
        } else if response.is_decoded {
            self.cursors.response(response);
        }
        for (row, place) in response.partitions() {
            self.count_records(response, row, place, role);
            let Some(partition) = self.partitions.entry(place) else { continue };
            let error = row.int(Field::Error);
            partition.has_failed_fetches |= error.is_some();
            if partition.has_failed_fetches {
                self.cursors.set_failing(response.connection, place, error.is_some());
            }
            if let Some(error) = error {
                partition.note_refusal(response, error);
                continue;
            }
            partition.note_server(response, is_from_leader);
            if let Some(watermark) = valid_offset(row, Field::HighWatermark) {
                partition.report_watermark(watermark, response);
            }
            if let Some(stable) = valid_offset(row, Field::LastStableOffset) {
                partition.report_stable_offset(stable, response);
            }
            // A response that is cut before the high watermark doesn't show the end.
            if needs.findings && partition.reported.message == response.index {
                partition.track_end(response.time);
                partition.note_markers(row.batches());
            }
            if let Some(start @ 1..) = row.int(Field::LogStartOffset) {
                self.writes.log_starts(place, Offset::new(start));
            }
            if role == Role::Replicated {
                continue;
            }
            if let Some((_, last)) = row.carried().and_then(|carried| carried.all.offsets)
                && response.key == Some(ApiKey::FETCH)
            {
                self.cursors.advance(response, row, place, Offset::new(last) + 1, partition.readable_end());
            }
            if response.lacks_records {
                self.cursors.lose_position(response.connection, place);
            }
            if needs.batches && row.is_selected() {
                let latencies = &mut partition.end_to_end;
                self.send_times.measure(place, &partition.batches, row.batches(), response.time, latencies);
            }
        }
    }

    fn list_offsets_response(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        names: &Symbols,
        needs: Needs,
    ) {
        // Replicas get the end of the leader's log instead of the high watermark.
        if request.is_replication {
            return;
        }
        let asked = boundaries(request);
        let gets_stable_offset = is_read_committed(request);
        for (row, offset) in response.rows_with(Field::Offset) {
            let Some(place) = row.place() else { continue };
            let (topic, _) = place;
            let offset = Offset::new(offset.int());
            if !offset.is_valid() || names.is_ambiguous(topic) {
                continue;
            }
            match asked.get(&place) {
                Some(Boundary::Earliest) => self.writes.log_starts(place, offset),
                Some(Boundary::Latest) => {
                    let Some(partition) = self.partitions.entry(place) else { continue };
                    if gets_stable_offset {
                        partition.report_stable_offset(offset, response);
                    } else {
                        partition.report_watermark(offset, response);
                    }
                    if needs.findings {
                        partition.track_end(response.time);
                    }
                }
                Some(Boundary::Other) | None => {}
            }
        }
    }

    fn offset_fetch_response(
        &mut self,
        request: Option<&Observation<'_>>,
        response: &Observation<'_>,
        names: &Symbols,
    ) {
        self.add_commits(commits::looked_up(request, response), names);
        // Version 0 reads the offsets in ZooKeeper.
        if let Some(request) = request
            && request.version > 0
            && response.is_decoded
        {
            self.commits.add_absences(request, response);
        }
    }

    fn commit_response(&mut self, request: &Observation<'_>, response: &Observation<'_>, names: &Symbols) {
        // The rest of the response may have errors.
        if !response.is_decoded {
            return;
        }
        let accepted = commits::accepted(request, response, names);
        match request.top().int(Field::ProducerId) {
            Some(producer) => self.commits.add_to_transaction(request.cluster, producer, accepted),
            None => self.add_commits(accepted, names),
        }
    }

    fn add_commits(&mut self, commits: impl Iterator<Item = Commit>, names: &Symbols) {
        let has_namesakes = names.topics().turnovers() > 0;
        for commit in commits {
            // Statistics list a partition even if the capture only has its commits.
            let (_, partition) = self.partitions.row(commit.place);
            if commit.is_selected {
                let (topic, _) = commit.place;
                self.topics.row(topic);
                partition.is_used = true;
            }
            let end = self.get(commit.place).and_then(|partition| partition.end_for_consumer_at(commit.offset));
            if has_namesakes && self.may_be_of_namesake(&commit, names) {
                self.commits.set_aside(&commit);
            } else {
                self.commits.add(&commit, end);
            }
        }
    }

    /// Whether an offset may be one in another topic with the same name. Coordinators store offsets by name, and accept those
    /// that consumers still have from a deleted topic as soon as its name exists again.
    fn may_be_of_namesake(&self, commit: &Commit, names: &Symbols) -> bool {
        let (topic, _) = commit.place;
        if names.is_ambiguous(topic) || names.lifetime(topic).deleted.is_some_and(|deleted| deleted < commit.time()) {
            return true;
        }
        let known_end = self.get(commit.place).and_then(Partition::end).unwrap_or(Offset::ZERO);
        names.predecessor(topic).is_some() && self.commits.may_be_left_over(commit, known_end)
    }

    /// Counts the records of a partition in a message, as far as the filter selects them.
    fn count_records(&mut self, message: &Observation<'_>, row: Row<'_, '_>, place: Place, role: Role) {
        let (_, partition) = self.partitions.row(place);
        if let Some(records) = row.carried().map(|carried| &carried.all) {
            partition.carried.add(partition::CarriedRecords {
                produced: role == Role::Produced && records.records > 0,
                replicated: role == Role::Replicated && records.records > 0,
                transactional: records.is_transactional,
            });
        }
        if !row.is_selected() {
            return;
        }
        let (name, _) = place;
        let (_, topic) = self.topics.row(name);
        partition.is_used = true;
        if let Some(carried) = row.carried() {
            topic.volume.add(role, &carried.selected);
            partition.volume.add(role, &carried.selected);
        }
        if message.lacks_records {
            topic.volume.note_unknown(role);
            partition.volume.note_unknown(role);
        }
        if !message.has_unknown_client {
            topic.add_client(role, message.client_id);
        }
    }
}
