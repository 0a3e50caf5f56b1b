//! Findings that are already known.

use std::collections::HashSet;

use kafkascope_findings::{Finding, Severity};
use serde_json::Value;

/// Findings that are not reported again.
#[derive(Debug, Default)]
pub struct Baseline {
    /// Name, kind, filter and severity.
    known: HashSet<(String, Option<String>, String, Severity)>,
    /// It is from a release that didn't name causes, so it only has their symptoms.
    has_only_symptoms: bool,
}

impl Baseline {
    /// Reads the output of `check --format json`.
    ///
    /// # Errors
    /// When it isn't that.
    pub fn parse(text: &str) -> Result<Self, String> {
        let findings: Vec<Value> = serde_json::from_str(text).map_err(|error| error.to_string())?;
        let text = |finding: &Value, key: &str| finding.get(key).and_then(Value::as_str).map(str::to_owned);
        let known = findings.iter().map(|finding| {
            let severity = text(finding, "severity").and_then(|name| Severity::from_name(&name));
            let filter = unquoted(&text(finding, "filter")?);
            Some((text(finding, "name")?, text(finding, "kind"), filter, severity.unwrap_or(Severity::Error)))
        });
        let known = known.collect::<Option<_>>().ok_or("a finding has no name or filter")?;
        Ok(Self { known, has_only_symptoms: findings.iter().all(|finding| finding.get("caused_by").is_none()) })
    }

    /// Removes the known findings. Consequences follow their causes.
    pub(super) fn remove_from(&self, findings: &[Finding]) -> Vec<Finding> {
        let mut new = Vec::new();
        for family in findings.chunk_by(|_, next| next.caused_by.is_some()) {
            let Some((cause, consequences)) = family.split_first() else { continue };
            let serious = || consequences.iter().filter(|finding| finding.severity > Severity::Note);
            let is_renamed = self.has_only_symptoms
                && serious().all(|finding| self.has(finding))
                && serious().any(|finding| finding.severity >= cause.severity);
            new.extend(family.iter().skip(is_renamed.into()).filter(|finding| !self.has(finding)).cloned());
        }
        new
    }

    /// Figures may differ, so only the kind of finding and its subject are compared. A more serious one is new.
    fn has(&self, finding: &Finding) -> bool {
        let has = |filter: &str, severity| {
            self.known.contains(&(
                finding.info.name.to_owned(),
                finding.kind.map(str::to_owned),
                unquoted(filter),
                severity,
            ))
        };
        finding.cases.iter().all(|case| {
            let mut severities = Severity::ALL.into_iter().filter(|severity| *severity >= case.severity);
            severities.any(|severity| case.filters.iter().any(|filter| has(filter, severity)))
        })
    }
}

/// Which names need quotes depends on the release that wrote a filter.
fn unquoted(filter: &str) -> String {
    filter.replace(['"', '\\'], "")
}
