//! Encodes the pages of a column chunk: <https://parquet.apache.org/docs/file-format/data-pages/encodings/>.
//!
//! The library writes page headers and the footer. Its own encoders take values one by one, although most columns have
//! long runs, and allocate each page several times. With them, a table takes half as long again.

use std::cmp::Ordering;
use std::sync::Arc;

use bytes::Bytes;
use indexmap::IndexSet;
use parquet::basic::{Compression, Encoding, Type};
use parquet::column::page::{CompressedPage, Page, PageWriter};
use parquet::column::writer::ColumnCloseResult;
use parquet::data_type::ByteArray;
use parquet::errors::{ParquetError, Result};
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::statistics::{Statistics, ValueStatistics};
use parquet::file::writer::{SerializedPageWriter, TrackedWrite};
use parquet::schema::types::ColumnDescPtr;

use super::columns::Run;

/// Size of the values after which a page ends with the row.
const PAGE: usize = 1 << 20;
/// Limits of a dictionary. Chunks with more different values have none.
const MAX_WORDS: usize = 4096;
const MAX_DICTIONARY: usize = 256 << 10;
/// Chunks with longer strings have no minimum and maximum.
const MAX_BOUND: usize = 128;

/// The values of a chunk, each once.
type Dictionary<'c> = IndexSet<&'c [u8], foldhash::fast::RandomState>;

/// Encodes chunks, in buffers that are used again.
pub(super) struct ChunkEncoder {
    snappy: snap::raw::Encoder,
    /// The current page.
    plain: Vec<u8>,
    compressed: Vec<u8>,
    /// Size of the chunk before compression.
    size: usize,
}

impl Default for ChunkEncoder {
    fn default() -> Self {
        Self { snappy: snap::raw::Encoder::new(), plain: Vec::new(), compressed: Vec::new(), size: 0 }
    }
}

impl ChunkEncoder {
    /// Appends a chunk to `out`, and returns what the footer says about it.
    pub(super) fn encode(
        &mut self,
        column: &ColumnDescPtr,
        runs: &[Run<'_>],
        out: &mut TrackedWrite<&mut Vec<u8>>,
    ) -> Result<ColumnCloseResult> {
        let ty = column.physical_type();
        let has_value = |run: &&Run<'_>| i16::from(run.levels.definition) == column.max_def_level();
        let values = || runs.iter().filter(has_value).map(|run| run.value);
        let dictionary = dictionary(values()).filter(|words| !words.is_empty() && ty != Type::BOOLEAN);
        let start = out.bytes_written();
        self.size = 0;
        if let Some(words) = &dictionary {
            self.plain.clear();
            words.iter().for_each(|word| plain(&mut self.plain, ty, word));
            let num_values = words.len() as u32;
            self.write(out, |buf| Page::DictionaryPage {
                buf,
                num_values,
                encoding: Encoding::PLAIN,
                is_sorted: false,
            })?;
        }
        let data_start = out.bytes_written();
        let encoding = if dictionary.is_some() { Encoding::RLE_DICTIONARY } else { Encoding::PLAIN };
        let mut rest = runs;
        while let Some(page @ [_, ..]) = rest.split_off(..page_length(rest, dictionary.is_some())) {
            self.plain.clear();
            if column.max_rep_level() > 0 {
                levels(&mut self.plain, page, |run| run.levels.repetition);
            }
            levels(&mut self.plain, page, |run| run.levels.definition);
            write_values(&mut self.plain, ty, page.iter().filter(has_value), dictionary.as_ref());
            self.write(out, |buf| Page::DataPage {
                buf,
                num_values: count(page.iter()) as u32,
                encoding,
                def_level_encoding: Encoding::RLE,
                rep_level_encoding: Encoding::RLE,
                statistics: None,
            })?;
        }
        let (entries, length) = (count(runs.iter()), out.bytes_written() - start);
        let nulls = entries - count(runs.iter().filter(has_value));
        let signed = |number: usize| (number as u64).cast_signed();
        let metadata = ColumnChunkMetaData::builder(Arc::clone(column))
            .set_compression(Compression::SNAPPY)
            .set_encodings(vec![Encoding::PLAIN, Encoding::RLE, encoding])
            .set_num_values(entries.cast_signed())
            .set_total_compressed_size(signed(length))
            .set_total_uncompressed_size(signed(self.size))
            .set_dictionary_page_offset(dictionary.is_some().then(|| signed(start)))
            .set_data_page_offset(signed(data_start))
            .set_statistics(match &dictionary {
                Some(words) => statistics(ty, words.iter().copied(), nulls),
                None => statistics(ty, values(), nulls),
            });
        Ok(ColumnCloseResult {
            bytes_written: length as u64,
            rows_written: count(runs.iter().filter(|run| run.levels.repetition == 0)),
            metadata: metadata.build()?,
            bloom_filter: None,
            column_index: None,
            offset_index: None,
        })
    }

    /// Compresses and writes the current page.
    fn write(&mut self, out: &mut TrackedWrite<&mut Vec<u8>>, describe: impl FnOnce(Bytes) -> Page) -> Result<()> {
        let room = snap::raw::max_compress_len(self.plain.len());
        if self.compressed.len() < room {
            // Unlike `resize`, this doesn't touch the pages, most of which stay unused.
            self.compressed = vec![0; room];
        }
        let length = self.snappy.compress(&self.plain, &mut self.compressed);
        let length = length.map_err(|error| ParquetError::External(error.into()))?;
        let compressed = Bytes::from(std::mem::take(&mut self.compressed));
        let page = CompressedPage::new(describe(compressed.slice(..length)), self.plain.len());
        self.size += SerializedPageWriter::new(out).write_page(page)?.uncompressed_size;
        self.compressed = compressed.into();
        Ok(())
    }
}

fn count<'r>(runs: impl Iterator<Item = &'r Run<'r>>) -> u64 {
    runs.map(|run| run.count as u64).sum()
}

/// `None` if there are too many different values.
fn dictionary<'c>(values: impl Iterator<Item = &'c [u8]>) -> Option<Dictionary<'c>> {
    let (mut words, mut size) = (Dictionary::default(), 0);
    for value in values {
        if value.len() > MAX_DICTIONARY || words.len() > MAX_WORDS || size > MAX_DICTIONARY {
            return None;
        }
        size += if words.insert(value) { value.len() } else { 0 };
    }
    Some(words)
}

/// The number of runs in the next page.
fn page_length(runs: &[Run<'_>], has_dictionary: bool) -> usize {
    let mut size = 0;
    let is_next = |run: &Run<'_>| {
        let is_next = size >= PAGE && run.levels.repetition == 0;
        size += if has_dictionary { size_of::<u32>() } else { run.count * (size_of::<u32>() + run.value.len()) };
        is_next
    };
    runs.iter().position(is_next).unwrap_or(runs.len())
}

/// Appends levels, after their length.
fn levels(out: &mut Vec<u8>, runs: &[Run<'_>], level: impl Fn(&Run<'_>) -> u8) {
    let start = out.len();
    out.extend([0; 4]);
    for same in runs.chunk_by(|one, other| level(one) == level(other)) {
        repeat(out, count(same.iter()), same.first().map(&level).as_slice());
    }
    let length = (out.len() - start - 4) as u32;
    out.splice(start..start + 4, length.to_le_bytes());
}

/// Appends a run of the encoding RLE.
#[inline]
fn repeat(out: &mut Vec<u8>, count: u64, value: &[u8]) {
    let mut header = count << 1;
    while header >= 0x80 {
        out.push(header as u8 | 0x80);
        header >>= 7;
    }
    out.push(header as u8);
    out.extend_from_slice(value);
}

fn write_values<'r>(
    out: &mut Vec<u8>,
    ty: Type,
    runs: impl Iterator<Item = &'r Run<'r>>,
    dictionary: Option<&Dictionary<'_>>,
) {
    if let Some(words) = dictionary {
        let width = if words.len() <= 1 << 8 { 1 } else { 2 };
        out.push(width as u8 * 8);
        for run in runs {
            let index = words.get_index_of(run.value).unwrap_or(0).to_le_bytes();
            repeat(out, run.count as u64, index.get(..width).unwrap_or_default());
        }
    } else if ty == Type::BOOLEAN {
        let flags = runs.flat_map(|run| std::iter::repeat_n(run.value.first().copied().unwrap_or(0), run.count));
        let flags: Vec<u8> = flags.collect();
        out.extend(flags.chunks(8).map(|flags| flags.iter().rfold(0, |byte, flag| byte << 1 | flag)));
    } else {
        runs.for_each(|run| (0..run.count).for_each(|_| plain(out, ty, run.value)));
    }
}

/// Appends a value in the encoding PLAIN.
#[inline]
fn plain(out: &mut Vec<u8>, ty: Type, value: &[u8]) {
    if ty == Type::BYTE_ARRAY {
        out.extend_from_slice(&(value.len() as u32).to_le_bytes());
        out.extend_from_slice(value);
    } else {
        out.extend_from_slice(&number(value));
    }
}

fn number(value: &[u8]) -> [u8; 8] {
    value.try_into().unwrap_or_default()
}

/// What lets readers skip a chunk.
fn statistics<'c>(ty: Type, values: impl Iterator<Item = &'c [u8]> + Clone, nulls: u64) -> Statistics {
    fn bounds<V: Copy, T>(
        values: impl Iterator<Item = V>,
        order: impl Fn(&V, &V) -> Ordering,
        convert: impl Fn(V) -> T,
        nulls: u64,
    ) -> ValueStatistics<T> {
        let widen =
            |(min, max), (value, _)| (std::cmp::min_by(min, value, &order), std::cmp::max_by(max, value, &order));
        let (min, max) = values.map(|value| (value, value)).reduce(widen).unzip();
        ValueStatistics::new(min.map(&convert), max.map(&convert), None, Some(nulls), false)
    }
    let numbers = values.clone().map(number);
    match ty {
        Type::BOOLEAN => bounds(numbers, Ord::cmp, |number| number != [0; 8], nulls).into(),
        Type::INT64 => bounds(numbers.map(i64::from_le_bytes), Ord::cmp, |number| number, nulls)
            .with_backwards_compatible_min_max(true)
            .into(),
        // They are durations, so never NaN. With `TYPE_ORDER`, a minimum of zero is -0.0, and a maximum +0.0.
        Type::DOUBLE => {
            let with_both_zeros = |number: f64| if number == 0.0 { [-0.0, 0.0] } else { [number; 2] };
            let numbers = numbers.map(f64::from_le_bytes).flat_map(with_both_zeros);
            bounds(numbers, f64::total_cmp, |number| number, nulls).with_nan_count(Some(0)).into()
        }
        _ => {
            let are_short = values.clone().all(|value| value.len() <= MAX_BOUND);
            bounds(values.take_while(|_| are_short), Ord::cmp, ByteArray::from, nulls).into()
        }
    }
}
