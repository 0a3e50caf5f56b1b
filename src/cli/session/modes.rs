//! What `live` and `proxy` print. Apart from `--check` and `--describe`, each mode is another command.

use anyhow::bail;
use kafkascope_formats::ndjson;
use kafkascope_report::findings::Watching;
use kafkascope_report::{describe, events};

use crate::cli::args::{Command, SessionArgs};
use crate::cli::context::Context;
use crate::cli::reading::{FormatTraits, Printer};
use crate::cli::recording::{self, Recording};
use crate::cli::{check, export, list};

pub(super) fn printer(
    arguments: &SessionArgs,
    recording: Option<&Recording>,
    context: &Context,
) -> anyhow::Result<Printer> {
    check_formats(arguments)?;
    match arguments.command() {
        // Unlike the command, a session prints them as they happen.
        Some(Command::List(list)) if list.events => Ok(Printer::browsed(&events::FORMAT)),
        Some(Command::List(list)) => list::printer(&list, context),
        Some(Command::Records(records)) => list::records(&records, context),
        Some(Command::Export(export)) => export::printer(&export, context),
        _ => repeated_report(arguments, recording.cloned(), context),
    }
}

/// The commands refuse these too, but would name options that a session doesn't have.
fn check_formats(arguments: &SessionArgs) -> anyhow::Result<()> {
    let has_fields = !arguments.fields.is_empty();
    match arguments.export {
        Some(format) if format.name != ndjson::FORMAT.name && (arguments.records || has_fields) => {
            let what = if arguments.records { "records" } else { "fields" };
            bail!("{what} can't be written as {}; use --export without a format", format.name)
        }
        None if has_fields && arguments.exchanges => {
            bail!("the fields of exchanges are a table; add --export")
        }
        _ => Ok(()),
    }
}

fn repeated_report(
    arguments: &SessionArgs,
    recording: Option<Recording>,
    context: &Context,
) -> anyhow::Result<Printer> {
    let traits = FormatTraits::default();
    let thresholds = context.input.settings.config.thresholds.clone();
    if arguments.describe {
        return Ok(Printer::new(traits, move |input, options, out| describe::watch(input, &thresholds, options, out)));
    }
    let only = check::only(&arguments.only)?;
    let watching = Watching { thresholds, only, baseline: check::baseline(arguments.baseline.as_deref())? };
    Ok(Printer::new(traits, move |input, options, out| {
        recording::watch(recording.as_ref(), &watching, input, options, out)
    }))
}
