//! CSV says which cells it has changed, and keeps the exact keys and values of records.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::json;

use crate::kafkascope;

/// Four of them have control characters or are formulas. The others only look like what those become.
const TEXTS: [&str; 8] = ["a\n\tb", r"a\n\tb", "+49 171", "'+49 171", "a\u{200b}", " =1", "-12.5", "say \"a,b\""];
/// Enough for the rows to be shared among threads.
const REQUESTS: usize = 500;

/// Each request has one record for each text, which is both its key and its value.
fn capture(client_id: &str) -> Vec<u8> {
    let records = TEXTS.map(|text| json!({"key": text, "value": text}));
    let topics = json!([{"name": "t", "partitionData": [{"records": [{"records": records}]}]}]);
    let request = json!({
        "api": "Produce", "apiVersion": 9, "type": "request", "clientId": client_id, "body": {"topicData": topics}
    });
    crate::piped(&["encode", "--format", "pcapng"], format!("{request}\n").repeat(REQUESTS))
}

/// The output of a command, and its note on cells.
fn run(line: &str, capture: &[u8]) -> (Vec<u8>, String) {
    let mut command = kafkascope(&line.split(' ').chain(["-"]).collect::<Vec<_>>());
    let output = command.write_stdin(capture).assert().success().get_output().clone();
    let notes = String::from_utf8(output.stderr).unwrap();
    let note = notes.lines().filter(|note| note.contains(" cell")).collect::<String>();
    (output.stdout, note.trim_start_matches("kafkascope: ").to_owned())
}

#[test]
fn keys_and_values_can_be_restored() {
    let (table, _) = run("export --records --fields key,key_bytes,value,value_bytes --format csv", &capture("c"));
    assert_eq!(csv::Reader::from_reader(&*table).records().count(), TEXTS.len() * REQUESTS);
    let restore = |text: &str, bytes: &str| match bytes {
        "" => text.to_owned(),
        _ => String::from_utf8(BASE64_STANDARD.decode(bytes).unwrap()).unwrap(),
    };
    for (row, text) in csv::Reader::from_reader(&*table).records().map(Result::unwrap).zip(TEXTS.iter().cycle()) {
        assert_eq!([restore(&row[0], &row[1]), restore(&row[2], &row[3])], [*text; 2]);
        assert_eq!(row[3].is_empty(), row[2] == **text, "{text}");
    }
}

#[test]
fn a_note_counts_the_changed_cells_and_says_where_the_exact_values_are() {
    let capture = capture("=c");
    let elsewhere = "JSON and Parquet have the exact values";
    for (line, cells, remedy) in [
        ("export --records --fields value,value_bytes", 4 * REQUESTS, "the exact values are in value_bytes"),
        (
            "export --records --fields key,value",
            8 * REQUESTS,
            "for the exact values, add key_bytes,value_bytes to --fields",
        ),
        (
            "export --records --fields key,key_bytes,records.value",
            8 * REQUESTS,
            "for the exact values, add value_bytes to --fields",
        ),
        ("export --records", (8 + TEXTS.len()) * REQUESTS, elsewhere),
        ("export --table messages", REQUESTS, elsewhere),
        ("export --exchanges", REQUESTS, elsewhere),
        ("list --fields client_id", REQUESTS, elsewhere),
        ("stats --by client_id,api,records.key", 4 + TEXTS.len(), "--format json has the exact values"),
    ] {
        for jobs in [1, 3] {
            let (_, note) = run(&format!("{line} --format csv --jobs {jobs}"), &capture);
            assert_eq!(note, format!("escaped control characters or formulas in {cells} cells; {remedy}"), "{line}");
        }
    }
    let (_, note) = run("list --fields api,records.key", &capture);
    assert_eq!(note, format!("wrote backslash escapes in {REQUESTS} cells; for JSON, add --format ndjson"));
}

#[test]
fn exact_output_gets_no_note_and_no_bytes() {
    let capture = capture("c");
    for line in ["export --records --fields topic --format csv", "stats --by client --format csv", "list --fields api"]
    {
        assert_eq!(run(line, &capture).1, "", "{line}");
    }
    let (lines, note) = run("export --records", &capture);
    assert!(note.is_empty() && crate::json_lines(lines).iter().all(|row| row["value_bytes"].is_null()));
}
