//! Any fields of filters as columns: all of their values in each message.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{Field, Source, lookup, record};
use kafkascope_query::zone::Zone;
use kafkascope_traffic::conversation::Message;

use super::cells::Cells;
use super::dimension::{Dimension, Grouping, Origin};
use super::nest::Nest;
use super::reader;

/// Sets of fields are bits.
const MAX_COLUMNS: usize = 64;

/// The fields to show.
#[derive(Debug)]
pub struct FieldColumns {
    grouping: Grouping,
    /// The name of each column as typed, and its dimension. Several names can stand for one field.
    columns: Vec<(String, usize)>,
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
                known.field == new.field || matches!(known.origin, Origin::Part(_)) && known.origin == new.origin
            };
            let position = dimensions.iter().position(is_same);
            columns.push((name.to_owned(), position.unwrap_or(dimensions.len())));
            if position.is_none() {
                dimensions.push(new);
            }
        }
        Ok(Self { grouping: Grouping { lists: true, ..Grouping::of(dimensions, catalog) }, columns })
    }

    pub fn has(&self, field: &Field) -> bool {
        self.grouping.dimensions.iter().any(|dimension| dimension.field == *field)
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|(name, _)| name.as_str())
    }

    /// For each column, where a message without a value gets one from: its request ([`Source::Subject`]), or an earlier
    /// request on its connection ([`Source::Connection`]).
    pub fn inherited(&self) -> impl Iterator<Item = Option<Source>> {
        self.columns.iter().map(|(_, at)| self.grouping.dimensions.get(*at)?.inherits)
    }
}

fn dimension(name: &str, catalog: &Catalog) -> Result<Dimension, String> {
    if name.eq_ignore_ascii_case("key") {
        return Err("key is ambiguous: use api, or records.key".to_owned());
    }
    let (field, ty) = lookup::column(name, catalog)?;
    let mut dimension = Dimension::of(field, ty)?;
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
pub struct FieldReader<'c, 'p> {
    columns: &'c FieldColumns,
    decoding: DecodeOptions<'p>,
    /// Time of the first packet.
    start: Time,
    nest: Nest,
}

impl<'c, 'p> FieldReader<'c, 'p> {
    /// A text that has reached `limit` bytes is incomplete.
    pub fn new(
        columns: &'c FieldColumns,
        decoding: DecodeOptions<'p>,
        (start, zone): (Time, &Zone),
        limit: usize,
    ) -> Self {
        let dimensions = &columns.grouping.dimensions;
        let is_twofold = |dimension: &Dimension| match &dimension.field {
            Field::Path(path) => dimension.origin != Origin::Body && record::split_path(path).is_some(),
            field => matches!(field, Field::Topic | Field::Header(_)),
        };
        let twofold = dimensions.iter().rev().fold(0, |bits, dimension| bits << 1 | u64::from(is_twofold(dimension)));
        let nest = Nest::listing(Cells::new(dimensions.len(), twofold, limit, zone.clone()));
        Self { columns, decoding, start, nest }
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
        reader::list(&self.columns.grouping, message, (self.decoding, self.start), &mut self.nest)
    }

    /// The text of each column for the last message: its values, escaped and separated by commas.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let text = |at: usize| Some(self.nest.cells.as_ref()?.texts.get(at)?.as_str());
        self.columns.columns.iter().map(move |(_, at)| text(*at).unwrap_or_default())
    }
}
