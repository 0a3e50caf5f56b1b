//! Rows as Parquet.

use std::fmt::Write as _;
use std::io::{self, Write};
use std::sync::Arc;

use kafkascope_analysis::sheet::{Cell, ColumnType, Header};
use parquet::basic::Compression;
use parquet::data_type::{BoolType, ByteArray, ByteArrayType, DataType, DoubleType, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedColumnWriter, SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::parser::parse_message_type;

/// Size in memory from which rows are written as a row group.
const MAX_ROW_GROUP: usize = 32 << 20;

/// Collects rows and writes them in row groups.
pub(super) struct ParquetWriter {
    /// Writes to a buffer, which is emptied after each row group.
    file: SerializedFileWriter<Vec<u8>>,
    types: Vec<ColumnType>,
    rows: Vec<Vec<Cell>>,
    size: usize,
}

impl ParquetWriter {
    pub(super) fn new<'c>(columns: impl Iterator<Item = (&'c str, ColumnType)> + Clone) -> io::Result<Self> {
        let schema = parse_message_type(&schema(columns.clone())).map_err(failed)?;
        let properties = WriterProperties::builder()
            .set_compression(Compression::SNAPPY)
            .set_created_by(concat!("kafkascope ", env!("CARGO_PKG_VERSION")).to_owned());
        let file = SerializedFileWriter::new(Vec::new(), Arc::new(schema), Arc::new(properties.build()));
        let types = columns.map(|(_, ty)| ty).collect();
        Ok(Self { file: file.map_err(failed)?, types, rows: Vec::new(), size: 0 })
    }

    pub(super) fn add(&mut self, rows: &mut Vec<Vec<Cell>>, out: &mut dyn Write) -> io::Result<()> {
        // Row by row, so that row groups don't depend on the number of threads.
        for row in rows.drain(..) {
            self.size += row_size(&row);
            self.rows.push(row);
            if self.size >= MAX_ROW_GROUP {
                self.write_rows(out)?;
            }
        }
        Ok(())
    }

    pub(super) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        if !self.rows.is_empty() {
            self.write_rows(out)?;
        }
        self.file.finish().map_err(failed)?;
        self.flush(out)
    }

    fn write_rows(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let mut group = self.file.next_row_group().map_err(failed)?;
        for (column, ty) in self.types.iter().enumerate() {
            let cells = self.rows.iter().map(|row| row.get(column).unwrap_or(&Cell::Null));
            write_column(&mut group, *ty, cells).map_err(failed)?;
        }
        group.close().map_err(failed)?;
        self.rows.clear();
        self.size = 0;
        self.flush(out)
    }

    fn flush(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.file.flush()?;
        out.write_all(self.file.inner())?;
        self.file.inner_mut().clear();
        Ok(())
    }
}

/// Approximate size in memory.
pub(super) fn row_size(row: &[Cell]) -> usize {
    size_of::<Vec<Cell>>() + row.iter().map(Cell::size).sum::<usize>()
}

fn failed(error: ParquetError) -> io::Error {
    io::Error::other(error)
}

/// The schema in Parquet's own notation.
fn schema<'c>(columns: impl Iterator<Item = (&'c str, ColumnType)>) -> String {
    let mut schema = "message kafkascope {\n".to_owned();
    for (name, ty) in columns {
        // Writing to a string cannot fail.
        let _ = match ty {
            ColumnType::Flag => writeln!(schema, "optional boolean {name};"),
            ColumnType::Int => writeln!(schema, "optional int64 {name};"),
            ColumnType::Float => writeln!(schema, "optional double {name};"),
            ColumnType::Time => writeln!(schema, "optional int64 {name} (TIMESTAMP(MICROS,true));"),
            ColumnType::Text => writeln!(schema, "optional binary {name} (STRING);"),
            ColumnType::Bytes => writeln!(schema, "optional binary {name};"),
            ColumnType::Texts => writeln!(
                schema,
                "optional group {name} (LIST) {{ repeated group list {{ required binary element (STRING); }} }}"
            ),
            ColumnType::Headers => writeln!(
                schema,
                "optional group {name} (LIST) {{ repeated group list {{ required group element {{ \
                 required binary key (STRING); optional binary value (STRING); optional binary value_bytes; }} }} }}"
            ),
        };
    }
    schema.push('}');
    schema
}

type Group<'g> = SerializedRowGroupWriter<'g, Vec<u8>>;
type HeaderMember = fn(&Header) -> Option<ByteArray>;

fn write_column<'c>(
    group: &mut Group<'_>,
    ty: ColumnType,
    cells: impl Iterator<Item = &'c Cell> + Clone,
) -> Result<(), ParquetError> {
    match ty {
        ColumnType::Flag => write::<BoolType>(group, cells, |cell| match cell {
            Cell::Flag(flag) => Some(*flag),
            _ => None,
        }),
        ColumnType::Int | ColumnType::Time => write::<Int64Type>(group, cells, |cell| match cell {
            Cell::Int(number) | Cell::Time(number) => Some(*number),
            _ => None,
        }),
        ColumnType::Float => write::<DoubleType>(group, cells, |cell| match cell {
            Cell::Float(number) => Some(*number),
            _ => None,
        }),
        ColumnType::Text | ColumnType::Bytes => write::<ByteArrayType>(group, cells, bytes),
        ColumnType::Texts => write_list(group, cells, 2, |cell, add| {
            if let Cell::Texts(texts) = cell {
                for text in texts {
                    add(Some(text.as_bytes().into()));
                }
            }
        }),
        ColumnType::Headers => {
            // A column for each member.
            let members: [(i16, HeaderMember); 3] = [
                (2, |header| Some(header.key.as_bytes().into())),
                (3, |header| bytes(&header.value.text())),
                (3, |header| bytes(&header.value.bytes())),
            ];
            members.into_iter().try_for_each(|(level, get)| {
                write_list(group, cells.clone(), level, |cell, add| {
                    if let Cell::Headers(headers) = cell {
                        for header in headers {
                            add(get(header));
                        }
                    }
                })
            })
        }
    }
}

fn bytes(cell: &Cell) -> Option<ByteArray> {
    match cell {
        Cell::Text(text) => Some(text.as_bytes().into()),
        Cell::Bytes(bytes) => Some((&**bytes).into()),
        _ => None,
    }
}

fn next_column<'g>(group: &'g mut Group<'_>) -> Result<SerializedColumnWriter<'g>, ParquetError> {
    group.next_column()?.ok_or_else(|| ParquetError::General("missing column".to_owned()))
}

/// Rows passed to the Parquet writer at once; it doesn't split them into smaller pages.
const CHUNK: usize = 1024;

fn write<'c, T: DataType>(
    group: &mut Group<'_>,
    cells: impl Iterator<Item = &'c Cell>,
    get: impl Fn(&Cell) -> Option<T::T>,
) -> Result<(), ParquetError> {
    let mut column = next_column(group)?;
    let (mut values, mut levels) = (Vec::new(), Vec::new());
    let mut cells = cells.peekable();
    while cells.peek().is_some() {
        for cell in cells.by_ref().take(CHUNK) {
            let value = get(cell);
            levels.push(i16::from(value.is_some()));
            values.extend(value);
        }
        column.typed::<T>().write_batch(&values, Some(&levels), None)?;
        values.clear();
        levels.clear();
    }
    column.close()
}

/// Writes a list, or one member of a list of structs. `level` is the definition level of values.
fn write_list<'c>(
    group: &mut Group<'_>,
    cells: impl Iterator<Item = &'c Cell>,
    level: i16,
    elements: impl Fn(&Cell, &mut dyn FnMut(Option<ByteArray>)),
) -> Result<(), ParquetError> {
    let mut column = next_column(group)?;
    let (mut values, mut definitions, mut repetitions) = (Vec::new(), Vec::new(), Vec::new());
    let mut cells = cells.peekable();
    while cells.peek().is_some() {
        for cell in cells.by_ref().take(CHUNK) {
            let first = definitions.len();
            elements(cell, &mut |value| {
                // An element without a value has the level of the element itself.
                definitions.push(if value.is_some() { level } else { 2 });
                repetitions.push(i16::from(definitions.len() > first + 1));
                values.extend(value);
            });
            if definitions.len() == first {
                // Null or an empty list.
                definitions.push(i16::from(*cell != Cell::Null));
                repetitions.push(0);
            }
        }
        column.typed::<ByteArrayType>().write_batch(&values, Some(&definitions), Some(&repetitions))?;
        values.clear();
        definitions.clear();
        repetitions.clear();
    }
    column.close()
}
