//! Puts encoded row groups into a file, between its magic number and its footer.

use std::io::{self, Write};
use std::sync::Arc;

use bytes::Bytes;
use parquet::column::writer::ColumnCloseResult;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::TypePtr;

use super::failed;

/// In the form that the specification asks for. Readers use it to work around bugs of writers.
const CREATED_BY: &str = concat!("kafkascope version ", env!("CARGO_PKG_VERSION"), " (build unknown)");

/// A file that is being written. It keeps only what its footer needs.
pub(super) struct ParquetFile {
    writer: SerializedFileWriter<Framing>,
}

/// Collects what the library writes around row groups, because the library can't borrow the output.
///
/// Row groups have to pass through the library, which counts their offsets. That copy of them is discarded.
#[derive(Default)]
struct Framing {
    bytes: Vec<u8>,
    is_in_row_group: bool,
}

impl Write for Framing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !self.is_in_row_group {
            self.bytes.extend_from_slice(bytes);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl ParquetFile {
    pub(super) fn new(schema: TypePtr) -> io::Result<Self> {
        let properties = WriterProperties::builder().set_created_by(CREATED_BY.to_owned()).build();
        let writer = SerializedFileWriter::new(Framing::default(), schema, Arc::new(properties)).map_err(failed)?;
        Ok(Self { writer })
    }

    /// `bytes` must consist of the chunks, in their order.
    pub(super) fn write_row_group(
        &mut self,
        bytes: &Bytes,
        chunks: Vec<ColumnCloseResult>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        out.write_all(&self.take_framing()?)?;
        out.write_all(bytes)?;

        self.writer.inner_mut().is_in_row_group = true;
        let mut group = self.writer.next_row_group().map_err(failed)?;
        for chunk in chunks {
            group.append_column(bytes, chunk).map_err(failed)?;
        }
        group.close().map_err(failed)?;
        self.writer.flush()?;
        self.writer.inner_mut().is_in_row_group = false;
        Ok(())
    }

    pub(super) fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        self.writer.finish().map_err(failed)?;
        let mut end = self.take_framing()?;
        use_type_order(&mut end, self.writer.schema_descr().num_columns())?;
        out.write_all(&end)
    }

    fn take_framing(&mut self) -> io::Result<Vec<u8>> {
        self.writer.flush()?;
        Ok(std::mem::take(&mut self.writer.inner_mut().bytes))
    }
}

/// Gives all columns the order `TYPE_ORDER`, in the end of a file.
///
/// The library always gives doubles `IEEE_754_TOTAL_ORDER`. Polars up to 1.42 can't open such a file, and pyarrow ignores
/// the minimum and maximum of these columns.
fn use_type_order(end: &mut [u8], columns: usize) -> io::Result<()> {
    // In Thrift's compact protocol, an order is the header of a member of a union, and the ends of two structs.
    const TYPE_ORDER: [u8; 3] = [0x1c, 0, 0];
    const TOTAL_ORDER: [u8; 3] = [0x2c, 0, 0];
    // The orders are the footer's last field. Then come the end of its struct, its length and the magic number.
    const AFTER_ORDERS: usize = 1 + 4 + 4;
    let unexpected = || io::Error::other("the Parquet library wrote an unexpected footer");
    let start = end.len().checked_sub(columns * TYPE_ORDER.len() + AFTER_ORDERS).ok_or_else(unexpected)?;
    let (_, from_orders) = end.split_at_mut(start);
    let (orders, _) = from_orders.as_chunks_mut();
    for order in orders.iter_mut().take(columns) {
        if ![TYPE_ORDER, TOTAL_ORDER].contains(order) {
            return Err(unexpected());
        }
        *order = TYPE_ORDER;
    }
    Ok(())
}
