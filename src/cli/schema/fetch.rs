//! `kafkascope schema fetch`: saves the schemas of a registry.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::bail;
use kafkascope_config::registry::Location;

use crate::cli::args::FetchArgs;
use crate::cli::context::Context;
use crate::cli::exit::End;
use crate::cli::terminal::log;
use crate::cli::{interruption, values};
use crate::registry::Limits;
use crate::registry::download::Download;

/// Number of skipped schemas that are named.
const MAX_NAMED: usize = 10;
const UNLISTED_HINT: &str = "tip: Apicurio lists one group, and before 3.2 at most apicurio.ccompat.max-subjects \
                             artifacts; raise that setting, or use the URL with --registry";

pub(super) fn run(arguments: &FetchArgs, context: &Context) -> anyhow::Result<End> {
    let settings = &context.input.settings.values;
    let configured = settings.registry.as_ref().map(|setting| &setting.value);
    let Some(Location::Url(url)) = arguments.url.as_ref().or(configured) else {
        bail!("expected the URL of a schema registry, such as https://registry.example.com");
    };
    let client = values::client(url, arguments.registry_ca.as_deref(), settings, Limits::DOWNLOAD)?;
    interruption::handle_signals(None)?;
    let mut output = context.output.open()?;
    let count = Arc::new(AtomicUsize::new(0));
    let shown = Arc::clone(&count);
    let progress = context.terminal.progress(move || format!("fetching schemas: {}", shown.load(Ordering::Relaxed)));
    let download = Download::run(&client, &count).map_err(anyhow::Error::msg)?;
    drop(progress);
    let (saved, skipped) = (download.len(), download.skipped.len());
    for problem in download.skipped.iter().take(MAX_NAMED) {
        log(&format!("skipped: {problem}"));
    }
    if let Some(unlisted) = &download.unlisted {
        log(&format!("incomplete: {unlisted}\n{UNLISTED_HINT}"));
    }
    let is_incomplete = skipped > 0 || download.unlisted.is_some();
    if saved == 0 && is_incomplete {
        bail!("the registry returned none of its schemas");
    }
    output.write_all(download.to_json().as_bytes())?;
    output.publish()?;
    let summary = format!("saved {saved} schema version{}", if saved == 1 { "" } else { "s" });
    if is_incomplete {
        log(&if skipped > 0 { format!("{summary}; skipped {skipped}") } else { summary });
        return Ok(End::Damaged);
    }
    context.terminal.note(&summary);
    Ok(End::Done)
}
