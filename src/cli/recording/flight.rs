//! `--keep-on`: the flight recorder. Follows the findings, and keeps the files of the ring around each incident.
//!
//! It takes about 80 MB on 20 minutes of traffic from the lab (`--seed 4`). Memory also levels off if clients keep
//! changing, because the analysis forgets those that are older than ten minutes (`benches/memory.py PROGRAM recorder`).

use std::io::{self, ErrorKind, Write};
use std::ops::RangeInclusive;
use std::panic;
use std::path::{Path, PathBuf};
use std::thread::{Scope, ScopedJoinHandle};

use kafkascope_base::text::sanitize;
use kafkascope_base::threads;
use kafkascope_base::time::Time;
use kafkascope_base::units::amount;
use kafkascope_findings::Severity;
use kafkascope_live::Keeper;
use kafkascope_os::{files, process};
use kafkascope_report::findings::{Alert, QUIET, Round};

use super::incident::{Incident, is_new};
use super::report::Reporter;

pub(super) struct Flight<'scope, 'env> {
    /// That of `-w`.
    path: &'env Path,
    severity: Severity,
    /// Incidents that may be kept, and those that were.
    limit: u32,
    count: u32,
    keeper: &'env Keeper,
    open: Option<Incident>,
    /// The times around which the last incident has all traffic.
    covered: Option<RangeInclusive<Time>>,
    reporter: &'env Reporter<'env>,
    /// Reading the files again takes seconds, in which packets would be dropped.
    reports: Vec<ScopedJoinHandle<'scope, io::Result<()>>>,
    scope: &'scope Scope<'scope, 'env>,
}

impl<'scope, 'env> Flight<'scope, 'env> {
    pub(super) fn new(
        path: &'env Path,
        (severity, limit): (Severity, u32),
        keeper: &'env Keeper,
        reporter: &'env Reporter<'env>,
        scope: &'scope Scope<'scope, 'env>,
    ) -> Self {
        Self {
            path,
            severity,
            limit,
            count: 0,
            keeper,
            open: None,
            covered: None,
            reporter,
            reports: Vec::new(),
            scope,
        }
    }

    pub(super) fn update(&mut self, round: &Round<'_>, out: &mut dyn Write) -> io::Result<()> {
        if self.open.as_ref().is_some_and(|incident| incident.is_over(round.now)) {
            self.close(round, out)?;
        }
        let severity = self.severity;
        let serious = || round.alerts.iter().filter(|alert| alert.finding.severity >= severity);
        // Some harm only shows later, such as duplicates when a slow consumer gets to them.
        let is_covered =
            |alert: &Alert| self.covered.as_ref().is_some_and(|covered| covered.contains(&alert.last_sign));
        let first =
            if self.open.is_none() { serious().find(|alert| is_new(alert) && !is_covered(alert)) } else { None };
        if first.is_some() && self.count == self.limit {
            writeln!(out, "Not kept: --keep-max {} is reached", self.limit)?;
        } else if let Some(first) = first {
            self.open = Some(Incident::new(self.create_folder(round, first.finding.info.name)?, round.now));
            self.count += 1;
        }
        if let Some(incident) = &mut self.open
            && serious().filter(|alert| incident.add(alert, round.now)).count() > 0
        {
            self.keeper.keep(&incident.folder, incident.start())?;
            self.reporter.write_findings(incident)?;
            if first.is_some() {
                writeln!(out, "Keeping incident {} of at most {} in {}", self.count, self.limit, shown(incident))?;
            }
        }
        if round.is_last {
            self.close(round, out)?;
        }
        let mut ended = self.reports.extract_if(.., |report| round.is_last || report.is_finished());
        ended.try_for_each(|report| report.join().unwrap_or_else(|cause| panic::resume_unwind(cause)))
    }

    fn close(&mut self, round: &Round<'_>, out: &mut dyn Write) -> io::Result<()> {
        let Some(incident) = self.open.take() else { return Ok(()) };
        let (kept, topics, reporter) = (self.keeper.release(), round.topics.clone(), self.reporter);
        self.covered = (!kept.is_cut).then(|| incident.onset()..=round.now.after(-QUIET / 2));
        let line = format!("Kept {} in {}", amount(kept.files.len() as u64, "file"), shown(&incident));
        self.reports.push(threads::spawn_scoped(self.scope, move || {
            process::lower_priority();
            reporter.write_all(&incident, &kept, &topics)
        }));
        writeln!(out, "{line}")
    }

    /// For `shop.pcapng`, that is `shop_2026-11-29T031522Z_broker-outage`.
    fn create_folder(&self, round: &Round<'_>, finding: &str) -> io::Result<PathBuf> {
        let mut name = self.path.file_stem().unwrap_or_default().to_owned();
        name.push(format!("_{}_{finding}", self.reporter.time(round.now).replace(':', "")));
        let (mut folder, mut number) = (self.path.with_file_name(&name), 1);
        loop {
            match files::create_private_folder(&folder) {
                Ok(()) => return Ok(folder),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
                Err(error) => {
                    return Err(io::Error::new(error.kind(), format!("cannot create {}: {error}", folder.display())));
                }
            }
            folder.set_file_name(&name);
            folder.as_mut_os_string().push(format!("_{number}"));
        }
    }
}

fn shown(incident: &Incident) -> String {
    sanitize(&incident.folder.display().to_string())
}
