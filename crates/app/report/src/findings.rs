//! Writes findings: as text, or for programs and services.

mod documents;
mod html;
mod json;
mod live;
mod owned;
mod text;

use std::cell::Cell;
use std::io::{self, Write};
use std::path::PathBuf;

use clap::ValueEnum;
use kafkascope_findings::{Area, Checked, Finding, Thresholds, check_scene};
use kafkascope_formats::document::markdown;
use kafkascope_formats::format::FormatOptions;
use kafkascope_index::Replay;
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_models::scene::Scene;
use kafkascope_models::stats::Intervals;
use kafkascope_pages::html::{Contents, Subject};
use kafkascope_pipeline::{self as pipeline, Input, Summary};

pub use self::live::{Alert, Key, News, QUIET, Round, Watching, uncited, watch};
pub use self::owned::{Examination, diagnostic, examine};
pub use self::text::{explain, list};
use crate::describe::{self, Facts, Scope};
use crate::verdict::Results;
pub use crate::verdict::{Baseline, CheckOutcome, Only, similar_findings};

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

/// The command that writes a report. The texts of all but `check` start with the description, as `describe` prints it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reporter {
    Check,
    Proxy,
    /// `--keep-on`, beside the packets that it has kept.
    Recorder,
}

impl Reporter {
    /// Whether a finding is shown however long the report gets. Without `-w`, the proxy's traffic can't be checked again.
    fn always_shows(self, finding: &Finding) -> bool {
        self == Self::Proxy && finding.info.area == Area::Protocol
    }
}

/// What to check, and how to write it.
#[derive(Debug)]
pub struct CheckOptions {
    pub format: CheckFormat,
    pub thresholds: Thresholds,
    pub baseline: Baseline,
    pub only: Only,
    pub scope: Scope,
    /// Write all findings, instead of what fits on a screen.
    pub all: bool,
    pub reporter: Reporter,
    /// Lines of the screen.
    pub height: usize,
    /// Name of the capture.
    pub source: PathBuf,
    pub subject: Subject,
    /// Whether a web page shows the contents of records.
    pub contents: Contents,
    /// Set before the report is written, which may fail.
    pub verdict: Cell<Option<CheckOutcome>>,
}

/// What was examined, and the verdict, as sentences.
pub fn closing(analysis: &Analysis<'_>, checked: &Checked, summary: &Summary) -> Vec<String> {
    Results::new(analysis, checked, summary, &Only::default()).closing()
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
    let mut analysis = Analysis::of_input(&input, decoding, Needs::FINDINGS);
    if check.format == CheckFormat::Html {
        analysis = analysis.with_statistics(Intervals::adaptive());
    }
    let mut summary = pipeline::run_relayed(input, &mut analysis)?;
    let text = Scene::with(analysis.models(), analysis.catalog(), analysis.filter(), |scene| {
        let checked = &check_scene(scene, &check.thresholds);
        summary.limits.extend(analysis.limits().into_iter().chain(checked.limit));
        let mut facts = Facts::new(scene, &check.scope, &summary);
        let results = facts.narrow(Results::new(&analysis, checked, &summary, &check.only).without(&check.baseline));
        check.verdict.set(Some(results.gate()));
        io::Result::Ok(match check.format {
            CheckFormat::Text if check.reporter != Reporter::Check => {
                format!("{}\n{}", describe::text(&facts, options), text::page(&results, &facts, check, options))
            }
            CheckFormat::Text => text::page(&results, &facts, check, options),
            CheckFormat::Json => json::array(&results.findings, analysis.filtering()).into_text(),
            CheckFormat::Sarif => documents::sarif(&results, &check.source),
            CheckFormat::Junit => documents::junit(&results),
            CheckFormat::Markdown => markdown::write(&documents::list(&results)),
            CheckFormat::Html => {
                html::report(&results, &facts, &replay.ok_or(io::ErrorKind::NotSeekable)?, check, options)?
            }
        })
    })?;
    out.write_all(text.as_bytes())?;
    Ok(summary)
}
