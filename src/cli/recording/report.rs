//! The report in the folder of an incident.
//!
//! Its message numbers refer to the kept files. The findings are written at once and the rest when the incident ends,
//! so after `kill -9` a report has only the findings. With `--keylog` it covers the decrypted messages, but the files
//! stay encrypted.

use std::cell::Cell;
use std::io::{self, Write};
use std::path::PathBuf;

use kafkascope_base::text::sanitize;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_findings::Thresholds;
use kafkascope_formats::format::FormatOptions;
use kafkascope_live::Kept;
use kafkascope_pages::html::{Contents, Subject};
use kafkascope_pipeline::{CaptureInput, Input};
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_report::describe::Scope;
use kafkascope_report::findings::{self, Baseline, CheckFormat, CheckOptions, Only};
use kafkascope_report::preparation::Preparation;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::topic_sources;

use super::incident::Incident;
use crate::cli::check::HEIGHT;
use crate::cli::output::write_incident_file;

const REPORT: &str = "report.txt";
const TOPICS: &str = "topics.txt";

/// Writes reports, for which it reads the kept files like the live traffic.
pub(super) struct Reporter<'r> {
    preparation: Preparation<'static>,
    thresholds: &'r Thresholds,
    options: FormatOptions<'static>,
}

impl<'r> Reporter<'r> {
    pub(super) fn new(
        live: &CaptureInput<'static>,
        thresholds: &'r Thresholds,
        options: &FormatOptions<'static>,
    ) -> Self {
        let options = FormatOptions::plain(options.decoding, options.zone.clone());
        let (conversation, keys) = (live.options.clone(), live.keys.clone());
        let preparation = Preparation { conversation, keys, ..Preparation::new(live.catalog, options.decoding) };
        Self { preparation, thresholds, options }
    }

    pub(super) fn time(&self, time: Time) -> String {
        self.options.zone.to_second(time)
    }

    /// Writes what is known at once, in case the program or the disk doesn't last.
    pub(super) fn write_findings(&self, incident: &Incident) -> io::Result<()> {
        let text = format!("{}\nThe incident wasn't over when this was written.\n", self.findings(incident));
        write_incident_file(&incident.folder.join(REPORT), &text)
    }

    /// Replaces that with the whole report. The files may be too short to have the names of their topics.
    pub(super) fn write_all(&self, incident: &Incident, kept: &Kept, topics: &TopicNames) -> io::Result<()> {
        let (pairs, mut names) = (topic_sources::pairs(topics, incident.onset()), TopicNames::default());
        topic_sources::give(&mut names, &pairs);
        let mut command = "kafkascope check".to_owned();
        if !pairs.is_empty() {
            write_incident_file(&incident.folder.join(TOPICS), &topic_sources::description(&pairs))?;
            command.extend([" --topics ", TOPICS]);
        }
        if self.preparation.keys.has_sources() {
            command.push_str(" --keylog FILE");
        }
        let extension = kept.files.first().and_then(|path| path.extension());
        let pattern = sanitize(&extension.map_or("*_[0-9]*".to_owned(), |it| format!("*.{}", it.display())));
        let examined = self.examine(incident, kept, &names);
        let examined =
            examined.unwrap_or_else(|error| format!("They can't be read: {}\n", sanitize(&error.to_string())));
        let text = format!("{}\n--- In the kept files ({command} {pattern}) ---\n{examined}", self.findings(incident));
        write_incident_file(&incident.folder.join(REPORT), &text)
    }

    fn findings(&self, incident: &Incident) -> String {
        let mut lines = Vec::new();
        for alert in &incident.alerts {
            lines.push(format!("--- {} to {} ---", self.time(alert.first_sign), self.time(alert.last_sign)));
            lines.extend(findings::uncited(&alert.finding, &self.options));
        }
        if incident.has_more {
            lines.push("There were more findings.".to_owned());
        }
        lines.join("\n") + "\n"
    }

    /// What the files lack, their description and their findings. Unlike the live ones, these cite the right numbers.
    fn examine(&self, incident: &Incident, kept: &Kept, topics: &TopicNames) -> anyhow::Result<String> {
        let mut captures = Captures::open(&kept.files, Reread::No)?;
        let mut text = Vec::new();
        if let Some(first) = captures.peek_time()? {
            writeln!(text, "They start at {}.", self.time(first))?;
            if let late @ 1.. = first.since(incident.onset()) {
                let late = units::duration(late);
                writeln!(text, "That is {late} after the first sign of the problem: the ring is too small.")?;
            }
        }
        if kept.is_cut {
            writeln!(text, "They end before the incident does: only as many files as the ring has follow a finding.")?;
        }
        writeln!(text)?;
        let input = self.preparation.messages_with(captures, topics);
        let check = CheckOptions {
            format: CheckFormat::Text,
            thresholds: self.thresholds.clone(),
            baseline: Baseline::default(),
            only: Only::default(),
            all: false,
            scope: Scope::default(),
            reporter: findings::Reporter::Recorder,
            height: HEIGHT,
            source: PathBuf::new(),
            subject: Subject::new(&kept.files, &[]),
            contents: Contents::Hidden,
            verdict: Cell::new(None),
        };
        findings::write(Input::Captures(Box::new(input)), &check, &self.options, &mut text)?;
        Ok(String::from_utf8(text)?)
    }
}
