//! Writes findings: as text, or for programs and services.

mod baseline;
mod documents;
mod html;
mod live;
mod text;

use std::cell::Cell;
use std::io::{self, Write};
use std::path::PathBuf;

use clap::ValueEnum;
use kafkascope_analysis::findings::{Checker, Finding, Severity, Thresholds};
use kafkascope_analysis::pipeline::{self, Input, Replay, Summary};
use kafkascope_base::units;

pub use self::baseline::Baseline;
pub use self::live::watch;
pub use self::text::{explain, list};
use super::format::FormatOptions;
use super::html::{Contents, Subject};

/// Output formats of `check`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum CheckFormat {
    /// One paragraph per finding
    Text,
    /// One object per finding
    Json,
    /// For code scanning services
    Sarif,
    /// For test reports of CI systems
    Junit,
    /// For issues and pull requests
    Markdown,
    /// A web page with evidence, a timeline and tables
    Html,
}

/// What to check, and how to write it.
#[derive(Debug)]
pub struct CheckOptions {
    pub format: CheckFormat,
    pub thresholds: Thresholds,
    pub baseline: Baseline,
    /// Write all findings, instead of what fits on a screen.
    pub all: bool,
    /// Lines of the screen.
    pub height: usize,
    /// Name of the capture.
    pub source: PathBuf,
    pub subject: Subject,
    /// Of the records in a web page.
    pub contents: Contents,
    /// Set before the report is written, which may fail.
    pub verdict: Cell<Option<Verdict>>,
}

/// What decides whether a capture passes `--fail-on`.
#[derive(Debug, Clone, Copy)]
pub struct Verdict {
    /// The highest severity that was found.
    pub worst: Option<Severity>,
    /// Why finding nothing would mean nothing.
    pub inconclusive: Option<&'static str>,
    pub is_damaged: bool,
}

/// What was examined and found.
#[derive(Debug)]
struct Results<'c, 'p> {
    findings: Vec<Finding>,
    /// Findings of the baseline, which are left out.
    known: usize,
    /// A limit was reached, so there may be more.
    is_limited: bool,
    checker: &'c Checker<'p>,
    summary: &'c Summary,
}

impl Results<'_, '_> {
    /// Why finding nothing would mean nothing.
    fn inconclusive(&self) -> Option<&'static str> {
        let examined = self.checker.examined();
        if examined.messages == 0 {
            Some(if self.summary.messages.messages == 0 {
                "no Kafka messages"
            } else {
                "no message matches the filter"
            })
        } else if self.summary.is_one_way() {
            Some("only one direction was captured")
        } else if examined.asked > 0 && examined.answered == 0 && !self.checker.examined().is_filtered {
            Some("no request has a response")
        } else if self.checker.unexamined().lacks_schemas {
            Some("the schemas of half of the keys and values or more aren't available")
        } else {
            // A short snap length leaves only the smallest messages.
            (examined.undecoded * 2 >= examined.messages)
                .then_some("half of the messages or more are truncated or can't be decoded")
        }
    }

    /// What couldn't be examined, as sentences.
    fn caveats(&self) -> Vec<String> {
        let (mut lines, mut missing) = (Vec::new(), self.summary.missing());
        let undecoded = self.checker.examined().undecoded;
        // Otherwise it would only repeat the number of truncated messages.
        if undecoded > 0 && undecoded != self.summary.messages.truncated {
            missing.push(units::counted(undecoded, "message not fully decoded", "messages not fully decoded"));
        }
        missing.extend(self.checker.unexamined().texts);
        if !missing.is_empty() {
            lines.push(format!("Incomplete: {}", missing.join(", ")));
        }
        if self.is_limited {
            let text = "There may be more: not all clients, topics or groups were tracked; use -f to examine fewer";
            lines.push(text.to_owned());
        }
        lines
    }
}

/// What was examined, and what is healthy, as sentences.
pub fn closing(checker: &Checker<'_>, findings: &[Finding], is_limited: bool, summary: &Summary) -> Vec<String> {
    text::closing(&Results { findings: findings.to_vec(), known: 0, is_limited, checker, summary })
}

/// Reads messages and writes what is wrong with them.
pub fn write<'p>(
    input: Input<'_, 'p>,
    check: &CheckOptions,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let decoding = options.decoding;
    let is_filtered = input.is_filtered();
    let replay = match &input {
        Input::Captures(input) if check.format == CheckFormat::Html => Some(Replay::new(input, decoding)),
        _ => None,
    };
    let mut checker = Checker::new(decoding.catalog, check.thresholds.clone(), decoding.show_secrets, is_filtered)
        .with_values(decoding);
    let summary = pipeline::run_relayed(input, &mut checker)?;
    let (all, is_limited) = checker.findings();
    let count = all.len();
    let findings: Vec<Finding> = check.baseline.remove_from(&all);
    let results = Results { known: count - findings.len(), findings, is_limited, checker: &checker, summary: &summary };
    check.verdict.set(Some(Verdict {
        worst: results.findings.iter().map(|finding| finding.severity).max(),
        inconclusive: results.inconclusive(),
        is_damaged: summary.input_errors > 0,
    }));
    let text = match check.format {
        CheckFormat::Text => text::page(&results, check, options),
        CheckFormat::Json => documents::json(&results.findings),
        CheckFormat::Sarif => documents::sarif(&results, &check.source),
        CheckFormat::Junit => documents::junit(&results),
        CheckFormat::Markdown => documents::markdown(&results.findings, &text::closing(&results)),
        CheckFormat::Html => html::report(&results, &replay.ok_or(io::ErrorKind::NotSeekable)?, check, options)?,
    };
    out.write_all(text.as_bytes())?;
    Ok(summary)
}
