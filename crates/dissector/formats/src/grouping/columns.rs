//! Any fields of filters as columns: all of their values in each message.

use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_document::Cell;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::repair::Repairer;
use kafkascope_query::filter::{Extent, Field, Getter, RowKind, Source, lookup, record};
use kafkascope_query::row::RowBuilder;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::conversation::Message;

use super::cells::Cells;
use super::dimension::{Dimension, Grouping, Origin};
use super::inheritance::Giver;
use super::key::Atom;
use super::nest::Nest;
use super::reader;

/// Sets of fields are bits.
const MAX_COLUMNS: usize = 64;

/// The fields to show.
#[derive(Debug, Clone)]
pub struct FieldColumns {
    grouping: Arc<Grouping>,
    /// The name of each column as typed, and its dimension. Several names can stand for one field.
    columns: Vec<(String, usize)>,
    /// The dimensions that can have several values, as bits.
    repeated: u64,
}

impl FieldColumns {
    pub fn new(names: &[String], catalog: &Catalog) -> Result<Self, String> {
        if names.len() > MAX_COLUMNS {
            return Err(format!("cannot show more than {MAX_COLUMNS} fields"));
        }
        let (mut dimensions, mut columns) = (Vec::<Dimension>::new(), Vec::new());
        for name in names.iter().map(|name| name.trim()) {
            let new = dimension(name, catalog)?;
            let is_same = |known: &Dimension| {
                // Only the envelope has values whose type depends on the name.
                known.field == new.field && (known.ty == new.ty || new.origin != Origin::Envelope)
                    || matches!(known.origin, Origin::Part(_)) && known.origin == new.origin
            };
            let position = dimensions.iter().position(is_same);
            columns.push((name.to_owned(), position.unwrap_or(dimensions.len())));
            if position.is_none() {
                dimensions.push(new);
            }
        }
        let grouping = Arc::new(Grouping { lists: true, ..Grouping::of(dimensions, catalog) });
        let mut all = Self { grouping, columns, repeated: 0 };
        all.repeated = all.bits(|dimension| {
            // Wireshark's fields keep the notation of tshark.
            !matches!(dimension.field, Field::Wireshark(_)) && dimension.field.is_repeated(catalog)
        });
        Ok(all)
    }

    /// The field of each column.
    pub fn fields(&self) -> impl Iterator<Item = &Field> {
        self.columns.iter().filter_map(|(_, at)| Some(&self.grouping.dimensions.get(*at)?.field))
    }

    pub fn shows_groups(&self) -> bool {
        self.grouping.shows_groups()
    }

    /// Selects dimensions, as bits.
    fn bits(&self, is_selected: impl Fn(&Dimension) -> bool) -> u64 {
        self.grouping.dimensions.iter().rev().fold(0, |bits, dimension| bits << 1 | u64::from(is_selected(dimension)))
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|(name, _)| name.as_str())
    }

    /// For each column, where a message without a value gets one from.
    pub fn inherited(&self) -> impl Iterator<Item = Option<Giver>> {
        self.columns.iter().map(|(_, at)| self.grouping.dimensions.get(*at)?.inherits)
    }
}

fn dimension(name: &str, catalog: &Catalog) -> Result<Dimension, String> {
    let (field, ty) = lookup::column(RowKind::Messages, name, catalog)?;
    if field.source() == Source::Exchange {
        return Err(format!("{field} is a property of exchanges; use it with `kafkascope export --exchanges`"));
    }
    let mut dimension = Dimension::of(field, ty);
    match &dimension.field {
        // Other things than records have keys and values, too.
        Field::Path(path) if path.keys.len() == 1 => dimension.origin = Origin::Body,
        // In a sum, the records of a request would count twice.
        Field::Records => dimension.inherits = None,
        _ => {}
    }
    Ok(dimension)
}

/// Reads the values of columns on one thread.
#[derive(Debug)]
pub struct FieldReader<'p> {
    columns: FieldColumns,
    /// The dimension of the field `summary`, and what writes it.
    summaries: Option<(usize, Box<RowBuilder<'p>>)>,
    decoding: DecodeOptions<'p>,
    /// Time of the first packet.
    start: Time,
    nest: Nest,
    repairer: Repairer,
}

impl<'p> FieldReader<'p> {
    /// A text that has reached `limit` bytes is incomplete.
    pub fn new(
        columns: &FieldColumns,
        decoding: DecodeOptions<'p>,
        (start, zone): (Time, &Zone),
        limit: usize,
    ) -> Self {
        let dimensions = &columns.grouping.dimensions;
        let is_twofold = |dimension: &Dimension| match &dimension.field {
            Field::Path(path) => dimension.origin != Origin::Body && record::split_path(path).is_some(),
            field => matches!(field, Field::Topic | Field::Header(_)),
        };
        let mut cells = Cells::new(dimensions.len(), columns.bits(is_twofold), limit, zone.clone());
        cells.distinct = columns.bits(|dimension| dimension.field.extent() == Extent::Entity);
        let nest = Nest::listing(cells);
        let summary = dimensions.iter().position(|dimension| dimension.field == Field::Summary);
        let summaries = summary.map(|dimension| (dimension, Box::new(RowBuilder::with_options(decoding))));
        Self { columns: columns.clone(), summaries, decoding, start, nest, repairer: Repairer::default() }
    }

    /// Fills [`FieldReader::values`] instead of [`FieldReader::texts`].
    #[must_use]
    pub(crate) fn typed(mut self) -> Self {
        if let Some(cells) = &mut self.nest.cells {
            cells.typed = Some(vec![Vec::new(); cells.texts.len()]);
            // Paths and the fields of records keep a value for each occurrence, so that columns can be paired.
            cells.distinct =
                self.columns.bits(|dimension| matches!(dimension.field.getter(), Getter::Body(_) | Getter::ErrorCodes));
        }
        self
    }

    /// See [`RowBuilder::with_record_check`].
    #[must_use]
    pub(crate) fn with_record_check(mut self, check: Option<DecodeOptions<'p>>) -> Self {
        self.summaries = self.summaries.map(|(dimension, rows)| (dimension, Box::new(rows.with_record_check(check))));
        self
    }

    /// Writes a comma in one of several values as `\,`.
    #[must_use]
    pub(crate) fn escaping_commas(mut self) -> Self {
        if let Some(cells) = &mut self.nest.cells {
            cells.escapes_commas = self.columns.repeated;
        }
        self
    }

    /// Separates values by tabs. Unlike commas, these are escaped in the values themselves.
    #[must_use]
    pub(super) fn with_tabs(mut self) -> Self {
        if let Some(cells) = &mut self.nest.cells {
            cells.separator = '\t';
        }
        self
    }

    /// Reads the values that a message has itself.
    pub fn read(&mut self, message: &Message<'_, 'p>) -> FaultSummary {
        let Self { columns, decoding, start, nest, repairer, .. } = self;
        let faults = reader::list(&columns.grouping, message, (*decoding, *start), nest, repairer);
        if let (Some((dimension, rows)), Some(cells)) = (&mut self.summaries, &mut self.nest.cells) {
            let summary = rows.row(message).whole_summary();
            if !summary.is_empty() {
                cells.add(*dimension, Atom::text(&summary), &mut 0);
            }
        }
        faults
    }

    /// The values that the last message has in a column.
    pub(crate) fn values(&self, column: usize) -> &[Cell] {
        let values = || self.nest.cells.as_ref()?.typed.as_ref()?.get(self.columns.columns.get(column)?.1);
        values().map_or(&[], Vec::as_slice)
    }

    /// The text of each column for the last message: its values, escaped and separated by commas.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let text = |at: usize| Some(self.nest.cells.as_ref()?.texts.get(at)?.as_str());
        self.columns.columns.iter().map(move |(_, at)| text(*at).unwrap_or_default())
    }
}
