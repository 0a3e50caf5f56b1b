//! The page of `show` and `explain`: messages with their bytes beside their trees.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use askama::Template;
use kafkascope_base::units::counted;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::tree_text::{heading, with_formatter};
use kafkascope_pipeline::{self as pipeline, Input, LARGE, Part, Renderer, Report, Rows, Summary};
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_protocol::repair::Repairer;
use kafkascope_query::summary::Summarizer;
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_traffic::conversation::Message;

use super::dissection::{self, Focus};
use super::{MAX_DISSECTIONS, Subject, page, shortened};

/// Messages on a page, and notes at its top.
const MAX_ITEMS: usize = 200;
/// Characters of a summary or note.
const MAX_TEXT: usize = 400;

/// A message on a page.
#[derive(Debug, Default)]
pub struct Section {
    pub number: u64,
    /// Name and version.
    pub title: String,
    /// Time and endpoints.
    pub heading: String,
    errors: String,
    summary: String,
    /// What is guessed or missing.
    pub notes: Vec<String>,
    /// Lines about the mistake in its bytes.
    mistake: Vec<String>,
    /// As HTML.
    pub dissection: String,
}

impl Section {
    /// The addresses of its fields start with `prefix`, `m` and its number.
    pub fn new(formatter: &TreeFormatter<'_, '_>, (prefix, number): (&str, u64), focus: Focus) -> Self {
        let (name, kind) = formatter.title;
        let dissection = dissection::render(formatter, &format!("{prefix}m{number}"), focus);
        let title = format!("{name} {}", kind.trim_start_matches("message").trim_start());
        Self { number, title, dissection, ..Self::default() }
    }

    /// Adds where a message was captured, and what is missing of it.
    #[must_use]
    pub fn with_origin(self, message: &Message<'_, '_>, options: &FormatOptions<'_>, notes: &str) -> Self {
        let mut text = String::new();
        heading(&mut text, message, &options.zone);
        self.described(text.trim_end(), &[notes.to_owned()])
    }

    #[must_use]
    pub fn described(self, heading: &str, notes: &[String]) -> Self {
        let notes = notes.iter().filter(|note| !note.is_empty()).map(|note| shortened(note.clone(), 2 * MAX_TEXT));
        Self { heading: shortened(heading.to_owned(), MAX_TEXT), notes: notes.collect(), ..self }
    }

    #[must_use]
    pub fn with_mistake(self, lines: &[String]) -> Self {
        Self { mistake: lines.iter().map(|line| shortened(line.clone(), 2 * MAX_TEXT)).collect(), ..self }
    }

    pub fn size(&self) -> usize {
        let texts = [&self.dissection, &self.heading, &self.errors, &self.summary].into_iter().chain(&self.notes);
        texts.chain(&self.mistake).map(String::len).sum()
    }
}

/// Collects the messages that fit on a page.
#[derive(Debug, Default)]
pub struct MessagePage {
    notes: Vec<String>,
    sections: Vec<Section>,
    size: usize,
    /// Messages that didn't fit.
    left_out: u64,
}

#[derive(Template)]
#[template(path = "messages.html", whitespace = "minimize")]
struct Body<'a> {
    title: &'a str,
    notes: &'a [String],
    sections: &'a [Section],
}

impl MessagePage {
    /// Adds a note at the top.
    pub fn note(&mut self, text: &str) {
        match self.notes.len() {
            ..MAX_ITEMS => self.notes.push(shortened(text.to_owned(), 2 * MAX_TEXT)),
            MAX_ITEMS => self.notes.push("More notes are left out.".to_owned()),
            _ => {}
        }
    }

    /// The number of messages that were added.
    pub fn count(&self) -> u64 {
        self.sections.len() as u64 + self.left_out
    }

    /// Adds a message. `section` is only called as long as there is room.
    pub fn add(&mut self, section: impl FnOnce() -> Option<Section>) {
        let section = (self.left_out == 0 && self.sections.len() < MAX_ITEMS).then(section).flatten();
        match section.filter(|section| self.size + section.size() <= MAX_DISSECTIONS) {
            Some(section) => {
                self.size += section.size();
                self.sections.push(section);
            }
            None => self.left_out += 1,
        }
    }

    /// Writes the page. `hint` says how to see the messages that didn't fit.
    pub fn write(mut self, title: &str, hint: &str, out: &mut dyn Write) -> io::Result<()> {
        if self.left_out > 0 {
            let all = counted(self.count(), "message", "messages");
            self.notes.insert(0, format!("This page has the first {} of {all}. {hint}", self.sections.len()));
        }
        out.write_all(page(title, &Body { title, notes: &self.notes, sections: &self.sections })?.as_bytes())
    }
}

/// Reads messages and writes their page.
pub fn write<'p>(
    input: Input<'_, 'p>,
    subject: &Subject,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let mut report = PageReport { page: MessagePage::default(), options, is_full: Arc::default() };
    let summary = pipeline::run(input, &mut report)?;
    let mut page = report.page;
    if page.count() > 0 || summary.unavailable.is_none() {
        subject.selection.iter().chain(&summary.unavailable).for_each(|note| page.note(note));
        if let Some(note) = summary.topics.inference_note() {
            page.note(&note);
        }
        let missing = summary.missing();
        // After an early stop, the counts would be wrong.
        if !summary.stopped_early {
            if !missing.is_empty() {
                page.note(&format!("The capture is incomplete: {}", missing.join(", ")));
            }
            if let Some(note) = summary.totals().note_on_cut_off() {
                page.note(&note);
            }
        }
        if page.count() == 0 {
            page.note(summary.no_match.as_deref().unwrap_or("No Kafka messages"));
        }
        page.write(&format!("Messages in {}", subject.name), "Select others with -m or -f.", out)?;
    }
    Ok(summary)
}

struct PageReport<'s, 'p> {
    page: MessagePage,
    options: &'s FormatOptions<'p>,
    /// Lets the renderers skip their work. The page decides in capture order, so their timing doesn't matter.
    is_full: Arc<AtomicBool>,
}

/// `None` for a message that is only counted.
#[derive(Debug, Default)]
struct Sections {
    sections: Vec<Option<Section>>,
    size: usize,
}

impl Part for Sections {
    fn size(&self) -> usize {
        self.size
    }
}

impl<'s, 'p> Report<'p> for PageReport<'s, 'p> {
    type Renderer = SectionRenderer<'s, 'p>;

    fn renderer(&self) -> Self::Renderer {
        let summarizer = Summarizer::new(self.options.decoding.catalog);
        let (repairer, is_full) = (Repairer::default(), Arc::clone(&self.is_full));
        SectionRenderer { options: self.options, summarizer, repairer, is_full }
    }

    fn merge(&mut self, part: &mut Sections) -> io::Result<()> {
        for section in std::mem::take(part).sections {
            self.page.add(|| section);
        }
        self.is_full.store(self.page.left_out > 0, Ordering::Relaxed);
        Ok(())
    }
}

struct SectionRenderer<'s, 'p> {
    options: &'s FormatOptions<'p>,
    summarizer: Summarizer<'p>,
    repairer: Repairer,
    is_full: Arc<AtomicBool>,
}

impl<'p> Renderer<'p> for SectionRenderer<'_, 'p> {
    type Part = Sections;

    const SEARCHES_REPAIRS: bool = true;
    const BUILDS_TREES: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Sections,
        flush: &mut dyn FnMut(&mut Sections),
    ) -> FaultSummary {
        let (section, faults) = with_formatter(message, self.options, |formatter| {
            formatter.tree.count_problems(formatter.frame);
            (!self.is_full.load(Ordering::Relaxed)).then(|| {
                let summary = self.summarizer.summarize(message);
                let [errors, text] = [summary.errors, summary.text].map(|text| shortened(text.to_owned(), MAX_TEXT));
                let diagnosis = self.repairer.diagnose_tree(formatter.tree, &message.layout, message.frame);
                let mistake = diagnosis.map_or_default(|diagnosis| diagnosis.lines(message.frame));
                let section = Section::new(formatter, ("", message.index), Focus::WHOLE).with_mistake(&mistake);
                Section { errors, summary: text, ..section.with_origin(message, self.options, summary.notes) }
            })
        });
        part.size += section.as_ref().map_or(0, Section::size);
        part.sections.push(section);
        if part.size > LARGE {
            flush(part);
        }
        faults
    }
}
