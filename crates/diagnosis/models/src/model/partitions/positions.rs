//! Hands the fetches, commits and lookups of each consumer to its [`Position`] in each partition.
//!
//! Fetches and commits use different connections, so they are joined by host and client id.

use kafkascope_base::bounded::Table;
use kafkascope_query::codes::OFFSET_OUT_OF_RANGE;

use super::cursors::Cursors;
use super::out_of_range::OutOfRange;
use super::position::{FirstStart, Position, first_offset_to_pass};
use super::wire::{boundaries, valid_offset};
use crate::model::common::Offset;
use crate::observation::{Field, Instance, Observation, Place};

#[derive(Debug, Default)]
pub struct Positions {
    /// A consumer gets a position when it receives batches, commits, or learns that its group has no offset.
    pub all: Table<(Instance, Place), Position>,
    /// Errors have a table of their own, so that healthy consumers leave room for them.
    pub out_of_range: Table<(Instance, Place), OutOfRange>,
}

impl Positions {
    pub fn get(&self, consumer: Instance, place: Place) -> Option<&Position> {
        self.all.get(&(consumer, place))
    }

    pub(super) fn fetch_request(&mut self, request: &Observation<'_>) {
        for (row, offset) in request.rows_with(Field::FetchOffset) {
            let Some(place) = row.place() else { continue };
            let offset = Offset::new(offset.int());
            if let Some(start) = self.first_start(request.instance(), place) {
                start.fetched.get_or_insert(offset);
            }
            if let Some(out_of_range) = self.out_of_range.find(&(request.instance(), place)) {
                out_of_range.request(request.connection, offset);
            }
        }
    }

    /// Follows errors and log start offsets. The fetch session passes on the records, with [`Position::deliver`].
    pub(super) fn fetch_response(&mut self, response: &Observation<'_>, cursors: &Cursors) {
        for (row, place) in response.partitions() {
            let key = (response.instance(), place);
            if let Some(error) = row.get(Field::Error).filter(|error| error.int() == OFFSET_OUT_OF_RANGE) {
                let (_, out_of_range) = self.out_of_range.row(key);
                out_of_range.add_error(response, error, cursors.asked(response.connection, place));
            }
            if let Some(out_of_range) = self.out_of_range.find(&key) {
                out_of_range.response(row, cursors.asked(response.connection, place));
            }
            let has_batches = first_offset_to_pass(row).is_some();
            let position = if has_batches { self.all.entry(key) } else { self.all.find(&key) };
            if let Some(start) = position.and_then(|position| position.first_start.as_mut())
                && let Some(log_start) = valid_offset(row, Field::LogStartOffset)
            {
                start.log_start = start.log_start.max(log_start);
            }
        }
    }

    pub(super) fn commit_request(&mut self, request: &Observation<'_>) {
        // Whether an unchanged offset means anything depends on the other partitions of the request.
        let mut is_busy = false;
        for (row, offset) in request.rows_with(Field::CommittedOffset) {
            if let Some(position) = row.place().and_then(|place| self.all.entry((request.instance(), place))) {
                is_busy |= position.works_off_backlog(request.time, Offset::new(offset.int()));
            }
        }
        for (row, offset) in request.rows_with(Field::CommittedOffset) {
            if let Some(position) = row.place().and_then(|place| self.all.find(&(request.instance(), place))) {
                position.commit(request, offset, is_busy);
            }
        }
    }

    pub(super) fn offset_fetch_response(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let requested_group = request.single(Field::Group);
        for (row, offset) in response.rows_with(Field::CommittedOffset) {
            let Some(place) = row.place() else { continue };
            let key = (response.instance(), place);
            let has_offset = Offset::new(offset.int()).is_valid();
            let position = if has_offset { self.all.find(&key) } else { self.all.entry(key) };
            if let Some(position) = position {
                position.look_up(response, offset, row.name(Field::Group).or(requested_group));
            }
        }
    }

    pub(super) fn list_offsets_response(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        let asked = boundaries(request);
        for (row, offset) in response.rows_with(Field::Offset) {
            if let Some(place) = row.place()
                && let Some(start) = self.first_start(response.instance(), place)
                && let Some(&boundary) = asked.get(&place)
            {
                start.add_listed(response, offset, boundary);
            }
        }
    }

    #[inline]
    fn first_start(&mut self, consumer: Instance, place: Place) -> Option<&mut FirstStart> {
        self.all.find(&(consumer, place))?.first_start.as_deref_mut()
    }
}
