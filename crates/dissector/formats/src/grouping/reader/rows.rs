//! The values of the fields that only batches and records have. They are read as for their tables, before the rest.

use std::ops::Range;

use kafkascope_document::CellRef;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{EmptyRow, Extent, Getter, RowData, RowFilter, RowKind};
use kafkascope_query::history::History;
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_traffic::conversation::Message;

use super::fields::number;
use crate::grouping::dimension::Grouping;
use crate::grouping::key::Atom;
use crate::grouping::nest::Nest;

/// The values of a message's batches and records, each in wire order.
#[derive(Default)]
pub(super) struct RowValues {
    of_batches: Vec<RowValue>,
    of_records: Vec<RowValue>,
    encoded: Vec<u8>,
}

struct RowValue {
    place: Place,
    dimension: usize,
    /// In [`RowValues::encoded`].
    bytes: Range<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) batch_start: u32,
    /// The position of a record in its batch.
    pub(super) record: Option<u32>,
}

impl RowValues {
    pub(super) fn read<'p>(
        grouping: &Grouping,
        message: &Message<'_, 'p>,
        history: Option<&History>,
        decoding: DecodeOptions<'p>,
    ) -> Self {
        let mut values = Self::default();
        let empty = EmptyRow::default();
        let row = empty.of(message, history);
        let wanted = if grouping.counts_records() { Decoding::Wanted } else { Decoding::Unwanted };
        records::read(message, (decoding, wanted), (RowFilter::default(), history), &mut |found| match found {
            Found::Batch(batch) => values.add(grouping, &RowData { batch, ..row }, None, decoding),
            Found::Record(batch, record, _) => {
                values.add(grouping, &RowData { batch, record, ..row }, Some(batch.position()), decoding);
            }
        });
        values
    }

    fn add(&mut self, grouping: &Grouping, row: &RowData<'_, '_>, record: Option<u32>, decoding: DecodeOptions<'_>) {
        let (rows, values) = match record {
            Some(_) => (RowKind::Records, &mut self.of_records),
            None => (RowKind::Batches, &mut self.of_batches),
        };
        for (position, dimension) in grouping.dimensions.iter().enumerate() {
            let Getter::Row(getter) = dimension.field.getter() else { continue };
            if dimension.field.extent() != Extent::Row(rows) {
                continue;
            }
            let cell = (getter.get)(row);
            let atom = match cell {
                CellRef::Null => continue,
                CellRef::Int(value) => number(decoding.catalog, dimension.ty, value),
                _ => Atom::from(&cell),
            };
            let start = self.encoded.len();
            atom.write(&mut self.encoded);
            let place = Place { batch_start: row.batch.start, record };
            values.push(RowValue { place, dimension: position, bytes: start..self.encoded.len() });
        }
    }

    /// Gives the current node the values of a batch or record.
    pub(super) fn set(&self, place: Place, nest: &mut Nest) {
        let values = if place.record.is_some() { &self.of_records } else { &self.of_batches };
        let first = values.partition_point(|value| value.place < place);
        for value in values.iter().skip(first).take_while(|value| value.place == place) {
            nest.set_encoded(value.dimension, self.encoded.get(value.bytes.clone()).unwrap_or_default());
        }
    }
}
