//! Rows as Parquet. Workers fill columns, and row groups are encoded on further threads.

mod chunk;
mod columns;
mod file;
mod page;
mod strings;

use std::collections::VecDeque;
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::{mem, panic};

use bytes::Bytes;
use kafkascope_base::threads::Refused;
use kafkascope_document::ColumnType;
use parquet::basic::{LogicalType, Repetition, TimeUnit, Type as PhysicalType};
use parquet::column::writer::ColumnCloseResult;
use parquet::errors::ParquetError;
use parquet::file::writer::TrackedWrite;
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::{SchemaDescPtr, SchemaDescriptor, Type};

pub(super) use self::columns::Columns;
use self::file::ParquetFile;
use self::page::PageBuffer;
use super::Table;

/// [Size](Columns::size) from which rows are written as a row group.
const ROW_GROUP: usize = 16 << 20;
/// Smaller parts are joined, because each has dozens of allocations.
const MIN_PART: usize = 64 << 10;
/// The memory of larger parts isn't kept for later ones.
const MAX_SPARE: usize = 4 << 20;
/// Row groups that are encoded at the same time, at most.
const MAX_ENCODERS: usize = 8;

/// Collects rows and writes them in row groups.
pub(super) struct ParquetWriter {
    file: ParquetFile,
    schema: SchemaDescPtr,
    /// The latest rows, if they came in small parts.
    joined: Columns,
    /// The rows of the next row group, and their size.
    segments: Vec<Segment>,
    size: usize,
    row_group_size: usize,
    /// Size and encoding thread of each pending row group, in order.
    encoders: VecDeque<(usize, JoinHandle<Encoded>)>,
    max_encoders: usize,
    /// What was written, to use its memory again. Columns have their former size.
    spare_columns: Vec<(usize, Columns)>,
    spare_groups: Vec<RowGroup>,
}

/// Rows that were rendered together, and those of them that belong to a row group.
type Segment = (Arc<Columns>, Range<usize>);

#[derive(Default)]
struct RowGroup {
    segments: Vec<Segment>,
    page: PageBuffer,
    /// The encoded chunks.
    bytes: Vec<u8>,
}

/// A row group, and what the footer says about its chunks.
type Encoded = (Result<Vec<ColumnCloseResult>, ParquetError>, RowGroup);

impl RowGroup {
    fn encode(&mut self, schema: &SchemaDescriptor) -> Result<Vec<ColumnCloseResult>, ParquetError> {
        let (mut out, mut runs) = (TrackedWrite::new(&mut self.bytes), Vec::new());
        let encode = |(leaf, column)| {
            runs.clear();
            for (columns, rows) in &self.segments {
                columns.runs(leaf, rows, &mut runs);
            }
            chunk::encode(&mut self.page, column, &runs, &mut out)
        };
        let chunks = schema.columns().iter().enumerate().map(encode).collect();
        out.flush()?;
        chunks
    }
}

/// The number of threads that encode row groups while further rows arrive.
pub(super) fn encoders(table: Table, jobs: NonZeroUsize) -> usize {
    match (table, jobs.get()) {
        (_, 1) => 0,
        // Rows with whole messages leave less memory for row groups, and encoding is under two thirds of their work.
        (Table::Messages | Table::Exchanges, jobs) => jobs.saturating_mul(2) / 3,
        (_, jobs) => jobs,
    }
}

impl ParquetWriter {
    pub(super) fn new<'c>(columns: impl Iterator<Item = (&'c str, ColumnType)>, encoders: usize) -> io::Result<Self> {
        let root = Arc::new(schema(columns).map_err(failed)?);
        let schema = Arc::new(SchemaDescriptor::new(Arc::clone(&root)));
        Ok(Self {
            file: ParquetFile::new(root)?,
            schema,
            joined: Columns::default(),
            segments: Vec::new(),
            size: 0,
            row_group_size: ROW_GROUP,
            encoders: VecDeque::new(),
            max_encoders: encoders.min(MAX_ENCODERS),
            spare_columns: Vec::new(),
            spare_groups: Vec::new(),
        })
    }

    /// Takes all rows.
    pub(super) fn add(&mut self, columns: &mut Columns, out: &mut dyn Write) -> io::Result<()> {
        let is_small = columns.size() < MIN_PART;
        if is_small && !columns.ends.is_empty() {
            self.joined.append(columns);
        }
        if !is_small || self.joined.size() >= MIN_PART {
            self.keep_joined(out)?;
        }
        self.keep(columns, out)
    }

    fn keep_joined(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let mut joined = mem::take(&mut self.joined);
        self.keep(&mut joined, out)?;
        self.joined = joined;
        Ok(())
    }

    /// Adds rows to row groups, and replaces them with spare columns.
    fn keep(&mut self, columns: &mut Columns, out: &mut dyn Write) -> io::Result<()> {
        if columns.ends.is_empty() {
            return Ok(());
        }
        while self.encoders.front().is_some_and(|(_, encoder)| encoder.is_finished()) {
            self.write_next(out)?;
        }
        // Much larger columns are left for larger parts, or all would become as large in time.
        let similar =
            self.spare_columns.iter().rposition(|(size, _)| size / 2 <= columns.size() && columns.size() / 2 <= *size);
        let spare = similar.map(|similar| self.spare_columns.swap_remove(similar)).map(|(_, spare)| spare);
        let columns = Arc::new(mem::replace(columns, spare.unwrap_or_default()));
        // Row groups end after the same rows, however these arrive.
        let (mut first, mut start) = (0, 0);
        while first < columns.ends.len() {
            let full = start + self.row_group_size - self.size;
            let last = columns.ends.partition_point(|end| *end < full).min(columns.ends.len() - 1);
            let end = columns.ends.get(last).copied().unwrap_or(start);
            self.segments.push((Arc::clone(&columns), first..last + 1));
            self.size += end - start;
            first = last + 1;
            start = end;
            if self.size >= self.row_group_size {
                self.end_row_group(out)?;
            }
        }
        Ok(())
    }

    pub(super) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.keep_joined(out)?;
        if !self.segments.is_empty() {
            self.end_row_group(out)?;
        }
        while !self.encoders.is_empty() {
            self.write_next(out)?;
        }
        self.file.finish(out)
    }

    fn end_row_group(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let size = mem::take(&mut self.size);
        // The last row takes a group over its size, usually by less than an eighth.
        let room = self.max_encoders * (self.row_group_size + self.row_group_size / 8);
        while self.encoders.iter().map(|(size, _)| size).sum::<usize>() > room.saturating_sub(size) {
            self.write_next(out)?;
        }
        let mut group = self.spare_groups.pop().unwrap_or_default();
        mem::swap(&mut group.segments, &mut self.segments);
        let schema = Arc::clone(&self.schema);
        let encode = move || (group.encode(&schema), group);
        // A group that doesn't fit is written before any more rows are taken.
        if size > room {
            return self.write(encode(), out);
        }
        self.encoders.push_back((size, thread::Builder::new().spawn(encode).map_err(Refused)?));
        Ok(())
    }

    /// Waits for the oldest encoder.
    fn write_next(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let Some((_, encoder)) = self.encoders.pop_front() else { return Ok(()) };
        self.write(encoder.join().unwrap_or_else(|cause| panic::resume_unwind(cause)), out)
    }

    fn write(&mut self, (chunks, mut group): Encoded, out: &mut dyn Write) -> io::Result<()> {
        let bytes = Bytes::from(group.bytes);
        self.file.write_row_group(&bytes, chunks.map_err(failed)?, out)?;
        group.bytes = bytes.into();
        group.bytes.clear();
        self.spare_columns.clear();
        for mut columns in group.segments.drain(..).filter_map(|(columns, _)| Arc::into_inner(columns)) {
            let size = columns.size();
            columns.clear();
            if size < MAX_SPARE {
                self.spare_columns.push((size, columns));
            }
        }
        self.spare_groups.push(group);
        Ok(())
    }
}

fn failed(error: ParquetError) -> io::Error {
    io::Error::other(error)
}

fn schema<'c>(columns: impl Iterator<Item = (&'c str, ColumnType)>) -> Result<Type, ParquetError> {
    let fields = columns.map(|(name, ty)| field(name, ty).map(Arc::new)).collect::<Result<_, _>>()?;
    Type::group_type_builder("kafkascope").with_fields(fields).build()
}

/// Parquet's notation can't quote a name, so it is only used inside of lists.
fn field(name: &str, ty: ColumnType) -> Result<Type, ParquetError> {
    let plain = |physical: PhysicalType, logical: Option<LogicalType>| {
        let builder = Type::primitive_type_builder(name, physical);
        builder.with_repetition(Repetition::OPTIONAL).with_logical_type(logical).build()
    };
    let list_of = |element: &str| {
        let list = parse_message_type(&format!("message list {{ repeated group list {{ {element} }} }}"))?;
        let builder = Type::group_type_builder(name).with_fields(list.get_fields().to_vec());
        builder.with_repetition(Repetition::OPTIONAL).with_logical_type(Some(LogicalType::List)).build()
    };
    match ty {
        ColumnType::Flag => plain(PhysicalType::BOOLEAN, None),
        ColumnType::Int => plain(PhysicalType::INT64, None),
        ColumnType::Float => plain(PhysicalType::DOUBLE, None),
        ColumnType::Time => plain(PhysicalType::INT64, Some(LogicalType::timestamp(true, TimeUnit::MICROS))),
        ColumnType::Text => plain(PhysicalType::BYTE_ARRAY, Some(LogicalType::String)),
        ColumnType::Bytes => plain(PhysicalType::BYTE_ARRAY, None),
        ColumnType::Texts => list_of("required binary element (STRING);"),
        ColumnType::Headers => list_of(
            "required group element { \
             required binary key (STRING); optional binary value (STRING); optional binary value_bytes; }",
        ),
    }
}

#[cfg(test)]
mod tests;
