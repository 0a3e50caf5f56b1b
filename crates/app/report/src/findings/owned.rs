//! Findings as data, for the library.

use std::io;

use kafkascope_findings::{Finding, Thresholds, check_scene};
use kafkascope_formats::format::FormatOptions;
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_models::scene::Scene;
use kafkascope_pipeline::{self as pipeline, Input};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::zone::Zone;

use super::text::{Advice, paragraph};
use crate::describe::{self, Facts, Scope};
use crate::verdict::{Baseline, CheckOutcome, Only, Results};

/// What `check` and `describe` say about a capture.
#[derive(Debug)]
pub struct Examination {
    pub findings: Vec<Finding>,
    pub verdict: CheckOutcome,
    /// What was examined, and what wasn't.
    pub closing: Vec<String>,
    /// As `describe --format json` prints it.
    pub description: serde_json::Value,
}

/// Reads messages, and applies the rules with their default thresholds.
pub fn examine<'p>(input: Input<'_, 'p>, only: &Only, decoding: DecodeOptions<'p>) -> io::Result<Examination> {
    let mut analysis = Analysis::of_input(&input, decoding, Needs::FINDINGS);
    let mut summary = pipeline::run_relayed(input, &mut analysis)?;
    summary.limits.extend(analysis.limits());
    Scene::with(analysis.models(), analysis.catalog(), analysis.filter(), |scene| {
        let checked = check_scene(scene, &Thresholds::default());
        let scope = Scope::default();
        summary.limits.extend(checked.limit);
        let mut facts = Facts::new(scene, &scope, &summary);
        let results = facts.narrow(Results::new(&analysis, &checked, &summary, only).without(&Baseline::default()));
        Ok(Examination {
            verdict: results.gate(),
            closing: results.closing(),
            description: serde_json::from_str(&describe::json(&facts).into_text())?,
            findings: results.findings,
        })
    })
}

/// A finding as `check` prints it, without the commands that show its evidence.
pub fn diagnostic(finding: &Finding, catalog: &Catalog) -> String {
    let mut finding = finding.clone();
    finding.evidence.clear();
    finding.packets.clear();
    paragraph(&finding, &FormatOptions::plain(DecodeOptions::new(catalog), Zone::utc()), Advice::Full).join("\n")
}
