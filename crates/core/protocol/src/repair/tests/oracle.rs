//! Our verdicts on seeded mistakes, against those of Kafka's own parser. `tools/lab/mistakes.py` records them.

use std::collections::BTreeMap;
use std::path::PathBuf;

use fastrand::Rng;
use kafkascope_testing::json::Json;
use kafkascope_testing::{hex, lines, project_path, read, report};
use serde_json::json;

use super::mutations::{KINDS, mutants};
use crate::dissect::{DecodeOptions, MessageLayout};
use crate::protocol::{ApiKey, Catalog, Side};
use crate::repair::kafka::{Stop, parse};
use crate::repair::reception::differences;
use crate::repair::{Kind, Reception, Repairer};

/// A file with mistakes to use instead of the sample.
const FILE_VARIABLE: &str = "KAFKASCOPE_MISTAKES";

/// A mistake, and what Kafka made of it.
struct Recorded<'p> {
    layout: MessageLayout<'p>,
    frame: Vec<u8>,
    meant_layout: MessageLayout<'p>,
    meant: Vec<u8>,
    verdict: String,
    /// The search has no deviation for it.
    is_unknown: bool,
}

fn recorded(catalog: &Catalog) -> Vec<Recorded<'_>> {
    let sample = || project_path("tests/data/oracle/mistakes.jsonl.gz");
    let path = std::env::var_os(FILE_VARIABLE).map_or_else(sample, PathBuf::from);
    let case = |line: &Json| {
        let text = |key| line.at(key).text().unwrap();
        let number = |key| line.at(key).int().unwrap() as i16;
        let side = if text("type") == "request" { Side::Request } else { Side::Response };
        let layout = |version| {
            MessageLayout::new(catalog, catalog.api_plan(ApiKey(number("apiKey")), side, version).unwrap(), side)
        };
        Recorded {
            layout: layout(number("version")),
            frame: hex(text("frame")),
            meant_layout: layout(number("meantVersion")),
            meant: hex(text("meant")),
            verdict: text("verdict").to_owned(),
            is_unknown: text("kind") == Kind::Unexplained.name(),
        }
    };
    lines(&read(&path)).iter().map(case).collect()
}

impl Recorded<'_> {
    fn disagreement(&self, ours: &str) -> String {
        let plan = self.layout.body.unwrap();
        let [frame, meant] = [&self.frame, &self.meant].map(|bytes| base16ct::lower::encode_string(bytes));
        format!("{} v{}: {} for Kafka, but {ours}: {frame} for {meant}", plan.name, plan.version, self.verdict)
    }
}

#[test]
fn with_the_intended_message_all_verdicts_are_kafkas() {
    let catalog = Catalog::builtin();
    let mut problems = Vec::new();
    for case in recorded(&catalog) {
        let meant = parse(&case.meant_layout, &case.meant).unwrap();
        let ours = match parse(&case.layout, &case.frame) {
            Err(Stop::Refused) => "refused",
            Err(Stop::NotExamined) => "not examined",
            Ok(read) if differences(&read.columns, &meant.columns, &case.layout).is_empty() => "same",
            Ok(_) => "different",
        };
        if ours != case.verdict {
            problems.push(case.disagreement(ours));
        }
    }
    report(&problems);
}

#[test]
fn from_the_bytes_alone_verdicts_are_kafkas_or_undecided() {
    let catalog = Catalog::builtin();
    let options = DecodeOptions { show_secrets: true, ..DecodeOptions::new(&catalog) };
    let cases = recorded(&catalog);
    let mut counts: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    let mut lookalikes = 0;
    let mut problems = Vec::new();
    for case in &cases {
        let diagnosis = Repairer::default().diagnose(options, &case.layout, &case.frame).unwrap();
        let ours = match diagnosis.reception {
            Some(Reception::Refused) => "refused",
            Some(Reception::Same) => "same",
            Some(Reception::Different(_)) => "different",
            Some(Reception::Undecided { .. }) => "undecided",
            // Java's client tries a second version of this response.
            None if &*case.layout.body.unwrap().name == "ApiVersionsResponse" => continue,
            None => "not examined",
        };
        *counts.entry((&case.verdict, ours)).or_default() += 1;
        let is_parsed_by_both = case.verdict != "refused" && ["same", "different", "undecided"].contains(&ours);
        if ours == case.verdict || is_parsed_by_both && ours == "undecided" {
            continue;
        }
        if is_parsed_by_both && case.is_unknown {
            // Stray bytes can give the very message that a common mistake gives with other values.
            lookalikes += 1;
        } else {
            problems.push(case.disagreement(&format!("{ours} ({})", diagnosis.text())));
        }
    }
    println!("(Kafka's verdict, ours): {counts:?}");
    report(&problems);
    assert!(lookalikes * 200 <= cases.len(), "{lookalikes}");
    for verdict in ["same", "different"] {
        let undecided = counts.get(&(verdict, "undecided")).unwrap_or(&0);
        assert!(counts[&(verdict, verdict)] * 2 > *undecided, "{counts:?}");
    }
}

/// A wrong size never reaches the parser, so that kind is left out.
#[test]
fn seeded_mistakes_can_be_given_to_kafka() {
    let catalog = Catalog::builtin();
    let output = std::env::var_os("KAFKASCOPE_WRITE_MISTAKES");
    let seed = std::env::var("KAFKASCOPE_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut dice = Rng::with_seed(seed);
    let mut lines = Vec::new();
    for kind in KINDS.into_iter().filter(|kind| *kind != Kind::Size).chain([Kind::Unexplained; 3]) {
        for mutant in mutants(&catalog, kind, if output.is_some() { 4 } else { 1 }, &mut dice) {
            let plan = mutant.layout.body.unwrap();
            let meant_layout = MessageLayout { body: catalog.plan(&plan.name, mutant.version), ..mutant.layout };
            assert!(parse(&meant_layout, &mutant.original).is_ok(), "{} v{}", plan.name, mutant.version);
            let [frame, meant] = [&mutant.frame, &mutant.original].map(|bytes| base16ct::lower::encode_string(bytes));
            let line = json!({
                "kind": kind.name(), "type": mutant.layout.side.as_str(), "apiKey": plan.api_key,
                "version": plan.version, "frame": frame, "meantVersion": mutant.version, "meant": meant,
            });
            lines.push(line.to_string());
        }
    }
    if let Some(path) = output {
        std::fs::write(path, lines.join("\n")).unwrap();
    }
}
