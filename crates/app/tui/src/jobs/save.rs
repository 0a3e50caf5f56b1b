//! Saving messages to files in the background.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::ValueEnum;
use kafkascope_base::text::sanitize;
use kafkascope_base::units::counted;
use kafkascope_formats::format::{Format, FormatOptions};
use kafkascope_formats::json_document::JsonDocument;
use kafkascope_formats::rows::ChangedCells;
use kafkascope_formats::slice::{Level, PacketChoice, Slicer};
use kafkascope_formats::tables::{self, Table, TableFormat, TableLayout};
use kafkascope_formats::{exchanges, ndjson, slice};
use kafkascope_index::matching::{Follower, Matches, follow};
use kafkascope_index::{IndexError, MessageIndex, Step};
use kafkascope_os::files::Output;
use kafkascope_pipeline::{Input, Summary};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;
use kafkascope_report::kafka_traffic::kafka_traffic;
use kafkascope_traffic::stream::ConnectionId;

use super::messages::{MessageList, pipeline_input};
use super::target::{Target, sentence};
use super::worker::JobContext;
use crate::message::copy::Copied;
use crate::table::scan::{Reader, Snapshot};

/// What to save, and where.
pub(crate) struct SaveJob {
    pub(crate) content: Content,
    pub(crate) target: Target,
}

#[derive(Debug, Clone)]
pub(crate) enum Selection {
    Messages(MessageList),
    /// All that the list has, with the filter that has chosen them. A cleared list lacks some of its matches, so it gives
    /// all messages, and the filter is applied again.
    Listed(MessageList, Option<Box<Filter>>),
    Connection(ConnectionId),
}

/// A file format for messages.
#[derive(Clone, Copy)]
pub(crate) enum SaveFormat {
    /// The captured packets of their connections.
    Packets(Level),
    /// Packets are generated from the messages. They depend on each other, so this isn't a report of the pipeline.
    Pcapng(Level),
    Report(&'static Format),
    /// The lines of NDJSON as one indented array.
    JsonDocument,
    Table(TableFormat, Table),
}

impl SaveFormat {
    pub(crate) fn is_capture(self) -> bool {
        matches!(self, Self::Packets(_) | Self::Pcapng(_))
    }

    pub(crate) fn name(self) -> String {
        match self {
            Self::Packets(_) | Self::Pcapng(_) => "pcapng".to_owned(),
            Self::Report(format) => format.name.to_owned(),
            Self::JsonDocument => "json".to_owned(),
            Self::Table(format, _) => name_of(&format),
        }
    }
}

/// The name of a value on the command line.
pub(crate) fn name_of(value: &impl ValueEnum) -> String {
    value.to_possible_value().map_or_default(|value| value.get_name().to_owned())
}

/// The help for a value on the command line.
pub(crate) fn help_of(value: &impl ValueEnum) -> String {
    value.to_possible_value().and_then(|value| value.get_help().map(ToString::to_string)).unwrap_or_default()
}

pub(crate) enum SaveReply {
    /// Number of messages saved so far, and of all.
    Progress(u64, u64),
    /// The outcome, as a sentence.
    Done(Result<String, String>),
}

/// Something to save.
pub(crate) enum Content {
    Copied(Copied),
    Messages(Selection, SaveFormat),
    Table(Snapshot),
}

/// How much of the input a file has without omissions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Covered {
    pub(crate) messages: u64,
    /// `None` if the user has chosen a format without the captured packets.
    pub(crate) packets: Option<u64>,
}

impl Content {
    /// Whether messages that arrive later could belong to it.
    pub(crate) fn is_open_ended(&self) -> bool {
        matches!(self, Self::Messages(Selection::Listed(..) | Selection::Connection(_), _))
    }

    /// `None` unless it has all messages so far with their fields.
    pub(crate) fn covers(&self, index: &MessageIndex<'_>) -> Option<Covered> {
        let Self::Messages(Selection::Listed(messages, None), format) = self else { return None };
        match *format {
            SaveFormat::Table(..) => None,
            SaveFormat::Packets(level) | SaveFormat::Pcapng(level) if level >= Level::Records => None,
            SaveFormat::Packets(_) => Some(Covered { messages: index.len(), packets: Some(index.packet_count()) }),
            _ => Some(Covered { messages: messages.total, packets: None }),
        }
    }
}

/// Saves messages of an index.
pub(crate) struct Saver<'b, 'p> {
    pub(crate) index: &'b MessageIndex<'p>,
    pub(crate) decoding: DecodeOptions<'p>,
    pub(crate) zone: Zone,
}

type Context<'a> = JobContext<'a, SaveReply>;

impl<'p> Saver<'_, 'p> {
    pub(crate) fn run(&self, SaveJob { content, target }: &SaveJob, context: &Context<'_>) {
        context.reply(SaveReply::Done(match content {
            Content::Messages(selection, format) => self.save((selection, format, target), context),
            Content::Table(rows) => self.save_rows(rows, target, context),
            Content::Copied(copied) => {
                target.write(&copied.content).map(|()| format!("saved {} to {target} ({})", copied.what, copied.size()))
            }
        }));
    }

    fn save_rows(&self, rows: &Snapshot, target: &Target, context: &Context<'_>) -> Result<String, String> {
        let go_on = &|done| {
            context.report_progress(|| SaveReply::Progress(done, rows.section_len()));
            !context.is_cancelled()
        };
        let mut file = target.create()?;
        let mut changed = ChangedCells::default();
        let count = rows.save(&mut file, &mut changed, Reader { index: self.index, decoding: self.decoding, go_on });
        let count = count.map_err(|error| sentence(&error))?;
        if context.is_cancelled() {
            return Err("cancelled".to_owned());
        }
        file.publish().map_err(|error| sentence(&error))?;
        Ok(with_note(format!("saved {} to {target}", counted(count, "row", "rows")), changed.note()))
    }

    fn save(
        &self,
        (selection, format, target): (&Selection, &SaveFormat, &Target),
        context: &Context<'_>,
    ) -> Result<String, String> {
        let mut messages = match selection {
            Selection::Listed(all, Some(filter)) if all.subset.is_none() => self.matches(filter, context),
            Selection::Messages(messages) | Selection::Listed(messages, _) => messages.clone(),
            Selection::Connection(connection) => {
                let entries = self.index.entries(0, Step::Forward).filter(|entry| entry.connection == *connection);
                MessageList::of(entries.map(|entry| entry.index).collect())
            }
        };
        if messages.subset.is_none() {
            // Some may have been forgotten while the user chose a file.
            messages.forget(self.index.forgotten().messages);
        }
        let mut file = target.create()?;
        let saved = messages.len();
        let mut text = format!("saved {} to {target}", counted(saved, "message", "messages"));
        match format {
            SaveFormat::Report(format) => {
                self.write_report(&messages, context, |input, options| (format.write)(input, options, &mut file))?;
            }
            SaveFormat::JsonDocument => {
                self.write_report(&messages, context, |input, options| {
                    let mut document = JsonDocument::new(&mut file);
                    let summary = (ndjson::FORMAT.write)(input, options, &mut document)?;
                    document.finish()?;
                    Ok(summary)
                })?;
            }
            SaveFormat::Table(format, table) => {
                let summary = self.write_table(&messages, (*format, *table), &mut file, context)?;
                if *table != Table::Messages {
                    text = format!(
                        "saved the {} of {} to {target}",
                        name_of(table),
                        counted(saved, "message", "messages")
                    );
                }
                text = with_note(text, summary.changed_cells);
            }
            SaveFormat::Packets(level) | SaveFormat::Pcapng(level) => {
                let go_on = &|done, all| {
                    context.report_progress(|| SaveReply::Progress(done, all));
                    !context.is_cancelled()
                };
                let slicer = Slicer { index: self.index, decoding: self.decoding, level: *level, go_on };
                let (place, out) =
                    (format!(" to {target}"), slice::Target { unpublished: file.draft(), out: &mut file });
                let written = match format {
                    SaveFormat::Packets(_) => write_packets(&slicer, selection, &messages, out, &place),
                    _ => write_messages(&slicer, messages, out, &place),
                };
                text = written.map_err(|error| sentence(&error))?;
            }
        }
        if context.is_cancelled() {
            return Err("cancelled".to_owned());
        }
        file.publish().map_err(|error| sentence(&error))?;
        Ok(text)
    }

    /// The messages so far that match a filter.
    fn matches(&self, filter: &Filter, context: &Context<'_>) -> MessageList {
        let is_done = AtomicBool::new(false);
        let end = || is_done.store(true, Ordering::Relaxed);
        let end_if_cancelled = |_: &mut Matches, _| {
            if context.is_cancelled() {
                end();
            }
        };
        let follower = Follower { cancelled: &is_done, wait: &end };
        let found = follow(self.index, self.decoding, filter.clone(), follower, &end_if_cancelled);
        let mut messages = MessageList { subset: Some(Vec::new()), ..MessageList::all(self.index) };
        messages.update(&found.changes);
        messages
    }

    /// Writes the table that `export --table` writes for these messages.
    fn write_table(
        &self,
        messages: &MessageList,
        (format, table): (TableFormat, Table),
        file: &mut Output,
        context: &Context<'_>,
    ) -> Result<Summary, String> {
        let layout = TableLayout::new(table, format);
        match (table, &messages.subset) {
            (Table::Exchanges, _) => self.write_report(&self.whole_exchanges(messages), context, |input, options| {
                exchanges::write_table(input, layout, options, file)
            }),
            // Offsets, errors and the outcome of transactions are in other messages than the records.
            (_, Some(numbers)) if table.has_records() => {
                let all = MessageList::all(self.index);
                self.write_report(&all, context, |input, options| {
                    tables::write_only(input, layout, Some(numbers), options, file)
                })
            }
            _ => self.write_report(messages, context, |input, options| tables::write(input, layout, options, file)),
        }
    }

    /// Adds the requests of responses and the responses to requests. Without them, exchanges would seem unanswered.
    fn whole_exchanges(&self, messages: &MessageList) -> MessageList {
        let Some(mut numbers) = messages.subset.clone() else { return messages.clone() };
        for entry in self.index.entries(0, Step::Forward) {
            if let Some(request) = entry.request
                && (messages.contains(request) || messages.contains(entry.index))
            {
                numbers.extend([request, entry.index]);
            }
        }
        numbers.sort_unstable();
        numbers.dedup();
        MessageList::of(numbers)
    }

    fn write_report(
        &self,
        messages: &MessageList,
        context: &Context<'_>,
        write: impl FnOnce(Input<'_, 'p>, &FormatOptions<'p>) -> io::Result<Summary>,
    ) -> Result<Summary, String> {
        let (mut done, mut failed) = (0, None);
        let numbers = (0..messages.len()).map_while(|row| messages.number(row));
        let mut input = pipeline_input(self.index, numbers, |number, outcome| {
            done += 1;
            context.report_progress(|| SaveReply::Progress(done, messages.len()));
            failed = outcome.err().map(|error| unreadable(number, &error));
            failed.is_none() && !context.is_cancelled()
        });
        if let Input::Messages(input) = &mut input {
            // They say why a request has no response.
            input.events = self.index.events(0, u64::MAX).0;
        }
        let options = FormatOptions::plain(self.decoding, self.zone.clone());
        let summary = write(input, &options).map_err(|error| sentence(&error))?;
        failed.map_or(Ok(summary), Err)
    }
}

fn with_note(text: String, note: Option<String>) -> String {
    match note {
        Some(note) => format!("{text}; {note}"),
        None => text,
    }
}

/// Writes messages in generated packets, and says what was saved.
fn write_messages(
    slicer: &Slicer<'_, '_>,
    mut messages: MessageList,
    out: slice::Target<'_>,
    place: &str,
) -> io::Result<String> {
    let selected = messages.len();
    if let Some(numbers) = &mut messages.subset {
        slice::add_required(slicer.index, numbers)?;
    }
    let numbers = (0..messages.len()).map_while(|row| messages.number(row));
    Ok(slicer.write_messages(&numbers, out)?.describe(selected, place))
}

/// Writes the captured packets of a selection, which has these messages, and says what was saved.
fn write_packets(
    slicer: &Slicer<'_, '_>,
    selection: &Selection,
    messages: &MessageList,
    out: slice::Target<'_>,
    place: &str,
) -> io::Result<String> {
    let numbers = messages.subset.as_deref().unwrap_or_default();
    let Selection::Listed(_, filter) = selection else {
        return Ok(slicer.write_packets(&PacketChoice::Messages { numbers, period: None }, out)?.describe(place));
    };
    let traffic = &kafka_traffic(slicer.index, slicer.decoding);
    let choice = match filter {
        Some(filter) => PacketChoice::Filter { traffic, filter, matches: numbers },
        None => PacketChoice::All(traffic),
    };
    Ok(slicer.write_packets(&choice, out)?.describe(place))
}

fn unreadable(number: u64, error: &IndexError) -> String {
    format!("#{number}: {}", sanitize(&error.to_string()))
}
