//! Writes what `explain` finds in the format that was asked for.

use std::io::{self, Write};

use kafkascope_formats::tree_json;
use kafkascope_os::files::Output;
use kafkascope_pipeline::LARGE;
use kafkascope_protocol::render::tree_formatter::TreeFormatter;
use kafkascope_protocol::render::tree_text::{TreeOptions, write_tree_with};
use kafkascope_protocol::repair::{Diagnosis, Repairer};
use kafkascope_report::html::Focus;
use kafkascope_report::html::messages::{MessagePage, Section};

use crate::cli::args::{Common, ExplainFormat};
use crate::cli::common;

/// Trees are written at once, but a web page only when it is complete.
pub(super) struct Printer<'c> {
    pub(super) format: ExplainFormat,
    pub(super) common: &'c Common,
    pub(super) repairer: Repairer,
    page: MessagePage,
}

impl<'c> Printer<'c> {
    pub(super) fn new(format: ExplainFormat, common: &'c Common) -> Self {
        Self { format, common, repairer: Repairer::default(), page: MessagePage::default() }
    }

    /// Reports something on standard error, and in a web page, which is read without that.
    pub(super) fn note(&mut self, text: &str) {
        common::note(text, self.common);
        self.note_in_page(text);
    }

    pub(super) fn note_in_page(&mut self, text: &str) {
        self.page.note(text);
    }

    /// Writes a tree. `heading` and `notes` are for a web page.
    pub(super) fn tree(
        &mut self,
        out: &mut Output,
        formatter: &TreeFormatter<'_, '_>,
        (heading, notes): (&str, &[String]),
        diagnosis: Option<&Diagnosis>,
    ) -> io::Result<()> {
        let mistake = diagnosis.map(|diagnosis| diagnosis.lines(formatter.frame)).unwrap_or_default();
        match self.format {
            ExplainFormat::Text => {
                write_formatted(out, formatter, Some(common::tree_options(self.common)))?;
                mistake.iter().try_for_each(|line| writeln!(out, "{line}"))
            }
            ExplainFormat::Json | ExplainFormat::Tree => write_formatted(out, formatter, None),
            ExplainFormat::Html => {
                let number = self.page.count() + 1;
                let section = || Section::new(formatter, ("", number), Focus::WHOLE).described(heading, notes);
                self.page.add(|| Some(section().with_mistake(&mistake)));
                Ok(())
            }
        }
    }

    /// Writes the rules that the messages break: below the trees, or as notes.
    pub(super) fn violations(&mut self, out: &mut Output, lines: &[String]) -> io::Result<()> {
        for line in lines {
            if self.format == ExplainFormat::Text { writeln!(out, "\n{line}")? } else { self.note(line) }
        }
        Ok(())
    }

    /// Whether a web page would have a message.
    pub(super) fn has_messages(&self) -> bool {
        self.page.count() > 0
    }

    pub(super) fn finish(self, out: &mut Output) -> io::Result<()> {
        if self.format == ExplainFormat::Html {
            self.page.write("Decoded bytes", "The text format has all.", out)?;
        }
        out.flush()
    }
}

/// Writes a tree, as text with these options or else as JSON. Large trees are written in parts.
fn write_formatted(
    out: &mut dyn Write,
    formatter: &TreeFormatter<'_, '_>,
    text_options: Option<TreeOptions>,
) -> io::Result<()> {
    let mut done = Ok(());
    if let Some(options) = text_options {
        let mut text = String::new();
        write_tree_with(&mut text, formatter, options, |text| {
            if text.len() > LARGE && done.is_ok() {
                done = out.write_all(text.as_bytes());
                text.clear();
            }
        });
        done?;
        return out.write_all(text.as_bytes());
    }
    let mut json = Vec::new();
    tree_json::write_subtree_with(&mut json, formatter, 0, |json| {
        // The writer looks at the last byte.
        if json.len() > LARGE
            && done.is_ok()
            && let Some(last) = json.pop()
        {
            done = out.write_all(json);
            json.clear();
            json.push(last);
        }
    });
    done?;
    json.push(b'\n');
    out.write_all(&json)
}
