//! Applies the rules of the protocol to pasted messages, as `check` does to captured ones.

use std::io;

use kafkascope_findings::{Finding, Thresholds};
use kafkascope_inspect::pasted::NOWHERE;
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_pipeline::{self as pipeline, Input, MessageInput};
use kafkascope_protocol::dissect::DecodeOptions;

/// A line for each violation. Mistakes in the encoding are shown with their trees instead.
pub fn violations<'p>(mut input: MessageInput<'_, 'p>, decoding: DecodeOptions<'p>) -> io::Result<Vec<String>> {
    input.batch_outcomes = Some(kafkascope_models::batch_outcomes::new);
    let mut analysis = Analysis::new(decoding, Needs::FINDINGS, None);
    pipeline::run(Input::Messages(input), &mut analysis)?;
    let findings = kafkascope_findings::check(&analysis, &Thresholds::default()).findings;
    Ok(findings.iter().filter(|finding| is_wanted(finding)).map(line).collect())
}

/// Nothing shows whether messages were left out, so what rests on all earlier traffic can't be claimed.
fn is_wanted(finding: &Finding) -> bool {
    // People paste the smallest instance of a request to see its layout, and its defaults are often such values.
    let is_refused_value = finding.info.name == "malformed-request" && finding.kind == Some("value");
    !is_refused_value && finding.side.is_some() && finding.misfit.is_none() && !finding.info.needs_history
}

fn line(finding: &Finding) -> String {
    format!("{}: {} [{}]", finding.severity.name(), without_address(&finding.statement()), finding.info.name)
}

/// Pasted bytes have no addresses. A statement starts with that of the broker, or with that of a client that has no id.
fn without_address(statement: &str) -> String {
    if let Some(rest) = statement.strip_prefix(&format!("broker {NOWHERE}")) {
        return format!("the broker{rest}");
    }
    match statement.strip_prefix(&NOWHERE.ip().to_string()) {
        Some(rest) => format!("the client{rest}"),
        None => statement.to_owned(),
    }
}
