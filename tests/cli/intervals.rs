//! `stats --by` with `--interval`.

use serde_json::{Value, json};

use crate::{capture, elements, json_for, kafkascope};

const PAUSE: &str = "paused-ticker";

/// The produced and fetched records in each row of a topic.
fn series(rows: &Value, topic: &str) -> Value {
    let of_topic = elements(rows).filter(|row| row["topic"] == topic);
    of_topic.map(|row| json!([row["records_produced"], row["records_fetched"]])).collect()
}

#[test]
fn a_series_has_each_interval_between_its_first_and_last_traffic() {
    let rows = json_for(&["stats", "--by", "topic", "--interval", "1s"], PAUSE);
    assert_eq!(series(&rows, "ticks"), json!([[10, 0], [0, 27], [0, 0], [0, 0], [0, 0], [7, 0]]));
    assert_eq!(series(&rows, "tocks"), json!([[3, 0]]));
    let times: Vec<&str> = elements(&rows).map(|row| row["time"].as_str().unwrap()).collect();
    assert!(times.is_sorted(), "{times:?}");
}

#[test]
fn produced_and_fetched_records_stay_apart() {
    let rows = json_for(&["stats", "--by", "topic", "--interval", "1h"], PAUSE);
    assert_eq!(series(&rows, "ticks"), json!([[17, 27]]));
}

#[test]
fn too_many_empty_intervals_are_left_out_with_a_note() {
    let arguments = ["stats", "--by", "topic", "--interval", "10us", "--format", "csv", &capture(PAUSE)];
    let output = kafkascope(&arguments).output().unwrap();
    assert!(output.stdout.split(|byte| *byte == b'\n').count() < 100);
    let notes = String::from_utf8(output.stderr).unwrap();
    assert!(notes.contains("intervals without messages have no rows"), "{notes}");
}
