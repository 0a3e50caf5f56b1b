//! What is wrong in a capture.

use std::fmt;

use kafkascope_base::threads;
use kafkascope_findings::{self as findings, Basis};
use kafkascope_report::findings::{Examination, Only, diagnostic, examine};

use super::{Error, Question};

/// The findings and the description of a capture. [`Capture::analyze`](crate::Capture::analyze) returns it.
///
/// [`Display`](fmt::Display) prints the findings and the remarks. No findings mean no known problem only if
/// [`inconclusive`](Self::inconclusive) is `None`.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Report {
    /// The most important first.
    pub findings: Vec<Finding>,
    /// Why finding nothing would mean nothing, such as `no Kafka messages`.
    pub inconclusive: Option<&'static str>,
    /// Parts of a file were damaged, and have been skipped.
    pub is_damaged: bool,
    /// What was examined, the verdict, and what the capture doesn't show: the last lines of `kafkascope check`.
    pub remarks: Vec<String>,
    /// Brokers, clients, partitions, flows and events: the object that `kafkascope describe --format json` prints.
    pub description: serde_json::Value,
}

/// A problem, or something worth knowing. [`Display`](fmt::Display) prints it with any wrong bytes, and with advice.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Finding {
    /// Its kind, such as `authorization-failed`. Names are stable; `kafkascope check --list` has all.
    pub name: &'static str,
    /// How serious it is.
    pub severity: Severity,
    /// Who did what, in one clause.
    pub headline: String,
    /// The evidence for the headline, in whole sentences with the figures of this case.
    pub summary: String,
    /// What to do. Each step starts with `Fix:` if the capture establishes the cause, and otherwise with `Check:`.
    pub advice: String,
    /// The summary includes an inference. Otherwise, the capture shows all that it says.
    pub is_inferred: bool,
    /// The name of the finding that this one probably follows from.
    pub caused_by: Option<&'static str>,
    /// Selects the messages that it is about, in [`Capture::with_filter`](crate::Capture::with_filter).
    pub filter: String,
    /// Numbers of the first messages that prove it.
    pub messages: Vec<u64>,
    /// Numbers of the first packets that prove it, where the evidence isn't a message.
    pub packets: Vec<u64>,
    text: String,
}

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Worth knowing, but no harm was seen.
    Note,
    /// Something is slow, wasteful or about to fail.
    Warning,
    /// Requests fail, or data is at risk.
    Error,
}

impl Report {
    pub(super) fn new(question: Question, only: &Only) -> Result<Self, Error> {
        let examination = threads::catch(|| question.ask(|_| {}, |input, decoding| examine(input, only, decoding)))?;
        let Examination { findings, verdict, closing, description } =
            examination.map_err(|source| Error::System { source })?;
        Ok(Self {
            findings: findings.iter().map(Finding::new).collect(),
            inconclusive: verdict.inconclusive,
            is_damaged: verdict.is_damaged,
            remarks: closing,
            description,
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.findings.iter().try_for_each(|finding| writeln!(formatter, "{finding}"))?;
        formatter.write_str(&self.remarks.join("\n"))
    }
}

impl Finding {
    fn new(finding: &findings::Finding) -> Self {
        Self {
            name: finding.info.name,
            severity: match finding.severity {
                findings::Severity::Note => Severity::Note,
                findings::Severity::Warning => Severity::Warning,
                findings::Severity::Error => Severity::Error,
            },
            headline: finding.headline.clone(),
            summary: finding.summary.clone(),
            advice: finding.remedy(),
            is_inferred: matches!(finding.basis, Basis::Inferred),
            caused_by: finding.caused_by,
            filter: finding.filter.clone(),
            messages: finding.messages(),
            packets: finding.packets.iter().map(|mark| mark.packet).collect(),
            text: diagnostic(finding, &super::SCHEMAS),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}
