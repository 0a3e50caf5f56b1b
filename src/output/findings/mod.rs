//! Writes findings: as text, or for programs and services.

mod baseline;
mod documents;
mod live;
mod text;

use std::cell::Cell;
use std::io::{self, Write};
use std::path::PathBuf;

use clap::ValueEnum;

pub(crate) use self::baseline::Baseline;
pub(crate) use self::live::watch;
pub(crate) use self::text::{explain, list};
use super::format::FormatOptions;
use crate::files::Output;
use crate::pipeline::{self, Input, Summary};
use crate::query::findings::{Checker, Finding, Severity, Thresholds};

/// Output formats of `check`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum CheckFormat {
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
}

/// What to check, and how to write it.
#[derive(Debug)]
pub(crate) struct CheckOptions {
    pub(crate) format: CheckFormat,
    pub(crate) thresholds: Thresholds,
    pub(crate) baseline: Baseline,
    /// Write all findings, instead of what fits on a screen.
    pub(crate) all: bool,
    /// Lines of the screen.
    pub(crate) height: usize,
    /// Name of the capture.
    pub(crate) source: PathBuf,
    /// Set to the highest severity that was found.
    pub(crate) worst: Cell<Option<Severity>>,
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
}

/// What was examined, and what is healthy, as sentences.
pub(crate) fn closing(checker: &Checker<'_>, findings: &[Finding], is_limited: bool) -> Vec<String> {
    text::closing(&Results { findings: findings.to_vec(), known: 0, is_limited, checker })
}

/// Reads messages and writes what is wrong with them.
pub(crate) fn write<'p>(
    input: Input<'_, 'p>,
    check: &CheckOptions,
    options: &FormatOptions<'p>,
    out: &mut Output,
) -> io::Result<Summary> {
    let decoding = options.decoding;
    let is_filtered = input.is_filtered();
    let mut checker = Checker::new(decoding.catalog, check.thresholds.clone(), decoding.show_secrets, is_filtered);
    let summary = pipeline::run(input, &mut checker, out)?;
    let (all, is_limited) = checker.findings();
    let count = all.len();
    let findings: Vec<Finding> = all.into_iter().filter(|finding| !check.baseline.has(finding)).collect();
    check.worst.set(findings.iter().map(|finding| finding.severity).max());
    let results = Results { known: count - findings.len(), findings, is_limited, checker: &checker };
    let text = match check.format {
        CheckFormat::Text => text::page(&results, check, options),
        CheckFormat::Json => documents::json(&results.findings),
        CheckFormat::Sarif => documents::sarif(&results.findings, &check.source),
        CheckFormat::Junit => documents::junit(&results.findings, checker.examined.messages > 0),
        CheckFormat::Markdown => documents::markdown(&results.findings, &text::closing(&results)),
    };
    out.write_all(text.as_bytes())?;
    Ok(summary)
}
