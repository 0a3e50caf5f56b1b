//! `kafkascope schema fetch`: saves the schemas of a registry.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::bail;

use crate::cli::args::{Common, FetchArgs};
use crate::cli::common::{self, End};
use crate::cli::values;
use crate::registry::download::Download;
use crate::registry::{Limits, Location};

/// Number of skipped schemas that are named.
const MAX_NAMED: usize = 10;

pub(super) fn run(arguments: &FetchArgs, common: &Common) -> anyhow::Result<End> {
    let settings = values::settings(arguments.config.as_deref(), common)?;
    let configured = settings.registry.as_ref().map(|setting| &setting.value);
    let Some(Location::Url(url)) = arguments.url.as_ref().or(configured) else {
        bail!("expected the URL of a schema registry, such as https://registry.example.com");
    };
    let client = values::client(url, arguments.registry_ca.as_deref(), &settings, Limits::DOWNLOAD)?;
    common::handle_signals(None)?;
    let mut output = common::output(common, false)?;
    let count = Arc::new(AtomicUsize::new(0));
    let shown = Arc::clone(&count);
    let progress = common::progress(common, move || format!("fetching schemas: {}", shown.load(Ordering::Relaxed)));
    let download = Download::run(&client, &count).map_err(anyhow::Error::msg)?;
    drop(progress);
    let (saved, skipped) = (download.len(), download.skipped.len());
    for problem in download.skipped.iter().take(MAX_NAMED) {
        common::log(&format!("skipped: {problem}"));
    }
    if saved == 0 && skipped > 0 {
        bail!("the registry returned none of its schemas");
    }
    output.write_all(download.to_json().as_bytes())?;
    output.publish()?;
    let summary = format!("saved {saved} schema version{}", if saved == 1 { "" } else { "s" });
    if skipped > 0 {
        common::log(&format!("{summary}; skipped {skipped}"));
        return Ok(End::Damaged);
    }
    common::note(&summary, common);
    Ok(End::Done)
}
