//! Compares record batches with a dump of the broker's log.

use std::collections::BTreeMap;

use kafkascope_testing::json::Json;

use crate::Capture;

/// Matches batches by their checksum. The capture must contain all batches of the dump, except for control batches,
/// which no consumer may have fetched.
pub(crate) fn check(capture: &Capture, dump: Vec<Json>) {
    let mut sent = BTreeMap::new();
    for message in &capture.messages {
        collect(message.at("body"), &mut sent);
    }
    for (batch, records) in with_records(dump) {
        let found = sent.get(&number(&batch, "crc"));
        assert!(found.is_some() || batch.at("isControl").text() == Some("true"), "{batch:?} is missing");
        for ours in found.into_iter().flatten() {
            compare(ours, &batch, &records);
        }
    }
}

fn collect(json: &Json, batches: &mut BTreeMap<i64, Vec<Json>>) {
    match json {
        Json::Object(_) if *json.at("_crcValid") != Json::Null => {
            assert_eq!(*json.at("_crcValid"), Json::Bool(true));
            batches.entry(json.at("crc").int().unwrap()).or_default().push(json.clone());
        }
        Json::Object(members) => members.iter().for_each(|(_, member)| collect(member, batches)),
        Json::Array(elements) => elements.iter().for_each(|element| collect(element, batches)),
        _ => {}
    }
}

/// Groups the lines of a dump: batches with their records.
fn with_records(dump: Vec<Json>) -> Vec<(Json, Vec<Json>)> {
    let mut batches: Vec<(Json, Vec<Json>)> = Vec::new();
    for line in dump {
        match batches.last_mut() {
            Some((_, records)) if line.at("kind").text() == Some("record") => records.push(line),
            _ => batches.push((line, Vec::new())),
        }
    }
    batches
}

fn number(line: &Json, key: &str) -> i64 {
    line.at(key).text().unwrap().parse().unwrap()
}

fn compare(ours: &Json, batch: &Json, records: &[Json]) {
    let int = |key: &str| ours.at(key).int().unwrap();
    let name = format!("batch at {:?}", batch.at("position"));
    // Offsets of producers start at 0. The broker overwrites them, which doesn't change the checksum.
    let is_fetched = int("partitionLeaderEpoch") >= 0;
    let shift = if is_fetched { 0 } else { number(batch, "baseOffset") };
    assert_eq!(int("baseOffset") + shift, number(batch, "baseOffset"), "{name}");
    assert_eq!(int("baseOffset") + shift + int("lastOffsetDelta"), number(batch, "lastOffset"), "{name}");
    assert_eq!(int("batchLength") + 12, number(batch, "size"), "{name}");
    assert_eq!(ours.at("_compression").text(), batch.at("compresscodec").text(), "{name}");
    for (our, theirs) in [
        ("magic", "magic"),
        ("recordsCount", "count"),
        ("maxTimestamp", "CreateTime"),
        ("producerId", "producerId"),
        ("producerEpoch", "producerEpoch"),
        ("baseSequence", "baseSequence"),
    ] {
        assert_eq!(int(our), number(batch, theirs), "{name}: {our}");
    }
    for (our, theirs) in [("_isTransactional", "isTransactional"), ("_isControlBatch", "isControl")] {
        assert_eq!(*ours.at(our), Json::Bool(batch.at(theirs).text() == Some("true")), "{name}: {our}");
    }
    assert_eq!(ours.at("records").elements().len(), records.len(), "{name}");
    for (ours, theirs) in ours.at("records").elements().iter().zip(records) {
        let name = format!("{name}, offset {:?}", theirs.at("offset"));
        assert_eq!(ours.at("offset").int().unwrap() + shift, number(theirs, "offset"), "{name}");
        assert_eq!(ours.at("timestamp").int().unwrap(), number(theirs, "CreateTime"), "{name}");
        for (key, size, content) in [("key", "keySize", "key"), ("value", "valueSize", "payload")] {
            let is_binary = ours.at(&format!("{key}Base64")).text().is_some();
            let length = ours.at(key).text().map_or(-1, |text| text.len() as i64);
            // The dump doesn't have exact values for null, end markers and binary data.
            if is_binary || theirs.at("endTxnMarker").text().is_some() {
                continue;
            }
            assert_eq!(length, number(theirs, size), "{name}: {key}");
            // Nor for empty values.
            if length > 0 {
                assert_eq!(ours.at(key), theirs.at(content), "{name}: {key}");
            }
        }
        let headers = ours.at("headers").elements().iter().map(|header| header.at("key").text().unwrap());
        let headers = format!("[{}]", headers.collect::<Vec<_>>().join(","));
        assert_eq!(Some(headers.as_str()), theirs.at("headerKeys").text(), "{name}");
    }
}
