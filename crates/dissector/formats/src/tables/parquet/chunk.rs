//! Encodes the pages of a column chunk: <https://parquet.apache.org/docs/file-format/data-pages/encodings/>.
//!
//! The library writes page headers and the footer. Its own encoders take values one by one, although most columns have
//! long runs, and allocate each page several times. With them, most exports need 1.4 to 2 times the instructions.

use std::cmp::Ordering;
use std::sync::Arc;

use indexmap::IndexSet;
use kafkascope_protocol::encode::uvarlong;
use parquet::basic::{Compression, Encoding, Type};
use parquet::column::page::Page;
use parquet::column::writer::ColumnCloseResult;
use parquet::data_type::ByteArray;
use parquet::errors::Result;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::statistics::{Statistics, ValueStatistics};
use parquet::file::writer::TrackedWrite;
use parquet::schema::types::ColumnDescPtr;

use super::columns::Run;
use super::page::PageBuffer;

/// Size of the values after which a page ends with the row.
const PAGE: usize = 1 << 20;
/// Limits of a dictionary. Chunks with more different values have none.
const MAX_WORDS: usize = 4096;
const MAX_DICTIONARY: usize = 256 << 10;
/// Chunks with longer strings have no minimum and maximum.
const MAX_BOUND: usize = 128;

/// The values of a chunk, each once.
type Dictionary<'c> = IndexSet<&'c [u8], foldhash::fast::RandomState>;

/// Appends a chunk to `out`, and returns what the footer says about it.
pub(super) fn encode(
    buffer: &mut PageBuffer,
    column: &ColumnDescPtr,
    runs: &[Run<'_>],
    out: &mut TrackedWrite<&mut Vec<u8>>,
) -> Result<ColumnCloseResult> {
    let ty = column.physical_type();
    let has_value = |run: &&Run<'_>| i16::from(run.levels.definition) == column.max_def_level();
    let values = || runs.iter().filter(has_value).map(|run| run.value);
    let dictionary = dictionary(values()).filter(|words| !words.is_empty() && ty != Type::BOOLEAN);
    let start = out.bytes_written();
    let mut size = 0;
    if let Some(words) = &dictionary {
        words.iter().try_for_each(|word| plain(buffer, ty, word))?;
        let num_values = words.len() as u32;
        size += buffer.write(out, |buf| Page::DictionaryPage {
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
        if column.max_rep_level() > 0 {
            levels(&mut buffer.plain, page, |run| run.levels.repetition);
        }
        levels(&mut buffer.plain, page, |run| run.levels.definition);
        write_values(buffer, ty, page.iter().filter(has_value), dictionary.as_ref())?;
        size += buffer.write(out, |buf| Page::DataPage {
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
        .set_total_uncompressed_size(signed(size))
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
    uvarlong(out, count << 1);
    out.extend_from_slice(value);
}

fn write_values<'r>(
    buffer: &mut PageBuffer,
    ty: Type,
    runs: impl Iterator<Item = &'r Run<'r>>,
    dictionary: Option<&Dictionary<'_>>,
) -> Result<()> {
    let out = &mut buffer.plain;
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
        for run in runs {
            (0..run.count).try_for_each(|_| plain(buffer, ty, run.value))?;
        }
    }
    Ok(())
}

/// Appends a value in the encoding PLAIN.
#[inline]
fn plain(buffer: &mut PageBuffer, ty: Type, value: &[u8]) -> Result<()> {
    if ty == Type::BYTE_ARRAY {
        buffer.plain.extend_from_slice(&(value.len() as u32).to_le_bytes());
        buffer.append(value)
    } else {
        buffer.plain.extend_from_slice(&number(value));
        Ok(())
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
