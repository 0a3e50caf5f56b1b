//! `kafkascope proxy -- COMMAND`: runs a client through the proxy, and reports on it when it has ended.

use std::cell::Cell;
use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;
use std::{panic, thread};

use anyhow::{Context as _, bail};
use kafkascope_base::threads;
use kafkascope_base::units;
use kafkascope_findings::{Severity, Thresholds};
use kafkascope_formats::format::FormatOptions;
use kafkascope_os::process;
use kafkascope_pages::html::Contents;
use kafkascope_proxy::client_config::{ClientConfig, Redirect};
use kafkascope_proxy::command::{ClientCommand, Redirected};
use kafkascope_proxy::tap::Feed;
use kafkascope_report::describe::Scope;
use kafkascope_report::findings::{self, Baseline, CheckFormat, CheckOptions, CheckOutcome, Only, Reporter};
use kafkascope_report::preparation::Preparation;
use kafkascope_traffic::capture::{Captures, Reread};

use super::child::{self, Signals};
use super::readiness::{self, Readiness};
use super::running::{self, Started, printing_notes};
use crate::cli::args::ProxyArgs;
use crate::cli::context::Context;
use crate::cli::exit::{self, End};
use crate::cli::reading::{self, FormatTraits};
use crate::cli::recording::{DEFAULT_BACKLOG, Recording};
use crate::cli::terminal::log;
use crate::cli::{check, interruption};

/// Timeout for forwarding data after the command exits. Only reached if a child process keeps a connection open.
const LAST_BYTES: Duration = Duration::from_secs(2);
const REMEDY: &str = "the command has to take its brokers from its arguments, a file that they name, or \
                      KAFKA_BOOTSTRAP_SERVERS";

pub(super) fn run(
    arguments: &ProxyArgs,
    client: &ClientCommand,
    config: ClientConfig,
    context: &Context,
) -> anyhow::Result<End> {
    if context.input.count.is_some() {
        bail!("--count can't be used with a command: the proxy runs for as long as the command does");
    }
    let report = Report::prepare(arguments, context)?;
    let recording = Recording::prepare(&arguments.session, context)?;
    let protocol = config.connector.has_tls().then(|| config.local_protocol());
    let Started { proxy, tap, mut feed, warnings, mut readiness } = running::start(arguments, config, context)?;
    for warning in &warnings {
        log(warning);
    }
    // Before -w creates or replaces a file.
    if let Some(program) = arguments.command.first().filter(|program| child::is_missing(program)) {
        bail!("cannot run {}: no such program", program.display());
    }
    wait_for_broker(&mut readiness, arguments.wait, context)?;
    drop(readiness);
    running::record(&mut feed, recording.as_ref(), context)?;

    // Catch signals first, so that the copies are always removed.
    let mut signals = Signals::catch().context("cannot handle signals")?;
    let redirected = client.redirect(&Redirect { bootstrap: proxy.address.to_string(), protocol }, proxy.brokers());
    let Redirected { mut command, folder, warnings } =
        redirected.context("cannot write a temporary copy of the settings")?;
    for warning in warnings {
        log(&format!("warning: {warning}"));
    }
    kafkascope_os::process::restore_environment(&mut command);
    let mut child = command.spawn().with_context(|| format!("cannot run {}", command.get_program().display()))?;
    // Only now, because the command would inherit it.
    process::raise_file_limit();
    let notes = tap.notes();
    readiness::expect_client(&proxy, tap.notes(), REMEDY.to_owned());

    let (status, outcome) = thread::scope(|scope| {
        let reporting = threads::spawn_scoped(scope, || {
            process::lower_priority();
            report.write(feed, recording.as_ref(), context)
        });
        let wait = || {
            let status = signals.wait(&mut child);
            drop(folder);
            let handled = interruption::handle_signals(None);
            proxy.wait_until_idle(LAST_BYTES);
            handled.and(status.context("cannot wait for the command"))
        };
        // The report only ends with the tap.
        let status = threads::catch(|| printing_notes(&notes, wait)).unwrap_or_else(|refused| Err(refused.into()));
        tap.end();
        (status, reporting.join().unwrap_or_else(|cause| panic::resume_unwind(cause)))
    });
    if let Some(recording) = &recording {
        recording.relay.wait();
        recording.note_topics();
    }
    for note in notes.take() {
        log(&note);
    }
    if !proxy.has_had_client() {
        log(&format!("no client has connected to the proxy; {REMEDY}"));
    }
    let own = outcome.and_then(|outcome| arguments.fail_on.map_or(Ok(End::Done), |level| outcome.judge(level)));
    let own = own.and_then(|end| exit::check_recording(&notes).map(|()| end));
    let status = status?;
    if status.success() {
        return own;
    }
    if let Err(error) = own {
        log(&format!("{error:#}"));
    }
    Ok(child::end(status))
}

/// After the limit, the command is started anyway: it may be what starts the brokers.
fn wait_for_broker(readiness: &mut Readiness, limit: Duration, context: &Context) -> anyhow::Result<()> {
    if let Some(text) = readiness.waiting() {
        log(&text);
    }
    readiness.wait(limit)?;
    if let Ok(broker) = &readiness.broker {
        context.terminal.note(&format!("the proxy is ready: {broker} answers"));
    } else {
        let time = units::duration(limit.as_nanos().try_into().unwrap_or(i64::MAX));
        log(&format!("no broker has answered within {time} (--wait); the command is started anyway"));
    }
    Ok(())
}

/// The description and the findings, with options that are valid.
struct Report {
    thresholds: Thresholds,
    baseline: Baseline,
    only: Only,
    all: bool,
    preparation: Preparation<'static>,
}

/// What `--fail-on` needs to know.
struct Outcome {
    verdict: Option<CheckOutcome>,
    drops: u64,
}

impl Report {
    fn prepare(arguments: &ProxyArgs, context: &Context) -> anyhow::Result<Self> {
        // Otherwise, a wrong path would only show after the command.
        context.output.check_writable()?;
        let preparation = reading::prepare(traits(), context)?;
        let baseline = check::baseline(arguments.session.baseline.as_deref())?;
        Ok(Self {
            thresholds: context.input.settings.config.thresholds.clone(),
            baseline,
            only: check::only(&arguments.session.only)?,
            all: arguments.all,
            preparation,
        })
    }

    /// Reads the traffic until its end, and then writes to standard error or `-o`.
    fn write(self, feed: Feed, recording: Option<&Recording>, context: &Context) -> anyhow::Result<Outcome> {
        let check = CheckOptions {
            format: CheckFormat::Text,
            thresholds: self.thresholds,
            baseline: self.baseline,
            all: self.all || self.only.is_given(),
            only: self.only,
            scope: Scope::default(),
            reporter: Reporter::Proxy,
            height: check::HEIGHT,
            source: PathBuf::new(),
            subject: context.input.subject(),
            contents: Contents::Hidden,
            verdict: Cell::new(None),
        };
        let drops = Cell::new(0);
        let format: reading::Write<'_> = &|input, options, out| {
            let is_terminal = context.terminal.stderr.is_terminal() && !context.output.is_named();
            let options = FormatOptions {
                width: options.width.filter(|_| is_terminal),
                color: options.color && (is_terminal || !context.terminal.stdout.is_terminal()),
                ..options.clone()
            };
            let mut text = Vec::new();
            let omissions = input.omissions();
            let mut summary = findings::write(input, &check, &options, &mut text)?;
            if let Some(recording) = recording {
                recording.count_skipped(&mut summary);
                recording.note_filter(omissions.as_deref());
            }
            drops.set(summary.drops);
            let written = if context.output.is_named() { out.write_all(&text) } else { io::stderr().write_all(&text) };
            // The exit code must not depend on whether the report is read.
            written.or_else(|error| if error.kind() == io::ErrorKind::BrokenPipe { Ok(()) } else { Err(error) })?;
            Ok(summary)
        };
        let mut captures = Captures::new();
        match recording {
            Some(recording) => captures.add_live("proxy", recording.relay.start(feed, DEFAULT_BACKLOG), Reread::No)?,
            None => captures.add_live("proxy", feed, Reread::No)?,
        }
        match reading::write(captures, self.preparation, traits(), format, context) {
            Err(error) if !exit::is_broken_pipe(&error) => Err(error),
            _ => Ok(Outcome { verdict: check.verdict.get(), drops: drops.get() }),
        }
    }
}

fn traits() -> FormatTraits {
    FormatTraits { stays_in_memory: true, ..FormatTraits::report() }
}

impl Outcome {
    fn judge(&self, level: Severity) -> anyhow::Result<End> {
        let end = check::judge(self.verdict, level)?;
        if end != End::Found && self.drops > 0 {
            let packets = units::counted(self.drops, "packet was", "packets were");
            bail!("--fail-on cannot judge this capture: {packets} forwarded, but not examined");
        }
        Ok(end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_traffic_never_passes() {
        let judge = |worst, drops| {
            let verdict = Some(CheckOutcome { worst, inconclusive: None, is_damaged: false });
            Outcome { verdict, drops }.judge(Severity::Warning).ok()
        };
        assert_eq!(judge(Some(Severity::Note), 0), Some(End::Done));
        assert_eq!(judge(Some(Severity::Note), 1), None);
        assert_eq!(judge(Some(Severity::Error), 1), Some(End::Found));
    }
}
