//! Writes what `explain` finds in the format that was asked for.

use std::io::{self, Write};

use anyhow::bail;
use kafkascope_formats::tree_json;
use kafkascope_inspect::dump;
use kafkascope_inspect::pasted::{Content, Found, Item};
use kafkascope_os::files::Output;
use kafkascope_pages::html::Focus;
use kafkascope_pages::html::messages::{MessagePage, Section};
use kafkascope_pipeline::LARGE;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_render::tree_text::{TreeOptions, write_tree_with};

use crate::cli::context::Context;
use crate::cli::exit::End;
use crate::cli::formats::ExplainFormat;
use crate::cli::interruption;
use crate::cli::terminal::log;

/// Trees are written at once, but a web page only when it is complete.
pub(super) struct Printer<'c> {
    format: ExplainFormat,
    decoding: DecodeOptions<'static>,
    context: &'c Context,
    out: Output,
    page: MessagePage,
    items: usize,
    /// These errors are reported last, and make the command fail.
    unrecognized: Vec<String>,
}

impl<'c> Printer<'c> {
    pub(super) fn new(
        format: ExplainFormat,
        decoding: DecodeOptions<'static>,
        context: &'c Context,
    ) -> anyhow::Result<Self> {
        interruption::handle_signals(None)?;
        let out = context.output.open()?;
        Ok(Self { format, decoding, context, out, page: MessagePage::default(), items: 0, unrecognized: Vec::new() })
    }

    pub(super) fn print(&mut self, found: Found<'static>) -> io::Result<()> {
        match (found, self.format) {
            (Found::Item(item), _) => self.print_item(&item)?,
            // A web page has it in the headings of the items.
            (Found::Dump(text), _) => self.context.terminal.note(&text),
            (Found::Violation(text), ExplainFormat::Text) => writeln!(self.out, "\n{text}")?,
            (Found::Note(text) | Found::Pairing(text) | Found::Violation(text), _) => {
                self.context.terminal.note(&text);
                self.page.note(&text);
            }
            (Found::Limit(text), _) => {
                log(&text);
                self.page.note(&text);
            }
            (Found::Explanation(text), ExplainFormat::Text) => writeln!(self.out, "{text}")?,
            (Found::Explanation(text), ExplainFormat::Html) => self.page.note(&text),
            (Found::Explanation(text), _) => writeln!(self.out, "{}", serde_json::json!({ "explanation": text }))?,
            (Found::Unrecognized(text), _) => self.unrecognized.push(text),
        }
        Ok(())
    }

    fn print_item(&mut self, item: &Item<'static>) -> io::Result<()> {
        for remark in &item.remarks {
            self.context.terminal.note(&format!("{}{remark}", item.prefix));
        }
        self.items += 1;
        let is_first = self.items == 1;
        if self.format == ExplainFormat::Json {
            if self.items == 2 {
                let note = "writing one line of JSON per message (NDJSON); for one document, pass them to `jq -s`";
                self.context.terminal.note(note);
            }
            return self.out.write_all(&item.json(self.decoding));
        }
        if self.format == ExplainFormat::Text {
            let separator = if is_first { "" } else { "\n" };
            if matches!(item.content, Content::Dumped { is_only_message: false, .. }) {
                writeln!(self.out, "{separator}# {}", item.heading)?;
            } else if self.shows_bytes() {
                write!(self.out, "{separator}")?;
            }
        }
        item.with_formatter(self.decoding, |formatter| self.print_tree(item, formatter))
    }

    fn print_tree(&mut self, item: &Item<'_>, formatter: &TreeFormatter<'_, '_>) -> io::Result<()> {
        formatter.tree.count_problems(formatter.frame);
        let mistake = item.diagnosis().map_or_default(|diagnosis| diagnosis.lines(formatter.frame));
        match self.format {
            ExplainFormat::Text => {
                if self.shows_bytes() {
                    let mut bytes = String::new();
                    dump::write_above_tree(
                        &mut bytes,
                        formatter,
                        self.context.output.style.colors(),
                        self.context.output.style.text_width(),
                    );
                    self.out.write_all(bytes.as_bytes())?;
                }
                write_formatted(&mut self.out, formatter, Some(self.context.output.style.tree_options()))?;
                mistake.iter().try_for_each(|line| writeln!(self.out, "{line}"))
            }
            ExplainFormat::Json | ExplainFormat::Tree => write_formatted(&mut self.out, formatter, None),
            ExplainFormat::Html => {
                let number = self.page.count() + 1;
                let section =
                    || Section::new(formatter, ("", number), Focus::WHOLE).described(&item.heading, &item.remarks);
                self.page.add(|| Some(section().with_mistake(&mistake)));
                Ok(())
            }
        }
    }

    /// Only a terminal gets the bytes, because scripts read the trees.
    fn shows_bytes(&self) -> bool {
        self.context.output.style.device.width().is_some()
    }

    /// Completes the output, and fails if any bytes weren't recognized.
    pub(super) fn finish(mut self) -> anyhow::Result<End> {
        if self.format == ExplainFormat::Html && (self.items > 0 || self.unrecognized.is_empty()) {
            for text in &self.unrecognized {
                self.page.note(text);
            }
            self.page.write("Decoded bytes", "The text format has all.", &mut self.out)?;
        }
        self.out.flush()?;
        self.context.input.report_values();
        if !self.unrecognized.is_empty() {
            bail!("{}", self.unrecognized.join("\nkafkascope: "));
        }
        self.out.publish()?;
        Ok(End::Done)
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
        if json.len() > LARGE && done.is_ok() {
            done = out.write_all(json);
            json.clear();
        }
    });
    done?;
    json.push(b'\n');
    out.write_all(&json)
}
