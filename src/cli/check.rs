//! `kafkascope check`: what is wrong in a capture.

use std::cell::Cell;
use std::path::Path;

use anyhow::{Context as _, bail};
use kafkascope_base::small_file;
use kafkascope_findings::{Severity, infos};
use kafkascope_pages::html::Contents;
use kafkascope_report::findings::{self, Baseline, CheckFormat, CheckOptions, CheckOutcome, Only, Reporter};

use super::args::CheckArgs;
use super::context::Context;
use super::exit::{self, End};
use super::reading::{self, FormatTraits};

/// Lines of a screen, for files and pipes.
pub(super) const HEIGHT: usize = 40;

pub(super) fn run(arguments: &CheckArgs, context: &Context) -> anyhow::Result<End> {
    if arguments.list {
        return context.output.print(&findings::list());
    }
    let mut thresholds = context.input.settings.config.thresholds.clone();
    for (name, number) in &arguments.set {
        thresholds.set(name, *number).map_err(anyhow::Error::msg)?;
    }
    if let Some(name) = &arguments.explain {
        let Some(text) = findings::explain(name, &thresholds, context.output.style.text_width()) else {
            let names: Vec<&str> = infos().iter().map(|info| info.name).collect();
            bail!("unknown finding '{name}'{}", findings::similar_findings(name, &names));
        };
        return context.output.print(&text);
    }
    let is_page = arguments.format == CheckFormat::Html;
    if arguments.show_records && !is_page {
        bail!("--show-records needs --format html; other formats have no records");
    }
    if is_page && context.input.follow {
        bail!("a web page needs a complete capture; --follow can't be used");
    }
    let check = CheckOptions {
        format: arguments.format,
        thresholds,
        baseline: baseline(arguments.baseline.as_deref())?,
        only: only(&arguments.only)?,
        scope: arguments.scope.scope(),
        all: arguments.all,
        reporter: Reporter::Check,
        height: context.output.style.device.height().unwrap_or(HEIGHT),
        source: context.input.names().first().cloned().unwrap_or_default(),
        subject: context.input.subject(),
        contents: if arguments.show_records { Contents::Shown } else { Contents::Hidden },
        verdict: Cell::new(None),
    };
    let outcome = reading::read_as(
        FormatTraits {
            is_whole: is_page,
            rereads: is_page,
            notes_inferences: arguments.format == CheckFormat::Text || is_page,
            ..FormatTraits::report()
        },
        &|input, options, out| findings::write(input, &check, options, out),
        context,
    );
    let Some(level) = arguments.fail_on else { return outcome };
    // The exit code must not depend on whether the report is read, as in `check | head`.
    if outcome.as_ref().is_err_and(|error| !exit::is_broken_pipe(error)) {
        return outcome;
    }
    Ok(judge(check.verdict.get(), level)?.or(outcome.ok()))
}

/// The result of `--fail-on`.
///
/// A capture can't be judged if no message matches the filter, only one direction was captured, or there is no
/// response. The same applies if at least half of the messages can't be decoded, or half of the keys and values lack
/// their schema.
pub(super) fn judge(verdict: Option<CheckOutcome>, level: Severity) -> anyhow::Result<End> {
    let verdict = verdict.context("the capture wasn't examined")?;
    match verdict.inconclusive {
        _ if verdict.worst >= Some(level) => Ok(End::Found),
        _ if verdict.is_damaged => Ok(End::Damaged),
        Some(reason) => bail!("--fail-on cannot judge this capture: {reason}"),
        None => Ok(End::Done),
    }
}

pub(super) fn only(names: &[String]) -> anyhow::Result<Only> {
    Only::new(names).map_err(anyhow::Error::msg)
}

/// The findings that `--baseline` names.
pub(super) fn baseline(path: Option<&Path>) -> anyhow::Result<Baseline> {
    let Some(path) = path else { return Ok(Baseline::default()) };
    let text = small_file::read_text(path).map_err(anyhow::Error::from);
    let baseline = text.and_then(|text| Baseline::parse(&text).map_err(anyhow::Error::msg));
    baseline.with_context(|| format!("cannot read the baseline {}", path.display()))
}
