//! Findings that are already known.

use std::collections::HashSet;

use kafkascope_analysis::findings::{Finding, Severity};
use serde_json::Value;

/// Findings that are not reported again.
#[derive(Debug, Default)]
pub(crate) struct Baseline(HashSet<(String, String, Severity)>);

impl Baseline {
    /// Reads the output of `check --format json`.
    ///
    /// # Errors
    /// When it isn't that.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let findings: Vec<Value> = serde_json::from_str(text).map_err(|error| error.to_string())?;
        let text = |finding: &Value, key: &str| finding.get(key).and_then(Value::as_str).map(str::to_owned);
        let known = findings.iter().map(|finding| {
            let severity = text(finding, "severity").and_then(|name| Severity::from_name(&name));
            Some((text(finding, "name")?, unquoted(&text(finding, "filter")?), severity.unwrap_or(Severity::Error)))
        });
        known.collect::<Option<_>>().map(Self).ok_or_else(|| "a finding has no name or filter".to_owned())
    }

    /// Figures may differ, so only the kind of finding and its subject are compared. A more serious one is new.
    pub(super) fn has(&self, finding: &Finding) -> bool {
        let mut severities = Severity::ALL.iter().filter(|severity| **severity >= finding.severity);
        severities
            .any(|severity| self.0.contains(&(finding.info.name.to_owned(), unquoted(&finding.filter), *severity)))
    }
}

/// Which names need quotes depends on the release that wrote a filter.
fn unquoted(filter: &str) -> String {
    filter.replace(['"', '\\'], "")
}
