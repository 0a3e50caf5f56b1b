//! Each finding has the form of a finding, and its filter selects all messages that it cites.

use std::collections::HashSet;
use std::path::Path;

use kafkascope_testing::report;
use libtest_mimic::Trial;
use serde_json::Value;

#[expect(dead_code, reason = "real evidence can quote a broker, so only its templates are checked")]
#[path = "../../crates/diagnosis/findings/src/tests/form.rs"]
mod form;

pub(crate) fn test(capture: &Path) -> Trial {
    let name = format!("{} has findings that cite what they select", capture.file_name().unwrap().display());
    let capture = capture.to_owned();
    crate::trial(name, move || check(&capture))
}

fn check(capture: &Path) {
    let output = crate::run(capture, &["check", "--format", "json"]);
    let findings: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
    let mut problems = Vec::new();
    for finding in &findings {
        let [name, headline, summary, remedy, filter] =
            ["name", "headline", "summary", "remedy", "filter"].map(|key| finding[key].as_str().unwrap());
        problems.extend(form::flaw_of_headline(headline).map(|flaw| format!("{name}: {flaw}: {headline}")));
        if !summary.ends_with('.') {
            problems.push(format!("{name}: the evidence is no sentence: {summary}"));
        }
        if !remedy.is_empty() {
            problems.extend(form::flaw_of_step(remedy).map(|flaw| format!("{name}: {flaw}: {remedy}")));
        }

        let evidence = finding["evidence"].as_array().unwrap();
        let cited: HashSet<u64> = evidence.iter().filter_map(|it| it["message"].as_u64()).collect();
        if !cited.is_empty() {
            let selected = selected(capture, filter);
            problems.extend(cited.difference(&selected).map(|number| format!("{name}: {filter} lacks {number}")));
        }
    }
    report(&problems);
}

fn selected(capture: &Path, filter: &str) -> HashSet<u64> {
    let output = crate::run(capture, &["list", "--fields", "index", "-f", filter]);
    String::from_utf8(output.stdout).unwrap().lines().filter_map(|line| line.trim().parse().ok()).collect()
}
