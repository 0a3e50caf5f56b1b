//! Saving messages to files in the background.

use std::io;

use kafkascope_analysis::index::{IndexError, MessageIndex, Step};
use kafkascope_analysis::zone::Zone;
use kafkascope_base::text::sanitize;
use kafkascope_base::units::counted;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_traffic::stream::ConnectionId;

use super::messages::{MessageList, pipeline_input};
use super::target::{Target, sentence};
use super::worker::{JobContext, Worker};
use crate::os::files::Output;
use crate::report::EXPORT_FORMATS;
use crate::report::format::{Format, FormatOptions};
use crate::report::list::TimeFormat;
use crate::slice::{self, Level};
use crate::tui::message::copy::Copied;

/// Messages to save, and where.
pub(crate) struct SaveJob {
    pub(crate) selection: Selection,
    pub(crate) format: SaveFormat,
    pub(crate) target: Target,
}

#[derive(Debug, Clone)]
pub(crate) enum Selection {
    Messages(MessageList),
    Connection(ConnectionId),
}

/// A file format for messages.
#[derive(Clone, Copy)]
pub(crate) enum SaveFormat {
    /// Packets are generated from the messages. They depend on each other, so this isn't a report of the pipeline.
    Pcapng(Level),
    Report(&'static Format),
}

impl SaveFormat {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Pcapng(_) => "pcapng",
            Self::Report(format) => format.name,
        }
    }

    pub(crate) fn about(self) -> &'static str {
        match self {
            Self::Pcapng(Level::Secrets) => "A capture without passwords and tokens",
            Self::Pcapng(Level::Records) => "Without keys, values and headers of records, too",
            Self::Pcapng(Level::All) => "Without names, too",
            Self::Pcapng(Level::None) => "Unchanged, with all secrets",
            Self::Report(format) => format.about,
        }
    }
}

/// All formats with their keys in the menu: the first letter of the name that is free.
pub(crate) fn formats() -> Vec<(char, SaveFormat)> {
    let levels = [('p', Level::Secrets), ('r', Level::Records), ('a', Level::All), ('u', Level::None)];
    let mut formats: Vec<_> = levels.into_iter().map(|(key, level)| (key, SaveFormat::Pcapng(level))).collect();
    for format in EXPORT_FORMATS {
        let is_free = |letter: &char| formats.iter().all(|(used, _)| used != letter);
        let key = format.name.chars().find(is_free).unwrap_or('?');
        formats.push((key, SaveFormat::Report(format)));
    }
    formats
}

pub(crate) enum SaveReply {
    /// Number of messages saved so far, and of all.
    Progress(u64, u64),
    /// The outcome, as a sentence.
    Done(Result<String, String>),
}

/// The running export, and the next one.
pub(crate) struct Export {
    pub(crate) worker: Worker<SaveJob, SaveReply>,
    /// Number of messages saved so far, and of all.
    pub(crate) progress: Option<(u64, u64)>,
    /// What to save when the user has entered a file name.
    pub(crate) pending: Option<Pending>,
}

/// Something to save.
pub(crate) enum Pending {
    Copied(Copied),
    Messages(Selection, SaveFormat),
}

/// Saves messages of an index.
pub(crate) struct Saver<'b, 'p> {
    pub(crate) index: &'b MessageIndex<'p>,
    pub(crate) decoding: DecodeOptions<'p>,
    pub(crate) zone: Zone,
}

type Context<'a> = JobContext<'a, SaveReply>;

impl Saver<'_, '_> {
    pub(crate) fn run(&self, job: &SaveJob, context: &Context<'_>) {
        context.reply(SaveReply::Done(self.save(job, context)));
    }

    fn save(&self, SaveJob { selection, format, target }: &SaveJob, context: &Context<'_>) -> Result<String, String> {
        let mut messages = match selection {
            Selection::Messages(messages) => messages.clone(),
            Selection::Connection(connection) => {
                let entries = self.index.entries(0, Step::Forward).filter(|entry| entry.connection == *connection);
                MessageList { total: 0, subset: Some(entries.map(|entry| entry.index).collect()), order: None }
            }
        };
        let mut file = target.create()?;
        let saved = messages.len();
        let mut text = format!("saved {} to {target}", counted(saved, "message", "messages"));
        match format {
            SaveFormat::Report(format) => self.write_report(&messages, format, &mut file, context)?,
            SaveFormat::Pcapng(level) => {
                if let Some(numbers) = &mut messages.subset {
                    slice::add_required(self.index, numbers)?;
                }
                let numbers = (0..messages.len()).map_while(|row| messages.number(row));
                let mut go_on = |done| {
                    context.report_progress(|| SaveReply::Progress(done, messages.len()));
                    !context.is_cancelled()
                };
                let (mut written, withheld) = slice::write(self.index, &numbers, self.decoding, *level, &mut go_on)?;
                io::copy(&mut written, &mut file).map_err(|error| sentence(&error))?;
                let added = messages.len() - saved;
                if added > 0 {
                    text.extend([", and ", &counted(added, "message", "messages"), " needed to decode them"]);
                }
                text.extend(["; ", &withheld.describe(*level)]);
            }
        }
        if context.is_cancelled() {
            return Err("cancelled".to_owned());
        }
        file.publish().map_err(|error| sentence(&error))?;
        Ok(text)
    }

    fn write_report(
        &self,
        messages: &MessageList,
        format: &Format,
        file: &mut Output,
        context: &Context<'_>,
    ) -> Result<(), String> {
        let (mut done, mut failed) = (0, None);
        let numbers = (0..messages.len()).map_while(|row| messages.number(row));
        let input = pipeline_input(self.index, numbers, |number, outcome| {
            done += 1;
            context.report_progress(|| SaveReply::Progress(done, messages.len()));
            failed = outcome.err().map(|error| unreadable(number, &error));
            failed.is_none() && !context.is_cancelled()
        });
        let (decoding, zone) = (self.decoding, self.zone.clone());
        let time = TimeFormat::default();
        let options = FormatOptions { decoding, zone, time, width: None, color: false, verbose: false, is_live: false };
        (format.write)(input, &options, file).map_err(|error| sentence(&error))?;
        failed.map_or(Ok(()), Err)
    }
}

fn unreadable(number: u64, error: &IndexError) -> String {
    format!("#{number}: {}", sanitize(&error.to_string()))
}
