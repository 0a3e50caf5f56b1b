//! What is grouped by, and which columns follow from it.

use kafkascope_document::Heading;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::values::framing::RecordPart;
use kafkascope_query::filter::datum::Target;
use kafkascope_query::filter::{
    Extent, Field, FieldType, Getter, JsonPath, RowKind, Source, find_field, find_field_of_records, lookup, record,
};

use super::inheritance::Giver;
use super::measure::Measure;

/// The number of fields that can be grouped by, including the interval.
pub(super) const MAX_DIMENSIONS: usize = 8;

/// The fields to group by, and the order of the rows.
#[derive(Debug)]
pub struct Grouping {
    pub(super) dimensions: Vec<Dimension>,
    pub(super) measures: Vec<Measure>,
    pub(super) level: Level,
    /// The column that the user sorts by.
    pub(super) sort: Option<usize>,
    /// Paths into keys and values, numbered like the dimensions.
    pub(super) targets: Vec<Target>,
    /// Batches have to be decompressed and decoded.
    pub(super) reads_records: bool,
    /// All values of each message are listed, as filters see them, and nothing is counted.
    pub(super) lists: bool,
}

/// Whose bytes are counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    Messages,
    Batches,
    Records,
}

#[derive(Debug)]
pub(super) struct Dimension {
    pub(super) name: String,
    pub(super) field: Field,
    pub(super) ty: FieldType,
    pub(super) origin: Origin,
    /// Where a message without a value gets one from.
    pub(super) inherits: Option<Giver>,
}

/// Where the values of a dimension are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// The interval that the message falls into, with its length in nanoseconds.
    Interval(i64),
    Envelope,
    Body,
    /// A whole key or value.
    Part(RecordPart),
    /// A path into a key or value, or to the headers of a record.
    Inside,
    Timestamp,
    Offset,
    /// The size or age of a record, or one of its headers by name.
    Record,
    /// A field that only batches or records have.
    Row,
    /// It is only known once the exchange has ended.
    Exchange,
}

impl Grouping {
    /// `interval` is a length in nanoseconds.
    pub fn new(names: &[String], interval: Option<i64>, catalog: &Catalog) -> Result<Self, String> {
        let time = |length| Dimension::new("time", Field::Time, FieldType::Time, Origin::Interval(length));
        let mut dimensions = Vec::from_iter(interval.map(time));
        for name in names {
            let dimension = Dimension::parse(name.trim(), catalog)?;
            if dimensions.iter().any(|other| other.name == dimension.name) {
                return Err(format!("cannot group by {} twice", dimension.name));
            }
            // Wireshark counts these differently. Our other commands take our own numbers.
            let own = match &*dimension.name {
                "tcp.stream" => Some("connection"),
                "kafka.len" => Some("size"),
                _ => None,
            };
            if let Some(own) = own.filter(|own| names.iter().all(|name| name.trim() != *own)) {
                dimensions.push(Dimension::parse(own, catalog)?);
            }
            dimensions.push(dimension);
        }
        if dimensions.len() > MAX_DIMENSIONS {
            return Err(format!("cannot group by more than {MAX_DIMENSIONS} fields"));
        }
        let mut measures = Measure::TRAFFIC.to_vec();
        if dimensions.iter().all(Dimension::is_of_connection) {
            measures.extend(Measure::CONNECTIONS);
        }
        if level_of(&dimensions) == Level::Records {
            measures.extend(Measure::RECORDS);
        }
        measures.extend(Measure::LATENCIES);
        if interval.is_some() {
            measures.extend(Measure::BY_ROLE);
        }
        Ok(Self { measures, ..Self::of(dimensions, catalog) })
    }

    /// A grouping without measures.
    pub(super) fn of(dimensions: Vec<Dimension>, catalog: &Catalog) -> Self {
        let level = level_of(&dimensions);
        let targets = (0..).zip(&dimensions).filter_map(|(number, dimension)| Target::new(number, &dimension.field));
        let targets = targets.filter(Target::is_inside).collect();
        let reads_records = level == Level::Records
            || dimensions
                .iter()
                .any(|dimension| dimension.origin == Origin::Row || dimension.field.is_in_contents(catalog));
        Self { dimensions, measures: Vec::new(), level, sort: None, targets, reads_records, lists: false }
    }

    /// The length of its intervals in nanoseconds, if it is a time series.
    pub(super) fn interval(&self) -> Option<i64> {
        if let Origin::Interval(length) = self.dimensions.first()?.origin { Some(length) } else { None }
    }

    pub fn counts_records(&self) -> bool {
        self.level == Level::Records
    }

    /// Exchanges if it needs both of their messages, records if its filter selects those, and otherwise messages.
    pub fn row_kind(&self) -> RowKind {
        if self.has_origin(Origin::Exchange) {
            return RowKind::Exchanges;
        }
        if self.counts_records() || self.has_origin(Origin::Row) { RowKind::Records } else { RowKind::Messages }
    }

    pub(super) fn has_origin(&self, origin: Origin) -> bool {
        self.has(|dimension| dimension.origin == origin)
    }

    /// The fields that it groups by. An interval is [`Field::Time`].
    pub fn fields(&self) -> impl Iterator<Item = &Field> {
        self.dimensions.iter().map(|dimension| &dimension.field)
    }

    /// Whether it needs the groups of fetches, which the models have to infer.
    pub fn shows_groups(&self) -> bool {
        self.has(|dimension| dimension.field == Field::Group)
    }

    /// What its rows consist of.
    pub fn unit(&self) -> &'static str {
        if self.counts_records() { "records" } else { "messages" }
    }

    /// The headings of its fields and figures.
    pub fn columns(&self) -> Vec<Heading> {
        let column =
            |it: &Dimension| Heading { key: it.name.clone().into(), title: it.name.clone().into(), priority: 0 };
        self.dimensions.iter().map(column).chain(self.measures.iter().map(|measure| measure.column())).collect()
    }

    /// Returns the position of the column, or else all that could be named. The sizes and ages of records take longer
    /// to read, so they are only added when one of them is asked for.
    pub fn sort_by(&mut self, name: &str) -> Result<usize, Vec<Heading>> {
        if Heading::position(&self.columns(), name).is_none() && !self.measures.contains(&Measure::Largest) {
            let before_latencies =
                self.measures.iter().take_while(|measure| !Measure::LATENCIES.contains(measure)).count();
            self.measures.splice(before_latencies..before_latencies, Measure::RECORDS);
            self.reads_records = true;
        }
        let columns = self.columns();
        let column = Heading::position(&columns, name).ok_or(columns)?;
        Ok(*self.sort.insert(column))
    }

    pub(super) fn has(&self, is_wanted: impl Fn(&Dimension) -> bool) -> bool {
        self.dimensions.iter().any(is_wanted)
    }
}

/// The rows whose field a name means. That of messages comes first, and a column precedes a path of the same name.
fn rows_with(name: &str) -> RowKind {
    if find_field(name).is_none() && find_field_of_records(name).is_some() {
        RowKind::Records
    } else {
        RowKind::Messages
    }
}

fn level_of(dimensions: &[Dimension]) -> Level {
    dimensions.iter().map(Dimension::level).max().unwrap_or(Level::Messages)
}

impl Dimension {
    fn new(name: &str, field: Field, ty: FieldType, origin: Origin) -> Self {
        Self { name: name.to_owned(), inherits: Giver::of(&field), field, ty, origin }
    }

    fn parse(name: &str, catalog: &Catalog) -> Result<Self, String> {
        let (field, ty) = match name.to_ascii_lowercase().as_str() {
            "host" => return Ok(Self::new("host", Field::Client, FieldType::Host, Origin::Envelope)),
            // As in the table of clients.
            "client" => (Field::ClientId, FieldType::Text),
            "key" => return Err("key is ambiguous: group by api, or by records.key".to_owned()),
            // Scripts read the results of these under the main name.
            "apikey" => (Field::Api, FieldType::Api),
            "latencyms" => (Field::Latency, FieldType::Duration),
            _ => lookup::field(rows_with(name), name, catalog)?,
        };
        if field == Field::Summary {
            return Err("summaries hardly repeat; to count what does, use `kafkascope list --fold`".to_owned());
        }
        let mut dimension = Self::of(field, ty);
        if let Some(form) = find_field(name).filter(|info| info.ty == ty && info.field.to_string() != info.name) {
            form.name.clone_into(&mut dimension.name);
        }
        Ok(dimension)
    }

    pub(super) fn of(field: Field, ty: FieldType) -> Self {
        let origin = match field.getter() {
            Getter::Exchange(_) => Origin::Exchange,
            Getter::Row(_) => Origin::Row,
            Getter::Envelope(_) | Getter::Whole(_) => Origin::Envelope,
            Getter::Wireshark(_) if field.source() == Source::Envelope => Origin::Envelope,
            Getter::Record(_) => Origin::Record,
            Getter::Path(path) => Origin::of_path(path),
            Getter::Body(_) if field == Field::Offset => Origin::Offset,
            Getter::Body(_)
            | Getter::Introduction(_)
            | Getter::ErrorCodes
            | Getter::Faults
            | Getter::SaslUser
            | Getter::Wireshark(_)
            | Getter::Line
            | Getter::Summary => Origin::Body,
        };
        // Rows have a column `records` of their own.
        let name = if field.to_string() == "records" { "records_per_message".to_owned() } else { field.to_string() };
        Self::new(&name, field, ty, origin)
    }

    fn level(&self) -> Level {
        match self.field.extent() {
            Extent::Client | Extent::Connection | Extent::Message | Extent::Entity => Level::Messages,
            Extent::Topic | Extent::Partition | Extent::Batch(_) | Extent::Row(RowKind::Batches) => Level::Batches,
            Extent::AnyElement if self.origin == Origin::Body => Level::Messages,
            Extent::AnyElement | Extent::Record | Extent::Row(_) => Level::Records,
        }
    }

    fn is_of_connection(&self) -> bool {
        matches!(self.field.extent(), Extent::Client | Extent::Connection)
    }
}

impl Origin {
    fn of_path(path: &JsonPath) -> Self {
        if let Some((part, inner)) = record::split_path(path) {
            return if inner.is_empty() { Self::Part(part) } else { Self::Inside };
        }
        let keys: Vec<&str> = path.keys.iter().map(|key| &**key).collect();
        match keys.as_slice() {
            [.., "headers"] | [.., "headers", _] => Self::Inside,
            [.., "records", "timestamp"] => Self::Timestamp,
            [.., "records", "offset"] => Self::Offset,
            _ => Self::Body,
        }
    }
}
