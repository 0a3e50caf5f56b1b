//! Writes findings: as text, or for programs and services.

mod baseline;
mod documents;
mod html;
mod live;
mod only;
mod text;

use std::cell::{Cell, OnceCell};
use std::io::{self, Write};
use std::path::PathBuf;

use clap::ValueEnum;
use kafkascope_analysis::analysis::Analysis;
use kafkascope_analysis::pipeline::{self, Input, Replay, Summary};
use kafkascope_base::units;
use kafkascope_findings::{Checked, Finding, Severity, Thresholds};
use kafkascope_models::observation::Needs;
use kafkascope_models::stats::Intervals;
use kafkascope_query::filter::Matcher;

pub use self::baseline::Baseline;
pub use self::live::{Alert, Key, News, QUIET, Round, Watching, uncited, watch};
pub use self::only::Only;
pub use self::text::{explain, list};
use super::describe;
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
    pub only: Only,
    /// Write all findings, instead of what fits on a screen.
    pub all: bool,
    /// Text starts with the description, as `describe` prints it.
    pub is_described: bool,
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
    only: &'c Only,
    checked: &'c Checked,
    analysis: &'c Analysis<'p>,
    summary: &'c Summary,
    highlights: OnceCell<Vec<String>>,
}

impl Results<'_, '_> {
    /// Why finding nothing would mean nothing.
    fn inconclusive(&self) -> Option<&'static str> {
        let coverage = &self.analysis.models().coverage;
        let examined = &coverage.selected;
        if examined.messages == 0 && examined.forwarded > 0 {
            Some("the filter matches only copies that a proxy has forwarded")
        } else if examined.messages == 0 {
            Some(if self.summary.messages.messages == 0 {
                "no Kafka messages"
            } else {
                "no message matches the filter"
            })
        } else if self.summary.is_one_way() {
            Some("only one direction was captured")
        } else if coverage.asked > 0 && coverage.answered == 0 && !coverage.has_range() {
            Some("no request has a response")
        } else if self.checked.unexamined.lacks_schemas
            && self.only.infos().iter().any(|it| it.name == "undecodable-record")
        {
            Some("the schemas of half of the keys and values or more aren't available")
        } else {
            // A short snap length leaves only the smallest messages.
            (examined.undecoded * 2 >= examined.messages)
                .then_some("half of the messages or more are truncated or can't be decoded")
        }
    }

    /// The facts that stand out most, if there is no warning.
    fn highlights(&self) -> &[String] {
        self.highlights.get_or_init(|| {
            let is_quiet = self.checked.findings.iter().all(|finding| finding.severity == Severity::Note);
            if is_quiet && !self.only.is_given() && self.inconclusive().is_none() {
                describe::highlights(self.analysis, self.summary)
            } else {
                Vec::new()
            }
        })
    }

    /// [`text::closing`] after the highlights, for formats that don't set them apart.
    fn conclusion(&self) -> Vec<String> {
        let mut lines = self.highlights().to_vec();
        lines.extend(
            (!lines.is_empty()).then(|| "These facts stand out; kafkascope describe has the others".to_owned()),
        );
        [lines, text::closing(self)].concat()
    }

    /// What couldn't be examined, as sentences.
    fn caveats(&self) -> Vec<String> {
        let (mut lines, mut missing) = (Vec::new(), self.summary.missing());
        let undecoded = self.analysis.models().coverage.selected.undecoded;
        // Otherwise it would only repeat the number of truncated messages.
        if undecoded > 0 && undecoded != self.summary.messages.truncated {
            missing.push(units::counted(undecoded, "message not fully decoded", "messages not fully decoded"));
        }
        missing.extend(self.checked.unexamined.texts.iter().cloned());
        if !missing.is_empty() {
            lines.push(format!("Incomplete: {}", missing.join(", ")));
        }
        lines.extend(self.analysis.models().names.inference_note());
        if !self.summary.limits.is_empty() {
            let text = "There may be more: to examine less at a time, use --from and --to, or a slice";
            lines.push(text.to_owned());
        }
        lines
    }
}

/// Said in place of results if a filter matches nothing else than the second legs of proxies.
pub(crate) const ONLY_FORWARDED: &str =
    "The filter matches only copies that a proxy has forwarded, which don't count; select the proxy's address instead";

/// What was examined, and what is healthy, as sentences.
pub fn closing(analysis: &Analysis<'_>, checked: &Checked, summary: &Summary) -> Vec<String> {
    let (findings, only) = (checked.findings.clone(), &Only::default());
    Results { findings, known: 0, only, checked, analysis, summary, highlights: OnceCell::new() }.conclusion()
}

/// Reads messages and writes what is wrong with them.
pub fn write<'p>(
    input: Input<'_, 'p>,
    check: &CheckOptions,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let decoding = options.decoding;

    let replay = match &input {
        Input::Captures(input) if check.format == CheckFormat::Html => Some(Replay::new(input)),
        _ => None,
    };
    let mut analysis = Analysis::new(decoding, Needs::FINDINGS, input.filter().map(Matcher::filter));
    if check.format == CheckFormat::Html {
        analysis = analysis.with_statistics(Intervals::adaptive());
    }
    let mut summary = pipeline::run_relayed(input, &mut analysis)?;
    let checked = &kafkascope_findings::check(&analysis, &check.thresholds);
    summary.limits.extend(analysis.limits().into_iter().chain(checked.limit));
    let only = &check.only;
    let findings = only.select(check.baseline.remove_from(&checked.findings));
    let known = checked.findings.iter().filter(|finding| only.has(finding.info)).count() - findings.len();
    let results =
        Results { findings, known, only, checked, analysis: &analysis, summary: &summary, highlights: OnceCell::new() };
    check.verdict.set(Some(Verdict {
        worst: results.findings.iter().map(|finding| finding.severity).max(),
        inconclusive: results.inconclusive(),
        is_damaged: summary.input_errors > 0,
    }));
    let text = match check.format {
        CheckFormat::Text if check.is_described => {
            format!("{}\n{}", describe::text(&analysis, &summary, options), text::page(&results, check, options))
        }
        CheckFormat::Text => text::page(&results, check, options),
        CheckFormat::Json => documents::json(&results.findings),
        CheckFormat::Sarif => documents::sarif(&results, &check.source),
        CheckFormat::Junit => documents::junit(&results),
        CheckFormat::Markdown => documents::markdown(&results.findings, &results.conclusion()),
        CheckFormat::Html => html::report(&results, &replay.ok_or(io::ErrorKind::NotSeekable)?, check, options)?,
    };
    out.write_all(text.as_bytes())?;
    Ok(summary)
}
