//! Reads the fields about offsets that have special values.

use foldhash::HashMap;

use crate::model::common::Offset;
use crate::observation::{Field, Observation, Place, Row};

/// The special timestamps of a `ListOffsets` request.
pub(in crate::model) const LATEST: i64 = -1;
pub(in crate::model) const EARLIEST: i64 = -2;
/// `isolation.level=read_committed` in a Fetch or `ListOffsets` request.
const READ_COMMITTED: i64 = 1;

/// The offset that a `ListOffsets` request asks for.
#[derive(Debug, Clone, Copy)]
pub(super) enum Boundary {
    Earliest,
    Latest,
    Other,
}

/// What a `ListOffsets` request asks for in each of its partitions.
pub(super) fn boundaries(request: &Observation<'_>) -> HashMap<Place, Boundary> {
    let mut asked = HashMap::default();
    for (row, timestamp) in request.rows_with(Field::Timestamp) {
        let Some(place) = row.place() else { continue };
        let boundary = match timestamp.int() {
            EARLIEST => Boundary::Earliest,
            LATEST => Boundary::Latest,
            _ => Boundary::Other,
        };
        asked.insert(place, boundary);
    }
    asked
}

#[inline]
pub(in crate::model) fn is_read_committed(request: &Observation<'_>) -> bool {
    request.top().int(Field::IsolationLevel) == Some(READ_COMMITTED)
}

/// The offset in a field, unless that says that there is none.
#[inline]
pub(super) fn valid_offset(row: Row<'_, '_>, field: Field) -> Option<Offset> {
    row.int(field).map(Offset::new).filter(|offset| offset.is_valid())
}
