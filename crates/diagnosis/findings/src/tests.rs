//! Tests of all rules together, and what the tests of single rules share.

mod accounts;
mod answers;
mod batches;
mod blame;
mod cluster;
mod clusters;
mod consumers;
mod coverage;
mod damage;
mod endings;
mod examples;
mod flows;
mod form;
mod framing;
mod generations;
mod instances;
mod invariants;
mod lags;
mod leaders;
mod members;
mod mistakes;
mod offsets;
mod pages;
mod produce;
mod proofs;
mod restarts;
mod risks;
mod roster;
mod rounds;
mod scenario;
mod sessions;
mod silences;
mod situations;
mod stale_connections;
mod texts;
mod timing;
mod transactions;
mod violations;
mod waits;
mod window;

pub(crate) use self::members::*;
pub(crate) use self::produce::*;
pub(crate) use self::scenario::*;
use crate::Severity;

/// The tables "All findings" in `tests/data` say what is wrong in each capture. Nothing else may be reported,
/// except for notes.
#[test]
fn captures_have_the_findings_that_their_descriptions_name() {
    let mut wrong = Vec::new();
    for row in kafkascope_testing::listed_captures("All findings") {
        let file = &row[0];
        let mut expected: Vec<&str> = row[1].split(", ").collect();
        expected.retain(|name| !name.is_empty());
        let findings = check_file(file);
        let missing = expected.iter().filter(|name| !findings.iter().any(|finding| finding.info.name == **name));
        wrong.extend(missing.map(|name| format!("{file}: no {name}")));
        let unexpected =
            findings.iter().filter(|finding| finding.severity > Severity::Note && finding.caused_by.is_none());
        let unexpected = unexpected.filter(|finding| !expected.contains(&finding.info.name));
        wrong.extend(unexpected.map(|finding| format!("{file}: {}: {}", finding.info.name, finding.summary)));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
