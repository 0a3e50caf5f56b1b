//! The same drawn numbers and texts in each place of a record, through the commands.

use std::fs;

use kafkascope_protocol::encode::{self, Datum, Header, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_testing::capture::pcapng;
use kafkascope_testing::{catalog, seeded};
use tempfile::TempDir;

use super::{NO_NUMBERS, ORDERINGS, Quarters, holds, spelling};
use crate::kafkascope;

/// A field, the rule for `--decode`, and how a record gets something there.
type Place<T> = (&'static str, Option<&'static str>, fn(T) -> Record);

/// A capture with a request for each record.
struct Requests(TempDir);

impl Requests {
    fn new(records: Vec<Record>) -> Self {
        let plan = catalog().api_plan(ApiKey::PRODUCE, Side::Request, 9).unwrap();
        let request = |record| {
            let mut body = encode::minimal(plan);
            let batch = RecordBatch::new(0, 0, vec![record]).encode();
            *body.at_mut(plan, "topicData[0].name").unwrap() = Datum::text("t");
            *body.at_mut(plan, "topicData[0].partitionData[0].records").unwrap() = Datum::Records(Some(batch));
            let frame = encode::frame(catalog(), ApiKey::PRODUCE, Side::Request, 9, &Header::default(), &body);
            (Side::Request, frame.unwrap())
        };
        let folder = TempDir::new().unwrap();
        let frames: Vec<_> = records.into_iter().map(request).collect();
        fs::write(folder.path().join("t.pcapng"), pcapng(&frames, &[])).unwrap();
        let avro = r#"{"type": "record", "name": "R", "fields": [{"name": "x", "type": "double"}]}"#;
        fs::write(folder.path().join("r.avsc"), avro).unwrap();
        fs::write(folder.path().join("int.avsc"), r#""int""#).unwrap();
        fs::write(folder.path().join("r.proto"), "syntax = 'proto3'; message R { sint64 x = 1; }").unwrap();
        Self(folder)
    }

    fn of_values(values: &[&str]) -> Self {
        Self::new(values.iter().map(value).collect())
    }

    /// The positions of the selected records. Tables and `list` read them in different ways.
    #[track_caller]
    fn select(&self, rule: Option<&str>, filter: &str) -> Vec<usize> {
        let [records, messages] = [&["export", "--records", "--format", "csv"][..], &["list"]].map(|arguments| {
            let mut command = kafkascope(arguments);
            command
                .args(["-q", "--fields", "index", "-f", filter, "t.pcapng"])
                .args(rule.iter().flat_map(|rule| ["--decode", rule]));
            let output = command.current_dir(&self.0).assert().success().get_output().stdout.clone();
            let numbers = String::from_utf8(output).unwrap();
            numbers.lines().filter_map(|line| line.parse::<usize>().ok()).map(|index| index - 1).collect::<Vec<_>>()
        });
        assert_eq!(records, messages, "{filter}");
        records
    }
}

fn value(bytes: impl AsRef<[u8]>) -> Record {
    Record { value: Some(bytes.as_ref().to_vec()), ..Record::default() }
}

fn key(bytes: impl AsRef<[u8]>) -> Record {
    Record { key: Some(bytes.as_ref().to_vec()), ..Record::default() }
}

fn header(bytes: impl AsRef<[u8]>) -> Record {
    Record { headers: vec![(b"h".to_vec(), Some(bytes.as_ref().to_vec()))], ..Record::default() }
}

/// A small number as Avro and Protobuf write it.
fn zigzag(number: Quarters) -> u8 {
    u8::try_from((number.integer() << 1) ^ (number.integer() >> 63)).unwrap()
}

/// Tries each ordering and a range on records with the numbers that they count as.
#[track_caller]
fn assert_ordered(field: &str, rule: Option<&str>, records: Vec<(Record, Option<Quarters>)>) {
    let (records, numbers): (Vec<_>, Vec<_>) = records.into_iter().unzip();
    let requests = Requests::new(records);
    let expected = |is_selected: &dyn Fn(Option<Quarters>) -> bool| {
        (0..numbers.len()).filter(|position| is_selected(numbers[*position])).collect::<Vec<_>>()
    };
    let mut random = seeded();
    for operator in ORDERINGS {
        let wanted = numbers[random.usize(..numbers.len())].unwrap_or(Quarters(2));
        let filter = format!("{field} {} {}", spelling(operator), wanted.text(&mut random));
        assert_eq!(requests.select(rule, &filter), expected(&|number| holds(number, operator, wanted)), "{filter}");
    }
    let is_inside = |number: Option<Quarters>| number.is_some_and(|number| (-12..=28).contains(&number.0));
    assert_eq!(requests.select(rule, &format!("{field} in {{-3..7}}")), expected(&is_inside), "{field}");
}

#[test]
fn text_counts_as_its_number_in_each_place() {
    let places: [Place<String>; 9] = [
        ("records.key", None, key),
        ("records.value", None, value),
        ("value", None, value),
        ("records.value", Some("uuid"), value),
        ("records.headers.h", None, header),
        ("records.headers.value", None, header),
        ("key.a.b", None, |text| key(format!(r#"{{"a": {{"c": 1, "b": "{text}"}}}}"#))),
        ("value.a", None, |text| value(format!(r#"{{"ab": 1, "a": ["{text}"]}}"#))),
        ("value.a", Some("json"), |text| value(format!(r#"{{"a": "{text}"}}"#))),
    ];
    let mut random = seeded();
    for (field, rule, record) in places {
        let mut records = Vec::from(NO_NUMBERS.map(|text| (record(text.to_owned()), None)));
        for _ in 0..20 {
            let number = Quarters::draw(&mut random);
            records.push((record(number.text(&mut random)), Some(number)));
        }
        assert_ordered(field, rule, records);
    }
}

#[test]
fn numbers_are_in_order_in_each_format() {
    let places: [Place<Quarters>; 7] = [
        ("value.x", None, |number| value(format!(r#"{{"x": {}}}"#, number.integer()))),
        ("value.x", None, |number| value(format!(r#"{{"x": {}.0e-1}}"#, 10 * number.integer()))),
        ("records.key", Some("t:key=long"), |number| key(number.integer().to_be_bytes())),
        ("records.headers.h", Some("t:headers.h=double"), |number| header(number.float().to_be_bytes())),
        ("records.value", Some("avro:int.avsc"), |number| value([zigzag(number)])),
        ("value.x", Some("avro:r.avsc"), |number| value(number.float().to_le_bytes())),
        ("value.x", Some("protobuf:r.proto"), |number| value([8, zigzag(number)])),
    ];
    for (field, rule, record) in places {
        // In Avro, the bytes of the numbers 24 to 28 are digits.
        let numbers = (-8..30).map(Quarters::whole);
        assert_ordered(field, rule, numbers.map(|number| (record(number), Some(number))).collect());
    }
}

#[test]
fn equality_is_about_the_text_and_null_is_no_text() {
    let mut records =
        ["007", "7", "7.0", "null", r#"{"x": null}"#, r#"{"x": "null"}"#, r#"{"x": 7.0}"#].map(value).to_vec();
    records.push(Record::default());
    let requests = Requests::new(records);
    for (filter, expected) in [
        ("records.value = 7", &[1][..]),
        ("records.value in {7..7}", &[0, 1, 2]),
        ("records.value = null", &[7]),
        ("records.value = 'null'", &[3]),
        ("value.x = null", &[4]),
        ("value.x = 'null'", &[5]),
        ("value.x = 7", &[6]),
    ] {
        assert_eq!(requests.select(None, filter), expected, "{filter}");
    }
}

#[test]
fn skipping_the_rest_of_json_changes_no_result() {
    let requests = Requests::of_values(&[
        r#"{"total": 5, "rest": [1, {"total": 6}]}"#,
        r#"{"total": 5, "rest": [1, "#,
        r#"{"total": 5} trailing"#,
        r#"{"total": 5, "total": 6}"#,
        r#" [{"tot\u0061l": 5}] "#,
        r#"{"a.b": {"c": 5}, "id": 123456789012345678901234567890}"#,
        r#"{"price": 19.989999999999998, "sum": 12345678901234567.89}"#,
    ]);
    for (filter, expected) in [
        ("value.total = 5", &[0, 4][..]),
        ("value.total = 6", &[3]),
        ("value.rest.total = 6 value.TOTAL = 5", &[0]),
        ("value.a.b.c = 5", &[5]),
        ("value.price = 19.99 value.price = 19.989999999999998 value.sum > 12345678901234567.88", &[6]),
        ("value.id = 123456789012345678901234567890", &[5]),
        ("value.id = 123456789012345678901234567891", &[]),
    ] {
        assert_eq!(requests.select(None, filter), expected, "{filter}");
    }
}
