//! Saves drawn parts of a capture with `slice`. Each must have the messages of its capture, and no new finding.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Output;

use kafkascope_testing::{key_log_option, random_trials};
use serde_json::Value;

use crate::slices::messages_with_copies;

const LEVELS: [&str; 3] = ["secrets", "records", "all"];
/// The findings about a message in which a number or a length is masked.
const OF_MASKED_NUMBERS: [&str; 3] = ["malformed-request", "malformed-response", "corrupt-batch"];

/// What `list` says about a message.
#[derive(Debug, PartialEq)]
struct Row {
    time_ns: i64,
    api: String,
    /// The values of [`HEADER`].
    header: [Value; 4],
    error: Value,
    /// It is malformed or incomplete.
    is_damaged: bool,
    is_encrypted: bool,
}

const HEADER: [&str; 4] = ["client_port", "type", "correlation_id", "size"];

/// A way to save a slice.
#[derive(Debug)]
struct Part {
    has_packets: bool,
    level: &'static str,
    /// The first and the last microsecond.
    period: Option<(i64, i64)>,
    api: Option<String>,
}

pub(crate) fn check(path: &Path) {
    let program = Program { key_log: key_log_option(path) };
    let (rows, findings) = (program.rows(path), program.findings(path));
    let with_copies = messages_with_copies(path);
    let folder = tempfile::tempdir().unwrap();
    let (plain, redacted) = (folder.path().join("plain.pcapng"), folder.path().join("redacted.pcapng"));
    // Each capture gets other parts.
    let draw = |seed| Part::draw(&mut fastrand::Rng::with_seed(seed + path.metadata().unwrap().len()), &rows);
    let whole = LEVELS.map(|level| Part { has_packets: false, level, period: None, api: None });
    for part in whole.into_iter().chain(random_trials(0..1 << 16, 3).into_iter().map(draw)) {
        let selected: Vec<&Row> = rows.iter().filter(|row| part.selects(row)).collect();
        let saved = program.slice(path, &part, "none", &plain);
        if !saved.status.success() && selected.is_empty() {
            continue;
        }
        let saved = program.slice(path, &part, part.level, &redacted);
        let report = String::from_utf8(saved.stderr).unwrap();
        std::assert_matches!(saved.status.code(), Some(0 | 3), "{part:?}: {report}");

        let mut known: BTreeSet<String> = findings.union(&program.findings(&plain)).cloned().collect();
        if !with_copies.is_empty() {
            known.extend(OF_MASKED_NUMBERS.map(str::to_owned));
        }
        let left = program.findings(&redacted);
        // If the bytes of a cause are withheld, its effect is a failure that no other finding covers.
        if known.contains("malformed-request") && !left.contains("malformed-request") {
            known.insert("disruption".to_owned());
        }
        let new: Vec<String> = left.difference(&known).cloned().collect();
        assert!(new.is_empty(), "{part:?} has the new findings {new:?}");

        let found = program.rows(&redacted);
        if part.has_packets && part.level != "secrets" {
            assert_eq!(found, [], "{part:?}");
            continue;
        }
        // A period cuts through the packets of messages and logins, so only the same packets show what is left of them.
        let unredacted = program.rows(&plain);
        assert_eq!(found.len(), unredacted.len(), "{part:?}: {report}");
        let is_whole =
            |row: &&Row| !part.has_packets || part.period.is_none() && (!row.is_encrypted || program.key_log.is_some());
        for row in unredacted.iter().chain(selected.into_iter().filter(is_whole)) {
            // The body of a damaged message may be withheld, together with its last packets.
            let may_change = row.is_damaged || with_copies.contains(&row.time_ns);
            let is_kept = |other: &Row| row.has_header_of(other) && (may_change || row.has_body_of(other));
            assert!(found.iter().any(is_kept), "{part:?} lacks {row:?}: {report}");
        }
    }
}

impl Row {
    fn new(fields: &Value) -> Self {
        Self {
            time_ns: fields["time_ns"].as_i64().unwrap(),
            api: fields["api"].as_str().unwrap_or("unknown").to_owned(),
            header: HEADER.map(|name| fields[name].clone()),
            error: fields["error"].clone(),
            is_damaged: fields["fault"] == true || fields["gap"] == true,
            is_encrypted: fields["tls"] == true,
        }
    }

    fn has_header_of(&self, other: &Self) -> bool {
        self.header == other.header && self.api == other.api
    }

    fn has_body_of(&self, other: &Self) -> bool {
        self.time_ns == other.time_ns && self.error == other.error
    }
}

impl Part {
    fn draw(random: &mut fastrand::Rng, rows: &[Row]) -> Self {
        let has_packets = random.bool();
        // At the other levels, packets have no messages to compare.
        let level = if has_packets && random.bool() { "secrets" } else { random.choice(LEVELS).unwrap() };
        let mut part = Self { has_packets, level, period: None, api: None };
        let Some((one, other)) = random.choice(rows).zip(random.choice(rows)) else { return part };
        if random.bool() {
            let [one, other] = [one, other].map(|row| row.time_ns / 1000);
            part.period = Some((one.min(other), one.max(other)));
        }
        if random.u8(..3) == 0 && one.api != "unknown" {
            part.api = Some(one.api.clone());
        }
        part
    }

    fn selects(&self, row: &Row) -> bool {
        self.period.is_none_or(|(first, last)| (first..=last).contains(&(row.time_ns / 1000)))
            && self.api.as_ref().is_none_or(|api| *api == row.api)
    }

    fn options(&self) -> Vec<String> {
        let seconds = |microseconds: i64| format!("{}.{:06}", microseconds / 1_000_000, microseconds % 1_000_000);
        let mut options = Vec::new();
        if self.has_packets {
            options.push("--packets".to_owned());
        }
        if let Some((first, last)) = self.period {
            options.extend([format!("--from={}", seconds(first)), format!("--to={}", seconds(last + 1))]);
        }
        options.extend(self.api.iter().map(|api| format!("--filter=api={api}")));
        options
    }
}

/// The program, with the keys of one capture.
struct Program {
    key_log: Option<String>,
}

impl Program {
    fn run(&self, arguments: &[&str], capture: &Path) -> Output {
        let mut command = assert_cmd::cargo::cargo_bin_cmd!("kafkascope");
        command.env_remove("SSLKEYLOGFILE").args(arguments).args(&self.key_log).arg(capture).output().unwrap()
    }

    fn slice(&self, capture: &Path, part: &Part, level: &str, result: &Path) -> Output {
        let options = part.options();
        let mut arguments = vec!["slice", "--force", "--redact", level, "-o", result.to_str().unwrap()];
        arguments.extend(options.iter().map(String::as_str));
        self.run(&arguments, capture)
    }

    fn rows(&self, capture: &Path) -> Vec<Row> {
        let fields = format!("{},time_ns,api,error,fault,gap,tls", HEADER.join(","));
        let output = self.run(&["list", "--format", "ndjson", "--fields", &fields], capture);
        std::assert_matches!(output.status.code(), Some(0 | 3), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::Deserializer::from_slice(&output.stdout)
            .into_iter()
            .map(|fields| Row::new(&fields.unwrap()))
            .collect()
    }

    /// The names of all findings, also of the notes.
    fn findings(&self, capture: &Path) -> BTreeSet<String> {
        let output = self.run(&["check", "--all", "--format", "json"], capture);
        let findings: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
        findings.iter().map(|finding| finding["name"].as_str().unwrap().to_owned()).collect()
    }
}
