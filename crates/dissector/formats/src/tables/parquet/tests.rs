//! Random tables are read again with the library's reader, which shares no encoding with ours.

use fastrand::Rng;
use kafkascope_document::{CellRef, Contents, Header};
use parquet::basic::ColumnOrder;
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::file::statistics::Statistics;
use parquet::record::Field;

use super::*;
use crate::tables::stored::{SharedText, StoredCell};

const COLUMNS: [(&str, ColumnType); 8] = [
    ("flag", ColumnType::Flag),
    ("int", ColumnType::Int),
    ("float", ColumnType::Float),
    ("time", ColumnType::Time),
    ("text", ColumnType::Text),
    ("bytes", ColumnType::Bytes),
    ("texts", ColumnType::Texts),
    ("headers", ColumnType::Headers),
];

#[derive(Debug, Clone, Default, PartialEq)]
struct Row {
    flag: Option<bool>,
    int: Option<i64>,
    float: Option<f64>,
    time: Option<i64>,
    text: Option<String>,
    bytes: Option<Vec<u8>>,
    texts: Vec<Arc<str>>,
    headers: Vec<Header>,
}

impl Row {
    fn cells(&self) -> [CellRef<'_>; 8] {
        [
            CellRef::flag(self.flag),
            CellRef::int(self.int),
            self.float.map_or(CellRef::Null, CellRef::Float),
            self.time.map_or(CellRef::Null, CellRef::Time),
            CellRef::text(self.text.as_deref()),
            CellRef::bytes(self.bytes.as_deref()),
            CellRef::Texts(&self.texts),
            CellRef::Headers(&self.headers),
        ]
    }

    fn of(row: parquet::record::Row) -> Self {
        let header = |field: &Field| {
            let Field::Group(header) = field else { panic!("{field:?}") };
            let members: Vec<_> = header.get_column_iter().map(|(_, member)| member).collect();
            let (key, value) = match members[..] {
                [Field::Str(key), Field::Null, Field::Null] => (key, Contents::Null),
                [Field::Str(key), Field::Str(text), Field::Null] => (key, Contents::Text(text.clone())),
                [Field::Str(key), Field::Null, Field::Bytes(bytes)] => (key, Contents::Bytes(bytes.data().to_vec())),
                _ => panic!("{members:?}"),
            };
            Header { key: key.clone(), value }
        };
        let text =
            |field: &Field| if let Field::Str(text) = field { text.as_str().into() } else { panic!("{field:?}") };
        let mut read = Self::default();
        for (name, field) in row.into_columns() {
            match (name.as_str(), field) {
                ("flag", Field::Bool(flag)) => read.flag = Some(flag),
                ("int", Field::Long(number)) => read.int = Some(number),
                ("float", Field::Double(number)) => read.float = Some(number),
                ("time", Field::TimestampMicros(time)) => read.time = Some(time),
                ("text", Field::Str(text)) => read.text = Some(text),
                ("bytes", Field::Bytes(bytes)) => read.bytes = Some(bytes.data().to_vec()),
                ("texts", Field::ListInternal(list)) => read.texts = list.elements().iter().map(text).collect(),
                ("headers", Field::ListInternal(list)) => read.headers = list.elements().iter().map(header).collect(),
                (name, field) => assert!(field == Field::Null && !name.ends_with("ts") && name != "headers", "{name}"),
            }
        }
        read
    }
}

/// Rows with up to `variety` different values in a column. Each cell stays the same for `run` rows on average.
fn rows(random: &mut Rng, count: usize, variety: i64, run: u32, padding: usize) -> Vec<Row> {
    let mut row = Row::default();
    let mut next = || {
        for column in 0..COLUMNS.len() {
            if random.u32(..run) > 0 {
                continue;
            }
            let mut number = || (random.u8(..8) > 0).then(|| random.i64(..).rem_euclid(variety) - variety / 2);
            let text =
                |number: i64| if number == 0 { String::new() } else { format!("ä{number}{}", " ".repeat(padding)) };
            let bytes = |number: i64| [&[0xff][..], text(number).as_bytes()].concat();
            let length = number().map_or(0, |number| number.unsigned_abs() % 4);
            match column {
                0 => row.flag = number().map(|number| number % 2 == 0),
                1 => row.int = number().map(|number| number << 40),
                2 => row.float = number().map(|number| f64::from(number as i32) / 8.0),
                3 => row.time = number(),
                4 => row.text = number().map(text),
                5 => row.bytes = number().map(bytes),
                6 => row.texts = (0..length).filter_map(|_| number()).map(|number| text(number).into()).collect(),
                _ => {
                    let header = |_| {
                        let value = number().map(|number| if number < 0 { bytes(number) } else { text(number).into() });
                        Header { key: text(number().unwrap_or(0)), value: Contents::new(value.as_deref()) }
                    };
                    row.headers = (0..length).map(header).collect();
                }
            }
        }
        row.clone()
    };
    (0..count).map(|_| next()).collect()
}

/// Passes the rows to a writer in parts of a length.
fn write(rows: &[Row], part: usize, jobs: usize, row_group_size: usize) -> Vec<u8> {
    let mut writer =
        ParquetWriter::new(COLUMNS.into_iter(), encoders(Table::Exchanges, NonZeroUsize::new(jobs).unwrap())).unwrap();
    writer.row_group_size = row_group_size;
    let (mut file, mut columns) = (Vec::new(), Columns::default());
    for part in rows.chunks(part) {
        for (number, row) in part.iter().enumerate() {
            let last = part[number.saturating_sub(1)].cells();
            // Cells that haven't changed may be left out.
            let is_needed =
                |(column, cell): &(usize, CellRef)| number % 3 == 0 || *column >= 6 || last[*column] != *cell;
            columns.add(row.cells().into_iter().enumerate().filter(is_needed));
        }
        writer.add(&mut columns, &mut file).unwrap();
    }
    writer.finish(&mut file).unwrap();
    file
}

fn check_statistics(statistics: &Statistics, column: usize, rows: &[Row]) {
    let nulls = rows.iter().filter(|row| row.cells()[column] == CellRef::Null).count();
    assert_eq!(statistics.null_count_opt(), Some(nulls as u64));
    match statistics {
        Statistics::Boolean(found) => {
            let flags = rows.iter().filter_map(|row| row.flag.as_ref());
            assert_eq!((found.min_opt(), found.max_opt()), (flags.clone().min(), flags.max()));
        }
        Statistics::Int64(found) => {
            let numbers = rows.iter().filter_map(|row| if column == 1 { &row.int } else { &row.time }.as_ref());
            assert_eq!((found.min_opt(), found.max_opt()), (numbers.clone().min(), numbers.max()));
        }
        Statistics::Double(found) => {
            let numbers = rows.iter().filter_map(|row| row.float);
            let expected = (numbers.clone().reduce(f64::min), numbers.reduce(f64::max));
            assert_eq!((found.min_opt().copied(), found.max_opt().copied()), expected);
        }
        _ => {
            let string = |row: &Row| if column == 4 { row.text.clone().map(Into::into) } else { row.bytes.clone() };
            let strings: Vec<Vec<u8>> = rows.iter().filter_map(string).collect();
            let are_short = strings.iter().all(|string| string.len() <= 128);
            let strings = strings.iter().map(Vec::as_slice).filter(|_| are_short);
            assert_eq!(
                (statistics.min_bytes_opt(), statistics.max_bytes_opt()),
                (strings.clone().min(), strings.max())
            );
        }
    }
}

#[test]
fn rows_are_read_again_however_they_arrive() {
    let mut random = Rng::with_seed(1);
    // Number of rows, variety, length of runs, length of strings, size of row groups, least number of these.
    for (count, variety, run, padding, size, groups) in [
        (0, 1, 1, 0, ROW_GROUP, 0),
        (1, 9, 1, 0, ROW_GROUP, 1),
        (40, 3, 2, 0, 1, 40),
        (1500, 3, 2, 0, 5000, 10),
        (3000, 9, 500, 0, 30_000, 3),
        // Dictionaries with two bytes per index, and none.
        (1000, 600, 1, 0, ROW_GROUP, 1),
        (6000, 1 << 20, 1, 0, ROW_GROUP, 1),
        // Several pages.
        (100, 1000, 2, 30_000, ROW_GROUP, 1),
        // Values of several of Snappy's blocks.
        (8, 1000, 1, 150_000, 300_000, 4),
    ] {
        let rows = rows(&mut random, count, variety, run, padding);
        let file = write(&rows, count.max(1), 1, size);
        for (part, jobs) in [(1, 2), (random.usize(2..99), 3)] {
            assert!(write(&rows, part, jobs, size) == file, "{count} rows in parts of {part}");
        }
        let reader = SerializedFileReader::new(Bytes::from(file)).unwrap();
        let read: Vec<Row> = reader.get_row_iter(None).unwrap().map(|row| Row::of(row.unwrap())).collect();
        assert!(read == rows, "{count} rows");
        assert!(reader.num_row_groups() >= groups, "{count} rows");
        let mut rest = rows.as_slice();
        for group in reader.metadata().row_groups() {
            let rows = rest.split_off(..usize::try_from(group.num_rows()).unwrap()).unwrap();
            for (column, chunk) in group.columns().iter().enumerate().take(6) {
                check_statistics(chunk.statistics().unwrap(), column, rows);
            }
        }
    }
}

#[test]
fn columns_have_the_order_that_old_readers_know() {
    let file = write(&[Row { float: Some(0.0), ..Row::default() }], 1, 1, ROW_GROUP);
    let reader = SerializedFileReader::new(Bytes::from(file)).unwrap();
    let orders = reader.metadata().file_metadata().column_orders().unwrap();
    assert_eq!(orders.len(), 10);
    assert!(orders.iter().all(|order| matches!(order, ColumnOrder::TYPE_DEFINED_ORDER(_))), "{orders:?}");
    let Some(Statistics::Double(bounds)) = reader.metadata().row_group(0).column(2).statistics() else { panic!() };
    let bits = [bounds.min_opt(), bounds.max_opt()].map(|bound| bound.unwrap().to_bits());
    assert_eq!(bits, [(-0.0f64).to_bits(), 0]);
}

#[test]
fn single_rows_are_joined() {
    let mut writer = ParquetWriter::new(COLUMNS.into_iter(), encoders(Table::Records, NonZeroUsize::MIN)).unwrap();
    let mut columns = Columns::default();
    for row in rows(&mut Rng::with_seed(2), 3000, 9, 1, 0) {
        columns.add(row.cells().into_iter().enumerate());
        writer.add(&mut columns, &mut io::sink()).unwrap();
    }
    assert!((1..=writer.size / MIN_PART).contains(&writer.segments.len()), "{}", writer.segments.len());
}

fn shared(text: &str) -> SharedText {
    SharedText { buffer: Arc::new(format!("[{text}]")), range: 1..1 + text.len() }
}

fn writer_of_texts(jobs: usize) -> ParquetWriter {
    ParquetWriter::new(
        [("text", ColumnType::Text)].into_iter(),
        encoders(Table::Exchanges, NonZeroUsize::new(jobs).unwrap()),
    )
    .unwrap()
}

#[test]
fn shared_and_copied_texts_mix_in_a_column() {
    for length in [1, MIN_PART] {
        let texts = ["a", "b", "a", "c", "c", "c"].map(|letter| letter.repeat(length));
        let mut columns = Columns::default();
        for [first, second] in texts.as_chunks().0 {
            columns.add_stored([StoredCell::Plain(CellRef::Text(first.into()))].into_iter());
            columns.add_stored([StoredCell::Shared(&shared(second))].into_iter());
        }
        let mut writer = writer_of_texts(1);
        let mut file = Vec::new();
        writer.add(&mut columns, &mut file).unwrap();
        writer.finish(&mut file).unwrap();

        let reader = SerializedFileReader::new(Bytes::from(file)).unwrap();
        let read = reader.get_row_iter(None).unwrap().map(|row| Row::of(row.unwrap()).text.unwrap());
        assert!(read.eq(texts), "texts of {length} bytes");
    }
}

#[test]
fn oversized_row_is_not_copied_and_is_released_at_once() {
    let mut writer = writer_of_texts(2);
    writer.row_group_size = MIN_PART;
    let text = shared(&"a".repeat(2 * MIN_PART));
    let mut columns = Columns::default();
    columns.add_stored([StoredCell::Shared(&text)].into_iter());
    assert_eq!(Arc::strong_count(&text.buffer), 2);
    writer.add(&mut columns, &mut io::sink()).unwrap();
    assert_eq!(Arc::strong_count(&text.buffer), 1);
}

#[test]
fn two_jobs_keep_at_most_one_full_row_group() {
    let mut writer = writer_of_texts(2);
    writer.row_group_size = MIN_PART;
    let text = shared(&"a".repeat(MIN_PART));
    let mut columns = Columns::default();
    for _ in 0..20 {
        columns.add_stored([StoredCell::Shared(&text)].into_iter());
        writer.add(&mut columns, &mut io::sink()).unwrap();
        let kept_rows = Arc::strong_count(&text.buffer) - 1;
        assert!(kept_rows <= 1, "{kept_rows}");
    }
    writer.finish(&mut io::sink()).unwrap();
}
