//! Compresses a page while it is written, so that a value of many megabytes needs no second copy.
//!
//! Snappy's raw format is a length followed by elements. The elements of separately compressed blocks can be joined.

use bytes::Bytes;
use kafkascope_protocol::encode::uvarlong;
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::errors::{ParquetError, Result};
use parquet::file::writer::{SerializedPageWriter, TrackedWrite};

/// Snappy compresses blocks of this size on their own in any case.
const BLOCK: usize = 64 << 10;
/// Room for the length, which is only known at the end.
const MAX_VARINT: usize = 10;
/// The bit that is set in each byte of a varint but the last.
const CONTINUES: u8 = 0x80;

pub(super) struct PageBuffer {
    /// What isn't compressed yet.
    pub(super) plain: Vec<u8>,
    snappy: snap::raw::Encoder,
    block: Vec<u8>,
    compressed: Vec<u8>,
    /// Size of what was compressed.
    length: usize,
}

impl Default for PageBuffer {
    fn default() -> Self {
        Self {
            plain: Vec::new(),
            snappy: snap::raw::Encoder::new(),
            block: vec![0; snap::raw::max_compress_len(BLOCK)],
            compressed: vec![0; MAX_VARINT],
            length: 0,
        }
    }
}

impl PageBuffer {
    #[inline]
    pub(super) fn append(&mut self, bytes: &[u8]) -> Result<()> {
        for piece in bytes.chunks(BLOCK) {
            self.plain.extend_from_slice(piece);
            if self.plain.len() >= BLOCK {
                self.compress(self.plain.len() / BLOCK * BLOCK)?;
            }
        }
        Ok(())
    }

    fn compress(&mut self, count: usize) -> Result<()> {
        for plain in self.plain.drain(..count).as_slice().chunks(BLOCK) {
            let end = self.snappy.compress(plain, &mut self.block);
            let end = end.map_err(|error| ParquetError::External(error.into()))?;
            // The page gets one length for all its blocks.
            let start = varint_length(&self.block);
            self.compressed.extend_from_slice(self.block.get(start..end).unwrap_or_default());
        }
        self.length += count;
        Ok(())
    }

    /// Writes the page and starts the next one. Returns its size before compression, with its header.
    pub(super) fn write(
        &mut self,
        out: &mut TrackedWrite<&mut Vec<u8>>,
        describe: impl FnOnce(Bytes) -> Page,
    ) -> Result<usize> {
        self.compress(self.plain.len())?;
        let length = std::mem::take(&mut self.length);
        uvarlong(&mut self.plain, length as u64);
        let start = MAX_VARINT - self.plain.len();
        self.compressed.splice(start..MAX_VARINT, self.plain.drain(..));
        let compressed = Bytes::from(std::mem::take(&mut self.compressed));
        let page = CompressedPage::new(describe(compressed.slice(start..)), length);
        let written = SerializedPageWriter::new(out).write_page(page);
        self.compressed = compressed.into();
        self.compressed.truncate(MAX_VARINT);
        Ok(written?.uncompressed_size)
    }
}

/// The number of bytes of the varint at the start.
fn varint_length(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| **byte >= CONTINUES).count() + 1
}
