//! Compares the record counts in `list`, which are from batch headers, with the decoded records.

use kafkascope_testing::json::Json;

use crate::Capture;

/// Totals for the records of a message.
#[derive(Debug, Default, PartialEq, Eq)]
struct Totals {
    records: usize,
    bytes: usize,
    commits: usize,
    aborts: usize,
}

/// Collects the records fields in a value, with their sizes.
fn collect_fields<'j>(value: &'j Json, found: &mut Vec<(&'j Json, usize)>) {
    match value {
        Json::Object(members) => {
            if let Some(size) = value.at("_recordsSizeInBytes").int() {
                found.push((value.at("records"), usize::try_from(size).unwrap()));
            } else {
                for (_, member) in members {
                    collect_fields(member, found);
                }
            }
        }
        Json::Array(elements) => {
            for element in elements {
                collect_fields(element, found);
            }
        }
        _ => {}
    }
}

fn exported(batches: &[(&Json, usize)]) -> Totals {
    let mut totals = Totals::default();
    for (batches, size) in batches {
        totals.bytes += size;
        for batch in batches.elements() {
            let records = batch.at("records").elements();
            if *batch.at("_isControlBatch") != Json::Bool(true) {
                totals.records += records.len();
                continue;
            }
            // KIP-98: version and type, both int16.
            match records.first().and_then(|record| record.at("key").text()) {
                Some("\0\0\0\u{1}") => totals.commits += 1,
                Some("\0\0\0\0") => totals.aborts += 1,
                _ => {}
            }
        }
    }
    totals
}

/// Extracts the totals from a line.
fn listed(line: &str) -> Totals {
    let mut totals = Totals::default();
    let words: Vec<&str> = line.split([' ', '\n']).filter(|word| !word.is_empty()).collect();
    for pair in words.windows(2) {
        let number = pair[0].replace(',', "").parse().unwrap_or(1);
        match pair[1].trim_end_matches([',', ';']) {
            "record" | "records" => totals.records += number,
            "B" => totals.bytes += number,
            "COMMIT" => totals.commits += number,
            "ABORT" => totals.aborts += number,
            _ => {}
        }
    }
    totals
}

/// Whether a summary leaves out records: those of topics without a name or id, and those next to an error.
fn omits_records(value: &Json) -> bool {
    match value {
        Json::Object(members) => members.iter().any(|(key, member)| match key.as_str() {
            "errorCode" => member.int() != Some(0),
            "name" | "topic" => member.text() == Some(""),
            "topicId" => member.text() == Some("AAAAAAAAAAAAAAAAAAAAAA"),
            _ => omits_records(member),
        }),
        Json::Array(elements) => elements.iter().any(omits_records),
        _ => false,
    }
}

/// Compares the lines that contain record counts.
pub(crate) fn check(capture: &Capture) -> Vec<String> {
    let mut problems = Vec::new();
    let mut lines = capture.list.lines().skip(1).filter(|line| !line.starts_with("--"));
    for message in &capture.messages {
        let line = lines.next().unwrap();
        let mut found = Vec::new();
        collect_fields(message.at("body"), &mut found);
        let has_old_format = found.iter().flat_map(|(batches, _)| batches.elements()).any(|batch| {
            // The old formats don't have a record count outside the compressed data.
            batch.at("magic").int() < Some(2) && batch.at("_compression").text() != Some("none")
        });
        // Long lines are truncated, and sizes in KiB are rounded.
        let is_exact = line.chars().count() < 300 && !line.contains("KiB") && !line.contains("MiB");
        if found.len() > 4
            || has_old_format
            || !is_exact
            || omits_records(message.at("body"))
            || found.iter().all(|(_, size)| *size == 0)
        {
            continue;
        }
        let (expected, listed) = (exported(&found), listed(line));
        if expected != listed {
            problems.push(format!("{expected:?}, not {listed:?}: {line}"));
        }
    }
    problems
}
